//! Who may request which paths of a site. Each fact admits some clients, and a site admits those of all its facts:
//!
//! ```text
//! clients from 10.0.0.0/8 but 10.9.0.0/16 to /admin, /admin/* except /admin/keys* with the password of team
//! ```

use std::collections::BTreeSet;
use std::fmt;

use super::Addresses;
use super::addresses::Point;

const PREFIX: &str = "clients from ";

/// The only such fact of a site that admits nobody.
pub(crate) const NOBODY: &str = "clients from nobody";

/// Clients that are admitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Clients {
    pub(crate) from: Addresses,
    pub(crate) but: Vec<Addresses>,
    /// What each of them has to pass as well, such as `the password of team`.
    pub(crate) with: BTreeSet<String>,
}

impl Clients {
    fn has(&self, address: Point) -> bool {
        self.from.has(address) && !self.but.iter().any(|network| network.has(address))
    }

    /// Whether each of these clients is among the others.
    pub(crate) fn are_among<'o>(&self, others: impl IntoIterator<Item = &'o Self>) -> bool {
        let mut others = Vec::from_iter(others);
        others.retain(|other| other.from.overlaps(self.from) && other.with.is_subset(&self.with));
        // Nothing changes between two borders.
        let networks = others.iter().copied().chain([self]);
        let networks = networks.flat_map(|one| one.but.iter().chain([&one.from]));
        let mut borders = networks.flat_map(|network| network.borders());
        others.contains(&self)
            || borders
                .all(|address| !self.has(address) || others.iter().any(|one| one.has(address)))
    }
}

/// The value of one fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Admission {
    pub(crate) clients: Clients,
    /// Paths, each of which may end in `*`.
    pub(crate) to: Vec<String>,
    pub(crate) except: Vec<String>,
}

impl Admission {
    pub(crate) fn is_topic_of(text: &str) -> bool {
        text.starts_with(PREFIX)
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut rest = text.strip_prefix(PREFIX)?;
        let mut last = |word: &str, between: &str| -> Vec<String> {
            let Some((before, items)) = rest.split_once(word) else {
                return Vec::new();
            };
            rest = before;
            items.split(between).map(str::to_owned).collect()
        };
        let with = last(" with ", " and ").into_iter().collect();
        let (except, mut to, but) = (
            last(" except ", ", "),
            last(" to ", ", "),
            last(" but ", ", "),
        );
        if to.is_empty() {
            to.push("/*".to_owned());
        }
        let but = but.iter().map(|network| Addresses::parse(network));
        let clients = Clients {
            from: Addresses::parse(rest)?,
            but: but.collect::<Option<_>>()?,
            with,
        };
        Some(Self {
            clients,
            to,
            except,
        })
    }

    fn has(&self, path: &str) -> bool {
        let matches = |pattern: &String| match pattern.strip_suffix('*') {
            Some(beginning) => path.starts_with(beginning),
            None => path == pattern,
        };
        self.to.iter().any(matches) && !self.except.iter().any(matches)
    }
}

impl fmt::Display for Admission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Clients { from, but, with } = &self.clients;
        write!(f, "{PREFIX}{from}")?;
        let but = Vec::from_iter(but.iter().map(ToString::to_string));
        let to = if self.to == ["/*"] { &[][..] } else { &self.to };
        for (word, items) in [("but", &but[..]), ("to", to), ("except", &self.except)] {
            if !items.is_empty() {
                write!(f, " {word} {}", items.join(", "))?;
            }
        }
        for (at, condition) in with.iter().enumerate() {
            let word = if at == 0 { "with" } else { "and" };
            write!(f, " {word} {}", condition.replace(" and ", " & "))?;
        }
        Ok(())
    }
}

/// All that a site admits.
#[derive(Debug, Default)]
pub(super) struct Site {
    pub(super) admissions: Vec<Admission>,
    /// The beginnings of the paths that it refuses to everybody, ignoring case.
    pub(super) denied: Vec<String>,
}

impl Site {
    fn denies(&self, path: &str) -> bool {
        self.denied
            .iter()
            .any(|beginning| has_prefix(path, beginning))
    }

    /// Whether an admission of this site lets in a client that an earlier site kept from some path with this beginning.
    pub(super) fn widens(&self, admission: &Admission, under: &str, earlier: &Self) -> bool {
        let all = earlier.admissions.iter().chain([admission]);
        let patterns = all
            .flat_map(|one| one.to.iter().chain(&one.except))
            .cloned();
        let denied = earlier
            .denied
            .iter()
            .map(|beginning| format!("{beginning}*"));
        // No path of a description has a `*`, so each pattern is a path that stands for all which no longer pattern matches.
        let mut paths = BTreeSet::from_iter(patterns.chain(denied));
        paths.retain(|path| has_prefix(path, under) && admission.has(path) && !self.denies(path));
        paths.iter().any(|path| {
            let there = earlier.admissions.iter().filter(|one| one.has(path));
            earlier.denies(path) || !admission.clients.are_among(there.map(|one| &one.clients))
        })
    }
}

fn has_prefix(path: &str, beginning: &str) -> bool {
    path.get(..beginning.len())
        .is_some_and(|prefix| prefix.eq_ignore_ascii_case(beginning))
}
