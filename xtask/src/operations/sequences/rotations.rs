//! Each rotation is cut after each step, and in the middle of each restart. It is then resumed with all hosts, and with each one dead.
//!
//! Every third of these cases runs, and all of them if `PLAN_CASES` is set.

use std::collections::BTreeSet;

use lurus_spec::plan::Secret;
use lurus_spec::targets::holders;
use lurus_spec::targets::hosts::Hosts;

use super::commit::Commit;
use super::simulated_cluster::SimulatedCluster;
use crate::planner::rotation::certificates::{Certificates, Phase, RoundWork, StoredState};
use crate::planner::rotation::passwords::Passwords;
use crate::planner::rotation::{Change, Planner};
use crate::safety::CheckedPlan;
use crate::safety::Waivers;
use crate::safety::rotation::Situation;
use crate::secrets::declared::rotation_blocker;
use crate::step::{Action, EffectKind, Stage};
use crate::system::outcome::Failure;
use crate::system::target::On;

#[derive(Clone)]
struct State {
    cluster: SimulatedCluster,
    /// What the store says.
    changes: Vec<Change<'static>>,
    stored: StoredState,
    /// Each member with the secrets that its container has, and the phases whose files it has read.
    member_secrets: BTreeSet<(String, String)>,
}

impl State {
    /// All that the next run starts from.
    fn key(&self) -> String {
        let changes = self.changes.iter();
        let changes = Vec::from_iter(changes.map(|one| {
            (
                &one.variable,
                one.is_resumed,
                one.is_distributed,
                &one.finished_members,
            )
        }));
        let groups = self.cluster.cluster.values();
        let groups = Vec::from_iter(groups.map(|group| (&group.running, &group.primaries)));
        format!("{changes:?} {:?} {groups:?}", self.stored.progress)
    }
}

struct Run {
    commit: &'static Commit,
    /// The first phase, unless it rotates passwords.
    tls: Option<Phase>,
    state: State,
    /// The states of the undisturbed run, each with the title of the step before.
    interruption_states: Option<Vec<(String, State)>>,
    /// The states between two secrets or phases from which a resumed run has gone on.
    visited: BTreeSet<String>,
    /// Whether the other hosts know that the dead one is behind.
    is_lag_recorded: bool,
}

pub(super) fn explore(commit: &'static Commit, tls: Option<Phase>) {
    let plan = commit.plan();
    let rotates =
        |secret: &&Secret| secret.given.is_none() && rotation_blocker(plan, secret).is_none();
    let secrets = plan
        .secrets
        .iter()
        .filter(rotates)
        .filter(|_| tls.is_none());
    let start = State {
        cluster: SimulatedCluster::deployed(commit),
        changes: secrets
            .map(|secret| Change::new(plan, On::Hosts, secret))
            .collect(),
        stored: StoredState::default(),
        member_secrets: BTreeSet::new(),
    };
    let mut run = Run {
        commit,
        tls,
        interruption_states: Some(vec![("the start".to_owned(), start.clone())]),
        state: start,
        visited: BTreeSet::new(),
        is_lag_recorded: false,
    };
    run.command(&[], false).unwrap();
    let (cuts, goal) = (
        run.interruption_states.take().unwrap(),
        run.state.member_secrets.clone(),
    );
    assert!(!goal.is_empty());
    run.visited.clear();
    let runs_all = std::env::var_os("PLAN_CASES").is_some();
    let (mut tried, mut faults) = (BTreeSet::new(), Vec::new());
    for (title, cut) in cuts {
        for dead in [None].into_iter().chain(commit.hosts.keys().map(Some)) {
            run.state = cut.clone();
            if let Some(host) = dead {
                run.state.cluster.power_off(host);
            }
            if tried.insert(run.state.key())
                && (runs_all || tried.len().is_multiple_of(3))
                && let Err(why) = run.converge(dead, &goal)
            {
                faults.push(format!("after \"{title}\", without {dead:?}: {why:?}"));
            }
        }
    }
    println!("{} cases", tried.len());
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

impl Run {
    /// Types the command, with the flags that its refusals advise. Members have to end up with what the undisturbed run gave them.
    fn converge(
        &mut self,
        dead: Option<&String>,
        goal: &BTreeSet<(String, String)>,
    ) -> Result<(), Failure> {
        let (cut, mut without, mut anyway) = (self.state.clone(), Vec::new(), false);
        let ended = loop {
            (self.state, self.is_lag_recorded) = (cut.clone(), false);
            match (self.command(&without, anyway), dead) {
                (Err(Failure::Machine(why)), Some(host))
                    if without.is_empty() && why.contains(&format!("`--without {host}`")) =>
                {
                    without.push(host.clone());
                }
                (Err(Failure::Machine(why)), Some(_)) if !anyway && why.contains("`--anyway=") => {
                    anyway = true
                }
                (result, _) => break result?,
            }
        };
        for (what, name) in goal
            .difference(&self.state.member_secrets)
            .filter(|(what, _)| ended.contains(what))
        {
            let (_, member) = self.commit.plan().member(&name.parse().unwrap()).unwrap();
            if !self.is_lag_recorded || dead != Some(&member.host.to_string()) {
                return Err(Failure::Usage(format!("{name} lacks {what}")));
            }
        }
        Ok(())
    }

    /// Returns the secrets or phases that it has ended.
    fn command(&mut self, without: &[String], anyway: bool) -> Result<Vec<String>, Failure> {
        let plan = self.commit.plan();
        let mut situation = Situation::of(
            plan,
            On::Hosts,
            &self.state.cluster.observe(self.commit, without),
            without,
        );
        situation.leaders = self.leaders();
        let ended = match self.tls {
            None => self.passwords(situation.clone(), anyway),
            Some(first) => self.certificates(situation.clone(), first, anyway),
        };
        ended.map_err(|failure| situation.with_workaround(plan, failure))
    }

    fn leaders(&self) -> BTreeSet<String> {
        let primaries = self
            .state
            .cluster
            .cluster
            .values()
            .flat_map(|group| &group.primaries);
        primaries.map(|one| one.member.clone()).collect()
    }

    fn passwords(&mut self, situation: Situation, anyway: bool) -> Result<Vec<String>, Failure> {
        let plan = self.commit.plan();
        let passwords = Passwords::new(plan, On::Hosts, &situation, self.state.changes.clone())?;
        let mut planner = Planner::new(
            plan,
            On::Hosts,
            situation,
            passwords.is_resumed(),
            Waivers::of(anyway),
        );
        self.state.changes.clone_from(&passwords.changes);
        for change in &mut self.state.changes {
            change.is_resumed = true;
        }
        let mut ended = Vec::new();
        for round in &passwords.rounds {
            planner.observed.leaders = self.leaders();
            let (checked, names) = (
                passwords.plan(round, &mut planner)?,
                passwords.variable_names(round),
            );
            let is_selected = |change: &&mut Change<'_>| names.contains(&change.variable.as_str());
            for change in self.state.changes.iter_mut().filter(is_selected) {
                change.is_distributed |= round.needs_copies();
            }
            self.replay(&checked, &names, |state, stage| {
                for change in state.changes.iter_mut().filter(is_selected) {
                    if round.finishes_members() {
                        change
                            .finished_members
                            .extend(stage.restarts.iter().map(ToString::to_string));
                    }
                }
            })?;
            ended.extend(
                round
                    .completed_changes
                    .iter()
                    .map(|place| passwords.changes[*place].variable.clone()),
            );
            self.state
                .changes
                .retain(|change| !ended.contains(&change.variable));
            if planner.is_resumed
                && !round.completed_changes.is_empty()
                && !self.visited.insert(self.state.key())
            {
                break;
            }
        }
        Ok(ended)
    }

    fn certificates(
        &mut self,
        situation: Situation,
        first: Phase,
        anyway: bool,
    ) -> Result<Vec<String>, Failure> {
        let (plan, stored) = (self.commit.plan(), self.state.stored.clone());
        let holders = holders(&Hosts, plan);
        let certificates = Certificates::new(plan, On::Hosts, &holders, &situation, first, stored)?;
        let (mut planner, mut ended) = (
            certificates.planner(situation, Waivers::of(anyway)),
            Vec::new(),
        );
        for rounds in certificates
            .rounds
            .chunk_by(|one, next| one.phase == next.phase)
        {
            let phase = rounds[0].phase;
            for round in rounds {
                let progress = &mut self.state.stored.progress;
                if matches!(round.work, RoundWork::Send) {
                    progress.take_if(|(begun, _)| *begun != phase);
                    progress.get_or_insert((phase, BTreeSet::new()));
                }
                planner.observed.leaders = self.leaders();
                let checked = certificates.plan(round, &mut planner)?;
                self.replay(&checked, &[phase.title()], |state, stage| {
                    if let Some((_, done)) = &mut state.stored.progress {
                        done.extend(round.members_finished_by(stage));
                    }
                })?;
            }
            ended.push(phase.title().to_owned());
            if planner.is_resumed && !self.visited.insert(self.state.key()) {
                break;
            }
        }
        Ok(ended)
    }

    /// `what` is what members get in these stages, and `note` writes the store after each.
    fn replay(
        &mut self,
        checked: &CheckedPlan,
        what: &[&str],
        note: impl Fn(&mut State, &Stage),
    ) -> Result<(), Failure> {
        for stage in checked.stages() {
            for step in &stage.steps {
                let (title, effects) = (step.action.title(), step.action.effects());
                let fault = |why: &str| Failure::Usage(format!("at \"{title}\", {why}"));
                let has_line = |part: &str| step.lines.iter().any(|line| line.contains(part));
                if self
                    .state
                    .cluster
                    .powered_off_hosts
                    .keys()
                    .any(|host| has_line(&format!("ssh {host} ")))
                {
                    return Err(fault("it needs the dead host"));
                }
                match self.state.cluster.apply(self.commit, step) {
                    Err(_)
                        if effects
                            .iter()
                            .any(|one| checked.outages().contains(&one.group)) => {}
                    result => result.map_err(|why| fault(&why))?,
                }
                self.is_lag_recorded |= matches!(step.action, Action::NoteMissed(_));
                let mut readers = Vec::from_iter(effects.iter().map(|one| &one.instance.member));
                if let Action::ReloadCertificates(member) | Action::TellSecrets(member, ..) =
                    &step.action
                {
                    readers.push(member);
                }
                for member in readers {
                    for pair in what.iter().map(|what| (what.to_string(), member.clone())) {
                        // The temporary login does not outlast the rotation.
                        match has_line("log-in-as") {
                            true => self.state.member_secrets.remove(&pair),
                            false => self.state.member_secrets.insert(pair),
                        };
                    }
                }
                self.record_interruption(stage);
            }
            note(&mut self.state, stage);
            self.record_interruption(stage);
        }
        Ok(())
    }

    /// Keeps the state, and the same with each member of the stage down.
    fn record_interruption(&mut self, stage: &Stage) {
        let Some(cuts) = &mut self.interruption_states else {
            return;
        };
        let title = stage.steps[0].action.title();
        cuts.push((title.clone(), self.state.clone()));
        for effect in stage
            .effects()
            .iter()
            .filter(|one| one.kind == EffectKind::Stop)
        {
            let mut state = self.state.clone();
            let group = state.cluster.group(&effect.group);
            for set in [&mut group.running, &mut group.ready, &mut group.primaries] {
                set.remove(&effect.instance);
            }
            cuts.push((format!("{title}, which stays down"), state));
        }
    }
}
