//! When a member that has won Patroni's election declines the promotion. `hasty-restarts` of the sequence test has the real case.

use std::fs;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

use crate::doubles::{folder, shell};

const MEMBER: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/files/member.sh.hbs");

/// Timeline 6 was taken in a cluster of five.
const CONFIG: &str = r#"{"synchronous_mode": "quorum", "synchronous_node_count": 2, "last_timeline": 6, "last_system": "3132333435363738"}"#;
const FORMER_PRIMARY: &str = r#"{"role": "replica", "timeline": 5}"#;

/// Each address is a file, which answers after `LATENCY` seconds, and each `sleep` takes half a minute. With `FORCED`, an operator
/// then does what the log advises.
const SCRIPT: &str = r#"
. ./member.sh
data=. seconds=0
curl() {
  until [ "$1" = --max-time ]; do shift; done
  [ "${LATENCY:-0}" -le "$2" ] || return 28
  [ -e "$3" ] || return 22
  cat "$3"
}
date() { echo $seconds; }
sleep() {
  seconds=$((seconds + 30))
  [ -z "${FORCED:-}" ] || eval "$(grep -o 'touch .*' log)"
}
if is_behind >log; then echo "declines after $seconds s"; else echo "promotes after $seconds s"; fi
[ ! -e forced-failover ] || echo 'and would not wait next time'
"#;

/// A member on timeline 5, to which some others answer with these timelines.
fn member(config: &str, own: &str, timelines: &[u32]) -> TempDir {
    let values = json!({
        "rest": ".", "address": "", "logins": [], "probe_timeout": null, "authority": null, "is_sharded": false,
        "needs_standby": true, "synchronous": "",
        "lock_queue_timeout": 0,
    });
    let member = lurus_spec::template::render("member.sh", MEMBER, &values);
    let others = (0..4).map(|n| format!(r#", {{"role": "replica", "api_url": "other-{n}"}}"#));
    let cluster = format!(
        r#"{{"members": [{{"role": "leader", "api_url": "patroni"}}{}]}}"#,
        String::from_iter(others)
    );
    let folder = folder(&[
        ("member.sh", &member.replace("/tmp/", "")),
        ("decide.sh", SCRIPT),
        ("config", config),
        ("patroni", own),
        ("cluster", &cluster),
    ]);
    let write = |name: &str, text: &str| {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    write("global/pg_control", "12345678 and more");
    write("pg_wal/00000005.history", "");
    for (n, timeline) in timelines.iter().enumerate() {
        let answer = format!(r#"{{"timeline": {timeline}}}"#);
        write(&format!("other-{n}"), &answer);
    }
    folder
}

fn decision(config: &str, own: &str, timelines: &[u32]) -> String {
    script_output(&mut shell(&member(config, own, timelines), "decide.sh"))
}

fn script_output(script: &mut Command) -> String {
    let output = script.output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[test]
fn a_former_primary_needs_answers_about_the_timeline_that_it_has_missed() {
    for (timelines, expected) in [
        (&[6][..], "declines after 0 s"),
        (&[5, 5, 6], "declines after 0 s"),
        (&[5, 5], "promotes after 0 s"),
        (&[5], "declines after 300 s"),
        (&[], "declines after 300 s"),
    ] {
        let decision = decision(CONFIG, FORMER_PRIMARY, timelines);
        assert_eq!(decision, expected, "{timelines:?}");
    }
}

#[test]
fn a_forced_failover_ends_the_wait() {
    let alone = member(CONFIG, FORMER_PRIMARY, &[]);
    let decision = script_output(shell(&alone, "decide.sh").env("FORCED", "yes"));
    assert_eq!(decision, "promotes after 30 s");
}

#[test]
fn a_slow_patroni_does_not_skip_the_check() {
    for (latency, timeline, expected) in [
        ("5", ": 5", "promotes after 0 s"),
        ("5", ": 6", "declines after 300 s"),
        ("60", ": 6", "declines after 0 s"),
    ] {
        let slow = member(&CONFIG.replace(": 6", timeline), FORMER_PRIMARY, &[]);
        let decision = script_output(shell(&slow, "decide.sh").env("LATENCY", latency));
        assert_eq!(decision, expected, "{latency} s, last timeline{timeline}");
    }
}

#[test]
fn no_other_promotion_waits_or_is_declined() {
    let elected = r#"{"role": "replica", "quorum_standby": true, "timeline": 5}"#;
    for (case, config, own) in [
        ("elected", CONFIG.to_owned(), elected),
        ("none missed", CONFIG.replace(": 6", ": 5"), FORMER_PRIMARY),
        ("upgraded", CONFIG.replace("3132", "0000"), FORMER_PRIMARY),
        ("no quorum", CONFIG.replace("quorum", "on"), FORMER_PRIMARY),
        ("no settings", "{}".to_owned(), FORMER_PRIMARY),
    ] {
        assert_eq!(decision(&config, own, &[6]), "promotes after 0 s", "{case}");
    }
}

#[test]
fn a_restored_member_is_promoted_although_the_store_has_no_settings() {
    let restored = member(CONFIG, FORMER_PRIMARY, &[]);
    let decision = |forced: bool| {
        if forced {
            fs::write(restored.path().join("forced-failover"), "").unwrap();
        }
        script_output(&mut shell(&restored, "decide.sh"))
    };
    fs::remove_file(restored.path().join("config")).unwrap();
    assert_eq!(decision(false), "promotes after 0 s");
    // Now Patroni answers nothing but errors.
    fs::remove_file(restored.path().join("cluster")).unwrap();
    assert_eq!(decision(false), "declines after 0 s");
    assert_eq!(decision(true), "promotes after 0 s");
}

#[test]
fn new_members_wait_for_a_primary_or_for_a_majority_that_elects_one() {
    const HAS_QUORUM: &str =
        include_str!("../../lurus-spec/src/product/postgres/patroni/has-quorum.sh");
    // A member's address is its HTTP status.
    const MOCK_CURL: &str = r#"#!/bin/sh
for url; do :; done
case $url in */cluster) cat cluster ;; *) echo "${url%/leader}" ;; esac
"#;
    let status = |members: Option<&[(&str, &str)]>| {
        let folder = folder(&[("has-quorum.sh", HAS_QUORUM), ("curl", MOCK_CURL)]);
        if let Some(members) = members {
            let members = members.iter().map(|(role, status)| {
                format!(r#"{{"role": "{role}", "api_url": "{status}/patroni"}}"#)
            });
            let cluster = format!(r#"{{"members": [{}]}}"#, Vec::from_iter(members).join(","));
            fs::write(folder.path().join("cluster"), cluster).unwrap();
        }
        let output = shell(&folder, "has-quorum.sh").args(["3", "own"]).output();
        output.unwrap().status.code().unwrap()
    };
    let (replica, dead_primary) = (("replica", "503"), ("leader", "000"));
    assert_eq!(status(Some(&[("leader", "200")])), 0);
    assert_eq!(status(Some(&[dead_primary, replica, replica])), 0);
    assert_eq!(status(Some(&[replica, ("replica", "000")])), 1);
    assert_eq!(status(Some(&[dead_primary, replica])), 75);
    assert_eq!(status(None), 75, "without etcd, Patroni lists no members");
}
