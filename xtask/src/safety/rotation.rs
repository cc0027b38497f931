//! What a rotation knows about the cluster, and what keeps it from beginning.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Member, Plan};
use lurus_spec::targets::hosts::Hosts;

use crate::backend::runtime::{States, Unready};
use crate::observe::alerts::Alerts;
use crate::observe::hosts::{LOCAL_HOST, Observed};
use crate::observe::skipped_hosts;
use crate::safety::{Holds, Waivers};
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;

/// How many seconds the clocks of members may be behind this one.
pub(crate) const MAX_CLOCK_LAG: i64 = 300;

/// The local Docker and Kubernetes count as a host with an empty name.
#[derive(Clone, Default)]
pub(crate) struct Situation {
    pub(crate) states: States,
    pub(crate) unready: Unready,
    pub(crate) leaders: BTreeSet<String>,
    pub(crate) alerts: Option<Alerts>,
    pub(crate) holds: Holds,
    /// The hosts that are left out.
    pub(crate) down_hosts: Vec<String>,
    /// A sentence for each other host that does not answer.
    unreachable: BTreeMap<String, String>,
    /// The hosts that have neither files nor containers of the cluster.
    empty_hosts: BTreeSet<String>,
    /// The folder of each host whose files are not where the steps replace them.
    misplaced_folders: BTreeMap<String, String>,
    /// A sentence for each host that has other files or secrets than this clone.
    pub(crate) drift: BTreeMap<String, String>,
    /// Those at whose time a new certificate would not be valid yet.
    pub(crate) lagging_clocks: Vec<String>,
    /// Why Kubernetes has not told the time of its nodes.
    pub(crate) clock_error: Option<String>,
    /// The members to whose ports this machine has no route.
    pub(crate) unroutable_members: BTreeSet<String>,
}

impl Situation {
    pub(crate) fn of(plan: &Plan, on: On, observed: &Observed, without: &[String]) -> Self {
        let mut situation = Self {
            states: observed.states(plan),
            unready: observed.unready(),
            holds: Holds::of(plan, on, observed),
            down_hosts: without.to_vec(),
            ..Self::default()
        };
        for (host, why) in observed.unknown_hosts() {
            let who = if host == LOCAL_HOST { "Docker" } else { host };
            situation
                .unreachable
                .insert(host.to_owned(), format!("{who} does not answer: {why}"));
        }
        if let Some(Err(why)) = &observed.ready_pods {
            situation
                .unreachable
                .insert(String::new(), format!("Kubernetes does not answer: {why}"));
        }
        for (host, facts) in observed
            .hosts
            .iter()
            .filter(|(host, _)| *host != LOCAL_HOST)
        {
            if !facts.folder.is_empty() && facts.folder != Hosts::folder(plan) {
                situation
                    .misplaced_folders
                    .insert(host.clone(), facts.folder.clone());
            } else if facts.files.is_empty() && facts.containers.is_empty() {
                situation.empty_hosts.insert(host.clone());
            }
            if facts.clock_skew < -MAX_CLOCK_LAG {
                situation.lagging_clocks.push(host.clone());
            }
        }
        situation
    }

    /// For hosts that were replaced during a rotation. Only a rollout can give them the new values, and that waits for the rotation.
    pub(crate) fn skip_empty_hosts(&mut self, plan: &Plan) {
        // A cluster that runs nowhere has no host to catch up from.
        if !self.partition_hosts(plan).1.is_empty() {
            self.unreachable
                .retain(|host, _| !self.empty_hosts.contains(host));
            self.lagging_clocks
                .retain(|host| !self.empty_hosts.contains(host));
            self.down_hosts
                .extend(std::mem::take(&mut self.empty_hosts));
        }
    }

    /// Of the hosts that take part, those that are down or empty, and the others.
    fn partition_hosts<'p>(&self, plan: &'p Plan) -> (Vec<&'p str>, Vec<&'p str>) {
        let present = plan
            .members()
            .filter(|(_, member)| self.is_participating(member));
        let hosts = BTreeSet::from_iter(present.map(|(_, member)| member.host.as_str()));
        hosts.into_iter().partition(|host| {
            self.unreachable.contains_key(*host) || self.empty_hosts.contains(*host)
        })
    }

    pub(crate) fn is_participating(&self, member: &Member) -> bool {
        !self
            .down_hosts
            .iter()
            .any(|host| host == member.host.as_str())
    }

    pub(crate) fn is_stopped(&self, member: &Member) -> bool {
        let state = self.states.get(member.name.as_str());
        state.is_some_and(|state| !state.is_running)
    }

    pub(crate) fn problem(&self, member: &Member) -> Option<&String> {
        self.states.get(member.name.as_str())?.problem.as_ref()
    }

    /// Refuses an unfinished procedure, silent hosts of these members, and files that a rollout has to move first.
    pub(crate) fn ensure_reachable(&self, plan: &Plan, members: &[&Member]) -> Result<(), Failure> {
        Waivers::default().ensure_waived(self.holds.unfinished())?;
        refuse(messages_for_hosts(&self.unreachable, members))?;
        if self.misplaced_folders.is_empty() {
            return Ok(());
        }
        let (cluster, usual) = (&plan.folder, Hosts::folder(plan));
        let hosts = self.misplaced_folders.iter();
        let hosts =
            String::from_iter(hosts.map(|(host, at)| format!("\n  {host} has them in {at}")));
        Err(Failure::Machine(format!(
            "nothing was changed, because the files of {cluster} are not in {usual} yet:{hosts}\n\
             first run `cargo xtask rollout {cluster}`, which moves them"
        )))
    }

    /// Which of these members are not healthy and, if nothing has begun yet, which have drift.
    pub(crate) fn problems(&self, members: &[&Member], has_begun: bool) -> Vec<String> {
        let problems = members.iter().filter_map(|Member { name, .. }| {
            let state = self.states.get(name.as_str())?;
            match &state.problem {
                // The interruption has stopped it, and it is started again.
                Some(_) if has_begun && !state.is_running => None,
                Some(problem) => Some(problem.clone()),
                None => (state.is_outdated && !has_begun)
                    .then(|| format!("{name} runs with outdated files")),
            }
        });
        let mut problems = BTreeSet::from_iter(problems);
        if !has_begun {
            problems.extend(messages_for_hosts(&self.drift, members));
        }
        Vec::from_iter(problems)
    }

    /// Refuses new certificates while their readers have these problems, or a clock is behind or unknown.
    pub(crate) fn ensure_certificates_usable(
        &self,
        mut problems: Vec<String>,
        advice: String,
    ) -> Result<(), Failure> {
        if !problems.is_empty() {
            problems.push(advice);
        }
        problems.extend(self.lagging_clocks.iter().map(|who| {
            format!(
                "the clock of {who} is behind this machine's, so new certificates would not be \
                 valid there yet: run `sudo timedatectl set-ntp true` on both"
            )
        }));
        problems.extend(self.clock_error.iter().map(|why| {
            format!(
                "cannot tell the time of Kubernetes, where new certificates may not be valid yet: {why}; \
                 see `kubectl -n kube-node-lease get leases`"
            )
        }));
        if problems.is_empty() {
            return Ok(());
        }
        Err(Failure::Machine(format!(
            "nothing was changed, because all members with certificates \
             must be healthy and have no drift:\n  {}",
            problems.join("\n  ")
        )))
    }

    /// Adds the way around hosts that are down or empty to a refusal.
    pub(crate) fn with_workaround(&self, plan: &Plan, failure: Failure) -> Failure {
        let (absent, others) = self.partition_hosts(plan);
        if absent.is_empty() || others.is_empty() || !matches!(failure, Failure::Machine(_)) {
            return failure;
        }
        failure.with_advice(&skipped_hosts::workaround(&absent))
    }
}

/// What to type if members are not as described before a rotation begins.
pub(crate) fn status_advice(plan: &Plan, on: On) -> String {
    let (cluster, target) = (&plan.folder, on.name());
    let advice = format!("`cargo xtask status {cluster} --on {target}` says what to type");
    match on {
        On::Local => advice + "; if the cluster runs on its hosts, use `--on hosts`",
        On::Hosts | On::K3s => advice,
    }
}

/// Refuses a rotation that would leave out all of its secrets. Each has a sentence.
pub(crate) fn ensure_any_rotated(skipped: Vec<String>) -> Result<(), Failure> {
    refuse(skipped)
}

/// Refuses a rotation of passwords while their users have these problems.
pub(crate) fn ensure_healthy(problems: &[String], advice: &str) -> Result<(), Failure> {
    if problems.is_empty() {
        return Ok(());
    }
    Err(Failure::Machine(format!(
        "nothing was changed, because every member that uses these secrets \
         must be healthy and have no drift:\n  {}\n{advice}",
        problems.join("\n  ")
    )))
}

/// The sentences about the hosts of these members.
fn messages_for_hosts(messages: &BTreeMap<String, String>, members: &[&Member]) -> Vec<String> {
    let is_relevant =
        |host: &str| host.is_empty() || members.iter().any(|one| one.host.as_str() == host);
    let relevant = messages.iter().filter(|(host, _)| is_relevant(host));
    relevant.map(|(_, message)| message.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::template::TEMPLATE;
    use crate::observe::facts::HostFacts;

    #[test]
    fn only_a_host_that_answers_counts_as_empty() {
        let plan = &TEMPLATE.compiled[0].plans["hosts"];
        let skipped_hosts = |files: &[&str]| {
            let first = HostFacts {
                files: files
                    .iter()
                    .map(|file| (file.to_string(), String::new()))
                    .collect(),
                ..HostFacts::default()
            };
            let observed = Observed {
                hosts: [
                    ("node-1".into(), first),
                    ("node-2".into(), HostFacts::default()),
                ]
                .into(),
                unreachable: [("node-3".into(), "timed out".into())].into(),
                ..Observed::default()
            };
            let mut situation = Situation::of(plan, On::Hosts, &observed, &[]);
            situation.skip_empty_hosts(plan);
            situation.down_hosts
        };
        assert_eq!(skipped_hosts(&[".env"]), ["node-2"]);
        assert!(skipped_hosts(&[]).is_empty());
    }
}
