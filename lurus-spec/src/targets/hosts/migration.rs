//! Migrations on hosts. Each host of a service has the script, so that any of them can run it.

use crate::file_tree::FileTree;
use crate::plan::{Kind, Member, Plan, Symbol, Workload};
use crate::targets::hosts::{Hosts, task};
use crate::targets::migration::{manual_step, script};
use crate::targets::{RunbookStep, compose};

/// Adds the scripts of a host with these members.
pub(super) fn add_scripts(
    tree: &mut FileTree,
    plan: &Plan,
    members: &[(&Workload, &Member)],
    fill: &dyn Fn(&Member, &Symbol) -> String,
) {
    for (workload, _) in plan.migrations() {
        let first = members.iter().find(|(own, _)| own.name == workload.name);
        let file = first.and_then(|(_, member)| {
            let state = Some(Hosts::state_folder(plan));
            compose::migration::script(
                plan,
                workload,
                member.name.as_str(),
                "docker-compose.yml",
                state,
                &|symbol| fill(member, symbol),
            )
        });
        if let Some(file) = file {
            tree.add(script(workload), file);
        }
    }
}

pub(super) fn runbook_step(plan: &Plan) -> Option<RunbookStep> {
    manual_step(plan, |workload| Hosts::manual_migration(plan, workload))
}

impl Hosts {
    /// The command that runs a migration with the files that the first host of its workload has installed.
    pub fn manual_migration(plan: &Plan, workload: &Workload) -> String {
        let host = workload.members.first();
        let host = host.map_or("HOST", |member| member.host.as_str());
        let folder = Hosts::folder(plan);
        format!("ssh {host} sudo sh {folder}/{}", script(workload))
    }

    /// The command that runs a migration with the files that [`stage_files`](Self::stage_files) brought, so that a failure changes nothing on the host.
    pub fn migrate(plan: &Plan, workload: &Workload, host: &str) -> String {
        let state = Hosts::state_folder(plan);
        format!(
            "ssh {host} sudo sh {state}/next/{} --once",
            script(workload)
        )
    }

    /// The command that stops the timers of a host whose tasks would run the new image before this migration, until the rollout is done.
    /// `None` if the host has no such task.
    pub fn stop_timers(plan: &Plan, migrating: &Workload, host: &str) -> Option<String> {
        let waiting = plan.members().filter(|(workload, member)| {
            matches!(workload.kind, Kind::Scheduled(_))
                && workload.awaits_migration_of(migrating)
                && member.host.as_str() == host
        });
        Self::stop_timers_of(plan, host, waiting.map(|(_, member)| member))
    }

    /// The same for these members of the host.
    pub fn stop_timers_of<'m>(
        plan: &Plan,
        host: &str,
        members: impl Iterator<Item = &'m Member>,
    ) -> Option<String> {
        let timers = members.filter_map(|member| task::member_timer(plan, member));
        let timers = timers.collect::<Vec<_>>().join(" ");
        let state = Hosts::state_folder(plan);
        // A host may not have the timer yet.
        (!timers.is_empty()).then(|| {
            format!(
                "ssh {host} 'sudo sh -ec \"touch {state}/timers; systemctl stop {timers} || ! systemctl --quiet is-active {timers}\"'"
            )
        })
    }
}
