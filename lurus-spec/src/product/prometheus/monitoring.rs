//! Metrics, alerts and dashboard of Prometheus itself.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::prometheus::{WEB, jobs};

pub(super) fn metrics(name: &Name) -> Metrics {
    let series = include_str!("metrics.tsv");
    Metrics::new(name, name, WEB, "prometheus 3.13.2", series)
}

/// Labels of a server in the tests of alerts.
const SERVER_LABELS: &[(&str, &str)] = &[("job", "$name"), ("instance", "a")];

/// A series of that server.
fn series(metric: &str) -> String {
    format!("{metric}{{$job,instance=\"a\"}}")
}

/// Rules for the servers. `collects` is false if they only take the aggregates of others; `sends` says whether they
/// have an Alertmanager.
pub(super) fn rules(name: &Name, collects: bool, sends: bool) -> RuleGroup {
    let mut group = RuleGroup::of(name).procedures(&[
        ("PrometheusRuleFailures", "no-alerts"),
        ("PrometheusNoAlertmanager", "no-alerts"),
        ("PrometheusConfigReloadFailed", "rejected"),
        ("PrometheusCompactionsFailing", "compactions"),
        ("PrometheusNotificationsDropped", "notifications-dropped"),
        ("PrometheusDown", "server-fails"),
    ]);
    if collects {
        group = group.record("job:up:ratio", "avg by (job) (up)");
    }
    if sends {
        group = delivery_alerts(group);
    }
    let reloaded = series("prometheus_config_last_reload_successful");
    let failures =
        "prometheus_rule_evaluation_failures_total{$job,instance=\"a\",rule_group=\"g\"}";
    let compactions = series("prometheus_tsdb_compactions_failed_total");
    let (severity, meanwhile) = if collects {
        (
            Severity::Critical,
            "The other servers continue. If none is left, no alerts are sent.",
        )
    } else {
        (
            Severity::Warning,
            "The servers that it federates keep scraping and alerting. Its own aggregates will have a gap.",
        )
    };
    group
        .record(
            "job:prometheus_tsdb_head_series:max",
            "max by (job) (prometheus_tsdb_head_series{$job})",
        )
        .record(
            "job:prometheus_tsdb_head_samples_appended:rate5m",
            "sum by (job) (rate(prometheus_tsdb_head_samples_appended_total{$job}[5m]))",
        )
        .alert(
            Alert::new("PrometheusDown", severity, Duration::minutes(2), "up{$job} == 0")
                .says(
                    "Prometheus {{ $labels.instance }} is down",
                    format!(
                        "{meanwhile} Check its log and its disk{{{{ with $labels.host }}}} on {{{{ . }}}}{{{{ end }}}}: a full volume stops it."
                    ),
                )
                .fires(
                    &[("up{$job,instance=\"a\",host=\"h\"}", "0x60")],
                    &[("job", "$name"), ("instance", "a"), ("host", "h")],
                )
                .fires(&[(&series("up"), "0x60")], SERVER_LABELS)
                .silent(&[("up{$job,instance=\"a\",host=\"h\"}", "1x60")]),
        )
        .alert(
            Alert::new(
                "PrometheusConfigReloadFailed",
                Severity::Critical,
                Duration::minutes(5),
                "prometheus_config_last_reload_successful{$job} == 0",
            )
            .says(
                "{{ $labels.instance }} failed to reload its configuration",
                "It rejected the new files, so new targets and alerts are not in effect. Its log \
                 names the line. `cargo xtask verify` finds such a mistake before a rollout.",
            )
            .fires(&[(&reloaded, "0x60")], SERVER_LABELS)
            .silent(&[(&reloaded, "1x60")]),
        )
        .alert(
            Alert::new(
                "PrometheusRuleFailures",
                Severity::Critical,
                Duration::minutes(5),
                "sum by (job, instance) (increase(prometheus_rule_evaluation_failures_total{$job}[5m])) > 0",
            )
            .says(
                "rule evaluations are failing on {{ $labels.instance }}",
                "Their alerts cannot fire. The Rules page shows the error; most often two series \
                 match where one is expected.",
            )
            .fires(&[(failures, "0+1x60")], SERVER_LABELS)
            .silent(&[(failures, "7x60")]),
        )
        .alert(
            Alert::new(
                "PrometheusCompactionsFailing",
                Severity::Warning,
                Duration::minutes(1),
                "increase(prometheus_tsdb_compactions_failed_total{$job}[3h]) > 0",
            )
            .says(
                "TSDB compactions are failing on {{ $labels.instance }}",
                "Series stay in memory until it runs out. Check the free space on its volume, and its log.",
            )
            .fires(&[(&compactions, "0+1x60")], SERVER_LABELS)
            .silent(&[(&compactions, "7x60")]),
        )
}

/// Alerts about the delivery to Alertmanager. On a server without an Alertmanager they would always fire.
fn delivery_alerts(group: RuleGroup) -> RuleGroup {
    let discovered = series("prometheus_notifications_alertmanagers_discovered");
    let dropped = series("prometheus_notifications_dropped_total");
    group
        .alert(
            Alert::new(
                "PrometheusNoAlertmanager",
                Severity::Critical,
                Duration::minutes(5),
                "prometheus_notifications_alertmanagers_discovered{$job} < 1",
            )
            .says(
                "{{ $labels.instance }} is not connected to any Alertmanager",
                "Its alerts are not delivered. Compare `alerting` in its configuration with the \
                 Alertmanager members. This alert was sent by another server.",
            )
            .fires(&[(&discovered, "0x60")], SERVER_LABELS)
            .silent(&[(&discovered, "1x60")]),
        )
        .alert(
            Alert::new(
                "PrometheusNotificationsDropped",
                Severity::Warning,
                Duration::minutes(5),
                "increase(prometheus_notifications_dropped_total{$job}[5m]) > 0",
            )
            .says(
                "{{ $labels.instance }} is dropping alert notifications",
                "Alertmanager is not responding, or is too slow. Check the Alertmanager members and the network path to them.",
            )
            .fires(&[(&dropped, "0+1x60")], SERVER_LABELS)
            .silent(&[(&dropped, "7x60")]),
        )
}

const SOURCE_DOWN: &str = "FederationSourceDown";

/// The rules of a server that takes the aggregates of others, about those servers.
pub(super) fn federation_alerts(name: &Name) -> RuleGroup {
    RuleGroup {
        name: name.clone(),
        ..RuleGroup::of(&crate::plan::checked(jobs::FEDERATION_JOB))
            .procedures(&[(SOURCE_DOWN, "source-down")])
            .alert(Alert::down(
                SOURCE_DOWN,
                Severity::Critical,
                "federation from {{ $labels.instance }} is failing",
                "The Prometheus server {{ $labels.instance }}{{ with $labels.host }} on {{ . }}{{ \
                 end }} is not responding. If no other server of that Prometheus is left, no \
                 other alerts are sent.",
            ))
    }
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Servers", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
            Panel::lines("Targets up", Unit::Ratio, &[("job:up:ratio", "{{job}}")]),
            Panel::lines(
                "Firing alerts",
                Unit::Number,
                &[(
                    "count by (alertname) (ALERTS{alertstate=\"firing\"})",
                    "{{alertname}}",
                )],
            ),
            Panel::lines(
                "Series in memory",
                Unit::Number,
                &[("prometheus_tsdb_head_series{$job}", "{{instance}}")],
            ),
            Panel::lines(
                "Samples",
                Unit::PerSecond,
                &[(
                    "rate(prometheus_tsdb_head_samples_appended_total{$job}[5m])",
                    "{{instance}}",
                )],
            ),
            Panel::lines(
                "TSDB size on disk",
                Unit::Bytes,
                &[("prometheus_tsdb_storage_blocks_bytes{$job}", "{{instance}}")],
            ),
            Panel::lines(
                "Memory",
                Unit::Bytes,
                &[("process_resident_memory_bytes{$job}", "{{instance}}")],
            ),
        ],
    )
}
