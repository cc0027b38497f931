//! Grafana, with a dashboard for every component and a Prometheus and its federations as datasources.
//!
//! Components declare their panels. This module writes them as dashboard files, which are not edited by hand. A team's own
//! dashboards are files beside the description, and are checked against the same datasources and series. Instances are
//! independent: each has all dashboards, and its own users and preferences.
//!
//! Logs have no datasource here: ClickHouse needs a plugin that the image lacks.

mod check;
mod custom_queries;
mod dashboard;
mod import;
mod leaves;
mod lower;
mod monitoring;
mod operations;
mod rotation;
mod routes;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;

use crate::component::monitoring::{Observer, ObserverTarget};
use crate::component::{
    Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FreeText, Group, Lowering, Need,
    Reach, SecretDeclaration, Site, Survival, TextLocation, place,
};
use crate::literal::{Input, Name, Port, Size};
use crate::localization::Words;
use crate::model::{Meta, Setting, Upgrade};
use crate::plan::{Procedure, Rotation, Workload};
use crate::product::common::{no_downgrade, probe};
use crate::product::prometheus::{PrometheusRef, federations_of};
use crate::report::Origin;

pub(crate) use check::RULES;

/// Grafana, with a dashboard for every component that has panels.
#[derive(Component, Clone, Debug)]
#[component(kind = "grafana")]
pub struct Grafana {
    meta: Meta,
    /// The Prometheus that dashboards query. Its name is the uid of the datasource. Each Prometheus that federates it
    /// becomes a datasource too.
    #[option(
        default = "none",
        cost = "restart",
        manual,
        call = ".datasource(&prometheus)"
    )]
    datasource: Option<Setting<PrometheusRef>>,
    /// A dashboard of your own: a name, and the JSON that Grafana exports.
    #[option(
        each = "dashboard",
        cost = "nothing",
        manual,
        call = r#".dashboard("shop", include_str!("shop.json"))"#
    )]
    dashboards: Vec<Setting<CustomDashboard>>,
    /// Port for the web interface.
    #[option(default_value = "3000", cost = "recreate")]
    port: Option<Setting<Port>>,
}

/// A dashboard that the author of the description added.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CustomDashboard {
    name: Name,
    /// The JSON, as it was written.
    text: String,
}

impl fmt::Display for CustomDashboard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)
    }
}

const WEB: &str = "web";

/// What has to survive a loss, and how to achieve that.
const ANY_INSTANCE: &str = "one Grafana";
const ADVICE: &str =
    "add an instance elsewhere, which has its own users and needs `.sticky()` routes";

/// The memory limit of an instance, unless the description sets one.
const MEMORY: Size = Size::mib(512);

#[lurus_macros::manual]
impl GrafanaRef {
    /// The web interface of any instance.
    pub fn pages(&self) -> EndpointRef {
        EndpointRef::new(self, WEB)
    }
}

impl Grafana {
    /// Uses this Prometheus as the datasource of all dashboards.
    #[track_caller]
    #[must_use]
    pub fn datasource(mut self, prometheus: &PrometheusRef) -> Self {
        let new = Setting::new(prometheus.clone(), Origin::caller());
        let help = "name one Prometheus; with `.federating(…)`, it has the series of another";
        self.meta
            .set_once("datasource", &mut self.datasource, new, help);
        self
    }

    /// Adds a dashboard of your own: `.dashboard("orders", include_str!("dashboards/orders.json"))`. Its panels name
    /// the datasource by its uid, which is the name of the Prometheus, or by a variable or an input of the dashboard.
    #[track_caller]
    #[must_use]
    pub fn dashboard(mut self, name: impl Into<Input<Name>>, json: &str) -> Self {
        let origin = Origin::caller();
        if let Some(name) = self.meta.take("dashboard", name.into(), &origin) {
            let text = json.to_owned();
            self.dashboards
                .push(Setting::new(CustomDashboard { name, text }, origin));
        }
        self
    }

    /// The default datasource, and then its federations.
    fn sources(&self, cluster: &Cluster) -> Vec<PrometheusRef> {
        let Some(set) = &self.datasource else {
            return Vec::new();
        };
        [vec![set.value.clone()], federations_of(&set.value, cluster)].concat()
    }

    /// The JSON of the author's dashboards.
    pub(in crate::product) fn dashboard_texts(&self) -> impl Iterator<Item = FreeText> {
        let dashboards = self.dashboards.iter();
        dashboards.map(|set| {
            FreeText::new(
                TextLocation::Option("dashboard"),
                &set.value.text,
                &set.origin,
            )
        })
    }
}

impl Component for Grafana {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (web, origin) = self.port_or_default().into_parts();
        let members = place(meta, site, MEMORY, &[(WEB.into(), web, origin)]);
        let instances = Group {
            readiness: Some(probe(WEB, "/api/health")),
            ..Group::new(name.clone(), members)
        };
        let what = Words::new(ANY_INSTANCE, "任意一个 Grafana 实例");
        let need = |set: &Setting<PrometheusRef>| Need {
            group: name.clone(),
            endpoint: set.value.queries(),
            origin: set.origin.clone(),
        };
        let secret = |suffix, english: &'static str, chinese: &'static str| {
            SecretDeclaration::new(meta, suffix, Words::new(english, chinese))
        };
        // Not a need, because Grafana serves without it.
        let observer = |federation: &PrometheusRef| Observer {
            group: name.clone(),
            scope: ObserverTarget::Endpoint(federation.queries()),
        };
        Declaration {
            image: Some("grafana"),
            endpoints: vec![Endpoint::new(WEB, "http", name.clone(), WEB, Reach::Any)],
            needs: self.datasource.iter().map(need).collect(),
            observers: self
                .sources(site.description)
                .iter()
                .skip(1)
                .map(observer)
                .collect(),
            survival: vec![Survival::any(what, instances.member_names())],
            remedies: [(ANY_INSTANCE.to_owned(), ADVICE.to_owned())].into(),
            groups: vec![instances],
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![monitoring::rules(name)],
            dashboards: vec![monitoring::dashboard(name)],
            custom_queries: self
                .dashboards
                .iter()
                .flat_map(custom_queries::queries)
                .collect(),
            secrets: vec![
                secret(
                    "admin-password",
                    "the password of Grafana's admin user, set on first start",
                    "Grafana 的 admin 用户（首次启动时生效）",
                ),
                secret(
                    "secret-key",
                    "the key with which Grafana encrypts passwords in its database",
                    "Grafana 加密其数据库中的密码",
                ),
            ],
            data_secrets: BTreeSet::from(
                ["admin-password", "secret-key"].map(|name| meta.secret(name)),
            ),
            ..Declaration::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        const { &[no_downgrade("grafana")] }
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(Data::WithoutBackup(Words::new(
            "Dashboards and datasources are provisioned from files; users, preferences and dashboards created in Grafana itself are lost.",
            "仪表盘与数据源均为本集群的文件；用户、偏好设置以及在 Grafana 中自行创建的仪表盘会丢失。",
        )))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        rotation::rotations(self, lowering)
    }
}
