//! Checks that a client that expects one address does not get a list.

use crate::check::address_lists::{UnexpectedList, is_proxied, unexpected_lists};
use crate::check::loss::timed_claims;
use crate::check::reference::{complete_address, single_host};
use crate::component::{Check, Component, Declaration, Part, Rule, View, name_of};
use crate::literal::{Duration, Name};
use crate::localization::format_list;
use crate::model::Setting;
use crate::product::BUILT_IN;
use crate::report::{Diagnostic, Report};

pub(in crate::check) const ADDRESS_LIST_RULE: Rule = Rule {
    code: "L0418",
    ensures: "Ensure a client that expects one address has a proxy, an agent or an instance on its own host.",
    explain: r#"`pg.primary().dsn("app")`, `cache.url()`, `consul.http()` and `api.url()` are one address, because each client uses the proxy,
agent or instance on its own host. If one of its hosts has none, all its instances get the addresses of all members, joined by
commas. Many drivers cannot parse that. Those that can wait for minutes at a member whose host has gone silent.

Run the proxy on every host of the client. Hosts may have different proxies for the same store. For a service on other hosts,
add a load balancer:

    let haproxy = cluster.add(HaProxy::new("haproxy").on(hosts).balances(&api, "http", 8001));
    service.env("API_URL", haproxy.url("http", "http"))

It is an error if the list breaks the time of `survives_within(…)`, or if it joins the URLs of several proxies. Otherwise it is a
warning, which you can accept if the client reads the list and has timeouts."#,
    source: "RFC 3986, section 3.2: a URL has one host; libpq: `connect_timeout` is unlimited by default",
    check: Check::Described(check_address_lists),
};

fn check_address_lists(view: &View<'_>, report: &mut Report) {
    for (client, declaration) in &view.declared {
        for list in unexpected_lists(&view.by_component, *client) {
            // `L0419` is an error for the same list.
            if !single_host::splits_address(*client, &list.need.endpoint) {
                report.extend(finding(view, *client, declaration, &list));
            }
        }
    }
}

fn finding(
    view: &View<'_>,
    client: &dyn Component,
    declaration: &Declaration,
    list: &UnexpectedList<'_>,
) -> Option<Diagnostic> {
    let UnexpectedList { need, nearest, .. } = list;
    let hosts = format_list(list.unserved_hosts.iter().map(|host| host.name()));
    let (group, server) = (&need.group, nearest.component);
    let title = format!("`{group}` needs an instance of `{server}` on {hosts}");
    let violated_time = violated_failover_time(view, name_of(client), declaration, list);
    let mut finding = if violated_time.is_some() || joins_urls_of_proxies(view, client, list) {
        ADDRESS_LIST_RULE.error(title)
    } else if complete_address::joins_text(client, &need.endpoint) {
        // `L0420` has the same advice.
        return None;
    } else {
        ADDRESS_LIST_RULE.warning(title)
    };
    let count = list.entry_point.group.members.len();
    let problem_text = format!("gets a list of {count} addresses instead of one");
    finding = finding.primary(need.origin.clone(), problem_text);
    if let Some(member) = nearest.group.members.first() {
        let label_text = format!("`{}` runs only here", nearest.group.name);
        finding = finding.secondary(member.origin.clone(), label_text);
    }
    if let Some(time) = violated_time {
        finding = finding
            .secondary(time.origin.clone(), format!("the claim is {}", time.value))
            .note("a client that can read the list waits for minutes at a silent host");
    }
    Some(finding.help(help(view, list, &hosts)))
}

/// The time of a claim that binds the client, and whose failures can take a member of the list.
fn violated_failover_time<'v>(
    view: &'v View<'_>,
    client: &Name,
    declaration: &Declaration,
    list: &UnexpectedList<'_>,
) -> Option<&'v Setting<Duration>> {
    // A claim holds before and after a move, and need not in the passes between.
    if declaration.optional.contains(&list.need.endpoint) || !view.cluster.pinned_members.is_empty()
    {
        return None;
    }
    let hosts = list.entry_point.group.hosts();
    let claims = timed_claims(&view.site, &view.by_component, client, &hosts);
    claims.first().map(|claim| claim.time)
}

/// Lurus hands out the URL of a proxy for drivers that take only one. What a team's own proxy hands out is not known.
fn joins_urls_of_proxies(
    view: &View<'_>,
    client: &dyn Component,
    list: &UnexpectedList<'_>,
) -> bool {
    let wanted = &list.need.endpoint;
    let mut parts = client.values().into_iter().flat_map(|value| value.parts());
    let is_built_in = view
        .component(list.entry_point.component)
        .is_some_and(|proxy| BUILT_IN.iter().any(|it| it.manual.kind == proxy.kind()));
    parts.any(|part| matches!(part, Part::Urls { endpoint, .. } if endpoint == wanted))
        && is_proxied(&view.by_component, wanted)
        && is_built_in
}

fn help(view: &View<'_>, list: &UnexpectedList<'_>, hosts: &str) -> String {
    let (wanted, server) = (&list.need.endpoint, list.nearest.component);
    let remedies = &view.by_component[server].remedies;
    if let Some(remedy) = remedies.get(&*wanted.endpoint) {
        return remedy.clone();
    }
    let more_hosts = format!("add {hosts} at the end of the `.on(…)` of `{server}`");
    if !view
        .component(server)
        .is_some_and(|it| it.http_role().is_application)
    {
        return more_hosts;
    }
    let (variable, port) = (server.as_str().replace('-', "_"), &wanted.endpoint);
    format!(
        "{more_hosts}; or add `.balances(&{variable}, \"{port}\", 8001)` to an `HaProxy` on the hosts of `{}`, and use `haproxy.url(\"http\", \"{port}\")`",
        list.need.group
    )
}
