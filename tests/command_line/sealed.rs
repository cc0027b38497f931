//! Secrets in the repository, with the real `age` and real git. `tests/cluster/hosts/team.sh` has the same on running hosts.

mod deploys;
mod merges;
mod random;
mod refusals;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::place::{CommandOutput, Fixture};

const STORE: &str = "shop/.env";
const COPY: &str = "shop/hosts/node-1/.env";
/// A third-party secret with the characters that shells and Compose interpret.
const TOKEN: &str = "it's \"$HOME\" 密码: #1\\";

/// A clone, and the home folder of its owner. In its shell, `xtask` is the program, and no host answers until [`Laptop::deploy`].
struct Laptop {
    fixture: Fixture,
    home: tempfile::TempDir,
}

impl Laptop {
    fn empty() -> Self {
        let (fixture, home) = (Fixture::empty(), tempfile::tempdir().unwrap());
        let clone = Self { fixture, home };
        clone.ok("cp \"$CARGO_MANIFEST_DIR/command_line/sealed/ssh.sh\" ~/ssh");
        // Members settle at once.
        clone.ok("chmod +x ~/ssh; ln -s ssh ~/sleep");
        clone
    }

    fn with_key() -> Self {
        let clone = Self::empty();
        clone.ok("mkdir ~/.ssh; ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519");
        clone.ok(
            "git config --global user.name test; git config --global user.email test@example.com",
        );
        clone
    }

    /// A repository that had plain secrets, and was converted.
    fn first_clone() -> Self {
        let first = Self::with_key();
        let ignored = include_str!("../../xtask/lurus/template/gitignore");
        fs::write(first.path(".gitignore"), ignored).unwrap();
        first.ok("git init -q; xtask gen");
        first.run("xtask secrets shop --on hosts", 1);
        first.ok(
            "echo \"$TOKEN\" | xtask secrets set shop mail-token; xtask secrets shop --on hosts",
        );
        first
            .ok("xtask secrets seal shop; commit")
            .assert_prints("for first");
        first
    }

    /// A clone of this one, whose owner is no reader.
    fn non_reader(&self) -> Self {
        let other = Self::with_key();
        other.ok(&format!("git clone -q {} .", self.path("").display()));
        other
    }

    fn colleague(&self) -> Self {
        let other = self.non_reader();
        let key = other.public_key();
        self.ok(&format!(
            "xtask secrets add-reader shop second '{key}'; commit"
        ));
        other
            .ok("git pull -q; xtask secrets shop --on hosts")
            .assert_prints(" 0 created");
        other
    }

    /// Adds a feature of `program.rs` to the description, with its secrets.
    fn add_feature(&self, feature: &str) -> CommandOutput {
        self.ok(&format!(
            "echo {feature} >>features; xtask gen; xtask secrets shop --on hosts; commit"
        ))
    }

    /// Lets node-1 answer, and run with the files of this clone.
    fn deploy(&self) {
        self.ok("mkdir -p ~/host/shop.state; cp -R generated/shop/hosts/node-1/. ~/host/shop; cp generated/shop/settings.txt ~/host/shop");
    }

    fn share_host(&self, other: &Self) {
        other.ok(&format!("ln -s {}/host ~/host", self.home.path().display()));
    }

    fn value(&self, name: &str) -> String {
        self.fixture.env_values(STORE)[name].clone()
    }

    fn public_key(&self) -> String {
        let key = self.ok("cut -d ' ' -f 1,2 ~/.ssh/id_ed25519.pub").stdout;
        key.trim().to_owned()
    }

    fn path(&self, path: &str) -> PathBuf {
        self.fixture.root.path().join(path)
    }

    /// Runs a script, which ends with this code and prints no secret.
    #[track_caller]
    fn run(&self, script: &str, code: i32) -> CommandOutput {
        let functions = format!(
            "PATH=~:$PATH; xtask() {{ FEATURES=$(cat features 2>/dev/null || true) '{}' --generated generated \"$@\"; }}; commit() {{ git add -A; git commit -qm change; }}",
            env!("CARGO_BIN_EXE_commands")
        );
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{functions}\n{script}")]);
        for inherited in [
            "CI",
            "CLICOLOR_FORCE",
            "XDG_CONFIG_HOME",
            "LURUS_KEY",
            "LURUS_KEY_FILE",
            "LURUS_KEY_COMMAND",
        ] {
            shell.env_remove(inherited);
        }
        shell.envs([("USER", "first"), ("TEAM", "shop"), ("TOKEN", TOKEN)]);
        shell
            .env("HOME", self.home.path())
            .current_dir(self.path(""));
        let end = CommandOutput::of(&mut shell, code)
            .assert_not_printed("PRIVATE KEY")
            .assert_not_printed("AGE-SECRET-KEY");
        let stored = self.fixture.path(STORE).exists();
        let values = match stored {
            true => self.fixture.env_values(STORE),
            false => BTreeMap::new(),
        };
        let values = values.values().filter(|value| !value.is_empty());
        values.fold(end, |end, value| end.assert_not_printed(value))
    }

    #[track_caller]
    fn ok(&self, script: &str) -> CommandOutput {
        self.run(script, 0)
    }

    /// A script that fails, and leaves all files as they are.
    #[track_caller]
    fn assert_refuses(&self, script: &str, code: i32) -> CommandOutput {
        let all = || [self.files("generated"), self.files("secrets")];
        let (before, end) = (all(), self.run(script, code));
        assert!(before == all(), "`{script}` has written files");
        end
    }

    fn files(&self, folder: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        let folder = self.path(folder);
        let entries = walkdir::WalkDir::new(&folder).into_iter().flatten();
        let files = entries.filter_map(|entry| {
            let inside = entry.path().strip_prefix(&folder).unwrap();
            Some((inside.to_owned(), fs::read(entry.path()).ok()?))
        });
        files.collect()
    }

    fn token(&self) -> String {
        self.value("MAIL_TOKEN")
    }

    #[track_caller]
    fn assert_deploys_same(&self, other: &Self) {
        let [own, others] = [self, other].map(|one| one.files("generated/shop/hosts"));
        assert!(own.keys().any(|path| path.ends_with("tls.key")));
        assert!(own == others, "hosts would get different files");
        assert_eq!(
            self.fixture.env_values(STORE),
            other.fixture.env_values(STORE)
        );
    }
}

#[test]
fn without_sealed_secrets_a_pipeline_generates_none_by_accident() {
    let job = Laptop::empty();
    job.ok("xtask gen");
    job.assert_refuses("CI=true xtask rollout shop --yes", 1)
        .assert_prints("lacks CACHE_PASSWORD")
        .assert_prints("`cargo xtask secrets seal shop`");
}

#[test]
#[ignore = "needs age"]
fn a_new_reader_gets_the_same_files_and_git_gets_no_value() {
    let first = Laptop::first_clone();
    let second = first.colleague();
    second.assert_deploys_same(&first);
    assert_eq!(second.token(), TOKEN);
    assert_eq!(second.fixture.mode(STORE), 0o600);
    assert_eq!(second.fixture.mode("shop/provided"), 0o700);
    first.ok("git log --patch");
    let changed = first.ok("git show --name-only --format=").stdout;
    assert_eq!(changed.lines().count(), 4, "{changed}");
    second.ok("xtask secrets seal shop; xtask check");
    assert_eq!(second.ok("git status --porcelain").stdout, "");
}

#[test]
#[ignore = "needs age"]
fn a_key_comes_from_a_file_a_variable_or_a_command() {
    let first = Laptop::first_clone();
    let job = first.non_reader();
    let key = job.ok("age-keygen -o ~/key; age-keygen -y ~/key").stdout;
    first.ok(&format!(
        "xtask secrets add-reader shop pipeline {key}commit"
    ));
    job.ok("git pull -q");
    for source in [
        "LURUS_KEY= LURUS_KEY_FILE=~/key",
        "LURUS_KEY=$(sed 's/$/\\r/' ~/key)",
        "LURUS_KEY_COMMAND='cat ~/key'",
        &format!(
            "LURUS_KEY=$(cat {}/.ssh/id_ed25519)",
            first.home.path().display()
        ),
    ] {
        job.ok(&format!(
            "git clean -fdxq; CI=true {source} xtask secrets shop --on hosts"
        ));
        job.assert_deploys_same(&first);
    }
}

#[test]
#[ignore = "needs age"]
fn status_and_plans_write_nothing() {
    let first = Laptop::first_clone();
    first.ok("git clean -fdxq");
    first
        .assert_refuses("xtask status shop --on hosts", 2)
        .assert_prints("no route");
    first
        .assert_refuses("xtask rollout shop --plan", 1)
        .assert_prints("no route");
    first
        .assert_refuses("xtask secrets rotate shop --on hosts --plan", 1)
        .assert_prints("no route");
    first
        .assert_refuses("xtask rollout shop --plan plan.sh", 1)
        .assert_prints("`cargo xtask secrets shop --on hosts`");
}

#[test]
#[ignore = "needs age"]
fn a_colleague_knows_which_value_is_deployed() {
    let first = Laptop::first_clone();
    let second = first.colleague();
    let deployed = first.fixture.read(COPY);
    first
        .ok("echo sixteen-characters | xtask secrets set shop CACHE_PASSWORD; commit")
        .assert_prints("`cargo xtask secrets rotate shop CACHE_PASSWORD --on hosts`");
    second.ok("git pull -q; git clean -fdxq; xtask secrets seal shop");
    assert_eq!(second.fixture.read(COPY), deployed);
    second.assert_deploys_same(&first);

    first.ok("xtask secrets shop --on hosts --allow-danger; commit");
    second.ok("git pull -q; xtask secrets shop --on hosts");
    assert!(second.fixture.read(COPY).contains("sixteen-characters"));
    second.assert_deploys_same(&first);
}

#[test]
#[ignore = "needs age"]
fn no_value_is_lost_to_a_deletion_a_reset_or_a_conflict() {
    let first = Laptop::first_clone();
    let second = first.colleague();
    second
        .ok("rm generated/shop/.env; xtask secrets shop --on hosts")
        .assert_prints("restored:");
    second.assert_deploys_same(&first);
    second.ok("echo value-1 | xtask secrets set shop MAIL_TOKEN; git reset -q --hard");
    second
        .assert_refuses("xtask secrets shop", 1)
        .assert_prints("lacks this clone's version of MAIL_TOKEN");
    second
        .ok("xtask secrets seal shop --theirs; grep -rq value-1 generated/shop/provided/backup.d");
    assert_eq!(second.token(), TOKEN);

    for (option, winner) in [("--theirs", "pushed--theirs"), ("--ours", "value-2")] {
        first.ok(&format!(
            "echo pushed{option} | xtask secrets set shop MAIL_TOKEN; commit"
        ));
        let edited = second
            .fixture
            .read(STORE)
            .replacen(&second.token(), "value-2", 1);
        second.fixture.write(STORE, &edited);
        second.ok("git pull -q");
        second
            .assert_refuses("xtask secrets shop", 1)
            .assert_prints("have changed MAIL_TOKEN")
            .assert_prints(option);
        second.ok(&format!(
            "xtask secrets seal shop {option}; grep -rq value-2 generated"
        ));
        second.ok("git clean -fdXq; xtask secrets seal shop");
        assert_eq!(second.token(), winner);
    }
}

#[test]
#[ignore = "needs age"]
fn a_removed_reader_opens_nothing_new() {
    let first = Laptop::first_clone();
    let second = first.colleague();
    second.ok("age -d -i ~/.ssh/id_ed25519 secrets/shop/cluster-key.age | grep ^AGE- >~/kept");
    let opened = "find secrets -name '*.age' -exec age -d -i ~/kept -i ~/.ssh/id_ed25519 -o ~/out {} ';' -print";
    second
        .ok(opened)
        .assert_prints("secrets/shop/MAIL_TOKEN.age");
    first
        .ok("mkdir secrets/other; cp secrets/shop/readers secrets/other; xtask secrets remove-reader shop second; commit")
        .assert_prints("cargo xtask secrets remove-reader other second\n")
        .assert_prints("cargo xtask secrets rotate shop --on hosts\n")
        .assert_prints("cargo xtask secrets rotate shop --ca --on hosts\n")
        .assert_prints("`cargo xtask secrets set shop MAIL_TOKEN`")
        .assert_prints("cannot rotate these:\n  DATA_KEY");
    second.ok("git pull -q");
    assert_eq!(second.ok(opened).stdout, "");
    second
        .assert_refuses("xtask rollout shop", 1)
        .assert_prints("ask a reader (first)");
    first.ok("git clean -fdxq; xtask secrets shop --on hosts");
    first.assert_deploys_same(&second);
}

#[test]
#[ignore = "needs age"]
fn a_renamed_cluster_keeps_its_secrets() {
    let first = Laptop::first_clone();
    let values = first.fixture.env_values(STORE);
    first.ok("git clean -fdxq; TEAM=store; xtask gen; xtask secrets store --on hosts; xtask check");
    assert_eq!(first.fixture.env_values("store/.env"), values);
}

/// The archive has a repository of that release after a reader was removed and `MAIL_TOKEN` was set again, with its working copy and its key.
#[test]
#[ignore = "needs age"]
fn what_release_0_3_has_sealed_opens_without_loss() {
    let first = Laptop::with_key();
    first.ok("git init -q; xtask gen; tar -xzf \"$CARGO_MANIFEST_DIR/releases/46e084a9-sealed.tar.gz\"; mv reader.key ~/.ssh/id_ed25519; commit");
    let state = |clone: &Laptop| {
        let mut files = clone.files("generated/shop/provided/tls.d");
        files.retain(|path, _| !path.ends_with("examined.txt"));
        (clone.fixture.env_values(STORE), files)
    };
    let before = state(&first);
    assert_eq!((before.0.len(), before.1.len()), (3, 5));
    first
        .ok("xtask check")
        .assert_prints("`cargo xtask secrets seal shop` once");

    let second = first.non_reader();
    second.ok(&format!(
        "cp {}/.ssh/id_ed25519 ~/.ssh",
        first.home.path().display()
    ));
    second.run("CI=true xtask rollout shop --yes", 1);
    assert!(state(&second) == before);
    assert_eq!(second.ok("git status --porcelain").stdout, "");
    second.ok("xtask secrets seal shop; git diff --exit-code -- '*.age'");

    first
        .ok("xtask secrets seal shop; commit; xtask check")
        .assert_not_printed("warning: secrets/");
    for clone in [&first, &second] {
        assert!(state(clone) == before);
        assert!(
            clone
                .fixture
                .read(STORE)
                .contains("MAIL_TOKEN=deployed-token\n")
        );
    }
}

/// The archive has a repository of that release with its labels and its key. `MAIL_TOKEN` was set again; `older/` has its first version.
#[test]
#[ignore = "needs age"]
fn what_release_0_4_has_sealed_opens_and_keeps_its_lineage() {
    let first = Laptop::with_key();
    first.ok("git init -q; xtask gen; tar -xzf \"$CARGO_MANIFEST_DIR/releases/87ff35ca-sealed.tar.gz\"; mv reader.key ~/.ssh/id_ed25519; mv older ~; commit");
    let state = || {
        let mut files = first.files("generated/shop/provided/tls.d");
        files.retain(|path, _| path.ends_with("ca.key") || path.ends_with("ca.crt"));
        (first.fixture.env_values(STORE), files)
    };
    let before = state();
    assert_eq!((before.0.len(), before.1.len()), (3, 3));
    first
        .ok("xtask check")
        .assert_not_printed("warning: secrets/");
    first.ok("git clean -fdxq; xtask secrets shop --on hosts; xtask secrets seal shop");
    assert!(state() == before);
    // Only a member's certificate may be due for renewal by now.
    first.ok("git diff --exit-code -- secrets ':!*/cache-1/*'");

    first.ok("cp ~/older/* secrets/shop; commit; git clean -fdxq; xtask secrets seal shop; xtask secrets shop --on hosts");
    assert_eq!(first.value("MAIL_TOKEN"), "token-2");
}
