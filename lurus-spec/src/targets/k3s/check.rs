//! Checks what K3S cannot provide.
//!
//! In: a plan. Out: findings about settings that a pod cannot have, and about hosts that cannot form a K3S cluster. Lists all
//! rules of this target, including those of the other modules. Everything else is written as the plan says.

use crate::component::{Check, Rule};
use crate::literal::Name;
use crate::plan::{Edge, Plan, Platform as _, Workload};
use crate::report::{Origin, Report};
use crate::targets::k3s::edge::{DESTINATION_RULE, SHARED_CONTROLLER_RULE};
use crate::targets::k3s::fields::run_as_ids;
use crate::targets::k3s::findings::{inexpressible_texts, omit_component_help, origin};
use crate::targets::k3s::ranges::{self, Ranges};
use crate::targets::k3s::symbols::SymbolResolver;
use crate::targets::k3s::tls::is_tls;
use crate::targets::k3s::topology::{IMAGE, Nodes, Release};
use crate::targets::k3s::{K3s, host_reserves, name, user};

pub(super) const RULES: &[Rule] = &[
    UNSUPPORTED,
    name::NAME_CONFLICT,
    user::NUMERIC_USER_RULE,
    BOOTSTRAP_RULE,
    SHARED_CONTROLLER_RULE,
    DESTINATION_RULE,
    super::external_traffic::CLIENT_ADDRESSES,
    super::external_traffic::OUTGOING_CALLS,
    host_reserves::PORTS_RULE,
    host_reserves::MEMORY_RULE,
    super::firewall::EXPOSED_PORT_RULE,
];

pub(super) const UNSUPPORTED: Rule = Rule {
    code: "L0903",
    ensures: "Ensure a K3S pod can have what its member needs.",
    explain: "\
On `k3s`, all pods of a group have one template. They run as a user that is not root, and cannot see their host. So they cannot
have files of one host, capabilities other than `NET_BIND_SERVICE`, setuid programs, a host name or a limit of processes of their own,
or kernel settings that reach beyond the pod. Variables may differ between members only by values that
Kubernetes knows about a pod, and by whether the member is the first. Per-host agents, with one member on each host, may read
directories of the host, but have no data, no secrets and no connections of their own.

Leave such a component out of a cluster that is written for `k3s`, or describe it differently there: for example, use two
components with one member each instead of one with two, or a numeric user for an image.",
    source: "Kubernetes: StatefulSet, Pod Security Standards (`restricted`), safe sysctls",
    check: Check::Planned(check_unsupported),
};

const BOOTSTRAP_RULE: Rule = Rule {
    code: "L0905",
    ensures: "Ensure K3S can be brought up on the hosts of a cluster that asks for it.",
    explain: "\
The hosts of a K3S cluster need one network that all of them are on. Pods and Services get the first pair of ranges that overlaps no
network of the inventory: 10.42.0.0/16 and 10.43.0.0/16, 172.20.0.0/16 and 172.21.0.0/16, or 100.96.0.0/16 and 100.97.0.0/16. They
cannot change once K3S runs. Operators and clients inside these ranges get no answers from the hosts. The release of K3S is pinned like that of every other
program: by the image with its name.

Write `k3s = \"rancher/k3s:v1.36.8-k3s1\"` into `[images]`, and put all hosts on one network.",
    source: "https://docs.k3s.io/cli/server: `--cluster-cidr`, `--service-cidr`, `--node-ip`",
    check: Check::Planned(check_bootstrap),
};

/// The kernel settings that pods may have under the strictest pod security standard.
const SAFE_SYSCTLS: &[&str] = &[
    "net.ipv4.ip_local_port_range",
    "net.ipv4.ip_local_reserved_ports",
    "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ping_group_range",
    "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_intvl",
    "net.ipv4.tcp_keepalive_probes",
    "net.ipv4.tcp_keepalive_time",
    "net.ipv4.tcp_syncookies",
];

fn check_unsupported(plan: &Plan, report: &mut Report) {
    let target = K3s.name();
    let resolver = SymbolResolver::of(plan);
    for workload in &plan.workloads {
        let Some(origin) = origin(workload) else {
            continue;
        };
        for (what, help) in unmet_needs(&resolver, workload) {
            let title = format!("on `{target}`, `{}` cannot have {what}", workload.name);
            let finding = UNSUPPORTED.error(title).primary(origin.clone(), "needs it");
            report.push(finding.help(help));
        }
    }
}

/// The needs of a workload that a pod cannot meet, each with a help text.
fn unmet_needs(resolver: &SymbolResolver<'_>, workload: &Workload) -> Vec<(String, String)> {
    let mut refused = Vec::new();
    if workload.is_per_host() {
        refused.extend(host_agent_problems(resolver, workload));
    } else {
        let paths = workload.host_paths.iter();
        refused.extend(paths.map(|path| format!("the host directory {}", path.path)));
    }
    if !workload.host_config.is_empty() {
        refused.push("files that differ between hosts".to_owned());
    }
    for setting in &workload.kernel {
        if !SAFE_SYSCTLS.contains(&setting.key) {
            refused.push(format!("the kernel setting {}", setting.key));
        }
    }
    let mut routed = resolver.plan.edges.iter().flat_map(Edge::groups);
    if routed.any(|(group, port)| *group == workload.name && is_tls(workload, port)) {
        refused.push("a route of the edge to a port that speaks only TLS".to_owned());
    }
    if run_as_ids(workload).is_some_and(|(user, _)| user == 0) {
        refused.push("root rights".to_owned());
    }
    let leave = |what: String| (what, omit_component_help(&workload.component));
    let mut missing: Vec<(String, String)> = refused.into_iter().map(leave).collect();
    if let Some(user) = &workload.user
        && run_as_ids(workload).is_none()
    {
        missing.push((
            format!("the user `{user}` without a numeric ID"),
            "give the user and the group as numbers, such as `10001:10001`".to_owned(),
        ));
    }
    if workload.init && workload.stop.signal.is_some() {
        missing.push((
            "both an init process and its own stop signal".to_owned(),
            "remove one of the two".to_owned(),
        ));
    }
    if workload.shares_own_volumes() {
        missing.push((
            "instances that share a volume".to_owned(),
            "run one instance, and give a second service with `.shares(…)` the others".to_owned(),
        ));
    }
    missing.extend(inexpressible_texts(resolver, workload));
    missing
}

/// The needs of per-host agents that cannot be met: their namespace contains nothing else, and they use the host's network.
fn host_agent_problems(resolver: &SymbolResolver<'_>, workload: &Workload) -> Vec<String> {
    let mut refused = Vec::new();
    let mut refuse = |is: bool, what: &str| refused.extend(is.then(|| what.to_owned()));
    let mut flows = resolver.plan.flows.iter();
    refuse(
        !workload.volumes.is_empty(),
        "data volumes, because it belongs to its hosts",
    );
    refuse(
        workload.secrets().next().is_some() || !workload.provided_files.is_empty(),
        "secrets, because it belongs to its hosts",
    );
    refuse(
        !workload.kernel.is_empty(),
        "kernel settings on its host's network",
    );
    refuse(
        flows.any(|flow| flow.from == workload.name),
        "connections from its host's network to others",
    );
    refused
}

fn check_bootstrap(plan: &Plan, report: &mut Report) {
    let Some(origin) = plan.workloads.iter().find_map(origin) else {
        return;
    };
    let target = K3s.name();
    if Release::of(plan).is_none() {
        let title = format!("the release of `{target}` is not pinned");
        let help = format!("write `{IMAGE} = \"rancher/k3s:v1.36.8-k3s1\"` into `[images]`");
        let finding = BOOTSTRAP_RULE.error(title).help(help);
        report.push(finding.primary(origin.clone(), "needs a pinned release"));
    }
    if Nodes::of(plan).is_none() {
        let title = format!("the hosts of `{target}` do not share a network");
        let finding = BOOTSTRAP_RULE
            .error(title)
            .help("give every host an address on one network");
        report.push(finding.primary(origin.clone(), "runs on one of these hosts"));
    }
    ranges::check_caller_overlap(plan, &BOOTSTRAP_RULE, &origin, report);
    for network in plan.inventory.networks() {
        for (k3s_range, what) in Ranges::of(&plan.inventory).with_purposes() {
            if let Some(range) = network.ranges().find(|range| range.overlaps(&k3s_range)) {
                let name = &network.name;
                let title =
                    format!("network {name} overlaps the addresses of {what} on `{target}`");
                let at = network_origin(plan, name, &origin);
                let finding = BOOTSTRAP_RULE
                    .error(title)
                    .help("give the network other addresses");
                report.push(finding.primary(at, format!("{range} overlaps {k3s_range}")));
            }
        }
    }
}

/// A member on a network, or any other place of the description.
fn network_origin(plan: &Plan, network: &Name, fallback: &Origin) -> Origin {
    let mut members = plan.workloads.iter().flat_map(|workload| &workload.members);
    members
        .find(|member| &member.network == network)
        .map_or_else(|| fallback.clone(), |member| member.origin.clone())
}
