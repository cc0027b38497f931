//! Moves the backups of a running cluster into a bucket of S3, so that nothing of the cluster has to outlive a loss.
//!
//! In: the files of a description that has the bucket, and an image of an S3 server. Out: first backups in the bucket, checks of what
//! the repository says before it may use it, and the load of a full backup on whoever writes meanwhile.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use lurus_e2e::results::format_duration;
use lurus_e2e::wait::{self, INTERVAL};
use serde_json::json;

use super::data_age::Span;
use super::{BACKUP_PROGRAM, READY_TIMEOUT, RecoveryTest};

/// The images that only this test uses, written as the other pins are.
const IMAGES: &str = include_str!("images.toml");

/// The file that describes the store, in the folder in which commands run.
const COMPOSE_FILE: &str = "bucket.json";

/// The image of the S3 server.
fn image() -> &'static str {
    IMAGES.split('"').nth(1).unwrap_or_default()
}

impl RecoveryTest {
    /// Moves the backups, as an operator does who adds a bucket to the description. Leaves them where they are if there is no image of
    /// an S3 server.
    pub(super) async fn move_to_bucket(&mut self) -> Result<()> {
        let step = "backups in a bucket";
        let bucket = self.claims.bucket.clone();
        let image = image();
        let ensure_image =
            format!("docker image inspect --format found {image} || docker pull --quiet {image}");
        if self.shell.run_command(&ensure_image).await.is_err() {
            let why = format!("image {image} is not available");
            self.score.record_skip(step, &why);
            return Ok(());
        }
        eprintln!("{step}");
        self.start_store(bucket.service, image).await?;
        for database in &self.databases {
            // Until there is a bucket, no segment can be sent: the next one should end later.
            let primary = self.primary(database).await?;
            self.wait_archived(database, &primary).await?;
        }
        self.shell.run_command(&bucket.r#move).await?;

        // At first, the store knows no key at all.
        let named = self.wait_for_refusal("InvalidAccessKeyId").await;
        let title = "the repository says that the key of its bucket is wrong";
        self.score.check("", title, named);
        let keys = format!("{}/moto-api/reset-auth", bucket.store);
        let every = ["--header", "Content-Type: text/plain", "--data", "inf"];
        self.request_store(&every, &keys).await?;
        let named = self.wait_for_refusal("NoSuchBucket").await;
        let title = "the repository says that its bucket is missing";
        self.score.check("", title, named);
        let place = format!("{}/{}", bucket.store, bucket.name);
        self.request_store(&["--request", "PUT"], &place).await?;

        let start = Instant::now();
        let step = "first backups in a bucket";
        self.first_backup_times = self
            .run_store_tasks(step, |store| store.backup_command.as_str())
            .await;
        self.check_pause(step, start);
        self.survivor = None;
        Ok(())
    }

    /// Compares how long a write took during the first copies, which are full, with how long it took in a `quiet_window` time.
    pub(super) fn check_load(&mut self, quiet_window: Span) {
        for (store, busy) in self.claims.stores.iter().zip(&self.first_backup_times) {
            let component = &store.component;
            let times = (
                self.mean_write_time(component, *busy),
                self.mean_write_time(component, quiet_window),
            );
            if let (Some(meanwhile), Some(usual)) = times {
                let event = format!(
                    "a write to {component}, which usually takes {}",
                    format_duration(usual)
                );
                let bound = self.bounds.others;
                self.score
                    .record_duration("a full backup is made", &event, meanwhile, bound);
            }
        }
    }

    /// How long a write to a component took, on average.
    fn mean_write_time(&self, component: &str, window: Span) -> Option<Duration> {
        let lanes = self.lanes.iter().enumerate();
        let service_lanes = lanes.filter(|(_, lane)| {
            let service = &self.services[lane.service];
            service.component() == component
        });
        let times = service_lanes.filter_map(|(client, lane)| {
            let pace = self.write_progress.write_interval(client, window)?;
            Some(pace.saturating_sub(lane.interval))
        });
        let times: Vec<Duration> = times.collect();
        let count = u32::try_from(times.len()).ok()?;
        times.iter().sum::<Duration>().checked_div(count)
    }

    /// Starts an S3 server beside the repository.
    async fn start_store(&self, service: &str, image: &str) -> Result<()> {
        let repository = &self.claims.repository;
        let repository_service = self.project.layout().service(repository);
        let repository_service =
            repository_service.with_context(|| format!("there is no {repository}"))?;
        let networks = repository_service.0["networks"]
            .as_object()
            .into_iter()
            .flatten();
        let networks: Vec<&String> = networks.map(|(name, _)| name).collect();
        let store = json!({
            "image": image,
            "networks": networks,
            // From the first request on, a key has to be known.
            "environment": {"INITIAL_NO_AUTH_ACTION_COUNT": "0"},
        });
        let mut file = json!({"services": {}});
        file["services"][service] = store;
        std::fs::write(self.shell.0.join(COMPOSE_FILE), file.to_string())?;
        let compose = self.compose.display();
        let up = format!(
            "docker compose --file {compose} --file {COMPOSE_FILE} up --detach --no-deps {service}"
        );
        self.shell.run_command(&up).await.map(drop)
    }

    /// Sends a request to the store, with these options of `curl`.
    async fn request_store(&self, options: &[&str], address: &str) -> Result<()> {
        let args = [
            &["curl", "--silent", "--show-error", "--fail"],
            options,
            &[address],
        ]
        .concat();
        self.query_repository(&args).await.map(drop)
    }

    /// Waits until the repository gives this reason why no backups can be kept.
    async fn wait_for_refusal(&self, reason: &str) -> Result<()> {
        let what = "the repository refuses backups";
        wait::until(what, READY_TIMEOUT, INTERVAL, async || {
            let Err(why) = self
                .query_repository(&["python3", BACKUP_PROGRAM, "check"])
                .await
            else {
                bail!("it says that they can be kept");
            };
            ensure!(format!("{why:#}").contains(reason), "it says {why:#}");
            Ok(())
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_image_of_the_store_is_pinned() {
        let (name, version) = super::image().split_once(':').unwrap();
        assert_eq!(name, "motoserver/moto");
        assert!(version.starts_with(|c: char| c.is_ascii_digit()));
    }
}
