//! Finds the dangers between what runs and what is described, and refuses those that are not allowed or cannot be deployed.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{NAME, Record, Subject};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::k3s::K3s;

use super::{Options, Rollout};
use crate::changes::danger::{
    Consents, Danger, DangerKey, Obstacle, allow_generated_command, dangers, setting_dangers,
};
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::planner::rollout::compare::compare;
use crate::repo::commit::list_uncommitted;
use crate::safety::{Refusal, Risk, Waivers};
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;
use crate::system::terminal::{ERROR, WARNING, eprint};

impl Rollout<'_> {
    /// What the operator reads before the plan; empty if no data is in danger.
    pub(crate) fn check_dangers(
        &self,
        options: &Options,
        observed: &Observed,
    ) -> Result<String, Failure> {
        let mut found = match options.target {
            On::K3s => self.dangers_since_deployment(options, &observed.hosts),
            On::Hosts | On::Local => self.dangers_to_hosts(observed)?,
        };
        found
            .retain(|danger| subject(danger).is_none_or(|item| self.deploys(options.target, item)));
        self.ensure_allowed(options, found)
    }

    /// Whether the settings of a subject matter on a target. The nodes of K3S are asked for their versions instead.
    fn deploys(&self, on: On, subject: &Subject) -> bool {
        if let Subject::Image(name) = subject {
            return K3s.upgrades().iter().all(|item| item.image != name);
        }
        !recorded_values(&self.compiled.record, subject, "omit").contains(&on.name())
    }

    fn dangers_since(&self, settings: &str) -> Vec<Danger> {
        let changes = Record::parse(settings).changes(&self.compiled.record);
        setting_dangers(self.compiled, &changes)
    }

    fn dangers_to_hosts(&self, observed: &Observed) -> Result<Vec<Danger>, Failure> {
        let (tree, comparison) = (
            &self.compiled.tree,
            compare(self.description, observed, false)?,
        );
        let mut found = dangers(
            self.description,
            tree,
            &comparison,
            &[],
            &Consents::default(),
        );
        // The comparison has the settings of one host, and others may be at other commits.
        let mut by_settings: BTreeMap<&str, Vec<(&str, &HostFacts)>> = BTreeMap::new();
        for (host, facts) in &observed.hosts {
            if let Some(settings) = facts.running_files.get(NAME) {
                by_settings.entry(settings).or_default().push((host, facts));
            }
        }
        for (settings, hosts) in by_settings {
            let is_affected = |own: &Subject| {
                hosts
                    .iter()
                    .any(|(host, facts)| self.affects(own, host, facts))
            };
            let dangers = self.dangers_since(settings).into_iter();
            found.extend(dangers.filter(|danger| subject(danger).is_some_and(is_affected)));
        }
        Ok(found)
    }

    /// Whether a host has members of a subject. COMPAT(0.5.0): the other hosts may have outdated settings.
    fn affects(&self, subject: &Subject, host: &str, facts: &HostFacts) -> bool {
        let mut host_members = self
            .plan
            .members()
            .filter(|(_, one)| one.host.as_str() == host);
        host_members.any(|(group, member)| match subject {
            Subject::Component(name) => group.component.as_str() == name,
            Subject::Image(name) => {
                let mut pins = self.plan.inventory.images().iter();
                facts.has_container(member.name.as_str())
                    && pins.any(|pin| pin.name.as_str() == name && pin.image == group.image)
            }
            Subject::Cluster => true,
            Subject::Host(_) | Subject::Network(_) => false,
        })
    }

    /// Kubernetes does not have the settings, so they come from the commit of the last rollout.
    fn dangers_since_deployment(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Vec<Danger> {
        let deployed = hosts
            .values()
            .filter_map(|facts| facts.history.last_deployment());
        let commits = BTreeMap::from_iter(deployed.map(|(_, commit)| (&commit.hash, commit)));
        let mut found = Vec::new();
        for commit in commits.into_values() {
            match options.checkout.file(commit, NAME) {
                Some(settings) => found.extend(self.dangers_since(&settings)),
                None => eprint(&format!(
                    "{WARNING}warning:{WARNING:#} this clone lacks the settings of the deployed commit {}, \
                     so only images and manifests are checked for dangers to data\n",
                    commit.short()
                )),
            }
        }
        found
    }

    /// Fails unless all of these can be deployed. Returns their text for the plan.
    pub(crate) fn ensure_allowed(
        &self,
        options: &Options,
        mut found: Vec<Danger>,
    ) -> Result<String, Failure> {
        let mut seen = BTreeSet::new();
        found.retain(|danger| seen.insert(danger.terms.clone()));
        if found.is_empty() {
            return Ok(String::new());
        }
        let (generated, deployed_name) = (
            options.checkout.generated_files(),
            self.compiled.deployed_name(),
        );
        Consents::read(generated)?.apply(deployed_name, &self.compiled.record, &mut found);
        let mut notes = decide(&found, options.waivers)?;
        let files = list_uncommitted(&Consents::folder(generated).join(deployed_name))?;
        notes.extend(options.waivers.ensure_waived(files.first().map(|file| {
            let advice = "commit it, so that others see what was allowed";
            Refusal::new(
                Risk::Uncommitted,
                format!("{file} is not committed"),
                advice,
            )
        }))?);
        let mut text = String::from_iter(notes.iter().map(|note| format!("{note}\n")));
        for danger in found {
            text += &format!("{ERROR}allowed {}:{ERROR:#} {}\n", danger.kind, danger.text);
            let reason = danger.allowed.and_then(|allowed| allowed.reason);
            text.extend(reason.map(|reason| format!("  reason: {reason}\n")));
            text.extend(danger.advice.map(|advice| format!("  {advice}\n")));
            text.extend(danger.obstacle.map(|obstacle| format!("  {obstacle}\n")));
        }
        Ok(text)
    }
}

fn subject(danger: &Danger) -> Option<&Subject> {
    match danger.terms.first()? {
        DangerKey::Setting(edit) => Some(&edit.subject),
        DangerKey::Effect(_) | DangerKey::Abandoned => None,
    }
}

/// Returns the notes on the manual steps that are waived.
fn decide(dangers: &[Danger], waivers: Waivers) -> Result<Vec<String>, Failure> {
    let (mut impossible, mut manual, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for Danger { text, obstacle, .. } in dangers {
        match obstacle {
            Some(own @ Obstacle::Impossible(_)) => impossible.push(format!("{text}; {own}")),
            Some(own @ Obstacle::Manual(_)) => {
                manual.push(Refusal::new(Risk::ManualStep, text, own.to_string()));
            }
            None => {}
        }
    }
    // No consent would help, so none is suggested.
    refuse(impossible)?;
    let notes = waivers.partition_refusals(manual, &mut others);
    let missing = Vec::from_iter(dangers.iter().filter(|danger| danger.allowed.is_none()));
    for danger in &missing {
        others.push(format!("a {} is not allowed: {}", danger.kind, danger.text));
        others.extend(danger.advice.iter().map(|advice| format!("  {advice}")));
    }
    if !missing.is_empty() {
        others.push("revert the change; or run this, commit, and roll out again:".to_owned());
        others.push(format!("  {}", allow_generated_command(&missing)));
    }
    refuse(others).map(|()| notes)
}
