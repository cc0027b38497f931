//! Runs a rotation of passwords, and keeps the store in step with it.
//!
//! The store has the new and the old value from before the first step until after the last one. A value reaches the copies of the
//! target just before the first member is recreated with it.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lurus_spec::plan::Kind;

use super::{Rotation, numbered_phase, pods, steps, warning};
use crate::observe::hosts::Observed;
use crate::planner::rotation::passwords::Passwords;
use crate::planner::rotation::{Change, Planner};
use crate::run::{Consent, Operation, Phase};
use crate::safety::CheckedPlan;
use crate::safety::rotation::Situation;
use crate::secrets::rotation::PendingRotation;
use crate::step::Stage;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{HEADING, SUCCESS, WARNING, eprint, pluralize, print};

pub(super) struct Run<'a> {
    rotation: &'a Rotation<'a>,
    pending: PendingRotation,
    passwords: Passwords<'a>,
    planner: Planner<'a>,
    phases: Vec<Phase>,
    overview: String,
    /// Whether the operator has named no secret.
    rotates_all: bool,
    /// The changes whose new values are in the copies of the target.
    distributed: BTreeSet<usize>,
}

/// Plans the rotation of these secrets, and of those whose rotation has begun.
pub(super) fn prepare<'a>(
    rotation: &'a Rotation<'a>,
    names: &[String],
) -> Result<Run<'a>, Failure> {
    let (observed, seen) = rotation.observe();
    Run::new(rotation, names, &observed, seen.clone())
        .map_err(|failure| seen.with_workaround(rotation.plan, failure))
}

impl<'a> Run<'a> {
    fn new(
        rotation: &'a Rotation<'a>,
        names: &[String],
        observed: &Observed,
        mut seen: Situation,
    ) -> Result<Self, Failure> {
        let (plan, on, store) = (rotation.plan, rotation.on, &rotation.store);
        store.learn_running_values(&seen.down_hosts, |host| rotation.digests(observed, host))?;
        let (pending, changes) = store.pending(names)?;
        let has_begun = changes.iter().any(|change| change.is_resumed);
        if has_begun {
            seen.skip_empty_hosts(plan);
        } else {
            seen.drift = rotation.drift(observed);
        }
        let passwords = Passwords::new(plan, on, &seen, changes)?;
        for why in passwords.postponed_notes() {
            eprint(&format!("{WARNING}skipped:{WARNING:#} {why}\n"));
        }
        let rounds = &passwords.rounds;
        let to_restart = Vec::from_iter(
            rounds
                .iter()
                .flat_map(|round| passwords.members_to_restart(round, &seen)),
        );
        rotation.query_members(&mut seen, &to_restart, true)?;
        let mut preview = Planner::new(plan, on, seen, has_begun, rotation.outage.waivers);
        let (planner, mut phases) = (preview.for_confirmed_run(), Vec::new());
        let mut overview = String::from_iter(passwords.changes.iter().map(Change::text));
        overview += &format!("{HEADING}{}{HEADING:#} needs these steps\n", plan.folder);
        for round in rounds {
            let checked = passwords.plan(round, &mut preview)?;
            overview += &steps(&round.number, &checked);
            phases.push(numbered_phase(&round.number, checked));
        }
        overview.extend(preview.warnings.iter().map(|text| warning(text)));
        Ok(Self {
            rotation,
            pending,
            passwords,
            planner,
            phases,
            overview,
            rotates_all: names.is_empty(),
            distributed: BTreeSet::new(),
        })
    }

    pub(super) fn start(mut self, consent: &Consent) -> Result<(), Failure> {
        let (rotation, changes) = (self.rotation, self.passwords.changes.len());
        if changes == 0 && !self.planner.is_resumed {
            return print("there is no secret to rotate\n");
        }
        let (cluster, target) = (&rotation.plan.folder, rotation.on.name());
        let what = format!("{} of {cluster} on {target}", pluralize(changes, "secret"));
        // After a rotation has ended, the command that resumed it begins a new one.
        let question = match (self.planner.is_resumed, self.rotates_all) {
            (true, _) => format!("resume the rotation of {what}?"),
            (false, true) => format!("no rotation is unfinished; start a new rotation of {what}?"),
            (false, false) => format!("rotate {what}?"),
        };
        let runner = rotation.runner(&self.passwords.members(), question, consent)?;
        if runner.run(&std::mem::take(&mut self.phases), &mut self)? {
            print(&rotation.store.other_targets(&self.passwords.changes)?)?;
        }
        Ok(())
    }

    fn store_new_values(&self) -> Result<(), Failure> {
        let store = &self.rotation.store;
        store
            .begin(&self.pending, &self.passwords.changes)
            .map_err(|failure| {
                failure.with_advice("no member was changed: run the same command again")
            })?;
        let resume = store.resume_command();
        eprint(&format!("if this is interrupted, `{resume}` resumes it\n"));
        let mut resumed_changes = self
            .passwords
            .postponed
            .iter()
            .filter(|change| change.is_resumed);
        resumed_changes.try_for_each(|change| store.abort(&self.pending, &change.variable))
    }

    fn distribute_values(&mut self, place: usize) -> Result<(), Failure> {
        if !self.distributed.insert(place) {
            return Ok(());
        }
        let rotation = self.rotation;
        rotation
            .store
            .distribute_secret(&self.passwords.changes[place].variable)?;
        // Kubernetes has the values once for all members. A host gets its copy with each member.
        if rotation.on == On::K3s {
            let provided = pods::provided_secret(rotation.plan)
                .and_then(|copy| (rotation.run_query)(&copy.apply_command));
            provided.map_err(Failure::Machine)?;
        }
        Ok(())
    }

    /// Compose leaves a container alone that has the values, but Kubernetes would replace the pod again.
    fn skip_current_pods(&mut self, phase: usize) -> Result<(), Failure> {
        let (rotation, round) = (self.rotation, &self.passwords.rounds[phase]);
        for (group, member) in self
            .passwords
            .members_to_restart(round, &self.planner.observed)
        {
            if group.kind == Kind::Service
                && pods::has_current_secrets(rotation.plan, group, member, rotation.run_query)
                    .map_err(Failure::Machine)?
            {
                for place in &round.change_indices {
                    let change = &mut self.passwords.changes[*place];
                    change.finished_members.insert(member.name.to_string());
                }
            }
        }
        Ok(())
    }
}

impl Operation for Run<'_> {
    fn overview(&self) -> Option<String> {
        Some(self.overview.clone())
    }

    fn begin(&mut self, phase: usize) -> Result<Option<CheckedPlan>, Failure> {
        let (rotation, has_begun) = (self.rotation, self.planner.is_resumed);
        if phase == 0 {
            self.store_new_values()?;
            if has_begun {
                rotation.update_states(&mut self.planner.observed, &self.passwords.members())?;
            }
        }
        if self.passwords.rounds[phase].needs_copies() {
            for place in self.passwords.rounds[phase].change_indices.clone() {
                self.distribute_values(place)?;
            }
            if has_begun && rotation.on == On::K3s {
                self.skip_current_pods(phase)?;
            }
        }
        let round = &self.passwords.rounds[phase];
        let to_restart = self
            .passwords
            .members_to_restart(round, &self.planner.observed);
        rotation.query_members(&mut self.planner.observed, &to_restart, false)?;
        self.passwords.plan(round, &mut self.planner).map(Some)
    }

    fn secrets(&self, phase: usize) -> Vec<String> {
        let names = self.passwords.variable_names(&self.passwords.rounds[phase]);
        let values = names.into_iter().map(|name| &self.pending.values[name]);
        values
            .flat_map(|value| [value.new.clone(), value.old.clone()])
            .collect()
    }

    fn on_stage_success(&mut self, phase: usize, stage: &Stage, _: &str) -> Result<(), Failure> {
        let round = &self.passwords.rounds[phase];
        if !round.finishes_members() {
            return Ok(());
        }
        let names = self.passwords.variable_names(round);
        self.rotation
            .store
            .record_finished_members(&self.pending, &names, &stage.restarts)
    }

    fn end(&mut self, phase: usize) -> Result<(), Failure> {
        for place in self.passwords.rounds[phase].completed_changes.clone() {
            self.distribute_values(place)?;
            let change = &self.passwords.changes[place];
            self.rotation.store.end(change)?;
            let mut message = format!("{SUCCESS}changed:{SUCCESS:#} {}\n", change.variable);
            if change.is_encryption_key {
                message += &self.rotation.store.previous_key_path(&change.variable);
            }
            // A lost terminal is no reason to leave the other secrets half-way.
            let _ = print(&message);
        }
        Ok(())
    }

    fn add_advice(&self, phase: usize, failure: Failure, _: bool) -> Failure {
        let names = self.passwords.variable_names(&self.passwords.rounds[phase]);
        let is = match names.len() {
            0 if phase == 0 => return failure,
            0 => {
                return failure
                    .with_advice("all members have the new values, so there is nothing to resume");
            }
            1 => "is",
            _ => "are",
        };
        let (names, store) = (names.join(", "), &self.rotation.store);
        failure.with_advice(&format!(
            "{names} {is} only partly rotated: fix the cause, and run `{}` to resume\n\
             to roll back instead, first swap the old and the new value of {names} in {}",
            store.resume_command(),
            store.display_path()
        ))
    }
}
