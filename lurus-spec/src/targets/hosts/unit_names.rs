//! The names of the systemd units that check a host.

use crate::plan::Plan;

/// The name of the units. A dot is in no name of a task.
pub(super) fn differences_unit(plan: &Plan) -> String {
    format!("{}.differences", plan.identity().project())
}

/// The timer, as systemd names it.
pub(super) fn differences_timer(plan: &Plan) -> String {
    format!("{}.timer", differences_unit(plan))
}

/// The name of the units. A dot is in no name of a task.
pub(super) fn readiness_unit(plan: &Plan) -> String {
    format!("{}.readiness", plan.identity().project())
}

/// The timer, as systemd names it.
pub(super) fn readiness_timer(plan: &Plan) -> String {
    format!("{}.timer", readiness_unit(plan))
}
