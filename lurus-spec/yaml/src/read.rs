//! Reads YAML written by people, with the position of each value.
//!
//! In: the text of a file. Out: a tree of its values, or the first error. Every scalar is returned as text; the caller
//! decides whether it is a number or a boolean. Aliases are replaced by their values, because the result is printed
//! again, and a reviewer should see everything in place.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_yaml::granit_parser::{Event, Parser, ScalarStyle, Span, StrInput, options};

/// The maximum number of values that all aliases together may expand to. Otherwise nested aliases could fill any
/// memory.
const MAX_ALIAS_EXPANSION: usize = 100_000;

/// The content of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Document {
    /// The value of its first document; `None` if it is empty.
    pub root: Option<Spanned>,
    /// Where another document begins, which is not read.
    pub next_document: Option<usize>,
}

/// A value and its position. For an alias: the position of the anchor's value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spanned {
    /// The bytes of the file that it takes, from its first sign on.
    pub source: Range<usize>,
    /// What it says.
    pub value: Value,
}

/// A value without its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// Text, a number, a boolean or nothing: the caller decides.
    Text(Scalar),
    /// A list.
    Seq(Vec<Spanned>),
    /// Keys and values, in the order in which they stand there; no key twice.
    Map(Vec<(Spanned, Spanned)>),
}

/// A value that has no parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scalar {
    /// The text, without quotes, and with escapes and line breaks as the notation means them.
    pub text: String,
    /// Whether it stands there without quotes, so that `~` means nothing at all.
    pub plain: bool,
    quote_style: QuoteStyle,
}

/// How a text is written, as far as its places depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum QuoteStyle {
    /// Signs stand for themselves.
    Plain,
    /// `''` stands for a quote.
    Single,
    /// A backslash begins an escape.
    Double,
}

/// An error in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// Where, in bytes from the beginning of the file.
    pub at: usize,
    /// What is wrong.
    pub why: String,
}

/// Reads a file.
///
/// # Errors
/// The first place that is not valid YAML, or that is not supported.
pub fn read(text: &str) -> Result<Document, ParseError> {
    let mut reader = Reader {
        text,
        events: Parser::new_from_str_with_options(text, options! { emit_comments: false }),
        anchors: BTreeMap::new(),
        expanded: 0,
    };
    let mut first: Option<Spanned> = None;
    loop {
        let (event, span) = reader.next()?;
        if matches!(event, Event::StreamStart { .. } | Event::DocumentEnd { .. }) {
            continue;
        }
        let is_end = matches!(event, Event::StreamEnd { .. });
        if let Some(root) =
            first.take_if(|_| is_end || matches!(event, Event::DocumentStart { .. }))
        {
            let next = reader.start_offset(span);
            let has_content = |line: &str| {
                let line = line.trim();
                !(line.is_empty() || line.starts_with('#') || matches!(line, "---" | "..."))
            };
            let is_more = !is_end && text[next..].lines().any(has_content);
            return Ok(Document {
                // A file of comments is a document of nothing.
                root: Some(root).filter(|root| !root.is_null()),
                next_document: is_more.then_some(next),
            });
        }
        if is_end {
            return Ok(Document::default());
        }
        let (event, span) = reader.next()?;
        first = Some(reader.value(event, span)?);
    }
}

struct Reader<'t> {
    text: &'t str,
    events: Parser<'t, StrInput<'t>>,
    /// The values that aliases can refer to.
    anchors: BTreeMap<usize, Spanned>,
    /// How many values aliases have expanded to so far.
    expanded: usize,
}

impl<'t> Reader<'t> {
    fn next(&mut self) -> Result<(Event<'t>, Span), ParseError> {
        match self.events.next() {
            Some(Ok(next)) => Ok(next),
            Some(Err(error)) => {
                let at = error.marker().byte_offset();
                Err(parse_error(at.unwrap_or(self.text.len()), error.info()))
            }
            None => Err(parse_error(self.text.len(), "the file ends too early")),
        }
    }

    fn value(&mut self, event: Event<'t>, span: Span) -> Result<Spanned, ParseError> {
        let begin = self.start_offset(span);
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "the parser may come to know more events; none of them is a value"
        )]
        let (value, anchor) = match event {
            Event::Scalar {
                value: text,
                style,
                anchor_id,
                tag,
                ..
            } => {
                let scalar = Scalar {
                    text: text.into_owned(),
                    // A tag says of what type it is, and every type is text here.
                    plain: matches!(style, ScalarStyle::Plain { .. }) && tag.is_none(),
                    quote_style: match style {
                        ScalarStyle::SingleQuoted { .. } => QuoteStyle::Single,
                        ScalarStyle::DoubleQuoted { .. } => QuoteStyle::Double,
                        // Of a block, the source begins with its first sign.
                        _ => QuoteStyle::Plain,
                    },
                };
                (Value::Text(scalar), anchor_id)
            }
            Event::SequenceStart { anchor_id, .. } => (self.items()?, anchor_id),
            Event::MappingStart { anchor_id, .. } => (self.entries()?, anchor_id),
            Event::Alias { anchor_id, .. } => return self.expand_alias(anchor_id, span),
            _ => return Err(self.error(span, "a value is missing here")),
        };
        let end = span.byte_range().map_or(begin, |range| range.end);
        let yaml_node = Spanned {
            source: begin..end.max(begin),
            value,
        };
        // The parser counts anchors from one.
        if anchor > 0 {
            self.anchors.insert(anchor, yaml_node.clone());
        }
        Ok(yaml_node)
    }

    /// The value of an alias.
    fn expand_alias(&mut self, anchor: usize, span: Span) -> Result<Spanned, ParseError> {
        let Some(yaml_node) = self.anchors.get(&anchor) else {
            return Err(self.error(span, "this alias stands inside of what it stands for"));
        };
        self.expanded += yaml_node.size();
        if self.expanded > MAX_ALIAS_EXPANSION {
            let message = format!("aliases stand for more than {MAX_ALIAS_EXPANSION} values here");
            return Err(self.error(span, &message));
        }
        Ok(yaml_node.clone())
    }

    fn items(&mut self) -> Result<Value, ParseError> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd { .. }, _) => return Ok(Value::Seq(items)),
                (event, span) => items.push(self.value(event, span)?),
            }
        }
    }

    fn entries(&mut self) -> Result<Value, ParseError> {
        let mut entries: Vec<(Spanned, Spanned)> = Vec::new();
        let mut merged: Vec<(Spanned, Spanned)> = Vec::new();
        loop {
            let key = match self.next()? {
                (Event::MappingEnd { .. }, _) => break,
                (event, span) => self.value(event, span)?,
            };
            let Value::Text(name) = &key.value else {
                let message = "a key must be a word, not a list or a table";
                return Err(parse_error(key.source.start, message));
            };
            let (event, span) = self.next()?;
            if name.plain && name.text == "<<" {
                let at = self.start_offset(span);
                merged.extend(merged_entries(self.value(event, span)?, at)?);
                continue;
            }
            if has_key(&entries, &name.text) {
                let message = format!("`{}` stands here twice", name.text);
                return Err(parse_error(key.source.start, message));
            }
            let value = self.value(event, span)?;
            entries.push((key, value));
        }
        for (key, value) in merged {
            if !has_key(&entries, key.text().unwrap_or_default()) {
                entries.push((key, value));
            }
        }
        Ok(Value::Map(entries))
    }

    fn error(&self, span: Span, message: &str) -> ParseError {
        parse_error(self.start_offset(span), message)
    }

    fn start_offset(&self, span: Span) -> usize {
        let begin = span
            .byte_range()
            .map_or(self.text.len(), |range| range.start);
        begin.min(self.text.len())
    }
}

fn parse_error(at: usize, message: impl Into<String>) -> ParseError {
    ParseError {
        at,
        why: message.into(),
    }
}

fn has_key(entries: &[(Spanned, Spanned)], name: &str) -> bool {
    entries.iter().any(|(key, _)| key.text() == Some(name))
}

/// The entries that `<<` adds to a table: those of another table, or of several, where earlier ones take precedence.
fn merged_entries(yaml_node: Spanned, at: usize) -> Result<Vec<(Spanned, Spanned)>, ParseError> {
    let tables = match yaml_node.value {
        Value::Seq(items) => items,
        Value::Map(_) | Value::Text(_) => vec![yaml_node],
    };
    let entries = tables.into_iter().map(|table| match table.value {
        Value::Map(entries) => Ok(entries),
        Value::Seq(_) | Value::Text(_) => {
            let message = "`<<` adds the entries of a table: write `<<: *name` of one with `&name`";
            Err(parse_error(at, message))
        }
    });
    Ok(entries.collect::<Result<Vec<_>, _>>()?.concat())
}

impl Spanned {
    /// How many values it is, with those in it.
    fn size(&self) -> usize {
        1 + match &self.value {
            Value::Text(_) => 0,
            Value::Seq(items) => items.iter().map(Self::size).sum(),
            Value::Map(entries) => {
                let sizes = entries.iter().map(|(key, value)| key.size() + value.size());
                sizes.sum()
            }
        }
    }

    /// The text of a scalar.
    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(scalar) => Some(&scalar.text),
            Value::Seq(_) | Value::Map(_) => None,
        }
    }

    /// Whether the value is null: empty, or a word for null.
    pub fn is_null(&self) -> bool {
        match &self.value {
            Value::Text(scalar) => {
                scalar.plain && matches!(&*scalar.text, "" | "~" | "null" | "Null" | "NULL")
            }
            Value::Seq(_) | Value::Map(_) => false,
        }
    }

    /// Where the parts of this text stand: a byte of the text and its byte of the file, for its beginning and for each
    /// place from which on the two differ by something else, since a line was broken, indented or escaped. None of a list
    /// or a table.
    pub fn offsets(&self, file: &str) -> Vec<(usize, usize)> {
        let Value::Text(scalar) = &self.value else {
            return Vec::new();
        };
        let begin = match scalar.quote_style {
            QuoteStyle::Plain => 0,
            QuoteStyle::Single | QuoteStyle::Double => 1,
        };
        let mut cursor = ScalarCursor {
            source: &file[self.source.clone()],
            offset: begin.min(self.source.len()),
            quote_style: scalar.quote_style,
        };
        let mut places: Vec<(usize, usize)> = Vec::new();
        let mut text = scalar.text.char_indices().peekable();
        cursor.skip_space();
        while let Some((index, character)) = text.next() {
            let place = self.source.start + cursor.offset;
            let is_contiguous =
                |(before, file_offset): &(usize, usize)| file_offset + index == place + before;
            if !places.last().is_some_and(is_contiguous) {
                places.push((index, place));
            }
            if character.is_whitespace() && !cursor.is_escape() {
                // However it is broken into lines, white space there is white space here.
                while text
                    .next_if(|(_, character)| character.is_whitespace())
                    .is_some()
                {}
                cursor.skip_space();
            } else {
                cursor.skip_char();
            }
        }
        places
    }
}

/// The source of a scalar, and how far it was walked.
struct ScalarCursor<'s> {
    source: &'s str,
    offset: usize,
    quote_style: QuoteStyle,
}

impl ScalarCursor<'_> {
    fn rest(&self) -> &str {
        &self.source[self.offset..]
    }

    fn is_escape(&self) -> bool {
        self.quote_style == QuoteStyle::Double && self.rest().starts_with('\\')
    }

    fn skip_space(&mut self) {
        let rest = self.rest();
        self.offset += rest.len() - rest.trim_start().len();
        // A backslash at the end of a line: the text continues at the beginning of the next one.
        while self.is_escape() && self.rest()[1..].starts_with(['\n', '\r']) {
            let rest = &self.rest()[1..];
            self.offset += 1 + rest.len() - rest.trim_start().len();
        }
    }

    fn skip_char(&mut self) {
        let rest = self.rest();
        let length = match (self.quote_style, rest.as_bytes()) {
            (QuoteStyle::Single, [b'\'', b'\'', ..]) => 2,
            (QuoteStyle::Double, [b'\\', kind, ..]) => match kind {
                b'x' => 4,
                b'u' => 6,
                b'U' => 10,
                _ => 1 + rest[1..].chars().next().map_or(0, char::len_utf8),
            },
            _ => rest.chars().next().map_or(0, char::len_utf8),
        };
        self.offset = self
            .source
            .floor_char_boundary((self.offset + length).min(self.source.len()));
        if self.is_escape() && self.rest()[1..].starts_with(['\n', '\r']) {
            self.skip_space();
        }
    }
}

#[cfg(test)]
mod tests;
