//! Documents that are printed once and filled often.
//!
//! In: a tree in which some strings are open. Out: its text, once for each set of values. Such texts differ only where the open
//! strings are, so the rest of the tree is printed only once.

use std::cell::RefCell;
use std::ops::Range;

use super::Node;
use super::print::{self, Format};

/// A printed tree, and the places of its open strings. Each of them has a `T`, from which its text is made later.
#[derive(Debug)]
pub struct Template<T> {
    text: String,
    placeholders: Vec<Placeholder<T>>,
    format: Format,
}

#[derive(Debug)]
struct Placeholder<T> {
    span: Range<usize>,
    column: usize,
    node: fn(String) -> Node,
    value: T,
}

impl<T> Template<T> {
    /// A part of a YAML document, in lines of its own that begin at this column. `open` decides which strings are open; keys
    /// never are.
    ///
    /// # Panics
    /// A map has a key twice.
    pub fn yaml(tree: &Node, column: usize, open: impl Fn(&str) -> Option<T>) -> Self {
        Self::new(Format::Yaml, tree, column, &open)
    }

    /// A JSON document, which ends with a line break. `open` decides which strings are open; keys never are.
    ///
    /// # Panics
    /// A map has a key twice.
    pub fn json(tree: &Node, open: impl Fn(&str) -> Option<T>) -> Self {
        let mut form = Self::new(Format::Json, tree, 0, &open);
        form.text.push('\n');
        form
    }

    fn new(format: Format, tree: &Node, column: usize, open: &dyn Fn(&str) -> Option<T>) -> Self {
        let (mut text, found) = (String::new(), RefCell::new(Vec::new()));
        print::append_tree(&mut text, format, tree, column, &|node, span, column| {
            let (text, node): (_, fn(String) -> Node) = match node {
                Node::Str(text) => (text, Node::Str),
                Node::Block(text) => (text, Node::Block),
                Node::Null | Node::Bool(_) | Node::Int(_) | Node::Seq(_) | Node::Map(_) => return,
            };
            if let Some(value) = open(text) {
                found.borrow_mut().push(Placeholder {
                    span,
                    column,
                    node,
                    value,
                });
            }
        });
        let open = found.into_inner();
        Self {
            text,
            placeholders: open,
            format,
        }
    }

    /// Adds the text to `out`; `fill` gives the texts of the open strings.
    pub fn fill(&self, out: &mut String, fill: impl Fn(&T) -> String) {
        out.reserve(self.text.len());
        let mut done = 0;
        for open in &self.placeholders {
            out.push_str(&self.text[done..open.span.start]);
            print::append_string(
                out,
                self.format,
                &(open.node)(fill(&open.value)),
                open.column,
            );
            done = open.span.end;
        }
        out.push_str(&self.text[done..]);
    }
}

#[cfg(test)]
mod tests {
    use crate::{Node, Template, commented, map, seq};

    #[test]
    fn a_filled_form_is_the_text_of_the_filled_tree() {
        let tree = map([
            ("open", Node::str("?")),
            ("lines", Node::block("?")),
            ("list", seq([seq(["?", "closed"]), map([("?", "?")])])),
            ("closed", Node::str("yes")),
        ])
        .with(commented("last", "Why."), "?");
        let open = |text: &str| (text == "?").then_some(());
        for value in ["plain", "no", "a: \"b\"", "", "two\nlines\n"] {
            let filled =
                tree.map_strings(&|text| if text == "?" { value } else { text }.to_owned());
            let print = |form: Template<()>| {
                let mut out = "before\n".to_owned();
                form.fill(&mut out, |()| value.to_owned());
                out
            };
            for column in [0, 4] {
                let mut expected = "before\n".to_owned();
                filled.print(&mut expected, column);
                assert_eq!(print(Template::yaml(&tree, column, open)), expected);
            }
            let expected = format!("before\n{}", filled.to_json());
            assert_eq!(print(Template::json(&tree, open)), expected);
        }
    }
}
