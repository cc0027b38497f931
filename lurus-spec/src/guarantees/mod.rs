//! `guarantees.txt`: what a cluster protects and exposes, and which changes of that weaken it.
//!
//! Each line says by its [`Verb`] which direction is the weaker one, so two texts can be compared without their descriptions. This
//! module must not know any product.

mod access;
mod addresses;
mod bound;
mod compare;
mod fact;
pub(crate) mod grants;
mod renamed;
pub(crate) mod warning;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::literal::Cidr;

pub(crate) use access::{Admission, Clients, NOBODY};
pub(crate) use addresses::AddressRange;
pub use compare::Change;
pub use fact::{Fact, Kind, Verb};
pub(crate) use writer::Writer;

/// The name of the file in a cluster's folder.
pub const NAME: &str = "guarantees.txt";

/// What the subject of a host begins with.
pub(crate) const HOST_PREFIX: &str = "host:";

/// The subject of facts that belong to no component.
pub(crate) const CLUSTER_SUBJECT: &str = "cluster";

/// What a site has that asks for a password on all paths.
pub(crate) const PASSWORD_FACT: &str = "a password";

/// What a site allows that answers every request with 503.
pub(crate) const MAINTENANCE_FACT: &str = "a maintenance page in place of all routes";

/// What stands before the failure that takes a site down.
pub(crate) const OUTAGE_PREFIX: &str = "that it is down ";

/// What stands before the repository of an image.
pub(crate) const REPOSITORY_PREFIX: &str = "image repository = ";

/// What stands before a denied path.
pub(crate) const DENIED_PREFIX: &str = "denied requests under ";

/// The version of the wording. `migrations` knows the files without it.
const FORMAT_LINE: &str = "# format 2";

/// A network as it stands after `from`.
pub(crate) fn format_source(network: Cidr) -> String {
    match network.prefix() {
        0 => "anyone".to_owned(),
        _ => network.to_string(),
    }
}

/// A function that returns a line for each violation of a requirement.
pub type Violations = fn(&Guarantees) -> Vec<String>;

/// The facts of one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Guarantees {
    facts: BTreeSet<Fact>,
    context: Context,
}

/// What is known beside the facts. It makes no difference to equality.
#[derive(Clone, Debug, Default, Eq)]
struct Context {
    /// Whether it has the line [`FORMAT_LINE`].
    has_format: bool,
    /// The titles of the warnings. They have sizes and tags, which every release changes, so the file lacks them.
    titles: BTreeMap<Fact, String>,
}

impl PartialEq for Context {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Guarantees {
    pub(crate) fn derived(facts: Vec<Fact>, titles: BTreeMap<Fact, String>) -> Self {
        Self {
            facts: facts.into_iter().chain(titles.keys().cloned()).collect(),
            context: Context {
                has_format: true,
                titles,
            },
        }
    }

    /// Reads the text of a file. It skips lines that are not facts.
    pub fn parse(text: &str) -> Self {
        let mut all: Self = text.lines().filter_map(Fact::parse).collect();
        all.context.has_format = text.lines().any(|line| line == FORMAT_LINE);
        all
    }

    pub(crate) fn has_format(&self) -> bool {
        self.context.has_format
    }

    /// The facts, in the order of the file.
    pub fn facts(&self) -> impl Iterator<Item = &Fact> {
        self.facts.iter()
    }

    /// Whether this line, or one that says more, is among the facts: an RPO of one minute implies
    /// `pg recovery: ensures RPO <= 5m`. False for a line that is not a fact.
    pub fn implies(&self, line: &str) -> bool {
        Fact::parse(line).is_some_and(|wanted| self.facts().any(|fact| fact.implies(&wanted)))
    }

    /// Every fact that differs from `before`, by subject. Empty if `before` has no facts, as in a commit without the file.
    pub fn changes_since(&self, before: &Self) -> Vec<Change> {
        compare::changes(&renamed::apply_renames(before, self), self)
    }
}

impl FromIterator<Fact> for Guarantees {
    fn from_iter<T: IntoIterator<Item = Fact>>(facts: T) -> Self {
        Self {
            facts: facts.into_iter().collect(),
            ..Self::default()
        }
    }
}

/// Each subject has a heading, so that git merges changes of neighbouring subjects.
impl fmt::Display for Guarantees {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.context.has_format {
            writeln!(f, "{FORMAT_LINE}")?;
        }
        let mut last = None;
        for fact in &self.facts {
            if last.replace(fact.subject()) != Some(fact.subject()) {
                writeln!(f, "\n# {}", fact.subject())?;
            }
            writeln!(f, "{fact}")?;
        }
        Ok(())
    }
}
