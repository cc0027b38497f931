//! `diff`: shows what `gen` would change as a diff of the files, with the causes and the cost for running clusters. Writes
//! no files.

mod cause;
mod comment;
pub(super) mod danger;
pub(super) mod effect;
pub(super) mod key;
mod lost;
mod moved;
mod objects;
pub(super) mod renamed;
mod resized;
pub(super) mod rounds;
mod story;

use std::collections::{BTreeMap, BTreeSet};

use anstyle::{AnsiColor, Style};
use clap::Args;
use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::plan::{Cost, Steps};
use lurus_spec::targets::TARGETS;
use lurus_spec::targets::compose::is_compose_file;

use self::comment::comment;
use self::effect::{Line, ProjectFiles, Step, effects};
use self::lost::lost;
use self::moved::moved;
pub(super) use self::objects::Objects;
use self::resized::{Earlier, earlier};
pub(super) use self::rounds::Round;
pub(super) use self::story::{Deed, Stale, Turn, order};
use self::story::{Price, Reason, orders, prices, reasons};
use crate::commands::secrets;
use crate::commit::Commit;
use crate::description::{self, Description, Warnings};
use crate::outcome::{Failure, Verdict};
use crate::sync::{Before, Comparison, FileDiff};
use crate::terminal::{ERROR, GOOD, HEADING, WARNING, count, eprint, print};
use crate::threads;
use crate::workspace::Workspace;

/// Show what gen would change, and what that costs the running clusters
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask diff
  cargo xtask diff --cluster minimal --summary
  cargo xtask diff --base origin/main              what a branch changes, even if gen has already written it
  cargo xtask diff --base origin/main --markdown   the same, as a comment for its pull request

After the files, diff lists why they change, for each change of the description:
  minimal follows from
    nats memory 512MiB → 1GiB (spec/minimal.rs:61); costs a new container
      hosts: 3 files on 3 hosts; local: 1 file

Then the steps that each target and host needs:
  minimal/local
     recreate  nats-1..nats-3 (mem_limit)
       reload  haproxy-1..haproxy-3 (haproxy.cfg): sh -c 'kill -USR2 1'

Last, the order in which to update the hosts, with the members that are recreated:
  minimal/hosts is updated in this order, one host at a time; `cargo xtask rollout minimal` does it
            1  nats: node-1 (nats-1), node-2 (nats-2), node-3 (nats-3)

The exit code is 1 if something would change. With --base it is 0, unless the comparison fails.")]
pub(crate) struct Arguments {
    /// Compare only this cluster
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// Show only why files change and what that costs, not the files
    #[arg(long)]
    summary: bool,
    /// Compare with the generated files of a commit (a branch, a tag or a hash) instead of those on disk
    #[arg(long, value_name = "REV")]
    base: Option<String>,
    /// Print a short comment for a pull request, with folded details
    #[arg(long)]
    markdown: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let description =
        description::compiled(workspace, arguments.cluster.as_deref(), Warnings::Hidden)?;
    let tree = description.tree();
    let revision = arguments.base.as_deref();
    let commit = revision.map(|revision| Commit::find(&workspace.generated, revision));
    let commit = commit.transpose()?;
    let mut before = match &commit {
        Some(commit) => {
            let files = commit.files()?;
            if let Some(caution) = commit.caution(&files)? {
                eprint(&format!("{WARNING}warning:{WARNING:#} {caution}\n"));
            }
            Before::committed(files)
        }
        None => Before::in_directory(&tree, &workspace.generated)?,
    };
    let renamed = renamed::follow(&mut before, &description);
    let comparison = before.compared(&tree, &description.scope)?;
    let compose = compose_files(&description, &tree, &comparison);
    let reasons = reasons(&description, &comparison, &compose, &renamed);
    let earlier = earlier(&description, &comparison);
    let prices = prices(&compose, &comparison.diffs, &earlier);
    let orders = orders(&description, &compose, &comparison);
    let mut out = String::new();
    match arguments.markdown {
        true => out += &comment(&reasons, &prices, &orders, commit.as_ref()),
        false if comparison.changes.is_empty() => {
            out += &match &commit {
                None => format!("{GOOD}fresh:{GOOD:#} gen would change nothing\n"),
                Some(base) => format!("{GOOD}nothing changes:{GOOD:#} {base} matches spec/\n"),
            };
        }
        false => {
            if !arguments.summary {
                out.extend(comparison.diffs.iter().map(|diff| paint(&diff.unified)));
                out.push('\n');
            }
            out.extend(reasons.iter().map(Reason::text));
            out.extend(prices.iter().map(Price::text));
            out += &orders;
            for path in &comparison.changes.in_the_way {
                out += &format!(
                    "{ERROR}in the way:{ERROR:#} {}; gen writes nothing until you move or delete it\n",
                    path.display()
                );
            }
        }
    }
    print(&out)?;
    for compiled in &description.compiled {
        if let Err(Failure::Machine(why)) = secrets::must_be_deployed(workspace, compiled) {
            eprint(&format!("{WARNING}warning:{WARNING:#} {why}\n"));
        }
    }
    // With `--base`, changes since that commit are expected.
    let is_expected = commit.is_some() || comparison.changes.is_empty();
    Ok(Verdict::fine_if(is_expected))
}

fn paint(unified: &str) -> String {
    const AT: Style = AnsiColor::Cyan.on_default();
    const ADDED: Style = AnsiColor::Green.on_default();
    const REMOVED: Style = AnsiColor::Red.on_default();
    let mut is_header = true;
    let mut out = String::new();
    for line in unified.lines() {
        is_header &= !line.starts_with("@@");
        let style = match line.as_bytes().first() {
            _ if is_header => HEADING,
            Some(b'@') => AT,
            Some(b'+') => ADDED,
            Some(b'-') => REMOVED,
            Some(_) | None => Style::new(),
        };
        out += &format!("{style}{line}{style:#}\n");
    }
    out
}

/// The old and the new content of a compose file, empty if the file does not exist; or the reason why it cannot be read.
pub(super) type Compose = Result<(ProjectFiles, ProjectFiles), String>;

/// Reads the compose files of every place in which something changes.
pub(super) fn compose_files(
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
    let places = diffs.map(|diff| place(diff.path.as_str(), &folders));
    let places: BTreeSet<String> = places.collect();
    let mut moved = moved(description, comparison);
    let read = |path: &TreePath| -> Compose {
        let new = tree.get(path).map(|file| file.text.as_str());
        let old = comparison.before(path.as_str());
        let project =
            |text: Option<&str>| text.map_or(Ok(ProjectFiles::default()), ProjectFiles::read);
        let after = project(new)?;
        let before = match old.as_deref() {
            same if same == new => after.clone(),
            other => project(other)?,
        };
        Ok((before, after))
    };
    let here = paths.into_iter();
    let here = here.filter(|path| places.contains(folder(path.as_str())));
    // Reading the files takes as long as compiling a cluster, so each has its own thread.
    let read = threads::each(here, |path| (path.clone(), read(path)));
    let mut read: BTreeMap<TreePath, Compose> = read.into_iter().collect();
    for (path, read) in &mut read {
        if let (Ok((_, after)), Some(moved)) = (read, moved.remove(folder(path.as_str()))) {
            after.moved = moved;
        }
    }
    read
}

/// What somebody has to do by hand when the files in a folder change. Files of hosts' systems are left out.
pub(super) fn by_hand(
    description: &Description,
    compose: &BTreeMap<TreePath, Compose>,
    comparison: &Comparison,
    folder: &str,
) -> BTreeSet<String> {
    let earlier = earlier(description, comparison);
    let diffs = comparison.diffs.iter().filter(|diff| {
        let path = diff.path.as_str();
        path.starts_with(folder) && !path.contains("/system/")
    });
    let places = by_place(compose, diffs).into_iter();
    let lines = places.flat_map(|(place, diffs)| {
        let lines = lines_at(&place, compose, &diffs, &earlier);
        lines.unwrap_or_default()
    });
    let lines = lines.filter(|line| line.by_hand);
    lines.map(|line| line.text).collect()
}

/// What a program can do about the changed files in a folder, by member.
pub(super) fn by_program(
    comparison: &Comparison,
    folder: &str,
) -> BTreeMap<String, BTreeSet<Steps>> {
    let mut steps: BTreeMap<String, BTreeSet<Steps>> = BTreeMap::new();
    for diff in &comparison.diffs {
        let is_changed = diff.before.is_some() && diff.path.as_str().starts_with(folder);
        let Some(impact) = diff.impact.as_ref().filter(|_| is_changed) else {
            continue;
        };
        for cost in key::costs(diff, impact).into_keys() {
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
        let place = place(diff.path.as_str(), &folders);
        places.entry(place).or_default().push(diff);
    }
    places
}

/// The steps that a place needs, the most dangerous first; or the reason why its compose files cannot be compared.
fn lines_at<'c>(
    place: &str,
    compose: &'c BTreeMap<TreePath, Compose>,
    diffs: &[&FileDiff],
    earlier: &Earlier<'_>,
) -> Result<Vec<Line>, &'c String> {
    // No program reads the book, and one change may reach most of its pages.
    if place.split('/').nth(1) == Some("book") {
        return Ok(vec![Line::new(Step::Nothing, count(diffs.len(), "page"))]);
    }
    let here: Vec<_> = compose
        .iter()
        .filter(|(path, _)| folder(path.as_str()) == place)
        .map(|(_, read)| read.as_ref())
        .collect::<Result<_, _>>()?;
    let old = ProjectFiles::of(here.iter().map(|(old, _)| old));
    let mut new = ProjectFiles::of(here.iter().map(|(_, new)| new));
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
            .flat_map(|target| lost(*target, diffs, before)),
    );
    lines.extend(of_objects);
    lines.sort_by_key(|line| line.step);
    if lines.is_empty() {
        // Only quotes, comments or the order of keys changed.
        let names = diffs.iter().map(|diff| diff.path.as_str());
        let names = names.map(|path| path.rsplit('/').next().unwrap_or(path));
        let names: Vec<&str> = names.collect();
        lines.push(Line::new(Step::Nothing, names.join(", ")));
    }
    Ok(lines)
}

/// The folder from which a file's services are started: the nearest one that has compose files, or the folder of the target.
fn place(path: &str, folders: &BTreeSet<&str>) -> String {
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
        .map(|path| place(path, &folders));
        assert_eq!(places, ["a/local", "a/hosts/n1", "a/k3s", "a", "a/book"]);
    }

    #[test]
    fn only_the_head_of_a_diff_is_a_heading() {
        let painted = paint("--- a/x\n+++ b/x\n@@ -1 +1 @@\n--- gone\n+++ new\n same\n");
        let styles: Vec<bool> = painted
            .lines()
            .map(|line| line.starts_with(&HEADING.to_string()))
            .collect();
        assert_eq!(styles, [true, true, false, false, false, false]);
    }
}
