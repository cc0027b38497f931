//! Metrics, alerts and dashboard panels of Patroni.

use crate::component::monitoring::{Alert, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::postgres::common::monitoring::time_series_panel;
use crate::product::postgres::patroni::REST;

pub(in crate::product) fn metrics(name: &Name) -> Metrics {
    Metrics::new(
        name,
        name,
        REST,
        "patroni 4.1.4",
        include_str!("metrics.tsv"),
    )
}

const SCOPE: &[(&str, &str)] = &[("job", "$name"), ("scope", "s")];
const MEMBER: &[(&str, &str)] = &[
    ("job", "$name"),
    ("instance", "a"),
    ("scope", "s"),
    ("name", "n"),
];

/// Alerts for members that elect their primary in this store. `synchronous` says whether commits wait for a second
/// member.
pub(in crate::product) fn rules(name: &Name, synchronous: bool, store: &str) -> RuleGroup {
    let member_series = |metric: &str, member: &str| {
        format!(
            "{metric}{{$job,instance=\"{member}\",scope=\"s\",name=\"{}\"}}",
            if member == "a" { "n" } else { "m" }
        )
    };
    let one = |metric: &str| member_series(metric, "a");
    let primary = one("patroni_primary");
    let standby = one("patroni_standby_leader");
    let other = member_series("patroni_primary", "b");
    let replica = one("patroni_replica");
    let streaming = one("patroni_postgres_streaming");
    let written = member_series("patroni_xlog_location", "b");
    let replayed = one("patroni_xlog_replayed_location");
    let group = RuleGroup::of(name).procedures(&[("PatroniPaused", "paused"), ("PatroniPendingRestart", "pending-restart"), ("PatroniDown", "member-down"), ("PatroniNoLeader", "primary-fails"), ("PatroniTwoLeaders", "two-primaries"), ("PatroniFailover", "primary-fails"), ("PatroniPostgresDown", "member-down"), ("PatroniNoSyncStandby", "replica-lags"), ("PatroniReplicaNotStreaming", "replica-lags"), ("PatroniReplicaLagBytes", "replica-lags"), ("PatroniDcsStale", "store-unreachable"), ("PatroniFailsafeActive", "store-unreachable")])
        .record("job:patroni_primary:sum", "sum by (job, scope) (patroni_primary{$job})")
        .record(
            "job:patroni_replay_lag_bytes:max",
            "max by (job, scope) (max by (job, scope) (patroni_xlog_location{$job}) - on (job, scope) group_right () \
             (patroni_xlog_replayed_location{$job} and patroni_replica{$job} == 1))",
        )
        .alert(Alert::down(
            "PatroniDown",
            Severity::Critical,
            "Patroni {{ $labels.instance }} is down",
            "PostgreSQL may still run there without it. If it was the primary, another member has taken over or is about to. Check its \
             log{{ with $labels.host }} on {{ . }}{{ end }}.",
        ))
        .alert(
            Alert::new(
                "PatroniNoLeader",
                Severity::Critical,
                Duration::minutes(1),
                "sum by (job, scope) (patroni_primary{$job}) + sum by (job, scope) (patroni_standby_leader{$job}) < 1 \
                 unless max by (job, scope) (patroni_postgres_streaming{$job}) == 1",
            )
            .says(
                "PostgreSQL {{ $labels.scope }} has no primary",
                format!("All writes fail. Check whether {store} has quorum, and run `patronictl list`."),
            )
            .fires(&[(&primary, "0x60"), (&standby, "0x60")], SCOPE)
            // Only this Prometheus cannot reach the primary.
            .silent(&[(&primary, "0x60"), (&standby, "0x60"), (&streaming, "1x60")])
            .silent(&[(&primary, "1x60"), (&standby, "0x60")]),
        )
        .alert(
            Alert::new(
                "PatroniTwoLeaders",
                Severity::Critical,
                Duration::minutes(1),
                "sum by (job, scope) (patroni_primary{$job}) > 1",
            )
            .says(
                "PostgreSQL {{ $labels.scope }} has two primaries (split brain)",
                format!("One of them is isolated. `patronictl list` on a member that reaches {store} names the right one; stop the other."),
            )
            .fires(&[(&primary, "1x60"), (&other, "1x60")], SCOPE)
            .silent(&[(&primary, "1x60"), (&other, "0x60")]),
        )
        .alert(
            Alert::new(
                "PatroniPostgresDown",
                Severity::Critical,
                // Copying 90 GB takes this long.
                Duration::minutes(15),
                "patroni_postgres_running{$job} == 0",
            )
            .says(
                "PostgreSQL is not running on {{ $labels.instance }}",
                "Patroni is still cloning the primary, or cannot start PostgreSQL: its log says which. To reinitialize a damaged member, \
                 use `patronictl reinit`.",
            )
            .fires(&[(&one("patroni_postgres_running"), "0x60")], MEMBER)
            .silent(&[(&one("patroni_postgres_running"), "1x60")]),
        )
        .alert(
            Alert::new(
                "PatroniReplicaNotStreaming",
                Severity::Warning,
                Duration::minutes(5),
                "patroni_replica{$job} == 1 and on (job, instance) patroni_postgres_streaming{$job} == 0",
            )
            .says(
                "replica {{ $labels.instance }} is not streaming from the primary",
                "It falls behind, and the primary retains only a limited amount of WAL. Check its log: if WAL that it needs has been \
                 removed, and it restores none from an archive, reinitialize it with `patronictl reinit`.",
            )
            .fires(&[(&replica, "1x60"), (&streaming, "0x60")], MEMBER)
            .silent(&[(&replica, "1x60"), (&streaming, "1x60")]),
        )
        .alert(
            Alert::new(
                "PatroniReplicaLagBytes",
                Severity::Warning,
                Duration::minutes(5),
                "max by (job, scope) (patroni_xlog_location{$job}) - on (job, scope) group_right () \
                 (patroni_xlog_replayed_location{$job} and patroni_replica{$job} == 1) > 67108864",
            )
            .says(
                "replication lag of {{ $labels.instance }} is above 64 MiB",
                "Reads from it are stale, and it cannot be promoted. Check its disk, and look for long-running queries.",
            )
            .fires(
                &[(&written, "200000000x60"), (&replayed, "100000000x60"), (&replica, "1x60")],
                MEMBER,
            )
            .silent(&[(&written, "200000000x60"), (&replayed, "199999999x60"), (&replica, "1x60")]),
        )
        .alert(
            Alert::new(
                "PatroniDcsStale",
                Severity::Critical,
                Duration::minutes(1),
                "time() - patroni_dcs_last_seen{$job} > 60",
            )
            .says(
                format!("Patroni {{{{ $labels.instance }}}} has not reached {store} for a minute"),
                format!("The primary usually keeps running while it reaches all members. There is no failover, and a demoted primary returns only with {store}. Check {store} and the network to it."),
            )
            .fires(&[(&one("patroni_dcs_last_seen"), "0x60")], MEMBER)
            .silent(&[(&one("patroni_dcs_last_seen"), "0+60x60")]),
        )
        .alert(
            Alert::new(
                "PatroniFailsafeActive",
                Severity::Critical,
                Duration::minutes(1),
                "max by (job, scope) (patroni_failsafe_mode_is_active{$job}) == 1",
            )
            .says(
                format!("PostgreSQL {{{{ $labels.scope }}}} runs without {store}"),
                format!("Failsafe mode is active: writes stop if any member fails. Recover {store}; restart nothing else."),
            )
            .fires(&[(&one("patroni_failsafe_mode_is_active"), "1x60")], SCOPE)
            .silent(&[(&one("patroni_failsafe_mode_is_active"), "0x60")]),
        )
        .alert(
            Alert::new(
                "PatroniPaused",
                Severity::Warning,
                Duration::minutes(30),
                "max by (job, scope) (patroni_is_paused{$job}) == 1",
            )
            .says(
                "automatic failover of PostgreSQL {{ $labels.scope }} is paused",
                "It was probably paused for maintenance. `patronictl resume` turns it on again.",
            )
            .fires(&[(&one("patroni_is_paused"), "1x60")], SCOPE)
            .silent(&[(&one("patroni_is_paused"), "0x60")]),
        )
        .alert(
            Alert::new(
                "PatroniPendingRestart",
                Severity::Info,
                Duration::minutes(30),
                "patroni_pending_restart{$job} == 1",
            )
            .says(
                "{{ $labels.instance }} has settings that need a restart",
                "Run `patronictl restart`, replicas first.",
            )
            .fires(&[(&one("patroni_pending_restart"), "1x60")], MEMBER)
            .silent(&[(&one("patroni_pending_restart"), "0x60")]),
        )
        .alert(
            Alert::new(
                "PatroniFailover",
                Severity::Warning,
                Duration::minutes(1),
                // While a member starts or copies data, it has no timeline and reports 0. With the name, a second failover is a new alert.
                "max by (job, scope, name) (patroni_primary{$job} + patroni_standby_leader{$job}) > 0 and on (job, scope) \
                 changes((patroni_postgres_timeline{$job} > 0)[10m:]) > 0",
            )
            .says(
                "PostgreSQL {{ $labels.scope }} has a new primary, {{ $labels.name }}",
                "If this was not a planned switchover, find out why the old primary failed.",
            )
            .fires(&[(&one("patroni_postgres_timeline"), "1 2x60"), (&primary, "0 1x60"), (&standby, "0x60")], &[SCOPE, &[("name", "n")]].concat())
            .silent(&[(&one("patroni_postgres_timeline"), "2x60"), (&primary, "1x60"), (&standby, "0x60")]),
        );
    if !synchronous {
        return group;
    }
    group.alert(
        Alert::new(
            "PatroniNoSyncStandby",
            Severity::Warning,
            Duration::minutes(10),
            "sum by (job, scope) (patroni_sync_standby{$job}) < 1 unless sum by (job, scope) (patroni_quorum_standby{$job}) > 0",
        )
        .says(
            "PostgreSQL {{ $labels.scope }} has no synchronous standby",
            "In strict mode, commits wait for one. Otherwise they are lost if the primary fails now. Find the replica that is down or lagging.",
        )
        .fires(&[(&one("patroni_sync_standby"), "0x60")], SCOPE)
        .silent(&[(&one("patroni_sync_standby"), "0x60"), (&one("patroni_quorum_standby"), "1x60")])
        .silent(&[(&one("patroni_sync_standby"), "1x60")]),
    )
}

pub(super) fn add_probe_alert(group: &mut RuleGroup) {
    let action = "Applications cannot connect or commit. `cargo xtask status` prints the error that they get.";
    let alert = crate::product::common::probes::probe_failure_alert("PostgresWritesFail", action);
    *group = group
        .clone()
        .procedures(&[("PostgresWritesFail", "no-connections")])
        .alert(alert);
}

pub(in crate::product) fn panels() -> [Panel; 4] {
    [
        Panel::last(
            "Primary",
            Unit::Number,
            &[("patroni_primary{$job} == 1", "{{instance}}")],
        ),
        Panel::last(
            "Streaming replicas",
            Unit::UpDown,
            &[(
                "patroni_postgres_streaming{$job} and on (job, instance) patroni_replica{$job} == 1",
                "{{instance}}",
            )],
        ),
        time_series_panel(
            "Replication lag",
            Unit::Bytes,
            "max by (job, scope) (patroni_xlog_location{$job}) - on (job, scope) group_right () \
             (patroni_xlog_replayed_location{$job} and patroni_replica{$job} == 1)",
            "{{instance}}",
        ),
        time_series_panel(
            "Timeline",
            Unit::Number,
            "max by (scope) (patroni_postgres_timeline{$job})",
            "{{scope}}",
        ),
    ]
}
