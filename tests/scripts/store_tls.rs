//! Runs the scripts by which Redis and NATS take a step of encryption in a shell. The programs are doubles.

use std::fs;

use lurus_spec::prelude::*;
use tempfile::TempDir;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, redis_script, shell};
use crate::rules::site::{NODES, empty};

const NATS_ANSWERS: &str = include_str!("../../lurus-spec/src/product/nats/answers.sh");

/// A file of the first member in a state, which looks for other files in its working directory.
fn file(state: Encryption, member: &str, name: &str) -> String {
    let mut cluster = empty().encryption(state);
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(Redis::new("redis").on(NODES));
    cluster.add(Nats::new("nats").on(NODES));
    let path = format!("test/hosts/node-1/config/{member}-1/{member}/{name}");
    let text = read(&compiled(&cluster), &path).replace("=/data/", "=");
    text.replace("/tmp/nats.", "nats.")
        .replace("/etc/nats/", "./")
}

/// What a script that has to succeed prints.
fn run(folder: &TempDir, script: &str, args: &[&str]) -> String {
    let output = shell(folder, script).args(args).output().expect("a shell");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

fn text(folder: &TempDir, name: &str) -> String {
    fs::read_to_string(folder.path().join(name)).expect("a file")
}

#[test]
fn a_server_of_nats_turns_its_routes_as_its_next_file_would() {
    let [offered, accepted] =
        [Encryption::Offered, Encryption::Accepted].map(|state| file(state, "nats", "nats.conf"));
    assert_ne!(offered, accepted);
    let script = file(Encryption::Offered, "nats", "tls.sh").replace("kill -HUP 1", "echo >>loads");
    let folder = folder(&[
        (
            "wget",
            "#!/bin/sh\necho \"{\\\"config_load_time\\\": $(wc -l <loads)}\"\n",
        ),
        ("loads", ""),
        ("answers.sh", NATS_ANSWERS),
        ("nats.conf", offered.as_str()),
        ("tls.sh", script.as_str()),
    ]);
    for (to, expected) in [("yes", &accepted), ("yes", &accepted), ("no", &offered)] {
        run(&folder, "tls.sh", &[to]);
        assert_eq!(&text(&folder, "nats.conf"), expected);
    }
    let required = file(Encryption::Required, "nats", "nats.conf");
    let plaintext =
        "# Until the cluster requires TLS, clients may connect without it.\nallow_non_tls: true\n";
    assert_eq!(required, accepted.replace(plaintext, ""));
}

#[test]
fn a_replica_and_its_sentinel_turn_to_the_other_port() {
    let client = "#!/bin/sh\nshift 8\n[ $1 = role ] && printf 'slave\\nmaster\\n6379\\n' || echo \"$*\" >>told\n";
    let plain = "port 26379\nsentinel monitor redis master 6379 2\nsentinel known-replica redis other 6379\n";
    let folder = folder(&[
        ("redis-cli", client),
        ("sentinel.conf", plain),
        ("tls.sh", &file(Encryption::Offered, "redis", "tls.sh")),
        ("next.sh", &file(Encryption::Accepted, "redis", "tls.sh")),
    ]);
    run(&folder, "tls.sh", &["yes"]);
    let expected =
        "config set tls-replication yes replica-announce-port 6389\nreplicaof master 6389\n";
    assert_eq!(text(&folder, "told"), expected);
    let state = text(&folder, "sentinel.conf");
    assert!(
        state.starts_with("port 0\ntls-port 26379\n") && !state.contains(" 6379"),
        "{state}"
    );
    run(&folder, "tls.sh", &["no"]);
    assert_eq!(text(&folder, "sentinel.conf"), plain);
    // A start with the same files keeps the kind, and one in another state has its own.
    for (script, keeps) in [("tls.sh", true), ("next.sh", false)] {
        run(&folder, script, &[]);
        assert_eq!(folder.path().join("turned").exists(), keeps);
    }
}

#[test]
fn no_member_of_a_redis_cluster_turns_while_one_is_away() {
    let client = "#!/bin/sh\n[ $3 != away ] && echo \"$3 $6 $7\" >>told\n";
    let script = include_str!("../../lurus-spec/src/product/redis/cluster/turn.sh.hbs");
    let folder = folder(&[("redis-cli", client), ("turn.sh", &redis_script(script))]);
    let turn = shell(&folder, "turn.sh")
        .args(["yes", "a:1", "away:2"])
        .output();
    assert!(!turn.expect("a shell").status.success());
    assert_eq!(text(&folder, "told"), "a ping \n");
    run(&folder, "turn.sh", &["yes", "a:1", "b:2"]);
    assert_eq!(text(&folder, "told").matches("config set").count(), 2);
}

#[test]
fn only_clients_that_speak_plain_are_named() {
    let redis = "#!/bin/sh
echo id=1 addr=10.0.0.5:1 laddr=10.0.1.11:6379 name=old flags=N cmd=get user=default
echo id=2 addr=10.0.0.6:1 laddr=10.0.1.11:6389 name=new flags=N cmd=get user=default
echo id=3 addr=10.0.1.12:6389 laddr=10.0.1.11:40000 name= flags=M cmd=ping user=none";
    let nats = r#"#!/bin/sh
echo '{"connections": [{"cid": 1,
"ip": "10.0.0.5",
"tls_version": "1.3",
"authorized_user": "app"},
{"cid": 2,
"ip": "10.0.0.6",
"name": "old",
"lang": "go",
"authorized_user": "app"}]}'"#;
    let of_redis = include_str!("../../lurus-spec/src/product/redis/common/plain.sh.hbs");
    let folder = folder(&[
        ("redis-cli", redis),
        ("wget", nats),
        ("redis.conf", "port 6389\nbind 10.0.1.11\n"),
        (
            "redis.sh",
            &redis_script(of_redis).replace("/etc/redis/", ""),
        ),
        (
            "nats.sh",
            &[
                NATS_ANSWERS,
                include_str!("../../lurus-spec/src/product/nats/plain.sh"),
            ]
            .concat(),
        ),
    ]);
    assert_eq!(
        run(&folder, "redis.sh", &[]),
        "10.0.0.5:1 user=default name=old cmd=get\n"
    );
    assert_eq!(
        run(&folder, "nats.sh", &["page"]),
        "10.0.0.6 user=app name=old lang=go\n"
    );
}
