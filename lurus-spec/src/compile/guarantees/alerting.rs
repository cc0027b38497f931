//! Which alerts exist, and how soon they fire.

use super::DeployedComponent;
use crate::component::monitoring::{CustomRuleKind, CustomRules};
use crate::guarantees::{CLUSTER_SUBJECT, Fact, Kind, Verb, Writer};
use crate::literal::Duration;

pub(super) fn add_facts(one: &DeployedComponent<'_>, facts: &mut Vec<Fact>) {
    let groups = &one.declaration.rule_groups;
    if groups.iter().any(|group| !group.alerts.is_empty()) {
        Writer::new(facts, one.name, Kind::Alerting).ensures("built-in alerts");
    }
    // With a subject of their own, losing all of them is one weakening and not dozens.
    let mut built_in = Writer::new(facts, format!("{}/alerts", one.name), Kind::Alerting);
    for alert in groups.iter().flat_map(|group| &group.alerts) {
        let text = format!("{} after <= {}", alert.name, alert.for_duration);
        built_in.add(Verb::Ensures, &text, &alert.severity.to_string());
    }

    let mut team = Writer::new(facts, CLUSTER_SUBJECT, Kind::Alerting);
    let files = one.declaration.custom_rules.iter();
    for (group, rule) in files.flat_map(CustomRules::rules) {
        if !matches!(rule.kind, CustomRuleKind::Alert) {
            continue;
        }
        let name = &rule.name.value;
        let waits = [&rule.for_duration, &group.interval, &group.query_offset];
        let waits = waits.into_iter().flatten();
        let delay = waits.map(|wait| wait.value.as_millis());
        let delay = Duration::millis(delay.fold(0, u64::saturating_add));
        let severity = group.label(rule, "severity");
        let severity = severity.map_or("info", |label| label.text.as_str());
        // Any other expression may be one that never fires.
        team.ensures(&format!("alert {name} = {}", rule.expression.text));
        if severity != "info" {
            team.ensures(&format!("alert {name} notifies after <= {delay}"));
        }
        if severity == "critical" {
            team.ensures(&format!("alert {name} is critical after <= {delay}"));
        }
    }
}
