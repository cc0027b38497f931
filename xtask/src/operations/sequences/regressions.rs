//! Cases that have failed, and that the sample may leave out.

use super::commands::Terminal;
use super::commit::{LIGHT, Settings, TEMPLATE};
use super::explore::{Operator, ROLLOUT, same};
use super::world::World;

fn converges(mut world: World, goal: Settings) {
    let commit = goal.commit();
    Operator::new().follow(&mut world, commit, ROLLOUT).unwrap();
    same(&world.facts(), &World::deployed(commit).facts()).unwrap();
}

#[test]
fn a_host_is_lost_during_the_maintenance_of_another() {
    let commit = TEMPLATE.commit();
    let (mut world, line) = (World::deployed(commit), "maintenance shop node-1");
    Terminal::new().run(&mut world, commit, line).unwrap();
    world.replace("node-2");
    converges(world, TEMPLATE);
}

#[test]
fn a_host_is_lost_before_another_moves() {
    let mut world = World::deployed(LIGHT.commit());
    world.replace("node-2");
    converges(world, LIGHT.on(&[4, 2, 3]));
}

#[test]
fn a_resumed_rollout_runs_a_task_that_has_changed() {
    let five = World::deployed(LIGHT.on(&[1, 2, 3, 4, 5]).commit());
    let cuts = Terminal::new().cuts(&five, LIGHT.commit(), ROLLOUT);
    let mut states = cuts.into_iter().map(|(_, world)| world);
    let installed = states.find(|world| world.hosts["node-1"].before.is_some());
    converges(installed.unwrap(), LIGHT);
}

#[test]
fn a_host_is_lost_after_an_agent_has_taken_the_ports_of_a_server() {
    let consul = Settings::of(super::members::consul);
    let moved = consul.on(&[4, 5, 6, 1, 2, 3]);
    let cuts = Terminal::new().cuts(&World::deployed(consul.commit()), moved.commit(), ROLLOUT);
    let mut states = cuts.into_iter().map(|(_, world)| world);
    let has_moved = |world: &World| {
        let host = world.hosts.get("node-5");
        host.is_some_and(|host| !host.containers.is_empty())
    };
    let mut world = states.find(has_moved).unwrap();
    world.replace("node-4");
    converges(world, moved);
}
