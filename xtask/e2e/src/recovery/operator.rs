//! What an operator knows who follows a procedure of the runbook.
//!
//! In: the words that are known before, and what each command prints. Out: the next command with these words in place of those in
//! capitals.

use super::archive::{Database, last_drop};
use crate::book::{Line, RunbookStep};
use crate::shell::filled;

/// Somebody who follows a procedure.
#[derive(Default)]
pub(super) struct Operator<'a> {
    /// The database that the procedure is about, and its primary, which may be another member than the runbook shows.
    pub(super) about: Option<(&'a Database, &'a str)>,
    /// The members that have lost their data.
    pub(super) lost: &'a [String],
    /// Words of the runbook, each with what takes its place. The first one counts.
    pub(super) words: Vec<(&'static str, String)>,
}

impl Operator<'_> {
    /// The step with the output to expect. After the loss of a host or a site, that depends on which members have returned so far.
    pub(super) fn prepares(&self, step: &RunbookStep) -> RunbookStep {
        let expect = step.expect.clone().filter(|_| self.about.is_some());
        let words = self.words.iter();
        RunbookStep {
            expect: expect.map(|text| {
                words.fold(text, |text, (word, known)| {
                    text.replace(word, &format!("…{known}"))
                })
            }),
            ..step.clone()
        }
    }

    /// The command as it is typed.
    pub(super) fn fills(&self, line: &Line) -> String {
        let words = self.words.iter();
        let words = words.map(|(word, known)| (*word, known.as_str()));
        let member = line.member.as_str();
        let primary = self.about.filter(|(database, _)| database.has(member));
        let primary = primary.map(|(_, primary)| (member, primary));
        let known: Vec<(&str, &str)> = words.chain(primary).collect();
        filled(&line.types, &known)
    }

    /// Remembers what later commands need.
    pub(super) fn reads(&mut self, printed: &str) {
        let found = [
            ("MOMENT", last_drop(printed)),
            ("MEMBER_ID", id_of(self.lost, printed)),
        ];
        for (word, known) in found {
            if let Some(known) = known {
                self.words.insert(0, (word, known.to_owned()));
            }
        }
    }
}

/// The id of one of these members, from the list that etcd prints: for each member its id, its state, and its name.
fn id_of<'p>(lost: &[String], printed: &'p str) -> Option<&'p str> {
    printed.lines().find_map(|line| {
        let mut words = line.split(", ");
        let (id, name) = (words.next()?, words.nth(1)?);
        lost.iter().any(|own| own == name).then_some(id)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_command_prints_is_known_to_the_next_one() {
        let lost = ["pg-1", "etcd-1"].map(str::to_owned);
        let mut operator = Operator {
            lost: &lost,
            ..Operator::default()
        };
        operator.reads(
            "9f, started, etcd-2, http://etcd-2:2380\n8e, started, etcd-1, http://etcd-1:2380\n",
        );
        operator.reads("2026-12-20 12:01:08  0/08001310  orders  3 files dropped\n");
        let line = Line {
            member: "etcd-2".to_owned(),
            types: "remove MEMBER_ID MOMENT".to_owned(),
            until: None,
        };
        assert_eq!(operator.fills(&line), "remove 8e 0/08001310");
    }
}
