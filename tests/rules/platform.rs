//! The smallest clusters that the rules of `platform` refuse.

use super::site::{NODES, empty};
use lurus_spec::prelude::*;

/// A program that asks Consul itself, where the platform knows what serves where.
pub(crate) fn l0906() -> Cluster {
    let mut cluster = empty().target("k3s");
    cluster.omit(TargetFeature::Hosts, "local");
    let consul = cluster.add(Consul::new("consul").on(NODES));
    cluster.add(
        Service::new("app", ImageRef::new("app"))
            .on(NODES)
            .port("http", 8080)
            .readiness(Check::http("/readyz"))
            .probe_with(ProbeTool::Wget)
            .env("CONSUL_HTTP_ADDR", consul.http())
            .env("CONSUL_HTTP_SSL", consul.http().tls())
            .env("CONSUL_CACERT", consul.http().ca_file()),
    );
    cluster
}

/// Components that are kept where nothing would leave them out, and where the description itself leaves them out.
pub(crate) fn l0907() -> Cluster {
    let mut cluster = empty().target("k3s");
    let nats = cluster.add(Nats::new("nats").on(NODES));
    let consul = cluster.add(Consul::new("consul").on(NODES));
    cluster.keep(&nats, "k3s");
    cluster.keep(&consul, "local");
    cluster.keep(&consul, "k3s");
    cluster.omit(&consul, "k3s");
    cluster
}

/// Members that elect in a store of their own, behind a balancer that the platform takes the place of.
pub(crate) fn l0908() -> Cluster {
    let mut cluster = empty().target("k3s");
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    cluster.keep(&etcd, "k3s");
    cluster
}
