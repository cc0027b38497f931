//! The clients of the end-to-end test as commands, for the scripts in `tests/cluster/hosts`. `client.sh` there prepares their folder:
//!
//! | file | has |
//! |---|---|
//! | `writes` | `plain`, `tls` or `any`, and then the name of the current phase of the test. The clients stop when it is gone |
//! | `clients/` | the cluster's `.env` and its CA, which are read again for each connection |
//! | `confirmed` | the journal of acknowledged writes |

mod journal;
mod stores;

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use lurus_e2e::service::{FailureMode, LaneSpec};
use lurus_e2e::wait;
use tokio::time::{sleep, timeout};

use self::journal::{Entry, Journal};
use self::stores::{Login, Store, Stores};

/// The arguments of `trials write`.
#[derive(clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    stores: Stores,
    /// Milliseconds between two writes to a store
    #[arg(long, default_value_t = 100)]
    pace: u64,
    /// Connects again every ten seconds, because a connection outlives its certificates
    #[arg(long)]
    reconnect: bool,
}

/// The arguments of `trials read-back`.
#[derive(clap::Args)]
pub(crate) struct ReadBack {
    #[command(flatten)]
    stores: Stores,
}

/// The start of every row, key and message. `stores.sh` searches captures of the network for it.
const MARKER: &str = "a-row-of-ours-";

const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
const READ_TIMEOUT: Duration = Duration::from_secs(120);
const CONNECTION_LIFETIME: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Writes until the file `writes` is gone. Fails when this machine loses its network, so that the caller can move to another host.
pub(crate) async fn write(options: &Options) -> Result<bool> {
    let stores = &options.stores;
    // Each process counts from 1, under its own name.
    let writer = format!("{MARKER}{}", journal::now());
    let keep_writing = async |store| {
        if stores.has(store) {
            Client::new(options, store, &writer).run().await;
        }
        std::future::pending::<Result<bool>>().await
    };
    let stopped = async {
        while stores.write_settings().is_some() {
            stores.has_route()?;
            sleep(RETRY_INTERVAL).await;
        }
        anyhow::Ok(true)
    };
    tokio::select! {
        end = stopped => end,
        end = keep_writing(Store::Postgres) => end,
        end = keep_writing(Store::Redis) => end,
        end = keep_writing(Store::Nats) => end,
    }
}

/// The client of one store.
struct Client<'a> {
    options: &'a Options,
    store: Store,
    writer: &'a str,
    /// They stay connected until others replace them: some tests expect the store to see its client at any time.
    lanes: Vec<LaneSpec>,
    attempts: u64,
    confirmed: usize,
}

impl<'a> Client<'a> {
    fn new(options: &'a Options, store: Store, writer: &'a str) -> Self {
        Self {
            options,
            store,
            writer,
            lanes: Vec::new(),
            attempts: 0,
            confirmed: 0,
        }
    }

    async fn run(mut self) {
        let mut accepted = None;
        for round in 0..usize::MAX {
            let logins = self.options.stores.logins(accepted.as_deref());
            let mut has_failed = true;
            for login in logins {
                let before = self.confirmed;
                let outcome = self.session(&login, round).await;
                has_failed = outcome.is_err();
                if let Err(why) = outcome {
                    eprintln!("{} {}: {why:#}", journal::now(), self.store.name());
                }
                if self.confirmed > before {
                    accepted = Some(login.secrets);
                    break;
                }
            }
            if has_failed {
                sleep(RETRY_INTERVAL).await;
            }
        }
    }

    /// Connects, and writes until a write fails or a new connection is due.
    async fn session(&mut self, login: &Login, round: usize) -> Result<()> {
        let stores = &self.options.stores;
        let order = stores.write_settings().context("the test has ended")?;
        let service = stores.service(self.store, login, round, self.writer)?;
        if self.store == Store::Postgres && self.confirmed == 0 {
            // The first use creates the table.
            for (_, outcome) in timeout(WRITE_TIMEOUT, service.exercise()).await? {
                outcome?;
            }
        }
        self.lanes = service.lanes(FailureMode::Stopped).await?;
        ensure!(!self.lanes.is_empty(), "it has no master");

        let expires = self.options.reconnect || login.is_fallback;
        let end = Instant::now() + CONNECTION_LIFETIME;
        let journal = Journal::open(&stores.journal())?;
        while stores.write_settings().as_ref() == Some(&order) && !(expires && Instant::now() > end)
        {
            // A shard keeps its turn until it answers, so that the others do not hide its pause.
            let place = self.confirmed % self.lanes.len();
            let lane = &mut self.lanes[place];
            self.attempts += 1;
            // No test kills a Redis master, so a write that no replica has confirmed has to survive as well.
            timeout(WRITE_TIMEOUT, lane.writer.write(self.attempts)).await??;
            journal.append(&Entry {
                time: journal::now(),
                store: self.store.name(),
                writer: self.writer,
                lane: &lane.key,
                id: self.attempts,
                phase: &order.phase,
            })?;
            self.confirmed += 1;
            if self.options.pace > 0 {
                sleep(Duration::from_millis(self.options.pace)).await;
            }
        }
        Ok(())
    }
}

/// Prints the pauses and losses of each store. Succeeds if each has taken writes in every phase, and still has all of them.
pub(crate) async fn read_back(arguments: &ReadBack) -> Result<bool> {
    let stores = &arguments.stores;
    let text = fs::read_to_string(stores.journal()).context("no write was confirmed")?;
    let entries = journal::parse(&text)?;
    let used = Store::ALL.into_iter().filter(|store| stores.has(*store));
    let used: Vec<Store> = used.collect();
    let names: Vec<&str> = used.iter().map(|store| store.name()).collect();
    let (table, mut passed) = journal::pauses_by_phase(&entries, &names);
    print!("{table}");

    for store in used {
        let (mut count, mut lost) = (0, Vec::new());
        for ((writer, lane), mut ids) in journal::acknowledged_by_lane(&entries, store.name()) {
            count += ids.len();
            let last = ids.last().copied().unwrap_or_default();
            for id in stored_ids(stores, store, (writer, lane), last).await? {
                ids.remove(&id);
            }
            lost.extend(ids.iter().map(|id| format!("{writer} {lane} {id}")));
        }
        let pauses = journal::pauses(&entries, store.name());
        let longest = pauses.iter().map(|(_, pause)| *pause).max();
        let longest = longest.unwrap_or_default().as_secs_f64();
        passed &= lost.is_empty();
        let lost = match lost.is_empty() {
            true => "none lost".to_owned(),
            false => format!("{} lost ({})", lost.len(), lost.join(", ")),
        };
        let name = store.name();
        println!("{name}: {count} confirmed writes, {lost}; longest pause: {longest:.1} s");
    }
    Ok(passed)
}

/// The numbers that a store has of one lane of one writer.
async fn stored_ids(
    stores: &Stores,
    store: Store,
    (writer, lane): (&str, &str),
    last: u64,
) -> Result<Vec<u64>> {
    let (mut found, mut turn) = (Vec::new(), 0);
    let what = format!("reading back {}", store.name());
    wait::until(&what, READ_TIMEOUT, RETRY_INTERVAL, async || {
        turn += 1;
        let mut outcome = Err(anyhow::anyhow!("the .env cannot be read"));
        for login in stores.logins(None) {
            let service = stores.service(store, &login, turn, writer)?;
            outcome = service.read_back(lane, last).await;
            if outcome.is_ok() {
                break;
            }
        }
        found = outcome?;
        Ok(())
    })
    .await?;
    Ok(found)
}
