//! The checks of a new cluster, for a test that starts the cluster itself.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};

use super::LocalTest;
use crate::compose::Volumes;
use crate::monitoring::Monitoring;

/// Deletes what an earlier run has left. The test will not start the services that are `unwanted`.
/// Returns the other services whose images are not available.
pub async fn prepare(
    drill: &mut LocalTest,
    unwanted: BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    let is_wanted = |member: &String| !unwanted.contains(member);
    let services = &mut drill.services;
    services.retain(|service| service.members().iter().all(is_wanted));
    drill.project.skip_services(unwanted.clone());
    drill.find_images().await?;
    drill.project.down(Volumes::Delete).await?;
    Ok(drill.project.skipped_services() - &unwanted)
}

/// Waits until all members have joined, and uses every service once.
pub async fn exercise_services(drill: &mut LocalTest) -> Result<()> {
    drill.wait_healthy(drill.limits.rejoin).await?;
    drill.exercise_services().await;
    drill.check_catalogues().await;
    Ok(())
}

/// Checks that Prometheus scrapes every target, evaluates every rule, and has no alert besides the `ignored` ones.
pub async fn check_monitoring(drill: &mut LocalTest, ignored: &[&str]) -> Result<()> {
    let has = |service: &str| drill.project.has_service(service);
    let monitoring = Monitoring::new(
        &drill.clients,
        &drill.secrets,
        has,
        drill.project.skipped_services(),
    );
    let monitoring = monitoring.context("Prometheus or Alertmanager is not started")?;
    drill.check_collection(&monitoring).await;
    let is_away = |service: &str| {
        !drill.project.has_service(service) || drill.unmonitored_services.contains(service)
    };
    let outcome = monitoring
        .wait_no_alerts(drill.limits.rejoin, ignored, is_away)
        .await;
    let title = "monitoring: no alert is pending or firing";
    drill.results.check("", title, outcome);
    Ok(())
}
