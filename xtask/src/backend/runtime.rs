//! What a rolling restart needs of a target: to deliver files, to restart members, and to wait for them.
//!
//! Its methods return shell lines, so that a plan can be shown before it runs.

mod docker;
mod hosts;
mod k3s;
mod local;

use std::collections::BTreeMap;

use lurus_spec::plan::{Plan, Workload};
use lurus_spec::targets::Target;

pub(crate) use self::docker::{ANY_READY_KIND, set_up, wait_ready, wait_serving, watch_uptime};
pub(crate) use self::hosts::HostsRuntime;
pub(crate) use self::k3s::K3sRuntime;
pub(crate) use self::local::LocalRuntime;
use crate::step::{Restart, RestartReason};
use crate::system::target::On;

/// How many seconds an instance may take to pass its readiness check, unless the operator says otherwise.
pub(crate) const READINESS_TIMEOUT: u64 = 180;

/// How many seconds a member may take to become ready: what the operator has said, or else its description.
pub(crate) fn start_timeout(workload: &Workload, timeout: Option<u64>) -> u64 {
    let described = workload.start_timeout.map(|time| time.as_secs());
    timeout.or(described).unwrap_or(READINESS_TIMEOUT)
}

/// How many seconds the description lets a member drain, stop, start and catch up.
pub(crate) fn restart_time(workload: &Workload, timeout: Option<u64>) -> u64 {
    let drain = workload.stop.needed.as_secs().saturating_mul(2);
    let times = [
        drain,
        workload.stop.grace.as_secs(),
        workload.settle_time.as_secs(),
    ];
    times
        .into_iter()
        .fold(start_timeout(workload, timeout), u64::saturating_add)
}

/// Runs a line in a shell. Returns what it printed, or why it failed.
pub(crate) type RunQuery<'a> = dyn Fn(&str) -> Result<String, String> + Sync + 'a;

/// A target on which a cluster runs.
pub(crate) trait Runtime: Sync {
    fn plan(&self) -> &Plan;

    fn target(&self) -> &'static dyn Target;

    /// The lines that give a host the files that its members read when they restart for this reason.
    fn deliver_files(&self, host: &str, reason: RestartReason) -> Vec<String>;

    /// The lines that restart members of one host.
    fn restart(&self, members: &[Restart<'_>]) -> Vec<String>;

    /// The lines that wait until these members are ready.
    fn wait(&self, members: &[Restart<'_>]) -> Vec<String>;

    /// The lines that make changes on the host of a released instance and then wait there, in as few calls as the target allows.
    fn batch_calls(
        &self,
        _released: &Restart<'_>,
        changes: Vec<String>,
        waits: Vec<String>,
    ) -> Vec<String> {
        [changes, waits].concat()
    }

    /// The lines that start a member from the files that it ran with before, and wait for it; none if the target does not keep those.
    fn revert(&self, _member: &Restart<'_>) -> Vec<String> {
        Vec::new()
    }

    /// The host whose Docker runs a member, which is empty for this machine; `None` on a target without Docker.
    fn docker_host<'p>(&self, _member: &Restart<'p>) -> Option<&'p str> {
        None
    }

    /// The seconds for each start that the operator has asked for.
    fn timeout(&self) -> Option<u64> {
        None
    }

    /// Whether a running member serves.
    fn readiness(&self, _member: &str) -> Readiness {
        Readiness::Ready
    }

    /// The hosts that are known to be down.
    fn down_hosts(&self) -> &[String] {
        &[]
    }
}

/// Whether a running member serves, in the order in which members restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Readiness {
    Unready,
    /// It cannot stand in for a peer, and yet it may be the only one that serves.
    Unknown,
    Ready,
}

/// By name, the running members that are not known to serve.
pub(crate) type Unready = BTreeMap<String, Readiness>;

pub(crate) type States = BTreeMap<String, MemberState>;

/// A member, as its target sees it. A scheduled task has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MemberState {
    pub(crate) is_running: bool,
    /// A sentence that says why it is not healthy; `None` if it is, or has done its work.
    pub(crate) problem: Option<String>,
    /// Whether it was created from other files than its target has now.
    pub(crate) is_outdated: bool,
}

/// The runtime of a target, for commands that run in the root of the repository.
pub(crate) fn for_target(on: On, plan: &Plan) -> Box<dyn Runtime + '_> {
    without_hosts(on, plan, &[])
}

/// The same, while these hosts are down.
pub(crate) fn without_hosts<'p>(on: On, plan: &'p Plan, down: &[String]) -> Box<dyn Runtime + 'p> {
    match on {
        On::Local => Box::new(LocalRuntime::new(plan)),
        On::Hosts => Box::new(HostsRuntime::new(plan, None).without_hosts(down)),
        On::K3s => Box::new(K3sRuntime::new(plan)),
    }
}

/// The same, while these members are not known to serve.
pub(crate) fn with_unready<'p>(
    on: On,
    plan: &'p Plan,
    down: &[String],
    unready: Unready,
) -> Box<dyn Runtime + 'p> {
    if on != On::Hosts {
        return without_hosts(on, plan, down);
    }
    let mut runtime = HostsRuntime::new(plan, None).without_hosts(down);
    runtime.unready = unready;
    Box::new(runtime)
}

/// How many seconds each new instance without a check has to run.
pub(crate) const MIN_UPTIME: u64 = 5;

/// How many seconds the first of them has to run, while the others still have the former version.
pub(crate) const FIRST_MIN_UPTIME: u64 = 20;

/// Whether only a crash can show that its members are broken.
pub(crate) fn is_unchecked(workload: &Workload) -> bool {
    workload.gate.is_none() && workload.health.is_none()
}
