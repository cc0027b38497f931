//! Metrics and alerts of backups: whether they are made, and whether they can be restored.
//!
//! In: the schedules, and the stores. Out: alerts that name the procedure of the runbook to follow. A time that is told as 0
//! means never, so its age is beyond every limit.

use crate::component::monitoring::{Alert, Metrics, RuleGroup, Severity};
use crate::component::{Declaration, Site};
use crate::literal::{Duration, Name};
use crate::product::backups::dashboard::dashboard;
use crate::product::backups::series::{
    FRESH_TIMESTAMP, alert_name_prefix, old_timestamp, store_matcher, test_series,
};
use crate::product::backups::{Backups, METRICS, Offsite, claims, offsite};

/// Adds what is observed of the repository. The needs of the component have to be declared already.
pub(super) fn declare(
    backups: &Backups,
    site: &Site<'_>,
    declaration: &mut Declaration,
    stores: &[Name],
) {
    let name = &backups.meta.name.value;
    // The repository itself connects only to servers that send it their log.
    let sends = |store: &&Name| {
        let mut needs = declaration.needs.iter();
        needs.any(|need| &need.group == name && &need.endpoint.component == *store)
    };
    let (sending, copied): (Vec<&Name>, Vec<&Name>) = stores.iter().partition(sends);
    let mut rules = repository_alerts(RuleGroup::of(name).procedures(&[
        ("BackupsDown", "repository-lost"),
        ("BackupRepositoryUnusable", "not-made"),
        ("BackupLate", "not-made"),
        ("BackupFailed", "not-made"),
        ("BackupCorrupt", "corrupt"),
        ("RestoreTestOverdue", "not-proven"),
        ("RestoreTestFailed", "not-proven"),
        ("RestoreTestMissedRpo", "not-proven"),
        ("RestoreTestMissedWalRpo", "not-proven"),
        ("RestoreTestMissedRto", "too-slow"),
        ("DataTooLargeForRto", "too-slow"),
        ("WalArchivingStalled", "cannot-send"),
        ("WalArchiveGap", "not-made"),
        ("*WalArchivingFailing", "cannot-send"),
        ("*MetricsAbsent", "no-metrics"),
        ("BackupsDiskFull", "disk-full"),
    ]));
    if let Some(store) = stores.first() {
        rules = task_alerts(rules, backups, store);
    }
    if let Some(store) = sending.first() {
        rules = rules.alert(corruption_alert(store));
    }
    let longest = backups.task_runs(backups.schedule_or_default().value);
    let pause = longest.schedule.longest_pause().as_secs();
    let max_gap = Duration::secs(pause.saturating_add(longest.timeout.as_secs()));
    rules = incomplete_restore_alert(rules, "RestoreTestMissedRpo", &copied, max_gap);
    if !sending.is_empty() {
        let longest = backups.archives_or_default().value;
        rules = incomplete_restore_alert(rules, "RestoreTestMissedWalRpo", &sending, longest);
        rules = wal_alerts(rules, &sending, longest);
    }
    rules = claims::alerts(rules, name, site, stores);
    let mut series = include_str!("metrics.tsv");
    if let (Some(_), Some(store)) = (Offsite::of(backups, site), stores.first()) {
        rules = offsite::alerts::add_alerts(rules, backups, store, !sending.is_empty());
        series = concat!(
            include_str!("metrics.tsv"),
            include_str!("offsite/metrics.tsv")
        );
    }
    let metrics = Metrics::new(name, name, METRICS, "backups.py", series);
    declaration.metrics.push(metrics);
    declaration.rule_groups.push(rules);
    declaration.dashboards.push(dashboard(name));
}

/// Alerts about the place where backups are kept.
fn repository_alerts(rules: RuleGroup) -> RuleGroup {
    let name = alert_name_prefix(&rules.name);
    let ok = test_series("backup_repository_ok", None);
    let free = test_series("backup_repository_free_bytes", None);
    let sizes = ["s", "t"]
        .map(|store| format!("backup_size_bytes{{$job,instance=\"a\",store=\"{store}\"}}"));
    let [small, large] = &sizes;
    let restore_success =
        "backup_last_proven_restore_timestamp_seconds{$job,instance=\"a\",store=\"s\"}";
    let labels = &[("job", "$name"), ("instance", "a")];
    rules
        .alert(Alert::down(
            "BackupsDown",
            Severity::Warning,
            "the backup repository is down",
            "No backups are made. PostgreSQL keeps working, and queues its WAL up to a limit until the repository is up again. Read the logs of \
                 {{ $labels.instance }}{{ with $labels.host }} on {{ . }}{{ end }}. If its host is lost, follow \
                 \"The backup repository or its host is lost\" in the runbook.",
        ))
        .alert(
            Alert::new(
                format!("{name}MetricsAbsent"),
                Severity::Warning,
                Duration::minutes(15),
                "absent(backup_last_proven_restore_timestamp_seconds{$job}) unless on (job) up{$job} == 0",
            )
            .says(
                "backup metrics are absent",
                "The metrics collector does not scrape the repository, so no other backup alert can fire. Compare the collector's \
                 scrape jobs with the file that was generated for it.",
            )
            .fires(
                &[("up{job=\"another\",instance=\"a\"}", "1x60")],
                &[("job", "$name")],
            )
            .silent(&[(restore_success, "0x60")])
            .silent(&[("up{$job,instance=\"a\"}", "0x60")]),
        )
        .alert(
            Alert::new(
                "BackupRepositoryUnusable",
                Severity::Critical,
                Duration::minutes(5),
                "backup_repository_ok{$job} == 0",
            )
            .says(
                "the repository cannot take backups",
                "The passphrase, the bucket or its key is wrong, the bucket belongs to another target, or the disk is full. The logs of {{ $labels.instance }} say which, and what \
                     to do. Then follow \"A backup failed or is missing\" in the runbook.",
            )
            .fires(&[(&ok, "0x60")], labels)
            .silent(&[(&ok, "1x60")]),
        )
        .alert(
            Alert::new(
                "BackupsDiskFull",
                Severity::Warning,
                Duration::minutes(10),
                "backup_repository_free_bytes{$job} \
                 < on (job, instance) 3 * sum by (job, instance) (backup_size_bytes{$job})",
            )
            .says(
                "the backup disk has no space for three more backups of each store",
                "Without space, no more backups are made, and PostgreSQL queues its WAL. Enlarge the disk, or shorten the retention \
                 period with `.keep(…)`: the next backup then deletes the oldest. Do not delete files in the repository by hand, since newer \
                 backups depend on older ones.",
            )
            .fires(
                &[(&free, "89x60"), (small, "10x60"), (large, "20x60")],
                labels,
            )
            .silent(&[(&free, "90x60"), (small, "10x60"), (large, "20x60")]),
        )
}

/// Alerts about the tasks: one of them did not succeed in time, or never.
fn task_alerts(rules: RuleGroup, backups: &Backups, store: &Name) -> RuleGroup {
    let backup_runs = backups.task_runs(backups.schedule_or_default().value);
    let restore_test_runs = backups.task_runs(backups.restore_tests_or_default().value);
    let [
        backup_success,
        backup_failure,
        restore_success,
        restore_failure,
    ] = [
        "backup_last_success_timestamp_seconds",
        "backup_last_failure_timestamp_seconds",
        "backup_last_proven_restore_timestamp_seconds",
        "backup_last_failed_restore_timestamp_seconds",
    ]
    .map(|metric| test_series(metric, Some(store)));
    let labels = &[
        ("job", "$name"),
        ("instance", "a"),
        ("store", store.as_str()),
    ];
    let late =
        |series: &str, late: Duration| format!("time() - {series}{{$job}} > {}", late.as_secs());
    rules
        .alert(
            Alert::new(
                "BackupLate",
                Severity::Warning,
                // Long enough for the first one after a deployment.
                Duration::minutes(60),
                late("backup_last_success_timestamp_seconds", backup_runs.overdue_after),
            )
            .says(
                "{{ $labels.store }} has no recent backup",
                format!(
                    "The schedule is: {}. The last run failed or did not start, or there has never been one. Follow \"A backup failed or is missing\" in the runbook.",
                    backup_runs.schedule
                ),
            )
            .fires(&[(&backup_success, &old_timestamp(backup_runs.overdue_after.as_secs() + 1))], labels)
            .silent(&[(&backup_success, FRESH_TIMESTAMP)]),
        )
        .alert(
            Alert::new(
                "BackupFailed",
                Severity::Warning,
                // A backup of PostgreSQL that the repository began by itself is soon tried again.
                Duration::minutes(15),
                "backup_last_failure_timestamp_seconds{$job} > backup_last_success_timestamp_seconds{$job}",
            )
            .says(
                "the last backup of {{ $labels.store }} failed",
                "Older ones are still there, and the next run is at its usual time. Follow \"A backup failed or is missing\" in the runbook.",
            )
            .fires(&[(&backup_success, "10x60"), (&backup_failure, "11x60")], labels)
            .silent(&[(&backup_success, "11x60"), (&backup_failure, "10x60")]),
        )
        .alert(
            Alert::new(
                "RestoreTestOverdue",
                Severity::Warning,
                Duration::minutes(60),
                late("backup_last_proven_restore_timestamp_seconds", restore_test_runs.overdue_after),
            )
            .says(
                "the last restore test of {{ $labels.store }} failed or did not start",
                format!(
                    "Nobody knows whether its backups can be restored. The restore test schedule is: {}. There may never have been one. Follow \"A restore test failed or missed the RPO\" in the runbook.",
                    restore_test_runs.schedule
                ),
            )
            .fires(&[(&restore_success, &old_timestamp(restore_test_runs.overdue_after.as_secs() + 1))], labels)
            .silent(&[(&restore_success, FRESH_TIMESTAMP)]),
        )
        .alert(
            Alert::new(
                "RestoreTestFailed",
                Severity::Warning,
                Duration::minutes(1),
                "backup_last_failed_restore_timestamp_seconds{$job} > backup_last_proven_restore_timestamp_seconds{$job}",
            )
            .says(
                "the last restore test of {{ $labels.store }} failed",
                "If its data were lost now, you might not be able to restore it. Follow \"A restore test failed or missed the RPO\" in the runbook.",
            )
            .fires(&[(&restore_success, "10x60"), (&restore_failure, "11x60")], labels)
            .silent(&[(&restore_success, "11x60"), (&restore_failure, "10x60")]),
        )
}

/// An alert about these stores: the last drill brought back less than is promised.
fn incomplete_restore_alert(
    rules: RuleGroup,
    alert: &'static str,
    stores: &[&Name],
    promised: Duration,
) -> RuleGroup {
    let Some(&store) = stores.first() else {
        return rules;
    };
    // The newest part is on its way for a moment.
    let limit = promised.as_secs().saturating_add(60);
    let series = test_series("backup_restore_lost_seconds", Some(store));
    let labels = &[
        ("job", "$name"),
        ("instance", "a"),
        ("store", store.as_str()),
    ];
    rules.alert(
        Alert::new(
            alert,
            Severity::Warning,
            Duration::minutes(1),
            format!("backup_restore_lost_seconds{{$job,{}}} > {limit}", store_matcher(stores)),
        )
        .says(
            format!("{{{{ $labels.store }}}} would have lost more than {promised}"),
            "The last restore test succeeded, but lacked more recent data than the RPO allows. Follow \"A restore test failed or missed the RPO\" in the runbook.",
        )
        .fires(&[(&series, &format!("{}x60", limit + 1))], labels)
        .silent(&[(&series, &format!("{limit}x60"))]),
    )
}

fn corruption_alert(store: &Name) -> Alert {
    let series = test_series("backup_corrupt", Some(store));
    let labels = &[
        ("job", "$name"),
        ("instance", "a"),
        ("store", store.as_str()),
    ];
    Alert::new("BackupCorrupt", Severity::Critical, Duration::minutes(1), "backup_corrupt{$job} > 0")
        .says(
            "the newest backup of {{ $labels.store }} has corrupt pages",
            "They were read from the primary's disk, so the live data is damaged too. Follow \"A backup has corrupt pages\" in the runbook.",
        )
        .fires(&[(&series, "1x60")], labels)
        .silent(&[(&series, "0x60")])
}

/// Alerts about the log that servers send all the time: it does not arrive, or a part of it is missing.
fn wal_alerts(rules: RuleGroup, stores: &[&Name], longest: Duration) -> RuleGroup {
    let Some(&store) = stores.first() else {
        return rules;
    };
    // What is in a bucket is listed every ten minutes.
    let late = longest.as_secs().saturating_add(720);
    let newest = test_series("backup_archive_newest_timestamp_seconds", Some(store));
    let missing = test_series("backup_archive_missing_segments", Some(store));
    let server = |metric: &str| format!("{metric}{{job=\"j\",instance=\"p\",server=\"s\"}}");
    let failed = server("pg_stat_archiver_failed_count");
    let sent = server("pg_stat_archiver_archived_count");
    let labels = &[
        ("job", "$name"),
        ("instance", "a"),
        ("store", store.as_str()),
    ];
    let cannot = format!("{}WalArchivingFailing", alert_name_prefix(&rules.name));
    rules
        .alert(
            Alert::new(
                "WalArchivingStalled",
                Severity::Critical,
                Duration::minutes(15),
                format!(
                    "time() - backup_archive_newest_timestamp_seconds{{$job,{}}} > {late}",
                    store_matcher(stores)
                ),
            )
            .says(
                "WAL archiving of {{ $labels.store }} has stalled",
                format!(
                    "Its servers write a little all the time, and should archive WAL at least every {longest}. If their data is lost now, everything since \
                     the last archived segment is lost. Follow \"WAL archiving is failing\" in the runbook."
                ),
            )
            .fires(&[(&newest, &old_timestamp(late + 1))], labels)
            .silent(&[(&newest, FRESH_TIMESTAMP)]),
        )
        .alert(
            Alert::new(
                "WalArchiveGap",
                Severity::Warning,
                Duration::minutes(15),
                format!("backup_archive_missing_segments{{$job,{}}} > 0", store_matcher(stores)),
            )
            .says(
                "the WAL archive of {{ $labels.store }} has a gap",
                "Point-in-time recovery past the gap needs a new backup. The repository has started one, which is not complete yet. If this \
                     lasts, follow \"A backup failed or is missing\" in the runbook.",
            )
            .fires(&[(&missing, "13x60")], labels)
            .silent(&[(&missing, "0x60")]),
        )
        .alert(
            Alert::new(
                cannot,
                Severity::Warning,
                Duration::minutes(5),
                "sum by (job, instance) (increase(pg_stat_archiver_failed_count[10m])) > 0 \
                 and sum by (job, instance) (increase(pg_stat_archiver_archived_count[10m])) == 0",
            )
            .says(
                "WAL archiving is failing on {{ $labels.instance }}",
                "PostgreSQL queues WAL on its own disk, up to a limit. WAL beyond that is dropped, which leaves a gap in the archive. Follow \
                     \"WAL archiving is failing\" in the runbook.",
            )
            .fires(
                &[(&failed, "0+3x60"), (&sent, "7x60")],
                &[("job", "j"), ("instance", "p")],
            )
            .silent(&[(&failed, "0+3x60"), (&sent, "0+1x60")]),
        )
}
