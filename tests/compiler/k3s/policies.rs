//! Tests which pods may connect to each other.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::objects::{Objects, group, list, name, text, texts};

/// Only pods with the address of a Service or of a pod may connect to it.
#[test]
fn network_policies_let_in_every_client_that_has_the_address() {
    for objects in Objects::of_all_clusters() {
        let policies = objects.by_name("NetworkPolicy");
        let nothing = policies["nothing-is-allowed"];
        assert_eq!(nothing["spec"]["podSelector"], serde_json::json!({}));
        assert_eq!(
            texts(&nothing["spec"]["policyTypes"]),
            ["Ingress", "Egress"]
        );
        let names = &policies["all-ask-for-names"]["spec"]["egress"][0]["ports"];
        assert_eq!(list(names).len(), 2);
        let mut asked = 0;
        let sets = objects.templates().into_iter();
        for (_, template) in sets.filter(|(set, _)| set["kind"] != "DaemonSet") {
            let group = group(template);
            let own = policies[group];
            let own_map =
                |map: &&Json| map["kind"] == "ConfigMap" && name(map) == format!("{group}-config");
            let data = objects.all.iter().find(own_map);
            let files = data.and_then(|map| map["data"].as_object()).into_iter();
            let mut texts = template.to_string();
            for file in files.flat_map(|files| files.values()) {
                // Prometheus does not connect to targets that it passes to an exporter.
                let lines = text(file).lines();
                for line in lines.filter(|line| !line.contains("__param_target")) {
                    texts += line;
                    texts.push('\n');
                }
            }
            for service in objects.of_kind("Service") {
                let address = format!(
                    "{}.{}.svc.cluster.local:",
                    name(service),
                    objects.namespace()
                );
                let listens = text(&service["metadata"]["labels"]["app.kubernetes.io/name"]);
                for port in list(&service["spec"]["ports"]) {
                    // The number must end here, not continue with another digit.
                    let sent = texts
                        .split(&format!("{address}{}", port["port"]))
                        .skip(1)
                        .any(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()));
                    let itself = listens == group && port["name"] != "peer";
                    if !sent || itself {
                        continue;
                    }
                    asked += 1;
                    let port = text(&port["name"]);
                    let out = rules(&own["spec"]["egress"], "to", listens);
                    let into = rules(&policies[listens]["spec"]["ingress"], "from", group);
                    assert!(out.contains(port), "{group} may not reach {listens} {port}");
                    assert!(into.contains(port), "{listens} {port} is shut to {group}");
                }
            }
        }
        assert!(asked > 12, "only {asked} addresses were found");
    }
}

/// The ports that rules open between two groups.
fn rules<'a>(rules: &'a Json, side: &str, group: &str) -> BTreeSet<&'a str> {
    list(rules)
        .iter()
        .filter(|rule| {
            list(&rule[side])
                .iter()
                .any(|peer| peer["podSelector"]["matchLabels"]["app.kubernetes.io/name"] == group)
        })
        .flat_map(|rule| list(&rule["ports"]))
        .filter_map(|port| port["port"].as_str())
        .collect()
}
