//! The leaves of a recorded setting. Most settings have one, which is read from their own line. The others are followed by an
//! indented line for each leaf.

use std::fmt;

use super::RecordedValue;
use crate::model::leaves::{Leaf, Leaves};
use crate::product::common::secrets::redaction::without_secrets;
use crate::yaml::Node;

/// The options whose text is a key and a value, with what stands between the two.
const KEYED_OPTIONS: &[(&str, &str)] = &[
    ("balances", " at "),
    ("env", "="),
    ("fill", "="),
    ("fixed_port", " "),
    ("key", ": "),
    ("logical_slot", " of "),
    ("monitors", " from "),
    ("parameter", " = "),
    ("place", " on "),
    ("pool", ": "),
    ("port", " "),
    ("redirect", " to "),
    ("redis", " at "),
    ("secret", "="),
    ("volume", " at "),
    ("writes_up_to", ", "),
];

impl RecordedValue {
    /// Keeps these leaves, unless the setting's own line says the same.
    pub(super) fn set_leaves(&mut self, option: &str, add: &dyn Fn(&mut Leaves)) {
        let mut leaves = Leaves::collect(option, add);
        if leaves != self.read_line(option) {
            leaves.iter_mut().for_each(hide_secrets);
            self.leaves = leaves;
        }
    }

    pub(super) fn all_leaves(&self, option: &str) -> Vec<Leaf> {
        match self.leaves.is_empty() {
            true => self.line_leaves(option),
            false => self.leaves.clone(),
        }
    }

    /// What the setting's own line shows.
    pub(super) fn line_leaves(&self, option: &str) -> Vec<Leaf> {
        let mut leaves = self.read_line(option);
        leaves.iter_mut().for_each(hide_secrets);
        leaves
    }

    fn read_line(&self, option: &str) -> Vec<Leaf> {
        let entry = match KEYED_OPTIONS.iter().find(|(keyed, _)| *keyed == option) {
            Some((_, between)) => self.value.split_once(*between),
            None if option == "address" => self
                .value
                .split_once(" on ")
                .map(|(ip, network)| (network, ip)),
            None => None,
        };
        Leaves::collect(option, &|leaves| match entry {
            Some((key, value)) => {
                leaves.key(&key);
                leaves.value("", &value);
            }
            None if self.is_item => leaves.item("", &self.value),
            None => leaves.value("", &self.value),
        })
    }
}

fn hide_secrets(leaf: &mut Leaf) {
    // Only in these does a name say what the value is; `volume[secret]` is a path.
    let assignments = ["env[", "fill[", "parameter[", "header["];
    let variable = assignments
        .iter()
        .find_map(|list| Some(leaf.path.split_once(*list)?.1));
    let field = leaf
        .path
        .strip_prefix("dashboard[")
        .and_then(|path| Some(path.rsplit_once('.')?.1));
    leaf.value = without_secrets(variable.or(field), &leaf.value);
}

pub(super) fn write_leaves(
    f: &mut fmt::Formatter<'_>,
    start: &str,
    leaves: &[Leaf],
) -> fmt::Result {
    for Leaf { path, value, .. } in leaves {
        write!(f, "{start}{path} = {}", Node::str(value.as_str()).to_json())?;
    }
    Ok(())
}

/// Reads a line that was written with this start. A path has no quotes.
pub(super) fn parse_leaf(start: &str, line: &str) -> Option<Leaf> {
    let line = line.strip_prefix(start)?;
    let (path, value) = line.split_at(line.find('"')?);
    let value = serde_json::from_str(value).ok()?;
    Some(Leaf::new(path.strip_suffix(" = ")?.to_owned(), value))
}
