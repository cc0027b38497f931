//! Names the settings of an object that differ.
//!
//! Input: two versions of an object. Output: their differences, each as `spec.replicas is 2 instead of 3`. Texts may contain
//! secrets, so only numbers, switches and images are shown.

use std::collections::BTreeSet;

use serde_json::Value;

/// What Kubernetes counts and remembers itself.
const SERVER_MANAGED_FIELDS: &[&str] = &[
    "metadata.annotations.kubectl.kubernetes.io/last-applied-configuration",
    "metadata.creationTimestamp",
    "metadata.generation",
    "metadata.managedFields",
    "metadata.resourceVersion",
    "metadata.uid",
    "status",
];

/// How an object differs from the one that it would be.
pub(super) fn differences(before: &Value, after: &Value) -> Vec<String> {
    let mut found = Vec::new();
    compare("", Some(before), Some(after), &mut found);
    found
}

fn compare(path: &str, before: Option<&Value>, after: Option<&Value>, found: &mut Vec<String>) {
    if before == after || SERVER_MANAGED_FIELDS.contains(&path) {
        return;
    }
    match (before, after) {
        (Some(Value::Object(before)), Some(Value::Object(after))) => {
            let keys: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
            for key in keys {
                compare(
                    &join_path(path, key),
                    before.get(key),
                    after.get(key),
                    found,
                );
            }
        }
        (Some(Value::Array(before)), Some(Value::Array(after)))
            if before.iter().chain(after).all(|item| name(item).is_some()) =>
        {
            let names: BTreeSet<&str> = before.iter().chain(after).filter_map(name).collect();
            for key in names {
                let [before, after] =
                    [before, after].map(|all| all.iter().find(|item| name(item) == Some(key)));
                compare(&join_path(path, key), before, after, found);
            }
        }
        (None, _) => found.push(format!("{path} is missing")),
        (_, None) => found.push(format!("{path} is not described")),
        (Some(before), Some(after)) => {
            found.push(match (display(path, before), display(path, after)) {
                (Some(before), Some(after)) => format!("{path} is {before} instead of {after}"),
                _ => format!("{path} differs"),
            })
        }
    }
}

/// What somebody has added to an object, and `kubectl apply` leaves there: entries of lists, and files of a ConfigMap. Other
/// settings that are not described may be defaults of Kubernetes.
pub(super) fn added_fields(described: &Value, known: &Value) -> Vec<String> {
    let mut found = Vec::new();
    collect_added("", described, known, &mut found);
    found
}

fn collect_added(path: &str, described: &Value, live: &Value, found: &mut Vec<String>) {
    match (described, live) {
        (Value::Object(described), Value::Object(live)) => {
            for (key, live) in live {
                let child_path = join_path(path, key);
                match described.get(key) {
                    Some(described) => collect_added(&child_path, described, live, found),
                    None if path == "data" => found.push(child_path),
                    None => {}
                }
            }
        }
        (Value::Array(described), Value::Array(live))
            if described.iter().all(|item| name(item).is_some()) =>
        {
            for live in live {
                let child_path =
                    name(live).map_or_else(|| path.to_owned(), |name| join_path(path, name));
                match described.iter().find(|item| name(item) == name(live)) {
                    Some(described) => collect_added(&child_path, described, live, found),
                    None => found.push(child_path),
                }
            }
        }
        _ => {}
    }
}

/// What tells the entries of a list apart, such as containers, variables and mounts. Other lists change as a whole.
fn name(item: &Value) -> Option<&str> {
    let keys = ["mountPath", "name", "topologyKey"];
    keys.iter().find_map(|key| item[*key].as_str())
}

fn join_path(path: &str, key: &str) -> String {
    match path {
        "" => key.to_owned(),
        _ => format!("{path}.{key}"),
    }
}

fn display(path: &str, value: &Value) -> Option<String> {
    let is_image = path.starts_with("spec.") && path.ends_with(".image");
    match value {
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::String(image) if is_image => Some(image.clone()),
        Value::Null | Value::String(_) | Value::Array(_) | Value::Object(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(replicas: u8, image: &str, variables: Value) -> Value {
        let container = json!({"name": "a", "image": image, "env": variables});
        json!({
            "metadata": {"generation": replicas, "resourceVersion": image, "name": "a"},
            "spec": {"replicas": replicas, "containers": [container], "args": ["one"]},
        })
    }

    #[test]
    fn numbers_and_images_are_shown_and_texts_are_not() {
        let password = |value: &str| json!([{"name": "PASSWORD", "value": value}]);
        let before = object(2, "store:7.1", password("hunter2"));
        assert!(differences(&before, &before).is_empty());
        let after = object(3, "store:7.2", password("*** (after)"));
        assert_eq!(
            differences(&before, &after),
            [
                "spec.containers.a.env.PASSWORD.value differs",
                "spec.containers.a.image is store:7.1 instead of store:7.2",
                "spec.replicas is 2 instead of 3",
            ]
        );
        let none = object(2, "store:7.1", json!([]));
        let variable = "spec.containers.a.env.PASSWORD";
        assert_eq!(
            differences(&before, &none),
            [format!("{variable} is not described")]
        );
        assert_eq!(
            differences(&none, &before),
            [format!("{variable} is missing")]
        );
    }

    #[test]
    fn added_fields_are_told_from_defaults() {
        let described = object(2, "store:7", json!([{"name": "A", "value": "1"}]));
        let mut known = described.clone();
        known["spec"]["containers"][0]["terminationMessagePath"] = json!("/dev/termination-log");
        known["spec"]["args"] = json!(["one", "two"]);
        assert!(added_fields(&described, &known).is_empty());
        known["spec"]["containers"][0]["env"] = json!([{"name": "B"}, {"name": "A"}]);
        let container = json!({"name": "side"});
        known["spec"]["containers"]
            .as_array_mut()
            .unwrap()
            .push(container);
        let expected = ["spec.containers.a.env.B", "spec.containers.side"];
        assert_eq!(added_fields(&described, &known), expected);
        let file = |name: &str| json!({"data": {"a.conf": "", name: ""}});
        assert_eq!(
            added_fields(&file("a.conf"), &file("b.conf")),
            ["data.b.conf"]
        );
    }
}
