//! What the clients have seen, and which of their failures have an excuse. Times are seconds since 1970.

use std::fs::File;
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::UNIX_EPOCH;

use anyhow::{Result, ensure};
use fs_err as fs;
use serde::{Deserialize, Serialize};

use crate::description::{Description, VIRTUAL_IP};
use crate::machines::Machines;

/// A disturbance explains nothing once all has gone well for so long.
const SETTLE_TIME: f64 = 12.0;
/// A request that takes longer has waited for something.
const SLOW_THRESHOLD: f64 = 8.0;
/// Nor does it explain more than a slow failover takes.
pub(crate) const MAX_FAILOVER: f64 = 180.0;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Kind {
    /// A write on connections that stay open, to the edge and to the database.
    Kept,
    /// A write on new ones.
    New,
    Stream,
    /// A stream of two minutes, as from a model. Only the light cluster has these.
    LongStream,
}

impl Kind {
    pub(crate) const ALL: [Self; 4] = [Self::Kept, Self::New, Self::Stream, Self::LongStream];
    pub(crate) const SHORT: [Self; 3] = [Self::Kept, Self::New, Self::Stream];
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) kind: Kind,
    pub(crate) id: String,
    pub(crate) began: f64,
    pub(crate) ended: f64,
    pub(crate) error: Option<String>,
}

impl Request {
    pub(crate) fn is_acknowledged_write(&self) -> bool {
        matches!(self.kind, Kind::Kept | Kind::New) && self.error.is_none()
    }

    pub(crate) fn overlaps(&self, time: &Range<f64>) -> bool {
        self.ended >= time.start && self.began <= time.end
    }
}

pub(crate) fn now() -> f64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64()
}

/// The process of `clients`. It ends when this is dropped.
pub(crate) struct Clients {
    process: Child,
    log: PathBuf,
}

impl Clients {
    pub(crate) fn start(
        machines: &Machines,
        description: &Description,
        has_long_streams: bool,
    ) -> Result<Self> {
        let edges = description
            .hosts
            .iter()
            .take(3)
            .map(|host| match description.is_light {
                true => VIRTUAL_IP.to_owned(),
                false => machines.ssh_address(*host),
            });
        let log = machines.path("requests");
        let process = machines
            .command(&["laptop", "admin"])
            .arg(machines.path("bin/sequence"))
            .arg("clients")
            .arg(machines.path("tls.crt"))
            .args(edges)
            .args(description.is_light.then_some("--is-light"))
            .args(has_long_streams.then_some("--has-long-streams"))
            .stdin(Stdio::piped())
            .stdout(File::create(&log)?)
            .spawn()?;
        Ok(Self { process, log })
    }

    /// Those that have ended, by their beginning.
    pub(crate) fn requests(&self) -> Result<Vec<Request>> {
        let log = fs::read_to_string(&self.log)?;
        let lines = log
            .split_inclusive('\n')
            .filter(|line| line.ends_with('\n'));
        let mut requests: Vec<Request> =
            lines.map(serde_json::from_str).collect::<Result<_, _>>()?;
        requests.sort_by(|one, other| one.began.total_cmp(&other.began));
        Ok(requests)
    }

    /// Succeeds if each kind of short request has been answered since then.
    pub(crate) fn check_served_since(&self, time: f64) -> Result<()> {
        let mut requests = self.requests()?;
        requests.retain(|request| request.began > time && request.error.is_none());
        for kind in Kind::SHORT {
            let is_served = requests.iter().any(|request| request.kind == kind);
            ensure!(is_served, "no request of the kind {kind:?} succeeds");
        }
        Ok(())
    }

    /// Succeeds once the trouble from a disturbance at that time is over.
    pub(crate) fn check_settled_since(&self, time: f64) -> Result<()> {
        self.check_served_since(recovery_window(&self.requests()?, time).end + SETTLE_TIME)
    }

    pub(crate) fn stop(&mut self) -> Result<Vec<Request>> {
        // This closes its input.
        ensure!(self.process.wait()?.success(), "the clients have crashed");
        self.requests()
    }
}

/// The time from a disturbance until the clients are first served as usual.
pub(crate) fn recovery_window(requests: &[Request], disturbed_at: f64) -> Range<f64> {
    let mut end = disturbed_at;
    for request in requests {
        let is_slow =
            request.kind != Kind::LongStream && request.ended - request.began > SLOW_THRESHOLD;
        let is_troubled = request.error.is_some() || is_slow;
        if is_troubled && request.began < end + SETTLE_TIME {
            end = end.max(request.ended);
        }
    }
    disturbed_at..end.min(disturbed_at + MAX_FAILOVER)
}

/// The kinds of requests that may fail, going by what a command has printed before it began.
pub(crate) fn announced_failures(plan: &str) -> &'static [Kind] {
    let plan = Vec::from_iter(plan.split_whitespace()).join(" ");
    // A copy stops only the services of its destination, which has no clients.
    if plan.contains(" start the services that use") && !plan.contains("put the copy in place") {
        &Kind::ALL
    } else if plan.contains("its clients fail") || plan.contains("connections are dropped") {
        &[Kind::Kept, Kind::New]
    } else if plan.contains("The old password is refused from") {
        &[Kind::New]
    } else {
        &[]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failures(times: impl IntoIterator<Item = u16>) -> Vec<Request> {
        let failure = |time| Request {
            kind: Kind::New,
            id: String::new(),
            began: f64::from(time),
            ended: f64::from(time + 1),
            error: Some("503".into()),
        };
        times.into_iter().map(failure).collect()
    }

    #[test]
    fn a_disturbance_explains_neither_a_second_outage_nor_an_endless_one() {
        assert_eq!(
            recovery_window(&failures([5, 21, 30, 60]), 20.0),
            20.0..31.0
        );
        assert_eq!(recovery_window(&failures(20..900), 20.0), 20.0..200.0);
    }
}
