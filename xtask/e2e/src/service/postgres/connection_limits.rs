//! Checks that one application cannot block another by using all connections that it can get.
//!
//! In: the connection strings of both, and their connection pool. Out: a step, which passes if the other application gets
//! answers.

use std::time::Duration;

use anyhow::{Context as _, Result};
use futures_util::future::join_all;
use tokio_postgres::Config;

use super::endpoints::{connects_to, with_local_address};
use super::{Postgres, connect, with_timeout};
use crate::service::CheckResult;
use crate::wait::{self, INTERVAL};

/// The number of simultaneous connections: more than the pool has for one database.
const CONNECTIONS: usize = 40;

/// The statement of each connection. It takes longer than the time limit of the other application.
const BUSY_STATEMENT: &str = "SELECT pg_sleep(15)";

/// The delay before the other application connects. All connections are busy then.
const OTHER_CLIENT_DELAY: Duration = Duration::from_secs(3);

/// The time limit for the other application, on a machine that has just opened forty connections.
const OTHER_CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

impl Postgres {
    /// Returns `None` unless there are two applications with their own databases.
    pub async fn check_pool_fairness(&self) -> Option<CheckResult> {
        let (given, member) = self.pool_dsn()?;
        // The other application has a database whose name does not begin with this one, because names of read-only connections
        // do.
        let is_other = |other: &&Config| {
            let name = other.get_dbname().unwrap_or_default();
            connects_to(other, member) && !name.starts_with(&self.entry.database)
        };
        let other = self.other_dsns.iter().find(is_other)?;
        let (busy_config, other) = [&given, other]
            .map(|config| with_local_address(config, member.address))
            .into();
        let title = format!(
            "{}: with {CONNECTIONS} busy connections to {}, {} still answers through {}",
            self.entry.component,
            busy_config.get_dbname().unwrap_or_default(),
            other.get_dbname().unwrap_or_default(),
            member.service
        );
        let busy = join_all((0..CONNECTIONS).map(async |_| {
            let client = connect(&busy_config, &self.trust).await?;
            with_timeout(client.batch_execute(BUSY_STATEMENT)).await
        }));
        let served = async {
            tokio::time::sleep(OTHER_CLIENT_DELAY).await;
            let what = "the other application gets an answer";
            wait::until(what, OTHER_CLIENT_TIMEOUT, INTERVAL, async || {
                let client = connect(&other, &self.trust).await?;
                with_timeout(client.batch_execute("SELECT 1")).await
            })
            .await
        };
        let outcome: Result<()> = tokio::select! {
            served = served => served,
            ended = busy => ended.into_iter().collect::<Result<()>>().context("the connections were not busy for long enough"),
        };
        Some((title, outcome))
    }
}
