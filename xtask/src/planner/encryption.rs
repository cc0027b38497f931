//! The way from the encryption that runs to the one that is described.
//!
//! In: the states of the running members. Out: passes, in each of which every store takes at most one step. A pass is an ordinary
//! change, to the files that the description would have with its states. This module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::model::{Encryption, Setting};
use lurus_spec::plan::{Kind, MemberCommand, Plan, Workload};
use lurus_spec::prelude::Cluster;
use lurus_spec::targets::Target;
use lurus_spec::targets::encryption::{States, ordered};
use lurus_spec::targets::hosts::shell_line;

use super::placement::Placement;
use super::restart::RollingRestart;
use crate::backend::runtime;
use crate::safety::{CheckedPlan, Exception, State, Waivers, check};
use crate::step::{Action, Restart, RestartReason, Stage, Step};
use crate::system::outcome::Failure;
use crate::system::target::On;

/// The state that each running store leaves, and the one that it reaches; or where members are, in a pass of a move.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pass(BTreeMap<Name, (Encryption, Encryption)>, Option<Placement>);

/// The passes that take running stores to their states in the plan; none if they are there. A step that was interrupted is finished
/// first: the one to the state in `begun`, or else the one towards the goal.
pub(crate) fn passes(
    plan: &Plan,
    running: &States,
    begun: &BTreeMap<Name, Encryption>,
) -> Vec<Pass> {
    let first = running.iter().filter_map(|(store, states)| {
        let (low, high) = (*states.first()?, *states.last()?);
        let goal = begun.get(store).copied();
        let goal = goal.unwrap_or(plan.encryption(store).clamp(low, high));
        let from = if goal > low { low } else { high };
        Some((store.clone(), (from, from.step_towards(goal))))
    });
    let mut all = vec![Pass(first.collect(), None)];
    // Clients go first on the way down and last on the way up, so no pass has both.
    for is_upgrade in [true, false] {
        while let Some(Pass(last, _)) = all.last() {
            let next = last.iter().map(|(store, (_, at))| {
                let next = at.step_towards(plan.encryption(store));
                let next = if (next > *at) == is_upgrade {
                    next
                } else {
                    *at
                };
                (store.clone(), (*at, next))
            });
            match Pass(next.collect(), None) {
                pass if pass.changes_encryption() => all.push(pass),
                _ => break,
            }
        }
    }
    all.retain(Pass::changes_encryption);
    all
}

impl Pass {
    pub(crate) fn for_placement(placement: Placement) -> Self {
        Self(BTreeMap::new(), Some(placement))
    }

    pub(crate) fn places_members(&self) -> bool {
        self.1.is_some()
    }

    /// The pass that leaves every store in the state from which this one begins.
    pub(crate) fn starting_pass(&self) -> Self {
        let stores = self.0.iter();
        let stores = stores.map(|(store, (from, _))| (store.clone(), (*from, *from)));
        Self(stores.collect(), None)
    }

    fn transitions(&self) -> impl Iterator<Item = (&Name, Encryption, Encryption)> {
        let all = self.0.iter().map(|(store, (from, to))| (store, *from, *to));
        all.filter(|(_, from, to)| from != to)
    }

    pub(crate) fn changes_encryption(&self) -> bool {
        self.transitions().next().is_some()
    }

    /// Whether it goes down, so that clients have to change before their servers.
    pub(crate) fn is_downgrade(&self) -> bool {
        self.transitions().any(|(_, from, to)| to < from)
    }

    /// Whether clients change between plain and TLS.
    pub(crate) fn switches_clients(&self) -> bool {
        self.transitions()
            .any(|(_, from, to)| from.clients_use_tls() != to.clients_use_tls())
    }

    /// `etcd, pg: off → offered`
    pub(crate) fn text(&self) -> String {
        if let Some(placement) = &self.1 {
            return placement.text();
        }
        if !self.changes_encryption() {
            return "everything but the encryption".to_owned();
        }
        let mut stores: BTreeMap<(Encryption, Encryption), Vec<&str>> = BTreeMap::new();
        for (store, from, to) in self.transitions() {
            stores.entry((from, to)).or_default().push(store.as_str());
        }
        let each = stores.into_iter();
        let each = each.map(|((from, to), stores)| format!("{}: {from} → {to}", stores.join(", ")));
        each.collect::<Vec<_>>().join("; ")
    }

    /// Makes a description that of this pass.
    pub(crate) fn apply_to_description(&self, described: &mut Cluster) {
        if let Some(placement) = &self.1 {
            placement.apply(described);
        }
        let origin = described.name.origin.clone();
        let pinned_states = self.0.iter();
        let pinned_states = pinned_states
            .map(|(store, (_, to))| (store.clone(), Setting::new(*to, origin.clone())));
        described.encryption_of.extend(pinned_states);
        described.is_variant = true;
    }

    /// The restarts that this pass is expected to make, once the one `before` it has left all members healthy. It is only shown: the
    /// pass is planned from what runs when its turn comes.
    pub(crate) fn forecast(
        &self,
        on: On,
        before: &Plan,
        plan: &Plan,
    ) -> Result<CheckedPlan, Failure> {
        let restarts = |new: &&Workload| {
            let differs = |old: &Workload| {
                old.env != new.env
                    || old.command != new.command
                    || old.tls.is_some() != new.tls.is_some()
            };
            let is_store = self
                .transitions()
                .any(|(store, ..)| *store == new.component);
            new.kind == Kind::Service
                && (is_store || before.workload(&new.name).is_some_and(differs))
        };
        let (runtime, leaders) = (&*runtime::for_target(on, plan), &BTreeSet::new());
        let mut stages = Vec::new();
        for workload in plan.workloads.iter().filter(restarts) {
            let members = workload.members.iter().map(|member| Restart {
                workload,
                member,
                reason: RestartReason::Changed,
                is_running: true,
            });
            let rolling = RollingRestart {
                runtime,
                component: &workload.component,
                leaders,
                waivers: Waivers::default(),
            };
            stages.extend(rolling.stages(&Vec::from_iter(members)));
        }
        let state = State::assume_healthy(plan, |_, _| true, leaders);
        check(plan, on, state, stages, Exception::Forecast.into())
    }

    /// The stage that fails if somebody still uses what this pass closes. It changes nothing.
    pub(crate) fn precheck(&self, target: &dyn Target, plan: &Plan) -> Stage {
        let closing = self.transitions().filter(|(_, _, to)| !to.allows_plain());
        let steps = closing.filter_map(|(store, ..)| {
            let client_checks = plan.encryption_states.get(store)?.plaintext_clients.iter();
            let client_checks: Vec<String> = client_checks
                .flat_map(|one| ordered(target, plan, one))
                .collect();
            let args = ["encrypted", store.as_str()].into_iter();
            let args: Vec<&str> = args
                .chain(client_checks.iter().map(String::as_str))
                .collect();
            (!client_checks.is_empty()).then(|| {
                Step::new(
                    Action::NoPlaintext(store.to_string()),
                    vec![shell_line(&args)],
                )
            })
        });
        Stage::of(steps.collect())
    }

    /// The stage that changes what members cannot change one at a time.
    pub(crate) fn cluster_wide_stage(&self, target: &dyn Target, plan: &Plan) -> Stage {
        let line = |order| order_command(target, plan, order);
        let steps = self.transitions().filter_map(|(store, from, to)| {
            let encryption = plan.encryption_states.get(store)?;
            let orders = if to > from {
                &encryption.before_raising
            } else {
                &encryption.before_lowering
            };
            (!orders.is_empty()).then(|| {
                Step::new(
                    Action::PrepareEncryption(store.to_string(), to.to_string()),
                    orders.iter().map(line).collect(),
                )
            })
        });
        Stage::of(steps.collect())
    }
}

/// The line that carries out an order.
pub(crate) fn order_command(target: &dyn Target, plan: &Plan, order: &MemberCommand) -> String {
    let args = ordered(target, plan, order);
    let args = args.iter().map(String::as_str);
    shell_line(&["ordered"].into_iter().chain(args).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests;
