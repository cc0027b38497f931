use lurus_spec::plan::{Member, Plan};

use crate::fixture::minimal;
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::safety::{Exception, State, Waivers, check};
use crate::step::{Action, OutgoingMember, RestartReason, Stage, Step, Subject};
use crate::system::target::On;

fn plan() -> &'static Plan {
    &minimal().plans["hosts"]
}

fn subject(name: &str) -> Subject {
    let (group, member) = plan().member(&name.parse().unwrap()).unwrap();
    Subject::of(group, member)
}

/// The members in `down`, and those of the hosts there, do not run. These hosts are left out.
fn state(down: &[&str]) -> State {
    let is_down =
        |one: &Member| down.contains(&one.name.as_str()) || down.contains(&one.host.as_str());
    let mut state = State::assume_healthy(plan(), |_, one| !is_down(one), &[].into());
    let hosts = down.iter().filter(|name| name.starts_with("node-"));
    state.skipped_hosts = hosts.map(ToString::to_string).collect();
    state
}

fn restart(name: &str) -> Stage {
    let member = OutgoingMember {
        member: subject(name),
        is_running: true,
        switches_over: true,
    };
    Stage::single_step(
        Action::Restart(vec![member], RestartReason::Changed, Vec::new()),
        Vec::new(),
    )
}

/// The IDs and notes of the checked stages, or the refusal.
fn checked(state: State, stages: Vec<Stage>, waivers: Waivers) -> String {
    let checked = match check(plan(), On::Hosts, state, stages, waivers) {
        Ok(checked) => checked,
        Err(refusal) => return format!("{refusal:?}"),
    };
    let stages = checked.stages().iter().map(|stage| {
        let notes = stage.notes.iter().map(|note| format!(" ({note})"));
        stage.steps[0].action.id() + &String::from_iter(notes)
    });
    Vec::from_iter(stages).join(", ")
}

fn restarts(state: State, names: &[&str], anyway: bool) -> String {
    let stages = names.iter().map(|name| restart(name));
    checked(state, stages.collect(), Waivers::of(anyway))
}

#[test]
fn a_store_is_checked_before_every_stop_and_a_proxy_only_between_two() {
    assert_eq!(
        restarts(state(&[]), &["nats-1", "nats-2"], false),
        "healthy/nats, restart/nats-1, healthy/nats, restart/nats-2"
    );
    assert_eq!(
        restarts(state(&[]), &["haproxy-1", "haproxy-2"], false),
        "restart/haproxy-1, healthy/haproxy, restart/haproxy-2"
    );
    // Nothing could take its place.
    assert!(restarts(state(&[]), &["clickhouse-1"], false).starts_with("restart/"));
}

#[test]
fn anyway_skips_only_the_first_check_and_says_so() {
    assert_eq!(
        restarts(state(&[]), &["nats-1", "nats-2"], true),
        "restart/nats-1 (`--anyway` waives health-check: nats is not checked before its first restart), \
         healthy/nats, restart/nats-2"
    );
}

#[test]
fn the_first_check_does_not_stand_in_the_way_of_a_repair() {
    let (mut stuck, mut suspect) = (state(&[]), state(&[]));
    let ready = &mut stuck.groups.get_mut("pg").unwrap().ready;
    ready.remove(&subject("pg-2").instance);
    suspect.suspect_members.insert("pg-2".to_owned());
    for state in [&stuck, &suspect] {
        let message = restarts(state.clone(), &["pg-2"], false);
        assert!(
            message.starts_with("restart/pg-2 (the repair waives health-check"),
            "{message}"
        );
    }
    let refusal = restarts(stuck, &["pg-3"], false);
    assert!(refusal.contains("pg is not healthy (pg-2)"), "{refusal}");
}

#[test]
fn with_a_host_down_services_restart_and_stores_do_not() {
    let said = |down, name| restarts(state(down), &[name], false);
    assert_eq!(said(&["node-2"], "billing-1"), "restart/billing-1");
    assert!(said(&["node-2"], "pg-1").contains("restarts pg, which could lose its quorum"));
    // Its only member is on another host.
    assert!(said(&["node-2"], "clickhouse-1").starts_with("restart/"));
    assert!(said(&["node-2", "node-3"], "billing-1").contains("too few members"));
    let rotate = |name| {
        let waivers = Exception::Rotation.into();
        checked(state(&["node-2"]), vec![restart(name)], waivers)
    };
    let rotation = rotate("alertmanager-1");
    assert!(
        rotation.starts_with("restart/alertmanager-1 (the rotation waives host-down"),
        "{rotation}"
    );
    let refusal = rotate("pg-1");
    assert!(refusal.contains("a standby that confirms"), "{refusal}");
}

#[test]
fn an_undo_is_replayed_from_where_its_stage_has_failed() {
    let with_undo = |name| {
        let undo = Step::new(Action::RollBack(subject(name)), Vec::new());
        let stage = Stage {
            undo: vec![undo],
            ..restart("etcd-1")
        };
        checked(state(&[]), vec![stage], Waivers::default())
    };
    assert_eq!(with_undo("etcd-1"), "healthy/etcd, restart/etcd-1");
    let refusal = with_undo("etcd-2");
    assert!(refusal.contains("etcd needs a majority"), "{refusal}");
}

#[test]
fn a_rollout_starts_members_on_a_host_whose_docker_does_not_answer_yet() {
    let facts = HostFacts {
        docker_error: Some("it is stopped".to_owned()),
        ..HostFacts::default()
    };
    let observed = Observed {
        hosts: [("node-1".to_owned(), facts)].into(),
        ..Observed::default()
    };
    let start = |state| {
        let stage = Stage::single_step(Action::Start(subject("billing-1")), Vec::new());
        checked(state, vec![stage], Waivers::default())
    };
    let rollout = start(State::before_rollout(plan(), &observed, &[].into()));
    assert_eq!(rollout, "start/billing-1");
    let refusal = start(State::of(plan(), On::Hosts, &observed, &[].into()));
    assert!(refusal.contains("which does not answer"), "{refusal}");
}

#[test]
fn a_member_that_does_not_answer_neither_serves_nor_is_down() {
    let said = |unreachable: &[&str], name| {
        let mut state = state(&[]);
        for one in unreachable.iter().map(|name| subject(name)) {
            let group = state.groups.get_mut(&one.group).unwrap();
            group.ready.remove(&one.instance);
            group.readiness_unknown.insert(one.instance);
        }
        restarts(state, &[name], false)
    };
    assert!(said(&["pg-2"], "pg-2").starts_with("restart/pg-2"));
    for unreachable in [&["pg-2"][..], &["pg-2", "pg-3"]] {
        let refusal = said(unreachable, "pg-3");
        assert!(
            refusal.contains("cannot tell whether pg is healthy (no answer from pg-2)"),
            "{refusal}"
        );
    }
    let all = ["billing-1", "billing-2", "billing-3"];
    assert_eq!(said(&all[1..], "billing-2"), "restart/billing-2");
    for unreachable in [&all[1..], &all[..]] {
        let refusal = said(unreachable, "billing-1");
        assert!(
            refusal.starts_with("Machine(") && refusal.contains("may be the only member"),
            "{refusal}"
        );
    }
}
