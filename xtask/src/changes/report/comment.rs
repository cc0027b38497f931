//! Prints the report as a Markdown comment for a pull request.
//!
//! All text from a description is printed as code, so that no character is read as Markdown and no user is notified.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::markdown::{Block, Markdown, print};

use super::sections::Section;
use super::{ClusterReport, Report};
use crate::changes::dedup::{Class, Edit, programs_line};
use crate::changes::effect::Severity;
use crate::repo::commit::Commit;
use crate::system::terminal::pluralize;

/// The size in bytes that only risks make a comment exceed. Bitbucket accepts 32,768 characters, GitHub 65,536, GitLab a million.
pub(crate) const MAX_COMMENT_BYTES: usize = 32_000;
/// The room that is kept for the note on what was cut.
const NOTE_BYTES: usize = 600;
/// The room that long changes of configuration leave for the parts below them.
const FOOTER_BYTES: usize = 6_000;
/// Changes of configuration with more lines are folded.
const MAX_UNFOLDED_LINES: usize = 40;
/// The marker by which a program finds the comment that it wrote before.
const COMMENT_MARKER: &str = "cargo xtask diff";

impl Report {
    /// `commit` is the commit to compare with; `None` for the files on disk.
    pub(crate) fn comment(&self, edits: &[Edit], commit: Option<&Commit>) -> String {
        let mut head = print(&[
            Block::Comment(COMMENT_MARKER.to_owned()),
            Block::Heading(3, Markdown::text("Changes to the clusters")),
        ]);
        for Section { title, lines } in self.risks() {
            head += &Part::open(&format!("⚠️ {title}"), Block::Output).render(&lines);
        }
        for Section { title, lines } in self.user_impact() {
            head += &Part::open(&title, Block::Output).render(&lines);
        }
        let against = commit.map_or_else(|| Markdown::text("the files on disk"), Markdown::code);
        if self.costs.is_empty() {
            let none = if self.has_other_changes() {
                "Nothing else"
            } else {
                "None"
            };
            return format!("{head}\n{none}: the generated files match {against}.\n");
        }
        let base = commit.map(|commit| format!(" --base {}", commit.revision));
        let command = Markdown::code(format!(
            "cargo xtask diff{} --distinct",
            base.unwrap_or_default()
        ));
        let footer =
            format!("\nCompared with {against}. To see all of this, and the steps: {command}\n");
        let mut body = Body {
            bytes_left: MAX_COMMENT_BYTES.saturating_sub(head.len() + footer.len() + NOTE_BYTES),
            ..Body::default()
        };
        self.fill_body(&mut body, edits);
        format!("{head}{}{}{footer}", body.truncation_note(), body.text)
    }

    /// Adds the parts in the order of their importance.
    fn fill_body(&self, body: &mut Body, edits: &[Edit]) {
        if let Some(Section { title, lines }) = self.manual_steps() {
            body.add(&Part::open(&title, Block::Output), "manual work", &[lines]);
        }
        let mut causes = self.causes();
        // Hundreds of settings of a new cluster must not push out one of a running cluster.
        causes.sort_by_key(|section| section.lines.len() > MAX_UNFOLDED_LINES);
        for Section { title, lines } in causes {
            body.add(&Part::open(&title, Block::Output), "settings", &[lines]);
        }
        let of_class = |class: Class| {
            Vec::from_iter(
                edits
                    .iter()
                    .filter(|edit| edit.class == class)
                    .map(Edit::lines),
            )
        };
        let table = format!("\n{}", print(&[self.table()]));
        match body.bytes_left.checked_sub(table.len()) {
            Some(room) => {
                body.bytes_left = room;
                body.text += &table;
            }
            None => body.count("costs", self.clusters.len()),
        }
        let kept = body.bytes_left.min(FOOTER_BYTES);
        body.bytes_left -= kept;
        body.add(
            &Part::open("Your own files", Block::Diff),
            "your own files",
            &of_class(Class::Own),
        );
        let mut configuration = of_class(Class::Configuration);
        let title = format!(
            "Generated configuration: {}",
            pluralize(configuration.len(), "distinct change")
        );
        let part = Part {
            is_folded: configuration.iter().map(Vec::len).sum::<usize>() > MAX_UNFOLDED_LINES,
            ..Part::open(&title, Block::Diff)
        };
        configuration.extend(programs_line(edits).map(|line| vec![line]));
        body.add(&part, "configuration", &configuration);
        body.bytes_left += kept;

        for Section { title, lines } in self.guarantees(false) {
            body.add(
                &Part::folded(&title),
                "guarantees that do not weaken",
                &[lines],
            );
        }
    }

    fn table(&self) -> Block {
        let rows = self.clusters.iter().map(|cluster| {
            vec![
                Markdown::code(&cluster.name),
                self.costs(cluster),
                Markdown::text(cluster.file_counts()),
            ]
        });
        let head = ["cluster", "costs", "changed files"].map(Markdown::text);
        Block::Table(head.into(), rows.collect())
    }

    /// The kinds of steps by target: `hosts: procedure, reload`. Beside production, those of `local` are left out.
    fn costs(&self, cluster: &ClusterReport) -> Markdown {
        // `None` where the files cannot be compared.
        let mut targets: BTreeMap<&str, BTreeSet<Option<Severity>>> = BTreeMap::new();
        for target_cost in self
            .costs
            .iter()
            .filter(|target_cost| !target_cost.is_empty())
        {
            let mut parts = target_cost.place.split('/');
            if parts.next() == Some(cluster.name.as_str()) {
                let steps = targets.entry(parts.next().unwrap_or_default()).or_default();
                steps.extend(
                    target_cost
                        .lines
                        .iter()
                        .flatten()
                        .map(|line| Some(line.severity)),
                );
                steps.remove(&Some(Severity::Nothing));
                if target_cost.lines.is_err() {
                    steps.insert(None);
                }
            }
        }
        if cluster.user_impact.is_some() || targets.len() > 1 {
            targets.remove("local");
        }
        let costs = targets.iter().map(|(target, steps)| {
            let steps = steps
                .iter()
                .map(|step| step.map_or_else(|| "unknown".to_owned(), |step| step.to_string()));
            Markdown::text(format!("{target}: {}", Vec::from_iter(steps).join(", ")))
        });
        match targets.is_empty() {
            true => Markdown::text("no member changes"),
            false => Markdown::joined(costs, "<br>"),
        }
    }
}

/// A title above a code block.
struct Part<'t> {
    title: &'t str,
    code: fn(String) -> Block,
    is_folded: bool,
}

impl<'t> Part<'t> {
    fn open(title: &'t str, code: fn(String) -> Block) -> Self {
        Self {
            title,
            code,
            is_folded: false,
        }
    }

    fn folded(title: &'t str) -> Self {
        Self {
            title,
            code: Block::Output,
            is_folded: true,
        }
    }

    fn render(&self, lines: &[String]) -> String {
        let code = (self.code)(lines.join("\n"));
        if self.is_folded {
            format!(
                "\n{}",
                print(&[Block::Collapsible(self.title.to_owned(), vec![code])])
            )
        } else {
            format!("\n**{}**\n\n{}", Markdown::text(self.title), print(&[code]))
        }
    }
}

/// The parts that may be cut.
#[derive(Default)]
struct Body {
    text: String,
    /// The bytes that are left.
    bytes_left: usize,
    /// The number of lines that did not fit, by what they show.
    omitted_lines: BTreeMap<&'static str, usize>,
}

impl Body {
    /// Adds groups of lines. The longest groups are cut first, so that a large file does not hide a small one.
    fn add(&mut self, part: &Part<'_>, what: &'static str, groups: &[Vec<String>]) {
        /// Below this share in bytes, whole groups are left out instead.
        const MIN_SHARE_BYTES: usize = 400;
        let (mut share, mut shown) = (self.bytes_left, groups.len());
        let all: usize = groups.iter().map(Vec::len).sum();
        while shown > 0 && all > 0 {
            let (lines, kept) = truncate_groups(&groups[..shown], share);
            let text = part.render(&lines);
            if text.len() <= self.bytes_left {
                self.bytes_left -= text.len();
                self.text += &text;
                self.count(what, all - kept);
                return;
            }
            match share > MIN_SHARE_BYTES {
                true => share = share * 7 / 8,
                false => shown = shown * 7 / 8,
            }
        }
        self.count(what, all);
    }

    fn count(&mut self, what: &'static str, lines: usize) {
        if lines > 0 {
            *self.omitted_lines.entry(what).or_default() += lines;
        }
    }

    fn truncation_note(&self) -> String {
        let cut = self
            .omitted_lines
            .iter()
            .map(|(what, lines)| format!("{} of {what}", pluralize(*lines, "line")));
        match self.omitted_lines.is_empty() {
            true => String::new(),
            false => format!(
                "\n**Too long for a comment.** No risk is left out, but {}. The command at the end shows them.\n",
                Vec::from_iter(cut).join(", ")
            ),
        }
    }
}

/// The lines of each group that fit into `share` bytes, with a mark for each gap; and their number without the marks.
fn truncate_groups(groups: &[Vec<String>], share: usize) -> (Vec<String>, usize) {
    let mark = |gap: usize| (gap > 0).then(|| format!("… {} left out", pluralize(gap, "line")));
    let (mut lines, mut kept) = (Vec::new(), 0);
    for group in groups {
        let (mut used, mut gap) = (0, 0);
        for line in group {
            // A single huge line is skipped, and does not use up the share.
            if line.len() < share {
                used += line.len() + 1;
            }
            if line.len() < share && used <= share {
                lines.extend(mark(std::mem::take(&mut gap)));
                lines.push(line.clone());
                kept += 1;
            } else {
                gap += 1;
            }
        }
        lines.extend(mark(gap));
    }
    (lines, kept)
}
