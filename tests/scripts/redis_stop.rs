//! Runs the start script of a Redis Cluster server in a shell, and stops it. The server and its client are replaced by doubles.

use std::fs;
use std::process::{Command, Stdio};

use crate::doubles::{folder, redis_script, shell};

const SCRIPT: &str = include_str!("../../lurus-spec/src/product/redis/cluster/start.sh.hbs");

/// Reads its configuration, reports that it is running, and stops in order.
const MOCK_SERVER: &str = r#"#!/bin/sh
cat >/dev/null
trap 'echo "the server stops" >>told; exit 0' TERM
touch up
tries=400
while [ "$tries" -gt 0 ]; do tries=$((tries - 1)); /bin/sleep 0.05; done
exit 1
"#;

/// Answers for the server and its replicas. The server is the master until a replica gets the command to take over.
const MOCK_CLIENT: &str = r#"#!/bin/sh
shift
case $* in
*"cluster myid") echo me ;;
*"cluster replicas me") cat replicas ;;
*"cluster failover") echo "$*" >>told ;;
*role) if grep -q failover told; then echo slave; else echo master; fi ;;
esac
"#;

const REPLICAS: &str = "\
a 10.0.1.12:7004@17004 slave,fail me 0 0 1 disconnected
b 10.0.1.13:7005@17005 slave me 0 0 1 connected
c 10.0.1.14:7006@17006 slave me 0 0 1 connected
";

/// The commands that were sent, in order, after a server with these replicas was stopped.
fn commands_on_stop(replicas: &str) -> String {
    let script = redis_script(SCRIPT).replace("/etc/redis/redis.conf", "redis.conf");
    let script = script.replace("/data/", "");
    let folder = folder(&[
        ("redis-server", MOCK_SERVER),
        ("redis-cli", MOCK_CLIENT),
        ("replicas", replicas),
        ("told", ""),
        ("redis.conf", "port 7001\n"),
        ("start.sh", script.as_str()),
    ]);
    let mut server = shell(&folder, "start.sh")
        .env("REDIS_PASSWORD", "0123456789abcdef")
        .stdin(Stdio::null())
        // Otherwise a process that outlives the test would keep its output open.
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("a shell");
    // Ends when the server has started or the script has ended; the wait below shows which.
    let stop = format!(
        "while ! [ -e up ] && kill -0 {0}; do sleep 0.05; done; kill {0}",
        server.id()
    );
    let commands = Command::new("sh")
        .args(["-c", &stop])
        .current_dir(folder.path())
        .status();
    assert!(commands.expect("a shell").success());
    let ended = server.wait().expect("it ends");
    let commands = fs::read_to_string(folder.path().join("told")).expect("a file");
    assert!(ended.success(), "{ended}: {commands}");
    commands
}

#[test]
fn a_master_is_followed_by_a_replica_before_it_stops() {
    let commands = commands_on_stop(REPLICAS);
    let expected = "-h 10.0.1.13 -p 7005 cluster failover\nthe server stops\n";
    assert_eq!(commands, expected);
}

#[test]
fn a_server_without_replicas_stops_at_once() {
    assert_eq!(commands_on_stop(""), "the server stops\n");
}
