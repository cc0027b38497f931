//! Faults while everything else runs on: the repository is away for shorter or longer than the log can wait, and a
//! primary is killed during its backup.
//!
//! In: a database whose log is archived. Out: checks of what comes back, and measured times.

use std::slice::from_ref;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use lurus_e2e::shell::COMMAND_TIMEOUT;
use lurus_e2e::wait::{self, INTERVAL};

use super::RecoveryTest;
use super::archive::{Database, points_after_gap};
use super::database::RECOVERY_TARGET_GAP;
use super::wal_queue::WalQueue;

/// How long the repository is away: longer than the timeouts of pgBackRest and the pause of PostgreSQL's archiver, of a minute each.
const DOWNTIME: Duration = Duration::from_secs(90);

/// The time limit until a backup that was asked for begins.
const BACKUP_START_TIMEOUT: Duration = Duration::from_secs(60);

impl RecoveryTest {
    /// Stops the repository for a while, in which segments of the log end. The archive must have them all afterwards.
    pub(super) async fn stop_repository_temporarily(&mut self, database: &Database) -> Result<()> {
        let step = "the repository is away";
        eprintln!("{step}");
        let (component, primary) = (&database.0.component, self.primary(database).await?);
        let repository = &self.claims.repository;
        let start = Instant::now();
        self.project.kill(from_ref(repository)).await?;
        while start.elapsed() < DOWNTIME {
            database.switch_wal(&self.project, &primary).await?;
            self.let_clients_write(DOWNTIME / 6).await;
        }
        self.project.start(repository).await?;
        let bound = self.bounds.rejoin;
        let restarted_at = Instant::now();
        let sent = self.wait_archived(database, &primary).await;
        self.score
            .record_event(step, "all is in the archive", restarted_at, bound);
        let title = format!(
            "{component}: the WAL of {} s is archived later",
            DOWNTIME.as_secs()
        );
        self.score.check(component, &title, sent);
        let whole = self.restore_points(component).await.and_then(|moments| {
            eprint!("{moments}");
            ensure!(!moments.is_empty(), "there are none");
            let hole = points_after_gap(&moments);
            ensure!(hole.is_none(), "there is a hole before one of them");
            Ok(())
        });
        let title = format!("{component}: point-in-time recovery has no gap");
        self.score.check(component, &title, whole);
        self.check_pause(step, start);
        Ok(())
    }

    /// Takes the repository away until more of the log waits than a member may keep. What is dropped then is missing for good, so a new
    /// backup has to follow by itself.
    pub(super) async fn overflow_wal_queue(&mut self, database: &Database) -> Result<()> {
        let step = "the WAL queue overflows";
        eprintln!("{step}");
        let (component, primary) = (&database.0.component, self.primary(database).await?);
        let repository = self.claims.repository.clone();
        let start = Instant::now();
        let queue = WalQueue::shrink_limit(self.project.layout(), &primary)?;
        self.project.kill(from_ref(&repository)).await?;
        // The server takes what is dropped for sent.
        self.wait_archived(database, &primary).await?;
        self.let_clients_write(RECOVERY_TARGET_GAP).await;
        let moment = database.now(&self.project, &primary).await?;
        self.project.start(&repository).await?;
        let reached = async || database.can_read_archive(&self.project, &primary).await;
        let what = "the repository is back";
        wait::until(what, self.bounds.rejoin, INTERVAL, reached).await?;
        queue.restore_limit()?;
        self.wait_archived(database, &primary).await?;
        // It looks for holes once a minute, and when it starts.
        self.project.kill(from_ref(&repository)).await?;
        self.project.start(&repository).await?;
        let copied = wait::until(
            "a backup is made",
            COMMAND_TIMEOUT,
            INTERVAL * 4,
            async || {
                let moments = self.restore_points(component).await?;
                let hole = points_after_gap(&moments);
                ensure!(hole.is_some(), "the newest backup is from before");
                Ok(())
            },
        );
        let copied = self.write_progress.track_during(&self.lanes, copied).await;
        let title =
            format!("{component}: a gap in its WAL archive is detected, and a new backup is made");
        self.score.check(component, &title, copied);
        self.score
            .record_event(step, "the new backup", start, COMMAND_TIMEOUT);
        self.check_pause(step, start);
        self.restore_in_gap(database, &moment).await
    }

    /// Kills the primary while it is copied. The next backup is made of its successor.
    pub(super) async fn interrupt_backup(&mut self, database: &Database) -> Result<()> {
        let step = "the primary is killed during its backup";
        eprintln!("{step}");
        let (component, primary) = (&database.0.component, self.primary(database).await?);
        let copy = self.claims.store(component)?.backup_command.clone();
        let killed = async {
            let suspend_backup = async || database.suspend_backup(&self.project, &primary).await;
            wait::until(
                "a backup begins",
                BACKUP_START_TIMEOUT,
                INTERVAL / 5,
                suspend_backup,
            )
            .await?;
            self.project.kill(from_ref(&primary)).await
        };
        let both = async { tokio::join!(killed, self.shell.run_command(&copy)) };
        let (killed, copied) = self.write_progress.track_during(&self.lanes, both).await;
        let backup_output = || match &copied {
            Ok(printed) => format!("the backup printed `{}`", printed.trim()),
            Err(why) => format!("{why:#}"),
        };
        killed.with_context(backup_output)?;
        let ending = copied.map_or("was given up", |_| "was made of its successor");
        eprintln!("  that backup {ending}");
        let start = Instant::now();
        let what = "another member is the primary";
        wait::until(what, self.bounds.postgres, INTERVAL, async || {
            let now = self.primary(database).await?;
            ensure!(now != primary, "{now} still is");
            Ok(())
        })
        .await?;
        let work = self.shell.run_command(&copy);
        let copied = self.write_progress.track_during(&self.lanes, work).await;
        let title = format!("{component}: the next backup is made of another primary");
        self.score.check(component, &title, copied.map(drop));
        self.score
            .record_event(step, "the next backup", start, COMMAND_TIMEOUT);
        self.project.start(&primary).await?;
        self.wait_healthy(self.bounds.rejoin).await
    }
}
