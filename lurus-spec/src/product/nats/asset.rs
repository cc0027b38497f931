//! What streams and key-value buckets share: to the server, a bucket is a stream.

use std::fmt;

use crate::literal::{Duration, Size};
use crate::model::leaves::{Leaves, Nested};
use crate::product::nats::Subject;
use crate::yaml::{Node, map, seq};

/// A described stream or bucket. Settings have the names of the server's `StreamConfig`.
#[derive(Clone, Debug)]
pub(super) struct Asset {
    /// `stream` or `bucket`.
    pub(super) kind: &'static str,
    pub(super) name: String,
    /// The name of its stream on the server.
    pub(super) stream: String,
    pub(super) subjects: Vec<Subject>,
    /// The settings other than the size that the author left out, and whose default can harm an existing stream.
    pub(super) defaults: Vec<&'static str>,
    pub(super) replicas: u32,
    pub(super) max_bytes: Option<Size>,
    pub(super) refuses_when_full: bool,
    /// The other settings that the description decides.
    pub(super) extra_settings: Vec<(&'static str, Node)>,
    /// Settings that only a new stream gets.
    pub(super) creation_settings: Vec<(&'static str, Node)>,
}

impl Asset {
    pub(super) fn size(&self) -> Size {
        self.max_bytes.unwrap_or(Size::gib(1))
    }

    /// The settings that the description decides. An existing stream keeps all others.
    pub(super) fn settings(&self) -> Vec<(&'static str, Node)> {
        let mut settings = vec![
            ("name", Node::str(self.stream.as_str())),
            ("subjects", seq(self.subjects.iter().map(Subject::as_str))),
            ("storage", Node::str("file")),
            ("num_replicas", Node::from(self.replicas)),
            ("max_bytes", int_node(self.size().bytes())),
        ];
        settings.extend(self.extra_settings.iter().cloned());
        settings
    }

    /// The JSON that `settings.sh` reads.
    pub(super) fn to_json(&self) -> String {
        let size = self.max_bytes.is_none().then_some("max_bytes");
        let parts = [
            ("settings", map(self.settings())),
            ("defaults", seq(self.defaults.iter().copied().chain(size))),
            ("initial", map(self.creation_settings.clone())),
        ];
        map(parts).to_json().trim_end().to_owned()
    }
}

impl fmt::Display for Asset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} `{}`", self.kind, self.name)
    }
}

/// When messages are deleted for their age.
#[derive(Clone, Copy, Debug)]
pub(super) enum Expiry {
    After(Duration),
    Never,
}

impl Expiry {
    pub(super) fn limit(self) -> Option<Duration> {
        match self {
            Self::After(age) => Some(age),
            Self::Never => None,
        }
    }
}

/// To the server, 0 is no limit.
pub(super) fn max_age(expiry: Option<Expiry>) -> Node {
    let limit = expiry.and_then(Expiry::limit);
    limit.map_or(Node::Int(0), nanoseconds)
}

/// The server's duplicate window for a new stream.
pub(super) fn default_duplicate_window(expiry: Option<Expiry>) -> Duration {
    let window = Duration::secs(120);
    let limit = expiry.and_then(Expiry::limit);
    limit.map_or(window, |age| age.min(window))
}

impl fmt::Display for Expiry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::After(age) => write!(f, "for {age}"),
            Self::Never => f.write_str("never expires"),
        }
    }
}

impl Nested for Expiry {
    fn leaves(&self, leaves: &mut Leaves) {
        match self {
            Self::After(age) => leaves.value("", age),
            Self::Never => leaves.value("", self),
        }
    }
}

pub(super) fn nanoseconds(time: Duration) -> Node {
    int_node(time.as_millis().saturating_mul(1_000_000))
}

fn int_node(number: u64) -> Node {
    Node::Int(i64::try_from(number).unwrap_or(i64::MAX))
}
