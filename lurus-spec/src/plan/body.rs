//! The content of a generated file, before its holes are filled.
//!
//! In: texts and trees of components. Out: the same content with its holes filled. Rules and dashboards make up most of
//! the output and are read many times, so results for a whole tree are computed once.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use super::{Symbol, Text, tree_placeholders};
use crate::yaml::{Node, Template};

/// The content of a file, before its holes are filled.
#[derive(Clone, Debug)]
pub enum Body {
    /// Lines of a format with `#` comments. A first line is added that says where the file comes from.
    Lines(Text),
    /// Lines of a format whose comments begin with this: `;`, `%`, `//`.
    Commented(&'static str, Text),
    /// Text in a format without comments, so it has no header line.
    Plain(Text),
    /// Elements of XML, in which text is written by the component.
    Xml(Text),
    /// A file written by a person: it is copied unchanged.
    Verbatim(String),
    /// A YAML tree whose strings may carry tokens.
    Yaml(Arc<Tree>),
    /// A JSON tree whose strings may carry tokens.
    Json(Arc<Tree>),
}

/// A tree that is all of a file.
#[derive(Debug)]
pub struct Tree {
    node: Node,
    renderer: fn(&Node) -> Template<Text>,
    placeholders: OnceLock<BTreeSet<Symbol>>,
    render_cache: OnceLock<Template<Text>>,
}

impl Body {
    /// A YAML tree whose strings may carry tokens.
    pub fn yaml(node: Node) -> Self {
        Self::Yaml(Tree::new(node, |node| {
            Template::yaml(node, 0, Text::decode_if_templated)
        }))
    }

    /// A JSON tree whose strings may carry tokens.
    pub fn json(node: Node) -> Self {
        Self::Json(Tree::new(node, |node| {
            Template::json(node, Text::decode_if_templated)
        }))
    }

    /// Whether it has holes. A file without holes is the same for every member.
    pub(crate) fn has_placeholders(&self) -> bool {
        match self {
            Self::Lines(text) | Self::Commented(_, text) | Self::Plain(text) | Self::Xml(text) => {
                text.placeholders().next().is_some()
            }
            Self::Verbatim(_) => false,
            Self::Yaml(tree) | Self::Json(tree) => !tree.placeholders().is_empty(),
        }
    }

    /// The symbols in its holes.
    pub(crate) fn placeholders(&self) -> BTreeSet<Symbol> {
        match self {
            Self::Lines(text) | Self::Commented(_, text) | Self::Plain(text) | Self::Xml(text) => {
                text.placeholders().cloned().collect()
            }
            Self::Verbatim(_) => BTreeSet::new(),
            Self::Yaml(tree) | Self::Json(tree) => tree.placeholders().clone(),
        }
    }

    /// Adds the content to `out`, with its holes filled.
    pub(crate) fn fill(&self, out: &mut String, fill: &dyn Fn(&Symbol) -> String) {
        match self {
            Self::Lines(text) | Self::Commented(_, text) | Self::Plain(text) | Self::Xml(text) => {
                out.push_str(&text.resolve(fill));
            }
            Self::Verbatim(text) => out.push_str(text),
            Self::Yaml(tree) | Self::Json(tree) => {
                tree.prerendered_text().fill(out, |text| text.resolve(fill));
            }
        }
    }
}

impl Tree {
    fn new(node: Node, renderer: fn(&Node) -> Template<Text>) -> Arc<Self> {
        Arc::new(Self {
            node,
            renderer,
            placeholders: OnceLock::new(),
            render_cache: OnceLock::new(),
        })
    }

    /// The tree itself.
    pub fn node(&self) -> &Node {
        &self.node
    }

    fn placeholders(&self) -> &BTreeSet<Symbol> {
        self.placeholders
            .get_or_init(|| tree_placeholders(&self.node))
    }

    /// Its text except for the strings with holes: all members read the rest, which is printed once.
    fn prerendered_text(&self) -> &Template<Text> {
        self.render_cache
            .get_or_init(|| (self.renderer)(&self.node))
    }
}
