//! A default that a release of Lurus has changed under running clusters.

use std::borrow::Cow;

use super::Cluster;
use crate::model::OptionCost;

/// An option whose default differs from that of earlier releases. It concerns a cluster that such a release has generated, and
/// whose description does not set the option.
#[derive(Clone, Debug)]
pub struct ChangedDefault {
    /// The option, as `settings.txt` names it: `session_mode`.
    pub option: &'static str,
    /// The first release of Lurus with the new default: `0.8.0`.
    pub since: &'static str,
    /// The old default, as `settings.txt` would print it.
    pub before: &'static str,
    /// The new default, likewise.
    pub after: &'static str,
    /// The call that keeps the old value: `.session_mode(false)`.
    pub keep: Cow<'static, str>,
    /// What clients will notice, as a part of a sentence.
    pub effect: &'static str,
    /// Whether it could lock clients out or starve them. `gen` then stops until the author keeps the old value or consents to the new one.
    pub needs_consent: bool,
}

impl Cluster {
    /// The cluster's own statements whose default a release has changed, each with what its change costs.
    pub(crate) fn changed_defaults(&self) -> Vec<(ChangedDefault, Option<OptionCost>)> {
        Vec::new()
    }
}
