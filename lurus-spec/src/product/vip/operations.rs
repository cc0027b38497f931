//! The data for the virtual IP's runbooks: one for keepalived, and one for a provider's load balancer.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::nginx::{HTTP, HTTPS};
use crate::product::vip::Vip;

pub(super) fn operations(vip: &Vip, lowering: &Lowering<'_>) -> Vec<Procedure> {
    if vip.is_external() {
        return external_vip_procedures(vip, lowering);
    }
    let members = lowering.members(&vip.meta.name.value).iter();
    let members = members.map(|member| json!({"name": member.name}));
    let members: Vec<Value> = members.collect();
    let (Some(first), Some(interface)) = (members.first(), &vip.interface) else {
        return Vec::new();
    };
    let data = json!({
        "address": vip.address.value,
        "interface": interface.value.as_str(),
        "router": vip.router_or_default().value,
        "members": members,
        "first": first,
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}

fn external_vip_procedures(vip: &Vip, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let Some(edge) = vip.leads_to.as_ref().map(|set| &set.value) else {
        return Vec::new();
    };
    let servers = |port: &str| -> Vec<String> {
        let peers = lowering.peers(edge.name(), port).into_iter();
        peers.map(|peer| peer.to_string()).collect()
    };
    let listeners = [HTTPS, HTTP].map(|port| {
        let edge_peers = lowering.peers(edge.name(), port);
        json!({"port": edge_peers.first().map_or(0, |peer| peer.port), "servers": servers(port)})
    });
    let pages = match vip.checked_from.is_empty() {
        true => Vec::new(),
        false => servers(&edge.status().endpoint),
    };
    let data = json!({
        "address": vip.address.value,
        "listeners": listeners,
        "pages": pages,
    });
    runbook(
        include_str!("provided.md.hbs"),
        include_str!("provided.zh.md.hbs"),
        &data,
    )
}
