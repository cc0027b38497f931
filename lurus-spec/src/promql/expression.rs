//! Operators and their operands, with checks of the types on both sides.

use super::keywords::{OPERATORS, Operation, Operator, RESERVED_WORDS, TRIM_OPERATORS};
use super::{Kind, Operand, ParseError, Parser, error};

/// How deep expressions may be nested: more than people write, and less than a thread's stack holds.
const MAX_DEPTH: usize = 200;

/// How tightly a sign before an operand binds: only powers bind tighter.
const UNARY_PRECEDENCE: u8 = 6;

/// The modifiers between an operator and its right side.
#[derive(Default)]
struct Modifiers {
    returns_bool: bool,
    /// The labels of `on (…)`, or with `false`, of `ignoring (…)`.
    matching: Option<(bool, Vec<String>)>,
    /// The labels of `group_left (…)` and its like.
    grouping: Option<Vec<String>>,
}

impl Parser<'_> {
    /// An expression whose operators bind at least so tightly.
    pub(super) fn parse_expression(&mut self, min: u8) -> Result<Operand, ParseError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            let why = format!("more than {MAX_DEPTH} expressions are nested here");
            return Err(error(self.position, why));
        }
        let mut left = self.parse_operand()?;
        while let Some(operator) = self.peek_operator()? {
            if operator.precedence < min {
                break;
            }
            let at = self.position;
            if TRIM_OPERATORS.contains(&operator.symbol) {
                self.record_feature(at, format!("operator `{}`", operator.symbol), "3.11");
            }
            self.position += operator.symbol.len();
            let modifiers = self.parse_modifiers()?;
            // Operators of equal precedence are evaluated from the left, except powers.
            let of_right = operator.precedence + u8::from(operator.operation != Operation::Power);
            let right = self.parse_expression(of_right)?;
            left = check_operand_types(left, (operator, at), &modifiers, right)?;
        }
        self.depth -= 1;
        Ok(left)
    }

    /// The operator that comes next, which is not read yet.
    fn peek_operator(&mut self) -> Result<Option<&'static Operator>, ParseError> {
        self.skip_whitespace();
        let rest = &self.text[self.position..];
        let found = OPERATORS.iter().find(|operator| {
            let Some((head, tail)) = rest.split_at_checked(operator.symbol.len()) else {
                return false;
            };
            let is_word = operator.symbol.starts_with(|c: char| c.is_alphabetic());
            let ends = !tail.starts_with(|c: char| c.is_ascii_alphanumeric() || "_:".contains(c));
            head.eq_ignore_ascii_case(operator.symbol) && (!is_word || ends)
        });
        if found.is_none() && rest.starts_with(['=', '!']) {
            let why = "two values are compared with `==` or `!=`";
            return Err(error(self.position, why));
        }
        Ok(found)
    }

    /// `bool`, `on (…)`, `ignoring (…)` and `group_left (…)`, in this order.
    fn parse_modifiers(&mut self) -> Result<Modifiers, ParseError> {
        let mut modifiers = Modifiers::default();
        if self.eat_keyword("bool") {
            modifiers.returns_bool = true;
        }
        for (word, on) in [("on", true), ("ignoring", false)] {
            if modifiers.matching.is_none() && self.eat_keyword(word) {
                modifiers.matching = Some((on, self.parse_labels(word)?));
            }
        }
        for word in ["group_left", "group_right"] {
            let at = self.position;
            if modifiers.grouping.is_some() || !self.eat_keyword(word) {
                continue;
            }
            if modifiers.matching.is_none() {
                let why = format!("`{word}` stands behind `on (…)` or `ignoring (…)`");
                return Err(error(at, why));
            }
            let listed = self.peek() == Some('(');
            modifiers.grouping = Some(match listed {
                true => self.parse_labels(word)?,
                false => Vec::new(),
            });
        }
        Ok(modifiers)
    }

    /// `(a, b)` after `by` and its like.
    pub(super) fn parse_labels(&mut self, after: &str) -> Result<Vec<String>, ParseError> {
        let open = self.expect_open_paren(after)?;
        let mut labels = Vec::new();
        loop {
            let next = self.peek();
            let at = self.position;
            let label = match next {
                Some(')') => {
                    self.position += 1;
                    return Ok(labels);
                }
                Some('a'..='z' | 'A'..='Z' | '_') => self.parse_identifier(),
                Some('"' | '\'' | '`') => self.parse_string()?,
                Some(other) => {
                    let why = format!("`{other}` is not part of a label");
                    return Err(error(at, why));
                }
                None => return Err(error(open, "this bracket is never closed")),
            };
            if label.is_empty() {
                return Err(error(at, "the name of this label is empty"));
            }
            if next.is_some_and(|next| "\"'`".contains(next)) || label.contains(':') {
                self.record_feature(at, "labels such as this one", "3.0");
            }
            labels.push(label);
            match self.peek() {
                Some(',') => self.position += 1,
                Some('a'..='z' | 'A'..='Z' | '_' | '"' | '\'' | '`') => {
                    return Err(error(self.position, "`,` is missing between two labels"));
                }
                Some(_) | None => {}
            }
        }
    }

    /// The opening bracket that has to come after a word; returns where it stands.
    pub(super) fn expect_open_paren(&mut self, after: &str) -> Result<usize, ParseError> {
        if self.peek() != Some('(') {
            return Err(error(
                self.position,
                format!("`(` is missing after `{after}`"),
            ));
        }
        self.position += 1;
        Ok(self.position - 1)
    }

    /// Reads an operand with its suffixes.
    fn parse_operand(&mut self) -> Result<Operand, ParseError> {
        let missing = |at, what: &str| Err(error(at, format!("something is missing {what}")));
        let next = self.peek();
        let at = self.position;
        let part = match next {
            None => return missing(at, "at the end"),
            Some('(') => self.parse_parenthesized()?,
            Some('+' | '-') => {
                self.position += 1;
                let inner = self.parse_expression(UNARY_PRECEDENCE)?;
                if !matches!(inner.kind, Kind::Scalar | Kind::InstantVector) {
                    let why = format!("{} has no sign", inner.kind.label());
                    return Err(error(inner.offset, why));
                }
                // Suffixes belong to the operand after the sign, which has already read them.
                return Ok(Operand::new(at, inner.kind));
            }
            Some('"' | '\'' | '`') => {
                self.parse_string()?;
                Operand::new(at, Kind::Text)
            }
            Some('0'..='9' | '.') => {
                self.parse_seconds("a number")?;
                Operand::new(at, Kind::Scalar)
            }
            Some('{') => self.parse_selector(None, at)?,
            Some('a'..='z' | 'A'..='Z' | '_' | ':') => self.parse_word()?,
            Some('[') => {
                return Err(error(
                    at,
                    "a range `[…]` follows the series that it belongs to",
                ));
            }
            Some(sign) if ")],*/%^=!<>@".contains(sign) => {
                return missing(at, &format!("before `{sign}`"));
            }
            Some(other) => return Err(error(at, format!("`{other}` means nothing in PromQL"))),
        };
        self.parse_suffixes(part)
    }

    fn parse_parenthesized(&mut self) -> Result<Operand, ParseError> {
        let open = self.expect_open_paren("")?;
        let inner = self.parse_expression(0)?;
        match self.peek() {
            Some(')') => self.position += 1,
            Some(',') => {
                let why = "`,` stands between the arguments of a function only";
                return Err(error(self.position, why));
            }
            Some(_) => return Err(self.missing_operator_error()),
            None => return Err(error(open, "this bracket is never closed")),
        }
        Ok(Operand::new(open, inner.kind))
    }

    /// A number, a call, an aggregation or the name of a series.
    fn parse_word(&mut self) -> Result<Operand, ParseError> {
        let at = self.position;
        let word = self.parse_identifier();
        let lower = word.to_ascii_lowercase();
        if matches!(&*lower, "inf" | "nan") {
            return Ok(Operand::new(at, Kind::Scalar));
        }
        if let Some(aggregation) = self.parse_aggregation(&lower, at) {
            return aggregation;
        }
        let next = self.peek();
        // A series may be called as an operator is, unless an operand stands behind it.
        let is_operator = |word: &str| OPERATORS.iter().any(|operator| operator.symbol == word);
        let is_operand = next.is_some_and(|next| next.is_ascii_alphanumeric() || next == '(') && {
            let mark = self.position;
            let behind = self.parse_identifier().to_ascii_lowercase();
            self.position = mark;
            behind != "offset" && !is_operator(&behind)
        };
        if RESERVED_WORDS.contains(&&*lower) || (is_operator(&lower) && is_operand) {
            return Err(error(at, format!("something is missing before `{word}`")));
        }
        if next == Some('(') {
            return self.parse_call(&word, at);
        }
        self.parse_selector(Some(word), at)
    }

    /// The error for text after an operand that is not an operator.
    pub(super) fn missing_operator_error(&mut self) -> ParseError {
        let at = self.position;
        let next = self.peek().unwrap_or_default();
        let word = self.parse_identifier();
        let why = match next {
            ',' => "`,` stands between the arguments of a function only".to_owned(),
            '(' | '{' => format!("an operator is missing before `{next}`"),
            '"' | '\'' | '`' | '0'..='9' | '.' => "an operator is missing here".to_owned(),
            ']' | '}' => format!("`{next}` closes nothing"),
            _ if matches!(&*word.to_ascii_lowercase(), "by" | "without") => {
                format!("`{word}` belongs to an aggregation, such as `sum`")
            }
            _ if !word.is_empty() => format!("an operator is missing before `{word}`"),
            _ => format!("`{next}` means nothing in PromQL"),
        };
        error(at, why)
    }
}

/// Checks the types on both sides of an operator.
fn check_operand_types(
    left: Operand,
    (operator, at): (&Operator, usize),
    modifiers: &Modifiers,
    right: Operand,
) -> Result<Operand, ParseError> {
    let sign = operator.symbol;
    for side in [left, right] {
        if !matches!(side.kind, Kind::Scalar | Kind::InstantVector) {
            let why = format!("`{sign}` takes no {}", side.kind.label());
            return Err(error(side.offset, why));
        }
    }
    let numbers = [left, right].map(|side| side.kind == Kind::Scalar);
    let is_comparison = operator.operation == Operation::Comparison;
    if modifiers.returns_bool && !is_comparison {
        let why = format!("`bool` belongs to a comparison, and not to `{sign}`");
        return Err(error(at, why));
    }
    if is_comparison && !modifiers.returns_bool && numbers == [true, true] {
        let why = format!("two numbers are compared with `{sign} bool`");
        return Err(error(at, why));
    }
    let either = numbers[0] || numbers[1];
    if operator.operation == Operation::Set && either {
        let number = if numbers[0] { left } else { right };
        let why = format!("`{sign}` joins series, and this is a number: write `vector(…)`");
        return Err(error(number.offset, why));
    }
    if let Some((on, labels)) = &modifiers.matching {
        if either && !labels.is_empty() {
            let why = "labels are matched between series only, and one side is a number";
            return Err(error(at, why));
        }
        let grouping = modifiers.grouping.as_deref();
        if !either && operator.operation == Operation::Set && grouping.is_some() {
            let why = format!("`{sign}` groups nothing: leave `group_left` or `group_right` out");
            return Err(error(at, why));
        }
        let mut grouped = grouping.unwrap_or_default().iter();
        if let Some(both) = grouped.find(|label| *on && labels.contains(label)) {
            let why = format!("label `{both}` is matched already: leave it out of the group");
            return Err(error(at, why));
        }
    }
    let kind = if numbers == [true, true] {
        Kind::Scalar
    } else {
        Kind::InstantVector
    };
    Ok(Operand::new(left.offset, kind))
}

impl Kind {
    /// As a part of a sentence that says what something is not.
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Scalar => "number",
            Self::Text => "text",
            Self::InstantVector => "series",
            Self::RangeVector => "range",
        }
    }
}
