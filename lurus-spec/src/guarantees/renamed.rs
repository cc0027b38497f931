//! Follows components that only get another name, so that what they had does not count as new.

use std::collections::{BTreeMap, BTreeSet};

use super::{Fact, Guarantees, REPOSITORY_PREFIX};

/// The old facts under the new names. A component is renamed if it alone comes, and another alone goes, with an image of one repository.
pub(super) fn apply_renames(before: &Guarantees, after: &Guarantees) -> Guarantees {
    let (removed, added) = (only_in(before, after), only_in(after, before));
    let names = removed.iter().filter_map(|(repository, old)| {
        match (&old[..], &added.get(repository)?[..]) {
            ([old], [new]) => Some((*old, *new)),
            _ => None,
        }
    });
    let names = BTreeMap::from_iter(names);
    let renamed = |text: &str, between: &str| {
        let words = text
            .split(between)
            .map(|word| names.get(word).copied().unwrap_or(word));
        Vec::from_iter(words).join(between)
    };
    let facts = before
        .facts()
        .map(|fact| fact.reworded(renamed(fact.subject(), "/"), renamed(fact.text(), " ")));
    Guarantees {
        facts: facts.collect(),
        ..before.clone()
    }
}

/// The components that the other side lacks, by the repository of their image.
fn only_in<'g>(own: &'g Guarantees, other: &Guarantees) -> BTreeMap<&'g str, Vec<&'g str>> {
    let known = BTreeSet::from_iter(other.facts().map(Fact::subject));
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for fact in own
        .facts()
        .filter(|fact| !known.contains(fact.subject()) && !fact.subject().contains('/'))
    {
        if let Some(repository) = fact.text().strip_prefix(REPOSITORY_PREFIX) {
            all.entry(repository).or_default().push(fact.subject());
        }
    }
    all
}
