//! Limits and values are checked along their whole path. Each test also has the nearest correct description.

use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;
use lurus_spec::product::clickhouse::ClickHouseRef;
use lurus_spec::product::postgres::SqlEndpoint;
use lurus_spec::product::redis::RedisRef;

use super::habits::{finds, is_fine};
use super::site::{NODE_1, NODES, empty, sized};
use crate::compiled::{codes, compiled, found, read};

fn service(name: &str) -> Service {
    Service::new(name, ImageRef::new("app"))
        .user(1000)
        .on(NODES)
}

fn pg() -> Patroni {
    Patroni::new("pg").on(NODES).database("app")
}

fn db() -> SqlEndpoint {
    pg().reference().primary()
}

fn cache() -> RedisRef {
    Redis::new("cache").reference()
}

fn stores(mut cluster: Cluster, pg: Patroni, haproxy: impl FnOnce(HaProxy) -> HaProxy) -> Cluster {
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(pg.etcd(&etcd));
    cluster.add(haproxy(HaProxy::new("haproxy").on(NODES).postgres(&pg)));
    cluster.add(Redis::new("cache").on([NODE_1]));
    cluster
}

fn of(pg: Patroni) -> Cluster {
    stores(empty(), pg, |haproxy| haproxy)
}

fn with(service: Service) -> Cluster {
    let mut cluster = of(pg());
    cluster.add(service);
    cluster
}

fn with_tls(service: Service) -> Cluster {
    with(service).encryption(Encryption::Required)
}

fn pooled(service: impl FnOnce(SqlEndpoint) -> Service) -> Cluster {
    let mut cluster = of(pg());
    let pool = PgBouncer::new("pool").on(NODES);
    let pool = cluster.add(pool.postgres(&pg().reference()));
    cluster.add(service(pool.primary()));
    cluster
}

/// A second `?`, a typed scheme before TLS, and no CA for Redis.
pub(crate) fn l1223() -> Cluster {
    let (cache, password) = (cache(), cache().password());
    with_tls(
        service("web")
            .env("DATABASE_URL", db().dsn("app") + "?pool=20")
            .env(
                "QUEUE_URL",
                "redis://:" + password + "@" + cache.host() + ":" + cache.port(),
            )
            .env("REDIS_URL", cache.url()),
    )
}

/// The manual's `lock_timeout`, through a pool.
pub(crate) fn l1224() -> Cluster {
    pooled(|pool| {
        service("web")
            .env("DATABASE_URL", pool.dsn("app"))
            .migrate(["env", "PGOPTIONS=-c lock_timeout=2s", "migrate"])
    })
}

#[test]
fn each_part_of_a_url_is_compared_with_its_endpoint() {
    let url = |value: Value| service("web").env("URL", value);
    let at = |endpoint: SqlEndpoint| endpoint.host() + ":" + endpoint.port();
    let login = || "postgres://app:" + db().password() + "@";
    let redis = |scheme: Value| scheme + "://:" + cache().password() + "@" + cache().address();
    for (value, words) in [
        (db().dsn("app") + "_test", "runs into a parameter"),
        (
            "mysql://app:" + db().password() + "@" + at(db()),
            "speaks postgresql",
        ),
        (login() + at(db()) + "/ap", "did you mean `app`"),
        (login() + at(db()) + "/app?sslmode=require", "asks for TLS"),
        (
            "postgres://app:" + cache().password() + "@" + at(db()),
            "the password of `cache`",
        ),
        ("postgres://app@" + at(db()), "has no password"),
        (cache().url() + "/1", "database_url(1)"),
        (redis("rediss".into()), "asks for TLS"),
    ] {
        finds(with(url(value)), "Warning L1223", words);
    }
    let portless = url(login() + db().host() + "/app").env("OTHER", db().dsn("app"));
    finds(with(portless), "Warning L1223", "has no port");
    // Otherwise `L0420` would miss the other halves.
    let mixed = url(login() + db().host() + ":" + cache().port());
    let mixed = mixed.env("PORT", db().port()).env("HOST", cache().host());
    let mixed = mixed.env("PASSWORD", cache().password());
    finds(with(mixed), "Warning L1223", "the port of `cache`");
    let in_file = service("web").file("/app/db.toml", "url = \"" + db().dsn("app") + "?a=b\"\n");
    finds(with(in_file), "Error L1223", "write `&`");
    finds(
        with_tls(url(db().dsn("app").without_ca_file())),
        "Warning L1223",
        ".ca_file()",
    );

    is_fine(with(url(login() + at(db()) + "/app")));
    is_fine(with(url(db().jdbc("app")).env("PASSWORD", db().password())));
    is_fine(with_tls(url(db().dsn("app") + "&pool=20")));
    let either = url(redis(cache().if_tls("rediss", "redis")));
    is_fine(with_tls(either.env("CA", cache().url().ca_file())));
    is_fine(with_tls(
        url(redis("redis".into()))
            .env("TLS", cache().address().tls())
            .env("CA", cache().ca_file()),
    ));
}

fn logs() -> ClickHouseRef {
    ClickHouse::new("logs").reference()
}

fn with_logs(service: Service) -> Cluster {
    let mut cluster = empty();
    cluster.add(
        ClickHouse::new("logs")
            .on([NODE_1])
            .disk("5GiB")
            .database("app"),
    );
    cluster.add(Nats::new("nats").on(NODES));
    cluster.add(service);
    cluster
}

#[test]
fn an_address_needs_a_password() {
    let web = || {
        service("web")
            .env("HOST", cache().host())
            .env("PORT", cache().port())
    };
    finds(with(web()), "Warning L1223", "`.password()`");
    is_fine(with(web().env("PASSWORD", cache().password())));
}

#[test]
fn each_kind_of_address_needs_a_tls_setting_and_the_ca() {
    type Stores = fn(Service) -> Cluster;
    let nats = Nats::new("nats").reference().servers();
    let stores: [(Stores, _, Value); 7] = [
        (with, cache().address(), cache().address().into()),
        (with, db().into(), db().host() + " " + db().port()),
        (
            with,
            db().into(),
            "postgres://" + db().host() + ":" + db().port(),
        ),
        (with_logs, nats.clone(), nats.clone().into()),
        (with_logs, nats.clone(), "nats://" + nats),
        (
            with_logs,
            logs().writer(),
            "clickhouse://" + logs().writer(),
        ),
        (with_logs, logs().http(), logs().http().into()),
    ];
    for (stores, endpoint, address) in stores {
        let encrypted = |web: &Service| stores(web.clone()).encryption(Encryption::Required);
        let web = || service("web").env("PASSWORD", endpoint.password());
        for web in [
            web()
                .env("AT", address.clone())
                .command(["sh", "-c", "exec serve $AT"]),
            web()
                .file("/app/app.conf", "at @AT@\n")
                .fill("@AT@", address.clone()),
        ] {
            finds(encrypted(&web), "Warning L1223", "without a TLS setting");
            let web = web.env("TLS", endpoint.tls());
            finds(encrypted(&web), "Warning L1223", "without the cluster's CA");
            is_fine(encrypted(&web.env("CA", endpoint.clone().ca_file())));
        }
    }
}

#[test]
fn the_ca_of_one_driver_does_not_reach_another() {
    let nats = Nats::new("nats").reference();
    let ca_in = |variable: &str| {
        let web = service("web")
            .env("LOGS", logs().dsn())
            .env("NATS_URL", nats.url());
        with_logs(web.env(variable, nats.ca_file())).encryption(Encryption::Required)
    };
    finds(ca_in("NATS_CA_FILE"), "Warning L1223", "the CA of `logs`");
    is_fine(ca_in("SSL_CERT_FILE"));
}

#[test]
fn clickhouse_has_a_port_for_http_and_an_owner_for_migrations() {
    let (web, native) = (|url: Value| service("web").env("URL", url), logs().writer());
    let over_http = |url| with_logs(web(url).env("PASSWORD", native.password()));
    let wrong = "http://" + native.host() + ":" + native.port();
    finds(over_http(wrong), "Warning L1223", "`logs.http_url()`");
    let typed = "http://" + native.host() + ":8123";
    let report = found(&over_http(typed));
    assert!(super::drawn(&report).contains("take both from `.http()`"));
    is_fine(over_http(logs().http_url()));

    let migrating = |url| with_logs(web(url).migrate(["goose", "up"]));
    finds(
        migrating(logs().dsn()),
        "Warning L1229",
        "`logs.owner(\"app\").dsn()`",
    );
    finds(migrating(logs().owner("apq").dsn()), "Error L0410", "`app`");
    is_fine(migrating(logs().owner("app").dsn()));
    is_fine(migrating(logs().owner("app").http_dsn()));
}

#[test]
fn the_pools_of_a_host_are_compared_with_its_proxy() {
    let workers = |pg: Patroni, connections| {
        let mut cluster = of(pg);
        cluster.add(service("web").pool(db(), 20));
        cluster.add(service("worker").on([NODE_1]).pool(db(), connections));
        cluster
    };
    is_fine(workers(pg(), 20));
    finds(
        workers(pg(), 25),
        "Warning L1217",
        "`.max_connections(222)`",
    );
    is_fine(workers(pg().max_connections(222), 25));
    // More connections than the memory has room for would only lead to L0507.
    let small = || pg().memory("1280MiB").max_connections(120);
    let advice = r#"`.max_connections(222).memory("1758MiB")` on `pg`"#;
    finds(workers(small(), 25), "Warning L1217", advice);
    is_fine(workers(pg().max_connections(222).memory("1758MiB"), 25));
    let beside_a_pooler = |connections| pooled(|_| service("web").pool(db(), connections));
    finds(beside_a_pooler(10), "Warning L1217", "PgBouncer opens 36");
    finds(
        beside_a_pooler(10),
        "Warning L1217",
        "`.direct_connections(10)`",
    );
    is_fine(beside_a_pooler(4));
}

#[test]
fn a_session_pool_has_a_connection_for_each_client() {
    let client = |to: SqlEndpoint, connections| {
        let web = service("web").env("URL", to.dsn("app"));
        web.pool(to, connections)
    };
    is_fine(pooled(|to| client(to, 35)));
    let starved = || pooled(|to| client(to, 36));
    finds(starved(), "Error L1217", "`pool` serves 35 at a time");
    finds(starved(), "Error L1217", "`.session_mode(false)`");
    let mut cluster = of(pg());
    let pool = PgBouncer::new("pool").on(NODES).session_mode(false);
    let pool = cluster.add(pool.postgres(&pg().reference()));
    cluster.add(client(pool.primary(), 36));
    is_fine(cluster);
}

#[test]
fn options_that_a_pool_refuses_are_found_wherever_they_are() {
    let url =
        |to: SqlEndpoint| service("web").env("URL", to.dsn("app") + "&options=-csearch_path%3Da");
    finds(pooled(url), "Error L1224", "`pg.primary().dsn(…)`");
    is_fine(with(url(db())));
    let variable = |to: SqlEndpoint| {
        service("web")
            .env("URL", to.dsn("app"))
            .env("PGOPTIONS", "-c jit=off")
    };
    finds(pooled(variable), "Error L1224", "`pg.primary().dsn(…)`");
    is_fine(pooled(|pool| variable(pool).env("DIRECT", db().dsn("app"))));
}

#[test]
fn parameters_need_their_libraries() {
    let session = |library| of(pg().parameter("session_preload_libraries", library));
    finds(session("plan_filter"), "Error L1404", "plan_filter");
    is_fine(session("auto_explain"));
    finds(
        of(pg().parameter("pgaudit.log", "ddl")),
        "Warning L1404",
        ".extension(\"pgaudit\")",
    );
    let explains = || pg().parameter("auto_explain.log_min_duration", "1s");
    finds(of(explains()), "Warning L1404", "shared_preload_libraries");
    is_fine(of(
        explains().parameter("session_preload_libraries", "auto_explain")
    ));
    is_fine(of(pg().parameter("myapp.tenant", "a")));
    let local = of(pg().parameter("local_preload_libraries", "auto_explain"));
    finds(local, "Error L1414", "session_preload_libraries");
    let of_rds = of(pg().parameter("rds.force_ssl", "1"));
    finds(of_rds, "Warning L1404", "the server requires TLS");
    let of_google = of(pg().parameter("cloudsql.logical_decoding", "on"));
    finds(of_google, "Warning L1404", ".logical_slot(");
}

#[test]
fn plaintext_to_public_addresses_is_found() {
    let opened = |to| stores(empty(), pg(), |haproxy| haproxy.open_to(to));
    finds(
        opened("198.51.100.7/32"),
        "Error L0702",
        "turns encryption off",
    );
    is_fine(opened("198.51.100.7/32").encryption(Encryption::Required));
    is_fine(opened("10.9.0.0/16"));
}

#[test]
fn an_endpoint_without_a_login_is_found_behind_two_proxies() {
    let published = |edit: fn(Nginx) -> Nginx| {
        let mut cluster = empty();
        let metrics = Prometheus::new("metrics").accept("L1110", "it has no alerts");
        let metrics = cluster.add(metrics.on(NODES));
        let caddy = Caddy::new("caddy")
            .on(NODES)
            .with(Route::new("/", metrics.servers()));
        let host = VirtualHost::new("a.lurus.cn").route("/", cluster.add(caddy).http());
        let edge = Nginx::new("edge")
            .on(NODES)
            .certificate(super::edge::certificate());
        cluster.add(edit(edge.serves(host)));
        cluster
    };
    finds(
        published(|edge| edge),
        "Error L0707",
        "`metrics` is published to everybody",
    );
    is_fine(published(|edge| edge.open_to("10.9.0.0/16")));
    let behind_a_cdn = published(|edge| edge.open_to("10.9.0.0/16").behind("10.9.0.0/16"));
    finds(behind_a_cdn, "Error L0707", "basic_auth");
}

#[test]
fn the_stated_data_reaches_the_disks_of_the_members() {
    let backed_up = |pg: Patroni| {
        let reference = pg.reference();
        let mut cluster = stores(sized(4, size!("16GiB"), size!("100GiB")), pg, |it| it);
        cluster.add(
            service("files")
                .on([NODE_1])
                .volume("files", "/files", "50GiB"),
        );
        let backups = Backups::new("backups").on([NODES[2]]).of(&reference);
        let backups = backups.s3(Bucket::new("https://s3.example.com", "shop-backups"));
        cluster.add(
            backups
                .data("30GiB")
                .disk("60GiB")
                .passphrase_stored("the safe"),
        );
        found(&cluster)
    };
    let two = || pg().on(NODES[..2].to_vec());
    assert!(codes(&backed_up(two())).contains("L1309"));
    let advised = codes(&backed_up(two().disk("60GiB")));
    assert!(
        advised.contains("L0510") && !advised.contains("L1309"),
        "{advised:?}"
    );
}

#[test]
fn a_slot_asks_for_its_publication() {
    let slot = |database: SqlDatabase| {
        let pg = Patroni::new("pg").on(NODES).database(database);
        of(pg.logical_slot("debezium", "app"))
    };
    finds(
        slot(SqlDatabase::new("app")),
        "Error L1413",
        ".publication(",
    );
    is_fine(slot(SqlDatabase::new("app").publication("changes")));
    let moving = SqlDatabase::new("app").source("postgres://old@203.0.113.9/app");
    finds(
        slot(moving.publication("changes")),
        "Error L1413",
        "while `app` moves in",
    );
}

#[test]
fn services_call_each_other_by_name() {
    let both = |pages: Value| {
        let mut cluster = empty();
        let render = cluster.add(service("render").port("http", 8001).env("PAGES_URL", pages));
        cluster.add(
            service("web")
                .port("http", 8000)
                .env("RENDER_URL", render.url()),
        );
        cluster
    };
    let advice = r#"`Service::named("web").url().optional()`"#;
    finds(both("http://web:8000".into()), "Warning L1221", advice);
    let advised = compiled(&both(Service::named("web").url().optional()));
    assert!(advised.warnings.is_empty(), "{:?}", advised.warnings);
    let compose = read(&advised, "test/hosts/node-2/docker-compose.yml");
    assert!(
        compose.contains("PAGES_URL: \"http://10.0.1.12:8000\""),
        "{compose}"
    );
}

#[test]
fn a_variable_overrides_its_line_of_an_env_file() {
    let file = "# levels\rLOG_LEVEL=info\rTZ=UTC\r";
    for web in [
        service("web").env_file(file).env("LOG_LEVEL", "debug"),
        service("web").env("LOG_LEVEL", "debug").env_file(file),
        service("web").env_file(file).env_file("LOG_LEVEL=debug"),
    ] {
        let mut cluster = empty();
        cluster.add(web);
        let compiled = compiled(&cluster);
        let compose = read(&compiled, "test/hosts/node-1/docker-compose.yml");
        assert!(
            compose.contains("LOG_LEVEL: debug") && compose.contains("TZ: UTC"),
            "{compose}"
        );
    }
    finds(
        with(service("web").env("A", "1").env_file("A=2").env("A", "3")),
        "Error L1212",
        "twice",
    );
}

#[test]
fn names_that_programs_allow_are_accepted_on_every_target() {
    let mut cluster = empty().target("k3s");
    cluster.registry_login("ghcr.io", "tenant/deploy@example.com", "registry-token");
    let web = service("web")
        .port("http", 8000)
        .file("/app/logo@2x.svg", "<svg/>\n");
    let web = cluster.add(web.file("/app/@scope/c++.js", "\n"));
    let host = VirtualHost::new("a.lurus.cn")
        .route("/", web.http())
        .deny("/@fs/");
    let edge = Nginx::new("edge")
        .on(NODES)
        .certificate(super::edge::certificate());
    cluster.add(edge.serves(host));
    let compiled = compiled(&cluster);
    let compose = read(&compiled, "test/hosts/node-1/docker-compose.yml");
    assert!(
        compose.contains("/app/logo@2x.svg") && compose.contains("/app/@scope/c++.js"),
        "{compose}"
    );
    let mut texts = compiled.tree.iter().map(|(_, file)| &file.text);
    assert!(texts.any(|text| text.contains(r"s/^/tenant\/deploy@example.com:/")));
}

#[test]
fn an_ingress_controller_does_not_drop_a_password() {
    let mut cluster = empty().target("k3s");
    let web = cluster.add(service("web").port("http", 8000));
    let host = VirtualHost::new("a.lurus.cn")
        .route("/", web.http())
        .basic_auth("team");
    let edge = Nginx::new("edge")
        .on(NODES)
        .certificate(super::edge::certificate());
    let edge = cluster.add(edge.serves(host));
    assert!(codes(&found(&cluster)).contains("L0931"));
    cluster.keep(&edge, "k3s");
    compiled(&cluster);
}

#[test]
fn uploads_that_do_not_fit_into_memory_are_not_buffered_in_silence() {
    let uploads = |edit: fn(Nginx) -> Nginx| {
        let mut cluster = empty();
        let web = cluster.add(service("web").port("http", 8000));
        let host = VirtualHost::new("a.lurus.cn").route("/", web.http());
        let edge = Nginx::new("edge")
            .on(NODES)
            .certificate(super::edge::certificate());
        cluster.add(edit(edge.serves(host).max_body("8GiB")));
        cluster
    };
    finds(
        uploads(Nginx::buffer_in_memory),
        "Warning L1236",
        ".buffer_in_memory()",
    );
    is_fine(uploads(|edge| edge));
}

#[test]
fn redis_takes_no_directive_that_it_depends_on() {
    for (directive, words) in [
        ("maxmemory 1gb", ".max_memory("),
        ("save 60 1", "depend on the generated value"),
        ("replicaof a 1", "depend on the generated value"),
        (
            "client-output-buffer-limit replica 0 0 0",
            "depend on the generated value",
        ),
        ("notify-keyspace-events", "and its value"),
    ] {
        let mut cluster = empty();
        cluster.add(Redis::new("cache").on([NODE_1]).directive(directive));
        finds(cluster, "Error L0102", words);
    }
}
