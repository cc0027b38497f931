//! The objects of Traefik to which the Ingresses refer. They are in the cluster's namespace, and affect no other route.
//!
//! Traefik drops a route whose Middleware it does not know yet, and watches the two kinds apart. So an option that is off keeps its
//! Middleware, as an empty chain, and turning it on changes only that object.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Duration, Name};
use crate::plan::forwarding::{self, DROPPED_HEADERS, PROXY_HEADERS};
use crate::plan::{Edge, Plan, ServedName};
use crate::targets::k3s::address::namespace;
use crate::targets::k3s::denied;
use crate::targets::k3s::fields::int;
use crate::targets::k3s::metadata::{self, object};
use crate::targets::k3s::traefik;
use crate::targets::numbers::format_duration;
use crate::yaml::{Node, map, seq};

/// The name of the TLSOption and of the ServersTransport.
pub(super) const OPTIONS_NAME: &str = "edge";

/// The definitions of these kinds, which come with Traefik.
pub(super) const KINDS: &str =
    "middlewares.traefik.io serverstransports.traefik.io tlsoptions.traefik.io";

/// How long it tries to connect to a member before it tries another one. Its own default is 30 seconds.
const DIAL_TIMEOUT: Duration = Duration::secs(2);

/// The oldest version of TLS that clients may use, and its cipher suites. The suites of TLS 1.3 cannot be chosen.
const MIN_TLS_VERSION: &str = "VersionTLS12";
const CIPHER_SUITES: &[&str] = &[
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
];

/// The types that are compressed. Event streams are not among them.
const COMPRESSED_TYPES: &str = "text/html text/css text/csv text/javascript text/plain text/xml application/javascript \
    application/json application/ld+json application/manifest+json application/atom+xml application/rss+xml \
    application/wasm application/xml image/svg+xml font/otf font/ttf";

/// Empty if the plan has no edge.
pub(super) fn objects(plan: &Plan) -> Vec<Node> {
    if plan.edges.is_empty() {
        return Vec::new();
    }
    let of_kind = |kind: &str, name: &str, spec: Node| {
        object("traefik.io/v1alpha1", kind, plan, name).with("spec", spec)
    };
    let mut used = BTreeMap::from([denied::middleware()]);
    for edge in &plan.edges {
        for name in &edge.names {
            used.extend(middlewares_for(plan, edge, name, false));
        }
    }
    let tls = map([("minVersion", MIN_TLS_VERSION)])
        .with("cipherSuites", seq(CIPHER_SUITES.iter().copied()));
    let timeouts = map([("dialTimeout", format_duration(DIAL_TIMEOUT))]);
    let transport = map([("forwardingTimeouts", timeouts)]).with("maxIdleConnsPerHost", 200);
    used.into_iter()
        .map(|(name, spec)| of_kind("Middleware", &name, spec))
        .chain([
            of_kind("TLSOption", OPTIONS_NAME, tls),
            of_kind("ServersTransport", OPTIONS_NAME, transport),
        ])
        .collect()
}

/// How an annotation names one of them.
pub(super) fn reference(plan: &Plan, name: &str) -> String {
    format!("{}-{name}@kubernetescrd", namespace(plan.identity()))
}

/// A Service of a group, which names the ServersTransport if the edge routes to that group.
pub(super) fn with_transport(plan: &Plan, group: &Name, mut service: Node) -> Node {
    let mut routed = plan.edges.iter().flat_map(Edge::groups);
    if routed.any(|(own, _)| own == group) {
        let key = "traefik.ingress.kubernetes.io/service.serverstransport";
        metadata::set_metadata(
            &mut service,
            "annotations",
            &[(key, &reference(plan, OPTIONS_NAME))],
        );
    }
    service
}

/// The middlewares for the requests of a name in the order in which they apply, each with the name of its object.
pub(super) fn middlewares_for(
    plan: &Plan,
    edge: &Edge,
    name: &ServedName,
    is_tls: bool,
) -> Vec<(String, Node)> {
    let mut all = Vec::new();
    let mut add = |what: &str, kind: &'static str, settings: Option<Node>| {
        let spec = match settings {
            Some(settings) => map([(kind, settings)]),
            None => map([("chain", map([("middlewares", Node::Seq(Vec::new()))]))]),
        };
        all.push((format!("{}-{what}", edge.component), spec));
    };
    add("allow", "ipAllowList", ip_allow_list(plan, edge));
    if !is_tls {
        let has_own_port = edge.https.get() != 443 && !traefik::serves_plaintext(edge);
        let https = map([("scheme", "https")])
            .with_some("port", has_own_port.then(|| edge.https.to_string()))
            .with("permanent", true);
        add("https", "redirectScheme", Some(https));
    }
    // It also removes request headers: a second Middleware would be unknown for a moment, and drop the route.
    let hsts = edge.hsts.map(|long| int(long.as_secs()));
    let headers = map([("customRequestHeaders", removed_headers(edge))]);
    add(
        "hsts",
        "headers",
        Some(headers.with_some("stsSeconds", hsts)),
    );
    if let Some(to) = &name.redirect {
        // The port that the client used leads only to this edge.
        let is_own = edge.names.iter().any(|name| name.name == *to);
        let port = if is_own { "${1}" } else { "" };
        let settings = map([("regex", "^https?://[^/:]+(:[0-9]+)?(.*)$")])
            .with("replacement", format!("https://{to}{port}${{2}}"))
            .with("permanent", true);
        let what = format!("to-{}", to.as_str().replace('.', "-dot-"));
        add(&what, "redirectRegex", Some(settings));
    }
    let compressed = plan
        .served_details
        .get(&name.name)
        .filter(|own| own.compresses);
    let types =
        compressed.map(|_| map([("includedContentTypes", seq(COMPRESSED_TYPES.split(' ')))]));
    add("compress", "compress", types);
    // If a member cannot be reached, the request goes to another one. A request that has reached a member is not sent again.
    add(
        "tries",
        "retry",
        Some(map([("attempts", edge.max_attempts.max(1))])),
    );
    all
}

/// What visitors may not claim, each with the empty value that removes it.
fn removed_headers(edge: &Edge) -> Node {
    let (open_to, proxies) = (&edge.access.open_to, &edge.access.proxies);
    // A Middleware cannot ask who sent a header.
    let admits_only_proxies =
        traefik::serves_plaintext(edge) && !open_to.is_empty() && open_to.is_subset(proxies);
    // Traefik itself takes `X-Forwarded-Port` and `-Prefix` only from trusted proxies.
    let of_proxies = PROXY_HEADERS
        .into_iter()
        .filter(|name| !admits_only_proxies && !name.starts_with("X-Forwarded-"));
    // From a trusted proxy, Traefik also keeps these, which CDNs pass on from their visitors.
    let kept = ["X-Forwarded-Host", "X-Real-IP"]
        .into_iter()
        .filter(|_| edge.access.trusts_headers());
    let names = DROPPED_HEADERS
        .into_iter()
        .chain(of_proxies)
        .chain(kept)
        .map(str::to_owned);
    map(names
        .chain(forwarding::underscore_variants())
        .map(|name| (name, "")))
}

/// Source ranges on the Service would leave its node ports open.
fn ip_allow_list(plan: &Plan, edge: &Edge) -> Option<Node> {
    let networks = edge.access.open_to.iter().chain(&plan.operators);
    let networks: BTreeSet<String> = networks.map(ToString::to_string).collect();
    (!edge.access.open_to.is_empty()).then(|| map([("sourceRange", seq(networks))]))
}
