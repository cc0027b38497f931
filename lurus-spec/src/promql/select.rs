//! Selectors: the conditions in braces, and the time range, `offset` and `@` after them.

use super::{Form, Kind, MatchOp, Matcher, Operand, ParseError, Parser, Selector, error, pattern};
use crate::literal::Duration;

impl Parser<'_> {
    /// Reads a selector after its name.
    pub(super) fn parse_selector(
        &mut self,
        name: Option<String>,
        offset: usize,
    ) -> Result<Operand, ParseError> {
        let mut matchers = Vec::new();
        if self.peek() == Some('{') {
            matchers = self.parse_matchers()?;
        }
        let named = matchers.iter().find(|matcher| matcher.label == "__name__");
        match (&name, named) {
            (Some(name), Some(again)) => {
                let why = format!("the series is called `{name}` already");
                return Err(error(again.offset, why));
            }
            (None, _) if matchers.iter().all(Matcher::matches_empty) => {
                let why = match matchers.is_empty() {
                    true => "`{}` selects everything; say what",
                    false => {
                        "this selects everything: one condition has to ask for a label that is there"
                    }
                };
                return Err(error(offset, why));
            }
            _ => {}
        }
        self.selectors.push(Selector {
            name,
            matchers,
            range: None,
            offset,
        });
        Ok(Operand {
            offset,
            kind: Kind::InstantVector,
            form: Form::Selector,
        })
    }

    fn parse_matchers(&mut self) -> Result<Vec<Matcher>, ParseError> {
        let open = self.position;
        self.position += 1;
        let mut matchers = Vec::new();
        loop {
            let next = self.peek();
            let offset = self.position;
            match next {
                Some('}') => {
                    self.position += 1;
                    return Ok(matchers);
                }
                Some('a'..='z' | 'A'..='Z' | '_') => {
                    let label = self.parse_identifier();
                    if let Some(colon) = label.find(':') {
                        return Err(error(offset + colon, "`:` is no part of a label"));
                    }
                    matchers.push(self.parse_matcher(label, offset)?);
                    self.expect_comma()?;
                }
                // The name of the series, or a label with signs that words have not.
                Some('"' | '\'' | '`') => {
                    let name = self.parse_string()?;
                    self.record_feature(offset, "names in quotes", "3.0");
                    matchers.push(match self.peek() {
                        Some(',' | '}') | None => Matcher {
                            label: "__name__".to_owned(),
                            op: MatchOp::Equal,
                            value: name,
                            offset,
                            value_offset: offset + 1,
                        },
                        Some(_) => self.parse_matcher(name, offset)?,
                    });
                    self.expect_comma()?;
                }
                Some(other) => {
                    let why = format!("a label is expected here, not `{other}`");
                    return Err(error(offset, why));
                }
                None => return Err(error(open, "this brace is never closed")),
            }
        }
    }

    /// The comma behind a condition, unless it is the last one.
    fn expect_comma(&mut self) -> Result<(), ParseError> {
        match self.peek() {
            Some(',') => self.position += 1,
            Some('}') | None => {}
            Some(_) => {
                return Err(error(
                    self.position,
                    "`,` is missing between two conditions",
                ));
            }
        }
        Ok(())
    }

    fn parse_matcher(&mut self, label: String, offset: usize) -> Result<Matcher, ParseError> {
        self.skip_whitespace();
        let rest = &self.text[self.position..];
        let (op, length) = if rest.starts_with("=~") {
            (MatchOp::Matches, 2)
        } else if rest.starts_with("!~") {
            (MatchOp::NotMatches, 2)
        } else if rest.starts_with("!=") {
            (MatchOp::NotEqual, 2)
        } else if rest.starts_with('=') {
            (MatchOp::Equal, 1)
        } else {
            let why = "a label is compared with `=`, `!=`, `=~` or `!~`";
            return Err(error(self.position, why));
        };
        self.position += length;
        if !matches!(self.peek(), Some('"' | '\'' | '`')) {
            let why = format!("`{label}` is compared with a string in quotes");
            return Err(error(self.position, why));
        }
        let value_offset = self.position + 1;
        let value = self.parse_string()?;
        if matches!(op, MatchOp::Matches | MatchOp::NotMatches)
            && let Err(wrong) = pattern::parse_pattern(&value)
        {
            // Behind an escape the places in the text and in its value differ.
            let as_written = self.text[value_offset..].starts_with(&value);
            let inside = if as_written { wrong.offset } else { 0 };
            return Err(error(value_offset + inside, wrong.reason));
        }
        Ok(Matcher {
            label,
            op,
            value,
            offset,
            value_offset,
        })
    }

    /// Reads the suffixes of an operand: `[5m]`, `[1h:5m]`, `offset 5m`, `@ start()`.
    pub(super) fn parse_suffixes(&mut self, mut part: Operand) -> Result<Operand, ParseError> {
        let (mut is_moved, mut is_fixed) = (false, false);
        loop {
            let next = self.peek();
            let at = self.position;
            if next == Some('[') {
                part = self.parse_range(part, is_moved || is_fixed)?;
                (is_moved, is_fixed) = (false, false);
                continue;
            }
            let (word, is_set) = if next == Some('@') {
                self.position += 1;
                ("@", &mut is_fixed)
            } else if self.eat_keyword("offset") {
                ("offset", &mut is_moved)
            } else {
                return Ok(part);
            };
            if part.form == Form::Other {
                let why = format!("`{word}` directly follows a series or its range");
                return Err(error(at, why));
            }
            if std::mem::replace(is_set, true) {
                return Err(error(at, format!("`{word}` stands here twice")));
            }
            match word {
                "@" => self.parse_timestamp()?,
                _ => self.parse_offset()?,
            }
        }
    }

    /// `[5m]`, and `[1h:5m]` of a subquery.
    fn parse_range(&mut self, part: Operand, is_shifted: bool) -> Result<Operand, ParseError> {
        let open = self.position;
        if !self.text[open..].contains(']') {
            return Err(error(open, "this bracket is never closed"));
        }
        self.position += 1;
        let span = self.parse_nonzero_duration()?;
        let is_subquery = self.peek() == Some(':');
        if is_subquery {
            self.position += 1;
            if self.peek() != Some(']') {
                self.parse_nonzero_duration()?;
            }
        }
        if self.peek() != Some(']') {
            return Err(error(self.position, "`]` is missing after the duration"));
        }
        self.position += 1;
        match (self.selectors.last_mut(), is_subquery) {
            (_, true) if part.kind != Kind::InstantVector => {
                let actual_kind = part.kind.label();
                let why = format!("a subquery needs series, not a {actual_kind}");
                return Err(error(part.offset, why));
            }
            (_, true) => {}
            (_, false) if part.form == Form::Selector && is_shifted => {
                let why = "the range `[…]` comes before `offset` and `@`";
                return Err(error(open, why));
            }
            (Some(selector), false) if part.form == Form::Selector => selector.range = Some(span),
            (_, false) => return Err(error(open, "a result has no samples; write `[5m:1m]`")),
        }
        Ok(Operand {
            offset: part.offset,
            kind: Kind::RangeVector,
            form: Form::Ranged,
        })
    }

    /// A duration in which some time passes.
    fn parse_nonzero_duration(&mut self) -> Result<Duration, ParseError> {
        self.skip_whitespace();
        let at = self.position;
        let seconds = self.parse_seconds("a duration")?;
        if seconds == 0.0 {
            return Err(error(
                at,
                "no time passes here; write a duration such as `5m`",
            ));
        }
        Ok(Duration::millis((seconds * 1000.0).max(1.0) as u64))
    }

    fn parse_offset(&mut self) -> Result<(), ParseError> {
        if matches!(self.peek(), Some('+' | '-')) {
            self.position += 1;
            self.skip_whitespace();
        }
        self.parse_seconds("a duration").map(|_| ())
    }

    /// The moment behind `@`.
    fn parse_timestamp(&mut self) -> Result<(), ParseError> {
        let why = "`@` is followed by a Unix timestamp, `start()` or `end()`";
        for word in ["start", "end"] {
            if self.eat_keyword(word) {
                self.expect_open_paren(word)?;
                if self.peek() != Some(')') {
                    return Err(error(self.position, why));
                }
                self.position += 1;
                return Ok(());
            }
        }
        if matches!(self.peek(), Some('+' | '-')) {
            self.position += 1;
        }
        match self.peek() {
            Some('0'..='9' | '.') => self.parse_seconds("a number").map(|_| ()),
            None => Err(error(self.position, "something is missing at the end")),
            Some(_) => Err(error(self.position, why)),
        }
    }
}

impl Matcher {
    /// Whether series without the label fulfil it.
    fn matches_empty(&self) -> bool {
        let matches = || pattern::parse_pattern(&self.value).unwrap_or(true);
        match self.op {
            MatchOp::Equal => self.value.is_empty(),
            MatchOp::NotEqual => !self.value.is_empty(),
            MatchOp::Matches => matches(),
            MatchOp::NotMatches => !matches(),
        }
    }
}
