//! What `hosts` and `local` share: the waits for containers.

use lurus_spec::plan::{Kind, Member, MemberAction, Plan, Text, Workload};
use lurus_spec::targets::Target;
use lurus_spec::targets::compose::{Container, ServiceKind};
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::FIRST_MIN_UPTIME;
use super::MIN_UPTIME;
use super::is_unchecked;
use super::start_timeout;
use crate::step::{Restart, RestartReason};

/// A member may be ready as either kind: a task may still run, because it waits for members that start later.
pub(crate) const ANY_READY_KIND: &[ServiceKind] = &[ServiceKind::Server, ServiceKind::Task];

/// The members that have a container. A scheduled task reads its files when it runs next.
pub(super) fn members_with_container<'a, 'p>(
    members: &'a [Restart<'p>],
) -> impl Iterator<Item = &'a Restart<'p>> {
    let members = members.iter();
    members.filter(|one| !matches!(one.workload.kind, Kind::Scheduled(_)))
}

/// A command that recreates containers, tried twice. An interruption may have left both the old container and the new one: the first try
/// then removes one of them, and fails because of its name.
pub(super) fn with_retry(up: &str) -> String {
    format!("{{ {up} || {up}; }}")
}

/// As what a member must be ready to be done with its restart.
pub(super) fn ready_kinds(one: &Restart<'_>) -> &'static [ServiceKind] {
    match (one.reason, &one.workload.kind) {
        (RestartReason::Changed | RestartReason::Forced | RestartReason::Replacement, _) => {
            ANY_READY_KIND
        }
        (_, Kind::Service) => &[ServiceKind::Server],
        // It writes the new value into a store.
        (_, Kind::Task { .. } | Kind::Scheduled(_)) => &[ServiceKind::Task],
    }
}

/// The line that waits until members of one host are ready as one of these kinds; `None` without members. An empty host is this
/// machine.
pub(crate) fn wait_ready(
    plan: &Plan,
    host: &str,
    members: &[&str],
    kinds: &[ServiceKind],
) -> Option<String> {
    let states = Container::ready_pattern(kinds);
    let project = plan.identity().project();
    (!members.is_empty())
        .then(|| shell_line(&[&["ready", &states, &project, host], members].concat()))
}

/// The line that waits until a member on a host passes its readiness check; `None` if it has none.
pub(crate) fn wait_serving(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    seconds: Option<u64>,
) -> Option<String> {
    let [what, asks] = Hosts::readiness_gate(workload, member)?;
    let seconds = start_timeout(workload, seconds);
    Some(wait_for_check(
        plan,
        member.host.as_str(),
        member,
        seconds,
        [&what, &asks],
    ))
}

/// The line that repeats the setup of an instance until it succeeds; `None` if it has none. An empty host is this machine.
pub(crate) fn set_up(
    target: &dyn Target,
    plan: &Plan,
    host: &str,
    (workload, member): (&Workload, &Member),
    seconds: Option<u64>,
) -> Option<String> {
    let args = Some(workload.container.setup()).filter(|args| !args.is_empty())?;
    let command = target.command(
        plan,
        member,
        &MemberAction::Run(args.iter().map(Text::tokens).collect()),
    )?;
    let seconds = start_timeout(workload, seconds);
    let line = wait_for_check(plan, host, member, seconds, ["get set up", &command]);
    Some(format!("patiently {line}"))
}

/// The line that repeats a check of a member until it succeeds. `what` says in words what the command `asks`.
pub(super) fn wait_for_check(
    plan: &Plan,
    host: &str,
    member: &Member,
    seconds: u64,
    [what, asks]: [&str; 2],
) -> String {
    let (seconds, project) = (seconds.to_string(), plan.identity().project());
    let name = member.name.as_str();
    shell_line(&["serves", &seconds, &project, host, name, what, asks])
}

/// The line that notices a release which crashes at once, in an instance that has no check at all.
pub(super) fn watch_release_uptime(
    plan: &Plan,
    host: &str,
    one: &Restart<'_>,
    seconds: Option<u64>,
) -> Option<String> {
    uptime_check(plan, host, one.workload, one.member, seconds, MIN_UPTIME)
        .filter(|_| one.is_release())
}

/// The same for an instance on a host that has no former version to return to, or that an earlier run has started.
pub(crate) fn watch_uptime(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    seconds: Option<u64>,
) -> Option<String> {
    uptime_check(
        plan,
        member.host.as_str(),
        workload,
        member,
        seconds,
        FIRST_MIN_UPTIME,
    )
}

fn uptime_check(
    plan: &Plan,
    host: &str,
    workload: &Workload,
    member: &Member,
    seconds: Option<u64>,
    uptime: u64,
) -> Option<String> {
    let is_instance = workload.connections.is_some() && workload.kind == Kind::Service;
    let [limit, uptime] = [start_timeout(workload, seconds), uptime].map(|time| time.to_string());
    let project = plan.identity().project();
    (is_instance && is_unchecked(workload)).then(|| {
        shell_line(&[
            "stays_up",
            &limit,
            &project,
            host,
            member.name.as_str(),
            &uptime,
        ])
    })
}
