//! Puts the stages of a change together. No host is asked.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Workload};
use lurus_spec::record::{NAME, Record};
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::Planner;
use super::change::Change;
use super::lists::ListChange;
use super::moving::Moving;
use super::roles::Roles;
use super::steps::{Known, share_certificates, stages};
use super::{membership, order};
use crate::backend::drain;
use crate::backend::runtime::serves;
use crate::changes::Action;
use crate::observe::hosts::Observed;
use crate::observe::missed;
use crate::plan::rollout::certificates;
use crate::step::{self, Stage, Step};
use crate::system::remote::Root;

impl Planner<'_> {
    pub(crate) fn stages<'p>(
        &'p self,
        observed: &Observed,
        mut change: Change<'p>,
        roles: Roles,
        anyway: bool,
    ) -> Vec<Stage> {
        let (plan, hosts) = (self.plan, observed.by_name());
        let has_list = |group: &Workload| {
            change
                .lists
                .iter()
                .any(|list| list.group.name == group.name)
        };
        let leaves = membership::leaves(&Hosts, plan, |group| {
            if has_list(group) {
                0
            } else {
                change.before.members_of(group)
            }
        });
        let shrinks = !leaves.is_empty() || change.lists.iter().any(|list| !list.is_empty());
        let mut actions = self.ordered(observed, &mut change, shrinks);
        let Change {
            departures, lists, ..
        } = &change;
        let moving = Moving {
            plan,
            observed,
            departures,
            leaders: &roles.leaders,
        };
        let mut arrivals = moving.turnover().arrivals(&change.resumed);
        arrivals.retain(|name, _| {
            plan.workload(name).is_none_or(|group| {
                !membership::becomes_a_cluster(plan, group, change.before.members_of(group))
            })
        });
        order::start_after_exchange(&mut actions, |name| arrivals.contains_key(name));
        let is_there = |member: &Member| {
            observed.runs(member)
                && departures
                    .early
                    .iter()
                    .all(|one| one.member.name != member.name)
        };
        let switchovers = membership::switchovers(plan, change.earlier(), is_there);
        let first = switchovers
            .values()
            .cloned()
            .chain(moving.turnover().with_hand_overs(leaves))
            .chain([self.pass.orders(&Hosts, plan)]);
        let former = observed.former.iter().filter(|host| host.facts.is_ok());
        let known = Known {
            former: former.map(|host| host.name().to_owned()).collect(),
            verifications: certificates::verifications(plan, &hosts, self.secrets),
            leaders: roles.leaders.clone(),
            unready: &observed.unready() | &observed.drained,
            resumed: change.resumed.clone(),
            blank: change.blank.clone(),
            forced: change.forced.clone(),
            before: change.before.clone(),
            notes: roles.notes,
            alerts: roles.alerts,
            without: self.without,
            patience: self.patience,
            skips_migrations: self.skips_migrations,
            images: self.images,
            anyway,
            vacate: moving.vacate(lists.iter().flat_map(ListChange::removals).collect()),
            copies: moving.copies(),
            first: first.filter(|stage| !stage.is_empty()).collect(),
            switchovers,
            arrivals,
            lists,
        };
        let mut concerned = hosts.clone();
        concerned.retain(|host, _| change.concerned.contains(*host));

        let mut all = vec![moving.remember(&self.compiled().record)];
        if !concerned.is_empty() {
            all.push(self.pass.questions(&Hosts, plan));
            all.extend(roles.canary);
            all.push(self.keep_out(&change, &BTreeSet::new()));
        }
        all.extend(stages(plan, &concerned, &actions, &known));
        all.extend(lists.iter().filter_map(ListChange::readdress));
        all.extend([
            share_certificates(plan, &hosts, &actions),
            self.put_back(observed, &change),
            self.keep_out_again(observed, &change),
            self.caught_up(observed),
            self.share_settings(observed, &change),
        ]);
        all.extend(moving.leave(&self.compiled().record));
        all.extend(moving.turnover().after_leaving(|group| {
            change.before.members_of(group) > self.compiled().record.members_of(group)
        }));
        all.retain(|stage| !stage.is_empty());
        moving.vacate_before_set_ups(&mut all);
        if let Some(stage) = all.first_mut() {
            stage.notes.extend(moving.losses());
        }
        all
    }

    fn ordered<'p>(
        &'p self,
        observed: &Observed,
        change: &mut Change<'p>,
        shrinks: bool,
    ) -> Vec<Action<'p>> {
        let mut actions = std::mem::take(&mut change.actions);
        if self.pass.is_falling() {
            order::clients_first(&mut actions);
        }
        let mut servers = self
            .plan
            .members()
            .filter(|(group, _)| group.kind == Kind::Service);
        if shrinks && servers.all(|(_, one)| observed.runs(one)) {
            order::monitoring_first(self.plan, &mut actions);
        }
        // A certificate has the name of a new balancer before clients use that one.
        let reloads = std::mem::take(&mut change.reloads).into_iter();
        actions.splice(
            ..0,
            reloads.map(|(component, lines)| Action::Reload(component, lines)),
        );
        let departures = &change.departures;
        // An interrupted run may have stopped all members of a former host.
        if departures.leave_a_gap() || !observed.former.is_empty() && departures.late.is_empty() {
            let watchers = self
                .plan
                .order
                .iter()
                .filter(|turn| turn.watches)
                .map(|turn| &turn.component);
            let carried = watchers.filter(|component| {
                departures.early.iter().any(|one| {
                    one.is_carried
                        && !one.is_on_former_host
                        && one.workload.component == **component
                })
            });
            order::reloads_first(
                &mut actions,
                !departures.orphaned.is_empty(),
                &Vec::from_iter(carried),
            );
        }
        for store in &self.plan.workloads {
            let described = self.compiled().record.members_of(store);
            let mut earlier = change.earlier();
            let grows = earlier.any(|record| (1..described).contains(&record.members_of(store)));
            if grows && store.leads.is_some() {
                order::proxies_first(self.plan, store, &mut actions);
            }
        }
        order::with_settings(
            actions,
            order::settings(self.plan, &change.settings, |member| observed.runs(member)),
        )
    }

    fn is_left_out(&self, member: &Member) -> bool {
        self.without.iter().any(|host| host == member.host.as_str())
    }

    /// Takes out the instances that miss a release, and those that are in `drained` already.
    fn keep_out(&self, change: &Change<'_>, drained: &BTreeSet<String>) -> Stage {
        let is_released = |group: &Workload| {
            group.members.iter().any(|one| {
                change.restarted.contains(one.name.as_str())
                    || change.resumed.contains(one.name.as_str())
            })
        };
        let behind = self.plan.members().filter(|(group, one)| {
            self.is_left_out(one)
                && drain::is_routed(self.plan, group)
                && (is_released(group) || drained.contains(one.name.as_str()))
        });
        drain::keep_out(
            &Hosts,
            self.plan,
            &Vec::from_iter(behind.map(|(_, one)| one)),
            self.without,
        )
    }

    /// A load balancer that restarts forgets what it has drained.
    fn keep_out_again(&self, observed: &Observed, change: &Change<'_>) -> Stage {
        let mut members = self.plan.members();
        match members.any(|(group, one)| {
            group.draining.is_some() && change.restarted.contains(one.name.as_str())
        }) {
            true => self.keep_out(change, &observed.drained),
            false => Stage::default(),
        }
    }

    /// Puts back what an interrupted command has left drained, once it is ready, and clears the marks of instances that are gone.
    fn put_back(&self, observed: &Observed, change: &Change<'_>) -> Stage {
        let gone = change
            .departures
            .early
            .iter()
            .filter(|one| one.successor.is_none() && drain::is_server(self.plan, one.workload));
        let drained = observed.drained.iter().filter_map(|name| name.parse().ok());
        let mut servers: BTreeSet<Name> = drained
            .chain(gone.map(|one| one.member.name.clone()))
            .collect();
        servers.retain(|name| {
            self.plan
                .member(name)
                .is_none_or(|(_, one)| !self.is_left_out(one))
        });
        let members = servers.iter().filter_map(|name| self.plan.member(name));
        let ready = members.filter_map(|(group, one)| serves(self.plan, group, one, self.patience));
        let lines = ready.chain(drain::put_back_by_name(
            &Hosts,
            self.plan,
            &servers,
            self.without,
        ));
        let names = Vec::from_iter(servers.iter().map(Name::to_string));
        Stage::alone(step::Action::EndDrain(names), lines.collect())
    }

    /// The next rollout may read the deployed settings from any host, also from one whose files stay as they are.
    fn share_settings(&self, observed: &Observed, change: &Change<'_>) -> Stage {
        if change.concerned.is_empty() {
            return Stage::default();
        }
        let mut outdated = observed.settings();
        outdated.retain(|text| {
            !Record::parse(text)
                .changes(&self.compiled().record)
                .is_empty()
        });
        let behind = observed.hosts.iter().filter(|(host, facts)| {
            !change.concerned.contains(*host)
                && facts.settings.iter().any(|text| outdated.contains(text))
        });
        let (state, home) = (Hosts::state_folder(self.plan), Hosts::folder(self.plan));
        let pack = quoted(&[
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
                step::Action::NoteSettings(host.clone()),
                vec![quoted(&["piped", &pack, &save])],
            )
        });
        Stage::of(steps.collect())
    }

    fn caught_up(&self, observed: &Observed) -> Stage {
        let mut lines = Vec::new();
        for (host, facts) in &observed.hosts {
            let marked = facts
                .marks
                .iter()
                .filter_map(|mark| mark.strip_prefix(missed::PREFIX));
            for other in marked.filter(|other| self.without.iter().all(|down| down != other)) {
                lines.push(Root(host).run(&["rm", "-f", &missed::path(self.plan, other)]));
            }
        }
        Stage::alone(step::Action::NoteCaughtUp, lines)
    }
}
