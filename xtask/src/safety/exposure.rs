//! Compares how the internet reaches a host with what the inventory says.

use std::collections::BTreeMap;

use lurus_spec::model::public::is_public;
use lurus_spec::plan::Plan;

use crate::observe::external_probe::edge_instances;
use crate::observe::facts::HostFacts;
use crate::safety::{Refusal, Risk};

/// The addresses on which an edge would listen, and that its host lacks.
pub(crate) fn missing_addresses(plan: &Plan, hosts: &BTreeMap<String, HostFacts>) -> Vec<Refusal> {
    let mut found = Vec::new();
    for entrance in edge_instances(plan) {
        let host = &entrance.member.host;
        let Some(real @ [_, ..]) = hosts
            .get(host.as_str())
            .map(|facts| &facts.exposure.addresses[..])
        else {
            continue;
        };
        for public in plan.inventory.public_addresses(host) {
            let (ip, key) = (public.ip, public.key());
            if public.is_nat || real.contains(&ip) {
                continue;
            }
            let fix = match real
                .iter()
                .find(|own| is_public(**own) && own.is_ipv4() == ip.is_ipv4())
            {
                Some(own) => format!("write `{key} = \"{own}\"`"),
                None if ip.is_ipv4() => format!(
                    "if the provider translates it, write `public_nat = \"{ip}\"` in place of `public`"
                ),
                None => format!("configure it on the host, or remove `{key}`"),
            };
            found.push(Refusal::new(
                Risk::MissingAddress,
                format!("{host} does not have the address {ip}, so its edge cannot listen there"),
                format!("{fix} under [hosts.{host}] in spec/"),
            ));
        }
    }
    found
}

/// The edges for everybody that do not listen on the public address of their host.
pub(crate) fn unserved_edges(plan: &Plan, hosts: &BTreeMap<String, HostFacts>) -> Vec<String> {
    let open = edge_instances(plan)
        .into_iter()
        .filter(|entrance| entrance.is_open);
    let warnings = open.filter_map(|entrance| {
        let host = &entrance.member.host;
        let real = &hosts.get(host.as_str())?.exposure.addresses;
        let named = plan.inventory.public_addresses(host).into_iter();
        let named = named.filter(|one| !(one.is_nat && real.contains(&one.ip))).map(|one| one.ip);
        let inside = plan.floating_ips.iter().map(|floating| floating.ip).chain([entrance.member.address]);
        let served = Vec::from_iter(named.chain(inside.map(|ip| ip.addr().into())).filter(|ip| is_public(*ip)));
        // IPv4 sorts first. Nearly every server has IPv6 too, and a site need not use it.
        let ip = real.iter().filter(|ip| is_public(**ip)).min()?;
        let key = if ip.is_ipv4() { "public" } else { "public_ipv6" };
        let is_served = served.iter().any(|item| item.is_ipv4() || ip.is_ipv6());
        (!is_served).then(|| format!(
            "{host} has the public address {ip}, on which its edge does not listen: if users are to come that way, write `{key} = \"{ip}\"` under [hosts.{host}] in spec/"
        ))
    });
    warnings.collect()
}

/// sshd takes the first value of a setting, so the file has to sort before that of cloud-init.
pub(crate) fn passwords(hosts: &BTreeMap<String, HostFacts>) -> Option<String> {
    let open = hosts
        .iter()
        .filter(|(_, facts)| facts.exposure.allows_passwords);
    let names = Vec::from_iter(open.map(|(name, _)| name.as_str())).join(", ");
    (!names.is_empty()).then(|| format!(
        "sshd accepts passwords on {names}: once everybody has a key, write the lines `PasswordAuthentication no` and `KbdInteractiveAuthentication no` into /etc/ssh/sshd_config.d/00-keys.conf there, and run `sudo systemctl reload ssh`"
    ))
}

#[cfg(test)]
mod tests {
    use lurus_spec::model::Inventory;

    use super::*;
    use crate::fixture::template::TEMPLATE;
    use crate::observe::facts::Exposure;

    /// What is said about node-1 with this `public` and `public_nat`, and these real addresses.
    fn findings(public: Option<&str>, nat: Option<&str>, real: &str) -> String {
        let mut plan = TEMPLATE.compiled[0].plans["hosts"].clone();
        let mut host = plan.inventory.hosts()[0].clone();
        if let Some(ip) = public {
            host = host.public(ip.parse().unwrap());
        }
        if let Some(ip) = nat {
            host = host.public_nat(ip.parse().unwrap());
        }
        plan.inventory = Inventory::new(Vec::new(), vec![host], Vec::new());
        let facts = HostFacts {
            exposure: Exposure::read(real, ""),
            ..HostFacts::default()
        };
        let hosts = [("node-1".to_owned(), facts)].into();
        let missing = missing_addresses(&plan, &hosts)
            .iter()
            .map(Refusal::to_string)
            .collect();
        [missing, unserved_edges(&plan, &hosts)].concat().join("\n")
    }

    #[test]
    fn addresses_are_compared_both_ways() {
        let (own, other) = (Some("203.0.113.7"), Some("203.0.113.8"));
        let (private, both) = (
            "10.0.0.11\n172.17.0.1\nfd00::1",
            "10.0.0.11\n2001:db8::7\n203.0.113.7",
        );
        for (public, nat, real, advice) in [
            (None, None, both, "`public = \"203.0.113.7\"`"),
            (other, None, both, "`public = \"203.0.113.7\"`"),
            (None, own, both, "`public = \"203.0.113.7\"`"),
            (own, None, private, "`public_nat = \"203.0.113.7\"`"),
            (None, None, "2001:db8::7", "`public_ipv6 = \"2001:db8::7\"`"),
        ] {
            let message = findings(public, nat, real);
            assert!(
                message.contains(advice),
                "{public:?} {nat:?} {real}: {message}"
            );
        }
        for (public, nat, real) in [
            (own, None, both),
            (None, own, private),
            (None, None, private),
            (own, None, ""),
        ] {
            assert_eq!(findings(public, nat, real), "");
        }
    }

    #[test]
    fn a_password_as_the_second_factor_is_no_finding() {
        let takes = |sshd| Exposure::read("", sshd).allows_passwords;
        assert!(takes(
            "passwordauthentication yes\nauthenticationmethods any"
        ));
        assert!(takes(
            "passwordauthentication no\nkbdinteractiveauthentication yes"
        ));
        assert!(!takes(
            "passwordauthentication yes\nauthenticationmethods publickey,password"
        ));
        assert!(!takes(
            "passwordauthentication no\nkbdinteractiveauthentication no"
        ));
    }
}
