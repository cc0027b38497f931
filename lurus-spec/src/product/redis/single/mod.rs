//! Redis for applications that connect to a single server: one URL, wherever the data is.
//!
//! On one host it is a single server. It keeps an append-only file, which it loads again after a restart. There is
//! no failover: while its host is down, everything that needs it stops working. A cluster that claims to survive the loss of a host
//! has to accept this.
//!
//! On three hosts or more, the first server is the master and the others are replicas. Each server has a Sentinel, and a majority
//! of them promotes a replica when the master fails. `HaProxy` routes clients to the master, so they need no Sentinel support.

mod check;
mod lower;
mod membership;
mod monitoring;
mod operations;
mod replicas;

#[cfg(test)]
mod tests;

use crate::component::monitoring::place_exporters;
use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FailoverTime,
    Group, Login, Lowering, Part, Reach, ScaleOut, SecretDeclaration, Site, Speaks, Survival,
    Transport, Value, place,
};
use crate::guarantees::Kind;
use crate::literal::{Duration, Port, Size};
use crate::localization::Words;
use crate::model::{
    ChangeCosts, Described as _, Encryption, Inventory, Meta, Refused, Setting, Upgrade,
};
use crate::plan::{
    Ask, ClientAccess, Details, DriftCheck, EncryptionState, Probe, Procedure, Rotation, Workload,
};
use crate::product::redis::common::{
    AppendSync, CLIENT, Eviction, MIN_BUFFER_MEMORY, RESERVED_CONNECTIONS, RedisDirective, backup,
    changes, directive, server, tls,
};
use crate::report::Origin;

pub(in crate::product) use check::{RULES, check_directives};

/// Redis for applications that connect to a single server: pass them its URL. On one host it is a single server, which is unavailable
/// while its host is down. On three hosts or more it has replicas, and Sentinel fails over automatically: put
/// `HaProxy` in front, with `.redis(&cache, 6380)`.
#[derive(Component, Clone, Debug)]
#[component(kind = "redis")]
pub struct Redis {
    meta: Meta,
    /// Memory for the data (`maxmemory`). The container's memory limit defaults to 1.5 times this value plus buffers: 64 MiB, or with
    /// replicas an eighth of this value, but at least 256 MiB. TLS adds 64 MiB.
    #[option(default_value = "512MiB", cost = "recreate")]
    max_memory: Option<Setting<Size>>,
    /// The eviction policy: what the server does when it reaches `max_memory`.
    #[option(default = "noeviction", cost = "restart", plain, values(Eviction))]
    policy: Option<Setting<Eviction>>,
    /// How often the append-only file (AOF) is flushed to disk.
    #[option(
        default = "always, or everysec if its data may be lost",
        cost = "restart",
        plain,
        values(AppendSync)
    )]
    append_sync: Option<Setting<AppendSync>>,
    /// A line of your own for `redis.conf`. Redis validates it before a rollout changes anything. One that is not known to be
    /// harmless gets a warning (`L0630`).
    #[option(
        each = "directive",
        cost = "restart",
        call = r#".directive("notify-keyspace-events Ex")"#
    )]
    directives: Vec<Setting<RedisDirective>>,
    /// Number of connected replicas that the master needs to accept writes (`min-replicas-to-write`), if there are several servers.
    /// Replication is asynchronous, so a master in a network partition loses the writes that it accepts: about 4 seconds of them
    /// with `1` or more. With `0`, it accepts writes until the partition ends, and all of them are lost.
    #[option(default_value = "1", cost = "restart", plain)]
    min_replicas: Option<Setting<u32>>,
    /// Port for clients.
    #[option(default_value = "6379", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// Port for TLS clients, if the server is encrypted. `HaProxy` in front of it accepts TLS and plaintext on one port.
    #[option(default_value = "6389", cost = "recreate")]
    tls_port: Option<Setting<Port>>,
    /// Sentinel port, if there are several servers. Discovery needs no password; all other commands need the user `admin` with the
    /// Redis password.
    #[option(default_value = "26379", cost = "recreate")]
    sentinel_port: Option<Setting<Port>>,
    /// Port of the metrics exporter. It runs next to the server if the cluster collects metrics.
    #[option(default_value = "9122", cost = "recreate")]
    exporter_port: Option<Setting<Port>>,
}

/// Every server, for programs that copy or balance them.
const SERVERS: &str = "servers";
const SENTINEL: &str = "sentinel";

/// The number of logical databases, which is the Redis default.
const DATABASE_COUNT: u32 = 16;

#[lurus_macros::manual]
impl RedisRef {
    /// The address of the server, or of the proxy that routes to the master.
    pub fn address(&self) -> EndpointRef {
        EndpointRef::new(self, CLIENT)
    }

    /// All servers, including replicas.
    pub(in crate::product) fn servers(&self) -> EndpointRef {
        EndpointRef::new(self, SERVERS)
    }

    /// `redis://default:password@address:port/0`, or `rediss://…` if the client uses TLS. For another database than 0, use
    /// [`database_url`](Self::database_url).
    pub fn url(&self) -> Value {
        self.database_url(0)
    }

    /// Like [`url`](Self::url), for one of the databases 0 to 15: `.env("QUEUE_URL", cache.database_url(1))`. The databases share
    /// the password, the memory and the eviction policy.
    #[track_caller]
    pub fn database_url(&self, database: u32) -> Value {
        let origin = Origin::caller();
        let server = Part::Urls {
            scheme: "redis",
            endpoint: self.address(),
        };
        let refused = (database >= DATABASE_COUNT).then(|| Refused {
            option: "database_url",
            text: database.to_string(),
            why: format!(
                "Redis has {DATABASE_COUNT} databases; write a number from 0 to {}",
                DATABASE_COUNT - 1
            ),
            origin,
            replaces: None,
        });
        Value::new([server, Part::Text(format!("/{database}"))]).with_refusals(refused)
    }

    /// The password. Log in as user `default` or without a user name.
    pub fn password(&self) -> Value {
        Value::new([Part::Password(self.address())])
    }

    /// The host name or IP address to connect to. With replicas, the load balancer must run on each host of the reader.
    pub fn host(&self) -> Value {
        self.address().host()
    }

    /// The port at that host.
    pub fn port(&self) -> Value {
        self.address().port()
    }

    /// The user to log in as.
    pub fn user_name(&self) -> Value {
        self.address().user_name()
    }

    /// The path of the CA certificate that verifies the server; empty without TLS.
    pub fn ca_file(&self) -> Value {
        self.address().ca_file()
    }

    /// `true` if the reader connects with TLS, otherwise `false`.
    pub fn tls(&self) -> Value {
        self.address().tls()
    }

    /// The first text if the reader connects with TLS, otherwise the second.
    pub fn if_tls(&self, with: impl Into<String>, without: impl Into<String>) -> Value {
        self.address().if_tls(with, without)
    }
}

impl Redis {
    fn fsync_policy(&self, site: &Site<'_>) -> AppendSync {
        AppendSync::of(self.append_sync.as_ref(), &self.meta, site)
    }

    pub(in crate::product) fn failover_pause() -> FailoverTime {
        FailoverTime {
            steps: vec![
                (Duration::secs(6), "the Sentinels miss the master"),
                (
                    Duration::secs(3),
                    "they promote a replica, and HAProxy finds it",
                ),
            ],
            exclusions: vec!["a split vote of the Sentinels, which adds a minute"],
            ..FailoverTime::default()
        }
    }

    /// Whether there are several servers, of which one is the master.
    fn has_replicas(&self) -> bool {
        self.meta.hosts().len() > 1
    }

    /// The memory for buffers beside this much data.
    fn buffer_memory(&self, data: Size) -> Size {
        match self.has_replicas() {
            true => server::buffer_memory(data),
            false => MIN_BUFFER_MEMORY,
        }
    }

    fn memory_limit(&self) -> Setting<Size> {
        let data = self.max_memory_or_default();
        server::memory_limit(&self.meta, &data, self.buffer_memory(data.value))
    }

    /// A majority of servers elects the master, which needs its replicas to take writes.
    fn survival(&self, servers: &Group) -> Survival {
        if !self.has_replicas() {
            let only = Words::new("its only server", "唯一的服务器");
            return Survival::any(only, servers.member_names());
        }
        let what = Words::new("a majority of servers", "服务器的多数");
        let majority = Survival::majority(what, servers.member_names());
        let replicas = usize::try_from(self.min_replicas_or_default().value).unwrap_or(usize::MAX);
        Survival {
            minimum: majority.minimum.max(replicas.saturating_add(1)),
            ..majority
        }
    }
}

impl Component for Redis {
    fn partial_restore_unit(&self) -> Option<Words> {
        Some(Words::new("keys", "键"))
    }

    fn changed_defaults(&self, cluster: &Cluster) -> Vec<ChangedDefault> {
        AppendSync::changed_default(&self.meta, cluster)
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let state = site.encryption(name);
        let memory = tls::with_tls_overhead(state, meta, self.memory_limit());
        let sentinel = self
            .has_replicas()
            .then(|| (SENTINEL, self.sentinel_port_or_default()));
        let ports: Vec<_> = [
            (CLIENT, self.port_or_default()),
            (tls::TLS_PORT, self.tls_port_or_default()),
        ]
        .into_iter()
        .chain(sentinel)
        .filter(|(name, _)| tls::is_listening(state, name))
        .map(|(name, port)| (name.into(), port.value, port.origin))
        .collect();
        let mut members = place(meta, site, memory.value, &ports);
        for member in &mut members {
            member.memory_origin = memory.origin.clone();
        }
        let group = Group {
            readiness: Some(Probe {
                port: tls::port(state).into(),
                check: Ask::Tcp,
            }),
            flushes: self.fsync_policy(site) == AppendSync::Always,
            scale_out: ScaleOut::With(
                "name three hosts in its `.on([…])`, and put `HaProxy` in front of it",
            ),
            peer_ports: match self.has_replicas() {
                true => vec![tls::port(state).into(), SENTINEL.into()],
                false => Vec::new(),
            },
            ..Group::new(name.clone(), members)
        };
        let group = tls::group(state, self.has_replicas().then_some(SENTINEL), group);
        let hosts = group.members.iter().map(|member| member.host);
        let exporters = site.monitored.then(|| {
            // One above the default port of a cluster's exporter, so that both fit on one host.
            let port = self.exporter_port_or_default();
            let exporter = meta.derive("exporter");
            place_exporters(meta, site, &exporter, "redis-exporter", hosts, port)
        });
        let endpoint = |called: &'static str, port: &'static str, reach| Endpoint {
            login: Some(Login {
                user: "default".to_owned(),
                password: meta.secret("password"),
            }),
            connections: Some(directive::max_clients(&self.directives) - RESERVED_CONNECTIONS),
            ..Endpoint::new(called, "redis", name.clone(), port, reach)
        };
        let each =
            |called| endpoint(called, CLIENT, Reach::Each).with_tls_port(state, tls::TLS_PORT);
        let client = match self.has_replicas() {
            // The proxy in front has one port for both kinds.
            true => Endpoint {
                transport: Transport::of(state),
                ..endpoint(CLIENT, tls::port(state), Reach::Role)
            },
            false => each(CLIENT),
        };
        let replicas = self.has_replicas();
        Declaration {
            image: Some("redis"),
            metrics: exporters
                .iter()
                .map(|_| server::metrics(meta, state))
                .collect(),
            rule_groups: exporters
                .iter()
                .map(|_| monitoring::rules(name, replicas, site.exports_host_metrics))
                .collect(),
            dashboards: exporters
                .iter()
                .map(|_| monitoring::dashboard(name))
                .collect(),
            endpoints: vec![client, each(SERVERS)],
            secrets: vec![SecretDeclaration::new(
                meta,
                "password",
                Words::new("clients", "客户端"),
            )],
            survival: vec![self.survival(&group)],
            groups: [group].into_iter().chain(exporters).collect(),
            ..Declaration::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        &[server::UPGRADE]
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        |option, before, after| server::shrink_cost(Self::OPTIONS, option, before, after)
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        let size = self.max_memory_or_default().value;
        Some(backup::backup_data(
            size,
            self.reference().servers(),
            site.encryption(&self.meta.name.value),
        ))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        let name = &self.meta.name.value;
        let (sync, policy) = (self.fsync_policy(&lowering.site), self.policy.as_ref());
        super::common::guarantees::describe(name, sync, policy, &self.directives, details);
        if self.has_replicas() {
            let mut writer = details.fact_writer(name, Kind::Durability);
            let needed = self.min_replicas_or_default().value;
            writer.ensures(&format!("replicas >= {}", self.meta.hosts().len() - 1));
            writer.ensures(&format!("replicas needed for writes >= {needed}"));
            membership::automate(name, lowering, details);
        }
        lower::add_probes(self, lowering, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        let name = &self.meta.name.value;
        let port = tls::port(lowering.site.encryption(name));
        let servers = lowering.peers(name, port).into_iter();
        let servers = servers.map(|peer| format!("{}={peer}", peer.name));
        let what = Words::new("Redis users and settings", "Redis 的用户与设置");
        vec![changes::config_drift_check(what, name, lowering, servers)]
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        EncryptionState {
            before_raising: replicas::tls_switch_commands(self, lowering, Encryption::Accepted),
            before_lowering: replicas::tls_switch_commands(self, lowering, Encryption::Offered),
            plaintext_clients: tls::plaintext_clients(&self.meta.name.value, lowering),
            ..EncryptionState::default()
        }
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        if self.has_replicas() {
            return vec![changes::rotation(&self.meta, lowering, true)];
        }
        let explanation = Words::new(
            "The server accepts both passwords until all clients have the new one. It is recreated once, and clients wait until it has reloaded its append-only file.",
            "在所有客户端换用新口令之前，服务器同时接受新旧两个口令。它会被重建一次，客户端需等待它重新加载 AOF 文件。",
        );
        vec![changes::password_rotation(
            &self.meta,
            lowering,
            explanation,
            false,
        )]
    }
}
