//! The loss of the whole site, and its return from the backups alone.
//!
//! In: the procedure of the runbook, and what clients have written. Out: for each store, how much is missing and how long its return
//! took, compared with the claims.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use lurus_e2e::lane;
use lurus_e2e::results::format_duration;
use lurus_spec::targets::compose::{ComposeService, ServiceKind};

use super::RecoveryTest;

/// How long clients write after the last segment that the test asked for, beyond the claim: long enough that PostgreSQL has sent
/// another one by itself.
const EXTRA_WRITE_TIME: Duration = Duration::from_secs(15);

/// Claims that are longer than this are not waited for.
const MAX_CLAIM_WAIT: Duration = Duration::from_secs(120);

/// Services that are lost at once.
pub(super) struct LostServices {
    pub(super) all: Vec<String>,
    /// Those of them that run all the time.
    pub(super) servers: Vec<String>,
}

impl RecoveryTest {
    /// Deletes every volume but that of the survivor, and brings the site back as the runbook says.
    pub(super) async fn lose_everything(&mut self) -> Result<()> {
        let step = match &self.survivor {
            Some(_) => "everything but the repository is lost",
            None => "every volume of every host is lost",
        };
        let mut claimed = Duration::ZERO;
        let sealed = self.lanes.iter().map(|lane| lane.ledger().attempts());
        let sealed: Vec<u64> = sealed.collect();
        for database in &self.databases {
            let primary = self.primary(database).await?;
            self.wait_archived(database, &primary).await?;
            let store = self.claims.store(&database.0.component)?;
            claimed = claimed.max(store.max_data_loss.unwrap_or_default().min(MAX_CLAIM_WAIT));
        }
        let quiet = Instant::now();
        self.let_clients_write(claimed + EXTRA_WRITE_TIME).await;
        self.check_load((quiet, Instant::now()));

        eprintln!("{step}");
        let others = self.select_lost_services(|name, _| self.survivor.as_deref() != Some(name));
        let lost = Instant::now();
        self.project.kill(&others.servers).await?;
        for lane in &mut self.lanes {
            lane.stop().await?;
        }
        self.delete_services(&others.all).await?;

        let started_at = Instant::now();
        self.follow_procedure(&self.claims.site_restore, &[])
            .await?;
        self.project.up(self.bounds.up).await?;
        self.wait_healthy(self.bounds.rejoin).await?;
        self.check_restored_data(lost, started_at, &sealed).await?;
        for store in &self.logs {
            let component = &store.entry.component;
            let found = store
                .read_back(|service| self.project.has_service(service))
                .await;
            let title = format!("{component}: every line is there that was backed up");
            self.score.check(component, &title, found);
        }
        // Everything takes writes again.
        lane::start(&mut self.lanes, "the end", self.bounds.others).await?;
        lane::stop(&mut self.lanes).await
    }

    /// The services that are about to be lost.
    pub(super) fn select_lost_services(
        &self,
        are_lost: impl Fn(&str, &ComposeService) -> bool,
    ) -> LostServices {
        let (mut all, mut servers) = (Vec::new(), Vec::new());
        for (name, service) in self.project.layout().services() {
            if !self.project.has_service(name) || !are_lost(name, service) {
                continue;
            }
            all.push(name.to_owned());
            if service.kind() == ServiceKind::Server {
                servers.push(name.to_owned());
            }
        }
        LostServices { all, servers }
    }

    /// Deletes these services, and every volume that no other one uses.
    pub(super) async fn delete_services(&self, services: &[String]) -> Result<()> {
        let (name, services) = (&self.name, services.join(" "));
        let remove = format!("docker compose -p {name} rm --force --stop --volumes {services}");
        self.shell.run_command(&remove).await?;
        let unused = format!(
            "docker volume ls --quiet --filter label=com.docker.compose.project={name} --filter dangling=true"
        );
        let delete = format!("docker volume rm $({unused})");
        self.shell.run_command(&delete).await.map(drop)
    }

    /// Compares what came back with what was acknowledged before the loss. `sealed` says how far each client was when the last
    /// segment of the log ended that was surely sent.
    async fn check_restored_data(
        &mut self,
        lost: Instant,
        started_at: Instant,
        sealed: &[u64],
    ) -> Result<()> {
        let metrics = self.metrics().await?;
        for store in &self.claims.stores {
            let component = &store.component;
            let is_archived = self
                .databases
                .iter()
                .any(|entry| entry.0.component == *component);
            let mut missing: Option<Duration> = None;
            let (mut writes, mut is_whole) = (0, true);
            for (client, lane) in self.lanes.iter().enumerate() {
                let service = &self.services[lane.service];
                if service.component() != component {
                    continue;
                }
                let last = lane.ledger().attempts();
                let found = service.read_back(&lane.key, last).await?;
                let audit = lane.ledger().audit(&found);
                let first = audit.lost.first().copied();
                writes += audit.lost.len();
                lane.ledger().last_audit = Some(audit);
                let since = |first| self.write_progress.time_since_write(client, first, lost);
                missing = missing.max(Some(first.map_or(Duration::ZERO, since)));
                is_whole &= !is_archived || first.is_none_or(|first| first >= sealed[client]);
            }
            let took = started_at.elapsed();
            let outcome = match is_whole {
                true => store.check_within_claim(missing.unwrap_or_default(), took),
                false => Err(anyhow!("writes are missing that were in the archive")),
            };
            let title =
                format!("{component}: it is restored as claimed, without the last {writes} writes");
            self.score.check(component, &title, outcome);
            let size = match metrics.value("backup_size_bytes", component)? / 1024.0 {
                large if large >= 1024.0 => format!("{:.1} MiB", large / 1024.0),
                small => format!("{small:.1} KiB"),
            };
            let or_none =
                |time: Option<Duration>| time.map_or_else(|| "-".to_owned(), format_duration);
            self.restore_results.push([
                component.clone(),
                or_none(store.max_data_loss),
                or_none(missing),
                or_none(store.max_restore_time),
                format_duration(took),
                size,
            ]);
        }
        Ok(())
    }
}
