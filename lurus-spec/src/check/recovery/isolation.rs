//! Whether backups are far enough from the data that they hold.

use std::collections::BTreeSet;

use crate::check::recovery::backups_of;
use crate::component::{
    Check, Copied, Data, Declaration, Group, GroupMember, Means, Rule, Site, View, name_of,
};
use crate::literal::Name;
use crate::model::{FailureDomain, HostRef};
use crate::plan::Plan;
use crate::report::Report;

pub(super) const ISOLATION_RULE: Rule = Rule {
    code: "L0218",
    ensures: "Ensure no host, and no zone if the cluster claims to survive zones, holds data with all its backups.",
    explain: r#"If one host holds a database and its only backups, a failed disk or a cancelled server takes both, and nothing is left to
restore from. The same applies to a zone, if the cluster claims to survive the loss of one.

A host may hold the backups and one of several members. When it is lost, the backups are lost, but not the data: the other
members still have its newest state. The runbook says so.

Place the backups on another host, or give them a copy in a bucket with `.offsite(…)`. If you can afford to lose the data with its host,
write `.may_be_lost("why")` on its component. Its backups then still undo a bad migration or a deleted table."#,
    source: "the meaning of a backup: it has to outlive the data that it holds",
    check: Check::Deployed(check_isolation),
};

fn check_isolation(view: &View<'_>, _: &[&Plan], report: &mut Report) {
    let backups = backups_of(view);
    for (component, declaration) in &view.declared {
        let store = name_of(*component);
        if view.cluster.may_lose_data(component.meta()) {
            continue;
        }
        let mut store_backups =
            Vec::from_iter(backups.iter().filter(|backup| backup.store == store));
        // A claim has to hold for the backups that it names, whatever others there are.
        if store_backups.iter().any(|backup| backup.claim.is_some()) {
            store_backups.retain(|backup| backup.claim.is_some());
        }
        let places = Vec::from_iter(store_backups.iter().map(|backup| match &backup.objectives {
            Some(promise) => &promise.hosts[..],
            None => backup.repository.meta().hosts(),
        }));
        // Backups outside of the cluster are on none of its hosts.
        if store_backups.is_empty() || places.iter().any(|hosts| hosts.is_empty()) {
            continue;
        }
        let (meta, backup_component) = (
            store_backups[0].repository.meta(),
            name_of(store_backups[0].repository),
        );
        for (domain, lost, member) in
            domains_losing_both(&view.site, store, declaration, &places.concat())
        {
            report.push(
                ISOLATION_RULE
                    .error(format!(
                        "losing {domain} {lost} loses data of `{store}` with all its backups"
                    ))
                    .primary(
                        meta.blame(meta.on.as_ref()),
                        format!("`{backup_component}` keeps the backups here"),
                    )
                    .primary(member.origin.clone(), format!("`{store}` has its data here"))
                    .help(format!(
                        "move `{backup_component}` to another {domain}, or add `.offsite(Bucket::new(\"https://s3.example.com\", \"shop-offsite\"))` \
                         to it; or, if you can afford to lose the data, write `.may_be_lost(\"the reason\")` on `{store}`"
                    )),
            );
        }
    }
}

/// Each host or zone whose loss takes a part of a store's data together with these hosts, and a member that has that part.
pub(super) fn domains_losing_both<'d>(
    site: &Site<'_>,
    store: &Name,
    declaration: &'d Declaration,
    hosts: &[HostRef],
) -> Vec<(FailureDomain, String, &'d GroupMember)> {
    let mut losses = site.description.survives.iter();
    let zones_count = losses.any(|claim| claim.value.domain == FailureDomain::Zone);
    let parts = data_shards(declaration, site.data_of(store).as_ref()).into_iter();
    let lost = parts.filter_map(|members| {
        let data_hosts = members.iter().map(|member| member.host);
        let all = hosts.iter().copied().chain(data_hosts).collect();
        let (domain, lost) = shared_failure_domain(site, &all, zones_count)?;
        Some((domain, lost, *members.first()?))
    });
    lost.collect()
}

/// The parts of a component's data, each with the members that have a copy of it.
fn data_shards<'d>(declaration: &'d Declaration, data: Option<&Data>) -> Vec<Vec<&'d GroupMember>> {
    let archives: Vec<&Name> = match data {
        Some(Data::Copied(Copied {
            means: Means::Archive(archives),
            ..
        })) => archives.iter().map(|archive| &archive.group).collect(),
        Some(
            Data::Copied(Copied {
                means: Means::Program(_),
                ..
            })
            | Data::Files(_)
            | Data::WithoutBackup(_)
            | Data::Expendable(_),
        )
        | None => Vec::new(),
    };
    let metrics = declaration.metrics.iter();
    let exporters =
        metrics.filter(|metrics| metrics.sidecar_of.is_some() || metrics.probe_target.is_some());
    let exporters: BTreeSet<&Name> = exporters.map(|metrics| &metrics.group).collect();
    let has_data = |group: &&Group| match archives.as_slice() {
        [] => !group.task && !group.on_host && !exporters.contains(&group.name),
        archives => archives.contains(&&group.name),
    };
    let mut parts = Vec::new();
    for group in declaration.groups.iter().filter(has_data) {
        // Where the component needs any one of some members, these are copies of each other, and nobody else has their part.
        let copies = declaration.survival.iter().filter_map(|condition| {
            let members = group.members.iter();
            let members = members.filter(|member| condition.of.contains(&member.name));
            let members: Vec<&GroupMember> = members.collect();
            (condition.minimum == 1 && !members.is_empty()).then_some(members)
        });
        let copies: Vec<Vec<&GroupMember>> = copies.collect();
        // Otherwise every member has all of the data.
        if copies.is_empty() {
            parts.push(group.members.iter().collect());
        }
        parts.extend(copies);
    }
    parts
}

/// The host that these are, or the zone that all of them are in if zones count.
fn shared_failure_domain(
    site: &Site<'_>,
    hosts: &BTreeSet<HostRef>,
    zones_count: bool,
) -> Option<(FailureDomain, String)> {
    if let (Some(host), 1) = (hosts.first(), hosts.len()) {
        return Some((FailureDomain::Host, host.to_string()));
    }
    if !zones_count {
        return None;
    }
    let zones = hosts.iter().map(|host| site.host(*host)?.zone.as_ref());
    let zones: Option<BTreeSet<&Name>> = zones.collect();
    let mut zones = zones?.into_iter();
    let zone = zones.next()?;
    let is_only = zones.next().is_none();
    is_only.then(|| (FailureDomain::Zone, zone.to_string()))
}
