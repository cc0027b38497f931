//! Option values, with the names that Redis uses.

use std::fmt;

use crate::model::Setting;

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
    /// Once a second. A member that loses power loses about a second of writes.
    EverySecond,
    /// Before each reply. This is slower, but no acknowledged write is lost when one member fails.
    Always,
}

impl AppendSync {
    /// Whether a server with this setting, or with the default if there is none, answers a write only after it is on
    /// disk.
    pub(in crate::product) fn flushes(said: Option<&Setting<Self>>) -> bool {
        match said.map_or(Self::EverySecond, |set| set.value) {
            Self::EverySecond => false,
            Self::Always => true,
        }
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
