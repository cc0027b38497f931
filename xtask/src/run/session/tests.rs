use super::*;
use crate::backend::shell::Shell;
use crate::fixture::minimal;
use crate::safety::{State, Waivers, check};
use crate::step::{Action, Subject};
use crate::system::target::On;

impl Shell<'_> {
    /// Gives stages to a runner that has nothing to ask or to lock.
    pub(in crate::run) fn run_stages(&self, stages: &[Stage]) -> Result<(), Failure> {
        let plan = &minimal().plans["hosts"];
        let checked = check(
            plan,
            On::Hosts,
            State::default(),
            stages.to_vec(),
            Waivers::default(),
        )?;
        let phase = Phase {
            needs_lock: false,
            ..Phase::of(checked)
        };
        let lock = HostLock::new(plan, self, Vec::new(), "rollout");
        Runner::new(lock, &Consent::GIVEN)
            .run(&[phase], &mut SimpleOperation(""))
            .map(drop)
    }
}

/// The plan of one step for a healthy cluster.
fn plan_of(action: Action) -> CheckedPlan {
    let plan = &minimal().plans["hosts"];
    let state = State::assume_healthy(plan, |_, _| true, &[].into());
    let stages = vec![Stage::single_step(action, Vec::new())];
    check(plan, On::Hosts, state, stages, Waivers::default()).unwrap()
}

fn stop(name: &str) -> CheckedPlan {
    let plan = &minimal().plans["hosts"];
    let (group, member) = plan.member(&name.parse().unwrap()).unwrap();
    plan_of(Action::Stop(Subject::of(group, member)))
}

struct Terse;

impl Operation for Terse {
    fn overview(&self) -> Option<String> {
        Some(String::new())
    }
}

#[test]
fn every_phase_is_shown_and_no_operation_can_hide_an_outage() {
    let phases = ["gateway-1", "clickhouse-1"].map(|name| Phase::of(stop(name)));
    let listed = preview("minimal", &phases, &SimpleOperation(""));
    for stage in stages_of(&phases) {
        assert!(listed.contains(&stage.steps[0].label()), "{listed}");
    }
    for text in [listed, preview("minimal", &phases, &Terse)] {
        assert_eq!(text.matches("outage: clickhouse").count(), 1, "{text}");
    }
}

#[test]
fn a_confirmation_covers_other_steps_but_no_further_outage_or_migration() {
    let (harmless, outage) = (stop("gateway-1"), stop("clickhouse-1"));
    let migration = plan_of(Action::Migrate("gateway".to_owned()));
    assert!(is_covered(&harmless, &stop("gateway-2")));
    for plan in [&outage, &migration] {
        assert!(is_covered(plan, plan) && is_covered(plan, &harmless));
        assert!(!is_covered(&harmless, plan));
    }
}
