//! The log that waits in a member until the repository takes it.
//!
//! In: the services of the project, and the name of a member. Out: a member that drops what it cannot send at once, as it does when
//! its disk has no more room for its log.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use lurus_e2e::files::read;
use lurus_e2e::layout::Layout;
use lurus_spec::targets::compose::programs::LINKED_CONFIG_PREFIX;

/// The queue of a member that lets nothing wait.
pub(super) struct WalQueue {
    /// The settings of the program that sends the log. It reads them each time.
    file: PathBuf,
    original_settings: String,
}

/// Where these settings are in a member.
const FOLDER: &str = "/etc/pgbackrest";

/// The setting that says how much may wait.
const QUEUE_LIMIT: &str = "archive-push-queue-max=";

impl WalQueue {
    /// Lets nothing wait in a member from now on.
    pub(super) fn shrink_limit(layout: &Layout, member: &str) -> Result<Self> {
        let service = layout.service(member);
        let mounts = service.map_or_default(|service| service.mounts());
        let folder = mounts
            .iter()
            .find(|mount| mount.target.trim_start_matches(LINKED_CONFIG_PREFIX) == FOLDER);
        let folder = folder.with_context(|| format!("{member} has no files in {FOLDER}"))?;
        let file = Path::new(folder.source).join("pgbackrest.conf");
        let original_settings = read(&file)?;
        std::fs::write(&file, with_tiny_limit(&original_settings)?)?;
        Ok(Self {
            file,
            original_settings,
        })
    }

    /// Lets as much wait as before.
    pub(super) fn restore_limit(self) -> Result<()> {
        Ok(std::fs::write(self.file, self.original_settings)?)
    }
}

/// The settings with room for less than one segment.
fn with_tiny_limit(settings: &str) -> Result<String> {
    let mut lines = settings.lines();
    let free_space = lines.find(|line| line.starts_with(QUEUE_LIMIT));
    let free_space = free_space.context("the settings do not say how much WAL may be queued")?;
    Ok(settings.replace(free_space, &format!("{QUEUE_LIMIT}1MiB")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_room_changes() {
        let settings = "[global:archive-push]\narchive-push-queue-max=5GiB\n\n[pg]\n";
        let closed = settings.replace("5GiB", "1MiB");
        assert_eq!(with_tiny_limit(settings).unwrap(), closed);
        assert!(with_tiny_limit("[pg]\n").is_err());
    }
}
