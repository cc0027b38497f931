//! What a pull request folds, as git reads the generated attributes.

use std::fs;
use std::process::Command;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};

/// Repositories of earlier releases fold by the name of a file.
const EARLIER: &str = "*.sh linguist-generated gitlab-generated\n";

#[test]
fn copies_and_programs_are_folded_but_no_file_of_the_user() {
    let mut cluster = shop::clusters().remove(0);
    cluster.survives.clear();
    let service = |name: &'static str| {
        Service::new(name, ImageRef::new("web"))
            .on([HostRef::new("node-1")])
            .memory("64MiB")
            .file("/app/lib/start.sh", "true\n")
    };
    cluster.add(service("pg-tool"));
    let mock = cluster.add(service("mock"));
    cluster.omit(&mock, "hosts");
    let compiled = compiled(&cluster);

    let root = tempfile::tempdir().unwrap();
    fs::create_dir(root.path().join("shop")).unwrap();
    fs::write(root.path().join(".gitattributes"), EARLIER).unwrap();
    let generated = "shop/.gitattributes";
    fs::write(root.path().join(generated), read(&compiled, generated)).unwrap();
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        let output = git.args(arguments).current_dir(&root).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    git(&["init"]);

    let mut problems = Vec::new();
    for (part, is_folded) in [
        ("/book/layout.md", true),
        ("/local/docker-compose.distributed.yml", true),
        ("/node-1/rollout.sh", true),
        ("/node-1/lib/", true),
        ("/hold.lua", true),
        ("/hosts/promtool.", true),
        ("/.gitattributes", false),
        ("/settings.txt", false),
        ("/guarantees.txt", false),
        ("/node-1/docker-compose.yml", false),
        ("/patroni.yml", false),
        ("/prometheus-rules/pg.yml", false),
        ("/node-1/config/pg-tool-1/lib/start.sh", false),
        ("/local/config/mock-1/lib/start.sh", false),
    ] {
        let mut paths = compiled.tree.iter().map(|(path, _)| path.as_str());
        let attributes = paths
            .find(|path| path.contains(part))
            .map(|path| git(&["check-attr", "--all", path]));
        let state = if is_folded { ": set" } else { ": unset" };
        if attributes.as_ref().map(|all| all.matches(state).count()) != Some(2) {
            problems.push((part, attributes));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}
