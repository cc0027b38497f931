//! Runs the scripts by which operators change the password of a Redis server, and compare it with its description, in a shell. The
//! client of the server is a double.

use std::fs;

use lurus_spec::file_tree::digest;

use crate::doubles::{folder, redis_script, shell};

const PASSWORD: &str = include_str!("../../lurus-spec/src/product/redis/common/password.sh.hbs");
const COMPARE: &str = include_str!("../../lurus-spec/src/product/redis/common/compare.sh.hbs");

/// Whether the password was changed in this way by a server with its own password, what the server was told, and what is left for
/// its next start.
fn change_password(how: &str, own: &str) -> (bool, String, Option<String>) {
    let script = redis_script(PASSWORD)
        .replace("/etc/redis/", "")
        .replace("/data/", "");
    let folder = folder(&[
        (
            "redis-cli",
            "#!/bin/sh\necho \"$*\" >>told\ncat >>told\necho OK\n",
        ),
        ("redis.conf", "port 7001\nbind 10.0.1.11 127.0.0.1\n"),
        ("told", ""),
        ("password.sh", script.as_str()),
        (
            "run",
            "printf 'the next\\nthe last\\n' | sh password.sh $1\n",
        ),
    ]);
    let mut run = shell(&folder, "run");
    let output = run.arg(how).env("REDIS_PASSWORD", own).output();
    let read = |name| fs::read_to_string(folder.path().join(name));
    let commands = read("told").expect("a file");
    let succeeded = output.expect("a shell").status.success();
    (succeeded, commands, read("passwords").ok())
}

#[test]
fn both_passwords_work_until_all_servers_have_the_new_one() {
    let [next, last] = ["the next", "the last"].map(|password| digest(password.as_bytes()));
    let both = format!("#{next} #{last}");
    let expected_commands =
        |rules: &str| format!("-h 10.0.1.11 -p 7001\nacl setuser default {rules}\n");
    let expected = (true, expected_commands(&both), Some(both.clone() + "\n"));
    assert_eq!(change_password("both", "the last"), expected);
    let only = expected_commands(&format!("resetpass #{next}"));
    assert_eq!(change_password("new", "the next"), (true, only, None));
    // This server was not recreated: it would be locked out of itself.
    assert_eq!(
        change_password("new", "the last"),
        (false, String::new(), None)
    );
}

#[test]
fn what_was_changed_by_hand_is_told_with_its_cure() {
    let answers = "\
ERR This instance has cluster support disabled
user default on sanitize-payload #00 ~* &* +@all
user o'neil on #00 ~* &* +@all
settings
maxmemory
1
save

";
    let script = redis_script(COMPARE).replace("/etc/redis/", "");
    let folder = folder(&[
        ("redis-cli", "#!/bin/sh\ncat >/dev/null\ncat answers\n"),
        ("redis.conf", "port 6379\nmaxmemory 2\nsave \"\"\n"),
        ("answers", answers),
        ("compare.sh", script.as_str()),
    ]);
    let mut compared = shell(&folder, "compare.sh");
    let output = compared.arg("cache-1=10.0.1.11:6379").output();
    let printed = String::from_utf8(output.expect("a shell").stdout).expect("text");
    assert_eq!(
        printed,
        "user o'neil of cache-1 is not described\tredis-cli -h 10.0.1.11 -p 6379 acl deluser 'o'\\''neil'\n\
         cache-1 has maxmemory 1 instead of 2\tredis-cli -h 10.0.1.11 -p 6379 config set maxmemory '2'\n"
    );
}

#[test]
fn a_shard_that_waits_for_its_share_is_told_apart_from_one_without_slots() {
    let id = "a".repeat(40);
    let compared = |slots: &str, library: &str, emptied: &str| {
        let answers = format!(
            "cluster_state:ok\n{id}\n{id} 10.0.1.11:7001@17001 myself,master - 0 0 1 connected{slots}\n\
             {other} 10.0.1.12:7002@17002 master - 0 0 2 connected 5-16383\n\
             user default on #00 ~* &* +@all +sync +psync\n{library}settings\n",
            other = "b".repeat(40)
        );
        let script = redis_script(COMPARE).replace("/etc/redis/", "");
        let folder = folder(&[
            ("redis-cli", "#!/bin/sh\ncat >/dev/null\ncat answers\n"),
            ("redis.conf", "port 7001\n"),
            ("answers", answers.as_str()),
            ("compare.sh", script.as_str()),
        ]);
        let mut run = shell(&folder, "compare.sh");
        let args = emptied.split_whitespace().chain(["redis-1=10.0.1.11:7001"]);
        let output = run.args(args).output().expect("a shell");
        let stdout = String::from_utf8(output.stdout).expect("text");
        let about = stdout.lines().find(|line| line.starts_with("redis-1 "));
        about.unwrap_or_default().to_owned()
    };
    let marked = "library_name\nunfilled\nengine\nLUA\n";
    let waits = "redis-1 waits for its share of the slots: run the task that forms the cluster";
    assert_eq!(compared("", marked, ""), waits);
    // It has some already.
    assert_eq!(compared(" 0-4", marked, ""), waits);
    assert_eq!(compared(" 0-4", "", ""), "");
    assert_eq!(
        compared("", "", ""),
        "redis-1 has no slots; after this command, the task that forms the cluster gives it its share\t\
         redis-cli -h 10.0.1.11 -p 7001 --quoted-input function load \
         '\"#!lua name=unfilled\\nredis.register_function(\\\"unfilled\\\", function() end)\"'"
    );
    assert_eq!(compared("", "", "-"), "");
    assert_eq!(
        compared(" 0-4", "", "-"),
        "redis-1 is to be emptied, but has the slots 0-4: run the task that forms the cluster"
    );
}
