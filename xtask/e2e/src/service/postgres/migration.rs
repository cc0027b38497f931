//! Runs a migration like the tools that keep a database's tables up to date.
//!
//! In: the connection settings of a migration. Out: whether it keeps the same session from the first statement to the last, and
//! the table of the run. This module does not know what is between it and the database.

use anyhow::{Result, ensure};
use tokio_postgres::Config;

use super::{CREATE_TABLE, connect, is_in_recovery, query_text, with_timeout};
use crate::tls::ClusterCa;

/// The lock that keeps migrations from running at the same time.
const LOCK: &str = "SELECT pg_advisory_lock(20061)";

/// Releases the lock. Returns whether it was still held.
const UNLOCK: &str = "SELECT pg_advisory_unlock(20061)";

/// The statement timeout, which is set once for all later statements.
const TIMEOUT: &str = "19s";

/// Takes a lock, sets a timeout, prepares a statement, creates the table, and checks that all of this still applies. In between,
/// another session opens and closes a connection; a transaction pool would give it the migration's connection.
pub(super) async fn migrate(config: &Config, trust: &ClusterCa) -> Result<()> {
    let client = connect(config, trust).await?;
    ensure!(
        !is_in_recovery(&client).await?,
        "a replica answers where the primary is expected"
    );
    let session = "SELECT pg_backend_pid()::text";
    let begun = query_text(&client, session).await?;
    with_timeout(client.batch_execute(LOCK)).await?;
    let set = format!("SET statement_timeout = '{TIMEOUT}'");
    with_timeout(client.batch_execute(&set)).await?;
    with_timeout(client.batch_execute("PREPARE made AS SELECT 'made'::text")).await?;
    let other = connect(config, trust).await?;
    with_timeout(other.batch_execute("SELECT 1")).await?;
    let other_value = query_text(&other, session).await?;
    ensure!(
        other_value != begun,
        "two clients got the same session on the server, so they share its locks and settings"
    );
    with_timeout(client.batch_execute(CREATE_TABLE)).await?;
    let still = query_text(&client, "SHOW statement_timeout").await?;
    ensure!(
        still == TIMEOUT,
        "statement_timeout is {still} after it was set to {TIMEOUT}"
    );
    with_timeout(client.batch_execute("EXECUTE made")).await?;
    let was_locked: bool = with_timeout(client.query_typed_one(UNLOCK, &[]))
        .await?
        .try_get(0)?;
    ensure!(was_locked, "the advisory lock was not held until the end");
    let ended = query_text(&client, session).await?;
    ensure!(
        ended == begun,
        "the session began as process {begun} of the server and ended as {ended}"
    );
    Ok(())
}
