//! The built-in products, one folder for each product or family of products.
//!
//! A folder owns its product's options, checks, configuration text, health check and survival rule. It knows other products
//! only through their references and declarations, and no target. `CONTRIBUTING.md` has the steps to add one.
//!
//! Two folders are no products: `common` has what products share, and `rules` has what is checked across them.

pub mod alertmanager;
pub mod backups;
pub mod caddy;
pub mod clickhouse;
pub mod consul;
pub mod etcd;
pub mod grafana;
pub mod haproxy;
pub mod nats;
pub mod nginx;
pub mod node_exporter;
pub mod pgbouncer;
pub mod postgres;
pub mod prometheus;
pub mod redis;
pub mod service;
pub mod vip;

pub mod common;
pub mod rules;

pub use common::sizing::HostShare;
pub(crate) use postgres::{collating_image, collation_danger};
pub(crate) use redis::{FORK_RULES, forbidden_fork_change};

use std::any::Any;

use crate::component::{Cluster, Component, EndpointRef, Rule};
use crate::literal::Duration;
use crate::model::{Described, Manual, ValueDoc};
use crate::plan::Workload;

/// For the recovery test, which starts an object store of its own: the backups in its bucket, which `local` uses too.
pub fn in_test_bucket(backups: backups::Backups, bucket: backups::Bucket) -> backups::Backups {
    backups.without_bucket().s3(bucket.disposable())
}

/// A built-in kind of component, as the manual and `explain` show it.
#[derive(Clone, Copy, Debug)]
pub struct BuiltIn {
    /// What can be set on it.
    pub manual: Manual,
    /// Its rules. Those of a family are with one of its products.
    pub rules: &'static [Rule],
    /// The default of `.memory(…)`, beginning with its number.
    pub memory: &'static str,
    /// The methods of the reference that [`Cluster::add`] returns, and of what they return.
    pub reference: &'static [ValueDoc],
    /// [`Cluster::add`] for this kind. Nothing calls it here, but so it is compiled with this package, and not again after
    /// each edit of a description.
    _add: &'static (dyn Any + Send + Sync),
}

impl BuiltIn {
    const fn of<C: Component + Described>(
        rules: &'static [Rule],
        memory: &'static str,
        reference: &'static [ValueDoc],
    ) -> Self {
        Self {
            manual: Manual::of::<C>(),
            rules,
            memory,
            reference,
            _add: &(Cluster::add::<C> as fn(&mut Cluster, C) -> C::Ref),
        }
    }
}

const SQL: &[ValueDoc] = &[postgres::REFERENCE, postgres::SqlEndpoint::MANUAL];
const NO_CONTAINER: &str = "none, because it runs no container";

/// Every built-in component, by kind.
pub const BUILT_IN: &[BuiltIn] = &[
    BuiltIn::of::<alertmanager::Alertmanager>(
        alertmanager::RULES,
        "128MiB",
        &[alertmanager::AlertmanagerRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<backups::Backups>(backups::RULES, "256MiB, and more for restore tests", &[]),
    BuiltIn::of::<caddy::Caddy>(
        caddy::RULES,
        "384MiB",
        &[caddy::CaddyRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<postgres::Citus>(&[], "2GiB", SQL),
    BuiltIn::of::<clickhouse::ClickHouse>(
        clickhouse::RULES,
        "4GiB",
        &[
            clickhouse::ClickHouseRef::MANUAL,
            clickhouse::ClickHouseOwner::MANUAL,
            EndpointRef::MANUAL,
        ],
    ),
    BuiltIn::of::<consul::Consul>(
        consul::RULES,
        "512MiB",
        &[consul::ConsulRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<etcd::Etcd>(
        etcd::RULES,
        "512MiB",
        &[etcd::EtcdRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<grafana::Grafana>(
        grafana::RULES,
        "512MiB",
        &[grafana::GrafanaRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<haproxy::HaProxy>(
        haproxy::RULES,
        "256MiB",
        &[haproxy::HaProxyRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<postgres::ManagedPostgres>(&[], NO_CONTAINER, SQL),
    BuiltIn::of::<nats::Nats>(
        nats::RULES,
        "768MiB: `max_memory_store` and 512MiB",
        &[nats::NatsRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<nginx::Nginx>(
        nginx::RULES,
        "512MiB, and more with a larger `max_body`",
        &[nginx::NginxRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<node_exporter::NodeExporter>(&[], "64MiB", &[]),
    BuiltIn::of::<postgres::Patroni>(postgres::RULES, "2GiB", SQL),
    BuiltIn::of::<pgbouncer::PgBouncer>(
        pgbouncer::RULES,
        "128MiB",
        &[
            pgbouncer::PgBouncerRef::MANUAL,
            postgres::SqlEndpoint::MANUAL,
        ],
    ),
    BuiltIn::of::<prometheus::Prometheus>(
        prometheus::RULES,
        "1GiB",
        &[prometheus::PrometheusRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<redis::Redis>(
        redis::RULES,
        "832MiB: 1.5 times `max_memory` and 64MiB, or 256MiB with replicas; 64MiB more with TLS",
        &[redis::RedisRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<redis::RedisCluster>(
        redis::RULES_OF_CLUSTER,
        "1600MiB: 1.5 times `max_memory` and 64MiB; 64MiB more with TLS",
        &[redis::RedisClusterRef::MANUAL, EndpointRef::MANUAL],
    ),
    BuiltIn::of::<service::Service>(
        service::RULES,
        "256MiB",
        &[
            service::ServiceRef::MANUAL,
            service::Service::MANUAL,
            EndpointRef::MANUAL,
        ],
    ),
    BuiltIn::of::<postgres::Streaming>(&[], "2GiB", SQL),
    BuiltIn::of::<vip::Vip>(vip::RULES, NO_CONTAINER, &[]),
];

/// The rules of every built-in component, and those that several products share.
pub(crate) fn rules() -> impl Iterator<Item = &'static Rule> {
    let endpoint = BUILT_IN.iter().flat_map(|built_in| built_in.rules);
    endpoint.chain(rules::all()).chain(&[redis::DIRECTIVES])
}

/// Lets a host run the health checks of these workloads less often: nothing there acts on them, and they would be a third of an idle
/// cluster's CPU time. Commands that wait for a member run its check themselves.
///
/// Edges, applications and single servers keep their interval, because a change of it recreates the container.
pub(crate) fn relax_health_checks(
    component: &dyn Component,
    workloads: &mut [Workload],
    may_grow: bool,
) {
    let as_any: &dyn Any = component;
    let is_proxy = as_any.is::<haproxy::HaProxy>() || as_any.is::<pgbouncer::PgBouncer>();
    let is_monitoring = as_any.is::<prometheus::Prometheus>()
        || as_any.is::<alertmanager::Alertmanager>()
        || as_any.is::<node_exporter::NodeExporter>()
        || as_any.is::<backups::Backups>();
    let is_store = as_any.is::<etcd::Etcd>()
        || as_any.is::<postgres::Patroni>()
        || as_any.is::<nats::Nats>()
        || as_any.is::<redis::Redis>()
        || as_any.is::<redis::RedisCluster>();
    for workload in workloads {
        let can_restart = is_monitoring
            || ((is_store || is_proxy) && workload.members.len() > 1)
            || (is_proxy && may_grow);
        if let Some(health) = workload.health.as_mut().filter(|_| can_restart) {
            // As long as three checks that hang take at the usual interval.
            (health.interval, health.retries) = (Duration::secs(45), 1);
            if is_proxy {
                // Its clients reconnect before the next one restarts.
                workload.settle_time = Duration::secs(5);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::BUILT_IN;
    use crate::component::View;
    use crate::fixture::{NODES, cluster};
    use crate::model::Described as _;
    use crate::prelude::*;

    #[test]
    fn the_manual_has_the_memory_that_members_get() {
        let mut cluster = cluster();
        macro_rules! add {
            ($($kind:ident)*) => { $(cluster.add($kind::new($kind::KIND).on([NODES[0]]));)* };
        }
        add!(Alertmanager Backups Caddy ClickHouse Consul Etcd Grafana HaProxy Nats Nginx NodeExporter Patroni PgBouncer Prometheus Redis Streaming);
        cluster.add(RedisCluster::new("shards").on(NODES));
        cluster.add(Service::new("web", ImageRef::new("app")).on(NODES));
        for (component, declaration) in &View::new(&cluster).declared {
            let kind = component.kind();
            let mut all = BUILT_IN.iter();
            let documented_memory = all.find(|it| it.manual.kind == kind).expect(kind).memory;
            let memory = declaration.groups[0].members[0].memory.to_string();
            assert!(
                documented_memory.starts_with(&memory),
                "{kind} has {memory}"
            );
        }
    }
}
