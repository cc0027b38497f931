//! Names and addresses in a cluster of K3S.
//!
//! In: a plan. Out: the DNS name of each member and each Service, and a fixed address for each member that needs one that
//! outlives its pod. An address depends only on its member and on the members that it would collide with, so that other
//! components do not change it.

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::digest;
use crate::literal::{Cidr, Ip, Name};
use crate::model::Identity;
use crate::plan::{Kind, Member, Plan, Role, RoleHolder, Workload};
use crate::targets::Names;
use crate::targets::k3s::ranges::Ranges;
use crate::targets::migration::MIGRATION;
use crate::targets::numbers::hashed_order;
use crate::targets::tls::floating_addresses;

pub(super) const DOMAIN: &str = "cluster.local";

/// The part of the range of Services for fixed addresses. Kubernetes assigns the first 256 addresses automatically only when no others
/// are free, and uses the first few of them itself.
const FIXED_ADDRESS_OFFSETS: std::ops::Range<u32> = 16..256;

pub(super) fn namespace(cluster: Identity<'_>) -> String {
    cluster.project()
}

/// The namespace of the per-host agents of a cluster, whose pods can see their host.
pub(super) fn host_namespace(cluster: Identity<'_>) -> String {
    format!("{}-host", cluster.project())
}

pub(super) fn namespace_of(cluster: Identity<'_>, workload: &Workload) -> String {
    if workload.is_per_host() {
        host_namespace(cluster)
    } else {
        namespace(cluster)
    }
}

/// The full name of a Service: programs that query the DNS server themselves cannot use a shorter one.
pub(super) fn service_fqdn(cluster: Identity<'_>, service: &str) -> String {
    format!("{service}.{}.svc.{DOMAIN}", namespace(cluster))
}

/// The address of a member: the name of its pod in the headless Service of its group, or the address of its host.
pub(super) fn member_address(cluster: Identity<'_>, group: &Name, member: &Member) -> String {
    if member.is_host_bound {
        return member.address.to_string();
    }
    service_fqdn(cluster, &format!("{group}-{}.{group}", member.index))
}

/// The name of a member's pod, and of its own Service if it has one.
pub(super) fn pod_name(workload: &Workload, member: &Member) -> String {
    format!("{}-{}", workload.name, member.index)
}

/// The Service that leads to any ready member of a group.
pub(super) fn any_member_service(group: &Name) -> String {
    format!("{group}-any")
}

/// The headless Service with the ready instances of an application.
pub(super) fn ready_service(group: &Name) -> String {
    format!("{group}-ready")
}

/// The Service by which a group is reached from outside the cluster.
pub(super) fn external_service(group: &Name) -> String {
    format!("{group}-outside")
}

/// Every name and address by which each member is reached.
pub(super) fn names(plan: &Plan) -> Names<'_> {
    let (cluster, fixed) = (plan.identity(), fixed_addresses(plan).addresses);
    let all = plan.members().map(|(workload, member)| {
        let group = &workload.name;
        let roles = workload.roles.iter().map(|role| role_service(group, role));
        let member_service = has_fixed_addresses(workload).then(|| pod_name(workload, member));
        let services = roles
            .chain(member_service)
            .chain([any_member_service(group)]);
        let mut names: Vec<String> = services.map(|name| service_fqdn(cluster, &name)).collect();
        // Health checks and forwarded ports use the loopback address.
        names.extend([
            member_address(cluster, group, member),
            "127.0.0.1".to_owned(),
        ]);
        names.extend(fixed.get(&member.name).map(Ip::to_string));
        if plan.ingress.iter().any(|opening| &opening.group == group) {
            names.extend(floating_addresses(plan, workload).chain([member.address.to_string()]));
        }
        (&member.name, names)
    });
    all.collect()
}

/// The fixed addresses of members, and the members for which no address is left.
#[derive(Debug, Default)]
pub(super) struct FixedAddresses {
    pub(super) addresses: BTreeMap<Name, Ip>,
    pub(super) without_address: Vec<Name>,
}

/// Whether each member of a workload has a Service, and with it an address, of its own.
pub(super) fn has_fixed_addresses(workload: &Workload) -> bool {
    workload.kind == Kind::Service
        && workload.stable_address
        && !workload.is_per_host()
        && workload
            .members
            .iter()
            .any(|member| !member.ports.is_empty())
}

pub(super) fn fixed_addresses(plan: &Plan) -> FixedAddresses {
    let mut out = FixedAddresses::default();
    let mut taken = BTreeSet::new();
    let services = Ranges::of(&plan.inventory).services;
    let first = first_fixed_address(plan);
    for member in plan
        .workloads
        .iter()
        .filter(|workload| has_fixed_addresses(workload))
        .flat_map(|workload| &workload.members)
    {
        match candidate_addresses(services, first, &member.name).find(|ip| taken.insert(*ip)) {
            Some(ip) => {
                out.addresses.insert(member.name.clone(), ip);
            }
            None => out.without_address.push(member.name.clone()),
        }
    }
    out
}

/// Where the fixed addresses of a cluster begin. With a storage class that follows from its namespace, so that clusters can share
/// a K3S. Others may be running already, and a Service cannot change its address.
fn first_fixed_address(plan: &Plan) -> u32 {
    if configured_storage_class(plan).is_none() {
        return FIXED_ADDRESS_OFFSETS.start;
    }
    let digest = digest(namespace(plan.identity()).as_bytes());
    let number = u32::from_str_radix(&digest[..8], 16).expect("a digest is hexadecimal");
    FIXED_ADDRESS_OFFSETS.end + number % (u32::from(u16::MAX) - 2 * FIXED_ADDRESS_OFFSETS.end)
}

/// All fixed addresses, each once. The name decides which one is first.
fn candidate_addresses(services: Cidr, first: u32, name: &Name) -> impl Iterator<Item = Ip> {
    let count = u64::from(FIXED_ADDRESS_OFFSETS.end - FIXED_ADDRESS_OFFSETS.start);
    hashed_order(name, count).filter_map(move |nth| services.nth(first + u32::try_from(nth).ok()?))
}

/// The Service that leads to the member with a role.
pub(super) fn role_service(group: &Name, role: &Role) -> String {
    match &role.holder {
        RoleHolder::Lock(lock) => lock.clone(),
        RoleHolder::Fixed(_) | RoleHolder::Followers(_) | RoleHolder::All => {
            format!("{group}-{}", role.name)
        }
    }
}

pub(super) fn configured_storage_class(plan: &Plan) -> Option<&Name> {
    plan.storage_class.as_ref()
}

/// Whether all members of a group are the pods of one Deployment.
pub fn is_deployment(plan: &Plan, workload: &Workload) -> bool {
    plan.delegated.interchangeable_apps.contains(&workload.name)
}

/// The name of the objects beside the Job. No object of a group has a dot.
pub(super) fn migration_object_name(workload: &Workload) -> String {
    format!("{}.{MIGRATION}", workload.name)
}
