//! Docker on this machine.

use lurus_spec::plan::{Member, MemberAction, Plan, Workload};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::local::Local;

use super::docker::{
    members_with_container, ready_kinds, set_up, wait_for_check, wait_ready, watch_release_uptime,
    with_retry,
};
use super::{Runtime, start_timeout};
use crate::backend::drain;
use crate::step::{Restart, RestartReason};

pub(crate) struct LocalRuntime<'p> {
    plan: &'p Plan,
    /// The compose file that includes every stack.
    file: String,
}

impl<'p> LocalRuntime<'p> {
    /// For a shell in the root of the repository.
    pub(crate) fn new(plan: &'p Plan) -> Self {
        let file = Local::root_compose_file(plan);
        Self { plan, file }
    }

    /// For a compose file anywhere.
    pub(crate) fn with_file(plan: &'p Plan, file: &str) -> Self {
        let file = file.to_owned();
        Self { plan, file }
    }

    /// The line that waits until a member serves its clients; `None` if no workload can tell.
    pub(crate) fn wait_serving(
        &self,
        workload: &Workload,
        member: &Member,
        timeout: Option<u64>,
    ) -> Option<String> {
        let mut askers = self.plan.workloads.iter();
        let asks = askers.find_map(|asker| {
            let args = asker.serving_checks.get(&member.name)?;
            Local.query_command(self.plan, asker.members.first()?, args)
        })?;
        let seconds = start_timeout(workload, timeout);
        Some(wait_for_check(
            self.plan,
            "",
            member,
            seconds,
            ["serve clients", &asks],
        ))
    }
}

impl Runtime for LocalRuntime<'_> {
    fn plan(&self) -> &Plan {
        self.plan
    }

    fn target(&self) -> &'static dyn Target {
        &Local
    }

    fn docker_host<'p>(&self, _member: &Restart<'p>) -> Option<&'p str> {
        Some("")
    }

    /// Members mount the generated files.
    fn deliver_files(&self, _host: &str, _reason: RestartReason) -> Vec<String> {
        Vec::new()
    }

    fn restart(&self, members: &[Restart<'_>]) -> Vec<String> {
        let lines = members_with_container(members).filter_map(|one| {
            let mut up = vec![
                "docker",
                "compose",
                "-f",
                &self.file,
                "up",
                "-d",
                "--no-deps",
            ];
            // Compose may see no change in a member that is outdated for Lurus.
            up.extend((one.reason != RestartReason::Secrets).then_some("--force-recreate"));
            up.push(one.name());
            let up = shell_line(&up);
            match one.reason {
                RestartReason::Changed
                | RestartReason::Forced
                | RestartReason::Replacement
                | RestartReason::Secrets => Some(with_retry(&up)),
                RestartReason::Requested
                | RestartReason::Certificates
                | RestartReason::ExpiredCertificates => {
                    Local.command(self.plan, one.member, &MemberAction::Restart)
                }
            }
        });
        lines.collect()
    }

    fn wait(&self, members: &[Restart<'_>]) -> Vec<String> {
        let plan = self.plan;
        let lines = members_with_container(members).flat_map(|one| {
            // This machine may have no route to the containers, so a load balancer asks.
            let check = drain::readiness_command(&Local, plan, one.member);
            let is_awaited = one.is_running || one.reason == RestartReason::Requested;
            let check = check.filter(|_| is_awaited && one.workload.health.is_none());
            let seconds = start_timeout(one.workload, None);
            let what = "pass its readiness check";
            [
                check.map(|asks| wait_for_check(plan, "", one.member, seconds, [what, &asks])),
                watch_release_uptime(plan, "", one, None),
                wait_ready(plan, "", &[one.name()], ready_kinds(one)),
                set_up(&Local, plan, "", (one.workload, one.member), None),
            ]
        });
        lines.flatten().collect()
    }
}
