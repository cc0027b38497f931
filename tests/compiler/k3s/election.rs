//! Tests PostgreSQL without its own etcd and balancer: the settings and permissions of Patroni, and the destinations of clients.

use std::collections::BTreeSet;

use lurus_spec::prelude::*;
use serde_json::Value as Json;

use super::objects::{Objects, container, labels, list, name, text, texts};
use super::{NODES, empty_cluster, errors};
use crate::compiled::compiled;

const GROUP: &str = "pg";
/// The placeholder for the cluster's namespace in the tables below.
const NAMESPACE_PLACEHOLDER: &str = "SPACE";
/// The placeholder for Patroni's scope in the tables below.
const SCOPE_PLACEHOLDER: &str = "SCOPE";

/// Patroni's name for the database cluster, its scope.
fn scope(objects: &Objects) -> String {
    format!("{}-{GROUP}", objects.cluster)
}

/// Every call of `patroni/dcs/kubernetes.py` of 3.2.0 that an election needs, recorded with an API that refuses all others: the
/// namespace, the verb, the kind, and the name if there is one. Two calls are refused on purpose, and the election still works:
/// Patroni would create the Service of `-config`, which exists, and `patronictl remove` deletes data that has to stay.
const REQUIRED_CALLS: &[(&str, &str, &str, Option<&str>)] = &[
    (NAMESPACE_PLACEHOLDER, "list", "pods", None),
    (NAMESPACE_PLACEHOLDER, "watch", "pods", None),
    (NAMESPACE_PLACEHOLDER, "patch", "pods", Some("pg-1")),
    (NAMESPACE_PLACEHOLDER, "patch", "pods", Some("pg-3")),
    (NAMESPACE_PLACEHOLDER, "list", "endpoints", None),
    (NAMESPACE_PLACEHOLDER, "watch", "endpoints", None),
    (NAMESPACE_PLACEHOLDER, "create", "endpoints", None),
    (NAMESPACE_PLACEHOLDER, "get", "endpoints", Some("SCOPE")),
    (NAMESPACE_PLACEHOLDER, "patch", "endpoints", Some("SCOPE")),
    (
        NAMESPACE_PLACEHOLDER,
        "patch",
        "endpoints",
        Some("SCOPE-config"),
    ),
    (
        NAMESPACE_PLACEHOLDER,
        "patch",
        "endpoints",
        Some("SCOPE-failover"),
    ),
    (
        NAMESPACE_PLACEHOLDER,
        "patch",
        "endpoints",
        Some("SCOPE-sync"),
    ),
    ("default", "get", "endpoints", Some("kubernetes")),
];

/// Permissions that an election does not need.
const UNNEEDED_PERMISSIONS: &[(&str, &str, &str, Option<&str>)] = &[
    (NAMESPACE_PLACEHOLDER, "patch", "pods", Some("redis-1")),
    (NAMESPACE_PLACEHOLDER, "delete", "pods", Some("pg-1")),
    (NAMESPACE_PLACEHOLDER, "create", "pods", None),
    (NAMESPACE_PLACEHOLDER, "patch", "endpoints", Some("gateway")),
    (NAMESPACE_PLACEHOLDER, "get", "secrets", Some("variables")),
    (NAMESPACE_PLACEHOLDER, "create", "services", None),
    ("default", "list", "endpoints", None),
    ("default", "get", "endpoints", Some("other")),
];

impl Objects {
    /// The configuration of Patroni on its first member.
    fn configuration(&self) -> Json {
        let files = &self.named("ConfigMap", "pg-config")["data"];
        let mut files = files.as_object().expect("files").iter();
        let own = files.find(|(key, _)| key.starts_with("pg-1.") && key.ends_with("patroni.yml"));
        serde_yaml::from_str(text(own.expect("each member has its own").1)).expect("YAML")
    }

    /// Whether the account of the group may do this.
    fn is_permitted(&self, space: &str, verb: &str, kind: &str, named: Option<&str>) -> bool {
        let namespace = self.namespace();
        let space = space.replace(NAMESPACE_PLACEHOLDER, &namespace);
        let named = named.map(|named| named.replace(SCOPE_PLACEHOLDER, &scope(self)));
        let named = named.as_deref();
        let bound = self.of_kind("RoleBinding").into_iter().filter(|binding| {
            binding["metadata"]["namespace"] == space.as_str()
                && list(&binding["subjects"]).iter().any(|subject| {
                    subject["kind"] == "ServiceAccount"
                        && subject["name"] == GROUP
                        && subject["namespace"] == namespace.as_str()
                })
        });
        let roles = bound.map(|binding| {
            let role = self.named("Role", text(&binding["roleRef"]["name"]));
            assert_eq!(role["metadata"]["namespace"], space.as_str());
            role
        });
        let mut rules = roles.flat_map(|role| list(&role["rules"]));
        rules.any(|rule| {
            let has = |key: &str, wanted: &str| texts(&rule[key]).iter().any(|one| one == wanted);
            let names = texts(&rule["resourceNames"]);
            has("apiGroups", "")
                && has("resources", kind)
                && has("verbs", verb)
                && (names.is_empty() || named.is_some_and(|named| names.iter().any(|n| n == named)))
        })
    }
}

#[test]
fn patroni_may_do_what_it_does_and_no_more() {
    for objects in Objects::of_all_clusters() {
        for (calls, expected) in [(REQUIRED_CALLS, true), (UNNEEDED_PERMISSIONS, false)] {
            for (space, verb, kind, named) in calls {
                let may = objects.is_permitted(space, verb, kind, *named);
                assert_eq!(may, expected, "{verb} {kind} {named:?} of {space}");
            }
        }
        let mut shown = BTreeSet::new();
        for (set, template) in objects.templates() {
            if template["spec"]["automountServiceAccountToken"] == true {
                assert_eq!(template["spec"]["serviceAccountName"], name(set));
                shown.insert(name(set));
            }
        }
        assert_eq!(shown, BTreeSet::from([GROUP]), "who shows who it is");
    }
}

#[test]
fn patroni_finds_its_members_and_writes_where_services_look() {
    for objects in Objects::of_all_clusters() {
        let (scope, space) = (scope(objects), objects.namespace());
        let configuration = objects.configuration();
        assert_eq!(configuration["scope"], scope);
        assert!(configuration.get("etcd3").is_none());
        let kubernetes_settings = &configuration["kubernetes"];
        assert_eq!(kubernetes_settings["namespace"], space);
        // A namespace outside of the section would replace the one inside it.
        assert!(configuration.get("namespace").is_none());
        assert_eq!(kubernetes_settings["use_endpoints"], true);
        // Patroni selects pods by its labels and its scope, and finds its own pod by name.
        let mut wanted = labels(&kubernetes_settings["labels"]);
        let label = text(&kubernetes_settings["scope_label"]);
        wanted.insert(label.to_owned(), scope.clone());
        let wanted = serde_json::to_value(wanted).expect("a map");
        let [template] = objects.selected_templates(&space.into(), &wanted)[..] else {
            panic!("other pods are taken for members");
        };
        assert_eq!(template["spec"]["serviceAccountName"], GROUP);
        assert_eq!(configuration["name"], "pg-1");
        // The stored state stays as long as a Service without a selector has its name.
        for suffix in ["", "-config", "-failover", "-sync"] {
            let service = objects.named("Service", &format!("{scope}{suffix}"));
            assert!(service["spec"].get("selector").is_none());
        }
        // The ports that Patroni writes are those of the Service.
        let primary = &objects.named("Service", &scope)["spec"];
        assert!(primary.get("clusterIP").is_none());
        let [port] = list(&primary["ports"]) else {
            panic!("one port");
        };
        let [written] = list(&kubernetes_settings["ports"]) else {
            panic!("one port");
        };
        assert_eq!(port["name"], written["name"]);
        assert_eq!(port["port"], written["port"]);
        assert_eq!(port["targetPort"], written["port"]);
        // Patroni sets this label on replicas.
        let selector = &objects.named("Service", "pg-replica")["spec"]["selector"];
        let role = text(&kubernetes_settings["role_label"]);
        assert_eq!(selector[role], kubernetes_settings["follower_label_value"]);
        assert_ne!(
            kubernetes_settings["follower_label_value"],
            kubernetes_settings["leader_label_value"]
        );
    }
}

#[test]
fn clients_are_led_to_roles_without_a_balancer() {
    for objects in Objects::of_all_clusters() {
        let sets: BTreeSet<&str> = objects
            .of_kind("StatefulSet")
            .into_iter()
            .map(name)
            .collect();
        for left in ["consul", "etcd", "haproxy"] {
            assert!(!sets.contains(left), "{left} is left to the platform");
        }
        let pools = objects.named("ConfigMap", "pgbouncer-config")["data"].to_string();
        for service in [scope(objects).as_str(), "pg-replica"] {
            let host = format!(
                "host={service}.{}.svc.cluster.local port=5432",
                objects.namespace()
            );
            assert!(pools.contains(&host), "{host} is not in {pools}");
        }
        // A Service does not close connections when the host behind it is lost.
        assert!(pools.contains("tcp_user_timeout = 15000"));
    }
}

#[test]
fn the_way_to_the_api_is_open_to_members_of_an_election_only() {
    for objects in Objects::of_all_clusters() {
        let open = |policy: &Json| {
            let rules = list(&policy["spec"]["egress"]).iter();
            let servers: BTreeSet<String> = rules
                .filter(|rule| list(&rule["ports"]).iter().any(|port| port["port"] == 6443))
                .flat_map(|rule| list(&rule["to"]))
                .map(|to| text(&to["ipBlock"]["cidr"]).to_owned())
                .collect();
            (!servers.is_empty()).then_some(servers)
        };
        let policies = objects.of_kind("NetworkPolicy").into_iter();
        let groups = policies.filter_map(|policy| Some((name(policy), open(policy)?)));
        let servers = objects.server_configs();
        let addresses = servers.values().map(|of| text(&of["advertise-address"]));
        let expected: BTreeSet<String> = addresses.map(|ip| format!("{ip}/32")).collect();
        assert_eq!(groups.collect::<Vec<_>>(), [(GROUP, expected)]);
    }
}

/// The liveness probe checks Patroni's own loop, and the readiness probe checks the database.
#[test]
fn patroni_is_asked_over_http() {
    for objects in Objects::of_all_clusters() {
        let set = objects.named("StatefulSet", GROUP);
        let container = container(&set["spec"]["template"]);
        let path = |probe: &str| &container[probe]["httpGet"]["path"];
        assert_eq!(path("readinessProbe"), "/readiness");
        assert_eq!(path("livenessProbe"), "/liveness");
        assert_eq!(path("startupProbe"), "/liveness");
        let budget = objects.named("PodDisruptionBudget", GROUP);
        assert_eq!(budget["spec"]["maxUnavailable"], 1);
    }
}

#[test]
fn a_claim_holds_without_the_balancer_too() {
    let cluster = |members: &[HostRef]| {
        let mut cluster = empty_cluster().survives(Loss::of(1).hosts());
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = Patroni::new("pg").on(members.iter().copied());
        let pg = cluster.add(pg.etcd(&etcd).database("app"));
        cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
        cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
        cluster
    };
    compiled(&cluster(&NODES));
    // A balancer sends reads to the primary if it is alone, but a Service for replicas has no destination then.
    assert_eq!(errors(&cluster(&NODES[..2])), ["L0204"]);
}

#[test]
fn what_is_kept_is_there_and_is_used() {
    let mut cluster = empty_cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    let haproxy = cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    cluster.keep(&etcd, "k3s").keep(&haproxy, "k3s");
    let objects = Objects::of_cluster(&cluster);
    let configuration = objects.configuration();
    assert!(configuration.get("kubernetes").is_none());
    assert_eq!(list(&configuration["etcd3"]["hosts"]).len(), 3);
    assert!(objects.all.iter().all(|object| object["kind"] != "Role"));
    let pools = objects.named("ConfigMap", "pgbouncer-config")["data"].to_string();
    assert!(pools.contains("host=haproxy-any.lurus-whole.svc.cluster.local port=5000"));
}

#[test]
fn a_primary_that_the_description_names_has_a_service_of_its_own() {
    let mut cluster = empty_cluster();
    let pg = Streaming::new("pg").on(NODES).primary(NODES[1]);
    let pg = cluster.add(pg.database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    let objects = Objects::of_cluster(&cluster);
    let selector = |service| &objects.named("Service", service)["spec"]["selector"];
    let pod = "statefulset.kubernetes.io/pod-name";
    assert_eq!(selector("pg-primary")[pod], "pg-2");
    assert!(selector("pg-replica").get(pod).is_none());
    let pools = objects.named("ConfigMap", "pgbouncer-config")["data"].to_string();
    assert!(pools.contains("host=pg-primary.lurus-whole.svc.cluster.local port=5432"));
}

#[test]
fn each_group_of_citus_has_a_lock_of_its_own() {
    let mut cluster = empty_cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let citus = Citus::new("pg").on(NODES).etcd(&etcd).workers(1);
    let citus = cluster.add(citus.database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&citus));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&citus));
    let objects = Objects::of_cluster(&cluster);
    for (group, number) in [("pg", "0"), ("pg-worker-1", "1")] {
        let set = objects.named("StatefulSet", group);
        let marks = &set["spec"]["template"]["metadata"]["labels"];
        assert_eq!(marks["lurus/scope"], scope(&objects));
        assert_eq!(marks["citus-group"], number);
        for suffix in ["", "-config", "-failover", "-sync"] {
            let service = objects.named("Service", &format!("whole-pg-{number}{suffix}"));
            assert!(service["spec"].get("selector").is_none());
        }
    }
    let primary = &objects.named("Service", "whole-pg-0")["spec"]["ports"][0];
    assert_eq!(primary["port"], 5432);
}
