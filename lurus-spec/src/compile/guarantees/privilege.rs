//! What containers may do on their hosts, and which secrets they get.

use std::collections::BTreeSet;

use super::DeployedComponent;
use crate::component::Cluster;
use crate::guarantees::{Fact, Kind, REPOSITORY_PREFIX, Verb, Writer};
use crate::literal::SecretName;
use crate::plan::Workload;

pub(super) fn add_facts(one: &DeployedComponent<'_>, facts: &mut Vec<Fact>) {
    let mut writer = Writer::new(facts, one.name, Kind::Privilege);
    for workload in one.workloads() {
        add_container_facts(one, workload, &mut writer);
        add_mount_facts(one, workload, &mut writer);
    }
    if one.declaration.groups.iter().any(|group| group.on_host) {
        writer.allows("a program outside any container");
    }
    add_secret_facts(one, &mut writer);
    // In a diff, another account's image looks like a new tag. A subject of its own lets an exporter go without a weakening.
    for workload in one.workloads().filter(|workload| workload.build.is_none()) {
        let subject = match &workload.name == one.name {
            true => one.name.to_string(),
            false => format!("{}/{}", one.name, workload.name),
        };
        let repository = format!("{REPOSITORY_PREFIX}{}", workload.image.repository());
        Writer::new(facts, subject, Kind::Privilege).ensures(&repository);
    }
}

/// Each key is a subject, so that it can be removed with its protection.
pub(super) fn add_key_facts(cluster: &Cluster, facts: &mut Vec<Fact>) {
    for (name, key) in &cluster.keys {
        let mut writer = Writer::new(facts, format!("key:{name}"), Kind::Durability);
        match key.is_rotated {
            true => writer.notes("that it rotates when it is named"),
            false => writer.ensures("that it is never rotated"),
        }
    }
}

fn add_container_facts(one: &DeployedComponent<'_>, workload: &Workload, writer: &mut Writer<'_>) {
    let user = workload.user.as_deref();
    match user.and_then(|user| user.split(':').next()) {
        Some("0" | "root") => writer.allows("running as root"),
        Some(_) if one.is_application => writer.ensures("a user other than root"),
        None if one.is_application => writer.notes("its image chooses the user"),
        Some(_) | None => {}
    }
    if one.is_application && workload.read_only {
        writer.ensures("a read-only root file system");
    }
    let container = &workload.container;
    for capability in container.capabilities() {
        writer.allows(&format!("capability {capability}"));
    }
    for group in &container.groups {
        writer.allows(&format!("supplementary group {group}"));
    }
    if container.allows_setuid {
        writer.allows("setuid programs");
    }
}

fn add_mount_facts(one: &DeployedComponent<'_>, workload: &Workload, writer: &mut Writer<'_>) {
    let container = &workload.container;
    for mount in &workload.host_paths {
        writer.allows(&format!("reading host path {}", mount.path));
    }
    for mount in &container.host_mounts {
        let path = &mount.source;
        // A read-only mount does not restrict a socket.
        if path.as_str().ends_with(".sock") {
            writer.allows(&format!("using host socket {path}"));
            continue;
        }
        writer.allows(&format!("reading host path {path}"));
        if mount.is_writable {
            writer.allows(&format!("writing host path {path}"));
        }
    }
    for volume in &workload.shared_volumes {
        let Some(owner) = one.plan.workload(&volume.group) else {
            continue;
        };
        let owner = &owner.component;
        if owner == one.name || one.component.backs_up().contains(&owner) {
            continue;
        }
        writer.allows(&format!("reading volume {} of {owner}", volume.name));
        if !container.read_only_shares.contains(&volume.mount) {
            writer.allows(&format!("writing volume {} of {owner}", volume.name));
        }
    }
}

fn add_secret_facts(one: &DeployedComponent<'_>, writer: &mut Writer<'_>) {
    let held_secrets = one.workloads().flat_map(Workload::secrets);
    let held_secrets: BTreeSet<&SecretName> = held_secrets.map(|(name, _)| name).collect();
    for secret in &one.plan.secrets {
        if &secret.owner != one.name && !held_secrets.contains(&secret.name) {
            continue;
        }
        // Products exchange secrets to do their job, as a store does with its backups.
        let is_wiring = &secret.owner != one.name && !one.is_application && one.is_built_in();
        let verb = if is_wiring { Verb::Notes } else { Verb::Holds };
        writer.add(verb, &format!("secret {}", secret.name), "");
    }
}
