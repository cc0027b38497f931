//! Alerts about the off-site copy. The repository serves their metrics, so they also fire if the off-site container is gone.

use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::literal::{Duration, Name};
use crate::product::backups::Backups;
use crate::product::backups::offsite::WAL_DELAY;
use crate::product::backups::series::{FRESH_TIMESTAMP, old_timestamp, test_series};

const LABELS: [(&str, &str); 2] = [("job", "$name"), ("instance", "a")];
const FAILURE_IMPACT: &str = "PostgreSQL and the local backups are not affected, but losing the site now would lose more than planned. Follow \"The off-site copy is failing or late\" in the runbook.";

/// `store` is any of the stores, for the tests of the alerts.
pub(in crate::product::backups) fn add_alerts(
    rules: RuleGroup,
    backups: &Backups,
    store: &Name,
    has_wal: bool,
) -> RuleGroup {
    let copies = backups.task_runs(backups.schedule_or_default().value);
    let tests = backups.task_runs(backups.restore_tests_or_default().value);
    let failing = threshold_alert(
        "OffsiteFailing",
        "offsite_backup_failing",
        "> 0",
        ["1x60", "0x60"],
    )
    .says(
        "the off-site bucket refuses the copy, or does not answer",
        FAILURE_IMPACT,
    );
    let unprotected = threshold_alert("OffsiteUnprotected", "offsite_backup_protected", "== 0", ["0x60", "1x60"]).says(
        "the protection of the off-site bucket is not proven",
        "Whoever breaks into the hosts may be able to destroy the off-site copy too. Follow \"The off-site bucket is not protected\" in the runbook.",
    );
    let late_alert = overdue_alert("OffsiteLate", "current", None, copies.timeout, 15).says(
        "the newest backups have not reached the off-site bucket",
        FAILURE_IMPACT,
    );
    let unproven = overdue_alert("OffsiteRestoreTestOverdue", "proven_restore", Some(store), tests.overdue_after, 60).says(
        "the last off-site restore test of {{ $labels.store }} failed or did not start",
        "Nobody knows whether the off-site copy can be restored. Follow \"The off-site copy is failing or late\" in the runbook.",
    );
    let wal = has_wal.then(|| {
        overdue_alert("OffsiteWalLate", "wal", None, WAL_DELAY, 10).says(
            "WAL does not reach the off-site bucket in time",
            FAILURE_IMPACT,
        )
    });
    let rules = rules.procedures(&[
        ("OffsiteFailing", "offsite-fails"),
        ("OffsiteLate", "offsite-fails"),
        ("OffsiteWalLate", "offsite-fails"),
        ("OffsiteRestoreTestOverdue", "offsite-fails"),
        ("OffsiteUnprotected", "offsite-unprotected"),
    ]);
    let alerts = [failing, unprotected, late_alert, unproven].into_iter();
    alerts.chain(wal).fold(rules, RuleGroup::alert)
}

fn threshold_alert(
    name: &'static str,
    metric: &str,
    condition: &str,
    [bad, good]: [&str; 2],
) -> Alert {
    let (series, expression) = (
        test_series(metric, None),
        format!("{metric}{{$job}} {condition}"),
    );
    Alert::new(name, Severity::Warning, Duration::minutes(10), expression)
        .fires(&[(&series, bad)], &LABELS)
        .silent(&[(&series, good)])
}

/// Fires once a timestamp has been older than `limit` for these minutes.
fn overdue_alert(
    name: &'static str,
    what: &str,
    store: Option<&Name>,
    limit: Duration,
    minutes: u64,
) -> Alert {
    let (metric, limit) = (
        format!("offsite_backup_{what}_timestamp_seconds"),
        limit.as_secs(),
    );
    let (series, expression) = (
        test_series(&metric, store),
        format!("time() - {metric}{{$job}} > {limit}"),
    );
    let mut labels = LABELS.to_vec();
    labels.extend(store.map(|store| ("store", store.as_str())));
    Alert::new(
        name,
        Severity::Warning,
        Duration::minutes(minutes),
        expression,
    )
    .fires(&[(&series, &old_timestamp(limit + 1))], &labels)
    .silent(&[(&series, FRESH_TIMESTAMP)])
}
