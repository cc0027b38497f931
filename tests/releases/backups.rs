//! What the backup programs of a release have stored, read by today's.

use std::path::Path;
use std::process::Command;

use fs_err as fs;
use tempfile::TempDir;

use crate::repository::{printed, unpack};

const ARCHIVE: &str = "../lurus-spec/src/product/postgres/common/archive";
const BACKUPS: &str = "../lurus-spec/src/product/backups/files";

#[track_caller]
fn python(folder: &Path, arguments: &[&str]) -> String {
    let mut python = Command::new("python3");
    python.arg("-B").args(arguments).current_dir(folder);
    python.env("PGBACKREST_REPO1_CIPHER_PASS", "one");
    printed(&python.env("BOOKS", "3").output().unwrap(), 0)
}

/// Today's programs and a fixture, in a folder that also stands in for the repository's volume.
fn with_programs(fixture: &str) -> TempDir {
    let folder = TempDir::new().unwrap();
    let root = folder.path();
    unpack(fixture, root);
    let volume = root.join("volume");
    fs::create_dir_all(&volume).unwrap();
    for file in [ARCHIVE, BACKUPS, "releases/shelf"]
        .map(fs::read_dir)
        .into_iter()
        .flat_map(Result::unwrap)
    {
        let file = file.unwrap();
        if file.file_type().unwrap().is_file() {
            let text = fs::read_to_string(file.path()).unwrap();
            let text = text.replace("/var/lib/postgresql/data", volume.to_str().unwrap());
            fs::write(root.join(file.file_name()), text).unwrap();
        }
    }
    folder
}

/// The repository has a backup of one book, and one of two.
fn assert_every_backup_restores(root: &Path) {
    let backups = |args: &[&str]| python(root, &[&["backups.py"], args].concat());
    backups(&["try", "shelf"]);
    // A new backup joins the old ones.
    backups(&["copy", "shelf"]);
    let list = backups(&["moments", "shelf"]);
    let times = Vec::from_iter(list.lines().map(|line| &line["shelf  ".len()..][..22]));
    assert_eq!(times.len(), 3, "{list}");
    for (time, books) in times.into_iter().zip(["book 1", "book 1,book 2"]) {
        let output = backups(&["restore", "shelf", time, "--yes"]);
        let found = Vec::from_iter(output.lines().filter(|line| line.starts_with("book ")));
        assert_eq!(found.join(","), books, "{output}");
    }
}

#[test]
#[ignore = "needs restic"]
fn the_restic_backups_of_0_2_restore() {
    assert_every_backup_restores(with_programs("ffced69d-restic").path());
}

#[test]
#[ignore = "needs restic"]
fn the_restic_backups_of_0_7_restore() {
    assert_every_backup_restores(with_programs("dc31c1b1-restic").path());
}

#[test]
#[ignore = "needs restic"]
fn the_off_site_copy_of_0_5_restores() {
    let folder = with_programs("23861955-offsite");
    python(folder.path(), &["-c", include_str!("folder_bucket.py")]);
    assert_every_backup_restores(folder.path());
}

/// The names are from the WAL of a coordinator with the groups 1 and 4. The second attempt has failed.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn the_citus_restore_points_of_0_5_have_their_time_and_their_groups() {
    const READ: &str = "import sys, history, points
for point in map(points.Point.parse, sys.argv[1].split()):
    print(history.shown(point.time), point.groups)";
    let names = include_str!("23861955/restore-points.txt");
    let expected = "2027-01-09 18:04:12+00 (0, 1, 4)\n2027-01-09 18:04:12+00 ()\n";
    assert_eq!(python(Path::new(ARCHIVE), &["-c", READ, names]), expected);
}
