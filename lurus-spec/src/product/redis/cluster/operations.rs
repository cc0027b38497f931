//! The values for the Redis Cluster runbook. Its text is in `runbook.md.hbs`.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::plan::{Details, Procedure, runbook};
use crate::product::common::runbook_script;
use crate::product::redis::cluster::{RedisCluster, layout};
use crate::product::redis::common::tls;

pub(super) fn operations(redis: &RedisCluster, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let name = &redis.meta.name.value;
    let state = lowering.site.encryption(name);
    let peers = lowering.peers(name, tls::port(state));
    let tasks = lowering.members(&redis.task());
    let (Some(first), Some(task)) = (peers.first(), tasks.first()) else {
        return Vec::new();
    };
    let layout = layout(redis.placement_request(), &lowering.site);
    // Each member with its shard, and whether it leads when the cluster is formed.
    let placed = layout.iter().zip(&peers).zip(lowering.members(name));
    let placed: Vec<_> = placed
        .map(|((copy, peer), member)| (copy.shard, copy.number == 0, peer, &member.host))
        .collect();
    let replicas = || placed.iter().filter(|(_, leads, ..)| !leads);
    let masters = placed.iter().filter(|(_, leads, ..)| *leads);
    let masters = masters.map(|(shard, _, peer, host)| {
        let replica = replicas().find(|(other, ..)| other == shard);
        let replica = replica
            .map(|(_, _, peer, host)| json!({"name": peer.name, "port": peer.port, "host": host}));
        json!({
            "shard": shard,
            "name": peer.name,
            "port": peer.port,
            "host": host,
            "replica": replica,
        })
    });
    let masters: Vec<Value> = masters.collect();
    let timeout = redis.node_timeout_or_default().value;
    let data = json!({
        "cli": tls::cli_command(state).join(" "),
        "first": first,
        "replica": replicas().next().map_or(first, |(_, _, peer, _)| peer),
        "count": masters.len(),
        "majority": masters.len() / 2 + 1,
        "masters": masters,
        "task": task.name,
        "timeout": timeout.to_string(),
        "refused_for": timeout.as_millis() * 2 / 1000,
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}

pub(super) fn automate(redis: &RedisCluster, lowering: &Lowering<'_>, details: &mut Details) {
    let name = &redis.meta.name.value;
    if let Some(task) = lowering.members(&redis.task()).first() {
        let state = lowering.site.encryption(name);
        let members = lowering.peers(name, tls::port(state));
        let data = json!({
            "name": name,
            "task": task.name,
            "members": members,
            "cli": tls::cli_command(state).join(" "),
            "serves": runbook_script(include_str!("serves.sh")),
            "recover": runbook_script(include_str!("recover.sh")),
        });
        details.automate(name, include_str!("commands.md.hbs"), &data);
    }
}
