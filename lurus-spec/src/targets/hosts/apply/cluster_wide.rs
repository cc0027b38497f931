//! What hosts cannot change one at a time. A script refuses if it lacks a line that the deployed one has.
//!
//! Every host has the lines of the whole cluster, so that the first one refuses.

use std::collections::BTreeSet;

use super::is_store;
use crate::file_tree::digest;
use crate::plan::{Member, Plan, Workload};
use crate::targets::client_auth::client_auth;
use crate::targets::shell;

pub(super) fn lines(plan: &Plan) -> Vec<String> {
    let mut lines = BTreeSet::new();
    let mut add = |owner: &str, what: &str, value: &str| {
        let what = format!("{what} of {owner}");
        lines.insert((owner.to_owned(), shell::line(["fixed", &what, value])));
    };
    for workload in plan
        .workloads
        .iter()
        .filter(|other_workload| !other_workload.volumes.is_empty())
    {
        let (name, members) = (workload.name.as_str(), workload.members.iter());
        for volume in &workload.volumes {
            add(name, "the volumes", volume.name);
        }
        if is_store(workload) {
            add(name, "the members", &short_digest(members.map(endpoint)));
            add(name, "the version", &version(workload));
        } else {
            add(
                name,
                "the hosts",
                &short_digest(members.map(|one| one.host.to_string())),
            );
        }
    }
    for workload in &plan.workloads {
        let component = &workload.component;
        if is_store(workload)
            || workload
                .tls
                .iter()
                .any(|tls| tls.server_certificate.is_some())
        {
            let state = plan.encryption(component).as_str();
            let clients = client_auth(plan, workload).unwrap_or_default();
            add(
                component.as_str(),
                "the encryption",
                &[state, clients].join(" "),
            );
        }
    }
    for (component, option, value) in &plan.data_settings {
        add(component.as_str(), &format!("`{option}`"), value);
    }
    for key in &plan.data_secrets.keys {
        add("the cluster", &format!("the key {key}"), "");
    }
    lines.into_iter().map(|(_, line)| line).collect()
}

/// A digest, so that a script does not grow with the cluster.
fn short_digest(members: impl Iterator<Item = String>) -> String {
    digest(shell::line(members).as_bytes())[..16].to_owned()
}

fn endpoint(member: &Member) -> String {
    let ports = member.ports.iter().map(|port| port.port.to_string());
    format!("{} {}", member.address, shell::line(ports))
}

/// Its image, without what a patch release changes. The tag of a built image follows its bases, so only major versions count there.
fn version(store: &Workload) -> String {
    let image = store.image.to_string();
    let Some(build) = &store.build else {
        return version_series(&image, 2);
    };
    let own = version_series(&image, 1);
    let tag = own.rsplit(':').next().unwrap_or_default();
    let major = tag.split('-').take(1).map(str::to_owned);
    let lines = build.dockerfile.lines();
    let bases = lines.filter_map(|line| line.strip_prefix("FROM ")?.split(' ').next());
    shell::line(bases.map(|base| version_series(base, 1)).chain(major))
}

/// The tag of an image, with only so many numbers of each version in it.
fn version_series(image: &str, numbers: usize) -> String {
    let name = image.split('@').next().unwrap_or(image);
    let name = name.rsplit('/').next().unwrap_or(name);
    let parts = name
        .split('-')
        .map(|part| Vec::from_iter(part.split('.').take(numbers)).join("."));
    Vec::from_iter(parts).join("-")
}
