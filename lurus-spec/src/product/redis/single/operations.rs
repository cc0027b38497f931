//! The values for the Redis runbook. Its text is in `runbook.md.hbs`, and in `replicas.md.hbs` if the server has replicas.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{Procedure, runbook};
use crate::product::redis::common::{AppendSync, tls};
use crate::product::redis::single::Redis;

pub(super) fn operations(redis: &Redis, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let name = &redis.meta.name.value;
    let state = lowering.site.encryption(name);
    let servers = lowering.peers(name, tls::port(state));
    let Some(first) = servers.first() else {
        return Vec::new();
    };
    let data = json!({
        "cli": tls::cli_command(state).join(" "),
        "name": name,
        "servers": servers,
        "first": first,
        "flushes": redis.fsync_policy(&lowering.site) == AppendSync::Always,
        "backed_up": lowering.site.backed_up_by(name).is_some(),
    });
    let (english, chinese) = match redis.has_replicas() {
        true => (
            include_str!("replicas.md.hbs"),
            include_str!("replicas.zh.md.hbs"),
        ),
        false => (
            include_str!("runbook.md.hbs"),
            include_str!("runbook.zh.md.hbs"),
        ),
    };
    runbook(english, chinese, &data)
}
