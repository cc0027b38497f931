//! Migrations on the local Docker.

use crate::file_tree::FileTree;
use crate::plan::{Plan, Symbol, Workload};
use crate::targets::local::docker_host::{DockerHost, file_name};
use crate::targets::local::{Local, ROOT_FILE};
use crate::targets::migration::script;
use crate::targets::{compose, shell};

/// Adds the scripts.
pub(super) fn add_scripts(tree: &mut FileTree, plan: &Plan, engine: &DockerHost<'_>) {
    let root_file = file_name(ROOT_FILE);
    for (workload, _) in plan.migrations() {
        // The service of a member may have a fixed address, which the running member holds.
        let service = compose::Helper::Migration.service_name(&workload.name);
        let fill = |symbol: &Symbol| engine.resolve_symbol(&workload.members[0], symbol);
        let file = compose::migration::script(plan, workload, &service, &root_file, None, &fill);
        if let Some(file) = file {
            tree.add(script(workload), file);
        }
    }
}

impl Local {
    /// The command that runs the migration of a workload, whose script is beside this compose file.
    pub fn migration_command(file: &str, workload: &Workload) -> String {
        let folder = file.rsplit_once('/').map_or(".", |(folder, _)| folder);
        shell::line(["sh", &format!("{folder}/{}", script(workload))])
    }
}
