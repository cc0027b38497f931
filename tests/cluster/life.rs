//! The cluster of `tests/cluster/local/changes.sh`, as it is described in each stage.

use std::collections::BTreeMap;

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;

/// The variable that makes this program `cargo xtask`. It has the index of the stage that is described.
pub(crate) const STAGE: &str = "LURUS_E2E_STAGE";

const CLUSTER: &str = "e2e-life";

/// The major versions are last, because all later stages would need their images.
const STAGES: [Shape; 6] = [FIRST, REPORTS, MORE, EMPTIED, FEWER, NEXT];

/// The cluster, as it is described in the current stage.
pub(crate) fn clusters() -> Vec<Cluster> {
    let index = std::env::var(STAGE).unwrap_or_default();
    let index: usize = index.parse().expect("the test sets the stage");
    vec![cluster(&STAGES[index])]
}

/// What differs between the stages.
struct Shape {
    /// Whether there are reports, with a database and users of their own.
    has_reports: bool,
    /// Whether there is a guest, who reads the orders.
    has_guest: bool,
    /// How much the stream may hold.
    capacity: &'static str,
    /// Members of etcd.
    etcd: usize,
    /// Members of PostgreSQL.
    postgres: usize,
    /// Shards of Redis beyond the first three.
    further: usize,
    /// Shards of Redis that give their keys away.
    emptied: u32,
    /// The end of the names of the images that take the place of others.
    images: &'static str,
}

const FIRST: Shape = Shape {
    has_reports: false,
    has_guest: false,
    capacity: "64MiB",
    etcd: 3,
    postgres: 2,
    further: 0,
    emptied: 0,
    images: "",
};
const REPORTS: Shape = Shape {
    has_reports: true,
    has_guest: true,
    capacity: "128MiB",
    ..FIRST
};
const MORE: Shape = Shape {
    has_guest: false,
    etcd: 5,
    postgres: 3,
    further: 3,
    ..REPORTS
};
const EMPTIED: Shape = Shape { emptied: 3, ..MORE };
const FEWER: Shape = Shape {
    further: 0,
    emptied: 0,
    ..EMPTIED
};
const NEXT: Shape = Shape {
    images: "-next",
    ..FEWER
};

const NODES: [HostRef; 6] = [
    HostRef::new("node-1"),
    HostRef::new("node-2"),
    HostRef::new("node-3"),
    HostRef::new("node-4"),
    HostRef::new("node-5"),
    HostRef::new("node-6"),
];
const DATA: NetworkRef = NetworkRef::new("data");

/// The first hosts.
fn first(count: usize) -> impl Iterator<Item = HostRef> {
    NODES.into_iter().take(count)
}

fn cluster(shape: &Shape) -> Cluster {
    let mut cluster = Cluster::new(CLUSTER, inventory(shape.images))
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
        .may_be_lost("only tests write to it");
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(first(shape.etcd)));
    let mut postgres = Patroni::new("pg")
        .on(first(shape.postgres))
        .etcd(&etcd)
        // Whoever changes members one after the other waits for three loops after each.
        .loop_wait("2s")
        .role("app")
        .database("orders");
    if shape.has_reports {
        postgres = postgres
            .database(
                SqlDatabase::new("reports")
                    .owner("reporting")
                    .extension("pgcrypto"),
            )
            .user(SqlUser::new("reporting").writes("reports"))
            .user(SqlUser::new("auditor").reads("orders"))
            .database(SqlDatabase::new("letters").encoding("LATIN1"))
            .user(SqlUser::group("staff").reads_schema("orders", "books"))
            .user(
                SqlUser::new("clerk")
                    .member_of("staff")
                    .connections(20)
                    .until("2099-12-31"),
            )
            .parameter("work_mem", "16MB")
            // The server reads this one only when it starts.
            .parameter("max_files_per_process", 2000);
    }
    if shape.has_guest {
        postgres = postgres.user(SqlUser::new("guest").reads("orders"));
    }
    let postgres = cluster.add(postgres);
    cluster.add(HaProxy::new("haproxy").on(first(2)).postgres(&postgres));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(first(1)).postgres(&postgres));
    let mut redis = RedisCluster::new("redis")
        .on(first(3))
        .max_memory("64MiB")
        .further_shards(NODES.into_iter().skip(3).take(shape.further));
    if shape.emptied > 0 {
        redis = redis.emptied(shape.emptied);
    }
    let redis = cluster.add(redis);
    let events = Stream::new("EVENTS")
        .subject("events.>")
        .max_bytes(shape.capacity);
    let nats = cluster.add(Nats::new("nats").on(first(3)).stream(events));
    cluster.add(
        application("shop", 18100)
            .env("PG_DSN", pool.primary().dsn("orders"))
            .env("PG_REPLICA_DSN", pool.replica().dsn("orders"))
            .env("REDIS_ADDRS", redis.addresses())
            .env("REDIS_PASSWORD", redis.password())
            .env("NATS_URL", nats.url()),
    );
    if shape.has_reports {
        let auditor = pool.replica().user("auditor");
        cluster.add(
            application("reports", 18110)
                .env("PG_DSN", pool.primary().user("reporting").dsn("reports"))
                .env("PG_REPLICA_DSN", auditor.dsn("orders")),
        );
    }
    cluster
}

/// An application that is only ready while it reaches everything that its variables name.
fn application(name: &'static str, port: u16) -> Service {
    Service::new(name, ImageRef::new("gateway"))
        .on(first(1))
        .port("http", port)
        .env("PORT", Own::port("http"))
        .readiness(Check::http("/readyz"))
        .probe_with(ProbeTool::Wget)
}

/// Six hosts on one network, and the images of `life.toml`. Those whose names end like this take the place of others.
fn inventory(ending: &str) -> Inventory {
    let network = Network::new(name!("data"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"));
    let addresses = [
        ip!("10.0.1.11"),
        ip!("10.0.1.12"),
        ip!("10.0.1.13"),
        ip!("10.0.1.14"),
        ip!("10.0.1.15"),
        ip!("10.0.1.16"),
    ];
    let hosts = NODES.into_iter().zip(addresses).map(|(node, address)| {
        let name = node.name().parse().expect("the name of a host");
        Host::new(name, 4, size!("16GiB"), size!("100GiB"))
            .at(name!("data"), address)
            .disk_kind(DiskKind::Ssd)
    });
    let lines = include_str!("life.toml").lines();
    let all = lines.filter_map(|line| line.split_once(" = "));
    let all: BTreeMap<&str, &str> = all.collect();
    let names = all.keys().filter(|name| !name.ends_with("-next"));
    let images = names.map(|name| {
        let image = all.get(format!("{name}{ending}").as_str());
        let image = image.unwrap_or(&all[name]).trim_matches('"');
        let name = name.parse().expect("the name of an image");
        ImagePin::new(name, image.parse().expect("an image"))
    });
    Inventory::new(vec![network], hosts.collect(), images.collect())
}

#[test]
fn every_stage_passes_every_check() {
    for shape in &STAGES {
        lurus_spec::compile(&cluster(shape)).unwrap();
    }
}
