//! What a command would observe of a state.

use std::collections::BTreeSet;

use lurus_spec::plan::Kind;
use lurus_spec::plan::member_list::ListedMember;
use lurus_spec::settings::NAME;
use lurus_spec::targets::compose::ObservedContainer;

use super::commit::{Commit, address};
use super::simulated_cluster::{Host, SimulatedCluster};
use crate::backend::answer::Answer;
use crate::observe::facts::HostFacts;
use crate::observe::former_hosts;
use crate::observe::hosts::Observed;
use crate::step::Instance;

impl SimulatedCluster {
    pub(super) fn observe(&self, commit: &Commit, without: &[String]) -> Observed {
        let mut observed = Observed {
            drained: self.drained.clone(),
            ..Observed::default()
        };
        for host in commit.hosts.keys().filter(|host| !without.contains(host)) {
            match self.answer_queries(host) {
                Ok(facts) => drop(observed.hosts.insert(host.clone(), facts)),
                Err(why) => drop(observed.unreachable.insert(host.clone(), why)),
            }
        }
        let (plan, record) = (commit.plan(), &commit.description.compiled[0].record);
        let named = self.settings_of_from_host(&observed);
        let settings = observed.settings().into_iter().chain(&named);
        observed.former_hosts = former_hosts::find(plan, record, &observed.hosts, settings);
        for host in &mut observed.former_hosts {
            host.facts = self.answer_queries(host.name());
        }
        for (name, group) in &self.cluster {
            let primaries = group.primaries.iter();
            observed
                .roles
                .extend(primaries.map(|one| (one.member.clone(), Answer::Yes)));
            if group.has_quorum() {
                let list = group.voters.iter().map(|one| listed(self, one)).collect();
                observed.member_lists.insert(name.parse().unwrap(), list);
            }
        }
        observed
    }

    /// The settings of the host after `--from`, which the manual asks for when all described hosts are empty.
    fn settings_of_from_host(&self, observed: &Observed) -> BTreeSet<String> {
        if !observed.settings().is_empty() {
            return BTreeSet::new();
        }
        let answers = self
            .hosts
            .keys()
            .filter_map(|host| self.answer_queries(host).ok());
        let mut all = answers.map(|facts| facts.settings);
        all.find(|item| !item.is_empty()).unwrap_or_default()
    }

    fn answer_queries(&self, name: &str) -> Result<HostFacts, String> {
        if self.powered_off_hosts.contains_key(name) {
            return Err("timed out".to_owned());
        }
        let empty = Host::default();
        let host = self.hosts.get(name).unwrap_or(&empty);
        let mut facts = HostFacts {
            machine: "x86_64".to_owned(),
            has_docker: true,
            addresses: self
                .addresses
                .get(name)
                .map_or_else(|| vec![address(name)], Vec::clone),
            marks: host.marks.iter().map(ToString::to_string).collect(),
            recreated_members: host.renewed.clone(),
            interrupted_settings: host.former_settings.clone(),
            volumes: host.volumes.clone(),
            booted_since_mark: host.booted_since_mark,
            ..HostFacts::default()
        };
        if let Some(purpose) = host.out_of_service {
            facts.marks.insert("maintenance".to_owned());
            facts
                .mark_texts
                .insert("maintenance".to_owned(), purpose.as_str().to_owned());
        }
        let guard = host.guard.clone();
        facts
            .mark_texts
            .extend(guard.map(|line| (crate::observe::journal::ABANDONED_FILE.to_owned(), line)));
        if !host.former_settings.is_empty() {
            facts.marks.insert("former-settings".to_owned());
        }
        add_files(&mut facts, name, host);
        for (member, commit) in &host.containers {
            self.add_container(&mut facts, &Instance::new(member, name), commit);
        }
        Ok(facts)
    }

    fn add_container(&self, facts: &mut HostFacts, instance: &Instance, commit: &Commit) {
        let (folder, name) = (&commit.hosts[&instance.host], &instance.member);
        let (workload, _) = commit.plan().member(&name.parse().unwrap()).unwrap();
        // etcd exits once it is off the list, and Docker starts it again and again.
        let is_removed = || {
            let voters = &self.cluster[workload.name.as_str()].voters;
            !voters.is_empty() && !voters.contains(instance)
        };
        let state = match workload.kind == Kind::Service && self.runs(workload, instance) {
            true if is_removed() => "restarting\tRestarting (0) 5 seconds ago",
            true => "running\tUp 1 hour (healthy)",
            false => "exited\tExited (0) 1 hour ago",
        };
        let (service, digest) = (&folder.compose.services[name], &folder.digests[name]);
        let (image, files) = (service.image(), service.files_digest().unwrap_or_default());
        let line = format!("1\t{name}\t{state}\t{image}\t{digest}\t{files}");
        facts.containers.extend(ObservedContainer::parse(&line));
        let [encryption, auth] = ["lurus.encryption", "lurus.client-auth"]
            .map(|label| service.0["labels"][label].as_str().unwrap_or_default());
        facts.encryption += &format!("{name} {encryption} {auth}\n");
    }
}

fn add_files(facts: &mut HostFacts, name: &str, host: &Host) {
    let folder = |commit: Option<&'static Commit>| Some(&commit?.hosts[name]);
    if let Some(next) = folder(host.next) {
        facts.marks.insert("next".to_owned());
        facts.interrupted_settings.insert(next.files[NAME].clone());
    }
    let Some(home) = folder(host.home) else {
        return;
    };
    let before = folder(host.before).unwrap_or(home);
    facts.project = "lurus-shop".to_owned();
    facts.settings = [home, before].map(|one| one.files[NAME].clone()).into();
    (facts.running_files, facts.running_services) = (before.files.clone(), before.compose.clone());
    (facts.described_services, facts.digests) = (home.compose.clone(), home.digests.clone());
    facts.is_unfinished = host.before.is_some();
    if facts.is_unfinished {
        let attempts = [home].into_iter().chain(folder(host.attempted));
        facts.attempted_files = attempts.map(|one| one.files.clone()).collect();
    }
}

/// The effect on an entry whose host is silent names that host by the entry's ID.
fn listed(world: &SimulatedCluster, voter: &Instance) -> ListedMember {
    ListedMember {
        id: voter.host.clone(),
        name: voter.member.clone(),
        addresses: world.addresses[&voter.host].clone(),
        is_voter: true,
    }
}
