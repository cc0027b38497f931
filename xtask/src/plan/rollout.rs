//! The plan of a rollout on hosts, from values alone.

pub(crate) mod admission;
pub(crate) mod certificates;
pub(crate) mod change;
pub(crate) mod check;
pub(crate) mod compare;
pub(crate) mod departures;
pub(crate) mod exposure;
pub(crate) mod first_runs;
mod growth;
pub(crate) mod lists;
mod lost;
pub(crate) mod membership;
pub(crate) mod moving;
pub(crate) mod order;
pub(crate) mod outage;
pub(crate) mod placement;
pub(crate) mod problems;
pub(crate) mod removal;
mod roles;
pub(crate) mod secrets;
pub(crate) mod stages;
pub(crate) mod steps;
pub(crate) mod turnover;

use lurus_spec::ir::{Compiled, Plan};

pub(crate) use self::compare::Differences;
pub(crate) use self::secrets::LocalSecrets;
use crate::check::{self as safety, CheckedPlan};
use crate::observe::former;
use crate::observe::hosts::Observed;
use crate::plan::encryption::Pass;
use crate::repo::description::Description;
use crate::step::{Stage, StepKind};
use crate::system::images::SavedImages;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// How much is rolled out. The restore of a site has its own steps between two parts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    Whole,
    /// Systems, files and images, but no member.
    SetUp,
    Rest,
}

impl Extent {
    /// Drops the stages that lie beyond it.
    pub(crate) fn limit(self, stages: &mut Vec<Stage>) {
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

/// What is deployed, and what the operator has asked for.
#[derive(Clone, Copy)]
pub(crate) struct Planner<'a> {
    /// Of this one cluster.
    pub(crate) description: &'a Description,
    pub(crate) plan: &'a Plan,
    /// Images that hosts get from files.
    pub(crate) images: &'a SavedImages,
    /// The hosts that are left out because they are down.
    pub(crate) without: &'a [String],
    /// How many seconds an instance may take to pass its readiness check.
    pub(crate) patience: Option<u64>,
    pub(crate) skips_migrations: bool,
    pub(crate) pass: &'a Pass,
    pub(crate) secrets: &'a LocalSecrets,
    /// Whether the operator accepts unhealthy members, manual steps and an outage.
    pub(crate) anyway: bool,
    /// Whether a store that has lost all its copies may start.
    pub(crate) starts_empty: bool,
    /// Whether only the encryption changes, whose manual steps the pass does itself.
    pub(crate) needs_no_person: bool,
    pub(crate) extent: Extent,
}

impl<'a> Planner<'a> {
    /// The checked stages that bring [admitted](Self::admit) hosts to today's files; none if they run with them.
    pub(crate) fn plan(
        &self,
        observed: &Observed,
        differences: &Differences,
    ) -> Result<CheckedPlan, Failure> {
        // No group lacks the members of a former host.
        let (in_use, mut without) = (former::in_use(self.plan), self.without.to_vec());
        without.retain(|host| in_use.contains(host.as_str()));
        let planner = Planner {
            without: &without,
            ..*self
        };
        let change = planner.change(observed, differences)?;
        let roles = planner.roles(observed, &change)?;
        let cluster = check::cluster(self.plan, observed, &roles.leaders);
        let mut stages = planner.stages(observed, change, roles, self.is_lenient());
        // The restore of a site makes its own backups, once the data is back.
        if self.extent == Extent::Whole && without.is_empty() {
            first_runs::add(self.plan, observed, &mut stages);
        }
        self.extent.limit(&mut stages);
        safety::check(self.plan, On::Hosts, cluster, stages, self.anyway)
    }

    /// Whether it goes on in spite of manual steps and failed switchovers. An outage needs `anyway` itself.
    pub(crate) fn is_lenient(&self) -> bool {
        self.anyway || self.needs_no_person
    }

    fn compiled(&self) -> &'a Compiled {
        &self.description.compiled[0]
    }
}
