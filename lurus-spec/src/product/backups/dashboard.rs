//! The dashboard of backups: how old, how large and how fast they are.

use crate::component::monitoring::{Dashboard, Panel, Unit};
use crate::literal::Name;

pub(super) fn dashboard(name: &Name) -> Dashboard {
    // What has never been done has no age.
    let age = |title: &str, series: &str| {
        let query = format!("time() - ({series}{{$job}} > 0)");
        Panel::last(title, Unit::Seconds, &[(&query, "{{store}}")])
    };
    let line = |title: &str, unit: Unit, series: &str| {
        let query = format!("{series}{{$job}}");
        Panel::lines(title, unit, &[(&query, "{{store}}")])
    };
    Dashboard::new(name.as_str()).over(
        name,
        [
            age(
                "Age of the newest backup",
                "backup_last_success_timestamp_seconds",
            ),
            age(
                "Time since the last successful restore test",
                "backup_last_proven_restore_timestamp_seconds",
            ),
            age(
                "Age of the oldest restore point",
                "backup_oldest_moment_timestamp_seconds",
            ),
            Panel::lines(
                "Free space for backups",
                Unit::Ratio,
                &[(
                    "backup_repository_free_bytes{$job} / backup_repository_size_bytes{$job}",
                    "{{instance}}",
                )],
            ),
            line(
                "Size of the newest backup",
                Unit::Bytes,
                "backup_size_bytes",
            ),
            line("Backup duration", Unit::Seconds, "backup_duration_seconds"),
            line(
                "Restore duration (RTO) in the last restore test",
                Unit::Seconds,
                "backup_restore_duration_seconds",
            ),
            line(
                "Data loss (RPO) in the last restore test",
                Unit::Seconds,
                "backup_restore_lost_seconds",
            ),
        ],
    )
}
