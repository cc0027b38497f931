//! The commands that make a host a node of K3S. The runbook has them in loops, and `cargo xtask rollout` runs them where they are needed.
//!
//! In: a plan, and a host by its name or as a variable of the shell. Out: lines for a shell in the root of the repository, each of which
//! may be repeated.

use std::collections::BTreeMap;

use crate::literal::{HostName, Ip};
use crate::plan::{Kind, Plan, Schedule, UTC};
use crate::targets::k3s::bootstrap::{Nodes, Release, TOKEN};
use crate::targets::k3s::recipe::recipes;
use crate::targets::k3s::{K3s, edge, storage};
use crate::targets::{packet_filter, shell};

/// A host of K3S.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Its name, or a variable that has one.
    pub host: String,
    /// Its address in Kubernetes.
    pub address: Ip,
    /// Whether it keeps the state of Kubernetes.
    pub is_server: bool,
}

impl K3s {
    /// The hosts, servers first. The first one creates the cluster.
    pub fn nodes(plan: &Plan) -> Vec<Node> {
        let Some(nodes) = Nodes::of(plan) else {
            return Vec::new();
        };
        let all = nodes.all().map(|(host, address)| Node {
            host: host.name.to_string(),
            address,
            is_server: nodes.is_server(host),
        });
        all.collect()
    }

    /// The release of K3S, as it names itself.
    pub fn release(plan: &Plan) -> String {
        Release::of(plan).map_or_else(String::new, |Release(release)| release)
    }

    /// The line that writes the file `token`: what the servers have, or a new one.
    pub fn token(server: &Node) -> String {
        format!(
            "test -s token || (umask 077; ssh {} 'sudo cat {TOKEN} 2>/dev/null || true' > token && {{ test -s token || openssl rand -hex 32 > token; }})",
            server.host
        )
    }

    /// The lines that load the packet filter. It takes itself back after a minute, unless the last line has come by a new connection.
    pub fn filter(plan: &Plan, Node { host, .. }: &Node) -> Vec<String> {
        let (file, table) = ("/etc/nftables.conf", plan.identity().project());
        let back = format!(
            "sleep 60; test ! -e {file}.new || {{ nft delete table inet {table}; nft -f {file}; }}"
        );
        let packages = "apt-get -qq update && apt-get -qq install -y curl nftables";
        vec![
            format!(
                "ssh {host} 'sudo sh -c \"command -v curl && command -v nft || {{ {packages}; }}\"'"
            ),
            put(plan, host, &packet_filter::unit_path(plan.identity())),
            format!(
                "ssh {host} 'sudo tee {file}.new > /dev/null && sudo nft -f {file}.new && sudo setsid -f sh -c \"{back}\" > /dev/null 2>&1' < {}{file}",
                folder(plan, host)
            ),
            // A shared connection would confirm rules that let nobody in.
            format!(
                "ssh -oControlPath=none {host} 'sudo mv {file}.new {file} && sudo systemctl daemon-reload && sudo systemctl enable nftables'"
            ),
        ]
    }

    /// The lines that give a host all that K3S reads when it starts.
    pub fn settings(plan: &Plan, node: &Node) -> Vec<String> {
        let host = &node.host;
        let mut lines = vec![
            put(plan, host, "etc/rancher/k3s/config.yaml"),
            format!(
                "ssh {host} 'sudo test -s {TOKEN} || sudo install -m 0600 /dev/stdin {TOKEN}' < token"
            ),
        ];
        if node.is_server {
            let edge = edge::settings(plan).into_iter();
            lines.extend(edge.map(|(path, _)| put(plan, host, &path)));
            // Without the time zone of a schedule, Kubernetes refuses the task.
            lines.extend(time_zone(plan).map(|zone| {
                format!(
                    "ssh {host} 'test -e /usr/share/zoneinfo/{zone} || sudo apt-get install -y tzdata'"
                )
            }));
        }
        lines
    }

    /// The line that installs the described release of K3S, and starts it anew. Pods run on meanwhile.
    pub fn install(plan: &Plan, node: &Node) -> String {
        format!(
            "ssh {} 'installer=$(curl -sSfL https://get.k3s.io) && printf %s \"$installer\" | sudo INSTALL_K3S_VERSION={} INSTALL_K3S_FORCE_RESTART=true sh -s - {}'",
            node.host,
            Self::release(plan),
            if node.is_server { "server" } else { "agent" }
        )
    }

    /// The line that writes the file `kubeconfig`, with the credentials of a server.
    pub fn credentials(Node { host, address, .. }: &Node) -> String {
        format!(
            "(umask 077; given=$(ssh {host} sudo cat /etc/rancher/k3s/k3s.yaml) && printf '%s\\n' \"$given\" | sed 's/127.0.0.1/{address}/' > kubeconfig)"
        )
    }

    /// The lines that wait until a host runs pods.
    pub fn joined(Node { host, .. }: &Node) -> Vec<String> {
        let states = ["create", "condition=Ready"].into_iter();
        let lines =
            states.map(|state| format!("kubectl wait --for={state} --timeout=5m node/{host}"));
        lines.collect()
    }

    /// The line that builds each image that is in no registry, by the name of the image.
    pub fn builds(plan: &Plan) -> BTreeMap<String, String> {
        let lines = recipes(plan).into_iter().map(|recipe| {
            let (image, folder) = (recipe.image, recipe.folder(plan));
            let line = format!(
                "docker build -t {image} generated/{}/k3s/{folder}",
                plan.folder
            );
            (image.to_string(), line)
        });
        lines.collect()
    }

    /// The line that gives a host the image in its input.
    pub fn import(host: &str) -> String {
        format!("ssh {host} sudo k3s ctr images import -")
    }

    /// For each host with volumes, the line that creates their directories.
    pub fn directories(plan: &Plan) -> BTreeMap<&HostName, String> {
        let mut folders: BTreeMap<&HostName, Vec<String>> = BTreeMap::new();
        for (_, member, volume) in storage::all(plan) {
            let of_host = folders.entry(&member.host).or_default();
            of_host.push(storage::folder(plan, member, volume));
        }
        let lines = folders.into_iter().map(|(host, folders)| {
            let words = ["sudo", "mkdir", "-p"].map(str::to_owned);
            let line = shell::line(words.into_iter().chain(folders));
            let line = shell::remote(host.as_str(), &line, shell::Terminal::None);
            (host, line)
        });
        lines.collect()
    }
}

fn folder(plan: &Plan, host: &str) -> String {
    format!("generated/{}/k3s/bootstrap/{host}", plan.folder)
}

/// Copies a generated file to its place on a host.
fn put(plan: &Plan, host: &str, path: &str) -> String {
    let folder = folder(plan, host);
    format!("ssh {host} sudo install -D -m 0644 /dev/stdin /{path} < {folder}/{path}")
}

fn time_zone(plan: &Plan) -> Option<&str> {
    let schedules = plan.workloads.iter().filter_map(|group| match &group.kind {
        Kind::Scheduled(runs) => Some(&runs.schedule),
        Kind::Service | Kind::Task { .. } => None,
    });
    schedules.map(Schedule::zone).find(|zone| *zone != UTC)
}
