//! Says why a pod is not ready.
//!
//! Input: a pod, as Kubernetes lists it. Output: a few words, and who knows more.

use serde_json::Value;

/// Why a pod is not ready.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnreadyReason {
    pub(super) detail: String,
    pub(super) next_step: NextStep,
}

/// What helps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    /// It becomes ready by itself.
    Wait,
    /// Its program says what is wrong.
    Logs,
    /// Kubernetes says what is wrong.
    Describe,
    /// Somebody has stopped it.
    Start,
}

/// Whether a condition of an object is true.
pub(super) fn is_condition_true(object: &Value, condition: &str) -> bool {
    find_condition(object, condition).is_some_and(|found| found["status"] == "True")
}

fn find_condition<'o>(object: &'o Value, condition: &str) -> Option<&'o Value> {
    let conditions = object["status"]["conditions"].as_array()?;
    conditions.iter().find(|found| found["type"] == condition)
}

/// Whether its program runs.
pub(super) fn is_running(pod: &Value) -> bool {
    !pod["status"]["containerStatuses"][0]["state"]["running"].is_null()
}

/// Why a pod is not ready; `None` if it is.
pub(super) fn unready_reason(pod: &Value) -> Option<UnreadyReason> {
    let (metadata, status) = (&pod["metadata"], &pod["status"]);
    let is_leaving = !metadata["deletionTimestamp"].is_null();
    if is_condition_true(pod, "Ready") && !is_leaving {
        return None;
    }
    let container = &status["containerStatuses"][0];
    let state = &container["state"];
    let (detail, next_step) = if is_leaving {
        // `member.sh` keeps the pod of a member that it has stopped, so that no other takes its place.
        let marks = metadata["finalizers"].as_array().into_iter().flatten();
        let mut marks = marks.filter_map(Value::as_str);
        match marks.any(|mark| mark.ends_with("/stopped")) {
            true => ("stopped".to_owned(), NextStep::Start),
            false => ("is being deleted".to_owned(), NextStep::Describe),
        }
    } else if let Some(reason) = state["waiting"]["reason"].as_str() {
        waiting_reason(reason, pod)
    } else if !state["terminated"].is_null() {
        (termination_reason(&state["terminated"]), NextStep::Logs)
    } else if status["phase"] == "Failed" {
        (with_reason("failed", status), NextStep::Describe)
    } else if state["running"].is_null() {
        match find_condition(pod, "PodScheduled").filter(|found| found["status"] == "False") {
            Some(found) => (with_reason("pending", found), NextStep::Describe),
            None => ("starting".to_owned(), NextStep::Describe),
        }
    } else if container["started"] == false {
        ("starting".to_owned(), NextStep::Wait)
    } else {
        ("not ready".to_owned(), NextStep::Logs)
    };
    Some(UnreadyReason { detail, next_step })
}

/// A container that waits for its program to run.
fn waiting_reason(reason: &str, pod: &Value) -> (String, NextStep) {
    let container = &pod["status"]["containerStatuses"][0];
    match reason {
        "CrashLoopBackOff" => {
            let last = termination_reason(&container["lastState"]["terminated"]);
            (format!("keeps crashing, {last}"), NextStep::Logs)
        }
        "ErrImagePull" | "ErrImageNeverPull" | "ImagePullBackOff" | "InvalidImageName" => {
            let image = pod["spec"]["containers"][0]["image"].as_str();
            let how = format!("cannot pull {}", image.unwrap_or_default());
            (how, NextStep::Describe)
        }
        // It may also wait for a volume that never comes.
        "ContainerCreating" | "PodInitializing" => ("starting".to_owned(), NextStep::Describe),
        _ => (
            with_reason(reason, &container["state"]["waiting"]),
            NextStep::Describe,
        ),
    }
}

/// How a program has ended.
fn termination_reason(state: &Value) -> String {
    match state["reason"] == "OOMKilled" {
        true => "out of memory".to_owned(),
        false => format!("exited with {}", state["exitCode"]),
    }
}

/// Adds the first line of the message, or the reason if there is no message.
fn with_reason(what: &str, of: &Value) -> String {
    let message = of["message"].as_str().or_else(|| of["reason"].as_str());
    let message = message.and_then(|message| message.lines().next());
    message.map_or_else(|| what.to_owned(), |message| format!("{what}: {message}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The status of a pod whose container has this state.
    fn status(container: Value) -> Value {
        let scheduled = json!({"type": "PodScheduled", "status": "True"});
        let ready = json!({"type": "Ready", "status": "False", "reason": "ContainersNotReady"});
        json!({"phase": "Running", "conditions": [scheduled, ready], "containerStatuses": [container]})
    }

    #[track_caller]
    fn check(metadata: Value, status: Value, detail: &str, next_step: NextStep) {
        let spec = json!({"containers": [{"image": "store:7"}]});
        let pod = json!({"metadata": metadata, "spec": spec, "status": status});
        let detail = detail.to_owned();
        assert_eq!(
            unready_reason(&pod),
            Some(UnreadyReason { detail, next_step })
        );
    }

    #[test]
    fn a_pod_says_why_it_is_not_ready() {
        let waits = |reason: &str, message: &str| {
            let waiting = json!({"reason": reason, "message": message});
            let last = json!({"terminated": {"exitCode": 1, "reason": "Error"}});
            status(json!({"started": false, "state": {"waiting": waiting}, "lastState": last}))
        };
        let back = "back-off 5m0s restarting failed container=store pod=store-1";
        let again = "keeps crashing, exited with 1";
        let missing = "secret \"variables\" not found";
        let config = "CreateContainerConfigError: secret \"variables\" not found";
        let running = |started: bool| {
            status(json!({"started": started, "state": {"running": {"startedAt": "2026-12-20"}}}))
        };
        let killed = json!({"terminated": {"exitCode": 137, "reason": "OOMKilled"}});
        let full = "0/3 nodes are available: 3 Insufficient memory.";
        let unscheduled = json!({"type": "PodScheduled", "status": "False", "message": full});
        for (status, how, next_step) in [
            (waits("CrashLoopBackOff", back), again, NextStep::Logs),
            (
                waits("ImagePullBackOff", "Back-off pulling image"),
                "cannot pull store:7",
                NextStep::Describe,
            ),
            (
                waits("CreateContainerConfigError", missing),
                config,
                NextStep::Describe,
            ),
            (
                waits("ContainerCreating", ""),
                "starting",
                NextStep::Describe,
            ),
            (running(false), "starting", NextStep::Wait),
            (running(true), "not ready", NextStep::Logs),
            (
                status(json!({"state": killed})),
                "out of memory",
                NextStep::Logs,
            ),
            (
                json!({"phase": "Pending", "conditions": [unscheduled]}),
                "pending: 0/3 nodes are available: 3 Insufficient memory.",
                NextStep::Describe,
            ),
            (
                json!({"phase": "Failed", "reason": "Evicted"}),
                "failed: Evicted",
                NextStep::Describe,
            ),
        ] {
            check(json!({}), status, how, next_step);
        }
    }

    #[test]
    fn a_pod_that_was_stopped_is_not_ready() {
        let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
        let pod = json!({"metadata": {}, "status": ready});
        assert_eq!(unready_reason(&pod), None);
        let leaves = json!({"deletionTimestamp": "2026-12-20T10:00:00Z"});
        check(
            leaves.clone(),
            ready.clone(),
            "is being deleted",
            NextStep::Describe,
        );
        let mut kept = leaves;
        kept["finalizers"] = json!(["lurus/stopped"]);
        check(kept, ready, "stopped", NextStep::Start);
    }
}
