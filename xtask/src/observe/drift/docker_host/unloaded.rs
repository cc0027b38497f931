//! What is left to do after another tool has copied the files of a host. Containers show neither a reload nor a migration.

use std::collections::BTreeMap;

use lurus_spec::file_tree::File;
use lurus_spec::plan::{Cost, Plan};

use super::DockerHost;
use crate::observe::drift::{Finding, Kind, abbreviate, rollout_command};
use crate::observe::facts::{COMPOSE_FILE, HostFacts};

/// Whether a change of this file needs more than `docker compose up`.
pub(in crate::observe::drift) fn needs_loading(file: &File) -> bool {
    matches!(file.impact.cost, Cost::Reload(_) | Cost::Steps(_))
}

pub(super) fn findings(
    plan: &Plan,
    host: &str,
    place: &DockerHost<'_>,
    facts: &HostFacts,
) -> Vec<Finding> {
    let Some(applied) = &facts.loaded_files else {
        return Vec::new();
    };
    let finding = |kind, message| Finding {
        subject: None,
        kind,
        message,
        fix_commands: rollout_command(plan),
    };
    if applied.is_empty() {
        let message = format!("{host} has no record of what its members have loaded");
        return vec![finding(Kind::Unknown, message)];
    }
    // Files that the host does not have yet are reported as drift.
    let is_copied = |path: &str| facts.files.get(path) == place.folder.files.get(path);
    let mut unloaded: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (path, file) in &place.reloadable_files {
        if is_copied(path) && applied.get(*path) != Some(&file.text) {
            for member in file
                .impact
                .workloads
                .iter()
                .filter(|name| facts.is_running(name))
            {
                unloaded
                    .entry(member)
                    .or_default()
                    .extend(path.rsplit('/').next());
            }
        }
    }
    let reloads = unloaded.iter().map(|(member, files)| {
        format!(
            "{member} on {host} was not told to load its new {}",
            abbreviate(files)
        )
    });
    let migrations = plan
        .migrations()
        .filter(|(service, _)| {
            is_copied(COMPOSE_FILE) && facts.lacks_migration(service, &place.project)
        })
        .map(|(service, _)| {
            format!(
                "the migration of {} has not run for the release on {host}",
                service.name
            )
        });
    let all = reloads.chain(migrations);
    all.map(|message| finding(Kind::Drifted, message)).collect()
}
