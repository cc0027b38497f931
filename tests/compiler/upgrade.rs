//! Checks that a running cluster that release 0.1 (commit 82207c0) compiled can be upgraded to today's compiler.
//!
//! `spec/` beside this file is the description of that release, and `releases/82207c0.tar.gz` has its compiled files. The program
//! calls the commands like the program of that release. The first promise is that old descriptions keep working: it holds if
//! these tests compile. The second is checked here: no data, and no path to it, is lost.
//!
//! To keep another release: `git archive COMMIT generated | gzip -9 > tests/releases/COMMIT.tar.gz`, without the folder's name.

#[path = "../releases/files.rs"]
mod files;
#[path = "../releases/record.rs"]
mod record;

use lurus_spec as compiler;
use tempfile::TempDir;

use crate::command;
use crate::compiled::RELEASED;

fn released() -> TempDir {
    files::unpack("releases/82207c0.tar.gz")
}

#[test]
fn a_running_cluster_keeps_every_volume_stream_and_password() {
    let folder = released();
    let generate = || command(folder.path(), &["gen"]).output().unwrap();
    files::assert_data_is_kept(folder.path(), generate);
}

#[test]
fn the_secrets_that_data_stores_are_known() {
    let secrets = RELEASED[0].plans["local"].secrets.iter();
    let stored = secrets.filter(|secret| secret.in_data);
    let names: Vec<&str> = stored.map(|secret| secret.name.as_str()).collect();
    let expected = [
        "grafana-admin-password",
        "grafana-secret-key",
        "pg-app-password",
        "pg-monitor-password",
        "pg-replication-password",
        "pg-rewind-password",
        "pg-superuser-password",
        "pgbouncer-lookup-password",
    ];
    assert_eq!(names, expected);
}

#[test]
fn what_the_new_version_changes_is_told_with_its_price() {
    let folder = released();
    let mut diff = command(folder.path(), &["diff", "--summary"]);
    let diff = diff.output().unwrap();
    let said = String::from_utf8(diff.stdout).unwrap();
    assert_eq!(diff.status.code(), Some(1), "{said}");
    assert!(said.contains("\n    Lurus 0.5.0 or earlier → "), "{said}");
    assert!(!said.contains("danger"), "{said}");
    // Every change of a host's files has a cost.
    let hosts = said.lines().filter(|line| line.contains("minimal/hosts/"));
    assert!(hosts.count() > 0, "{said}");
}

/// The description of the release and its own component hold most names; these are what else a program could name.
#[test]
#[expect(deprecated, reason = "they are the names of that release")]
fn renamed_types_are_found_under_their_former_names() {
    use std::any::TypeId;
    fn is<Former: 'static, Now: 'static>() -> bool {
        TypeId::of::<Former>() == TypeId::of::<Now>()
    }
    use lurus_spec::component::observe;
    use lurus_spec::{plan, targets, template};
    assert!(is::<lurus_spec::target::Step, targets::BookStep>());
    assert!(is::<template::Step, template::PathStep>());
    assert!(is::<observe::Placed<u8>, observe::Located<u8>>());
    assert!(is::<plan::Departure, plan::Egress>());
    assert!(is::<plan::Opening, plan::Ingress>());
    assert!(is::<plan::Turn, plan::StartStep>());
    assert!(is::<plan::Unmet, plan::Unsupported>());
}

/// `tests/api/compare.py` lists these.
#[test]
fn widened_parameters_take_what_they_took() {
    use lurus_spec::model::Settings as _;
    use lurus_spec::prelude::{ImageRef, Service};
    fn with_file(text: impl Into<String>) -> Service {
        Service::new("web", ImageRef::new("app")).file("/etc/app/motd", text)
    }
    let settings = with_file('!').settings();
    assert!(settings.iter().any(|set| set.option == "file"));
}

#[test]
fn only_the_version_differs_from_its_record() {
    record::assert_no_change_is_invented("releases/82207c0.tar.gz", &RELEASED);
}
