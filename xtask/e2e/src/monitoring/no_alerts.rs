//! Whether a healthy cluster raises no alert. A pending alert counts too, so nobody has to wait until it fires.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::{Alert, ApiResponse, MonitoredServer, Monitoring, TARGETS_PATH, Targets};
use crate::wait;

impl Monitoring {
    /// Waits until every rule has been evaluated again, and none has an alert. An earlier evaluation may have had no samples yet.
    /// Alerts with an `ignored` name do not count, nor those about targets that are `is_away`.
    pub(crate) async fn wait_no_alerts(
        &self,
        bound: Duration,
        ignored: &[&str],
        is_away: impl Fn(&str) -> bool,
    ) -> Result<()> {
        let mut away = Vec::new();
        for MonitoredServer { client, .. } in &self.collectors {
            let targets: ApiResponse<Targets> = client.get_json(TARGETS_PATH).await?;
            let targets = targets.data.active_targets.into_iter();
            away.extend(targets.filter(|target| is_away(target.host())));
        }
        let is_excused = |alert: &Alert| {
            away.iter().any(|target| {
                let agrees = |label: &str| alert.labels.get(label) == target.labels.get(label);
                agrees("job") && agrees("instance")
            })
        };
        let earlier = self.every_rule().await?.into_iter();
        let earlier: BTreeSet<String> = earlier.map(|(_, rule)| rule.last_evaluation).collect();
        ensure!(!earlier.is_empty(), "Prometheus has no rules");
        wait::until("no alert", bound, Duration::from_secs(2), async || {
            let mut active = BTreeSet::new();
            for (_, rule) in self.every_rule().await? {
                let is_fresh = !earlier.contains(&rule.last_evaluation);
                ensure!(is_fresh, "{} has not been evaluated again", rule.name);
                if !ignored.contains(&rule.name.as_str()) && !rule.alerts.iter().all(is_excused) {
                    active.insert(rule.name);
                }
            }
            ensure!(active.is_empty(), "pending or firing: {active:?}");
            Ok(())
        })
        .await
    }
}
