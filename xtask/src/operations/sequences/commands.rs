//! Hands a typed line to its planner, and replays the plan.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::Kind;

use super::commit::Commit;
use super::simulated_cluster::SimulatedCluster;
use crate::Spec;
use crate::fixture::template::shell;
use crate::observe::hosts::Observed;
use crate::observe::secrets::LocalSecrets;
use crate::operations::members::members_named;
use crate::operations::rollout::{Options, Rollout};
use crate::planner::encryption::Pass;
use crate::planner::in_place::InPlace;
use crate::planner::rollout::{Differences, RolloutExtent};
use crate::repo::commit::Checkout;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::safety::CheckedPlan;
use crate::step::Instance;
use crate::system::images::SavedImages;
use crate::system::outcome::Failure;
use crate::system::target::On;

#[derive(Clone, Debug)]
pub(super) enum CommandError {
    Refused(String),
    /// Nothing that the operator could do would make up for it.
    Fault(String),
}

impl From<Failure> for CommandError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Machine(text) => Self::Refused(text),
            Failure::Usage(_) | Failure::Refused => Self::Fault(format!("{failure:?}")),
        }
    }
}

/// What a command has done.
#[derive(Clone)]
struct Run {
    cluster: SimulatedCluster,
    /// Their IDs.
    steps: Vec<String>,
    outages: BTreeSet<String>,
    /// If they are wanted, the states after the steps that changed something, with their titles.
    interruption_states: Option<Vec<(String, SimulatedCluster)>>,
}

pub(super) struct Terminal {
    /// None of its files are read.
    workspace: Workspace,
    options: Options,
    /// By the line and the state in which it was typed.
    runs: BTreeMap<String, (Run, Result<(), CommandError>)>,
    /// By the files that are compared.
    differences: BTreeMap<String, Differences>,
}

impl Terminal {
    pub(super) fn new() -> Self {
        let workspace = Workspace::new(Spec::default(), None).unwrap();
        Self {
            options: Options {
                target: On::Hosts,
                consent: Consent::new(true, false),
                waivers: Default::default(),
                checkout: Checkout::of(&workspace, "shop"),
                former_host: None,
                rolls_back: false,
                starts_empty: false,
                extent: RolloutExtent::Full,
            },
            workspace,
            runs: BTreeMap::new(),
            differences: BTreeMap::new(),
        }
    }

    /// The states that an undisturbed command goes through.
    pub(super) fn interruption_states(
        &mut self,
        world: &SimulatedCluster,
        commit: &'static Commit,
        line: &str,
    ) -> Vec<(String, SimulatedCluster)> {
        let mut run = Run::from(world);
        run.interruption_states = Some(vec![("the start".to_owned(), world.clone())]);
        self.command(&mut run, commit, line).unwrap();
        assert!(!run.steps.is_empty(), "`{line}` has nothing to do");
        run.interruption_states.unwrap()
    }

    pub(super) fn run(
        &mut self,
        world: &mut SimulatedCluster,
        commit: &'static Commit,
        line: &str,
    ) -> Result<(), CommandError> {
        let (run, result) = self.cached(world, commit, line);
        *world = run.cluster;
        result
    }

    /// The IDs of the steps of a command that succeeds, and the groups that it interrupts.
    pub(super) fn run_to_end(
        &mut self,
        world: &mut SimulatedCluster,
        commit: &'static Commit,
        line: &str,
    ) -> (Vec<String>, BTreeSet<String>) {
        let (run, result) = self.cached(world, commit, line);
        assert!(result.is_ok(), "{result:?} after {:#?}", run.steps);
        *world = run.cluster;
        (run.steps, run.outages)
    }

    pub(super) fn ensure_nothing_to_do(
        &mut self,
        world: &SimulatedCluster,
        commit: &'static Commit,
    ) -> Result<(), CommandError> {
        let (run, result) = self.cached(world, commit, super::ROLLOUT);
        match run.steps.first() {
            None => result,
            Some(title) => Err(CommandError::Fault(format!(
                "another rollout has work: {title}"
            ))),
        }
    }

    fn cached(
        &mut self,
        world: &SimulatedCluster,
        commit: &'static Commit,
        line: &str,
    ) -> (Run, Result<(), CommandError>) {
        let key = format!("{line} {commit:?} {world:?}");
        if !self.runs.contains_key(&key) {
            let mut run = Run::from(world);
            let result = self.command(&mut run, commit, line);
            self.runs.insert(key.clone(), (run, result));
        }
        self.runs[&key].clone()
    }

    fn command(
        &mut self,
        run: &mut Run,
        commit: &'static Commit,
        line: &str,
    ) -> Result<(), CommandError> {
        let line = line.replace(" --on hosts", "");
        match &Vec::from_iter(line.split(' '))[..] {
            ["rollout", "shop", flags @ ..] => {
                self.options.starts_empty = flags.contains(&"--start-empty");
                self.options.waivers = crate::safety::Waivers::of(flags.contains(&"--anyway"));
                let hosts = flags.iter().filter(|word| !word.starts_with("--"));
                self.rollout(run, commit, &Vec::from_iter(hosts.map(ToString::to_string)))
            }
            // The model has no rows, so only the rollout of this procedure is left.
            ["restore", "shop", "--site"] => {
                if run
                    .cluster
                    .hosts
                    .values()
                    .any(|host| !host.volumes.is_empty())
                {
                    return Err(CommandError::Fault(
                        "`--site` refuses hosts with data".to_owned(),
                    ));
                }
                self.command(run, commit, "rollout shop --start-empty")
            }
            ["restore", "shop", "pg"] => {
                let mut members = members_named(commit.plan(), "pg")?.into_iter();
                if members.all(|(group, one)| !run.cluster.runs(group, &Instance::of(one))) {
                    return Err(CommandError::Fault("pg has not started".to_owned()));
                }
                run.cluster
                    .hosts
                    .values_mut()
                    .for_each(|host| host.guard = None);
                Ok(())
            }
            // A procedure has no effects that the checker knows, so this is what its runbook promises.
            ["run", "shop", "quorum-recovery", member] => {
                let (workload, _) = members_named(commit.plan(), member)?[0];
                let voters = &mut run.cluster.group(workload.name.as_str()).voters;
                voters.retain(|one| one.member == *member);
                Ok(())
            }
            ["switchover", "shop", store, "--to", member] => {
                let primary = Instance::of(members_named(commit.plan(), member)?[0].1);
                run.cluster.group(store).primaries = [primary].into();
                Ok(())
            }
            words => {
                let plan = plan_in_place(commit, &run.cluster.observe(commit, &[]), words)?;
                run.replay(commit, &plan)
            }
        }
    }

    fn rollout(
        &mut self,
        run: &mut Run,
        commit: &'static Commit,
        down_hosts: &[String],
    ) -> Result<(), CommandError> {
        let (options, secrets) = (&self.options, &LocalSecrets::default());
        let whole = Rollout {
            workspace: &self.workspace,
            description: &commit.description,
            compiled: &commit.description.compiled[0],
            plan: commit.plan(),
            shell: &shell(self.workspace.generated_parent()),
            images: &SavedImages::default(),
            down_hosts,
            timeout: None,
            skips_migrations: false,
            pass: &Pass::default(),
        };
        let mut observed = run.cluster.observe(commit, down_hosts);
        whole.planner(options, secrets).admit(&observed)?;
        let mut passes = whole.passes(options, &observed)?;
        let last = passes.pop().unwrap_or_default();
        let intermediate = passes
            .iter()
            .map(|pass| (pass, commit.settings.pass_description(Some(pass))));
        for (at, (pass, files)) in intermediate.chain([(&last, commit)]).enumerate() {
            let rollout = Rollout {
                description: &files.description,
                compiled: &files.description.compiled[0],
                plan: files.plan(),
                pass,
                ..whole
            };
            if at > 0 || pass.places_members() {
                observed = run.cluster.observe(files, down_hosts);
                rollout.planner(options, secrets).admit(&observed)?;
            }
            let plan = &rollout.order_components(options, &observed.hosts)?;
            let differences =
                self.differences
                    .entry(differences_cache_key(&run.cluster, files, &observed));
            let differences = differences
                .or_insert_with(|| Differences::of(&files.description, &observed).unwrap());
            let rollout = Rollout { plan, ..rollout };
            run.replay(
                files,
                &rollout
                    .planner(options, secrets)
                    .plan(&observed, differences)?,
            )?;
        }
        Ok(())
    }
}

/// All that [`Differences`] depend on. Former hosts keep their names here.
fn differences_cache_key(world: &SimulatedCluster, commit: &Commit, observed: &Observed) -> String {
    let hosts = observed.hosts.keys().map(|name| {
        let host = world.hosts.get(name).filter(|host| host.home.is_some());
        let files = host.map(|item| {
            (
                item.home,
                item.before,
                item.attempted,
                item.marks.get("first"),
            )
        });
        (name, files)
    });
    format!("{commit:?} {:?}", Vec::from_iter(hosts))
}

fn plan_in_place(
    commit: &Commit,
    observed: &Observed,
    args: &[&str],
) -> Result<CheckedPlan, Failure> {
    let plan = commit.plan();
    let cluster = InPlace::of(plan, On::Hosts, observed, Default::default())?;
    let host = |name: &str| cluster.resolve_hosts(&[name.to_owned()]);
    match args {
        ["restart", "shop", names @ ..] => {
            let members = names
                .iter()
                .flat_map(|name| members_named(plan, name).unwrap());
            let members = members.filter(|(group, _)| group.kind == Kind::Service);
            cluster.restart(&Vec::from_iter(members.map(|(_, one)| &one.name)))
        }
        ["switchover", "shop", store] => {
            let mut members = members_named(plan, store)?.into_iter();
            let primary = members.find(|(_, one)| cluster.leaders.contains(one.name.as_str()));
            let (group, primary) = primary.unwrap();
            cluster.switchover(group, primary)
        }
        ["reboot", "shop", "--all"] => cluster.reboot(&Vec::from_iter(&cluster.hosts), true),
        ["reboot", "shop", name] => cluster.reboot(&host(name)?, false),
        ["maintenance", "shop", name] => cluster.begin_maintenance(host(name)?[0]),
        ["maintenance", "shop", name, "--end"] => cluster.end_maintenance(host(name)?[0]),
        _ => Err(Failure::Usage("this test has no such command".to_owned())),
    }
}

impl From<&SimulatedCluster> for Run {
    fn from(world: &SimulatedCluster) -> Self {
        Self {
            cluster: world.clone(),
            steps: Vec::new(),
            outages: BTreeSet::new(),
            interruption_states: None,
        }
    }
}

impl Run {
    fn replay(&mut self, commit: &'static Commit, plan: &CheckedPlan) -> Result<(), CommandError> {
        self.cluster.apply_description(commit);
        for name in plan.outages() {
            self.outages.insert(name.clone());
            let group = self.cluster.group(name);
            if group.ready.len().min(group.described.len()) >= 3 {
                return Err(CommandError::Fault(format!("{name} has a needless outage")));
            }
        }
        for step in plan.stages().iter().flat_map(|stage| &stage.steps) {
            let title = step.action.title();
            let result = self.cluster.apply(commit, step);
            result.map_err(|why| CommandError::Fault(format!("at \"{title}\", {why}")))?;
            if let Some(cuts) = &mut self.interruption_states
                && cuts.last().is_none_or(|(_, last)| *last != self.cluster)
            {
                cuts.push((title.clone(), self.cluster.clone()));
            }
            self.steps.push(step.action.id());
        }
        Ok(())
    }
}

#[test]
fn a_plan_that_lacks_its_switchover_is_found_out() {
    let commit = super::TEMPLATE.commit();
    let mut world = SimulatedCluster::deployed(commit);
    let args = ["maintenance", "shop", "node-1"];
    let plan = plan_in_place(commit, &world.observe(commit, &[]), &args).unwrap();
    let steps = plan.stages().iter().flat_map(|stage| &stage.steps);
    let mut steps = steps.filter(|step| !step.action.id().starts_with("move-primaries"));
    let why = steps
        .try_for_each(|step| world.apply(commit, step))
        .unwrap_err();
    assert!(why.contains("stops without a switchover"), "{why}");
}
