//! Reads the metrics of the repository.
//!
//! In: the text that Prometheus reads. Out: single values.

use std::time::Duration;

use anyhow::{Context as _, Result};

/// The text of all metrics.
pub(super) struct Metrics(pub(super) String);

impl Metrics {
    /// The value of a metric for a store.
    pub(super) fn value(&self, name: &str, store: &str) -> Result<f64> {
        let series = format!("{name}{{store=\"{store}\"}} ");
        let mut lines = self.0.lines();
        let value = lines.find_map(|line| line.strip_prefix(&series));
        let value = value.with_context(|| format!("the repository has no {name} of {store}"))?;
        let value = value.trim();
        value
            .parse::<f64>()
            .with_context(|| format!("{name} is {value}"))
    }

    /// The value of a metric that counts seconds.
    pub(super) fn seconds(&self, name: &str, store: &str) -> Result<Duration> {
        Ok(Duration::try_from_secs_f64(self.value(name, store)?)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_belongs_to_its_store() {
        let text = "# HELP backup_things x\nbackup_things{store=\"pg-2\"} 1\nbackup_things{store=\"pg\"} 2.5e3\n";
        let metrics = Metrics(text.to_owned());
        assert_eq!(metrics.value("backup_things", "pg").unwrap(), 2500.0);
        let missing = metrics.value("backup_things", "redis").unwrap_err();
        assert!(missing.to_string().contains("redis"), "{missing}");
    }
}
