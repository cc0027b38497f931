//! The steps that make a store's own member list agree with the description, from whatever it is.

use lurus_spec::plan::member_list::{ListedMember, MemberList};
use lurus_spec::plan::{Member, MemberAction, MemberCommand, Plan, Text, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::empty_members;
use crate::observe::hosts::Observed;
use crate::observe::member_lists::{self, is_entry_of, label};
use crate::step::{Action, Instance, Stage, Step, Subject};
use crate::system::remote::Root;

#[derive(Debug)]
pub(crate) struct ListChange<'p> {
    plan: &'p Plan,
    pub(crate) group: &'p Workload,
    commands: &'p MemberList,
    /// A running member that stays, and gets the commands.
    surviving_member: &'p Member,
    remaining: Vec<&'p Member>,
    /// The entries to remove, those of dead members first, each with the member that it stands for.
    stray_entries: Vec<(ListedMember, Instance)>,
    /// The members that start empty, in this order.
    pub(crate) joining: Vec<&'p Member>,
    /// The entry of a sole member that has moved with its volume.
    moved_entry: Option<ListedMember>,
}

impl<'p> ListChange<'p> {
    pub(crate) fn all(plan: &'p Plan, observed: &Observed) -> Vec<Self> {
        let stores = member_lists::stores(plan);
        stores
            .filter_map(|(group, commands)| Self::of(plan, group, commands, observed))
            .collect()
    }

    fn of(
        plan: &'p Plan,
        group: &'p Workload,
        commands: &'p MemberList,
        observed: &Observed,
    ) -> Option<Self> {
        let list = observed.member_lists.get(&group.name)?;
        if let ([entry], [member]) = (&list[..], &group.members[..]) {
            let moved_entry = Some(entry.clone()).filter(|entry| !is_entry_of(entry, member));
            return Some(Self {
                plan,
                group,
                commands,
                surviving_member: member,
                remaining: Vec::new(),
                stray_entries: Vec::new(),
                joining: Vec::new(),
                moved_entry,
            });
        }
        let is_lost = |member: &Member| {
            observed
                .hosts
                .get(member.host.as_str())
                .is_some_and(|facts| {
                    let was_joining = facts
                        .marks
                        .contains(&empty_members::joining_mark(member.name.as_str()));
                    !observed.has_container(member)
                        && (was_joining || !observed.has_volumes(group, member))
                })
        };
        let stays = |entry: &ListedMember, member: &Member| {
            entry.is_voter && is_entry_of(entry, member) && !is_lost(member)
        };
        let (remaining, mut joining): (Vec<_>, Vec<_>) = group
            .members
            .iter()
            .partition(|member| list.iter().any(|entry| stays(entry, member)));
        joining.retain(|member| observed.hosts.contains_key(member.host.as_str()));
        let strays = list
            .iter()
            .filter(|entry| !remaining.iter().any(|member| stays(entry, member)));
        let mut strays =
            Vec::from_iter(strays.map(|entry| (entry.clone(), observed.instance_of(entry))));
        strays.sort_by_key(|(_, one)| {
            observed
                .machine(&one.host)
                .is_some_and(|facts| facts.is_running(&one.member))
        });
        let surviving_member = remaining
            .iter()
            .copied()
            .find(|member| observed.is_ready(member))?;
        Some(Self {
            plan,
            group,
            commands,
            surviving_member,
            remaining,
            stray_entries: strays,
            joining,
            moved_entry: None,
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.stray_entries.is_empty() && self.joining.is_empty() && self.moved_entry.is_none()
    }

    /// Members leave the list before they stop, so that they never count as failed.
    pub(crate) fn removals(&self) -> impl Iterator<Item = Stage> {
        self.stray_entries.iter().map(|(entry, instance)| {
            Stage::single_step(
                Action::Leave(
                    Subject::new(self.group, instance.clone()),
                    label(entry).to_string(),
                ),
                vec![self.command_for_entry(&self.commands.remove, &format!("({}),.*", entry.id))],
            )
        })
    }

    /// An interruption leaves a learner, which the next rollout removes.
    pub(crate) fn join(&self, member: &Member) -> Option<Step> {
        let position = self
            .joining
            .iter()
            .position(|other| other.name == member.name)?;
        let (plan, commands, host, name) = (
            self.plan,
            self.commands,
            member.host.as_str(),
            member.name.as_str(),
        );
        let peers = self.remaining.iter().chain(&self.joining[..=position]);
        let peers =
            Vec::from_iter(peers.map(|peer| commands.entries[&peer.name].peer.as_str())).join(",");
        let first_start = commands
            .first_start
            .iter()
            .map(|word| Text::from(word.replace(MemberList::PEERS, &peers)));
        let first_start = Hosts.command(
            plan,
            member,
            &MemberAction::RunOneOff(first_start.collect()),
        )?;
        let (entry, project) = (&commands.entries[&member.name], plan.identity().project());
        let mark = format!(
            "{}/{}",
            Hosts::state_folder(plan),
            empty_members::joining_mark(name)
        );
        // The answer of an attempt that succeeded may have been lost.
        let admit = format!(
            "{} && {}",
            self.command_for_entry(&commands.remove, &entry.line),
            self.line(&entry.admit)
        );
        let lines = vec![
            shell_line(&["once", &project, host, name]),
            Hosts.command(plan, member, &MemberAction::EraseVolumes)?,
            Root(host).run(&["rm", "-f", &mark]),
            shell_line(&["ordered", &admit]),
            shell_line(&[
                "once",
                &project,
                host,
                name,
                commands.joined_marker,
                &first_start,
            ]),
            Hosts::up(plan, host, name),
            self.command_for_entry(&commands.promote, &entry.line),
        ];
        let step = Step::new(Action::Join(Subject::of(self.group, member)), lines);
        Some(step)
    }

    pub(crate) fn readdress(&self) -> Option<Stage> {
        let (entry, name) = (self.moved_entry.as_ref()?, &self.surviving_member.name);
        let args = self.commands.entries[name]
            .update_address
            .iter()
            .map(|word| word.replace(MemberCommand::LOOKUP_PLACEHOLDER, &entry.id));
        let line = shell_line(&["ordered", &self.line(&Vec::from_iter(args))]);
        Some(Stage::single_step(
            Action::Readdress(name.to_string()),
            vec![line],
        ))
    }

    /// The line that repeats a command for the entry that a pattern finds, until it succeeds or there is no such entry.
    fn command_for_entry(&self, command: &[String], pattern: &str) -> String {
        shell_line(&[
            "ordered",
            &self.line(command),
            &self.line(&self.commands.list),
            pattern,
        ])
    }

    fn line(&self, args: &[String]) -> String {
        member_lists::line(&Hosts, self.plan, self.surviving_member, args)
    }
}
