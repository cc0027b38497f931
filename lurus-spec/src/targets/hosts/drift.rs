//! How a host reports its drift, and when its certificates expire.
//!
//! In: a plan. Out: for each host, a script beside its files that names every difference from them, and a systemd timer that
//! writes both down for the metrics of the host. A host whose metrics nobody collects gets neither.
//!
//! What to ask programs changes with the components, so the script is one of the files that each deployment copies. The timer
//! belongs to the system of the host, and stays as it is.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::json;

use crate::file_tree::{File, header};
use crate::literal::{HostName, Name};
use crate::plan::{
    Content, Cost, DriftCheck, Index, MemberAction, Plan, Symbol, Tls, task_metrics_dir,
};
use crate::targets::compose::{ObservedContainer, Sudo, command};
use crate::targets::hosts::machine::monitored_hosts;
use crate::targets::hosts::unit_names::differences_unit;
use crate::targets::hosts::{Hosts, state, task};
use crate::targets::{shell, upload_cost};
use crate::template;

#[cfg(test)]
mod tests;

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "differences.sh";

/// Shell functions that tell whether a host has updates that only a reboot applies.
pub const NEEDS_REBOOT: &str = include_str!("reboot.sh");

const TEMPLATE: &str = include_str!("differences.sh.hbs");

/// Values for `differences.sh.hbs`.
#[derive(Debug, Default, Serialize)]
struct Script {
    header: String,
    cluster: String,
    /// The file that lists the system files in whose place the host keeps its own.
    left_alone: String,
    /// What prints the packet filter that a file describes, and the one that is loaded.
    described: String,
    loaded: String,
    /// What prints the containers, and the services from which they are made.
    containers: String,
    services: String,
    hashes: &'static str,
}

/// The script of each host that has one.
pub(super) fn scripts<'p>(plan: &'p Plan, index: &Index<'p>) -> BTreeMap<&'p HostName, String> {
    let hosts = monitored_hosts(plan);
    if hosts.is_empty() {
        return BTreeMap::new();
    }
    let common = common_script(plan);
    let scripts = hosts.into_iter().map(|host| (host, common.clone()));
    let mut scripts: BTreeMap<&HostName, String> = scripts.collect();
    for (component, comparisons) in &plan.drift_checks {
        if plan.drift_exporters.contains(component) {
            continue;
        }
        for comparison in comparisons {
            // All members give the same answer, so only the first host that has a script asks.
            let members = comparison.members.iter();
            let members = members.filter_map(|name| index.member(name));
            let mut hosts = members.map(|(_, member)| &member.host);
            let Some(host) = hosts.find(|host| scripts.contains_key(*host)) else {
                continue;
            };
            if let Some(script) = scripts.get_mut(host) {
                *script += &drift_query(plan, index, host, component, comparison);
            }
        }
    }
    scripts
}

/// The part that is the same on every host.
fn common_script(plan: &Plan) -> String {
    let [described, loaded] = state::packet_filters(plan);
    let script = Script {
        header: header(&plan.cluster),
        cluster: plan.cluster.to_string(),
        left_alone: Hosts::unmanaged_list(plan),
        described,
        loaded,
        containers: ObservedContainer::list_command(plan.identity()),
        services: state::service_hashes(plan, plan.cluster.as_str()),
        hashes: state::HASH_FUNCTIONS,
    };
    template::render(SCRIPT, TEMPLATE, &script)
}

/// The lines that ask the members of a component on a host, one after the other until one answers.
fn drift_query(
    plan: &Plan,
    index: &Index<'_>,
    host: &HostName,
    component: &Name,
    comparison: &DriftCheck,
) -> String {
    let action = MemberAction::Run(comparison.command.clone());
    let members = comparison.members.iter();
    let members = members.filter_map(|name| index.member(name));
    let host_members = members.filter(|(_, member)| &member.host == host);
    let query_lines = host_members
        .filter_map(|(_, member)| command(plan, Sudo::No, "", member, &action, &Symbol::token));
    // Only the words of a member that could compare count.
    let query_lines = query_lines.map(|line| format!("$(timeout 60 {line})"));
    let silent = shell::line([format!("{} cannot be compared", comparison.what)]);
    let answers = query_lines
        .chain([silent])
        .map(|answer| format!("said={answer}"));
    let answers: Vec<String> = answers.collect();
    format!(
        "\n{}\nprintf '%s\\n' \"$said\" | sed -n '/./s/^/{component}: /p'\n",
        answers.join(" ||\n    ")
    )
}

/// The system files of a host that tells its differences, by their paths below the root.
pub(super) fn files(plan: &Plan) -> [(String, File); 4] {
    let (unit, project) = (differences_unit(plan), plan.identity().project());
    let file = |path: String, text: String, cost: Cost| {
        let file = File::text(format!("# {}\n{text}", header(&plan.cluster)));
        (path, file.with_reader("the host itself", cost))
    };
    let start = format!("systemctl enable {unit}.timer` and `systemctl restart {unit}.timer");
    let [service, timer] = task::unit_costs(&start);
    let path = format!("etc/systemd/system/{unit}");
    [
        // Each run reads it again.
        file(
            format!("etc/{project}/tell-differences"),
            metrics_script(plan),
            Cost::Nothing,
        ),
        file(
            format!("{path}.service"),
            format!(
                "[Unit]\n\
                 Description=Drift check of {project}\n\
                 After=docker.service\n\
                 \n\
                 [Service]\n\
                 Type=oneshot\n\
                 ExecStart=/bin/sh /etc/{project}/tell-differences\n\
                 TimeoutStartSec=600\n"
            ),
            service,
        ),
        file(
            format!("{path}.timer"),
            format!(
                "[Unit]\n\
                 Description=Drift check of {project}: every ten minutes\n\
                 \n\
                 [Timer]\n\
                 OnBootSec=5min\n\
                 OnUnitActiveSec=10min\n\
                 \n\
                 [Install]\n\
                 WantedBy=timers.target\n"
            ),
            timer,
        ),
        // An alert watches the age of this file. So the file exists before the first comparison, which may never come.
        file(
            format!("etc/tmpfiles.d/{unit}.conf"),
            format!("f {} 0644 root root -\n", metrics_path(plan)),
            upload_cost("systemd-tmpfiles --create"),
        ),
    ]
}

/// The file with the metrics.
fn metrics_path(plan: &Plan) -> String {
    let folder = task_metrics_dir(plan.identity());
    format!("{folder}/{}.prom", DriftCheck::SERIES)
}

/// The script that writes the differences down as metrics, and when certificates expire.
fn metrics_script(plan: &Plan) -> String {
    let project = plan.identity().project();
    let folder = task_metrics_dir(plan.identity());
    let (find, series) = (task::find_files(plan), DriftCheck::SERIES);
    let (chain, expiry) = (Content::CHAIN, Content::EXPIRY_SERIES);
    template::render(
        "tell-differences.sh",
        include_str!("tell-differences.sh.hbs"),
        &json!({
            "unit": differences_unit(plan),
            "told": metrics_path(plan),
            "folder": folder.to_string(),
            "needs_reboot": NEEDS_REBOOT,
            "find": find,
            "script": SCRIPT,
            "project": project,
            "series": series,
            "expiry": expiry,
            "issued": crate::plan::Issuer::FILE,
            "chain": chain,
            "tls": Tls::FOLDER,
        }),
    )
}
