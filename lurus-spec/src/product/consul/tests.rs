//! Tests of Consul.

use serde_json::{Value, json};

use crate::component::Cluster;
use crate::fixture::{NODES, SIX_NODES, change_costs, cluster, cluster_of_six, codes, file, plan};
use crate::literal::SecretName;
use crate::model::{Encryption, Loss};
use crate::plan::{Cost, RotationStep, checked};
use crate::product::consul::Consul;
use crate::product::nats::Nats;
use crate::product::redis::RedisCluster;

fn json(cluster: &Cluster, path: &str) -> Value {
    serde_json::from_str(&file(cluster, path)).unwrap()
}

fn three_servers() -> Cluster {
    let mut cluster = cluster().survives(Loss::of(1).hosts());
    cluster.add(Consul::new("consul").on(NODES));
    cluster.add(Nats::new("nats").on(NODES));
    cluster.add(RedisCluster::new("redis").on(NODES));
    cluster
}

/// Three servers, agents from this host on, and something to register on each of the six.
fn six_host_cluster(first_agent: usize) -> Cluster {
    let mut cluster = cluster_of_six();
    let agents = SIX_NODES[first_agent..].to_vec();
    cluster.add(Consul::new("consul").on(NODES).agents(agents));
    cluster.add(RedisCluster::new("redis").on(SIX_NODES));
    cluster
}

#[test]
fn all_servers_bootstrap_together() {
    let cluster = three_servers();
    let path = |node| format!("hosts/node-{node}/config/consul-{node}/agent/agent.json");
    let servers: Vec<Value> = (1..=3).map(|node| json(&cluster, &path(node))).collect();
    for key in ["bootstrap_expect", "retry_join", "ports", "datacenter"] {
        assert!(servers.iter().all(|server| server[key] == servers[0][key]));
    }
    assert_eq!(servers[0]["retry_join"].as_array().unwrap().len(), 3);
}

#[test]
fn a_server_has_the_services_of_no_other_host() {
    let compiled = crate::compile(&three_servers()).unwrap();
    let foreign = compiled.tree.iter().map(|(path, _)| path.to_string());
    let foreign: Vec<String> = foreign
        .filter(|path| path.contains("/config/consul-2/on-") && !path.contains("on-node-2/"))
        .collect();
    assert_eq!(foreign, [""; 0]);
}

#[test]
fn every_instance_is_registered_once() {
    let cluster = six_host_cluster(3);
    let mut ids = Vec::new();
    for node in 1..=6 {
        let agent = match node {
            1..=3 => format!("consul-{node}"),
            _ => format!("consul-agents-node-{node}"),
        };
        let path = format!("local/config/{agent}/on-node-{node}/services.json");
        let registered = json(&cluster, &path);
        let services = registered["services"].as_array().unwrap().iter();
        ids.extend(services.map(|service| service["id"].as_str().unwrap().to_owned()));
    }
    ids.sort();
    let members: Vec<String> = (1..=6).map(|n| format!("redis-{n}")).collect();
    assert_eq!(ids, members);
    let clients = json(&cluster, "local/clients.json");
    let listed = &clients["consul"][0]["services"];
    assert_eq!(*listed, json!({ "redis": members }));
}

#[test]
fn an_instance_where_no_agent_is_is_refused() {
    let with_agents_from = |first: usize| codes(&six_host_cluster(first));
    assert_eq!(with_agents_from(3), [""; 0]);
    assert_eq!(with_agents_from(4), ["error L0210"]);
    // A server is an agent, with the same four ports.
    assert_eq!(with_agents_from(2), ["error L0301"; 4]);
}

#[test]
fn a_cluster_without_consul_has_none_of_it() {
    let mut cluster = cluster();
    cluster.add(Nats::new("nats").on(NODES));
    let compiled = crate::compile(&cluster).unwrap();
    assert!(
        compiled
            .tree
            .iter()
            // The record of the description has every image of the site.
            .filter(|(path, _)| !path.as_str().ends_with("/settings.txt"))
            .all(|(_, file)| !file.text.contains("consul"))
    );
}

#[test]
fn servers_are_heard_elsewhere_once_they_were_given_up() {
    let mut cluster = cluster_of_six();
    cluster.add(
        Consul::new("consul")
            .on(NODES)
            .agents(SIX_NODES[3..].to_vec()),
    );
    let all = change_costs(&cluster, &[("10.0.1.", "10.5.1.")]);
    assert_eq!(all.len(), 3, "agents remember nobody: {all:?}");
    for (server, cost) in (1..).zip(&all) {
        let expected =
            format!("consul-{server}: procedure: stop the server until the others have shown it");
        assert!(cost.starts_with(&expected), "{cost}");
    }
}

#[test]
fn agents_have_both_keys_before_one_of_them_starts_with_the_new_one() {
    let plan = plan(&six_host_cluster(3), "hosts");
    let rotation = &plan.rotations[&checked::<SecretName>("consul-gossip-key")];
    let told = |rotation_step: &RotationStep| match rotation_step {
        RotationStep::Exec { command, .. } => command.last().cloned(),
        RotationStep::Recreate { .. } | RotationStep::RecreateClients => None,
    };
    let told: Vec<Option<String>> = rotation.steps.iter().map(told).collect();
    let [accept, send] = ["POST", "PUT"].map(|method| Some(method.to_owned()));
    assert_eq!(told, [accept, send, None, None]);
}

/// Members are on the network of their host, without rights of root.
#[test]
fn a_member_may_listen_on_a_low_port() {
    let allowed = |change: fn(Consul) -> Consul| {
        let mut cluster = cluster();
        cluster.add(change(Consul::new("consul").on(NODES)));
        let path = "hosts/node-1/system/etc/sysctl.d/60-lurus-test.conf";
        let text = file(&cluster, path);
        let lines = text.lines().map(str::to_owned);
        let own = lines.filter(|line| line.starts_with("net.ipv4.ip_unprivileged_port_start"));
        own.collect::<Vec<String>>()
    };
    assert!(allowed(|consul| consul).is_empty());
    let lowest = allowed(|consul| consul.dns_port(53).http_port(80));
    assert_eq!(lowest, ["net.ipv4.ip_unprivileged_port_start = 53"]);
}

#[test]
fn agents_verify_one_step_after_all_serve_and_refuse_one_step_later() {
    let steps = Encryption::ALL.map(|state| {
        let agent = json(
            &crate::fixture::with_encryption(six_host_cluster(3), state),
            "local/config/consul-1/agent/agent.json",
        );
        [
            "/tls/defaults/cert_file",
            "/tls/internal_rpc/verify_server_hostname",
            "/tls/internal_rpc/verify_incoming",
            "/addresses",
        ]
        .iter()
        .filter(|key| !matches!(agent.pointer(key), None | Some(Value::Bool(false))))
        .count()
    });
    assert_eq!(steps, [0, 1, 2, 4]);
    let plan = plan(
        &six_host_cluster(3).encryption(Encryption::Required),
        "hosts",
    );
    let names = ["consul", "consul-agents"].map(|group| {
        let tls = plan.workload(&checked(group)).unwrap().tls.clone();
        tls.unwrap().server_certificate.unwrap().names
    });
    assert_eq!(names, [vec!["server.dc1.consul"], vec![]]);
}

#[test]
fn a_consul_that_stays_plain_verifies_what_it_checks() {
    let mut cluster = cluster().encryption(Encryption::Accepted);
    let consul = cluster.add(Consul::new("consul").on(NODES));
    cluster.encryption_of(&consul, Encryption::Off);
    cluster.add(crate::product::clickhouse::ClickHouse::new("logs").on([NODES[0]]));
    let config = "local/config/consul-1";
    assert!(
        file(&cluster, &format!("{config}/on-node-1/services.json"))
            .contains("https://logs-1:8443/ping")
    );
    assert!(!file(&cluster, &format!("{config}/agent/agent.json")).contains("ca_file"));
    let plan = plan(&cluster, "local");
    let agents = plan.workload(&checked("consul")).unwrap();
    assert!(
        agents.tls.is_some()
            && agents
                .env
                .contains_key(&checked::<crate::literal::EnvName>("SSL_CERT_FILE"))
    );
}

#[test]
fn nobody_writes_or_reads_keys_even_in_a_plaintext_cluster() {
    let path = "hosts/node-1/config/consul-1/agent/agent.json";
    let required = three_servers().encryption(Encryption::Off);
    let agent = json(&required, path);
    let http = &agent["http_config"];
    assert_eq!(http["allow_write_http_from"], json!(["255.255.255.255/32"]));
    let blocked = http["block_endpoints"].as_array().unwrap();
    assert!(blocked.contains(&json!("/v1/operator/keyring")));
    assert_eq!(agent["tls"]["grpc"]["verify_incoming"], true);
    // `consul reload` is a write.
    let plan = plan(&required, "hosts");
    let tls = plan.workload(&checked("consul")).unwrap().tls.clone();
    assert_eq!(
        tls.unwrap().server_certificate.unwrap().renewal_cost,
        Cost::signal("HUP")
    );
    // keyring.sh cuts the restrictions out of this file by their indentation.
    let text = file(&required, path);
    let (before, rest) = text.split_once("\n  \"http_config\"").unwrap();
    let (_, after) = rest.split_once("\n  },").unwrap();
    let mut expected = agent.clone();
    expected.as_object_mut().unwrap().remove("http_config");
    let cut: Value = serde_json::from_str(&format!("{before}{after}")).unwrap();
    assert_eq!(cut, expected);
}

#[test]
fn a_server_forgets_how_long_it_was_down_before_it_starts() {
    let agent = "hosts/node-1/config/consul-1/agent";
    let settings = json(&three_servers(), &format!("{agent}/agent.json"));
    let data = settings["data_dir"].as_str().unwrap();
    let start = file(&three_servers(), &format!("{agent}/start.sh"));
    let (before, _) = start.split_once("\nexec consul agent").unwrap();
    assert!(before.contains(&format!("\nrm -f {data}/server_metadata.json\n")));
}

#[test]
fn a_single_server_has_a_gate_too() {
    let mut cluster = cluster().disposable();
    cluster.add(Consul::new("consul").on([NODES[0]]));
    let plan = plan(&cluster, "hosts");
    let gates = plan.gates(&checked("consul"));
    assert_eq!(gates[0].expect.lines().count(), 1);
}
