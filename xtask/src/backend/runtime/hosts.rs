//! Hosts with Docker Compose, by ssh.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use lurus_spec::plan::{Act, Plan};
use lurus_spec::targets::Target;
use lurus_spec::targets::compose::FILL_SECRETS;
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::docker::{
    goal, keeps_up, passes, ready, serves, set_up, stays_up, twice, with_container,
};
use super::{PATIENCE, Runtime, start_limit};
use super::{Readiness, Unready};
use crate::step::{Reason, Restart};
use crate::system::remote::Root;

pub(crate) struct OnHosts<'p> {
    plan: &'p Plan,
    /// How many seconds an instance may take to pass its readiness check.
    patience: Option<u64>,
    /// The hosts that are left out because they are down.
    without: Vec<String>,
    /// The hosts for which a line installs the files of this rollout.
    installed: Mutex<BTreeSet<String>>,
    /// The instances that run without serving.
    pub(crate) unready: Unready,
    /// The words of `log-in-as` before the members, if those that get new secrets use a temporary login.
    pub(crate) temporary_login: Option<String>,
}

impl<'p> OnHosts<'p> {
    pub(crate) fn new(plan: &'p Plan, patience: Option<u64>) -> Self {
        let installed = Mutex::default();
        Self {
            plan,
            patience,
            without: Vec::new(),
            installed,
            unready: Unready::new(),
            temporary_login: None,
        }
    }

    /// The same, while these hosts are down.
    pub(crate) fn without(self, hosts: &[String]) -> Self {
        let without = hosts.to_vec();
        Self { without, ..self }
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
        is_first.then(|| Hosts::roll(self.plan, host, "take"))
    }
}

impl Runtime for OnHosts<'_> {
    fn plan(&self) -> &Plan {
        self.plan
    }

    fn target(&self) -> &'static dyn Target {
        &Hosts
    }

    fn deliver(&self, host: &str, reason: Reason) -> Vec<String> {
        match reason {
            Reason::Changed | Reason::Forced | Reason::Replacement => {
                self.install(host).into_iter().collect()
            }
            // The whole folder could have other changes, or lack the certificates that are on the host.
            Reason::Secrets => {
                let mut own = self
                    .plan
                    .members()
                    .filter(|(_, member)| member.host.as_str() == host);
                let mut lines = vec![Hosts::put(self.plan, host, ".env")];
                if own.any(|(workload, _)| !workload.file_secrets.is_empty()) {
                    let script = format!("{}/{FILL_SECRETS}", Hosts::folder(self.plan));
                    lines.push(Root(host).run(&["sh", &script]));
                }
                lines
            }
            // All members get them before the first one reads them.
            Reason::Certificates | Reason::ExpiredCertificates => Vec::new(),
            Reason::Requested => Vec::new(),
        }
    }

    fn restart(&self, members: &[Restart<'_>]) -> Vec<String> {
        let plan = self.plan;
        let mut members: Vec<&Restart<'_>> = with_container(members).collect();
        members.sort_by_key(|one| one.reason == Reason::Forced);
        let alike = members.chunk_by(|one, next| one.reason == next.reason);
        let lines = alike.flat_map(|alike| {
            let names: Vec<&str> = alike.iter().map(|one| one.name()).collect();
            let (host, names) = (alike[0].host(), names.join(" "));
            match alike[0].reason {
                Reason::Changed => vec![Hosts::up(plan, host, &names)],
                Reason::Forced => vec![Hosts::renew(plan, host, &names)],
                Reason::Replacement => vec![Hosts::exchange(plan, host, &names)],
                Reason::Secrets if let Some(login) = &self.temporary_login => {
                    let script = format!("{}/rollout.sh", Hosts::folder(plan));
                    let words = ["sh", &script, "log-in-as"]
                        .into_iter()
                        .chain(login.split(' '))
                        .chain(names.split(' '));
                    vec![twice(&Root(host).run(&Vec::from_iter(words)))]
                }
                Reason::Secrets => vec![twice(&Hosts::up(plan, host, &names))],
                Reason::Requested | Reason::Certificates | Reason::ExpiredCertificates => {
                    let restart =
                        |one: &&Restart<'_>| Hosts.command(plan, one.member, &Act::Restart);
                    alike.iter().filter_map(restart).collect()
                }
            }
        });
        lines.collect()
    }

    fn together(
        &self,
        released: &Restart<'_>,
        changes: Vec<String>,
        waits: Vec<String>,
    ) -> Vec<String> {
        let seconds = start_limit(released.workload, self.patience).to_string();
        let mut words = vec!["on_host", released.host(), &seconds];
        words.extend(changes.iter().map(String::as_str));
        words.push("--");
        words.extend(waits.iter().map(String::as_str));
        vec![quoted(&words)]
    }

    fn revert(&self, one: &Restart<'_>) -> Vec<String> {
        let (plan, host) = (self.plan, one.host());
        let revert = Hosts::roll(plan, host, &format!("revert {}", one.name()));
        // The new check may be what is wrong with the release. COMPAT(0.2.0): the former files may have none.
        let check = Hosts::gate(one.workload, one.member).map(|[_, new]| {
            let either = format!("{} || {new}", Hosts::passes_former_check(plan, one.member));
            // A short limit is meant for the new version. Giving up on the former one would leave the instance drained.
            let seconds = start_limit(one.workload, self.patience).max(PATIENCE);
            passes(plan, host, one.member, seconds, ["become ready", &either])
        });
        std::iter::once(revert).chain(check).collect()
    }

    fn docker_host<'p>(&self, one: &Restart<'p>) -> Option<&'p str> {
        Some(one.host())
    }

    fn patience(&self) -> Option<u64> {
        self.patience
    }

    fn readiness(&self, member: &str) -> Readiness {
        let found = self.unready.get(member).copied();
        found.unwrap_or(Readiness::Ready)
    }

    fn down_hosts(&self) -> &[String] {
        &self.without
    }

    fn wait(&self, members: &[Restart<'_>]) -> Vec<String> {
        let plan = self.plan;
        let own: Vec<&Restart<'_>> = with_container(members).collect();
        let is_new = own.iter().all(|one| !one.is_running);
        let has_data = own.iter().any(|one| !one.workload.volumes.is_empty());
        let (mut lines, mut slow) = (Vec::new(), Vec::new());
        for one in own {
            lines.extend(serves(plan, one.workload, one.member, self.patience));
            let instance = (one.workload, one.member);
            lines.extend(set_up(&Hosts, plan, one.host(), instance, self.patience));
            lines.extend(stays_up(plan, one.host(), one, self.patience));
            if !one.is_running && one.reason == Reason::Changed {
                lines.extend(keeps_up(plan, one.workload, one.member, self.patience));
            }
            // Docker runs a health check only every few seconds. Clients need that time to find a member without data again, but
            // those of a store are safe by its own check.
            let health = one.workload.health.as_ref().filter(|_| is_new || has_data);
            let asks = health.and_then(|health| Hosts.asks(plan, one.member, &health.command));
            match asks.zip(ready(plan, one.host(), &[one.name()], goal(one))) {
                Some((asks, ready)) => {
                    lines.push(format!("{} || {ready}", quoted(&["soon", &asks])))
                }
                None => slow.push(one),
            }
        }
        for alike in slow.chunk_by(|one, next| goal(one) == goal(next)) {
            let names: Vec<&str> = alike.iter().map(|one| one.name()).collect();
            lines.extend(ready(plan, alike[0].host(), &names, goal(alike[0])));
        }
        lines
    }
}
