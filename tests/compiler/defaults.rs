//! What a description gets without asking, and the calls that keep the values of 0.7.0.

use lurus_spec::authoring::Described as _;
use lurus_spec::prelude::*;
use lurus_spec::settings::Record;

use super::scale::edited;
use crate::compiled::{SHOP, compiled};

/// The template, with each call that the changelog names.
fn with_old_defaults() -> Cluster {
    let cluster = shop::clusters().remove(0).journal("0B");
    let mut cluster = cluster.book(Language::English).book(Language::Chinese);
    cluster.connection_files(&Service::new("web", ImageRef::new("web")).reference());
    let cluster = edited(cluster, Nginx::buffer_in_memory);
    edited(cluster, |pg: Patroni| pg.query_statistics(false))
}

#[test]
fn each_default_has_a_call_that_keeps_the_old_value() {
    let before = compiled(&with_old_defaults());
    for (path, text, is_default) in [
        ("node-1/docker-compose.yml", "journald", true),
        ("/nginx.conf", "/var/tmp", true),
        ("/patroni.yml", "pg_stat_statements", true),
        ("README.zh.md", "", false),
        ("connections/web.env", "", false),
    ] {
        let has = [&*SHOP, &before].map(|compiled| {
            let mut files = compiled.tree.iter();
            files.any(|(at, file)| at.as_str().ends_with(path) && file.text.contains(text))
        });
        assert_eq!(has, [is_default, !is_default], "{path}");
    }
}

#[test]
fn an_upgrade_names_those_calls_until_they_are_written() {
    let calls = |cluster: Cluster| {
        let now = Record::of(&cluster);
        let released = now.to_string().replace(env!("CARGO_PKG_VERSION"), "0.7.0");
        let changes = Record::parse(&released).changes(&now).into_iter();
        Vec::from_iter(changes.filter_map(|change| change.changed_default?.keep_call))
    };
    let (named, left) = (
        calls(shop::clusters().remove(0)),
        calls(with_old_defaults()),
    );
    let mut removed = Vec::from_iter(named.iter().filter(|call| !left.contains(call)));
    removed.sort();
    let expected = [
        ".book(Language::English).book(Language::Chinese)",
        ".buffer_in_memory()",
        ".journal(\"0B\")",
        ".query_statistics(false)",
        "cluster.connection_files(&web)",
    ];
    assert_eq!(removed, expected);
}
