//! Taking servers out of the upstreams while they, or what they depend on, are replaced.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{EndpointRef, Lowering, Need, ProxyChoice, ResolvedEndpoint};
use crate::literal::{Duration, Name};
use crate::localization::Words;
use crate::plan::{Draining, DriftCheck, PortName, Symbol, Text};
use crate::product::common::http::balancer::{CHECK_INTERVAL, destinations, local_readiness};
use crate::product::nginx::Nginx;

/// The copy that `nginx.sh` makes of itself at start. COMPAT(0.2.0): an instance may have none, and is then not drained.
const SCRIPT: &str = "/tmp/nginx.sh";

/// `None` if no upstream has a server to spare.
pub(super) fn draining(nginx: &Nginx, lowering: &Lowering<'_>) -> Option<Draining> {
    let endpoints = destinations(nginx.routes()).into_keys();
    let groups = endpoints.filter_map(|endpoint| lowering.entry(endpoint));
    let mut servers: BTreeMap<Name, BTreeSet<Name>> = BTreeMap::new();
    let (mut readiness_checks, mut forwarded) = (BTreeMap::new(), BTreeMap::new());
    for (group, port) in groups.filter(|(group, _)| lowering.members(group).len() > 1) {
        let dependencies = host_local_dependencies(group, lowering);
        forwarded.extend(awaited_in_proxy(group, lowering));
        for server in lowering.members(group) {
            let check = readiness_command(lowering, group, port, &server.name);
            readiness_checks.extend(check.map(|check| (server.name.clone(), check)));
            let dependencies = dependencies
                .iter()
                .flat_map(|group| lowering.members(group));
            let colocated = dependencies.filter(|member| member.host == server.host);
            for member in colocated.chain([server]) {
                let member_servers = servers.entry(member.name.clone()).or_default();
                member_servers.insert(server.name.clone());
            }
        }
    }
    (!servers.is_empty()).then(|| Draining {
        drain: script_command("drain"),
        undrain: script_command("enable"),
        list_drained: script_command("drained"),
        servers,
        forwarded,
        readiness_checks,
        proxy_delay: Duration::secs(CHECK_INTERVAL + 1),
    })
}

/// See [`Draining::forwarded`]. Nginx sees only connections to Caddy, whichever instance they are for.
fn awaited_in_proxy(proxy: &Name, lowering: &Lowering<'_>) -> Vec<(Name, (Name, Vec<Text>))> {
    let own = lowering.declaration(proxy);
    let Some(own) = own.filter(|own| own.image == Some("caddy") && own.ingress.is_empty()) else {
        return Vec::new();
    };
    // A request to a client of an instance may still lead to that instance, and other clients of Caddy never pause.
    let mut callees = BTreeSet::new();
    for (_, other) in lowering.declarations().filter(|(name, _)| *name != proxy) {
        let needed = other.needs.iter().map(|need| &need.endpoint.component);
        callees.extend(needed.filter(|to| *to != proxy || other.edge.is_none()));
    }
    let mut ports: BTreeMap<&Name, Vec<&PortName>> = BTreeMap::new();
    for Need { endpoint, .. } in &own.needs {
        // A connection for gRPC stays open without requests.
        let is_http = lowering
            .endpoint(endpoint)
            .is_some_and(|found| found.protocol == "http");
        match lowering.resolve_endpoint(proxy, endpoint) {
            Some(ResolvedEndpoint::Colocated { group, port })
                if is_http && *group == endpoint.component =>
            {
                ports.entry(group).or_default().push(port);
            }
            _ => drop(callees.insert(&endpoint.component)),
        }
    }
    ports.retain(|service, _| !callees.contains(service) && !callees.contains(proxy));
    let script = join_script_lines(include_str!("forwarded.sh"));
    let mut commands = Vec::new();
    for (service, ports) in ports {
        for instance in lowering.members(service) {
            let mut proxies = lowering.members(proxy).iter();
            let Some(colocated) = proxies.find(|one| one.host == instance.host) else {
                continue;
            };
            let address = |port: &&PortName| Symbol::Inside(instance.name.clone(), (*port).clone());
            let addresses = BTreeSet::from_iter(ports.iter().map(|port| address(port).token()));
            let addresses = Vec::from_iter(addresses).join(" ");
            let args = ["sh", "-c", &script, "sh", &addresses].map(str::to_owned);
            let args = args.map(Text::from).to_vec();
            commands.push((instance.name.clone(), (colocated.name.clone(), args)));
        }
    }
    commands
}

/// The input of `eject.sh`; empty if no server has another one to take its requests.
pub(super) fn readiness_checks(nginx: &Nginx, lowering: &Lowering<'_>) -> String {
    let mut all: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for endpoint in destinations(nginx.routes()).into_keys() {
        let entry = lowering.entry(endpoint);
        let Some((group, port)) = entry.filter(|(group, _)| lowering.members(group).len() > 1)
        else {
            continue;
        };
        let onward_routes: Vec<_> = lowering
            .endpoint(endpoint)
            .into_iter()
            .flat_map(|found| &found.forwarded_routes)
            .filter(|onward_route| is_checked_through(endpoint, &onward_route.to, lowering))
            .collect();
        for server in lowering.members(group) {
            let address = Symbol::Lasting(server.name.clone(), port.clone()).token();
            for onward_route in &onward_routes {
                let service = &onward_route.to.component;
                let mut args = http_check(lowering, service, address.clone(), &onward_route.path);
                args.push("X-Readiness-Check: 1".to_owned());
                all.insert(format!("{}:{service}", server.name), args);
            }
            let own = all.entry(server.name.to_string()).or_insert(vec![address]);
            if let Some(args) = readiness_request(lowering, group, port, &server.name) {
                *own = args;
            }
        }
    }
    all.iter()
        .map(|(name, args)| format!("{name}\t{}\n", args.join("\t")))
        .collect()
}

/// Whether each instance of a proxy answers the readiness check of a service on its host. Only Caddy does.
pub(super) fn is_checked_through(
    proxy: &EndpointRef,
    service: &EndpointRef,
    lowering: &Lowering<'_>,
) -> bool {
    let declaration = lowering.declaration(&proxy.component);
    declaration.is_some_and(|declared| declared.image == Some("caddy"))
        && local_readiness(lowering, &proxy.component, service).is_some()
}

/// The address, the path and the headers of a server's readiness check.
fn readiness_request(
    lowering: &Lowering<'_>,
    group: &Name,
    port: &PortName,
    server: &Name,
) -> Option<Vec<String>> {
    let path = lowering.readiness(group, port)?;
    let address = Symbol::Lasting(server.clone(), port.clone()).token();
    Some(http_check(lowering, group, address, path))
}

fn http_check(lowering: &Lowering<'_>, service: &Name, address: String, path: &str) -> Vec<String> {
    let mut headers = lowering.probe_headers(service);
    headers
        .entry("Host".to_owned())
        .or_insert_with(|| address.clone());
    let headers = headers
        .iter()
        .map(|(name, value)| format!("{name}: {value}"));
    [address, path.to_owned()]
        .into_iter()
        .chain(headers)
        .collect()
}

/// The command that names the servers that an instance has ejected.
pub(super) fn ejected_summary_command() -> Vec<Text> {
    let line = format!("[ ! -e /tmp/eject.sh ] || sh {SCRIPT} ejected | xargs -r echo ejected");
    ["sh", "-c", &line].map(Text::literal).into()
}

/// The command with which Nginx runs the HTTP readiness check of a server; `None` if it has none.
pub(super) fn readiness_command(
    lowering: &Lowering<'_>,
    group: &Name,
    port: &PortName,
    server: &Name,
) -> Option<Vec<Text>> {
    const CONNECT_SCRIPT: &str =
        r#"at=$1 probe=$2; shift 2; exec nc -w 4 "${at%:*}" "${at##*:}" -e sh -c "$probe" sh "$@""#;
    let mut args = readiness_request(lowering, group, port, server)?;
    args.insert(1, join_script_lines(include_str!("probe.sh")));
    let shell = ["sh", "-c", CONNECT_SCRIPT, "sh"].map(str::to_owned);
    Some(shell.into_iter().chain(args).map(Text::from).collect())
}

/// A script whose commands each have one line.
pub(super) fn join_script_lines(script: &str) -> String {
    let commands = script.lines().filter(|line| !line.starts_with('#'));
    commands.collect::<Vec<_>>().join("; ")
}

/// The groups to which a member of this one sends HTTP requests or SQL on its own host only, directly or through others.
fn host_local_dependencies<'a>(group: &'a Name, lowering: &Lowering<'a>) -> BTreeSet<&'a Name> {
    let (mut found, mut callers) = (BTreeSet::new(), vec![group]);
    while let Some(caller) = callers.pop() {
        for need in lowering.needs(caller) {
            let endpoint = lowering.endpoint(&need.endpoint);
            if endpoint.is_some_and(|endpoint| ["http", "postgresql"].contains(&endpoint.protocol))
                && let Some(ProxyChoice::Colocated(entrances)) =
                    lowering.connection_path(caller, &need.endpoint)
            {
                let groups = entrances.iter().map(|entrance| &entrance.group.name);
                callers.extend(groups.filter(|group| found.insert(*group)));
            }
        }
    }
    found
}

fn script_command(verb: &str) -> Vec<String> {
    let call = format!("[ ! -e {SCRIPT} ] || exec sh {SCRIPT} {verb} \"$@\"");
    ["sh", "-c", &call, "sh"].map(str::to_owned).to_vec()
}

/// Reports drained servers as drift. Each instance has its own, so each is asked.
pub(super) fn drift_checks(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    if draining(nginx, lowering).is_none() {
        return Vec::new();
    }
    let instances = lowering.members(&nginx.meta.name.value).iter();
    let checks_by_instance = instances.map(|instance| {
        let name = &instance.name;
        let report = format!(
            "[ ! -e {SCRIPT} ] || for server in $(sh {SCRIPT} drained); do \
             printf '{name} sends no requests to %s, which is still drained\\tsh {SCRIPT} enable 0 %s\\n' \"$server\" \"$server\"; done"
        );
        DriftCheck {
            what: Words::new(
                format!("the upstreams of {name}"),
                format!("{name} 的上游"),
            ),
            members: vec![name.clone()],
            command: ["sh", "-c", &report].map(str::to_owned).to_vec(),
        }
    });
    checks_by_instance.collect()
}
