//! The compiler's warnings, and the team's own rules.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::accepted::custom_rules;
use crate::check::{all_rules, findings_by_component, remove_accepted};
use crate::component::Cluster;
use crate::guarantees::warning::{ACCEPTED_MARKER, STATED_NOTE};
use crate::guarantees::{CLUSTER_SUBJECT, Fact, Kind, Verb, Writer};
use crate::literal::Name;
use crate::report::{Code, Diagnostic, Report};
use crate::settings::Record;
use crate::settings::locations::PathsByOrigin;

pub(super) fn add_rules(cluster: &Cluster, facts: &mut Vec<Fact>) {
    let mut writer = Writer::new(facts, CLUSTER_SUBJECT, Kind::Warning);
    for rule in cluster.team_rules() {
        writer.add(Verb::Ensures, &format!("rule {}", rule.code), rule.ensures);
    }
    for requirement in &cluster.requirements {
        writer.ensures(&format!("requirement {:?}", requirement.name));
    }
}

/// A fact for each warning, with the title of its finding.
pub(super) fn titled_facts(
    cluster: &Cluster,
    record: &Record,
    found: &Report,
) -> BTreeMap<Fact, String> {
    let mut titled = BTreeMap::new();
    if found.is_empty() {
        return titled;
    }
    let mut rules = all_rules();
    rules.extend(custom_rules(cluster));
    let places = PathsByOrigin::of(record);
    let (left, acceptances) = remove_accepted(cluster, found.clone());
    let accepted = acceptances
        .iter()
        .map(|one| (&one.warnings, Some(one.accepted.reason.as_str())));
    // The titles of the findings that have a subject, a text and a verb in common, and the reason of each that is accepted.
    let mut alike: BTreeMap<_, BTreeMap<&str, Option<&str>>> = BTreeMap::new();
    for (warnings, reason) in accepted.chain([(&left, None)]) {
        for (component, finding) in findings_by_component(cluster, warnings) {
            let code = finding.code.map_or("", Code::as_str);
            let subject = component.map_or(CLUSTER_SUBJECT, Name::as_str);
            let key = (
                subject,
                code,
                places.setting(subject, finding),
                verb(finding),
            );
            alike
                .entry(key)
                .or_default()
                .entry(&finding.title)
                .or_insert(reason);
        }
    }
    for ((subject, code, setting, verb), findings) in alike {
        let rule = rules.iter().find(|rule| rule.code == code);
        let setting = setting.map_or_default(|setting| format!(" for {setting}"));
        // Nothing tells which of them is the new one.
        let titles = Vec::from_iter(BTreeSet::from_iter(findings.keys().copied())).join("; ");
        for (number, reason) in (1..).zip(findings.into_values()) {
            let number = if number > 1 {
                format!(" ({number})")
            } else {
                String::new()
            };
            let acceptance = reason.map_or("", |_| ACCEPTED_MARKER);
            let text = format!("warning {code}{setting}{number}{acceptance}");
            let remark = reason.or(rule.map(|rule| rule.ensures)).unwrap_or_default();
            let fact = Fact::new(subject, Kind::Warning, verb, &text).remark(remark);
            titled.insert(fact, titles.clone());
        }
    }
    titled
}

fn verb(finding: &Diagnostic) -> Verb {
    match finding.notes.iter().any(|note| note == STATED_NOTE) {
        true => Verb::Notes,
        false => Verb::Allows,
    }
}
