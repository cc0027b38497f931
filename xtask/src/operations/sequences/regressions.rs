//! Cases that have failed, and that the sample may leave out.

use super::commands::Terminal;
use super::commit::{LIGHT_TEMPLATE, Settings, TEMPLATE};
use super::explore::{Operator, ROLLOUT, ensure_same_facts};
use super::members::assert_in_order;
use super::simulated_cluster::SimulatedCluster;
use crate::step::Instance;

pub(super) fn converges(mut world: SimulatedCluster, goal: Settings) {
    let commit = goal.commit();
    Operator::new()
        .follow_advice(&mut world, commit, ROLLOUT)
        .unwrap();
    ensure_same_facts(&world.facts(), &SimulatedCluster::deployed(commit).facts()).unwrap();
}

/// The first state of a rollout in which something has happened.
pub(super) fn first_interrupted_state(
    from: Settings,
    to: Settings,
    has_happened: impl Fn(&SimulatedCluster) -> bool,
) -> SimulatedCluster {
    let cuts = Terminal::new().interruption_states(
        &SimulatedCluster::deployed(from.commit()),
        to.commit(),
        ROLLOUT,
    );
    let mut states = cuts.into_iter().map(|(_, world)| world);
    states.find(has_happened).unwrap()
}

fn runs_nats(world: &SimulatedCluster, member: &str, host: &str) -> bool {
    let running = &world.cluster["nats"].running;
    running.contains(&Instance::new(member, host))
}

#[test]
fn a_host_is_lost_during_the_maintenance_of_another() {
    let commit = TEMPLATE.commit();
    let (mut world, line) = (
        SimulatedCluster::deployed(commit),
        "maintenance shop node-1",
    );
    Terminal::new().run(&mut world, commit, line).unwrap();
    world.replace_host("node-2");
    converges(world, TEMPLATE);
}

#[test]
fn a_host_is_lost_before_another_moves() {
    let mut world = SimulatedCluster::deployed(LIGHT_TEMPLATE.commit());
    world.replace_host("node-2");
    converges(world, LIGHT_TEMPLATE.with_hosts(&[4, 2, 3]));
}

#[test]
fn a_resumed_rollout_runs_a_task_that_has_changed() {
    let is_installed = |world: &SimulatedCluster| world.hosts["node-1"].before.is_some();
    converges(
        first_interrupted_state(
            LIGHT_TEMPLATE.with_hosts(&[1, 2, 3, 4, 5]),
            LIGHT_TEMPLATE,
            is_installed,
        ),
        LIGHT_TEMPLATE,
    );
}

#[test]
fn a_host_is_lost_after_an_agent_has_taken_the_ports_of_a_server() {
    let consul = Settings::of(super::members::consul);
    let moved = consul.with_hosts(&[4, 5, 6, 1, 2, 3]);
    let mut world = first_interrupted_state(consul, moved, |world| {
        let host = world.hosts.get("node-5");
        host.is_some_and(|host| !host.containers.is_empty())
    });
    world.replace_host("node-4");
    converges(world, moved);
}

#[test]
fn a_move_is_reverted_in_its_second_pass() {
    let has_moved = |world: &SimulatedCluster| runs_nats(world, "nats-2", "node-5");
    converges(
        first_interrupted_state(LIGHT_TEMPLATE, LIGHT_TEMPLATE.with_store_hosts(), has_moved),
        LIGHT_TEMPLATE,
    );
}

#[test]
fn another_move_waits_for_the_member_of_an_interrupted_one() {
    let has_moved = |world: &SimulatedCluster| runs_nats(world, "nats-1", "node-4");
    let mut world = first_interrupted_state(
        LIGHT_TEMPLATE,
        LIGHT_TEMPLATE.with_hosts(&[4, 2, 3]),
        has_moved,
    );
    let (steps, _) = Terminal::new().run_to_end(
        &mut world,
        LIGHT_TEMPLATE.with_hosts(&[4, 5, 3]).commit(),
        ROLLOUT,
    );
    assert_in_order(&steps, &["caught-up/nats-1", "hand-over/nats-2"]);
}

#[test]
fn a_host_that_waits_for_its_pass_is_lost_while_etcd_has_two_members() {
    let moved = TEMPLATE.with_hosts(&[4, 5, 3]);
    let has_left = |world: &SimulatedCluster| world.cluster["etcd"].voters.len() == 2;
    let mut world = first_interrupted_state(TEMPLATE, moved, has_left);
    world.power_off("node-2");
    converges(world, moved);
}

#[test]
fn a_member_that_does_not_exist_yet_is_not_unhealthy() {
    let consul = Settings::of(super::members::consul);
    let moved = consul.with_hosts(&[4, 5, 6, 1, 2, 3]);
    let mut world = first_interrupted_state(consul, moved, |world| {
        let running = &world.cluster["consul"].running;
        running.contains(&Instance::new("consul-1", "node-4"))
    });
    world.replace_host("node-3");
    converges(world, moved);
}
