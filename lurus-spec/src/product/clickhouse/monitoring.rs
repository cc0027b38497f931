//! Metrics, alerts and dashboard of ClickHouse.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::clickhouse::METRICS;

pub(super) fn metrics(name: &Name) -> Metrics {
    Metrics::new(
        name,
        name,
        METRICS,
        "clickhouse 26.7.2",
        include_str!("metrics.tsv"),
    )
}

pub(super) fn rules(name: &Name) -> RuleGroup {
    let labels = [("job", "$name"), ("instance", "a")];
    let delayed = "ClickHouseMetrics_DelayedInserts{$job,instance=\"a\"}";
    let rejected = "ClickHouseProfileEvents_RejectedInserts{$job,instance=\"a\"}";
    let failed = "ClickHouseProfileEvents_FailedQuery{$job,instance=\"a\"}";
    let queries_series = "ClickHouseProfileEvents_Query{$job,instance=\"a\"}";
    RuleGroup::of(name).procedures(&[("ClickHouseInsertsRejected", "too-many-parts"), ("ClickHouseInsertsDelayed", "too-many-parts"), ("ClickHouseQueriesFailing", "queries-fail"), ("ClickHouseDown", "server-lost")])
        .record(
            "job:clickhouse_inserted_rows:rate5m",
            "sum by (job) (rate(ClickHouseProfileEvents_InsertedRows{$job}[5m]))",
        )
        .alert(
            Alert::new("ClickHouseDown", Severity::Critical, Duration::minutes(2), "up{$job} == 0")
                .says(
                    "ClickHouse {{ $labels.instance }} is down",
                    "No logs are stored while it is down. Check its server log: a full volume or the memory limit stops it.",
                )
                .fires(&[("up{$job,instance=\"a\"}", "0x60")], &labels)
                .silent(&[("up{$job,instance=\"a\"}", "1x60")]),
        )
        .alert(
            Alert::new(
                "ClickHouseInsertsDelayed",
                Severity::Warning,
                Duration::minutes(5),
                "ClickHouseMetrics_DelayedInserts{$job} > 0",
            )
            .says(
                "ClickHouse is delaying inserts",
                "There are too many small parts: the writer must insert larger batches, at most once a second.",
            )
            .fires(&[(delayed, "3x60")], &labels)
            .silent(&[(delayed, "0x60")]),
        )
        .alert(
            Alert::new(
                "ClickHouseInsertsRejected",
                Severity::Critical,
                Duration::minutes(0),
                "increase(ClickHouseProfileEvents_RejectedInserts{$job}[5m]) > 0",
            )
            .says(
                "ClickHouse is rejecting inserts",
                "There are far too many small parts: the writer must insert larger batches. Rows that it cannot buffer are lost.",
            )
            .fires(&[(rejected, "0+1x60")], &labels)
            .silent(&[(rejected, "4x60")]),
        )
        .alert(
            Alert::new(
                "ClickHouseQueriesFailing",
                Severity::Warning,
                Duration::minutes(5),
                "rate(ClickHouseProfileEvents_FailedQuery{$job}[5m]) \
                 / (rate(ClickHouseProfileEvents_Query{$job}[5m]) > 0) > 0.1",
            )
            .says(
                "more than 10 % of ClickHouse queries fail",
                "`SELECT query, exception FROM system.query_log WHERE type > 2 ORDER BY event_time DESC LIMIT 10` lists them.",
            )
            .fires(&[(failed, "0+30x60"), (queries_series, "0+100x60")], &labels)
            .silent(&[(failed, "0+1x60"), (queries_series, "0+100x60")]),
        )
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    let lines = |title, unit, query| Panel::lines(title, unit, &[(query, "{{instance}}")]);
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Up", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
            lines(
                "Rows inserted",
                Unit::PerSecond,
                "rate(ClickHouseProfileEvents_InsertedRows{$job}[5m])",
            ),
            lines(
                "Bytes inserted, uncompressed",
                Unit::BytesPerSecond,
                "rate(ClickHouseProfileEvents_InsertedBytes{$job}[5m])",
            ),
            Panel::lines(
                "Queries",
                Unit::PerSecond,
                &[
                    ("rate(ClickHouseProfileEvents_Query{$job}[5m])", "all"),
                    (
                        "rate(ClickHouseProfileEvents_FailedQuery{$job}[5m])",
                        "failed",
                    ),
                ],
            ),
            lines(
                "Delayed inserts",
                Unit::Number,
                "ClickHouseMetrics_DelayedInserts{$job}",
            ),
            lines(
                "Memory",
                Unit::Bytes,
                "ClickHouseMetrics_MemoryTracking{$job}",
            ),
        ],
    )
}
