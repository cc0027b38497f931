//! Today's commands, with the description of 0.5.0 and the files that 0.5.0 wrote. `servers/offsite` restores its off-site copy.
//! `state/` has a journal with the steps of its restore.

#[path = "../commands.rs"]
mod commands;
#[path = "../files.rs"]
mod files;

#[test]
fn a_cluster_keeps_its_data_and_its_edge_and_gets_no_new_finding() {
    commands::assert_upgrade_is_safe("../23861955.tar.gz");
}

#[test]
fn an_unfinished_restore_resumes() {
    let restore = "restore shop pg --on hosts --to 2026-12-20T14:05:00Z --plan";
    let plan = commands::on_hosts(restore, 0);
    assert!(plan.contains("resuming"), "{plan}");
    assert!(plan.contains("next: overwrite the data of pg"), "{plan}");
}
