//! The single values of which an option consists, each under a path such as `serves[example.com].route[/].timeout`.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::Deref;

use hmac_sha256::Hash;

use super::Setting;
use crate::report::Origin;

/// A value with several fields, or one that `Display` does not print completely.
pub trait Nested {
    /// Adds every field. Destructure `self` without `..`, so that rustc reports a field that is added later.
    fn leaves(&self, leaves: &mut Leaves);

    /// The size of the file that the value holds, if it holds one. Its leaves may need a parser, so limits ask for this instead.
    fn file_bytes(&self) -> Option<usize> {
        None
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Leaf {
    pub(crate) path: String,
    pub(crate) value: String,
    /// Whether it is an item of a list, which does not replace another item.
    pub(crate) is_item: bool,
    /// `None` if it has no place other than that of its option.
    pub(crate) origin: Option<Origin>,
}

/// `settings.txt` has only paths and values.
impl PartialEq for Leaf {
    fn eq(&self, other: &Self) -> bool {
        self.path == other.path && self.value == other.value
    }
}

impl Leaf {
    pub(crate) fn new(path: String, value: String) -> Self {
        Self {
            path,
            value,
            is_item: false,
            origin: None,
        }
    }
}

/// Collects leaves. An empty field name stands for the current path itself.
#[derive(Debug, Default)]
pub struct Leaves {
    path: String,
    origin: Option<Origin>,
    /// How often each key was used.
    key_counts: BTreeMap<String, usize>,
    all: Vec<Leaf>,
    /// The number of leaves, if they are only counted.
    count: Option<usize>,
}

impl Leaves {
    pub(crate) fn collect(option: &str, add: &dyn Fn(&mut Self)) -> Vec<Leaf> {
        let mut leaves = Self::default();
        leaves.add_nested(option, add);
        leaves.all
    }

    pub(crate) fn count(value: &dyn Nested) -> usize {
        let mut leaves = Self {
            count: Some(0),
            ..Self::default()
        };
        value.leaves(&mut leaves);
        leaves.count.unwrap_or_default()
    }

    /// Adds leaves below a field. The keys and places that `add` sets end with it.
    pub(crate) fn add_nested(&mut self, field: &str, add: &dyn Fn(&mut Self)) {
        if self.count.is_some() {
            return add(self);
        }
        let (length, origin) = (self.path.len(), self.origin.clone());
        self.path = self.path_of(field);
        add(self);
        self.path.truncate(length);
        self.origin = origin;
    }

    /// Puts the following leaves under the key of a list entry. A repeated key gets a number.
    pub(crate) fn key(&mut self, key: &dyn Display) {
        if self.count.is_some() {
            return;
        }
        let key = percent_encode(&key.to_string());
        let first = format!("{}[{key}]", self.path);
        let mut number = self.key_counts.get(&first).copied().unwrap_or(1);
        let mut path = first.clone();
        while self.key_counts.contains_key(&path) {
            number += 1;
            path = format!("{}[{key} #{number}]", self.path);
        }
        self.key_counts.insert(path.clone(), 1);
        self.key_counts.insert(first, number);
        self.path = path;
    }

    /// Like [`Self::key`], for an entry that may have nothing but its name.
    pub(crate) fn name(&mut self, name: &dyn Display) {
        self.item("", name);
        self.key(name);
    }

    /// Sets the place of the following leaves.
    pub(crate) fn set_origin(&mut self, origin: &Origin) {
        self.origin = Some(origin.clone());
    }

    pub(crate) fn value(&mut self, field: &str, value: &dyn Display) {
        self.push(field, value, false, None);
    }

    pub(crate) fn value_at(&mut self, field: &str, value: &dyn Display, origin: &Origin) {
        self.push(field, value, false, Some(origin));
    }

    pub(crate) fn item(&mut self, field: &str, value: &dyn Display) {
        self.push(field, value, true, None);
    }

    /// Adds one entry of a map.
    pub(crate) fn entry(
        &mut self,
        field: &str,
        key: &dyn Display,
        value: &dyn Display,
        origin: &Origin,
    ) {
        self.add_nested(field, &|leaves| {
            leaves.key(key);
            leaves.value_at("", value, origin);
        });
    }

    pub(crate) fn flag(&mut self, field: &str, is_set: bool) {
        if is_set {
            self.value(field, &true);
        }
    }

    pub(crate) fn optional<T: Display>(&mut self, field: &str, value: &Option<T>) {
        if let Some(value) = value {
            self.value(field, value);
        }
    }

    pub(crate) fn setting<T: Display>(&mut self, field: &str, set: &Option<Setting<T>>) {
        if let Some(Setting { value, origin }) = set {
            self.value_at(field, value, origin);
        }
    }

    pub(crate) fn settings<T: Display>(&mut self, field: &str, all: &[Setting<T>]) {
        for Setting { value, origin } in all {
            self.push(field, value, true, Some(origin));
        }
    }

    /// Adds the digest of a text that reviewers read in a generated file.
    pub(crate) fn digest(&mut self, field: &str, text: &str) {
        self.value(field, &format!("sha256:{}", short_digest(text)));
    }

    /// Adds a command, with quotes where its words could not be told apart otherwise.
    pub(crate) fn command(&mut self, field: &str, words: &[String]) {
        let is_special = |c: char| c.is_whitespace() || c == '\'';
        let quoted = words
            .iter()
            .map(|word| match word.is_empty() || word.contains(is_special) {
                true => format!("'{}'", word.replace('\'', r"'\''")),
                false => word.clone(),
            });
        self.value(field, &Vec::from_iter(quoted).join(" "));
    }

    fn push(&mut self, field: &str, value: &dyn Display, is_item: bool, origin: Option<&Origin>) {
        if let Some(count) = &mut self.count {
            *count += 1;
            return;
        }
        let leaf = Leaf {
            path: self.path_of(field),
            value: value.to_string(),
            is_item,
            origin: origin.or(self.origin.as_ref()).cloned(),
        };
        self.all.push(leaf);
    }

    fn path_of(&self, field: &str) -> String {
        match self.path.is_empty() || field.is_empty() {
            true => format!("{}{field}", self.path),
            false => format!("{}.{}", self.path, percent_encode(field)),
        }
    }
}

/// Percent-encodes what would end a key, a path or a line. Not with `percent-encoding`, which also encodes every letter beyond
/// ASCII: reviewers read these paths.
fn percent_encode(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        match c.is_control() || matches!(c, '[' | ']' | '"') {
            true => escaped.push_str(&format!("%{:02X}", u32::from(c))),
            false => escaped.push(c),
        }
    }
    escaped
}

/// The first 16 digits of the SHA-256.
pub(crate) fn short_digest(text: &str) -> String {
    let first = Hash::hash(text.as_bytes()).into_iter().take(8);
    let number = first.fold(0, |number: u64, byte| (number << 8) | u64::from(byte));
    format!("{number:016x}")
}

/// What the text of a setting does not say about it.
#[derive(Clone, Copy)]
pub struct Shape<'v> {
    pub(crate) is_item: bool,
    pub(crate) nested: Option<&'v dyn Nested>,
}

/// Lets the derive ask for the [`Shape`] of any type: one that is not [`Nested`] falls back to [`Flat`], through `Deref`.
pub struct ShapeOf<'v, T>(pub &'v T);

/// See [`ShapeOf`].
pub struct Flat;

impl<'v, T: Nested> ShapeOf<'v, T> {
    /// The shape of a value with leaves.
    pub fn setting_shape(&self, is_item: bool) -> Shape<'v> {
        Shape {
            is_item,
            nested: Some(self.0),
        }
    }
}

impl<T> Deref for ShapeOf<'_, T> {
    type Target = Flat;

    fn deref(&self) -> &Flat {
        &Flat
    }
}

impl Flat {
    /// The shape of a value that is its text.
    pub fn setting_shape<'v>(&self, is_item: bool) -> Shape<'v> {
        Shape {
            is_item,
            nested: None,
        }
    }
}
