//! Which products fail over, what they need for it, and how long it takes.
//!
//! Each product states the pause of its failover as a sum. Only PostgreSQL derives its timers from the claimed time; the sums of the
//! other products are compared with that claim.

use std::any::Any;

use crate::component::{Component, Declaration, FailoverTime, Promotion, Site};
use crate::product::consul::Consul;
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::nats::Nats;
use crate::product::postgres::{Citus, Patroni};
use crate::product::redis::{Redis, RedisCluster};
use crate::product::vip::Vip;

/// `None` if the component has no failover that Lurus knows.
pub(crate) fn failover_pause(component: &dyn Component, site: &Site<'_>) -> Option<FailoverTime> {
    let any: &dyn Any = component;
    if let Some(haproxy) = any.downcast_ref::<HaProxy>() {
        return haproxy.failover_time(site);
    }
    if component.meta().hosts().len() < 2 {
        return None;
    }
    (any.downcast_ref()
        .map(|own: &Patroni| own.failover_pause(site)))
    .or_else(|| {
        any.downcast_ref()
            .map(|own: &Citus| own.failover_pause(site))
    })
    .or_else(|| any.downcast_ref().map(|own: &Nats| own.failover_time(site)))
    .or_else(|| any.downcast_ref().map(Etcd::failover_time))
    .or_else(|| any.downcast_ref().map(RedisCluster::failover_pause))
    .or_else(|| any.downcast_ref().and_then(Vip::failover_pause))
    .or_else(|| any.is::<Redis>().then(Redis::failover_pause))
    .or_else(|| any.is::<Consul>().then(Consul::failover_time))
}

/// What the failovers of a component need beyond its declared conditions.
pub(crate) fn promotions_of(
    component: &dyn Component,
    declaration: &Declaration,
    site: &Site<'_>,
) -> Vec<Promotion> {
    let any: &dyn Any = component;
    if let Some(citus) = any.downcast_ref::<Citus>() {
        return citus.promotions(declaration, site);
    }
    let members = declaration.group(&component.meta().name.value);
    let patroni = any.downcast_ref::<Patroni>().zip(members);
    Vec::from_iter(patroni.and_then(|(own, members)| own.promotion(members, site)))
}

#[cfg(test)]
mod tests;
