//! The Grafana workload, with its datasource and all dashboards.

use std::collections::BTreeMap;

use crate::component::{Lowering, is_at_least_version};
use crate::literal::{Duration, EnvName, Size};
use crate::localization::Words;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, Health, Resources, Stop, Symbol, Text, Volume, Workload,
    checked,
};
use crate::product::grafana::{Grafana, MEMORY, WEB, dashboard, import};
use crate::yaml::{Node, map, seq};

/// User and group of the process in the image.
const USER: &str = "472:0";

/// The folder from which Grafana reads dashboards, every 30 seconds.
const DASHBOARDS_DIR: &str = "/etc/grafana-dashboards";

pub(super) fn lower(grafana: &Grafana, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &grafana.meta;
    let port = Symbol::OwnPort(WEB.into());
    let page = format!("http://{}:{port}/api/health", Symbol::OwnAddress);
    let word = lowering.site.identity().label_prefix();
    let provisioned = |what: &str, content: Node| ConfigDir {
        mount: checked(&format!("/etc/grafana/provisioning/{what}")),
        files: vec![ConfigFile::new(
            format!("{word}.yml"),
            Body::yaml(content),
            Cost::Restart,
        )],
    };
    vec![Workload {
        user: Some(USER.to_owned()),
        env: environment(grafana, lowering),
        config: vec![
            provisioned("datasources", datasources(grafana, lowering)),
            provisioned("dashboards", dashboard_provider(lowering)),
            ConfigDir {
                mount: checked(DASHBOARDS_DIR),
                files: dashboards(grafana, lowering)
                    .into_iter()
                    .map(|(name, body)| ConfigFile::new(name, body, Cost::Nothing))
                    .collect(),
            },
        ],
        volumes: vec![Volume {
            name: "data",
            mount: checked("/var/lib/grafana"),
            size: Size::gib(1),
        }],
        health: Some(Health::command(
            ["wget", "-q", "-T", "3", "-O", "/dev/null", &page].map(str::to_owned),
            // The first start creates the tables of its database.
            Duration::secs(120),
        )),
        stop: Stop {
            signal: None,
            grace: Duration::secs(30),
            needed: Duration::secs(10),
        },
        scratch: vec![checked("/tmp")],
        published: vec![WEB.into()],
        ..lowering.workload(
            meta,
            &meta.name.value,
            Words::new(
                "Grafana, with a dashboard for each component",
                "Grafana，每个组件一个仪表盘",
            ),
            Resources::of(meta, MEMORY),
        )
    }]
}

/// The first release without legacy alerting.
const UNIFIED_ALERTING_SINCE: [u64; 1] = [11];

fn environment(grafana: &Grafana, lowering: &Lowering<'_>) -> BTreeMap<EnvName, Text> {
    let meta = &grafana.meta;
    // Earlier releases enable legacy alerting when unified alerting is disabled.
    let older = !is_at_least_version(&lowering.image(meta), &UNIFIED_ALERTING_SINCE);
    let older = older.then(|| ("GF_ALERTING_ENABLED", "false".to_owned()));
    let secret = |suffix| Symbol::Secret(meta.secret(suffix)).token();
    [
        // Without it, the heap doubles between two garbage collections. The rest is for the program's code and its plugins.
        (
            "GOMEMLIMIT",
            format!("{}B", meta.memory_or(MEMORY).bytes() / 4 * 3),
        ),
        ("GF_SECURITY_ADMIN_USER", "admin".to_owned()),
        ("GF_SECURITY_ADMIN_PASSWORD", secret("admin-password")),
        // The default key is public.
        ("GF_SECURITY_SECRET_KEY", secret("secret-key")),
        ("GF_SECURITY_DISABLE_GRAVATAR", "true".to_owned()),
        ("GF_AUTH_ANONYMOUS_ENABLED", "false".to_owned()),
        ("GF_USERS_ALLOW_SIGN_UP", "false".to_owned()),
        ("GF_SERVER_HTTP_ADDR", Symbol::OwnBind.token()),
        ("GF_SERVER_HTTP_PORT", Symbol::OwnPort(WEB.into()).token()),
        ("GF_METRICS_ENABLED", "true".to_owned()),
        ("GF_LOG_MODE", "console".to_owned()),
        // No usage reports, and no checks for updates.
        ("GF_ANALYTICS_REPORTING_ENABLED", "false".to_owned()),
        ("GF_ANALYTICS_CHECK_FOR_UPDATES", "false".to_owned()),
        ("GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES", "false".to_owned()),
        // Otherwise each start downloads the newest versions of plugins that no dashboard here needs. The datasource for
        // Prometheus is in the image.
        ("GF_PLUGINS_PREINSTALL_DISABLED", "true".to_owned()),
        // Prometheus evaluates all alerts.
        ("GF_UNIFIED_ALERTING_ENABLED", "false".to_owned()),
    ]
    .into_iter()
    .chain(older)
    .map(|(name, value)| (checked(name), value.into()))
    .collect()
}

/// The datasources: the Prometheus server on the instance's own host if it has one, otherwise every server. The first one is
/// the default until a user selects another.
fn datasources(grafana: &Grafana, lowering: &Lowering<'_>) -> Node {
    let sources = grafana.sources(lowering.site.description);
    let sources = sources
        .iter()
        .enumerate()
        .flat_map(|(position, prometheus)| {
            let name = prometheus.name();
            let addresses = lowering.addresses(&grafana.meta.name.value, &prometheus.queries());
            (1..).zip(addresses).map(move |(index, address)| {
                let uid = match index {
                    1 => name.to_string(),
                    _ => format!("{name}-{index}"),
                };
                map([("name", uid.clone()), ("uid", uid)])
                    .with("type", "prometheus")
                    .with("access", "proxy")
                    .with("orgId", Node::Int(1))
                    .with("url", format!("http://{address}"))
                    .with("isDefault", position == 0 && index == 1)
                    .with("editable", false)
                    .with("jsonData", map([("httpMethod", "POST")]))
            })
        });
    map([("apiVersion", Node::Int(1)), ("datasources", seq(sources))])
}

fn dashboard_provider(lowering: &Lowering<'_>) -> Node {
    let provider = map([
        ("name", lowering.site.identity().label_prefix()),
        ("folder", lowering.site.cluster.as_str()),
        ("type", "file"),
    ])
    .with("orgId", Node::Int(1))
    .with("disableDeletion", false)
    .with("allowUiUpdates", false)
    .with("updateIntervalSeconds", Node::Int(30))
    .with("options", map([("path", DASHBOARDS_DIR)]));
    map([("apiVersion", Node::Int(1)), ("providers", seq([provider]))])
}

/// The files of all dashboards. Those of components have the component's name, with a number from the second one on. Those of
/// the author are named `own.<name>`.
fn dashboards(grafana: &Grafana, lowering: &Lowering<'_>) -> BTreeMap<String, Body> {
    let source = grafana
        .datasource
        .as_ref()
        .map_or_default(|set| set.value.name().to_string());
    let tag = lowering.site.cluster.as_str();
    let mut files = BTreeMap::new();
    for (component, declaration) in lowering.declarations() {
        for (index, described) in (1..).zip(&declaration.dashboards) {
            let name = match index {
                1 => component.to_string(),
                _ => format!("{component}.{index}"),
            };
            let body = Body::json(dashboard::dashboard_model(&name, tag, described, &source));
            files.insert(format!("{name}.json"), body);
        }
    }
    files.extend(grafana.dashboards.iter().map(|dashboard| {
        let body = Body::Verbatim(import::with_datasource(&dashboard.value.text, &source));
        (format!("own.{}.json", dashboard.value.name), body)
    }));
    files
}
