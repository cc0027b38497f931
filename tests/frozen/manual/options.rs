//! One call of each entry of `docs/reference/options.md` and `inventory.md`.

use lurus::authoring::{EndpointRef, Rule};
use lurus::prelude::*;
use shop::inventory::{self, images, production, production::networks};

fn components(hosts: &[HostRef]) {
    let on = || hosts.iter().copied();
    let mut cluster = Cluster::new("shop", production::inventory());
    let etcd = cluster.add(Etcd::new("etcd"));
    let pg = cluster.add(Patroni::new("pg"));
    let cache = cluster.add(Redis::new("cache"));
    let prometheus = cluster.add(Prometheus::new("prometheus"));
    let alertmanager = cluster.add(Alertmanager::new("alertmanager"));
    let events = cluster.add(Nats::new("events"));
    let edge = cluster.add(Nginx::new("edge"));
    let web = cluster.add(Service::new("web", images::WEB));

    Alertmanager::new("alertmanager")
        .receiver(Receiver::slack("oncall"))
        .group_wait("30s")
        .repeat_interval("4h")
        .retention("5d")
        .port(9093)
        .cluster_port(9094)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Backups::new("backups")
        .of(&pg)
        .disk("50GiB")
        .keep("14d")
        .data("1GiB")
        .changes("1GiB")
        .schedule("every 6h")
        .full("7d")
        .archives("1m")
        .restore_tests("sunday 05:00")
        .passphrase_stored("the safe of the operations team")
        .s3(Bucket::new("https://s3.example.com", "lurus-backups"))
        .offsite(Bucket::new("https://s3.example.com", "lurus-offsite"))
        .offsite_keep("30d")
        .offsite_months(12)
        .formerly_s3(Bucket::new("https://s3.example.com", "lurus-backups"))
        .survives_break_in()
        .archive_port(8433)
        .volumes_port(8434)
        .metrics_port(9854)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Caddy::new("caddy")
        .with(Route::new("/", web.http()))
        .domain("example.com")
        .redirect("www.shop.example.com", "shop.example.com")
        .deny("/admin")
        .behind("198.51.100.0/24")
        .proxy_protocol()
        .port(8080)
        .metrics_port(9180)
        .max_body("64MiB")
        .timeout("600s")
        .drain("600s")
        .log_errors_only()
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Citus::new("citus")
        .etcd(&etcd)
        .etcd_at("10.0.5.21:2379")
        .ttl("30s")
        .loop_wait("10s")
        .retry_timeout("10s")
        .synchronous(false)
        .synchronous_strict(true)
        .rest_port(8008)
        .shared_buffers("1GiB")
        .workers(2)
        .replicas(1)
        .database("main")
        .role("main")
        .user(SqlUser::new("reporting").reads("main"))
        .parameter("work_mem", "16MB")
        .max_connections(200)
        .memory_share("50% above 4GiB")
        .disk("200GiB")
        .disk_share("50% above 20GiB")
        .port(5432)
        .exporter_port(9187)
        .archive_port(8440)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    ClickHouse::new("clickhouse")
        .memory_share("25%")
        .database("analytics")
        .retention("30d")
        .disk("50GiB")
        .http_port(8123)
        .native_port(9000)
        .https_port(8443)
        .native_tls_port(9440)
        .metrics_port(9363)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Consul::new("consul")
        .agents(on().skip(3))
        .datacenter("main")
        .ui()
        .http_port(8500)
        .https_port(8501)
        .dns_port(8600)
        .server_port(8300)
        .gossip_port(8301)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Etcd::new("etcd")
        .client_port(2379)
        .peer_port(2380)
        .tls_peer_port(2382)
        .metrics_port(2381)
        .quota("2GiB")
        .compaction_retention("1h")
        .heartbeat("100ms")
        .election_timeout("1s")
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Grafana::new("grafana")
        .datasource(&prometheus)
        .dashboard("shop", include_str!("shop.json"))
        .port(3000)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    HaProxy::new("haproxy")
        .postgres(&pg)
        .balances(&web, "http", 8001)
        .redis(&cache, 6380)
        .nats(&events, 4223)
        .write_port(5000)
        .read_port(5001)
        .stats_port(8404)
        .max_connections(2000)
        .write_connections(3)
        .read_connections(3)
        .session_timeout("30m")
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    ManagedPostgres::new("managed-postgres")
        .host("example.com")
        .read_host("example.com")
        .port(5432)
        .database("main")
        .role("main")
        .user("main")
        .max_connections(100)
        .verify(false)
        .authorities("/data")
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Nats::new("nats")
        .client_port(4222)
        .route_port(6222)
        .monitor_port(8222)
        .exporter_port(7777)
        .max_memory_store("256MiB")
        .max_file_store("10GiB")
        .max_payload("1MiB")
        .sync_interval("always")
        .lame_duck("30s")
        .stream(Stream::new("ORDERS").subject("orders.>"))
        .bucket(KeyValue::new("sessions").ttl("1d"))
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Nginx::new("nginx")
        .serves(VirtualHost::new("shop.example.com").route("/", web.http()))
        .certificate(Certificate::new("shop").covers("*.example.com"))
        .acme(Certificate::new("shop").covers("shop.example.com"))
        .acme_directory("https://ca.example.com/directory")
        .acme_root("-----BEGIN CERTIFICATE-----…")
        .acme_port(8083)
        .http_port(80)
        .https_port(443)
        .status_port(8081)
        .max_body("64MiB")
        .timeout("600s")
        .drain("600s")
        .tries(2)
        .connections(8192)
        .client_requests(4096)
        .hsts("30s")
        .behind("198.51.100.0/24")
        .proxy_protocol()
        .underscores_in_headers()
        .compress()
        .buffer_on_disk()
        .access_log("32MiB")
        .log_errors_only()
        .workers(8)
        .directive("limit_req_zone $binary_remote_addr zone=logins:10m rate=5r/s;")
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    NodeExporter::new("node-exporter")
        .port(9100)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Patroni::new("patroni")
        .etcd(&etcd)
        .etcd_at("10.0.5.21:2379")
        .ttl("30s")
        .loop_wait("10s")
        .retry_timeout("10s")
        .synchronous(false)
        .synchronous_strict(true)
        .rest_port(8008)
        .shared_buffers("1GiB")
        .logical_slot("debezium", "main")
        .physical_slot("barman")
        .database("main")
        .role("main")
        .user(SqlUser::new("reporting").reads("main"))
        .parameter("work_mem", "16MB")
        .max_connections(200)
        .memory_share("50% above 4GiB")
        .disk("200GiB")
        .disk_share("50% above 20GiB")
        .port(5432)
        .exporter_port(9187)
        .archive_port(8432)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    PgBouncer::new("pgbouncer")
        .postgres(&pg)
        .port(6432)
        .max_clients(1000)
        .max_connections(3)
        .pool_size(3)
        .read_pool_size(3)
        .reserve(2)
        .direct_connections(4)
        .session_mode(true)
        .max_prepared_statements(200)
        .idle_timeout("10m")
        .wait_timeout("45s")
        .exporter_port(9127)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Prometheus::new("prometheus")
        .alertmanager(&alertmanager)
        .federating(&prometheus)
        .retention("15d")
        .disk("10GiB")
        .scrape_interval("15s")
        .scrape_timeout("10s")
        .rule_files(inventory::alert_rules())
        .runbooks("https://example.com")
        .port(9090)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Redis::new("redis")
        .max_memory("512MiB")
        .policy(Eviction::NoEviction)
        .append_sync(AppendSync::EverySecond)
        .directive("notify-keyspace-events Ex")
        .min_replicas(1)
        .port(6379)
        .tls_port(6389)
        .sentinel_port(26379)
        .exporter_port(9122)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    RedisCluster::new("redis-cluster")
        .shards(3)
        .replicas(1)
        .further_shards(on().skip(3))
        .emptied(0)
        .place(2, [hosts[2], hosts[0]])
        .max_memory("1GiB")
        .policy(Eviction::NoEviction)
        .append_sync(AppendSync::EverySecond)
        .directive("notify-keyspace-events Ex")
        .node_timeout("5s")
        .port(7001)
        .tls_port(7501)
        .exporter_port(9121)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Service::new("service", images::WEB)
        .port("http", 8000)
        .fixed_port("http", 8000)
        .public("smtp")
        .replicas(1)
        .singleton()
        .schedule("03:00")
        .command(["serve", "--verbose"])
        .setup(["shop", "create-owner"])
        .migrate(["python", "manage.py", "migrate"])
        .migrate_timeout("5m")
        .user(10001)
        .env("PG_DSN", pg.primary().dsn("billing"))
        .by_address()
        .file("/etc/worker/worker.toml", "threads = 4")
        .fill("@PASSWORD@", pg.primary().password())
        .secret("SESSION_SECRET", "session-secret")
        .speaks(RedisClient::Single)
        .readiness(Check::http("/readyz"))
        .liveness(Check::http("/livez"))
        .start_timeout("3m")
        .probe_with(ProbeTool::Wget)
        .probe_host("example.com")
        .metrics("/metrics")
        .series("shop 1.0", "shop_orders_total\tcounter\tcountry")
        .pool(pg.primary(), 20)
        .reaches("api.example.com", 443)
        .timeout("60s")
        .drain("30s")
        .stop_grace("30s")
        .open_files(16384)
        .volume("uploads", "/app/uploads", "10GiB")
        .instances_share_volumes()
        .shares(&web, "uploads", "/app/uploads")
        .writes("/data")
        .writes_up_to("/tmp", "200MiB")
        .writes_programs("/tmp")
        .writable_root()
        .shares_read_only(&web, "uploads", "/srv/uploads")
        .anonymous_volume("/app/cache")
        .host_path("/srv/fonts", "/app/fonts")
        .host_path_writable("/srv/inbox", "/app/inbox")
        .entrypoint(["/cron.sh"])
        .migrate_entrypoint(["python"])
        .own_init()
        .drops_to_user(33)
        .capabilities(["NET_RAW"])
        .allow_setuid()
        .extra_group(0)
        .hostname("mail.example.com")
        .pids_limit(200)
        .shared_memory("64MiB")
        .udp("calls")
        .probe_interval("5s")
        .probe_timeout("5s")
        .probe_retries(3)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Streaming::new("postgres-streaming")
        .primary(hosts[0])
        .database("main")
        .role("main")
        .user(SqlUser::new("reporting").reads("main"))
        .parameter("work_mem", "16MB")
        .max_connections(200)
        .memory_share("50% above 4GiB")
        .disk("200GiB")
        .disk_share("50% above 20GiB")
        .port(5432)
        .exporter_port(9187)
        .archive_port(8432)
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");

    Vip::new("vip", ip!("10.0.1.100"))
        .leads_to(&edge)
        .interface("eth0")
        .router(51)
        .external()
        .checked_from("10.0.1.0/24")
        .on(on().take(2))
        .network(networks::LAN)
        .stack("main")
        .image(images::WEB)
        .memory("1GiB")
        .open_to("10.9.0.0/16");
}

fn cluster(rules: &'static [Rule]) {
    let mut cluster = Cluster::new("name", production::inventory())
        .formerly("name")
        .prefix("word")
        .without_prefix()
        .book(Language::English)
        .book(Language::Chinese)
        .network(networks::LAN)
        .trusts(networks::LAN)
        .trusts_public(networks::LAN)
        .encryption(Encryption::Required)
        .survives(Loss::of(1).zones())
        .survives_within(Loss::of(1).hosts(), "30s")
        .operators("10.9.0.0/16")
        .target("k3s")
        .storage_class("local-path")
        .without_target("local")
        .without_connection_files()
        .monitors("k3s", "monitoring")
        .image(images::WEB, images::WEB)
        .journal("2GiB")
        .without_failover()
        .disposable();
    let web = cluster.add(Service::new("web", images::WEB));
    let cache = cluster.add(Redis::new("cache"));
    let backups = cluster.add(Backups::new("backups"));
    cluster.encryption_of(&cache, Encryption::Accepted);
    cluster.without_tls(&web);
    cluster.connection_files(&web);
    cluster.secret("name");
    cluster.secret_from("mail-token", "the provider's console, API keys");
    cluster.shared_secret("name");
    cluster.registry_login("ghcr.io", "deploy-bot", "ghcr-token");
    for key in [
        Key::any(),
        Key::hex(64),
        Key::alphanumeric(32),
        Key::base64(32),
        Key::base64_url(32),
    ] {
        cluster.key("name", key.never_rotated());
    }
    cluster.omit(&web, "local");
    cluster.omit(TargetFeature::Liveness, "local");
    cluster.accept("L0202", "the third data centre comes next year");
    cluster.rules(rules);
    cluster.require("orders are safe", |_| Vec::new());
    cluster.keep(&web, "k3s");
    cluster.survives(Loss::zone("b").except(&cache)).recovers(
        Recovery::to(&backups)
            .of(&web)
            .losing("1m")
            .within("30m")
            .except(&cache, "reason"),
    );
}

fn values(http: EndpointRef) {
    Receiver::slack("name");
    Receiver::teams("name");
    Receiver::discord("name");
    Receiver::mattermost("name");
    Receiver::telegram("name", -100_123);
    Receiver::pagerduty("name");
    Receiver::wecom("name", "ww0123456789abcdef", 1_000_002);
    Receiver::bridge("name", http.clone(), "/alerts");
    Receiver::webhook("name", "https://example.com").token();
    Receiver::heartbeat("name", "https://example.com");
    Receiver::email(
        "name",
        "ops@example.com",
        "ops@example.com",
        "example.com",
        587,
    )
    .login("ops@example.com")
    .from(Severity::Critical);
    [Severity::Info, Severity::Warning];

    Bucket::new("https://s3.example.com", "name")
        .region("eu-central-1")
        .virtual_hosted();

    let route = Route::new("/v1/", http.clone())
        .streaming()
        .unbuffered()
        .sticky()
        .assets()
        .timeout("30s")
        .basic_auth("user")
        .directive("limit_req zone=logins;");
    VirtualHost::new("example.com")
        .below()
        .route("/v1/", http)
        .deny("/v1/")
        .redirects_to("example.com")
        .basic_auth("user")
        .header("X-Frame-Options", "DENY")
        .maintenance("Back soon.")
        .directive("deny 192.0.2.0/24;")
        .with(route);
    Certificate::new("name").covers("example.com");

    SqlDatabase::new("name")
        .owner("user")
        .extension("pgcrypto")
        .publication("name")
        .empty_publication("name")
        .encoding("LATIN1")
        .locale("en_US.UTF-8")
        .source("postgresql://mover@old.example.com:5432/shop")
        .source_ca("-----BEGIN CERTIFICATE-----…");
    SqlUser::group("name");
    SqlUser::new("name")
        .reads("database")
        .writes("database")
        .reads_schema("database", "schema")
        .writes_schema("database", "schema")
        .member_of("group")
        .replicates()
        .creates_databases()
        .connections(20)
        .until("2027-12-31");

    Stream::new("name")
        .subject("orders.>")
        .replicas(3)
        .retention(Retention::Limits)
        .discard(Discard::Old)
        .max_bytes("1GiB")
        .max_age("30s")
        .never_expires()
        .duplicate_window("30s");
    (Retention::Interest, Retention::WorkQueue, Discard::New);
    KeyValue::new("name")
        .replicas(3)
        .max_bytes("1GiB")
        .history(5)
        .ttl("30s")
        .never_expires()
        .per_key_ttl();

    [
        Eviction::NoEviction,
        Eviction::AllKeysLru,
        Eviction::AllKeysLfu,
        Eviction::AllKeysRandom,
        Eviction::VolatileLru,
        Eviction::VolatileLfu,
        Eviction::VolatileRandom,
        Eviction::VolatileTtl,
    ];
    [AppendSync::EverySecond, AppendSync::Always];

    [RedisClient::Single, RedisClient::Cluster];
    [Check::http("/readyz"), Check::tcp().at("http")];
    [
        ProbeTool::Wget,
        ProbeTool::Curl,
        ProbeTool::Command(vec!["true".into()]),
    ];
}

/// Each of these calls gives something that `.env(…)` takes.
macro_rules! variables {
    ($of:expr; $($call:ident($($argument:expr),*)),*) => {
        $(Service::new("web", images::WEB).env("NAME", $of.$call($($argument),*));)*
    };
}

fn references(mut cluster: Cluster) {
    variables!(cluster.add(Alertmanager::new("it")); members());
    variables!(cluster.add(Caddy::new("it")); http());
    variables!(cluster.add(Consul::new("it")); http());
    variables!(cluster.add(Etcd::new("it")); client());
    variables!(cluster.add(Grafana::new("it")); pages());
    variables!(cluster.add(HaProxy::new("it")); port("name"), url("http", "name"));
    variables!(cluster.add(Nginx::new("it")); status());
    variables!(cluster.add(Prometheus::new("it")); queries(), servers());

    let it = cluster.add(Service::new("it", images::WEB));
    variables!(it; http(), port("name"), url());
    let it = EndpointRef::new(&it, "endpoint");
    variables!(it.clone(); host(), port(), user_name(), password(), optional());
    variables!(it.clone(); ca_file(), tls(), if_tls("with", "without"));

    let it = cluster.add(ClickHouse::new("it"));
    variables!(it; dsn(), read_dsn(), database(), http(), http_url());
    variables!(it; writer(), reader());
    variables!(it.owner("analytics"); dsn(), http_dsn(), database(), user_name(), password());

    let it = cluster.add(Nats::new("it"));
    variables!(it; servers(), url(), host(), port(), user_name(), password());
    variables!(it; ca_file(), tls(), if_tls("with", "without"));

    let it = cluster.add(Redis::new("it"));
    variables!(it; address(), url(), database_url(1), host(), port(), user_name(), password());
    variables!(it; ca_file(), tls(), if_tls("with", "without"));

    let it = cluster.add(RedisCluster::new("it"));
    variables!(it; addresses(), urls(), user_name(), password());
    variables!(it; ca_file(), tls(), if_tls("with", "without"));

    let pg = cluster.add(Patroni::new("pg"));
    let pool = cluster.add(PgBouncer::new("pool"));
    for it in [
        pg.primary(),
        pg.replica(),
        pool.primary(),
        pool.replica(),
        cluster.add(Citus::new("it")).primary(),
        cluster.add(Streaming::new("it")).primary(),
        cluster.add(ManagedPostgres::new("it")).primary(),
    ] {
        let it = it.user("name");
        variables!(it; dsn("app"), jdbc("app"), host(), port(), user_name(), password());
        variables!(it; database("app"), ssl_mode(), ca_file(), tls(), if_tls("with", "without"));
    }
}

fn handles() {
    use inventory::reference::{hosts, networks};

    (hosts::NODE_1, hosts::DB_1, hosts::ALL, networks::DATA);
}
