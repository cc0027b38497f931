//! Rule files that a team wrote itself, in the collector's own format.
//!
//! In: the text of a file in `spec/rules/`. Out: its groups, with the place of everything that can be wrong in them,
//! and the mistakes in the form of the file. This module knows neither the scraped metrics nor the program that
//! evaluates the rules.

mod leaves;
mod read;
mod template;

use std::fmt;

use crate::literal::Duration;
use crate::model::RuleFile;
use crate::promql::Feature;
use crate::report::{Diagnostic, Origin};
use crate::yaml::{Node, map, seq};

/// A parsed rule file.
#[derive(Clone, Debug)]
pub struct CustomRules {
    /// The file's name without its extension: `team` for `spec/rules/team.yml`, `shop.alerts` for
    /// `spec/rules/shop/alerts.yml`. Empty if the file has an extension that is not read.
    pub stem: String,
    /// Its groups, in the order in which they were written.
    pub groups: Vec<CustomRuleGroup>,
    /// The mistakes in the form of the file. Invalid parts are left out of the groups.
    pub errors: Vec<Diagnostic>,
    /// The parts that not every release of the server understands.
    pub features: Vec<Located<Feature>>,
}

/// Rules that are evaluated together, in order.
#[derive(Clone, Debug)]
pub struct CustomRuleGroup {
    /// Its name, unique in its file.
    pub name: Located<String>,
    /// Time between two evaluations, if it differs from the collector's.
    pub interval: Option<Located<Duration>>,
    /// The query offset: how far in the past its rules are evaluated, if it differs from the
    /// collector's.
    pub query_offset: Option<Located<Duration>>,
    /// The most results that one of its rules may have; 0 means no limit.
    pub limit: Option<u32>,
    /// Labels of the results of all its rules. Those of a rule take precedence.
    pub labels: Vec<(Located<String>, LocatedText)>,
    /// Its rules.
    pub rules: Vec<CustomRule>,
}

/// An alerting rule or a recording rule.
#[derive(Clone, Debug)]
pub struct CustomRule {
    /// Whether it is an alerting rule or a recording rule.
    pub kind: CustomRuleKind,
    /// The name of the alert or of the recorded series.
    pub name: Located<String>,
    /// The PromQL expression.
    pub expression: LocatedText,
    /// How long the condition must hold before the alert fires.
    pub for_duration: Option<Located<Duration>>,
    /// How long the alert keeps firing after its condition has ended.
    pub keep_firing: Option<Duration>,
    /// Labels of each result.
    pub labels: Vec<(Located<String>, LocatedText)>,
    /// The annotations of an alert.
    pub annotations: Vec<(Located<String>, LocatedText)>,
}

/// What a rule does with its results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CustomRuleKind {
    /// Notifies operators.
    Alert,
    /// Records a series.
    Recording,
}

/// A value and the place where it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Located<T> {
    /// The value.
    pub value: T,
    /// Its place.
    pub origin: Origin,
}

/// A text that knows the place of each of its parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocatedText {
    /// The text.
    pub text: String,
    /// Where it begins.
    pub origin: Origin,
    /// The place of each line, and of each other part that the file has in a separate position: a byte offset in the
    /// text, and its place.
    locations: Vec<(usize, Origin)>,
}

impl CustomRules {
    /// Parses a file.
    pub fn read(file: &RuleFile) -> Self {
        read::read(file)
    }

    /// Every rule, with its group.
    pub fn rules(&self) -> impl Iterator<Item = (&CustomRuleGroup, &CustomRule)> {
        self.groups
            .iter()
            .flat_map(|group| group.rules.iter().map(move |rule| (group, rule)))
    }

    /// The file without the given rules; `None` if it has none of them.
    pub(crate) fn without(&self, omitted: &[(&CustomRule, usize)]) -> Option<Self> {
        // Every rule has a different place.
        let is_left = |rule: &CustomRule| {
            let mut omitted = omitted.iter();
            omitted.any(|(other, _)| other.name.origin == rule.name.origin)
        };
        self.rules().find(|(_, rule)| is_left(rule))?;
        let mut rest = self.clone();
        for group in &mut rest.groups {
            group.rules.retain(|rule| !is_left(rule));
        }
        Some(rest)
    }

    /// The file in normalized form. The rules, labels and annotations are the same as in the original.
    pub fn normalized(&self) -> Node {
        map([(
            "groups",
            seq(self.groups.iter().map(CustomRuleGroup::normalized)),
        )])
    }
}

impl CustomRuleGroup {
    /// The label of the results of a rule: its own, or that of the group.
    pub fn label<'a>(&'a self, rule: &'a CustomRule, name: &str) -> Option<&'a LocatedText> {
        let mut labels = rule.labels.iter().chain(&self.labels);
        let found = labels.find(|(key, _)| key.value == name);
        found.map(|(_, text)| text)
    }

    fn normalized(&self) -> Node {
        map([("name", self.name.value.as_str())])
            .with_some("interval", format_duration(self.interval.as_ref()))
            .with_some("query_offset", format_duration(self.query_offset.as_ref()))
            .with_some("limit", self.limit.map(|limit| Node::Int(limit.into())))
            .with_non_empty("labels", texts(&self.labels))
            .with("rules", seq(self.rules.iter().map(CustomRule::normalized)))
    }
}

impl CustomRule {
    fn normalized(&self) -> Node {
        let name = self.name.value.as_str();
        let kind = match self.kind {
            CustomRuleKind::Alert => "alert",
            CustomRuleKind::Recording => "record",
        };
        map([(kind, name), ("expr", &self.expression.text)])
            .with_some("for", format_duration(self.for_duration.as_ref()))
            .with_some(
                "keep_firing_for",
                self.keep_firing.map(|time| time.to_string()),
            )
            .with_non_empty("labels", texts(&self.labels))
            .with_non_empty("annotations", texts(&self.annotations))
    }

    /// Its name in findings: `alert CheckoutSlow`.
    pub fn display_name(&self) -> String {
        format!("{} `{}`", self.kind, self.name.value)
    }
}

impl fmt::Display for CustomRuleKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Alert => "alert",
            Self::Recording => "recording",
        })
    }
}

fn texts(texts: &[(Located<String>, LocatedText)]) -> Node {
    map(texts
        .iter()
        .map(|(key, text)| (key.value.clone(), text.text.as_str())))
}

fn format_duration(time: Option<&Located<Duration>>) -> Option<String> {
    time.map(|time| time.value.to_string())
}

impl LocatedText {
    /// The place of the byte at offset `at`.
    pub fn place(&self, at: usize) -> Origin {
        let next = self.locations.partition_point(|(begin, _)| *begin <= at);
        let Some((begin, origin)) = next.checked_sub(1).map(|index| &self.locations[index]) else {
            return self.origin.clone();
        };
        let characters = self.text[*begin..at.min(self.text.len())].chars().count();
        Origin {
            column: origin
                .column
                .saturating_add(u32::try_from(characters).unwrap_or(u32::MAX)),
            ..origin.clone()
        }
    }
}

#[cfg(test)]
mod tests;
