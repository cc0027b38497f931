//! Checks of the things that a plan's texts and tasks refer to.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::check::plan::{origin, workload_error, workloads_by_name};
use crate::component::{Check, Part, Rule, backticked, did_you_mean};
use crate::literal::{Name, SecretName};
use crate::localization::format_list;
use crate::plan::{
    Kind, Member, Plan, Symbol, SymbolSubject, Text, Workload, missing_from, tree_placeholders,
};
use crate::report::{Diagnostic, Report};

pub(super) const SECRETS_RULE: Rule = Rule {
    code: "L0406",
    ensures: "Ensure every secret that is used is declared, and warn of secrets that are not used.",
    explain: r"`cargo xtask secrets` creates a value for each declared secret. A secret that is used but not declared has no value,
so the program that needs it does not start. A secret that is declared but not used is created, kept and rotated for
no purpose, and usually means that the setting that should use it is missing.

Declare the secret, on its component or with `cluster.secret(…)`, or remove the declaration.",
    source: "the meaning of a secret in a plan",
    check: Check::Planned(check_secrets),
};

pub(super) const SYMBOLS_RULE: Rule = Rule {
    code: "L1002",
    ensures: "Ensure every placeholder in a text can be filled for every member, and secrets are in environment variables only.",
    explain: r"A text may have placeholders that only a target can fill: the member's own address, one of its ports, the
member of another workload on the same host, a secret. A placeholder cannot be filled if the member does not have the
port, or if the other workload has no member on the host. A secret in a file would be written to disk and into the
repository. A secret in a command is visible to everyone who lists processes.

This is a mistake in the code of a component: compare the names of ports, request a stable address if the member's own
IP address is used, and read secrets from environment variables.

Likewise, `lower_details` can name only workloads and Linux capabilities that exist.",
    source: "the meaning of a plan: a secret appears in variables only",
    check: Check::Planned(check_symbols),
};

pub(super) const TASK_ORDER_RULE: Rule = Rule {
    code: "L1003",
    ensures: "Ensure every task depends on workloads that exist, and no two tasks wait for each other.",
    explain: r"A task, such as one that creates streams, names the workloads that it works on. If one of them does not
exist, the task never starts. If tasks depend on each other in a cycle, none of them starts.

This is a mistake in the code of a component: compare the names in `Kind::Task`.",
    source: "the meaning of a plan: nothing waits for a service, and a task runs to its end",
    check: Check::Planned(check_task_order),
};

fn check_secrets(plan: &Plan, report: &mut Report) {
    let declared: BTreeSet<&SecretName> = plan.secrets.iter().map(|secret| &secret.name).collect();
    let mut used: BTreeSet<SecretName> = BTreeSet::new();
    for workload in &plan.workloads {
        for (name, _) in workload.secrets() {
            if !declared.contains(name) {
                let mention = Part::Secret(name.clone()).to_string();
                let mut settings = plan.settings.get(&workload.component).into_iter().flatten();
                let set = settings.find(|set| set.value.contains(&mention));
                // Equal findings are shown once, so services that share the variable get one.
                let (place, label_text) = match set {
                    Some(set) => (set.origin.clone(), "this refers to it".to_owned()),
                    None => (
                        origin(workload),
                        format!("a variable of `{}` refers to it", workload.name),
                    ),
                };
                let known = declared.iter().map(|known| known.as_str());
                let declare = format!("declare it: `cluster.secret(\"{name}\")`");
                report.push(
                    SECRETS_RULE
                        .error(format!("secret `{name}` is used but not declared"))
                        .primary(place, label_text)
                        .help(did_you_mean(name.as_str(), known, declare)),
                );
            }
            used.insert(name.clone());
        }
    }
    for contract in &plan.client_access {
        let component = &contract.component;
        for symbol in tree_placeholders(&contract.entry) {
            if let SymbolSubject::Secret(name, _) = symbol.subject() {
                if !declared.contains(name) {
                    let title = format!(
                        "secret `{name}` is passed to clients of `{component}` but not declared"
                    );
                    report.push(label_component(plan, component, SECRETS_RULE.error(title)));
                }
                used.insert(name.clone());
            }
        }
    }
    let logins = plan.workloads.iter().flat_map(|item| plan.logins_of(item));
    used.extend(logins.map(|login| login.password.clone()));
    for secret in plan
        .secrets
        .iter()
        .filter(|item| !used.contains(&item.name))
    {
        let mut logins = plan.registry_logins.iter();
        if let Some(login) = logins.find(|login| login.password == secret.name) {
            let images = plan.workloads.iter().map(|item| item.image.location().0);
            let registries: BTreeSet<&str> = images.collect();
            let help = match registries.contains(login.registry.as_str()) {
                true => String::from(
                    "remove it until a pulled image comes from there: the hosts build those that have its name now",
                ),
                false => format!(
                    "remove it, or write a registry that images come from: {}",
                    crate::localization::format_list(&registries)
                ),
            };
            report.push(
                SECRETS_RULE
                    .warning(format!("the login to {login} is not used"))
                    .primary(secret.origin.clone(), "the login")
                    .help(help),
            );
        } else {
            let label_text = format!("declared by `{}`", secret.owner);
            report.push(
                SECRETS_RULE
                    .warning(format!("secret `{}` is not used", secret.name))
                    .primary(secret.origin.clone(), label_text)
                    .help("remove the declaration, or use the secret"),
            );
        }
    }
}

/// The workloads and members that can fill the placeholders of a plan.
struct KnownNames<'p> {
    plan: &'p Plan,
    workloads: BTreeMap<&'p Name, &'p Workload>,
    members: OnceCell<BTreeMap<&'p Name, (&'p Workload, &'p Member)>>,
}

fn check_symbols(plan: &Plan, report: &mut Report) {
    let known = KnownNames {
        plan,
        workloads: workloads_by_name(plan),
        members: OnceCell::new(),
    };
    for workload in &plan.workloads {
        let args = workload.arguments();
        let mut open: BTreeSet<Symbol> = args.flat_map(Text::placeholders).cloned().collect();
        for file in workload.all_config().flat_map(|dir| &dir.files) {
            open.extend(file.body.placeholders());
        }
        let with_secrets = workload.env.values().chain(workload.file_secrets.values());
        let mut why: BTreeSet<String> = open
            .iter()
            .chain(BTreeSet::from_iter(
                with_secrets.flat_map(Text::placeholders),
            ))
            .filter_map(|symbol| known.placeholder_error(workload, symbol))
            .collect();
        why.extend(open.iter().filter_map(|symbol| match symbol.subject() {
            SymbolSubject::Secret(name, _) => {
                Some(format!("secret `{name}` is in a file or a command"))
            }
            SymbolSubject::Current | SymbolSubject::Named(..) => None,
        }));
        for port in &workload.published {
            if lacks_port(workload, port) {
                why.insert(format!("it has no port `{port}` to publish"));
            }
        }
        for why in why {
            let title = format!("`{}`: {why}", workload.name);
            report.push(workload_error(&SYMBOLS_RULE, workload, title));
        }
    }
    for contract in &plan.client_access {
        let component = &contract.component;
        for symbol in tree_placeholders(&contract.entry) {
            let why = match symbol.subject() {
                SymbolSubject::Secret(..) => None,
                SymbolSubject::Named(member, port) => known.member_port_error(member, port),
                SymbolSubject::Current => {
                    Some("they have no name, address or port of their own".to_owned())
                }
            };
            if let Some(why) = why {
                let title = format!("clients of `{component}` cannot get its address: {why}");
                report.push(label_component(plan, component, SYMBOLS_RULE.error(title)));
            }
        }
    }
}

fn label_component(plan: &Plan, component: &Name, finding: Diagnostic) -> Diagnostic {
    let mut workloads = plan.workloads.iter();
    match workloads.find(|workload| &workload.component == component) {
        Some(workload) => finding.primary(origin(workload), format!("a part of `{component}`")),
        None => finding,
    }
}

/// Whether a member has no such port.
fn lacks_port(workload: &Workload, port: &str) -> bool {
    let mut members = workload.members.iter();
    members.any(|member| member.port(port).is_none())
}

impl<'p> KnownNames<'p> {
    fn member(&self, name: &Name) -> Option<(&'p Workload, &'p Member)> {
        let members = self.members.get_or_init(|| {
            let mut members = BTreeMap::new();
            for (workload, member) in self.plan.members() {
                // If two members have the same name, the first one counts, as in `Plan::member`.
                members.entry(&member.name).or_insert((workload, member));
            }
            members
        });
        members.get(name).copied()
    }

    /// The reason why a placeholder in a text of a workload cannot be filled for all of its members.
    fn placeholder_error(&self, workload: &Workload, symbol: &Symbol) -> Option<String> {
        match symbol {
            Symbol::OwnName
            | Symbol::OwnIndex
            | Symbol::OwnHost
            | Symbol::OwnAddress
            | Symbol::OwnBind
            | Symbol::IfPublic(..)
            | Symbol::FirstElse(..)
            | Symbol::Secret(_)
            | Symbol::SecretInUrl(_) => None,
            Symbol::OwnIp => (!workload.stable_address)
                .then(|| "it uses its own IP address but does not request a stable one".to_owned()),
            Symbol::OwnPort(port) => {
                lacks_port(workload, port).then(|| format!("it has no port `{port}`"))
            }
            Symbol::Beside(other, port)
            | Symbol::BesideAddress(other, port)
            | Symbol::BesidePort(other, port)
            | Symbol::EachBeside(other, port) => self.colocated_error(workload, other, port),
            Symbol::Lasting(member, port) => self.stable_address_error(member, port),
            Symbol::Outside(member, port) | Symbol::Inside(member, port) => {
                self.member_port_error(member, port)
            }
        }
    }

    fn colocated_error(&self, workload: &Workload, other: &Name, port: &str) -> Option<String> {
        let Some(other) = self.workloads.get(other) else {
            return Some(format!("workload `{other}` does not exist"));
        };
        let groups = self
            .plan
            .fallback_proxies
            .group_and_fallbacks(&other.name, port);
        let groups = groups.filter_map(|group| self.workloads.get(group));
        let serving = groups.flat_map(|group| &group.members);
        let serving = serving.filter(|member| member.port(port).is_some());
        let hosts = workload.members.iter().map(|member| &member.host);
        let unserved_hosts = format_list(missing_from(hosts, serving.map(|member| &member.host)));
        (!unserved_hosts.is_empty()).then(|| {
            format!(
                "port `{port}` of `{}` is missing on {unserved_hosts}",
                other.name
            )
        })
    }

    fn stable_address_error(&self, member: &Name, port: &str) -> Option<String> {
        self.member_port_error(member, port).or_else(|| {
            let (owner, _) = self.member(member)?;
            (!owner.stable_address).then(|| {
                format!("it stores the address of `{member}`, which does not request a stable one")
            })
        })
    }

    fn member_port_error(&self, member: &Name, port: &str) -> Option<String> {
        match self.member(member) {
            None => Some(format!("member `{member}` does not exist")),
            Some((_, found)) if found.port(port).is_none() => {
                Some(format!("`{member}` has no port `{port}`"))
            }
            Some(_) => None,
        }
    }
}

fn check_task_order(plan: &Plan, report: &mut Report) {
    let workloads = workloads_by_name(plan);
    let mut waits: BTreeMap<&Name, BTreeSet<&Name>> = BTreeMap::new();
    for workload in &plan.workloads {
        let Kind::Task { after } = &workload.kind else {
            continue;
        };
        for name in after {
            match workloads.get(name).map(|other| &other.kind) {
                None => {
                    let title = format!(
                        "`{}` depends on `{name}`, which does not exist",
                        workload.name
                    );
                    report.push(workload_error(&TASK_ORDER_RULE, workload, title));
                }
                Some(Kind::Task { .. }) => {
                    waits.entry(&workload.name).or_default().insert(name);
                }
                // Services and scheduled workloads wait for nothing, so they cannot be part of a circle.
                Some(Kind::Service | Kind::Scheduled(_)) => {}
            }
        }
    }
    // Tasks that do not wait for any remaining task are not part of a circle.
    loop {
        let remaining: BTreeSet<&Name> = waits.keys().copied().collect();
        waits.retain(|_, others| others.iter().any(|other| remaining.contains(other)));
        if waits.len() == remaining.len() {
            break;
        }
    }
    if waits.is_empty() {
        return;
    }
    let mut finding =
        TASK_ORDER_RULE.error(format!("{} can never start", backticked(waits.keys())));
    for (name, others) in &waits {
        let text = format!("`{name}` depends on {}", backticked(others));
        finding = finding.primary(origin(workloads[*name]), text);
    }
    report.push(finding);
}
