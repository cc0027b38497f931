//! Runs the start script of a Redis server with replicas in a shell. The servers and sentinels are doubles.

use std::fs;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// Writes down what it is told, and ends at once. The script starts the sentinel again and again: here, it ends that.
const MOCK_SERVER: &str = r#"#!/bin/sh
case "$*" in
*--sentinel) kill "$PPID" ;;
*) cat >told ;;
esac
"#;

/// Answers for the others: `elected` has what their sentinels say, and `keys` how many keys each server has. Whoever waits sees the
/// election of another master.
const MOCK_CLIENT: &str = r#"#!/bin/sh
case "$*" in
*"sentinel master cache") cat elected 2>/dev/null ;;
*dbsize) cat keys ;;
*"info keyspace") printf '# Keyspace\r\n' ;;
esac
"#;

/// What the sentinels of the others say about the master that they have elected.
fn sentinel_answer(host: &str) -> String {
    format!("name\ncache\nip\n{host}\nport\n6379\nconfig-epoch\n1\n")
}

/// What the first of three servers is told about its master, when the others have so many keys. `waits` runs whenever it waits.
fn start_first_server(files: &[(&str, &str)], waits: &str) -> Option<String> {
    let mut cluster = empty();
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(Redis::new("cache").on(NODES));
    let script = "test/hosts/node-1/config/cache-1/redis/start.sh";
    let script = read(&compiled(&cluster), script).replace("/data/", "");
    let sleep = format!("#!/bin/sh\n{waits}\n");
    let doubles = [
        ("redis-server", MOCK_SERVER),
        ("redis-cli", MOCK_CLIENT),
        ("sleep", sleep.as_str()),
        ("start.sh", script.as_str()),
    ];
    let folder = folder(&[&doubles, files].concat());
    let mut run = shell(&folder, "start.sh");
    let output = run.env("REDIS_PASSWORD", "0123456789abcdef").output();
    let output = output.expect("a shell");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let commands = fs::read_to_string(folder.path().join("told")).expect(&stderr);
    let follows = commands
        .lines()
        .find_map(|line| line.strip_prefix("replicaof "));
    follows.map(str::to_owned)
}

#[test]
fn the_first_server_leads_if_all_are_empty() {
    assert_eq!(start_first_server(&[("keys", "0\n")], ""), None);
}

#[test]
fn a_master_that_was_replaced_follows_the_new_one() {
    let now = sentinel_answer("10.0.1.12");
    let own = "sentinel monitor cache 10.0.1.11 6379 2\nsentinel config-epoch cache 0\n";
    let files = [
        ("elected", now.as_str()),
        ("sentinel.conf", own),
        ("keys", "5\n"),
    ];
    assert_eq!(
        start_first_server(&files, "").as_deref(),
        Some("10.0.1.12 6379")
    );
}

#[test]
fn a_master_without_its_data_waits_until_another_one_leads() {
    let (before, now) = (sentinel_answer("10.0.1.11"), sentinel_answer("10.0.1.13"));
    let files = [
        ("elected", before.as_str()),
        ("next", now.as_str()),
        ("keys", "5\n"),
    ];
    let follows = start_first_server(&files, "cp next elected");
    assert_eq!(follows.as_deref(), Some("10.0.1.13 6379"));
}
