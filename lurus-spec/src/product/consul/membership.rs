//! How servers are replaced, moved and removed. An empty server joins by itself, and any server may lead.

use serde_json::json;

use crate::component::Lowering;
use crate::localization::Words;
use crate::plan::{
    Details, MemberSteps, Membership, MembershipContract, ResizeLimit, Resizing, Text, Transfer,
};
use crate::product::common::{inline_script, members_with_peers, quorum_recovery, runbook_script};
use crate::product::consul::Consul;

const SOLE_VOTER: &str = include_str!("sole-voter.sh");

pub(super) fn server_contract(consul: &Consul, lowering: &Lowering<'_>) -> MembershipContract {
    let name = &consul.meta.name.value;
    let servers = lowering.members(name);
    let agents = lowering.members(&consul.agents_name());
    let names = servers.iter().chain(agents).map(|one| one.name.to_string());
    let forget = [SOLE_VOTER, include_str!("forget.sh")].concat();
    let count = std::iter::once(servers.len().to_string());
    let has_peers = servers.len() > 1;
    MembershipContract {
        transfer: Some(match has_peers {
            true => Transfer::Rebuilt,
            false => Transfer::Copied,
        }),
        release: Some(release_command()),
        caught_up: Some(inline_script::<Text>(include_str!("caught-up.sh"), [])),
        forget: Some(inline_script(&forget, count.chain(names))),
        quorum_check: Some(inline_script::<Text>(include_str!("probe.sh"), [])),
        recover: has_peers.then(quorum_recovery),
        ..MembershipContract::default()
    }
}

pub(super) fn agent_contract() -> MembershipContract {
    MembershipContract {
        transfer: Some(Transfer::Rebuilt),
        release: Some(release_command()),
        ..MembershipContract::default()
    }
}

fn release_command() -> Vec<Text> {
    inline_script(include_str!("release.sh"), [Membership::NAME])
}

pub(super) fn automate(consul: &Consul, lowering: &Lowering<'_>, details: &mut Details) {
    let name = &consul.meta.name.value;
    let servers = lowering.members(name);
    if servers.len() > 1 && lowering.is_on_hosts() {
        let data = json!({
            "servers": members_with_peers(servers),
            "losses": runbook_script(include_str!("losses.sh")),
            "sole_voter": runbook_script(&["set -eu", SOLE_VOTER, "sole_voter"].join("\n")),
        });
        details.automate(name, include_str!("commands.md.hbs"), &data);
    }
}

pub(super) fn resizing(remaining: usize) -> Resizing {
    let too_many = Words::new(
        "the others would lose their quorum: remove fewer than half of the servers in one change",
        "其余服务器会失去多数：每次变更移除的服务器须少于一半",
    );
    let steps = match remaining {
        1 => Words::new(
            "once they have stopped, the last server restarts as the only voter, with a `peers.json`",
            "它们停止之后，最后一台服务器借助 `peers.json` 以唯一投票成员的身份重启",
        ),
        _ => Words::new(
            "once they have stopped, the leader removes them from Raft",
            "它们停止之后，leader 会把它们移出 Raft",
        ),
    };
    Resizing {
        joining: None,
        leaving: MemberSteps {
            steps,
            limit: (remaining > 1).then(|| (ResizeLimit::Count(remaining - 1), too_many)),
        },
    }
}
