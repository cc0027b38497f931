use super::leaf_changes;
use crate::component::Component;
use crate::fixture::{NODES, cluster};
use crate::model::{Described, OptionCost, RuleFile};
use crate::prelude::*;
use crate::settings::Record;

fn record(component: impl Component + Described) -> Record {
    let mut cluster = cluster();
    cluster.add(component);
    Record::of(&cluster)
}

fn changes(before: &Record, after: &Record) -> Vec<String> {
    let text = before.to_string();
    let read = Record::parse(&text);
    assert_eq!(read.to_string(), text);
    assert!(leaf_changes(&read, before).is_empty());
    leaf_changes(&read, after)
        .iter()
        .map(ToString::to_string)
        .collect()
}

fn web() -> Service {
    Service::new("web", ImageRef::new("app"))
}

#[test]
fn unrelated_values_are_not_paired() {
    let before = record(web().env("A", "1").env("B", "2").writes("/a"));
    let after = record(web().env("C", "1").env("B", "3").writes("/b"));
    let expected = [
        "web env[A] 1, no longer set",
        "web env[B] 2 → 3",
        "web env[C] 1, previously not set",
        "web writes /a, no longer set",
        "web writes /b, previously not set",
    ];
    assert_eq!(changes(&before, &after), expected);
    assert!(!after.to_string().contains("\n  "), "{after}");
}

#[test]
fn a_new_or_removed_component_comes_with_its_settings() {
    let (without, with) = (Record::of(&cluster()), record(web().port("http", 80)));
    assert_eq!(
        changes(&without, &with),
        [
            "web is new: service",
            "web image app, previously not set",
            "web port[http] 80, previously not set"
        ]
    );
    assert_eq!(changes(&with, &without).len(), 3);
}

#[test]
fn only_entries_that_change_places_are_a_new_order() {
    let with = |names: &[&str]| record(names.iter().fold(web(), |web, name| web.env(*name, "1")));
    let before = with(&["A", "B", "C"]);
    assert_eq!(
        changes(&before, &with(&["A", "C", "B"])),
        ["web env.order B, C → C, B"]
    );
    assert_eq!(changes(&before, &with(&["D", "A", "B", "C"])).len(), 1);
}

#[test]
fn a_field_of_a_rule_has_its_own_line_whatever_its_names_are() {
    let with = |hold: &str| {
        let rule = |hold: &str| format!("  - alert: Down\n    expr: up == 0\n    for: {hold}\n");
        let text = format!(
            "groups:\n- name: 'a] = \"b'\n  rules:\n{}{}",
            rule("1m"),
            rule(hold)
        );
        record(Prometheus::new("p").rule_files([RuleFile::new("spec/rules/team.yml", text)]))
    };
    let (before, after) = (with("5m"), with("2h"));
    assert_eq!(
        changes(&before, &after),
        ["p rule_files[team].group[a%5D = %22b].rule[Down #2].for 5m → 2h"]
    );
    let origin = leaf_changes(&before, &after).remove(0).origin.unwrap();
    assert_eq!((&*origin.file, origin.line), ("spec/rules/team.yml", 9));
    assert!(before.changes(&after).is_empty());
}

#[test]
fn a_changed_secret_is_named_without_its_value() {
    fn pager(url: String) -> Record {
        record(Alertmanager::new("alerts").receiver(Receiver::webhook("pager", url)))
    }
    let with = |secret: &str| {
        [
            (
                "https://example.com/hook/<",
                pager(format!("https://example.com/hook/{secret}")),
            ),
            (
                "?key=<",
                pager(format!("https://example.com/send?key={secret}")),
            ),
            ("env[SMTP_PASS] <", record(web().env("SMTP_PASS", secret))),
            (
                "@example.com/7",
                record(web().env("DSN", format!("https://{secret}@example.com/7"))),
            ),
            (
                "> --debug",
                record(web().command(["serve", "--token", secret, "--debug"])),
            ),
            ("sha256:", record(web().file("/app/key", secret))),
        ]
    };
    for ((readable, before), (_, after)) in with("s3cr3tA").iter().zip(&with("s3cr3tB")) {
        let shown = changes(before, after).concat();
        assert!(
            shown.contains(readable) && !shown.contains("s3cr3t"),
            "{shown}"
        );
        let text = after.to_string();
        let mut leaves = text.lines().filter(|line| line.starts_with(' '));
        assert!(leaves.all(|line| !line.contains("s3cr3t")), "{text}");
    }
}

#[test]
fn a_danger_keeps_its_cost_and_its_default() {
    let backups = || Backups::new("backups").on([NODES[0]]);
    let found = leaf_changes(&record(backups()), &record(backups().keep("8d")));
    assert_eq!(found[0].to_string(), "backups keep 14d → 8d");
    assert_eq!(found[0].cost, Some(OptionCost::DataDanger));
}

#[test]
fn a_record_without_leaves_shows_what_its_lines_have() {
    let with = |user: SqlUser| record(Patroni::new("pg").user(user));
    let text = with(SqlUser::new("anna").reads("app")).to_string();
    let lines = text.split_inclusive('\n');
    let is_new = |line: &str| {
        [" ", "compiler ", "inventory "]
            .iter()
            .any(|start| line.starts_with(start))
    };
    let old = Record::parse(&String::from_iter(lines.filter(|line| !is_new(line))));
    let found = changes(&old, &with(SqlUser::new("anna").writes("app")));
    assert!(found[0].contains("lurus_version 0.5.0 or earlier → "));
    let written = found[1..].iter();
    let written = Vec::from_iter(written.filter(|line| !line.ends_with("the new default")));
    assert_eq!(written, ["pg user anna (reads app) → anna (writes app)"]);
}
