//! How close the compiler comes to the least that its output costs: a plain program that knows every file already, and only
//! puts the texts together with the same trees and maps. And how its time grows with the number of hosts.
//!
//! `cargo bench --package lurus-tests --bench limit`

mod agents;

use std::collections::BTreeMap;
use std::env;
use std::hint::black_box;
use std::process::Command;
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
const MAX_SLOWDOWN: f64 = 2.0;
/// How much longer a host may take among 10,000 than among 1,000.
const MAX_GROWTH: f64 = 1.2;
const RUNS: usize = 7;
const GROWTH_ROUNDS: usize = 15;
/// Makes this program compile so many hosts once, and print the seconds and its peak memory.
const SINGLE_RUN_FLAG: &str = "--once=";

fn main() {
    let once = env::args().find_map(|word| word.strip_prefix(SINGLE_RUN_FLAG)?.parse().ok());
    if let Some(hosts) = once {
        // Templates are parsed on first use, which would count against the smaller site.
        compiled(&agents(10));
        let cluster = agents(hosts);
        let [elapsed, _] = time(|| compiled(&cluster));
        let memory = peak_memory().unwrap_or_else(|| "unknown".to_owned());
        return println!("{} {memory}", elapsed.as_secs_f64());
    }
    for hosts in [10, 100, 1_000, 10_000] {
        compare_to_baseline(hosts);
    }
    check_growth();
}

fn compare_to_baseline(hosts: u32) {
    let cluster = agents(hosts as usize);
    let files = baseline_files(&compiled(&cluster));
    let (plain, compiler) = medians(|| run_baseline(&files), || compiled(&cluster));
    println!(
        "{hosts} hosts; peak memory of both programs: {}",
        peak_memory().as_deref().unwrap_or("unknown")
    );
    for (clock, name) in ["elapsed", "CPU"].into_iter().enumerate() {
        let (compiler, plain) = (compiler[clock], plain[clock]);
        if plain.is_zero() {
            continue;
        }
        let ratio = compiler.div_duration_f64(plain);
        println!("  {name}: {compiler:.1?}; a plain program {plain:.1?}");
        println!("    {ratio:.2} times as long (bound for 1,000 hosts: {MAX_SLOWDOWN})");
    }
}

/// Compares the time per host at 10,000 hosts with that at 1,000.
///
/// The sizes take turns, because a shared machine changes its speed by more than the bound. Each run is a new process, as `gen` is:
/// otherwise it depends on the allocator which size has to get its memory from the kernel again.
fn check_growth() {
    let mut memory = String::new();
    let mut microseconds_per_host = |hosts: u32| {
        let mut child = Command::new(env::current_exe().expect("this program exists"));
        let output = child.arg(format!("{SINGLE_RUN_FLAG}{hosts}")).output();
        let printed = String::from_utf8(output.expect("it starts").stdout).expect("it is text");
        let (seconds, peak) = printed.trim().split_once(' ').expect("it has finished");
        peak.clone_into(&mut memory);
        seconds.parse::<f64>().expect("a number") * 1e6 / f64::from(hosts)
    };
    let rounds = (0..GROWTH_ROUNDS).map(|_| {
        let [small, large] = [(1_000, 10), (10_000, 1)].map(|(hosts, runs)| {
            // A virtual machine returns idle memory to its host, and the first run of a size pays for getting it back.
            microseconds_per_host(hosts);
            let times = (0..runs).map(|_| microseconds_per_host(hosts));
            times.sum::<f64>() / f64::from(runs)
        });
        [small, large, large / small]
    });
    let rounds: Vec<[f64; 3]> = rounds.collect();
    let [small, large, ratios] = [0, 1, 2].map(|column| {
        let mut values: Vec<f64> = rounds.iter().map(|round| round[column]).collect();
        values.sort_by(f64::total_cmp);
        values
    });
    let (middle, last) = (GROWTH_ROUNDS / 2, GROWTH_ROUNDS - 1);
    println!(
        "a host takes {:.0}µs among 1,000, and {:.0}µs among 10,000, which need {memory}",
        small[middle], large[middle]
    );
    println!(
        "  {:.2} times as long, {:.2} to {:.2} in {GROWTH_ROUNDS} rounds (bound: {MAX_GROWTH})",
        ratios[middle], ratios[0], ratios[last]
    );
}

/// Elapsed time and CPU time.
type Times = [Duration; 2];

/// The median times of two programs that take turns, so that a busy machine slows both. What they made is freed in that time.
fn medians<A, B>(one: impl Fn() -> A, other: impl Fn() -> B) -> (Times, Times) {
    let (ones, others): (Vec<_>, Vec<_>) = (0..RUNS).map(|_| (time(&one), time(&other))).unzip();
    let median = |mut runs: Vec<Times>| {
        [0, 1].map(|clock| {
            runs.sort_unstable_by_key(|times| times[clock]);
            runs[RUNS / 2][clock]
        })
    };
    (median(ones), median(others))
}

fn time<T>(program: impl Fn() -> T) -> Times {
    let (cpu, start) = (cpu_time(), Instant::now());
    drop(black_box(program()));
    [start.elapsed(), cpu_time() - cpu]
}

/// How long this thread has run; zero except on Linux.
fn cpu_time() -> Duration {
    // The scheduler updates the number only when it is called.
    std::thread::yield_now();
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let nanoseconds = text.split(' ').next().and_then(|word| word.parse().ok());
    Duration::from_nanos(nanoseconds.unwrap_or(0))
}

fn peak_memory() -> Option<String> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(peak.trim().to_owned())
}

fn compiled(cluster: &Cluster) -> FileTree {
    let checked = check(black_box(cluster)).expect("it passes the checks");
    let plan = lower(&checked, &Hosts);
    let findings = [check::plan::check(&plan), Hosts.check(&plan)];
    assert!(findings.iter().all(|report| !report.has_errors()));
    Hosts.render(&plan)
}

/// What the plain program knows of a file.
enum BaselineFile {
    /// Its first line, and the tree below.
    Yaml(String, Node),
    Lines(Vec<String>),
}

/// The plain program: it allocates every string and every tree, prints them, and keeps the texts by path.
fn run_baseline(files: &[(String, BaselineFile)]) -> BTreeMap<String, String> {
    let text = |file: &BaselineFile| match file {
        BaselineFile::Yaml(header, tree) => document(header, &tree.clone()),
        BaselineFile::Lines(lines) => {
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
fn baseline_files(tree: &FileTree) -> Vec<(String, BaselineFile)> {
    let header = header(&"agents".parse().expect("a name"));
    let files = tree.iter().map(|(path, file)| {
        let known = match path.as_str().ends_with(".yml") {
            true => {
                let tree = yaml::value(&file.text).expect("the compiler prints valid YAML");
                BaselineFile::Yaml(header.clone(), node(tree))
            }
            false => BaselineFile::Lines(file.text.lines().map(str::to_owned).collect()),
        };
        (path.to_string(), known)
    });
    let files: Vec<(String, BaselineFile)> = files.collect();
    let printed = run_baseline(&files);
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
