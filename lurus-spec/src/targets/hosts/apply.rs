//! The script with which other tools apply the folder of a host.
//!
//! It has fixed functions, and lines that call them with what a plan declares for `rollout`: costs, switchovers, drains and gates.

mod cluster_wide;
mod members;

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::{File, FileTree, header};
use crate::literal::{HostName, Name};
use crate::plan::expected::{expected_patterns, interchangeable_names};
use crate::plan::{Index, Member, MemberAction, Plan, Text, Workload};
use crate::targets::hosts::holds::Hold;
use crate::targets::hosts::machine::Machine;
use crate::targets::hosts::{Hosts, probes, state};
use crate::targets::{migration, shell};

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "apply.sh";

const FUNCTIONS: &str = concat!(
    include_str!("apply/changes.sh"),
    include_str!("apply/members.sh"),
    include_str!("apply/preview.sh"),
    include_str!("apply/steps.sh"),
);

/// The scripts of a cluster's hosts.
pub(super) struct Scripts<'p> {
    plan: &'p Plan,
    index: &'p Index<'p>,
    /// The components that change after the migrations.
    services: BTreeSet<&'p Name>,
    /// The services with a setup, and what they need.
    pre_edge_services: BTreeSet<Name>,
    cluster_wide_lines: Vec<String>,
    /// The calls of `gate`.
    gates: BTreeMap<&'p HostName, Vec<String>>,
    /// The hosts with the gates that a component has to pass before a member stops.
    gate_hosts: BTreeMap<&'p Name, BTreeSet<&'p HostName>>,
    /// The variables of secrets whose new values need only a restart.
    renewable_secrets: String,
}

impl<'p> Scripts<'p> {
    pub(super) fn new(plan: &'p Plan, index: &'p Index<'p>) -> Self {
        let mut scripts = Self {
            plan,
            index,
            services: post_migration_components(plan),
            pre_edge_services: pre_edge_services(plan),
            cluster_wide_lines: cluster_wide::lines(plan),
            gates: BTreeMap::new(),
            gate_hosts: BTreeMap::new(),
            renewable_secrets: renewable_secrets(plan),
        };
        scripts.add_gates();
        scripts
    }

    /// The script of a host with these files. Nothing that runs reads it.
    pub(super) fn script_for(
        &self,
        host: &HostName,
        machine: &Machine<'_>,
        files: &FileTree,
    ) -> File {
        let parts: [&str; 13] = [
            &format!("#!/bin/sh\n# {}\n", header(&self.plan.cluster)),
            include_str!("apply/head.sh"),
            &self.variables(host),
            &shell_function("members", &self.members(machine, files)),
            &shell_function("migrations", &self.migrations(host)),
            &shell_function("gates", self.gates.get(host).map_or(&[], Vec::as_slice)),
            &shell_function("holds", &Hold::ALL.map(hold_refusal)),
            &shell_function("fixed_values", &self.cluster_wide_lines),
            state::HASH_FUNCTIONS,
            "\n",
            state::HEALTH_FUNCTIONS,
            FUNCTIONS,
            "\nmain \"$@\"\n",
        ];
        File::text(parts.concat())
    }

    fn variables(&self, name: &HostName) -> String {
        let plan = self.plan;
        let host = plan.inventory.host_named(name);
        let host = host.expect("a checked member is on a host of the inventory");
        let addresses = host.addresses.iter().map(|address| address.ip.to_string());
        let ports = host.open_ports.iter().map(|set| set.value.to_string());
        let ports = ports.chain([format!("{}/tcp", host.ssh_port())]);
        let variables = [
            ("cluster", plan.folder.to_string()),
            ("project", plan.identity().project()),
            ("host", name.to_string()),
            ("addresses", shell::line(addresses)),
            ("open_ports", shell::line(ports)),
            ("renewable", self.renewable_secrets.clone()),
            ("home", Hosts::folder(plan)),
            ("state", Hosts::state_folder(plan)),
        ];
        variables
            .map(|(name, value)| format!("{name}='{value}'\n"))
            .concat()
            + "\n"
    }

    /// Every host of a service has its migration, because the first one may be absent.
    fn migrations(&self, host: &HostName) -> Vec<String> {
        let mut lines = Vec::new();
        for (service, _) in self.plan.migrations() {
            let Some(instance) = service.members.iter().find(|one| one.host == *host) else {
                continue;
            };
            let first_host = service.members[0].host.as_str();
            let script = migration::script(service);
            let mut commands = self.migration_guards(service, host);
            let diagnoses = self.migration_diagnoses(service, host);
            let migrate = ["migrate", service.name.as_str(), &script].into_iter();
            commands.push(shell::line(
                migrate.chain(diagnoses.iter().map(String::as_str)),
            ));
            let is_due = shell::line(["is_due", &script, instance.name.as_str(), first_host]);
            lines.extend(shell_conditional(&is_due, &commands));
        }
        lines
    }

    fn migration_diagnoses(&self, service: &Workload, host: &HostName) -> Vec<String> {
        let stores = self.plan.migration_diagnoses(service).into_iter();
        let lines = stores.map(|(store, command)| {
            let elsewhere = format!(
                "if {} has canceled a statement, the log of its primary names the blocking session",
                store.name
            );
            match store.members.iter().find(|one| one.host == *host) {
                Some(member) => self.query(member, command),
                None => shell::line(["echo", &elsewhere]),
            }
        });
        lines.collect()
    }

    fn migration_guards(&self, service: &Workload, host: &HostName) -> Vec<String> {
        let mut lines = Vec::new();
        for store in &self.plan.workloads {
            let guards = store.migration_guards.iter();
            for guard in guards.filter(|guard| guard.clients.contains(&service.component)) {
                let elsewhere = format!(
                    "{} has to allow the migration, and only `cargo xtask rollout` can ask it",
                    store.name
                );
                lines.push(match store.members.iter().find(|one| one.host == *host) {
                    Some(member) => self.query(member, &guard.command),
                    None => shell::line(["fail", &elsewhere]),
                });
            }
        }
        lines
    }

    /// A gate that combines the output of several hosts is left out.
    fn add_gates(&mut self) {
        let (plan, index) = (self.plan, self.index);
        let names = interchangeable_names(plan);
        let stores = plan.workloads.iter().filter(|workload| is_store(workload));
        let stores = BTreeSet::from_iter(stores.map(|workload| &workload.component));
        for start_step in &plan.order {
            let component = &start_step.component;
            // The first migration also needs the proxies of its stores.
            let is_needed = !start_step.watches
                && (stores.contains(component) || !self.services.contains(component));
            for step in plan.gates(component) {
                let Some(first) = step
                    .actions
                    .first()
                    .and_then(|(name, _)| index.find_member(name))
                else {
                    continue;
                };
                let commands = step.actions.iter().map(|(name, action)| {
                    let member = index
                        .find_member(name)
                        .filter(|one| one.host == first.host)?;
                    if let MemberAction::Run(args) = action {
                        Some(self.run(member, args))
                    } else if let MemberAction::OnHost(args) = action {
                        Some(shell::line(args))
                    } else {
                        None
                    }
                });
                let Some(commands) = commands.collect::<Option<Vec<_>>>() else {
                    continue;
                };
                let when = if is_needed && !step.gate.only_after_rollout {
                    let hosts = self.gate_hosts.entry(component).or_default();
                    hosts.insert(&first.host);
                    "check"
                } else {
                    "check-all"
                };
                let claim = format!("{component} to pass its check ({})", step.gate.claim);
                let command = commands.join("; echo; ");
                let args = ["gate", when, first.name.as_str(), &claim, &command].map(str::to_owned);
                let args = args
                    .into_iter()
                    .chain(expected_patterns(step.expect, &names));
                self.gates
                    .entry(&first.host)
                    .or_default()
                    .push(shell::line(args));
            }
        }
    }

    fn query(&self, member: &Member, args: &[Text]) -> String {
        probes::exec_in_member(self.plan, self.index, member, args)
    }

    fn run(&self, member: &Member, args: &[String]) -> String {
        let container = format!("{}-{}-1", self.plan.identity().project(), member.name);
        let exec = ["docker", "exec", &container].into_iter();
        shell::line(exec.chain(args.iter().map(String::as_str)))
    }
}

/// Whether it has data, and is not an application.
fn is_store(workload: &Workload) -> bool {
    !workload.volumes.is_empty() && workload.connections.is_none()
}

/// The applications, the monitoring and whatever needs those, unless a migration needs it.
fn post_migration_components(plan: &Plan) -> BTreeSet<&Name> {
    let applications = plan
        .workloads
        .iter()
        .filter(|item| item.connections.is_some());
    let mut late = BTreeSet::from_iter(applications.map(|item| &item.component));
    for start_step in &plan.order {
        if start_step.watches || start_step.after.iter().any(|need| late.contains(need)) {
            late.insert(&start_step.component);
        }
    }
    let migrating = Vec::from_iter(plan.migrations().map(|(service, _)| service));
    let needed = migrating
        .iter()
        .flat_map(|item| plan.migration_prerequisites(item));
    for needed in BTreeMap::from_iter(needed.map(|item| (&item.name, item))).into_values() {
        if !migrating
            .iter()
            .any(|item| needed.awaits_migration_of(item))
        {
            late.remove(&needed.component);
        }
    }
    late
}

/// A third party has issued them, and no data depends on them.
fn renewable_secrets(plan: &Plan) -> String {
    let secrets = plan.secrets.iter().filter(|secret| {
        secret.given.is_some()
            && !secret.is_stored_in_data
            && !plan.rotations.contains_key(&secret.name)
    });
    let names = BTreeSet::from_iter(secrets.map(|secret| &secret.name));
    let read = plan.workloads.iter().flat_map(Workload::secrets);
    let variables = read
        .filter(|(name, _)| names.contains(name))
        .map(|(name, spelling)| spelling.variable(name).to_string());
    shell::line(BTreeSet::from_iter(variables))
}

fn pre_edge_services(plan: &Plan) -> BTreeSet<Name> {
    let mut early = BTreeSet::new();
    for own in &plan.workloads {
        if !own.container.setup.is_empty() {
            early.extend(plan.dependencies_of(&own.component));
            early.insert(own.component.clone());
        }
    }
    early
}

/// One host can end none of the holds, so each is a refusal.
fn hold_refusal(hold: Hold) -> String {
    let [what, advice] = hold.explanation();
    shell::line(["held", &hold.pattern(), what, advice])
}

fn shell_function(name: &str, commands: &[String]) -> String {
    shell_block(format!("{name}() {{"), commands, "}").join("\n") + "\n\n"
}

fn shell_conditional(condition: &str, commands: &[String]) -> Vec<String> {
    shell_block(format!("if {condition}; then"), commands, "fi")
}

/// The lines of a compound command. A short one takes a single line.
fn shell_block(head: String, commands: &[String], end: &str) -> Vec<String> {
    match commands {
        [] => vec![format!("{head} :; {end}")],
        [only] => vec![format!("{head} {only}; {end}")],
        _ => {
            let inner = commands.iter().map(|line| format!("    {line}"));
            [head]
                .into_iter()
                .chain(inner)
                .chain([end.to_owned()])
                .collect()
        }
    }
}
