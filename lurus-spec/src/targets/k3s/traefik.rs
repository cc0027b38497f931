//! Where K3S runs its Traefik, and its entry points.

use crate::plan::{Edge, ExternalServer, Plan, ServedName};

/// The name of the controller, and also of its Ingress class, its chart and its pods.
pub(super) const CONTROLLER: &str = "traefik";

pub(super) const CONTROLLER_NAMESPACE: &str = "kube-system";

/// The prefix of the Ingress annotations for this controller.
pub(super) const ANNOTATION_PREFIX: &str = "traefik.ingress.kubernetes.io/router";

/// Whether a proxy in front may terminate TLS and send its requests to the HTTP port. The redirect there believes it.
pub(super) fn serves_plaintext(edge: &Edge) -> bool {
    !edge.access.proxies.is_empty() && !edge.access.proxy_protocol
}

/// The name of the port in the controller's pods that serves an address; `None` unless that is one of the cluster's own sites.
pub(super) fn entry_point(plan: &Plan, remote: &ExternalServer) -> Option<&'static str> {
    let is_served = |served: &ServedName| {
        let before = remote.host.as_str().strip_suffix(served.name.as_str());
        before.is_some_and(|before| {
            before.is_empty() || served.includes_subdomains && before.ends_with('.')
        })
    };
    let edge = plan
        .edges
        .iter()
        .find(|edge| edge.names.iter().any(is_served))?;
    let mut ports = [(edge.https, "websecure"), (edge.http, "web")].into_iter();
    ports.find_map(|(port, name)| (port == remote.port).then_some(name))
}
