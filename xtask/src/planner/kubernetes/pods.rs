//! Applies manifests in an order that Kubernetes does not know: one component at a time, and of a store one member at a time, the
//! primary last, with the component's own check in between.
//!
//! In: how Kubernetes differs from the manifests. Out: stages. While a store changes, its StatefulSet is told to replace no pod by
//! itself, and notes the commands that are due at the end. From both, a later rollout goes on where an interrupted one has stopped.

use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::file_tree::{Impact, TreePath};
use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, MemberAction, Plan, ScrapeSubject, Steps, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::k3s::K3s;
use lurus_spec::targets::k3s::is_deployment;
use lurus_spec::targets::k3s::manifests::manifest_bundle;
use lurus_spec::targets::k3s::migration::skip_migration;
use serde_json::{Value, json};

use crate::backend::runtime::{K3sRuntime, restart_time, start_timeout};
use crate::changes::Objects;
use crate::observe::alerts::Alerts;
use crate::observe::drift::Survey;
use crate::planner::encryption::Pass;
use crate::planner::migration::{self, Migrations};
use crate::planner::restart::RollingRestart;
use crate::planner::rollout::membership;
use crate::safety::{State, Waivers, health_gate};
use crate::step::{Action, Restart, RestartReason, Stage, Step, Subject};

/// What is known about the pods of a cluster before they change.
pub(crate) struct Pods<'p> {
    pub(crate) compiled: &'p Compiled,
    pub(crate) plan: &'p Plan,
    pub(crate) survey: &'p Survey,
    pub(crate) pass: &'p Pass,
    /// The primaries and leaders.
    pub(crate) leaders: &'p BTreeSet<String>,
    pub(crate) alerts: Option<Alerts>,
    pub(crate) waivers: Waivers,
    /// Whether the operator leaves the migrations out.
    pub(crate) skips_migrations: bool,
}

impl<'p> Pods<'p> {
    /// The groups whose manifests differ, or whose pods have not followed them yet.
    pub(crate) fn affected_groups(&self) -> impl Iterator<Item = &'p Workload> {
        self.plan.workloads.iter().filter(|group| {
            let own = |kind| self.survey.group_objects(kind, group.name.as_str());
            let is_behind = match group.kind {
                Kind::Service => group.members.iter().any(|one| !self.is_ready(group, one)),
                Kind::Task { .. } => !own("Job").all(|job| Survey::has_ended_as(job, "Complete")),
                Kind::Scheduled(_) => false,
            };
            is_behind
                || own("Deployment").any(Survey::has_older_pods)
                || self.needs_migration(group)
                || self.controller_handover(group).is_some()
                || self.is_update_paused(group)
                || !self.changes(&manifest(group)).is_empty()
        })
    }

    /// The pods as the checker sees them. One that is not ready counts as down.
    pub(crate) fn state(&self) -> State {
        let is_ready = |group: &_, member: &_| self.is_ready(group, member);
        let mut state = State::assume_healthy(self.plan, is_ready, self.leaders);
        state.alerts.clone_from(&self.alerts);
        for group in self
            .affected_groups()
            .filter(|group| self.is_replaced_by_rollout(group))
        {
            let mut pods = self.survey.group_objects("Pod", group.name.as_str());
            let image = group.image.to_string();
            let is_older = pods.any(|pod| pod["spec"]["containers"][0]["image"] != image);
            let is_forming = membership::becomes_a_cluster(group, self.replica_count(group));
            for (set, is_in) in [
                (&mut state.with_older_image, is_older),
                (&mut state.restarted, self.is_update_paused(group)),
                (
                    &mut state.with_pending_settings,
                    self.is_update_paused(group),
                ),
                (&mut state.forming_components, is_forming),
            ] {
                set.extend(is_in.then(|| group.component.to_string()));
            }
        }
        state
    }

    /// The steps that need a person.
    pub(crate) fn manual_steps(&self) -> Vec<String> {
        let mut steps = Vec::new();
        for group in self.affected_groups() {
            let objects = Objects::between(self.changes(&manifest(group)));
            steps.extend(objects.manual_steps(&self.impact(group)));
            let shrinks = self.replica_count(group) > group.members.len()
                && group.membership.remove.is_none();
            let leaving = group.resizing.iter().filter(|_| shrinks);
            steps.extend(leaving.map(|item| {
                format!(
                    "the members that leave {}: {}",
                    group.name, item.leaving.steps
                )
            }));
        }
        steps
    }

    pub(crate) fn stages(&self) -> Vec<Stage> {
        let mut stages = Vec::new();
        if !self.changes("storage.yaml").is_empty() {
            let hosts = K3s::volume_dir_commands(self.plan).into_iter();
            let steps = hosts.map(|(host, line)| {
                Step::new(Action::MakeDirectories(host.to_string()), vec![line])
            });
            stages.push(Stage::of(steps.collect()));
        }
        let shared = ["namespace.yaml", "storage.yaml", "network.yaml"].into_iter();
        let shared = shared.filter_map(|path| self.apply_if_changed(path));
        // A new K3S may still be installing Traefik.
        let of_traefik = self
            .apply_if_changed("middlewares.yaml")
            .into_iter()
            .flat_map(|apply| ["traefik_installed".to_owned(), apply]);
        let lines = shared
            .chain(of_traefik)
            .chain(self.survey.secrets.iter().cloned())
            .collect();
        stages.push(Stage::single_step(Action::ApplyShared, lines));
        stages.extend(membership::removal_stages(&K3s, self.plan, |group| {
            self.replica_count(group)
        }));
        stages.push(self.pass.cluster_wide_stage(&K3s, self.plan));

        let affected: Vec<&Workload> = self.affected_groups().collect();
        let mut start_steps: Vec<_> = self.plan.order.iter().collect();
        if self.pass.is_downgrade() {
            start_steps.reverse();
        }
        let mut migrations =
            Migrations::find_pending(self.plan, |group| self.needs_migration(group));
        let mut last = Vec::new();
        for start_step in start_steps {
            let own = affected.iter().copied();
            let own: Vec<&Workload> = own
                .filter(|own| own.component == start_step.component)
                .collect();
            if own.is_empty() {
                continue;
            }
            let pending = migrations
                .take_required_by(&start_step.component)
                .into_iter();
            stages.extend(pending.map(|group| self.migration(group, &affected)));
            stages.extend(self.component_stages(&start_step.component, &own));
            // Those that watch others can be healthy only at the end.
            if start_step.watches {
                &mut last
            } else {
                &mut stages
            }
            .push(health_gate(&start_step.component));
        }
        let edge = self.apply_if_changed("edge.yaml").into_iter().collect();
        stages.push(Stage::single_step(Action::ApplyEdge, edge));
        // Until now, clients and monitoring may have used the names of the former pods.
        for group in &affected {
            if let Some(line) = self.controller_handover(group) {
                let action = Action::AwaitPods(group.name.to_string(), Vec::new());
                let step = Step::new(
                    action,
                    vec![line, K3s::wait_for_rollout_command(self.plan, group)],
                );
                let time = restart_time(group, None) * group.members.len() as u64;
                stages.push(step.with_extra_time(time).into_stage());
            }
        }
        // A task may wait for members that start later.
        let tasks = affected
            .iter()
            .filter(|group| matches!(group.kind, Kind::Task { .. }));
        let tasks = tasks.map(|group| self.wait_for_task(group));
        stages.push(Step::new(Action::Prune, self.survey.prune_commands.clone()).into_stage());
        stages.push(Step::new(Action::AwaitTasks, tasks.collect()).into_stage());
        stages.extend(last);
        stages
    }

    /// The line that waits until a task has finished.
    fn wait_for_task(&self, task: &Workload) -> String {
        let (space, own) = (self.plan.identity().project(), label(task));
        format!("kubectl -n {space} wait --for=condition=Complete --timeout=15m job -l {own}")
    }

    fn needs_migration(&self, group: &Workload) -> bool {
        let name = group.name.to_string();
        !self.changes(&format!("migrations/{name}.yaml")).is_empty()
            || self.survey.migrating_services.contains(&name)
    }

    /// The line that moves the pods of a group to another kind of controller, if it still has the former one: the service has gained or
    /// lost a volume. COMPAT(0.5.0): every service was a StatefulSet.
    fn controller_handover(&self, group: &Workload) -> Option<String> {
        let (name, space) = (group.name.as_str(), self.plan.identity().project());
        let [from, to] = match is_deployment(self.plan, group) {
            true => ["StatefulSet", "Deployment"],
            false => ["Deployment", "StatefulSet"],
        };
        let mut previous = self.survey.group_objects(from, name);
        let is_due = group.kind == Kind::Service
            && previous.any(|object| object["metadata"]["name"] == name);
        is_due.then(|| shell_line(&["handed_over", &space, name, from, to]))
    }

    /// The stage of a migration. It waits for the tasks that create its databases and users.
    fn migration(&self, group: &Workload, affected: &[&Workload]) -> Stage {
        if self.skips_migrations {
            let action = Action::Apply(format!("{}.migration", group.name));
            return Stage::single_step(action, vec![skip_migration(self.plan, group)]);
        }
        let tasks = self
            .plan
            .migration_prerequisites(group)
            .into_iter()
            .filter(|item| {
                let is_affected = affected.iter().any(|other| other.name == item.name);
                is_affected && matches!(item.kind, Kind::Task { .. })
            });
        let lines = tasks.map(|task| self.wait_for_task(task));
        let lines = lines.chain(migration::guard_commands(&K3s, self.plan, group));
        let run = K3s::migration_command(self.plan, group);
        let run = migration::with_diagnostics(&K3s, self.plan, group, run, |_| true);
        migration::stage(group, lines.chain([run]).collect())
    }

    /// The stages of one component, of which these groups are concerned.
    fn component_stages(&self, name: &Name, groups: &[&Workload]) -> Vec<Stage> {
        let in_turn = |group: &&&Workload| self.is_replaced_by_rollout(group);
        let stores: Vec<&Workload> = groups.iter().filter(in_turn).copied().collect();
        let [first, last] = [0, 1].map(|at| {
            let lines = groups
                .iter()
                .flat_map(|own| self.exec_in_member(own, &self.settings_commands(own)[at]));
            lines.collect::<Vec<_>>()
        });
        let mut stages = vec![Stage::single_step(
            Action::Configure(name.to_string()),
            first,
        )];

        // A new exporter may log in as a user that old members lack, and would report them as down.
        let (exporters, others): (Vec<&Workload>, Vec<&Workload>) = groups
            .iter()
            .partition(|own| self.is_exporter_for(own, &stores));
        let mut lines: Vec<String> = stores
            .iter()
            .map(|own| self.update_strategy_command(own, true))
            .collect();
        for group in others {
            let mut jobs = self.survey.group_objects("Job", group.name.as_str());
            let has_failed = matches!(group.kind, Kind::Task { .. })
                && jobs.any(|job| Survey::has_ended_as(job, "Failed"));
            let space = self.plan.identity().project();
            lines.extend(
                has_failed.then(|| format!("kubectl -n {space} delete job -l {}", label(group))),
            );
            lines.push(self.apply_command(&manifest(group)));
        }
        stages.push(Stage::single_step(Action::Apply(name.to_string()), lines));

        let runtime = K3sRuntime::new(self.plan);
        for group in &stores {
            let members = group.members.iter().filter(|one| !self.is_done(group, one));
            let members = members.map(|member| Restart {
                workload: group,
                member,
                reason: RestartReason::Changed,
                is_running: self.is_ready(group, member),
            });
            let members: Vec<Restart<'_>> = members.collect();
            let rolling = RollingRestart {
                runtime: &runtime,
                component: name,
                leaders: self.leaders,
                waivers: self.waivers,
            };
            stages.extend(rolling.stages(&members));
        }
        stages.push(Stage::single_step(
            Action::Configure(name.to_string()),
            last,
        ));

        let mut lines: Vec<String> = stores
            .iter()
            .map(|own| self.update_strategy_command(own, false))
            .collect();
        lines.extend(
            exporters
                .iter()
                .map(|own| self.apply_command(&manifest(own))),
        );
        let services = groups.iter().filter(|group| {
            group.kind == Kind::Service && self.controller_handover(group).is_none()
        });
        lines.extend(services.flat_map(|group| {
            let released = self.guarded_release_command(group).into_iter();
            released.chain([K3s::wait_for_rollout_command(self.plan, group)])
        }));
        let time = groups
            .iter()
            .map(|group| restart_time(group, None) * group.members.len() as u64);
        let sole = groups.iter().filter_map(|group| match &group.members[..] {
            [only] if self.has_new_template(group) && !self.is_replaced_by_rollout(group) => {
                Some(Subject::of(group, only))
            }
            _ => None,
        });
        let step = Step::new(Action::AwaitPods(name.to_string(), sole.collect()), lines);
        stages.push(step.with_extra_time(time.sum()).into_stage());
        stages
    }

    /// The line that stops a bad release at its first pod, and rolls it back; `None` unless Kubernetes replaces the pods of an application.
    fn guarded_release_command(&self, group: &Workload) -> Option<String> {
        let is_application = group.connections.is_some() && group.volumes.is_empty();
        let space = self.plan.identity().project();
        let seconds = start_timeout(group, None).to_string();
        let function = match is_deployment(self.plan, group) {
            true => "deployed",
            false => "released",
        };
        (is_application && self.has_new_template(group))
            .then(|| shell_line(&[function, &space, group.name.as_str(), &seconds]))
    }

    /// Whether a group is an exporter that queries the members of one of these stores.
    fn is_exporter_for(&self, exporter: &Workload, stores: &[&Workload]) -> bool {
        self.plan.scrapes.iter().any(|scrape| {
            let ScrapeSubject::Probed { group, .. } = &scrape.subject else {
                return false;
            };
            scrape.group == exporter.name && stores.iter().any(|store| store.name == *group)
        })
    }

    /// The commands that change settings for all members of a group, before these get new pods and after.
    fn settings_commands(&self, group: &Workload) -> [BTreeSet<String>; 2] {
        let sets = self
            .survey
            .group_objects("StatefulSet", group.name.as_str());
        let annotated_commands = sets
            .filter_map(|set| set["metadata"]["annotations"][self.pending_annotation()].as_str());
        let annotated_commands = annotated_commands.flat_map(|annotated_commands| {
            serde_json::from_str::<Vec<String>>(annotated_commands).unwrap_or_default()
        });
        let mut commands = [BTreeSet::new(), annotated_commands.collect()];
        let objects = Objects::between(self.changes(&manifest(group)));
        for Steps {
            first,
            post_command,
            ..
        } in objects.automatic_steps(&self.impact(group))
        {
            commands[0].extend(first);
            commands[1].extend(post_command);
        }
        commands
    }

    /// The lines that run commands in one member of a group, which is ready now.
    fn exec_in_member(&self, group: &Workload, commands: &BTreeSet<String>) -> Vec<String> {
        let member = group.members.iter().find(|one| self.is_ready(group, one));
        let lines = commands.iter().filter_map(|command| {
            let args = ["sh", "-c", command].map(str::to_owned);
            K3s.command(self.plan, member?, &MemberAction::Run(args.into()))
        });
        lines.collect()
    }

    /// The annotation with the commands that are due at the end.
    fn pending_annotation(&self) -> String {
        format!("{}/due", self.plan.identity().label_prefix())
    }

    /// Whether the members of a group are replaced here, and not by Kubernetes: they have data, and run with another template.
    fn is_replaced_by_rollout(&self, group: &Workload) -> bool {
        !group.volumes.is_empty() && (self.is_update_paused(group) || self.has_new_template(group))
    }

    fn has_new_template(&self, group: &Workload) -> bool {
        self.changes(&manifest(group))
            .iter()
            .any(|[before, after]| {
                (before["kind"] == "StatefulSet"
                    || before["kind"] == "Deployment" && is_deployment(self.plan, group))
                    && before["spec"]["template"] != after["spec"]["template"]
            })
    }

    /// Whether a rollout has told the StatefulSet of a group to wait.
    fn is_update_paused(&self, group: &Workload) -> bool {
        let mut stateful_sets = self
            .survey
            .group_objects("StatefulSet", group.name.as_str());
        stateful_sets.any(|set| set["spec"]["updateStrategy"]["type"] == "OnDelete")
    }

    /// Whether an interrupted rollout has dealt with a member.
    fn is_done(&self, group: &Workload, member: &Member) -> bool {
        let mut stateful_sets = self
            .survey
            .group_objects("StatefulSet", group.name.as_str());
        let today = stateful_sets
            .next()
            .map(|set| &set["status"]["updateRevision"]);
        let has = self.pod(group, member);
        let has = has.map(|pod| &pod["metadata"]["labels"]["controller-revision-hash"]);
        !self.has_new_template(group) && has == today && self.is_ready(group, member)
    }

    fn is_ready(&self, group: &Workload, member: &Member) -> bool {
        self.pod(group, member).is_some_and(Survey::is_ready)
    }

    fn pod<'s>(&'s self, group: &'s Workload, member: &Member) -> Option<&'s Value> {
        let mut pods = self.survey.group_objects("Pod", group.name.as_str());
        pods.find(|pod| {
            K3s::member_of_pod(self.plan, pod)
                .is_some_and(|candidate| candidate.name == member.name)
        })
    }

    /// The number of members that Kubernetes keeps of a group.
    fn replica_count(&self, group: &Workload) -> usize {
        let own = ["Deployment", "StatefulSet"].into_iter();
        let own = own.flat_map(|kind| self.survey.group_objects(kind, group.name.as_str()));
        let sizes = own.filter_map(|own| usize::try_from(own["spec"]["replicas"].as_u64()?).ok());
        sizes.sum()
    }

    /// The line that tells a StatefulSet to wait, or to replace its pods by itself again.
    fn update_strategy_command(&self, group: &Workload, waits: bool) -> String {
        let [_, last] = self.settings_commands(group);
        let pending = (waits && !last.is_empty()).then(|| json!(last).to_string());
        let strategy = if waits { "OnDelete" } else { "RollingUpdate" };
        let patch = json!({
            "metadata": {"annotations": {self.pending_annotation(): pending}},
            "spec": {"updateStrategy": {"type": strategy, "rollingUpdate": null}},
        });
        let (space, patch) = (self.plan.identity().project(), patch.to_string());
        let name = group.name.as_str();
        shell_line(&[
            "kubectl",
            "-n",
            &space,
            "patch",
            "statefulset",
            name,
            "-p",
            &patch,
        ])
    }

    fn changes(&self, path: &str) -> &'p [[Value; 2]] {
        self.survey.changes.get(path).map_or(&[], Vec::as_slice)
    }

    /// The line that applies a manifest, if that changes anything.
    fn apply_if_changed(&self, path: &str) -> Option<String> {
        (!self.changes(path).is_empty()).then(|| self.apply_command(path))
    }

    fn apply_command(&self, path: &str) -> String {
        let path = format!("{}/k3s/{path}", self.plan.folder);
        let files = manifest_bundle(&self.compiled.tree, &path);
        format!(
            "kubectl apply -f generated/{}",
            files.join(" -f generated/")
        )
    }

    fn impact(&self, group: &Workload) -> Impact {
        let path = TreePath::new(&format!("{}/k3s/{}", self.compiled.name, manifest(group)));
        let file = path.ok().and_then(|path| self.compiled.tree.get(&path));
        file.map_or_default(|file| file.impact.clone())
    }
}

fn manifest(group: &Workload) -> String {
    format!("groups/{}.yaml", group.name)
}

fn label(group: &Workload) -> String {
    format!("app.kubernetes.io/name={}", group.name)
}
