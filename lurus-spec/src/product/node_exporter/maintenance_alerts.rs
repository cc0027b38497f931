//! Alerts about hosts that still work, and that nobody would look at for months.

use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::literal::Duration;

pub(super) fn with_alerts(group: RuleGroup) -> RuleGroup {
    let required = r#"node_md_disks_required{$job,instance="a",host="h",device="md0"}"#;
    let active = r#"node_md_disks{$job,instance="a",host="h",device="md0",state="active"}"#;
    let raid = Alert::new(
        "HostRaidDegraded",
        Severity::Warning,
        Duration::minutes(5),
        "max by (job, host, device) (node_md_disks_required{$job}) > max by (job, host, device) (node_md_disks{$job,state=\"active\"})",
    )
    .says(
        "RAID {{ $labels.device }} on {{ $labels.host }} is degraded",
        "The next disk that fails may take its data. `cat /proc/mdstat` on the host shows which one is missing.",
    )
    .fires(&[(required, "2x60"), (active, "1x60")], &[("job", "$name"), ("host", "h"), ("device", "md0")])
    .silent(&[(required, "2x60"), (active, "2x60")]);

    let since = r#"reboot_required_since_seconds{$job,instance="a",host="h"}"#;
    let reboot = Alert::new(
        "HostRebootPending",
        Severity::Warning,
        Duration::minutes(15),
        "time() - min by (job, host) (reboot_required_since_seconds{$job}) > 604800",
    )
    .says(
        "{{ $labels.host }} has needed a reboot for more than a week",
        "It has installed updates, such as a kernel, that are not in effect yet.",
    )
    .fires(&[(since, "-691200x60")], &[("job", "$name"), ("host", "h")])
    .silent(&[(since, "-518400x60")]);

    group
        .procedures(&[
            ("HostRaidDegraded", "raid"),
            ("HostRebootPending", "reboot-pending"),
        ])
        .alert(raid)
        .alert(reboot)
}
