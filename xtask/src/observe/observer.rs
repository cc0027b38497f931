//! Asks all hosts at once, with one call to each in a round. A host that has not answered is not asked again.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Index, Plan};
use lurus_spec::targets::hosts::queries::Queries;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::k3s::{K3s, parse_object_list};
use lurus_spec::targets::local::Local;
use tempfile::NamedTempFile;

use super::alerts::Alerts;
use super::facts::HostFacts;
use super::facts::read::needs_retry;
use super::former_hosts;
use super::hosts::{LOCAL_HOST, Observed};
use super::query::{ALERTS_QUERY, DRAINED_QUERY, Query, ROLE_QUERY};
use super::reply::{Replies, Reply};
use super::topic::{self, Topic};
use crate::backend::answer::Answer;
use crate::backend::runtime::RunQuery;
use crate::backend::shell::Shell;
use crate::step::Instance;
use crate::system::remote::{self, parallel_map};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

/// The folders of state on `local`, one for each cluster.
pub(crate) const LOCAL_STATE_DIR: &str = "target/lurus/procedures";

/// Runs its input as root. Only a second try tells a refusal of sudo from a failure of the script.
const AS_ROOT: &str = concat!(
    r#"sudo -n sh -s observe "$SSH_CONNECTION" && exit; "#,
    r#"why=$(sudo -n true 2>&1) && exit 1; "#,
    r#"printf '==> sudo 1\n%s\n' "${why:-sudo fails}""#
);

const ENDED_EARLY: &str = "its shell has ended early; if a startup file such as ~/.bashrc starts another shell or exits, let it do so only in interactive logins";

pub(crate) struct Observer<'a> {
    pub(super) plan: &'a Plan,
    pub(super) target: On,
    pub(super) runner: Box<RunQuery<'a>>,
    hosts: BTreeSet<String>,
    /// The Compose file of `local`.
    compose_file: String,
}

impl<'a> Observer<'a> {
    pub(crate) fn new(plan: &'a Plan, on: On, shell: &'a Shell<'a>) -> Self {
        Self::with_runner(plan, on, |line| shell.query(line))
    }

    /// With a function that runs a line in the root of the repository.
    pub(crate) fn with_runner(
        plan: &'a Plan,
        target: On,
        run: impl Fn(&str) -> Result<String, String> + Sync + 'a,
    ) -> Self {
        let hosts = match target {
            On::Local => [LOCAL_HOST.to_owned()].into(),
            On::Hosts => former_hosts::hosts_in_use(plan)
                .into_iter()
                .map(str::to_owned)
                .collect(),
            On::K3s => K3s::nodes(plan).into_iter().map(|node| node.host).collect(),
        };
        Self {
            plan,
            target,
            runner: Box::new(run),
            hosts,
            compose_file: Local::root_compose_file(plan),
        }
    }

    pub(crate) fn without_hosts(mut self, hosts: &[String]) -> Self {
        self.hosts.retain(|host| !hosts.contains(host));
        self
    }

    /// These hosts in place of the described ones. `local` has only this machine.
    pub(crate) fn with_hosts<'h>(mut self, hosts: impl IntoIterator<Item = &'h str>) -> Self {
        if self.target != On::Local {
            self.hosts = hosts.into_iter().map(str::to_owned).collect();
        }
        self
    }

    pub(crate) fn with_compose_file(mut self, file: &str) -> Self {
        file.clone_into(&mut self.compose_file);
        self
    }

    /// The first round: what the hosts have.
    pub(crate) fn observe(&self, topics: &[Topic<'_>]) -> Observed {
        let hosts = Vec::from_iter(self.hosts.iter().map(String::as_str));
        remote::detect_jump_hosts(&hosts);
        let mut observed = Observed::default();
        for (host, answer) in hosts
            .iter()
            .zip(parallel_map(&hosts, |host| self.facts(host, topics)))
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
        if self.target == On::K3s && wants_containers(topics) {
            observed.ready_pods = Some(self.ready_pods());
        }
        observed
    }

    /// The same of one machine, described or not.
    pub(crate) fn facts(&self, host: &str, topics: &[Topic<'_>]) -> Result<HostFacts, String> {
        let plan = self.plan;
        if self.target == On::Local {
            let mut replies = Replies::default();
            if wants_containers(topics) {
                replies = Replies::read(&(self.runner)(&Local::state_command(
                    plan,
                    &self.compose_file,
                ))?);
            }
            let marks = shell_line(&["marks", &format!("{LOCAL_STATE_DIR}/{}", plan.folder)]);
            replies.insert("marks", (self.runner)(&(topic::marks_function() + &marks))?);
            return HostFacts::read(plan, host, replies);
        }
        let queries = topic::queries(plan, self.target, host, topics);
        let mut replies = self.call(host, &queries)?;
        // `status` refuses nothing, and must not keep an operator waiting.
        let is_report = topics.iter().any(|topic| matches!(topic, Topic::Drift(_)));
        if !is_report && needs_retry(&replies) {
            replies = self.call(host, &queries)?.with_fallback(replies);
        }
        let facts = HostFacts::read(plan, host, replies)?;
        // Whoever asks about the system is about to set it up, and explains how to become root.
        if facts.sudo_error.is_empty() || topics.iter().any(|topic| matches!(topic, Topic::System))
        {
            Ok(facts)
        } else {
            Err(facts.sudo_error)
        }
    }

    fn call(&self, host: &str, queries: &Queries<'_>) -> Result<Replies, String> {
        let script = NamedTempFile::new().and_then(|mut file| {
            file.write_all(b"export connection=\"$2\"\n")?;
            file.write_all(queries.script().as_bytes())?;
            Ok(file)
        });
        let script = script
            .map_err(|error| format!("no file can be created in this machine's TMPDIR: {error}"))?;
        let ssh = shell_line(&["ssh", host, AS_ROOT]);
        let input = shell_line(&[&script.path().to_string_lossy()]);
        let replies = Replies::read(&(self.runner)(&format!("{ssh} < {input}"))?);
        if replies.get("clock").or(replies.get("sudo")).is_none() {
            return Err(ENDED_EARLY.to_owned());
        }
        Ok(replies)
    }

    fn ready_pods(&self) -> Result<BTreeMap<String, u64>, String> {
        let space = self.plan.identity().project();
        let answer = (self.runner)(&format!(
            "kubectl -n {space} get deployments,statefulsets -o json"
        ))?;
        let mut ready: BTreeMap<String, u64> = BTreeMap::new();
        for controller in parse_object_list(&answer)? {
            let group = &controller["metadata"]["labels"]["app.kubernetes.io/name"];
            let group = group.as_str().unwrap_or_default().to_owned();
            let available = controller["status"]["availableReplicas"].as_u64();
            // The first member of a group may have a controller of its own.
            *ready.entry(group).or_default() += available.unwrap_or_default();
        }
        Ok(ready)
    }

    /// A further round: what members say. Warns of roles, alerts and drains that stay unknown.
    pub(crate) fn query(&self, observed: &mut Observed, queries: &[Query<'_>]) {
        let mut round = |queries: &[Query<'_>]| match self.target {
            On::Hosts => self.query_hosts(observed, queries, false),
            On::Local | On::K3s => parallel_map(queries, |query| self.query_member(query)),
        };
        let mut replies = round(queries);
        let all = queries.iter().zip(&mut replies);
        let open = all.filter(|(one, reply)| one.is_retried && matches!(reply, Reply::Unknown(_)));
        let (again, unknown): (Vec<_>, Vec<_>) =
            open.map(|(one, reply)| (one.clone(), reply)).unzip();
        if !again.is_empty() {
            for (reply, second) in unknown.into_iter().zip(round(&again)) {
                *reply = second;
            }
        }
        self.record(observed, queries, replies);
    }

    /// The same, while each host also runs its checks and probes.
    pub(super) fn query_with_health(&self, observed: &mut Observed, queries: &[Query<'_>]) {
        let replies = self.query_hosts(observed, queries, true);
        self.record(observed, queries, replies);
    }

    fn query_hosts(
        &self,
        observed: &mut Observed,
        queries: &[Query<'_>],
        with_health: bool,
    ) -> Vec<Reply> {
        let (index, dead) = (
            Index::of(self.plan),
            BTreeSet::from_iter(observed.unreachable.keys().cloned()),
        );
        let mut hosts = BTreeSet::from_iter(queries.iter().map(|one| one.member.host.as_str()));
        if with_health {
            hosts.extend(self.hosts.iter().map(String::as_str));
        }
        hosts.retain(|host| !dead.contains(*host));
        let calls = Vec::from_iter(hosts.into_iter().map(|host| {
            let mut call = Queries::for_host(self.plan, host);
            call.define_functions(include_str!("members.sh"));
            let numbered = queries.iter().enumerate();
            for (number, query) in numbered.filter(|(_, one)| one.member.host.as_str() == host) {
                let command = call.exec_in_member(&index, query.member, &query.args);
                let command = match query.name.as_str() {
                    ROLE_QUERY => format!("yes_or_no {command}"),
                    ALERTS_QUERY => format!("patiently {command}"),
                    _ => command,
                };
                call.add_with_timeout(&number.to_string(), query.timeout_seconds, &command);
            }
            if with_health {
                call.add_health(&index, &dead);
            }
            (host, call)
        }));
        let mut answers = BTreeMap::new();
        for ((host, _), answer) in calls
            .iter()
            .zip(parallel_map(&calls, |(host, call)| self.call(host, call)))
        {
            match answer {
                Ok(replies) => drop(answers.insert(*host, replies)),
                Err(why) => drop(observed.unreachable.insert((*host).to_owned(), why)),
            }
        }
        let replies = queries.iter().enumerate().map(|(number, query)| {
            let host = query.member.host.as_str();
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

    fn line(&self, query: &Query<'_>) -> Option<String> {
        self.target
            .target()
            .query_command(self.plan, query.member, &query.args)
    }

    /// Without ssh, a call for each question costs nothing more.
    fn query_member(&self, query: &Query<'_>) -> Reply {
        let Some(line) = self.line(query) else {
            return Reply::Unknown("it cannot be asked".to_owned());
        };
        let line = match query.name.as_str() {
            ROLE_QUERY => Answer::probe_line(&line),
            ALERTS_QUERY => shell_line(&["query", &line]),
            _ => line,
        };
        (self.runner)(&line).map_or_else(Reply::Unknown, Reply::Output)
    }

    fn record(&self, observed: &mut Observed, queries: &[Query<'_>], replies: Vec<Reply>) {
        let mut monitors = Vec::new();
        for (query, reply) in queries.iter().zip(replies) {
            let name = &query.member.name;
            match (query.name.as_str(), reply.result()) {
                (ROLE_QUERY, result) => {
                    let answer = Answer::parse(result);
                    if let Answer::Unknown(why) = &answer {
                        warn(&format!("cannot tell whether {name} is the primary: {why}"));
                    }
                    observed.roles.insert(name.to_string(), answer);
                }
                (DRAINED_QUERY, Ok(text)) => {
                    let servers = text.lines().filter(|line| line.parse::<Name>().is_ok());
                    observed.drained.extend(servers.map(str::to_owned));
                }
                (DRAINED_QUERY, Err(why)) => {
                    warn(&format!(
                        "cannot tell whether a load balancer has instances drained: {why}"
                    ));
                }
                (ALERTS_QUERY, _) => monitors.extend(self.line(query).zip(Some(reply))),
                (other, _) => {
                    let key = (other.to_owned(), Instance::of(query.member));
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
