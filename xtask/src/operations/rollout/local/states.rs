//! How far the cluster on the local Docker is encrypted. Its data remembers that while it is stopped, so `down` keeps a note.

use std::collections::BTreeMap;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::plan::Plan;
use lurus_spec::targets::encryption::{container_states_command, parse_states};

use crate::backend::docker::LocalProject;
use crate::planner::encryption::{self, Pass};
use crate::repo::description::clusters;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

/// Among the provided files, which git ignores.
fn stopped_states_path(workspace: &Workspace, cluster: &str) -> Utf8PathBuf {
    let folder = workspace.generated.join(cluster);
    folder.join("provided/stopped.txt")
}

/// The passes that take the cluster to its described encryption. One that is stopped first starts as it was.
pub(super) fn encryption_passes(
    workspace: &Workspace,
    project: &LocalProject,
    plan: &Plan,
) -> Result<Vec<Pass>, Failure> {
    let from =
        |answer: &str| encryption::passes(plan, &parse_states(plan, answer), &BTreeMap::new());
    let running = project
        .run_shell(&container_states_command(plan.identity()))?
        .stdout;
    if !running.trim().is_empty() {
        return Ok(from(&running));
    }
    let stopped = std::fs::read_to_string(stopped_states_path(workspace, plan.folder.as_str()));
    let passes = from(&stopped.unwrap_or_default());
    let first = passes.first().map(Pass::starting_pass);
    Ok(first.into_iter().chain(passes).collect())
}

/// Notes the states of a cluster that is about to stop, unless its data goes with it.
pub(super) fn save_states(
    workspace: &Workspace,
    project: &LocalProject,
    name: &str,
    volumes: bool,
) -> Result<(), Failure> {
    let states_path = stopped_states_path(workspace, name);
    for cluster in clusters(workspace, Some(name))? {
        let running = project
            .run_shell(&container_states_command(cluster.identity()))?
            .stdout;
        if volumes && states_path.exists() {
            fs::remove_file(&states_path)?;
        } else if !volumes && !running.trim().is_empty() {
            fs::create_dir_all(states_path.with_file_name(""))?;
            fs::write(&states_path, running)?;
        }
    }
    Ok(())
}
