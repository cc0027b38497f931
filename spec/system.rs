//! The example system: the same components in every layout, on whatever hosts a site has.

use lurus::prelude::*;
use lurus::product::backups::BackupsRef;
use lurus::product::clickhouse::ClickHouseRef;
use lurus::product::grafana::GrafanaRef;
use lurus::product::nats::NatsRef;
use lurus::product::pgbouncer::PgBouncerRef;
use lurus::product::postgres::{PatroniRef, SqlEndpoint};
use lurus::product::prometheus::PrometheusRef;
use lurus::product::redis::RedisClusterRef;
use lurus::product::service::ServiceRef;

use crate::inventory::{alert_rules, images};

/// Which hosts of a site run what.
pub(crate) struct Layout<'a> {
    /// Applications, with their edge and connection pools.
    pub(crate) app: &'a [HostRef],
    /// PostgreSQL, and etcd for its leader election.
    pub(crate) database: &'a [HostRef],
    /// Redis.
    pub(crate) redis: &'a [HostRef],
    /// Memory for the data of one Redis member.
    pub(crate) redis_memory: Size,
    /// NATS.
    pub(crate) nats: &'a [HostRef],
    /// The monitoring stack: two hosts or more.
    pub(crate) monitoring: &'a [HostRef],
    /// The backup repository: a host with free disk space, and with as little live data as possible.
    pub(crate) backups: HostRef,
    /// Disk space for application logs.
    pub(crate) log_disk: Size,
    /// Memory of the log store.
    pub(crate) log_memory: Size,
    /// The data network. Components without a network of their own use it.
    pub(crate) data_network: NetworkRef,
    /// The application network.
    pub(crate) app_network: NetworkRef,
    /// The monitoring network.
    pub(crate) monitoring_network: NetworkRef,
}

/// The data layer, as applications refer to it.
struct Data {
    /// Only for clients whose driver is known to be safe with transaction pooling.
    pool: PgBouncerRef,
    /// For all other clients, through HAProxy.
    postgres: PatroniRef,
    redis: RedisClusterRef,
    nats: NatsRef,
    logs: ClickHouseRef,
}

/// The applications, as the edge refers to them.
struct Applications {
    gateway: ServiceRef,
    billing: ServiceRef,
    new_api: ServiceRef,
    log: ServiceRef,
    sync: ServiceRef,
}

impl Layout<'_> {
    /// Every host, each once.
    fn hosts(&self) -> Vec<HostRef> {
        let mut hosts = Vec::new();
        let groups = [
            self.app,
            self.database,
            self.redis,
            self.nats,
            self.monitoring,
        ];
        for host in groups.concat() {
            if !hosts.contains(&host) {
                hosts.push(host);
            }
        }
        hosts
    }

    /// Every host but these.
    fn besides(&self, these: &[HostRef]) -> Vec<HostRef> {
        let mut hosts = self.hosts();
        hosts.retain(|host| !these.contains(host));
        hosts
    }
}

/// The whole system. It survives the failure of any host or zone, except for its intended single points of failure.
pub(crate) fn describe(mut cluster: Cluster, layout: &Layout<'_>) -> Cluster {
    let data = data(&mut cluster, layout);
    let backups = backups(&mut cluster, layout, &data);
    let applications = applications(&mut cluster, layout, &data);
    edge(&mut cluster, layout, &applications);
    discovery(&mut cluster, layout);
    let monitoring = monitoring(&mut cluster, layout);
    // Hosts have no liveness probes: a hung instance gets no requests, and alerts fire until someone restarts it.
    cluster.omit(TargetFeature::Liveness, "hosts");
    // For programs outside the cluster, such as the end-to-end test.
    cluster.connection_files(&applications.gateway);
    cluster.connection_files(&applications.billing);
    cluster.connection_files(&applications.new_api);

    let claim = |loss: Loss| {
        loss.except(&applications.sync)
            .except(&data.logs)
            .except(&applications.log)
            .except(&backups)
            .except(&monitoring.federation)
            .except(&monitoring.grafana)
    };
    cluster
        .book(Language::English)
        .book(Language::Chinese)
        // Only the site's hosts and operators are on these networks, so requests to services and metrics may be plaintext.
        .trusts(layout.app_network)
        .trusts(layout.data_network)
        .trusts(layout.monitoring_network)
        .survives_within(claim(Loss::of(1).hosts()), "30s")
        .survives_within(claim(Loss::of(1).zones()), "30s")
        .recovers(
            Recovery::to(&backups)
                .of(&data.postgres)
                .losing("2m")
                .within("30m"),
        )
        .recovers(Recovery::to(&backups).losing("9h").within("30m").except(
            &data.logs,
            "logs of applications: whoever needs older ones has them elsewhere",
        ))
}

/// PostgreSQL, Redis, NATS, and the log store.
fn data(cluster: &mut Cluster, layout: &Layout<'_>) -> Data {
    let (postgres, pool) = postgres(cluster, layout);
    let redis = cluster.add(
        RedisCluster::new("redis")
            .stack("redis-cluster")
            .on(layout.redis)
            .shards(3)
            .replicas(1)
            .max_memory(layout.redis_memory),
    );
    let nats = cluster.add(
        Nats::new("nats")
            .stack("nats-cluster")
            .on(layout.nats)
            .stream(
                Stream::new("USAGE")
                    .subject("usage.>")
                    .subject("billing.usage")
                    .max_bytes("512MiB"),
            )
            .stream(
                Stream::new("EVENTS")
                    .subject("events.>")
                    .subject("log.write")
                    .max_bytes("512MiB"),
            ),
    );
    // `nats.url()` leads through it. On their own, clients take minutes to notice a lost server.
    let proxy = cluster.add(
        HaProxy::new("nats-proxy")
            .stack("nats-cluster")
            .on(layout.app)
            .nats(&nats, 4223)
            .stats_port(8405)
            .memory("128MiB"),
    );
    // Pods move between hosts, so they connect directly.
    cluster.omit(&proxy, "k3s");
    let logs = cluster.add(
        ClickHouse::new("clickhouse")
            .stack("monitoring")
            .network(layout.monitoring_network)
            .on(layout.monitoring.last())
            .database("lurus_logs")
            .retention("30d")
            .disk(layout.log_disk)
            .memory(layout.log_memory),
    );
    Data {
        pool,
        postgres,
        redis,
        nats,
        logs,
    }
}

/// PostgreSQL under Patroni, with HAProxy and PgBouncer on each application host.
fn postgres(cluster: &mut Cluster, layout: &Layout<'_>) -> (PatroniRef, PgBouncerRef) {
    let etcd = cluster.add(Etcd::new("etcd").stack("pg-ha").on(layout.database));
    let pg = cluster.add(
        Patroni::new("pg")
            .stack("pg-ha")
            .on(layout.database)
            .etcd(&etcd)
            .role("lurus")
            .database("lurus_billing")
            .database(SqlDatabase::new("lurus_provider").owner("provider"))
            // Tables that `lurus` creates there, or that are restored as its own, stay writable.
            .user(SqlUser::new("provider").writes("lurus_provider"))
            // Where `lurus` still owns that database, this lets its tables move to `provider` while both keep working.
            .user(SqlUser::new("lurus").member_of("provider")),
    );
    cluster.add(
        HaProxy::new("haproxy")
            .stack("pg-ha")
            .on(layout.app)
            .postgres(&pg),
    );
    let pool = cluster.add(
        PgBouncer::new("pgbouncer")
            .stack("pg-ha")
            .on(layout.app)
            .postgres(&pg)
            // new-api keeps more connections open than the server has.
            .session_mode(false)
            // The rest of each host's connections is for the services that bypass it.
            .direct_connections(24)
            .read_pool_size(1),
    );
    (pg, pool)
}

/// Backups of all data that cannot be recreated. Logs have their own retention, and the rest is rebuilt automatically.
fn backups(cluster: &mut Cluster, layout: &Layout<'_>, data: &Data) -> BackupsRef {
    cluster.add(
        Backups::new("backups")
            .on([layout.backups])
            .of(&data.postgres)
            .of(&data.redis)
            .of(&data.nats)
            .disk("20GiB")
            .data("512MiB")
            .changes("512MiB")
            .passphrase_stored("the safe of the operations team"),
    )
}

/// Makes `root` the owner of an instance of new-api, with the password of its secret, and checks the result.
const NEW_API_SETUP: &str = r#"page=http://127.0.0.1:$PORT/api/setup; wget -q -O /dev/null --header "Content-Type: application/json" --post-data "{\"username\":\"root\",\"password\":\"$ROOT_PASSWORD\",\"confirmPassword\":\"$ROOT_PASSWORD\"}" $page; wget -q -O - $page | grep -q status.:true"#;

/// A service that runs its image's own command, or a placeholder as long as `spec/images.toml` has BusyBox for it.
fn real_or_placeholder(inventory: &Inventory, name: &'static str, image: ImageRef) -> Service {
    let service = Service::new(name, image);
    match inventory.image(image.name()) {
        Some(pin) if pin.written.repository() == "busybox" => service
            .file("/app/placeholder.sh", include_str!("placeholder.sh"))
            .writes_programs("/tmp")
            .command(["sh", "/app/placeholder.sh"]),
        _ => service,
    }
}

/// The connection string of a database, with the login of its owner. Only billing gets that of `lurus`.
fn dsn(server: SqlEndpoint, database: &'static str) -> Value {
    match database {
        "lurus_billing" => server.dsn(database),
        _ => server.user("provider").dsn(database),
    }
}

/// The services, each on every application host.
fn applications(cluster: &mut Cluster, layout: &Layout<'_>, data: &Data) -> Applications {
    let inventory = cluster.inventory.clone();
    let service = |name: &'static str, image, port: u16, database: &'static str| {
        real_or_placeholder(&inventory, name, image)
            .stack("app-cluster")
            .network(layout.app_network)
            .on(layout.app)
            // Their images set no user, and pods may not run as root.
            .user(10001)
            .port("http", port)
            .env("PORT", Own::port("http"))
            // Not through PgBouncer, whose transaction pooling gives lib/pq errors.
            .env("PG_DSN", dsn(data.postgres.primary(), database))
            .env("PG_REPLICA_DSN", dsn(data.postgres.replica(), database))
            // Give `SetMaxOpenConns` these numbers: database/sql has no limit of its own.
            .pool(data.postgres.primary(), 4)
            .pool(data.postgres.replica(), 2)
            // go-redis keeps the claimed 30 s only with the settings of docs/failover.md#redis-cluster.
            .env("REDIS_ADDRS", data.redis.addresses())
            .env("REDIS_PASSWORD", data.redis.password())
            .env("REDIS_TLS", data.redis.tls())
            .env("NATS_URL", data.nats.url())
            // The CA of all stores. Go trusts it in addition to the public ones in /etc/ssl/certs.
            .env("SSL_CERT_FILE", data.nats.ca_file())
            .readiness(Check::http("/health"))
            .liveness(Check::tcp())
            .probe_with(ProbeTool::Wget)
            .metrics("/metrics")
            .memory("256MiB")
    };
    let provider = cluster.add(
        service("provider", images::PROVIDER, 18110, "lurus_provider").reaches("0.0.0.0/0", 443),
    );
    let billing = cluster.add(service("billing", images::BILLING, 18120, "lurus_billing"));
    let gateway = cluster.add(
        service("gateway", images::GATEWAY, 18100, "lurus_provider")
            .replicas(2)
            .file("/app/configs/config.yaml", include_str!("gateway.yaml"))
            .fill("@PROVIDER@", provider.url())
            .fill("@BILLING@", billing.url())
            // It calls model APIs anywhere on the internet.
            .reaches("0.0.0.0/0", 443)
            // A model may take minutes to answer.
            .timeout("300s"),
    );
    let log = cluster.add(
        service("log", images::LOG, 18130, "lurus_provider")
            .env("CLICKHOUSE_DSN", data.logs.dsn())
            // For the tables that its migrations create.
            .env("CLICKHOUSE_OWNER_DSN", data.logs.owner("lurus_logs").dsn()),
    );
    let sync = cluster.add(service("sync", images::SYNC, 18140, "lurus_provider").singleton());
    // It does not support Redis Cluster, and a single Redis would be a single point of failure, so it caches in memory.
    let new_api = cluster.add(
        Service::new("new-api", images::NEW_API)
            .stack("app-cluster")
            .network(layout.app_network)
            .on(layout.app)
            // Otherwise it exits, because it cannot create its log folder in the read-only `/data`. The image runs it as root.
            .command(["--log-dir="])
            .user(1000)
            .port("http", 3000)
            .env("PORT", Own::port("http"))
            // Its driver is pgx with the simple protocol, which transaction pooling does not harm.
            .env("SQL_DSN", dsn(data.pool.primary(), "lurus_provider"))
            .env("NODE_TYPE", Own::first_else("master", "slave"))
            // Without the first, an instance never sees settings that were changed through another one.
            .env("MEMORY_CACHE_ENABLED", "true")
            .env("SYNC_FREQUENCY", "60")
            // By default it opens up to 1,000, which is all that PgBouncer admits.
            .env("SQL_MAX_OPEN_CONNS", "50")
            .env("SQL_MAX_IDLE_CONNS", "10")
            .pool(data.pool.primary(), 50)
            .env("SESSION_COOKIE_SECURE", "true")
            .env("SESSION_COOKIE_TRUSTED_URL", "https://api.lurus.cn")
            // As long as a request may take. By default it cuts streams 120 s after SIGTERM.
            .env("SHUTDOWN_TIMEOUT_SECONDS", "300")
            .secret("SESSION_SECRET", "session-secret")
            .secret("CRYPTO_SECRET", "crypto-secret")
            // The first caller becomes its root user. Each instance records that separately.
            .secret("ROOT_PASSWORD", "root-password")
            .setup(["sh", "-c", NEW_API_SETUP])
            // It calls model APIs anywhere on the internet. Releases up to 0.6 also fetch word lists at startup, and exit without them.
            .reaches("0.0.0.0/0", 443)
            .speaks(RedisClient::Single)
            .readiness(Check::http("/api/status"))
            .probe_with(ProbeTool::Wget)
            .timeout("300s")
            .memory("512MiB"),
    );
    Applications {
        gateway,
        billing,
        new_api,
        log,
        sync,
    }
}

/// The edge: both domain names on every application host, and a virtual IP address that moves to a healthy one.
fn edge(cluster: &mut Cluster, layout: &Layout<'_>, applications: &Applications) {
    let caddy = cluster.add(
        Caddy::new("caddy")
            .stack("edge")
            .network(layout.app_network)
            .on(layout.app)
            .with(Route::new("/", applications.gateway.http()).streaming()),
    );
    // Besides `/v1/`, the gateway serves `/v1beta/`, `/responses` and `/chat/completions`.
    let gateway = Route::new("/", caddy.http()).streaming();
    // Codes for sign-up and password reset exist only in the memory of the instance that sent them.
    let new_api = Route::new("/", applications.new_api.http()).sticky();
    let nginx = cluster.add(
        Nginx::new("nginx")
            .stack("edge")
            .network(layout.app_network)
            .on(layout.app)
            .certificate(Certificate::new("lurus-cn").covers("*.lurus.cn"))
            // A request is kept until the model answers, so a few large ones would fill the memory.
            .serves(VirtualHost::new("api.lurus.cn").with(new_api))
            .serves(VirtualHost::new("ai.lurus.cn").with(gateway)),
    );
    let vip = cluster.add(
        Vip::new("vip", ip!("10.0.0.100"))
            .network(layout.app_network)
            .on(layout.app)
            .leads_to(&nginx)
            .interface("eth0"),
    );
    // Local Docker has no virtual IP address, and on K3S every host routes to the pods.
    cluster.omit(&vip, "local").omit(&vip, "k3s");
}

/// The service catalogue, with the health of each instance. Nothing depends on it.
fn discovery(cluster: &mut Cluster, layout: &Layout<'_>) {
    let consul = cluster.add(
        Consul::new("consul")
            .on(layout.nats)
            .agents(layout.besides(layout.nats))
            .may_be_lost("agents register all instances again, and nothing uses the KV store")
            .ui(),
    );
    // Kubernetes has its own service discovery.
    cluster.omit(&consul, "k3s");
}

/// Monitoring components that nothing else depends on.
struct Monitoring {
    federation: PrometheusRef,
    grafana: GrafanaRef,
}

/// Two Prometheus servers, a third for long-term storage, Alertmanager and Grafana. Exporters are added automatically.
fn monitoring(cluster: &mut Cluster, layout: &Layout<'_>) -> Monitoring {
    let stack = "monitoring";
    cluster.add(
        NodeExporter::new("node-exporter")
            .stack(stack)
            .network(layout.monitoring_network)
            .on(layout.hosts()),
    );
    let alertmanager = cluster.add(
        Alertmanager::new("alertmanager")
            .stack(stack)
            .network(layout.monitoring_network)
            .on(layout.monitoring),
    );
    let prometheus = cluster.add(
        Prometheus::new("prometheus")
            .stack(stack)
            .network(layout.monitoring_network)
            .on(layout.monitoring.take(2))
            .alertmanager(&alertmanager)
            .rule_files(alert_rules())
            .retention("15d")
            .disk("10GiB"),
    );
    let grafana = cluster.add(
        Grafana::new("grafana")
            .stack(stack)
            .network(layout.monitoring_network)
            .on(layout.monitoring.last())
            // Port 3000 is new-api's.
            .port(3001)
            // Grafana 12 can outgrow the default once dashboards are in use.
            .memory("1GiB")
            .may_be_lost("its dashboards and datasources are described")
            .datasource(&prometheus),
    );
    let federation = cluster.add(
        Prometheus::new("federation")
            .stack(stack)
            .network(layout.monitoring_network)
            .on(layout.monitoring.last())
            .port(9091)
            .federating(&prometheus)
            .retention("180d")
            .disk("10GiB"),
    );
    Monitoring {
        federation,
        grafana,
    }
}
