//! The placeholders for datasources in an exported dashboard.

use std::collections::BTreeSet;

use serde_json::Value;

/// The dashboard with this datasource for its Prometheus inputs. Grafana fills them in on import, but not in a provisioned file.
pub(super) fn with_datasource(text: &str, uid: &str) -> String {
    let inputs = inputs(&serde_json::from_str(text).unwrap_or_default());
    let fill = |text: String, input: &String| text.replace(input, uid);
    inputs.iter().fold(text.to_owned(), fill)
}

/// The inputs that stand for a Prometheus, as `${NAME}`, unless a variable of that name lets users choose.
pub(super) fn inputs(json: &Value) -> BTreeSet<String> {
    let inputs = json["__inputs"].as_array().into_iter().flatten();
    let inputs = inputs
        .filter(|input| input["type"] == "datasource" && input["pluginId"] == "prometheus")
        .filter_map(|input| input["name"].as_str())
        .map(|name| format!("${{{name}}}"));
    &BTreeSet::from_iter(inputs) - &variables(json)
}

/// The dashboard's own datasource variables, in both notations: `${name}` and `$name`.
pub(super) fn variables(json: &Value) -> BTreeSet<String> {
    let list = json.pointer("/templating/list").and_then(Value::as_array);
    list.into_iter()
        .flatten()
        .filter(|variable| variable.get("type").and_then(Value::as_str) == Some("datasource"))
        .filter_map(|variable| variable.get("name").and_then(Value::as_str))
        .flat_map(|name| [format!("${{{name}}}"), format!("${name}")])
        .collect()
}
