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
state=$PWD/../state home=$PWD/../state/applied settings=../settings.txt refusals='' newline='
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
    for (path, file) in compiled(cluster).tree.iter() {
        if let Some(path) = path.as_str().strip_prefix("test/hosts/node-1/") {
            let path = folder.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, &file.text).unwrap();
        }
    }
}

#[test]
fn each_change_gets_its_own_commands_or_a_refusal() {
    let root = folder(&[]);
    let app = |pg: Patroni| pg.database(SqlDatabase::new("app"));
    write(&cluster(app), &root.path().join("state/applied"));
    fs::write(root.path().join("settings.txt"), "").unwrap();
    let cases: [(Cluster, &[&str]); 6] = [
        (cluster(app), &[]),
        (
            cluster(|pg| app(pg).parameter("work_mem", "6MB")),
            &["kill -HUP 1"],
        ),
        (
            cluster(|pg| app(pg).parameter("max_locks_per_transaction", "128")),
            &["-p max_locks_per_transaction=128", "restart pg-1"],
        ),
        (cluster(|pg| app(pg).database(SqlDatabase::new("crm"))), &[]),
        (
            cluster(|pg| pg.database(SqlDatabase::new("crm"))),
            &["contents.json has manual steps"],
        ),
        (
            cluster(app).encryption(Encryption::Offered),
            &[
                "restart pg-1",
                "kill -HUP 1",
                "the encryption of etcd, the encryption of pg",
            ],
        ),
    ];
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
fn an_unfinished_or_abandoned_restore_keeps_every_step_out() {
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
    ] {
        fs::write(state.join(mark), "{}\n").unwrap();
        let output = Command::new("sh").arg(new.join("apply.sh")).output();
        let said = String::from_utf8(output.unwrap().stderr).unwrap();
        assert!(said.contains(expected), "{mark}: {said}");
        fs::remove_file(state.join(mark)).unwrap();
    }
}
