//! What the hosts say about the present moment: checks and probes that they run when asked, and firing alerts.

mod risks;
pub(crate) mod table;
#[cfg(test)]
mod tests;
mod unanswered;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Plan, Workload};
use serde_json::Value;

use crate::observe::drift::member_lists::MemberLists;
use crate::observe::drift::{Finding, Kind, abbreviate};
use crate::observe::facts::read::readiness;
use crate::observe::history::History;
use crate::observe::hosts::Observed;
use crate::observe::reply::Reply;
use crate::observe::{Observer, Query};
use crate::system::remote::last_line;

/// With less free space, stores refuse writes.
const MIN_FREE_KIB: u64 = 512 * 1024;

/// The questions that show whether a member works.
const CHECKS: [&str; 2] = ["health", "summary"];

pub(crate) struct HealthReport<'p> {
    pub(crate) plan: &'p Plan,
    observed: &'p Observed,
    /// The image of each running member.
    running: BTreeMap<&'p str, &'p str>,
    /// Whether each instance passes its readiness check.
    ready: BTreeMap<&'p str, bool>,
    /// What stores say about their members.
    member_lists: MemberLists,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Disk<'v> {
    percent: u8,
    free_kib: u64,
    host: &'v str,
    mount: &'v str,
}

impl<'p> HealthReport<'p> {
    /// Lets the hosts run their checks, in one round with these questions.
    pub(crate) fn query(
        observer: &Observer<'p>,
        observed: &'p mut Observed,
        mut queries: Vec<Query<'p>>,
    ) -> Self {
        queries.extend(MemberLists::queries(observer.plan, |one| {
            observed.is_running(one)
        }));
        observer.query_with_health(observed, &queries);
        let observed = &*observed;
        Self {
            member_lists: MemberLists::of(observer.plan, observed, |one| observed.is_running(one)),
            ..Self::of(observer.plan, observed)
        }
    }

    fn of(plan: &'p Plan, observed: &'p Observed) -> Self {
        let hosts = observed
            .hosts
            .iter()
            .filter(|(host, _)| !observed.unreachable.contains_key(*host));
        let containers = hosts.clone().flat_map(|(_, facts)| &facts.containers);
        let running = containers.filter(|one| one.container.state == "running");
        Self {
            plan,
            observed,
            running: running
                .map(|one| (one.container.service.as_str(), one.image.as_str()))
                .collect(),
            ready: hosts
                .filter_map(|(_, facts)| readiness(&facts.replies))
                .flatten()
                .collect(),
            member_lists: MemberLists::default(),
        }
    }

    /// The lines of all answers to a question, each with its host. [`Self::unanswered_findings`] reports the missing ones.
    fn lines(&self, query: &str) -> impl Iterator<Item = (&'p str, &'p str)> {
        self.observed.hosts.iter().flat_map(move |(host, facts)| {
            let lines = facts.replies.output(query).into_iter().flat_map(str::lines);
            let lines = lines.filter(|line| !line.is_empty());
            lines.map(|line| (host.as_str(), line))
        })
    }

    fn has_answered(&self, host: &str) -> bool {
        let facts = self.observed.hosts.get(host);
        facts.is_some_and(|facts| facts.docker_error.is_none())
            && !self.observed.unreachable.contains_key(host)
    }

    fn is_serving(&self, group: &Workload, member: &str) -> bool {
        match group.gate {
            Some(_) => self.ready.get(member) == Some(&true),
            None => self.running.contains_key(member) && !self.is_unresponsive(member),
        }
    }

    /// What a running member has said to a question; `None` if it was not asked.
    fn reply(&self, query: &str, member: &str) -> Option<Reply> {
        // Clients such as curl and etcdctl have time limits of their own.
        let is_late = |why: &str| why.contains("timed out") || why.contains("deadline exceeded");
        self.running.get(member)?;
        let (name, mut hosts) = (format!("{query}.{member}"), self.observed.hosts.values());
        Some(match hosts.find_map(|facts| facts.replies.reply(&name))? {
            Reply::Failed(why) if is_late(&why) => Reply::Unknown(why),
            reply @ (Reply::Output(_) | Reply::Failed(_) | Reply::Unknown(_)) => reply,
        })
    }

    /// Why a running member has failed a question.
    fn failure(&self, query: &str, member: &str) -> Option<String> {
        let Reply::Failed(why) = self.reply(query, member)? else {
            return None;
        };
        let why = why
            .lines()
            .rfind(|line| !line.starts_with(char::is_whitespace));
        Some(
            why.and_then(last_line)
                .unwrap_or("no reason given")
                .to_owned(),
        )
    }

    pub(crate) fn is_unresponsive(&self, member: &str) -> bool {
        let mut replies = CHECKS.iter().filter_map(|check| self.reply(check, member));
        replies.any(|reply| reply.result().is_err())
    }

    fn disks(&self) -> BTreeSet<Disk<'_>> {
        let disks = self.lines("disks").filter_map(|(host, line)| {
            let mut fields = line.split(' ');
            Some(Disk {
                percent: fields.next()?.parse().ok()?,
                free_kib: fields.next()?.parse().ok()?,
                host,
                mount: fields.next()?,
            })
        });
        disks.collect()
    }

    pub(crate) fn histories(&self) -> impl Iterator<Item = &'p History> {
        self.observed.hosts.values().map(|facts| &facts.history)
    }

    /// The hosts that have a virtual IP; `None` if no host has looked.
    fn vip_holders(&self, address: &str) -> Option<Vec<&str>> {
        let series = format!("virtual_ip_held{{address=\"{address}\"}} ");
        let reports = Vec::from_iter(
            self.lines("probes")
                .filter_map(|(host, line)| Some((host, line.strip_prefix(&series)?))),
        );
        let holders = reports
            .iter()
            .filter(|(_, held)| *held == "1")
            .map(|(host, _)| *host);
        (!reports.is_empty()).then(|| holders.collect())
    }

    /// What does not serve, causes before their effects, except members and hosts that these findings have named.
    pub(crate) fn causes(&self, known: &[Finding]) -> Vec<Finding> {
        let cluster = &self.plan.folder;
        let is_known = |name: &str| known.iter().any(|one| one.subject.as_deref() == Some(name));
        let mut causes: Vec<(String, Option<String>)> = Vec::new();
        for peer in self.observed.hosts.keys() {
            let (link, hosts) = (format!("link.{peer}"), self.observed.hosts.iter());
            let cut_off = hosts
                .filter(|(_, facts)| matches!(facts.replies.reply(&link), Some(Reply::Failed(_))));
            let cut_off = Vec::from_iter(cut_off.map(|(host, _)| host));
            if !cut_off.is_empty() {
                causes.push((
                    format!("{peer} cannot be reached from {}", abbreviate(&cut_off)),
                    None,
                ));
            }
        }
        for Disk { host, mount, .. } in self
            .disks()
            .iter()
            .filter(|disk| disk.free_kib < MIN_FREE_KIB)
        {
            causes.push((
                format!("the disk {mount} on {host} is full"),
                Some(format!("ssh {host} sudo du -xh -d 2 {mount}")),
            ));
        }
        for (group, member) in self.plan.members() {
            let (name, host) = (member.name.as_str(), &member.host);
            let problem = if let Some(why) = self.failure("health", name) {
                format!("fails its health check: {why}")
            } else if let Some(why) = self.failure("summary", name) {
                format!("does not answer: {why}")
            } else if group.gate.is_some()
                && self.ready.get(name) == Some(&false)
                && self.running.contains_key(name)
            {
                "fails its readiness check".to_owned()
            } else {
                continue;
            };
            if !is_known(name) {
                causes.push((
                    format!("{name} on {host}: {problem}"),
                    Some(format!("cargo xtask logs {cluster} {name}")),
                ));
            }
        }
        for address in self
            .plan
            .floating_ips
            .iter()
            .map(|floating| floating.ip.to_string())
        {
            match self.vip_holders(&address).as_deref() {
                Some([]) => causes.push((format!("no host that answers holds {address}"), None)),
                Some(hosts @ [_, _, ..]) => causes.push((
                    format!("several hosts hold {address}: {}", abbreviate(hosts)),
                    None,
                )),
                Some([_]) | None => {}
            }
        }
        let mut probes: BTreeMap<&str, (Vec<&str>, &str)> = BTreeMap::new();
        for (host, line) in self.lines("probes") {
            if let Some((what, why)) = line
                .strip_prefix("# failed: ")
                .and_then(|rest| rest.split_once(" fails: "))
            {
                probes.entry(what).or_insert((Vec::new(), why)).0.push(host);
            }
        }
        causes.extend(probes.iter().map(|(what, (hosts, why))| {
            (
                format!("{what} fails on {}: {why}", abbreviate(hosts)),
                None,
            )
        }));
        let causes = causes.into_iter().map(|(message, hint)| Finding {
            subject: None,
            kind: Kind::NotReady,
            message,
            fix_commands: Vec::from_iter(hint),
        });
        let unreachable = self
            .observed
            .unreachable
            .iter()
            .filter(|(host, _)| !is_known(host));
        let unreachable = unreachable.map(|(host, why)| Finding {
            subject: None,
            kind: Kind::Unknown,
            message: format!("{host} cannot run its checks: {why}"),
            fix_commands: Vec::new(),
        });
        self.member_lists
            .findings
            .iter()
            .cloned()
            .chain(causes)
            .chain(self.unanswered_findings(is_known))
            .chain(unreachable)
            .collect()
    }

    /// A line for each kind of alert that fires, critical ones first. A dead host has only the one that says so.
    pub(crate) fn alerts(&self) -> Vec<String> {
        let mut workloads = self.plan.workloads.iter();
        let answers = self.observed.hosts.values().flat_map(|facts| {
            let names = facts
                .replies
                .names()
                .filter(|name| name.starts_with("firing."));
            names.filter_map(|name| facts.replies.output(name).ok())
        });
        let answers: Vec<Value> = answers
            .filter_map(|text| serde_json::from_str::<Value>(text).ok())
            .filter(|answer| answer["data"]["alerts"].is_array())
            .collect();
        if answers.is_empty()
            && !self.running.is_empty()
            && workloads.any(|group| group.internal.active_alerts_command.is_some())
        {
            return vec!["unknown, because the monitoring does not answer".to_owned()];
        }
        let alerts = answers
            .iter()
            .filter_map(|answer| answer["data"]["alerts"].as_array())
            .flatten()
            .filter(|alert| alert["state"] == "firing" && alert["labels"]["severity"] != "info");
        let (down, mut others): (Vec<_>, Vec<_>) =
            alerts.partition(|alert| alert["labels"]["alertname"] == "HostDown");
        let dead: BTreeSet<_> = down
            .iter()
            .filter_map(|alert| alert["labels"]["host"].as_str())
            .filter(|host| !self.has_answered(host))
            .collect();
        others.retain(|alert| {
            alert["labels"]["host"]
                .as_str()
                .is_none_or(|host| !dead.contains(host))
        });
        let mut kinds: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for alert in down.into_iter().chain(others) {
            let [severity, name] = ["severity", "alertname"]
                .map(|label| alert["labels"][label].as_str().unwrap_or("none"));
            let summary = alert["annotations"]["summary"]
                .as_str()
                .and_then(|text| text.lines().next());
            kinds
                .entry((
                    severity != "critical",
                    !name.starts_with("Host"),
                    name,
                    severity,
                ))
                .or_default()
                .insert(summary.unwrap_or(name));
        }
        let lines = kinds.into_iter().map(|((.., name, severity), summaries)| {
            let more = (summaries.len() > 1).then(|| format!(", and {} more", summaries.len() - 1));
            format!(
                "{name} ({severity}): {}{}",
                summaries.first().unwrap_or(&name),
                more.unwrap_or_default()
            )
        });
        lines.collect()
    }
}
