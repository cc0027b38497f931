//! `diff --message-format json` prints the report as one line of JSON, with nothing cut.
//!
//! Later releases may add fields and reword sentences. A missing value is `null`.
//!
//! | field | holds |
//! |---|---|
//! | `base` | the value of `--base` |
//! | `clusters[]` | each cluster whose files change, with `name`, `renamed_from` and `state`. The state is `changed`, `added`, `removed`, or `unknown` if the base records no settings |
//! | `clusters[].guarantees[]` | `subject`, `kind`, `old`, `new`, `weakens`, and `title` if the guarantee records a new compiler warning |
//! | `clusters[].felt[]` | the sentences of "What users will feel", which may be empty; `null` if the cluster is new, or lacks the target `hosts` |
//! | `clusters[].guarantees_compared` | `false` if the base has no `guarantees.txt` for this cluster |
//! | `clusters[].settings[]` | `kind` (`cluster`, `component`, `host`, `image`, `network`), `name`, `option`, `old`, `new`, `file`, `line`, `note` |
//! | `clusters[].files` | the number of changed files of each target, and of the `runbook` |
//! | `clusters[].unexplained[]` | the paths of the files that no setting explains |
//! | `dangers[]` | `cluster`, `text`, `allowed`, `reason`, `advice`, and an `obstacle` if consent is not enough |
//! | `other_consents[]`, `sealed_secrets[]`, `kubernetes_secrets[]`, `clusters[].irreversible[]` | sentences; `irreversible` lists changes that a revert does not undo |
//! | `configuration[]` | `class` (`own` for your files, `configuration`, or `program` for Lurus's scripts), `file`, `action` (`added`, `changed`, `removed`), `members` by cluster, `path` of the first member's file, and `varies`, which is true if the changed lines contain each member's own name or address |
//! | `configuration[].hunks[]` | `lines` as in a unified diff, and `within`, the section of the file that contains them |
//! | `steps[]` | the costs of the change, each with `place`, `cost`, `text` |
//! | `order` | the order in which to update the hosts, as text |

use anstream::adapter::strip_str;
use lurus_spec::settings::Change;
use serde_json::{Value, json};

use super::sections::kind_and_name;
use super::{ClusterReport, Report};
use crate::changes::danger::Danger;
use crate::changes::dedup::Edit;
use crate::changes::impact::TargetCost;
use crate::repo::commit::Commit;

impl Report {
    pub(crate) fn json(&self, edits: &[Edit], commit: Option<&Commit>) -> String {
        let report = json!({
            "base": commit.map(|commit| &commit.revision),
            "clusters": Vec::from_iter(self.clusters.iter().map(cluster)),
            "dangers": Vec::from_iter(self.dangers.iter().map(danger)),
            "other_consents": self.other_consents,
            "sealed_secrets": self.sealed_changes,
            "kubernetes_secrets": Vec::from_iter(self.clusters.iter().flat_map(|one| &one.new_secrets)),
            "configuration": edits,
            "steps": Vec::from_iter(self.costs.iter().flat_map(steps)),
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
        "felt": cluster.user_impact,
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

fn steps(target_cost: &TargetCost) -> Vec<Value> {
    let step =
        |cost: &str, text: &str| json!({"place": target_cost.place, "cost": cost, "text": text});
    match &target_cost.lines {
        Ok(lines) => lines
            .iter()
            .map(|line| step(&line.severity.to_string(), &line.text))
            .collect(),
        Err(why) => vec![step("unknown", why)],
    }
}
