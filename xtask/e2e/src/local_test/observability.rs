//! Checks the monitoring while the cluster works: every panel's query gets an answer, Prometheus has the aggregates of other
//! Prometheus servers, and the service catalogue lists the running instances.
//!
//! In: the contract, the dashboards beside it, and the monitoring. Out: checks. This module does not know what the queries mean.

use std::time::Duration;

use super::LocalTest;
use super::alerts::POLL_INTERVAL;
use crate::monitoring::Monitoring;
use crate::tls::ClusterCa;
use crate::{consul, dashboard, wait};

/// Time limit until the monitoring knows the new cluster: a few probes, recordings and scrapes, one after the other.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(120);

impl LocalTest {
    /// Checks that every panel's query gets an answer, and that every aggregate arrives at the Prometheus that collects it.
    pub(super) async fn check_panel_values(&mut self, monitoring: &Monitoring) {
        match dashboard::panels(&self.directory) {
            Ok(panels) if panels.is_empty() => {}
            Ok(panels) => {
                let what = "every panel's query gets an answer";
                let probe = async || monitoring.check_panel_queries(&panels).await;
                let outcome = wait::until(what, DISCOVERY_TIMEOUT, POLL_INTERVAL, probe).await;
                let title = format!(
                    "monitoring: the queries of all panels get an answer ({} queries)",
                    panels.len()
                );
                self.results.check("", &title, outcome);
            }
            Err(why) => {
                let title = "monitoring: every dashboard can be read";
                self.results.check("", title, Err(why));
            }
        }

        let mut taken = None;
        let outcome = wait::until(
            "every aggregate arrives",
            DISCOVERY_TIMEOUT,
            POLL_INTERVAL,
            async || {
                taken = monitoring.count_aggregates().await?;
                Ok(())
            },
        )
        .await;
        if outcome.is_err() || taken.is_some() {
            let taken = taken.unwrap_or_default();
            let title = format!(
                "monitoring: all {taken} aggregates arrive at the Prometheus that collects them"
            );
            self.results.check("", &title, outcome);
        }
    }

    /// Checks that each service catalogue lists exactly the instances that are started.
    pub(super) async fn check_catalogues(&mut self) {
        for consul in &self.clients.consul {
            let mut members = consul.members.iter();
            if !members.any(|member| self.project.has_service(&member.service)) {
                continue;
            }
            let (mut listed, trust) = (0, ClusterCa::new(&self.directory));
            let component = &consul.component;
            let what = "the catalogue lists every instance";
            let outcome = wait::until(what, DISCOVERY_TIMEOUT, POLL_INTERVAL, async || {
                listed = consul::count_passing_instances(consul, &trust, |service| {
                    self.project.has_service(service)
                })
                .await?;
                Ok(())
            })
            .await;
            let title = format!("{component}: the catalogue lists all {listed} started instances");
            self.results.check(component, &title, outcome);
        }
    }
}
