//! Tests the folder of the target: omitted components, its own runbook, and the files for the hosts.

use std::collections::BTreeSet;

use lurus_spec::file_tree::TreePath;
use lurus_spec::model::Omitted;
use lurus_spec::prelude::*;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::k3s::K3s;
use serde_json::Value as Json;

use super::objects::{Objects, text, texts};
use super::{NODES, empty_cluster, errors};
use crate::compiled::compiled;

#[test]
fn only_members_without_data_leave_their_hosts() {
    let plan = &Objects::of_system().compiled.plans["k3s"];
    let placement = Omitted::TargetFeature(TargetFeature::Placement);
    let mut unsupported = plan.unsupported.iter();
    let unmet = unsupported.find(|unmet| unmet.what == placement);
    let said = unmet.unwrap().said.iter();
    let of: BTreeSet<&str> = said.flat_map(|said| &said.of).map(String::as_str).collect();
    assert!(of.contains("gateway"), "{of:?}");
    // Exporters that query them over the network may run anywhere.
    let exporters = plan.workloads.iter();
    let exporters = exporters.filter(|group| group.name.as_str().ends_with("-exporter"));
    let components: BTreeSet<&str> = exporters.map(|group| group.component.as_str()).collect();
    for component in ["nats", "pg", "redis"] {
        assert!(components.contains(component), "{component}");
        assert!(!of.contains(component), "{component} has data");
    }
}

#[test]
fn the_folder_says_how_its_platform_is_brought_up() {
    for objects in Objects::of_all_clusters() {
        for language in ["", ".zh"] {
            let start = format!("book/k3s/planned{language}.md");
            let folder = objects.file(&format!("k3s/README{language}.md"));
            assert!(folder.contains(&format!("](../{start}#start)")), "{folder}");
            let mut after = objects.file(&start);
            for step in K3s.start(&objects.compiled.plans["k3s"]) {
                // In this order.
                let (_, rest) = after.split_once(&step.command).expect(&step.command);
                after = rest;
            }
        }
        for target in ["hosts", "local"] {
            let page = format!("{}/{target}/README.md", objects.cluster);
            let page = TreePath::new(&page).expect("a path");
            assert!(objects.compiled.tree.get(&page).is_none());
        }
    }
}

/// K3S refuses a server whose configuration differs from the others in more than its own address.
#[test]
fn servers_of_kubernetes_have_the_same_settings() {
    let own = [
        "cluster-init",
        "server",
        "node-name",
        "node-ip",
        "advertise-address",
        "node-label",
        "kubelet-arg",
    ];
    let shared = |server: &Json| {
        let mut server = server.as_object().expect("a map").clone();
        for key in own {
            server.remove(key);
        }
        server
    };
    for objects in Objects::of_all_clusters() {
        let servers = objects.server_configs();
        assert_eq!(servers.len(), 3, "a majority is left when one is lost");
        let begins = |server: &&Json| server["cluster-init"] == true;
        let (first, others): (Vec<&Json>, Vec<&Json>) = servers.values().partition(begins);
        let [first] = first[..] else {
            panic!("one server begins the cluster");
        };
        let address = text(&first["advertise-address"]);
        for server in others {
            assert_eq!(server["server"], format!("https://{address}:6443"));
            assert_eq!(shared(server), shared(first));
        }
        // The certificate of every server contains the address of each server.
        let names = texts(&first["tls-san"]);
        for server in servers.values() {
            let address = text(&server["advertise-address"]);
            assert!(names.iter().any(|name| name == address), "{address}");
        }
    }
    // It also contains the virtual address.
    let names = texts(&Objects::of_system().server_configs()["node-1"]["tls-san"]);
    assert_eq!(names, ["10.0.0.11", "10.0.0.12", "10.0.0.13", "10.0.1.100"]);
}

/// The remaining components have to work without the omitted ones.
#[test]
fn what_others_need_cannot_be_left_out() {
    let mut cluster = empty_cluster();
    let redis = cluster.add(Redis::new("cache").on([NODES[0]]));
    cluster.add(
        Service::new("app", ImageRef::new("gateway"))
            .on(NODES)
            .port("http", 18100)
            .env("REDIS_ADDR", redis.address())
            .readiness(Check::http("/readyz"))
            .probe_with(ProbeTool::Wget),
    );
    compiled(&cluster);
    cluster.omit(&redis, "k3s");
    assert!(errors(&cluster).contains(&"L0401"), "its cache is missing");
}
