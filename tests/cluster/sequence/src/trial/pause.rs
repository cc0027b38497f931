//! Compares what a lost host has cost with the time that the cluster claims.

use anyhow::{Result, ensure};

use super::Scenario;
use crate::requests::{Request, recovery_window};

/// The seconds that PostgreSQL's default timers add up to, for a description without a time.
const DEFAULT_FAILOVER_SECONDS: f64 = 40.0;
/// All hosts share one busy machine.
const TOLERANCE: f64 = 2.0;

impl Scenario<'_> {
    pub(super) fn check_failover_claim(&self, requests: &[Request]) -> Result<()> {
        if self.site.description.hosts.len() < 3 {
            return Ok(());
        }
        // Earlier releases do not write this file.
        let path = self.site.folder().join("generated/shop/guarantees.txt");
        let claim = claimed_failover_seconds(&fs_err::read_to_string(path).unwrap_or_default())
            .unwrap_or(DEFAULT_FAILOVER_SECONDS);
        for &lost in &self.host_losses {
            // From then on, failures have another cause.
            let announced = self
                .announced_failures
                .iter()
                .filter(|(kinds, _)| !kinds.is_empty());
            let others = announced.map(|(_, time)| time).chain(&self.boot_windows);
            let others = others.filter(|time| time.end > lost).map(|time| time.start);
            let disruptions = self
                .disruption_times
                .iter()
                .copied()
                .filter(|time| *time > lost);
            let cost = outage_seconds(
                requests,
                lost,
                others.chain(disruptions).fold(f64::MAX, f64::min),
            );
            println!(
                "!! new requests failed for {cost:.0} s after a host was lost; the timers allow {claim} s"
            );
            ensure!(
                cost <= claim * TOLERANCE,
                "a lost host cost {cost:.0} s, far more than {claim} s"
            );
        }
        Ok(())
    }
}

fn claimed_failover_seconds(guarantees: &str) -> Option<f64> {
    let (_, rest) = guarantees.split_once("claimed failover time <= ")?;
    rest.split_once('s')?.0.parse().ok()
}

/// Until the last failed request began. When it ended says more about the client's timeout.
fn outage_seconds(requests: &[Request], lost: f64, until: f64) -> f64 {
    let end = recovery_window(requests, lost).end.min(until);
    let failed = requests
        .iter()
        .filter(|one| one.error.is_some() && one.began < end);
    failed.map(|one| one.began - lost).fold(0.0, f64::max)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::requests::Kind;

    #[test]
    fn a_client_that_keeps_timing_out_exceeds_the_claim() {
        let claim = claimed_failover_seconds("pg survival: ensures claimed failover time <= 30s\n")
            .unwrap();
        let timeouts = [100.0, 135.0, 170.0].map(|began| Request {
            kind: Kind::Kept,
            id: String::new(),
            began,
            ended: began + 35.0,
            error: Some("no answer".into()),
        });
        assert!(outage_seconds(&timeouts[..1], 100.0, f64::MAX) < claim);
        assert!(outage_seconds(&timeouts, 100.0, f64::MAX) > claim * TOLERANCE);
        assert!(outage_seconds(&timeouts, 100.0, 120.0) < claim);
    }
}
