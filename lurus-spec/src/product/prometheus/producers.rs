//! The series that only the timers of hosts write. A rule that reads one could never fire on another target.

use crate::component::Declaration;
use crate::component::monitoring::{Alert, RuleGroup};
use crate::plan::{ClientProbe, Content, DriftCheck, EXIT_STATUS, Probe};

const TEXT_FILES: &str = "node_textfile_mtime_seconds";

const OF_TIMERS: [&str; 9] = [
    ClientProbe::SERIES,
    DriftCheck::SERIES,
    Content::EXPIRY,
    EXIT_STATUS,
    Probe::RESTARTS,
    Probe::SERIES,
    TEXT_FILES,
    "reboot_required_since_seconds",
    "virtual_ip_held",
];

/// The rules of a component on a target without those timers.
pub(super) fn without_timers(declaration: &Declaration) -> Vec<RuleGroup> {
    // Some stores export a series of the same name themselves.
    let is_exported = |series: &str| {
        let mut catalogues = declaration.metrics.iter().map(|own| own.catalog);
        catalogues.any(|own| own.family(series).is_some() && own.family(TEXT_FILES).is_none())
    };
    let can_fire = |alert: &Alert| {
        let mut words = alert
            .expression
            .split(|c: char| !c.is_alphanumeric() && c != '_');
        words.all(|word| !OF_TIMERS.contains(&word) || is_exported(word))
    };
    let mut groups = declaration.rule_groups.clone();
    for group in &mut groups {
        group.alerts.retain(can_fire);
    }
    groups.retain(|group| !group.alerts.is_empty() || !group.recordings.is_empty());
    groups
}
