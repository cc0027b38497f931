//! Tests a component that is defined outside of the compiler with typed references, its own rule, every target, the loss analysis
//! and the runbook. This crate has no `std`, like `spec/`.
#![no_std]

use lurus_spec::authoring::*;
use lurus_spec::file_tree::TreePath;
use lurus_spec::localization::Language;
use lurus_spec::model::{ImagePin, Loss, Network, TargetFeature};
use lurus_spec::product::grafana::Grafana;
use lurus_spec::product::nats::Nats;
use lurus_spec::product::prometheus::Prometheus;
use lurus_spec::targets::TARGETS;
use lurus_spec::{Compiled, compile};
use serde_json::Value as Json;

mod details;
mod manual;
mod memcached;
mod object_store;
mod pinger;
mod secure_cache;
mod worker;

use memcached::Memcached;
use object_store::ObjectStore;
use secure_cache::SecureCache;
use worker::Worker;

const HOSTS: [HostRef; 5] = [
    HostRef::new("node-1"),
    HostRef::new("node-2"),
    HostRef::new("node-3"),
    HostRef::new("node-4"),
    HostRef::new("node-5"),
];

fn inventory() -> Inventory {
    let network = Network::new(name!("data"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"));
    let hosts = (11..).zip(HOSTS).map(|(last, host)| {
        Host::new(host.host_name(), 4, Size::gib(16), Size::gib(200))
            .at(name!("data"), Ip::new(10, 0, 1, last))
    });
    Inventory::new(
        vec![network],
        hosts.collect(),
        vec![
            ImagePin::new(name!("k3s"), image!("rancher/k3s:v1.36.8-k3s1")),
            ImagePin::new(name!("grafana"), image!("grafana/grafana:12.4.15")),
            ImagePin::new(name!("memcached"), image!("memcached:1.6.32-alpine")),
            ImagePin::new(name!("prometheus"), image!("prom/prometheus:v3.13.5")),
            ImagePin::new(
                name!("nats-exporter"),
                image!("natsio/prometheus-nats-exporter:0.20.3"),
            ),
            ImagePin::new(name!("nats"), image!("nats:2.15.4-alpine")),
            ImagePin::new(
                name!("object-store"),
                image!("registry.example.com/object-store:1.4.2"),
            ),
        ],
    )
}

fn cluster(on: &[HostRef]) -> Cluster {
    let mut cluster = Cluster::new("store", inventory())
        .network(NetworkRef::new("data"))
        .trusts(NetworkRef::new("data"))
        .target("k3s")
        .book(Language::English)
        .book(Language::Chinese)
        .survives(Loss::of(1).hosts());
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.omit(TargetFeature::Networks, "k3s");
    let nats = cluster.add(Nats::new("nats").on([HOSTS[0], HOSTS[1], HOSTS[2]]));
    cluster.add(
        ObjectStore::new("objects", nats)
            .on(on.iter().copied())
            .capacity("100GiB")
            .bucket("uploads"),
    );
    cluster
}

fn compiled() -> Compiled {
    compile(&cluster(&HOSTS[..4])).unwrap_or_else(|report| panic!("{}", titles(&report).join("\n")))
}

fn titles(report: &Report) -> Vec<String> {
    report
        .iter()
        .map(|finding| {
            let code = finding.code.map_or("", Code::as_str);
            format!("{code} {}", finding.title)
        })
        .collect()
}

/// The text of a file of the compiled cluster.
fn file<'a>(compiled: &'a Compiled, path: &str) -> &'a str {
    match compiled.tree.get(&TreePath::new(path).unwrap()) {
        Some(file) => &file.text,
        None => panic!("there is no {path}"),
    }
}

fn yaml(text: &str) -> Json {
    serde_yaml::from_str(text).unwrap()
}

#[test]
fn it_runs_on_every_target() {
    let compiled = compiled();
    for target in TARGETS {
        let plan = &compiled.plans[target.name()];
        let workload = plan.workload(&name!("objects")).unwrap();
        assert_eq!(workload.members.len(), 4);
        let tree = target.render(plan);
        // In its own file, or under its name in a manifest.
        let reads = |path: &TreePath, text: &str| {
            path.as_str().ends_with("store.conf") || text.contains("store.conf: |")
        };
        assert!(
            tree.iter().any(|(path, file)| reads(path, &file.text)),
            "{} writes its file",
            target.name()
        );
    }
}

#[test]
fn a_program_is_told_the_address_and_the_password_of_another() {
    let mut cluster = cluster(&HOSTS[..4]);
    let nats = Nats::new("nats").reference();
    let objects = ObjectStore::new("objects", nats.clone()).reference();
    for (name, value) in [("worker", nats.url()), ("keeper", objects.password())] {
        let worker = Worker::new(name, value).on([HOSTS[4], HOSTS[3]]);
        cluster.add(worker.image(ImageRef::new("memcached")));
    }
    let compiled =
        compile(&cluster).unwrap_or_else(|report| panic!("{}", titles(&report).join("\n")));
    let compose = yaml(file(&compiled, "store/hosts/node-5/docker-compose.yml"));
    let queue_variable = |name: &str| {
        compose["services"][name]["environment"]["QUEUE"]
            .as_str()
            .unwrap()
    };
    assert!(queue_variable("worker-1").ends_with("@10.0.1.13:4222"));
    assert!(queue_variable("keeper-1").starts_with("${OBJECTS_ROOT_PASSWORD"));
}

#[test]
fn its_file_has_the_addresses_of_each_target() {
    let compiled = compiled();
    let config = "config/objects-2/object-store/store.conf";
    assert_eq!(
        file(&compiled, &format!("store/hosts/node-2/{config}")),
        "\
# Generated by `cargo xtask gen` from the cluster store; do not edit.
listen 10.0.1.12:9000
name objects-2
data /data 107374182400
server 10.0.1.11:9000
server 10.0.1.12:9000
server 10.0.1.13:9000
server 10.0.1.14:9000
announce nats://10.0.1.11:4222
announce nats://10.0.1.12:4222
announce nats://10.0.1.13:4222
bucket uploads
"
    );
    assert_eq!(
        file(&compiled, &format!("store/local/{config}")),
        "\
# Generated by `cargo xtask gen` from the cluster store; do not edit.
listen 0.0.0.0:9000
name objects-2
data /data 107374182400
server objects-1.lurus-store:9000
server objects-2.lurus-store:9000
server objects-3.lurus-store:9000
server objects-4.lurus-store:9000
announce nats://nats-1:4222
announce nats://nats-2:4222
announce nats://nats-3:4222
bucket uploads
"
    );
}

#[test]
fn its_service_has_what_built_in_ones_have() {
    let compiled = compiled();
    let compose = yaml(file(&compiled, "store/hosts/node-4/docker-compose.yml"));
    let service = &compose["services"]["objects-4"];
    assert_eq!(service["image"], "registry.example.com/object-store:1.4.2");
    assert_eq!(
        service["environment"]["STORE_ROOT_PASSWORD"],
        "${OBJECTS_ROOT_PASSWORD:?run cargo xtask secrets store}"
    );
    assert_eq!(service["healthcheck"]["test"][3], "10.0.1.14:9000");
    assert_eq!(service["restart"], "unless-stopped");
    assert!(compose["volumes"].get("objects-4-data").is_some());
}

/// Its file uses this name, so the name has to lead to the container.
#[test]
fn a_name_with_a_dot_leads_to_a_container() {
    let compiled = compiled();
    let compose = yaml(file(&compiled, "store/local/docker-compose.objects.yml"));
    let of = |service: &str| compose["services"][service]["networks"]["data"]["aliases"][0].clone();
    assert_eq!(of("objects-3"), "objects-3.lurus-store");
}

/// The objects of a group on pods, by kind and name: `Service objects`.
fn objects(compiled: &Compiled) -> BTreeMap<String, Json> {
    let paths = ["configmaps", "groups"].map(|folder| format!("store/k3s/{folder}/objects.yaml"));
    let objects = paths
        .iter()
        .flat_map(|path| file(compiled, path).split("\n---\n"));
    let named = objects.map(yaml).map(|object| {
        let name = [&object["kind"], &object["metadata"]["name"]];
        let name = name.map(|said| said.as_str().unwrap_or_default());
        (name.join(" "), object)
    });
    named.collect()
}

#[test]
fn its_pods_are_what_an_operator_would_have_written() {
    let compiled = compiled();
    let objects = objects(&compiled);
    let found: Vec<&String> = objects.keys().collect();
    assert_eq!(
        found,
        [
            "ConfigMap objects-config",
            "NetworkPolicy objects",
            "PodDisruptionBudget objects",
            "Service objects",
            "ServiceAccount objects",
            "StatefulSet objects",
        ]
    );
    let of = |object: &str| &objects[object]["spec"];

    let set = of("StatefulSet objects");
    assert_eq!(set["replicas"], 4);
    assert_eq!(set["ordinals"]["start"], 1);
    assert_eq!(set["serviceName"], "objects");
    let claim = &set["volumeClaimTemplates"][0];
    assert_eq!(claim["metadata"]["name"], "data");
    assert_eq!(claim["spec"]["resources"]["requests"]["storage"], "100Gi");
    let pod = &set["template"]["spec"];
    assert_eq!(pod["securityContext"]["runAsUser"], 1000);
    let mut variables = pod["containers"][0]["env"].as_array().unwrap().iter();
    let secret = variables.find(|variable| variable["name"] == "STORE_ROOT_PASSWORD");
    assert!(secret.unwrap()["valueFrom"]["secretKeyRef"].is_object());

    // Peers find each other by the names of its headless Service.
    let service = of("Service objects");
    assert_eq!(service["clusterIP"], "None");
    assert_eq!(service["ports"][0]["port"], 9000);
    let names = objects["ConfigMap objects-config"]["data"].to_string();
    for index in 1..=4 {
        let server = format!("server objects-{index}.objects.lurus-store.svc.cluster.local:9000");
        assert!(names.contains(&server), "{server} is not in {names}");
    }

    // Three of four serve, so that one may be away.
    assert_eq!(of("PodDisruptionBudget objects")["maxUnavailable"], 1);
    let policy = of("NetworkPolicy objects");
    let peers = &policy["ingress"][0]["from"][0]["podSelector"]["matchLabels"];
    assert_eq!(peers["app.kubernetes.io/name"], "objects");

    // The data of each member is on the host that the description names.
    let storage = file(&compiled, "store/k3s/storage.yaml");
    for index in 1..=4 {
        let volume = format!("lurus-store-objects-{index}-data");
        assert!(storage.contains(&volume), "{volume} is not in {storage}");
    }
}

#[test]
fn the_book_lists_it_with_its_hosts_and_clients() {
    let compiled = compiled();
    for (page, expected) in [
        (
            "README.md",
            "| objects | object-store | 4 × server of the object store | node-1, node-2, node-3, node-4 |",
        ),
        (
            "book/layout.md",
            "| objects | nats (client 4222) |\n| objects | its peers (client 9000) |",
        ),
        (
            "book/layout.md",
            "| objects | one server more than half: 3 of 4 | 1 |",
        ),
        (
            "book/hosts/components/objects.md",
            "`OBJECTS_ROOT_PASSWORD` (the store's administrator)",
        ),
        (
            "book/hosts/planned.md",
            "- [ ] **objects** on node-1 (`objects-1`), node-2 (`objects-2`), node-3 (`objects-3`), node-4 (`objects-4`), after nats",
        ),
    ] {
        let page = file(&compiled, &format!("store/{page}"));
        assert!(page.contains(expected), "{expected} is not in\n{page}");
    }
}

#[test]
fn its_own_rule_refuses() {
    let report = compile(&cluster(&HOSTS[..3])).unwrap_err();
    assert_eq!(titles(&report), ["L9001 objects has 3 servers"]);
}

#[test]
fn what_it_claims_to_survive_is_tried() {
    let twice = [HOSTS[0], HOSTS[1], HOSTS[3], HOSTS[3]];
    let report = compile(&cluster(&twice)).unwrap_err();
    let titles = titles(&report);
    assert!(
        titles.contains(&"L0204 losing host node-4 stops `objects`".to_owned()),
        "{titles:?}"
    );
}

/// The store with its monitoring. The cluster makes no claims, because there is only one Prometheus and one Grafana.
fn monitored_store() -> Cluster {
    let mut cluster = cluster(&HOSTS[..4]);
    cluster.survives.clear();
    let prometheus = cluster.add(Prometheus::new("prometheus").on([HOSTS[4]]));
    let grafana = Grafana::new("grafana").on([HOSTS[4]]);
    cluster.add(grafana.datasource(&prometheus));
    cluster
}

#[test]
fn it_is_watched_as_built_in_ones_are() {
    let compiled =
        compile(&monitored_store()).unwrap_or_else(|report| panic!("{:?}", titles(&report)));
    let written = |what: &str| {
        let mut files = compiled.tree.iter();
        files.any(|(path, file)| path.as_str().contains("/hosts/") && file.text.contains(what))
    };
    for expected in [
        "alert: ObjectStorePiecesMissing",
        "expr: \"store_pieces_missing{job=\\\"objects\\\"} > 0\"",
        "job_name: objects",
        "\"title\": \"Disk in use\"",
    ] {
        assert!(written(expected), "{expected} is in no file");
    }
}

#[test]
fn the_book_has_its_failures_with_their_commands() {
    let compiled = compiled();
    for book in ["objects.md", "objects.zh.md"] {
        let book = file(&compiled, &format!("store/book/local/components/{book}"));
        for expected in [
            "A server is lost",
            "docker compose -p lurus-store exec -T objects-1 store state objects-1.lurus-store:9000",
        ] {
            assert!(book.contains(expected), "{expected} is not in\n{book}");
        }
    }
}

#[test]
fn an_alert_without_a_procedure_gets_a_section_with_its_action() {
    let compiled =
        compile(&monitored_store()).unwrap_or_else(|report| panic!("{:?}", titles(&report)));
    let page = file(&compiled, "store/book/hosts/components/objects.md");
    let (_, section) = page
        .split_once("## <a id=\"objectstorepiecesmissing\"></a>")
        .expect("a section");
    assert!(
        section.contains("start the servers that are away"),
        "{page}"
    );
}

#[test]
fn another_name_for_its_data_is_a_danger() {
    let compiled = compiled();
    for (path, key) in [
        (
            "store/hosts/node-1/docker-compose.yml",
            "services.objects-1.environment.STORE_NODE",
        ),
        ("store/k3s/groups/objects.yaml", "STORE_NODE"),
    ] {
        let file = compiled.tree.get(&TreePath::new(path).unwrap()).unwrap();
        assert!(
            matches!(file.impact.keys[key], Cost::DataDanger(_)),
            "{path}"
        );
    }
}

#[test]
fn the_smallest_one_runs() {
    let mut cluster = Cluster::new("store", inventory())
        .network(NetworkRef::new("data"))
        .trusts(NetworkRef::new("data"));
    let cache = Memcached::new("cache").on([HOSTS[0], HOSTS[1]]);
    let cache = cluster.add(cache.port(11_212));
    assert_eq!(cache.servers().to_string(), "cache client");
    let compiled = compile(&cluster).unwrap_or_else(|report| panic!("{:?}", titles(&report)));
    let text = file(&compiled, "store/hosts/node-2/docker-compose.yml");
    assert!(text.contains("\"--listen=10.0.1.12\""), "{text}");
    assert!(text.contains("--port=11212"), "{text}");
}

#[test]
fn it_serves_tls_and_its_clients_follow() {
    let mut cluster = cluster(&HOSTS[..4]);
    let cache = cluster.add(SecureCache::new("cache").on([HOSTS[3], HOSTS[4]]));
    cluster.encryption_of(&cache, Encryption::Accepted);
    let servers = Value::from(EndpointRef::new(&cache, "client"));
    let [.., legacy] = [
        ("worker", servers.clone()),
        ("keeper", servers.ca_file()),
        ("legacy", servers),
    ]
    .map(|(name, value)| {
        let worker = Worker::new(name, value).on([HOSTS[4], HOSTS[3]]);
        cluster.add(worker.image(ImageRef::new("memcached")))
    });
    cluster.without_tls(&legacy);
    let compiled =
        compile(&cluster).unwrap_or_else(|report| panic!("{}", titles(&report).join("\n")));
    let compose = yaml(file(&compiled, "store/hosts/node-5/docker-compose.yml"));
    let queue_variable = |name: &str| compose["services"][name]["environment"]["QUEUE"].clone();
    assert_eq!(
        queue_variable("worker-1"),
        "10.0.1.14:11212,10.0.1.15:11212"
    );
    assert_eq!(queue_variable("keeper-1"), Tls::AUTHORITY);
    assert_eq!(
        queue_variable("legacy-1"),
        "10.0.1.14:11211,10.0.1.15:11211"
    );
    let has_files = |name: &str| format!("{:?}", compose["services"][name]).contains(Tls::FOLDER);
    assert_eq!(
        ["cache-2", "worker-1", "legacy-1"].map(has_files),
        [true, true, false]
    );
}
