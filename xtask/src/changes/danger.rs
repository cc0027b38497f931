//! Finds changes that endanger data. Input: what `gen` would change. Output: a finding for each cluster whose data would be
//! lost, emptied, split or given to a program that cannot read it.
//!
//! These are the changes that `diff` marks as `danger`, and changes of settings that the manual marks as a danger to data. A
//! cluster that was never written has no data. This module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::ir::Compiled;
use lurus_spec::literal::{Duration, Size};
use lurus_spec::model::OptionCost;
use lurus_spec::plan::Cost;
use lurus_spec::record::{Change, NAME, Record, Subject};
use lurus_spec::report::{Diagnostic, Origin};

use super::cause::{components, owners};
use super::effect::{ProjectFiles, Severity};
use super::key::costs;
use super::objects::Objects;
use super::renamed::Renamed;
use super::resized::{Earlier, earlier};
use super::{Compose, by_place, compose_at, compose_files, lines_at, relocated};
use crate::description::Description;
use crate::sync::{Comparison, FileDiff};

/// The maximum number of steps that are listed for a cluster; `diff` lists all of them.
const MOST: usize = 8;
/// The maximum for a cluster whose steps are all alike.
const FEW: usize = 3;

/// A finding for each cluster whose data is in danger, with the name to allow the change with. For a renamed cluster this is
/// the old name, which has the data.
pub(crate) fn dangers(
    description: &Description,
    tree: &FileTree,
    comparison: &Comparison,
    renamed: &[Renamed],
) -> Vec<(String, Diagnostic)> {
    let compose = compose_files(description, tree, comparison);
    let earlier = earlier(description, comparison);
    let mut by_cluster: BTreeMap<&str, Vec<&FileDiff>> = BTreeMap::new();
    for diff in &comparison.diffs {
        let cluster = diff.path.as_str().split('/').next().unwrap_or_default();
        by_cluster.entry(cluster).or_default().push(diff);
    }
    let dangers = by_cluster
        .into_iter()
        .filter(|(cluster, _)| comparison.had(cluster))
        .filter_map(|(cluster, diffs)| {
            let mut all = description.compiled.iter();
            let compiled = all.find(|compiled| compiled.name.as_str() == cluster);
            let found = Danger::of(compiled, &compose, &diffs, &earlier);
            let has_data = !found.steps.is_empty();
            let Some(compiled) = compiled else {
                return has_data.then(|| removed(cluster, &found));
            };
            let mut renamed = renamed.iter();
            if let Some(renamed) = renamed.find(|renamed| renamed.to == cluster && !renamed.is_kept)
            {
                let named = description.named.get(cluster);
                return has_data.then(|| started_empty(renamed, &found, named));
            }
            let recorded = comparison.before(&format!("{cluster}/{NAME}"));
            let said = recorded.map(|old| Record::parse(&old).changes(&compiled.record));
            let (cluster, finding) = finding(cluster, &found, &said.unwrap_or_default())?;
            let notes = earlier
                .get(cluster.as_str())
                .map(|(before, _)| relocated::cautions(compiled, before));
            Some((
                cluster,
                notes.into_iter().flatten().fold(finding, Diagnostic::note),
            ))
        });
    dangers.collect()
}

/// The command that allows changes that endanger the data of these clusters, and of no others.
pub(crate) fn allow<'n>(clusters: impl IntoIterator<Item = &'n str>) -> String {
    let clusters: Vec<&str> = clusters.into_iter().collect();
    format!("cargo xtask gen --allow-danger={}", clusters.join(","))
}

/// The finding for a cluster that is no longer described.
fn removed(cluster: &str, found: &Danger) -> (String, Diagnostic) {
    let title = format!("cluster {cluster} is no longer described; its data would be left behind");
    let finding = found.told(Diagnostic::error(None, title), FEW, "").help(format!(
        "add it to `clusters()` again; or, if it never ran or is no longer needed, run `{}`: this deletes its files, but running containers keep running until you stop them",
        allow([cluster])
    ));
    (cluster.to_owned(), finding)
}

/// The finding for a renamed cluster that would not find its data under the new name.
fn started_empty(
    renamed: &Renamed,
    found: &Danger,
    named: Option<&Origin>,
) -> (String, Diagnostic) {
    let (from, to, known_as) = (&renamed.from, &renamed.to, &renamed.known_as);
    let title = format!("cluster {from} is now called {to} and would start without its data");
    let mut finding = Diagnostic::error(None, title);
    if let Some(named) = named {
        finding = finding.primary(named.clone(), format!("previously {from}"));
    }
    let finding = found.told(finding, FEW, "").help(format!(
        "to keep its data, keep the name that its machines use: `Cluster::new(\"{to}\", …).formerly(\"{known_as}\")`; or, if {to} is a different cluster and {from} is no longer needed, run `{}`",
        allow([from.as_str()])
    ));
    (from.clone(), finding)
}

/// The effect of the changed files on the data of a cluster.
#[derive(Default)]
struct Danger {
    /// The dangerous steps, each with its place: `minimal/local: volume data of redis-1 is a new one`.
    steps: Vec<String>,
    /// The components that own this data.
    components: BTreeSet<String>,
}

impl Danger {
    fn of(
        compiled: Option<&Compiled>,
        compose: &BTreeMap<TreePath, Compose>,
        diffs: &[&FileDiff],
        earlier: &Earlier<'_>,
    ) -> Self {
        let mut found = Self::default();
        let components = compiled.map(components);
        for (place, diffs) in by_place(compose, diffs.iter().copied()) {
            // A file that cannot be read was edited by hand; writing it again repairs it.
            let lines = lines_at(&place, compose, &diffs, earlier).unwrap_or_default();
            let lines = lines
                .into_iter()
                .filter(|line| line.severity == Severity::Danger);
            let steps = lines.map(|line| format!("{place}: {}", line.text));
            let steps: Vec<String> = steps.collect();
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
                let owners = dangerous.flat_map(|diff| owners(components, diff, &none, &none));
                found.components.extend(owners);
            }
        }
        found
    }

    /// Adds the first steps to a finding. `only` is added to the `diff` command that shows the rest.
    fn told(&self, finding: Diagnostic, most: usize, only: &str) -> Diagnostic {
        let steps = self.steps.iter().take(most).cloned();
        let more = self.steps.len().saturating_sub(most);
        let more =
            (more > 0).then(|| format!("and {more} more: `cargo xtask diff{only} --summary`"));
        steps.chain(more).fold(finding, Diagnostic::note)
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

/// The finding for a cluster; `None` if its data is safe.
fn finding(cluster: &str, found: &Danger, said: &[Change]) -> Option<(String, Diagnostic)> {
    let is_cause = |change: &&Change| match &change.subject {
        _ if is_danger(change) => true,
        Subject::Component(name) => found.components.contains(name) && moves_data(change),
        Subject::Cluster | Subject::Host(_) => !found.steps.is_empty() && moves_data(change),
        Subject::Image(_) | Subject::Network(_) => false,
    };
    let causes: Vec<&Change> = said.iter().filter(is_cause).collect();
    if found.steps.is_empty() && causes.is_empty() {
        return None;
    }
    let undo = undo(&causes);
    let mut finding = Diagnostic::error(None, format!("data of {cluster} is in danger"));
    for change in causes {
        finding = match &change.origin {
            Some(origin) => finding.primary(origin.clone(), change.to_string()),
            None => finding.note(change.to_string()),
        };
        finding = change
            .instead
            .iter()
            .cloned()
            .fold(finding, Diagnostic::note);
    }
    let finding = found.told(finding, MOST, &format!(" --cluster {cluster}"));
    let finding = finding.help(format!(
        "{undo}; or, if the cluster never ran or you have backed up the data that you need, run `{}`",
        allow([cluster])
    ));
    Some((cluster.to_owned(), finding))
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
fn undo(causes: &[&Change]) -> String {
    if let Some(hosts) = causes.iter().find_map(|change| in_order(change)) {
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
fn in_order(change: &Change) -> Option<String> {
    let lists = change.before.as_ref().zip(change.after.as_ref());
    let (before, after) = lists.filter(|_| change.option == "on")?;
    counted(before, after)
}

/// The same for two lists of hosts.
fn counted(before: &str, after: &str) -> Option<String> {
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

/// Whether the manual says that changing this setting endangers data, unless this change only gives the data more room.
fn is_danger(change: &Change) -> bool {
    // A setting without a default has no data before it is set, and removing it leaves the data as it is.
    let is_changed = change.before.is_some() && change.after.is_some();
    change.cost == Some(OptionCost::DataDanger) && is_changed && !gives_room(change)
}

/// Whether a change only gives more room to data.
pub(super) fn gives_room(change: &Change) -> bool {
    let values = change.before.as_ref().zip(change.after.as_ref());
    change.cost == Some(OptionCost::DataDanger)
        && values.is_some_and(|(before, after)| only_grows(before, after))
}

/// Whether two values differ only in sizes and durations that have grown.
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
            Some((before, after)) => before < after,
            None => times().is_some_and(|(before, after)| before < after),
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
            let found = counted(before, after);
            assert_eq!(found.as_deref(), instead, "{before} → {after}");
        }
    }

    #[test]
    fn more_room_endangers_nothing() {
        for (before, after, grows) in [
            ("30d", "60d", true),
            ("60d", "30d", false),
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
