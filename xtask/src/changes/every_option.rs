//! Changes every option, nested setter, cluster statement and inventory key, and expects to be told its old and its new value.
//!
//! All edits are compared by their records, which needs no compilation. A sample goes through the compiler and the comment:
//! `EDIT_SEED` chooses it and the values, and `EDIT_SAMPLE` its size.

mod case;
mod components;
mod inventory;
mod statements;
mod twice;
mod values;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::compile;
use lurus_spec::file_tree::digest;
use lurus_spec::prelude::{Alertmanager, Cluster, Key, Loss, Receiver, Recovery};
use lurus_spec::product::BUILT_IN;
use lurus_spec::settings::full_diff::leaf_changes;
use lurus_spec::settings::{Change, Record};

use self::case::{Case, Text};
use super::dedup;
use super::report::Report;
use crate::repo::description::Description;
use crate::repo::sync::{Baseline, Scope};

fn number(variable: &str, default: usize) -> usize {
    std::env::var(variable).map_or(default, |text| text.parse().unwrap())
}

/// Sorts by this to shuffle.
fn rank(text: &str) -> String {
    digest(format!("{} {text}", number("EDIT_SEED", 1)).as_bytes())
}

fn cases() -> Vec<Case> {
    let mut all = Vec::new();
    components::add(&mut all);
    values::add(&mut all);
    statements::add(&mut all);
    inventory::add(&mut all);
    for Case { name, values, .. } in &mut all {
        values.sort_by_cached_key(|value| rank(&format!("{name} {value}")));
    }
    all
}

struct Edit<'c> {
    case: &'c Case,
    /// The values with which the setter is called before the edit, and after it.
    calls: [Vec<Text>; 2],
}

/// Adds a call, removes it, changes its value, and swaps two calls.
fn edits(case: &Case) -> Vec<Edit<'_>> {
    let one = case.values[0];
    let mut all = vec![[vec![], vec![one]], [vec![one], vec![]]];
    if let Some(&other) = case.values.get(1) {
        all.push([vec![one], vec![other]]);
        all.push([vec![one, other], vec![other, one]]);
    }
    all.into_iter().map(|calls| Edit { case, calls }).collect()
}

impl Edit<'_> {
    fn title(&self) -> String {
        format!("{} {:?}", self.case.name, self.calls)
    }

    fn clusters(&self) -> [Cluster; 2] {
        self.calls
            .each_ref()
            .map(|calls| (self.case.describe)(calls))
    }

    /// `None` if a rule refuses one of the clusters.
    fn compiled(&self) -> Option<[Description; 2]> {
        let described = |cluster: &Cluster| {
            Some(Description {
                compiled: vec![compile(cluster).ok()?],
                all_clusters: BTreeMap::new(),
                scope: Scope::All,
            })
        };
        let [old, new] = self.clusters();
        Some([described(&old)?, described(&new)?])
    }

    fn changes(&self) -> Vec<Change> {
        let [old, new] = self.clusters();
        let header = lurus_spec::file_tree::header(&old.name.value);
        let file = format!("# {header}\n{}", Record::of(&old));
        leaf_changes(&Record::parse(&file), &Record::of(&new))
    }

    /// Whether the old value is among what went, and the new one among what came. A file has its digest instead.
    fn is_named_by(&self, changes: &[Change]) -> bool {
        self.calls.iter().enumerate().all(|(side, calls)| {
            let [value] = calls[..] else {
                return true;
            };
            changes.iter().any(|change| {
                let shown = [&change.before, &change.after][side].as_ref();
                shown.is_some_and(|shown| {
                    let line = format!("{} {} {shown}", change.subject, change.option);
                    line.contains(value) || (shown.starts_with("sha256:") && changes.len() == 1)
                })
            })
        })
    }
}

/// Each call of the reference, as `Stream::subject`, and whether it is a setter and not a constructor.
fn calls() -> BTreeMap<String, bool> {
    let mut calls = BTreeMap::new();
    let mut types = vec![Cluster::MANUAL, Key::MANUAL, Loss::MANUAL, Recovery::MANUAL];
    for manual in BUILT_IN.iter().map(|built_in| built_in.manual) {
        for option in manual.all_options() {
            let is_setter = option.default.is_some() || option.name == "on";
            calls.insert(format!("{}::{}", manual.ty, option.name), is_setter);
        }
        types.extend(manual.values());
    }
    for ty in types {
        for (head, _) in ty.calls.iter().filter_map(|doc| doc.call.split_once('(')) {
            let name = head.rsplit([':', '.']).next().unwrap();
            // The others are variants of an enum.
            if name.starts_with(char::is_lowercase) {
                calls.insert(format!("{}::{name}", ty.name), !head.contains("::"));
            }
        }
    }
    calls
}

#[test]
fn every_setter_and_key_has_a_case() {
    let mut wanted = BTreeSet::from_iter(inventory::keys());
    wanted.extend(calls().into_keys());
    for case in cases() {
        wanted.remove(&case.name);
    }
    assert!(wanted.is_empty(), "add these to every_option/: {wanted:#?}");
}

#[test]
fn an_edit_is_named_with_its_values_or_changes_no_byte() {
    let mut failures = Vec::new();
    for edit in cases().iter().flat_map(edits) {
        let changes = edit.changes();
        // A value that is refused would pass for one without an effect, so both clusters have to compile.
        let is_right = match changes.is_empty() {
            true => edit
                .compiled()
                .is_some_and(|[old, new]| old.tree().digest() == new.tree().digest()),
            false => edit.is_named_by(&changes),
        };
        if !is_right {
            let display = Vec::from_iter(changes.iter().map(ToString::to_string));
            failures.push(format!("{}: {display:?}", edit.title()));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn comment(old: &Description, new: &Description) -> String {
    let tree = new.tree();
    let files = old
        .tree()
        .into_iter()
        .map(|(path, file)| (path, file.text.into_bytes(), file.executable));
    let comparison = Baseline::from_commit(files)
        .compare_with_diffs(&tree, &new.scope)
        .unwrap();
    let report = Report::of(
        new,
        &tree,
        &comparison,
        &[],
        &Default::default(),
        Vec::new(),
        |_, _| Vec::new(),
    );
    report.comment(&dedup::edits(new, &comparison, &report), None)
}

#[test]
fn the_comment_has_every_change_of_a_sample() {
    let mut cases = cases();
    // `diff` has to find the former folder of a renamed cluster first.
    cases.retain(|case| case.name != "Cluster::new");
    let mut all = Vec::from_iter(cases.iter().flat_map(edits));
    all.sort_by_cached_key(|edit| rank(&edit.title()));
    let valid = all.iter().filter_map(|edit| Some((edit, edit.compiled()?)));
    let (mut failures, mut count) = (Vec::new(), 0);
    for (edit, [old, new]) in valid.take(number("EDIT_SAMPLE", 16)) {
        count += 1;
        let comment = comment(&old, &new);
        if comment.contains("No setting explains") {
            failures.push(format!("{}: a file is unexplained", edit.title()));
        }
        for change in leaf_changes(&old.compiled[0].record, &new.compiled[0].record) {
            // Of a list, the comment has the items that differ.
            let [before, after] = [&change.before, &change.after]
                .map(|value| BTreeSet::from_iter(value.iter().flat_map(|value| value.split(", "))));
            let is_shown = comment.lines().any(|line| {
                let mut values = before.symmetric_difference(&after);
                line.contains(&change.option) && values.all(|value| line.contains(value))
            });
            if !is_shown {
                failures.push(format!("{}: the comment lacks {change}", edit.title()));
            }
        }
    }
    println!("{count} of {} edits in {} cases", all.len(), cases.len());
    assert!(count > 0 && failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn the_comment_repeats_no_secret_of_the_description() {
    let describe = |calls: &[Text]| {
        let secret = calls[0];
        let web = components::web().env("STRIPE_KEY", secret);
        let mut cluster =
            components::cluster_with(web.file("/app/a.ini", format!("password = {secret}\n")));
        let pager = Receiver::webhook("pager", format!("https://example.com/hook/{secret}"));
        cluster.add(
            Alertmanager::new("alerts")
                .on(components::ONE)
                .receiver(pager),
        );
        cluster
    };
    let case = Case {
        name: String::new(),
        values: Vec::new(),
        describe: Box::new(describe),
    };
    let calls = [vec!["s3cr3tA"], vec!["s3cr3tB"]];
    let [old, new] = Edit { case: &case, calls }.compiled().unwrap();
    let comment = comment(&old, &new);
    for shown in [
        "env[STRIPE_KEY]",
        "+password = <hidden-",
        "https://example.com/hook/<hidden-",
    ] {
        assert!(comment.contains(shown), "{comment}");
    }
    assert!(!comment.contains("s3cr3t"), "{comment}");
}
