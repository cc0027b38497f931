//! Tests of reading, and of where things stand.

use super::{Document, Spanned, Value, read};

#[track_caller]
fn written(text: &str) -> Spanned {
    read(text)
        .unwrap_or_else(|error| panic!("{text}: {error:?}"))
        .root
        .expect("a value")
}

/// The value of the key `a`.
#[track_caller]
fn value_of_a(text: &str) -> Spanned {
    let Value::Map(entries) = written(text).value else {
        panic!("{text}: a table is expected");
    };
    let entry = entries.into_iter().find(|(key, _)| key.text() == Some("a"));
    entry.expect("a key `a`").1
}

#[track_caller]
fn refused(text: &str, at: usize, why: &str) {
    let error = read(text).expect_err(text);
    assert_eq!(error.at, at, "{text}: {}", error.why);
    assert!(error.why.contains(why), "{text}: {}", error.why);
}

#[test]
fn every_text_is_read_as_another_reader_reads_it() {
    for text in [
        "a: b c",
        "a: \"x\\ty \\u00e9\\\n   z\"",
        "a: 'it''s'",
        "a: |\n  x > 1\n    and y\n\n  z\n",
        "a: >-\n  x\n  y\n\n  z\n",
        "a: x\n  y",
        "a: {b: [c, \"d\"], e: f}",
        "a: \"{{ $labels.instance }}\"",
        "a: &x {b: c}\nd: *x\ne: {f: [*x]}",
        "a: !!str b",
        "\u{feff}a: b\r\nc: d\r\n",
    ] {
        let other: serde_json::Value = serde_yaml::from_str(text).unwrap();
        assert_eq!(plain(&written(text)), other, "{text}");
    }
}

fn plain(yaml_node: &Spanned) -> serde_json::Value {
    match &yaml_node.value {
        Value::Text(scalar) => scalar.text.clone().into(),
        Value::Seq(items) => items.iter().map(plain).collect(),
        Value::Map(entries) => entries
            .iter()
            .map(|(key, value)| (key.text().unwrap().to_owned(), plain(value)))
            .collect(),
    }
}

#[test]
fn null_is_told_from_the_text_null() {
    for text in ["", "# a comment\n", "---\n", "~"] {
        assert_eq!(read(text), Ok(Document::default()), "{text}");
    }
    assert!(value_of_a("a:").is_null());
    assert!(value_of_a("a: null").is_null());
    assert!(!value_of_a("a: \"null\"").is_null());
    assert!(!value_of_a("a: []").is_null());
}

#[test]
fn a_yaml_error_is_reported_at_its_place() {
    refused("a: b\nc: d: e", 9, "");
    refused("a: [b", 3, "unclosed");
    refused("a: b\na: c", 5, "twice");
    refused("a: *x", 3, "");
    refused("a: &x [*x]", 7, "inside of what it stands for");
    refused("a: {<<: b}", 8, "`<<` adds");
    refused("? [a]\n: b", 2, "a key must be a word");
    refused("a: \"\\q\"", 3, "escape");
}

#[test]
fn a_table_takes_the_entries_of_others() {
    let others = "x: &x {b: 1, c: 1}\ny: &y {c: 2, d: 2}\n";
    let merged = |table: &str| plain(&value_of_a(&format!("{others}a: {table}")));
    assert_eq!(
        merged("{<<: *x, c: 3}"),
        serde_json::json!({"c": "3", "b": "1"})
    );
    assert_eq!(
        merged("{<<: [*x, *y]}"),
        serde_json::json!({"b": "1", "c": "1", "d": "2"})
    );
    assert_eq!(merged("{\"<<\": b}"), serde_json::json!({"<<": "b"}));
}

#[test]
fn aliases_of_aliases_end() {
    let mut text = "a0: &a0 [b, b, b, b, b, b, b, b, b, b]\n".to_owned();
    for level in 1..9 {
        let alias = format!("*a{}", level - 1);
        let all = vec![alias; 10].join(", ");
        text += &format!("a{level}: &a{level} [{all}]\n");
    }
    let error = read(&text).unwrap_err();
    assert!(error.why.contains("more than 100000 values"), "{error:?}");
}

#[test]
fn the_first_document_is_read_and_another_one_is_told() {
    let next = |text: &str| {
        let document = read(text).unwrap();
        assert!(document.root.is_some(), "{text}");
        document.next_document
    };
    assert_eq!(next("---\na: b\n---\nc: d"), Some(9));
    assert_eq!(next("a: b\n---\n# nothing\n"), None);
    assert_eq!(next("a: b\n...\n"), None);
}

/// Where `needle` stands in the text of `a`, and where it stands in the file, are one place.
#[track_caller]
fn needle_offsets(file: &str, needle: &str) {
    let value = value_of_a(file);
    let text = value.text().unwrap();
    let at = text.find(needle).unwrap_or_else(|| panic!("{text}"));
    let places = value.offsets(file);
    let (begin, file_offset) = places.iter().rfind(|(begin, _)| *begin <= at).unwrap();
    let place = file_offset + at - begin;
    assert!(
        file[place..].starts_with(needle),
        "{file}: `{needle}` is not at the beginning of `{}`",
        &file[place..]
    );
}

#[test]
fn words_are_found_where_they_stand() {
    needle_offsets("a: sum(up) > bool(x)", "up");
    needle_offsets("a: sum(up)\n   > down", "down");
    needle_offsets("a: 'it''s up'", "up");
    needle_offsets("a: \"x\\\"y\\u00e9\\n up\"", "up");
    needle_offsets("a: \"sum(\\\n   up)\"", "up");
    needle_offsets("a: \"sum(\n   up)\"", "up");
    needle_offsets("a: |\n  sum(\n    up)\n", "up");
    needle_offsets("a: |-\n\n  sum(\n\n    up)\n", "up");
    needle_offsets("a: >\n  sum(up)\n  >\n  down\n", "down");
    needle_offsets("a: | # a comment\n  é + up\n", "up");
    needle_offsets("{a: \"é up\"}", "up");
}

#[test]
fn no_text_makes_it_panic() {
    use proptest::prelude::*;
    proptest!(|(text in "[a-c:{}\\[\\]\"'&*!|>?~# \\\\\\-,\n\té]{0,40}")| {
        match read(&text) {
            Ok(document) => document.root.iter().for_each(|root| walk(root, &text)),
            Err(error) => prop_assert!(error.at <= text.len(), "{error:?}"),
        }
    });
}

fn walk(yaml_node: &Spanned, file: &str) {
    for (_, place) in yaml_node.offsets(file) {
        assert!(file.is_char_boundary(place), "{file}");
    }
    match &yaml_node.value {
        Value::Text(_) => {}
        Value::Seq(items) => items.iter().for_each(|item| walk(item, file)),
        Value::Map(entries) => entries.iter().for_each(|(key, value)| {
            walk(key, file);
            walk(value, file);
        }),
    }
}
