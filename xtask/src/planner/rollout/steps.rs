//! The stages in which hosts with Compose get their files and systems, and their members change.

mod acme;
mod first_start;
mod images;
mod migrations;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Plan, Workload};
use lurus_spec::settings::NAME;
use lurus_spec::targets::hosts::Hosts;

pub(super) use self::acme::share_certificates;
pub(super) use self::migrations::pending_migrations as due_migrations;
use super::change::Change;
use super::empty_start::EmptyStart;
use super::member_lists::ListChange;
use super::membership_steps::JoinStages;
use super::moving::MovePlanner;
use super::roles::Roles;
use super::{FactsByHost, Planner, certificates, membership};
use crate::backend::drain;
use crate::backend::runtime::{
    ANY_READY_KIND, HostsRuntime, Runtime as _, set_up, wait_ready, wait_serving, watch_uptime,
};
use crate::changes::phases::{Update, UpdateStep};
use crate::changes::proxies::checks_other_components;
use crate::observe::facts::group_of;
use crate::observe::hosts::Observed;
use crate::planner::migration::Migrations;
use crate::planner::restart::RollingRestart;
use crate::safety::health_gate;
use crate::step::{Action, Instance, Restart, RestartReason, Stage, Step, Subject};

impl<'p> Builder<'p> {
    pub(super) fn send_files(&mut self) {
        let send = self.hosts.iter().map(|(host, facts)| {
            // The next rollout has to know what the hosts were described as.
            let line =
                Hosts::stage_files(self.plan, host, NAME, facts.has_docker.then_some("judge"));
            Step::new(Action::SendFiles(host.to_string()), vec![line])
        });
        let mut send = Stage::of(send.collect());
        let moving = self
            .hosts
            .iter()
            .filter(|(_, facts)| !facts.foreign_containers.is_empty());
        let folder = Hosts::folder(self.plan);
        send.notes.extend(moving.map(|(host, _)| {
            format!("{host}: the files move to {folder}, so its members restart; volumes stay, and the old copies are deleted at the end")
        }));
        self.stages.push(send);
    }

    pub(super) fn validate(&mut self) {
        // Where a member does not run yet, the system may lack what its program looks for.
        let changed: BTreeSet<&Name> = self.batches().map(|batch| batch.component).collect();
        let tried = self.plan.members().filter_map(|(workload, member)| {
            let (name, facts) = (&member.name, self.hosts.get(member.host.as_str())?);
            let is_affected =
                changed.contains(&workload.component) && facts.is_running(name.as_str());
            Some(Step::new(
                Action::Validate(name.to_string()),
                vec![Hosts::config_check(self.plan, workload, member).filter(|_| is_affected)?],
            ))
        });
        let tried = tried.collect();
        self.stages.push(Stage::of(tried));
        self.preparation_stage_count = self.stages.len();
    }

    fn member(&self, name: &str) -> Option<(&'p Workload, &'p Member)> {
        let mut members = self.plan.members();
        members.find(|(_, member)| member.name.as_str() == name)
    }

    fn batches(&self) -> impl Iterator<Item = &'p UpdateStep<'p>> + use<'p> {
        let work = &self.change.work;
        let early = work.before_departures.iter().chain(&work.announcements);
        early.chain(&work.batches)
    }

    /// The components that have a turn of this kind.
    fn components_with_batch(&self, update: Update) -> BTreeSet<&'p Name> {
        let batches = self.batches().filter(|batch| batch.update == update);
        batches.map(|batch| batch.component).collect()
    }

    pub(super) fn open_firewalls(&mut self, hosts: &[String]) {
        let steps = hosts.iter().map(|host| {
            let lines = vec![Hosts::add_firewall_rules(self.plan, host)];
            Step::new(Action::OpenFirewall(host.clone()), lines)
        });
        self.stages.push(Stage::of(steps.collect()));
    }

    pub(super) fn prepare_stores(&mut self) {
        let mut stages = Vec::from_iter(self.switchover_stages().into_values());
        let leaves = self.planner.removal_stages(self.change);
        stages.extend(self.moving.with_handovers(leaves));
        stages.push(self.planner.pass.cluster_wide_stage(&Hosts, self.plan));
        if self.batches().next().is_some() && !stages.iter().all(Stage::is_empty) {
            // The files say to whoever goes on after an interruption that this has begun.
            self.add_single_step(Action::InstallAllFiles, self.install_all());
            self.add(stages);
        }
    }

    fn install_all(&self) -> Vec<String> {
        let hosts = self.hosts.keys();
        hosts
            .filter_map(|host| self.runtime.install(host))
            .collect()
    }

    pub(super) fn update(&mut self, batches: &'p [UpdateStep<'p>]) {
        let is_first_start = self.is_first_start();
        let is_joint = |batch: &UpdateStep<'_>| is_first_start && batch.update == Update::Restart;
        let (mut copies, mut has_started) = (self.moving.deferred_copies(), BTreeSet::new());
        for joint in batches.chunk_by(|one, next| is_joint(one) && is_joint(next)) {
            let [batch] = joint else {
                self.start_together(joint);
                continue;
            };
            let component = batch.component;
            if batch.starts_members() && has_started.insert(component) {
                let pending_copies = copies.extract_if(.., |(owner, _)| owner == component);
                self.add(pending_copies.map(|(_, stage)| stage));
                let arrival = self.join_stages.get(component).cloned();
                self.add(arrival.unwrap_or_default().before_start);
                self.migrate(component);
            }
            if self.updated_components.insert(component) {
                self.seed_certificates(component);
            }
            self.add_batch(batch);
        }
    }

    pub(super) fn add_batch(&mut self, batch: &UpdateStep<'_>) {
        let (component, lines) = (batch.component, batch.lines.clone());
        match batch.update {
            Update::Restart => self.start(component, &batch.hosts),
            Update::Exchange => self.replace_members(component, &batch.hosts),
            Update::Reload => {
                let lines = [self.install_all(), lines].concat();
                self.add_single_step(Action::Reload(component.to_string()), lines);
            }
            Update::Configure => {
                let mut stage = Stage::single_step(Action::Configure(component.to_string()), lines);
                let started = self.started_members.values().flatten();
                let mut started = started.filter_map(|name| self.member(name));
                if started.any(|(workload, _)| workload.component == *component) {
                    stage.notes.push(format!(
                        "members that still use the old value restart once more; if a limit falls, \
                         so does the primary of {component}, and its clients fail for some seconds"
                    ));
                }
                self.stages.push(stage);
            }
        }
    }

    fn replace_members(&mut self, component: &Name, hosts: &[(String, Vec<String>)]) {
        for (host, members) in hosts {
            let mut members = self.restarts(host, members, RestartReason::Replacement);
            self.join_lists(&mut members);
            self.restart(component, &members);
            let orphans = self.orphan_removals(host);
            let last = self.stages.last_mut();
            if let Some(step) = last.and_then(|stage| stage.steps.first_mut())
                && let Action::Restart(_, _, replaced) = &mut step.action
            {
                *replaced = orphans;
            }
        }
        if !self.join_stages.contains_key(component) {
            self.await_health(component);
        }
    }

    /// Sets up the systems of hosts: one at a time, unless nothing runs there yet.
    pub(super) fn set_up_systems(&mut self, hosts: &[String], filter: bool) {
        let mut fresh = Stage::default();
        for host in hosts {
            let mut lines = match filter {
                true => vec![
                    Hosts::run_rollout_step(self.plan, host, "set-up"),
                    Hosts::confirm_firewall(self.plan, host),
                ],
                false => vec![Hosts::run_rollout_step(
                    self.plan,
                    host,
                    "set-up old-filter",
                )],
            };
            lines.extend(Hosts::update_etc_hosts(self.plan, host));
            let mut stage = Stage::single_step(Action::SetUp(host.clone()), lines);
            let notes = self.roles.notes.get(host).into_iter().flatten();
            stage.notes = notes.map(|note| format!("{host}: {note}")).collect();
            let facts = self.hosts.get(host.as_str());
            if facts.is_none_or(|facts| facts.containers.is_empty()) {
                fresh.steps.extend(stage.steps);
                fresh.notes.extend(stage.notes);
            } else {
                self.stages.push(stage);
            }
        }
        self.stages.push(fresh);
    }

    /// Restarts members. Those that a running group has to admit start one at a time, before all others.
    fn start(&mut self, component: &Name, hosts: &[(String, Vec<String>)]) {
        let hosts: Vec<Vec<Restart<'p>>> = hosts
            .iter()
            .map(|(host, members)| self.restarts(host, members, RestartReason::Changed))
            .collect();
        self.await_resumed(component);
        let mut others = Vec::new();
        let (mut joining, mut hosts): (Vec<_>, Vec<_>) = hosts
            .into_iter()
            .partition(|members| members.iter().any(|one| self.list_to_join(one).is_some()));
        joining.sort_by_key(|members| members[0].member.index);
        if !joining.is_empty() {
            // A store admits nobody while one of its voters is down.
            let down = hosts.extract_if(.., |members| members.iter().all(|one| !one.is_running));
            self.restart(component, &Vec::from_iter(down.flatten()));
        }
        for mut members in joining {
            self.join_lists(&mut members);
            self.restart(component, &members);
        }
        for members in hosts {
            let joins = self.join_commands(&members);
            if joins.is_empty() {
                others.extend(members);
                continue;
            }
            let install = self.runtime.install(members[0].host());
            let new = members
                .iter()
                .map(|one| Subject::of(one.workload, one.member));
            let action = Action::Admit(new.collect(), component.to_string());
            self.add_single_step(action, install.into_iter().chain(joins).collect());
            self.restart(component, &members);
        }
        let arrival = self.join_stages.get(component).cloned();
        if let Some(arrival) = &arrival {
            // A task may be what lets the new members in.
            for one in &mut others {
                one.is_running &= one.workload.kind == Kind::Service;
            }
            let down = Vec::from_iter(others.extract_if(.., |one| !one.is_running));
            self.restart(component, &down);
            self.stages.extend(arrival.after_start.iter().cloned());
        }
        self.restart(component, &others);
        // A rolling restart may have given the lead to a member that leaves.
        self.add(self.switchover_stages().remove(component));
        self.await_health(component);
        self.add(arrival.unwrap_or_default().when_healthy);
    }

    /// The list that a member has to join.
    fn list_to_join(&self, one: &Restart<'_>) -> Option<&ListChange<'_>> {
        self.change
            .lists
            .iter()
            .find(|list| list.joining.contains(&one.member))
    }

    /// Lets members of one host join their stores. They then only have to become ready.
    fn join_lists(&mut self, members: &mut [Restart<'p>]) {
        for one in members {
            if let Some(mut step) = self
                .list_to_join(one)
                .and_then(|list| list.join(one.member))
            {
                step.lines.splice(..0, self.runtime.install(one.host()));
                self.stages.push(step.into_stage());
                one.is_running = false;
                if one.reason == RestartReason::Forced {
                    one.reason = RestartReason::Changed;
                }
            }
        }
    }

    /// These members of a host, each with the reason for its restart.
    fn restarts(&self, host: &str, members: &[String], reason: RestartReason) -> Vec<Restart<'p>> {
        let facts = self.hosts.get(host);
        let restarts = members.iter().filter_map(|name| {
            let (workload, member) = self.member(name)?;
            let exists = facts.is_some_and(|facts| facts.has_container(name));
            let is_forced = (exists && self.change.force_recreated.contains(name))
                || facts.is_some_and(|facts| facts.has_replaced_image(name));
            // Broken instances go first, so that the healthy ones serve meanwhile.
            let mut broken = facts
                .into_iter()
                .flat_map(|facts| facts.broken_containers());
            let is_down = workload.connections.is_some()
                && broken.any(|(made, _)| made.container.service == *name);
            Some(Restart {
                workload,
                member,
                reason: if is_forced {
                    RestartReason::Forced
                } else {
                    reason
                },
                is_running: !is_down && facts.is_some_and(|facts| facts.is_running(name)),
            })
        });
        restarts.collect()
    }

    fn restart(&mut self, component: &Name, members: &[Restart<'p>]) {
        let stages = self.rolling_restart(component).stages(members);
        self.stages.extend(stages);
        self.released_instances
            .extend(members.iter().filter(|one| one.is_release()));
        for one in members
            .iter()
            .filter(|one| !matches!(one.workload.kind, Kind::Scheduled(_)))
        {
            let started = self
                .started_members
                .entry(one.host().to_owned())
                .or_default();
            started.push(one.name().to_owned());
        }
    }

    fn rolling_restart<'a>(&'a self, component: &'a Name) -> RollingRestart<'a> {
        RollingRestart {
            runtime: &self.runtime,
            component,
            leaders: &self.roles.leaders,
            waivers: self.planner.waivers,
        }
    }

    /// Waits for the members that an interrupted rollout has started: one that was never ready would else be passed over.
    fn await_resumed(&mut self, component: &Name) {
        let resumed = self.plan.members().filter(|(workload, member)| {
            // A scheduled task has no container between its runs.
            let has_container = !matches!(workload.kind, Kind::Scheduled(_));
            &workload.component == component
                && has_container
                && self.change.resumed.contains(member.name.as_str())
        });
        let steps = resumed.map(|(workload, member)| {
            let (name, host) = (member.name.as_str(), member.host.as_str());
            let serves = wait_serving(self.plan, workload, member, self.planner.readiness_timeout);
            let serves = serves.or_else(|| {
                watch_uptime(self.plan, workload, member, self.planner.readiness_timeout)
            });
            let instance = (workload, member);
            let set_up = set_up(
                &Hosts,
                self.plan,
                host,
                instance,
                self.planner.readiness_timeout,
            );
            let ready = wait_ready(self.plan, host, &[name], ANY_READY_KIND);
            let waits = [serves, set_up, ready].into_iter().flatten();
            let put_back = drain::undrain(&Hosts, self.plan, &[member], self.planner.down_hosts);
            Step::new(
                Action::Resume(Subject::of(workload, member)),
                waits.chain(put_back).collect(),
            )
        });
        let steps: Vec<Step> = steps.collect();
        self.stages.push(Stage::of(steps));
    }

    /// The lines that let members of a host into a group which ran without them. One that has a container has joined, and may have data.
    fn join_commands(&self, members: &[Restart<'_>]) -> Vec<String> {
        if members.iter().any(|one| one.is_running) {
            return Vec::new();
        }
        let new = members.iter().filter(|one| {
            let facts = self.hosts.get(one.host());
            let has_list = self
                .change
                .lists
                .iter()
                .any(|list| list.group.name == one.workload.name);
            !has_list && !facts.is_some_and(|facts| facts.has_container(one.name()))
        });
        let joins = new.filter_map(
            |&Restart {
                 workload, member, ..
             }| {
                let before = self.change.deployed_record.member_count(workload);
                let is_new = before > 0 && usize::try_from(member.index).ok()? > before;
                let joining = match is_new {
                    true => workload.membership.admit.get(&member.name),
                    false => workload
                        .membership
                        .readmit
                        .get(&member.name)
                        .filter(|_| self.change.empty_members.contains(member.name.as_str())),
                };
                membership::join_commands(self.plan, member, joining?)
            },
        );
        joins.flatten().collect()
    }

    /// A component that watches others can pass its check only at the end.
    fn await_health(&mut self, component: &Name) {
        self.add((!checks_other_components(self.plan, component)).then(|| health_gate(component)));
    }

    fn add_single_step(&mut self, action: Action, lines: Vec<String>) {
        self.stages.push(Stage::single_step(action, lines));
    }

    /// What `--remove-orphans` does on a host to members without data. Those with data have stages of their own before it.
    fn orphan_removals(&self, host: &str) -> Vec<Subject> {
        let containers = self
            .hosts
            .get(host)
            .into_iter()
            .flat_map(|facts| &facts.containers);
        let orphans = containers.filter_map(|made| {
            let to = Instance::new(&made.container.service, host);
            let group = group_of(self.plan, &to.member, host)?;
            let is_described = group
                .members
                .iter()
                .any(|one| one.host.as_str() == host && one.name.as_str() == to.member);
            (!is_described && group.volumes.is_empty()).then(|| Subject::new(group, to))
        });
        orphans.collect()
    }

    pub(super) fn verify(&mut self) {
        for component in self.components_with_batch(Update::Configure) {
            self.await_health(component);
        }
        let restarted = self.components_with_batch(Update::Restart).into_iter();
        let watchers = restarted.filter(|component| checks_other_components(self.plan, component));
        self.stages.push(Stage::of(
            watchers.flat_map(|own| health_gate(own).steps).collect(),
        ));
        // The last moment at which the hosts have the former files.
        for own in self
            .released_instances
            .chunk_by(|one, next| one.workload.component == next.workload.component)
        {
            let stage = self
                .rolling_restart(&own[0].workload.component)
                .crash_check_stage(own, false);
            self.stages.push(stage);
        }
    }

    pub(super) fn finish(&mut self) {
        let verifications = certificates::verification_commands(
            self.plan,
            &self.observed.by_name(),
            self.planner.secrets,
        );
        let steps = self.hosts.iter().map(|(host, facts)| {
            let mut lines = Vec::from_iter(self.runtime.install(host));
            let is_left = |name: &str| {
                self.plan.members().all(|(_, member)| {
                    member.name.as_str() != name || member.host.as_str() != *host
                })
            };
            if facts
                .containers
                .iter()
                .any(|made| is_left(&made.container.service))
            {
                lines.push(Hosts::finish_change(self.plan, host));
            }
            // Docker may not know yet what their own checks have said.
            let started = self.started_members.get(*host).into_iter().flatten();
            let started: Vec<&str> = started.map(String::as_str).collect();
            let waits = Vec::from_iter(wait_ready(self.plan, host, &started, ANY_READY_KIND));
            lines.extend(
                match self
                    .released_instances
                    .iter()
                    .find(|one| one.host() == *host)
                {
                    Some(released) => self.runtime.batch_calls(released, Vec::new(), waits),
                    None => waits,
                },
            );
            // Before `done`, so that the next rollout repeats a renewal that failed.
            lines.extend(verifications.get(*host).into_iter().flatten().cloned());
            lines.push(Hosts::run_rollout_step(self.plan, host, "done"));
            Step::new(
                Action::Finish(host.to_string(), self.orphan_removals(host)),
                lines,
            )
        });
        let steps = steps.collect();
        self.stages.push(Stage::of(steps));
    }
}

/// A plan that grows phase by phase.
pub(super) struct Builder<'a> {
    pub(super) planner: &'a Planner<'a>,
    pub(super) plan: &'a Plan,
    pub(super) observed: &'a Observed,
    pub(super) change: &'a Change<'a>,
    pub(super) roles: &'a Roles,
    pub(super) moving: MovePlanner<'a, 'a>,
    /// The hosts that get files, also those on which no member changes.
    pub(super) hosts: FactsByHost<'a>,
    pub(super) runtime: HostsRuntime<'a>,
    /// By component.
    pub(super) join_stages: BTreeMap<Name, JoinStages>,
    pub(super) migrations: Migrations<'a>,
    pub(super) stages: Vec<Stage>,
    /// The number of stages that change nothing yet.
    pub(super) preparation_stage_count: usize,
    /// The components that have had a turn.
    pub(super) updated_components: BTreeSet<&'a Name>,
    /// The members that restart, by host.
    pub(super) started_members: BTreeMap<String, Vec<String>>,
    pub(super) empty_starts: Vec<EmptyStart<'a>>,
    /// The instances that get a new version.
    pub(super) released_instances: Vec<Restart<'a>>,
}
