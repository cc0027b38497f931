use lurus_spec::Compiled;
use lurus_spec::plan::Member;

use super::*;
use crate::backend::runtime;
use crate::fixture::minimal;
use crate::observe::alerts::Alerts;
use crate::safety::{Exception, State, check};
use crate::step::{RestartReason, Step};
use crate::system::target::On;

const TARGETS: [On; 3] = [On::Hosts, On::K3s, On::Local];
const REASONS: [RestartReason; 3] = [
    RestartReason::Changed,
    RestartReason::Secrets,
    RestartReason::Certificates,
];

/// A restart of all members of a group.
struct Case<'a> {
    group: &'a str,
    leaders: &'a [&'a str],
    down: &'a [&'a str],
}

const PG: Case<'_> = Case {
    group: "pg",
    leaders: &["pg-1"],
    down: &[],
};

impl Case<'_> {
    fn stages(&self, compiled: &Compiled, on: On, reason: RestartReason) -> Vec<Stage> {
        let plan = &compiled.plans[on.name()];
        let workload = plan.workload(&self.group.parse().unwrap()).unwrap();
        let members = workload.members.iter().map(|member| Restart {
            workload,
            member,
            reason,
            is_running: !self.down.contains(&member.name.as_str()),
        });
        let rolling = RollingRestart {
            runtime: &*runtime::for_target(on, plan),
            component: &workload.component,
            leaders: &self.leaders.iter().map(ToString::to_string).collect(),
            waivers: Waivers::default(),
        };
        let runs = |_: &_, one: &Member| !self.down.contains(&one.name.as_str());
        let mut state = State::assume_healthy(plan, runs, rolling.leaders);
        state.alerts = Some(Alerts::new(&["ask"], ""));
        let stages = rolling.stages(&members.collect::<Vec<_>>());
        let checked = check(plan, on, state, stages, Exception::Forecast.into());
        checked.unwrap().stages().to_vec()
    }
}

/// The members of each stage, or `check`.
fn order(stages: &[Stage]) -> Vec<String> {
    let names = stages.iter().map(|stage| {
        let names: Vec<&str> = stage.restarts.iter().map(Name::as_str).collect();
        if names.is_empty() {
            "check".to_owned()
        } else {
            names.join(" ")
        }
    });
    names.collect()
}

#[test]
fn every_reason_has_the_same_safeguards_on_every_target() {
    let compiled = minimal();
    for (on, reason) in TARGETS
        .into_iter()
        .flat_map(|on| REASONS.map(|reason| (on, reason)))
    {
        let stages = PG.stages(compiled, on, reason);
        assert_eq!(
            order(&stages),
            ["check", "pg-2", "check", "pg-3", "check", "pg-1"],
            "{on:?} {reason:?}"
        );
        let lines = |at: usize| stages[at].steps[0].lines.join("\n");
        assert!(
            lines(2).contains("patronictl") && lines(2).ends_with("no_new_alerts 'any_of ask'")
        );
        let switches = [1, 3, 5].map(|at| lines(at).contains("/switchover"));
        assert_eq!(switches, [true; 3], "{on:?} {reason:?}");
    }
}

#[test]
fn members_that_are_down_start_first_and_catch_up_before_another_stops() {
    let case = Case {
        down: &["pg-2", "pg-3"],
        ..PG
    };
    let stages = case.stages(minimal(), On::Hosts, RestartReason::Secrets);
    assert_eq!(order(&stages), ["pg-2 pg-3", "check", "pg-1"]);
}

#[test]
fn two_members_of_a_group_on_one_host_never_restart_together() {
    let case = Case {
        group: "redis",
        leaders: &["redis-1", "redis-2", "redis-3"],
        ..PG
    };
    let mut order = order(&case.stages(minimal(), On::Hosts, RestartReason::Changed));
    order.retain(|names| names != "check");
    assert_eq!(order, [5, 6, 4, 1, 2, 3].map(|at| format!("redis-{at}")));
}

#[test]
fn with_expired_certificates_nobody_takes_over_or_is_waited_for() {
    let stages = PG.stages(minimal(), On::Local, RestartReason::ExpiredCertificates);
    let first = &stages[0].steps[0].lines;
    assert_eq!(*first, ["docker compose -p lurus-minimal restart pg-1"]);
}

#[test]
fn an_instance_is_drained_for_every_reason_and_only_a_release_is_rolled_back() {
    let compiled = minimal();
    let gateway = Case {
        group: "gateway",
        leaders: &[],
        ..PG
    };
    for on in [On::Hosts, On::Local] {
        for reason in REASONS {
            let stages = gateway.stages(compiled, on, reason);
            let batch = stages.iter().take_while(|stage| !stage.is_read_only());
            let steps = Vec::from_iter(batch.flat_map(|stage| &stage.steps));
            let lines = Vec::from_iter(steps.iter().flat_map(|step| &step.lines));
            let at = |word: &str| {
                let found = lines.iter().position(|line| line.contains(word));
                found.unwrap_or_else(|| panic!("no `{word}` in {lines:#?}"))
            };
            // Behind Caddy, which needs a moment to see it again.
            assert!(at(" drain ") < at("/proc/net/tcp"), "{lines:#?}");
            assert!(lines[at(" drain ")].contains(" 0 caddy-1"), "{lines:#?}");
            let restart = if matches!(reason, RestartReason::Certificates) {
                " restart gateway-1"
            } else {
                " up -d "
            };
            assert!(at("/proc/net/tcp") < at(restart), "{lines:#?}");
            assert_eq!(at(" enable "), lines.len() - 1, "{lines:#?}");
            assert!(lines[at(" enable ")].contains(" 6 caddy-1"), "{lines:#?}");
            let is_undone = matches!(on, On::Hosts) && reason == RestartReason::Changed;
            let mut restarts = stages.iter().filter(|stage| !stage.effects().is_empty());
            assert_eq!(!restarts.next_back().unwrap().undo.is_empty(), is_undone);
        }
    }
    let store = PG.stages(compiled, On::Hosts, RestartReason::Changed);
    assert!(store.iter().all(|stage| stage.undo.is_empty()));
}

#[test]
fn each_edge_reloads_once_to_drain_a_batch_and_once_to_end_that() {
    let hosts = ["a", "b", "c", "d", "e", "f", "g", "h"];
    let hosts = Vec::from_iter(hosts.into_iter().zip(11..));
    let description = crate::fixture::template::on_hosts(&hosts, 1);
    let web = Case {
        group: "web",
        leaders: &[],
        ..PG
    };
    let stages = web.stages(&description.compiled[0], On::Hosts, RestartReason::Changed);
    let ids = |steps: &[Step]| Vec::from_iter(steps.iter().map(|step| step.action.id())).join(" ");
    let batch = stages[..3].iter();
    let rollback = "roll-back/web-1 roll-back/web-2";
    assert_eq!(
        Vec::from_iter(batch.map(|stage| [ids(&stage.steps), ids(&stage.undo)])),
        [
            ["drain", "end-drain"],
            ["restart/web-1 restart/web-2", rollback],
            ["end-drain", rollback]
        ]
    );
    assert_eq!(order(&stages)[2], "web-1 web-2");
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    let lines = String::from_iter(steps.flat_map(|step| step.lines.clone()));
    assert_eq!(lines.matches("edge-1-1 sh -c").count(), 4 * 2);
    assert!(lines.contains(" 60 web-1 web-2") && lines.contains(" 0 web-1 web-2"));
}

#[test]
fn an_intended_master_leads_again_after_its_restart() {
    let case = Case {
        group: "redis",
        leaders: &["redis-1", "redis-5"],
        ..PG
    };
    for on in TARGETS {
        let stages = case.stages(minimal(), on, RestartReason::Secrets);
        let steps = stages.iter().flat_map(|stage| &stage.steps);
        let back = steps.filter(|step| step.lines.concat().contains("has not become the master"));
        let back: Vec<_> = back.map(|step| step.action.id()).collect();
        assert_eq!(back, ["restart/redis-1"], "{on:?}");
    }
}
