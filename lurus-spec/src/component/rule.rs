//! Rules: each has a code, a purpose, an explanation and a function that finds mistakes.

use std::fmt;

use crate::component::{Cluster, View};
use crate::localization::format_list;
use crate::model::Acceptance;
use crate::plan::Plan;
use crate::report::{Code, Diagnostic, Origin, Report, nearest};

/// One named check.
#[derive(Clone, Copy)]
pub struct Rule {
    /// `L0204`
    pub code: &'static str,
    /// One sentence that begins with "Ensure".
    pub ensures: &'static str,
    /// The long text of `explain`: what goes wrong without the rule, and how to fix it.
    pub explain: &'static str,
    /// Where the rule comes from: a manual, an RFC, a source file, or an observation.
    pub source: &'static str,
    /// The check.
    pub check: Check,
}

/// The input of a rule.
#[derive(Clone, Copy)]
pub enum Check {
    /// The description.
    Described(fn(&View<'_>, &mut Report)),
    /// The plan of any target.
    Planned(fn(&Plan, &mut Report)),
    /// The accepted warnings of each cluster in a description. Runs only when no cluster has an error.
    Accepted(fn(&[&[Acceptance]], &mut Report)),
    /// A cluster, and those before it in the description.
    CrossCluster(fn(&Cluster, &[Cluster], &mut Report)),
    /// A cluster of a repository, and its plans for production. Every command runs these, but `compile` does not: a cluster in the
    /// test of a component is never deployed.
    Deployed(fn(&View<'_>, &[&Plan], &mut Report)),
}

impl Rule {
    /// An error of this rule: the compiler generates nothing.
    pub fn error(&self, title: impl Into<String>) -> Diagnostic {
        Diagnostic::error(Code::new(self.code), title)
    }

    /// A warning of this rule: the compiler continues.
    pub fn warning(&self, title: impl Into<String>) -> Diagnostic {
        Diagnostic::warning(Code::new(self.code), title)
    }
}

/// Underlines each of these places in a finding, with its text.
pub(crate) fn label_origins<'o>(
    finding: Diagnostic,
    places: impl IntoIterator<Item = (&'o Origin, String)>,
) -> Diagnostic {
    let at = |finding: Diagnostic, (origin, text): (&Origin, String)| {
        finding.primary(origin.clone(), text)
    };
    places.into_iter().fold(finding, at)
}

/// A few names as a part of a sentence, each in backticks, as all names are in findings.
pub(crate) fn backticked(names: impl IntoIterator<Item = impl fmt::Display>) -> String {
    format_list(names.into_iter().map(|name| format!("`{name}`")))
}

/// Help for an unknown word: the known one that was probably meant, or else this text.
pub(crate) fn did_you_mean<'n>(
    word: &str,
    known: impl IntoIterator<Item = &'n str>,
    fallback: impl Into<String>,
) -> String {
    match nearest(word, known) {
        Some(meant) => format!("did you mean `{meant}`?"),
        None => fallback.into(),
    }
}

impl fmt::Debug for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Rule").field(&self.code).finish()
    }
}
