//! What `status` and `queries` ask a server.

use crate::plan::{Text, Workload};
use crate::product::postgres::common::{Contents, console};

const SUMMARY: &str = "SELECT 'primary' || coalesce('; lag: ' || (SELECT string_agg(application_name || ' ' || \
    coalesce(pg_size_pretty(pg_current_wal_lsn() - replay_lsn), state), ', ' ORDER BY application_name) FROM pg_stat_replication), '; no standby') \
    WHERE NOT pg_is_in_recovery()";

/// What restores keep beside the data of a member. Without a primary it says nothing, because `status` knows that case by the silence.
const RESTORE_LEFTOVERS_QUERY: &str = "SELECT about FROM (\
    SELECT pg_read_file('../recovered/' || name || '/about', 0, 200, true) FROM unnest('{past,prepared}'::text[]) AS name \
    UNION ALL SELECT 'the data that a restore has replaced' WHERE (pg_stat_file('../replaced', true)).isdir) AS kept (about) \
    WHERE about <> '' AND (NOT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'))";

pub(in crate::product::postgres) fn describe(servers: &mut Workload, contents: &Contents<'_>) {
    servers.status = Some(
        [
            "psql",
            "-XAt",
            "dbname=postgres connect_timeout=5",
            "-c",
            SUMMARY,
            "-c",
            RESTORE_LEFTOVERS_QUERY,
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
    servers.internal.queries = Some(
        script
            .map(Text::literal)
            .into_iter()
            .chain(console(contents).command)
            .collect(),
    );
}
