//! Reads back the rules that [`AcceptRule`](super::AcceptRule) prints, so that `diff` can compare two firewalls.

use crate::literal::{Cidr, Ip};

/// Callers that a firewall lets connect to a port of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedCallers<'t> {
    /// The group that listens there, from the comment above its rules.
    pub group: &'t str,
    /// The interfaces, as the rule lists them; empty for all.
    pub interfaces: &'t str,
    /// The callers.
    pub from: Cidr,
    /// The address of the host, if the rule names one, and the protocol.
    pub to: &'t str,
    /// The port.
    pub port: &'t str,
}

impl<'t> AllowedCallers<'t> {
    /// What the text of an `nftables.conf` admits to members. Rules for SSH and `open_ports` are left out.
    pub fn parse(firewall: &'t str) -> Vec<Self> {
        let mut all = Vec::new();
        let mut group = "";
        for line in firewall.lines().map(str::trim) {
            if let Some(comment) = line.strip_prefix("# ") {
                group = comment;
            }
            let rule = line.strip_suffix(" } accept");
            let Some((whom, ports)) = rule.and_then(|rule| rule.split_once(" dport { ")) else {
                continue;
            };
            let (interfaces, whom) = parse_set("iifname", whom).unwrap_or(("", whom));
            let (callers, to) = match parse_set("ip saddr", whom) {
                Some((named, to)) => (named.split(", ").filter_map(parse_network).collect(), to),
                None => (vec![Cidr::containing(Ip::new(0, 0, 0, 0), 0)], whom),
            };
            for from in callers {
                all.extend(ports.split(", ").map(|port| Self {
                    group,
                    interfaces,
                    from,
                    to,
                    port,
                }));
            }
        }
        all
    }
}

/// The content of `NAME { … } ` at the start of a text, and what follows it.
fn parse_set<'t>(name: &str, text: &'t str) -> Option<(&'t str, &'t str)> {
    let content = text.strip_prefix(name)?.strip_prefix(" { ")?;
    content.split_once(" } ")
}

fn parse_network(caller: &str) -> Option<Cidr> {
    let network = caller.parse::<Cidr>();
    network
        .or_else(|_| format!("{caller}/32").parse::<Cidr>())
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::targets::nftables::{AcceptRule, Callers, Traffic};

    #[test]
    fn every_printed_rule_is_read_back() {
        let some = ["10.0.1.11/32", "10.0.2.0/24"].map(|text| text.parse::<Cidr>().unwrap());
        let everyone = [Cidr::containing(Ip::new(0, 0, 0, 0), 0)];
        let callers = [
            (Callers::From(some.into()), &some[..]),
            (Callers::Everyone, &everyone[..]),
        ];
        let interfaces: [(&'static [&'static str], &str); 2] = [(&[], ""), (&["cni0"], "\"cni0\"")];
        for (callers, networks) in callers {
            for (interfaces, over) in interfaces {
                let accept = AcceptRule {
                    interfaces,
                    from: (&callers).into(),
                    to: Some([10, 0, 1, 13].into()),
                    traffic: Traffic::Tcp(["80", "443"].map(|port| port.parse().unwrap()).into()),
                };
                let expected = networks.iter().flat_map(|&from| {
                    ["80", "443"].map(|port| AllowedCallers {
                        group: "web",
                        interfaces: over,
                        from,
                        to: "ip daddr 10.0.1.13 tcp",
                        port,
                    })
                });
                let printed = format!("  # web\n  {accept}\n");
                assert_eq!(
                    AllowedCallers::parse(&printed),
                    expected.collect::<Vec<_>>()
                );
            }
        }
    }
}
