//! Unusual names and values of variables reach a program unchanged.

use std::fs;
use std::process::Command;

use lurus_spec::model::ImagePin;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_1, ready_for_backups};

const VARIABLES: [(&str, &str); 8] = [
    ("no_proxy", "lower case"),
    ("NO_PROXY", "upper case"),
    ("Logging__Level", "mixed"),
    ("node.store-type", "dotted"),
    ("on", "no"),
    ("TWO_LINES", "first\nsecond"),
    ("INDENTED", "  a: 'b' \n\t\"$C\" ${D:-e} \\n # f\n\n"),
    ("BLANK", "\n"),
];

fn cluster() -> Cluster {
    let mut cluster =
        ready_for_backups([ImagePin::new(name!("busybox"), image!("busybox:1.37.0"))]);
    let web = Service::new("web", ImageRef::new("busybox"))
        .on([NODE_1])
        .user(1000);
    let web = cluster.add(
        VARIABLES
            .iter()
            .fold(web, |web, (name, value)| web.env(*name, *value)),
    );
    cluster.connection_files(&web);
    cluster
}

#[track_caller]
fn assert_environment(command: &mut Command, is_expected: fn(&str) -> bool) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let printed = String::from_utf8(output.stdout).unwrap();
    for (name, value) in VARIABLES.iter().filter(|(name, _)| is_expected(name)) {
        let expected = format!("{name}={value}");
        assert!(
            printed.split('\0').any(|it| it == expected),
            "{name} in {printed:?}"
        );
    }
}

#[test]
#[ignore = "needs Docker with Compose; .ci/run has them"]
fn compose_passes_them_to_the_container() {
    // This machine's Docker may have no journal.
    let compiled = compiled(&cluster().journal("0B"));
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("docker-compose.yml");
    fs::write(
        &file,
        read(&compiled, "test/hosts/node-1/docker-compose.yml"),
    )
    .unwrap();
    let project = format!("lurus-variables-{}", std::process::id());
    let mut compose = Command::new("docker");
    compose.args(["compose", "-p", &project, "-f"]).arg(file);
    compose.args(["run", "--rm", "-T", "web-1", "cat", "/proc/self/environ"]);
    assert_environment(&mut compose, |_| true);
}

#[test]
fn connection_files_have_them() {
    let compiled = compiled(&cluster());
    let file = read(&compiled, "test/hosts/node-1/connections/web.env");
    let mut shell = Command::new("sh");
    shell.env_clear().args(["-eac", &format!("{file}env -0")]);
    assert_environment(&mut shell, |name| !name.contains('.'));

    let file = read(&compiled, "test/hosts/node-1/connections/web.yml");
    let yaml: serde_json::Value = serde_yaml::from_str(file).unwrap();
    let settings = yaml["settings"].as_object().unwrap();
    for (name, value) in VARIABLES {
        assert!(settings.values().any(|it| it == value), "{name} in {file}");
    }
}
