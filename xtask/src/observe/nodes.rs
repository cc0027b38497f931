//! What Kubernetes knows about its nodes and about CoreDNS.
//!
//! In: the answers of `kubectl`. Out: a [`Cluster`], which is empty before the first start.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::targets::k3s::{K3s, Node, parse_object_list};
use serde_json::Value;

/// A node, as Kubernetes has it.
#[derive(Clone, Debug, Default)]
pub(crate) struct JoinedNode {
    pub(crate) address: String,
    pub(crate) is_server: bool,
    pub(crate) is_ready: bool,
    pub(crate) is_cordoned: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Cluster {
    pub(crate) nodes: BTreeMap<String, JoinedNode>,
    /// How many pods of CoreDNS it wants; `None` without CoreDNS.
    dns_replicas: Option<u64>,
    /// The nodes that have one.
    dns_nodes: BTreeSet<String>,
}

impl Cluster {
    /// The line whose answer [`read`](Self::read) takes.
    pub(crate) fn line() -> String {
        format!("kubectl get nodes -o json && {}", K3s::dns_state_command())
    }

    pub(crate) fn read(answer: &str) -> Result<Self, String> {
        let mut cluster = Self::default();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        for object in parse_object_list(answer)? {
            let (metadata, spec) = (&object["metadata"], &object["spec"]);
            let status = |list: &str, kind: &str, field: &str| {
                let mut all = object["status"][list].as_array().into_iter().flatten();
                let condition = all.find(|condition| condition["type"] == kind);
                condition.map_or_default(|condition| text(&condition[field]))
            };
            match object["kind"].as_str() {
                Some("Node") => {
                    let role = &metadata["labels"]["node-role.kubernetes.io/control-plane"];
                    let node = JoinedNode {
                        address: status("addresses", "InternalIP", "address"),
                        is_server: !role.is_null(),
                        is_ready: status("conditions", "Ready", "status") == "True",
                        is_cordoned: spec["unschedulable"] == true,
                    };
                    cluster.nodes.insert(text(&metadata["name"]), node);
                }
                Some("Deployment") => cluster.dns_replicas = spec["replicas"].as_u64(),
                Some("Pod") if spec["nodeName"].is_string() => {
                    cluster.dns_nodes.insert(text(&spec["nodeName"]));
                }
                Some(_) | None => {}
            }
        }
        Ok(cluster)
    }

    pub(crate) fn is_ready(&self, host: &str) -> bool {
        self.nodes.get(host).is_some_and(|node| node.is_ready)
    }

    /// How many pods of CoreDNS give every host one; `None` if each has it. A running cluster without that of K3S has a name service of its own.
    pub(crate) fn desired_dns_pods(&self, nodes: &[Node]) -> Option<usize> {
        let joined = |node: &Node| self.nodes.get(&node.host);
        let open = nodes
            .iter()
            .filter(|node| joined(node).is_none_or(|node_state| !node_state.is_cordoned));
        let wanted = open.count().max(1);
        let ready = self.dns_nodes.iter().filter(|host| self.is_ready(host));
        let is_spread = match self.dns_replicas {
            Some(replicas) => replicas == wanted as u64 && ready.count() >= wanted,
            None => nodes.iter().all(|node| joined(node).is_some()),
        };
        (!is_spread).then_some(wanted)
    }
}
