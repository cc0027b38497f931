//! Starts shells on this machine, and ends them at their deadline.

use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::LazyLock;
use std::thread;
use std::time::{Duration, Instant};

use rustix::io::{FdFlags, fcntl_setfd};

use crate::system::environment;

const FUNCTIONS: &str = include_str!("processes.sh");

/// The variable that names the private folder of one command, with its ssh sockets.
const RUN_DIR: &str = "LURUS_RUN_DIR";

/// That folder, and a process that removes it when its input closes, which it does however this one ends.
static RUN_DIR_GUARD: LazyLock<io::Result<(PathBuf, Child)>> = LazyLock::new(|| {
    let mut folder = tempfile::Builder::new();
    folder
        .prefix("lurus.")
        .permissions(std::fs::Permissions::from_mode(0o700));
    // The temporary folder of macOS has too long a path for sockets.
    let folder = folder.tempdir_in("/tmp").or_else(|_| folder.tempdir())?;
    let cleaner = environment::sh()
        .args(["-c", &format!("{FUNCTIONS}read -r _; end_run")])
        .env(RUN_DIR, folder.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        // Ctrl-C must not reach it.
        .process_group(0)
        .spawn()?;
    Ok((folder.keep(), cleaner))
});

/// A shell that runs this script, and shares ssh connections with all others of this command.
pub(crate) fn shell(script: &str) -> Command {
    let mut shell = environment::sh();
    shell.args(["-c", &format!("{}{script}", environment::PRELUDE)]);
    if let Ok((folder, _)) = &*RUN_DIR_GUARD {
        shell.env(RUN_DIR, folder);
    }
    shell
}

/// Replaces this process with a [`shell`], which keeps the connections until it ends.
pub(crate) fn exec(mut shell: Command) -> io::Error {
    let input = RUN_DIR_GUARD
        .as_ref()
        .ok()
        .and_then(|(_, cleaner)| cleaner.stdin.as_ref());
    match input.map(|input| fcntl_setfd(input, FdFlags::empty())) {
        Some(Err(error)) => error.into(),
        Some(Ok(())) | None => shell.exec(),
    }
}

/// Waits for a shell. Ends it with all its descendants, and returns `None`, at the limit or once `should_continue` returns false.
pub(crate) fn wait(
    child: &mut Child,
    limit: Duration,
    mut should_continue: impl FnMut() -> bool,
) -> io::Result<Option<ExitStatus>> {
    let start = Instant::now();
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        #[cfg(test)]
        let limit = skipped_limit(child).unwrap_or(limit);
        if start.elapsed() >= limit || !should_continue() {
            shell(&format!("{FUNCTIONS}stop_tree {}", child.id())).status()?;
            child.kill()?;
            child.wait()?;
            return Ok(None);
        }
        thread::sleep(
            (start.elapsed() / 50).clamp(Duration::from_millis(2), Duration::from_millis(25)),
        );
    }
}

/// Tests do not wait for a deadline: a double that hangs leaves a file, and the time is up.
#[cfg(test)]
fn skipped_limit(child: &Child) -> Option<Duration> {
    let mark = RUN_DIR_GUARD
        .as_ref()
        .ok()?
        .0
        .join(format!("hangs.{}", child.id()));
    std::fs::remove_file(mark).ok().map(|()| Duration::ZERO)
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn no_descendant_outlives_the_deadline() {
        let script = "( (echo; exec sleep 600); echo survived ); echo survived";
        let mut child = shell(script).stdout(Stdio::piped()).spawn().unwrap();
        let mut output = child.stdout.take().unwrap();
        output.read_exact(&mut [0]).unwrap();
        assert_eq!(wait(&mut child, Duration::ZERO, || true).unwrap(), None);
        assert_eq!(io::read_to_string(output).unwrap(), "");
    }

    #[test]
    fn nor_does_one_that_starts_while_the_others_are_listed() {
        let script =
            "echo; for _ in $(seq 200); do (sleep 600; echo survived) & sleep 0.002; done; wait";
        let mut child = shell(script).stdout(Stdio::piped()).spawn().unwrap();
        let mut output = child.stdout.take().unwrap();
        output.read_exact(&mut [0]).unwrap();
        assert_eq!(wait(&mut child, Duration::ZERO, || true).unwrap(), None);
        assert_eq!(io::read_to_string(output).unwrap(), "");
    }
}
