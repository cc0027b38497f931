//! Streams as part of the description.
//!
//! In: names, subjects and limits. Out: a checked [`Stream`]. Defaults and ranges are those of the server's
//! `StreamConfig` (nats-server, `server/stream.go`, v2.10).

use std::fmt;

use crate::component::Detailed;
use crate::literal::{Duration, Input, LiteralError, Size, literal};
use crate::model::{Refused, accept, accept_meant};
use crate::plan::checked;
use crate::report::Origin;
use crate::yaml::{Node, map, seq};

literal! {
    /// The name of a stream: one to 32 characters of `A`–`Z`, `a`–`z`, `0`–`9`, `_` and `-`.
    ///
    /// Good: `ORDERS`, `usage-events`. Bad: `orders.eu`, `a b`. The server forbids dots, spaces and `*`, `>`, `/`,
    /// `\`, because a stream's name is part of a subject and the name of a folder.
    pub struct StreamName(check_stream_name);
}

literal! {
    /// A subject that a stream captures: tokens joined by dots, `*` for one token, `>` for all that follow.
    ///
    /// Good: `orders.>`, `usage.*.done`. Bad: `orders..new`, `a b`, `>.x`, `$JS.API.>`, and `>` or `*.done`, which
    /// would include the server's own subjects: the server rejects such a stream.
    pub struct Subject(check_subject);
}

fn is_word(text: &str) -> bool {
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

fn check_subject(text: &str) -> Result<(), LiteralError> {
    let tokens: Vec<&str> = text.split('.').collect();
    let last = tokens.len() - 1;
    let fits = |(at, token): (usize, &&str)| {
        is_word(token) || at > 0 && (*token == "*" || *token == ">" && at == last)
    };
    if text.len() <= 255 && tokens.iter().enumerate().all(fits) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a subject",
        text,
        "write tokens of letters, digits, `_` and `-`, joined by dots; after the first, `*` stands for one token and a final `>` for all that follow, as in `orders.>`",
    ))
}

impl Subject {
    /// Whether every message that matches the other subject matches this one.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let (mut ours, mut theirs) = (self.as_str().split('.'), other.as_str().split('.'));
        loop {
            match (ours.next(), theirs.next()) {
                (None, None) | (Some(">"), Some(_)) => return true,
                (Some(a), Some(b)) if a == b || a == "*" && b != ">" => {}
                (Some(_) | None, Some(_) | None) => return false,
            }
        }
    }

    /// Whether a message could match both subjects (the server's `SubjectsCollide`).
    pub(super) fn meets(&self, other: &Self) -> bool {
        let (mut ours, mut theirs) = (self.as_str().split('.'), other.as_str().split('.'));
        loop {
            match (ours.next(), theirs.next()) {
                (None, None) => return true,
                (Some(">"), Some(_)) | (Some(_), Some(">")) => return true,
                (Some(a), Some(b)) if a == b || a == "*" || b == "*" => {}
                (Some(_) | None, Some(_) | None) => return false,
            }
        }
    }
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

/// The discard policy: how a full stream treats new messages. By default a full work queue rejects them, because its oldest
/// messages are unprocessed jobs. All other streams delete their oldest messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum Discard {
    /// Deletes the oldest message.
    Old,
    /// Rejects the new message.
    New,
}

/// A JetStream stream, kept on disk.
#[derive(Clone, Debug)]
pub struct Stream {
    pub(super) name: StreamName,
    pub(super) subjects: Vec<Subject>,
    pub(super) replicas: u32,
    pub(super) retention: Retention,
    discard: Option<Discard>,
    pub(super) max_bytes: Size,
    pub(super) max_age: Option<Duration>,
    pub(super) duplicate_window: Duration,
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
        let name =
            accept_meant(&mut refused, "new", name.into(), Origin::caller()).unwrap_or(fallback);
        Self {
            name,
            subjects: Vec::new(),
            replicas: 3,
            retention: Retention::Limits,
            discard: None,
            max_bytes: Size::gib(1),
            max_age: None,
            duplicate_window: Duration::secs(120),
            refused,
        }
    }

    /// Captures this subject. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn subject(mut self, subject: impl Into<Input<Subject>>) -> Self {
        let origin = Origin::caller();
        let subject = accept_meant(&mut self.refused, "subject", subject.into(), origin);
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
        self.retention = retention;
        self
    }

    /// How a full stream treats new messages. Unless set: [`Discard::New`] for a [`Retention::WorkQueue`], which would otherwise lose
    /// unprocessed jobs, and [`Discard::Old`] for all others.
    #[must_use]
    pub fn discard(mut self, discard: Discard) -> Self {
        self.discard = Some(discard);
        self
    }

    /// The maximum size of each replica, in bytes; 1 GiB unless set. Lowering it deletes messages at once.
    #[must_use]
    #[track_caller]
    pub fn max_bytes(mut self, size: impl Into<Input<Size>>) -> Self {
        let origin = Origin::caller();
        let size = accept(&mut self.refused, "max_bytes", size.into(), origin);
        self.max_bytes = size.unwrap_or(self.max_bytes);
        self
    }

    /// How long the stream keeps a message; without limit unless set.
    #[must_use]
    #[track_caller]
    pub fn max_age(mut self, age: impl Into<Input<Duration>>) -> Self {
        let age = accept(&mut self.refused, "max_age", age.into(), Origin::caller());
        self.max_age = age.or(self.max_age);
        self
    }

    /// How long the server remembers message IDs for deduplication; 2 minutes unless set.
    #[must_use]
    #[track_caller]
    pub fn duplicate_window(mut self, window: impl Into<Input<Duration>>) -> Self {
        let origin = Origin::caller();
        let window = accept(&mut self.refused, "duplicate_window", window.into(), origin);
        self.duplicate_window = window.unwrap_or(self.duplicate_window);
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

    /// The stream in the JSON format of the server's API.
    pub(super) fn configuration(&self) -> Node {
        map(self.settings())
    }

    /// Each setting of that format, in the order of the task's files.
    pub(super) fn settings(&self) -> Vec<(&'static str, Node)> {
        let number = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
        let nanoseconds = |time: Duration| number(time.as_millis()).saturating_mul(1_000_000);
        let retention = match self.retention {
            Retention::Limits => "limits",
            Retention::Interest => "interest",
            Retention::WorkQueue => "workqueue",
        };
        let discard = match (self.discard, self.retention) {
            (Some(Discard::New), _) | (None, Retention::WorkQueue) => "new",
            (Some(Discard::Old), _) | (None, Retention::Limits | Retention::Interest) => "old",
        };
        let subjects = self.listens_to();
        vec![
            ("name", Node::str(self.name.as_str())),
            ("subjects", seq(subjects.iter().map(Subject::as_str))),
            ("retention", Node::str(retention)),
            ("storage", Node::str("file")),
            ("num_replicas", Node::from(self.replicas)),
            ("discard", Node::str(discard)),
            ("max_bytes", Node::Int(number(self.max_bytes.bytes()))),
            ("max_age", Node::Int(self.max_age.map_or(0, nanoseconds))),
            ("max_consumers", Node::Int(-1)),
            ("max_msgs", Node::Int(-1)),
            ("max_msgs_per_subject", Node::Int(-1)),
            ("max_msg_size", Node::Int(-1)),
            (
                "duplicate_window",
                Node::Int(nanoseconds(self.duplicate_window)),
            ),
            ("allow_direct", Node::Bool(true)),
        ]
    }

    /// A subject without wildcards that the stream listens to, for tests: preferably one that no program uses.
    pub(super) fn probe(&self) -> String {
        let subjects = self.listens_to();
        let open = subjects
            .iter()
            .find(|subject| subject.as_str().contains(['*', '>']))
            .unwrap_or(&subjects[0]);
        open.as_str().replace(['*', '>'], "e2e")
    }
}

impl fmt::Display for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut details: Vec<String> = self.listens_to().iter().map(ToString::to_string).collect();
        details.push(format!("{} replicas", self.replicas));
        details.push(self.max_bytes.to_string());
        // Messages are lost by a change of these too, so `diff` has to see it.
        if let Some(age) = self.max_age {
            details.push(format!("for {age}"));
        }
        match self.retention {
            Retention::Limits => {}
            Retention::Interest => details.push("until all have them".to_owned()),
            Retention::WorkQueue => details.push("until one has them".to_owned()),
        }
        // What is not said is left out: an earlier release wrote this text with another default, and nothing was changed since.
        match self.discard {
            None | Some(Discard::Old) => {}
            Some(Discard::New) => details.push("refuses when full".to_owned()),
        }
        write!(f, "{}", Detailed::new(self.name.as_ref(), &details))
    }
}
