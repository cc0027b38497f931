//! Data for the etcd runbook (`runbook.md.hbs`), and the cost of changing addresses.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{Details, Procedure, StoredPeers, Text, quote_for_runbook, runbook};
use crate::product::etcd::commands;
use crate::product::etcd::{CLIENT, Etcd, tls};

/// This many members form a cluster; any further ones may be new.
const INITIAL_MEMBERS: usize = 3;

pub(super) fn operations(etcd: &Etcd, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let (english, chinese) = (
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
    );
    runbook_data(etcd, lowering).map_or_default(|data| runbook(english, chinese, &data))
}

pub(super) fn automate(etcd: &Etcd, lowering: &Lowering<'_>, details: &mut Details) {
    // Only a rollout on hosts lets the others join again.
    let is_supported = lowering.is_on_hosts();
    if let Some(data) =
        runbook_data(etcd, lowering).filter(|data| is_supported && data["count"] != 1)
    {
        details.automate(
            &etcd.meta.name.value,
            include_str!("commands.md.hbs"),
            &data,
        );
    }
}

fn runbook_data(etcd: &Etcd, lowering: &Lowering<'_>) -> Option<Value> {
    let name = &etcd.meta.name.value;
    let state = lowering.site.encryption(name);
    let clients = lowering.peers(name, CLIENT);
    let peers = lowering.peers(name, tls::peer_port(state));
    let count = clients.len();
    // Its command, in a cluster of the first `members` that already exists.
    let command = |members| {
        let args = commands::command(etcd, lowering, commands::STATE_EXISTING, members);
        quote_for_runbook(args.iter().map(Text::tokens))
    };
    let members = (1..).zip(clients.iter().zip(&peers));
    let members = members.map(|(number, (client, peer))| {
        json!({
            "name": client.name,
            "at": client.to_string(),
            "port": client.port,
            "peer": peer.to_string(),
            "command": command(number),
        })
    });
    let members: Vec<Value> = members.collect();
    let (first, others) = members.split_first()?;
    let majority = count / 2 + 1;
    Some(json!({
        "members": members,
        "scheme": tls::scheme(state),
        "first": first,
        "other": others.first(),
        "others": others,
        "later": members.get(INITIAL_MEMBERS..).unwrap_or_default(),
        "count": count,
        "majority": majority,
        "lost": count - majority + 1,
        "spare": others.len() / 2,
        "election": etcd.effective_election_timeout().value.to_string(),
        "existing": command(count),
        "peer_port": peers.first().map(|peer| peer.port),
    }))
}

/// The addresses of other members that each member keeps in its data: `--initial-cluster` is used only at the first start.
pub(super) fn stored_peers(state: Encryption) -> StoredPeers {
    let defaults = Etcd::new("etcd");
    let scheme = tls::scheme(state);
    let update_command = format!(
        "`etcdctl member update MEMBER_ID --peer-urls={scheme}://OLD_PEER,{scheme}://NEW_PEER`"
    );
    StoredPeers {
        port: tls::peer_port(state).into(),
        option: match state.clients_use_tls() {
            true => ("tls_peer_port", defaults.tls_peer_port_or_default().value),
            false => ("peer_port", defaults.peer_port_or_default().value),
        },
        steps: Words::new(
            format!(
                "before it moves, register both addresses: {update_command}; the runbook has the steps"
            ),
            format!("迁移之前，先把新旧两个地址都告诉其他成员：{update_command}；步骤见运维手册"),
        ),
        majority_move: Some(Words::new(
            format!(
                "members find each other by address, and lose quorum once most of them have moved: before the first one \
                 moves, run {update_command} for each; the runbook has the steps"
            ),
            format!(
                "成员按地址互相识别，多数成员迁移后将无法形成多数派：第一个成员迁移之前，为每个成员执行 {update_command}；步骤见运维手册"
            ),
        )),
    }
}
