//! Reduces the changed files to their distinct changes, each with the members that get it.
//!
//! The targets of a cluster repeat each other, so only one of them is read. This module must not depend on any product.

mod changed;
mod hunk;
mod recipient;
mod renumbered;
mod source;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use lurus_spec::product::common::secrets::redaction::line_without_secrets;
use serde::Serialize;

use self::changed::Source;
use self::hunk::Hunk;
use self::recipient::Recipient;
use self::source::sources;
use super::Report;
use super::effect::join_ranges;
use super::excerpt::{abridge_pair, escape_control_chars};
use crate::repo::description::Description;
use crate::repo::sync::Comparison;

/// How many similar hunks a hunk is compared with. The limit keeps the time linear in the number of hosts.
const MAX_CANDIDATES: usize = 64;

/// Changed lines of a file, and all who get exactly these.
#[derive(Debug, Serialize)]
pub(crate) struct Edit {
    pub(super) class: Class,
    /// The name of the file, without its folder.
    pub(super) file: String,
    /// `added`, `changed` or `removed`.
    action: &'static str,
    /// The members or hosts, by cluster.
    members: BTreeMap<String, BTreeSet<String>>,
    /// The file that the lines are taken from.
    path: String,
    /// Whether other members have their own name or address in these lines.
    varies: bool,
    hunks: Vec<Hunk>,
}

/// What a file is to a reviewer, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Class {
    /// The team wrote its text.
    Own,
    Configuration,
    /// A script, a dashboard or a rule test of Lurus. Its lines are left out.
    Program,
}

pub(crate) fn edits(
    description: &Description,
    comparison: &Comparison,
    report: &Report,
) -> Vec<Edit> {
    let clusters = description.compiled.iter();
    let all = clusters.flat_map(|compiled| sources(compiled, comparison, report));
    merge_edits(&all.collect::<Vec<_>>())
}

/// A hunk, and the indices of the sources that have it.
struct SharedHunk<'s> {
    hunk: &'s Hunk,
    sources: Vec<usize>,
    varies: bool,
}

fn shared_hunks<'s>(sources: &'s [Source<'_>]) -> Vec<SharedHunk<'s>> {
    let mut all: Vec<SharedHunk<'s>> = Vec::new();
    let mut identical = HashMap::new();
    let mut similar: HashMap<_, Vec<usize>> = HashMap::new();
    for (index, source) in sources.iter().enumerate() {
        let file = (source.class, source.file.as_str(), source.action);
        for hunk in &source.hunks {
            let similar = similar.entry((file, hunk.shape())).or_default();
            let same: Option<&usize> = identical.get(&(file, hunk));
            let candidates = same.into_iter().chain(similar.iter().take(MAX_CANDIDATES));
            let found = candidates.copied().find(|at| {
                let known = &all[*at];
                let first = &sources[known.sources[0]].recipient;
                // The same edit at two places of one file is two changes.
                known.sources.last() != Some(&index)
                    && is_same((known.hunk, first), (hunk, &source.recipient))
            });
            if let Some(at) = found {
                let known = &mut all[at];
                known.sources.push(index);
                known.varies |= known.hunk != hunk;
            } else {
                similar.push(all.len());
                identical.entry((file, hunk)).or_insert(all.len());
                all.push(SharedHunk {
                    hunk,
                    sources: vec![index],
                    varies: false,
                });
            }
        }
    }
    all
}

/// Whether two hunks of the same shape differ at most in the names and addresses of their recipients.
fn is_same(
    (one, of_one): (&Hunk, &Recipient<'_>),
    (other, of_other): (&Hunk, &Recipient<'_>),
) -> bool {
    let mut lines = one.lines.iter().zip(&other.lines);
    of_one.is_equivalent(&one.within, of_other, &other.within)
        && lines.all(|(line, theirs)| {
            line[..1] == theirs[..1] && of_one.is_equivalent(&line[1..], of_other, &theirs[1..])
        })
}

fn merge_edits(sources: &[Source<'_>]) -> Vec<Edit> {
    let mut by_sources: BTreeMap<Vec<usize>, Edit> = BTreeMap::new();
    for one in shared_hunks(sources) {
        let edit = by_sources.entry(one.sources).or_insert_with_key(|indices| {
            let mut members: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
            for index in indices {
                let recipient = &sources[*index].recipient;
                let names = members.entry(recipient.cluster.to_owned()).or_default();
                names.insert(recipient.name().to_owned());
            }
            let first = &sources[indices[0]];
            Edit {
                class: first.class,
                file: first.file.clone(),
                action: first.action,
                members,
                path: first.path.to_owned(),
                varies: false,
                hunks: Vec::new(),
            }
        });
        edit.varies |= one.varies;
        if !one.hunk.lines.is_empty() {
            let mut hunk = one.hunk.clone();
            for line in &mut hunk.lines {
                *line = line[..1].to_owned() + &line_without_secrets(&line[1..]);
            }
            edit.hunks.push(hunk);
        }
    }
    let mut edits: Vec<Edit> = by_sources.into_values().collect();
    edits.sort_by_cached_key(|edit| (edit.class, edit.action != "changed", edit.file.clone()));
    edits
}

impl Edit {
    /// A heading that begins with `#`, and the lines in the style of a unified diff.
    pub(super) fn lines(&self) -> Vec<String> {
        let members = self.members.iter().map(|(cluster, names)| {
            format!("{} of {cluster}", join_ranges(&Vec::from_iter(names)))
        });
        let members = Vec::from_iter(members).join("; ");
        let mut heading = format!("# {}, {} for {members}", self.file, self.action);
        if self.varies {
            heading += " (each with its own name or address)";
        }
        let mut lines = vec![heading];
        for (number, hunk) in self.hunks.iter().enumerate() {
            if number > 0 || !hunk.within.is_empty() {
                lines.push(format!("@@ {}", hunk.within).trim_end().to_owned());
            }
            lines.extend(trim_common_text(&hunk.lines));
        }
        lines
            .iter()
            .map(|line| escape_control_chars(line))
            .collect()
    }
}

/// Cuts what a long line has in common with the line that replaces it.
fn trim_common_text(lines: &[String]) -> Vec<String> {
    let (old, new) = lines.split_at(lines.len() / 2);
    let all_begin = |lines: &[String], sign: char| lines.iter().all(|line| line.starts_with(sign));
    if old.len() != new.len() || !all_begin(old, '-') || !all_begin(new, '+') {
        return lines.to_vec();
    }
    let pairs = old.iter().zip(new).map(|(old, new)| {
        let [old, new] = abridge_pair(&old[1..], &new[1..]);
        (format!("-{old}"), format!("+{new}"))
    });
    let (old, new): (Vec<String>, Vec<String>) = pairs.unzip();
    [old, new].concat()
}

/// The names of the changed programs, as a line.
pub(super) fn programs_line(edits: &[Edit]) -> Option<String> {
    let programs = edits.iter().filter(|edit| edit.class == Class::Program);
    let names = BTreeSet::from_iter(programs.map(|edit| edit.file.as_str()));
    let names = Vec::from_iter(names).join(", ");
    (!names.is_empty()).then(|| {
        format!("# generated scripts, dashboards and rule tests, without their lines: {names}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The edits if the file of the n-th member changes from `before` to the n-th text.
    fn render_edits(before: &str, after: &[&str]) -> Vec<String> {
        let sources = after.iter().zip(["pg-1", "pg-2", "pg-3"]).zip(1..);
        let sources = sources.map(|((after, member), number): (_, u8)| Source {
            class: Class::Configuration,
            file: "a.yml".to_owned(),
            action: "changed",
            path: "",
            recipient: Recipient {
                cluster: "shop",
                place: "node",
                member: Some(member),
                addresses: vec![format!("10.0.0.{number}")],
            },
            hunks: hunk::hunks_between(before, after),
        });
        merge_edits(&Vec::from_iter(sources))
            .iter()
            .flat_map(Edit::lines)
            .collect()
    }

    #[test]
    fn own_names_and_addresses_make_no_other_change() {
        let after = [
            "pg-1-data at 10.0.0.1:80 of 10.0.0.1,10.0.0.2",
            "pg-2-data at 10.0.0.2:80 of 10.0.0.1,10.0.0.2",
            "pg-3-data at 10.0.0.33:80 of 10.0.0.1,10.0.0.2",
        ];
        let expected = [
            "# a.yml, changed for pg-1, pg-2 of shop (each with its own name or address)",
            "+pg-1-data at 10.0.0.1:80 of 10.0.0.1,10.0.0.2",
            "# a.yml, changed for pg-3 of shop",
            "+pg-3-data at 10.0.0.33:80 of 10.0.0.1,10.0.0.2",
        ];
        assert_eq!(render_edits("", &after), expected);
    }

    #[test]
    fn what_only_one_member_gets_stands_apart() {
        let common = "a:\n  x: 2\nb:\n  x: 1\n";
        let after = [common, "a:\n  x: 2\nb:\n  x: 2\n", common];
        let expected = "\
# a.yml, changed for pg-1..pg-3 of shop
@@ a:
-  x: 1
+  x: 2
# a.yml, changed for pg-2 of shop
@@ b:
-  x: 1
+  x: 2";
        assert_eq!(
            render_edits("a:\n  x: 1\nb:\n  x: 1\n", &after).join("\n"),
            expected
        );
    }
}
