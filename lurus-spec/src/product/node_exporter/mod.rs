//! Node exporter: host metrics.
//!
//! One runs on each host that is named, independent of what else runs there. It can read the whole file system of its host,
//! and cannot change it.

mod lower;
mod maintenance_alerts;
mod monitoring;
mod operations;

#[cfg(test)]
mod tests;

use crate::component::{Component, Declaration, Group, Lowering, Site, Survival, place_by_host};
use crate::literal::{Port, Size};
use crate::localization::Words;
use crate::model::{Meta, Setting};
use crate::plan::{Procedure, Workload};
use crate::product::common::probe;

/// Host metrics: disks, memory, CPU and clock.
#[derive(Component, Clone, Debug)]
#[component(kind = "node-exporter")]
pub struct NodeExporter {
    meta: Meta,
    /// Port for metrics.
    #[option(default_value = "9100", cost = "recreate")]
    port: Option<Setting<Port>>,
}

const METRICS: &str = "metrics";

/// The memory limit of an exporter, unless the description sets one.
const MEMORY: Size = Size::mib(64);

impl Component for NodeExporter {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (port, origin) = self.port_or_default().into_parts();
        let ports = [(METRICS.into(), port, origin)];
        let hosts = meta.hosts().iter().copied();
        let members = place_by_host(meta, site, name, hosts, MEMORY, &ports);
        let exporters = Group {
            readiness: Some(probe(METRICS, "/")),
            is_per_host: true,
            ..Group::new(name.clone(), members)
        };
        let what = Words::new("one node exporter", "任意一个 node exporter");
        Declaration {
            image: Some("node-exporter"),
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![monitoring::rules(name, site.has_certificates())],
            dashboards: vec![monitoring::dashboard(name)],
            survival: vec![Survival::any(what, exporters.member_names())],
            groups: vec![exporters],
            ..Declaration::default()
        }
    }

    fn exports_task_metrics(&self) -> bool {
        true
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }
}
