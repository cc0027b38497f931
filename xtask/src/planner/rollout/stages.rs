//! Turns each [`Phase`] of a rollout into its stages. No host is asked.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Workload};
use lurus_spec::targets::hosts::Hosts;

use super::change::{self, Change};
use super::empty_start::required_components;
use super::member_lists::ListChange;
use super::moving::MovePlanner;
use super::roles::Roles;
use super::steps::{Builder, due_migrations, share_certificates};
use super::{Planner, membership};
use crate::backend::runtime::HostsRuntime;
use crate::changes::phases::Phase;
use crate::observe::hosts::Observed;
use crate::step::Stage;

impl Builder<'_> {
    fn phase(&mut self, phase: Phase) {
        let Self {
            planner,
            plan,
            observed,
            change,
            ..
        } = *self;
        let (work, record) = (&change.work, &planner.compiled.record);
        match phase {
            Phase::NoteFormerHosts => self.add([self.moving.record_move(record)]),
            Phase::AwaitEncryptedClients | Phase::TryCertificate | Phase::KeepOut
                if self.hosts.is_empty() => {}
            Phase::AwaitEncryptedClients => self.add([planner.pass.precheck(&Hosts, plan)]),
            Phase::TryCertificate => self.add(self.roles.canary_stage.clone()),
            Phase::KeepOut => self.add([planner.keep_drained(change, &BTreeSet::new())]),
            Phase::SendFiles => self.send_files(),
            Phase::FetchImages => self.distribute_images(true),
            Phase::Validate => self.validate(),
            Phase::OpenFirewalls => self.open_firewalls(&work.firewalls_to_open),
            Phase::SetUpSystems => {
                for set_up in &work.set_ups {
                    self.set_up_systems(&set_up.hosts, set_up.has_firewall);
                }
            }
            Phase::FetchImagesOfNewHosts => self.distribute_images(false),
            Phase::StopClients => {
                let starts = self.empty_starts.iter();
                self.stages
                    .extend(starts.flat_map(|start| start.stages(plan, observed)));
            }
            Phase::Vacate => {
                for batch in &work.before_departures {
                    self.add_batch(batch);
                }
                let removals = change.lists.iter().flat_map(ListChange::removals);
                self.add(self.moving.vacate(removals.collect()));
            }
            Phase::PrepareStores => self.prepare_stores(),
            Phase::AnnounceAddresses => self.update(&work.announcements),
            Phase::FenceOldAddresses => self.set_up_systems(&work.fenced, true),
            Phase::UpdateComponents => self.update(&work.batches),
            Phase::CloseFirewalls => self.set_up_systems(&work.firewalls_to_close, true),
            Phase::OrderCertificates => self.order_certificates(),
            Phase::Verify => self.verify(),
            Phase::Finish => self.finish(),
            Phase::Readdress => self.add(change.lists.iter().filter_map(ListChange::readdress)),
            Phase::ShareCertificates => {
                self.add([share_certificates(plan, &observed.by_name(), &work.batches)]);
            }
            Phase::EndDrains => self.add([
                planner.undrain(observed, change),
                planner.redrain(observed, change),
            ]),
            Phase::NoteDeployment => self.add([
                planner.mark_caught_up(observed),
                planner.share_settings(observed, change),
            ]),
            Phase::RemoveFormerHosts => {
                self.add(self.moving.decommission(record));
                let has_shrunk = |group: &Workload| {
                    change.deployed_record.member_count(group) > record.member_count(group)
                };
                self.add(
                    self.moving
                        .membership_change()
                        .post_removal_stages(has_shrunk),
                );
            }
        }
    }

    pub(super) fn add(&mut self, stages: impl IntoIterator<Item = Stage>) {
        self.stages.extend(stages);
    }

    /// By component, what takes the lead from the members that leave.
    pub(super) fn switchover_stages(&self) -> BTreeMap<Name, Stage> {
        let is_present = |member: &Member| {
            let mut early = self.change.departures.early.iter();
            self.observed.is_running(member) && early.all(|one| one.member.name != member.name)
        };
        membership::switchover_stages(self.plan, self.change.previous_records(), is_present)
    }
}

impl Planner<'_> {
    pub(super) fn stages<'p>(
        &'p self,
        observed: &Observed,
        mut change: Change<'p>,
        roles: &Roles,
    ) -> Vec<Stage> {
        let plan = self.plan;
        self.reorder_batches(observed, &mut change);
        let empty_starts = self.empty_starts(observed);
        if !empty_starts.is_empty() {
            let (needed, work) = (required_components(plan, &empty_starts), &mut change.work);
            for batches in [&mut work.announcements, &mut work.batches] {
                batches.retain(|batch| needed.contains(batch.component));
            }
        }
        let moving = MovePlanner {
            plan,
            observed,
            departures: &change.departures,
            leaders: &roles.leaders,
        };
        let mut join_stages = moving.membership_change().join_stages(&change.resumed);
        join_stages.retain(|name, _| {
            plan.workload(name).is_none_or(|group| {
                !membership::becomes_a_cluster(group, change.deployed_record.member_count(group))
            })
        });
        change::start_after_exchange(&mut change.work.batches, |name| {
            join_stages.contains_key(name)
        });
        let mut hosts = observed.by_name();
        hosts.retain(|host, _| change.affected_hosts.contains(*host));
        let mut builder = Builder {
            planner: self,
            plan,
            observed,
            change: &change,
            roles,
            moving,
            hosts,
            runtime: HostsRuntime::new(plan, self.readiness_timeout).without_hosts(self.down_hosts),
            join_stages,
            migrations: due_migrations(self, &change.work.batches),
            stages: Vec::new(),
            preparation_stage_count: 0,
            updated_components: BTreeSet::new(),
            started_members: BTreeMap::new(),
            released_instances: Vec::new(),
            empty_starts,
        };
        builder.runtime.unready = observed.unready();
        if builder.is_first_start() {
            // No load balancer has anything drained, so none is told.
            let all = Vec::from_iter(builder.hosts.keys().map(ToString::to_string));
            builder.runtime = builder.runtime.without_hosts(&all);
        }
        for phase in Phase::ALL {
            builder.phase(*phase);
            if *phase == Phase::UpdateComponents && !builder.empty_starts.is_empty() {
                break;
            }
        }
        let (mut stages, moving) = (builder.stages, builder.moving);
        stages.retain(|stage| !stage.is_empty());
        moving.vacate_before_set_ups(&mut stages);
        if let Some(first) = stages.first_mut() {
            first.notes.extend(moving.losses());
            first.notes.extend(change.waiver_notes.iter().cloned());
        }
        stages
    }

    /// The stages in which stores without a member list forget the members that go.
    pub(super) fn removal_stages(&self, change: &Change<'_>) -> Vec<Stage> {
        membership::removal_stages(&Hosts, self.plan, |group| {
            let mut lists = change.lists.iter();
            match lists.any(|list| list.group.name == group.name) {
                true => 0,
                false => change.deployed_record.member_count(group),
            }
        })
    }
}
