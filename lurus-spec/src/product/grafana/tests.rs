//! Tests of Grafana.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::component::Cluster;
use crate::fixture::{NODES, cluster, codes, file, plan};
use crate::literal::SecretName;
use crate::model::{Certificate, Described as _};
use crate::plan::checked;
use crate::product::caddy::Caddy;
use crate::product::grafana::Grafana;
use crate::product::nats::Nats;
use crate::product::nginx::{Nginx, Route, VirtualHost};
use crate::product::prometheus::Prometheus;

/// NATS and two servers of Prometheus, with Grafana on another host.
fn monitored_cluster(grafana: impl FnOnce(Grafana) -> Grafana) -> Cluster {
    let mut cluster = cluster().disposable();
    cluster.add(Nats::new("nats").on(NODES));
    let prometheus = cluster.add(Prometheus::new("prometheus").on([NODES[0], NODES[1]]));
    let shown = Grafana::new("grafana").on([NODES[2]]);
    cluster.add(grafana(shown.datasource(&prometheus)));
    cluster
}

fn dashboard_with_datasource(uid: &str) -> String {
    format!(
        r#"{{"panels": [{{"datasource": {{"type": "prometheus", "uid": "{uid}"}}, "w": 0.5}}]}}"#
    )
}

#[test]
fn a_dashboard_has_the_structure_that_grafana_documents() {
    let path = "local/config/grafana-1/grafana-dashboards/grafana.json";
    let text = file(&monitored_cluster(|grafana| grafana), path);
    let dashboard: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(dashboard["schemaVersion"], 38);
    assert_eq!(dashboard["uid"], "grafana");
    let source = &dashboard["templating"]["list"][0]["current"]["value"];
    assert_eq!(source, "prometheus");
    let mut covered = BTreeSet::new();
    let mut ids = BTreeSet::new();
    for panel in dashboard["panels"].as_array().unwrap() {
        assert!(ids.insert(panel["id"].as_i64().unwrap()));
        assert!(["timeseries", "stat"].contains(&panel["type"].as_str().unwrap()));
        assert_eq!(panel["datasource"]["uid"], "${datasource}");
        let at = |key: &str| panel["gridPos"][key].as_i64().unwrap();
        assert!(at("x") + at("w") <= 24);
        for x in at("x")..at("x") + at("w") {
            for y in at("y")..at("y") + at("h") {
                assert!(covered.insert((x, y)), "panels overlap at {x}, {y}");
            }
        }
        for target in panel["targets"].as_array().unwrap() {
            assert!(!target["expr"].as_str().unwrap().is_empty());
            assert!(target["refId"].is_string());
        }
    }
}

#[test]
fn every_component_with_panels_has_a_dashboard() {
    let cluster = monitored_cluster(|grafana| grafana);
    for component in ["grafana", "prometheus"] {
        let path = format!("local/config/grafana-1/grafana-dashboards/{component}.json");
        assert!(!file(&cluster, &path).is_empty(), "{component}");
    }
}

#[test]
fn a_dashboard_of_ones_own_arrives_as_it_was_drawn() {
    let drawn = dashboard_with_datasource("prometheus");
    let cluster = monitored_cluster(|grafana| grafana.dashboard("orders", &drawn));
    let path = "hosts/node-3/config/grafana-1/grafana-dashboards/own.orders.json";
    assert_eq!(file(&cluster, path), drawn);
}

#[test]
fn a_dashboard_asks_a_datasource_that_there_is() {
    let found = |json: &str| {
        codes(&monitored_cluster(|grafana| {
            grafana.dashboard("orders", json)
        }))
    };
    let variable = r#"{"templating": {"list": [{"name": "ds", "type": "datasource"}]},
        "panels": [{"datasource": {"uid": "${ds}"}}, {"datasource": null}]}"#;
    for good in [
        dashboard_with_datasource("prometheus"),
        dashboard_with_datasource("-- Mixed --"),
        dashboard_with_datasource("__expr__"),
        variable.to_owned(),
    ] {
        assert_eq!(found(&good), [""; 0], "{good}");
    }
    let inputs = r#"{"panels": [{"datasource": "${DS_PROMETHEUS}"}]}"#;
    let nested = r#"{"panels": [{"panels": [{"targets": [{"datasource": {"uid": "P1"}}]}]}]}"#;
    for bad in [
        &dashboard_with_datasource("overview"),
        inputs,
        nested,
        "[]",
        "{",
    ] {
        assert_eq!(found(bad), ["error L1122"], "{bad}");
    }
}

#[test]
fn a_dashboard_asks_for_series_that_there_are() {
    let found = |expression: &str| {
        let expression = Value::from(expression);
        let json = format!(
            r#"{{"panels": [{{"type": "row", "panels": [{{"title": "Load", "targets": [{{"expr": {expression}}}]}}]}}]}}"#
        );
        codes(&monitored_cluster(|grafana| {
            grafana.dashboard("orders", &json)
        }))
    };
    for good in [
        "up{job=\"prometheus\"}",
        "rate(prometheus_tsdb_head_samples_appended_total{job=\"$job\"}[$__rate_interval])",
        "$anything goes",
        " ",
    ] {
        assert_eq!(found(good), [""; 0], "{good}");
    }
    assert_eq!(found("sum(up"), ["error L1101"]);
    for empty in [
        "orders_total",
        r#"up{job="orders"}"#,
        r#"up{route="$route"}"#,
    ] {
        assert_eq!(found(empty), ["warning L1102"], "{empty}");
    }
}

#[test]
fn each_dashboard_gets_one_warning_for_its_empty_panels() {
    let json = r#"{"panels": [
        {"title": "Age of orders", "targets": [{"expr": "a + b"}, {"expr": "(", "hide": true}]},
        {"targets": [{"expr": "up{route='/'}"}]}]}"#;
    let add = |grafana: Grafana, name| grafana.dashboard(name, json);
    let cluster = monitored_cluster(|grafana| ["orders", "stock"].into_iter().fold(grafana, add));
    assert_eq!(codes(&cluster), ["warning L1102"; 2]);
}

#[test]
fn only_an_input_for_prometheus_is_filled_in() {
    let json = r#"{"__inputs": [{"name": "DS", "type": "datasource", "pluginId": "prometheus"}],
        "templating": {"list": []}, "panels": [{"datasource": {"uid": "${DS}"}}]}"#;
    let with = |json: &str| monitored_cluster(|grafana| grafana.dashboard("orders", json));
    let path = "hosts/node-3/config/grafana-1/grafana-dashboards/own.orders.json";
    assert_eq!(file(&with(json), path), json.replace("${DS}", "prometheus"));
    let chosen = json.replace("[]", r#"[{"name": "DS", "type": "datasource"}]"#);
    assert_eq!(file(&with(&chosen), path), chosen);
    assert_eq!(
        codes(&with(&json.replace("prometheus", "loki"))),
        ["error L1122"]
    );
}

#[test]
fn routes_keep_a_user_at_one_instance_and_begin_at_the_root() {
    let pages = Grafana::new("grafana").reference().pages();
    let found = |instances: usize, outer: &[&str], inner: Route| {
        let mut cluster = monitored_cluster(|grafana| grafana.on(NODES[..instances].to_vec()));
        let caddy = cluster.add(Caddy::new("caddy").on(NODES).with(inner));
        let site = VirtualHost::new("shop.example.com");
        let site = outer
            .iter()
            .fold(site, |site, path| site.route(*path, caddy.http()));
        let certificate = Certificate::new("web").covers("shop.example.com");
        cluster.add(
            Nginx::new("edge")
                .on(NODES)
                .certificate(certificate)
                .serves(site),
        );
        codes(&cluster)
    };
    let at = |path: &str| Route::new(path, pages.clone());
    assert_eq!(found(1, &["/", "/public/"], at("/")), [""; 0]);
    assert_eq!(found(1, &["/api/"], at("/")), [""; 0]);
    assert_eq!(found(2, &["/"], at("/").sticky()), [""; 0]);
    assert_eq!(found(2, &["/"], at("/")), ["warning L1123"]);
    assert_eq!(found(1, &["/grafana/"], at("/")), ["warning L1124"]);
    assert_eq!(found(1, &["/"], at("/grafana/")), ["warning L1124"]);
}

#[test]
fn series_come_from_a_server_that_collects_them() {
    let mut nothing = cluster();
    nothing.add(Grafana::new("grafana").on([NODES[0]]));
    assert_eq!(codes(&nothing), ["error L1121"]);
    let mut aggregates = cluster().disposable();
    let prometheus = aggregates.add(Prometheus::new("prometheus").on([NODES[0]]));
    let overview = Prometheus::new("overview").on([NODES[1]]);
    let overview = aggregates.add(overview.federating(&prometheus));
    aggregates.add(Grafana::new("grafana").on([NODES[2]]).datasource(&overview));
    assert_eq!(codes(&aggregates), ["error L1121"]);
}

#[test]
fn there_is_no_default_password() {
    let plan = plan(&monitored_cluster(|grafana| grafana), "hosts");
    let grafana = plan.workload(&"grafana".parse().unwrap()).unwrap();
    let value = |name: &str| {
        let text = &grafana.env[&name.parse().unwrap()];
        text.resolve(|symbol| format!("<{symbol:?}>"))
    };
    for (name, secret) in [
        ("GF_SECURITY_ADMIN_PASSWORD", "grafana-admin-password"),
        ("GF_SECURITY_SECRET_KEY", "grafana-secret-key"),
    ] {
        let value = value(name);
        assert!(value.starts_with("<Secret("), "{value}");
        assert!(value.contains(secret), "{value}");
    }
    assert_eq!(value("GF_AUTH_ANONYMOUS_ENABLED"), "false");
    assert_eq!(value("GF_USERS_ALLOW_SIGN_UP"), "false");
    // What runs is what the tag of the image says, also without internet.
    assert_eq!(value("GF_PLUGINS_PREINSTALL_DISABLED"), "true");
}

/// Grafana reads its variable for the password only at its first start.
#[test]
fn a_new_password_is_written_into_the_data() {
    let plan = plan(&monitored_cluster(|grafana| grafana), "local");
    let rotation_steps = |secret| &plan.rotations[&checked::<SecretName>(secret)].steps;
    assert_eq!(rotation_steps("grafana-admin-password").len(), 2);
    assert!(rotation_steps("grafana-secret-key").is_empty());
}

#[test]
fn a_federation_is_a_second_datasource_where_it_runs() {
    let mut cluster = monitored_cluster(|grafana| {
        grafana.dashboard("year", &dashboard_with_datasource("history"))
    });
    let source = Prometheus::new("prometheus").reference();
    let history = cluster.add(
        Prometheus::new("history")
            .on([NODES[0]])
            .port(9091)
            .federating(&source),
    );
    cluster.omit(&history, "local");
    let path = "config/grafana-1/datasources/lurus.yml";
    let sources = file(&cluster, &format!("hosts/node-3/{path}"));
    assert!(sources.contains("http://10.0.1.11:9091"), "{sources}");
    // Grafana does not start with two.
    assert_eq!(sources.matches("isDefault: true").count(), 1);
    let flows = plan(&cluster, "hosts").flows;
    assert!(
        flows
            .iter()
            .any(|flow| (flow.from.as_str(), flow.to.as_str()) == ("grafana", "history"))
    );
    assert!(!file(&cluster, &format!("local/{path}")).contains("history"));
}
