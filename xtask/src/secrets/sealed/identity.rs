//! The private key of whoever runs the command: from a variable, a file or a command.

use std::env;
use std::process::{Command, Stdio};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;

use super::age::{self, Identity};
use super::readers::is_private;
use crate::system::outcome::Failure;

const KEY_VARIABLE: &str = "LURUS_KEY";
const KEY_FILE_VARIABLE: &str = "LURUS_KEY_FILE";
const KEY_COMMAND_VARIABLE: &str = "LURUS_KEY_COMMAND";
/// The files in the home folder that are tried if no variable is set.
const DEFAULT_KEY_FILES: [&str; 2] = [".ssh/id_ed25519", ".ssh/id_rsa"];

/// How to name another key.
pub(super) const CHOOSE_KEY_HINT: &str = "set LURUS_KEY_FILE to its path, LURUS_KEY to the key itself, or LURUS_KEY_COMMAND to a command that prints it";

/// The keys to try, each with where it comes from.
pub(super) fn find() -> Result<Vec<(String, Identity)>, Failure> {
    // A pipeline sets a secret that a job may not have to the empty string.
    let variable = |name| env::var(name).ok().filter(|value| !value.trim().is_empty());
    let text = |key: &str| Identity::Text(format!("{}\n", key.trim().replace('\r', "")));
    if let Some(key) = variable(KEY_VARIABLE) {
        return Ok(vec![(KEY_VARIABLE.to_owned(), text(&key))]);
    }
    if let Some(path) = variable(KEY_FILE_VARIABLE) {
        if is_private(&path) || !Utf8Path::new(&path).exists() {
            return Err(Failure::Machine(format!(
                "{KEY_FILE_VARIABLE} is not the path of a file; for your key, {CHOOSE_KEY_HINT}"
            )));
        }
        return Ok(vec![(path.clone(), Identity::File(path.into()))]);
    }
    if let Some(line) = variable(KEY_COMMAND_VARIABLE) {
        return Ok(vec![(
            KEY_COMMAND_VARIABLE.to_owned(),
            text(&run_key_command(&line)?),
        )]);
    }
    let home = Utf8PathBuf::from(variable("HOME").unwrap_or_default());
    let files = DEFAULT_KEY_FILES
        .iter()
        .filter(|file| home.join(file).exists());
    let files = files.map(|file| (format!("~/{file}"), Identity::File(home.join(file))));
    Ok(files.collect())
}

fn run_key_command(line: &str) -> Result<String, Failure> {
    // The shell would print it as a command that it cannot find.
    if is_private(line) {
        return Err(Failure::Machine(format!(
            "{KEY_COMMAND_VARIABLE} contains a private key: set {KEY_VARIABLE} instead"
        )));
    }
    let mut shell = Command::new("sh");
    // A password manager may have to ask something.
    shell.stdin(Stdio::inherit()).stderr(Stdio::inherit());
    let output = shell.args(["-c", line]).output()?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy_owned(output.stdout)),
        false => Err(Failure::Machine(format!(
            "the command in {KEY_COMMAND_VARIABLE} failed ({}): sign in to your password manager, and try again",
            output.status
        ))),
    }
}

impl Identity {
    /// Its public key, if that can be had without a passphrase.
    pub(super) fn public_key(&self) -> Result<Option<String>, Failure> {
        match self {
            Self::Text(text) => age::public_key(text),
            Self::File(path) => match fs::read_to_string(format!("{path}.pub")) {
                Ok(beside) => Ok(Some(beside)),
                Err(_) => age::public_key(&String::from_utf8_lossy(&fs::read(path)?)),
            },
        }
    }
}
