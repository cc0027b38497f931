//! Prometheus: scrapes the metrics of everything in the cluster, and evaluates every component's
//! alerts.
//!
//! Servers do not know each other. Each scrapes everything and keeps its own copy, so losing one
//! server loses neither series nor alerts. Alertmanager removes duplicate notifications. A second
//! Prometheus may federate the aggregates of the first one, for a view over longer periods or
//! several sites. It scrapes nothing else: a full copy of the series would be another server, not a
//! summary.

mod check;
mod instances;
mod jobs;
mod lower;
mod monitoring;
mod operations;
mod producers;
mod rules;
mod tokens;

#[cfg(test)]
mod tests;

use std::any::Any;

use crate::component::monitoring::{CustomRules, Observer, ObserverTarget, RuleGroup};
use crate::component::{
    Cluster, Component, Data, Declaration, Endpoint, EndpointRef, Group, Lowering, Need, Reach,
    Site, Survival, place,
};
use crate::guarantees::Kind;
use crate::literal::{Duration, Name, Port, Size, Url};
use crate::localization::Words;
use crate::model::{Described as _, Meta, RuleFile, Setting, Upgrade};
use crate::plan::{ClientAccess, Details, Procedure, Workload};
use crate::product::alertmanager::AlertmanagerRef;
use crate::product::common::{no_downgrade, probe};
use crate::report::Origin;

pub(crate) use check::RULES;

/// Prometheus servers that each scrape all metrics and evaluate all alerts.
#[derive(Component, Clone, Debug)]
#[component(kind = "prometheus")]
pub struct Prometheus {
    meta: Meta,
    /// The Alertmanager that receives the alerts.
    #[option(
        default = "that of the Prometheus that it federates, or none",
        cost = "reload",
        manual,
        call = ".alertmanager(&alertmanager)"
    )]
    alertmanager: Option<Setting<AlertmanagerRef>>,
    /// Federation: another Prometheus whose aggregates (`job:…`) this one scrapes. It then scrapes
    /// nothing else.
    ///
    /// On the same host as the other one, it needs another `.port(…)`. Grafana gets it as a further datasource, which only your own
    /// dashboards can use, because the generated ones need the series that it lacks.
    #[option(
        default = "none",
        cost = "reload",
        manual,
        call = ".federating(&prometheus)"
    )]
    federating: Option<Setting<PrometheusRef>>,
    /// Retention period of series, unless the volume fills up first. Shortening it deletes older
    /// series.
    #[option(default_value = "15d", cost = "data-danger")]
    retention: Option<Setting<Duration>>,
    /// Disk space for series on each server, in bytes. The oldest series are deleted when 80 % of
    /// it is used.
    #[option(default_value = "10GiB", cost = "data-danger")]
    disk: Option<Setting<Size>>,
    /// Time between two scrapes of a target, and between two evaluations of a rule.
    #[option(default_value = "15s", cost = "reload")]
    scrape_interval: Option<Setting<Duration>>,
    /// Scrape timeout: how long a target may take to respond, at most the scrape interval.
    #[option(
        default = "10s, or the interval when that is shorter",
        cost = "reload",
        call = r#".scrape_timeout("10s")"#
    )]
    scrape_timeout: Option<Setting<Duration>>,
    /// The team's own rules, in Prometheus rule files. The servers evaluate them together with the
    /// rules of the components.
    #[option(
        each = "rule_files",
        cost = "reload",
        manual,
        call = ".rule_files(inventory::alert_rules())"
    )]
    rule_files: Vec<Setting<RuleFile>>,
    /// URL of the runbook, for the link in each alert. If it is that of the generated front page, and so ends in
    /// `/book/hosts/README.md`, each alert links straight to its procedure. Any other page needs an anchor with the name of each
    /// alert, such as `https://wiki.example.com/runbook#redisdown`; a copy of the front page has these anchors.
    #[option(
        default = "alerts carry the path of their procedure in the cluster's generated folder",
        cost = "reload"
    )]
    runbooks: Option<Setting<Url>>,
    /// Port for the web interface, queries and its own metrics.
    #[option(default_value = "9090", cost = "recreate")]
    port: Option<Setting<Port>>,
}

const WEB: &str = "web";
const SERVERS: &str = "servers";

/// The memory limit of a server, unless the description sets one. It is enough for a few hundred thousand series.
const DEFAULT_MEMORY: Size = Size::gib(1);

#[lurus_macros::manual]
impl PrometheusRef {
    /// Any server, for queries. Each server has all series.
    pub fn queries(&self) -> EndpointRef {
        EndpointRef::new(self, WEB)
    }

    /// Every server, for clients that read from each of them.
    pub fn servers(&self) -> EndpointRef {
        EndpointRef::new(self, SERVERS)
    }
}

impl Prometheus {
    /// Sends alerts to this Alertmanager.
    #[track_caller]
    #[must_use]
    pub fn alertmanager(mut self, alertmanager: &AlertmanagerRef) -> Self {
        let new = Setting::new(alertmanager.clone(), Origin::caller());
        let help = "name one `Alertmanager`, and give it all hosts and receivers";
        self.meta
            .set_once("alertmanager", &mut self.alertmanager, new, help);
        self
    }

    /// Federates the aggregates of this Prometheus, and scrapes nothing else.
    #[track_caller]
    #[must_use]
    pub fn federating(mut self, prometheus: &PrometheusRef) -> Self {
        let new = Setting::new(prometheus.clone(), Origin::caller());
        let help = "remove one";
        self.meta
            .set_once("federating", &mut self.federating, new, help);
        self
    }

    /// Evaluates these rule files together with the rules of the components. `.rule_files(alert_rules())` takes every
    /// file of `spec/rules/`. Their expressions are checked against the metrics that the jobs of this cluster export.
    #[track_caller]
    #[must_use]
    pub fn rule_files(mut self, files: impl IntoIterator<Item = RuleFile>) -> Self {
        let origin = Origin::caller();
        let files = files.into_iter();
        self.rule_files
            .extend(files.map(|file| Setting::new(file, origin.clone())));
        self
    }

    /// Its Alertmanager. A federation needs one too: when all its sources are down, nothing else can say so.
    fn sends_to(&self, site: &Site<'_>) -> Option<AlertmanagerRef> {
        let of_source = || {
            let name = self.federating.as_ref()?.value.name();
            let source =
                all_prometheus(site.description).find(|other| other.meta.name.value == *name)?;
            source.alertmanager.as_ref()
        };
        self.alertmanager
            .as_ref()
            .or_else(of_source)
            .map(|set| set.value.clone())
    }

    fn interval(&self) -> Duration {
        self.scrape_interval_or_default().value
    }

    fn timeout(&self) -> Duration {
        self.scrape_timeout
            .as_ref()
            .map_or(Duration::secs(10).min(self.interval()), |set| set.value)
    }
}

fn all_prometheus(cluster: &Cluster) -> impl Iterator<Item = &Prometheus> {
    cluster
        .components
        .iter()
        .filter_map(|component| (component.as_ref() as &dyn Any).downcast_ref())
}

/// Every Prometheus that federates this one.
pub(in crate::product) fn federations_of(
    source: &PrometheusRef,
    cluster: &Cluster,
) -> Vec<PrometheusRef> {
    all_prometheus(cluster)
        .filter(|other| {
            other
                .federating
                .as_ref()
                .is_some_and(|set| set.value.name() == source.name())
        })
        .map(Prometheus::reference)
        .collect()
}

/// The rules that a component evaluates itself if it is a federation. No declaration has them, because the sources evaluate all
/// declared ones.
pub(crate) fn federation_rules(cluster: &Cluster, component: &Name) -> Option<RuleGroup> {
    all_prometheus(cluster)
        .any(|prometheus| {
            prometheus.meta.name.value == *component && prometheus.federating.is_some()
        })
        .then(|| monitoring::federation_alerts(component))
}

impl Component for Prometheus {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (web, origin) = self.port_or_default().into_parts();
        let members = place(meta, site, DEFAULT_MEMORY, &[(WEB.into(), web, origin)]);
        let servers = Group {
            readiness: Some(probe(WEB, "/-/ready")),
            ..Group::new(name.clone(), members)
        };
        let alertmanager = self.sends_to(site);
        let alerting = alertmanager
            .iter()
            .map(|to| ObserverTarget::Endpoint(to.members()));
        let observed = alerting.chain(self.collects_metrics().then_some(ObserverTarget::Metrics));
        let sends = alertmanager.is_some();
        let files = self.rule_files.iter();
        let observer = |scope| Observer {
            group: name.clone(),
            scope,
        };
        let need = |source: &Setting<PrometheusRef>| Need {
            group: name.clone(),
            endpoint: source.value.servers(),
            origin: source.origin.clone(),
        };
        let what = Words::new("one Prometheus server", "任意一台 Prometheus 服务器");
        let endpoint = |endpoint, reach| Endpoint::new(endpoint, "http", name.clone(), WEB, reach);
        Declaration {
            image: Some("prometheus"),
            endpoints: vec![endpoint(WEB, Reach::Any), endpoint(SERVERS, Reach::Each)],
            needs: self.federating.iter().map(need).collect(),
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![monitoring::rules(name, self.collects_metrics(), sends)],
            custom_rules: files.map(|file| CustomRules::read(&file.value)).collect(),
            dashboards: vec![monitoring::dashboard(name)],
            observers: observed.map(observer).collect(),
            survival: vec![Survival::any(what, servers.member_names())],
            groups: vec![servers],
            ..Declaration::default()
        }
    }

    fn collects_metrics(&self) -> bool {
        self.federating.is_none()
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        const { &[no_downgrade("prometheus")] }
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(Data::Expendable(Words::new(
            "It resumes scraping at once; earlier metrics are lost.",
            "会立即重新采集指标；此前的图表数据会丢失。",
        )))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        let group = &self.meta.name.value;
        vec![lowering.client_access(&self.meta, "prometheus", group, &WEB.into())]
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        let mut writer = details.fact_writer(&self.meta.name.value, Kind::Durability);
        let retention = self.retention_or_default().value;
        writer.ensures(&format!("retention >= {retention}"));
        writer.ensures(&format!("size limit >= {}", self.disk_or_default().value));
        let mut writer = details.fact_writer(&self.meta.name.value, Kind::Alerting);
        writer.ensures(&format!("scrape interval <= {}", self.interval()));
        if self.sends_to(&lowering.site).is_some() {
            writer.ensures("that its alerts reach an Alertmanager");
        }
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }
}
