//! Puts a component's own check before each stop of a member, and gives the checks that planners ask for their commands.
//!
//! A store is also checked before its first stop: Docker's health says nothing about replication. Other components are checked
//! there only if nothing changes, since their new files may be the fix.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;

use super::rules::{Interruption, Rules};
use super::state::is_store;
use super::{Exception, Risk, State, Waivers};
use crate::backend::checks::{CheckTiming, health_check};
use crate::backend::host::wait_until_empty;
use crate::observe::alerts::Alerts;
use crate::observe::skipped_hosts::can_be_checked;
use crate::step::{Action, EffectKind, RestartReason, Stage, Step};
use crate::system::target::On;

/// The stage that waits until a component is healthy, for a planner. The checker drops it if there is nothing to ask.
pub(crate) fn health_gate(component: &Name) -> Stage {
    Stage::single_step(Action::Healthy(component.to_string()), Vec::new())
}

/// The same for the whole cluster.
pub(crate) fn cluster_health_gate() -> Stage {
    Stage::single_step(Action::AllHealthy, Vec::new())
}

/// Follows a plan from stage to stage.
pub(super) struct Gates<'a> {
    rules: &'a Rules<'a>,
    waivers: Waivers,
    /// The components whose check is waived, each with its note.
    waived: Vec<(&'a Name, String)>,
    /// Those with a member that this plan has restarted, or that has to catch up.
    recovering: BTreeSet<&'a Name>,
    /// Those that have passed their check since a member last stopped or started.
    passed: BTreeSet<&'a Name>,
}

impl<'a> Gates<'a> {
    pub(super) fn new(rules: &'a Rules<'a>, state: &State, waivers: Waivers) -> Self {
        let components = rules
            .plan
            .order
            .iter()
            .map(|start_step| &start_step.component);
        let waived = components.filter_map(|component| {
            let note = waiver_of_restart(rules, state, waivers, component)?;
            Some((component, note))
        });
        Self {
            rules,
            waivers,
            waived: waived.collect(),
            recovering: BTreeSet::new(),
            passed: BTreeSet::new(),
        }
    }

    /// The check before the first host is taken out. It cannot pass if that one is out already.
    pub(super) fn initial_check(&self, state: &State, notes: &mut Vec<String>) -> Option<Stage> {
        notes.extend(self.waived.iter().map(|(_, note)| note.clone()));
        let drained_hosts = self.rules.drained_hosts();
        let is_out_of_service = |host: &&str| state.holds.out_of_service.contains_key(*host);
        if drained_hosts.is_empty() || drained_hosts.iter().any(is_out_of_service) {
            return None;
        }
        let fact = "nothing is checked before the first host";
        if let Some(note) = self.waivers.waiver_note(Risk::SkippedCheck, fact) {
            notes.push(note);
            return None;
        }
        Some(Stage::of(vec![self.cluster_check_step(state)]))
    }

    /// The check that has to pass before a stage stops these members. A waiver goes into its `notes`.
    pub(super) fn check_before_stop(
        &self,
        state: &State,
        stops: &[Interruption<'a>],
        notes: &mut Vec<String>,
    ) -> Option<Stage> {
        let (plan, first) = (self.rules.plan, stops.first()?);
        let component = &first.group.component;
        let name = component.as_str();
        let is_requested = first.reason == RestartReason::Requested;
        let is_recovering = self.recovering.contains(component)
            // The check of a single member may need its clients to have a new secret, too.
            || state.restarted.contains(name) && first.group.members.len() > 1;
        let has_peers = |one: &Interruption<'_>| {
            let mut peers = self.rules.peers(one.group, &one.member);
            peers.next().is_some()
        };
        let is_due = is_recovering || is_requested || stops.iter().any(has_peers);
        if !is_due || self.passed.contains(component) || state.forming_components.contains(name) {
            return None;
        }
        let mut lines = self.check_commands(state, component, false);
        // The check of the monitoring is about the others, so it passes only once they have all changed.
        if plan
            .order
            .iter()
            .any(|start_step| start_step.watches && start_step.component == *component)
            && !is_requested
        {
            let is_rotation = matches!(
                first.reason,
                RestartReason::Secrets | RestartReason::Certificates
            );
            if !is_recovering || self.rules.on == On::Hosts && !is_rotation {
                return None;
            }
            lines.clear();
        }
        if !is_recovering {
            if lines.is_empty() && !is_requested {
                return None;
            }
            if let Some(note) = self.first_stop_waiver(state, stops) {
                notes.extend((!lines.is_empty()).then_some(note));
                return None;
            }
        }
        Some(Stage::of(vec![self.check_step(state, component, lines)]))
    }

    /// Why the first stop does not wait for a check, which may fail until this very plan has run.
    fn first_stop_waiver(&self, state: &State, stops: &[Interruption<'a>]) -> Option<String> {
        let component = &stops[0].group.component;
        let skipped = format!("{component} is not checked before its first restart");
        let is_cause = |name: &&str| {
            let is_stuck = |one: &Interruption<'_>| {
                one.member.member == *name
                    && (state.problems.contains_key(*name) || self.rules.is_repair(state, one))
            };
            state.suspect_members.contains(*name)
                || state.missing.contains(*name)
                || stops.iter().any(is_stuck)
        };
        let members = self.rules.plan.members();
        let component_members = members.filter(|(group, _)| group.component == *component);
        if let Some(cause) = component_members
            .map(|(_, one)| one.name.as_str())
            .find(is_cause)
        {
            let fact = format!("{skipped}, because {cause} may need it");
            return Waivers::from(Exception::Repair).waiver_note(Risk::SkippedCheck, &fact);
        }
        // The waiver that lets it stop beside an unhealthy peer would be of no use before a check that counts that peer.
        let mut refusals = stops
            .iter()
            .flat_map(|one| self.rules.stop_refusals(state, one));
        let risk = refusals.next().map_or(Risk::SkippedCheck, |one| one.risk);
        self.waivers.waiver_note(risk, &skipped)
    }

    /// Gives the checks in the stage with this index their commands.
    pub(super) fn fill_checks(&self, state: &State, at: usize, stage: &mut Stage) {
        for step in stage.steps.iter_mut().filter(|step| step.lines.is_empty()) {
            if let Some(component) = self.checked_component(&step.action) {
                let later = self.rules.stages[at + 1..].iter();
                let mut later = later.flat_map(|stage| &stage.steps);
                let is_last = later.all(|other| other.action != step.action);
                *step = self.check_step(
                    state,
                    component,
                    self.check_commands(state, component, is_last),
                );
            } else if step.action == Action::AllHealthy {
                *step = self.cluster_check_step(state);
            }
        }
        stage.steps.retain(|step| !step.is_placeholder_check());
    }

    /// Notes that a stage has run.
    pub(super) fn record_stage(&mut self, state: &mut State, stage: &Stage) {
        for step in &stage.steps {
            self.passed.extend(self.checked_component(&step.action));
            state.is_untouched &= !matches!(
                step.action,
                Action::Restart(_, RestartReason::Replacement, _)
            );
            for effect in step.action.effects() {
                let Some(group) = self.rules.group(&effect.group) else {
                    continue;
                };
                self.passed.remove(&group.component);
                if effect.kind != EffectKind::Start {
                    continue;
                }
                state.problems.remove(&effect.instance.member);
                state.suspect_members.remove(&effect.instance.member);
                state.missing.remove(&effect.instance.member);
                // No other replica may stop while one is still cloning or catching up.
                let group_state = state.groups.get(&effect.group);
                let is_replica = group_state.is_some_and(|group_state| {
                    group_state.can_switch_over && group_state.is_replicated
                });
                if is_replica && is_store(group) || matches!(step.action, Action::Resume(_)) {
                    self.recovering.insert(&group.component);
                }
            }
        }
        for one in self.rules.interruptions(stage) {
            self.recovering.insert(&one.group.component);
            state
                .forming_components
                .remove(one.group.component.as_str());
            state.is_untouched = false;
        }
    }

    fn checked_component(&self, action: &Action) -> Option<&'a Name> {
        let Action::Healthy(name) = action else {
            return None;
        };
        let mut components = self
            .rules
            .plan
            .order
            .iter()
            .map(|start_step| &start_step.component);
        components.find(|component| component.as_str() == name)
    }

    /// The lines of a component's own check; none if it is waived, or cannot pass. At the last one, nothing is pending any more.
    fn check_commands(&self, state: &State, component: &Name, is_last: bool) -> Vec<String> {
        let Rules { plan, on, .. } = *self.rules;
        let members = plan
            .members()
            .filter(|(group, _)| group.component == *component);
        let hosts = members.map(|(_, member)| member.host.to_string());
        let mut absent =
            Vec::from_iter(hosts.filter(|host| state.absence_reason(on, host).is_some()));
        absent.extend(state.skipped_hosts.iter().cloned());
        let name = component.as_str();
        let is_waived = self.waived.iter().any(|(members, _)| *members == component);
        if is_waived
            || state.failing_components.contains(name)
            || !can_be_checked(plan, &absent, component)
        {
            return Vec::new();
        }
        let configure = Action::Configure(name.to_owned());
        let mut steps = self.rules.stages.iter().flat_map(|stage| &stage.steps);
        let is_unsettled = state.with_pending_settings.contains(name)
            || steps.any(|step| step.action == configure && !step.is_empty());
        let when = CheckTiming {
            older_members: !is_last && state.with_older_image.contains(name),
            settings_pending: state.skips_settings || !is_last && is_unsettled,
        };
        health_check(on.target(), plan, component, when)
    }

    /// It also fails at a new critical alert.
    fn check_step(&self, state: &State, component: &Name, mut lines: Vec<String>) -> Step {
        let alerts = state.alerts.as_ref().filter(|_| !state.is_untouched);
        lines.extend(alerts.map(Alerts::no_new_alerts));
        Step::new(Action::Healthy(component.to_string()), lines)
    }

    fn cluster_check_step(&self, state: &State) -> Step {
        let Rules { plan, on, .. } = *self.rules;
        let start_steps = plan.order.iter();
        let checks = start_steps.flat_map(|start_step| {
            health_check(
                on.target(),
                plan,
                &start_step.component,
                CheckTiming::SETTLED,
            )
        });
        // Alerts about the host that was out take a few minutes to resolve.
        let alerts = state.alerts.iter();
        let alerts = alerts
            .map(|alerts| wait_until_empty("new alerts to resolve", 600, &alerts.no_new_alerts()));
        Step::new(Action::AllHealthy, checks.chain(alerts).collect())
    }
}

/// Why a restart that changes nothing goes without any check of this component: it would not pass afterwards either.
fn waiver_of_restart(
    rules: &Rules<'_>,
    state: &State,
    waivers: Waivers,
    component: &Name,
) -> Option<String> {
    let requested = rules.actions().filter_map(|action| {
        let Action::Restart(members, RestartReason::Requested, _) = action else {
            return None;
        };
        Some(members)
    });
    let groups = requested
        .flatten()
        .filter_map(|one| rules.group(&one.member.group));
    let groups = Vec::from_iter(groups.filter(|group| group.component == *component));
    groups.first()?;
    let skipped = format!("{component} is not checked");
    waivers
        .waiver_note(Risk::SkippedCheck, &skipped)
        .or_else(|| {
            let members = rules.plan.members();
            let mut component_members = members.filter(|(group, _)| group.component == *component);
            let problem =
                component_members.find_map(|(_, one)| state.problems.get(one.name.as_str()));
            let problem =
                problem.filter(|_| groups.iter().all(|group| group.volumes.is_empty()))?;
            let fact = format!("{skipped}, because {problem}");
            Waivers::from(Exception::Repair).waiver_note(Risk::SkippedCheck, &fact)
        })
}
