//! Alerts and dashboard that fit every application: whether its instances are up.

use crate::component::monitoring::{Alert, Dashboard, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::plan::{EXIT_STATUS_SERIES, TaskRuns};

/// The alerts of a service with this number of instances.
pub(super) fn rules(name: &Name, instances: usize) -> RuleGroup {
    let impact_note = if instances > 1 {
        format!("The other instances of {name} keep serving.")
    } else {
        format!("It is the only instance, so {name} is unavailable.")
    };
    let one = "up{$job,instance=\"a\"}";
    let other = "up{$job,instance=\"b\"}";
    RuleGroup::of(name).procedures(&[("*JobAbsent", "not-scraped"), ("ServiceInstanceDown", "instance-lost")])
        .alert(
            Alert::new(
                "ServiceInstanceDown",
                Severity::Critical,
                Duration::secs(60),
                "up{$job} == 0",
            )
            .says(
                "Service instance {{ $labels.instance }} is down",
                format!(
                    "{impact_note} Check the instance's logs. It restarts automatically if its process exits."
                ),
            )
            .fires(
                &[(one, "0x15"), (other, "1x15")],
                &[("instance", "a"), ("job", "$name")],
            )
            .silent(&[(one, "1x15"), (other, "1x15")]),
        )
        .alert(
            Alert::new(
                format!("{}JobAbsent", pascal_case(name)),
                Severity::Critical,
                Duration::secs(300),
                "absent(up{$job})",
            )
            .says(
                format!("Metrics for {name} are not being scraped"),
                format!(
                    "Until this is fixed, no other alert about {name} can fire. Compare the running scrape jobs with the \
                     generated configuration."
                ),
            )
            .fires(&[("up{job=\"another\",instance=\"a\"}", "1x15")], &[("job", "$name")])
            .silent(&[(one, "0x15")]),
        )
}

/// The alerts of a service with a schedule: its last run failed, or none has succeeded for too long.
pub(super) fn scheduled_run_alerts(name: &Name, runs: &TaskRuns) -> RuleGroup {
    let (schedule, late) = (&runs.schedule, runs.overdue_after.as_secs());
    let status = format!("{EXIT_STATUS_SERIES}{{task=\"$name\",instance=\"a\",host=\"h\"}}");
    let mtime = "node_textfile_mtime_seconds{file=\"/told/$name.prom\",instance=\"a\",host=\"h\"}";
    // The clock of an alert test starts at 0.
    let at = |age: u64| format!("-{age}x60");
    let (long_ago, lately) = (at(late + 1), at(late - 600));
    RuleGroup::of(name).procedures(&[("TaskFailed", "run-failed"), ("TaskLate", "run-failed")])
        .alert(
            Alert::new(
                "TaskFailed",
                Severity::Warning,
                Duration::minutes(1),
                format!("{EXIT_STATUS_SERIES}{{task=\"$name\"}} != 0"),
            )
            .says(
                format!("the last run of {name} failed"),
                format!(
                    "It is not retried before its next scheduled time ({schedule}). Read its log on {{{{ $labels.host }}}}, \
                     and run it by hand once the cause is fixed."
                ),
            )
            .fires(
                &[(&status, "3x60")],
                &[("task", "$name"), ("instance", "a"), ("host", "h")],
            )
            .silent(&[(&status, "0x60")]),
        )
        .alert(
            Alert::new(
                "TaskLate",
                Severity::Warning,
                Duration::minutes(5),
                format!("time() - node_textfile_mtime_seconds{{file=~\".+/$name[.]prom\"}} > {late}"),
            )
            .says(
                format!("{name} has not succeeded for {}", runs.overdue_after),
                format!(
                    "Its schedule is: {schedule}. Check on {{{{ $labels.host }}}} when it runs next, and whether it is paused. \
                     If a run may take longer, set `.timeout(…)`."
                ),
            )
            .fires(
                &[(mtime, &long_ago)],
                &[("file", "/told/$name.prom"), ("instance", "a"), ("host", "h")],
            )
            .silent(&[(mtime, &lately)]),
        )
}

/// The panels of a service.
pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last(
                "Instances up",
                Unit::Number,
                &[("sum(up{$job})", "instances")],
            ),
            Panel::lines(
                "Instance status",
                Unit::UpDown,
                &[("up{$job}", "{{instance}}")],
            ),
            Panel::lines(
                "Scrape duration",
                Unit::Seconds,
                &[("scrape_duration_seconds{$job}", "{{instance}}")],
            ),
        ],
    )
}

/// `NewApi` of `new-api`.
fn pascal_case(name: &Name) -> String {
    let words = name.as_str().split('-').map(|word| {
        let mut letters = word.chars();
        let first = letters.next().map(|letter| letter.to_ascii_uppercase());
        first.into_iter().chain(letters).collect::<String>()
    });
    words.collect()
}
