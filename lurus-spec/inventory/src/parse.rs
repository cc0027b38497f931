//! Parses the bytes of a file into tables whose keys and values know their places.
//!
//! In: a file. Out: its tables, as far as they can be read, and its syntax errors. This module does not know which keys
//! are allowed.

use std::collections::BTreeSet;

use lurus_report::{Diagnostic, Lines, Origin};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::{File, MAX_BYTES};

/// The most syntax errors that are reported for one file. One error often causes others after it.
const MAX_ERRORS: usize = 20;

/// The text of a file.
pub(crate) struct Source<'a>(Lines<'a>);

pub(crate) struct Entry<'t> {
    pub(crate) key: &'t str,
    pub(crate) key_origin: Origin,
    pub(crate) value: &'t DeValue<'t>,
    pub(crate) value_origin: Origin,
}

impl Entry<'_> {
    /// What was read from the value, with the place of the value.
    pub(crate) fn located<T>(&self, value: T) -> Located<T> {
        Located {
            value,
            origin: self.value_origin.clone(),
        }
    }
}

impl<'a> Source<'a> {
    /// Decodes the text of a file.
    ///
    /// # Errors
    /// When the file is too long or not valid UTF-8.
    pub(crate) fn new(file: &'a File) -> Result<Self, Diagnostic> {
        let path = file.path.as_str();
        if file.bytes.len() > MAX_BYTES {
            let title = format!("`{path}` has more than {MAX_BYTES} bytes");
            let start = Self::of(path, "").origin(0);
            let finding = Diagnostic::error(None, title).primary(start, "");
            return Err(finding.help("split the file, or move other content out of `spec/`"));
        }
        match std::str::from_utf8(&file.bytes) {
            Ok(text) => Ok(Self::of(path, text)),
            Err(error) => {
                let (before, after) = file.bytes.split_at(error.valid_up_to());
                let before = std::str::from_utf8(before).unwrap_or_default();
                let place = Self::of(path, before).origin(before.len());
                let title = format!("`{path}` is not UTF-8");
                let byte = after.first().copied().unwrap_or_default();
                Err(Diagnostic::error(None, title)
                    .primary(place, format!("the byte 0x{byte:02x} is not valid here"))
                    .help("save the file as UTF-8"))
            }
        }
    }

    fn of(path: &'a str, text: &'a str) -> Self {
        Self(Lines::of(path, text))
    }

    pub(crate) fn path(&self) -> &'a str {
        self.0.path()
    }

    pub(crate) fn text(&self) -> &'a str {
        self.0.text()
    }

    /// The tables of the file, as far as they can be read, and its syntax errors. Parsing continues after an error, so
    /// that all are reported at once.
    pub(crate) fn tables(&self) -> (DeTable<'a>, Vec<Diagnostic>) {
        let (root, errors) = DeTable::parse_recoverable(self.text());
        let mut places = BTreeSet::new();
        let mut mistakes = Vec::new();
        // The end of a table that is there already: each of its keys is there twice, too.
        let mut again = 0;
        for error in &errors {
            let start = error.span().map_or(self.text().len(), |span| span.start);
            let place = self.origin(start);
            let is_duplicate = error.message() == "duplicate key";
            if is_duplicate && start < again {
                continue;
            }
            // One broken line can cause several errors, and the first explains the cause.
            if !places.insert(place.line) {
                continue;
            }
            if mistakes.len() == MAX_ERRORS {
                let title = format!("`{}` has more mistakes than are shown here", self.path());
                mistakes.push(Diagnostic::error(None, title).help("fix the shown mistakes first"));
                break;
            }
            if is_duplicate {
                let (finding, end) = self.duplicate_key_finding(start);
                mistakes.push(finding);
                again = end;
            } else if self.has_unicode_space(start) {
                let title = "this is not an ordinary space: it was probably pasted from a web page";
                let finding = Diagnostic::error(None, title).primary(place, "");
                mistakes.push(finding.help("type a space in its place"));
            } else {
                mistakes.push(Diagnostic::error(None, error.message()).primary(place, ""));
            }
        }
        (root.into_inner(), mistakes)
    }

    /// Whether a space begins at this byte that looks like others and means nothing in TOML.
    fn has_unicode_space(&self, at: usize) -> bool {
        let next = self.text().get(at..).and_then(|rest| rest.chars().next());
        next.is_some_and(|next| next.is_whitespace() && !next.is_ascii())
    }

    /// The finding about a table or a key that is declared again at this byte, and the end of the table.
    fn duplicate_key_finding(&self, at: usize) -> (Diagnostic, usize) {
        let is_table = |line: &str| line.trim_start().starts_with('[');
        let name = |line: &'a str| {
            let end = if is_table(line) { '#' } else { '=' };
            line.split(end).next().unwrap_or_default().trim()
        };
        let (before, rest) = self.text().split_at(at);
        let start = before.rfind('\n').map_or(0, |end| end + 1);
        let line = self.text()[start..].lines().next().unwrap_or_default();
        let end = rest.find("\n[").map_or(self.text().len(), |end| at + end);
        let mut first = None;
        let mut byte = 0;
        for earlier in self.text()[..start].split_inclusive('\n') {
            if name(earlier) == name(line) {
                let indent = earlier.len() - earlier.trim_start().len();
                first = first.or(Some(byte + indent));
            } else if is_table(earlier) && !is_table(line) {
                // A key only has to be unique in its own table.
                first = None;
            }
            byte += earlier.len();
        }
        let title = format!("`{}` is defined twice", display_key(name(line)));
        let mut finding = Diagnostic::error(None, title).primary(self.origin(at), "again");
        if let Some(first) = first {
            finding = finding.secondary(self.origin(first), "first here");
        }
        let help = match is_table(line) {
            true => "delete one of them, or give it another name",
            false => "delete one of them",
        };
        (finding.help(help), if is_table(line) { end } else { 0 })
    }

    /// The keys of a table with their values, in the order in which they were written.
    pub(crate) fn entries<'t>(&self, table: &'t DeTable<'_>) -> Vec<Entry<'t>> {
        let mut entries: Vec<(&Spanned<_>, &Spanned<_>)> = table.iter().collect();
        entries.sort_by_key(|(key, _)| key.span().start);
        let entries = entries.into_iter().map(|(key, value)| Entry {
            key: key.get_ref(),
            key_origin: self.origin(key.span().start),
            value: value.get_ref(),
            value_origin: self.origin(value.span().start),
        });
        entries.collect()
    }

    /// The items of an array, each with the key of the array; `None` if the value is no array.
    pub(crate) fn items<'t>(&self, array: &Entry<'t>) -> Option<Vec<Entry<'t>>> {
        let items = array.value.as_array()?.iter().map(|item| Entry {
            key: array.key,
            key_origin: array.key_origin.clone(),
            value: item.get_ref(),
            value_origin: self.origin(item.span().start),
        });
        Some(items.collect())
    }

    fn origin(&self, byte: usize) -> Origin {
        self.0.origin(byte)
    }
}

/// A checked value and its place.
pub(crate) struct Located<T> {
    pub(crate) value: T,
    pub(crate) origin: Origin,
}

/// The number of characters of a key that are shown. Valid names are shorter.
const MAX_KEY_CHARS: usize = 70;

/// A key as shown in findings: control characters are escaped, and long keys are cut off.
pub(crate) fn display_key(key: &str) -> String {
    let escaped = key.escape_debug().to_string();
    match escaped.char_indices().nth(MAX_KEY_CHARS) {
        Some((end, _)) => format!("{}…", &escaped[..end]),
        None => escaped,
    }
}
