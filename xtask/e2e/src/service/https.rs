//! Tests the edge with requests from outside, through TLS to the applications. Each address has one lane for requests that may be
//! repeated, and one for streams of events.
//!
//! In: an entry of the contract. Out: the answers of applications, which are only ready while they reach their databases.

mod noisy_neighbour;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::{AlertCase, Cause, CheckResult, LaneSpec};
use crate::contract::{self, AddressedMember, Route};
use crate::http::{Client, TrustedCas};
use crate::layout::Layout;
use crate::ledger::WriteResult;

pub struct Https {
    pub(super) entry: contract::Https,
    ca: TrustedCas,
}

/// One route through one address.
pub struct Writer {
    client: Client,
    path: String,
    streaming: bool,
}

/// Events with at least this time between them were not held back.
const MIN_GAP: Duration = Duration::from_millis(50);

/// The number of events that must arrive separately.
const MIN_SEPARATE_EVENTS: usize = 3;

impl Https {
    /// `directory` is the folder of the contract, with the certificates that the operator provides.
    pub fn new(entry: &contract::Https, directory: &Path) -> Result<Self> {
        let provided = directory.join("provided");
        let names = entry.certificates.iter();
        let files = names.map(|name| provided.join(name).join("tls.crt"));
        Ok(Self {
            entry: entry.clone(),
            ca: TrustedCas::read(files)?,
        })
    }

    /// The groups of services that answer on the routes.
    pub fn backend_groups(&self) -> impl Iterator<Item = &str> {
        self.entry.routes.iter().map(|route| route.to.as_str())
    }

    pub async fn exercise(&self) -> Vec<CheckResult> {
        let mut steps = Vec::new();
        for route in &self.entry.routes {
            for member in &self.entry.members {
                let Route { host, path, to, .. } = route;
                let (component, through) = (&self.entry.component, &member.service);
                let title = match route.streaming {
                    true => format!(
                        "{component}: events of https://{host}{path} arrive one by one from {to} through {through}"
                    ),
                    false => {
                        format!("{component}: {to} answers https://{host}{path} through {through}")
                    }
                };
                let request = async { self.writer(member, route)?.write().await.map(drop) };
                steps.push((title, request.await));
            }
        }
        steps
    }

    /// Opens a WebSocket at `host/path` through each address.
    pub async fn check_websocket(&self, at: &str) -> Vec<CheckResult> {
        let (host, path) = at.find('/').map_or((at, "/"), |slash| at.split_at(slash));
        let mut steps = Vec::new();
        for member in &self.entry.members {
            let title = format!(
                "{}: wss://{at} is a WebSocket through {}, and a ping on it is answered",
                self.entry.component, member.service
            );
            let opened = async {
                let client = Client::secure(member.address.socket(), host, &self.ca)?;
                client.websocket(path).await
            };
            steps.push((title, opened.await));
        }
        steps
    }

    pub fn lanes(&self) -> Result<Vec<LaneSpec>> {
        // One route of each kind is enough to show the effect of a lost member.
        let first = |streaming| {
            let mut routes = self.entry.routes.iter();
            routes.find(|route| route.streaming == streaming)
        };
        let mut lane_specs = Vec::new();
        for route in [first(false), first(true)].into_iter().flatten() {
            for member in &self.entry.members {
                let Route { host, path, .. } = route;
                lane_specs.push(LaneSpec {
                    key: format!("{host}{path} {}", member.address),
                    title: format!("{host}{path} through {}", member.service),
                    address: Some(member.address.socket()),
                    writer: super::Writer::Https(self.writer(member, route)?),
                });
            }
        }
        Ok(lane_specs)
    }

    /// The alert for one stopped instance of an answering service, while its other instances work.
    pub fn alert_case(&self, layout: &Layout) -> Option<AlertCase> {
        let group = self.backend_groups().last()?;
        let instances = layout.services();
        let instances = instances.filter(|(name, _)| layout.group(name) == group);
        let (instance, _) = instances.last()?;
        Some(AlertCase {
            alert: "ServiceInstanceDown",
            cause: Cause::Stopped(vec![instance.to_owned()]),
            onset_delay: Duration::ZERO,
        })
    }

    fn writer(&self, member: &AddressedMember, route: &Route) -> Result<Writer> {
        Ok(Writer {
            client: Client::secure(member.address.socket(), &route.host, &self.ca)?,
            path: route.path.clone(),
            streaming: route.streaming,
        })
    }
}

impl Writer {
    /// The time between two requests.
    pub const INTERVAL: Duration = Duration::from_millis(200);

    pub async fn write(&mut self) -> Result<WriteResult> {
        if self.streaming {
            let arrival_times = self.client.event_times(&self.path).await?;
            check_streamed(&arrival_times)?;
        } else {
            let answer = self.client.get(&self.path).await?;
            let (status, text) = (answer.status, answer.excerpt());
            ensure!(status == 200, "{status}: {text}");
        }
        // Requests store nothing that could be read back.
        Ok(WriteResult::Unconfirmed)
    }
}

/// Checks that the parts of a stream arrive when they are sent, and not all at the end.
fn check_streamed(arrival_times: &[Instant]) -> Result<()> {
    let pairs = arrival_times.windows(2);
    let apart = pairs.filter(|pair| pair[1].duration_since(pair[0]) >= MIN_GAP);
    let (parts, apart) = (arrival_times.len(), apart.count());
    ensure!(
        apart + 1 >= MIN_SEPARATE_EVENTS,
        "of {parts} parts only {apart} arrived separately: a proxy holds events back"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_that_come_together_were_held_back() {
        let zero = Instant::now();
        let at = |milliseconds: &[u64]| -> Vec<Instant> {
            let times = milliseconds.iter().copied();
            times.map(|at| zero + Duration::from_millis(at)).collect()
        };
        assert!(check_streamed(&at(&[0, 200, 400, 600, 601])).is_ok());
        let refusal = check_streamed(&at(&[0, 1, 2, 3, 800]))
            .unwrap_err()
            .to_string();
        let held_back = "of 5 parts only 1 arrived separately";
        assert!(refusal.contains(held_back), "{refusal}");
        assert!(check_streamed(&[]).is_err());
    }
}
