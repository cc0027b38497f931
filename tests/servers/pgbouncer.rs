//! What the clients of one PgBouncer get from each other. The pinned programs run the generated file, in containers without a network.

use std::process::Command;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::doubles::folder;
use crate::rules::site::{NODES, empty};

fn assert_passes(mode: &str, pool: PgBouncer) {
    let mut cluster = empty().without_target("local");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let pool = cluster.add(pool.on(NODES).postgres(&pg));
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("DATABASE_URL", pool.primary().dsn("app"))
            .env("DIRECT_URL", pg.primary().dsn("app"))
            .migrate(["sh", "-c", "DATABASE_URL=$DIRECT_URL exec shop migrate"]),
    );
    let compiled = compiled(&cluster);
    let path = "test/hosts/node-1/config/pool-1/pgbouncer/pgbouncer.ini";
    let folder = folder(&[("pgbouncer.ini", read(&compiled, path))]);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/pgbouncer/scenario.sh");
    let output = Command::new("bash")
        .args([script, mode])
        .current_dir(folder.path())
        .output()
        .expect("bash is installed");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
}

#[test]
#[ignore = "needs Docker and root; .ci/run has them"]
fn at_its_defaults_every_client_gets_its_own_settings_and_answers() {
    assert_passes("session", PgBouncer::new("pool"));
}

#[test]
#[ignore = "needs Docker and root; .ci/run has them"]
fn by_transaction_no_client_gets_the_settings_or_answers_of_another() {
    assert_passes("transaction", PgBouncer::new("pool").session_mode(false));
}
