//! The pages in `docs/reference/` are generated from the code and committed, so that they can be read before the first build.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use lurus_spec::check::all_rules;

use crate::printed_by;

const FOLDER: &str = "../docs/reference";
const UPDATE: &str =
    "INSTA_UPDATE=always cargo test --package lurus-tests --test compiler reference";
const INVENTORY: &str = "../lurus-spec/inventory/src";

fn assert_fresh(name: &str, source: &str, body: &str) {
    let page = format!("<!-- Generated from {source}; do not edit. Update: {UPDATE} -->\n{body}");
    let path = Path::new(FOLDER).join(name);
    if std::env::var("INSTA_UPDATE").as_deref() == Ok("always") {
        fs::create_dir_all(FOLDER).unwrap();
        fs::write(&path, &page).unwrap();
    }
    assert!(
        fs::read_to_string(&path).is_ok_and(|committed| committed == page),
        "docs/reference/{name} is stale: run `{UPDATE}`"
    );
}

#[test]
fn the_options_are_fresh() {
    let options = printed_by(&["options", "--format", "markdown"]);
    let kinds = options.lines().filter_map(|line| line.strip_prefix("## "));
    let links: Vec<String> = kinds.map(|kind| format!("[{kind}](#{kind})")).collect();
    assert!(links.len() > 10, "only {} components", links.len());
    let body = format!(
        "# Options\n\n\
         Every option of the built-in components, with its default and the cost of changing it. \
         `cargo xtask options KIND` prints the same, also for your own components.\n\n\
         {}\n\n{options}",
        links.join(" · ")
    );
    assert_fresh("options.md", "the doc comments of the options", &body);
}

#[test]
fn what_components_share_stands_once() {
    let options = printed_by(&["options", "--format", "markdown"]);
    for row in [".stack(", "EndpointRef::new(", "SqlUser::new("] {
        assert_eq!(options.matches(&format!("\n| `{row}")).count(), 1, "{row}");
    }
    let alone = printed_by(&["options", "patroni", "--format", "markdown"]);
    assert!(alone.contains("\n| `.stack(") && alone.contains("\n| `SqlUser::new("));
}

#[test]
fn each_name_of_the_prelude_has_an_entry() {
    let options = printed_by(&["options", "--format", "markdown"]);
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    // An entry is the heading of a table, the constructor of a component, or a row.
    let entries = options.lines().filter_map(|line| {
        let entry = ["### ", "`", "| `"]
            .into_iter()
            .find_map(|start| line.strip_prefix(start))?;
        let end = entry.find(|c| !is_in_name(c))?;
        let is_variable = entry[end..].starts_with(['.', '(']);
        (!is_variable).then(|| &entry[..end])
    });
    let entries = BTreeSet::from_iter(entries);

    let prelude = fs::read_to_string("../lurus-spec/src/prelude.rs").unwrap();
    let imports = prelude.split("pub use ").skip(1);
    let names = imports
        .filter(|import| !import.starts_with("std::"))
        .flat_map(|import| import.rsplit("::").next().unwrap().split(','))
        .filter_map(|item| item.split(|c| !is_in_name(c)).find(|word| !word.is_empty()));
    let (listed, missing): (Vec<_>, Vec<_>) = names.partition(|name| entries.contains(name));
    assert!(
        missing.is_empty(),
        "the reference lacks {missing:?}: see xtask/src/commands/options/prelude.rs"
    );
    for name in ["Own", "Value", "Accept", "args", "secret"] {
        assert!(listed.contains(&name), "{name} was not read");
    }
    assert!(options.contains("\n| `Service::named("));
    assert!(printed_by(&["options", "own"]).contains("Own::Name"));
}

#[test]
fn the_rules_are_fresh() {
    let mut rules = all_rules();
    rules.sort_by_key(|rule| rule.code);
    let mut body = String::from(
        "# Rules\n\n\
         Everything that `cargo xtask check` verifies, by the code that a finding shows. \
         `cargo xtask explain CODE` prints the same, also for your own rules.\n",
    );
    for rule in rules {
        body += &format!(
            "\n## {}\n\n{}\n\n{}\n\nSource: {}\n",
            rule.code,
            rule.ensures,
            rule.explain.trim_end(),
            rule.source
        );
    }
    assert_fresh("rules.md", "the texts of the rules", &body);
}

/// The documentation of a module, as Markdown.
fn module_docs(path: &str) -> String {
    let source = fs::read_to_string(path).unwrap();
    let docs = source.lines().map_while(|line| line.strip_prefix("//!"));
    let lines = docs.map(|line| line.trim_prefix(' '));
    Vec::from_iter(lines).join("\n")
}

#[test]
fn the_fields_of_diff_are_fresh() {
    let source = "xtask/src/changes/report/json.rs";
    let fields = module_docs(&format!("../{source}"));
    let body = format!("# The JSON of `diff`\n\n{fields}\n");
    assert_fresh("diff-json.md", source, &body);
}

/// The section of the crate's documentation that describes the files.
fn inventory_format() -> String {
    let docs = module_docs(&format!("{INVENTORY}/lib.rs"));
    let section: Vec<&str> = docs
        .lines()
        .skip_while(|line| *line != "# The files")
        .skip(1)
        .take_while(|line| *line != "# What is checked here")
        .collect();
    section.join("\n")
}

#[test]
fn the_inventory_format_is_fresh() {
    let body = format!("# The inventory\n{}", inventory_format());
    assert_fresh("inventory.md", "lurus-spec/inventory/src/lib.rs", &body);
}

#[test]
fn the_inventory_format_has_a_row_for_every_key_that_is_read() {
    let format = inventory_format();
    let mut keys = 0;
    for file in fs::read_dir(INVENTORY).unwrap() {
        let source = fs::read_to_string(file.unwrap().path()).unwrap_or_default();
        // `const DISK_KIND: Key = …` declares the key `disk_kind`.
        let constants = source.lines().filter_map(|line| {
            let (name, _) = line.strip_prefix("const ")?.split_once(": Key =")?;
            Some(name.to_lowercase())
        });
        for key in constants {
            assert!(
                format.contains(&format!("\n| `{key}` |")),
                "{INVENTORY}/lib.rs has no row for the key `{key}`"
            );
            keys += 1;
        }
    }
    assert!(keys > 10, "only {keys} keys");
}
