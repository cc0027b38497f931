//! Every recovery procedure is run by a test against the real programs.

use std::collections::BTreeSet;
use std::fs;

use walkdir::WalkDir;

/// The procedures without a command, each with the test that follows its steps and the text with which it does.
const BY_HAND: [(&str, &str, &str); 3] = [
    (
        "table-dropped",
        "xtask/starts/backups.rs",
        "table-dropped-{component}",
    ),
    (
        "host-lost",
        "../xtask/e2e/src/recovery.rs",
        "self.lose_host()",
    ),
    (
        "second-place",
        "rollout/team.sh",
        "-cf - --exclude=./side --exclude=./lock .",
    ),
];

/// Its steps are the provider's.
const PROVIDER: &str = "postgres/managed";

#[test]
fn a_test_runs_every_recovery_procedure() {
    let mut written = BTreeSet::new();
    for entry in WalkDir::new("../lurus-spec/src/product") {
        let path = entry.unwrap().path().display().to_string();
        if path.ends_with(".md.hbs") && !path.contains(PROVIDER) {
            let text = fs::read_to_string(path).unwrap();
            let heads = text
                .lines()
                .filter_map(|line| line.strip_prefix("## recovery "));
            let ids = heads.filter_map(|head| head.split([':', '{']).next());
            written.extend(ids.map(|id| id.trim_end_matches('-').to_owned()));
        }
    }
    // `runs ID COMMAND…` fails there unless the command runs that procedure to its end.
    let script = ["rollout/restore.sh", "rollout/offsite.sh"]
        .map(|file| fs::read_to_string(file).unwrap())
        .concat();
    let runs = script
        .lines()
        .filter_map(|line| line.trim().strip_prefix("runs ")?.split(' ').next());
    let followed = BY_HAND
        .iter()
        .filter(|(_, file, text)| fs::read_to_string(file).unwrap().contains(text));
    let tested = BTreeSet::from_iter(runs.chain(followed.map(|own| own.0)).map(str::to_owned));
    let untested = Vec::from_iter(written.difference(&tested));
    assert!(
        !written.is_empty() && untested.is_empty(),
        "add a scenario for {untested:?} to tests/rollout/restore.sh"
    );
}
