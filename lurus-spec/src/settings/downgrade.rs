//! Finds image changes that cannot be rolled back, because the earlier version can no longer read
//! the data.
//!
//! In: a change between two descriptions. Out: why there is no way back. It knows no product.

use super::{Change, Record, Subject};
use crate::model::{OptionCost, Upgrade, VersionStep};

impl Record {
    /// Why this image change cannot be rolled back; `None` if it can.
    pub fn irreversible_reason(&self, change: &Change) -> Option<&'static str> {
        let Subject::Image(name) = &change.subject else {
            return None;
        };
        let (before, after) = change.before.as_ref().zip(change.after.as_ref())?;
        self.forbidden_upgrade(name, after, before)
            .and_then(forbidden_reverse_reason)
    }

    /// Makes each such change a danger, because no revert repairs it.
    pub(super) fn mark_irreversible(&self, changes: &mut [Change]) {
        for change in changes {
            if let Some(why) = self.irreversible_reason(change) {
                change.cost = Some(OptionCost::DataDanger);
                change
                    .instead
                    .get_or_insert_with(|| irreversible_reason(why));
            }
        }
    }
}

/// Why a step is final, if this rule forbids the opposite one.
pub(super) fn forbidden_reverse_reason(upgrade: &Upgrade) -> Option<&'static str> {
    match upgrade.max_step {
        VersionStep::NoDowngrade | VersionStep::NextMinor => Some(upgrade.instead),
        // Such a step is refused, or the runbook has its way back.
        VersionStep::SameMajor
        | VersionStep::Through(_)
        | VersionStep::Beside(_)
        | VersionStep::BaseImage => None,
    }
}

pub(super) fn irreversible_reason(why: &str) -> String {
    format!("no way back, so make a backup first; afterwards, {why}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{NODES, cluster};
    use crate::product::redis::Redis;

    #[test]
    fn an_image_that_converts_its_data_has_no_way_back() {
        let mut cluster = cluster();
        cluster.add(Redis::new("cache").on([NODES[0]]));
        let now = Record::of(&cluster);
        let is_final = |older: &str| {
            let before = now.to_string().replace("redis:7.2.17-alpine", older);
            let changes = Record::parse(&before).changes(&now);
            let mut changes = changes.iter();
            changes.any(|change| {
                now.irreversible_reason(change).is_some()
                    && change.cost == Some(OptionCost::DataDanger)
            })
        };
        assert!(is_final("redis:6.2.14-alpine"));
        assert!(!is_final("redis:7.2.5-alpine"));
        assert!(!is_final("redis:8.2.1-alpine"));
    }
}
