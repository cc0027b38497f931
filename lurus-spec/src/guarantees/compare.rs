//! Which facts differ between two files, and which of those weaken the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::fact::Key;
use super::{Fact, Guarantees, HOST, Kind, Verb};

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
                write!(f, "{subject} {new} (was {rest})")
            }
            (Some(old), None) => write!(f, "{subject} no longer {old}"),
            (None, Some(new)) => write!(f, "{subject} now {new}"),
            (None, None) => f.write_str(subject),
        }
    }
}

/// The facts of one file, indexed.
#[derive(Default)]
struct Side<'g> {
    by_key: BTreeMap<Key<'g>, Vec<&'g Fact>>,
    subjects: BTreeSet<&'g str>,
    held: BTreeSet<&'g str>,
    of_hosts: BTreeSet<&'g str>,
}

impl<'g> Side<'g> {
    fn of(guarantees: &'g Guarantees) -> Self {
        let mut side = Self::default();
        for fact in guarantees.facts() {
            side.by_key.entry(fact.key()).or_default().push(fact);
            side.subjects.insert(fact.subject());
            if fact.verb() == Verb::Holds {
                side.held.insert(fact.text());
            }
            if fact.subject().starts_with(HOST) {
                side.of_hosts.insert(fact.text());
            }
        }
        side
    }

    fn implies(&self, fact: &'g Fact) -> bool {
        let mut similar = self.by_key.get(&fact.key()).into_iter().flatten();
        similar.any(|own| own.implies(fact))
    }

    /// Whether this side, the new one, is weaker without an old fact.
    fn misses(&self, old: &'g Fact) -> bool {
        old.verb() == Verb::Ensures && self.subjects.contains(old.subject()) && !self.implies(old)
    }

    /// Whether a new fact exposes more than this side, the old one, did.
    fn is_exceeded_by(&self, new: &'g Fact) -> bool {
        let is_one_more_host = new.subject().starts_with(HOST)
            && !self.subjects.contains(new.subject())
            && self.of_hosts.contains(new.text());
        match new.verb() {
            Verb::Allows => !is_one_more_host && !self.implies(new),
            Verb::Holds => self.held.contains(new.text()) && !self.implies(new),
            Verb::Ensures | Verb::Notes => false,
        }
    }
}

pub(super) fn changes(before: &Guarantees, after: &Guarantees) -> Vec<Change> {
    if before.facts.is_empty() {
        return Vec::new();
    }
    let mut differing: BTreeMap<Key<'_>, (Vec<&Fact>, Vec<&Fact>)> = BTreeMap::new();
    for gone in before.facts.difference(&after.facts) {
        differing.entry(gone.key()).or_default().0.push(gone);
    }
    for added in after.facts.difference(&before.facts) {
        differing.entry(added.key()).or_default().1.push(added);
    }
    let (before, after) = (Side::of(before), Side::of(after));
    let mut changes = Vec::new();
    for ((subject, kind, ..), (gone, added)) in differing {
        let pairs: Vec<(Option<&Fact>, Option<&Fact>)> = match (&gone[..], &added[..]) {
            ([old], [new]) => vec![(Some(*old), Some(*new))],
            _ => {
                let gone = gone.iter().map(|old| (Some(*old), None));
                let added = added.iter().map(|new| (None, Some(*new)));
                gone.chain(added).collect()
            }
        };
        for (old, new) in pairs {
            changes.push(Change {
                subject: subject.to_owned(),
                kind,
                old: old.map(Fact::statement),
                new: new.map(Fact::statement),
                weakens: old.is_some_and(|old| after.misses(old))
                    || new.is_some_and(|new| before.is_exceeded_by(new)),
            });
        }
    }
    changes
}
