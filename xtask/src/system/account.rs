//! Who runs this command, as a lock names them.

use std::process::Command;

use rustix::process::{Pid, test_kill_process};

/// Shell words for the account.
pub(crate) const SHELL_ACCOUNT: &str = "$(id -un) on $(uname -n)";

/// What a line prints in a shell of this machine; `None` if it fails. macOS has neither /proc nor /etc/hostname.
fn shell_output(line: &str) -> Option<String> {
    let output = Command::new("sh").args(["-c", line]).output().ok()?;
    let printed = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    output.status.success().then_some(printed)
}

pub(crate) fn shell_expand(words: &str) -> String {
    let text = shell_output(&format!(r#"printf %s "{words}""#));
    text.as_deref()
        .unwrap_or("unknown")
        .replace(char::is_control, " ")
}

/// Whether a lock is of this user and machine, and its process has ended.
pub(crate) fn is_abandoned(lock: &str) -> bool {
    let (who, process) = lock.split_once(" (process ").unwrap_or((lock, ""));
    let process = process.split(')').next().unwrap_or_default();
    let has_ended = |id| Pid::from_raw(id).is_some_and(|id| test_kill_process(id).is_err());
    who == shell_expand(SHELL_ACCOUNT)
        && process.parse().is_ok_and(|id: i32| id > 0 && has_ended(id))
}
