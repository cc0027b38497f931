//! Who may request which paths of a site. Each fact admits some clients, and a site admits those of all its facts:
//!
//! ```text
//! clients from 10.0.0.0/8 but 10.9.0.0/16 to /admin, /admin/* except /admin/keys* with the password of team
//! ```

use std::collections::BTreeSet;
use std::fmt;

use super::AddressRange;
use super::addresses::AddressBits;

const PREFIX: &str = "clients from ";

/// The only such fact of a site that admits nobody.
pub(crate) const NOBODY: &str = "clients from nobody";

/// Clients that are admitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Clients {
    pub(crate) sources: AddressRange,
    pub(crate) excluded: Vec<AddressRange>,
    /// What each of them has to pass as well, such as `the password of team`.
    pub(crate) conditions: BTreeSet<String>,
}

impl Clients {
    fn contains(&self, address: AddressBits) -> bool {
        self.sources.contains_address(address)
            && !self
                .excluded
                .iter()
                .any(|network| network.contains_address(address))
    }

    /// Whether each of these clients is among the others.
    pub(crate) fn is_subset_of<'o>(&self, others: impl IntoIterator<Item = &'o Self>) -> bool {
        let mut others = Vec::from_iter(others);
        others.retain(|other| {
            other.sources.overlaps(self.sources) && other.conditions.is_subset(&self.conditions)
        });
        // Nothing changes between two borders.
        let networks = others.iter().copied().chain([self]);
        let networks = networks.flat_map(|one| one.excluded.iter().chain([&one.sources]));
        let mut boundaries = networks.flat_map(|network| network.boundaries());
        others.contains(&self)
            || boundaries.all(|address| {
                !self.contains(address) || others.iter().any(|one| one.contains(address))
            })
    }
}

/// The value of one fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Admission {
    pub(crate) clients: Clients,
    /// Paths, each of which may end in `*`.
    pub(crate) paths: Vec<String>,
    pub(crate) excluded_paths: Vec<String>,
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
        let conditions = last(" with ", " and ").into_iter().collect();
        let (excluded_paths, mut paths, excluded) = (
            last(" except ", ", "),
            last(" to ", ", "),
            last(" but ", ", "),
        );
        if paths.is_empty() {
            paths.push("/*".to_owned());
        }
        let excluded = excluded.iter().map(|network| AddressRange::parse(network));
        let clients = Clients {
            sources: AddressRange::parse(rest)?,
            excluded: excluded.collect::<Option<_>>()?,
            conditions,
        };
        Some(Self {
            clients,
            paths,
            excluded_paths,
        })
    }

    fn covers_path(&self, path: &str) -> bool {
        let matches = |pattern: &String| match pattern.strip_suffix('*') {
            Some(beginning) => path.starts_with(beginning),
            None => path == pattern,
        };
        self.paths.iter().any(matches) && !self.excluded_paths.iter().any(matches)
    }
}

impl fmt::Display for Admission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Clients {
            sources,
            excluded,
            conditions,
        } = &self.clients;
        write!(f, "{PREFIX}{sources}")?;
        let excluded = Vec::from_iter(excluded.iter().map(ToString::to_string));
        let to = if self.paths == ["/*"] {
            &[][..]
        } else {
            &self.paths
        };
        for (word, items) in [
            ("but", &excluded[..]),
            ("to", to),
            ("except", &self.excluded_paths),
        ] {
            if !items.is_empty() {
                write!(f, " {word} {}", items.join(", "))?;
            }
        }
        for (at, condition) in conditions.iter().enumerate() {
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
    pub(super) denied_prefixes: Vec<String>,
}

impl Site {
    fn denies(&self, path: &str) -> bool {
        self.denied_prefixes
            .iter()
            .any(|beginning| has_prefix(path, beginning))
    }

    /// Whether an admission of this site lets in a client that an earlier site kept from some path with this beginning.
    pub(super) fn widens(&self, admission: &Admission, under: &str, earlier: &Self) -> bool {
        let all = earlier.admissions.iter().chain([admission]);
        let patterns = all
            .flat_map(|one| one.paths.iter().chain(&one.excluded_paths))
            .cloned();
        let denied = earlier
            .denied_prefixes
            .iter()
            .map(|beginning| format!("{beginning}*"));
        // No path of a description has a `*`, so each pattern is a path that stands for all which no longer pattern matches.
        let mut paths = BTreeSet::from_iter(patterns.chain(denied));
        paths.retain(|path| {
            has_prefix(path, under) && admission.covers_path(path) && !self.denies(path)
        });
        paths.iter().any(|path| {
            let earlier_admissions = earlier
                .admissions
                .iter()
                .filter(|one| one.covers_path(path));
            earlier.denies(path)
                || !admission
                    .clients
                    .is_subset_of(earlier_admissions.map(|one| &one.clients))
        })
    }
}

fn has_prefix(path: &str, beginning: &str) -> bool {
    path.get(..beginning.len())
        .is_some_and(|prefix| prefix.eq_ignore_ascii_case(beginning))
}
