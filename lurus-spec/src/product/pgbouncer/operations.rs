//! The data for the PgBouncer runbook. Its text is in `runbook.md.hbs`.

use serde_json::json;

use crate::component::{EndpointRef, Lowering, ResolvedEndpoint};
use crate::plan::{Procedure, runbook};
use crate::product::pgbouncer::{PgBouncer, SQL, lower};

pub(super) fn operations(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let instances = lowering.peers(&pgbouncer.meta.name.value, SQL);
    let Some(first) = instances.first() else {
        return Vec::new();
    };
    let (primary, _) = lower::backend_endpoints(pgbouncer);
    let primary = bypass_address(pgbouncer, lowering, &primary);
    let data = json!({
        "instances": instances,
        "first": first,
        "primary": primary.map(|(address, port)| json!({"address": address, "port": port})),
        "by_transaction": pgbouncer.pools_transactions(),
        "direct": pgbouncer.direct_connections_or_default().value,
        "wait": pgbouncer.wait_timeout_or_default().value.to_string(),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}

/// The address where the first instance, and applications on its host, reach the primary without a pool.
fn bypass_address(
    pgbouncer: &PgBouncer,
    lowering: &Lowering<'_>,
    primary: &EndpointRef,
) -> Option<(String, u16)> {
    let name = &pgbouncer.meta.name.value;
    let peer = match lowering.resolve_endpoint(name, primary)? {
        ResolvedEndpoint::Colocated { group, port } => {
            let first_instance = lowering.members(name).first()?;
            let members = lowering.members(group).iter();
            let colocated = members
                .zip(lowering.peers(group, port))
                .find(|(member, _)| member.host == first_instance.host);
            colocated?.1
        }
        ResolvedEndpoint::Members(peers) => peers.into_iter().next()?,
        ResolvedEndpoint::Role { address, port } => return Some((address, port.get())),
        ResolvedEndpoint::External(remote) => {
            return Some((remote.host.to_string(), remote.port.get()));
        }
    };
    Some((peer.address, peer.port))
}
