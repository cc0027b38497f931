//! Redis Cluster: shards with one master and its replicas each, on hosts that the compiler chooses.
//!
//! Members `<name>-1` to `<name>-<shards>` are the first masters. The replicas follow: first one for each shard, then the
//! second ones. Shards that were added later come after all of them, in the same order, so no member gets another number.
//! A task forms the cluster in exactly this layout, rejoins a member that lost its volume, and moves slots to new shards
//! and away from emptied ones. It changes no roles, so it can run at any time.
//!
//! The members fail back by themselves: each intended master takes over once it has been in sync for a while (`settle.sh.hbs`). So the
//! described placement returns without an operator.

mod changes;
mod check;
mod health;
mod lower;
mod membership;
mod monitoring;
mod operations;
mod placement;
mod scaling;

#[cfg(test)]
mod tests;

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use crate::component::monitoring::place_exporters;
use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FailoverTime,
    Group, GroupMember, GroupPort, Login, Lowering, Need, Part, Reach, SecretDeclaration, Site,
    Speaks, Survival, Value, place_task,
};
use crate::guarantees::Kind;
use crate::literal::{Duration, Name, Port, Size};
use crate::localization::Words;
use crate::model::{
    ChangeCosts, Described, Encryption, HostRef, Inventory, Meta, Setting, Upgrade,
};
use crate::plan::{
    Ask, ClientAccess, Details, DriftCheck, EncryptionState, Probe, Procedure, Rotation, Workload,
};
use crate::product::redis::common::{
    AppendSync, CLIENT, Eviction, MIN_BUFFER_MEMORY, RESERVED_CONNECTIONS, RedisDirective, backup,
    changes as shared, directive, server, tls,
};
use crate::report::Origin;

use placement::{PlacementRequest, ShardReplica, layout};

pub(in crate::product) use check::{RULES, check_directives};
pub use placement::Placement;

/// A Redis Cluster. Each key is stored in one shard, and a replica is promoted when its master fails. Clients connect to
/// every node.
#[derive(Component, Clone, Debug)]
#[component(kind = "redis-cluster")]
pub struct RedisCluster {
    meta: Meta,
    /// Initial number of shards, at least 3. Each shard holds a part of the keys and has its own
    /// master. To add shards to a running cluster, use `further_shards`: changing this number renumbers the members.
    #[option(default_value = "3", cost = "procedure", plain)]
    shards: Option<Setting<u32>>,
    /// Number of replicas of each master, at least 1.
    #[option(default_value = "1", cost = "procedure", plain)]
    replicas: Option<Setting<u32>>,
    /// Shards added after the cluster was formed: one per host, with its master on that host. The cluster is resharded
    /// without downtime.
    #[option(
        each = "further_shards",
        default = "none",
        cost = "procedure",
        manual,
        call = ".further_shards(hosts.skip(3))"
    )]
    further_shards: Vec<Setting<HostRef>>,
    /// Number of shards, counted from the last one, whose keys move to the other shards, without downtime. Their members
    /// can be removed from the description afterwards.
    #[option(default_value = "0", cost = "procedure", plain)]
    emptied: Option<Setting<u32>>,
    /// Hosts for the nodes of one shard, the master's host first. Overrides the compiler's placement.
    #[option(
        each = "place",
        default = "the compiler's choice",
        cost = "procedure",
        manual,
        call = ".place(2, [hosts[2], hosts[0]])"
    )]
    placements: Vec<Setting<Placement>>,
    /// Memory for the data of one member (`maxmemory`). The container's memory limit defaults to
    /// 1.5 times this value plus 64 MiB. TLS adds 64 MiB.
    #[option(default_value = "1GiB", cost = "procedure")]
    max_memory: Option<Setting<Size>>,
    /// The eviction policy: what a member does when it reaches `max_memory`.
    #[option(default = "noeviction", cost = "procedure", plain, values(Eviction))]
    policy: Option<Setting<Eviction>>,
    /// How often the append-only file (AOF) is flushed to disk.
    #[option(
        default = "always, or everysec if its data may be lost",
        cost = "procedure",
        plain,
        values(AppendSync)
    )]
    append_sync: Option<Setting<AppendSync>>,
    /// A line of your own for `redis.conf`. Redis validates it before a rollout changes anything. One that is not known to be
    /// harmless gets a warning (`L0630`).
    #[option(
        each = "directive",
        cost = "procedure",
        call = r#".directive("notify-keyspace-events Ex")"#
    )]
    directives: Vec<Setting<RedisDirective>>,
    /// How long a member may be unreachable before it is marked as failed (`cluster-node-timeout`). A failover takes up to
    /// about twice this time.
    #[option(default_value = "5s", cost = "procedure")]
    node_timeout: Option<Setting<Duration>>,
    /// Client port of the first member, at most 55535. Each further member uses the next port. The bus port of a member
    /// is 10000 above its client port.
    #[option(default_value = "7001", cost = "procedure")]
    port: Option<Setting<Port>>,
    /// TLS port of the first member, if the cluster is encrypted. Each further member uses the next port.
    #[option(default_value = "7501", cost = "procedure")]
    tls_port: Option<Setting<Port>>,
    /// Port of the metrics exporters. If the cluster collects metrics, one runs on each host, for all members on that
    /// host.
    #[option(default_value = "9121", cost = "recreate")]
    exporter_port: Option<Setting<Port>>,
}

const BUS: &str = "bus";

/// Difference between the client port and the bus port of a member (Redis Cluster specification).
const BUS_OFFSET: u16 = 10_000;

#[lurus_macros::manual]
impl RedisClusterRef {
    /// The addresses of all nodes. Clients need every node, because nodes redirect them to each other.
    pub fn addresses(&self) -> EndpointRef {
        EndpointRef::new(self, CLIENT)
    }

    /// The URLs of all nodes, joined by commas: `redis://default:password@address:port,…`. They begin with `rediss://` if the
    /// client uses TLS.
    pub fn urls(&self) -> Value {
        Value::new([Part::Urls {
            scheme: "redis",
            endpoint: self.addresses(),
        }])
    }

    /// The password of every node. Log in as user `default` or without a user name.
    pub fn password(&self) -> Value {
        Value::new([Part::Password(self.addresses())])
    }

    /// The user to log in as.
    pub fn user_name(&self) -> Value {
        self.addresses().user_name()
    }

    /// The path of the CA certificate that verifies the server; empty without TLS.
    pub fn ca_file(&self) -> Value {
        self.addresses().ca_file()
    }

    /// `true` if the reader connects with TLS, otherwise `false`.
    pub fn tls(&self) -> Value {
        self.addresses().tls()
    }

    /// The first text if the reader connects with TLS, otherwise the second.
    pub fn if_tls(&self, with: impl Into<String>, without: impl Into<String>) -> Value {
        self.addresses().if_tls(with, without)
    }
}

/// What makes common drivers leave a silent node in time. The runbook and `docs/failover.md` have the same settings.
const DRIVER_SETTINGS: &[&str] = &[
    "go-redis 9.18 or later: DialTimeout and ReadTimeout of 2s, DialerRetries: 1, ClusterStateReloadInterval of 5s",
    "redis-py 8: socket_timeout=2, socket_connect_timeout=2",
    "ioredis 6: redisOptions: { socketTimeout: 2000, connectTimeout: 2000 }",
];

impl RedisCluster {
    fn fsync_policy(&self, site: &Site<'_>) -> AppendSync {
        AppendSync::of(self.append_sync.as_ref(), &self.meta, site)
    }

    pub(in crate::product) fn failover_pause(&self) -> FailoverTime {
        let timeout = self.node_timeout_or_default().value.as_millis();
        FailoverTime {
            steps: vec![
                (
                    Duration::millis(timeout.saturating_mul(2)),
                    "the masters agree that one has failed (2 × node_timeout)",
                ),
                (Duration::secs(1), "its replica is elected"),
            ],
            exclusions: vec!["a second election, if two masters are lost at once"],
            fix_advice: Some("write a shorter `.node_timeout(…)`".to_owned()),
            client_setting: Some(Words::new(
                "timeouts of about 2 s and a prompt reload of the slots",
                "约 2 秒的超时，并及时重新读取槽位",
            )),
            drivers: DRIVER_SETTINGS,
            ..FailoverTime::default()
        }
    }

    /// Places one shard on these hosts: its master on the first, replicas on the others. The compiler places any
    /// remaining replicas.
    ///
    /// Default: the compiler's choice. Each call places one shard; shards count from 1.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn place(mut self, shard: u32, hosts: impl IntoIterator<Item: Borrow<HostRef>>) -> Self {
        let hosts = crate::model::host_list(hosts);
        self.placements
            .push(Setting::new(Placement { shard, hosts }, Origin::caller()));
        self
    }

    /// Adds one shard per host to a running cluster, with its master on that host. Its replicas go to other hosts of the
    /// component. Existing members keep their names, hosts and data.
    ///
    /// Default: none. Each call adds more shards.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn further_shards(mut self, hosts: impl IntoIterator<Item: Borrow<HostRef>>) -> Self {
        let origin = Origin::caller();
        let hosts = crate::model::host_list(hosts).into_iter();
        self.further_shards
            .extend(hosts.map(|host| Setting::new(host, origin.clone())));
        self
    }

    /// The number of all shards.
    fn total_shards(&self) -> u32 {
        let further = u32::try_from(self.further_shards.len()).unwrap_or(u32::MAX);
        self.shards_or_default().value.saturating_add(further)
    }

    /// The number of shards that hold keys: the first ones.
    fn populated_shards(&self) -> u32 {
        let emptied = self.emptied_or_default().value;
        self.total_shards().saturating_sub(emptied)
    }

    fn placement_request(&self) -> PlacementRequest<'_> {
        PlacementRequest {
            shards: self.shards_or_default().value,
            added_masters: &self.further_shards,
            replicas: self.replicas_or_default().value,
            hosts: self.meta.hosts(),
            manual: &self.placements,
        }
    }

    fn memory_limit(&self) -> Setting<Size> {
        let data = self.max_memory_or_default();
        server::memory_limit(&self.meta, &data, MIN_BUFFER_MEMORY)
    }

    fn task(&self) -> Name {
        self.meta.derive("form")
    }

    fn member_name(&self, index: u32) -> Name {
        let stem = &self.meta.name.value;
        stem.indexed(index).unwrap_or_else(|_| stem.clone())
    }

    /// Ports of the member with this index. Indices start at 1.
    fn ports(&self, index: u32, state: Encryption) -> Vec<GroupPort> {
        let ports = [
            (CLIENT, self.port_or_default(), 0),
            (BUS, self.port_or_default(), BUS_OFFSET),
            (tls::TLS_PORT, self.tls_port_or_default(), 0),
        ];
        let open = ports
            .into_iter()
            .filter(|(name, ..)| tls::is_listening(state, name));
        open.map(|(name, first, above)| {
            let wanted = u64::from(first.value.get()) + u64::from(index - 1) + u64::from(above);
            let port = u16::try_from(wanted)
                .ok()
                .and_then(|number| Port::new(number).ok());
            GroupPort {
                name: name.into(),
                port: port.ok_or_else(|| match name {
                    BUS => format!("its bus port would be {wanted}"),
                    _ => format!("port {wanted} is above 65535"),
                }),
                origin: first.origin,
            }
        })
        .collect()
    }

    fn members(&self, site: &Site<'_>) -> Vec<GroupMember> {
        let meta = &self.meta;
        let placed = meta.on.as_ref().map_or(&meta.name.origin, |on| &on.origin);
        let state = site.encryption(&meta.name.value);
        let memory = tls::with_tls_overhead(state, meta, self.memory_limit());
        let copies: Vec<(u32, ShardReplica)> =
            (1..).zip(layout(self.placement_request(), site)).collect();
        let masters = copies.iter().filter(|(_, copy)| copy.number == 0);
        let masters: BTreeMap<u32, u32> =
            masters.map(|(index, copy)| (copy.shard, *index)).collect();
        copies
            .into_iter()
            .map(|(index, copy)| GroupMember {
                name: self.member_name(index),
                index,
                host: copy.host,
                network: site.network_of(meta),
                ports: self.ports(index, state),
                memory: memory.value,
                memory_origin: memory.origin.clone(),
                replica_of: masters
                    .get(&copy.shard)
                    .filter(|_| copy.number > 0)
                    .map(|master| self.member_name(*master)),
                origin: copy.pinned_at.unwrap_or_else(|| placed.clone()),
            })
            .collect()
    }
}

impl Component for RedisCluster {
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
        let members = self.members(site);
        let masters = members.iter().filter(|member| member.replica_of.is_none());
        // Without slots, a master has no vote, and nothing is lost with it.
        let filled = usize::try_from(self.populated_shards()).unwrap_or(usize::MAX);
        let masters = masters.take(filled);
        let masters: Vec<Name> = masters.map(|member| member.name.clone()).collect();
        let mut survival = Vec::new();
        for (shard, master) in (1..).zip(&masters) {
            let copies = members.iter().filter(|member| {
                member.name == *master || member.replica_of.as_ref() == Some(master)
            });
            survival.push(Survival::any(
                Words::new(
                    format!("a node of shard {shard}"),
                    format!("分片 {shard} 的任意一个节点"),
                ),
                copies.map(|member| member.name.clone()),
            ));
        }
        survival.push(Survival::majority(
            Words::new("a majority of masters", "主节点的多数"),
            masters,
        ));
        let task = Group {
            task: true,
            ..Group::new(self.task(), place_task(meta, site, &self.task()))
        };
        let count = members.len();
        // Members are in the order of their shards, which exporters do not follow: one queries every member of its host.
        let hosts: BTreeSet<HostRef> = members.iter().map(|member| member.host).collect();
        // Each member has two bus connections to every other member, and they count as clients.
        let links = u32::try_from(count.saturating_sub(1))
            .map_or(u32::MAX, |others| others.saturating_mul(2));
        let exporters = site.monitored.then(|| {
            let port = self.exporter_port_or_default();
            let exporter = meta.derive("exporter");
            place_exporters(meta, site, &exporter, "redis-exporter", hosts, port)
        });
        let servers = Group {
            readiness: Some(Probe {
                port: tls::port(state).into(),
                check: Ask::Tcp,
            }),
            // A replica copies from its master's client port.
            peer_ports: vec![BUS.into(), tls::port(state).into()],
            flushes: self.fsync_policy(site) == AppendSync::Always,
            ..Group::new(name.clone(), members)
        };
        let groups = [tls::group(state, Some(BUS), servers), task];
        Declaration {
            image: Some("redis"),
            endpoints: vec![
                Endpoint {
                    login: Some(Login {
                        user: "default".to_owned(),
                        password: meta.secret("password"),
                    }),
                    connections: Some(
                        directive::max_clients(&self.directives)
                            .saturating_sub(links.saturating_add(RESERVED_CONNECTIONS)),
                    ),
                    ..Endpoint::new(CLIENT, "redis-cluster", name.clone(), CLIENT, Reach::Each)
                }
                .with_tls_port(state, tls::TLS_PORT),
            ],
            needs: vec![Need {
                group: self.task(),
                endpoint: EndpointRef::new(&self.reference(), CLIENT),
                origin: meta.name.origin.clone(),
            }],
            metrics: exporters
                .iter()
                .map(|_| server::metrics(meta, state))
                .collect(),
            rule_groups: exporters
                .iter()
                .map(|_| health::with_probe_alert(monitoring::rules(name, count), site))
                .collect(),
            dashboards: exporters
                .iter()
                .map(|_| monitoring::dashboard(name))
                .collect(),
            groups: groups.into_iter().chain(exporters).collect(),
            secrets: vec![SecretDeclaration::new(
                meta,
                "password",
                Words::new("clients and replication", "客户端与主从复制"),
            )],
            survival,
            ..Declaration::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        &[server::UPGRADE]
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        |option, before, after| {
            let moved = || placement::scale_out_cost(option, before, after);
            server::shrink_cost(Self::OPTIONS, option, before, after).or_else(moved)
        }
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        let shards = u64::from(self.total_shards());
        let size = self.max_memory_or_default().value.saturating_mul(shards);
        Some(backup::backup_data(
            size,
            self.reference().addresses(),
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
        let mut writer = details.fact_writer(name, Kind::Durability);
        writer.ensures(&format!("replicas >= {}", self.replicas_or_default().value));
        details.probes.extend(health::probes(name, lowering));
        operations::automate(self, lowering, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        vec![changes::drift_check(self, lowering)]
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        changes::encryption_state(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        vec![shared::rotation(&self.meta, lowering, false)]
    }
}
