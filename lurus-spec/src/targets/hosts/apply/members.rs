//! The lines that describe a host's members to `members.sh`.

use super::{Scripts, is_store, shell_block, shell_conditional};
use crate::file_tree::{FileTree, Impact};
use crate::plan::{Content, Cost, Kind, Member, Tls, Workload};
use crate::targets::compose::is_compose_file;
use crate::targets::hosts::machine::Machine;
use crate::targets::hosts::{readiness, task};
use crate::targets::{dockerfile, shell};

impl Scripts<'_> {
    pub(super) fn members(&self, machine: &Machine<'_>, files: &FileTree) -> Vec<String> {
        let mut lines = Vec::new();
        for start_step in &self.plan.order {
            let members = machine.members.iter();
            for (workload, member) in
                members.filter(|(own, _)| own.component == start_step.component)
            {
                lines.extend(self.properties(workload, member));
                let [drain, undrain] = self.drain_commands(machine, workload, member);
                let functions = [
                    ("drain", drain),
                    ("put_back", undrain),
                    ("costs", self.change_costs(files, workload, member)),
                ];
                let commands = self.commands(workload, member);
                let commands = commands.map(|(name, line)| (name, Vec::from_iter(line)));
                for (name, body) in commands.into_iter().chain(functions) {
                    if !body.is_empty() {
                        lines.extend(shell_block(format!("{name}() {{"), &body, "}"));
                    }
                }
                lines.push("visit".to_owned());
            }
        }
        lines
    }

    fn properties(&self, workload: &Workload, member: &Member) -> Vec<String> {
        let (plan, is_application) = (self.plan, workload.connections.is_some());
        let step = match self.services.contains(&workload.component) {
            true => "services",
            false => "stores",
        };
        let kind = match workload.kind {
            Kind::Service if is_application => "application",
            Kind::Service => "server",
            Kind::Task { .. } => "task",
            Kind::Scheduled(_) => "scheduled",
        };
        let mut lines = vec![shell::line(["member", member.name.as_str(), step, kind])];
        if is_store(workload) && workload.kind == Kind::Service && workload.members.len() > 1 {
            lines.push("has_peers=yes".to_owned());
            let store = &workload.component;
            lines.extend(self.gate_hosts.get(store).map(|hosts| {
                let hosts = shell::line(hosts.iter().map(|host| host.as_str()));
                format!("store={store} checked_on='{hosts}'")
            }));
        } else if !workload.volumes.is_empty() && workload.kind == Kind::Service {
            lines.push("has_data=yes".to_owned());
        }
        if step == "services" && self.pre_edge_services.contains(&workload.component) {
            lines.push("precedes_edges=yes".to_owned());
        }
        if workload.required_build().is_some() {
            lines.push(format!(
                "dockerfile={}/Dockerfile",
                dockerfile::folder(plan, workload)
            ));
        }
        if matches!(workload.kind, Kind::Scheduled(_))
            && plan
                .migrations()
                .any(|(own, _)| workload.awaits_migration_of(own))
        {
            lines.extend(task::member_timer(plan, member).map(|timer| format!("timer={timer}")));
        }
        let limit = workload
            .start_timeout
            .or(is_application.then_some(readiness::STARTUP_GRACE));
        lines.extend(limit.map(|limit| format!("start_limit={}", limit.as_secs())));
        if workload.settle_time.as_secs() > 0 {
            lines.push(format!("settles={}", workload.settle_time.as_secs()));
        }
        lines
    }

    fn commands(
        &self,
        workload: &Workload,
        member: &Member,
    ) -> [(&'static str, Option<String>); 6] {
        let query_for = |args: Option<&Vec<_>>| args.map(|args| self.query(member, args));
        let tries = workload
            .config_test
            .as_ref()
            .and_then(|args| args.split_first());
        let validate = tries.map(|(program, args)| {
            let run = "docker compose run --rm --no-deps -T --entrypoint".split(' ');
            let run = run.chain([program.as_str(), member.name.as_str()]);
            shell::line(run.chain(args.iter().map(String::as_str)))
        });
        let serves = readiness::check(workload, member);
        let setup = Some(&workload.container.setup).filter(|args| !args.is_empty());
        let setup = setup.map(|args| format!("awaits_setup {}", self.query(member, args)));
        [
            ("validate", validate),
            ("setup", setup),
            ("serves", serves.map(|[_, command]| command)),
            ("is_primary", query_for(workload.leads.as_ref())),
            ("switch_over", query_for(workload.switchover.as_ref())),
            (
                "switch_back",
                query_for(workload.membership.settle.get(&member.name)),
            ),
        ]
    }

    /// The commands that take a server out of the load balancers of its own host, and those that put it back.
    fn drain_commands(
        &self,
        machine: &Machine<'_>,
        workload: &Workload,
        member: &Member,
    ) -> [Vec<String>; 2] {
        let (mut out, mut back) = (Vec::new(), Vec::new());
        for (balancer, edge) in &machine.members {
            let Some(draining) = &balancer.draining else {
                continue;
            };
            let servers = draining.servers.get(&member.name);
            if servers.is_some_and(|servers| servers.contains(&member.name)) {
                let line = |args: &[String], seconds: u64| {
                    let command = self.run(edge, args);
                    format!(
                        "if_running {} {command} {seconds} {}",
                        edge.name, member.name
                    )
                };
                out.push(line(&draining.drain, workload.stop.needed.as_secs()));
                back.push(line(&draining.undrain, 0));
            }
        }
        [out, back]
    }

    /// What a change of each of its files and certificates needs, beyond what Compose does.
    fn change_costs(&self, files: &FileTree, workload: &Workload, member: &Member) -> Vec<String> {
        let mut lines = Vec::new();
        let mut add = |path: &str, commands: Vec<String>| {
            if !commands.is_empty() {
                lines.extend(shell_conditional(
                    &shell::line(["is_changed", path]),
                    &commands,
                ));
            }
        };
        for (path, file) in files.iter() {
            // The only costs of its keys are those of secrets, which the script compares itself.
            if file.impact.workloads.contains(member.name.as_str())
                && !is_compose_file(path.as_str())
            {
                add(path.as_str(), self.file_change_lines(&file.impact, member));
            }
        }
        let provided = workload
            .provided_files
            .iter()
            .map(|item| (item.name.to_string(), &item.cost));
        let serves = workload.tls.iter().flat_map(|tls| &tls.server_certificate);
        let internal = serves.map(|item| {
            (
                format!("{}/{}", Tls::FOLDER, member.name),
                &item.renewal_cost,
            )
        });
        for (folder, cost) in provided.chain(internal) {
            let path = format!("provided/{folder}/{}", Content::CHAIN);
            add(&path, self.cost_lines(cost, member));
        }
        lines
    }

    fn file_change_lines(&self, impact: &Impact, member: &Member) -> Vec<String> {
        // These are in a label of the container.
        let whole = match matches!(impact.cost, Cost::Restart | Cost::Recreate) {
            true => Vec::new(),
            false => self.cost_lines(&impact.cost, member),
        };
        if impact.keys.is_empty() {
            return whole;
        }
        let keys = impact.keys.iter().rev();
        let keys = keys.filter(|(key, _)| !key.ends_with(crate::plan::cost::REMOVAL_SUFFIX));
        let keys = keys.flat_map(|(key, cost)| {
            let commands = self.cost_lines(cost, member);
            shell_conditional(&shell::line(["takes_key", key]), &commands)
        });
        keys.chain(shell_conditional("has_other_keys", &whole))
            .collect()
    }

    fn cost_lines(&self, cost: &Cost, member: &Member) -> Vec<String> {
        let at = |phase: &str, command_line: &str| {
            format!(
                "at {phase} {}",
                self.run(member, &shell::split_words(command_line))
            )
        };
        let restart = "at restart renews".to_owned();
        match cost {
            Cost::Nothing => Vec::new(),
            Cost::Reload(command_line) => vec![at("reload", command_line)],
            Cost::Restart | Cost::Recreate => vec![restart],
            Cost::Steps(steps) => {
                let first = steps
                    .first
                    .iter()
                    .map(|command_line| at("first", command_line));
                let last = steps
                    .post_command
                    .iter()
                    .map(|command_line| at("last", command_line));
                first
                    .chain(steps.needs_restart.then_some(restart))
                    .chain(last)
                    .collect()
            }
            Cost::Procedure(_) | Cost::DataDanger(_) => vec!["at verify is_manual".to_owned()],
        }
    }
}
