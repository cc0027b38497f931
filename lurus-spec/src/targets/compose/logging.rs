//! Where Docker puts the output of a member.

use super::{Delivery, DeployedMember};
use crate::plan::{Kind, MAX_LOG_FILE_SIZE, MAX_LOG_FILES, Plan, Symbol, Workload};
use crate::yaml::{Node, map};

/// The unit that runs a scheduled task writes its output to the journal already.
pub(crate) fn is_journaled(plan: &Plan, workload: &Workload) -> bool {
    plan.journal_size.is_some() && !matches!(workload.kind, Kind::Scheduled(_))
}

/// No name has a dot, so no cluster's tags begin like those of another.
pub(crate) fn journal_tag(plan: &Plan, member: &str) -> String {
    format!("{}.{member}", plan.identity().project())
}

impl DeployedMember<'_> {
    pub(super) fn logging(&self) -> Node {
        if self.delivery == Delivery::InPlace && is_journaled(self.plan, self.workload) {
            let options = map([("tag", journal_tag(self.plan, &Symbol::OwnName.token()))]);
            return map([("driver", "journald")]).with("options", options);
        }
        let options = map([
            // The log driver reads `m` as a million bytes.
            (
                "max-size",
                format!("{}m", MAX_LOG_FILE_SIZE.bytes() / 1_000_000),
            ),
            ("max-file", MAX_LOG_FILES.to_string()),
        ]);
        map([("driver", "json-file")]).with("options", options)
    }
}
