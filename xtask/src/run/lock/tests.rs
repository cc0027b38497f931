use camino::Utf8Path;

use super::*;
use crate::fixture::cluster;
use crate::observe::history::ROLLOUT;

/// Each host is a folder.
const SSH: &str = r#"
ssh() { sh -c "$(printf %s "$2" | sed "s|^sudo \(-n \)\{0,1\}||; s|/opt/lurus|$PWD/$1|g")"; }
"#;

fn with_hosts(test: impl FnOnce(&Plan, &Shell<'_>)) {
    let compiled = lurus_spec::compile(&cluster("shop")).unwrap();
    let (plan, folder) = (&compiled.plans["hosts"], tempfile::tempdir().unwrap());
    let mut shell = Shell::new(Utf8Path::from_path(folder.path()).unwrap(), plan);
    shell.prelude += SSH;
    test(plan, &shell);
}

fn planned<'a>(plan: &'a Plan, shell: &'a Shell<'a>, hosts: &[&'a str]) -> HostLock<'a> {
    let lock = HostLock::new(plan, shell, hosts.to_vec(), ROLLOUT);
    lock.with_current_histories(None).unwrap()
}

fn history(plan: &Plan, shell: &Shell<'_>, count: usize) -> History {
    History::fetch(plan, shell, &["a"], count)
        .remove(0)
        .unwrap()
}

fn results(plan: &Plan, shell: &Shell<'_>) -> Vec<String> {
    let entries = history(plan, shell, 9).0.into_iter();
    entries.map(|entry| entry.result).collect()
}

#[test]
fn a_plan_is_refused_if_another_command_ran_while_the_prompt_waited() {
    with_hosts(|plan, shell| {
        let waiting = planned(plan, shell, &["a", "b"]);
        planned(plan, shell, &["b"]).with_lock(|| Ok(())).unwrap();
        let refused = format!("{:?}", waiting.with_lock(|| Ok(())));
        assert!(refused.contains("the plan is out of date"), "{refused}");
        assert!(shell.query(&waiting.script()).is_err());
        assert!(results(plan, shell).is_empty());
        planned(plan, shell, &["a", "b"])
            .with_lock(|| Ok(()))
            .unwrap();
    });
}

#[test]
fn a_script_may_be_repeated_and_records_its_text_unchanged() {
    with_hosts(|plan, shell| {
        let changes = vec!["it's \"$(exit)\" `a`\t\\n\n%s → ü".to_owned()];
        let lock = planned(plan, shell, &["a"]).with_deployment(Deployment {
            commit: None,
            changes: changes.clone(),
        });
        assert!(shell.query(&format!("{}false", lock.script())).is_err());
        shell.query(&lock.script()).unwrap();
        assert_eq!(results(plan, shell), ["failed", "done"]);
        // Other commands do not hide the last rollout.
        let restart = HostLock::new(plan, shell, vec!["a"], "restart");
        restart.with_lock(|| Ok(())).unwrap();
        assert_eq!(history(plan, shell, 1).0[0].deployment.changes, changes);
    });
}

#[test]
fn a_lock_is_taken_again_and_released_only_by_its_holder() {
    with_hosts(|plan, shell| {
        let other = planned(plan, shell, &["a"]);
        for _ in 0..2 {
            other.acquire("ci on runner (process 1)", "today").unwrap();
        }
        let own = planned(plan, shell, &["a"]);
        let refused = format!("{:?}", own.with_lock(|| Ok(())));
        assert!(refused.contains("locked by ci on runner"), "{refused}");
        assert_eq!(results(plan, shell), ["running"]);
        own.force_release().unwrap();
        assert_eq!(results(plan, shell), ["interrupted"]);
    });
}

#[test]
fn only_a_lock_whose_process_has_ended_here_is_taken_over() {
    let ended = shell_expand(&format!("{SHELL_ACCOUNT} (process $$) since today"));
    assert!(!is_abandoned(&current_process()) && !is_abandoned(&format!("other-{ended}")));
    with_hosts(|plan, shell| {
        planned(plan, shell, &["a"])
            .acquire(&ended, "today")
            .unwrap();
        planned(plan, shell, &["a"]).with_lock(|| Ok(())).unwrap();
        assert_eq!(results(plan, shell), ["interrupted", "done"]);
    });
}
