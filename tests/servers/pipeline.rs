//! The template's workflows with their linters, and digests and built images with a real registry.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use crate::compiled::{compiled, read};
use crate::compiler::pulls::built_as;
use crate::doubles::folder;

#[track_caller]
fn succeeds(command: &mut Command) {
    let output = command.output().expect("the program is installed");
    let printed = [output.stdout, output.stderr].concat();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&printed)
    );
}

#[test]
#[ignore = "needs actionlint, shellcheck and check-jsonschema; .ci/run has them"]
fn the_workflows_pass_their_linters() {
    let gitlab = include_str!("../../xtask/lurus/template/gitlab.yml");
    // The validator reads one document at a time.
    let (inputs, jobs) = gitlab.split_once("\n---\n").expect("two documents");
    let documents = folder(&[("inputs.yml", inputs), ("jobs.yml", jobs)]);
    // actionlint 1.7.12 is older than GitHub's `queue`, which the schema has.
    let script = "actionlint -ignore 'unexpected key \"queue\"' github*.yml
        check-jsonschema --builtin-schema vendor.github-workflows github*.yml
        shellcheck ci/*.sh
        check-jsonschema --builtin-schema vendor.renovate renovate.json
        check-jsonschema --builtin-schema vendor.gitlab-ci \"$0\"/*.yml";
    let mut shell = Command::new("sh");
    shell.args(["-ec", script]).arg(documents.path());
    succeeds(shell.current_dir("../xtask/lurus/template"));
}

#[test]
#[ignore = "needs Docker, docker-buildx and docker-registry; .ci/run has them"]
fn digests_are_pinned_and_no_stranger_supplies_a_built_image() {
    let free = TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr());
    let registry = free.expect("a free port").to_string();
    let folder = folder(&[("scenario.sh", include_str!("pipeline/scenario.sh"))]);
    let root = folder.path().display();
    for (host, repository) in [("default", "ghcr.io/lurus"), ("team", &registry)] {
        let compiled = compiled(&built_as(&format!("{repository}/patroni"), Some(&registry)));
        fs::create_dir(format!("{root}/{host}")).expect("a folder");
        for name in ["rollout.sh", "docker-compose.yml"] {
            let text = read(&compiled, &format!("test/hosts/node-1/{name}"));
            let text = text.replace("/opt/", &format!("{root}/opt/"));
            fs::write(format!("{root}/{host}/{name}"), text).expect("a file");
        }
    }
    let mut shell = Command::new("bash");
    shell.arg("scenario.sh").env("REGISTRY", &registry);
    shell.env("COMMANDS", env!("CARGO_BIN_EXE_commands"));
    succeeds(shell.current_dir(&folder));
}
