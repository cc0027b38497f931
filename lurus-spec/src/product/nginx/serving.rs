//! The sites of an edge, and how to tell that the servers behind them answer.

use crate::component::Lowering;
use crate::plan::{Body, ClientProbe, ConfigFile, Cost, Text, WorkloadDetails, checked};
use crate::product::balancer::destinations;
use crate::product::nginx::access::Proxies;
use crate::product::nginx::sizes::ON_DISK;
use crate::product::nginx::{HTTPS, Nginx, draining};

pub(super) fn describe(nginx: &Nginx, lowering: &Lowering<'_>, details: &mut WorkloadDetails) {
    details.summary = Some(draining::summary());
    details.derived = nginx.derived(&lowering.site);
    if nginx.buffer_on_disk.is_some() {
        details.container.disk_scratch = Some(checked(ON_DISK));
    }
    // Behind round-robin DNS, a new container refuses requests.
    let former = Body::Lines(include_str!("nginx-0.3.0.sh").into());
    details.former_files = vec![ConfigFile::new("nginx.sh", former, Cost::Restart)];
    details.needs_proxy_protocol = nginx.access_options().access().proxy_protocol;
    let sites = nginx.virtual_hosts.iter();
    details.sites = sites
        .map(|host| (host.value.name.to_string(), HTTPS.into()))
        .collect();
    let endpoints = destinations(nginx.routes()).into_keys();
    for (group, port) in endpoints.filter_map(|endpoint| lowering.entry(endpoint)) {
        for server in lowering.peers(group, port) {
            if let Some(check) = draining::check(lowering, group, port, &server.name) {
                details.serving.insert(server.name, check);
            } else {
                let port = server.port.to_string();
                let connects = ["nc", "-w", "4", &server.address, &port, "-e", "true"];
                let connects = connects.map(Text::literal).into();
                details.serving.entry(server.name).or_insert(connects);
            }
        }
    }
}

/// Each host of an instance requests each site from it, and from the virtual IP. Any answer below 500 will do.
pub(super) fn probes(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    // Certificates have alerts of their own.
    const REQUEST: &str = r#"status=$(curl -sSkg -m 6 --noproxy "*" -o /dev/null -w "%{http_code}" "$@"); echo "status $status"; case $status in [1-4]*) ;; *) exit 1 ;; esac"#;
    let (name, port) = (&nginx.meta.name.value, nginx.https_port_or_default().value);
    let preamble = Proxies::of(nginx, lowering)
        .protocol
        .then_some("--haproxy-protocol");
    // The firewall would keep the other hosts from the virtual IP.
    let floating = Some(lowering.floating(name)).filter(|_| nginx.meta.open_to.is_empty());
    let mut probes = Vec::new();
    let hosts = nginx.virtual_hosts.iter().map(|set| &set.value);
    for host in hosts.filter(|host| host.maintenance.is_none()) {
        let routes = host.routes.iter().filter(|route| !route.is_grpc());
        let Some(route) = routes.min_by_key(|route| route.path.as_str().len()) else {
            continue;
        };
        let ready = lowering
            .entry(&route.to)
            .and_then(|(group, port)| lowering.readiness(group, port));
        let denied = lowering.denied_paths(&host.site());
        let ready = ready.filter(|path| denied.is_empty() && path.starts_with(route.path.as_str()));
        let url = format!(
            "https://{}{}",
            host.name,
            ready.unwrap_or(route.path.as_str())
        );
        for member in lowering.members(name) {
            let through = floating
                .iter()
                .flatten()
                .map(|ip| (*ip, format!(" through {ip}")));
            for (address, through) in [(member.address, String::new())].into_iter().chain(through) {
                let words = [
                    "sh",
                    "-c",
                    REQUEST,
                    "sh",
                    "--connect-to",
                    &format!("::{address}:{port}"),
                    &url,
                ];
                probes.push(ClientProbe {
                    component: name.clone(),
                    what: format!("a request to {}{through}", host.name),
                    member: member.clone(),
                    is_on_host: true,
                    command: words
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
