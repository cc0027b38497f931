//! Recording rules and alerts of a component, with test cases for the alerts.
//!
//! In: expressions over one job, written by the author of the component. Out: the same expressions with the job's name
//! filled in. This module knows neither PromQL nor the program that evaluates it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use crate::literal::{Duration, Name};
use crate::plan::Procedure;

/// Rules that are evaluated together.
#[derive(Clone, Debug)]
pub struct RuleGroup {
    /// Unique in the cluster. Built-in components use the name of the job.
    pub name: Name,
    /// Series that are computed from others. Name aggregates `job:…`, because federation takes series with that prefix.
    pub recordings: Vec<RecordingRule>,
    /// Alerts.
    pub alerts: Vec<Alert>,
    /// The procedure that helps with an alert, by the alert's name.
    pub procedures: BTreeMap<&'static str, &'static str>,
}

/// A series that is computed from others.
#[derive(Clone, Debug)]
pub struct RecordingRule {
    /// Its name: `level:metric:operations`.
    pub record: String,
    /// Its expression, in PromQL.
    pub expression: String,
}

/// A condition that operators are notified about.
#[derive(Clone, Debug)]
pub struct Alert {
    /// Its name: `RedisDown`. Two components of the same kind have alerts with the same names, each for its own job. An
    /// alert that fires when its job has no series needs a unique name, because it also fires in the test cases of the
    /// other components.
    pub name: Cow<'static, str>,
    /// The PromQL expression. The alert fires while it has a result.
    pub expression: String,
    /// How long the condition must hold before the alert fires.
    pub for_duration: Duration,
    /// How quickly an operator must react.
    pub severity: Severity,
    /// The problem in one line. It can use labels of the series: `{{ $labels.instance }}`.
    pub summary: String,
    /// What the problem means and what to do. It can use labels of the series, like the summary.
    pub action: String,
    /// Test cases: series for which the alert fires, and series for which it does not.
    pub tests: Vec<AlertTest>,
}

/// How quickly an operator must react.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[lurus_macros::manual]
pub enum Severity {
    /// For information only.
    Info,
    /// React within a working day.
    Warning,
    /// React immediately.
    Critical,
}

/// A test case for an alert: given these series, does it fire?
#[derive(Clone, Debug)]
pub struct AlertTest {
    /// Series with one value per minute, in the notation of `promtool test rules`.
    pub series: Vec<(String, String)>,
    /// When the alert is evaluated, counted from the first value.
    pub at: Duration,
    /// The labels of each alert that fires at that time, without `alertname` and `severity`; empty if none fires.
    pub expected_alerts: Vec<Vec<(&'static str, String)>>,
}

impl RuleGroup {
    /// Names the procedure of the component that helps with an alert, by the alert's name and the
    /// procedure's [identifier](crate::plan::Procedure::id). The alert links to it. An alert
    /// without a procedure links to a section with its summary and action.
    #[must_use]
    pub fn procedures(mut self, helping: &[(&'static str, &'static str)]) -> Self {
        self.procedures.extend(helping.iter().copied());
        self
    }

    /// The anchor of an alert's section, on the page of its component.
    pub(crate) fn section_anchor(&self, alert: &str) -> String {
        let id = self.procedure_of(alert);
        Procedure::anchor(&id.map_or_else(|| alert.to_lowercase(), str::to_owned))
    }

    /// The procedure of an alert. For names that are made at compile time, a key may begin or end with `*`.
    fn procedure_of(&self, alert: &str) -> Option<&'static str> {
        let matches = |key: &str| match key.split_once('*') {
            Some((start, end)) => alert.starts_with(start) && alert.ends_with(end),
            None => key == alert,
        };
        self.procedures
            .iter()
            .find(|(key, _)| matches(key))
            .map(|(_, id)| *id)
    }

    /// An empty group of rules over one job, named after the job.
    ///
    /// In the expressions, series and labels that you add, `$job` stands for `job="<its name>"`, to be written between
    /// braces, and `$name` stands for the job's name. Use them, so that two components of the same kind do not read
    /// each other's series.
    pub fn of(job: &Name) -> Self {
        Self {
            name: job.clone(),
            recordings: Vec::new(),
            alerts: Vec::new(),
            procedures: BTreeMap::new(),
        }
    }

    /// Adds a recording rule.
    #[must_use]
    pub fn record(mut self, record: &str, expression: &str) -> Self {
        self.recordings.push(RecordingRule {
            record: record.to_owned(),
            expression: fill_job_placeholders(&self.name, expression),
        });
        self
    }

    /// Adds an alert.
    #[must_use]
    pub fn alert(mut self, mut alert: Alert) -> Self {
        let fill = |text: &mut String| *text = fill_job_placeholders(&self.name, text);
        fill(&mut alert.expression);
        for test_case in &mut alert.tests {
            test_case
                .series
                .iter_mut()
                .for_each(|(series, _)| fill(series));
            let labels = test_case.expected_alerts.iter_mut().flatten();
            labels.for_each(|(_, value)| fill(value));
        }
        self.alerts.push(alert);
        self
    }
}

/// Fills in `$job` and `$name` in a text.
pub(super) fn fill_job_placeholders(job: &Name, text: &str) -> String {
    let mut out = String::with_capacity(text.len() + job.as_str().len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('$') {
        out += before;
        rest = if let Some(after) = after.strip_prefix("job") {
            out.extend(["job=\"", job.as_str(), "\""]);
            after
        } else if let Some(after) = after.strip_prefix("name") {
            out += job.as_str();
            after
        } else {
            out.push('$');
            after
        };
    }
    out + rest
}

impl Alert {
    /// An alert that fires when this expression has had a result for this long.
    pub fn new(
        name: impl Into<Cow<'static, str>>,
        severity: Severity,
        for_duration: Duration,
        expression: impl Into<String>,
    ) -> Self {
        Self {
            name: name.into(),
            expression: expression.into(),
            for_duration,
            severity,
            summary: String::new(),
            action: String::new(),
            tests: Vec::new(),
        }
    }

    /// An alert for targets of the job that have not responded for two minutes. Summary and action can use the labels
    /// `instance` and `host`.
    pub fn down(
        name: &'static str,
        severity: Severity,
        summary: impl Into<String>,
        action: impl Into<String>,
    ) -> Self {
        let series = "up{$job,instance=\"a\",host=\"h\"}";
        Self::new(name, severity, Duration::minutes(2), "up{$job} == 0")
            .says(summary, action)
            .fires(
                &[(series, "0x60")],
                &[("job", "$name"), ("instance", "a"), ("host", "h")],
            )
            .silent(&[(series, "1x60")])
    }

    /// Sets the summary, which is one line, and the action to take.
    #[must_use]
    pub fn says(mut self, summary: impl Into<String>, action: impl Into<String>) -> Self {
        (self.summary, self.action) = (summary.into(), action.into());
        self
    }

    /// Adds a test case: with these series, one alert with these labels is firing two minutes after its hold time.
    #[must_use]
    pub fn fires(self, series: &[(&str, &str)], labels: &[(&'static str, &str)]) -> Self {
        let labels = labels
            .iter()
            .map(|(label, value)| (*label, (*value).to_owned()))
            .collect();
        self.with_test(series, vec![labels])
    }

    /// Adds a test case: with these series, the alert is not firing two minutes after its hold time.
    #[must_use]
    pub fn silent(self, series: &[(&str, &str)]) -> Self {
        self.with_test(series, Vec::new())
    }

    fn with_test(
        mut self,
        series: &[(&str, &str)],
        expected_alerts: Vec<Vec<(&'static str, String)>>,
    ) -> Self {
        self.tests.push(AlertTest {
            series: series
                .iter()
                .map(|(series, values)| ((*series).to_owned(), (*values).to_owned()))
                .collect(),
            at: Duration::secs(self.for_duration.as_secs() + 120),
            expected_alerts,
        });
        self
    }
}

impl Severity {
    /// Every severity, from the lowest to the highest.
    pub const ALL: [Self; 3] = [Self::Info, Self::Warning, Self::Critical];
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Info => "info",
            Self::Warning => "warning",
            Self::Critical => "critical",
        })
    }
}
