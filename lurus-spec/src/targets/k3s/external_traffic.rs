//! Warns of connections from and to the outside that work on hosts, and not between pods.

use crate::component::{Check, Rule};
use crate::literal::Ip;
use crate::localization::format_list;
use crate::plan::{Plan, Workload};
use crate::report::Report;
use crate::targets::k3s::address;
use crate::targets::k3s::external_servers::{Server, external_servers};
use crate::targets::k3s::findings::origin;

pub(super) const CLIENT_ADDRESSES: Rule = Rule {
    code: "L0932",
    ensures: "Ensure Traefik sees the addresses of clients.",
    explain: "\
The load balancer of K3S hides a client behind the address of a pod, unless the Service of Traefik has `externalTrafficPolicy: Local`,
and the client connects to an address that Kubernetes knows for the node. `.open_to(…)` then refuses everybody, `.behind(…)` trusts
nobody, and applications log one address for all users.

`rollout` sets the policy and the trusted proxies. In a K3S of your own, they affect every tenant, so the manifests leave them to you:
take them from `traefik-config.yaml` in `k3s/bootstrap`. For a public address, set `node-external-ip` in
`/etc/rancher/k3s/config.yaml.d/` of its host. Check the address in your application's log, and then accept the warning.",
    source: "K3S: ServiceLB; Kubernetes: preserving the client source IP",
    check: Check::Planned(check_client_addresses),
};

pub(super) const OUTGOING_CALLS: Rule = Rule {
    code: "L0933",
    ensures: "Ensure a service that calls a third party may connect to it on K3S.",
    explain: "\
On `k3s`, network policies refuse every connection that the description does not name. On `hosts` and `local`, a service can call any
server. The rule compares what the network policy allows with the URLs in the service's variables, command and files, and with
variables that have `host:port` or come as `X_HOST` and `X_PORT`. A third-party secret also suggests that it calls a server.

Name each server with its port, or accept the warning if the service does not call it:

    .reaches(\"api.example.com\", 443).reaches(\"smtp.example.com\", 587)",
    source: "Kubernetes: NetworkPolicy",
    check: Check::Planned(check_outgoing_calls),
};

fn check_client_addresses(plan: &Plan, report: &mut Report) {
    for edge in &plan.edges {
        let mut hosts = edge.hosts.iter();
        let public = hosts.find(|host| !plan.inventory.bound_addresses(host).is_empty());
        let needs_them = !edge.access.open_to.is_empty() || !edge.access.proxies.is_empty();
        let (why, help) = match public {
            Some(host) => (
                format!("Kubernetes does not know the public address of {host}"),
                "set `node-external-ip` on each of its hosts",
            ),
            None if needs_them && address::configured_storage_class(plan).is_some() => (
                "`.open_to(…)` and `.behind(…)` need them".to_owned(),
                "unless `rollout` installs K3S, apply `traefik-config.yaml` of `k3s/bootstrap`",
            ),
            None => continue,
        };
        let title = format!(
            "on `k3s`, `{}` may not see the addresses of clients",
            edge.component
        );
        report.push(
            CLIENT_ADDRESSES
                .warning(title)
                .primary(edge.origin.clone(), why)
                .help(format!(
                    "{help}, then write `cluster.accept(\"L0932\", \"REASON\")`"
                )),
        );
    }
}

fn check_outgoing_calls(plan: &Plan, report: &mut Report) {
    for service in plan
        .workloads
        .iter()
        .filter(|workload| workload.connections.is_some())
    {
        let (name, Some(origin)) = (&service.name, origin(service)) else {
            continue;
        };
        let mut blocked = external_servers(service);
        blocked.retain(|server, _| is_external(plan, server) && !is_allowed(plan, service, server));
        if !blocked.is_empty() {
            let title = match blocked.len() {
                1 => format!(
                    "on `k3s`, `{name}` cannot call {}",
                    format_list(blocked.keys())
                ),
                many => format!("on `k3s`, `{name}` cannot call {many} outside servers"),
            };
            let mut finding = OUTGOING_CALLS
                .warning(title)
                .primary(origin, "its network policy refuses that");
            let mut calls = String::new();
            for (server, place) in blocked {
                finding = finding.note(format!("{server} is in {place}"));
                calls += &format!(".reaches(\"{}\", {})", server.host, server.port);
            }
            report.push(finding.help(format!("write `{calls}`")));
        } else if let Some(sign) = unused_secret(plan, service) {
            report.push(
                OUTGOING_CALLS
                    .warning(format!(
                        "on `k3s`, `{name}` cannot call anything outside the cluster"
                    ))
                    .primary(origin, sign)
                    .help(
                        "write `.reaches(\"api.example.com\", 443)` for each server that it calls",
                    ),
            );
        }
    }
}

/// Applications have the names that the edge serves for their links.
fn is_external(plan: &Plan, server: &Server) -> bool {
    let mut served = plan.edges.iter().flat_map(|edge| &edge.names);
    !server.host.ends_with(super::address::DOMAIN)
        && served.all(|item| item.name.as_str() != server.host)
}

/// As the network policy decides: a name opens its port for all addresses. Which network a name is in is not known here.
fn is_allowed(plan: &Plan, service: &Workload, server: &Server) -> bool {
    let address: Option<Ip> = server.host.parse().ok();
    let (mut names, mut networks) = (plan.egress.iter(), plan.egress_networks.iter());
    names.any(|egress| egress.from == service.name && egress.to.port == server.port)
        || networks.any(|egress| {
            egress.from == service.name
                && egress.port == server.port
                && address.is_none_or(|address| egress.to.contains(address))
        })
}

/// A third-party secret of a service that may call nothing, as a label.
fn unused_secret(plan: &Plan, service: &Workload) -> Option<String> {
    let name = &service.name;
    let may_call = plan.egress.iter().any(|egress| egress.from == *name)
        || plan
            .egress_networks
            .iter()
            .any(|egress| egress.from == *name);
    let mut provided_secrets = plan.secrets.iter().filter(|secret| secret.given.is_some());
    let secret = provided_secrets
        .find(|secret| service.secrets().any(|(egress, _)| *egress == secret.name))?;
    (!may_call).then(|| format!("has the third-party secret `{}`", secret.name))
}
