//! Workloads of the servers, with their scrape configuration, their rules and their Alertmanager.

use std::collections::BTreeMap;

use crate::component::Lowering;
use crate::literal::Duration;
use crate::localization::Words;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, Health, MembershipContract, Resources, Stop, Symbol, Text,
    Transfer, Volume, Workload, WorkloadInternals, checked,
};
use crate::product::common::probe;
use crate::product::prometheus::{DEFAULT_MEMORY, Prometheus, WEB, jobs, rules, tokens};
use crate::yaml::{Node, commented, map, seq};

const CONFIG: &str = "/etc/prometheus";
const RULES: &str = "/etc/prometheus-rules";

/// The alerts for which somebody is woken.
const CRITICAL_ALERTS_QUERY: &str =
    r#"count by (alertname) (ALERTS{alertstate="firing",severity="critical"})"#;

pub(super) fn lower(prometheus: &Prometheus, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &prometheus.meta;
    let disk = prometheus.disk_or_default().value;
    let retention = prometheus.retention_or_default().value;
    let port = Symbol::OwnPort(WEB.into());
    let flags = [
        format!("--config.file={CONFIG}/prometheus.yml"),
        "--storage.tsdb.path=/prometheus".to_owned(),
        format!("--storage.tsdb.retention.time={retention}"),
        // Four fifths, because old blocks are deleted only after a new one is written, and the log does not count.
        format!("--storage.tsdb.retention.size={}B", disk.bytes() / 5 * 4),
        format!("--web.listen-address={}:{port}", Symbol::OwnBind),
        // The beginning of links in alerts.
        format!("--web.external-url=http://{}:{port}", Symbol::OwnAddress),
    ];
    let reload = || Cost::Reload("kill -HUP 1".to_owned());
    let (rule_files, tests) = rules::files(prometheus, lowering);
    let tests = ConfigFile::for_tools(format!("promtool.{}.tests.yml", meta.name.value), tests);
    let names = seq(rule_files.keys().map(|name| format!("{RULES}/{name}")));
    let files = rule_files
        .into_iter()
        .map(|(name, rules)| ConfigFile::new(name, rules, reload()));
    let configuration = Body::yaml(configuration(prometheus, lowering, names));
    let workload = Workload {
        command: flags.map(Text::from).to_vec(),
        env: BTreeMap::from([(
            // Makes the Go runtime collect garbage more often before the server reaches the memory limit that would
            // kill it.
            checked("GOMEMLIMIT"),
            format!("{}B", meta.memory_or(DEFAULT_MEMORY).bytes() / 10 * 9).into(),
        )]),
        config: vec![
            ConfigDir {
                mount: checked(CONFIG),
                files: vec![ConfigFile::new("prometheus.yml", configuration, reload())],
            },
            ConfigDir {
                mount: checked(RULES),
                files: files.chain([tests]).collect(),
            },
        ],
        volumes: vec![Volume {
            name: "data",
            mount: checked("/prometheus"),
            size: disk,
        }],
        health: Some(Health::http(
            WEB,
            "/-/healthy",
            // The server reads the log of the last hours before it answers.
            Duration::secs(120),
        )),
        liveness: Some(probe(WEB, "/-/healthy")),
        stop: Stop {
            signal: None,
            grace: Duration::secs(60),
            // A server writes the data in its memory to its log before it stops.
            needed: Duration::secs(30),
        },
        // It reads a changed authority by itself.
        tls: lowering.observer_tls(Cost::Nothing).filter(|_| prometheus.federating.is_none()),
        published: vec![WEB.into()],
        unprivileged_user: Some((65_534, 65_534)),
        config_test: Some(["promtool", "check", "config", "/etc/prometheus/prometheus.yml"].map(str::to_owned).to_vec()),
        alerts_command: Some(vec![
            "sh".into(),
            "-c".into(),
            format!(
                "firing=$(promtool query instant http://{}:{port} '{CRITICAL_ALERTS_QUERY}') && echo \"$firing\" | sed -n 's/.*alertname=\"\\([^\"]*\\)\".*/\\1/p'",
                Symbol::OwnAddress
            )
            .into(),
        ]),
        membership: MembershipContract {
            transfer: Some(Transfer::Copied),
            ..MembershipContract::default()
        },
        internal: WorkloadInternals {
            active_alerts_command: Some(firing_alerts_command()),
            volume_size_origins: [("data", prometheus.disk_or_default().origin)].into(),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            meta,
            &meta.name.value,
            match prometheus.federating {
                None => Words::new(
                    "Prometheus, which scrapes all metrics and evaluates all alerts",
                    "Prometheus，采集全部指标并计算全部告警",
                ),
                Some(_) => Words::new(
                    "Prometheus, which federates the aggregates of another one",
                    "Prometheus，保存另一套 Prometheus 的聚合指标",
                ),
            },
            Resources {
                open_files: 16_384,
                ..Resources::of(meta, DEFAULT_MEMORY)
            },
        )
    };
    vec![tokens::with_token_files(workload, prometheus, lowering)]
}

fn firing_alerts_command() -> Vec<Text> {
    let page = format!(
        "http://{}:{}/api/v1/alerts",
        Symbol::OwnAddress,
        Symbol::OwnPort(WEB.into())
    );
    ["wget", "-q", "-T", "8", "-O", "-", &page]
        .map(Text::from)
        .into()
}

fn configuration(prometheus: &Prometheus, lowering: &Lowering<'_>, rule_files: Node) -> Node {
    let alerting = prometheus.sends_to(&lowering.site).map(|alertmanager| {
        let entry = lowering.entry(&alertmanager.members());
        let addresses = entry.map_or_default(|(group, port)| lowering.peers(group, port));
        let targets = seq(addresses.iter().map(ToString::to_string));
        let login = entry.and_then(|(group, _)| tokens::basic_auth(group, lowering));
        let members = map([("static_configs", seq([map([("targets", targets)])]))])
            .with_some("basic_auth", login);
        let unnamed = map([("regex", "replica"), ("action", "labeldrop")]);
        map([
            (commented("alert_relabel_configs", "Every server sends each alert. Without the server's name, Alertmanager treats them as one."), seq([unnamed])),
            (commented("alertmanagers", "Each gets every alert, without a load balancer. They agree on which of them notifies."), seq([members])),
        ])
    });
    let jobs = match &prometheus.federating {
        None => jobs::scrape_configs(lowering),
        Some(source) => vec![jobs::federation_job(&source.value, lowering)],
    };
    let labels = map([
        ("cluster", lowering.site.cluster.to_string()),
        ("replica", Symbol::OwnName.token()),
    ]);
    let global = map([
        ("scrape_interval", prometheus.interval().to_string()),
        ("scrape_timeout", prometheus.timeout().to_string()),
        ("evaluation_interval", prometheus.interval().to_string()),
    ]);
    map([
        ("global", global.with("external_labels", labels)),
        ("rule_files", rule_files),
    ])
    .with_some("alerting", alerting)
    .with(
        commented("scrape_configs", "Derived from the description. The label `instance` names the member, also where an exporter answers for it."),
        seq(jobs),
    )
}
