//! Time servers among the hosts.
//!
//! In: a plan. Out: the chrony settings of each host, and the hosts that may ask it for the time. The servers in the
//! distribution's own file stay; these lines are added to them. Leases, elections and alerts compare the clocks of different
//! hosts.
//!
//! A host that is added at the end of the inventory restarts no chrony: the others keep their roles, and only the list of sources, which
//! chrony can reload, has the addresses of hosts.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::file_tree::{File, header};
use crate::literal::{HostName, Ip, Port};
use crate::model::Network;
use crate::plan::{Cost, Plan};
use crate::targets::hosts::machine::Machines;
use crate::targets::upload_cost;

/// The port of NTP (RFC 5905).
pub(super) const NTP_PORT: Port = Port::constant(123);

/// How many hosts, and how many zones, have a time server. The number is fixed so that the files grow with the number of hosts, not with its square.
/// Four servers can tell which one of them is wrong, and a fifth may be unavailable (RFC 8633, section 3.2).
const TIME_SERVER_COUNT: usize = 5;

/// The hosts that carry members, and those of them that are time servers.
#[derive(Debug)]
pub(super) struct TimeServers<'a> {
    plan: &'a Plan,
    used_hosts: BTreeSet<&'a HostName>,
    servers: BTreeSet<&'a HostName>,
}

impl<'a> TimeServers<'a> {
    /// Chooses the first hosts of the inventory, and the first host of each of its first zones.
    pub(super) fn of(plan: &'a Plan, machines: &Machines<'a>) -> Self {
        let used_hosts: BTreeSet<&HostName> = machines.keys().copied().collect();
        let hosts = plan.inventory.hosts().iter();
        let hosts = hosts.filter(|host| used_hosts.contains(&host.name));
        let mut zones = BTreeSet::new();
        let of_zones = hosts
            .clone()
            .filter(|host| host.zone.as_ref().is_some_and(|zone| zones.insert(zone)));
        let servers = hosts
            .take(TIME_SERVER_COUNT)
            .chain(of_zones.take(TIME_SERVER_COUNT));
        let servers = servers.map(|host| &host.name).collect();
        Self {
            plan,
            used_hosts,
            servers,
        }
    }

    /// The addresses that may ask this host for the time.
    pub(super) fn allowed_clients(&self, host: &HostName) -> BTreeSet<Ip> {
        match self.servers.contains(host) {
            true => self.reachable_peers(&self.used_hosts, host),
            false => BTreeSet::new(),
        }
    }

    /// The chrony files of this host, by their paths below the root.
    pub(super) fn files(&self, host: &HostName) -> [(String, File); 2] {
        let project = self.plan.identity().project();
        let header = header(&self.plan.cluster);
        let file = |kind: &str, text: String, cost| {
            let file = File::text(format!("# {header}\n{text}"));
            let path = format!("etc/chrony/{kind}.d/60-{project}.{kind}");
            (path, file.with_reader("the host's clock", cost))
        };
        let restart = upload_cost("systemctl restart chrony");
        let reload = Cost::Reload("chronyc reload sources".to_owned());
        [
            file("conf", self.settings(host), restart),
            file("sources", self.sources(host), reload),
        ]
    }

    fn settings(&self, host: &HostName) -> String {
        let mut out = "# Steps a wrong clock at boot; afterwards it is only slewed.\nmakestep 1.0 3\nrtcsync\n".to_owned();
        out += "# With NTS sources, as on Ubuntu, chrony would otherwise never fall back to the other hosts.\nauthselectmode ignore\n";
        if self.allowed_clients(host).is_empty() {
            return out;
        }
        out += "# If no outside server is reachable, the hosts agree on a time among themselves.\n\
                local stratum 10 orphan\n\
                # The firewall narrows this down to the hosts of the cluster.\n";
        let host_entry = self.plan.inventory.host_named(host);
        let networks = self.plan.inventory.networks().iter();
        let joined = networks.filter(|network| {
            host_entry.is_some_and(|host_entry| host_entry.address_on(&network.name).is_some())
        });
        for range in joined.flat_map(Network::ranges) {
            let _ = writeln!(out, "allow {range}");
        }
        out
    }

    fn sources(&self, host: &HostName) -> String {
        let mut out =
            "# The time servers of the cluster, for when no outside server is reachable.\n"
                .to_owned();
        let is_server = self.servers.contains(host);
        for server in self.reachable_peers(&self.servers, host) {
            let _ = match is_server {
                true => writeln!(out, "peer {server}"),
                false => writeln!(out, "server {server} iburst"),
            };
        }
        out
    }

    /// The others of these hosts, each with its address on a network that it shares with `host`.
    fn reachable_peers(&self, hosts: &BTreeSet<&HostName>, host: &HostName) -> BTreeSet<Ip> {
        let inventory = &self.plan.inventory;
        let Some(host_entry) = inventory.host_named(host) else {
            return BTreeSet::new();
        };
        let shared = |other: &HostName| {
            let other = inventory.host_named(other)?;
            let networks = inventory.networks().iter();
            let mut both =
                networks.filter(|network| host_entry.address_on(&network.name).is_some());
            both.find_map(|network| other.address_on(&network.name))
        };
        let others = hosts.iter().filter(|other| **other != host);
        others
            .filter_map(|other| shared(other).map(|address| address.ip))
            .collect()
    }
}
