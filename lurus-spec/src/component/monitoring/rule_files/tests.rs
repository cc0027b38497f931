//! Tests of files of rules.

use serde_json::Value;

use super::{CustomRuleKind, CustomRules};
use crate::model::RuleFile;

fn read(text: &str) -> CustomRules {
    CustomRules::read(&RuleFile::new("spec/rules/team.yml", text.to_owned()))
}

/// What is wrong, each with its line and column.
fn errors(text: &str) -> Vec<String> {
    let errors = read(text).errors;
    let findings = errors.iter().map(|finding| {
        let place = finding.place().expect("a place");
        let help = finding.help.as_deref().unwrap_or_default();
        format!("{}:{} {}; {help}", place.line, place.column, finding.title)
    });
    findings.collect()
}

/// One alert, with these lines after its expression.
fn alert(lines: &[&str]) -> String {
    let begin = "groups:\n- name: a\n  rules:\n  - alert: A\n    expr: up";
    let lines: String = lines.iter().map(|line| format!("\n    {line}")).collect();
    format!("{begin}{lines}\n")
}

#[test]
fn everything_of_the_format_is_read_and_printed() {
    let text = r#"
# What the team wants to hear of.
groups:
  - name: "checkout, and more"
    interval: 30s
    query_offset: 1m
    limit: 10
    labels:
      team.name: shop
    rules:
      - record: job:checkout_seconds:mean
        expr: avg by (job) (checkout_seconds)
        labels: {team: checkout}
      - alert: CheckoutSlow
        expr: |
          job:checkout_seconds:mean
            > 1
        for: 1w2d
        keep_firing_for: 5m
        labels:
          severity: warning
          priority: 1
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanize }} s"
  - name: nothing yet
    rules: []
"#;
    let rules = read(text);
    assert_eq!(rules.errors, []);
    assert_eq!(rules.stem, "team");
    let kinds: Vec<CustomRuleKind> = rules.rules().map(|(_, rule)| rule.kind).collect();
    assert_eq!(kinds, [CustomRuleKind::Recording, CustomRuleKind::Alert]);
    insta::assert_snapshot!("printed", rules.normalized().to_yaml());
}

#[test]
fn texts_are_printed_as_they_were_read() {
    for hostile in [
        "{{ $labels.instance }} is {{ $value | printf \"%.2f\" }}",
        "yes",
        "0x1F",
        "22:22",
        "- a: b # c",
        "${HOME} $(id) `id` $$",
        "'\"\\",
        "two\nlines\n",
        "\ttab and \u{2028} and 日本語 🦀",
        " lead and trail ",
        "",
        "~",
    ] {
        let quoted = Value::from(hostile).to_string();
        let text = alert(&[
            "labels:",
            &format!("  severity: {quoted}"),
            &format!("annotations: {{summary: {quoted}}}"),
        ]);
        let rules = read(&text);
        assert_eq!(rules.errors, [], "{hostile:?}");
        let printed: Value = serde_yaml::from_str(&rules.normalized().to_yaml()).unwrap();
        for place in ["/labels/severity", "/annotations/summary"] {
            let arrived = printed.pointer(&format!("/groups/0/rules/0{place}"));
            assert_eq!(arrived, Some(&Value::from(hostile)), "{place}");
        }
    }
}

#[test]
fn an_expression_knows_where_its_words_stand() {
    let place = |text: &str, word: &str| {
        let rules = read(text);
        let (_, rule) = rules.rules().next().expect("a rule");
        let at = rule.expression.text.find(word).expect("the word");
        let origin = rule.expression.place(at);
        (origin.line, origin.column)
    };
    let with = |expression: &str| {
        let text = alert(&[]);
        text.replace("expr: up", &format!("expr: {expression}"))
    };
    assert_eq!(place(&with("sum(up)"), "up"), (5, 15));
    assert_eq!(place(&with("'sum(up)'"), "up"), (5, 16));
    assert_eq!(place(&with("|\n      sum(\n        up)"), "up"), (7, 9));
    assert_eq!(place(&with(">-\n      sum(\n      up) > é"), "é"), (7, 13));
}

#[test]
fn what_is_wrong_is_told_at_its_place_and_all_at_once() {
    assert_eq!(
        errors(&alert(&["fro: 5m", "for: 5", "labels: [a]"])),
        [
            "6:5 unknown key `fro` in an alert; did you mean `for`?",
            "7:10 `for` is not a duration; write `for: 5m`",
            "8:13 `labels` must be a mapping of strings; write `labels:`, and below it one `name: value` on each line",
        ]
    );
    assert_eq!(
        errors(&alert(&["labels: {a-b: c, __name__: d, e: [f], g:}"])),
        [
            "6:22 a label cannot be called `__name__`; write another one, such as `severity`",
            "6:38 `e` is not a string; write a string, in quotes if it contains YAML special characters",
        ]
    );
    assert_eq!(
        errors(&alert(&["annotations: {a: \"{{ $value }} {{ $labels\"}"])),
        [
            "6:36 `a` is not a valid template: unclosed action: `}}` is missing; write it as in `{{ $labels.instance }}`"
        ]
    );
    assert_eq!(
        errors(&alert(&[
            "annotations: {a: \"\u{F0001}own-name\u{F0002}\"}"
        ])),
        ["6:22 `a` contains \\u{f0001}; remove that unprintable character"]
    );
    assert_eq!(
        errors(
            "groups:\n- name: a\n  interval: 0s\n  limit: many\n  rules:\n  - record: a{b}\n    expr: up\n    for: 5m\n"
        ),
        [
            "4:10 `limit` must be a number of results; write a whole number, or leave it out",
            "8:5 unknown key `for` in a recording rule; the keys are `record`, `expr`, `labels`",
            "6:13 `a{b}` is not a valid series name; write one such as `job:http_requests:rate5m`, and labels under `labels:`",
        ]
    );
    assert_eq!(
        errors(
            "groups:\n- name: a\n  rules:\n  - alrt: A\n    expr: up\n  - alert: A\n    record: b\n  - alert: A\n  - up\n"
        ),
        [
            "4:5 unknown key `alrt` in a rule; did you mean `alert`?",
            "4:5 this rule has neither `alert` nor `record`; write `alert: …` or `record: …` with a name",
            "6:5 a rule cannot have both `alert` and `record`; split it into two rules",
            "8:5 the rule has no `expr`; write `expr: …`",
            "9:5 a rule must be a mapping; write `- alert: …` with `expr: …` below it",
        ]
    );
    assert_eq!(
        errors("groups:\n- name: a\n  rules: []\n- name: a\n  rules: {}\n- name: \"\"\n  rules:\n"),
        [
            "5:10 `rules` must be a list; begin each of its items with `- `",
            "4:3 two groups are named `a`; merge them, or rename one",
            "6:9 the name in `a group` is empty; write a name",
        ]
    );
    assert_eq!(
        errors("group: []"),
        ["1:1 unknown key `group` in a rule file; did you mean `groups`?"]
    );
    assert_eq!(
        errors("groups: []\n---\ngroups: []\n"),
        [
            "2:1 the rules after this `---` would never be evaluated; remove this line and the second `groups:`"
        ]
    );
    assert_eq!(
        errors("[]"),
        ["1:1 a rule file must be a mapping; write `groups: …`"]
    );
    assert!(
        errors("groups: [\n")[0].starts_with("1:9 spec/rules/team.yml is not valid YAML: unclosed")
    );
}

/// Of each of these `promtool check rules` says the same.
#[test]
fn what_the_server_takes_is_taken() {
    for right in [
        "# groups: later\n",
        "groups:\n",
        "groups:\n- name: a\n  # none yet\n  rules:\n  interval: 0s\n  limit: -1\n",
        "groups:\n- name: a\n  limit: 1_000\n  rules:\n  -\n",
        "groups:\n- name: a\n  rules:\n  - record: b\n    alert:\n    expr: up\n    for: 0s\n    annotations: {}\n",
        &alert(&["for:", "labels: {severity: , a: 1}"]),
        &alert(&["labels: &a {b: c}", "annotations: {<<: *a, __name__: d}"]),
        &alert(&[]).replace("expr: up", "expr: !!str up"),
        &alert(&[]).replace('\n', "\r\n"),
        &format!("\u{feff}{}", alert(&[])),
    ] {
        assert_eq!(read(right).errors, [], "{right}");
    }
}

#[test]
fn what_an_alias_stands_for_is_written_out_and_told_once() {
    let text =
        alert(&["labels: &a {b: c, __name__: f}"]) + "  - {alert: B, expr: up, labels: *a}\n";
    assert_eq!(errors(&text).len(), 1);
    let printed = read(&text.replace("__name__", "d")).normalized().to_yaml();
    assert_eq!(printed.matches("d: f").count(), 2, "{printed}");
}

#[test]
fn an_empty_label_is_written_as_one() {
    let printed = read(&alert(&["labels:", "  job:"])).normalized().to_yaml();
    assert!(printed.contains("job: \"\""), "{printed}");
}

#[test]
fn a_file_is_called_so_that_its_copy_can_be() {
    let named = |path: &'static str| CustomRules::read(&RuleFile::new(path, "groups: []\n"));
    for (path, stem) in [
        ("spec/rules/team.yml", "team"),
        ("spec/rules/alert_rules.yml", "alert_rules"),
        ("spec/rules/Team2.YML", "Team2"),
        ("spec/rules/alert.rules", "alert"),
        ("spec/rules/node.rules.yaml", "node.rules"),
        ("spec/rules/shop/alerts.yml", "shop.alerts"),
    ] {
        let rules = named(path);
        assert_eq!((&*rules.stem, rules.errors.len()), (stem, 0), "{path}");
    }
    let passed_over = named("spec/rules/team.yml.bak");
    assert_eq!(passed_over.stem, "");
    assert_eq!(
        passed_over.errors[0].title,
        "spec/rules/team.yml.bak is ignored"
    );
    let errors = named("spec/rules/Our Rules.yml").errors;
    assert!(errors[0].title.contains("`Our Rules`"), "{errors:?}");
    assert_eq!(errors.len(), 1);
}
