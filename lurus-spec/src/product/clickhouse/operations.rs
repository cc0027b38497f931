//! What the runbook of ClickHouse is filled with. Its text is in `runbook.md.hbs`.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::clickhouse::{ClickHouse, client_ports};

pub(super) fn operations(clickhouse: &ClickHouse, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let name = &clickhouse.meta.name.value;
    let state = lowering.site.encryption(name);
    let peers = lowering.peers(name, client_ports(state).0);
    let Some(server) = peers.first() else {
        return Vec::new();
    };
    let data = json!({
        "server": server,
        "tls": state.clients_use_tls(),
        "task": clickhouse.schema_task_name(),
        "days": clickhouse.retention_days(),
        "backed_up": lowering.site.backed_up_by(name).is_some(),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
