//! The complete list of changes between two records, for reviewers. Costs are those of [`Record::changes`].

use std::collections::{BTreeMap, BTreeSet};

use super::{Change, ORDER_LEAVES, Record, RecordedValue, Subject, order};
use crate::component::NamedValue;
use crate::model::OptionCost;
use crate::model::leaves::Leaf;
use crate::report::Origin;

/// The option of [`Subject::Cluster`] that has the version of Lurus.
pub const LURUS_VERSION: &str = "lurus_version";

/// Every value that differs, by subject, also those of new and removed subjects.
///
/// The `option` of a change is the path of its value, and begins with the name of the option: `max_memory`, `env[PORT]`,
/// `receiver[oncall].url`. It is empty for the subject itself, and ends in `.order` for a reordered list. Paths and values are
/// users' text.
///
/// If the versions of Lurus differ, the list has [`LURUS_VERSION`]. A record without leaves is compared by its lines.
pub fn leaf_changes(old: &Record, new: &Record) -> Vec<Change> {
    let costed = old.changes(new);
    let renamed = old.renamed_hosts(new);
    let are_complete = !old.is_incomplete && !new.is_incomplete;

    let mut changes = Vec::from_iter(version_change(old, new));
    changes.extend(old.rename_changes(&renamed, new));
    if are_complete {
        changes.extend(inventory_changes(&old.inventory, &new.inventory));
    }
    let old = old.with_renamed_hosts(&renamed, new);
    let keys: BTreeSet<_> = old.values.keys().chain(new.values.keys()).collect();
    for key in keys {
        let (subject, name) = key;
        let [before, after] =
            [&old, new].map(|record| record.values.get(key).map_or(&[][..], Vec::as_slice));
        let [old_lines, new_lines] = [before, after].map(|all| {
            all.iter()
                .map(|declared| (&declared.value, &declared.leaves))
        });
        if new.unused_images.contains(subject) || old_lines.eq(new_lines) {
            continue;
        }
        let option = OptionDiff {
            subject,
            name,
            before,
            after,
            with_costs: &costed,
        };
        let mut found = Vec::new();
        if are_complete || before.is_empty() {
            found = option.changes(RecordedValue::all_leaves);
        }
        if found.is_empty() {
            found = option.changes(RecordedValue::line_leaves);
        }
        changes.append(&mut found);
    }
    changes.extend(old.default_changes(new));
    changes
}

fn version_change(old: &Record, new: &Record) -> Option<Change> {
    let versions = [old, new].map(|record| record.version.clone());
    let differs = old.version != new.version && !old.values.is_empty() && !new.values.is_empty();
    differs.then(|| change(&Subject::Cluster, LURUS_VERSION.to_owned(), versions))
}

fn inventory_changes(before: &[Leaf], after: &[Leaf]) -> Vec<Change> {
    let paths: BTreeSet<&str> = before
        .iter()
        .chain(after)
        .map(|leaf| leaf.path.as_str())
        .collect();
    let changes = paths.into_iter().filter_map(|path| {
        let [old, new] = [before, after].map(|all| all.iter().find(|leaf| leaf.path == path));
        let values = if ORDER_LEAVES.contains(&path) {
            let [old, new] = [old?, new?].map(|leaf| Vec::from_iter(leaf.value.split(", ")));
            order::reordered_entries(&old, &new)?.map(Some)
        } else {
            [old, new].map(|leaf| Some(leaf?.value.clone()))
        };
        (old != new).then(|| Change {
            origin: new.and_then(|leaf| leaf.origin.clone()),
            ..change(&Subject::Cluster, path.to_owned(), values)
        })
    });
    changes.collect()
}

fn change(subject: &Subject, option: String, [before, after]: [Option<String>; 2]) -> Change {
    Change {
        subject: subject.clone(),
        option,
        before,
        after,
        origin: None,
        cost: None,
        instead: None,
        changed_default: None,
    }
}

/// The old and the new settings of one option.
struct OptionDiff<'r> {
    subject: &'r Subject,
    name: &'r str,
    before: &'r [RecordedValue],
    after: &'r [RecordedValue],
    with_costs: &'r [Change],
}

/// A leaf with its setting.
struct Entry<'r> {
    leaf: Leaf,
    recorded: &'r RecordedValue,
}

/// The old and the new entry.
type Pair<'e> = [Option<&'e Entry<'e>>; 2];

impl OptionDiff<'_> {
    fn changes(&self, leaves: fn(&RecordedValue, &str) -> Vec<Leaf>) -> Vec<Change> {
        let sides = [self.before, self.after].map(|all| {
            let entries = all.iter().flat_map(|declared| {
                let leaves = leaves(declared, self.name).into_iter();
                leaves.map(move |leaf| Entry {
                    leaf,
                    recorded: declared,
                })
            });
            Vec::from_iter(entries)
        });
        let mut paths: BTreeMap<&str, [Vec<&Entry<'_>>; 2]> = BTreeMap::new();
        for (side, entries) in sides.iter().enumerate() {
            for entry in entries {
                paths.entry(&entry.leaf.path).or_default()[side].push(entry);
            }
        }
        let mut changes = Vec::new();
        let mut advice = BTreeSet::new();
        for (path, [before, after]) in paths {
            for pair in pair_entries(before, after) {
                let mut change = self.leaf_change(path, pair);
                // Advice is about a whole setting, so only its first leaf has it.
                change.instead = change.instead.filter(|text| advice.insert(text.clone()));
                changes.push(change);
            }
        }
        let [old_lists, new_lists] = sides
            .each_ref()
            .map(|all| order::lists(all.iter().map(|entry| &entry.leaf)));
        for (path, before) in old_lists {
            if let Some(orders) = new_lists
                .get(path)
                .and_then(|after| order::reordered_entries(&before, after))
            {
                let first = sides[1]
                    .iter()
                    .find(|entry| entry.leaf.path.starts_with(path));
                changes.push(Change {
                    origin: first.and_then(Entry::origin),
                    ..change(self.subject, format!("{path}.order"), orders.map(Some))
                });
            }
        }
        changes
    }

    fn leaf_change(&self, path: &str, pair: Pair<'_>) -> Change {
        let values = pair.map(|entry| Some(entry?.leaf.value.clone()));
        let mut change = change(self.subject, path.to_owned(), values);
        change.origin = pair[1].and_then(Entry::origin);
        let [old, new] = pair.map(|entry| Some(&entry?.recorded.value));
        let costed = self.with_costs.iter().find(|costed| {
            let is_meant = match new {
                Some(_) => costed.after.as_ref() == new,
                None => costed.before.as_ref() == old,
            };
            is_meant && costed.subject == *self.subject && costed.option == self.name
        });
        if let Some(costed) = costed {
            change.cost = costed.cost;
            change.instead.clone_from(&costed.instead);
            // These are the defaults on which data depends.
            if self.before.is_empty() && path == self.name {
                change.before.clone_from(&costed.before);
            }
            if self.after.is_empty() && path == self.name {
                change.after.clone_from(&costed.after);
            }
        } else if !self.before.is_empty() {
            // The setting's own line is the same, and only that decides what is a danger.
            let cost = self.after.first().and_then(|declared| declared.cost);
            change.cost = cost.filter(|cost| *cost != OptionCost::DataDanger);
        }
        change
    }
}

impl Entry<'_> {
    fn origin(&self) -> Option<Origin> {
        self.leaf
            .origin
            .clone()
            .or_else(|| self.recorded.origin.clone())
    }

    /// The value without its details in brackets.
    fn name(&self) -> &str {
        NamedValue::parse(&self.leaf.value).name
    }
}

/// The differences at one path. An item of a list only replaces one of the same name.
fn pair_entries<'e>(
    mut before: Vec<&'e Entry<'e>>,
    mut after: Vec<&'e Entry<'e>>,
) -> Vec<Pair<'e>> {
    let is_single = before.len() == 1 && after.len() == 1 && !after[0].leaf.is_item;
    before.retain(|old| {
        let same = after.iter().position(|new| new.leaf == old.leaf);
        same.map(|same| after.remove(same)).is_none()
    });
    let mut pairs = Vec::new();
    for old in before {
        let successor = after
            .iter()
            .position(|new| is_single || new.name() == old.name());
        pairs.push([Some(old), successor.map(|at| after.remove(at))]);
    }
    pairs.extend(after.into_iter().map(|new| [None, Some(new)]));
    pairs
}

#[cfg(test)]
mod tests;
