//! Data for the Consul runbook (`runbook.md.hbs`), and the cost of changing addresses.

use serde_json::json;

use crate::component::Lowering;
use crate::localization::Words;
use crate::plan::{Procedure, StoredPeers, runbook};
use crate::product::consul::{Consul, SERVER};

pub(super) fn operations(consul: &Consul, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let servers = lowering.members(&consul.meta.name.value);
    let (Some(first), Some(last)) = (servers.first(), servers.last()) else {
        return Vec::new();
    };
    let data = json!({
        "first": first.name,
        "last": last.name,
        "others": Vec::from_iter(servers[1..].iter().map(|server| &server.name)),
        "count": servers.len(),
        "spare": (servers.len() - 1) / 2,
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}

/// The addresses of other servers that each server keeps in its data. Servers find each other again even if all move at once.
pub(super) fn stored_peers() -> StoredPeers {
    StoredPeers {
        port: SERVER.into(),
        option: (
            "server_port",
            Consul::new("consul").server_port_or_default().value,
        ),
        steps: Words::new(
            "stop the server until the others have shown it as `failed` for 30 seconds, then start it at its new address; move the next server when this one is a voter again; the runbook has the steps",
            "停止它并在其他服务器上显示为 `failed` 满 30 秒之后，它才能在新地址加入；它参与投票之后再处理下一台；步骤见运维手册",
        ),
        majority_move: None,
    }
}
