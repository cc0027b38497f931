//! The operations of `tests/cluster/sequence` as plans: the real planners, without hosts.
//!
//! Each operation is cut after each step. It is then repeated, or reverted, or a host dies, and returns or is replaced. Each such
//! case has to converge by the commands that refusals print. The checker's replay gives the next state.
//!
//! A plan of a rollout is slow without optimisation, so only a sample of its cases runs. `PLAN_CASES` is the size of that sample
//! for each operation, or `all`.

mod commands;
mod commit;
mod explore;
mod lost;
mod members;
mod observation;
mod proxies;
mod regressions;
mod restores;
mod rotations;
mod simulated_cluster;

use lurus_spec::model::Encryption;

use self::commit::{LIGHT_TEMPLATE, Settings, TEMPLATE};
use self::explore::{ROLLOUT, explore};
use self::simulated_cluster::SimulatedCluster;
use crate::planner::rotation::certificates::Phase;

fn edit(from: Settings, to: Settings) {
    explore(
        &SimulatedCluster::deployed(from.commit()),
        to.commit(),
        ROLLOUT,
    );
}

fn commands(settings: Settings, lines: &[&str]) {
    let commit = settings.commit();
    let mut world = SimulatedCluster::deployed(commit);
    for line in lines {
        world = explore(&world, commit, line);
    }
}

/// A test for each cluster.
macro_rules! on_both {
    ($name:ident, $operation:expr) => {
        mod $name {
            use super::*;

            const OPERATION: fn(Settings) = $operation;

            #[test]
            fn template() {
                OPERATION(TEMPLATE);
            }

            #[test]
            fn light() {
                OPERATION(LIGHT_TEMPLATE);
            }
        }
    };
}

on_both!(first_start, |cluster| {
    explore(&SimulatedCluster::default(), cluster.commit(), ROLLOUT);
});

on_both!(release, |cluster| edit(cluster, cluster.with_release()));

on_both!(moving, |cluster| edit(
    cluster,
    cluster.with_hosts(&[4, 2, 3])
));

on_both!(growth, |cluster| edit(
    cluster,
    cluster.with_hosts(&[1, 2, 3, 4, 5])
));

on_both!(shrinking, |cluster| edit(
    cluster.with_hosts(&[1, 2, 3, 4, 5]),
    cluster
));

on_both!(replacement, |cluster| {
    let mut world = SimulatedCluster::deployed(cluster.commit());
    world.replace_host("node-1");
    explore(&world, cluster.commit(), ROLLOUT);
});

on_both!(restore, restores::explore);

on_both!(reboot, |cluster| commands(cluster, &["reboot shop --all"]));

on_both!(maintenance, |cluster| {
    let lines = ["maintenance shop node-1", "maintenance shop node-1 --end"];
    commands(cluster, &lines);
});

#[test]
fn options() {
    edit(TEMPLATE, TEMPLATE.with_other_options());
}

#[test]
fn the_backups_move() {
    edit(TEMPLATE, TEMPLATE.with_hosts(&[1, 2, 4]));
}

#[test]
fn growth_from_one_host() {
    edit(TEMPLATE.with_hosts(&[1]), TEMPLATE);
}

#[test]
fn encryption_falls() {
    edit(TEMPLATE, TEMPLATE.with_encryption(Encryption::Offered));
}

#[test]
fn encryption_rises() {
    edit(
        LIGHT_TEMPLATE,
        LIGHT_TEMPLATE.with_encryption(Encryption::Accepted),
    );
}

#[test]
fn restart() {
    commands(TEMPLATE, &["restart shop etcd pg web", "restart shop pg-2"]);
    commands(
        LIGHT_TEMPLATE,
        &["restart shop redis nats consul", "restart shop web-1"],
    );
}

#[test]
fn switchover() {
    commands(TEMPLATE, &["switchover shop pg"]);
    commands(
        LIGHT_TEMPLATE,
        &["switchover shop redis", "restart shop redis"],
    );
}

on_both!(password_rotation, |cluster| {
    rotations::explore(cluster.commit(), None);
});

#[test]
fn certificate_rotation() {
    for cluster in [
        TEMPLATE,
        LIGHT_TEMPLATE.with_encryption(Encryption::Accepted),
    ] {
        rotations::explore(cluster.commit(), Some(Phase::Renew));
        rotations::explore(cluster.commit(), Some(Phase::TrustBoth));
    }
}
