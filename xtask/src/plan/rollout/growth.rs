//! Stores that at least double in size. Their new members could form an empty store of their own.

use std::collections::BTreeSet;

use lurus_spec::ir::Plan;
use lurus_spec::plan::Workload;
use lurus_spec::record::Record;

use crate::changes::relocated::is_rebuilt;
use crate::observe::hosts::Observed;

/// Those in which a member still lacks its data.
pub(super) fn outgrown<'p>(plan: &'p Plan, now: &Record, observed: &Observed) -> Vec<&'p Workload> {
    let mut stores = Vec::from_iter(plan.workloads.iter().filter(|group| {
        let mut members = group.members.iter();
        is_rebuilt(plan, group) && members.any(|one| !observed.has_volumes(group, one))
    }));
    if !stores.is_empty() {
        let records = Vec::from_iter(observed.settings().iter().map(|text| Record::parse(text)));
        stores.retain(|group| {
            let mut sizes = records.iter().map(|record| record.members_of(group));
            sizes.any(|size| size > 0 && size * 2 <= now.members_of(group))
        });
    }
    stores
}

/// Why the hosts with the only copies cannot be left out.
pub(super) fn refusals(plan: &Plan, now: &Record, observed: &Observed) -> Vec<String> {
    let refusals = outgrown(plan, now, observed)
        .into_iter()
        .filter_map(|group| {
            let mut absent = BTreeSet::from_iter(group.members.iter().map(|one| one.host.as_str()));
            absent.retain(|host| !observed.hosts.contains_key(*host));
            let mut members = group.members.iter();
            if absent.is_empty() || members.any(|one| observed.has_volumes(group, one)) {
                return None;
            }
            Some(format!(
                "{} would start empty, because its new members have no data yet: bring {} back, \
             or restore the backups onto empty hosts with `cargo xtask restore {} --site`",
                group.name,
                Vec::from_iter(absent).join(" and "),
                plan.folder
            ))
        });
    refusals.collect()
}
