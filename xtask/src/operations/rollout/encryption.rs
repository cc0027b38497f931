//! Which passes a rollout needs, from what its target runs.

use std::collections::BTreeMap;

use lurus_spec::literal::Name;
use lurus_spec::model::Encryption;
use lurus_spec::plan::Plan;
use lurus_spec::targets::encryption::{clients_before_authentication, parse_states};

use super::{Options, Rollout};
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::planner::encryption::{self, Pass};
use crate::planner::placement;
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;

impl Rollout<'_> {
    /// Those of a move or of encryption; none for an ordinary rollout.
    pub(crate) fn passes(
        &self,
        options: &Options,
        observed: &Observed,
    ) -> Result<Vec<Pass>, Failure> {
        let of_encryption = self.plan_passes(options, &observed.hosts)?;
        let placements = placement::passes(self.plan, observed);
        if placements.is_empty() {
            return Ok(of_encryption);
        }
        let needs = format!("this move needs {} passes", placements.len());
        if !of_encryption.is_empty() {
            refuse(vec![format!(
                "{needs}: change the encryption in another rollout"
            )])?;
        }
        if options.consent.script_path().is_some() {
            refuse(vec![format!(
                "{needs}, and a script takes one: move one host at a time, or leave out `--plan`"
            )])?;
        }
        Ok(placements.into_iter().map(Pass::for_placement).collect())
    }

    /// The steps of encryption between what runs and what is described; none if they are the same.
    pub(crate) fn plan_passes(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<Vec<Pass>, Failure> {
        let answer = match options.target {
            On::K3s => self.ensure_kubectl_access(hosts)?,
            On::Hosts | On::Local => {
                let answers = hosts.values().map(|facts| facts.encryption.as_str());
                answers.collect::<Vec<_>>().join("\n")
            }
        };
        let running = parse_states(self.plan, &answer);
        let mut passes = encryption::passes(self.plan, &running, &self.pending_encryption(hosts));
        let Some(first) = passes.first() else {
            return Ok(passes);
        };
        if !self.down_hosts.is_empty() {
            refuse(vec![format!(
                "a change of encryption needs every host: take it out of the commit until {} is back",
                self.down_hosts.join(", ")
            )])?;
        }
        let is_script = options.consent.script_path().is_some();
        if is_script && passes.len() > 1 {
            refuse(vec![format!(
                "a script takes one step of encryption, and {} needs {}: \
                 leave out `--plan`, or describe the first one alone ({})",
                self.plan.folder,
                passes.len(),
                first.text()
            )])?;
        }
        // Other changes come first and alone, unless a step is under way.
        let is_settled = running.values().all(|states| states.len() == 1);
        if is_settled && !is_script && self.pending_encryption(hosts).is_empty() {
            passes.insert(0, first.starting_pass());
        }
        Ok(passes)
    }

    /// The plan with its components in the order that the running members allow.
    pub(crate) fn order_components(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<Plan, Failure> {
        let running = match options.target {
            // Such a pass updates all clients first anyway.
            _ if self.pass.is_downgrade() => String::new(),
            On::K3s => self.ensure_kubectl_access(hosts)?,
            // A store that is stopped has to start before its clients.
            On::Hosts | On::Local => {
                let lines = hosts.values().flat_map(|facts| {
                    let lines = facts.encryption.lines();
                    lines.filter(move |line| {
                        line.split(' ')
                            .next()
                            .is_some_and(|name| facts.is_running(name))
                    })
                });
                lines.collect::<Vec<_>>().join("\n")
            }
        };
        Ok(clients_before_authentication(self.plan, &running))
    }

    /// The states that an interrupted rollout was on its way to.
    fn pending_encryption(
        &self,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> BTreeMap<Name, Encryption> {
        let begun = self.plan.members().filter_map(|(workload, member)| {
            let facts = hosts.get(member.host.as_str())?;
            let [before, now] = [&facts.running_services, &facts.described_services]
                .map(|file| Some(file.services.get(member.name.as_str())?.encryption()));
            (before? != now?).then(|| Some((workload.component.clone(), now?)))?
        });
        begun.collect()
    }
}
