//! Tests the settings, the permissions and the probes of pods.

use std::collections::BTreeSet;

use lurus_spec::prelude::*;
use serde_json::Value as Json;

use super::objects::{Objects, container, list, name, text};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// A pod that waits for its peers gets no client requests, and is not restarted.
#[test]
fn only_stuck_members_are_restarted() {
    for objects in Objects::of_all_clusters() {
        for (set, template) in objects.templates() {
            let container = container(template);
            let seconds = |probe: &str| {
                let probe = &container[probe];
                let number = |key: &str| probe[key].as_u64().expect("a number");
                number("periodSeconds") * number("failureThreshold")
            };
            let probe = &container["livenessProbe"];
            assert_eq!(
                // A member of Redis Cluster is never restarted, but has to catch up.
                probe.is_object() || name(set) == "redis",
                container["startupProbe"].is_object(),
                "{} may read back its data in peace",
                name(set)
            );
            if probe.is_object() {
                assert!(seconds("livenessProbe") > 2 * seconds("readinessProbe"));
                assert!(seconds("startupProbe") >= 900);
            }
        }
    }
}

/// The probe that restarts a pod does not depend on other pods.
#[test]
fn liveness_does_not_depend_on_other_members() {
    let objects = Objects::of_system();
    let asked = |set: &str| {
        let mut templates = objects.templates().into_iter();
        let container = container(templates.find(|(own, _)| name(own) == set).unwrap().1);
        container["livenessProbe"]["httpGet"]["path"].as_str()
    };
    assert_eq!(asked("nats"), Some("/healthz?js-enabled-only=true"));
    assert_eq!(asked("prometheus"), Some("/-/healthy"));
    assert_eq!(asked("gateway"), Some("/livez"));
    assert_eq!(asked("pg"), Some("/liveness"));
    // Redis does not answer while it loads its data.
    assert_eq!(asked("redis"), None);
}

/// The requirements for each pod at the level `restricted` of the namespace.
#[test]
fn no_pod_may_do_more_than_the_namespace_lets_it() {
    for objects in Objects::of_all_clusters() {
        let spaces = objects.by_name("Namespace");
        let level = |of: &str| {
            let labels = &spaces[of]["metadata"]["labels"];
            text(&labels["pod-security.kubernetes.io/enforce"])
        };
        let own = objects.namespace();
        assert_eq!(level(&own), "restricted");
        assert_eq!(level(&format!("{own}-host")), "privileged");
        for (set, template) in objects.templates() {
            let (pod, container) = (&template["spec"], container(template));
            let asks = pod["automountServiceAccountToken"] == true;
            let mut bindings = objects.of_kind("RoleBinding").into_iter();
            let bound = bindings.any(|binding| binding["subjects"][0]["name"] == name(set));
            assert_eq!(asks, bound, "{} asks Kubernetes", name(set));
            assert_eq!(pod["securityContext"]["runAsNonRoot"], true);
            assert_eq!(
                pod["securityContext"]["seccompProfile"]["type"],
                "RuntimeDefault"
            );
            let user = pod["securityContext"]["runAsUser"].as_u64();
            assert!(user > Some(0), "{} runs as nobody knows whom", name(set));
            let rights = &container["securityContext"];
            assert_eq!(rights["allowPrivilegeEscalation"], false);
            assert_eq!(rights["readOnlyRootFilesystem"], true, "{}", name(set));
            assert_eq!(rights["capabilities"]["drop"][0], "ALL");
            let resources = &container["resources"];
            assert!(resources["limits"]["memory"].is_string());
            assert_eq!(
                resources["requests"]["memory"],
                resources["limits"]["memory"]
            );
            // Pods that belong to hosts have access to them, and have their own namespace.
            let of_hosts = set["kind"] == "DaemonSet";
            let namespace = text(&set["metadata"]["namespace"]);
            assert_eq!(level(namespace) == "privileged", of_hosts, "{}", name(set));
            assert_eq!(pod["hostNetwork"] == true, of_hosts);
            for key in ["hostPID", "hostIPC"] {
                assert!(pod[key].is_null());
            }
            for mount in list(&container["volumeMounts"]) {
                let of_host = text(&mount["name"]).starts_with("host-");
                assert!(!of_host || mount["readOnly"] == true, "{mount}");
            }
            for volume in list(&pod["volumes"]) {
                let own = if of_hosts { "hostPath" } else { "secret" };
                let kinds = ["configMap", "emptyDir", own];
                let is_one = kinds.iter().any(|kind| volume.get(kind).is_some());
                assert!(is_one, "{volume}");
            }
        }
    }
}

#[test]
fn what_pods_mount_and_refer_to_is_there() {
    for objects in Objects::of_all_clusters() {
        let maps = objects.by_name("ConfigMap");
        for (set, template) in objects.templates() {
            let volumes = list(&template["spec"]["volumes"]);
            let claimed = list(&set["spec"]["volumeClaimTemplates"]).iter().map(name);
            let own = volumes.iter().map(|volume| text(&volume["name"]));
            let known: BTreeSet<&str> = own.chain(claimed).collect();
            let container = container(template);
            let mut variables = list(&container["env"]).iter();
            let has_name = variables.any(|variable| variable["name"] == "LURUS_NAME");
            for mount in list(&container["volumeMounts"]) {
                assert!(known.contains(text(&mount["name"])));
                if let Some(path) = mount["subPathExpr"].as_str() {
                    // A folder would be empty once the ConfigMap has changed.
                    let file = path.strip_prefix("$(LURUS_NAME)/").expect("a file");
                    assert!(text(&mount["mountPath"]).ends_with(file), "{mount}");
                    assert!(has_name, "{}", name(set));
                }
            }
            for map in volumes.iter().map(|volume| &volume["configMap"]) {
                for item in list(&map["items"]) {
                    let data = &maps[text(&map["name"])]["data"];
                    let key = text(&item["key"]);
                    assert!(data[key].is_string(), "{} has no {key}", name(set));
                }
            }
            // A variable has to be defined before it is used.
            let mut defined = BTreeSet::new();
            let check = |defined: &BTreeSet<&str>, value: &str| {
                // `$$` does not start a reference.
                for rest in value.replace("$$", "").split("$(").skip(1) {
                    let referred = rest.split(')').next().unwrap_or_default();
                    assert!(defined.contains(referred), "{}: {referred}", name(set));
                }
            };
            for variable in list(&container["env"]) {
                check(&defined, variable["value"].as_str().unwrap_or_default());
                defined.insert(text(&variable["name"]));
            }
            for word in list(&container["args"]) {
                check(&defined, text(word));
            }
        }
    }
}

/// Its pods have the names and the settings of its members.
#[test]
fn a_group_whose_first_member_differs_is_one_group() {
    let objects = Objects::of_system();
    let of_led = |kind: &str| {
        let all = objects.of_kind(kind).into_iter();
        let own = all.filter(|object| name(object).starts_with("led"));
        own.collect::<Vec<&Json>>()
    };
    let ([first], [others], [budget]) = (
        &of_led("Deployment")[..],
        &of_led("StatefulSet")[..],
        &of_led("PodDisruptionBudget")[..],
    ) else {
        panic!("a Deployment, a StatefulSet and one budget");
    };
    let variable = |set: &Json, name: &str| {
        let mut variables = list(&container(&set["spec"]["template"])["env"]).iter();
        let found = variables.find(|variable| variable["name"] == name);
        found.expect("a variable")["value"].clone()
    };
    assert_eq!(variable(first, "ROLE"), "master");
    assert_eq!(variable(others, "ROLE"), "slave");
    assert_eq!(variable(first, "NAME"), "led-1");
    assert_eq!(variable(others, "NAME"), "$(LURUS_NAME)");
    let pod = &first["spec"]["template"]["spec"];
    assert_eq!(pod["hostname"], "led-1");
    assert_eq!(pod["subdomain"], "led");
    assert_eq!(first["spec"]["strategy"]["type"], "Recreate");
    assert_eq!(first["spec"]["replicas"], 1);
    assert_eq!(others["spec"]["replicas"], 2);
    assert_eq!(others["spec"]["ordinals"]["start"], 2);
    let namespace = &budget["metadata"]["namespace"];
    let found = |selector: &Json| {
        objects
            .selected_templates(namespace, &selector["matchLabels"])
            .len()
    };
    // One budget is for both, and nobody takes the other's pods.
    assert_eq!(found(&budget["spec"]["selector"]), 2);
    for set in [first, others] {
        assert_eq!(found(&set["spec"]["selector"]), 1);
    }
}

/// A secret can only be referred to by its name.
#[test]
fn every_secret_is_a_reference() {
    for objects in Objects::of_all_clusters() {
        assert!(objects.all.iter().all(|object| object["kind"] != "Secret"));
        let mut referred = 0;
        for (_, template) in objects.templates() {
            for variable in list(&container(template)["env"]) {
                let secret = &variable["valueFrom"]["secretKeyRef"];
                referred += usize::from(secret["name"] == "variables");
                let name = text(&variable["name"]);
                if name.ends_with("PASSWORD") && variable["value"].is_string() {
                    let value = text(&variable["value"]);
                    // The Redis exporter logs in as a user that has no password.
                    let is_dummy = (name, value) == ("REDIS_PASSWORD", "none");
                    assert!(
                        is_dummy || value.contains("$(LURUS_SECRET_"),
                        "{name} has a value"
                    );
                }
            }
        }
        assert!(referred > 10);
    }
}

/// Without a request, a database has the smallest share of a busy host that there is.
#[test]
fn members_with_data_get_more_of_a_busy_host_than_others() {
    let objects = Objects::of_system();
    let share = |set: &str| {
        let template = &objects.named("StatefulSet", set)["spec"]["template"];
        let share = text(&container(template)["resources"]["requests"]["cpu"]);
        let share = share.strip_suffix('m').expect("thousandths");
        share.parse::<u32>().expect("a number")
    };
    assert!(share("pg") >= 10 * share("pgbouncer"));
    assert!(share("pgbouncer") > 2);
}

/// The network of K3S refuses a pod for some seconds after its start, and a run that fails is not tried again.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_scheduled_run_waits_until_its_servers_accept_it() {
    let mut cluster = empty().target("k3s");
    cluster.omit(TargetFeature::Networks, "k3s");
    let redis = cluster.add(RedisCluster::new("redis").on(NODES).shards(3).replicas(1));
    let report = Service::new("report", ImageRef::new("app")).on([NODES[0]]);
    let report = report.user(10001).env("REDIS", redis.addresses());
    cluster.add(report.schedule("03:00"));
    let objects = Objects::of_cluster(&cluster);
    let job = &objects.named("CronJob", "report")["spec"]["jobTemplate"];
    let wait = &job["spec"]["template"]["spec"]["initContainers"][0];
    let rights = &wait["securityContext"];
    assert_eq!(rights["allowPrivilegeEscalation"], false);
    assert_eq!(rights["capabilities"]["drop"][0], "ALL");
    assert!(rights["runAsUser"].as_u64() > Some(0));
    let servers: Vec<&str> = list(&wait["args"]).iter().map(text).collect();
    let first = "redis-1.redis.lurus-test.svc.cluster.local:7001";
    assert!(servers.contains(&first), "{servers:?}");

    // The second server accepts the third connection.
    let accepts =
        "#!/bin/sh\necho \"$3:$4\" >>asked\n[ \"$3\" != b ] || [ \"$(grep -c b asked)\" -ge 3 ]\n";
    let folder = folder(&[("nc", accepts), ("sleep", "#!/bin/sh\n")]);
    // Kubernetes reads `$$` as `$`.
    let script = text(&wait["command"][2]).replace("$$", "$");
    std::fs::write(folder.path().join("wait"), script).expect("the script");
    let output = shell(&folder, "wait").args(["a:1", "b:2", "c:3"]).output();
    assert!(output.expect("a shell").status.success());
    let requests = std::fs::read_to_string(folder.path().join("asked"));
    assert_eq!(
        requests.expect("what it asked"),
        "a:1\nb:2\nb:2\nb:2\nc:3\n"
    );
}

/// K3S reads time zones from the system of its servers, and refuses a schedule whose zone is not there.
#[test]
fn the_zone_of_a_schedule_is_there_before_its_task() {
    let page = |schedule: &str| {
        let mut cluster = empty().target("k3s");
        cluster.omit(TargetFeature::Networks, "k3s");
        let report = Service::new("report", ImageRef::new("app")).on([NODES[0]]);
        cluster.add(report.user(10001).schedule(schedule));
        let objects = Objects::of_cluster(&cluster);
        objects.file("book/k3s/planned.md").to_owned()
    };
    let with = page("03:00 Europe/Berlin");
    let installs = "test -e /usr/share/zoneinfo/Europe/Berlin || sudo NEEDRESTART_MODE=l apt-get install -y tzdata";
    let (_, after) = with.split_once(installs).expect(&with);
    assert!(after.contains("kubectl apply"), "{after}");
    assert!(!page("03:00").contains("tzdata"));
}
