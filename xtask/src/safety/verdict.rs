//! Walks through a proposed plan with the [rules](super::rules), the [gates](super::gates) and the replay, and refuses it or adds notes.

use std::collections::BTreeSet;

use lurus_spec::plan::Plan;

use super::gates::Gates;
use super::rules::Rules;
use super::survival::{Requirement, requirements};
use super::waivers::dedup_waiver_notes;
use super::{Cluster, Harm, Refusal, Risk, State, Violation, Waivers, replay, replay_effects};
use crate::step::{Action, EffectKind, Stage};
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;

/// Stages that have passed [`check`]. The runner takes nothing else.
#[derive(Clone, Debug, Default)]
pub(crate) struct CheckedPlan {
    stages: Vec<Stage>,
    outages: BTreeSet<String>,
    pub(super) cluster_before: Cluster,
    state_after: State,
}

impl CheckedPlan {
    pub(crate) fn stages(&self) -> &[Stage] {
        &self.stages
    }

    /// The groups that it interrupts. The notes of its stages say how.
    pub(crate) fn outages(&self) -> &BTreeSet<String> {
        &self.outages
    }

    /// The cluster as it leaves it, against which the next phase is checked.
    pub(crate) fn state_after(&self) -> State {
        self.state_after.clone()
    }
}

/// Refuses a plan that does harm. Else it adds the checks, and a note for each waiver and for each outage that cannot be avoided.
pub(crate) fn check(
    plan: &Plan,
    on: On,
    mut state: State,
    stages: Vec<Stage>,
    waivers: Waivers,
) -> Result<CheckedPlan, Failure> {
    let (rules, cluster_before) = (
        Rules {
            plan,
            on,
            stages: &stages,
        },
        state.groups.clone(),
    );
    let mut gates = Gates::new(&rules, &state, waivers);
    let mut checker = PlanChecker {
        rules: &rules,
        requirements: requirements(plan, &state.groups),
        waivers,
        refusals: Vec::new(),
        outages: BTreeSet::new(),
    };
    let mut notes = waivers.ensure_waived(state.holds.unfinished())?;
    notes.extend(waivers.partition_refusals(rules.drain_refusals(&state), &mut checker.refusals));
    notes.extend(state.unknown_roles.iter().filter_map(|member| {
        let fact = format!("{member} does not say whether it is the primary");
        waivers.waiver_note(Risk::UnknownPrimary, &fact)
    }));
    let mut checked = Vec::from_iter(gates.initial_check(&state, &mut notes));
    for (at, stage) in stages.iter().enumerate() {
        let (mut stage, stops) = (stage.clone(), rules.interruptions(stage));
        let mut found = checker.hold_refusals(&state, &stage);
        found.extend(
            stops
                .iter()
                .flat_map(|one| rules.stop_refusals(&state, one)),
        );
        stage
            .notes
            .extend(waivers.partition_refusals(found, &mut checker.refusals));
        checked.extend(gates.check_before_stop(&state, &stops, &mut stage.notes));
        gates.fill_checks(&state, at, &mut stage);
        checker.replay_undo(&state, &mut stage);
        checker.replay(&mut state, &mut stage);
        gates.record_stage(&mut state, &stage);
        checked.extend(stage.expand());
    }
    refuse(checker.refusals)?;
    checked.retain(|stage| stage.steps.iter().any(|step| !step.is_placeholder_check()));
    if let Some(first) = checked.first_mut() {
        first.notes.splice(..0, notes);
    }
    let mut named = BTreeSet::new();
    for stage in &mut checked {
        dedup_waiver_notes(&mut stage.notes, &mut named);
    }
    let members = stages.iter().flat_map(|stage| &stage.restarts);
    let groups = members.filter_map(|name| plan.member(name));
    state
        .restarted
        .extend(groups.map(|(group, _)| group.component.to_string()));
    Ok(CheckedPlan {
        stages: checked,
        outages: checker.outages,
        cluster_before,
        state_after: state,
    })
}

struct PlanChecker<'a> {
    rules: &'a Rules<'a>,
    requirements: Vec<Requirement<'a>>,
    waivers: Waivers,
    refusals: Vec<String>,
    outages: BTreeSet<String>,
}

impl PlanChecker<'_> {
    fn hold_refusals(&self, state: &State, stage: &Stage) -> Vec<Refusal> {
        let mut found = Vec::new();
        for step in stage.steps.iter().chain(&stage.undo) {
            for effect in step.action.effects() {
                found.extend(self.rules.hold_refusals(state, &step.action, &effect));
            }
        }
        found
    }

    fn replay(&mut self, state: &mut State, stage: &mut Stage) {
        let alone = std::slice::from_ref(&*stage);
        for violation in replay(&mut state.groups, &self.requirements, alone) {
            self.handle_violation(violation, stage.steps[0].action.clone(), &mut stage.notes);
        }
    }

    /// An undo begins where its stage has stopped its members, and has not brought them back.
    fn replay_undo(&mut self, state: &State, stage: &mut Stage) {
        if stage.undo.is_empty() {
            return;
        }
        let (mut groups, mut failed) = (state.groups.clone(), stage.effects());
        failed.retain(|effect| effect.kind != EffectKind::Start);
        replay_effects(&mut groups, &[], [failed].into_iter());
        for step in &stage.undo {
            // One step rolls its members back one at a time.
            let effects = step.action.effects();
            let batches = effects.chunk_by(|one, next| one.instance == next.instance);
            let batches = batches.map(<[_]>::to_vec);
            for violation in replay_effects(&mut groups, &self.requirements, batches) {
                // An instance is rolled back because it does not serve.
                let is_release = groups
                    .get(&violation.group)
                    .is_some_and(|own| own.is_application);
                if violation.harm == Harm::DataLoss || violation.harm == Harm::Outage && !is_release
                {
                    self.handle_violation(violation, step.action.clone(), &mut stage.notes);
                }
            }
        }
    }

    fn handle_violation(&mut self, violation: Violation, action: Action, notes: &mut Vec<String>) {
        let (
            Violation {
                group, harm, text, ..
            },
            Rules { plan, on, .. },
        ) = (violation, self.rules);
        let is_on_one_host = self.rules.group(&group).is_some_and(|own| {
            let mut members = own.members.iter();
            members.all(|one| one.host == own.members[0].host)
        });
        // The plan already names what is unavailable while a host is out.
        if matches!(action, Action::StopHost(..)) && is_on_one_host && harm != Harm::DataLoss {
            return;
        }
        let is_first = self.outages.insert(group.clone());
        let status = format!("cargo xtask status {} --on {}", plan.folder, on.name());
        let at = format!("at \"{}\", {text}", action.title());
        let refusal = match harm {
            Harm::DataLoss => {
                let advice = format!(
                    "move one host at a time, while `{status}` shows the others healthy; \
                     `--anyway` does not override this"
                );
                Refusal::new(Risk::DataLoss, at, advice)
            }
            // A procedure stops a whole group on purpose, so it does not matter which member is the last.
            _ if matches!(action, Action::DeclaredRestart(..)) => {
                let note = format!("outage: {group} is down until it is started again");
                return notes.extend(is_first.then_some(note));
            }
            Harm::UnavoidableOutage => return notes.push(text),
            Harm::Outage if self.waivers.covers(Risk::Outage) => {
                let fact = text.trim_start_matches("outage: ");
                Refusal::new(Risk::Outage, fact, "")
            }
            Harm::Outage => {
                let advice =
                    format!("first fix what `{status}` reports, or accept it with `--anyway`");
                Refusal::new(Risk::Outage, at, advice)
            }
        };
        notes.extend(
            self.waivers
                .partition_refusals([refusal], &mut self.refusals),
        );
    }
}
