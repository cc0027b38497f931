//! The generated `move.py` between two plain servers: its findings, the dump, and what interrupts it. `move_in/test_*.py` have the cases.
//!
//! `MOVE_TESTS` names other ones than all of these, as `unittest` takes them.

use std::path::Path;
use std::process::Command;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, patroni_file};
use crate::doubles::folder;
use crate::rules::site::{NODE_1, NODES, empty};

#[test]
#[ignore = "needs PostgreSQL and psycopg2; .ci/run has them"]
fn a_database_moves_in_or_its_source_keeps_working() {
    let shop = SqlDatabase::new("shop")
        .extension("pg_trgm")
        .locale("de-DE")
        .source("postgresql://mover@old.test/legacy?sslmode=disable");
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd).database(shop);
    let pg = cluster.add(pg.user(SqlUser::new("reporting").reads("shop")));
    cluster.add(HaProxy::new("haproxy").on([NODE_1]).postgres(&pg));
    let compiled = compiled(&cluster);
    let members = compiled.plans["hosts"].workload(&lurus_spec::name!("pg"));
    let files = members.expect("it is described").config[0].files.iter();
    let files = files.map(|file| (&*file.name, patroni_file(&compiled, &file.name)));
    let folder = folder(&files.collect::<Vec<_>>());
    let output = Command::new("python3")
        .args(["-B", "-m", "unittest"])
        .args(
            std::env::var("MOVE_TESTS")
                .unwrap_or_default()
                .split_whitespace(),
        )
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("servers/move_in"))
        .env("MEMBER_FILES", folder.path())
        .output()
        .expect("Python is installed");
    print!("{}", String::from_utf8_lossy(&output.stdout));
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}
