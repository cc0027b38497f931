//! Adding and removing members, and the check for etcd alarms.
//!
//! All members have the same flags, and the image has no shell, so a member cannot find out whether the others already run: without
//! data it forms a new cluster with those that have none either. So a rollout or an operator lets it join.

use std::collections::BTreeMap;

use crate::component::{Lowering, Peer};
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{
    DriftCheck, JoinMethod, MemberCommand, MemberSteps, Membership, MembershipContract,
    OutputLookup, ResizeLimit, Resizing, Transfer,
};
use crate::product::etcd::commands::{self, etcdctl};
use crate::product::etcd::{CLIENT, Etcd, tls};

/// The steps for a cluster that has this number of members after the change.
pub(super) fn resizing(members: usize) -> Resizing {
    let minority = members.saturating_sub(1) / 2;
    let spare = members.saturating_sub(1);
    let too_many_leave = match spare {
        0 => Words::new(
            "one member is no majority of the old ones, so etcd loses quorum when these stop: keep three members",
            "一个成员不足原有成员的多数，这些成员停止后将无法写入：请保留三个成员",
        ),
        _ => Words::new(
            format!(
                "the remaining {members} are not a majority of the old members, so etcd loses quorum when these stop: remove at most {spare} in one change"
            ),
            format!(
                "其余 {members} 个成员不足原有成员的多数，这些成员停止后将无法写入：每次变更最多移除 {spare} 个"
            ),
        ),
    };
    Resizing {
        joining: Some(MemberSteps {
            steps: Words::new(
                "do not start it with the usual command: first add it with `etcdctl member add`, one member at a time; the runbook has the steps",
                "不要用通常的命令启动它：先用 `etcdctl member add` 让它加入，逐个成员进行；步骤见运维手册",
            ),
            limit: Some((
                ResizeLimit::Count(minority),
                Words::new(
                    format!(
                        "with the usual command, this many new members would form a second, empty cluster: add at most {minority} in one change, or join each one before you apply it"
                    ),
                    format!(
                        "这么多新成员用通常的命令启动时，会组成没有原有数据的第二个集群：每次变更最多增加 {minority} 个，或者在变更生效之前让它们逐个加入"
                    ),
                ),
            )),
        }),
        leaving: MemberSteps {
            steps: Words::new(
                "before it stops, remove it with `etcdctl member remove`, one member at a time; the runbook has the steps",
                "在停止它之前，先用 `etcdctl member remove` 把它移出集群，逐个成员进行；步骤见运维手册",
            ),
            limit: Some((ResizeLimit::Count(spare), too_many_leave)),
        },
    }
}

/// The commands behind these steps. The first member gets them: it never joins or leaves.
pub(super) fn membership(etcd: &Etcd, lowering: &Lowering<'_>) -> MembershipContract {
    let peers = lowering.peers(&etcd.meta.name.value, CLIENT);
    let list = peers.first().map(|coordinator| MemberListEditor {
        etcd,
        lowering,
        coordinator,
    });
    let joins = list
        .iter()
        .flat_map(|list| (1..peers.len()).map(|at| list.join_method(at, at + 1)));
    MembershipContract {
        transfer: Some(Transfer::Rebuilt),
        admit: joins.collect(),
        readmit: rejoin_methods(etcd, lowering),
        remove: list
            .as_ref()
            .map(|list| list.removal_command(Membership::NAME)),
        recover: Some(format!("quorum-recovery {}", Membership::NAME)),
        may_miss_a_restore: true,
        list: Some(super::member_list::build_member_list(etcd, lowering)),
        ..MembershipContract::default()
    }
}

/// The others remember a member that has lost its disk, and refuse a blank one in its place: it has to leave and join again.
fn rejoin_methods(etcd: &Etcd, lowering: &Lowering<'_>) -> BTreeMap<Name, JoinMethod> {
    let peers = lowering.peers(&etcd.meta.name.value, CLIENT);
    let rejoins = (0..peers.len()).filter_map(|at| {
        let list = MemberListEditor {
            etcd,
            lowering,
            coordinator: peers.get(usize::from(at == 0))?,
        };
        Some(list.join_method(at, peers.len()))
    });
    rejoins.collect()
}

/// The list of members, and the running member through which it is changed.
struct MemberListEditor<'a> {
    etcd: &'a Etcd,
    lowering: &'a Lowering<'a>,
    coordinator: &'a Peer,
}

impl MemberListEditor<'_> {
    fn etcdctl_command(&self, args: &[&str]) -> MemberCommand {
        let state = self.lowering.site.encryption(&self.etcd.meta.name.value);
        MemberCommand::new(
            &self.coordinator.name,
            etcdctl(state, self.coordinator, args),
        )
    }

    fn removal_command(&self, line: &str) -> MemberCommand {
        MemberCommand {
            lookup: Some(OutputLookup {
                command: self.etcdctl_command(&["member", "list"]).command,
                line: format!("([0-9a-f]+), [a-z]+, {line}, .*"),
            }),
            ..self.etcdctl_command(&["member", "remove", MemberCommand::LOOKUP_PLACEHOLDER])
        }
    }

    /// How the member at this place joins, so that the cluster has this number of members.
    fn join_method(&self, at: usize, members: usize) -> (Name, JoinMethod) {
        let name = &self.etcd.meta.name.value;
        let state = self.lowering.site.encryption(name);
        let peer = &self.lowering.peers(name, tls::peer_port(state))[at];
        let urls = format!("--peer-urls={}://{peer}", tls::scheme(state));
        let joining = JoinMethod {
            // Until it has started, it has no name on the list.
            forget: self.removal_command(&format!("[^,]*, [a-z]+:..{peer}")),
            admit: self.etcdctl_command(&["member", "add", peer.name.as_str(), &urls]),
            first: commands::command(self.etcd, self.lowering, commands::STATE_EXISTING, members),
            joined_marker: "ready to serve client requests".to_owned(),
        };
        (peer.name.clone(), joining)
    }
}

/// The image has no shell, so this says only what one command does: it prints a line for each alarm, and otherwise nothing.
pub(super) fn drift_checks(etcd: &Etcd, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    let name = &etcd.meta.name.value;
    let peers = lowering.peers(name, CLIENT);
    let endpoints: Vec<String> = peers.iter().map(Peer::to_string).collect();
    let state = lowering.site.encryption(name);
    let endpoints = endpoints.join(&format!(",{}://", tls::scheme(state)));
    let compared = DriftCheck {
        what: Words::new("etcd alarms", "etcd 的告警"),
        members: peers.into_iter().map(|peer| peer.name).collect(),
        command: etcdctl(state, endpoints, &["alarm", "list"]),
    };
    vec![compared]
}
