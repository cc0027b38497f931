//! The queries of the team's own dashboards.
//!
//! In: the JSON that Grafana exports. Out: the PromQL expressions of its panels, except those that depend on values which a
//! user selects later. This module does not know which series exist.

use serde_json::Value;

use crate::component::monitoring::CustomQuery;
use crate::model::Setting;
use crate::product::grafana::CustomDashboard;

/// The expressions of a dashboard. Empty if the text is not JSON, which a rule reports.
pub(super) fn queries(dashboard: &Setting<CustomDashboard>) -> Vec<CustomQuery> {
    let json: Value = serde_json::from_str(&dashboard.value.text).unwrap_or_default();
    let mut queries = Vec::new();
    collect_queries(&json, None, &mut queries);
    let name = &dashboard.value.name;
    let known = queries.into_iter().filter_map(|(title, expression)| {
        Some(CustomQuery {
            what: match title {
                Some(title) => format!("panel {title:?} of `{name}`"),
                None => format!("a panel of `{name}`"),
            },
            expression: substitute_variables(expression)?,
            origin: dashboard.origin.clone(),
        })
    });
    known.collect()
}

/// Collects expressions with the title of their panel. Panels may be nested in rows, or below `rows` in old dashboards.
fn collect_queries<'j>(
    json: &'j Value,
    title: Option<&'j str>,
    queried: &mut Vec<(Option<&'j str>, &'j str)>,
) {
    match json {
        Value::Object(fields) => {
            let custom_title = fields.get("title").and_then(Value::as_str);
            let title = custom_title.or(title);
            for (key, value) in fields {
                match value.as_array().filter(|_| key == "targets") {
                    Some(targets) => {
                        queried.extend(
                            targets
                                .iter()
                                .filter_map(target_query)
                                .map(|query| (title, query)),
                        );
                    }
                    None => collect_queries(value, title, queried),
                }
            }
        }
        Value::Array(items) => items
            .iter()
            .for_each(|item| collect_queries(item, title, queried)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// The query of a panel's target. Grafana's editor leaves blank and disabled ones behind.
fn target_query(target: &Value) -> Option<&str> {
    let query = target["expr"].as_str();
    query.filter(|query| !query.trim().is_empty() && target["hide"] != true)
}

/// The expression with example values in place of Grafana's own variables. `None` if a variable of the dashboard stands for
/// a part of the PromQL syntax: the expression is then unknown until a user selects a value.
fn substitute_variables(expression: &str) -> Option<String> {
    let mut known = String::new();
    let mut quote = None;
    let mut rest = expression;
    while let Some(sign) = rest.chars().next() {
        let mut length = sign.len_utf8();
        match (quote, sign) {
            (Some(open), _) if open == sign => quote = None,
            (Some(open), '\\') if open != '`' => {
                length += rest[1..].chars().next().map_or(0, char::len_utf8);
            }
            (Some(_), _) => {}
            (None, '"' | '\'' | '`') => quote = Some(sign),
            (None, '$') => {
                let (name, consumed) = parse_variable(rest);
                known += example_value(name)?;
                rest = &rest[consumed..];
                continue;
            }
            // The old notation of a variable.
            (None, '[') if rest.starts_with("[[") => return None,
            (None, _) => {}
        }
        known += &rest[..length];
        rest = &rest[length..];
    }
    Some(known)
}

/// The name of the variable `$name` or `${name:format}` at the beginning of a text, and the length of the whole variable.
fn parse_variable(text: &str) -> (&str, usize) {
    if let Some((braced, _)) = text
        .strip_prefix("${")
        .and_then(|rest| rest.split_once('}'))
    {
        let name = braced.split(':').next().unwrap_or(braced);
        return (name, braced.len() + 3);
    }
    let rest = &text[1..];
    let length = rest
        .find(|sign: char| !(sign.is_ascii_alphanumeric() || sign == '_'))
        .unwrap_or(rest.len());
    (&rest[..length], length + 1)
}

/// An example value for one of Grafana's own variables.
fn example_value(variable: &str) -> Option<&'static str> {
    match variable {
        "__rate_interval" | "__interval" | "__range" => Some("5m"),
        "__interval_ms" | "__range_s" | "__range_ms" => Some("300"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::substitute_variables;

    #[test]
    fn what_grafana_fills_in_is_filled_in() {
        for (panel_query, queried) in [
            ("rate(x[$__rate_interval])", Some("rate(x[5m])")),
            (
                "rate(x[${__interval}]) * $__range_s",
                Some("rate(x[5m]) * 300"),
            ),
            (
                "x{a=\"$a\",b=~'${b:regex}'}",
                Some("x{a=\"$a\",b=~'${b:regex}'}"),
            ),
            ("x{a=\"\\\"$a\"} > $most", None),
            ("$metric", None),
            ("x[[[span]]]", None),
            ("x{a=`\\`} + $", None),
            ("x{a=\"é", Some("x{a=\"é")),
            ("x{a=\"\\", Some("x{a=\"\\")),
        ] {
            assert_eq!(
                substitute_variables(panel_query).as_deref(),
                queried,
                "{panel_query}"
            );
        }
    }
}
