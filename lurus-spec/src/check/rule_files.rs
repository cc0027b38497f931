//! Checks of the rule files that a team wrote. The series that they read are checked in `monitoring.rs`.
//!
//! In: the parsed files of every collector. Out: findings at the line of the file.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::group_by_shared_key;
use crate::check::version::release;
use crate::component::monitoring::{
    CustomRule, CustomRuleGroup, CustomRuleKind, CustomRules, Located, Severity,
};
use crate::component::{Check, Rule, View, did_you_mean, name_of};
use crate::migrations::alerts::current_alert_name;
use crate::report::{Diagnostic, Origin, Report};

pub(super) const FILE_FORMAT_RULE: Rule = Rule {
    code: "L1106",
    ensures: "Ensure every rule file that a team wrote is valid.",
    explain: r#"Files of `spec/rules/` are in Prometheus' own format:

    groups:
      - name: checkout
        rules:
          - alert: CheckoutSlow
            expr: job:checkout_seconds:mean > 1
            for: 10m
            labels: {severity: warning}
            annotations: {summary: "checkout takes {{ $value }} seconds"}

Prometheus refuses a whole file, with every alert in it, for one unknown key. The compiler refuses such a file before
it gets there. The rules that Prometheus evaluates are printed from the parsed file, with all YAML aliases written
out, so that a review shows everything.

Files end with `.yml`, `.yaml` or `.rules`, and may be in subfolders."#,
    source: "Prometheus 3.13, recording and alerting rules; rulefmt.Parse, which reads with known fields only",
    check: Check::Described(check_file_format),
};

pub(super) const ALERT_ROUTING_RULE: Rule = Rule {
    code: "L1107",
    ensures: "Ensure every alert that a team wrote reaches a receiver and has a summary.",
    explain: r"Alerts reach receivers by their label `severity`, which is `info`, `warning` or `critical`. An alert with
another severity, or with none, appears only in Alertmanager's web interface. The person on call reads the annotation
`summary` first; an alert without one says no more than its name.",
    source: "the generated routes of Alertmanager",
    check: Check::Described(check_rule_files),
};

fn check_file_format(view: &View<'_>, report: &mut Report) {
    let server = release(view, "Prometheus");
    for (_, declaration) in &view.declared {
        for rules in &declaration.custom_rules {
            report.extend(rules.errors.iter().cloned());
            let Some((image, release)) = &server else {
                continue;
            };
            for Located { value, origin } in &rules.features {
                if !release.has_feature(value) {
                    let since = value.since.unwrap_or_default();
                    report.push(
                        FILE_FORMAT_RULE
                            .error(format!("{image} has no {}", value.name))
                            .primary(origin.clone(), "")
                            .help(format!("leave it out, or pin {since} or a newer release")),
                    );
                }
            }
        }
    }
}

fn check_rule_files(view: &View<'_>, report: &mut Report) {
    for (_, declaration) in &view.declared {
        let files = declaration.custom_rules.iter();
        let rules = files.flat_map(CustomRules::rules);
        for (group, rule) in rules.filter(|(_, rule)| rule.kind == CustomRuleKind::Alert) {
            report.extend(unrouted_alert_finding(group, rule));
            let mut annotations = rule.annotations.iter();
            if !annotations.any(|(key, _)| key.value == "summary") {
                report.push(
                    ALERT_ROUTING_RULE
                        .warning(format!("{} has no summary", rule.display_name()))
                        .primary(rule.name.origin.clone(), "")
                        .help("add `summary: …` under its `annotations:`"),
                );
            }
        }
    }
}

fn unrouted_alert_finding(group: &CustomRuleGroup, rule: &CustomRule) -> Option<Diagnostic> {
    let severities = Severity::ALL.map(|severity| severity.to_string());
    let severity_help = format!(
        "add `severity:` with {} or {} under its `labels:`",
        severities[..2].join(", "),
        severities[2]
    );
    let (message, origin, help) = match group.label(rule, "severity") {
        Some(severity) if severities.contains(&severity.text) => return None,
        Some(severity) => {
            let message = format!("unknown severity `{}`", severity.text);
            let known = severities.iter().map(String::as_str);
            let help = did_you_mean(&severity.text, known, severity_help);
            (message, &severity.origin, help)
        }
        None => ("no severity".to_owned(), &rule.name.origin, severity_help),
    };
    let title = format!(
        "{} has {message}, so no receiver gets it",
        rule.display_name()
    );
    Some(
        ALERT_ROUTING_RULE
            .error(title)
            .primary(origin.clone(), "")
            .help(help),
    )
}

/// Reports rules that select a built-in alert by a name that it no longer has, as in `ALERTS{alertname="…"}`.
pub(super) fn check_renamed_alerts(view: &View<'_>, exported: &Rule, report: &mut Report) {
    let declarations = || view.declared.iter().map(|(_, declaration)| declaration);
    let written = || {
        let files = declarations().flat_map(|declaration| &declaration.custom_rules);
        files.flat_map(CustomRules::rules).map(|(_, rule)| rule)
    };
    let groups = declarations().flat_map(|declaration| &declaration.rule_groups);
    let alerts = groups.flat_map(|group| &group.alerts);
    let mut existing = BTreeSet::from_iter(alerts.map(|alert| &*alert.name));
    existing.extend(written().map(|rule| rule.name.value.as_str()));
    for rule in written().filter(|rule| rule.expression.text.contains("alertname")) {
        let words = rule.expression.text.split(|c: char| !c.is_alphanumeric());
        for old in BTreeSet::from_iter(words).difference(&existing) {
            let Some(new) = current_alert_name(old) else {
                continue;
            };
            report.push(
                exported
                    .error(format!(
                        "{} reads the alert `{old}`, which was renamed",
                        rule.display_name()
                    ))
                    .primary(rule.expression.origin.clone(), "")
                    .help(format!("write `{new}`")),
            );
        }
    }
}

/// The parts that identify a rule: its kind, its name, and the labels that it adds.
type Identity<'v> = (CustomRuleKind, &'v str, Vec<(&'v str, &'v str)>);

/// Reports rules of files that cannot be told apart from others: those with the same name as a component's rule, or with the
/// same name and labels as another rule in a file.
pub(super) fn check_duplicate_rules(view: &View<'_>, once: &Rule, report: &mut Report) {
    let mut component_rules: BTreeMap<(CustomRuleKind, &str), &Origin> = BTreeMap::new();
    for (component, declaration) in &view.declared {
        let place = &component.meta().name.origin;
        for group in &declaration.rule_groups {
            for alert in &group.alerts {
                component_rules.insert((CustomRuleKind::Alert, &*alert.name), place);
            }
            for recording in &group.recordings {
                component_rules.insert((CustomRuleKind::Recording, &*recording.record), place);
            }
        }
    }
    for (component, declaration) in &view.declared {
        let mut seen: BTreeMap<Identity<'_>, &Origin> = BTreeMap::new();
        let files = declaration.custom_rules.iter();
        for (group, rule) in files.flat_map(CustomRules::rules) {
            let name = rule.name.value.as_str();
            let group_labels = group.labels.iter().filter(|(key, _)| {
                let mut custom_labels = rule.labels.iter();
                !custom_labels.any(|(other, _)| other.value == key.value)
            });
            let labels = rule.labels.iter().chain(group_labels);
            let mut labels: Vec<_> = labels
                .map(|(key, text)| (&*key.value, &*text.text))
                .collect();
            labels.sort_unstable();
            let finding = once
                .error(format!("{} is declared twice", rule.display_name()))
                .primary(rule.name.origin.clone(), "");
            if let Some(origin) = component_rules.get(&(rule.kind, name)) {
                report.push(
                    finding
                        .secondary((*origin).clone(), "this component declares the other one")
                        .help("give it another name, so that the person on call can tell the two apart"),
                );
            } else if let Some(first) = seen.insert((rule.kind, name, labels), &rule.name.origin) {
                report.push(
                    finding
                        .secondary(first.clone(), "the other one is here")
                        .help("give it another name, or a label that distinguishes the two"),
                );
            }
        }
        let files = declaration.custom_rules.iter();
        let stems = group_by_shared_key(files.map(|file| (file.stem.as_str(), ()))).into_keys();
        for stem in stems.filter(|stem| !stem.is_empty()) {
            let name = name_of(*component);
            let title = format!("`{name}` has two rule files named `{stem}`");
            report.push(
                once.error(title)
                    .primary(component.meta().name.origin.clone(), "")
                    .help("rename one of them"),
            );
        }
    }
}
