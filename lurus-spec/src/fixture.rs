//! A small site for tests: three hosts in three zones, two networks, and an image of every built-in product.

use crate::check::check_view;
use crate::compile::{compile, compile_plans, lower};
use crate::component::{
    Cluster, Component, Declaration, Endpoint, EndpointRef, Group, Lowering, Reach, Site, View,
    place,
};
use crate::file_tree::TreePath;
use crate::literal::{DiskKind, Duration, Literal, Port, Size};
use crate::model::{
    Encryption, Host, HostRef, ImagePin, Inventory, Meta, Network, NetworkRef, Setting,
    TargetFeature,
};
use crate::plan::{Ask, Plan, Probe, Resources, Workload};
use crate::settings::Record;
use crate::targets::{TARGETS, Target};

/// The three hosts.
pub(crate) const NODES: [HostRef; 3] = [
    HostRef::new("node-1"),
    HostRef::new("node-2"),
    HostRef::new("node-3"),
];

/// The three hosts and three more, in the same zones and in that order.
pub(crate) const SIX_NODES: [HostRef; 6] = [
    NODES[0],
    NODES[1],
    NODES[2],
    HostRef::new("node-4"),
    HostRef::new("node-5"),
    HostRef::new("node-6"),
];

/// The network on which components listen that name none.
pub(crate) const DATA: NetworkRef = NetworkRef::new("data");

/// Another network of the same hosts.
pub(crate) const APP: NetworkRef = NetworkRef::new("app");

/// A plaintext cluster without components.
#[track_caller]
pub(crate) fn cluster() -> Cluster {
    on_single_host(Cluster::new("test", inventory()).network(DATA))
        .trusts(APP)
        .trusts(DATA)
        .encryption(Encryption::Off)
}

/// A cluster without components, on six hosts.
#[track_caller]
pub(crate) fn cluster_of_six() -> Cluster {
    on_single_host(Cluster::new("test", six_host_inventory()).network(DATA))
        .trusts(APP)
        .trusts(DATA)
        .encryption(Encryption::Off)
}

/// The cluster with every store in this state, as in a pass of a rollout.
pub(crate) fn with_encryption(cluster: Cluster, state: Encryption) -> Cluster {
    let mut cluster = cluster.encryption(state);
    let open = cluster
        .components
        .iter()
        .filter(|one| one.is_open_without_tls());
    let names = open.map(|one| &one.meta().name);
    let states = names.map(|name| (name.value.clone(), Setting::new(state, name.origin.clone())));
    cluster.encryption_of.extend(states);
    cluster.is_variant = true;
    cluster
}

/// A cluster that does without several hosts where there is one.
#[track_caller]
pub(crate) fn on_single_host(mut cluster: Cluster) -> Cluster {
    cluster.omit(TargetFeature::Hosts, "local");
    cluster
}

/// The target of [`with_pods_target`], which products may not name.
pub(crate) const PODS_TARGET: &str = "k3s";

/// A cluster that is written for pods too, and does there without what they cannot have.
#[track_caller]
pub(crate) fn with_pods_target(cluster: Cluster) -> Cluster {
    let mut cluster = cluster.target(PODS_TARGET);
    cluster.omit(TargetFeature::Networks, PODS_TARGET);
    cluster.omit(TargetFeature::Placement, PODS_TARGET);
    cluster
}

/// The cluster with a change to the host at this position of its inventory.
pub(crate) fn with_host(
    mut cluster: Cluster,
    index: usize,
    change: impl FnOnce(Host) -> Host,
) -> Cluster {
    let site = &cluster.inventory;
    let mut hosts = site.hosts().to_vec();
    hosts[index] = change(hosts[index].clone());
    cluster.inventory = Inventory::new(site.networks().into(), hosts, site.images().into());
    cluster
}

/// The inventory of [`cluster`].
pub(crate) fn inventory() -> Inventory {
    inventory_with(&[])
}

/// The inventory of [`cluster`] with these images in place of its own.
pub(crate) fn inventory_with(images: &[(&str, &str)]) -> Inventory {
    // The first of a name is the one that holds.
    site(&NODES, &[images, &product_pins()].concat())
}

/// The inventory of [`cluster_of_six`].
pub(crate) fn six_host_inventory() -> Inventory {
    site(&SIX_NODES, &product_pins())
}

/// The inventory of [`cluster`] with these images only.
pub(crate) fn with_images(images: &[(&str, &str)]) -> Inventory {
    site(&NODES, images)
}

/// An image of every built-in product.
fn product_pins() -> Vec<(&'static str, &'static str)> {
    let lines = include_str!("fixture/images.toml").lines();
    let pins = lines.filter_map(|line| line.split_once(" = "));
    let pins = pins.map(|(name, image)| (name, image.trim_matches('"')));
    pins.collect()
}

/// Something that answers HTTP on each of its hosts, and may collect metrics.
#[derive(Component, Clone, Debug)]
#[component(kind = "web")]
pub(crate) struct Web {
    meta: Meta,
    /// Its port.
    #[option(default_value = "8080", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// The longest that an answer takes.
    #[option(default = "unknown", cost = "nothing")]
    takes: Option<Setting<Duration>>,
    /// Members on each host, on ports that follow each other.
    #[option(default_value = "1", cost = "recreate", plain)]
    each: Option<Setting<u32>>,
    /// Whether it collects metrics.
    #[option(default_value = "false", cost = "nothing", plain)]
    collecting: Option<Setting<bool>>,
}

impl WebRef {
    /// What it answers on.
    pub(crate) fn http(&self) -> EndpointRef {
        EndpointRef::new(self, "http")
    }
}

impl Component for Web {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let (first, origin) = self.port_or_default().into_parts();
        let mut members = Vec::new();
        for copy in 0..self.each_or_default().value {
            let port = first
                .offset(u16::try_from(copy).expect("a few"))
                .expect("a small port");
            let ports = [("http".into(), port, origin.clone())];
            members.extend(place(meta, site, Size::mib(64), &ports));
        }
        for (index, member) in (1..).zip(&mut members) {
            member.index = index;
            member.name = meta.name.value.indexed(index).expect("a short name");
        }
        let group = Group {
            readiness: Some(Probe {
                port: "http".into(),
                check: Ask::Http("/readyz".to_owned()),
            }),
            ..Group::new(meta.name.value.clone(), members)
        };
        Declaration {
            image: Some("web"),
            endpoints: vec![Endpoint {
                patience: self.takes.clone(),
                ..Endpoint::new("http", "http", group.name.clone(), "http", Reach::Any)
            }],
            groups: vec![group],
            ..Declaration::default()
        }
    }

    fn collects_metrics(&self) -> bool {
        self.collecting_or_default().value
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let meta = &self.meta;
        let resources = Resources::memory(Size::mib(64), meta.name.origin.clone());
        vec![lowering.workload(meta, &meta.name.value, "a web server", resources)]
    }
}

fn site(hosts: &[HostRef], images: &[(&str, &str)]) -> Inventory {
    let networks = ["app", "data"].iter().zip(0..).map(|(name, third)| {
        Network::new(
            text(name),
            text(&format!("10.0.{third}.0/24")),
            text(&format!("10.0.{third}.1")),
        )
    });
    let hosts = hosts
        .iter()
        .zip(["a", "b", "c"].iter().cycle())
        .zip(11..)
        .map(|((host, zone), last)| {
            Host::new(text(host.name()), 4, text("16GiB"), text("100GiB"))
                .disk_kind(DiskKind::Ssd)
                .at(text("app"), text(&format!("10.0.0.{last}")))
                .at(text("data"), text(&format!("10.0.1.{last}")))
                .zone(text(zone))
        });
    let images = images
        .iter()
        .map(|(name, image)| ImagePin::new(text(name), text(image)));
    Inventory::new(networks.collect(), hosts.collect(), images.collect())
}

/// The codes of the errors of a cluster: its images may be old ones, of which warnings tell.
#[track_caller]
pub(crate) fn errors(cluster: &Cluster) -> Vec<String> {
    let mut found = codes(cluster);
    found.retain(|code| code.starts_with("error"));
    found
}

/// `error L0602` of every finding of a cluster, in order, from the first step that refuses it.
pub(crate) fn codes(cluster: &Cluster) -> Vec<String> {
    let report = match compile_plans(cluster) {
        Ok(compiled) => compiled.warnings,
        Err(report) => report,
    };
    report
        .iter()
        .map(|finding| {
            let code = finding.code.map(|code| code.to_string());
            let severity = format!("{:?}", finding.severity).to_lowercase();
            format!("{severity} {}", code.unwrap_or_default())
        })
        .collect()
}

/// The plan of a cluster that passes every check, for the target of this name.
pub(crate) fn plan(cluster: &Cluster, on: &str) -> Plan {
    let target = target(on);
    let checked = check_view(&View::for_target(cluster, target));
    lower(&checked.expect("a cluster without errors"), target)
}

/// The target of this name.
pub(crate) fn target(name: &str) -> &'static dyn Target {
    let mut all = TARGETS.iter().copied();
    all.find(|known| known.name() == name)
        .expect("a target of this name")
}

/// A generated file of a cluster without findings, by its path below the folder of the cluster.
pub(crate) fn file(cluster: &Cluster, path: &str) -> String {
    let (tree, path) = match path.split_once('/') {
        Some((on, inside)) if on != "book" => {
            let compiled = compile_plans(cluster).expect("a cluster without errors");
            (target(on).render(&compiled.plans[on]), inside.to_owned())
        }
        _ => {
            let compiled = compile(cluster).expect("a cluster without errors");
            (compiled.tree, format!("{}/{path}", compiled.name))
        }
    };
    let file = tree.get(&TreePath::new(&path).expect("a path"));
    file.unwrap_or_else(|| panic!("no file {path}"))
        .text
        .clone()
}

/// Every page of the book of a cluster without findings, in English.
pub(crate) fn runbook_text(cluster: &Cluster) -> String {
    let compiled = compile(cluster).expect("a cluster without errors");
    let pages = compiled.tree.iter();
    let pages = pages
        .filter(|(path, _)| path.as_str().ends_with(".md") && !path.as_str().ends_with(".zh.md"));
    pages.map(|(_, page)| page.text.as_str()).collect()
}

/// How everything on one host of a cluster without findings is started.
pub(crate) fn services_text(cluster: &Cluster, host: &str) -> String {
    file(cluster, &format!("hosts/{host}/docker-compose.yml"))
}

fn text<T: Literal>(text: &str) -> T {
    crate::plan::checked(text)
}

/// What it costs members on hosts that the description said something else before: texts of `settings.txt` now, each with what
/// stood there.
#[track_caller]
pub(crate) fn change_costs(cluster: &Cluster, before: &[(&str, &str)]) -> Vec<String> {
    let now = Record::of(cluster);
    let text = before.iter().fold(now.to_string(), |text, (now, before)| {
        assert!(text.contains(now), "{now} is not in {text}");
        text.replace(now, before)
    });
    let hosts = Record::parse(&text).readdressing_steps(&now, &plan(cluster, "hosts"));
    let members = hosts.into_values().flatten();
    members
        .map(|(member, cost)| format!("{member}: {cost}"))
        .collect()
}

/// The settings of a member's container on its host.
pub(crate) fn container(cluster: &Cluster, host: &str, member: &str) -> serde_json::Value {
    let text = file(cluster, &format!("hosts/{host}/docker-compose.yml"));
    let compose = crate::targets::compose::ComposeFile::parse(&text).unwrap();
    compose.services[member].0.clone()
}
