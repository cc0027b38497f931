//! A directory of generated files of a test's own, and what a command prints and ends with there.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

/// A directory of generated files of its own.
pub(crate) struct Fixture {
    pub(crate) root: tempfile::TempDir,
    parts: &'static str,
}

/// What a command wrote.
pub(crate) struct CommandOutput {
    /// To its standard output.
    pub(crate) stdout: String,
    /// To its standard output, and then to its standard error.
    pub(crate) combined: String,
}

impl Fixture {
    pub(crate) fn empty() -> Fixture {
        Fixture::empty_with("")
    }

    /// Like [`Fixture::with_parts`], before `gen`.
    pub(crate) fn empty_with(parts: &'static str) -> Fixture {
        Fixture {
            parts,
            root: tempfile::tempdir().unwrap(),
        }
    }

    /// With the files of every cluster.
    pub(crate) fn fresh() -> Fixture {
        Fixture::with_parts("")
    }

    /// With the files of `minimal` on hosts, and of only these parts: the stores `pg`, `redis`, `nats` and `clickhouse`,
    /// the targets `local` and `k3s`, and the cluster `small`. Each command compiles them again.
    pub(crate) fn with_parts(parts: &'static str) -> Fixture {
        static GENERATED: Mutex<BTreeMap<&str, Fixture>> = Mutex::new(BTreeMap::new());
        let mut all = GENERATED.lock().unwrap_or_else(PoisonError::into_inner);
        let written = all.entry(parts).or_insert_with(|| {
            let fixture = Fixture::empty_with(parts);
            fixture.run("gen", 0);
            fixture
        });
        let fixture = Fixture::empty_with(parts);
        for entry in walkdir::WalkDir::new(written.dir()) {
            let entry = entry.unwrap();
            let inside = entry.path().strip_prefix(written.dir()).unwrap();
            let to = fixture.dir().join(inside);
            match entry.file_type().is_dir() {
                true => fs::create_dir_all(to).unwrap(),
                false => drop(fs::copy(entry.path(), to).unwrap()),
            }
        }
        fixture.write(DIGESTS, &written.read(DIGESTS));
        fixture
    }

    pub(crate) fn dir(&self) -> PathBuf {
        self.root.path().join("generated")
    }

    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.dir().join(path)
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    }

    pub(crate) fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    /// A command as it is typed, on these files.
    pub(crate) fn command(&self, command_line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_commands"));
        command.arg("--generated").arg(self.dir());
        command.args(command_line.split_whitespace());
        command
            .env("PARTS", self.parts)
            .env_remove("CLICOLOR_FORCE");
        command.current_dir(self.root.path());
        command
    }

    /// Runs a command, which ends with this code.
    #[track_caller]
    pub(crate) fn run(&self, command_line: &str, code: i32) -> CommandOutput {
        CommandOutput::of(&mut self.command(command_line), code)
    }

    /// Makes the manifest say that `gen` wrote a file, as an older description would have.
    pub(crate) fn add_stale_file(&self, path: &str, text: &str) {
        self.write(path, text);
        let digest = lurus_spec::file_tree::digest(text.as_bytes());
        let manifest = self.read(".manifest");
        self.write(".manifest", &format!("{manifest}{digest}  {path}\n"));
    }

    /// The values of an env file, by name.
    pub(crate) fn env_values(&self, path: &str) -> BTreeMap<String, String> {
        self.read(path)
            .lines()
            .filter(|line| !line.is_empty() && !line.starts_with('#'))
            .map(|line| line.split_once('=').unwrap())
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    pub(crate) fn mode(&self, path: &str) -> u32 {
        let metadata = fs::metadata(self.path(path)).unwrap();
        metadata.permissions().mode() & 0o777
    }
}

impl CommandOutput {
    #[track_caller]
    pub(crate) fn of(command: &mut Command, code: i32) -> CommandOutput {
        let output = command.output().unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        let printed = stdout.clone() + &String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(code), "{printed}");
        CommandOutput {
            stdout,
            combined: printed,
        }
    }

    #[track_caller]
    pub(crate) fn assert_prints(self, text: &str) -> CommandOutput {
        let output = &self.combined;
        assert!(output.contains(text), "`{text}` is not in:\n{output}");
        self
    }

    #[track_caller]
    pub(crate) fn assert_not_printed(self, text: &str) -> CommandOutput {
        let output = &self.combined;
        assert!(!output.contains(text), "`{text}` is in:\n{output}");
        self
    }
}

pub(crate) const DIGESTS: &str = "../.generated.lock";
pub(crate) const CONFIG: &str = "minimal/local/config/nats-1/nats/nats.conf";

/// Makes the committed files those of a description that said something else of one setting.
pub(crate) fn with_previous_setting(fixture: &Fixture, setting: &str, output: &str) -> String {
    let path = "minimal/settings.txt";
    let recorded = fixture.read(path);
    let begin = format!("{setting} = ");
    let line = recorded.lines().find(|line| line.starts_with(&begin));
    let line = line.unwrap_or_else(|| panic!("nothing is said of {setting}"));
    fixture.write(
        path,
        &recorded.replace(line, &format!("{begin}\"{output}\"")),
    );
    line[begin.len()..].trim_matches('"').to_owned()
}
