//! Values in the commands of a service, as each target writes them.

use lurus_spec::prelude::*;
use serde_json::{Value as Json, json};

use crate::compiled::{codes, compiled, found, read};
use crate::rules::site::{NODE_1, NODE_2, empty};

fn with(change: impl FnOnce(Service, Value) -> Service) -> Cluster {
    let mut cluster = empty().target("k3s");
    let service = |name| Service::new(name, ImageRef::new("app")).user(1000);
    let api = cluster.add(service("api").on([NODE_1]).port("http", 7000));
    let web = service("web").on([NODE_2]).replicas(2).port("http", 8000);
    let web = web.command(args!["serve", Own::port("http")]);
    cluster.add(change(web, api.url()));
    cluster
}

#[test]
fn each_target_fills_them_in() {
    let compiled = compiled(&with(|web, api| {
        web.entrypoint(args!["start", Own::Name])
            .migrate(args!["migrate", &api, "$HOME"])
            .setup(args!["prepare", ":" + Own::port("http")])
            .probe_with(ProbeTool::command(args!["probe", Own::port("http")]))
    }));
    let file = |path: &str| read(&compiled, &format!("test/{path}"));
    let yaml = |text: &str| lurus_spec::yaml::value(text).unwrap();
    let has = |path: &str, text: &str| assert!(file(path).contains(text), "{}", file(path));

    let second = &yaml(file("hosts/node-2/docker-compose.yml"))["services"]["web-2"];
    assert_eq!(second["entrypoint"], json!(["start", "web-2"]));
    assert_eq!(second["command"], json!(["serve", "8001"]));
    assert_eq!(
        second["healthcheck"]["test"],
        json!(["CMD", "probe", "8001"])
    );
    has("hosts/node-2/apply.sh", "-web-2-1 prepare :8001");
    has(
        "hosts/node-2/migrate-web.sh",
        " web-1 migrate http://10.0.1.11:7000 '$HOME'",
    );

    let helpers = &yaml(file("local/docker-compose.distributed.yml"))["services"];
    assert_eq!(
        helpers["web-1_setup"]["entrypoint"],
        json!(["prepare", ":8000"])
    );
    assert_eq!(
        helpers["web_migration"]["command"],
        json!(["migrate", "http://api-1:7000", "$$HOME"])
    );
    has("local/migrate-web.sh", " migrate http://api-1:7000 '$HOME'");

    let container = |path: &str| {
        let mut objects = file(path).split("\n---\n").map(yaml);
        let pods = objects.find(|object| !object["spec"]["template"].is_null());
        pods.unwrap()["spec"]["template"]["spec"]["containers"][0].take()
    };
    let pod: Json = container("k3s/groups/web.yaml");
    assert_eq!(pod["command"], json!(["start", "$(LURUS_NAME)"]));
    assert_eq!(pod["env"][0]["name"], "LURUS_NAME");
    assert_eq!(pod["args"], json!(["serve", "8000"]));
    assert_eq!(
        pod["startupProbe"]["exec"]["command"],
        json!(["prepare", ":8000"])
    );
    let job = container("k3s/migrations/web.yaml");
    let api = job["args"][1].as_str().unwrap();
    assert!(api.starts_with("http://api") && api.ends_with(":7000"));

    // The runbook has the setup too.
    for (path, file) in compiled.tree.iter() {
        assert!(!file.text.contains('\u{F0001}'), "{path} has a placeholder");
    }
}

#[test]
fn a_value_in_a_command_opens_the_firewall() {
    let firewall = |cluster: &Cluster| {
        let plan = &compiled(cluster).plans["hosts"];
        plan.flows.iter().any(|flow| flow.to.as_str() == "api")
    };
    assert!(firewall(&with(|web, api| web.migrate([api]))));
    assert!(!firewall(&with(|web, _| web)));
}

#[test]
fn a_setup_on_k3s_is_the_same_for_all_pods() {
    let named = with(|web, _| web.setup(args!["prepare", Own::Name]));
    let report = found(&named);
    assert_eq!(codes(&report).len(), 1, "{report:#?}");
    assert!(format!("{report:?}").contains("a setup command that differs"));
}
