//! Compares a cluster on Kubernetes with its manifests, as `kubectl` reaches it.
//!
//! One line lists the objects of the cluster: they tell which members are ready, and what is not described. Then Kubernetes is
//! asked what applying each manifest would change, so that settings which it adds itself are no difference.

pub(super) mod expiry;
mod field;
mod pod;
mod progress;
pub(super) mod survey;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use lurus_spec::Compiled;
use lurus_spec::plan::{self, Member, MemberAction, Plan, Platform as _, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::k3s::deployment::number_pods;
use lurus_spec::targets::k3s::manifests::{group_manifests, joined_manifests, manifest_bundle};
use lurus_spec::targets::k3s::state::kubectl_diff;
use lurus_spec::targets::k3s::{
    K3s, Objects, ProvidedSecret, parse_diff, parse_object_list, parse_objects,
};
use serde_json::Value;

use self::field::{added_fields, differences};
use self::pod::{NextStep, is_condition_true, is_running, unready_reason};
use super::{Finding, Kind, RunQuery, abbreviate};
use crate::system::outcome::Failure;
use crate::system::remote;

/// A cluster, and what is committed for Kubernetes.
pub(super) struct Cluster<'c> {
    plan: &'c Plan,
    manifests: Vec<Manifest>,
    /// The Secrets whose values this machine has.
    secrets: Vec<ProvidedSecret>,
}

/// A file of objects. That of a group includes its ConfigMaps.
struct Manifest {
    path: String,
    /// Its files, below `generated/`.
    files: Vec<String>,
    /// What asks Kubernetes for its differences.
    diff_command: String,
    objects: Objects,
}

/// How many manifests Kubernetes compares at the same time. More of them only wait for each other, until none is answered in time.
const MAX_CONCURRENT_DIFFS: usize = 4;

/// The annotation of every object that `kubectl apply` has made.
const APPLIED_ANNOTATION: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The label with the name of an object's group.
const GROUP_LABEL: &str = "app.kubernetes.io/name";

impl<'c> Cluster<'c> {
    /// Reads the manifests. `generated` is the folder of generated files.
    pub(super) fn of(
        generated: &Utf8Path,
        compiled: &Compiled,
        plan: &'c Plan,
    ) -> Result<Self, Failure> {
        let folder = format!("{}/{}/", compiled.name, K3s.name());
        let mut manifests = Vec::new();
        for (path, file) in compiled.tree.iter() {
            let path = path.as_str();
            let relative_path = path.strip_prefix(folder.as_str());
            // K3S itself applies what its hosts have.
            let is_manifest = |relative_path: &&str| {
                relative_path.ends_with(".yaml") && !relative_path.starts_with("bootstrap/")
            };
            let Some(relative_path) = relative_path.filter(is_manifest) else {
                continue;
            };
            let config_maps = match group_manifests(path) {
                Some([config_maps, _]) if config_maps.as_str() == path => continue,
                Some([config_maps, _]) => compiled.tree.get(&config_maps),
                None => None,
            };
            let config_maps = config_maps.map(|file| file.text.as_str());
            let text = joined_manifests(config_maps, Some(&file.text));
            let files = manifest_bundle(&compiled.tree, path);
            let on_disk = files.iter().map(|file| generated.join(file).into_string());
            let diff_command = kubectl_diff(&Vec::from_iter(on_disk));
            let objects = parse_objects(&text.unwrap_or_default());
            let objects = objects.map_err(|why| Failure::Machine(format!("{path}: {why}")))?;
            manifests.extend(objects.map(|objects| Manifest {
                path: relative_path.to_owned(),
                files,
                diff_command,
                objects,
            }));
        }
        let secrets = K3s::secrets(plan, generated.join(compiled.name.as_str()).as_str());
        let secrets = secrets.into_iter();
        Ok(Self {
            plan,
            manifests,
            secrets: secrets
                .filter(|provided| Utf8Path::new(&provided.file).exists())
                .collect(),
        })
    }

    /// The number of its members.
    pub(super) fn member_count(&self) -> usize {
        self.services().map(|group| group.members.len()).sum()
    }

    fn services(&self) -> impl Iterator<Item = &'c Workload> {
        let groups = self.plan.workloads.iter();
        groups.filter(|group| group.kind == plan::Kind::Service)
    }

    /// What differs, and which members run.
    pub(super) fn compare(&self, run_query: &RunQuery<'_>) -> (Vec<Finding>, BTreeSet<String>) {
        let answer = run_query(&K3s::state_command(self.plan));
        let mut live = match answer.and_then(|answer| parse_object_list(&answer)) {
            Ok(live) => live,
            Err(why) => return (vec![unreachable_finding(&why)], BTreeSet::new()),
        };
        number_pods(self.plan, &mut live);
        if !live.iter().any(|object| self.is_applied(object)) {
            return (vec![self.not_deployed()], BTreeSet::new());
        }
        let (mut findings, running) = self.members(&live);
        findings.extend(self.task_findings(&live));
        findings.extend(self.migrations(&live));
        findings.extend(self.unfinished_releases(&live));
        findings.extend(self.missing_certificates(run_query));
        findings.extend(self.schedule_findings(&live));
        let compared = remote::map_limited(MAX_CONCURRENT_DIFFS, &self.manifests, |manifest| {
            let answer = run_query(&manifest.diff_command);
            match answer.and_then(|answer| parse_diff(&answer)) {
                Ok(versions) => self.changes(manifest, &versions, &live),
                Err(why) => vec![self.refused_finding(manifest, &why, &live)],
            }
        });
        let mut compared: Vec<Finding> = compared.into_iter().flatten().collect();
        // What ends several of them is printed once.
        compared.sort_by_cached_key(|finding| finding.fix_commands.clone());
        findings.extend(compared);
        let secrets = remote::map_limited(MAX_CONCURRENT_DIFFS, &self.secrets, |provided| {
            secret_drift(provided, run_query)
        });
        findings.extend(secrets.into_iter().flatten());
        findings.extend(self.orphaned_objects(&live));
        (findings, running)
    }

    /// The finding for a Kubernetes without the cluster. It may be another one than the operator thinks, so nothing to type would
    /// start the cluster there.
    fn not_deployed(&self) -> Finding {
        let (name, folder) = (&self.plan.folder, K3s.name());
        Finding {
            subject: None,
            kind: Kind::NotReady,
            message: format!(
                "nothing of {name} is in the Kubernetes that `kubectl` reaches; generated/{name}/book/{folder}/planned.md says how to start it"
            ),
            fix_commands: vec![CONTEXT_HINT.to_owned()],
        }
    }

    /// The members that are not ready, and the names of those that run.
    fn members(&self, live: &[Value]) -> (Vec<Finding>, BTreeSet<String>) {
        let mut pods: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
        for object in live.iter().filter(|object| object["kind"] == "Pod") {
            if let Some(member) = K3s::member_of_pod(self.plan, object) {
                pods.entry(member.name.as_str()).or_default().push(object);
            }
        }
        let running = pods
            .iter()
            .filter(|(_, own)| own.iter().any(|pod| is_running(pod)));
        let running = running.map(|(name, _)| (*name).to_owned()).collect();
        let members = self.services().flat_map(|group| {
            let members = group.members.iter();
            members.map(move |member| (group, member))
        });
        let findings = members.filter_map(|(group, member)| match pods.get(member.name.as_str()) {
            Some(own) => self.unready_finding(member, own),
            None => Some(Finding {
                subject: None,
                kind: Kind::NotReady,
                message: format!("{}: not created", member.name),
                fix_commands: self.create_pods_command(group, live),
            }),
        });
        (findings.collect(), running)
    }

    /// The finding for a member without a ready pod. While one replaces the other, it has two.
    fn unready_finding(&self, member: &Member, pods: &[&Value]) -> Option<Finding> {
        let unready_reasons: Option<Vec<_>> = pods.iter().map(|pod| unready_reason(pod)).collect();
        let (pod, unready_reasons) = (pods.last()?, unready_reasons?.pop()?);
        let act = |act: MemberAction| K3s.command(self.plan, member, &act);
        let command = match unready_reasons.next_step {
            NextStep::Wait => None,
            NextStep::Logs => act(MemberAction::Logs),
            NextStep::Start => act(MemberAction::Start),
            NextStep::Describe => Some(kubectl_command("describe", pod)),
        };
        let host = pod["spec"]["nodeName"].as_str();
        let on = host.map_or_default(|host| format!(" on {host}"));
        Some(Finding {
            subject: None,
            kind: Kind::NotReady,
            message: format!("{}{on}: {}", member.name, unready_reasons.detail),
            fix_commands: lines(command),
        })
    }

    /// What creates the missing pods of a group, or shows why Kubernetes does not, although it should.
    fn create_pods_command(&self, group: &Workload, live: &[Value]) -> Vec<String> {
        let controllers = live.iter().filter(|object| {
            let kind = object["kind"].as_str().unwrap_or_default();
            ["DaemonSet", "Deployment", "StatefulSet"].contains(&kind)
                && object["metadata"]["labels"][GROUP_LABEL] == group.name.as_str()
        });
        let controllers: Vec<&Value> = controllers.collect();
        let is_whole = controllers.iter().all(|known| {
            let described = self.described_object(known);
            described.is_some_and(|one| one["spec"]["replicas"] == known["spec"]["replicas"])
        });
        if controllers.is_empty() || !is_whole {
            return vec![self.apply_command(live)];
        }
        let describe = controllers
            .iter()
            .map(|known| kubectl_command("describe", known));
        describe.collect()
    }

    /// The tasks that have not done their work.
    fn task_findings(&self, live: &[Value]) -> Vec<Finding> {
        let jobs = live.iter().filter(|object| object["kind"] == "Job");
        let findings = jobs.filter_map(|job| {
            self.described_object(job)?;
            let group = &job["metadata"]["labels"][GROUP_LABEL];
            let mut groups = self.plan.workloads.iter();
            let group = groups.find(|known| *group == known.name.as_str())?;
            let (how, act) = match (
                is_condition_true(job, "Complete"),
                is_condition_true(job, "Failed"),
            ) {
                (true, _) => return None,
                (false, true) => ("failed", MemberAction::Rerun),
                (false, false) => ("has not finished", MemberAction::Logs),
            };
            Some(Finding {
                subject: None,
                kind: Kind::NotReady,
                message: format!("{}: {how}", group.name),
                fix_commands: lines(K3s.command(self.plan, group.members.first()?, &act)),
            })
        });
        findings.collect()
    }

    /// The scheduled tasks whose last run failed, that are paused, or that wait for a run on a lost host.
    fn schedule_findings(&self, live: &[Value]) -> Vec<Finding> {
        let mut findings = Vec::new();
        for group in &self.plan.workloads {
            let (plan::Kind::Scheduled(_), Some(member)) = (&group.kind, group.members.first())
            else {
                continue;
            };
            let of_kind = |kind: &'static str| {
                let of_kind = live.iter().filter(move |object| object["kind"] == kind);
                of_kind.filter(|object| {
                    object["metadata"]["labels"][GROUP_LABEL] == group.name.as_str()
                })
            };
            let command = |act: MemberAction| K3s.command(self.plan, member, &act);
            let mut find = |kind: Kind, how: &str, command: Option<String>| {
                findings.push(Finding {
                    subject: None,
                    kind,
                    message: format!("{}: {how}", group.name),
                    fix_commands: lines(command),
                });
            };
            let last =
                of_kind("Job").max_by_key(|job| job["metadata"]["creationTimestamp"].as_str());
            if last.is_some_and(|job| is_condition_true(job, "Failed")) {
                find(
                    Kind::NotReady,
                    "the last run failed",
                    command(MemberAction::Logs),
                );
            }
            for pod in of_kind("Pod").filter(|pod| !pod["metadata"]["deletionTimestamp"].is_null())
            {
                let host = pod["spec"]["nodeName"].as_str().unwrap_or("HOST");
                let how = format!(
                    "no run starts until the one on {host} has finished; if {host} is lost, make sure that it is powered off, then mark it out of service"
                );
                find(
                    Kind::NotReady,
                    &how,
                    Some(K3s::abandon_runs_commands(self.plan, group, host)),
                );
            }
            if of_kind("CronJob").any(|schedule| schedule["spec"]["suspend"] == true) {
                find(
                    Kind::Drifted,
                    "the schedule is paused",
                    command(MemberAction::Resume),
                );
            }
        }
        findings
    }

    /// What applying a manifest would change, and what it would leave although it is not described.
    fn changes(
        &self,
        manifest: &Manifest,
        versions: &[[Value; 2]],
        live: &[Value],
    ) -> Vec<Finding> {
        let mut findings = changed_objects(versions, &self.apply_command(live));
        for described in manifest.objects.values() {
            let after = versions.iter().map(|[_, after]| after);
            let mut known = after.chain(live);
            let Some(known) = known.find(|known| key(known) == key(described)) else {
                continue;
            };
            let added = added_fields(described, known);
            if !added.is_empty() {
                findings.push(Finding {
                    subject: None,
                    kind: Kind::Drifted,
                    message: format!(
                        "{} has what is not described: {}",
                        title(known),
                        abbreviate(&added)
                    ),
                    fix_commands: vec![kubectl_command("edit", known)],
                });
            }
        }
        findings
    }

    /// The finding for a manifest that Kubernetes does not compare. Some settings of an object cannot change, as in `The
    /// StatefulSet "a" is invalid: spec: Forbidden: …`.
    fn refused_finding(&self, manifest: &Manifest, why: &str, live: &[Value]) -> Finding {
        let refused = why.split_once("\" is invalid: ").and_then(|(object, why)| {
            let (_, name) = object.rsplit_once('"')?;
            let mut objects = manifest.objects.values();
            let object = objects.find(|described| {
                let kind = described["kind"].as_str();
                described["metadata"]["name"] == name
                    && kind.is_some_and(|kind| object.contains(kind))
            })?;
            Some((object, why))
        });
        let Some((object, why)) = refused else {
            return Finding {
                subject: None,
                kind: Kind::Unknown,
                message: format!("cannot compare {}: {why}", manifest.path),
                fix_commands: vec![format!(
                    "kubectl diff -f generated/{}",
                    manifest.files.join(" -f generated/")
                )],
            };
        };
        let mut known = live.iter().filter(|known| key(known) == key(object));
        let is_same = known.all(|known| known["spec"]["selector"] == object["spec"]["selector"]);
        let delete = kubectl_command("delete", object);
        let apply = self.apply_command(live);
        Finding {
            subject: None,
            kind: Kind::Drifted,
            message: format!("{} cannot become as described: {why}", title(object)),
            fix_commands: match object["kind"].as_str().unwrap_or_default() {
                // Its pods run on, and the new one takes them over if it selects them.
                "StatefulSet" if is_same => vec![format!("{delete} --cascade=orphan"), apply],
                "DaemonSet" | "Deployment" | "Service" | "StatefulSet" => vec![delete, apply],
                // The data of a volume stays where it is.
                _ => Vec::new(),
            },
        }
    }

    /// The objects that were applied and are not described. A task that has ended does nothing any more, and an earlier migration
    /// stays unless it has failed: it may still run, and a revert needs its result.
    fn orphaned_objects(&self, live: &[Value]) -> Vec<Finding> {
        let left = live.iter().filter(|object| {
            let has_ended = object["kind"] == "Job" && is_condition_true(object, "Complete");
            let is_record = self.migrated_service(object).is_some()
                && (!is_condition_true(object, "Failed") || progress::is_skipped(object));
            self.is_applied(object)
                && !has_ended
                && !is_record
                && self.described_object(object).is_none()
        });
        let mut by_namespace: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
        for object in left {
            let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
            by_namespace.entry(namespace).or_default().push(object);
        }
        let findings = by_namespace.into_iter().flat_map(|(namespace, objects)| {
            let names: Vec<String> = objects.iter().map(|object| path(object)).collect();
            let delete = format!("kubectl -n {namespace} delete {}", names.join(" "));
            objects.into_iter().map(move |object| Finding {
                subject: None,
                kind: Kind::Drifted,
                message: format!("{} is not described", title(object)),
                fix_commands: vec![delete.clone()],
            })
        });
        findings.collect()
    }

    /// Whether an object comes from a manifest. Server-side apply leaves no annotation, and controllers copy labels to what they create.
    fn is_applied(&self, object: &Value) -> bool {
        let metadata = &object["metadata"];
        let is_labelled = metadata["labels"]["app.kubernetes.io/managed-by"]
            == self.plan.identity().label_prefix();
        let is_created = object["kind"] == "Pod" || !metadata["ownerReferences"].is_null();
        !metadata["annotations"][APPLIED_ANNOTATION].is_null() || is_labelled && !is_created
    }

    /// The line that applies all manifests in the way in which they were applied before.
    fn apply_command(&self, live: &[Value]) -> String {
        let mut applied = live.iter().filter(|object| self.is_applied(object));
        match applied.any(|object| object["metadata"]["annotations"][APPLIED_ANNOTATION].is_null())
        {
            true => format!(
                "{} --server-side --force-conflicts",
                K3s::apply_command(self.plan)
            ),
            false => K3s::apply_command(self.plan),
        }
    }

    fn objects(&self) -> impl Iterator<Item = &Value> {
        let manifests = self.manifests.iter();
        manifests.flat_map(|manifest| manifest.objects.values())
    }

    /// An object as it is described.
    fn described_object(&self, object: &Value) -> Option<&Value> {
        self.objects()
            .find(|described| key(described) == key(object))
    }
}

/// What shows which Kubernetes `kubectl` asks.
const CONTEXT_HINT: &str = "kubectl config view --minify";

/// The finding for a Kubernetes that does not answer.
fn unreachable_finding(why: &str) -> Finding {
    let is_missing = why.contains("kubectl") && why.ends_with("not found");
    let (message, fix_commands) = match is_missing {
        true => ("`kubectl` is not installed here".to_owned(), Vec::new()),
        false => (
            format!("Kubernetes does not answer: {why}"),
            vec![CONTEXT_HINT.to_owned()],
        ),
    };
    Finding {
        subject: None,
        kind: Kind::Unknown,
        message,
        fix_commands,
    }
}

/// The objects that would change, and the line that changes them.
fn changed_objects(versions: &[[Value; 2]], ends: &str) -> Vec<Finding> {
    let findings = versions.iter().filter_map(|[before, after]| {
        let how = if before.is_null() {
            " is not there".to_owned()
        } else {
            let fields = differences(before, after);
            if fields.is_empty() {
                return None;
            }
            format!(": {}", abbreviate(&fields))
        };
        Some(Finding {
            subject: None,
            kind: Kind::Drifted,
            message: format!("{}{how}", title(after)),
            fix_commands: vec![ends.to_owned()],
        })
    });
    findings.collect()
}

/// How a Secret differs from the files of the operator. What `kubectl` says about a file that it cannot read may contain a value.
fn secret_drift(provided: &ProvidedSecret, run_query: &RunQuery<'_>) -> Vec<Finding> {
    let answer = run_query(&provided.compare_command);
    match answer.and_then(|answer| parse_diff(&answer)) {
        Ok(versions) => {
            let mut findings = changed_objects(&versions, &provided.apply_command);
            if versions.iter().any(|both| would_replace(provided, both)) {
                for finding in &mut findings {
                    finding.message += "; this clone may have the wrong secrets, so get them from whoever deployed the cluster";
                    finding.fix_commands.clear();
                }
            }
            findings
        }
        Err(_) => vec![Finding {
            subject: None,
            kind: Kind::Unknown,
            message: format!(
                "cannot compare the values in {} with Kubernetes",
                provided.file
            ),
            fix_commands: Vec::new(),
        }],
    }
}

/// Whether giving a Secret would replace a password or the CA. Only a rotation does that safely.
fn would_replace(provided: &ProvidedSecret, both: &[Value; 2]) -> bool {
    let keys = survey::differing_keys(both);
    keys.iter()
        .any(|key| provided.has_variables || key == "ca.crt")
}

/// What identifies an object: its kind, its namespace and its name.
fn key(object: &Value) -> [&Value; 3] {
    let metadata = &object["metadata"];
    [&object["kind"], &metadata["namespace"], &metadata["name"]]
}

/// `StatefulSet a`
fn title(object: &Value) -> String {
    let [kind, _, name] = key(object).map(|part| part.as_str().unwrap_or_default());
    format!("{kind} {name}")
}

/// `statefulset/a`
fn path(object: &Value) -> String {
    let [kind, _, name] = key(object).map(|part| part.as_str().unwrap_or_default());
    format!("{}/{name}", kind.to_lowercase())
}

/// The line that does this to an object.
fn kubectl_command(verb: &str, object: &Value) -> String {
    let namespace = object["metadata"]["namespace"].as_str();
    let namespace = namespace.map_or_default(|namespace| format!(" -n {namespace}"));
    format!("kubectl{namespace} {verb} {}", path(object))
}

fn lines(command: Option<String>) -> Vec<String> {
    let lines = command.iter().flat_map(|command| command.lines());
    lines.map(str::to_owned).collect()
}
