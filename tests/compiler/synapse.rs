//! Synapse, the Matrix server, as a third-party application: a main process, workers for the busy paths, and configuration files.
//! `servers/edge/patterns.rs` runs its routes.

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_1, empty};

pub(crate) const DOMAIN: &str = "chat.example.com";

/// Its one host is `node-1`. The main process listens on 8100, and the workers on 8110 and 8111.
pub(crate) fn cluster() -> Cluster {
    spread([NODE_1]).without_failover()
}

/// On these hosts, except for `main` and `cache`, which stay on `node-1`.
pub(crate) fn spread<const HOSTS: usize>(on: [HostRef; HOSTS]) -> Cluster {
    let mut cluster = empty().encryption(Encryption::Required);
    let etcd = cluster.add(Etcd::new("etcd").on(on));
    let database = SqlDatabase::new("synapse").locale("C");
    let pg = cluster.add(Patroni::new("pg").on(on).etcd(&etcd).database(database));
    cluster.add(HaProxy::new("haproxy").on(on).postgres(&pg));
    let cache = cluster.add(Redis::new("cache").on([NODE_1]));

    let signing = cluster.key("signing-key", Key::base64(32).never_rotated());
    let registration = cluster.key("registration-secret", Key::any());
    let replication = cluster.key("replication-secret", Key::any());
    let admin = cluster.key("admin-password", Key::any().never_rotated());
    let synapse = |name: &str, module: &str, own: &str| {
        Service::new(name, ImageRef::new("app"))
            .user(991)
            .command([
                "python",
                "-m",
                module,
                "-c",
                "/config/shared.yaml",
                "-c",
                "/config/own.yaml",
            ])
            .file("/config/shared.yaml", include_str!("synapse/shared.yaml"))
            .file("/config/own.yaml", own)
            .file("/secrets/signing", "ed25519 a_1 " + &signing)
            .file("/secrets/registration", &registration)
            .file("/secrets/replication", &replication)
            .file("/secrets/redis", cache.password())
            .fill("@DOMAIN@", DOMAIN)
            .fill("@DATABASE@", pg.primary().dsn("synapse"))
            .fill("@REDIS_HOST@", cache.host())
            .fill("@REDIS_PORT@", cache.port())
            .fill("@REDIS_TLS@", cache.tls())
            .fill("@REDIS_CA@", cache.ca_file())
            .fill("@BIND@", Own::Bind)
            .fill("@HTTP@", Own::port("http"))
            .fill("@METRICS@", Own::port("metrics"))
            .pool(pg.primary(), 10)
            .readiness(Check::http("/health"))
            .metrics_at("metrics", "/_synapse/metrics")
    };
    let main = cluster.add(
        synapse(
            "main",
            "synapse.app.homeserver",
            include_str!("synapse/main.yaml"),
        )
        .on([NODE_1])
        .port("http", 8100)
        .port("replication", 8120)
        .port("metrics", 8130)
        .fill("@MAIN_HOST@", Own::Address)
        .fill("@MAIN_PORT@", Own::port("replication"))
        .file("/secrets/admin", &admin)
        .volume("media", "/data", "10GiB")
        .migrate([
            "update_synapse_database",
            "--database-config",
            "/config/shared.yaml",
        ])
        .setup(args![
            "register_new_matrix_user",
            "--config=/config/shared.yaml",
            "--user=admin",
            "--password-file=/secrets/admin",
            "--admin",
            "--exists-ok",
            "http://" + Own::Address + ":" + Own::port("http"),
        ]),
    );
    let worker = cluster.add(
        synapse(
            "worker",
            "synapse.app.generic_worker",
            include_str!("synapse/worker.yaml"),
        )
        .on(on)
        .replicas(2)
        .port("http", 8110)
        .port("metrics", 8135)
        .fill("@NAME@", Own::Name)
        .fill("@MAIN_HOST@", main.port("replication").host())
        .fill("@MAIN_PORT@", main.port("replication").port()),
    );
    let site = VirtualHost::new(DOMAIN)
        .route("/_matrix/", main.http())
        .route("/_synapse/client/", main.http())
        .route("/.well-known/matrix/", main.http())
        .with(Route::matching(
            "^/_matrix/client/(r0|v3)/sync$",
            worker.http(),
        ))
        .with(Route::matching(
            "^/_matrix/client/(r0|v3)/rooms/.*/(send/|messages$)",
            worker.http(),
        ))
        .deny("/_synapse/admin");
    let certificate = Certificate::new("shop").covers(DOMAIN);
    let edge = Nginx::new("edge").on(on).certificate(certificate);
    cluster.add(edge.max_body("50MiB").serves(site));
    cluster
}

#[test]
fn it_needs_no_workaround() {
    let mut cluster = cluster();
    let alerts = cluster.add(Alertmanager::new("alerts").on([NODE_1]));
    cluster.add(
        Prometheus::new("prometheus")
            .on([NODE_1])
            .alertmanager(&alerts),
    );
    let compiled = compiled(&cluster);
    assert!(compiled.warnings.is_empty(), "{:#?}", compiled.warnings);
    let has = |path: &str, text: &str| {
        let file = read(&compiled, &format!("test/hosts/node-1/{path}"));
        assert!(file.contains(text), "{path} lacks {text}: {file}");
    };
    has("apply.sh", "--exists-ok http://10.0.1.11:8100");
    has("config/worker-2/config/own.yaml", "worker_name: worker-2");
    has("config/edge-1/nginx/checks.tsv", "worker-2");
    has(
        "config/prometheus-1/prometheus/prometheus.yml",
        "10.0.1.11:8136",
    );

    let edge = compiled.plans["hosts"].workload(&name!("edge")).unwrap();
    assert!(format!("{:?}", edge.draining).contains("worker-2"));
}
