//! The cluster of `tests/cluster/local/changes.sh`, as it is described in each stage.

use std::collections::BTreeMap;

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;

/// The variable that makes this program `cargo xtask`. It has the index of the stage that is described.
pub(crate) const STAGE_VARIABLE: &str = "LURUS_E2E_STAGE";

const CLUSTER: &str = "e2e-life";

/// The major versions are last, because all later stages would need their images.
const STAGES: [StageConfig; 6] = [
    INITIAL_STAGE,
    REPORTS_STAGE,
    SCALED_UP_STAGE,
    DRAINED_STAGE,
    SCALED_DOWN_STAGE,
    NEXT,
];

/// The cluster, as it is described in the current stage.
pub(crate) fn clusters() -> Vec<Cluster> {
    let index = std::env::var(STAGE_VARIABLE).unwrap_or_default();
    let index: usize = index.parse().expect("the test sets the stage");
    vec![cluster(&STAGES[index])]
}

/// What differs between the stages.
struct StageConfig {
    /// Whether there are reports, with a database and users of their own.
    has_reports: bool,
    /// Whether there is a guest, who reads the orders.
    has_guest: bool,
    /// How much the stream may hold.
    stream_capacity: &'static str,
    /// Members of etcd.
    etcd_members: usize,
    /// Members of PostgreSQL.
    postgres_members: usize,
    /// Shards of Redis beyond the first three.
    extra_shards: usize,
    /// Shards of Redis that give their keys away.
    drained_shards: u32,
    /// The end of the names of the images that take the place of others.
    image_suffix: &'static str,
}

const INITIAL_STAGE: StageConfig = StageConfig {
    has_reports: false,
    has_guest: false,
    stream_capacity: "64MiB",
    etcd_members: 3,
    postgres_members: 2,
    extra_shards: 0,
    drained_shards: 0,
    image_suffix: "",
};
const REPORTS_STAGE: StageConfig = StageConfig {
    has_reports: true,
    has_guest: true,
    stream_capacity: "128MiB",
    ..INITIAL_STAGE
};
const SCALED_UP_STAGE: StageConfig = StageConfig {
    has_guest: false,
    etcd_members: 5,
    postgres_members: 3,
    extra_shards: 3,
    ..REPORTS_STAGE
};
const DRAINED_STAGE: StageConfig = StageConfig {
    drained_shards: 3,
    ..SCALED_UP_STAGE
};
const SCALED_DOWN_STAGE: StageConfig = StageConfig {
    extra_shards: 0,
    drained_shards: 0,
    ..DRAINED_STAGE
};
const NEXT: StageConfig = StageConfig {
    image_suffix: "-next",
    ..SCALED_DOWN_STAGE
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
fn first_hosts(count: usize) -> impl Iterator<Item = HostRef> {
    NODES.into_iter().take(count)
}

fn cluster(shape: &StageConfig) -> Cluster {
    let mut cluster = Cluster::new(CLUSTER, inventory(shape.image_suffix))
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
        .may_be_lost("only tests write to it");
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(first_hosts(shape.etcd_members)));
    let mut postgres = Patroni::new("pg")
        .on(first_hosts(shape.postgres_members))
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
    cluster.add(
        HaProxy::new("haproxy")
            .on(first_hosts(2))
            .postgres(&postgres),
    );
    let pool = cluster.add(
        PgBouncer::new("pgbouncer")
            .on(first_hosts(1))
            .postgres(&postgres),
    );
    let mut redis = RedisCluster::new("redis")
        .on(first_hosts(3))
        .max_memory("64MiB")
        .further_shards(NODES.into_iter().skip(3).take(shape.extra_shards));
    if shape.drained_shards > 0 {
        redis = redis.emptied(shape.drained_shards);
    }
    let redis = cluster.add(redis);
    let events = Stream::new("EVENTS")
        .subject("events.>")
        .max_bytes(shape.stream_capacity);
    let nats = cluster.add(Nats::new("nats").on(first_hosts(3)).stream(events));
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
        .on(first_hosts(1))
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
