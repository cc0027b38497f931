//! The edge that K3S includes: Traefik, its Ingress controller. It replaces an edge of the description that is left out.
//!
//! In: the edges of a plan. Out: a standard Ingress for each name, which works with the defaults of K3S, and settings for a K3S that Lurus
//! installs. There Traefik runs on each host on which the description has its edge. So users reach the same addresses, and the loss of
//! one host affects no other address.
//!
//! Its default behaviour needs no settings: it streams answers, passes WebSockets, keeps `Host`, and discards the
//! `X-Forwarded-For` that a client sends.
//!
//! It waits for an answer without a limit. A whole request, not each piece of it, may take as long as the longest route allows.
//! If an HTTP/1 client is still sending its body when the answer begins, the rest of the answer may be lost (golang/go#40747):
//! releases of Traefik before 3.7 cannot buffer a request without buffering the answer too. If that is not acceptable, keep the
//! described edge on this target.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Rule};
use crate::literal::{DomainName, HostName, Name, Port};
use crate::plan::{Access, Destination, Edge, Plan, Platform as _, PortName, Route, ServedName};
use crate::report::{Origin, Report};
use crate::targets::k3s::address::namespace;
use crate::targets::k3s::fields::{certificate_secret_name, host_selector, int};
use crate::targets::k3s::metadata::object_head;
use crate::targets::k3s::traefik::{
    ANNOTATION_PREFIX, CONTROLLER, CONTROLLER_NAMESPACE, serves_plaintext,
};
use crate::targets::k3s::{K3s, acme, backend, denied, middleware};
use crate::targets::numbers::format_duration;
use crate::yaml::{Node, map, seq};

pub(super) const SHARED_CONTROLLER_RULE: Rule = Rule {
    code: "L0930",
    ensures: "Ensure the K3S ingress controller can serve the names of every edge that it replaces.",
    explain: "\
On `hosts` and `local`, every edge of a description has its own servers, so two edges may serve the same name, or listen on
different ports. On `k3s`, the K3S ingress controller replaces all of them. A name can be described only once there. Plain HTTP and HTTPS
have one port each, and no other component may be reached from outside at these ports. All edges trust the same proxies. With the
PROXY protocol, the controller cannot restrict who connects.

Describe the name once, give all edges the same ports, or keep one of them there as a component:

    cluster.keep(&edge, \"k3s\");",
    source: "Kubernetes: Ingress; the entry points of Traefik in K3S, `web` and `websecure`",
    check: Check::Planned(check_shared_controller),
};

pub(super) const DESTINATION_RULE: Rule = Rule {
    code: "L0931",
    ensures: "Ensure the K3S ingress controller can route every request to a group of the cluster.",
    explain: "\
An Ingress can name only Services of its own namespace. So a route has no destination if it points outside the cluster, to a
component that is left out on `k3s`, or to a component that would not forward requests with such a path. Without its own route,
such a request would be answered by the component with a shorter matching path. A redirect needs a route of the same edge as its unused
backend. Sticky sessions use a cookie here, so they do not work for gRPC.

Route these requests to a component of the cluster that answers or forwards them, or leave the route out.",
    source: "Kubernetes: IngressBackend; `providers.kubernetesIngress.allowExternalNameServices` of Traefik, off by default",
    check: Check::Planned(check_destinations),
};

/// The Ingress of each name, and the Services that only they use.
pub(super) fn objects(plan: &Plan) -> Vec<Node> {
    let mut objects = backend::services(plan);
    objects.extend(acme::solver_policy(plan));
    for edge in &plan.edges {
        for name in &edge.names {
            let denied = denied::denied_path_patterns(plan, name);
            for is_tls in [true, false] {
                objects.push(ingress(plan, edge, name, is_tls, &[]));
                if !denied.is_empty() && (is_tls || serves_plaintext(edge)) {
                    objects.push(ingress(plan, edge, name, is_tls, &denied));
                }
            }
        }
    }
    objects
}

/// A backend for a name that only redirects: an Ingress needs one, although no request reaches it.
fn unused_backend(edge: &Edge) -> Option<Node> {
    let mut routes = edge.names.iter().flat_map(|name| &name.routes);
    routes.find_map(backend::route_backend)
}

/// The Ingress of a name for the HTTPS port, or for the HTTP port: that of its routes, or the one that refuses the `denied` paths.
fn ingress(plan: &Plan, edge: &Edge, name: &ServedName, is_tls: bool, denied: &[String]) -> Node {
    let host = name.name.as_str();
    let below = name.includes_subdomains.then(|| format!("*.{host}"));
    let hosts = || std::iter::once(host).chain(below.as_deref());
    let refuses = !denied.is_empty();
    let ordered = acme::names_ordered_by(plan, name).filter(|_| is_tls && !refuses);
    let issuer = ordered.as_ref().map(|_| edge.component.as_str());
    let tls = map([("hosts", ordered.unwrap_or_else(|| seq(hosts())))])
        .with("secretName", certificate_secret_name(&name.certificate));
    let routes = name.routes.iter();
    let routes =
        routes.filter_map(|route| Some((route.path.as_str(), backend::route_backend(route)?)));
    let redirected = name.redirect.as_ref().and_then(|_| unused_backend(edge));
    let paths = routes.chain(redirected.map(|backend| ("/", backend)));
    let entry = |path: &str, kind: &str, backend: Node| {
        map([("path", path), ("pathType", kind)]).with("backend", backend)
    };
    let (paths, middlewares, suffix): (Vec<Node>, _, _) = if refuses {
        let paths = denied
            .iter()
            .filter_map(|path| Some(entry(path, "ImplementationSpecific", unused_backend(edge)?)));
        (paths.collect(), vec![denied::middleware()], ".denied")
    } else {
        let paths = paths.map(|(path, backend)| entry(path, "Prefix", backend));
        (
            paths.collect(),
            middleware::middlewares_for(plan, edge, name, is_tls),
            "",
        )
    };
    let rules = hosts().map(|host| {
        let paths = map([("paths", seq(paths.iter().cloned()))]);
        map([("host", Node::str(host))]).with("http", paths)
    });
    let spec = map([("ingressClassName", Node::str(CONTROLLER))])
        .with_some("tls", is_tls.then(|| seq([tls])))
        .with("rules", seq(rules));
    let middleware_refs: Vec<String> = middlewares
        .into_iter()
        .map(|(name, _)| middleware::reference(plan, &name))
        .collect();
    let (object, entry_point) = match is_tls {
        true => (host.to_owned(), "websecure"),
        false => (format!("{host}.plain"), "web"),
    };
    let annotations = map([
        (format!("{ANNOTATION_PREFIX}.entrypoints"), entry_point),
        (
            format!("{ANNOTATION_PREFIX}.middlewares"),
            &middleware_refs.join(","),
        ),
    ]);
    let options = is_tls.then(|| middleware::reference(plan, middleware::OPTIONS_NAME));
    let annotations = annotations
        .with_some(format!("{ANNOTATION_PREFIX}.tls"), is_tls.then_some("true"))
        .with_some(format!("{ANNOTATION_PREFIX}.tls.options"), options)
        .with_some(
            format!("{ANNOTATION_PREFIX}.priority"),
            refuses.then_some(denied::PRIORITY),
        )
        .with_some(
            format!("{ANNOTATION_PREFIX}.pathmatcher"),
            refuses.then_some(denied::PATH_MATCHER),
        )
        .with_some("cert-manager.io/issuer", issuer);
    let metadata = map([("name", object + suffix)])
        .with("namespace", namespace(plan.identity()))
        .with("annotations", annotations);
    object_head("networking.k8s.io/v1", "Ingress", metadata).with("spec", spec)
}

/// The hosts on which users reach the edge.
pub(super) fn hosts(plan: &Plan) -> BTreeSet<&HostName> {
    plan.edges.iter().flat_map(|edge| &edge.hosts).collect()
}

/// The folder on each server from which K3S applies every file automatically, and again when a file changes.
const AUTO_APPLY_FOLDER: &str = "var/lib/rancher/k3s/server/manifests";

/// The settings of the controller, by the path on each server; empty if the description has no edge for it.
pub(super) fn settings(plan: &Plan) -> Vec<(String, Vec<Node>)> {
    let Some(first) = plan.edges.first() else {
        return Vec::new();
    };
    let values = Node::block(chart_values(plan, first).to_yaml());
    let metadata = map([("name", CONTROLLER), ("namespace", CONTROLLER_NAMESPACE)]);
    let chart = object_head("helm.cattle.io/v1", "HelmChartConfig", metadata)
        .with("spec", map([("valuesContent", values)]));
    vec![(
        format!("{AUTO_APPLY_FOLDER}/{CONTROLLER}-config.yaml"),
        vec![chart],
    )]
}

/// The chart values that differ from the defaults. All edges of a checked plan have the ports and the proxies of the first.
fn chart_values(plan: &Plan, first: &Edge) -> Node {
    let drains = plan.edges.iter().map(|edge| edge.drain);
    let drain = drains.max().unwrap_or(first.drain);
    let names = plan.edges.iter().flat_map(|edge| &edge.names);
    let routes = names.flat_map(|name| &name.routes);
    let timeout = routes
        .map(|route| route.idle_timeout)
        .max()
        .unwrap_or(drain);
    let timeout = format_duration(timeout);
    let edge_hosts = hosts(plan).into_iter().map(HostName::as_str);
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let affinity = map([(required, host_selector(edge_hosts))]);
    let port = |port: Port| map([("exposedPort", port)]);
    let serving = ["websecure"]
        .into_iter()
        .chain(serves_plaintext(first).then_some("web"));
    let timeouts = serving.flat_map(|entry_point| {
        let transport = format!("--entryPoints.{entry_point}.transport");
        [
            // The limit for a whole request with its body. The default of one minute would cut off longer uploads.
            format!("{transport}.respondingTimeouts.readTimeout={timeout}"),
            format!(
                "{transport}.lifeCycle.graceTimeOut={}",
                format_duration(drain)
            ),
        ]
    });
    let arguments = timeouts.chain(trusted_proxy_args(&first.access));
    let grace = int(drain.as_millis().div_ceil(1000) + 5);
    let deployment = map([("kind", "DaemonSet")]).with("terminationGracePeriodSeconds", grace);
    let service = map([("externalTrafficPolicy", "Local")]);
    let ports = map([("web", port(first.http)), ("websecure", port(first.https))]);
    map([("deployment", deployment)])
        .with("affinity", map([("nodeAffinity", affinity)]))
        // `Local` avoids a second hop to another host, so that it sees the address of the client.
        .with("service", map([("spec", service)]))
        .with("ports", ports)
        .with("additionalArguments", seq(arguments))
}

/// The arguments by which both entry points trust the proxies in front.
fn trusted_proxy_args(access: &Access) -> Vec<String> {
    if access.proxies.is_empty() {
        return Vec::new();
    }
    let how = match access.proxy_protocol {
        true => "proxyProtocol",
        false => "forwardedHeaders",
    };
    let networks: Vec<String> = access.proxies.iter().map(ToString::to_string).collect();
    let networks = networks.join(",");
    let argument = |entry_point| format!("--entryPoints.{entry_point}.{how}.trustedIPs={networks}");
    ["web", "websecure"].map(argument).to_vec()
}

/// Finds what one controller cannot serve for all edges: a name that two of them have, or conflicting ports.
pub(super) fn check_shared_controller(plan: &Plan, report: &mut Report) {
    let target = K3s.name();
    let mut known: BTreeMap<&DomainName, (&Edge, &ServedName)> = BTreeMap::new();
    let edges = plan.edges.iter();
    for (edge, name) in edges.flat_map(|edge| edge.names.iter().map(move |name| (edge, name))) {
        let Some((first, named)) = known.insert(&name.name, (edge, name)) else {
            continue;
        };
        let served = |edge: &Edge| format!("served by `{}`", edge.component);
        report.push(
            SHARED_CONTROLLER_RULE.error(format!("two edges serve {} on `{target}`", name.name))
                .primary(named.origin.clone(), served(first))
                .primary(name.origin.clone(), served(edge))
                .note("on this target, a single edge serves all names")
                .help(
                    "describe the name once, with the routes of both, or keep one edge as a component with `cluster.keep(…)`",
                ),
        );
    }
    let Some(first) = plan.edges.first() else {
        return;
    };
    for edge in &plan.edges {
        check_access(first, edge, report);
    }
    let ports = |edge: &Edge| (edge.http, edge.https);
    let uses = |edge: &Edge| format!("uses ports {} and {}", edge.http, edge.https);
    let mut refuse = |what: &Name, origin: &Origin, at: String| {
        let edge = &first.component;
        let title = format!("`{edge}` and `{what}` have conflicting ports on `{target}`");
        report.push(
            SHARED_CONTROLLER_RULE
                .error(title)
                .primary(first.origin.clone(), uses(first))
                .primary(origin.clone(), at)
                .help("give all edges the same ports, and give other components different ports"),
        );
    };
    for other in &plan.edges {
        if ports(other) != ports(first) {
            refuse(&other.component, &other.origin, uses(other));
        }
    }
    for opening in &plan.ingress {
        let open = plan.workload(&opening.group).and_then(|workload| {
            let ports = &workload.members.first()?.ports;
            let port = ports.iter().find(|port| port.name == opening.port)?;
            Some((workload, port))
        });
        if let Some((workload, open)) = open
            && [first.http, first.https].contains(&open.port)
        {
            let at = format!("uses port {}", open.port);
            refuse(&workload.component, &open.origin, at);
        }
    }
}

/// Finds proxies and restrictions that the controller cannot give to an edge.
fn check_access(first: &Edge, edge: &Edge, report: &mut Report) {
    let (target, name, access) = (K3s.name(), &edge.component, &edge.access);
    if trusted_proxy_args(access) != trusted_proxy_args(&first.access) {
        report.push(
            SHARED_CONTROLLER_RULE
                .error(format!(
                    "`{}` and `{name}` are behind different proxies on `{target}`",
                    first.component
                ))
                .primary(first.origin.clone(), "one edge")
                .primary(edge.origin.clone(), "the other")
                .note("on this target, a single edge serves all names")
                .help("give both the same `.behind(…)` and `.proxy_protocol()`"),
        );
    }
    if access.proxy_protocol && !access.open_to.is_empty() {
        report.push(
            SHARED_CONTROLLER_RULE.error(format!(
                "`{target}` cannot restrict who connects to `{name}` with the PROXY protocol"
            ))
            .primary(
                edge.origin.clone(),
                "has `.open_to(…)` and `.proxy_protocol()`",
            )
            .note("the ingress controller sees only the address that the proxy reports")
            .help(
                "remove `.open_to(…)`, and admit only the load balancer in the provider's firewall",
            ),
        );
    }
}

/// Finds redirects and sticky routes that an Ingress cannot express.
fn check_expressible(edge: &Edge, report: &mut Report) {
    let target = K3s.name();
    let keep = format!(
        "keep `{}` as a component with `cluster.keep(…)`",
        edge.component
    );
    for name in &edge.names {
        if name.redirect.is_some() && unused_backend(edge).is_none() {
            report.push(
                DESTINATION_RULE
                    .error(format!(
                        "`{target}` cannot serve an edge that only redirects"
                    ))
                    .primary(name.origin.clone(), "an Ingress needs a backend")
                    .help(format!("add this name to an edge with routes, or {keep}")),
            );
        }
        for route in name.routes.iter().filter(|route| route.sticky) {
            if matches!(&route.to, Destination::Group { port, .. } if port == Route::GRPC) {
                report.push(
                    DESTINATION_RULE
                        .error(format!("gRPC routes cannot be sticky on `{target}`"))
                        .primary(
                            route.origin.clone(),
                            "would need a cookie, which gRPC clients do not keep",
                        )
                        .help(format!("remove `.sticky()`, or {keep}")),
                );
            }
        }
    }
}

/// Finds routes whose destination an Ingress cannot name.
pub(super) fn check_destinations(plan: &Plan, report: &mut Report) {
    let target = K3s.name();
    for edge in &plan.edges {
        check_expressible(edge, report);
    }
    for name in plan.edges.iter().flat_map(|edge| &edge.names) {
        for route in &name.routes {
            let (why, help) = match &route.to {
                Destination::Group { group, port } if has_port(plan, group, port) => continue,
                Destination::Group { group, port } => (
                    format!("`{group}` has no port `{port}`"),
                    "route them to a port that exists",
                ),
                Destination::External(remote) => (
                    format!("{remote} is outside the cluster"),
                    "route them to a component of the cluster that forwards them",
                ),
                Destination::Unrouted(component) => (
                    format!("`{component}` does not answer them on this target"),
                    "route them to a component that exists on this target",
                ),
            };
            let requests = format!("{}{}", name.name, route.path);
            let title = format!("requests for {requests} have no destination on `{target}`");
            let finding = DESTINATION_RULE
                .error(title)
                .primary(route.origin.clone(), why);
            report.push(finding.help(help));
        }
    }
}

fn has_port(plan: &Plan, group: &Name, port: &PortName) -> bool {
    let workload = plan.workload(group);
    let first = workload.and_then(|workload| workload.members.first());
    first.is_some_and(|member| member.port(port).is_some())
}

/// Refuses options that the controller lacks, and warns of routes for assets, because the controller does not ask another pod after a 404.
pub(super) fn check_options_and_assets(plan: &Plan, report: &mut Report) {
    for edge in &plan.edges {
        denied::check(&DESTINATION_RULE, plan, edge, report);
        if edge.access.trusts_headers() {
            let component = &edge.component;
            report.push(
                DESTINATION_RULE.warning(format!("visitors can forge the beginning of `X-Forwarded-For` on `{}`", K3s.name()))
                    .primary(edge.origin.clone(), "the ingress controller keeps the whole list of `.behind(…)`")
                    .help(format!(
                        "keep `{component}` as a component with `cluster.keep(…)`; or read the list from the right, and accept this warning"
                    )),
            );
        }
        let names = edge.names.iter();
        let details = names.filter_map(|name| plan.served_details.get(&name.name));
        for (option, origin) in details
            .clone()
            .flat_map(|details| &details.proxy_only_settings)
        {
            report.push(
                DESTINATION_RULE
                    .error(format!("`{}` does not support `.{option}`", K3s.name()))
                    .primary(origin.clone(), "the ingress controller would ignore it")
                    .help(format!(
                        "keep `{}` as a component with `cluster.keep(…)`",
                        edge.component
                    )),
            );
        }
        for origin in details.flat_map(|details| &details.assets) {
            report.push(
                DESTINATION_RULE
                    .warning(format!(
                        "assets can get a 404 during a release on `{}`",
                        K3s.name()
                    ))
                    .primary(
                        origin.clone(),
                        "the ingress controller asks only one instance",
                    )
                    .help(format!(
                        "keep `{}` as a component with `cluster.keep(…)`",
                        edge.component
                    )),
            );
        }
    }
}
