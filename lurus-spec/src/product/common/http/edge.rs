//! What the products share that can be the edge: who connects to them, and redirects between names.
//!
//! The findings of its checks have the codes of the product's own rules.

use std::collections::BTreeSet;

use crate::component::Rule;
use crate::guarantees::Kind;
use crate::literal::{DomainName, IpNetwork};
use crate::model::{Meta, Setting};
use crate::plan::{Access, Details};
use crate::report::Report;

/// The options of an edge that say who connects to it.
#[derive(Clone, Copy, Debug)]
pub(in crate::product) struct AccessOptions<'a> {
    pub(in crate::product) meta: &'a Meta,
    pub(in crate::product) proxies: &'a [Setting<IpNetwork>],
    pub(in crate::product) proxy_protocol: Option<&'a Setting<bool>>,
}

impl AccessOptions<'_> {
    pub(in crate::product) fn access(self) -> Access {
        Access {
            open_to: self.meta.open_to.iter().map(|set| set.value).collect(),
            proxies: self
                .proxies
                .iter()
                .filter_map(|set| set.value.ipv4())
                .collect(),
            proxy_protocol: self.proxy_protocol.is_some(),
        }
    }

    /// Only the edge's own configuration has these: firewalls and platforms get IPv4.
    fn ipv6_networks(self) -> BTreeSet<IpNetwork> {
        let networks = self.proxies.iter().map(|set| set.value);
        networks
            .filter(|network| network.ipv4().is_none())
            .collect()
    }

    /// The networks of all proxies, for a configuration file.
    pub(in crate::product) fn networks(self) -> Vec<String> {
        let ipv4 = self
            .access()
            .proxies
            .into_iter()
            .map(|network| network.to_string());
        ipv4.chain(self.ipv6_networks().iter().map(ToString::to_string))
            .collect()
    }

    /// States the networks that [`Access`] lacks.
    pub(in crate::product) fn describe(self, details: &mut Details) {
        let mut writer = details.fact_writer(&self.meta.name.value, Kind::Reach);
        for network in self.ipv6_networks() {
            writer.allows(&format!("forwarded addresses from {network}"));
        }
    }

    /// Finds proxies that are not named, that could be anyone, or that the firewall keeps out.
    pub(in crate::product) fn check(self, rule: &Rule, report: &mut Report) {
        let name = &self.meta.name.value;
        // Another rule reports a refused network.
        if !self.meta.refused.is_empty() {
            return;
        }
        if let (Some(set), []) = (self.proxy_protocol, self.proxies) {
            report.push(
                rule.error(format!(
                    "`{name}` expects the PROXY protocol, but trusts no proxy"
                ))
                .primary(
                    set.origin.clone(),
                    "every reported address would be ignored",
                )
                .help("add the network of the load balancer, such as `.behind(\"10.0.9.0/24\")`"),
            );
        }
        for Setting { value, origin } in self.proxies {
            if value.prefix() == 0 {
                report.push(
                    rule.warning(format!("every client of `{name}` can forge its address"))
                        .primary(origin.clone(), "trusts everyone as a proxy")
                        .help("write the networks from which the CDN or load balancer connects"),
                );
            }
            let open_to = &self.meta.open_to;
            if let Some(first) = open_to.first()
                && let Some(value) = value.ipv4()
                && !open_to.iter().any(|open| open.value.overlaps(&value))
            {
                report.push(
                    rule.error(format!("the proxies in {value} cannot connect to `{name}`"))
                        .primary(origin.clone(), "the firewall keeps this network out")
                        .secondary(first.origin.clone(), "only such networks may connect")
                        .note("`.open_to(…)` is about who connects: the proxy, not its clients")
                        .help(format!("add `.open_to(\"{value}\")`")),
                );
            }
        }
    }
}

/// Finds a redirect after which a client comes back to the same name. `next` returns the served name that answers for a name,
/// and where it redirects to, if it does.
pub(in crate::product) fn check_redirect_loop<'a>(
    rule: &Rule,
    from: &DomainName,
    to: &'a Setting<DomainName>,
    next: impl Fn(&DomainName) -> Option<(&'a DomainName, &'a DomainName)>,
    report: &mut Report,
) {
    let (mut requested_name, mut visited) = (&to.value, Vec::new());
    while let Some((served, next_target)) = next(requested_name) {
        if served == from {
            report.push(
                rule.error(format!("the redirect from {from} is a loop"))
                    .primary(to.origin.clone(), format!("leads back to {from}"))
                    .help("redirect to a name that has routes"),
            );
            return;
        }
        if visited.contains(&served) {
            return;
        }
        visited.push(served);
        requested_name = next_target;
    }
}

const PRIVATE_SUFFIXES: [&str; 12] = [
    "arpa",
    "corp",
    "home",
    "internal",
    "intranet",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "private",
    "test",
];

/// Whether a name cannot be in the public DNS.
pub(in crate::product) fn is_private(name: &str) -> bool {
    name.rsplit_once('.')
        .is_none_or(|(_, last)| PRIVATE_SUFFIXES.contains(&last))
}
