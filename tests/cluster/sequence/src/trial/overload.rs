//! Trouble on all hosts at once, which no health check may turn into an outage.

use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use super::Scenario;
use crate::requests::now;
use crate::site::eventually;

/// Every check has failed several times by then.
const DURATION: Duration = Duration::from_secs(40);

impl Scenario<'_> {
    /// Takes two functions of `host.sh`. It notes no shock, which would excuse an outage.
    pub(super) fn apply_overload(&self, begin: &str, end: &str) -> Result<()> {
        self.run_on_all_hosts(begin)?;
        let half_way = now() + DURATION.as_secs_f64() / 2.0;
        sleep(DURATION);
        // On starved hosts, one request can take longer than the second half.
        let served = eventually(45.0, || self.clients.check_served_since(half_way));
        let requests = self.clients.requests();
        self.run_on_all_hosts(end)?;
        served?;

        let last = requests?
            .into_iter()
            .rfind(|one| one.is_acknowledged_write());
        let id = last.context("nothing was written")?.id;
        let log = self
            .site
            .run_read_only("cargo xtask logs shop edge --since 10m")?;
        ensure!(
            log.text.contains(&id),
            "the access log lacks the request {id}"
        );
        Ok(())
    }

    fn run_on_all_hosts(&self, function: &str) -> Result<()> {
        println!("!! {function} on all hosts");
        for &host in &self.site.machines.running {
            self.site.machines.exec(host, &[function])?;
        }
        Ok(())
    }
}
