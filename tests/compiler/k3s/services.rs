//! Tests Services and their destinations: names, ports, accounts.

use std::collections::BTreeSet;

use super::objects::{Objects, container, group, list, name, port_names, text};

#[test]
fn names_are_given_once() {
    for objects in Objects::of_all_clusters() {
        let mut seen = BTreeSet::new();
        for object in &objects.all {
            let kind = text(&object["kind"]);
            let name = name(object);
            assert!(seen.insert((kind, name)), "two {kind}s are {name}");
            if matches!(kind, "Namespace" | "StorageClass" | "PersistentVolume") {
                continue;
            }
            // The address of the API itself is in another namespace.
            let elects = ["Role", "RoleBinding"].contains(&kind) && name.starts_with("lurus-");
            let space = match name {
                _ if elects => "default".to_owned(),
                "node-exporter" => format!("{}-host", objects.namespace()),
                _ => objects.namespace(),
            };
            assert_eq!(object["metadata"]["namespace"], space, "{name}");
        }
    }
}

#[test]
fn each_service_leads_to_ports_of_pods() {
    for objects in Objects::of_all_clusters() {
        for service in objects.of_kind("Service") {
            if service["spec"].get("selector").is_none() {
                // The member with the election's lock writes the destination itself.
                continue;
            }
            let found = objects.selected_templates(
                &service["metadata"]["namespace"],
                &service["spec"]["selector"],
            );
            let groups: BTreeSet<&str> = found.iter().map(|template| group(template)).collect();
            let name = name(service);
            assert_eq!(groups.len(), 1, "{name} leads to {groups:?}");
            let ports = list(&service["spec"]["ports"]);
            assert!(!ports.is_empty(), "{name} has no port");
            for port in ports {
                let target = text(&port["targetPort"]);
                let mut pods = found.iter().map(|template| port_names(template));
                assert!(pods.all(|ports| ports.contains(target)), "{name}: {target}");
            }
        }
    }
}

#[test]
fn each_set_has_its_service_account_and_probes() {
    for objects in Objects::of_all_clusters() {
        let services = objects.by_name("Service");
        let accounts: BTreeSet<&str> = objects
            .of_kind("ServiceAccount")
            .into_iter()
            .map(name)
            .collect();
        for set in objects.of_kind("StatefulSet") {
            let headless = services[text(&set["spec"]["serviceName"])];
            assert_eq!(headless["spec"]["clusterIP"], "None");
            // If the first member has other settings, it has its own Deployment.
            let mut others = objects.of_kind("Deployment").into_iter();
            let first = match others.any(|other| group(&other["spec"]["template"]) == name(set)) {
                true => 2,
                false => 1,
            };
            assert_eq!(set["spec"]["ordinals"]["start"], first);
            let ready = &container(&set["spec"]["template"])["readinessProbe"];
            assert!(ready.is_object(), "nothing asks {}", name(set));
        }
        for (set, template) in objects.templates() {
            let spec = &template["spec"];
            assert!(accounts.contains(text(&spec["serviceAccountName"])));
            let probes = ["startupProbe", "livenessProbe", "readinessProbe"];
            for probe in probes.map(|probe| &container(template)[probe]) {
                for probe_port in [&probe["httpGet"]["port"], &probe["tcpSocket"]["port"]] {
                    if let Some(port) = probe_port.as_str() {
                        assert!(port_names(template).contains(port), "{}: {port}", name(set));
                    }
                }
            }
        }
    }
}
