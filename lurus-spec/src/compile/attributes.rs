//! The `.gitattributes` of a cluster's folder, which says what a pull request folds.
//!
//! A file is open unless it repeats another one, or is a program of Lurus. Its name cannot tell that: users have scripts too.

use std::collections::BTreeMap;

use crate::component::Cluster;
use crate::file_tree::{File, header};
use crate::model::Described as _;
use crate::plan::{Plan, Workload};
use crate::product::BUILT_IN;
use crate::product::service::Service;

pub(super) const FILE_NAME: &str = ".gitattributes";

/// GitHub, Gitea and Forgejo know the first attribute, GitLab the second.
const GENERATED_ATTRIBUTES: &str = "linguist-generated gitlab-generated";
const NOT_GENERATED_ATTRIBUTES: &str = "-linguist-generated -gitlab-generated";

/// What is folded in the directories of built-in members: programs and dashboards.
const BOILERPLATE: &[(&str, &str)] = &[
    ("*", ".sh"),
    ("*", ".py"),
    ("*", ".lua"),
    ("grafana-dashboards", ".json"),
];

/// The exceptions: users' rules and dashboards, and the scripts that hold streams, the retention of logs, shards, the primary and migrations.
const CONFIGURATION: &[&str] = &[
    "own.*",
    "streams.sh",
    "schema.sh",
    "form.sh",
    "server.sh",
    "migrate*.sh",
];

/// The last line that matches a path decides.
pub(super) fn file(cluster: &Cluster, plans: &BTreeMap<&'static str, Plan>) -> File {
    let hosts = plans.get("hosts");
    let mut lines = vec![
        format!("# {}", header(&cluster.name.value)),
        "# Pull requests show every file, except copies and built-in programs.".to_owned(),
        format!("* {NOT_GENERATED_ATTRIBUTES}"),
    ];
    let root = hosts.map_or("/local", |_| "/hosts/*");
    for pattern in [
        "/README.zh.md",
        "/book/**/*.zh.md",
        "/k3s/*.sh",
        "/*/*.tests.yml",
    ] {
        lines.push(format!("{pattern} {GENERATED_ATTRIBUTES}"));
    }
    lines.push(format!("{root}/*.sh {GENERATED_ATTRIBUTES}"));
    lines.push(format!("{root}/lib/** {GENERATED_ATTRIBUTES}"));
    let reviewed = hosts.or(plans.get("local"));
    for workload in reviewed.iter().flat_map(|plan| &plan.workloads) {
        if is_built_in(cluster, workload) {
            let patterns = boilerplate(workload).into_iter();
            lines.extend(
                patterns.map(|pattern| format!("{root}/config/{pattern} {GENERATED_ATTRIBUTES}")),
            );
        }
    }
    lines.extend(
        CONFIGURATION
            .iter()
            .map(|name| format!("{name} {NOT_GENERATED_ATTRIBUTES}")),
    );
    if let Some(hosts) = hosts {
        lines.push(format!("/book/** {GENERATED_ATTRIBUTES}"));
        lines.push(format!("/local/** {GENERATED_ATTRIBUTES}"));
        // What is omitted on hosts has its only copy here.
        let local = plans.get("local").into_iter();
        for (workload, member) in local.flat_map(|plan| plan.members()) {
            if hosts.workload(&workload.name).is_none() {
                lines.push(format!(
                    "/local/config/{}/** {NOT_GENERATED_ATTRIBUTES}",
                    member.name
                ));
            }
        }
    }
    File::text(lines.join("\n") + "\n")
}

/// Whether Lurus, and not its user, has written the programs of a workload.
fn is_built_in(cluster: &Cluster, workload: &Workload) -> bool {
    let mut components = cluster.components.iter();
    let owner = components.find(|component| component.meta().name.value == workload.component);
    owner.is_some_and(|owner| {
        let kind = owner.kind();
        kind != Service::KIND && BUILT_IN.iter().any(|known| known.manual.kind == kind)
    })
}

/// The patterns of [`BOILERPLATE`] that match a file of a workload, for each of its members.
fn boilerplate(workload: &Workload) -> Vec<String> {
    let mut patterns = Vec::new();
    for &(folder, extension) in BOILERPLATE {
        let dirs = workload.config.iter();
        let dirs = dirs.filter(|dir| folder == "*" || dir.mount.file_name() == folder);
        let mut files = dirs.flat_map(|dir| &dir.files);
        if files.any(|file| file.name.ends_with(extension)) {
            for member in &workload.members {
                patterns.push(format!("{}/{folder}/*{extension}", member.name));
            }
        }
    }
    patterns
}
