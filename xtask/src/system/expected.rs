//! Whether a command prints what the runbook shows.
//!
//! In: a plan, a command, and what it should print. Out: a call of `awaits`, a function of the shell. Members and addresses match any
//! other, because the leader is decided at run time.

use lurus_spec::plan::Plan;
use lurus_spec::plan::expected::{expected_patterns, interchangeable_names};
use lurus_spec::targets::hosts::shell_line;

/// Compares outputs for one cluster.
#[derive(Clone, Debug, Default)]
pub struct ExpectedOutput {
    /// The names of all members, and the addresses of all hosts.
    names: Vec<String>,
}

impl ExpectedOutput {
    /// The functions that a shell has to read first.
    pub const FUNCTIONS: &str = concat!(
        include_str!("remote/processes.sh"),
        include_str!("../backend/calls.sh"),
        include_str!("../backend/functions.sh"),
        include_str!("../backend/waits.sh"),
        include_str!("../backend/crashes.sh")
    );

    /// For the cluster of this plan.
    pub fn of(plan: &Plan) -> Self {
        let names = interchangeable_names(plan);
        Self { names }
    }

    /// A line that repeats a command until it prints what is expected, and fails after so many seconds.
    pub fn poll_command(&self, seconds: &str, typed: &str, expect: &str) -> String {
        self.poll_with_description(&format!("this output: {expect}"), seconds, typed, expect)
    }

    /// The same, and what the line waits for in an operator's words.
    pub(crate) fn poll_with_description(
        &self,
        what: &str,
        seconds: &str,
        typed: &str,
        expect: &str,
    ) -> String {
        let patterns = expected_patterns(expect, &self.names);
        let args = ["awaits", what, seconds, typed].into_iter();
        let args = args.chain(patterns.iter().map(String::as_str));
        shell_line(&args.collect::<Vec<_>>())
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Whether a shell finds what is expected in what was printed.
    fn matches_output(printed: &str, expect: &str) -> bool {
        let names = ["pg-1", "pg-2", "10.0.0.11", "10.0.0.12"].map(str::to_owned);
        let expected = ExpectedOutput {
            names: names.into(),
        };
        let typed = shell_line(&["printf", "%s\\n", printed]);
        let script = format!(
            "{}{}",
            ExpectedOutput::FUNCTIONS,
            expected.poll_command("0", &typed, expect)
        );
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        output.status.success()
    }

    #[track_caller]
    fn check(printed: &str, expect: &str, expected: bool) {
        assert_eq!(
            matches_output(printed, expect),
            expected,
            "{printed:?} {expect:?}"
        );
    }

    #[test]
    fn roles_may_be_elsewhere_and_must_be_as_many() {
        let expect = "| pg-1 | … | Leader  | running   |\n| pg-2 | … | Replica | streaming |";
        let printed = "+ Cluster +\n| pg-1 | 10.0.0.11 | Replica | streaming |\n| pg-2 | 10.0.0.12 | Leader | running |";
        check(printed, expect, true);
        check(
            &printed.replace("streaming |", "streaming | * | waits |"),
            expect,
            true,
        );
        check(&printed.replace("Replica", "Leader"), expect, false);
        check(&printed.replace("streaming", "stopped"), expect, false);
    }

    #[test]
    fn what_is_left_out_may_be_anything() {
        let expect = r#"{…,"leader":"…",…}"#;
        check(r#"{"c":{"leader":"a","replicas":[]}}"#, expect, false);
        check(r#"{"c":{"x":1,"leader":"a","y":[]}}"#, expect, true);
        check("x\nok\n", "…\nok", true);
        check("x\nnot ok\n", "…\nok", false);
        check(" \n", "", true);
        check("up{}", "", false);
    }
}
