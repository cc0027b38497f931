//! Finds the settings of a description that a target does not support.
//!
//! In: the settings, the lowered plan, and the features of a target. Out: every setting that needs a missing feature,
//! and the components that the description omits there. It knows no product, and knows a target only through its
//! methods.

use std::collections::BTreeMap;

use crate::component::{Cluster, name_of};
use crate::literal::Name;
use crate::model::{Omitted, SettingRecord, TargetFeature};
use crate::plan::{HostService, Kind, OptionUse, Platform, Unsupported, Workload};
use crate::report::Origin;
use crate::targets::TARGETS;

/// The option that places members on hosts.
const PLACEMENT_OPTION: &str = "on";

/// The unsupported settings of a target, sorted by the missing feature.
pub(super) fn unsupported(
    cluster: &Cluster,
    settings: &BTreeMap<Name, Vec<SettingRecord>>,
    workloads: &[Workload],
    host_services: &[HostService],
    target: &dyn Platform,
) -> Vec<Unsupported> {
    let mut missing = UnsupportedSettings {
        target,
        by_option: BTreeMap::new(),
    };
    missing.collect_from_cluster(cluster);
    for (component, records) in settings {
        let own: Vec<&Workload> = workloads
            .iter()
            .filter(|workload| &workload.component == component && workload.kind == Kind::Service)
            .collect();
        // Members that belong to hosts are on the hosts' networks on every target.
        let is_per_host = !own.is_empty() && own.iter().all(|workload| workload.is_per_host());
        for set in records {
            if let Some(feature) = set.needs
                && !(is_per_host && feature == TargetFeature::Networks)
            {
                missing.need(feature, set.option, component.as_str(), &set.origin);
            }
            if set.option == PLACEMENT_OPTION && may_move(component, &own) {
                let placement = TargetFeature::Placement;
                missing.need(placement, set.option, component.as_str(), &set.origin);
            }
        }
    }
    missing.collect_from_platform(cluster);
    if !target.sets_up_hosts() {
        for service in host_services {
            let component = &service.component;
            let what = Omitted::Component(component.clone());
            missing.record(what, None, component.as_str(), &service.member.origin);
        }
    }
    let mut accepted: BTreeMap<&Omitted, &Origin> = cluster.omitted_on(target).collect();
    let mut unsupported: Vec<Unsupported> = missing
        .by_option
        .into_iter()
        .map(|(what, said)| Unsupported {
            on: target.name(),
            accepted: accepted.remove(&what).cloned(),
            needs_acceptance: needs_acceptance(cluster, &what, target),
            what,
            said: said.into_values().collect(),
        })
        .collect();
    unsupported.extend(accepted.into_iter().map(|(what, origin)| Unsupported {
        on: target.name(),
        what: what.clone(),
        said: Vec::new(),
        accepted: Some(origin.clone()),
        needs_acceptance: false,
    }));
    unsupported.sort_by(|a, b| a.what.cmp(&b.what));
    unsupported
}

/// Whether the description must accept that a target lacks a feature.
///
/// Every cluster has hosts and networks, and is also generated for targets without them, so authors have no choice
/// there. But a setting that no target supports has no effect at all, so one of the targets asks the author to accept
/// that.
fn needs_acceptance(cluster: &Cluster, what: &Omitted, target: &dyn Platform) -> bool {
    match what {
        Omitted::Component(_) => true,
        Omitted::TargetFeature(feature) => {
            let mut own = TARGETS.iter().filter(|other| cluster.is_for(**other));
            let first = own.clone().next();
            first.is_some_and(|first| first.name() == target.name())
                && own.all(|other| !other.has(*feature))
        }
    }
}

/// Whether a member may run on another host than the one in the description, on a target that moves members. Members
/// with data stay on their host, and so do members of a group that is on a single host.
///
/// Only members with data, and those of the group with the component's name, count. Helpers such as exporters reach
/// them over the network from any of their hosts, and the description does not place them.
fn may_move(component: &Name, workloads: &[&Workload]) -> bool {
    let is_host_bound =
        |workload: &Workload| !workload.volumes.is_empty() || workload.is_per_host();
    let are_members = |workload: &Workload| is_host_bound(workload) || &workload.name == component;
    let has_members = workloads.iter().any(|workload| are_members(workload));
    workloads.iter().any(|workload| {
        let mut neighbours = workload.members.windows(2);
        (are_members(workload) || !has_members)
            && !is_host_bound(workload)
            && neighbours.any(|pair| pair[0].host != pair[1].host)
    })
}

/// The settings that need a missing feature, by option.
struct UnsupportedSettings<'a> {
    target: &'a dyn Platform,
    by_option: BTreeMap<Omitted, BTreeMap<Option<&'static str>, OptionUse>>,
}

impl UnsupportedSettings<'_> {
    fn collect_from_cluster(&mut self, cluster: &Cluster) {
        let cluster_name = cluster.name.value.as_str();
        for claim in &cluster.survives {
            self.need(
                TargetFeature::Hosts,
                "survives",
                cluster_name,
                &claim.origin,
            );
        }
        if let Some(network) = &cluster.network {
            self.need(
                TargetFeature::Networks,
                "network",
                cluster_name,
                &network.origin,
            );
        }
        for network in &cluster.operators {
            self.need(
                TargetFeature::Operators,
                "operators",
                cluster_name,
                &network.origin,
            );
        }
        for host in cluster.inventory.hosts() {
            let name = host.name.as_str();
            if let Some(address) = host.addresses.first() {
                self.need(TargetFeature::Hosts, "addresses", name, &address.origin);
            }
            if host.zone.is_some() {
                self.need(TargetFeature::Hosts, "zone", name, &host.zone_origin);
            }
            for public in host.public_addresses() {
                self.need(TargetFeature::Hosts, public.key(), name, &public.origin);
                self.need(TargetFeature::Networks, public.key(), name, &public.origin);
            }
            if let Some(port) = host.open_ports.first() {
                self.need(TargetFeature::Operators, "open_ports", name, &port.origin);
            }
        }
    }

    /// For omitted components: settings for how the function works, which the platform does in its own way. It does
    /// honour references to other components.
    fn collect_from_platform(&mut self, cluster: &Cluster) {
        for component in &cluster.components {
            if cluster
                .delegated_to(self.target, component.as_ref())
                .is_none()
            {
                continue;
            }
            let name = name_of(component.as_ref());
            for set in component.settings() {
                let mut options = component.manual().options.iter();
                if options.any(|option| option.name == set.option && option.is_lost_on_delegation())
                {
                    let what = Omitted::Component(name.clone());
                    self.record(what, Some(set.option), name.as_str(), &set.origin);
                }
            }
        }
    }

    fn need(&mut self, feature: TargetFeature, option: &'static str, of: &str, origin: &Origin) {
        if !self.target.has(feature) {
            self.record(Omitted::TargetFeature(feature), Some(option), of, origin);
        }
    }

    fn record(&mut self, what: Omitted, option: Option<&'static str>, of: &str, origin: &Origin) {
        let options = self.by_option.entry(what).or_default();
        let unsupported_option = options.entry(option).or_insert_with(|| OptionUse {
            option,
            of: Vec::new(),
            origin: origin.clone(),
        });
        if unsupported_option.of.last().is_none_or(|last| last != of) {
            unsupported_option.of.push(of.to_owned());
        }
    }
}
