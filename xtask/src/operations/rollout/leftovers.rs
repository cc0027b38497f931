//! What a rollout leaves in the stores that it has changed or upgraded, such as a privilege that Lurus has no record of granting.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::settings::full_diff::{LURUS_VERSION, leaf_changes};
use lurus_spec::settings::{Record, Subject};

use super::{Options, Rollout};
use crate::observe::Observer;
use crate::observe::drift::{products, text};
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::system::outcome::Failure;
use crate::system::terminal::{WARNING, print};

impl Rollout<'_> {
    /// `before` are the hosts as the rollout found them.
    pub(super) fn list_leftovers(
        &self,
        options: &Options,
        before: &BTreeMap<String, HostFacts>,
    ) -> Result<(), Failure> {
        let deployed = Self::deployed_settings(options, before).into_iter();
        let changes =
            deployed.flat_map(|text| leaf_changes(&Record::parse(&text), &self.compiled.record));
        let changes = Vec::from_iter(changes);
        let members = self.plan.members().filter(|(workload, member)| {
            let subject = Subject::Component(workload.component.to_string());
            let mut changes = changes.iter();
            changes.any(|change| change.subject == subject || change.option == LURUS_VERSION)
                && !self
                    .down_hosts
                    .iter()
                    .any(|down| down == member.host.as_str())
        });
        let members = BTreeSet::from_iter(members.map(|(_, member)| member.name.to_string()));
        if products::queries(self.plan, &Observed::default(), &members, 0).is_empty() {
            return Ok(());
        }
        let observer =
            Observer::new(self.plan, options.target, self.shell).without_hosts(self.down_hosts);
        let findings = products::compare(&observer, &mut observer.observe(&[]), &members);
        if findings.is_empty() {
            return Ok(());
        }
        print(&format!(
            "{WARNING}not as described:{WARNING:#} run each command, or describe what you want to keep; `cargo xtask status` lists these again\n{}",
            text(&findings)
        ))
    }
}
