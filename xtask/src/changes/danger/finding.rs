//! The findings with which `gen` refuses dangers.

use std::collections::BTreeSet;

use lurus_spec::component::ChangedDefault;
use lurus_spec::model::OptionCost;
use lurus_spec::report::{Diagnostic, Origin};
use lurus_spec::settings::{Change, Subject};

use super::files::Effects;
use super::{Danger, Obstacle, allow_command, is_danger};
use crate::changes::renamed::Renamed;

/// The maximum number of steps that are listed for a cluster; `diff` lists all of them.
const MAX_STEPS: usize = 8;
/// The maximum for a cluster whose steps are all alike.
const MAX_SIMILAR_STEPS: usize = 3;

/// The finding for a cluster that is no longer described.
pub(super) fn removed_cluster_finding(cluster: &str, found: &Effects) -> Diagnostic {
    let title = format!("cluster {cluster} is no longer described; its data would be left behind");
    found.add_steps(Diagnostic::error(None, title), MAX_SIMILAR_STEPS, "").help(format!(
        "add it to `clusters()` again; or, if it never ran or is no longer needed, run `{}`: this deletes its files, but running containers keep running until you stop them",
        allow_command([cluster])
    ))
}

/// The finding for a renamed cluster that would not find its data under the new name.
pub(super) fn empty_start_finding(
    renamed: &Renamed,
    found: &Effects,
    named: Option<&Origin>,
) -> Diagnostic {
    let (from, to, deployed_name) = (&renamed.from, &renamed.to, &renamed.deployed_name);
    let title = format!("cluster {from} is now called {to} and would start without its data");
    let mut finding = Diagnostic::error(None, title);
    if let Some(named) = named {
        finding = finding.primary(named.clone(), format!("previously {from}"));
    }
    found.add_steps(finding, MAX_SIMILAR_STEPS, "").help(format!(
        "to keep its data, keep the name that its machines use: `Cluster::new(\"{to}\", …).formerly(\"{deployed_name}\")`; or, if {to} is a different cluster and {from} is no longer needed, run `{}`",
        allow_command([from.as_str()])
    ))
}

/// The finding for a default that changes under a running cluster; `None` for any other change.
pub(super) fn changed_default_finding(cluster: &str, change: &Change) -> Option<Diagnostic> {
    let ChangedDefault {
        option,
        since,
        before,
        after,
        keep_call,
        effect,
        ..
    } = change.changed_default.as_ref()?;
    let owner = if change.subject == Subject::Cluster {
        format!("the cluster {cluster}")
    } else {
        format!("{} in {cluster}", change.subject)
    };
    let title = format!("Lurus {since} changes a default of {owner}");
    let label = format!("`{option}` is not set, so it goes from {before} to {after}");
    let finding = Diagnostic::error(None, title).primary(change.origin.clone()?, label);
    let allow = allow_command([cluster]);
    Some(finding.note(*effect).help(match keep_call {
        Some(call) => {
            format!("to keep the old value, write `{call}`; to take the new one, run `{allow}`")
        }
        None => format!("the old value cannot be kept; to take the new one, run `{allow}`"),
    }))
}

impl Effects {
    /// Adds the first steps to a finding. `only` is added to the `diff` command that shows the rest.
    fn add_steps(&self, finding: Diagnostic, max: usize, only: &str) -> Diagnostic {
        let steps = self.steps.iter().take(max);
        let steps = steps.map(|(place, step)| format!("{place}: {step}"));
        let more = self.steps.len().saturating_sub(max);
        let more =
            (more > 0).then(|| format!("and {more} more: `cargo xtask diff{only} --summary`"));
        steps.chain(more).fold(finding, Diagnostic::note)
    }
}

/// The changes that are dangers, or may have led to these effects.
pub(super) fn causes<'c>(found: &Effects, changes: &'c [Change]) -> Vec<&'c Change> {
    let is_cause = |change: &&Change| match &change.subject {
        _ if is_danger(change) => true,
        Subject::Component(name) => found.components.contains(name) && moves_data(change),
        Subject::Cluster | Subject::Host(_) => !found.steps.is_empty() && moves_data(change),
        Subject::Image(_) | Subject::Network(_) => false,
    };
    changes.iter().filter(is_cause).collect()
}

/// The finding for a cluster that stays.
pub(super) fn endangered_data_finding(
    cluster: &str,
    found: &Effects,
    causes: &[&Change],
    dangers: &[Danger],
) -> Diagnostic {
    let obstacles = BTreeSet::from_iter(dangers.iter().filter_map(|own| own.obstacle.as_ref()));
    let mut finding = Diagnostic::error(None, format!("data of {cluster} is in danger"));
    for change in causes {
        finding = match &change.origin {
            Some(origin) => finding.primary(origin.clone(), change.to_string()),
            None => finding.note(change.to_string()),
        };
        let advice = change.instead.iter();
        let advice =
            advice.filter(|advice| obstacles.iter().all(|own| own.steps() != advice.as_str()));
        finding = advice.cloned().fold(finding, Diagnostic::note);
    }
    let finding = found.add_steps(finding, MAX_STEPS, &format!(" {cluster}"));
    // One target's obstacle must not read as the whole cluster's.
    let on_targets = |is_selected: &dyn Fn(&Obstacle) -> bool| {
        let matching = dangers
            .iter()
            .filter(|own| own.obstacle.as_ref().is_some_and(is_selected));
        let targets: Option<BTreeSet<&str>> = matching.map(Danger::target).collect();
        targets.map(|targets| Vec::from_iter(targets).join(" or "))
    };
    let notes = obstacles
        .iter()
        .map(|obstacle| match on_targets(&|own| own == *obstacle) {
            Some(targets) => format!("on {targets}, {obstacle}"),
            None => obstacle.to_string(),
        });
    let finding = notes.fold(finding, Diagnostic::note);
    let condition = match on_targets(&|own| matches!(own, Obstacle::Impossible(_))).as_deref() {
        Some("") => "the cluster never ran or you have backed up the data that you need".to_owned(),
        Some(targets) => format!("{cluster} never ran on {targets}"),
        None => "the cluster never ran".to_owned(),
    };
    finding.help(format!(
        "{}; or, if {condition}, run `{}`",
        undo_advice(causes),
        allow_command([cluster])
    ))
}

/// Whether data may be elsewhere after this change. Claims and receivers of alerts, for example, move nothing.
fn moves_data(change: &Change) -> bool {
    let option = change.option.as_str();
    match change.subject {
        Subject::Cluster => ["formerly", "omit", "prefix", "target"].contains(&option),
        Subject::Host(_) => ["", "address", "name"].contains(&option),
        Subject::Component(_) => {
            option != "accept" && change.cost.is_none_or(|cost| cost >= OptionCost::Procedure)
        }
        Subject::Image(_) | Subject::Network(_) => false,
    }
}

/// What to do in place of these changes.
fn undo_advice(causes: &[&Change]) -> String {
    if let Some(hosts) = causes.iter().find_map(|change| stable_host_order(change)) {
        return format!(
            "members are numbered in the order of their hosts, so add hosts at the end, and give the place of one that leaves to a new one or to the last, as in `{hosts}`"
        );
    }
    let mut renamed = causes.iter().filter_map(|change| match &change.subject {
        Subject::Host(_) if change.option == "name" => change.before.as_ref(),
        Subject::Host(_)
        | Subject::Cluster
        | Subject::Component(_)
        | Subject::Image(_)
        | Subject::Network(_) => None,
    });
    match renamed.next() {
        Some(host) => format!(
            "keep the name {host}, because Kubernetes finds volumes by the name of their host"
        ),
        None => "undo the change".to_owned(),
    }
}

/// The hosts of a component in an order that leaves each member where its data is; `None` if they are in such an order.
fn stable_host_order(change: &Change) -> Option<String> {
    let lists = change.before.as_ref().zip(change.after.as_ref());
    let (before, after) = lists.filter(|_| change.option == "on")?;
    reordered_hosts(before, after)
}

/// The same for two lists of hosts.
fn reordered_hosts(before: &str, after: &str) -> Option<String> {
    let [before, after] = [before, after].map(|hosts| hosts.split(", ").collect::<Vec<_>>());
    let mut places = after.iter().enumerate();
    let is_moved = places.any(|(now, host)| {
        let was = before.iter().position(|other| other == host);
        was.is_some_and(|was| was != now)
    });
    let keeps_place = |at: usize| before.get(at).copied().filter(|host| after.contains(host));
    let kept = Vec::from_iter((0..after.len()).filter_map(keeps_place));
    let mut others = after.iter().copied().filter(|host| !kept.contains(host));
    let hosts =
        Vec::from_iter((0..after.len()).filter_map(|at| keeps_place(at).or_else(|| others.next())));
    is_moved.then(|| hosts.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_that_stay_keep_their_places() {
        for (before, after, instead) in [
            ("a, b, c", "b, c", Some("c, b")),
            ("a, b", "c, a, b", Some("a, b, c")),
            ("a, b", "b, a", Some("a, b")),
            ("a, b, c", "a, b", None),
            ("a, b", "a, b, c", None),
            // The data of the one is not on the other, whatever the order is.
            ("a", "b", None),
        ] {
            let found = reordered_hosts(before, after);
            assert_eq!(found.as_deref(), instead, "{before} → {after}");
        }
    }
}
