//! Finds the address of a component that was typed as text.

use std::collections::BTreeSet;

use crate::component::{Check, Component, Declaration, Rule, View, name_of};
use crate::literal::Name;
use crate::product::service::Service;
use crate::report::Report;

pub(super) const LITERAL_ADDRESS: Rule = Rule {
    code: "L1221",
    ensures: "Warn of a variable, a file or a command that has the address of a component as text.",
    explain: r#"The compiler learns what a service connects to from the values in its variables. Of `.env("DB_HOST", "10.0.0.2")` it learns
nothing: the firewall and the network policies have no rule for the connection, `survives(…)` does not know that the service needs this
host, and the address is wrong on every other target. A name such as `cache-1` resolves only on the target `local`.

Use the values of the component, and join them with text where the program wants its own form of URL:

    .env("API_URL", api.url())
    .env("DB_HOST", pg.primary().host())
    .env("DB_PORT", pg.primary().port())
    .env("QUEUE", cache.if_tls("rediss", "redis") + "://:" + cache.password() + "@" + cache.host() + ":" + cache.port())

For a service that is added later, write `Service::named("web").url()`."#,
    source: "the meaning of a flow: connections without one are not allowed",
    check: Check::Described(check_literal_addresses),
};

const LOOPBACK: [&str; 2] = ["localhost", "127.0.0.1"];

/// A host in a text, and the port after it.
type HostMention<'t> = (&'t str, Option<u16>);

/// The hosts that a variable names: before a port, after `://` or `@`, or alone if the variable's name says that it is one.
fn host_mentions<'t>(variable: &str, text: &'t str) -> Vec<HostMention<'t>> {
    let is_part = |c: char| c.is_ascii_alphanumeric() || ".-_".contains(c);
    let variable = variable.to_ascii_uppercase();
    let is_host = variable.ends_with("HOST")
        && variable != "HOST"
        && !["BIND", "LISTEN"].iter().any(|own| variable.contains(own));
    let mut found = Vec::new();
    let mut rest = text;
    while let Some(start) = rest.find(is_part) {
        let (before, tail) = rest.split_at(start);
        let (host, after) = tail.split_at(tail.find(|c| !is_part(c)).unwrap_or(tail.len()));
        let port = after.strip_prefix(':');
        let port = port.and_then(|port| port.split(|c| !is_part(c)).next()?.parse::<u16>().ok());
        let in_url = (before.ends_with("://") || before.ends_with('@'))
            && (after.is_empty() || after.starts_with(['/', '"', '\'', ' ', '\n']));
        if port.is_some() || in_url || (is_host && host == text) {
            found.push((host, port));
        }
        rest = after;
    }
    found
}

/// Whether clients log in to a component, or to one behind it.
fn is_store(declaration: &Declaration) -> bool {
    let mut endpoints = declaration.endpoints.iter();
    !declaration.fronts.is_empty() || endpoints.any(|it| it.login.is_some() || it.backend.is_some())
}

/// Whether a mention in this text means the component. Files and commands have many words before a colon, and so need more evidence
/// than the variables of a store's client.
fn refers_to(
    view: &View<'_>,
    component: &dyn Component,
    declaration: &Declaration,
    (host, port): HostMention<'_>,
    text: &str,
    in_variable: bool,
) -> bool {
    let is_likely = in_variable && is_store(declaration);
    let is_loopback = port.is_some() && LOOPBACK.contains(&host);
    // The address of an edge may be meant for browsers.
    let is_internal =
        is_likely || (port.is_some() && (is_store(declaration) || declaration.ingress.is_empty()));
    let is_url = || text.contains(&format!("://{host}"));
    let is_named = name_of(component).as_str() == host;
    let mut members = declaration.groups.iter().flat_map(|group| &group.members);
    (is_named && is_likely)
        || members.any(|member| {
            let mut ports = member.ports.iter().flat_map(|own| &own.port);
            let listens = ports.any(|own| port.is_none_or(|port| own.get() == port));
            if is_named || member.name.as_str() == host {
                return is_likely || listens || is_url();
            }
            let is_there = || {
                let machine = view.site.host(member.host).into_iter();
                let mut addresses = machine.flat_map(|machine| &machine.addresses);
                member.host.name() == host || addresses.any(|it| it.ip.to_string() == host)
            };
            listens && ((is_likely && is_loopback) || (is_internal && is_there()))
        })
}

fn help(
    view: &View<'_>,
    reader: &Name,
    component: &dyn Component,
    declaration: &Declaration,
) -> String {
    let name = name_of(component);
    let mut earlier = view
        .declared
        .iter()
        .take_while(|(other, _)| name_of(*other) != reader);
    let is_earlier = earlier.any(|(other, _)| name_of(*other) == name);
    let variable = match is_earlier {
        true => name.as_str().replace('-', "_"),
        false => format!("Service::named(\"{name}\")"),
    };
    let calls_back = declaration
        .required_needs()
        .any(|need| need.endpoint.component == *reader);
    match (component.kind(), declaration.endpoints.first()) {
        ("service", _) if calls_back && declaration.endpoint("http").is_some() => {
            format!("use `{variable}.url().optional()`: `{name}` needs `{reader}`, which therefore starts first")
        }
        ("service", _) if declaration.endpoint("http").is_some() => {
            format!("use `{variable}.url()`, or `{variable}.http().host()` and `{variable}.http().port()`")
        }
        ("service", Some(first)) => format!("use `{variable}.port(\"{}\")`, which is its host and port", first.name),
        _ if is_store(declaration) => "use a value of the store, such as `pg.primary().host()`, `cache.port()` or `cache.url()`".to_owned(),
        (kind, _) => format!("use one of its values, which `cargo xtask options {kind}` lists"),
    }
}

fn check_literal_addresses(view: &View<'_>, report: &mut Report) {
    let mut reported = BTreeSet::new();
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        let others = view
            .declared
            .iter()
            .filter(|(other, _)| name_of(*other) != name);
        let is_own_port = |port: u16| {
            service
                .ports
                .iter()
                .chain(&service.fixed_ports)
                .any(|set| set.value.port.get() == port)
        };
        for typed in service.texts() {
            let (text, variable, place) = (typed.text(), typed.variable(), &typed.location);
            let mut named = host_mentions(variable.unwrap_or_default(), &text);
            named
                .retain(|(host, port)| !(LOOPBACK.contains(host) && port.is_some_and(is_own_port)));
            let found = named.into_iter().find_map(|mention| {
                let other = others.clone().find(|(other, declaration)| {
                    refers_to(
                        view,
                        *other,
                        declaration,
                        mention,
                        &text,
                        variable.is_some(),
                    )
                });
                Some((mention.0, other?))
            });
            let Some((host, (other, declaration))) = found else {
                continue;
            };
            if !reported.insert((typed.origin.clone(), place.to_string())) {
                continue;
            }
            report.push(
                LITERAL_ADDRESS
                    .warning(format!("{place} of `{name}` has the address of a component as text"))
                    .primary(typed.origin.clone(), format!("`{host}` is an address of `{}`", name_of(*other)))
                    .note("the firewall has no rule for this connection, and other targets have other addresses")
                    .help(help(view, name, *other, declaration))
                    // The line may have a password, too.
                    .redacted(),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_where_a_program_would_read_one() {
        let cases: [(&str, &str, &[HostMention<'_>]); 8] = [
            ("DB_HOST", "10.0.0.2", &[("10.0.0.2", None)]),
            ("PGHOST", "pg", &[("pg", None)]),
            ("URL", "redis://cache/0", &[("cache", None)]),
            ("URL", "jdbc:postgresql://a:5000/app", &[("a", Some(5000))]),
            ("SEEDS", "a:1,b:2", &[("a", Some(1)), ("b", Some(2))]),
            ("BIND_HOST", "10.0.0.2", &[]),
            ("ALLOWED_HOSTS", "10.0.0.2", &[]),
            ("CACHE_STORE", "cache", &[]),
        ];
        for (variable, text, hosts) in cases {
            assert_eq!(host_mentions(variable, text), hosts, "{variable}={text}");
        }
    }
}
