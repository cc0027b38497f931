//! Checks that members are placed on hosts, and that those that vote keep a majority.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Group, GroupMember, Quorum, Rule, View, backticked, label_origins};
use crate::literal::Name;
use crate::localization::format_list;
use crate::model::HostRef;
use crate::report::{Diagnostic, Origin, Report};

pub(super) const QUORUM_SIZE_RULE: Rule = Rule {
    code: "L0201",
    ensures: "Ensure a quorum has 3, 5 or 7 members, or a single one in a cluster without failover.",
    explain: r"A quorum keeps working while a majority of them is alive. A majority of 3 is 2, and a majority of 4 is 3:
the fourth member is one more that can fail, but the group does not survive more failures. Two members are worse than
one, because both must be alive. With more than seven, every write waits for a majority of many disks, without any
benefit.

Place the component on 3 hosts (one may be lost), on 5 (two) or on 7 (three). A single member is lost with its host; if
that is acceptable, call `.without_failover()` on the cluster.",
    source: "etcd, FAQ: why an odd number of members, and what is the maximum; Raft (Ongaro 2014)",
    check: Check::Described(check_quorum_size),
};

pub(super) const QUORUM_SPREAD_RULE: Rule = Rule {
    code: "L0202",
    ensures: "Ensure the members of a quorum run on different hosts, and warn when one of three zones holds their majority.",
    explain: r"Two voters on one host are lost together, so a group of three may not survive the loss of a single host.
The same applies to zones, if hosts declare theirs: when one zone holds a majority of the members, its loss stops the
others as well. If a site has two zones, one of them always holds a majority, so there is no warning. The runbook then
shows that no zone may be lost. A third zone, even with one small host, would change that.

Use a different host for every member, and hosts in three zones where there are three.",
    source: "etcd, FAQ: failure tolerance; Raft (Ongaro 2014)",
    check: Check::Described(check_quorum_spread),
};

pub(super) const PLACEMENT_RULE: Rule = Rule {
    code: "L0203",
    ensures: "Ensure every component is placed on a host.",
    explain: r"A component without a host has no members: no files are generated for it, and components that need it have nothing to
connect to.

List its hosts in order, in `.on(…)`. In a repository from `lurus new`, `hosts` is all hosts of the cluster. The n-th member runs on the n-th
host, so adding a host at the end does not move any other member.",
    source: "the meaning of a workload in a plan: each member lives on exactly one host",
    check: Check::Described(check_placement),
};

fn voters<'v>(view: &'v View<'_>) -> impl Iterator<Item = (&'v Group, Quorum)> {
    view.groups()
        .filter_map(|(_, group)| group.quorum.map(|quorum| (group, quorum)))
}

fn check_quorum_size(view: &View<'_>, report: &mut Report) {
    for (group, quorum) in voters(view) {
        let count = group.members.len();
        // `L0203` reports components without members.
        let Some(first) = group.members.first() else {
            continue;
        };
        let why = match count {
            3 | 5 | 7 => continue,
            1 if view.cluster.allows_one_member() => continue,
            1 => "losing its host stops it".to_owned(),
            2 => "both must be alive".to_owned(),
            4 | 6 => format!(
                "a majority is {}, so the extra member does not help to survive another failure",
                count / 2 + 1
            ),
            _ => "every write waits for a majority of them".to_owned(),
        };
        let (members, help) = match count {
            1 => (
                "member",
                "place it on 3 hosts, or call `.without_failover()` on the cluster",
            ),
            _ => ("members", "place it on 3, 5 or 7 hosts"),
        };
        let finding = QUORUM_SIZE_RULE.error(format!(
            "`{}` has {count} {members}, but {} needs 3, 5 or 7",
            group.name, quorum.of
        ));
        report.push(finding.primary(first.origin.clone(), why).help(help));
    }
}

fn check_quorum_spread(view: &View<'_>, report: &mut Report) {
    let all = view.site.inventory.hosts().iter();
    let all_zones: BTreeSet<&Name> = all.filter_map(|host| host.zone.as_ref()).collect();
    for (group, quorum) in voters(view) {
        let mut hosts: BTreeMap<HostRef, Vec<&GroupMember>> = BTreeMap::new();
        let mut zones: BTreeMap<&Name, Vec<&GroupMember>> = BTreeMap::new();
        for member in &group.members {
            hosts.entry(member.host).or_default().push(member);
            let host = view.site.host(member.host);
            if let Some(zone) = host.and_then(|host| host.zone.as_ref()) {
                zones.entry(zone).or_default().push(member);
            }
        }
        let (all, of) = (group.members.len(), quorum.of);
        let majority = all / 2 + 1;
        let loses_quorum = |lost: usize| all - lost < majority;
        let mut is_spread = true;
        for (host, members) in hosts.iter().filter(|(_, members)| members.len() > 1) {
            is_spread = false;
            let names = backticked(members.iter().map(|member| &member.name));
            let finding = QUORUM_SPREAD_RULE.error(format!("{names} are on the same host, {host}"));
            let lost = members.len();
            let note = if loses_quorum(lost) {
                let survivors = all - lost;
                format!("losing {host} leaves {survivors} of {all} members: {of} has no majority")
            } else {
                format!("{of} loses {lost} members at once if {host} is lost")
            };
            report.push(
                label_placements(finding, members)
                    .note(note)
                    .help("use a different host for each member"),
            );
        }
        // A warning about zones does not help if members share a host or are too few. With only two zones, one of them always
        // holds a majority.
        if !is_spread || all_zones.len() < 3 || all < 3 {
            continue;
        }
        for (zone, members) in zones
            .iter()
            .filter(|(_, members)| loses_quorum(members.len()))
        {
            let finding =
                QUORUM_SPREAD_RULE.warning(format!("losing zone {zone} stops `{}`", group.name));
            let (here, zones) = (members.len(), format_list(&all_zones));
            report.push(
                label_placements(finding, members)
                    .note(format!(
                        "zone {zone} holds {here} of {all} members, and {of} needs {majority} of them alive"
                    ))
                    .help(format!("spread the members over three of the zones {zones}")),
            );
        }
    }
}

/// Adds a label for each place where the members were placed; members that were placed together share one label.
fn label_placements(finding: Diagnostic, members: &[&GroupMember]) -> Diagnostic {
    let mut places: BTreeMap<&Origin, Vec<&Name>> = BTreeMap::new();
    for member in members {
        places.entry(&member.origin).or_default().push(&member.name);
    }
    let places = places.into_iter();
    let places =
        places.map(|(origin, names)| (origin, format!("{} placed here", backticked(names))));
    label_origins(finding, places)
}

fn check_placement(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let mut groups = declaration.groups.iter();
        if groups.all(|group| !group.members.is_empty()) {
            continue;
        }
        let meta = component.meta();
        let name = &meta.name.value;
        let finding = PLACEMENT_RULE.error(format!("`{name}` has no host"));
        report.push(
            match &meta.on {
                Some(on) => finding.primary(on.origin.clone(), "this list has no host"),
                None => finding.primary(meta.name.origin.clone(), "has no `.on(…)`"),
            }
            .help("list its hosts, as in `.on(hosts.take(3))` for the first three"),
        );
    }
}
