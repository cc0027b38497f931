//! The check of a component, as the runbook has it, in lines that wait until it succeeds.
//!
//! In: a plan and a component. Out: calls of `awaits`, a function of `shown.sh`.

use lurus_spec::literal::Name;
use lurus_spec::plan::{Act, Index, Plan, ProcedureKind};
use lurus_spec::targets::Target;

use crate::shown::Shown;

/// How long a component may take until it is whole, in seconds. A new copy of a large database takes long.
const WHOLE: [&str; 2] = ["300", "3600"];

/// The lines that succeed once a component is whole. Steps without an expected output are for people.
pub(in crate::commands) fn checks(
    target: &dyn Target,
    plan: &Plan,
    component: &Name,
) -> Vec<String> {
    lines(target, plan, component, str::to_owned)
}

/// The same while some members run an older release, which may not tell the number at the end of its row in a table.
pub(super) fn among_older(target: &dyn Target, plan: &Plan, component: &Name) -> Vec<String> {
    lines(target, plan, component, |expect| {
        format!("{expect}\n").replace(" 0 |\n", " … |\n")
    })
}

fn lines(
    target: &dyn Target,
    plan: &Plan,
    component: &Name,
    expected: fn(&str) -> String,
) -> Vec<String> {
    let index = Index::of(plan);
    let shown = Shown::of(plan);
    let mut own = plan.workloads.iter();
    let has_data = own.any(|group| &group.component == component && !group.volumes.is_empty());
    let longest = WHOLE[usize::from(has_data)];
    let procedures = plan.operations.get(component).into_iter().flatten();
    let checks = procedures.filter(|procedure| procedure.kind == ProcedureKind::Check);
    let steps = checks.flat_map(|check| check.steps.iter().map(move |step| (check, step)));
    let lines = steps.filter_map(|(check, step)| {
        let expect = step.expect.as_ref()?;
        let acts = step.acts.iter().map(|(name, act)| match act {
            Act::Run(_) | Act::OnHost(_) => target.command(plan, index.placed(name)?, act),
            Act::Logs
            | Act::Stop
            | Act::Start
            | Act::Restart
            | Act::Repeat
            | Act::LastRun
            | Act::Pause
            | Act::Resume
            | Act::GiveUp
            | Act::Erase
            | Act::Forget
            | Act::Instead(_)
            | Act::Visit(_) => None,
        });
        // Some programs do not end their last line.
        let typed: Vec<String> = acts.collect::<Option<_>>()?;
        // "List the members" says less than the title does, and "Check that no member waits for a restart" more.
        let says = step.says.to_string();
        let sentence = says.split(['.', ':']).next().unwrap_or_default();
        let claim = sentence.strip_prefix("Check that ").map(str::to_owned);
        let claim = claim.unwrap_or_else(|| check.title.to_string());
        let what = format!("{component} to pass its check ({claim})");
        Some(shown.awaits(&what, longest, &typed.join("; echo; "), &expected(expect)))
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use lurus_spec::targets::hosts::Hosts;

    /// Whether a line of the functions succeeds, and what it prints. `ssh` answers for each host as its file in a folder says.
    fn run(line: &str, hosts: &[(&str, &str)]) -> (bool, String) {
        let folder = tempfile::tempdir().unwrap();
        for (host, answer) in hosts {
            std::fs::write(folder.path().join(host), answer).unwrap();
        }
        let double = "ssh() { [ \"$1\" != -C ] || shift; case $* in *inspect* | *' ps '* | *' list') cat \"$1\" 2>/dev/null ;; *load*) echo \"$1 gets $(cat)\" ;; *save*) echo \"that of $1\" ;; esac; }";
        let script = format!("{}\n{double}\n{line}", include_str!("shown.sh"));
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
        let copied = |to: &str| run(&format!("copied app:1 a {to}"), &hosts);
        assert_eq!(copied("b"), (true, String::new()));
        for other in ["c", "d"] {
            assert_eq!(copied(other), (true, format!("{other} gets that of a\n")));
        }
        assert!(!run("copied app:1 d a", &hosts).0);
        assert_eq!(run("loaded app:1 12 c b", &hosts), (true, String::new()));
        let loaded = run("loaded app:1 12 a c", &hosts);
        assert_eq!(loaded, (true, "c gets sha256:12\n".to_owned()));
    }

    #[test]
    fn members_are_ready_once_all_are_well() {
        let is_ready = |states: &str, second: &str| {
            let members = format!("pg-1:running:healthy:0\n{second}\n");
            // The second question comes too late.
            let clock = "late=0; sleep() { late=1000; }; date() { echo $late; }";
            let line = format!("{clock}; ready '{states}' lurus-shop a pg-1 pg-2");
            run(&line, &[("a", &members)]).0
        };
        assert!(is_ready("running", "pg-2:running::0"));
        for other in ["running:starting:0", "running:unhealthy:0", "exited::0"] {
            assert!(!is_ready("running", &format!("pg-2:{other}")), "{other}");
        }
        assert!(!is_ready("running", "pg-20:running::0"));
        assert!(is_ready("running|exited", "pg-2:exited::0"));
        assert!(!is_ready("running|exited", "pg-2:exited::1"));
    }

    /// What a wait prints, with a clock that each pause moves by ten seconds, and a member that crashes at each look if `crashes`.
    fn waited(line: &str, crashes: bool) -> (bool, String) {
        let clock = "echo 0 >now; date() { cat now; }; sleep() { echo $(($(cat now) + 10)) >now; }";
        let count = if crashes { "cat now" } else { "echo 0" };
        let ssh = format!(
            "ssh() {{ case $* in *inspect*) {count} ;; *logs*) echo 'out of memory' ;; *) echo web-1:restarting::1 ;; esac; }}"
        );
        run(&format!("{clock}; {ssh}; {line} 2>&1"), &[])
    }

    #[test]
    fn a_member_that_keeps_crashing_ends_the_wait_with_its_log() {
        let (is_ready, said) = waited("ready running lurus-shop a web-1", true);
        let first = "waiting at most 900 s for web-1 to become ready: it is restarting\n";
        let last = "out of memory\nweb-1 keeps crashing, 40 times so far: it is restarting\n";
        assert!(
            !is_ready && said.starts_with(first) && said.ends_with(last),
            "{said}"
        );
    }

    #[test]
    fn an_instance_that_never_serves_ends_the_wait_with_its_log() {
        let serves = |asks: &str| {
            waited(
                &format!("serves 30 lurus-shop a web-1 'answer GET /' '{asks}'"),
                false,
            )
        };
        assert_eq!(serves("true"), (true, String::new()));
        let (is_ready, said) = serves("echo error 503; false");
        let last = "out of memory\nweb-1 did not answer GET / within 30 s: error 503\n";
        assert!(!is_ready && said.ends_with(last), "{said}");
    }

    #[test]
    fn a_check_says_in_words_what_it_waits_for() {
        let compiled = lurus_spec::compile(&released::clusters()[0]).unwrap();
        let lines = super::checks(&Hosts, &compiled.plans["hosts"], &"pg".parse().unwrap());
        let (_, said) = waited(&lines[1], false);
        let first = "waiting at most 3600 s for pg to pass its check (no member waits for a restart and that automatic failover is not paused)";
        assert_eq!(said.lines().next(), Some(first));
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
        let compiled = lurus_spec::compile(&released::clusters()[0]).unwrap();
        let (plan, pg) = (&compiled.plans["hosts"], "pg".parse().unwrap());
        let table = "| pg-1 | a | Leader | running | 1 | |\n| pg-2 | a | Sync Standby | streaming | 1 | unknown |\n| pg-3 | a | Replica | streaming | 1 | 0 |";
        let is_whole = |lines: Vec<String>| {
            let line = lines[0].replacen("3600", "0", 1);
            run(&line, &[("node-1", table)]).0
        };
        assert!(is_whole(super::among_older(&Hosts, plan, &pg)));
        assert!(!is_whole(super::checks(&Hosts, plan, &pg)));
    }

    #[test]
    fn a_member_that_stays_unwell_is_left_to_the_engine() {
        assert!(run("sleep() { :; }; soon 'test -e well || ! touch well'", &[]).0);
        assert!(!run("sleep() { :; }; soon false", &[]).0);
    }

    #[test]
    fn only_a_new_alert_ends_a_rollout() {
        assert!(run("calm 'echo Old' Old Other", &[]).0);
        assert!(run("calm true", &[]).0);
        assert!(run("calm false Old", &[]).0);
        assert!(!run("calm 'echo Old; echo New' Old", &[]).0);
    }
}
