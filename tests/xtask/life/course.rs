//! The stages that a cluster goes through, and what an operator does in each.
//!
//! In: the stages as data. Out: a [`Course`], with the plan of each stage, and the commands of the book for its steps.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use camino::Utf8Path;
use lurus_commands::tool::Files;
use lurus_e2e::book::{self, Line, procedure};
use lurus_e2e::images;
use lurus_spec::component::Cluster;
use lurus_spec::plan::{Act, Instruction, Kind, Plan, Platform as _};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::local::Local;

use crate::scheme::missing;

/// A change of a running cluster, which is made while clients write.
#[derive(Debug)]
pub(super) struct Revision {
    /// What changes, in a few words.
    pub(super) title: &'static str,
    /// The whole cluster, as it is described from then on. Its name is the same in all stages, and begins with `e2e-`.
    pub(super) cluster: fn() -> Cluster,
    /// What an operator does, in this order. Nothing for the first stage, which is only started.
    pub(super) steps: &'static [OperatorAction],
}

/// Something that an operator does with a running cluster.
#[derive(Debug)]
pub(super) enum OperatorAction {
    /// Recreates the members that are not as described any more, one host after the other, and starts everything else.
    Apply,
    /// Gives the secrets of these components new values. What follows in the same stage is done meanwhile.
    Rotate(&'static [&'static str]),
    /// Runs a command in the members of a component, one after the other, until one of them prints a text.
    Run {
        /// The component.
        component: &'static str,
        /// The command, word by word, without the last word.
        command: &'static [&'static str],
        /// The last word.
        last: &'static str,
        /// A part of its output.
        prints: &'static str,
    },
    /// `status` has to name all of this.
    Named(&'static [&'static str]),
    /// Follows a procedure of the book.
    Follow {
        /// The component.
        component: &'static str,
        /// The identifier of the procedure.
        procedure: &'static str,
    },
    /// Follows the steps of a procedure for which the book shows an output. The steps after them leave no way back.
    Upgrade {
        /// The component.
        component: &'static str,
        /// The identifier of the procedure.
        procedure: &'static str,
    },
    /// Follows such steps, after which the data are those from before the last [`OperatorAction::Upgrade`].
    Return {
        /// The component.
        component: &'static str,
        /// The identifier of the procedure.
        procedure: &'static str,
    },
}

/// The variable with the number of the stage that is described now. The test sets it for each command that it types, and the list of
/// clusters of the program has to follow it.
pub(crate) const STAGE: &str = "LURUS_E2E_STAGE";

/// The stages of a cluster whose images are available, and where its files are.
pub(super) struct Course {
    /// The folder in which commands run. It has the folder `generated`.
    pub(super) directory: PathBuf,
    /// The cluster's name.
    pub(super) cluster: String,
    /// The compose project of the cluster.
    pub(super) project: String,
    /// The folder with its compose files, once they are generated.
    pub(super) folder: PathBuf,
    /// Starts everything. Options and members may follow.
    pub(super) up: String,
    /// Each stage with its plan. Its number is its place in the list.
    pub(super) stages: Vec<(&'static Revision, Plan)>,
}

impl Course {
    /// Compiles the stages, and builds the images that they need. `root` is a folder for this test. `None` if not even the first stage
    /// can be started here.
    pub(super) fn new(
        files: &Files,
        root: &Utf8Path,
        all: &'static [Revision],
    ) -> Result<Option<Self>> {
        let mut stages = Vec::new();
        for (number, stage) in all.iter().enumerate() {
            let mut compiled = files.compile(&(stage.cluster)())?;
            if let Some(image) = missing(&compiled, None) {
                eprintln!(
                    "left out: {}, and what comes after it (the image {image} is not available here)",
                    stage.title
                );
                break;
            }
            files
                .at(root.join(format!("stage-{number}")))
                .write(&compiled)?;
            let plan = compiled.plans.remove(Local.name());
            stages.push((stage, plan.context("it does not run on this machine")?));
        }
        let Some((_, plan)) = stages.last() else {
            return Ok(None);
        };
        let mut starts = Local.start(plan).into_iter().map(|step| step.command);
        let up = starts.find(|command| command.starts_with("docker compose"));
        // `--wait` gives up at the first unhealthy member. This test waits itself, and lets members recover from a change.
        let up = up.map(|command| command.replace("--wait", "-d"));
        images::build(root)?;
        let folder = root.join("generated").join(plan.folder.as_str());
        Ok(Some(Self {
            directory: root.into(),
            cluster: plan.folder.to_string(),
            project: plan.identity().project(),
            folder: folder.join(Local.name()).into(),
            up: up.context("the book does not say how to start it")?,
            stages,
        }))
    }
}

/// The members that run all the time, host by host.
pub(super) fn hosts(plan: &Plan) -> BTreeMap<&str, Vec<&str>> {
    let servers = plan.workloads.iter();
    let servers = servers.filter(|workload| workload.kind == Kind::Service);
    let mut hosts: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for member in servers.flat_map(|workload| &workload.members) {
        let here = hosts.entry(member.host.as_str()).or_default();
        here.push(member.name.as_str());
    }
    hosts
}

/// A command in each member of a component. One of them prints the text.
pub(super) fn asked(
    plan: &Plan,
    component: &str,
    words: &[&str],
    prints: &str,
) -> book::RunbookStep {
    let act = Act::Run(words.iter().map(|&word| word.to_owned()).collect());
    let members = plan.members();
    let members = members.filter(|(workload, _)| workload.name.as_str() == component);
    let lines = members.filter_map(|(_, member)| {
        let types = Local.command(plan, member, &act)?;
        Some(Line::new(&member.name, types))
    });
    book::RunbookStep {
        says: words.last().copied().unwrap_or_default().to_owned(),
        lines: lines.collect(),
        expect: Some(format!("…{prints}…")),
        ..book::RunbookStep::default()
    }
}

/// Whether the book shows what a step prints.
pub(super) fn shows(step: &Instruction) -> bool {
    step.expect.is_some()
}

/// Steps of a procedure of the book.
pub(super) fn steps(
    plan: &Plan,
    component: &str,
    id: &str,
    is_taken: fn(&Instruction) -> bool,
) -> Result<Vec<book::RunbookStep>> {
    let procedure = procedure(plan, component, id);
    let procedure =
        procedure.with_context(|| format!("the book has no procedure `{id}` of {component}"))?;
    let steps = procedure.steps.iter().filter(|step| is_taken(step));
    let steps: Vec<_> = steps
        .map(|step| book::RunbookStep::new(&Local, plan, step))
        .collect();
    ensure!(
        !steps.is_empty(),
        "the procedure `{id}` of {component} has no step for this test"
    );
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan() -> Plan {
        let cluster = released::clusters().swap_remove(0);
        let mut compiled = lurus_spec::compile(&cluster).unwrap();
        compiled.plans.remove(Local.name()).unwrap()
    }

    #[test]
    fn a_step_has_the_commands_of_the_book() {
        let plan = plan();
        let all = steps(&plan, "etcd", "volume-lost", |_| true).unwrap();
        let lines: Vec<&Line> = all.iter().flat_map(|step| &step.lines).collect();
        let waits = lines.iter().filter_map(|line| line.until.as_deref());
        let waits: Vec<&str> = waits.collect();
        assert_eq!(waits, ["ready to serve client requests"]);
        assert!(lines.iter().all(|line| line.types.starts_with("docker ")));
        assert!(steps(&plan, "etcd", "tea", |_| true).is_err());
        assert!(steps(&plan, "etcd", "volume-lost", |_| false).is_err());
    }

    #[test]
    fn a_command_is_for_each_member_of_its_component() {
        let plan = plan();
        let step = asked(&plan, "redis", &["redis-cli", "ping"], "PONG");
        assert_eq!(step.lines.len(), 6);
        let first = &step.lines[0].types;
        assert!(first.ends_with("redis-1 redis-cli ping"), "{first}");
        let all: usize = hosts(&plan).values().map(Vec::len).sum();
        assert!(all > step.lines.len() && !hosts(&plan)["node-1"].contains(&"redis-form"));
    }
}
