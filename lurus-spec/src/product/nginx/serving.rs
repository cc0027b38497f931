//! The sites of an edge, and how to tell that the servers behind them answer.

use crate::component::Lowering;
use crate::plan::{Body, ClientProbe, ConfigFile, Cost, KernelSetting, Text, Workload, checked};
use crate::product::common::http::balancer::{crosses_hosts, destinations, retransmission_limit};
use crate::product::nginx::access::Proxies;
use crate::product::nginx::parsed;
use crate::product::nginx::policy::{PASSWORD_DIR, Policy};
use crate::product::nginx::routes::Routes;
use crate::product::nginx::sizes::DISK_BUFFER_DIR;
use crate::product::nginx::{HTTPS, Nginx, Route, VirtualHost, draining};

pub(super) fn describe(nginx: &Nginx, lowering: &Lowering<'_>, edge: &mut Workload) {
    edge.status = Some(draining::ejected_summary_command());
    edge.internal.access_log = Some(nginx.access_log_path());
    let mut endpoints = destinations(nginx.routes()).into_keys();
    if endpoints.any(|to| crosses_hosts(lowering, &nginx.meta.name.value, to)) {
        edge.internal.host_kernel = Vec::from(keepalive_timers());
        edge.internal.host_kernel.push(retransmission_limit());
    }
    edge.internal.derived_values = nginx.derived_values(&lowering.site);
    if nginx.buffers_on_disk() {
        edge.container.disk_scratch = Some(checked(DISK_BUFFER_DIR));
    }
    // Behind round-robin DNS, a new container refuses requests.
    let previous = Body::Lines(crate::migrations::NGINX_SCRIPT.into());
    edge.internal.legacy_files = vec![ConfigFile::new("nginx.sh", previous, Cost::Restart)];
    edge.needs_proxy_protocol = nginx.access_options().access().proxy_protocol;
    let sites = nginx.virtual_hosts.iter();
    edge.sites = sites
        .map(|host| (host.value.name.to_string(), HTTPS.into()))
        .collect();
    for host in nginx.virtual_hosts.iter().map(|set| &set.value) {
        let path = match host.redirect.is_some() || host.site().route("/").is_some() {
            true => Some("/"),
            false => probe_path(nginx, host, lowering).map(|(path, _)| path),
        };
        let entry = path.map(|path| (host.name.to_string(), path.to_owned()));
        edge.site_paths.extend(entry);
    }
    let endpoints = destinations(nginx.routes()).into_keys();
    for (group, port) in endpoints.filter_map(|endpoint| lowering.entry(endpoint)) {
        for server in lowering.peers(group, port) {
            if let Some(check) = draining::readiness_command(lowering, group, port, &server.name) {
                edge.serving_checks.insert(server.name, check);
            } else {
                let port = server.port.to_string();
                let connects = ["nc", "-w", "4", &server.address, &port, "-e", "true"];
                let connects = connects.map(Text::literal).into();
                edge.serving_checks.entry(server.name).or_insert(connects);
            }
        }
    }
}

/// Nginx has no timers of its own for its connections to servers.
fn keepalive_timers() -> [KernelSetting; 3] {
    [
        ("net.ipv4.tcp_keepalive_intvl", "5", "The seconds between two TCP keepalive probes."),
        ("net.ipv4.tcp_keepalive_probes", "3", "How many of them may go unanswered."),
        (
            "net.ipv4.tcp_keepalive_time",
            "10",
            "With these three timers, Nginx ends a stream from a lost host after 25 s. They apply to all programs of this host that use keepalive.",
        ),
    ]
    .map(|(key, value, why)| KernelSetting { key, value: value.to_owned(), why })
}

/// The route through which a site is probed.
fn probe_route(host: &VirtualHost) -> Option<&Route> {
    let routes = host.routes.iter().filter(|route| !route.is_grpc());
    routes.min_by_key(|route| (!route.is_prefix(), route.path.as_str().len()))
}

/// The path with which a site is probed, and a regular expression for the statuses that pass.
fn probe_path<'a>(
    nginx: &Nginx,
    host: &'a VirtualHost,
    lowering: &Lowering<'a>,
) -> Option<(&'a str, &'static str)> {
    /// With these, the edge may refuse the probe, or send it elsewhere.
    const INTERFERING_DIRECTIVES: [&str; 7] = [
        "auth_basic",
        "auth_request",
        "deny",
        "internal",
        "return",
        "rewrite",
        "ssl_verify_client",
    ];
    const BELOW_500: &str = "[1-4]..";
    let route = probe_route(host)?;
    let (site, root) = (host.site(), route.path.as_str());
    let denied = lowering.denied_paths(&site);
    let ready = lowering
        .answering_endpoint(&route.to, root)
        .and_then(|service| {
            let (group, port) = lowering.entry(service)?;
            let path = lowering.readiness(group, port)?;
            let reaches_service = site.route(path)?.path == root
                && lowering.answering_endpoint(&route.to, path) == Some(service)
                && !denied.iter().any(|denied| denied.matches(path));
            reaches_service.then_some((path, group))
        });
    let Some((path, group)) = ready else {
        return Some((root, BELOW_500));
    };
    let applicable = parsed::applicable_statements(nginx, host, route);
    let checked_name = lowering.probe_headers(group).remove("Host");
    let statuses = if applicable
        .iter()
        .any(|one| INTERFERING_DIRECTIVES.contains(&one.name()))
    {
        BELOW_500
    } else if checked_name.is_some_and(|name| name != host.name.as_str()) {
        // A service may have that path under one of its names only.
        "[23]..|404|429"
    } else {
        "[23]..|429"
    };
    Some((path, statuses))
}

/// Each host of an instance requests each site from it, and from the virtual IP.
pub(super) fn probes(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let request = draining::join_script_lines(include_str!("request.sh"));
    let (name, port) = (&nginx.meta.name.value, nginx.https_port_or_default().value);
    let preamble = Proxies::of(nginx, lowering)
        .protocol
        .then_some("--haproxy-protocol");
    // The firewall would keep the other hosts from the virtual IP.
    let floating = nginx
        .meta
        .open_to
        .is_empty()
        .then(|| lowering.floating_addresses(name));
    let mut probes = Vec::new();
    let hosts = nginx.virtual_hosts.iter().map(|set| &set.value);
    for host in hosts.filter(|host| host.maintenance.is_none()) {
        let Some((path, statuses)) = probe_path(nginx, host, lowering) else {
            continue;
        };
        let url = format!("https://{}{path}", host.name);
        let policy =
            probe_route(host).and_then(|route| Routes::of(nginx, host).policies(route).pop());
        let password = policy.as_ref().and_then(Policy::required_password_file);
        let user = password.and_then(|file| file.strip_prefix(PASSWORD_DIR));
        let user = user.unwrap_or_default();
        for member in lowering.members(name) {
            let through = floating
                .iter()
                .flatten()
                .map(|ip| (*ip, format!(" through {ip}")));
            for (address, through) in [(member.address, String::new())].into_iter().chain(through) {
                let args = [
                    "sh",
                    "-c",
                    &request,
                    "sh",
                    statuses,
                    user,
                    "--connect-to",
                    &format!("::{address}:{port}"),
                    &url,
                ];
                probes.push(ClientProbe {
                    component: name.clone(),
                    description: format!("a request to {}{through}", host.name),
                    member: member.clone(),
                    // The container has the password.
                    is_on_host: user.is_empty(),
                    command: args
                        .into_iter()
                        .chain(preamble)
                        .map(Text::literal)
                        .collect(),
                });
            }
        }
    }
    probes
}
