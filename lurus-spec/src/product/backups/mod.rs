//! Backups of other components, kept on one host or in an S3 bucket, with scheduled restore tests.
//!
//! In: references to the components to back up. They say how themselves
//! ([`Component::data`]): PostgreSQL archives its WAL continuously, and every other store has a backup
//! program. Out: the repository, and for each store a backup task and a restore test task. This module knows no
//! store by name, except that PostgreSQL's WAL archive needs an image with pgBackRest.
//!
//! Each store keeps running while the repository is down, and the repository while a store is down: neither needs the other.
//!
//! No backup holds the application's keys, so a stolen backup and its passphrase reveal no encrypted column. `Details::data_secrets` is
//! the one list of the secrets that operators have to keep elsewhere.

mod bucket;
mod changes;
mod check;
mod claims;
mod common;
mod configuration;
mod dashboard;
mod declare;
mod guarantees;
mod layout;
mod lower;
mod monitoring;
mod offsite;
mod operations;
mod program;
mod restore;
mod series;
mod volumes;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::component::{
    Component, Copied, Data, Declaration, Files, Lowering, Means, Promise, Site,
};
use crate::literal::{Duration, LiteralError, Name, Port, Size, literal};
use crate::localization::Words;
use crate::model::{
    ChangeCost, ChangeCosts, ComponentRef, Described as _, HostRef, Inventory, Meta, OptionCost,
    Refused, Setting,
};
use crate::plan::{
    Details, DriftCheck, Procedure, Rotation, Schedule, TaskRuns, Workload, has_token_characters,
};
use crate::product::postgres::{Base, CITUS, Citus, POSTGRES};
use crate::report::Origin;

use offsite::Offsite;

pub use bucket::{Bucket, BucketName, Region, StoreUrl};
pub(crate) use check::RULES;
pub(super) use offsite::check::check_external_addresses;

literal! {
    /// Where the backup passphrase is stored, in one line of your own words.
    ///
    /// Good: `the safe of the operations team`. Bad: the empty text, a text with a line break.
    ///
    /// Exists because the runbook prints it within a sentence.
    pub struct PassPlace(check_location);
}

fn check_location(text: &str) -> Result<(), LiteralError> {
    let fits =
        !text.trim().is_empty() && !text.contains(char::is_control) && !has_token_characters(text);
    if fits {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a description of a place",
        text,
        "write one line of text, such as `the safe of the operations team`",
    ))
}

/// Backups of other components: a repository on one host or in a bucket, scheduled backups, and restore tests that do not touch
/// the live data.
///
/// PostgreSQL gets WAL archiving and point-in-time recovery for the whole retention period; other stores are restored to one of
/// their backups. Backups are encrypted before they are written.
#[derive(Component, Clone, Debug)]
#[component(kind = "backups")]
pub struct Backups {
    meta: Meta,
    /// A store to back up, or a service with volumes. For PostgreSQL this turns on WAL archiving, which recreates its members.
    #[option(
        each = "of",
        default = "none",
        cost = "recreate",
        manual,
        call = ".of(&pg)"
    )]
    of: Vec<Setting<Name>>,
    /// Disk space for backups and restore tests, in bytes.
    #[option(default_value = "50GiB", cost = "nothing")]
    disk: Option<Setting<Size>>,
    /// The retention period. Point-in-time recovery of PostgreSQL covers all of it; other stores keep the backups made in it.
    /// Shortening it deletes older backups.
    #[option(default_value = "14d", cost = "data-danger")]
    keep: Option<Setting<Duration>>,
    /// How much data all stores hold together, counted once, in bytes. The space for backups, the timeouts and the restore
    /// time (RTO) are computed from it. Without it, the RTO is that of a full volume.
    #[option(default_value = "1GiB", cost = "nothing")]
    data: Option<Setting<Size>>,
    /// How much is written to all stores in a day, in bytes.
    #[option(default_value = "1GiB", cost = "nothing")]
    changes: Option<Setting<Size>>,
    /// When backups are made: `every 6h`, `03:00`, or the five fields of `cron`. PostgreSQL gets an incremental backup.
    #[option(
        default_value = "every 6h",
        cost = "procedure",
        call = r#".schedule("every 6h")"#,
        once = "write one `cron` schedule with all the times, such as `0 3,15 * * *`"
    )]
    schedule: Option<Setting<Schedule>>,
    /// The interval between full backups of PostgreSQL.
    #[option(default_value = "7d", cost = "restart")]
    full: Option<Setting<Duration>>,
    /// The longest time before PostgreSQL archives an unfinished WAL segment (`archive_timeout`), in whole seconds, at least 10.
    /// This is its RPO if everything but the repository is lost.
    #[option(default_value = "1m", cost = "reload")]
    archives: Option<Setting<Duration>>,
    /// When restore tests run. Each restores the newest backup to a scratch directory, starts a server on it, reads it and deletes it.
    ///
    /// A test compares the data with checksums that were computed on the live server. For PostgreSQL, it verifies each file and page, and
    /// reads every row, but does not compare indexes with tables, or Citus groups with each other. For Redis, it verifies each snapshot,
    /// and the number of keys that do not expire.
    ///
    /// For NATS, it verifies each message, and counts a stream's messages unless they have their own TTL. For ClickHouse, it verifies each
    /// row, except for `AggregateFunction` and `Object` columns. If another ClickHouse version made the backup, or one before 23, it only
    /// counts the rows.
    #[option(
        default_value = "sunday 05:00",
        cost = "procedure",
        call = r#".restore_tests("sunday 05:00")"#,
        once = "write one `cron` schedule with all the times, such as `0 5 * * 0,3`"
    )]
    restore_tests: Option<Setting<Schedule>>,
    /// Where the backup passphrase (the secret `<backups>-pass`) is stored outside the cluster. No backup can be read without it.
    /// The runbook prints this text.
    #[option(
        default = "none",
        cost = "nothing",
        call = r#".passphrase_stored("the safe of the operations team")"#
    )]
    passphrase_stored: Option<Setting<PassPlace>>,
    /// Keeps the backups in this bucket instead of on the host's disk. Its key is in two secrets of the component. Only one target
    /// writes to it, and `local` never does. Existing backups are not moved, and cannot be restored from the new place,
    /// except with `.formerly_s3(…)`.
    #[option(
        default = "the disk of its host",
        cost = "data-danger",
        plain,
        call = r#".s3(Bucket::new("https://s3.example.com", "lurus-backups"))"#,
        values(Bucket),
        once = "remove one; `.offsite(…)` keeps a copy in a second bucket"
    )]
    s3: Option<Setting<Bucket>>,
    /// Also copies the backups and the WAL to this versioned bucket, in which the hosts' key cannot delete old versions. Its policy
    /// and lifecycle rules are generated for its owner to apply. Only `hosts` makes the copy. Copies in a former bucket are not moved.
    #[option(
        default = "none",
        cost = "recreate",
        manual,
        call = r#".offsite(Bucket::new("https://s3.example.com", "lurus-offsite"))"#
    )]
    offsite: Option<Setting<Bucket>>,
    /// How long the off-site bucket keeps a file that was deleted or overwritten, rounded up to days. A break-in has to be noticed
    /// within this time.
    #[option(default_value = "30d", cost = "procedure")]
    offsite_keep: Option<Setting<Duration>>,
    /// Makes a further off-site copy at the beginning of each month, and keeps it for this many months.
    #[option(
        default_value = "0",
        cost = "procedure",
        plain,
        call = ".offsite_months(12)"
    )]
    offsite_months: Option<Setting<u32>>,
    /// The bucket that `.s3(…)` named before the change to `.offsite(…)`. The repository imports its backups, and only reads there.
    /// Remove this once `status` says so.
    ///
    /// Rename `.s3(…)` to this and add `.offsite(…)` with a new bucket in the same rollout, or the old backups cannot be imported.
    /// Point-in-time recovery then has no gap. You can delete the old bucket once you have rolled out without this option.
    #[option(
        default = "none",
        cost = "recreate",
        manual,
        call = r#".formerly_s3(Bucket::new("https://s3.example.com", "lurus-backups"))"#
    )]
    formerly_s3: Option<Setting<Bucket>>,
    /// Claims that the backups survive an intruder who is root on every host. The RPO and RTO of each `recovers(…)` with these backups
    /// then have to hold for the off-site copy.
    #[option(
        default = "no",
        cost = "nothing",
        manual,
        call = ".survives_break_in()"
    )]
    survives_break_in: Option<Setting<bool>>,
    /// Port on which the repository receives WAL from PostgreSQL.
    #[option(default_value = "8433", cost = "recreate")]
    archive_port: Option<Setting<Port>>,
    /// Port on a service's host from which its volumes are backed up. Each further service with volumes uses the next number.
    #[option(default_value = "8434", cost = "recreate")]
    volumes_port: Option<Setting<Port>>,
    /// Port of the metrics about backups and restore tests.
    #[option(default_value = "9854", cost = "recreate")]
    metrics_port: Option<Setting<Port>>,
}

/// The port of the metrics.
const METRICS: &str = "metrics";

/// The memory limit of the repository and of a task that copies, unless the description sets one. A part of a copy is in memory
/// on its way into a bucket.
const MEMORY: Size = Size::mib(256);

/// The memory limit of a restore test that starts a small PostgreSQL server.
const RESTORE_TEST_MEMORY: Size = Size::mib(512);

/// The image that has the program for archives, and the servers that restore tests start.
const IMAGE: &str = "patroni";

/// The data of a component that is copied.
struct Store<'a> {
    name: &'a Name,
    /// Where the description asks for it.
    origin: &'a Origin,
    backup: Copied,
    /// The volumes that `copied` reads, if it is a service.
    files: Option<Files>,
}

impl Backups {
    /// Makes room for another `.s3(…)`.
    pub(super) fn without_bucket(self) -> Self {
        Self { s3: None, ..self }
    }

    /// Backs up this component. Each call adds one.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn of(mut self, component: &impl ComponentRef) -> Self {
        let name = component.name().clone();
        self.of.push(Setting::new(name, Origin::caller()));
        self
    }

    /// Also copies the backups and the WAL to this versioned bucket.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn offsite(mut self, bucket: Bucket) -> Self {
        let new = Setting::new(bucket.for_option("offsite"), Origin::caller());
        let help =
            "remove one, and let the provider replicate the bucket if you need a further copy";
        self.meta.set_once("offsite", &mut self.offsite, new, help);
        self
    }

    /// Imports the backups of the bucket that `.s3(…)` named before.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn formerly_s3(mut self, bucket: Bucket) -> Self {
        let new = Setting::new(bucket.for_option("formerly_s3"), Origin::caller());
        let help = "name only the bucket that has the backups now";
        self.meta
            .set_once("formerly_s3", &mut self.formerly_s3, new, help);
        self
    }

    /// Claims that the backups, and the recovery claims about them, survive a break-in at every host.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn survives_break_in(mut self) -> Self {
        self.survives_break_in = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// The stores that have something to copy, each once, in the order of the description.
    fn stores(&self, site: &Site<'_>) -> Vec<Store<'_>> {
        let mut seen = BTreeSet::new();
        let unique = self.of.iter().filter(|set| seen.insert(&set.value));
        let stores = unique.filter_map(|set| {
            let (backup, files) = match site.data_of(&set.value)? {
                Data::Copied(backup) => (backup, None),
                Data::Files(files) => (
                    volumes::volume_backup(self, &set.value, &files),
                    Some(files),
                ),
                Data::WithoutBackup(_) | Data::Expendable(_) => return None,
            };
            Some(Store {
                name: &set.value,
                origin: &set.origin,
                backup,
                files,
            })
        });
        stores.collect()
    }

    /// The bucket that has the backups. A target for development keeps its own on its volume, and never gets the bucket's key.
    fn bucket(&self, site: &Site<'_>) -> Option<&Bucket> {
        let bucket = self.s3.as_ref().map(|set| &set.value);
        bucket.filter(|bucket| site.is_production() || bucket.is_disposable)
    }

    /// The bucket whose backups are imported.
    fn import_bucket(&self, site: &Site<'_>) -> Option<&Bucket> {
        let bucket = self.formerly_s3.as_ref().map(|set| &set.value);
        bucket.filter(|_| site.is_production())
    }

    /// The bucket whose key is in the secrets `s3-key` and `s3-key-secret`.
    fn bucket_of_s3_key(&self, site: &Site<'_>) -> Option<&Bucket> {
        self.bucket(site).or_else(|| self.import_bucket(site))
    }

    /// The most full backups, and the most days of changes, that the repository has between two runs.
    fn max_retention(&self, site: &Site<'_>) -> (u64, u64) {
        let retention = common::whole_days(self.keep_or_default().value);
        // A full backup is made only when a backup is due.
        let pause = self.schedule_or_default().value.longest_pause();
        let full = common::whole_days(self.full_or_default().value.max(pause));
        let stores = self.stores(site);
        let mut methods = stores.iter().map(|store| &store.backup.means);
        let has_wal = methods.any(|methods| matches!(methods, Means::Archive(_)));
        // The oldest point in time needs the full backup before it.
        (
            retention.div_ceil(full) + 1,
            if has_wal { retention + full } else { retention },
        )
    }

    /// The task that makes backups of a store.
    fn backup_task(&self, store: &Name) -> Name {
        self.meta.derive(store.as_str())
    }

    /// The task that tries the newest backup of a store.
    fn restore_test_task(&self, store: &Name) -> Name {
        self.meta.derive(&format!("{store}-try"))
    }

    /// Runs that end before the next one is due, and have four times as long as the data should take.
    fn task_runs(&self, schedule: Schedule) -> TaskRuns {
        const MIN_TIMEOUT: Duration = Duration::minutes(120);
        let expected = Promise::time_for(self.data_or_default().value).as_millis();
        let generous_timeout = Duration::millis(expected.saturating_mul(4)).max(MIN_TIMEOUT);
        let longest = generous_timeout.min(schedule.shortest_pause());
        TaskRuns::new(schedule, Some(longest))
    }

    /// The host that keeps the copies.
    fn host(&self) -> Option<HostRef> {
        self.meta.hosts().first().copied()
    }

    /// The memory of a restore test. Some servers hold all of their data in it, and take more than its size: up to 12 % was measured with
    /// Redis after it had read a file.
    fn restore_test_memory(&self, Store { backup, files, .. }: &Store<'_>) -> Size {
        match backup.means {
            Means::Archive(_) => RESTORE_TEST_MEMORY,
            Means::Program(_) if files.is_some() => MEMORY,
            Means::Program(_) => {
                let data = self.data_or_default().value.min(backup.size);
                let more = Size::of_bytes(data.bytes() / 4);
                MEMORY.saturating_add(data).saturating_add(more)
            }
        }
    }
}

/// The image in which backups of a store are made and tested. A restore test of PostgreSQL needs the extensions of its servers.
fn base_image(site: &Site<'_>, store: &Name) -> &'static Base {
    let mut all = site.description.components.iter();
    let store = all.find(|other| &other.meta().name.value == store);
    match store.map(|store| store.kind()) {
        Some(Citus::KIND) => &CITUS,
        Some(_) | None => &POSTGRES,
    }
}

impl Component for Backups {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        declare::declare(self, site)
    }

    fn refused(&self) -> Vec<&Refused> {
        let buckets = self.s3.iter().chain(&self.offsite).chain(&self.formerly_s3);
        let of_bucket = buckets.flat_map(|set| &set.value.refused);
        self.meta.refused.iter().chain(of_bucket).collect()
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(Data::Expendable(Words::new(
            "It holds the backups themselves: the next runs make new ones, but the older ones are gone.",
            "其中保存的就是备份本身：之后的运行会重新生成，但更早的时间点无法再恢复。",
        )))
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        // The key `s3` of the repository's own file says whether backups are left behind. This comparison could not: a host whose files
        // have not changed still has the settings from before the import when `.formerly_s3(…)` is removed.
        match self.offsite {
            None => |_, _, _| None,
            Some(_) => |option, _, after| {
                (option == "s3" && after.is_none()).then_some(ChangeCost {
                    cost: OptionCost::Recreate,
                    warning: Some("the bucket's backups are imported only with `.formerly_s3(…)`; keep that until `status` says that they are"),
                })
            },
        }
    }

    fn differs_in_development(&self) -> bool {
        self.s3.is_some() || self.offsite.is_some()
    }

    fn backs_up(&self) -> Vec<&Name> {
        self.of.iter().map(|set| &set.value).collect()
    }

    fn recovery_objectives(&self, site: &Site<'_>, store: &Name) -> Option<Promise> {
        let mut stores = self.stores(site).into_iter();
        let copied = stores.find(|known| known.name == store)?.backup;
        let (data_loss, rpo_option) = match copied.means {
            Means::Archive(_) => (self.archives_or_default(), "archives"),
            Means::Program(_) => {
                let (schedule, origin) = self.schedule_or_default().into_parts();
                let pause = schedule.longest_pause();
                let run = self.task_runs(schedule).timeout;
                let longest = Duration::secs(pause.as_secs().saturating_add(run.as_secs()));
                (Setting::new(longest, origin), "schedule")
            }
        };
        Some(Promise {
            rpo: data_loss,
            rpo_option,
            rto: Promise::time_for(self.data.as_ref().map_or(copied.size, |set| set.value)),
            hosts: match self.s3.as_ref().or(self.offsite.as_ref()) {
                Some(_) => Vec::new(),
                None => self.host().into_iter().collect(),
            },
            pass: self
                .passphrase_stored
                .as_ref()
                .map(|set| set.value.to_string()),
        })
    }

    fn claims_intrusion_survival(&self) -> bool {
        self.survives_break_in.is_some()
    }

    fn offsite_objectives(&self, site: &Site<'_>, store: &Name) -> Option<Promise> {
        self.offsite.as_ref()?;
        let mut promise = self.recovery_objectives(site, store)?;
        let mut stores = self.stores(site).into_iter();
        let copied = stores.find(|known| known.name == store)?.backup;
        let upload = match copied.means {
            Means::Archive(_) => offsite::WAL_DELAY,
            Means::Program(_) => self.task_runs(self.schedule_or_default().value).timeout,
        };
        let data_loss = promise.rpo.value.as_secs();
        promise.rpo.value = Duration::secs(data_loss.saturating_add(upload.as_secs()));
        // At worst, the whole repository is downloaded, and then the data is restored from it.
        let (backups, days) = self.max_retention(site);
        let changes = self.changes_or_default().value.saturating_mul(days);
        promise.rto = Promise::time_for(match &self.data {
            Some(data) => data
                .value
                .saturating_mul(backups + 1)
                .saturating_add(changes),
            None => self.disk_or_default().value.saturating_add(copied.size),
        });
        Some(promise)
    }

    fn exclusive_groups(&self, site: &Site<'_>) -> Vec<Vec<Name>> {
        let stores = self.stores(site).into_iter();
        let tasks = stores.map(|store| {
            vec![
                self.backup_task(store.name),
                self.restore_test_task(store.name),
            ]
        });
        tasks.collect()
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        guarantees::describe(self, details);
        operations::automate(self, lowering, details);
        if let Some(offsite) = Offsite::of(self, &lowering.site) {
            offsite.automate(lowering, details);
        }
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        let mut procedures = operations::operations(self, lowering);
        if let Some(offsite) = Offsite::of(self, &lowering.site) {
            procedures.extend(offsite.operations(lowering));
        }
        procedures
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        changes::drift_checks(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        changes::rotations(self, lowering)
    }
}
