//! What a failover needs, and how long a component may not serve after a host has gone silent.

use std::collections::BTreeSet;

use crate::literal::{Duration, Name};
use crate::localization::Words;
use crate::model::HostRef;

/// The longest pause, as a sum of steps that follow each other.
#[derive(Debug, Default)]
pub(crate) struct FailoverTime {
    pub(crate) steps: Vec<(Duration, &'static str)>,
    /// The hosts whose loss starts it, if those are not the component's own.
    pub(crate) trigger_hosts: Option<BTreeSet<HostRef>>,
    /// What can make it longer than the sum.
    pub(crate) exclusions: Vec<&'static str>,
    /// What its timers cost.
    pub(crate) tradeoffs: Vec<String>,
    /// What to type for a shorter one.
    pub(crate) fix_advice: Option<String>,
    /// What clients have to set, if they do not notice a silent server by default.
    pub(crate) client_setting: Option<Words>,
    /// That setting in common drivers.
    pub(crate) drivers: &'static [&'static str],
    /// What to type so that they need not.
    pub(crate) proxy_advice: Option<String>,
}

/// How many members of a group may fail at once, whichever roles they hold.
///
/// It is stricter than the group's [`Survival`](crate::component::Survival), which also limits rolling restarts: those move the
/// roles away first.
#[derive(Debug)]
pub(crate) struct Promotion {
    /// What has to be left, as in `Survival`.
    pub(crate) description: Words,
    pub(crate) members: Vec<Name>,
    /// The number that may be lost, for any size of the group.
    pub(crate) tolerated_losses: fn(usize) -> usize,
}

impl FailoverTime {
    pub(crate) fn total(&self) -> Duration {
        let steps = self.steps.iter().map(|(time, _)| time.as_millis());
        Duration::millis(steps.fold(0, u64::saturating_add))
    }
}

/// `28.5s`, where `Display` prints `28500ms`.
pub(crate) fn format_seconds(time: Duration) -> String {
    format!("{}s", time.as_millis() as f64 / 1000.0)
}
