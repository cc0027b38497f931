//! The objects with which K3S runs a migration.

use lurus_spec::prelude::*;
use lurus_spec::targets::k3s::parse_objects;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

#[test]
fn the_pod_of_a_migration_reaches_the_database_and_gets_no_requests() {
    let mut cluster = empty().target("k3s");
    cluster.omit(TargetFeature::Networks, "k3s");
    cluster.omit(TargetFeature::Placement, "k3s");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("web"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .user(10_001)
            .env("DATABASE_URL", pg.primary().dsn("web"))
            .file("/etc/web/web.conf", "END_OF_OBJECTS\n")
            .migrate(["migrate", "$ALL"]),
    );
    let compiled = compiled(&cluster);
    let text = read(&compiled, "test/k3s/migrations/web.yaml");
    let objects = parse_objects(text).unwrap().unwrap();
    let named = |kind: &str, name: &str| &objects[&(kind.to_owned(), name.to_owned())];

    let notes = &named("ConfigMap", "web.migration")["metadata"]["annotations"];
    let name = notes["current-job"].as_str().unwrap();
    assert!(read(&compiled, "test/k3s/kustomization.yaml").contains("migrations/web.yaml"));
    assert!(read(&compiled, "test/k3s/groups/web.yaml").contains(name));
    let annotations = &named("Job", name)["metadata"]["annotations"];
    assert_eq!(annotations["kustomize.toolkit.fluxcd.io/prune"], "disabled");
    assert_eq!(
        annotations["argocd.argoproj.io/sync-options"],
        "Prune=false,Delete=false"
    );
    let job = &named("Job", name)["spec"];
    assert_eq!(job["backoffLimit"], 0);
    let labels = &job["template"]["metadata"]["labels"];
    assert!(labels["app.kubernetes.io/name"].is_null());
    let pod = &job["template"]["spec"];
    assert_eq!(pod["restartPolicy"], "Never");
    assert_eq!(pod["containers"][0]["args"][1], "$$ALL");
    assert_eq!(
        pod["containers"][0]["livenessProbe"]["initialDelaySeconds"],
        300
    );
    assert_eq!(pod["initContainers"][0]["args"][0], "updated pg");
    let files = pod["volumes"][0]["configMap"]["name"].as_str().unwrap();
    let files = &named("ConfigMap", files)["data"];
    assert_eq!(files["web.web.conf"], "END_OF_OBJECTS\n");
    let policy = &named("NetworkPolicy", "web.migration.pg")["spec"];
    let from = &policy["ingress"][0]["from"][0]["podSelector"];
    assert_eq!(from["matchLabels"], *labels);
}
