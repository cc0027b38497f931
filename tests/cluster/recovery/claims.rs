//! What a cluster claims for its data, with the procedures of its runbook that bring it back.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use lurus_e2e::results::format_duration;
use lurus_e2e::runbook::RunbookStep;

/// The claims of a cluster, with the commands that prove them.
#[derive(Debug)]
pub(super) struct Claims {
    /// The folder in which commands run.
    pub(super) directory: PathBuf,
    /// The service that keeps the backups.
    pub(super) repository: String,
    /// Where it tells its metrics, seen from inside.
    pub(super) metrics_address: String,
    pub(super) stores: Vec<Store>,
    /// Brings back everything from the repository alone.
    pub(super) site_restore: Vec<RunbookStep>,
    /// A host that can be lost, if the runbook has examples for one without the backups.
    pub(super) host: Option<Host>,
    pub(super) bucket: Bucket,
}

/// A host whose members get their data from the others.
#[derive(Debug)]
pub(super) struct Host {
    pub(super) name: String,
    /// Brings back its members on a new machine.
    pub(super) steps: Vec<RunbookStep>,
}

/// A bucket of S3 that the backups can be moved to. The test provides the store that has it.
#[derive(Clone, Debug)]
pub(super) struct Bucket {
    /// The name of the store among the services.
    pub(super) service: &'static str,
    /// The address of the store, seen from inside.
    pub(super) store: &'static str,
    /// The name of the bucket.
    pub(super) name: &'static str,
    /// Replaces the files of the cluster with those of a description that has the bucket, and starts the repository with them.
    pub(super) r#move: String,
}

/// A component whose data is copied.
#[derive(Debug)]
pub(super) struct Store {
    pub(super) component: String,
    /// How much may be missing, if the cluster claims something.
    pub(super) max_data_loss: Option<Duration>,
    /// How long it may take until the data is back.
    pub(super) max_restore_time: Option<Duration>,
    /// Copies it, as its schedule does.
    pub(super) backup_command: String,
    /// Tries its newest copy, as its schedule does.
    pub(super) r#try: String,
    /// Whether a single table or database of it can be restored.
    pub(super) has_partial_restore: bool,
}

impl Claims {
    /// Whether the data of this component is copied.
    pub(super) fn has_store(&self, component: &str) -> bool {
        self.store(component).is_ok()
    }

    /// The store of this component.
    pub(super) fn store(&self, component: &str) -> Result<&Store> {
        let mut stores = self.stores.iter();
        let store = stores.find(|store| store.component == component);
        store.with_context(|| format!("{component} is not backed up"))
    }
}

impl Store {
    /// Checks that a loss and a return are within the claim, if there is one.
    pub(super) fn check_within_claim(&self, lost: Duration, took: Duration) -> Result<()> {
        for (what, measured, claimed) in [
            ("is lost", lost, self.max_data_loss),
            ("passed until it was restored", took, self.max_restore_time),
        ] {
            let claimed = claimed.unwrap_or(Duration::MAX);
            ensure!(
                measured <= claimed,
                "{} {what}, and {} are claimed",
                format_duration(measured),
                format_duration(claimed)
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_is_held_to_what_is_claimed() {
        let store = Store {
            component: "pg".to_owned(),
            max_data_loss: Some(Duration::from_secs(60)),
            max_restore_time: None,
            backup_command: String::new(),
            r#try: String::new(),
            has_partial_restore: true,
        };
        let long = Duration::from_secs(61);
        store
            .check_within_claim(Duration::from_secs(60), long)
            .unwrap();
        let why = store
            .check_within_claim(long, long)
            .unwrap_err()
            .to_string();
        assert_eq!(why, "61 s is lost, and 60 s are claimed");
    }
}
