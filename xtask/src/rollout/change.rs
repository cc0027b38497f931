//! What has to be done on the hosts of a cluster.
//!
//! In: the hosts as they answered, and how today's files differ from theirs. Out: stages, or why a person has to do it.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::TreePath;
use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Cost, Kind, Member, Platform as _, Steps};
use lurus_spec::record::{NAME, Record};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::compose::ComposeFile;
use lurus_spec::targets::hosts::Hosts;

use super::facts::HostFacts;
use super::steps::{FactsByHost, Known, stages};
use super::{Options, Rollout, certificates, membership, namesakes, outage, refuse};
use crate::changes::danger::dangers;
use crate::changes::{
    Action, Round, Stale, Turn, by_hand, by_program, compose_files, forced_restarts, order,
};
use crate::deploy::answer::Answer;
use crate::deploy::drain;
use crate::deploy::runtime::serves;
use crate::deploy::stage::Stage;
use crate::deploy::watch::{Alerts, leaders};
use crate::outcome::Failure;
use crate::sync::Comparison;

impl Rollout<'_> {
    /// The stages that bring these hosts to today's files; none if they run with them.
    pub(super) fn change_hosts(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<Vec<Stage>, Failure> {
        let comparison = self.compare(hosts)?;
        let by_name = hosts.iter().map(|(host, facts)| (host.as_str(), facts));
        // Whatever else has changed had a pass of its own, and the order of this one needs no person.
        let is_only_encryption = self.pass.moves() && options.consent.plan.is_none();
        let mut stages = self.stages(
            &by_name.collect(),
            &comparison,
            options.anyway || is_only_encryption,
        )?;
        stages.extend(self.left(hosts));
        Ok(stages)
    }

    fn stages(
        &self,
        hosts: &FactsByHost<'_>,
        comparison: &Comparison,
        anyway: bool,
    ) -> Result<Vec<Stage>, Failure> {
        let tree = self.description.tree();
        let lost = dangers(self.description, &tree, comparison, &[]);
        if !lost.is_empty() {
            self.workspace
                .draw(&lost.into_iter().map(|(_, finding)| finding).collect());
            return Err(Failure::Machine(
                "the hosts have data that the new files would lose, so this change is only made by hand: `cargo xtask diff --base` with the commit that they run shows its steps".to_owned(),
            ));
        }
        let compose = compose_files(self.description, &tree, comparison);
        let place = format!("{}/{}/", self.compiled.name, Hosts.name());
        let by_hand = by_hand(self.description, &compose, comparison, &place);
        if !by_hand.is_empty() && !anyway {
            let steps: Vec<String> = by_hand.into_iter().collect();
            return Err(Failure::Machine(format!(
                "nothing was changed, because some steps are manual:\n  {}\nthe runbook has them; add `--anyway` for all others",
                steps.join("\n  ")
            )));
        }
        let steps = by_program(comparison, &place);
        let forced = steps
            .iter()
            .filter(|(_, steps)| steps.iter().any(|steps| steps.renews));
        let mut forced: BTreeSet<&str> = forced.map(|(member, _)| member.as_str()).collect();
        forced.extend(forced_restarts(
            self.compiled,
            self.plan,
            &compose,
            comparison,
        ));
        let blank = self
            .plan
            .members()
            .filter(|(group, one)| outage::is_blank(hosts, group, one));
        let (healing, blank): (BTreeSet<&Name>, BTreeSet<String>) = blank
            .map(|(group, one)| (&group.component, one.name.to_string()))
            .unzip();
        for (workload, member) in self.plan.members() {
            let (name, facts) = (member.name.as_str(), hosts.get(member.host.as_str()));
            // The tasks of a component give a blank member its place again.
            let heals =
                healing.contains(&workload.component) && matches!(workload.kind, Kind::Task { .. });
            if heals || facts.is_some_and(|facts| facts.elsewhere.contains(name)) {
                forced.insert(name);
            }
        }
        let mut reloads: BTreeMap<&Name, Vec<String>> = BTreeMap::new();
        let mut renewing: BTreeSet<&str> = BTreeSet::new();
        let unfinished = hosts.iter().filter(|(_, facts)| facts.is_unfinished);
        let described = unfinished.filter_map(|(host, _)| {
            let path = TreePath::new(&format!("{place}{host}/docker-compose.yml")).ok()?;
            Some((*host, ComposeFile::read(&tree.get(&path)?.text).ok()?))
        });
        let described: BTreeMap<&str, ComposeFile> = described.collect();
        let new_secrets = self.with_new_secrets(hosts)?;
        let mut stale = Stale::new();
        let mut done: BTreeSet<&str> = BTreeSet::new();
        for (workload, member) in self.plan.members() {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let Some(facts) = hosts.get(host) else {
                continue;
            };
            let renewals = certificates::renewals(&self.folder(host), facts, workload, member);
            for cost in renewals.into_iter().filter(|_| facts.runs(name)) {
                renewing.insert(host);
                if let Cost::Reload(how) = &cost {
                    let lines = reloads.entry(&workload.component).or_default();
                    lines.extend(Hosts.reload(self.plan, member, how));
                } else if cost != Cost::Nothing {
                    forced.insert(name);
                }
            }
            // The rollout that was interrupted may have been to other files.
            let is_other = facts.is_unfinished
                && described.get(host).and_then(|file| file.services.get(name))
                    != facts.described.services.get(name);
            let has_new_secret = new_secrets.contains_key(name);
            renewing.extend(has_new_secret.then_some(host));
            let waits = has_new_secret || (forced.contains(name) && !facts.renewed.contains(name));
            let is_scheduled = matches!(workload.kind, Kind::Scheduled(_));
            if !is_scheduled && (waits || is_other || !facts.is_as_described(name)) {
                let stale = stale.entry(host.to_owned()).or_default();
                stale.insert(name.to_owned());
            } else if facts.is_unfinished {
                done.insert(name);
            }
        }
        let mut turns = order(self.compiled, self.plan, &compose, comparison, &stale);
        if turns
            .iter()
            .any(|turn| matches!(turn.action, Action::Move(_)))
        {
            return Err(Failure::Machine(format!(
                "hosts get other addresses, which their members remember: follow \"Change host addresses\" in the runbook, generated/{}/README.md",
                self.plan.folder
            )));
        }
        let (mut resumed, mut restarted) = (BTreeSet::new(), BTreeSet::new());
        for turn in &mut turns {
            if let Action::Start(_, round, _) = &mut turn.action {
                for (host, members) in &mut round.hosts {
                    resumed.extend(members.extract_if(.., |member| done.contains(member.as_str())));
                    let facts = hosts.get(host.as_str());
                    let running = members
                        .iter()
                        .filter(|name| facts.is_some_and(|facts| facts.runs(name)));
                    restarted.extend(running.cloned());
                }
                round.hosts.retain(|(_, members)| !members.is_empty());
            }
        }
        if !anyway {
            let restarted = restarted.iter().map(String::as_str).collect();
            refuse(outage::too_risky(self.plan, self.without, &restarted))?;
        }
        let changed = comparison.diffs.iter().filter_map(|diff| {
            let path = diff.path.as_str().strip_prefix(&place)?;
            Some(path.split_once('/')?.0)
        });
        let mut changed: BTreeSet<&str> = changed.collect();
        changed.extend(namesakes::with_outdated_placement(
            self.plan,
            &self.compiled.record,
            hosts,
        ));
        let concerned = hosts.iter().filter(|(host, facts)| {
            changed.contains(*host)
                || renewing.contains(*host)
                || stale.contains_key(**host)
                || facts.was_interrupted()
                || !facts.drift.is_empty()
        });
        let concerned: FactsByHost<'_> = concerned.map(|(host, facts)| (*host, *facts)).collect();
        let put_back = self.put_back(hosts);
        if concerned.is_empty() {
            return Ok(put_back.into_iter().collect());
        }
        let before = comparison.before(&format!("{}/{NAME}", self.compiled.name));
        let before = Record::parse(&before.unwrap_or_default());
        let mut first = membership::leaves(&Hosts, self.plan, |group| before.members_of(group));
        let mut servers = self
            .plan
            .members()
            .filter(|(group, _)| group.kind == Kind::Service);
        let only_shrinks = !first.is_empty() && servers.all(|(_, one)| runs(hosts, one));
        let switchovers =
            membership::switchovers(self.plan, &before, |line| Answer::to(self.shell, line));
        first.splice(..0, switchovers.values().cloned());
        first.push(self.pass.orders(&Hosts, self.plan));
        first.retain(|stage| !stage.steps.is_empty());
        let leaders = self.leaders(&concerned, &turns, anyway)?;
        let mut actions: Vec<Action<'_>> = turns.into_iter().map(|turn| turn.action).collect();
        resumed.extend(self.started_before(hosts, &stale, &mut actions));
        let notes = self.repair_systems(hosts, &mut actions, anyway)?;
        let known = Known {
            verifications: certificates::verifications(self.plan, hosts, |host| self.folder(host)),
            leaders,
            resumed,
            blank,
            notes,
            without: self.without,
            patience: self.patience,
            skips_migrations: self.skips_migrations,
            anyway,
            forced: forced.into_iter().map(str::to_owned).collect(),
            images: self.images,
            alerts: Alerts::now(&Hosts, self.plan, self.shell, |_, member| {
                runs(hosts, member)
            })
            // While a host is down, its alerts begin to fire one by one.
            .filter(|_| !self.pass.turns_clients() && self.without.is_empty()),
            first,
            switchovers,
            before,
        };
        if self.pass.is_falling() {
            clients_first(&mut actions);
        }
        if only_shrinks {
            monitoring_first(self.plan, &mut actions);
        }
        // A certificate has the name of a new balancer before clients use that one.
        let reloads = reloads.into_iter();
        actions.splice(
            ..0,
            reloads.map(|(component, lines)| Action::Reload(component, lines)),
        );
        let actions = with_settings(
            actions,
            settings(self.plan, &steps, |member| runs(hosts, member)),
        );
        let mut all = vec![self.pass.questions(&Hosts, self.plan)];
        all.retain(|stage| !stage.steps.is_empty());
        // A step of encryption changes the ports on which a certificate would be verified.
        if !self.pass.moves() {
            let ask = |line: &str| self.shell.ask(line);
            all.extend(certificates::canary(
                self.plan,
                hosts,
                |host| self.folder(host),
                &ask,
            ));
        }
        all.extend(stages(self.plan, &concerned, &actions, &known));
        all.extend(put_back);
        Ok(all)
    }

    /// The stage that puts back what an interrupted command has left drained, once it is ready; `None` if nothing is.
    fn put_back(&self, hosts: &FactsByHost<'_>) -> Option<Stage> {
        let drained = drain::drained(&Hosts, self.plan, self.shell, |one| runs(hosts, one));
        let members = self.plan.members().filter(|(_, member)| {
            drained.contains(member.name.as_str()) && hosts.contains_key(member.host.as_str())
        });
        let ready = members.filter_map(|(group, one)| serves(self.plan, group, one, self.patience));
        let lines = ready.chain(drain::put_back_all(&Hosts, self.plan, self.without));
        let names: Vec<&str> = drained.iter().map(String::as_str).collect();
        let title = format!("put back what is still drained: {}", names.join(", "));
        (!drained.is_empty()).then(|| Stage::alone(title, lines.collect()))
    }

    /// The members that an interrupted rollout has started although their files do not say so: at a first start, or by force. Their
    /// components get a turn, so that they are checked.
    fn started_before<'p>(
        &'p self,
        hosts: &FactsByHost<'_>,
        stale: &Stale,
        actions: &mut Vec<Action<'p>>,
    ) -> BTreeSet<String> {
        let left = self.plan.members().filter(|(workload, member)| {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let was_started = hosts
                .get(host)
                .is_some_and(|facts| facts.marks.contains("first") || facts.renewed.contains(name));
            let starts = stale.get(host).is_some_and(|stale| stale.contains(name));
            was_started && !starts && !matches!(workload.kind, Kind::Scheduled(_))
        });
        let (components, members): (BTreeSet<&Name>, _) = left
            .map(|(group, one)| (&group.component, one.name.to_string()))
            .unzip();
        let turn = |component: &Name| {
            self.plan
                .order
                .iter()
                .position(|turn| &turn.component == component)
        };
        for component in components {
            if actions
                .iter()
                .any(|action| matches!(action, Action::Start(own, ..) if *own == component))
            {
                continue;
            }
            let is_later = |action: &Action<'_>| {
                action
                    .component()
                    .is_some_and(|other| turn(other) > turn(component))
            };
            let at = actions.iter().position(is_later).unwrap_or(actions.len());
            let round = Round {
                component: component.to_string(),
                hosts: Vec::new(),
            };
            actions.insert(at, Action::Start(component, round, false));
        }
        members
    }

    /// Adds the set-up of hosts whose systems have drifted, and returns what the operator has to know about each set-up.
    fn repair_systems(
        &self,
        hosts: &FactsByHost<'_>,
        actions: &mut Vec<Action<'_>>,
        anyway: bool,
    ) -> Result<BTreeMap<String, Vec<String>>, Failure> {
        let planned = actions.iter().flat_map(|action| match action {
            Action::System { hosts, .. } | Action::CloseFirewall(hosts) => hosts.as_slice(),
            Action::OpenFirewall(_)
            | Action::Move(_)
            | Action::Start(..)
            | Action::Configure(..)
            | Action::Reload(..)
            | Action::Exchange(..) => &[],
        });
        let planned: BTreeSet<String> = planned.cloned().collect();
        let drifted = hosts.iter().filter(|(host, facts)| {
            let needs = !facts.drift.is_empty() || facts.marks.contains("pending");
            needs && !planned.contains(**host)
        });
        let drifted: Vec<String> = drifted.map(|(host, _)| (*host).to_owned()).collect();
        let all: Vec<&str> = planned.iter().chain(&drifted).map(String::as_str).collect();
        let mut notes = self.survey(&all, anyway)?;
        for (host, facts) in hosts {
            let drift = facts
                .drift
                .iter()
                .map(|what| format!("repairs drift: {what}"));
            notes.entry((*host).to_owned()).or_default().extend(drift);
        }
        if !drifted.is_empty() {
            actions.insert(
                0,
                Action::System {
                    hosts: drifted,
                    filter: true,
                },
            );
        }
        Ok(notes)
    }

    /// Of the members that are replaced, those that others follow.
    fn leaders(
        &self,
        hosts: &FactsByHost<'_>,
        turns: &[Turn<'_>],
        anyway: bool,
    ) -> Result<BTreeSet<String>, Failure> {
        let rounds = turns.iter().filter_map(|turn| match &turn.action {
            Action::Start(_, round, _) => Some(&round.hosts),
            Action::OpenFirewall(_)
            | Action::System { .. }
            | Action::Move(_)
            | Action::Configure(..)
            | Action::Reload(..)
            | Action::Exchange(..)
            | Action::CloseFirewall(_) => None,
        });
        let started = rounds.flatten().flat_map(|(_, members)| members);
        let started: BTreeSet<&str> = started.map(String::as_str).collect();
        leaders(&Hosts, self.plan, self.shell, anyway, |_, member| {
            started.contains(member.name.as_str()) && runs(hosts, member)
        })
    }
}

pub(super) fn runs(hosts: &FactsByHost<'_>, member: &Member) -> bool {
    let facts = hosts.get(member.host.as_str());
    facts.is_some_and(|facts| facts.runs(member.name.as_str()))
}

/// Adds the commands that change settings of a whole component: before its first action, and after its last one.
fn with_settings<'p>(
    mut actions: Vec<Action<'p>>,
    settings: BTreeMap<&'p Name, [BTreeSet<String>; 2]>,
) -> Vec<Action<'p>> {
    for (component, [first, last]) in settings {
        let is_own = |action: &Action<'_>| action.component() == Some(component);
        let end = actions.iter().rposition(is_own).map(|at| at + 1);
        for (at, lines) in [(end, last), (actions.iter().position(is_own), first)] {
            if let Some(at) = at.filter(|_| !lines.is_empty()) {
                actions.insert(
                    at,
                    Action::Configure(component, lines.into_iter().collect()),
                );
            }
        }
    }
    actions
}

/// Turns the order of the components around. What is done to whole hosts keeps its place before and after them.
fn clients_first(actions: &mut [Action<'_>]) {
    for run in actions.split_mut(|action| action.component().is_none()) {
        run.reverse();
        for own in run.chunk_by_mut(|one, next| one.component() == next.component()) {
            own.reverse();
        }
    }
}

/// Lets the monitoring forget the members that have left before their alerts can stop the rollout.
fn monitoring_first(plan: &Plan, actions: &mut [Action<'_>]) {
    let watches = |name: &Name| {
        plan.order
            .iter()
            .any(|turn| turn.watches && turn.component == *name)
    };
    for run in actions.split_mut(|action| action.component().is_none()) {
        run.sort_by_key(|action| !matches!(action, Action::Reload(name, _) if watches(name)));
    }
}

/// For each component, the commands that change settings for all of its members, before these restart and after. One running member
/// gets them.
fn settings<'p>(
    plan: &'p Plan,
    steps: &BTreeMap<String, BTreeSet<Steps>>,
    runs: impl Fn(&Member) -> bool,
) -> BTreeMap<&'p Name, [BTreeSet<String>; 2]> {
    let parts: [fn(&Steps) -> Option<&String>; 2] =
        [|steps| steps.first.as_ref(), |steps| steps.last.as_ref()];
    let mut lines = BTreeMap::new();
    for (workload, member) in plan.members().filter(|(_, member)| runs(member)) {
        if let Some(own) = steps.get(member.name.as_str()) {
            lines.entry(&workload.component).or_insert_with(|| {
                parts.map(|part| {
                    let commands = own.iter().filter_map(part);
                    let lines = commands.filter_map(|how| Hosts.reload(plan, member, how));
                    lines.collect()
                })
            });
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_the_way_down_clients_change_before_their_servers() {
        let [pg, pool]: [Name; 2] = ["pg", "pool"].map(|name| name.parse().unwrap());
        let tell = |component, line: &str| Action::Reload(component, vec![line.to_owned()]);
        let filters = || {
            [
                Action::OpenFirewall(Vec::new()),
                Action::CloseFirewall(Vec::new()),
            ]
        };
        let [open, close] = filters();
        let mut actions = [
            open,
            tell(&pg, "a"),
            tell(&pg, "b"),
            tell(&pool, "c"),
            close,
        ];
        clients_first(&mut actions);
        let [open, close] = filters();
        assert_eq!(
            actions,
            [
                open,
                tell(&pool, "c"),
                tell(&pg, "a"),
                tell(&pg, "b"),
                close
            ]
        );
    }

    #[test]
    fn the_monitoring_forgets_members_before_the_others_change() {
        let compiled = lurus_spec::ir::compile(&released::clusters()[0]).unwrap();
        let [pg, prometheus]: [Name; 2] = ["pg", "prometheus"].map(|name| name.parse().unwrap());
        let reload = |component| Action::Reload(component, Vec::new());
        let mut actions = [&pg, &prometheus].map(reload);
        monitoring_first(&compiled.plans["hosts"], &mut actions);
        assert_eq!(actions, [&prometheus, &pg].map(reload));
    }

    #[test]
    fn the_last_command_of_a_setting_comes_after_all_restarts() {
        let pg: Name = "pg".parse().unwrap();
        let tell = |line: &str| Action::Reload(&pg, vec![line.to_owned()]);
        let set = |line: &str| Action::Configure(&pg, vec![line.to_owned()]);
        let lines = ["first", "last"].map(|line| [line.to_owned()].into());
        let actions = with_settings(vec![tell("a"), tell("b")], [(&pg, lines)].into());
        assert_eq!(actions, [set("first"), tell("a"), tell("b"), set("last")]);
    }

    #[test]
    fn one_running_member_gets_every_changed_setting() {
        let mut clusters = released::clusters();
        clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
        let compiled = lurus_spec::ir::compile(&clusters[0]).unwrap();
        let set = |command: &str| Steps {
            first: Some(command.to_owned()),
            ..Steps::renewed("all".into())
        };
        let steps = ["pg-1", "pg-2", "pg-3"].map(|member| {
            let steps = [set("set ttl"), set("set max_connections")];
            (member.to_owned(), BTreeSet::from(steps))
        });
        let plan = &compiled.plans[Hosts.name()];
        let runs = |member: &Member| member.name.as_str() != "pg-1";
        let lines = settings(plan, &steps.into(), runs);
        let [first, last] = &lines[&"pg".parse::<Name>().unwrap()];
        assert_eq!((first.len(), last.len()), (2, 0), "{first:?}");
        assert!(
            first.iter().all(|line| line.contains(" pg-2 ")),
            "{first:?}"
        );
    }
}
