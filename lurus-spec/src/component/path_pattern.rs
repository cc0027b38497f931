//! The regular expression of a route, and the paths that it may match.
//!
//! Lurus reads it with `regex-syntax`, and Nginx with PCRE. Guards depend on both reading the same, so it has only what they have in common.

use regex_syntax::ast::{self, AssertionKind, Ast, ClassSetBinaryOp, ClassSetItem, LiteralKind};
use regex_syntax::hir::literal::Extractor;
use regex_syntax::hir::translate::TranslatorBuilder;
use regex_syntax::hir::{Hir, Look};

use crate::literal::{LiteralError, literal};

literal! {
    /// A regular expression for the decoded path of a request, without its query. It begins with `^`, and has at most 1,000 characters.
    ///
    /// Good: `^/rooms/[^/]+/send$`, `(?i)^/.*\.php$`. Bad: `\.php$`, `^/a(?=b)`, `^/(?P<name>a)`, `^/a b`.
    pub struct RoutePattern(check);
}

/// A regular expression with what is known about its paths.
#[derive(Clone, Debug)]
pub(crate) struct PathPattern {
    pub(crate) text: RoutePattern,
    /// Each path that it matches begins with one of these. There is at least one.
    pub(crate) prefixes: Vec<String>,
}

impl PathPattern {
    pub(crate) fn new(text: RoutePattern) -> Self {
        let prefixes = literal_prefixes(text.as_str()).expect("a pattern has been checked");
        Self { text, prefixes }
    }

    /// Whether it may match a path that begins so, for a router that ignores case.
    pub(crate) fn overlaps(&self, prefix: &str) -> bool {
        self.prefixes.iter().any(|candidate| {
            let mut both = candidate.bytes().zip(prefix.bytes());
            both.all(|(candidate, other)| candidate.eq_ignore_ascii_case(&other))
        })
    }

    /// The directories with which all its paths begin, from the longest to `/`.
    pub(crate) fn directories(&self) -> impl Iterator<Item = &str> {
        let first = &self.prefixes[0];
        let all = first.rmatch_indices('/').map(|(at, _)| &first[..=at]);
        all.filter(|common| {
            self.prefixes
                .iter()
                .all(|prefix| prefix.starts_with(common))
        })
    }
}

fn check(text: &str) -> Result<(), LiteralError> {
    let refusal =
        |why: String| LiteralError::not_a("the regular expression of a route", text, &why);
    literal_prefixes(text).map(drop).map_err(refusal)
}

fn literal_prefixes(text: &str) -> Result<Vec<String>, String> {
    let hir = parse_pattern(text)?;
    if !hir.properties().look_set_prefix().contains(Look::Start) {
        return Err(r"it could match in the middle of a path; begin it and each of its alternatives with `^/`, as in `^/.*\.php$`".to_owned());
    }
    let prefixes = Extractor::new().extract(&hir);
    let Some(literals) = prefixes.literals() else {
        return Ok(vec!["/".to_owned()]);
    };
    let paths = literals.iter().filter_map(|one| match one.as_bytes() {
        [] => Some("/".to_owned()),
        bytes @ [b'/', ..] => Some(String::from_utf8_lossy(bytes).into_owned()),
        _ => None,
    });
    match Vec::from_iter(paths) {
        none if none.is_empty() => Err("it matches no path; begin it with `^/`".to_owned()),
        paths => Ok(paths),
    }
}

fn parse_pattern(text: &str) -> Result<Hir, String> {
    if text.len() > 1000 {
        return Err("it has more than 1,000 characters; split it into several routes".to_owned());
    }
    if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(
            r"it has a space or a character outside ASCII; write its bytes, as in `\x20`"
                .to_owned(),
        );
    }
    let at = |span: &ast::Span| format!("at character {}", span.start.column);
    let mut parser = ast::parse::ParserBuilder::new().nest_limit(50).build();
    let ast =
        (parser.parse(text)).map_err(|error| format!("{}, {}", error.kind(), at(error.span())))?;
    ast::visit(&ast, CommonSyntax).map_err(|(span, why)| {
        let part = &text[span.start.offset..span.end.offset];
        format!("`{part}` {why}")
    })?;
    let mut bytes = TranslatorBuilder::new().unicode(false).utf8(false).build();
    (bytes.translate(text, &ast)).map_err(|error| format!("{}, {}", error.kind(), at(error.span())))
}

/// Refuses what PCRE reads differently, or not at all.
struct CommonSyntax;

/// A part of an expression, and what to write instead.
type Unsupported = (ast::Span, &'static str);

fn require(is_supported: bool, span: &ast::Span, why: &'static str) -> Result<(), Unsupported> {
    if is_supported {
        Ok(())
    } else {
        Err((*span, why))
    }
}

fn check_character(literal: &ast::Literal) -> Result<(), Unsupported> {
    let is_common = matches!(
        literal.kind,
        LiteralKind::Verbatim
            | LiteralKind::Meta
            | LiteralKind::Superfluous
            | LiteralKind::HexFixed(ast::HexLiteralKind::X)
    );
    let why = r"is not supported; write the bytes of the character, as in `\x09`";
    require(is_common, &literal.span, why)
}

fn check_flags(flags: &ast::Flags) -> Result<(), Unsupported> {
    let is_case = |item: &ast::FlagsItem| {
        use ast::FlagsItemKind::{Flag, Negation};
        matches!(item.kind, Flag(ast::Flag::CaseInsensitive) | Negation)
    };
    let why = "is not supported; the only flag is `i`";
    require(flags.items.iter().all(is_case), &flags.span, why)
}

const UNSUPPORTED_CLASS_HELP: &str = "is not supported; write one plain class, such as `[a-z0-9]`";

impl ast::Visitor for CommonSyntax {
    type Output = ();
    type Err = Unsupported;

    fn finish(self) -> Result<(), Unsupported> {
        Ok(())
    }

    fn visit_pre(&mut self, ast: &Ast) -> Result<(), Unsupported> {
        match ast {
            Ast::Literal(literal) => check_character(literal),
            Ast::Flags(set) => check_flags(&set.flags),
            Ast::Group(group) => match &group.kind {
                ast::GroupKind::CaptureIndex(_) => Ok(()),
                ast::GroupKind::NonCapturing(set) => check_flags(set),
                ast::GroupKind::CaptureName { name, .. } => Err((
                    name.span,
                    "would set a variable of Nginx; leave the group's name out",
                )),
            },
            Ast::Assertion(assertion) => {
                use AssertionKind::{EndLine, NotWordBoundary, StartLine, WordBoundary};
                let is_common = matches!(
                    assertion.kind,
                    StartLine | EndLine | WordBoundary | NotWordBoundary
                );
                require(
                    is_common,
                    ast.span(),
                    r"is not supported; write `^`, `$` or `\b`",
                )
            }
            Ast::Repetition(repetition) => {
                use ast::RepetitionRange::{AtLeast, Bounded, Exactly};
                if let ast::RepetitionKind::Range(
                    Exactly(most) | AtLeast(most) | Bounded(_, most),
                ) = repetition.op.kind
                {
                    require(
                        most <= 255,
                        ast.span(),
                        "counts beyond 255; write `+` or `*`",
                    )?;
                }
                let is_plain = !matches!(*repetition.ast, Ast::Repetition(_) | Ast::Assertion(_));
                require(
                    is_plain,
                    ast.span(),
                    "is not supported; repeat a character, a class or a group",
                )
            }
            // PCRE takes `[:a:]`, `[.a.]` and `[=a=]` for misplaced POSIX classes, which `nginx -t` reports.
            Ast::ClassBracketed(_)
            | Ast::ClassPerl(_)
            | Ast::Alternation(_)
            | Ast::Concat(_)
            | Ast::Dot(_)
            | Ast::Empty(_) => Ok(()),
            Ast::ClassUnicode(class) => Err((class.span, UNSUPPORTED_CLASS_HELP)),
        }
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), Unsupported> {
        match item {
            ClassSetItem::Literal(literal) => check_character(literal),
            ClassSetItem::Range(range) => {
                check_character(&range.start).and(check_character(&range.end))
            }
            ClassSetItem::Union(union) => {
                // In `[--9]` and `[]-a]`, only PCRE sees a range.
                let inner = union.items.iter().skip(1).rev().skip(1);
                let mut bare = inner.filter_map(|item| {
                    let ClassSetItem::Literal(literal) = item else {
                        return None;
                    };
                    (literal.c == '-' && literal.kind == LiteralKind::Verbatim).then_some(literal)
                });
                let why = r"is ambiguous inside this class; write `\-`";
                bare.next().map_or(Ok(()), |dash| Err((dash.span, why)))
            }
            ClassSetItem::Empty(_) | ClassSetItem::Perl(_) => Ok(()),
            ClassSetItem::Ascii(_) | ClassSetItem::Bracketed(_) | ClassSetItem::Unicode(_) => {
                Err((*item.span(), UNSUPPORTED_CLASS_HELP))
            }
        }
    }

    fn visit_class_set_binary_op_pre(&mut self, op: &ClassSetBinaryOp) -> Result<(), Unsupported> {
        Err((op.span, UNSUPPORTED_CLASS_HELP))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginnings_cover_each_alternative() {
        for (text, expected, directory) in [
            ("^/a/(b|c)/.*$", "/a/b/ /a/c/", "/a/"),
            ("^(/a/x|/b)", "/a/x /b", "/"),
            ("^/a/b?c|^/a/d", "/a/bc /a/c /a/d", "/a/"),
            ("(?i)^/a/", "/A/ /a/", "/"),
            (r"^/[^/]+\.php$", "/", "/"),
            ("^.*", "/", "/"),
            ("^/?a", "/a", "/"),
        ] {
            let pattern = PathPattern::new(text.parse().unwrap());
            assert_eq!(pattern.prefixes.join(" "), expected, "{text}");
            assert_eq!(pattern.directories().next(), Some(directory), "{text}");
        }
    }

    #[test]
    fn what_pcre_reads_differently_is_refused() {
        let bad = r"\.php$ ^/a|/b ^a ^/( ^/(?=a) ^/(a)\1 ^/(?P<uri>a) (?m)^/a (?R)^/a (?x)^/a ^/a++ ^/a{999} ^*/a ^/a\< ^/a\z
            ^/\pL ^/[a&&b] ^/[[a]b] ^/[[:alpha:]] ^/[--9] ^/\v ^/\u{61} ^/é";
        for text in bad.split_whitespace().chain(["", "^/a b", "^/a\n"]) {
            assert!(text.parse::<RoutePattern>().is_err(), "{text}");
        }
        for text in [
            r"^/\d{2,4}/[\w.-]+?\b",
            r#"^/a"b;\{#\\$"#,
            r"^/\xc3\xa9(?i:x)",
        ] {
            assert!(text.parse::<RoutePattern>().is_ok(), "{text}");
        }
    }
}
