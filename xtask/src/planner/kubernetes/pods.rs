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
use lurus_spec::targets::hosts::quoted;
use lurus_spec::targets::k3s::K3s;
use lurus_spec::targets::k3s::is_deployment;
use lurus_spec::targets::k3s::manifests::applied_together;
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
use crate::safety::{State, Waivers, healthy};
use crate::step::{Action, Reason, Restart, Stage, Step, Subject};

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
    pub(crate) fn affected(&self) -> impl Iterator<Item = &'p Workload> {
        self.plan.workloads.iter().filter(|group| {
            let own = |kind| self.survey.of(kind, group.name.as_str());
            let is_behind = match group.kind {
                Kind::Service => group.members.iter().any(|one| !self.is_ready(group, one)),
                Kind::Task { .. } => !own("Job").all(|job| Survey::has_ended_as(job, "Complete")),
                Kind::Scheduled(_) => false,
            };
            is_behind
                || own("Deployment").any(Survey::has_older_pods)
                || self.needs_migration(group)
                || self.handover(group).is_some()
                || self.is_held(group)
                || !self.changes(&manifest(group)).is_empty()
        })
    }

    /// The pods as the checker sees them. One that is not ready counts as down.
    pub(crate) fn state(&self) -> State {
        let is_ready = |group: &_, member: &_| self.is_ready(group, member);
        let mut state = State::running(self.plan, is_ready, self.leaders);
        state.alerts.clone_from(&self.alerts);
        for group in self
            .affected()
            .filter(|group| self.is_replaced_by_rollout(group))
        {
            let mut pods = self.survey.of("Pod", group.name.as_str());
            let image = group.image.to_string();
            let is_older = pods.any(|pod| pod["spec"]["containers"][0]["image"] != image);
            let is_forming = membership::becomes_a_cluster(group, self.size(group));
            for (set, is_in) in [
                (&mut state.older, is_older),
                (&mut state.restarted, self.is_held(group)),
                (&mut state.unsettled, self.is_held(group)),
                (&mut state.forming, is_forming),
            ] {
                set.extend(is_in.then(|| group.component.to_string()));
            }
        }
        state
    }

    /// The steps that need a person.
    pub(crate) fn manual_steps(&self) -> Vec<String> {
        let mut steps = Vec::new();
        for group in self.affected() {
            let objects = Objects::between(self.changes(&manifest(group)));
            steps.extend(objects.manual_steps(&self.impact(group)));
            let shrinks =
                self.size(group) > group.members.len() && group.membership.remove.is_none();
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
            let hosts = K3s::directories(self.plan).into_iter();
            let steps = hosts.map(|(host, line)| {
                Step::new(Action::MakeDirectories(host.to_string()), vec![line])
            });
            stages.push(Stage::of(steps.collect()));
        }
        let shared = ["namespace.yaml", "storage.yaml", "network.yaml"].into_iter();
        let shared = shared.filter_map(|path| self.apply(path));
        // A new K3S may still be installing Traefik.
        let of_traefik = self
            .apply("middlewares.yaml")
            .into_iter()
            .flat_map(|apply| ["traefik_installed".to_owned(), apply]);
        let lines = shared
            .chain(of_traefik)
            .chain(self.survey.secrets.iter().cloned())
            .collect();
        stages.push(Stage::single_step(Action::ApplyShared, lines));
        stages.extend(membership::removal_stages(&K3s, self.plan, |group| {
            self.size(group)
        }));
        stages.push(self.pass.orders(&K3s, self.plan));

        let concerned: Vec<&Workload> = self.affected().collect();
        let mut start_steps: Vec<_> = self.plan.order.iter().collect();
        if self.pass.is_falling() {
            start_steps.reverse();
        }
        let mut migrations = Migrations::due(self.plan, |group| self.needs_migration(group));
        let mut last = Vec::new();
        for start_step in start_steps {
            let own = concerned.iter().copied();
            let own: Vec<&Workload> = own
                .filter(|own| own.component == start_step.component)
                .collect();
            if own.is_empty() {
                continue;
            }
            let due = migrations.before(&start_step.component).into_iter();
            stages.extend(due.map(|group| self.migration(group, &concerned)));
            stages.extend(self.component(&start_step.component, &own));
            // Those that watch others can be healthy only at the end.
            if start_step.watches {
                &mut last
            } else {
                &mut stages
            }
            .push(healthy(&start_step.component));
        }
        let edge = self.apply("edge.yaml").into_iter().collect();
        stages.push(Stage::single_step(Action::ApplyEdge, edge));
        // Until now, clients and monitoring may have used the names of the former pods.
        for group in &concerned {
            if let Some(line) = self.handover(group) {
                let action = Action::AwaitPods(group.name.to_string(), Vec::new());
                let step = Step::new(action, vec![line, K3s::rolled_out(self.plan, group)]);
                let time = restart_time(group, None) * group.members.len() as u64;
                stages.push(step.allowing(time).into_stage());
            }
        }
        // A task may wait for members that start later.
        let tasks = concerned
            .iter()
            .filter(|group| matches!(group.kind, Kind::Task { .. }));
        let tasks = tasks.map(|group| self.finished(group));
        stages.push(Step::new(Action::Prune, self.survey.prune_commands.clone()).into_stage());
        stages.push(Step::new(Action::AwaitTasks, tasks.collect()).into_stage());
        stages.extend(last);
        stages
    }

    /// The line that waits until a task has finished.
    fn finished(&self, task: &Workload) -> String {
        let (space, own) = (self.plan.identity().project(), label(task));
        format!("kubectl -n {space} wait --for=condition=Complete --timeout=15m job -l {own}")
    }

    fn needs_migration(&self, group: &Workload) -> bool {
        let name = group.name.to_string();
        !self.changes(&format!("migrations/{name}.yaml")).is_empty()
            || self.survey.migrating.contains(&name)
    }

    /// The line that moves the pods of a group to another kind of controller, if it still has the former one: the service has gained or
    /// lost a volume. COMPAT(0.5.0): every service was a StatefulSet.
    fn handover(&self, group: &Workload) -> Option<String> {
        let (name, space) = (group.name.as_str(), self.plan.identity().project());
        let [from, to] = match is_deployment(self.plan, group) {
            true => ["StatefulSet", "Deployment"],
            false => ["Deployment", "StatefulSet"],
        };
        let mut previous = self.survey.of(from, name);
        let is_due = group.kind == Kind::Service
            && previous.any(|object| object["metadata"]["name"] == name);
        is_due.then(|| quoted(&["handed_over", &space, name, from, to]))
    }

    /// The stage of a migration. It waits for the tasks that create its databases and users.
    fn migration(&self, group: &Workload, concerned: &[&Workload]) -> Stage {
        if self.skips_migrations {
            let action = Action::Apply(format!("{}.migration", group.name));
            return Stage::single_step(action, vec![skip_migration(self.plan, group)]);
        }
        let tasks = self
            .plan
            .before_migration(group)
            .into_iter()
            .filter(|item| {
                let is_concerned = concerned.iter().any(|other| other.name == item.name);
                is_concerned && matches!(item.kind, Kind::Task { .. })
            });
        let lines = tasks.map(|task| self.finished(task));
        let lines = lines.chain(migration::guards(&K3s, self.plan, group));
        let run = K3s::migrate(self.plan, group);
        let run = migration::diagnosed(&K3s, self.plan, group, run, |_| true);
        migration::stage(group, lines.chain([run]).collect())
    }

    /// The stages of one component, of which these groups are concerned.
    fn component(&self, name: &Name, groups: &[&Workload]) -> Vec<Stage> {
        let in_turn = |group: &&&Workload| self.is_replaced_by_rollout(group);
        let stores: Vec<&Workload> = groups.iter().filter(in_turn).copied().collect();
        let [first, last] = [0, 1].map(|at| {
            let lines = groups
                .iter()
                .flat_map(|own| self.inside(own, &self.settings(own)[at]));
            lines.collect::<Vec<_>>()
        });
        let mut stages = vec![Stage::single_step(
            Action::Configure(name.to_string()),
            first,
        )];

        // A new exporter may log in as a user that old members lack, and would report them as down.
        let (exporters, others): (Vec<&Workload>, Vec<&Workload>) =
            groups.iter().partition(|own| self.queries(own, &stores));
        let mut lines: Vec<String> = stores
            .iter()
            .map(|own| self.update_strategy_command(own, true))
            .collect();
        for group in others {
            let mut jobs = self.survey.of("Job", group.name.as_str());
            let has_failed = matches!(group.kind, Kind::Task { .. })
                && jobs.any(|job| Survey::has_ended_as(job, "Failed"));
            let space = self.plan.identity().project();
            lines.extend(
                has_failed.then(|| format!("kubectl -n {space} delete job -l {}", label(group))),
            );
            lines.push(self.applied(&manifest(group)));
        }
        stages.push(Stage::single_step(Action::Apply(name.to_string()), lines));

        let runtime = K3sRuntime::new(self.plan);
        for group in &stores {
            let members = group.members.iter().filter(|one| !self.is_done(group, one));
            let members = members.map(|member| Restart {
                workload: group,
                member,
                reason: Reason::Changed,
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
        lines.extend(exporters.iter().map(|own| self.applied(&manifest(own))));
        let services = groups
            .iter()
            .filter(|group| group.kind == Kind::Service && self.handover(group).is_none());
        lines.extend(services.flat_map(|group| {
            let released = self.released(group).into_iter();
            released.chain([K3s::rolled_out(self.plan, group)])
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
        stages.push(step.allowing(time.sum()).into_stage());
        stages
    }

    /// The line that stops a bad release at its first pod, and rolls it back; `None` unless Kubernetes replaces the pods of an application.
    fn released(&self, group: &Workload) -> Option<String> {
        let is_application = group.connections.is_some() && group.volumes.is_empty();
        let space = self.plan.identity().project();
        let seconds = start_timeout(group, None).to_string();
        let function = match is_deployment(self.plan, group) {
            true => "deployed",
            false => "released",
        };
        (is_application && self.has_new_template(group))
            .then(|| quoted(&[function, &space, group.name.as_str(), &seconds]))
    }

    /// Whether a group is an exporter that queries the members of one of these stores.
    fn queries(&self, exporter: &Workload, stores: &[&Workload]) -> bool {
        self.plan.scrapes.iter().any(|scrape| {
            let ScrapeSubject::Probed { group, .. } = &scrape.about else {
                return false;
            };
            scrape.group == exporter.name && stores.iter().any(|store| store.name == *group)
        })
    }

    /// The commands that change settings for all members of a group, before these get new pods and after.
    fn settings(&self, group: &Workload) -> [BTreeSet<String>; 2] {
        let sets = self.survey.of("StatefulSet", group.name.as_str());
        let noted = sets.filter_map(|set| set["metadata"]["annotations"][self.due()].as_str());
        let noted =
            noted.flat_map(|noted| serde_json::from_str::<Vec<String>>(noted).unwrap_or_default());
        let mut commands = [BTreeSet::new(), noted.collect()];
        let objects = Objects::between(self.changes(&manifest(group)));
        for Steps { first, last, .. } in objects.automatic_steps(&self.impact(group)) {
            commands[0].extend(first);
            commands[1].extend(last);
        }
        commands
    }

    /// The lines that run commands in one member of a group, which is ready now.
    fn inside(&self, group: &Workload, commands: &BTreeSet<String>) -> Vec<String> {
        let member = group.members.iter().find(|one| self.is_ready(group, one));
        let lines = commands.iter().filter_map(|command| {
            let args = ["sh", "-c", command].map(str::to_owned);
            K3s.command(self.plan, member?, &MemberAction::Run(args.into()))
        });
        lines.collect()
    }

    /// The annotation with the commands that are due at the end.
    fn due(&self) -> String {
        format!("{}/due", self.plan.identity().word())
    }

    /// Whether the members of a group are replaced here, and not by Kubernetes: they have data, and run with another template.
    fn is_replaced_by_rollout(&self, group: &Workload) -> bool {
        !group.volumes.is_empty() && (self.is_held(group) || self.has_new_template(group))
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
    fn is_held(&self, group: &Workload) -> bool {
        let mut stateful_sets = self.survey.of("StatefulSet", group.name.as_str());
        stateful_sets.any(|set| set["spec"]["updateStrategy"]["type"] == "OnDelete")
    }

    /// Whether an interrupted rollout has dealt with a member.
    fn is_done(&self, group: &Workload, member: &Member) -> bool {
        let mut stateful_sets = self.survey.of("StatefulSet", group.name.as_str());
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
        let mut pods = self.survey.of("Pod", group.name.as_str());
        pods.find(|pod| {
            K3s::member(self.plan, pod).is_some_and(|candidate| candidate.name == member.name)
        })
    }

    /// The number of members that Kubernetes keeps of a group.
    fn size(&self, group: &Workload) -> usize {
        let own = ["Deployment", "StatefulSet"].into_iter();
        let own = own.flat_map(|kind| self.survey.of(kind, group.name.as_str()));
        let sizes = own.filter_map(|own| usize::try_from(own["spec"]["replicas"].as_u64()?).ok());
        sizes.sum()
    }

    /// The line that tells a StatefulSet to wait, or to replace its pods by itself again.
    fn update_strategy_command(&self, group: &Workload, waits: bool) -> String {
        let [_, last] = self.settings(group);
        let due = (waits && !last.is_empty()).then(|| json!(last).to_string());
        let strategy = if waits { "OnDelete" } else { "RollingUpdate" };
        let patch = json!({
            "metadata": {"annotations": {self.due(): due}},
            "spec": {"updateStrategy": {"type": strategy, "rollingUpdate": null}},
        });
        let (space, patch) = (self.plan.identity().project(), patch.to_string());
        let name = group.name.as_str();
        quoted(&[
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
    fn apply(&self, path: &str) -> Option<String> {
        (!self.changes(path).is_empty()).then(|| self.applied(path))
    }

    fn applied(&self, path: &str) -> String {
        let path = format!("{}/k3s/{path}", self.plan.folder);
        let files = applied_together(&self.compiled.tree, &path);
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
