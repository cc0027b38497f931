//! Streams as part of the description.
//!
//! In: names, subjects and limits. Out: a checked [`Stream`]. Defaults and ranges are those of the server's
//! `StreamConfig` (nats-server, `server/stream.go`, v2.10).

use std::fmt;

use crate::component::NamedValue;
use crate::literal::{Duration, Input, LiteralError, Size, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, accept, accept_corrected};
use crate::plan::checked;
use crate::product::nats::Subject;
use crate::product::nats::asset::{Asset, Expiry, default_duplicate_window, max_age, nanoseconds};
use crate::report::Origin;
use crate::yaml::Node;

literal! {
    /// The name of a stream: one to 32 characters of `A`–`Z`, `a`–`z`, `0`–`9`, `_` and `-`.
    ///
    /// Good: `ORDERS`, `usage-events`. Bad: `orders.eu`, `a b`. The server forbids dots, spaces and `*`, `>`, `/`,
    /// `\`, because a stream's name is part of a subject and the name of a folder.
    pub struct StreamName(check_stream_name);
}

pub(super) fn is_word(text: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    !text.is_empty() && text.bytes().all(fits)
}

fn check_stream_name(text: &str) -> Result<(), LiteralError> {
    if is_word(text) && text.len() <= 32 {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a stream's name",
        text,
        "write 1 to 32 letters, digits, `_` or `-`, such as `ORDERS`",
    ))
}

/// The retention policy: when messages are removed from a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum Retention {
    /// When a limit is reached.
    Limits,
    /// When every consumer has acknowledged them.
    Interest,
    /// When one consumer has acknowledged them. Cannot be changed later.
    WorkQueue,
}

/// The discard policy: how a full stream treats new messages. By default it rejects them. Only a stream with [`Retention::Limits`]
/// whose size you wrote deletes its oldest messages instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum Discard {
    /// Deletes the oldest message.
    Old,
    /// Rejects the new message.
    New,
}

/// A JetStream stream, kept on disk. If it exists already, each setting below gets its described value or its default. It keeps the
/// settings that cannot be described.
#[derive(Clone, Debug)]
pub struct Stream {
    pub(super) name: StreamName,
    subjects: Vec<Subject>,
    pub(super) replicas: u32,
    retention: Option<Retention>,
    pub(super) discard: Option<Discard>,
    max_bytes: Option<Size>,
    pub(super) expiry: Option<Expiry>,
    pub(super) duplicate_window: Option<Duration>,
    pub(super) refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl Stream {
    /// A stream with three replicas and 1 GiB that captures the subject `<name in lower case>.>` until
    /// [`Stream::subject`] names others.
    #[track_caller]
    pub fn new(name: impl Into<Input<StreamName>>) -> Self {
        let mut refused = Vec::new();
        let fallback: StreamName = "UNNAMED"
            .parse()
            .expect("a literal that is a stream's name");
        let name = accept_corrected(&mut refused, "new", name.into(), Origin::caller())
            .unwrap_or(fallback);
        Self {
            name,
            subjects: Vec::new(),
            replicas: 3,
            retention: None,
            discard: None,
            max_bytes: None,
            expiry: None,
            duplicate_window: None,
            refused,
        }
    }

    /// Captures this subject. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn subject(mut self, subject: impl Into<Input<Subject>>) -> Self {
        let origin = Origin::caller();
        let subject = accept_corrected(&mut self.refused, "subject", subject.into(), origin);
        self.subjects.extend(subject);
        self
    }

    /// The number of replicas, each on a different server, 1 to 5 (the server's `StreamMaxReplicas`); 3 unless set.
    #[must_use]
    pub fn replicas(mut self, replicas: u32) -> Self {
        self.replicas = replicas;
        self
    }

    /// The retention policy; [`Retention::Limits`] unless set.
    #[must_use]
    pub fn retention(mut self, retention: Retention) -> Self {
        self.retention = Some(retention);
        self
    }

    /// How a full stream treats new messages. Unless set: [`Discard::Old`] with [`Retention::Limits`] and a written
    /// [`Stream::max_bytes`], and otherwise [`Discard::New`].
    #[must_use]
    pub fn discard(mut self, discard: Discard) -> Self {
        self.discard = Some(discard);
        self
    }

    /// The maximum size of each replica, in bytes; 1 GiB unless set. At a size that you write, the stream deletes its oldest messages,
    /// unless it is a queue or has [`Discard::New`]. Lowering it deletes messages at once.
    #[must_use]
    #[track_caller]
    pub fn max_bytes(mut self, size: impl Into<Input<Size>>) -> Self {
        let origin = Origin::caller();
        let size = accept(&mut self.refused, "max_bytes", size.into(), origin);
        self.max_bytes = size.or(self.max_bytes);
        self
    }

    /// How long the stream keeps a message; no limit unless set.
    #[must_use]
    #[track_caller]
    pub fn max_age(mut self, age: impl Into<Input<Duration>>) -> Self {
        let age = accept(&mut self.refused, "max_age", age.into(), Origin::caller());
        self.expiry = age.map(Expiry::After).or(self.expiry);
        self
    }

    /// Takes back an earlier call of [`Stream::max_age`], such as that of a shared function.
    #[must_use]
    pub fn never_expires(mut self) -> Self {
        self.expiry = Some(Expiry::Never);
        self
    }

    /// How long the server remembers message IDs for deduplication; 2 minutes unless set, or its `max_age` if that is shorter.
    #[must_use]
    #[track_caller]
    pub fn duplicate_window(mut self, window: impl Into<Input<Duration>>) -> Self {
        let origin = Origin::caller();
        let window = accept(&mut self.refused, "duplicate_window", window.into(), origin);
        self.duplicate_window = window.or(self.duplicate_window);
        self
    }

    /// The subjects that were set, or the default subject from the name.
    pub(super) fn listens_to(&self) -> Vec<Subject> {
        if self.subjects.is_empty() {
            let name = self.name.as_str().to_ascii_lowercase();
            return vec![checked(&format!("{name}.>"))];
        }
        self.subjects.clone()
    }

    /// Whether it holds only messages that consumers have yet to acknowledge.
    pub(super) fn is_queue(&self) -> bool {
        matches!(
            self.retention,
            Some(Retention::Interest | Retention::WorkQueue)
        )
    }

    pub(super) fn window(&self) -> Duration {
        let window = self.duplicate_window;
        window.unwrap_or_else(|| default_duplicate_window(self.expiry))
    }

    /// Nothing is deleted at a limit that the author did not write.
    pub(super) fn discards(&self) -> Discard {
        match self.discard {
            Some(discard) => discard,
            None if self.max_bytes.is_some() && !self.is_queue() => Discard::Old,
            None => Discard::New,
        }
    }

    pub(super) fn asset(&self) -> Asset {
        let retention = match self.retention.unwrap_or(Retention::Limits) {
            Retention::Limits => "limits",
            Retention::Interest => "interest",
            Retention::WorkQueue => "workqueue",
        };
        let discard = match self.discards() {
            Discard::Old => "old",
            Discard::New => "new",
        };
        let defaults = [
            ("subjects", self.subjects.is_empty()),
            ("discard", self.discard.is_none()),
        ];
        Asset {
            kind: "stream",
            name: self.name.to_string(),
            stream: self.name.to_string(),
            subjects: self.listens_to(),
            defaults: Vec::from_iter(
                defaults
                    .into_iter()
                    .filter_map(|(key, is)| is.then_some(key)),
            ),
            replicas: self.replicas,
            max_bytes: self.max_bytes,
            refuses_when_full: self.discards() == Discard::New,
            extra_settings: vec![
                ("retention", Node::str(retention)),
                ("discard", Node::str(discard)),
                ("max_age", max_age(self.expiry)),
                ("duplicate_window", nanoseconds(self.window())),
            ],
            creation_settings: vec![("allow_direct", Node::Bool(true))],
        }
    }

    /// A subject without wildcards to which tests can publish: preferably one that no program uses, and none of the server's.
    pub(super) fn probe(&self) -> Option<String> {
        let mut subjects = self.listens_to();
        subjects
            .retain(|subject| !subject.as_str().starts_with('$') && !subject.has_false_wildcard());
        let open = subjects
            .iter()
            .find(|subject| subject.as_str().contains(['*', '>']))
            .or(subjects.first())?;
        Some(open.as_str().replace(['*', '>'], "e2e"))
    }
}

/// Everything by whose change messages can be lost. `cost.rs` reads it back from records, so keep its words.
impl fmt::Display for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut details: Vec<String> = self.listens_to().iter().map(ToString::to_string).collect();
        details.push(format!("{} replicas", self.replicas));
        details.push(self.asset().size().to_string());
        details.extend(self.expiry.map(|expiry| expiry.to_string()));
        let retention = self.retention.map(|retention| match retention {
            Retention::Limits => "within its limits",
            Retention::Interest => "until all have them",
            Retention::WorkQueue => "until one has them",
        });
        // COMPAT(0.7.0): in a record without these words, a queue refuses and any other stream drops.
        let refuses = !self.is_queue() && self.discards() == Discard::New;
        let discard = self.discard.or(refuses.then_some(Discard::New));
        let discard = discard.map(|discard| match discard {
            Discard::Old => "drops when full",
            Discard::New => "refuses when full",
        });
        details.extend(retention.into_iter().chain(discard).map(str::to_owned));
        write!(f, "{}", NamedValue::new(self.name.as_ref(), &details))
    }
}

impl Nested for Stream {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            subjects,
            replicas,
            retention,
            discard,
            max_bytes,
            expiry,
            duplicate_window,
            refused: _,
        } = self;
        let retention = retention.map(|retention| match retention {
            Retention::Limits => "limits",
            Retention::Interest => "interest",
            Retention::WorkQueue => "work queue",
        });
        let discard = discard.map(|discard| match discard {
            Discard::Old => "old",
            Discard::New => "new",
        });
        leaves.name(name);
        for subject in subjects {
            leaves.item("subject", subject);
        }
        leaves.value("replicas", replicas);
        leaves.optional("retention", &retention);
        leaves.optional("discard", &discard);
        leaves.optional("max_bytes", max_bytes);
        if let Some(expiry) = expiry {
            leaves.add_nested("max_age", &|leaves| expiry.leaves(leaves));
        }
        leaves.optional("duplicate_window", duplicate_window);
    }
}
