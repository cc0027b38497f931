//! What a rollout has to know about a cluster on Kubernetes.
//!
//! In: the manifests, and something that asks Kubernetes. Out: a [`Survey`]. Nothing is changed.

use std::collections::BTreeMap;

use camino::Utf8Path;
use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::targets::k3s::deployment::number_pods;
use lurus_spec::targets::k3s::{K3s, parse_diff, parse_object_list};
use serde_json::Value;

use super::field::differences;
use super::pod::{is_condition_true, unready_reason};
use super::{Cluster, GROUP_LABEL, MAX_CONCURRENT_DIFFS, Manifest, RunQuery};
use crate::system::outcome::Failure;
use crate::system::remote;

/// How a cluster on Kubernetes differs from its manifests.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The objects in its namespaces.
    pub(crate) live_objects: Vec<Value>,
    /// For each manifest, by its path in the folder of the target: the objects that would change, as they are and as they would be.
    pub(crate) changes: BTreeMap<String, Vec<[Value; 2]>>,
    /// The lines that give Kubernetes the Secrets that differ.
    pub(crate) secrets: Vec<String>,
    /// The variables of which Kubernetes has other values.
    pub(crate) differing_variables: Vec<String>,
    /// The members that do not become ready by themselves: the host of each, and the reason.
    pub(crate) broken_members: Vec<(String, String)>,
    /// What Kubernetes would refuse, with what to type.
    pub(crate) refused: Vec<String>,
    /// The lines that delete what is not described any more.
    pub(crate) prune_commands: Vec<String>,
    /// The services whose migration has been applied, and has not succeeded.
    pub(crate) migrating_services: Vec<String>,
}

/// Asks Kubernetes; without `run_query` there is none yet.
pub(crate) fn survey(
    generated: &Utf8Path,
    compiled: &Compiled,
    plan: &Plan,
    run_query: Option<&RunQuery<'_>>,
) -> Result<Survey, Failure> {
    let cluster = Cluster::of(generated, compiled, plan)?;
    let live = run_query.map(|run_query| {
        run_query(&K3s::state_command(plan)).and_then(|answer| parse_object_list(&answer))
    });
    let live = live.transpose().map_err(|why| {
        Failure::Machine(format!(
            "nothing was changed: Kubernetes does not answer: {why}"
        ))
    })?;
    let mut live = live.unwrap_or_default();
    number_pods(plan, &mut live);
    let run_query = run_query.filter(|_| live.iter().any(|object| cluster.is_applied(object)));
    let compare = |line: &str| {
        let answer =
            run_query.map(|run_query| run_query(line).and_then(|answer| parse_diff(&answer)));
        // Nothing can be tried in a namespace that is not there.
        answer
            .filter(|answer| !matches!(answer, Err(why) if why.contains("(NotFound): namespaces")))
    };
    let mut survey = Survey::default();
    let answers = remote::map_limited(MAX_CONCURRENT_DIFFS, &cluster.manifests, |manifest| {
        compare(&manifest.diff_command).unwrap_or_else(|| Ok(all_new(manifest)))
    });
    for (manifest, answer) in cluster.manifests.iter().zip(answers) {
        match answer {
            Ok(mut versions) => {
                versions.retain(|[before, after]| !differences(before, after).is_empty());
                survey.changes.insert(manifest.path.clone(), versions);
            }
            Err(why) => {
                let finding = cluster.refused_finding(manifest, &why, &live);
                let first = finding
                    .fix_commands
                    .first()
                    .map(|line| format!("; run `{line}`"));
                let first = first.unwrap_or_default();
                survey.refused.push(format!("{}{first}", finding.message));
            }
        }
    }
    let answers = remote::map_limited(MAX_CONCURRENT_DIFFS, &cluster.secrets, |provided| {
        compare(&provided.compare_command)
    });
    for (provided, answer) in cluster.secrets.iter().zip(answers) {
        match answer {
            Some(Ok(versions)) if versions.is_empty() => continue,
            Some(Ok(versions)) if provided.has_variables => {
                survey.differing_variables = versions.iter().flat_map(differing_keys).collect();
            }
            // What `kubectl` says about a file that it cannot read may contain a value.
            Some(Err(_)) => survey.refused.push(format!(
                "cannot compare the values in {} with Kubernetes",
                provided.file
            )),
            Some(Ok(_)) | None => {}
        }
        survey.secrets.push(provided.apply_command.clone());
    }
    survey.broken_members = live
        .iter()
        .filter_map(|pod| failure_reason(plan, pod))
        .collect();
    let left = cluster.orphaned_objects(&live).into_iter();
    survey.prune_commands = left.flat_map(|finding| finding.fix_commands).collect();
    survey.prune_commands.dedup();
    let migrating = cluster.unfinished_migrations(&live).into_iter();
    survey.migrating_services = migrating.map(|(service, _)| service.to_owned()).collect();
    survey.live_objects = live;
    Ok(survey)
}

impl Survey {
    /// The objects of one kind that belong to a group.
    pub(crate) fn group_objects<'s>(
        &'s self,
        kind: &'s str,
        group: &'s str,
    ) -> impl Iterator<Item = &'s Value> {
        let live = self.live_objects.iter();
        live.filter(move |object| {
            object["kind"] == kind && object["metadata"]["labels"][GROUP_LABEL] == group
        })
    }

    pub(crate) fn is_ready(pod: &Value) -> bool {
        unready_reason(pod).is_none()
    }

    pub(crate) fn has_older_pods(controller: &Value) -> bool {
        super::progress::has_older_pods(controller)
    }

    /// Whether a job is `Complete`, or has `Failed`.
    pub(crate) fn has_ended_as(job: &Value, state: &str) -> bool {
        is_condition_true(job, state)
    }
}

fn all_new(manifest: &Manifest) -> Vec<[Value; 2]> {
    let objects = manifest.objects.values();
    objects.map(|new| [Value::Null, new.clone()]).collect()
}

/// The keys that a Secret has before and after, with different values.
pub(super) fn differing_keys([before, after]: &[Value; 2]) -> Vec<String> {
    let keys = before["data"].as_object().into_iter().flatten();
    let others = keys.filter(|(key, old)| after["data"].get(key).is_some_and(|new| new != *old));
    others.map(|(key, _)| key.clone()).collect()
}

/// Says why a pod is not ready, unless it is only on its way, as after an interrupted rollout.
fn failure_reason(plan: &Plan, pod: &Value) -> Option<(String, String)> {
    let (member, short) = (K3s::member_of_pod(plan, pod)?, unready_reason(pod)?);
    let is_starting = ["starting", "is being deleted"].contains(&short.detail.as_str());
    let how = format!("{}: {}", member.name, short.detail);
    // A member without a volume runs wherever the scheduler has put it.
    let host = pod["spec"]["nodeName"].as_str();
    (!is_starting).then(|| (host.unwrap_or(member.host.as_str()).to_owned(), how))
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Platform as _;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_broken_member_is_on_the_node_that_has_its_pod() {
        let compiled = crate::fixture::minimal();
        let host = |spec: Value| {
            let metadata = json!({"name": "pgbouncer-1", "labels": {GROUP_LABEL: "pgbouncer"}});
            let pod = json!({"metadata": metadata, "spec": spec, "status": {"phase": "Failed"}});
            failure_reason(&compiled.plans[K3s.name()], &pod).unwrap().0
        };
        assert_eq!(host(json!({"nodeName": "node-3"})), "node-3");
        assert_eq!(host(json!({})), "node-1");
    }
}
