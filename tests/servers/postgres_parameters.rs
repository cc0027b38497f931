//! What is left of PostgreSQL's parameters on a real server after one description has replaced another.

use std::fs;
use std::process::Command;

use lurus_spec::prelude::*;

use crate::compiled::compiled;
use crate::doubles::folder;
use crate::rules::site::{NODE_1, empty, plaintext_etcd};

/// The first two need a reload, the third a restart, and the last is also in Patroni's store.
const PARAMETERS: [(&str, &str); 4] = [
    ("statement_timeout", "5min"),
    ("work_mem", "32MB"),
    ("max_files_per_process", "500"),
    ("max_locks_per_transaction", "128"),
];

fn patroni(parameters: &[(&'static str, &'static str)]) -> Cluster {
    let mut cluster = empty().without_failover();
    let etcd = plaintext_etcd(&mut cluster, NODE_1);
    let mut pg = Patroni::new("pg").on([NODE_1]).etcd(&etcd).database("app");
    for &(name, value) in parameters {
        pg = pg.parameter(name, value);
    }
    cluster.add(pg);
    cluster
}

fn streaming(parameters: &[(&'static str, &'static str)]) -> Cluster {
    let mut cluster = empty().without_failover();
    let mut pg = Streaming::new("pg").on([NODE_1]).database("app");
    for &(name, value) in parameters {
        pg = pg.parameter(name, value);
    }
    cluster.add(pg);
    cluster
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_parameter_that_is_removed_returns_to_its_default() {
    let members = folder(&[]);
    for (description, cluster) in [
        ("patroni/all", patroni(&PARAMETERS)),
        ("patroni/some", patroni(&PARAMETERS[2..])),
        ("patroni/none", patroni(&[])),
        ("streaming/all", streaming(&PARAMETERS)),
        ("streaming/none", streaming(&[])),
    ] {
        let member = members.path().join(description);
        fs::create_dir_all(&member).expect("a folder");
        for (path, file) in compiled(&cluster).tree.iter() {
            let (directory, name) = path.as_str().rsplit_once('/').unwrap_or_default();
            let own = ["/hosts/node-1/lib/", "/hosts/node-1/config/pg-1/"];
            if own.iter().any(|own| directory.contains(own)) {
                fs::write(member.join(name), &file.text).expect("a file");
            }
        }
    }
    let output = Command::new("bash")
        .arg("servers/postgres_parameters/run.sh")
        .arg(members.path())
        .output()
        .expect("bash is installed");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert!(output.status.success(), "{printed}");
}
