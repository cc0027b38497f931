//! Fits the template, which is for three hosts, to one.

use std::any::Any;

use lurus_spec::prelude::*;

/// With a second instance of the application, and without the claim of failover.
pub(crate) fn fitted(mut shop: Cluster) -> Cluster {
    for component in &mut shop.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(web) = component.downcast_mut::<Service>() {
            *web = web.clone().replicas(2);
        } else if let Some(prometheus) = component.downcast_mut::<Prometheus>() {
            *prometheus = prometheus.clone().memory("384MiB");
        } else if let Some(backups) = component.downcast_mut::<Backups>() {
            *backups = backups.clone().disk("26GiB");
        }
    }
    shop.survives.clear();
    shop.without_failover()
}
