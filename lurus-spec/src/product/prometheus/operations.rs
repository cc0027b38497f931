//! The data for Prometheus's runbook. Its text is in `runbook.md.hbs`.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::prometheus::{Prometheus, WEB};

pub(super) fn operations(prometheus: &Prometheus, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let servers = lowering.peers(&prometheus.meta.name.value, WEB);
    let [first, others @ ..] = servers.as_slice() else {
        return Vec::new();
    };
    let sources = prometheus
        .federating
        .iter()
        .flat_map(|source| lowering.peers(source.value.name(), WEB));
    let data = json!({
        "first": first,
        "others": others,
        "federates": prometheus.federating.is_some(),
        "sources": Vec::from_iter(sources),
        "kept": prometheus.retention_or_default().value.to_string(),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
