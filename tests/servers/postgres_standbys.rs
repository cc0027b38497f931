//! What three PostgreSQL members acknowledge and serve when standbys fail, with the real programs and the generated files of their hosts.

use std::fs;
use std::process::Command;

use lurus_spec::prelude::*;
use tempfile::TempDir;

use crate::compiled::compiled;
use crate::compiler::images::inventory;
use crate::rules::site::{DATA, NODE_1, NODES, plaintext_etcd};

/// Runs the scenario on a cluster whose PostgreSQL has its scripts in `/etc/{scripts}`. All hosts share one network namespace.
fn assert_passes(scripts: &str, describe: impl FnOnce(&mut Cluster, HaProxy) -> HaProxy) {
    let name = format!("{scripts}-{}", std::process::id());
    let patroni = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1";
    let mut cluster = Cluster::new(name.as_str(), inventory(&[("patroni", patroni)]))
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
        // This machine's Docker may have no journal.
        .journal("0B")
        .without_failover();
    let proxy = describe(&mut cluster, HaProxy::new("haproxy").on(NODES));
    cluster.add(proxy);
    let (compiled, folder) = (compiled(&cluster), TempDir::new().unwrap());
    let hosts = format!("{name}/hosts/");
    let network = format!("network_mode: container:{name}");
    for (path, file) in compiled.tree.iter() {
        if let Some(path) = path.as_str().strip_prefix(&hosts) {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, file.text.replace("network_mode: host", &network)).unwrap();
        }
    }
    let scenario = include_str!("postgres_standbys/scenario.sh");
    let mut shell = Command::new("bash");
    shell.args(["-c", scenario, "scenario.sh", &name, scripts]);
    let output = shell.current_dir(&folder).output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert!(output.status.success(), "{printed}");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn patroni_needs_a_standby_for_commits_and_wal_for_reads() {
    assert_passes("patroni", |cluster, proxy| {
        let etcd = plaintext_etcd(cluster, NODE_1);
        let pg = Patroni::new("pg").on(NODES).etcd(&etcd).database("app");
        proxy.postgres(&cluster.add(pg.loop_wait("2s")))
    });
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn streaming_needs_a_standby_for_commits_and_wal_for_reads() {
    assert_passes("postgresql", |cluster, proxy| {
        proxy.postgres(&cluster.add(Streaming::new("pg").on(NODES).database("app")))
    });
}
