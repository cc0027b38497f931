//! The scripts behind `backup`, `restore` and `copy`, with a real server and repository. The scenarios are in `restore/`.

use std::process::Command;

fn passes(scenario: &str) {
    let mut run = Command::new("bash");
    run.args(["servers/restore/run.sh", scenario]);
    let output = run.output().expect("bash is installed");
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said);
    assert!(output.status.success(), "{said}");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_corrupt_page_is_reported_and_survived() {
    passes("corruption");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_target_is_reached_on_any_timeline_or_refused() {
    passes("targets");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn tables_and_databases_are_restored_beside_the_live_ones_and_swapped() {
    passes("beside");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_copy_is_complete_and_scrubbed_or_changes_nothing() {
    passes("copy");
}
