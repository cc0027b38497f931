//! Metrics, alerts and dashboard of Alertmanager.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::alertmanager::WEB;

pub(super) fn metrics(name: &Name) -> Metrics {
    let series = include_str!("metrics.tsv");
    Metrics::new(name, name, WEB, "alertmanager 0.34.0", series)
}

pub(super) fn rules(name: &Name, members: usize) -> RuleGroup {
    let together = format!("alertmanager_cluster_members{{$job}} < {members}");
    let alone = format!("{}x60", members.saturating_sub(1));
    let all = format!("{members}x60");
    let member = [("job", "$name"), ("instance", "a")];
    let reloaded = "alertmanager_config_last_reload_successful{$job,instance=\"a\"}";
    let members_series = "alertmanager_cluster_members{$job,instance=\"a\"}";
    let failed = "alertmanager_notifications_failed_total{$job,instance=\"a\",integration=\"webhook\",reason=\"other\"}";
    RuleGroup::of(name).procedures(&[("AlertmanagerNotificationsFailing", "not-sent"), ("AlertmanagerConfigReloadFailed", "rejected"), ("AlertmanagerDown", "member-fails"), ("AlertmanagerClusterSplit", "member-fails")])
        .record(
            "job:alertmanager_notifications:rate5m",
            "sum by (job, integration) (rate(alertmanager_notifications_total{$job}[5m]))",
        )
        .alert(Alert::down(
            "AlertmanagerDown",
            Severity::Critical,
            "Alertmanager {{ $labels.instance }} is down",
            "The other members still send notifications; without any member, none are sent. Check its log{{ with $labels.host }} on {{ . }}{{ end }}: \
             it does not start with an invalid configuration.",
        ))
        .alert(
            Alert::new(
                "AlertmanagerConfigReloadFailed",
                Severity::Critical,
                Duration::minutes(5),
                "alertmanager_config_last_reload_successful{$job} == 0",
            )
            .says(
                "{{ $labels.instance }} still uses its old configuration",
                "It rejected the new configuration file, so new receivers get no notifications. Its log names the line.",
            )
            .fires(&[(reloaded, "0x60")], &member)
            .silent(&[(reloaded, "1x60")]),
        )
        .alert(
            Alert::new(
                "AlertmanagerNotificationsFailing",
                Severity::Critical,
                Duration::minutes(5),
                "sum by (job, integration) (rate(alertmanager_notifications_failed_total{$job}[5m])) > 0",
            )
            .says(
                "notifications through {{ $labels.integration }} fail",
                "A receiver rejects notifications, or is unreachable. The log of each member says why: most often an \
                 expired token or password. Until this is fixed, watch the alerts in the Alertmanager web UI.",
            )
            .fires(
                &[(failed, "0+1x60")],
                &[("job", "$name"), ("integration", "webhook")],
            )
            .silent(&[(failed, "7x60")]),
        )
        .alert(
            Alert::new("AlertmanagerClusterSplit", Severity::Warning, Duration::minutes(10), &together)
                .says(
                    "{{ $labels.instance }} does not see all Alertmanager members",
                    "Members that do not see each other send notifications twice. Check that all members run, and that TCP and UDP pass \
                     between their cluster ports.",
                )
                .fires(&[(members_series, &alone)], &member)
                .silent(&[(members_series, &all)]),
        )
}

pub(super) fn heartbeat() -> Alert {
    let up = "up{$job,instance=\"a\"}";
    Alert::new(
        super::HEARTBEAT,
        Severity::Info,
        Duration::secs(0),
        "max by (job) (up{$job}) == 1",
    )
    .says(
        "the monitoring works",
        "This always fires. An outside monitor raises the alarm when it stops.",
    )
    .fires(&[(up, "1x60")], &[("job", "$name")])
    .silent(&[(up, "0x60")])
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Members", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
            Panel::lines(
                "Visible cluster members",
                Unit::Number,
                &[("alertmanager_cluster_members{$job}", "{{instance}}")],
            ),
            Panel::lines(
                "Alerts",
                Unit::Number,
                &[("max by (state) (alertmanager_alerts{$job})", "{{state}}")],
            ),
            Panel::lines(
                "Notifications",
                Unit::PerSecond,
                &[("job:alertmanager_notifications:rate5m{$job}", "{{integration}}")],
            ),
            Panel::lines(
                "Failed notifications",
                Unit::PerSecond,
                &[(
                    "sum by (integration) (rate(alertmanager_notifications_failed_total{$job}[5m]))",
                    "{{integration}}",
                )],
            ),
        ],
    )
}
