//! The lines that tell whether a component has a primary.

use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::targets::Target;

/// The line that succeeds if other members follow this one; `None` if its group has no such member.
pub(crate) fn leader_check(
    target: &dyn Target,
    plan: &Plan,
    workload: &Workload,
    member: &Member,
) -> Option<String> {
    target.query_command(plan, member, workload.leads.as_ref()?)
}

/// Lines that succeed for the members of a component that others follow.
#[derive(Clone, Debug)]
pub(crate) struct LeaderWatch {
    pub(crate) component: String,
    pub(crate) lines: Vec<String>,
    /// Whether the stage replaces such a member.
    pub(crate) is_leader: bool,
}

impl LeaderWatch {
    /// `None` if no member leads this component.
    pub(crate) fn of(
        target: &dyn Target,
        plan: &Plan,
        component: &Name,
        is_leader: bool,
    ) -> Option<Self> {
        let members = plan
            .members()
            .filter(|(group, _)| &group.component == component);
        let lines = members.filter_map(|(group, one)| leader_check(target, plan, group, one));
        let lines: Vec<String> = lines.collect();
        (!lines.is_empty()).then(|| Self {
            component: component.to_string(),
            lines,
            is_leader,
        })
    }

    /// Whether the stage replaces a leader that another member can take over from.
    pub(crate) fn is_switchover(&self) -> bool {
        self.is_leader && self.lines.len() > 1
    }
}
