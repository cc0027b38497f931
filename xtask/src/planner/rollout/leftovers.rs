//! The stages about what a rollout does not change, or an earlier command has left behind: drained instances, marks and settings.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Workload};
use lurus_spec::settings::{NAME, Record};
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::Planner;
use super::change::Change;
use crate::backend::drain;
use crate::backend::runtime::wait_serving;
use crate::observe::hosts::Observed;
use crate::observe::skipped_hosts;
use crate::step::{Action, Stage, Step};
use crate::system::remote::Root;

impl Planner<'_> {
    pub(super) fn is_skipped(&self, member: &Member) -> bool {
        self.down_hosts
            .iter()
            .any(|host| host == member.host.as_str())
    }

    /// Takes out the instances that miss a release, and those that are in `drained` already.
    pub(super) fn keep_drained(&self, change: &Change<'_>, drained: &BTreeSet<String>) -> Stage {
        let is_released = |group: &Workload| {
            group.members.iter().any(|one| {
                change.restarted.contains(one.name.as_str())
                    || change.resumed.contains(one.name.as_str())
            })
        };
        let behind = self.plan.members().filter(|(group, one)| {
            self.is_skipped(one)
                && drain::is_routed(self.plan, group)
                && (is_released(group) || drained.contains(one.name.as_str()))
        });
        drain::keep_drained(
            &Hosts,
            self.plan,
            &Vec::from_iter(behind.map(|(_, one)| one)),
            self.down_hosts,
        )
    }

    /// A load balancer that restarts forgets what it has drained.
    pub(super) fn redrain(&self, observed: &Observed, change: &Change<'_>) -> Stage {
        let mut members = self.plan.members();
        match members.any(|(group, one)| {
            group.draining.is_some() && change.restarted.contains(one.name.as_str())
        }) {
            true => self.keep_drained(change, &observed.drained),
            false => Stage::default(),
        }
    }

    /// Puts back what an interrupted command has left drained, once it is ready, and clears the marks of instances that are gone.
    pub(super) fn undrain(&self, observed: &Observed, change: &Change<'_>) -> Stage {
        let removed = change
            .departures
            .early
            .iter()
            .filter(|one| one.successor.is_none() && drain::is_server(self.plan, one.workload));
        let drained = observed.drained.iter().filter_map(|name| name.parse().ok());
        let mut servers: BTreeSet<Name> = drained
            .chain(removed.map(|one| one.member.name.clone()))
            .collect();
        servers.retain(|name| {
            self.plan
                .member(name)
                .is_none_or(|(_, one)| !self.is_skipped(one))
        });
        let members = servers.iter().filter_map(|name| self.plan.member(name));
        let ready = members
            .filter_map(|(group, one)| wait_serving(self.plan, group, one, self.readiness_timeout));
        let lines = ready.chain(drain::undrain_by_name(
            &Hosts,
            self.plan,
            &servers,
            self.down_hosts,
        ));
        let names = Vec::from_iter(servers.iter().map(Name::to_string));
        Stage::single_step(Action::EndDrain(names), lines.collect())
    }

    /// The next rollout may read the deployed settings from any host, also from one whose files stay as they are.
    pub(super) fn share_settings(&self, observed: &Observed, change: &Change<'_>) -> Stage {
        if change.affected_hosts.is_empty() {
            return Stage::default();
        }
        let mut outdated = observed.settings();
        outdated.retain(|text| {
            !Record::parse(text)
                .changes(&self.compiled.record)
                .is_empty()
        });
        let behind = observed.hosts.iter().filter(|(host, facts)| {
            !change.affected_hosts.contains(*host)
                && facts.settings.iter().any(|text| outdated.contains(text))
        });
        let (state, home) = (Hosts::state_folder(self.plan), Hosts::folder(self.plan));
        let pack = shell_line(&[
            "tar",
            "-cf",
            "-",
            "-C",
            &format!("generated/{}", self.plan.folder),
            NAME,
        ]);
        let steps = behind.map(|(host, _)| {
            let save = Root(host).script(include_str!("settings.sh"), &[&state, &home]);
            Step::new(
                Action::NoteSettings(host.clone()),
                vec![shell_line(&["piped", &pack, &save])],
            )
        });
        Stage::of(steps.collect())
    }

    pub(super) fn mark_caught_up(&self, observed: &Observed) -> Stage {
        let mut lines = Vec::new();
        for (host, facts) in &observed.hosts {
            let marked = facts
                .marks
                .iter()
                .filter_map(|mark| mark.strip_prefix(skipped_hosts::PREFIX));
            for other in marked.filter(|other| self.down_hosts.iter().all(|down| down != other)) {
                lines.push(Root(host).run(&["rm", "-f", &skipped_hosts::path(self.plan, other)]));
            }
        }
        Stage::single_step(Action::NoteCaughtUp, lines)
    }
}
