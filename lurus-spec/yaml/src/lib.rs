//! YAML and JSON from one tree: [`Node`]s in, text out, the same bytes for the same tree.
//!
//! A string is plain only where every reader of YAML 1.1 and of YAML 1.2 sees the same string, and double-quoted everywhere else.
//! So `yes`, `22:22`, `1_000`, `2026-11-22` and `<<` stay strings in Go, C and Python alike.
//! This package must not know what it prints: no key of any product or place is named here.
//!
//! It is a package of its own so that it can always be optimised: every command reads and prints thousands of files, and the
//! rest of the compiler is built without optimisation, which takes a third of the time.

use std::borrow::Cow;

use lurus_literal::Port;

mod key;
mod print;
pub mod read;
mod template;
mod value;

pub use key::{Key, commented};
pub use template::Template;
pub use value::{value, values};

use print::Format;

/// A value of a YAML or JSON document.
///
/// There are no anchors, tags or floating-point numbers: what a generated file says is said in full, and a fraction is a string
/// whose reader parses it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Node {
    /// Nothing: `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A whole number.
    Int(i64),
    /// A string, plain or quoted as its characters need.
    Str(String),
    /// A string that reads best line by line, such as a whole file inside a document: a literal block where YAML can hold it exactly and
    /// visibly, else a quoted string.
    Block(String),
    /// A list.
    Seq(Vec<Node>),
    /// Keys and values in the author's order. A key that stands twice is a bug of the author, and printing it panics.
    Map(Vec<(Key, Node)>),
}

/// A YAML file: a comment line that says where the file comes from, then the tree.
///
/// ```
/// use lurus_yaml::{document, map, seq};
/// let node = map([("image", "redis:7.4".into()), ("ports", seq(["6379:6379"]))]);
/// assert_eq!(
///     document("generated", &node),
///     "# generated\nimage: \"redis:7.4\"\nports:\n  - \"6379:6379\"\n"
/// );
/// ```
pub fn document(header: &str, node: &Node) -> String {
    documents(header, [node])
}

/// A YAML file of several documents, separated by `---`.
pub fn documents<'a>(header: &str, nodes: impl IntoIterator<Item = &'a Node>) -> String {
    let mut text = String::new();
    for line in header.lines() {
        text += format!("# {line}").trim_end();
        text.push('\n');
    }
    for (index, node) in nodes.into_iter().enumerate() {
        if index > 0 {
            text += "---\n";
        }
        node.print(&mut text, 0);
    }
    text
}

/// Adds a key to a YAML document, in a line of its own that begins at this column. Its value has to follow, further to the right.
pub fn key(out: &mut String, key: &str, column: usize) {
    print::append_key(out, key, column);
}

/// A [`Node::Map`] with these entries, in this order.
pub fn map<K: Into<Key>, V: Into<Node>>(entries: impl IntoIterator<Item = (K, V)>) -> Node {
    let entries = entries.into_iter();
    let entries = entries.map(|(key, value)| (key.into(), value.into()));
    Node::Map(entries.collect())
}

/// A [`Node::Seq`] of these items.
pub fn seq<V: Into<Node>>(items: impl IntoIterator<Item = V>) -> Node {
    Node::Seq(items.into_iter().map(Into::into).collect())
}

impl Node {
    /// A [`Node::Str`].
    pub fn str(text: impl Into<String>) -> Node {
        Node::Str(text.into())
    }

    /// A [`Node::Block`].
    pub fn block(text: impl Into<String>) -> Node {
        Node::Block(text.into())
    }

    /// A map without entries, to be filled by [`Node::with`].
    pub fn empty_map() -> Node {
        Node::Map(Vec::new())
    }

    /// The same map with one more entry at its end.
    ///
    /// # Panics
    /// The node is no [`Node::Map`]: a bug of the caller, which built the node itself.
    #[must_use]
    #[track_caller]
    pub fn with(mut self, key: impl Into<Key>, value: impl Into<Node>) -> Node {
        let Node::Map(entries) = &mut self else {
            panic!("an entry can be added to a map only, not to {self:?}");
        };
        entries.push((key.into(), value.into()));
        self
    }

    /// The same map, with one more entry at its end if there is a value.
    ///
    /// # Panics
    /// As [`Node::with`].
    #[must_use]
    #[track_caller]
    pub fn with_some(self, key: impl Into<Key>, value: Option<impl Into<Node>>) -> Node {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// The same map, with one more entry at its end unless the value is an empty list or an empty map.
    ///
    /// # Panics
    /// As [`Node::with`].
    #[must_use]
    #[track_caller]
    pub fn with_non_empty(self, key: impl Into<Key>, value: impl Into<Node>) -> Node {
        let value = value.into();
        if value.is_empty() {
            self
        } else {
            self.with(key, value)
        }
    }

    /// Whether it is a list without items or a map without entries.
    pub fn is_empty(&self) -> bool {
        match self {
            Node::Seq(items) => items.is_empty(),
            Node::Map(entries) => entries.is_empty(),
            Node::Null | Node::Bool(_) | Node::Int(_) | Node::Str(_) | Node::Block(_) => false,
        }
    }

    /// Whether any string that is a value (no key) is so.
    pub fn any_string(&self, predicate: &dyn Fn(&str) -> bool) -> bool {
        match self {
            Node::Null | Node::Bool(_) | Node::Int(_) => false,
            Node::Str(text) | Node::Block(text) => predicate(text),
            Node::Seq(items) => items.iter().any(|item| item.any_string(predicate)),
            Node::Map(entries) => entries.iter().any(|(_, value)| value.any_string(predicate)),
        }
    }

    /// The same tree with every string that is a value (keys stay) put through `change`.
    #[must_use]
    pub fn map_strings(&self, change: &dyn Fn(&str) -> String) -> Node {
        match self {
            Node::Null | Node::Bool(_) | Node::Int(_) => self.clone(),
            Node::Str(text) => Node::Str(change(text)),
            Node::Block(text) => Node::Block(change(text)),
            Node::Seq(items) => seq(items.iter().map(|item| item.map_strings(change))),
            Node::Map(entries) => {
                let entries = entries.iter();
                map(entries.map(|(key, value)| (key.clone(), value.map_strings(change))))
            }
        }
    }

    /// The same tree without the comments of its keys.
    #[must_use]
    pub fn without_comments(&self) -> Node {
        match self {
            Node::Null | Node::Bool(_) | Node::Int(_) | Node::Str(_) | Node::Block(_) => {
                self.clone()
            }
            Node::Seq(items) => seq(items.iter().map(Node::without_comments)),
            Node::Map(entries) => {
                let entries = entries.iter();
                map(entries.map(|(key, value)| (key.to_string(), value.without_comments())))
            }
        }
    }

    /// The value of a key, if the node is a map that has it.
    pub fn get(&self, key: &str) -> Option<&Node> {
        let Node::Map(entries) = self else {
            return None;
        };
        let entry = entries.iter().find(|(name, _)| name == key);
        entry.map(|(_, value)| value)
    }

    /// The tree as one YAML document, which ends with a line break.
    ///
    /// # Panics
    /// A map has a key twice.
    pub fn to_yaml(&self) -> String {
        let mut out = String::new();
        self.print(&mut out, 0);
        out
    }

    /// Adds the tree to a YAML document, in lines of its own that begin at this column.
    ///
    /// # Panics
    /// A map has a key twice.
    pub fn print(&self, out: &mut String, column: usize) {
        print::append_tree(out, Format::Yaml, self, column, &|_, _, _| {});
    }

    /// The tree as one JSON document, indented by two spaces, which ends with a line break.
    ///
    /// # Panics
    /// A map has a key twice.
    pub fn to_json(&self) -> String {
        let mut out = String::new();
        print::append_tree(&mut out, Format::Json, self, 0, &|_, _, _| {});
        out.push('\n');
        out
    }
}

impl From<&str> for Node {
    fn from(text: &str) -> Node {
        Node::Str(text.to_owned())
    }
}

impl From<String> for Node {
    fn from(text: String) -> Node {
        Node::Str(text)
    }
}

impl From<Cow<'_, str>> for Node {
    fn from(text: Cow<'_, str>) -> Node {
        Node::Str(text.into_owned())
    }
}

impl From<&String> for Node {
    fn from(text: &String) -> Node {
        Node::Str(text.clone())
    }
}

impl From<bool> for Node {
    fn from(value: bool) -> Node {
        Node::Bool(value)
    }
}

impl From<i64> for Node {
    fn from(value: i64) -> Node {
        Node::Int(value)
    }
}

impl From<i32> for Node {
    fn from(value: i32) -> Node {
        Node::Int(value.into())
    }
}

impl From<u32> for Node {
    fn from(value: u32) -> Node {
        Node::Int(value.into())
    }
}

impl From<u16> for Node {
    fn from(value: u16) -> Node {
        Node::Int(value.into())
    }
}

impl From<u8> for Node {
    fn from(value: u8) -> Node {
        Node::Int(value.into())
    }
}

impl From<Port> for Node {
    fn from(port: Port) -> Node {
        port.get().into()
    }
}

impl<V: Into<Node>> From<Vec<V>> for Node {
    fn from(items: Vec<V>) -> Node {
        seq(items)
    }
}

impl<V: Into<Node>, const N: usize> From<[V; N]> for Node {
    fn from(items: [V; N]) -> Node {
        seq(items)
    }
}

#[cfg(test)]
mod tests;
