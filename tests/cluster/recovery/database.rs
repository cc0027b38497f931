//! Restores a table and a database with `restore`, while clients write to others on the same servers.
//!
//! In: a database whose WAL is archived. Out: checks that each is as it was at the recovery target, and that the clients lose nothing.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use lurus_e2e::lane;
use lurus_e2e::shell::COMMAND_TIMEOUT;

use super::RecoveryTest;
use super::archive::{Database, TABLE};

/// Longer than a second, because a recovery target is given in whole seconds.
pub(super) const RECOVERY_TARGET_GAP: Duration = Duration::from_millis(1100);

impl RecoveryTest {
    /// Drops a table, and restores it to the WAL position of the drop.
    pub(super) async fn drop_table(&mut self, database: &Database) -> Result<()> {
        let step = "a table is dropped";
        eprintln!("{step}");
        let (component, name) = (&database.0.component, &database.0.database);
        let primary = self.primary(database).await?;
        let before = database.fill_table(&self.project, &primary).await?;
        database.drop_table(&self.project, &primary).await?;
        let rows = before.split_whitespace().next().context("it has no rows")?;
        let position = database.last_drop(&self.project, &primary).await?;
        let options = ["--database", name, "--table", TABLE, "--to", &position];
        let report = format!("{TABLE} is back with {rows} rows.");
        self.restore(step, component, &options, &report).await?;
        let after = database.content(&self.project, &primary).await?;
        let title = format!("{component}: all {rows} rows of a dropped table are restored");
        self.score
            .check(component, &title, ensure_unchanged(&before, &after));
        Ok(())
    }

    /// Damages a database beside that of the clients, and restores it to the time before.
    pub(super) async fn damage_database(&mut self, database: &Database) -> Result<()> {
        let step = "a database is damaged";
        eprintln!("{step}");
        let primary = self.primary(database).await?;
        let damaged = database
            .create_second_database(&self.project, &primary)
            .await?;
        let before = damaged.state(&self.project, &primary).await?;
        self.let_clients_write(RECOVERY_TARGET_GAP).await;
        let time = database.now(&self.project, &primary).await?;
        self.let_clients_write(RECOVERY_TARGET_GAP).await;
        damaged.damage(&self.project, &primary).await?;
        let (component, name) = (&damaged.0.component, &damaged.0.database);
        let options = ["--database", name, "--to", &time, "--swap"];
        let report = format!("Clients get the restored {name} from now on. {name}_before has");
        self.restore(step, component, &options, &report).await?;
        let after = damaged.state(&self.project, &primary).await?;
        let title = format!("{component}: a database is restored as it was at {time}");
        self.score
            .check(component, &title, ensure_unchanged(&before, &after));
        self.audit_writes("after another database went back")
            .await?;
        lane::start(&mut self.lanes, "the next fault", self.bounds.others).await
    }

    /// Runs `restore`, which has to print `report`, meet the RTO, and let clients write.
    async fn restore(
        &mut self,
        step: &str,
        component: &str,
        options: &[&str],
        report: &str,
    ) -> Result<()> {
        let start = Instant::now();
        let work = self.restore.run(component, options);
        let printed = self.write_progress.track_during(&self.lanes, work).await?;
        ensure!(printed.contains(report), "no `{report}` in:\n{printed}");
        let (store, took) = (self.claims.store(component)?, start.elapsed());
        let bound = store.max_restore_time.unwrap_or(COMMAND_TIMEOUT);
        self.score
            .record_duration(step, "it is restored", took, bound);
        let title = format!("{component}: the restore meets the RTO ({step})");
        let outcome = store.check_within_claim(Duration::ZERO, took);
        self.score.check(component, &title, outcome);
        self.check_pause(step, start);
        Ok(())
    }
}

fn ensure_unchanged(before: &str, after: &str) -> Result<()> {
    ensure!(after == before, "it was `{before}`, and is `{after}`");
    Ok(())
}
