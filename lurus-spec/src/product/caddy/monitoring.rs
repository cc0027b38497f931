//! Metrics, alerts and dashboard of Caddy and of the services behind it.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::caddy::METRICS;

pub(super) fn metrics(name: &Name) -> Metrics {
    Metrics::new(
        name,
        name,
        METRICS,
        "caddy 2.11.4",
        include_str!("metrics.tsv"),
    )
}

/// Error answers of services, and requests that no service answered. Caddy counts these separately.
const ERRORS_QUERY: &str = "sum by (job, instance) (rate(caddy_http_request_errors_total{$job}[5m])) + (sum by (job, instance) (rate(caddy_http_request_duration_seconds_count{$job,code=~\"5..\"}[5m])) or sum by (job, instance) (rate(caddy_http_request_errors_total{$job}[5m])) * 0)";
/// Time to the first byte of an answer. The length of a stream would say nothing about latency.
const FIRST_BYTE_QUERY: &str = "histogram_quantile(0.95, sum by (job, instance, le) (rate(caddy_http_response_duration_seconds_bucket{$job}[5m])))";

pub(super) fn rules(name: &Name) -> RuleGroup {
    const HEALTHY_SERIES: &str =
        "caddy_reverse_proxy_upstreams_healthy{$job,instance=\"a\",upstream=\"10.0.0.11:18100\"}";
    const ERRORS_SERIES: &str =
        "caddy_http_request_errors_total{$job,instance=\"a\",handler=\"subroute\",server=\"srv0\"}";
    const BAD_GATEWAY_SERIES: &str = "caddy_http_request_duration_seconds_count{$job,instance=\"a\",code=\"502\",handler=\"subroute\",method=\"GET\",server=\"srv0\"}";
    const BUCKET_5S: &str = "caddy_http_response_duration_seconds_bucket{$job,instance=\"a\",code=\"200\",handler=\"subroute\",method=\"GET\",server=\"srv0\",le=\"5\"}";
    const BUCKET_10S: &str = "caddy_http_response_duration_seconds_bucket{$job,instance=\"a\",code=\"200\",handler=\"subroute\",method=\"GET\",server=\"srv0\",le=\"10\"}";
    const BUCKET_INF: &str = "caddy_http_response_duration_seconds_bucket{$job,instance=\"a\",code=\"200\",handler=\"subroute\",method=\"GET\",server=\"srv0\",le=\"+Inf\"}";
    let labels = [("job", "$name"), ("instance", "a")];
    RuleGroup::of(name).procedures(&[("CaddyLatencyHigh", "slow"), ("CaddyDown", "instance-fails"), ("CaddyUpstreamUnhealthy", "bad-gateway"), ("CaddyErrors5xx", "bad-gateway")])
        .record(
            "job:caddy_http_requests:rate5m",
            "sum by (job) (rate(caddy_http_requests_total{$job}[5m]))",
        )
        .alert(Alert::down(
            "CaddyDown",
            Severity::Critical,
            "Caddy {{ $labels.instance }} is down",
            "Meanwhile the edge sends requests to the Caddy of another host. Check the end of its log: it shows the line of a configuration error.",
        ))
        .alert(
            Alert::new(
                "CaddyUpstreamUnhealthy",
                Severity::Warning,
                Duration::minutes(2),
                "caddy_reverse_proxy_upstreams_healthy{$job} == 0",
            )
            .says(
                "Caddy {{ $labels.instance }} has marked upstream {{ $labels.upstream }} as unhealthy",
                "Other instances of the service get its requests. Run the readiness check of the unhealthy instance, and read its log.",
            )
            .fires(
                &[(HEALTHY_SERIES, "0x60")],
                &[labels.as_slice(), &[("upstream", "10.0.0.11:18100")]].concat(),
            )
            .silent(&[(HEALTHY_SERIES, "1x60")]),
        )
        .alert(
            Alert::new(
                "CaddyErrors5xx",
                Severity::Critical,
                Duration::minutes(5),
                format!("{ERRORS_QUERY} > 0.05 * sum by (job, instance) (rate(caddy_http_requests_total{{$job}}[5m]))"),
            )
            .says(
                "more than 5 % of requests through Caddy {{ $labels.instance }} fail",
                "Its log shows the upstream and the cause of each failed request. If a service returns the errors itself, check that service's log.",
            )
            .fires(
                &[(ERRORS_SERIES, "0+60x60"), (BAD_GATEWAY_SERIES, "0+60x60"), (REQUESTS_SERIES, "0+600x60")],
                &labels,
            )
            .silent(&[(ERRORS_SERIES, "0+1x60"), (REQUESTS_SERIES, "0+600x60")]),
        )
        .alert(
            Alert::new(
                "CaddyLatencyHigh",
                Severity::Warning,
                Duration::minutes(10),
                format!("{FIRST_BYTE_QUERY} > 5"),
            )
            .says(
                "responses through Caddy {{ $labels.instance }} are slow",
                "The 95th percentile of the time to first byte is above five seconds. Check the upstream services and their dependencies.",
            )
            .fires(
                &[(BUCKET_5S, "0+10x60"), (BUCKET_10S, "0+100x60"), (BUCKET_INF, "0+100x60")],
                &labels,
            )
            .silent(&[(BUCKET_5S, "0+100x60"), (BUCKET_10S, "0+100x60"), (BUCKET_INF, "0+100x60")]),
        )
}

const REQUESTS_SERIES: &str =
    "caddy_http_requests_total{$job,instance=\"a\",handler=\"subroute\",server=\"srv0\"}";

pub(super) fn dashboard(name: &Name) -> Dashboard {
    let lines = |title, unit, query| Panel::lines(title, unit, &[(query, "{{instance}}")]);
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last(
                "Instances up",
                Unit::UpDown,
                &[("up{$job}", "{{instance}}")],
            ),
            Panel::last(
                "Healthy upstreams",
                Unit::UpDown,
                &[(
                    "caddy_reverse_proxy_upstreams_healthy{$job,upstream!~\"tcp/.*\"}",
                    "{{instance}} to {{upstream}}",
                )],
            ),
            lines(
                "Requests",
                Unit::PerSecond,
                "sum by (instance) (rate(caddy_http_requests_total{$job}[5m]))",
            ),
            lines("Failed requests", Unit::PerSecond, ERRORS_QUERY),
            lines("Time to first byte, p95", Unit::Seconds, FIRST_BYTE_QUERY),
            lines(
                "Requests in flight",
                Unit::Number,
                "sum by (instance) (caddy_http_requests_in_flight{$job})",
            ),
        ],
    )
}
