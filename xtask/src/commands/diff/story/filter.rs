//! Compares two firewalls of a host. Input: the old and the new text of its `nftables.conf`. Output: whether the new one
//! shuts out callers, and who listens on another port. This module must not depend on any product.

use std::collections::BTreeSet;

use lurus_spec::literal::{Cidr, Ip};

/// Callers that may connect to a port.
struct Lane<'t> {
    /// The group that listens there, from the comment above its rules.
    group: &'t str,
    from: Cidr,
    /// The address of the host, and the protocol.
    to: &'t str,
    port: &'t str,
}

impl Lane<'_> {
    fn is_at(&self, other: &Lane<'_>) -> bool {
        self.to == other.to && self.port == other.port
    }

    /// Whether it lets in all callers of the other one.
    fn covers(&self, other: &Lane<'_>) -> bool {
        let (from, others) = (&self.from, &other.from);
        self.is_at(other) && from.prefix() <= others.prefix() && from.overlaps(others)
    }
}

/// Whether one filter refuses callers that the other one lets in.
pub(super) fn refuses(filter: &str, other: &str) -> bool {
    let (own, others) = (lanes(filter), lanes(other));
    let mut others = others.iter();
    others.any(|lane| !own.iter().any(|own| own.covers(lane)))
}

/// The groups that listen on other ports than before, each with a new port.
pub(super) fn moved(before: &str, after: &str) -> BTreeSet<(String, String)> {
    let (old, new) = (lanes(before), lanes(after));
    let is_in = |lanes: &[Lane<'_>], lane: &Lane<'_>| lanes.iter().any(|one| one.is_at(lane));
    let gone = old.iter().filter(|lane| !is_in(&new, lane));
    let gone: BTreeSet<&str> = gone.map(|lane| lane.group).collect();
    let come = new.iter().filter(|lane| !is_in(&old, lane));
    let come = come.filter(|lane| gone.contains(lane.group));
    come.map(|lane| (lane.group.to_owned(), lane.port.to_owned()))
        .collect()
}

fn lanes(filter: &str) -> Vec<Lane<'_>> {
    let mut lanes = Vec::new();
    let mut group = "";
    for line in filter.lines().map(str::trim) {
        if let Some(comment) = line.strip_prefix("# ") {
            group = comment;
        }
        let Some((callers, to, ports)) = rule(line) else {
            continue;
        };
        for from in callers {
            let ports = ports.split(", ");
            lanes.extend(ports.map(|port| Lane {
                group,
                from,
                to,
                port,
            }));
        }
    }
    lanes
}

/// The callers, the target and the ports of a rule such as
/// `ip saddr { 10.0.1.11, 10.0.1.12 } ip daddr 10.0.1.13 tcp dport { 80, 443 } accept`.
fn rule(line: &str) -> Option<(Vec<Cidr>, &str, &str)> {
    let (whom, ports) = line.strip_suffix(" } accept")?.split_once(" dport { ")?;
    let Some(named) = whom.strip_prefix("ip saddr { ") else {
        let everyone = Cidr::containing(Ip::new(0, 0, 0, 0), 0);
        return Some((vec![everyone], whom, ports));
    };
    let (callers, to) = named.split_once(" } ")?;
    let callers = callers.split(", ").filter_map(|caller| {
        let network = caller.parse::<Cidr>();
        network
            .or_else(|_| format!("{caller}/32").parse::<Cidr>())
            .ok()
    });
    Some((callers.collect(), to, ports))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEFORE: &str = "
        # store
        ip saddr { 10.0.1.11, 10.0.1.12 } ip daddr 10.0.1.13 tcp dport { 5432, 8008 } accept

        # web
        ip daddr 10.0.1.13 tcp dport { 80 } accept
";

    #[track_caller]
    fn check(change: (&str, &str), shuts_out: bool, lets_in: bool) {
        let after = BEFORE.replace(change.0, change.1);
        assert_ne!(after, BEFORE);
        let found = (refuses(&after, BEFORE), refuses(BEFORE, &after));
        assert_eq!(found, (shuts_out, lets_in), "{after}");
    }

    #[test]
    fn only_a_client_that_loses_a_port_is_shut_out() {
        check(("5432", "5440"), true, true);
        check(("10.0.1.11, 10.0.1.12", "10.0.1.11"), true, false);
        check(("10.0.1.11, 10.0.1.12", "10.0.1.0/24"), false, true);
        check(("ip saddr { 10.0.1.11, 10.0.1.12 } ", ""), false, true);
        check(("{ 80 }", "{ 80, 443 }"), false, true);
        check(("# web", "# site"), false, false);
    }

    #[test]
    fn a_group_that_only_opens_a_port_has_not_moved() {
        let moved = |old, new| moved(BEFORE, &BEFORE.replace(old, new));
        let expected = ("store".to_owned(), "5440".to_owned());
        assert_eq!(moved("5432", "5440"), BTreeSet::from([expected]));
        assert!(moved("{ 80 }", "{ 80, 443 }").is_empty());
        assert!(moved("5432, ", "").is_empty());
    }
}
