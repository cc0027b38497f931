//! Which values of the secrets Kubernetes and its pods have.

use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::targets::k3s::is_deployment;
use lurus_spec::targets::k3s::{K3s, ProvidedSecret};
use serde_json::Value;

use crate::backend::runtime::RunQuery;

/// Says if Kubernetes has other secrets than the copy on this machine: members would get several new values at once.
pub(super) fn secrets_drift(plan: &Plan, ask: &RunQuery<'_>) -> Option<String> {
    let compared = provided_secret(plan).and_then(|provided| ask(&provided.differs_commands));
    match compared {
        Ok(said) if said.is_empty() => None,
        Ok(_) => Some("Kubernetes does not have the current secrets".to_owned()),
        Err(why) => Some(format!("cannot compare the secrets in Kubernetes: {why}")),
    }
}

/// The copy that Kubernetes gets, and how.
pub(super) fn provided_secret(plan: &Plan) -> Result<ProvidedSecret, String> {
    let secrets = K3s::secrets(plan, &format!("generated/{}", plan.folder));
    // The others are certificates and logins.
    let mut copies = secrets.into_iter();
    let copy = copies.find(|provided| provided.has_variables);
    copy.ok_or_else(|| "Kubernetes gets no secrets".to_owned())
}

/// Whether the pod of a member was made with the values that Kubernetes has now, in a rotation that was interrupted after that.
pub(super) fn has_current_secrets(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    ask: &RunQuery<'_>,
) -> Result<bool, String> {
    let times = ask(&K3s::applied_since_command(plan))?;
    let kubectl = format!("kubectl -n {}", plan.identity().project());
    let group = &workload.name;
    let line = format!("{kubectl} get pods -l app.kubernetes.io/name={group} -o json");
    let pods: Value = serde_json::from_str(&ask(&line)?).map_err(|error| error.to_string())?;
    let pods = pods["items"].as_array().into_iter().flatten();
    // A restart replaces the oldest pod of a Deployment, whichever member it names.
    let own = pods.filter(|pod| {
        let is_member_pod =
            K3s::member_of_pod(plan, pod).is_some_and(|known| known.name == member.name);
        pod["metadata"]["deletionTimestamp"].is_null()
            && (is_member_pod || is_deployment(plan, workload))
    });
    let created_at = own
        .filter_map(|own| own["metadata"]["creationTimestamp"].as_str())
        .min();
    let times = created_at.zip(times.split_whitespace().max());
    Ok(times.is_some_and(|(created_at, given)| created_at > given))
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Platform as _;

    use super::*;
    use crate::backend::runtime::{K3sRuntime, Runtime as _};
    use crate::step::{Restart, RestartReason};

    /// An interruption before the last member would else give all others new pods again, and PostgreSQL another primary.
    #[test]
    fn a_pod_that_is_newer_than_the_secret_is_left_alone() {
        let compiled = crate::fixture::minimal();
        let plan = &compiled.plans[K3s.name()];
        let (workload, member) = plan.member(&"pg-2".parse().unwrap()).unwrap();
        let has_values = |created_at: &str, metadata: &str| {
            let labels = r#""labels": {"app.kubernetes.io/name": "pg"}"#;
            let pod = format!(
                r#"{{"items": [{{"metadata": {{"name": "pg-2", "creationTimestamp": "{created_at}", {metadata} {labels}}}}}]}}"#
            );
            let ask = |line: &str| {
                Ok(match line.contains("get secret variables") {
                    true => "2026-12-21T10:00:00Z 2026-12-21T10:05:00Z".to_owned(),
                    false => pod.clone(),
                })
            };
            has_current_secrets(plan, workload, member, &ask).unwrap()
        };
        assert!(has_values("2026-12-21T10:05:01Z", ""));
        assert!(!has_values("2026-12-21T10:05:00Z", ""));
        assert!(!has_values("2026-12-21T10:04:00Z", ""));
        let leaves = r#""deletionTimestamp": "2026-12-21T10:06:00Z","#;
        assert!(!has_values("2026-12-21T10:05:01Z", leaves));
    }

    #[test]
    fn a_task_runs_again_and_nothing_else_is_applied() {
        let compiled = crate::fixture::minimal();
        let plan = &compiled.plans[K3s.name()];
        let mut tasks = plan.workloads.iter();
        let task = tasks.find(|workload| workload.name.as_str() == "nats-streams");
        let task = task.expect("a task that creates streams");
        let task = Restart {
            workload: task,
            member: &task.members[0],
            reason: RestartReason::Secrets,
            is_running: false,
        };
        let line = K3sRuntime::new(plan).restart(&[task]).concat();
        let applied = "\nkubectl apply -l app.kubernetes.io/name=nats-streams -k generated/";
        assert!(line.contains(applied), "{line}");
    }
}
