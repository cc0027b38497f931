//! The fields of a team's dashboard, for `settings.txt`.

use serde_json::Value;

use super::CustomDashboard;
use crate::model::leaves::{Leaves, Nested};

/// The fields that identify a panel, a query, a variable and an override.
const KEYS: [&str; 4] = ["title", "refId", "name", "id"];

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
            add(leaves, &json);
        }
    }
}

fn add(leaves: &mut Leaves, json: &Value) {
    match json {
        Value::Object(fields) => {
            for (field, value) in fields {
                leaves.within(field, &|leaves| add(leaves, value));
            }
        }
        Value::Array(items) if items.iter().all(Value::is_object) => {
            for (index, item) in items.iter().enumerate() {
                let mut keys = KEYS.iter().filter_map(|key| item.get(*key)).map(printed);
                let key = keys.find(|key| !key.is_empty());
                let key = key.unwrap_or_else(|| (index + 1).to_string());
                leaves.within("", &|leaves| {
                    leaves.key(&key);
                    add(leaves, item);
                });
            }
        }
        Value::Array(_) | Value::String(_) | Value::Number(_) | Value::Bool(_) | Value::Null => {
            leaves.value("", &printed(json));
        }
    }
}

fn printed(json: &Value) -> String {
    json.as_str()
        .map_or_else(|| json.to_string(), str::to_owned)
}
