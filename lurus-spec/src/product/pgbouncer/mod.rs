//! PgBouncer in front of PostgreSQL: many clients share few connections.
//!
//! An instance runs beside the applications on each host, and reaches the database through the proxy there. It stores
//! no client passwords: it looks them up in the database, with a role of its own that may do nothing else. Each
//! database has two names here: its own for writes, and `<name>_ro` for reads that may be slightly out of date.

mod check;
mod lower;
mod monitoring;
mod operations;
mod pools;
mod rotation;

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use crate::component::{
    Account, ChangedDefault, Cluster, Component, Declaration, Endpoint, EndpointRef, Group, Login,
    Lowering, Need, Privilege, Reach, SecretDeclaration, Site, Speaks, Survival, Transport, place,
    place_sidecars,
};
use crate::literal::{Duration, Name, Port, SecretName, Size};
use crate::localization::Words;
use crate::model::{ComponentRef as _, Described as _, Meta, Setting};
use crate::plan::{
    Ask, ClientAccess, Details, EncryptionState, Probe, Procedure, Rotation, Workload,
};
use crate::product::postgres::{
    HaMode, PRIMARY, Postgres, PostgresRef, PrimaryProxy, REPLICA, SQL, SqlEndpoint, client_route,
    proxies,
};
use crate::report::Origin;

pub(crate) use check::RULES;
pub(super) use check::{max_write_connections, session_pools};

/// PgBouncer: a PostgreSQL connection pooler on each application's host.
///
/// A client keeps its server connection until it disconnects (session pooling), which suits every driver. To serve more clients than the server
/// has connections, pool by transaction with `.session_mode(false)`.
#[derive(Component, Clone, Debug)]
#[component(kind = "pgbouncer")]
pub struct PgBouncer {
    meta: Meta,
    /// The PostgreSQL whose connections are pooled.
    #[option(default = "none", cost = "restart", manual, call = ".postgres(&pg)")]
    postgres: Option<Setting<PostgresRef>>,
    /// Port for clients.
    #[option(default_value = "6432", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// Maximum number of concurrent clients per instance.
    #[option(default_value = "1000", cost = "recreate", plain)]
    max_clients: Option<Setting<u32>>,
    /// Maximum number of connections that one instance opens for a user, to all databases together. For many databases, of which few are
    /// busy at a time: a client that needs a connection gets the idle one of another database.
    #[option(
        default = "none, unless the server has too few connections for a pool of each database",
        cost = "reload",
        plain
    )]
    max_connections: Option<Setting<u32>>,
    /// Connections that one instance opens to each database for writes.
    #[option(
        default = "an equal share of the server's connections for writes",
        cost = "reload",
        plain
    )]
    pool_size: Option<Setting<u32>>,
    /// Connections that one instance opens to each database for reads.
    #[option(
        default = "an equal share of the server's connections for reads",
        cost = "reload",
        plain
    )]
    read_pool_size: Option<Setting<u32>>,
    /// Extra connections that each pool may open when a client has waited for three seconds.
    #[option(default_value = "2", cost = "reload", plain)]
    reserve: Option<Setting<u32>>,
    /// Connections for writes that each instance leaves free for clients that bypass it, such as migrations.
    #[option(default_value = "4", cost = "reload", plain)]
    direct_connections: Option<Setting<u32>>,
    /// Session pooling: a client keeps its server connection until it disconnects. So no more clients are served at a time than there are
    /// connections, and all others wait.
    ///
    /// With `false`, a client borrows a connection for one transaction, after which the connection is reset. `SET`, `LISTEN`, session-level
    /// advisory locks and temporary tables then end with their transaction. Go's lib/pq gets errors unless its DSN has `binary_parameters=yes`,
    /// and so does pgx in the mode `describe_exec`. Migrations must bypass the pool: give them `pg.primary().dsn(…)` in a separate variable.
    #[option(default_value = "true", cost = "reload", plain)]
    session_mode: Option<Setting<bool>>,
    /// Admits a client that asks for a setting which PgBouncer cannot pass on, as in `PGOPTIONS=-c lock_timeout=2s`. That client then runs
    /// without its setting. Otherwise it gets an error that names the setting.
    #[option(default_value = "false", cost = "reload", plain)]
    ignore_startup_options: Option<Setting<bool>>,
    /// Number of prepared statements that are kept for each connection. With 0, clients must not use prepared
    /// statements.
    #[option(default_value = "200", cost = "reload", plain)]
    max_prepared_statements: Option<Setting<u32>>,
    /// How long a server connection may be idle, in whole seconds. Must be shorter than the idle timeout of any
    /// proxy in between.
    #[option(default_value = "10m", cost = "reload")]
    idle_timeout: Option<Setting<Duration>>,
    /// How long a client waits for a connection before it gets an error, in whole seconds, at least 1. Choose less than
    /// the time that clients wait for a response. During a failover, new clients get an error immediately,
    /// and applications must retry.
    #[option(default_value = "45s", cost = "reload")]
    wait_timeout: Option<Setting<Duration>>,
    /// The exporter's metrics port.
    #[option(default_value = "9127", cost = "recreate")]
    exporter_port: Option<Setting<Port>>,
}

/// The memory limit of an instance with few clients, unless the description sets one.
const MEMORY: Size = Size::mib(128);

/// The memory for each client: about ten kilobytes, doubled.
const MEMORY_PER_CLIENT: Size = Size::of_bytes(20 * 1024);

/// What TLS adds to that: the buffers and keys of OpenSSL.
const TLS_MEMORY_PER_CLIENT: Size = Size::of_bytes(64 * 1024);

const METRICS: &str = "metrics";
/// The endpoint of an instance's statistics.
const CONSOLE: &str = "console";

/// Suffix of a database's name for reads.
const READ_SUFFIX: &str = "_ro";

/// The role that looks up passwords.
const LOOKUP_ROLE: &str = "pgbouncer";
/// The user that may read PgBouncer's statistics database.
const STATS_USER: &str = "stats";

#[lurus_macros::manual]
impl PgBouncerRef {
    /// The databases, for writes and for reads that must see the latest writes.
    pub fn primary(&self) -> SqlEndpoint {
        SqlEndpoint::new(EndpointRef::new(self, PRIMARY))
    }

    /// The databases, for reads that may be slightly out of date.
    pub fn replica(&self) -> SqlEndpoint {
        SqlEndpoint::new(EndpointRef::new(self, REPLICA)).suffixed(READ_SUFFIX)
    }
}

impl PgBouncer {
    /// Pools connections to this PostgreSQL.
    #[track_caller]
    #[must_use]
    pub fn postgres(mut self, postgres: &impl Postgres) -> Self {
        let new = Setting::new(postgres.postgres(), Origin::caller());
        let help = "add a second `PgBouncer`, with other ports";
        self.meta
            .set_once("postgres", &mut self.postgres, new, help);
        self
    }

    /// The memory limit of an instance, unless the description sets one.
    fn default_memory(&self, site: &Site<'_>) -> Size {
        let clients = self.max_clients_or_default().value;
        let each = match site.encryption(&self.meta.name.value).is_served() {
            true => MEMORY_PER_CLIENT.saturating_add(TLS_MEMORY_PER_CLIENT),
            false => MEMORY_PER_CLIENT,
        };
        MEMORY.max(each.saturating_mul(clients.into()))
    }

    /// Whether somebody reads its statistics: an exporter, or a rollout that looks for plain clients.
    fn has_statistics(&self, site: &Site<'_>) -> bool {
        site.monitored || site.encryption(&self.meta.name.value).is_served()
    }

    /// Whether it looks up passwords on the server. A managed service does not allow that.
    fn uses_auth_query(&self) -> bool {
        let postgres = self.postgres.as_ref();
        postgres.is_some_and(|set| match set.value.scheme() {
            HaMode::Elected | HaMode::Declared => true,
            HaMode::Managed => false,
        })
    }

    fn pools_transactions(&self) -> bool {
        !self.session_mode_or_default().value
    }

    /// The password with which its server pauses it. In session mode, a pause would wait for every client to disconnect.
    fn switchover_password(&self, site: &Site<'_>) -> Option<SecretName> {
        let postgres = self
            .postgres
            .as_ref()
            .filter(|_| self.pools_transactions())?;
        proxies::password(&postgres.value, site)
    }

    fn exporter_name(&self) -> Name {
        self.meta.derive("exporter")
    }
}

impl Component for PgBouncer {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (port, origin) = self.port_or_default().into_parts();
        let members = place(
            meta,
            site,
            self.default_memory(site),
            &[(SQL.into(), port, origin)],
        );
        let instances = Group {
            readiness: Some(Probe {
                port: SQL.into(),
                check: Ask::Tcp,
            }),
            ..Group::new(name.clone(), members)
        };
        let survival = Survival::any(
            Words::new("one PgBouncer", "任意一个 PgBouncer"),
            instances.member_names(),
        );
        let postgres = self.postgres.as_ref();
        let pins: Vec<EndpointRef> = postgres
            .iter()
            .flat_map(|set| [set.value.primary(), set.value.replica()])
            .collect();
        let backends = [PRIMARY, REPLICA].into_iter().zip(&pins);
        let endpoints = backends.map(|(endpoint, backend)| Endpoint {
            connections: Some(self.max_clients_or_default().value),
            backend: Some(backend.clone()),
            pools_transactions: self.pools_transactions(),
            transport: Transport::of(site.encryption(name)),
            ..Endpoint::new(endpoint, "postgresql", name.clone(), SQL, Reach::Any)
        });
        let needs = pins.iter().map(|endpoint| Need {
            group: name.clone(),
            endpoint: endpoint.clone(),
            origin: meta.blame(postgres),
        });
        let mut declaration = Declaration {
            image: Some("pgbouncer"),
            endpoints: endpoints.collect(),
            needs: needs.collect(),
            groups: vec![instances],
            survival: vec![survival],
            // PgBouncer keeps using a resolved address for minutes, so its servers must keep their addresses.
            pins,
            ..Declaration::default()
        };
        if let Some(set) = postgres.filter(|_| self.uses_auth_query()) {
            declaration.accounts.push(Account {
                at: set.value.name().clone(),
                login: Login {
                    user: LOOKUP_ROLE.to_owned(),
                    password: meta.secret("lookup-password"),
                },
                privilege: Privilege::Passwords,
            });
            declaration.secrets.push(SecretDeclaration::new(
                meta,
                "lookup-password",
                Words::new(
                    "the role that looks up clients' password hashes (auth_user)",
                    "查询客户端口令校验信息的角色",
                ),
            ));
            declaration
                .data_secrets
                .insert(meta.secret("lookup-password"));
        }
        if let Some(set) = postgres.filter(|set| proxies::password(&set.value, site).is_some()) {
            let (server, reference) = (&set.value, self.reference());
            match self.pools_transactions() {
                true => proxies::allow_control_access(
                    &mut declaration,
                    server,
                    &reference,
                    [proxies::POOL_ENDPOINT, SQL],
                ),
                false => proxies::allow_probe_access(
                    &mut declaration,
                    server,
                    EndpointRef::new(&reference, PRIMARY),
                ),
            }
        }
        if self.has_statistics(site) {
            declaration.secrets.push(SecretDeclaration::new(
                meta,
                "stats-password",
                Words::new("the user that reads statistics", "查看统计信息的用户"),
            ));
        }
        if site.monitored {
            let exporter = self.exporter_name();
            let (port, origin) = self.exporter_port_or_default().into_parts();
            let ports = [(METRICS.into(), port, origin)];
            let hosts = meta.hosts().iter().copied();
            let members = place_sidecars(meta, site, &exporter, hosts, Size::mib(64), &ports);
            declaration.groups.push(Group {
                image: Some("pgbouncer-exporter"),
                readiness: Some(Probe {
                    port: METRICS.into(),
                    check: Ask::Tcp,
                }),
                ..Group::new(exporter.clone(), members)
            });
            declaration.needs.push(Need {
                group: exporter.clone(),
                endpoint: EndpointRef::new(&self.reference(), CONSOLE),
                origin: meta.name.origin.clone(),
            });
            declaration.endpoints.push(Endpoint {
                login: Some(Login {
                    user: STATS_USER.to_owned(),
                    password: meta.secret("stats-password"),
                }),
                transport: Transport::of(site.encryption(name)),
                ..Endpoint::new(CONSOLE, "postgresql", name.clone(), SQL, Reach::Any)
            });
            monitoring::declare(name, &exporter, &mut declaration);
        }
        declaration
    }

    fn changed_defaults(&self, _cluster: &Cluster) -> Vec<ChangedDefault> {
        vec![
            ChangedDefault {
                option: "session_mode",
                since: "0.8.0",
                before: "false",
                after: "true",
                keep_call: Some(Cow::Borrowed(".session_mode(false)")),
                effect: "each client then keeps its server connection until it disconnects, so clients beyond the pool size wait",
                needs_consent: true,
            },
            ChangedDefault {
                option: "ignore_startup_options",
                since: "0.8.0",
                before: "true",
                after: "false",
                keep_call: Some(Cow::Borrowed(".ignore_startup_options(true)")),
                effect: "a client that connects with a setting which PgBouncer cannot pass on, as in `PGOPTIONS`, is then refused",
                needs_consent: true,
            },
        ]
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        lower::encryption_state(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        // HAProxy is the usual way in, so only a pool that was opened is offered.
        let Some(postgres) = self
            .postgres
            .as_ref()
            .filter(|_| !self.meta.open_to.is_empty())
        else {
            return;
        };
        let (name, clients) = (&self.meta.name.value, self.max_clients_or_default().value);
        let (english, chinese) = match self.pools_transactions() {
            false => (
                " Each keeps a server connection until it disconnects, and those beyond the pool size wait.",
                "每个客户端在断开之前一直占用一条服务器连接，超出连接池大小的客户端需要等待。",
            ),
            true => (
                " It pools transactions, so `LISTEN`, `SET` and session locks end with their transaction, and Go's lib/pq needs `binary_parameters=yes`.",
                "它按事务复用连接，因此 `LISTEN`、`SET` 和会话锁随事务结束而失效；Go 的 lib/pq 需要设置 `binary_parameters=yes`。",
            ),
        };
        let limits = Words::new(
            format!("**Each address admits {clients} clients.**{english}"),
            format!("**每个地址最多允许 {clients} 个客户端**。{chinese}"),
        );
        let primary_proxy = PrimaryProxy {
            group: name,
            port: SQL,
            server: name,
            limits,
        };
        details
            .client_routes
            .extend(client_route(&postgres.value, primary_proxy, lowering));
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        rotation::rotations(self, lowering)
    }
}
