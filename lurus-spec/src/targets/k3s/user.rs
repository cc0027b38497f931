//! The users that pods run as.
//!
//! In: a plan. Out: findings about workloads without a numeric user ID.

use crate::component::{Check, Rule};
use crate::plan::Plan;
use crate::report::Report;
use crate::targets::k3s::fields::run_as_ids;
use crate::targets::k3s::findings::origin;

pub(super) const NUMERIC_USER_RULE: Rule = Rule {
    code: "L0909",
    ensures: "Ensure every K3S pod has a numeric user ID before it starts.",
    explain: "\
No pod may run as root. If the description sets no user, the image decides, and Kubernetes reads only the user's name from the
image. An image without a user runs as root, and an image with a name, such as `USER app`, might. Kubernetes starts neither: the
pod stays at `CreateContainerConfigError`, with \"container has runAsNonRoot and image has non-numeric user\". The same image runs
under Docker without a warning, so the problem is not visible before.

Set the numeric user, and let the image's program run as it. Files that the program reads must be readable by all users. It can
write to volumes, to `/tmp` and to the paths of `.writes(…)`. If the image already sets a numeric user, use the same number.
Otherwise choose one above 10,000, which no user of a host has.

    Service::new(\"api\", images::API).user(10001)",
    source: "Kubernetes: `runAsNonRoot`, Pod Security Standards (`restricted`); `verifyRunAsNonRoot` of the kubelet",
    check: Check::Planned(check_numeric_user),
};

fn check_numeric_user(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        // Another rule refuses a user without a numeric ID.
        if workload.user.is_some() || run_as_ids(workload).is_some() {
            continue;
        }
        let Some(origin) = origin(workload) else {
            continue;
        };
        let ordered = &plan.delegated.retained_certificates;
        let mut mounted = workload.provided_files.iter();
        let help = if mounted.any(|files| ordered.contains(&files.name)) {
            "the ACME client needs root: write `.certificate(…)` in place of `.acme(…)`, or do not keep the edge on `k3s`"
        } else {
            "write `.user(10001)` on the service, or set `unprivileged` in the workload of your own component"
        };
        report.push(
            NUMERIC_USER_RULE
                .warning(format!("`{}` has no numeric user ID", workload.name))
                .primary(
                    origin,
                    format!("the image {} decides which user it runs as", workload.image),
                )
                .note("its pods never start, unless the image sets a numeric user that is not root")
                .help(help),
        );
    }
}
