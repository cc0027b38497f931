//! The journals and the history that a release left on hosts, in `COMMIT/state/`. Each journal is of a restore that failed halfway.

use fs_err as fs;

use crate::descriptions::{Release, V0_4, V0_5, V0_6};
use crate::repository::Repository;

const RESTORE: &str = "restore shop pg --on hosts --to 2026-12-20T14:05:00Z";

/// Runs a command against hosts that have the state of a release.
#[track_caller]
fn on_hosts(release: Release, line: &str, code: i32) -> String {
    let repository = Repository::empty(release);
    for host in ["node-1", "node-2", "node-3"] {
        let state = repository.host(host).join("shop.state");
        fs::create_dir_all(&state).unwrap();
        for file in fs::read_dir(format!("releases/{}/state", release.commit)).unwrap() {
            let file = file.unwrap();
            fs::copy(file.path(), state.join(file.file_name())).unwrap();
        }
    }
    repository.run(&format!("xtask {line}"), code)
}

#[test]
fn an_unfinished_restore_of_0_4_keeps_other_procedures_out_and_resumes() {
    let refusal = on_hosts(V0_4, "backup shop --plan", 1);
    assert!(refusal.contains(RESTORE), "{refusal}");
    let plan = on_hosts(V0_4, &format!("{RESTORE} --plan"), 0);
    for text in ["resuming", "(2 of ", "to: 2026-12-20 14:05:00 UTC"] {
        assert!(plan.contains(text), "no `{text}` in {plan}");
    }
}

/// 0.5.0 knows a step by its title, and 0.6.0 by its ID.
#[test]
fn an_unfinished_restore_resumes_at_its_step() {
    for release in [V0_5, V0_6] {
        let plan = on_hosts(release, &format!("{RESTORE} --plan"), 0);
        assert!(plan.contains("resuming"), "{plan}");
        assert!(plan.contains("next: overwrite the data of pg"), "{plan}");
    }
}

#[test]
fn the_history_has_every_field_that_it_had() {
    let parse = |text: &str| -> Vec<serde_json::Value> {
        let lines = text.lines().filter(|line| line.starts_with('{'));
        lines.map(|line| line.parse().unwrap()).collect()
    };
    let released = parse(include_str!("87ff35ca/state/history.jsonl"));
    let today = parse(&on_hosts(V0_4, "history shop --message-format json", 0));
    assert_eq!((released.len(), today.len()), (2, 2));
    for (released, today) in released.iter().zip(&today) {
        for (field, value) in released.as_object().unwrap() {
            assert_eq!(today[field], *value, "{field}");
        }
    }
}
