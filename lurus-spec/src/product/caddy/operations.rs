//! The data for Caddy's runbook. Its text is in `runbook.md.hbs`.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::caddy::{
    CHECK_INTERVAL, CONNECT_TIMEOUT_SECS, Caddy, METRICS, READINESS_TIMEOUT_SECS,
};

pub(super) fn operations(caddy: &Caddy, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let instances = lowering.peers(&caddy.meta.name.value, METRICS);
    let Some(first) = instances.first() else {
        return Vec::new();
    };
    let data = json!({
        "instances": instances,
        "first": first,
        "access_log": super::lower::access_log(caddy),
        "is_open": !caddy.domains.is_empty(),
        "drain": caddy.drain_or_default().value.to_string(),
        "asked_every": CHECK_INTERVAL,
        "answers_within": READINESS_TIMEOUT_SECS,
        "gone_after": CHECK_INTERVAL + CONNECT_TIMEOUT_SECS,
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
