//! Stores that at least double in size. Their new members could form an empty store of their own.

use lurus_spec::plan::{Plan, Workload};
use lurus_spec::settings::Record;

use crate::changes::relocated::is_rebuilt;
use crate::observe::hosts::Observed;

/// Those in which a member still lacks its data.
pub(crate) fn scaling_stores<'p>(
    plan: &'p Plan,
    now: &Record,
    observed: &Observed,
) -> Vec<&'p Workload> {
    let mut stores = Vec::from_iter(plan.workloads.iter().filter(|group| {
        let mut members = group.members.iter();
        is_rebuilt(plan, group) && members.any(|one| !observed.has_volumes(group, one))
    }));
    if !stores.is_empty() {
        let records = Vec::from_iter(observed.settings().iter().map(|text| Record::parse(text)));
        stores.retain(|group| {
            let mut sizes = records.iter().map(|record| record.member_count(group));
            sizes.any(|size| size > 0 && size * 2 <= now.member_count(group))
        });
    }
    stores
}
