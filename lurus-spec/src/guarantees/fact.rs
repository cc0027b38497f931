//! One line of the file: `SUBJECT KIND: VERB TEXT  # REMARK`.

use std::fmt;

use super::bound::Bound;
use super::warning;

/// Texts have single spaces only, so none contains this.
pub(super) const REMARK_SEPARATOR: &str = "  # ";

/// One statement about a cluster, such as `pg recovery: ensures RPO <= 1m`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fact {
    subject: String,
    kind: Kind,
    verb: Verb,
    text: String,
    remark: String,
}

/// What a fact is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Kind {
    /// Which alerts exist, and who gets them.
    Alerting,
    /// Whether acknowledged writes are kept, and for how long.
    Durability,
    /// Privileges on hosts and in databases, and who has which secret.
    Privilege,
    /// Who can connect to what, with which login and encryption.
    Reach,
    /// Backups: RPO, RTO, retention and the off-site copy.
    Recovery,
    /// The failures that are survived.
    Survival,
    /// The compiler's warnings, accepted or not.
    Warning,
}

/// Which change of a fact weakens the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Verb {
    /// An exposure. It weakens when it appears or widens.
    Allows,
    /// A protection. It weakens when it shrinks, or disappears while its subject stays.
    Ensures,
    /// Access to something. It weakens when it appears, unless that thing is new too.
    Holds,
    /// Context. It never weakens.
    Notes,
}

/// What the old and the new form of a fact have in common.
pub(super) type Key<'f> = (&'f str, Kind, Verb, &'f str);

impl Fact {
    /// A fact about a component, or about a part that may be removed with its protections: `queue/orders`.
    ///
    /// The text may end with a value that can be compared: `>= 2`, `<= 5m`, `>= 1GiB`, `>= unlimited`, `from 10.0.0.0/8`,
    /// `from anyone`, `under /api/`, or `= anything else`.
    pub fn new(subject: impl fmt::Display, kind: Kind, verb: Verb, text: &str) -> Self {
        Self {
            subject: one_line(&subject.to_string()).replace([' ', '#'], "_"),
            kind,
            verb,
            text: one_line(text),
            remark: String::new(),
        }
    }

    /// Adds an explanation, whose changes weaken nothing.
    #[must_use]
    pub(crate) fn remark(mut self, remark: &str) -> Self {
        self.remark = one_line(remark);
        self
    }

    /// A component, a part of one such as `edge/example.com`, `host:NAME`, `key:NAME`, or `cluster`.
    pub fn subject(&self) -> &str {
        &self.subject
    }

    /// What it is about.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Which change of it weakens the cluster.
    pub fn verb(&self) -> Verb {
        self.verb
    }

    /// What follows the verb, without the remark.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The line without its subject and kind.
    pub(super) fn statement(&self) -> String {
        match self.remark.as_str() {
            "" => format!("{} {}", self.verb, self.text),
            remark => format!("{} {}{REMARK_SEPARATOR}{remark}", self.verb, self.text),
        }
    }

    pub(super) fn reworded(&self, subject: String, text: String) -> Self {
        Self {
            subject,
            text,
            ..self.clone()
        }
    }

    pub(super) fn parse(line: &str) -> Option<Self> {
        let (line, remark) = line.split_once(REMARK_SEPARATOR).unwrap_or((line, ""));
        let (subject, rest) = line.trim().split_once(' ')?;
        let (kind, rest) = rest.split_once(": ")?;
        let (verb, text) = rest.split_once(' ')?;
        let kind = Kind::ALL.into_iter().find(|one| one.as_str() == kind)?;
        let verb = Verb::ALL.into_iter().find(|one| one.as_str() == verb)?;
        (!subject.starts_with('#')).then(|| Self::new(subject, kind, verb, text).remark(remark))
    }

    pub(super) fn key(&self) -> Key<'_> {
        let (topic, _) = Bound::split(&self.text);
        (&self.subject, self.kind, self.verb, topic)
    }

    /// Whether it says all that the other one says.
    pub(super) fn implies(&self, other: &Self) -> bool {
        let [(_, own), (_, wanted)] = [Bound::split(&self.text), Bound::split(&other.text)];
        let is_alike =
            (&self.subject, self.kind, self.verb) == (&other.subject, other.kind, other.verb);
        self.key() == other.key() && own.implies(&wanted)
            || is_alike && warning::implies(&self.text, &other.text)
    }
}

fn one_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    words.join(" ")
}

impl Kind {
    const ALL: [Self; 7] = [
        Self::Alerting,
        Self::Durability,
        Self::Privilege,
        Self::Reach,
        Self::Recovery,
        Self::Survival,
        Self::Warning,
    ];

    /// Its word in the file.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Alerting => "alerting",
            Self::Durability => "durability",
            Self::Privilege => "privilege",
            Self::Reach => "reach",
            Self::Recovery => "recovery",
            Self::Survival => "survival",
            Self::Warning => "warning",
        }
    }
}

impl Verb {
    const ALL: [Self; 4] = [Self::Allows, Self::Ensures, Self::Holds, Self::Notes];

    fn as_str(self) -> &'static str {
        match self {
            Self::Allows => "allows",
            Self::Ensures => "ensures",
            Self::Holds => "holds",
            Self::Notes => "notes",
        }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}: {}", self.subject, self.kind, self.statement())
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}
