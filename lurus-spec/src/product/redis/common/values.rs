//! Option values, with the names that Redis uses.

use std::borrow::Cow;
use std::fmt;

use crate::component::{ChangedDefault, Cluster, Site};
use crate::model::{Meta, Setting};

/// The eviction policy (`maxmemory-policy`): what a server does when it reaches `max_memory`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum Eviction {
    /// Refuses writes. Use it for data that is stored nowhere else.
    NoEviction,
    /// Evicts the least recently used keys.
    AllKeysLru,
    /// Evicts the least frequently used keys.
    AllKeysLfu,
    /// Evicts random keys.
    AllKeysRandom,
    /// Evicts the least recently used keys that have a TTL.
    VolatileLru,
    /// Evicts the least frequently used keys that have a TTL.
    VolatileLfu,
    /// Evicts random keys that have a TTL.
    VolatileRandom,
    /// Evicts the keys with the shortest TTL.
    VolatileTtl,
}

/// The fsync policy (`appendfsync`): how often the append-only file (AOF) is flushed to disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum AppendSync {
    /// Once a second. This is faster, but a member that loses power loses about a second of writes.
    EverySecond,
    /// Before each reply, so a power failure loses no acknowledged write. A failover still can, because replication is asynchronous.
    Always,
}

impl AppendSync {
    /// The author's policy, or else the fastest one that the data allows.
    pub(in crate::product) fn of(
        set: Option<&Setting<Self>>,
        meta: &Meta,
        site: &Site<'_>,
    ) -> Self {
        match set {
            Some(set) => set.value,
            None if site.description.may_lose_data(meta) => Self::EverySecond,
            None => Self::Always,
        }
    }

    pub(in crate::product) fn changed_default(
        meta: &Meta,
        cluster: &Cluster,
    ) -> Vec<ChangedDefault> {
        Vec::from_iter((!cluster.may_lose_data(meta)).then_some(ChangedDefault {
            option: "append_sync",
            since: "0.8.0",
            before: "everysec",
            after: "always",
            keep_call: Some(Cow::Borrowed(".append_sync(AppendSync::EverySecond)")),
            effect: "each write is then flushed to disk before it is acknowledged, so writes are slower",
            needs_consent: false,
        }))
    }
}

impl fmt::Display for Eviction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoEviction => "noeviction",
            Self::AllKeysLru => "allkeys-lru",
            Self::AllKeysLfu => "allkeys-lfu",
            Self::AllKeysRandom => "allkeys-random",
            Self::VolatileLru => "volatile-lru",
            Self::VolatileLfu => "volatile-lfu",
            Self::VolatileRandom => "volatile-random",
            Self::VolatileTtl => "volatile-ttl",
        })
    }
}

impl fmt::Display for AppendSync {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::EverySecond => "everysec",
            Self::Always => "always",
        })
    }
}
