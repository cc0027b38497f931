//! What several tests need: small clusters with data and passwords, and changed files.

pub(crate) mod template;

use std::sync::LazyLock;

use lurus_spec::Compiled;
use lurus_spec::file_tree::{Impact, TreePath};
use lurus_spec::prelude::*;
use sample::inventory::minimal::{hosts, inventory, networks};

use crate::repo::sync::{FileDiff, Kind};

/// The sample cluster `minimal`. Tests share it, because it takes a second to compile.
pub(crate) fn minimal() -> &'static Compiled {
    static COMPILED: LazyLock<Compiled> =
        LazyLock::new(|| lurus_spec::compile(&sample::clusters()[0]).unwrap());
    &COMPILED
}

/// The same with TLS required.
pub(crate) fn minimal_with_tls() -> &'static Compiled {
    static COMPILED: LazyLock<Compiled> = LazyLock::new(|| {
        let cluster = sample::clusters().remove(0);
        lurus_spec::compile(&cluster.encryption(Encryption::Required)).unwrap()
    });
    &COMPILED
}

/// A cluster with an etcd, and all its stores but Consul in this state, as in a pass of a rollout.
pub(crate) fn with_encryption_state(cluster: Cluster, state: Encryption) -> Cluster {
    let mut cluster = cluster.encryption(state);
    let etcd = lurus_spec::model::Described::reference(&Etcd::new("etcd"));
    cluster.encryption_of(&etcd, state);
    cluster.is_variant = true;
    cluster
}

/// A database and a cache.
pub(crate) fn cluster(name: &str) -> Cluster {
    let mut cluster = Cluster::new(name, inventory())
        .network(networks::DATA)
        .trusts(networks::DATA)
        .encryption(Encryption::Off)
        .disposable()
        .may_be_lost("only tests write to it");
    cluster.omit(TargetFeature::Stacks, "hosts");
    cluster.add(Redis::new("cache").on([hosts::NODE_1]));
    cluster.add(
        Streaming::new("pg")
            .stack("pg-ha")
            .on([hosts::NODE_1, hosts::NODE_2])
            .primary(hosts::NODE_1)
            .role("app")
            .database("orders"),
    );
    cluster
}

/// A cluster for every target, whose database `shop` is moving in. The services `shop` and `blog` migrate the databases of their names.
pub(crate) fn move_in_cluster() -> Compiled {
    let mut cluster = Cluster::new("moving", inventory())
        .network(networks::DATA)
        .trusts(networks::DATA)
        .encryption(Encryption::Off)
        .target("k3s")
        .disposable();
    cluster.omit(TargetFeature::Networks, "k3s");
    cluster.omit(TargetFeature::Placement, "k3s");
    let on = [hosts::NODE_1, hosts::NODE_2, hosts::NODE_3];
    let etcd = cluster.add(Etcd::new("etcd").on(on));
    let shop = SqlDatabase::new("shop").source("postgresql://mover@old.example.com/shop");
    let pg = Patroni::new("pg").on(on).etcd(&etcd);
    let pg = cluster.add(pg.database(shop).database("blog"));
    cluster.add(HaProxy::new("haproxy").on(on).postgres(&pg));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(on).postgres(&pg));
    for (name, image) in [("shop", "consul"), ("blog", "nats")] {
        let service = Service::new(name, ImageRef::new(image)).on([hosts::NODE_1]);
        let service = service.env("DATABASE_URL", pool.primary().dsn(name));
        cluster.add(service.user(1000).migrate(["migrate"]));
    }
    lurus_spec::compile(&cluster).unwrap()
}

pub(crate) fn clusters() -> Vec<Cluster> {
    ["minimal", "recommended"].map(cluster).into()
}

/// A file with another text than before.
pub(crate) fn changed_file(
    path: &str,
    before: Option<&str>,
    after: Option<&str>,
    impact: Option<Impact>,
) -> FileDiff {
    FileDiff {
        path: TreePath::new(path).unwrap(),
        kind: Kind::Changed,
        unified: String::new(),
        before: before.map(str::to_owned),
        after: after.map(str::to_owned),
        impact,
    }
}
