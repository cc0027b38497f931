//! NATS servers with JetStream, and their streams.
//!
//! The n-th server runs on the n-th host. All servers have the same accounts: applications use one account with JetStream,
//! and operators use the system account. A task creates the described streams and key-value buckets, and updates their described
//! settings. Those that applications create are left alone.
//!
//! Empty replicas can outvote the server that has the messages. So growth from one server and quorum recovery both begin a new cluster
//! from one server's store, with one replica of each stream (`reseed.sh.hbs`).

mod asset;
mod backup;
mod changed_defaults;
mod check;
mod cost;
mod drift;
mod guarantees;
mod health;
mod key_value;
mod leftover;
mod lower;
mod membership;
mod monitoring;
mod operations;
mod rotation;
mod stream;
mod subject;
mod subject_tree;
mod sync;
mod tls;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::component::monitoring::place_exporters;
use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FailoverTime,
    Group, Leftover, Login, Lowering, Need, Part, Quorum, Reach, SecretDeclaration, Site, Speaks,
    Survival, Transport, Value, place, place_task,
};
use crate::literal::{Duration, Name, Port, Size};
use crate::localization::Words;
use crate::model::{ChangeCosts, Described, Inventory, Meta, Refused, Setting, Upgrade};
use crate::plan::{
    ClientAccess, Details, DriftCheck, EncryptionState, Procedure, Rotation, Workload,
};
use crate::product::common::{no_downgrade, probe};
use crate::product::nats::asset::Asset;
use crate::product::nats::leftover::LEFTOVERS;

pub(crate) use check::RULES;
pub use key_value::{KeyValue, KeyValueName};
pub use stream::{Discard, Retention, Stream, StreamName};
pub use subject::Subject;
pub use sync::SyncInterval;

/// Most clients of one server (the server's `max_connections`).
const MAX_CONNECTIONS: u32 = 10_000;

/// Where a server stores streams. A new volume gets the owner and the mode of the folder where it is mounted. This is the
/// only folder of the image that all users can write to; the others belong to root.
const STORE_DIR: &str = "/var/tmp";

/// NATS servers that form one cluster, with JetStream on each.
#[derive(Component, Clone, Debug)]
#[component(kind = "nats")]
pub struct Nats {
    meta: Meta,
    /// Port for clients.
    #[option(default_value = "4222", cost = "recreate")]
    client_port: Option<Setting<Port>>,
    /// Port for routes between the servers.
    #[option(default_value = "6222", cost = "recreate")]
    route_port: Option<Setting<Port>>,
    /// Port of the HTTP monitoring endpoints. They need no password and reveal client details, so the firewall admits only health
    /// checks and exporters.
    #[option(default_value = "8222", cost = "recreate")]
    monitor_port: Option<Setting<Port>>,
    /// Port of the exporters. If metrics are collected, one exporter runs beside each server.
    #[option(default_value = "7777", cost = "recreate")]
    exporter_port: Option<Setting<Port>>,
    /// Memory that in-memory streams may use on each server, in bytes.
    #[option(default_value = "256MiB", cost = "restart")]
    max_memory_store: Option<Setting<Size>>,
    /// Disk space that streams may use on each server, in bytes.
    #[option(default_value = "10GiB", cost = "restart")]
    max_file_store: Option<Setting<Size>>,
    /// Maximum size of one message with its headers, in bytes, up to 8 MiB.
    #[option(default_value = "1MiB", cost = "restart")]
    max_payload: Option<Setting<Size>>,
    /// How often a server flushes messages to disk (fsync). With `always`, each message is on disk before it is acknowledged. An
    /// interval is faster, but hosts that lose power together lose the messages that they acknowledged since their last flush.
    #[option(
        default = "`always`, or `10s` if its data may be lost",
        cost = "restart",
        call = r#".sync_interval("10s")"#
    )]
    sync_interval: Option<Setting<SyncInterval>>,
    /// The longest time that a stopping server takes to move its clients to other servers (lame duck mode).
    #[option(default_value = "30s", cost = "restart")]
    lame_duck: Option<Setting<Duration>>,
    /// A stream to create.
    #[option(
        each = "stream",
        default = "none",
        cost = "data-danger",
        plain,
        call = r#".stream(Stream::new("ORDERS").subject("orders.>"))"#,
        values(Stream, Retention, Discard)
    )]
    streams: Vec<Setting<Stream>>,
    /// A key-value bucket to create.
    #[option(
        each = "bucket",
        default = "none",
        cost = "data-danger",
        plain,
        call = r#".bucket(KeyValue::new("sessions").ttl("1d"))"#,
        values(KeyValue)
    )]
    buckets: Vec<Setting<KeyValue>>,
}

/// The shell functions that scripts need. COMPAT(0.5.0): commands carry them along, because a server may lack the files.
const SHELL_FUNCTIONS: &str = include_str!("answers.sh");
const SETTINGS_SCRIPT: &str = include_str!("settings.sh");

const CLIENT: &str = "client";
/// The endpoint of the client ports themselves, while [`CLIENT`] leads through HAProxy.
const DIRECT: &str = "direct";
const ROUTE: &str = "route";
const MONITOR: &str = "monitor";

#[lurus_macros::manual]
impl NatsRef {
    /// Every server. Clients know all of them and may use any. With `HaProxy::nats`, it is the HAProxy on the client's host.
    pub fn servers(&self) -> EndpointRef {
        EndpointRef::new(self, CLIENT)
    }

    /// The URLs of all servers, with the account for applications, joined by commas: `nats://app:password@address,…`.
    /// They begin with `tls://` if the client uses TLS. With `HaProxy::nats`, it is one URL.
    pub fn url(&self) -> Value {
        let endpoint = self.servers();
        Value::new([Part::Urls {
            scheme: "nats",
            endpoint,
        }])
    }

    /// The host name or IP address to connect to. Only a single server has one: of several, pass `servers()`.
    pub fn host(&self) -> Value {
        self.servers().host()
    }

    /// The port at that host.
    pub fn port(&self) -> Value {
        self.servers().port()
    }

    /// The user to log in as.
    pub fn user_name(&self) -> Value {
        self.servers().user_name()
    }

    /// The password of that user.
    pub fn password(&self) -> Value {
        self.servers().password()
    }

    /// The path of the CA certificate that verifies the server; empty without TLS.
    pub fn ca_file(&self) -> Value {
        self.servers().ca_file()
    }

    /// `true` if the reader connects with TLS, otherwise `false`.
    pub fn tls(&self) -> Value {
        self.servers().tls()
    }

    /// The first text if the reader connects with TLS, otherwise the second.
    pub fn if_tls(&self, with: impl Into<String>, without: impl Into<String>) -> Value {
        self.servers().if_tls(with, without)
    }
}

impl NatsRef {
    /// The client ports and the monitoring ports, for the proxy in front of them.
    pub(in crate::product) fn behind_proxy(&self) -> [EndpointRef; 2] {
        [DIRECT, MONITOR].map(|name| EndpointRef::new(self, name))
    }
}

/// How long its proxy takes to close connections to a silent server of this NATS; `None` if its clients connect directly.
fn proxy_delay(nats: &Name, site: &Site<'_>) -> Option<Duration> {
    let platform = site.platform.map(|target| target.platform);
    let mut all = site.description.components_on(platform).into_iter();
    all.find_map(|one| one.proxy_delay(nats))
}

impl Nats {
    fn is_proxied(&self, site: &Site<'_>) -> bool {
        proxy_delay(&self.meta.name.value, site).is_some()
    }

    /// The endpoint for tasks and backups, whose hosts need no proxy.
    fn direct_endpoint(&self, site: &Site<'_>) -> &'static str {
        if self.is_proxied(site) {
            DIRECT
        } else {
            CLIENT
        }
    }

    pub(in crate::product) fn failover_time(&self, site: &Site<'_>) -> FailoverTime {
        let name = &self.meta.name.value;
        let Some(delay) = proxy_delay(name, site) else {
            let variable = name.as_str().replace('-', "_");
            return FailoverTime {
                steps: vec![(Duration::secs(9), "streams elect their leaders")],
                client_setting: Some(Words::new("a short ping interval", "较短的 ping 间隔")),
                proxy_advice: Some(format!(
                    "write `.nats(&{variable}, 4223)` on an `HaProxy` that runs on the clients' hosts"
                )),
                ..FailoverTime::default()
            };
        };
        FailoverTime {
            steps: vec![
                (
                    delay,
                    "HAProxy closes the connections, while streams elect their leaders",
                ),
                (Duration::secs(3), "the client reconnects"),
                (Duration::secs(5), "a request that was under way times out"),
            ],
            exclusions: vec![
                "messages for subscribers on the lost host; JetStream delivers them again after `ack_wait`",
            ],
            ..FailoverTime::default()
        }
    }

    /// The time whose messages a host may lose with its power; `None` if each is on disk before it is acknowledged.
    fn unsynced_window(&self, site: &Site<'_>) -> Option<Duration> {
        match &self.sync_interval {
            Some(set) => set.value.unsynced_window(),
            None => (site.description.may_lose_data(&self.meta)).then_some(Duration::secs(10)),
        }
    }

    /// The described streams and buckets.
    fn assets(&self) -> Vec<Setting<Asset>> {
        let streams = self
            .streams
            .iter()
            .map(|set| (set.value.asset(), &set.origin));
        let buckets = self
            .buckets
            .iter()
            .map(|set| (set.value.asset(), &set.origin));
        let all = streams.chain(buckets).map(|(value, origin)| Setting {
            value,
            origin: origin.clone(),
        });
        all.collect()
    }

    /// The names of their streams on the server.
    fn stream_names(&self) -> Vec<String> {
        let assets = self.assets().into_iter();
        assets.map(|asset| asset.value.stream).collect()
    }

    /// The memory limit of a server unless one is set: the memory for in-memory streams, and 512 MiB for the server itself.
    fn default_memory(&self) -> Size {
        let store = self.max_memory_store_or_default().value;
        store.saturating_add(Size::mib(512))
    }

    /// A majority of the servers, and further servers for each stream that needs more than that. A stream with one or two copies
    /// needs every server, because it is not known which servers hold the copies.
    fn survival(&self, servers: &Group) -> (Vec<Survival>, BTreeMap<String, String>) {
        let majority = Survival::majority(
            Words::new("a majority of servers", "服务器的多数"),
            servers.member_names(),
        );
        let mut remedies = BTreeMap::new();
        let of_streams = self.assets().into_iter().filter_map(|asset| {
            let Asset {
                kind,
                name,
                stream,
                replicas,
                ..
            } = &asset.value;
            let may_be_lost = usize::try_from(replicas.saturating_sub(1) / 2).ok()?;
            let minimum = servers.members.len().saturating_sub(may_be_lost);
            if minimum <= majority.minimum {
                return None;
            }
            let what =
                format!("servers with a majority of the {replicas} replicas of {kind} {name}");
            // With two copies, the loss of either stops the stream, just as with one.
            if *replicas < 3 && servers.members.len() >= 3 {
                let remedy = format!("write `.replicas(3)` on the {kind} `{name}`");
                remedies.insert(what.clone(), remedy);
            }
            Some(Survival {
                what: Words::new(
                    what,
                    format!("持有流 {stream} 的 {replicas} 个副本中多数的服务器"),
                ),
                of: servers.member_names().collect(),
                minimum,
            })
        });
        let of_streams: Vec<Survival> = of_streams.collect();
        let all = [majority].into_iter().chain(of_streams).collect();
        (all, remedies)
    }

    /// A single server runs standalone: with a `cluster` block, JetStream would wait for a peer forever.
    fn is_clustered(&self) -> bool {
        self.meta.hosts().len() > 1
    }

    fn task_name(&self) -> Name {
        self.meta.derive("streams")
    }
}

impl Component for Nats {
    fn partial_restore_unit(&self) -> Option<Words> {
        Some(Words::new("streams", "流"))
    }

    fn changed_defaults(&self, cluster: &Cluster) -> Vec<ChangedDefault> {
        changed_defaults::applicable_changes(self, cluster)
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let ports = [
            (CLIENT, self.client_port_or_default()),
            (ROUTE, self.route_port_or_default()),
            (MONITOR, self.monitor_port_or_default()),
        ]
        .into_iter()
        .filter(|(name, _)| *name != ROUTE || self.is_clustered())
        .map(|(name, port)| (name.into(), port.value, port.origin))
        .collect::<Vec<_>>();
        let route = self.is_clustered().then(|| ROUTE.into());
        let state = site.encryption(name);
        let servers = Group {
            tls_ports: Vec::from_iter(route.clone().filter(|_| state.clients_use_tls())),
            quorum: Some(Quorum {
                of: "the JetStream meta group",
            }),
            peer_ports: Vec::from_iter(route),
            flushes: self.unsynced_window(site).is_none(),
            readiness: Some(probe(MONITOR, "/healthz?js-server-only=true")),
            ..Group::new(
                name.clone(),
                place(meta, site, self.default_memory(), &ports),
            )
        };
        let (survival, remedies) = self.survival(&servers);
        let need = |group: &Group, endpoint| Need {
            group: group.name.clone(),
            endpoint: EndpointRef::new(&self.reference(), endpoint),
            origin: meta.name.origin.clone(),
        };
        let task = (!self.assets().is_empty()).then(|| Group {
            task: true,
            ..Group::new(self.task_name(), place_task(meta, site, &self.task_name()))
        });
        let exporter_group = site.monitored.then(|| {
            let hosts = meta.hosts().iter().copied();
            let port = self.exporter_port_or_default();
            let exporter = meta.derive("exporter");
            place_exporters(meta, site, &exporter, "nats-exporter", hosts, port)
        });
        let of_task = task
            .iter()
            .map(|task| need(task, self.direct_endpoint(site)));
        let of_exporters = exporter_group
            .iter()
            .map(|exporter| need(exporter, MONITOR));
        let secret = |suffix, english: &'static str, chinese: &'static str| {
            SecretDeclaration::new(meta, suffix, Words::new(english, chinese))
        };
        let clients = |endpoint: &'static str, reach| Endpoint {
            login: Some(Login {
                user: "app".to_owned(),
                password: meta.secret("app-password"),
            }),
            connections: Some(MAX_CONNECTIONS),
            transport: Transport::of(state),
            ..Endpoint::new(endpoint, "nats", name.clone(), CLIENT, reach)
        };
        let mut endpoints = vec![
            clients(self.direct_endpoint(site), Reach::Each),
            Endpoint::new(MONITOR, "http", name.clone(), MONITOR, Reach::Each),
        ];
        endpoints.extend(self.is_proxied(site).then(|| clients(CLIENT, Reach::Role)));
        Declaration {
            image: Some("nats"),
            endpoints,
            metrics: exporter_group
                .iter()
                .map(|_| monitoring::metrics(meta))
                .collect(),
            rule_groups: exporter_group
                .iter()
                .map(|_| monitoring::rules(name, meta.hosts().len()))
                .map(|group| health::with_alert(monitoring::with_limit_alerts(group, self), site))
                .collect(),
            dashboards: exporter_group
                .iter()
                .map(|_| monitoring::dashboard(name))
                .collect(),
            needs: of_task.chain(of_exporters).collect(),
            groups: [servers]
                .into_iter()
                .chain(task)
                .chain(exporter_group)
                .collect(),
            secrets: vec![
                secret(
                    "app-password",
                    "the account for applications",
                    "应用程序使用的账户",
                ),
                secret(
                    "sys-password",
                    "the system account, for operators",
                    "系统账户，供运维人员使用",
                ),
                secret(
                    "route-password",
                    "routes between the servers",
                    "服务器之间的路由",
                ),
            ],
            survival,
            remedies,
            ..Declaration::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        const { &[no_downgrade("nats")] }
    }

    fn change_costs(&self, inventory: &Inventory) -> ChangeCosts {
        let chosen = self.meta.image.as_ref().map(|set| set.value.name());
        match inventory.image(chosen.unwrap_or("nats")) {
            Some(pin) if cost::is_outvoted(&pin.image) => cost::change_cost_before_2_12,
            _ => cost::change_cost,
        }
    }

    fn leftovers(&self) -> &'static [Leftover] {
        LEFTOVERS
    }

    fn refused(&self) -> Vec<&Refused> {
        let of_streams = self.streams.iter().flat_map(|stream| &stream.value.refused);
        let of_buckets = self.buckets.iter().flat_map(|bucket| &bucket.value.refused);
        self.meta
            .refused
            .iter()
            .chain(of_streams)
            .chain(of_buckets)
            .collect()
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        Some(backup::backup_data(self, site))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        guarantees::describe(self, &lowering.site, details);
        details.probes.extend(health::probes(self, lowering));
        membership::automate(self, lowering, details);
        if let Some(login) = rotation::temporary_login(self, lowering) {
            let secret = self.meta.secret("app-password");
            details.temporary_logins.insert(secret, login);
        }
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        drift::drift_checks(self, lowering)
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        tls::encryption_state(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        rotation::rotations(self, lowering)
    }
}
