//! Migrations on the local Docker.

use crate::file_tree::FileTree;
use crate::plan::{Plan, Symbol, Workload};
use crate::targets::local::docker_host::{Engine, file_name};
use crate::targets::local::{Local, WHOLE};
use crate::targets::migration::script;
use crate::targets::{compose, shell};

/// Adds the scripts.
pub(super) fn put(tree: &mut FileTree, plan: &Plan, engine: &Engine<'_>) {
    let whole = file_name(WHOLE);
    for (workload, _) in plan.migrations() {
        // The service of a member may have a fixed address, which the running member holds.
        let service = compose::Helper::Migration.of(&workload.name);
        let fill = |symbol: &Symbol| engine.fill(&workload.members[0], symbol);
        let file = compose::migration::script(plan, workload, &service, &whole, None, &fill);
        if let Some(file) = file {
            tree.put(script(workload), file);
        }
    }
}

impl Local {
    /// The command that runs the migration of a workload, whose script is beside this compose file.
    pub fn migrate(file: &str, workload: &Workload) -> String {
        let folder = file.rsplit_once('/').map_or(".", |(folder, _)| folder);
        shell::line(["sh", &format!("{folder}/{}", script(workload))])
    }
}
