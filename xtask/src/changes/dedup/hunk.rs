//! Splits a unified diff into runs of changed lines, and finds the section that each is in.

use lurus_spec::product::common::secrets::redaction::{
    line_without_secrets, redact_following_value,
};
use serde::Serialize;
use similar::TextDiff;

/// How many enclosing lines name a section, and how many characters of each.
const SECTION_DEPTH: usize = 3;
const SECTION_WIDTH: usize = 60;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize)]
pub(super) struct Hunk {
    /// The enclosing lines, by indentation: `postgresql: › pg_hba:`.
    pub(super) within: String,
    /// Each begins with `+`, `-`, a space, or the `@` of a gap.
    pub(super) lines: Vec<String>,
}

impl Hunk {
    /// What hunks have in common if they may be the same change.
    pub(super) fn shape(&self) -> (usize, usize) {
        let first = self.lines.first();
        (
            self.lines.len(),
            first.map_or(0, |line| line.matches(' ').count()),
        )
    }
}

pub(super) fn hunks_between(before: &str, after: &str) -> Vec<Hunk> {
    let unified = TextDiff::from_lines(before, after)
        .unified_diff()
        .to_string();
    changed_runs(&unified, after)
}

/// The lines after the header. Like the diff, this takes a lone carriage return for the end of a line.
/// Secrets that span lines are hidden here, where their context is known.
fn body(unified: &str) -> impl Iterator<Item = String> {
    let lines = unified
        .split(['\n', '\r'])
        .skip_while(|line| !line.starts_with("@@"));
    let lines = lines.filter(|line| line.starts_with(['@', '+', '-', ' ']));
    let (mut old, mut new) = ("", "");
    lines.map(move |line| {
        let (sign, text) = line.split_at(1);
        let hidden = redact_following_value(if sign == "-" { old } else { new }, text);
        match sign {
            "-" => old = text,
            "+" => new = text,
            _ => (old, new) = (text, text),
        }
        sign.to_owned() + hidden.as_deref().unwrap_or(text)
    })
}

/// The whole diff as one hunk, with its unchanged lines.
pub(super) fn full_hunk(unified: &str, after: &str) -> Hunk {
    let first = changed_runs(unified, after).into_iter().next();
    Hunk {
        within: first.unwrap_or_default().within,
        lines: body(unified).skip(1).collect(),
    }
}

/// A hunk for each run of changed lines. `after` is the new text.
pub(super) fn changed_runs(unified: &str, after: &str) -> Vec<Hunk> {
    let mut hunks: Vec<Hunk> = Vec::new();
    let mut outline = Outline::default();
    let mut unread = after.lines();
    // Numbers of lines of the new text: those in the outline, and those above the current line.
    let (mut read, mut above) = (0, 0_usize);
    let mut is_in_run = false;
    for line in body(unified) {
        let is_changed = line.starts_with(['+', '-']);
        if is_changed && !is_in_run {
            for passed in unread.by_ref().take(above.saturating_sub(read)) {
                outline.read(passed);
            }
            read = above;
            hunks.push(Hunk {
                within: outline.enclosing_lines(&line[1..]),
                lines: Vec::new(),
            });
        }
        if is_changed && let Some(hunk) = hunks.last_mut() {
            hunk.lines.push(line.clone());
        }
        is_in_run = is_changed;
        if line.starts_with('@') {
            above = first_line(&line).unwrap_or(1).saturating_sub(1);
        } else if !line.starts_with('-') {
            above += 1;
        }
    }
    hunks
}

/// The 7 of `@@ -5,2 +7,3 @@`.
fn first_line(header: &str) -> Option<usize> {
    header
        .split_once('+')?
        .1
        .split([',', ' '])
        .next()?
        .parse()
        .ok()
}

/// The lines that enclose the current one, each with its indentation.
#[derive(Default)]
struct Outline<'t>(Vec<(usize, &'t str)>);

impl<'t> Outline<'t> {
    fn read(&mut self, line: &'t str) {
        let text = line.trim_ascii_start();
        if text.is_empty() {
            return;
        }
        let depth = line.len() - text.len();
        while self.0.last().is_some_and(|(open, _)| *open >= depth) {
            self.0.pop();
        }
        // An object in a JSON array is known by its first key.
        if let [_, .., (_, name)] = self.0.as_mut_slice()
            && *name == "{"
        {
            *name = text;
        }
        self.0.push((depth, text));
    }

    fn enclosing_lines(&self, line: &str) -> String {
        let depth = line.len() - line.trim_ascii_start().len();
        let open = self.0.iter().filter(|(open, _)| *open < depth);
        let names = open.map(|(_, text)| text.trim_end_matches([' ', '{', '[', ',']));
        let names = names.map(|name| {
            let name = line_without_secrets(name);
            name[..name.floor_char_boundary(SECTION_WIDTH)].to_owned()
        });
        let names = Vec::from_iter(names.filter(|name| !name.is_empty()));
        names[names.len().saturating_sub(SECTION_DEPTH)..].join(" › ")
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_secret_on_a_line_of_its_own_is_hidden() {
        let key = "A".repeat(64);
        for (start, is_hidden) in [
            ("- \"--password\"\n- ", true),
            ("- name: SMTP_PASS\n  value: ", true),
            (&key, true),
            (&format!("{key}\n"), true),
            ("- \"--queue\"\n- ", false),
        ] {
            let [old, new] = ["1", "2"].map(|end| format!("{start}q8Zr4LmX2vTk9PwB{end}\n"));
            let lines = super::hunks_between(&old, &new).remove(0).lines;
            let shown = lines.iter().filter(|line| line.contains("q8Zr4")).count();
            assert_eq!(shown, if is_hidden { 0 } else { 2 }, "{lines:?}");
        }
    }
}
