//! Finds the setting that a finding points at.

use std::collections::{BTreeMap, BTreeSet};

use super::{Record, Subject};
use crate::report::{Diagnostic, Origin};

/// The paths of the settings that are written at each place.
pub(crate) struct PathsByOrigin<'r>(BTreeMap<Origin, BTreeSet<(&'r Subject, String)>>);

impl<'r> PathsByOrigin<'r> {
    pub(crate) fn of(record: &'r Record) -> Self {
        let mut places: BTreeMap<Origin, BTreeSet<_>> = BTreeMap::new();
        for ((subject, option), all) in &record.values {
            for declared in all {
                for leaf in declared.all_leaves(option) {
                    if let Some(origin) = leaf.origin.or_else(|| declared.origin.clone()) {
                        places
                            .entry(origin)
                            .or_default()
                            .insert((subject, leaf.path));
                    }
                }
            }
        }
        Self(places)
    }

    /// `parameter[autovacuum]`, after its owner unless that is `component`. `None` if the finding is about all of that.
    pub(crate) fn setting(&self, component: &str, finding: &Diagnostic) -> Option<String> {
        let is_own =
            |subject: &Subject| matches!(subject, Subject::Component(name) if name == component);
        let labels = finding.labels.iter().map(|label| label.text.as_str());
        let said = Vec::from_iter(
            labels
                .chain([finding.title.as_str()])
                .chain(finding.help.as_deref()),
        )
        .join(" ");
        // A loop or a function writes several settings at one place.
        let is_named = |path: &str| {
            let key = path
                .rsplit_once('[')
                .and_then(|(_, rest)| rest.split_once(']'));
            key.is_some_and(|(key, _)| said.contains(key))
        };
        let paths_at_origin = self.0.get(finding.place()?)?.iter();
        let (subject, path) = paths_at_origin
            .min_by_key(|(subject, path)| (!is_own(subject), !is_named(path), path.len()))?;
        let owner = match subject {
            Subject::Cluster => String::new(),
            Subject::Component(_) if is_own(subject) => String::new(),
            Subject::Component(name) => name.clone(),
            Subject::Host(name) => format!("host {name}"),
            Subject::Image(name) => format!("image {name}"),
            Subject::Network(name) => format!("network {name}"),
        };
        Some(format!("{owner} {path}").trim().to_owned()).filter(|setting| !setting.is_empty())
    }
}
