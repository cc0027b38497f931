//! A database loses all its copies, while other hosts of the cluster survive.

use lurus_spec::prelude::*;

use super::commands::{CommandError, Terminal};
use super::commit::{Settings, TEMPLATE};
use super::explore::ROLLOUT;
use super::regressions::{converges, first_interrupted_state};
use super::simulated_cluster::SimulatedCluster;

#[track_caller]
fn refuses(world: &mut SimulatedCluster, goal: Settings, flags: &str, advice: &str) {
    let result = Terminal::new().run(world, goal.commit(), &format!("{ROLLOUT}{flags}"));
    let is_expected = |line: &str| line.contains("pg would start empty") && line.contains(advice);
    assert!(
        matches!(&result, Err(CommandError::Refused(why)) if why.lines().any(is_expected)),
        "{result:?}"
    );
}

fn starts_empty(mut world: SimulatedCluster, goal: Settings, flags: &str) {
    let line = format!("{ROLLOUT}{flags} --start-empty");
    Terminal::new().run_to_end(&mut world, goal.commit(), &line);
    converges(world, goal);
}

/// A disposable cluster may start empty.
fn site(numbers: &[u8]) -> (Cluster, Vec<HostRef>) {
    let (mut cluster, hosts) = super::members::site(numbers);
    cluster.disposable = None;
    (cluster.without_failover(), hosts)
}

/// A cache on the first host, and the database on the others, if there are any.
fn separate_hosts(numbers: &[u8]) -> Cluster {
    let (mut cluster, mut hosts) = site(numbers);
    let stores = hosts.split_off(1);
    cluster.add(Redis::new("cache").on(hosts));
    if !stores.is_empty() {
        let etcd = cluster.add(Etcd::new("etcd").on(stores.clone()));
        cluster.add(Patroni::new("pg").on(stores).etcd(&etcd).database("app"));
    }
    cluster
}

#[test]
fn the_only_server_fails_while_it_grows() {
    let mut world = first_interrupted_state(TEMPLATE.with_hosts(&[1]), TEMPLATE, |world| {
        let host = world.hosts.get("node-3");
        host.is_some_and(|host| !host.containers.is_empty())
    });
    world.power_off("node-1");
    refuses(
        &mut world,
        TEMPLATE,
        " --without node-1",
        "bring node-1 back",
    );
    world.power_on("node-1");
    converges(world.clone(), TEMPLATE);

    world.replace_host("node-1");
    refuses(&mut world, TEMPLATE, "", "`cargo xtask restore shop pg`");
    starts_empty(world, TEMPLATE, "");
}

/// The application and the backups on the first host, and the database on the second.
fn with_application(numbers: &[u8]) -> Cluster {
    let (mut cluster, hosts) = site(numbers);
    let [front, store] = [[hosts[0]], [hosts[1]]];
    let etcd = cluster.add(Etcd::new("etcd").on(store));
    let pg = cluster.add(Patroni::new("pg").on(store).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(hosts.clone()).postgres(&pg));
    let dsn = pg.primary().dsn("app");
    let service = |name| {
        Service::new(name, ImageRef::new("store"))
            .user(1000)
            .env("DSN", dsn.clone())
    };
    cluster.add(service("web").on(hosts.clone()).migrate(["migrate"]));
    cluster.add(service("report").on(front).schedule("03:00"));
    let backups = Backups::new("backups").on(front).of(&pg);
    cluster.add(backups.passphrase_stored("a safe"));
    cluster
}

#[test]
fn no_service_runs_between_an_empty_start_and_its_restore() {
    let two = Settings::of(with_application).with_hosts(&[1, 2]);
    let mut lost = SimulatedCluster::deployed(two.commit());
    lost.replace_host("node-2");
    let start = format!("{ROLLOUT} --start-empty");
    let cuts = Terminal::new()
        .interruption_states(&lost, two.commit(), &start)
        .into_iter();
    for mut world in cuts.map(|(_, world)| world).chain([lost]) {
        let is_safe = |world: &SimulatedCluster| {
            world.cluster["pg"].running.is_empty() || world.cluster["web"].running.is_empty()
        };
        assert!(is_safe(&world));
        let mut terminal = Terminal::new();
        terminal.run(&mut world, two.commit(), &start).unwrap();
        assert!(is_safe(&world) && !world.cluster["pg"].running.is_empty());
        for line in [ROLLOUT, "rollout shop --anyway", "restart shop web-1"] {
            let result = terminal.run(&mut world.clone(), two.commit(), line);
            let advice = "run `cargo xtask restore shop pg`";
            assert!(
                matches!(&result, Err(CommandError::Refused(why)) if why.contains(advice)),
                "{line}: {result:?}"
            );
        }
        converges(world, two);
    }
}

#[test]
fn the_host_of_the_database_is_reinstalled() {
    let two = Settings::of(separate_hosts).with_hosts(&[1, 2]);
    let mut world = SimulatedCluster::deployed(two.commit());
    world.replace_host("node-2");
    refuses(&mut world, two, "", "it has no backups");
    starts_empty(world, two, "");
}

#[test]
fn the_host_of_the_database_is_replaced_at_another_address() {
    let [old, new] = [&[1, 2], &[1, 3]].map(|hosts| Settings::of(separate_hosts).with_hosts(hosts));
    let mut world = SimulatedCluster::deployed(old.commit());
    // Its disk is gone, and with it etcd's member list.
    world.replace_host("node-2");
    world.power_off("node-2");
    refuses(&mut world, new, " --without node-2", "`--start-empty`");
    starts_empty(world, new, " --without node-2");
}

#[test]
fn the_last_copy_is_on_a_host_that_is_down() {
    let four = Settings::of(separate_hosts).with_hosts(&[1, 2, 3, 4]);
    let mut world = SimulatedCluster::deployed(four.commit());
    world.replace_host("node-2");
    world.replace_host("node-3");
    world.power_off("node-4");
    let flags = " --without node-4 --start-empty";
    refuses(&mut world, four, flags, "bring node-4 back");
}

#[test]
fn a_new_database_starts_empty_wherever_its_rollout_was_interrupted() {
    let one = Settings::of(separate_hosts).with_hosts(&[1]);
    let (world, two) = (
        SimulatedCluster::deployed(one.commit()),
        one.with_hosts(&[1, 2]),
    );
    for (_, world) in Terminal::new().interruption_states(&world, two.commit(), ROLLOUT) {
        converges(world, two);
    }
}
