//! Servers, client agents, and the instances that each of them registers.

use std::collections::BTreeMap;

use crate::component::{Lowering, Reach, is_at_least_version};
use crate::literal::{AbsPath, Duration, HostName, Name, Size};
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{
    Ask, Body, ClientAccess, ConfigDir, ConfigFile, Cost, Health, Member, PortName, Probe,
    Resources, Steps, Stop, Symbol, Tls, Volume, Workload, checked,
};
use crate::product::consul::{
    AGENT_MEMORY, Consul, GOSSIP, HTTP, MEMORY, api_port, health, membership, operations,
};
use crate::yaml::{Node, map, seq};

/// User and group of the agents. It is the image's own user, who therefore owns a new volume.
const USER: &str = "100:1000";

/// Time between two checks of an instance.
const CHECK_INTERVAL: &str = "10s";

/// Time in which an instance has to answer a check.
const CHECK_TIMEOUT: &str = "3s";

/// Whether an agent keeps the catalogue, or only registers the instances on its host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Server,
    Client,
}

/// A source address that no connection can have. To Consul, an empty list means everybody.
const DENY_ALL: &str = "255.255.255.255/32";

/// Endpoints that hand out a secret on a mere GET: the gossip key, and keys of the service mesh, which snapshots contain too.
const SECRET_ENDPOINTS: [&str; 4] = [
    "/v1/operator/keyring",
    "/v1/snapshot",
    "/v1/connect",
    "/v1/agent/connect",
];

/// `consul reload` reports an invalid file, but needs write access to the API.
fn reload_cost(state: Encryption) -> Cost {
    match state {
        // An agent that reloads during a step to `Accepted` may still be read-only.
        Encryption::Accepted | Encryption::Required => Cost::signal("HUP"),
        Encryption::Off | Encryption::Offered => Cost::Reload("consul reload".to_owned()),
    }
}

/// Who may do what with the HTTP API. On a host, all containers share the loopback address, so it proves nothing.
fn http_config(state: Encryption) -> Node {
    match state.allows_plain() {
        true => map([("allow_write_http_from", ["127.0.0.0/8"])]),
        false => map([("allow_write_http_from", [DENY_ALL])])
            .with("block_endpoints", seq(SECRET_ENDPOINTS)),
    }
}

pub(super) fn lower(consul: &Consul, lowering: &Lowering<'_>) -> Vec<Workload> {
    let mut instances = instances(consul, lowering);
    let servers = agent_workload(consul, lowering, Role::Server, &mut instances);
    let mut workloads = vec![Workload {
        status: Some(health::status()),
        membership: membership::server_contract(consul, lowering),
        resizing: Some(membership::resizing(servers.members.len())),
        ..servers
    }];
    if !consul.agents.is_empty() {
        workloads.push(Workload {
            membership: membership::agent_contract(),
            ..agent_workload(consul, lowering, Role::Client, &mut instances)
        });
    }
    workloads
}

fn agent_workload(
    consul: &Consul,
    lowering: &Lowering<'_>,
    role: Role,
    instances: &mut BTreeMap<HostName, Vec<Node>>,
) -> Workload {
    let meta = &consul.meta;
    let (group, limits, cost, summary) = match role {
        Role::Server => (
            meta.name.value.clone(),
            Resources::of(meta, MEMORY),
            Cost::Steps(Steps::rolling_restart(Words::new(
                "one server at a time, the leader last",
                "逐台重启服务器，leader 最后",
            ))),
            Words::new(
                "Consul server: keeps the catalogue, and checks the instances on its host",
                "Consul 服务器：保存服务目录，并检查本机的实例",
            ),
        ),
        Role::Client => (
            consul.agents_name(),
            Resources::memory(AGENT_MEMORY, meta.name.origin.clone()),
            Cost::Restart,
            Words::new(
                "Consul agent: checks the instances on its host, and reports to the servers",
                "Consul 代理：检查本机的实例并报告给服务器",
            ),
        ),
    };
    let members = lowering.members(&group);
    let state = lowering.site.encryption(&meta.name.value);
    let host_config = members.iter().map(|Member { host, .. }| {
        let services = instances.remove(host).unwrap_or_default();
        let registered = ConfigDir {
            mount: checked::<AbsPath>(&format!("/etc/consul/on-{host}")),
            files: vec![ConfigFile::new(
                "services.json",
                Body::json(map([("services", seq(services))])),
                reload_cost(state),
            )],
        };
        (host.clone(), vec![registered])
    });
    let settings = Body::json(agent_config(consul, lowering, role));
    let mut start = include_str!("start.sh").to_owned();
    if role == Role::Server && consul.ui.is_some() {
        // The setting in the file was renamed in Consul 1.9, and the flag was not.
        start = start.replace("exec consul agent", "exec consul agent -ui");
    }
    let start = Body::Lines(start.into());
    let key = Symbol::Secret(meta.secret("gossip-key"));
    let http = Symbol::OwnPort(HTTP.into());
    let local_address = format!("127.0.0.1:{http}");
    let soft_limit = format!("{}B", limits.memory.bytes() / 10 * 9);
    let at = match state.is_served() {
        true => local_address.clone(),
        false => format!("{}:{http}", Symbol::OwnAddress),
    };
    let leader = format!("wget -q -T 3 -O - http://{at}/v1/status/leader | grep -q :");
    // Checks read their authority only once.
    let mut tls = lowering.certified(&group, reload_cost(state), Cost::Restart);
    if let (
        Role::Server,
        Some(Tls {
            server_certificate: Some(serves),
            ..
        }),
    ) = (role, &mut tls)
    {
        // By this name, agents tell a server from any other member with a certificate.
        let datacenter = consul.datacenter_or_default().value;
        serves.names.push(format!("server.{datacenter}.consul"));
    }
    let tls = tls.or_else(|| lowering.observer_tls(Cost::Restart));
    // For checks. With `ca_file` instead, a server would tell the others that it serves TLS itself.
    let ca = tls
        .as_ref()
        .map(|_| (checked("SSL_CERT_FILE"), Tls::AUTHORITY.into()));
    Workload {
        tls,
        user: Some(USER.to_owned()),
        command: vec![
            "sh".into(),
            "/etc/consul/agent/start.sh".into(),
            Symbol::OwnHost.into(),
            Symbol::OwnBind.into(),
        ],
        env: [
            (checked("CONSUL_GOSSIP_KEY"), key.into()),
            // For the commands of operators, and for `consul reload`.
            (checked("CONSUL_HTTP_ADDR"), local_address.into()),
            // The runtime frees memory sooner when it comes near this limit, so that the agent is not killed.
            (checked("GOMEMLIMIT"), soft_limit.into()),
        ]
        .into_iter()
        .chain(ca)
        .collect(),
        config: vec![ConfigDir {
            mount: checked("/etc/consul/agent"),
            files: vec![
                ConfigFile::new("agent.json", settings, cost.clone()),
                ConfigFile::new("start.sh", start, cost),
            ],
        }],
        host_config: host_config.collect(),
        volumes: vec![Volume {
            name: "data",
            mount: checked("/consul/data"),
            size: Size::gib(1),
        }],
        // An agent is healthy while it knows a leader.
        health: Some(Health::command(["sh", "-c", &leader], Duration::secs(60))),
        stop: Stop {
            signal: None,
            grace: Duration::secs(30),
            needed: match role {
                Role::Server => Duration::secs(5),
                // The agent tells all members that it leaves, and waits until they know.
                Role::Client => Duration::secs(10),
            },
        },
        scratch: vec![checked("/tmp")],
        // Other servers keep this address in their data.
        stable_address: true,
        stored_peers: (role == Role::Server && members.len() > 1).then(operations::stored_peers),
        published: match role {
            Role::Server => vec![api_port(state).into()],
            Role::Client => Vec::new(),
        },
        ..lowering.workload(
            meta,
            &group,
            summary,
            Resources {
                open_files: 16_384,
                ..limits
            },
        )
    }
}

/// The settings of an agent. Consul 1.8 and 1.17 both accept them.
fn agent_config(consul: &Consul, lowering: &Lowering<'_>, role: Role) -> Node {
    let joins = lowering.peers(&consul.meta.name.value, GOSSIP);
    let [http, dns, gossip, server, _] = consul.ports().map(|(_, port, _)| port.get());
    let state = lowering.site.encryption(&consul.meta.name.value);
    let https = consul.https_port_or_default().value.get();
    let ports = map([("http", http), ("dns", dns)])
        .with_some("https", state.is_served().then_some(https))
        .with("serf_lan", gossip)
        .with("server", server)
        // Port for other data centres, which this cluster does not have.
        .with("serf_wan", -1);
    let telemetry = map([("prometheus_retention_time", "5m")]).with("disable_hostname", true);
    let mut common = map([("node_name", Symbol::OwnName.token())])
        .with("datacenter", consul.datacenter_or_default().value.as_str())
        .with("data_dir", "/consul/data")
        .with("node_meta", map([("host", Symbol::OwnHost.token())]))
        .with("bind_addr", Symbol::OwnBind.token())
        .with("advertise_addr", Symbol::OwnIp.token())
        .with("ports", ports)
        .with("retry_join", seq(joins.iter().map(ToString::to_string)))
        .with("retry_interval", "5s")
        // Use the key of the description, not an older one from the volume.
        .with("disable_keyring_file", true)
        .with("http_config", http_config(state))
        .with("disable_update_check", true)
        .with("telemetry", telemetry);
    if state.is_served() {
        common = with_tls(
            common,
            state,
            is_at_least_version(&lowering.image(&consul.meta), &[1, 12]),
        );
    }
    if !state.allows_plain() {
        common = common.with("addresses", map([("http", "127.0.0.1")]));
    }
    let servers = i64::try_from(joins.len()).unwrap_or(i64::MAX);
    match role {
        Role::Server => common
            .with("server", true)
            .with("bootstrap_expect", servers)
            // A stopped server comes back, so it must not remove itself from the quorum.
            .with("leave_on_terminate", false)
            .with("skip_leave_on_interrupt", true)
            // Fast elections, as on dedicated machines. The default is for the smallest machines.
            .with("performance", map([("raft_multiplier", Node::Int(1))])),
        Role::Client => common
            .with("server", false)
            .with("leave_on_terminate", true)
            .with("skip_leave_on_interrupt", false),
    }
}

/// The settings of an agent with those for TLS, which have a section of their own from Consul 1.12 on.
fn with_tls(settings: Node, state: Encryption, has_section: bool) -> Node {
    let files = |node: Node| {
        node.with("ca_file", Tls::AUTHORITY)
            .with("cert_file", Tls::CHAIN)
            .with("key_file", Tls::KEY)
            .with("verify_outgoing", state.clients_use_tls())
    };
    let between_agents = |node: Node, incoming: &'static str| {
        node.with("verify_server_hostname", state.clients_use_tls())
            .with(incoming, !state.allows_plain())
    };
    if !has_section {
        return between_agents(files(settings), "verify_incoming_rpc");
    }
    let section = map([
        ("defaults", files(Node::empty_map())),
        (
            "internal_rpc",
            between_agents(Node::empty_map(), "verify_incoming"),
        ),
    ]);
    // The gRPC port has an API of its own, which `http_config` does not restrict.
    let grpc = map([("verify_incoming", true)]);
    let section = section.with_some("grpc", (!state.allows_plain()).then_some(grpc));
    settings.with("tls", section)
}

/// The complete catalogue: the name of each service, with its members if all of them pass the probe.
pub(super) fn client_access(consul: &Consul, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let mut listed: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for Registration { name, member, .. } in registrations(consul, lowering) {
        let members = listed.entry(name).or_default();
        members.push(member.name.to_string());
    }
    let name = &consul.meta.name.value;
    let state = lowering.site.encryption(name);
    let mut contract =
        lowering.client_access(&consul.meta, "consul", name, &api_port(state).into());
    let listed = listed
        .into_iter()
        .map(|(name, members)| (name, seq(members)));
    contract.entry = contract
        .entry
        .with("services", map(listed))
        .with_some("tls", state.clients_use_tls().then_some(true));
    vec![contract]
}

/// One instance in the catalogue.
struct Registration<'a> {
    component: &'a Name,
    group: &'a Name,
    member: &'a Member,
    /// The service's name.
    name: String,
    /// The port of the service.
    port: PortName,
    readiness: &'a Probe,
}

impl Registration<'_> {
    /// The registration in the configuration of the agent on the instance's host.
    fn service(&self, lowering: &Lowering<'_>) -> Node {
        let Self { member, name, .. } = self;
        let offered = lowering.peer(self.group, member, &self.port);
        let probed = lowering.peer(self.group, member, &self.readiness.port);
        let check = match &self.readiness.check {
            Ask::Http(path) if lowering.is_tls(self.group, &self.readiness.port) => {
                ("http", format!("https://{probed}{path}"))
            }
            Ask::Http(path) => ("http", format!("http://{probed}{path}")),
            Ask::Tcp => ("tcp", probed.to_string()),
        };
        let headers = lowering.probe_headers(self.group);
        let has_headers = self.readiness.check != Ask::Tcp && !headers.is_empty();
        let headers = headers
            .into_iter()
            .map(|(name, value)| (name, seq([value])));
        let check = map([check])
            .with_some("header", has_headers.then(|| map(headers)))
            .with("name", "ready")
            .with("interval", CHECK_INTERVAL)
            .with("timeout", CHECK_TIMEOUT);
        let id = if name == self.group.as_str() {
            member.name.to_string()
        } else {
            format!("{name}:{}", member.name)
        };
        map([("id", id.as_str()), ("name", name)])
            .with("address", offered.address)
            .with("port", Node::Int(i64::from(offered.port)))
            .with("tags", seq([self.component.as_str()]))
            .with("meta", map([("member", member.name.as_str())]))
            .with("checks", seq([check]))
    }
}

/// The instances that the agent of each host registers.
fn instances(consul: &Consul, lowering: &Lowering<'_>) -> BTreeMap<HostName, Vec<Node>> {
    let mut by_host: BTreeMap<HostName, Vec<Node>> = BTreeMap::new();
    for registration in registrations(consul, lowering) {
        let host = registration.member.host.clone();
        let of_host = by_host.entry(host).or_default();
        of_host.push(registration.service(lowering));
    }
    by_host
}

/// Every instance that answers a probe.
///
/// An instance is registered once for each endpoint that its group offers: the first endpoint under the group's name, the others
/// as `<group>-<endpoint>`. An endpoint that the group is a proxy for is registered as `<component>-<endpoint>`.
fn registrations<'a>(consul: &Consul, lowering: &'a Lowering<'_>) -> Vec<Registration<'a>> {
    let mut registrations = Vec::new();
    for (component, declaration) in lowering.declarations() {
        // Consul registers itself.
        if component == &consul.meta.name.value {
            continue;
        }
        for group in &declaration.groups {
            let Some(readiness) = &group.readiness else {
                continue;
            };
            for (name, port) in offered_services(declaration, &group.name, &readiness.port) {
                let members = lowering.members(&group.name).iter();
                registrations.extend(members.map(|member| Registration {
                    component,
                    group: &group.name,
                    member,
                    name: name.clone(),
                    port: port.clone(),
                    readiness,
                }));
            }
        }
    }
    registrations
}

/// The services that a group offers, each with its name and port. A group without endpoints is listed with the port of its probe.
fn offered_services(
    declaration: &crate::component::Declaration,
    group: &Name,
    probed: &PortName,
) -> Vec<(String, PortName)> {
    let mut offers: Vec<(String, PortName)> = Vec::new();
    for endpoint in &declaration.endpoints {
        let Some((serves, port)) = endpoint.group() else {
            continue;
        };
        let is_new = offers.iter().all(|(_, known)| known != port);
        if serves == group && endpoint.reach != Reach::Role && is_new {
            let name = match offers.is_empty() {
                true => group.to_string(),
                false => format!("{group}-{}", endpoint.name),
            };
            offers.push((name, port.clone()));
        }
    }
    if offers.is_empty() {
        offers.push((group.to_string(), probed.clone()));
    }
    let fronts = declaration
        .fronts
        .iter()
        .filter(|front| &front.group == group);
    offers.extend(fronts.map(|front| {
        let backend = &front.endpoint;
        (
            format!("{}-{}", backend.component, backend.endpoint),
            front.port.clone(),
        )
    }));
    offers
}
