//! A migration as a Job without retries, named by a digest of its release.
//!
//! In: a workload. Out: a manifest with the Job, its files, rights and network policies, and the script with which a rollout runs it
//! before it changes the group. The pod has none of the group's labels, or it would get requests.

use serde::Serialize;

use crate::file_tree::{digest, header};
use crate::plan::{Kind, Migration, Plan, SharedVolume, Workload};
use crate::targets::k3s::address::{
    configured_storage_class, migration_object_name, namespace, pod_name,
};
use crate::targets::k3s::metadata::{self, object};
use crate::targets::k3s::part::PodSet;
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::storage::claim_template_spec;
use crate::targets::k3s::symbols::SymbolResolver;
use crate::targets::k3s::{K3s, login, migration_gate, network, ownership};
use crate::targets::migration::{MIGRATION, script};
use crate::targets::shell;
use crate::template;
use crate::yaml::{Node, documents, map};

const TEMPLATE: &str = include_str!("migrate.sh.hbs");

/// Values for `migrate.sh.hbs`.
#[derive(Debug, Default, Serialize)]
struct Script {
    header: String,
    space: String,
    service: String,
    job: String,
    config_map: String,
    timeout: String,
    claims: Vec<Claim>,
}

#[derive(Debug, Default, Serialize)]
struct Claim {
    name: String,
    text: String,
}

/// The name of the Job, and the objects of the manifest.
pub(super) fn objects(
    resolver: &SymbolResolver<'_>,
    workload: &Workload,
    migration: &Migration,
) -> (String, Vec<Node>) {
    let (plan, name) = (resolver.plan, migration_object_name(workload));
    let mark = plan.identity().kubernetes_label(MIGRATION);
    let labels = map([(mark.clone(), workload.name.as_str())]);
    let task = as_task(workload, migration);
    let template = Template {
        is_migration: true,
        ..Template::of(resolver, &task, PodSet::All)
    };
    let files = template.data.iter();
    let files = map(files.map(|(key, text)| (key.clone(), Node::block(text.as_str()))));
    let pods = map([("metadata", map([("labels", labels.clone())]))]).with("spec", template.spec());
    let release = digest((files.to_yaml() + &pods.to_yaml()).as_bytes());
    // The name becomes a label, which has at most 63 characters.
    let job = format!(
        "{:.44}-{MIGRATION}-{}",
        workload.name.as_str(),
        &release[..8]
    );

    let mut config = object("v1", "ConfigMap", plan, &name).with_non_empty("data", files);
    metadata::set_metadata(&mut config, "annotations", &[("current-job", &job)]);
    let account = object("v1", "ServiceAccount", plan, &name)
        .with("automountServiceAccountToken", false)
        .with_some("imagePullSecrets", login::pull_secrets(plan, workload));
    let mut objects = vec![config, account];
    objects.extend(migration_gate::rbac(plan, workload));
    for (suffix, spec) in network::alias_policies(plan, workload, &labels) {
        let policy = object(
            "networking.k8s.io/v1",
            "NetworkPolicy",
            plan,
            &format!("{name}{suffix}"),
        );
        objects.push(policy.with("spec", spec));
    }
    // It is unknown how far a failed run came.
    let spec = map([("backoffLimit", Node::Int(0)), ("template", pods)]);
    // It is the record that this release has migrated, which a revert needs. Pruning would also stop it while it runs.
    let mut run = object("batch/v1", "Job", plan, &job).with("spec", spec);
    metadata::set_metadata(&mut run, "annotations", &ownership::NEVER_PRUNED);
    objects.push(run);
    for object in &mut objects {
        metadata::set_metadata(object, "labels", &[(&mark, workload.name.as_str())]);
    }
    (job, objects)
}

pub(super) fn script_text(
    plan: &Plan,
    workload: &Workload,
    migration: &Migration,
    job: &str,
) -> String {
    let header = header(&plan.cluster);
    // With a storage class, the manifests have the claims.
    let first = workload
        .members
        .first()
        .filter(|_| configured_storage_class(plan).is_none());
    let claims = workload.volumes.iter().filter_map(|volume| {
        let name = format!("{}-{}", volume.name, pod_name(workload, first?));
        let claim = object("v1", "PersistentVolumeClaim", plan, &name);
        let text = documents(
            &header,
            &[claim.with("spec", claim_template_spec(plan, volume))],
        );
        Some(Claim { name, text })
    });
    let values = Script {
        claims: claims.collect(),
        space: namespace(plan.identity()),
        service: workload.name.to_string(),
        job: job.to_owned(),
        config_map: migration_object_name(workload),
        timeout: migration.timeout.to_string(),
        header,
    };
    template::render("migrate.sh", TEMPLATE, &values)
}

/// The first member, with the command of the migration, and with its volumes as those of somebody else.
fn as_task(workload: &Workload, migration: &Migration) -> Workload {
    let member_volumes = workload.volumes.iter().map(|volume| SharedVolume {
        group: workload.name.clone(),
        name: volume.name,
        mount: volume.mount.clone(),
    });
    Workload {
        kind: Kind::Task { after: Vec::new() },
        members: workload.members.iter().take(1).cloned().collect(),
        command: migration.command.clone(),
        volumes: Vec::new(),
        shared_volumes: member_volumes
            .chain(workload.shared_volumes.iter().cloned())
            .collect(),
        health: None,
        readiness: None,
        gate: None,
        liveness: None,
        ..workload.clone()
    }
}

/// The command that lets the pods of a release start without its migration.
pub fn skip_migration(plan: &Plan, workload: &Workload) -> String {
    format!("{} --skip", script_command(plan, workload))
}

fn script_command(plan: &Plan, workload: &Workload) -> String {
    let path = format!("generated/{}/k3s/{}", plan.folder, script(workload));
    shell::line(["sh", &path])
}

impl K3s {
    /// The command with which a rollout runs the migration of a workload.
    pub fn migration_command(plan: &Plan, workload: &Workload) -> String {
        format!("{} --once", script_command(plan, workload))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_has_what_its_template_reads() {
        let script = Script {
            claims: vec![Claim::default()],
            ..Script::default()
        };
        let errors = template::check_against(TEMPLATE, &script);
        assert!(errors.is_empty(), "{errors:#?}");
    }
}
