//! The membership contract: how the members of a group with data are replaced, moved, added and removed.

use std::collections::BTreeMap;

use super::member_list::MemberList;
use super::{MemberCommand, MemberSteps, Resizing, Text};
use crate::literal::Name;
use crate::localization::Words;

/// What a rollout on hosts needs to change the members of a group that has data. Set it in
/// [`Workload::membership`](super::Workload::membership).
///
/// A rollout takes these steps, and skips those that the group does not declare:
///
/// 1. The members that stay are [`caught_up`](Self::caught_up).
/// 2. The old member, if it lives, runs [`switchover`](super::Workload::switchover) and [`hand_over`](Self::hand_over), and stops.
/// 3. A peer runs [`release`](Self::release). All new members start empty, and the component's tasks run again.
/// 4. Each runs [`join`](Self::join), and then `caught_up`.
/// 5. Each member runs [`forget`](Self::forget).
/// 6. Members whose files have changed restart, one at a time. Then [`settle`](Self::settle) runs.
///
/// Every command must be safe to repeat. All but `settle` are repeated until they succeed, so they should end within 30 seconds, and
/// print the reason for a failure as their last line. The rollout repeats `caught_up` and `hand_over` for an hour, and the others for
/// five minutes. Before step 6, a member may still have its former files, so pass addresses as arguments.
///
/// Take the hosts of members from `Lowering::members` or `Lowering::peers`, and not from `Meta::hosts`: while several hosts move in
/// passes, some members are still on their former hosts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct MembershipContract {
    /// How a member's data gets to another host. Without it, members that talk to each other cannot move.
    pub transfer: Option<Transfer>,
    /// Set if, as described, a member has the only copy of some data: which data, and what to do before a move.
    /// `gen`, `diff` and `rollout` print it, and the move is refused.
    pub only_copy: Option<String>,
    /// Runs in a member before it moves or leaves. It fails while that member has data that no other has.
    pub hand_over: Option<Vec<Text>>,
    /// Runs in a member that stays, before another starts empty, and frees that one's name.
    /// The word [`Membership::NAME`] stands for it.
    pub release: Option<Vec<Text>>,
    /// Runs in a member that has started empty, and makes it a part of the group.
    pub join: Option<Vec<Text>>,
    /// Succeeds in a member that has all of its data, and its vote. It must not depend on a peer that is down, and exits with 75 if it cannot tell.
    /// Without it, a group with a [`switchover`](super::Workload::switchover) waits for the check of its runbook, and others only until it is ready.
    pub caught_up: Option<Vec<Text>>,
    /// Takes a member that is no longer described out of the group, before it stops or after it has died.
    /// [`Membership::NAME`] stands for its name.
    pub remove: Option<MemberCommand>,
    /// Drops all that is not a described member from the list of the member in which it runs.
    pub forget: Option<Vec<Text>>,
    /// For each member that is meant to lead, a command that takes the lead back. It succeeds at once if the member has it.
    pub settle: BTreeMap<Name, Vec<Text>>,
    /// Succeeds in a member whose group can take new members. If it fails in all of them while at most half of the members
    /// run, `status` and `rollout` name `recover`, and `rollout` starts no empty member. It exits with 75 if it cannot tell.
    pub quorum_check: Option<Vec<Text>>,
    /// What follows `cargo xtask run CLUSTER` once a majority is lost for good: the verb and the subject of a procedure
    /// from [`Details::automate`](super::Details::automate). [`Membership::NAME`] stands for a surviving member.
    pub recover: Option<String>,
    /// For a program that has to be on its group's list before it starts: how each additional member gets there.
    pub admit: BTreeMap<Name, JoinMethod>,
    /// The same for a member that has lost its data.
    pub readmit: BTreeMap<Name, JoinMethod>,
    /// Whether a member that was down during a restore drops its own data when it returns, and takes that of the others.
    /// Only then can `restore --without` leave it out. [`Transfer::Rebuilt`] promises less: it is about members that start empty.
    pub may_miss_a_restore: bool,
    /// Where it can be read, the steps follow from this list, and not from `admit`, `readmit` and `remove`.
    pub list: Option<MemberList>,
    /// Whether removing a member needs consent, although the others could rebuild it.
    pub(crate) is_resized_manually: bool,
}

/// How a member's data gets to another host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Transfer {
    /// It starts empty, and the other members send it their data.
    Rebuilt,
    /// It stops, and its volumes are copied.
    Copied,
}

impl MembershipContract {
    /// Whether a rollout on hosts adds and removes members without a manual step.
    pub fn is_automatic(&self) -> bool {
        self.transfer == Some(Transfer::Rebuilt) && !self.is_resized_manually
    }

    /// The order that takes this member out of the group.
    pub fn removal_command(&self, member: &Name) -> Option<MemberCommand> {
        let mut order = self.remove.clone()?;
        for word in order
            .command
            .iter_mut()
            .filter(|word| *word == Membership::NAME)
        {
            *word = member.to_string();
        }
        if let Some(lookup) = &mut order.lookup {
            lookup.line = lookup.line.replace(Membership::NAME, member.as_str());
        }
        Some(order)
    }

    /// What `diff` says about fewer members if the workload has no steps of its own.
    pub(crate) fn default_resizing(&self) -> Option<Resizing> {
        self.is_automatic().then(|| Resizing {
            joining: None,
            leaving: MemberSteps {
                steps: Words::new(
                    "the others have its data; it has to leave their member list, as `rollout` arranges on hosts",
                    "其他成员拥有它的数据；必须把它移出成员列表，主机上的 `rollout` 会这样做",
                ),
                limit: None,
            },
        })
    }
}

/// The placeholder in the commands of a [`MembershipContract`].
#[derive(Clone, Copy, Debug)]
pub enum Membership {}

impl Membership {
    /// Stands for the name of a member, as a word of a command or in the pattern of a lookup.
    pub const NAME: &str = "NAME";
}

/// How a member without data joins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinMethod {
    /// Removes from the list what an interrupted attempt has left there.
    pub forget: MemberCommand,
    /// Puts it on the list.
    pub admit: MemberCommand,
    /// Its command for the first start.
    pub first: Vec<Text>,
    /// What that prints once the member has joined.
    pub joined_marker: String,
}
