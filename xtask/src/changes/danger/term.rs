//! Names a danger in one line, which `gen`, `diff` and `rollout` derive alike.

use std::fmt;
use std::str::FromStr;

use lurus_spec::settings::hypothetical::{current_values, hypothetical_changes};
use lurus_spec::settings::{Change, Record, Subject};
use serde_json::Value;

use super::is_danger;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DangerKey {
    /// `component backups keep: "14d" -> "8d"`
    Setting(Edit),
    /// What only the files show: `on hosts/node-1: nothing uses volume cache-1-data any more`
    Effect(String),
    /// The cluster is removed, or starts empty under another name.
    Abandoned,
}

const ABANDONED: &str = "all data is left behind";

/// The old and the new value of a setting. An empty value means that it is not set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Edit {
    pub(crate) subject: Subject,
    pub(super) option: String,
    pub(super) before: String,
    pub(super) after: String,
}

impl Edit {
    pub(super) fn of(change: &Change) -> Self {
        Self {
            subject: change.subject.clone(),
            option: change.option.clone(),
            before: change.before.clone().unwrap_or_default(),
            after: change.after.clone().unwrap_or_default(),
        }
    }

    /// Whether this setting can go from one value to the other without consent.
    pub(super) fn is_harmless(&self, record: &Record, from: &str, to: &str) -> bool {
        if from == to {
            return true;
        }
        let is_named = name(from) != from || name(to) != to;
        // The record lacks the pins that are no longer used, so it cannot compare them.
        if self.option == "image" || is_named && name(from) != name(to) {
            return false;
        }
        let changes = hypothetical_changes(record, &self.subject, &self.option, [from, to]);
        !changes.iter().any(is_danger)
    }

    /// Whether hosts that have the old value would lose nothing with the described one.
    pub(super) fn is_obsolete(&self, record: &Record) -> bool {
        let current = self.current_value(record);
        current != self.after && self.is_harmless(record, &self.before, current)
    }

    /// Whether the old value is described again.
    pub(super) fn is_reverted(&self, record: &Record) -> bool {
        let values = [self.before.as_str(), self.current_value(record)];
        values[1] != self.after
            && hypothetical_changes(record, &self.subject, &self.option, values).is_empty()
    }

    /// The described value; of several, the one that this edit is about.
    fn current_value<'r>(&self, record: &'r Record) -> &'r str {
        let values = current_values(record, &self.subject, &self.option);
        let find_same_name = |other: &str| values.iter().find(|value| name(value) == name(other));
        let found = find_same_name(&self.before).or_else(|| find_same_name(&self.after));
        found.or(values.first()).copied().unwrap_or_default()
    }
}

/// `USAGE` of `USAGE (usage.>, 3 replicas, 1GiB)`.
fn name(value: &str) -> &str {
    value.split_once(" (").map_or(value, |(name, _)| name)
}

impl fmt::Display for Edit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = match &self.subject {
            Subject::Cluster => "cluster".to_owned(),
            Subject::Component(name) => format!("component {name}"),
            Subject::Host(_) | Subject::Image(_) | Subject::Network(_) => self.subject.to_string(),
        };
        let setting = format!("{subject} {}", self.option);
        let [before, after] = [&self.before, &self.after].map(|text| Value::from(text.as_str()));
        write!(f, "{}: {before} -> {after}", setting.trim_end())
    }
}

impl Edit {
    pub(super) fn parse(line: &str) -> Option<Self> {
        let (setting, values) = line.split_once(": ")?;
        let mut words = setting.split(' ').map(str::to_owned);
        let subject = match words.next()?.as_str() {
            "cluster" => Subject::Cluster,
            "component" => Subject::Component(words.next()?),
            "host" => Subject::Host(words.next()?),
            "image" => Subject::Image(words.next()?),
            "network" => Subject::Network(words.next()?),
            _ => return None,
        };
        let mut first = serde_json::Deserializer::from_str(values).into_iter::<String>();
        let before = first.next()?.ok()?;
        let after = values[first.byte_offset()..].strip_prefix(" -> ")?;
        Some(Self {
            subject,
            option: words.next().unwrap_or_default(),
            before,
            after: serde_json::from_str(after).ok()?,
        })
    }
}

impl fmt::Display for DangerKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setting(edit) => write!(f, "{edit}"),
            Self::Effect(text) => write!(f, "on {text}"),
            Self::Abandoned => f.write_str(ABANDONED),
        }
    }
}

impl FromStr for DangerKey {
    type Err = &'static str;

    fn from_str(line: &str) -> Result<Self, Self::Err> {
        let term = match line.strip_prefix("on ") {
            _ if line.contains('\n') => None,
            Some(text) => text.contains(": ").then(|| Self::Effect(text.to_owned())),
            None if line == ABANDONED => Some(Self::Abandoned),
            None => Edit::parse(line).map(Self::Setting),
        };
        term.ok_or(r#"expected a change such as `component backups keep: "14d" -> "8d"`"#)
    }
}
