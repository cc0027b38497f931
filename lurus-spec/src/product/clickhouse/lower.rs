//! The server, and the task that creates the table.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::component::Lowering;
use crate::literal::{Duration, EnvName, Size};
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{
    Body, ClientAccess, ConfigDir, ConfigFile, Cost, CpuFeatures, Health, Kind, Resources, Stop,
    Symbol, Text, Tls, Volume, Workload, WorkloadInternals, checked, sorted_unique,
};
use crate::product::clickhouse::{
    CLIENT_MEMORY, ClickHouse, ClickHouseDatabase, DATABASE, HTTP, HTTPS, METRICS, NATIVE,
    NATIVE_TLS, READER, WRITER, client_ports,
};
use crate::product::common::probe;
use crate::template;
use crate::yaml::{Node, map};

/// The values of `config.xml.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Configuration {
    bind: String,
    plain: Option<Ports>,
    secure: Option<Ports>,
    chain: &'static str,
    key: &'static str,
    metrics_port: String,
    path: String,
    /// In bytes, like all sizes here.
    server_memory: u64,
    mark_cache: u64,
    flushes: bool,
}

#[derive(Debug, Serialize)]
struct Ports {
    http: String,
    native: String,
}

/// The values of `users.xml.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Users {
    query_memory: u64,
    spill: u64,
    users: Vec<User>,
}

/// A ClickHouse user.
#[derive(Debug, Serialize)]
struct User {
    name: String,
    /// The environment variable with the digest of the password.
    variable: String,
    profile: &'static str,
    networks: Vec<String>,
    /// The only things that the user may do; empty for everything but the management of users.
    rights: Vec<String>,
}

/// The values of `schema.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Schema {
    address: String,
    /// The file that verifies the server; empty without TLS.
    authority: &'static str,
    database: &'static str,
    pub(super) owned: Vec<String>,
    days: u64,
}

/// The values of `start.sh.hbs`.
#[derive(Debug, Serialize)]
struct Start {
    /// The prefix of each owner's variables.
    owners: Vec<String>,
}

/// The image's own user and group.
const USER: &str = "101:101";

/// The mount point of the volume. A new volume gets the owner and the mode of the folder that it covers, and every user may
/// write to this folder. The server refuses a folder that it does not own, so it creates one inside.
const VOLUME: &str = "/var/tmp";

/// The first release that is compiled for x86-64-v3.
const AVX2_SINCE: [u64; 2] = [26, 6];

const X86_64_V3: CpuFeatures = CpuFeatures {
    flags: &["avx2", "bmi1", "bmi2", "fma"],
    advice: "pin ClickHouse 26.3 in spec/images.toml, unless a later release has already written its data",
};

pub(super) fn lower(clickhouse: &ClickHouse, lowering: &Lowering<'_>) -> Vec<Workload> {
    let mut server = server_workload(clickhouse, lowering);
    server.cpu = (server.image.version()[..] >= AVX2_SINCE[..]).then_some(X86_64_V3);
    server.status = Some(super::health::status(&server.name, lowering));
    vec![server, schema_task(clickhouse, lowering)]
}

/// The access data for programs outside the cluster: the HTTP address, the users, and the columns for a log line and its time.
pub(super) fn client_access(clickhouse: &ClickHouse, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let meta = &clickhouse.meta;
    let state = lowering.site.encryption(&meta.name.value);
    let contract = lowering.client_access(
        meta,
        "clickhouse",
        &meta.name.value,
        &client_ports(state).0.into(),
    );
    let user = |name, suffix| {
        let password = Symbol::Secret(meta.secret(suffix));
        map([
            ("user", Node::str(name)),
            ("password_env", Node::str(password.token())),
        ])
    };
    vec![ClientAccess {
        entry: contract
            .entry
            .with("writer", user(WRITER, "writer-password"))
            .with("reader", user(READER, "reader-password"))
            .with("table", format!("{DATABASE}.events"))
            .with("time", "time")
            .with("text", "message")
            .with_some("tls", state.clients_use_tls().then_some(true)),
        ..contract
    }]
}

fn server_workload(clickhouse: &ClickHouse, lowering: &Lowering<'_>) -> Workload {
    let meta = &clickhouse.meta;
    let name = &meta.name.value;
    let state = lowering.site.encryption(name);
    let (http, _) = client_ports(state);
    let owned_databases = clickhouse.owned_databases();
    let ports = [NATIVE, NATIVE_TLS, HTTP, HTTPS].into_iter();
    let networks = sorted_unique(ports.flat_map(|port| lowering.sources(name, port)));
    let networks: Vec<String> = networks.iter().map(ToString::to_string).collect();
    let config = template::render(
        "config.xml",
        include_str!("config.xml.hbs"),
        &configuration(
            clickhouse.memory_limit(&lowering.site),
            state,
            clickhouse.syncs_inserts(&lowering.site),
        ),
    );
    let users = template::render(
        "users.xml",
        include_str!("users.xml.hbs"),
        &users(
            clickhouse.memory_limit(&lowering.site),
            &networks,
            &owned_databases,
        ),
    );
    let owners = owned_databases
        .iter()
        .map(|database| database.variable_prefix())
        .collect();
    let start = template::render("start.sh", include_str!("start.sh.hbs"), &Start { owners });
    let (address, port) = (Symbol::OwnAddress, Symbol::OwnPort(http.into()));
    let ping = format!("{http}://{address}:{port}/ping");
    // The `wget` of the image has no option for an authority. It asks its own server, and sends no secret.
    let unverified = state.clients_use_tls().then_some("--no-check-certificate");
    let wget = ["wget", "-q", "-O", "/dev/null", "-T", "3"].into_iter();
    let disk = clickhouse.disk_or_default().value;
    let secret = |variable: &str, suffix: &str| {
        let value = Symbol::Secret(meta.secret(suffix));
        (checked::<EnvName>(variable), Text::from(value))
    };
    let mut env = BTreeMap::from([
        secret("CLICKHOUSE_ADMIN_PASSWORD", "admin-password"),
        secret("CLICKHOUSE_WRITER_PASSWORD", "writer-password"),
        secret("CLICKHOUSE_READER_PASSWORD", "reader-password"),
    ]);
    env.extend(owned_databases.iter().map(|database| {
        let variable = format!("{}_PASSWORD", database.variable_prefix());
        secret(&variable, &database.secret_suffix())
    }));
    Workload {
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/clickhouse/start.sh"].map(Text::from).to_vec(),
        env,
        config: vec![ConfigDir {
            mount: checked("/etc/clickhouse"),
            files: vec![
                ConfigFile::new("config.xml", Body::Xml(config.into()), Cost::Restart),
                ConfigFile::new("start.sh", Body::Lines(start.into()), Cost::Restart),
                // The server checks this file for changes every two seconds.
                ConfigFile::new("users.xml", Body::Xml(users.into()), Cost::Nothing),
            ],
        }],
        volumes: vec![Volume {
            name: "data",
            mount: checked(VOLUME),
            // Parts take double the space while they are merged.
            size: disk.saturating_add(Size::of_bytes(disk.bytes() / 4)),
        }],
        health: Some(Health::command(
            wget.chain(unverified).chain([ping.as_str()]),
            Duration::secs(60),
        )),
        liveness: Some(probe(http, "/ping")),
        internal: WorkloadInternals {
            volume_size_origins: [("data", clickhouse.disk_or_default().origin)].into(),
            ..WorkloadInternals::default()
        },
        stop: Stop {
            signal: None,
            grace: Duration::secs(60),
            // The server waits for running queries.
            needed: Duration::secs(30),
        },
        // The image declares a volume in the first folder, and each container would leave one behind.
        scratch: vec![checked("/var/lib/clickhouse"), checked("/tmp")],
        // Early clients look for the server's IP address in its certificate, even if they were given its name.
        stable_address: state.is_served(),
        published: vec![http.into()],
        // The server watches its certificate and its key, and verifies nobody.
        tls: lowering.certified(name, Cost::Nothing, Cost::Nothing),
        ..lowering.workload(
            meta,
            name,
            Words::new("ClickHouse, the log store", "ClickHouse，日志存储"),
            Resources {
                // Each part of a table is several files.
                open_files: 16_384,
                ..Resources::of(meta, clickhouse.memory_limit(&lowering.site))
            },
        )
    }
}

/// A share of the memory limit.
fn memory_share(memory: Size, percent: u64) -> u64 {
    memory.bytes() / 100 * percent
}

pub(super) fn configuration(memory: Size, state: Encryption, flushes: bool) -> Configuration {
    let ports = |http: &'static str, native: &'static str| Ports {
        http: Symbol::OwnPort(http.into()).token(),
        native: Symbol::OwnPort(native.into()).token(),
    };
    Configuration {
        bind: Symbol::OwnBind.token(),
        plain: state.allows_plain().then(|| ports(HTTP, NATIVE)),
        secure: state.is_served().then(|| ports(HTTPS, NATIVE_TLS)),
        chain: Tls::CHAIN,
        key: Tls::KEY,
        metrics_port: Symbol::OwnPort(METRICS.into()).token(),
        path: format!("{VOLUME}/clickhouse"),
        server_memory: memory_share(memory, 80),
        mark_cache: memory_share(memory, 10),
        flushes,
    }
}

pub(super) fn users(
    memory: Size,
    networks: &[String],
    owned_databases: &[&ClickHouseDatabase],
) -> Users {
    let user = |name: &str, variable: &str, profile, rights| User {
        name: name.to_owned(),
        variable: format!("{variable}_DIGEST"),
        profile,
        networks: networks.to_vec(),
        rights,
    };
    let on_logs = |rights| vec![format!("{rights} ON {DATABASE}.*")];
    let mut users = vec![
        user("admin", "CLICKHOUSE_ADMIN", "default", Vec::new()),
        user(
            WRITER,
            "CLICKHOUSE_WRITER",
            WRITER,
            on_logs("SELECT, INSERT"),
        ),
        user(READER, "CLICKHOUSE_READER", READER, on_logs("SELECT")),
    ];
    for database in owned_databases {
        let rights = vec![
            format!("ALL ON `{database}`.*"),
            "CREATE TEMPORARY TABLE ON *.*".to_owned(),
            // Migrations wait for their changes there. A user sees only the rows of its own tables.
            "SELECT ON system.mutations".to_owned(),
            "SELECT ON system.parts".to_owned(),
        ];
        users.push(user(
            database.as_str(),
            &database.variable_prefix(),
            "default",
            rights,
        ));
    }
    Users {
        query_memory: memory_share(memory, 40),
        spill: memory_share(memory, 20),
        users,
    }
}

fn schema_task(clickhouse: &ClickHouse, lowering: &Lowering<'_>) -> Workload {
    let meta = &clickhouse.meta;
    let server = &meta.name.value;
    let state = lowering.site.encryption(server);
    let schema = Schema {
        address: Symbol::Beside(server.clone(), client_ports(state).1.into()).token(),
        authority: if state.clients_use_tls() {
            Tls::AUTHORITY
        } else {
            ""
        },
        database: DATABASE,
        owned: clickhouse
            .owned_databases()
            .iter()
            .map(ToString::to_string)
            .collect(),
        days: clickhouse.retention_days(),
    };
    let schema = template::render("schema.sh", include_str!("schema.sh.hbs"), &schema);
    Workload {
        kind: Kind::Task {
            after: vec![server.clone()],
        },
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/clickhouse/schema.sh"].map(Text::from).to_vec(),
        env: BTreeMap::from([(
            checked("CLICKHOUSE_ADMIN_PASSWORD"),
            Symbol::Secret(meta.secret("admin-password")).into(),
        )]),
        config: vec![ConfigDir {
            mount: checked("/etc/clickhouse"),
            files: vec![ConfigFile::new(
                "schema.sh",
                Body::Lines(schema.into()),
                Cost::Restart,
            )],
        }],
        init: true,
        scratch: vec![checked("/var/lib/clickhouse"), checked("/tmp")],
        ..lowering.workload(
            meta,
            &clickhouse.schema_task_name(),
            Words::new(
                "creates the log table, and may be run again",
                "创建日志表，可重复运行",
            ),
            Resources::memory(CLIENT_MEMORY, meta.name.origin.clone()),
        )
    }
}
