//! The container settings that no pod of a `restricted` namespace can have.

use crate::localization::format_list;
use crate::plan::Plan;
use crate::report::Report;
use crate::targets::k3s::check::UNSUPPORTED;
use crate::targets::k3s::findings::{omit_component_help, origin};

const POD_SECURITY_REASON: &str = "the pod security standard `restricted` forbids it";

pub(super) fn check(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        let container = &workload.container;
        let mut refuse = |what: &str, options: &[&str], why: &str| {
            let mut settings = plan.settings.get(&workload.component).into_iter().flatten();
            let set = settings.find(|set| options.contains(&set.option));
            let place = set
                .map(|set| set.origin.clone())
                .or_else(|| origin(workload));
            report.extend(place.map(|place| {
                UNSUPPORTED
                    .error(format!("on `k3s`, `{}` cannot have {what}", workload.name))
                    .primary(place, why.to_owned())
                    .help(format!(
                        "remove this setting; if the service needs it, {}",
                        omit_component_help(&workload.component)
                    ))
            }));
        };
        let mut added = container.capabilities.clone();
        added.remove("NET_BIND_SERVICE");
        if !added.is_empty() {
            refuse(
                &format_list(&added),
                &["drops_to_user", "capabilities"],
                POD_SECURITY_REASON,
            );
        }
        if !container.host_mounts.is_empty() {
            refuse(
                "paths of its host",
                &["host_path", "host_path_writable"],
                POD_SECURITY_REASON,
            );
        }
        if container.allows_setuid {
            refuse("setuid programs", &["allow_setuid"], POD_SECURITY_REASON);
        }
        if container.hostname.is_some() {
            refuse(
                "this host name",
                &["hostname"],
                "a StatefulSet names its pods",
            );
        }
        if container.pids_limit.is_some() {
            refuse(
                "a limit of processes",
                &["pids_limit"],
                "Kubernetes has one limit for all pods of a host",
            );
        }
    }
}
