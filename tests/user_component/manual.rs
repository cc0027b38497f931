//! Checks that the manual for custom components shows code that compiles, and that one import is enough for it.

extern crate std;

use lurus::authoring::*;
use std::fs;

/// The types that a component writes. All others are reached from them.
const ROOT_TYPES: [&str; 7] = [
    "ClientAccess",
    "Declaration",
    "Files",
    "HostService",
    "Part",
    "Procedure",
    "Workload",
];

const MANUAL: &str = "../docs/own-component.md";
const EXAMPLE_FILES: [&str; 6] = [
    "user_component/memcached.rs",
    "user_component/object_store.rs",
    "user_component/object_store.conf.hbs",
    "user_component/pinger.rs",
    "user_component/secure_cache.rs",
    "user_component/worker.rs",
];

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn what_it_shows_is_part_of_a_component_that_compiles() {
    let sources = EXAMPLE_FILES.map(read);
    let manual = read(MANUAL);
    let blocks: Vec<&str> = manual
        .split("```rust\n")
        .skip(1)
        .filter_map(|rest| rest.split("```").next())
        .collect();
    assert!(blocks.len() > 5, "only {} blocks", blocks.len());
    for block in blocks {
        assert!(
            sources.iter().any(|source| source.contains(block)),
            "no example has this, word for word:\n{block}"
        );
    }
}

#[test]
fn its_template_is_a_procedure() {
    let manual = read(MANUAL);
    let (_, rest) = manual.split_once("````text\n").unwrap();
    let (template, _) = rest.split_once("````").unwrap();
    let data = BTreeMap::<String, String>::new();
    let procedures = lurus_spec::plan::runbook(template, template, &data);
    assert_eq!(procedures[0].id, "reindex");
    assert_eq!(procedures[0].steps.len(), 1);
}

/// The field types of each public type of the compiler, by its name. If two types have the same name, both are included.
fn fields() -> BTreeMap<String, BTreeSet<String>> {
    let mut fields: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for entry in walkdir::WalkDir::new("../lurus-spec/src") {
        let path = entry.unwrap().into_path();
        if path.extension().is_none_or(|extension| extension != "rs") {
            continue;
        }
        let source = read(path.to_str().unwrap());
        let code: Vec<&str> = source
            .lines()
            .filter(|line| !line.trim_start().starts_with("//"))
            .collect();
        let code = code.join("\n");
        for head in ["\npub struct ", "\npub enum "] {
            for item in code.split(head).skip(1) {
                let name: String = item.chars().take_while(|c| c.is_alphanumeric()).collect();
                let body = item.split("\n}").next().unwrap();
                let types = fields.entry(name).or_default();
                for line in body.lines().skip(1) {
                    // For a variant its content, for a field the type after its name. Private fields are skipped.
                    let line = line.trim();
                    let told = match line.strip_prefix("pub ") {
                        Some(field) => field.split_once(':'),
                        None if head.contains("enum") => line.split_once(['(', ':']),
                        None => None,
                    };
                    let told = told.map_or("", |(_, told)| told);
                    let words = told.split(|c: char| !c.is_alphanumeric() && c != '_');
                    types.extend(words.map(ToOwned::to_owned));
                }
            }
        }
    }
    fields
}

#[test]
fn all_that_a_component_writes_comes_with_one_import() {
    let source = read("../lurus-spec/src/authoring.rs");
    let words = source.split(|c: char| !c.is_alphanumeric() && c != '_');
    let mentioned_names: BTreeSet<&str> = words.collect();
    let mut fields = fields();
    // Only built-in products set these.
    fields.retain(|name, _| !["WorkloadInternals", "MemberList"].contains(&name.as_str()));
    let mut todo: Vec<&str> = ROOT_TYPES.to_vec();
    let mut reached: BTreeSet<&str> = BTreeSet::new();
    while let Some(name) = todo.pop() {
        if let (true, Some(types)) = (reached.insert(name), fields.get(name)) {
            todo.extend(types.iter().map(String::as_str));
        }
    }
    let made = [
        // Created by `Body::yaml`, `Body::json` and `map`.
        "Tree",
        "Key",
        // Created by reading a schedule, or a file of rules.
        "CronField",
        "Feature",
        "Located",
        "CustomRuleKind",
        "CustomRule",
        "LocatedText",
        // Never created by a component: they belong to the `Edge` of a plan, and a component writes the one of its declaration.
        "Destination",
        "Route",
    ];
    let missing: Vec<&str> = reached
        .into_iter()
        .filter(|name| fields.contains_key(*name))
        .filter(|name| !mentioned_names.contains(name) && !made.contains(name))
        .collect();
    assert!(missing.is_empty(), "`authoring` lacks {missing:?}");
}
