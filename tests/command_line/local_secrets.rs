//! `local/secrets.sh` and `secrets --on local` accept each other's files.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;

use crate::place::{End, Fixture};

const STORE: &str = "keys/local/secrets/.env";
const OFFSET: &str = "LOCAL_PORT_OFFSET";
const SECRETS: &str = "secrets keys --on local";

/// The generated files, and a double of Docker that has no volumes.
fn generated() -> Fixture {
    let place = Fixture::empty();
    xtask(&place, "gen", 0);
    place.write("../docker", "#!/bin/sh\n");
    fs::set_permissions(place.path("../docker"), fs::Permissions::from_mode(0o755)).unwrap();
    place
}

#[track_caller]
fn xtask(place: &Fixture, typed: &str, code: i32) -> End {
    End::of(place.command(typed).env("KEYS", "1"), code)
}

#[track_caller]
fn script(place: &Fixture, code: i32) -> End {
    let (own, path) = (place.root.path().display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.arg(place.path("keys/local/secrets.sh"));
    End::of(shell.env("PATH", format!("{own}:{path}")), code)
}

/// Replaces the line of a secret in the store, or deletes it.
fn enter(place: &Fixture, name: &str, value: Option<&str>) {
    let (text, begin) = (place.read(STORE), format!("{name}="));
    let others = text
        .split_inclusive('\n')
        .filter(|line| !line.starts_with(&begin));
    let own = value.map(|value| format!("{begin}{value}\n"));
    place.write(STORE, &others.chain(own.as_deref()).collect::<String>());
}

/// The mode and the text of each file, except the command's cache.
fn files(place: &Fixture) -> BTreeMap<PathBuf, (u32, String)> {
    let entries = walkdir::WalkDir::new(place.dir()).into_iter();
    let paths = entries.map(|entry| entry.unwrap().into_path());
    paths
        .filter(|path| path.is_file() && !path.ends_with("examined.txt"))
        .map(|path| {
            let name = path.to_str().unwrap();
            let file = (place.mode(name), place.read(name));
            (path, file)
        })
        .collect()
}

#[track_caller]
fn changes_nothing(place: &Fixture, run: impl FnOnce() -> End) {
    let before = files(place);
    run();
    let after = files(place);
    for path in before.keys().chain(after.keys()) {
        assert_eq!(before.get(path), after.get(path), "{}", path.display());
    }
}

#[test]
fn the_command_keeps_what_the_script_has_created() {
    let place = generated();
    script(&place, 1).assert_prints("PG_APP_PASSWORD: ");
    for value in [
        "ordinary",
        "$HOME `id`#1 密码%s",
        "it's \"$x\"\\n",
        "ends\\",
    ] {
        enter(&place, "PG_APP_PASSWORD", Some(value));
        script(&place, 0).assert_prints("0 created").hides(value);
        assert_eq!(place.mode("keys/local/provided"), 0o700);
        assert_eq!(place.mode(STORE), 0o600);
        changes_nothing(&place, || xtask(&place, SECRETS, 0).hides("warning"));
    }
    assert!(!place.path("keys/.env").exists());
}

#[test]
fn the_script_keeps_what_the_command_has_created() {
    let place = generated();
    xtask(&place, SECRETS, 1);
    enter(&place, "PG_APP_PASSWORD", Some("a token"));
    xtask(&place, SECRETS, 0);
    changes_nothing(&place, || script(&place, 0));
}

#[test]
fn the_script_never_replaces_a_password_that_data_may_need() {
    let place = generated();
    script(&place, 1);
    enter(&place, "DATA_KEY", None);
    changes_nothing(&place, || {
        script(&place, 1).assert_prints("DATA_KEY was changed")
    });
    fs::remove_file(place.path(STORE)).unwrap();
    changes_nothing(&place, || {
        script(&place, 1).assert_prints(".env is missing")
    });
    fs::remove_file(place.path("keys/local/.env")).unwrap();
    for (docker, why) in [("echo volume", "has data"), ("exit 1", "start Docker")] {
        place.write("../docker", &format!("#!/bin/sh\n{docker}\n"));
        changes_nothing(&place, || script(&place, 1).assert_prints(why));
    }
}

fn complete() -> Fixture {
    let place = generated();
    script(&place, 1);
    enter(&place, "PG_APP_PASSWORD", Some("a token"));
    place
}

#[test]
fn both_move_the_ports_alike() {
    let place = complete();
    enter(&place, OFFSET, Some("10000"));
    script(&place, 0).assert_prints("add 10000");
    assert!(
        place
            .read("keys/local/.env")
            .contains("\nLOCAL_PORT_443=10443\n")
    );
    changes_nothing(&place, || xtask(&place, SECRETS, 0).hides("warning"));
    xtask(&place, "gen --check", 0);
    for invalid in ["-1", "+1", "010", "1e3", "60000", "99999999999999999999"] {
        enter(&place, OFFSET, Some(invalid));
        let why = "has to be one number from 0 to 56445";
        changes_nothing(&place, || script(&place, 1).assert_prints(why));
        changes_nothing(&place, || xtask(&place, SECRETS, 1).assert_prints(why));
    }
    enter(&place, OFFSET, None);
    let exported = format!("export {OFFSET}");
    enter(&place, &exported, Some("10000"));
    changes_nothing(&place, || {
        script(&place, 1).assert_prints("without `export`")
    });
    changes_nothing(&place, || {
        xtask(&place, SECRETS, 1).assert_prints("without `export`")
    });
    enter(&place, &exported, None);
    xtask(&place, SECRETS, 0);
    assert!(!place.read("keys/local/.env").contains("LOCAL_PORT"));
}

#[test]
fn the_script_names_a_port_that_another_program_has() {
    let place = complete();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    enter(&place, OFFSET, Some(&(port - 9090).to_string()));
    let needed = format!("port {port}/tcp, which prometheus-1 needs");
    script(&place, 0).assert_prints(&format!("{needed}, is taken by another program"));

    let published_by = |labels: &str| {
        let container = format!("container c {labels} 127.0.0.1:{port}->9090/tcp");
        place.write(
            "../docker",
            &format!("#!/bin/sh\n[ $1 != ps ] || echo '{container}'\n"),
        );
        script(&place, 0)
    };
    published_by("= =").assert_prints("is taken by the container c");
    published_by("=lurus-keys =edge-1").assert_prints("is still published by edge-1");
    published_by("=lurus-keys =prometheus-1").hides(&needed);
}
