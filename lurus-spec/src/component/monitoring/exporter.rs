//! Exporters: programs that query another program and publish the results as metrics.
//!
//! In: the component to query. Out: a group with one exporter on each of its hosts, so that losing a host hides only
//! the metrics of that host.

use std::collections::BTreeSet;

use crate::component::{Group, Site, place_sidecars};
use crate::literal::{Name, Port, Size};
use crate::model::{HostRef, Meta, Setting};
use crate::plan::Resources;

/// The name of the port on which an exporter publishes its metrics.
pub(crate) const METRICS_PORT_NAME: &str = "metrics";

/// The memory limit of an exporter, which stores nothing.
const EXPORTER_MEMORY: Size = Size::mib(64);

/// Places one exporter on each of these hosts. `image` is the name of its image in the inventory.
///
/// Exporters that query the server beside them need the hosts in the order of the servers: the n-th exporter then belongs to
/// the n-th server, wherever both run, and one command fits all of them.
pub fn place_exporters(
    meta: &Meta,
    site: &Site<'_>,
    group: &Name,
    image: &'static str,
    hosts: impl IntoIterator<Item = HostRef>,
    port: Setting<Port>,
) -> Group {
    let (port, origin) = port.into_parts();
    let mut known = BTreeSet::new();
    let hosts = hosts.into_iter().filter(|host| known.insert(*host));
    let ports = [(METRICS_PORT_NAME.into(), port, origin)];
    Group {
        image: Some(image),
        ..Group::new(
            group.clone(),
            place_sidecars(meta, site, group, hosts, EXPORTER_MEMORY, &ports),
        )
    }
}

/// The resource limits of an exporter from [`place_exporters`].
pub fn exporter_resources(meta: &Meta) -> Resources {
    Resources::memory(EXPORTER_MEMORY, meta.name.origin.clone())
}
