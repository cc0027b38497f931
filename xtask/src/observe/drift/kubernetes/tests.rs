use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::json;

use super::*;
use crate::fixture::minimal;

/// A server and a task.
const GROUPS: [&str; 2] = ["grafana", "nats-streams"];

/// A difference, as `kubectl` 1.32 prints it.
const DIFFERENCE: &str = "\
diff -N -U1000000 /tmp/LIVE-33/apps.v1.StatefulSet.lurus-minimal.grafana /tmp/MERGED-26/apps.v1.StatefulSet.lurus-minimal.grafana
--- /tmp/LIVE-33/apps.v1.StatefulSet.lurus-minimal.grafana\t2026-12-20 23:14:20.088652133 +0000
+++ /tmp/MERGED-26/apps.v1.StatefulSet.lurus-minimal.grafana\t2026-12-20 23:14:20.096652133 +0000
@@ -1,8 +1,8 @@
 apiVersion: apps/v1
 kind: StatefulSet
 metadata:
-  generation: 1
+  generation: 2
   name: grafana
   namespace: lurus-minimal
 spec:
-  replicas: 0
+  replicas: 1
";

const APPLY: &str = "kubectl apply -k generated/minimal/k3s";

fn plan() -> Plan {
    let mut plan = minimal().plans[K3s.name()].clone();
    let is_known = |group: &Workload| GROUPS.contains(&group.name.as_str());
    plan.workloads.retain(is_known);
    plan
}

fn cluster(plan: &Plan) -> Cluster<'_> {
    let mut cluster = Cluster::of(Utf8Path::new("/generated"), minimal(), plan).unwrap();
    let paths = GROUPS.map(|group| format!("groups/{group}.yaml"));
    let is_known = |manifest: &Manifest| paths.contains(&manifest.path);
    cluster.manifests.retain(is_known);
    cluster
}

/// The objects as Kubernetes lists them, and at the end the pod of the server.
fn live_objects(cluster: &Cluster<'_>) -> Vec<Value> {
    let objects = cluster.objects().cloned().map(|mut object| {
        object["metadata"]["annotations"][APPLIED_ANNOTATION] = json!("{}");
        object["status"]["conditions"] = json!([{"type": "Complete", "status": "True"}]);
        object
    });
    let labels = json!({GROUP_LABEL: "grafana"});
    let pod = json!({
        "kind": "Pod",
        "metadata": {"name": "grafana-1", "namespace": "lurus-minimal", "labels": labels},
        "spec": {"nodeName": "node-3"},
        "status": {
            "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{"state": {"running": {"startedAt": "2026-12-20T10:00:05Z"}}}],
        },
    });
    objects.chain([pod]).collect()
}

/// What is found after a change in Kubernetes, if it answers this about the manifest of the server.
fn findings_after(change: &dyn Fn(&mut Vec<Value>), answer: Result<&str, &str>) -> Vec<Finding> {
    let plan = plan();
    let cluster = cluster(&plan);
    let mut live = live_objects(&cluster);
    change(&mut live);
    let list = json!({"items": live}).to_string();
    let run_query = |line: &str| {
        if line.contains(" get ") {
            return Ok(list.clone());
        }
        match line.contains("/generated/minimal/k3s/groups/grafana.yaml") {
            true => answer.map(str::to_owned).map_err(str::to_owned),
            false => Ok(String::new()),
        }
    };
    cluster.compare(&run_query).0
}

fn one<'t>(live: &'t mut [Value], kind: &str) -> &'t mut Value {
    let mut objects = live.iter_mut();
    objects.find(|object| object["kind"] == kind).unwrap()
}

#[track_caller]
fn check(findings: &[Finding], kind: Kind, expected: &str, types: &[&str]) {
    let [finding] = findings else {
        panic!("{findings:?}");
    };
    assert_eq!((finding.kind, finding.message.as_str()), (kind, expected));
    assert_eq!(finding.fix_commands, types);
}

#[test]
fn a_cluster_as_described_has_no_findings_and_its_members_run() {
    let plan = plan();
    let cluster = cluster(&plan);
    let list = json!({"items": live_objects(&cluster)}).to_string();
    let run_query = |line: &str| match line.contains(" get ") {
        true => Ok(list.clone()),
        false => Ok(String::new()),
    };
    let (findings, running) = cluster.compare(&run_query);
    assert!(findings.is_empty(), "{findings:?}");
    assert_eq!(running, BTreeSet::from(["grafana-1".to_owned()]));
    assert_eq!(cluster.member_count(), 1);
}

#[test]
fn members_that_are_not_ready_are_found() {
    let check = |change: &dyn Fn(&mut Vec<Value>), expected: &str, types: &[&str]| {
        check(
            &findings_after(change, Ok("")),
            Kind::NotReady,
            expected,
            types,
        );
    };
    check(
        &|live| one(live, "Pod")["status"]["conditions"][0]["status"] = json!("False"),
        "grafana-1 on node-3: not ready",
        &["kubectl -n lurus-minimal logs --tail 50 grafana-1"],
    );
    check(
        &|live| drop(live.pop()),
        "grafana-1: not created",
        &["kubectl -n lurus-minimal describe statefulset/grafana"],
    );
    check(
        &|live| {
            live.pop();
            one(live, "StatefulSet")["spec"]["replicas"] = json!(0);
        },
        "grafana-1: not created",
        &[APPLY],
    );
    check(
        &|live| one(live, "Job")["status"] = json!({}),
        "nats-streams: has not finished",
        &["kubectl -n lurus-minimal logs --tail 50 -l app.kubernetes.io/name=nats-streams"],
    );
}

/// Nobody else may tell of them: not every cluster has alerts there.
#[test]
fn a_schedule_that_failed_waits_or_is_paused_is_found() {
    let mut plan = plan();
    let mut groups = plan.workloads.iter_mut();
    let group = groups.find(|group| group.name.as_str() == GROUPS[1]);
    let runs = plan::TaskRuns::new("03:00".parse().unwrap(), None);
    group.unwrap().kind = plan::Kind::Scheduled(Box::new(runs));
    let cluster = cluster(&plan);
    let object =
        |kind: &str| json!({"kind": kind, "metadata": {"labels": {GROUP_LABEL: GROUPS[1]}}});
    let job = |time: &str, how: &str| {
        let mut job = object("Job");
        job["metadata"]["creationTimestamp"] = json!(time);
        job["status"]["conditions"] = json!([{"type": how, "status": "True"}]);
        job
    };
    let (first, second) = ("2026-12-20T03:00:00Z", "2026-12-21T03:00:00Z");
    assert!(
        cluster
            .schedule_findings(&[job(first, "Failed"), job(second, "Complete")])
            .is_empty()
    );
    let namespace = "kubectl -n lurus-minimal";
    check(
        &cluster.schedule_findings(&[job(second, "Failed"), job(first, "Complete")]),
        Kind::NotReady,
        "nats-streams: the last run failed",
        &[&format!(
            "{namespace} logs --tail 50 -l app.kubernetes.io/name=nats-streams"
        )],
    );
    let mut paused = object("CronJob");
    paused["spec"]["suspend"] = json!(true);
    check(
        &cluster.schedule_findings(&[paused]),
        Kind::Drifted,
        "nats-streams: the schedule is paused",
        &[&format!(
            "{namespace} patch cronjob nats-streams -p '{{\"spec\":{{\"suspend\":false}}}}'"
        )],
    );
    let mut leaves = object("Pod");
    leaves["metadata"]["deletionTimestamp"] = json!(first);
    leaves["spec"]["nodeName"] = json!("node-3");
    let found = cluster.schedule_findings(&[leaves]);
    assert!(
        found[0]
            .message
            .contains("until the one on node-3 has finished"),
        "{found:?}"
    );
    let taint = "kubectl taint node node-3 node.kubernetes.io/out-of-service:NoExecute";
    assert_eq!(found[0].fix_commands[1], taint);
}

/// With all of them at once, a busy server answered none in time.
#[test]
fn few_manifests_are_compared_at_the_same_time() {
    let plan = &minimal().plans[K3s.name()];
    let cluster = Cluster::of(Utf8Path::new("/generated"), minimal(), plan).unwrap();
    assert!(cluster.manifests.len() > 10);
    let list = json!({"items": live_objects(&cluster)}).to_string();
    let (now, max) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let run_query = |line: &str| {
        if line.contains(" get ") {
            return Ok(list.clone());
        }
        max.fetch_max(now.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        // The first wait for the others, however slowly threads start.
        for _ in 0..2000 {
            thread::sleep(Duration::from_millis(5));
            if max.load(Ordering::SeqCst) >= MAX_CONCURRENT_DIFFS {
                break;
            }
        }
        now.fetch_sub(1, Ordering::SeqCst);
        Ok(String::new())
    };
    cluster.compare(&run_query);
    assert_eq!(max.into_inner(), MAX_CONCURRENT_DIFFS);
}

#[test]
fn objects_that_differ_are_found() {
    let check = |answer: Result<&str, &str>, kind: Kind, expected: &str, types: &[&str]| {
        check(&findings_after(&|_| {}, answer), kind, expected, types);
    };
    check(
        Ok(DIFFERENCE),
        Kind::Drifted,
        "StatefulSet grafana: spec.replicas is 0 instead of 1",
        &[APPLY],
    );
    let forbidden = "spec: Forbidden: updates to statefulset spec for fields other than 'replicas' are forbidden";
    check(
        Err(&format!(
            "The StatefulSet \"grafana\" is invalid: {forbidden}"
        )),
        Kind::Drifted,
        &format!("StatefulSet grafana cannot become as described: {forbidden}"),
        &[
            "kubectl -n lurus-minimal delete statefulset/grafana --cascade=orphan",
            APPLY,
        ],
    );
    check(
        Err("no answer within 60 s"),
        Kind::Unknown,
        "cannot compare groups/grafana.yaml: no answer within 60 s",
        &[
            "kubectl diff -f generated/minimal/k3s/configmaps/grafana.yaml \
             -f generated/minimal/k3s/groups/grafana.yaml",
        ],
    );
}

#[test]
fn what_is_not_described_is_found() {
    let check = |change: &dyn Fn(&mut Vec<Value>), expected: &str, types: &[&str]| {
        check(
            &findings_after(change, Ok("")),
            Kind::Drifted,
            expected,
            types,
        );
    };
    check(
        &|live| {
            let container =
                &mut one(live, "StatefulSet")["spec"]["template"]["spec"]["containers"][0];
            let variables = container["env"].as_array_mut().unwrap();
            variables.push(json!({"name": "DEBUG", "value": "hunter2"}));
        },
        "StatefulSet grafana has what is not described: spec.template.spec.containers.grafana.env.DEBUG",
        &["kubectl -n lurus-minimal edit statefulset/grafana"],
    );
    let leave = |live: &mut Vec<Value>, kind: &str| {
        let mut old = one(live, kind).clone();
        old["metadata"]["name"] = json!("old");
        live.push(old);
    };
    check(
        &|live| leave(live, "Service"),
        "Service old is not described",
        &["kubectl -n lurus-minimal delete service/old"],
    );
    // A task that has ended, and what Kubernetes has made itself.
    let finished = |live: &mut Vec<Value>| {
        leave(live, "Job");
        live.push(json!({"kind": "ConfigMap", "metadata": {"name": "kube-root-ca.crt"}}));
    };
    assert!(findings_after(&finished, Ok("")).is_empty());
}

#[test]
fn a_kubernetes_that_does_not_answer_is_one_finding() {
    let plan = plan();
    let cluster = cluster(&plan);
    let compare = |answer: Result<&str, &str>| {
        let run_query = |_: &str| answer.map(str::to_owned).map_err(str::to_owned);
        cluster.compare(&run_query).0
    };
    let refused = "The connection to the server 10.0.0.11:6443 was refused - did you specify the right host or port?";
    check(
        &compare(Err(refused)),
        Kind::Unknown,
        &format!("Kubernetes does not answer: {refused}"),
        &[CONTEXT_HINT],
    );
    check(
        &compare(Err("sh: 1: kubectl: not found")),
        Kind::Unknown,
        "`kubectl` is not installed here",
        &[],
    );
    check(
        &compare(Ok("{\"items\": []}")),
        Kind::NotReady,
        "nothing of minimal is in the Kubernetes that `kubectl` reaches; generated/minimal/book/k3s/planned.md says how to start it",
        &[CONTEXT_HINT],
    );
}

#[test]
fn secrets_are_compared_and_not_shown() {
    let secrets = K3s::secrets(&plan(), "/with space/minimal");
    let provided = &secrets[0];
    assert_eq!(provided.file, "/with space/minimal/k3s/.env");
    // Runs the lines with a `kubectl` that does this.
    let answer = |create: &str, diff: &str| {
        let kubectl = format!(
            "kubectl() {{ case $* in *create*) {create} ;; *) cat > /dev/null; {diff} ;; esac; }}"
        );
        let run_query = |line: &str| {
            let line = format!("{kubectl}; {line}");
            crate::system::remote::run_query(&line)
        };
        secret_drift(provided, &run_query)
    };
    assert!(answer("echo made", "return 0").is_empty());
    let differs = "printf '@@ -1,5 +1,5 @@\\n kind: Secret\\n metadata:\\n   name: variables\\n data:\\n-  A: hunter2\\n+  A: hunter3\\n'; return 1";
    check(
        &answer("echo made", differs),
        Kind::Drifted,
        "Secret variables: data.A differs; this clone may have the wrong secrets, so get them from whoever deployed the cluster",
        &[],
    );
    let adds = differs
        .replace("-1,5 +1,5", "-1,5 +1,6")
        .replace("-  A: hunter2\\n+  A", "   A: hunter2\\n+  B");
    assert_eq!(
        answer("echo made", &adds)[0].fix_commands,
        [provided.apply_command.as_str()]
    );
    for (create, diff) in [("return 1", "return 0"), ("echo made", "return 2")] {
        let findings = answer(create, diff);
        assert_eq!(findings[0].kind, Kind::Unknown, "{create}, {diff}");
        assert!(findings[0].fix_commands.is_empty());
    }
}
