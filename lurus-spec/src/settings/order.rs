//! Finds reordered lists. The order of a list is that of its lines, so no line has a position that another branch could change.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::leaves::Leaf;

/// The keys or items of each list, by its path.
pub(super) fn lists<'l>(leaves: impl Iterator<Item = &'l Leaf>) -> BTreeMap<&'l str, Vec<&'l str>> {
    let mut lists: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut seen = BTreeSet::new();
    for Leaf { path, value, .. } in leaves {
        let keys = path.match_indices('[').filter_map(|(at, _)| {
            let (key, _) = path[at + 1..].split_once(']')?;
            Some((&path[..at], key))
        });
        for (list, entry) in keys.chain([(path.as_str(), value.as_str())]) {
            if seen.insert((list, entry)) {
                lists.entry(list).or_default().push(entry);
            }
        }
    }
    lists
}

/// The entries that both lists have, from the first that moved to the last, in the old and in the new order.
pub(super) fn reordered_entries(before: &[&str], after: &[&str]) -> Option<[String; 2]> {
    let [before, after] = [(before, after), (after, before)].map(|(these, others)| {
        let others: BTreeSet<&str> = others.iter().copied().collect();
        Vec::from_iter(these.iter().copied().filter(|entry| others.contains(entry)))
    });
    let pairs = || before.iter().zip(&after);
    let first = pairs().position(|(old, new)| old != new)?;
    let last = pairs().rposition(|(old, new)| old != new)?;
    Some([before, after].map(|list| list[first..=last].join(", ")))
}
