//! What `apply.sh` decides from two generated folders. `rollout/ansible.sh` runs all of it on real hosts.

use std::fs;
use std::path::Path;
use std::process::Command;

use lurus_spec::prelude::*;

use crate::compiled::compiled;
use crate::doubles::{folder, linux_path};
use crate::rules::site::{NODES, empty};

/// Prints the refusals, and then what the members of the new folder would be told.
const DECIDE: &str = r#"
state=$PWD/../state home=$PWD/../state/applied settings=../settings.txt is_preview='' refusals='' newline='
'
changed() { :; }
docker() { echo "$phase $*"; }
renews() { echo "restart $member"; }
decide() { for each in verify first restart reload last; do run_costs $each; done; }
find_base
verify_change
each_member decide
echo "$refusals"
"#;

fn cluster(edit: impl Fn(Patroni) -> Patroni) -> Cluster {
    let mut cluster = empty().without_target("local");
    let hosts = || NODES.into_iter().take(3);
    let etcd = cluster.add(Etcd::new("etcd").on(hosts()));
    cluster.add(edit(Patroni::new("pg").on(hosts()).etcd(&etcd)));
    cluster
}

fn write(cluster: &Cluster, folder: &Path) {
    write_host(cluster, "node-1", folder);
}

fn write_host(cluster: &Cluster, host: &str, folder: &Path) {
    for (path, file) in compiled(cluster).tree.iter() {
        if let Some(path) = path.as_str().strip_prefix(&format!("test/hosts/{host}/")) {
            let path = folder.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, &file.text).unwrap();
        }
    }
}

#[test]
fn each_change_gets_its_own_commands_or_a_refusal() {
    let app = |pg: Patroni| pg.database(SqlDatabase::new("app"));
    let cases: [(Cluster, &[&str]); 7] = [
        (cluster(app), &[]),
        (
            cluster(|pg| app(pg).parameter("work_mem", "6MB")),
            &["kill -HUP 1"],
        ),
        (
            cluster(|pg| app(pg).parameter("max_locks_per_transaction", "128")),
            &[
                "-p max_locks_per_transaction=128",
                "restart pg-1",
                "--pending",
            ],
        ),
        (cluster(|pg| app(pg).database(SqlDatabase::new("crm"))), &[]),
        (
            cluster(|pg| pg.database(SqlDatabase::new("crm"))),
            &["`database` of pg", "contents.json has manual steps"],
        ),
        (
            cluster(|pg| pg.database(SqlDatabase::new("app").locale("de-DE"))),
            &["`database` of pg"],
        ),
        (
            cluster(app).encryption(Encryption::Offered),
            &["kill -HUP 1", "this changes the encryption of pg"],
        ),
    ];
    assert_decisions(&cluster(app), &cases);
}

#[test]
fn a_danger_to_data_is_refused_also_where_a_default_applied() {
    let with = |retention: Option<&str>, volume: &'static str, key: &'static str| {
        let mut cluster = empty().without_target("local");
        let alerts = Alertmanager::new("alerts").on([NODES[1]]);
        cluster.add(match retention {
            Some(retention) => alerts.retention(retention),
            None => alerts,
        });
        let web = Service::new("web", ImageRef::new("app")).on([NODES[1]]);
        let web = web.user(1000).volume(volume, "/files", "1GiB");
        cluster.add(web.secret("KEY", key));
        cluster.add(NodeExporter::new("hosts").on([NODES[0]]));
        cluster
    };
    let cases: [(Cluster, &[&str]); 4] = [
        (with(Some("5d"), "files", "key"), &[]),
        (with(Some("1d"), "files", "key"), &["`retention` of alerts"]),
        (with(None, "uploads", "key"), &["the volumes of web"]),
        (with(None, "files", "other"), &["the key WEB_KEY"]),
    ];
    assert_decisions(&with(None, "files", "key"), &cases);
}

/// Each case has a part of each line that node-1 prints, if it runs `deployed`.
fn assert_decisions(deployed: &Cluster, cases: &[(Cluster, &[&str])]) {
    let root = folder(&[]);
    write(deployed, &root.path().join("state/applied"));
    fs::write(root.path().join("settings.txt"), "").unwrap();
    let mut failures = Vec::new();
    for (number, (cluster, expected)) in cases.iter().enumerate() {
        let new = root.path().join(number.to_string());
        write(cluster, &new);
        let script = fs::read_to_string(new.join("apply.sh")).unwrap();
        fs::write(new.join("apply.sh"), script.replace("main \"$@\"", DECIDE)).unwrap();
        let mut shell = Command::new("sh");
        shell
            .arg(new.join("apply.sh"))
            .env("PATH", linux_path(root.path()));
        let output = shell.output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        let lines = Vec::from_iter(printed.lines().filter(|line| !line.is_empty()));
        let is_expected = lines.len() == expected.len()
            && lines
                .iter()
                .zip(*expected)
                .all(|(line, part)| line.contains(part));
        if !output.status.success() || !is_expected {
            failures.push(format!("{expected:?}: {output:?}"));
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn each_hold_keeps_every_step_out() {
    let root = folder(&[]);
    let (new, state) = (root.path().join("new"), root.path().join("state"));
    write(&cluster(|pg| pg), &new);
    fs::create_dir(&state).unwrap();
    for file in ["settings.txt", ".env"] {
        fs::write(new.join(file), "").unwrap();
    }
    // Every step that changes something begins with `verify`, which asks Docker only after the marks.
    let main = r#"state=$PWD/../state addresses=''; look() { fail "it may begin"; }; main verify"#;
    let script = fs::read_to_string(new.join("apply.sh")).unwrap();
    fs::write(new.join("apply.sh"), script.replace("main \"$@\"", main)).unwrap();
    for (mark, expected) in [
        ("history", "it may begin"),
        ("procedure", "is unfinished"),
        ("procedure-abandoned", "may lose data"),
        ("maintenance", "in maintenance"),
        ("former-settings", "a move is unfinished"),
        ("missed-rotation.node-2", "missed a rotation"),
    ] {
        fs::write(state.join(mark), "{}\n").unwrap();
        let output = Command::new("sh").arg(new.join("apply.sh")).output();
        let stderr = String::from_utf8(output.unwrap().stderr).unwrap();
        assert!(stderr.contains(expected), "{mark}: {stderr}");
        fs::remove_file(state.join(mark)).unwrap();
    }
}

/// What the script of a host prints with another ending than `main`.
fn script_output(cluster: &Cluster, host: &str, ending: &str) -> String {
    let root = folder(&[]);
    write_host(cluster, host, root.path());
    let path = root.path().join("apply.sh");
    let script = fs::read_to_string(&path).unwrap();
    let ending = format!("exec 2>&1; is_preview='' is_unchecked='' has_all_hosts=''\n{ending}");
    fs::write(&path, script.replace("main \"$@\"", &ending)).unwrap();
    let output = Command::new("sh").arg(path).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn no_duty_of_the_first_host_is_skipped_on_another() {
    let mut cluster = cluster(|pg| pg);
    let web = Service::new("web", ImageRef::new("app")).on(NODES.into_iter().take(3));
    cluster.add(web.migrate(["migrate"]));
    let migrates = "has_container() { false; }; migrate() { echo \"$1 migrates\"; }; migrations";
    assert_eq!(
        script_output(&cluster, "node-2", migrates),
        "web migrates\n"
    );
    let with_all = format!("has_all_hosts=yes; {migrates}");
    assert_eq!(script_output(&cluster, "node-2", &with_all), "");
    assert_eq!(
        script_output(&cluster, "node-1", &with_all),
        "web migrates\n"
    );

    let stops = |host, flags| {
        let doubles =
            "is_ready() { :; }; has_container() { :; }; prints() { false; }; TIME_LIMIT=0";
        let visit =
            "stop() { [ \"$store\" != pg ] || { check_store; echo stops; }; }; each_member stop";
        script_output(&cluster, host, &format!("{doubles} {flags}; {visit}"))
    };
    assert!(stops("node-1", "").contains("pg-1 keeps running, because pg cannot spare it"));
    assert!(stops("node-2", "").contains("pg has its checks on node-1"));
    assert_eq!(stops("node-2", "has_all_hosts=yes"), "stops\n");
    assert_eq!(stops("node-1", "is_unchecked=yes"), "stops\n");
}

#[test]
fn a_failed_migration_asks_the_database_what_has_blocked_it() {
    let mut cluster = empty().without_target("local").without_failover();
    let etcd = cluster.add(Etcd::new("etcd").on([NODES[0]]));
    let pg = Patroni::new("pg").on([NODES[0]]).etcd(&etcd);
    let pg = cluster.add(pg.database("app"));
    let hosts = [NODES[0], NODES[1]];
    cluster.add(HaProxy::new("haproxy").on(hosts).postgres(&pg));
    let web = Service::new("web", ImageRef::new("app")).on(hosts);
    let web = web.env("DATABASE_URL", pg.primary().dsn("app"));
    cluster.add(web.migrate(["migrate"]));
    let fails = r#"is_due() { :; }; check() { :; }; changed() { :; }; sh() { false; }; timeout() { echo "$4"; }
        next=''; migrations; echo 'it goes on'"#;
    for (host, expected) in [
        ("node-1", "pg-1-1 sh /etc/patroni/locks.sh report\n"),
        ("node-2", "names the blocking session'\n"),
    ] {
        let output = script_output(&cluster, host, fails);
        assert!(output.ends_with(expected), "{output}");
    }
}

#[test]
fn the_playbook_knows_a_checkout_that_is_behind() {
    let (root, compiled) = (folder(&[]), compiled(&cluster(|pg| pg)));
    let hosts = root.path().join("generated/test/hosts");
    fs::create_dir_all(&hosts).unwrap();
    let script = crate::compiled::read(&compiled, "test/hosts/commit.sh");
    fs::write(hosts.join("commit.sh"), script).unwrap();
    let scenario = r#"
        ask() { echo "$1: $(sh generated/test/hosts/commit.sh $deployed)"; }
        commit() { git add . && GIT_COMMITTER_DATE="@$1 +0000" git -c user.name=a -c user.email=a@example.com commit -qm "$2"; }
        deployed="$(printf %040d 0) 1 abc"; ask 'without git'
        git init -q && commit 1000000000 first && git tag first
        echo 2 > generated/test/release && commit 1000000100 second
        deployed=$(sh generated/test/hosts/commit.sh | head -n 3)
        ask same
        git checkout -q first; ask behind
        echo 2 > generated/test/release && commit 1000000200 squashed; ask squashed
        echo 3 > generated/test/release && commit 1000000300 later; ask later
    "#;
    let mut shell = Command::new("sh");
    shell.args(["-ec", scenario]).current_dir(root.path());
    let output = shell
        .env("GIT_CONFIG_GLOBAL", "/dev/null")
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    let verdicts = printed
        .lines()
        .map(|line| line.split(": ").take(2).collect());
    assert_eq!(
        Vec::<Vec<_>>::from_iter(verdicts),
        [
            ["without git", "git has no commit with these files"],
            ["same", ""],
            ["behind", "this checkout does not contain it"],
            ["squashed", ""],
            ["later", ""],
        ],
        "{output:?}"
    );
}
