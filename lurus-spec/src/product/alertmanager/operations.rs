//! Data for the Alertmanager runbook (`runbook.md.hbs`).

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::alertmanager::{Alertmanager, WEB, login};

pub(super) fn operations(alertmanager: &Alertmanager, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let peers = lowering.peers(&alertmanager.meta.name.value, WEB);
    let Some(first) = peers.first() else {
        return Vec::new();
    };
    let data = json!({
        "amtool": format!("amtool {}", login::AMTOOL_LOGIN_FLAG),
        "cluster": lowering.site.folder,
        "first": first,
        "login": login::token(&alertmanager.meta).env_name(),
        "receivers": alertmanager.receivers.iter().any(|set| !set.value.is_heartbeat),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
