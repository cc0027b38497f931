//! Hosts with Docker Compose, by ssh.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use lurus_spec::plan::{MemberAction, Plan};
use lurus_spec::targets::Target;
use lurus_spec::targets::compose::FILL_SECRETS_SCRIPT;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::docker::{
    members_with_container, ready_kinds, set_up, wait_for_check, wait_ready, wait_serving,
    watch_release_uptime, watch_uptime, with_retry,
};
use super::{READINESS_TIMEOUT, Runtime, start_timeout};
use super::{Readiness, Unready};
use crate::step::{Restart, RestartReason};
use crate::system::remote::Root;

pub(crate) struct HostsRuntime<'p> {
    plan: &'p Plan,
    /// How many seconds an instance may take to pass its readiness check.
    timeout: Option<u64>,
    /// The hosts that are left out because they are down.
    down_hosts: Vec<String>,
    /// The hosts for which a line installs the files of this rollout.
    installed: Mutex<BTreeSet<String>>,
    /// The instances that run without serving.
    pub(crate) unready: Unready,
    /// The words of `log-in-as` before the members, if those that get new secrets use a temporary login.
    pub(crate) temporary_login: Option<String>,
}

impl<'p> HostsRuntime<'p> {
    pub(crate) fn new(plan: &'p Plan, timeout: Option<u64>) -> Self {
        let installed = Mutex::default();
        Self {
            plan,
            timeout,
            down_hosts: Vec::new(),
            installed,
            unready: Unready::new(),
            temporary_login: None,
        }
    }

    /// The same, while these hosts are down.
    pub(crate) fn without_hosts(self, hosts: &[String]) -> Self {
        let down_hosts = hosts.to_vec();
        Self { down_hosts, ..self }
    }

    /// Whether a line so far installs the files of this rollout on a host.
    pub(crate) fn has_installed(&self, host: &str) -> bool {
        let installed = self.installed.lock();
        installed
            .unwrap_or_else(PoisonError::into_inner)
            .contains(host)
    }

    /// The line that installs the files that a rollout has sent to a host; `None` after the first call for that host.
    pub(crate) fn install(&self, host: &str) -> Option<String> {
        let mut installed = self
            .installed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let is_first = installed.insert(host.to_owned());
        is_first.then(|| Hosts::run_rollout_step(self.plan, host, "take"))
    }
}

impl Runtime for HostsRuntime<'_> {
    fn plan(&self) -> &Plan {
        self.plan
    }

    fn target(&self) -> &'static dyn Target {
        &Hosts
    }

    fn deliver_files(&self, host: &str, reason: RestartReason) -> Vec<String> {
        match reason {
            RestartReason::Changed | RestartReason::Forced | RestartReason::Replacement => {
                self.install(host).into_iter().collect()
            }
            // The whole folder could have other changes, or lack the certificates that are on the host.
            RestartReason::Secrets => {
                let mut members = self
                    .plan
                    .members()
                    .filter(|(_, member)| member.host.as_str() == host);
                let mut lines = vec![Hosts::upload(self.plan, host, ".env")];
                if members.any(|(workload, _)| !workload.file_secrets.is_empty()) {
                    let script = format!("{}/{FILL_SECRETS_SCRIPT}", Hosts::folder(self.plan));
                    lines.push(Root(host).run(&["sh", &script]));
                }
                lines
            }
            // All members get them before the first one reads them.
            RestartReason::Certificates | RestartReason::ExpiredCertificates => Vec::new(),
            RestartReason::Requested => Vec::new(),
        }
    }

    fn restart(&self, members: &[Restart<'_>]) -> Vec<String> {
        let plan = self.plan;
        let mut members: Vec<&Restart<'_>> = members_with_container(members).collect();
        members.sort_by_key(|one| one.reason == RestartReason::Forced);
        let alike = members.chunk_by(|one, next| one.reason == next.reason);
        let lines = alike.flat_map(|alike| {
            let names: Vec<&str> = alike.iter().map(|one| one.name()).collect();
            let (host, names) = (alike[0].host(), names.join(" "));
            match alike[0].reason {
                RestartReason::Changed => vec![Hosts::up(plan, host, &names)],
                RestartReason::Forced => vec![Hosts::force_recreate(plan, host, &names)],
                RestartReason::Replacement => vec![Hosts::up_removing_orphans(plan, host, &names)],
                RestartReason::Secrets if let Some(login) = &self.temporary_login => {
                    let script = format!("{}/rollout.sh", Hosts::folder(plan));
                    let args = ["sh", &script, "log-in-as"]
                        .into_iter()
                        .chain(login.split(' '))
                        .chain(names.split(' '));
                    vec![with_retry(&Root(host).run(&Vec::from_iter(args)))]
                }
                RestartReason::Secrets => vec![with_retry(&Hosts::up(plan, host, &names))],
                RestartReason::Requested
                | RestartReason::Certificates
                | RestartReason::ExpiredCertificates => {
                    let restart = |one: &&Restart<'_>| {
                        Hosts.command(plan, one.member, &MemberAction::Restart)
                    };
                    alike.iter().filter_map(restart).collect()
                }
            }
        });
        lines.collect()
    }

    fn batch_calls(
        &self,
        released: &Restart<'_>,
        changes: Vec<String>,
        waits: Vec<String>,
    ) -> Vec<String> {
        let seconds = start_timeout(released.workload, self.timeout).to_string();
        let mut args = vec!["on_host", released.host(), &seconds];
        args.extend(changes.iter().map(String::as_str));
        args.push("--");
        args.extend(waits.iter().map(String::as_str));
        vec![shell_line(&args)]
    }

    fn revert(&self, one: &Restart<'_>) -> Vec<String> {
        let (plan, host) = (self.plan, one.host());
        let revert = Hosts::run_rollout_step(plan, host, &format!("revert {}", one.name()));
        // The new check may be what is wrong with the release. COMPAT(0.2.0): the former files may have none.
        let check = Hosts::readiness_gate(one.workload, one.member).map(|[_, new]| {
            let either = format!(
                "{} || {new}",
                Hosts::passes_previous_check(plan, one.member)
            );
            // A short limit is meant for the new version. Giving up on the former one would leave the instance drained.
            let seconds = start_timeout(one.workload, self.timeout).max(READINESS_TIMEOUT);
            wait_for_check(plan, host, one.member, seconds, ["become ready", &either])
        });
        std::iter::once(revert).chain(check).collect()
    }

    fn docker_host<'p>(&self, one: &Restart<'p>) -> Option<&'p str> {
        Some(one.host())
    }

    fn timeout(&self) -> Option<u64> {
        self.timeout
    }

    fn readiness(&self, member: &str) -> Readiness {
        let found = self.unready.get(member).copied();
        found.unwrap_or(Readiness::Ready)
    }

    fn down_hosts(&self) -> &[String] {
        &self.down_hosts
    }

    fn wait(&self, members: &[Restart<'_>]) -> Vec<String> {
        let plan = self.plan;
        let item: Vec<&Restart<'_>> = members_with_container(members).collect();
        let is_new = item.iter().all(|one| !one.is_running);
        let has_data = item.iter().any(|one| !one.workload.volumes.is_empty());
        let (mut lines, mut slow) = (Vec::new(), Vec::new());
        for one in item {
            lines.extend(wait_serving(plan, one.workload, one.member, self.timeout));
            let instance = (one.workload, one.member);
            lines.extend(set_up(&Hosts, plan, one.host(), instance, self.timeout));
            lines.extend(watch_release_uptime(plan, one.host(), one, self.timeout));
            if !one.is_running && one.reason == RestartReason::Changed {
                lines.extend(watch_uptime(plan, one.workload, one.member, self.timeout));
            }
            // Docker runs a health check only every few seconds. Clients need that time to find a member without data again, but
            // those of a store are safe by its own check.
            let health = one.workload.health.as_ref().filter(|_| is_new || has_data);
            let asks =
                health.and_then(|health| Hosts.query_command(plan, one.member, &health.command));
            match asks.zip(wait_ready(
                plan,
                one.host(),
                &[one.name()],
                ready_kinds(one),
            )) {
                Some((asks, ready)) => {
                    lines.push(format!("{} || {ready}", shell_line(&["soon", &asks])))
                }
                None => slow.push(one),
            }
        }
        for alike in slow.chunk_by(|one, next| ready_kinds(one) == ready_kinds(next)) {
            let names: Vec<&str> = alike.iter().map(|one| one.name()).collect();
            lines.extend(wait_ready(
                plan,
                alike[0].host(),
                &names,
                ready_kinds(alike[0]),
            ));
        }
        lines
    }
}
