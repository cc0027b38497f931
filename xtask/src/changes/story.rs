//! The parts of the report about a change: why files change, what that costs where they run, and the order of the hosts.
//! Each part is data with a method that formats it for a terminal.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::TreePath;
use lurus_spec::record::{NAME, Record};

use super::cause::{Cause, Owned, causes, components, owners};
use super::effect::{Line, ProjectFiles, Severity};
use super::objects::Objects;
use super::renamed::Renamed;
use super::resized::Earlier;
use super::{Compose, by_place, lines_at};
use crate::description::Description;
use crate::sync::{Comparison, FileDiff};
use crate::terminal::{ERROR, GOOD, HEADING, WARNING};

mod filter;
mod order;
mod overview;

pub(super) use self::order::orders;
pub(crate) use self::order::{Action, Stale, forced_restarts, order};
pub(crate) use self::overview::fits;
pub(super) use self::overview::overview;

/// Why the files of a cluster change.
pub(super) struct Reason {
    pub(super) cluster: String,
    /// The old name, if the cluster was renamed.
    pub(super) was: Option<String>,
    pub(super) why: Why,
}

pub(super) enum Why {
    /// Changes of the description.
    Causes(Vec<Cause>),
    /// The earlier settings were not recorded.
    Unknown,
    Removed,
}

/// The cost of a change in one place, the most dangerous steps first; or the reason why it is unknown.
pub(super) struct Price {
    /// The folder from which the services are started.
    pub(super) place: String,
    pub(super) lines: Result<Vec<Line>, String>,
}

/// The reasons why files change, for each cluster that had files before.
pub(super) fn reasons(
    description: &Description,
    comparison: &Comparison,
    compose: &BTreeMap<TreePath, Compose>,
    renamed: &[Renamed],
) -> Vec<Reason> {
    let none = (ProjectFiles::default(), ProjectFiles::default());
    let mut by_cluster: BTreeMap<&str, Vec<(&str, &FileDiff)>> = BTreeMap::new();
    for diff in &comparison.diffs {
        if let Some((cluster, path)) = diff.path.as_str().split_once('/') {
            by_cluster.entry(cluster).or_default().push((path, diff));
        }
    }
    let had_files = by_cluster
        .into_iter()
        .filter(|(cluster, _)| comparison.had(cluster));
    let reasons = had_files.map(|(cluster, diffs)| {
        let mut all = description.compiled.iter();
        let compiled = all.find(|compiled| compiled.name.as_str() == cluster);
        let before = comparison.before(&format!("{cluster}/{NAME}"));
        let why = match (compiled, before) {
            (None, _) => Why::Removed,
            (Some(_), None) => Why::Unknown,
            (Some(compiled), Some(before)) => {
                let components = components(compiled);
                let files = diffs.into_iter().map(|(path, diff)| {
                    let projects = compose.get(&diff.path).and_then(|read| read.as_ref().ok());
                    let (before, after) = projects.unwrap_or(&none);
                    Owned {
                        path,
                        owners: owners(&components, diff, before, after),
                        objects: Objects::of(diff),
                    }
                });
                let files: Vec<Owned<'_>> = files.collect();
                Why::Causes(causes(compiled, &Record::parse(&before), &files))
            }
        };
        let renamed = renamed.iter().find(|renamed| renamed.to == cluster);
        Reason {
            cluster: cluster.to_owned(),
            was: renamed.map(|renamed| renamed.from.clone()),
            why,
        }
    });
    reasons.collect()
}

impl Reason {
    pub(super) fn text(&self) -> String {
        let cluster = &self.cluster;
        let title = format!("{HEADING}{cluster}{HEADING:#}");
        let was = self.was.as_ref();
        let was = was.map_or_else(String::new, |was| format!(", previously {was},"));
        let causes = match &self.why {
            Why::Removed => return format!("{title} is no longer described\n"),
            Why::Unknown => {
                return format!(
                    "{title}{was} follows from\n    its previous settings are unknown: {cluster}/{NAME} is missing, and the next gen writes it\n"
                );
            }
            Why::Causes(causes) => causes,
        };
        let single = causes.iter().filter(|cause| !cause.everything);
        let named: BTreeSet<&String> = single.flat_map(|cause| &cause.changes).collect();
        let lines = causes.iter().flat_map(|cause| {
            let what = match (cause.everything, cause.changes.as_slice()) {
                (true, changes) if causes.len() > 1 => {
                    let unnamed = changes.iter().filter(|change| !named.contains(change));
                    let all = ["all changes together".to_owned()];
                    unnamed.cloned().chain(all).collect()
                }
                (_, []) => vec![NO_SETTING.to_owned()],
                (_, changes) => changes.to_vec(),
            };
            let what = what.into_iter().map(|line| format!("    {line}\n"));
            what.chain([format!("      {}\n", cause.files)])
        });
        let lines: String = lines.collect();
        format!("{title}{was} follows from\n{lines}")
    }
}

/// The cause that is printed for files that change although no setting changed.
pub(super) const NO_SETTING: &str =
    "no changed setting: the cause is a file next to the description, or the compiler";

/// The cost of a change, for each place where a cluster runs.
pub(super) fn prices(
    compose: &BTreeMap<TreePath, Compose>,
    diffs: &[FileDiff],
    earlier: &Earlier<'_>,
) -> Vec<Price> {
    let places = by_place(compose, diffs).into_iter();
    let prices = places.map(|(place, diffs)| Price {
        lines: lines_at(&place, compose, &diffs, earlier).map_err(Clone::clone),
        place,
    });
    prices.collect()
}

impl Price {
    /// Whether running services are not affected.
    pub(super) fn is_nothing(&self) -> bool {
        let lines = self.lines.as_ref();
        lines.is_ok_and(|lines| lines.iter().all(|line| line.severity == Severity::Nothing))
    }

    pub(super) fn text(&self) -> String {
        let place = match self.place.as_str() {
            "" => "every cluster",
            place => place,
        };
        let mut out = format!("{HEADING}{place}{HEADING:#}\n");
        if let Err(error) = &self.lines {
            out += &format!(
                "{WARNING}{:>11}{WARNING:#}  the compose files cannot be compared: {error}\n",
                "unknown"
            );
        }
        for line in self.lines.iter().flatten() {
            out += &row(line.severity, &line.text);
        }
        out
    }
}

/// A step as a terminal shows it.
fn row(severity: Severity, text: &str) -> String {
    let style = match severity {
        Severity::Danger | Severity::Removed => ERROR,
        Severity::Procedure | Severity::Recreate | Severity::Restart => WARNING,
        Severity::Reload | Severity::Apply | Severity::New | Severity::Nothing => GOOD,
    };
    format!("{style}{:>11}{style:#}  {text}\n", severity.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_is_named() {
        let cause = |changes: &[&str], everything| Cause {
            changes: changes.iter().map(|change| (*change).to_owned()).collect(),
            everything,
            files: "local: 1 file".to_owned(),
        };
        let reason = Reason {
            cluster: "shop".to_owned(),
            was: None,
            why: Why::Causes(vec![
                cause(&["proxy is new"], false),
                cause(&["haproxy is gone", "proxy is new"], true),
            ]),
        };
        let text = reason.text();
        let lines: Vec<&str> = text.lines().skip(1).map(str::trim).collect();
        let files = "local: 1 file";
        let expected = [
            "proxy is new",
            files,
            "haproxy is gone",
            "all changes together",
            files,
        ];
        assert_eq!(lines, expected);
    }
}
