//! The steps that take a host out of service, reboot it, and put it back.

use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::drain;
use super::runtime::{Runtime, restart_time};
use crate::step::{Action, DowntimePurpose, Restart, RestartReason, Step, Subject};
use crate::system::remote::Root;
use crate::system::target::On;

const MARKS: &str = include_str!("marks.sh");

/// The kernel writes a new value here at each boot.
pub(crate) const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

pub(crate) struct HostSteps<'a> {
    pub(crate) runtime: &'a dyn Runtime,
    pub(crate) target: On,
    pub(crate) name: &'a str,
    /// The members that run there until they are stopped.
    pub(crate) members: Vec<(&'a Workload, &'a Member)>,
}

impl HostSteps<'_> {
    pub(crate) fn mark_for_reboot(&self) -> Step {
        let mark = Hosts::reboot_marker(self.plan());
        let line = Root(self.name).script(MARKS, &["remember_boot", &mark]);
        Step::new(Action::MarkForReboot(self.name.to_owned()), vec![line])
    }

    pub(crate) fn clear_reboot_mark(&self) -> Step {
        let line = Root(self.name).run(&["rm", "-f", &Hosts::reboot_marker(self.plan())]);
        Step::new(Action::Unmark(self.name.to_owned()), vec![line])
    }

    pub(crate) fn drain(&self, purpose: DowntimePurpose, awaits_tasks: bool) -> Step {
        let (plan, name) = (self.plan(), self.name);
        let mark = Hosts::maintenance_marker(plan);
        let mut lines = vec![Root(name).script(MARKS, &["take_out", &mark, purpose.as_str()])];
        if self.target == On::K3s {
            lines.push(format!("kubectl cordon {name}"));
        } else if awaits_tasks {
            let project = format!(
                "label=com.docker.compose.project={}",
                plan.identity().project()
            );
            let one_off = "label=com.docker.compose.oneoff=True";
            let runs = Root(name).run(&[
                "docker",
                "ps",
                "-f",
                &project,
                "-f",
                one_off,
                "--format",
                "{{.Names}}",
            ]);
            let runs = wait_until_empty(&format!("the runs on {name} to end"), 900, &runs);
            lines.push(runs);
        }
        Step::new(Action::TakeOut(name.to_owned(), purpose), lines)
    }

    pub(crate) fn stop(&self) -> Step {
        let lines = match self.target {
            On::K3s => self.evict_pods(),
            On::Hosts | On::Local => self.stop_containers(),
        };
        let action = Action::StopHost(self.name.to_owned(), Subject::all(&self.members));
        self.with_member_timeout(Step::new(action, lines))
    }

    fn evict_pods(&self) -> Vec<String> {
        let (plan, name) = (self.plan(), self.name);
        let drain = format!(
            "kubectl drain {name} --ignore-daemonsets --delete-emptydir-data --timeout=15m"
        );
        // A disruption budget lets one member of a group go, but a host may have several, as of a Redis Cluster. The
        // checks have shown that the others are healthy. Other people's pods keep their budgets.
        let selector = format!(
            "app.kubernetes.io/managed-by={},app.kubernetes.io/instance={}",
            plan.identity().label_prefix(),
            plan.cluster
        );
        vec![
            format!("{drain} --disable-eviction --pod-selector {selector}"),
            drain,
        ]
    }

    /// The lines that stop what runs on a Docker host, clients before their stores. A shutdown would not wait for the containers.
    fn stop_containers(&self) -> Vec<String> {
        let (plan, members) = (self.plan(), &self.members);
        let all: Vec<&Member> = members.iter().map(|(_, member)| *member).collect();
        let mut lines = self.systemd_lines("stop");
        lines.extend(drain::drain(
            self.runtime.target(),
            plan,
            &all,
            self.runtime.down_hosts(),
        ));
        let (edges, others) = self.waves();
        lines.extend(self.docker("stop", &edges));
        for start_step in plan.order.iter().rev() {
            let mut own = others.clone();
            own.retain(|one| one.workload.component == start_step.component);
            lines.extend(self.docker("stop", &own));
        }
        lines
    }

    pub(crate) fn download_updates(&self) -> Step {
        self.update(Action::DownloadUpdates(self.name.to_owned()), "download")
    }

    pub(crate) fn install_updates(&self) -> Step {
        self.update(Action::InstallUpdates(self.name.to_owned()), "install")
    }

    fn update(&self, action: Action, word: &str) -> Step {
        let log = format!("/var/log/{}-update.log", self.plan().identity().project());
        let line = Root(self.name).script(include_str!("update.sh"), &[word, &log]);
        Step::new(action, vec![line])
    }

    /// The exit code of ssh does not tell whether a host has rebooted. Its boot ID does.
    pub(crate) fn reboot(&self) -> Step {
        let (name, mark) = (self.name, Hosts::reboot_marker(self.plan()));
        let line = Root(name).script(MARKS, &["reboot_once", &mark]);
        let lines = vec![
            format!("{line} || [ $? = 255 ]"),
            wait_until_empty(&format!("{name} to boot"), 1800, &line),
        ];
        Step::new(Action::Reboot(name.to_string()), lines)
    }

    pub(crate) fn undrain(&self, ends: DowntimePurpose) -> Step {
        let (plan, name) = (self.plan(), self.name);
        let mut lines = Vec::new();
        if self.target == On::K3s {
            let ready = r#"{.status.conditions[?(@.type=="Ready")].status}"#;
            // The status from before the reboot lasts for a while.
            let node = format!(
                "kubectl get node {name} -o 'jsonpath={{.status.nodeInfo.bootID}} {ready}' | grep -vx \"$(ssh {name} cat {BOOT_ID}) True\""
            );
            let pods = format!(
                "kubectl -n {} get pods --field-selector status.phase!=Succeeded,status.phase!=Failed -o 'jsonpath={{range .items[*]}}{{.metadata.name}} {ready}{{\"\\n\"}}{{end}}' | grep -v ' True$'",
                plan.identity().project()
            );
            lines.push(wait_until_empty(&format!("{name} to be ready"), 900, &node));
            lines.push(format!("kubectl uncordon {name}"));
            lines.push(wait_until_empty("all pods to be ready", 900, &pods));
        } else {
            let (edges, others) = self.waves();
            for wave in [&others, &edges] {
                lines.extend(self.docker("start", wave));
                lines.extend(self.runtime.wait(wave));
            }
            let all: Vec<&Member> = edges.iter().chain(&others).map(|one| one.member).collect();
            lines.extend(drain::undrain(
                self.runtime.target(),
                plan,
                &all,
                self.runtime.down_hosts(),
            ));
            lines.extend(self.systemd_lines("start"));
        }
        lines.push(Root(name).run(&["rm", "-f", &Hosts::maintenance_marker(plan)]));
        if ends == DowntimePurpose::Maintenance {
            lines.extend(self.clear_reboot_mark().lines);
        }
        let action = Action::PutBack(name.to_owned(), Subject::all(&self.members), ends);
        self.with_member_timeout(Step::new(action, lines))
    }

    /// The edges of a host, which stop first and start last, and its other members. An edge's exporter exits without it, so it counts too.
    fn waves(&self) -> (Vec<Restart<'_>>, Vec<Restart<'_>>) {
        let members = self.members.iter().map(|(workload, member)| Restart {
            workload,
            member,
            reason: RestartReason::Requested,
            is_running: false,
        });
        let edges = self
            .plan()
            .workloads
            .iter()
            .filter(|group| group.draining.is_some());
        let edges: Vec<_> = edges.map(|group| &group.component).collect();
        members.partition(|one| edges.contains(&&one.workload.component))
    }

    /// Not Compose, which would also apply the files of an unfinished rollout.
    fn docker(&self, verb: &str, members: &[Restart<'_>]) -> Option<String> {
        let project = self.plan().identity().project();
        let containers = members
            .iter()
            .map(|one| format!("{project}-{}-1", one.name()));
        let containers = Vec::from_iter(containers);
        let args = ["docker", verb]
            .into_iter()
            .chain(containers.iter().map(String::as_str));
        (!members.is_empty()).then(|| Root(self.name).run(&Vec::from_iter(args)))
    }

    /// The lines for the programs that run on a host itself, such as the holder of a virtual IP.
    fn systemd_lines(&self, verb: &str) -> Vec<String> {
        let services = self.plan().host_services.iter();
        let host_services = services.filter(|service| service.member.host.as_str() == self.name);
        host_services
            .map(|service| Root(self.name).run(&["systemctl", verb, service.unit]))
            .collect()
    }

    fn with_member_timeout(&self, step: Step) -> Step {
        let members = self.members.iter();
        members.fold(step, |step, (group, _)| {
            step.with_extra_time(restart_time(group, None))
        })
    }

    fn plan(&self) -> &Plan {
        self.runtime.plan()
    }
}

/// The line that repeats a command until it prints nothing.
pub(crate) fn wait_until_empty(what: &str, seconds: u32, line: &str) -> String {
    shell_line(&["awaits", what, &seconds.to_string(), line])
}
