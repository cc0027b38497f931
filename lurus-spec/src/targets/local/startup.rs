//! The [helper services](crate::targets::compose::Helper) with which `docker compose up --wait` starts a cluster without `cargo xtask`.
//!
//! Compose refuses a dependency on a service that it has not loaded, and each stack's file has to work alone. So helpers that need
//! several stacks are in the file of the whole cluster.

use crate::literal::Name;
use crate::plan::{self, Kind, Member, Plan, Text, Workload};
use crate::targets::compose::Helper;
use crate::targets::local::ROOT_FILE;
use crate::targets::local::docker_host::DockerHost;
use crate::targets::shell;
use crate::yaml::{Node, map, seq};

/// How many seconds a cluster may take to serve, besides its migrations and the start timeouts of its services.
const TIMEOUT: u64 = 300;

const COMPLETED: &str = "service_completed_successfully";

/// The helpers in the file of a stack, or of the whole cluster.
pub(super) fn helpers(engine: &DockerHost<'_>, plan: &Plan, file: &str) -> Vec<(String, Node)> {
    let (mut services, mut awaited) = (Vec::new(), Vec::new());
    for workload in &plan.workloads {
        if matches!(workload.kind, Kind::Task { .. }) && workload.stack.as_str() == file {
            let members = workload.members.iter();
            awaited.extend(members.map(|member| (member.name.to_string(), workload)));
        }
        if has_probe(workload) && file_of_probe(plan, workload) == file {
            let name = Helper::Ready.service_name(&workload.name);
            services.push((name.clone(), probe_service(engine, plan, workload)));
            awaited.push((name, workload));
        }
    }
    for (workload, own) in plan.migrations().filter(|_| file == ROOT_FILE) {
        let service = migration_service(engine, plan, workload, &own.command);
        let name = Helper::Migration.service_name(&workload.name);
        if !is_guarded(plan, workload) {
            awaited.push((name.clone(), workload));
        }
        services.push((name, service));
    }
    for (workload, member) in with_setup(plan).filter(|_| file == ROOT_FILE) {
        let name = Helper::Setup.service_name(&member.name);
        services.push((name.clone(), setup_service(engine, plan, workload, member)));
        awaited.push((name, workload));
    }
    if let Some((_, first)) = awaited.first() {
        let needs = awaited.iter().map(|(name, _)| (name.clone(), COMPLETED));
        let service = map([("image", first.image.to_string())])
            .with("pull_policy", "never")
            .with("scale", 0_u32)
            .with("network_mode", "none")
            .with("depends_on", depends_on(needs));
        services.push((Helper::Wait.service_name(file), service));
    }
    services
}

/// The override with which the members of a stack wait for migrations and setups; `None` if none does.
pub(super) fn start_order(plan: &Plan, stack: &Name) -> Option<Node> {
    let set_up = Vec::from_iter(with_setup(plan));
    let migrating = plan.migrations().map(|(workload, _)| workload);
    let migrating: Vec<_> = migrating
        .filter(|other_workload| !is_guarded(plan, other_workload))
        .collect();
    let members = plan.members().filter(|(workload, _)| {
        workload.stack == *stack && !matches!(workload.kind, Kind::Scheduled(_))
    });
    let services = map(members.filter_map(|(workload, member)| {
        let awaited = migrating
            .iter()
            .filter(|other_workload| workload.awaits_migration_of(other_workload));
        let migrations =
            awaited.map(|other_workload| Helper::Migration.service_name(&other_workload.name));
        let setups = set_up
            .iter()
            .filter(|(other_workload, _)| routes_to(plan, workload, other_workload));
        let setups = setups.map(|(_, one)| Helper::Setup.service_name(&one.name));
        let needs = depends_on(migrations.chain(setups).map(|name| (name, COMPLETED)));
        (!needs.is_empty()).then(|| (member.name.to_string(), map([("depends_on", needs)])))
    }));
    (!services.is_empty()).then(|| map([("services", services)]))
}

fn with_setup(plan: &Plan) -> impl Iterator<Item = (&Workload, &Member)> {
    let members = plan.members();
    members.filter(|(own, _)| !own.container.setup.is_empty())
}

/// Whether a workload may bring users to a service.
fn routes_to(plan: &Plan, workload: &Workload, service: &Workload) -> bool {
    let mut start_steps = plan.order.iter();
    workload.connections.is_none()
        && start_steps.any(|start_step| {
            start_step.component == workload.component
                && !start_step.watches
                && start_step.after.contains(&service.component)
        })
}

/// Compose cannot run a command in a member, so a second container shares its network. Docker repeats it, as the image may have no shell.
fn setup_service(
    engine: &DockerHost<'_>,
    plan: &Plan,
    workload: &Workload,
    member: &Member,
) -> Node {
    // Docker doubles its delay from 0.1 s, which takes ten tries to reach its limit of a minute.
    let start = workload.start_timeout.map_or(0, |time| time.as_secs());
    let restart = format!("on-failure:{}", 11 + start / 60);
    let condition = match workload.health {
        Some(_) => "service_healthy",
        None => "service_started",
    };
    let network = map([("network_mode", format!("service:{}", member.name))]);
    let without = ["entrypoint", "hostname", "extra_hosts"];
    let args = &workload.container.setup;
    engine
        .one_off_of(plan, workload, member, network, &without)
        .with("entrypoint", escape_for_compose(engine, member, args))
        .with("restart", restart)
        .with(
            "depends_on",
            depends_on([(member.name.to_string(), condition)]),
        )
}

/// Whether a store may refuse the migration. Compose cannot ask the store, so it must not run the migration.
fn is_guarded(plan: &plan::Plan, migrating: &Workload) -> bool {
    let mut guards = plan
        .workloads
        .iter()
        .flat_map(|workload| &workload.migration_guards);
    guards.any(|guard| guard.clients.contains(&migrating.component))
}

fn migration_service(
    engine: &DockerHost<'_>,
    plan: &Plan,
    workload: &Workload,
    command: &[Text],
) -> Node {
    let first = &workload.members[0];
    let service = match &workload.container.migration_entrypoint[..] {
        [] => engine.one_off(plan, workload, &[]),
        words => engine
            .one_off(plan, workload, &["entrypoint"])
            .with("entrypoint", escape_for_compose(engine, first, words)),
    };
    let service = service.with("command", escape_for_compose(engine, first, command));
    if is_guarded(plan, workload) {
        return service.with("scale", 0_u32);
    }
    let mut needs = Vec::new();
    for store in plan.migration_prerequisites(workload) {
        let condition = match (&store.kind, &store.health) {
            (Kind::Scheduled(_), _) => continue,
            (Kind::Task { .. }, _) => COMPLETED,
            (Kind::Service, Some(_)) => "service_healthy",
            (Kind::Service, None) => "service_started",
        };
        let members = store.members.iter();
        needs.extend(members.map(|member| (member.name.to_string(), condition)));
        if has_probe(store) {
            needs.push((Helper::Ready.service_name(&store.name), COMPLETED));
        }
    }
    // Migrations of one image may work on the same tables.
    let all = plan.migrations().map(|(other_workload, _)| other_workload);
    let earlier = all.take_while(|other_workload| other_workload.name != workload.name);
    let earlier = earlier.filter(|other_workload| {
        workload.awaits_migration_of(other_workload) && !is_guarded(plan, other_workload)
    });
    needs.extend(earlier.map(|other_workload| {
        (
            Helper::Migration.service_name(&other_workload.name),
            COMPLETED,
        )
    }));
    service.with_non_empty("depends_on", depends_on(needs))
}

fn has_probe(workload: &Workload) -> bool {
    !workload.serving_checks.is_empty()
}

/// A stack that is started alone must not wait for what only other stacks can make true.
fn file_of_probe<'p>(plan: &Plan, workload: &'p Workload) -> &'p str {
    let needs = plan.dependencies_of(&workload.component);
    let mut all = plan.workloads.iter();
    match all.any(|other_workload| {
        needs.contains(&other_workload.component) && other_workload.stack != workload.stack
    }) {
        true => ROOT_FILE,
        false => workload.stack.as_str(),
    }
}

fn probe_service(engine: &DockerHost<'_>, plan: &Plan, workload: &Workload) -> Node {
    let checks = &workload.serving_checks;
    let checked = || checks.keys().filter_map(|name| Some(plan.member(name)?.0));
    let start = checked()
        .filter_map(|other_workload| other_workload.start_timeout)
        .max();
    let migrations = plan.migrations().filter(|(migrating, _)| {
        checked().any(|other_workload| other_workload.awaits_migration_of(migrating))
    });
    let limit = TIMEOUT
        + start.map_or(0, |time| time.as_secs())
        + migrations
            .map(|(_, other_workload)| other_workload.seconds())
            .sum::<u64>();
    let mut script = format!("limit={limit}\n{}", include_str!("serves.sh"));
    for (member, args) in checks {
        let args = args.iter();
        let args =
            args.map(|word| word.resolve(|it| engine.resolve_symbol(&workload.members[0], it)));
        script += &format!("serves {member} {}\n", shell::line(args));
    }
    // A probe must not hold a member's data. In memory, the image's own volume there leaves nothing behind.
    let data = workload.volumes.iter().map(|volume| volume.mount.clone());
    let workload = Workload {
        scratch: workload.scratch.iter().cloned().chain(data).collect(),
        volumes: Vec::new(),
        init: true,
        ..workload.clone()
    };
    engine
        .one_off(plan, &workload, &["entrypoint", "stop_signal"])
        .with("entrypoint", seq(["sh", "-c"]))
        .with("command", seq([Node::block(script.replace('$', "$$"))]))
}

/// The words for a member, in which Compose replaces no variable.
fn escape_for_compose(engine: &DockerHost<'_>, member: &Member, args: &[Text]) -> Node {
    let filled = |word: &Text| word.resolve(|symbol| engine.resolve_symbol(member, symbol));
    seq(args.iter().map(|word| filled(word).replace('$', "$$")))
}

fn depends_on(needs: impl IntoIterator<Item = (String, &'static str)>) -> Node {
    let needs = needs.into_iter();
    map(needs.map(|(name, condition)| (name, map([("condition", condition)]))))
}
