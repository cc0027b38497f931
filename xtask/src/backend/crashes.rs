//! Fails a release whose instances crash after they have become ready. The functions are in `crashes.sh`.

use lurus_spec::targets::hosts::shell_line;

use super::runtime::{FIRST_MIN_UPTIME, MIN_UPTIME, Runtime, is_unchecked};
use crate::step::{Action, Restart, Step};

/// The line that remembers the restart count of a released instance.
pub(crate) fn record_restarts(runtime: &dyn Runtime, one: &Restart<'_>) -> Option<String> {
    call("note_restarts", runtime, one)
}

/// The step that fails if a released instance has restarted since then.
pub(crate) fn check(runtime: &dyn Runtime, one: &Restart<'_>, is_first: bool) -> Option<Step> {
    let seconds = if is_first && is_unchecked(one.workload) {
        FIRST_MIN_UPTIME - MIN_UPTIME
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
    Some(shell_line(&[function, &project, host, one.name()]))
}
