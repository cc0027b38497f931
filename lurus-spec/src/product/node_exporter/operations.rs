//! The data for node exporter's runbook. Its text is in `runbook.md.hbs`.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::node_exporter::{METRICS, NodeExporter};

pub(super) fn operations(exporter: &NodeExporter, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let peers = lowering.peers(&exporter.meta.name.value, METRICS);
    let Some(first) = peers.first() else {
        return Vec::new();
    };
    let data = json!({
        "first": first,
        "target": lowering.target(),
        "cluster": lowering.site.folder,
        "tls": lowering.site.has_certificates(),
        "only_host": lowering.site.inventory.hosts().len() == 1,
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
