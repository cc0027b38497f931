//! Compiles the description of 0.3.0 over the files that 0.3.0 generated from it.

#[path = "../files.rs"]
mod files;

use std::process::Command;

#[test]
fn a_cluster_of_0_3_keeps_its_data_and_gets_no_new_finding() {
    let folder = files::unpack("../46e084a9.tar.gz");
    files::assert_data_is_kept(folder.path(), || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_shop-0-3"));
        command.arg("--generated").arg(folder.path()).arg("gen");
        let written = command.env("NO_COLOR", "1").output().unwrap();
        let said = String::from_utf8_lossy(&written.stderr);
        assert!(!said.contains("warning["), "{said}");
        written
    });
}
