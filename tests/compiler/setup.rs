//! Where the files of each target run the setup of a service. `rollout/ansible.sh` and the first start of the edge run them for real.

use lurus_spec::Compiled;
use lurus_spec::prelude::*;
use serde_json::{Value as Json, json};

use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

/// The edge is on the host that other tools take first, and the service is not.
fn with_setup(args: [&'static str; 2]) -> Compiled {
    let mut cluster = empty().target("k3s");
    let web = Service::new("web", ImageRef::new("app"))
        .on([NODES[1]])
        .user(1000)
        .port("http", 8000)
        .readiness(Check::http("/"))
        .liveness(Check::tcp());
    let web = cluster.add(web.setup(args));
    cluster.add(
        Nginx::new("edge")
            .on([NODES[0]])
            .certificate(Certificate::new("web").covers("shop.example.com"))
            .serves(VirtualHost::new("shop.example.com").route("/", web.http())),
    );
    compiled(&cluster)
}

fn yaml(compiled: &Compiled, path: &str) -> Json {
    serde_yaml::from_str(read(compiled, path)).unwrap()
}

#[test]
fn every_target_runs_it_before_the_edge_leads_there() {
    let compiled = with_setup(["create-owner", "$HOME"]);
    let escaped = json!(["create-owner", "$$HOME"]);

    let whole = yaml(&compiled, "test/local/docker-compose.distributed.yml");
    let helper = &whole["services"]["web-1_setup"];
    assert_eq!(helper["entrypoint"], escaped);
    assert_eq!(helper["network_mode"], "service:web-1");
    let order = yaml(&compiled, "test/local/start-order.edge.yml");
    let awaited = &order["services"]["edge-1"]["depends_on"]["web-1_setup"];
    assert_eq!(awaited["condition"], "service_completed_successfully");

    let script = read(&compiled, "test/hosts/node-2/apply.sh");
    assert!(script.contains("\n    precedes_edges=yes\n"), "{script}");
    assert!(script.contains("-web-1-1 create-owner '$HOME'"), "{script}");

    let manifests = read(&compiled, "test/k3s/groups/web.yaml").split("\n---\n");
    let mut objects = manifests.map(|text| serde_yaml::from_str::<Json>(text).unwrap());
    let pods = objects.find(|object| object["kind"] == "Deployment");
    let container = &pods.unwrap()["spec"]["template"]["spec"]["containers"][0];
    assert_eq!(container["startupProbe"]["exec"]["command"], escaped);
    assert_eq!(container["livenessProbe"]["initialDelaySeconds"], 900);
}

#[test]
fn another_command_makes_new_containers() {
    let [one, other] = ["a", "b"].map(|word| {
        let compiled = with_setup(["create-owner", word]);
        yaml(&compiled, "test/hosts/node-2/docker-compose.yml")
    });
    assert_ne!(one["services"]["web-1"], other["services"]["web-1"]);
}
