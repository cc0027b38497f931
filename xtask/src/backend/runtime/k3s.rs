//! Kubernetes, by `kubectl`.

use lurus_spec::plan::{Kind, MemberAction, Plan};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::k3s::K3s;
use lurus_spec::targets::k3s::is_deployment;

use super::Runtime;
use crate::step::{Restart, RestartReason};

pub(crate) struct K3sRuntime<'p> {
    plan: &'p Plan,
}

impl<'p> K3sRuntime<'p> {
    pub(crate) fn new(plan: &'p Plan) -> Self {
        Self { plan }
    }
}

impl Runtime for K3sRuntime<'_> {
    fn plan(&self) -> &Plan {
        self.plan
    }

    fn target(&self) -> &'static dyn Target {
        &K3s
    }

    /// Kubernetes has manifests and secrets once for all members.
    fn deliver_files(&self, _host: &str, _reason: RestartReason) -> Vec<String> {
        Vec::new()
    }

    fn restart(&self, members: &[Restart<'_>]) -> Vec<String> {
        let (plan, space) = (self.plan, self.plan.identity().project());
        let lines = members
            .iter()
            .filter_map(|one| match (one.reason, &one.workload.kind) {
                (_, Kind::Scheduled(_)) => None,
                // It may write a new value into a store.
                (_, Kind::Task { .. }) => {
                    Some(format!("set -e\n{}", K3s::rerun(plan, one.workload)))
                }
                (
                    RestartReason::Changed | RestartReason::Forced | RestartReason::Replacement,
                    Kind::Service,
                ) if !is_deployment(plan, one.workload) => Some(shell_line(&[
                    "replaced",
                    &space,
                    one.workload.name.as_str(),
                    one.name(),
                ])),
                (_, Kind::Service) => {
                    let restart = K3s.command(plan, one.member, &MemberAction::Restart)?;
                    Some(format!("set -e\n{restart}"))
                }
            });
        lines.collect()
    }

    /// The commands that restart a member wait for its new pod, unless it is one of a DaemonSet.
    fn wait(&self, members: &[Restart<'_>]) -> Vec<String> {
        let agents = members.iter().filter(|one| one.member.is_host_bound);
        agents
            .map(|one| K3s::wait_for_rollout_command(self.plan, one.workload))
            .collect()
    }
}
