//! Certificates by ACME, which cert-manager orders for an annotated Ingress.
//!
//! K3S does not come with cert-manager, and refuses objects of unknown kinds. So the Issuers are not part of the kustomization.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine as _};

use crate::literal::{Name, Port};
use crate::plan::{Plan, ServedName};
use crate::targets::k3s::metadata::object;
use crate::targets::k3s::network::{self, tcp};
use crate::targets::k3s::traefik::{ANNOTATION_PREFIX, CONTROLLER};
use crate::yaml::{Node, map, seq};

pub(super) const ISSUERS: &str = "bootstrap/issuers.yaml";

/// Where the pods of cert-manager answer challenges.
const SOLVER_PORT: Port = Port::constant(8089);

pub(super) fn certificates(plan: &Plan) -> &BTreeSet<Name> {
    &plan.delegated.certificates
}

/// All names of a certificate, if the Ingress of this name orders it. Only one Ingress can own a certificate.
pub(super) fn names_ordered_by(plan: &Plan, name: &ServedName) -> Option<Node> {
    let all = plan.edges.iter().flat_map(|edge| &edge.names);
    let sharing = all.filter(|other| other.certificate == name.certificate);
    let sharing = Vec::from_iter(sharing.map(|other| other.name.as_str()));
    let is_first = sharing.first() == Some(&name.name.as_str());
    (is_first && certificates(plan).contains(&name.certificate)).then(|| seq(sharing))
}

/// An Issuer for each edge that orders certificates.
pub(super) fn issuers(plan: &Plan) -> Vec<Node> {
    let issuers = plan.edges.iter().filter_map(|edge| {
        let acme = plan
            .served_details
            .get(&edge.names.first()?.name)?
            .acme
            .as_ref()?;
        // A challenge comes before the redirect to HTTPS, and before denied paths.
        let annotations = map([
            (format!("{ANNOTATION_PREFIX}.entrypoints"), "web"),
            (format!("{ANNOTATION_PREFIX}.priority"), "20000"),
        ]);
        let ingress = map([("ingressClassName", CONTROLLER)])
            .with("serviceType", "ClusterIP")
            .with(
                "ingressTemplate",
                map([("metadata", map([("annotations", annotations)]))]),
            );
        let account = map([("name", format!("{}-acme-account", edge.component))]);
        let settings = map([("server", acme.directory.as_str())])
            .with_some(
                "caBundle",
                acme.root.as_deref().map(|pem| BASE64_STANDARD.encode(pem)),
            )
            .with("privateKeySecretRef", account)
            .with(
                "solvers",
                seq([map([("http01", map([("ingress", ingress)]))])]),
            );
        let issuer = object(
            "cert-manager.io/v1",
            "Issuer",
            plan,
            edge.component.as_str(),
        );
        Some(issuer.with("spec", map([("acme", settings)])))
    });
    issuers.collect()
}

pub(super) fn apply_issuers(plan: &Plan) -> String {
    format!("kubectl apply -f generated/{}/k3s/{ISSUERS}", plan.folder)
}

/// Lets the edge reach the pods that answer challenges, which run in the cluster's namespace.
pub(super) fn solver_policy(plan: &Plan) -> Option<Node> {
    certificates(plan).first()?;
    let solvers = map([("acme.cert-manager.io/http01-solver", "true")]);
    let rule = map([
        ("from", seq([network::controller_peer()])),
        ("ports", seq([tcp(SOLVER_PORT)])),
    ]);
    let spec = map([("podSelector", map([("matchLabels", solvers)]))])
        .with("policyTypes", seq(["Ingress"]))
        .with("ingress", seq([rule]));
    Some(object("networking.k8s.io/v1", "NetworkPolicy", plan, "acme.solver").with("spec", spec))
}
