//! The scripts behind `backup`, `restore` and `copy`, with a real server and repository. The scenarios are in `restore/`.

use std::process::Command;

fn assert_passes(scenario: &str) {
    let mut run = Command::new("bash");
    succeeds(run.args(["servers/restore/run.sh", scenario]));
}

fn succeeds(command: &mut Command) {
    let output = command.output().expect("the program is installed");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert!(output.status.success(), "{printed}");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_corrupt_page_is_reported_and_survived() {
    assert_passes("corruption");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_target_is_reached_on_any_timeline_or_refused() {
    assert_passes("targets");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_promotion_skips_the_archived_timelines_and_a_failing_archiver_is_named() {
    assert_passes("timelines");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn no_promotion_overwrites_an_archived_history() {
    // The background process of a large host sends every file that is ready.
    succeeds(
        Command::new("bash")
            .args(["servers/restore/run.sh", "placeholders"])
            .env("PROCESSES", "4"),
    );
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_standby_catches_up_from_the_archive_and_no_promotion_waits_for_it() {
    assert_passes("standby");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn tables_and_databases_are_restored_beside_the_live_ones_and_swapped() {
    assert_passes("beside");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_copy_is_complete_and_scrubbed_or_changes_nothing() {
    assert_passes("copy");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn missing_rows_are_merged_and_hard_schemas_come_back_from_one_recovery() {
    assert_passes("merge");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn missing_rows_never_get_another_parent() {
    assert_passes("families");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn the_recovered_server_answers_gives_way_and_ends_with_its_command() {
    assert_passes("past");
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn a_whole_store_is_recovered_before_it_is_switched() {
    // As on a large host, which archives in the background.
    succeeds(
        Command::new("bash")
            .args(["servers/restore/run.sh", "switch"])
            .env("PROCESSES", "4"),
    );
}

#[test]
#[ignore = "needs Docker and the images; .ci/run has them"]
fn random_schemas_come_back_in_each_way() {
    assert_passes("random");
}

#[test]
#[ignore = "needs Python; .ci/run has it"]
fn a_backup_and_a_timeline_are_chosen_in_an_archive_of_any_age() {
    succeeds(Command::new("python3").arg("servers/restore/test_history.py"));
}

#[test]
#[ignore = "needs Python; .ci/run has it"]
fn the_groups_of_citus_get_one_restore_point() {
    succeeds(Command::new("python3").arg("servers/restore/test_points.py"));
}
