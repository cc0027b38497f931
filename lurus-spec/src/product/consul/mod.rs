//! Consul: a catalogue of all services, with a readiness check of every instance.
//!
//! The n-th server runs on the n-th host, and all servers have the same settings. The agent on each host registers the instances
//! of this host, with the readiness probe of their component. The agent is a server, or a client agent on a host without a
//! server. So a lost host removes exactly its own instances from the catalogue.
//!
//! ACLs are not enabled, so it requires TLS also in a plaintext cluster: RPC then needs a certificate, and the HTTP API is read-only and
//! reveals no keys. No other component needs Consul, so you can leave it out by removing one line.
//!
//! TLS and plaintext RPC share a port. HTTPS has its own port; if encryption is required, plaintext HTTP listens only on the
//! loopback address, for operators' commands.

mod check;
mod health;
mod lower;
mod membership;
mod monitoring;
mod operations;
mod rotation;

#[cfg(test)]
mod tests;

use std::borrow::Borrow;

use crate::component::monitoring::{Observer, ObserverTarget};
use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FailoverTime,
    Group, GroupMember, Lowering, Need, Quorum, Reach, SecretDeclaration, Site, Speaks, Survival,
    Transport, place, place_by_host,
};
use crate::literal::{Duration, Name, Port, Size};
use crate::localization::Words;
use crate::model::{Described, Encryption, HostRef, Meta, Setting, Upgrade, VersionStep};
use crate::plan::{
    ClientAccess, Details, EncryptionState, PlatformService, PortName, Procedure, Rotation,
    Workload,
};
use crate::product::common::{client_listing_commands, no_downgrade, probe};
use crate::report::Origin;

pub(crate) use check::RULES;

/// Consul servers, which keep the service catalogue, and agents, which run each instance's readiness check.
///
/// The HTTP API is read-only.
#[derive(Component, Clone, Debug)]
#[component(kind = "consul")]
pub struct Consul {
    meta: Meta,
    /// Hosts without a Consul server whose instances are registered too. Each of them gets a client agent.
    #[option(
        each = "agents",
        default = "none",
        cost = "recreate",
        manual,
        call = ".agents(hosts.skip(3))"
    )]
    agents: Vec<Setting<HostRef>>,
    /// The name of the data centre. It is part of the DNS names that Consul answers, and of its data.
    #[option(default_value = "dc1", cost = "data-danger")]
    datacenter: Option<Setting<Name>>,
    /// Whether the servers serve Consul's web interface, at `/ui/` on the port of the API. Like the API, it has no login.
    #[option(default = "false", cost = "restart", manual, call = ".ui()")]
    ui: Option<Setting<bool>>,
    /// HTTP API port.
    #[option(default_value = "8500", cost = "recreate")]
    http_port: Option<Setting<Port>>,
    /// HTTPS API port, if Consul is encrypted.
    #[option(default_value = "8501", cost = "recreate")]
    https_port: Option<Setting<Port>>,
    /// Port for DNS queries, such as `redis.service.consul`.
    #[option(default_value = "8600", cost = "recreate")]
    dns_port: Option<Setting<Port>>,
    /// RPC port, on which servers accept requests from other servers and from agents.
    #[option(default_value = "8300", cost = "procedure")]
    server_port: Option<Setting<Port>>,
    /// Gossip port (TCP and UDP), which servers and agents use for failure detection.
    #[option(default_value = "8301", cost = "procedure")]
    gossip_port: Option<Setting<Port>>,
}

const HTTP: &str = "http";
const HTTPS: &str = "https";
const DNS: &str = "dns";
const SERVER: &str = "server";
const GOSSIP: &str = "gossip";

/// Servers of Consul 1.14 and later also listen on this port, with TLS, for other data centres and sidecars, which this cluster
/// does not have. The setting that would turn the port off is unknown to earlier versions, which refuse it.
const SIDECAR_PORT: (&str, u16) = ("grpc-tls", 8503);

/// Memory limit of a server, unless the description sets one. This is enough for a few thousand instances.
const MEMORY: Size = Size::mib(512);

/// Memory limit of a client agent.
const AGENT_MEMORY: Size = Size::mib(192);

/// The port at which others use the HTTP interface.
fn api_port(state: Encryption) -> &'static str {
    if state.clients_use_tls() { HTTPS } else { HTTP }
}

#[lurus_macros::manual]
impl ConsulRef {
    /// The HTTP API of an agent: the server or client agent on the client's own host. Each of its hosts needs one (`L0418`).
    pub fn http(&self) -> EndpointRef {
        EndpointRef::new(self, HTTP)
    }
}

impl Consul {
    pub(in crate::product) fn failover_time() -> FailoverTime {
        FailoverTime {
            steps: vec![(
                Duration::secs(10),
                "the servers elect a leader, and agents find it",
            )],
            exclusions: vec!["blocking queries that wait at the lost server"],
            ..FailoverTime::default()
        }
    }

    /// Registers the instances of these hosts too, with a client agent on each host.
    #[track_caller]
    #[must_use]
    pub fn agents(mut self, hosts: impl IntoIterator<Item: Borrow<HostRef>>) -> Self {
        let origin = Origin::caller();
        let hosts = crate::model::host_list(hosts).into_iter();
        self.agents
            .extend(hosts.map(|host| Setting::new(host, origin.clone())));
        self
    }

    /// Serves Consul's web interface, which `cargo xtask tunnel` brings to your machine.
    #[track_caller]
    #[must_use]
    pub fn ui(mut self) -> Self {
        self.ui = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// The group of client agents.
    fn agents_name(&self) -> Name {
        self.meta.derive("agents")
    }

    /// The ports of a server. Those of a client agent are the first three.
    fn ports(&self) -> [(PortName, Port, Origin); 5] {
        let (sidecars, number) = SIDECAR_PORT;
        let number = Setting::new(Port::constant(number), self.meta.name.origin.clone());
        [
            (HTTP, self.http_port_or_default()),
            (DNS, self.dns_port_or_default()),
            (GOSSIP, self.gossip_port_or_default()),
            (SERVER, self.server_port_or_default()),
            (sidecars, number),
        ]
        .map(|(name, port)| (name.into(), port.value, port.origin))
    }

    fn agent_members(
        &self,
        site: &Site<'_>,
        ports: &[(PortName, Port, Origin)],
    ) -> Vec<GroupMember> {
        let hosts = self.agents.iter().map(|agent| agent.value);
        let name = self.agents_name();
        let mut members = place_by_host(&self.meta, site, &name, hosts, AGENT_MEMORY, ports);
        for (member, agent) in members.iter_mut().zip(&self.agents) {
            // The memory setting of the description applies only to servers.
            (member.memory, member.memory_origin) = (AGENT_MEMORY, self.meta.name.origin.clone());
            member.origin = agent.origin.clone();
        }
        members
    }
}

impl Component for Consul {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let state = site.encryption(name);
        let (https, origin) = self.https_port_or_default().into_parts();
        let secure = Vec::from_iter(state.is_served().then(|| (HTTPS.into(), https, origin)));
        let tls_ports: Vec<PortName> = secure
            .iter()
            .map(|(name, ..)| PortName::clone(name))
            .collect();
        let has_both = state.is_served() && state.allows_plain();
        let twin_ports = Vec::from_iter(has_both.then(|| [HTTP.into(), HTTPS.into()]));
        let of_servers = [&self.ports()[..], &secure].concat();
        let of_all = &[&of_servers[..3], &secure].concat();
        // Gossip has a key of its own in every state.
        let gossip = |name, group: &Name| Endpoint {
            transport: if state.clients_use_tls() {
                Transport::Encrypted
            } else {
                Transport::Plaintext
            },
            ..Endpoint::new(name, "serf", group.clone(), GOSSIP, Reach::Each)
        };
        let readiness = Some(probe(api_port(state), "/v1/status/leader"));
        let servers = Group {
            quorum: Some(Quorum {
                of: "the Consul catalogue",
            }),
            peer_ports: vec![SERVER.into(), GOSSIP.into()],
            udp_ports: vec![GOSSIP.into(), DNS.into()],
            tls_ports: tls_ports.clone(),
            twin_ports: twin_ports.clone(),
            flushes: true,
            readiness: readiness.clone(),
            ..Group::new(name.clone(), place(meta, site, MEMORY, &of_servers))
        };
        let survival = Survival::majority(
            Words::new("a majority of Consul servers", "Consul 服务器的多数"),
            servers.member_names(),
        );
        let mut rules = vec![health::with_alert(monitoring::server_rules(name), site)];
        let (mut groups, mut endpoints, mut needs) = (
            vec![servers],
            vec![
                Endpoint::new(HTTP, "http", name.clone(), HTTP, Reach::Any)
                    .with_tls_port(state, HTTPS),
                Endpoint {
                    transport: Transport::of(state),
                    ..Endpoint::new(SERVER, "consul", name.clone(), SERVER, Reach::Each)
                },
                gossip(GOSSIP, name),
            ],
            Vec::new(),
        );
        if !self.agents.is_empty() {
            let agents = self.agents_name();
            groups.push(Group {
                peer_ports: vec![GOSSIP.into()],
                udp_ports: vec![GOSSIP.into(), DNS.into()],
                tls_ports,
                twin_ports,
                readiness,
                ..Group::new(agents.clone(), self.agent_members(site, of_all))
            });
            endpoints.push(gossip("agents-gossip", &agents));
            let api = Endpoint::new("agents-http", "http", agents.clone(), HTTP, Reach::Any);
            endpoints.push(Endpoint {
                backend: Some(self.reference().http()),
                ..api.with_tls_port(state, HTTPS)
            });
            let need = |group: &Name, endpoint| Need {
                group: group.clone(),
                endpoint: EndpointRef::new(&self.reference(), endpoint),
                origin: meta.name.origin.clone(),
            };
            rules.push(monitoring::agent_rules(&agents));
            needs.extend([
                need(&agents, SERVER),
                need(&agents, GOSSIP),
                need(name, "agents-gossip"),
            ]);
        }
        Declaration {
            image: Some("consul"),
            observers: groups
                .iter()
                .map(|group| Observer {
                    group: group.name.clone(),
                    scope: ObserverTarget::Readiness,
                })
                .collect(),
            metrics: monitoring::metrics(&groups, api_port(state)),
            rule_groups: rules,
            dashboards: vec![monitoring::dashboard(name)],
            groups,
            endpoints,
            needs,
            secrets: vec![SecretDeclaration::new(
                meta,
                "gossip-key",
                Words::new(
                    "gossip encryption between Consul agents",
                    "Consul 各代理（agent）之间加密 gossip 通信",
                ),
            )],
            survival: vec![survival],
            remedies: [(
                HTTP.to_owned(),
                format!("add those hosts to the `.agents([…])` of `{name}`"),
            )]
            .into(),
            ..Declaration::default()
        }
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn is_open_without_tls(&self) -> bool {
        true
    }

    fn changed_defaults(&self, cluster: &Cluster) -> Vec<ChangedDefault> {
        let effect = "its API is then read-only, and other hosts read it over HTTPS, with the cluster's CA certificate";
        ChangedDefault::of_open_store(&self.meta.name.value, cluster, effect, true)
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        let agents = (!self.agents.is_empty()).then(|| self.agents_name());
        let groups = [&self.meta.name.value].into_iter().chain(&agents);
        let ports = [self.http_port_or_default().value];
        let client_listings =
            groups.flat_map(|group| client_listing_commands(lowering.members(group), &ports));
        EncryptionState {
            plaintext_clients: client_listings.collect(),
            ..EncryptionState::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        const {
            &[
                no_downgrade("consul"),
                Upgrade {
                    image: "consul",
                    version_prefix: "",
                    max_step: VersionStep::Through([1, 21, 7]),
                    instead: "first run 1.21.7 or a later 1.21 on all servers",
                },
            ]
        }
    }

    fn platform_service(&self) -> Option<PlatformService> {
        Some(PlatformService::Discovery)
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(Data::WithoutBackup(Words::new(
            "Agents register all instances again; the contents of the KV store are lost.",
            "各代理会重新注册所有实例；人工写入键值存储的内容会丢失。",
        )))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        details
            .probes
            .extend(health::probes(&self.meta.name.value, lowering));
        membership::automate(self, lowering, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        rotation::rotations(self, lowering)
    }
}
