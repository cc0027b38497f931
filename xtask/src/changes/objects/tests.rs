use lurus_spec::file_tree::TextImpact;

use super::super::effect::texts;
use super::*;
use crate::fixture::changed_file;

const OLD: &str = "\
# Generated.
kind: ConfigMap
metadata: {name: a-config, namespace: x}
data:
  a.conf: '1'
  a.yml: '{wait: 1, start: {locale: C}, log: info}'
---
kind: StatefulSet
metadata: {name: a, namespace: x}
spec: {replicas: 3, ordinals: {start: 1}, volumeClaimTemplates: [1Gi], template: {annotations: {digest: '1'}}}
---
kind: NetworkPolicy
metadata: {name: a, namespace: x}
spec: {ingress: [1]}
---
kind: Job
metadata: {name: b-1, namespace: x}
spec: {template: {digest: '1'}}
";

fn impact() -> Impact {
    let wait = Cost::Procedure("tell the store".into());
    let text = |name: &str, cost, keys: &[(&str, &Cost)]| {
        let keys = keys
            .iter()
            .map(|(key, cost)| ((*key).to_owned(), (*cost).clone()));
        let (name, keys) = (name.to_owned(), keys.collect());
        (name.clone(), TextImpact { name, cost, keys })
    };
    Impact {
        workloads: ["a-1", "a-2", "a-3"].map(str::to_owned).into(),
        cost: Cost::Recreate,
        embedded_files: [
            text("a.conf", Cost::Procedure("copies first".into()), &[]),
            text(
                "a.yml",
                Cost::Reload("HUP".to_owned()),
                &[("wait", &wait), ("start", &Cost::Nothing)],
            ),
        ]
        .into(),
        ..Impact::default()
    }
}

fn diff(before: Option<&str>, after: Option<String>, impact: Option<Impact>) -> FileDiff {
    changed_file("a.yaml", before, after.as_deref(), impact)
}

#[track_caller]
fn assert_summary(diff: &FileDiff, expected: &[&str]) {
    let objects = Objects::of(diff);
    let lines = objects.map(|objects| objects.lines(diff.impact.as_ref()));
    assert_eq!(texts(&lines.unwrap_or_default()), expected);
}

/// The effect of applying the replaced text.
#[track_caller]
fn check(replace: &[(&str, &str)], expected: &[&str]) {
    let after = replace.iter().fold(OLD.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from} is not in the old text");
        text.replace(from, to)
    });
    assert_summary(&diff(Some(OLD), Some(after), Some(impact())), expected);
}

const ROLL: (&str, &str) = ("annotations: {digest: '1'}", "annotations: {digest: '2'}");

#[test]
fn quotes_and_comments_change_no_object() {
    check(
        &[
            ("# Generated.", "# Generated otherwise."),
            ("{digest: '1'}", "{digest: \"1\"}"),
        ],
        &[],
    );
    let diff = diff(Some(OLD), Some(OLD.replace("'1'", "\"1\"")), None);
    assert!(Objects::of(&diff).is_some_and(|objects| objects.changed.is_empty()));
}

#[test]
fn a_changed_template_makes_pods_anew_one_after_the_other() {
    check(
        &[ROLL],
        &["recreate: a-1..a-3 (StatefulSet a): from a-3 down, each ready before the next"],
    );
    check(
        &[ROLL, ("log: info", "log: debug")],
        &[
            "recreate: a-1..a-3 (a.yml in ConfigMap a-config, StatefulSet a): from a-3 down, each ready before the next",
        ],
    );
}

#[test]
fn what_new_pods_do_not_bring_about_is_said() {
    check(
        &[ROLL, ("wait: 1", "wait: 2")],
        &[
            "procedure: a-1..a-3 (wait in a.yml): tell the store",
            "recreate: a-1..a-3 (a.yml in ConfigMap a-config, StatefulSet a): from a-3 down, each ready before the next",
        ],
    );
    check(
        &[ROLL, ("locale: C", "locale: de")],
        &[
            "no effect: a-1..a-3 (locale in a.yml)",
            "recreate: a-1..a-3 (a.yml in ConfigMap a-config, StatefulSet a): from a-3 down, each ready before the next",
        ],
    );
    check(
        &[ROLL, ("a.conf: '1'", "a.conf: '2'")],
        &[
            "recreate: a-1..a-3 (a.conf in ConfigMap a-config, StatefulSet a): from a-3 down, each ready before the next, not as it asks: copies first",
        ],
    );
}

#[test]
fn what_is_refused_is_said_before_it_is_tried() {
    check(
        &[ROLL, ("[1Gi]", "[2Gi]")],
        &[
            "procedure: a-1..a-3 (StatefulSet a), volumeClaimTemplates: it is refused until `kubectl -n x delete statefulset/a --cascade=orphan`, after which its pods keep running; existing claims do not change",
            "recreate: a-1..a-3 (StatefulSet a): from a-3 down, each ready before the next",
        ],
    );
}

#[test]
fn members_come_and_go_and_other_objects_leave_them_alone() {
    for (from, to, expected) in [
        (
            "replicas: 3",
            "replicas: 5",
            "new: a-4, a-5 (StatefulSet a)",
        ),
        ("replicas: 3", "replicas: 2", "removed: a-3 (StatefulSet a)"),
        ("b-1", "b-2", "recreate: a-1..a-3 (Job b-2): runs again"),
        ("ingress: [1]", "ingress: [2]", "apply: NetworkPolicy a"),
    ] {
        check(&[(from, to)], &[expected]);
    }
}

#[test]
fn a_removed_group_stays_until_it_is_deleted() {
    assert_summary(
        &diff(None, Some(OLD.to_owned()), Some(impact())),
        &[
            "new: a-1..a-3 (Job b-1)",
            "new: a-1..a-3 (StatefulSet a)",
            "apply: ConfigMap a-config, NetworkPolicy a",
        ],
    );
    assert_summary(
        &diff(Some(OLD), None, None),
        &[
            "removed: ConfigMap a-config, NetworkPolicy a, StatefulSet a: stays until you run `kubectl -n x delete configmap/a-config networkpolicy/a statefulset/a`",
        ],
    );
}

#[test]
fn what_is_no_object_is_a_file() {
    check(&[("kind: ConfigMap", "sort: ConfigMap")], &[]);
    check(&[], &[]);
}

#[test]
fn a_variable_may_cost_more_than_new_pods() {
    const OLD: &str = "\
kind: StatefulSet
metadata: {name: a, namespace: x}
spec: {replicas: 2, ordinals: {start: 1}, template: {spec: {containers: [{env: [{name: NODE, value: a}, {name: X, value: '1'}]}]}}}
";
    let mut impact = Impact::default();
    let danger = Cost::DataDanger("it begins empty".into());
    impact.keys.insert("NODE".to_owned(), danger);
    let changed = |from: &str, to: &str| {
        let new = OLD.replace(from, to);
        diff(Some(OLD), Some(new), Some(impact.clone()))
    };
    let recreate = "recreate: a-1, a-2 (StatefulSet a): from a-2 down, each ready before the next";
    let danger = "danger: a-1, a-2 (NODE): it begins empty";
    assert_summary(&changed("value: a", "value: b"), &[recreate, danger]);
    assert_summary(&changed("value: '1'", "value: '2'"), &[recreate]);
}

#[test]
fn another_namespace_has_other_objects() {
    let renamed = |text: &str| {
        let new = text.replace("lurus-x", "acme-x");
        diff(Some(text), Some(new), Some(Impact::default()))
    };
    assert_summary(
        &renamed("kind: Namespace\nmetadata: {name: lurus-x}\n---\nkind: A\nmetadata: {name: a}\n"),
        &[
            "apply: Namespace acme-x",
            "removed: Namespace lurus-x: stays until you run `kubectl delete namespace/lurus-x`",
        ],
    );
    assert_summary(
        &renamed(
            "kind: StatefulSet\nmetadata: {name: a, namespace: lurus-x}\nspec: {replicas: 2, selector: lurus-x, ordinals: {start: 1}}\n",
        ),
        &["new: a-1, a-2 (StatefulSet a)"],
    );
}
