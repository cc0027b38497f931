use super::*;
use crate::backend::runtime;
use crate::backend::runtime::Readiness;
use crate::fixture::template::assert_commands;
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::observe::reply::Replies;
use crate::safety::{Holds, State, check};
use crate::system::outcome::Failure;

fn plan(on: On) -> Plan {
    crate::fixture::minimal().plans[on.name()].clone()
}

/// A host with these marks, whose boot ID is `now`.
fn facts(plan: &Plan, name: &str, marks: &str) -> HostFacts {
    let replies = Replies::read(&format!("==> boot 0\nnow\n==> marks 0\n{marks}"));
    HostFacts::read(plan, name, replies).unwrap()
}

/// The stages that reboot three hosts which answer this, while `pg-1` is the primary.
fn stages(on: On, answers: [&str; 3]) -> Vec<Stage> {
    checked(on, answers, &[]).unwrap()
}

/// The same, while these instances are not ready.
fn checked(on: On, answers: [&str; 3], unready: &[&str]) -> Result<Vec<Stage>, Failure> {
    let plan = plan(on);
    let mut observed = Observed::default();
    for (name, answer) in ["node-1", "node-2", "node-3"].into_iter().zip(answers) {
        let facts = HostFacts {
            docker_error: None,
            ..facts(&plan, name, answer)
        };
        observed.hosts.insert(name.to_owned(), facts);
    }
    let hosts = observed.hosts.iter().map(|(name, facts)| HostState {
        containers: plan
            .members()
            .map(|(_, one)| one.name.to_string())
            .collect(),
        ..HostState::of(name, facts)
    });
    let hosts: Vec<HostState> = hosts.collect();
    let runtime = runtime::for_target(on, &plan);
    let maintenance = Maintenance {
        runtime: &*runtime,
        on,
        leaders: ["pg-1".to_owned()].into(),
        waivers: Waivers::default(),
        installs_updates: true,
    };
    let running = runtime::MemberState {
        is_running: true,
        ..Default::default()
    };
    let states = plan
        .members()
        .map(|(_, one)| (one.name.to_string(), running.clone()));
    let unready = unready
        .iter()
        .map(|name| (name.to_string(), Readiness::Unready));
    let unready = unready.collect();
    let mut state = State::new(&plan, &states.collect(), &unready, &BTreeSet::new());
    state.holds = Holds::of(&plan, on, &observed);
    // Several hosts may not reboot while one stays in maintenance.
    let mut chosen = Vec::from_iter(&hosts);
    if let Some(out) = hosts
        .iter()
        .find(|host| host.out_of_service == Some(DowntimePurpose::Maintenance))
    {
        chosen = vec![out];
    }
    let checked = check(
        &plan,
        on,
        state,
        maintenance.reboot_stages(&chosen),
        Waivers::default(),
    )?;
    Ok(checked.stages().to_vec())
}

fn reboots(on: On, answers: [&str; 3]) -> Vec<Step> {
    let stages = stages(on, answers).into_iter();
    stages.flat_map(|stage| stage.steps).collect()
}

#[test]
fn the_plan_says_that_connections_to_the_virtual_ip_are_cut() {
    let mut stages = stages(On::Hosts, [""; 3]);
    assert_commands("reboot", &stages);
    stages.retain(|stage| !stage.notes.is_empty());
    assert_eq!(stages.len(), 3);
    assert_eq!(stages[0].steps[0].action.id(), "stop-host/node-2");
    let note = "if node-2 has the virtual IP 10.0.0.100, its open connections are cut";
    assert_eq!(stages[0].notes, [note]);
}

/// The rest of the IDs that begin so, in order.
fn hosts(steps: &[Step], prefix: &str) -> Vec<String> {
    let ids = steps.iter().map(|step| step.action.id());
    ids.filter_map(|id| id.strip_prefix(prefix).map(str::to_owned))
        .collect()
}

/// Fails unless the first line or ID with each text comes after that with the text before it.
#[track_caller]
fn assert_in_order(steps: &[Step], texts: &[&str]) {
    let lines = steps
        .iter()
        .flat_map(|step| [step.action.id()].into_iter().chain(step.lines.clone()));
    let lines: Vec<String> = lines.collect();
    let place = |text: &&str| {
        lines
            .iter()
            .position(|line| line.contains(*text))
            .expect(text)
    };
    let places: Vec<usize> = texts.iter().map(place).collect();
    assert!(places.is_sorted(), "{places:?}");
}

#[test]
fn the_host_of_the_primary_is_last_and_checks_surround_each_host() {
    for on in [On::Hosts, On::K3s] {
        let steps = reboots(on, [""; 3]);
        assert_eq!(hosts(&steps, "reboot/"), ["node-2", "node-3", "node-1"]);
        assert_eq!(steps[0].action.id(), "all-healthy");
        assert_eq!(hosts(&steps, "all-healthy").len(), 4);
    }
}

#[test]
fn leaders_move_first_and_clients_stop_before_their_stores() {
    let stop = |member| format!("docker stop lurus-minimal-{member}-1");
    assert_in_order(
        &reboots(On::Hosts, [""; 3]),
        &[
            "move-primaries/node-2/pg",
            "systemctl stop keepalived",
            &stop("nginx-2"),
            &stop("billing-2"),
            &stop("pg-2"),
            &stop("etcd-2"),
            "reboot/node-2",
            "docker start lurus-minimal-nginx-2-1",
            "systemctl start keepalived",
            "fail-back/redis-",
        ],
    );
    let texts = [
        "kubectl cordon",
        "move-primaries/node-2/pg",
        "--disable-eviction --pod-selector app.kubernetes.io/managed-by=lurus,app.kubernetes.io/instance=minimal",
        "reboot/node-2",
        "kubectl uncordon",
    ];
    let steps = reboots(On::K3s, [""; 3]);
    assert_in_order(&steps, &texts);
    // Other people's pods leave too, and keep their disruption budgets.
    let mut lines = steps.iter().flat_map(|step| &step.lines);
    assert!(lines.any(|line| line.starts_with("kubectl drain") && !line.contains("eviction")));
}

#[test]
fn the_exporter_of_an_edge_starts_with_it() {
    let steps = reboots(On::Hosts, [""; 3]);
    let mut lines = steps.iter().flat_map(|step| &step.lines);
    let start = lines.find(|line| line.contains("docker start") && line.contains("-nginx-2-1"));
    assert!(start.unwrap().contains("-nginx-exporter-2-1"), "{start:?}");
}

#[test]
fn a_resumed_reboot_begins_with_the_host_that_is_out_and_repeats_none() {
    let (done, due) = ("reboot\nreboot:earlier", "reboot\nreboot:now");
    let steps = reboots(
        On::Hosts,
        [
            due,
            done,
            "maintenance\nmaintenance:reboot\nreboot\nreboot:earlier",
        ],
    );
    assert_eq!(hosts(&steps, "reboot/"), ["node-1"]);
    assert_eq!(hosts(&steps, "put-back/"), ["node-3", "node-1"]);
    let steps = reboots(
        On::Hosts,
        [
            "maintenance\nmaintenance:reboot\nreboot\nreboot:now",
            due,
            done,
        ],
    );
    assert_eq!(hosts(&steps, "reboot/"), ["node-1", "node-2"]);
    assert_ne!(steps[0].action.id(), "all-healthy");
    // It has installed updates since.
    let steps = reboots(
        On::Hosts,
        [done, done, "reboot\nreboot:earlier\n==> needs-reboot 0\n"],
    );
    assert_eq!(hosts(&steps, "reboot/"), ["node-3"]);
}

#[test]
fn a_host_in_maintenance_stays_out_after_its_reboot() {
    let steps = reboots(
        On::Hosts,
        [
            "reboot\nreboot:earlier",
            "maintenance\nmaintenance:maintenance",
            "reboot\nreboot:earlier",
        ],
    );
    assert_eq!(hosts(&steps, "reboot/"), ["node-2"]);
    assert!(hosts(&steps, "put-back/").is_empty());
}

#[test]
fn containers_of_others_are_told_apart() {
    let answer = "\n==> neighbours 0\nown \nc lurus-minimal\nd other";
    let host = facts(&plan(On::Hosts), "node-1", answer);
    assert_eq!(host.unrelated_containers, ["own", "d"]);
}

#[test]
fn updates_are_downloaded_first_and_installed_while_a_host_is_out() {
    assert_in_order(
        &reboots(On::Hosts, [""; 3]),
        &[
            "download-updates/node-1",
            "stop-host/node-2",
            "install-updates/node-2",
            "reboot/node-2",
        ],
    );
}

#[test]
fn the_host_of_the_last_ready_instance_does_not_reboot() {
    let check = |unready| checked(On::Hosts, [""; 3], unready).map(drop);
    check(&["billing-1"]).unwrap();
    let refusal = format!("{:?}", check(&["billing-1", "billing-3"]));
    assert!(
        refusal.contains("billing-2 on node-2 is the only member"),
        "{refusal}"
    );
}
