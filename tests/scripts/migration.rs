//! Runs the script of a migration against a double of Docker. `tests/cluster/hosts/shop.sh` runs it on real hosts.

use std::fs;

use lurus_spec::prelude::*;
use tempfile::TempDir;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// The file `container` has what `inspect` prints. A new container is in the state that the file `outcome` names.
const MOCK_DOCKER: &str = r#"#!/bin/sh
case $* in
    'ps --all'*) [ ! -e container ] || echo id ;;
    'image inspect'*) echo image ;;
    *' config --hash '*) echo web-1 settings ;;
    *' run '*)
        printf '%s\n' "$@" >> runs
        for word; do case $word in *.deadline=*) deadline=${word#*=} ;; esac; done
        echo "$(cat outcome) false $deadline settings-image" > container ;;
    inspect*) cat container; [ ! -e next ] || mv next container ;;
    kill*) sed 's/^running 0/exited 137/' container > killed; mv killed container ;;
    logs*) echo 'its log' ;;
    rm*) rm container ;;
esac
"#;

const WORDS: [&str; 5] = ["--all", "$HOME", "it's \"`id`\"", "a; b\\", "{{c}} *"];

/// The script of `local` in a folder with these files.
fn prepare_folder(timeout: &str, files: &[(&str, &str)]) -> TempDir {
    let mut cluster = empty();
    let web = Service::new("web", ImageRef::new("app")).on([NODES[0]]);
    cluster.add(web.migrate(WORDS).migrate_timeout(timeout));
    let compiled = compiled(&cluster);
    let script = read(&compiled, "test/local/migrate-web.sh");
    // No process may outlive the test.
    let own = [
        ("docker", MOCK_DOCKER),
        ("nohup", "#!/bin/sh\n"),
        ("migrate.sh", script),
    ];
    folder(&[&own, files].concat())
}

/// What a failed script prints, and the arguments with which it has started a container.
fn run(folder: &TempDir) -> (Option<String>, String) {
    let output = shell(folder, "migrate.sh").output().expect("a shell");
    let printed = String::from_utf8_lossy_owned(output.stderr);
    assert!(!folder.path().join("container").exists(), "{printed}");
    let runs = fs::read_to_string(folder.path().join("runs")).unwrap_or_default();
    ((!output.status.success()).then_some(printed), runs)
}

#[test]
fn the_words_of_a_migration_arrive_as_they_are() {
    let (failure, runs) = run(&prepare_folder("5m", &[("outcome", "exited 0")]));
    assert_eq!(failure, None);
    let words = format!("\nweb_migration\n{}\n", WORDS.join("\n"));
    assert!(runs.ends_with(&words), "{runs}");
}

#[test]
fn a_migration_that_hangs_is_killed() {
    let (failure, _) = run(&prepare_folder("1s", &[("outcome", "running 0")]));
    let failure = failure.expect("it fails");
    assert!(failure.contains("its log\n"), "{failure}");
    assert!(failure.contains("was killed after 1s"), "{failure}");
}

#[test]
fn a_migration_that_was_left_behind_counts_only_for_its_release() {
    for (found, then, release, starts, fails) in [
        ("running 0", "exited 0", "settings-image", false, false),
        ("running 0", "exited 1", "settings-image", false, true),
        ("exited 0", "exited 0", "settings-image", false, false),
        ("exited 1", "exited 1", "settings-image", true, false),
        ("created 0", "created 0", "settings-image", true, false),
        ("running 0", "exited 0", "settings-older", true, false),
    ] {
        let [first, next] = [found, then].map(|it| format!("{it} false 9999999999 {release}\n"));
        let mut files = vec![("outcome", "exited 0"), ("container", first.as_str())];
        if found != then {
            files.push(("next", next.as_str()));
        }
        let (failure, runs) = run(&prepare_folder("5m", &files));
        let actual = (!runs.is_empty(), failure.is_some());
        assert_eq!(actual, (starts, fails), "{found}, {then}, {release}");
    }
}
