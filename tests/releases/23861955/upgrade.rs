//! Today's commands, with the description of 0.5.0 and the files that 0.5.0 wrote. `servers/offsite` restores its off-site copy.
//! `state/` has a journal with the steps of its restore.

#[path = "../commands.rs"]
mod commands;
#[path = "../files.rs"]
mod files;
#[path = "../record.rs"]
mod record;

use lurus as compiler;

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

#[test]
fn only_the_version_differs_from_its_record() {
    let clusters = shop_0_5::clusters();
    let compiled = clusters.iter().map(|one| lurus::compile(one).unwrap());
    record::assert_no_change_is_invented("../23861955.tar.gz", &Vec::from_iter(compiled));
}
