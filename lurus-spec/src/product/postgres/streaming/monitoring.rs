//! Alerts and panels of a primary and its standbys, in addition to those of every PostgreSQL. There is no automatic
//! failover, so operators have to be alerted when there is no primary, or a second one.

use crate::component::monitoring::{Alert, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::postgres::common::monitoring::{self as postgres, time_series_panel};

const SCOPE: &[(&str, &str)] = &[("job", "$name")];

/// Rules over the series of the exporters.
pub(super) fn rules(exporter: &Name) -> RuleGroup {
    let role = |member: &str| format!("pg_replication_is_replica{{$job,instance=\"{member}\"}}");
    let (first, second) = (role("a"), role("b"));
    let slot = "pg_replication_slots_active{$job,instance=\"a\",slot_name=\"pg_2\",server=\"x\"}";
    let behind = "pg_stat_replication_pg_wal_lsn_diff{$job,instance=\"a\",application_name=\"pg-2\",client_addr=\"10.0.1.12\",\
                  state=\"streaming\",server=\"x\"}";
    let standby = |label, value| [SCOPE, &[("instance", "a"), (label, value)]].concat();
    postgres::rules(exporter)
        .procedures(&[("PostgresTwoPrimaries", "two-primaries"), ("PostgresNoPrimary", "primary-lost"), ("PostgresStandbySlotInactive", "slot"), ("PostgresStandbyLagBytes", "replica-lags")])
        .record(
            "job:pg_primaries:sum",
            "sum by (job) (1 - pg_replication_is_replica{$job})",
        )
        .record(
            "job:pg_stat_replication_pg_wal_lsn_diff:max",
            "max by (job) (pg_stat_replication_pg_wal_lsn_diff{$job})",
        )
        .alert(
            Alert::new(
                "PostgresNoPrimary",
                Severity::Critical,
                Duration::minutes(1),
                "sum by (job) (1 - pg_replication_is_replica{$job}) < 1",
            )
            .says(
                "PostgreSQL has no primary",
                "The primary is down, and there is no automatic failover. Restart it, or promote a standby as the \
                 runbook describes under `The primary is lost`.",
            )
            .fires(&[(&second, "1x60")], SCOPE)
            .silent(&[(&first, "0x60"), (&second, "1x60")]),
        )
        .alert(
            Alert::new(
                "PostgresTwoPrimaries",
                Severity::Critical,
                Duration::minutes(1),
                "sum by (job) (1 - pg_replication_is_replica{$job}) > 1",
            )
            .says(
                "PostgreSQL has two primaries (split brain)",
                "Their data diverges with each write. Stop the one that the description does not name as the primary. Changes \
                 that were written to it have to be copied over by hand.",
            )
            .fires(&[(&first, "0x60"), (&second, "0x60")], SCOPE)
            .silent(&[(&first, "0x60"), (&second, "1x60")]),
        )
        .alert(
            Alert::new(
                "PostgresStandbySlotInactive",
                Severity::Warning,
                Duration::minutes(5),
                "max by (job, instance, slot_name) (pg_replication_slots_active{$job}) == 0",
            )
            .says(
                "replication slot {{ $labels.slot_name }} on {{ $labels.instance }} is inactive",
                "The slot retains WAL for the standby, up to `max_slot_wal_keep_size`. Start the standby, and read its log to see why it \
                 does not stream. If it lacks WAL that neither the primary nor an archive has, rebuild it. If the member no \
                 longer exists, drop the slot.",
            )
            .fires(&[(slot, "0x60")], &standby("slot_name", "pg_2"))
            .silent(&[(slot, "1x60")]),
        )
        .alert(
            Alert::new(
                "PostgresStandbyLagBytes",
                Severity::Warning,
                Duration::minutes(5),
                "max by (job, instance, application_name) (pg_stat_replication_pg_wal_lsn_diff{$job}) > 67108864",
            )
            .says(
                "standby {{ $labels.application_name }} is more than 64 MiB behind",
                "Reads from it are stale, and the changes it has not received are lost if the primary fails. Check its disk, and look for long queries on it.",
            )
            .fires(&[(behind, "100000000x60")], &standby("application_name", "pg-2"))
            .silent(&[(behind, "1000x60")]),
        )
}

pub(super) fn panels() -> [Panel; 3] {
    [
        Panel::last(
            "Primary",
            Unit::Number,
            &[("pg_replication_is_replica{$job} == 0", "{{instance}}")],
        ),
        Panel::last(
            "Active replication slots",
            Unit::UpDown,
            &[(
                "max by (slot_name) (pg_replication_slots_active{$job})",
                "{{slot_name}}",
            )],
        ),
        time_series_panel(
            "Replication lag in bytes",
            Unit::Bytes,
            "max by (application_name) (pg_stat_replication_pg_wal_lsn_diff{$job})",
            "{{application_name}}",
        ),
    ]
}
