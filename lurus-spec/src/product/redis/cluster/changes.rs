//! Drift detection for Redis Cluster, and switching the cluster bus to TLS and back.

use std::collections::BTreeMap;

use crate::component::Lowering;
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{DriftCheck, EncryptionState, MemberCommand};
use crate::product::redis::cluster::{RedisCluster, layout};
use crate::product::redis::common::{changes::config_drift_check, tls};

pub(super) fn drift_check(redis: &RedisCluster, lowering: &Lowering<'_>) -> DriftCheck {
    let name = &redis.meta.name.value;
    let mut shards: BTreeMap<u32, Vec<String>> = BTreeMap::new();
    let copies = layout(redis.placement_request(), &lowering.site);
    let port = tls::port(lowering.site.encryption(name));
    for (copy, peer) in copies.iter().zip(lowering.peers(name, port)) {
        let shard = shards.entry(copy.shard).or_default();
        shard.push(format!("{}={peer}", peer.name));
    }
    let shards = shards.into_values().map(|members| members.join(","));
    let mut shards: Vec<String> = shards.collect();
    let filled = usize::try_from(redis.populated_shards()).unwrap_or(usize::MAX);
    if filled < shards.len() {
        // Those after it are to have no slots.
        shards.insert(filled, "-".to_owned());
    }
    let what = Words::new(
        "Redis slots, roles, users and settings",
        "Redis 的槽、角色、用户与设置",
    );
    let mut by_shard = Vec::from_iter(&copies);
    by_shard.sort_by_key(|copy| copy.shard);
    let hosts = Vec::from_iter(by_shard.iter().map(|copy| copy.host.name()));
    // COMPAT(0.5.0): a variable, because its script would take another argument for a shard.
    let env = vec!["env".to_owned(), format!("HOSTS={}", hosts.join(" "))];
    let mut comparison = config_drift_check(what, name, lowering, shards);
    comparison.command = [env, comparison.command].concat();
    comparison
}

/// The bus has one port, for one kind. So all members change it while they run, before the first of them starts anew.
pub(super) fn encryption_state(redis: &RedisCluster, lowering: &Lowering<'_>) -> EncryptionState {
    let name = &redis.meta.name.value;
    let switch_commands = |at: Encryption, to: &str| {
        if lowering.site.encryption(name) != at {
            return Vec::new();
        }
        let peers = lowering.peers(name, tls::TLS_PORT);
        let script = tls::script(Encryption::Accepted, include_str!("turn.sh.hbs"));
        let args = ["sh", "-c", &script, "turn.sh", to].map(str::to_owned);
        let args = args
            .into_iter()
            .chain(peers.iter().map(ToString::to_string));
        Vec::from_iter(
            peers
                .first()
                .map(|first| MemberCommand::new(&first.name, args)),
        )
    };
    EncryptionState {
        before_raising: switch_commands(Encryption::Accepted, "yes"),
        before_lowering: switch_commands(Encryption::Offered, "no"),
        plaintext_clients: tls::plaintext_clients(name, lowering),
        ..EncryptionState::default()
    }
}
