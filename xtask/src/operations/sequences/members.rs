//! Stores that follow their hosts, by their membership contracts.

#[path = "../../../../tests/spec/system.rs"]
mod example;
mod own_store;

use lurus_spec::literal::Size;
use lurus_spec::model::{Host, ImagePin, Inventory};
use lurus_spec::prelude::{Citus, Cluster, Consul, Etcd, HostRef, NetworkRef, Redis};

use self::own_store::OwnStore;
use super::commands::{CommandError, Terminal};
use super::commit::{LIGHT_TEMPLATE, Settings, TEMPLATE, address};
use super::simulated_cluster::SimulatedCluster;
use super::{ROLLOUT, edit};
use crate::backend::answer::Answer;
use crate::changes::danger::{Consents, Danger, dangers};
use crate::repo::sync::Baseline;

/// An empty cluster that knows these hosts, and their handles.
pub(super) fn site(numbers: &[u8]) -> (Cluster, Vec<HostRef>) {
    let template = shop::inventory::production::inventory();
    let names = numbers.iter().map(|number| format!("node-{number}"));
    let handles = Vec::from_iter(names.map(|name| HostRef::new(name.leak())));
    let hosts = handles.iter().map(|handle| {
        Host::new(handle.host_name(), 4, Size::gib(32), Size::gib(500)).at(
            "lan".parse().unwrap(),
            address(handle.name()).parse().unwrap(),
        )
    });
    let mut images = sample::inventory::minimal::inventory().images().to_vec();
    let image = "example.com/store:1.0.0".parse().unwrap();
    images.push(ImagePin::new("store".parse().unwrap(), image));
    let inventory = Inventory::new(template.networks().to_vec(), hosts.collect(), images);
    let lan = NetworkRef::new("lan");
    let cluster = Cluster::new("shop", inventory).network(lan).trusts(lan);
    (cluster.disposable(), handles)
}

/// What `gen` would refuse.
fn dangers_of(from: Settings, to: Settings) -> Vec<Danger> {
    let (old, new) = (from.commit().description.tree(), &to.commit().description);
    let files = old.iter().map(|(path, file)| {
        (
            path.clone(),
            file.text.clone().into_bytes(),
            file.executable,
        )
    });
    let comparison =
        Baseline::from_commit(Vec::from_iter(files)).compare_with_diffs(&new.tree(), &new.scope);
    dangers(
        new,
        &new.tree(),
        &comparison.unwrap(),
        &[],
        &Consents::default(),
    )
}

fn single_edit(from: Settings, to: Settings) {
    let dangers = dangers_of(from, to);
    assert!(dangers.is_empty(), "{dangers:#?}");
    edit(from, to);
}

/// The IDs of the steps of a rollout.
fn steps(from: Settings, to: Settings) -> Vec<String> {
    let world = &mut SimulatedCluster::deployed(from.commit());
    Terminal::new().run_to_end(world, to.commit(), ROLLOUT).0
}

pub(super) fn assert_in_order(steps: &[String], expected: &[&str]) {
    let mut rest = steps.iter();
    for id in expected {
        assert!(
            rest.any(|step| step == id),
            "{id} is missing or early: {steps:#?}"
        );
    }
}

#[test]
fn two_hosts_of_the_template_move() {
    single_edit(TEMPLATE, TEMPLATE.with_hosts(&[4, 5, 3]));
}

#[test]
fn redis_and_nats_get_hosts_of_their_own() {
    single_edit(LIGHT_TEMPLATE, LIGHT_TEMPLATE.with_store_hosts());
}

#[test]
fn a_host_gives_up_the_virtual_ip_before_its_peers_forget_it() {
    let steps = steps(LIGHT_TEMPLATE, LIGHT_TEMPLATE.with_hosts(&[4, 2, 3]));
    let order = ["set-up/node-4", "vacate/node-1", "set-up/node-2"];
    let places = order.map(|id| steps.iter().position(|step| step == id).unwrap());
    assert!(places.is_sorted(), "{steps:#?}");
}

#[test]
fn a_server_of_nats_stops_as_soon_as_it_has_left() {
    let steps = steps(LIGHT_TEMPLATE.with_hosts(&[1, 2, 3, 4, 5]), LIGHT_TEMPLATE);
    for server in ["nats-5", "nats-4"] {
        let leave_step = format!("leave/{server}");
        let position = steps.iter().position(|step| step.starts_with(&leave_step));
        let next = &steps[position.unwrap() + 1];
        let stops = next.starts_with("remove/") && next.contains(server);
        assert!(stops, "{steps:#?}");
    }
}

#[test]
fn members_of_sentinel_and_citus_move() {
    let stores = Settings::of(|numbers| {
        let (mut cluster, hosts) = site(numbers);
        cluster.add(Redis::new("cache").on(hosts.clone()));
        let etcd = cluster.add(Etcd::new("etcd").on(hosts.clone()));
        cluster.add(
            Citus::new("pg")
                .on(hosts)
                .etcd(&etcd)
                .workers(1)
                .database("app"),
        );
        cluster
    });
    single_edit(stores, stores.with_hosts(&[1, 4, 3]));
}

/// Three servers, and agents on the other hosts.
pub(super) fn consul(numbers: &[u8]) -> Cluster {
    let (mut cluster, mut servers) = site(numbers);
    let agents = servers.split_off(3);
    cluster.add(Consul::new("consul").on(servers).agents(agents));
    cluster
}

#[test]
fn consul_servers_leave_their_ports_to_agents() {
    let consul = Settings::of(consul);
    single_edit(consul, consul.with_hosts(&[4, 5, 6, 1, 2, 3]));
}

fn custom_store(numbers: &[u8], copies: u32) -> Cluster {
    let (mut cluster, hosts) = site(numbers);
    cluster.add(OwnStore::new("store").on(hosts).copies(copies));
    cluster
}

#[test]
fn the_next_member_of_a_users_store_stops_once_the_last_has_caught_up() {
    let store = Settings::of(|numbers| custom_store(numbers, 2));
    single_edit(store, store.with_hosts(&[4, 5, 3]));
    let expected = [
        "caught-up/store-2",
        "hand-over/store-1",
        "remove/store-1",
        "release/store-1",
        "restart/store-1",
        "enlist/store-1",
        "caught-up/store-1",
        "forget-members/store",
        "fail-back/store-1",
        "remove/store-2",
        "caught-up/store-2",
    ];
    assert_in_order(&steps(store, store.with_hosts(&[4, 5, 3])), &expected);
}

#[test]
fn a_users_store_grows_and_shrinks() {
    let three = Settings::of(|numbers| custom_store(numbers, 2));
    let four = three.with_hosts(&[1, 2, 3, 4]);
    single_edit(three, four);
    single_edit(four, three);
    assert_in_order(
        &steps(three, four),
        &["enlist/store-4", "caught-up/store-4"],
    );
    let expected = [
        "hand-over/store-4",
        "host-leaves/node-4",
        "forget-members/store",
    ];
    assert_in_order(&steps(four, three), &expected);
}

#[test]
fn the_only_copy_does_not_move() {
    let store = Settings::of(|numbers| custom_store(numbers, 1));
    let moved = store.with_hosts(&[4, 2, 3]);
    assert!(!dangers_of(store, moved).is_empty());
    let [old, new] = [store, moved].map(|one| &one.commit().description.compiled[0]);
    let notes = crate::changes::relocated::cautions(new, &old.record);
    assert!(
        notes.iter().any(|note| note.contains(own_store::ONLY_COPY)),
        "{notes:?}"
    );
    let result = Terminal::new().run(
        &mut SimulatedCluster::deployed(store.commit()),
        moved.commit(),
        ROLLOUT,
    );
    assert!(
        matches!(&result, Err(CommandError::Refused(why)) if why.contains(own_store::ONLY_COPY)),
        "{result:?}"
    );
}

#[test]
fn no_member_starts_empty_beside_a_survivor_without_a_quorum() {
    let commit = LIGHT_TEMPLATE.commit();
    let mut world = SimulatedCluster::deployed(commit);
    world.replace_host("node-1");
    world.replace_host("node-2");
    let mut observed = world.observe(commit, &[]);
    for (answer, command) in [
        (Answer::No, "run shop quorum-recovery nats-3"),
        (Answer::Unknown(String::new()), "status shop"),
    ] {
        observed.quorums.insert("nats".parse().unwrap(), answer);
        let refusals =
            crate::safety::members::quorum_refusals(commit.plan(), &observed, &Default::default())
                .concat();
        let advice = format!("`cargo xtask {command} --on hosts`");
        assert!(refusals.contains(&advice), "{refusals}");
    }
    Terminal::new().run(&mut world, commit, ROLLOUT).unwrap();
}

/// The example in the layout of `minimal` or of `recommended`. Its first three hosts keep the applications.
fn example(is_grown: bool) -> Cluster {
    use sample::inventory::recommended::{hosts::*, inventory, networks};

    let app = &[APP_1, APP_2, APP_3];
    let minimal = example::Layout {
        app,
        database: app,
        redis: app,
        redis_memory: Size::mib(768),
        nats: app,
        monitoring: app,
        log_disk: Size::gib(10),
        log_memory: Size::gib(2),
        data_network: networks::DATA,
        app_network: networks::APP,
        monitoring_network: networks::MONITORING,
    };
    let recommended = example::Layout {
        database: &[PG_1, PG_2, PG_3],
        redis: &[REDIS_1, REDIS_2, REDIS_3, REDIS_4, REDIS_5, REDIS_6],
        redis_memory: Size::gib(4),
        nats: &[NATS_1, NATS_2, NATS_3],
        monitoring: &[MON_1, MON_2],
        log_disk: Size::gib(200),
        log_memory: Size::gib(8),
        ..minimal
    };
    let site = inventory();
    let mut hosts = site.hosts().to_vec();
    hosts.retain(|host| is_grown || host.name.as_str().starts_with("app-"));
    for host in &mut hosts[..3] {
        (host.memory, host.disk) = (Size::gib(16), Size::gib(100));
    }
    let site = Inventory::new(site.networks().to_vec(), hosts, site.images().to_vec());
    let cluster = Cluster::new("shop", site).network(networks::DATA);
    example::describe(cluster, if is_grown { &recommended } else { &minimal })
}

#[test]
fn minimal_becomes_recommended() {
    let (minimal, recommended) = (
        Settings::of(|_| example(false)),
        Settings::of(|_| example(true)),
    );
    let dangers = dangers_of(minimal, recommended);
    assert!(dangers.is_empty(), "{dangers:#?}");
    let (mut world, recommended) = (
        SimulatedCluster::deployed(minimal.commit()),
        recommended.commit(),
    );
    world.apply_description(recommended);
    let (_, mut outages) = Terminal::new().run_to_end(&mut world, recommended, ROLLOUT);
    let (found, goal) = (
        world.facts(),
        SimulatedCluster::deployed(recommended).facts(),
    );
    let problems = Vec::from_iter(found.symmetric_difference(&goal));
    outages.retain(|group| world.cluster[group].described.len() > 1);
    assert!(
        problems.is_empty() && outages.is_empty(),
        "{problems:#?} {outages:?}"
    );
}
