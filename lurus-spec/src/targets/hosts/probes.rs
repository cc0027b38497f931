//! The script with which a host tries the cluster as its clients do, and prints the results as metrics.

use std::collections::BTreeMap;

use crate::file_tree::{File, header};
use crate::literal::HostName;
use crate::plan::{ClientProbe, Index, Member, Text, ir};
use crate::targets::hosts::render::fill;
use crate::targets::shell;

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "probes.sh";

/// The command with which a host runs these words in one of its members.
pub(super) fn inside(
    plan: &ir::Plan,
    index: &Index<'_>,
    member: &Member,
    words: &[Text],
) -> String {
    let project = plan.identity().project();
    format!(
        "docker exec {project}-{}-1 {}",
        member.name,
        line(index, member, words)
    )
}

fn line(index: &Index<'_>, member: &Member, words: &[Text]) -> String {
    shell::line(
        words
            .iter()
            .map(|word| word.resolve(|symbol| fill(index, member, symbol))),
    )
}

/// The script of each host that has something to try.
pub(super) fn scripts<'p>(plan: &'p ir::Plan, index: &Index<'_>) -> BTreeMap<&'p HostName, File> {
    let mut calls: BTreeMap<&HostName, String> = BTreeMap::new();
    for floating in &plan.floating {
        for member in plan
            .workload(&floating.group)
            .iter()
            .flat_map(|group| &group.members)
        {
            *calls.entry(&member.host).or_default() += &format!("holds {}\n", floating.ip);
        }
    }
    for probe in &plan.details.probes {
        let command = match probe.is_on_host {
            true => line(index, &probe.member, &probe.command),
            false => inside(plan, index, &probe.member, &probe.command),
        };
        let call = shell::line(["probe", probe.component.as_str(), &probe.what]);
        *calls.entry(&probe.member.host).or_default() += &format!("{call} {command} &\n");
    }
    let (header, series, holds) = (
        header(&plan.cluster),
        ClientProbe::SERIES,
        ClientProbe::HOLDS,
    );
    let script = |calls| {
        format!(
            r##"#!/bin/sh
# {header}
# Uses the cluster as its clients do, and prints the results as metrics. A comment says why a probe has failed.

# probe COMPONENT WHAT COMMAND…: prints nothing if the container in which it would run is down.
probe() {{
    component=$1 what=$2 success=1
    shift 2
    # Asking a Docker that somebody has stopped would start it.
    [ "$1" != docker ] || [ -e /run/docker.pid ] || return
    if ! said=$(timeout 8 "$@" 2>&1 || timeout 15 "$@" 2>&1); then
        case $said in *' daemon'*) return ;; esac
        printf '# failed: %s: %s fails: %s\n' "$component" "$what" "$(printf %s "${{said:-no answer}}" | head -n 1 | tr -cd ' -~')"
        success=0
    fi
    echo "{series}{{component=\"$component\",probe=\"$what\"}} $success"
}}

holds() {{
    addresses=$(ip -o -4 address) || return
    case $addresses in *" $1/"*) held=1 ;; *) held=0 ;; esac
    echo "{holds}{{address=\"$1\"}} $held"
}}

{calls}wait
"##
        )
    };
    calls
        .into_iter()
        .map(|(host, calls)| (host, File::text(script(calls))))
        .collect()
}
