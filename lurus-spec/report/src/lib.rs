//! Findings: the errors and warnings that the compiler reports.
//!
//! In: the result of a check as data: a title, the places in `spec/` that cause the problem, notes and a help text.
//! Out: a sorted [`Report`], which [`render()`] prints in the style of rustc. This crate knows nothing about clusters,
//! products, targets or files on a disk: the caller provides the source text.

mod lines;
mod render;
mod sources;
mod suggest;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::collections::btree_set;
use std::fmt;

pub use lines::Lines;
pub use render::{Style, render, render_one, underline_range};
pub use sources::{Line, Sources};
pub use suggest::nearest;

/// Every finding of a run, sorted and without duplicates.
///
/// Errors come before warnings. Then findings are sorted by place, code and text, so that the same mistakes give the
/// same report, no matter in which order the checks ran.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    findings: BTreeSet<Diagnostic>,
}

impl Report {
    /// A report without findings.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds one finding.
    pub fn push(&mut self, finding: Diagnostic) {
        self.findings.insert(finding);
    }

    /// True when at least one finding is an error. Nothing may be generated then.
    pub fn has_errors(&self) -> bool {
        self.errors() > 0
    }

    /// True when the report has no findings, not even a warning.
    pub fn is_empty(&self) -> bool {
        self.findings.is_empty()
    }

    /// The number of errors.
    pub fn errors(&self) -> usize {
        self.count(Severity::Error)
    }

    /// The number of warnings.
    pub fn warnings(&self) -> usize {
        self.count(Severity::Warning)
    }

    /// The findings in order.
    pub fn iter(&self) -> btree_set::Iter<'_, Diagnostic> {
        self.findings.iter()
    }

    fn count(&self, severity: Severity) -> usize {
        self.iter()
            .filter(|finding| finding.severity == severity)
            .count()
    }
}

impl Extend<Diagnostic> for Report {
    fn extend<T: IntoIterator<Item = Diagnostic>>(&mut self, findings: T) {
        self.findings.extend(findings);
    }
}

impl FromIterator<Diagnostic> for Report {
    fn from_iter<T: IntoIterator<Item = Diagnostic>>(findings: T) -> Self {
        Self {
            findings: findings.into_iter().collect(),
        }
    }
}

impl From<Diagnostic> for Report {
    fn from(finding: Diagnostic) -> Self {
        Self::from_iter([finding])
    }
}

impl IntoIterator for Report {
    type Item = Diagnostic;
    type IntoIter = btree_set::IntoIter<Diagnostic>;

    fn into_iter(self) -> Self::IntoIter {
        self.findings.into_iter()
    }
}

impl<'a> IntoIterator for &'a Report {
    type Item = &'a Diagnostic;
    type IntoIter = btree_set::Iter<'a, Diagnostic>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// One finding: the problem, its place, the reason, and what to write instead.
///
/// Write the texts in lower case and name the affected thing. Do not put a place into them, because the labels show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The rule that was broken. `None` for a mistake that prevents the description from being read: the command that
    /// explains codes cannot be built then either.
    pub code: Option<Code>,
    /// Whether it is an error or a warning.
    pub severity: Severity,
    /// One line, such as `losing host node-2 stops redis`.
    pub title: String,
    /// The places that cause the problem. The first primary label is the place of the finding.
    pub labels: Vec<Label>,
    /// Other facts that the reader needs, one sentence each.
    pub notes: Vec<String>,
    /// What to write instead.
    pub help: Option<String>,
    /// Whether the lines at its places may have a password or a key. They are not printed, because the log of a build keeps them.
    pub is_redacted: bool,
}

impl Diagnostic {
    /// An error: nothing is generated.
    pub fn error(code: impl Into<Option<Code>>, title: impl Into<String>) -> Self {
        Self::new(Severity::Error, code.into(), title.into())
    }

    /// A warning: the compiler continues.
    pub fn warning(code: impl Into<Option<Code>>, title: impl Into<String>) -> Self {
        Self::new(Severity::Warning, code.into(), title.into())
    }

    fn new(severity: Severity, code: Option<Code>, title: String) -> Self {
        Self {
            code,
            severity,
            title,
            labels: Vec::new(),
            notes: Vec::new(),
            help: None,
            is_redacted: false,
        }
    }

    /// Adds a place that causes the problem, underlined with `^^^^`. The text may be empty.
    pub fn primary(self, origin: Origin, text: impl Into<String>) -> Self {
        self.label(LabelKind::Primary, origin, text.into())
    }

    /// Adds a place that explains the problem, such as a setting that it contradicts, underlined with `----`.
    pub fn secondary(self, origin: Origin, text: impl Into<String>) -> Self {
        self.label(LabelKind::Secondary, origin, text.into())
    }

    fn label(mut self, kind: LabelKind, origin: Origin, text: String) -> Self {
        self.labels.push(Label { origin, kind, text });
        self
    }

    /// Adds a note, printed after `= note:`.
    pub fn note(mut self, text: impl Into<String>) -> Self {
        self.notes.push(text.into());
        self
    }

    /// Sets the help text, which says what to write instead. It is printed after `= help:`.
    pub fn help(mut self, text: impl Into<String>) -> Self {
        self.help = Some(text.into());
        self
    }

    /// Names its places without printing the lines there, which may have a password or a key.
    pub fn redacted(mut self) -> Self {
        self.is_redacted = true;
        self
    }

    /// The place of the finding: its first primary label, or else its first label, if it has one.
    pub fn place(&self) -> Option<&Origin> {
        let primary = self
            .labels
            .iter()
            .find(|label| label.kind == LabelKind::Primary);
        primary.or(self.labels.first()).map(|label| &label.origin)
    }
}

impl Ord for Diagnostic {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        fn sort_key(finding: &Diagnostic) -> impl Ord {
            let Diagnostic {
                code,
                severity,
                title,
                labels,
                notes,
                help,
                is_redacted,
            } = finding;
            let place = finding.place();
            (
                severity,
                place,
                code,
                title,
                labels,
                notes,
                help,
                is_redacted,
            )
        }
        sort_key(self).cmp(&sort_key(other))
    }
}

impl PartialOrd for Diagnostic {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

/// The severity of a finding. Errors come first in a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The cluster cannot work; nothing is generated.
    Error,
    /// The cluster works, but maybe not as its author expects.
    Warning,
}

/// The number of a rule: `L` and four digits, such as `L0204`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Code(&'static str);

impl Code {
    /// Creates a code from its text.
    ///
    /// # Panics
    ///
    /// When the text is not `L` and four digits. Codes are constants, so this is a compile error.
    pub const fn new(text: &'static str) -> Self {
        let bytes = text.as_bytes();
        assert!(
            bytes.len() == 5 && bytes[0] == b'L',
            "a code is `L` and four digits, such as `L0204`"
        );
        let mut index = 1;
        while index < bytes.len() {
            assert!(
                bytes[index].is_ascii_digit(),
                "a code is `L` and four digits, such as `L0204`"
            );
            index += 1;
        }
        Self(text)
    }

    /// The text of the code.
    pub const fn as_str(self) -> &'static str {
        self.0
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// A place in a finding, with a text about it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Label {
    /// The place.
    pub origin: Origin,
    /// Whether the place causes the problem or explains it.
    pub kind: LabelKind,
    /// The text beside the underline; may be empty.
    pub text: String,
}

/// Whether a labelled place causes the problem or explains it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LabelKind {
    /// Causes the problem, `^^^^`.
    Primary,
    /// Explains the problem, `----`.
    Secondary,
}

/// The place in the sources of `spec/` where a value was written.
///
/// It is used only in findings and is never written to a generated file, so moving a line in `spec/` changes nothing in
/// `generated/`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Origin {
    /// The path from the root of the workspace, with `/` between its parts.
    pub file: Cow<'static, str>,
    /// The line, counted from 1.
    pub line: u32,
    /// The column, counted from 1 in characters, as rustc does.
    pub column: u32,
}

impl Origin {
    /// A place in a file whose name is known at compile time. `line` and `column` count from 1.
    pub const fn at(file: &'static str, line: u32, column: u32) -> Self {
        Self {
            file: Cow::Borrowed(file),
            line,
            column,
        }
    }

    /// The place where the calling function was called. Every function in between must be `#[track_caller]`.
    #[track_caller]
    pub fn caller() -> Self {
        let location = std::panic::Location::caller();
        Self::at(location.file(), location.line(), location.column())
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.file, self.line, self.column)
    }
}

#[cfg(test)]
mod tests;
