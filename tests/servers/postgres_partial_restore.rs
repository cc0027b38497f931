//! A copy of PostgreSQL's data, from which a table or a database comes back while the real servers run, or all of it while they are
//! stopped.

use std::fs;
use std::process::Command;

use crate::doubles::{folder, shell};

const RECOVER: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/archive/recover.sh");
const DATABASES: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/files/databases.sh");
const RESTORE: &str =
    include_str!("../../lurus-spec/src/product/postgres/common/archive/restore.sh");

/// Citus would read from the real servers of other groups, and pg_cron would run their jobs a second time.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_copy_has_no_library_that_acts_by_itself() {
    let mut lines = RECOVER.lines();
    let line = lines.find(|line| line.starts_with("libraries=")).unwrap();
    let server = r#"postgres() { echo 'citus, "pg_cron",pg_stat_statements, pgaudit'; }"#;
    let script = format!("{server}\ndata=.\n{line}\necho $libraries");
    let output = Command::new("sh").args(["-c", &script]).output().unwrap();
    let left = String::from_utf8(output.stdout).unwrap();
    assert_eq!(left, "pg_stat_statements,pgaudit\n");
}

/// The worker of a subscription would take the changes that the real server waits for.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn nothing_in_a_copy_begins_by_itself() {
    // Whoever has this version would not find the doubles.
    let script = RECOVER.replace("/usr/lib/postgresql/", "none/");
    for (major, last) in [("15", false), ("18", true)] {
        let restore = format!(
            "#!/bin/sh\n[ \"$2\" = --output=json ] || echo {major} >data/PG_VERSION\n: >data/postgresql.auto.conf\n"
        );
        let folder = folder(&[
            ("recover.sh", script.as_str()),
            ("route.py", ""),
            ("pgbackrest", restore.as_str()),
            ("postgres", "#!/bin/sh\n"),
            (
                "pg_ctl",
                "#!/bin/sh\necho \"$*\" >>started\n[ \"$3\" != status ]\n",
            ),
        ]);
        let mut shell = shell(&folder, "recover.sh");
        shell.args(["data", "side", ""]).output().unwrap();
        let started = fs::read_to_string(folder.path().join("started")).unwrap();
        for option in [
            "max_worker_processes=0",
            "max_logical_replication_workers=0",
        ] {
            assert!(started.contains(&format!(" -c {option} ")), "{started}");
        }
        assert_eq!(started.contains(" -c event_triggers=off "), last);
    }
}

/// TimescaleDB refuses the keys of a hypertable in a database that is not being restored.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn hypertables_are_loaded_while_their_database_is_being_restored() {
    let extension = "CREATE EXTENSION IF NOT EXISTS timescaledb WITH SCHEMA public;\n";
    let table = format!("COPY notes FROM stdin;\n{extension}\\.\n");
    let folder = folder(&[
        (
            "dump.sh",
            &format!("{DATABASES}\nPGDATABASE=shop dump_sections"),
        ),
        ("pre-data", extension),
        ("post-data", &table),
        (
            "psql",
            "#!/bin/sh\ncase $* in *timescaledb*) echo public ;; esac\n",
        ),
        (
            "pg_dump",
            "#!/bin/sh\nfor last; do :; done\ncat \"${last#*=}\"\n",
        ),
    ]);
    let output = shell(&folder, "dump.sh").output().unwrap();
    let loaded = String::from_utf8(output.stdout).unwrap();
    let call = |turn| format!("SELECT public.timescaledb_{turn}_restore();");
    let start = format!("{extension}{}\n", call("pre"));
    assert!(loaded.starts_with(&start), "{loaded}");
    let (_, rest) = loaded.split_once(&table).expect(&loaded);
    assert!(rest.contains(&call("post")), "{loaded}");
}

/// What `restore.sh` says on pg-1 while only the server with this address and port runs.
fn restore_while_runs(address: &str) -> String {
    let script = RESTORE.replace("/etc/pgbackrest/", "./");
    let script = script.replace("/etc/postgresql/", "./");
    let members = r#"[{"Member": "pg-1", "Host": "10.0.0.1:5433"}, {"Member": "pg-2", "Host": "10.0.0.2:5433"}]"#;
    let patronictl = format!("#!/bin/sh\necho '{members}'\n");
    let folder = folder(&[
        ("restore.sh", script.as_str()),
        ("pgbackrest.conf", "pg1-path=data\npg1-port=5433\n"),
        ("patronictl", patronictl.as_str()),
        (
            "server.sh",
            "source=\"host=10.0.0.3 port=5432 user=replicator\"\n",
        ),
        (
            "pg_isready",
            "#!/bin/sh\n[ \"$*\" = \"-q -h $RUNS\" ] || exit 2\n",
        ),
        ("link.sh", "echo 'it goes on' >&2\nexit 1\n"),
    ]);
    let mut shell = shell(&folder, "restore.sh");
    shell.env("LINK_ADDRESS", "10.0.0.1").env("RUNS", address);
    String::from_utf8(shell.output().unwrap().stderr).unwrap()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn nothing_is_overwritten_while_another_member_runs() {
    for (runs, member) in [
        ("10.0.0.1 -p 5433", "10.0.0.1:5433"),
        ("10.0.0.2 -p 5433", "10.0.0.2:5433"),
        ("10.0.0.3 -p 5432", "10.0.0.3:5432"),
    ] {
        let refusal = format!("PostgreSQL runs at {member}: stop all members first.\n");
        assert_eq!(restore_while_runs(runs), refusal);
    }
    assert_eq!(restore_while_runs("none"), "it goes on\n");
}

/// What `recover.sh` says when the archive has a backup of so many bytes, the disk has so many KiB free, and the log has a hole.
fn recover(bytes: &str, free: &str) -> String {
    let archive = r#"#!/bin/sh
case $* in
  *json) echo '[{"backup":[{"info":{"repository":{"size":7},"size":'"$BYTES"'},"label":"20261220F"}]}]' ;;
  info)
    echo '  timestamp start/stop: 2026-12-20 11:00:00+00 / 2026-12-20 11:00:09+00'
    echo '  timestamp start/stop: 2026-12-20 13:00:00+00 / 2026-12-20 13:00:09+00'
    ;;
  *)
    echo 'LOG:  last completed transaction was at log time 2026-12-20 12:00:05.25+00'
    echo 'P00  ERROR: [064]: unable to write'
    exit 1
    ;;
esac
"#;
    let folder = folder(&[
        ("recover.sh", RECOVER),
        ("route.py", ""),
        ("pgbackrest", archive),
        (
            "df",
            "#!/bin/sh\necho Filesystem\necho \"disk 9 9 $FREE 9% /\"\n",
        ),
        ("du", "#!/bin/sh\necho \"0 data\" | tr ' ' '\\t'\n"),
    ]);
    let mut shell = shell(&folder, "recover.sh");
    shell.args(["data", "side", ""]).env("TZ", "UTC");
    shell.env("BYTES", bytes).env("FREE", free);
    String::from_utf8(shell.output().unwrap().stderr).unwrap()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn data_without_room_for_its_backup_stays() {
    let refusal = "The data and its log need 1088 MiB here, and there is room for 1024 MiB. Nothing was changed.\n";
    assert_eq!(recover("1073741824", "1048576"), refusal);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_full_disk_is_named_and_no_other_moment_proposed() {
    let answer = recover("", "8");
    assert!(answer.contains("[064]: unable to write\n"), "{answer}");
    assert!(answer.contains("the disk is full"), "{answer}");
    assert!(!answer.contains("another moment"), "{answer}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_gap_in_the_archive_is_shown_among_the_moments() {
    let moments = "
  from 2026-12-20 11:00:09+00
  after 2026-12-20 12:00:05+00 none until the next backup
  from 2026-12-20 13:00:09+00
";
    let answer = recover("1", "1048576");
    assert!(answer.ends_with(moments), "{answer}");
}
