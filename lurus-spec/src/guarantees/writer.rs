//! Writes several facts of one subject and kind.

use std::fmt;

use super::{Fact, Kind, Verb};

pub(crate) struct Writer<'f> {
    facts: &'f mut Vec<Fact>,
    subject: String,
    kind: Kind,
}

impl<'f> Writer<'f> {
    pub(crate) fn new(facts: &'f mut Vec<Fact>, subject: impl fmt::Display, kind: Kind) -> Self {
        Self {
            facts,
            subject: subject.to_string(),
            kind,
        }
    }

    pub(crate) fn allows(&mut self, text: &str) {
        self.add(Verb::Allows, text, "");
    }

    pub(crate) fn ensures(&mut self, text: &str) {
        self.add(Verb::Ensures, text, "");
    }

    pub(crate) fn holds(&mut self, text: &str) {
        self.add(Verb::Holds, text, "");
    }

    pub(crate) fn notes(&mut self, text: &str) {
        self.add(Verb::Notes, text, "");
    }

    pub(crate) fn add(&mut self, verb: Verb, text: &str, remark: &str) {
        let fact = Fact::new(&self.subject, self.kind, verb, text);
        self.facts.push(fact.remark(remark));
    }
}
