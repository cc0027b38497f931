//! Writes the [`Journal`] of a procedure to the hosts, as the runner reaches each of its checkpoints.

use std::cell::{Cell, RefCell};
use std::fs::File;

use fs_err as fs;
use lurus_spec::plan::Plan;
use lurus_spec::plan::automation::Values;
use lurus_spec::targets::hosts::shell_line;

use super::Phase;
use crate::backend::shell::Shell;
use crate::observe::Observer;
use crate::observe::journal::{Attempt, Journal, Journals, local_folder};
use crate::planner::procedure::Abandonment;
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::parallel_map;
use crate::system::target::On;

/// For the prelude of a shell that may take the lock although there is a journal.
pub(crate) const RESUME_PRELUDE: &str = "resumes_procedure=yes\n";

/// The journals of a cluster, open for writing.
pub(crate) struct JournalFiles<'a> {
    plan: &'a Plan,
    on: On,
    shell: &'a Shell<'a>,
    /// What the plan is made from.
    pub(crate) observed: Journals,
    /// `local` has no hosts to lock. This lock lasts until the file is closed.
    _local_lock: Option<File>,
}

impl<'a> JournalFiles<'a> {
    pub(crate) fn open(plan: &'a Plan, on: On, shell: &'a Shell<'a>) -> Result<Self, Failure> {
        let mut local_lock = None;
        if on == On::Local {
            let folder = local_folder(shell.folder, plan.folder.as_str());
            fs::create_dir_all(&folder)?;
            let file = local_lock.insert(fs::File::create(folder.join("running"))?.into_file());
            if file.try_lock().is_err() {
                let why = "another procedure is running on this cluster: wait until it has ended";
                refuse(vec![why.to_owned()])?;
            }
        }
        Ok(Self {
            plan,
            on,
            shell,
            observed: Journals::of(plan, on, &Observer::new(plan, on, shell).observe(&[]))
                .map_err(Failure::Machine)?,
            _local_lock: local_lock,
        })
    }

    pub(super) fn abandon(&self, abandonment: &Abandonment<'_>) -> Result<(), Failure> {
        self.ensure_unchanged()?;
        self.lift_guards(&abandonment.lifted_guards)?;
        if let Some(guard) = abandonment.guard {
            self.write("abandon", &guard.json())?;
        }
        match &self.observed.unfinished {
            Some(journal) => self.write("end", &journal.began),
            None => Ok(()),
        }
    }

    pub(crate) fn begin_attempt(&self, attempt: &Attempt) -> Result<(), Failure> {
        self.write("attempt", &serde_json::to_string(attempt)?)
    }

    pub(crate) fn end_attempt(&self) -> Result<(), Failure> {
        self.write("end-attempt", "")
    }

    fn ensure_unchanged(&self) -> Result<(), Failure> {
        let observer = Observer::new(self.plan, self.on, self.shell);
        let now = observer
            .with_hosts(self.observed.remote_hosts())
            .observe(&[]);
        let now = Journals::of(self.plan, self.on, &now).map_err(Failure::Machine)?;
        if now.unfinished == self.observed.unfinished {
            return Ok(());
        }
        let why = "another procedure has run meanwhile: repeat the command";
        refuse(vec![why.to_owned()])
    }

    fn lift_guards(&self, guards: &[&Journal]) -> Result<(), Failure> {
        let mut guards = guards.iter();
        guards.try_for_each(|guard| self.write("forget", &guard.began))
    }

    fn write(&self, word: &str, text: &str) -> Result<(), Failure> {
        let (seen, folder) = (&self.observed, &self.observed.folder);
        if seen.hosts.is_empty() {
            let why = "cannot record the progress, because no host answers by ssh";
            return Err(Failure::Machine(why.to_owned()));
        }
        let input = shell_line(&["printf", r"%s\n", text]);
        let problems = parallel_map(&seen.hosts, |host| {
            let line = format!("{input} | {}", seen.line(host, word));
            let why = self.shell.query(&line).err()?;
            Some(format!(
                "cannot record the progress in {host}:{folder}: {why}"
            ))
        });
        let first = problems.into_iter().flatten().next();
        first.map_or(Ok(()), |why| Err(Failure::Machine(why)))
    }
}

/// The journal of the operation that runs.
pub(crate) struct JournalRecorder<'a> {
    files: &'a JournalFiles<'a>,
    journal: Journal,
    /// The abandoned runs whose guards its end lifts.
    superseded_runs: Vec<&'a Journal>,
    /// What the hosts have.
    saved: RefCell<Option<Journal>>,
    has_locked: Cell<bool>,
}

impl<'a> JournalRecorder<'a> {
    pub(crate) fn new(
        files: &'a JournalFiles<'a>,
        journal: Journal,
        superseded_runs: Vec<&'a Journal>,
    ) -> Self {
        Self {
            files,
            journal,
            superseded_runs,
            saved: RefCell::new(files.observed.unfinished.clone()),
            has_locked: Cell::new(false),
        }
    }

    /// A phase is about to begin. Nothing is written without the lock.
    pub(super) fn begin_phase(&self, phase: &Phase, values: Values) -> Result<(), Failure> {
        let Some(checkpoint) = phase.checkpoint.filter(|_| phase.needs_lock) else {
            return Ok(());
        };
        if !self.has_locked.replace(true) {
            self.files.ensure_unchanged()?;
        }
        if checkpoint.completed_steps == self.journal.steps.len() {
            self.files.lift_guards(&self.superseded_runs)?;
            self.end()?;
        } else if checkpoint.is_recorded {
            let journal = Journal {
                done: checkpoint.completed_steps,
                values,
                ..self.journal.clone()
            };
            let refusal = journal.refusal().replace('\n', " ");
            let json = journal.json();
            self.files.write("save", &format!("{refusal}\n{json}"))?;
            self.saved.replace(Some(journal));
        }
        Ok(())
    }

    /// A step could not be planned, or its product has refused it. If everything still runs, there is nothing to resume.
    pub(super) fn record_refusal(&self, phase: &Phase) -> Result<(), Failure> {
        if phase.checkpoint.is_some_and(|at| at.may_be_refused) {
            self.end()?;
        }
        Ok(())
    }

    /// Says how to resume, if the hosts have the journal.
    pub(crate) fn resume_advice(&self) -> Option<String> {
        self.saved.borrow().as_ref().map(Journal::refusal)
    }

    fn end(&self) -> Result<(), Failure> {
        if self.saved.borrow().is_some() {
            self.files.write("end", &self.journal.began)?;
            self.saved.take();
        }
        Ok(())
    }
}
