//! Plans `up`: the migrations, and a rolling restart of the members that run with older files, in groups that can spare one.
//!
//! All others are left to Compose, which starts the whole cluster afterwards.

mod migrations;
pub(crate) mod settle;

use std::collections::BTreeSet;

use camino::Utf8Path;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Plan, Workload};
use lurus_spec::targets::local::Local;

use super::encryption::Pass;
use super::restart::RollingRestart;
use crate::backend::checks::CheckTiming;
use crate::backend::image_check;
use crate::backend::runtime::{LocalRuntime, Runtime as _, States};
use crate::observe::alerts::Alerts;
use crate::observe::departures::is_user_facing;
use crate::safety::{CheckedPlan, Exception, State, Waivers, check};
use crate::step::{Restart, RestartReason, Stage};
use crate::system::outcome::Failure;
use crate::system::target::On;

/// How many seconds a cluster may take to start, unless somebody says otherwise.
pub(crate) const START_TIMEOUT: u64 = 180;

/// `up` does not know what has changed, and leaves settings of a whole component to the runbook.
pub(crate) const CHECK_TIMING: CheckTiming = CheckTiming {
    older_members: true,
    settings_pending: true,
};

pub(crate) struct Up<'a> {
    pub(crate) runtime: &'a LocalRuntime<'a>,
    /// The compose file of the whole cluster.
    pub(crate) compose_file: &'a Utf8Path,
    pub(crate) pass: &'a Pass,
    pub(crate) at_once: bool,
    pub(crate) skips_migrations: bool,
    pub(crate) states: States,
    pub(crate) leaders: BTreeSet<String>,
    pub(crate) alerts: Option<Alerts>,
    /// The components whose check fails now. They may need this very change.
    pub(crate) failing_components: BTreeSet<Name>,
}

impl<'a> Up<'a> {
    /// The groups that get a rolling restart, in order.
    pub(crate) fn restarts(&self) -> Vec<Vec<Restart<'a>>> {
        if self.at_once {
            return Vec::new();
        }
        let mut groups = outdated_members(self.runtime.plan(), &self.states);
        if self.pass.is_downgrade() {
            groups.reverse();
        }
        groups
    }

    /// Whether the check of a component is about others, so that it passes only while nothing restarts.
    pub(crate) fn is_monitor(&self, component: &Name) -> bool {
        let mut order = self.runtime.plan().order.iter();
        order.any(|start_step| &start_step.component == component && start_step.watches)
    }

    pub(crate) fn plan(&self) -> Result<CheckedPlan, Failure> {
        let (plan, states) = (self.runtime.plan(), &self.states);
        let mut stages = vec![
            image_check::local_stage(plan, self.compose_file),
            self.pass.precheck(&Local, plan),
            self.pass.cluster_wide_stage(&Local, plan),
        ];
        let mut pending_migrations =
            migrations::pending_migrations(plan, states, self.skips_migrations);
        let mut migrate = |component: &Name| -> Vec<Stage> {
            let pending_migrations = pending_migrations.take_required_by(component).into_iter();
            pending_migrations
                .flat_map(|one| migrations::stages(plan, self.compose_file.as_str(), states, one))
                .collect()
        };
        for members in self.restarts() {
            stages.extend(migrate(&members[0].workload.component));
            stages.extend(self.rolling_stages(&members));
        }
        // Those of services that Compose starts.
        stages.extend(
            plan.order
                .iter()
                .flat_map(|start_step| migrate(&start_step.component)),
        );
        stages.retain(|stage| !stage.is_empty());
        let mut state = State::new(plan, states, &[].into(), &self.leaders);
        state.alerts.clone_from(&self.alerts);
        state.failing_components = self
            .failing_components
            .iter()
            .map(Name::to_string)
            .collect();
        let components = plan
            .order
            .iter()
            .map(|start_step| start_step.component.to_string());
        (state.with_older_image, state.skips_settings) = (components.collect(), true);
        check(plan, On::Local, state, stages, Exception::Up.into())
    }

    /// A sentence for each safeguard that the plan does without.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.failing_components.iter().map(|component| {
            format!("{component} is not checked between its members: its check does not pass now")
        }));
        for one in self.restarts().concat() {
            if let Some(why) = self.switchover_waiver_reason(&one) {
                let name = one.name();
                warnings.push(format!(
                    "{name} restarts even if its switchover fails: {why}"
                ));
            }
        }
        warnings
    }

    /// The members that serve clients, and that Compose recreates together after the plan.
    pub(crate) fn interrupted_members(&self) -> Vec<&'a str> {
        let rolled = self.restarts().concat();
        let served = self
            .runtime
            .plan()
            .members()
            .filter(|(group, _)| is_user_facing(group));
        let names = served.map(|(_, member)| member.name.as_str());
        let remaining = names.filter(|name| rolled.iter().all(|one| one.name() != *name));
        remaining
            .filter(|name| is_outdated(&self.states, name))
            .collect()
    }

    /// Why a failed switchover of this member must not stop `up`.
    fn switchover_waiver_reason(&self, one: &Restart<'_>) -> Option<&'static str> {
        one.workload.switchover.as_ref()?;
        let peers = one
            .workload
            .members
            .iter()
            .filter(|peer| peer.name != one.member.name);
        let mut peers = peers.filter_map(|peer| self.states.get(peer.name.as_str()));
        if self.states[one.name()].problem.is_some() {
            Some("it is not healthy")
        } else if !peers.any(|peer| peer.is_running) {
            Some("no other member runs")
        } else {
            None
        }
    }

    fn rolling_stages(&self, members: &[Restart<'_>]) -> Vec<Stage> {
        let component = &members[0].workload.component;
        let (broken, others): (Vec<Restart<'_>>, Vec<Restart<'_>>) = members
            .iter()
            .partition(|one| self.switchover_waiver_reason(one).is_some());
        let rolling = |waivers| RollingRestart {
            runtime: self.runtime,
            component,
            leaders: &self.leaders,
            waivers,
        };
        let mut stages = rolling(Exception::Repair.into()).stages(&broken);
        stages.extend(rolling(Waivers::default()).stages(&others));
        stages
    }
}

fn is_outdated(states: &States, member: &str) -> bool {
    let state = states.get(member);
    state.is_some_and(|state| state.is_running && state.is_outdated)
}

/// The members that run with older files, group by group in the order of the plan.
fn outdated_members<'p>(plan: &'p Plan, states: &States) -> Vec<Vec<Restart<'p>>> {
    let groups = plan.order.iter().flat_map(|start_step| {
        let workloads = plan.workloads.iter();
        workloads.filter(|workload| workload.component == start_step.component)
    });
    let can_spare_one = |workload: &&Workload| {
        let declared = plan.declared_groups.get(&workload.name);
        workload.kind == Kind::Service
            && declared.is_some_and(|declared| declared.tolerated_failures > 0)
    };
    let groups = groups.filter(can_spare_one).map(|workload| {
        let members = workload
            .members
            .iter()
            .filter(|one| is_outdated(states, one.name.as_str()));
        let restarts = members.map(|member| Restart {
            workload,
            member,
            reason: RestartReason::Changed,
            is_running: true,
        });
        restarts.collect::<Vec<_>>()
    });
    groups.filter(|members| !members.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::compose::{ComposeFile, is_compose_file};

    use super::*;
    use crate::backend::runtime::MemberState;
    use crate::observe::{Observer, Topic};

    #[test]
    fn with_a_failing_check_only_a_member_that_cannot_switch_over_restarts_without() {
        let plan = &crate::fixture::minimal().plans[Local.name()];
        let (runtime, pass) = (LocalRuntime::new(plan), Pass::default());
        for (health, forced, expected) in [
            (["healthy", "healthy", "healthy"], 0, "pg-2 pg-3 pg-1"),
            (["healthy", "healthy", "unhealthy"], 1, "pg-3! pg-2 pg-1"),
            (["unhealthy", "unhealthy", "exited"], 2, "pg-2! pg-1!"),
            (["healthy", "exited", "exited"], 1, "pg-1!"),
        ] {
            let states = (1..).zip(health).map(|(number, health)| {
                let state = MemberState {
                    is_running: health != "exited",
                    problem: (health != "healthy").then(String::new),
                    is_outdated: true,
                };
                (format!("pg-{number}"), state)
            });
            let mut up = Up {
                runtime: &runtime,
                compose_file: "local.yml".into(),
                pass: &pass,
                at_once: false,
                skips_migrations: false,
                states: states.collect(),
                leaders: ["pg-1".to_owned()].into(),
                alerts: None,
                failing_components: ["pg".parse().unwrap()].into(),
            };
            let checked = up.plan().unwrap();
            let restarts = checked.stages().iter().filter_map(|stage| {
                let switchover = stage.steps[0]
                    .lines
                    .iter()
                    .find(|line| line.starts_with("if_primary"))?;
                let mark = if switchover.ends_with("|| true") {
                    "!"
                } else {
                    ""
                };
                Some(format!("{}{mark}", stage.restarts[0]))
            });
            assert_eq!(Vec::from_iter(restarts).join(" "), expected);
            assert_eq!(up.warnings().len(), 1 + forced);
            assert!(up.interrupted_members().is_empty());
            up.at_once = true;
            assert_eq!(up.interrupted_members().len(), expected.split(' ').count());
        }
    }

    #[test]
    fn running_members_with_older_files_are_replaced_in_the_order_of_the_plan() {
        let compiled = crate::fixture::minimal();
        let plan = &compiled.plans[Local.name()];
        let mut files = ComposeFile::default();
        for (path, file) in compiled.tree.iter() {
            if path.as_str().starts_with("minimal/local/") && is_compose_file(path.as_str()) {
                files
                    .services
                    .extend(ComposeFile::parse(&file.text).unwrap().services);
            }
        }
        let (same, other) = ("a".repeat(64), "b".repeat(64));
        // What runs of each service, and whether it was made from the files of today.
        let members = [
            ("redis-2", "running", &other),
            ("pg-1", "running", &other),
            ("pg-2", "exited", &other),
            ("pg-3", "running", &other),
            ("etcd-1", "running", &other),
            ("etcd-2", "running", &same),
            // Nothing takes its place.
            ("grafana-1", "running", &other),
        ];
        let services = members.map(|(name, ..)| format!("{name} {same}\n"));
        let containers = members.map(|(name, state, digest)| {
            let service = &files.services[name];
            let (image, own) = (service.image(), service.files_digest().unwrap_or_default());
            format!("1\t{name}\t{state}\tUp\t{image}\t{digest}\t{own}\n")
        });
        let state = format!(
            "==> containers 0\n{}\n==> services 0\n{}",
            containers.concat(),
            services.concat()
        );
        let files = std::sync::Arc::new(files);
        let outdated = |state: &str| {
            let observer = Observer::with_runner(plan, On::Local, |_| Ok(state.to_owned()));
            let mut observed = observer.observe(&[Topic::Containers]);
            observed.hosts.get_mut("").unwrap().described_services = files.clone();
            outdated_members(plan, &observed.states(plan))
        };
        let groups = outdated(&state);
        let names = groups
            .iter()
            .map(|members| members.iter().map(Restart::name).collect());
        let names: Vec<Vec<&str>> = names.collect();
        assert_eq!(
            names,
            [vec!["etcd-1"], vec!["pg-1", "pg-3"], vec!["redis-2"]]
        );
        let leads = |group: usize| {
            let first = groups[group][0];
            crate::step::leader_check(&Local, plan, first.workload, first.member)
        };
        assert_eq!(leads(0), None);
        assert!(leads(1).unwrap().ends_with("http://pg-1:8008"));
        // Nothing runs before the first start.
        assert!(outdated("==> containers 0\n\n==> services 0\n").is_empty());
    }
}
