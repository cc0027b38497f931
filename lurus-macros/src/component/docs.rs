//! Doc comments as data, for the manual.
//!
//! In: the attributes of a struct or a field. Out: the paragraphs of its doc comment.

use syn::{Attribute, Expr, ExprLit, Lit, Meta};

/// The paragraphs of a doc comment, each on one line: a reader breaks lines where its page ends, not where the
/// source did. Lists keep one line per entry, and fenced code stays as it is.
pub(crate) fn paragraphs(attributes: &[Attribute]) -> Vec<String> {
    let mut paragraphs = Vec::new();
    let mut paragraph = String::new();
    let mut fenced = false;
    let texts: Vec<String> = attributes.iter().filter_map(doc_text).collect();
    for line in texts.join("\n").lines() {
        let line = line.trim_prefix(' ').trim_end();
        let fence = line.trim_start().starts_with("```");
        if line.is_empty() && !fenced {
            if !paragraph.is_empty() {
                paragraphs.push(std::mem::take(&mut paragraph));
            }
            continue;
        }
        if !paragraph.is_empty() {
            let entry = line.starts_with("- ") || line.starts_with("* ");
            paragraph.push(if fenced || fence || entry { '\n' } else { ' ' });
        }
        paragraph.push_str(line);
        fenced ^= fence;
    }
    if !paragraph.is_empty() {
        paragraphs.push(paragraph);
    }
    paragraphs
}

/// The text of one `#[doc = "…"]`, which is what `/// …` becomes.
fn doc_text(attribute: &Attribute) -> Option<String> {
    let Meta::NameValue(pair) = &attribute.meta else {
        return None;
    };
    let Expr::Lit(ExprLit {
        lit: Lit::Str(text),
        ..
    }) = &pair.value
    else {
        return None;
    };
    pair.path.is_ident("doc").then(|| text.value())
}

#[cfg(test)]
mod tests;
