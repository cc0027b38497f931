//! The subjects of streams, by the server's rules (`checkStreamCfg` in `server/stream.go`, v2.14).

use crate::literal::{LiteralError, literal};
use crate::plan::has_token_characters;

literal! {
    /// A subject that a stream captures: tokens without spaces, joined by dots, `*` for one token, `>` for all that follow.
    ///
    /// Good: `orders.>`, `usage.*.done`, `$JS.EVENT.ADVISORY.>`. Bad: `orders..new`, `a b`, `>.x`, `$JS.API.>`, and `>` or `*.done`,
    /// which would include the server's own subjects: the server rejects such a stream.
    pub struct Subject(check_subject);
}

fn check_subject(text: &str) -> Result<(), LiteralError> {
    let tokens: Vec<&str> = text.split('.').collect();
    let is_unprintable = |c: char| {
        c.is_whitespace() || c.is_control() || matches!(c, '\u{feff}' | '\u{fffe}' | '\u{ffff}')
    };
    let is_reserved = match tokens[..] {
        ["$JS", "EVENT", _, ..] | ["$SYS", "ACCOUNT", _, ..] => false,
        [">"] | ["*" | "$JS" | "$JSC" | "$NRG" | "$SYS", _, ..] => true,
        _ => false,
    };
    let help =
        if tokens.contains(&"") || text.contains(is_unprintable) || has_token_characters(text) {
            "write tokens without spaces, joined by dots, as in `orders.new` or `orders.>`"
        } else if text.len() > 255 {
            "write at most 255 bytes"
        } else if tokens[..tokens.len() - 1].contains(&">") {
            "`>` can only be the last token; write `*` for one token, as in `orders.*.new`"
        } else if is_reserved {
            "it overlaps with the server's own API: begin with a token of your own, \
         as in `orders.>`, or with `$JS.EVENT.` for advisories"
        } else {
            return Ok(());
        };
    Err(LiteralError::not_a("a subject", text, help))
}

impl Subject {
    /// Whether `*` or `>` is part of a token, where it is an ordinary character.
    pub(super) fn has_false_wildcard(&self) -> bool {
        let mut tokens = self.as_str().split('.');
        tokens.any(|token| token.len() > 1 && token.contains(['*', '>']))
    }

    /// Whether every message that matches the other subject matches this one.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let (mut ours, mut theirs) = (self.as_str().split('.'), other.as_str().split('.'));
        loop {
            match (ours.next(), theirs.next()) {
                (None, None) | (Some(">"), Some(_)) => return true,
                (Some(a), Some(b)) if a == b || a == "*" && b != ">" => {}
                (Some(_) | None, Some(_) | None) => return false,
            }
        }
    }

    /// Whether a message could match both subjects (the server's `SubjectsCollide`).
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let (mut ours, mut theirs) = (self.as_str().split('.'), other.as_str().split('.'));
        loop {
            match (ours.next(), theirs.next()) {
                (None, None) => return true,
                (Some(">"), Some(_)) | (Some(_), Some(">")) => return true,
                (Some(a), Some(b)) if a == b || a == "*" || b == "*" => {}
                (Some(_) | None, Some(_) | None) => return false,
            }
        }
    }
}
