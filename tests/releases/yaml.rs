//! Digests of YAML text decide which members restart and which Jobs run again, so the printer has to keep its bytes.

use fs_err as fs;
use lurus_spec::yaml::{self, Node, map, seq};
use serde_json::Value;
use walkdir::WalkDir;

use crate::descriptions::V0_7;
use crate::repository::Repository;

/// `file` shows which strings were blocks.
fn node(value: Value, file: &str) -> Node {
    match value {
        Value::Null => Node::Null,
        Value::Bool(value) => value.into(),
        Value::Number(number) => number.as_i64().unwrap().into(),
        Value::String(text)
            if text.contains('\n') && !file.contains(&Value::from(&*text).to_string()) =>
        {
            Node::Block(text)
        }
        Value::String(text) => Node::Str(text),
        Value::Array(items) => seq(items.into_iter().map(|item| node(item, file))),
        Value::Object(entries) => map(entries
            .into_iter()
            .map(|(key, value)| (key, node(value, file)))),
    }
}

#[test]
fn the_yaml_that_members_of_0_7_mount_is_printed_byte_for_byte() {
    const MOUNTED: [&str; 4] = [
        "alertmanager.yml",
        "patroni.yml",
        "prometheus.yml",
        "queries.yml",
    ];
    let repository = Repository::of(V0_7);
    let mut compared = 0;
    for entry in WalkDir::new(repository.path("generated")) {
        let path = entry.unwrap().into_path();
        if MOUNTED.iter().any(|name| path.ends_with(name)) {
            let text = fs::read_to_string(&path).unwrap();
            let body = text
                .split_inclusive('\n')
                .skip_while(|line| line.starts_with('#'));
            let printed = node(yaml::value(&text).unwrap(), &text).to_yaml();
            assert_eq!(printed, String::from_iter(body), "{}", path.display());
            compared += 1;
        }
    }
    assert!(compared > 20, "only {compared} files were found");
}
