//! Prints the report as one line of JSON, with nothing cut. `docs/review.md` has the fields, which only ever grow.

use anstream::adapter::strip_str;
use lurus_spec::record::Change;
use serde_json::{Value, json};

use super::sections::kind_and_name;
use super::{ClusterReport, Report};
use crate::changes::danger::Danger;
use crate::changes::distinct::Edit;
use crate::changes::story::Price;
use crate::repo::commit::Commit;

impl Report {
    pub(crate) fn json(&self, edits: &[Edit], commit: Option<&Commit>) -> String {
        let report = json!({
            "base": commit.map(|commit| &commit.revision),
            "clusters": Vec::from_iter(self.clusters.iter().map(cluster)),
            "dangers": Vec::from_iter(self.dangers.iter().map(danger)),
            "other_consents": self.other_consents,
            "sealed_secrets": self.sealed,
            "kubernetes_secrets": Vec::from_iter(self.clusters.iter().flat_map(|one| &one.new_secrets)),
            "configuration": edits,
            "steps": Vec::from_iter(self.prices.iter().flat_map(steps)),
            "order": strip_str(&self.orders).to_string(),
        });
        format!("{report}\n")
    }
}

fn cluster(cluster: &ClusterReport) -> Value {
    let guarantees = cluster.guarantees.iter().map(|change| {
        json!({
            "subject": change.subject,
            "kind": change.kind.as_str(),
            "old": change.old,
            "new": change.new,
            "weakens": change.weakens,
            "title": change.title,
        })
    });
    json!({
        "name": cluster.name,
        "state": cluster.state,
        "renamed_from": cluster.renamed_from,
        "guarantees": Vec::from_iter(guarantees),
        "guarantees_compared": !cluster.lacks_guarantees,
        "felt": cluster.felt,
        "irreversible": cluster.irreversible,
        "settings": Vec::from_iter(cluster.settings.iter().map(setting)),
        "files": cluster.files,
        "unexplained": cluster.unexplained,
    })
}

fn danger(danger: &Danger) -> Value {
    json!({
        "cluster": danger.cluster,
        "text": danger.text,
        "allowed": danger.allowed.is_some(),
        "reason": danger.allowed.as_ref().map(|allowed| &allowed.reason),
        "advice": danger.advice,
        "obstacle": danger.obstacle.as_ref().map(ToString::to_string),
    })
}

fn setting(change: &Change) -> Value {
    let (kind, name) = kind_and_name(&change.subject);
    json!({
        "kind": kind,
        "name": name,
        "option": change.option,
        "old": change.before,
        "new": change.after,
        "file": change.origin.as_ref().map(|origin| &origin.file),
        "line": change.origin.as_ref().map(|origin| origin.line),
        "note": change.instead,
    })
}

fn steps(price: &Price) -> Vec<Value> {
    let step = |cost: &str, text: &str| json!({"place": price.place, "cost": cost, "text": text});
    match &price.lines {
        Ok(lines) => lines
            .iter()
            .map(|line| step(&line.severity.to_string(), &line.text))
            .collect(),
        Err(why) => vec![step("unknown", why)],
    }
}
