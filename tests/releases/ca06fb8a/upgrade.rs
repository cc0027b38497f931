//! Today's commands, with the description of 0.6.0 and the files that 0.6.0 wrote. It wrote `state/` in a restore that failed halfway.

#[path = "../commands.rs"]
mod commands;
#[path = "../files.rs"]
mod files;
#[path = "../record.rs"]
mod record;

use lurus as compiler;

const GENERATED: &str = "../ca06fb8a.tar.gz";

#[test]
fn a_cluster_keeps_its_data_and_its_edge_and_gets_no_new_finding() {
    commands::assert_upgrade_is_safe(GENERATED);
}

#[test]
fn an_unfinished_restore_resumes_by_the_ids_of_its_steps() {
    let restore = "restore shop pg --on hosts --to 2026-12-20T14:05:00Z --plan";
    let plan = commands::on_hosts(restore, 0);
    assert!(plan.contains("resuming"), "{plan}");
    assert!(plan.contains("next: overwrite the data of pg"), "{plan}");
}

#[test]
fn only_the_version_differs_from_its_record() {
    let clusters = shop_0_6::clusters();
    let compiled = clusters.iter().map(|one| lurus::compile(one).unwrap());
    record::assert_no_change_is_invented(GENERATED, &Vec::from_iter(compiled));
}
