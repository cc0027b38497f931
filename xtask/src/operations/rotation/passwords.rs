//! Runs a rotation of passwords, and keeps the store in step with it.
//!
//! The store has the new and the old value from before the first step until after the last one. A value reaches the copies of the
//! target just before the first member is recreated with it.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lurus_spec::plan::Kind;

use super::{Rotation, numbered, pods, steps, warning};
use crate::observe::hosts::Observed;
use crate::planner::rotation::passwords::Passwords;
use crate::planner::rotation::{Change, Planner};
use crate::run::{Consent, Operation, Phase};
use crate::safety::CheckedPlan;
use crate::safety::rotation::Situation;
use crate::secrets::rotation::Pending;
use crate::step::Stage;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{HEADING, SUCCESS, WARNING, count, eprint, print};

pub(super) struct Run<'a> {
    rotation: &'a Rotation<'a>,
    pending: Pending,
    passwords: Passwords<'a>,
    planner: Planner<'a>,
    phases: Vec<Phase>,
    overview: String,
    /// Whether the operator has named no secret.
    is_all: bool,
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
            seen.leave_out_empty_hosts(plan);
        } else {
            seen.drift = rotation.drift(observed);
        }
        let passwords = Passwords::new(plan, on, &seen, changes)?;
        for why in passwords.skipped() {
            eprint(&format!("{WARNING}skipped:{WARNING:#} {why}\n"));
        }
        let rounds = &passwords.rounds;
        let due = Vec::from_iter(rounds.iter().flat_map(|round| passwords.due(round, &seen)));
        rotation.query_members(&mut seen, &due, true)?;
        let mut preview = Planner::new(plan, on, seen, has_begun, rotation.outage.waivers);
        let (planner, mut phases) = (preview.confirmed(), Vec::new());
        let mut overview = String::from_iter(passwords.changes.iter().map(Change::text));
        overview += &format!("{HEADING}{}{HEADING:#} needs these steps\n", plan.folder);
        for round in rounds {
            let checked = passwords.plan(round, &mut preview)?;
            overview += &steps(&round.number, &checked);
            phases.push(numbered(&round.number, checked));
        }
        overview.extend(preview.warnings.iter().map(|text| warning(text)));
        Ok(Self {
            rotation,
            pending,
            passwords,
            planner,
            phases,
            overview,
            is_all: names.is_empty(),
            distributed: BTreeSet::new(),
        })
    }

    pub(super) fn start(mut self, consent: &Consent) -> Result<(), Failure> {
        let (rotation, changes) = (self.rotation, self.passwords.changes.len());
        if changes == 0 && !self.planner.is_resumed {
            return print("there is no secret to rotate\n");
        }
        let (cluster, target) = (&rotation.plan.folder, rotation.on.name());
        let what = format!("{} of {cluster} on {target}", count(changes, "secret"));
        // After a rotation has ended, the command that resumed it begins a new one.
        let question = match (self.planner.is_resumed, self.is_all) {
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
            .map_err(|failure| failure.then("no member was changed: run the same command again"))?;
        let resume = store.resume();
        eprint(&format!("if this is interrupted, `{resume}` resumes it\n"));
        let mut begun = self
            .passwords
            .postponed
            .iter()
            .filter(|change| change.is_resumed);
        begun.try_for_each(|change| store.abort(&self.pending, &change.name))
    }

    fn copy(&mut self, place: usize) -> Result<(), Failure> {
        if !self.distributed.insert(place) {
            return Ok(());
        }
        let rotation = self.rotation;
        rotation.store.copy(&self.passwords.changes[place].name)?;
        // Kubernetes has the values once for all members. A host gets its copy with each member.
        if rotation.on == On::K3s {
            let provided = pods::provided_secret(rotation.plan)
                .and_then(|copy| (rotation.ask)(&copy.apply_command));
            provided.map_err(Failure::Machine)?;
        }
        Ok(())
    }

    /// Compose leaves a container alone that has the values, but Kubernetes would replace the pod again.
    fn skip_current_pods(&mut self, phase: usize) -> Result<(), Failure> {
        let (rotation, round) = (self.rotation, &self.passwords.rounds[phase]);
        for (group, member) in self.passwords.due(round, &self.planner.observed) {
            if group.kind == Kind::Service
                && pods::has_values(rotation.plan, group, member, rotation.ask)
                    .map_err(Failure::Machine)?
            {
                for place in &round.of {
                    let change = &mut self.passwords.changes[*place];
                    change.finished.insert(member.name.to_string());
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
            for place in self.passwords.rounds[phase].of.clone() {
                self.copy(place)?;
            }
            if has_begun && rotation.on == On::K3s {
                self.skip_current_pods(phase)?;
            }
        }
        let round = &self.passwords.rounds[phase];
        let due = self.passwords.due(round, &self.planner.observed);
        rotation.query_members(&mut self.planner.observed, &due, false)?;
        self.passwords.plan(round, &mut self.planner).map(Some)
    }

    fn secrets(&self, phase: usize) -> Vec<String> {
        let names = self.passwords.names(&self.passwords.rounds[phase]);
        let values = names.into_iter().map(|name| &self.pending.values[name]);
        values
            .flat_map(|value| [value.new.clone(), value.old.clone()])
            .collect()
    }

    fn succeeded(&mut self, phase: usize, stage: &Stage, _: &str) -> Result<(), Failure> {
        let round = &self.passwords.rounds[phase];
        if !round.finishes_members() {
            return Ok(());
        }
        let names = self.passwords.names(round);
        self.rotation
            .store
            .note(&self.pending, &names, &stage.restarts)
    }

    fn end(&mut self, phase: usize) -> Result<(), Failure> {
        for place in self.passwords.rounds[phase].completed.clone() {
            self.copy(place)?;
            let change = &self.passwords.changes[place];
            self.rotation.store.end(change)?;
            let mut message = format!("{SUCCESS}changed:{SUCCESS:#} {}\n", change.name);
            if change.is_key {
                message += &self.rotation.store.previous_key_path(&change.name);
            }
            // A lost terminal is no reason to leave the other secrets half-way.
            let _ = print(&message);
        }
        Ok(())
    }

    fn advise(&self, phase: usize, failure: Failure, _: bool) -> Failure {
        let names = self.passwords.names(&self.passwords.rounds[phase]);
        let is = match names.len() {
            0 if phase == 0 => return failure,
            0 => {
                return failure
                    .then("all members have the new values, so there is nothing to resume");
            }
            1 => "is",
            _ => "are",
        };
        let (names, store) = (names.join(", "), &self.rotation.store);
        failure.then(&format!(
            "{names} {is} only partly rotated: fix the cause, and run `{}` to resume\n\
             to roll back instead, first swap the old and the new value of {names} in {}",
            store.resume(),
            store.display_path()
        ))
    }
}
