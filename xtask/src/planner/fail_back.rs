//! Gives leadership back to the members that are meant to have it, once their component is healthy again.

use lurus_spec::plan::{Member, Workload};

use crate::backend::runtime::Runtime;
use crate::step::{Action, Stage, Subject};

/// Empty unless one of these members has such a place.
pub(crate) fn fail_back_stage(runtime: &dyn Runtime, members: &[(&Workload, &Member)]) -> Stage {
    let (target, plan) = (runtime.target(), runtime.plan());
    let (members, lines) = members
        .iter()
        .filter_map(|(group, one)| {
            let line = target.query_command(plan, one, group.membership.settle.get(&one.name)?)?;
            Some((Subject::of(group, one), line))
        })
        .unzip();
    Stage::single_step(Action::FailBack(members), lines)
}
