//! How a load balancer stops sending requests to a member that is about to be replaced.
//!
//! In: a load balancer's knowledge of its product. Out: commands for each of its members. A target turns them into lines for a shell.

use std::collections::{BTreeMap, BTreeSet};

use super::Text;
use crate::literal::{Duration, Name};

/// The commands with which a member of a load balancer takes servers out of rotation. Each may be repeated. A server stays out across
/// reloads, until it is put back or that member restarts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draining {
    /// Followed by seconds and servers: sends these no new requests, and waits for the running ones, each of which may take so long.
    pub drain: Vec<String>,
    /// Followed by seconds and servers: after so long, sends requests to these again. Without servers, to all.
    pub undrain: Vec<String>,
    /// Prints the servers that are out, one on each line.
    pub list_drained: Vec<String>,
    /// For each member that requests reach, the servers through which they do: itself, or proxies and clients on its host.
    pub servers: BTreeMap<Name, BTreeSet<Name>>,
    /// For each instance whose requests the proxy in front of it can tell from its others: that proxy, and the command with which it waits
    /// for them, followed by seconds. The load balancer then need not wait.
    pub forwarded: BTreeMap<Name, (Name, Vec<Text>)>,
    /// For each server with a readiness check over HTTP, the command that runs it, for targets that cannot do that themselves.
    pub readiness_checks: BTreeMap<Name, Vec<Text>>,
    /// How long a proxy may take to notice that a member is ready again.
    pub proxy_delay: Duration,
}
