mod custom_component;

use lurus_spec::plan::Member;
use lurus_spec::prelude::{self, Citus, Etcd, Nats, Redis, Streaming};
use sample::inventory::minimal::{hosts, inventory, networks};

use super::*;
use crate::fixture::minimal;
use crate::safety::{State, Waivers, check};
use crate::step::{Action, Stage, Step, Subject};
use crate::system::target::On;

const ALL: [prelude::HostRef; 3] = [hosts::NODE_1, hosts::NODE_2, hosts::NODE_3];

fn empty_cluster() -> prelude::Cluster {
    prelude::Cluster::new("shop", inventory())
        .network(networks::DATA)
        .trusts(networks::DATA)
        .disposable()
}

/// The notes on members that stop together while others are down and others lead, or the refusal. Names are separated by spaces.
fn stop(plan: &Plan, [names, down, leaders]: [&str; 3], anyway: bool) -> Result<String, String> {
    let runs = |_: &_, one: &Member| down.split(' ').all(|name| name != one.name.as_str());
    let state = State::assume_healthy(plan, runs, &leaders.split(' ').map(str::to_owned).collect());
    let steps = names.split(' ').map(|name| {
        let (group, member) = plan.member(&name.parse().unwrap()).expect(name);
        Step::new(Action::Stop(Subject::of(group, member)), Vec::new())
    });
    let stages = vec![Stage::of(steps.collect())];
    match check(plan, On::Hosts, state, stages, Waivers::of(anyway)) {
        Ok(checked) => Ok(checked.stages()[0].notes.join("\n")),
        Err(why) => Err(format!("{why:?}")),
    }
}

fn restart(plan: &Plan, name: &str, down: &str, anyway: bool) -> Result<String, String> {
    stop(plan, [name, down, ""], anyway)
}

#[track_caller]
fn needs_one_of(plan: &Plan, name: &str, other: &str, what: &str) {
    assert_eq!(restart(plan, name, "", false).unwrap(), "");
    assert_eq!(restart(plan, other, other, false).unwrap(), "");
    let refusal = restart(plan, name, other, false).unwrap_err();
    assert!(
        refusal.contains(what) && refusal.contains("`--anyway="),
        "{refusal}"
    );
    assert!(restart(plan, name, other, true).unwrap().contains(what));
}

#[test]
fn each_store_of_the_example_keeps_its_majority() {
    let plan = &minimal().plans["hosts"];
    for store in ["etcd", "nats", "consul"] {
        let mut all = plan.survival_conditions.iter();
        let majority = all.find(|one| one.component.as_str() == store && one.minimum == 2);
        let members = &majority.expect(store).of;
        let what = format!("{store} needs a majority");
        needs_one_of(plan, members[0].as_str(), members[1].as_str(), &what);
    }
}

#[test]
fn a_shard_keeps_one_of_its_nodes() {
    let plan = &minimal().plans["hosts"];
    let shard = |what: &str| {
        let mut all = plan.survival_conditions.iter();
        &all.find(|one| one.what == what).unwrap().of
    };
    let (first, second) = (shard("a node of shard 1"), shard("a node of shard 2"));
    needs_one_of(
        plan,
        first[0].as_str(),
        first[1].as_str(),
        "shard 1 (1 of 2), and has 0",
    );
    let in_other_shard = restart(plan, first[0].as_str(), second[1].as_str(), false);
    assert_eq!(in_other_shard.unwrap(), "");
}

#[test]
fn sentinel_keeps_its_majority_and_what_cannot_fail_over_is_announced() {
    let mut cluster = empty_cluster();
    cluster.add(Redis::new("cache").on(ALL));
    cluster.add(
        Streaming::new("pg")
            .on(ALL)
            .primary(hosts::NODE_1)
            .role("app")
            .database("app"),
    );
    cluster.add(Nats::new("nats").on([hosts::NODE_1]));
    let plan = &lurus_spec::compile(&cluster).unwrap().plans["hosts"];

    needs_one_of(plan, "cache-1", "cache-2", "cache needs a majority");
    let notes = |name| restart(plan, name, "", false).unwrap();
    assert!(notes("pg-1").starts_with("outage: pg needs the primary"));
    assert_eq!(notes("pg-2"), "");
    needs_one_of(plan, "pg-2", "pg-3", "a standby that confirms");
    assert_eq!(
        notes("nats-1"),
        "outage: nats-1 on node-1 is the only member of nats that serves"
    );
}

#[test]
fn a_majority_of_masters_counts_those_that_lead_now() {
    let plan = &minimal().plans["hosts"];
    let redis = plan.workload(&"redis".parse().unwrap()).unwrap();
    let group = Group::described(plan, redis);
    let [masters, replicas] = [true, false].map(|is_master| {
        let members = group.shards[..2].iter().flatten();
        let members = members.filter(|name| group.preferred_primaries.contains(*name) == is_master);
        Vec::from_iter(members.cloned()).join(" ")
    });
    for (leaders, others) in [(&masters, &replicas), (&replicas, &masters)] {
        assert_eq!(stop(plan, [others, "", leaders], false).unwrap(), "");
        let refusal = stop(plan, [leaders, "", leaders], false).unwrap_err();
        assert!(refusal.contains("masters (2 of 3), and has 1"), "{refusal}");
    }
}

#[test]
fn no_condition_of_a_built_in_component_breaks_unnoticed() {
    let mut cluster = empty_cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(ALL));
    let citus = Citus::new("pg").on(ALL).etcd(&etcd).database("app");
    cluster.add(citus.workers(2).replicas(1));
    let citus = lurus_spec::compile(&cluster).unwrap();
    for plan in [&minimal().plans["hosts"], &citus.plans["hosts"]] {
        for Condition { of, minimum, .. } in &plan.survival_conditions {
            // The virtual IP has no container that a plan could stop.
            if plan.member(&of[0]).is_none() {
                continue;
            }
            let names = Vec::from_iter(of.iter().map(|name| name.as_str()));
            let is_outage = |names: &[&str]| {
                let names = &names.join(" ");
                let notes = stop(plan, [names, "", names], true).unwrap();
                notes.lines().any(|note| !note.contains("switchover"))
            };
            let spare = &names[*minimum..];
            assert!(spare.is_empty() || !is_outage(spare), "{names:?}");
            assert!(is_outage(&names[minimum - 1..]), "{names:?}");
        }
    }
}
