//! `backup`, `restore`, `copy` and `run`. A [`Request`] chooses a procedure; [`Run::execute`] reads the journals, has it
//! [planned](crate::planner::procedure), and hands its checks and then its steps to the runner.

mod approval;
mod request;
mod restored;
mod site;
mod step;
pub(crate) mod time;

use std::collections::BTreeSet;

use camino::Utf8Path;
use lurus_spec::literal::Name;
use lurus_spec::plan::automation::{Automation, Values};

pub(crate) use self::approval::Approval;
pub(crate) use self::request::Request;
use self::step::{Checks, Steps, running_members};
use crate::backend::procedure::FUNCTIONS;
use crate::backend::shell::Shell;
use crate::observe::history::Deployment;
use crate::observe::journal::{Attempt, Journal, Journals};
use crate::operations::members::RunningCluster;
use crate::planner::procedure::{
    PhaseOutline, Procedure, STOPPED_BEFORE_KEY, Start, match_journal,
};
use crate::repo::workspace::Workspace;
use crate::run::journal::{JournalFiles, JournalRecorder, RESUME_PRELUDE};
use crate::run::lock::HostLock;
use crate::run::{Consent, Phase, Runner};
use crate::safety::CheckedPlan;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{HEADING, SUCCESS, WARNING, pluralize, print};

/// One procedure on one cluster.
pub(crate) struct Run<'a> {
    workspace: &'a Workspace,
    cluster: &'a RunningCluster,
    automation: &'a Automation,
    request: &'a Request,
    shell: Shell<'a>,
    /// The procedure of another cluster whose stream this one reads.
    pub(crate) source: Option<&'a Run<'a>>,
    /// The file on this machine that takes its stream.
    pub(crate) output_file: Option<&'a Utf8Path>,
    /// What the operator types to let it destroy data.
    pub(crate) confirmation_name: &'a str,
    /// The folder with images for empty hosts.
    pub(crate) images: Option<&'a Utf8Path>,
    /// The hosts that the operator has declared down.
    pub(crate) down_hosts: &'a [String],
}

impl<'a> Run<'a> {
    pub(crate) fn new(
        workspace: &'a Workspace,
        cluster: &'a RunningCluster,
        request: &'a Request,
    ) -> Result<Self, Failure> {
        let mut shell = cluster.deploy_shell();
        shell.prelude.extend([FUNCTIONS, RESUME_PRELUDE]);
        Ok(Self {
            workspace,
            cluster,
            automation: request.choose(&cluster.plan)?,
            request,
            shell,
            source: None,
            output_file: None,
            confirmation_name: cluster.plan.folder.as_str(),
            images: None,
            down_hosts: &[],
        })
    }

    pub(crate) fn execute(&self, approval: &Approval) -> Result<Verdict, Failure> {
        approval.confirm_name(self.confirmation_name)?;
        if self.procedure(&Journals::default()).steps().is_empty() {
            return self.read_only_values().map(|_| Verdict::Success);
        }
        // Bad input is refused without a connection.
        let (mut values, mut echo) = self.request.values(&self.cluster.plan, self.automation)?;
        let files = JournalFiles::open(&self.cluster.plan, self.cluster.target, &self.shell)?;
        let unfinished = files.observed.unfinished.as_ref();
        let matched_journal =
            unfinished.and_then(|journal| match_journal(self.automation, journal));
        let procedure = Procedure {
            automation: matched_journal.as_ref().unwrap_or(self.automation),
            ..self.procedure(&files.observed)
        };
        if approval.abandon {
            let abandonment = procedure.abandon(approval.anyway)?;
            Runner::new(self.lock(&files.observed), &Consent::GIVEN)
                .abandon(&files, &abandonment)?;
            if files.observed.attempt.is_some() {
                files.end_attempt()?;
            }
            let message = abandonment.message;
            print(&format!("{WARNING}abandoned:{WARNING:#} {message}\n"))?;
            return Ok(Verdict::Success);
        }
        let now = jiff::Timestamp::now();
        let attempt = files.observed.attempt.as_ref();
        if let Some(attempt) =
            attempt.filter(|one| one.is_resumed_by(&self.request.command_line, now.as_second()))
        {
            values.extend(attempt.times.clone());
            echo = format!(
                "resuming with the time of the first attempt; for another one, give an absolute time\n{}",
                request::describe_times(self.automation, &values)
            );
        }
        let mut start = procedure.start(values, now.to_string())?;
        let lock = self.lock(&files.observed).with_current_histories(None)?;
        match unfinished {
            Some(_) => self.announce_resumption(&procedure, &start)?,
            None => self.prepare(&procedure, &mut start.journal.values, &echo, approval)?,
        }
        if start.needs_checks {
            self.check(&procedure, &mut start.journal.values)?;
        }
        self.run_steps(&procedure, start, &files, lock, approval)?;
        Ok(Verdict::Success)
    }

    fn procedure<'p>(&'p self, journals: &'p Journals) -> Procedure<'p> {
        let subject = &self.automation.subject;
        Procedure {
            plan: &self.cluster.plan,
            on: self.cluster.target,
            automation: self.automation,
            journals,
            id: self.request.id(subject),
            title: format!("the {} of {subject}", self.request.label),
            command: &self.request.command_line,
            down_hosts: (self.request.command == "restore").then_some(self.down_hosts),
            stream_file: self.output_file,
        }
    }

    fn lock<'l>(&'l self, journals: &'l Journals) -> HostLock<'l> {
        let hosts = journals.remote_hosts();
        HostLock::new(&self.cluster.plan, &self.shell, hosts, self.request.command)
    }

    /// What a new run needs before its own checks.
    fn prepare(
        &self,
        procedure: &Procedure<'_>,
        values: &mut Values,
        echo: &str,
        approval: &Approval,
    ) -> Result<(), Failure> {
        if procedure.sets_up_hosts() {
            site::ensure_empty(self, procedure.journals)?;
            let secrets = site::ensure_secrets(self)?;
            if let Some(check) = self
                .automation
                .preflight
                .as_ref()
                .filter(|_| !approval.anyway)
            {
                site::preflight(check, values, &secrets)?;
            }
            site::ensure_deployable(self)?;
        }
        if let Some(source) = self.source {
            values.extend(source.read_only_values()?);
        }
        print(echo)
    }

    fn announce_resumption(&self, procedure: &Procedure<'_>, start: &Start) -> Result<(), Failure> {
        if start.starts_over {
            print(
                "the member that was being restored is left out, so another one begins again; \
                 what clients have written to the restored data is lost\n",
            )?;
        }
        if procedure.sets_up_hosts() {
            // Another clone may have begun it.
            let cluster = &self.cluster.plan.folder;
            let advice = format!(
                "if the hosts are set up, `cargo xtask secrets fetch {cluster}` copies their secrets"
            );
            site::ensure_secrets(self).map_err(|failure| failure.with_advice(&advice))?;
        }
        let journal = &start.journal;
        let times = request::describe_times(self.automation, &journal.values);
        print(&format!("resuming: {}\n{times}", journal.summary()))?;
        if journal.done == journal.steps.len() {
            print(
                "all of its steps had run while a host was down; \
                 only that host's record is left to remove\n",
            )?;
        }
        Ok(())
    }

    /// The values of a procedure that changes nothing in this cluster, after its checks have passed.
    fn read_only_values(&self) -> Result<Values, Failure> {
        let (mut values, echo) = self.request.values(&self.cluster.plan, self.automation)?;
        print(&echo)?;
        self.check(&self.procedure(&Journals::default()), &mut values)?;
        Ok(values)
    }

    /// Runs the checks at the beginning, and adds what they find to `values`.
    fn check(&self, procedure: &Procedure<'_>, values: &mut Values) -> Result<(), Failure> {
        let phase = Phase {
            needs_lock: false,
            number: Some(String::new()),
            ..Phase::of(CheckedPlan::default())
        };
        let phases = vec![phase; procedure.checks().len()];
        let mut checks = Checks {
            run: self,
            procedure,
            values,
        };
        Runner::new(self.lock(procedure.journals), &Consent::GIVEN).run(&phases, &mut checks)?;
        Ok(())
    }

    fn run_steps(
        &self,
        procedure: &Procedure<'_>,
        start: Start,
        files: &JournalFiles<'_>,
        lock: HostLock<'_>,
        approval: &Approval,
    ) -> Result<(), Failure> {
        let (mut journal, title, on) = (start.journal, &procedure.title, procedure.on);
        let mut guards = files.observed.abandoned.iter();
        let waiting = Vec::from_iter(guards.clone().flat_map(Journal::stopped_clients));
        // After an unfinished or abandoned restore, the services may be stopped because of that one.
        if procedure.stops_clients()
            && files.observed.unfinished.is_none()
            && guards.all(|guard| guard.empty_store().is_some())
        {
            let mut stopped = step::stopped_members(procedure, &self.shell);
            // After an empty start, they may lack their images and migrations: the next rollout starts them.
            stopped.extend(waiting.into_iter().map(str::to_owned));
            journal
                .values
                .insert(STOPPED_BEFORE_KEY.to_owned(), stopped.join(" "));
        }
        let running = self.running_before(procedure);
        let outline = procedure.outline(journal.done, &journal.values, &running)?;
        let phases = Vec::from_iter(outline.iter().map(|phase| Phase {
            needs_lock: phase.needs_lock,
            number: Some(step::number(procedure, phase)),
            checkpoint: Some(phase.checkpoint),
            ..Phase::of(phase.plan.clone())
        }));
        let attempt = Attempt {
            began: jiff::Timestamp::now().as_second(),
            command: self.request.command_line.clone(),
            times: self.request.relative_times(&journal.values),
        };
        // No journal keeps the meaning of a relative time during the scratch work.
        let has_attempt = !attempt.times.is_empty()
            && !outline[0].needs_lock
            && files.observed.unfinished.is_none();
        let mut steps = Steps {
            run: self,
            procedure,
            outline: &outline,
            listing: self.listing(&journal, &outline),
            values: journal.values.clone(),
            cluster: procedure.cluster(&running),
            attempt: has_attempt.then_some((files, &attempt)),
            resends_secrets: start.resends_secrets,
            anyway: approval.anyway,
            is_preapproved: approval.consent(false, on).yes,
            started_at: None,
        };

        let overwrites = procedure.overwrites_data(journal.done);
        let consent = approval.consent(overwrites, on);
        let recorder =
            JournalRecorder::new(files, journal.clone(), procedure.superseded_runs(&journal));
        let lock = lock.with_workaround(procedure.has_workaround());
        let deployment = Deployment {
            commit: None,
            changes: vec![title.clone()],
        };
        let runner = Runner {
            prompt: Some(format!("begin {title}?")),
            overwritten_cluster: overwrites.then_some((self.confirmation_name, on)),
            recorder: Some(&recorder),
            ..Runner::new(lock.with_deployment(deployment), &consent)
        };
        let result = runner.run(&phases, &mut steps);
        let Some(seconds) = steps.started_at.map(|began| began.elapsed().as_secs()) else {
            return result.map(drop);
        };
        match (result, recorder.resume_advice()) {
            (Ok(_), _) => {
                // A backup in between does not end it.
                let mut earlier = files.observed.attempt.iter();
                if has_attempt
                    || earlier
                        .any(|one| one.command.split(' ').nth(2) == Some(self.request.command))
                {
                    step::warn_if(files.end_attempt());
                }
                let now = (!procedure.sets_up_hosts()).then(jiff::Timestamp::now);
                let stores = restored::restorable_stores(procedure.plan);
                let mut times = restored::summary(&stores, &steps.values, now);
                let lifted = procedure.superseded_runs(&journal);
                if lifted.iter().any(|guard| guard.empty_store().is_some()) {
                    times += &format!(
                        "next, `cargo xtask rollout {}` starts the services\n",
                        self.confirmation_name
                    );
                }
                print(&format!(
                    "{SUCCESS}done:{SUCCESS:#} {title} after {seconds} s\n{times}"
                ))
            }
            (Err(failure), Some(advice)) => Err(failure.with_advice(&advice)),
            (Err(failure), None) => Err(failure),
        }
    }

    /// The members from which the outages are predicted. A recovery must not depend on the answer: without one, all count as running.
    fn running_before(&self, procedure: &Procedure<'_>) -> BTreeSet<String> {
        if !procedure.interrupts_members() {
            return BTreeSet::new();
        }
        let members = || {
            let all = procedure.plan.members().map(|(_, member)| member);
            all.filter(|member| !procedure.is_down(member))
        };
        running_members(procedure, &self.shell, members())
            .unwrap_or_else(|_| members().map(|member| member.name.to_string()).collect())
    }

    /// The component that declares it.
    fn component(&self) -> Option<&'a Name> {
        let mut all = self.cluster.plan.automations();
        Some(all.find(|(_, one)| *one == self.automation)?.0)
    }

    /// The steps that are left, each with its outages.
    fn listing(&self, journal: &Journal, outline: &[PhaseOutline<'_>]) -> String {
        let left = pluralize(journal.steps.len() - journal.done, "step");
        let mut text = format!("{HEADING}{}{HEADING:#} needs {left}\n", journal.title);
        for phase in outline.iter().filter(|phase| phase.step.is_some()) {
            let done = phase.checkpoint.completed_steps;
            text += &format!("{:>5}  {}\n", done + 1, journal.steps[done]);
            let notes = phase.plan.stages().iter().flat_map(|stage| &stage.notes);
            text.extend(notes.map(|note| format!("{:>9}{note}\n", "")));
        }
        let (cluster, on) = (&self.cluster.plan.folder, self.cluster.target.name());
        let id = &self.automation.procedure;
        text.extend(self.component().map(|component| {
            format!("runbook: generated/{cluster}/book/{on}/components/{component}.md#{id}\n")
        }));
        text
    }
}
