//! The workers of an instance, its memory, and where it buffers slow clients.

use std::borrow::Cow;

use crate::component::{ChangedDefault, Site};
use crate::literal::Size;
use crate::model::Setting;
use crate::plan::DerivedValue;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::common::sizing::MinHostSize;
use crate::product::nginx::{Nginx, NginxDirective, Route};

/// Each reload starts a new set of workers, beside those that still have streams. More than these rarely serve more, and multiply that memory.
const TYPICAL_WORKERS: u32 = 4;

/// Memory for that many workers and their former sets, the buffers of a few thousand requests, and TLS sessions.
const WORKER_MEMORY: Size = Size::mib(256);

/// How many request bodies of the largest size have to fit into memory at a time.
const BUFFERED_BODY_COUNT: u64 = 4;

/// In Alpine and Debian, every user may write there, and so also in a volume that is mounted there.
pub(super) const DISK_BUFFER_DIR: &str = "/var/tmp";

pub(super) const BUFFER_DEFAULT_CHANGE: ChangedDefault = ChangedDefault {
    option: "buffer_on_disk",
    since: "0.8.0",
    before: "false",
    after: "true",
    keep_call: Some(Cow::Borrowed(".buffer_in_memory()")),
    effect: "slow uploads and downloads and the access log then use the host's disk",
    needs_consent: false,
};

impl Nginx {
    pub(super) fn buffers_on_disk(&self) -> bool {
        self.buffer_on_disk.as_ref().is_none_or(|set| set.value)
    }

    pub(super) fn worker_count(&self, site: &Site<'_>) -> u32 {
        let cores = MinHostSize::of(&self.meta, site).map_or(1, |hosts| hosts.cores);
        let configured = self.workers.as_ref();
        configured.map_or(cores.min(TYPICAL_WORKERS), |set| set.value)
    }

    /// The folder for buffered bodies and the access log.
    pub(super) fn buffer_folder(&self) -> &'static str {
        if self.buffers_on_disk() {
            DISK_BUFFER_DIR
        } else {
            "/tmp"
        }
    }

    fn memory_for_workers(&self) -> Size {
        let Some(workers) = &self.workers else {
            return WORKER_MEMORY;
        };
        let connections = u64::from(workers.value) * u64::from(self.connections_or_default().value);
        WORKER_MEMORY.saturating_mul(
            connections
                .div_ceil(u64::from(TYPICAL_WORKERS) * 8192)
                .max(1),
        )
    }

    /// Whether a route keeps whole request bodies in memory, however large they may be.
    pub(super) fn has_streaming_bodies(&self) -> bool {
        let is_buffered = |route: &Route| route.streaming && !route.unbuffered && !route.is_grpc();
        !self.buffers_on_disk() && self.routes().any(is_buffered)
    }

    /// The memory limit of an instance: its workers, and room for request bodies.
    pub(super) fn instance_memory(&self) -> Size {
        let buffered_bodies = if self.has_streaming_bodies() {
            BUFFERED_BODY_COUNT
        } else {
            0
        };
        let bodies = self
            .max_body_or_default()
            .value
            .saturating_mul(buffered_bodies);
        let memory = self
            .memory_for_workers()
            .saturating_add(bodies.max(WORKER_MEMORY));
        self.meta.memory_or(memory)
    }

    /// How much of the memory limit buffered bodies may use. Without this separate bound, a few large ones could get the instance killed.
    pub(super) fn body_buffer_size(&self) -> Size {
        let (memory, workers) = (self.instance_memory(), self.memory_for_workers());
        match memory.bytes() / 2 < workers.bytes() && workers == WORKER_MEMORY {
            true => Size::of_bytes(memory.bytes() / 2),
            false => memory.saturating_sub(workers).max(Size::mib(16)),
        }
    }

    /// Whether ordinary routes receive a whole request before they pass it on. In too little memory, large uploads would fail instead.
    pub(super) fn buffers_requests(&self) -> bool {
        let largest = self.max_body_or_default().value;
        let fits = largest.bytes() > 0
            && largest.saturating_mul(BUFFERED_BODY_COUNT) <= self.body_buffer_size();
        self.buffers_on_disk() || fits
    }

    /// The routes for which a directive overrides `.max_body(…)`, each with that size. Zero means no limit.
    pub(in crate::product) fn custom_body_limits(&self) -> Vec<(&Route, Setting<Size>)> {
        let limit = |directives: &[Setting<NginxDirective>]| {
            directives.iter().find_map(|set| {
                let all = Statement::parse(set.value.as_str());
                let limit_directive = all
                    .iter()
                    .find(|one| one.name() == "client_max_body_size")?;
                Some(Setting::new(
                    parse_size(limit_directive.word(1))?,
                    set.origin.clone(),
                ))
            })
        };
        let of_hosts = self
            .virtual_hosts
            .iter()
            .flat_map(|Setting { value: host, .. }| {
                let routes = host.routes.iter().filter(|route| !route.is_grpc());
                routes.filter_map(move |route| {
                    Some((
                        route,
                        limit(&route.directives).or_else(|| limit(&host.directives))?,
                    ))
                })
            });
        of_hosts.collect()
    }

    /// How much of a response is kept for a slow client. The rest is read as fast as the client takes it.
    pub(super) fn response_buffer(&self) -> Size {
        match self.buffers_on_disk() {
            true => Size::gib(1),
            false => Size::of_bytes(self.body_buffer_size().bytes() / 8).in_whole_mib(),
        }
    }

    pub(super) fn derived_values(&self, site: &Site<'_>) -> Vec<DerivedValue> {
        let workers = self.workers.is_none().then(|| {
            let why = format!("the cores of the smallest host, and at most {TYPICAL_WORKERS} unless `.workers(…)` is written");
            DerivedValue::new("worker_processes", self.worker_count(site), why, &[])
        });
        let memory = self.meta.memory.is_none().then(|| {
            let (workers, bodies) = (self.memory_for_workers(), self.body_buffer_size());
            let why = format!("{workers} for the workers, and {bodies} for buffered bodies");
            DerivedValue::new("mem_limit", self.instance_memory(), why, &[])
        });
        let responses = (!self.buffers_on_disk()).then(|| {
            let why =
                "an eighth of the memory for buffered bodies, because of `.buffer_in_memory()`";
            DerivedValue::new(
                "proxy_max_temp_file_size",
                self.response_buffer(),
                why,
                &["mem_limit"],
            )
        });
        workers.into_iter().chain(memory).chain(responses).collect()
    }
}

/// A size as Nginx reads it: `512m`.
fn parse_size(text: &str) -> Option<Size> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    let shift = match text[digits.len()..].to_ascii_lowercase().as_str() {
        "" => 0,
        "k" => 10,
        "m" => 20,
        "g" => 30,
        _ => return None,
    };
    Some(Size::of_bytes(digits.parse().ok()?).saturating_mul(1 << shift))
}
