//! What a change of the generated files costs running clusters, why it happens, and in which order it is applied.

mod cause;
pub(crate) mod danger;
pub(crate) mod dedup;
pub(crate) mod effect;
#[cfg(test)]
mod every_option;
mod excerpt;
mod impact;
pub(crate) mod key_costs;
mod moved;
mod new_secrets;
mod objects;
mod orphaned_data;
pub(crate) mod phases;
pub(crate) mod proxies;
pub(crate) mod relocated;
pub(crate) mod renamed;
pub(crate) mod report;
mod resized;
pub(crate) mod sealed;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::model::OptionCost;
use lurus_spec::plan::{Cost, Steps};
use lurus_spec::targets::TARGETS;
use lurus_spec::targets::compose::is_compose_file;

use self::effect::{Line, ProjectFiles, Severity, effects};
pub(crate) use self::impact::{Disruption, StaleMembers, fits_screen, forced_restarts, order};
use self::moved::move_costs;
pub(crate) use self::objects::Objects;
use self::orphaned_data::orphaned_data_steps;
use self::report::Report;
use self::resized::{PreviousSettings, previous_settings};
use crate::repo::description::Description;
use crate::repo::sync::{Comparison, FileDiff};
use crate::system::remote::map_limited;
use crate::system::terminal::pluralize;

/// The cost of a change, as the end of a sentence.
pub(crate) fn cost(cost: OptionCost) -> &'static str {
    match cost {
        OptionCost::Nothing => "nothing",
        OptionCost::Reload => "a reload",
        OptionCost::Restart => "a restart, in a new container",
        OptionCost::Recreate => "a new container",
        OptionCost::Procedure => "a procedure across the cluster",
        OptionCost::DataDanger => "danger to data",
    }
}

/// The old and the new content of a compose file, empty if the file does not exist; or the reason why it cannot be read.
pub(crate) type Compose = Result<(ProjectFiles, ProjectFiles), String>;

/// Reads the compose files of every place in which something changes.
pub(crate) fn compose_files(
    description: &Description,
    tree: &FileTree,
    comparison: &Comparison,
) -> BTreeMap<TreePath, Compose> {
    let stray = &comparison.changes.stray;
    let paths = tree.iter().map(|(path, _)| path).chain(stray);
    let paths: BTreeSet<&TreePath> = paths
        .filter(|path| is_compose_file(path.as_str()))
        .collect();
    let folders: BTreeSet<&str> = paths.iter().map(|path| folder(path.as_str())).collect();
    let diffs = comparison.diffs.iter();
    let places = diffs.map(|diff| project_folder(diff.path.as_str(), &folders));
    let places: BTreeSet<String> = places.collect();
    let mut moved = move_costs(description, comparison);
    let read = |path: &TreePath| -> Compose {
        let new = tree.get(path).map(|file| file.text.as_str());
        let old = comparison.old_text(path.as_str());
        let project =
            |text: Option<&str>| text.map_or(Ok(ProjectFiles::default()), ProjectFiles::read);
        let after = project(new)?;
        let before = match old.as_deref() {
            same if same == new => after.clone(),
            other => project(other)?,
        };
        Ok((before, after))
    };
    let project_paths = paths.into_iter();
    let project_paths = project_paths.filter(|path| places.contains(folder(path.as_str())));
    let project_paths: Vec<&TreePath> = project_paths.collect();
    // Reading the files takes as long as compiling a cluster.
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let read = map_limited(cores, &project_paths, |path| ((*path).clone(), read(path)));
    let mut read: BTreeMap<TreePath, Compose> = read.into_iter().collect();
    for (path, read) in &mut read {
        if let (Ok((_, after)), Some(moved)) = (read, moved.remove(folder(path.as_str()))) {
            after.address_costs = moved;
        }
    }
    read
}

/// What somebody has to do by hand when the files in a folder change. Files of hosts' systems are left out.
pub(crate) fn manual_steps(
    description: &Description,
    compose: &BTreeMap<TreePath, Compose>,
    comparison: &Comparison,
    folder: &str,
) -> BTreeSet<String> {
    let earlier = previous_settings(description, comparison);
    let diffs = comparison.diffs.iter().filter(|diff| {
        let path = diff.path.as_str();
        path.starts_with(folder) && !path.contains("/system/")
    });
    let places = by_place(compose, diffs).into_iter();
    let lines = places.flat_map(|(place, diffs)| {
        let lines = steps_at(&place, compose, &diffs, &earlier);
        lines.unwrap_or_default()
    });
    let lines = lines.filter(|line| line.is_manual);
    lines.map(|line| line.text).collect()
}

/// What a program can do about the changed files in a folder, by member.
pub(crate) fn automatic_steps(
    comparison: &Comparison,
    folder: &str,
) -> BTreeMap<String, BTreeSet<Steps>> {
    let mut steps: BTreeMap<String, BTreeSet<Steps>> = BTreeMap::new();
    for diff in &comparison.diffs {
        let is_changed = diff.before.is_some() && diff.path.as_str().starts_with(folder);
        let Some(impact) = diff.impact.as_ref().filter(|_| is_changed) else {
            continue;
        };
        for cost in key_costs::costs(diff, impact).into_keys() {
            if let Cost::Steps(own) = cost {
                for member in &impact.workloads {
                    steps.entry(member.clone()).or_default().insert(own.clone());
                }
            }
        }
    }
    steps
}

fn by_place<'d>(
    compose: &BTreeMap<TreePath, Compose>,
    diffs: impl IntoIterator<Item = &'d FileDiff>,
) -> BTreeMap<String, Vec<&'d FileDiff>> {
    let folders: BTreeSet<&str> = compose.keys().map(|path| folder(path.as_str())).collect();
    let mut places: BTreeMap<String, Vec<&FileDiff>> = BTreeMap::new();
    for diff in diffs {
        let place = project_folder(diff.path.as_str(), &folders);
        places.entry(place).or_default().push(diff);
    }
    places
}

/// The steps that a place needs, the most dangerous first; or the reason why its compose files cannot be compared.
fn steps_at<'c>(
    place: &str,
    compose: &'c BTreeMap<TreePath, Compose>,
    diffs: &[&FileDiff],
    earlier: &PreviousSettings<'_>,
) -> Result<Vec<Line>, &'c String> {
    // No program reads the book, and one change may reach most of its pages.
    if place.split('/').nth(1) == Some("book") {
        return Ok(vec![Line::new(
            Severity::Nothing,
            pluralize(diffs.len(), "page"),
        )]);
    }
    let here = compose_at(place, compose).map(Result::as_ref);
    let here: Vec<_> = here.collect::<Result<_, _>>()?;
    let old = ProjectFiles::combine(here.iter().map(|(old, _)| old));
    let mut new = ProjectFiles::combine(here.iter().map(|(_, new)| new));
    let (mut files, mut of_objects) = (Vec::new(), Vec::new());
    for diff in diffs {
        let path = diff.path.as_str();
        let is_compose = is_compose_file(path);
        if let Some(impact) = diff.impact.as_ref().filter(|_| is_compose) {
            new = new.with_costs(impact);
        }
        let inside = path.strip_prefix(place);
        let path = inside.map_or(path, |path| path.trim_start_matches('/'));
        match Objects::of(diff) {
            Some(objects) => of_objects.extend(objects.lines(diff.impact.as_ref())),
            None if is_compose && folder(path).is_empty() => {}
            None => files.push((path, *diff)),
        }
    }
    let mut lines = effects(&old, &new, &files);
    let mut parts = place.split('/');
    let before = parts.next().and_then(|cluster| earlier.get(cluster));
    let target = parts.next();
    let target = TARGETS.iter().find(|known| Some(known.name()) == target);
    lines.extend(
        target
            .into_iter()
            .flat_map(|target| orphaned_data_steps(*target, diffs, before)),
    );
    lines.extend(of_objects);
    lines.sort_by_key(|line| line.severity);
    if lines.is_empty() {
        // Only quotes, comments or the order of keys changed.
        let names = diffs.iter().map(|diff| diff.path.as_str());
        let names = names.map(|path| path.rsplit('/').next().unwrap_or(path));
        let names: Vec<&str> = names.collect();
        lines.push(Line::new(Severity::Nothing, names.join(", ")));
    }
    Ok(lines)
}

/// The compose files in one folder.
fn compose_at<'c>(
    place: &str,
    compose: &'c BTreeMap<TreePath, Compose>,
) -> impl Iterator<Item = &'c Compose> {
    let first = TreePath::new(&format!("{place}/docker-compose")).ok();
    let from = first.into_iter().flat_map(|first| compose.range(first..));
    let here = from.take_while(move |(path, _)| folder(path.as_str()) == place);
    here.map(|(_, read)| read)
}

/// The folder from which a file's services are started: the nearest one that has compose files, or the folder of the target.
fn project_folder(path: &str, folders: &BTreeSet<&str>) -> String {
    let mut above = folder(path);
    while !above.is_empty() {
        if folders.contains(above) {
            return above.to_owned();
        }
        above = folder(above);
    }
    let parts: Vec<&str> = folder(path).split('/').take(2).collect();
    parts.join("/")
}

fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_belongs_to_the_nearest_project() {
        let folders = BTreeSet::from(["a/local", "a/hosts/n1"]);
        let places = [
            "a/local/config/x/y.conf",
            "a/hosts/n1/docker-compose.yml",
            "a/k3s/x/y.yaml",
            "a/README.md",
            "a/book/hosts/components/pg.md",
        ]
        .map(|path| project_folder(path, &folders));
        assert_eq!(places, ["a/local", "a/hosts/n1", "a/k3s", "a", "a/book"]);
    }
}
