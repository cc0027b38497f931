//! What the states of encryption make of PostgreSQL and of those around it. `rollout/encryption.sh` runs them.

use std::sync::LazyLock;

use lurus_spec::Compiled;
use lurus_spec::model::Described as _;
use lurus_spec::plan::{Plan, Tls};
use lurus_spec::prelude::*;
use lurus_spec::targets::encryption::clients_before_authentication;

use crate::compiled::{compiled, read};

fn minimal(state: Encryption) -> &'static Compiled {
    static STATES: LazyLock<Vec<(Encryption, Compiled)>> = LazyLock::new(|| {
        let in_state = |state| {
            let mut cluster = sample::clusters().remove(0).encryption(state);
            cluster.encryption_of(&Etcd::new("etcd").reference(), state);
            cluster.encryption_of(&Consul::new("consul").reference(), state);
            // As in a pass of a rollout.
            cluster.is_variant = true;
            compiled(&cluster)
        };
        Encryption::ALL.map(|state| (state, in_state(state))).into()
    });
    &STATES.iter().find(|(own, _)| *own == state).unwrap().1
}

/// The lines of a file of the first host that have a text, except comments.
fn matching_lines<'c>(compiled: &'c Compiled, path: &str, text: &str) -> Vec<&'c str> {
    let file = read(compiled, &format!("minimal/hosts/node-1/{path}"));
    let lines = file.lines().map(str::trim);
    let lines = lines.filter(|line| !line.starts_with('#'));
    lines.filter(|line| line.contains(text)).collect()
}

const PATRONI: &str = "config/pg-1/patroni/patroni.yml";
const HAPROXY: &str = "config/haproxy-1/haproxy/haproxy.cfg";
const POOL: &str = "config/pgbouncer-1/pgbouncer/pgbouncer.ini";
const COMPOSE: &str = "docker-compose.yml";

#[test]
fn offered_serves_both_kinds_and_changes_no_client() {
    let offered = minimal(Encryption::Offered);
    let has = |path, text| matching_lines(offered, path, text).len();
    assert_eq!(
        has(COMPOSE, "=http://10.0.1.11:2380,https://10.0.1.11:2382"),
        1
    );
    assert_eq!(
        has(COMPOSE, "=http://10.0.1.11:2379,https://10.0.1.11:2379"),
        1
    );
    assert_eq!(has(COMPOSE, "advertise-client-urls=http://"), 1);
    assert_eq!(has(COMPOSE, "verify-full") + has(PATRONI, "verify-full"), 0);
    assert_eq!(has(POOL, "client_tls_sslmode = allow"), 1);
    // The next step changes the scheme of etcd and of the REST API, one member at a time.
    assert_eq!(has(PATRONI, "cacert"), 2);
    let checks = matching_lines(offered, HAPROXY, "10.0.1.12:5432 check");
    let is_tls: Vec<bool> = checks
        .iter()
        .map(|line| line.contains("check-ssl"))
        .collect();
    assert_eq!(is_tls, [false, true, false, true]);
}

#[test]
fn accepted_lets_every_client_verify_its_server_and_refuses_nobody() {
    let accepted = minimal(Encryption::Accepted);
    let has = |path, text| matching_lines(accepted, path, text).len();
    assert_eq!(has(COMPOSE, "sslmode=disable"), 0);
    assert!(
        has(
            COMPOSE,
            "sslmode=verify-full&sslrootcert=/etc/cluster-tls/ca.crt"
        ) > 5
    );
    assert_eq!(has(PATRONI, "sslmode: verify-full"), 3);
    assert_eq!(has(POOL, "server_tls_sslmode = verify-full"), 1);
    assert_eq!(has(HAPROXY, "port 8008"), has(HAPROXY, "verifyhost pg"));
    assert_eq!(has(PATRONI, "hostssl") + has(POOL, "= require"), 0);
}

#[test]
fn required_leaves_no_plain_way_in() {
    let required = minimal(Encryption::Required);
    let has = |path, text| matching_lines(required, path, text).len();
    assert!(has(PATRONI, "hostssl ") > 5);
    assert_eq!(has(PATRONI, "host "), has(PATRONI, "samehost "));
    assert_eq!(has(POOL, "client_tls_sslmode = require"), 1);
    assert_eq!(
        has(COMPOSE, ":2380") + has(COMPOSE, "http://10.0.1.11:2379"),
        0
    );
    assert_eq!(has("system/etc/nftables.conf", "2380"), 0);
}

#[test]
fn only_servers_get_a_key() {
    let required = minimal(Encryption::Required);
    let plan: &Plan = &required.plans["hosts"];
    let tls = |name: &str| plan.workload(&name.parse().unwrap()).unwrap().tls.clone();
    for client in ["haproxy", "pg-exporter", "billing"] {
        assert!(
            matches!(
                tls(client),
                Some(Tls {
                    server_certificate: None,
                    ..
                })
            ),
            "{client}"
        );
    }
    assert_eq!(tls("nginx"), None);
    let local = read(required, "minimal/local/docker-compose.pg-ha.yml");
    assert_eq!(local.matches("haproxy-1 haproxy-2 haproxy-3").count(), 3);
    assert_eq!(
        tls("pg")
            .unwrap()
            .server_certificate
            .unwrap()
            .passthrough_proxies,
        [name!("haproxy")]
    );
}

#[test]
fn etcd_is_told_its_other_port_while_it_listens_on_both() {
    let urls = |state, is_rising: bool| -> Vec<String> {
        let compiled = minimal(state);
        let own = &compiled.plans["hosts"].encryption_states[&name!("etcd")];
        let orders = if is_rising {
            &own.before_raising
        } else {
            &own.before_lowering
        };
        let urls = orders.iter().filter_map(|order| order.command.last());
        urls.take(1).cloned().collect()
    };
    assert_eq!(
        urls(Encryption::Accepted, true),
        ["--peer-urls=https://10.0.1.11:2382"]
    );
    assert_eq!(
        urls(Encryption::Offered, false),
        ["--peer-urls=http://10.0.1.11:2380"]
    );
    assert!(urls(Encryption::Offered, true).is_empty());
}

#[test]
fn clients_of_etcd_present_certificates_one_state_before_it_demands_them() {
    let steps = Encryption::ALL.map(|state| {
        let compiled = minimal(state);
        [
            // In the Compose file, so that a rollout recreates the member.
            (COMPOSE, "PATRONI_ETCD3_CERT"),
            (COMPOSE, "ETCDCTL_CERT"),
            (COMPOSE, "--trusted-ca-file"),
            (COMPOSE, "--client-cert-auth"),
            (COMPOSE, "client-auth: certificate"),
        ]
        .map(|(path, text)| matching_lines(compiled, path, text).len())
    });
    assert_eq!(steps, [[0; 5], [0; 5], [1, 1, 0, 0, 0], [1; 5]]);
}

#[test]
fn an_etcd_that_accepts_any_client_is_updated_after_patroni() {
    let compiled = minimal(Encryption::Required);
    let order = |running: &str| -> Vec<String> {
        let plan = clients_before_authentication(&compiled.plans["hosts"], running);
        let all = plan.order.iter().map(|step| step.component.to_string());
        all.filter(|name| ["etcd", "pg", "haproxy"].contains(&name.as_str()))
            .collect()
    };
    let (usual, upgrade) = (["etcd", "pg", "haproxy"], ["pg", "etcd", "haproxy"]);
    assert_eq!(order(""), usual);
    assert_eq!(order("etcd-1 required certificate\npg-1 required "), usual);
    assert_eq!(order("etcd-1 required \npg-1 required "), upgrade);
    assert_eq!(
        order("etcd-1 required certificate\netcd-2 required "),
        upgrade
    );
    // Pods are listed by their group.
    assert_eq!(order("etcd accepted "), upgrade);
}
