//! Three self-hosted applications, described in full for all targets, with TLS required and no address as text. The names of their
//! variables are those of their manuals; the applications themselves do not run here.

use lurus_spec::model::{Described as _, ImagePin};
use lurus_spec::prelude::*;
use lurus_spec::product::postgres::SqlEndpoint;
use lurus_spec::product::redis::RedisRef;
use lurus_spec::product::service::ServiceRef;

use super::values::{container, variable};
use crate::compiled::{codes, compiled, read};
use crate::rules::site::{NODE_1, NODE_3, NODES, ready_for_backups};

const APP: ImageRef = ImageRef::new("stack");
const STREAMING: ImageRef = ImageRef::new("streaming");

/// A cluster with PostgreSQL and Redis, both with failover.
struct Base {
    cluster: Cluster,
    db: SqlEndpoint,
    redis: RedisRef,
}

fn base(image: Image) -> Base {
    let streaming = image!("ghcr.io/mastodon/mastodon-streaming:v4.3.17");
    let images = [
        ImagePin::new(name!("stack"), image),
        ImagePin::new(name!("streaming"), streaming),
    ];
    let mut cluster = ready_for_backups(images)
        .encryption(Encryption::Required)
        .target("k3s");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    let redis = cluster.add(Redis::new("redis").on(NODES));
    cluster.add(
        HaProxy::new("haproxy")
            .on(NODES)
            .postgres(&pg)
            .redis(&redis, 6380),
    );
    let db = pg.primary();
    Base { cluster, db, redis }
}

fn edge(name: &'static str) -> Nginx {
    let certificate = Certificate::new("web").covers(name);
    Nginx::new("edge").on(NODES).certificate(certificate)
}

/// Backs up the database and the volumes of a service, and claims that all data but the queues can be restored.
fn recoverable(mut cluster: Cluster, redis: &RedisRef, files: &ServiceRef) -> Cluster {
    let pg = Patroni::new("pg").reference();
    let backups = Backups::new("backups").on([NODE_3]).of(&pg).of(files);
    let backups = cluster.add(backups.disk("30GiB").passphrase_stored("the safe"));
    let rest = Recovery::to(&backups).except(redis, "it has only queues and caches");
    cluster
        .recovers(Recovery::to(&backups).of(&pg).losing("1m").within("30m"))
        .recovers(rest.losing("8h").within("30m"))
}

/// n8n in queue mode. It migrates its database itself when it starts.
fn n8n() -> Cluster {
    let Base {
        mut cluster,
        db,
        redis,
    } = base(image!("docker.n8n.io/n8nio/n8n:1.120.4"));
    let key = cluster.key("n8n-key", Key::any().never_rotated());
    let process = |name| {
        Service::new(name, APP)
            .on([NODE_1])
            .user(1000)
            .memory("1GiB")
            .writes("/home/node/.cache")
            .reaches("0.0.0.0/0", 443)
            .env("N8N_ENCRYPTION_KEY", key.clone())
            .env("EXECUTIONS_MODE", "queue")
            .env("NODE_EXTRA_CA_CERTS", db.ca_file())
            .env("DB_TYPE", "postgresdb")
            .env("DB_POSTGRESDB_HOST", db.host())
            .env("DB_POSTGRESDB_PORT", db.port())
            .env("DB_POSTGRESDB_USER", db.user_name())
            .env("DB_POSTGRESDB_PASSWORD", db.password())
            .env("DB_POSTGRESDB_DATABASE", db.database("app"))
            .env("DB_POSTGRESDB_SSL_ENABLED", db.tls())
            .env("QUEUE_BULL_REDIS_HOST", redis.host())
            .env("QUEUE_BULL_REDIS_PORT", redis.port())
            .env("QUEUE_BULL_REDIS_PASSWORD", redis.password())
            .env("QUEUE_BULL_REDIS_TLS", redis.tls())
    };
    let main = cluster.add(
        process("n8n")
            .port("http", 5678)
            .env("N8N_PORT", Own::port("http"))
            .volume("home", "/home/node/.n8n", "5GiB")
            .readiness(Check::http("/healthz/readiness"))
            .start_timeout("5m"),
    );
    let worker = process("executor").replicas(2).command(["worker"]);
    cluster.add(worker.shares(&main, "home", "/home/node/.n8n"));
    let editor = Route::new("/", main.http()).streaming();
    let name = "flows.example.com";
    cluster.add(edge(name).serves(VirtualHost::new(name).with(editor)));
    recoverable(cluster, &redis, &main)
}

/// NetBox, with its queue in one database of Redis and its cache in another.
fn netbox() -> Cluster {
    const MEDIA: &str = "/opt/netbox/netbox/media";
    let Base {
        mut cluster,
        db,
        redis,
    } = base(image!("netboxcommunity/netbox:v4.4.6"));
    let key = cluster.key("netbox-key", Key::alphanumeric(50));
    let manage = |word| {
        [
            "/opt/netbox/venv/bin/python",
            "/opt/netbox/netbox/manage.py",
            word,
        ]
    };
    let process = |name| {
        let service = Service::new(name, APP)
            .on([NODE_1])
            .user(999)
            .memory("1GiB")
            .env("SECRET_KEY", key.clone())
            .env("DB_HOST", db.host())
            .env("DB_PORT", db.port())
            .env("DB_USER", db.user_name())
            .env("DB_PASSWORD", db.password())
            .env("DB_NAME", db.database("app"))
            .env("DB_SSLMODE", db.ssl_mode())
            .env("PGSSLROOTCERT", db.ca_file());
        let uses = [("REDIS", "0"), ("REDIS_CACHE", "1")];
        uses.into_iter().fold(service, |service, (prefix, number)| {
            service
                .env(format!("{prefix}_HOST"), redis.host())
                .env(format!("{prefix}_PORT"), redis.port())
                .env(format!("{prefix}_PASSWORD"), redis.password())
                .env(format!("{prefix}_SSL"), redis.tls())
                .env(format!("{prefix}_CA_CERT_PATH"), redis.ca_file())
                .env(format!("{prefix}_DATABASE"), number)
        })
    };
    let web = cluster.add(
        process("netbox")
            .port("http", 8080)
            .volume("media", MEDIA, "10GiB")
            .migrate(manage("migrate"))
            .readiness(Check::http("/login/"))
            .start_timeout("5m"),
    );
    let beside = |name, word| {
        process(name)
            .command(manage(word))
            .shares(&web, "media", MEDIA)
    };
    cluster.add(beside("jobs", "rqworker"));
    cluster.add(beside("housekeeping", "housekeeping").schedule("03:00"));
    let name = "netbox.example.com";
    cluster.add(edge(name).serves(VirtualHost::new(name).route("/", web.http())));
    recoverable(cluster, &redis, &web)
}

/// Mastodon behind a CDN. Its streaming server has no files, so it runs on every host.
fn mastodon() -> Cluster {
    const MEDIA: &str = "/mastodon/public/system";
    let Base {
        mut cluster,
        db,
        redis,
    } = base(image!("ghcr.io/mastodon/mastodon:v4.3.17"));
    let encrypts = Key::alphanumeric(32).never_rotated();
    let keys = [
        ("SECRET_KEY_BASE", "session-key", Key::hex(128)),
        ("OTP_SECRET", "otp-key", Key::hex(128).never_rotated()),
        (
            "ACTIVE_RECORD_ENCRYPTION_PRIMARY_KEY",
            "primary-key",
            encrypts,
        ),
        (
            "ACTIVE_RECORD_ENCRYPTION_DETERMINISTIC_KEY",
            "deterministic-key",
            encrypts,
        ),
        (
            "ACTIVE_RECORD_ENCRYPTION_KEY_DERIVATION_SALT",
            "key-salt",
            encrypts,
        ),
    ];
    let keys = keys.map(|(variable, name, key)| (variable, cluster.key(name, key)));
    let name = "social.example.com";
    let connected = |service: Service| {
        service
            .user(991)
            .env("LOCAL_DOMAIN", name)
            .env("DB_HOST", db.host())
            .env("DB_PORT", db.port())
            .env("DB_USER", db.user_name())
            .env("DB_PASS", db.password())
            .env("DB_NAME", db.database("app"))
            .env("DB_SSLMODE", db.ssl_mode())
            .env("REDIS_URL", redis.url())
    };
    let rails = |name| {
        let service = connected(Service::new(name, APP).on([NODE_1]))
            .memory("1536MiB")
            .writes("/mastodon/tmp")
            .reaches("0.0.0.0/0", 443)
            .env("PGSSLROOTCERT", db.ca_file())
            .env("SSL_CERT_FILE", redis.ca_file());
        let keys = keys.iter().cloned();
        keys.fold(service, |service, (variable, key)| {
            service.env(variable, key)
        })
    };
    let web = cluster.add(
        rails("web")
            .port("http", 3000)
            .env("PORT", Own::port("http"))
            .command(["bundle", "exec", "puma", "-C", "config/puma.rb"])
            .migrate(["bundle", "exec", "rails", "db:migrate"])
            .volume("media", MEDIA, "20GiB")
            .readiness(Check::http("/health")),
    );
    let sidekiq = rails("sidekiq").command(["bundle", "exec", "sidekiq"]);
    cluster.add(sidekiq.shares(&web, "media", MEDIA));
    let streaming = cluster.add(
        connected(Service::new("streaming", STREAMING).on(NODES))
            .port("http", 4000)
            .env("PORT", Own::port("http"))
            .env("NODE_EXTRA_CA_CERTS", db.ca_file())
            .command(["node", "./streaming/index.js"])
            .open_files(65_535)
            .readiness(Check::http("/api/v1/streaming/health")),
    );
    let events = Route::new("/api/v1/streaming", streaming.http()).streaming();
    let www = "www.social.example.com";
    cluster.add(
        edge(name)
            .certificate(Certificate::new("www").covers(www))
            .behind("198.51.100.0/24")
            .serves(VirtualHost::new(name).route("/", web.http()).with(events))
            .serves(VirtualHost::new(www).redirects_to(name)),
    );
    cluster.accept("L0931", "Rails reads X-Forwarded-For from the right");
    recoverable(cluster, &redis, &web)
}

/// Each stack, the service that owns its volume, the volume, and a service that shares it.
fn stacks() -> [(Cluster, &'static str, &'static str, &'static str); 3] {
    [
        (n8n(), "n8n", "home", "executor"),
        (netbox(), "netbox", "media", "jobs"),
        (mastodon(), "web", "media", "sidekiq"),
    ]
}

#[test]
fn each_compiles_without_a_finding() {
    for (cluster, name, ..) in stacks() {
        let compiled = compiled(&cluster);
        assert!(
            codes(&compiled.warnings).is_empty(),
            "{name}: {:#?}",
            compiled.warnings
        );
        assert_eq!(compiled.plans.len(), 3);
    }
}

#[test]
fn workers_and_backups_get_the_volume_of_the_application() {
    for (cluster, owner, volume, worker) in stacks() {
        let name = format!("{owner}-1-{volume}");
        for member in [owner, worker, &format!("backups-{owner}-files")] {
            let mounts =
                container(&cluster, "node-1", &format!("{member}-1"))["volumes"].to_string();
            assert!(
                mounts.contains(&format!("\"{name}:/")),
                "{member}: {mounts}"
            );
        }
        let compiled = compiled(&cluster);
        // The stack of a worker is a compose file that has to be valid by itself.
        let local = read(
            &compiled,
            &format!("test/local/docker-compose.{worker}.yml"),
        );
        let local = lurus_spec::yaml::value(local).unwrap();
        assert!(local["volumes"].get(&name).is_some(), "{worker}");
        let order = &compiled.plans["k3s"].order;
        let position_of = |name: &str| {
            order
                .iter()
                .position(|step| step.component.as_str() == name)
        };
        assert!(position_of(owner) < position_of(worker), "{worker}");
    }
}

#[test]
fn each_instance_uses_the_load_balancer_of_its_host() {
    let streaming = container(&mastodon(), "node-2", "streaming-2");
    assert_eq!(variable(&streaming, "DB_HOST"), "node-2-data");
    assert_eq!(variable(&streaming, "DB_PORT"), "5000");
    let worker = container(&netbox(), "node-1", "jobs-1");
    assert_eq!(variable(&worker, "REDIS_CACHE_HOST"), "node-1-data");
    assert_eq!(variable(&worker, "REDIS_CACHE_SSL"), "true");
}
