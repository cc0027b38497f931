//! Metrics, alerts and the dashboard of Grafana itself.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::grafana::WEB;

pub(super) fn metrics(name: &Name) -> Metrics {
    Metrics::new(name, name, WEB, "grafana 12", include_str!("metrics.tsv"))
}

pub(super) fn rules(name: &Name) -> RuleGroup {
    let instance = [("job", "$name"), ("instance", "a")];
    let up = "up{$job,instance=\"a\"}";
    // Only this handler counts queries of dashboards. `grafana_proxy_response_status_total` counts a different one.
    let failing = "grafana_http_request_duration_seconds_count{$job,instance=\"a\",handler=\"/api/ds/query\",method=\"POST\",status_code=\"400\"}";
    RuleGroup::of(name).procedures(&[("GrafanaQueriesFail", "queries-fail"), ("GrafanaDown", "instance-lost")])
        .record(
            "job:grafana_api_responses:rate5m",
            "sum by (job, code) (rate(grafana_api_response_status_total{$job}[5m]))",
        )
        .alert(
            Alert::new("GrafanaDown", Severity::Warning, Duration::minutes(5), "up{$job} == 0")
                .says(
                    "Grafana {{ $labels.instance }} is down",
                    "Its dashboards are unavailable; alerts do not depend on it. Check its log and its host.",
                )
                .fires(&[(up, "0x60")], &instance)
                .silent(&[(up, "1x60")]),
        )
        .alert(
            Alert::new(
                "GrafanaQueriesFail",
                Severity::Warning,
                Duration::minutes(5),
                "sum by (job, instance) (rate(grafana_http_request_duration_seconds_count{$job,handler=\"/api/ds/query\",status_code=~\"[45]..\"}[5m])) > 0.1",
            )
            .says(
                "datasource queries from {{ $labels.instance }} are failing",
                "The datasource is not responding. Check whether Prometheus is up. Until it is, \
                 choose another server at the top of the dashboard.",
            )
            .fires(&[(failing, "0+30x60")], &instance)
            .silent(&[(failing, "3x60")]),
        )
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Up", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
            Panel::lines(
                "Responses by status",
                Unit::PerSecond,
                &[(
                    "sum by (code) (rate(grafana_api_response_status_total{$job}[5m]))",
                    "{{code}}",
                )],
            ),
            Panel::lines(
                "Datasource responses by status",
                Unit::PerSecond,
                &[(
                    "sum by (status_code) (rate(grafana_http_request_duration_seconds_count{$job,handler=\"/api/ds/query\"}[5m]))",
                    "{{status_code}}",
                )],
            ),
            Panel::lines(
                "Memory",
                Unit::Bytes,
                &[("process_resident_memory_bytes{$job}", "{{instance}}")],
            ),
        ],
    )
}
