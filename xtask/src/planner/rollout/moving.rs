//! The stages in which members leave a machine. The new machine is then like one that was replaced: its members start empty, or with
//! copies of their volumes.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::{Name, Size};
use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::settings::Record;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::holds::Hold;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::membership_steps::MembershipChange;
use crate::backend::drain;
use crate::changes::relocated::is_rebuilt;
use crate::observe::departures::{Departure, Departures, is_user_facing};
use crate::observe::facts::group_of;
use crate::observe::hosts::Observed;
use crate::observe::scale_out::scaling_stores;
use crate::step::{Action, OutgoingMember, Stage, Step, Subject, leader_check};
use crate::system::remote::Root;

/// The time for a copy grows with the data.
const COPY_TIMEOUT: u64 = 7 * 24 * 3600;
/// How many members are copied together. sshd allows ten sessions on a connection.
const MAX_PARALLEL_COPIES: usize = 6;
/// The folder of `remember.sh`.
const MOVE_STATE_DIR: &str = Hold::Move.marker_name();

pub(crate) struct MovePlanner<'a, 'p> {
    pub(crate) plan: &'p Plan,
    pub(crate) observed: &'a Observed,
    pub(crate) departures: &'a Departures<'p>,
    pub(crate) leaders: &'a BTreeSet<String>,
}

impl MovePlanner<'_, '_> {
    /// The hosts that note where members were. A later run asks all hosts, so a few copies are enough.
    fn move_record_hosts(&self, now: &Record) -> Vec<&String> {
        let observed = self.observed;
        match observed.former_hosts.is_empty()
            && scaling_stores(self.plan, now, observed).is_empty()
        {
            true => Vec::new(),
            false => observed.hosts.keys().take(3).collect(),
        }
    }

    /// Lets a later run find the former hosts and the data, whichever commit it deploys.
    pub(crate) fn record_move(&self, now: &Record) -> Stage {
        let state = Hosts::state_folder(self.plan);
        let steps = self.move_record_hosts(now).into_iter().map(|host| {
            let save = Root(host).script(include_str!("remember.sh"), &[&state]);
            let lines = self.observed.placements(self.plan).into_iter();
            let lines =
                lines.map(|text| format!("{} | {save}", shell_line(&["printf", "%s", &text])));
            Step::new(Action::RememberFormerHosts(host.clone()), lines.collect())
        });
        let mut stage = Stage::of(steps.collect());
        // After a revert, nobody else could tell it where its members are.
        for host in self
            .observed
            .former_hosts
            .iter()
            .filter(|host| host.facts.is_ok() && !self.observed.has_survivors())
        {
            let save = Root(host.name()).script(include_str!("remember.sh"), &[&state]);
            let line = format!(
                "{} | {save}",
                shell_line(&["printf", "%s", &now.to_string()])
            );
            stage.steps.push(Step::new(
                Action::RememberSuccessors(host.name().to_string()),
                vec![line],
            ));
        }
        for host in self
            .observed
            .former_hosts
            .iter()
            .filter(|host| host.facts.is_err())
        {
            stage.notes.push(format!("{} keeps its data and secrets, because it is not reached: erase its disks, or rotate the secrets", host.name()));
        }
        stage
    }

    /// What a host that is dead cannot hand over.
    pub(crate) fn losses(&self) -> impl Iterator<Item = String> {
        let lost = self.departures.orphaned.iter().filter(|(group, ..)| {
            !is_rebuilt(self.plan, group) || group.membership.only_copy.is_some()
        });
        lost.map(|(group, new, host)| match self.observed.has_volumes(group, new) {
            true => format!("{} starts with the volumes that {} has already, and without what is only on {host}", new.name, new.host),
            false => format!("{} starts empty: its data is on {host}", new.name),
        })
    }

    /// Clients go first, while all other members still have the files that admit them. `removals` takes members off their stores' lists.
    pub(crate) fn vacate(&self, removals: Vec<Stage>) -> Vec<Stage> {
        let early = &self.departures.early;
        let mut stages = self.live_copies();
        stages.push(self.membership_change().wait_for_peers());
        stages.extend(self.switchovers(early));
        stages.extend(self.membership_change().handovers());
        stages.push(self.set_aside_volumes());
        let hosts = BTreeSet::from_iter(
            early
                .iter()
                .filter(|one| {
                    one.is_on_former_host && !self.departures.needed_hosts.contains(one.host())
                })
                .map(Departure::host),
        );
        let steps = hosts.iter().map(|host| {
            Step::new(
                Action::Vacate(host.to_string()),
                vec![self.host_script(host, "vacate")],
            )
        });
        stages.push(Stage::of(steps.collect()));

        let unnoticed = || early.iter().filter(|one| self.leaves_before_edge(one));
        // Prometheus stops before the exporters. It would otherwise report them as down for five minutes after the move.
        stages.extend(self.transfer_all(unnoticed().filter(|one| one.transfers_volumes)));
        stages.push(self.stop(unnoticed().filter(|one| !one.transfers_volumes)));

        let is_edge =
            |one: &Departure<'_>| !one.workload.sites.is_empty() || one.workload.draining.is_some();
        let mut edges = self.stop(
            early
                .iter()
                .filter(|one| is_edge(one) && !one.transfers_volumes),
        );
        let advice = match self.observed.has_survivors() {
            true => "first remove it from DNS, or from a load balancer in front",
            false => "change the DNS records when this step begins",
        };
        for one in early.iter().filter(|one| is_edge(one)) {
            edges.notes.push(format!(
                "{} takes no requests from here on: {advice}",
                one.host()
            ));
        }
        stages.extend([edges, self.drain()]);
        stages.extend(removals);
        let rest = || early.iter().filter(|one| !self.leaves_before_edge(one));
        stages.push(self.stop(rest().filter(|one| !is_edge(one) && !one.transfers_volumes)));
        stages.extend(
            self.transfer_all(
                rest().filter(|one| one.transfers_volumes && !self.can_defer_copy(one)),
            ),
        );
        stages
    }

    /// Each member hands over just before its removal, or it could get the data of the next one. It stops just after: one that has
    /// missed its own removal would go on answering its peers' clients, with errors.
    pub(crate) fn with_handovers(&self, removals: Vec<Stage>) -> Vec<Stage> {
        let mut stages = Vec::new();
        for removal in removals {
            let Action::Forget(member, _) = &removal.steps[0].action else {
                stages.push(removal);
                continue;
            };
            let name = member.instance.member.clone();
            let is_selected = |one: &Departure<'_>| one.name() == name;
            stages.extend(self.membership_change().handovers_of(is_selected));
            stages.push(removal);
            let emptied = self.departures.surplus.iter().filter(|one| {
                is_selected(one)
                    && one.is_running
                    && one.workload.membership.hand_over.is_some()
                    && !self.departures.early.iter().any(is_selected)
            });
            stages.push(self.stop(emptied));
        }
        stages
    }

    /// If no host stays, the site is down once its edge stops. Monitoring, exporters and other helpers need not add to that time.
    fn leaves_before_edge(&self, one: &Departure<'_>) -> bool {
        let group = one.workload;
        let flows = self.plan.flows.iter().filter(|flow| flow.to == group.name);
        let mut callers = flows.filter_map(|flow| self.plan.workload(&flow.from));
        let is_helper =
            !is_user_facing(group) && group.published.is_empty() && group.sites.is_empty();
        !self.observed.has_survivors()
            && (self.is_monitor(group) || is_helper)
            && callers.all(|caller| self.is_monitor(caller))
    }

    fn is_monitor(&self, group: &Workload) -> bool {
        let mut start_steps = self.plan.order.iter();
        start_steps.any(|start_step| start_step.watches && start_step.component == group.component)
    }

    /// Members stop before those that they connect to: PostgreSQL archives its last WAL while it shuts down. Others go together.
    fn transfer_all<'d>(&self, members: impl Iterator<Item = &'d Departure<'d>>) -> Vec<Stage> {
        let mut remaining = Vec::from_iter(members);
        // A backup repository starts after its stores, and stops after them too.
        remaining.sort_by_key(|one| self.is_monitor(one.workload));
        let has_to_precede = |first: &Workload, next: &Workload| {
            let mut flows = self.plan.flows.iter();
            first.connections.is_some()
                || first.component == next.component
                || flows.any(|flow| flow.from == first.name && flow.to == next.name)
        };
        let mut stages = Vec::new();
        let (mut stage, mut groups) = (Stage::default(), Vec::<&Workload>::new());
        for one in remaining {
            if groups.len() == MAX_PARALLEL_COPIES
                || groups
                    .iter()
                    .any(|first| has_to_precede(first, one.workload))
            {
                stages.push(std::mem::take(&mut stage));
                groups.clear();
            }
            stage.merge(self.transfer_member(one));
            groups.push(one.workload);
        }
        stages.push(stage);
        stages
    }

    /// A former host would take the virtual IP as soon as its holder no longer counts it as a peer.
    pub(crate) fn vacate_before_set_ups(&self, stages: &mut [Stage]) {
        let is_in_use = |host: &str| {
            let facts = self.observed.machine(host);
            facts.is_some_and(|facts| !facts.containers.is_empty())
        };
        let actions = || stages.iter().map(|stage| &stage.steps[0].action);
        let set_up =
            actions().position(|one| matches!(one, Action::SetUp(host) if is_in_use(host)));
        let vacate = actions().position(|one| matches!(one, Action::Vacate(_)));
        if let (Some(set_up), Some(vacate)) = (set_up, vacate)
            && set_up < vacate
            && !self.plan.host_services.is_empty()
        {
            stages[set_up..=vacate].rotate_right(1);
        }
    }

    /// The copies that are made just before a component starts, so that it is down for as short a time as possible.
    pub(crate) fn deferred_copies(&self) -> Vec<(Name, Stage)> {
        let transferred = self
            .departures
            .early
            .iter()
            .filter(|one| one.transfers_volumes && self.can_defer_copy(one));
        transferred
            .map(|one| (one.workload.component.clone(), self.transfer_member(one)))
            .collect()
    }

    /// Whether nothing touches its container or its new volumes before its component's turn, and what it needs stays until then.
    fn can_defer_copy(&self, one: &Departure<'_>) -> bool {
        let others = self
            .plan
            .workloads
            .iter()
            .filter(|other| other.component != one.workload.component);
        let mut shared = others.flat_map(|other| &other.shared_volumes);
        one.is_on_former_host
            && self.observed.has_survivors()
            && one.workload.leads.is_none()
            && one.workload.connections.is_none()
            && shared.all(|volume| volume.group != one.workload.name)
    }

    pub(crate) fn membership_change(&self) -> MembershipChange<'_, '_> {
        MembershipChange {
            plan: self.plan,
            observed: self.observed,
            departures: self.departures,
        }
    }

    /// A member that returns to a host would find an identity there that its peers have forgotten.
    fn set_aside_volumes(&self) -> Stage {
        let steps = self.departures.early.iter().filter_map(|one| {
            let (group, new) = (one.workload, one.successor?);
            let is_stale = !one.transfers_volumes
                && group.membership.caught_up.is_some()
                && self.observed.has_volumes(group, new)
                && !self.observed.has_container(new);
            let volumes = group
                .volumes
                .iter()
                .map(|volume| Workload::volume(new, volume));
            let lines =
                volumes.map(|volume| self.host_command(new.host.as_str(), "set-aside", &[&volume]));
            is_stale.then(|| Step::new(Action::SetAside(Subject::of(group, new)), lines.collect()))
        });
        Stage::of(steps.collect())
    }

    /// The volumes that are copied, by the hosts that they leave and reach.
    fn copy_routes(&self) -> BTreeMap<(&str, &str), Vec<String>> {
        let mut routes = BTreeMap::<_, Vec<String>>::new();
        for one in self
            .departures
            .early
            .iter()
            .filter(|one| one.transfers_volumes)
        {
            if let Some(new) = one.successor {
                let volumes = routes.entry((one.host(), new.host.as_str())).or_default();
                volumes.extend(self.volumes(one));
            }
        }
        routes
    }

    /// Each volume that is copied, with the line that prints its size in KiB.
    pub(crate) fn size_queries(&self) -> Vec<(String, String)> {
        let mut questions = Vec::new();
        for ((from, _), volumes) in self.copy_routes() {
            for volume in volumes {
                let line = self.host_command(from, "size", &[&volume]);
                questions.push((volume, line));
            }
        }
        questions
    }

    /// Copies all that can be copied before any member stops.
    fn live_copies(&self) -> Vec<Stage> {
        let (routes, project) = (self.copy_routes(), self.plan.identity().project());
        let hosts = BTreeSet::from_iter(routes.keys().flat_map(|&(from, to)| [from, to]));
        let rsync = hosts.into_iter().map(|host| {
            Step::new(
                Action::GetRsync(host.to_owned()),
                vec![self.host_command(host, "get-rsync", &[])],
            )
        });
        let (mut free_space, mut copies) = (Stage::default(), Stage::default());
        for (&(from, to), volumes) in &routes {
            let volumes = Vec::from_iter(volumes.iter().map(String::as_str));
            let (size, has_free_space) = (
                self.host_command(from, "size", &volumes),
                self.host_command(to, "has-room", &volumes),
            );
            let line = shell_line(&["piped", &size, &has_free_space]);
            let step = Step::new(Action::HasRoom(from.to_owned(), to.to_owned()), vec![line]);
            free_space.steps.push(step.with_extra_time(3600));

            let line = shell_line(&[&["copy_live", from, to, &project], &volumes[..]].concat());
            let step = Step::new(Action::CopyLive(from.to_owned(), to.to_owned()), vec![line]);
            copies.steps.push(step.with_extra_time(COPY_TIMEOUT));
            copies.notes.push(self.format_sizes(&volumes));
        }
        vec![free_space, Stage::of(rsync.collect()), copies]
    }

    /// `3GiB in all: pg-1-data 2GiB, web-1-uploads 1GiB`
    fn format_sizes(&self, volumes: &[&str]) -> String {
        let (mut total, mut parts) = (Some(Size::of_bytes(0)), Vec::new());
        for &volume in volumes {
            let size = self.observed.volume_sizes.get(volume).copied();
            total = total
                .zip(size)
                .map(|(total, size)| total.saturating_add(size));
            parts.push(match size {
                Some(size) => format!("{volume} {}", size.rounded()),
                None => format!("{volume} (size unknown)"),
            });
        }
        let total = total.map(|total| format!("{} in all: ", total.rounded()));
        total.unwrap_or_default() + &parts.join(", ")
    }

    /// Each member is asked again when its stage runs, because a failover may have happened since the plan.
    fn switchovers(&self, departures: &[Departure<'_>]) -> Vec<Stage> {
        let stages = departures
            .iter()
            .filter(|one| one.is_running)
            .filter_map(|one| {
                let step = Step::new(
                    Action::SwitchOver(Subject::of(one.workload, &one.member)),
                    vec![self.switchover(one)?],
                );
                let mut stage = step.into_stage();
                if self.leaders.contains(one.name()) {
                    stage.notes.push(format!(
                        "switchover to another member: writes to {} wait a few seconds",
                        one.workload.component
                    ));
                }
                Some(stage)
            });
        stages.collect()
    }

    fn switchover(&self, one: &Departure<'_>) -> Option<String> {
        let switchover =
            Hosts.query_command(self.plan, &one.member, one.workload.switchover.as_ref()?)?;
        let leads = leader_check(&Hosts, self.plan, one.workload, &one.member)?;
        one.is_running
            .then(|| shell_line(&["if_primary", one.name(), &leads, &switchover]))
    }

    /// Also keeps requests from the instances that the load balancers learn of before they run.
    fn drain(&self) -> Stage {
        if !self.departures.leaves_members_missing() {
            return Stage::default();
        }
        let leaving = self
            .departures
            .early
            .iter()
            .map(|one| (one.workload, &one.member));
        // A mark would take a successor out too.
        let leaving = leaving.filter(|(group, old)| {
            !group
                .members
                .iter()
                .any(|new| new.name == old.name && self.observed.is_running(new))
        });
        let is_elsewhere = |new: &Member| {
            self.observed
                .machines()
                .any(|(_, facts)| facts.is_running(new.name.as_str()))
        };
        let incoming = self
            .plan
            .members()
            .filter(|(_, new)| !self.observed.is_running(new) && !is_elsewhere(new));
        let members = Vec::from_iter(
            leaving
                .chain(incoming)
                .filter(|(group, _)| drain::is_server(self.plan, group)),
        );
        let lines = drain::drain_by_name(&Hosts, self.plan, &members, |edge| {
            self.observed.is_running(edge)
        });
        let step = Step::new(Action::Drain(Subject::all(&members)), lines);
        step.into_stage()
    }

    /// One component at a time.
    fn stop<'d>(&self, members: impl Iterator<Item = &'d Departure<'d>>) -> Stage {
        let members = Vec::from_iter(members);
        let mut step = Step::new(
            Action::Remove(members.iter().map(|one| self.outgoing(one)).collect()),
            Vec::new(),
        );
        for together in members.chunk_by(|one, next| {
            one.workload.component == next.workload.component && one.host() == next.host()
        }) {
            for one in together {
                // Another member that leaves may have passed the lead to it.
                step = self.with_stop(step, one);
            }
            step.lines.push(self.host_command(
                together[0].host(),
                "remove",
                &Vec::from_iter(together.iter().map(|one| one.name())),
            ));
        }
        step.into_stage()
    }

    fn outgoing(&self, one: &Departure<'_>) -> OutgoingMember {
        OutgoingMember {
            member: Subject::of(one.workload, &one.member),
            is_running: one.is_running,
            switches_over: self.switchover(one).is_some(),
        }
    }

    fn with_stop(&self, mut step: Step, one: &Departure<'_>) -> Step {
        step.lines.extend(self.switchover(one));
        step.with_extra_time(one.workload.stop.grace.as_secs())
    }

    fn transfer_member(&self, one: &Departure<'_>) -> Stage {
        let Some(new) = one.successor else {
            return Stage::default();
        };
        let (from, to, name) = (one.host(), new.host.as_str(), one.name());
        let mut step = self.with_stop(
            Step::new(
                Action::Carry(self.outgoing(one), Subject::of(one.workload, new)),
                Vec::new(),
            ),
            one,
        );
        step.lines.push(self.host_command(from, "stop", &[name]));
        for volume in self.volumes(one) {
            let project = self.plan.identity().project();
            let copy = ["copy_volume", from, to, &project, &volume, "final"];
            step.lines
                .push(shell_line(&["retried", &shell_line(&copy)]));
            step.lines
                .push(self.host_command(to, "install", &[&volume]));
        }
        step.lines.push(self.host_command(from, "remove", &[name]));
        step.with_extra_time(COPY_TIMEOUT).into_stage()
    }

    fn volumes(&self, one: &Departure<'_>) -> Vec<String> {
        let facts = self.observed.machine(one.host());
        let all = one
            .workload
            .volumes
            .iter()
            .map(|volume| Workload::volume(&one.member, volume));
        all.filter(|volume| facts.is_some_and(|facts| facts.volumes.contains(volume)))
            .collect()
    }

    /// The last stages: former hosts lose their members, files and secrets.
    pub(crate) fn decommission(&self, now: &Record) -> Vec<Stage> {
        let answering = self
            .observed
            .former_hosts
            .iter()
            .filter_map(|host| Some((host.name(), host.facts.as_ref().ok()?)));
        let steps = answering
            .filter(|(_, facts)| facts.has_cluster())
            .map(|(host, facts)| {
                let late = self.departures.late.iter().filter(|one| one.host() == host);
                let action = Action::HostLeaves(
                    host.to_owned(),
                    late.clone().map(|one| self.outgoing(one)).collect(),
                );
                let mut step = late.fold(Step::new(action, Vec::new()), |step, one| {
                    self.with_stop(step, one)
                });
                step.lines.push(self.host_script(host, "leave"));
                for volume in &facts.volumes {
                    let mut members = volume
                        .match_indices('-')
                        .map(|(at, _)| &volume[..at])
                        .filter(|name| name.ends_with(char::is_numeric));
                    let group = members.find_map(|member| group_of(self.plan, member, host));
                    if let Some(files @ [_, ..]) = group.map(|group| group.secret_files.as_slice())
                    {
                        step.lines.push(self.host_command(
                            host,
                            "delete",
                            &[&[volume.as_str()], files].concat(),
                        ));
                    }
                }
                step
            });
        let folder = format!("{}/{MOVE_STATE_DIR}", Hosts::state_folder(self.plan));
        let (hosts, record_hosts) = (self.observed.hosts.iter(), self.move_record_hosts(now));
        let hosts = hosts.filter(|(host, facts)| {
            facts.marks.contains(MOVE_STATE_DIR) || record_hosts.contains(host)
        });
        let forget = hosts.map(|(host, _)| Root(host).run(&["rm", "-rf", &folder]));
        vec![
            Stage::of(steps.collect()),
            Stage::single_step(Action::ForgetFormerHosts, forget.collect()),
        ]
    }

    /// A former host has no script of today, so it reads that of another.
    fn host_script(&self, host: &str, word: &str) -> String {
        let reference_host = self
            .observed
            .hosts
            .keys()
            .next()
            .map_or(host, String::as_str);
        Hosts::run_without_files(self.plan, host, reference_host, word)
    }

    fn host_command(&self, host: &str, word: &str, arguments: &[&str]) -> String {
        let project = self.plan.identity().project();
        shell_line(&[&["moving", host, &project, word], arguments].concat())
    }
}

/// The shell function `moving HOST ARGUMENT…`, and those that call it. Its arguments are names, which need no quotes.
pub(crate) fn shell_functions() -> String {
    let line = Root("HOST")
        .script(include_str!("moving.sh"), &[])
        .replacen("HOST", "\"$host\"", 1);
    format!("moving() (\nhost=$1\nshift\n{line} \"$@\"\n)\n") + include_str!("copying.sh")
}
