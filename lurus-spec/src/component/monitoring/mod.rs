//! What components declare about their metrics: where to scrape them, the names of the series, and the rules and panels
//! that use them.
//!
//! In: what a component knows about its product. Out: data from which a metrics collector writes its scrape jobs, rule
//! files, rule tests and dashboards. This module knows no collector, so a new component with metrics is monitored
//! without changes to the collector.

mod dashboard;
mod exporter;
mod known_series;
mod rule_files;
mod rules;

use std::cmp::Ordering;
use std::fmt;

use crate::component::EndpointRef;
use crate::literal::Name;
use crate::plan::PortName;

pub use dashboard::{CustomQuery, Dashboard, Panel, PanelView, Unit};
pub(crate) use exporter::METRICS_PORT_NAME;
pub use exporter::{exporter_resources, place_exporters};
pub(crate) use known_series::{KnownSeries, jobs_of, unmatched_rules};
pub use rule_files::{
    CustomRule, CustomRuleGroup, CustomRuleKind, CustomRules, Located, LocatedText,
};
pub use rules::{Alert, AlertTest, RecordingRule, RuleGroup, Severity};

/// Members of a group publish metrics over HTTP, in the OpenMetrics text format.
#[derive(Clone, Debug)]
pub struct Metrics {
    /// The name of the scrape job: the label `job` of every series. Unique in the cluster.
    pub job: Name,
    /// The group that publishes the metrics.
    pub group: Name,
    /// The port to scrape.
    pub port: PortName,
    /// The HTTP path to scrape: `/metrics`.
    pub path: &'static str,
    /// The query parameters of the request, by name.
    pub parameters: Vec<(&'static str, String)>,
    /// For an exporter that runs beside each member of another group and queries that member: the other group. The
    /// label `instance` then has the name of the queried member, or the exporter's own name for series about the
    /// exporter itself.
    pub sidecar_of: Option<Name>,
    /// For an exporter that gets its target with each request: the group to query, with one scrape per member. The
    /// exporter on the member's own host is used if there is one.
    pub probe_target: Option<ProbeTarget>,
    /// The series that the exporter returns.
    pub catalog: MetricCatalog,
}

/// The group that an exporter queries. The member's address is sent in the request parameter `target`.
#[derive(Clone, Debug)]
pub struct ProbeTarget {
    /// The group.
    pub group: Name,
    /// The port of the group.
    pub port: PortName,
    /// The text before `address:port` in the parameter: `redis://`.
    pub scheme: &'static str,
}

/// The series that one version of an exporter exports, from its sources and from runs. `tests/compiler/alerts.rs` compares the version
/// with the pinned image.
///
/// Each series has one line with its name, type and comma-separated labels, with tabs in between. The lines are sorted
/// by name. The labels `job`, `instance` and `host` are left out, and `*` stands for labels that only a running system
/// knows. A histogram or a summary has one line; its `_bucket`, `_sum`, `_count`, `le` and `quantile` are implied. If
/// an exporter builds names at run time, the line has their common prefix: `node_hwmon_*`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct MetricCatalog {
    /// The exporter and its version, as shown in findings: `redis_exporter 1.88.0`.
    pub exporter: &'static str,
    /// The lines.
    pub lines: &'static str,
}

/// One family of series of a [`MetricCatalog`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetricFamily {
    /// `counter`, `gauge`, `histogram`, `summary` or `untyped`.
    pub kind: &'static str,
    labels: &'static str,
}

impl Metrics {
    /// Each member of a group publishes its own metrics on `/metrics`. Set anything else with
    /// `Metrics { beside: …, ..Metrics::new(…) }`.
    ///
    /// # Panics
    /// When the lines are not sorted by name, because its series would then not be found.
    pub fn new(
        job: &Name,
        group: &Name,
        port: impl Into<PortName>,
        exporter: &'static str,
        lines: &'static str,
    ) -> Self {
        let catalog = MetricCatalog { exporter, lines };
        assert!(
            catalog.names().is_sorted(),
            "the catalogue of {exporter} is not sorted by name"
        );
        Self {
            job: job.clone(),
            group: group.clone(),
            port: port.into(),
            path: "/metrics",
            parameters: Vec::new(),
            sidecar_of: None,
            probe_target: None,
            catalog,
        }
    }
}

impl MetricCatalog {
    /// The series that a collector adds automatically for every target and every rule.
    pub(crate) const AUTOMATIC_SERIES: Self = Self {
        exporter: "the collector",
        lines: include_str!("synthetic.tsv"),
    };

    /// The family of a series, by the name of the series: `x_bucket` belongs to the histogram `x`.
    pub fn family(&self, series: &str) -> Option<MetricFamily> {
        self.find_line(series)
            .or_else(|| {
                ["_bucket", "_sum", "_count"].into_iter().find_map(|part| {
                    self.find_line(series.strip_suffix(part)?)
                        .filter(|family| matches!(family.kind, "histogram" | "summary"))
                })
            })
            .or_else(|| {
                let mut words = series.match_indices('_');
                words.find_map(|(at, _)| self.find_line(&format!("{}*", &series[..=at])))
            })
    }

    /// Finds the line of a name by binary search, since the lines are sorted.
    fn find_line(&self, name: &str) -> Option<MetricFamily> {
        let mut rest = self.lines;
        while !rest.is_empty() {
            let middle = rest.floor_char_boundary(rest.len() / 2);
            let begin = rest[..middle].rfind('\n').map_or(0, |end| end + 1);
            let (before, from) = rest.split_at(begin);
            // A tab sorts before every character of a name.
            let known = &from.as_bytes()[..from.len().min(name.len() + 1)];
            match name.bytes().chain(*b"\t").cmp(known.iter().copied()) {
                Ordering::Less => rest = before,
                Ordering::Greater => rest = from.split_once('\n').map_or("", |(_, after)| after),
                Ordering::Equal => {
                    let line = from.lines().next().unwrap_or_default();
                    let mut fields = line.split('\t').skip(1);
                    return Some(MetricFamily {
                        kind: fields.next().unwrap_or_default(),
                        labels: fields.next().unwrap_or_default(),
                    });
                }
            }
        }
        None
    }

    /// The names of all families, in order, without those that an exporter builds at run time.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.lines
            .lines()
            .filter_map(|line| line.split('\t').next())
            .filter(|name| !name.ends_with('*'))
    }
}

impl MetricFamily {
    /// The labels that the series of every family have.
    pub(crate) const COMMON_LABELS: [&str; 3] = ["job", "instance", "host"];

    /// The known labels of the family, without those of [`MetricFamily::COMMON_LABELS`].
    pub fn labels(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.labels.split(',').filter(|label| !label.is_empty())
    }

    /// True when series of the family have this label.
    pub(crate) fn has_label(&self, label: &str) -> bool {
        let by_kind = [("le", "histogram"), ("quantile", "summary")];
        Self::COMMON_LABELS.contains(&label)
            || by_kind.contains(&(label, self.kind))
            || self
                .labels
                .split(',')
                .any(|known| known == label || known == "*")
    }
}

impl fmt::Debug for MetricCatalog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Catalogue").field(&self.exporter).finish()
    }
}

/// A group that connects to other components to observe them. It does not need them, so it has no place in the start
/// order after them.
#[derive(Clone, Debug)]
pub struct Observer {
    /// The group that opens the connections.
    pub group: Name,
    /// What it connects to.
    pub scope: ObserverTarget,
}

/// What an [`Observer`] connects to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObserverTarget {
    /// Every port with metrics.
    Metrics,
    /// Every readiness port on the observer's own host.
    Readiness,
    /// One endpoint, to which the observer sends notifications when it exists.
    Endpoint(EndpointRef),
}
