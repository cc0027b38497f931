//! Which service builds an image.
//!
//! Compose builds all services at once. With the containerd image store, Docker before 29.3 fails if two of them have the same image.

use super::{Delivery, DeployedMember, Helper};
use crate::plan::{Kind, Workload};
use crate::targets::dockerfile;
use crate::yaml::{Node, map};

impl DeployedMember<'_> {
    /// The `build` of the member's service; `None` if its image is pulled, or built by another service.
    pub(super) fn build(&self) -> Option<Node> {
        self.workload.required_build()?;
        let is_builder = match self.delivery {
            Delivery::Replaced => {
                let first = self.with_same_image().flat_map(|it| &it.members).next()?;
                first.name == self.member.name && !self.spans_stacks()
            }
            // A host starts its members one at a time, so any of them may be the first to need the image.
            Delivery::InPlace => !self.is_task_of_builder(),
        };
        is_builder.then(|| self.build_context())
    }

    /// The service that builds an image for several stacks. Each of them has to start alone, and Compose merges equal services of
    /// included files.
    pub(in crate::targets) fn shared_builder(&self) -> Option<(String, Node)> {
        if self.workload.required_build().is_none() || !self.spans_stacks() {
            return None;
        }
        let service = map([("image", self.workload.image.to_string())])
            .with("build", self.build_context())
            .with_some("pull_policy", self.pull_policy())
            .with("scale", 0_u32)
            .with("network_mode", "none");
        let first = self.with_same_image().next()?;
        Some((Helper::Image.service_name(&first.name), service))
    }

    pub(super) fn pull_policy(&self) -> Option<&'static str> {
        (!self.plan.may_pull(self.workload)).then_some("never")
    }

    pub(super) fn build_path(&self) -> String {
        dockerfile::folder(self.plan, self.workload)
    }

    fn build_context(&self) -> Node {
        map([("context", format!("./{}", self.build_path()))])
    }

    fn with_same_image(&self) -> impl Iterator<Item = &Workload> {
        let all = self.plan.workloads.iter();
        all.filter(|other| other.build.is_some() && other.image == self.workload.image)
    }

    fn spans_stacks(&self) -> bool {
        self.with_same_image()
            .any(|other| other.stack != self.workload.stack)
    }

    /// Whether this is a scheduled task, and an earlier server of its component brings the image to each of its hosts.
    fn is_task_of_builder(&self) -> bool {
        let task = self.workload;
        let mut earlier = self.with_same_image().take_while(|it| it.name != task.name);
        matches!(task.kind, Kind::Scheduled(_))
            && earlier.any(|server| {
                let runs_on = |host| server.members.iter().any(|member| &member.host == host);
                server.kind == Kind::Service
                    && server.component == task.component
                    && task.members.iter().all(|member| runs_on(&member.host))
            })
    }
}
