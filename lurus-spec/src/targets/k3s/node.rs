//! The commands that make a host a node of K3S. The runbook has them in loops, and `cargo xtask rollout` runs them where they are needed.
//!
//! In: a plan, and a host by its name or as a variable of the shell. Out: lines for a shell in the root of the repository, each of which
//! may be repeated.

pub(super) mod script;

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{HostName, Ip};
use crate::plan::{Kind, Plan, Schedule, UTC};
use crate::targets::k3s::address;
use crate::targets::k3s::bootstrap::TOKEN_FILE;
use crate::targets::k3s::dockerfile::image_builds;
use crate::targets::k3s::topology::{Nodes, Release};
use crate::targets::k3s::{K3s, edge, storage};
use crate::targets::{nftables, shell};

/// How many seconds K3S may take to install or restart. Its unit has no limit, and a host that is refused waits forever.
const START_TIMEOUT_SECONDS: u64 = 900;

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

impl Node {
    /// `server` or `agent`.
    pub fn role(&self) -> &'static str {
        if self.is_server { "server" } else { "agent" }
    }

    /// The systemd unit of its role.
    pub fn unit(&self) -> &'static str {
        if self.is_server { "k3s" } else { "k3s-agent" }
    }
}

impl K3s {
    /// K3S renews a certificate when it starts within so many seconds of its expiry.
    pub const RENEWAL_WINDOW_SECONDS: u64 = 90 * 24 * 60 * 60;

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
        Release::of(plan).map_or_default(|Release(release)| release)
    }

    /// The file with the credentials of this cluster's Kubernetes, from the root of the repository.
    pub fn kubeconfig(plan: &Plan) -> String {
        format!("{}/kubeconfig", private_folder(plan))
    }

    /// The line that writes the cluster's token to a file: the one that a server has, or a new one if it has none.
    pub fn write_token_command(plan: &Plan, server: &Node) -> String {
        let (folder, read) = (
            private_folder(plan),
            read_file_command(&server.host, TOKEN_FILE),
        );
        format!(
            "(umask 077; mkdir -p {folder} && {read} && {{ [ -n \"$text\" ] || text=$(openssl rand -hex 32); }} && printf '%s\\n' \"$text\" > {folder}/token)"
        )
    }

    /// The line that takes the token from a host that leaves.
    pub fn revoke_token_command(host: &str) -> String {
        format!("ssh {host} sudo rm -f {TOKEN_FILE}")
    }

    /// The line that prints what speaks against running K3S on a host.
    pub fn preflight_command(plan: &Plan, Node { host, address, .. }: &Node) -> String {
        script::script_command(plan, host, &["survey", host, &address.to_string()])
    }

    /// The line that prints `due` and a purpose for each reason to restart K3S that no generated file shows.
    pub fn restart_reasons_command(plan: &Plan, node: &Node) -> String {
        script::script_command(plan, &node.host, &["due", &node.address.to_string()])
    }

    /// The line that makes a new server join a running one. The first server would otherwise create a second cluster.
    pub fn join_command(plan: &Plan, new: &Node, running: &Node) -> String {
        script::script_command(plan, &new.host, &["join", &running.address.to_string()])
    }

    /// The line that keeps the images of the cluster on a host, however full its disk is.
    pub fn pin_images_command(plan: &Plan, host: &str) -> String {
        let images = plan.workloads.iter().map(|group| group.image.to_string());
        let images: BTreeSet<String> = images.collect();
        let args = std::iter::once("pin").chain(images.iter().map(String::as_str));
        script::script_command(plan, host, &args.collect::<Vec<_>>())
    }

    /// The lines that load the packet filter. It takes itself back after a minute, unless the last line has come by a new connection.
    pub fn load_firewall(plan: &Plan, Node { host, .. }: &Node) -> Vec<String> {
        let (file, table) = ("/etc/nftables.conf", plan.identity().project());
        let rollback = format!(
            "sleep 60; test ! -e {file}.new || {{ nft delete table inet {table}; nft -f {file}; }}"
        );
        let packages =
            "apt-get -qq update && NEEDRESTART_MODE=l apt-get -qq install -y curl nftables";
        vec![
            format!(
                "ssh {host} 'sudo sh -c \"command -v curl && command -v nft || {{ {packages}; }}\"'"
            ),
            script::script_command(plan, host, &["keep_firewall"]),
            install_file(plan, host, &nftables::unit_path(plan.identity())),
            format!(
                "ssh {host} 'sudo tee {file}.new > /dev/null && sudo nft -f {file}.new && sudo setsid -f sh -c \"{rollback}\" > /dev/null 2>&1' < {}{file}",
                folder(plan, host)
            ),
            // A shared connection would confirm rules that let nobody in.
            format!(
                "ssh -oControlPath=none {host} 'sudo mv {file}.new {file} && sudo systemctl daemon-reload && sudo systemctl enable nftables'"
            ),
        ]
    }

    /// The lines that give a host all that K3S reads when it starts.
    pub fn settings_commands(plan: &Plan, node: &Node) -> Vec<String> {
        let host = &node.host;
        let mut lines = vec![
            install_file(plan, host, "etc/rancher/k3s/config.yaml"),
            script::script_command(plan, host, &["interface"]),
            format!(
                "ssh {host} sudo install -m 0600 /dev/stdin {TOKEN_FILE} < {}/token",
                private_folder(plan)
            ),
        ];
        if node.is_server {
            let edge = edge::settings(plan).into_iter();
            lines.extend(edge.map(|(path, _)| install_file(plan, host, &path)));
            // Without the time zone of a schedule, Kubernetes refuses the task.
            lines.extend(time_zone(plan).map(|zone| {
                format!(
                    "ssh {host} 'test -e /usr/share/zoneinfo/{zone} || sudo NEEDRESTART_MODE=l apt-get install -y tzdata'"
                )
            }));
        }
        lines
    }

    /// The line that installs the described release of K3S, and restarts it. Pods keep running.
    pub fn install_command(plan: &Plan, node: &Node) -> String {
        format!(
            "ssh {} 'installer=$(curl -sSfL --max-time 60 https://get.k3s.io) && printf %s \"$installer\" | sudo INSTALL_K3S_VERSION={} INSTALL_K3S_FORCE_RESTART=true timeout {START_TIMEOUT_SECONDS} sh -s - {}'",
            node.host,
            Self::release(plan),
            node.role()
        )
    }

    /// The line that restarts the installed release, which needs no internet. Pods keep running.
    pub fn restart_command(node: &Node) -> String {
        let (host, unit) = (&node.host, node.unit());
        format!("ssh {host} sudo timeout {START_TIMEOUT_SECONDS} systemctl restart {unit}")
    }

    /// The line that fetches the credentials of a server. It keeps the former ones if Kubernetes does not answer there.
    pub fn fetch_credentials_command(plan: &Plan, Node { host, address, .. }: &Node) -> String {
        let (folder, file) = (private_folder(plan), Self::kubeconfig(plan));
        let read = read_file_command(host, "/etc/rancher/k3s/k3s.yaml");
        format!(
            "(umask 077; mkdir -p {folder} && {read} && [ -n \"$text\" ] && printf '%s\\n' \"$text\" | sed 's/127.0.0.1/{address}/' > {file}.new && kubectl --kubeconfig {file}.new --request-timeout=10s get nodes > /dev/null && mv {file}.new {file})"
        )
    }

    /// The lines that wait until a host runs pods.
    pub fn wait_joined_commands(Node { host, .. }: &Node) -> Vec<String> {
        let states = ["create", "condition=Ready"].into_iter();
        let lines =
            states.map(|state| format!("kubectl wait --for={state} --timeout=5m node/{host}"));
        lines.collect()
    }

    /// The line that builds each image that is in no registry for a processor such as `amd64`, by the name of the image.
    pub fn build_commands(plan: &Plan, architecture: &str) -> BTreeMap<String, String> {
        let lines = image_builds(plan).into_iter().map(|dockerfile| {
            let (image, folder) = (dockerfile.image, dockerfile.folder(plan));
            let line = format!(
                "docker build --platform linux/{architecture} -t {image} generated/{}/k3s/{folder}",
                plan.folder
            );
            (image.to_string(), line)
        });
        lines.collect()
    }

    /// The line that gives a host the image in its input.
    pub fn import_image_command(host: &str) -> String {
        format!("ssh {host} sudo k3s ctr images import -")
    }

    /// For each host with volumes, the line that creates their directories.
    pub fn volume_dir_commands(plan: &Plan) -> BTreeMap<&HostName, String> {
        let mut folders: BTreeMap<&HostName, Vec<String>> = BTreeMap::new();
        let has_folders = address::configured_storage_class(plan).is_none();
        for (_, member, volume) in storage::all_volumes(plan).filter(|_| has_folders) {
            let of_host = folders.entry(&member.host).or_default();
            of_host.push(storage::folder(plan, member, volume));
        }
        let lines = folders.into_iter().map(|(host, folders)| {
            let args = ["sudo", "mkdir", "-p"].map(str::to_owned);
            let line = shell::line(args.into_iter().chain(folders));
            let line = shell::remote_command(host.as_str(), &line, shell::Terminal::None);
            (host, line)
        });
        lines.collect()
    }
}

/// The folder with the token and the credentials. Git ignores it, and no provided certificate has a dot in its name.
fn private_folder(plan: &Plan) -> String {
    format!("generated/{}/provided/k3s.d", plan.folder)
}

/// Sets the variable `text` to a file of a host, or to nothing if there is none. The marks tell its lines from a login's greeting.
fn read_file_command(host: &str, path: &str) -> String {
    format!(
        "text=$(ssh {host} 'echo; sudo sh -c \"test ! -e {path} || sed s/^/@@/ {path}\"') && text=$(printf '%s\\n' \"$text\" | sed -n 's/^@@//p')"
    )
}

fn folder(plan: &Plan, host: &str) -> String {
    format!("generated/{}/k3s/bootstrap/{host}", plan.folder)
}

/// Copies a generated file to its place on a host.
fn install_file(plan: &Plan, host: &str, path: &str) -> String {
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
