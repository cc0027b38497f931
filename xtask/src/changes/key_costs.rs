//! Calculates costs by key. Input: two versions of a YAML file, and the costs of its keys. Output: the costs of the keys
//! that differ. This module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::Impact;
use lurus_spec::plan::Cost;
use lurus_spec::plan::cost::REMOVAL_SUFFIX;
use lurus_spec::yaml;
use serde_json::Value;

use crate::repo::sync::FileDiff;

/// The cost of changing a file, as [`text_costs`] calculates it.
pub(super) fn costs(diff: &FileDiff, impact: &Impact) -> BTreeMap<Cost, BTreeSet<String>> {
    let (before, after) = (diff.before.as_deref(), diff.after.as_deref());
    text_costs(before, after, &impact.cost, &impact.keys)
}

/// The cost of changing a text: each cost with the keys that have it. The cost of the whole text has no keys.
///
/// The cost of the whole text applies if no key has its own cost, or if the two texts cannot be compared.
pub(super) fn text_costs(
    before: Option<&str>,
    after: Option<&str>,
    cost: &Cost,
    keys: &BTreeMap<String, Cost>,
) -> BTreeMap<Cost, BTreeSet<String>> {
    let whole = || BTreeMap::from([(cost.clone(), BTreeSet::new())]);
    if keys.is_empty() {
        return whole();
    }
    let read = |text: Option<&str>| yaml::value(text?).ok();
    let (Some(before), Some(after)) = (read(before), read(after)) else {
        return whole();
    };
    let mut costs: BTreeMap<Cost, BTreeSet<String>> = BTreeMap::new();
    let paths = changed_key_paths(&before, &after);
    let is_in =
        |side: &Value, path: &[String]| !path.iter().fold(side, |value, key| &value[key]).is_null();
    let added = paths.iter().filter(|path| !is_in(&before, path));
    let added = Vec::from_iter(added.map(|path| path.join(".")));
    for path in &paths {
        let key_entry_cost = entry(&path.join("."), keys).map(|(key, cost)| {
            let is_only_removed =
                !is_in(&after, path) && !added.iter().any(|other| other.starts_with(key));
            keys.get(&format!("{key}{REMOVAL_SUFFIX}"))
                .filter(|_| is_only_removed)
                .unwrap_or(cost)
        });
        match key_entry_cost {
            Some(cost) => {
                let changed = costs.entry(cost.clone()).or_default();
                changed.extend(path.last().cloned());
            }
            None => drop(costs.entry(cost.clone()).or_default()),
        }
    }
    if costs.is_empty() {
        // Only comments or the order of keys changed.
        return whole();
    }
    costs
}

/// The cost of the longest entry of `keys` that contains this key.
pub(crate) fn key_cost<'k>(key: &str, keys: &'k BTreeMap<String, Cost>) -> Option<&'k Cost> {
    entry(key, keys).map(|(_, cost)| cost)
}

fn entry<'k>(key: &str, keys: &'k BTreeMap<String, Cost>) -> Option<(&'k String, &'k Cost)> {
    let is_under = |whole: &str| {
        key.strip_prefix(whole)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    keys.iter()
        .filter(|(key, _)| is_under(key))
        .max_by_key(|(key, _)| key.len())
}

/// The paths of the keys whose values differ. A list counts as one value.
fn changed_key_paths(before: &Value, after: &Value) -> Vec<Vec<String>> {
    let (Value::Object(old), Value::Object(new)) = (before, after) else {
        return match before == after {
            true => Vec::new(),
            false => vec![Vec::new()],
        };
    };
    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let mut paths = Vec::new();
    for key in keys {
        for mut path in changed_key_paths(&before[key], &after[key]) {
            path.insert(0, key.clone());
            paths.push(path);
        }
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::changed_file;

    /// The cost of changing [`BEFORE`] into another text, each with the keys that have it.
    #[track_caller]
    fn check(after: &str, expected: &[&str]) {
        let diff = changed_file("a.yml", Some(BEFORE), Some(after), None);
        let procedure = |how: &'static str| Cost::Procedure(how.into());
        let impact = Impact {
            cost: Cost::Reload("HUP".to_owned()),
            keys: [
                ("store", procedure("tell the store")),
                ("store.size", procedure("one by one")),
                ("server.memory", Cost::Restart),
                ("first", Cost::Nothing),
            ]
            .map(|(key, cost)| (key.to_owned(), cost))
            .into(),
            ..Impact::default()
        };
        let costs = costs(&diff, &impact).into_iter().map(|(cost, keys)| {
            let keys: Vec<String> = keys.into_iter().collect();
            format!("{cost} [{}]", keys.join(" "))
        });
        assert_eq!(costs.collect::<Vec<_>>(), expected);
    }

    const BEFORE: &str = "
list: [a]
first: {locale: C}
server: {memory: 1g, log.level: info}
store: {ttl: 30, wait: 10, size: 3}
";

    #[test]
    fn each_key_that_differs_costs_what_is_said_of_it() {
        let with = |from: &str, to: &str| BEFORE.replacen(from, to, 1);
        check(&with("[a]", "[a, b]"), &["reload: HUP []"]);
        check(&with("info", "debug"), &["reload: HUP []"]);
        check(&with("1g", "2g"), &["restart [memory]"]);
        check(&with("C}", "de}"), &["nothing [locale]"]);
        // The longest key counts.
        let size = "procedure: one by one [size]";
        check(&with("size: 3", "size: 5"), &[size]);
        // A removed key counts as changed.
        let store = "procedure: tell the store [ttl wait]";
        check(&with("ttl: 30, wait: 10", "ttl: 20"), &[store]);
        let several = with("[a]", "[]").replace("1g", "2g");
        check(
            &several.replace("ttl: 30", "ttl: 31"),
            &[
                "reload: HUP []",
                "restart [memory]",
                "procedure: tell the store [ttl]",
            ],
        );
    }

    #[test]
    fn what_cannot_be_compared_costs_what_the_file_costs() {
        for after in ["a: [", &format!("# new\n{BEFORE}"), "[]"] {
            check(after, &["reload: HUP []"]);
        }
    }
}
