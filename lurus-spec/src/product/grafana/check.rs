//! Grafana's rules.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::component::{Check, Rule, View, name_of};
use crate::localization::format_list;
use crate::model::Setting;
use crate::product::grafana::{CustomDashboard, Grafana, import, routes};
use crate::report::{Diagnostic, Report};

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    DATASOURCE,
    CUSTOM_DASHBOARDS,
    routes::STICKY_SESSIONS,
    routes::SUB_PATH,
];

const DATASOURCE: Rule = Rule {
    code: "L1121",
    ensures: "Ensure Grafana's datasource is a Prometheus that scrapes metrics itself.",
    explain: r"Without a datasource, every panel of every dashboard is empty. Panels are also empty when the datasource is
a Prometheus that only federates another one, because panels query the original series.

    let prometheus = cluster.add(Prometheus::new(…));
    cluster.add(Grafana::new(…).datasource(&prometheus));",
    source: "the meaning of a datasource; federation takes only series named `job:…`",
    check: Check::Described(check_datasource),
};

const CUSTOM_DASHBOARDS: Rule = Rule {
    code: "L1122",
    ensures: "Ensure your own dashboards have unique names, and every panel uses a datasource that exists.",
    explain: r#"A dashboard that was exported from another Grafana names the datasources of that Grafana: by a uid such as
`PBFA97CFB590B2093` or, in old dashboards, by name. These datasources do not exist
here, so the panels say "Datasource was not found".

The uid of the datasource is the name of the Prometheus. Put it in place of each datasource that the finding lists, as in
`"datasource": {"type": "prometheus", "uid": "prometheus"}`. You can also use a variable of the dashboard whose type is
`datasource`, written as `${its-name}`. An input such as `${DS_PROMETHEUS}` is filled in for you, if `__inputs` declares
it as a Prometheus."#,
    source: "Grafana 10.2, dashboard JSON model: a panel's datasource is {type, uid}; null is the default one",
    check: Check::Described(check_custom_dashboards),
};

fn check_datasource(view: &View<'_>, report: &mut Report) {
    for (grafana, _) in view.all::<Grafana>() {
        let name = &grafana.meta.name;
        let Some(set) = &grafana.datasource else {
            let title = format!("`{}` has no datasource", name.value);
            let why = "all its dashboards would be empty";
            let finding = DATASOURCE.error(title).primary(name.origin.clone(), why);
            report.push(finding.help("write `.datasource(&prometheus)`"));
            continue;
        };
        let wanted = set.value.name();
        let mut components = view.cluster.components.iter();
        let found = components.find(|component| name_of(component.as_ref()) == wanted);
        if found.is_some_and(|component| !component.collects_metrics()) {
            let name = &name.value;
            let title = format!("`{name}` uses `{wanted}`, which has only aggregated series");
            let why = format!("`{wanted}` does not scrape metrics itself");
            let help = format!("use the Prometheus that `{wanted}` names in `.federating(…)`");
            let finding = DATASOURCE.error(title).primary(set.origin.clone(), why);
            report.push(finding.help(help));
        }
    }
}

fn check_custom_dashboards(view: &View<'_>, report: &mut Report) {
    for (grafana, _) in view.all::<Grafana>() {
        let sources = grafana.sources(view.cluster);
        let known = Vec::from_iter(sources.iter().map(|source| source.name().as_str()));
        let mut names = BTreeSet::new();
        for dashboard in &grafana.dashboards {
            let name = &dashboard.value.name;
            if !names.insert(name) {
                report.push(
                    CUSTOM_DASHBOARDS
                        .error(format!("two dashboards are named `{name}`"))
                        .primary(dashboard.origin.clone(), "would replace the first one")
                        .help("give one of them another name"),
                );
            }
            report.extend(unknown_datasource_finding(dashboard, &known));
        }
    }
}

fn unknown_datasource_finding(
    dashboard: &Setting<CustomDashboard>,
    known: &[&str],
) -> Option<Diagnostic> {
    let CustomDashboard { name, text } = &dashboard.value;
    let invalid_dashboard = |what: &str, why: &str| {
        CUSTOM_DASHBOARDS
            .error(format!("dashboard `{name}` is not {what}"))
            .primary(dashboard.origin.clone(), why)
            .help("export it in Grafana with Share, Export, Save to file")
    };
    let json: Value = match serde_json::from_str(text) {
        Ok(json @ Value::Object(_)) => json,
        Ok(_) => {
            return Some(invalid_dashboard(
                "a Grafana dashboard",
                "not a JSON object",
            ));
        }
        Err(error) => return Some(invalid_dashboard("valid JSON", &error.to_string())),
    };
    let mut referenced = BTreeSet::new();
    collect_datasources(&json, &mut referenced);
    let (variables, inputs) = (import::variables(&json), import::inputs(&json));
    let is_known = |referenced: &str| {
        known.contains(&referenced)
            // Built into Grafana.
            || matches!(referenced, "grafana" | "-- Grafana --" | "-- Mixed --" | "-- Dashboard --")
            // Its server-side expressions, by their uid and their earlier one.
            || matches!(referenced, "__expr__" | "-100")
            || variables.contains(referenced)
            || inputs.contains(referenced)
    };
    let unknown_sources: Vec<&str> = referenced
        .into_iter()
        .filter(|referenced| !is_known(referenced))
        .collect();
    if unknown_sources.is_empty() {
        return None;
    }
    let unknown_sources = format_list(
        unknown_sources
            .iter()
            .map(|referenced| format!("`{referenced}`")),
    );
    let finding = CUSTOM_DASHBOARDS
        .error(format!("dashboard `{name}` uses unknown datasources"))
        .primary(dashboard.origin.clone(), unknown_sources);
    Some(match known.first() {
        Some(known) => finding.help(format!("write `\"uid\": \"{known}\"` instead")),
        None => finding.help(
            "write `.datasource(&prometheus)`, and use the name of that Prometheus as the uid",
        ),
    })
}

/// Collects every datasource that a part of a dashboard names.
fn collect_datasources<'a>(json: &'a Value, found: &mut BTreeSet<&'a str>) {
    match json {
        Value::Object(fields) => {
            for (key, value) in fields {
                // A datasource is its name, or an object with its `uid`.
                if key == "datasource" && (value.is_string() || value.is_object()) {
                    let uid = value.get("uid").unwrap_or(value);
                    found.extend(uid.as_str());
                } else {
                    collect_datasources(value, found);
                }
            }
        }
        Value::Array(items) => items
            .iter()
            .for_each(|item| collect_datasources(item, found)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
