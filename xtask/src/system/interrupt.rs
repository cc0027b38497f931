//! Defers SIGINT, SIGTERM and SIGHUP while hosts are locked, so that a command can stop its steps and unlock them.

use std::io;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::flag;

use crate::system::outcome::Failure;

static SIGNAL_RECEIVED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
/// A handler cannot be removed again, so it ends the process itself while this is set.
static IS_FATAL: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(true.into()));
static IS_CLEANING_UP: AtomicBool = AtomicBool::new(false);

static HANDLERS: LazyLock<io::Result<()>> = LazyLock::new(|| {
    for signal in [SIGHUP, SIGINT, SIGTERM] {
        if !is_ignored(signal) {
            flag::register_conditional_default(signal, Arc::clone(&IS_FATAL))?;
            flag::register(signal, Arc::clone(&SIGNAL_RECEIVED))?;
        }
    }
    Ok(())
});

/// Whether this process was started with a signal ignored, as by `nohup`. A child inherits that, and no safe function tells.
fn is_ignored(signal: i32) -> bool {
    let line = format!("kill -{signal} $$");
    let status = Command::new("sh").args(["-c", &line]).status();
    status.is_ok_and(|status| status.success())
}

/// Whether running steps have to stop.
pub(crate) fn is_requested() -> bool {
    SIGNAL_RECEIVED.load(Ordering::SeqCst) && !IS_CLEANING_UP.load(Ordering::SeqCst)
}

/// While this exists, a signal only sets [`is_requested`].
pub(crate) struct InterruptGuard(());

impl InterruptGuard {
    pub(crate) fn begin() -> Result<Self, Failure> {
        HANDLERS.as_ref()?;
        IS_FATAL.store(false, Ordering::SeqCst);
        Ok(Self(()))
    }

    /// Does work that no signal stops, because CI runners send a second one soon after the first. Returns whether any has arrived.
    pub(crate) fn run_uninterruptible(self, work: impl FnOnce()) -> bool {
        IS_CLEANING_UP.store(true, Ordering::SeqCst);
        work();
        IS_CLEANING_UP.store(false, Ordering::SeqCst);
        SIGNAL_RECEIVED.swap(false, Ordering::SeqCst)
    }
}

impl Drop for InterruptGuard {
    fn drop(&mut self) {
        IS_FATAL.store(true, Ordering::SeqCst);
    }
}
