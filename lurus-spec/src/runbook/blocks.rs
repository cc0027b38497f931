//! Small parts of pages. Text from a description is escaped here.

use std::fmt::Display;

use crate::markdown::{Block, Markdown};
use crate::runbook::phrases::Phrases;

/// Names in a sentence or a cell.
pub(super) fn name_list<T: Display>(phrases: &Phrases, names: &[T]) -> Markdown {
    Markdown::joined(names.iter().map(Markdown::text), phrases.comma)
}

/// A list item with names after its title. Each name has a line of the source, without a comma that the last one would lack.
pub(super) fn item_with_names<T: Display>(title: &str, names: &[T]) -> Markdown {
    let title = [Markdown::raw(title.trim_end())].into_iter();
    Markdown::joined(title.chain(names.iter().map(Markdown::code)), "\n  ")
}

pub(super) fn table_header<const N: usize>(texts: [&str; N]) -> Vec<Markdown> {
    texts.iter().map(Markdown::text).collect()
}

pub(super) fn heading(level: usize, text: &str) -> Block {
    Block::Heading(level, Markdown::text(text))
}

/// A heading that links lead to.
pub(super) fn anchored_heading(place: &str, text: &str) -> Block {
    let title = [Markdown::anchor(place), Markdown::text(text)];
    Block::Heading(2, Markdown::joined(title, ""))
}

pub(super) fn sentence(text: impl Display) -> Block {
    Block::Paragraph(Markdown::raw(text))
}
