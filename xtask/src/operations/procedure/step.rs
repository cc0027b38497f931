//! What happens on this machine around each step of a procedure: its members are found, and what the product says is shown.

use std::collections::BTreeSet;
use std::mem::take;
use std::time::Instant;

use lurus_spec::plan::automation::{AutomatedStep, Effect, ParameterKind, Values};
use lurus_spec::plan::{Kind, Member};

use super::{Run, restored, site};
use crate::backend::shell::Shell;
use crate::observe::journal::{Attempt, Journals};
use crate::observe::selectors::MemberResolver;
use crate::observe::{Observer, Topic};
use crate::planner::procedure::{PhaseOutline, Procedure, StepObservation, is_rollout, label};
use crate::run::journal::JournalFiles;
use crate::run::{Operation, StepFailure};
use crate::safety::{CheckedPlan, State};
use crate::step::Stage;
use crate::system::outcome::{Failure, refuse};
use crate::system::remote;
use crate::system::terminal::{WARNING, confirm, eprint, print};

/// The checks at the beginning. They run before the question, and refuse by failing.
pub(super) struct Checks<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) procedure: &'a Procedure<'a>,
    pub(super) values: &'a mut Values,
}

impl Operation for Checks<'_> {
    fn begin(&mut self, phase: usize) -> Result<Option<CheckedPlan>, Failure> {
        let check = &self.procedure.checks()[phase];
        match stages(self.run, self.procedure, check, self.values) {
            Ok(stages) => self.procedure.check(State::default(), stages).map(Some),
            Err(why) => refuse(vec![why]).map(|()| None),
        }
    }

    fn on_stage_success(&mut self, _: usize, _: &Stage, output: &str) -> Result<(), Failure> {
        read_output(self.procedure, output, self.values)
    }

    fn on_stage_failure(
        &mut self,
        _: usize,
        _: &Stage,
        stopped: &StepFailure,
        _: Failure,
    ) -> Result<(), Failure> {
        // A program may print notes before its own error, which reads best as the first line of ours.
        let output = with_cluster(self.procedure, &stopped.reason);
        let output = format!("\n{}", without_noise(&output).join("\n"));
        let (notes, why) = output.split_once("\nerror: ").unwrap_or(("", &output[1..]));
        if !notes.is_empty() {
            eprint(&format!("{}\n", notes.trim_start()));
        }
        let hint = stopped
            .is_outcome_unknown
            .then(|| self.procedure.on.other_target_hint());
        refuse(vec![why.to_owned() + hint.unwrap_or_default()])
    }
}

/// The steps that the operator confirms.
pub(super) struct Steps<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) procedure: &'a Procedure<'a>,
    pub(super) outline: &'a [PhaseOutline<'a>],
    pub(super) listing: String,
    pub(super) values: Values,
    /// As the steps so far have left it.
    pub(super) cluster: State,
    /// What the hosts have to remember before the first step.
    pub(super) attempt: Option<(&'a JournalFiles<'a>, &'a Attempt)>,
    pub(super) resends_secrets: bool,
    pub(super) anyway: bool,
    /// Whether the operator has agreed to everything in advance.
    pub(super) is_preapproved: bool,
    pub(super) started_at: Option<Instant>,
}

impl Operation for Steps<'_> {
    fn overview(&self) -> Option<String> {
        Some(self.listing.clone())
    }

    fn journal_values(&self) -> Values {
        self.values.clone()
    }

    fn begin(&mut self, phase: usize) -> Result<Option<CheckedPlan>, Failure> {
        self.started_at.get_or_insert_with(Instant::now);
        if let Some((files, attempt)) = self.attempt.take() {
            warn_if(files.begin_attempt(attempt));
        }
        if take(&mut self.resends_secrets) {
            site::resend_secrets(self.run)?;
        }
        let Some(step) = self.outline[phase].step else {
            return Ok(None);
        };
        if let Some(question) = step.prompt.filter(|_| !self.is_preapproved)
            && !confirm(question)?
        {
            self.handle_failure(phase, step, "the answer was not `y`", false)?;
        }
        let stages = match is_rollout(step) {
            true => site::roll_out(self.run, step.effect).map(|()| Vec::new())?,
            false => stages(self.run, self.procedure, step, &self.values).or_else(|why| {
                self.handle_failure(phase, step, &why, false)
                    .map(|()| Vec::new())
            })?,
        };
        let plan = self.procedure.check(take(&mut self.cluster), stages)?;
        self.cluster = plan.state_after();
        Ok(Some(plan))
    }

    fn on_stage_success(&mut self, phase: usize, _: &Stage, output: &str) -> Result<(), Failure> {
        let effect = self.outline[phase].step.map(|step| step.effect);
        if matches!(effect, Some(Effect::Healthy | Effect::Restart)) {
            return Ok(());
        }
        read_output(self.procedure, output, &mut self.values)
    }

    fn on_stage_failure(
        &mut self,
        phase: usize,
        _: &Stage,
        stopped: &StepFailure,
        failure: Failure,
    ) -> Result<(), Failure> {
        let step = self.outline[phase].step.ok_or(failure)?;
        self.handle_failure(phase, step, &stopped.reason, stopped.is_outcome_unknown)
    }
}

impl Steps<'_> {
    /// Fails, unless the step is a precaution that the operator can do without.
    fn handle_failure(
        &self,
        phase: usize,
        step: &AutomatedStep,
        why: &str,
        is_unknown: bool,
    ) -> Result<(), Failure> {
        let why = without_noise(&with_cluster(self.procedure, why)).join("\n  ");
        if step.effect == Effect::Precaution && self.anyway && !is_unknown {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} going on without this step: {why}\n"
            ));
            return Ok(());
        }
        let (number, label) = (number(self.procedure, &self.outline[phase]), label(step));
        let failure = Failure::Machine(format!("stopped at step {number}, {label}:\n  {why}"));
        Err(match step.effect == Effect::Precaution {
            true => failure.with_advice("to go on without this step, add `--anyway`"),
            false => failure,
        })
    }
}

/// A host with a full disk must not keep a restore from running.
pub(super) fn warn_if(write_result: Result<(), Failure>) {
    if let Err(Failure::Machine(why) | Failure::Usage(why)) = write_result {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {why}; if you repeat this command, give an absolute time\n"
        ));
    }
}

pub(super) fn number(procedure: &Procedure<'_>, phase: &PhaseOutline<'_>) -> String {
    format!(
        "{}/{}",
        phase.checkpoint.completed_steps + 1,
        procedure.steps().len()
    )
}

/// Observes what a step depends on, and plans it.
fn stages(
    run: &Run<'_>,
    procedure: &Procedure<'_>,
    step: &AutomatedStep,
    values: &Values,
) -> Result<Vec<Stage>, String> {
    let mut seen = observe(procedure, &run.shell, step, values)?;
    if let Some(source) = run.source.filter(|_| step.effect == Effect::Stream) {
        seen.sender_command = Some(sender_command(source, procedure, step, values)?);
    }
    let (stages, warning) = procedure.stages(step, values, &seen)?;
    if let Some(warning) = warning {
        eprint(&format!("{WARNING}{warning}{WARNING:#}\n"));
    }
    Ok(stages)
}

fn observe<'p>(
    procedure: &Procedure<'p>,
    shell: &Shell<'_>,
    step: &AutomatedStep,
    values: &Values,
) -> Result<StepObservation<'p>, String> {
    let picker = MemberResolver {
        plan: procedure.plan,
        target: procedure.on,
        shell,
        down_hosts: &procedure.unavailable_hosts(),
    };
    let mut seen = StepObservation::default();
    for (pick, group, named) in procedure.member_selectors(step, values)? {
        let found = picker.find(pick, group, named)?;
        seen.selected_members.push((pick, named, found));
    }
    if step.effect == Effect::Restart {
        let members = seen
            .selected_members
            .iter()
            .filter_map(|(.., found)| *found);
        seen.running = running_members(procedure, shell, members)?;
    }
    Ok(seen)
}

/// The members that run on the hosts of these.
pub(super) fn running_members<'m>(
    procedure: &Procedure<'_>,
    shell: &Shell<'_>,
    members: impl Iterator<Item = &'m Member>,
) -> Result<BTreeSet<String>, String> {
    let down = procedure.unavailable_hosts();
    let mut hosts = BTreeSet::from_iter(members.map(|member| member.host.as_str()));
    hosts.retain(|host| down.iter().all(|down| down != host));
    let observer = Observer::new(procedure.plan, procedure.on, shell).with_hosts(hosts);
    let states = observer
        .observe(&[Topic::Containers])
        .all_states(procedure.plan);
    let mut states = states.map_err(|unreachable| unreachable.join("\n"))?;
    states.retain(|_, state| state.is_running);
    Ok(states.into_keys().collect())
}

/// The members that somebody has stopped. One that keeps crashing is not among them.
pub(super) fn stopped_members(procedure: &Procedure<'_>, shell: &Shell<'_>) -> Vec<String> {
    let observer = Observer::new(procedure.plan, procedure.on, shell)
        .without_hosts(&procedure.unavailable_hosts());
    let observed = observer.observe(&[Topic::Containers]);
    let containers = observed.hosts.values().flat_map(|facts| &facts.containers);
    let stopped = containers.filter(|one| one.container.state == "exited");
    let stopped = BTreeSet::from_iter(stopped.map(|one| one.container.service.as_str()));
    let services = procedure
        .plan
        .members()
        .filter(|(group, _)| group.kind == Kind::Service);
    let names = services.map(|(_, one)| one.name.to_string());
    names
        .filter(|name| stopped.contains(name.as_str()))
        .collect()
}

/// The line that feeds a stream from the other cluster through this machine.
fn sender_command(
    source: &Run<'_>,
    receiving: &Procedure<'_>,
    step: &AutomatedStep,
    values: &Values,
) -> Result<String, String> {
    let journals = Journals::default();
    let sending = source.procedure(&journals);
    // The streams of both ends are paired from the last one on: a receiver may do without the first.
    let [received, sent] = [receiving.steps(), sending.steps()].map(|steps| {
        let steps = steps.iter().rev();
        steps.filter(|step| step.effect == Effect::Stream)
    });
    let pair = received.zip(sent).find(|(received, _)| *received == step);
    let (_, step) = pair.ok_or("the source has no stream")?;
    let seen = observe(&sending, &source.shell, step, values)?;
    // Both clusters may have a host of one name.
    Ok(remote::ssh_function(sending.plan) + &sending.lines(step, values, &seen)?.join(" && "))
}

/// Takes each `set NAME=VALUE` that replaces no value of the operator, and prints the rest.
fn read_output(
    procedure: &Procedure<'_>,
    output: &str,
    values: &mut Values,
) -> Result<(), Failure> {
    let output = with_cluster(procedure, output);
    for line in without_noise(&output) {
        let found = line
            .strip_prefix("set ")
            .and_then(|rest| rest.split_once('='));
        let found = found.filter(|&(name, _)| {
            let mut parameters = procedure.automation.parameters.iter();
            values.get(name).is_none_or(String::is_empty)
                || name.starts_with(restored::PREFIX)
                || parameters.any(|one| one.name == name && one.kind == ParameterKind::CheckOutput)
        });
        match found {
            Some((name, value)) => drop(values.insert(name.to_owned(), value.to_owned())),
            None => print(&format!("{line}\n"))?,
        }
    }
    Ok(())
}

/// Members do not know what the operator calls their cluster.
fn with_cluster(procedure: &Procedure<'_>, text: &str) -> String {
    let (cluster, on) = (&procedure.plan.folder, procedure.on.name());
    let command = format!("xtask restore {cluster} --on {on} ");
    text.replace("xtask restore CLUSTER ", &command)
}

/// Leaves out what ssh, sudo and Compose add.
fn without_noise(text: &str) -> Vec<&str> {
    const NOISE: [&str; 4] = [
        "Pseudo-terminal will not",
        "sudo: unable to resolve",
        " Container ",
        " Volume ",
    ];
    text.lines()
        .filter(|line| !line.is_empty() && !NOISE.iter().any(|noise| line.starts_with(noise)))
        .collect()
}
