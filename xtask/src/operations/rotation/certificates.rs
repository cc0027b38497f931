//! Runs a rotation of certificates or of the CA, and notes in the store which members are through with each phase.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Instant;

use super::{Rotation, numbered_phase, steps, warning};
use crate::planner::rotation::Planner;
use crate::planner::rotation::certificates::{Certificates, Phase, Round, RoundWork};
use crate::run::{Consent, Operation, StepFailure};
use crate::safety::CheckedPlan;
use crate::secrets::certificate::{Time, now};
use crate::secrets::tls::{CanaryBackup, Store};
use crate::step::Stage;
use crate::system::outcome::Failure;
use crate::system::terminal::{HEADING, SUCCESS, eprint, print};

/// Renews the certificates of all members, or replaces their CA: `first_phase` is the first phase of either.
pub(super) fn rotate(
    rotation: &Rotation<'_>,
    first_phase: Phase,
    consent: &Consent,
) -> Result<(), Failure> {
    let (plan, on) = (rotation.plan, rotation.on);
    let store = &Store::of(rotation.store.workspace, on.target(), plan);
    let stored = store.rotation_state(first_phase, now())?;
    let has_begun = stored.progress.is_some();
    let (observed, mut situation) = rotation.observe();
    if has_begun {
        situation.skip_empty_hosts(plan);
    } else {
        situation.drift = rotation.drift(&observed);
    }
    rotation.observe_for_certificates(&mut situation, &store.holders);
    let certificates = Certificates::new(plan, on, &store.holders, &situation, first_phase, stored)
        .map_err(|failure| situation.with_workaround(plan, failure))?;
    let rounds = certificates
        .rounds
        .iter()
        .filter(|_| !certificates.is_broken);
    let to_restart =
        Vec::from_iter(rounds.flat_map(|round| certificates.members_to_restart(round, &situation)));
    rotation.query_members(&mut situation, &to_restart, true)?;
    let mut preview = certificates.planner(situation, rotation.outage.waivers);
    let (planner, mut phases, mut overview) =
        (preview.for_confirmed_run(), Vec::new(), String::new());
    for rounds in certificates
        .rounds
        .chunk_by(|one, next| one.phase == next.phase)
    {
        overview += &format!("{HEADING}{}{HEADING:#}\n", rounds[0].phase.title());
        for round in rounds {
            let checked = certificates.plan(round, &mut preview)?;
            overview += &steps("-", &checked);
            phases.push(numbered_phase(round.number(), checked));
        }
    }
    overview.extend(preview.warnings.iter().map(|text| warning(text)));

    let what = format!(
        "the {} of {} on {}",
        first_phase.noun(),
        plan.folder,
        on.name()
    );
    let question = match has_begun {
        true => format!("resume replacing {what}?"),
        false => format!("replace {what}?"),
    };
    let runner = rotation.runner(&certificates.members(&planner.observed), question, consent)?;
    let mut run = Run {
        rotation,
        store,
        first_phase,
        certificates,
        planner,
        overview,
        is_prepared: has_begun,
        canary: None,
        is_restored: None,
        reloaded: Instant::now(),
    };
    if !runner.run(&phases, &mut run)? {
        return Ok(());
    }
    let until = store
        .earliest_expiry(now())?
        .map(|(_, ends)| Time::format_minute(ends));
    let until = until.unwrap_or_default();
    print(&format!(
        "{SUCCESS}replaced:{SUCCESS:#} {what}; the next expiry is on {until}\n"
    ))
}

struct Run<'a> {
    rotation: &'a Rotation<'a>,
    store: &'a Store<'a>,
    first_phase: Phase,
    certificates: Certificates<'a>,
    planner: Planner<'a>,
    overview: String,
    /// Whether the store has the new certificates.
    is_prepared: bool,
    canary: Option<CanaryBackup>,
    /// After the canary has failed, whether its copy has the old files again.
    is_restored: Option<bool>,
    reloaded: Instant,
}

impl Run<'_> {
    fn resume(&self) -> String {
        self.store.rotate_command(self.first_phase.replaces())
    }

    fn print_resume_hint(&self) {
        let resume = self.resume();
        eprint(&format!("if this is interrupted, `{resume}` resumes it\n"));
    }

    fn enter_phase(&mut self, phase: Phase) -> Result<(), Failure> {
        let (secrets, store) = (&self.rotation.store, self.store);
        if !self.is_prepared {
            secrets.write(|| store.prepare(self.first_phase, now()))?;
            self.is_prepared = true;
            self.print_resume_hint();
        }
        let done = secrets.write(|| store.enter_phase(phase, now()))?;
        self.certificates.stored.progress = Some((phase, done));
        if phase.changes_trust() && !self.certificates.is_broken {
            self.certificates.stored.has_same_roots = store.has_same_roots(now())?;
        }
        Ok(())
    }

    /// Changes who is through with the phase that the store has entered last.
    fn record_progress(
        &mut self,
        change: impl FnOnce(&mut BTreeSet<String>),
    ) -> Result<(), Failure> {
        let Some((phase, done)) = &mut self.certificates.stored.progress else {
            return Ok(());
        };
        change(done);
        self.rotation
            .store
            .write(|| self.store.record_progress(*phase, done))
    }

    /// The fix for a failed trial may be another CA, which all members have to trust first.
    fn repeat_trust_phase(&mut self) -> Result<(), Failure> {
        self.record_progress(BTreeSet::clear)
    }
}

impl Operation for Run<'_> {
    fn overview(&self) -> Option<String> {
        Some(self.overview.clone())
    }

    fn begin(&mut self, index: usize) -> Result<Option<CheckedPlan>, Failure> {
        let (rotation, round) = (self.rotation, &self.certificates.rounds[index]);
        let (phase, is_broken) = (round.phase, self.certificates.is_broken);
        match &round.work {
            RoundWork::Skip if self.is_prepared => self.print_resume_hint(),
            RoundWork::Canary(canary) => {
                let trial = rotation
                    .store
                    .write(|| self.store.begin_canary(phase, canary.holder, now()));
                if trial.is_err() {
                    self.repeat_trust_phase()?;
                }
                self.canary = Some(trial?);
            }
            RoundWork::Send => self.enter_phase(phase)?,
            RoundWork::Reload(readers) | RoundWork::Restart(readers) => {
                let situation = &mut self.planner.observed;
                if self.planner.is_resumed || is_broken {
                    let members = Vec::from_iter(readers.iter().map(|one| one.member));
                    rotation.update_states(situation, &members)?;
                }
                if !is_broken {
                    let to_restart = self.certificates.members_to_restart(round, situation);
                    rotation.query_members(situation, &to_restart, false)?;
                }
            }
            RoundWork::AwaitReloads => {
                self.certificates.time_since_reloads = self.reloaded.elapsed()
            }
            RoundWork::Skip | RoundWork::Check | RoundWork::Verify(_) => {}
        }
        let round = &self.certificates.rounds[index];
        self.certificates.plan(round, &mut self.planner).map(Some)
    }

    fn on_stage_success(&mut self, index: usize, stage: &Stage, _: &str) -> Result<(), Failure> {
        let finished = self.certificates.rounds[index].members_finished_by(stage);
        if finished.is_empty() {
            return Ok(());
        }
        self.record_progress(|done| done.extend(finished))
    }

    fn on_stage_failure(
        &mut self,
        index: usize,
        _: &Stage,
        _: &StepFailure,
        failure: Failure,
    ) -> Result<(), Failure> {
        if let Some(trial) = self.canary.take() {
            let restored = self.rotation.store.write(|| trial.undo());
            self.is_restored = Some(restored.is_ok());
            self.repeat_trust_phase()?;
            restored?;
        }
        if let RoundWork::Verify(readers) = &self.certificates.rounds[index].work {
            let again = Vec::from_iter(readers.iter().map(|one| one.member.name.to_string()));
            self.record_progress(|done| done.retain(|member| !again.contains(member)))?;
        }
        Err(failure)
    }

    fn end(&mut self, index: usize) -> Result<(), Failure> {
        self.canary = None;
        if matches!(self.certificates.rounds[index].work, RoundWork::Reload(_)) {
            self.reloaded = Instant::now();
        }
        if index + 1 == self.certificates.rounds.len() {
            self.rotation.store.write(|| self.store.finish())?;
        }
        Ok(())
    }

    fn add_advice(&self, index: usize, mut failure: Failure, is_undone: bool) -> Failure {
        let (Round { work, .. }, resume) = (&self.certificates.rounds[index], self.resume());
        if let (RoundWork::Canary(canary), Some(is_restored)) = (work, self.is_restored) {
            let state = match is_restored && is_undone {
                true => "is healthy with its old certificate again",
                false => "may still use the new certificate",
            };
            let member = &canary.member.name;
            failure = failure.with_advice(&format!(
                "{member} {state}, and no other member got a new one"
            ));
        }
        if self.is_prepared {
            failure.with_advice(&format!("fix the cause, and run `{resume}` to resume"))
        } else if matches!(work, RoundWork::Send) {
            failure.with_advice("the rotation has not begun")
        } else {
            failure.with_advice(&format!("fix the cause, and run `{resume}` again"))
        }
    }
}
