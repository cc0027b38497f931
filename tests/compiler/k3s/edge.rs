//! Tests the edge if a description leaves it to K3S: the destinations of user requests, and the settings of its controller.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::objects::{Objects, container, group, list, name, text, texts};

/// The edge of K3S replaces the described one: every name and path leads to a Service with the right port, and with the
/// certificate that the runbook asks for.
#[test]
fn every_route_of_the_edge_ends_at_a_service() {
    for objects in Objects::of_all_clusters() {
        let mut sets = objects.templates().into_iter();
        assert!(
            sets.all(|(set, _)| name(set) != "nginx"),
            "the edge is there twice"
        );
        let routes = routes(objects);
        for (of, port) in routes.values() {
            let mut pods = objects.templates().into_iter();
            let pods = pods.find(|(_, template)| group(template) == *of);
            let (_, template) = pods.expect("pods");
            let mut ports = list(&container(template)["ports"]).iter();
            let found = ports.find(|known| known["name"] == *port);
            let number = &found.expect("a port")["containerPort"];
            let mut rows = objects.file("book/layout.md").lines();
            let from = "| on `k3s`: anyone outside, through the platform | ";
            let row = format!("{from}{of} ({port} {number}) |");
            assert!(rows.any(|line| line == row), "{row}");
        }
        // The destinations of the edge accept its connections at that port, and no others.
        let admits = objects.of_kind("NetworkPolicy").into_iter();
        let admits: BTreeSet<(&str, &str)> = admits
            .flat_map(|policy| {
                let rules = list(&policy["spec"]["ingress"]).iter();
                rules
                    .filter(|rule| {
                        let peer = &rule["from"][0];
                        peer["podSelector"]["matchLabels"]["app.kubernetes.io/name"] == "traefik"
                            && peer["namespaceSelector"]["matchLabels"]["kubernetes.io/metadata.name"]
                                == "kube-system"
                    })
                    .flat_map(|rule| list(&rule["ports"]))
                    .map(|port| (name(policy), text(&port["port"])))
            })
            .collect();
        assert_eq!(admits, routes.into_values().collect());
    }
    let expected = [
        (("ai.lurus.cn", "/"), ("led", "http")),
        (("ai.lurus.cn", "/v1/"), ("gateway", "http")),
        (("api.lurus.cn", "/"), ("gateway", "http")),
        (("api.lurus.cn", "/led/"), ("led", "http")),
    ];
    assert_eq!(routes(Objects::of_system()), BTreeMap::from(expected));
}

/// The group and the port for each name and path.
fn routes(objects: &Objects) -> BTreeMap<(&str, &str), (&str, &str)> {
    let runbook = objects.file("book/k3s/planned.md");
    let mut routes = BTreeMap::new();
    let ingresses = objects.of_kind("Ingress").into_iter();
    for ingress in ingresses.filter(|candidate| !name(candidate).ends_with(".plain")) {
        let spec = &ingress["spec"];
        assert_eq!(spec["ingressClassName"], "traefik");
        let secret = text(&spec["tls"][0]["secretName"]);
        assert!(
            runbook.contains(&format!("create secret tls {secret} ")),
            "nobody says how {secret} is made"
        );
        for rule in list(&spec["rules"]) {
            let host = text(&rule["host"]);
            assert_eq!(spec["tls"][0]["hosts"], serde_json::json!([host]));
            for path in list(&rule["http"]["paths"]) {
                let backend = &path["backend"]["service"];
                let service = text(&backend["name"]);
                let service = &objects.named("Service", service)["spec"];
                let port = text(&backend["port"]["name"]);
                let mut ports = list(&service["ports"]).iter();
                assert!(ports.any(|known| known["name"] == port), "{backend}");
                let space = &ingress["metadata"]["namespace"];
                let templates = objects.selected_templates(space, &service["selector"]);
                let groups: BTreeSet<&str> = templates.into_iter().map(group).collect();
                assert_eq!(groups.len(), 1, "{backend} leads to one group");
                let group = text(&service["selector"]["app.kubernetes.io/name"]);
                // That Ingress admits no client.
                if name(ingress).ends_with(".denied") {
                    continue;
                }
                let place = (host, text(&path["path"]));
                let twice = routes.insert(place, (group, port));
                assert_eq!(twice, None, "{place:?} is led to two places");
            }
        }
    }
    routes
}

/// Settings of the edge without a schema in Kubernetes. Traefik 3.6 and its chart 39 support each of them, as a path and a
/// type.
const EDGE_SETTINGS: &[(&str, &str)] = &[
    ("HelmChartConfig.spec.valuesContent", "text"),
    ("Middleware.spec.headers.customRequestHeaders.*", "text"),
    ("Middleware.spec.headers.stsSeconds", "number"),
    ("Middleware.spec.ipAllowList.sourceRange[]", "text"),
    ("Middleware.spec.redirectScheme.permanent", "boolean"),
    ("Middleware.spec.redirectScheme.scheme", "text"),
    ("Middleware.spec.retry.attempts", "number"),
    (
        "ServersTransport.spec.forwardingTimeouts.dialTimeout",
        "text",
    ),
    ("ServersTransport.spec.maxIdleConnsPerHost", "number"),
    ("TLSOption.spec.cipherSuites[]", "text"),
    ("TLSOption.spec.minVersion", "text"),
    ("values.additionalArguments[]", "text"),
    (
        "values.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchExpressions[].key",
        "text",
    ),
    (
        "values.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchExpressions[].operator",
        "text",
    ),
    (
        "values.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[].matchExpressions[].values[]",
        "text",
    ),
    ("values.deployment.kind", "text"),
    ("values.deployment.terminationGracePeriodSeconds", "number"),
    ("values.ports.web.exposedPort", "number"),
    ("values.ports.websecure.exposedPort", "number"),
    ("values.service.spec.externalTrafficPolicy", "text"),
];

/// Options of its command line.
const EDGE_OPTIONS: &[&str] = &[
    "--entryPoints.websecure.transport.lifeCycle.graceTimeOut",
    "--entryPoints.websecure.transport.respondingTimeouts.readTimeout",
];

#[test]
fn the_edge_gets_only_settings_that_it_knows() {
    let known: BTreeSet<(String, &str)> = EDGE_SETTINGS
        .iter()
        .map(|(path, kind)| ((*path).to_owned(), *kind))
        .collect();
    for objects in Objects::of_all_clusters() {
        let settings = settings(objects);
        let unknown: Vec<_> = settings.difference(&known).collect();
        assert!(unknown.is_empty(), "{unknown:?}");
    }
    assert_eq!(settings(Objects::of_system()), known, "none is for nothing");
}

/// The paths and types of the settings of the edge. Names of other objects in them must exist.
fn settings(objects: &Objects) -> BTreeSet<(String, &'static str)> {
    let servers = objects.server_configs();
    let mut servers = servers
        .keys()
        .map(|server| auto_applied_objects(objects, server));
    let first_server = servers.next().expect("a server");
    assert!(
        servers.all(|other| other == first_server),
        "servers are alike"
    );
    let mut settings = BTreeSet::new();
    let mut given = BTreeSet::new();
    let traefik_objects =
        ["Middleware", "ServersTransport", "TLSOption"].map(|kind| objects.of_kind(kind));
    for object in first_server.iter().chain(traefik_objects.concat()) {
        let kind = text(&object["kind"]);
        leaves(&format!("{kind}.spec"), &object["spec"], &mut settings);
        match kind {
            "HelmChartConfig" => {
                let values = text(&object["spec"]["valuesContent"]);
                let values: Json = serde_yaml::from_str(values).expect("YAML");
                leaves("values", &values, &mut settings);
                for argument in texts(&values["additionalArguments"]) {
                    let (option, _) = argument.split_once('=').expect("an option with a value");
                    assert!(EDGE_OPTIONS.contains(&option), "{argument}");
                }
            }
            "Middleware" => {
                given.insert(format!(
                    "{}-{}@kubernetescrd",
                    objects.namespace(),
                    name(object)
                ));
            }
            // That name would apply to other tenants too.
            "ServersTransport" | "TLSOption" => assert_ne!(name(object), "default"),
            other => panic!("nobody knows a {other}"),
        }
    }
    for ingress in objects.of_kind("Ingress") {
        let notes = &ingress["metadata"]["annotations"];
        let used = text(&notes["traefik.ingress.kubernetes.io/router.middlewares"]);
        let used: BTreeSet<String> = used.split(',').map(str::to_owned).collect();
        assert!(used.is_subset(&given), "{used:?}");
    }
    settings
}

/// The paths of all values below a node, each with its type.
fn leaves(path: &str, node: &Json, found: &mut BTreeSet<(String, &'static str)>) {
    match node {
        Json::Object(headers) if path.ends_with("Headers") => headers
            .values()
            .for_each(|value| leaves(&format!("{path}.*"), value, found)),
        Json::Object(entries) => entries
            .iter()
            .for_each(|(key, value)| leaves(&format!("{path}.{key}"), value, found)),
        Json::Array(items) => items
            .iter()
            .for_each(|item| leaves(&format!("{path}[]"), item, found)),
        Json::String(_) => drop(found.insert((path.to_owned(), "text"))),
        Json::Number(_) => drop(found.insert((path.to_owned(), "number"))),
        Json::Bool(_) => drop(found.insert((path.to_owned(), "boolean"))),
        Json::Null => panic!("{path} is nothing"),
    }
}

/// The objects that a server applies automatically when it starts.
fn auto_applied_objects(objects: &Objects, server: &str) -> Vec<Json> {
    let folder = format!(
        "{}/k3s/bootstrap/{server}/var/lib/rancher/k3s/server/manifests/",
        objects.cluster
    );
    let files = objects.compiled.tree.iter();
    let texts = files.filter(|(path, _)| path.as_str().starts_with(&folder));
    let objects = texts.flat_map(|(_, file)| file.text.split("\n---\n"));
    objects
        .map(|text| serde_yaml::from_str(text).expect("YAML"))
        .collect()
}
