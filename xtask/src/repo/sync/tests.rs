use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use lurus_spec::plan::Cost;

use super::folders::sibling_path;
use super::*;

/// An empty place in which a directory `generated` can be written.
struct Fixture {
    dir: Utf8PathBuf,
    _root: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        let root = tempfile::tempdir().unwrap();
        let dir = Utf8PathBuf::from_path_buf(root.path().join("generated")).unwrap();
        Fixture { dir, _root: root }
    }

    fn with(files: &[(&str, &str)]) -> Fixture {
        let place = Fixture::new();
        place.write(files);
        place
    }

    #[track_caller]
    fn write(&self, files: &[(&str, &str)]) -> Outcome {
        sync(&tree(files), &self.dir, &Scope::All, Mode::Write).unwrap()
    }

    /// The result of a run that must not change anything.
    #[track_caller]
    fn unchanged(&self, files: &[(&str, &str)], mode: Mode) -> Result<Outcome, SyncError> {
        let before = self.snapshot();
        let result = sync(&tree(files), &self.dir, &Scope::All, mode);
        assert_eq!(self.snapshot(), before, "it was changed");
        result
    }

    #[track_caller]
    fn refused(&self, files: &[(&str, &str)]) -> String {
        let error = self.unchanged(files, Mode::Write).unwrap_err();
        error.to_string().replace(self.dir.as_str(), "generated")
    }

    #[track_caller]
    fn check(&self, files: &[(&str, &str)]) -> Outcome {
        self.unchanged(files, Mode::Check).unwrap()
    }

    fn compared(&self, tree: &FileTree) -> Comparison {
        let before = Baseline::in_directory(tree, &self.dir).unwrap();
        before.compare_with_diffs(tree, &Scope::All).unwrap()
    }

    fn write_file(&self, path: &str, text: &str) {
        let path = self.dir.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, path: &str) -> Option<String> {
        fs::read_to_string(self.dir.join(path)).ok()
    }

    fn inodes<const N: usize>(&self, paths: [&str; N]) -> [(u64, SystemTime); N] {
        paths.map(|path| {
            let metadata = fs::symlink_metadata(self.dir.join(path)).unwrap();
            (metadata.ino(), metadata.modified().unwrap())
        })
    }

    fn set_mode(&self, path: &str, mode: u32) {
        fs::set_permissions(self.dir.join(path), fs::Permissions::from_mode(mode)).unwrap();
    }

    fn mode(&self, path: &str) -> u32 {
        fs::metadata(self.dir.join(path)).unwrap().mode() & 0o777
    }

    /// Every path in the directory and beside it, except the lock, with its mode and content.
    fn snapshot(&self) -> BTreeMap<PathBuf, (u32, Vec<u8>)> {
        walkdir::WalkDir::new(self.dir.parent().unwrap())
            .min_depth(1)
            .into_iter()
            .map(|entry| entry.unwrap().into_path())
            .filter(|path| path != sibling_path(&self.dir, "lock").as_std_path())
            .map(|path| {
                let metadata = fs::symlink_metadata(&path).unwrap();
                let content = match metadata.is_file() {
                    true => fs::read(&path).unwrap(),
                    false => Vec::new(),
                };
                (path, (metadata.mode(), content))
            })
            .collect()
    }
}

fn path(text: &str) -> TreePath {
    TreePath::new(text).unwrap()
}

fn paths(texts: &[&str]) -> BTreeSet<TreePath> {
    texts.iter().map(|text| path(text)).collect()
}

/// A file whose name ends in `.sh` is a program.
fn tree(files: &[(&str, &str)]) -> FileTree {
    let mut tree = FileTree::new();
    for (at, text) in files {
        let file = File {
            executable: at.ends_with(".sh"),
            ..File::text(*text)
        };
        tree.insert(path(at), file).unwrap();
    }
    tree
}

#[test]
fn a_missing_directory_is_made() {
    let place = Fixture::new();
    let files = [("a.conf", "a\n"), ("node-1/run.sh", "#!/bin/sh\n")];
    let all = Changes {
        missing: paths(&[".gitattributes", ".manifest", "a.conf", "node-1/run.sh"]),
        ..Changes::default()
    };
    assert_eq!(place.check(&files), Outcome::Stale(all.clone()));
    assert_eq!(place.write(&files), Outcome::Written(all));
    let modes = ["", "a.conf", "node-1", "node-1/run.sh", ".manifest"];
    let modes = modes.map(|path| place.mode(path));
    assert_eq!(modes, [0o755, 0o644, 0o755, 0o755, 0o644]);
    assert_eq!(place.read("a.conf").as_deref(), Some("a\n"));
    // Nothing stayed beside the directory.
    assert_eq!(place.snapshot().len(), 6);
}

#[test]
fn attributes_are_written_once_and_then_their_owners() {
    let files = [("a", "1")];
    let place = Fixture::with(&files);
    let written = place.read(ATTRIBUTES_FILE).unwrap();
    assert!(written.contains("\n.manifest -diff "), "{written}");
    let listed = place.read(manifest::FILE_NAME).unwrap();
    assert!(!listed.contains(ATTRIBUTES_FILE));
    // An empty file means that nothing is folded.
    place.write_file(ATTRIBUTES_FILE, "");
    assert_eq!(place.write(&files), Outcome::UpToDate);
    place.write(&[("a", "2")]);
    assert_eq!(place.read(ATTRIBUTES_FILE).as_deref(), Some(""));
}

#[test]
fn a_file_that_changes_changes_its_own_digest_and_not_the_manifest() {
    let place = Fixture::with(&[("a", "1"), ("b", "1"), ("c", "1")]);
    let listed = place.read(manifest::FILE_NAME);
    let before = place.read("../.generated.lock").unwrap();
    place.write(&[("a", "1"), ("b", "2"), ("c", "1")]);
    assert_eq!(place.read(manifest::FILE_NAME), listed);
    let after = place.read("../.generated.lock").unwrap();
    let lines = before.lines().zip(after.lines());
    let changed = lines.filter(|(old, new)| old != new);
    let changed: Vec<&str> = changed.map(|(old, _)| &old[66..]).collect();
    assert_eq!(changed, ["b"]);
}

#[test]
fn an_unchanged_tree_touches_nothing() {
    let files = [("a", "1"), ("b/c", "2")];
    let place = Fixture::with(&files);
    let all = ["", "a", "b", "b/c", ".manifest"];
    let before = place.inodes(all);
    assert_eq!(place.write(&files), Outcome::UpToDate);
    assert_eq!(place.check(&files), Outcome::UpToDate);
    assert!(place.compared(&tree(&files)).changes.is_empty());
    assert_eq!(place.inodes(all), before);
}

#[test]
fn a_change_is_named_made_and_leaves_the_rest() {
    let place = Fixture::with(&[
        ("same", "="),
        ("changed", "1"),
        ("gone/only", "x"),
        ("quiet/a", "a"),
        ("quiet/deep/b", "b"),
        ("loud/a", "1"),
        ("loud/gone", "x"),
    ]);
    let still = ["same", "quiet", "quiet/a", "quiet/deep", "quiet/deep/b"];
    let before = place.inodes(still);
    // As a container sees the folder that it has mounted.
    let mounted = fs::File::open(place.dir.join("loud")).unwrap();
    let new = [
        ("same", "="),
        ("changed", "2"),
        ("quiet/a", "a"),
        ("quiet/deep/b", "b"),
        ("loud/a", "2"),
        ("loud/new.sh", "n"),
    ];
    let changes = Changes {
        stale: paths(&[".manifest", "changed", "loud/a"]),
        missing: paths(&["loud/new.sh"]),
        stray: paths(&["gone/only", "loud/gone"]),
        ..Changes::default()
    };
    assert_eq!(place.check(&new), Outcome::Stale(changes.clone()));
    assert_eq!(place.write(&new), Outcome::Written(changes));
    assert_eq!(place.check(&new), Outcome::UpToDate);
    assert_eq!(place.read("changed").as_deref(), Some("2"));
    // The folder of a stray goes with it.
    assert!(!place.dir.join("gone").exists());
    assert_eq!(place.inodes(still), before);
    let mut seen: Vec<String> = rustix::fs::Dir::read_from(&mounted)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned())
        .filter(|name| !name.starts_with('.'))
        .collect();
    seen.sort();
    assert_eq!(seen, ["a", "new.sh"]);
    assert_eq!(place.read("loud/a").as_deref(), Some("2"));
}

/// What a container has mounted is a folder, and not its path.
#[test]
fn a_running_container_sees_the_new_files() {
    let config = "minimal/local/config/pg-1/patroni/patroni.yml";
    let compose = "minimal/local/docker-compose.pg-ha.yml";
    let place = Fixture::with(&[(config, "1"), (compose, "1")]);
    let mounted = fs::File::open(place.dir.join(config).parent().unwrap()).unwrap();
    for text in ["2", "3"] {
        place.write(&[(config, text), (compose, text)]);
        let (flags, mode) = (rustix::fs::OFlags::RDONLY, rustix::fs::Mode::empty());
        let seen = rustix::fs::openat(&mounted, "patroni.yml", flags, mode).unwrap();
        assert_eq!(io::read_to_string(fs::File::from(seen)).unwrap(), text);
    }
}

#[test]
fn a_lost_mode_is_a_change() {
    let files = [("run.sh", "x")];
    let place = Fixture::with(&files);
    place.set_mode("run.sh", 0o644);
    let changes = Changes {
        stale: paths(&["run.sh"]),
        ..Changes::default()
    };
    assert_eq!(place.write(&files), Outcome::Written(changes));
    assert_eq!(place.mode("run.sh"), 0o755);
    // A mode that only differs because of git's umask is not a change.
    place.set_mode("run.sh", 0o775);
    assert_eq!(place.check(&files), Outcome::UpToDate);
}

#[test]
fn files_of_others_survive() {
    let files = [("a", "1"), ("node-1/b", "1")];
    let place = Fixture::with(&files);
    let odd = PathBuf::from(std::ffi::OsString::from_vec(b"not utf-8 \xff".to_vec()));
    place.write_file(".env", "PASSWORD=x");
    place.set_mode(".env", 0o600);
    place.write_file("node-1/notes of an operator.md", "n");
    place.write_file("other/deep/file", "d");
    fs::write(place.dir.as_std_path().join(&odd), "o").unwrap();
    fs::create_dir_all(place.dir.join("empty/inside")).unwrap();
    place.set_mode("empty", 0o750);
    symlink("/nowhere", place.dir.join("link")).unwrap();
    let secret = place.inodes([".env"]);
    let mut before = place.snapshot();

    assert_eq!(place.check(&files), Outcome::UpToDate);
    place.write(&[("a", "2"), ("node-1/c", "1")]);

    let mut after = place.snapshot();
    for generated in ["a", "node-1/b", "node-1/c", ".manifest"] {
        before.remove(place.dir.join(generated).as_std_path());
        after.remove(place.dir.join(generated).as_std_path());
    }
    assert_eq!(after, before);
    assert_eq!(place.inodes([".env"]), secret);
    let link = fs::read_link(place.dir.join("link")).unwrap();
    assert_eq!(link, PathBuf::from("/nowhere"));
}

#[test]
fn an_edit_by_hand_is_replaced_where_gen_writes_and_kept_where_not() {
    let place = Fixture::with(&[("a", "1"), ("b", "1"), ("c", "1")]);
    place.write_file("a", "mine");
    place.write_file("b", "mine");
    let changes = Changes {
        stale: paths(&[".manifest", "a"]),
        stray: paths(&["c"]),
        edited: paths(&["a"]),
        preserved: paths(&["b"]),
        ..Changes::default()
    };
    assert_eq!(place.write(&[("a", "1")]), Outcome::Written(changes));
    assert_eq!(place.read("a").as_deref(), Some("1"));
    assert_eq!(place.read("b").as_deref(), Some("mine"));
    assert_eq!(place.read("c"), None);
    // From now on it does not belong to `gen`.
    assert_eq!(place.write(&[("a", "1")]), Outcome::UpToDate);
    place.write(&[("a", "2")]);
    assert_eq!(place.read("b").as_deref(), Some("mine"));
}

/// Only `a` and `b` were edited since `gen` wrote `a` to `d`.
#[track_caller]
fn assert_edits_detected(place: &Fixture) {
    place.write_file("a", "mine");
    place.write_file("b", "mine");
    let changes = Changes {
        stale: paths(&[".manifest", "a", "d"]),
        stray: paths(&["c"]),
        edited: paths(&["a"]),
        preserved: paths(&["b"]),
        ..Changes::default()
    };
    assert_eq!(
        place.write(&[("a", "2"), ("d", "2")]),
        Outcome::Written(changes)
    );
}

const FOUR: [(&str, &str); 4] = [("a", "1"), ("b", "1"), ("c", "1"), ("d", "1")];

#[test]
fn the_digests_in_the_manifest_of_an_earlier_release_count() {
    let place = Fixture::with(&FOUR);
    fs::rename(
        sibling_path(&place.dir, "lock"),
        place.dir.join(manifest::FILE_NAME),
    )
    .unwrap();
    assert_edits_detected(&place);
}

#[test]
fn a_fresh_clone_tells_edits_by_its_commit() {
    let place = Fixture::with(&FOUR);
    fs::remove_file(sibling_path(&place.dir, "lock")).unwrap();
    place.write_file("notes", "mine");
    // A staged edit is still an edit.
    let commit = "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm x \
                  && printf mine > generated/b && git add .";
    let mut shell = Command::new("sh");
    shell
        .args(["-c", commit])
        .current_dir(place.dir.parent().unwrap());
    assert!(shell.status().unwrap().success());
    assert_edits_detected(&place);
    assert_eq!(place.read("notes").as_deref(), Some("mine"));
}

#[test]
fn a_copy_without_git_or_digests_deletes_nothing() {
    let place = Fixture::with(&FOUR);
    fs::remove_file(sibling_path(&place.dir, "lock")).unwrap();
    place.write(&[("a", "1")]);
    assert_eq!(place.read("b").as_deref(), Some("1"));
}

#[test]
fn a_link_in_the_place_of_a_file_is_an_edit() {
    let place = Fixture::with(&[("a", "1"), ("b", "1")]);
    place.write_file("target", "keep");
    for name in ["a", "b"] {
        fs::remove_file(place.dir.join(name)).unwrap();
        symlink("target", place.dir.join(name)).unwrap();
    }
    let Outcome::Written(changes) = place.write(&[("a", "1")]) else {
        panic!("it was not written")
    };
    assert_eq!(
        (changes.edited, changes.preserved),
        (paths(&["a"]), paths(&["b"]))
    );
    assert!(fs::symlink_metadata(place.dir.join("a")).unwrap().is_file());
    assert_eq!(place.read("target").as_deref(), Some("keep"));
}

#[test]
fn what_is_in_the_way_is_refused() {
    let refusal = |paths: &str| {
        format!(
            "nothing was changed, because files that `gen` did not write are where it has to write:\n  \
             {paths}\nmove or delete them, and run the command again"
        )
    };
    let place = Fixture::with(&[("a", "1")]);
    place.write_file("README.md", "mine");
    place.write_file("folder/notes", "mine");
    place.write_file("file", "mine");
    fs::create_dir(place.dir.join("real")).unwrap();
    symlink("real", place.dir.join("link")).unwrap();
    assert_eq!(
        place.refused(&[("a", "2"), ("README.md", "ours")]),
        refusal("generated/README.md")
    );
    assert_eq!(
        place.refused(&[("a", "2"), ("folder", "ours")]),
        refusal("generated/folder/notes")
    );
    assert_eq!(
        place.refused(&[("file/x", "ours"), ("link/x", "ours")]),
        refusal("generated/file\n  generated/link")
    );
    let Outcome::Stale(changes) = place.check(&[("a", "1"), ("file/x", "ours")]) else {
        panic!("it is not fresh")
    };
    assert_eq!(changes.conflicts, BTreeSet::from([PathBuf::from("file")]));

    // Adopting a file that already has the right content loses nothing.
    place.write(&[("a", "1"), ("README.md", "mine")]);
    assert_eq!(place.read("README.md").as_deref(), Some("mine"));
    place.write(&[("a", "1")]);
    assert_eq!(place.read("README.md"), None);
}

#[test]
fn files_and_folders_can_take_each_others_place() {
    let place = Fixture::with(&[("a", "file"), ("b/c", "inside"), ("b/d/e", "inside")]);
    fs::create_dir_all(place.dir.join("b/empty")).unwrap();
    let other = [("a/x/y", "inside"), ("b", "file")];
    place.write(&other);
    assert_eq!(place.read("a/x/y").as_deref(), Some("inside"));
    assert_eq!(place.read("b").as_deref(), Some("file"));
    assert_eq!(place.check(&other), Outcome::UpToDate);
}

#[test]
fn a_damaged_manifest_deletes_nothing() {
    let place = Fixture::with(&[("a", "1"), ("b", "1")]);
    place.write_file(".manifest", "<<<<<<< HEAD\n");
    place.write(&[("a", "1")]);
    assert_eq!(place.read("b").as_deref(), Some("1"));
    assert_eq!(place.check(&[("a", "1")]), Outcome::UpToDate);
}

#[test]
fn a_diff_shows_each_file_and_its_cost() {
    let place = Fixture::with(&[
        ("a.conf", "1\n2\n3\n4\n5\n"),
        ("gone", "x\n"),
        ("run", "r\n"),
    ]);
    let mut new = FileTree::new();
    let costly = File::text("1\n2\n3\n4\nfive\n").with_reader("redis-1", Cost::Restart);
    new.insert(path("a.conf"), costly.clone()).unwrap();
    new.insert(path("new"), File::text("n\n")).unwrap();
    new.insert(path("run"), File::text("r\n").executable())
        .unwrap();
    let before = place.snapshot();
    let Comparison { changes, diffs, .. } = place.compared(&new);
    assert_eq!(place.snapshot(), before);
    assert_eq!(changes.stale, paths(&[".manifest", "a.conf", "run"]));
    let seen = diffs.iter().map(|diff| (diff.kind, diff.unified.as_str()));
    let expected = [
        "--- a/a.conf\n+++ b/a.conf\n@@ -2,4 +2,4 @@\n 2\n 3\n 4\n-5\n+five\n",
        "--- a/gone\n+++ /dev/null\n@@ -1 +0,0 @@\n-x\n",
        "--- /dev/null\n+++ b/new\n@@ -0,0 +1 @@\n+n\n",
        "old mode 100644\nnew mode 100755\n",
    ];
    let kinds = [Kind::Changed, Kind::Deleted, Kind::Added, Kind::Changed];
    let expected = kinds.into_iter().zip(expected);
    assert_eq!(seen.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
    assert_eq!(diffs[3].path, path("run"));
    assert_eq!(diffs[0].impact, Some(costly.impact));
    assert_eq!(diffs[1].impact, None);
}

#[test]
fn a_directory_that_is_none_is_refused() {
    let place = Fixture::new();
    fs::write(&place.dir, "a file").unwrap();
    let refusal = "generated is not a folder; move it away (`mv generated generated.old`) and run the command again";
    assert_eq!(place.refused(&[("a", "1")]), refusal);
    fs::remove_file(&place.dir).unwrap();
    fs::create_dir(place.dir.with_file_name("elsewhere")).unwrap();
    symlink("elsewhere", &place.dir).unwrap();
    assert_eq!(place.refused(&[("a", "1")]), refusal);
}

#[test]
fn a_read_only_directory_is_refused_unless_the_user_is_root() {
    let place = Fixture::with(&[("a", "1")]);
    place.set_mode("", 0o555);
    if fs::write(place.dir.join("probe"), "").is_ok() {
        place.write(&[("a", "2")]);
        assert_eq!(place.read("a").as_deref(), Some("2"));
        return;
    }
    let refusal = "generated is read-only, so nothing was changed; make it writable (`chmod u+rwx generated`, or mount its file system for writing) and run the command again";
    assert_eq!(place.refused(&[("a", "2")]), refusal);
    assert_eq!(place.check(&[("a", "1")]), Outcome::UpToDate);
    place.set_mode("", 0o755);
}

#[test]
fn the_manifest_is_not_for_targets() {
    let result = Fixture::new().unchanged(&[(".manifest", "mine")], Mode::Check);
    let Err(SyncError::Reserved(TreeError::Duplicate(_))) = result else {
        panic!("{result:?}")
    };
}

#[test]
fn what_a_killed_run_left_is_cleared_away() {
    let files = [("a", "1")];
    let place = Fixture::with(&files);
    let (new, old) = (
        sibling_path(&place.dir, "new"),
        sibling_path(&place.dir, "old"),
    );

    // Killed while it built, in a folder that was made read-only.
    fs::create_dir_all(new.join("half")).unwrap();
    fs::write(new.join("half/a"), "ha").unwrap();
    fs::set_permissions(new.join("half"), fs::Permissions::from_mode(0o555)).unwrap();
    // Killed between two renames: the old tree is complete, and so is the new one.
    fs::rename(&place.dir, &old).unwrap();
    assert_eq!(place.write(&files), Outcome::UpToDate);
    assert_eq!(place.snapshot().len(), 4);

    // Killed after two renames.
    fs::create_dir(&old).unwrap();
    fs::write(old.join("a"), "0").unwrap();
    assert_eq!(place.write(&files), Outcome::UpToDate);
    assert_eq!(place.snapshot().len(), 4);
}

#[test]
fn what_was_saved_during_the_exchange_is_adopted() {
    let files = [("a", "new"), ("sub/b", "new")];
    let place = Fixture::with(&files);
    place.write_file(".env", "as it was carried over");
    let lock = Lock::exclusive(&place.dir).unwrap();
    let old = sibling_path(&place.dir, "new");
    let in_old = |path: &str, text: &str| {
        fs::create_dir_all(old.join(path).parent().unwrap()).unwrap();
        fs::write(old.join(path), text).unwrap();
    };
    in_old("a", "old");
    in_old("stray", "old");
    in_old(".env", "saved late");
    in_old("sub/late/notes", "saved late");
    in_old("same/copy", "is the new one");
    let changes = Changes {
        stray: paths(&["stray"]),
        ..Changes::default()
    };
    let (tree, same) = (tree(&files), BTreeSet::from(["same".into()]));
    lock.move_concurrent_writes(&old, &tree, &changes, &same)
        .unwrap();
    assert_eq!(place.read(".env").as_deref(), Some("saved late"));
    assert_eq!(place.read("sub/late/notes").as_deref(), Some("saved late"));
    assert_eq!(place.read("a").as_deref(), Some("new"));
    assert_eq!((place.read("stray"), place.read("same/copy")), (None, None));
}

/// One of two trees of many files, so that a mix of them is detected: changed files, files that only one tree has, and an
/// unchanged folder.
fn large_tree(side: char) -> FileTree {
    let mut tree = FileTree::new();
    for index in 0..15 {
        let text = format!("{side}{index}\n").repeat(50);
        for (at, text) in [
            (format!("both/{}/{index}", index % 4), text.as_str()),
            (format!("only-{side}/{index}"), "x"),
            (format!("same/{index}"), "="),
        ] {
            tree.insert(path(&at), File::text(text)).unwrap();
        }
    }
    tree
}

fn is(side: char, dir: &Utf8Path) -> bool {
    sync(&large_tree(side), dir, &Scope::All, Mode::Check).unwrap() == Outcome::UpToDate
}

const CHILD: &str = "LURUS_TEST_SYNC";
const READY: &str = "begins to write";

/// This test's own program, writing one tree after the other until it is killed, or once under a limit.
fn child(task: &str, dir: &Utf8Path) -> Command {
    let mut command = Command::new("sh");
    let limit = match task {
        "limited" => "trap '' XFSZ; ulimit -f 1; ",
        _ => "",
    };
    command
        .args(["-c", &format!("{limit}exec \"$0\" \"$@\"")])
        .arg(std::env::current_exe().unwrap())
        .args([
            "--exact",
            "repo::sync::tests::child_process",
            "--ignored",
            "--nocapture",
        ])
        .env(CHILD, format!("{task}:{dir}"))
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    command
}

#[test]
#[ignore = "is what the tests that kill a run start"]
fn child_process() {
    let Ok(task) = std::env::var(CHILD) else {
        return;
    };
    let (task, dir) = task.split_once(':').unwrap();
    let dir = Utf8Path::new(dir);
    if task == "limited" {
        let tree = tree(&[("small", "2"), ("large", &"x".repeat(100_000))]);
        let error = sync(&tree, dir, &Scope::All, Mode::Write).unwrap_err();
        let error = error.to_string();
        assert!(error.ends_with("; nothing was changed"), "{error}");
        return;
    }
    let swap = match task {
        "exchange" => Swap::Exchange,
        _ => Swap::TwoRenames,
    };
    let sides = [large_tree('a'), large_tree('b')];
    println!("\n{READY}");
    for side in sides.iter().cycle() {
        sync_with_swap(side, dir, &Scope::All, Mode::Write, swap).unwrap();
    }
}

#[test]
fn a_kill_leaves_the_old_tree_or_the_new_one() {
    for (task, swap) in [
        ("exchange", Swap::Exchange),
        ("two-renames", Swap::TwoRenames),
    ] {
        let place = Fixture::new();
        let begin = Instant::now();
        sync_with_swap(&large_tree('a'), &place.dir, &Scope::All, Mode::Write, swap).unwrap();
        let mut delay = begin.elapsed() / 4;
        place.write_file(".env", "PASSWORD=x");
        place.write_file("both/3/notes", "mine");
        let (mut before, mut kills, mut swaps) = ('a', 0, 0);
        while kills < 10 || swaps < 3 {
            kills += 1;
            assert!(delay.as_secs() < 120, "no child came far enough to write");
            let mut child = child(task, &place.dir).spawn().unwrap();
            let mut output = BufReader::new(child.stdout.take().unwrap()).lines();
            assert!(output.any(|line| line.unwrap() == READY));
            thread::sleep(delay);
            child.kill().unwrap();
            child.wait().unwrap();
            // Two renames have a moment without a directory, which the next run ends.
            if swap == Swap::TwoRenames {
                drop(Lock::exclusive(&place.dir).unwrap());
            }
            let side = ['a', 'b'].into_iter().find(|side| is(*side, &place.dir));
            let side = side.unwrap_or_else(|| {
                let all = place.snapshot();
                panic!("a kill after {delay:?} left a mix:\n{:#?}", all.keys())
            });
            // The kills close in on the swap, however the load of this machine changes.
            if side == before {
                delay = delay * 4 / 3;
            } else {
                delay /= 2;
                swaps += 1;
            }
            before = side;
            assert_eq!(place.read(".env").as_deref(), Some("PASSWORD=x"));
            assert_eq!(place.read("both/3/notes").as_deref(), Some("mine"));
        }
        sync_with_swap(&large_tree('a'), &place.dir, &Scope::All, Mode::Write, swap).unwrap();
        assert!(is('a', &place.dir));
        // Only the directory and its lock stay.
        let sibling_files = fs::read_dir(place.dir.parent().unwrap()).unwrap();
        assert_eq!(sibling_files.count(), 2);
    }
}

#[test]
fn two_runs_at_once_write_one_after_the_other() {
    let place = Fixture::new();
    sync(&large_tree('a'), &place.dir, &Scope::All, Mode::Write).unwrap();
    thread::scope(|scope| {
        let writers = ['a', 'b'].map(|side| {
            let dir = &place.dir;
            scope.spawn(move || {
                let tree = large_tree(side);
                (0..15).for_each(|_| drop(sync(&tree, dir, &Scope::All, Mode::Write).unwrap()));
            })
        });
        let mut reads = 0;
        while !writers.iter().all(|writer| writer.is_finished()) || reads == 0 {
            let reading = Lock::shared(&place.dir).unwrap();
            // A reader never sees a mix.
            assert!(is('a', &place.dir) || is('b', &place.dir));
            drop(reading);
            thread::sleep(Duration::from_millis(2));
            reads += 1;
        }
    });
    assert!(is('a', &place.dir) || is('b', &place.dir));
}

#[test]
fn a_full_disk_leaves_the_old_tree() {
    let place = Fixture::with(&[("small", "1"), ("large", "1")]);
    place.write_file(".env", "PASSWORD=x");
    let before = place.snapshot();
    // The limit on the size of a file is met in the middle of the second one, as the end of a disk would be.
    assert!(child("limited", &place.dir).status().unwrap().success());
    assert_eq!(place.snapshot(), before);
}

fn folder(text: &str) -> Scope {
    Scope::Folder(path(text))
}

#[test]
fn a_folder_is_written_alone() {
    let place = Fixture::with(&[("a/gone", "1"), ("a/kept", "1"), ("ab", "1"), ("b/x", "1")]);
    place.write_file("b/x", "edited");
    place.write_file("a/.env", "mine");
    let alone = tree(&[("a/kept", "2"), ("a/new", "2")]);
    sync(&alone, &place.dir, &folder("a"), Mode::Write).unwrap();
    let now = ["a/gone", "a/kept", "a/new", "a/.env", "ab", "b/x"];
    let now = now.map(|path| place.read(path).unwrap_or_default());
    assert_eq!(now, ["", "2", "2", "mine", "1", "edited"]);
    let again = sync(&alone, &place.dir, &folder("a"), Mode::Check);
    assert_eq!(again.unwrap(), Outcome::UpToDate);
    // The other folder is still known: what was edited there is found by the next whole run, and not in its way.
    let whole = [("a/kept", "2"), ("a/new", "2"), ("ab", "1"), ("b/x", "1")];
    let Outcome::Stale(changes) = place.check(&whole) else {
        panic!("the edit was not found");
    };
    let edited = paths(&["b/x"]);
    assert_eq!((changes.stale, changes.edited), (edited.clone(), edited));
}

#[test]
fn a_folder_does_not_hold_its_namesakes() {
    let scope = folder("a");
    let holds = ["a/b", "ab/c", "a", "b/a/c"].map(|text| scope.contains(&path(text)));
    assert_eq!(holds, [true, false, false, false]);
}
