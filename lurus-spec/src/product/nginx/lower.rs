//! The Nginx workloads: instances with their configuration file, and an exporter for each.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::component::{EndpointRef, Lowering, is_at_least_version};
use crate::literal::{Cidr, Duration, Size};
use crate::localization::Words;
use crate::plan::ambiguous_paths::{self, RejectedRequests};
use crate::plan::{
    Body, ClientAccess, ConfigDir, ConfigFile, Content, Cost, DeniedPath, Health, KernelSetting,
    Resources, Stop, Symbol, Text, Workload, checked,
};
use crate::product::common::http::balancer::{
    HEALTH_PATH, allow_low_ports, destinations, format_duration,
};
use crate::product::nginx::access::Proxies;
use crate::product::nginx::certificates::{folder, provided_files};
use crate::product::nginx::directives::inheritance::Block;
use crate::product::nginx::draining::is_checked_through;
use crate::product::nginx::location::{self, asset_upstream, upstream, upstream_of};
use crate::product::nginx::parsed;
use crate::product::nginx::policy::Policy;
use crate::product::nginx::routes::Routes;
use crate::product::nginx::{
    EXPORTER_MEMORY, HTTP, HTTPS, METRICS, Nginx, Route, STATUS, VirtualHost, acme, bare_path,
    headers, path_variants, patterns,
};
use crate::template;
use crate::yaml::{Node, map, seq};

/// The data for `nginx.conf.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    pub(super) bind: String,
    /// The member's own address, and the floating addresses.
    pub(super) addresses: Vec<String>,
    pub(super) public: PublicListeners,
    pub(super) proxies: Proxies,
    /// The certificate and key of the first name, for proxies that ask for no name.
    pub(super) default_certificate: String,
    pub(super) default_key: String,
    /// `address:port` of each ACME client; empty without ACME.
    pub(super) acme: Vec<String>,
    pub(super) underscores: bool,
    /// Its path. Empty if it is off.
    pub(super) access_log: String,
    pub(super) logs_errors_only: bool,
    /// The directives that turn on TCP keepalive towards the services.
    pub(super) keepalive: Vec<&'static str>,
    /// Further statements of the `http` block that a directive may replace.
    pub(super) defaults: Vec<&'static str>,
    pub(super) dot_segments: String,
    pub(super) http_port: String,
    pub(super) https_port: String,
    /// The port in the URL to which plain HTTP is redirected, such as `:8443`. Empty for port 443.
    pub(super) redirect_port: String,
    pub(super) status_port: String,
    pub(super) connections: u32,
    pub(super) workers: u32,
    /// The folder for buffered bodies.
    pub(super) buffers: &'static str,
    pub(super) buffers_requests: bool,
    pub(super) response_buffer: String,
    pub(super) compresses: bool,
    /// Whether a text of the author needs the variable that stands for `$`.
    pub(super) has_texts: bool,
    pub(super) directives: Vec<String>,
    pub(super) drain: String,
    /// Whether the program can keep idle client connections open for a moment after a reload.
    pub(super) keeps_connections: bool,
    pub(super) max_body: String,
    pub(super) tries: u32,
    /// Addresses that may read the statistics.
    pub(super) scrapers: Vec<String>,
    pub(super) upstreams: Vec<Upstream>,
    pub(super) choices: Vec<UpstreamMap>,
    pub(super) hosts: Vec<Host>,
}

/// Further `listen` lines for the public address, each with the line break before it. Empty on hosts without one.
#[derive(Debug, Default, Serialize)]
pub(super) struct PublicListeners {
    default_http: String,
    default_https: String,
    http: String,
    https: String,
}

/// The servers behind an endpoint.
#[derive(Debug, Default, Serialize)]
pub(super) struct Upstream {
    pub(super) name: String,
    pub(super) sticky: bool,
    /// Whether Nginx counts the failures of its servers. A proxy answers a failed request with 502, and closes the connection only if it
    /// reaches no instance. Each is also a backup, so that the last one is never out.
    pub(super) are_proxies: bool,
    /// The shared memory for the state of its servers, in KiB.
    pub(super) zone: usize,
    pub(super) servers: Vec<Server>,
}

/// A server of an upstream.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Server {
    /// `address:port`.
    address: String,
    /// The names by which `nginx.sh` ejects and drains it; empty if it is not a member.
    comment: String,
}

/// The choice of an upstream for an endpoint that forwards requests to several services.
#[derive(Debug, Default, Serialize)]
pub(super) struct UpstreamMap {
    /// The upstream for all other paths.
    pub(super) endpoint: String,
    /// The variable that holds the chosen upstream.
    pub(super) variable: String,
    /// Paths and their upstreams, the longest path first.
    pub(super) paths: Vec<UpstreamMapEntry>,
}

/// The upstream for paths that begin with a pattern.
#[derive(Debug, Default, Serialize)]
pub(super) struct UpstreamMapEntry {
    pub(super) pattern: String,
    pub(super) upstream: String,
}

/// A domain name that Nginx serves.
#[derive(Debug, Default, Serialize)]
pub(super) struct Host {
    pub(super) name: String,
    pub(super) certificate: String,
    pub(super) key: String,
    pub(super) routes: Vec<Location>,
    /// Regular expressions for the paths that it refuses.
    pub(super) denied: Vec<String>,
    pub(super) misspelled: Vec<RejectedRequests>,
    /// Whether some paths have no `location`, so that Nginx would look for a file.
    pub(super) has_unrouted_paths: bool,
    /// The user of basic authentication. Empty if it asks for none.
    pub(super) login: String,
    pub(super) maintenance_headers: Vec<String>,
    /// The parts of its maintenance page. Empty while it serves.
    pub(super) maintenance: Vec<String>,
    pub(super) directives: Vec<String>,
    /// The host and port to which every request is redirected. Empty if it has routes.
    pub(super) redirect: String,
}

/// A route of a domain name.
#[derive(Debug, Default, Serialize)]
pub(super) struct Location {
    /// Its prefix, or `~` and a regular expression in quotes.
    pub(super) paths: String,
    /// Its prefix without the final slash, if it takes that too.
    pub(super) bare: Option<String>,
    /// The bare paths that may arrive with a slash added. The service gets them as they came.
    pub(super) restored: Vec<String>,
    /// The pattern of the requests that it refuses. Empty if there are none.
    pub(super) refused: String,
    pub(super) upstream: String,
    pub(super) timeout: String,
    pub(super) streaming: bool,
    pub(super) unbuffered: bool,
    pub(super) grpc: bool,
    pub(super) assets: bool,
    pub(super) directives: Vec<String>,
}

/// The command that loads a changed `nginx.conf`. Nginx keeps the old configuration if the new one is invalid.
const RELOAD_CONFIGURATION: &str = "sh /etc/nginx/nginx.sh reload";
/// The command that loads changed certificates.
const RELOAD_CERTIFICATES: &str = "nginx -s reload";
/// The first release with `keepalive_min_timeout` and `ssl_certificate_cache`.
const KEEPALIVE_MIN_TIMEOUT_SINCE: [u64; 3] = [1, 27, 4];
/// The user of the program in the image, which is not root.
const USER: &str = "101:101";
/// Only root may listen on ports below this one, unless a kernel setting allows it.
const FIRST_UNPRIVILEGED_PORT: u16 = 1024;

pub(super) fn lower(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &nginx.meta;
    let name = &meta.name.value;
    let config = template::render(
        "nginx.conf",
        include_str!("nginx.conf.hbs"),
        &configuration(nginx, lowering),
    );
    let (log, limit) = (nginx.access_log_path(), nginx.access_log_limit().bytes());
    let mut files = vec![
        ("nginx.conf", config),
        ("nginx.sh", include_str!("nginx.sh").to_owned()),
        ("watch.sh", include_str!("watch.sh").to_owned()),
        ("logs.sh", include_str!("logs.sh").to_owned()),
        ("access-log.tsv", format!("{log}\t{limit}\n")),
    ];
    let checks = super::draining::readiness_checks(nginx, lowering);
    if !checks.is_empty() {
        files.extend([
            ("eject.sh", include_str!("eject.sh").to_owned()),
            ("checks.tsv", checks),
        ]);
    }
    let files = files.into_iter().map(|(name, text)| {
        ConfigFile::new(
            name,
            Body::Lines(text.into()),
            Cost::Reload(RELOAD_CONFIGURATION.to_owned()),
        )
    });
    let provided = nginx
        .all_certificates()
        .map(|set| provided_files(set, Cost::Reload(RELOAD_CERTIFICATES.to_owned())));
    let logins = nginx.logins().into_iter().map(|(user, secret)| {
        let variable = format!("BASIC_AUTH_{}", user.as_str().to_ascii_uppercase());
        (checked(&variable), Symbol::Secret(secret.name).into())
    });
    let drain = nginx.drain_or_default().value;
    let mut workloads = vec![Workload {
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/nginx/nginx.sh", "start"]
            .map(Text::from)
            .to_vec(),
        config: vec![ConfigDir {
            mount: checked("/etc/nginx"),
            files: files.collect(),
        }],
        env: logins
            .chain(super::tokens::variables(nginx, lowering))
            .collect(),
        provided_files: provided.collect(),
        config_test: Some(["nginx", "-t"].map(str::to_owned).to_vec()),
        draining: super::draining::draining(nginx, lowering),
        health: Some(Health::http(STATUS, HEALTH_PATH, Duration::secs(10))),
        stop: Stop {
            // SIGTERM would interrupt running requests.
            signal: Some("SIGQUIT"),
            grace: Duration::millis(drain.as_millis() + 5000),
            needed: drain,
        },
        scratch: vec![checked("/tmp")],
        scratch_size: Some(nginx.body_buffer_size()),
        kernel: kernel_settings(nginx, lowering),
        published: vec![HTTP.into(), HTTPS.into()],
        ..lowering.workload(
            meta,
            name,
            Words::new(
                "Nginx at the edge: terminates TLS and sends requests to the services",
                "Nginx 边缘代理：终结 TLS，并将请求转发给各服务",
            ),
            Resources {
                // Workers open further files besides their connections.
                open_files: nginx.connections_or_default().value.saturating_add(1024),
                ..Resources::of(meta, nginx.instance_memory())
            },
        )
    }];
    super::serving::describe(nginx, lowering, &mut workloads[0]);
    if lowering.site.monitored {
        workloads.push(exporter(nginx, lowering));
    }
    workloads.extend(acme::workload(nginx, lowering));
    workloads
}

fn exporter(nginx: &Nginx, lowering: &Lowering<'_>) -> Workload {
    let meta = &nginx.meta;
    let instance = Symbol::Beside(meta.name.value.clone(), STATUS.into());
    let (bind, port) = (Symbol::OwnBind, Symbol::OwnPort(METRICS.into()));
    Workload {
        command: vec![
            format!("--nginx.scrape-uri=http://{instance}/stub_status").into(),
            format!("--web.listen-address={bind}:{port}").into(),
        ],
        unprivileged_user: Some((101, 101)),
        ..lowering.workload(
            meta,
            &meta.derive("exporter"),
            Words::new("Nginx metrics exporter", "Nginx 指标"),
            Resources::memory(EXPORTER_MEMORY, meta.name.origin.clone()),
        )
    }
}

/// Requests that clients can send through every instance: one for each streaming route, and one for each other route that
/// includes the readiness path of its service.
pub(super) fn client_access(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let hosts = nginx.virtual_hosts.iter().map(|host| &host.value);
    let hosts = hosts.filter(|host| host.logins().next().is_none() && host.maintenance.is_none());
    let routes = hosts.flat_map(|host| {
        let routes = host.prefix_routes().filter(|route| !route.is_grpc());
        routes.filter_map(|route| {
            let backend = lowering.answering_endpoint(&route.to, route.path.as_str())?;
            let (group, port) = lowering.entry(backend)?;
            let path = match route.streaming {
                true => route.path.to_string(),
                false => lowering
                    .readiness(group, port)
                    .filter(|path| path.starts_with(route.path.as_str()))?
                    .to_owned(),
            };
            let request = map([
                ("host", host.name.to_string()),
                ("path", path),
                ("to", group.to_string()),
            ]);
            Some(request.with_some("streaming", route.streaming.then_some(true)))
        })
    });
    let routes: Vec<Node> = routes.collect();
    if routes.is_empty() || Proxies::of(nginx, lowering).protocol {
        return Vec::new();
    }
    let certificates = nginx.all_certificates().map(|set| set.value.name.as_str());
    let mut contract =
        lowering.client_access(&nginx.meta, "https", &nginx.meta.name.value, &HTTPS.into());
    contract.entry = contract
        .entry
        .with("certificates", seq(certificates))
        .with("routes", seq(routes));
    vec![contract]
}

/// The kernel settings that Nginx needs because it does not run as root: it listens on ports below 1024, and on floating
/// addresses that may be on another host at the moment.
fn kernel_settings(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<KernelSetting> {
    let ports = [
        nginx.http_port_or_default().value.get(),
        nginx.https_port_or_default().value.get(),
    ];
    let lowest = ports
        .into_iter()
        .filter(|port| *port < FIRST_UNPRIVILEGED_PORT)
        .min();
    let has_floating_ip = !lowering
        .floating_addresses(&nginx.meta.name.value)
        .is_empty();
    let low_ports = lowest.map(allow_low_ports);
    let absent = has_floating_ip.then(|| KernelSetting {
        key: "net.ipv4.ip_nonlocal_bind",
        value: "1".to_owned(),
        why: "Lets a program bind to a virtual IP address that is currently on another host.",
    });
    low_ports.into_iter().chain(absent).collect()
}

fn configuration(nginx: &Nginx, lowering: &Lowering<'_>) -> Configuration {
    let name = &nginx.meta.name.value;
    let port = |port: &'static str| Symbol::OwnPort(port.into()).token();
    let floating = lowering.floating_addresses(name);
    let bind = Symbol::OwnBind.token();
    let https = nginx.https_port_or_default().value.get();
    let proxies = Proxies::of(nginx, lowering);
    let mut generated = headers::edge_headers(&proxies);
    generated.extend(headers::strip_untrusted(nginx, &proxies, "proxy"));
    generated.push(format!(
        "limit_conn clients {};",
        nginx.max_client_requests()
    ));
    let http = Block::default().nested_block(nginx, &generated, &nginx.directives, &[]);
    let choices = destinations(nginx.routes()).into_keys();
    let choices = choices.filter_map(|endpoint| upstream_map(endpoint, lowering));
    let hosts = nginx.virtual_hosts.iter();
    let hosts = hosts.map(|host| virtual_host(nginx, &host.value, &http, lowering));
    let hosts: Vec<Host> = hosts.collect();
    let first = hosts.first().expect("a checked Nginx serves a name");
    Configuration {
        access_log: match nginx.access_log_limit().bytes() {
            0 => String::new(),
            _ => nginx.access_log_path(),
        },
        logs_errors_only: nginx.log_errors_only.is_some(),
        keepalive: keepalive(nginx),
        defaults: default_directives(nginx),
        dot_segments: ambiguous_paths::dot_segment_pattern(),
        proxies,
        default_certificate: first.certificate.clone(),
        default_key: first.key.clone(),
        acme: acme::addresses(nginx, lowering),
        underscores: nginx.underscores_in_headers.is_some(),
        addresses: std::iter::once(bind.clone())
            .chain(floating.iter().map(ToString::to_string))
            .collect(),
        bind,
        public: public_listeners(nginx, lowering),
        http_port: port(HTTP),
        https_port: port(HTTPS),
        redirect_port: match https {
            443 => String::new(),
            other => format!(":{other}"),
        },
        status_port: port(STATUS),
        connections: nginx.connections_or_default().value,
        workers: nginx.worker_count(&lowering.site),
        buffers: nginx.buffer_folder(),
        buffers_requests: nginx.buffers_requests(),
        response_buffer: format_size(nginx.response_buffer()),
        compresses: nginx.compress.is_some(),
        has_texts: nginx
            .virtual_hosts
            .iter()
            .any(|host| !host.value.headers.is_empty() || host.value.maintenance.is_some()),
        directives: http.lines,
        choices: choices.collect(),
        keeps_connections: is_at_least_version(
            &lowering.image(&nginx.meta),
            &KEEPALIVE_MIN_TIMEOUT_SINCE,
        ),
        drain: format_duration(nginx.drain_or_default().value),
        max_body: format_size(nginx.max_body_size().0),
        tries: nginx.tries_or_default().value,
        scrapers: scrapers(nginx, lowering),
        upstreams: upstreams(nginx, lowering),
        hosts,
    }
}

/// Nginx refuses a directive that the author has in the same block.
fn keepalive(nginx: &Nginx) -> Vec<&'static str> {
    let statements = parsed::statements(&nginx.directives);
    let grpc = nginx.routes().any(Route::is_grpc);
    let mut names = vec!["proxy_socket_keepalive"];
    names.extend(grpc.then_some("grpc_socket_keepalive"));
    names.retain(|name| statements.iter().all(|statement| statement.name() != *name));
    names
}

fn default_directives(nginx: &Nginx) -> Vec<&'static str> {
    let statements = parsed::statements(&nginx.directives);
    let mut lines = vec![
        // Nginx's own key has the upstream's name, which sites share.
        "proxy_cache_key $scheme$host$host_port$request_uri;",
        "proxy_headers_hash_bucket_size 128;",
        "proxy_headers_hash_max_size 4096;",
    ];
    lines.retain(|line| {
        statements
            .iter()
            .all(|one| line.split(' ').next() != Some(one.name()))
    });
    lines
}

fn upstreams(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<Upstream> {
    let mut all = Vec::new();
    for endpoint in destinations(nginx.routes()).into_keys() {
        // A client has to reach the same proxy before that can pick the same instance on its host.
        let sticky_downstream = lowering.declaration(&endpoint.component);
        let sticky_downstream = sticky_downstream.map(|proxy| proxy.edge_options.sticky.clone());
        let sticky_downstream = sticky_downstream.unwrap_or_default();
        let is_sticky = |route: &Route| route.sticky && route.to == *endpoint;
        let sticky = !sticky_downstream.is_empty() || nginx.routes().any(is_sticky);
        let onward_services = forwarded_services(endpoint, lowering);
        let first = lowering
            .endpoint(endpoint)
            .and_then(|found| found.forwarded_routes.first());
        let only = first
            .filter(|_| onward_services.is_empty())
            .map(|onward_route| &onward_route.to);
        let mut parts = vec![(upstream(endpoint), sticky, only)];
        for service in onward_services {
            parts.push((
                upstream_of(endpoint, service),
                sticky_downstream.contains(service),
                Some(service),
            ));
        }
        for (name, sticky, service) in parts {
            let service = service.filter(|service| is_checked_through(endpoint, service, lowering));
            let servers = upstream_servers(endpoint, lowering, |member| match service {
                Some(service) => format!("{member}:{} {member}", service.component),
                None => member.to_owned(),
            });
            // A hash allows no backup.
            let are_proxies = first.is_some() && !sticky && servers.len() > 1;
            all.push(Upstream {
                name,
                sticky,
                are_proxies,
                zone: zone_size(servers.len() * if are_proxies { 2 } else { 1 }),
                servers,
            });
        }
    }
    for endpoint in destinations(nginx.routes().filter(|route| route.assets)).into_keys() {
        // They are never drained: the last old instance has the only assets for the pages that it has just sent.
        let servers = upstream_servers(endpoint, lowering, |member| format!("{member} -"));
        all.push(Upstream {
            name: asset_upstream(endpoint),
            zone: zone_size(servers.len()),
            servers,
            ..Upstream::default()
        });
    }
    all
}

/// The size of an upstream's zone in KiB. Nginx does not start unless all servers fit, and each takes more than 1 KiB.
fn zone_size(servers: usize) -> usize {
    (32 + 2 * servers).next_power_of_two()
}

/// The addresses that may read the statistics. Every instance lists the exporters of all, so a long list is joined into ranges.
fn scrapers(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<String> {
    const MAX_SCRAPER_ADDRESSES: usize = 16;
    let mut sources = lowering.sources(&nginx.meta.name.value, STATUS);
    if sources.len() > MAX_SCRAPER_ADDRESSES {
        sources = Cidr::aggregated(sources);
    }
    sources.iter().map(ToString::to_string).collect()
}

fn public_listeners(nginx: &Nginx, lowering: &Lowering<'_>) -> PublicListeners {
    if !lowering.has_public_address(&nginx.meta) {
        return PublicListeners::default();
    }
    let http = nginx.http_port_or_default().value;
    let https = nginx.https_port_or_default().value;
    let listen = |port, flags: &str| {
        Symbol::IfPublic("\n        listen ".to_owned(), format!(":{port}{flags};")).token()
    };
    let default = match Proxies::of(nginx, lowering).protocol {
        true => " default_server proxy_protocol",
        false => " default_server",
    };
    PublicListeners {
        default_http: listen(http, default),
        default_https: listen(https, &format!(" ssl{default}")),
        http: listen(http, ""),
        https: listen(https, " ssl"),
    }
}

fn upstream_servers(
    endpoint: &EndpointRef,
    lowering: &Lowering<'_>,
    names: impl Fn(&str) -> String,
) -> Vec<Server> {
    let members = lowering.entry(endpoint).into_iter();
    let mut members = members.flat_map(|(group, _)| lowering.members(group));
    let servers = lowering
        .stable_addresses(endpoint)
        .into_iter()
        .map(|address| {
            let comment = members
                .next()
                .map(|member| format!(" # {}", names(member.name.as_str())));
            Server {
                address,
                comment: comment.unwrap_or_default(),
            }
        });
    servers.collect()
}

/// The services to which an endpoint forwards requests. Empty if it forwards all of them to one service.
fn forwarded_services<'a>(
    endpoint: &EndpointRef,
    lowering: &Lowering<'a>,
) -> BTreeSet<&'a EndpointRef> {
    let onward_routes = lowering
        .endpoint(endpoint)
        .map(|found| &found.forwarded_routes);
    let services: BTreeSet<&EndpointRef> = onward_routes
        .into_iter()
        .flatten()
        .map(|onward_route| &onward_route.to)
        .collect();
    match services.len() {
        1 => BTreeSet::new(),
        _ => services,
    }
}

/// How the upstream of an endpoint is chosen for a request. `None` if the endpoint has only one.
fn upstream_map(endpoint: &EndpointRef, lowering: &Lowering<'_>) -> Option<UpstreamMap> {
    if forwarded_services(endpoint, lowering).is_empty() {
        return None;
    }
    let mut onward_routes: Vec<_> = lowering
        .endpoint(endpoint)?
        .forwarded_routes
        .iter()
        .collect();
    onward_routes.sort_by_key(|onward_route| std::cmp::Reverse(onward_route.path.len()));
    let pattern = |path: &str| {
        let bare = path.strip_suffix('/').filter(|bare| !bare.is_empty());
        let pattern = match bare.filter(|bare| {
            onward_routes
                .iter()
                .all(|onward_route| onward_route.path != *bare)
        }) {
            Some(bare) => format!("{bare}(?:/|$)"),
            None => path.to_owned(),
        };
        // The dot is the only character of a path with a special meaning in a regular expression.
        pattern.replace('.', r"\.")
    };
    let chosen = onward_routes.iter().map(|onward_route| UpstreamMapEntry {
        pattern: pattern(&onward_route.path),
        upstream: upstream_of(endpoint, &onward_route.to),
    });
    Some(UpstreamMap {
        endpoint: upstream(endpoint),
        variable: map_variable(endpoint),
        paths: chosen.collect(),
    })
}

/// The variable of a [`UpstreamMap`]. No built-in variable of Nginx begins with `to_`.
fn map_variable(endpoint: &EndpointRef) -> String {
    let endpoint = format!("to_{}_{}", endpoint.component, endpoint.endpoint);
    endpoint.replace('-', "_")
}

fn virtual_host(nginx: &Nginx, host: &VirtualHost, http: &Block, lowering: &Lowering<'_>) -> Host {
    let certificate = nginx
        .certificate_for(host)
        .expect("a checked name has a certificate");
    let folder = folder(certificate);
    let [chain, key] = match acme::issued_certificates(nginx, &lowering.site)
        .iter()
        .any(|set| set.value.name == certificate.name)
    {
        true => ["$served"; 2],
        false => [Content::CHAIN, Content::KEY],
    };
    let proxies = Proxies::of(nginx, lowering);
    let denied = lowering.denied_paths(&host.site());
    let routes = Routes::of(nginx, host);
    let server = http.nested_block(
        nginx,
        &headers::host_headers(nginx, host),
        &host.directives,
        &denied,
    );
    let directives = |route: &Route, guards: &[String], policy: &Policy| {
        let mut generated = headers::route_statements(host, route, guards, policy);
        if route.is_grpc() {
            generated.extend(headers::grpc_headers(&proxies));
            generated.extend(headers::strip_untrusted(nginx, &proxies, "grpc"));
        }
        let generated = super::tokens::with_token_header(generated, route, policy, lowering);
        server
            .nested_block(nginx, &generated, &route.directives, &denied)
            .lines
    };
    let bare = |route: &Route| bare_path::for_route(host, route).map(str::to_owned);
    let location = |route: &Route, paths, directives| Location {
        paths,
        directives,
        bare: bare(route),
        restored: Vec::from_iter(bare(route)),
        refused: String::new(),
        upstream: match upstream_map(&route.to, lowering) {
            _ if route.assets => asset_upstream(&route.to),
            Some(choice) => format!("${}", choice.variable),
            None => upstream(&route.to),
        },
        timeout: format_duration(nginx.idle_timeout(route).value),
        streaming: route.streaming,
        unbuffered: route.unbuffered,
        grpc: route.is_grpc(),
        assets: route.assets,
    };
    let locations = |route: &Route| {
        let Some(pattern) = &route.pattern else {
            let prefix = routes.get(route);
            let lines = directives(route, &prefix.generated, &prefix.policy);
            return vec![location(route, route.path.to_string(), lines)];
        };
        let matched = host.prefix_routes().filter(|other| {
            let mut prefixes = pattern.prefixes.iter();
            prefixes.any(|prefix| other.path.as_str().starts_with(prefix))
        });
        let restored = Vec::from_iter(matched.filter_map(&bare));
        let blocks = patterns::location_blocks(nginx, &routes, route, pattern, |overlap| {
            directives(route, &overlap.guards, &overlap.policy)
        });
        let each = blocks.into_iter().map(|(paths, lines)| Location {
            restored: restored.clone(),
            refused: ambiguous_paths::double_slash_pattern(),
            ..location(route, paths, lines)
        });
        each.collect()
    };
    // The port that the client used leads only to this Nginx.
    let redirect = host
        .redirect
        .as_ref()
        .map(|to| match nginx.host_for(&to.value) {
            Some(_) => format!("{}$host_port", to.value),
            None => to.value.to_string(),
        });
    Host {
        denied: DeniedPath::patterns(&denied),
        misspelled: path_variants::rejected_requests(&routes, &denied),
        has_unrouted_paths: host.redirect.is_none() && !location::has_root(host),
        login: host
            .login
            .as_ref()
            .map_or_default(|set| set.value.to_string()),
        maintenance_headers: server
            .nested_block(nginx, &headers::maintenance_headers(), &[], &[])
            .lines,
        maintenance: host
            .maintenance
            .as_ref()
            .map_or_default(|set| set.value.parts()),
        directives: server.lines.clone(),
        redirect: redirect.unwrap_or_default(),
        name: host
            .names()
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(" "),
        certificate: format!("{folder}/{chain}"),
        key: format!("{folder}/{key}"),
        routes: host.routes.iter().flat_map(locations).collect(),
    }
}

/// A size in the format of Nginx: whole mebibytes, or bytes.
fn format_size(size: Size) -> String {
    const MIB: u64 = 1 << 20;
    if size.bytes().is_multiple_of(MIB) {
        format!("{}m", size.bytes() / MIB)
    } else {
        size.bytes().to_string()
    }
}
