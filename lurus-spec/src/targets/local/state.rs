//! The line that asks Docker what runs of a cluster, and what its Compose files describe.

use std::collections::BTreeSet;

use super::docker_host;
use super::startup;
use crate::literal::Name;
use crate::plan::Plan;
use crate::targets::compose::{self, batch_commands, project_queries};
use crate::targets::shell;

pub(super) fn query(plan: &Plan, file: &str) -> String {
    let [containers, (name, mut services)] = project_queries(plan, file);
    // In older releases of Compose, a digest covers `depends_on`, unless the container is created with `--no-deps`. So a member that
    // waits for a migration or a setup has two valid digests. The last is that of `cargo xtask up`, and the file of its stack gives it.
    let mut stacks: BTreeSet<&Name> = plan
        .workloads
        .iter()
        .map(|workload| &workload.stack)
        .collect();
    stacks.retain(|stack| startup::start_order(plan, stack).is_some());
    let folder = file.rsplit_once('/').map_or(".", |(folder, _)| folder);
    for stack in &stacks {
        let file = format!("{folder}/{}", docker_host::file_name(stack.as_str()));
        let [_, (_, of_stack)] = project_queries(plan, &file);
        services += &format!(" && {of_stack}");
    }
    if !stacks.is_empty() {
        services = shell::line(["sh", "-c", &services]);
    }
    let restarts = compose::ObservedContainer::restart_counts_command(plan.identity());
    batch_commands(&[containers, ("restarts", restarts), (name, services)])
}
