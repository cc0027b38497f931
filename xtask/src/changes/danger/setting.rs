//! The dangers that the settings of a description show.

use lurus_spec::Compiled;
use lurus_spec::literal::{Duration, Image, Size};
use lurus_spec::model::{OptionCost, Upgrade, VersionStep};
use lurus_spec::plan::{Plan, Workload};
use lurus_spec::product::rules::dangers::manual_steps;
use lurus_spec::settings::hypothetical::hypothetical_changes;
use lurus_spec::settings::images::is_unreadable;
use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{Change, Record, Subject};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::k3s::K3s;

use super::{Danger, DangerKey, Edit, Kind, Obstacle};

/// The dangers among these changes.
pub(crate) fn setting_dangers(compiled: &Compiled, changes: &[Change]) -> Vec<Danger> {
    let dangers = changes.iter().filter(|change| is_danger(change));
    let dangers = dangers.map(|change| {
        let edit = Edit::of(change);
        let obstacle = match is_unreadable(&compiled.record, change) {
            true => change.instead.clone().map(Obstacle::Manual),
            false => obstacle(&compiled.record, &edit),
        };
        Danger {
            kind: match change.changed_default {
                Some(_) => Kind::ChangedDefault,
                None => Kind::Data,
            },
            cluster: compiled.name.to_string(),
            text: change.to_string(),
            advice: change.instead.clone().filter(|_| obstacle.is_none()),
            obstacle,
            allowed: None,
            terms: vec![DangerKey::Setting(edit)],
        }
    });
    dangers.collect()
}

/// The dangers of the described image to the data of a group that runs another one.
pub(crate) fn image_dangers(
    compiled: &Compiled,
    plan: &Plan,
    group: &Workload,
    running: &str,
) -> Vec<Danger> {
    let (record, described) = (&compiled.record, group.image.to_string());
    let mut changes = Vec::new();
    for pin in plan.inventory.images() {
        if !group.volumes.is_empty()
            && name(&pin.image) == name(&group.image)
            && record
                .forbidden_upgrade(pin.name.as_str(), running, &described)
                .is_some()
        {
            let subject = Subject::Image(pin.name.to_string());
            changes.extend(hypothetical_changes(
                record,
                &subject,
                "",
                [running, &described],
            ));
        }
    }
    setting_dangers(compiled, &changes)
}

/// A pushed image keeps only this part of its repository.
fn name(image: &Image) -> Option<&str> {
    image.repository().rsplit('/').next()
}

fn obstacle(record: &Record, edit: &Edit) -> Option<Obstacle> {
    let Edit {
        subject,
        option,
        before,
        after,
    } = edit;
    if let Subject::Image(name) = subject {
        let upgrade = record.forbidden_upgrade(name, before, after)?;
        let forwards = Upgrade {
            max_step: VersionStep::NoDowngrade,
            ..*upgrade
        };
        // Stores have ways to take back a supported upgrade, and only the operator knows whether one was followed.
        let is_rollback = forwards.refuses(before, after)
            && record.forbidden_upgrade(name, after, before).is_none()
            && !K3s.upgrades().contains(upgrade);
        return Some(match is_rollback {
            true => Obstacle::Manual(upgrade.instead.to_owned()),
            false => Obstacle::Impossible(upgrade.instead.to_owned()),
        });
    }
    let steps = match option.as_str() {
        "" => {
            "give the new component another name, or remove the containers and volumes of the old one"
        }
        option => manual_steps(recorded_values(record, subject, "").first()?, option)?,
    };
    Some(Obstacle::Manual(steps.to_owned()))
}

/// Whether the manual says that changing this setting endangers data, unless this change only gives the data more room.
pub(crate) fn is_danger(change: &Change) -> bool {
    // A setting without a default has no data before it is set.
    change.cost == Some(OptionCost::DataDanger)
        && change.before.is_some()
        && !only_adds_capacity(change)
}

/// Whether a change only gives more room to data.
pub(crate) fn only_adds_capacity(change: &Change) -> bool {
    let values = change.before.as_ref().zip(change.after.as_ref());
    change.cost == Some(OptionCost::DataDanger)
        && change.changed_default.is_none()
        && values.is_some_and(|(before, after)| only_grows(before, after))
}

/// Whether two values differ only in sizes and durations that have not shrunk.
fn only_grows(before: &str, after: &str) -> bool {
    let words = |text: &str| -> Vec<String> {
        let words = text.split([' ', ',', '(', ')']);
        words.map(str::to_owned).collect()
    };
    let (before, after) = (words(before), words(after));
    let grows = |before: &str, after: &str| {
        let sizes = before.parse::<Size>().ok().zip(after.parse::<Size>().ok());
        let times = || before.parse::<Duration>().ok().zip(after.parse().ok());
        match sizes {
            Some((before, after)) => before <= after,
            None => times().is_some_and(|(before, after)| before <= after),
        }
    };
    before.len() == after.len()
        && before
            .iter()
            .zip(&after)
            .all(|(before, after)| before == after || grows(before, after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_room_endangers_nothing() {
        for (before, after, grows) in [
            ("30d", "60d", true),
            ("60d", "30d", false),
            ("2d", "48h", true),
            (
                "USAGE (usage.>, 3 replicas, 512MiB)",
                "USAGE (usage.>, 3 replicas, 1GiB)",
                true,
            ),
            (
                "USAGE (usage.>, 3 replicas, 1GiB)",
                "USAGE (usage.>, 3 replicas, 512MiB)",
                false,
            ),
            (
                "USAGE (usage.>, 3 replicas, 1GiB)",
                "EVENTS (usage.>, 3 replicas, 1GiB)",
                false,
            ),
            ("dc1", "dc2", false),
            ("51", "52", false),
        ] {
            assert_eq!(only_grows(before, after), grows, "{before} → {after}");
        }
    }
}
