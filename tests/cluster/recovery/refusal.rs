//! Restores that have to be refused with their reason: manual ones into stores that run, and recovery targets that no backup reaches.

use anyhow::{Result, anyhow};

use super::RecoveryTest;
use super::archive::Database;

/// A moment before the first copy.
const EARLY: &str = "2000-01-01 00:00:00+00";

impl RecoveryTest {
    /// Types each restore while clients write.
    pub(super) async fn restore_by_mistake(&mut self) {
        eprintln!("restores into stores that run");
        let mut asked = Vec::new();
        for line in self.claims.site.iter().flat_map(|step| &step.lines) {
            let (member, types) = (&line.member, &line.types);
            if self.project.left_out().contains(member) {
                continue;
            }
            let runs = format!("{member}: a restore refuses a store that runs");
            if types.ends_with("/restore.sh") {
                asked.push((runs, types.clone(), "stop all members first"));
            } else if types.contains(" restore ") {
                let early = format!("{member}: too early a time gets a list of backups");
                asked.push((runs, types.clone(), "refused: "));
                asked.push((early, format!("{types} '{EARLY}'"), "There are these:"));
            }
        }
        for (title, types, reason) in asked {
            let typed = self.shell.types(&types);
            let outcome = self.marks.during(&self.lanes, typed).await;
            self.score.check("", &title, refused(outcome, reason));
        }
    }

    pub(super) async fn restore_too_early(&mut self, database: &Database) -> Result<()> {
        let title = "too early a recovery target gets a list of valid ones";
        self.expect_refusal(database, EARLY, " from 20", title)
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
        let options: &[&str] = match self.claims.store(component)?.restores_parts {
            true => &["--to", time, "--database", &database.0.database],
            // Only the checks, so that a wrong answer does not end the run.
            false => &["--to", time, "--plan"],
        };
        let work = self.restore.run(component, options);
        let outcome = refused(self.marks.during(&self.lanes, work).await, reason);
        let title = format!("{component}: {title}");
        self.score.check(component, &title, outcome);
        Ok(())
    }
}

fn refused(outcome: Result<String>, reason: &str) -> Result<()> {
    match outcome {
        Ok(_) => Err(anyhow!("it was done")),
        Err(why) if format!("{why:#}").contains(reason) => Ok(()),
        Err(why) => Err(why),
    }
}
