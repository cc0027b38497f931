//! Decides where a procedure begins, and what abandoning it leaves behind.
//!
//! The commit or release that wrote a journal may have had other titles, fewer steps, or another order.

#[cfg(test)]
mod tests;

use lurus_spec::migrations::journal::had_title;
use lurus_spec::plan::Plan;
use lurus_spec::plan::automation::{AutomatedStep, Automation, Effect, Values};

use super::{Procedure, first_step, hosts_down, is_point_of_no_return, label, stops_store};
use crate::observe::journal::{Journal, StepRecord};
use crate::safety::procedure;
use crate::system::outcome::Failure;

pub(crate) struct Start {
    pub(crate) journal: Journal,
    /// Whether the checks at the beginning have to run, and find their values.
    pub(crate) needs_checks: bool,
    /// Whether another member has to begin again, because the restored one is left out.
    pub(crate) starts_over: bool,
    /// Whether hosts that are set up get today's secrets: a site's restore may have stopped at a wrong passphrase.
    pub(crate) resends_secrets: bool,
}

/// What `--abandon` does.
pub(crate) struct Abandonment<'a> {
    /// The unfinished procedure, if it has to keep `rollout` from starting members.
    pub(crate) guard: Option<&'a Journal>,
    /// The earlier guards that are lifted.
    pub(crate) lifted_guards: Vec<&'a Journal>,
    pub(crate) message: String,
}

impl<'a> Procedure<'a> {
    /// Resumes the unfinished run, or else begins one with these values.
    pub(crate) fn start(&self, mut values: Values, now: String) -> Result<Start, Failure> {
        self.ensure_unlocked()?;
        procedure::ensure_skipped_are_down(self.journals, self.skipped_hosts())?;
        hosts_down::record_skipped_hosts(&mut values, self.skipped_hosts());
        let journal = Journal {
            began: now,
            id: self.id.clone(),
            title: self.title.clone(),
            command: self.command.to_owned(),
            values,
            steps: self.steps().iter().map(label).collect(),
            records: step_records(self.plan, self.automation),
            done: 0,
        };
        if let Some(unfinished) = &self.journals.unfinished {
            return self.resume(unfinished, journal);
        }
        self.ensure_reachable(&self.automation.steps)?;
        Ok(Start {
            journal,
            needs_checks: true,
            starts_over: false,
            resends_secrets: false,
        })
    }

    fn resume(&self, unfinished: &Journal, mut journal: Journal) -> Result<Start, Failure> {
        let first = |effect| self.steps().iter().position(|step| step.effect == effect);
        // Only hosts that are set up can tell that a time has no backup, so a site's options may change until data is written.
        let is_unwritten = first(Effect::Destroy).is_some_and(|writes| unfinished.done < writes);
        let set_up = first(Effect::SetUp).filter(|_| is_unwritten);
        let is_repeated = unfinished.command == self.command;
        procedure::ensure_resumable(
            unfinished,
            is_repeated || set_up.is_some() && unfinished.is_run_of(&self.id, &self.title),
            match_journal(self.automation, unfinished).as_ref() == Some(self.automation),
        )?;
        if is_repeated {
            journal.values.clone_from(&unfinished.values);
        }
        journal.began.clone_from(&unfinished.began);
        let rewound = set_up.filter(|set_up| unfinished.done > *set_up);
        journal.done = rewound.map_or(unfinished.done, |set_up| set_up + 1);
        // The release that began it may have had fewer.
        for parameter in &self.automation.parameters {
            journal.values.entry(parameter.name.clone()).or_default();
        }
        let starts_over = self.has_lost_its_progress(&journal);
        if starts_over {
            hosts_down::record_skipped_hosts(&mut journal.values, self.skipped_hosts());
            journal.done = 0;
        }
        self.ensure_reachable(&self.steps()[journal.done..])?;
        Ok(Start {
            journal,
            // What the checks have found for its scratch work was about the other member.
            needs_checks: starts_over
                && self
                    .steps()
                    .iter()
                    .any(|step| self.has_no_side_effects(step)),
            starts_over,
            resends_secrets: rewound.is_some(),
        })
    }

    /// The abandoned runs whose guards are lifted once this one has overwritten their data.
    pub(crate) fn superseded_runs(&self, journal: &Journal) -> Vec<&'a Journal> {
        // With no step left, it may be the abandoned one itself, on a host that was down.
        match self.overwrites_data(0) && journal.done < journal.steps.len() {
            true => self.abandoned_runs(&self.id, &self.title),
            false => Vec::new(),
        }
    }

    /// With `anyway`, the operator accepts whatever data the members have.
    pub(crate) fn abandon(&self, anyway: bool) -> Result<Abandonment<'a>, Failure> {
        self.ensure_unlocked()?;
        let Some(journal) = &self.journals.unfinished else {
            let lifted_guards = self.abandoned_runs(&self.id, &self.title);
            let Some(earlier) = lifted_guards.first() else {
                let why = "no procedure is unfinished: leave `--abandon` out";
                return Err(Failure::Usage(why.to_owned()));
            };
            procedure::may_lift(earlier, anyway)?;
            let message = self.title.clone()
                + "; `rollout` now starts the members with the data that they have";
            return Ok(Abandonment {
                guard: None,
                lifted_guards,
                message,
            });
        };
        let mut result = Abandonment {
            guard: None,
            lifted_guards: Vec::new(),
            message: journal.summary() + "\nnothing was undone, and stopped members stay stopped",
        };
        if anyway {
            result.lifted_guards = self.abandoned_runs(&journal.id, &journal.title);
        } else if leaves_members_inconsistent(self.plan, journal) {
            result.guard = Some(journal);
            result.message += "; their data may be incomplete, \
                               so `rollout` refuses until you have restored again";
        }
        Ok(result)
    }

    fn abandoned_runs(&self, id: &str, title: &str) -> Vec<&'a Journal> {
        let all = self.journals.abandoned.iter();
        all.filter(|earlier| earlier.is_run_of(id, title)).collect()
    }

    fn ensure_unlocked(&self) -> Result<(), Failure> {
        match self
            .steps()
            .iter()
            .all(|step| self.has_no_side_effects(step))
        {
            true => Ok(()),
            false => procedure::ensure_unlocked(self.plan, self.journals),
        }
    }
}

/// The procedure with the journal's steps; `None` if it lacks one of them, or the journal lacks one that matters.
pub(crate) fn match_journal(automation: &Automation, journal: &Journal) -> Option<Automation> {
    let mut matched = automation.clone();
    let mut unused = matched.steps.split_off(first_step(automation));
    for (index, title) in journal.steps.iter().enumerate() {
        let record = journal.records.get(index);
        let has_id = |step: &AutomatedStep| match record {
            Some(record) => record.id == step.id,
            None => had_title(step, title),
        };
        // A step that declares no ID gets another one when its author corrects a command.
        let has_title = |step: &AutomatedStep| {
            label(step) == *title || step.legacy_title.as_ref() == Some(title)
        };
        let found = unused.iter().position(has_id);
        let step = unused.remove(found.or_else(|| unused.iter().position(has_title))?);
        if record.is_some_and(|record| record.destroys != (step.effect == Effect::Destroy)) {
            return None;
        }
        matched.steps.push(step);
    }
    // COMPAT(0.7.0): a restore that began without stopping the clients restarts them.
    if let Some(at) = unused
        .iter()
        .position(|step| step.effect == Effect::StopClients)
    {
        unused.remove(at);
        let starts = matched
            .steps
            .iter_mut()
            .filter(|step| step.effect == Effect::StartClients);
        starts.for_each(|step| step.effect = Effect::Restart);
    }
    let is_complete = !unused.iter().any(is_point_of_no_return);
    (is_complete && journal.done <= journal.steps.len()).then_some(matched)
}

fn step_records(plan: &Plan, automation: &Automation) -> Vec<StepRecord> {
    let steps = automation.steps[first_step(automation)..].iter();
    let records = steps.map(|step| StepRecord {
        id: step.id.clone(),
        destroys: step.effect == Effect::Destroy,
        stops_store: stops_store(plan, automation, step),
    });
    records.collect()
}

/// Whether a restore may have come so far that its stopped members must not simply start again.
fn leaves_members_inconsistent(plan: &Plan, journal: &Journal) -> bool {
    let is_mismatched = |records: &[StepRecord]| {
        let Some((done, remaining)) = records.split_at_checked(journal.done) else {
            return true;
        };
        let mut started_steps = done
            .iter()
            .chain(remaining.first().filter(|step| step.destroys));
        remaining.iter().any(|step| step.destroys) && started_steps.any(|step| step.stops_store)
    };
    if !journal.records.is_empty() {
        return is_mismatched(&journal.records);
    }
    // COMPAT(0.5.0): only the procedure that fits the titles tells what the steps did.
    let all = plan.automations();
    let known =
        Vec::from_iter(all.filter_map(|(_, automation)| match_journal(automation, journal)));
    if known.is_empty() {
        // Nothing says what its steps have done.
        let is_restore = journal.command.starts_with("cargo xtask restore ");
        return is_restore && journal.done != journal.steps.len();
    }
    known
        .iter()
        .any(|matched| is_mismatched(&step_records(plan, matched)))
}
