//! The programs in `lib/`: who shares them, and how they get back beside a member's configuration.

use std::fs;
use std::process::Command;

use lurus_spec::file_tree::TreePath;
use lurus_spec::plan::Cost;
use lurus_spec::prelude::*;
use lurus_spec::targets::compose::ComposeFile;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, ready_for_backups};

pub(super) fn cluster(change: impl Fn(Patroni) -> Patroni) -> Cluster {
    let mut cluster = ready_for_backups([]);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd).database("shop");
    let pg = cluster.add(change(pg));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let backups = Backups::new("backups").on([NODES[0]]).of(&pg);
    cluster.add(backups.passphrase_stored("the safe"));
    cluster
}

#[test]
fn a_shared_program_keeps_its_readers_and_its_cost() {
    let compiled = compiled(&cluster(|pg| pg));
    for (path, readers, cost) in [
        ("hosts/node-2/lib/patroni/keep.sh", "pg-2", Cost::Restart),
        ("hosts/node-2/lib/pgbackrest/push.sh", "pg-2", Cost::Nothing),
        ("local/lib/patroni/own.sh", "pg-1 pg-2 pg-3", Cost::Recreate),
    ] {
        let path = TreePath::new(&format!("test/{path}")).unwrap();
        let impact = &compiled.tree.get(&path).unwrap().impact;
        let found = Vec::from_iter(impact.workloads.iter().cloned()).join(" ");
        assert_eq!((found.as_str(), &impact.cost), (readers, &cost), "{path}");
    }
}

#[test]
fn a_description_changes_no_program_and_a_slot_needs_no_new_link() {
    let plain = compiled(&cluster(|pg| pg));
    let other = compiled(&cluster(|pg| {
        pg.database(
            SqlDatabase::new("orders")
                .locale("de-DE")
                .publication("feed"),
        )
        .user(SqlUser::new("feed").reads("orders").replicates())
        .logical_slot("debezium", "orders")
    }));
    for (path, file) in other.tree.iter() {
        if path.as_str().contains("/lib/") || path.as_str().ends_with("/entrypoint.sh") {
            assert_eq!(read(&plain, path.as_str()), file.text, "{path}");
        }
    }
}

#[test]
fn an_own_image_keeps_its_entrypoint() {
    let compiled = compiled(&cluster(|pg| pg.image(ImageRef::new("patroni"))));
    let file = ComposeFile::parse(read(&compiled, "test/hosts/node-1/docker-compose.yml")).unwrap();
    assert!(file.services["pg-1"].0["entrypoint"].is_null());
    read(&compiled, "test/hosts/node-1/config/pg-1/patroni/keep.sh");
}

/// Lays out a member's mounts below a temporary root, runs a command behind its entrypoint there, and returns the output.
fn run_in(member: &str, command: &[&str]) -> String {
    let compiled = compiled(&cluster(|pg| pg));
    let file = ComposeFile::parse(read(&compiled, "test/hosts/node-1/docker-compose.yml")).unwrap();
    let (service, folder) = (&file.services[member], tempfile::tempdir().unwrap());
    let root = folder.path().display();
    for mount in service.mounts() {
        let from = format!(
            "test/hosts/node-1/{}/",
            mount.source.trim_start_matches("./")
        );
        fs::create_dir_all(format!("{root}{}", mount.target)).unwrap();
        for (path, file) in compiled.tree.iter() {
            let Some(name) = path.as_str().strip_prefix(&from) else {
                continue;
            };
            let text = match name {
                // Without write permission, the test could not delete the links.
                "entrypoint.sh" => file
                    .text
                    .replace("chmod 555", "chmod 755")
                    .replace(" /", &format!(" {root}/")),
                _ => file.text.clone(),
            };
            fs::write(format!("{root}{}/{name}", mount.target), text).unwrap();
        }
    }
    let args = |key: &str| {
        let args = service.0[key].as_array().unwrap().iter();
        Vec::from_iter(args.map(|word| word.as_str().unwrap().trim_start_matches('/')))
    };
    for tmpfs in args("tmpfs") {
        fs::create_dir_all(folder.path().join(tmpfs.split_once(':').unwrap().0)).unwrap();
    }
    let mut env = Command::new("env");
    env.args(args("entrypoint")).args(command);
    let output = env.current_dir(folder.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn every_file_is_at_the_path_that_the_plan_gives_it() {
    let compiled = compiled(&cluster(|pg| pg));
    for member in [lurus_spec::name!("pg-1"), lurus_spec::name!("backups-1")] {
        let (workload, _) = compiled.plans["hosts"].member(&member).unwrap();
        let mut expected = Vec::new();
        for dir in &workload.config {
            expected.extend(
                dir.files
                    .iter()
                    .map(|file| format!(".{}/{}", dir.mount, file.name)),
            );
        }
        let found = run_in(member.as_str(), &["find", "-L", "./etc", "-type", "f"]);
        let mut found = Vec::from_iter(found.lines());
        found.sort_unstable();
        expected.sort();
        assert_eq!(found, expected);
    }
}

/// Python imports modules from where a link leads, so only the called program has the configuration beside its `__file__`.
#[test]
fn no_imported_module_looks_for_files_beside_itself() {
    let moving = || SqlDatabase::new("old").source("postgresql://mover@192.0.2.7/legacy");
    let compiled = compiled(&cluster(|pg| pg.database(moving())));
    let files = compiled.tree.iter().filter(|(path, file)| {
        path.as_str().starts_with("test/hosts/node-1/lib/") && file.text.contains("__file__")
    });
    let names = Vec::from_iter(files.filter_map(|(path, _)| path.as_str().rsplit('/').next()));
    assert_eq!(names, ["backups.py", "move.py", "switchover.py"]);
}
