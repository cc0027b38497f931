//! The firewall of a host: one table that drops all traffic that no rule lets in.
//!
//! In: the admitted traffic, by subject. Out: the text of `nftables.conf`. Other tables, such as those of Docker,
//! are left alone: the filter checks only traffic for the host itself, not traffic that the host forwards. It knows no plan.

mod read;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::net::IpAddr;
use std::sync::Arc;

use crate::file_tree::header;
use crate::literal::{Cidr, Ip, Port};
use crate::model::{Host, Identity};

pub use read::AllowedCallers;

/// The traffic that a host lets in besides answers, loopback traffic and SSH.
#[derive(Debug)]
pub(super) struct Ruleset<'a> {
    pub(super) identity: Identity<'a>,
    /// The host, for its ssh port and the ports of its other programs.
    pub(super) host: &'a Host,
    /// The networks of operators; empty if they are unknown.
    pub(super) operators: &'a [Cidr],
    /// The owner of the tables that are left alone, in words: `the container engine`.
    pub(super) other_tables_owner: &'static str,
    /// The rules that let traffic in, by subject.
    pub(super) sections: Vec<(String, Vec<AcceptRule>)>,
    /// Programs of the host with a network of their own.
    pub(super) bridge_network: Option<BridgeNetwork>,
}

/// Programs of a host with a network of their own, into which some ports of the host are forwarded. This traffic does not reach
/// the filter for the host itself, so it is filtered before it is forwarded.
#[derive(Debug)]
pub(super) struct BridgeNetwork {
    interface: String,
    /// The forwarded ports of the host, by its addresses.
    forwarded_ports: BTreeMap<Ip, BTreeSet<Port>>,
    /// The rules that let callers connect to them.
    sections: Vec<(String, Vec<AcceptRule>)>,
}

impl BridgeNetwork {
    /// `None` if no port is forwarded.
    pub(super) fn new(
        interface: String,
        led: impl IntoIterator<Item = (Ip, Port)>,
        sections: Vec<(String, Vec<AcceptRule>)>,
    ) -> Option<Self> {
        let mut ports: BTreeMap<Ip, BTreeSet<Port>> = BTreeMap::new();
        for (address, port) in led {
            ports.entry(address).or_default().insert(port);
        }
        (!ports.is_empty()).then_some(Self {
            interface,
            forwarded_ports: ports,
            sections,
        })
    }

    fn render(&self) -> String {
        let interface = &self.interface;
        let mut out = format!(
            "\n    # Ports that are forwarded into the network of {interface} are filtered first.\n    \
             chain led {{\n        \
             type filter hook prerouting priority mangle; policy accept;\n        \
             iifname {{ \"lo\", \"{interface}\" }} accept\n        \
             ct state established,related accept\n"
        );
        for accept in self.sections.iter().flat_map(|(_, accepted)| accepted) {
            let _ = writeln!(out, "        {accept}");
        }
        for (address, ports) in &self.forwarded_ports {
            let ports = format_set(ports);
            let _ = writeln!(
                out,
                "        ip daddr {address} meta l4proto {{ tcp, udp }} th dport {{ {ports} }} drop"
            );
        }
        // Blocks connections to the network that bypass these ports.
        let _ = writeln!(out, "        fib daddr oifname \"{interface}\" drop");
        let _ = write!(
            out,
            "    }}\n\n    # Servers on this host see the host's address as the source, as they do for its other programs.\n    \
             chain inside {{\n        \
             type nat hook input priority 100; policy accept;\n        \
             iifname \"{interface}\" snat ip to ip daddr\n    \
             }}\n"
        );
        out
    }
}

/// One rule that lets something in.
#[derive(Clone, Debug)]
pub(super) struct AcceptRule {
    /// The interfaces on which the traffic arrives; all if none is named.
    pub(super) interfaces: &'static [&'static str],
    pub(super) from: Sources,
    /// The target address on the host; any if none is named.
    pub(super) to: Option<IpAddr>,
    pub(super) traffic: Traffic,
}

/// The kind of traffic that is let in.
#[derive(Clone, Debug)]
pub(super) enum Traffic {
    /// Connections to these ports.
    Tcp(BTreeSet<Port>),
    /// Datagrams for these ports.
    Udp(BTreeSet<Port>),
    /// A protocol without ports, by its number.
    Protocol(u8),
}

/// The addresses that may connect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Callers {
    Everyone,
    From(BTreeSet<Cidr>),
}

/// Callers in the syntax of a rule. The text is created once and shared by all rules with the same callers, on any host.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sources(Arc<str>);

impl Sources {
    pub(super) fn is_everyone(&self) -> bool {
        self.0.is_empty()
    }
}

impl From<&Callers> for Sources {
    fn from(callers: &Callers) -> Self {
        Self(callers.to_string().into())
    }
}

impl Callers {
    /// Hosts with these addresses.
    pub(super) fn hosts(addresses: impl IntoIterator<Item = Ip>) -> Self {
        let addresses = addresses.into_iter();
        Self::From(addresses.map(|ip| Cidr::containing(ip, 32)).collect())
    }

    /// Operators. If their networks are unknown, everyone may connect, so that no operator is locked out.
    pub(super) fn operators(networks: &[Cidr]) -> Self {
        match networks {
            [] => Self::Everyone,
            networks => Self::From(networks.iter().copied().collect()),
        }
    }

    /// Both these callers and the others.
    pub(super) fn union(self, others: Self) -> Self {
        match (self, others) {
            (Self::From(mut these), Self::From(those)) => {
                these.extend(those);
                Self::From(these)
            }
            (Self::Everyone, _) | (_, Self::Everyone) => Self::Everyone,
        }
    }
}

impl Ruleset<'_> {
    /// The text of `nftables.conf`.
    pub(super) fn render(&self) -> String {
        let table = self.identity.project();
        let mut out = format!(
            "#!/usr/sbin/nft -f\n\
             # {}\n\
             # Replaces this table and no other: those of {} stay. Check it with `nft -c -f` first.\n\
             table inet {table}\n\
             delete table inet {table}\n\
             table inet {table} {{\n\
             \x20   chain input {{\n\
             \x20       type filter hook input priority filter; policy drop;\n\
             \x20       ct state established,related accept\n\
             \x20       ct state invalid drop\n\
             \x20       iif lo accept\n\
             \x20       meta l4proto {{ icmp, ipv6-icmp }} accept\n\
             \x20       # DHCPv6 requests are multicast, so their replies belong to no tracked connection.\n\
             \x20       ip6 saddr fe80::/10 udp sport 547 udp dport 546 accept\n\
             \x20       {}tcp dport {} accept\n",
            header(self.identity.cluster),
            self.other_tables_owner,
            Callers::operators(self.operators),
            self.host.ssh_port(),
        );
        if let Some(inside) = &self.bridge_network {
            let _ = writeln!(out, "        iifname \"{}\" accept", inside.interface);
        }
        let open: BTreeSet<_> = self.host.open_ports.iter().map(|set| set.value).collect();
        if !open.is_empty() {
            out += "\n        # open_ports: programs that are not part of the cluster\n";
        }
        // Without braces, like the rule for ssh: `diff` takes rules with braces for those of members.
        for open in open {
            let _ = writeln!(
                out,
                "        {} dport {} accept",
                open.protocol(),
                open.port
            );
        }
        for (subject, accepted) in &self.sections {
            let _ = writeln!(out, "\n        # {subject}");
            for accept in accepted {
                let _ = writeln!(out, "        {accept}");
            }
        }
        out += "    }\n";
        if let Some(inside) = &self.bridge_network {
            out += &inside.render();
        }
        out += "}\n";
        out
    }
}

/// Where [`unit`] goes, below the root of a host.
pub(super) fn unit_path(identity: Identity<'_>) -> String {
    format!(
        "etc/systemd/system/nftables.service.d/60-{}.conf",
        identity.project()
    )
}

/// The settings of the service that loads the packet filter: what it does when it stops.
pub(super) fn unit(identity: Identity<'_>) -> String {
    format!(
        "# {}\n\
         [Service]\n\
         # Each update of the package restarts the service. As packaged, it flushes all tables when it stops, and\n\
         # containers then lose their outbound connections.\n\
         ExecStop=\n\
         ExecStop=/usr/sbin/nft delete table inet {}\n",
        header(identity.cluster),
        identity.project()
    )
}

impl fmt::Display for AcceptRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.interfaces.is_empty() {
            let over: Vec<String> = self
                .interfaces
                .iter()
                .map(|name| format!("\"{name}\""))
                .collect();
            write!(f, "iifname {{ {} }} ", over.join(", "))?;
        }
        f.write_str(&self.from.0)?;
        if let Some(to) = self.to {
            let family = if to.is_ipv6() { "ip6" } else { "ip" };
            write!(f, "{family} daddr {to} ")?;
        }
        match &self.traffic {
            Traffic::Tcp(ports) => write!(f, "tcp dport {{ {} }}", format_set(ports))?,
            Traffic::Udp(ports) => write!(f, "udp dport {{ {} }}", format_set(ports))?,
            Traffic::Protocol(number) => write!(f, "ip protocol {number}")?,
        }
        f.write_str(" accept")
    }
}

fn format_set(ports: &BTreeSet<Port>) -> String {
    let ports: Vec<String> = ports.iter().map(ToString::to_string).collect();
    ports.join(", ")
}

/// More addresses than these are written as networks.
const MAX_LISTED: usize = 16;

/// Single addresses, or the networks that contain them if there are many.
fn summarize_networks(networks: &BTreeSet<Cidr>) -> Vec<Cidr> {
    match networks.len() {
        0..=MAX_LISTED => networks.iter().copied().collect(),
        _ => Cidr::aggregated(networks.iter().copied()),
    }
}

/// `ip saddr { … } `, or nothing for everyone.
impl fmt::Display for Callers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::From(networks) = self else {
            return Ok(());
        };
        let addresses: Vec<String> = summarize_networks(networks)
            .iter()
            .map(|network| match network.prefix() {
                32 => network.network().to_string(),
                _ => network.to_string(),
            })
            .collect();
        write!(f, "ip saddr {{ {} }} ", addresses.join(", "))
    }
}
