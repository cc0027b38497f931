//! What has to hold on the hosts before a rollout is planned.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Plan};
use lurus_spec::settings::Record;
use lurus_spec::targets::compose::ComposeFile;
use lurus_spec::targets::hosts::holds::Hold;

use super::hosts::{self, problems};
use super::{Refusal, Risk, Waivers, deploy_refusals, exposure, members};
use crate::backend::runtime::States;
use crate::observe::departures::Departures;
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::observe::secrets::LocalSecrets;
use crate::system::images::SavedImages;
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;

/// What a rollout would deploy, and what the operator has asked for.
pub(crate) struct Admission<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) record: &'a Record,
    pub(crate) images: &'a SavedImages,
    pub(crate) secrets: &'a LocalSecrets,
    pub(crate) down_hosts: &'a [String],
    pub(crate) waivers: Waivers,
    pub(crate) starts_empty: bool,
    /// The stores whose member lists are known, each with the members that join it.
    pub(crate) member_lists: BTreeMap<&'a Name, Vec<&'a Member>>,
    /// The new Compose file of each host that has a broken member.
    pub(crate) compose: BTreeMap<String, ComposeFile>,
}

/// Fails with the names of all hosts that are silent, and not left out.
pub(crate) fn ensure_responsive(observed: &Observed, without: &[String]) -> Result<(), Failure> {
    let others_run = observed
        .hosts
        .values()
        .any(|facts| !facts.containers.is_empty());
    let unreachable = observed
        .unreachable
        .iter()
        .filter(|(name, _)| !without.contains(name));
    let unreachable = unreachable.map(|(name, why)| {
        let advice = if why.contains("Could not resolve") {
            format!(
                "write `ssh_address` under [hosts.{name}] in spec/, or name it in ~/.ssh/config"
            )
        } else if others_run {
            format!(
                "see `ssh {name} true`; if it is down, `--without {name}` rolls out to the others"
            )
        } else {
            format!("see `ssh {name} true`")
        };
        format!("{name} does not answer: {why}; {advice}")
    });
    refuse(unreachable.collect())?;
    if observed.hosts.is_empty() && !without.is_empty() {
        return Err(Failure::Usage(
            "`--without` leaves no host to roll out to".to_owned(),
        ));
    }
    Ok(())
}

/// Refuses a change of hosts that have not answered. Each comes with the reason.
pub(crate) fn ensure_reachable<'h>(
    unreachable: impl Iterator<Item = &'h (String, String)>,
) -> Result<(), Failure> {
    let sentences = unreachable.map(|(host, why)| format!("{host} does not answer: {why}"));
    refuse(sentences.collect())
}

/// The state of each member, unless Docker or Kubernetes has not answered.
pub(crate) fn ensure_states_known(
    states: &Result<States, Vec<String>>,
) -> Result<&States, Failure> {
    let states = states.as_ref();
    states.map_err(|unreachable| Failure::Machine(unreachable.join("\n")))
}

/// Refuses steps that only a person can take. Returns the notes on those that are waived.
pub(crate) fn check_manual_steps<'s>(
    waivers: Waivers,
    steps: impl Iterator<Item = &'s String>,
) -> Result<Vec<String>, Failure> {
    let advice = "the runbook has it; add `--anyway` for all others";
    let facts = steps.map(|step| format!("this step is manual: {step}"));
    waivers.ensure_waived(facts.map(|fact| Refusal::new(Risk::ManualStep, fact, advice)))
}

pub(crate) fn ensure_same_addresses(plan: &Plan, readdressed: &[String]) -> Result<(), Failure> {
    if readdressed.is_empty() {
        return Ok(());
    }
    Err(Failure::Machine(format!(
        "hosts get other addresses, which their members remember: follow \"Change host addresses\" in the runbook, generated/{}/README.md",
        plan.folder
    )))
}

impl Admission<'_> {
    /// Refuses to begin while anything speaks against it. Returns the notes on what is waived.
    /// Members are checked only `with_members`.
    pub(crate) fn admit(
        &self,
        observed: &Observed,
        with_members: bool,
    ) -> Result<Vec<String>, Failure> {
        ensure_responsive(observed, self.down_hosts)?;
        self.ensure_no_holds(On::Hosts, observed)?;
        if with_members {
            self.check_members(observed)?;
        }
        if !observed.has_survivors() {
            refuse(self.former_host_problems(observed))?;
        }
        let mut waivable = exposure::missing_addresses(self.plan, &observed.hosts);
        waivable.extend(members::mixed_architectures(self.plan, observed));
        self.check_hosts(observed, waivable)
    }

    /// It comes first: members that a hold keeps stopped would pass for a lost quorum, whose recovery discards them.
    pub(crate) fn ensure_no_holds(&self, on: On, observed: &Observed) -> Result<(), Failure> {
        let hold_refusals = deploy_refusals(self.plan, on, observed);
        self.waivers.ensure_waived(hold_refusals).map(drop)
    }

    /// Refuses members that cannot join or move. `--anyway` would lose data.
    pub(crate) fn check_members(&self, observed: &Observed) -> Result<(), Failure> {
        let (plan, known) = (self.plan, Vec::from_iter(self.member_lists.keys().copied()));
        let departures = Departures::of(plan, self.record, observed);
        refuse(self.lost_stores(observed, &departures))?;
        refuse(members::unknown_list_refusals(
            plan,
            observed,
            &departures,
            &known,
        ))?;
        refuse(members::quorum_refusals(plan, observed, &departures))?;
        refuse(members::move_refusals(
            plan,
            observed,
            &departures,
            self.down_hosts,
        ))
    }

    /// If no host stays, only the former ones can show that this clone is behind. They are about to lose their secrets.
    fn former_host_problems(&self, observed: &Observed) -> Vec<String> {
        let (cluster, mut found) = (&self.plan.folder, Vec::new());
        for host in &observed.former_hosts {
            let (name, Ok(facts)) = (host.name(), &host.facts) else {
                continue;
            };
            let others = BTreeSet::from_iter(
                self.secrets
                    .0
                    .values()
                    .flat_map(|here| here.differing_variables(facts)),
            );
            if !others.is_empty() {
                found.push(format!(
                    "{name} has other values of {}: run `git pull`; if they are not sealed, \
                     revert the move, run `cargo xtask secrets fetch {cluster}`, and make it again",
                    Vec::from_iter(others).join(", ")
                ));
            }
            if facts.marks.contains(Hold::Restore.marker_name()) || facts.lock_holder().is_some() {
                found.push(format!(
                    "another command on {name} is unfinished: revert the move, \
                     and see `cargo xtask status {cluster} --on hosts`"
                ));
            }
        }
        found
    }

    /// Refuses what speaks against a change of the described hosts, with Compose or K3S, together with the `waivable` refusals so far.
    pub(crate) fn check_hosts(
        &self,
        observed: &Observed,
        mut waivable: Vec<Refusal>,
    ) -> Result<Vec<String>, Failure> {
        let (cluster, mut found) = (&self.plan.folder, Vec::new());
        for (host, facts) in &observed.hosts {
            let secrets = self.secrets.of(host);
            found.extend(problems(self.plan, host, facts, &secrets.conflicts(facts)));
            if let Some(new) = self
                .compose
                .get(host)
                .filter(|_| !facts.has_missed_rotation)
            {
                waivable.extend(self.broken_members(observed, host, facts, new));
            }
            if !facts.has_missed_rotation && secrets.has_other_ca(facts) {
                found.push(format!(
                    "{host} trusts another CA than this clone has: run `git pull`; \
                     if the secrets are not sealed, `cargo xtask secrets fetch {cluster}` \
                     gets the certificates of the hosts"
                ));
            }
            found.extend(hosts::architecture_mismatch(
                self.plan,
                host,
                facts,
                self.images,
            ));
        }
        let holders =
            BTreeSet::from_iter(observed.hosts.values().filter_map(HostFacts::lock_holder));
        found.extend(holders.into_iter().map(|holder| {
            format!(
                "{cluster} is being rolled out by {holder}; if that has ended, \
                 `cargo xtask rollout {cluster} --unlock` removes the lock"
            )
        }));
        let waived = self.waivers.partition_refusals(waivable, &mut found);
        refuse(found).map(|()| waived)
    }

    /// Those that the rollout neither replaces, nor removes, nor lets join again.
    fn broken_members(
        &self,
        observed: &Observed,
        host: &str,
        facts: &HostFacts,
        new: &ComposeFile,
    ) -> Vec<Refusal> {
        let renewed = self.secrets.affected_members(self.plan, &observed.hosts);
        let joining = self.member_lists.values().flatten();
        // A survivor may be unable to serve before it has peers again.
        let groups = self.plan.workloads.iter();
        let outnumbered = groups.filter(|group| members::is_outnumbered(observed, group));
        let joining = joining
            .copied()
            .chain(outnumbered.flat_map(|group| &group.members));
        let joining = BTreeSet::from_iter(joining.map(|one| one.name.as_str()));
        let is_gone = |name: &str| {
            !new.services.contains_key(name) && facts.running_services.services.contains_key(name)
        };
        let mut broken = hosts::broken_members(self.plan, host, facts, new, |name| {
            renewed.contains_key(name)
        });
        broken.retain(|(name, _)| !joining.contains(name.as_str()) && !is_gone(name));
        broken.into_iter().map(|(_, problem)| problem).collect()
    }
}
