//! How often a server flushes messages to disk.
//!
//! In: `always` or a time, as the author wrote it. Out: the setting for the server's configuration, and how much a power
//! failure may lose.

use crate::literal::{Duration, LiteralError, literal};

literal! {
    /// `always`, or the interval between flushes to disk (fsync), at least a second.
    ///
    /// Good: `always`, `1s`, `2m`. Bad: `0s`, for which the server uses its own default of two minutes, and `10`.
    pub struct SyncInterval(check_sync_interval);
}

const ALWAYS: &str = "always";

fn check_sync_interval(text: &str) -> Result<(), LiteralError> {
    let is_long_enough = |time: Duration| time >= Duration::secs(1);
    if text == ALWAYS || text.parse().is_ok_and(is_long_enough) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a sync interval",
        text,
        "write `always`, or a second or more, such as `10s`",
    ))
}

impl SyncInterval {
    /// The time whose messages a host may lose with its power. `None` if each message is written to disk at once.
    pub(super) fn unsynced_window(&self) -> Option<Duration> {
        self.as_str().parse().ok()
    }
}
