//! The metric series that exist on a target: those that jobs export, and those that rules record.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::component::monitoring::{CustomRule, CustomRuleKind, MetricCatalog, Metrics};
use crate::component::{Declaration, Declarations, Site, View};
use crate::literal::Name;
use crate::promql::{MatchOp, Query, Selector, parse};

/// Jobs by name, the series that every target has, and the series that rules record.
pub(crate) struct KnownSeries<'v> {
    pub(crate) jobs: BTreeMap<&'v str, &'v Metrics>,
    pub(crate) automatic_series: MetricCatalog,
    pub(crate) recorded_series: BTreeSet<&'v str>,
}

impl<'v> KnownSeries<'v> {
    pub(crate) fn of(declared: impl Iterator<Item = &'v Declaration>) -> Self {
        let mut jobs: BTreeMap<&str, &Metrics> = BTreeMap::new();
        let mut recorded_series: BTreeSet<&str> = BTreeSet::new();
        for declaration in declared {
            for metrics in &declaration.metrics {
                jobs.insert(metrics.job.as_str(), metrics);
            }
            let recordings = declaration.rule_groups.iter();
            let recordings = recordings.flat_map(|group| &group.recordings);
            recorded_series.extend(recordings.map(|recording| recording.record.as_str()));
            let rules = declaration.custom_rules();
            let custom_recordings = rules.filter(|rule| rule.kind == CustomRuleKind::Recording);
            recorded_series.extend(custom_recordings.map(|rule| rule.name.value.as_str()));
        }
        Self {
            jobs,
            automatic_series: MetricCatalog::AUTOMATIC_SERIES,
            recorded_series,
        }
    }

    /// True when a selector can match something. If it names several jobs, one existing job is enough.
    pub(crate) fn can_match(&self, selector: &Selector) -> bool {
        let named = jobs_of(selector);
        let is_job = |(job, _): &(&str, usize)| self.jobs.contains_key(job);
        named.is_none_or(|named| named.iter().any(is_job))
            && selector
                .series_name()
                .is_none_or(|series| self.exports(series, &self.matching_jobs(selector)))
    }

    /// True when one of these jobs exports a series, a rule records it, or the collector adds it for every target.
    pub(crate) fn exports(&self, series: &str, jobs: &[&Metrics]) -> bool {
        let mut jobs = jobs.iter();
        self.recorded_series.contains(series)
            || self.automatic_series.family(series).is_some()
            || jobs.any(|metrics| metrics.catalog.family(series).is_some())
    }

    /// The jobs that a selector covers: those that it names, or all.
    pub(crate) fn matching_jobs(&self, selector: &Selector) -> Vec<&'v Metrics> {
        match jobs_of(selector) {
            Some(named) => named
                .into_iter()
                .filter_map(|(job, _)| self.jobs.get(job).copied())
                .collect(),
            None => self.jobs.values().copied().collect(),
        }
    }
}

/// The rules in the team's files that match nothing on a target, because the component that exports the series is left
/// out there. Each comes with the byte position of the selector in its expression. Empty when the view is of the whole
/// cluster.
pub(crate) fn unmatched_rules<'v>(
    site: &Site<'_>,
    declarations: &'v Declarations,
) -> Vec<(&'v CustomRule, usize)> {
    let declared = || declarations.values().map(|declaration| &**declaration);
    let mut rules: Vec<(&CustomRule, Query)> = declared()
        .flat_map(Declaration::custom_rules)
        .filter_map(|rule| Some((rule, parse(&rule.expression.text).ok()?)))
        .collect();
    let mut silent = Vec::new();
    let Some(platform) = site.platform.filter(|_| !rules.is_empty()) else {
        return silent;
    };
    let whole = LazyCell::new(|| View::new(platform.cluster));
    let all = LazyCell::new(|| KnownSeries::of(whole.declarations()));
    let mut known = KnownSeries::of(declared());
    loop {
        let found = rules.iter().enumerate().find_map(|(index, (_, query))| {
            let mut selectors = query.selectors.iter();
            let lost =
                selectors.find(|selector| !known.can_match(selector) && all.can_match(selector))?;
            Some((index, lost.offset))
        });
        let Some((index, at)) = found else {
            return silent;
        };
        let (rule, _) = rules.remove(index);
        silent.push((rule, at));
        // The rule is gone on this target, and so is the series that it records.
        let name = rule.name.value.as_str();
        let records = |rule: &CustomRule| {
            rule.kind == CustomRuleKind::Recording && rule.name.value.as_str() == name
        };
        if records(rule) && !rules.iter().any(|(other, _)| records(other)) {
            known.recorded_series.remove(name);
        }
    }
}

/// The jobs that a selector names, each with its byte position: `job="a"` or `job=~"a|b"`.
pub(crate) fn jobs_of(selector: &Selector) -> Option<Vec<(&str, usize)>> {
    let mut matchers = selector.matchers.iter();
    let matcher = matchers.find(|matcher| matcher.label == "job")?;
    match matcher.op {
        // A variable of a dashboard: its value is chosen in the browser.
        MatchOp::Equal if matcher.value.starts_with(['$', '[']) => None,
        MatchOp::Equal => Some(vec![(&matcher.value, matcher.value_offset)]),
        MatchOp::Matches => {
            let mut at = matcher.value_offset;
            let named = matcher.value.split('|').map(|name| {
                let begins = at;
                at += name.len() + 1;
                // Names have no characters that need escaping, so the text in the file equals the parsed text.
                name.parse::<Name>().is_ok().then_some((name, begins))
            });
            named.collect()
        }
        MatchOp::NotEqual | MatchOp::NotMatches => None,
    }
}
