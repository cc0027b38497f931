//! How commands reach hosts, many of them at the same time, and the reason that a failed one gives.

use std::sync::atomic::{AtomicUsize, Ordering};

use crate::threads;

/// A host that asks for a password, or does not answer, is not waited for.
pub(crate) const SSH: &str = "ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15";

/// The maximum number of lines that run at the same time: each has a process here, and may have a connection.
const AT_ONCE: usize = 32;

/// Calls a function for each value, for many values at the same time, and returns the results in the order of the values.
pub(crate) fn each<T: Sync, R: Send>(values: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    few(AT_ONCE, values, work)
}

/// The same, for this many values at the same time: all of them ask one server.
pub(crate) fn few<T: Sync, R: Send>(
    at_once: usize,
    values: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let done = threads::each(0..values.len().min(at_once), |_| {
        let mut done = Vec::new();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(value) = values.get(at) else {
                return done;
            };
            done.push((at, work(value)));
        }
    });
    let mut done: Vec<(usize, R)> = done.into_iter().flatten().collect();
    done.sort_by_key(|(at, _)| *at);
    done.into_iter().map(|(_, result)| result).collect()
}

/// A line of the runbook, with the options of [`SSH`] if it runs on a host.
pub(crate) fn impatient(line: &str) -> String {
    match line.strip_prefix("ssh ") {
        Some(rest) => format!("{SSH} {rest}"),
        None => line.to_owned(),
    }
}

/// The last line that says something.
pub(crate) fn last_line(text: &str) -> Option<&str> {
    text.lines().map(str::trim).rfind(|line| !line.is_empty())
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn many_are_asked_at_the_same_time_and_answer_in_order() {
        let values: Vec<usize> = (0..AT_ONCE * 3).collect();
        let together = Barrier::new(AT_ONCE);
        let doubled = each(&values, |value| {
            together.wait();
            value * 2
        });
        assert_eq!(
            doubled,
            values.iter().map(|value| value * 2).collect::<Vec<_>>()
        );
    }

    #[test]
    fn a_host_is_not_waited_for() {
        assert_eq!(
            impatient("ssh node-1 true"),
            "ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15 node-1 true"
        );
        assert_eq!(impatient("docker ps"), "docker ps");
    }
}
