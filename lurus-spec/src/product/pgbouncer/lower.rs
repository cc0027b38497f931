//! Workloads of the instances, with their configuration, and of the exporters beside them.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::component::{Endpoint, EndpointRef, Lowering, ResolvedEndpoint, Transport};
use crate::literal::{Duration, EnvName, Size};
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{
    Body, ClientAccess, ConfigDir, ConfigFile, Cost, EncryptionState, Handshake, Health, HostDir,
    HostPath, MemberCommand, Resources, Stop, Symbol, Text, Workload, checked,
};
use crate::product::pgbouncer::pools::{Pools, Server};
use crate::product::pgbouncer::{LOOKUP_ROLE, METRICS, PgBouncer, READ_SUFFIX, SQL, STATS_USER};
use crate::product::postgres::{password_variables, proxies, ssl_parameters};
use crate::template;
use crate::yaml::Node;

/// Values for `pgbouncer.ini.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    pub(super) databases: Vec<Database>,
    /// How clients reach a database that nobody described, if there are such databases.
    pub(super) unlisted: Option<Database>,
    pub(super) bind: String,
    pub(super) port: String,
    /// The file with the users that PgBouncer knows without asking the server.
    pub(super) users: &'static str,
    pub(super) lookup_role: Option<&'static str>,
    /// Where passwords are looked up, unless each database has connections of its own for that.
    pub(super) lookup_database: Option<String>,
    pub(super) stats_user: Option<&'static str>,
    /// Whether PostgreSQL pauses it for a switchover.
    pub(super) is_controlled: bool,
    pub(super) session_mode: bool,
    pub(super) ignores_options: bool,
    /// The most connections for a user, to all databases together.
    pub(super) max_user_connections: Option<u32>,
    pub(super) max_clients: u32,
    pub(super) reserve: u32,
    pub(super) max_prepared_statements: u32,
    pub(super) idle_timeout: u64,
    pub(super) wait_timeout: u64,
    /// Milliseconds after which PgBouncer closes a connection to a server that acknowledges nothing, if no proxy in
    /// between does that.
    pub(super) unanswered: Option<u64>,
    /// Whether clients may or must speak TLS; `None` if they cannot.
    pub(super) client_tls: Option<&'static str>,
    pub(super) server_tls: &'static str,
    /// The file with the certificate authorities for the server's certificate.
    pub(super) authorities: Option<String>,
    /// Users that the server gives a limit of their own.
    pub(super) limits: Vec<Limit>,
}

/// What one instance may take of the connections of a user.
#[derive(Debug, Default, Serialize)]
pub(super) struct Limit {
    pub(super) user: String,
    pub(super) connections: u32,
}

/// A database under the name that clients use.
#[derive(Debug, Default, Serialize)]
pub(super) struct Database {
    pub(super) name: String,
    pub(super) host: String,
    pub(super) port: String,
    /// Its name on the server.
    pub(super) dbname: String,
    pub(super) pool_size: u32,
    pub(super) most_connections: u32,
}

/// Values for `start.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Start {
    pub(super) users: Vec<User>,
    pub(super) file: &'static str,
    /// Its own `address:port`, if it may be paused.
    pub(super) console: Option<String>,
}

/// A user that PgBouncer knows without asking the server.
#[derive(Debug, Default, Serialize)]
pub(super) struct User {
    pub(super) name: String,
    /// The variable with the password.
    pub(super) variable: String,
    /// Whether the password was set outside the compiler. It may then contain quotes, which must be doubled in the
    /// file.
    pub(super) given: bool,
}

/// Longer than retransmissions on a busy network take, and half as long as the election of a new primary.
const UNACKED_TIMEOUT: Duration = Duration::secs(15);

const MOUNT: &str = "/etc/pgbouncer";
const USERLIST_FILE: &str = "/tmp/userlist.txt";

/// The certificate authorities that the image trusts.
const SYSTEM_CA_BUNDLE: &str = "/etc/ssl/certs/ca-certificates.crt";

pub(super) fn lower(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> Vec<Workload> {
    let mut workloads = vec![instances(pgbouncer, lowering)];
    if lowering.site.monitored {
        workloads.push(exporters(pgbouncer, lowering));
    }
    workloads
}

fn instances(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> Workload {
    let meta = &pgbouncer.meta;
    let name = &meta.name.value;
    let (primary, replica) = backend_endpoints(pgbouncer);
    let server = lowering.endpoint(&primary);
    let server = server.expect("a checked need names an endpoint that exists");
    let in_front = lowering.entry(&primary);
    let proxies = in_front.map_or(0, |(group, _)| lowering.members(group).len());
    let connections = server.connections.unwrap_or(u32::MAX);
    let shares = meta.hosts().len().max(proxies);
    let pools = pgbouncer.pools(Server::new(server, connections, shares));
    let pool_targets = [
        (&primary, "", pools.write),
        (&replica, READ_SUFFIX, pools.read),
    ]
    .map(|(endpoint, suffix, size)| (address(pgbouncer, lowering, endpoint), suffix, size));
    let database = |dbname: &str, pool_target: &((String, String), &str, u32)| {
        let ((host, port), suffix, size) = pool_target;
        Database {
            name: quote_key(&format!("{dbname}{suffix}")),
            host: host.clone(),
            port: port.clone(),
            dbname: dbname.to_owned(),
            pool_size: *size,
            most_connections: pools.max_connections(*size),
        }
    };
    let databases = server.resource_names.iter();
    let databases = databases.flat_map(|dbname| {
        pool_targets
            .each_ref()
            .map(|pool_target| database(dbname, pool_target))
    });
    let unlisted = server
        .allows_other_names
        .then(|| database("", &pool_targets[0]));
    // Of the replicas, so that clients can log in while there is no primary.
    let lookup_database = pools.shared.filter(|_| pgbouncer.uses_auth_query());
    let lookup_database = lookup_database.and(server.resource_names.first());
    let lookup_database = lookup_database.map(|dbname| format!("{dbname}{READ_SUFFIX}"));
    let transport = lowering.transport(name, &primary);
    let (server_tls, authorities, folder) = match &transport {
        Transport::Plaintext => ("disable", None, None),
        Transport::Encrypted => ("require", None, None),
        Transport::Verified { authorities: None } => {
            ("verify-full", Some(SYSTEM_CA_BUNDLE.to_owned()), None)
        }
        Transport::Verified {
            authorities: Some(file),
        } => {
            let of_host = file.parent().filter(|_| !transport.uses_cluster_ca());
            ("verify-full", Some(file.to_string()), of_host)
        }
    };
    let client_tls = match lowering.site.encryption(name) {
        Encryption::Off => None,
        Encryption::Offered | Encryption::Accepted => Some("allow"),
        Encryption::Required => Some("require"),
    };
    let max_clients = pgbouncer.max_clients_or_default().value;
    let is_controlled = pgbouncer.switchover_password(&lowering.site).is_some();
    let configuration = template::render(
        "pgbouncer.ini",
        include_str!("pgbouncer.ini.hbs"),
        &Configuration {
            databases: databases.collect(),
            unlisted,
            is_controlled,
            bind: Symbol::OwnBind.token(),
            port: Symbol::OwnPort(SQL.into()).token(),
            users: USERLIST_FILE,
            lookup_role: pgbouncer.uses_auth_query().then_some(LOOKUP_ROLE),
            lookup_database,
            stats_user: pgbouncer
                .has_statistics(&lowering.site)
                .then_some(STATS_USER),
            session_mode: !pgbouncer.pools_transactions(),
            ignores_options: pgbouncer.ignore_startup_options_or_default().value,
            max_user_connections: pools.shared.map(|shared| shared.per_user),
            max_clients,
            reserve: pools.reserve,
            max_prepared_statements: pgbouncer.max_prepared_statements_or_default().value,
            idle_timeout: pgbouncer.idle_timeout_or_default().value.as_secs(),
            wait_timeout: pgbouncer.wait_timeout_or_default().value.as_secs(),
            unanswered: in_front.is_none().then(|| UNACKED_TIMEOUT.as_millis()),
            client_tls,
            server_tls,
            authorities,
            limits: user_limits(pgbouncer, server, &pools),
        },
    );
    let users = users(pgbouncer, lowering, server, &pools);
    let start = template::render(
        "start.sh",
        include_str!("start.sh.hbs"),
        &Start {
            users: users
                .iter()
                .map(|(user, variable, secret)| User {
                    name: user.clone(),
                    variable: variable.clone(),
                    given: secret
                        .secrets()
                        .any(|(secret, _)| lowering.is_external_secret(secret)),
                })
                .collect(),
            file: USERLIST_FILE,
            console: is_controlled
                .then(|| format!("{}:{}", Symbol::OwnAddress, Symbol::OwnPort(SQL.into()))),
        },
    );
    // A user that PgBouncer knows without asking the server, so that the health check works without it.
    let probed = users.first().map(|(user, ..)| user.clone());
    let database = server.resource_names.first().map_or("", String::as_str);
    let file = |name: &'static str, body: String, cost| {
        ConfigFile::new(name, Body::Lines(body.into()), cost)
    };
    let own = users
        .into_iter()
        .map(|(_, variable, secret)| (checked(&variable), secret));
    let env: BTreeMap<EnvName, Text> = own
        // The image's own start script writes to this file if it does not exist, and the default path is read-only.
        .chain([(checked("AUTH_FILE"), USERLIST_FILE.into())])
        .collect();
    Workload {
        command: ["sh".to_owned(), format!("{MOUNT}/start.sh")]
            .map(Text::from)
            .to_vec(),
        env,
        config: vec![ConfigDir {
            mount: checked(MOUNT),
            files: vec![
                file("pgbouncer.ini", configuration, Cost::signal("HUP")),
                file("start.sh", start, Cost::Restart),
            ],
        }],
        tls: lowering
            .certified(name, Cost::signal("HUP"), Cost::signal("HUP"))
            .map(|tls| tls.with_extra_port(SQL, Handshake::StartTls("postgres"))),
        host_paths: folder
            .map(|folder| HostPath {
                path: HostDir::At(folder.clone()),
                mount: folder,
            })
            .into_iter()
            .collect(),
        health: Some(Health::command(
            [
                "pg_isready".to_owned(),
                "--quiet".to_owned(),
                "--timeout=4".to_owned(),
                format!("--host={}", Symbol::OwnAddress),
                format!("--port={}", Symbol::OwnPort(SQL.into())),
                format!("--username={}", probed.unwrap_or_default()),
                format!("--dbname={database}"),
            ],
            Duration::secs(10),
        )),
        stop: Stop {
            // SIGINT stops PgBouncer after the running transactions end. The image's own signal waits for all clients
            // to leave, or does not wait at all.
            signal: Some("SIGINT"),
            grace: Duration::secs(30),
            needed: Duration::secs(10),
        },
        scratch: vec![checked("/tmp")],
        published: vec![SQL.into()],
        unprivileged_user: Some((70, 70)),
        ..lowering.workload(
            meta,
            name,
            Words::new(
                "PgBouncer, a connection pooler for PostgreSQL",
                "PgBouncer，PostgreSQL 连接池",
            ),
            Resources {
                // One for each client and server connection, and some for the process itself. Rounded up to a multiple
                // of 1024, so that a slightly larger pool does not recreate the container.
                open_files: max_clients
                    .saturating_add(pools.max_total())
                    .saturating_add(128)
                    .checked_next_multiple_of(1024)
                    .unwrap_or(u32::MAX),
                ..Resources::of(meta, pgbouncer.default_memory(&lowering.site))
            },
        )
    }
}

fn exporters(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> Workload {
    let meta = &pgbouncer.meta;
    let colocated_address = Symbol::Beside(meta.name.value.clone(), SQL.into());
    let transport = Transport::of(lowering.site.encryption(&meta.name.value));
    Workload {
        command: [
            format!(
                "--pgBouncer.connectionString=postgres://{STATS_USER}@{colocated_address}/pgbouncer?{}",
                ssl_parameters(&transport, '&')
            ),
            format!(
                "--web.listen-address={}:{}",
                Symbol::OwnBind,
                Symbol::OwnPort(METRICS.into())
            ),
        ]
        .map(Text::from)
        .to_vec(),
        // The driver reads the password from here, so that no process list shows it.
        env: BTreeMap::from([(
            checked("PGPASSWORD"),
            Symbol::Secret(meta.secret("stats-password")).into(),
        )]),
        unprivileged_user: Some((65_534, 65_534)),
        ..lowering.workload(
            meta,
            &pgbouncer.exporter_name(),
            Words::new("PgBouncer metrics", "PgBouncer 的监控指标"),
            Resources::memory(Size::mib(64), meta.name.origin.clone()),
        )
    }
}

/// The data for programs outside the cluster: where the pool is, and which PostgreSQL it belongs to.
pub(super) fn client_access(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let meta = &pgbouncer.meta;
    let (primary, _) = backend_endpoints(pgbouncer);
    let contract = lowering.client_access(meta, "postgres_pool", &meta.name.value, &SQL.into());
    let to = Node::str(primary.component.as_str());
    let is_tls = lowering.site.encryption(&meta.name.value).clients_use_tls();
    vec![ClientAccess {
        entry: contract
            .entry
            .with("to", to)
            .with_some("tls", is_tls.then_some(true)),
        ..contract
    }]
}

/// Instances change alone, and each knows its plain clients.
pub(super) fn encryption_state(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> EncryptionState {
    // Releases differ in their columns.
    const PLAINTEXT_CLIENTS: &str = r#"NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next }
        $at["tls"] == "" && !seen[$at["addr"], $at["user"]]++ { print $at["addr"], "as", $at["user"], $at["application_name"] }"#;
    let verified = ssl_parameters(&Transport::of(Encryption::Required), '&');
    let instances = lowering.peers(&pgbouncer.meta.name.value, SQL).into_iter();
    let client_listings = instances.map(|at| {
        let console = format!("postgres://{STATS_USER}@{at}/pgbouncer?{verified}");
        let script = format!(
            "all=$(PGPASSWORD=$STATS_PASSWORD psql -XA -P footer=off '{console}' -c 'SHOW CLIENTS') && printf '%s\\n' \"$all\" | awk -F '|' '{PLAINTEXT_CLIENTS}'"
        );
        MemberCommand::new(&at.name, ["sh", "-c", &script])
    });
    EncryptionState {
        plaintext_clients: client_listings.collect(),
        ..EncryptionState::default()
    }
}

/// The endpoints of the server for writes and for reads.
pub(super) fn backend_endpoints(pgbouncer: &PgBouncer) -> (EndpointRef, EndpointRef) {
    let set = pgbouncer.postgres.as_ref();
    let postgres = &set.expect("a checked PgBouncer has a server").value;
    (postgres.primary(), postgres.replica())
}

/// Host and port of an endpoint, as written in a line of `[databases]`. Several hosts take turns, and all use the same
/// port.
fn address(
    pgbouncer: &PgBouncer,
    lowering: &Lowering<'_>,
    endpoint: &EndpointRef,
) -> (String, String) {
    match lowering.resolve_endpoint(&pgbouncer.meta.name.value, endpoint) {
        None => (String::new(), String::new()),
        Some(ResolvedEndpoint::Colocated { group, port }) => (
            Symbol::BesideAddress(group.clone(), port.clone()).token(),
            Symbol::BesidePort(group.clone(), port.clone()).token(),
        ),
        Some(ResolvedEndpoint::Members(peers)) => {
            let hosts: Vec<&str> = peers.iter().map(|peer| peer.address.as_str()).collect();
            let port = peers.first().map(|peer| peer.port.to_string());
            (hosts.join(","), port.unwrap_or_default())
        }
        Some(ResolvedEndpoint::Role { address, port }) => (address, port.to_string()),
        Some(ResolvedEndpoint::External(remote)) => {
            (remote.host.to_string(), remote.port.to_string())
        }
    }
}

/// A name before `=`. PgBouncer reads letters, digits, `_`, `.` and `-` as they are.
fn quote_key(name: &str) -> String {
    match name.contains('@') {
        true => format!("'{name}'"),
        false => name.to_owned(),
    }
}

/// The share that each instance has in the connections of a user with a limit. What all databases share is not for the role that looks up
/// passwords, which needs one.
fn user_limits(pgbouncer: &PgBouncer, server: &Endpoint, pools: &Pools) -> Vec<Limit> {
    let instances = u32::try_from(pgbouncer.meta.hosts().len()).unwrap_or(u32::MAX);
    let max = pools.shared.map_or(u32::MAX, |shared| shared.per_user);
    let limits = server
        .user_connection_limits
        .iter()
        .map(|(user, limit)| Limit {
            user: quote_key(user),
            connections: (limit / instances.max(1)).clamp(1, max),
        });
    let looks_up = pools.shared.filter(|_| pgbouncer.uses_auth_query());
    let lookups = looks_up.map(|_| Limit {
        user: LOOKUP_ROLE.to_owned(),
        connections: 1,
    });
    limits.chain(lookups).collect()
}

/// The users that PgBouncer knows without asking the server: name, variable and password.
///
/// Those whose connections have a limit are among them: PgBouncer 1.26 takes an idle connection to another database from nobody else
/// (`evict_user_connection`), so that clients would wait until it is closed.
fn users(
    pgbouncer: &PgBouncer,
    lowering: &Lowering<'_>,
    server: &Endpoint,
    pools: &Pools,
) -> Vec<(String, String, Text)> {
    let meta = &pgbouncer.meta;
    let own = |user: &str, variable: &str, secret| {
        let secret = Text::from(Symbol::Secret(meta.secret(secret)));
        (user.to_owned(), variable.to_owned(), secret)
    };
    let looks_up = pgbouncer.uses_auth_query();
    let lookups = looks_up.then(|| own(LOOKUP_ROLE, "LOOKUP_PASSWORD", "lookup-password"));
    let application = server.login.iter();
    let application = application.map(|login| (login, "APP_PASSWORD".to_owned()));
    let variables = password_variables(server.logins.iter().map(|login| login.user.as_str()));
    let variables = variables.iter().map(ToString::to_string);
    let login_variables = server.logins.iter().zip(variables);
    let logins = application.chain(login_variables).filter(|(login, _)| {
        !looks_up
            || pools.shared.is_some()
            || server.user_connection_limits.contains_key(&login.user)
    });
    let logins = logins.map(|(login, variable)| {
        let secret = Text::from(Symbol::Secret(login.password.clone()));
        (login.user.clone(), variable, secret)
    });
    let is_asked = pgbouncer.has_statistics(&lowering.site);
    let statistics = is_asked.then(|| own(STATS_USER, "STATS_PASSWORD", "stats-password"));
    // No role of the server can begin with `pg_`.
    let switchover = pgbouncer.switchover_password(&lowering.site);
    let switchover = switchover.map(|secret| {
        (
            "pg_switchover".to_owned(),
            proxies::PASSWORD_VARIABLE.to_owned(),
            Symbol::Secret(secret).into(),
        )
    });
    lookups
        .into_iter()
        .chain(logins)
        .chain(statistics)
        .chain(switchover)
        .collect()
}
