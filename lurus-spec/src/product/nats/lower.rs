//! The workloads of NATS: servers, exporters and the task that creates streams.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::component::monitoring::{METRICS_PORT_NAME, exporter_resources};
use crate::component::{Lowering, TASK_MEMORY};
use crate::literal::{Duration, EnvName, Size};
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{
    Body, ClientAccess, ConfigDir, ConfigFile, Cost, Handshake, Health, Kind, MemberSteps,
    Resizing, Resources, Stop, Symbol, Text, Volume, Workload, WorkloadInternals, checked,
};
use crate::product::common::{inline_script, probe};
use crate::product::nats::{
    CLIENT, MAX_CONNECTIONS, MONITOR, Nats, ROUTE, SETTINGS_SCRIPT, SHELL_FUNCTIONS, STORE_DIR,
    membership, tls,
};
use crate::template;

/// The data for `nats.conf.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Configuration {
    server_name: String,
    address: String,
    bind: String,
    client_port: String,
    route_port: String,
    monitor_port: String,
    host: String,
    cluster: String,
    connections: u32,
    store: String,
    max_memory_store: u64,
    max_file_store: u64,
    max_payload: u64,
    sync_interval: String,
    lame_duck: String,
    lame_duck_grace: String,
    /// Variables that hold the quoted route URLs, one per server. A standalone server has none.
    routes: Vec<String>,
    is_proxied: bool,
    tls: Option<tls::TlsSettings>,
}

/// Seconds that JetStream of a server has to join its leader while the server reaches a majority. After that it restarts.
pub(super) const JOIN_TIMEOUT_SECS: u32 = 60;

/// The data for `start.sh.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Start {
    address: String,
    monitor_port: String,
    /// Seconds between the starts of two servers.
    apart: u32,
    /// Seconds that this server waits, as an expression of the shell.
    delay: String,
    patience: u32,
    /// Seconds that one check of the server takes: `sleep 5`, and the time of `ask.sh`.
    round: u32,
    server_name: String,
    /// How many other servers form a majority together with this one.
    others: usize,
    store: &'static str,
}

impl Start {
    /// The start script for one of this number of servers.
    pub(super) fn of(servers: usize) -> Self {
        const ISOLATION_TIMEOUT: u32 = 2;
        Self {
            address: Symbol::OwnAddress.token(),
            monitor_port: Symbol::OwnPort(MONITOR.into()).token(),
            apart: ISOLATION_TIMEOUT,
            delay: format!("$((({} - 1) * {ISOLATION_TIMEOUT}))", Symbol::OwnIndex),
            patience: JOIN_TIMEOUT_SECS,
            round: 7,
            server_name: Symbol::OwnName.token(),
            others: servers / 2,
            store: STORE_DIR,
        }
    }
}

/// The data for `streams.sh.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Task {
    pub(super) streams: Vec<TaskStream>,
    pub(super) authority: Option<&'static str>,
}

/// The data for `ask.sh.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct RequestScript {
    address: String,
    client_port: String,
    authority: Option<&'static str>,
}

impl RequestScript {
    /// Sends requests to the server in the same container.
    pub(super) fn local(state: Encryption) -> Self {
        Self {
            authority: tls::ca_file(state),
            address: Symbol::OwnAddress.token(),
            client_port: Symbol::OwnPort(CLIENT.into()).token(),
        }
    }
}

/// One stream of the task.
#[derive(Debug, Default, Serialize)]
pub(super) struct TaskStream {
    name: String,
    /// Its description, as JSON.
    config: String,
}

/// How long a server in lame duck mode waits before it begins to close clients.
const LAME_DUCK_GRACE: Duration = Duration::secs(10);

/// User and group of the servers. The image defines none.
const USER: &str = "1000:1000";

pub(super) fn lower(nats: &Nats, lowering: &Lowering<'_>) -> Vec<Workload> {
    let mut workloads = vec![server_workload(nats, lowering)];
    if !nats.assets().is_empty() {
        workloads.push(streams_task(nats, lowering));
    }
    if lowering.site.monitored {
        workloads.push(exporter(nats, lowering));
    }
    workloads
}

fn server_workload(nats: &Nats, lowering: &Lowering<'_>) -> Workload {
    let name = &nats.meta.name.value;
    let password = |suffix| Symbol::Secret(nats.meta.secret(suffix)).token();
    let route = password("route-password");
    let limits = Resources::of(&nats.meta, nats.default_memory());
    let mut env: BTreeMap<EnvName, Text> = BTreeMap::from([
        (
            checked("NATS_APP_PASSWORD"),
            quote_value(&password("app-password")),
        ),
        (
            checked("NATS_SYS_PASSWORD"),
            quote_value(&password("sys-password")),
        ),
        (checked("NATS_ROUTE_PASSWORD"), quote_value(&route)),
        (
            // Makes the Go runtime free memory earlier, before the server reaches the limit at which it is killed.
            checked("GOMEMLIMIT"),
            format!("{}B", limits.memory.bytes() / 10 * 9).into(),
        ),
    ]);
    let mut routes = Vec::new();
    let peers = nats.is_clustered().then(|| lowering.peers(name, ROUTE));
    for (index, peer) in (1..).zip(peers.unwrap_or_default()) {
        let variable = format!("NATS_ROUTE_{index}");
        let url = format!("nats://route:{route}@{peer}");
        env.insert(checked(&variable), quote_value(&url));
        routes.push(variable);
    }
    let cluster = format!("{}-{name}", lowering.site.cluster);
    let start = Start::of(routes.len());
    let state = lowering.site.encryption(name);
    let configuration = Configuration {
        is_proxied: nats.is_proxied(&lowering.site),
        ..configuration(
            nats,
            cluster,
            routes,
            state,
            nats.unsynced_window(&lowering.site),
        )
    };
    let reloads = configuration.tls.iter().map(|served| ConfigFile {
        cost: Cost::Nothing,
        ..startup_file("tls.sh", include_str!("tls.sh.hbs"), served)
    });
    let temporary_login = super::rotation::temporary_login(nats, lowering).map(|_| ConfigFile {
        cost: Cost::Nothing,
        ..startup_file(
            "temporary-login.sh",
            include_str!("temporary-login.sh.hbs"),
            &start,
        )
    });
    let reload = Cost::Reload(format!("sh {}", tls::SCRIPT));
    let (address, monitor) = (Symbol::OwnAddress, Symbol::OwnPort(MONITOR.into()));
    let healthz = format!("http://{address}:{monitor}/healthz?js-server-only=true");
    let store = nats.max_file_store_or_default().value;
    let lame_duck = nats.lame_duck_or_default().value;
    let needed = Duration::millis(lame_duck.as_millis() + LAME_DUCK_GRACE.as_millis());
    Workload {
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/nats/start.sh"].map(Text::from).to_vec(),
        env,
        config: vec![ConfigDir {
            mount: checked("/etc/nats"),
            files: [
                startup_file("nats.conf", include_str!("nats.conf.hbs"), &configuration),
                startup_file("start.sh", include_str!("start.sh.hbs"), &start),
                // Scripts that are read again each time they run.
                ConfigFile {
                    cost: Cost::Nothing,
                    ..startup_file(
                        "ask.sh",
                        include_str!("ask.sh.hbs"),
                        &RequestScript::local(state),
                    )
                },
                ConfigFile {
                    cost: Cost::Nothing,
                    ..startup_file("route.sh", include_str!("route.sh.hbs"), &start)
                },
                ConfigFile {
                    cost: Cost::Nothing,
                    ..startup_file("check.sh", include_str!("check.sh.hbs"), &start)
                },
                shell_library("answers.sh", SHELL_FUNCTIONS),
                shell_library("settings.sh", SETTINGS_SCRIPT),
            ]
            .into_iter()
            .chain(membership::reseed_script(nats, lowering))
            .chain(reloads)
            .chain(temporary_login)
            .collect(),
        }],
        tls: (lowering.certified(name, reload.clone(), reload)).map(|mut tls| {
            if let Some(serves) = &mut tls.server_certificate {
                serves.advertises_peers = true;
            }
            tls.with_extra_port(CLIENT, Handshake::AfterGreeting)
        }),
        volumes: vec![Volume {
            name: "data",
            mount: checked(STORE_DIR),
            // The limit counts messages only. Indices and files that are being rewritten need a quarter more.
            size: Size::of_bytes(store.bytes() / 4).saturating_add(store),
        }],
        health: Some(Health::command(
            ["wget", "-q", "-O", "/dev/null", "-T", "3", &healthz],
            Duration::secs(60),
        )),
        // With this query, a server that waits for the others does not count as stuck.
        liveness: Some(probe(MONITOR, "/healthz?js-enabled-only=true")),
        stop: Stop {
            // Starts lame duck mode: clients move to other servers before this one stops.
            signal: Some("SIGUSR2"),
            grace: Duration::millis(needed.as_millis() + 20_000),
            needed,
        },
        scratch: vec![checked("/tmp")],
        published: vec![CLIENT.into()],
        resizing: Some(Resizing {
            joining: None,
            leaving: MemberSteps {
                steps: Words::new(
                    "remove each from JetStream before it stops, one at a time, so that its stream replicas move to other servers: `sh /etc/nats/ask.sh sys '$JS.API.SERVER.REMOVE' '{\"peer\":\"NAME\"}'`",
                    "在停止之前，逐个将其移出 JetStream，让其他服务器接收它的流副本：`sh /etc/nats/ask.sh sys '$JS.API.SERVER.REMOVE' '{\"peer\":\"NAME\"}'`",
                ),
                limit: None,
            },
        }),
        membership: membership::contract(nats, lowering),
        status: Some(super::health::status(nats)),
        internal: WorkloadInternals {
            startup_check: Some(caught_up_check()),
            volume_size_origins: [("data", nats.max_file_store_or_default().origin)].into(),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            &nats.meta,
            name,
            Words::new(
                "NATS server with JetStream",
                "启用 JetStream 的 NATS 服务器",
            ),
            Resources {
                // Besides clients, a server opens files of its streams.
                open_files: MAX_CONNECTIONS + 6_384,
                ..limits
            },
        )
    }
}

/// A file that is read when its program starts.
fn startup_file(name: &'static str, template: &str, data: &impl Serialize) -> ConfigFile {
    let text = template::render(name, template, data);
    ConfigFile::new(name, Body::Lines(text.into()), Cost::Restart)
}

/// A file of shell functions, which scripts read each time they run.
fn shell_library(name: &'static str, text: &str) -> ConfigFile {
    ConfigFile::new(name, Body::Lines(Text::literal(text)), Cost::Nothing)
}

/// The exporter queries the server beside it. It has no health check, because its image contains only the program.
fn exporter(nats: &Nats, lowering: &Lowering<'_>) -> Workload {
    let server = Symbol::Beside(nats.meta.name.value.clone(), MONITOR.into());
    Workload {
        command: [
            "-varz".to_owned(),
            "-routez".to_owned(),
            "-healthz".to_owned(),
            "-jsz=all".to_owned(),
            format!("-addr={}", Symbol::OwnBind),
            format!("-port={}", Symbol::OwnPort(METRICS_PORT_NAME.into())),
            format!("http://{server}"),
        ]
        .map(Text::from)
        .to_vec(),
        // It reads only the monitoring pages, which are plain.
        tls: None,
        // The image defines no user.
        user: Some(USER.to_owned()),
        ..lowering.workload(
            &nats.meta,
            &nats.meta.derive("exporter"),
            Words::new("NATS exporter", "NATS 指标导出器"),
            exporter_resources(&nats.meta),
        )
    }
}

pub(super) fn configuration(
    nats: &Nats,
    cluster: String,
    routes: Vec<String>,
    state: Encryption,
    unflushed: Option<Duration>,
) -> Configuration {
    Configuration {
        server_name: Symbol::OwnName.token(),
        address: Symbol::OwnAddress.token(),
        bind: Symbol::OwnBind.token(),
        client_port: Symbol::OwnPort(CLIENT.into()).token(),
        route_port: Symbol::OwnPort(ROUTE.into()).token(),
        monitor_port: Symbol::OwnPort(MONITOR.into()).token(),
        host: Symbol::OwnHost.token(),
        cluster,
        connections: MAX_CONNECTIONS,
        store: STORE_DIR.to_owned(),
        max_memory_store: nats.max_memory_store_or_default().value.bytes(),
        max_payload: nats.max_payload_or_default().value.bytes(),
        max_file_store: nats.max_file_store_or_default().value.bytes(),
        sync_interval: unflushed.map_or_else(|| "always".to_owned(), format_duration),
        lame_duck: format_duration(nats.lame_duck_or_default().value),
        lame_duck_grace: format_duration(LAME_DUCK_GRACE),
        routes,
        is_proxied: false,
        tls: tls::TlsSettings::of(state),
    }
}

fn streams_task(nats: &Nats, lowering: &Lowering<'_>) -> Workload {
    let servers = lowering.peers(&nats.meta.name.value, CLIENT);
    let servers: Vec<String> = servers.iter().map(ToString::to_string).collect();
    let streams = nats.assets().into_iter().map(|asset| TaskStream {
        config: asset.value.to_json(),
        name: asset.value.stream,
    });
    let task = Task {
        streams: streams.collect(),
        authority: tls::ca_file(lowering.site.encryption(&nats.meta.name.value)),
    };
    Workload {
        kind: Kind::Task {
            after: vec![nats.meta.name.value.clone()],
        },
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/nats/streams.sh"].map(Text::from).to_vec(),
        env: BTreeMap::from([
            (checked("NATS_SERVERS"), servers.join(" ").into()),
            (checked("NATS_USER"), "app".into()),
            (
                checked("NATS_PASSWORD"),
                Symbol::Secret(nats.meta.secret("app-password")).into(),
            ),
        ]),
        config: vec![ConfigDir {
            mount: checked("/etc/nats"),
            files: vec![
                startup_file("streams.sh", include_str!("streams.sh.hbs"), &task),
                shell_library("answers.sh", SHELL_FUNCTIONS),
                shell_library("settings.sh", SETTINGS_SCRIPT),
            ],
        }],
        init: true,
        scratch: vec![checked("/tmp")],
        ..lowering.workload(
            &nats.meta,
            &nats.task_name(),
            Words::new(
                "creates the NATS streams; safe to rerun",
                "创建 NATS 的流（stream），可重复运行",
            ),
            Resources::memory(TASK_MEMORY, nats.meta.name.origin.clone()),
        )
    }
}

/// The value of a variable that the configuration file of NATS refers to, in quotes. NATS parses the value like text in the
/// file: without quotes, a password of digits would be a number, and the server would stop.
fn quote_value(value: &str) -> Text {
    format!("\"{value}\"").into()
}

/// A time in the format of the configuration file.
fn format_duration(duration: Duration) -> String {
    if duration.as_millis().is_multiple_of(1000) {
        format!("{}s", duration.as_secs())
    } else {
        format!("{}ms", duration.as_millis())
    }
}

fn caught_up_check() -> Vec<Text> {
    let (address, port) = (Symbol::OwnAddress, Symbol::OwnPort(MONITOR.into()));
    inline_script(
        include_str!("startup.sh"),
        [format!("http://{address}:{port}")],
    )
}

/// Client access for one stream that keeps consumed messages. Empty if no stream does.
pub(super) fn client_access(nats: &Nats, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let meta = &nats.meta;
    let streams = nats.streams.iter().map(|stream| &stream.value);
    let stored_streams = streams.filter(|stream| !stream.is_queue());
    let stored_streams = stored_streams.filter_map(|stream| Some((stream, stream.probe()?)));
    let Some((stream, subject)) = stored_streams.max_by_key(|(stream, _)| stream.replicas) else {
        return Vec::new();
    };
    let mut contract = lowering.client_access(meta, "jetstream", &meta.name.value, &CLIENT.into());
    let password = Symbol::Secret(meta.secret("app-password"));
    contract.entry = contract
        .entry
        .with("user", "app")
        .with("password_env", password.token())
        .with("stream", stream.name.as_str())
        .with("subject", subject)
        .with("replicas", stream.replicas);
    if lowering.site.encryption(&meta.name.value).clients_use_tls() {
        contract.entry = contract.entry.with("tls", true);
    }
    vec![contract]
}
