//! Asks all hosts at once, with one call to each in a round. A host that has not answered is not asked again.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Index, Plan};
use lurus_spec::targets::hosts::queries::Queries;
use lurus_spec::targets::hosts::quoted;
use lurus_spec::targets::k3s::{K3s, listed};
use lurus_spec::targets::local::Local;
use tempfile::NamedTempFile;

use super::alerts::Alerts;
use super::facts::HostFacts;
use super::facts::read::is_in_doubt;
use super::former_hosts;
use super::hosts::{LOCAL, Observed};
use super::query::{ALERTS, DRAINED, Query, ROLE};
use super::reply::{Replies, Reply};
use super::topic::{self, Topic};
use crate::backend::answer::Answer;
use crate::backend::runtime::RunQuery;
use crate::backend::shell::Shell;
use crate::step::Instance;
use crate::system::remote::{self, each};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

/// The folders of state on `local`, one for each cluster.
pub(crate) const LOCAL_STATE: &str = "target/lurus/procedures";

/// Runs its input as root. Only a second try tells a refusal of sudo from a failure of the script.
const AS_ROOT: &str = concat!(
    r#"sudo -n sh -s observe "$SSH_CONNECTION" && exit; "#,
    r#"why=$(sudo -n true 2>&1) && exit 1; "#,
    r#"printf '==> sudo 1\n%s\n' "${why:-sudo fails}""#
);

const ENDED_EARLY: &str = "its shell has ended early; if a startup file such as ~/.bashrc starts another shell or exits, let it do so only in interactive logins";

pub(crate) struct Observer<'a> {
    pub(super) plan: &'a Plan,
    pub(super) on: On,
    pub(super) run: Box<RunQuery<'a>>,
    hosts: BTreeSet<String>,
    /// The Compose file of `local`.
    file: String,
}

impl<'a> Observer<'a> {
    pub(crate) fn new(plan: &'a Plan, on: On, shell: &'a Shell<'a>) -> Self {
        Self::with_runner(plan, on, |line| shell.ask(line))
    }

    /// With a function that runs a line in the root of the repository.
    pub(crate) fn with_runner(
        plan: &'a Plan,
        on: On,
        run: impl Fn(&str) -> Result<String, String> + Sync + 'a,
    ) -> Self {
        let hosts = match on {
            On::Local => [LOCAL.to_owned()].into(),
            On::Hosts => former_hosts::in_use(plan)
                .into_iter()
                .map(str::to_owned)
                .collect(),
            On::K3s => K3s::nodes(plan).into_iter().map(|node| node.host).collect(),
        };
        Self {
            plan,
            on,
            run: Box::new(run),
            hosts,
            file: Local::file(plan),
        }
    }

    pub(crate) fn without(mut self, hosts: &[String]) -> Self {
        self.hosts.retain(|host| !hosts.contains(host));
        self
    }

    /// These hosts in place of the described ones. `local` has only this machine.
    pub(crate) fn only<'h>(mut self, hosts: impl IntoIterator<Item = &'h str>) -> Self {
        if self.on != On::Local {
            self.hosts = hosts.into_iter().map(str::to_owned).collect();
        }
        self
    }

    pub(crate) fn with_compose_file(mut self, file: &str) -> Self {
        file.clone_into(&mut self.file);
        self
    }

    /// The first round: what the hosts have.
    pub(crate) fn observe(&self, topics: &[Topic<'_>]) -> Observed {
        let hosts = Vec::from_iter(self.hosts.iter().map(String::as_str));
        remote::mind_jump_hosts(&hosts);
        let mut observed = Observed::default();
        for (host, answer) in hosts
            .iter()
            .zip(each(&hosts, |host| self.facts(host, topics)))
        {
            match answer {
                Ok(facts) => drop(observed.hosts.insert((*host).to_owned(), facts)),
                Err(why) => drop(observed.unreachable.insert((*host).to_owned(), why)),
            }
        }
        let behind = observed.skipped_hosts();
        for (host, facts) in &mut observed.hosts {
            facts.has_missed_rotation = behind.contains(host);
        }
        if self.on == On::K3s && wants_containers(topics) {
            observed.ready_pods = Some(self.ready_pods());
        }
        observed
    }

    /// The same of one machine, described or not.
    pub(crate) fn facts(&self, host: &str, topics: &[Topic<'_>]) -> Result<HostFacts, String> {
        let plan = self.plan;
        if self.on == On::Local {
            let mut replies = Replies::default();
            if wants_containers(topics) {
                replies = Replies::read(&(self.run)(&Local::state(plan, &self.file))?);
            }
            let marks = quoted(&["marks", &format!("{LOCAL_STATE}/{}", plan.folder)]);
            replies.insert("marks", (self.run)(&(topic::marks() + &marks))?);
            return HostFacts::read(plan, host, replies);
        }
        let questions = topic::queries(plan, self.on, host, topics);
        let mut replies = self.call(host, &questions)?;
        // `status` refuses nothing, and must not keep an operator waiting.
        let is_report = topics.iter().any(|topic| matches!(topic, Topic::Drift(_)));
        if !is_report && is_in_doubt(&replies) {
            replies = self.call(host, &questions)?.or(replies);
        }
        let facts = HostFacts::read(plan, host, replies)?;
        // Whoever asks about the system is about to set it up, and explains how to become root.
        if facts.sudo.is_empty() || topics.iter().any(|topic| matches!(topic, Topic::System)) {
            Ok(facts)
        } else {
            Err(facts.sudo)
        }
    }

    fn call(&self, host: &str, questions: &Queries<'_>) -> Result<Replies, String> {
        let script = NamedTempFile::new().and_then(|mut file| {
            file.write_all(b"export connection=\"$2\"\n")?;
            file.write_all(questions.script().as_bytes())?;
            Ok(file)
        });
        let script = script
            .map_err(|error| format!("no file can be created in this machine's TMPDIR: {error}"))?;
        let ssh = quoted(&["ssh", host, AS_ROOT]);
        let input = quoted(&[&script.path().to_string_lossy()]);
        let replies = Replies::read(&(self.run)(&format!("{ssh} < {input}"))?);
        if replies.get("clock").or(replies.get("sudo")).is_none() {
            return Err(ENDED_EARLY.to_owned());
        }
        Ok(replies)
    }

    fn ready_pods(&self) -> Result<BTreeMap<String, u64>, String> {
        let space = self.plan.identity().project();
        let answer = (self.run)(&format!(
            "kubectl -n {space} get deployments,statefulsets -o json"
        ))?;
        let mut ready: BTreeMap<String, u64> = BTreeMap::new();
        for controller in listed(&answer)? {
            let group = &controller["metadata"]["labels"]["app.kubernetes.io/name"];
            let group = group.as_str().unwrap_or_default().to_owned();
            let available = controller["status"]["availableReplicas"].as_u64();
            // The first member of a group may have a controller of its own.
            *ready.entry(group).or_default() += available.unwrap_or_default();
        }
        Ok(ready)
    }

    /// A further round: what members say. Warns of roles, alerts and drains that stay unknown.
    pub(crate) fn ask(&self, observed: &mut Observed, questions: &[Query<'_>]) {
        let mut round = |questions: &[Query<'_>]| match self.on {
            On::Hosts => self.query_hosts(observed, questions, false),
            On::Local | On::K3s => each(questions, |question| self.query_member(question)),
        };
        let mut replies = round(questions);
        let all = questions.iter().zip(&mut replies);
        let open = all.filter(|(one, reply)| one.is_repeated && matches!(reply, Reply::Unknown(_)));
        let (again, unknown): (Vec<_>, Vec<_>) =
            open.map(|(one, reply)| (one.clone(), reply)).unzip();
        if !again.is_empty() {
            for (reply, second) in unknown.into_iter().zip(round(&again)) {
                *reply = second;
            }
        }
        self.record(observed, questions, replies);
    }

    /// The same, while each host also runs its checks and probes.
    pub(super) fn query_with_health(&self, observed: &mut Observed, questions: &[Query<'_>]) {
        let replies = self.query_hosts(observed, questions, true);
        self.record(observed, questions, replies);
    }

    fn query_hosts(
        &self,
        observed: &mut Observed,
        questions: &[Query<'_>],
        with_vitals: bool,
    ) -> Vec<Reply> {
        let (index, dead) = (
            Index::of(self.plan),
            BTreeSet::from_iter(observed.unreachable.keys().cloned()),
        );
        let mut hosts = BTreeSet::from_iter(questions.iter().map(|one| one.member.host.as_str()));
        if with_vitals {
            hosts.extend(self.hosts.iter().map(String::as_str));
        }
        hosts.retain(|host| !dead.contains(*host));
        let calls = Vec::from_iter(hosts.into_iter().map(|host| {
            let mut call = Queries::to(self.plan, host);
            call.define(include_str!("members.sh"));
            let numbered = questions.iter().enumerate();
            for (number, question) in numbered.filter(|(_, one)| one.member.host.as_str() == host) {
                let command = call.inside(&index, question.member, &question.args);
                let command = match question.name.as_str() {
                    ROLE => format!("yes_or_no {command}"),
                    ALERTS => format!("patiently {command}"),
                    _ => command,
                };
                call.add_with_timeout(&number.to_string(), question.seconds, &command);
            }
            if with_vitals {
                call.add_health(&index, &dead);
            }
            (host, call)
        }));
        let mut answers = BTreeMap::new();
        for ((host, _), answer) in calls
            .iter()
            .zip(each(&calls, |(host, call)| self.call(host, call)))
        {
            match answer {
                Ok(replies) => drop(answers.insert(*host, replies)),
                Err(why) => drop(observed.unreachable.insert((*host).to_owned(), why)),
            }
        }
        let replies = questions.iter().enumerate().map(|(number, question)| {
            let host = question.member.host.as_str();
            match answers.get_mut(host) {
                Some(replies) => replies.take(&number.to_string()),
                None => Reply::Unknown(observed.unreachable[host].clone()),
            }
        });
        let replies = replies.collect();
        for (host, vitals) in answers {
            if let Some(facts) = observed.hosts.get_mut(host) {
                facts.replies.extend(vitals);
            }
        }
        replies
    }

    fn line(&self, question: &Query<'_>) -> Option<String> {
        self.on
            .target()
            .query_command(self.plan, question.member, &question.args)
    }

    /// Without ssh, a call for each question costs nothing more.
    fn query_member(&self, question: &Query<'_>) -> Reply {
        let Some(line) = self.line(question) else {
            return Reply::Unknown("it cannot be asked".to_owned());
        };
        let line = match question.name.as_str() {
            ROLE => Answer::probe_line(&line),
            ALERTS => quoted(&["query", &line]),
            _ => line,
        };
        (self.run)(&line).map_or_else(Reply::Unknown, Reply::Output)
    }

    fn record(&self, observed: &mut Observed, questions: &[Query<'_>], replies: Vec<Reply>) {
        let mut monitors = Vec::new();
        for (question, reply) in questions.iter().zip(replies) {
            let name = &question.member.name;
            match (question.name.as_str(), reply.result()) {
                (ROLE, result) => {
                    let answer = Answer::parse(result);
                    if let Answer::Unknown(why) = &answer {
                        warn(&format!("cannot tell whether {name} is the primary: {why}"));
                    }
                    observed.roles.insert(name.to_string(), answer);
                }
                (DRAINED, Ok(text)) => {
                    let servers = text.lines().filter(|line| line.parse::<Name>().is_ok());
                    observed.drained.extend(servers.map(str::to_owned));
                }
                (DRAINED, Err(why)) => {
                    warn(&format!(
                        "cannot tell whether a load balancer has instances drained: {why}"
                    ));
                }
                (ALERTS, _) => monitors.extend(self.line(question).zip(Some(reply))),
                (other, _) => {
                    let key = (other.to_owned(), Instance::of(question.member));
                    observed.replies.insert(key, reply);
                }
            }
        }
        // One that answers is asked first later on. The others answer while it restarts.
        monitors.sort_by_key(|(_, reply)| reply.result().is_err());
        let lines = Vec::from_iter(monitors.iter().map(|(line, _)| line.as_str()));
        match monitors.first().map(|(_, reply)| reply.result()) {
            Some(Ok(firing)) => observed.alerts = Some(Alerts::new(&lines, firing)),
            // Broken monitoring must not block its own repair.
            Some(Err(why)) => warn(&format!(
                "alerts are not checked during this change, \
                 because the monitoring does not answer: {why}"
            )),
            None => {}
        }
    }
}

fn wants_containers(topics: &[Topic<'_>]) -> bool {
    topics
        .iter()
        .any(|topic| matches!(topic, Topic::Containers))
}

fn warn(text: &str) {
    eprint(&format!("{WARNING}warning:{WARNING:#} {text}\n"));
}
