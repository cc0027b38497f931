//! Checks that the manifests of a complete system, and of every cluster of the repository, fit together as a Kubernetes cluster
//! would use them. The reader shares no code with the writer except for YAML.

mod edge;
mod election;
mod folder;
mod member;
mod monitoring;
mod objects;
mod pods;
mod policies;
mod routes;
mod services;
mod storage;
mod template;
mod validators;

use lurus_spec::prelude::*;
use sample::inventory::minimal;

use crate::compiled::{codes, found};
use crate::rules::edge::DONE_WITHOUT;
use crate::rules::site::DATA;
pub(crate) use crate::rules::site::NODES;

/// A data layer, an application, an edge and the monitoring, on the hosts of `minimal`.
pub(crate) fn system() -> Cluster {
    let mut cluster = empty_cluster().survives(Loss::of(1).hosts());
    for target in ["hosts", "local"] {
        cluster.omit(TargetFeature::Liveness, target);
    }
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd);
    let pg = cluster.add(pg.database("lurus_provider"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    let redis = cluster.add(RedisCluster::new("redis").on(NODES).shards(3).replicas(1));
    let nats = cluster.add(
        Nats::new("nats")
            .on(NODES)
            .stream(Stream::new("USAGE").subject("usage.>").max_bytes("64MiB")),
    );
    let gateway = cluster.add(
        Service::new("gateway", ImageRef::new("gateway"))
            .on(NODES)
            .user(10001)
            .replicas(2)
            .port("http", 18100)
            .env("PORT", Own::port("http"))
            .env("PG_DSN", pool.primary().dsn("lurus_provider"))
            .env("REDIS_ADDRS", redis.addresses())
            .env("REDIS_PASSWORD", redis.password())
            .env("NATS_URL", nats.url())
            .readiness(Check::http("/readyz"))
            .liveness(Check::http("/livez"))
            .probe_with(ProbeTool::Wget)
            .metrics("/metrics"),
    );
    let led = cluster.add(
        Service::new("led", ImageRef::new("new-api"))
            .on(NODES)
            .user(1000)
            .port("http", 3000)
            .env("ROLE", Own::first_else("master", "slave"))
            .env("NAME", Own::Name)
            .readiness(Check::http("/api/status"))
            .probe_with(ProbeTool::Wget),
    );
    let nginx = cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(Certificate::new("lurus-cn").covers("*.lurus.cn"))
            .serves(
                VirtualHost::new("api.lurus.cn")
                    .route("/", gateway.http())
                    .route("/led/", led.http()),
            )
            .serves(
                VirtualHost::new("ai.lurus.cn")
                    .route("/", led.http())
                    .with(Route::new("/v1/", gateway.http()).streaming()),
            )
            .hsts("180d"),
    );
    let vip = Vip::new("vip", ip!("10.0.1.100")).on(NODES);
    let vip = cluster.add(vip.leads_to(&nginx).interface("eth0"));
    cluster.omit(&vip, "local");
    cluster.omit(&vip, "k3s");
    cluster.add(Consul::new("consul").on(NODES));
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(NODES));
    let prometheus = Prometheus::new("prometheus").on([NODES[0], NODES[1]]);
    cluster.add(prometheus.alertmanager(&alertmanager).disk("10GiB"));
    cluster.add(NodeExporter::new("node-exporter").on(NODES));
    cluster
}

/// A plaintext cluster without components on the hosts of `minimal`, which also has this target.
pub(crate) fn empty_cluster() -> Cluster {
    let cluster = Cluster::new("whole", minimal::inventory()).target("k3s");
    let cluster = cluster.book(Language::English).book(Language::Chinese);
    let mut cluster = cluster
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off);
    for (missing, target) in DONE_WITHOUT {
        cluster.omit(missing, target);
    }
    cluster
}

/// The codes of the findings in a cluster.
pub(crate) fn errors(cluster: &Cluster) -> Vec<&'static str> {
    Vec::from_iter(codes(&found(cluster)))
}
