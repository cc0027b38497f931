//! How close the compiler comes to the least that its output costs: a plain program that knows every file already, and only
//! puts the texts together with the same trees and maps.
//!
//! `cargo bench --package lurus-benches --bench limit`

mod agents;

use std::collections::BTreeMap;
use std::hint::black_box;
use std::time::{Duration, Instant};

use lurus_spec::check::{self, check};
use lurus_spec::component::Cluster;
use lurus_spec::file_tree::{FileTree, header};
use lurus_spec::lower;
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::yaml::{self, Node, document, map, seq};
use serde_json::Value;

use agents::agents;

/// How much longer than the plain program the compiler may take.
const BOUND: f64 = 2.0;
const RUNS: usize = 7;

fn main() {
    let mut before = None;
    for hosts in [10_u32, 100, 1_000, 10_000] {
        let cluster = agents(hosts as usize);
        let files = known(&compiled(&cluster));
        let (plain, compiler) = medians(|| printed(&files), || compiled(&cluster));
        let ratio = compiler.as_secs_f64() / plain.as_secs_f64();
        println!("{hosts} hosts: {compiler:.1?}, a plain program {plain:.1?}");
        println!("  {ratio:.2} times as long (bound for 1,000 hosts: {BOUND})");
        let each = [compiler, plain].map(|time| time.as_secs_f64() / f64::from(hosts));
        if let Some([compiler, plain]) = before.replace(each) {
            let (step, of_plain) = (each[0] / compiler, each[1] / plain);
            println!(
                "  a host takes {step:.2} times as long as with a tenth of the hosts, \
                 in the plain program {of_plain:.2} times"
            );
        }
    }
}

/// The median times of two programs that take turns, so that a busy machine slows both. What they made is freed in that time.
fn medians<A, B>(one: impl Fn() -> A, other: impl Fn() -> B) -> (Duration, Duration) {
    let (mut ones, mut others): (Vec<_>, Vec<_>) =
        (0..RUNS).map(|_| (time(&one), time(&other))).unzip();
    ones.sort_unstable();
    others.sort_unstable();
    (ones[RUNS / 2], others[RUNS / 2])
}

fn time<T>(program: impl Fn() -> T) -> Duration {
    let start = Instant::now();
    drop(black_box(program()));
    start.elapsed()
}

fn compiled(cluster: &Cluster) -> FileTree {
    let checked = check(black_box(cluster)).expect("it passes the checks");
    let plan = lower(&checked, &Hosts);
    let findings = [check::plan::check(&plan), Hosts.check(&plan)];
    assert!(findings.iter().all(|report| !report.has_errors()));
    Hosts.render(&plan)
}

/// What the plain program knows of a file.
enum Known {
    /// Its first line, and the tree below.
    Yaml(String, Node),
    Lines(Vec<String>),
}

/// The plain program: it allocates every string and every tree, prints them, and keeps the texts by path.
fn printed(files: &[(String, Known)]) -> BTreeMap<String, String> {
    let text = |file: &Known| match file {
        Known::Yaml(header, tree) => document(header, &tree.clone()),
        Known::Lines(lines) => {
            let mut text = String::new();
            for line in lines {
                text.push_str(line);
                text.push('\n');
            }
            text
        }
    };
    let files = files.iter();
    files
        .map(|(path, file)| (path.clone(), text(file)))
        .collect()
}

/// Takes the files of the compiler apart, and makes sure that the plain program prints the same bytes.
fn known(tree: &FileTree) -> Vec<(String, Known)> {
    let header = header(&"agents".parse().expect("a name"));
    let files = tree.iter().map(|(path, file)| {
        let known = match path.as_str().ends_with(".yml") {
            true => {
                let tree = yaml::value(&file.text).expect("the compiler prints valid YAML");
                Known::Yaml(header.clone(), node(tree))
            }
            false => Known::Lines(file.text.lines().map(str::to_owned).collect()),
        };
        (path.to_string(), known)
    });
    let files: Vec<(String, Known)> = files.collect();
    let printed = printed(&files);
    let same = printed.iter().map(|(path, text)| (path.as_str(), text));
    assert!(same.eq(tree.iter().map(|(path, file)| (path.as_str(), &file.text))));
    files
}

/// A value as the tree that a program builds, whose keys are constants.
fn node(value: Value) -> Node {
    match value {
        Value::Null => Node::Null,
        Value::Bool(value) => Node::Bool(value),
        Value::Number(number) => Node::Int(number.as_i64().expect("a whole number")),
        Value::String(text) => Node::Str(text),
        Value::Array(items) => seq(items.into_iter().map(node)),
        Value::Object(entries) => {
            let entries = entries.into_iter();
            map(entries.map(|(key, value)| (&*key.leak(), node(value))))
        }
    }
}
