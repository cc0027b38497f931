//! What Kubernetes still has to do after it has accepted the manifests.

use lurus_spec::targets::k3s::state::ordered_secrets;
use serde_json::Value;

use super::pod::is_condition_true;
use super::{Cluster, Finding, Kind, RunQuery, kubectl_command, title};

impl Cluster<'_> {
    /// The migrations for which new pods wait.
    pub(super) fn migrations(&self, live: &[Value]) -> Vec<Finding> {
        let findings = self
            .unfinished_migrations(live)
            .into_iter()
            .map(|(service, job)| {
                let mut types = vec![format!(
                    "{} --all-containers --ignore-errors",
                    kubectl_command("logs", job)
                )];
                let mut how = "has not finished";
                if is_condition_true(job, "Failed") {
                    how = "failed";
                    types.push(format!(
                        "sh generated/{}/k3s/migrate-{service}.sh",
                        self.plan.folder
                    ));
                }
                not_ready(format!("the migration of {service} {how}"), types)
            });
        findings.collect()
    }

    /// Their services and their Jobs.
    pub(super) fn unfinished_migrations<'t>(&self, live: &'t [Value]) -> Vec<(&'t str, &'t Value)> {
        let jobs = live.iter().filter(|job| {
            !is_condition_true(job, "Complete")
                && !is_skipped(job)
                && self.described_object(job).is_some()
        });
        jobs.filter_map(|job| Some((self.migrated_service(job)?, job)))
            .collect()
    }

    /// The service whose migration an object runs; `None` if it is no such Job.
    pub(super) fn migrated_service<'t>(&self, object: &'t Value) -> Option<&'t str> {
        let label = format!("{}/migration", self.plan.identity().label_prefix());
        let service = object["metadata"]["labels"][&label].as_str();
        service.filter(|_| object["kind"] == "Job")
    }

    /// The controllers that still have pods of an earlier template, which may all be ready.
    pub(super) fn unfinished_releases(&self, live: &[Value]) -> Vec<Finding> {
        let behind = live.iter().filter(|own| has_older_pods(own));
        let findings = behind.map(|own| {
            let message = format!("{} still has pods of an earlier version", title(own));
            not_ready(message, vec![kubectl_command("rollout status", own)])
        });
        findings.collect()
    }

    /// The certificates of `.acme(…)` that the edge lacks.
    pub(super) fn missing_certificates(&self, run_query: &RunQuery<'_>) -> Vec<Finding> {
        let (secrets, apply) = ordered_secrets(self.plan);
        let kubectl = format!("kubectl -n {}", self.plan.identity().project());
        let findings = secrets.iter().filter_map(|name| {
            match run_query(&format!("{kubectl} get secret {name} --ignore-not-found -o name")) {
                Ok(found) if !found.trim().is_empty() => None,
                Ok(_) => Some(not_ready(
                    format!("{name} has not been issued: that needs cert-manager, its Issuer, and DNS records"),
                    vec![apply.clone(), format!("{kubectl} describe certificate,challenge")],
                )),
                Err(why) => Some(Finding {
                    kind: Kind::Unknown,
                    ..not_ready(format!("cannot look for {name}: {why}"), Vec::new())
                }),
            }
        });
        findings.collect()
    }
}

pub(super) fn is_skipped(job: &Value) -> bool {
    job["metadata"]["annotations"]["migration"] == "skipped"
}

pub(super) fn has_older_pods(controller: &Value) -> bool {
    let status = &controller["status"];
    match controller["kind"].as_str() {
        Some("Deployment") => status["updatedReplicas"].as_u64() < status["replicas"].as_u64(),
        Some("StatefulSet") => status["currentRevision"] != status["updateRevision"],
        Some(_) | None => false,
    }
}

fn not_ready(message: String, fix_commands: Vec<String>) -> Finding {
    Finding {
        subject: None,
        kind: Kind::NotReady,
        message,
        fix_commands,
    }
}
