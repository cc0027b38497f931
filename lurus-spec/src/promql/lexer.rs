//! The lexer: words, numbers, strings, time ranges, and the characters between them.

use std::borrow::Cow;

use super::{ParseError, Parser, error};
use crate::literal::Duration;

impl Parser<'_> {
    /// A number, or a duration, which counts as its seconds.
    pub(super) fn parse_seconds(&mut self, wanted: &str) -> Result<f64, ParseError> {
        let start = self.position;
        let rest = &self.text[start..];
        let mut before = ' ';
        let length = rest.find(|c: char| {
            let sign_of_exponent =
                matches!(c, '+' | '-') && matches!(before, 'e' | 'E') && !rest.starts_with("0x");
            before = c;
            !(c.is_ascii_alphanumeric() || c == '.' || c == '_' || sign_of_exponent)
        });
        let text = &rest[..length.unwrap_or(rest.len())];
        self.position += text.len();
        if let Some(number) = parse_number(text) {
            if text.contains('_') {
                self.record_feature(start, "numbers with `_`", "2.54");
            }
            if wanted == "a duration" {
                self.record_feature(start, "durations without a unit", "2.54");
            }
            return Ok(number);
        }
        match parse_duration(text, start) {
            Ok(time) => {
                if wanted == "a number" {
                    self.record_feature(start, "durations as numbers", "2.54");
                }
                Ok(time.as_millis() as f64 / 1000.0)
            }
            Err(_) => Err(error(start, format!("`{text}` is not {wanted}"))),
        }
    }

    /// A string in quotes, without them and with its escapes replaced.
    pub(super) fn parse_string(&mut self) -> Result<String, ParseError> {
        let open = self.position;
        let unclosed_error = || error(open, "this string is never closed");
        let rest = &self.text[open..];
        let quote = rest.chars().next().unwrap_or('"');
        let mut value = Vec::new();
        let mut at = 1;
        loop {
            let c = rest[at..].chars().next().ok_or_else(unclosed_error)?;
            if c == char::REPLACEMENT_CHARACTER {
                // The server cannot tell it from bytes that are no text.
                return Err(error(
                    open + at,
                    format!("`{c}` is no letter: it replaced one"),
                ));
            }
            let begin = at;
            at += c.len_utf8();
            match c {
                _ if c == quote => {
                    self.position = open + at;
                    // Escapes can make bytes that are no text; nothing that is compared has them.
                    return Ok(String::from_utf8_lossy_owned(value));
                }
                '\\' if quote != '`' => {
                    let (sign, length) = parse_escape(&rest[at..], quote).ok_or_else(|| {
                        let other = rest[at..].chars().next().unwrap_or(' ');
                        let why = format!("`\\{other}` is no escape; write `\\\\{other}`");
                        error(open + begin, why)
                    })?;
                    value.extend(sign);
                    at += length;
                }
                '\n' if quote != '`' => return Err(unclosed_error()),
                _ => value.extend(c.encode_utf8(&mut [0; 4]).bytes()),
            }
        }
    }

    /// A word, which may be empty.
    pub(super) fn parse_identifier(&mut self) -> String {
        let rest = &self.text[self.position..];
        let length = rest
            .find(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == ':'))
            .unwrap_or(rest.len());
        self.position += length;
        rest[..length].to_owned()
    }

    /// Reads this word when it is next, in whatever letters.
    pub(super) fn eat_keyword(&mut self, word: &str) -> bool {
        self.skip_whitespace();
        let mark = self.position;
        let is_next = self.parse_identifier().eq_ignore_ascii_case(word);
        if !is_next {
            self.position = mark;
        }
        is_next
    }

    /// Skips white space and comments.
    pub(super) fn skip_whitespace(&mut self) {
        loop {
            let rest = &self.text[self.position..];
            let trimmed = rest.trim_start_matches([' ', '\t', '\n', '\r']);
            self.position += rest.len() - trimmed.len();
            if !trimmed.starts_with('#') {
                return;
            }
            self.position += trimmed.find('\n').unwrap_or(trimmed.len());
        }
    }

    /// The next sign that means something.
    pub(super) fn peek(&mut self) -> Option<char> {
        self.skip_whitespace();
        self.text[self.position..].chars().next()
    }
}

/// A number as Go writes it, without a sign.
fn parse_number(text: &str) -> Option<f64> {
    let hexadecimal = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
    if let Some(digits) = hexadecimal {
        let digits = digits.trim_prefix('_');
        let number = i64::from_str_radix(&strip_underscores(digits)?, 16).ok()?;
        return (!digits.starts_with('+')).then_some(number as f64);
    }
    // Words such as `inf` are no numbers here.
    let begins = text.starts_with(|c: char| c.is_ascii_digit() || c == '.');
    let number: f64 = strip_underscores(text)?.parse().ok().filter(|_| begins)?;
    number.is_finite().then_some(number)
}

/// Digits without the `_` between them; none when one stands elsewhere.
fn strip_underscores(text: &str) -> Option<Cow<'_, str>> {
    let mut parts = text.split('_');
    let is_between = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_hexdigit())
            && part.ends_with(|c: char| c.is_ascii_hexdigit())
    };
    if !text.contains('_') {
        return Some(text.into());
    }
    parts.all(is_between).then(|| text.replace('_', "").into())
}

/// The value of a string in quotes, in the notation of Go, and its length with them.
pub(crate) fn unquote(text: &str) -> Result<(String, usize), ParseError> {
    let mut parser = Parser::new(text);
    let value = parser.parse_string()?;
    Ok((value, parser.position))
}

/// The value of an escape, given without its backslash, and its length in bytes.
fn parse_escape(rest: &str, quote: char) -> Option<(Vec<u8>, usize)> {
    let first = rest.chars().next()?;
    let plain = match first {
        'a' => 7,
        'b' => 8,
        't' => b'\t',
        'n' => b'\n',
        'v' => 11,
        'f' => 12,
        'r' => b'\r',
        '\\' => b'\\',
        '"' | '\'' if first == quote => u8::try_from(first).ok()?,
        _ => {
            let (skip, digits, radix) = match first {
                'x' => (1, 2, 16),
                'u' => (1, 4, 16),
                'U' => (1, 8, 16),
                '0'..='7' => (0, 3, 8),
                _ => return None,
            };
            let digits = rest.get(skip..skip + digits)?;
            let number = u32::from_str_radix(digits, radix).ok()?;
            let length = skip + digits.len();
            return match first {
                'u' | 'U' => {
                    let sign = char::from_u32(number)?;
                    Some((sign.to_string().into_bytes(), length))
                }
                _ => Some((vec![u8::try_from(number).ok()?], length)),
            };
        }
    };
    Some((vec![plain], 1))
}

/// A duration in the notation of PromQL: `5m`, `1h30m`.
///
/// # Errors
/// When it is none.
pub fn parse_duration(text: &str, at: usize) -> Result<Duration, ParseError> {
    /// From long to short, as they stand behind each other.
    const UNITS: [(&str, u64); 7] = [
        ("y", 31_536_000_000),
        ("w", 604_800_000),
        ("d", 86_400_000),
        ("h", 3_600_000),
        ("m", 60_000),
        ("s", 1_000),
        ("ms", 1),
    ];
    /// The largest time range of the server: it counts nanoseconds in 63 bits.
    const MAX_RANGE: u64 = i64::MAX as u64 / 1_000_000;
    let refuse = || {
        let why = format!("`{text}` is not a duration; write one such as `5m`");
        error(at, why)
    };
    let mut rest = text;
    let mut millis: u64 = 0;
    let mut units = UNITS.iter();
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit());
        let digits = digits.ok_or_else(refuse)?;
        let number: u64 = rest[..digits].parse().map_err(|_| refuse())?;
        rest = &rest[digits..];
        let letters = rest.find(|c: char| c.is_ascii_digit());
        let letters = letters.unwrap_or(rest.len());
        let unit = units.find(|(unit, _)| *unit == &rest[..letters]);
        let (_, length) = unit.ok_or_else(refuse)?;
        millis = millis.saturating_add(number.saturating_mul(*length));
        rest = &rest[letters..];
    }
    if text.is_empty() || millis > MAX_RANGE {
        return Err(refuse());
    }
    Ok(Duration::millis(millis))
}
