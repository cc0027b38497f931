//! The plan of a rollout on hosts, from values alone. [`phases`](crate::changes::phases) has its order.

mod admission;
pub(crate) mod certificates;
pub(crate) mod change;
pub(crate) mod compare;
pub(crate) mod empty_members;
mod empty_start;
pub(crate) mod first_runs;
mod leftovers;
pub(crate) mod member_lists;
pub(crate) mod membership;
pub(crate) mod membership_steps;
pub(crate) mod moving;
pub(crate) mod order;
mod roles;
pub(crate) mod stages;
pub(crate) mod steps;

use std::collections::BTreeMap;

use lurus_spec::Compiled;
use lurus_spec::plan::Plan;

use self::change::Change;
pub(crate) use self::compare::Differences;
use self::roles::Roles;
use crate::observe::facts::HostFacts;
use crate::observe::former_hosts;
use crate::observe::hosts::Observed;
use crate::observe::secrets::LocalSecrets;
use crate::planner::encryption::Pass;
use crate::safety::{CheckedPlan, Exception, State, Waivers, check};
use crate::step::{Action, Stage, StepKind};
use crate::system::images::SavedImages;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// The hosts, by name.
pub(crate) type FactsByHost<'t> = BTreeMap<&'t str, &'t HostFacts>;

/// How much is rolled out. The restore of a site has its own steps between two parts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RolloutExtent {
    Full,
    /// Systems, files and images, but no member.
    SetUp,
    Rest,
}

impl RolloutExtent {
    /// Drops the stages that lie beyond it.
    pub(crate) fn limit_stages(self, stages: &mut Vec<Stage>) {
        if self == Self::SetUp {
            let starts = |stage: &Stage| {
                let mut steps = stage.steps.iter();
                steps.any(|step| {
                    matches!(step.action.kind(), StepKind::Restart | StepKind::Migration)
                })
            };
            stages.truncate(stages.iter().position(starts).unwrap_or(stages.len()));
        }
    }
}

/// Whether these stages leave the rollout unfinished until a store is restored.
pub(crate) fn awaits_restore(stages: &[Stage]) -> bool {
    let mut steps = stages.iter().flat_map(|stage| &stage.steps);
    steps.any(|step| matches!(step.action, Action::AwaitRestore(..)))
}

/// What is deployed, and what the operator has asked for.
#[derive(Clone, Copy)]
pub(crate) struct Planner<'a> {
    pub(crate) compiled: &'a Compiled,
    pub(crate) plan: &'a Plan,
    /// Images that hosts get from files.
    pub(crate) images: &'a SavedImages,
    /// The hosts that are left out because they are down.
    pub(crate) down_hosts: &'a [String],
    /// How many seconds an instance may take to pass its readiness check.
    pub(crate) readiness_timeout: Option<u64>,
    pub(crate) skips_migrations: bool,
    pub(crate) pass: &'a Pass,
    pub(crate) secrets: &'a LocalSecrets,
    pub(crate) waivers: Waivers,
    /// Whether a store that has lost all its copies may start.
    pub(crate) starts_empty: bool,
    /// Whether only the encryption changes, whose manual steps the pass does itself.
    pub(crate) automates_manual_steps: bool,
    pub(crate) extent: RolloutExtent,
}

impl Planner<'_> {
    /// The checked stages that bring [admitted](Self::admit) hosts to today's files; none if they run with them.
    pub(crate) fn plan(
        &self,
        observed: &Observed,
        differences: &Differences,
    ) -> Result<CheckedPlan, Failure> {
        // No group lacks the members of a former host.
        let (in_use, mut without) = (
            former_hosts::hosts_in_use(self.plan),
            self.down_hosts.to_vec(),
        );
        without.retain(|host| in_use.contains(host.as_str()));
        let planner = Planner {
            down_hosts: &without,
            ..*self
        };
        let change = planner.change(observed, differences)?;
        let roles = planner.roles(observed, &change)?;
        planner.check_stages(observed, change, &roles)
    }

    fn check_stages<'p>(
        &'p self,
        observed: &Observed,
        change: Change<'p>,
        roles: &Roles,
    ) -> Result<CheckedPlan, Failure> {
        let state = self.state(observed, &change, roles);
        let mut stages = self.stages(observed, change, roles);
        let awaits = awaits_restore(&stages);
        // A restore makes its own backups, once the data is back.
        if self.extent == RolloutExtent::Full && self.down_hosts.is_empty() && !awaits {
            first_runs::add_first_runs(self.plan, observed, &mut stages);
        }
        self.extent.limit_stages(&mut stages);
        let waivers = self
            .waivers
            .with_exception(awaits.then_some(Exception::EmptyStart));
        check(self.plan, On::Hosts, state, stages, waivers)
    }

    fn state(&self, observed: &Observed, change: &Change<'_>, roles: &Roles) -> State {
        let mut state = State::before_rollout(self.plan, observed, &roles.leaders);
        (state.skipped_hosts, state.alerts) = (self.down_hosts.to_vec(), roles.alerts.clone());
        let forming = self.plan.workloads.iter().filter(|group| {
            membership::becomes_a_cluster(group, change.deployed_record.member_count(group))
        });
        state.forming_components = forming.map(|group| group.component.to_string()).collect();
        state
    }
}
