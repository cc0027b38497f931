//! Records the results of checks, and measured times.
//!
//! In: one call per check. Out: one line for each on standard error when it happens, and tables and the count at the end.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use crate::compose::{Project, Volumes};
use crate::interrupt::Interrupted;
use crate::service::CheckResult;
use crate::table::table;

/// The results so far.
#[derive(Debug, Default)]
pub struct Results {
    passed: usize,
    /// The failed checks, in order.
    pub failed: Vec<String>,
    skipped: usize,
    is_interrupted: bool,
    /// The components to inspect: one of their checks failed, or the run waited too long for them.
    pub suspect_components: BTreeSet<String>,
    /// For each measured time the step, the event, the time and its limit.
    times: Vec<[String; 4]>,
}

impl Results {
    /// Records a check of `component`.
    pub fn check(&mut self, component: &str, title: &str, outcome: Result<()>) {
        match outcome {
            Ok(()) => {
                self.passed += 1;
                eprintln!("  ok    {title}");
            }
            Err(why) => {
                eprintln!("  FAIL  {title}: {why:#}");
                self.failed.push(format!("{title}: {why:#}"));
                self.suspect_components.insert(component.to_owned());
            }
        }
    }

    /// Records several checks of `component`.
    pub fn check_all(&mut self, component: &str, steps: Vec<CheckResult>) {
        for (title, outcome) in steps {
            self.check(component, &title, outcome);
        }
    }

    /// Records that something was skipped, and why.
    pub fn record_skip(&mut self, what: &str, why: &str) {
        eprintln!("  left out: {what} ({why})");
        self.skipped += 1;
    }

    /// Records that the run cannot continue.
    pub fn abort(&mut self, why: &anyhow::Error) {
        self.is_interrupted |= why.is::<Interrupted>();
        eprintln!("  FAIL  {why:#}");
        self.failed.push(format!("{why:#}"));
    }

    /// Records a measured time with its limit.
    pub fn record_duration(
        &mut self,
        step: &str,
        event: &str,
        measured: Duration,
        limit: Duration,
    ) {
        let (measured, limit) = (format_duration(measured), format_duration(limit));
        let row = [step.to_owned(), event.to_owned(), measured, limit];
        self.times.push(row);
    }

    /// Records the time from `start` until an event that has just happened, with its limit.
    pub fn record_event(&mut self, step: &str, event: &str, start: Instant, limit: Duration) {
        self.record_duration(step, event, start.elapsed(), limit);
    }

    /// Prints the measured times, the results of the writes, and the failed checks.
    pub fn print(&self, writes: impl Iterator<Item = [String; 7]>) {
        if !self.times.is_empty() {
            let heading = ["step", "event", "measured", "bound"];
            println!("\n{}", table(2, heading, &self.times));
        }
        let heading = [
            "client",
            "attempted",
            "acknowledged",
            "lost",
            "duplicated",
            "found unacknowledged",
            "gaps",
        ];
        let writes: Vec<_> = writes.collect();
        if !writes.is_empty() {
            println!("{}", table(1, heading, &writes));
        }
        if !self.failed.is_empty() {
            eprintln!("\nfailed:");
            for failure in &self.failed {
                eprintln!("  {failure}");
            }
        }
    }

    /// Deletes the project of a run, unless it is kept, and prints the last line. Returns whether every check passed.
    pub async fn finish(&mut self, project: &Project, is_kept: bool) -> Result<bool> {
        if is_kept {
            let name = project.name();
            eprintln!(
                "project {name} keeps running: `docker compose -p {name} down -v` deletes it"
            );
        } else {
            eprintln!("stopping the project and deleting its volumes");
            if let Err(why) = project.down(Volumes::Delete).await {
                self.abort(&why);
            }
        }
        self.print_verdict()
    }

    /// Prints the last line of a run. Returns whether every check passed. Fails if somebody interrupted it: no other run may follow.
    pub(crate) fn print_verdict(&self) -> Result<bool> {
        println!("{}", self.summary());
        ensure!(!self.is_interrupted, Interrupted);
        Ok(self.failed.is_empty())
    }

    /// Things that were left out count neither as passed nor as failed.
    fn summary(&self) -> String {
        let tried = format!("{} passed, {} failed", self.passed, self.failed.len());
        match self.skipped {
            0 => tried,
            left_out => format!("{tried}, {left_out} left out"),
        }
    }
}

/// A duration with a suitable unit: `412 ms`, `7.3 s`, `60 s`.
pub fn format_duration(duration: Duration) -> String {
    let milliseconds = duration.as_millis();
    if milliseconds.is_multiple_of(1000) {
        format!("{} s", duration.as_secs())
    } else if milliseconds < 2000 {
        format!("{milliseconds} ms")
    } else {
        format!("{:.1} s", duration.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_check_is_counted_and_remembered() {
        let mut results = Results::default();
        results.check("pg", "rows", Ok(()));
        results.check("nats", "messages", Err(anyhow::anyhow!("2 lost")));
        results.abort(&anyhow::anyhow!("engine gone"));
        assert_eq!(results.summary(), "1 passed, 2 failed");
        results.record_skip("grafana", "its image cannot be had here");
        assert_eq!(results.summary(), "1 passed, 2 failed, 1 left out");
        assert_eq!(results.failed, ["messages: 2 lost", "engine gone"]);
        assert_eq!(
            results.suspect_components,
            BTreeSet::from(["nats".to_owned()])
        );
    }
}
