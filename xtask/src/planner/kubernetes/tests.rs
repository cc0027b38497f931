mod hosts;

use std::process::Command;

use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::k3s::is_deployment;
use serde_json::{Value, json};

use super::pods::Pods;
use crate::fixture::minimal;
use crate::fixture::template::assert_commands;
use crate::observe::drift::Survey;
use crate::planner::encryption::Pass;
use crate::safety::check;
use crate::step::Stage;
use crate::system::target::On;
use lurus_spec::targets::k3s::K3s;

/// The IDs of the steps with a line. A shell has to understand every line.
fn ids(stages: &[Stage]) -> Vec<String> {
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    let steps = steps.filter(|step| !step.lines.is_empty());
    let found = steps.map(|step| {
        let read = Command::new("sh")
            .args(["-nc", &step.lines.join("\n")])
            .status();
        assert!(read.unwrap().success(), "{step:?}");
        step.action.id()
    });
    found.collect()
}

fn lines(stages: &[Stage]) -> String {
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    steps.map(|step| step.lines.join("\n") + "\n").collect()
}

/// A cluster in which every member is ready, with the revision `old`.
fn running(plan: &Plan) -> Survey {
    let labelled = |kind: &str, group: &str, name: &str| {
        let labels = json!({"app.kubernetes.io/name": group, "controller-revision-hash": "old"});
        json!({"kind": kind, "metadata": {"name": name, "labels": labels}})
    };
    let pods = plan.members().map(|(group, member)| {
        let mut pod = labelled("Pod", group.name.as_str(), member.name.as_str());
        let containers = [json!({"image": group.image.to_string()})];
        pod["spec"] = json!({"nodeName": member.host.as_str(), "containers": containers});
        pod["status"] = json!({"conditions": [{"type": "Ready", "status": "True"}]});
        pod
    });
    let sets = plan.workloads.iter().map(|group| {
        let kind = if is_deployment(plan, group) {
            "Deployment"
        } else {
            "StatefulSet"
        };
        let mut set = labelled(kind, group.name.as_str(), group.name.as_str());
        set["spec"]["replicas"] = json!(group.members.len());
        set
    });
    Survey {
        live_objects: pods.chain(sets).collect(),
        ..Survey::default()
    }
}

fn object<'s>(survey: &'s mut Survey, kind: &str, name: &str) -> &'s mut Value {
    let mut all = survey.live_objects.iter_mut();
    all.find(|object| object["kind"] == kind && object["metadata"]["name"] == name)
        .unwrap()
}

/// The stages for a running cluster with this difference, in which `pg-1` leads.
fn stages(differs: impl Fn(&mut Survey)) -> Vec<Stage> {
    stages_of(minimal(), differs)
}

fn stages_of(compiled: &Compiled, differs: impl Fn(&mut Survey)) -> Vec<Stage> {
    let plan = &compiled.plans[K3s.name()];
    let mut survey = running(plan);
    differs(&mut survey);
    let pods = Pods {
        compiled,
        plan,
        survey: &survey,
        pass: &Pass::default(),
        leaders: &["pg-1".to_owned()].into(),
        alerts: None,
        waivers: Default::default(),
        skips_migrations: false,
    };
    let checked = check(plan, On::K3s, pods.state(), pods.stages(), pods.waivers);
    checked.unwrap().stages().to_vec()
}

fn with_new_template(survey: &mut Survey, group: &str) {
    let set = |template| json!({"kind": "StatefulSet", "spec": {"template": template}});
    let path = format!("groups/{group}.yaml");
    survey.changes.insert(path, vec![[set(1), set(2)]]);
}

#[test]
fn a_store_changes_before_its_clients_and_its_leader_last() {
    assert_eq!(ids(&stages(|_| ())), [""; 0]);
    let stages = stages(|survey| {
        with_new_template(survey, "pgbouncer");
        with_new_template(survey, "pg");
    });
    assert_commands("kubernetes", &stages);
    let expected = [
        "apply/pg",
        "healthy/pg",
        "restart/pg-2",
        "healthy/pg",
        "restart/pg-3",
        "healthy/pg",
        "restart/pg-1",
        "await-pods/pg",
        "healthy/pg",
        "apply/pgbouncer",
        "await-pods/pgbouncer",
        "healthy/pgbouncer",
    ];
    assert_eq!(ids(&stages), expected);
    let lines = lines(&stages);
    let apply = "apply -f generated/minimal/k3s/configmaps/pg.yaml \
                 -f generated/minimal/k3s/groups/pg.yaml\n";
    let order = ["OnDelete", apply, "replaced", "RollingUpdate"].map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}

#[test]
fn only_a_group_without_a_second_member_has_an_outage() {
    for (group, outages) in [("pg", 0), ("etcd", 0), ("gateway", 0), ("clickhouse", 1)] {
        let stages = stages(|survey| with_new_template(survey, group));
        let notes = stages.iter().flat_map(|stage| &stage.notes);
        let found = notes.filter(|note| note.starts_with("outage: "));
        assert_eq!(found.count(), outages, "{group}");
    }
}

#[test]
fn an_exporter_changes_after_the_members_that_it_queries() {
    let lines = lines(&stages(|survey| {
        with_new_template(survey, "redis-exporter");
        with_new_template(survey, "redis");
    }));
    let (member, exporter) = (
        lines.rfind("replaced"),
        lines.find("groups/redis-exporter.yaml"),
    );
    assert!(member.is_some() && member < exporter, "{lines}");
}

#[test]
fn an_interrupted_change_goes_on_with_what_was_due() {
    let stages = stages(|survey| {
        let set = object(survey, "StatefulSet", "pg");
        set["spec"]["updateStrategy"]["type"] = json!("OnDelete");
        set["status"]["updateRevision"] = json!("new");
        set["metadata"]["annotations"]["lurus/due"] = json!(r#"["lower it"]"#);
        object(survey, "Pod", "pg-2")["metadata"]["labels"]["controller-revision-hash"] =
            json!("new");
    });
    let expected = [
        "healthy/pg",
        "restart/pg-3",
        "healthy/pg",
        "restart/pg-1",
        "configure/pg",
    ];
    assert_eq!(ids(&stages)[1..6], expected);
    let lines = lines(&stages);
    assert!(lines.contains("-- sh -c 'lower it'"), "{lines}");
    // Members that are left wait for their restart, so only the last check asks for that.
    assert_eq!(lines.matches("pending_restart").count(), 1, "{lines}");
}

#[test]
fn a_standalone_server_restarts_before_its_new_cluster_is_checked() {
    let stages = stages(|survey| {
        object(survey, "StatefulSet", "nats")["spec"]["replicas"] = json!(1);
        for new in ["nats-2", "nats-3"] {
            survey
                .live_objects
                .retain(|own| own["metadata"]["name"] != new);
        }
        with_new_template(survey, "nats");
    });
    let expected = ["restart/nats-2", "restart/nats-3", "restart/nats-1"];
    assert_eq!(ids(&stages)[1..4], expected);
}

#[test]
fn servers_leave_their_group_before_they_stop() {
    let stages = stages(|survey| {
        object(survey, "StatefulSet", "nats")["spec"]["replicas"] = json!(5);
        with_new_template(survey, "nats");
    });
    let expected = ["leave/nats-5", "leave/nats-4", "apply/nats"];
    assert_eq!(ids(&stages)[..3], expected);
}

#[test]
fn the_migration_of_a_moving_database_asks_its_members_first() {
    let compiled = crate::fixture::move_in_cluster();
    let stages = stages_of(&compiled, |survey| {
        with_new_template(survey, "shop");
        survey.migrating_services.push("shop".to_owned());
    });
    let mut notes = stages.iter().flat_map(|stage| &stage.notes);
    assert!(notes.any(|note| note.starts_with("outage: shop-1")));
    let lines = lines(&stages);
    let (before, _) = lines.split_once("migrate-shop.sh").unwrap();
    assert_eq!(before.matches("move.py idle shop").count(), 3);
}

#[test]
fn the_stateful_set_of_an_earlier_release_hands_over_after_its_observers_have_changed() {
    let lines = lines(&stages(|survey| {
        object(survey, "Deployment", "gateway")["kind"] = json!("StatefulSet");
        with_new_template(survey, "prometheus");
        survey
            .prune_commands
            .push("kubectl delete statefulset/gateway".to_owned());
    }));
    let order = [
        "groups/gateway.yaml",
        "groups/prometheus.yaml",
        "handed_over lurus-minimal gateway StatefulSet Deployment",
        "name=gateway",
        "delete statefulset/gateway",
    ];
    let order = order.map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}
