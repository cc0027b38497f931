//! What has to change on the hosts of a cluster.
//!
//! In: what was observed, and today's files. Out: a [`Change`], or why a person has to do it. No host is asked.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Cost, Kind, Member, Steps};
use lurus_spec::settings::Record;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::Hosts;

use super::Planner;
use super::compare::{Differences, hosts_prefix};
use super::empty_members;
use super::member_lists::ListChange;
use super::membership_steps::MembershipChange;
use crate::changes::phases::{SetUp, Update, UpdateStep, Work};
use crate::changes::relocated::relocations;
use crate::changes::{StaleMembers, forced_restarts, order};
use crate::observe::departures::Departures;
use crate::observe::former_hosts;
use crate::observe::hosts::Observed;
use crate::planner::rollout::{FactsByHost, certificates};
use crate::safety::admission;
use crate::safety::members::ensure_serving;
use crate::system::outcome::Failure;

#[derive(Default)]
pub(crate) struct Change<'p> {
    pub(crate) work: Work<'p>,
    pub(crate) departures: Departures<'p>,
    pub(crate) lists: Vec<ListChange<'p>>,
    /// The notes on what the operator has waived.
    pub(crate) waiver_notes: Vec<String>,
    /// The hosts that get files.
    pub(crate) affected_hosts: BTreeSet<String>,
    /// The running members that restart.
    pub(crate) restarted: BTreeSet<String>,
    /// Those that are recreated although their containers are as described.
    pub(crate) force_recreated: BTreeSet<String>,
    /// Those that an interrupted rollout has started.
    pub(crate) resumed: BTreeSet<String>,
    /// Those that have lost their data, in a group that runs.
    pub(crate) empty_members: BTreeSet<String>,
    /// By component, the lines that load renewed certificates.
    pub(crate) reloads: BTreeMap<&'p Name, Vec<String>>,
    /// By member, the commands for its changed settings.
    pub(crate) settings: BTreeMap<String, BTreeSet<Steps>>,
    /// The description that the hosts were deployed with.
    pub(crate) deployed_record: Record,
    /// Those that unfinished rollouts have installed. Their members may run, and proxies may have loaded their files.
    pub(crate) attempted_records: Vec<Record>,
}

impl Change<'_> {
    /// The hosts whose systems are set up.
    pub(crate) fn hosts_to_set_up(&self) -> BTreeSet<&str> {
        let early = self.work.set_ups.iter().flat_map(|set_up| &set_up.hosts);
        early
            .chain(&self.work.firewalls_to_close)
            .map(String::as_str)
            .collect()
    }

    /// All descriptions that the hosts may run with.
    pub(crate) fn previous_records(&self) -> impl Iterator<Item = &Record> + Clone {
        self.attempted_records.iter().chain([&self.deployed_record])
    }

    fn joins(&self, member: &Member) -> bool {
        self.lists.iter().any(|list| list.joining.contains(&member))
    }
}

impl Planner<'_> {
    pub(crate) fn change(
        &self,
        observed: &Observed,
        differences: &Differences,
    ) -> Result<Change<'_>, Failure> {
        let (hosts, prefix) = (&observed.by_name(), hosts_prefix(self.compiled));
        let Differences {
            comparison,
            compose,
            manual_steps: manual,
            ..
        } = differences;
        let manual = manual.iter().filter(|_| !self.automates_manual_steps);
        let mut change = Change {
            waiver_notes: admission::check_manual_steps(self.waivers, manual)?,
            departures: Departures::of(self.plan, &self.compiled.record, observed),
            lists: ListChange::all(self.plan, observed),
            settings: differences.settings_commands.clone(),
            deployed_record: differences.deployed_record.clone(),
            attempted_records: observed.attempted_settings(),
            force_recreated: forced_restarts(self.compiled, self.plan, compose, comparison)
                .into_iter()
                .map(str::to_owned)
                .collect(),
            ..Change::default()
        };
        let outages = ensure_serving(self.plan, observed, &change.departures, self.waivers)?;
        change.waiver_notes.extend(outages);
        self.find_forced_restarts(hosts, &mut change);
        change
            .force_recreated
            .extend(self.unmigrated_instances(hosts, differences));
        let turnover = MembershipChange {
            plan: self.plan,
            observed,
            departures: &change.departures,
        };
        change.force_recreated.extend(turnover.rerun_tasks());
        let (stale, done) = self.stale_members(observed, differences, &mut change);
        let is_absent = |host: &str, member: &str| !hosts[host].has_container(member);
        change.work = order(
            self.compiled,
            self.plan,
            compose,
            comparison,
            &stale,
            is_absent,
        );
        admission::ensure_same_addresses(self.plan, &change.work.readdressed_hosts)?;
        skip_finished_exchanges(&mut change, &done);
        let batches = change.work.batches.iter_mut();
        for batch in batches.filter(|batch| batch.update == Update::Restart) {
            for (host, members) in &mut batch.hosts {
                change
                    .resumed
                    .extend(members.extract_if(.., |member| done.contains(member)));
                let facts = hosts.get(host.as_str());
                change.restarted.extend(
                    members
                        .iter()
                        .filter(|name| facts.is_some_and(|facts| facts.is_running(name)))
                        .cloned(),
                );
            }
            batch.hosts.retain(|(_, members)| !members.is_empty());
        }
        let changed = comparison
            .diffs
            .iter()
            .filter_map(|diff| Some(diff.path.as_str().strip_prefix(&prefix)?.split_once('/')?.0));
        let unsettled = hosts.iter().filter(|(_, facts)| {
            facts.was_interrupted() || facts.has_missed_rotation || !facts.drift.is_empty()
        });
        let affected = changed
            .chain(unsettled.map(|(host, _)| *host))
            .chain(self.with_outdated_placement(observed));
        change
            .affected_hosts
            .extend(affected.map(str::to_owned).chain(stale.keys().cloned()));
        change
            .affected_hosts
            .retain(|host| hosts.contains_key(host.as_str()));
        change
            .resumed
            .extend(self.previously_started(hosts, &stale, &mut change.work.batches));
        repair_systems(hosts, &mut change);
        Ok(change)
    }

    /// The instances that another tool has started without their migration. It runs before they restart.
    fn unmigrated_instances(
        &self,
        hosts: &FactsByHost<'_>,
        differences: &Differences,
    ) -> Vec<String> {
        let services = self.plan.migrations().filter(|(service, _)| {
            let mut unfinished = differences.unfinished.iter();
            !self.skips_migrations
                && unfinished.any(|(host, (today, _))| {
                    let facts = hosts.get(host.as_str());
                    facts.is_some_and(|facts| facts.lacks_migration(service, today))
                })
        });
        let members = services.flat_map(|(service, _)| &service.members);
        members.map(|member| member.name.to_string()).collect()
    }

    /// Finds the members that have to restart or reload for another reason than their files.
    fn find_forced_restarts<'p>(&'p self, hosts: &FactsByHost<'_>, change: &mut Change<'p>) {
        let empty_members = self
            .plan
            .members()
            .filter(|(group, one)| empty_members::is_empty_member(hosts, group, one));
        let healing: BTreeSet<&Name>;
        (healing, change.empty_members) = empty_members
            .map(|(group, one)| (&group.component, one.name.to_string()))
            .unzip();
        for (workload, member) in self.plan.members() {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let Some(facts) = hosts.get(host) else {
                continue;
            };
            let mut settings = change.settings.get(name).into_iter().flatten();
            // The tasks of a component give a blank member its place again.
            let heals =
                healing.contains(&workload.component) && matches!(workload.kind, Kind::Task { .. });
            let has_old_ca = facts.has_missed_rotation
                && workload.tls.is_some()
                && self.secrets.of(host).has_other_ca(facts);
            let mut is_forced = heals
                || has_old_ca
                || facts.foreign_containers.contains(name)
                || settings.any(|steps| steps.needs_restart);
            let renewals =
                certificates::renewal_actions(self.secrets.of(host), facts, workload, member);
            for cost in renewals
                .into_iter()
                .filter(|_| facts.is_running(name) && !has_old_ca)
            {
                change.affected_hosts.insert(host.to_owned());
                if let Cost::Reload(how) = &cost {
                    change
                        .reloads
                        .entry(&workload.component)
                        .or_default()
                        .extend(Hosts.reload(self.plan, member, how));
                } else {
                    is_forced |= cost != Cost::Nothing;
                }
            }
            change
                .force_recreated
                .extend(is_forced.then(|| name.to_owned()));
        }
    }

    /// The members that do not run as today's files say, and those that an interrupted rollout has brought to them.
    fn stale_members(
        &self,
        observed: &Observed,
        differences: &Differences,
        change: &mut Change<'_>,
    ) -> (StaleMembers, BTreeSet<String>) {
        let (hosts, described) = (&observed.hosts, &differences.unfinished);
        let new_secrets = self.secrets.affected_members(self.plan, hosts);
        let (mut stale, mut done) = (StaleMembers::new(), BTreeSet::new());
        for (workload, member) in self.plan.members() {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let Some(facts) = hosts.get(host) else {
                continue;
            };
            // The rollout that was interrupted may have been to other files.
            let (is_other, was_other) =
                described
                    .get(host)
                    .map_or((false, false), |(file, was_other)| {
                        (
                            file.services.get(name) != facts.described_services.services.get(name),
                            *was_other,
                        )
                    });
            // Compose would leave a container from before that rollout alone, although its program has reloaded files since.
            if is_other && workload.connections.is_none() && !workload.config.is_empty() {
                change.force_recreated.insert(name.to_owned());
            }
            let has_new_secret = new_secrets.contains_key(name);
            change
                .affected_hosts
                .extend(has_new_secret.then(|| host.to_owned()));
            let is_renewed = facts.recreated_members.contains(name) && !was_other;
            // The container of a task with dependencies does not show which of the two definitions it was made from.
            let may_be_old = facts
                .described_services
                .services
                .get(name)
                .is_some_and(|service| {
                    !service.dependencies().is_empty()
                        && facts.running_services.services.get(name) != Some(service)
                });
            let waits = has_new_secret
                || change.joins(member)
                || (change.force_recreated.contains(name) || may_be_old) && !is_renewed;
            if !matches!(workload.kind, Kind::Scheduled(_))
                && (waits || is_other || !facts.is_as_described(name))
            {
                stale
                    .entry(host.to_owned())
                    .or_default()
                    .insert(name.to_owned());
            } else if facts.is_unfinished {
                done.insert(name.to_owned());
            }
        }
        (stale, done)
    }

    /// The hosts whose settings place members otherwise than today's. They need the new ones even if none of their files change, or a
    /// later rollout would find a move in them.
    fn with_outdated_placement<'o>(
        &self,
        observed: &'o Observed,
    ) -> impl Iterator<Item = &'o str> + use<'o> {
        let (plan, now) = (self.plan, &self.compiled.record);
        let mut outdated = observed.settings();
        outdated.retain(|settings| {
            let before = Record::parse(settings);
            let mut stores = plan
                .workloads
                .iter()
                .filter(|group| !group.volumes.is_empty());
            stores.any(|group| before.member_count(group) > now.member_count(group))
                || !relocations(plan, &before, now).is_empty()
                || !former_hosts::find(plan, now, &observed.hosts, [*settings]).is_empty()
        });
        let hosts = observed
            .hosts
            .iter()
            .filter(move |(_, facts)| facts.settings.iter().any(|text| outdated.contains(text)));
        hosts.map(|(host, _)| host.as_str())
    }

    /// The members that an interrupted rollout has started although their files do not say so: at a first start, or by force. Their
    /// components get a turn, so that they are checked.
    fn previously_started<'p>(
        &'p self,
        hosts: &FactsByHost<'_>,
        stale: &StaleMembers,
        batches: &mut Vec<UpdateStep<'p>>,
    ) -> BTreeSet<String> {
        let left = self.plan.members().filter(|(workload, member)| {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let was_started = hosts.get(host).is_some_and(|facts| {
                facts.marks.contains("first") || facts.recreated_members.contains(name)
            });
            let starts = stale.get(host).is_some_and(|stale| stale.contains(name));
            was_started && !starts && !matches!(workload.kind, Kind::Scheduled(_))
        });
        let (components, members): (BTreeSet<&Name>, _) = left
            .map(|(group, one)| (&group.component, one.name.to_string()))
            .unzip();
        let position = |component: &Name| {
            self.plan
                .order
                .iter()
                .position(|turn| &turn.component == component)
        };
        for component in components {
            if !batches
                .iter()
                .any(|turn| turn.is(Update::Restart, component))
            {
                let is_later =
                    |turn: &UpdateStep<'_>| position(turn.component) > position(component);
                let at = batches.iter().position(is_later).unwrap_or(batches.len());
                batches.insert(at, UpdateStep::new(component, Update::Restart));
            }
        }
        members
    }
}

/// Members that have already taken the places of others are only awaited, in the start of their component. To restart them first
/// would need a healthy component, whose missing members only that start brings back.
fn skip_finished_exchanges(change: &mut Change<'_>, done: &BTreeSet<String>) {
    let mut awaited = BTreeSet::new();
    let batches = &mut change.work.batches;
    for batch in batches
        .iter_mut()
        .filter(|batch| batch.update == Update::Exchange)
    {
        let finished = batch.hosts.extract_if(.., |(_, members)| {
            members.iter().all(|member| done.contains(member))
        });
        for (_, members) in finished {
            change.resumed.extend(members);
            awaited.insert(batch.component);
        }
    }
    start_after_exchange(batches, |name| awaited.contains(name));
    batches.retain(|batch| batch.update != Update::Exchange || !batch.hosts.is_empty());
}

/// Adds the set-up of hosts whose systems have drifted.
fn repair_systems(hosts: &FactsByHost<'_>, change: &mut Change<'_>) {
    let planned = change.hosts_to_set_up();
    let drifted = hosts.iter().filter(|(host, facts)| {
        (!facts.drift.is_empty() || facts.marks.contains("pending")) && !planned.contains(**host)
    });
    let hosts = Vec::from_iter(drifted.map(|(host, _)| (*host).to_owned()));
    if !hosts.is_empty() {
        change.affected_hosts.extend(hosts.iter().cloned());
        let set_up = SetUp {
            hosts,
            has_firewall: true,
        };
        change.work.set_ups.insert(0, set_up);
    }
}

/// Gives a component with new members a restart, in which they join, even if all of them take the places of others.
pub(super) fn start_after_exchange(
    batches: &mut Vec<UpdateStep<'_>>,
    has_new: impl Fn(&Name) -> bool,
) {
    for at in (0..batches.len()).rev() {
        let component = batches[at].component;
        if batches[at].update == Update::Exchange
            && has_new(component)
            && !batches
                .iter()
                .any(|batch| batch.is(Update::Restart, component))
        {
            batches.insert(at + 1, UpdateStep::new(component, Update::Restart));
        }
    }
}
