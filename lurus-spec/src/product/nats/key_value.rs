//! Key-value buckets as part of the description. Clients expect the bucket `NAME` in the stream `KV_NAME`, with a subject for each key.

use std::fmt;

use crate::component::NamedValue;
use crate::literal::{Duration, Input, LiteralError, Size, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, accept, accept_corrected};
use crate::plan::checked;
use crate::product::nats::asset::{Asset, Expiry, default_duplicate_window, max_age, nanoseconds};
use crate::product::nats::stream::is_word;
use crate::report::Origin;
use crate::yaml::Node;

literal! {
    /// The name of a key-value bucket: one to 64 characters of `A`–`Z`, `a`–`z`, `0`–`9`, `_` and `-`.
    ///
    /// Good: `sessions`, `feature-flags`. Bad: `sessions.eu`, `a b`.
    pub struct KeyValueName(check_name);
}

fn check_name(text: &str) -> Result<(), LiteralError> {
    if is_word(text) && text.len() <= 64 {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a bucket's name",
        text,
        "write 1 to 64 letters, digits, `_` or `-`, such as `sessions`",
    ))
}

/// A JetStream key-value bucket, kept on disk. If it exists already, each setting below gets its described value or its default. It keeps
/// the settings that cannot be described.
#[derive(Clone, Debug)]
pub struct KeyValue {
    pub(super) name: KeyValueName,
    replicas: u32,
    max_bytes: Option<Size>,
    pub(super) history: Option<u32>,
    pub(super) expiry: Option<Expiry>,
    per_key_ttl: bool,
    pub(super) direct_reads: Option<bool>,
    pub(super) refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl KeyValue {
    /// A bucket with three replicas and 1 GiB.
    #[track_caller]
    pub fn new(name: impl Into<Input<KeyValueName>>) -> Self {
        let mut refused = Vec::new();
        let name = accept_corrected(&mut refused, "new", name.into(), Origin::caller());
        Self {
            name: name.unwrap_or_else(|| checked("unnamed")),
            replicas: 3,
            max_bytes: None,
            history: None,
            expiry: None,
            per_key_ttl: false,
            direct_reads: None,
            refused,
        }
    }

    /// The number of replicas, each on a different server, 1 to 5; 3 unless set.
    #[must_use]
    pub fn replicas(mut self, replicas: u32) -> Self {
        self.replicas = replicas;
        self
    }

    /// The maximum size of each replica, in bytes; 1 GiB unless set. A full bucket rejects writes.
    #[must_use]
    #[track_caller]
    pub fn max_bytes(mut self, size: impl Into<Input<Size>>) -> Self {
        let origin = Origin::caller();
        let size = accept(&mut self.refused, "max_bytes", size.into(), origin);
        self.max_bytes = size.or(self.max_bytes);
        self
    }

    /// How many values of each key it keeps, 1 to 64; 1 unless set.
    #[must_use]
    pub fn history(mut self, values: u32) -> Self {
        self.history = Some(values);
        self
    }

    /// How long it keeps a value; no limit unless set.
    #[must_use]
    #[track_caller]
    pub fn ttl(mut self, ttl: impl Into<Input<Duration>>) -> Self {
        let ttl = accept(&mut self.refused, "ttl", ttl.into(), Origin::caller());
        self.expiry = ttl.map(Expiry::After).or(self.expiry);
        self
    }

    /// Takes back an earlier call of [`KeyValue::ttl`], such as that of a shared function.
    #[must_use]
    pub fn never_expires(mut self) -> Self {
        self.expiry = Some(Expiry::Never);
        self
    }

    /// Lets clients give a key its own TTL. It needs NATS 2.11, and cannot be turned off again.
    #[must_use]
    pub fn per_key_ttl(mut self) -> Self {
        self.per_key_ttl = true;
        self
    }

    /// Whether any replica answers reads (`allow_direct`); `false` unless set. That spreads the load, but a read may then miss a write or
    /// a deletion that was just acknowledged. A client that opened the bucket while this was `true` has to open it again once it is not.
    #[must_use]
    pub fn direct_reads(mut self, is_allowed: bool) -> Self {
        self.direct_reads = Some(is_allowed);
        self
    }

    pub(super) fn asset(&self) -> Asset {
        let name = &self.name;
        let mut further = vec![
            ("discard", Node::str("new")),
            (
                "max_msgs_per_subject",
                Node::from(self.history.unwrap_or(1)),
            ),
            ("max_age", max_age(self.expiry)),
            (
                "duplicate_window",
                nanoseconds(default_duplicate_window(self.expiry)),
            ),
            ("allow_direct", Node::Bool(self.direct_reads == Some(true))),
        ];
        // The server refuses to turn it off.
        further.extend(
            self.per_key_ttl
                .then_some(("allow_msg_ttl", Node::Bool(true))),
        );
        Asset {
            kind: "bucket",
            name: name.to_string(),
            stream: format!("KV_{name}"),
            subjects: vec![checked(&format!("$KV.{name}.>"))],
            defaults: Vec::from_iter(self.history.is_none().then_some("max_msgs_per_subject")),
            replicas: self.replicas,
            max_bytes: self.max_bytes,
            refuses_when_full: true,
            extra_settings: further,
            creation_settings: vec![
                ("allow_rollup_hdrs", Node::Bool(true)),
                ("deny_delete", Node::Bool(true)),
            ],
        }
    }
}

/// In the form of a stream without subjects, which `cost.rs` reads back.
impl fmt::Display for KeyValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut details = vec![
            format!("{} replicas", self.replicas),
            self.asset().size().to_string(),
        ];
        details.extend(self.expiry.map(|expiry| expiry.to_string()));
        details.extend(self.history.map(|values| format!("history {values}")));
        details.extend(self.per_key_ttl.then(|| "per-key TTL".to_owned()));
        details.extend(self.direct_reads.map(|is| format!("direct reads {is}")));
        write!(f, "{}", NamedValue::new(self.name.as_ref(), &details))
    }
}

impl Nested for KeyValue {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            replicas,
            max_bytes,
            history,
            expiry,
            per_key_ttl,
            direct_reads,
            refused: _,
        } = self;
        leaves.name(name);
        leaves.value("replicas", replicas);
        leaves.optional("max_bytes", max_bytes);
        leaves.optional("history", history);
        if let Some(expiry) = expiry {
            leaves.add_nested("ttl", &|leaves| expiry.leaves(leaves));
        }
        leaves.flag("per_key_ttl", *per_key_ttl);
        leaves.optional("direct_reads", direct_reads);
    }
}
