//! Checks that the series that alerts, recordings and panels read are scraped.
//!
//! In: declared metrics with the catalogues of their exporters, declared expressions, and the expressions in a team's files
//! and dashboards. Out: findings at the component that declares them, or at the word in the file. This module does not know
//! which collector is used or what the series mean.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::check::rule_files;
use crate::check::version::release;
use crate::component::monitoring::{
    CustomRuleKind, KnownSeries, LocatedText, MetricFamily, jobs_of, unmatched_rules,
};
use crate::component::{
    Check, Component, Declaration, Declarations, Rule, Site, View, did_you_mean, name_of,
};
use crate::promql::{Kind, ParseError, Query, parse};
use crate::report::{Diagnostic, Origin, Report};

pub(super) const VALID_PROMQL_RULE: Rule = Rule {
    code: "L1101",
    ensures: "Ensure every expression of an alert, recording rule or panel is valid PromQL.",
    explain: r"If an expression cannot be parsed, its whole rule file is not loaded, with every other alert in it: the
server keeps using the old file, or does not start. A panel with such an expression shows an error.

The finding names the first place where the text is not valid PromQL, and the reason. Types are checked as the server
checks them: `rate` takes a range vector, `sum` does not. An expression whose value is a range vector or a string is
valid PromQL, but a rule with it never has a result.

Functions and syntax change between Prometheus releases: `holt_winters` was removed in 3.0. The Prometheus image in
`spec/images.toml` decides what is valid.",
    source: "Prometheus 3.13, querying basics, and promql/parser/parse.go",
    check: Check::Described(check_promql_syntax),
};

pub(super) const EXPORTED_SERIES_RULE: Rule = Rule {
    code: "L1102",
    ensures: "Ensure every series that an alert, recording rule or panel reads is exported by a job that is scraped.",
    explain: r"An alert on a series that no job exports never fires, and looks exactly like an alert on a healthy system.
The usual causes are a mistyped name, a name from another version of the exporter, and a renamed job.

Each job has a catalogue: the series that the pinned version of its exporter was seen to export. A selector with `job=`
is checked against that job's catalogue, one without it against all catalogues. The series of recording rules count too.

A dashboard that you add with `.dashboard(…)` gets one warning for all its unknown series, jobs and labels. Published
dashboards have panels for optional collectors and other versions of an exporter; these panels just stay empty.

A target may lack jobs that the others have, because its platform does the work of their component. If a rule in a
team's file reads one of these jobs, the rule is left out on that target, with a warning; the other targets have the
rule.",
    source: "runs of the pinned exporters",
    check: Check::Described(check_exported_series),
};

pub(super) const KNOWN_LABELS_RULE: Rule = Rule {
    code: "L1103",
    ensures: "Ensure every label matcher uses a label that the series has.",
    explain: r#"A series without a label behaves as if the label were empty. `haproxy_server_status{backend="pg"}` therefore selects
nothing, because the label is called `proxy`: the alert never fires. Conversely, `up{env!="test"}` is true for every
series without that label, so it filters nothing.

The catalogue of the job's exporter lists the labels of each series; `job`, `instance` and `host` are on all of them."#,
    source: "Prometheus 3.13, querying basics, time series selectors; runs of the pinned exporters",
    check: Check::Described(check_labels),
};

pub(super) const DOWN_ALERT_RULE: Rule = Rule {
    code: "L1104",
    ensures: "Ensure every job has an alert that fires when its targets are down.",
    explain: r"When a target is down, its series disappear, so every alert on them goes silent just when the problem is
greatest. Only `up` remains: Prometheus creates it itself, and its value is then 0.

Give the job an alert with `Alert::down(…)`, or an alert on the series with which its exporter reports whether it
reached its program, such as `redis_up`.",
    source: "Prometheus 3.13, jobs and instances",
    check: Check::Described(check_down_alerts),
};

pub(super) const UNIQUE_NAMES_RULE: Rule = Rule {
    code: "L1105",
    ensures: "Ensure jobs, rule groups, alerts of a group and recorded series are each declared once.",
    explain: r"The server refuses two jobs with the same name. Two rule groups with the same name, or two alerts with the
same name in one group, cannot be told apart by the person on call. Two recording rules for the same series write the
same samples twice if their expressions are equal, and contradictory samples if they differ.

Name them after their component: names of components are unique. An alert in a team's file needs a name that no
component uses for an alert. Two alerts in a file may have the same name if their labels differ.",
    source: "Prometheus 3.13, configuration and recording rules; promtool check rules, duplicate rules",
    check: Check::Described(check_unique_names),
};

struct Expression<'v> {
    site: ExpressionSite<'v>,
    text: &'v str,
    author: Author<'v>,
}

/// The place where an expression is used: `alert RedisDown`.
#[derive(Clone, Copy)]
enum ExpressionSite<'v> {
    /// An alert or a recording, by its name. The server evaluates it automatically.
    Rule(CustomRuleKind, &'v str),
    /// A panel of a component: its title and the title of its dashboard.
    Panel(&'v str, &'v str),
    /// A panel in a dashboard file.
    CustomPanel(&'v str),
}

impl fmt::Display for ExpressionSite<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rule(kind, name) => write!(f, "{kind} {name}"),
            Self::Panel(title, dashboard) => write!(f, "panel {title:?} of {dashboard}"),
            Self::CustomPanel(what) => f.write_str(what),
        }
    }
}

#[derive(Clone, Copy)]
enum Author<'v> {
    /// A component declares it.
    Component(&'v dyn Component),
    /// It is in a rule file.
    Team(&'v LocatedText),
    /// It is in a dashboard file, which the description passes here.
    CustomDashboard(&'v Origin),
}

impl<'v> Expression<'v> {
    /// The place and the name of its dashboard file, if it is in one. A loop adds several at one place.
    fn dashboard(&self) -> Option<(&'v Origin, &'v str)> {
        let (Author::CustomDashboard(origin), ExpressionSite::CustomPanel(panel)) =
            (self.author, self.site)
        else {
            return None;
        };
        Some((origin, panel.rsplit(" of ").next()?))
    }

    /// A finding about the text at a byte of the expression.
    fn finding(&self, rule: &Rule, at: usize, title: String, label_text: &str) -> Diagnostic {
        let finding = rule.error(title);
        match self.author {
            Author::Component(component) => finding
                .primary(
                    component.meta().name.origin.clone(),
                    format!("declares {}", self.site),
                )
                .note(format!("the expression is `{}`", self.text)),
            Author::Team(text) => finding.primary(text.place(at), label_text),
            Author::CustomDashboard(origin) => finding
                .primary(origin.clone(), label_text)
                .note(format!("the expression is `{}`", self.text)),
        }
    }
}

fn expressions<'v>(
    component: &'v dyn Component,
    declaration: &'v Declaration,
) -> Vec<Expression<'v>> {
    let mut all = Vec::new();
    let mut push = |site, text| {
        let author = Author::Component(component);
        all.push(Expression { site, text, author });
    };
    for group in &declaration.rule_groups {
        for recording in &group.recordings {
            let site = ExpressionSite::Rule(CustomRuleKind::Recording, &recording.record);
            push(site, &recording.expression);
        }
        for alert in &group.alerts {
            let site = ExpressionSite::Rule(CustomRuleKind::Alert, &alert.name);
            push(site, &alert.expression);
        }
    }
    for dashboard in &declaration.dashboards {
        for panel in &dashboard.panels {
            for (query, _) in &panel.queries {
                push(ExpressionSite::Panel(&panel.title, &dashboard.title), query);
            }
        }
    }
    all.extend(
        declaration
            .custom_queries
            .iter()
            .map(|custom_query| Expression {
                site: ExpressionSite::CustomPanel(&custom_query.what),
                text: &custom_query.expression,
                author: Author::CustomDashboard(&custom_query.origin),
            }),
    );
    all.extend(declaration.custom_rules().map(|rule| Expression {
        site: ExpressionSite::Rule(rule.kind, &rule.name.value),
        text: &rule.expression.text,
        author: Author::Team(&rule.expression),
    }));
    all
}

/// Every expression with its parsed query, or with the first place that is not valid PromQL.
fn parse_expressions<'v>(
    view: &'v View<'_>,
) -> impl Iterator<Item = (Expression<'v>, &'v Result<Query, ParseError>)> {
    let all = || {
        let declared = view.declared.iter();
        declared.flat_map(|(component, declaration)| expressions(*component, declaration))
    };
    let queries = view.queries.get_or_init(|| {
        let texts = all().map(|expression| expression.text);
        texts.map(parse).collect()
    });
    all().zip(queries)
}

/// Valid expressions with their queries. Another rule reports the others.
fn queries<'v>(view: &'v View<'_>) -> impl Iterator<Item = (Expression<'v>, &'v Query)> {
    parse_expressions(view)
        .filter_map(|(expression, query)| Some((expression, query.as_ref().ok()?)))
}

fn check_promql_syntax(view: &View<'_>, report: &mut Report) {
    let server = release(view, "Prometheus");
    for (expression, query) in parse_expressions(view) {
        let gives = query
            .as_ref()
            .map_or(Kind::InstantVector, |query| query.value_type);
        let is_rule = matches!(expression.site, ExpressionSite::Rule(..));
        if is_rule && !matches!(gives, Kind::InstantVector | Kind::Scalar) {
            let title = format!("{} never has a result", expression.site);
            let label_text = "this is not an instant vector or a scalar";
            report.push(
                expression
                    .finding(&VALID_PROMQL_RULE, 0, title, label_text)
                    .help("aggregate it to one value, for example with `max_over_time(…[5m])`"),
            );
        }
        let features = query.iter().flat_map(|query| &query.features);
        for feature in features {
            let Some((image, release)) = &server else {
                break;
            };
            if !release.has_feature(feature) {
                let title = format!("{} needs a different Prometheus version", expression.site);
                let has_no = format!("{image} has no {}", feature.name);
                let finding =
                    expression.finding(&VALID_PROMQL_RULE, feature.offset, title, &has_no);
                report.push(finding.help(match (feature.since, feature.until) {
                    (Some(since), _) => format!("write it differently, or pin {since} or a newer release"),
                    _ => "write it with another function, such as `predict_linear` or `avg_over_time`".to_owned(),
                }));
            }
        }
        if let Err(error) = query {
            let rest = &expression.text[error.offset..];
            let place = match rest.is_empty() {
                true => "at its end".to_owned(),
                false => format!("at `{}`", rest.chars().take(20).collect::<String>()),
            };
            let title = format!("{} is not valid PromQL: {}", expression.site, error.reason);
            let finding = expression.finding(&VALID_PROMQL_RULE, error.offset, title, "");
            report.push(match expression.author {
                Author::Component(_) | Author::CustomDashboard(_) => finding.note(place),
                Author::Team(_) => finding,
            });
        }
    }
}

fn check_exported_series(view: &View<'_>, report: &mut Report) {
    rule_files::check_renamed_alerts(view, &EXPORTED_SERIES_RULE, report);
    // What a target lacks may exist on another one: then the rule is left out there. What exists nowhere is reported once, for
    // the whole cluster.
    if !view.site.monitored || view.site.platform.is_some() {
        return;
    }
    let known = KnownSeries::of(view.declarations());
    let mut dashboards: BTreeMap<_, Vec<Vec<Diagnostic>>> = BTreeMap::new();
    for (expression, query) in queries(view) {
        let mut found = unknown_series(&known, &expression, query);
        let Some(dashboard) = expression.dashboard() else {
            report.extend(found);
            continue;
        };
        found.extend(unknown_labels(&known, &expression, query));
        dashboards.entry(dashboard).or_default().push(found);
    }
    for ((origin, name), queries) in dashboards {
        report.extend(empty_panels(origin, name, &queries));
    }
}

/// One warning for the findings of all queries of a dashboard. Published dashboards have panels for optional collectors.
fn empty_panels(origin: &Origin, name: &str, queries: &[Vec<Diagnostic>]) -> Option<Diagnostic> {
    const MAX_LISTED: usize = 5;
    let empty = Vec::from_iter(queries.iter().filter_map(|found| found.first()));
    if empty.is_empty() {
        return None;
    }
    let label = format!(
        "unknown series, jobs or labels in {} of its queries",
        empty.len()
    );
    let mut warning = EXPORTED_SERIES_RULE
        .warning(format!("dashboard {name} has panels that may stay empty"))
        .primary(origin.clone(), label)
        .help(r#"correct the queries, or keep them with `.accept("L1102", "REASON")`"#);
    let notes = empty.iter().map(|finding| match &finding.help {
        Some(guess) if guess.ends_with('?') => format!("{}; {guess}", finding.title),
        Some(_) | None => finding.title.clone(),
    });
    warning.notes.extend(notes.take(MAX_LISTED));
    warning.notes.dedup();
    if empty.len() > MAX_LISTED {
        warning = warning.note(format!("and {} more", empty.len() - MAX_LISTED));
    }
    Some(warning)
}

fn unknown_series(
    known: &KnownSeries<'_>,
    expression: &Expression<'_>,
    query: &Query,
) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    for selector in &query.selectors {
        let mut unknown = jobs_of(selector).unwrap_or_default();
        unknown.retain(|(job, _)| !known.jobs.contains_key(job));
        for (job, at) in &unknown {
            let title = format!("{} reads unknown job `{job}`", expression.site);
            let finding = expression.finding(&EXPORTED_SERIES_RULE, *at, title, "no such job");
            let otherwise = "use the name of a job of this cluster";
            let jobs = known.jobs.keys().copied();
            found.push(finding.help(did_you_mean(job, jobs, otherwise)));
        }
        if !unknown.is_empty() {
            continue;
        }
        let Some(series) = selector.series_name() else {
            continue;
        };
        let matching_jobs = known.matching_jobs(selector);
        if known.exports(series, &matching_jobs) {
            continue;
        }
        let title = format!("{} reads `{series}`, which no job exports", expression.site);
        let mut finding = expression.finding(
            &EXPORTED_SERIES_RULE,
            selector.offset,
            title,
            "no such series",
        );
        if let [one] = &matching_jobs[..] {
            finding = finding.note(format!(
                "job `{}` is scraped from {}",
                one.job, one.catalog.exporter
            ));
        }
        let exported = matching_jobs
            .iter()
            .flat_map(|metrics| metrics.catalog.names());
        let exported = exported.chain(known.automatic_series.names());
        let names = exported.map(|name| -> &str { name });
        let names = names.chain(known.recorded_series.iter().copied());
        let otherwise = "use a series from the catalogue of the job's exporter";
        found.push(finding.help(did_you_mean(series, names, otherwise)));
    }
    found
}

/// Reports the rules that are left out on a target.
pub(crate) fn check_omitted_rules(site: &Site<'_>, declarations: &Declarations) -> Report {
    let mut report = Report::default();
    for (rule, at) in unmatched_rules(site, declarations) {
        let target = site.platform.map_or("", |on| on.platform.name());
        let title = format!("{} is left out on `{target}`", rule.display_name());
        report.push(
            EXPORTED_SERIES_RULE
                .warning(title)
                .primary(
                    rule.expression.place(at),
                    "no job exports this on that target",
                )
                .note("the other targets have the rule")
                .help("use the platform's own monitoring on that target, or accept the warning"),
        );
    }
    report
}

fn check_labels(view: &View<'_>, report: &mut Report) {
    if !view.site.monitored {
        return;
    }
    let known = KnownSeries::of(view.declarations());
    for (expression, query) in queries(view) {
        // A dashboard gets one warning for everything, from `exported`.
        if expression.dashboard().is_none() {
            report.extend(unknown_labels(&known, &expression, query));
        }
    }
}

fn unknown_labels(
    known: &KnownSeries<'_>,
    expression: &Expression<'_>,
    query: &Query,
) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    for selector in &query.selectors {
        let Some(series) = selector.series_name() else {
            continue;
        };
        let matchers = selector.matchers.iter().filter(|matcher| {
            matcher.label != "__name__" && !MetricFamily::COMMON_LABELS.contains(&&*matcher.label)
        });
        let matchers: Vec<_> = matchers.collect();
        // Most selectors have no other condition, so the catalogues need not be read.
        if matchers.is_empty() {
            continue;
        }
        let matching_jobs = known.matching_jobs(selector);
        let families: Vec<_> = matching_jobs
            .iter()
            .map(|metrics| metrics.catalog)
            .chain([known.automatic_series])
            .filter_map(|catalogue| catalogue.family(series))
            .collect();
        if families.is_empty() {
            continue;
        }
        for matcher in matchers {
            let has = families
                .iter()
                .any(|family| family.has_label(&matcher.label));
            if !has {
                let title = format!(
                    "{} uses label `{}`, which `{series}` does not have",
                    expression.site, matcher.label
                );
                let finding =
                    expression.finding(&KNOWN_LABELS_RULE, matcher.offset, title, "no such label");
                let labels = families.iter().flat_map(|family| family.labels());
                let otherwise = "remove the matcher, or use a label that the series has";
                found.push(finding.help(did_you_mean(&matcher.label, labels, otherwise)));
            }
        }
    }
    found
}

fn check_down_alerts(view: &View<'_>, report: &mut Report) {
    if !view.site.monitored {
        return;
    }
    let alerts: Vec<&Query> = queries(view)
        .filter(|(expression, _)| {
            matches!(
                expression.site,
                ExpressionSite::Rule(CustomRuleKind::Alert, _)
            )
        })
        .map(|(_, query)| query)
        .collect();
    let up = |series: &str| series == "up" || series.ends_with("_up");
    let mut reported = BTreeSet::new();
    let selectors = alerts.iter().flat_map(|query| &query.selectors);
    for selector in selectors.filter(|selector| selector.series_name().is_some_and(up)) {
        // A selector that names no jobs covers all.
        let Some(named) = jobs_of(selector) else {
            return;
        };
        reported.extend(named.into_iter().map(|(job, _)| job));
    }
    for (component, declaration) in &view.declared {
        for metrics in &declaration.metrics {
            if !reported.contains(metrics.job.as_str()) {
                let title = format!("job `{}` has no alert for when it is down", metrics.job);
                report.push(
                    DOWN_ALERT_RULE
                        .error(title)
                        .primary(
                            component.meta().name.origin.clone(),
                            format!("`{}` is scraped, but no alert reads its `up`", metrics.job),
                        )
                        .help("add `.alert(Alert::down(…))` to the rules of the job"),
                );
            }
        }
    }
}

fn check_unique_names(view: &View<'_>, report: &mut Report) {
    let mut seen: BTreeMap<String, &dyn Component> = BTreeMap::new();
    for (what, component) in unique_names(view) {
        let Some(first) = seen.insert(what.clone(), component) else {
            continue;
        };
        report.push(
            UNIQUE_NAMES_RULE
                .error(format!("{what} is declared twice"))
                .primary(
                    component.meta().name.origin.clone(),
                    format!("`{}` declares it", name_of(component)),
                )
                .secondary(
                    first.meta().name.origin.clone(),
                    format!("`{}` declares it too", name_of(first)),
                )
                .help("name it after the component that declares it"),
        );
    }
    rule_files::check_duplicate_rules(view, &UNIQUE_NAMES_RULE, report);
}

/// Everything that may be declared only once, with the component that declares it.
fn unique_names<'v>(view: &'v View<'_>) -> Vec<(String, &'v dyn Component)> {
    let mut all = Vec::new();
    for (component, declaration) in &view.declared {
        let mut push = |what| all.push((what, *component));
        for metrics in &declaration.metrics {
            push(format!("job `{}`", metrics.job));
        }
        for group in &declaration.rule_groups {
            push(format!("rule group `{}`", group.name));
            for alert in &group.alerts {
                push(format!("alert `{}` in group `{}`", alert.name, group.name));
            }
            for recording in &group.recordings {
                push(format!(
                    "recording rule {} of `{}`",
                    recording.record, recording.expression
                ));
            }
        }
    }
    all
}
