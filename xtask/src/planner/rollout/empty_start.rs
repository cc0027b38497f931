//! A store that has lost all its copies starts empty, and is then restored. Its services stay stopped in between.
//!
//! The rollout starts only what the restore needs, and stays unfinished. A guard on the hosts refuses to finish it before the restore.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::automation::{Effect, Values};
use lurus_spec::plan::{Kind, Member, MemberAction, Plan, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::{Planner, RolloutExtent};
use crate::backend::runtime::restart_time;
use crate::observe::hosts::Observed;
use crate::observe::journal::{ENDED_FILE, Journal, Journals};
use crate::step::{Action, Stage, Step, Subject};
use crate::system::target::On;

pub(super) struct EmptyStart<'p> {
    store: Name,
    /// The component with its backups.
    backup_component: &'p Name,
    clients: Vec<(&'p Workload, &'p Member)>,
    guard: Journal,
    /// The lines that leave the guard on the hosts.
    guard_commands: Vec<String>,
}

impl<'p> Planner<'p> {
    /// Those of this rollout, and those of an earlier one that still wait for their restores.
    pub(super) fn empty_starts(&self, observed: &Observed) -> Vec<EmptyStart<'p>> {
        if !self.starts_empty || self.extent != RolloutExtent::Full {
            return Vec::new();
        }
        // The admission has refused journals that cannot be read.
        let journals = Journals::of(self.plan, On::Hosts, observed).unwrap_or_default();
        let mut stores = self.admission(observed).stores_to_restore(observed);
        stores.extend(journals.abandoned.iter().filter_map(Journal::empty_store));
        let starts = stores.into_iter();
        starts
            .filter_map(|store| EmptyStart::of(self.plan, store, observed, &journals))
            .collect()
    }
}

impl<'p> EmptyStart<'p> {
    /// `None` if no service uses the store.
    fn of(plan: &'p Plan, store: &str, observed: &Observed, journals: &Journals) -> Option<Self> {
        let all = plan.automations();
        let mut restores = all.filter(|(_, one)| one.verb == "restore" && one.subject == store);
        let (backup_component, stop) = restores.find_map(|(backup_component, restore)| {
            let mut steps = restore.steps.iter();
            Some((
                backup_component,
                steps.find(|step| step.effect == Effect::StopClients)?,
            ))
        })?;
        let actions = stop.actions(&Values::new()).ok()?;
        let clients = Vec::from_iter(actions.iter().filter_map(|(_, name, _)| plan.member(name)));
        let names = Vec::from_iter(clients.iter().map(|(_, one)| one.name.as_str()));

        // A lifted guard stays lifted, so each needs another beginning, and a planner has no clock.
        let is_new = |began: &String| {
            let mut hosts = observed.hosts.values();
            hosts.all(|facts| !facts.mark_text(ENDED_FILE).contains(began))
        };
        let mut all = (1..u32::MAX).map(|number| format!("empty start {number} of {store}"));
        let began = all.find(is_new)?;
        let mut earlier = journals.abandoned.iter();
        let earlier = earlier.find(|guard| guard.empty_store() == Some(store));
        let began = earlier.map_or(began, |guard| guard.began.clone());
        let guard = Journal::empty_start(plan.folder.as_str(), store, &names, began);
        let print = shell_line(&["printf", r"%s\n", &guard.json()]);
        let hosts = journals.hosts.iter();
        let lines = hosts.map(|host| format!("{print} | {}", journals.line(host, "abandon")));
        Some(Self {
            store: store.parse().ok()?,
            backup_component,
            clients,
            guard_commands: lines.collect(),
            guard,
        })
    }

    pub(super) fn stages(&self, plan: &Plan, observed: &Observed) -> [Stage; 2] {
        let store = self.store.to_string();
        let action = Action::AwaitRestore(store.clone(), self.guard.json());
        let mut guard = Stage::single_step(action, self.guard_commands.clone());
        guard.notes.push(format!(
            "this rollout starts only what the restore needs: then run `{}`, and roll out again",
            self.guard.command
        ));

        let (mut stopped, mut lines) = (Vec::new(), Vec::new());
        for &(group, member) in &self.clients {
            let host = member.host.as_str();
            if group.kind == Kind::Service && observed.is_running(member) {
                stopped.push(Subject::of(group, member));
                lines.extend(Hosts.command(plan, member, &MemberAction::Stop));
            } else if matches!(group.kind, Kind::Scheduled(_)) && observed.hosts.contains_key(host)
            {
                lines.extend(Hosts::stop_timers_of(plan, host, [member].into_iter()));
            }
        }
        let groups = self.clients.iter();
        let time = groups.map(|(group, _)| restart_time(group, None)).sum();
        let stop = Step::new(Action::StopClients(store, stopped), lines).with_extra_time(time);
        [guard, stop.into_stage()]
    }
}

/// The components that the restores need: the stores, their backups, and what these start after, except the services of the stores.
pub(super) fn required_components<'p>(
    plan: &'p Plan,
    starts: &[EmptyStart<'p>],
) -> BTreeSet<&'p Name> {
    let mut needed = BTreeSet::new();
    for start_step in plan.order.iter().rev() {
        let name = &start_step.component;
        let is_named =
            |start: &EmptyStart<'_>| start.store == *name || start.backup_component == name;
        if needed.contains(name) || starts.iter().any(is_named) {
            needed.insert(name);
            needed.extend(&start_step.after);
        }
    }
    for (group, _) in starts.iter().flat_map(|start| &start.clients) {
        needed.remove(&group.component);
    }
    needed
}
