//! Prints a tree with `serde_yaml` and `serde_json`.
//!
//! The serializers lay out and escape. The style of each string is chosen here, because digests of the text name Jobs and decide
//! which members restart: it must not change with a release of the library.

use std::cell::RefCell;
use std::ops::Range;
use std::{fmt, io, iter, mem};

use serde_core::ser::{Serialize, SerializeMap, Serializer};
use serde_yaml::{DoubleQuoted, LitStr};

use super::{Key, Node};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Yaml,
    Json,
}

/// Hears of each string that is a value: the node, where it was printed, and its column.
pub(super) type OnString<'a> = dyn Fn(&Node, Range<usize>, usize) + 'a;

/// Appends a tree whose lines begin at this column.
pub(super) fn append_tree(
    out: &mut String,
    format: Format,
    node: &Node,
    column: usize,
    on_string: &OnString<'_>,
) {
    append(out, format, node, column, column, on_string);
}

/// Appends a string as [`append_tree`] has printed another one at this column.
pub(super) fn append_string(out: &mut String, format: Format, node: &Node, column: usize) {
    // The serializer indents the lines of a block by one step.
    let margin = column.saturating_sub(INDENT);
    append(out, format, node, margin, column, &|_, _, _| {});
}

/// Appends a key whose value follows in lines of its own.
pub(super) fn append_key(out: &mut String, key: &str, column: usize) {
    let entry = Node::Map(vec![(key.to_owned().into(), Node::Null)]);
    entry.print(out, column);
    out.truncate(out.len() - " null\n".len());
    out.push('\n');
}

const INDENT: usize = 2;

fn append(
    out: &mut String,
    format: Format,
    node: &Node,
    margin: usize,
    column: usize,
    on_string: &OnString<'_>,
) {
    let printer = Printer {
        text: RefCell::new(mem::take(out)),
        format,
        margin,
        on_string,
    };
    let value = PositionedNode {
        printer: &printer,
        node,
        column,
    };
    match format {
        Format::Yaml => yaml(&mut &printer, &value),
        Format::Json => serde_json::to_writer_pretty(&printer, &value).expect("every tree is JSON"),
    }
    *out = printer.text.into_inner();
}

fn yaml(out: &mut impl fmt::Write, value: &impl Serialize) {
    let options = serde_yaml::ser_options! {
        indent_step: INDENT,
        compact_list_indent: false,
        prefer_block_scalars: false,
        min_fold_chars: 0,
    };
    serde_yaml::to_fmt_writer_with_options(out, value, options).expect("every tree is YAML");
}

/// The text so far. A serializer writes to it, and the values that it prints may edit what it has just written.
struct Printer<'a> {
    text: RefCell<String>,
    format: Format,
    /// The indentation of every line of YAML.
    margin: usize,
    on_string: &'a OnString<'a>,
}

impl fmt::Write for &Printer<'_> {
    fn write_str(&mut self, part: &str) -> fmt::Result {
        let mut text = self.text.borrow_mut();
        // The serializer writes each line break on its own.
        let starts_line = matches!(text.as_bytes(), [] | [.., b'\n']);
        if starts_line && !matches!(part.as_bytes(), [] | [b'\n']) {
            text.extend(iter::repeat_n(' ', self.margin));
        }
        text.push_str(part);
        Ok(())
    }
}

impl io::Write for &Printer<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let part = str::from_utf8(bytes).map_err(io::Error::other)?;
        let mut text = self.text.borrow_mut();
        // JSON allows some characters in a string that nobody would see, and that YAML around it does not allow.
        let is_hidden = |c| c >= '\u{7f}' && needs_escape(c);
        if bytes.iter().all(|byte| *byte < 0x7f) {
            text.push_str(part);
        } else {
            for c in part.chars() {
                if is_hidden(c) {
                    text.push_str(&format!("\\u{:04x}", u32::from(c)));
                } else {
                    text.push(c);
                }
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Printer<'_> {
    fn key<M: SerializeMap>(&self, map: &mut M, key: &Key) -> Result<(), M::Error> {
        // Up to this length, a key with escapes still fits the 1024 characters in which YAML looks for its colon.
        const MAX_LENGTH: usize = 170;
        if self.format == Format::Json {
            return map.serialize_key(&**key);
        }
        let start = self.text.borrow().len();
        if is_plain(key) || key.len() > MAX_LENGTH {
            map.serialize_key(&**key)?;
        } else {
            // The serializer takes no style for a key.
            map.serialize_key("k")?;
            let mut text = self.text.borrow_mut();
            let before = text.len() - "k:".len();
            text.truncate(before);
            yaml(&mut *text, &DoubleQuoted(&**key));
            text.pop();
            text.push(':');
        }
        if let Some(comment) = &key.comment {
            self.comment(start, comment);
        }
        Ok(())
    }

    /// Puts a comment above the first line that was written to after `start`. The serializer would put it below the key.
    fn comment(&self, start: usize, comment: &str) {
        let mut text = self.text.borrow_mut();
        let start = text.len() - text[start..].trim_start_matches('\n').len();
        let start = text[..start].rfind('\n').map_or(0, |at| at + 1);
        let margin = " ".repeat(text[start..].find(|c| c != ' ').unwrap_or_default());
        let line = |line: &str| format!("{margin}# {}", line.replace(needs_escape, " "));
        let lines = comment
            .lines()
            .map(|it| line(it).trim_end().to_owned() + "\n");
        text.insert_str(start, &String::from_iter(lines));
    }
}

/// A node, and the column at which its further lines begin.
struct PositionedNode<'a> {
    printer: &'a Printer<'a>,
    node: &'a Node,
    column: usize,
}

impl Serialize for PositionedNode<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self {
            printer,
            node,
            column,
        } = *self;
        let inner = |node| PositionedNode {
            printer,
            node,
            column: column + INDENT,
        };
        match node {
            Node::Null => serializer.serialize_unit(),
            Node::Bool(value) => serializer.serialize_bool(*value),
            Node::Int(value) => serializer.serialize_i64(*value),
            Node::Str(text) | Node::Block(text) => {
                let start = printer.text.borrow().len();
                let done = self.string(text, serializer)?;
                let text = printer.text.borrow();
                let start = text.len() - text[start..].trim_start_matches(' ').len();
                (printer.on_string)(node, start..text.len(), column);
                Ok(done)
            }
            Node::Seq(items) => serializer.collect_seq(items.iter().map(inner)),
            Node::Map(entries) => {
                assert_unique_keys(entries);
                let mut map = serializer.serialize_map(Some(entries.len()))?;
                for (key, value) in entries {
                    printer.key(&mut map, key)?;
                    map.serialize_value(&inner(value))?;
                }
                map.end()
            }
        }
    }
}

impl PositionedNode<'_> {
    fn string<S: Serializer>(&self, text: &str, serializer: S) -> Result<S::Ok, S::Error> {
        let is_block = matches!(self.node, Node::Block(_));
        match self.printer.format {
            Format::Json => serializer.serialize_str(text),
            // Readers disagree about the indentation of a block at the root.
            Format::Yaml if is_block && self.column > 0 && fits_literal_block(text) => {
                LitStr(text).serialize(serializer)
            }
            Format::Yaml if !is_block && is_plain(text) => serializer.serialize_str(text),
            Format::Yaml => DoubleQuoted(text).serialize(serializer),
        }
    }
}

/// Whether a literal block gives back exactly this text in every reader, and shows it: no invisible space at the end of a line, no tab
/// where indentation is read, no line break that only some readers know.
fn fits_literal_block(text: &str) -> bool {
    let bytes = text.as_bytes();
    let is_printable = |byte: &u8| matches!(byte, b' '..=b'~' | b'\n' | b'\t');
    // Without an early exit, the bytes of a chunk are checked in parallel.
    let all_printable = |chunk: &[u8]| {
        chunk
            .iter()
            .fold(true, |all, byte| all & is_printable(byte))
    };
    let escaped = |c| c != '\n' && c != '\t' && needs_escape(c);
    // Between them a line begins with a tab, or ends with a space or a tab.
    let hidden = |pair: &[u8; 2]| matches!(pair, b"\n\t" | b" \n" | b"\t\n");
    let invisible = text.starts_with('\t')
        || text.ends_with([' ', '\t'])
        || bytes
            .array_windows()
            .fold(false, |any, pair| any | hidden(pair));
    let empty = text.bytes().all(|byte| byte == b'\n');
    // Nearly all text is ASCII, which is faster to check.
    let plain = || bytes.chunks(64).all(all_printable) || !text.contains(escaped);
    !empty && !invisible && plain()
}

/// Whether every reader takes the unquoted text for exactly this string.
fn is_plain(text: &str) -> bool {
    let first = |byte: &u8| byte.is_ascii_alphabetic() || matches!(byte, b'/' | b'_');
    // Every part of a character beyond ASCII is refused, so bytes will do.
    let other =
        |byte: u8| first(&byte) || matches!(byte, b'0'..=b'9' | b'-' | b'.' | b'@' | b'+' | b'=');
    text.as_bytes().first().is_some_and(first)
        && text.bytes().all(other)
        && !is_reserved(text)
        && !is_digest(text)
}

/// Digests that begin with a digit have to be quoted. So all of them are: a new one then changes no more of its line than itself.
fn is_digest(text: &str) -> bool {
    const MIN_LENGTH: usize = 16;
    text.len() >= MIN_LENGTH && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Words that some reader of YAML 1.1 or 1.2 takes for null, for a truth value or for a number. Those that begin with `.` or `~` are never
/// plain anyway.
fn is_reserved(text: &str) -> bool {
    const KEYWORDS: [&str; 12] = [
        "false", "inf", "infinity", "n", "nan", "no", "null", "off", "on", "true", "y", "yes",
    ];
    const MAX_LENGTH: usize = "infinity".len();
    text.len() <= MAX_LENGTH && KEYWORDS.iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Characters that YAML does not let stand for themselves, or that YAML 1.1 takes for a line break; all of them fit in four digits.
fn needs_escape(c: char) -> bool {
    matches!(
        c,
        '\u{0}'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}'
    )
}

/// A repeated key is dropped by one reader and refused by the next, so it must not be printed.
fn assert_unique_keys(entries: &[(Key, Node)]) {
    let refuse = |key: &str| panic!("the key {key:?} stands twice in one map");
    // Nearly all maps are so small that looking at each pair costs less than sorting them.
    if entries.len() <= 16 {
        for (index, (key, _)) in entries.iter().enumerate() {
            if entries[..index].iter().any(|(before, _)| before == key) {
                refuse(key);
            }
        }
        return;
    }
    let mut keys: Vec<&str> = entries.iter().map(|(key, _)| key.as_ref()).collect();
    keys.sort_unstable();
    for pair in keys.windows(2) {
        if pair[0] == pair[1] {
            refuse(pair[0]);
        }
    }
}
