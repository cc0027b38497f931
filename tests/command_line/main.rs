//! The commands as a person meets them: what they print, write and end with.

mod base;
mod changed_defaults;
mod conventions;
mod daily;
mod danger;
mod default_target;
mod laptop;
mod local_secrets;
mod place;
mod procedures;
mod release;
mod safeguards;
mod sealed;
mod secrets;
mod set_image;
mod status;
mod writing;

use std::process::{Command, Stdio};

use crate::place::{CONFIG, CommandOutput, Fixture};
use crate::secrets::STORE;

#[test]
fn wrong_use_ends_with_2() {
    let fixture = Fixture::empty();
    fixture.run("", 2);
    fixture.run("gne", 2);
    fixture.run("gen --reason", 2);
    for command in [
        "gen minmal",
        "diff minmal",
        "check minmal",
        "verify minmal",
        "secrets minmal",
        "secrets list minmal",
        "graph minmal",
        "up minmal",
        "down minmal",
        "status minmal",
        "e2e minmal",
    ] {
        fixture
            .run(command, 2)
            .assert_prints("there is no cluster `minmal`; did you mean `minimal`?");
    }
    assert!(!fixture.dir().exists());
}

#[test]
fn a_closed_pipe_is_no_failure() {
    let fixture = Fixture::empty();
    let mut child = fixture
        .command("options --format markdown")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    drop(child.stdout.take());
    let output = child.wait_with_output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    assert_eq!(output.status.code(), Some(0));
}

#[test]
fn colours_are_for_terminals() {
    let fixture = Fixture::with_parts("clickhouse");
    fixture.run("gen", 0).assert_not_printed("\u{1b}[");
    let mut forced = fixture.command("gen");
    forced.env("CLICOLOR_FORCE", "1").env_remove("NO_COLOR");
    CommandOutput::of(&mut forced, 0).assert_prints("\u{1b}[");
    forced.env("NO_COLOR", "1").env_remove("CLICOLOR_FORCE");
    CommandOutput::of(&mut forced, 0).assert_not_printed("\u{1b}[");
}

#[test]
fn a_good_description_has_no_finding() {
    let fixture = Fixture::empty();
    fixture.run("check", 0);
    let end = fixture.run("check --message-format json", 0);
    for line in end.stdout.lines() {
        let message: serde_json::Value = serde_json::from_str(line).unwrap();
        assert_eq!(message["reason"], "compiler-message");
        assert_eq!(message["message"]["level"], "warning");
    }
}

#[test]
fn warnings_fail_on_request_unless_they_are_accepted() {
    let fixture = Fixture::empty();
    let run = |how, command_line, code| {
        CommandOutput::of(fixture.command(command_line).env("OPEN", how), code)
    };
    run("plain", "check", 0).assert_prints("L0114");
    run("plain", "check --deny-warnings", 1).assert_prints("--deny-warnings refuses 1 warning");
    run("plain", "check --deny-warnings --message-format json", 1).assert_prints("L0114");
    run("accepted", "check --deny-warnings --accepted", 0).assert_prints("a public demo");
}

#[test]
fn rules_are_explained() {
    let fixture = Fixture::empty();
    let list = fixture.run("explain", 0).stdout;
    let codes: Vec<&str> = list
        .lines()
        .filter_map(|line| line.split(' ').next())
        .collect();
    assert!(codes.len() > 10 && codes.is_sorted(), "{codes:?}");
    for code in &codes {
        let small = code.to_lowercase();
        fixture
            .run(&format!("explain {small}"), 0)
            .assert_prints(code)
            .assert_prints("source");
    }
    fixture
        .run("explain L0O01", 2)
        .assert_prints("there is no rule `L0O01`; did you mean L0");
    fixture
        .run("explain quorum", 2)
        .assert_prints("`cargo xtask explain` lists every rule");
}

#[test]
fn generated_files_are_explained() {
    let fixture = Fixture::with_parts("nats local");
    // From where one stands, from the generated directory, and by its full name.
    for path in [
        format!("generated/{CONFIG}"),
        CONFIG.to_owned(),
        fixture.path(CONFIG).display().to_string(),
    ] {
        CommandOutput::of(fixture.command("explain").arg(path), 0)
            .assert_prints("nats-1 on node-1")
            .assert_prints("comes from component nats (nats), tests/command_line/program.rs:")
            .assert_not_printed("nats-2");
    }
    let compose = "minimal/local/docker-compose.nats-cluster.yml";
    let text = fixture.read(compose);
    let line = text.lines().position(|line| line == "  nats-2:").unwrap() + 2;
    fixture
        .run(&format!("explain {compose}:{line}"), 0)
        .assert_prints("nats-2 on node-2")
        .assert_not_printed("nats-1 on");
    fixture
        .run(&format!("explain {compose}:0"), 2)
        .assert_prints("counted from 1");
    fixture
        .run(&format!("explain {compose}:99999"), 2)
        .assert_prints("there is no line");
    fixture
        .run("explain minimal/local/docker-compose.nats-clster.yml", 2)
        .assert_prints("did you mean minimal/local/docker-compose.nats-cluster.yml?");
    fixture
        .run("explain ../spec/lib.rs", 2)
        .assert_prints("is not a file that `gen` writes");
}

#[test]
fn the_manual_has_every_option() {
    let fixture = Fixture::empty();
    let list = fixture.run("options", 0).stdout;
    for built_in in lurus_spec::product::BUILT_IN {
        assert!(list.contains(built_in.manual.kind));
        let page = fixture.run(&format!("options {}", built_in.manual.kind), 0);
        for option in built_in.manual.options {
            // What `new` is given is no call of its own.
            let call = format!("\n.{}(", option.name);
            let part = format!("\n{}\n", option.name);
            assert_eq!(
                page.stdout.matches(&call).count() + page.stdout.matches(&part).count(),
                1,
                "{} of {}",
                option.name,
                built_in.manual.kind
            );
        }
        page.assert_prints("\n.on(");
    }
    fixture
        .run("options natz", 2)
        .assert_prints("did you mean `nats`?");
    let document = fixture.run("options nats --format markdown", 0);
    document.assert_prints("\n| `.client_port(4222)` | 4222 | a new container | ");
}

#[test]
fn the_picture_has_every_workload() {
    let picture = Fixture::empty_with("nats local")
        .run("graph minimal", 0)
        .stdout;
    assert!(picture.starts_with("flowchart LR\n"));
    for line in [
        "w_nats[\"nats<br/>3 members\"]",
        "w_nats_streams -->|\"client\"| w_nats",
    ] {
        assert!(picture.contains(line), "{picture}");
    }
    let image = Fixture::empty_with("nats local")
        .run("graph minimal --svg", 0)
        .stdout;
    assert!(image.contains(">nats-1<") && image.ends_with("</svg>\n"));
}

#[test]
fn a_cluster_is_not_started_stale_or_without_an_engine() {
    let fixture = Fixture::empty_with("nats local");
    fixture
        .run("up minimal", 1)
        .assert_prints("run `cargo xtask diff`");
    fixture
        .run("down minimal", 1)
        .assert_prints("run `cargo xtask gen`");
    fixture.run("gen", 0);
    // A comparison that could not be made ends with 2.
    for (command, code) in [("up", 1), ("down", 1), ("status --on local", 2), ("e2e", 1)] {
        let mut without = fixture.command(&format!("{command} minimal"));
        CommandOutput::of(without.env("PATH", fixture.root.path()), code)
            .assert_prints("there is no `docker` on the PATH: install");
    }
    assert!(!fixture.path(STORE).exists());
}

#[test]
fn e2e_skips_a_cluster_without_local_unless_it_is_named() {
    let fixture = Fixture::empty_with("clickhouse small");
    let run = |line: &str, code| {
        let mut command = fixture.command(line);
        CommandOutput::of(
            command.env("LARGE", "").env("PATH", fixture.root.path()),
            code,
        )
    };
    run("gen", 0);
    run("e2e", 1)
        .assert_prints("skipped: minimal is not described for local")
        .assert_prints("there is no `docker` on the PATH");
    run("e2e minimal", 2).assert_prints("remove its `.without_target(\"local\")`");
}

/// For minutes, a program was built for it when the first certificate came.
#[test]
fn a_provided_certificate_is_checked_without_cargo() {
    let fixture = Fixture::empty();
    // Unlike the small clusters, the sample ones have certificates, whose files are looked at.
    for file in ["tls.crt", "tls.key"] {
        fixture.write(
            &format!("minimal/provided/lurus-cn/{file}"),
            "a certificate",
        );
    }
    let mut secrets = Command::new(env!("CARGO_BIN_EXE_sample"));
    secrets.arg("--generated").arg(fixture.dir());
    secrets.args(["secrets", "minimal"]).env("CARGO", "false");
    CommandOutput::of(&mut secrets, 1).assert_prints("tls.crt is not a complete PEM file");
}

#[test]
fn every_command_has_a_help_with_an_example() {
    let fixture = Fixture::empty();
    let help = fixture.run("--help", 0).stdout;
    let commands: Vec<&str> = help
        .split("\n\n")
        .filter(|group| group.starts_with("Commands to "))
        .flat_map(|group| group.lines().skip(1))
        .filter_map(|line| line.split_whitespace().next())
        .collect();
    assert!(commands.len() >= 33, "{commands:?}");
    for command in commands {
        let text = format!("  cargo xtask {command}");
        fixture
            .run(&format!("{command} --help"), 0)
            .assert_prints("Example")
            .assert_prints(&text);
    }
}
