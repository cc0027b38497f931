//! Sizes follow the inventory if the description asks for that, and otherwise stay.

use lurus_spec::Compiled;
use lurus_spec::prelude::*;
use serde_json::Value as Json;

use crate::compiled::{codes, compiled, read};
use crate::rules::site::{NODE_3, NODES, sized};

fn large(edit: impl FnOnce(Patroni) -> Patroni) -> Cluster {
    let mut cluster = sized(32, size!("128GiB"), size!("2TiB"));
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(edit(
        Patroni::new("pg").on(NODES).etcd(&etcd).database("app"),
    ));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(
        Backups::new("backups")
            .on([NODE_3])
            .of(&pg)
            .passphrase_stored("the safe"),
    );
    cluster
}

fn shared(pg: Patroni) -> Patroni {
    pg.memory_share("50% above 4GiB")
        .disk_share("50% above 20GiB")
}

/// The container of the first member, and the values with these names in it and in its configuration.
fn values(compiled: &Compiled, folder: &str, names: &str) -> String {
    let yaml = |path: &str| {
        serde_yaml::from_str::<Json>(read(compiled, &format!("test/{folder}/{path}"))).unwrap()
    };
    let compose = yaml(if folder == "local" {
        "docker-compose.pg.yml"
    } else {
        "docker-compose.yml"
    });
    let patroni = yaml("config/pg-1/patroni/patroni.yml");
    let places = [
        &compose["services"]["pg-1"],
        &patroni["postgresql"]["parameters"],
        &patroni["bootstrap"]["dcs"]["postgresql"]["parameters"],
    ];
    let values = names.split(' ').map(|name| {
        let value = places.iter().find_map(|place| place.get(name));
        value.map_or("-".to_owned(), |value| value.to_string().replace('"', ""))
    });
    values.collect::<Vec<_>>().join(" ")
}

const HOST: &str = "hosts/node-1";
const MEMORY: &str =
    "mem_limit shm_size shared_buffers work_mem maintenance_work_mem max_connections";
const CORES: &str =
    "max_worker_processes max_parallel_workers autovacuum_max_workers random_page_cost";
const DISK: &str = "max_wal_size min_wal_size max_slot_wal_keep_size";

#[test]
fn a_share_tunes_the_server_its_proxy_and_its_archive_and_local_stays_small() {
    let compiled = compiled(&large(shared));
    assert!(compiled.warnings.is_empty(), "{:?}", compiled.warnings);
    assert_eq!(
        values(&compiled, HOST, MEMORY),
        "62g 15872m 15872MB 15MB 2048MB 1000"
    );
    assert_eq!(values(&compiled, HOST, CORES), "36 32 8 1.1");
    assert_eq!(values(&compiled, HOST, DISK), "32768MB 8192MB 207667MB");
    assert_eq!(
        values(&compiled, "local", MEMORY),
        "2g 1g 512MB 8MB 128MB 1000"
    );
    assert_eq!(values(&compiled, "local", CORES), "8 4 3 1.1");
    assert_eq!(values(&compiled, "local", DISK), "4096MB 1024MB 4096MB");
    for (path, line) in [
        (
            "node-1/config/haproxy-1/haproxy/haproxy.cfg",
            "maxconn 218 ",
        ),
        (
            "node-1/config/pg-1/pgbackrest/pgbackrest.conf",
            "archive-async=y",
        ),
        (
            "node-1/config/pg-1/pgbackrest/pgbackrest.conf",
            "archive-push-queue-max=259584MiB",
        ),
        (
            "node-3/config/backups-1/backups/pgbackrest.conf",
            "process-max=4",
        ),
    ] {
        let text = read(&compiled, &format!("test/hosts/{path}"));
        assert!(text.contains(line), "{text}");
    }
}

#[test]
fn without_a_share_nothing_is_resized_and_the_advice_fits() {
    let fixed = compiled(&large(|pg| pg));
    assert_eq!(values(&fixed, HOST, MEMORY), "2g 1g 512MB 8MB 64MB 200");
    assert_eq!(values(&fixed, HOST, CORES), "8 - - -");
    assert_eq!(values(&fixed, HOST, DISK), "1GB - 4GB");
    assert_eq!(Vec::from_iter(codes(&fixed.warnings)), ["L0508"]);
    assert!(
        compiled(&large(|pg| pg.memory_share("50%")))
            .warnings
            .is_empty()
    );
}

#[test]
fn a_written_value_wins_and_a_service_resizes_nothing() {
    let mut cluster = large(|pg| {
        let pg = shared(pg)
            .memory("12GiB")
            .disk("100GiB")
            .max_connections(150);
        pg.parameter("Work_Mem", "32MB")
            .parameter("random_page_cost", "2")
    });
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .user(1000)
            .on(NODES)
            .memory("64GiB"),
    );
    let compiled = compiled(&cluster);
    assert_eq!(
        values(&compiled, HOST, MEMORY),
        "12g 3g 3072MB 32MB 768MB 150"
    );
    assert_eq!(
        values(&compiled, HOST, "random_page_cost max_wal_size"),
        "2 20480MB"
    );
}

#[test]
fn shared_memory_holds_a_parallel_index_build() {
    let cluster = large(|pg| pg.memory("12GiB").parameter("maintenance_work_mem", "2GB"));
    assert_eq!(values(&compiled(&cluster), HOST, "shm_size"), "2304m");
}

#[test]
fn the_other_servers_take_a_share_too() {
    let mut cluster = sized(32, size!("128GiB"), size!("2TiB"));
    cluster.add(
        Streaming::new("pg")
            .on(NODES)
            .memory_share("25%")
            .disk("100GiB"),
    );
    cluster.add(ClickHouse::new("logs").on([NODE_3]).memory_share("25%"));
    let compiled = compiled(&cluster);
    let server = read(
        &compiled,
        "test/hosts/node-1/config/pg-1/postgresql/postgresql.conf",
    );
    for line in [
        "shared_buffers = '8192MB'",
        "effective_cache_size = '24576MB'",
        "max_wal_size = '20480MB'",
    ] {
        assert!(server.contains(line), "{server}");
    }
    let memory = |target| {
        compiled.plans[target]
            .workload(&name!("logs"))
            .unwrap()
            .resources
            .memory
    };
    assert_eq!(
        [memory("hosts"), memory("local")],
        [size!("32GiB"), size!("4GiB")]
    );
}
