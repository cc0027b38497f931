//! What a member gets of its host, and the settings that follow from that.
//!
//! A description that names neither a share nor a disk keeps fixed sizes, so that a new release of Lurus resizes nothing.

use crate::component::Site;
use crate::literal::{Duration, Size};
use crate::model::{Meta, Setting};
use crate::plan::{DerivedValue, Stop, Workload};
use crate::product::common::sizing::{HostShare, MinHostSize};
use crate::product::postgres::common::ServerParameter;

/// The sizes unless the description says more, and the most that a share takes of a developer's machine.
const DEFAULT_MEMORY: Size = Size::gib(2);
const DEFAULT_DISK: Size = Size::gib(20);
const LOCAL_CORES: u32 = 4;

/// The keys under which `explain` shows the two sizes from which most others follow.
const MEMORY_KEY: &[&str] = &["mem_limit"];
const DISK_KEY: &[&str] = &["disk"];

/// The options of a component that decide its sizes.
#[derive(Clone, Copy, Debug)]
pub(in crate::product) struct SizeOptions<'a> {
    pub(in crate::product) meta: &'a Meta,
    pub(in crate::product) memory_share: Option<&'a Setting<HostShare>>,
    pub(in crate::product) disk: Option<&'a Setting<Size>>,
    pub(in crate::product) disk_share: Option<&'a Setting<HostShare>>,
    pub(in crate::product) max_connections: Option<&'a Setting<u32>>,
    pub(in crate::product) parameters: &'a [Setting<ServerParameter>],
}

/// The sizes of each member of a component, on one target.
#[derive(Clone, Debug)]
pub(in crate::product) struct Sizes {
    pub(in crate::product) memory: Size,
    /// Whether the memory is less than in production.
    pub(in crate::product) is_reduced: bool,
    pub(in crate::product) disk: Size,
    /// The same on all targets, because the limits of the proxies follow from it.
    pub(in crate::product) connections: Setting<u32>,
    /// The size of `/dev/shm`, where parallel workers keep their results.
    pub(in crate::product) shared_memory: Size,
    /// How much WAL may wait for the repository.
    pub(in crate::product) wal_queue: Size,
    /// How many processes archive WAL, back up and restore at a time.
    pub(in crate::product) processes: u32,
    /// How long the checkpoint at a shutdown may take.
    checkpoint_timeout: Duration,
    /// Server parameters, without those that the author wrote.
    pub(in crate::product) parameters: Vec<DerivedValue>,
    others: Vec<DerivedValue>,
}

impl SizeOptions<'_> {
    pub(in crate::product) fn depends_on_hosts(&self) -> bool {
        self.memory_share.is_some() || self.disk.is_some() || self.disk_share.is_some()
    }

    /// Tells the plan what follows from the hosts.
    pub(in crate::product) fn describe(&self, site: &Site<'_>, members: &mut Workload) {
        let internal = &mut members.internal;
        internal.derived_values = self.sizes_for(site).derived_values();
        let share = self
            .disk_share
            .filter(|_| self.disk.is_none() && site.is_production());
        internal.disk_percent = share.map_or(0, |set| set.value.percent());
        internal.needs_one_architecture = true;
        let origin = self
            .disk
            .map(|set| &set.origin)
            .or(share.map(|set| &set.origin));
        let volumes = members.volumes.iter();
        let origins = volumes.filter_map(|volume| Some((volume.name, origin?.clone())));
        internal.volume_size_origins = origins.collect();
    }

    /// The sizes that rules judge: a developer's machine gets less, but never meets the load.
    pub(in crate::product) fn production_sizes(&self, site: &Site<'_>) -> Sizes {
        self.sizes_for(&Site {
            platform: None,
            ..*site
        })
    }

    pub(in crate::product) fn sizes_for(&self, site: &Site<'_>) -> Sizes {
        let mut sizes = Sizes {
            memory: self.meta.memory_or(DEFAULT_MEMORY),
            is_reduced: false,
            disk: DEFAULT_DISK,
            connections: self.meta.or_default(self.max_connections, "200"),
            shared_memory: Size::gib(1),
            wal_queue: fraction_of(DEFAULT_DISK, 4),
            processes: 1,
            checkpoint_timeout: Duration::secs(60),
            parameters: Vec::new(),
            others: Vec::new(),
        };
        if let Some(hosts) = MinHostSize::of(self.meta, site) {
            if let Some(share) = self.memory_share {
                self.apply_memory_share(&mut sizes, &hosts, share, site.is_production());
                sizes.tune_memory();
                sizes.tune_processes(match site.is_production() {
                    true => hosts.cores,
                    false => hosts.cores.min(LOCAL_CORES),
                });
                if hosts.has_ssd {
                    sizes.tune_for_ssd();
                }
            }
            self.apply_disk_share(&mut sizes, &hosts, site.is_production());
        }
        self.fit_shared_memory(&mut sizes);
        let is_written = |key| self.parameters.iter().any(|set| set.value.has_name(key));
        sizes.parameters.retain(|own| !is_written(own.key));
        sizes
    }

    fn apply_memory_share(
        &self,
        sizes: &mut Sizes,
        hosts: &MinHostSize<'_>,
        share: &Setting<HostShare>,
        is_production: bool,
    ) {
        let (memory, mut why) = match &self.meta.memory {
            Some(set) => (set.value, "written with `.memory(…)`".to_owned()),
            None => clamp_min(hosts.memory(&share.value), DEFAULT_MEMORY),
        };
        sizes.is_reduced = !is_production && self.meta.memory.is_none() && memory > DEFAULT_MEMORY;
        sizes.memory = memory;
        if sizes.is_reduced {
            (sizes.memory, why) = (
                DEFAULT_MEMORY,
                format!("{why}, but at most {DEFAULT_MEMORY} here"),
            );
        }
        sizes.explain("mem_limit", sizes.memory, why, &[]);
        if self.max_connections.is_none() {
            let hundreds = (memory.bytes() / Size::mib(3200).bytes()).clamp(2, 10);
            let connections = u32::try_from(hundreds * 100).expect("at most 1000");
            sizes.connections = Setting::new(connections, share.origin.clone());
            let why = "100 for each full 3200MiB of the memory in production, from 200 to 1000";
            sizes.explain("max_connections", connections, why, MEMORY_KEY);
        }
    }

    fn apply_disk_share(&self, sizes: &mut Sizes, hosts: &MinHostSize<'_>, is_production: bool) {
        let (mut disk, mut why) = match (self.disk, self.disk_share) {
            (Some(set), _) => (set.value, "written with `.disk(…)`".to_owned()),
            (None, Some(share)) => clamp_min(hosts.disk(&share.value), MIN_DISK),
            (None, None) => return,
        };
        if !is_production && disk > DEFAULT_DISK {
            (disk, why) = (
                DEFAULT_DISK,
                format!("{why}, but at most {DEFAULT_DISK} here"),
            );
        }
        sizes.disk = disk;
        sizes.explain("disk", disk, why, &[]);
        sizes.tune_wal();
    }

    /// A parallel index build keeps all of `maintenance_work_mem` there.
    fn fit_shared_memory(&self, sizes: &mut Sizes) {
        let mut configured = self.parameters.iter().map(|set| &set.value);
        let configured = configured.rfind(|parameter| parameter.has_name("maintenance_work_mem"));
        let Some(size) = configured.and_then(ServerParameter::size) else {
            return;
        };
        let needed = size.saturating_add(Size::mib(256)).in_whole_mib();
        if size >= sizes.shared_memory {
            sizes.shared_memory = needed;
            sizes.others.retain(|parameter| parameter.key != "shm_size");
            sizes.explain("shm_size", needed, "`maintenance_work_mem` and 256MiB", &[]);
        }
    }
}

/// Less than this has no room for the WAL.
const MIN_DISK: Size = Size::gib(4);

fn clamp_min((size, why): (Size, String), min: Size) -> (Size, String) {
    match size < min {
        true => (min, format!("{why}, but at least {min}")),
        false => (size, why),
    }
}

impl Sizes {
    pub(in crate::product) fn stop_policy(&self) -> Stop {
        Stop {
            signal: None,
            grace: Duration::secs(self.checkpoint_timeout.as_secs().saturating_mul(2)),
            needed: self.checkpoint_timeout,
        }
    }

    /// Every value that follows from the inventory.
    pub(in crate::product) fn derived_values(&self) -> Vec<DerivedValue> {
        [&self.others[..], &self.parameters].concat()
    }

    fn explain(
        &mut self,
        key: &'static str,
        value: impl ToString,
        why: impl Into<String>,
        from: &'static [&'static str],
    ) {
        self.others.push(DerivedValue::new(key, value, why, from));
    }

    /// Sets a parameter to the `divisor`-th part of the memory or the disk, within bounds in MiB.
    fn set_fraction(
        &mut self,
        key: &'static str,
        of: &'static [&'static str],
        divisor: u64,
        [min, max]: [u64; 2],
    ) {
        let (whole, name) = match of == DISK_KEY {
            true => (self.disk, "disk"),
            false => (self.memory, "memory"),
        };
        let mib = (whole.bytes() / divisor / Size::mib(1).bytes()).clamp(min, max);
        let (min, max) = (Size::mib(min), Size::mib(max));
        let why = format!("1/{divisor} of the {name}, from {min} to {max}");
        self.parameters
            .push(DerivedValue::new(key, format!("{mib}MB"), why, of));
    }

    fn tune_memory(&mut self) {
        // Each connection may sort three times at once, in what the shared buffers leave.
        let sorts = u64::from(self.connections.value.max(1)) * 4;
        self.set_fraction("work_mem", MEMORY_KEY, sorts, [8, 256]);
        self.set_fraction("maintenance_work_mem", MEMORY_KEY, 16, [64, 2048]);
        self.set_fraction("autovacuum_work_mem", MEMORY_KEY, 64, [64, 1024]);
        let quarter = fraction_of(self.memory, 4);
        self.shared_memory = quarter.max(self.shared_memory);
        let why = "a quarter of the memory, and at least 1GiB";
        self.explain("shm_size", self.shared_memory, why, MEMORY_KEY);
        let why = "a quarter of the memory, unless `.shared_buffers(…)` is written";
        self.explain("shared_buffers", quarter, why, MEMORY_KEY);
        let cache = quarter.saturating_mul(3);
        let why = "three quarters of the memory";
        self.explain("effective_cache_size", cache, why, MEMORY_KEY);
        let seconds = quarter.bytes() / Size::mib(100).bytes();
        self.checkpoint_timeout = Duration::secs(seconds.clamp(60, 600));
        let why = "twice the time to write the shared buffers at 100MiB a second, from 2m to 20m";
        self.explain(
            "stop_grace_period",
            self.stop_policy().grace,
            why,
            MEMORY_KEY,
        );
    }

    fn tune_processes(&mut self, cores: u32) {
        let mut set = |key, value: u32, rule: &str| {
            let why = format!("{rule}; the smallest host has {cores} cores");
            self.parameters
                .push(DerivedValue::new(key, value, why, &[]));
        };
        let (workers, half) = (cores.min(256), (cores / 2).clamp(1, 4));
        set(
            "max_worker_processes",
            (workers + 4).max(8),
            "the cores and 4, at least 8",
        );
        set("max_parallel_workers", workers, "the cores");
        set(
            "max_parallel_workers_per_gather",
            half,
            "half the cores, from 1 to 4",
        );
        set(
            "max_parallel_maintenance_workers",
            half,
            "half the cores, from 1 to 4",
        );
        let vacuums = (cores / 4).clamp(3, 8);
        set(
            "autovacuum_max_workers",
            vacuums,
            "a quarter of the cores, from 3 to 8",
        );
        // All workers share this budget, so more of them would otherwise each be slower.
        set(
            "autovacuum_vacuum_cost_limit",
            vacuums * 200,
            "200 for each autovacuum worker",
        );
        self.processes = (cores / 4).clamp(1, 4);
        let why = format!("a quarter of the {cores} cores, from 1 to 4");
        self.explain("process-max", self.processes, why, &[]);
    }

    fn tune_for_ssd(&mut self) {
        let why = "all hosts have `disk_kind` `ssd` or `nvme`";
        for (key, value) in [
            ("random_page_cost", "1.1"),
            ("effective_io_concurrency", "200"),
        ] {
            self.parameters
                .push(DerivedValue::new(key, value, why, &[]));
        }
    }

    fn tune_wal(&mut self) {
        self.set_fraction("max_wal_size", DISK_KEY, 5, [256, 32 << 10]);
        self.set_fraction("min_wal_size", DISK_KEY, 20, [80, 8 << 10]);
        self.set_fraction("max_slot_wal_keep_size", DISK_KEY, 5, [256, 1 << 20]);
        self.wal_queue = fraction_of(self.disk, 4);
        let why = "a quarter of the disk";
        self.explain("archive-push-queue-max", self.wal_queue, why, DISK_KEY);
    }
}

/// In whole MiB, which all programs can read.
fn fraction_of(total: Size, divisor: u64) -> Size {
    Size::of_bytes(total.bytes() / divisor).in_whole_mib()
}
