//! Why a rollout on K3S cannot begin: changes that K3S or the data would not survive.
//!
//! In: the description, and what runs. Out: a text for each problem, with what to type. What runs may be older or newer than the last
//! commit, so `gen` cannot have seen these steps.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::TreePath;
use lurus_spec::plan::Plan;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::k3s::{K3s, Node};

use crate::changes::Objects;
use crate::changes::danger::{Danger, image_dangers, step_danger};
use crate::observe::drift::Survey;
use crate::observe::facts::HostFacts;
use crate::observe::nodes::Cluster;
use crate::safety::{Refusal, Risk};

/// What speaks against the described nodes. `leaving` are those that this rollout removes.
pub(crate) fn node_refusals(
    plan: &Plan,
    hosts: &BTreeMap<String, HostFacts>,
    cluster: &Cluster,
    leaving: &[String],
) -> Vec<String> {
    let nodes = K3s::nodes(plan);
    let described = nodes.iter().filter_map(|node| {
        let facts = hosts.get(&node.host)?;
        version_refusal(plan, node, facts).or_else(|| membership_refusal(node, facts, cluster))
    });
    let mut found: Vec<String> = described.collect();
    let joins = hosts.values().any(|facts| facts.k3s_version.is_empty());
    for (host, joined) in &cluster.nodes {
        if leaving.contains(host) {
            // The firewalls that admit a new host already shut out those that leave.
            found.extend((joins && joined.is_server).then(|| {
                format!(
                    "the server {host} cannot leave while another host joins: first {}",
                    removal_advice(host, true)
                )
            }));
        }
    }
    found
}

/// The nodes that are down, and neither described nor `leaving`.
pub(crate) fn unknown_nodes(
    hosts: &BTreeMap<String, HostFacts>,
    cluster: &Cluster,
    leaving: &[String],
) -> Vec<Refusal> {
    let down = cluster.nodes.iter().filter(|(host, joined)| {
        !joined.is_ready && !hosts.contains_key(*host) && !leaving.contains(host)
    });
    let refusals = down.map(|(host, _)| {
        Refusal::new(
            Risk::HostDown,
            format!("the node {host} is down and not described, and no server can join while one is missing"),
            format!("if it is gone for good, run `kubectl delete node {host}`; else start it, or add `--anyway`"),
        )
    });
    refusals.collect()
}

/// Why a host cannot go from its release of K3S to the described one.
fn version_refusal(plan: &Plan, Node { host, .. }: &Node, facts: &HostFacts) -> Option<String> {
    let (running, described) = (
        facts.k3s_version.split_whitespace().nth(2)?,
        K3s::release(plan),
    );
    let pin = |release: &str| format!("k3s:{}", release.split('+').next().unwrap_or(release));
    let mut upgrades = K3s.upgrades().iter();
    let upgrade = upgrades.find(|upgrade| upgrade.refuses(&pin(running), &pin(&described)))?;
    Some(format!(
        "{host} runs K3S {running}, and spec/ pins {described}: {}",
        upgrade.instead
    ))
}

/// Why a host cannot take its described place among the nodes.
fn membership_refusal(node: &Node, facts: &HostFacts, cluster: &Cluster) -> Option<String> {
    let host = &node.host;
    let Some(joined) = cluster.nodes.get(host) else {
        return (cluster.nodes.is_empty() && !node.is_server && !facts.k3s_version.is_empty()).then(|| {
            format!(
                "{host} is an agent of a cluster that has no server left, and could not join a new one: restore a server from a snapshot of K3S, or run `ssh {host} sudo k3s-agent-uninstall.sh`, which keeps the volumes"
            )
        });
    };
    if facts.k3s_version.is_empty() {
        return joined.is_ready.then(|| {
            format!(
                "{host} has no K3S, but Kubernetes has a ready node of that name: if this is its replacement, switch the old machine off and wait a minute"
            )
        });
    }
    let removal = removal_advice(host, joined.is_server);
    if joined.is_server != node.is_server {
        return Some(format!(
            "{host} would become a K3S {}, and a running node cannot change its role: keep the hosts and zones from which roles follow, or {removal}",
            node.role()
        ));
    }
    (node.is_server && joined.address != node.address.to_string()).then(|| {
        format!(
            "the server {host} has {} in Kubernetes, and would not start with {}: keep its address, or {removal}",
            joined.address, node.address
        )
    })
}

/// How to take a node out by hand, so that a rollout treats it as a new machine.
fn removal_advice(host: &str, is_server: bool) -> String {
    let unit = if is_server { "k3s" } else { "k3s-agent" };
    format!(
        "run `kubectl delete node {host}` and `ssh {host} sudo {unit}-uninstall.sh`, which keeps the volumes, one host at a time"
    )
}

/// What the manifests would do to data that Kubernetes has.
pub(crate) fn data_dangers(compiled: &Compiled, plan: &Plan, survey: &Survey) -> Vec<Danger> {
    let mut found = Vec::new();
    for group in &plan.workloads {
        let pods = survey.group_objects("Pod", group.name.as_str());
        let running = pods.filter_map(|pod| pod["spec"]["containers"][0]["image"].as_str());
        found.extend(running.flat_map(|running| image_dangers(compiled, plan, group, running)));
    }
    let manifest_dir = format!("{}/k3s", compiled.name);
    for (manifest, versions) in &survey.changes {
        let path = TreePath::new(&format!("{manifest_dir}/{manifest}"));
        let file = path.ok().and_then(|path| compiled.tree.get(&path));
        let steps = file.map(|file| Objects::between(versions).dangers(&file.impact));
        found.extend(
            steps
                .iter()
                .flatten()
                .map(|step| step_danger(compiled, &manifest_dir, step)),
        );
    }
    found
}

/// The stores that are not described. Applying manifests would leave them running.
pub(crate) fn undescribed_stores(plan: &Plan, survey: &Survey) -> Vec<String> {
    let mut found = BTreeSet::new();
    for set in &survey.live_objects {
        let name = set["metadata"]["name"].as_str().unwrap_or_default();
        let mut groups = plan.workloads.iter();
        if set["spec"]["volumeClaimTemplates"][0].is_object()
            && set["metadata"]["labels"]["app.kubernetes.io/managed-by"]
                == plan.identity().label_prefix()
            && groups.all(|group| group.name.as_str() != name)
        {
            found.insert(format!(
                "{name} has data, and is not described: if this checkout is up to date and the data is no longer needed, run `kubectl -n {} delete statefulset {name}`",
                plan.identity().project()
            ));
        }
    }
    found.into_iter().collect()
}
