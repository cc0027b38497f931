//! The clusters of `spec/`: compiles one of them by name, or all, and returns them with the scope of their files.

use std::collections::BTreeMap;

use lurus_spec::check::{all_rules, check_against_earlier, check_deployed};
use lurus_spec::component::{Cluster, Rule};
use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::literal::Name;
use lurus_spec::model::Setting;
use lurus_spec::report::{Diagnostic, Origin, Report, nearest};
use lurus_spec::{Compiled, compile};

use crate::repo::edits::annotate_with_edits;
use crate::repo::sync::{Mode, Outcome, Scope, make_mounts_readable, sync};
use crate::repo::variable_names::use_variable_names;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{ERROR, WARNING, eprint, pluralize};
use crate::system::threads;

/// Clusters that passed every check.
#[derive(Debug)]
pub(crate) struct Description {
    /// The clusters, in the order of `spec/lib.rs`.
    pub(crate) compiled: Vec<Compiled>,
    /// Every cluster of `spec/`, including those that were not asked for, with the line that names it.
    pub(crate) all_clusters: BTreeMap<String, Origin>,
    /// The part of the generated files that belongs to the compiled clusters.
    pub(crate) scope: Scope,
}

/// Whether warnings are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Warnings {
    Shown,
    Hidden,
}

/// The cluster of this name, or every cluster.
pub(crate) fn clusters(workspace: &Workspace, name: Option<&str>) -> Result<Vec<Cluster>, Failure> {
    let mut clusters = (workspace.spec.clusters)();
    let Some(name) = name else {
        return Ok(clusters);
    };
    let names: Vec<String> = clusters
        .iter()
        .map(|cluster| cluster.name.value.to_string())
        .collect();
    clusters.retain(|cluster| cluster.name.value.as_str() == name);
    if clusters.is_empty() {
        let similar = nearest(name, names.iter().map(String::as_str));
        let hint = similar.map_or_default(|similar| format!("did you mean `{similar}`? "));
        return Err(Failure::Usage(format!(
            "there is no cluster `{name}`; {hint}spec/lib.rs has: {}",
            names.join(", ")
        )));
    }
    Ok(clusters)
}

/// The findings of each cluster, and the compiled cluster if it has no errors.
pub(crate) fn check_and_compile(clusters: &[Cluster]) -> Vec<(&Cluster, Report, Option<Compiled>)> {
    let mut validated = threads::map_in_threads(clusters, |cluster| match compile(cluster) {
        Ok(compiled) => {
            let plans = compiled.plans.iter().map(|(name, plan)| (*name, plan));
            let mut report = check_deployed(cluster, plans);
            report.extend(compiled.warnings.clone());
            let is_valid = !report.has_errors();
            (cluster, report, is_valid.then_some(compiled))
        }
        Err(report) => (cluster, report, None),
    });
    // These checks need all clusters: two clusters with the same name would write the same folder, or use the same volumes.
    for later in 1..clusters.len() {
        let twice = |of: fn(&Cluster) -> &Setting<Name>, title: fn(&Name) -> String, help: &str| {
            let name = of(&clusters[later]);
            let mut before = clusters[..later].iter().map(of);
            let earlier = before.find(|earlier| earlier.value == name.value)?;
            let finding = Diagnostic::error(None, title(&name.value))
                .primary(name.origin.clone(), "the same name is used again")
                .secondary(earlier.origin.clone(), "first used here");
            Some(finding.help(help))
        };
        let of_folder = twice(
            |cluster| &cluster.name,
            |name| format!("two clusters are called `{name}`"),
            "give one of them another name, because the name is also the folder of its files",
        );
        let finding = of_folder.or_else(|| {
            twice(
                Cluster::known_as,
                |name| format!("two clusters have the name `{name}` on their machines"),
                "the cluster that has the data keeps this name; give the other cluster a new name, and remove its `.formerly`",
            )
        });
        if let Some(finding) = finding {
            validated[later].1.push(finding);
            validated[later].2 = None;
            continue;
        }
        let (found, accepted) = check_against_earlier(&clusters[later], &clusters[..later]);
        let (_, report, compiled) = &mut validated[later];
        if found.has_errors() {
            *compiled = None;
        }
        report.extend(found);
        if let Some(compiled) = compiled {
            compiled.accepted.extend(accepted);
        }
    }
    validated
}

/// [`check_and_compile`] for the clusters of a repository, whose generated files show what was edited.
pub(crate) fn check_and_compile_in<'c>(
    workspace: &Workspace,
    clusters: &'c [Cluster],
) -> Vec<(&'c Cluster, Report, Option<Compiled>)> {
    let mut validated = check_and_compile(clusters);
    for (cluster, report, _) in &mut validated {
        annotate_with_edits(workspace, cluster, report);
        use_variable_names(report, |file| workspace.source(file));
    }
    validated
}

/// The summary line after the findings of a cluster; `None` if there are no findings.
pub(crate) fn summary(cluster: &Cluster, report: &Report) -> Option<String> {
    let counts = [(report.errors(), "error"), (report.warnings(), "warning")];
    let counts = counts.into_iter().filter(|(number, _)| *number > 0);
    let parts: Vec<String> = counts
        .map(|(number, noun)| pluralize(number, noun))
        .collect();
    let (style, word) = match report.has_errors() {
        true => (ERROR, "error"),
        false => (WARNING, "warning"),
    };
    let (name, parts) = (&cluster.name.value, parts.join(", "));
    (!parts.is_empty()).then(|| format!("{style}{word}:{style:#} {name}: {parts}\n"))
}

/// The findings of all clusters. A finding in a function that several clusters share is listed once.
pub(crate) fn format_findings(validated: &[(&Cluster, Report, Option<Compiled>)]) -> Report {
    let reports = validated.iter().map(|(_, report, _)| report);
    reports.flat_map(Report::iter).cloned().collect()
}

/// Compiles the cluster with this name, or all clusters. The findings of all clusters are printed before the function fails,
/// and shared findings are printed once.
pub(crate) fn compiled(
    workspace: &Workspace,
    name: Option<&str>,
    warnings: Warnings,
) -> Result<Description, Failure> {
    of(workspace, &clusters(workspace, name)?, name, warnings)
}

/// Like [`compiled`], for clusters that the caller has read, and perhaps changed.
pub(crate) fn of(
    workspace: &Workspace,
    clusters: &[Cluster],
    name: Option<&str>,
    warnings: Warnings,
) -> Result<Description, Failure> {
    let validated = check_and_compile_in(workspace, clusters);
    let mut compiled = Vec::new();
    let mut found = Report::default();
    let mut summaries = String::new();
    let mut refused = false;
    for (cluster, report, result) in validated {
        if report.has_errors() || warnings == Warnings::Shown {
            summaries.extend(summary(cluster, &report));
            found.extend(report);
        }
        refused |= result.is_none();
        compiled.extend(result);
    }
    workspace.print_findings(&found);
    eprint(&summaries);
    if refused {
        return Err(Failure::Refused);
    }
    let scope = match name {
        None => Scope::All,
        Some(name) => {
            Scope::Folder(TreePath::new(name).expect("a cluster's name is the name of its folder"))
        }
    };
    let all = (workspace.spec.clusters)();
    Ok(Description::new(compiled, &all, scope))
}

impl Description {
    pub(super) fn new(compiled: Vec<Compiled>, all: &[Cluster], scope: Scope) -> Self {
        let names = all.iter().map(|cluster| &cluster.name);
        let named = names.map(|name| (name.value.to_string(), name.origin.clone()));
        Self {
            compiled,
            all_clusters: named.collect(),
            scope,
        }
    }

    pub(crate) fn tree(&self) -> FileTree {
        let mut tree = FileTree::new();
        for compiled in &self.compiled {
            for (path, file) in compiled.tree.iter() {
                tree.insert(path.clone(), file.clone())
                    .expect("clusters have different names, and each its own folder");
            }
        }
        tree
    }

    /// Fails if the generated files do not match the description.
    pub(crate) fn ensure_fresh(&self, workspace: &Workspace) -> Result<(), Failure> {
        match sync(&self.tree(), &workspace.generated, &self.scope, Mode::Check)? {
            // Git may have written them since the last `gen`.
            Outcome::UpToDate => Ok(make_mounts_readable(&workspace.generated)?),
            Outcome::Stale(_) | Outcome::Written(_) => Err(Failure::Machine(format!(
                "{} is not what spec/ says now: run `cargo xtask diff` to see how it differs, and `cargo xtask gen` to write it",
                workspace.display_path(&workspace.generated)
            ))),
        }
    }
}

/// Every rule that a cluster of `spec/` can break, by code: those of the compiler, and those that `spec/` defines.
pub(crate) fn rules(workspace: &Workspace) -> Vec<&'static Rule> {
    let mut rules = all_rules();
    for cluster in (workspace.spec.clusters)() {
        rules.extend(lurus_spec::check::accepted::custom_rules(&cluster));
    }
    rules.sort_by_key(|rule| rule.code);
    rules.dedup_by_key(|rule| rule.code);
    rules
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::clusters;

    #[test]
    fn a_finding_that_clusters_share_is_found_once() {
        let clusters = clusters();
        let mut validated = check_and_compile(&clusters);
        let before = format_findings(&validated).errors();
        for (_, report, _) in &mut validated {
            report.push(Diagnostic::error(None, "of a function that both call"));
        }
        assert!(validated.len() > 1, "several clusters are described");
        assert_eq!(format_findings(&validated).errors(), before + 1);
    }

    #[test]
    fn data_without_a_backup_is_not_compiled() {
        let mut shop = shop::clusters().remove(0);
        shop.recovers.clear();
        shop.survives.clear();
        shop.components
            .retain(|component| component.kind() != "backups");
        let clusters = [shop];
        let [(_, report, None)] = &check_and_compile(&clusters)[..] else {
            panic!("it was compiled");
        };
        let errors = Vec::from_iter(report.iter().take(report.errors()).map(|it| &it.title));
        assert_eq!(errors, ["the data of `pg` has no backup"]);
    }

    #[test]
    fn clusters_of_one_name_are_refused() {
        let mut twice = clusters();
        twice.extend(clusters());
        let validated = check_and_compile(&twice);
        let (first, second) = validated.split_at(twice.len() / 2);
        assert!(first.iter().all(|(_, report, _)| !report.has_errors()));
        for (cluster, report, compiled) in second {
            assert!(report.has_errors() && compiled.is_none());
            let summary = summary(cluster, report).unwrap();
            let expected = format!("{}: 1 error", cluster.name.value);
            assert!(summary.contains(&expected), "{summary}");
        }
    }
}
