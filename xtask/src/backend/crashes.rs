//! Fails a release whose instances crash after they have become ready. The functions are in `crashes.sh`.

use lurus_spec::targets::hosts::quoted;

use super::runtime::{FIRST_UPTIME, Runtime, UPTIME, is_unchecked};
use crate::step::{Action, Restart, Step};

/// The line that remembers the restart count of a released instance.
pub(crate) fn record_restarts(runtime: &dyn Runtime, one: &Restart<'_>) -> Option<String> {
    call("note_restarts", runtime, one)
}

/// The step that fails if a released instance has restarted since then.
pub(crate) fn check(runtime: &dyn Runtime, one: &Restart<'_>, is_first: bool) -> Option<Step> {
    let seconds = if is_first && is_unchecked(one.workload) {
        FIRST_UPTIME - UPTIME
    } else {
        0
    };
    let line = format!("{} {seconds}", call("keeps_running", runtime, one)?);
    Some(Step::new(
        Action::HasNotCrashed(one.name().to_string()),
        vec![line],
    ))
}

fn call(function: &str, runtime: &dyn Runtime, one: &Restart<'_>) -> Option<String> {
    let host = runtime.docker_host(one).filter(|_| one.is_release())?;
    let project = runtime.plan().identity().project();
    Some(quoted(&[function, &project, host, one.name()]))
}
