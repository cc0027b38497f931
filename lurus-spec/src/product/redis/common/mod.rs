//! What Redis and Redis Cluster share.

pub(super) mod backup;
pub(super) mod changes;
pub(super) mod directive;
pub(super) mod directive_check;
pub(super) mod eviction;
pub(super) mod fork;
pub(super) mod guarantees;
pub(super) mod server;
pub(super) mod tls;
mod values;

use crate::literal::Size;

pub use directive::RedisDirective;
pub use values::{AppendSync, Eviction};

/// Maximum number of simultaneous clients of one server (`maxclients`), unless a directive sets it.
pub(in crate::product) const DEFAULT_MAX_CLIENTS: u32 = 10_000;

/// Connections of a server that are reserved for operators, exporters and replicas.
pub(in crate::product) const RESERVED_CONNECTIONS: u32 = 32;

/// The port for clients, and the endpoint that leads there.
pub(in crate::product) const CLIENT: &str = "client";

/// The least memory for buffers. A single server needs no more, because nobody copies its data but the backups.
pub(in crate::product) const MIN_BUFFER_MEMORY: Size = Size::mib(64);
