//! The data for a service's runbook. Its text is in `runbook.md.hbs`, and in `runs.md.hbs` if it has a schedule.

use std::collections::BTreeMap;

use serde_json::json;

use crate::component::{Lowering, Peer, Value};
use crate::plan::{PortName, Procedure, Text, quote_for_runbook, runbook};
use crate::product::service::Service;
use crate::product::service::command::resolve_command;

pub(super) fn operations(service: &Service, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let name = &service.meta.name.value;
    let [first, others @ ..] = lowering.members(name) else {
        return Vec::new();
    };
    if let Some(runs) = service.scheduled_runs() {
        let data = json!({
            "name": name,
            "host": first.host,
            "schedule": runs.schedule.to_string(),
            "zone": runs.schedule.zone().to_string(),
            "longest": runs.timeout.to_string(),
        });
        let (english, chinese) = (include_str!("runs.md.hbs"), include_str!("runs.zh.md.hbs"));
        return runbook(english, chinese, &data);
    }
    let resolve = |value: &Value| service.resolve(value, lowering, &mut BTreeMap::new());
    let address = |port: &PortName| {
        let unnamed = first
            .port(port)
            .filter(|_| lowering.is_interchangeable(name));
        if let Some(number) = service.fixed_port_number(port).or(unnamed) {
            return format!("127.0.0.1:{number}");
        }
        let peers = lowering.peers(name, port);
        peers.first().map_or_default(Peer::to_string)
    };
    let health = service.health(lowering, address, resolve);
    let health = health.map(|health| quote_for_runbook(health.command.iter().map(Text::tokens)));
    let readiness = service.readiness.as_ref();
    let setup = service.setup.as_ref();
    let instances = lowering.members(name).iter();
    let instances: Vec<_> = instances.map(|instance| &instance.name).collect();
    let owners = service
        .volume_owners()
        .into_iter()
        .map(|owner| json!({ "name": owner, "backups": lowering.site.backed_up_by(owner) }));
    let data = json!({
        "name": name,
        "host": first.host,
        "owners": Vec::from_iter(owners),
        "instances": instances,
        "first": first.name,
        "several": !others.is_empty(),
        "readiness": readiness.map(|set| set.value.to_string()),
        "health": health,
        "setup": setup.map(|_| quote_for_runbook(resolve_command(setup, resolve).iter().map(Text::tokens))),
        "drain": service.drain_time().to_string(),
        "grace": service.stop_grace_period().to_string(),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
