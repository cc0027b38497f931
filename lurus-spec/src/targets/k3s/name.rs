//! The limits of Kubernetes for names of objects and ports, and for the size of a group's files.
//!
//! In: a plan. Out: a finding for each name that is too long, does not begin with a letter or is used twice, for files that do
//! not fit into a ConfigMap, and for a member without a free fixed address. The names come from `address`.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Rule};
use crate::plan::{Kind, Plan, Platform as _, Workload};
use crate::report::{Origin, Report};
use crate::targets::k3s::address::{
    any_member_service, external_service, fixed_addresses, has_fixed_addresses, pod_name,
    ready_service,
};
use crate::targets::k3s::fields::udp_port_name;
use crate::targets::k3s::findings::{inexpressible_texts, omit_component_help, origin};
use crate::targets::k3s::part::pod_sets;
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::symbols::SymbolResolver;
use crate::targets::k3s::{K3s, backend, election};

pub(super) const NAME_CONFLICT: Rule = Rule {
    code: "L0904",
    ensures: "Ensure all names and sizes in the manifests are within the limits of Kubernetes.",
    explain: "\
The name of a group is also the name of a StatefulSet, of Services and of pods. It must begin with a letter and have at most 52
characters, and no two Services may have the same name. Members have the names `<group>-1`, `<group>-2`, and so on. The name of a
port may have at most 15 characters, and all files of a group together at most 1 MiB.

Give the component or the port another name.",
    source: "Kubernetes: names of Services (RFC 1035), of ports (RFC 6335), the size of a ConfigMap; the label \
             `controller-revision-hash`, which contains the name of the StatefulSet",
    check: Check::Planned(check_names),
};

/// The longest name of a StatefulSet.
const MAX_GROUP_NAME: usize = 52;
const MAX_SERVICE_NAME: usize = 63;
const MAX_PORT_NAME: usize = 15;
/// The largest size of a ConfigMap, in bytes.
const MAX_CONFIG_MAP_SIZE: usize = 1 << 20;

fn check_names(plan: &Plan, report: &mut Report) {
    let resolver = SymbolResolver::of(plan);
    let mut services = BTreeMap::new();
    for workload in &plan.workloads {
        let Some(origin) = origin(workload) else {
            continue;
        };
        check_group_name(workload, &origin, report);
        // Per-host agents are named after their hosts, and have their own namespace.
        if workload.kind == Kind::Service && !workload.is_per_host() {
            check_member_names(workload, &origin, report);
            check_object_names(workload, &origin, &mut services, report);
        }
        check_port_names(workload, &origin, report);
        check_files(&resolver, workload, &origin, report);
    }
    check_fixed_addresses(plan, report);
}

fn report_conflict(report: &mut Report, origin: &Origin, title: String, what: String, help: &str) {
    report.push(
        NAME_CONFLICT
            .error(title)
            .primary(origin.clone(), what)
            .help(help),
    );
}

fn check_group_name(workload: &Workload, origin: &Origin, report: &mut Report) {
    let name = workload.name.as_str();
    if name.len() > MAX_GROUP_NAME || !starts_with_letter(name) {
        let title = format!("`{}` rejects the group name `{name}`", K3s.name());
        let what = format!("must begin with a letter and have at most {MAX_GROUP_NAME} characters");
        let help = "give the component another name";
        report_conflict(report, origin, title, what, help);
    }
}

/// A StatefulSet names its pods by number.
fn check_member_names(workload: &Workload, origin: &Origin, report: &mut Report) {
    let indexed_name = |index: u32| workload.name.indexed(index).ok();
    let mismatched = (1..).zip(&workload.members).find(|(index, member)| {
        member.index != *index || indexed_name(*index).as_ref() != Some(&member.name)
    });
    if let Some((index, member)) = mismatched {
        let (target, name) = (K3s.name(), &member.name);
        let title = format!("`{target}` cannot give a member the name `{name}`");
        let what = format!("its name would be `{}-{index}` there", workload.name);
        report_conflict(
            report,
            origin,
            title,
            what,
            &omit_component_help(&workload.component),
        );
    }
}

/// `services` has the owner of each Service name so far.
fn check_object_names<'p>(
    workload: &'p Workload,
    origin: &Origin,
    services: &mut BTreeMap<String, &'p Workload>,
    report: &mut Report,
) {
    let target = K3s.name();
    for service in services_of(workload) {
        if service.len() > MAX_SERVICE_NAME || !starts_with_letter(&service) {
            let title = format!("`{target}` rejects the Service name `{service}`");
            let what =
                format!("must begin with a letter and have at most {MAX_SERVICE_NAME} characters");
            let help = "give the component or the cluster another name";
            report_conflict(report, origin, title, what, help);
        }
        if let Some(other) = services.insert(service.clone(), workload) {
            let title = format!("`{target}` has two Services with the name `{service}`");
            let (one, other) = (&workload.name, &other.name);
            let what = format!("one belongs to `{one}`, the other to `{other}`");
            let help = "give one of the components another name";
            report_conflict(report, origin, title, what, help);
        }
    }
}

fn check_port_names(workload: &Workload, origin: &Origin, report: &mut Report) {
    let ports = workload.members.iter().flat_map(|member| &member.ports);
    let ports = ports.map(|port| match port.has_udp {
        true => udp_port_name(&port.name),
        false => port.name.to_string(),
    });
    let ports: BTreeSet<String> = ports.collect();
    for port in ports.iter().filter(|port| !is_port_name(port)) {
        let title = format!("`{}` rejects the port name `{port}`", K3s.name());
        let what = format!(
            "a port of `{}` may have lowercase letters, digits and `-`, at most {MAX_PORT_NAME} characters",
            workload.name
        );
        report_conflict(report, origin, title, what, "give the port another name");
    }
}

fn check_files(
    resolver: &SymbolResolver<'_>,
    workload: &Workload,
    origin: &Origin,
    report: &mut Report,
) {
    // Another rule refuses a workload that does not fit into one template, and its files cannot be measured.
    if !inexpressible_texts(resolver, workload).is_empty() {
        return;
    }
    let data = Template::of(resolver, workload, pod_sets(workload)[0]).data;
    let size: usize = data.iter().map(|(key, text)| key.len() + text.len()).sum();
    if size > MAX_CONFIG_MAP_SIZE {
        let (target, name) = (K3s.name(), &workload.name);
        let title = format!("`{target}` cannot store the files of `{name}`: they are too large");
        let what = format!("has {size} bytes, but at most {MAX_CONFIG_MAP_SIZE} are allowed");
        let help = "give the component fewer or smaller files";
        report_conflict(report, origin, title, what, help);
    }
}

fn check_fixed_addresses(plan: &Plan, report: &mut Report) {
    for name in fixed_addresses(plan).without_address {
        if let Some((_, member)) = plan.member(&name) {
            let title = format!("`{}` has no fixed address left for `{name}`", K3s.name());
            let what = "needs an address that outlives its pod".to_owned();
            let help = "use fewer members that need a fixed address: only 240 are available";
            report_conflict(report, &member.origin, title, what, help);
        }
    }
}

fn starts_with_letter(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_lowercase())
}

/// The Services that a workload may have.
fn services_of(workload: &Workload) -> Vec<String> {
    let member_services = workload
        .members
        .iter()
        .filter(|_| has_fixed_addresses(workload));
    let member_services = member_services.map(|member| pod_name(workload, member));
    let name = &workload.name;
    let of_all = [
        name.to_string(),
        any_member_service(name),
        external_service(name),
    ];
    member_services
        .chain(of_all)
        .chain(workload.connections.as_ref().map(|_| ready_service(name)))
        .chain(backend::service_names(name))
        .chain(election::service_names(workload))
        .collect()
}

fn is_port_name(name: &str) -> bool {
    let legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    name.len() <= MAX_PORT_NAME
        && name.chars().all(legal)
        && name.contains(|c: char| c.is_ascii_lowercase())
        && !name.starts_with('-')
        && !name.ends_with('-')
        && !name.contains("--")
}
