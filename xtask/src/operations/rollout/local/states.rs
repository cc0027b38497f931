//! How far the cluster on the local Docker is encrypted. Its data remembers that while it is stopped, so `down` keeps a note.

use std::collections::BTreeMap;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::plan::Plan;
use lurus_spec::targets::encryption::{of_containers, states};

use crate::backend::docker::LocalProject;
use crate::planner::encryption::{self, Pass};
use crate::repo::description::clusters;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

/// Among the provided files, which git ignores.
fn note(workspace: &Workspace, cluster: &str) -> Utf8PathBuf {
    let folder = workspace.generated.join(cluster);
    folder.join("provided/stopped.txt")
}

/// The passes that take the cluster to its described encryption. One that is stopped first starts as it was.
pub(super) fn passes(
    workspace: &Workspace,
    project: &LocalProject,
    plan: &Plan,
) -> Result<Vec<Pass>, Failure> {
    let from = |answer: &str| encryption::passes(plan, &states(plan, answer), &BTreeMap::new());
    let running = project.run_shell(&of_containers(plan.identity()))?.stdout;
    if !running.trim().is_empty() {
        return Ok(from(&running));
    }
    let stopped = std::fs::read_to_string(note(workspace, plan.folder.as_str()));
    let passes = from(&stopped.unwrap_or_default());
    let first = passes.first().map(Pass::before);
    Ok(first.into_iter().chain(passes).collect())
}

/// Notes the states of a cluster that is about to stop, unless its data goes with it.
pub(super) fn save_states(
    workspace: &Workspace,
    project: &LocalProject,
    name: &str,
    volumes: bool,
) -> Result<(), Failure> {
    let note = note(workspace, name);
    for cluster in clusters(workspace, Some(name))? {
        let running = project
            .run_shell(&of_containers(cluster.identity()))?
            .stdout;
        if volumes && note.exists() {
            fs::remove_file(&note)?;
        } else if !volumes && !running.trim().is_empty() {
            fs::create_dir_all(note.with_file_name(""))?;
            fs::write(&note, running)?;
        }
    }
    Ok(())
}
