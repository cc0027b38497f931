//! Points a finding about a host's memory at the edits since the last `gen`, which the compiler cannot know.

use fs_err as fs;
use lurus_spec::component::Cluster;
use lurus_spec::report::{Diagnostic, LabelKind, Report};
use lurus_spec::settings::{Change, NAME, Record, Subject};

use crate::repo::workspace::Workspace;

const LACKS_MEMORY: &str = "L0501";

/// Besides those about memory, the options that add members or enlarge them. The empty one is the component itself.
const SIZING_OPTIONS: [&str; 9] = [
    "", "agents", "data", "of", "offsite", "on", "place", "replicas", "workers",
];

pub(super) fn annotate_with_edits(workspace: &Workspace, cluster: &Cluster, report: &mut Report) {
    let lacks_memory =
        |found: &Diagnostic| found.code.is_some_and(|own| own.as_str() == LACKS_MEMORY);
    if !report.iter().any(lacks_memory) {
        return;
    }
    let path = workspace
        .generated
        .join(cluster.name.value.as_str())
        .join(NAME);
    if let Ok(settings) = fs::read_to_string(path) {
        let mut edits = Record::parse(&settings).changes(&Record::of(cluster));
        edits.retain(may_need_memory);
        let all = report.iter().cloned();
        let all = all.map(|found| match lacks_memory(&found) {
            true => with_edits(found, &edits),
            false => found,
        });
        *report = all.collect();
    }
}

fn may_need_memory(change: &Change) -> bool {
    let option = change.option.as_str();
    matches!(change.subject, Subject::Component(_))
        && change.origin.is_some()
        && (option.contains("memory") || SIZING_OPTIONS.contains(&option))
}

fn with_edits(mut finding: Diagnostic, edits: &[Change]) -> Diagnostic {
    if edits.is_empty() {
        return finding;
    }
    // The limits that were there before stay, as places to make room.
    let mut others = std::mem::take(&mut finding.labels);
    for edit in edits {
        if let Some(origin) = &edit.origin {
            others.retain(|label| label.origin != *origin);
            finding = finding.primary(
                origin.clone(),
                format!("edited since the last `gen`: {edit}"),
            );
        }
    }
    for mut label in others {
        label.kind = LabelKind::Secondary;
        finding.labels.push(label);
    }
    finding
}
