//! What streams and key-value buckets share: to the server, a bucket is a stream.

use std::fmt;

use crate::literal::{Duration, Size};
use crate::model::leaves::{Leaves, Nested};
use crate::product::nats::Subject;
use crate::yaml::{Node, map, seq};

/// The server's duplicate window, unless messages expire sooner.
pub(super) const DEFAULT_WINDOW: Duration = Duration::secs(120);

/// A described stream or bucket. Settings have the names of the server's `StreamConfig`.
#[derive(Clone, Debug)]
pub(super) struct Asset {
    /// `stream` or `bucket`.
    pub(super) kind: &'static str,
    pub(super) name: String,
    /// The name of its stream on the server.
    pub(super) stream: String,
    pub(super) subjects: Vec<Subject>,
    pub(super) has_default_subject: bool,
    pub(super) replicas: u32,
    pub(super) max_bytes: Option<Size>,
    pub(super) refuses_when_full: bool,
    /// The settings that an existing stream keeps unless they have a value here.
    pub(super) optional: Vec<(&'static str, Option<Node>)>,
    /// Further settings of a new stream.
    pub(super) initial: Vec<(&'static str, Node)>,
}

impl Asset {
    pub(super) fn size(&self) -> Size {
        self.max_bytes.unwrap_or(Size::gib(1))
    }

    /// The settings that the description decides. Subjects, replicas and size always are, because the rules count on them.
    pub(super) fn settings(&self) -> Vec<(&'static str, Node)> {
        let mut settings = vec![
            ("name", Node::str(self.stream.as_str())),
            ("subjects", seq(self.subjects.iter().map(Subject::as_str))),
            ("storage", Node::str("file")),
            ("num_replicas", Node::from(self.replicas)),
            ("max_bytes", number(self.size().bytes())),
        ];
        let optional = self.optional.iter().cloned();
        settings.extend(optional.filter_map(|(key, value)| Some((key, value?))));
        settings
    }

    /// The JSON that `settings.sh` reads.
    pub(super) fn to_json(&self) -> String {
        let defaults = [
            self.has_default_subject.then_some("subjects"),
            self.max_bytes.is_none().then_some("max_bytes"),
        ];
        let parts = [
            ("settings", map(self.settings())),
            ("defaults", seq(defaults.into_iter().flatten())),
            ("initial", map(self.initial.clone())),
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

    pub(super) fn max_age(self) -> Node {
        self.limit().map_or(Node::Int(0), nanoseconds)
    }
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
    number(time.as_millis().saturating_mul(1_000_000))
}

fn number(number: u64) -> Node {
    Node::Int(i64::try_from(number).unwrap_or(i64::MAX))
}
