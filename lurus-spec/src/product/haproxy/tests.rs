//! Tests of HAProxy.

use crate::compile::compile;
use crate::component::Cluster;
use crate::fixture::{
    NODES, SIX_NODES, Web, cluster, cluster_of_six, codes, file, inventory_with, with_pods_target,
};
use crate::model::{Described as _, ImageRef};
use crate::plan::{Symbol, checked};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::haproxy::backend::{AlternatePorts, Backend, Server};
use crate::product::haproxy::lower::{Configuration, Databases};
use crate::product::postgres::{Patroni, Postgres as _};
use crate::product::service::Service;
use crate::template::check_against;

#[test]
fn the_template_reads_what_it_is_given() {
    let example = Configuration {
        postgres: Some(Databases {
            primaries: vec![Server::default()],
            replicas: vec![Server::default()],
            ..Databases::default()
        }),
        balanced: vec![Backend {
            servers: vec![Server::default()],
            twin: Some(AlternatePorts {
                is_tls: true,
                servers: vec![Server::default()],
            }),
            ..Backend::default()
        }],
        ..Configuration::default()
    };
    let errors = check_against(include_str!("haproxy.cfg.hbs"), &example);
    assert!(errors.is_empty(), "{errors:?}");
}

/// PostgreSQL on three hosts, and what a test puts in front of it.
fn with_proxies(postgres: impl FnOnce(Patroni) -> Patroni, balancer: HaProxy) -> Cluster {
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(postgres(
        Patroni::new("pg").on(NODES).etcd(&etcd).database("lurus"),
    ));
    cluster.add(balancer.postgres(&pg));
    cluster
}

fn haproxy() -> HaProxy {
    HaProxy::new("haproxy").on(NODES)
}

#[test]
fn the_file_has_no_branch_for_a_release_that_the_pin_rules_out() {
    for (image, expected) in [
        ("haproxy:2.8.27-alpine", [true, false]),
        ("haproxy:3.2.31-alpine", [false, true]),
        ("registry.example.com/team/proxy:4.0", [true, true]),
    ] {
        let mut cluster = with_proxies(|pg| pg, haproxy());
        cluster.inventory = inventory_with(&[("haproxy", image)]);
        let text = file(
            &cluster,
            "hosts/node-1/config/haproxy-1/haproxy/haproxy.cfg",
        );
        let branches = [".if !version_atleast(3.2)", ".if version_atleast(3.2)"];
        assert_eq!(
            branches.map(|line| text.contains(line)),
            expected,
            "{image}"
        );
    }
}

#[test]
fn instances_open_no_more_than_the_database_has() {
    let at = |connections: u32, write: u32| {
        codes(&with_proxies(
            |pg| pg.max_connections(connections),
            haproxy().write_connections(write).read_connections(20),
        ))
    };
    // 18 are kept back.
    assert!(at(198, 40).is_empty());
    assert_eq!(at(197, 40), ["error L0503"]);
    assert_eq!(at(198, 41), ["error L0503"]);
    let none = with_proxies(|pg| pg.max_connections(18), haproxy());
    assert_eq!(codes(&none), ["error L0503"]);
}

#[test]
fn what_a_finding_says_to_type_mends_it() {
    let with = |connections: u32| {
        with_proxies(
            |pg| pg.max_connections(connections),
            haproxy().write_connections(40),
        )
    };
    let report = crate::check::check(&with(60)).unwrap_err();
    let help = report.iter().next().unwrap().help.clone().unwrap();
    assert!(help.contains(".max_connections(141)"), "{help}");
    assert!(codes(&with(141)).is_empty());
    assert_eq!(codes(&with(140)), ["error L0503"]);
}

#[test]
fn a_share_below_the_pool_of_an_application_is_reported() {
    let with = |connections: u32| {
        let mut cluster = with_proxies(|pg| pg.max_connections(connections), haproxy());
        let url = Patroni::new("pg").reference().primary().dsn("lurus");
        let web = Service::new("web", ImageRef::new("app")).on(NODES);
        cluster.add(web.user(1000).env("DATABASE_URL", url));
        let report = crate::check::check(&cluster).unwrap().warnings;
        let found = report
            .iter()
            .find(|finding| finding.code.is_some_and(|code| code.as_str() == "L0503"));
        found.and_then(|finding| finding.help.clone())
    };
    assert!(with(41).unwrap().contains(".max_connections(42)"));
    assert_eq!(with(42), None);
}

#[test]
fn every_balancer_counts() {
    let mut cluster = with_proxies(|pg| pg, haproxy());
    let pg = Patroni::new("pg").reference();
    cluster.add(
        HaProxy::new("second")
            .on(NODES)
            .postgres(&pg)
            .write_port(5010)
            .read_port(5011)
            .stats_port(8414),
    );
    assert_eq!(codes(&cluster), ["error L0503"]);
}

#[test]
fn shares_are_equal_and_whole() {
    let shares = haproxy().connection_shares(182);
    assert_eq!((shares.write, shares.read), (40, 20));
    let shares = haproxy().write_connections(55).connection_shares(182);
    assert_eq!((shares.write, shares.read), (55, 5));
    let shares = haproxy().read_connections(50).connection_shares(182);
    assert_eq!((shares.write, shares.read), (10, 50));
    let shares = haproxy().connection_shares(0);
    assert_eq!((shares.write, shares.read), (1, 1));
}

/// Brokers on three hosts, and an application on others that takes one URL.
#[test]
fn a_client_gets_one_address_of_several_members() {
    let mut cluster = with_pods_target(cluster_of_six());
    let broker = cluster.add(Web::new("broker").on([SIX_NODES[0], SIX_NODES[1], SIX_NODES[2]]));
    let brokers = cluster.add(
        HaProxy::new("brokers")
            .on([SIX_NODES[3], SIX_NODES[4]])
            .balances(&broker, "http", 5672),
    );
    let url = brokers.url("http", "http");
    let app = Service::new("app", ImageRef::new("app")).on([SIX_NODES[3], SIX_NODES[4]]);
    cluster.add(app.user(1000).env("BROKER_URL", url));
    let config = "hosts/node-4/config/brokers-1/haproxy/haproxy.cfg";
    let config = file(&cluster, config);
    for line in [
        "http-check send meth GET uri /readyz",
        "server broker-1 10.0.1.11:8080 check",
        "server broker-2 10.0.1.12:8080 check",
        "server broker-3 10.0.1.13:8080 check",
    ] {
        assert!(config.contains(line), "{line} is not in {config}");
    }
    let colocated_address = Symbol::Beside(checked("brokers"), "http".into());
    for (target, plan) in compile(&cluster).unwrap().plans {
        let app = plan.workload(&checked("app")).unwrap();
        let url = &app.env[&checked("BROKER_URL")];
        assert_eq!(
            url.tokens(),
            format!("http://{colocated_address}"),
            "{target}"
        );
    }
}

#[test]
fn each_port_has_a_name_of_its_own() {
    let mut cluster = cluster();
    let broker = cluster.add(Web::new("broker").on(NODES));
    let mail = cluster.add(Web::new("mail").on(NODES).port(8081));
    let balancer = haproxy().balances(&broker, "http", 9000);
    cluster.add(balancer.balances(&mail, "http", 9001));
    assert_eq!(codes(&cluster), ["error L0417"]);
}

#[test]
fn a_database_is_unreachable_until_it_has_a_client_or_is_opened() {
    let unreachable = |cluster: &Cluster| {
        let compiled = crate::compile_plans(cluster).unwrap();
        let all = compiled.plans["hosts"].unreachable_stores.iter();
        Vec::from_iter(all.map(|item| format!("{} at {}", item.store, item.entry_point)))
    };
    let mut closed = with_proxies(|pg| pg, haproxy());
    assert_eq!(unreachable(&closed), ["pg at haproxy"]);
    assert!(file(&closed, "README.md").contains("No network outside the cluster is admitted"));

    let open = with_proxies(|pg| pg, haproxy().open_to("10.9.0.0/24"));
    assert!(unreachable(&open).is_empty());
    let readme = file(&open, "README.md");
    for text in [
        "clients from `10.9.0.0/24`",
        "admits 40 connections",
        "@10.0.1.11:5000,10.0.1.12:5000,10.0.1.13:5000/lurus?",
    ] {
        assert!(readme.contains(text), "{text} is not in {readme}");
    }

    let url = Patroni::new("pg").reference().primary().dsn("lurus");
    let web = Service::new("web", ImageRef::new("app")).on(NODES);
    closed.add(web.user(1000).env("DATABASE_URL", url));
    assert!(unreachable(&closed).is_empty());
}
