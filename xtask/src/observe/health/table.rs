//! The alerts and the table of `status`.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Kind, Workload};

use super::HealthReport;
use crate::observe::drift::abbreviate;
use crate::observe::history::History;
use crate::system::terminal::{WARNING, align_columns};

pub(crate) fn text(health_report: &HealthReport<'_>) -> String {
    if health_report.running.is_empty() {
        return String::new();
    }
    let mut out: String = health_report
        .alerts()
        .iter()
        .map(|line| format!("{WARNING}alert:{WARNING:#} {line}\n"))
        .collect();
    for risk in health_report.risks() {
        out += &format!("{WARNING}at risk:{WARNING:#} {risk}\n");
    }
    let rows = rows(health_report);
    let (mut table, mut above) = (String::new(), "");
    for (name, value) in &rows {
        table += &format!("  {}\t{value}\n", if name == above { "" } else { name });
        above = name;
    }
    out + &align_columns(&table)
}

fn rows(health_report: &HealthReport<'_>) -> Vec<(String, String)> {
    let plan = health_report.plan;
    let mut rows = Vec::new();
    for step in &plan.order {
        let groups = plan
            .workloads
            .iter()
            .filter(|group| group.component == step.component && group.kind == Kind::Service);
        for group in groups {
            rows.extend(
                group_row(health_report, group)
                    .into_iter()
                    .map(|value| (group.name.to_string(), value)),
            );
        }
    }
    let mut row = |name: &str, value| rows.push((name.to_owned(), value));
    for address in plan
        .floating_ips
        .iter()
        .map(|floating| floating.ip.to_string())
    {
        if let Some(hosts) = health_report
            .vip_holders(&address)
            .filter(|hosts| !hosts.is_empty())
        {
            row("virtual IP", format!("{address} on {}", abbreviate(&hosts)));
        }
    }
    if let Some(disk) = health_report.disks().last() {
        row(
            "fullest disk",
            format!(
                "{} on {}: {} % used, {} GiB free",
                disk.mount,
                disk.host,
                disk.percent,
                disk.free_kib >> 20
            ),
        );
    }
    let mut left: BTreeMap<&str, i64> = BTreeMap::new();
    for (days, name) in health_report
        .lines("certificates")
        .filter_map(|(_, line)| line.split_once(' '))
    {
        if let Ok(days) = days.parse() {
            left.entry(name)
                .and_modify(|min| *min = i64::min(*min, days))
                .or_insert(days);
        }
    }
    if !left.is_empty() {
        let mut left = Vec::from_iter(left);
        left.sort_by_key(|(_, days)| *days);
        row(
            "certificates",
            abbreviate(&Vec::from_iter(left.iter().map(
                |(name, days)| match days {
                    ..0 => format!("{name}: expired"),
                    0 => format!("{name}: no full day left"),
                    1 => format!("{name}: 1 day left"),
                    2.. => format!("{name}: {days} days left"),
                },
            ))),
        );
    }
    let deployed = health_report
        .histories()
        .filter_map(History::last_deployment);
    for (entry, commit) in
        BTreeMap::from_iter(deployed.map(|both| (&both.1.hash, both))).into_values()
    {
        let result = (entry.result != "done").then(|| format!(" ({})", entry.result));
        row(
            "deployed",
            format!(
                "{} \"{:.50}\", by {} at {} UTC{}",
                commit.short(),
                commit.subject,
                entry.by,
                entry.time,
                result.unwrap_or_default()
            ),
        );
    }
    rows
}

fn group_row(health_report: &HealthReport<'_>, group: &Workload) -> Vec<String> {
    let names = || group.members.iter().map(|member| member.name.as_str());
    let serves = |name: &&str| health_report.is_serving(group, name);
    let state = if group.gate.is_some() { "ready" } else { "up" };
    let unknown = group
        .members
        .iter()
        .filter(|member| health_report.is_unknown(group, member));
    let unknown = unknown.count();
    let is_unknown = unknown == group.members.len();
    let unknown = match unknown {
        0 => String::new(),
        count => format!(", {count} unknown"),
    };
    // A quorum counts the members on the store's own list.
    let list = health_report.member_lists.agreed_lists.get(&group.name);
    let is_listed = |name: &&str| {
        list.is_none_or(|list| {
            list.iter()
                .any(|entry| entry.is_voter && entry.name == *name)
        })
    };
    let serving = match is_unknown {
        true => "unknown: no member answers".to_owned(),
        false => format!(
            "{} of {} {state}{unknown}",
            names().filter(serves).filter(is_listed).count(),
            list.map_or(0, Vec::len).max(group.members.len())
        ),
    };
    if group.connections.is_some() {
        let images = names().filter_map(|name| health_report.running.get(name));
        let versions: BTreeSet<&str> = images
            .filter_map(|image| image.split('@').next()?.rsplit(':').next())
            .collect();
        return vec![
            versions
                .into_iter()
                .chain([serving.as_str()])
                .collect::<Vec<_>>()
                .join(", "),
        ];
    }
    let mut said: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for name in names() {
        for (_, line) in health_report.lines(&format!("summary.{name}")) {
            said.entry(line).or_default().push(name);
        }
    }
    // A store keeps its row when none of its members answers.
    let is_store =
        group.resizing.is_some() || (!group.volumes.is_empty() && group.status.is_some());
    match (said.is_empty(), &group.leads) {
        (true, Some(_)) if is_unknown => vec![serving],
        (true, Some(_)) => vec![format!("no primary answers, {serving}")],
        (true, None) => Vec::from_iter(is_store.then_some(serving)),
        (false, _) => said
            .iter()
            .map(|(line, members)| format!("{}: {line}", abbreviate(members)))
            .collect(),
    }
}
