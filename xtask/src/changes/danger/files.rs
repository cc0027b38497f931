//! The dangers that only the generated files show: the steps that `diff` marks as `danger`.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::TreePath;
use lurus_spec::plan::{Cost, Platform as _, Workload};
use lurus_spec::product::rules::dangers::is_fixed_key;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::k3s::K3s;

use super::{Danger, DangerKey, Obstacle};
use crate::changes::cause::{components, owning_components};
use crate::changes::effect::{ProjectFiles, Severity};
use crate::changes::key_costs::costs;
use crate::changes::objects::Objects;
use crate::changes::resized::PreviousSettings;
use crate::changes::{Compose, by_place, compose_at, relocated, steps_at};
use crate::repo::sync::FileDiff;

/// The effect of the changed files on the data of a cluster.
#[derive(Default)]
pub(super) struct Effects {
    /// The dangerous steps, each after its place.
    pub(super) steps: Vec<(String, String)>,
    /// The components that own this data.
    pub(super) components: BTreeSet<String>,
}

impl Effects {
    pub(super) fn of(
        compiled: Option<&Compiled>,
        compose: &BTreeMap<TreePath, Compose>,
        diffs: &[&FileDiff],
        earlier: &PreviousSettings<'_>,
    ) -> Self {
        let mut found = Self::default();
        let components = compiled.map(components);
        for (place, diffs) in by_place(compose, diffs.iter().copied()) {
            // A file that cannot be read was edited by hand; writing it again repairs it.
            let lines = steps_at(&place, compose, &diffs, earlier).unwrap_or_default();
            let lines = lines
                .into_iter()
                .filter(|line| line.severity == Severity::Danger);
            let steps = lines.map(|line| (place.clone(), line.text));
            let steps: Vec<_> = steps.collect();
            if steps.is_empty() {
                continue;
            }
            found.steps.extend(steps);
            for (before, after) in compose_at(&place, compose).flatten() {
                found.components.extend(before.endangered_components(after));
            }
            let none = ProjectFiles::default();
            if let Some(components) = &components {
                let dangerous = diffs.iter().filter(|diff| is_dangerous(diff));
                let owners =
                    dangerous.flat_map(|diff| owning_components(components, diff, &none, &none));
                found.components.extend(owners);
            }
        }
        found
    }
}

/// Whether the change of one file alone endangers data.
fn is_dangerous(diff: &FileDiff) -> bool {
    let of_file = diff.impact.as_ref().is_some_and(|impact| {
        let mut costs = costs(diff, impact).into_keys();
        costs.any(|cost| matches!(cost, Cost::DataDanger(_)))
    });
    of_file
        || Objects::of(diff).is_some_and(|objects| {
            let mut lines = objects.lines(diff.impact.as_ref()).into_iter();
            lines.any(|line| line.severity == Severity::Danger)
        })
}

/// The danger of one step, which reads `WHAT: WHY` or `MEMBERS (CAUSES): WHY`. `place` is a folder such as `shop/hosts/node-1`.
pub(crate) fn step_danger(compiled: &Compiled, place: &str, step: &str) -> Danger {
    let inside = place.split_once('/').map_or(place, |(_, inside)| inside);
    let (target, host) = inside.split_once('/').unwrap_or((inside, ""));
    let (what, why) = step.split_once(": ").unwrap_or((step, ""));
    let parts = what
        .strip_suffix(')')
        .and_then(|what| what.split_once(" ("));
    let (members, causes) = parts.unwrap_or((what, ""));
    let keys = Vec::from_iter(causes.split(", ").filter(|cause| cause.contains(" in ")));
    // Other commits add members and harmless causes to the same step, so its terms name neither.
    let group = members.split([',', '.']).next().unwrap_or(members);
    let group = group
        .trim_end_matches(|c: char| c.is_ascii_digit())
        .trim_end_matches('-');
    let terms = match causes {
        "" | "new" | "no longer described" => vec![format!("{inside}: {what}")],
        _ if keys.is_empty() => vec![format!("{target}: {group}: {why}")],
        _ => Vec::from_iter(keys.iter().map(|key| format!("{target}: {group} ({key})"))),
    };
    let volume = what.strip_prefix("nothing uses volume ");
    let volume = volume.and_then(|rest| rest.split(' ').next());
    let is_impossible = causes == "no longer described"
        || what.starts_with("PersistentVolume ")
        || keys.iter().any(|key| is_fixed_key(key));
    let (text, obstacle) = if is_impossible {
        (what, Some(Obstacle::Impossible(why.to_owned())))
    } else if causes == "new" || what.contains(" becomes ") {
        (what, Some(Obstacle::Manual(why.to_owned())))
    } else {
        (
            step,
            volume.and_then(|volume| unsafe_move_reason(compiled, host, volume)),
        )
    };
    let advice = "on K3S, `rollout` does not delete the StatefulSet of a removed store, but prints the command";
    let terms = terms.iter().map(|term| term.replace(char::is_control, " "));
    Danger {
        kind: super::Kind::Data,
        cluster: compiled.name.to_string(),
        text: format!("{place}: {text}"),
        advice: (volume.is_some() && target == K3s.name()).then(|| advice.to_owned()),
        obstacle,
        allowed: None,
        terms: terms.map(DangerKey::Effect).collect(),
    }
}

/// Why the owner of a volume cannot leave a host that stays in the cluster. A move that a rollout can make is no danger at all.
fn unsafe_move_reason(compiled: &Compiled, host: &str, volume: &str) -> Option<Obstacle> {
    let plan = compiled.plans.get(Hosts.name())?;
    plan.members()
        .find(|(_, member)| member.host.as_str() == host)?;
    let (group, _) = plan.members().find(|(group, member)| {
        let mut volumes = group.volumes.iter();
        member.host.as_str() != host && volumes.any(|own| Workload::volume(member, own) == volume)
    })?;
    let steps = relocated::obstacle(plan, group).unwrap_or_else(|| {
        format!(
            "keep the order of the hosts of {}: put each new host in the place of the one that leaves",
            group.component
        )
    });
    Some(Obstacle::Impossible(steps))
}
