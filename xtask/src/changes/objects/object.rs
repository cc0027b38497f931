//! Compares the old and the new version of one Kubernetes object, and finds out what happens to its pods.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use lurus_spec::file_tree::Impact;
use lurus_spec::plan::Cost;
use serde_json::Value;

use super::super::effect::{Line, Severity, cost_line, join_ranges};
use super::{Change, Texts};

pub(super) struct Object<'a> {
    pub(super) kind: &'a str,
    pub(super) name: &'a str,
    pub(super) change: &'a Change,
}

impl Object<'_> {
    /// The lines for the pods that the object keeps running, and for steps that are needed before it can be applied; empty
    /// if applying it is enough.
    ///
    /// A job cannot be changed, only replaced: `replaces_job` says that the change removes one.
    pub(super) fn lines(&self, impact: &Impact, texts: &Texts, replaces_job: bool) -> Vec<Line> {
        let Change { before, after } = self.change;
        let (old, new) = (self.pods(before, impact), self.pods(after, impact));
        let without = |all: &[String], others: &[String]| -> Vec<String> {
            let left = all.iter().filter(|pod| !others.contains(pod));
            left.cloned().collect()
        };
        let added = without(&new, &old);
        let removed = without(&old, &new);
        let stay = without(&new, &added);
        let mut lines: Vec<Line> = self.immutable_field_steps(&stay).into_iter().collect();
        if !added.is_empty() {
            let pods = join_ranges(&added);
            lines.push(match replaces_job && self.kind == "Job" {
                true => {
                    let text = format!("{pods} ({}): runs again", self.reason(texts));
                    Line::new(Severity::Recreate, text)
                }
                false => Line::new(Severity::New, format!("{pods} ({self})")),
            });
        }
        if !removed.is_empty() {
            let text = format!("{} ({self})", join_ranges(&removed));
            lines.push(Line::new(Severity::Removed, text));
        }
        if !stay.is_empty() && before["spec"]["template"] != after["spec"]["template"] {
            let mut order = texts.orders();
            match (self.kind, stay.as_slice()) {
                ("StatefulSet", [_, .., last]) => {
                    order.insert(0, format!("from {last} down, each ready before the next"));
                }
                ("Deployment", [_, _, ..]) => order.insert(0, "one pod at a time".to_owned()),
                ("DaemonSet", [_, _, ..]) => order.insert(0, "host by host".to_owned()),
                _ => {}
            }
            let pods = join_ranges(&stay);
            let mut text = format!("{pods} ({})", self.reason(texts));
            if !order.is_empty() {
                text += &format!(": {}", order.join(", "));
            }
            lines.push(Line::new(Severity::Recreate, text));
            for (cost, names) in self.variable_costs(impact) {
                let names: Vec<&str> = names.into_iter().collect();
                lines.push(cost_line(&cost, &pods, &format!(" ({})", names.join(", "))));
            }
        }
        lines
    }

    /// Changed variables that cost more than new pods, by cost.
    fn variable_costs<'i>(&self, impact: &'i Impact) -> BTreeMap<Cost, BTreeSet<&'i str>> {
        let variable_value = |object: &Value, variable: &str| {
            let containers = &object["spec"]["template"]["spec"]["containers"];
            let all = containers[0]["env"].as_array()?;
            all.iter().find(|set| set["name"] == variable).cloned()
        };
        let mut costs: BTreeMap<Cost, BTreeSet<&str>> = BTreeMap::new();
        for (variable, cost) in &impact.keys {
            if variable_value(&self.change.before, variable)
                != variable_value(&self.change.after, variable)
            {
                costs.entry(cost.clone()).or_default().insert(variable);
            }
        }
        costs
    }

    /// The pods that an object keeps running, by number. If the object does not number its pods, the members of the file.
    fn pods(&self, object: &Value, impact: &Impact) -> Vec<String> {
        if object.is_null() {
            return Vec::new();
        }
        match self.kind {
            "StatefulSet" => {
                let first = object["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
                let count = object["spec"]["replicas"].as_u64().unwrap_or(1);
                let numbers = first..first.saturating_add(count);
                numbers.map(|n| format!("{}-{n}", self.name)).collect()
            }
            "Deployment" if object["spec"]["strategy"]["type"] == "RollingUpdate" => {
                let count = object["spec"]["replicas"].as_u64().unwrap_or(1);
                (1..=count).map(|n| format!("{}-{n}", self.name)).collect()
            }
            "Deployment" => vec![self.name.to_owned()],
            "DaemonSet" | "Job" => impact.workloads.iter().cloned().collect(),
            _ => Vec::new(),
        }
    }

    /// The steps that are needed before the object can be applied, if fields change that Kubernetes does not allow to
    /// change.
    fn immutable_field_steps(&self, pods: &[String]) -> Option<Line> {
        let fixed: &[&str] = match self.kind {
            "DaemonSet" | "Deployment" => &["selector"],
            "PersistentVolume" => &["local", "nodeAffinity"],
            "Service" => &["clusterIP"],
            "StatefulSet" => &[
                "podManagementPolicy",
                "selector",
                "serviceName",
                "volumeClaimTemplates",
            ],
            _ => &[],
        };
        let Change { before, after } = self.change;
        if before.is_null() {
            return None;
        }
        let mut fields = fixed.to_vec();
        fields.retain(|field| before["spec"][field] != after["spec"][field]);
        if fields.is_empty() {
            return None;
        }
        let delete = delete_command(&[self]);
        let severity = match self.kind {
            "PersistentVolume" => Severity::Danger,
            _ => Severity::Procedure,
        };
        let how = match self.kind {
            "PersistentVolume" => {
                "it is refused: the data of the volume stays where it is".to_owned()
            }
            "Service" => {
                format!("it is refused until `{delete}`, after which its name does not resolve")
            }
            // Pods that the new selector does not match have no owner, but block the names that the new pods need.
            _ if fields.contains(&"selector") => {
                format!("it is refused until `{delete}`, which stops its pods")
            }
            _ => format!(
                "it is refused until `{delete} --cascade=orphan`, after which its pods keep running; existing claims do not change"
            ),
        };
        let what = match pods {
            [] => self.to_string(),
            pods => format!("{} ({self})", join_ranges(pods)),
        };
        let text = format!("{what}, {}: {how}", fields.join(", "));
        Some(Line::new(severity, text))
    }

    /// The namespace of the object: the new one, or the old one if the object is deleted.
    pub(super) fn namespace(&self) -> Option<&str> {
        let Change { before, after } = self.change;
        let mut known = [after, before].into_iter();
        known.find_map(|object| object["metadata"]["namespace"].as_str())
    }

    fn reason(&self, texts: &Texts) -> String {
        let mut named: Vec<String> = texts.labels.iter().cloned().collect();
        named.push(self.to_string());
        named.join(", ")
    }
}

impl fmt::Display for Object<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.name)
    }
}

/// The command that deletes objects of one namespace.
pub(super) fn delete_command(objects: &[&Object<'_>]) -> String {
    let namespace = objects.first().and_then(|first| first.namespace());
    let namespace = namespace.map_or_default(|namespace| format!(" -n {namespace}"));
    let names = objects.iter();
    let names =
        names.map(|object| format!(" {}/{}", object.kind.to_ascii_lowercase(), object.name));
    format!("kubectl{namespace} delete{}", names.collect::<String>())
}
