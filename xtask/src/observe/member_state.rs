//! The state of a member, alike on every target.

use std::collections::BTreeMap;

use lurus_spec::plan::{Kind, Member, Workload};
use lurus_spec::targets::compose::ServiceKind;

use super::facts::HostFacts;
use crate::backend::runtime::MemberState;

pub(super) fn container_state(
    facts: &HostFacts,
    group: &Workload,
    member: &Member,
) -> Option<MemberState> {
    if facts.docker_error.is_some() {
        return None;
    }
    let kind = match group.kind {
        Kind::Service => ServiceKind::Server,
        Kind::Task { .. } => ServiceKind::Task,
        Kind::Scheduled(_) => return None,
    };
    let name = member.name.as_str();
    let found = facts
        .containers
        .iter()
        .find(|one| one.container.service == name);
    let shortfall = found.map_or(Some("not created".to_owned()), |one| {
        one.container.not_ready_reason(kind)
    });
    let digest = facts.digests.get(name).map(String::as_str);
    let is_outdated = found.is_some_and(|one| match facts.described_services.services.get(name) {
        Some(service) => one.difference(service, digest).is_some(),
        // The digest of a task has its dependencies in it, or not.
        None => {
            kind == ServiceKind::Server && digest.is_some_and(|digest| digest != one.service_digest)
        }
    });
    Some(MemberState {
        is_running: facts.is_running(name),
        problem: shortfall.map(|how| format!("{name} is not ready: {how}")),
        is_outdated,
    })
}

/// Controllers only count the members that are ready.
pub(super) fn pod_state(group: &Workload, ready: &BTreeMap<String, u64>) -> Option<MemberState> {
    let ready = ready.get(group.name.as_str()).copied().unwrap_or_default();
    let all = group.members.len() as u64;
    let is_short = ready < all && !group.is_per_host();
    (group.kind == Kind::Service).then(|| MemberState {
        is_running: true,
        problem: is_short.then(|| format!("{ready} of {all} {} members are ready", group.name)),
        is_outdated: false,
    })
}
