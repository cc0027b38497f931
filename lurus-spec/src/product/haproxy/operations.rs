//! The data for the HAProxy runbook. Its text is in `runbook.md.hbs`.

use serde_json::{Value, json};

use crate::component::{Endpoint, Lowering};
use crate::plan::{Procedure, runbook};
use crate::product::haproxy::balanced::backends;
use crate::product::haproxy::{HaProxy, STATS};

pub(super) fn operations(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let peers = lowering.peers(&haproxy.meta.name.value, STATS);
    let Some(first) = peers.first() else {
        return Vec::new();
    };
    let databases = haproxy.postgres.as_ref().map(|set| {
        let servers = lowering.endpoint(&set.value.members());
        let servers = servers.and_then(Endpoint::group);
        let servers = servers.map_or(&[][..], |(group, _)| lowering.members(group));
        let names = servers.iter().map(|server| &server.name);
        names.collect::<Vec<_>>()
    });
    // Without a failover, each server is only in the backend of its role.
    let described_primary = haproxy
        .postgres
        .as_ref()
        .and_then(|set| lowering.endpoint(&set.value.primary())?.fixed_role_holder());
    let backends = backends(haproxy, lowering);
    let backends = backends.iter().map(|backend| {
        let servers = backend.servers.iter();
        let servers: Vec<_> = servers.map(|server| server.name.to_string()).collect();
        json!({"name": backend.name.to_string(), "servers": servers})
    });
    let data = json!({
        "first": first,
        "secrets_file": lowering.secrets_file(),
        "write": haproxy.write_port_or_default().value,
        "described_primary": described_primary.is_some(),
        "databases": databases,
        "balances": !haproxy.balanced.is_empty() || !haproxy.nats.is_empty(),
        "backends": backends.collect::<Vec<Value>>(),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
