//! Hosts that `reboot` or `maintenance` has taken out of service.

use lurus_spec::plan::Plan;

use super::{Finding, Kind, RunQuery};
use crate::step::DowntimePurpose;
use crate::system::target::On;

pub(super) fn out_of_service(plan: &Plan, on: On, host: &str, purpose: DowntimePurpose) -> Finding {
    let (message, command) = purpose.explain(plan, on, host);
    Finding {
        subject: None,
        kind: Kind::Unfinished,
        message,
        fix_commands: vec![command],
    }
}

/// On Kubernetes, these are the cordoned nodes.
pub(super) fn cordoned_nodes(plan: &Plan, run_query: &RunQuery<'_>) -> Vec<Finding> {
    let line = "kubectl get nodes --field-selector spec.unschedulable=true -o name";
    let answer = match run_query(line) {
        Ok(answer) => answer,
        Err(why) => {
            return vec![Finding {
                subject: None,
                kind: Kind::Unknown,
                message: format!("cannot tell whether a host is in maintenance: {why}"),
                fix_commands: vec![line.to_owned()],
            }];
        }
    };
    let hosts = answer.lines().filter_map(|line| line.strip_prefix("node/"));
    hosts
        .map(|host| out_of_service(plan, On::K3s, host, DowntimePurpose::Maintenance))
        .collect()
}
