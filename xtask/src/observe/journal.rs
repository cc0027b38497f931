//! How far a procedure has come. Every host has a copy, so anybody can resume it, and the lock admits no other command meanwhile.
//!
//! The first line of the file says that to an operator, and the second is JSON.

use std::collections::BTreeSet;

use camino::{Utf8Path, Utf8PathBuf};
use lurus_spec::plan::Plan;
use lurus_spec::plan::automation::Values;
use lurus_spec::targets::hosts::holds::Hold;
use lurus_spec::targets::hosts::{Hosts, shell_line};
use serde::{Deserialize, Serialize};

use super::facts::HostFacts;
use super::hosts::Observed;
use super::observer::LOCAL_STATE_DIR;
use crate::system::remote::Root;
use crate::system::target::On;

/// The files in a host's folder of state.
pub(crate) const JOURNAL_FILE: &str = Hold::Restore.marker_name();
pub(crate) const ABANDONED_FILE: &str = Hold::AbandonedRestore.marker_name();
pub(crate) const ENDED_FILE: &str = "procedures-ended";

/// The values of the guard that `rollout --start-empty` leaves: the store, and the members that use it.
const EMPTY_STORE: &str = "empty-store";
const CLIENTS: &str = "clients";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Journal {
    /// When it began, which also identifies it.
    pub(crate) began: String,
    /// What it does, for programs: `restore pg`. COMPAT(0.5.0): it may be empty, and so may `records`.
    #[serde(default)]
    pub(crate) id: String,
    /// Such as `the restore of pg`.
    pub(crate) title: String,
    /// The command line that resumes it.
    pub(crate) command: String,
    /// As they were at the beginning: `10 minutes ago` does not move.
    pub(crate) values: Values,
    /// The titles, for people. COMPAT(0.5.0): after a revert, they identify the steps.
    pub(crate) steps: Vec<String>,
    #[serde(default)]
    pub(crate) records: Vec<StepRecord>,
    /// How many steps have succeeded.
    pub(crate) done: usize,
}

/// Identifies a step, and says what it does to a checkout that does not have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StepRecord {
    pub(crate) id: String,
    /// Whether it overwrites or deletes data.
    pub(crate) destroys: bool,
    /// Whether it stops members of the store that is being restored.
    pub(crate) stops_store: bool,
}

impl Journal {
    /// The guard of a store that starts empty. It is kept like an abandoned restore, so the same commands lift it.
    pub(crate) fn empty_start(cluster: &str, store: &str, clients: &[&str], began: String) -> Self {
        let values = [
            (EMPTY_STORE, store.to_owned()),
            (CLIENTS, clients.join(" ")),
        ];
        Self {
            began,
            id: format!("restore {store}"),
            title: format!("the empty start of {store}"),
            command: format!("cargo xtask restore {cluster} {store}"),
            values: values.map(|(name, value)| (name.to_owned(), value)).into(),
            ..Self::default()
        }
    }

    pub(crate) fn json(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers")
    }

    /// The store, if this is the guard of an empty start.
    pub(crate) fn empty_store(&self) -> Option<&str> {
        self.values.get(EMPTY_STORE).map(String::as_str)
    }

    /// The members that such a guard keeps stopped.
    pub(crate) fn stopped_clients(&self) -> impl Iterator<Item = &str> {
        let names = self.values.get(CLIENTS).into_iter();
        names.flat_map(|names| names.split(' '))
    }

    /// Whether it is a run of this procedure, perhaps to another time.
    pub(crate) fn is_run_of(&self, id: &str, title: &str) -> bool {
        !id.is_empty() && self.id == id || self.title == title
    }

    pub(crate) fn summary(&self) -> String {
        let (title, done, all) = (&self.title, self.done, self.steps.len());
        let next = self.steps.get(done).map(|next| format!("; next: {next}"));
        format!(
            "{title} is unfinished ({done} of {all} steps{})",
            next.unwrap_or_default()
        )
    }

    pub(crate) fn resume_advice(&self) -> String {
        let command = &self.command;
        format!("resume it with `{command}`, or add `--abandon` to that command")
    }

    pub(crate) fn refusal(&self) -> String {
        format!("{}: {}", self.summary(), self.resume_advice())
    }

    /// For one that was abandoned.
    pub(crate) fn danger(&self) -> String {
        if let Some(store) = self.empty_store() {
            return format!("{store} is empty, and its restore would discard what services write");
        }
        let (title, done, all) = (&self.title, self.done, self.steps.len());
        format!(
            "{title} was abandoned after {done} of {all} steps, \
             and members that start now may lose data"
        )
    }

    pub(crate) fn abandon_advice(&self) -> String {
        if self.empty_store().is_some() {
            return format!(
                "run `{0}`, or keep it empty with `{0} --abandon --anyway`; \
                 if its first rollout was interrupted, repeat that with `--start-empty`",
                self.command
            );
        }
        format!(
            "restore again, to another time if need be; \
             or accept their data with `{} --abandon --anyway`",
            self.command
        )
    }

    pub(crate) fn consequences(&self) -> String {
        format!("{}: {}", self.danger(), self.abandon_advice())
    }
}

/// What a time such as `10m ago` meant to a procedure that has no journal yet, because it has only worked beside the live data.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Attempt {
    /// In seconds since 1970.
    pub(crate) began: i64,
    pub(crate) command: String,
    pub(crate) times: Values,
}

impl Attempt {
    /// Whether this command line resumes it. A day later, the same words are about another incident.
    pub(crate) fn is_resumed_by(&self, command: &str, now: i64) -> bool {
        self.command == command && now - self.began < 24 * 3600
    }
}

/// What the hosts of a cluster say before a procedure. `local` has one host without a name: this machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journals {
    pub(crate) folder: String,
    /// The hosts that are up.
    pub(crate) hosts: Vec<String>,
    /// The others and those in maintenance, each with a sentence.
    pub(crate) absent_hosts: Vec<(String, String)>,
    /// Who has the lock.
    pub(crate) lock_holder: Option<String>,
    /// The hosts to which a rollout has brought files.
    pub(crate) deployed_hosts: BTreeSet<String>,
    /// The hosts that a rotation has left out.
    pub(crate) skipped_hosts: BTreeSet<String>,
    pub(crate) unfinished: Option<Journal>,
    pub(crate) attempt: Option<Attempt>,
    /// The restores that have left members unfit to start, and the stores that wait empty for one.
    pub(crate) abandoned: Vec<Journal>,
}

/// The state of a cluster on `local`. `root` is the folder with `generated`.
pub(crate) fn local_folder(root: &Utf8Path, cluster: &str) -> Utf8PathBuf {
    root.join(LOCAL_STATE_DIR).join(cluster)
}

impl Journals {
    pub(crate) fn of(plan: &Plan, on: On, observed: &Observed) -> Result<Self, String> {
        let mut all = Self {
            folder: match on {
                On::Local => format!("{LOCAL_STATE_DIR}/{}", plan.folder),
                On::Hosts | On::K3s => Hosts::state_folder(plan),
            },
            hosts: observed.hosts.keys().cloned().collect(),
            lock_holder: observed
                .hosts
                .values()
                .find_map(HostFacts::lock_holder)
                .map(str::to_owned),
            skipped_hosts: observed.skipped_hosts(),
            ..Self::default()
        };
        for (host, why) in &observed.unreachable {
            all.absent_hosts
                .push((host.clone(), format!("{host} does not answer: {why}")));
        }
        let (mut copies, mut ended) = (Vec::<Journal>::new(), BTreeSet::new());
        for (host, facts) in &observed.hosts {
            for (file, list) in [
                (JOURNAL_FILE, &mut copies),
                (ABANDONED_FILE, &mut all.abandoned),
            ] {
                for json in facts
                    .mark_text(file)
                    .lines()
                    .filter(|line| line.starts_with('{'))
                {
                    list.push(serde_json::from_str(json).map_err(|why| {
                        format!("cannot read {host}:{}/{file}: {why}", all.folder)
                    })?);
                }
            }
            ended.extend(facts.mark_text(ENDED_FILE).lines());
            if facts.marks.contains("brought") {
                all.deployed_hosts.insert(host.clone());
            }
            if facts.maintenance_reason().is_some() {
                all.absent_hosts
                    .push((host.clone(), format!("{host} is in maintenance")));
            }
        }
        let attempts = observed
            .hosts
            .values()
            .map(|facts| facts.mark_text("first-attempt"));
        let attempts = attempts.filter_map(|json| serde_json::from_str::<Attempt>(json).ok());
        all.attempt = attempts.max_by_key(|attempt| attempt.began);
        // A host that was down has missed the later steps, or the end.
        for copy in copies
            .iter_mut()
            .filter(|copy| ended.contains(copy.began.as_str()))
        {
            copy.done = copy.steps.len();
        }
        all.unfinished = copies
            .into_iter()
            .max_by_key(|copy| (!ended.contains(copy.began.as_str()), copy.done));
        let mut seen = BTreeSet::new();
        all.abandoned.retain(|old| {
            !ended.contains(format!("{} forgotten", old.began).as_str())
                && seen.insert(old.began.clone())
        });
        Ok(all)
    }

    /// The hosts to lock.
    pub(crate) fn remote_hosts(&self) -> Vec<&str> {
        let hosts = self.hosts.iter().map(String::as_str);
        hosts.filter(|host| !host.is_empty()).collect()
    }

    /// The line that runs `journal.sh` on a host.
    pub(crate) fn line(&self, host: &str, word: &str) -> String {
        let script = include_str!("journal.sh");
        match host {
            "" => shell_line(&[
                "sh",
                "-ec",
                script,
                "sh",
                &self.folder,
                word,
                JOURNAL_FILE,
                ABANDONED_FILE,
            ]),
            _ => Root(host).script(script, &[&self.folder, word, JOURNAL_FILE, ABANDONED_FILE]),
        }
    }
}
