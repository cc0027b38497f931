//! Metrics of PgBouncer's exporter, with the alerts and panels that use them.

use crate::component::Declaration;
use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::pgbouncer::METRICS;
use crate::product::postgres::monitoring::time_series_panel;

pub(super) fn declare(name: &Name, exporter: &Name, declaration: &mut Declaration) {
    declaration.metrics.push(Metrics {
        sidecar_of: Some(name.clone()),
        ..Metrics::new(
            name,
            exporter,
            METRICS,
            "pgbouncer_exporter 0.10.2",
            include_str!("metrics.tsv"),
        )
    });
    declaration.rule_groups.push(rules(name));
    declaration.dashboards.push(dashboard(name));
}

fn rules(job: &Name) -> RuleGroup {
    let one = |metric: &str| format!("{metric}{{$job,instance=\"p\"}}");
    let up = one("pgbouncer_up");
    let used = one("pgbouncer_used_clients");
    let max = one("pgbouncer_config_max_client_connections");
    let pool = |metric: &str| format!("{metric}{{$job,instance=\"p\",database=\"d\",user=\"u\"}}");
    let waiting = pool("pgbouncer_pools_client_waiting_connections");
    let longest = pool("pgbouncer_pools_client_maxwait_seconds");
    let instance = [("job", "$name"), ("instance", "p")];
    let database = [("job", "$name"), ("instance", "p"), ("database", "d")];
    RuleGroup::of(job).procedures(&[("PgBouncerDown", "instance-fails"), ("PgBouncerClientsWaiting", "clients-wait"), ("PgBouncerMaxWait", "clients-wait"), ("PgBouncerClientLimit", "client-limit")])
        .record(
            "job:pgbouncer_client_waiting_connections:sum",
            "sum by (job, database) (pgbouncer_pools_client_waiting_connections{$job})",
        )
        .record(
            "job:pgbouncer_transactions:rate5m",
            "sum by (job, database) (rate(pgbouncer_stats_sql_transactions_pooled_total{$job}[5m]))",
        )
        .alert(
            Alert::new(
                "PgBouncerDown",
                Severity::Critical,
                Duration::minutes(1),
                "pgbouncer_up{$job} == 0",
            )
            .says(
                "PgBouncer {{ $labels.instance }} is down",
                "Applications that use it cannot reach the database. Check whether it runs, and read its log.",
            )
            .fires(&[(&up, "0x10")], &instance)
            .silent(&[(&up, "1x10")]),
        )
        .alert(
            Alert::new(
                "PgBouncerClientsWaiting",
                Severity::Warning,
                Duration::minutes(2),
                "sum by (job, instance, database) (pgbouncer_pools_client_waiting_connections{$job}) > 10",
            )
            .says(
                "more than ten clients of {{ $labels.database }} wait for a connection at {{ $labels.instance }}",
                "Transactions are too slow or too many for the pool. Look for long transactions; a larger pool needs room in max_connections.",
            )
            .fires(&[(&waiting, "30x10")], &database)
            .silent(&[(&waiting, "0x10")]),
        )
        .alert(
            Alert::new(
                "PgBouncerMaxWait",
                Severity::Critical,
                Duration::minutes(2),
                "max by (job, instance, database) (pgbouncer_pools_client_maxwait_seconds{$job}) > 5",
            )
            .says(
                "clients of {{ $labels.database }} wait more than 5 seconds for a connection at {{ $labels.instance }}",
                "Either the server refuses connections, as in a stuck failover, or every pooled connection is held by a long transaction.",
            )
            .fires(&[(&longest, "9x10")], &database)
            .silent(&[(&longest, "1x10")]),
        )
        .alert(
            Alert::new(
                "PgBouncerClientLimit",
                Severity::Warning,
                Duration::minutes(5),
                "pgbouncer_used_clients{$job} / pgbouncer_config_max_client_connections{$job} > 0.9",
            )
            .says(
                "PgBouncer {{ $labels.instance }} is near its client limit",
                "Clients beyond the limit are refused. Check which application opens them, and raise max_clients if they are intended.",
            )
            .fires(&[(&used, "95x15"), (&max, "100x15")], &instance)
            .silent(&[(&used, "50x15"), (&max, "100x15")]),
        )
}

fn dashboard(job: &Name) -> Dashboard {
    Dashboard::new(job.as_str()).over(
        job,
        [
            Panel::last(
                "Up",
                Unit::UpDown,
                &[("pgbouncer_up{$job}", "{{instance}}")],
            ),
            time_series_panel(
                "Waiting clients",
                Unit::Number,
                "sum by (instance, database) (pgbouncer_pools_client_waiting_connections{$job})",
                "{{instance}} {{database}}",
            ),
            time_series_panel(
                "Longest wait",
                Unit::Seconds,
                "max by (instance, database) (pgbouncer_pools_client_maxwait_seconds{$job})",
                "{{instance}} {{database}}",
            ),
            time_series_panel(
                "Active server connections",
                Unit::Number,
                "sum by (instance, database) (pgbouncer_pools_server_active_connections{$job})",
                "{{instance}} {{database}}",
            ),
            time_series_panel(
                "Server connections, share of the limit",
                Unit::Ratio,
                "pgbouncer_databases_current_connections{$job} / (pgbouncer_databases_max_connections{$job} > 0)",
                "{{instance}} {{name}}",
            ),
            time_series_panel(
                "Clients, share of the limit",
                Unit::Ratio,
                "pgbouncer_used_clients{$job} / pgbouncer_config_max_client_connections{$job}",
                "{{instance}}",
            ),
            time_series_panel(
                "Transactions",
                Unit::PerSecond,
                "sum by (instance, database) (rate(pgbouncer_stats_sql_transactions_pooled_total{$job}[5m]))",
                "{{instance}} {{database}}",
            ),
            Panel::lines(
                "Received and sent",
                Unit::BytesPerSecond,
                &[
                    (
                        "sum by (instance) (rate(pgbouncer_stats_received_bytes_total{$job}[5m]))",
                        "{{instance}} received",
                    ),
                    (
                        "sum by (instance) (rate(pgbouncer_stats_sent_bytes_total{$job}[5m]))",
                        "{{instance}} sent",
                    ),
                ],
            ),
        ],
    )
}
