//! What an edge does beyond routing.

use std::collections::BTreeSet;

use crate::literal::Name;
use crate::report::Origin;

/// Additions to a [`ServedName`](super::ServedName).
#[derive(Clone, Debug, Default)]
pub(crate) struct ServedDetails {
    pub(crate) denied_paths: Vec<DeniedPath>,
    /// Where its routes for assets were described.
    pub(crate) assets: Vec<Origin>,
    /// The settings that an edge of the platform would ignore, by their options.
    pub(crate) proxy_only_settings: Vec<(&'static str, Origin)>,
    pub(crate) compresses: bool,
    /// How its edge orders certificates.
    pub(crate) acme: Option<Acme>,
}

/// A route of a domain name, with the components that its requests reach.
#[derive(Clone, Debug)]
pub struct SiteRoute {
    /// Its prefix or its regular expression.
    pub paths: String,
    /// The edge, and the proxies behind it.
    pub proxies: BTreeSet<Name>,
    /// The components that answer.
    pub servers: BTreeSet<Name>,
}

/// The certificates that an edge orders, and from which CA.
#[derive(Clone, Debug)]
pub(crate) struct Acme {
    pub(crate) certificates: Vec<Name>,
    pub(crate) directory: String,
    /// The PEM certificates by which a private CA's server is verified.
    pub(crate) root: Option<String>,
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
    /// Whether a request for this path is refused.
    pub(crate) fn matches(&self, path: &str) -> bool {
        let path = path.split('?').next().unwrap_or(path).to_ascii_lowercase();
        match self {
            Self::Exact(own) => path.trim_end_matches('/').eq_ignore_ascii_case(own),
            Self::Prefix(own) => path.starts_with(&own.to_ascii_lowercase()),
        }
    }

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

    /// The same in several expressions, each short enough for one word of Nginx.
    pub(crate) fn patterns(all: &[Self]) -> Vec<String> {
        let mut patterns: Vec<String> = Vec::new();
        for one in all.chunks(1).map(Self::pattern) {
            match patterns.last_mut() {
                Some(last) if last.len() + one.len() < 4000 => last.extend(["|", &one]),
                Some(_) | None => patterns.push(one),
            }
        }
        patterns
    }
}
