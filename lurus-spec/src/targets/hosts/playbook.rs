//! The Ansible playbook, which runs the steps of each host's `apply.sh`.

use crate::file_tree::{File, header};
use crate::plan::Plan;
use crate::targets::hosts::{Hosts, names};

/// The file's name in the folder of the target.
pub(super) const FILE_NAME: &str = "playbook.yml";

/// The name of the script beside it, with which it asks git.
pub(super) const COMMIT_SCRIPT: &str = "commit.sh";

pub(super) fn commit_script(plan: &Plan) -> File {
    let (header, script) = (header(&plan.cluster), include_str!("commit.sh"));
    File::text(format!("#!/bin/sh\n# {header}\n{script}"))
}

/// Its template is not one for Handlebars, because Jinja uses the same braces.
pub(super) fn file(plan: &Plan) -> File {
    let logins = plan
        .workloads
        .iter()
        .flat_map(|workload| plan.logins_of(workload));
    let mut passwords = Vec::from_iter(logins.map(|login| login.password.env_name().to_string()));
    passwords.sort();
    passwords.dedup();
    let shared = if names::uses_shared_file(plan) {
        names::FILE_NAME
    } else {
        ""
    };
    let text = include_str!("playbook.yml")
        .replace("@STATE@", &Hosts::state_folder(plan))
        .replace("@HOME@", &Hosts::folder(plan))
        .replace("@CLUSTER@", plan.folder.as_str())
        .replace("@NAMES@", shared)
        .replace("@PASSWORDS@", &passwords.join("|"));
    File::text(format!("# {}\n{text}", header(&plan.cluster)))
}
