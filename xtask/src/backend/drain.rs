//! Takes members out of the load balancers while they are replaced, and puts them back.
//!
//! In: what the load balancers of a plan declare. Out: lines for a shell, which may be repeated. They skip a load balancer that is down.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Draining, Member, Plan, Text, Workload};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::shell_line;

use crate::step::{Action, Stage};

/// The lines that stop new requests to these members, and wait for the running ones. `without` are hosts that are down.
pub(crate) fn drain(
    target: &dyn Target,
    plan: &Plan,
    members: &[&Member],
    without: &[String],
) -> Vec<String> {
    let limit = |member: &Member| Some(plan.member(&member.name)?.0.stop.needed.as_secs());
    let (mut lines, mut waits) = (Vec::new(), BTreeMap::new());
    for (edge, draining) in edges(plan) {
        let routed = members
            .iter()
            .filter(|member| draining.servers.contains_key(&member.name));
        let limits = routed.filter_map(|member| {
            let Some((proxy, command)) = draining.forwarded.get(&member.name) else {
                return limit(member);
            };
            let seconds = Text::literal(&limit(member)?.to_string());
            let args = [&command[..], &[seconds]].concat();
            waits.insert(&member.name, (plan.member(proxy)?.1, args));
            Some(0)
        });
        if let Some(seconds) = limits.max() {
            let args = with_arguments(&draining.drain, seconds, &servers(draining, members));
            lines.extend(edge_command(target, plan, edge, &args, without));
        }
    }
    let waits = waits.values().map(|(proxy, args)| (*proxy, &args[..]));
    lines.extend(proxy_command(target, plan, waits, without));
    lines
}

/// The servers through which requests reach a member: itself, a proxy in front of it, or the instances whose proxy it is.
pub(crate) fn servers_of<'p>(plan: &'p Plan, member: &'p Member) -> impl Iterator<Item = &'p Name> {
    edges(plan)
        .filter_map(|(_, draining)| draining.servers.get(&member.name))
        .flatten()
}

/// Whether a load balancer sends requests directly to the members of this group.
pub(crate) fn is_server(plan: &Plan, group: &Workload) -> bool {
    group
        .members
        .iter()
        .take(1)
        .any(|member| servers_of(plan, member).any(|server| *server == member.name))
}

/// Whether it is an application whose instances a load balancer can take out.
pub(crate) fn is_routed(plan: &Plan, group: &Workload) -> bool {
    group.connections.is_some()
        && group
            .members
            .iter()
            .take(1)
            .any(|member| servers_of(plan, member).next().is_some())
}

/// Like [`drain`], for members that the description may have elsewhere or not at all, in the load balancers that run.
pub(crate) fn drain_by_name(
    target: &dyn Target,
    plan: &Plan,
    members: &[(&Workload, &Member)],
    runs: impl Fn(&Member) -> bool,
) -> Vec<String> {
    let lines = edges(plan).filter_map(|(edge, draining)| {
        let limit = members.iter().map(|(group, _)| group.stop.needed).max()?;
        let servers = members.iter().map(|(_, member)| &member.name).collect();
        let down = edge
            .members
            .iter()
            .filter(|one| !runs(one))
            .map(|one| one.host.to_string());
        edge_command(
            target,
            plan,
            edge,
            &with_arguments(&draining.drain, limit.as_secs(), &servers),
            &Vec::from_iter(down),
        )
    });
    lines.collect()
}

/// The stage that keeps requests from these instances on hosts that are down. They would return with an old release or password.
pub(crate) fn keep_drained(
    target: &dyn Target,
    plan: &Plan,
    members: &[&Member],
    without: &[String],
) -> Stage {
    let names = Vec::from_iter(members.iter().map(|member| member.name.to_string()));
    let mut stage = Stage::single_step(
        Action::KeepOut(names),
        drain(target, plan, members, without),
    );
    let edges = edges(plan).flat_map(|(edge, _)| &edge.members);
    stage.notes.extend(
        edges
            .filter(|edge| without.contains(&edge.host.to_string()))
            .map(|edge| {
                format!(
                    "if {} returns before that, its own {} uses what it has: keep it out of DNS",
                    edge.host, edge.name
                )
            }),
    );
    stage
}

/// The lines that send requests to these members again. They have to be ready.
pub(crate) fn undrain(
    target: &dyn Target,
    plan: &Plan,
    members: &[&Member],
    without: &[String],
) -> Vec<String> {
    let lines = edges(plan).filter_map(|(edge, draining)| {
        let servers = Some(servers(draining, members)).filter(|servers| !servers.is_empty())?;
        let is_proxied = members.iter().any(|member| {
            let mut member_servers = draining.servers.get(&member.name).into_iter().flatten();
            member_servers.any(|server| *server != member.name)
        });
        let delay = if is_proxied {
            draining.proxy_delay.as_secs()
        } else {
            0
        };
        let args = with_arguments(&draining.undrain, delay, &servers);
        edge_command(target, plan, edge, &args, without)
    });
    lines.collect()
}

/// The lines that put back every server that is out, such as one that an interrupted command has left.
pub(crate) fn undrain_all(target: &dyn Target, plan: &Plan, without: &[String]) -> Vec<String> {
    let lines = edges(plan).filter_map(|(edge, draining)| {
        let args = with_arguments(&draining.undrain, 0, &BTreeSet::new());
        edge_command(target, plan, edge, &args, without)
    });
    lines.collect()
}

/// The same for these servers, described or not.
pub(crate) fn undrain_by_name(
    target: &dyn Target,
    plan: &Plan,
    servers: &BTreeSet<Name>,
    without: &[String],
) -> Vec<String> {
    let lines = edges(plan)
        .filter(|_| !servers.is_empty())
        .filter_map(|(edge, draining)| {
            edge_command(
                target,
                plan,
                edge,
                &with_arguments(&draining.undrain, 0, &servers.iter().collect()),
                without,
            )
        });
    lines.collect()
}

/// The command with which a load balancer runs the readiness check of a member. It also succeeds if that load balancer is down.
pub(crate) fn readiness_command(
    target: &dyn Target,
    plan: &Plan,
    member: &Member,
) -> Option<String> {
    let others = plan.workloads.iter();
    let mut others =
        others.filter(|other| other.members.iter().all(|item| item.name != member.name));
    others.find_map(|edge| {
        let asker = edge.members.first()?;
        // The only instance of a service is never drained.
        let drained = edge
            .draining
            .as_ref()
            .and_then(|item| item.readiness_checks.get(&member.name));
        let args = drained.or(edge.serving_checks.get(&member.name))?;
        let check = target.query_command(plan, asker, args)?;
        let is_down = shell_line(&["is_down", &is_up(target, plan, asker)?]);
        Some(format!("{check} || {is_down}"))
    })
}

fn is_up(target: &dyn Target, plan: &Plan, member: &Member) -> Option<String> {
    target.query_command(plan, member, &[Text::literal("true")])
}

fn edges(plan: &Plan) -> impl Iterator<Item = (&Workload, &Draining)> {
    let workloads = plan.workloads.iter();
    workloads.filter_map(|workload| Some((workload, workload.draining.as_ref()?)))
}

/// The servers through which requests reach these members.
fn servers<'p>(draining: &'p Draining, members: &[&Member]) -> BTreeSet<&'p Name> {
    let servers = members
        .iter()
        .filter_map(|member| draining.servers.get(&member.name));
    servers.flatten().collect()
}

fn with_arguments(command: &[String], seconds: u64, servers: &BTreeSet<&Name>) -> Vec<Text> {
    let args = command.iter().cloned().chain([seconds.to_string()]);
    let args = args.chain(servers.iter().map(ToString::to_string));
    args.map(|word| Text::literal(&word)).collect()
}

/// The line that runs a command in all members of a load balancer.
fn edge_command(
    target: &dyn Target,
    plan: &Plan,
    edge: &Workload,
    command: &[Text],
    without: &[String],
) -> Option<String> {
    let commands = edge.members.iter().map(|member| (member, command));
    proxy_command(target, plan, commands, without)
}

/// The line that runs a command in each of these proxies, all at once.
fn proxy_command<'a>(
    target: &dyn Target,
    plan: &Plan,
    commands: impl Iterator<Item = (&'a Member, &'a [Text])>,
    without: &[String],
) -> Option<String> {
    let commands = commands.filter(|(member, _)| !without.contains(&member.host.to_string()));
    let mut args = Vec::new();
    for (member, command) in commands {
        args.push(member.name.to_string());
        args.push(target.query_command(plan, member, command)?);
        args.push(is_up(target, plan, member)?);
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    (!args.is_empty()).then(|| format!("on_edges {}", shell_line(&args)))
}
