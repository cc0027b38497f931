//! Memory and connection limits of a member.

use crate::literal::{Name, Size};
use crate::model::{Meta, Setting};
use crate::product::postgres::common::FOR_MONITORING;

/// Connections that PostgreSQL keeps for superusers (`superuser_reserved_connections`).
const FOR_SUPERUSERS: u32 = 3;

/// The memory of a member: 2 GiB, if its author names none.
pub(in crate::product) fn memory_of(meta: &Meta) -> Size {
    meta.memory_or(Size::gib(2))
}

/// What a member may use, with the places that set it.
pub(in crate::product) struct Limits {
    /// The name of its component.
    pub(in crate::product) name: Name,
    pub(in crate::product) memory: Size,
    pub(in crate::product) cache: Setting<Size>,
    /// All connections, not counting replication.
    pub(in crate::product) connections: Setting<u32>,
    /// The connections that are left for clients.
    pub(in crate::product) free: u32,
}

impl Limits {
    /// By default, a member has 2 GiB of memory, and a quarter of its memory is the cache. `own` is the number of
    /// connections that its manager opens.
    pub(in crate::product) fn new(
        meta: &Meta,
        cache: Option<&Setting<Size>>,
        connections: Setting<u32>,
        own: u32,
    ) -> Self {
        let memory = memory_of(meta);
        let quarter = Size::of_bytes(memory.bytes() / 4);
        let reserved = FOR_SUPERUSERS + FOR_MONITORING + own;
        Self {
            name: meta.name.value.clone(),
            memory,
            cache: Setting::new(cache.map_or(quarter, |set| set.value), meta.blame(cache)),
            free: connections.value.saturating_sub(reserved),
            connections,
        }
    }
}
