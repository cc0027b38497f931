//! Selectors: the conditions in braces, and the time range, `offset` and `@` after them.

use super::{Form, Kind, MatchOp, Matcher, Operand, ParseError, Parser, Selector, error, pattern};
use crate::literal::Duration;

impl Parser<'_> {
    /// Reads a selector after its name.
    pub(super) fn selector(
        &mut self,
        name: Option<String>,
        at: usize,
    ) -> Result<Operand, ParseError> {
        let mut matchers = Vec::new();
        if self.peek() == Some('{') {
            matchers = self.braces()?;
        }
        let named = matchers.iter().find(|matcher| matcher.label == "__name__");
        match (&name, named) {
            (Some(name), Some(again)) => {
                let why = format!("the series is called `{name}` already");
                return Err(error(again.at, why));
            }
            (None, _) if matchers.iter().all(Matcher::matches_empty) => {
                let why = match matchers.is_empty() {
                    true => "`{}` selects everything; say what",
                    false => {
                        "this selects everything: one condition has to ask for a label that is there"
                    }
                };
                return Err(error(at, why));
            }
            _ => {}
        }
        self.selectors.push(Selector {
            name,
            matchers,
            range: None,
            at,
        });
        Ok(Operand {
            at,
            kind: Kind::InstantVector,
            form: Form::Selector,
        })
    }

    fn braces(&mut self) -> Result<Vec<Matcher>, ParseError> {
        let open = self.at;
        self.at += 1;
        let mut matchers = Vec::new();
        loop {
            let next = self.peek();
            let at = self.at;
            match next {
                Some('}') => {
                    self.at += 1;
                    return Ok(matchers);
                }
                Some('a'..='z' | 'A'..='Z' | '_') => {
                    let label = self.identifier();
                    if let Some(colon) = label.find(':') {
                        return Err(error(at + colon, "`:` is no part of a label"));
                    }
                    matchers.push(self.matcher(label, at)?);
                    self.divided()?;
                }
                // The name of the series, or a label with signs that words have not.
                Some('"' | '\'' | '`') => {
                    let name = self.string()?;
                    self.newer(at, "names in quotes", "3.0");
                    matchers.push(match self.peek() {
                        Some(',' | '}') | None => Matcher {
                            label: "__name__".to_owned(),
                            compares: MatchOp::Equal,
                            value: name,
                            at,
                            value_at: at + 1,
                        },
                        Some(_) => self.matcher(name, at)?,
                    });
                    self.divided()?;
                }
                Some(other) => {
                    let why = format!("a label is expected here, not `{other}`");
                    return Err(error(at, why));
                }
                None => return Err(error(open, "this brace is never closed")),
            }
        }
    }

    /// The comma behind a condition, unless it is the last one.
    fn divided(&mut self) -> Result<(), ParseError> {
        match self.peek() {
            Some(',') => self.at += 1,
            Some('}') | None => {}
            Some(_) => return Err(error(self.at, "`,` is missing between two conditions")),
        }
        Ok(())
    }

    fn matcher(&mut self, label: String, at: usize) -> Result<Matcher, ParseError> {
        self.blank();
        let rest = &self.text[self.at..];
        let (compares, length) = if rest.starts_with("=~") {
            (MatchOp::Matches, 2)
        } else if rest.starts_with("!~") {
            (MatchOp::MatchesNot, 2)
        } else if rest.starts_with("!=") {
            (MatchOp::Unequal, 2)
        } else if rest.starts_with('=') {
            (MatchOp::Equal, 1)
        } else {
            let why = "a label is compared with `=`, `!=`, `=~` or `!~`";
            return Err(error(self.at, why));
        };
        self.at += length;
        if !matches!(self.peek(), Some('"' | '\'' | '`')) {
            let why = format!("`{label}` is compared with a string in quotes");
            return Err(error(self.at, why));
        }
        let value_at = self.at + 1;
        let value = self.string()?;
        if matches!(compares, MatchOp::Matches | MatchOp::MatchesNot)
            && let Err(wrong) = pattern::read(&value)
        {
            // Behind an escape the places in the text and in its value differ.
            let as_written = self.text[value_at..].starts_with(&value);
            let inside = if as_written { wrong.at } else { 0 };
            return Err(error(value_at + inside, wrong.reason));
        }
        Ok(Matcher {
            label,
            compares,
            value,
            at,
            value_at,
        })
    }

    /// Reads the suffixes of an operand: `[5m]`, `[1h:5m]`, `offset 5m`, `@ start()`.
    pub(super) fn followed(&mut self, mut part: Operand) -> Result<Operand, ParseError> {
        let (mut is_moved, mut is_fixed) = (false, false);
        loop {
            let next = self.peek();
            let at = self.at;
            if next == Some('[') {
                part = self.range(part, is_moved || is_fixed)?;
                (is_moved, is_fixed) = (false, false);
                continue;
            }
            let (word, is_set) = if next == Some('@') {
                self.at += 1;
                ("@", &mut is_fixed)
            } else if self.next_is("offset") {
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
                "@" => self.timestamp()?,
                _ => self.offset()?,
            }
        }
    }

    /// `[5m]`, and `[1h:5m]` of a subquery.
    fn range(&mut self, part: Operand, is_shifted: bool) -> Result<Operand, ParseError> {
        let open = self.at;
        if !self.text[open..].contains(']') {
            return Err(error(open, "this bracket is never closed"));
        }
        self.at += 1;
        let span = self.some_time()?;
        let is_subquery = self.peek() == Some(':');
        if is_subquery {
            self.at += 1;
            if self.peek() != Some(']') {
                self.some_time()?;
            }
        }
        if self.peek() != Some(']') {
            return Err(error(self.at, "`]` is missing after the duration"));
        }
        self.at += 1;
        match (self.selectors.last_mut(), is_subquery) {
            (_, true) if part.kind != Kind::InstantVector => {
                let actual_kind = part.kind.label();
                let why = format!("a subquery needs series, not a {actual_kind}");
                return Err(error(part.at, why));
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
            at: part.at,
            kind: Kind::RangeVector,
            form: Form::Ranged,
        })
    }

    /// A duration in which some time passes.
    fn some_time(&mut self) -> Result<Duration, ParseError> {
        self.blank();
        let at = self.at;
        let seconds = self.seconds("a duration")?;
        if seconds == 0.0 {
            return Err(error(
                at,
                "no time passes here; write a duration such as `5m`",
            ));
        }
        Ok(Duration::millis((seconds * 1000.0).max(1.0) as u64))
    }

    fn offset(&mut self) -> Result<(), ParseError> {
        if matches!(self.peek(), Some('+' | '-')) {
            self.at += 1;
            self.blank();
        }
        self.seconds("a duration").map(|_| ())
    }

    /// The moment behind `@`.
    fn timestamp(&mut self) -> Result<(), ParseError> {
        let why = "`@` is followed by a Unix timestamp, `start()` or `end()`";
        for word in ["start", "end"] {
            if self.next_is(word) {
                self.open(word)?;
                if self.peek() != Some(')') {
                    return Err(error(self.at, why));
                }
                self.at += 1;
                return Ok(());
            }
        }
        if matches!(self.peek(), Some('+' | '-')) {
            self.at += 1;
        }
        match self.peek() {
            Some('0'..='9' | '.') => self.seconds("a number").map(|_| ()),
            None => Err(error(self.at, "something is missing at the end")),
            Some(_) => Err(error(self.at, why)),
        }
    }
}

impl Matcher {
    /// Whether series without the label fulfil it.
    fn matches_empty(&self) -> bool {
        let matches = || pattern::read(&self.value).unwrap_or(true);
        match self.compares {
            MatchOp::Equal => self.value.is_empty(),
            MatchOp::Unequal => !self.value.is_empty(),
            MatchOp::Matches => matches(),
            MatchOp::MatchesNot => !matches(),
        }
    }
}
