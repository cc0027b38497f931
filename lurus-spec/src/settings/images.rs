//! Finds the changes that give existing data an image which cannot read it, or sorts it differently: another value of its pin, or
//! another pin.

use super::downgrade::{forbidden_reverse_reason, irreversible_reason};
use super::{Change, Record, Subject};
use crate::component::Component;
use crate::literal::Image;
use crate::model::{OptionCost, Upgrade};
use crate::product::{FORK_RULES, collating_image, collation_danger, forbidden_fork_change};
use crate::versions::{is_valkey, program_name};

const IMAGE: &str = "image";

/// How the data of a component depends on its image.
#[derive(Clone, Debug)]
pub(super) struct Store {
    /// The pin that it runs without `.image(…)`.
    default: &'static str,
    upgrades: &'static [Upgrade],
    is_collating: bool,
}

impl Store {
    pub(super) fn of(component: &dyn Component) -> Option<Self> {
        let (collating, upgrades) = (collating_image(component), component.upgrades());
        Some(Self {
            default: collating.or(upgrades.first().map(|upgrade| upgrade.image))?,
            upgrades,
            is_collating: collating.is_some(),
        })
    }

    /// The rule that forbids a step to or from an image of `.image(…)`. Its tag only counts if its name is that of the program: a
    /// team's own build may have any numbers.
    fn forbidden_upgrade(&self, before: &Image, after: &Image) -> Option<&'static Upgrade> {
        let forbids = |upgrade: &&Upgrade| {
            let is_program =
                |image: &Image| program_family(image).trim_end_matches("-server") == upgrade.image;
            is_program(before)
                && is_program(after)
                && upgrade.refuses(&before.to_string(), &after.to_string())
        };
        forbidden_fork_change(before, after).or_else(|| self.upgrades.iter().find(forbids))
    }

    fn danger(&self, old: (&str, &Image), new: (&str, &Image)) -> Option<String> {
        if let Some(upgrade) = self.forbidden_upgrade(old.1, new.1) {
            return Some(upgrade.instead.to_owned());
        }
        if self.is_collating {
            return collation_danger(old, new);
        }
        if let Some(why) = self
            .forbidden_upgrade(new.1, old.1)
            .and_then(forbidden_reverse_reason)
        {
            return Some(irreversible_reason(why));
        }
        (program_family(old.1) != program_family(new.1)).then(|| {
            format!(
                "`{}` may be another program than `{}`: make a backup, \
                 and try the new image on a copy of the data first",
                program_name(new.1),
                program_name(old.1)
            )
        })
    }
}

/// Valkey continues the version numbers of Redis.
fn program_family(image: &Image) -> &str {
    match is_valkey(image) {
        true => "redis",
        false => program_name(image),
    }
}

/// Whether a change of `.image(…)` gives a component a version that cannot read its data.
pub fn is_unreadable(record: &Record, change: &Change) -> bool {
    let upgrades = record.upgrades.iter().copied().chain(&FORK_RULES);
    let mut reasons = upgrades.map(|upgrade| upgrade.instead);
    change.option == IMAGE && reasons.any(|reason| change.instead.as_deref() == Some(reason))
}

impl Record {
    /// The upgrade rule that forbids the step from one image pin to another.
    pub fn forbidden_upgrade(
        &self,
        image: &str,
        before: &str,
        after: &str,
    ) -> Option<&'static Upgrade> {
        let of_stores = self.stores.iter().find_map(|(component, store)| {
            self.pin_of(component, store.default)
                .filter(|(name, _)| *name == image)?;
            store.forbidden_upgrade(&before.parse().ok()?, &after.parse().ok()?)
        });
        let mut upgrades = self.upgrades.iter().copied();
        of_stores.or_else(|| {
            upgrades.find(|upgrade| upgrade.image == image && upgrade.refuses(before, after))
        })
    }

    pub(super) fn mark_other_images(&self, new: &Self, changes: &mut [Change]) {
        for (component, store) in &new.stores {
            let pins = self
                .pin_of(component, store.default)
                .zip(new.pin_of(component, store.default));
            let Some(((old_name, before), (name, after))) = pins else {
                continue;
            };
            let Some(danger) = store.danger((old_name, &before), (name, &after)) else {
                continue;
            };
            let cause = changes.iter_mut().find(|change| match old_name == name {
                true => change.subject == Subject::Image(name.to_owned()),
                false => change.subject == *component && change.option == IMAGE,
            });
            if let Some(change) = cause {
                change.cost = Some(OptionCost::DataDanger);
                change.before.get_or_insert_with(|| old_name.to_owned());
                change.after.get_or_insert_with(|| name.to_owned());
                // A version that cannot read the data at all is the graver reason.
                change.instead.get_or_insert(danger);
            }
        }
    }

    /// Makes it a danger that an image loses the binaries of the version before an upgrade.
    pub(super) fn mark_dropped_versions(&self, changes: &mut [Change]) {
        for change in changes {
            let (Subject::Image(name), Some(before), Some(after)) =
                (&change.subject, &change.before, &change.after)
            else {
                continue;
            };
            let mut upgrades = self.upgrades.iter().filter(|one| one.image == name);
            if let Some(part) = upgrades.find_map(|upgrade| upgrade.dropped_marker(before, after)) {
                change.cost = Some(OptionCost::DataDanger);
                change.instead.get_or_insert(format!(
                    "without `{part}`, the image reads neither data that has not been upgraded \
                     nor backups from before the upgrade: keep it until those backups have expired"
                ));
            }
        }
    }

    /// The name and the image of a component's pin; `None` if the record lacks the component or the pin.
    fn pin_of<'r>(&'r self, component: &Subject, default: &'r str) -> Option<(&'r str, Image)> {
        let value = |subject: Subject, option: &str| {
            let declared = self.values.get(&(subject, option.to_owned()))?;
            Some(declared.first()?.value.as_str())
        };
        let name = value(component.clone(), IMAGE).unwrap_or(default);
        let image = value(Subject::Image(name.to_owned()), "")?.parse().ok()?;
        self.has_subject(component).then_some((name, image))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{NODES, cluster};
    use crate::model::{ImagePin, ImageRef, Inventory};
    use crate::plan::checked;
    use crate::product::redis::Redis;

    fn record(pin: &'static str, image: &str) -> Record {
        let mut cluster = cluster();
        let pins = vec![ImagePin::new(checked(pin), checked(image))];
        cluster.inventory = Inventory::new(Vec::new(), Vec::new(), pins);
        let cache = Redis::new("cache").on([NODES[0]]);
        cluster.add(match pin {
            "redis" => cache,
            own => cache.image(ImageRef::new(own)),
        });
        Record::of(&cluster)
    }

    #[test]
    fn the_binaries_of_the_former_version_go_only_with_consent() {
        let record = |tag: &str| {
            let mut cluster = cluster();
            let image = checked(&format!("ghcr.io/lurus/patroni:{tag}"));
            let pins = vec![ImagePin::new(checked("patroni"), image)];
            cluster.inventory = Inventory::new(Vec::new(), Vec::new(), pins);
            cluster.add(crate::product::postgres::Patroni::new("pg").on(NODES));
            Record::of(&cluster)
        };
        for (before, after, is_danger) in [
            ("4.1.6-pg16", "4.1.6-pg17-from16", false),
            ("4.1.5-pg17-from16", "4.1.6-pg17-from16", false),
            ("4.1.6-pg17-from16", "4.1.6-pg17", true),
            ("4.1.6-pg17-from16", "4.1.6-pg18-from17", true),
        ] {
            let changes = record(before).changes(&record(after));
            let mut reasons = changes.iter().filter_map(|change| {
                let reason = change.instead.as_ref()?;
                (change.cost == Some(OptionCost::DataDanger)).then_some(reason)
            });
            let is_found = reasons.any(|reason| reason.starts_with("without `-from16`"));
            assert_eq!(is_found, is_danger, "{before} → {after}");
        }
    }

    #[test]
    fn the_image_of_a_store_counts_under_any_name() {
        for (before, after, reason) in [
            (
                "redis:8.2.3-alpine",
                "valkey/valkey:9.0.1-alpine",
                Some("Valkey cannot"),
            ),
            ("redis:7.4.0", "valkey/valkey:8.1.1", Some("Valkey cannot")),
            (
                "redis:7-alpine",
                "valkey/valkey:8.1.1",
                Some("Valkey cannot"),
            ),
            ("redis:7.2.17", "valkey/valkey:9.0.1", Some("no way back")),
            (
                "valkey/valkey:8.1.1",
                "valkey/valkey:9.0.1",
                Some("no way back"),
            ),
            ("valkey/valkey:9.0.0", "valkey/valkey:9.0.1", None),
            (
                "valkey/valkey:9.0.1",
                "valkey/valkey:8.1.1",
                Some("newer version"),
            ),
            ("valkey/valkey:8.1.1", "redis:8.2.3", Some("Redis does not")),
            ("redis:8.2.3", "redis:7.2.17", Some("newer version")),
            ("redis:7.2.17", "example.com/hub/redis:7.2.17", None),
            (
                "redis:7.2.17",
                "example.com/keys:9.0.0",
                Some("may be another"),
            ),
        ] {
            for (old, new) in [
                ("redis", "redis"),
                ("own", "own"),
                ("redis", "own"),
                ("own", "redis"),
            ] {
                let now = record(new, after);
                let changes = Record::parse(&record(old, before).to_string()).changes(&now);
                let danger = changes
                    .iter()
                    .find(|it| it.cost == Some(OptionCost::DataDanger));
                let case = format!("{old} {before} → {new} {after}: {danger:?}");
                assert_eq!(danger.is_some(), reason.is_some(), "{case}");
                if let Some((danger, reason)) = danger.zip(reason) {
                    assert!(case.contains(reason), "{case}");
                    let is_refused = match old == new {
                        true => now.forbidden_upgrade(new, before, after).is_some(),
                        false => is_unreadable(&now, danger),
                    };
                    let can_be_allowed = ["may be another", "no way back"].contains(&reason);
                    assert_eq!(is_refused, !can_be_allowed, "{case}");
                }
            }
        }
    }
}
