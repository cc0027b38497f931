//! What a branch changes: `diff` against the generated files of a commit.

use std::process::Command;

use crate::place::{CommandOutput, Fixture, with_previous_setting};

impl Fixture {
    /// Git, as it runs in the folder above the generated files.
    #[track_caller]
    pub(crate) fn git(&self, arguments: &[&str]) {
        let mut git = Command::new("git");
        git.current_dir(self.root.path()).args(arguments);
        for who in ["AUTHOR", "COMMITTER"] {
            git.env(format!("GIT_{who}_NAME"), "a");
            git.env(format!("GIT_{who}_EMAIL"), "a@example.com");
        }
        let output = git.output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "git {arguments:?}: {stderr}");
    }

    pub(crate) fn commit(&self) {
        self.git(&["init", "--quiet", "--initial-branch", "main"]);
        self.git(&["add", "--all"]);
        self.git(&["commit", "--quiet", "--message", "x"]);
    }
}

#[test]
fn a_branch_is_compared_with_what_it_left_whatever_gen_wrote_since() {
    let place = Fixture::with_parts("redis local");
    let memory = with_previous_setting(&place, "component redis max_memory", "1MiB");
    let config = "minimal/local/config/redis-1/redis/redis.conf";
    place.write(config, "maxmemory 1mb\n");
    place.commit();
    let compared = || {
        ["--summary", "--markdown"]
            .map(|how| place.run(&format!("diff --base main {how}"), 0).stdout)
    };
    let before = compared();
    place.run("gen", 0).assert_prints("written: ");
    place.run("diff", 0).assert_prints("fresh: ");
    let after = compared();
    assert_eq!(before, after);
    let [summary, comment] = after;
    let cause = format!("redis max_memory 1MiB → {memory} (tests/command_line/");
    assert!(summary.contains(&cause), "{summary}");
    assert!(
        summary.contains("Files of minimal: local: 1 file\n"),
        "{summary}"
    );
    assert!(
        comment.starts_with("<!-- cargo xtask diff -->\n"),
        "{comment}"
    );
    assert!(comment.contains(&format!("```text\n{cause}")), "{comment}");
    let json = place
        .run("diff --base main --message-format json", 0)
        .stdout;
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["clusters"][0]["settings"][0]["old"], "1MiB");
    assert_eq!(json["configuration"][0]["file"], "redis.conf");
    place
        .run("diff --base main --distinct", 0)
        .assert_prints("\n-maxmemory 1mb\n");
    place.commit();
    place
        .run("diff --base HEAD", 0)
        .assert_prints("nothing changes: HEAD (");
    // A branch that is behind gets a warning.
    place.git(&["checkout", "--quiet", "-b", "old", "HEAD~1"]);
    place
        .run("diff --base main", 0)
        .assert_prints("has 1 commit to generated/ that HEAD lacks")
        .assert_prints("$(git merge-base main HEAD)");
}

#[test]
fn a_danger_is_shown_with_its_consent() {
    let place = Fixture::with_parts("clickhouse");
    with_previous_setting(&place, "component clickhouse retention", "90d");
    place.commit();
    let comment = || place.run("diff --base main --markdown", 0);
    comment()
        .assert_prints("Data is in danger")
        .assert_prints("  not allowed: ");
    place.run("gen --allow-danger=minimal --reason=full", 0);
    comment()
        .assert_prints("  allowed: full\n")
        .assert_not_printed("other dangers");
    // A pull request may have nothing but the consent.
    place.git(&["commit", "--quiet", "--all", "--message", "x"]);
    comment()
        .assert_prints("Consent to other dangers")
        .assert_prints("(full)\n");
}

#[test]
fn a_review_shows_changed_readers_and_sealed_files() {
    let place = Fixture::with_parts("clickhouse small");
    let write = |name: &str, text: &str| place.write(&format!("../secrets/small/{name}"), text);
    let reader = |key: &str, name: &str| format!("age1{} {name}\n", key.repeat(58));
    write("readers", &(reader("a", "laptop") + &reader("c", "ci")));
    for name in ["SAME.age", "TOKEN.age", "OLD.age"] {
        write(name, "1");
    }
    place.commit();
    place
        .run("diff --base main", 0)
        .assert_prints("nothing changes");
    write(
        "readers",
        &(reader("d", "ci") + "# a comment\n" + &reader("a", "laptop")),
    );
    write("TOKEN.age", "2");
    std::fs::remove_file(place.path("../secrets/small/OLD.age")).unwrap();
    for member in 1..=5 {
        write(&format!("provided/tls.d/{member}/tls.key.age"), "1");
    }
    for how in ["--summary", "--markdown", "small"] {
        place
            .run(&format!("diff --base main {how}"), 0)
            .assert_prints("small: reader added: …dddddddddddddddd ci\n")
            .assert_prints("small: reader removed: …cccccccccccccccc ci\n")
            .assert_prints("small: changed: TOKEN.age\n")
            .assert_prints("small: removed: OLD.age\n")
            .assert_prints("small: added: 5 files in provided/tls.d/\n")
            .assert_not_printed("laptop")
            .assert_not_printed("SAME")
            .assert_not_printed("comment")
            .assert_not_printed("nothing changes")
            .assert_not_printed("None:");
    }
    place
        .run("diff minimal --base main", 0)
        .assert_not_printed("small");
}

#[test]
fn a_commit_that_is_not_there_is_told_with_what_to_type() {
    let place = Fixture::with_parts("clickhouse");
    let base = |place: &Fixture, revision: &str, code: i32| {
        place.run(&format!("diff --summary --base={revision}"), code)
    };
    base(&place, "main", 1).assert_prints("is not in a git repository");
    place.commit();
    place.commit_of("empty");
    for (revision, expected) in [
        (
            "mian",
            "there is no commit `mian` here; did you mean `main`?",
        ),
        ("main..HEAD", "--base takes one commit"),
        ("--all", "there is no commit `--all` here"),
    ] {
        base(&place, revision, 2).assert_prints(expected);
    }
    base(&place, "empty", 0)
        .assert_prints("has no generated/, so everything is new; `git log --oneline -- generated`");

    // A clone of the newest commit of one branch, as forges make it.
    let clone = Fixture::empty_with("clickhouse");
    let from = format!("file://{}", place.root.path().display());
    clone.git(&["clone", "--quiet", "--depth=1", "--branch=main", &from, "."]);
    let expected = "git fetch --depth=1 origin empty:refs/remotes/origin/empty";
    base(&clone, "origin/empty", 1)
        .assert_prints("this clone has only the newest commits, and not `origin/empty`")
        .assert_prints(expected);
    let args: Vec<&str> = expected.split(' ').skip(1).collect();
    clone.git(&args);
    base(&clone, "origin/empty", 0);

    let mut without = place.command("diff --base main");
    CommandOutput::of(without.env("PATH", place.root.path()), 1)
        .assert_prints("there is no `git` on the PATH");
}

impl Fixture {
    /// A branch with a commit that has no file.
    fn commit_of(&self, branch: &str) {
        self.git(&["checkout", "--quiet", "--orphan", branch]);
        self.git(&["rm", "-r", "--quiet", "--cached", "."]);
        self.git(&["commit", "--quiet", "--allow-empty", "--message", "x"]);
        self.git(&["checkout", "--quiet", "--force", "main"]);
    }
}

#[test]
fn a_dangerous_revert_fails_until_the_printed_command_has_run() {
    for is_removed in [false, true] {
        let place = Fixture::with_parts("clickhouse");
        with_previous_setting(&place, "component clickhouse retention", "90d");
        if is_removed {
            let compose = "name: other\nservices: {}\nvolumes:\n  data: {}\n";
            place.add_stale_file("other/local/docker-compose.distributed.yml", compose);
        }
        place.commit();
        // As git does in a revert, this restores the files and records no consent.
        place.run("gen --allow-danger", 0);
        std::fs::remove_dir_all(place.path("../consent")).unwrap();
        let comment = place.run("diff --base main --markdown", 0).stdout;
        place
            .run("diff --base main --deny-dangers", 1)
            .assert_prints("has no consent");
        let commands = Vec::from_iter(
            comment
                .lines()
                .filter_map(|line| line.strip_prefix("  cargo xtask ")),
        );
        assert_eq!(commands.len(), 1 + usize::from(is_removed), "{comment}");
        for command in commands {
            let words = Command::new("sh")
                .args(["-c", &format!("printf '%s\\n' {command}")])
                .output()
                .unwrap();
            CommandOutput::of(
                place
                    .command("")
                    .args(String::from_utf8(words.stdout).unwrap().lines()),
                0,
            );
        }
        place.run("diff --base main --deny-dangers", 0);
    }
}
