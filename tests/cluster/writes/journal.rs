//! The acknowledged writes, one line each. It is a file, so that it outlives a client whose host is rebooted.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::time::{Duration, SystemTime};

use anyhow::{Result, bail};

pub(super) struct Entry<'a> {
    /// When it was acknowledged, as [`now`] says.
    pub(super) time: u128,
    pub(super) store: &'a str,
    pub(super) writer: &'a str,
    pub(super) lane: &'a str,
    pub(super) id: u64,
    pub(super) phase: &'a str,
}

pub(super) struct Journal(File);

impl Journal {
    pub(super) fn open(path: &Path) -> Result<Self> {
        Ok(Self(File::options().create(true).append(true).open(path)?))
    }

    /// In one system call, so that the lines of several clients do not mix.
    pub(super) fn append(&self, entry: &Entry<'_>) -> Result<()> {
        let line = format!(
            "{}\t{}\t{}\t{}\t{}\t{}\n",
            entry.time, entry.store, entry.writer, entry.lane, entry.id, entry.phase
        );
        Ok((&self.0).write_all(line.as_bytes())?)
    }
}

/// Nanoseconds since 1970.
pub(super) fn now() -> u128 {
    let since = SystemTime::UNIX_EPOCH.elapsed();
    since.unwrap_or_default().as_nanos()
}

pub(super) fn parse(text: &str) -> Result<Vec<Entry<'_>>> {
    let mut entries = Vec::new();
    for line in text.lines() {
        let fields: Vec<&str> = line.split('\t').collect();
        let [time, store, writer, lane, id, phase] = fields[..] else {
            bail!("the journal has a broken line: {line}");
        };
        entries.push(Entry {
            time: time.parse()?,
            store,
            writer,
            lane,
            id: id.parse()?,
            phase,
        });
    }
    Ok(entries)
}

/// The numbers that a store has acknowledged, by writer and lane.
pub(super) fn acknowledged_by_lane<'a>(
    entries: &[Entry<'a>],
    store: &str,
) -> BTreeMap<(&'a str, &'a str), BTreeSet<u64>> {
    let mut lanes: BTreeMap<_, BTreeSet<u64>> = BTreeMap::new();
    for entry in entries.iter().filter(|entry| entry.store == store) {
        let ids = lanes.entry((entry.writer, entry.lane)).or_default();
        ids.insert(entry.id);
    }
    lanes
}

/// For each write of a store, its phase and the time since the write before.
pub(super) fn pauses<'a>(entries: &[Entry<'a>], store: &str) -> Vec<(&'a str, Duration)> {
    let (mut pauses, mut last) = (Vec::new(), None);
    for entry in entries.iter().filter(|entry| entry.store == store) {
        let before = last.replace(entry.time).unwrap_or(entry.time);
        let pause = u64::try_from(entry.time.saturating_sub(before)).unwrap_or(u64::MAX);
        pauses.push((entry.phase, Duration::from_nanos(pause)));
    }
    pauses
}

/// A table of the longest pauses, and whether each store has taken a write in every phase.
pub(super) fn pauses_by_phase(entries: &[Entry<'_>], stores: &[&str]) -> (String, bool) {
    let mut seen = BTreeSet::new();
    let phases = entries.iter().map(|entry| entry.phase);
    let phases = phases.filter(|phase| seen.insert(*phase));
    let all: Vec<_> = stores.iter().map(|store| pauses(entries, store)).collect();
    let mut is_complete = !entries.is_empty();
    let mut table = format!("{:40}", "longest pause");
    table.extend(stores.iter().map(|store| format!("{store:>11}")));
    for phase in phases {
        table += &format!("\n{phase:40}");
        for store_pauses in &all {
            let in_phase = store_pauses.iter().filter(|(when, _)| *when == phase);
            let longest = in_phase.map(|(_, pause)| *pause).max();
            is_complete &= longest.is_some();
            table += &match longest {
                Some(pause) => format!("{:9.1} s", pause.as_secs_f64()),
                None => format!("{:>11}", "no write"),
            };
        }
    }
    (table + "\n", is_complete)
}

#[cfg(test)]
mod tests {
    use super::*;

    const JOURNAL: &str = "1000000000\tpostgres\tfirst\ta\t1\tbefore\n\
        1500000000\tnats\tfirst\tWRITES\t1\tbefore\n\
        4000000000\tpostgres\tsecond\ta\t1\ta reboot\n";

    #[test]
    fn a_pause_spans_the_restart_of_a_client_and_their_numbers_stay_apart() {
        let entries = parse(JOURNAL).unwrap();
        let pauses = pauses(&entries, "postgres");
        assert_eq!(pauses[1], ("a reboot", Duration::from_secs(3)));
        assert_eq!(acknowledged_by_lane(&entries, "postgres").len(), 2);
    }

    #[test]
    fn a_store_without_a_write_in_some_phase_fails() {
        let entries = parse(JOURNAL).unwrap();
        assert!(pauses_by_phase(&entries, &["postgres"]).1);
        let (table, is_complete) = pauses_by_phase(&entries, &["postgres", "nats"]);
        assert!(
            !is_complete && table.ends_with("3.0 s   no write\n"),
            "{table}"
        );
        assert!(!pauses_by_phase(&[], &["postgres"]).1);
    }
}
