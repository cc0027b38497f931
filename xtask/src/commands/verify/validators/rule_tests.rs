//! Splits the tests of alerts by the rule files that they need. For each test, `promtool` evaluates every loaded rule, so
//! the time for one file of all tests grows with the square of the alerts.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use lurus_spec::yaml;
use serde_json::Value;

/// The rules of each file.
type Rules<'a> = BTreeMap<&'a str, Vec<Value>>;

/// One JSON document on each line, whose rule files are in `folder`. `None` if the tests cannot be read.
pub(super) fn split(
    tests: &str,
    read: impl Fn(&str) -> Option<String>,
    folder: &Utf8Path,
) -> Option<String> {
    let mut head = yaml::value(tests).ok()?;
    let tests = head.get_mut("tests")?.take();
    let mut rules = Rules::new();
    for name in items(&head["rule_files"]) {
        let name = name.as_str()?;
        // `promtool` says what is wrong with a file that cannot be read.
        let file = read(name)
            .and_then(|text| yaml::value(&text).ok())
            .unwrap_or_default();
        let all = items(&file["groups"]).flat_map(|group| items(&group["rules"]));
        rules.insert(name, all.cloned().collect());
    }
    // Every file is loaded at least once, even if no test needs it.
    let mut parts: BTreeMap<BTreeSet<&str>, Vec<Value>> =
        BTreeMap::from([(rules.keys().copied().collect(), Vec::new())]);
    for (number, test) in items(&tests).enumerate() {
        let files = match number {
            0 => rules.keys().copied().collect(),
            _ => required_rule_files(test, &rules),
        };
        parts.entry(files).or_default().push(test.clone());
    }
    let lines = parts.into_iter().map(|(files, tests)| {
        let mut part = head.clone();
        let paths = files.iter().map(|name| folder.join(name).into_string());
        part["rule_files"] = paths.collect();
        part["tests"] = tests.into();
        part.to_string() + "\n"
    });
    Some(lines.collect())
}

/// The files with an alert of the tested name, and those that record a series which they use.
fn required_rule_files<'a>(test: &Value, rules: &Rules<'a>) -> BTreeSet<&'a str> {
    let alerts = Vec::from_iter(items(&test["alert_rule_test"]).map(|case| &case["alertname"]));
    let mut files = BTreeSet::new();
    loop {
        let loaded = files.iter().flat_map(|name| &rules[name]);
        let queries: String = loaded.filter_map(|rule| rule["expr"].as_str()).collect();
        let is_needed = |rule: &Value| match rule["record"].as_str() {
            Some(series) => queries.contains(series),
            None => alerts.contains(&&rule["alert"]) || queries.contains("ALERTS"),
        };
        let found = rules.iter().filter(|(_, all)| all.iter().any(is_needed));
        let found: BTreeSet<&str> = found.map(|(name, _)| *name).collect();
        if found.is_subset(&files) {
            return files;
        }
        files.extend(found);
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_loads_its_alert_and_the_series_that_it_uses() {
        let read = |name: &str| {
            let rule = match name {
                "a" => "{alert: A, expr: 'job:b > 1'}",
                "b" => "{record: 'job:b', expr: 'job:c'}",
                "c" => "{record: 'job:c', expr: up}",
                _ => "{alert: D, expr: up}",
            };
            Some(format!("groups: [{{rules: [{rule}]}}]"))
        };
        let cases = ["D", "A", "D", "A"];
        let cases = cases.map(|name| format!("{{alert_rule_test: [{{alertname: {name}}}]}}"));
        let tests = format!("rule_files: [a, b, c, d]\ntests: [{}]", cases.join(", "));
        let parts = split(&tests, read, "/".into()).unwrap();
        let parts = parts.lines().map(|line| {
            let part: Value = serde_json::from_str(line).unwrap();
            format!("{} {}", part["rule_files"], items(&part["tests"]).count())
        });
        let expected = [
            r#"["/a","/b","/c"] 2"#,
            r#"["/a","/b","/c","/d"] 1"#,
            r#"["/d"] 1"#,
        ];
        assert_eq!(Vec::from_iter(parts), expected);
    }
}
