//! The state between two steps. The checker's replay says what runs, leads and votes; the hosts add their files and marks.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Kind, Workload};
use lurus_spec::targets::hosts::Hosts;

use super::commit::Commit;
use crate::observe::facts::group_of;
use crate::observe::member_lists;
use crate::safety::{Cluster, Group, Harm, replay};
use crate::step::{
    Action, DowntimePurpose, Effect, EffectKind, Instance, RestartReason, Stage, Step,
};

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct SimulatedCluster {
    /// It has all groups but tasks, and one primary for each shard.
    pub(super) cluster: Cluster,
    pub(super) hosts: BTreeMap<String, Host>,
    /// The hosts without power, each with the members that it ran, and their groups.
    pub(super) powered_off_hosts: BTreeMap<String, Vec<(String, Instance)>>,
    pub(super) drained: BTreeSet<String>,
    /// Those of each host that was ever described.
    pub(super) addresses: BTreeMap<String, Vec<String>>,
    /// The groups that have primaries.
    groups_with_primary: BTreeSet<String>,
}

/// Its folders and marks are named as in `rollout.sh`.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Host {
    pub(super) next: Option<&'static Commit>,
    pub(super) home: Option<&'static Commit>,
    pub(super) before: Option<&'static Commit>,
    pub(super) attempted: Option<&'static Commit>,
    pub(super) marks: BTreeSet<&'static str>,
    pub(super) renewed: BTreeSet<String>,
    pub(super) former_settings: BTreeSet<String>,
    /// By member, what its container was made from.
    pub(super) containers: BTreeMap<String, &'static Commit>,
    /// By member, whose configuration it has read last.
    pub(super) loaded_configs: BTreeMap<String, &'static Commit>,
    pub(super) volumes: BTreeSet<String>,
    pub(super) out_of_service: Option<DowntimePurpose>,
    pub(super) booted_since_mark: Option<bool>,
    /// That of a store that waits for its restore.
    pub(super) guard: Option<String>,
}

impl SimulatedCluster {
    pub(super) fn deployed(commit: &'static Commit) -> Self {
        let mut world = Self::default();
        world.apply_description(commit);
        for (workload, member) in commit.plan().members() {
            let (group, instance) = (workload.name.as_str(), Instance::of(member));
            world.host(&instance.host).home = Some(commit);
            world.create(commit, &instance);
            if let Some(group) = world.cluster.get_mut(group) {
                group.running.insert(instance);
            }
        }
        world.elect_primaries();
        world
    }

    /// Makes the groups those of a commit, and keeps their members.
    pub(super) fn apply_description(&mut self, commit: &Commit) {
        for host in commit.plan().inventory.hosts() {
            let addresses = host.addresses.iter().map(|one| one.ip.to_string());
            self.addresses
                .insert(host.name.to_string(), addresses.collect());
        }
        let workloads = commit.plan().workloads.iter();
        for workload in workloads.filter(|one| one.kind == Kind::Service) {
            let group = self.group(workload.name.as_str());
            let old = std::mem::take(group);
            *group = Group {
                running: old.running,
                ready: old.ready,
                primaries: old.primaries,
                with_data: old.with_data,
                voters: old.voters,
                ..Group::described(commit.plan(), workload)
            };
            if workload.leads.is_some() {
                self.groups_with_primary.insert(workload.name.to_string());
            }
        }
    }

    pub(super) fn group(&mut self, name: &str) -> &mut Group {
        self.cluster.entry(name.to_owned()).or_default()
    }

    fn host(&mut self, name: &str) -> &mut Host {
        self.hosts.entry(name.to_owned()).or_default()
    }

    pub(super) fn power_off(&mut self, host: &str) {
        let mut members = Vec::new();
        for (name, group) in &mut self.cluster {
            let own = group.running.extract_if(.., |one| one.host == host);
            members.extend(own.map(|one| (name.clone(), one)));
        }
        self.powered_off_hosts.insert(host.to_owned(), members);
        self.elect_primaries();
    }

    pub(super) fn power_on(&mut self, host: &str) {
        for (group, member) in self.powered_off_hosts.remove(host).unwrap() {
            self.group(&group).running.insert(member);
        }
        self.host(host).boot();
        self.elect_primaries();
    }

    /// An empty machine takes its name and its address.
    pub(super) fn replace_host(&mut self, host: &str) {
        self.power_off(host);
        self.powered_off_hosts.remove(host);
        self.hosts.remove(host);
        for group in self.cluster.values_mut() {
            group.with_data.retain(|one| one.host != host);
            // A store keeps its list in its data.
            if group.with_data.is_empty() {
                group.voters.clear();
            }
        }
    }

    /// What the stores do by themselves: each shard elects one of the members that may lead.
    pub(super) fn elect_primaries(&mut self) {
        for (name, group) in &mut self.cluster {
            group.ready.clone_from(&group.running);
            group
                .ready
                .retain(|one| !self.drained.contains(&one.member));
            if !self.groups_with_primary.contains(name) {
                continue;
            }
            let possible = std::mem::take(&mut group.primaries);
            let mut candidates = Vec::from_iter(group.running.clone());
            candidates.sort_by_key(|one| {
                (
                    !possible.contains(one),
                    !group.preferred_primaries.contains(&one.member),
                )
            });
            for one in candidates {
                let mut elected = group.primaries.iter();
                if !elected.any(|other| group.is_in_shard_of(&one.member, &other.member)) {
                    group.primaries.insert(one);
                }
            }
        }
    }

    /// Fails if the step cannot succeed, or does harm that the plan's own observation has hidden from the checker.
    pub(super) fn apply(&mut self, commit: &'static Commit, step: &Step) -> Result<(), String> {
        self.ensure_possible(commit, &step.action)?;
        self.ensure_proxied(commit, &step.action)?;
        // The first step that needs a host's files installs them, whatever its action is.
        for (name, host) in self
            .hosts
            .iter_mut()
            .filter(|(_, host)| host.next.is_some())
        {
            let take = Hosts::run_rollout_step(commit.plan(), name, "take");
            // It may be an argument of `on_host`.
            let argument = format!("'{take}'");
            let mut lines = step.lines.iter();
            if lines.any(|line| *line == take || line.contains(&argument)) {
                host.take();
            }
        }
        let effects = step.action.effects();
        let stage = Stage::single_step(step.action.clone(), Vec::new());
        let mut violations = replay(&mut self.cluster, &[], &[stage]).into_iter();
        if let Some(found) = violations.find(|one| one.harm != Harm::UnavoidableOutage) {
            return Err(found.text);
        }
        for effect in &effects {
            self.record_container(commit, &step.action, effect)?;
        }
        self.record_marks(commit, &step.action);
        if let Action::Finish(host, _) = &step.action
            && step
                .lines
                .contains(&Hosts::finish_change(commit.plan(), host))
        {
            self.remove_former_groups(commit, host);
        }
        if !effects.is_empty() || matches!(step.action, Action::EndDrain(_)) {
            self.elect_primaries();
        }
        Ok(())
    }

    /// Compose removes their containers. No effect says so, because the checker knows only the groups that are described.
    fn remove_former_groups(&mut self, commit: &Commit, host: &str) {
        let stays = |member: &str| group_of(commit.plan(), member, host).is_some();
        self.host(host).containers.retain(|member, _| stays(member));
        for group in self.cluster.values_mut() {
            group
                .running
                .retain(|one| one.host != host || stays(&one.member));
        }
    }

    fn ensure_possible(&self, commit: &Commit, action: &Action) -> Result<(), String> {
        for Effect { instance, kind, .. } in action.effects() {
            if self.powered_off_hosts.contains_key(&instance.host)
                && !matches!(
                    kind,
                    EffectKind::Leave | EffectKind::Forget | EffectKind::Drain
                )
            {
                return Err(format!("{} is dead", instance.host));
            }
        }
        // The check of a store counts its members.
        if matches!(action, Action::Healthy(_) | Action::AllHealthy) {
            for (workload, member) in commit.plan().members() {
                let is_other =
                    matches!(action, Action::Healthy(name) if name != workload.component.as_str());
                let is_counted =
                    !is_other && workload.kind == Kind::Service && !workload.volumes.is_empty();
                if is_counted && !self.runs(workload, &Instance::of(member)) {
                    return Err(format!("it waits for {}, which is down", member.name));
                }
            }
        }
        Ok(())
    }

    pub(super) fn runs(&self, workload: &Workload, instance: &Instance) -> bool {
        self.cluster[workload.name.as_str()]
            .running
            .contains(instance)
    }

    fn record_container(
        &mut self,
        commit: &Commit,
        action: &Action,
        Effect { instance, kind, .. }: &Effect,
    ) -> Result<(), String> {
        let keeps_container = matches!(
            action,
            Action::Restart(_, RestartReason::Requested, _)
                | Action::Resume(_)
                | Action::StopClients(..)
                | Action::StopHost(..)
                | Action::PutBack(..)
        );
        match kind {
            EffectKind::Stop if !keeps_container => {
                self.host(&instance.host)
                    .containers
                    .remove(&instance.member);
            }
            EffectKind::Start => {
                self.drained.remove(&instance.member);
                let host = self.host(&instance.host);
                if matches!(action, Action::Restart(_, RestartReason::Forced, _)) {
                    host.renewed.insert(instance.member.clone());
                }
                if !keeps_container {
                    let files = host.home.ok_or("the host has no files")?;
                    self.create(files, instance);
                } else if !host.containers.contains_key(&instance.member) {
                    return Err(format!("{instance} has no container"));
                }
            }
            EffectKind::CopyFrom(_) => self.fill_volumes(commit, instance),
            EffectKind::Drain => drop(self.drained.insert(instance.member.clone())),
            EffectKind::Stop
            | EffectKind::SwitchOver
            | EffectKind::Join
            | EffectKind::Leave
            | EffectKind::Forget
            | EffectKind::Abandon => {}
        }
        Ok(())
    }

    fn create(&mut self, commit: &'static Commit, instance: &Instance) {
        let (plan, Instance { member, host }) = (commit.plan(), instance);
        let (workload, _) = plan.member(&member.parse().unwrap()).unwrap();
        if matches!(workload.kind, Kind::Scheduled(_)) {
            return;
        }
        self.host(host).containers.insert(member.clone(), commit);
        self.host(host)
            .loaded_configs
            .insert(member.clone(), commit);
        self.fill_volumes(commit, instance);
        // The first member of a store begins its list with all that are described.
        let has_list = member_lists::stores(plan).any(|(store, _)| store.name == workload.name);
        if has_list && self.group(workload.name.as_str()).voters.is_empty() {
            let all = workload.members.iter().map(Instance::of);
            self.group(workload.name.as_str()).voters.extend(all);
        }
    }

    fn fill_volumes(&mut self, commit: &Commit, instance: &Instance) {
        let name = instance.member.parse().unwrap();
        let (workload, member) = commit.plan().member(&name).unwrap();
        for volume in &workload.volumes {
            let volume = Workload::volume(member, volume);
            self.host(&instance.host).volumes.insert(volume);
            if let Some(group) = self.cluster.get_mut(workload.name.as_str()) {
                group.with_data.insert(instance.clone());
            }
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the others leave no mark")]
    fn record_marks(&mut self, commit: &'static Commit, action: &Action) {
        match action {
            Action::Reload(component) => self.reload(commit, component),
            Action::SendFiles(host) => self.host(host).next = Some(commit),
            Action::NoteSettings(host) => self.host(host).home = Some(commit),
            Action::Finish(host, _) => self.host(host).finish(),
            Action::Vacate(host) => drop(self.host(host).marks.insert("pending")),
            Action::SetUp(host) => drop(self.host(host).marks.remove("pending")),
            Action::HostLeaves(host, _) => {
                let host = self.host(host);
                *host = Host {
                    volumes: std::mem::take(&mut host.volumes),
                    ..Host::default()
                };
            }
            Action::RememberFormerHosts(host) => {
                let placements = self.observe(commit, &[]).placements(commit.plan());
                self.host(host).former_settings.extend(placements);
            }
            Action::RememberSuccessors(host) => {
                let settings = commit.description.compiled[0].record.to_string();
                self.host(host).former_settings.insert(settings);
            }
            Action::ForgetFormerHosts => {
                for host in commit.hosts.keys() {
                    if !self.powered_off_hosts.contains_key(host) {
                        self.host(host).former_settings.clear();
                    }
                }
            }
            Action::AwaitRestore(_, guard) => {
                for host in commit.hosts.keys() {
                    if !self.powered_off_hosts.contains_key(host) {
                        self.host(host).guard = Some(guard.clone());
                    }
                }
            }
            Action::KeepOut(members) => self.drained.extend(members.iter().cloned()),
            Action::EndDrain(members) => self.drained.retain(|one| !members.contains(one)),
            Action::TakeOut(host, purpose) => self.host(host).out_of_service = Some(*purpose),
            Action::MarkForReboot(host) => self.host(host).booted_since_mark = Some(false),
            Action::Reboot(host) => self.host(host).boot(),
            Action::Unmark(host) => self.host(host).booted_since_mark = None,
            Action::PutBack(host, _, ends) => {
                let host = self.host(host);
                host.out_of_service = None;
                host.booted_since_mark
                    .take_if(|_| *ends == DowntimePurpose::Maintenance);
            }
            _ => {}
        }
    }

    /// What has to be the same once an operation has converged.
    pub(super) fn facts(&self) -> BTreeSet<String> {
        let mut facts =
            BTreeSet::from_iter(self.drained.iter().map(|one| format!("{one} is drained")));
        for group in self.cluster.values() {
            facts.extend(group.voters.iter().map(|one| format!("{one} votes")));
        }
        let running = BTreeSet::from_iter(self.cluster.values().flat_map(|group| &group.running));
        for (name, host) in self
            .hosts
            .iter()
            .filter(|(name, _)| !self.powered_off_hosts.contains_key(*name))
        {
            for (member, commit) in &host.containers {
                let (instance, digest) = (
                    Instance::new(member, name),
                    &commit.hosts[name].digests[member],
                );
                facts.insert(format!("{instance} is made from {digest}"));
                facts.extend(
                    running
                        .contains(&instance)
                        .then(|| format!("{instance} runs")),
                );
            }
            facts.extend(host.home.map(|_| format!("{name} has files")));
            facts.extend(
                host.out_of_service
                    .map(|_| format!("{name} is out of service")),
            );
            if host.next.or(host.before).is_some() || host.booted_since_mark.is_some() {
                facts.insert(format!("{name} has an unfinished operation"));
            }
        }
        facts
    }
}

impl Host {
    fn take(&mut self) {
        match (self.home, self.before) {
            (None, _) => drop(self.marks.insert("first")),
            (home, None) => self.before = home,
            (home, Some(_)) if home == self.next => {}
            (home, Some(_)) => {
                self.attempted = home;
                self.renewed.clear();
            }
        }
        self.home = self.next;
    }

    fn finish(&mut self) {
        (self.next, self.before, self.attempted) = (None, None, None);
        self.renewed.clear();
        self.marks.remove("first");
    }

    fn boot(&mut self) {
        self.booted_since_mark = self.booted_since_mark.map(|_| true);
    }
}
