//! The closing lines of a restore. Stores return to different times, and what one has may refer to what another lacks.

use std::collections::BTreeSet;

use jiff::Timestamp;
use lurus_spec::plan::Plan;
use lurus_spec::plan::automation::Values;

/// The step that has restored a store prints `set restored.STORE=TIME`. The journal keeps it like any other value.
pub(super) const PREFIX: &str = "restored.";

/// The components that can be restored to a time.
pub(super) fn restorable_stores(plan: &Plan) -> BTreeSet<&str> {
    let all = plan.automations().map(|(_, automation)| automation);
    all.filter(|automation| {
        automation.verb == "restore" && automation.parameters.iter().any(|one| one.name == "to")
    })
    .map(|automation| automation.subject.as_str())
    .collect()
}

/// A line for each store; nothing if none was restored as a whole. `now` is the time of the other stores, unless the site was lost.
pub(super) fn summary(stores: &BTreeSet<&str>, values: &Values, now: Option<Timestamp>) -> String {
    let restored = |store: &str| -> Option<Timestamp> {
        values.get(&format!("{PREFIX}{store}"))?.parse().ok()
    };
    let times = stores
        .iter()
        .filter_map(|store| Some((restored(store).or(now)?, *store)));
    let has_restored = stores.iter().any(|store| restored(store).is_some());
    let Some((newest, newest_store)) = times.max().filter(|_| has_restored) else {
        return String::new();
    };
    let mut text = String::new();
    for store in stores {
        let Some(time) = restored(store) else {
            text += &match now {
                Some(_) => format!("{store} was not restored, and has its current data\n"),
                None => format!("{store} has not reported the time that it is back to\n"),
            };
            continue;
        };
        let gap = match newest.as_second() - time.as_second() {
            0 if stores.len() == 1 => String::new(),
            0 => ", the newest".to_owned(),
            seconds => format!(", {} before {newest_store}", duration(seconds)),
        };
        text += &format!("{store} is back to {}{gap}\n", time.strftime("%F %T UTC"));
    }
    text
}

fn duration(seconds: i64) -> String {
    match seconds {
        ..60 => format!("{seconds}s"),
        60..3600 => format!("{}m {}s", seconds / 60, seconds % 60),
        3600.. => format!("{}h {}m", seconds / 3600, seconds % 3600 / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::template::WITH_CACHE_BACKUPS;

    #[test]
    fn each_store_has_its_time_and_its_gap() {
        let stores = restorable_stores(&WITH_CACHE_BACKUPS.compiled[0].plans["hosts"]);
        let now = "2026-12-20T11:00:00Z".parse().ok();
        let mut values = Values::new();
        assert_eq!(summary(&stores, &values, now), "");

        values.insert("restored.pg".into(), "2026-12-20 00:58:27.25+00".into());
        assert_eq!(
            summary(&stores, &values, now),
            "cache was not restored, and has its current data\n\
             pg is back to 2026-12-20 00:58:27 UTC, 10h 1m before cache\n"
        );
        assert!(summary(&stores, &values, None).starts_with("cache has not reported"));

        values.insert("restored.cache".into(), "2026-12-20 00:50:24+00".into());
        assert_eq!(
            summary(&stores, &values, None),
            "cache is back to 2026-12-20 00:50:24 UTC, 8m 3s before pg\n\
             pg is back to 2026-12-20 00:58:27 UTC, the newest\n"
        );
    }
}
