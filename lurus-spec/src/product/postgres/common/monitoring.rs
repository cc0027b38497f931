//! Monitoring of PostgreSQL itself, for every scheme. An exporter runs beside each server and logs in with the role
//! `monitor`.

use std::collections::BTreeMap;

use crate::component::monitoring::{
    self, Alert, METRICS_PORT_NAME, Metrics, Panel, RuleGroup, Severity, Unit, exporter_resources,
};
use crate::component::{Group, Lowering, Site, Transport};
use crate::literal::{Duration, Name, Port};
use crate::localization::Words;
use crate::model::{HostRef, Meta, Setting};
use crate::plan::{Body, ConfigDir, ConfigFile, Cost, Health, Symbol, Text, Workload, checked};
use crate::product::postgres::common::SQL;
use crate::product::postgres::common::tls;
use crate::yaml::{Node, map, seq};

/// Name of the exporter's image in the inventory.
const EXPORTER_IMAGE: &str = "postgres-exporter";

/// The group of exporters on the hosts of the servers; `None` if no metrics are collected.
pub(in crate::product) fn exporters(
    meta: &Meta,
    site: &Site<'_>,
    group: &Name,
    hosts: &[HostRef],
    port: Setting<Port>,
) -> Option<Group> {
    let hosts = hosts.iter().copied();
    site.monitored
        .then(|| monitoring::place_exporters(meta, site, group, EXPORTER_IMAGE, hosts, port))
}

pub(in crate::product) fn metrics(servers: &Name, exporter: &Name) -> Metrics {
    Metrics {
        sidecar_of: Some(servers.clone()),
        ..Metrics::new(
            exporter,
            exporter,
            METRICS_PORT_NAME,
            "postgres_exporter 0.20.1",
            include_str!("metrics.tsv"),
        )
    }
}

/// The workload of the exporters beside the servers of a component; `None` if no metrics are collected.
pub(in crate::product) fn exporter(
    meta: &Meta,
    servers: &Name,
    group: &Name,
    lowering: &Lowering<'_>,
) -> Option<Workload> {
    let port = Symbol::OwnPort(METRICS_PORT_NAME.into());
    let server = Symbol::Beside(servers.clone(), SQL.into());
    let transport = Transport::of(lowering.site.encryption(&meta.name.value));
    let tls = tls::parameters(&transport, '&');
    lowering.site.monitored.then(|| Workload {
        // Every release of the exporter takes these; 0.22 drops `DATA_SOURCE_URI` and `PG_EXPORTER_*`.
        command: vec![
            format!("--web.listen-address={}:{port}", Symbol::OwnBind).into(),
            format!("--extend.query-path={QUERIES_PATH}/queries.yml").into(),
        ],
        env: BTreeMap::from([
            (
                checked("DATA_SOURCE_NAME"),
                Text::from(format!("postgresql://monitor@{server}/postgres?{tls}")),
            ),
            (
                checked("PGPASSWORD"),
                Symbol::Secret(meta.secret("monitor-password")).into(),
            ),
        ]),
        config: vec![ConfigDir {
            mount: checked(QUERIES_PATH),
            files: vec![ConfigFile::new(
                "queries.yml",
                Body::yaml(queries()),
                Cost::Restart,
            )],
        }],
        health: Some(Health::http(METRICS_PORT_NAME, "/", Duration::secs(10))),
        unprivileged_user: Some((65_534, 65_534)),
        ..lowering.workload(
            meta,
            group,
            Words::new("PostgreSQL metrics", "PostgreSQL 指标"),
            exporter_resources(meta),
        )
    })
}

/// Where the exporter finds its queries.
const QUERIES_PATH: &str = "/etc/postgres-exporter";

/// What the exporter does not ask by itself. Each member reads its differences from the files of the loop beside it.
fn queries() -> Node {
    let column = |name: &'static str, usage: &str, description: &str| {
        let column = map([("usage", usage), ("description", description)]);
        map([(name, column)])
    };
    let query = "SELECT what, 1 AS differences FROM described.differences() AS what";
    let metrics = [
        column("what", "LABEL", "What differs."),
        column(
            "differences",
            "GAUGE",
            "1 for each difference between PostgreSQL and its description.",
        ),
    ];
    let differences = map([("query", Node::str(query)), ("metrics", seq(metrics))]);
    let query =
        "SELECT coalesce(sum(checksum_failures), 0)::bigint AS failures FROM pg_stat_database";
    let metrics = [column(
        "failures",
        "COUNTER",
        "Reads of pages with a wrong checksum.",
    )];
    let checksums = map([("query", Node::str(query)), ("metrics", seq(metrics))]);
    let query = "SELECT datname, counter, age FROM pg_database, \
        LATERAL (VALUES ('transaction', age(datfrozenxid)), ('multixact', mxid_age(datminmxid))) AS oldest (counter, age)";
    let metrics = [
        column("datname", "LABEL", "The database."),
        column("counter", "LABEL", "The kind of ID."),
        column(
            "age",
            "GAUGE",
            "IDs used since the oldest one that is not frozen.",
        ),
    ];
    let wraparound = map([("query", Node::str(query)), ("metrics", seq(metrics))]);
    // `CREATE INDEX CONCURRENTLY` waits for virtual transaction IDs, and elections wait for advisory locks. Neither holds anybody up.
    let query = "SELECT datname, coalesce(extract(epoch FROM now() - min(waitstart)), 0)::float8 AS seconds FROM pg_database \
        LEFT JOIN pg_stat_activity USING (datname) \
        LEFT JOIN pg_locks ON pg_locks.pid = pg_stat_activity.pid AND locktype NOT IN ('virtualxid', 'advisory') GROUP BY datname";
    let metrics = [
        column("datname", "LABEL", "The database."),
        column("seconds", "GAUGE", "The longest current wait for a lock."),
    ];
    let lock_wait = map([("query", Node::str(query)), ("metrics", seq(metrics))]);
    map([
        ("described", differences),
        ("pg_checksum", checksums),
        ("pg_lock_wait", lock_wait),
        ("pg_wraparound", wraparound),
    ])
}

/// A panel with lines over time, from one expression with its legend.
pub(in crate::product) fn time_series_panel(
    title: &str,
    unit: Unit,
    expression: &str,
    legend: &str,
) -> Panel {
    Panel::lines(title, unit, &[(expression, legend)])
}

const SERVER_LABELS: &[(&str, &str)] = &[("job", "$name"), ("instance", "a")];

/// Not a rate: the page stays corrupt when nobody reads it again.
fn corruption_alert() -> Alert {
    let failures = "pg_checksum_failures{$job,instance=\"a\",server=\"x\"}";
    let expression = "sum by (job, instance) (pg_checksum_failures{$job}) > 0";
    Alert::new("PostgresCorrupt", Severity::Critical, Duration::minutes(1), expression)
        .says(
            "PostgreSQL {{ $labels.instance }} has corrupt pages",
            "Queries that read them fail, and its disk may be failing. Follow \"A member has corrupt pages\" in the runbook.",
        )
        .fires(&[(failures, "1x60")], SERVER_LABELS)
        .silent(&[(failures, "0x60")])
}

/// Autovacuum freezes at 200 or 400 million, and large installations raise that up to a billion. Replicas have the primary's ages.
fn wraparound_alert() -> Alert {
    let age =
        "pg_wraparound_age{$job,instance=\"a\",server=\"x\",datname=\"d\",counter=\"multixact\"}";
    let expression = "max by (job, datname, counter) (pg_wraparound_age{$job}) > 1200000000";
    Alert::new("PostgresWraparound", Severity::Critical, Duration::minutes(10), expression)
        .says(
            "database {{ $labels.datname }} is more than halfway to {{ $labels.counter }} ID wraparound",
            "Vacuum is blocked or too slow, and writes fail at an age of 2.1 billion. Follow \"Transaction IDs are running out\" in the runbook.",
        )
        .fires(&[(age, "1300000000x60")], &[("job", "$name"), ("datname", "d"), ("counter", "multixact")])
        .silent(&[(age, "1000000000x60")])
}

fn lock_wait_alert() -> Alert {
    let wait = "pg_lock_wait_seconds{$job,instance=\"a\",server=\"x\",datname=\"d\"}";
    let expression = "max by (job, instance, datname) (pg_lock_wait_seconds{$job}) > 30";
    Alert::new("PostgresLockWait", Severity::Warning, Duration::minutes(1), expression)
        .says(
            "queries in database {{ $labels.datname }} have been waiting for locks for over a minute",
            "Requests that need the same table or rows hang, and use up connections. `cargo xtask queries` names the blocking session.",
        )
        .fires(&[(wait, "90x60")], &[SERVER_LABELS, &[("datname", "d")]].concat())
        .silent(&[(wait, "3x60")])
}

pub(in crate::product) fn rules(job: &Name) -> RuleGroup {
    let one = |metric: &str, labels: &str| format!("{metric}{{$job,instance=\"a\"{labels}}}");
    let up = one("pg_up", "");
    let lag = one("pg_replication_lag_seconds", "");
    let replica = one("pg_replication_is_replica", "");
    let used = one("pg_stat_activity_count", ",datname=\"d\",state=\"idle\"");
    let max = one("pg_settings_max_connections", ",server=\"x\"");
    let deadlocks = one("pg_stat_database_deadlocks", ",datid=\"1\",datname=\"d\"");
    let longest = |state: &str| {
        let labels = format!(",datname=\"d\",state=\"{state}\"");
        one("pg_stat_activity_max_tx_duration", &labels)
    };
    let kept = one("pg_replication_slots_pg_wal_lsn_diff", ",slot_name=\"s\"");
    let limit = one("pg_settings_max_slot_wal_keep_size_bytes", ",server=\"x\"");
    let slot = [SERVER_LABELS, &[("slot_name", "s")]].concat();
    let read_only = one("pg_settings_default_transaction_read_only", ",server=\"x\"");
    let differs = "described_differences{$job,instance=\"a\",server=\"x\",what=\"w\"}";
    let database = [SERVER_LABELS, &[("datname", "d")]].concat();
    RuleGroup::of(job).procedures(&[("PostgresExporterDown", "exporter-down"), ("PostgresConnectionsHigh", "no-connections"), ("PostgresDeadlocks", "deadlocks"), ("PostgresLongTransaction", "long-transaction"), ("PostgresConfigDrift", "drift"), ("PostgresDown", "no-connections"), ("PostgresSlotRetainsWal", "slot"), ("PostgresReplicationLag", "replica-lags"), ("PostgresDiskFull", "disk-full"), ("PostgresCorrupt", "corrupt"), ("PostgresWraparound", "wraparound"), ("PostgresLockWait", "lock-waits")])
        .alert(corruption_alert())
        .alert(wraparound_alert())
        .alert(lock_wait_alert())
        .record(
            "job:pg_stat_activity_count:sum",
            "sum by (job) (pg_stat_activity_count{$job})",
        )
        .record(
            "job:pg_stat_database_xact_commit:rate5m",
            "sum by (job) (rate(pg_stat_database_xact_commit{$job}[5m]))",
        )
        .alert(Alert::down(
            "PostgresExporterDown",
            Severity::Warning,
            "PostgreSQL {{ $labels.instance }} has no metrics",
            "The exporter{{ with $labels.host }} on {{ . }}{{ end }} does not respond. Connection exhaustion or replication lag would go unnoticed. \
             Check its log.",
        ))
        .alert(
            Alert::new("PostgresDown", Severity::Critical, Duration::minutes(5), "pg_up{$job} == 0")
                .says(
                    "PostgreSQL {{ $labels.instance }} refuses connections",
                    "It is down, all of its connections are in use, or it is a replica that is being rebuilt. While the primary is \
                     down, all writes fail. Check its log.",
                )
                .fires(&[(&up, "0x60")], SERVER_LABELS)
                .silent(&[(&up, "1x60")]),
        )
        .alert(
            Alert::new(
                "PostgresReplicationLag",
                Severity::Warning,
                Duration::minutes(5),
                "(pg_replication_lag_seconds{$job} > 30) and on (job, instance) (pg_replication_is_replica{$job} == 1)",
            )
            .says(
                "replica {{ $labels.instance }} is more than 30 s behind",
                "Reads from it are stale, and it is a poor failover candidate. Check its disk, and look for long queries on it.",
            )
            .fires(&[(&lag, "60x60"), (&replica, "1x60")], SERVER_LABELS)
            .silent(&[(&lag, "60x60"), (&replica, "0x60")]),
        )
        .alert(
            Alert::new(
                "PostgresConnectionsHigh",
                Severity::Warning,
                Duration::minutes(5),
                "sum by (job, instance) (pg_stat_activity_count{$job}) / min by (job, instance) (pg_settings_max_connections{$job}) > 0.85",
            )
            .says(
                "PostgreSQL {{ $labels.instance }} is close to max_connections",
                "At the limit, new connections are refused. Look for idle transactions and pools that are too large before raising \
                 `.max_connections(…)`.",
            )
            .fires(&[(&used, "190x60"), (&max, "200x60")], SERVER_LABELS)
            .silent(&[(&used, "20x60"), (&max, "200x60")]),
        )
        .alert(
            Alert::new(
                "PostgresDeadlocks",
                Severity::Warning,
                Duration::minutes(1),
                "sum by (job, instance, datname) (increase(pg_stat_database_deadlocks{$job}[10m])) > 5",
            )
            .says(
                "database {{ $labels.datname }} has frequent deadlocks",
                "Some transactions were rolled back. The server log shows the statements: they lock the same rows in a different order.",
            )
            .fires(&[(&deadlocks, "0+9x60")], &database)
            .silent(&[(&deadlocks, "9x60")]),
        )
        .alert(
            Alert::new(
                "PostgresLongTransaction",
                Severity::Warning,
                Duration::minutes(5),
                "max by (job, instance, datname) (pg_stat_activity_max_tx_duration{$job,state=~\"active|idle in transaction.*\"}) > 1800",
            )
            .says(
                "a transaction in database {{ $labels.datname }} has been open for half an hour",
                "It blocks vacuum, so tables bloat. `pg_stat_activity` shows its client; `pg_terminate_backend` ends it.",
            )
            .fires(&[(&longest("active"), "3600x60")], &database)
            .silent(&[(&longest("idle"), "3600x60")]),
        )
        .alert(
            Alert::new(
                "PostgresSlotRetainsWal",
                Severity::Critical,
                Duration::minutes(10),
                // Without a limit, the setting is -1, and the default one is assumed.
                "max by (job, instance, slot_name) (pg_replication_slots_pg_wal_lsn_diff{$job}) > on (job, instance) group_left () \
                 0.75 * max by (job, instance) (pg_settings_max_slot_wal_keep_size_bytes{$job} >= 0 \
                 or pg_settings_max_slot_wal_keep_size_bytes{$job} * 0 + 4294967296)",
            )
            .says(
                "PostgreSQL {{ $labels.instance }} retains much WAL for replication slot {{ $labels.slot_name }}",
                "The slot's standby or other consumer is down or too slow. At `max_slot_wal_keep_size`, the slot is invalidated. A standby \
                 then needs the WAL archive, and any other consumer a new copy. Start it, or drop the slot if it is no longer needed.",
            )
            .fires(&[(&kept, "900000000x60"), (&limit, "1073741824x60")], &slot)
            .silent(&[(&kept, "4000000000x60"), (&limit, "8589934592x60")]),
        )
        .alert(
            Alert::new(
                "PostgresDiskFull",
                Severity::Critical,
                Duration::minutes(1),
                "max by (job, instance) (pg_settings_default_transaction_read_only{$job}) == 1",
            )
            .says(
                "PostgreSQL {{ $labels.instance }} refuses writes, because its disk is nearly full",
                "Patroni switches over if a replica has space. Free space on this member before the others fill up too: follow \"The disk of a member is full\" in the runbook.",
            )
            .fires(&[(&read_only, "1x60")], SERVER_LABELS)
            .silent(&[(&read_only, "0x60")]),
        )
        .alert(
            Alert::new(
                "PostgresConfigDrift",
                Severity::Info,
                Duration::minutes(15),
                "max by (job, instance, what) (described_differences{$job}) == 1",
            )
            .says(
                "PostgreSQL {{ $labels.instance }} has drifted from the description: {{ $labels.what }}",
                "Somebody changed it by hand, or the description no longer has it. No role or database is dropped automatically: `cargo xtask status` shows the \
                 command that fixes the drift. Or update the description to match.",
            )
            .fires(&[(differs, "1x60")], &[SERVER_LABELS, &[("what", "w")]].concat())
            .silent(&[(differs, "0x60")]),
        )
}

pub(in crate::product) fn panels() -> [Panel; 4] {
    [
        Panel::last(
            "PostgreSQL up",
            Unit::UpDown,
            &[("pg_up{$job}", "{{instance}}")],
        ),
        time_series_panel(
            "Connections",
            Unit::Number,
            "sum by (instance, state) (pg_stat_activity_count{$job})",
            "{{instance}} {{state}}",
        ),
        time_series_panel(
            "Transactions",
            Unit::PerSecond,
            "sum by (instance) (rate(pg_stat_database_xact_commit{$job}[5m]))",
            "{{instance}}",
        ),
        time_series_panel(
            "Database size",
            Unit::Bytes,
            "max by (datname) (pg_database_size_bytes{$job})",
            "{{datname}}",
        ),
    ]
}
