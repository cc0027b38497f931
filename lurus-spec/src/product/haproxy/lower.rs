//! The HAProxy workload, with its configuration file.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::component::{Endpoint, Lowering};
use crate::literal::{Duration, Name};
use crate::localization::Words;
use crate::model::{ComponentRef as _, Encryption};
use crate::plan::client_access::ClientRoute;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, DerivedValue, Health, PortName, Resources, Stop, Symbol,
    Text, Tls, Workload, WorkloadInternals, checked,
};
use crate::product::haproxy::backend::{Backend, Server};
use crate::product::haproxy::balanced::backends;
use crate::product::haproxy::{ConnectionShares, HaProxy, MEMORY, READ, STATS, WRITE, nats, redis};
use crate::product::postgres::{PostgresRef, PrimaryProxy, client_route, proxies};
use crate::template;
use crate::versions::Program;

/// The data for `haproxy.cfg.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    pub(super) bind: String,
    pub(super) stats_port: String,
    pub(super) max_connections: u32,
    pub(super) session_timeout: String,
    pub(super) reload_grace: String,
    /// Which releases the pin allows. Both hold for an image whose tag does not tell.
    pub(super) may_precede_3_2: bool,
    pub(super) may_reach_3_2: bool,
    /// Whether members are addressed by names, which may not resolve yet.
    pub(super) by_name: bool,
    /// Whether a backend has a primary, for which new connections may have to wait.
    pub(super) holds: bool,
    /// Whether PostgreSQL announces its switchovers.
    pub(super) is_controlled: bool,
    /// The databases, if HAProxy is in front of any.
    pub(super) postgres: Option<Databases>,
    /// The other endpoints that it balances.
    pub(super) balanced: Vec<Backend>,
}

/// PostgreSQL behind HAProxy.
#[derive(Debug, Default, Serialize)]
pub(super) struct Databases {
    /// `address:port` to listen on.
    pub(super) write_bind: String,
    pub(super) read_bind: String,
    pub(super) write_connections: u32,
    pub(super) read_connections: u32,
    /// Members that can be the primary.
    pub(super) primaries: Vec<Server>,
    /// Members that can be replicas.
    pub(super) replicas: Vec<Server>,
    /// Whether members report their role. Otherwise the check only asks whether they accept clients.
    pub(super) asked: bool,
    /// Whether a claimed failover time covers them.
    pub(super) is_timed: bool,
}

/// How long an old process keeps its sessions after a reload. It is longer than `server_lifetime` of PgBouncer.
const RELOAD_GRACE: Duration = Duration::secs(3600);

pub(super) fn lower(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &haproxy.meta;
    let name = &meta.name.value;
    let max_connections = haproxy.max_connections_or_default().value;
    let password = haproxy
        .postgres
        .as_ref()
        .and_then(|set| proxies::password(&set.value, &lowering.site));
    let holds = haproxy.postgres.is_some() || !haproxy.redis.is_empty();
    let hold = Body::Commented("--", include_str!("hold.lua").into());
    let hold = ConfigFile::new("hold.lua", hold, Cost::signal("USR2"));
    let image = lowering.image(meta);
    // The tag of a team's own image need not be a release of HAProxy.
    let is_3_2 = match image.version()[..] {
        [major, minor, ..] if major >= 2 && Program::of(&image).is_some() => {
            Some((major, minor) >= (3, 2))
        }
        _ => None,
    };
    let config = template::render(
        "haproxy.cfg",
        include_str!("haproxy.cfg.hbs"),
        &Configuration {
            bind: Symbol::OwnBind.token(),
            stats_port: Symbol::OwnPort(STATS.into()).token(),
            max_connections,
            may_precede_3_2: is_3_2 != Some(true),
            may_reach_3_2: is_3_2 != Some(false),
            holds,
            is_controlled: password.is_some(),
            session_timeout: format!("{}s", haproxy.effective_session_timeout().value.as_secs()),
            reload_grace: format!("{}s", RELOAD_GRACE.as_secs()),
            by_name: lowering.resolver().is_some(),
            postgres: haproxy
                .postgres
                .as_ref()
                .map(|set| databases(haproxy, &set.value, lowering)),
            balanced: backends(haproxy, lowering)
                .into_iter()
                .chain(redis::backends(haproxy, lowering))
                .chain(nats::backends(haproxy, lowering))
                .collect(),
        },
    );
    let databases = haproxy.postgres.iter().flat_map(|_| [WRITE, READ]);
    let balanced = haproxy.balanced.iter().map(|set| set.value.name.into());
    let redis = haproxy.redis.iter().map(|set| set.value.port_name());
    let backend_names = haproxy
        .postgres
        .iter()
        .filter(|set| set.value.roles().is_some());
    let backend_names = backend_names.map(|set| set.value.name());
    let backend_names = backend_names.chain(haproxy.redis.iter().map(|set| set.value.redis.name()));
    let verifies = backend_names
        .map(|store| lowering.site.encryption(store))
        .max();
    let verifies = verifies.is_some_and(Encryption::is_served);
    vec![Workload {
        // It passes the TLS of clients on, and speaks its own only to check members.
        tls: verifies.then(|| Tls::client(Cost::signal("USR2"))),
        // Runs as the image's own user, which is not root. `-W` starts a master process, so that a reload keeps open sessions.
        command: ["haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg"]
            .map(Text::from)
            .to_vec(),
        env: [("HAPROXY_STATS_PASSWORD", meta.secret("stats-password"))]
            .into_iter()
            .chain(password.map(|secret| (proxies::PASSWORD_VARIABLE, secret)))
            .map(|(variable, secret)| (checked(variable), Symbol::Secret(secret).into()))
            .collect(),
        config: vec![ConfigDir {
            mount: checked("/etc/haproxy"),
            files: vec![
                ConfigFile::new(
                    "haproxy.cfg",
                    Body::Lines(config.into()),
                    Cost::signal("USR2"),
                ),
                hold,
            ],
        }],
        config_test: Some(
            ["haproxy", "-c", "-f", "/etc/haproxy/haproxy.cfg"]
                .map(str::to_owned)
                .to_vec(),
        ),
        health: Some(Health::http(STATS, "/healthz", Duration::secs(10))),
        stop: Stop {
            // The image's default signal waits for sessions to end, and those of a connection pool never end.
            signal: Some("SIGTERM"),
            grace: Duration::secs(15),
            needed: Duration::secs(1),
        },
        scratch: vec![checked("/tmp")],
        published: databases
            .chain([STATS])
            .map(PortName::from)
            .chain(balanced)
            .chain(redis)
            .chain(haproxy.nats.iter().map(|set| set.value.proxy_name().into()))
            .collect(),
        unprivileged_user: Some((99, 99)),
        serving_checks: serving_checks(haproxy, lowering),
        internal: WorkloadInternals {
            derived_values: derived_values(haproxy, lowering),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            meta,
            name,
            match haproxy.postgres {
                Some(_) => Words::new(
                    "HAProxy, which routes clients to the PostgreSQL primary and replicas",
                    "HAProxy，通往 PostgreSQL 主库与从库的入口",
                ),
                None => Words::new(
                    "HAProxy, one address for several interchangeable members",
                    "HAProxy，为提供相同服务的成员提供统一地址",
                ),
            },
            Resources {
                // Each session has a client and a server connection. The process itself opens further files.
                open_files: max_connections.saturating_mul(2).saturating_add(512),
                ..Resources::of(meta, MEMORY)
            },
        )
    }]
}

fn databases(haproxy: &HaProxy, postgres: &PostgresRef, lowering: &Lowering<'_>) -> Databases {
    let declared = |reference| {
        lowering
            .endpoint(&reference)
            .expect("a checked need names an endpoint that exists")
    };
    let (primary, databases) = (declared(postgres.primary()), declared(postgres.members()));
    let peers = |endpoint: &Endpoint| {
        endpoint
            .group()
            .map_or_default(|(group, port)| lowering.peers(group, port))
    };
    let shares = haproxy.connection_shares(databases.connections.unwrap_or(u32::MAX));
    let bind = |port: &'static str| format!("{}:{}", Symbol::OwnBind, Symbol::OwnPort(port.into()));
    let members = peers(databases);
    let role_ports = postgres.roles().map(|roles| peers(declared(roles)));
    // While a step of encryption changes the scheme in which members report their role, each is asked in both, and one line is up.
    let state = lowering.site.encryption(postgres.name());
    let checks: &[(&str, bool)] = match state {
        Encryption::Offered if role_ports.is_some() => &[("", false), ("-tls", true)],
        Encryption::Accepted | Encryption::Required if role_ports.is_some() => &[("", true)],
        Encryption::Off | Encryption::Offered | Encryption::Accepted | Encryption::Required => {
            &[("", false)]
        }
    };
    let group = databases.group().map(|(group, _)| group.to_string());
    let serving = |role: bool| -> Vec<Server> {
        let holder = primary.fixed_role_holder();
        members
            .iter()
            .enumerate()
            // If members elect their primary, each member may have either role.
            .filter(|(_, member)| holder.is_none_or(|holder| (holder == &member.name) == role))
            .flat_map(|member| checks.iter().map(move |check| (member, check)))
            .map(|((at, member), (suffix, is_tls))| Server {
                name: format!("{}{suffix}", member.name),
                verified: group.clone().filter(|_| *is_tls),
                address: member.to_string(),
                role_port: role_ports
                    .as_ref()
                    .and_then(|ports| Some(ports.get(at)?.port)),
            })
            .collect()
    };
    Databases {
        write_bind: bind(WRITE),
        read_bind: bind(READ),
        write_connections: shares.write,
        read_connections: shares.read,
        primaries: serving(true),
        replicas: serving(false),
        asked: postgres.roles().is_some(),
        is_timed: lowering
            .site
            .description
            .failover_time(postgres.name())
            .is_some(),
    }
}

/// For each instance, the command that succeeds once it routes writes to the primary.
fn serving_checks(haproxy: &HaProxy, lowering: &Lowering<'_>) -> BTreeMap<Name, Vec<Text>> {
    // A server counts as active before its first check.
    const ROUTES: &str = "wget -q -T 4 -O - $0 | grep postgres_rw | grep -cE '(active_servers.*|server=.*L[47]OK..) 1$' | grep -qx 2";
    let instances = lowering.peers(&haproxy.meta.name.value, STATS).into_iter();
    let checks = instances
        .filter(|_| haproxy.postgres.is_some())
        .map(|peer| {
            let page = format!("http://{}:{}/metrics", peer.address, peer.port);
            (
                peer.name,
                ["sh", "-c", ROUTES, &page].map(Text::literal).into(),
            )
        });
    checks.collect()
}

fn derived_values(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Vec<DerivedValue> {
    let is_explicit = haproxy.write_connections.is_some() || haproxy.read_connections.is_some();
    let postgres = haproxy.postgres.as_ref().filter(|_| !is_explicit);
    let derived = postgres.and_then(|set| {
        let free = lowering.endpoint(&set.value.members())?.connections?;
        let (shares, instances) = (haproxy.connection_shares(free), haproxy.meta.hosts().len());
        let value = format!("{} for writes and {} for reads", shares.write, shares.read);
        let why = format!("two thirds and one third of the {free} connections that `{}` has for clients, divided among {instances} instances", set.value);
        Some(DerivedValue::new("default-server maxconn", value, why, &[]))
    });
    Vec::from_iter(derived)
}

pub(super) fn client_route_of(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Option<ClientRoute> {
    let postgres = &haproxy.postgres.as_ref()?.value;
    let ConnectionShares { write, read } =
        haproxy.connection_shares(lowering.endpoint(&postgres.members())?.connections?);
    let group = &haproxy.meta.name.value;
    let (port, idle) = (
        lowering.peers(group, READ).first()?.port,
        haproxy.effective_session_timeout().value,
    );
    let limits = Words::new(
        format!(
            "**Each address admits {write} connections** to the primary, those of the cluster's own services included. A further client waits 10 s, and is then dropped. Port {port} leads to the replicas, with {read} connections to each. Both limits follow `.max_connections(…)` of `{postgres}`. A session that is silent for {idle} is closed."
        ),
        format!(
            "**每个地址最多允许 {write} 个**通往主库的连接，其中包括集群自身服务的连接。超出的客户端等待 10 秒后被断开。端口 {port} 通往从库，每个从库最多 {read} 个连接。两个上限都随 `{postgres}` 的 `.max_connections(…)` 变化。静默 {idle} 的会话会被关闭。"
        ),
    );
    let primary_proxy = PrimaryProxy {
        group,
        port: WRITE,
        server: postgres.name(),
        limits,
    };
    client_route(postgres, primary_proxy, lowering)
}
