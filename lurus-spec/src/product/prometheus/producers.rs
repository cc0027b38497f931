//! The series that only the timers of hosts write. A rule that reads one could never fire on another target.

use crate::component::Declaration;
use crate::component::monitoring::{Alert, RuleGroup};
use crate::plan::{ClientProbe, Content, DriftCheck, EXIT_STATUS_SERIES, Probe};

const TEXTFILE_MTIME_SERIES: &str = "node_textfile_mtime_seconds";

const TIMER_SERIES: [&str; 9] = [
    ClientProbe::SERIES,
    DriftCheck::SERIES,
    Content::EXPIRY_SERIES,
    EXIT_STATUS_SERIES,
    Probe::RESTARTS_SERIES,
    Probe::SERIES,
    TEXTFILE_MTIME_SERIES,
    "reboot_required_since_seconds",
    "virtual_ip_held",
];

/// The rules of a component on a target without those timers.
pub(super) fn without_timers(declaration: &Declaration) -> Vec<RuleGroup> {
    // Some stores export a series of the same name themselves.
    let is_exported = |series: &str| {
        let mut catalogues = declaration.metrics.iter().map(|own| own.catalog);
        catalogues
            .any(|own| own.family(series).is_some() && own.family(TEXTFILE_MTIME_SERIES).is_none())
    };
    let can_fire = |alert: &Alert| {
        let mut words = alert
            .expression
            .split(|c: char| !c.is_alphanumeric() && c != '_');
        words.all(|word| !TIMER_SERIES.contains(&word) || is_exported(word))
    };
    let mut groups = declaration.rule_groups.clone();
    for group in &mut groups {
        group.alerts.retain(can_fire);
    }
    groups.retain(|group| !group.alerts.is_empty() || !group.recordings.is_empty());
    groups
}
