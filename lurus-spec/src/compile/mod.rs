//! The whole compilation, from a cluster description to its files.

mod attributes;
mod data_settings;
mod guarantees;
mod plan;
mod unreachable;
mod unsupported;

use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::sync::OnceLock;
use std::thread;

use crate::check::{self, check_omitted_rules, check_view, remove_accepted};
use crate::component::{Check, Checked, Cluster, Rule, View};
use crate::file_tree::{FileTree, TreePath};
use crate::guarantees::Guarantees;
use crate::literal::Name;
use crate::model::Acceptance;
use crate::plan::Plan;
use crate::product;
use crate::report::Report;
use crate::runbook::Runbook;
use crate::settings::Record;
use crate::targets::{TARGETS, Target};

pub use plan::lower;

/// The result of compiling one cluster.
#[derive(Debug)]
#[non_exhaustive]
pub struct Compiled {
    /// The cluster's name.
    pub name: Name,
    /// Its files, relative to `generated/`.
    pub tree: FileTree,
    /// Its plan for each target, by the target's name.
    pub plans: BTreeMap<&'static str, Plan>,
    /// The settings of its description.
    pub record: Record,
    /// Warnings.
    pub warnings: Report,
    /// The findings that its description accepts, with the warnings that this hides.
    pub accepted: Vec<Acceptance>,
    /// What it protects and exposes, with the titles of its warnings.
    pub guarantees: Guarantees,
}

impl Compiled {
    /// The cluster's name on its hosts.
    pub fn deployed_name(&self) -> &str {
        self.record.former_name().unwrap_or(self.name.as_str())
    }
}

/// Checks, lowers and renders a cluster for each of its targets.
///
/// Targets are independent, so their pipelines run in parallel. Results are combined in the order of the targets.
///
/// # Errors
/// Every finding of the first step that has an error: of the description, or of any target's plan.
pub fn compile(cluster: &Cluster) -> Result<Compiled, Report> {
    check::within_limits(cluster)?;
    accepted(cluster, compile_all(cluster, Output::Files))
}

/// [`compile`] without rendering, in about half the time: the same plans and findings, and an empty `tree`.
///
/// # Errors
/// As for [`compile`].
pub fn compile_plans(cluster: &Cluster) -> Result<Compiled, Report> {
    check::within_limits(cluster)?;
    accepted(cluster, compile_all(cluster, Output::Plans))
}

#[derive(Clone, Copy, PartialEq)]
enum Output {
    Plans,
    Files,
}

fn accepted(cluster: &Cluster, result: Result<Compiled, Report>) -> Result<Compiled, Report> {
    let compiled = result.map_err(|report| remove_accepted(cluster, report).0)?;
    let (warnings, accepted) = remove_accepted(cluster, compiled.warnings);
    Ok(Compiled {
        warnings,
        accepted,
        ..compiled
    })
}

/// [`compile`], before anything is accepted.
fn compile_all(cluster: &Cluster, output: Output) -> Result<Compiled, Report> {
    let context = FullCompilation {
        cluster,
        output,
        checked: OnceLock::new(),
    };
    let targets = TARGETS.iter().copied();
    let pipelines: Vec<Pipeline<'_>> = targets
        .filter(|target| cluster.is_for(*target))
        .map(|target| Pipeline {
            full: &context,
            target,
            planned: OnceLock::new(),
        })
        .collect();
    let (common_output, target_outputs) = thread::scope(|scope| {
        let running: Vec<_> = pipelines
            .iter()
            .map(|pipeline| scope.spawn(move || pipeline.rendered()))
            .collect();
        let common_output = shared_output(&context, &pipelines);
        let target_outputs: Vec<_> = running
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
            .collect();
        (common_output, target_outputs)
    });
    let (files, record, guarantees, warnings) = common_output?;
    let name = cluster.name.value.clone();
    let mut tree = FileTree::default();
    for (pipeline, files) in pipelines.iter().zip(target_outputs) {
        let files = files.expect("a plan without errors is rendered");
        let folder = format!("{name}/{}", pipeline.target.name());
        mount(&mut tree, &folder, files);
    }
    for files in files {
        mount(&mut tree, name.as_str(), files);
    }
    let plans = pipelines.into_iter().filter_map(|pipeline| {
        let (plan, _) = pipeline.planned.into_inner()?;
        Some((pipeline.target.name(), plan?))
    });
    let plans = plans.collect();
    if output == Output::Files {
        let path = format!("{name}/{}", attributes::FILE_NAME);
        tree.add(path, attributes::file(cluster, &plans));
    }
    Ok(Compiled {
        plans,
        name,
        tree,
        record,
        warnings,
        accepted: Vec::new(),
        guarantees,
    })
}

/// The output that does not depend on a single target: the book, the guarantees and the record, with those two as values, and all
/// warnings.
fn shared_output(
    context: &FullCompilation<'_>,
    pipelines: &[Pipeline<'_>],
) -> Result<([FileTree; 3], Record, Guarantees, Report), Report> {
    let checked = context
        .checked()
        .map_err(|report| with_disk_findings(context.cluster, pipelines, report.clone()))?;
    let mut report = checked.warnings.clone();
    let record = Record::of(context.cluster);
    let mut runbook = Runbook::new(checked);
    for pipeline in pipelines {
        let (plan, found) = pipeline.planned();
        report.extend(found.clone());
        if let (Some(plan), false, Output::Files) = (plan, report.has_errors(), context.output) {
            runbook.add(pipeline.target, plan);
        }
    }
    if report.has_errors() {
        return Err(report);
    }
    let production = pipelines.iter().filter(|one| one.target.is_production());
    let production: Vec<&Plan> = production
        .filter_map(|one| one.planned().0.as_ref())
        .collect();
    let guarantees = guarantees::derive(checked, &production, &record, &report);
    check::check_requirements(context.cluster, &guarantees, &mut report);
    if report.has_errors() {
        return Err(report);
    }
    let plans = pipelines.iter().filter_map(|one| one.planned().0.as_ref());
    let record = record.without_unused_images(checked, plans);
    if context.output == Output::Plans {
        return Ok((Default::default(), record, guarantees, report));
    }
    let stated = guarantees::tree(context.cluster, &guarantees);
    let recorded = record.tree(context.cluster);
    Ok((
        [runbook.render(), recorded, stated],
        record,
        guarantees,
        report,
    ))
}

/// Adds the disks that are too small to the hosts that lack memory: whoever chooses a server needs both.
fn with_disk_findings(cluster: &Cluster, pipelines: &[Pipeline<'_>], mut report: Report) -> Report {
    if !check::capacity::lacks_only_memory(&report) {
        return report;
    }
    for pipeline in pipelines.iter().filter(|one| one.target.is_production()) {
        // Without the components that a target omits, others may be wrong.
        let view = View::for_target(cluster, pipeline.target);
        let refused = check_view(&view).err();
        if refused
            .as_ref()
            .is_none_or(check::capacity::lacks_only_memory)
        {
            let plan = lower(&view.checked(Report::default()), pipeline.target);
            check::plan::disk::check_disk(&plan, &mut report);
        }
    }
    report
}

struct FullCompilation<'a> {
    cluster: &'a Cluster,
    output: Output,
    /// The cluster with its check results, computed on first use.
    checked: OnceLock<Result<Checked<'a>, Report>>,
}

impl<'a> FullCompilation<'a> {
    /// Runs the checks on first use; other threads wait for the result.
    fn checked(&self) -> Result<&Checked<'a>, &Report> {
        self.checked
            .get_or_init(|| check_view(&View::new(self.cluster)))
            .as_ref()
    }
}

/// The pipeline of one target: from its part of the cluster to its files.
struct Pipeline<'a> {
    full: &'a FullCompilation<'a>,
    target: &'static dyn Target,
    /// The plan with its findings, computed on first use.
    planned: OnceLock<(Option<Plan>, Report)>,
}

impl Pipeline<'_> {
    /// The files; `None` if the cluster or its plan has errors.
    fn rendered(&self) -> Option<FileTree> {
        let (plan, found) = self.planned();
        let plan = plan.as_ref().filter(|_| !found.has_errors())?;
        Some(match self.full.output {
            Output::Plans => FileTree::default(),
            Output::Files => self.target.render(plan),
        })
    }

    /// The plan and all findings so far; `None` if the whole cluster was rejected. Built on first use; other threads
    /// wait for the result.
    fn planned(&self) -> &(Option<Plan>, Report) {
        self.planned.get_or_init(|| {
            let cluster = self.full.cluster;
            // If a target omits or changes components, its part of the cluster is checked separately.
            let has = cluster.components_on(Some(self.target)).len();
            let mut components = cluster.components.iter();
            let differs = !self.target.is_production()
                && components.any(|component| component.differs_in_development());
            let part = (differs || has < cluster.components.len())
                .then(|| check_view(&View::for_target(cluster, self.target)));
            match (self.full.checked(), &part) {
                (Err(_), _) => (None, Report::default()),
                (Ok(_), Some(Err(refused))) => (None, refused.clone()),
                (Ok(_), Some(Ok(checked))) | (Ok(checked), None) => planned(checked, self.target),
            }
        })
    }
}

fn planned(checked: &Checked<'_>, target: &dyn Target) -> (Option<Plan>, Report) {
    let plan = lower(checked, target);
    let mut report = check::plan::check(&plan);
    report.extend(check_omitted_rules(&checked.site, &checked.declarations));
    report.extend(target.check(&plan));
    // Several components of one kind have the same rules.
    let components = checked.components.iter();
    let component_rules = components.flat_map(|component| component.rules());
    let rules = product::rules().chain(component_rules);
    let rules: BTreeMap<&str, &Rule> = rules.map(|rule| (rule.code, rule)).collect();
    let checks = rules.values().map(|rule| rule.check);
    for check in checks.chain(checked.cluster.team_checks()) {
        if let Check::Planned(check) = check {
            check(&plan, &mut report);
        }
    }
    (
        Some(plan),
        check::without_transient(checked.cluster, report),
    )
}

fn mount(tree: &mut FileTree, folder: &str, files: FileTree) {
    TreePath::new(folder)
        .and_then(|folder| tree.mount(&folder, files))
        .expect("clusters and targets have names that are paths, each its own");
}
