//! A repository's default for `--on`. Scripts that fail take the place of ssh, Docker and kubectl.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use crate::place::Fixture;

/// What a command prints to standard error in a repository with these settings.
fn stderr_of(settings: &str, command_line: &str) -> String {
    let fixture = Fixture::with_parts("clickhouse small");
    fixture.write("../spec/lib.rs", "");
    fixture.write(
        "../Cargo.toml",
        &format!("[package.metadata.lurus]\n{settings}"),
    );
    for tool in ["../tools/ssh", "../tools/docker", "../tools/kubectl"] {
        fixture.write(tool, "#!/bin/sh\nexit 1\n");
        fs::set_permissions(fixture.path(tool), Permissions::from_mode(0o755)).unwrap();
    }
    let path = format!(
        "{}:{}",
        fixture.path("../tools").display(),
        std::env::var("PATH").unwrap()
    );
    let output = fixture
        .command(command_line)
        .env("PATH", path)
        .env("CARGO_MANIFEST_DIR", fixture.root.path())
        .output()
        .unwrap();
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn all_commands_follow_it_and_go_to_the_hosts_without_it() {
    let hosts = "default-target = 'hosts'";
    for (settings, command_line, target) in [
        ("", "status small", "small on hosts"),
        ("", "secrets rotate small", "small on hosts"),
        ("", "logs small nothing", "small on hosts"),
        (hosts, "status small", "small on hosts"),
        (hosts, "secrets rotate small", "small on hosts"),
        (hosts, "status small --on local", "small on local"),
        ("default-target = 'k3s'", "logs small nothing", "k3s"),
    ] {
        let output = stderr_of(settings, command_line);
        assert!(
            output.contains(target),
            "{settings}: {command_line}: {output}"
        );
    }
}

#[test]
fn a_wrong_setting_stops_the_command() {
    for (settings, why) in [
        ("default_target = 'hosts'", "Lurus has no such setting"),
        ("default-target = 'host'", "there is no such target"),
        ("default-target = 'local'", "`local` cannot be the default"),
    ] {
        let output = stderr_of(settings, "status small");
        assert!(
            output.contains(&format!("Cargo.toml: line 2: {why}")),
            "{output}"
        );
        assert!(!output.contains("target: small"), "{output}");
    }
}
