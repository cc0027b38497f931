//! The nodes of a cluster, their release of K3S, and its ports.

use std::collections::BTreeSet;

use crate::literal::{HostName, Ip, Name, Port};
use crate::model::Host;
use crate::plan::Plan;

/// The store that the servers share: the ports for clients and for peers.
pub(super) const DATASTORE_PORTS: [Port; 2] = [Port::constant(2379), Port::constant(2380)];

pub(super) const KUBELET_PORT: Port = Port::constant(10250);

/// The inventory's name of the image whose tag says which release of K3S hosts get.
pub(super) const IMAGE: &str = "k3s";

pub(super) const API_PORT: Port = Port::constant(6443);

pub(super) struct Release(pub(super) String);

impl Release {
    /// The release that the inventory pins; `None` if it pins none, or if the tag is not a release.
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        let tag = plan.inventory.image(IMAGE)?.image.tag().to_owned();
        // An image's tag cannot have a `+`.
        let (version, build) = tag.split_once("-k3s")?;
        let numbers = version.strip_prefix('v')?.split('.');
        let numbers: Vec<u32> = numbers
            .map(|number| number.parse().ok())
            .collect::<Option<_>>()?;
        (numbers.len() == 3 && build.parse::<u32>().is_ok())
            .then(|| Self(format!("{version}+k3s{build}")))
    }

    /// `v1.35`
    pub(super) fn minor(&self) -> String {
        let parts: Vec<&str> = self.0.splitn(3, '.').take(2).collect();
        parts.join(".")
    }
}

/// The hosts of the cluster, and the role of each in K3S.
pub(super) struct Nodes<'a> {
    /// In the order in which they start; the first begins the cluster.
    pub(super) servers: Vec<(&'a Host, Ip)>,
    pub(super) agents: Vec<(&'a Host, Ip)>,
}

impl<'a> Nodes<'a> {
    /// `None` if no network connects all hosts.
    pub(super) fn of(plan: &'a Plan) -> Option<Self> {
        let members = plan.workloads.iter().flat_map(|workload| &workload.members);
        let used: BTreeSet<&HostName> = members.map(|member| &member.host).collect();
        let hosts = plan.inventory.hosts().iter();
        let hosts: Vec<&Host> = hosts.filter(|host| used.contains(&host.name)).collect();
        let network = plan.inventory.networks().iter().find(|network| {
            let mut hosts = hosts.iter();
            hosts.all(|host| host.address_on(&network.name).is_some())
        })?;
        let wanted = if hosts.len() < 3 { 1 } else { 3 };
        let mut zones: BTreeSet<&Name> = BTreeSet::new();
        let (apart, others): (Vec<&Host>, Vec<&Host>) = hosts.iter().copied().partition(|host| {
            let zone = host.zone.as_ref();
            zone.is_some_and(|zone| zones.insert(zone))
        });
        let servers: Vec<&Host> = apart.into_iter().chain(others).take(wanted).collect();
        let at = |host: &'a Host| host.address_on(&network.name).map(|at| (host, at.ip));
        let is_server = |host: &Host| servers.iter().any(|known| known.name == host.name);
        let agents = hosts.iter().copied().filter(|host| !is_server(host));
        Some(Self {
            agents: agents.filter_map(at).collect(),
            servers: servers.iter().copied().filter_map(at).collect(),
        })
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (&'a Host, Ip)> {
        self.servers.iter().chain(&self.agents).copied()
    }

    pub(super) fn is_server(&self, host: &Host) -> bool {
        let mut servers = self.servers.iter();
        servers.any(|(server, _)| server.name == host.name)
    }
}
