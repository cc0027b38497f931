//! Alerts in the runbook: below the heading of their procedure, and in the index on the front page.
//!
//! In: the declared alerts of a component. Out: blocks. Summaries are quoted as notifications have them, so in English on every page.

use std::collections::BTreeMap;

use crate::component::monitoring::Severity;
use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Procedure, ProcedureKind};
use crate::product::prometheus::federation_rules;
use crate::runbook::blocks::{anchored_heading, sentence};
use crate::runbook::pages::{Page, PageContext};
use crate::runbook::{Facts, TargetPages};

/// What the runbook says about an alert.
struct Entry {
    name: String,
    severity: Severity,
    summary: String,
    action: String,
}

/// The alerts of a component, by the anchor of their section. There are none if nothing collects metrics.
pub(super) struct Alerts(BTreeMap<String, Vec<Entry>>);

impl Alerts {
    pub(super) fn of(facts: &Facts<'_>, component: &Name) -> Self {
        let checked = facts.checked;
        let declared = checked.declarations.get(component);
        let declared = declared.filter(|_| checked.site.monitored).into_iter();
        let federation = federation_rules(checked.cluster, component);
        let groups = declared.flat_map(|declared| &declared.rule_groups);
        let mut sections: BTreeMap<String, Vec<Entry>> = BTreeMap::new();
        for group in groups.chain(&federation) {
            for alert in &group.alerts {
                let entries = sections
                    .entry(group.section_anchor(&alert.name))
                    .or_default();
                // A component with several jobs has the same alert for each.
                if entries.iter().all(|entry| entry.name != alert.name) {
                    entries.push(Entry {
                        name: alert.name.to_string(),
                        severity: alert.severity,
                        summary: with_placeholders(&alert.summary),
                        action: with_placeholders(&alert.action),
                    });
                }
            }
        }
        Self(sections)
    }

    /// Removes the alerts that link to a procedure, and returns their list.
    pub(super) fn take(&mut self, context: &PageContext<'_>, anchor: &str) -> Option<Block> {
        let entries = self.0.remove(anchor)?;
        let items = entries.iter().map(|entry| entry.line(context));
        Some(Block::List(items.collect()))
    }

    /// Sections for the alerts that have no procedure on this page.
    pub(super) fn into_sections(self, context: &PageContext<'_>) -> Vec<Block> {
        let mut blocks = Vec::new();
        for (anchor, entries) in self.0 {
            let names = Vec::from_iter(entries.iter().map(|entry| entry.name.as_str()));
            blocks.push(anchored_heading(
                &anchor,
                &names.join(context.phrases.comma),
            ));
            let items = entries.iter().map(|entry| {
                Markdown::joined([entry.line(context), Markdown::text(&entry.action)], ". ")
            });
            blocks.push(Block::List(items.collect()));
        }
        blocks
    }
}

impl Entry {
    fn line(&self, context: &PageContext<'_>) -> Markdown {
        let (name, summary) = (Markdown::code(&self.name), Markdown::text(&self.summary));
        let (alert, colon) = (context.phrases.alert, context.phrases.colon);
        Markdown::raw(format!(
            "{alert} {name} ({}){colon}{summary}",
            self.severity
        ))
    }
}

/// Every alert with a link to its section. `Prometheus::runbooks` links to these anchors in a copy of the front page.
pub(super) fn alert_index(
    context: &PageContext<'_>,
    part: &TargetPages<'_>,
    components: &[&Name],
) -> Vec<Block> {
    let phrases = context.phrases;
    let mut items = Vec::new();
    for &component in components {
        let page = Page::Component(part.target.name(), component);
        let kinds = ProcedureKind::ALL.into_iter();
        let titles: BTreeMap<String, &str> = kinds
            .flat_map(|kind| part.procedures(component, kind))
            .map(|(_, one)| (Procedure::anchor(&one.id), phrases.localize(&one.title)))
            .collect();
        for (section, entries) in Alerts::of(context.facts, component).0 {
            for Entry { name, summary, .. } in entries {
                let title = titles.get(&section);
                let title = title.map_or_else(|| Markdown::text(summary), Markdown::raw);
                // Components that share an alert repeat its anchor, so that no line depends on another.
                items.push(Markdown::raw(format!(
                    "{}{} ({component}){}{}",
                    Markdown::anchor(name.to_lowercase()),
                    Markdown::code(&name),
                    phrases.colon,
                    title.link(context.anchor_url(page, &section))
                )));
            }
        }
    }
    if items.is_empty() {
        return Vec::new();
    }
    let mut blocks = vec![
        anchored_heading("alerts", phrases.alerts),
        Block::List(items),
    ];
    let mut declared = context.facts.checked.declarations.values();
    if declared.any(|declared| !declared.custom_rules.is_empty()) {
        blocks.push(sentence(phrases.custom_alerts));
    }
    blocks
}

/// An annotation with `HOST` for `{{ $labels.host }}`, as the runbook writes placeholders.
fn with_placeholders(annotation: &str) -> String {
    let mut parts = annotation.split("{{");
    let mut text = parts.next().unwrap_or_default().to_owned();
    // The label that `{{ . }}` stands for.
    let mut current = "…";
    for part in parts {
        let (action, after) = part.split_once("}}").unwrap_or(("", part));
        let action = action.trim();
        if let Some(label) = action.strip_prefix("with $labels.") {
            current = label;
        } else if action != "end" {
            let other = if action == "." { current } else { "…" };
            text += &action
                .strip_prefix("$labels.")
                .unwrap_or(other)
                .to_uppercase();
        }
        text += after;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::with_placeholders;

    #[test]
    fn labels_become_placeholders() {
        let annotation =
            "{{ $labels.instance }}{{ with $labels.host }} on {{ . }}{{ end }} takes {{ $value }}";
        assert_eq!(with_placeholders(annotation), "INSTANCE on HOST takes …");
    }
}
