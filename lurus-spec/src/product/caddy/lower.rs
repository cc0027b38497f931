//! Instances that share one configuration file; each proxies to the services on its own host.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::component::{Lowering, ResolvedEndpoint, is_at_least_version};
use crate::literal::{DomainName, Duration, Size};
use crate::localization::Words;
use crate::plan::ambiguous_paths::{self, RejectedRequests};
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, DeniedPath, Health, PlatformService, Resources, Stop,
    Symbol, Text, Volume, Workload, WorkloadInternals, checked,
};
use crate::product::caddy::requests::{self, StrippedHeaders};
use crate::product::caddy::{
    CHECK_INTERVAL, CONNECT_TIMEOUT_SECS, Caddy, FAIL_DURATION, HTTP, METRICS, PUBLIC_PORTS,
    READINESS_TIMEOUT_SECS,
};
use crate::product::common::http::balancer::{
    self, HEALTH_PATH, allow_low_ports, format_duration, local_readiness,
};
use crate::product::nginx::Route;
use crate::template;

/// The values of `Caddyfile.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    /// The socket for commands.
    pub(super) admin: &'static str,
    pub(super) bind: String,
    /// The blocks that have the routes.
    pub(super) sites: Vec<Site>,
    /// Whether it serves domain names itself; otherwise an edge in front terminates TLS.
    pub(super) domains: bool,
    /// The ports for everyone, which only matter with domain names.
    pub(super) open_http: String,
    pub(super) open_https: String,
    pub(super) metrics_port: String,
    pub(super) healthy: &'static str,
    pub(super) drain: String,
    /// Whether the program can keep WebSockets open for a while after its file has changed.
    pub(super) closes_later: bool,
    /// The largest body of a request, in bytes.
    pub(super) max_body: u64,
    /// In seconds, like the next three.
    pub(super) asked_every: u64,
    pub(super) answers_within: u64,
    pub(super) connects_within: u64,
    pub(super) left_out: u64,
    /// Networks from which the edge connects, joined by spaces; empty if no edge routes to this Caddy.
    pub(super) edge: String,
    /// Networks of the trusted proxies in front of its domain names, joined by spaces; empty if there are none.
    pub(super) proxies: String,
    pub(super) proxy_protocol: bool,
    /// The name whose certificate a proxy gets that asks for no name.
    pub(super) default_name: String,
    pub(super) redirects: Vec<Redirection>,
    /// A regular expression for the paths that it refuses; empty if there are none.
    pub(super) denied: String,
    pub(super) dot_segments: String,
    pub(super) misspelled: Vec<RejectedRequests>,
    /// The longest path first.
    pub(super) routes: Vec<Handler>,
    /// Whether the edge checks the service of any route through it.
    pub(super) is_checked_through: bool,
    pub(super) snippets: Vec<Snippet>,
    pub(super) access_log: String,
    /// The size at which that is rotated. One older file is kept.
    pub(super) rolled_at: &'static str,
    pub(super) logs_errors_only: bool,
}

/// A snippet that takes a number of servers as its arguments.
#[derive(Debug, Default, Serialize)]
pub(super) struct Snippet {
    count: usize,
    servers: String,
}

/// A site block.
#[derive(Debug, Default, Serialize)]
pub(super) struct Site {
    /// The addresses that it answers for, joined by commas.
    addresses: String,
    /// The IP addresses that it listens on, joined by spaces.
    bind: String,
    /// Whether trusted proxies connect to it.
    proxied: bool,
    /// The load balancing policy of its sticky routes.
    sticky_policy: &'static str,
    pub(super) claims: StrippedHeaders,
}

/// A site block that only redirects.
#[derive(Debug, Default, Serialize)]
pub(super) struct Redirection {
    addresses: String,
    bind: String,
    to: String,
}

/// A route.
#[derive(Debug, Default, Serialize)]
pub(super) struct Handler {
    /// Its path with a `*`, or the name of a matcher for `paths`.
    pub(super) matcher: String,
    /// Empty if `matcher` is a path.
    pub(super) paths: String,
    /// `address:port` of each server, joined by spaces.
    pub(super) servers: String,
    /// How many these are.
    pub(super) count: usize,
    pub(super) is_checked_through: bool,
    /// Whether the edge checks it, and this host has no other instance to choose.
    pub(super) is_only_server: bool,
    pub(super) leaves_host: bool,
    pub(super) counts_failures: bool,
    /// The errors after which a request goes to any server, as an expression; empty if only the edge can do better.
    pub(super) unsent: &'static str,
    /// How often it then tries another server after a failed connection.
    pub(super) retries: usize,
    /// The path of the server's readiness check; empty if it has none.
    pub(super) health: String,
    /// The headers of that check, each as its name and value.
    pub(super) health_headers: Vec<String>,
    pub(super) timeout: String,
    pub(super) streaming: bool,
    pub(super) sticky: bool,
    pub(super) grpc: bool,
}

/// The directory of the program's copy. It exists in the image, and every user may write to it.
const RUN_DIR: &str = "/tmp";
/// The socket for commands.
const ADMIN_SOCKET: &str = "/tmp/admin.sock";
/// The directory for certificates. It exists in the image, and every user may write to it, so a new volume there is like that, too.
const DATA_DIR: &str = "/var/tmp";
/// Loads a changed file. An invalid file changes nothing.
const RELOAD_COMMAND: &str =
    "/tmp/caddy-copy reload --config /etc/caddy/Caddyfile --adapter caddyfile --force";
/// The first release that gets `stream_close_delay`. Caddy has it since 2.7, but some images with the tag 2.7 contain an older
/// program, which would not start with it.
const CLOSE_DELAY_SINCE: [u64; 2] = [2, 8];
/// The first release that is known to keep the body of a request when it cannot connect (caddyserver/caddy#7546).
const RETRIES_BODIES_SINCE: [u64; 3] = [2, 11, 4];
/// An arbitrary unprivileged user: the image has only root.
const USER: &str = "1000:1000";

/// Open files of an instance: two connections, to the edge and to a server, for each of a few thousand requests. An instance does
/// not start if this is above the limit of the container engine, and limits of 20,000 and less were seen.
const OPEN_FILES: u32 = 16_384;

pub(super) fn lower(caddy: &Caddy, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &caddy.meta;
    let config = template::render(
        "Caddyfile",
        include_str!("Caddyfile.hbs"),
        &configuration(caddy, lowering),
    );
    let file =
        |name: &'static str, body: Text, cost| ConfigFile::new(name, Body::Lines(body), cost);
    let drain = caddy.drain_or_default().value;
    let is_open = !caddy.domains.is_empty();
    let volume = is_open.then(|| Volume {
        name: "certificates",
        mount: checked(DATA_DIR),
        size: Size::mib(64),
    });
    // A reload closes Nginx's idle connections, which fails a POST that is just being sent.
    // COMPAT(0.6.0): with another script, the upgrade drains and restarts these instances instead.
    let mut start = include_str!("start.sh").to_owned();
    if is_behind_nginx(caddy, lowering) && meta.hosts().len() > 1 {
        start += "# Nginx drains this instance before it restarts, so that no request fails.\n";
    }
    let [_, (https, _)] = PUBLIC_PORTS;
    let names = || caddy.domains.iter().map(|name| name.value.to_string());
    let sites = names().map(|name| (name, https.into())).collect();
    let routes = caddy.routes().filter(|route| !route.is_grpc());
    let site_paths = routes
        .min_by_key(|route| route.path.as_str().len())
        .map(|route| names().map(|name| (name, route.path.to_string())).collect())
        .unwrap_or_default();
    let is_balancer = caddy
        .routes()
        .any(|route| crosses_hosts(caddy, route, lowering));
    vec![Workload {
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/caddy/start.sh"].map(Text::from).to_vec(),
        // Caddy stores its last configuration and its certificates there. The configuration is not read.
        env: BTreeMap::from([
            (checked("XDG_CONFIG_HOME"), RUN_DIR.into()),
            (
                checked("XDG_DATA_HOME"),
                if is_open { DATA_DIR } else { RUN_DIR }.into(),
            ),
        ]),
        volumes: volume.into_iter().collect(),
        kernel: is_open.then(|| allow_low_ports(80)).into_iter().collect(),
        published: PUBLIC_PORTS
            .iter()
            .filter(|_| is_open)
            .map(|(name, _)| (*name).into())
            .collect(),
        config: vec![ConfigDir {
            mount: checked("/etc/caddy"),
            files: vec![
                file(
                    "Caddyfile",
                    config.into(),
                    Cost::Reload(RELOAD_COMMAND.to_owned()),
                ),
                file("start.sh", start.into(), Cost::Restart),
            ],
        }],
        health: Some(Health::http(METRICS, HEALTH_PATH, Duration::secs(10))),
        stop: Stop {
            signal: None,
            grace: Duration::millis(drain.as_millis() + 5000),
            needed: drain,
        },
        scratch_programs: vec![checked(RUN_DIR)],
        // Only the start script writes there. The rest of the memory is for requests.
        scratch_size: Some(Size::of_bytes(caddy.instance_memory().bytes() / 4 * 3)),
        sites,
        site_paths,
        needs_proxy_protocol: caddy.access().proxy_protocol,
        internal: WorkloadInternals {
            access_log: Some(access_log(caddy)),
            host_kernel: Vec::from_iter(is_balancer.then(balancer::retransmission_limit)),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            meta,
            &meta.name.value,
            Words::new(
                "Caddy, the reverse proxy for the services on its host",
                "Caddy，位于本机服务之前的反向代理",
            ),
            Resources {
                open_files: OPEN_FILES,
                ..Resources::of(meta, caddy.instance_memory())
            },
        )
    }]
}

pub(super) fn access_log(caddy: &Caddy) -> String {
    let folder = if caddy.domains.is_empty() {
        RUN_DIR
    } else {
        DATA_DIR
    };
    format!("{folder}/caddy-access.log")
}

fn is_behind_nginx(caddy: &Caddy, lowering: &Lowering<'_>) -> bool {
    lowering
        .declarations()
        .filter(|(_, other)| other.edge.is_some())
        .flat_map(|(_, edge)| &edge.needs)
        .any(|need| need.endpoint.component == caddy.meta.name.value)
}

fn snippet(count: usize, is_recent: bool) -> Snippet {
    let servers = (0..count).map(|at| match is_recent {
        true => format!("tcp/{{args[{at}]}}"),
        false => format!("tcp/{{args.{at}}}"),
    });
    Snippet {
        count,
        servers: Vec::from_iter(servers).join(" "),
    }
}

fn configuration(caddy: &Caddy, lowering: &Lowering<'_>) -> Configuration {
    let name = &caddy.meta.name.value;
    let port = |port: &'static str| Symbol::OwnPort(port.into()).token();
    let edge = lowering.client_sources(name, HTTP);
    let edge: Vec<String> = edge.iter().map(ToString::to_string).collect();
    let mut routes: Vec<&Route> = caddy.routes().collect();
    routes.sort_by_key(|route| std::cmp::Reverse(route.path.as_str().len()));
    let access = caddy.access();
    let proxies = caddy.access_options().networks();
    let redirects = caddy.redirects.iter().map(|set| Redirection {
        addresses: site_addresses(caddy, &set.value.from),
        bind: public_bind(caddy, lowering),
        to: set.value.to.value.to_string(),
    });
    let default_name = caddy.domains.first().map(|set| set.value.to_string());
    let denied = lowering.denied_paths(&caddy.site(caddy.domains.first()));
    let routes = handlers(caddy, &routes, &denied, lowering);
    let counts: BTreeSet<usize> = routes.iter().map(|route| route.count).collect();
    let is_recent = is_at_least_version(&lowering.image(&caddy.meta), &CLOSE_DELAY_SINCE);
    Configuration {
        is_checked_through: routes.iter().any(|route| route.is_checked_through),
        snippets: counts
            .into_iter()
            .map(|count| snippet(count, is_recent))
            .collect(),
        access_log: access_log(caddy),
        rolled_at: if caddy.domains.is_empty() {
            "4MiB"
        } else {
            "24MiB"
        },
        logs_errors_only: caddy.log_errors_only.is_some(),
        proxies: proxies.join(" "),
        proxy_protocol: access.proxy_protocol,
        default_name: default_name.unwrap_or_default(),
        redirects: redirects.collect(),
        denied: DeniedPath::pattern(&denied),
        dot_segments: ambiguous_paths::dot_segment_pattern(),
        misspelled: requests::rejected_requests(caddy, &denied),
        admin: ADMIN_SOCKET,
        bind: Symbol::OwnBind.token(),
        sites: sites(caddy, &edge.join(" "), lowering),
        domains: !caddy.domains.is_empty(),
        open_http: port(PUBLIC_PORTS[0].0),
        open_https: port(PUBLIC_PORTS[1].0),
        metrics_port: port(METRICS),
        healthy: HEALTH_PATH,
        drain: format_duration(caddy.drain_or_default().value),
        closes_later: is_recent,
        max_body: caddy.max_body_or_default().value.bytes(),
        asked_every: CHECK_INTERVAL,
        answers_within: READINESS_TIMEOUT_SECS,
        connects_within: CONNECT_TIMEOUT_SECS,
        left_out: FAIL_DURATION,
        edge: edge.join(" "),
        routes,
    }
}

fn sites(caddy: &Caddy, edge: &str, lowering: &Lowering<'_>) -> Vec<Site> {
    let has_edge = !edge.is_empty();
    let inner = Site {
        addresses: format!("http://:{}", Symbol::OwnPort(HTTP.into())),
        bind: Symbol::OwnBind.token(),
        proxied: false,
        sticky_policy: if has_edge {
            "header X-Real-IP"
        } else {
            "ip_hash"
        },
        claims: StrippedHeaders::behind_edge(edge.to_owned()),
    };
    if caddy.domains.is_empty() {
        return vec![inner];
    }
    let domains = caddy.domains.iter();
    let domains: Vec<String> = domains
        .map(|set| site_addresses(caddy, &set.value))
        .collect();
    let proxied = !caddy.proxies.is_empty();
    let outer = Site {
        addresses: domains.join(", "),
        bind: public_bind(caddy, lowering),
        proxied,
        sticky_policy: if proxied { "client_ip_hash" } else { "ip_hash" },
        claims: match proxied {
            true => StrippedHeaders::behind_proxies(caddy),
            false => StrippedHeaders::behind_edge(edge.to_owned()),
        },
    };
    // `bind` applies to a whole block, and the port for the cluster's own requests must stay private.
    if proxied || outer.bind != inner.bind || caddy.routes().any(|route| route.sticky) {
        return vec![inner, outer];
    }
    let addresses = format!("{}, {}", inner.addresses, outer.addresses);
    vec![Site { addresses, ..inner }]
}

/// The site addresses of a domain name. Caddy's automatic redirect to HTTPS knows no proxies, so behind them the site has the
/// HTTP port too.
fn site_addresses(caddy: &Caddy, name: &DomainName) -> String {
    match caddy.proxies.is_empty() {
        true => format!("https://{name}"),
        false => format!("http://{name}, https://{name}"),
    }
}

/// The IP addresses on which domain names are served.
fn public_bind(caddy: &Caddy, lowering: &Lowering<'_>) -> String {
    let public = Symbol::IfPublic(" ".to_owned(), String::new());
    match lowering.has_public_address(&caddy.meta) {
        true => format!("{}{public}", Symbol::OwnBind),
        false => Symbol::OwnBind.token(),
    }
}

fn handlers(
    caddy: &Caddy,
    routes: &[&Route],
    denied: &[DeniedPath],
    lowering: &Lowering<'_>,
) -> Vec<Handler> {
    let bare = |route| {
        balancer::bare_path(route, caddy.routes())
            .filter(|_| !denied.iter().any(|path| path.matches(route.path.as_str())))
    };
    let has_bare_paths = routes.iter().any(|route| bare(route).is_some());
    let handlers = routes.iter().enumerate().map(|(at, route)| {
        let mut handler = handler(caddy, route, lowering);
        // Caddy moves matchers of one path before those of two, so all get two.
        if has_bare_paths {
            let second = bare(route).unwrap_or(route.path.as_str());
            handler.paths = format!("{} {second}", handler.matcher);
            handler.matcher = format!("@route-{}", at + 1);
        }
        handler
    });
    handlers.collect()
}

/// Whether the requests of a route go to other hosts.
pub(super) fn crosses_hosts(caddy: &Caddy, route: &Route, lowering: &Lowering<'_>) -> bool {
    let name = &caddy.meta.name.value;
    !matches!(
        lowering.resolve_endpoint(name, &route.to),
        Some(ResolvedEndpoint::Colocated { .. })
    ) && balancer::crosses_hosts(lowering, name, &route.to)
}

fn handler(caddy: &Caddy, route: &Route, lowering: &Lowering<'_>) -> Handler {
    let name = &caddy.meta.name.value;
    let reached = lowering.resolve_endpoint(name, &route.to);
    let is_local = matches!(reached, Some(ResolvedEndpoint::Colocated { .. }));
    let (servers, count) = match reached {
        Some(ResolvedEndpoint::Colocated { group, port }) => {
            let mut by_host: BTreeMap<_, usize> = BTreeMap::new();
            for member in lowering.members(group) {
                *by_host.entry(&member.host).or_default() += 1;
            }
            // A platform that routes requests has one address for all of them.
            let count = by_host
                .into_values()
                .min()
                .filter(|_| !lowering.site.platform_provides(PlatformService::Edge));
            (
                Symbol::EachBeside(group.clone(), port.clone()).token(),
                count.unwrap_or(1),
            )
        }
        Some(ResolvedEndpoint::Members(peers)) => {
            let peers: Vec<String> = peers.iter().map(ToString::to_string).collect();
            (peers.join(" "), peers.len())
        }
        Some(ResolvedEndpoint::Role { address, port }) => (format!("{address}:{port}"), 1),
        Some(ResolvedEndpoint::External(remote)) => (remote.to_string(), 1),
        None => unreachable!("a checked route leads to something"),
    };
    let health = lowering
        .entry(&route.to)
        .and_then(|(group, port)| lowering.readiness(group, port));
    let headers = lowering.probe_headers(&route.to.component).into_iter();
    let is_behind_nginx = is_behind_nginx(caddy, lowering);
    let is_checked_through =
        is_behind_nginx && local_readiness(lowering, name, &route.to).is_some();
    // Only a closed connection tells the edge to try another host, and a second failure here would be a response.
    let edge_retries = is_behind_nginx && is_local && lowering.members(name).len() > 1;
    let can_retry =
        count > 1 && is_at_least_version(&lowering.image(&caddy.meta), &RETRIES_BODIES_SINCE);
    let unsent = if is_checked_through && count > 1 {
        // The edge's check, which has no X-Forwarded-For, has to fail.
        r#"{err.status_code} == 503 && ({header.X-Readiness-Check} != "1" || {header.X-Forwarded-For} != "")"#
    } else if is_checked_through || edge_retries {
        ""
    } else if can_retry {
        r#"{err.status_code} == 503 || {err.message}.startsWith("dial ")"#
    } else {
        "{err.status_code} == 503"
    };
    let avoids_dead_servers = edge_retries || (can_retry && (health.is_some() || is_local));
    Handler {
        count,
        is_checked_through,
        is_only_server: is_checked_through && count == 1,
        leaves_host: crosses_hosts(caddy, route, lowering),
        counts_failures: count > 1 && !avoids_dead_servers,
        unsent,
        // Concurrent requests share the turns, so one request may get the same server again.
        retries: if can_retry { 10 } else { 0 },
        health_headers: headers
            .map(|(name, value)| format!("{name} {value}"))
            .collect(),
        matcher: format!("{}*", route.path),
        paths: String::new(),
        servers,
        health: health.unwrap_or_default().to_owned(),
        timeout: format_duration(caddy.idle_timeout(route).value),
        streaming: route.streaming,
        sticky: balancer::sticky_endpoints(caddy.routes()).contains(&route.to),
        grpc: route.is_grpc(),
    }
}
