//! Allows only one run at a time on a Docker host: runs of all clusters use the same networks and ports, and delete existing data.
//!
//! In: the ID of a Docker host. Out: a [`Lock`], which is held until it is dropped. The operating system releases it when the process
//! ends, even after a crash, so no stale lock remains.

use std::fs::{File, TryLockError};
use std::path::Path;

use anyhow::{Context, Result, bail};

/// The lock for the only run on an engine.
pub struct Lock {
    _file: File,
}

impl Lock {
    /// Takes the lock of the engine `id`. Fails when another run on this machine holds it.
    pub fn acquire(id: &str) -> Result<Self> {
        Self::acquire_in(&std::env::temp_dir(), id)
    }

    fn acquire_in(directory: &Path, id: &str) -> Result<Self> {
        // An ID may contain characters with a special meaning in paths.
        let name: String = id.chars().filter(char::is_ascii_alphanumeric).collect();
        let path = directory.join(format!("lurus-e2e-{name}.lock"));
        let error_context = || format!("cannot lock {}", path.display());
        let mut options = File::options();
        let options = options.create(true).truncate(false).write(true);
        let file = options.open(&path).with_context(error_context)?;
        match file.try_lock() {
            Ok(()) => Ok(Self { _file: file }),
            Err(TryLockError::WouldBlock) => bail!(
                "another end-to-end test is running on this Docker host and uses the same networks and ports: wait until it has finished"
            ),
            Err(TryLockError::Error(error)) => Err(error).with_context(error_context),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_run_on_one_engine_is_refused_until_the_first_has_ended() {
        let directory = std::env::temp_dir();
        let engine = format!("test-{}", std::process::id());
        let first = Lock::acquire_in(&directory, &engine).unwrap();
        let Err(refusal) = Lock::acquire_in(&directory, &engine) else {
            panic!("two runs hold one lock");
        };
        let refusal = refusal.to_string();
        assert!(refusal.contains("another end-to-end test"), "{refusal}");
        assert!(Lock::acquire_in(&directory, "another").is_ok());
        drop(first);
        assert!(Lock::acquire_in(&directory, &engine).is_ok());
    }
}
