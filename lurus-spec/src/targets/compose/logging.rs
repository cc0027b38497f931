//! Where Docker puts the output of a member.

use super::{Delivery, DeployedMember};
use crate::plan::{Kind, LOG_FILE, LOG_FILES, Plan, Symbol, Workload};
use crate::yaml::{Node, map};

/// The unit that runs a scheduled task writes its output to the journal already.
pub(crate) fn is_journaled(plan: &Plan, workload: &Workload) -> bool {
    plan.journal.is_some() && !matches!(workload.kind, Kind::Scheduled(_))
}

/// No name has a dot, so no cluster's tags begin like those of another.
pub(crate) fn tag(plan: &Plan, member: &str) -> String {
    format!("{}.{member}", plan.identity().project())
}

impl DeployedMember<'_> {
    pub(super) fn logging(&self) -> Node {
        if self.delivery == Delivery::InPlace && is_journaled(self.plan, self.workload) {
            let options = map([("tag", tag(self.plan, &Symbol::OwnName.token()))]);
            return map([("driver", "journald")]).with("options", options);
        }
        let options = map([
            // The log driver reads `m` as a million bytes.
            ("max-size", format!("{}m", LOG_FILE.bytes() / 1_000_000)),
            ("max-file", LOG_FILES.to_string()),
        ]);
        map([("driver", "json-file")]).with("options", options)
    }
}
