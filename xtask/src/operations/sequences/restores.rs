//! Each restore, cut after each step. It is then repeated, or a host dies, and returns or is replaced.
//!
//! All cases run until they need a rollout, and a sample of those runs to its end.

use std::collections::BTreeSet;

use lurus_spec::plan::automation::{AutomatedStep, Automation, Effect, MemberSelector, Values};

use super::commands::CommandError;
use super::commit::{Commit, Settings};
use super::explore::{Operator, ROLLOUT, ensure_same_facts, sample};
use super::simulated_cluster::SimulatedCluster;
use crate::observe::journal::{Journal, Journals};
use crate::planner::procedure::{Procedure, StepObservation};
use crate::safety::replay;
use crate::step::Instance;
use crate::system::target::On;

#[derive(Clone, Default)]
struct State {
    cluster: SimulatedCluster,
    unfinished: Option<Journal>,
    /// The member of PostgreSQL whose data was overwritten last.
    restored: Option<Instance>,
}

#[derive(Clone, Copy)]
struct Restore {
    commit: &'static Commit,
    automation: &'static Automation,
}

pub(super) fn explore(settings: Settings) {
    let commit = settings.commit();
    let deployed = SimulatedCluster::deployed(commit);
    let mut cuts = Vec::new();
    for (_, automation) in commit.plan().automations() {
        if automation.verb.starts_with("restore") {
            let restore = Restore { commit, automation };
            let states = restore
                .run(&mut restore.first_state(&deployed), &[])
                .unwrap();
            cuts.extend(states.into_iter().map(|state| (restore, state)));
        }
    }
    let (mut slow, mut faults) = (Vec::new(), Vec::new());
    for (restore, cut) in &cuts {
        let mut state = cut.clone();
        restore.run(&mut state, &[]).unwrap();
        ensure_same_facts(&state.cluster.facts(), &deployed.facts()).unwrap();
        for host in commit.hosts.keys() {
            for is_lost in [false, true] {
                let case = Case {
                    restore: *restore,
                    deployed: &deployed,
                    cut,
                    host,
                    is_lost,
                };
                match case.converge(None) {
                    Ok(true) => {}
                    Ok(false) => slow.push(case),
                    Err(stop) => faults.push(case.fault(stop)),
                }
            }
        }
    }
    println!("{} cuts; {} cases need a rollout", cuts.len(), slow.len());
    let mut operator = Operator::new();
    for case in sample(&slow) {
        let result = case.converge(Some(&mut operator));
        faults.extend(result.err().map(|stop| case.fault(stop)));
    }
    assert!(
        !slow.is_empty() && faults.is_empty(),
        "{}",
        faults.join("\n")
    );
}

#[derive(Clone, Copy)]
struct Case<'a> {
    restore: Restore,
    deployed: &'a SimulatedCluster,
    cut: &'a State,
    host: &'a String,
    is_lost: bool,
}

impl Case<'_> {
    /// Follows what the refusal prints. Without an operator, it returns `false` where a rollout is due.
    fn converge(&self, mut operator: Option<&mut Operator>) -> Result<bool, CommandError> {
        let (restore, host, state) = (self.restore, self.host, &mut self.cut.clone());
        let mut roll_out = |world: &mut SimulatedCluster| match &mut operator {
            Some(operator) => operator
                .follow_advice(world, restore.commit, ROLLOUT)
                .map(|()| true),
            None => Ok(false),
        };
        state.cluster.power_off(host);
        let advice = match restore.run(state, &[]) {
            Err(CommandError::Refused(text)) if text.contains(&format!("`--without {host}`")) => {
                restore
                    .run(state, std::slice::from_ref(host))
                    .map(|_| None)?
            }
            Err(CommandError::Refused(text)) if text.contains("bring the host back") => Some(text),
            result => result.map(|_| None)?,
        };
        let advises = |words: &str| advice.as_ref().is_some_and(|text| text.contains(words));
        if self.is_lost {
            let mut journals = restore.journals(state);
            if advises("`--abandon") {
                let procedure = restore.procedure(&journals, &[]);
                let guard = procedure.abandon(advises("--anyway`"))?.guard.cloned();
                journals.abandoned.extend(guard);
                (journals.unfinished, state.unfinished) = (None, None);
            }
            if let Some(hold) = journals.unfinished.or(journals.abandoned.pop()) {
                return Err(CommandError::Refused(hold.summary()));
            }
            state.cluster.replace_host(host);
            if advises("on empty hosts") {
                *state = restore.first_state(self.deployed);
            } else if !roll_out(&mut state.cluster)? {
                return Ok(false);
            }
        } else {
            state.cluster.power_on(host);
        }
        if advice.is_some() && !(self.is_lost && advises("the data is restored")) {
            restore.run(state, &[])?;
        }
        let goal = self.deployed.facts();
        if state.cluster.facts() != goal && !roll_out(&mut state.cluster)? {
            return Ok(false);
        }
        ensure_same_facts(&state.cluster.facts(), &goal).map(|()| true)
    }

    fn fault(&self, stop: CommandError) -> String {
        let usage = self.restore.automation.usage("shop").unwrap();
        let done = self.cut.unfinished.as_ref().map(|journal| journal.done);
        let (host, is_lost) = (self.host, self.is_lost);
        format!("`{usage}` after {done:?} steps, {host} dies, lost: {is_lost}\n    {stop:?}")
    }
}

impl Restore {
    /// The hosts of a site have their files from the beginning, and nothing runs there.
    fn first_state(self, deployed: &SimulatedCluster) -> State {
        let mut cluster = deployed.clone();
        if self.automation.verb == "restore-site" {
            cluster
                .cluster
                .values_mut()
                .for_each(|group| group.running.clear());
            cluster.elect_primaries();
        }
        State {
            cluster,
            ..State::default()
        }
    }

    fn journals(self, state: &State) -> Journals {
        let dead = &state.cluster.powered_off_hosts;
        let up = self
            .commit
            .hosts
            .keys()
            .filter(|host| !dead.contains_key(*host));
        Journals {
            hosts: up.clone().cloned().collect(),
            deployed_hosts: up.cloned().collect(),
            absent_hosts: dead
                .keys()
                .map(|host| (host.clone(), "it is dead".to_owned()))
                .collect(),
            unfinished: state.unfinished.clone(),
            ..Journals::default()
        }
    }

    fn procedure<'a>(self, journals: &'a Journals, without: &'a [String]) -> Procedure<'a> {
        Procedure {
            plan: self.commit.plan(),
            on: On::Hosts,
            automation: self.automation,
            journals,
            id: "restore".to_owned(),
            title: "the restore".to_owned(),
            command: "cargo xtask restore shop",
            down_hosts: Some(without),
            stream_file: Some("dump".into()),
        }
    }

    /// Returns the states in which a kill can leave it. The journal lags behind a step that has just ended.
    fn run(self, state: &mut State, without: &[String]) -> Result<Vec<State>, CommandError> {
        let journals = self.journals(state);
        let procedure = self.procedure(&journals, without);
        let mut journal = procedure.start(Values::new(), String::new())?.journal;
        let running = running(&state.cluster);
        if procedure.sets_up_hosts() && journals.unfinished.is_none() && !running.is_empty() {
            return Err(CommandError::Refused("the hosts are not empty".to_owned()));
        }
        let mut cuts = vec![state.clone()];
        for phase in procedure.outline(journal.done, &journal.values, &running)? {
            if phase.needs_lock {
                journal.done = phase.checkpoint.completed_steps;
                state.unfinished = phase.checkpoint.is_recorded.then(|| journal.clone());
            }
            let Some(step) = phase.step else { continue };
            cuts.extend(state.unfinished.is_some().then(|| state.clone()));
            let before = state.cluster.cluster.clone();
            let outages = self.replay(&procedure, step, &journal.values, state);
            let outages =
                outages.map_err(|why| CommandError::Fault(format!("at {}, {why}", step.id)))?;
            if !outages.is_subset(phase.plan.outages()) && !procedure.sets_up_hosts() {
                return Err(CommandError::Fault(format!("{outages:?} stop unannounced")));
            }
            cuts.extend((state.cluster.cluster != before).then(|| state.clone()));
        }
        Ok(cuts)
    }

    /// Returns the groups that the step interrupts.
    fn replay(
        self,
        procedure: &Procedure<'_>,
        step: &AutomatedStep,
        values: &Values,
        state: &mut State,
    ) -> Result<BTreeSet<String>, String> {
        let world = &mut state.cluster;
        let mut observation = StepObservation {
            running: running(world),
            ..StepObservation::default()
        };
        for (pick, group, named) in procedure.member_selectors(step, values)? {
            let primaries = || &world.cluster[group.name.as_str()].primaries;
            let found = match pick {
                MemberSelector::Named => Some(named),
                MemberSelector::Stopped => {
                    (!world.runs(group, &Instance::of(named))).then_some(named)
                }
                MemberSelector::NamedOrStandIn | MemberSelector::Running => {
                    world.runs(group, &Instance::of(named)).then_some(named)
                }
                MemberSelector::Primary | MemberSelector::Any | MemberSelector::RecoveryServer => {
                    group
                        .members
                        .iter()
                        .find(|one| primaries().contains(&Instance::of(one)))
                }
            };
            observation.selected_members.push((pick, named, found));
        }
        if step.id == "overwrite:pg" {
            state.restored = observation
                .selected_members
                .first()
                .map(|(_, member, _)| Instance::of(member));
        }
        let has_source = || {
            state
                .restored
                .iter()
                .any(|one| world.cluster["pg"].running.contains(one))
        };
        if step.id == "rebuild-replicas:pg" && !has_source() {
            return Err("the replicas are erased while the restored member is down".to_owned());
        }
        let (stages, _) = procedure.stages(step, values, &observation)?;
        for host in world.powered_off_hosts.keys() {
            let mut lines = stages
                .iter()
                .flat_map(|stage| &stage.steps)
                .flat_map(|step| &step.lines);
            let is_rollout = matches!(step.effect, Effect::SetUp | Effect::Deploy);
            if is_rollout || lines.any(|line| line.contains(&format!(" {host} "))) {
                return Err(format!("{host} is dead"));
            }
        }
        let mut outages = BTreeSet::new();
        if stages.iter().any(|stage| !stage.effects().is_empty()) {
            let plan = procedure
                .check(procedure.cluster(&observation.running), stages)
                .unwrap();
            outages.clone_from(plan.outages());
            replay(&mut world.cluster, &[], plan.stages());
            world.elect_primaries();
        } else if step.effect == Effect::Deploy {
            *world = SimulatedCluster::deployed(self.commit);
        }
        Ok(outages)
    }
}

fn running(world: &SimulatedCluster) -> BTreeSet<String> {
    let instances = world.cluster.values().flat_map(|group| &group.running);
    instances.map(|one| one.member.clone()).collect()
}
