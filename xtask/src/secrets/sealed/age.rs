//! Runs `age` and `age-keygen`. Keys and values only pass through pipes, never through a command line or a temporary file.

use std::io::{self, Write as _};
use std::process::{Command, Stdio};
use std::thread;

use camino::{Utf8Path, Utf8PathBuf};

use crate::system::outcome::Failure;

/// What a program printed, or the first line of its error.
type AgeOutput = Result<Vec<u8>, String>;

/// Why a file does not open. The words of `age` are not kept, because they may quote the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DecryptError {
    /// It is encrypted to other keys.
    WrongKey,
    /// The identity is no private key that `age` can use.
    BadIdentity,
    /// The identity's passphrase is wrong, or could not be asked for.
    Passphrase,
    Damaged,
}

pub(super) fn ensure_installed() -> Result<(), Failure> {
    run("age", &["--version"], b"").map(drop)
}

/// Encrypts to public keys. Unlike a recipients file, `--recipient` fails on a key that `age` does not support.
pub(super) fn encrypt(recipients: &[&str], plaintext: &[u8]) -> Result<AgeOutput, Failure> {
    let mut arguments = vec!["--armor"];
    arguments.extend(recipients.iter().flat_map(|key| ["--recipient", key]));
    run("age", &arguments, plaintext)
}

pub(super) fn decrypt(
    identity: &Identity,
    sealed: &[u8],
) -> Result<Result<Vec<u8>, DecryptError>, Failure> {
    // Standard input may be needed for the identity.
    let mut copy = tempfile::NamedTempFile::new()?;
    copy.write_all(sealed)?;
    let file: &Utf8Path = copy.path().try_into()?;
    let (source, input) = match identity {
        Identity::File(path) => (path.as_str(), ""),
        Identity::Text(text) => ("-", text.as_str()),
    };
    let arguments = ["--decrypt", "--identity", source, file.as_str()];
    Ok(run("age", &arguments, input.as_bytes())?.map_err(|why| {
        if why.starts_with("reading \"") {
            DecryptError::BadIdentity
        } else if why.contains("no identity matched") || why.contains("did not match") {
            DecryptError::WrongKey
        } else if why.contains("passphrase") || why.contains("password") {
            DecryptError::Passphrase
        } else {
            DecryptError::Damaged
        }
    }))
}

/// A new private key.
pub(super) fn generate_key() -> Result<String, Failure> {
    let printed = run("age-keygen", &[], b"")?;
    let printed = printed.map_err(|why| Failure::Machine(format!("age-keygen: {why}")))?;
    let printed = String::from_utf8_lossy(&printed);
    let key = printed.lines().find(|line| !line.starts_with('#'));
    key.map(str::to_owned)
        .ok_or_else(|| Failure::Machine("age-keygen printed no key".to_owned()))
}

/// The public half of a private age key; `None` if the text is none.
pub(super) fn public_key(private: &str) -> Result<Option<String>, Failure> {
    let printed = run("age-keygen", &["-y"], private.as_bytes())?.unwrap_or_default();
    let printed = String::from_utf8_lossy(&printed);
    Ok(printed.lines().next().map(str::to_owned))
}

/// Whether a file begins and ends as `age --armor` writes it, and has no conflict markers.
pub(super) fn is_complete(file: &[u8]) -> bool {
    let file = file.trim_ascii_end();
    file.starts_with(b"-----BEGIN AGE ENCRYPTED FILE-----")
        && file.ends_with(b"-----END AGE ENCRYPTED FILE-----")
        && !file.contains(&b'<')
}

fn run(program: &str, arguments: &[&str], input: &[u8]) -> Result<AgeOutput, Failure> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped());
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(|error| {
        Failure::Machine(match error.kind() == io::ErrorKind::NotFound {
            true => format!(
                "sealed secrets need `{program}`, which is not on the PATH: run `sudo apt install age` or `brew install age`"
            ),
            false => format!("cannot run `{program}`: {error}"),
        })
    })?;
    let stdin = child.stdin.take();
    let output = thread::scope(|scope| {
        // If it stops reading, its error says why.
        scope.spawn(|| stdin.map(|mut stdin| stdin.write_all(input)));
        child.wait_with_output()
    })?;
    if output.status.success() {
        return Ok(Ok(output.stdout));
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let why = stderr.lines().find_map(|line| line.split_once("error: "));
    Ok(Err(why.map_or_else(
        || output.status.to_string(),
        |(_, why)| why.to_owned(),
    )))
}

/// An SSH or age key. It is not `Debug`, so that it cannot reach a log.
pub(super) enum Identity {
    File(Utf8PathBuf),
    Text(String),
}
