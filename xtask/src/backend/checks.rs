//! The gates that a component declares in its runbook, as lines that wait until they pass.
//!
//! In: a plan and a component. Out: calls of `awaits`, a function of `functions.sh`.

use lurus_spec::literal::Name;
use lurus_spec::plan::{Index, Plan};
use lurus_spec::targets::Target;

use crate::system::expected::ExpectedOutput;

/// How many seconds a component may take to become healthy, without and with data: a large replica takes long to resync.
const TIMEOUTS: [&str; 2] = ["300", "3600"];

/// The state of a component when it is checked.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CheckTiming {
    /// Some members may still run an older image.
    pub(crate) older_members: bool,
    /// New settings have not reached every member.
    pub(crate) settings_pending: bool,
}

impl CheckTiming {
    /// No change is under way.
    pub(crate) const SETTLED: Self = Self {
        older_members: false,
        settings_pending: false,
    };
}

/// The lines that succeed once a component has passed the gates that hold in this state.
pub(crate) fn health_check(
    target: &dyn Target,
    plan: &Plan,
    component: &Name,
    when: CheckTiming,
) -> Vec<String> {
    let index = Index::of(plan);
    let expected = ExpectedOutput::of(plan);
    let mut workloads = plan.workloads.iter();
    let has_data =
        workloads.any(|group| &group.component == component && !group.volumes.is_empty());
    let limit = TIMEOUTS[usize::from(has_data)];
    let steps = plan.gates(component).into_iter();
    let steps = steps.filter(|step| !(when.settings_pending && step.gate.only_after_rollout));
    let lines = steps.filter_map(|step| {
        let actions = step.actions.iter();
        let actions =
            actions.map(|(name, action)| target.command(plan, index.find_member(name)?, action));
        let typed: Vec<String> = actions.collect::<Option<_>>()?;
        let among_older = step.gate.mixed_version_output.as_deref();
        let expect = among_older.filter(|_| when.older_members);
        let what = format!("{component} to pass its check ({})", step.gate.claim);
        // Some programs do not end their last line.
        let typed = typed.join("; echo; ");
        Some(expected.poll_with_description(&what, limit, &typed, expect.unwrap_or(step.expect)))
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use lurus_spec::targets::compose::Container;
    use lurus_spec::targets::compose::ServiceKind::{self, Server, Task};
    use lurus_spec::targets::hosts::Hosts;

    use super::{CheckTiming, health_check};
    use crate::backend::shell::FUNCTIONS;

    /// Whether a line of the functions succeeds, and what it prints. `ssh` answers for each host as its file in a folder says.
    fn run(line: &str, hosts: &[(&str, &str)]) -> (bool, String) {
        let folder = tempfile::tempdir().unwrap();
        for (host, answer) in hosts {
            std::fs::write(folder.path().join(host), answer).unwrap();
        }
        let double = "ssh() { [ \"$1\" != -C ] || shift; case $* in *inspect* | *' ps '* | *' list '*) cat \"$1\" 2>/dev/null ;; *load*) echo \"$1 gets $(cat)\" ;; *save*) echo \"that of $1\" ;; esac; }";
        let script = format!("{FUNCTIONS}\n{double}\n{line}");
        let output = Command::new("sh")
            .args(["-c", &script])
            .current_dir(folder.path())
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        (output.status.success(), text)
    }

    #[test]
    fn an_image_is_only_brought_to_a_host_that_has_another_or_none() {
        let hosts = [("a", "sha256:12"), ("b", "sha256:12"), ("c", "sha256:34")];
        let copied = |to: &str| run(&format!("copied app:1 a {to} 'echo noted'"), &hosts);
        assert_eq!(copied("b"), (true, String::new()));
        for other in ["c", "d"] {
            assert_eq!(
                copied(other),
                (true, format!("{other} gets that of a\nnoted\n"))
            );
        }
        assert!(!run("copied app:1 d a true", &hosts).0);
        assert_eq!(
            run("loaded app:1 12 c b 'echo noted'", &hosts),
            (true, String::new())
        );
        let loaded = run("loaded app:1 12 a c 'echo noted'", &hosts);
        assert_eq!(loaded, (true, "c gets sha256:12\nnoted\n".to_owned()));
    }

    #[test]
    fn members_are_ready_once_all_are_well() {
        let is_ready = |kinds: &[ServiceKind], second: &str| {
            let states = Container::ready_pattern(kinds);
            let members = format!("pg-1:running:healthy:0\n{second}\n");
            // The second question comes too late.
            let clock = "late=0; sleep() { late=1000; }; date() { echo $late; }";
            let line = format!("{clock}; ready '{states}' lurus-shop a pg-1 pg-2");
            run(&line, &[("a", &members)]).0
        };
        assert!(include_str!("waits.sh").contains(Container::STATES_FORMAT));
        assert!(is_ready(&[Server], "pg-2:running::0"));
        for other in ["running:starting:0", "running:unhealthy:0", "exited::0"] {
            assert!(!is_ready(&[Server], &format!("pg-2:{other}")), "{other}");
        }
        assert!(!is_ready(&[Server], "pg-20:running::0"));
        assert!(is_ready(&[Server, Task], "pg-2:exited::0"));
        assert!(!is_ready(&[Server, Task], "pg-2:exited::1"));
    }

    #[test]
    fn a_check_that_hangs_is_repeated_and_never_counts_as_silence() {
        let awaits = |words: &str| run(&format!("attempt_limit=1; awaits x {words} 2>&1"), &[]);
        let hangs_once = "[ -e seen ] || { : >seen; exec tail -f /dev/null; }; echo ok";
        assert!(awaits(&format!("600 '{hangs_once}' '1 ok'")).0);
        let (passed, output) = awaits("0 'exec tail -f /dev/null'");
        assert!(
            !passed && output.contains("no answer within 1 s"),
            "{output}"
        );
    }

    /// What a wait prints, with a clock that each pause moves by ten seconds, and a member that crashes at each look if `crashes`.
    fn wait_output(line: &str, crashes: bool) -> (bool, String) {
        let clock = "echo 0 >now; date() { cat now; }; sleep() { echo $(($(cat now) + 10)) >now; }";
        let count = if crashes { "cat now" } else { "echo 0" };
        let ssh = format!(
            "ssh() {{ case $* in *inspect*) {count} ;; *logs*) echo 'out of memory' ;; *) echo web-1:restarting::1 ;; esac; }}"
        );
        run(&format!("{clock}; {ssh}; {line} 2>&1"), &[])
    }

    #[test]
    fn a_member_that_keeps_crashing_ends_the_wait_with_its_log() {
        let (is_ready, output) = wait_output("ready running lurus-shop a web-1", true);
        let first = "waiting at most 900 s for web-1 to become ready: it is restarting\n";
        let last = "out of memory\nweb-1 keeps crashing, 30 times so far: it is restarting\n";
        assert!(
            !is_ready && output.starts_with(first) && output.ends_with(last),
            "{output}"
        );
    }

    #[test]
    fn an_instance_that_never_serves_ends_the_wait_with_its_log() {
        let serves = |asks: &str| {
            wait_output(
                &format!("serves 30 lurus-shop a web-1 'answer GET /' '{asks}'"),
                false,
            )
        };
        assert_eq!(serves("true"), (true, String::new()));
        let (is_ready, output) = serves("echo error 503; false");
        let last = "out of memory\nweb-1 did not answer GET / within 30 s: error 503\n";
        assert!(!is_ready && output.ends_with(last), "{output}");
    }

    #[test]
    fn a_check_says_in_words_what_it_waits_for() {
        let compiled = crate::fixture::minimal();
        let lines = health_check(
            &Hosts,
            &compiled.plans["hosts"],
            &"pg".parse().unwrap(),
            CheckTiming::SETTLED,
        );
        let (_, output) = wait_output(
            &format!("sleep() {{ echo 3600 >now; }}; {}", lines[1]),
            false,
        );
        let first = "waiting at most 3600 s for pg to pass its check (no member waits for a restart, and automatic failover is not paused)";
        assert_eq!(output.lines().next(), Some(first));
    }

    #[test]
    fn a_wait_shows_what_it_expected_and_what_it_got() {
        let compiled = crate::fixture::minimal();
        let expected = super::ExpectedOutput::of(&compiled.plans["hosts"]);
        let typed = "echo pg-1 [up]; echo pg-2 down";
        let line = expected.poll_with_description("pg", "20", typed, "pg-1 … [up]\npg-2 … [up]");
        let lacks = "expected: `NAME … [up]` (found 1 of 2)";
        let lines = [
            "waiting at most 20 s for pg",
            &format!("waiting at most 20 s for pg; {lacks}; got: pg-1 [up]; pg-2 down"),
            lacks,
            "got:\n  pg-1 [up]\n  pg-2 down",
            "waited 20 s in vain for pg\n",
        ];
        assert_eq!(wait_output(&line, false), (false, lines.join("\n")));
    }

    #[test]
    fn a_worker_that_has_just_started_is_watched() {
        let passes = |uptime: &str, restarts: &str| {
            let docker = format!(
                "docker() {{ case $1 in ps) echo Up {uptime} ;; *) echo running:{restarts} ;; esac; }}"
            );
            wait_output(
                &format!("{docker}; has_stayed_up 30 lurus-shop '' worker-1 20"),
                false,
            )
            .0
        };
        assert!(!passes("3 seconds", "$(cat now)"));
        assert!(passes("3 seconds", "1") && passes("2 hours", "$(cat now)"));
    }

    #[test]
    fn a_warning_of_sudo_is_no_answer() {
        assert!(
            run(
                "awaits silence 0 'echo sudo: unable to resolve host a >&2'",
                &[]
            )
            .0
        );
        assert!(!run("awaits silence 0 'echo alarm:NOSPACE'", &[]).0);
    }

    #[test]
    fn an_older_member_need_not_tell_its_lag() {
        let compiled = crate::fixture::minimal();
        let (plan, pg) = (&compiled.plans["hosts"], "pg".parse().unwrap());
        let table = "pg-1 Leader running lag unknown\npg-2 Sync Standby streaming lag unknown\npg-3 Replica streaming lag 0";
        let is_whole = |lines: Vec<String>| {
            let line = lines[0].replacen("3600", "0", 1);
            run(&line, &[("node-1", table)]).0
        };
        let upgrade = CheckTiming {
            older_members: true,
            ..CheckTiming::SETTLED
        };
        assert!(is_whole(health_check(&Hosts, plan, &pg, upgrade)));
        assert!(!is_whole(health_check(
            &Hosts,
            plan,
            &pg,
            CheckTiming::SETTLED
        )));
    }

    #[test]
    fn a_pending_restart_does_not_stop_the_restarts_that_clear_it() {
        let compiled = crate::fixture::minimal();
        let (plan, pg) = (&compiled.plans["hosts"], "pg".parse().unwrap());
        let pending = CheckTiming {
            settings_pending: true,
            ..CheckTiming::SETTLED
        };
        let [during, after] = [pending, CheckTiming::SETTLED]
            .map(|when| health_check(&Hosts, plan, &pg, when).concat());
        assert!(during.contains("Leader") && !during.contains("pending_restart"));
        assert!(after.contains("pending_restart"));
    }

    #[test]
    fn a_member_that_stays_unwell_is_left_to_the_engine() {
        assert!(run("sleep() { :; }; soon 'test -e well || ! touch well'", &[]).0);
        assert!(!run("sleep() { :; }; soon false", &[]).0);
    }

    #[test]
    fn a_monitor_that_hangs_leaves_time_for_the_next() {
        let hangs = "'kill -ALRM $timer; sleep 600'";
        assert_eq!(
            run(&format!("any_of {hangs} 'echo Old'"), &[]),
            (true, "Old\n".to_owned())
        );
        assert!(!run(&format!("any_of {hangs} false"), &[]).0);
    }

    #[test]
    fn only_a_new_alert_ends_a_rollout() {
        assert!(run("no_new_alerts 'echo Old' Old Other", &[]).0);
        assert!(run("no_new_alerts true", &[]).0);
        let (has_passed, output) = wait_output("no_new_alerts false Old", false);
        assert!(
            !has_passed && output.contains("alerts were not checked"),
            "{output}"
        );
        let new = |asks: &str| {
            run(
                &format!("sleep() {{ touch slept; }}; no_new_alerts '{asks}' Old"),
                &[],
            )
            .0
        };
        assert!(!new("echo Old; echo New"));
        assert!(new("test -e slept || echo New"));
    }
}
