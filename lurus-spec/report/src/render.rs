//! Prints findings in the style of rustc.
//!
//! In: a [`Report`] and the source text of the files that it refers to. Out: text for a terminal or a log. Only this
//! module uses annotate-snippets, and it does not know where the source text comes from. annotate-snippets does not
//! escape terminal control sequences in labels, paths and messages, so they are escaped here: an invalid value that is
//! quoted in a finding cannot control the reader's terminal.

use std::ops::Range;

use annotate_snippets::{
    Annotation, AnnotationKind, Element, Group, Level, Origin as BarePlace, Renderer, Snippet,
    normalize_untrusted_str,
};

use super::{Diagnostic, Label, LabelKind, Origin, Report, Severity, Sources};

/// Prints every finding in order, each followed by an empty line. An empty report prints nothing.
///
/// `source` returns the text of the file that an [`Origin`] names. If it returns `None`, or if the text is too short
/// for the place, the place and its label are printed without a source line. A finding is never dropped.
pub fn render(report: &Report, source: &dyn Fn(&str) -> Option<String>, style: Style) -> String {
    let mut sources = Sources::new(source);
    report
        .iter()
        .map(|finding| render_one(finding, &mut sources, style) + "\n\n")
        .collect()
}

/// Whether the text may contain terminal colours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// For a log, a file or a test.
    Plain,
    /// For a terminal.
    Colour,
}

/// Two labels in one file that are at most this many lines apart are shown in one excerpt.
const MAX_LABEL_DISTANCE: u32 = 3;

/// The longest line that is shown, in bytes. Longer lines were not written by hand.
const MAX_LINE_BYTES: usize = 10_000;

/// Prints one finding, without a newline at its end.
pub fn render_one(finding: &Diagnostic, sources: &mut Sources<'_>, style: Style) -> String {
    let level = match finding.severity {
        Severity::Error => Level::ERROR,
        Severity::Warning => Level::WARNING,
    };
    let mut title = level.primary_title(finding.title.as_str());
    if let Some(code) = finding.code {
        title = title.id(code.as_str());
    }
    let mut group = Group::with_title(title);
    for label_group in group_labels(&finding.labels) {
        group = group.elements(match finding.is_redacted {
            true => bare(&label_group),
            false => render_group(&label_group, sources),
        });
    }
    for note in &finding.notes {
        group = group.element(Level::NOTE.message(normalize_untrusted_str(note)));
    }
    if let Some(help) = &finding.help {
        group = group.element(Level::HELP.message(normalize_untrusted_str(help)));
    }
    if let Some(code) = finding.code {
        let command = format!("cargo xtask explain {code}");
        group = group.element(Level::NOTE.with_name("more").message(command));
    }
    let renderer = match style {
        Style::Plain => Renderer::plain(),
        Style::Colour => Renderer::styled(),
    };
    renderer.render(&[group])
}

/// Groups labels that are near each other in one file. The group with the place of the finding comes first.
fn group_labels(labels: &[Label]) -> Vec<Vec<&Label>> {
    let mut order: Vec<&Label> = labels.iter().collect();
    order.sort_by_key(|label| label.kind);
    let mut label_groups: Vec<Vec<&Label>> = Vec::new();
    for label in order {
        let is_near = |other: &&Label| {
            other.origin.file == label.origin.file
                && other.origin.line.abs_diff(label.origin.line) <= MAX_LABEL_DISTANCE
        };
        match label_groups
            .iter_mut()
            .find(|label_group| label_group.iter().any(is_near))
        {
            Some(label_group) => label_group.push(label),
            None => label_groups.push(vec![label]),
        }
    }
    label_groups
}

/// Prints one group as source lines with underlines, or as places only if the source is missing.
fn render_group<'a>(labels: &[&'a Label], sources: &mut Sources<'_>) -> Vec<Element<'a>> {
    to_snippet(labels, sources).map_or_else(|| bare(labels), |snippet| vec![snippet.into()])
}

fn to_snippet<'a>(
    labels: &[&'a Label],
    sources: &mut Sources<'_>,
) -> Option<Snippet<'a, Annotation<'a>>> {
    let file = &labels.first()?.origin.file;
    let first = labels.iter().map(|label| label.origin.line).min()?;
    let last = labels.iter().map(|label| label.origin.line).max()?;
    // Passes on only the lines of the group, so that the cost does not grow with the file.
    let lines = sources.lines(file, first, last)?;
    if lines.iter().any(|line| line.text.len() > MAX_LINE_BYTES) {
        return None;
    }
    let mut text = String::new();
    let mut begins = Vec::with_capacity(lines.len());
    for line in &lines {
        begins.push(text.len());
        text.push_str(line.text);
        text.push('\n');
    }
    let annotations: Vec<_> = labels
        .iter()
        .map(|label| {
            let index = usize::try_from(label.origin.line - first).unwrap_or(0);
            let Range { start, end } = underline_range(lines[index].text, &label.origin);
            let kind = match label.kind {
                LabelKind::Primary => AnnotationKind::Primary,
                LabelKind::Secondary => AnnotationKind::Context,
            };
            let text = Some(normalize_untrusted_str(&label.text)).filter(|text| !text.is_empty());
            kind.span(begins[index] + start..begins[index] + end)
                .label(text)
        })
        .collect();
    let snippet = Snippet::source(text)
        .line_start(usize::try_from(first).ok()?)
        .path(normalize_untrusted_str(file));
    Some(snippet.annotations(annotations))
}

fn bare<'a>(labels: &[&'a Label]) -> Vec<Element<'a>> {
    let mut elements = Vec::new();
    for label in labels {
        let place = BarePlace::path(normalize_untrusted_str(&label.origin.file))
            .line(usize::try_from(label.origin.line).unwrap_or(usize::MAX))
            .char_column(usize::try_from(label.origin.column).unwrap_or(usize::MAX));
        elements.push(Element::Origin(place));
        if !label.text.is_empty() {
            elements.push(Element::Message(
                Level::NOTE.message(normalize_untrusted_str(&label.text)),
            ));
        }
    }
    elements
}

/// The bytes of `line` to underline: the token that starts at the column of `origin`. It has at least one character,
/// unless the line ends before.
pub fn underline_range(line: &str, origin: &Origin) -> Range<usize> {
    let column = usize::try_from(origin.column.saturating_sub(1)).unwrap_or(usize::MAX);
    let start = line
        .char_indices()
        .nth(column)
        .map_or(line.len(), |(index, _)| index);
    let rest = &line[start..];
    let length = if origin.file.ends_with(".toml") {
        toml_token_len(rest)
    } else if origin.file.ends_with(".yml") {
        yaml_token_len(rest)
    } else {
        rust_token_len(rest)
    };
    let min = rest.chars().next().map_or(0, char::len_utf8);
    start..start + length.max(min)
}

/// The length of the Rust token at the start of `text`: a path (`Patroni::new`), a macro's name with its `!`, a
/// string, or a number.
fn rust_token_len(text: &str) -> usize {
    let word = |text: &str| {
        text.find(|c: char| !(c.is_alphanumeric() || c == '_'))
            .unwrap_or(text.len())
    };
    if text.starts_with('"') {
        return quoted_len(text, '"');
    }
    let mut length = word(text);
    while length > 0 && text[length..].starts_with("::") && word(&text[length + 2..]) > 0 {
        length += 2 + word(&text[length + 2..]);
    }
    if length > 0 && text[length..].starts_with('!') && !text[length..].starts_with("!=") {
        length += 1;
    }
    length
}

/// The length of the TOML key or value at the start of `text`: a string, an array, an inline table or a word.
fn toml_token_len(text: &str) -> usize {
    match text.chars().next() {
        Some(quote @ ('"' | '\'')) => quoted_len(text, quote),
        Some('[' | '{') => bracketed_len(text),
        Some(first) => {
            // A number or a date can contain characters that would end a key.
            let marks = if first.is_ascii_digit() || "+-".contains(first) {
                "_-+.:"
            } else {
                "_-"
            };
            text.find(|c: char| !(c.is_alphanumeric() || marks.contains(c)))
                .unwrap_or(text.len())
        }
        None => 0,
    }
}

/// The length of the YAML or PromQL word at the start of `text`: a quoted string, a key without its colon, or a series
/// including its colons.
fn yaml_token_len(text: &str) -> usize {
    if let Some(quote @ ('"' | '\'')) = text.chars().next() {
        return quoted_len(text, quote);
    }
    let end = text
        .find(|c: char| !(c.is_alphanumeric() || matches!(c, '_' | ':')))
        .unwrap_or(text.len());
    text[..end].trim_end_matches(':').len()
}

/// The length of the string at the start of `text`, including its quotes. If it continues on the next line, it counts
/// up to the end of this one.
fn quoted_len(text: &str, quote: char) -> usize {
    let mut escaped = false;
    for (index, c) in text.char_indices().skip(1) {
        if escaped {
            escaped = false;
        } else if c == '\\' && quote == '"' {
            escaped = true;
        } else if c == quote {
            return index + quote.len_utf8();
        }
    }
    text.len()
}

/// The length of the array or table at the start of `text`. If it continues on the next line, it counts up to the end
/// of this one.
fn bracketed_len(text: &str) -> usize {
    let mut depth = 0_usize;
    let mut index = 0;
    while let Some(c) = text[index..].chars().next() {
        match c {
            '"' | '\'' => {
                index += quoted_len(&text[index..], c);
                continue;
            }
            '[' | '{' => depth += 1,
            ']' | '}' => depth -= 1,
            _ => {}
        }
        index += c.len_utf8();
        if depth == 0 {
            return index;
        }
    }
    text.trim_end().len()
}
