//! The compiler's warnings, and the team's own rules.

use crate::check::accepted::own_rules;
use crate::check::{accept, all_rules, concerned};
use crate::component::Cluster;
use crate::guarantees::{CLUSTER, Fact, Kind, Verb, Writer};
use crate::literal::Name;
use crate::report::Report;

pub(super) fn add(cluster: &Cluster, found: &Report, facts: &mut Vec<Fact>) {
    let mut own = Writer::new(facts, CLUSTER, Kind::Warning);
    for rule in cluster.team_rules() {
        own.add(Verb::Ensures, &format!("rule {}", rule.code), rule.ensures);
    }
    for requirement in &cluster.inventory.statements.requirements {
        own.ensures(&format!("requirement {:?}", requirement.name));
    }
    if found.is_empty() {
        return;
    }
    let mut rules = all_rules();
    rules.extend(own_rules(cluster));
    // The title of a finding may have sizes and tags, which every release changes.
    for (component, code) in concerned(cluster, found) {
        let rule = rules.iter().find(|rule| rule.code == code);
        let subject = component.map_or(CLUSTER, Name::as_str);
        let purpose = rule.map_or("", |rule| rule.ensures);
        let remark = format!("`check` has the details. The rule: {purpose}");
        let text = format!("warning {code}");
        Writer::new(facts, subject, Kind::Warning).add(Verb::Allows, &text, &remark);
    }
    for acceptance in accept(cluster, found.clone()).1 {
        for (component, code) in concerned(cluster, &acceptance.warnings) {
            let subject = component.map_or(CLUSTER, Name::as_str);
            let text = format!("warning {code} as accepted");
            let reason = &acceptance.accepted.reason;
            Writer::new(facts, subject, Kind::Warning).add(Verb::Allows, &text, reason);
        }
    }
}
