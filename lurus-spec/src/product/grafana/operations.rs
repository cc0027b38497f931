//! The data for Grafana's runbook. Its text is in `runbook.md.hbs`.

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::grafana::{Grafana, WEB};

pub(super) fn operations(grafana: &Grafana, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let peers = lowering.peers(&grafana.meta.name.value, WEB);
    let Some(first) = peers.first() else {
        return Vec::new();
    };
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        first,
    )
}
