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
    drill.project.leave_out(unwanted.clone());
    drill.find_images().await?;
    drill.project.down(Volumes::Delete).await?;
    Ok(drill.project.left_out() - &unwanted)
}

/// Waits until all members have joined, and uses every service once.
pub async fn use_services(drill: &mut LocalTest) -> Result<()> {
    drill.wait_healthy(drill.bounds.rejoin).await?;
    drill.use_once().await;
    drill.listed().await;
    Ok(())
}

/// Checks that Prometheus scrapes every target, evaluates every rule, and has no alert besides the `ignored` ones.
pub async fn check_monitoring(drill: &mut LocalTest, ignored: &[&str]) -> Result<()> {
    let has = |service: &str| drill.project.has(service);
    let watch = Monitoring::new(
        &drill.clients,
        &drill.secrets,
        has,
        drill.project.left_out(),
    );
    let watch = watch.context("Prometheus or Alertmanager is not started")?;
    drill.check_collection(&watch).await;
    let is_away = |service: &str| !drill.project.has(service) || drill.unseen.contains(service);
    let outcome = watch
        .wait_no_alerts(drill.bounds.rejoin, ignored, is_away)
        .await;
    let title = "monitoring: no alert is pending or firing";
    drill.score.check("", title, outcome);
    Ok(())
}
