//! Texts of an author that end up in the configuration of an edge.

use crate::literal::{LiteralError, literal};
use crate::plan::has_token_characters;
use crate::product::common::http::nginx_syntax::{Statement, first_word};
use crate::text_file;

literal! {
    /// The name of a response header: `X-Frame-Options`.
    pub struct HeaderName(check_header_name);
}

literal! {
    /// The value of a response header: one line of ASCII, of at most 3,000 characters.
    pub struct HeaderValue(check_header_value);
}

literal! {
    /// The user of basic authentication: at most 20 lower-case letters and digits, beginning with a letter. It is part of a secret's name.
    pub struct LoginName(check_login_name);
}

literal! {
    /// A page of HTML, of at most 32 KiB.
    pub struct Page(check_page);
}

literal! {
    /// Directives or blocks of Nginx: `limit_rate 1m;`, `location = /robots.txt { return 204; }`. Line breaks and comments are dropped.
    pub struct NginxDirective(check_directive, minify);
}

/// Nginx reads no word of more than 4,096 bytes.
const MAX_TOKEN_LENGTH: usize = 4000;

fn check_header_name(text: &str) -> Result<(), LiteralError> {
    let refuse = |why| Err(LiteralError::not_a("the name of a header", text, why));
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    if !(1..=60).contains(&text.len()) || !text.bytes().all(is_valid) {
        return refuse("write at most 60 letters, digits and `-`, such as `X-Frame-Options`");
    }
    match text.to_ascii_lowercase().as_str() {
        "strict-transport-security" => refuse(
            "write `.hsts(…)` on the edge; for `includeSubDomains`, write an `add_header` with `.directive(…)`",
        ),
        "connection" | "content-encoding" | "content-length" | "content-type" | "date"
        | "server" | "transfer-encoding" | "upgrade" => {
            refuse("a response would have it twice; remove it")
        }
        _ => Ok(()),
    }
}

fn check_header_value(text: &str) -> Result<(), LiteralError> {
    let is_line = text.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    if is_line && (1..=3000).contains(&text.len()) && escape_quoted(text).len() <= MAX_TOKEN_LENGTH
    {
        return Ok(());
    }
    let why = "write one line of ASCII, of at most 3,000 characters";
    Err(LiteralError::not_a("the value of a header", text, why))
}

fn check_login_name(text: &str) -> Result<(), LiteralError> {
    let is_valid = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    if text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.len() <= 20
        && text.bytes().all(is_valid)
    {
        return Ok(());
    }
    let why =
        "write at most 20 lower-case letters and digits, such as `team`; the password is generated";
    Err(LiteralError::not_a("the name of a user", text, why))
}

fn check_page(text: &str) -> Result<(), LiteralError> {
    let is_odd = |c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t');
    let why = if text.trim().is_empty() {
        "it is empty; write what visitors should read"
    } else if text.len() > 32 << 10 {
        "it has more than 32 KiB; link its images from elsewhere"
    } else if text.contains(is_odd) || has_token_characters(text) {
        "it has control characters; save it as UTF-8"
    } else {
        return Ok(());
    };
    let beginning: String = text.chars().take(40).collect();
    Err(LiteralError::not_a("a page", &beginning, why))
}

/// Without a byte-order mark, comments, line breaks and indentation. Spaces within a line stay, so that a released description keeps its files.
fn minify(text: &str) -> String {
    let (mut line, mut rest) = (String::new(), text_file::content(text));
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '#' => rest.find(['\n', '\r']).unwrap_or(rest.len()),
            '\n' | '\r' | '\t' => {
                line.truncate(line.trim_end_matches(' ').len());
                line.push(' ');
                rest.len() - rest.trim_ascii_start().len()
            }
            ' ' | ';' | '{' | '}' => {
                line.push(first);
                1
            }
            _ => {
                let (_, length) = first_word(rest);
                let mut characters = rest[..length].chars();
                while let Some(c) = characters.next() {
                    match c {
                        '\\' => line.extend([c].into_iter().chain(characters.next())),
                        '\n' | '\r' | '\t' => line.extend(c.escape_default()),
                        _ => line.push(c),
                    }
                }
                length
            }
        };
        rest = &rest[length..];
    }
    line.trim_matches(' ').to_owned()
}

/// Only the real program knows its directives. This makes sure that one ends where it should, and cannot swallow its neighbours.
fn check_directive(text: &str) -> Result<(), LiteralError> {
    let refuse = |why| Err(LiteralError::not_a("a directive of Nginx", text, why));
    if text.contains(char::is_control) || has_token_characters(text) {
        return refuse("it has control characters; remove them");
    }
    if !text.starts_with(|c: char| c.is_ascii_lowercase()) {
        return refuse("begin with its name, as in `limit_rate 1m;`");
    }
    let (mut depth, mut is_in_quote, mut rest) = (0_u32, false, text);
    while let Some(first) = rest.chars().next() {
        let mut length = 1;
        match first {
            ' ' | ';' => {}
            '{' if depth == 16 => return refuse("its blocks are nested more than 16 deep"),
            '{' => depth += 1,
            '}' if depth == 0 => return refuse("it closes a block that it has not opened"),
            '}' => depth -= 1,
            _ => {
                let word;
                (word, length) = first_word(rest);
                is_in_quote = matches!(first, '"' | '\'') && word.len() == length;
            }
        }
        rest = &rest[length..];
    }
    if is_in_quote || depth > 0 {
        return refuse("a quote or a block is not closed");
    }
    let last = Statement::parse(text).pop();
    match last.is_some_and(|last| text.ends_with(last.text)) {
        true => Ok(()),
        false => refuse("end it with `;`"),
    }
}

impl Page {
    /// The page in parts that Nginx can read between quotes.
    pub(in crate::product) fn parts(&self) -> Vec<String> {
        let mut parts = vec![String::new()];
        for c in text_file::content(self.as_str()).chars() {
            let c = escape_quoted(c.encode_utf8(&mut [0; 4]));
            match parts.last_mut() {
                Some(last) if last.len() + c.len() <= MAX_TOKEN_LENGTH => *last += &c,
                Some(_) | None => parts.push(c),
            }
        }
        parts
    }
}

/// A text as Nginx reads it between double quotes. It has no escape for `$`, so the configuration defines the variable `dollar`.
pub(in crate::product) fn escape_quoted(text: &str) -> String {
    let mut all = String::new();
    for c in text.chars() {
        match c {
            '\\' => all += r"\\",
            '"' => all += "\\\"",
            '$' => all += "${dollar}",
            '\n' => all += r"\n",
            '\r' => all += r"\r",
            '\t' => all += r"\t",
            _ => all.push(c),
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snippet_loses_only_its_comments_and_line_breaks() {
        let snippet = "\r\n\t# It's a comment; {\r\n  a  b#c; # \"\n\n  d \"e\n# f\"\n\tg;#h";
        let directive: NginxDirective = snippet.parse().unwrap();
        assert_eq!(directive.as_str(), r#"a  b#c; d "e\n# f" g;"#);
    }

    #[test]
    fn a_directive_ends_where_it_should() {
        for good in [
            "limit_rate 1m;",
            r#"location ~ "^/a{2}$" { return 200 "} # ;"; }"#,
            "set $a ${b}c#d;",
        ] {
            assert!(good.parse::<NginxDirective>().is_ok(), "{good}");
        }
        for bad in [
            "",
            "limit_rate 1m",
            "a; } server {",
            "a \"b;",
            "a # b;",
            "# a;",
            "a {",
            "a; set $b ${c}",
            "a;\0b;",
            r"a \;",
        ] {
            assert!(bad.parse::<NginxDirective>().is_err(), "{bad}");
        }
    }
}
