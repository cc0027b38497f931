//! Who can connect to which port, with which login and encryption.

use super::DeployedComponent;
use crate::component::{Cluster, Endpoint, EndpointRef, ServedBy, Transport};
use crate::guarantees::{CLUSTER_SUBJECT, Fact, HOST_PREFIX, Kind, Verb, Writer, format_source};
use crate::plan::{ExternalClients, Ingress};

pub(super) fn add_cluster_facts(cluster: &Cluster, facts: &mut Vec<Fact>) {
    let mut writer = Writer::new(facts, CLUSTER_SUBJECT, Kind::Reach);
    if cluster.operators.is_empty() {
        writer.allows("SSH from anyone");
    }
    for network in &cluster.operators {
        let from = format_source(network.value);
        writer.allows(&format!("SSH from {from}"));
        writer.allows(&format!("access to stores and monitoring from {from}"));
    }
    for network in &cluster.trusted_networks {
        writer.allows(&format!("plaintext on network {}", network.value.name()));
    }
    for network in &cluster.trusts_public {
        let name = network.value.name();
        writer.allows(&format!("plaintext between public addresses of {name}"));
    }
    for (target, namespace) in &cluster.monitors {
        writer.allows(&format!("scraping by {namespace} on {}", target.value));
    }
    for component in &cluster.without_tls {
        Writer::new(facts, &component.value, Kind::Reach).allows("plaintext to its stores");
    }
    for host in cluster.inventory.hosts() {
        let mut writer = Writer::new(facts, format!("{HOST_PREFIX}{}", host.name), Kind::Reach);
        writer.notes(&format!("SSH port = {}", host.ssh_port()));
        if !host.public_addresses().is_empty() {
            writer.allows("a public address");
        }
        for open in &host.open_ports {
            let (port, protocol) = (open.value.port, open.value.protocol());
            writer.allows(&format!("port {port}/{protocol} from anyone"));
        }
    }
}

pub(super) fn add_facts(
    one: &DeployedComponent<'_>,
    all: &[DeployedComponent<'_>],
    facts: &mut Vec<Fact>,
) {
    let mut writer = Writer::new(facts, one.name, Kind::Reach);
    add_protections(one, &mut writer);
    add_connections(one, all, &mut writer);
    for workload in one.workloads() {
        let openings = one.plan.ingress.iter();
        for opening in openings.filter(|opening| opening.group == workload.name) {
            add_open_networks(one, all, opening, &mut writer);
        }
        if !one.plan.operators.is_empty() {
            for port in &workload.published {
                writer.notes(&format!("operators reach port {port}"));
            }
        }
    }
}

fn add_protections(one: &DeployedComponent<'_>, writer: &mut Writer<'_>) {
    let encryption = one.plan.encryption(one.name);
    if encryption.clients_use_tls() {
        writer.ensures("TLS");
    }
    if !encryption.allows_plain() {
        writer.ensures("that plaintext is refused");
    }
    for endpoint in &one.declaration.endpoints {
        if endpoint.login.is_some() {
            writer.ensures(&format!("a password for {}", endpoint.protocol));
        }
        for login in endpoint.login.iter().chain(&endpoint.logins) {
            writer.notes(&format!(
                "user {} has secret {}",
                login.user, login.password
            ));
        }
        if let ServedBy::External(remote) = &endpoint.served {
            writer.notes(&format!("outside server {remote}"));
            if !matches!(endpoint.transport, Transport::Plaintext) {
                writer.ensures("TLS");
            }
            if matches!(endpoint.transport, Transport::Verified { .. }) {
                writer.ensures("a verified certificate");
            }
        }
    }
}

/// They stand with the client, so that a new service adds lines at one place only.
fn add_connections(
    one: &DeployedComponent<'_>,
    all: &[DeployedComponent<'_>],
    writer: &mut Writer<'_>,
) {
    for need in &one.declaration.needs {
        let Some((server, endpoint)) = find(all, &need.endpoint) else {
            continue;
        };
        let text = format!("connections to {}", need.endpoint);
        let is_store = server.workloads().any(|it| !it.volumes.is_empty());
        // With a password, the secret is what weakens.
        if one.is_application && is_store && !server.is_application && endpoint.login.is_none() {
            writer.add(Verb::Allows, &text, "no password");
        } else if server.name != one.name {
            writer.notes(&text);
        }
    }
}

fn add_open_networks(
    one: &DeployedComponent<'_>,
    all: &[DeployedComponent<'_>],
    opening: &Ingress,
    writer: &mut Writer<'_>,
) {
    let Ingress { group, port, from } = opening;
    let mut fronts = one.declaration.fronts.iter();
    let endpoint = match fronts.find(|front| &front.group == group && &front.port == port) {
        Some(front) => find(all, &front.endpoint).map(|(_, endpoint)| endpoint),
        None => one.declaration.endpoints.iter().find(|endpoint| {
            endpoint.group() == Some((group, port))
                || endpoint.plaintext_port.as_ref() == Some(port)
        }),
    };
    let from = match from {
        ExternalClients::Anyone => "anyone".to_owned(),
        ExternalClients::Network(network) => format_source(*network),
    };
    let first = one.plan.workload(group).and_then(|it| it.members.first());
    let number = first.and_then(|member| member.port(port));
    let number = number.map_or_default(|number| number.to_string());
    let (what, login) = match endpoint.filter(|_| !one.is_application) {
        // The port of a store changes its name with TLS.
        Some(endpoint) if endpoint.login.is_some() => (endpoint.protocol.to_owned(), ", password"),
        Some(_) => (format!("port {port}"), ", no known password"),
        None => (format!("port {port}"), ""),
    };
    let text = format!("{what} from {from}");
    writer.add(Verb::Allows, &text, &format!("{number}{login}"));
}

fn find<'a>(
    all: &'a [DeployedComponent<'a>],
    wanted: &EndpointRef,
) -> Option<(&'a DeployedComponent<'a>, &'a Endpoint)> {
    let server = all.iter().find(|one| *one.name == wanted.component)?;
    Some((server, server.declaration.endpoint(&wanted.endpoint)?))
}
