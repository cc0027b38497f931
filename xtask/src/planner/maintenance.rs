//! Takes a host out of service, reboots it, and puts it back.
//!
//! In: a cluster, and what its hosts [answer](state). Out: stages. Every stage may be repeated, and the hosts remember how far a command
//! has come, so running it again resumes it.

pub(crate) mod state;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lurus_spec::plan::{Kind, Member, Plan, Workload};

use self::state::HostState;
use crate::backend::host::HostSteps;
use crate::backend::runtime::Runtime;
use crate::planner::fail_back::fail_back_stage;
use crate::planner::restart::failed_switchover_note;
use crate::safety::{Risk, Waivers, cluster_health_gate};
use crate::step::{Action, DowntimePurpose, LeaderWatch, Stage, Step, Subject};
use crate::system::target::On;

/// What is known of a cluster before one of its hosts is taken out.
pub(crate) struct Maintenance<'a> {
    pub(crate) runtime: &'a dyn Runtime,
    pub(crate) on: On,
    /// The primaries and leaders.
    pub(crate) leaders: BTreeSet<String>,
    pub(crate) waivers: Waivers,
    /// Whether a host installs its updates before it reboots.
    pub(crate) installs_updates: bool,
}

impl Maintenance<'_> {
    /// Reboots these hosts one at a time: first one that is out already, and last the one that leads the most, so that a primary moves
    /// only once.
    pub(crate) fn reboot_stages(&self, hosts: &[&HostState]) -> Vec<Stage> {
        let mut pending_hosts = hosts.to_vec();
        pending_hosts.retain(|host| host.out_of_service.is_some() || !host.has_rebooted());
        pending_hosts
            .sort_by_key(|host| (host.out_of_service.is_none(), self.primaries_on(host).len()));
        let remember = pending_hosts.iter().filter(|host| !host.has_rebooted());
        let remember = remember.map(|host| self.backend(host).mark_for_reboot());
        // They come before any host is taken out, so that a broken package source costs no downtime.
        let downloads = pending_hosts.iter().filter(|_| self.installs_updates);
        let downloads = downloads.map(|host| self.backend(host).download_updates());
        let mut stages = vec![
            Stage::of(downloads.collect()),
            Stage::of(remember.collect()),
        ];
        for (at, host) in pending_hosts.iter().enumerate() {
            if host.out_of_service == Some(DowntimePurpose::Maintenance) {
                stages.extend(self.reboot(host));
                continue;
            }
            if at > 0 {
                stages.push(self.settle_stage());
            }
            if !host.has_rebooted() {
                stages.extend(self.drain(host, DowntimePurpose::Reboot));
                stages.extend(self.reboot(host));
            }
            stages.push(
                self.backend(host)
                    .undrain(DowntimePurpose::Reboot)
                    .into_stage(),
            );
            stages.push(cluster_health_gate());
            stages.push(fail_back_stage(self.runtime, &self.members(host)));
        }
        let forget = hosts
            .iter()
            .map(|host| self.backend(host).clear_reboot_mark());
        stages.push(Stage::of(forget.collect()));
        stages.retain(|stage| !stage.is_empty());
        stages
    }

    /// Takes a host out until somebody ends its maintenance.
    pub(crate) fn begin(&self, host: &HostState) -> Vec<Stage> {
        let mut stages = self.drain(host, DowntimePurpose::Maintenance);
        stages.retain(|stage| !stage.is_empty());
        stages
    }

    /// Puts a host back, and abandons its reboot. The checks can pass only if all other hosts are in service.
    pub(crate) fn end(&self, host: &HostState, is_last: bool) -> Vec<Stage> {
        let mut stages = vec![
            self.backend(host)
                .undrain(DowntimePurpose::Maintenance)
                .into_stage(),
        ];
        if is_last {
            stages.extend([
                cluster_health_gate(),
                fail_back_stage(self.runtime, &self.members(host)),
            ]);
        }
        stages.retain(|stage| !stage.is_empty());
        stages
    }

    fn backend<'s>(&'s self, host: &'s HostState) -> HostSteps<'s> {
        HostSteps {
            runtime: self.runtime,
            target: self.on,
            name: &host.name,
            members: self.members(host),
        }
    }

    fn drain(&self, host: &HostState, purpose: DowntimePurpose) -> Vec<Stage> {
        let backend = self.backend(host);
        let fact = format!("tasks that run on {} are cut off", host.name);
        let waiver = self.waivers.waiver_note(Risk::RunningTask, &fact);
        let mut first = backend.drain(purpose, waiver.is_none()).into_stage();
        first.notes = host.warnings.iter().cloned().chain(waiver).collect();
        let mut last = backend.stop().into_stage();
        last.notes = self.virtual_ip_notes(host);
        [vec![first], self.switchover_stages(host), vec![last]].concat()
    }

    fn reboot(&self, host: &HostState) -> Vec<Stage> {
        let backend = self.backend(host);
        let update = self.installs_updates.then(|| backend.install_updates());
        Vec::from_iter(
            update
                .into_iter()
                .chain([backend.reboot()])
                .map(Step::into_stage),
        )
    }

    /// A connection cannot follow its address to another host, so draining does not save it.
    fn virtual_ip_notes(&self, host: &HostState) -> Vec<String> {
        let members = self.members(host);
        let addresses = self.plan().floating_ips.iter();
        let addresses = addresses
            .filter(|address| members.iter().any(|(group, _)| group.name == address.group));
        let note = |ip| {
            format!(
                "if {} has the virtual IP {ip}, its open connections are cut",
                host.name
            )
        };
        addresses.map(|address| note(address.ip)).collect()
    }

    /// A stage for each component that may have a leader on this host. Leaders may have moved by then, so each member is asked again.
    fn switchover_stages(&self, host: &HostState) -> Vec<Stage> {
        let (target, plan) = (self.runtime.target(), self.plan());
        let (members, led) = (self.members(host), self.primaries_on(host));
        let stages = plan.order.iter().map(|start_step| {
            let component = &start_step.component;
            let component_members = members
                .iter()
                .filter(|(group, _)| &group.component == component);
            // On a host that is out already, the others may not run.
            let component_members = component_members.filter(|(_, one)| {
                host.out_of_service.is_none() || self.leaders.contains(one.name.as_str())
            });
            let members = component_members
                .clone()
                .filter(|(group, _)| group.switchover.is_some());
            let members = members
                .map(|(group, one)| Subject::of(group, one))
                .collect();
            let action = Action::MovePrimaries(host.name.clone(), component.to_string(), members);
            let lines = component_members.filter_map(|(group, one)| {
                target.query_command(plan, one, group.switchover.as_ref()?)
            });
            let waiver = failed_switchover_note(self.waivers, component);
            let lines = lines.map(|line| match waiver {
                Some(_) => format!("{line} || true"),
                None => line,
            });
            Stage {
                leader_watch: LeaderWatch::of(
                    target,
                    plan,
                    component,
                    led.contains(component.as_str()),
                ),
                notes: Vec::from_iter(waiver.clone()),
                ..Stage::single_step(action, lines.collect())
            }
        });
        stages.collect()
    }

    fn settle_stage(&self) -> Stage {
        let settles = self
            .plan()
            .workloads
            .iter()
            .map(|group| group.settle_time.as_secs());
        let seconds = settles.max().filter(|seconds| *seconds > 0);
        let lines = seconds.map(|seconds| format!("sleep {seconds}"));
        Step::new(Action::CatchUp, Vec::from_iter(lines)).into_stage()
    }

    fn plan(&self) -> &Plan {
        self.runtime.plan()
    }

    /// The members that run on a host until they are stopped.
    fn members(&self, host: &HostState) -> Vec<(&Workload, &Member)> {
        let members = self.plan().members();
        let own = members
            .filter(|(group, one)| group.kind == Kind::Service && one.host.as_str() == host.name);
        own.filter(|(_, one)| self.on == On::K3s || host.containers.contains(one.name.as_str()))
            .collect()
    }

    /// The components that a member on this host leads.
    fn primaries_on(&self, host: &HostState) -> BTreeSet<&str> {
        let members = self.members(host).into_iter();
        let leaders = members.filter(|(_, one)| self.leaders.contains(one.name.as_str()));
        leaders.map(|(group, _)| group.component.as_str()).collect()
    }
}
