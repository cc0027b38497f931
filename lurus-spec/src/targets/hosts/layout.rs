//! Where a cluster lives on a host: one place for all who log in, which only root can read.
//!
//! In: a plan. Out: paths, and shell lines that find the files where they were deployed elsewhere.

use crate::plan::Plan;
use crate::targets::hosts::Hosts;

impl Hosts {
    /// The folder on a host with the compose file, the configuration and the secrets of a cluster: `/opt/lurus/shop`.
    pub fn folder(plan: &Plan) -> String {
        format!("/opt/{}/{}", plan.identity().label_prefix(), plan.cluster)
    }

    /// The folder on a host with the lock, and with what Lurus has to remember there. No cluster has a dot in its name.
    pub fn state_folder(plan: &Plan) -> String {
        format!("{}.state", Hosts::folder(plan))
    }

    /// The file that a host has while it is out of service. It says why: `reboot` or `maintenance`.
    pub fn maintenance_marker(plan: &Plan) -> String {
        let mark = super::holds::Hold::Maintenance.marker_name();
        format!("{}/{mark}", Hosts::state_folder(plan))
    }

    /// The file with the boot ID that a host had when a reboot began, until all its hosts are done.
    pub fn reboot_marker(plan: &Plan) -> String {
        format!("{}/reboot", Hosts::state_folder(plan))
    }

    /// The file on a host that lists, one path in each line, the described system files in whose place the host keeps its own.
    pub(crate) fn unmanaged_list(plan: &Plan) -> String {
        format!("{}/left-alone", Hosts::state_folder(plan))
    }

    /// Shell lines for root that set `folder` to where a host has the files of a cluster. That is [`folder`](Self::folder), unless
    /// only another one has them: whoever deploys with other tools may use any. COMPAT(0.2.0): it used a home folder.
    pub(crate) fn find_folder(plan: &Plan) -> String {
        let (cluster, project) = (&plan.cluster, plan.identity().project());
        let default_value = Hosts::folder(plan);
        format!(
            r#"label=com.docker.compose.project
folder=$({{
    echo {default_value}
    docker ps --all --filter "label=$label={project}" --filter label=com.docker.compose.oneoff=False --format "{{{{.Label \"$label.working_dir\"}}}}"
    getent passwd | cut -d : -f 6 | sed 's|$|/{cluster}|'
}} 2> /dev/null | while IFS= read -r at; do
    if grep -qsxE 'name: "?{project}"?' "$at/docker-compose.yml"; then echo "$at" && break; fi
done)
folder=${{folder:-{default_value}}}
"#
        )
    }
}
