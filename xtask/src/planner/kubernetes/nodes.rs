//! What hosts need before they run pods: a firewall, and K3S with its settings.
//!
//! In: the hosts as they answered, and the nodes of Kubernetes. Out: stages. Each host notes what is done, with the digest of its files:
//! files alone do not tell whether K3S has read them.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::digest;
use lurus_spec::plan::{Kind, Plan, Workload};
use lurus_spec::targets::hosts::{Hosts, shell_line};
use lurus_spec::targets::k3s::{K3s, Node};

use crate::observe::drift::Survey;
use crate::observe::facts::HostFacts;
use crate::observe::nodes::Cluster;
use crate::step::{Action, Stage, Step};

/// A piece of work that a host notes.
pub(crate) struct SetupMarker {
    description: String,
    /// The digest of all that the work depends on.
    version: String,
}

impl SetupMarker {
    pub(crate) fn new(what: &str, text: &str) -> Self {
        Self {
            description: what.to_owned(),
            version: digest(text.as_bytes())[..16].to_owned(),
        }
    }

    pub(crate) fn is_recorded_on(&self, facts: &HostFacts) -> bool {
        facts
            .k3s_done_steps
            .contains(&format!("{}.{}", self.description, self.version))
    }

    pub(crate) fn line(&self, plan: &Plan, host: &str) -> String {
        let (
            folder,
            Self {
                description,
                version,
            },
        ) = (Hosts::rollout_folder(plan), self);
        format!(
            "ssh {host} 'mkdir -p {folder}/done && cd {folder}/done && rm -f {description}.* && touch {description}.{version}'"
        )
    }
}

/// What is known about the hosts of a cluster before they change.
pub(crate) struct Nodes<'n> {
    pub(crate) compiled: &'n Compiled,
    pub(crate) plan: &'n Plan,
    pub(crate) hosts: &'n BTreeMap<String, HostFacts>,
    pub(crate) cluster: &'n Cluster,
    /// The hosts on which K3S has to restart although no file has changed, each with the purpose.
    pub(crate) pending_restarts: &'n BTreeMap<String, String>,
}

/// The stages that set up hosts.
#[derive(Default)]
pub(crate) struct SetUp {
    /// Hosts change one at a time, servers first; only new agents start together.
    pub(crate) stages: Vec<Stage>,
    /// The new firewalls of hosts that run.
    pub(crate) firewalls: Vec<Stage>,
    /// The hosts that either of them touches.
    pub(crate) hosts: BTreeSet<String>,
    /// Whether a host downloads K3S.
    pub(crate) downloads: bool,
}

impl Nodes<'_> {
    pub(crate) fn set_up(&self, survey: &Survey) -> SetUp {
        let (plan, mut nodes) = (self.plan, K3s::nodes(self.plan));
        let release = K3s::release(plan);
        let running = self.running_server(&nodes).cloned();
        let Some(source) = running.clone().or_else(|| nodes.first().cloned()) else {
            return SetUp::default();
        };
        // While a server is down, restarting another one would cost the quorum.
        nodes.sort_by_key(|node| (!node.is_server, self.cluster.is_ready(&node.host)));
        let mut set_up = SetUp::default();
        let (mut fresh_firewalls, mut starts, mut fresh_agents) = (vec![], vec![], vec![]);
        for node in &nodes {
            let host = node.host.as_str();
            let Some(facts) = self.hosts.get(host) else {
                continue;
            };
            let is_fresh = facts.k3s_version.is_empty();
            let [firewall, settings] = self.setup_markers(host);
            if !firewall.is_recorded_on(facts) {
                set_up.hosts.insert(host.to_owned());
                let mut lines = K3s::load_firewall(plan, node);
                lines.push(firewall.line(plan, host));
                let action = Action::NodeFirewall(host.to_string());
                match is_fresh {
                    true => fresh_firewalls.push(Step::new(action, lines)),
                    false => set_up.firewalls.push(Stage::single_step(action, lines)),
                }
            }
            let joins = is_fresh || !self.cluster.nodes.contains_key(host);
            let installs = joins || !facts.k3s_version.contains(&format!(" {release} "));
            let pending_restart = self.pending_restarts.get(host);
            if !installs && pending_restart.is_none() && settings.is_recorded_on(facts) {
                continue;
            }
            set_up.hosts.insert(host.to_owned());
            set_up.downloads |= installs;
            let mut lines = K3s::settings_commands(plan, node);
            let joined = running.iter().filter(|_| joins && node.is_server);
            lines.extend(joined.map(|running| K3s::join_command(plan, node, running)));
            lines.push(match installs {
                true => K3s::install_command(plan, node),
                false => K3s::restart_command(node),
            });
            lines.extend(node.is_server.then(|| wait_for_server(host)));
            if *node == source && running.is_none() {
                lines.push(K3s::fetch_credentials_command(plan, node));
            } else if *node == source && pending_restart.is_some() {
                // The former credentials hold until they expire, and may lead through a tunnel.
                lines.push(format!(
                    "{} || true",
                    K3s::fetch_credentials_command(plan, node)
                ));
            }
            lines.extend(K3s::wait_joined_commands(node));
            if !joins {
                lines.extend(wait_for_pods(survey, host));
            }
            lines.push(settings.line(plan, host));
            let purpose =
                pending_restart.map_or_default(|pending_restart| format!(" {pending_restart}"));
            let action = match joins {
                true => Action::InstallK3s(host.to_string(), release.to_string()),
                false => Action::RestartK3s(host.to_string(), release.to_string(), purpose),
            };
            match is_fresh && !node.is_server {
                true => fresh_agents.push(Step::new(action, lines)),
                false => starts.push(Stage::single_step(action, lines)),
            }
        }
        set_up.stages.push(Stage::of(fresh_firewalls));
        if !(starts.is_empty() && fresh_agents.is_empty()) {
            let line = K3s::write_token_command(plan, &source);
            set_up
                .stages
                .push(Stage::single_step(Action::FetchToken, vec![line]));
        }
        let replaced = self
            .replaced_hosts()
            .map(|host| self.remove_stale_node(host));
        set_up.stages.extend(replaced.chain(starts));
        set_up.stages.push(Stage::of(fresh_agents));
        set_up
    }

    /// The hosts that are new machines under the name of a node.
    pub(crate) fn replaced_hosts(&self) -> impl Iterator<Item = &str> {
        let fresh = self
            .hosts
            .iter()
            .filter(|(_, facts)| facts.k3s_version.is_empty());
        let fresh = fresh.map(|(host, _)| host.as_str());
        fresh.filter(|host| self.cluster.nodes.contains_key(*host))
    }

    /// The tasks of the components that have lost data with a host. They give an empty member its place again.
    pub(crate) fn recovery_tasks(&self, host: &str) -> Vec<&Workload> {
        let lost = self
            .plan
            .members()
            .filter(|(group, member)| member.host.as_str() == host && !group.volumes.is_empty());
        let lost: BTreeSet<_> = lost.map(|(group, _)| &group.component).collect();
        let tasks = self.plan.workloads.iter();
        let tasks = tasks.filter(|group| matches!(group.kind, Kind::Task { .. }));
        let tasks = tasks.filter(|task| lost.contains(&task.component));
        tasks.collect()
    }

    /// The stage that makes room for a new machine. K3S rejects it until the old node is deleted, with its password and its place in
    /// etcd. That comes last, so that an interrupted rollout still sees the replacement.
    fn remove_stale_node(&self, host: &str) -> Stage {
        let directories = K3s::volume_dir_commands(self.plan).into_iter();
        let own = directories.filter(|(own, _)| own.as_str() == host);
        let mut lines: Vec<String> = own.map(|(_, line)| line).collect();
        let space = self.plan.identity().project();
        lines.extend(self.recovery_tasks(host).into_iter().map(|task| {
            let label = format!("app.kubernetes.io/name={}", task.name);
            format!("kubectl -n {space} delete job -l {label}")
        }));
        lines.push(format!(
            "kubectl -n kube-system delete --ignore-not-found secret {host}.node-password.k3s"
        ));
        lines.push(delete(host));
        Stage::single_step(Action::ForgetNode(host.to_string()), lines)
    }

    /// The server that new ones join, and that has the token: a ready one, if there is any.
    fn running_server<'s>(&self, nodes: &'s [Node]) -> Option<&'s Node> {
        let servers = installed_servers(nodes, self.hosts).into_iter();
        let joined = servers.filter(|node| self.cluster.nodes.contains_key(&node.host));
        joined.min_by_key(|node| !self.cluster.is_ready(&node.host))
    }

    /// The notes of a host that has today's firewall, and today's settings of K3S.
    fn setup_markers(&self, host: &str) -> [SetupMarker; 2] {
        let bootstrap_dir = format!("{}/k3s/bootstrap/{host}/", self.compiled.name);
        let mut texts = [String::new(), String::new()];
        for (path, file) in self.compiled.tree.iter() {
            if let Some(path) = path.as_str().strip_prefix(&bootstrap_dir) {
                texts[usize::from(path.contains("rancher"))] += &file.text;
            }
        }
        [
            SetupMarker::new("filter", &texts[0]),
            SetupMarker::new("k3s", &texts[1]),
        ]
    }
}

/// The servers on which K3S is installed.
pub(crate) fn installed_servers<'n>(
    nodes: &'n [Node],
    hosts: &BTreeMap<String, HostFacts>,
) -> Vec<&'n Node> {
    let has_k3s = |host: &String| {
        hosts
            .get(host)
            .is_some_and(|facts| !facts.k3s_version.is_empty())
    };
    let servers = nodes.iter().filter(|node| node.is_server);
    servers.filter(|node| has_k3s(&node.host)).collect()
}

/// The line that waits for this server itself: its node stays `Ready` for a while even if it does not start.
fn wait_for_server(host: &str) -> String {
    let what = format!("Kubernetes to answer on {host}");
    let line = format!("ssh {host} sudo k3s kubectl get --raw /readyz");
    shell_line(&["awaits", &what, "300", &line, "1 ok"])
}

/// The lines that wait for a host's pods after K3S restarts. Pods that were not ready before are skipped: this rollout may be their fix.
fn wait_for_pods(survey: &Survey, host: &str) -> Vec<String> {
    let mut pods: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for pod in &survey.live_objects {
        let metadata = &pod["metadata"];
        let stays = pod["kind"] == "Pod" && metadata["ownerReferences"][0]["kind"] != "Job";
        if stays && pod["spec"]["nodeName"] == host && Survey::is_ready(pod) {
            let [space, name] = ["namespace", "name"].map(|key| metadata[key].as_str());
            pods.entry(space.unwrap_or_default())
                .or_default()
                .extend(name);
        }
    }
    // Before Kubernetes 1.35, a new kubelet reports all pods as not ready until it has probed them, and takes some seconds to say so.
    let settles = (!pods.is_empty()).then(|| "sleep 10".to_owned());
    let waits = pods.into_iter().map(|(space, names)| {
        let names = names.join(" ");
        format!("kubectl -n {space} wait --for=condition=Ready --timeout=5m pod {names}")
    });
    settles.into_iter().chain(waits).collect()
}

fn delete(host: &str) -> String {
    format!("kubectl delete --ignore-not-found --timeout=5m node {host}")
}

/// The line that succeeds if a rollout has set up this host. Other nodes are not ours to remove.
pub(crate) fn is_managed(plan: &Plan, host: &str) -> String {
    shell_line(&[
        "ssh",
        host,
        "test",
        "-d",
        &format!("{}/done", Hosts::rollout_folder(plan)),
    ])
}

/// The stage in which a host that has no members any more leaves Kubernetes. A server leaves etcd while it still runs, because the last
/// but one would take the quorum with it. Without its token, it cannot join again in between.
pub(crate) fn remove_node(plan: &Plan, host: &str, is_server: bool) -> Stage {
    let stop = "for unit in k3s k3s-agent; do ! systemctl cat $unit >/dev/null 2>&1 || sudo systemctl disable --now $unit; done";
    let mut lines = vec![
        format!("kubectl drain --ignore-daemonsets --delete-emptydir-data --timeout=15m {host}"),
        K3s::revoke_token_command(host),
    ];
    lines.extend(is_server.then(|| delete(host)));
    lines.extend([
        shell_line(&["ssh", host, stop]),
        delete(host),
        format!("ssh {host} rm -r {}/done", Hosts::rollout_folder(plan)),
    ]);
    Step::new(Action::NodeLeaves(host.to_string()), lines).into_stage()
}

/// The stage that gives every host a pod of CoreDNS.
pub(crate) fn spread_dns(cluster: &Cluster, nodes: &[Node]) -> Option<Stage> {
    let wanted = cluster.desired_dns_pods(nodes)?;
    Some(Stage::single_step(
        Action::SpreadDns,
        K3s::spread_dns_commands(wanted),
    ))
}
