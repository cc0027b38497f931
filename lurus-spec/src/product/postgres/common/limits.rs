//! Memory and connection limits of a member.

use crate::literal::{Name, Size};
use crate::model::{Meta, Setting};
use crate::product::postgres::common::{MONITORING_CONNECTIONS, Sizes};

/// Connections that PostgreSQL keeps for superusers (`superuser_reserved_connections`).
const SUPERUSER_CONNECTIONS: u32 = 3;

/// What a member may use, with the places that set it.
#[derive(Clone)]
pub(in crate::product) struct Limits {
    /// The name of its component.
    pub(in crate::product) name: Name,
    pub(in crate::product) memory: Size,
    pub(in crate::product) cache: Setting<Size>,
    /// All connections, not counting replication.
    pub(in crate::product) connections: Setting<u32>,
    /// The connections that are left for clients.
    pub(in crate::product) client_connections: u32,
}

impl Limits {
    /// By default, a quarter of a member's memory is the cache. `own` is the number of connections that its manager opens.
    pub(in crate::product) fn new(
        meta: &Meta,
        sizes: &Sizes,
        cache: Option<&Setting<Size>>,
        own: u32,
    ) -> Self {
        let quarter = Size::of_bytes(sizes.memory.bytes() / 4);
        let cache = cache.filter(|_| !sizes.is_reduced);
        let reserved = SUPERUSER_CONNECTIONS + MONITORING_CONNECTIONS + own;
        Self {
            name: meta.name.value.clone(),
            memory: sizes.memory,
            cache: Setting::new(cache.map_or(quarter, |set| set.value), meta.blame(cache)),
            client_connections: sizes.connections.value.saturating_sub(reserved),
            connections: sizes.connections.clone(),
        }
    }
}
