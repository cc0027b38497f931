//! The script with which a host tries the cluster as its clients do, and prints the results as metrics.

use std::collections::BTreeMap;

use serde_json::json;

use crate::file_tree::{File, header};
use crate::literal::HostName;
use crate::plan::{ClientProbe, Index, Member, Plan, Text};
use crate::targets::hosts::symbols::fill_symbol;
use crate::targets::shell;
use crate::template;

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "probes.sh";

/// The command with which a host runs these words in one of its members.
pub(super) fn exec_in_member(
    plan: &Plan,
    index: &Index<'_>,
    member: &Member,
    args: &[Text],
) -> String {
    let project = plan.identity().project();
    format!(
        "docker exec {project}-{}-1 {}",
        member.name,
        line(index, member, args)
    )
}

fn line(index: &Index<'_>, member: &Member, args: &[Text]) -> String {
    shell::line(
        args.iter()
            .map(|word| word.resolve(|symbol| fill_symbol(index, member, symbol))),
    )
}

/// The script of each host that has something to try.
pub(super) fn scripts<'p>(plan: &'p Plan, index: &Index<'_>) -> BTreeMap<&'p HostName, File> {
    let mut calls: BTreeMap<&HostName, String> = BTreeMap::new();
    for floating in &plan.floating_ips {
        for member in plan
            .workload(&floating.group)
            .iter()
            .flat_map(|group| &group.members)
        {
            *calls.entry(&member.host).or_default() += &format!("holds {}\n", floating.ip);
        }
    }
    for probe in &plan.probes {
        let command = match probe.is_on_host {
            true => line(index, &probe.member, &probe.command),
            false => exec_in_member(plan, index, &probe.member, &probe.command),
        };
        let call = shell::line(["probe", probe.component.as_str(), &probe.description]);
        *calls.entry(&probe.member.host).or_default() += &format!("{call} {command} &\n");
    }
    let functions = template::render(
        "probes.sh",
        include_str!("probes.sh.hbs"),
        &json!({
            "header": header(&plan.cluster),
            "series": ClientProbe::SERIES,
            "holds": ClientProbe::VIRTUAL_IP_SERIES,
        }),
    );
    calls
        .into_iter()
        .map(|(host, calls)| (host, File::text(format!("{functions}{calls}wait\n"))))
        .collect()
}
