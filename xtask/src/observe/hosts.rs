//! The one observation of a cluster, from which all plans and `status` begin.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::{Name, Size};
use lurus_spec::plan::member_list::ListedMember;
use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::settings::{NAME, Record};

use super::alerts::Alerts;
use super::facts::HostFacts;
use super::former_hosts::FormerHost;
use super::member_state;
use super::reply::Reply;
use crate::backend::answer::Answer;
use crate::backend::runtime::{Readiness, States, Unready};
use crate::observe::skipped_hosts;
use crate::step::Instance;

/// The name of the one host of `local`: this machine.
pub(crate) const LOCAL_HOST: &str = "";

#[derive(Clone, Debug, Default)]
pub(crate) struct Observed {
    /// The described hosts that have answered the first round.
    pub(crate) hosts: BTreeMap<String, HostFacts>,
    /// The hosts that have missed a round, each with the reason.
    pub(crate) unreachable: BTreeMap<String, String>,
    /// On K3S, how many members of each group are ready, or why Kubernetes does not say.
    pub(crate) ready_pods: Option<Result<BTreeMap<String, u64>, String>>,
    pub(crate) former_hosts: Vec<FormerHost>,
    /// Of the volumes that a move copies, as far as their hosts have measured them in time.
    pub(crate) volume_sizes: BTreeMap<String, Size>,
    /// The member list of each store whose members agree on one.
    pub(crate) member_lists: BTreeMap<Name, Vec<ListedMember>>,
    /// Whether each store that has no such list, and lacks members, has a quorum.
    pub(crate) quorums: BTreeMap<Name, Answer>,
    /// The servers that a load balancer has drained.
    pub(crate) drained: BTreeSet<String>,
    /// Whether each member that was asked is a primary.
    pub(crate) roles: BTreeMap<String, Answer>,
    /// `None` unless the monitoring was asked, and has answered.
    pub(crate) alerts: Option<Alerts>,
    /// The components that were seen to pass their own checks.
    pub(crate) healthy: BTreeSet<Name>,
    /// The replies to other [questions](super::Query), by their names.
    pub(crate) replies: BTreeMap<(String, Instance), Reply>,
}

impl Observed {
    pub(crate) fn reply(&self, query: &str, member: &Member) -> Option<&Reply> {
        self.replies.get(&(query.to_owned(), Instance::of(member)))
    }

    /// What a member has printed, if its command has succeeded.
    pub(crate) fn output(&self, query: &str, member: &Member) -> Option<&str> {
        self.reply(query, member)?.result().ok()
    }

    #[cfg(test)]
    pub(crate) fn with_replies<'m>(
        queries: impl IntoIterator<Item = super::Query<'m>>,
        output: &str,
    ) -> Self {
        let mut observed = Self::default();
        for query in queries {
            let key = (query.name, Instance::of(query.member));
            observed
                .replies
                .insert(key, Reply::Output(output.to_owned()));
        }
        observed
    }

    /// The hosts that a rotation has left out, as any host knows.
    pub(crate) fn skipped_hosts(&self) -> BTreeSet<String> {
        let marks = self.hosts.values().flat_map(|facts| &facts.marks);
        let hosts = marks.filter_map(|mark| mark.strip_prefix(skipped_hosts::PREFIX));
        hosts.map(str::to_owned).collect()
    }

    /// The running members that are not known to serve, also because a load balancer has drained them.
    pub(crate) fn unready(&self) -> Unready {
        let reported_unready = self.hosts.values().flat_map(|facts| facts.unready.clone());
        let drained = self.drained.iter().cloned();
        let drained = drained.map(|name| (name, Readiness::Unready));
        reported_unready.chain(drained).collect()
    }

    /// The hosts whose members are unknown, each with the reason.
    pub(crate) fn unknown_hosts(&self) -> BTreeMap<&str, &str> {
        let hosts = self.hosts.iter();
        let without_docker =
            hosts.filter_map(|(host, facts)| Some((host, facts.docker_error.as_ref()?)));
        let all = without_docker.chain(&self.unreachable);
        all.map(|(host, why)| (host.as_str(), why.as_str()))
            .collect()
    }

    /// The state of each member; or a sentence for everybody who was asked and has not answered.
    pub(crate) fn all_states(&self, plan: &Plan) -> Result<States, Vec<String>> {
        let unknown = match &self.ready_pods {
            // A team may reach Kubernetes by `kubectl` alone.
            Some(Ok(_)) => BTreeMap::new(),
            Some(Err(why)) => [("Kubernetes", why.as_str())].into(),
            None => self.unknown_hosts(),
        };
        if unknown.is_empty() {
            return Ok(self.states(plan));
        }
        let sentences = unknown.into_iter().map(|(who, why)| {
            let who = if who == LOCAL_HOST { "Docker" } else { who };
            format!("{who} does not answer: {why}")
        });
        Err(sentences.collect())
    }

    /// The state of each member that is known.
    pub(crate) fn states(&self, plan: &Plan) -> States {
        let states = plan.members().filter_map(|(group, member)| {
            let state = match &self.ready_pods {
                Some(ready) => member_state::pod_state(group, ready.as_ref().ok()?),
                None => member_state::container_state(
                    self.machine(member.host.as_str())?,
                    group,
                    member,
                ),
            };
            Some((member.name.to_string(), state?))
        });
        states.collect()
    }

    pub(crate) fn by_name(&self) -> BTreeMap<&str, &HostFacts> {
        self.hosts
            .iter()
            .map(|(host, facts)| (host.as_str(), facts))
            .collect()
    }

    /// All that have answered, described or not.
    pub(crate) fn machines(&self) -> impl Iterator<Item = (&str, &HostFacts)> {
        let previous = self
            .former_hosts
            .iter()
            .filter_map(|host| Some((host.name(), host.facts.as_ref().ok()?)));
        self.hosts
            .iter()
            .map(|(host, facts)| (host.as_str(), facts))
            .chain(previous)
    }

    pub(crate) fn machine(&self, name: &str) -> Option<&HostFacts> {
        let previous = || {
            self.former_hosts
                .iter()
                .find(|host| host.name() == name)?
                .facts
                .as_ref()
                .ok()
        };
        self.hosts
            .get(name)
            .or_else(previous)
            .or_else(|| self.hosts.get(LOCAL_HOST))
    }

    /// Whether a host of earlier settings is still called so. It is not if a described host has its addresses.
    pub(crate) fn is_machine(&self, plan: &Plan, name: &str) -> bool {
        plan.inventory.find_host(name).is_some()
            || self.former_hosts.iter().any(|host| host.name() == name)
    }

    /// Every version that a described host has, or else a former one. Hosts that a rollout has not reached have other ones than the rest.
    pub(crate) fn settings(&self) -> BTreeSet<&String> {
        let mut all = BTreeSet::from_iter(
            self.hosts
                .values()
                .flat_map(|facts| facts.settings.iter().chain(&facts.interrupted_settings)),
        );
        if all.is_empty() {
            all.extend(self.machines().flat_map(|(_, facts)| &facts.settings));
        }
        all
    }

    /// Of these, the lines about former hosts and about where stores were. A command line cannot take all of a large cluster's.
    pub(crate) fn placements(&self, plan: &Plan) -> BTreeSet<String> {
        let is_former = |name: &str| self.former_hosts.iter().any(|host| host.ssh.host == name);
        let has_data = |name: &str| {
            plan.workloads
                .iter()
                .any(|group| group.component.as_str() == name && !group.volumes.is_empty())
        };
        // They stand for all components without data.
        let names =
            Vec::from_iter(self.former_hosts.iter().map(|host| host.ssh.host.as_str())).join(", ");
        let lines = |settings: &String| {
            let lines =
                settings
                    .lines()
                    .filter_map(|line| match Vec::from_iter(line.splitn(5, ' '))[..] {
                        ["host", host, ..] if is_former(host) => Some(format!("{line}\n")),
                        ["component", name, _, "=", hosts]
                            if has_data(name)
                                && hosts.trim_matches('"').split(", ").all(|host| {
                                    is_former(host) || plan.inventory.find_host(host).is_some()
                                }) =>
                        {
                            Some(format!("{line}\n"))
                        }
                        _ => None,
                    });
            let others = (!names.is_empty()).then(|| format!("component - on = \"{names}\"\n"));
            lines.chain(others).collect()
        };
        self.settings().into_iter().map(lines).collect()
    }

    /// The member that an entry of a list stands for. On a machine that has not answered, its ID stands for the host.
    pub(crate) fn instance_of(&self, entry: &ListedMember) -> Instance {
        let machine = self.machines().find(|(_, facts)| {
            entry
                .addresses
                .iter()
                .any(|address| facts.addresses.contains(address))
        });
        Instance::new(&entry.name, machine.map_or(&entry.id, |(host, _)| host))
    }

    /// Whether a described host has run the cluster before this move.
    pub(crate) fn has_survivors(&self) -> bool {
        self.hosts
            .values()
            .any(|facts| !facts.containers.is_empty() && !facts.marks.contains("first"))
    }

    /// The settings that unfinished rollouts have installed.
    pub(crate) fn attempted_settings(&self) -> Vec<Record> {
        let attempts = self.hosts.values().flat_map(|facts| &facts.attempted_files);
        let texts = BTreeSet::from_iter(attempts.filter_map(|files| files.get(NAME)));
        texts.into_iter().map(|text| Record::parse(text)).collect()
    }

    /// On K3S, controllers keep every member running.
    pub(crate) fn is_running(&self, member: &Member) -> bool {
        self.ready_pods.is_some()
            || self
                .machine(member.host.as_str())
                .is_some_and(|facts| facts.is_running(member.name.as_str()))
    }

    pub(crate) fn is_ready(&self, member: &Member) -> bool {
        self.machine(member.host.as_str())
            .is_some_and(|facts| facts.is_ready(member.name.as_str()))
    }

    pub(crate) fn has_container(&self, member: &Member) -> bool {
        self.machine(member.host.as_str())
            .is_some_and(|facts| facts.has_container(member.name.as_str()))
    }

    /// Whether a finished rollout has deployed it on its host.
    pub(crate) fn is_established(&self, member: &Member) -> bool {
        self.machine(member.host.as_str()).is_some_and(|facts| {
            facts
                .running_services
                .services
                .contains_key(member.name.as_str())
                && !facts.marks.contains("first")
        })
    }

    pub(crate) fn has_volumes(&self, group: &Workload, member: &Member) -> bool {
        self.machine(member.host.as_str())
            .is_some_and(|facts| facts.has_volumes(group, member))
    }
}
