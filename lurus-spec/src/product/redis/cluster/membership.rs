//! How nodes are replaced, moved and removed. The task that forms the cluster lets them join.

use serde_json::json;

use crate::component::Lowering;
use crate::literal::Name;
use crate::plan::{Body, ConfigFile, Cost, MembershipContract, Symbol, Transfer};
use crate::product::common::{inline_script, quorum_recovery};
use crate::product::redis::cluster::{BUS, RedisCluster, layout};
use crate::product::redis::common::tls;
use crate::template;

pub(super) fn membership_contract(
    redis: &RedisCluster,
    lowering: &Lowering<'_>,
) -> MembershipContract {
    let name = &redis.meta.name.value;
    let state = lowering.site.encryption(name);
    let port = Symbol::OwnPort(tls::port(state).into()).token();
    let client = [&tls::cli_command(state)[..], &["-p", &port]].concat();
    let peers = lowering.peers(name, BUS);
    let peers = Vec::from_iter(peers.iter().map(ToString::to_string)).join(" ");
    let with_peers = [&[peers.as_str()], &client[..]].concat();
    let fail_back = inline_script(
        include_str!("fail-back.sh"),
        [&[port.as_str()], &tls::cli_command(state)[..]].concat(),
    );
    let masters = masters(redis, lowering).into_iter();
    MembershipContract {
        transfer: Some(Transfer::Rebuilt),
        hand_over: Some(inline_script(include_str!("hand-over.sh"), client.clone())),
        caught_up: Some(inline_script(include_str!("caught-up.sh"), client.clone())),
        forget: Some(inline_script(include_str!("forget.sh"), with_peers)),
        quorum_check: Some(inline_script(include_str!("serves.sh"), client)),
        // A host with most of the masters would take the cluster down with it.
        settle: masters.map(|member| (member, fail_back.clone())).collect(),
        recover: Some(quorum_recovery()),
        ..MembershipContract::default()
    }
}

/// The members that are meant to be masters.
pub(super) fn masters(redis: &RedisCluster, lowering: &Lowering<'_>) -> Vec<Name> {
    let places = layout(redis.placement_request(), &lowering.site);
    let members = places.iter().zip(lowering.members(&redis.meta.name.value));
    let masters = members.filter(|(place, _)| place.number == 0);
    masters.map(|(_, member)| member.name.clone()).collect()
}

/// The script with which those fail back by themselves. Each run reads it again, so a new shard restarts nobody.
pub(super) fn failback_script(redis: &RedisCluster, lowering: &Lowering<'_>) -> ConfigFile {
    let state = lowering.site.encryption(&redis.meta.name.value);
    let values = json!({
        "name": Symbol::OwnName.token(),
        "masters": masters(redis, lowering),
        "cli": tls::cli_command(state).join(" "),
        "port": Symbol::OwnPort(tls::port(state).into()).token(),
    });
    let text = template::render("settle.sh", include_str!("settle.sh.hbs"), &values);
    ConfigFile::new("settle.sh", Body::Lines(text.into()), Cost::Nothing)
}
