//! Health checks that the run starts when it needs the result, instead of the engine's own checks.
//!
//! Each check starts a process in a container. With sixty members on one Docker host, the checks take a third of a small machine's
//! time and distort the measurements. In: the health check of a container. Out: whether it passes. This module does not know any
//! product.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Result, ensure};
use futures_util::{StreamExt as _, stream};
use lurus_spec::targets::compose::Container;
use serde_json::json;
use tempfile::NamedTempFile;

use super::Docker;
use crate::layout::Layout;

/// An interval with which the engine makes no check during a run.
pub const DISABLED_INTERVAL: &str = "24h";

/// The time limit for one check, whatever its own limit is.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// The number of checks that run at the same time.
const MAX_CONCURRENT_CHECKS: usize = 4;

/// The health checks of a project, with the containers that have passed.
pub(super) struct HealthChecks {
    /// An additional compose file that turns off the engine's checks.
    pub(super) overlay: NamedTempFile,
    healthy: Mutex<BTreeSet<String>>,
}

impl HealthChecks {
    /// Prepares the checks for the services of `layout` that have one.
    pub(super) fn new(layout: &Layout) -> Result<Self> {
        let checked = layout
            .services()
            .filter(|(_, service)| service.has_healthcheck());
        let services: serde_json::Map<_, _> = checked
            .map(|(name, _)| {
                (
                    name.to_owned(),
                    json!({"healthcheck": {"interval": DISABLED_INTERVAL}}),
                )
            })
            .collect();
        let mut overlay = tempfile::Builder::new().suffix(".yml").tempfile()?;
        write!(overlay, "{}", json!({ "services": services }))?;
        overlay.flush()?;
        Ok(Self {
            overlay,
            healthy: Mutex::default(),
        })
    }

    /// Checks the running containers that have not passed since they were started.
    pub(super) async fn run(&self, engine: &Docker, containers: &mut [Container]) {
        let waiting = containers
            .iter_mut()
            .filter(|container| container.health == "starting");
        stream::iter(waiting)
            .for_each_concurrent(MAX_CONCURRENT_CHECKS, async |container| {
                let id = &container.id;
                let is_known = self.healthy().contains(id);
                if is_known || check(engine, id).await.is_ok() {
                    self.healthy().insert(id.clone());
                    "healthy".clone_into(&mut container.health);
                }
            })
            .await;
    }

    /// Forgets the results of these containers, because their processes end.
    pub(super) fn forget(&self, ids: &[&str]) {
        self.healthy().retain(|id| !ids.contains(&id.as_str()));
    }

    fn healthy(&self) -> std::sync::MutexGuard<'_, BTreeSet<String>> {
        self.healthy.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs the health check of a container as the engine would.
pub(super) async fn check(engine: &Docker, id: &str) -> Result<()> {
    let format = "{{json .Config.Healthcheck.Test}}";
    let inspect = ["inspect", "--format", format, id];
    let test: Vec<String> = serde_json::from_str(&engine.docker(&inspect, CHECK_TIMEOUT).await?)?;
    let mut args = test.iter().map(String::as_str);
    let form = args.next().unwrap_or_default();
    ensure!(
        form == "CMD",
        "unsupported health check of the form `{form}`"
    );
    let command: Vec<&str> = ["exec", id].into_iter().chain(args).collect();
    engine.docker(&command, CHECK_TIMEOUT).await.map(drop)
}
