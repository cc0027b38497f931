//! The smallest clusters that the rules of `recovery` refuse, and what the book says of one that they accept.

use std::collections::BTreeSet;

use super::site::{NODE_1, NODE_2, NODE_3, NODES, empty};
use super::sketch::{Sketch, SketchRef};
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;
use lurus_spec::report::Report;

use crate::compiled::{codes, compiled, described, read};

const HOUR: Duration = duration!("1h");

/// A component whose copies are good for a claim of an hour.
#[track_caller]
fn backups<const N: usize>(of: [&str; N]) -> Sketch {
    let backups = Sketch::new("backups").on([NODE_1]);
    of.into_iter()
        .fold(backups, |backups, store| backups.copies(store, HOUR, HOUR))
}

fn an_hour(backups: &SketchRef) -> Recovery {
    Recovery::to(backups).losing("1h").within("1h")
}

/// Data that is backed up beside that of a claim.
pub(crate) fn l0213() -> Cluster {
    let mut cluster = empty();
    let pg = cluster.add(Sketch::new("pg").on(NODES));
    cluster.add(Sketch::new("events").on(NODES));
    let backups = cluster.add(backups(["pg", "events"]));
    cluster.recovers(an_hour(&backups).of(&pg))
}

/// Claims about data that is not copied, about one component twice, about copies that do not exist, and exceptions without a
/// reason or without need.
pub(crate) fn l0214() -> Cluster {
    let mut cluster = empty();
    let pg = cluster.add(Sketch::new("pg").on(NODES));
    let events = cluster.add(Sketch::new("events").on(NODES));
    let cache = cluster.add(Sketch::new("cache").on(NODES));
    let backups = cluster.add(backups(["pg"]));
    let elsewhere = Sketch::new("elsewhere").reference();
    cluster
        .recovers(an_hour(&backups).of(&pg).of(&events))
        .recovers(an_hour(&backups).of(&pg).of(&elsewhere))
        .recovers(an_hour(&cache))
        .recovers(an_hour(&elsewhere))
        .recovers(an_hour(&backups).except(&cache, "…"))
        .recovers(an_hour(&backups).except(&pg, "it is small"))
}

/// Claims without a loss, without a time, and without both.
pub(crate) fn l0215() -> Cluster {
    let mut cluster = empty();
    let pg = cluster.add(Sketch::new("pg").on(NODES));
    let events = cluster.add(Sketch::new("events").on(NODES));
    cluster.add(Sketch::new("cache").on(NODES));
    let backups = cluster.add(backups(["pg", "events", "cache"]));
    cluster
        .recovers(Recovery::to(&backups).of(&pg).within("1h"))
        .recovers(Recovery::to(&backups).of(&events).losing("1h"))
        .recovers(Recovery::to(&backups))
}

/// Copies that are made too rarely for a claim about everything.
pub(crate) fn l0216() -> Cluster {
    let mut cluster = empty();
    cluster.add(Sketch::new("pg").on(NODES));
    cluster.add(Sketch::new("events").on(NODES));
    let backups = cluster.add(backups(["pg"]).copies("events", duration!("7h"), HOUR));
    cluster.recovers(an_hour(&backups))
}

/// More data than can be back in time.
pub(crate) fn l0217() -> Cluster {
    let mut cluster = empty();
    let events = cluster.add(Sketch::new("events").on(NODES));
    let backups = Sketch::new("backups").on([NODE_1]);
    let backups = cluster.add(backups.copies("events", HOUR, duration!("90m")));
    cluster.recovers(an_hour(&backups).of(&events))
}

#[test]
fn claims_that_just_hold_have_no_finding() {
    // One member of several may share a host with the copies.
    let mut shared = empty();
    shared.add(Sketch::new("pg").on([NODE_1, NODE_2]));
    let near = shared.add(backups(["pg"]));
    let cache = shared.add(Sketch::new("cache").on([NODE_3]));
    let shared = shared.recovers(an_hour(&near).except(&cache, "缓存会自动重建"));

    // Copies outside of the cluster are on no host.
    let mut outside = empty();
    outside.add(Sketch::new("pg").on([NODE_1]));
    let far = Sketch::new("backups").copies("pg", HOUR, HOUR);
    let far = outside.add(far.on([NODE_1]));
    let outside = outside.recovers(an_hour(&far));

    // Nothing is claimed.
    let mut silent = empty();
    silent.add(Sketch::new("pg").on([NODE_1]));
    silent.add(backups(["pg"]));

    for cluster in [shared, outside, silent] {
        assert_eq!(described(&cluster), Report::new());
    }
}

#[test]
fn a_refused_figure_is_reported_once() {
    let mut cluster = empty();
    cluster.add(Sketch::new("pg").on(NODES));
    let backups = cluster.add(backups(["pg"]));
    let claim = Recovery::to(&backups).losing("an hour").within("1h");
    let report = described(&cluster.recovers(claim));
    assert_eq!(codes(&report), BTreeSet::from(["L0102"]));
}

#[test]
fn the_book_says_what_comes_back() {
    let mut cluster = empty();
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.add(Nats::new("nats").on(NODES).stream(Stream::new("EVENTS")));
    let book = read(&compiled(&cluster), "test/book/layout.md").to_owned();
    assert!(book.contains("The cluster has no backups"), "{book}");
    assert!(!book.contains("Backup coverage"), "{book}");

    // A sketch runs nothing, so it may not declare members.
    let backups = Sketch::new("backups").on([NODE_3]);
    let backups = backups.copies("nats", duration!("7h"), duration!("2m"));
    let backups = cluster.add(backups.declaring(|declaration| declaration.groups.clear()));
    let claim = Recovery::to(&backups).losing("1d").within("1h");
    let cluster = cluster.recovers(claim.except(&etcd, "members write it again"));
    let compiled = compiled(&cluster.book(Language::English).book(Language::Chinese));
    let book = read(&compiled, "test/book/layout.md");
    for part in [
        "## Backup coverage",
        "| nats | backups | 1d | 7h | 1h | 2m |",
        "**backups** stores the backups on node-3.",
        "Members of nats run there too",
        "- **etcd**: members write it again",
    ] {
        assert!(book.contains(part), "{part} is not in {book}");
    }
    assert!(!book.contains("The cluster has no backups"), "{book}");
    let chinese = read(&compiled, "test/book/layout.zh.md");
    assert!(chinese.contains("## 可恢复的数据"), "{chinese}");
}
