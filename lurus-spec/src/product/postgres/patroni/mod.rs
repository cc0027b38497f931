//! PostgreSQL under Patroni: members replicate, and elect the primary, which takes writes.
//!
//! The n-th member runs on the n-th host. Members elect the primary at run time, in a store that all of them reach.
//! Clients therefore connect to an entry point in front, which finds the member with the right role.

mod access;
pub(super) mod changes;
pub(super) mod configuration;
mod cost;
pub(super) mod lower;
mod major;
pub(super) mod observe;
pub(super) mod operations;
mod secrets;
mod servers;
pub(super) mod slots;
mod store;

#[cfg(test)]
mod tests;

use crate::component::observe::Dashboard;
use crate::component::{
    Component, Data, Declaration, Endpoint, EndpointRef, Group, GroupMember, Leftover, Lowering,
    Need, Reach, Site, Speaks, Survival, Transport, place,
};
use crate::literal::{Duration, Input, Name, Port, Size};
use crate::model::{ChangeCosts, Described, Encryption, Meta, Refused, Setting, Upgrade, accept};
use crate::plan::{
    ClientAccess, Comparison, Encrypted, PlatformService, PortName, Procedure, RoleHolder,
    Rotation, Workload,
};
use crate::product::etcd::EtcdRef;
use crate::product::postgres::common::image::POSTGRES;
use crate::product::postgres::common::leftover::LEFTOVERS;
use crate::product::postgres::common::{
    Contents, Limits, PRIMARY, ParameterName, Postgres, REPLICA, REST, SQL, Scheme, Server,
    ServerParameter, SqlDatabase, SqlName, SqlUser, archive, observe as postgres, refused,
    settings, tls,
};
use crate::product::postgres::patroni::configuration::{FOLLOWS, scope};
use crate::product::postgres::patroni::slots::{LogicalSlot, SlotName};
use crate::product::probe;
use crate::report::Origin;
use crate::words::Words;

pub(super) use access::ACCESS;
pub(super) use major::{FORMER, SPOKEN, TAGGED};
pub(super) use servers::{Servers, Share};
pub(super) use slots::SLOTS;
pub use store::EtcdAddress;

/// PostgreSQL with Patroni: replicated databases that elect a new primary when the old one is lost.
#[derive(Component, Clone, Debug)]
#[component(kind = "patroni")]
pub struct Patroni {
    pub(super) meta: Meta,
    /// The etcd cluster where members elect their primary. If the platform provides elections, members use the platform
    /// instead, unless etcd is kept.
    #[option(default = "none", cost = "procedure", manual, call = ".etcd(&etcd)")]
    pub(super) etcd: Option<Setting<EtcdRef>>,
    /// A member of an etcd cluster that exists already and is not described here, in place of `.etcd(…)`. Each call adds one. It is
    /// reached without TLS and without a login. Each target has its own folder there, so a trial on a single engine never meets the
    /// members on the hosts.
    #[option(
        each = "etcd_at",
        default = "none",
        cost = "procedure",
        call = r#".etcd_at("10.0.5.21:2379")"#
    )]
    pub(super) etcd_outside: Vec<Setting<EtcdAddress>>,
    /// A database. The primary creates it within seconds, also in a cluster that runs. One that is no longer described
    /// stays, and one with another name starts empty.
    #[option(
        each = "database",
        default = "none",
        cost = "reload",
        call = r#".database("main")"#,
        values(SqlDatabase)
    )]
    pub(super) databases: Vec<Setting<SqlDatabase>>,
    /// The role that applications use to log in. There is one; everybody else is a `.user(…)`. Tables that
    /// another role made stay with it until you hand them over, as `diff` says.
    #[option(each = "role", default = "app", cost = "procedure")]
    pub(super) roles: Vec<Setting<SqlName>>,
    /// Somebody else who uses databases, with rights and a password of their own. Every member is recreated to get the
    /// password.
    #[option(
        each = "user",
        default = "none",
        cost = "recreate",
        call = r#".user(SqlUser::new("reporting").reads("main"))"#,
        values(SqlUser)
    )]
    pub(super) users: Vec<Setting<SqlUser>>,
    /// A server parameter, by the name that PostgreSQL gives it. The value is that of `postgresql.conf`, without quotes.
    #[option(
        each = "parameter",
        default = "none",
        cost = "procedure",
        manual,
        call = r#".parameter("work_mem", "16MB")"#
    )]
    pub(super) parameters: Vec<Setting<ServerParameter>>,
    /// The place of somebody who reads the changes of a database, such as Debezium or a server that subscribes: a logical
    /// replication slot, which every member has. Each call adds one.
    #[option(
        each = "logical_slot",
        default = "none",
        cost = "procedure",
        manual,
        call = r#".logical_slot("debezium", "main")"#
    )]
    pub(super) logical_slots: Vec<Setting<LogicalSlot>>,
    /// The place of somebody who copies the log of the whole server, such as Barman: a physical replication slot, which every member
    /// has. Each call adds one.
    #[option(
        each = "physical_slot",
        default = "none",
        cost = "procedure",
        call = r#".physical_slot("barman")"#
    )]
    pub(super) physical_slots: Vec<Setting<SlotName>>,
    /// Maximum number of simultaneous connections to each member, not counting replication.
    #[option(default_value = "200", cost = "procedure", plain)]
    pub(super) max_connections: Option<Setting<u32>>,
    /// Memory for the cache of each member, in bytes.
    #[option(default = "a quarter of its memory", cost = "procedure")]
    pub(super) shared_buffers: Option<Setting<Size>>,
    /// How long the primary's lock lasts when the primary does not renew it, in whole seconds, at least 20. A shorter
    /// time replaces a lost primary sooner.
    #[option(default_value = "30s", cost = "procedure")]
    pub(super) ttl: Option<Setting<Duration>>,
    /// Time between two checks of the cluster by each member, in whole seconds, at least 1.
    #[option(default_value = "10s", cost = "procedure")]
    pub(super) loop_wait: Option<Setting<Duration>>,
    /// How long a member tries to reach the store and the database before it gives up, in whole seconds, at least 3.
    #[option(default_value = "10s", cost = "procedure")]
    pub(super) retry_timeout: Option<Setting<Duration>>,
    /// Whether a commit is confirmed only after a second member has it, so that losing the primary loses no data.
    #[option(default_value = "true", cost = "procedure", plain)]
    pub(super) synchronous: Option<Setting<bool>>,
    /// Whether writes stop when no second member can confirm them. Otherwise they continue without confirmation.
    #[option(default_value = "false", cost = "procedure", plain)]
    pub(super) synchronous_strict: Option<Setting<bool>>,
    /// Port for clients.
    #[option(default_value = "5432", cost = "procedure")]
    pub(super) port: Option<Setting<Port>>,
    /// Port on which a member reports its role and accepts commands from other members.
    #[option(default_value = "8008", cost = "recreate")]
    pub(super) rest_port: Option<Setting<Port>>,
    /// Port of the metrics exporters. One runs beside each member if the cluster collects metrics.
    #[option(default_value = "9187", cost = "recreate")]
    pub(super) exporter_port: Option<Setting<Port>>,
    /// Port on which a member lets its files be read for a backup, if something keeps backups of it.
    #[option(default_value = "8432", cost = "recreate")]
    pub(super) archive_port: Option<Setting<Port>>,
}

/// Maximum number of connections that Patroni itself opens to its member.
const FOR_PATRONI: u32 = 5;

impl Postgres for PatroniRef {
    const SCHEME: Scheme = Scheme::Elected;
}

impl Patroni {
    /// The group of exporters.
    fn exporter(&self) -> Name {
        self.meta.derive("exporter")
    }

    /// Elects the primary in this etcd cluster.
    #[track_caller]
    #[must_use]
    pub fn etcd(mut self, etcd: &EtcdRef) -> Self {
        self.etcd = Some(Setting::new(etcd.clone(), Origin::caller()));
        self
    }

    /// Sets a server parameter: `.parameter("work_mem", "16MB")`.
    #[track_caller]
    #[must_use]
    pub fn parameter(
        mut self,
        name: impl Into<Input<ParameterName>>,
        value: impl ToString,
    ) -> Self {
        settings::add(&mut self.meta, &mut self.parameters, name.into(), &value);
        self
    }

    /// Keeps the place of somebody who reads the changes of a database: `.logical_slot("debezium", "orders")`.
    #[track_caller]
    #[must_use]
    pub fn logical_slot(
        mut self,
        name: impl Into<Input<SlotName>>,
        database: impl Into<Input<SqlName>>,
    ) -> Self {
        let (refused, origin) = (&mut self.meta.refused, Origin::caller());
        let name = accept(refused, "logical_slot", name.into(), origin.clone());
        let database = accept(refused, "logical_slot", database.into(), origin.clone());
        let both = name.zip(database);
        self.logical_slots.extend(
            both.map(|(name, database)| Setting::new(LogicalSlot { name, database }, origin)),
        );
        self
    }

    /// Whether members use the elections of the platform instead of the store that the description names.
    fn elects_by_platform(&self, site: &Site<'_>) -> bool {
        let mut stores = self.etcd.iter();
        stores.any(|set| site.left_to_platform(set.value.name()) == Some(PlatformService::Election))
    }

    pub(super) fn encryption(&self, site: &Site<'_>) -> Encryption {
        site.encryption(&self.meta.name.value)
    }

    /// How far the etcd of the cluster is encrypted, if members elect there.
    fn encryption_of_store(&self, site: &Site<'_>) -> Encryption {
        let store = self
            .etcd
            .as_ref()
            .filter(|_| !self.elects_by_platform(site));
        store.map_or(Encryption::Off, |set| site.encryption(set.value.name()))
    }

    /// The name of the election store, in texts for people.
    fn store(&self, site: &Site<'_>) -> String {
        match &self.etcd {
            Some(set) if !self.elects_by_platform(site) => set.value.name().to_string(),
            None if !self.etcd_outside.is_empty() => "the etcd outside of the cluster".to_owned(),
            Some(_) | None => "the store of the platform".to_owned(),
        }
    }

    /// The database endpoints of the members that compete for this lock.
    pub(super) fn endpoints(&self, lock: &str, site: &Site<'_>) -> [Endpoint; 3] {
        let by_platform = self.elects_by_platform(site);
        let endpoints = self.contents().endpoints(self.limits().free, site);
        endpoints.map(|endpoint| {
            let held = match &*endpoint.name {
                PRIMARY => Some(RoleHolder::Lock(lock.to_owned())),
                REPLICA => Some(RoleHolder::Following(FOLLOWS)),
                _ => None,
            };
            Endpoint {
                held: held.filter(|_| by_platform),
                ..endpoint
            }
        })
    }

    pub(super) fn contents(&self) -> Contents<'_> {
        Contents::of(&self.meta, &self.roles, &self.databases, &self.users)
    }

    /// What the author described on the servers.
    pub(super) fn server(&self) -> Server<'_> {
        Server {
            contents: self.contents(),
            roles: &self.roles,
            parameters: &self.parameters,
            scheme: Scheme::Elected,
            synchronous: self.is_synchronous(),
            image: Some((&POSTGRES, POSTGRES.built)),
        }
    }

    pub(super) fn limits(&self) -> Limits {
        let cache = self.shared_buffers.as_ref();
        let connections = self.max_connections_or_default();
        Limits::new(&self.meta, cache, connections, FOR_PATRONI)
    }

    /// The ports of a member.
    pub(super) fn ports(&self, site: &Site<'_>) -> Vec<(PortName, Port, Origin)> {
        let own = [
            (SQL, self.port_or_default()),
            (REST, self.rest_port_or_default()),
        ]
        .map(|(name, port)| (name.into(), port.value, port.origin));
        let archive = archive::port(&self.meta, site, self.archive_port_or_default());
        own.into_iter().chain(archive).collect()
    }

    /// How long the lock lasts, the time between two checks, and how long a member tries again.
    pub(super) fn times(&self) -> [Setting<Duration>; 3] {
        [
            self.ttl_or_default(),
            self.loop_wait_or_default(),
            self.retry_timeout_or_default(),
        ]
    }

    fn is_synchronous(&self) -> bool {
        self.synchronous_or_default().value
    }

    /// Adds a group of members that elect a primary, and what is observed of it. `what` is one of its members, in words;
    /// `exporter` is the group of their exporters.
    pub(super) fn declare_group(
        &self,
        declaration: &mut Declaration,
        site: &Site<'_>,
        group: &Name,
        members: Vec<GroupMember>,
        what: Words,
        exporter: Option<&Name>,
    ) {
        // They vote in the store, not among themselves.
        let members = Group {
            peer_ports: vec![SQL.into(), REST.into()],
            tls_ports: Vec::from_iter(self.encryption(site).is_used().then(|| REST.into())),
            flushes: true,
            ready: Some(probe(REST, "/readiness")),
            ..Group::new(group.clone(), members)
        };
        let survival = Survival::any(what, members.member_names());
        declaration.survival.push(survival);
        declaration.groups.push(members);
        let store = self.etcd.iter();
        let store = store.filter(|_| !self.elects_by_platform(site));
        declaration.needs.extend(store.map(|etcd| Need {
            group: group.clone(),
            endpoint: etcd.value.client(),
            origin: etcd.origin.clone(),
        }));
        let outside = self.etcd_outside.iter();
        let called = outside.filter_map(|etcd| etcd.value.called_by(group));
        declaration.calls.extend(called);
        archive::declare(declaration, &self.meta, site, group);
        let rules = observe::rules(group, self.is_synchronous(), &self.store(site));
        declaration.metrics.push(observe::metrics(group));
        declaration.rule_groups.push(rules);
        let mut dashboard = Dashboard::new(group.as_str()).over(group, observe::panels());
        if let Some(exporter) = exporter {
            let metrics = postgres::metrics(group, exporter);
            declaration.metrics.push(metrics);
            declaration.rule_groups.push(postgres::rules(exporter));
            dashboard = dashboard.over(exporter, postgres::panels());
        }
        declaration.dashboards.push(dashboard);
    }
}

impl Component for Patroni {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let port = self.exporter_port_or_default();
        let watched = postgres::exporters(meta, site, &self.exporter(), meta.hosts(), port);
        let mut declaration = Declaration {
            image: Some("patroni"),
            endpoints: self
                .endpoints(&scope(self, site.cluster), site)
                .into_iter()
                .chain([Endpoint {
                    transport: Transport::of(self.encryption(site)),
                    ..Endpoint::new(REST, "http", name.clone(), REST, Reach::Each)
                }])
                .collect(),
            secrets: self.secrets().collect(),
            in_data: self.secrets_in_data(),
            ..Declaration::default()
        };
        let exporter = watched.as_ref().map(|group| &group.name);
        let members = place(meta, site, self.limits().memory, &self.ports(site));
        let what = Words::new("one PostgreSQL member", "任意一个 PostgreSQL 成员");
        self.declare_group(&mut declaration, site, name, members, what, exporter);
        declaration.needs.extend(exporter.map(|exporter| Need {
            group: exporter.clone(),
            endpoint: EndpointRef::new(&self.reference(), SQL),
            origin: meta.name.origin.clone(),
        }));
        declaration.groups.extend(watched);
        declaration
    }

    fn leftovers(&self) -> &'static [Leftover] {
        LEFTOVERS
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        major::UPGRADES
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(archive::data([self.meta.name.value.clone()]))
    }

    fn change_costs(&self) -> ChangeCosts {
        settings::change_cost
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn encrypted(&self, lowering: &Lowering<'_>) -> Encrypted {
        tls::encrypted(std::slice::from_ref(&self.meta.name.value), lowering)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn refused(&self) -> Vec<&Refused> {
        let own = self.meta.refused.iter();
        own.chain(refused(&self.databases, &self.users)).collect()
    }

    fn comparisons(&self, lowering: &Lowering<'_>) -> Vec<Comparison> {
        let group = &self.meta.name.value;
        changes::comparisons(group, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        changes::rotations(self, std::slice::from_ref(&self.meta.name.value), lowering)
    }
}
