//! Checks of the ports that members listen on.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::group_by_shared_key;
use crate::component::{Check, Rule, View, label_origins};
use crate::literal::{Name, OpenPort, Port};
use crate::localization::format_list;
use crate::model::{Host, HostRef};
use crate::plan::PortName;
use crate::report::{Origin, Report};

pub(super) const PORT_CONFLICT_RULE: Rule = Rule {
    code: "L0301",
    ensures: "Ensure only one member listens on each port of a host's address, derived ports included.",
    explain: r"When two programs bind the same port of one address, the second does not start (`Address already in use`).
Which one is second depends on the order in which the host starts them. Ports that a product derives count as well: the
cluster bus of a Redis node uses the node's port plus 10000.

Set another port on one of the two components, or place it on other hosts or another network. The finding points at both
settings. If it points at a component's name instead, the port is the product's default.

If the image of a service always listens on that port, give the service another `.port(…)`, and declare the image's own with
`.fixed_port(…)`. Port 22 belongs to the SSH server of each host, unless the host has another `ssh_port`.",
    source: "POSIX, bind(): EADDRINUSE; the Redis Cluster specification for the bus",
    check: Check::Described(check_port_conflicts),
};

pub(super) const RESERVED_PORT_RULE: Rule = Rule {
    code: "L0303",
    ensures: "Ensure no port is in a range that the system assigns automatically.",
    explain: r"Linux gives outgoing connections an ephemeral port from 32768 to 60999 (`net.ipv4.ip_local_port_range`). If
a connection happens to get a server's port, that server cannot restart until the connection ends. This is rare and hard
to explain when it happens. Kubernetes assigns 30000 to 32767 to services of type NodePort, on every host.

Choose a port below 30000, or list the port in `net.ipv4.ip_local_reserved_ports` on every host of the component.",
    source: "Linux, Documentation/networking/ip-sysctl; Kubernetes, --service-node-port-range",
    check: Check::Described(check_reserved_ports),
};

pub(super) const EXPOSED_PORT_RULE: Rule = Rule {
    code: "L0304",
    ensures: "Ensure a host's `ssh_port` and `open_ports` differ from each other and from the ports of its members.",
    explain: r"The firewall opens `open_ports` to everybody, and `ssh_port` to operators, on every address of the host. If a member
listens on such a port, it is exposed too, and either it or the other program may fail to start. The ssh port in
`open_ports` would undo `.operators(…)`.

List only ports of programs that are not part of the cluster, each once. To let clients reach a component, use
`.open_to(…)` on it.",
    source: "POSIX, bind(): EADDRINUSE; nftables: the first rule that accepts a packet ends the chain",
    check: Check::Described(check_exposed),
};

/// A port as a finding names it: the place that set it, the group, and the port's name.
type Listener<'v> = (&'v Origin, &'v Name, &'v PortName);

fn check_port_conflicts(view: &View<'_>, report: &mut Report) {
    let mut listeners: Vec<(_, Listener<'_>)> = Vec::new();
    for (_, group, member) in view.members() {
        for port in &member.ports {
            // The product's own rule reports ports that cannot be derived.
            if let Ok(number) = port.port {
                let at = (member.host, member.network, number);
                listeners.push((at, (&port.origin, &group.name, &port.name)));
            }
        }
    }
    // Components that share several hosts conflict on each of them; this is reported once.
    let mut clashes: BTreeMap<(Port, Vec<Listener<'_>>), BTreeSet<HostRef>> = BTreeMap::new();
    for ((host, _, port), mut listeners) in group_by_shared_key(listeners) {
        listeners.sort();
        clashes.entry((port, listeners)).or_default().insert(host);
    }
    for ((port, listeners), hosts) in clashes {
        let (times, hosts) = (listeners.len(), format_list(hosts));
        let finding =
            PORT_CONFLICT_RULE.error(format!("port {port} is used {times} times on {hosts}"));
        let setters = listeners
            .iter()
            .filter_map(|listener| port_setter(view, *listener, port));
        let setters = Vec::from_iter(BTreeSet::from_iter(setters));
        let mut help = match setters.is_empty() {
            true => "set another port on one of them, or place it on other hosts".to_owned(),
            false => format!(
                "set another port with {}, or place one of them on other hosts",
                setters.join(" or ")
            ),
        };
        let mapped = listeners
            .iter()
            .find_map(|(_, group, name)| port_mapping_help(view, group, name, port));
        help.extend(mapped);
        let mut labels: BTreeMap<Listener<'_>, usize> = BTreeMap::new();
        for listener in listeners {
            *labels.entry(listener).or_default() += 1;
        }
        let labels = labels.into_iter().map(|((origin, group, name), times)| {
            let text = match times {
                1 => format!("`{name}` of `{group}`"),
                _ => format!("`{name}` of {times} members of `{group}`"),
            };
            (origin, text)
        });
        report.push(label_origins(finding, labels).help(help));
    }
    check_default_ssh_port(view, report);
}

/// The option that has set a port, or else the one that has it as its default, with its component.
fn port_setter(view: &View<'_>, (origin, group, _): Listener<'_>, port: Port) -> Option<String> {
    let (component, _) = view.groups().find(|(_, one)| one.name == *group)?;
    let (settings, number) = (component.settings(), port.to_string());
    let name = &component.meta().name;
    let option = match *origin == name.origin {
        true => {
            let options = component.manual().options.iter();
            let mut options = options.filter(|one| one.name.ends_with("port"));
            options
                .find(|one| one.default == Some(number.as_str()))?
                .name
        }
        false => settings.iter().find(|set| set.origin == *origin)?.option,
    };
    Some(format!("`.{option}(…)` on `{}`", name.value))
}

/// More help for a component whose image may be unable to listen on another port.
fn port_mapping_help(view: &View<'_>, group: &Name, name: &PortName, port: Port) -> Option<String> {
    let (component, candidate) = view
        .groups()
        .find(|(_, candidate)| candidate.name == *group)?;
    let can_map = component
        .manual()
        .options
        .iter()
        .any(|it| it.name == "fixed_port");
    if !can_map
        || candidate
            .container_ports
            .iter()
            .any(|(fixed, _)| fixed == name)
    {
        return None;
    }
    let ports = view.members().flat_map(|(_, _, member)| &member.ports);
    let used_ports: BTreeSet<u16> = ports.flat_map(|it| &it.port).map(|it| it.get()).collect();
    let free = (8000..30_000)
        .step_by(100)
        .find(|it| !used_ports.contains(it))?;
    Some(format!(
        "; if the image of `{group}` always listens on {port}, write `.port(\"{name}\", {free}).fixed_port(\"{name}\", {port})`"
    ))
}

/// A warning, because sshd may listen on another address. [`EXPOSED_PORT_RULE`] covers hosts that name their `ssh_port`.
fn check_default_ssh_port(view: &View<'_>, report: &mut Report) {
    const DEFAULT_SSH_PORT: Port = Port::constant(22);
    for (_, group, member) in view.members() {
        let Some(port) = member
            .ports
            .iter()
            .find(|it| it.port == Ok(DEFAULT_SSH_PORT))
        else {
            continue;
        };
        if view
            .site
            .host(member.host)
            .is_some_and(|host| host.ssh_port.is_none())
        {
            let group = &group.name;
            let mapped =
                port_mapping_help(view, group, &port.name, DEFAULT_SSH_PORT).unwrap_or_default();
            report.push(
                PORT_CONFLICT_RULE
                    .warning(format!(
                        "`{group}` listens on port 22, like the SSH server of its host"
                    ))
                    .primary(
                        port.origin.clone(),
                        "only one of them can start, and rollouts need SSH",
                    )
                    .help(format!(
                        "set another port, or move sshd and set the host's `ssh_port`{mapped}"
                    )),
            );
        }
    }
}

/// The ports that the inventory opens on a host, each with its key and its place.
fn open_ports_of(host: &Host) -> impl Iterator<Item = (OpenPort, &'static str, &Origin)> {
    let ssh = host.ssh_port.iter().map(|set| {
        let (port, udp) = (set.value, false);
        (OpenPort { port, udp }, "ssh_port", &set.origin)
    });
    let open = host.open_ports.iter();
    ssh.chain(open.map(|set| (set.value, "open_ports", &set.origin)))
}

fn check_exposed(view: &View<'_>, report: &mut Report) {
    let hosts = view.site.inventory.hosts();
    for host in hosts {
        let mut seen = BTreeSet::new();
        for set in &host.open_ports {
            let (open, name) = (set.value, &host.name);
            let (why, help) = if !open.udp && open.port.get() == host.ssh_port() {
                (
                    "is its ssh port",
                    "remove it: the firewall opens the ssh port already, to `.operators(…)` if there are any",
                )
            } else if !seen.insert(open) {
                ("is listed twice", "remove one of them")
            } else {
                continue;
            };
            let finding = EXPOSED_PORT_RULE.error(format!("open port {open} of {name} {why}"));
            report.push(finding.primary(set.origin.clone(), why).help(help));
        }
    }
    if hosts
        .iter()
        .all(|host| open_ports_of(host).next().is_none())
    {
        return;
    }
    for (_, group, member) in view.members() {
        let Some(host) = view.site.host(member.host) else {
            continue;
        };
        for (open, key, origin) in open_ports_of(host) {
            let mut ports = member.ports.iter();
            let same = ports.find(|port| {
                port.port == Ok(open.port) && (!open.udp || group.udp_ports.contains(&port.name))
            });
            let Some(port) = same else { continue };
            let (host, group) = (&host.name, &group.name);
            let help = match key {
                "ssh_port" => format!("set another port on `{group}`, or move sshd to another one"),
                _ => format!(
                    "remove it from `open_ports`, or set another port on `{group}`; `.open_to(…)` lets clients reach a component"
                ),
            };
            report.push(
                EXPOSED_PORT_RULE
                    .error(format!(
                        "`{group}` listens on {open}, which {host} has in `{key}`"
                    ))
                    .primary(origin.clone(), "for a program outside the cluster")
                    .secondary(port.origin.clone(), format!("`{}` of `{group}`", port.name))
                    .help(help),
            );
        }
    }
}

/// Ports of one setting, each with its name and the system that may assign it.
type ReservedPorts<'v> = BTreeMap<Port, (&'v PortName, &'static str)>;

fn check_reserved_ports(view: &View<'_>, report: &mut Report) {
    // Ports that are derived from one setting are reported in one finding.
    let mut settings: BTreeMap<(&Origin, &Name), ReservedPorts<'_>> = BTreeMap::new();
    for (_, group, member) in view.members() {
        for port in &member.ports {
            let Ok(number) = port.port else { continue };
            let subject = match number.get() {
                30_000..=32_767 => {
                    "Kubernetes assigns ports in this range to services of type NodePort"
                }
                32_768..=60_999 => "Linux assigns ports in this range to outgoing connections",
                _ => continue,
            };
            settings
                .entry((&port.origin, &group.name))
                .or_default()
                .insert(number, (&port.name, subject));
        }
    }
    for ((origin, group), ports) in settings {
        let plural = if ports.len() == 1 { "" } else { "s" };
        let names = ports.values().map(|(name, _)| format!("`{name}`"));
        let names: BTreeSet<String> = names.collect();
        let subject: BTreeSet<&str> = ports.values().map(|(_, subject)| *subject).collect();
        let title = format!(
            "port{plural} {} of `{group}` may be taken by the system",
            format_list(ports.keys())
        );
        let mut finding = RESERVED_PORT_RULE.warning(title).primary(
            origin.clone(),
            format!("{} of `{group}`", format_list(names)),
        );
        for subject in subject {
            finding = finding.note(subject);
        }
        report.push(finding.help("choose a port below 30000"));
    }
}
