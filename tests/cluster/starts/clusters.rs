//! Small clusters, with the images of `spec/images.toml`. `tests/variants` includes this file too.

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;
use lurus_spec::product::postgres::SqlEndpoint;
use lurus_spec::product::prometheus::PrometheusRef;

pub(super) const NODE_1: HostRef = HostRef::new("node-1");
pub(super) const NODES: [HostRef; 3] = [NODE_1, HostRef::new("node-2"), HostRef::new("node-3")];
pub(super) const BUSYBOX: ImageRef = ImageRef::new("busybox");

/// The host name in `provider.yml`.
pub(super) const PROVIDER: &str = "provider.test";

const ONE: [HostRef; 1] = [NODE_1];
const LAN: NetworkRef = NetworkRef::new("lan");
const DATABASE: &str = "orders";

/// Patroni with its proxies, Redis, NATS, and backups of all three.
pub(super) fn stores() -> Cluster {
    let (mut cluster, _) = monitored("stores");
    let etcd = cluster.add(Etcd::new("etcd").on(ONE));
    let pg = cluster.add(Patroni::new("pg").on(ONE).etcd(&etcd).database(DATABASE));
    cluster.add(HaProxy::new("haproxy").on(ONE).postgres(&pg));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(ONE).postgres(&pg));
    cluster.add(sql_client(&pool.primary(), &pool.replica()));
    let cache = cluster.add(Redis::new("cache").on(ONE).max_memory("64MiB"));
    let events = Stream::new("EVENTS").subject("events.>").max_bytes("64MiB");
    let nats = cluster.add(Nats::new("nats").on(ONE).stream(events.replicas(1)));
    cluster.add(backups(NODE_1).of(&pg).of(&cache).of(&nats));
    cluster
}

pub(super) fn streaming() -> Cluster {
    let (mut cluster, _) = monitored("streaming");
    let pg = cluster.add(Streaming::new("pg").on(ONE).database(DATABASE));
    cluster.add(HaProxy::new("haproxy").on(ONE).postgres(&pg));
    cluster.add(sql_client(&pg.primary(), &pg.replica()));
    cluster
}

pub(super) fn citus(hosts: usize, workers: u32, replicas: u32) -> Cluster {
    let (mut cluster, _) = monitored("citus");
    let etcd = cluster.add(Etcd::new("etcd").on(ONE));
    let pg = Citus::new("pg")
        .on(NODES.into_iter().take(hosts))
        .etcd(&etcd);
    let pg = cluster.add(pg.workers(workers).replicas(replicas).database(DATABASE));
    cluster.add(HaProxy::new("haproxy").on(ONE).postgres(&pg));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(ONE).postgres(&pg));
    cluster.add(sql_client(&pool.primary(), &pool.replica()));
    cluster
}

pub(super) fn managed() -> Cluster {
    let (mut cluster, _) = monitored("managed");
    let pg = ManagedPostgres::new("pg").host(PROVIDER).verify(false);
    let pg = cluster.add(pg.role("app").database(DATABASE));
    cluster.add(sql_client(&pg.primary(), &pg.replica()));
    cluster
}

pub(super) fn redis_cluster(hosts: usize, shards: u32, replicas: u32) -> Cluster {
    let (mut cluster, _) = monitored("redis-cluster");
    let redis = RedisCluster::new("redis").on(NODES.into_iter().take(hosts));
    cluster.add(redis.shards(shards).replicas(replicas).max_memory("64MiB"));
    cluster
}

pub(super) fn consul() -> Cluster {
    let (mut cluster, _) = monitored("consul");
    cluster.add(Consul::new("consul").on(ONE));
    cluster
}

pub(super) fn clickhouse() -> Cluster {
    let (mut cluster, _) = monitored("clickhouse");
    cluster.add(ClickHouse::new("clickhouse").on(ONE).disk("10GiB"));
    cluster
}

/// Nginx and Caddy before a page and a WebSocket server, and the rest of the monitoring.
pub(super) fn edge() -> Cluster {
    // NATS has a listener for browsers. For the edge, it is an application like any other.
    const WEBSOCKET: &str = "websocket { port: 18100, no_tls: true }\n";
    let (mut cluster, prometheus) = monitored("edge");
    let live = cluster.add(
        Service::new("live", ImageRef::new("nats"))
            .on(ONE)
            .port("http", 18100)
            .file("/app/nats.conf", WEBSOCKET)
            .command(["nats-server", "--config", "/app/nats.conf"])
            .readiness(Check::tcp()),
    );
    let page = cluster.add(
        Service::new("page", BUSYBOX)
            .on(ONE)
            .port("http", 18110)
            .file("/www/index.html", "It runs.\n")
            .command(["busybox", "httpd", "-f", "-p", "18110", "-h", "/www"])
            .readiness(Check::http("/"))
            .setup(["wget", "-q", "-O", "/dev/null", "http://127.0.0.1:18110/"])
            .probe_with(ProbeTool::Wget),
    );
    let caddy = cluster.add(
        Caddy::new("caddy")
            .on(ONE)
            .with(Route::new("/live/", live.http()))
            .with(Route::new("/", page.http())),
    );
    let nginx = cluster.add(
        Nginx::new("nginx")
            .on(ONE)
            .certificate(Certificate::new("web").covers("www.example.com"))
            .serves(VirtualHost::new("www.example.com").route("/", caddy.http())),
    );
    let vip = Vip::new("vip", ip!("10.0.1.100")).on(ONE).interface("eth0");
    let vip = cluster.add(vip.leads_to(&nginx));
    cluster.omit(&vip, "local");
    cluster.add(NodeExporter::new("node-exporter").on(ONE));
    cluster.add(Grafana::new("grafana").on(ONE).datasource(&prometheus));
    cluster
}

pub(super) fn before_switchover() -> Cluster {
    with_standbys(NODES[0])
}

pub(super) fn after_switchover() -> Cluster {
    with_standbys(NODES[1])
}

/// A primary on this host, standbys on the others, and backups.
fn with_standbys(primary: HostRef) -> Cluster {
    let mut cluster = empty("switchover").disposable();
    let pg = cluster.add(
        Streaming::new("pg")
            .on(NODES)
            .primary(primary)
            .database(DATABASE),
    );
    cluster.add(
        HaProxy::new("haproxy")
            .on([NODES[0], NODES[1]])
            .postgres(&pg),
    );
    let backups = cluster.add(backups(NODES[2]).of(&pg));
    cluster.recovers(Recovery::to(&backups).losing("1m").within("30m"))
}

fn backups(host: HostRef) -> Backups {
    Backups::new("backups")
        .on([host])
        .disk("20GiB")
        .data("512MiB")
        .changes("512MiB")
        .passphrase_stored("the files of the test")
}

/// An application that has `psql`, and the connection strings that Lurus gives it.
fn sql_client(primary: &SqlEndpoint, replica: &SqlEndpoint) -> Service {
    Service::new("client", ImageRef::new("postgres"))
        .on(ONE)
        .anonymous_volume("/var/lib/postgresql/data")
        .user(999)
        .command(["sleep", "infinity"])
        .env("PG_DSN", primary.dsn(DATABASE))
        .env("PG_REPLICA_DSN", replica.dsn(DATABASE))
}

/// Production without failover, with only Prometheus and Alertmanager so far.
fn monitored(name: &'static str) -> (Cluster, PrometheusRef) {
    let mut cluster = empty(name).without_failover();
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(ONE));
    let prometheus = Prometheus::new("prometheus")
        .on(ONE)
        .alertmanager(&alertmanager);
    let prometheus = cluster.add(prometheus);
    (cluster, prometheus)
}

pub(super) fn empty(name: &'static str) -> Cluster {
    let network = Network::new(name!("lan"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"));
    let addresses = [ip!("10.0.1.11"), ip!("10.0.1.12"), ip!("10.0.1.13")];
    let hosts = NODES.into_iter().zip(addresses).map(|(node, address)| {
        Host::new(node.host_name(), 4, size!("16GiB"), size!("200GiB"))
            .at(name!("lan"), address)
            .disk_kind(DiskKind::Ssd)
    });
    let lines = include_str!("../../../spec/images.toml").lines();
    let pins = lines.filter_map(|line| {
        let (name, image) = line.split_once(" = ")?;
        Some(ImagePin::new(
            name.parse().ok()?,
            image.trim_matches('"').parse().ok()?,
        ))
    });
    let pins = pins.chain([ImagePin::new(name!("busybox"), image!("busybox:1.37.0"))]);
    let inventory = Inventory::new(vec![network], hosts.collect(), pins.collect());
    Cluster::new(name, inventory)
        .network(LAN)
        .trusts(LAN)
        .encryption(Encryption::Off)
        .book(Language::English)
        .may_be_lost("only tests write to it")
}
