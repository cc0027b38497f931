//! Metrics, alerts and the dashboard of Nginx.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::nginx::METRICS;

/// The metrics of Nginx, from an exporter beside each instance.
pub(super) fn metrics(job: &Name, exporter: &Name) -> Metrics {
    Metrics {
        sidecar_of: Some(job.clone()),
        ..Metrics::new(
            job,
            exporter,
            METRICS,
            "nginx-prometheus-exporter 1.5.3",
            include_str!("metrics.tsv"),
        )
    }
}

pub(super) fn rules(job: &Name, is_probed: bool) -> RuleGroup {
    const ACCEPTED: &str = "nginx_connections_accepted{$job,instance=\"x\"}";
    const HANDLED: &str = "nginx_connections_handled{$job,instance=\"x\"}";
    let labels = [("job", "$name"), ("instance", "x")];
    let mut group = RuleGroup::of(job).procedures(&[
        ("NginxConnectionsDropped", "connections-dropped"),
        ("NginxDown", "instance-fails"),
    ]);
    if is_probed {
        let action = "Users get an error or no answer. `cargo xtask status` names the instances that are not ready.";
        let alert = crate::product::common::probes::probe_failure_alert("EdgeRequestsFail", action);
        group = group
            .procedures(&[("EdgeRequestsFail", "bad-gateway")])
            .alert(alert);
    }
    group
        .record(
            "job:nginx_http_requests:rate5m",
            "sum by (job) (rate(nginx_http_requests_total{$job}[5m]))",
        )
        .alert(
            Alert::new(
                "NginxDown",
                Severity::Critical,
                Duration::secs(60),
                "nginx_up{$job} == 0",
            )
            .says(
                "Nginx {{ $labels.instance }} is down",
                "Its exporter and its host are still up. Check its log, for example for a certificate that Nginx cannot read.",
            )
            .fires(&[("nginx_up{$job,instance=\"x\"}", "0x10")], &labels)
            .silent(&[("nginx_up{$job,instance=\"x\"}", "1x10")]),
        )
        .alert(
            Alert::new(
                "NginxConnectionsDropped",
                Severity::Warning,
                Duration::secs(300),
                "rate(nginx_connections_accepted{$job}[5m]) - rate(nginx_connections_handled{$job}[5m]) > 0",
            )
            .says(
                "Nginx {{ $labels.instance }} is dropping connections",
                "A worker has no free connections. Raise `.connections(…)` on the component, or add an instance.",
            )
            .fires(&[(ACCEPTED, "0+600x20"), (HANDLED, "0+540x20")], &labels)
            .silent(&[(ACCEPTED, "0+600x20"), (HANDLED, "0+600x20")]),
        )
}

pub(super) fn dashboard(job: &Name) -> Dashboard {
    Dashboard::new(job.as_str()).over(
        job,
        [
            Panel::last(
                "Instances up",
                Unit::UpDown,
                &[("nginx_up{$job}", "{{instance}}")],
            ),
            Panel::lines(
                "Requests",
                Unit::PerSecond,
                &[("rate(nginx_http_requests_total{$job}[5m])", "{{instance}}")],
            ),
            Panel::lines(
                "Connections",
                Unit::Number,
                &[
                    ("nginx_connections_reading{$job}", "{{instance}} reading"),
                    ("nginx_connections_writing{$job}", "{{instance}} writing"),
                    ("nginx_connections_waiting{$job}", "{{instance}} waiting"),
                ],
            ),
            Panel::lines(
                "Dropped connections",
                Unit::PerSecond,
                &[(
                    "rate(nginx_connections_accepted{$job}[5m]) - rate(nginx_connections_handled{$job}[5m])",
                    "{{instance}}",
                )],
            ),
        ],
    )
}
