//! What a validator is given, and how its run ends.

use std::fmt;
use std::process::ExitStatus;

use camino::{Utf8Path, Utf8PathBuf};

use super::service::Service;

/// Where a program was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Image(String),
    Path,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Image(image) => f.write_str(image),
            Source::Path => f.write_str("PATH"),
        }
    }
}

/// How a program ended.
#[derive(Debug)]
pub(super) enum Termination {
    /// It exited without being stopped.
    Exited(ExitStatus, String),
    /// It printed the text that the case waits for, and was stopped.
    Printed,
}

impl Termination {
    /// The first message of a program on the PATH that could not run at all; `None` if it ran.
    ///
    /// A launcher whose program is missing exits as a shell does: with 126 if the program cannot be run, and with 127 if it
    /// is not found (POSIX, `env`).
    pub(super) fn launch_error(&self) -> Option<&str> {
        match self {
            Termination::Exited(status, said) if matches!(status.code(), Some(126 | 127)) => {
                let mut lines = said.lines().map(str::trim);
                let first = lines.find(|line| !line.is_empty());
                Some(first.unwrap_or("it does not give a reason"))
            }
            Termination::Exited(..) | Termination::Printed => None,
        }
    }
}

/// A program that checks files.
pub(super) struct Validator {
    /// The command, as the table shows it.
    pub(super) label: &'static str,
    /// The programs that must be on the PATH if no image runs the check; empty if only the image of the service can.
    pub(super) programs: &'static [&'static str],
    /// What to install. If the program checks services, it completes the text "put … on the PATH".
    pub(super) install_hint: &'static str,
    pub(super) privileges: Privileges,
    pub(super) checks: Checks,
    /// Returns the command that runs the check, with the arguments that make the program check its files instead of serving.
    pub(super) check_command: fn(&CheckPaths<'_>) -> Vec<String>,
    /// What that command reads from its standard input.
    pub(super) input: fn(&CheckPaths<'_>) -> Option<String>,
    /// For a program that has no check of its own: it is started, and stopped as soon as it prints this text.
    pub(super) ready_text: Option<&'static str>,
    /// Evaluates the end of the program; the error is the program's message.
    pub(super) evaluate: fn(&Source, &Termination) -> Result<(), String>,
}

/// What a program checks.
pub(super) enum Checks {
    /// Single files, without an image.
    Files(fn(&Utf8Path) -> bool),
    /// A part of a service, in its image if possible; `None` for a service that it does not check.
    Services(fn(&Service) -> Option<Subject>),
}

/// The part of a service that is checked.
pub(super) enum Subject {
    /// A file, by its path in the container.
    File(String),
    /// A file of tests on this machine, and the container's folder with the files that they test.
    Tests(Utf8PathBuf, &'static str),
    Command,
}

/// The rights that a program needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Privileges {
    Any,
    /// The rights of root, including administration of the network.
    Root,
}

/// The paths that a program uses during a check.
pub(super) struct CheckPaths<'a> {
    pub(super) case: &'a Case<'a>,
    pub(super) config: String,
    /// A directory that it may write to.
    pub(super) scratch: Utf8PathBuf,
    /// The made-up values of secrets, for compose.
    pub(super) env_file: Utf8PathBuf,
}

/// One check by one program.
pub(super) struct Case<'a> {
    pub(super) validator: &'static Validator,
    /// The checked file or service, as the table shows it.
    pub(super) artifact: String,
    /// The checked file, or the file that contains the checked command.
    pub(super) file: Utf8PathBuf,
    /// The path of the checked file in the service's container; for tests, that of the tested folder.
    pub(super) container_path: Option<String>,
    /// The service that reads the file. Its image may run the check.
    pub(super) service: Option<&'a Service>,
}
