//! Two small clusters in stages, for the scripts beside this file, which bring hosts to each stage with `rollout`.
//!
//! In: a stage, in the variable `STAGE`: a number for `run.sh`, or a state of encryption for `encryption.sh`. Out: the commands, which
//! know one cluster as it is described then.

mod probes;

use std::process::ExitCode;

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;

const NODES: [HostRef; 5] = [
    HostRef::new("node-1"),
    HostRef::new("node-2"),
    HostRef::new("node-3"),
    HostRef::new("node-4"),
    HostRef::new("node-5"),
];
const LAN: NetworkRef = NetworkRef::new("lan");

/// The images that a new repository has, and those of further stores.
const IMAGES: &str = concat!(
    include_str!("../../../xtask/lurus/template/spec/images.toml"),
    "nats = \"nats:2.15.4-alpine\"\npgbouncer = \"edoburu/pgbouncer:v1.26.1-p0\"\n",
    "consul = \"hashicorp/consul:2.1.0\"\nclickhouse = \"clickhouse/clickhouse-server:26.8.36.3-alpine\"\n",
);

fn main() -> ExitCode {
    lurus::run(|| vec![cluster().may_be_lost("only tests write to it")])
}

fn cluster() -> Cluster {
    let stage = std::env::var("STAGE").unwrap_or_default();
    if let Some(state) = Encryption::named(&stage) {
        return stores().encryption(state);
    }
    if let Some(store) = stage.strip_prefix("probes-") {
        return probes::cluster(store);
    }
    if let Some(stage) = stage.strip_prefix("pods-") {
        return pods(stage);
    }
    let stage: usize = stage.parse().unwrap_or_default();
    // `releases/ffced69d.tar.gz` has what that release made of stage 0.
    // First a setting, and then another image.
    let haproxy = if stage < 2 {
        "haproxy:2.8.27-alpine"
    } else {
        ""
    };
    let on = || NODES.into_iter().take(3);

    let mut cluster = Cluster::new("fresh", inventory(5, haproxy))
        .network(LAN)
        .trusts(LAN)
        .encryption(Encryption::Off);
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(on()));
    // `run.sh` tests an ordinary rollout, so etcd stays as in the first pass of an upgrade. `encryption.sh` takes the other passes.
    cluster.is_variant = true;
    cluster.accept("L0709", "only the test reaches it");
    cluster.encryption_of(&etcd, Encryption::Off);
    let mut postgres = Patroni::new("pg")
        .on(on())
        .etcd(&etcd)
        .database("app")
        .loop_wait("2s");
    if stage > 0 {
        // The server reads both only when it starts, and all members have to agree about the second.
        postgres = postgres
            .parameter("max_files_per_process", 2000)
            .parameter("max_worker_processes", 12);
    }
    let postgres = cluster.add(with_source(postgres));
    cluster.add(HaProxy::new("haproxy").on(on()).postgres(&postgres));
    cluster.add(Prometheus::new("prometheus").on(on().take(1)));
    if std::env::var_os("MIGRATION").is_some() {
        let migrate = r#"psql "$DATABASE_URL" -c "CREATE TABLE migrated ()""#;
        cluster.add(
            Service::new("web", ImageRef::new("postgres"))
                .anonymous_volume("/var/lib/postgresql/data")
                .on(on().take(2))
                .user(999)
                .command(["sleep", "infinity"])
                .env("DATABASE_URL", postgres.primary().dsn("shop"))
                .migrate(["sh", "-c", migrate]),
        );
    }
    cluster
}

/// The stores on three hosts, open to a client on the fourth. `releases/6f1c9440.tar.gz` has what that release made of it,
/// and `releases/ffced69d-tls.tar.gz` what that one made with `Encryption::Required`.
fn stores() -> Cluster {
    let on = || NODES.into_iter().take(3);
    let mut cluster = Cluster::new("stores", inventory(4, ""))
        .operators(cidr!("10.0.9.14/32"))
        .network(LAN)
        .trusts(LAN);
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(on()));
    // A rollout waits for three loops after each member.
    let postgres = Patroni::new("pg").on(on()).etcd(&etcd).loop_wait("2s");
    let postgres = cluster.add(postgres.database("app"));
    cluster.add(HaProxy::new("haproxy").on(on()).postgres(&postgres));
    cluster.add(PgBouncer::new("pgbouncer").on(on()).postgres(&postgres));
    cluster.add(RedisCluster::new("redis").on(on()).shards(3).replicas(1));
    let stream = Stream::new("WRITES").subject("writes").max_bytes("64MiB");
    cluster.add(Nats::new("nats").on(on()).stream(stream));
    cluster
}

/// The stores on Kubernetes: on three hosts, with other settings, on five, on three again, and encrypted.
fn pods(stage: &str) -> Cluster {
    let on = |count| NODES.into_iter().take(count);
    let mut cluster = Cluster::new("pods", inventory(5, ""))
        .network(LAN)
        .trusts(LAN)
        .target("k3s");
    if stage != "4" {
        cluster = cluster.encryption(Encryption::Off);
    }
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(on(3)));
    let mut postgres = Patroni::new("pg").on(on(3)).etcd(&etcd).loop_wait("2s");
    if stage != "0" {
        postgres = postgres
            .parameter("max_files_per_process", 2000)
            .parameter("max_worker_processes", 12);
    }
    let postgres = cluster.add(with_source(postgres.database("app")));
    cluster.add(HaProxy::new("haproxy").on(on(3)).postgres(&postgres));
    cluster.add(PgBouncer::new("pgbouncer").on(on(3)).postgres(&postgres));
    let redis = cluster.add(RedisCluster::new("redis").on(on(3)).shards(3).replicas(1));
    if std::env::var_os("WITH_BACKUPS").is_some() {
        let backups = Backups::new("backups").on([NODES[2]]).disk("30GiB");
        cluster.add(backups.of(&postgres).of(&redis).passphrase_stored("a safe"));
    }
    let stream = Stream::new("WRITES").subject("writes").max_bytes("64MiB");
    let servers = on(if stage == "2" { 5 } else { 3 });
    if let Ok(release) = std::env::var("RELEASE") {
        // The image has psql for the migration, and Perl for a server that dies at SIGTERM.
        let serve = r#"my $s = IO::Socket::INET->new(LocalPort => 8000, Listen => 50, ReuseAddr => 1); $SIG{PIPE} = "IGNORE"; while (my $c = $s->accept) { while (<$c>) { last if /^\s*$/ } print $c "HTTP/1.0 200 OK\r\n\r\n$ENV{RELEASE}\n" }"#;
        let migrate = r#"psql "$DATABASE_URL" -c "CREATE TABLE IF NOT EXISTS release_$RELEASE ()""#;
        cluster.add(
            Service::new("web", ImageRef::new("postgres"))
                .anonymous_volume("/var/lib/postgresql/data")
                .on(on(2))
                .user(999)
                .port("http", 8000)
                .command(["perl", "-MIO::Socket::INET", "-e", serve])
                .env("RELEASE", release)
                .env("DATABASE_URL", postgres.primary().dsn("app"))
                .readiness(Check::http("/"))
                .migrate(["sh", "-c", migrate]),
        );
    }
    if std::env::var("WITHOUT_NATS").unwrap_or_default().is_empty() {
        cluster.add(Nats::new("nats").on(servers).stream(stream));
    }
    cluster
}

/// Adds the database of `move_in.sh`, if `SOURCE_URL` is set. It is `none` once the move has ended.
fn with_source(postgres: Patroni) -> Patroni {
    let Ok(url) = std::env::var("SOURCE_URL") else {
        return postgres;
    };
    let shop = SqlDatabase::new("shop").extension("pg_trgm");
    postgres.database(match std::env::var("SOURCE_CA") {
        _ if url == "none" => shop,
        Ok(ca) => shop.source(url).source_ca(ca),
        Err(_) => shop.source(url),
    })
}

/// So many hosts on one network. `haproxy` is an older image, or empty.
fn inventory(count: usize, haproxy: &str) -> Inventory {
    let network = Network::new(name!("lan"), cidr!("10.0.9.0/24"), ip!("10.0.9.1"));
    let addresses = [
        ip!("10.0.9.11"),
        ip!("10.0.9.12"),
        ip!("10.0.9.13"),
        ip!("10.0.9.14"),
        ip!("10.0.9.15"),
    ];
    let hosts = NODES
        .into_iter()
        .take(count)
        .zip(addresses)
        .map(|(node, address)| {
            let name = node.name().parse().expect("the name of a host");
            Host::new(name, 4, size!("16GiB"), size!("100GiB"))
                .at(name!("lan"), address)
                .disk_kind(DiskKind::Ssd)
        });
    let lines = IMAGES.lines().filter(|line| !line.starts_with('#'));
    let images = lines.filter_map(|line| line.split_once(" = "));
    let images = images.map(|(name, image)| {
        let image = match name {
            "haproxy" if !haproxy.is_empty() => haproxy,
            // Clusters that an earlier release has started keep their major version.
            "patroni" => "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1",
            "postgres" => "postgres:16.16-bookworm",
            _ => image.trim_matches('"'),
        };
        let name = name.parse().expect("the name of an image");
        ImagePin::new(name, image.parse().expect("an image"))
    });
    Inventory::new(vec![network], hosts.collect(), images.collect())
}
