//! Checks that the parts in a component's values make whole addresses.

use crate::component::{
    Check, Component, Declaration, EndpointRef, Need, Part, ProxyChoice, Rule, Value, View, name_of,
};
use crate::literal::Name;
use crate::report::{Diagnostic, Report};

pub(in crate::check) const COMPLETE_ADDRESS_RULE: Rule = Rule {
    code: "L0420",
    ensures: "Ensure a host comes with its port, and no path is joined to a list of addresses.",
    explain: r#"`pg.primary().host()` is the host of a load balancer, which has a port of its own. A driver that gets no port uses its default,
and reaches the local database server: a read-only standby on most hosts. A staging cluster of one host hides this. Ports also
differ between targets, and with TLS. Pass both parts; libpq reads `PGPORT` if the program has no setting for it:

    .env("DB_HOST", pg.primary().host())
    .env("DB_PORT", pg.primary().port())

`api.url()` is a list of URLs unless each host of the client runs an instance, so `api.url() + "/v1"` adds the path only to
the last one. Run the service on each host of the client, or put a load balancer there:

    let haproxy = cluster.add(HaProxy::new("haproxy").on(hosts).balances(&api, "http", 8001));
    service.env("API_URL", haproxy.url("http", "http") + "/v1")"#,
    source: "RFC 3986 section 3.2: a URL has one host, and without a port the default of its scheme",
    check: Check::Described(check_complete_address),
};

fn check_complete_address(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let (name, values) = (name_of(*component), component.values());
        for need in &declaration.needs {
            report.extend(partial_address_finding(view, name, &values, need));
            for pair in values.iter().flat_map(|value| value.parts().windows(2)) {
                report.extend(joined_list(view, name, declaration, need, pair));
            }
        }
    }
}

fn partial_address_finding(
    view: &View<'_>,
    name: &Name,
    values: &[&Value],
    need: &Need,
) -> Option<Diagnostic> {
    let (wanted, store) = (&need.endpoint, &need.endpoint.component);
    let parts = || values.iter().flat_map(|value| value.parts());
    // Beside a whole address, a host is usually the name to verify.
    if parts().any(|part| addressed_endpoint(part) == Some(wanted)) {
        return None;
    }
    let has_host = parts().any(|part| matches!(part, Part::Host(of) if of == wanted));
    let has_port = parts().any(|part| matches!(part, Part::Port(of) if of == wanted));
    let (has, lacks, why) = match (has_host, has_port) {
        (true, false) => (
            "host",
            "port",
            "at the default port, another server or none may answer",
        ),
        (false, true) => ("port", "host", "the host differs between targets"),
        (true, true) | (false, false) => return None,
    };
    let has_http = view
        .declaration(store)
        .is_some_and(|declaration| declaration.endpoint("http").is_some());
    let for_http = match has_http && wanted.endpoint != "http" {
        true => "; for HTTP, take both from `.http()`",
        false => "",
    };
    let title = format!("`{name}` gets the {has} of `{store}`, but not its {lacks}");
    // A port alone fails loudly, and may be meant for a firewall or a label.
    let finding = match has_host {
        true => COMPLETE_ADDRESS_RULE.error(title),
        false => COMPLETE_ADDRESS_RULE.warning(title),
    };
    Some(
        finding
            .primary(need.origin.clone(), why)
            .help(format!(
                "pass `.{lacks}()` of the same endpoint too, in the variable that the program reads{for_http}"
            )),
    )
}

fn addressed_endpoint(part: &Part) -> Option<&EndpointRef> {
    let (Part::Addresses(endpoint) | Part::Urls { endpoint, .. }) = part else {
        return None;
    };
    Some(endpoint)
}

/// Whether a value of the client treats the addresses of an endpoint as one URL.
pub(super) fn joins_text(client: &dyn Component, wanted: &EndpointRef) -> bool {
    let values = client.values().into_iter();
    let mut pairs = values.flat_map(|value| value.parts().windows(2));
    pairs.any(|pair| joined_endpoint(pair).is_some_and(|(endpoint, _)| endpoint == wanted))
}

/// The endpoint that two adjacent parts treat as one URL, and whether they add a path. Schemes of stores allow several hosts;
/// HTTP does not.
fn joined_endpoint(pair: &[Part]) -> Option<(&EndpointRef, bool)> {
    match pair {
        [Part::Urls { endpoint, scheme }, Part::Text(text)]
            if text.starts_with(['/', '?', ':']) =>
        {
            let is_path = *scheme == "http" && text.starts_with('/') && text.len() > 1;
            Some((endpoint, is_path))
        }
        [Part::Text(text), Part::Addresses(endpoint)]
            if text.ends_with("http://") || text.ends_with("https://") =>
        {
            Some((endpoint, false))
        }
        _ => None,
    }
}

fn joined_list(
    view: &View<'_>,
    name: &Name,
    declaration: &Declaration,
    need: &Need,
    pair: &[Part],
) -> Option<Diagnostic> {
    let (endpoint, is_path) =
        joined_endpoint(pair).filter(|(endpoint, _)| **endpoint == need.endpoint)?;
    let client = declaration.group(&need.group);
    let connection_path =
        ProxyChoice::of(&view.by_component, client, endpoint).filter(ProxyChoice::is_list)?;
    let knows_all = matches!(connection_path, ProxyChoice::Each(_));
    let (count, other) = (
        connection_path.entry_points()[0].group.members.len(),
        &endpoint.component,
    );
    let title = format!("`{name}` joins text to a list of {count} addresses of `{other}`");
    let finding = match is_path && !knows_all {
        true => COMPLETE_ADDRESS_RULE.error(title),
        false => COMPLETE_ADDRESS_RULE.warning(title),
    };
    let (variable, port) = (other.as_str().replace('-', "_"), &endpoint.endpoint);
    let help = match knows_all {
        true => "pass the list alone, and the rest in another variable".to_owned(),
        false => format!(
            "run `{other}` on each host of `{name}`; or add `.balances(&{variable}, \"{port}\", 8001)` to an `HaProxy` on those hosts, and use `haproxy.url(\"http\", \"{port}\")`"
        ),
    };
    Some(
        finding
            .primary(
                need.origin.clone(),
                "only one address of the list gets the text",
            )
            .help(help),
    )
}
