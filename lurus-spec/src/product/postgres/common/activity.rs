//! What `status` and `queries` ask a server.

use crate::plan::{Text, WorkloadDetails};
use crate::product::postgres::common::{Contents, console};

const SUMMARY: &str = "SELECT 'primary' || coalesce('; lag: ' || (SELECT string_agg(application_name || ' ' || \
    coalesce(pg_size_pretty(pg_current_wal_lsn() - replay_lsn), state), ', ' ORDER BY application_name) FROM pg_stat_replication), '; no standby') \
    WHERE NOT pg_is_in_recovery()";

pub(in crate::product::postgres) fn describe(
    details: &mut WorkloadDetails,
    contents: &Contents<'_>,
) {
    details.summary = Some(
        [
            "psql",
            "-XAt",
            "dbname=postgres connect_timeout=5",
            "-c",
            SUMMARY,
        ]
        .map(Text::literal)
        .into(),
    );
    let script = [
        "sh",
        "-c",
        "printf %s \"$0\" | \"$@\" -Xq -v ON_ERROR_STOP=1",
        include_str!("activity.sql"),
    ];
    details.queries = Some(
        script
            .map(Text::literal)
            .into_iter()
            .chain(console(contents).command)
            .collect(),
    );
}
