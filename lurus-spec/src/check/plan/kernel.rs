//! Checks that the members of a host do not need conflicting kernel settings.

use std::collections::BTreeMap;

use crate::check::plan::origin;
use crate::component::{Check, Rule};
use crate::literal::HostName;
use crate::plan::{KernelSetting, Plan, Workload};
use crate::report::Report;

pub(super) const KERNEL_SETTINGS_RULE: Rule = Rule {
    code: "L1010",
    ensures: "Ensure the members of a host do not need conflicting kernel settings.",
    explain: r"Members that use host networking share its kernel. If one needs `net.ipv4.ip_unprivileged_port_start` to be
80 and another needs 443, the last line in the host's file wins, and the program that needs the other value does not
start.

Put the two on different hosts, or on ports for which one value is enough.",
    source: "sysctl.d(5): of two lines for one key, the last one wins",
    check: Check::Planned(check_kernel_settings),
};

fn check_kernel_settings(plan: &Plan, report: &mut Report) {
    let mut wanted: BTreeMap<(&HostName, &str), (&Workload, &KernelSetting)> = BTreeMap::new();
    let needs = |workload: &Workload, setting: &KernelSetting| {
        format!("`{}` needs it to be {}", workload.name, setting.value)
    };
    for (workload, member) in plan.members() {
        for setting in &workload.kernel {
            let (key, host) = (setting.key, &member.host);
            let (first, other) = *wanted.entry((host, key)).or_insert((workload, setting));
            if other.value != setting.value {
                report.push(
                    KERNEL_SETTINGS_RULE
                        .error(format!("{key} on host {host} cannot have two values"))
                        .primary(origin(workload), needs(workload, setting))
                        .secondary(origin(first), needs(first, other))
                        .help("put them on different hosts, or let both use the same value"),
                );
            }
        }
    }
}
