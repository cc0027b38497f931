//! Gives the checker what it needs to admit a rollout.

use super::compare::compose_file;
use super::member_lists::ListChange;
use super::{Planner, RolloutExtent};
use crate::observe::hosts::Observed;
use crate::planner::placement;
use crate::safety::Exception;
use crate::safety::admission::Admission;
use crate::system::outcome::Failure;

impl<'a> Planner<'a> {
    /// Fails unless the checker admits the rollout. Returns the notes on what is waived.
    pub(crate) fn admit(&self, observed: &Observed) -> Result<Vec<String>, Failure> {
        // Each pass of a move is admitted by itself.
        let has_passes =
            !self.pass.places_members() && !placement::passes(self.plan, observed).is_empty();
        let with_members = self.extent == RolloutExtent::Full && !has_passes;
        self.admission(observed).admit(observed, with_members)
    }

    pub(crate) fn admission(&self, observed: &Observed) -> Admission<'a> {
        let lists = ListChange::all(self.plan, observed).into_iter();
        let hosts = observed.hosts.iter();
        let broken = hosts.filter(|(_, facts)| facts.broken_containers().next().is_some());
        let compose = broken.map(|(host, _)| (host.clone(), compose_file(self.compiled, host)));
        let resumes = self.starts_empty && self.extent == RolloutExtent::Full;
        Admission {
            plan: self.plan,
            record: &self.compiled.record,
            images: self.images,
            secrets: self.secrets,
            down_hosts: self.down_hosts,
            waivers: self
                .waivers
                .with_exception(resumes.then_some(Exception::EmptyStart)),
            starts_empty: self.starts_empty,
            member_lists: lists.map(|list| (&list.group.name, list.joining)).collect(),
            compose: compose.collect(),
        }
    }
}
