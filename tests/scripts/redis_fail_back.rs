//! Runs the script with which a restarted member of Redis Cluster becomes a master again. The client and the clock are doubles.

use std::fs;

use crate::doubles::{folder, shell};

const SCRIPT: &str = include_str!("../../lurus-spec/src/product/redis/cluster/fail-back.sh");

/// One of two peers connects only at the second `CONNECTS`.
const MOCK_CLIENT: &str = r#"#!/bin/sh
case $* in
*"cluster links") printf '%s\n' to from to; [ "$(date)" -lt "$CONNECTS" ] || echo from ;;
*"cluster failover") date >>elections ;;
*"info replication") if [ -e elections ]; then echo role:master; else echo master_link_status:up; fi ;;
esac
"#;

/// The seconds at which the member has asked for votes.
fn election_times(peer_connects: &str) -> String {
    let folder = folder(&[
        ("redis-cli", MOCK_CLIENT),
        ("timeout", "#!/bin/sh\nshift\nexec \"$@\"\n"),
        ("date", "#!/bin/sh\ncat clock\n"),
        (
            "sleep",
            "#!/bin/sh\nnow=$(date)\necho $((now + 1)) >clock\n",
        ),
        ("clock", "0\n"),
        ("fail-back.sh", &SCRIPT.replace("/data/", "")),
    ]);
    let ended = shell(&folder, "fail-back.sh")
        .args(["7001", "redis-cli"])
        .env("CONNECTS", peer_connects)
        .status();
    assert!(ended.expect("a shell").success());
    fs::read_to_string(folder.path().join("elections")).expect("a file")
}

#[test]
fn the_election_waits_for_the_links_of_the_peers_but_not_for_a_dead_one() {
    assert_eq!(election_times("0"), "0\n");
    assert_eq!(election_times("7"), "7\n");
    assert_eq!(election_times("999"), "20\n");
}
