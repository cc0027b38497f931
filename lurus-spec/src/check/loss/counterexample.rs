//! Findings about claims that do not hold: the failure, the condition that breaks, the places of
//! its members, and the fix.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use super::topology::{Condition, Domain, DomainMembers, MinimumRule, Topology};
use super::{MAX_LISTED, SURVIVAL_RULE, survivor_count};
use crate::component::{
    Declaration, Group, HttpRoute, ScaleOut, Value, View, backticked, label_origins, name_of,
};
use crate::literal::Name;
use crate::localization::Language;
use crate::model::{FailureDomain, Host, Loss, Setting};
use crate::report::{Diagnostic, Origin};

/// The finding that a component's own conditions break within a claim.
pub(super) fn outage_finding<'a>(
    view: &View<'_>,
    topology: &Topology<'a>,
    claim: &Setting<Loss>,
    component: &'a Name,
) -> Option<Diagnostic> {
    let (kind, except) = (claim.value.domain, &claim.value.except);
    let violated: Vec<(&Condition<'a>, Vec<DomainMembers<'a>>)> = topology
        .conditions(component)
        .iter()
        .filter_map(|condition| {
            let lost = match &claim.value.named_domain {
                Some(named) => topology.single_domain_cut(condition, kind, named)?,
                None => topology.minimal_cut_set(condition, kind)?,
            };
            (lost.len() <= claim.value.count).then_some((condition, lost))
        })
        .collect();
    let (condition, lost) = violated.iter().min_by_key(|(_, lost)| lost.len())?;
    let dependents: Vec<&Name> = topology
        .dependents(component)
        .into_iter()
        .filter(|name| !except.contains(*name))
        .collect();
    let is_excepted = except.contains(component);
    if is_excepted && dependents.is_empty() {
        return None;
    }

    let stops = if is_excepted {
        backticked(dependents.iter())
    } else {
        format!("`{component}`")
    };
    let title = if lost.is_empty() {
        format!("{stops} is unavailable even without a failure")
    } else {
        format!("losing {} stops {stops}", format_domains(kind, lost))
    };
    let mut finding = label_origins(
        SURVIVAL_RULE.error(title),
        placement_labels(condition, kind, lost),
    );
    let routes = routes_to_excepted(view, topology, &claim.value, component, &dependents);
    for (proxy, route) in &routes {
        let text = format!(
            "`{proxy}` routes `{}` to `{}`, which is excepted",
            route.paths(),
            route.to.component
        );
        finding = finding.secondary(route.origin.clone(), text);
    }
    if is_excepted {
        for (dependent, _) in &view.declared {
            let name = &dependent.meta().name;
            let has_route = routes.iter().any(|(proxy, _)| **proxy == name.value);
            if dependents.contains(&&name.value) && !has_route {
                let text = format!("`{}` needs `{component}` but is not excepted", name.value);
                finding = finding.secondary(name.origin.clone(), text);
            }
        }
    }
    finding = finding
        .secondary(claim.origin.clone(), "this is what the cluster claims")
        .note(format!(
            "`{component}` needs {}: {}",
            condition.description,
            survivors_text(condition, lost)
        ));
    for (other, lost) in &violated {
        if !std::ptr::eq(*other, *condition) {
            finding = finding.note(format!(
                "losing {} leaves it without {} as well: {}",
                format_domains(kind, lost),
                other.description,
                survivors_text(other, lost)
            ));
        }
    }
    if let Some(note) = survived_losses_note(topology, component, kind, lost) {
        finding = finding.note(note);
    }
    if !is_excepted && !dependents.is_empty() {
        let verb = if dependents.len() == 1 {
            "needs"
        } else {
            "need"
        };
        finding = finding.note(format!(
            "{} {verb} `{component}`",
            backticked(dependents.iter())
        ));
    }
    let remedy = fix_advice(view, topology, &claim.value, component, condition);
    if !is_excepted {
        let accept = format!(
            "accept the downtime, with `{}` in the claim",
            except_call(component)
        );
        return Some(finding.help(match remedy {
            Ok(remedy) => format!("{remedy}; or {accept}"),
            Err(why) => format!("{accept}: {why}"),
        }));
    }
    let calls: String = dependents.iter().map(|name| except_call(name)).collect();
    let optional = |among: &[&Name]| match needs_by_value(view, component, among) {
        Some(reader) => {
            format!("; or, if `{reader}` can work without it, add `.optional()` to the value")
        }
        None => String::new(),
    };
    let Some((proxy, route)) = routes.first() else {
        return Some(finding.help(format!(
            "except the components that need `{component}` too: add `{calls}`; \
             or include `{component}` in the claim again{}",
            optional(&dependents)
        )));
    };
    let service = &route.to.component;
    let mut remedy = remedy.map_or_default(|remedy| format!("{remedy}; or "));
    if service == component {
        remedy +=
            &format!("add `{calls}`, and see in `explain failover` which hosts stop a site; or ");
    }
    let finding = finding.note(format!(
        "a proxy counts as stopped when one of its routes is; \
         `{calls}` would give up the claim for all routes of `{proxy}`"
    ));
    Some(finding.help(format!(
        "{remedy}remove the route, and reach `{service}` with `cargo xtask tunnel {} {service}`{}",
        view.cluster.name.value,
        optional(&topology.transitive_needs(service))
    )))
}

/// The routes of `dependents` to excepted components that stop with this excepted one, each with its proxy.
fn routes_to_excepted<'v>(
    view: &'v View<'_>,
    topology: &Topology<'_>,
    claim: &Loss,
    component: &Name,
    dependents: &[&Name],
) -> Vec<(&'v Name, HttpRoute)> {
    let mut found = Vec::new();
    if !claim.except.contains(component) {
        return found;
    }
    for (proxy, _) in &view.declared {
        let name = name_of(*proxy);
        let sites = proxy.http_role().sites;
        for route in sites.into_iter().flat_map(|site| site.routes) {
            let to = &route.to.component;
            if dependents.contains(&name)
                && claim.except.contains(to)
                && topology.transitive_needs(to).contains(&component)
            {
                found.push((name, route));
            }
        }
    }
    found
}

/// The first of `dependents` that needs the component because of a value.
fn needs_by_value<'v>(
    view: &'v View<'_>,
    component: &Name,
    dependents: &[&Name],
) -> Option<&'v Name> {
    let leads = |value: &&Value| value.endpoints().any(|to| &to.component == component);
    view.declared
        .iter()
        .filter(|(other, declaration)| {
            other.values().iter().any(leads)
                && declaration
                    .required_needs()
                    .any(|need| &need.endpoint.component == component)
        })
        .map(|(other, _)| name_of(*other))
        .find(|name| dependents.contains(name))
}

/// Labels for the members that are lost, at the places that put them there.
fn placement_labels<'a>(
    condition: &Condition<'a>,
    kind: FailureDomain,
    lost: &[DomainMembers<'a>],
) -> impl Iterator<Item = (&'a Origin, String)> + use<'a> {
    let mut texts: BTreeMap<&'a Origin, Vec<String>> = BTreeMap::new();
    for share in lost {
        let mut members_by_origin: BTreeMap<&Origin, Vec<String>> = BTreeMap::new();
        for member in &share.members {
            members_by_origin
                .entry(&member.origin)
                .or_default()
                .push(match kind {
                    FailureDomain::Host => format!("`{}`", member.name),
                    FailureDomain::Zone => format!("`{}` ({})", member.name, member.host),
                });
        }
        for (origin, names) in members_by_origin {
            let are = match names.len() {
                1 => "is",
                2 => "are both",
                _ => "are all",
            };
            let place = match share.domain {
                Domain::Host(host) => format!("on {host}"),
                Domain::Zone(zone) => format!("in zone {zone}"),
            };
            texts
                .entry(origin)
                .or_default()
                .push(format!("{} {are} {place}", format_list(&names)));
        }
    }
    if let (true, Some(member)) = (lost.is_empty(), condition.members.first()) {
        texts.entry(&member.origin).or_default();
    }
    let texts = texts.into_iter();
    texts.map(|(origin, texts)| (origin, texts.join(", ")))
}

/// A note about smaller or other losses that the component survives.
fn survived_losses_note<'a>(
    topology: &Topology<'a>,
    component: &Name,
    kind: FailureDomain,
    lost: &[DomainMembers<'a>],
) -> Option<String> {
    match lost.len() {
        0 => None,
        1 => {
            let fatal: BTreeSet<Domain<'_>> = topology
                .conditions(component)
                .iter()
                .flat_map(|condition| {
                    let tolerated_losses =
                        condition.members.len().saturating_sub(condition.minimum);
                    let shares = topology.members_by_domain(condition, kind).into_iter();
                    shares.filter(move |share| share.members.len() > tolerated_losses)
                })
                .map(|share| share.domain)
                .collect();
            let all = topology.domains(kind);
            let harmless: Vec<&Domain<'_>> = all
                .iter()
                .filter(|domain| !fatal.contains(domain))
                .collect();
            let of = format!("of {} {kind}s", all.len());
            Some(match harmless.len() {
                0 => format!("{of}, it cannot survive the loss of any"),
                1..=MAX_LISTED => format!("{of}, it survives losing {}", joined(&harmless, "or")),
                many => format!("{of}, it survives losing any one of {many} others"),
            })
        }
        2 => Some(format!("it survives the loss of any one {kind}")),
        more => Some(format!("it survives the loss of any {} {kind}s", more - 1)),
    }
}

/// How to make a condition hold, or why nothing can.
fn fix_advice<'a>(
    view: &View<'_>,
    topology: &Topology<'a>,
    claim: &Loss,
    component: &Name,
    condition: &Condition<'a>,
) -> Result<String, String> {
    let (count, kind) = (claim.count, claim.domain);
    let mut declared = view.declared.iter();
    let declared = declared.find(|(other, _)| &other.meta().name.value == component);
    let remedy = declared.and_then(|(_, candidate)| {
        candidate
            .remedies
            .get(condition.description.of(Language::English))
    });
    if let Some(remedy) = remedy {
        return Ok(remedy.clone());
    }
    if let ([only], Some((_, declaration))) = (condition.members.as_slice(), declared) {
        match scale_out_advice(&only.name, declaration) {
            ScaleOut::WithHosts => {}
            ScaleOut::With(how) => return Ok(how.to_owned()),
            ScaleOut::Never => {
                let only = &only.name;
                return Err(format!("nothing replaces `{only}` automatically"));
            }
        }
    }
    if let Some(named) = &claim.named_domain {
        let (least, members) = (condition.minimum, &condition.members);
        let groups = declared.map_or(&[][..], |(_, candidate)| candidate.groups.as_slice());
        let are_all = groups.iter().any(|group| {
            let mut counted = members.iter();
            group.members.len() == members.len()
                && counted.all(|member| {
                    group
                        .members
                        .iter()
                        .any(|candidate| candidate.name == member.name)
                })
        });
        let those = match (are_all, least) {
            (true, 1) => format!("1 member of `{component}`"),
            (true, _) => format!("{least} members of `{component}`"),
            (false, _) => format!(
                "{least} of {}",
                backticked(members.iter().map(|member| &member.name))
            ),
        };
        return Ok(format!("place at least {those} outside zone `{named}`"));
    }
    let all = topology.domains(kind);
    let members = condition.members.len();
    // The number of members that are lost with the largest domains when members are spread as evenly as possible.
    let gone_at_best =
        |members: usize| count * (members / all.len()) + count.min(members % all.len());
    let holds =
        |members: &usize| gone_at_best(*members) + condition.minimum_for(*members) <= *members;

    // With more than twice as many members as domains, spreading them cannot get any better.
    let max = 2 * (all.len() + members) + 1;
    // The number of hosts has to be enough for the other conditions too: copies need two where masters need three.
    let mut conditions = topology.conditions(component).iter();
    let majority =
        conditions.any(|condition| matches!(condition.minimum_rule, MinimumRule::Majority));
    let needed = match condition.minimum_rule {
        MinimumRule::AllBut(spare) => (1..=2 * count + 2).find(|members| spare(*members) >= count),
        MinimumRule::Fixed | MinimumRule::Majority => {
            Some(if majority { 2 * count + 1 } else { count + 1 })
        }
    };
    let Some(needed) = needed else {
        return Ok(format!(
            "claim less: no number of members lets `{component}` lose {count} of them in this mode"
        ));
    };
    let Some(enough) = (members..=max).find(holds) else {
        if matches!(condition.minimum_rule, MinimumRule::AllBut(_)) && needed <= all.len() {
            return Ok(format!(
                "keep {} of the {members} members, each in a {kind} of its own",
                all.len()
            ));
        }
        return Ok(format!(
            "add {kind}s ({} are not enough, at least {needed} are needed), or claim less",
            all.len()
        ));
    };
    let placed = declared.map_or(&[][..], |(component, _)| component.meta().hosts());
    let mut hosts: Vec<&str> = Vec::new();
    for host in placed {
        if !hosts.contains(&host.name()) {
            hosts.push(host.name());
        }
    }
    // If each host has one member, the numbers of hosts and members are equal. Otherwise each host adds several members.
    let wanted = if placed.len() == members {
        enough.max(needed)
    } else {
        needed
    };
    let too_few = !hosts.is_empty() && hosts.len() < wanted && wanted <= MAX_LISTED;
    if too_few && kind == FailureDomain::Host {
        let others = eligible_hosts(view, condition).map(|host| host.name.as_str());
        let others: Vec<&str> = others
            .filter(|name| !hosts.contains(name))
            .take(wanted - hosts.len())
            .collect();
        let added = format_list(&others);
        hosts.extend(others);
        if hosts.len() == wanted {
            // The constant of a host would be wrong in a function that also describes staging.
            let first = view.site.inventory.hosts().iter().take(wanted);
            let example = match first.map(|host| host.name.as_str()).eq(hosts) {
                true => format!(", as in `.on(hosts.take({wanted}))`"),
                false => " at the end of its `.on(…)`".to_owned(),
            };
            return Ok(format!(
                "put `{component}` on {wanted} hosts: add {added}{example}"
            ));
        }
    }
    if enough == members {
        let shares = topology.members_by_domain(condition, kind);
        let carried = |domain: &Domain<'_>| {
            shares
                .iter()
                .find(|share| share.domain == *domain)
                .map_or(0, |share| share.members.len())
        };
        let moved = shares.first().and_then(|share| share.members.last());
        let eligible = eligible_hosts(view, condition).map(|host| host.name.as_str());
        let eligible: BTreeSet<&str> = eligible.collect();
        let target = all
            .iter()
            .filter(|domain| !matches!(domain, Domain::Host(host) if !eligible.contains(host)))
            .min_by_key(|domain| carried(domain));
        if let (Some(member), Some(target)) = (moved, target) {
            let place = match target {
                Domain::Host(host) => (*host).to_owned(),
                Domain::Zone(zone) => format!("a host in zone {zone}"),
            };
            let carries = match carried(target) {
                0 => "none".to_owned(),
                some => some.to_string(),
            };
            return Ok(format!(
                "spread {}: move `{}` to {place}, which has {carries} of them",
                condition.description, member.name
            ));
        }
    }
    let more = match enough.saturating_sub(members) {
        1 => "1 member".to_owned(),
        more => format!("{more} members"),
    };
    Ok(format!(
        "add {more} to the {members} of `{component}`, spread over the {kind}s"
    ))
}

/// Hosts that can carry members of a condition, because they have an address on the network where these listen.
fn eligible_hosts<'v>(
    view: &View<'v>,
    condition: &Condition<'_>,
) -> impl Iterator<Item = &'v Host> {
    let inventory = view.site.inventory;
    let network = condition.members.first().and_then(|member| member.network);
    let network = network.and_then(|network| inventory.network(network));
    let hosts = inventory.hosts().iter();
    hosts.filter(move |host| network.is_none_or(|on| host.address_on(&on.name).is_some()))
}

/// How to add members beside the only member that counts. If the description gives this member a role, other members cannot
/// replace it.
fn scale_out_advice(only: &Name, declaration: &Declaration) -> ScaleOut {
    let mut endpoints = declaration.endpoints.iter();
    if endpoints.any(|endpoint| endpoint.fixed_role_holder() == Some(only)) {
        return ScaleOut::Never;
    }
    let mut groups = declaration.groups.iter();
    let has = |group: &&Group| group.members.iter().any(|member| &member.name == only);
    groups
        .find(has)
        .map_or(ScaleOut::WithHosts, |group| group.scale_out)
}

/// The call that excepts a component from a claim, with the most likely name of its variable.
pub(super) fn except_call(component: &Name) -> String {
    format!(".except(&{})", component.as_str().replace('-', "_"))
}

/// `host node-2`, `hosts node-1 and node-2`
fn format_domains(kind: FailureDomain, lost: &[DomainMembers<'_>]) -> String {
    let names: Vec<Domain<'_>> = lost.iter().map(|share| share.domain).collect();
    let plural = if names.len() == 1 { "" } else { "s" };
    format!("{kind}{plural} {}", format_list(&names))
}

/// `1 of 3 is left, 2 are needed`
fn survivors_text(condition: &Condition<'_>, lost: &[DomainMembers<'_>]) -> String {
    let are = |number: usize| if number < 2 { "is" } else { "are" };
    let members = condition.members.len();
    let left = survivor_count(condition, lost);
    let some = match left {
        0 => "none".to_owned(),
        some => some.to_string(),
    };
    let at_least = condition.minimum;
    format!(
        "{some} of {members} {} left, {at_least} {} needed",
        are(left),
        are(at_least)
    )
}

/// `a`, `a and b`, `a, b and c`, `a, b, c, d, e, f and 12 more`
fn format_list(names: &[impl Display]) -> String {
    if names.len() <= MAX_LISTED + 1 {
        return joined(names, "and");
    }
    let visible: Vec<String> = names
        .iter()
        .take(MAX_LISTED)
        .map(ToString::to_string)
        .collect();
    format!(
        "{} and {} more",
        visible.join(", "),
        names.len() - MAX_LISTED
    )
}

fn joined(names: &[impl Display], word: &str) -> String {
    let names: Vec<String> = names.iter().map(ToString::to_string).collect();
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} {word} {last}", rest.join(", ")),
        Some(_) | None => names.concat(),
    }
}

#[cfg(test)]
mod tests {
    use crate::check::check;
    use crate::fixture::{NODES, cluster};
    use crate::model::ImageRef;
    use crate::prelude::{Loss, Nginx, Redis, Service, VirtualHost};

    #[test]
    fn a_route_to_an_excepted_service_does_not_cost_the_edge_its_claim() {
        let mut cluster = cluster();
        let cache = cluster.add(Redis::new("cache").on([NODES[0]]));
        let log = Service::new("log", ImageRef::new("app")).on(NODES);
        let log = cluster.add(log.port("http", 8000).env("CACHE", cache.url()));
        let site = VirtualHost::new("example.com").route("/logs/", log.http());
        cluster.add(Nginx::new("edge").on(NODES).serves(site));
        let cluster = cluster.survives(Loss::of(1).hosts().except(&cache).except(&log));

        let report = check(&cluster).err().unwrap();
        let finding = report.iter().find(|it| it.title.ends_with("stops `edge`"));
        let (finding, help) = finding
            .map(|it| (format!("{it:?}"), it.help.clone().unwrap()))
            .unwrap();
        assert!(finding.contains("routes `/logs/` to `log`"), "{finding}");
        assert!(help.contains("remove the route"), "{help}");
        assert!(help.contains("if `log` can work without it"), "{help}");
        assert!(!help.contains(".except("), "{help}");
    }

    #[test]
    fn the_edge_may_be_excepted_for_a_service_on_one_host() {
        let mut cluster = cluster();
        let main = Service::new("main", ImageRef::new("app")).on([NODES[0]]);
        let main = cluster.add(main.port("http", 8000).volume("media", "/data", "1GiB"));
        let site = VirtualHost::new("example.com").route("/", main.http());
        cluster.add(Nginx::new("edge").on(NODES).serves(site));
        let cluster = cluster.survives(Loss::of(1).hosts().except(&main));
        let report = format!("{:?}", check(&cluster).err().unwrap());
        assert!(report.contains("add `.except(&edge)`, and see"), "{report}");
    }

    #[test]
    fn optional_is_proposed_to_the_service_that_breaks_the_claim() {
        let mut cluster = cluster();
        let cache = cluster.add(Redis::new("cache").on([NODES[0]]));
        let service = |name: &'static str| Service::new(name, ImageRef::new("app")).on(NODES);
        cluster.add(service("copes").env("CACHE", cache.url().optional()));
        let excepted = cluster.add(service("excepted").env("CACHE", cache.url()));
        cluster.add(service("needs").env("CACHE", cache.url()));
        let cluster = cluster.survives(Loss::of(1).hosts().except(&cache).except(&excepted));
        let report = format!("{:?}", check(&cluster).err().unwrap());
        assert!(
            report.contains("if `needs` can work without it"),
            "{report}"
        );
    }
}
