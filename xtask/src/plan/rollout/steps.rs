//! The stages of a rollout on hosts with Compose.
//!
//! In: the order of a change, and what the hosts have. Out: stages. Nothing is run here.

mod first_start;
mod images;
mod issued;
mod migrations;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Workload};
use lurus_spec::record::{NAME, Record};
use lurus_spec::targets::hosts::Hosts;

pub(crate) use self::issued::share_certificates;
use super::departures::group_of;
use super::lists::ListChange;
use super::membership;
use super::turnover::Arrival;
use crate::backend::checks::When;
use crate::backend::drain;
use crate::backend::runtime::{ANY, OnHosts, keeps_up, ready, serves, set_up};
use crate::changes::Action;
use crate::changes::relocated::is_rebuilt;
use crate::observe::alerts::Alerts;
use crate::observe::facts::HostFacts;
use crate::observe::missed::can_be_checked;
use crate::plan::migration::Migrations;
use crate::plan::restart::RollingRestart;
use crate::step::{self, Instance, Reason, Restart, Stage, Step, Subject};
use crate::system::images::SavedImages;

/// What is known about a cluster before its hosts change.
#[derive(Debug)]
pub(crate) struct Known<'t> {
    /// The primaries and leaders.
    pub(crate) leaders: BTreeSet<String>,
    /// The members that are recreated although their containers are as described.
    pub(crate) forced: BTreeSet<String>,
    /// Images that hosts get from files.
    pub(crate) images: &'t SavedImages,
    pub(crate) alerts: Option<Alerts>,
    /// The instances that run without serving.
    pub(crate) unready: BTreeSet<String>,
    /// What is done once the hosts are ready for the change, before any of them installs its files.
    pub(crate) vacate: Vec<Stage>,
    /// The copies of volumes, each with the component before whose start it is made.
    pub(crate) copies: Vec<(Name, Stage)>,
    /// By component.
    pub(crate) arrivals: BTreeMap<Name, Arrival>,
    pub(crate) lists: &'t [ListChange<'t>],
    /// What is done after that, before the first member changes.
    pub(crate) first: Vec<Stage>,
    /// What takes the lead from the leaving members of a component. A rolling restart may have given it to them.
    pub(crate) switchovers: BTreeMap<Name, Stage>,
    /// The settings that the hosts were described with.
    pub(crate) before: Record,
    /// Members that an interrupted rollout has started, and may not have seen ready.
    pub(crate) resumed: BTreeSet<String>,
    /// Members that have lost their data, in a group that runs.
    pub(crate) blank: BTreeSet<String>,
    /// The hosts that are left out because they are down.
    pub(crate) without: &'t [String],
    /// The hosts that leave, and answer.
    pub(crate) former: Vec<String>,
    /// What the set-up of each host touches that is not Lurus's, or repairs.
    pub(crate) notes: BTreeMap<String, Vec<String>>,
    /// How many seconds an instance may take to pass its readiness check.
    pub(crate) patience: Option<u64>,
    /// Whether the operator accepts an outage.
    pub(crate) anyway: bool,
    /// Whether the operator leaves the migrations out.
    pub(crate) skips_migrations: bool,
    /// By host, the lines that verify renewed certificates.
    pub(crate) verifications: BTreeMap<String, Vec<String>>,
}

/// The hosts, by name.
pub(crate) type FactsByHost<'t> = BTreeMap<&'t str, &'t HostFacts>;

/// Builds the stages.
struct Builder<'p, 't> {
    plan: &'p Plan,
    hosts: &'t FactsByHost<'t>,
    known: &'t Known<'t>,
    stages: Vec<Stage>,
    runtime: OnHosts<'p>,
    /// The members that restart, by host.
    started: BTreeMap<String, Vec<String>>,
    /// Components whose settings change first: until all members have them, only a part of their check holds.
    unsettled: BTreeSet<Name>,
    /// Whether hosts that had no Docker have their images.
    has_images: bool,
    /// Whether a member that ran has been replaced. Until then, a new alert has another cause.
    has_replaced: bool,
    migrations: Migrations<'p>,
    /// The number of stages that change nothing yet.
    prepared: usize,
    /// The instances that get a new version.
    released: Vec<Restart<'p>>,
}

/// The stages that do this on these hosts. All of `hosts` get their files, even those that no action is about.
pub(crate) fn stages(
    plan: &Plan,
    hosts: &FactsByHost<'_>,
    actions: &[Action<'_>],
    known: &Known<'_>,
) -> Vec<Stage> {
    let mut builder = Builder {
        plan,
        hosts,
        known,
        stages: Vec::new(),
        runtime: OnHosts::new(plan, known.patience).without(known.without),
        started: BTreeMap::new(),
        unsettled: actions
            .iter()
            .filter_map(|action| match action {
                Action::Configure(component, _) => Some((*component).clone()),
                Action::Start(..)
                | Action::OpenFirewall(_)
                | Action::System { .. }
                | Action::Move(_)
                | Action::Reload(..)
                | Action::Exchange(..)
                | Action::CloseFirewall(_) => None,
            })
            .collect(),
        has_images: false,
        has_replaced: false,
        migrations: migrations::due(plan, actions, known),
        prepared: 0,
        released: Vec::new(),
    };
    builder.runtime.unready.clone_from(&known.unready);
    builder.prepare(actions);
    let mut vacate = Some(&known.vacate).filter(|stages| !stages.iter().all(Stage::is_empty));
    let arrivals = known.arrivals.iter();
    let mut releases = BTreeMap::from_iter(arrivals.map(|(name, own)| (name, &own.before_start)));
    let mut copies = known.copies.clone();
    builder.prepared = builder.stages.len();
    let mut first = Some(&known.first).filter(|first| !first.is_empty());
    let is_first_start = builder.is_first_start();
    if is_first_start {
        // No load balancer has anything drained, so none is told.
        let all = Vec::from_iter(hosts.keys().map(ToString::to_string));
        builder.runtime = builder.runtime.without(&all);
    }
    let is_joint = |action: &Action<'_>| is_first_start && matches!(action, Action::Start(..));
    let mut begun = BTreeSet::new();
    for group in actions.chunk_by(|one, next| is_joint(one) && is_joint(next)) {
        let action = &group[0];
        if let Some(vacate) = vacate.take_if(|_| action.component().is_some()) {
            // Whatever can fail on a new host comes before an old one stops.
            builder.images(actions, false);
            builder.has_images = true;
            builder.stages.extend(vacate.iter().cloned());
        }
        if let Some(first) = first.take_if(|_| action.component().is_some()) {
            // The files say to whoever goes on after an interruption that this has begun.
            let take = hosts
                .keys()
                .filter_map(|host| builder.runtime.install(host))
                .collect();
            builder.alone(step::Action::InstallAllFiles, take);
            builder.stages.extend(first.iter().cloned());
        }
        if matches!(action, Action::Start(..) | Action::Exchange(..)) && !builder.has_images {
            builder.images(actions, false);
            builder.has_images = true;
        }
        if group.len() > 1 {
            builder.start_together(group);
            continue;
        }
        if let Action::Start(component, ..) | Action::Exchange(component, ..) = action {
            let due = copies.extract_if(.., |(owner, _)| owner == *component);
            builder.stages.extend(due.map(|(_, stage)| stage));
            builder
                .stages
                .extend(releases.remove(component).into_iter().flatten().cloned());
            builder.migrate(component);
        }
        if let Some(component) = action.component().filter(|own| begun.insert(*own)) {
            builder.seed_certificates(component);
        }
        builder.action(action);
    }
    builder.stages.extend(vacate.into_iter().flatten().cloned());
    builder.end(actions);
    let stages = builder.stages.into_iter();
    stages.filter(|stage| !stage.is_empty()).collect()
}

impl<'p> Builder<'p, '_> {
    /// Whatever can fail while nothing has changed: files and images.
    fn prepare(&mut self, actions: &[Action<'_>]) {
        let send = self.hosts.iter().map(|(host, facts)| {
            // The next rollout has to know what the hosts were described as.
            let mut lines = vec![Hosts::send(self.plan, host, NAME)];
            if facts.has_engine {
                lines.push(Hosts::roll(self.plan, host, "judge"));
            }
            Step::new(step::Action::SendFiles(host.to_string()), lines)
        });
        let mut send = Stage::of(send.collect());
        let moving = self
            .hosts
            .iter()
            .filter(|(_, facts)| !facts.elsewhere.is_empty());
        let folder = Hosts::folder(self.plan);
        send.notes.extend(moving.map(|(host, _)| {
            format!("{host}: the files move to {folder}, so its members restart; volumes stay, and the old copies are deleted at the end")
        }));
        self.stages.push(send);
        self.images(actions, true);
        // Where a member does not run yet, the system may lack what its program looks for.
        let changed: BTreeSet<&Name> = actions.iter().filter_map(Action::component).collect();
        let tried = self.plan.members().filter_map(|(workload, member)| {
            let (name, facts) = (&member.name, self.hosts.get(member.host.as_str())?);
            let is_meant = changed.contains(&workload.component) && facts.runs(name.as_str());
            Some(Step::new(
                step::Action::Validate(name.to_string()),
                vec![Hosts::tries(self.plan, workload, member).filter(|_| is_meant)?],
            ))
        });
        let tried = tried.collect();
        self.stages.push(Stage::of(tried));
    }

    fn member(&self, name: &str) -> Option<(&'p Workload, &'p Member)> {
        let mut members = self.plan.members();
        members.find(|(_, member)| member.name.as_str() == name)
    }

    fn action(&mut self, action: &Action<'_>) {
        match action {
            Action::OpenFirewall(hosts) => {
                let steps = hosts.iter().map(|host| {
                    Step::new(
                        step::Action::OpenFirewall(host.clone()),
                        vec![Hosts::let_in(self.plan, host)],
                    )
                });
                let steps = steps.collect();
                self.stages.push(Stage::of(steps));
            }
            Action::System { hosts, filter } => self.systems(hosts, *filter),
            Action::Start(component, round, _) => self.start(component, &round.hosts),
            Action::Reload(component, lines) => {
                let hosts = self.hosts.keys();
                let mut all: Vec<String> = hosts
                    .filter_map(|host| self.runtime.install(host))
                    .collect();
                all.extend(lines.iter().cloned());
                self.alone(step::Action::Reload(component.to_string()), all);
            }
            Action::Configure(component, lines) => {
                let mut stage = Stage::alone(
                    step::Action::Configure(component.to_string()),
                    lines.clone(),
                );
                let mut started = self
                    .started
                    .values()
                    .flatten()
                    .filter_map(|name| self.member(name));
                if started.any(|(workload, _)| workload.component == **component) {
                    let again = format!(
                        "members that still use the old value restart once more; if a limit falls, so does the primary of {component}, and its clients fail for some seconds"
                    );
                    stage.notes.push(again);
                }
                self.stages.push(stage);
            }
            Action::Exchange(component, round, _) => {
                for (host, members) in &round.hosts {
                    let mut members = self.restarts(host, members, Reason::Replacement);
                    self.join_lists(&mut members);
                    self.restart(component, &members);
                    let orphans = self.orphans(host);
                    if let Some(step) = self
                        .stages
                        .last_mut()
                        .and_then(|stage| stage.steps.first_mut())
                        && let step::Action::Restart(_, _, replaced) = &mut step.action
                    {
                        *replaced = orphans;
                    }
                }
                self.has_replaced = true;
                if !self.known.arrivals.contains_key(*component) {
                    self.check(component, false);
                }
            }
            Action::CloseFirewall(hosts) => self.systems(hosts, true),
            // A rollout is refused before.
            Action::Move(_) => {}
        }
    }

    /// Sets up the systems of hosts: one at a time, unless nothing runs there yet.
    fn systems(&mut self, hosts: &[String], filter: bool) {
        let mut fresh = Stage::default();
        for host in hosts {
            let mut lines = match filter {
                true => vec![
                    Hosts::roll(self.plan, host, "set-up"),
                    Hosts::confirm(self.plan, host),
                ],
                false => vec![Hosts::roll(self.plan, host, "set-up old-filter")],
            };
            lines.extend(Hosts::name_hosts(self.plan, host));
            let mut stage = Stage::alone(step::Action::SetUp(host.clone()), lines);
            let notes = self.known.notes.get(host).into_iter().flatten();
            stage.notes = notes.map(|note| format!("{host}: {note}")).collect();
            let facts = self.hosts.get(host.as_str());
            if facts.is_none_or(|facts| facts.containers.is_empty()) {
                fresh.steps.extend(stage.steps);
                fresh.notes.extend(stage.notes);
            } else {
                self.stages.push(stage);
            }
        }
        self.stages.push(fresh);
    }

    /// Restarts members. Those that a running group has to admit start one at a time, before all others.
    fn start(&mut self, component: &Name, hosts: &[(String, Vec<String>)]) {
        let hosts: Vec<Vec<Restart<'p>>> = hosts
            .iter()
            .map(|(host, members)| self.restarts(host, members, Reason::Changed))
            .collect();
        let is_running = hosts.iter().flatten().any(|one| one.is_running);
        self.resume(component);
        let mut others = Vec::new();
        let (mut joining, mut hosts): (Vec<_>, Vec<_>) = hosts
            .into_iter()
            .partition(|members| members.iter().any(|one| self.list_of(one).is_some()));
        joining.sort_by_key(|members| members[0].member.index);
        if !joining.is_empty() {
            // A store admits nobody while one of its voters is down.
            let down = hosts.extract_if(.., |members| members.iter().all(|one| !one.is_running));
            self.restart(component, &Vec::from_iter(down.flatten()));
        }
        for mut members in joining {
            self.join_lists(&mut members);
            self.restart(component, &members);
        }
        for members in hosts {
            let joins = self.joins(&members);
            if joins.is_empty() {
                others.extend(members);
                continue;
            }
            let install = self.runtime.install(members[0].host());
            let new = members
                .iter()
                .map(|one| Subject::of(one.workload, one.member));
            let action = step::Action::Admit(new.collect(), component.to_string());
            self.alone(action, install.into_iter().chain(joins).collect());
            self.restart(component, &members);
        }
        let arrival = self.known.arrivals.get(component);
        if let Some(arrival) = arrival {
            // A task may be what lets the new members in.
            for one in &mut others {
                one.is_running &= one.workload.kind == Kind::Service;
            }
            let down = Vec::from_iter(others.extract_if(.., |one| !one.is_running));
            self.restart(component, &down);
            self.stages.extend(arrival.after_start.iter().cloned());
        }
        self.has_replaced |= is_running;
        self.restart(component, &others);
        self.stages
            .extend(self.known.switchovers.get(component).cloned());
        self.check(component, false);
        self.stages
            .extend(arrival.into_iter().flat_map(|own| own.when_healthy.clone()));
    }

    /// The list that a member has to join.
    fn list_of(&self, one: &Restart<'_>) -> Option<&ListChange<'_>> {
        self.known
            .lists
            .iter()
            .find(|list| list.joining.contains(&one.member))
    }

    /// Lets members of one host join their stores. They then only have to become ready.
    fn join_lists(&mut self, members: &mut [Restart<'p>]) {
        for one in members {
            if let Some(mut step) = self.list_of(one).and_then(|list| list.join(one.member)) {
                step.lines.splice(..0, self.runtime.install(one.host()));
                self.stages.push(step.alone());
                one.is_running = false;
                if one.reason == Reason::Forced {
                    one.reason = Reason::Changed;
                }
            }
        }
    }

    /// These members of a host, each with the reason for its restart.
    fn restarts(&self, host: &str, members: &[String], reason: Reason) -> Vec<Restart<'p>> {
        let facts = self.hosts.get(host);
        let restarts = members.iter().filter_map(|name| {
            let (workload, member) = self.member(name)?;
            let exists = facts.is_some_and(|facts| facts.has_container(name));
            let is_forced = (exists && self.known.forced.contains(name))
                || facts.is_some_and(|facts| facts.has_replaced_image(name));
            // Broken instances go first, so that the healthy ones serve meanwhile.
            let mut broken = facts.into_iter().flat_map(|facts| facts.broken());
            let is_down = workload.connections.is_some()
                && broken.any(|(made, _)| made.container.service == *name);
            Some(Restart {
                workload,
                member,
                reason: if is_forced { Reason::Forced } else { reason },
                is_running: !is_down && facts.is_some_and(|facts| facts.runs(name)),
            })
        });
        restarts.collect()
    }

    fn restart(&mut self, component: &Name, members: &[Restart<'p>]) {
        let mut rolling = self.rolling(component, false);
        // No other replica may stop while one is still cloning or catching up.
        let starts_replica = members.iter().any(|one| {
            !one.is_running
                && one.workload.switchover.is_some()
                && is_rebuilt(self.plan, one.workload)
        });
        let mut resumed = self
            .known
            .resumed
            .iter()
            .filter_map(|name| self.member(name));
        let was_standalone = members.iter().any(|one| {
            membership::becomes_a_cluster(
                self.plan,
                one.workload,
                self.known.before.members_of(one.workload),
            )
        });
        rolling.is_resumed = starts_replica
            || !was_standalone && resumed.any(|(group, _)| group.component == *component);
        let stages = rolling.stages(members);
        self.stages.extend(stages);
        self.released
            .extend(members.iter().filter(|one| one.is_release()));
        for one in members
            .iter()
            .filter(|one| !matches!(one.workload.kind, Kind::Scheduled(_)))
        {
            let started = self.started.entry(one.host().to_owned()).or_default();
            started.push(one.name().to_owned());
        }
    }

    /// The safeguards for a component. One that watches others can pass its check only at the end.
    fn rolling<'a>(&'a self, component: &'a Name, is_end: bool) -> RollingRestart<'a> {
        let mut order = self.plan.order.iter();
        let watches = order.any(|turn| &turn.component == component && turn.watches);
        let is_checked =
            watches == is_end && can_be_checked(self.plan, self.known.without, component);
        let mut containers = self.hosts.values().flat_map(|facts| &facts.containers);
        let older_members = containers.any(|own| {
            let group = self.member(&own.container.service).map(|(group, _)| group);
            group.is_some_and(|group| {
                &group.component == component && group.image.to_string() != own.image
            })
        });
        RollingRestart {
            runtime: &self.runtime,
            component,
            leaders: &self.known.leaders,
            check: is_checked.then(|| When {
                older_members,
                settings_pending: self.unsettled.contains(component),
            }),
            alerts: self
                .known
                .alerts
                .as_ref()
                .filter(|_| is_checked && self.has_replaced),
            is_resumed: false,
            anyway: self.known.anyway,
        }
    }

    /// Waits for the members that an interrupted rollout has started: one that was never ready would else be passed over.
    fn resume(&mut self, component: &Name) {
        let resumed = self.plan.members().filter(|(workload, member)| {
            // A scheduled task has no container between its runs.
            let has_container = !matches!(workload.kind, Kind::Scheduled(_));
            &workload.component == component
                && has_container
                && self.known.resumed.contains(member.name.as_str())
        });
        let steps = resumed.map(|(workload, member)| {
            let (name, host) = (member.name.as_str(), member.host.as_str());
            let serves = serves(self.plan, workload, member, self.known.patience);
            let serves =
                serves.or_else(|| keeps_up(self.plan, workload, member, self.known.patience));
            let instance = (workload, member);
            let set_up = set_up(&Hosts, self.plan, host, instance, self.known.patience);
            let ready = ready(self.plan, host, &[name], ANY);
            let waits = [serves, set_up, ready].into_iter().flatten();
            let put_back = drain::put_back(&Hosts, self.plan, &[member], self.known.without);
            Step::new(
                step::Action::Resume(Subject::of(workload, member)),
                waits.chain(put_back).collect(),
            )
        });
        let steps: Vec<Step> = steps.collect();
        self.stages.push(Stage::of(steps));
    }

    /// The lines that let members of a host into a group which ran without them. One that has a container has joined, and may have data.
    fn joins(&self, members: &[Restart<'_>]) -> Vec<String> {
        if members.iter().any(|one| one.is_running) {
            return Vec::new();
        }
        let new = members.iter().filter(|one| {
            let facts = self.hosts.get(one.host());
            let has_list = self
                .known
                .lists
                .iter()
                .any(|list| list.group.name == one.workload.name);
            !has_list && !facts.is_some_and(|facts| facts.has_container(one.name()))
        });
        let joins = new.filter_map(
            |&Restart {
                 workload, member, ..
             }| {
                let before = self.known.before.members_of(workload);
                let is_new = before > 0 && usize::try_from(member.index).ok()? > before;
                let joining = match is_new {
                    true => self.plan.contract(workload).admit.get(&member.name),
                    false => self
                        .plan
                        .contract(workload)
                        .readmit
                        .get(&member.name)
                        .filter(|_| self.known.blank.contains(member.name.as_str())),
                };
                membership::joins(self.plan, member, joining?)
            },
        );
        joins.flatten().collect()
    }

    /// Waits for the component's own check.
    fn check(&mut self, component: &Name, is_end: bool) {
        let healthy = self.rolling(component, is_end).healthy();
        self.stages.push(healthy);
    }

    fn alone(&mut self, action: step::Action, lines: Vec<String>) {
        self.stages.push(Stage::alone(action, lines));
    }

    /// What `--remove-orphans` does on a host to members without data. Those with data have stages of their own before it.
    fn orphans(&self, host: &str) -> Vec<Subject> {
        let containers = self
            .hosts
            .get(host)
            .into_iter()
            .flat_map(|facts| &facts.containers);
        let orphans = containers.filter_map(|made| {
            let to = Instance::new(&made.container.service, host);
            let group = group_of(self.plan, &to.member, host)?;
            let is_described = group
                .members
                .iter()
                .any(|one| one.host.as_str() == host && one.name.as_str() == to.member);
            (!is_described && group.volumes.is_empty()).then(|| Subject::new(group, to))
        });
        orphans.collect()
    }

    /// Removes what is not described any more, and forgets the older files.
    fn end(&mut self, actions: &[Action<'_>]) {
        let started: BTreeSet<&Name> = actions
            .iter()
            .filter_map(|action| match action {
                Action::Start(component, ..) => Some(*component),
                Action::OpenFirewall(_)
                | Action::System { .. }
                | Action::Move(_)
                | Action::Configure(..)
                | Action::Reload(..)
                | Action::Exchange(..)
                | Action::CloseFirewall(_) => None,
            })
            .collect();
        self.order_certificates(|component| started.contains(component));
        for component in std::mem::take(&mut self.unsettled) {
            self.check(&component, false);
        }
        let checks = started
            .into_iter()
            .map(|own| self.rolling(own, true).healthy());
        let checks = checks.filter(|stage| !stage.is_empty());
        let checks = Stage::of(checks.flat_map(|stage| stage.steps).collect());
        self.stages.push(checks);
        // The last moment at which the hosts have the former files.
        for own in self
            .released
            .chunk_by(|one, next| one.workload.component == next.workload.component)
        {
            let stage = self
                .rolling(&own[0].workload.component, false)
                .no_crashes(own, false);
            self.stages.push(stage);
        }
        let hosts = self.hosts;
        let steps = hosts.iter().map(|(host, facts)| {
            let mut lines = Vec::from_iter(self.runtime.install(host));
            let is_left = |name: &str| {
                self.plan.members().all(|(_, member)| {
                    member.name.as_str() != name || member.host.as_str() != *host
                })
            };
            if facts
                .containers
                .iter()
                .any(|made| is_left(&made.container.service))
            {
                lines.push(Hosts::rest(self.plan, host));
            }
            // Docker may not know yet what their own checks have said.
            let started = self.started.get(*host).into_iter().flatten();
            let started: Vec<&str> = started.map(String::as_str).collect();
            lines.extend(ready(self.plan, host, &started, ANY));
            // Before `done`, so that the next rollout repeats a renewal that failed.
            lines.extend(
                self.known
                    .verifications
                    .get(*host)
                    .into_iter()
                    .flatten()
                    .cloned(),
            );
            lines.push(Hosts::roll(self.plan, host, "done"));
            Step::new(
                step::Action::Finish(host.to_string(), self.orphans(host)),
                lines,
            )
        });
        let steps = steps.collect();
        self.stages.push(Stage::of(steps));
    }
}
