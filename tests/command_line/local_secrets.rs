//! `local/secrets.sh` and `secrets --on local` accept each other's files.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;

use crate::place::{CommandOutput, Fixture};

const STORE: &str = "keys/local/secrets/.env";
const OFFSET: &str = "LOCAL_PORT_OFFSET";
const SECRETS: &str = "secrets keys --on local";

/// The generated files, and a double of Docker that has no volumes.
fn generated_fixture() -> Fixture {
    let fixture = Fixture::empty();
    xtask(&fixture, "gen", 0);
    fixture.write("../docker", "#!/bin/sh\n");
    fs::set_permissions(fixture.path("../docker"), fs::Permissions::from_mode(0o755)).unwrap();
    fixture
}

#[track_caller]
fn xtask(fixture: &Fixture, command_line: &str, code: i32) -> CommandOutput {
    CommandOutput::of(fixture.command(command_line).env("KEYS", "1"), code)
}

#[track_caller]
fn script(fixture: &Fixture, code: i32) -> CommandOutput {
    let (own, path) = (
        fixture.root.path().display(),
        std::env::var("PATH").unwrap(),
    );
    let mut shell = Command::new("sh");
    shell.arg(fixture.path("keys/local/secrets.sh"));
    CommandOutput::of(shell.env("PATH", format!("{own}:{path}")), code)
}

/// Replaces the line of a secret in the store, or deletes it.
fn set_secret(fixture: &Fixture, name: &str, value: Option<&str>) {
    let (text, begin) = (fixture.read(STORE), format!("{name}="));
    let others = text
        .split_inclusive('\n')
        .filter(|line| !line.starts_with(&begin));
    let own = value.map(|value| format!("{begin}{value}\n"));
    fixture.write(STORE, &others.chain(own.as_deref()).collect::<String>());
}

/// The mode and the text of each file, except the command's cache.
fn files(fixture: &Fixture) -> BTreeMap<PathBuf, (u32, String)> {
    let entries = walkdir::WalkDir::new(fixture.dir()).into_iter();
    let paths = entries.map(|entry| entry.unwrap().into_path());
    paths
        .filter(|path| path.is_file() && !path.ends_with("examined.txt"))
        .map(|path| {
            let name = path.to_str().unwrap();
            let file = (fixture.mode(name), fixture.read(name));
            (path, file)
        })
        .collect()
}

#[track_caller]
fn assert_changes_nothing(fixture: &Fixture, run: impl FnOnce() -> CommandOutput) {
    let before = files(fixture);
    run();
    let after = files(fixture);
    for path in before.keys().chain(after.keys()) {
        assert_eq!(before.get(path), after.get(path), "{}", path.display());
    }
}

#[test]
fn the_command_keeps_what_the_script_has_created() {
    let fixture = generated_fixture();
    script(&fixture, 1).assert_prints("PG_APP_PASSWORD: ");
    for value in [
        "ordinary",
        "$HOME `id`#1 密码%s",
        "it's \"$x\"\\n",
        "ends\\",
    ] {
        set_secret(&fixture, "PG_APP_PASSWORD", Some(value));
        script(&fixture, 0)
            .assert_prints("0 created")
            .assert_not_printed(value);
        assert_eq!(fixture.mode("keys/local/provided"), 0o700);
        assert_eq!(fixture.mode(STORE), 0o600);
        assert_changes_nothing(&fixture, || {
            xtask(&fixture, SECRETS, 0).assert_not_printed("warning")
        });
    }
    assert!(!fixture.path("keys/.env").exists());
}

#[test]
fn the_script_keeps_what_the_command_has_created() {
    let fixture = generated_fixture();
    xtask(&fixture, SECRETS, 1);
    set_secret(&fixture, "PG_APP_PASSWORD", Some("a token"));
    xtask(&fixture, SECRETS, 0);
    assert_changes_nothing(&fixture, || script(&fixture, 0));
}

#[test]
fn the_script_never_replaces_a_password_that_data_may_need() {
    let fixture = generated_fixture();
    script(&fixture, 1);
    set_secret(&fixture, "DATA_KEY", None);
    assert_changes_nothing(&fixture, || {
        script(&fixture, 1).assert_prints("DATA_KEY was changed")
    });
    fs::remove_file(fixture.path(STORE)).unwrap();
    assert_changes_nothing(&fixture, || {
        script(&fixture, 1).assert_prints(".env is missing")
    });
    fs::remove_file(fixture.path("keys/local/.env")).unwrap();
    for (docker, why) in [("echo volume", "has data"), ("exit 1", "start Docker")] {
        fixture.write("../docker", &format!("#!/bin/sh\n{docker}\n"));
        assert_changes_nothing(&fixture, || script(&fixture, 1).assert_prints(why));
    }
}

fn complete() -> Fixture {
    let fixture = generated_fixture();
    script(&fixture, 1);
    set_secret(&fixture, "PG_APP_PASSWORD", Some("a token"));
    fixture
}

#[test]
fn both_move_the_ports_alike() {
    let fixture = complete();
    set_secret(&fixture, OFFSET, Some("10000"));
    script(&fixture, 0).assert_prints("add 10000");
    assert!(
        fixture
            .read("keys/local/.env")
            .contains("\nLOCAL_PORT_443=10443\n")
    );
    assert_changes_nothing(&fixture, || {
        xtask(&fixture, SECRETS, 0).assert_not_printed("warning")
    });
    xtask(&fixture, "gen --check", 0);
    for invalid in ["-1", "+1", "010", "1e3", "60000", "99999999999999999999"] {
        set_secret(&fixture, OFFSET, Some(invalid));
        let why = "has to be one number from 0 to 56445";
        assert_changes_nothing(&fixture, || script(&fixture, 1).assert_prints(why));
        assert_changes_nothing(&fixture, || xtask(&fixture, SECRETS, 1).assert_prints(why));
    }
    set_secret(&fixture, OFFSET, None);
    let exported = format!("export {OFFSET}");
    set_secret(&fixture, &exported, Some("10000"));
    assert_changes_nothing(&fixture, || {
        script(&fixture, 1).assert_prints("without `export`")
    });
    assert_changes_nothing(&fixture, || {
        xtask(&fixture, SECRETS, 1).assert_prints("without `export`")
    });
    set_secret(&fixture, &exported, None);
    xtask(&fixture, SECRETS, 0);
    assert!(!fixture.read("keys/local/.env").contains("LOCAL_PORT"));
}

#[test]
fn the_script_names_a_port_that_another_program_has() {
    let fixture = complete();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    set_secret(&fixture, OFFSET, Some(&(port - 9090).to_string()));
    let needed = format!("port {port}/tcp, which prometheus-1 needs");
    script(&fixture, 0).assert_prints(&format!("{needed}, is taken by another program"));

    let published_by = |labels: &str| {
        let container = format!("container c {labels} 127.0.0.1:{port}->9090/tcp");
        fixture.write(
            "../docker",
            &format!("#!/bin/sh\n[ $1 != ps ] || echo '{container}'\n"),
        );
        script(&fixture, 0)
    };
    published_by("= =").assert_prints("is taken by the container c");
    published_by("=lurus-keys =edge-1").assert_prints("is still published by edge-1");
    published_by("=lurus-keys =prometheus-1").assert_not_printed(&needed);
}
