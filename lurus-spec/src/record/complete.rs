//! The complete list of changes between two records, for reviewers.

use super::{Change, Record};

/// The option of [`Subject::Cluster`](super::Subject::Cluster) that has the version of Lurus.
pub const LURUS_VERSION: &str = "lurus_version";

/// Every value that differs, by subject, also those of new and removed subjects.
///
/// The `option` of a change is the path of its value, and begins with the name of the option: `max_memory`, `env[PORT]`,
/// `receiver[oncall].url`. It is empty for the subject itself. Paths and values are users' text.
///
/// If an earlier release wrote `old`, the list has [`LURUS_VERSION`], and only what such a record can show.
pub fn leaf_changes(old: &Record, new: &Record) -> Vec<Change> {
    old.changes(new)
}
