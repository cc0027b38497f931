//! Compiles the description of 0.3.0 over the files that 0.3.0 generated from it.

#[path = "../files.rs"]
mod files;
#[path = "../record.rs"]
mod record;

use lurus as compiler;

use std::process::Command;

#[test]
fn a_cluster_of_0_3_keeps_its_data_and_its_edge_and_gets_no_new_finding() {
    let folder = files::unpack("../46e084a9.tar.gz");
    let edge = || {
        let text =
            fs_err::read_to_string(folder.path().join("shop/hosts/node-1/docker-compose.yml"))
                .unwrap();
        let file: serde_json::Value = serde_yaml::from_str(&text).unwrap();
        file["services"].get("edge-1").cloned().unwrap()
    };
    let before = edge();
    files::assert_data_is_kept(folder.path(), || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_shop-0-3"));
        command.arg("--generated").arg(folder.path()).arg("gen");
        let written = command.env("NO_COLOR", "1").output().unwrap();
        let said = String::from_utf8_lossy(&written.stderr);
        assert!(!said.contains("warning["), "{said}");
        written
    });
    assert_eq!(edge(), before, "a new container would refuse requests");
}

#[test]
fn only_the_version_differs_from_its_record() {
    let clusters = shop_0_3::clusters();
    let compiled = clusters.iter().map(|one| lurus::compile(one).unwrap());
    record::assert_no_change_is_invented("../46e084a9.tar.gz", &Vec::from_iter(compiled));
}
