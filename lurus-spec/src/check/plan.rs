//! Rules about plans. They do not trust `lower`: they check a plan as if anyone had written it.
//!
//! In: a [`Plan`]. Out: findings, at the places that the plan's origins name. The rules do not know any product or target;
//! each target reports the settings that it cannot express.

mod container;
mod declarations;
pub(crate) mod disk;
mod kernel;
mod members;
mod open_files;
mod public;
mod reference;
mod schedule;
mod storage;
mod text;
mod unsupported;
mod variant;

use std::collections::BTreeMap;

use crate::component::{Check, Rule};
use crate::literal::Name;
use crate::plan::{Plan, Workload};
use crate::report::{Diagnostic, Origin, Report};

/// The rules of plans, by code.
pub const RULES: &[Rule] = &[
    public::PUBLIC_ADDRESS_RULE,
    reference::SECRETS_RULE,
    disk::DISK_RULE,
    open_files::OPEN_FILES_RULE,
    storage::GRACE_PERIOD_RULE,
    storage::PUSHED_IMAGES_RULE,
    variant::IMAGE_VARIANT_RULE,
    unsupported::UNSUPPORTED_SETTING_RULE,
    unsupported::OMITTED_FEATURE_RULE,
    members::MEMBERS_RULE,
    reference::SYMBOLS_RULE,
    reference::TASK_ORDER_RULE,
    members::FLOWS_RULE,
    declarations::DECLARATION_RULE,
    storage::MOUNTS_RULE,
    storage::BUILDS_RULE,
    text::CONTROL_CHARACTERS_RULE,
    kernel::KERNEL_SETTINGS_RULE,
    schedule::DST_GAP_RULE,
];

/// Runs every rule of plans.
pub fn check(plan: &Plan) -> Report {
    let mut report = Report::default();
    for rule in RULES {
        if let Check::Planned(check) = rule.check {
            check(plan, &mut report);
        }
    }
    container::check(plan, &mut report);
    report
}

/// Workloads by name. If two have the same name, the first one counts, as in [`Plan::workload`].
fn workloads_by_name(plan: &Plan) -> BTreeMap<&Name, &Workload> {
    let workloads = plan.workloads.iter().rev();
    workloads
        .map(|workload| (&workload.name, workload))
        .collect()
}

/// An error about a workload, at its place.
fn workload_error(rule: &Rule, workload: &Workload, title: String) -> Diagnostic {
    let part = format!("a part of `{}`", workload.component);
    rule.error(title).primary(origin(workload), part)
}

/// The place that a finding about a whole workload points at: the place of its first member, or else of its component.
fn origin(workload: &Workload) -> Origin {
    let (first, otherwise) = (workload.members.first(), &workload.resources.origin);
    first.map_or(otherwise, |member| &member.origin).clone()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{NODES, cluster, plan};
    use crate::literal::Duration;
    use crate::product::nats::Nats;

    #[test]
    fn a_program_that_is_killed_while_it_stops_is_refused() {
        let mut cluster = cluster();
        cluster.add(Nats::new("nats").on(NODES));
        let found = |grace: fn(Duration) -> Duration| {
            let mut plan = plan(&cluster, "local");
            let stop = &mut plan.workloads[0].stop;
            stop.grace = grace(stop.needed);
            let found = check(&plan).into_iter();
            found
                .map(|finding| finding.code.unwrap().as_str())
                .collect::<Vec<_>>()
        };
        assert_eq!(found(|needed| needed), ["L0604"]);
        assert!(found(|needed| Duration::millis(needed.as_millis() + 1)).is_empty());
    }
}
