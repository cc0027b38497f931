//! The fields of a team's dashboard, for `settings.txt`.

use serde_json::Value;

use super::CustomDashboard;
use crate::model::leaves::{Leaves, Nested};

/// The fields that identify a panel, a query, a variable and an override.
const IDENTITY_KEYS: [&str; 4] = ["title", "refId", "name", "id"];

impl Nested for CustomDashboard {
    fn file_bytes(&self) -> Option<usize> {
        Some(self.text.len())
    }

    fn leaves(&self, leaves: &mut Leaves) {
        let Self { name, text } = self;
        leaves.key(name);
        // The file is copied as it is, so its layout counts too.
        leaves.digest("", text);
        if let Ok(json) = serde_json::from_str(text) {
            collect_leaves(leaves, &json);
        }
    }
}

fn collect_leaves(leaves: &mut Leaves, json: &Value) {
    match json {
        Value::Object(fields) => {
            for (field, value) in fields {
                leaves.add_nested(field, &|leaves| collect_leaves(leaves, value));
            }
        }
        Value::Array(items) if items.iter().all(Value::is_object) => {
            for (index, item) in items.iter().enumerate() {
                let mut keys = IDENTITY_KEYS
                    .iter()
                    .filter_map(|key| item.get(*key))
                    .map(format_value);
                let key = keys.find(|key| !key.is_empty());
                let key = key.unwrap_or_else(|| (index + 1).to_string());
                leaves.add_nested("", &|leaves| {
                    leaves.key(&key);
                    collect_leaves(leaves, item);
                });
            }
        }
        Value::Array(_) | Value::String(_) | Value::Number(_) | Value::Bool(_) | Value::Null => {
            leaves.value("", &format_value(json));
        }
    }
}

fn format_value(json: &Value) -> String {
    json.as_str()
        .map_or_else(|| json.to_string(), str::to_owned)
}
