//! Checks the templates between `{{` and `}}` in annotations and labels.
//!
//! In: a text. Out: the first mistake for which a server rejects the whole file. This reads what `text/template/parse` of Go
//! reads, with the variables and functions that Prometheus adds. What only goes wrong when an alert fires is left to the server.

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "where a few tokens can stand, any other is a mistake, new ones included"
)]

use crate::component::did_you_mean;
use crate::promql::unquote;
use crate::report::nearest;

/// The variables that a server defines.
const VARIABLES: [&str; 4] = ["labels", "externalLabels", "externalURL", "value"];

/// The functions of Go templates.
const GO_FUNCTIONS: &[&str] = &[
    "and", "call", "eq", "ge", "gt", "html", "index", "js", "le", "len", "lt", "ne", "not", "or",
    "print", "printf", "println", "slice", "urlquery",
];

/// The functions that Prometheus adds: `template/template.go` of [`crate::promql::RELEASE`].
const PROMETHEUS_FUNCTIONS: &[&str] = &[
    "args",
    "externalURL",
    "first",
    "graphLink",
    "humanize",
    "humanize1024",
    "humanizeDuration",
    "humanizePercentage",
    "humanizeTimestamp",
    "label",
    "match",
    "now",
    "parseDuration",
    "pathPrefix",
    "query",
    "reReplaceAll",
    "safeHtml",
    "sortByLabel",
    "stripDomain",
    "stripPort",
    "strvalue",
    "tableLink",
    "title",
    "toDuration",
    "toLower",
    "toTime",
    "toUpper",
    "urlQueryEscape",
    "value",
];

/// The keywords that begin, divide or end a block, and others that control it.
const KEYWORDS: &[&str] = &[
    "block", "break", "continue", "define", "else", "end", "if", "range", "template", "with",
];

#[derive(Debug, PartialEq, Eq)]
pub(super) struct TemplateError {
    /// The position, as a byte offset.
    pub(super) offset: usize,
    pub(super) reason: String,
    pub(super) help: String,
}

fn error<T>(
    offset: usize,
    reason: impl Into<String>,
    help: impl Into<String>,
) -> Result<T, TemplateError> {
    let (reason, help) = (reason.into(), help.into());
    Err(TemplateError {
        offset,
        reason,
        help,
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token<'t> {
    Space,
    /// A keyword of [`KEYWORDS`].
    Keyword(&'t str),
    /// The name of a function.
    Identifier(&'t str),
    /// A variable, without its `$`.
    Variable(&'t str),
    /// `.name`
    Field,
    /// A number, a string, `true`, `nil` or `.`, which no function is.
    Value,
    /// `:=` or `=`
    Assign,
    /// `|`, `(`, `)` or `,`
    Punctuation(char),
    /// The end of the action.
    End,
}

/// A block whose `{{ end }}` has not been found yet.
struct Block<'t> {
    offset: usize,
    keyword: &'t str,
    /// Its `{{ else }}` was found.
    has_else: bool,
    /// The variables outside of it.
    outer_variables: Vec<&'t str>,
}

pub(super) fn check_template(text: &str) -> Result<(), TemplateError> {
    let mut variables: Vec<&str> = [""].into_iter().chain(VARIABLES).collect();
    let mut open: Vec<Block<'_>> = Vec::new();
    let mut at = 0;
    while let Some(begin) = text[at..].find("{{").map(|found| at + found) {
        let (tokens, end) = Lexer {
            text,
            offset: begin + 2,
        }
        .lex_action(begin)?;
        at = end;
        let mut action = Action {
            tokens: &tokens,
            variables: &mut variables,
        };
        action.skip();
        let Token::Keyword(keyword) = action.peek() else {
            // A comment has no tokens at all.
            if !tokens.is_empty() {
                action.parse_pipeline("{{ }}", Token::End)?;
            }
            continue;
        };
        let place = action.offset();
        action.next();
        let outside = action.variables.clone();
        let mut begins = |variables: &mut Vec<&str>, is_apart: bool| {
            if is_apart {
                variables.truncate(1);
            }
            let (at, has_else) = (begin, false);
            open.push(Block {
                offset: at,
                keyword,
                has_else,
                outer_variables: outside.clone(),
            });
        };
        match keyword {
            "if" | "with" | "range" => {
                action.parse_pipeline(keyword, Token::End)?;
                begins(action.variables, false);
            }
            "define" | "block" | "template" => {
                action.parse_template_name(keyword)?;
                if keyword == "block"
                    || (keyword == "template" && action.after_space() != Token::End)
                {
                    action.parse_pipeline(keyword, Token::End)?;
                }
                if keyword != "template" {
                    begins(action.variables, true);
                }
                if keyword == "define" {
                    action.expect_end(keyword)?;
                    if open.len() > 1 {
                        return error(
                            place,
                            "`define` cannot be inside a block",
                            "move it to the beginning of the text",
                        );
                    }
                }
            }
            "break" | "continue" => {
                action.expect_end(keyword)?;
                let apart = |block: &&Block<'_>| !matches!(block.keyword, "define" | "block");
                let mut around = open.iter().rev().take_while(apart);
                if !around.any(|block| block.keyword == "range" && !block.has_else) {
                    let why = format!("`{{{{ {keyword} }}}}` is outside a `range`");
                    return error(begin, why, "remove it");
                }
            }
            _ => {
                let Some(block) = open.last_mut() else {
                    let why = format!("`{{{{ {keyword} }}}}` has no block to close");
                    return error(begin, why, "remove it");
                };
                if keyword == "end" {
                    action.expect_end(keyword)?;
                    *action.variables = std::mem::take(&mut block.outer_variables);
                    open.pop();
                    continue;
                }
                if block.has_else || matches!(block.keyword, "define" | "block") {
                    let why = format!("this `else` has no matching `{}`", block.keyword);
                    return error(begin, why, "remove it, or write `{{ end }}` before it");
                }
                match action.after_space() {
                    Token::Keyword(again @ ("if" | "with")) if again == block.keyword => {
                        action.next();
                        action.parse_pipeline(again, Token::End)?;
                    }
                    Token::Keyword(again @ ("if" | "with")) => {
                        let why = format!(
                            "`{{{{ else {again} … }}}}` has no matching `{}`",
                            block.keyword
                        );
                        let help = format!(
                            "write `{{{{ else }}}}{{{{ {again} … }}}}`, and one more `{{{{ end }}}}`"
                        );
                        return error(begin, why, help);
                    }
                    _ => {
                        action.expect_end(keyword)?;
                        block.has_else = true;
                    }
                }
            }
        }
    }
    match open.pop() {
        None => Ok(()),
        Some(block) => {
            let why = format!("`{{{{ {} … }}}}` is never closed", block.keyword);
            error(block.offset, why, "write `{{ end }}` after it")
        }
    }
}

/// The tokens of one action that are still to be read, each with its position.
struct Action<'a, 't> {
    tokens: &'a [(usize, Token<'t>)],
    variables: &'a mut Vec<&'t str>,
}

impl<'t> Action<'_, 't> {
    fn peek(&self) -> Token<'t> {
        self.tokens.first().map_or(Token::End, |(_, token)| *token)
    }

    fn offset(&self) -> usize {
        self.tokens.first().map_or(0, |(at, _)| *at)
    }

    fn next(&mut self) -> Token<'t> {
        let token = self.peek();
        // The end stays, so that it can be asked for again.
        if token != Token::End {
            self.tokens = &self.tokens[1..];
        }
        token
    }

    fn skip(&mut self) {
        while self.peek() == Token::Space {
            self.next();
        }
    }

    fn after_space(&mut self) -> Token<'t> {
        self.skip();
        self.peek()
    }

    /// The error for a token at a place where none of its kind can stand.
    fn unexpected<T>(&self, context: &str) -> Result<T, TemplateError> {
        let what = match self.peek() {
            Token::Punctuation(sign) => format!("`{sign}`"),
            Token::Keyword(word) => format!("`{word}`"),
            Token::Assign => "an assignment".to_owned(),
            Token::End => "the end".to_owned(),
            _ => "this".to_owned(),
        };
        let why = format!("{what} is not allowed here, in `{context}`");
        error(
            self.offset(),
            why,
            "write it as in `{{ $labels.instance }}`",
        )
    }

    /// Nothing else may follow in the action.
    fn expect_end(&mut self, context: &str) -> Result<(), TemplateError> {
        match self.after_space() {
            Token::End => Ok(()),
            _ => self.unexpected(context),
        }
    }

    /// The name of another template, in quotes.
    fn parse_template_name(&mut self, context: &str) -> Result<(), TemplateError> {
        match self.after_space() {
            Token::Value => {
                self.next();
                Ok(())
            }
            _ => self.unexpected(context),
        }
    }

    /// Commands between `|`, with variables that take the result.
    fn parse_pipeline(&mut self, context: &str, end: Token<'t>) -> Result<(), TemplateError> {
        let mut declared = 0;
        while let Token::Variable(name) = self.after_space() {
            let mark = self.tokens;
            self.next();
            let next = self.after_space();
            let is_first = next == Token::Punctuation(',') && context == "range" && declared == 0;
            if !is_first && next != Token::Assign {
                self.tokens = mark;
                break;
            }
            self.next();
            self.variables.push(name);
            declared += 1;
            if next == Token::Assign {
                break;
            }
        }
        let mut commands = 0;
        loop {
            if self.after_space() == end {
                if commands == 0 {
                    let why = format!("`{context}` has no value");
                    return error(
                        self.offset(),
                        why,
                        "write one, such as `$value`, or leave it out",
                    );
                }
                self.next();
                return Ok(());
            }
            if commands > 0 && self.peek() == Token::Value {
                let why = "only a function can follow `|`";
                return error(
                    self.offset(),
                    why,
                    "write a function after `|`, such as `humanize`",
                );
            }
            self.parse_command(context)?;
            commands += 1;
        }
    }

    /// A function or a value, with its arguments.
    fn parse_command(&mut self, context: &str) -> Result<(), TemplateError> {
        let mut operands = 0;
        loop {
            let at = {
                self.skip();
                self.offset()
            };
            let token = self.peek();
            match token {
                Token::Value | Token::Field => {
                    self.next();
                }
                Token::Variable(name) => {
                    if !self.variables.contains(&name) {
                        let mut known = self
                            .variables
                            .iter()
                            .copied()
                            .filter(|name| !name.is_empty());
                        let help = match nearest(name, &mut known) {
                            Some(meant) => format!("did you mean `${meant}`?"),
                            None => "write `$labels`, `$value` or `$externalLabels`".to_owned(),
                        };
                        return error(at, format!("there is no `${name}`"), help);
                    }
                    self.next();
                }
                Token::Identifier(word) => {
                    let mut known = [GO_FUNCTIONS, PROMETHEUS_FUNCTIONS].concat();
                    if !known.contains(&word) {
                        known.sort_unstable();
                        let otherwise = "write a string in quotes, and a label as `$labels.name`";
                        let help = did_you_mean(word, known, otherwise);
                        return error(at, format!("there is no function `{word}`"), help);
                    }
                    self.next();
                }
                Token::Punctuation('(') => {
                    self.next();
                    self.parse_pipeline("( )", Token::Punctuation(')'))?;
                }
                _ if operands == 0 => return self.unexpected(context),
                // A space before the end, or before `|`.
                _ => {}
            }
            operands += 1;
            while self.peek() == Token::Field {
                if token == Token::Value {
                    return error(
                        self.offset(),
                        "a value has no fields",
                        "write a label as `$labels.name`",
                    );
                }
                self.next();
            }
            match self.peek() {
                Token::Space => {}
                Token::End | Token::Punctuation(')') => return Ok(()),
                Token::Punctuation('|') => {
                    self.next();
                    return Ok(());
                }
                _ => return self.unexpected(context),
            }
        }
    }
}

struct Lexer<'t> {
    text: &'t str,
    offset: usize,
}

impl<'t> Lexer<'t> {
    fn rest(&self) -> &'t str {
        &self.text[self.offset..]
    }

    /// The length of the action's end here: `}}`, or ` -}}`, which also removes the space behind it.
    fn action_end_len(&self) -> Option<usize> {
        let trimmed = self.rest().strip_prefix(is_space);
        match trimmed {
            Some(rest) if rest.starts_with("-}}") => Some(4),
            _ => self.rest().starts_with("}}").then_some(2),
        }
    }

    /// The tokens of the action that begins with `{{` before this place, and the position behind it. A comment has none.
    fn lex_action(
        mut self,
        begin: usize,
    ) -> Result<(Vec<(usize, Token<'t>)>, usize), TemplateError> {
        let never = || {
            let help = "write it as in `{{ $labels.instance }}`";
            error(begin, "unclosed action: `}}` is missing", help)
        };
        let mut rest = self.rest().chars();
        if rest.next() == Some('-') && rest.next().is_some_and(is_space) {
            self.offset += 2;
        }
        if self.rest().starts_with("/*") {
            let Some(length) = self.rest().find("*/") else {
                return never();
            };
            self.offset += length + 2;
            return match self.action_end_len() {
                Some(length) => Ok((Vec::new(), self.offset + length)),
                None => error(
                    self.offset,
                    "a comment must end right before `}}`",
                    "write `*/}}`",
                ),
            };
        }
        let mut tokens = Vec::new();
        let mut depth = Vec::new();
        loop {
            let at = self.offset;
            if let Some(length) = self.action_end_len() {
                if let Some(at) = depth.pop() {
                    return error(at, "this bracket is never closed", "write `)` before `}}`");
                }
                tokens.push((at, Token::End));
                return Ok((tokens, at + length));
            }
            let Some(next) = self.rest().chars().next() else {
                return never();
            };
            if self.rest().starts_with("{{") {
                return never();
            }
            let token = self.next_token(next)?;
            match token {
                Token::Punctuation('(') => depth.push(at),
                Token::Punctuation(')') if depth.pop().is_none() => {
                    return error(at, "unmatched `)`", "remove it");
                }
                _ => {}
            }
            tokens.push((at, token));
        }
    }

    fn next_token(&mut self, next: char) -> Result<Token<'t>, TemplateError> {
        let rest = self.rest();
        let at = self.offset;
        let second = rest.chars().nth(1);
        let (token, length) = match next {
            _ if is_space(next) => (Token::Space, 1),
            '=' if second != Some('=') => (Token::Assign, 1),
            ':' if second == Some('=') => (Token::Assign, 2),
            '|' | '(' | ')' | ',' => (Token::Punctuation(next), 1),
            '"' | '`' => match unquote(rest) {
                Ok((_, length)) => (Token::Value, length),
                Err(mistake) => {
                    let help = "close it with the same quote; write `\\\\` for a backslash";
                    return error(at + mistake.offset, mistake.reason, help);
                }
            },
            // One letter, as a number.
            '\'' => match unquote(rest) {
                Ok((value, length)) if value.chars().count() == 1 => (Token::Value, length),
                _ => {
                    return error(
                        at,
                        "`'` does not quote a string in a template",
                        "write the string in `\"…\"`",
                    );
                }
            },
            '.' if !second.is_some_and(|c| c.is_ascii_digit()) => {
                let name = self.lex_word(1)?;
                let token = if name.is_empty() {
                    Token::Value
                } else {
                    Token::Field
                };
                (token, 1 + name.len())
            }
            '$' => {
                let name = self.lex_word(1)?;
                (Token::Variable(name), 1 + name.len())
            }
            '.' | '+' | '-' | '0'..='9' => (
                Token::Value,
                number_len(rest).ok_or_else(|| unexpected_char_error(at, next))?,
            ),
            _ if is_word_char(next) => {
                let word = self.lex_word(0)?;
                let token = match word {
                    "true" | "false" | "nil" => Token::Value,
                    _ if KEYWORDS.contains(&word) => Token::Keyword(word),
                    _ => Token::Identifier(word),
                };
                (token, word.len())
            }
            _ => return Err(unexpected_char_error(at, next)),
        };
        self.offset += length;
        Ok(token)
    }

    /// The letters and digits from here on, which may be none, and behind which a word can end.
    fn lex_word(&self, from: usize) -> Result<&'t str, TemplateError> {
        let rest = &self.rest()[from..];
        let length = rest.find(|c| !is_word_char(c)).unwrap_or(rest.len());
        let (word, behind) = rest.split_at(length);
        match behind.chars().next() {
            Some(next)
                if !is_space(next) && !".,|:()".contains(next) && !behind.starts_with("}}") =>
            {
                Err(unexpected_char_error(self.offset + from + length, next))
            }
            _ => Ok(word),
        }
    }
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\r' | '\n')
}

fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The length of the number that a text begins with.
fn number_len(text: &str) -> Option<usize> {
    let unsigned = text.trim_prefix(['+', '-']);
    let mut before = ' ';
    let length = unsigned.find(|c: char| {
        let is_sign = matches!(c, '+' | '-') && matches!(before, 'e' | 'E');
        before = c;
        !(is_word_char(c) || c == '.' || is_sign)
    });
    let digits = &unsigned[..length.unwrap_or(unsigned.len())];
    let plain = digits.replace('_', "").to_ascii_lowercase();
    let radix = |prefix: &str, radix| {
        let digits = plain.strip_prefix(prefix)?;
        Some(u64::from_str_radix(digits, radix).is_ok())
    };
    let is_number = radix("0x", 16)
        .or_else(|| radix("0o", 8))
        .or_else(|| radix("0b", 2))
        .or_else(|| radix("0", 8).filter(|_| plain.len() > 1 && !plain.contains(['.', 'e'])))
        .unwrap_or_else(|| {
            let is_whole = !plain.contains(['.', 'e']);
            let begins = plain.starts_with(|c: char| c.is_ascii_digit() || c == '.');
            begins && plain.parse::<f64>().is_ok() && (!is_whole || plain.parse::<u64>().is_ok())
        });
    is_number.then(|| text.len() - unsigned.len() + digits.len())
}

/// The error for a character that means nothing at its place.
fn unexpected_char_error(offset: usize, sign: char) -> TemplateError {
    let display =
        match sign.is_alphanumeric() || sign.is_ascii_graphic() || "“”„‘’｜".contains(sign)
        {
            true => format!("`{sign}`"),
            false => format!("the invisible character U+{:04X}", u32::from(sign)),
        };
    let (why, help) = match sign {
        '“' | '”' | '„' | '‘' | '’' => {
            ("is not a valid quote in a template", "write `\"`")
        }
        '[' | '-' => (
            "is not allowed here",
            "write `$labels.instance`, or `index $labels \"…\"` for a label with characters other than letters, digits and `_`",
        ),
        '+' | '*' | '/' | '%' | '<' | '>' | '!' | '&' | '=' => (
            "is not a template operator",
            "calculate in `expr`, and compare with `eq`, `gt` or `lt`",
        ),
        _ if !sign.is_ascii() => (
            "is not valid in a template",
            "replace it with an ASCII character, or remove it",
        ),
        _ => (
            "is not allowed here",
            "write it as in `{{ $labels.instance }}`",
        ),
    };
    TemplateError {
        offset,
        reason: format!("{display} {why}"),
        help: help.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::check_template;

    /// Each text with the place of its mistake. `promtool` says the same of all of them: see `tests/servers/promtool.rs`.
    #[test]
    fn what_keeps_a_server_from_starting_is_refused() {
        for (text, at, why) in [
            ("{{ $labels.instance", 0, "unclosed action"),
            ("{{ $value {{ $labels.job }}", 0, "unclosed action"),
            ("on {{ $label.instance }}", 6, "there is no `$label`"),
            ("{{ $value | humanise }}", 12, "no function `humanise`"),
            ("{{ instance }}", 3, "no function `instance`"),
            ("{{ $labels[\"instance\"] }}", 10, "`[`"),
            ("{{ $labels.my-label }}", 13, "`-`"),
            (
                "{{ $value | printf “%.1f” }}",
                19,
                "`“` is not a valid quote",
            ),
            ("{{ $value + 1 }}", 10, "`+` is not a template operator"),
            ("{{ $value * 100 }}", 10, "`*` is not a template operator"),
            (
                "{{ reReplaceAll ':.*' '' \"a\" }}",
                16,
                "does not quote a string",
            ),
            ("{{ reReplaceAll \"\\.\" \"\" \"a\" }}", 17, "no escape"),
            ("{{\u{a0}$value }}", 2, "U+00A0"),
            ("{{ $value\u{200b} }}", 9, "U+200B"),
            ("{{ $value ｜ humanize }}", 10, "`｜`"),
            ("{{ if $value }}high", 0, "never closed"),
            ("{{ if }}{{ end }}", 6, "`if` has no value"),
            ("{{ break }}", 0, "outside a `range`"),
            ("{{ end }}", 0, "no block to close"),
            ("{{ }}", 3, "no value"),
            ("{{ $value | 1 }}", 12, "only a function"),
            ("{{ ($value }}", 3, "never closed"),
            ("{{ /* no comment */ }}", 3, "`/`"),
            (
                "{{ with 1 }}{{ else if 2 }}{{ end }}",
                12,
                "no matching `with`",
            ),
            ("{{ with $a := 1 }}{{ end }}{{ $a }}", 30, "no `$a`"),
        ] {
            let error = check_template(text).expect_err(text);
            assert_eq!(error.offset, at, "{text}: {}", error.reason);
            assert!(error.reason.contains(why), "{text}: {}", error.reason);
        }
    }
}
