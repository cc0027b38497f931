//! The rounds in which members get new passwords. A member that needs several is recreated only once.
//!
//! Each round may be repeated, and with the old and the new value exchanged, the same rounds roll a rotation back.

use std::collections::BTreeSet;

use lurus_spec::plan::{Kind, Member, Plan, Workload};

use super::order::{SharedTask, ordered_steps};
use super::steps::{Recreation, Task};
use super::{Change, Planner, health_check_stage, rotate_command};
use crate::safety::CheckedPlan;
use crate::safety::rotation::{Situation, ensure_any_rotated, ensure_healthy, status_advice};
use crate::step::{Action, RestartReason, Stage};
use crate::system::outcome::Failure;
use crate::system::target::On;

pub(crate) struct Passwords<'p> {
    pub(crate) changes: Vec<Change<'p>>,
    /// Those that cannot do without the hosts that are left out.
    pub(crate) postponed: Vec<Change<'p>>,
    pub(crate) rounds: Vec<Round<'p>>,
}

/// It names changes by their places in [`Passwords::changes`].
pub(crate) struct Round<'p> {
    pub(crate) number: String,
    work: RoundWork<'p>,
    /// The changes that it is for.
    pub(crate) change_indices: Vec<usize>,
    /// The changes that are complete after it.
    pub(crate) completed_changes: Vec<usize>,
}

enum RoundWork<'p> {
    Skip,
    /// A command in one member reads the new and the old value.
    Exec(Task<'p>, &'p [String]),
    /// Members of one group get the new values.
    Recreate(Recreation, Vec<(&'p Workload, &'p Member)>),
    /// Only now has every client the values that its check needs.
    Check,
}

impl<'p> Round<'p> {
    fn new(number: String, work: RoundWork<'p>, change_indices: &[usize]) -> Self {
        Self {
            number,
            work,
            change_indices: change_indices.to_vec(),
            completed_changes: Vec::new(),
        }
    }

    /// Whether the copies of the target need the new values before it.
    pub(crate) fn needs_copies(&self) -> bool {
        matches!(self.work, RoundWork::Recreate(..))
    }

    /// Whether a member that has restarted in it is finished with its changes.
    pub(crate) fn finishes_members(&self) -> bool {
        matches!(
            self.work,
            RoundWork::Recreate(Recreation::Usual | Recreation::Deferred, _)
        )
    }
}

impl<'p> Passwords<'p> {
    /// Orders these changes, or refuses them.
    pub(crate) fn new(
        plan: &Plan,
        on: On,
        situation: &Situation,
        mut changes: Vec<Change<'p>>,
    ) -> Result<Self, Failure> {
        // The usual ones then follow each other, and can share their restarts.
        changes.sort_by_key(Change::restarts_as_usual);
        let postponed =
            Vec::from_iter(changes.extract_if(.., |change| is_unreachable(change, situation)));
        for change in &mut changes {
            for phase in &mut change.stages {
                phase
                    .steps
                    .retain(|task| situation.is_participating(task.member));
            }
        }
        prune_deferred_restarts(&mut changes);
        let passwords = Self {
            rounds: rounds(&changes),
            changes,
            postponed,
        };
        if passwords.changes.is_empty() && !passwords.is_resumed() {
            ensure_any_rotated(passwords.postponed_notes())?;
        } else {
            passwords.ensure_ready(plan, on, situation)?;
        }
        Ok(passwords)
    }

    pub(crate) fn is_resumed(&self) -> bool {
        let mut all = self.changes.iter().chain(&self.postponed);
        all.any(|change| change.is_resumed)
    }

    /// A sentence for each postponed change.
    pub(crate) fn postponed_notes(&self) -> Vec<String> {
        let sentences = self.postponed.iter().map(|change| {
            format!(
                "{} keeps its value, because {} is only on hosts that are left out: \
                 rotate it when they are back",
                change.variable, change.secret.owner
            )
        });
        sentences.collect()
    }

    pub(crate) fn members(&self) -> Vec<&'p Member> {
        let tasks = self.changes.iter().flat_map(Change::tasks);
        tasks.map(|task| task.member).collect()
    }

    fn ensure_ready(&self, plan: &Plan, on: On, situation: &Situation) -> Result<(), Failure> {
        // The checker has to know the peers of whoever restarts.
        let restarts = self
            .rounds
            .iter()
            .flat_map(|round| self.members_to_restart(round, situation));
        let components = BTreeSet::from_iter(restarts.map(|(group, _)| &group.component));
        let peers = plan
            .members()
            .filter(|(group, _)| components.contains(&group.component));
        let mut needed = Vec::from_iter(peers.map(|(_, member)| member));
        needed.extend(self.members());
        situation.ensure_reachable(plan, &needed)?;

        let tasks = self.changes.iter().flat_map(|change| {
            // Members may be down because of the secret: others have issued a new one, or the last try ended here.
            let is_repair = change.secret.given.is_some() || change.is_resumed;
            change
                .tasks()
                .filter(move |task| !is_repair || task.update_command.is_some())
        });
        let problems = situation.problems(
            &Vec::from_iter(tasks.map(|task| task.member)),
            self.is_resumed(),
        );
        let resume = rotate_command(plan.folder.as_str(), &[], on.name());
        let advice = match self.is_resumed() {
            true => format!("fix that, and run `{resume}` to resume"),
            false => status_advice(plan, on),
        };
        ensure_healthy(&problems, &advice)
    }

    /// The variables that a round is for.
    pub(crate) fn variable_names(&self, round: &Round<'_>) -> Vec<&str> {
        Vec::from_iter(
            round
                .change_indices
                .iter()
                .map(|index| self.changes[*index].variable.as_str()),
        )
    }

    fn is_finished(&self, round: &Round<'_>, member: &Member) -> bool {
        let mut changes = round
            .change_indices
            .iter()
            .map(|index| &self.changes[*index]);
        changes.all(|change| change.finished_members.contains(member.name.as_str()))
    }

    /// The members that restart in a round.
    pub(crate) fn members_to_restart(
        &self,
        round: &Round<'p>,
        situation: &Situation,
    ) -> Vec<(&'p Workload, &'p Member)> {
        let is_down =
            |group: &Workload, member| group.kind == Kind::Service && situation.is_stopped(member);
        match &round.work {
            RoundWork::Exec(task, _) if is_down(task.workload, task.member) => {
                vec![(task.workload, task.member)]
            }
            RoundWork::Recreate(_, members) => {
                let mut to_restart = members.clone();
                to_restart
                    .retain(|&(group, one)| is_down(group, one) || !self.is_finished(round, one));
                to_restart
            }
            RoundWork::Skip | RoundWork::Exec(..) | RoundWork::Check => Vec::new(),
        }
    }

    /// Plans the round after those that the planner has seen.
    pub(crate) fn plan(
        &self,
        round: &Round<'p>,
        planner: &mut Planner<'_>,
    ) -> Result<CheckedPlan, Failure> {
        let to_restart = self.members_to_restart(round, &planner.observed);
        let stages = match &round.work {
            RoundWork::Skip => planner.mark_skipped(),
            RoundWork::Exec(task, command) => {
                let (member, names) = (task.member, self.variable_names(round).join(", "));
                let action = Action::TellSecrets(member.name.to_string(), names, task.purpose);
                let mut stages = planner.restart(&to_restart, RestartReason::Secrets, None);
                stages.push(Stage::single_step(
                    action,
                    vec![planner.exec_command(member, command)?],
                ));
                stages
            }
            RoundWork::Recreate(Recreation::Usual | Recreation::Deferred, _) => {
                planner.restart(&to_restart, RestartReason::Secrets, None)
            }
            RoundWork::Recreate(Recreation::TemporaryLogin, _) => {
                let Change {
                    secret, variable, ..
                } = &self.changes[round.change_indices[0]];
                let login = planner.plan.temporary_logins.get(&secret.name);
                let login = login
                    .map(|login| format!("{} {} {variable}", login.temporary_user, login.user));
                // No later round restarts a finished member, so it must not get a login that is about to be removed.
                let (finished, others): (Vec<_>, Vec<_>) = to_restart
                    .into_iter()
                    .partition(|(_, member)| self.is_finished(round, member));
                let mut stages = planner.restart(&finished, RestartReason::Secrets, None);
                stages.extend(planner.restart(&others, RestartReason::Secrets, login));
                stages
            }
            RoundWork::Check => vec![health_check_stage(planner.restarted.iter())],
        };
        planner.checked(stages)
    }
}

/// Whether only hosts that are left out could make a data store accept the new value.
fn is_unreachable(change: &Change<'_>, situation: &Situation) -> bool {
    let update_tasks = Vec::from_iter(change.tasks().filter(|task| task.update_command.is_some()));
    change.secret.is_stored_in_data
        && !change.is_distributed
        && !update_tasks.is_empty()
        && !update_tasks
            .iter()
            .any(|task| situation.is_participating(task.member))
}

fn rounds<'p>(changes: &[Change<'p>]) -> Vec<Round<'p>> {
    let tasks = ordered_steps(changes);
    let chunks = Vec::from_iter(tasks.chunk_by(is_one_restart));
    let mut rounds = vec![Round::new("first".to_owned(), RoundWork::Skip, &[])];
    for (number, chunk) in (1..).zip(&chunks) {
        let SharedTask {
            step: first,
            change_indices,
        } = &chunk[0];
        let members = chunk
            .iter()
            .map(|task| (task.step.workload, task.step.member));
        let work = match first.update_command {
            Some(command) => RoundWork::Exec(*first, command),
            None => RoundWork::Recreate(first.recreation, members.collect()),
        };
        rounds.push(Round::new(
            format!("{number}/{}", chunks.len()),
            work,
            change_indices,
        ));
    }
    for index in 0..changes.len() {
        // A secret that nobody reads has no round of its own.
        let last = rounds
            .iter()
            .rposition(|round| round.change_indices.contains(&index));
        rounds[last.unwrap_or(0)].completed_changes.push(index);
    }
    rounds.push(Round::new("end".to_owned(), RoundWork::Check, &[]));
    rounds
}

/// Whether two tasks belong to one rolling restart: of one group, for the same secrets.
fn is_one_restart(one: &SharedTask<'_>, next: &SharedTask<'_>) -> bool {
    let restarts = one.step.update_command.is_none() && next.step.update_command.is_none();
    restarts
        && one.step.recreation == next.step.recreation
        && one.step.workload.name == next.step.workload.name
        && one.change_indices == next.change_indices
}

/// Drops the deferred restarts of members that a later change recreates anyway, and then the phases without steps.
fn prune_deferred_restarts(changes: &mut [Change<'_>]) {
    let mut later = BTreeSet::new();
    for change in changes.iter_mut().rev() {
        for phase in &mut change.stages {
            let is_needed = |task: &Task<'_>| {
                task.recreation != Recreation::Deferred || !later.contains(&task.member.name)
            };
            phase.steps.retain(is_needed);
        }
        change.stages.retain(|phase| !phase.steps.is_empty());
        let recreated = change.tasks().filter(|task| task.update_command.is_none());
        later.extend(recreated.map(|task| task.member.name.clone()));
    }
}
