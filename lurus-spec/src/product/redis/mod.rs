//! Redis Cluster, and Redis without sharding: one server, or a master with replicas and Sentinel.
//!
//! Other products use what is named here, and nothing below it.

mod check;
mod cluster;
mod common;
mod single;

pub use cluster::{Placement, RedisCluster, RedisClusterRef};
pub use common::{AppendSync, Eviction, RedisDirective};
pub use single::{Redis, RedisRef};

pub(crate) use common::fork::{FORK_RULES, forbidden_fork_change};

pub(super) use check::DIRECTIVES;
pub(super) use cluster::RULES as RULES_OF_CLUSTER;
pub(super) use single::RULES;
