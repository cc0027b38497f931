//! Checks that a scheduled task runs on every day that its schedule names.

use crate::check::plan::origin;
use crate::component::{Check, Rule, label_origins};
use crate::plan::{Kind, Plan};
use crate::report::{Origin, Report};

pub(super) const DST_GAP_RULE: Rule = Rule {
    code: "L1011",
    ensures: "Warn of a scheduled time that daylight saving time skips.",
    explain: r#"In most time zones of Europe and America, the clocks go forward on one night of the year. In Berlin, 02:00
to 02:59 does not exist on that day. A task at 02:30 does not run then, and nothing reports it: systemd and Kubernetes
both wait for the next 02:30, so that two backups are 47 hours apart. In autumn, that hour or the one before it occurs
twice, and Kubernetes runs the task twice.

Write a time outside these hours, such as `04:30 Europe/Berlin`, or a time in UTC, which has every hour on every day:
`01:30`."#,
    source: "observed with `systemd-analyze calendar` of systemd 252; the tests of github.com/robfig/cron, which Kubernetes uses",
    check: Check::Planned(check_dst_gap),
};

fn check_dst_gap(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        let Kind::Scheduled(runs) = &workload.kind else {
            continue;
        };
        let schedule = &runs.schedule;
        let Some(gap) = schedule.missed_run_gap() else {
            continue;
        };
        let component = &workload.component;
        let title = format!("`{component}` misses a run when the clocks go forward");
        // Where the author typed it. A component may have several tasks by one schedule, which are one finding.
        let text = schedule.to_string();
        let settings = plan.settings.get(component).into_iter().flatten();
        let typed = settings.filter(|set| set.value == text);
        let mut places: Vec<Origin> = typed.map(|set| set.origin.clone()).collect();
        if places.is_empty() {
            places.push(origin(workload));
        }
        let label = format!("runs on the schedule `{text}`");
        let places = places.iter().map(|place| (place, label.clone()));
        let hours = gap.as_secs() / 3600;
        report.push(
            label_origins(DST_GAP_RULE.warning(title), places)
                .note(format!(
                    "daylight saving time skips that time once a year in {}, so two runs are {hours} hours apart",
                    schedule.zone()
                ))
                .help("write a time of 04:00 or later, or a time in UTC"),
        );
    }
}
