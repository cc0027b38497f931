//! Runs the start script of a PostgreSQL member in a shell. The loop beside the server is a double that fails at once.

use std::fs;

use crate::compiled::SAMPLE;
use crate::doubles::{folder, shell};

const START: &str = include_str!("../../lurus-spec/src/product/postgres/common/files/start.sh");

/// Counts its runs. The third one ends whoever starts it, so that no process is left behind.
const MOCK_KEEP: &str = r#"echo run >>runs
if [ "$(wc -l <runs)" -ge 3 ]; then kill "$PPID"; fi
exit 1
"#;

/// Ends after the third run, or after ten seconds.
const MOCK_SERVER: &str = r#"#!/bin/sh
tries=200
while [ "$(wc -l <runs)" -lt 3 ] && [ "$tries" -gt 0 ]; do
  tries=$((tries - 1))
  /bin/sleep 0.05
done
"#;

#[test]
fn the_loop_beside_a_member_begins_again_when_it_ends() {
    let start = START.replace("/tmp/", "");
    let folder = folder(&[
        ("start.sh", start.as_str()),
        ("member.sh", "volume=none\nmembers() { echo members; }\n"),
        ("keep.sh", MOCK_KEEP),
        ("server", MOCK_SERVER),
        ("sleep", "#!/bin/sh\n"),
        ("runs", ""),
    ]);
    let output = shell(&folder, "start.sh").arg("server").output();
    assert!(output.expect("a shell").status.success());
    let runs = fs::read_to_string(folder.path().join("runs")).expect("a file");
    assert_eq!(runs.lines().count(), 3);
}

const ROOM_SCRIPT: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/files/room.sh");

/// A member whose disk has so much room at one look after the other. The server does not answer at the third one.
const POLLS: &str = r#"volume=. data=.
sql() { [ "$free" != 90 ] || return 1; case $* in *RESET*) echo accepts ;; *) echo refuses ;; esac >>said; }
fallocate() { : >reserve; }
. ./room.sh
for FREE in 2000 600 90 300 300 600 900 1100; do
  export FREE
  room >/dev/null
  echo "$FREE $(ls reserve full 2>/dev/null | tr '\n' ' ')" >>said
done
"#;

#[test]
fn a_server_gets_the_room_that_was_kept_and_refuses_writes_until_there_is_more() {
    let folder = folder(&[
        ("room.sh", ROOM_SCRIPT),
        ("looks.sh", POLLS),
        (
            "df",
            "#!/bin/sh\necho Filesystem\necho \"disk 9 9 $FREE 9% /\"\n",
        ),
    ]);
    let output = shell(&folder, "looks.sh").output().expect("a shell");
    assert!(output.status.success(), "{output:?}");
    let printed = fs::read_to_string(folder.path().join("said")).expect("a file");
    let expected = "2000 reserve \n600 reserve \n90 \nrefuses\n300 full \n300 full \naccepts\n600 \n900 \n1100 reserve \n";
    assert_eq!(printed, expected);
}

const BOOTSTRAP: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/files/post_bootstrap.sh");

/// The loop beside a member and an operator may run it at the same time.
#[test]
fn only_one_run_changes_roles_at_a_time() {
    let script = BOOTSTRAP.replace("/tmp/", "");
    let differences = "echo begins >>said\n/bin/sleep 0.3\necho ends >>said\n";
    let folder = folder(&[
        ("post_bootstrap.sh", script.as_str()),
        ("member.sh", "sql() { echo f; }\n"),
        ("differences.sh", differences),
    ]);
    let runs = [(), ()].map(|()| {
        shell(&folder, "post_bootstrap.sh")
            .spawn()
            .expect("a shell")
    });
    for mut run in runs {
        assert!(run.wait().expect("its end").success());
    }
    let output = fs::read_to_string(folder.path().join("said")).expect("a file");
    assert_eq!(output, "begins\nends\nbegins\nends\n");
}

const KEEP_SCRIPT: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/files/keep.sh");

/// A primary that could not reach the archive, and then stopped, never sends the rest of its log: a replica does not archive. The next
/// primary has this part too, and PostgreSQL has marked it as sent there.
#[test]
fn a_new_primary_sends_the_log_again_that_the_former_one_may_not_have_sent() {
    let (_, function) = KEEP_SCRIPT
        .split_once("send_again() {")
        .expect("a function");
    let (function, _) = function.split_once("\n}\n").expect("its end");
    let script = format!(
        "volume=. data=.\nsql() {{ echo 0000000B; }}\nsend_again() {{{function}\n}}\nsend_again\nls pg_wal/archive_status\n\
         rename() {{ mv pg_wal/archive_status/$1 pg_wal/archive_status/$2; }}\n\
         rename 0000000A0000000000000007.ready 0000000A0000000000000007.done\nsend_again\n"
    );
    let folder = folder(&[("again.sh", script.as_str())]);
    let status = folder.path().join("pg_wal/archive_status");
    fs::create_dir_all(&status).expect("a folder");
    for name in [
        "0000000A0000000000000007",
        "0000000A0000000000000007.00000028.backup",
        "0000000B.history",
        "0000000B0000000000000008",
    ] {
        fs::write(status.join(format!("{name}.done")), "").expect("a file");
    }
    let output = shell(&folder, "again.sh").output().expect("a shell");
    let stdout = String::from_utf8(output.stdout).expect("a text");
    let expected = "0000000A0000000000000007.00000028.backup.done\n0000000A0000000000000007.ready\n0000000B.history.done\n\
                    0000000B0000000000000008.done\n";
    assert_eq!(stdout, expected);
    // Once is enough: the archive has them then.
    assert!(status.join("0000000A0000000000000007.done").exists());
}

#[test]
fn a_server_that_never_finishes_starting_is_not_healthy() {
    let example = SAMPLE.iter().find(|one| one.name.as_str() == "minimal");
    let mut workloads = example.unwrap().plans["hosts"].workloads.iter();
    let pg = workloads.find(|one| one.name.as_str() == "pg").unwrap();
    let script = pg.health.as_ref().unwrap().command[2].resolve(|_| "1".to_owned());
    let script = script.replace("/var/lib/postgresql/data/pgdata/", "./");
    for (before, is_healthy) in [
        (":", true),
        ("echo starting >postmaster.pid", true),
        (
            "echo starting >postmaster.pid; touch -t 200001010000 postmaster.pid",
            false,
        ),
        (
            "echo ready >postmaster.pid; touch -t 200001010000 postmaster.pid",
            true,
        ),
        ("curl() { false; }", false),
    ] {
        let text = format!("curl() {{ :; }}; {before}; {script}");
        let folder = folder(&[("health.sh", &text)]);
        let output = shell(&folder, "health.sh").output().unwrap();
        assert_eq!(output.status.success(), is_healthy, "{before}");
    }
}
