//! Runs the start script of a NATS server in a shell. The server, its monitoring port and the clock are replaced by doubles.

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// Exits with 0 after a hundred requests to its port, or when no more arrive: nothing has stopped the server then.
const MOCK_SERVER: &str = r#"#!/bin/sh
before=nothing
while [ "$(wc -l <asked)" -lt 100 ] && [ "$(cat asked)" != "$before" ]; do before=$(cat asked); /bin/sleep 4; done
touch over"#;

/// Gives the answers of the test. After the server has ended it reports it as leader, so that no process is left behind.
const MOCK_PORT: &str = r#"#!/bin/sh
read -r request
echo "$request" >>asked
case $request in
CONNECT*)
  if [ -e over ]; then LEADER='{"server":{"name":"nats-2","id":"B"}}'; fi
  if [ -n "$LEADER" ]; then printf 'MSG _INBOX.ask 1 %s\r\n%s\r\n' "${#LEADER}" "$LEADER"; fi
  ;;
esac"#;

const ROUTES: &str = r#"#!/bin/sh
echo routes >>asked
printf '{"routes": [], "num_routes": %s}' "$ROUTES""#;

/// The leader's status of `nats-2`, the server that is started.
fn leader_status(how: &str) -> String {
    format!(
        r#"{{"server":{{"name":"nats-1","id":"A"}},"data":{{"meta_cluster":{{"leader":"nats-1","replicas":[{{"name":"nats-2",{how},"peer":"b"}},{{"name":"nats-3","current":true,"active":1,"peer":"c"}}]}}}}}}"#
    )
}

/// The server's exit status with this answer of the leader, if any, and this number of routes; and the number of requests.
fn run_to_exit(leader: &str, routes: &str) -> (ExitStatus, usize) {
    let mut cluster = empty();
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(Nats::new("nats").on(NODES));
    let compiled = compiled(&cluster);
    // Those of the second of three servers.
    let script = |name: &str| {
        read(&compiled, &format!("test/local/config/nats-2/nats/{name}"))
            .replace("/etc/nats/", "./")
            .replace("/var/tmp/", "./")
    };
    let folder = folder(&[
        ("nats-server", MOCK_SERVER),
        ("nc", MOCK_PORT),
        ("sleep", "#!/bin/sh\n"),
        ("start.sh", &script("start.sh")),
        ("ask.sh", &script("ask.sh")),
        ("answers.sh", &script("answers.sh")),
        ("wget", ROUTES),
        ("asked", ""),
    ]);
    let output = shell(&folder, "start.sh")
        .env("NATS_SYS_PASSWORD", "\"secret\"")
        .env("LEADER", leader)
        .env("ROUTES", routes)
        .output()
        .expect("a shell");
    let requests = fs::read_to_string(folder.path().join("asked")).expect("a file");
    (output.status, requests.lines().count())
}

#[test]
fn a_server_that_its_leader_never_hears_begins_again() {
    let never = leader_status(r#""current":false,"active":0,"lag":10"#);
    assert_eq!(run_to_exit(&never, "2").0.signal(), Some(15));
    let unknown = r#"{"server":{"name":"nats-1","id":"A"},"data":{"meta_cluster":{"leader":"nats-1","replicas":[{"name":"nats-3","current":true,"active":1,"peer":"c"}],"cluster_size":2}}}"#;
    assert_eq!(run_to_exit(unknown, "2").0.signal(), Some(15));
    let before =
        leader_status(r#""current":false,"offline":true,"active":405443845627,"lag":54233"#);
    assert_eq!(run_to_exit(&before, "2").0.signal(), Some(15));
}

#[test]
fn a_server_that_has_no_leader_among_enough_others_begins_again() {
    assert_eq!(run_to_exit("", "1").0.signal(), Some(15));
}

#[test]
fn a_server_without_connections_is_left_alone() {
    assert_eq!(run_to_exit("", "0").0.code(), Some(0));
}

#[test]
fn a_server_that_is_still_catching_up_is_left_alone() {
    let behind = leader_status(r#""current":false,"active":434783599,"lag":3363"#);
    let (status, requests) = run_to_exit(&behind, "2");
    assert_eq!(status.code(), Some(0));
    assert!(
        requests > 10,
        "it is not watched any more after {requests} requests"
    );
}

#[test]
fn a_server_that_was_heard_is_watched_no_more() {
    let received = leader_status(r#""current":true,"active":434783599"#);
    let (status, requests) = run_to_exit(&received, "2");
    assert_eq!((status.code(), requests), (Some(0), 1));
}
