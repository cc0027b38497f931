//! The template with the line that adds this target.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use lurus_spec::Compiled;
use lurus_spec::compile;
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;
use lurus_spec::targets::k3s::parse_objects;
use serde_json::Value as Json;

use crate::compiled::{SAMPLE, SHOP, codes, compiled, read};
use crate::compiler::scale::edited;

/// Production and staging, with compression.
static TEMPLATE_CLUSTERS: LazyLock<Vec<Compiled>> = LazyLock::new(|| {
    let clusters = shop::clusters().into_iter();
    clusters
        .map(|own| edited(own, Nginx::compress))
        .map(|own| compiled(&own.target("k3s").storage_class("local-path")))
        .collect()
});

fn applied(compiled: &Compiled) -> Vec<Json> {
    let file = |path: &str| read(compiled, &format!("{}/k3s/{path}", compiled.name));
    let paths = file("kustomization.yaml")
        .lines()
        .filter_map(|line| line.strip_prefix("  - "));
    paths
        .flat_map(|path| parse_objects(file(path)).unwrap().unwrap().into_values())
        .collect()
}

#[test]
fn it_takes_nothing_from_the_other_targets() {
    assert_eq!(codes(&TEMPLATE_CLUSTERS[0].warnings), codes(&SHOP.warnings));
    let without = compiled(&edited(shop::clusters().remove(0), Nginx::compress));
    for path in [
        "shop/hosts/node-1/docker-compose.yml",
        "shop/local/docker-compose.edge.yml",
    ] {
        assert_eq!(read(&TEMPLATE_CLUSTERS[0], path), read(&without, path));
    }
    for (path, text) in [
        ("edge.yaml", "cert-manager.io/issuer: edge"),
        ("bootstrap/issuers.yaml", "letsencrypt"),
        ("middlewares.yaml", "includedContentTypes"),
        ("groups/web.yaml", "kind: Deployment"),
        ("configmaps/prometheus.yaml", "alert: ServiceUnavailable"),
    ] {
        let file = read(&TEMPLATE_CLUSTERS[0], &format!("shop/k3s/{path}"));
        assert!(file.contains(text), "{path} lacks {text}");
    }
}

#[test]
fn flux_gets_each_manifest_once_and_the_claims_first() {
    let listed = |folder: &str| {
        let text = read(
            &TEMPLATE_CLUSTERS[0],
            &format!("shop/k3s/{folder}kustomization.yaml"),
        );
        let paths = text.lines().filter_map(|line| line.strip_prefix("  - "));
        Vec::from_iter(paths.map(|path| path.trim_matches('"').trim_start_matches("../../")))
    };
    let parts = [listed("flux/storage/"), listed("flux/workloads/")];
    assert_eq!(parts[0], ["namespace.yaml", "storage.yaml"]);
    assert_eq!(parts.concat(), listed(""));
    assert_eq!(listed("bootstrap/"), ["issuers.yaml"]);
}

#[test]
fn the_clients_of_stores_share_one_secret() {
    let web = read(&TEMPLATE_CLUSTERS[0], "shop/k3s/groups/web.yaml");
    assert!(web.contains("secretName: cluster.ca") && !web.contains("web.tls"));
    let secrets =
        lurus_spec::targets::k3s::secret_manifests(&TEMPLATE_CLUSTERS[0].plans["k3s"], "shop");
    let shared = secrets
        .iter()
        .filter(|(_, line)| line.contains("-n lurus-shop create secret generic cluster.ca "));
    assert_eq!(shared.count(), 1, "{secrets:#?}");
}

#[test]
fn a_service_reaches_its_own_site_at_the_pods_of_traefik() {
    let mut cluster = shop::clusters()
        .remove(0)
        .target("k3s")
        .without_target("local");
    for (name, site) in [
        ("own", "shop.example.com"),
        ("other", "workshop.example.com"),
    ] {
        let service = Service::new(name, ImageRef::new("web"))
            .user(10001)
            .memory("32MiB");
        let hosts = shop::inventory::production::hosts::ALL;
        cluster.add(service.on(hosts).reaches(site, 443));
    }
    let compiled = compiled(&cluster);
    let is_allowed =
        |name| read(&compiled, &format!("shop/k3s/groups/{name}.yaml")).contains("port: websecure");
    assert!(is_allowed("own") && !is_allowed("other"));
}

#[test]
fn nats_and_redis_cluster_have_started_once_they_have_caught_up() {
    for (group, sign) in [("nats", "$$1/healthz"), ("redis", "master_link_status:up")] {
        let objects = parse_objects(read(
            &SAMPLE[0],
            &format!("minimal/k3s/groups/{group}.yaml"),
        ));
        let set = &objects.unwrap().unwrap()[&("StatefulSet".to_owned(), group.to_owned())];
        let probe = &set["spec"]["template"]["spec"]["containers"][0]["startupProbe"];
        assert!(
            probe["exec"]["command"].to_string().contains(sign),
            "{probe}"
        );
    }
}

#[test]
fn the_runbook_restores_no_site_into_a_storage_class() {
    let warns = |compiled, book: &str| {
        let runbook = read(compiled, &format!("{book}/components/backups.md"));
        runbook.contains("1. First remove `.storage_class(…)`")
    };
    assert!(warns(&TEMPLATE_CLUSTERS[0], "shop/book/k3s"));
    assert!(!warns(&TEMPLATE_CLUSTERS[0], "shop/book/hosts"));
    assert!(!warns(&TEMPLATE_CLUSTERS[0], "shop/book/local"));
}

#[test]
fn a_kept_edge_with_acme_gets_advice_that_nginx_can_follow() {
    let mut cluster = shop::clusters().remove(0).target("k3s");
    cluster.keep(&Nginx::new("edge").reference(), "k3s");
    let findings = match compile(&cluster) {
        Ok(compiled) => format!("{:?}", compiled.warnings),
        Err(report) => format!("{report:?}"),
    };
    assert!(findings.contains("ACME client needs root"), "{findings}");
}

#[test]
fn production_and_staging_share_no_object_or_address_and_can_be_pruned() {
    let mut taken = BTreeSet::new();
    for cluster in TEMPLATE_CLUSTERS.iter() {
        for object in applied(cluster) {
            let (kind, metadata) = (&object["kind"], &object["metadata"]);
            let key = format!("{kind} {} {}", metadata["namespace"], metadata["name"]);
            assert_eq!(
                metadata["labels"]["app.kubernetes.io/instance"],
                cluster.name.as_str(),
                "{key}"
            );
            let is_kept =
                metadata["annotations"]["kustomize.toolkit.fluxcd.io/prune"] == "disabled";
            assert_eq!(
                is_kept,
                kind == "Namespace"
                    || kind == "PersistentVolumeClaim"
                    || kind == "Job" && metadata["labels"]["lurus/migration"].is_string(),
                "{key}"
            );
            let address = object["spec"]["clusterIP"]
                .as_str()
                .filter(|ip| *ip != "None");
            for own in address.into_iter().chain([key.as_str()]) {
                assert!(taken.insert(own.to_owned()), "both have {own}");
            }
        }
    }
}

/// `L1102` finds each series in the list of an exporter. But node-exporter only passes these on, so a program has to write them.
#[test]
fn on_every_target_the_series_of_each_alert_has_a_producer() {
    let listed = include_str!("../../../lurus-spec/src/product/node_exporter/metrics.tsv");
    let names = listed
        .lines()
        .filter_map(|line| Some(line.split_once('\t')?.0));
    let native = ["go_", "node_", "process_", "promhttp_", "testmetric"];
    let passed_on = names.filter(|name| !native.iter().any(|prefix| name.starts_with(prefix)));
    let mut producers: BTreeMap<_, _> = passed_on.map(|name| (name, name)).collect();
    producers.insert(
        "node_textfile_mtime_seconds",
        "collector.textfile.directory",
    );
    // The PostgreSQL exporter has a series of this name too.
    producers.remove("described_differences");
    producers.insert(
        r#"described_differences{job=\"node-exporter"#,
        "described_differences.prom",
    );
    let mut missing = BTreeSet::new();
    for cluster in [&TEMPLATE_CLUSTERS[0], &SAMPLE[0]] {
        for target in cluster.plans.keys() {
            let folder = format!("{}/{target}/", cluster.name);
            let files = cluster.tree.iter();
            let files = files.filter(|(path, _)| {
                path.as_str().starts_with(&folder) && !path.as_str().contains("grafana")
            });
            let (rules, others): (Vec<_>, Vec<_>) =
                files.partition(|(path, _)| path.as_str().contains("prometheus"));
            assert!(rules.iter().any(|(_, file)| file.text.contains("alert: ")));
            for (series, producer) in &producers {
                let is_read = rules.iter().any(|(_, file)| file.text.contains(series));
                if is_read && !others.iter().any(|(_, file)| file.text.contains(producer)) {
                    missing.insert(format!("{folder}: {series}"));
                }
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}
