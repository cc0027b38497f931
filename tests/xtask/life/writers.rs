//! The clients that write to every store while the cluster changes.
//!
//! In: the cluster's connection data and secrets, as they are now. Out: the longest pauses, and whether everything is there that was
//! acknowledged. Like an application that is recreated, clients with a new password take over from those with the old one.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use lurus_e2e::contract::Clients;
use lurus_e2e::drill::read;
use lurus_e2e::env_file::EnvFile;
use lurus_e2e::lane::{self, Lane};
use lurus_e2e::score::Score;
use lurus_e2e::service::{self, Hazard, Offer, Service};

/// All clients since the first start.
pub(super) struct Writers {
    pub(super) place: Place,
    watches: Vec<Watch>,
    /// The passwords of the last ones.
    passwords: Vec<String>,
    /// The first clients whose writes end with the next way back.
    passing: usize,
}

/// Where the connection data and the secrets of the cluster are.
pub(super) struct Place {
    folder: PathBuf,
    cluster: String,
}

/// Clients that write at the same time, until others take over.
struct Watch {
    /// Distinguishes what they write from the writes of others.
    writer: String,
    lanes: Vec<Lane>,
    /// What they write to, as it was described then.
    services: Vec<Service>,
    began: Instant,
    ended: Option<Instant>,
    /// Whether their writes were read back. They may be gone since.
    is_judged: bool,
}

/// The time between two looks at the passwords.
const OFTEN: Duration = Duration::from_millis(500);

impl Place {
    fn known(&self) -> Result<(Clients, EnvFile)> {
        let clients = read(&self.folder.join("clients.json"))?;
        let secrets = read(&self.folder.join(".env"))?;
        Ok((
            Clients::parse(&clients, &self.cluster)?,
            EnvFile::parse(&secrets)?,
        ))
    }

    /// The services of the cluster as they are described now. `writer` distinguishes the writes of these clients.
    pub(super) fn services(&self, writer: &str) -> Result<Vec<Service>> {
        let (clients, secrets) = self.known()?;
        service::services(&clients, &secrets, &self.folder, writer)
    }

    /// The passwords that clients use.
    fn passwords(&self) -> Result<Vec<String>> {
        let (clients, secrets) = self.known()?;
        let mut names = Vec::new();
        names.extend(clients.postgres.iter().map(|entry| &entry.password_env));
        names.extend(clients.redis_cluster.iter().map(|own| &own.password_env));
        names.extend(clients.jetstream.iter().map(|entry| &entry.password_env));
        let values = names.into_iter();
        let values = values.map(|name| Ok(secrets.get(name)?.to_owned()));
        values.collect()
    }
}

impl Watch {
    async fn end(&mut self) -> Result<()> {
        self.ended.get_or_insert_with(Instant::now);
        for lane in &mut self.lanes {
            lane.stop().await?;
        }
        Ok(())
    }

    /// Those of these services that have the writes, in the order in which the lanes count them.
    fn found_in(&self, mut services: Vec<Service>) -> Result<Vec<Service>> {
        let found = self.services.iter().map(|service| {
            let name = service.component();
            let place = services.iter().position(|now| now.component() == name);
            let place = place.with_context(|| {
                format!("{name} is not described any more, so its writes cannot be read back")
            })?;
            Ok(services.swap_remove(place))
        });
        found.collect()
    }
}

impl Writers {
    pub(super) fn new(folder: PathBuf, cluster: &str) -> Self {
        let cluster = cluster.to_owned();
        Self {
            place: Place { folder, cluster },
            watches: Vec::new(),
            passwords: Vec::new(),
            passing: 0,
        }
    }

    /// Lets new clients write, with the current passwords, and ends those before.
    pub(super) async fn take_over(&mut self) -> Result<()> {
        let passwords = self.place.passwords()?;
        let writer = format!("e2e-{}", self.watches.len() + 1);
        let services = self.place.services(&writer)?;
        let mut lanes = Vec::new();
        for (place, service) in services.iter().enumerate() {
            let offers = service.lanes(Hazard::Stopped).await;
            let offers =
                offers.with_context(|| format!("cannot write to {}", service.component()))?;
            lanes.extend(offers.into_iter().map(|offer| {
                let title = format!("{} ({writer})", offer.title);
                Lane::new(Offer { title, ..offer }, place).unhurried()
            }));
        }
        lanes.iter_mut().for_each(Lane::start);
        let began = Instant::now();
        self.end().await?;
        self.watches.push(Watch {
            writer,
            lanes,
            services,
            began,
            ended: None,
            is_judged: false,
        });
        self.passwords = passwords;
        Ok(())
    }

    /// Like [`take_over`](Self::take_over): from now on, writes are lost with the next way back.
    pub(super) async fn begin_passing(&mut self) -> Result<()> {
        self.take_over().await?;
        self.passing = self.watches.len() - 1;
        Ok(())
    }

    /// Ends the clients, and reads back what is about to be lost.
    pub(super) async fn end_passing(&mut self, score: &mut Score, bound: Duration) -> Result<()> {
        self.end().await?;
        self.judge_from(self.passing, score, bound, "before the way back")
            .await
    }

    /// Ends the clients.
    pub(super) async fn end(&mut self) -> Result<()> {
        match self.watches.last_mut() {
            Some(last) => last.end().await,
            None => Ok(()),
        }
    }

    /// Reads back everything that was acknowledged and should be there.
    pub(super) async fn judge(&mut self, score: &mut Score, bound: Duration) -> Result<()> {
        self.judge_from(0, score, bound, "after all changes").await
    }

    async fn judge_from(
        &mut self,
        first: usize,
        score: &mut Score,
        bound: Duration,
        when: &str,
    ) -> Result<()> {
        let watches = self.watches.iter_mut().skip(first);
        for watch in watches.filter(|watch| !watch.is_judged) {
            let services = watch.found_in(self.place.services(&watch.writer)?)?;
            let when = format!("{when} ({})", watch.writer);
            lane::read_back(&watch.lanes, &services, bound, score, &when).await;
            watch.is_judged = true;
        }
        Ok(())
    }

    /// Does some work. As soon as there is a new password, other clients take over.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            if let Ok(done) = tokio::time::timeout(OFTEN, work.as_mut()).await {
                return done;
            }
            let writes = self.watches.last().is_some_and(|last| last.ended.is_none());
            let is_new = |now: Vec<String>| now != self.passwords;
            if writes && self.place.passwords().is_ok_and(is_new) {
                // If a store does not answer now, this is tried again.
                let _later = self.take_over().await;
            }
        }
    }

    /// The services that were written to since `since`, with the longest time without an answer of each.
    pub(super) fn pauses(&self, since: Instant) -> Vec<(&Service, Duration)> {
        let mut longest: BTreeMap<&str, (&Service, Duration)> = BTreeMap::new();
        for watch in &self.watches {
            let from = since.max(watch.began);
            let to = watch.ended.unwrap_or_else(Instant::now);
            for lane in watch.lanes.iter().filter(|_| from < to) {
                let service = &watch.services[lane.service];
                let pause = lane.ledger().longest_pause(from, to);
                let entry = longest.entry(service.component());
                let (_, most) = entry.or_insert((service, pause));
                *most = pause.max(*most);
            }
        }
        longest.into_values().collect()
    }

    /// The clients, for the table of writes.
    pub(super) fn into_lanes(self) -> Vec<Lane> {
        let watches = self.watches.into_iter();
        watches.flat_map(|watch| watch.lanes).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::net::TcpListener;

    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn what_was_written_belongs_to_the_service_of_that_time() {
        let folder = tempfile::tempdir().unwrap();
        // It takes connections, and never answers.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap();
        let describe = |names: &[&str]| {
            let streams = names.iter().map(|name| {
                json!({
                    "component": name,
                    "members": [{"service": "nats-1", "address": address}],
                    "user": "app",
                    "password_env": "PASSWORD",
                    "stream": "EVENTS",
                    "subject": "events.e2e",
                    "replicas": 1,
                })
            });
            let streams: Vec<_> = streams.collect();
            let clients = json!({"cluster": "life", "jetstream": streams});
            fs::write(folder.path().join("clients.json"), clients.to_string()).unwrap();
        };
        fs::write(folder.path().join(".env"), "PASSWORD=secret\n").unwrap();

        let begun = Instant::now();
        describe(&["first"]);
        let mut writers = Writers::new(folder.path().to_owned(), "life");
        writers.take_over().await.unwrap();
        describe(&["new", "first"]);
        let now = writers.place.services("look").unwrap();
        let found = writers.watches[0].found_in(now).unwrap();
        let found: Vec<&str> = found.iter().map(Service::component).collect();
        let paused = writers.pauses(begun).into_iter();
        let paused: Vec<&str> = paused.map(|(service, _)| service.component()).collect();
        assert_eq!([found, paused], [["first"], ["first"]]);
        describe(&["new"]);
        let now = writers.place.services("look").unwrap();
        assert!(writers.watches[0].found_in(now).is_err());
    }
}
