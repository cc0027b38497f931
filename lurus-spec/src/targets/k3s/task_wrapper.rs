//! What runs before the program of a scheduled task or a migration: it waits until the servers of the task accept its pod.
//!
//! In: a template. Out: a container for it. The network of K3S learns the address of a pod only after the pod has started. Until then,
//! the servers refuse its connections, and a run that fails is not tried again.

use crate::literal::{Image, Size};
use crate::plan::{Kind, Plan};
use crate::targets::k3s::address::{
    any_member_service, is_deployment, member_address, service_fqdn,
};
use crate::targets::k3s::fields::{CPU_REQUEST, resources, restricted_security_context};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::topology::IMAGE;
use crate::yaml::{Node, map, seq};

/// A part of every release of K3S, which has it for its own helpers: a shell with `nc`.
const SHELL_IMAGE: &str = "mirrored-library-busybox:1.37.0";
/// A user that owns nothing.
const NOBODY_UID: u32 = 65534;
/// How many seconds a run waits at most. Then its program says itself which server does not answer.
const MAX_WAIT: u64 = 60;

impl Template<'_> {
    /// `None` if the pod is started again after a failure, or connects to no other member.
    pub(super) fn wrapper(&self) -> Option<Node> {
        let timeout = match (&self.workload.kind, &self.workload.migration) {
            (Kind::Scheduled(runs), _) => runs.timeout,
            (_, Some(migration)) if self.is_migration => migration.timeout,
            (Kind::Service | Kind::Task { .. }, _) => return None,
        };
        let plan = self.resolver.plan;
        let flows = plan.flows.iter();
        let flows = flows.filter(|flow| flow.from == self.workload.name);
        let servers = flows.flat_map(|flow| {
            let to = plan.workload(&flow.to).into_iter();
            let members = to.flat_map(|to| to.members.iter().map(move |member| (to, member)));
            members.filter_map(|(to, member)| {
                let address = match is_deployment(plan, to) {
                    true => service_fqdn(plan.identity(), &any_member_service(&to.name)),
                    false => member_address(plan.identity(), &to.name, member),
                };
                Some(format!("{address}:{}", member.port(&flow.port)?))
            })
        });
        let servers: Vec<String> = servers.collect();
        if servers.is_empty() {
            return None;
        }
        // A run has to have time left for its work.
        let longest = MAX_WAIT.min(timeout.as_secs() / 4);
        let script = format!(
            "end=$(($(date +%s) + {longest})); for server; do until nc -w 2 \"${{server%:*}}\" \"${{server##*:}}\" -e true || [ \"$(date +%s)\" -ge \"$end\" ]; do sleep 1; done; done"
        );
        Some(shell_init_container(
            self,
            "wait-for-servers",
            &script,
            servers,
        ))
    }
}

/// An init container that runs a shell script.
pub(super) fn shell_init_container(
    template: &Template<'_>,
    name: &str,
    script: &str,
    arguments: Vec<String>,
) -> Node {
    // Kubernetes would replace `$(NAME)`.
    let script = script.replace('$', "$$");
    let script = if script.contains('\n') {
        Node::block(script)
    } else {
        Node::str(script)
    };
    let rights = restricted_security_context(true, [])
        .with("runAsUser", NOBODY_UID)
        .with("runAsGroup", NOBODY_UID);
    map([("name", name)])
        .with("image", shell_image(template.resolver.plan).to_string())
        .with("imagePullPolicy", "IfNotPresent")
        .with(
            "command",
            seq([Node::str("sh"), Node::str("-c"), script, Node::str("sh")]),
        )
        .with_non_empty("args", seq(arguments))
        .with("resources", resources(Size::mib(16), CPU_REQUEST))
        .with("securityContext", rights)
}

/// The image with the shell, from where the site has the images of K3S.
pub(super) fn shell_image(plan: &Plan) -> Image {
    let pinned = plan.inventory.image(IMAGE);
    let pinned = pinned.expect("a checked plan pins the release of K3S");
    let beside = pinned.image.repository().rsplit_once('/');
    let text = beside.map_or_else(
        || format!("rancher/{SHELL_IMAGE}"),
        |(folder, _)| format!("{folder}/{SHELL_IMAGE}"),
    );
    text.parse().expect("a tag beside another image is one")
}
