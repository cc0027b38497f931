//! How many members may be lost at once, in each mode of replication, so that writes resume by themselves.

use super::Patroni;
use crate::component::{Group, Promotion, Site};
use crate::localization::Words;

impl Patroni {
    /// The condition for one group of members; `None` with asynchronous replication, where any member may be promoted.
    pub(in crate::product) fn promotion(
        &self,
        group: &Group,
        site: &Site<'_>,
    ) -> Option<Promotion> {
        if !self.is_synchronous() {
            return None;
        }
        let is_strict = self.is_strict();
        // With two members, both modes allow one loss. A third member then turns quorum commit on.
        let tolerated_losses: fn(usize) -> usize =
            match (self.supports_quorum_commit(site), is_strict) {
                // `members / 2` standbys confirm a commit, so one of them is among any `members - members / 2` survivors.
                (true, false) => |members| members / 2,
                // Patroni promotes only the synchronous standby, which may be any member.
                (false, false) => |members| 1.min(members.saturating_sub(1)),
                // The new primary accepts no write without a standby.
                (true, true) => |members| (members / 2).min(members.saturating_sub(2)),
                (false, true) => |members| 1.min(members.saturating_sub(2)),
            };
        let name = &group.name;
        let description = match (self.has_quorum_commit(site), is_strict) {
            (true, _) => Words::new(
                "enough members to know the last commit",
                "足以确定最后一次提交的成员",
            ),
            (false, false) => Words::new(
                format!(
                    "the primary of {name} or its synchronous standby, which may be any two members"
                ),
                format!("{name} 的主库或其同步备库（可能是任意两个成员）"),
            ),
            (false, true) => Words::new(
                format!("a member of {name} with the last commit, and a standby for it"),
                format!("{name} 中拥有最后一次提交的成员及其一个备库"),
            ),
        };
        Some(Promotion {
            description,
            members: group.member_names().collect(),
            tolerated_losses,
        })
    }
}
