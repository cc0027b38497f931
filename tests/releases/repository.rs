//! A team's repository with the files of a release, in which today's commands run.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use flate2::read::GzDecoder;
use fs_err as fs;
use tempfile::TempDir;

use crate::descriptions::Release;

pub(crate) struct Repository {
    release: Release,
    /// Has the clone, the home folder with the doubles of `ssh.sh`, and a folder for each host.
    folder: TempDir,
}

impl Repository {
    /// With the `generated/` of that release.
    pub(crate) fn of(release: Release) -> Self {
        let repository = Self::empty(release);
        unpack(release.commit, &repository.path("generated"));
        repository
    }

    pub(crate) fn empty(release: Release) -> Self {
        let folder = TempDir::new().unwrap();
        fs::create_dir(folder.path().join("clone")).unwrap();
        let double = fs::canonicalize("releases/ssh.sh").unwrap();
        for tool in ["ssh", "sudo", "timeout"] {
            fs::os::unix::fs::symlink(&double, folder.path().join(tool)).unwrap();
        }
        Self { release, folder }
    }

    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.folder.path().join("clone").join(path)
    }

    /// The `/opt/lurus` of a host.
    pub(crate) fn host(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap()
    }

    /// Runs a script in the clone. It has the commands `xtask` and `commit`.
    fn output(&self, script: &str) -> Output {
        const FUNCTIONS: &str = r#"PATH=$HOME:$PATH
            xtask() { "$PROGRAM" --generated generated "$@"; }
            commit() { git init -q; git add -A; git -c user.name=test -c user.email=test@example.com commit -qm change --allow-empty; }"#;
        let root = fs::canonicalize(format!("releases/{}", self.release.root)).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{FUNCTIONS}\n{script}")]);
        shell.current_dir(self.path("")).env_clear();
        shell.env("PATH", std::env::var_os("PATH").unwrap());
        shell.env("CARGO_MANIFEST_DIR", root);
        shell.envs([("HOME", self.folder.path()), ("HOSTS", self.folder.path())]);
        shell.envs([
            ("PROGRAM", env!("CARGO_BIN_EXE_upgraded")),
            ("RELEASE", self.release.commit),
            ("USER", "first"),
        ]);
        shell.output().unwrap()
    }

    /// What a script prints. It has to end with this code.
    #[track_caller]
    pub(crate) fn run(&self, script: &str, code: i32) -> String {
        printed(&self.output(script), code)
    }

    /// Runs `gen`, and gives the consent that it asks for if it stops only for changed defaults. Returns what the last `gen` printed.
    #[track_caller]
    pub(crate) fn upgrade(&self) -> String {
        let first = self.output("xtask gen");
        if first.status.success() {
            return printed(&first, 0);
        }
        let refusal = printed(&first, 1);
        let mut errors = refusal.lines().filter(|line| line.starts_with("error"));
        let is_default = |line: &str| line.contains(" changes a default of ");
        assert!(errors.all(is_default), "{refusal}");
        let (_, advice) = refusal.rsplit_once("cargo xtask gen ").expect(&refusal);
        let options = advice.split(['`', '\n']).next().unwrap();
        self.run(&format!("xtask gen {options}"), 0)
    }
}

/// Unpacks `NAME.tar.gz`.
pub(crate) fn unpack(name: &str, into: &Path) {
    let archive = fs::File::open(format!("releases/{name}.tar.gz")).unwrap();
    let mut archive = tar::Archive::new(GzDecoder::new(archive));
    archive.unpack(into).unwrap();
}

#[track_caller]
pub(crate) fn printed(output: &Output, code: i32) -> String {
    // Findings go to standard error, and come before the summary.
    let text = String::from_utf8_lossy(&output.stderr) + String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{text}");
    text.into_owned()
}
