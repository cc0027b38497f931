//! What all targets share about migrations: each has a script, which a rollout calls and which people can call themselves.

use crate::file_tree::digest;
use crate::plan::{Container, Plan, Text, Workload};
use crate::targets::RunbookStep;

/// The word in the label that members carry for their migration, and in the names of what runs it.
pub(super) const MIGRATION: &str = "migration";

/// A digest of the command of a workload's migration. Its members carry it, so that another command is a new release.
pub(super) fn command_digest(workload: &Workload, container: &Container) -> Option<String> {
    let command = &workload.migration.as_ref()?.command;
    Some(words_digest(
        container.migration_entrypoint.iter().chain(command),
    ))
}

/// A digest of a command that is the same for all members.
pub(super) fn words_digest<'w>(args: impl IntoIterator<Item = &'w Text>) -> String {
    let args = Vec::from_iter(args.into_iter().map(Text::tokens));
    digest(args.join("\0").as_bytes())[..16].to_owned()
}

/// The name of the script, in the folder of a target or of a host.
pub(super) fn script(workload: &Workload) -> String {
    format!("migrate-{}.sh", workload.name)
}

/// The runbook's step for those who deploy by hand; `None` if the cluster has no migration. `command` runs the script of a workload.
pub(super) fn manual_step(
    plan: &Plan,
    command: impl Fn(&Workload) -> String,
) -> Option<RunbookStep> {
    let lines: Vec<String> = plan.migrations().map(|(own, _)| command(own)).collect();
    (!lines.is_empty()).then(|| {
        RunbookStep::new(
            "If you deploy by hand, run each migration once its stores are ready, and before you start or change anything with \
             its image. Stop if it fails. If your connection breaks, it keeps running, and the same command waits for it:",
            "手动部署时，先等存储就绪，再运行各迁移，之后才能启动或变更使用同一镜像的成员。迁移失败时不要继续。\
             连接中断后迁移会继续运行，再次执行同一命令即可等待其结束：",
            lines.join("\n"),
        )
    })
}
