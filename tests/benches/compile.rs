//! How long it takes to compile: the clusters of this repository for every target, a growing cluster for one target,
//! many services, and the loss analysis of a thousand hosts.
//!
//! `cargo bench --package lurus-tests --features criterion --bench compile`
//!
//! What an author waits for, the first `gen` and the way from an edit to its diff, is measured by
//! `tests/benches/build.sh`.

mod agents;
mod services;

use std::hint::black_box;

use criterion::{BatchSize, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use lurus_spec::check::loss::survival_table;
use lurus_spec::check::{self, check};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::{compile, lower};

use agents::agents;
use services::services;

fn clusters_of_the_repository(c: &mut Criterion) {
    let mut group = c.benchmark_group("every target");
    for cluster in sample::clusters() {
        group.bench_function(cluster.name.value.as_str(), |b| {
            // What was made is used by whoever compiles: how long it takes to be freed is not counted, and it is freed before
            // the next one is made, as the system's memory is not what is measured.
            let run_compile = || compile(black_box(&cluster)).expect("it passes the checks");
            b.iter_batched(|| (), |()| run_compile(), BatchSize::PerIteration);
        });
    }
    group.finish();
}

fn growing(c: &mut Criterion) {
    let mut group = c.benchmark_group("8 workloads on each host, all checks, one target");
    group.sample_size(10);
    for hosts in [10, 100, 1000] {
        let cluster = agents(hosts);
        group.throughput(Throughput::Elements(hosts as u64));
        group.bench_with_input(
            BenchmarkId::from_parameter(hosts),
            &cluster,
            |b, cluster| {
                b.iter(|| {
                    let checked = check(black_box(cluster)).expect("it passes the checks");
                    let plan = lower(&checked, &Hosts);
                    let findings = [check::plan::check(&plan), Hosts.check(&plan)];
                    assert!(findings.iter().all(|report| !report.has_errors()));
                    Hosts.render(&plan)
                });
            },
        );
    }
    group.finish();
}

/// Each service has a site and clients of stores, so a search inside a loop shows as a falling throughput.
fn many_services(c: &mut Criterion) {
    let mut group = c.benchmark_group("services with a site each, on three hosts");
    group.sample_size(10);
    for count in [50, 500] {
        let cluster = services(count);
        group.throughput(Throughput::Elements(count.into()));
        group.bench_function(BenchmarkId::from_parameter(count), |b| {
            let run_compile = || compile(black_box(&cluster)).expect("it passes the checks");
            b.iter_batched(|| (), |()| run_compile(), BatchSize::PerIteration);
        });
    }
    group.finish();
}

fn losses(c: &mut Criterion) {
    let cluster = agents(1000);
    let checked = check(&cluster).expect("it survives the loss of any two hosts");
    c.bench_function("what each of 8 components on 1,000 hosts survives", |b| {
        b.iter(|| survival_table(black_box(&checked)));
    });
}

criterion_group!(
    benches,
    clusters_of_the_repository,
    growing,
    many_services,
    losses
);
criterion_main!(benches);
