//! The values for the NATS runbook. Its text is in `runbook.md.hbs`.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::nats::lower::JOIN_TIMEOUT_SECS;
use crate::product::nats::{MONITOR, Nats};

pub(super) fn operations(nats: &Nats, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let servers = lowering.peers(&nats.meta.name.value, MONITOR);
    let [first, others @ ..] = servers.as_slice() else {
        return Vec::new();
    };
    let forgets = nats.unsynced_window(&lowering.site);
    let data = json!({
        "servers": servers,
        "first": first,
        "other": others.first(),
        // An author adds and removes hosts at the end.
        "last": others.last(),
        "count": servers.len(),
        "fewer": others.len(),
        "majority": servers.len() / 2 + 1,
        "spare": others.len() / 2,
        "streams": nats.stream_names(),
        "forgets": forgets.map(|time| time.to_string()),
        "is_proxied": nats.is_proxied(&lowering.site),
        "patience": JOIN_TIMEOUT_SECS,
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
