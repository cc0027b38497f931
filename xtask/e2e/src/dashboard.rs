//! Reads the queries of the panels in generated dashboards.
//!
//! In: the folder of the contract, which contains the dashboards. Out: the expression of each panel, as it is sent to Prometheus.
//! This module does not know what an expression means, or whether Grafana is started.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use crate::files::sorted_entries;

/// The query of one panel.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Panel {
    /// Its name in messages: `the panel "Primary" of pg`.
    pub(crate) description: String,
    pub(crate) expression: String,
}

/// The panels of all dashboards below a folder: of each JSON file that has panels.
pub(crate) fn panels(folder: &Path) -> Result<Vec<Panel>> {
    let mut panels = Vec::new();
    for file in json_files(&folder.join("config"))? {
        let text = super::files::read(&file)?;
        let json: Value = serde_json::from_str(&text)
            .with_context(|| format!("{} is not valid JSON", file.display()))?;
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        collect_queries(&json["panels"], &name, &mut panels);
    }
    Ok(panels)
}

/// All JSON files below a folder, sorted.
fn json_files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for path in sorted_entries(folder)? {
        if path.is_dir() {
            found.extend(json_files(&path)?);
        } else if path.extension().is_some_and(|kind| kind == "json") {
            found.push(path);
        }
    }
    Ok(found)
}

/// Adds the queries of panels. A row contains panels of its own.
fn collect_queries(panels: &Value, dashboard: &str, found: &mut Vec<Panel>) {
    for panel in panels.as_array().into_iter().flatten() {
        let title = panel["title"].as_str().unwrap_or_default();
        for target in panel["targets"].as_array().into_iter().flatten() {
            found.extend(target["expr"].as_str().map(|expression| Panel {
                description: format!("the panel {title:?} of {dashboard}"),
                expression: substitute_variables(expression),
            }));
        }
        collect_queries(&panel["panels"], dashboard, found);
    }
}

/// The expression with a value in place of each variable, as Grafana fills them in: a time for its built-in variables, and
/// everything for variables whose value the reader selects.
fn substitute_variables(expression: &str) -> String {
    let mut parts = expression.split('$');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let braced = part
            .strip_prefix('{')
            .and_then(|inside| inside.split_once('}'));
        let (name, rest) = braced.unwrap_or_else(|| {
            let end = part.find(|sign: char| !(sign.is_ascii_alphanumeric() || sign == '_'));
            part.split_at(end.unwrap_or(part.len()))
        });
        filled += match name {
            // `$` without a name is the end of a regular expression.
            "" => "$",
            "__range_s" => "60",
            "__interval_ms" | "__range_ms" => "60000",
            own if own.starts_with("__") => "1m",
            _ => ".*",
        };
        filled += rest;
    }
    filled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_becomes_a_literal() {
        for (drawn, sent) in [
            ("rate(x[$__rate_interval]) * $__range_s", "rate(x[1m]) * 60"),
            (
                r#"x{a=~"$job",b=~"${host:regex}"}"#,
                r#"x{a=~".*",b=~".*"}"#,
            ),
            (r#"x{a=~"5..$"}"#, r#"x{a=~"5..$"}"#),
            ("sum(x)", "sum(x)"),
        ] {
            assert_eq!(substitute_variables(drawn), sent);
        }
    }

    #[test]
    fn panels_in_rows_are_found() {
        let json: Value = serde_json::from_str(
            r#"[{"title": "a", "targets": [{"expr": "x"}, {"expr": "y"}]}, {"type": "text"},
            {"type": "row", "panels": [{"title": "b", "targets": [{"expr": "z"}]}]}]"#,
        )
        .unwrap();
        let mut found = Vec::new();
        collect_queries(&json, "pg", &mut found);
        let expected = [("a", "x"), ("a", "y"), ("b", "z")].map(|(title, query)| Panel {
            description: format!("the panel {title:?} of pg"),
            expression: query.to_owned(),
        });
        assert_eq!(found, expected);
    }
}
