//! Restores that have to be refused with their reason: manual ones into stores that run, and recovery targets that no backup reaches.

use anyhow::{Result, anyhow};

use super::RecoveryTest;
use super::archive::Database;

/// A moment before the first copy.
const BEFORE_FIRST_BACKUP: &str = "2000-01-01 00:00:00+00";

impl RecoveryTest {
    /// Types each restore while clients write.
    pub(super) async fn restore_by_mistake(&mut self) {
        eprintln!("restores into stores that run");
        let mut attempts = Vec::new();
        for line in self.claims.site_restore.iter().flat_map(|step| &step.lines) {
            let (member, command_line) = (&line.member, &line.command);
            if self.project.skipped_services().contains(member) {
                continue;
            }
            let runs = format!("{member}: a restore refuses a store that runs");
            if command_line.ends_with("/restore.sh") {
                attempts.push((runs, command_line.clone(), "stop all members first"));
            } else if command_line.contains(" restore ") {
                let early = format!("{member}: too early a time gets a list of backups");
                attempts.push((runs, command_line.clone(), "refused: "));
                attempts.push((
                    early,
                    format!("{command_line} '{BEFORE_FIRST_BACKUP}'"),
                    "There are these:",
                ));
            }
        }
        for (title, command_line, reason) in attempts {
            let execution = self.shell.run_command(&command_line);
            let outcome = self
                .write_progress
                .track_during(&self.lanes, execution)
                .await;
            self.score
                .check("", &title, ensure_refused(outcome, reason));
        }
    }

    pub(super) async fn restore_too_early(&mut self, database: &Database) -> Result<()> {
        let title = "too early a recovery target gets a list of valid ones";
        self.expect_refusal(database, BEFORE_FIRST_BACKUP, " from 20", title)
            .await
    }

    pub(super) async fn restore_in_gap(&mut self, database: &Database, time: &str) -> Result<()> {
        let title = "a recovery target in a WAL gap gets the gap named";
        let reason = " is in a gap of the WAL archive";
        self.expect_refusal(database, time, reason, title).await
    }

    async fn expect_refusal(
        &mut self,
        database: &Database,
        time: &str,
        reason: &str,
        title: &str,
    ) -> Result<()> {
        let component = &database.0.component;
        let options: &[&str] = match self.claims.store(component)?.has_partial_restore {
            true => &["--to", time, "--database", &database.0.database],
            // Only the checks, so that a wrong answer does not end the run.
            false => &["--to", time, "--plan"],
        };
        let work = self.restore.run(component, options);
        let outcome = ensure_refused(
            self.write_progress.track_during(&self.lanes, work).await,
            reason,
        );
        let title = format!("{component}: {title}");
        self.score.check(component, &title, outcome);
        Ok(())
    }
}

fn ensure_refused(outcome: Result<String>, reason: &str) -> Result<()> {
    match outcome {
        Ok(_) => Err(anyhow!("it was done")),
        Err(why) if format!("{why:#}").contains(reason) => Ok(()),
        Err(why) => Err(why),
    }
}
