//! Fills stores to most of what their description allows, so that copies, drills and restores need as much memory and disk as they ever
//! will.
//!
//! In: the services of the cluster. Out: a stream with many subjects, and a Redis Cluster in which some keys expire soon.

use anyhow::{Context as _, Result};
use lurus_e2e::compose::ContainerExec as _;
use lurus_e2e::service::Service;

use super::RecoveryTest;

/// Fills one member of a Redis Cluster. Its argument is the port.
const SCRIPT: &str = include_str!("fill.sh");

impl RecoveryTest {
    pub(super) async fn fill_stores(&self) -> Result<()> {
        eprintln!("filling the stores");
        for service in &self.services {
            if let Service::JetStream(stream) = service {
                let subjects = stream
                    .fill_stream()
                    .await
                    .context("a stream cannot be filled")?;
                eprintln!("  {subjects} subjects in {}", service.component());
            }
        }
        for member in self.redis.iter().flat_map(|entry| &entry.members) {
            let port = member.address.socket().port().to_string();
            let args = ["sh", "-c", SCRIPT, "fill.sh", &port].map(str::to_owned);
            self.project.exec(&member.service, &args).await?;
        }
        Ok(())
    }
}
