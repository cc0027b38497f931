//! Asks Docker and hosts: runs lines in a shell, and none for ever.

use std::io::{self, Read as _, Seek as _};
use std::process::{ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use super::{last_line, process};

/// How long a line may print nothing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// A line that keeps printing gets this many times its limit: its host is busy, and must not be reported as down.
const BUSY_FACTOR: u32 = 5;

/// The pauses before a line is repeated whose connection has failed.
const RETRY_DELAYS: [Duration; 2] = [Duration::from_millis(200), Duration::from_secs(1)];

/// Errors of ssh that have taken their time already, or that a second try does not change. Failed logins may get this machine banned.
const PERMANENT_ERRORS: [&str; 6] = [
    "timed out",
    "No route to host",
    "Could not resolve",
    "Permission denied",
    "authentication failures",
    "Host key",
];

/// Runs a line in a shell. Returns what it printed, or the last line that it printed before it failed.
/// It has to be safe to repeat. An error is never an answer: it may come from ssh.
pub(crate) fn run_query(line: &str) -> Result<String, String> {
    match query_with_code(line) {
        (Some(0), out) => Ok(out),
        (_, why) => Err(why),
    }
}

/// The same with the exit code; `None` if the line has not run to its end.
pub(crate) fn query_with_code(line: &str) -> (Option<i32>, String) {
    let mut retry_delays = RETRY_DELAYS.into_iter();
    let (status, out, error) = loop {
        let (status, out, error) = match run(line, IDLE_TIMEOUT) {
            Ok(ended) => ended,
            Err(error) => return (None, format!("cannot run a shell: {error}")),
        };
        let is_dropped = status.and_then(|status| status.code()) == Some(255)
            && !PERMANENT_ERRORS
                .iter()
                .any(|permanent| error.contains(permanent) || out.contains(permanent));
        match retry_delays.next().filter(|_| is_dropped) {
            Some(pause) => thread::sleep(pause),
            None => break (status, out, error),
        }
    };
    let text = match status {
        Some(status) if status.success() => out,
        Some(status) => last_line(&error)
            .or_else(|| last_line(&out))
            .map_or_else(|| format!("it ended with {status}"), str::to_owned),
        None => format!("no answer within {} s", IDLE_TIMEOUT.as_secs()),
    };
    (status.and_then(|status| status.code()), text)
}

/// The status, the output and the errors of a line; no status if it took too long. Files take what it prints, since a full pipe
/// would stop it.
fn run(line: &str, longest: Duration) -> io::Result<(Option<ExitStatus>, String, String)> {
    let temporary = || {
        tempfile::tempfile().map_err(|error| {
            std::io::Error::other(format!(
                "no file can be created in this machine's TMPDIR: {error}"
            ))
        })
    };
    let (mut out, mut error) = (temporary()?, temporary()?);
    let mut command = process::shell(line);
    command.stdin(Stdio::null());
    command.stdout(out.try_clone()?).stderr(error.try_clone()?);
    let mut silence = IdleTimer::starting_at(Instant::now());
    let status = process::wait(&mut command.spawn()?, longest * BUSY_FACTOR, || {
        let printed = out.metadata().map_or(0, |file| file.len());
        silence.length(printed, Instant::now()) < longest
    })?;
    let read = |file: &mut std::fs::File| {
        let mut bytes = Vec::new();
        file.rewind()?;
        file.read_to_end(&mut bytes)?;
        io::Result::Ok(String::from_utf8_lossy_owned(bytes))
    };
    Ok((status, read(&mut out)?, read(&mut error)?))
}

/// The time since an output has last grown.
struct IdleTimer {
    output_length: u64,
    last_output_at: Instant,
}

impl IdleTimer {
    fn starting_at(last_output_at: Instant) -> Self {
        Self {
            output_length: 0,
            last_output_at,
        }
    }

    fn length(&mut self, printed: u64, now: Instant) -> Duration {
        if printed > self.output_length {
            (self.output_length, self.last_output_at) = (printed, now);
        }
        now - self.last_output_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_answer_is_not_silence() {
        let start = Instant::now();
        let mut silence = IdleTimer::starting_at(start);
        let lengths = [(0, 50), (10, 55), (10, 100), (20, 110), (20, 171)]
            .map(|(printed, second)| silence.length(printed, start + Duration::from_secs(second)));
        assert_eq!(lengths.map(|length| length.as_secs()), [50, 0, 45, 0, 61]);
    }

    #[test]
    fn a_line_answers_or_says_why_not() {
        assert_eq!(run_query("echo one; echo two >&2").unwrap(), "one\n");
        assert_eq!(run_query("echo one; exit 3").unwrap_err(), "one");
        let why = run_query("echo one; echo two >&2; exit 3").unwrap_err();
        assert_eq!(why, "two");
        assert!(run_query("exit 3").unwrap_err().contains("exit status: 3"));
    }

    #[test]
    fn a_dropped_login_is_repeated_and_a_denied_one_is_not() {
        let fails_once = |why: &str| {
            run_query(&format!(
                "if mkdir \"$LURUS_RUN_DIR/{why}\"; then echo {why} >&2; exit 255; fi"
            ))
        };
        assert!(fails_once("Connection reset").is_ok());
        assert!(fails_once("Permission denied").is_err());
    }

    #[test]
    fn a_line_that_does_not_end_is_given_up() {
        // On a busy machine, the shell needs a longer limit to print anything.
        let mut limits = (0..12).map(|doubled| Duration::from_millis(50 << doubled));
        assert!(limits.any(|limit| {
            let line = "echo one; exec sleep 600";
            let (status, out, _) = run(line, limit).unwrap();
            assert_eq!(status, None);
            out == "one\n"
        }));
    }
}
