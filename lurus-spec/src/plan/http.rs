//! What an edge does beyond routing.

use crate::report::Origin;

/// Additions to a [`ServedName`](super::ServedName).
#[derive(Clone, Debug, Default)]
pub(crate) struct ServedDetails {
    pub(crate) denied: Vec<DeniedPath>,
    /// Where its routes for assets were described.
    pub(crate) assets: Vec<Origin>,
}

/// A path that an edge does not forward.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DeniedPath {
    /// This path, with or without a slash at its end.
    Exact(String),
    /// Every path that begins so.
    Prefix(String),
}

impl DeniedPath {
    /// A regular expression that matches any of them; empty if there is none.
    pub(crate) fn pattern(all: &[Self]) -> String {
        // Paths have no other characters with a meaning there.
        let escaped = |path: &str| path.replace('.', "[.]").replace('+', "[+]");
        let each = all.iter().map(|denied| match denied {
            // Java servers ignore what follows a semicolon.
            Self::Exact(path) => format!("^{}/?(;|$)", escaped(path)),
            Self::Prefix(path) => format!("^{}", escaped(path)),
        });
        each.collect::<Vec<_>>().join("|")
    }
}
