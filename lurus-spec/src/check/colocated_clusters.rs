//! Clusters that would run on the same machines.
//!
//! In: a cluster, and those before it in the description. Out: findings with both names. Each cluster is compiled alone, so no other
//! rule sees two of them.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Cluster, Component, Rule, View};
use crate::literal::{HostName, Ip, Name};
use crate::localization::format_list;
use crate::model::{Acceptance, Host, Setting};
use crate::plan::PlatformService;
use crate::report::{Diagnostic, Origin, Report};
use crate::targets::TARGETS;
use crate::targets::hosts::Hosts;

use super::remove_accepted;

pub(super) const ISOLATION_RULE: Rule = Rule {
    code: "L0115",
    ensures: "Ensure two clusters do not run on the same machines.",
    explain: r#"Each cluster sets up its hosts as if it were alone there. Both write `/etc/nftables.conf`, the second file
replaces the first, and the firewall of one cluster drops traffic that only the other allows. Their members may also
listen on the same ports, and together need more memory than the host has.

Describe everything on these hosts as one cluster: it can have components that have nothing to do with each other. Or
place the clusters on different hosts. If a site's inventory file was copied, give the hosts in it their own addresses.

A virtual IP address points to one of the hosts that claim it, so each cluster needs its own.

A cluster that only ever runs on local Docker may name the hosts of another one. Call `.disposable()` on it. Two
clusters may run in one Kubernetes cluster, but only if you set up its hosts yourself: what Lurus writes for K3S has
firewall rules for one cluster. Sites whose hosts have different names may have equal addresses if they are separate
networks. Accept the warning in these cases:

    cluster.accept("L0115", "each site is a network of its own")"#,
    source: "nft(8): a packet is dropped if any base chain of a hook drops it",
    check: Check::CrossCluster(check_isolation),
};

/// Runs the rules that compare a cluster with those before it. Returns the findings, and those that the cluster accepts.
pub fn check_against_earlier(cluster: &Cluster, before: &[Cluster]) -> (Report, Vec<Acceptance>) {
    let mut report = Report::default();
    for rule in super::all_rules() {
        if let Check::CrossCluster(check) = rule.check {
            check(cluster, before, &mut report);
        }
    }
    remove_accepted(cluster, report)
}

/// What answers at an address.
struct AddressOwner<'a> {
    name: &'a str,
    /// Its host; `None` for a virtual address.
    host: Option<&'a Host>,
    origin: &'a Origin,
}

impl AddressOwner<'_> {
    /// `node-1 of `shop`` or `` `vip` of `shop` ``.
    fn label(&self, cluster: &Name) -> String {
        match self.host {
            Some(host) => format!("{} of `{cluster}`", host.name),
            None => format!("`{}` of `{cluster}`", self.name),
        }
    }
}

/// The addresses that a cluster takes on plain hosts: those of the hosts on which it has components, and those that move between them.
fn used_addresses(cluster: &Cluster) -> BTreeMap<Ip, AddressOwner<'_>> {
    let components = cluster.components_on(Some(&Hosts));
    let names = components
        .iter()
        .flat_map(|component| component.meta().hosts());
    let names: BTreeSet<&str> = names.map(|host| host.name()).collect();
    let hosts = cluster.inventory.hosts().iter();
    let hosts = hosts.filter(|host| names.contains(host.name.as_str()));
    let host_addresses = hosts.flat_map(|host| {
        let addresses = host.addresses.iter().map(|at| (at.ip, &at.origin));
        let public = host.public.iter().map(|set| (set.value, &set.origin));
        addresses.chain(public).map(move |(ip, origin)| {
            let holder = AddressOwner {
                name: host.name.as_str(),
                host: Some(host),
                origin,
            };
            (ip, holder)
        })
    });
    virtual_addresses(cluster)
        .into_iter()
        .chain(host_addresses)
        .collect()
}

fn virtual_addresses(cluster: &Cluster) -> Vec<(Ip, AddressOwner<'_>)> {
    let holds = |component: &&dyn Component| {
        component.platform_service() == Some(PlatformService::VirtualAddress)
    };
    // Most clusters have none, and declaring everything takes time.
    if !cluster.components_on(Some(&Hosts)).iter().any(holds)
        || super::within_limits(cluster).is_err()
    {
        return Vec::new();
    }
    let view = View::for_target(cluster, &Hosts);
    let declared = view.declared.iter();
    let all = declared.flat_map(|(component, declaration)| {
        let Setting { value, origin } = &component.meta().name;
        let addresses = declaration
            .floating_addresses
            .iter()
            .map(|address| address.ip);
        addresses.map(move |ip| {
            let holder = AddressOwner {
                name: value.as_str(),
                host: None,
                origin,
            };
            (ip, holder)
        })
    });
    all.collect()
}

/// Whether the clusters may be meant for engines or for a Kubernetes that somebody else sets up, where they do not meet.
fn may_be_isolated(one: &Cluster, other: &Cluster) -> bool {
    let mut shared = TARGETS.iter().filter(|target| target.moves_members());
    one.development
        || other.development
        || shared.any(|target| one.is_for(*target) && other.is_for(*target))
}

fn check_isolation(cluster: &Cluster, before: &[Cluster], report: &mut Report) {
    if before.is_empty() {
        return;
    }
    let own_addresses = used_addresses(cluster);
    for other in before {
        let other_addresses = used_addresses(other);
        let both = own_addresses.iter();
        let both: Vec<_> = both
            .filter_map(|(ip, own_addresses)| Some((*ip, own_addresses, other_addresses.get(ip)?)))
            .collect();
        let same = both
            .iter()
            .filter(|(_, here, there)| here.origin == there.origin);
        let hosts: BTreeSet<&HostName> = same
            .filter_map(|(_, here, _)| Some(&here.host?.name))
            .collect();
        if !hosts.is_empty() {
            // A cluster for development may run on an engine elsewhere, and name the hosts of another one.
            if !cluster.development && !other.development {
                report.push(on_same_hosts(cluster, other, &hosts));
            }
            continue;
        }
        // One copied file has many equal addresses. A virtual address is written elsewhere.
        let is_virtual = |one: &AddressOwner<'_>, other: &AddressOwner<'_>| {
            one.host.is_none() || other.host.is_none()
        };
        for wanted in [false, true] {
            let mut both = both.iter();
            let found = both.find(|(_, here, there)| is_virtual(here, there) == wanted);
            report.extend(
                found.map(|(ip, here, there)| address_conflict(cluster, other, *ip, here, there)),
            );
        }
    }
}

fn on_same_hosts(cluster: &Cluster, other: &Cluster, hosts: &BTreeSet<&HostName>) -> Diagnostic {
    let (first, second) = (&other.name, &cluster.name);
    let title = format!(
        "`{}` and `{}` are on the same hosts",
        first.value, second.value
    );
    let (first_name, second_name) = (&first.value, &second.value);
    let merge = format!(
        "add the components of `{second_name}` to `{first_name}`, or place them on other hosts"
    );
    let (finding, help) = match may_be_isolated(cluster, other) {
        true => (
            ISOLATION_RULE.warning(title),
            format!(
                "{merge}; if both run in a Kubernetes cluster whose hosts you set up yourself, accept this warning"
            ),
        ),
        false => (
            ISOLATION_RULE.error(title),
            format!(
                "{merge}; if `{second_name}` runs only on local Docker, write `.disposable()` after `Cluster::new(\"{second_name}\", …)`"
            ),
        ),
    };
    finding
        .primary(
            second.origin.clone(),
            format!("is on {}", format_list(hosts)),
        )
        .secondary(first.origin.clone(), "is there too")
        .note("the firewall of each drops traffic that only the other allows")
        .help(help)
}

/// The finding about an address that two clusters take.
fn address_conflict(
    cluster: &Cluster,
    other: &Cluster,
    ip: Ip,
    here: &AddressOwner<'_>,
    there: &AddressOwner<'_>,
) -> Diagnostic {
    let (title, help, is_one) = match (here.host, there.host) {
        (Some(host), Some(same)) => (
            format!("two sites have a host with the address {ip}"),
            "give the hosts of each site their real addresses",
            host.name == same.name,
        ),
        (_, _) => (
            format!("two clusters use the address {ip}"),
            "give each cluster a virtual IP address of its own",
            share_network(cluster, other),
        ),
    };
    let finding = match is_one && !may_be_isolated(cluster, other) {
        true => ISOLATION_RULE.error(title).help(help),
        false => ISOLATION_RULE.warning(title).help(format!(
            "{help}; if the sites are separate networks, accept this warning"
        )),
    };
    let (own_addresses, others) = (
        here.label(&cluster.name.value),
        there.label(&other.name.value),
    );
    match here.origin == there.origin {
        true => finding.primary(
            here.origin.clone(),
            format!("{own_addresses}, and {others}"),
        ),
        false => finding
            .primary(here.origin.clone(), own_addresses)
            .secondary(there.origin.clone(), others),
    }
}

/// Whether the clusters have a network in common.
fn share_network(one: &Cluster, other: &Cluster) -> bool {
    let mut networks = one.inventory.networks().iter();
    networks.any(|network| {
        let mut others = other.inventory.networks().iter();
        others.any(|other| other.origin == network.origin)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{DATA, NODES, inventory};
    use crate::literal::Size;
    use crate::model::{Certificate, HostRef, Inventory, Network};
    use crate::plan::checked;
    use crate::product::nginx::{Nginx, VirtualHost};
    use crate::product::node_exporter::NodeExporter;
    use crate::product::vip::Vip;

    /// A cluster on a site of one host, at the address that ends with this number.
    fn single_host_cluster(host: &'static str, last: u8) -> Cluster {
        let network = Network::new(checked("data"), checked("10.0.1.0/24"), checked("10.0.1.1"));
        let size = Size::mib(16_384);
        let machine = Host::new(checked(host), 4, size, size)
            .at(checked("data"), checked(&format!("10.0.1.{last}")));
        let inventory = Inventory::new(vec![network], vec![machine], Vec::new());
        let mut cluster = Cluster::new("second", inventory).network(DATA);
        cluster.add(NodeExporter::new("hosts").on([HostRef::new(host)]));
        cluster
    }

    fn on(hosts: &[HostRef]) -> Cluster {
        let mut cluster = Cluster::new("first", inventory()).network(DATA);
        cluster.add(NodeExporter::new("hosts").on(hosts.iter().copied()));
        cluster
    }

    fn with_address(mut cluster: Cluster, hosts: &[HostRef], ip: &str) -> Cluster {
        let hosts = || hosts.iter().copied();
        let nginx = Nginx::new("nginx").on(hosts());
        let nginx = nginx.certificate(Certificate::new("web").covers("example.com"));
        let nginx = cluster.add(nginx.serves(VirtualHost::new("example.com")));
        let vip = Vip::new("vip", checked(ip)).on(hosts()).leads_to(&nginx);
        cluster.add(vip.interface("eth0"));
        cluster
    }

    fn findings_for(cluster: &Cluster, before: Cluster) -> Vec<String> {
        let (report, _) = check_against_earlier(cluster, &[before]);
        let shown = |finding: &Diagnostic| format!("{:?}: {}", finding.severity, finding.title);
        report.iter().map(shown).collect()
    }

    #[test]
    fn clusters_in_one_kubernetes_are_told_that_they_share_hosts() {
        let both = |first: Cluster, second: Cluster| findings_for(&second, first);
        let k3s = || on(&NODES).target("k3s");
        let same = "`first` and `first` are on the same hosts";
        assert_eq!(both(k3s(), k3s()), [format!("Warning: {same}")]);
        assert_eq!(both(k3s(), on(&NODES)), [format!("Error: {same}")]);
        assert!(both(k3s(), on(&NODES).disposable()).is_empty());
    }

    /// Somebody copies the file of production, and forgets an address.
    #[test]
    fn a_site_for_development_has_addresses_of_its_own() {
        let staging = |last| single_host_cluster("staging", last).disposable();
        let warned = "Warning: two sites have a host with the address 10.0.1.11";
        assert_eq!(findings_for(&staging(11), on(&NODES)), [warned]);
        assert!(findings_for(&staging(99), on(&NODES)).is_empty());
    }

    #[test]
    fn a_virtual_address_belongs_to_one_cluster() {
        let [one, two, three] = NODES;
        let first = || with_address(on(&[one, two]), &[one, two], "10.0.1.100");
        let second = |ip| with_address(on(&[three]), &[three], ip);
        let title = "two clusters use the address 10.0.1.100";
        assert_eq!(
            findings_for(&second("10.0.1.100"), first()),
            [format!("Error: {title}")]
        );
        assert!(findings_for(&second("10.0.1.101"), first()).is_empty());
        let warned = [format!("Warning: {title}")];
        assert_eq!(
            findings_for(&single_host_cluster("elsewhere", 100), first()),
            warned
        );
    }
}
