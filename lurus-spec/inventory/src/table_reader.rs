//! Reads the keys and values of one file, checks each value alone, and collects every mistake.
//!
//! In: a table and the keys that are allowed in it. Out: values that their parsers accept, each with its place. This
//! module does not know which tables a file has.

use lurus_literal::Literal;
use lurus_report::{Diagnostic, Origin, nearest};
use toml::de::{DeTable, DeValue};

use crate::parse::{Entry, Located, Source, display_key};

/// The state while one file is read. It collects the mistakes.
pub(crate) struct TableReader<'a> {
    pub(crate) source: &'a Source<'a>,
    /// Syntax errors in the file.
    errors: Vec<Diagnostic>,
    /// Mistakes in its values.
    pub(crate) findings: Vec<Diagnostic>,
}

impl<'a> TableReader<'a> {
    pub(crate) fn new(source: &'a Source<'a>, errors: Vec<Diagnostic>) -> Self {
        Self {
            source,
            errors,
            findings: Vec::new(),
        }
    }

    /// Notes a mistake, and what to write instead.
    pub(crate) fn report_error(
        &mut self,
        origin: &Origin,
        title: impl Into<String>,
        label: impl Into<String>,
        help: impl Into<String>,
    ) {
        let finding = Diagnostic::error(None, title).primary(origin.clone(), label);
        self.findings.push(finding.help(help));
    }

    /// Every mistake. Values on a line with a syntax error are not reported again.
    pub(crate) fn findings(mut self) -> Vec<Diagnostic> {
        let line = |finding: &Diagnostic| finding.place().map(|place| place.line);
        let error_lines: Vec<_> = self.errors.iter().map(line).collect();
        self.findings
            .retain(|finding| !error_lines.contains(&line(finding)));
        self.errors.append(&mut self.findings);
        self.errors
    }

    /// Reads the key as a name.
    pub(crate) fn read_name<T: Literal>(&mut self, entry: &Entry<'_>) -> Option<Located<String>> {
        self.checked::<T>(entry.key, &entry.key_origin, "")
    }

    /// Reads the value as a text and checks it with its parser.
    pub(crate) fn read_text<T: Literal>(
        &mut self,
        field: &Entry<'_>,
        what: &str,
        example: &str,
    ) -> Option<Located<String>> {
        let DeValue::String(text) = field.value else {
            self.report_wrong_type(field, what, "a string", example);
            return None;
        };
        let label = format!("`{}` of {what}", display_key(field.key));
        self.checked::<T>(text, &field.value_origin, &label)
    }

    fn checked<T: Literal>(
        &mut self,
        text: &str,
        origin: &Origin,
        label: &str,
    ) -> Option<Located<String>> {
        let checked = if text.len() > MAX_TEXT_BYTES {
            Err(format!("a string has more than {MAX_TEXT_BYTES} bytes"))
        } else {
            text.parse::<T>().map_err(|error| error.to_string())
        };
        if let Err(title) = checked {
            let finding = Diagnostic::error(None, title).primary(origin.clone(), label);
            self.findings.push(finding);
            return None;
        }
        Some(Located {
            value: text.to_owned(),
            origin: origin.clone(),
        })
    }

    /// Reads the value as a table; `example` shows how such a table begins.
    pub(crate) fn read_table<'t>(
        &mut self,
        entry: &Entry<'t>,
        example: &str,
    ) -> Option<&'t DeTable<'t>> {
        let table = entry.value.as_table();
        if table.is_none() {
            let title = format!(
                "`{}` is {}",
                display_key(entry.key),
                with_article(entry.value)
            );
            let help = format!("write `{example}`");
            self.report_error(&entry.value_origin, title, "expected a table", help);
        }
        table
    }

    /// Reads the values of these keys from the table of an entry, in the order of the keys; `None` for a missing key.
    /// Reports missing required keys and unknown keys. Returns `None` if the entry is not a table.
    pub(crate) fn read_fields<'t, const N: usize>(
        &mut self,
        entry: &Entry<'t>,
        what: &str,
        example: &str,
        keys: [Key; N],
        hints: &[Hint],
    ) -> Option<[Option<Entry<'t>>; N]> {
        let table = self.read_table(entry, example)?;
        let names = keys.each_ref().map(|key| key.name);
        let mut fields = [const { None }; N];
        let mut meant = Vec::new();
        for field in self.source.entries(table) {
            match names.iter().position(|name| *name == field.key) {
                Some(index) => fields[index] = Some(field),
                None => {
                    let hint = hints.iter().find(|(keys, _)| keys.contains(&field.key));
                    self.report_unknown_key(&field, what, &names, hint.copied());
                    meant.extend(nearest(field.key, names).filter(|_| hint.is_none()));
                }
            }
        }
        for (key, field) in keys.iter().zip(&fields) {
            let has_key = |name: &str| {
                let mut all = names.iter().zip(&fields);
                // A mistyped key is reported once, as unknown and not also as missing.
                meant.contains(&name) || all.any(|(known, field)| *known == name && field.is_some())
            };
            let help = match key.presence {
                Presence::Required => format!("add `{}`", key.example),
                Presence::RequiredUnless(other, _) if has_key(other) => continue,
                Presence::RequiredUnless(_, alternative) => {
                    format!("add `{}`, or {alternative}", key.example)
                }
                Presence::Optional => continue,
            };
            // A line with a syntax error may contain the missing key, so nothing is reported then.
            if field.is_none() && !has_key(key.name) && self.errors.is_empty() {
                let title = format!("{what} has no `{}`", key.name);
                self.report_error(&entry.key_origin, title, "", help);
            }
        }
        Some(fields)
    }

    pub(crate) fn report_unknown_key(
        &mut self,
        entry: &Entry<'_>,
        what: &str,
        known: &[&str],
        hint: Option<Hint>,
    ) {
        let title = format!("`{}` is not a key of {what}", display_key(entry.key));
        let help = match hint {
            Some((keys, help)) if keys.contains(&entry.key) => help.to_owned(),
            Some(_) | None => match nearest(entry.key, known.iter().copied()) {
                Some(near) => format!("did you mean `{near}`?"),
                None => {
                    let known: Vec<String> = known.iter().map(|key| format!("`{key}`")).collect();
                    format!("write one of {}", known.join(", "))
                }
            },
        };
        self.report_error(&entry.key_origin, title, "", help);
    }

    pub(crate) fn report_wrong_type(
        &mut self,
        field: &Entry<'_>,
        what: &str,
        expected: &str,
        example: &str,
    ) {
        let (key, is) = (display_key(field.key), with_article(field.value));
        let title = format!("`{key}` of {what} is {is}");
        let (label, help) = (format!("expected {expected}"), format!("write `{example}`"));
        self.report_error(&field.value_origin, title, label, help);
    }
}

/// A key that is allowed in a table, whether it is required, and an example.
pub(crate) struct Key {
    name: &'static str,
    presence: Presence,
    pub(crate) example: &'static str,
}

/// When a key is required.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    Required,
    /// Required unless the table has this other key. The second text says what to add if both are missing.
    RequiredUnless(&'static str, &'static str),
    Optional,
}

pub(crate) const fn required(name: &'static str, example: &'static str) -> Key {
    key(name, Presence::Required, example)
}

/// A key that is required unless the table has the key `other`; `alternative` describes how to write that one.
pub(crate) const fn required_without(
    other: &'static str,
    alternative: &'static str,
    name: &'static str,
    example: &'static str,
) -> Key {
    key(name, Presence::RequiredUnless(other, alternative), example)
}

pub(crate) const fn optional(name: &'static str, example: &'static str) -> Key {
    key(name, Presence::Optional, example)
}

const fn key(name: &'static str, presence: Presence, example: &'static str) -> Key {
    Key {
        name,
        presence,
        example,
    }
}

/// The longest text that is passed to a parser, in bytes. Every newtype has a much lower limit.
const MAX_TEXT_BYTES: usize = 1000;
/// Unknown keys that authors are likely to try, such as tables of another file, with the help text for them.
pub(crate) type Hint = (&'static [&'static str], &'static str);

fn with_article(value: &DeValue<'_>) -> &'static str {
    match value {
        DeValue::String(_) => "a string",
        DeValue::Integer(_) => "a whole number",
        DeValue::Float(_) => "a float",
        DeValue::Boolean(_) => "a boolean",
        DeValue::Datetime(_) => "a date",
        DeValue::Array(_) => "an array",
        DeValue::Table(_) => "a table",
    }
}
