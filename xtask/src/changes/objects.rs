//! Compares the Kubernetes objects of a changed file. Input: both versions of the file. Output: the objects that change, and
//! what applying them does to running pods.
//!
//! Manifests are compared object by object, because most objects of a group stay the same when one changes. Any change of a
//! group's files recreates its pods, so programs do not have to reload them. A component's instructions for a file are
//! therefore printed only if recreating the pods does not cover them, or happens in another order. This module must not
//! depend on any product.

mod object;

use std::collections::{BTreeMap, BTreeSet};

use crate::repo::sync::FileDiff;
use lurus_spec::file_tree::Impact;
use lurus_spec::plan::{Cost, Steps};
use lurus_spec::targets::k3s::parse_objects;
use serde_json::Value;

use super::effect::{Line, Severity, cost_line, join_ranges};
use super::key_costs::text_costs;
use object::Object;

/// The objects of a file that are added, removed or changed, by kind and name.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Objects {
    changed: BTreeMap<(String, String), Change>,
}

/// An object before and after the change; `null` if it does not exist.
#[derive(Debug, PartialEq, Eq)]
struct Change {
    before: Value,
    after: Value,
}

/// The texts that change in ConfigMaps.
#[derive(Default)]
struct Texts {
    /// `a.conf in ConfigMap a-config`
    labels: BTreeSet<String>,
    /// The costs of whole files that change, as their components define them.
    file_costs: BTreeSet<Cost>,
    /// The costs of single keys in these files, each key as `ttl in a.yml`.
    keys: BTreeMap<Cost, BTreeSet<String>>,
}

impl Objects {
    /// The objects that change in a file; `None` if it does not hold objects, or cannot be read.
    pub(super) fn of(diff: &FileDiff) -> Option<Self> {
        let path = diff.path.as_str();
        if !path.ends_with(".yaml") {
            return None;
        }
        let [before, after] = [&diff.before, &diff.after].map(|text| documents(text.as_deref()));
        // Documents that are identical in both versions are skipped, because reading them takes longer than everything else.
        let read = |one: &BTreeSet<&str>, other| {
            let documents: Vec<&str> = one.difference(other).copied().collect();
            parse_objects(&documents.join("\n---\n")).ok().flatten()
        };
        let (mut of_before, mut of_after) = (read(&before, &after)?, read(&after, &before)?);
        let keys: BTreeSet<_> = of_before.keys().chain(of_after.keys()).cloned().collect();
        let changes = keys.into_iter().map(|key| {
            let before = of_before.remove(&key).unwrap_or_default();
            let after = of_after.remove(&key).unwrap_or_default();
            // An object in another namespace is a new object, and the old one stays where it is.
            let is_moved = !before.is_null()
                && !after.is_null()
                && before["metadata"]["namespace"] != after["metadata"]["namespace"];
            let before = if is_moved { Value::Null } else { before };
            (key, Change { before, after })
        });
        // No change is left if only comments or quotes differ.
        let changed = changes
            .filter(|(_, change)| change.before != change.after)
            .collect();
        Some(Self { changed })
    }

    /// The objects of which Kubernetes has said how they are, and how they would be.
    pub(crate) fn between(versions: &[[Value; 2]]) -> Self {
        let changes = versions.iter().cloned().map(|[before, after]| {
            let text = |part: &Value| part.as_str().unwrap_or_default().to_owned();
            let key = (text(&after["kind"]), text(&after["metadata"]["name"]));
            (key, Change { before, after })
        });
        Self {
            changed: changes.collect(),
        }
    }

    /// The steps that need a person.
    pub(crate) fn manual_steps(&self, impact: &Impact) -> Vec<String> {
        let lines = self.lines(Some(impact)).into_iter();
        let lines = lines.filter(|line| line.is_manual);
        lines.map(|line| line.text).collect()
    }

    /// The changes that endanger data.
    pub(crate) fn dangers(&self, impact: &Impact) -> Vec<String> {
        let lines = self.lines(Some(impact)).into_iter();
        let lines = lines.filter(|line| line.severity == Severity::Danger);
        lines.map(|line| line.text).collect()
    }

    /// What a program can do about the changed texts, beyond giving members new pods.
    pub(crate) fn automatic_steps(&self, impact: &Impact) -> BTreeSet<Steps> {
        let Texts {
            file_costs, keys, ..
        } = self.texts(impact);
        let mut all = BTreeSet::new();
        for cost in file_costs.into_iter().chain(keys.into_keys()) {
            if let Cost::Steps(steps) = cost {
                all.insert(steps);
            }
        }
        all
    }

    /// The effect of applying the file on running pods. `impact` has the costs of the file; `None` for a deleted file.
    pub(super) fn lines(&self, impact: Option<&Impact>) -> Vec<Line> {
        let unknown = Impact::default();
        let impact = impact.unwrap_or(&unknown);
        let texts = self.texts(impact);
        let mut lines = texts.steps(impact);
        let (mut applied, mut removed) = (Vec::new(), Vec::new());
        let mut all = self.changed.iter();
        let replaces_job = all.any(|((kind, _), change)| kind == "Job" && change.after.is_null());
        for ((kind, name), change) in &self.changed {
            let object = Object { kind, name, change };
            if change.after.is_null() {
                removed.push(object);
                continue;
            }
            let of_object = object.lines(impact, &texts, replaces_job);
            if of_object.is_empty() {
                applied.push(object);
            }
            lines.extend(of_object);
        }
        // The lines for recreated pods already name these files.
        let rolls = lines.iter().any(|line| line.severity == Severity::Recreate);
        applied.retain(|object| !(rolls && object.kind == "ConfigMap" && !texts.labels.is_empty()));
        if !applied.is_empty() {
            let names: Vec<String> = applied.iter().map(Object::to_string).collect();
            let mut text = names.join(", ");
            if let Cost::Reload(how) = &impact.cost {
                text += &format!(": {how}");
            }
            lines.push(Line::new(Severity::Apply, text));
        }
        lines.extend(orphaned_objects(&removed));
        lines
    }

    /// The texts that change in ConfigMaps that existed before.
    fn texts(&self, impact: &Impact) -> Texts {
        let mut texts = Texts::default();
        let maps = self.changed.iter().filter(|((kind, _), change)| {
            kind == "ConfigMap" && !change.before.is_null() && !change.after.is_null()
        });
        for ((kind, name), change) in maps {
            let (before, after) = (&change.before["data"], &change.after["data"]);
            let keys = [before, after].into_iter().filter_map(Value::as_object);
            let keys: BTreeSet<&String> = keys.flat_map(serde_json::Map::keys).collect();
            for key in keys.into_iter().filter(|key| before[*key] != after[*key]) {
                let declared = impact.embedded_files.get(key);
                let text = declared.map_or(key, |declared| &declared.name);
                texts.labels.insert(format!("{text} in {kind} {name}"));
                // No component reads it any more.
                let Some(declared) = declared else { continue };
                let (before, after) = (before[key].as_str(), after[key].as_str());
                for (cost, keys) in text_costs(before, after, &declared.cost, &declared.keys) {
                    if keys.is_empty() {
                        texts.file_costs.insert(cost);
                    } else {
                        let keys = keys.iter().map(|key| format!("{key} in {}", declared.name));
                        texts.keys.entry(cost).or_default().extend(keys);
                    }
                }
            }
        }
        texts
    }
}

impl Texts {
    /// The steps that new pods do not cover.
    fn steps(&self, impact: &Impact) -> Vec<Line> {
        let members: Vec<&str> = impact.workloads.iter().map(String::as_str).collect();
        let whole = self.file_costs.iter();
        let whole = whole.filter(|cost| matches!(cost, Cost::DataDanger(_)));
        let keys = self.keys.iter().filter_map(|(cost, keys)| match cost {
            Cost::Nothing | Cost::Steps(_) | Cost::Procedure(_) | Cost::DataDanger(_) => {
                let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
                Some((cost, format!(" ({})", keys.join(", "))))
            }
            Cost::Reload(_) | Cost::Restart | Cost::Recreate => None,
        });
        whole
            .map(|cost| (cost, String::new()))
            .chain(keys)
            .map(|(cost, because)| cost_line(cost, &join_ranges(&members), &because))
            .collect()
    }

    /// The order that the component asks for, which Kubernetes does not follow.
    fn orders(&self) -> Vec<String> {
        let mut orders = Vec::new();
        for cost in &self.file_costs {
            let how = match cost {
                Cost::Procedure(how) => how,
                Cost::Steps(steps) => &steps.description,
                Cost::Nothing
                | Cost::Reload(_)
                | Cost::Restart
                | Cost::Recreate
                | Cost::DataDanger(_) => continue,
            };
            orders.push(format!("not as it asks: {how}"));
        }
        orders
    }
}

/// Objects that are no longer described. Applying the other objects does not delete them.
fn orphaned_objects(removed: &[Object<'_>]) -> Vec<Line> {
    let mut by_namespace: BTreeMap<Option<&str>, Vec<&Object<'_>>> = BTreeMap::new();
    // Kubernetes deletes a finished job automatically, because the job's definition says so.
    for object in removed.iter().filter(|object| object.kind != "Job") {
        by_namespace
            .entry(object.namespace())
            .or_default()
            .push(object);
    }
    let lines = by_namespace.into_values().map(|objects| {
        let names: Vec<String> = objects.iter().map(ToString::to_string).collect();
        let (names, delete) = (names.join(", "), object::delete_command(&objects));
        let text = format!("{names}: stays until you run `{delete}`");
        Line::new(Severity::Removed, text)
    });
    lines.collect()
}

/// The documents of a file; empty if the file does not exist.
fn documents(text: Option<&str>) -> BTreeSet<&str> {
    let documents = text.map(|text| text.trim_end().split("\n---\n"));
    documents.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests;
