//! What all HTTP balancers share.
//!
//! Its checks take the routes of a balancer, and their findings have the codes of that balancer's rules.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use crate::component::{EndpointRef, Lowering, Need, ResolvedEndpoint, Rule, View};
use crate::literal::{Duration, Name};
use crate::model::Setting;
use crate::plan::KernelSetting;
use crate::product::common::http::route::Route;
use crate::report::{Origin, Report};

/// The path at which each instance reports its own health.
pub(in crate::product) const HEALTH_PATH: &str = "/healthz";

/// Seconds between two readiness checks of a server, by a balancer that makes them.
pub(in crate::product) const CHECK_INTERVAL: u64 = 5;

/// The readiness path of a service, if a proxy runs on several hosts and each uses only the instances on its own.
pub(in crate::product) fn local_readiness<'a>(
    lowering: &Lowering<'a>,
    proxy: &Name,
    service: &EndpointRef,
) -> Option<&'a str> {
    let ResolvedEndpoint::Colocated { group, port } = lowering.resolve_endpoint(proxy, service)?
    else {
        return None;
    };
    lowering
        .readiness(group, port)
        .filter(|_| lowering.members(proxy).len() > 1)
}

/// Every endpoint that a route leads to, with the place of the first such route.
pub(in crate::product) fn destinations<'r>(
    routes: impl Iterator<Item = &'r Route>,
) -> BTreeMap<&'r EndpointRef, &'r Origin> {
    let mut destinations = BTreeMap::new();
    for route in routes {
        destinations.entry(&route.to).or_insert(&route.origin);
    }
    destinations
}

/// `/api` for a route `/api/`, which takes that path too, unless one of these routes has it.
pub(in crate::product) fn bare_path<'r, 'o>(
    route: &'r Route,
    mut routes: impl Iterator<Item = &'o Route>,
) -> Option<&'r str> {
    let bare = route.path.as_str().strip_suffix('/')?;
    let is_free = !routes.any(|other| other.is_prefix() && other.path.as_str() == bare);
    (route.is_prefix() && is_free && !bare.is_empty() && !route.is_grpc()).then_some(bare)
}

/// Whether an instance of a balancer sends the requests for an endpoint to another host.
pub(in crate::product) fn crosses_hosts(
    lowering: &Lowering<'_>,
    balancer: &Name,
    endpoint: &EndpointRef,
) -> bool {
    lowering.entry(endpoint).is_some_and(|(group, _)| {
        let mut servers = lowering.members(group).iter();
        servers.any(|server| {
            let mut instances = lowering.members(balancer).iter();
            instances.any(|instance| instance.host != server.host)
        })
    })
}

/// Ends a connection 25 s after it sent something to a lost host. Keepalive does not cover that.
pub(in crate::product) fn retransmission_limit() -> KernelSetting {
    KernelSetting {
        key: "net.ipv4.tcp_retries2",
        value: "6".to_owned(),
        why: "A request that the edge sends to a lost host fails after 25 s instead of 15 minutes. This applies to all TCP connections of this host.",
    }
}

/// The endpoints to which a sticky route leads.
pub(in crate::product) fn sticky_endpoints<'r>(
    routes: impl Iterator<Item = &'r Route>,
) -> BTreeSet<EndpointRef> {
    let sticky = routes.filter(|route| route.sticky);
    sticky.map(|route| route.to.clone()).collect()
}

/// What a balancer needs to serve its routes.
pub(in crate::product) fn needs<'r>(
    balancer: &Name,
    routes: impl Iterator<Item = &'r Route>,
) -> Vec<Need> {
    let destinations = destinations(routes).into_iter();
    let needs = destinations.map(|(endpoint, origin)| Need {
        group: balancer.clone(),
        endpoint: endpoint.clone(),
        origin: origin.clone(),
    });
    needs.collect()
}

/// A time in the format of Nginx and Caddy.
pub(in crate::product) fn format_duration(duration: Duration) -> String {
    let millis = duration.as_millis();
    if millis.is_multiple_of(1000) {
        format!("{}s", millis / 1000)
    } else {
        format!("{millis}ms")
    }
}

/// Lets programs without root listen on ports from this one on.
pub(in crate::product) fn allow_low_ports(lowest: u16) -> KernelSetting {
    KernelSetting {
        key: "net.ipv4.ip_unprivileged_port_start",
        value: lowest.to_string(),
        why: "Lets the web ports be bound without root and without a capability.",
    }
}

/// A route of a balancer.
pub(in crate::product) struct BalancerRoute<'v> {
    pub(in crate::product) route: &'v Route,
    /// All routes that compete for the same requests, including this one.
    pub(in crate::product) competitors: Vec<&'v Route>,
    /// The name and path of its requests: `ai.lurus.cn/v1/`.
    pub(in crate::product) requests: String,
    pub(in crate::product) balancer: &'v Name,
    /// How long the balancer waits, and where that was set.
    pub(in crate::product) idle_timeout: Setting<Duration>,
}

/// The `explain` text of [`check_http_protocol`].
pub(in crate::product) const HTTP_PROTOCOL_HELP: &str = r#"A route forwards HTTP requests, so its endpoint must speak HTTP. A database answers the first line of a request with an error
of its own protocol, and users see `502 Bad Gateway`.

Name an endpoint whose protocol is `http`, such as the port `http` of a service, or a port named `grpc` for gRPC. Other
rules check that the endpoint exists (L0401) and runs on a host (L0203). They report the line of the route."#;

/// Finds routes to endpoints that do not speak HTTP.
pub(in crate::product) fn check_http_protocol<'v>(
    view: &View<'_>,
    rule: &Rule,
    routes: impl Iterator<Item = BalancerRoute<'v>>,
    report: &mut Report,
) {
    let declared = view.by_name();
    for BalancerRoute {
        route, requests, ..
    } in routes
    {
        // Another rule reports endpoints that do not exist.
        let endpoint = declared
            .get(&route.to.component)
            .and_then(|declaration| declaration.endpoint(&route.to.endpoint));
        let Some(endpoint) =
            endpoint.filter(|endpoint| endpoint.protocol != "http" && !route.is_grpc())
        else {
            continue;
        };
        report.push(
            rule.error(format!(
                "a route leads to `{}` of `{}`, which speaks {} instead of HTTP",
                route.to.endpoint, route.to.component, endpoint.protocol
            ))
            .primary(
                route.origin.clone(),
                format!("this route sends requests for {requests} there"),
            )
            .help("name an endpoint that speaks HTTP; for gRPC, name the port `grpc`"),
        );
    }
}

/// Finds two routes for one path. `path` returns the text that the balancer compares, `named` the text for findings.
pub(in crate::product) fn check_unique_paths<'v>(
    rule: &Rule,
    routes: impl Iterator<Item = &'v Route>,
    path: impl Fn(&Route) -> String,
    named: impl Fn(&Route) -> String,
    report: &mut Report,
) {
    let mut paths: BTreeMap<String, &Route> = BTreeMap::new();
    for route in routes {
        let first = match paths.entry(path(route)) {
            Entry::Occupied(first) => *first.get(),
            Entry::Vacant(free) => {
                free.insert(route);
                continue;
            }
        };
        report.push(
            rule.error(format!("{} has two routes", named(route)))
                .primary(first.origin.clone(), format!("to `{}`", first.to.component))
                .primary(route.origin.clone(), format!("to `{}`", route.to.component))
                .help("remove one of them, or give it another path"),
        );
    }
}

/// Finds routes whose balancer gives up before the service behind it does.
pub(in crate::product) fn check_idle_timeout<'v>(
    view: &View<'_>,
    rule: &Rule,
    routes: impl Iterator<Item = BalancerRoute<'v>>,
    report: &mut Report,
) {
    let declared = view.by_name();
    for forwarded in routes {
        let BalancerRoute {
            route,
            competitors,
            requests,
            balancer,
            idle_timeout: waits,
        } = forwarded;
        let (waits, origin) = waits.into_parts();
        let wanted = declared.get(&route.to.component).and_then(|declaration| {
            let endpoint = declaration.endpoint(&route.to.endpoint)?;
            route.max_response_time(endpoint, competitors.iter().copied())
        });
        let Some(longest) = wanted.filter(|wanted| waits < wanted.value) else {
            continue;
        };
        let wanted = longest.value;
        let backend = &route.to.component;
        report.push(
            rule.error(format!(
                "`{balancer}` gives up after {waits}, but `{backend}` may take {wanted}"
            ))
            .primary(
                origin,
                format!("requests for {requests} wait at most {waits}"),
            )
            .secondary(
                longest.origin.clone(),
                format!("`{backend}` may take {wanted}"),
            )
            .help(format!(
                "write `.timeout(\"{wanted}\")` on the route, or lower the timeout of `{backend}`"
            )),
        );
    }
}

/// Finds a balancer that stops before the requests that run have ended.
pub(in crate::product) fn check_drain_timeout<'v>(
    view: &View<'_>,
    rule: &Rule,
    drain: Option<&Setting<Duration>>,
    routes: impl Iterator<Item = BalancerRoute<'v>>,
    report: &mut Report,
) {
    let declared = view.by_name();
    // Other findings say what 0 means.
    let Some(drain) = drain.filter(|set| set.value.as_millis() > 0) else {
        return;
    };
    let slow = routes.filter_map(|forwarded| {
        let to = &forwarded.route.to;
        let endpoint = declared.get(&to.component)?.endpoint(&to.endpoint)?;
        let competitors = forwarded.competitors.iter().copied();
        let response_time = forwarded.route.max_response_time(endpoint, competitors)?;
        (response_time.value > drain.value).then_some((
            response_time,
            &to.component,
            forwarded.balancer,
        ))
    });
    let Some((response_time, backend, balancer)) =
        slow.max_by_key(|(response_time, ..)| response_time.value)
    else {
        return;
    };
    let (longest, drain_time) = (response_time.value, drain.value);
    report.push(
        rule.warning(format!("stopping `{balancer}` cuts off long requests"))
            .primary(
                drain.origin.clone(),
                format!("the drain ends after {drain_time}"),
            )
            .secondary(
                response_time.origin.clone(),
                format!("`{backend}` may take {longest}"),
            )
            .help(format!(
                "leave `.drain` out, or write `.drain(\"{longest}\")`"
            )),
    );
}
