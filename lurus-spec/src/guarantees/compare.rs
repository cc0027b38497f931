//! Which facts differ between two files, and which of those weaken the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::access::Site;
use super::fact::{Key, REMARK_SEPARATOR};
use super::{
    Admission, DENIED_PREFIX, Fact, Guarantees, HOST_PREFIX, Kind, MAINTENANCE_FACT, NOBODY,
    OUTAGE_PREFIX, PASSWORD_FACT, Verb, grants, warning,
};
use crate::migrations::guarantees::{UnversionedFile, with_renamed_alert};

/// A fact that appeared, disappeared or changed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// As [`Fact::subject`].
    pub subject: String,
    /// What it is about.
    pub kind: Kind,
    /// The old line after its subject and kind, such as `ensures RPO <= 1m`; `None` if the fact is new.
    pub old: Option<String>,
    /// The same for the new line; `None` if the fact is gone.
    pub new: Option<String>,
    /// Whether the cluster is less safe for it.
    pub weakens: bool,
    /// For a new warning, the title of the finding. Only the guarantees of a compiled cluster have it, and no file.
    pub title: Option<String>,
}

impl Change {
    /// Whether a site begins to answer every request with 503.
    pub fn starts_maintenance(&self) -> bool {
        self.new
            .as_ref()
            .is_some_and(|new| new.ends_with(MAINTENANCE_FACT))
    }

    /// `example.com is down while node-1 is`, if it is a new outage of a site that a claim accepts.
    pub fn new_outage(&self) -> Option<String> {
        let (_, site) = self.subject.split_once('/')?;
        let (_verb, text) = self.new.as_ref()?.split_once(' ')?;
        Some(format!(
            "{site} is down {}",
            text.strip_prefix(OUTAGE_PREFIX)?
        ))
    }

    /// Whether it is about who may request a path of a site.
    pub fn changes_access(&self) -> bool {
        let lines = self.old.iter().chain(&self.new);
        let mut texts = lines.filter_map(|line| Some(line.split_once(' ')?.1));
        texts.any(|text| Admission::is_topic_of(text) || text.starts_with(DENIED_PREFIX))
    }
}

/// A sentence without the kind: `pg no longer ensures fsync`.
impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = &self.subject;
        match (&self.old, &self.new) {
            (Some(old), Some(new)) => {
                let common = old.split(' ').zip(new.split(' '));
                let common = common.take_while(|(old, new)| old == new).count();
                let rest = old.splitn(common + 1, ' ').last().unwrap_or_default();
                let (value, _) = rest.split_once(REMARK_SEPARATOR).unwrap_or((rest, ""));
                match new.split_once(REMARK_SEPARATOR) {
                    Some((new, remark)) => {
                        write!(f, "{subject} {new} (was {value}){REMARK_SEPARATOR}{remark}")
                    }
                    None => write!(f, "{subject} {new} (was {value})"),
                }
            }
            (Some(old), None) => write!(f, "{subject} no longer {old}"),
            (None, Some(new)) => write!(f, "{subject} now {new}"),
            (None, None) => f.write_str(subject),
        }
    }
}

/// The facts of one file, indexed.
#[derive(Default)]
struct FactIndex<'g> {
    by_key: BTreeMap<Key<'g>, Vec<&'g Fact>>,
    subjects: BTreeSet<&'g str>,
    held_texts: BTreeSet<&'g str>,
    host_fact_texts: BTreeSet<&'g str>,
    /// The subjects that say which clients they admit.
    sites: BTreeMap<&'g str, Site>,
    /// The subject and text of each accepted warning, as they would be without the acceptance.
    accepted: BTreeSet<(&'g str, &'g str)>,
}

impl<'g> FactIndex<'g> {
    fn of(guarantees: &'g Guarantees) -> Self {
        let mut side = Self::default();
        for fact in guarantees.facts() {
            side.by_key.entry(fact.key()).or_default().push(fact);
            side.subjects.insert(fact.subject());
            if fact.verb() == Verb::Holds {
                side.held_texts.insert(fact.text());
            }
            if fact.subject().starts_with(HOST_PREFIX) {
                side.host_fact_texts.insert(fact.text());
            }
            if let Some(text) = fact.text().strip_suffix(warning::ACCEPTED_MARKER) {
                side.accepted.insert((fact.subject(), text));
            }
            if fact.verb() == Verb::Allows && Admission::is_topic_of(fact.text()) {
                let site = side.sites.entry(fact.subject()).or_default();
                site.admissions.extend(Admission::parse(fact.text()));
            }
        }
        for fact in guarantees
            .facts()
            .filter(|fact| fact.verb() == Verb::Ensures)
        {
            if let Some(site) = side.sites.get_mut(fact.subject()) {
                site.denied_prefixes
                    .extend(fact.text().strip_prefix(DENIED_PREFIX).map(str::to_owned));
            }
        }
        side
    }

    fn implies(&self, fact: &'g Fact) -> bool {
        let mut similar = self.by_key.get(&fact.key()).into_iter().flatten();
        similar.any(|own| own.implies(fact))
            || self.accepted.contains(&(fact.subject(), fact.text()))
    }

    /// Whether a fact about access that this side gains or loses lets in somebody new. `None` for other facts.
    fn widens_access(&self, fact: &Fact, before: &Self) -> Option<bool> {
        let (site, earlier) = (
            self.sites.get(fact.subject())?,
            before.sites.get(fact.subject())?,
        );
        let widens = |under| {
            site.admissions
                .iter()
                .any(|one| site.widens(one, under, earlier))
        };
        match (fact.verb(), fact.text()) {
            (Verb::Allows, NOBODY) => Some(false),
            (Verb::Allows, text) => Some(site.widens(&Admission::parse(text)?, "", earlier)),
            (Verb::Ensures, PASSWORD_FACT) => Some(widens("")),
            (Verb::Ensures, text) => text.strip_prefix(DENIED_PREFIX).map(widens),
            (Verb::Holds | Verb::Notes, _) => None,
        }
    }

    /// Whether this side, the new one, is weaker without an old fact.
    fn is_weaker_without(&self, old: &'g Fact) -> bool {
        old.verb() == Verb::Ensures && self.subjects.contains(old.subject()) && !self.implies(old)
    }

    /// Whether a new fact exposes more than this side, the old one, did.
    fn is_exceeded_by(&self, new: &'g Fact) -> bool {
        let is_one_more_host = new.subject().starts_with(HOST_PREFIX)
            && !self.subjects.contains(new.subject())
            && self.host_fact_texts.contains(new.text());
        match new.verb() {
            Verb::Allows => !is_one_more_host && !self.implies(new),
            Verb::Holds => self.held_texts.contains(new.text()) && !self.implies(new),
            Verb::Ensures | Verb::Notes => false,
        }
    }
}

pub(super) fn changes<'g>(before: &'g Guarantees, after: &'g Guarantees) -> Vec<Change> {
    if before.facts.is_empty() {
        return Vec::new();
    }
    let mut differing: BTreeMap<Key<'_>, (Vec<&Fact>, Vec<&Fact>)> = BTreeMap::new();
    for removed in before.facts.difference(&after.facts) {
        differing.entry(removed.key()).or_default().0.push(removed);
    }
    for added in after.facts.difference(&before.facts) {
        differing.entry(added.key()).or_default().1.push(added);
    }
    let unversioned = UnversionedFile::of(before, after);
    let renamed = before.facts.iter();
    let renamed = renamed.filter_map(|old| Some((old, with_renamed_alert(old)?)));
    let renamed: BTreeMap<&Fact, Fact> = renamed.collect();
    let (earlier, later) = (FactIndex::of(before), FactIndex::of(after));
    let is_missed = |old: &'g Fact| {
        later.is_weaker_without(old)
            && renamed
                .get(old)
                .is_none_or(|new| later.is_weaker_without(new))
            && match unversioned {
                Some(file) => !file.is_reworded(old),
                None => later.widens_access(old, &earlier) != Some(false),
            }
    };
    let exposes = |new: &'g Fact| {
        let admits = later
            .widens_access(new, &earlier)
            .filter(|_| new.verb() == Verb::Allows);
        admits.unwrap_or_else(|| earlier.is_exceeded_by(new))
            && !grants::enclosing_grant(new).is_some_and(|wider| before.facts.contains(&wider))
            && !unversioned.is_some_and(|file| file.may_have_held(new))
    };
    let mut changes = Vec::new();
    for ((subject, kind, ..), (removed, added)) in differing {
        let pairs: Vec<(Option<&Fact>, Option<&Fact>)> = match (&removed[..], &added[..]) {
            ([old], [new]) => vec![(Some(*old), Some(*new))],
            _ => {
                let removed = removed.iter().map(|old| (Some(*old), None));
                let added = added.iter().map(|new| (None, Some(*new)));
                removed.chain(added).collect()
            }
        };
        for (old, new) in pairs {
            changes.push(Change {
                subject: subject.to_owned(),
                kind,
                old: old.map(Fact::statement),
                new: new.map(Fact::statement),
                weakens: old.is_some_and(is_missed) || new.is_some_and(exposes),
                title: new.and_then(|new| after.context.titles.get(new).cloned()),
            });
        }
    }
    changes
}
