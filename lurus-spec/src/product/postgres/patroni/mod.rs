//! PostgreSQL under Patroni: members replicate, and elect the primary, which takes writes.
//!
//! The n-th member runs on the n-th host. Members elect the primary at run time, in a store that all of them reach.
//! Clients therefore connect to an entry point in front, which finds the member with the right role.
//!
//! For a switchover, the primary pauses its proxies (`switchover.py`). A pause would outlive a primary that dies meanwhile, so each
//! proxy resumes by itself after a deadline.

mod access;
pub(super) mod changes;
pub(super) mod configuration;
mod cost;
mod dcs;
pub(super) mod lower;
mod major;
pub(super) mod monitoring;
mod move_in;
pub(super) mod operations;
mod options;
mod promotion;
pub(in crate::product) mod proxies;
mod secrets;
mod servers;
mod shared_settings;
pub(super) mod slots;
mod temporary_login;
pub(super) mod timelines;
mod timers;

#[cfg(test)]
mod tests;

use crate::component::monitoring::Dashboard;
use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, Group,
    GroupMember, Leftover, Lowering, Need, Reach, Site, Speaks, Survival, Transport, place,
};
use crate::literal::{Duration, Input, Name, Port, Size};
use crate::localization::Words;
use crate::model::{
    ChangeCosts, Described, Encryption, Inventory, Meta, Refused, Setting, Upgrade, accept,
};
use crate::plan::{
    ClientAccess, Details, DriftCheck, EncryptionState, PlatformService, PortName, Procedure,
    RoleHolder, Rotation, Workload,
};
use crate::product::common::probe;
use crate::product::etcd::EtcdRef;
use crate::product::postgres::common::image::POSTGRES;
use crate::product::postgres::common::leftover::LEFTOVERS;
use crate::product::postgres::common::{
    Contents, HaMode, Limits, PATRONI_STRICT_MODE, PRIMARY, ParameterName, Postgres, REPLICA, REST,
    SQL, Server, ServerParameter, Sizes, SqlDatabase, SqlName, SqlUser, archive,
    monitoring as postgres, rejected_inputs, settings, tls,
};
use crate::product::postgres::patroni::configuration::{REPLICA_LABEL, scope};
use crate::product::postgres::patroni::slots::{LogicalSlot, SlotName};
use crate::report::Origin;

pub(super) use access::ACCESS;
pub use dcs::EtcdAddress;
pub(super) use dcs::EtcdCa;
pub(super) use major::{COMPATIBLE, PREVIOUS_MAJOR, TAGGED};
pub(super) use options::with_elections;
pub(super) use servers::{CitusGroup, Servers};
pub(super) use slots::SLOTS;

with_elections! {
    archive_port = "8432";
    /// PostgreSQL with Patroni: streaming replication with automatic failover.
    #[derive(Component, Clone, Debug)]
    #[component(kind = "patroni")]
    pub struct Patroni {
        /// A logical replication slot for a consumer such as Debezium or a subscriber. Every member has it, so it survives a
        /// failover. Each call adds one.
        #[option(
            each = "logical_slot",
            default = "none",
            cost = "procedure",
            manual,
            call = r#".logical_slot("debezium", "main")"#
        )]
        pub(super) logical_slots: Vec<Setting<LogicalSlot>>,
        /// A physical replication slot for a WAL consumer such as Barman. Every member has it, so it survives a
        /// failover. Each call adds one.
        #[option(
            each = "physical_slot",
            default = "none",
            cost = "procedure",
            call = r#".physical_slot("barman")"#
        )]
        pub(super) physical_slots: Vec<Setting<SlotName>>,
        /// A database. The primary creates it within seconds, even in a running cluster. Removing it from the description
        /// does not drop it, and a renamed one starts empty.
        #[option(
            each = "database",
            default = "none",
            cost = "reload",
            call = r#".database("main")"#,
            values(SqlDatabase)
        )]
        pub(super) databases: Vec<Setting<SqlDatabase>>,
    }
}

/// Maximum number of connections that Patroni itself opens to its member.
const PATRONI_CONNECTIONS: u32 = 5;

impl Postgres for PatroniRef {
    const SCHEME: HaMode = HaMode::Elected;
}

impl Patroni {
    /// The group of exporters.
    fn exporter_group(&self) -> Name {
        self.meta.derive("exporter")
    }

    /// Adds a logical replication slot for a database: `.logical_slot("debezium", "orders")`.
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
        let name_and_database = name.zip(database);
        self.logical_slots.extend(
            name_and_database
                .map(|(name, database)| Setting::new(LogicalSlot { name, database }, origin)),
        );
        self
    }

    /// Whether members use the elections of the platform instead of the store that the description names.
    fn elects_by_platform(&self, site: &Site<'_>) -> bool {
        let mut stores = self.etcd.iter();
        stores
            .any(|set| site.platform_provided(set.value.name()) == Some(PlatformService::Election))
    }

    pub(super) fn encryption(&self, site: &Site<'_>) -> Encryption {
        site.encryption(&self.meta.name.value)
    }

    /// How far the etcd in which members elect is encrypted.
    fn store_encryption(&self, site: &Site<'_>) -> Encryption {
        if self.etcd_outside.iter().any(|set| set.value.is_encrypted()) {
            return Encryption::Required;
        }
        let store = self
            .etcd
            .as_ref()
            .filter(|_| !self.elects_by_platform(site));
        store.map_or(Encryption::Off, |set| site.encryption(set.value.name()))
    }

    /// The name of the election store, in texts for people.
    fn election_store_name(&self, site: &Site<'_>) -> String {
        match &self.etcd {
            Some(set) if !self.elects_by_platform(site) => set.value.name().to_string(),
            None if !self.etcd_outside.is_empty() => "the external etcd".to_owned(),
            Some(_) | None => "the platform's election store".to_owned(),
        }
    }

    /// The database endpoints of the members that compete for this lock.
    pub(super) fn endpoints(&self, lock: &str, site: &Site<'_>) -> [Endpoint; 3] {
        let by_platform = self.elects_by_platform(site);
        let free = self
            .limits(&self.sizes().sizes_for(site))
            .client_connections;
        let endpoints = self.contents().endpoints(free, site);
        endpoints.map(|endpoint| {
            let held = match &*endpoint.name {
                PRIMARY => Some(RoleHolder::Lock(lock.to_owned())),
                REPLICA => Some(RoleHolder::Followers(REPLICA_LABEL)),
                _ => None,
            };
            Endpoint {
                role_holder: held.filter(|_| by_platform),
                ..endpoint
            }
        })
    }

    /// What the author described on the servers.
    pub(super) fn server(&self) -> Server<'_> {
        Server {
            contents: self.contents(),
            roles: &self.roles,
            parameters: &self.parameters,
            scheme: HaMode::Elected,
            synchronous: self.is_synchronous(),
            image: Some((&POSTGRES, POSTGRES.built_image)),
            sizes: Some(self.sizes()),
            query_statistics: self.query_statistics_or_default().value,
        }
    }

    pub(super) fn limits(&self, sizes: &Sizes) -> Limits {
        Limits::new(
            &self.meta,
            sizes,
            self.shared_buffers.as_ref(),
            PATRONI_CONNECTIONS,
        )
    }

    /// The ports of a member.
    pub(super) fn ports(&self, site: &Site<'_>) -> Vec<(PortName, Port, Origin)> {
        let ports = [
            (SQL, self.port_or_default()),
            (REST, self.rest_port_or_default()),
        ]
        .map(|(name, port)| (name.into(), port.value, port.origin));
        let archive = archive::port(&self.meta, site, self.archive_port_or_default());
        ports.into_iter().chain(archive).collect()
    }

    fn is_synchronous(&self) -> bool {
        self.synchronous_or_default().value
    }

    /// Whether commits wait for a standby even when none is left. With two members, that would stop writes at any failure.
    pub(super) fn is_strict(&self) -> bool {
        let chosen = self.synchronous_strict.as_ref().map(|set| set.value);
        self.is_synchronous() && chosen.unwrap_or(self.meta.hosts().len() > 2)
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
        let has_sync_standby = self.is_synchronous() && members.len() > 1;
        // They vote in the store, not among themselves.
        let members = Group {
            peer_ports: vec![SQL.into(), REST.into()],
            tls_ports: Vec::from_iter(self.encryption(site).clients_use_tls().then(|| REST.into())),
            flushes: true,
            readiness: Some(probe(REST, "/readiness")),
            ..Group::new(group.clone(), members)
        };
        let survival = match self.is_strict() {
            true => super::common::guarantees::primary_and_standby(&members),
            false => Survival::any(what, members.member_names()),
        };
        declaration.survival.push(survival);
        declaration.groups.push(members);
        declaration.presents_certificate = true;
        let store = self.etcd.iter();
        let store = store.filter(|_| !self.elects_by_platform(site));
        declaration.needs.extend(store.map(|etcd| Need {
            group: group.clone(),
            endpoint: etcd.value.client(),
            origin: etcd.origin.clone(),
        }));
        let outside = self.etcd_outside.iter();
        let etcd_connections = outside.filter_map(|etcd| etcd.value.connection_from(group));
        declaration.calls.extend(etcd_connections);
        archive::declare(declaration, &self.meta, site, group);
        let rules = monitoring::rules(group, has_sync_standby, &self.election_store_name(site));
        declaration.metrics.push(monitoring::metrics(group));
        declaration.rule_groups.push(rules);
        let mut dashboard = Dashboard::new(group.as_str()).over(group, monitoring::panels());
        if let Some(exporter) = exporter {
            let metrics = postgres::metrics(group, exporter);
            declaration.metrics.push(metrics);
            declaration.rule_groups.push(move_in::add_stall_alert(
                self,
                site.folder,
                postgres::rules(exporter),
            ));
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
        let exporters = postgres::exporters(meta, site, &self.exporter_group(), meta.hosts(), port);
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
            secrets: self.secrets().chain(proxies::secret(self, site)).collect(),
            data_secrets: self.secrets_in_data(),
            ..Declaration::default()
        };
        let exporter = exporters.as_ref().map(|group| &group.name);
        let members = place(
            meta,
            site,
            self.sizes().sizes_for(site).memory,
            &self.ports(site),
        );
        let what = Words::new("one PostgreSQL member", "任意一个 PostgreSQL 成员");
        self.declare_group(&mut declaration, site, name, members, what, exporter);
        declaration.needs.extend(exporter.map(|exporter| Need {
            group: exporter.clone(),
            endpoint: EndpointRef::new(&self.reference(), SQL),
            origin: meta.name.origin.clone(),
        }));
        declaration.groups.extend(exporters);
        if site.exports_host_metrics && proxies::pauses_clients(self, site) {
            monitoring::add_probe_alert(&mut declaration.rule_groups[0]);
        }
        move_in::declare(self, &mut declaration);
        declaration
    }

    fn leftovers(&self) -> &'static [Leftover] {
        LEFTOVERS
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        major::UPGRADES
    }

    fn differs_in_development(&self) -> bool {
        self.sizes().depends_on_hosts()
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        let disk = self.sizes().sizes_for(site).disk;
        Some(archive::backup_data([self.meta.name.value.clone()], disk))
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        settings::change_cost
    }

    fn changed_defaults(&self, _cluster: &Cluster) -> Vec<ChangedDefault> {
        let strict =
            (self.is_strict() && self.synchronous_strict.is_none()).then_some(PATRONI_STRICT_MODE);
        super::common::changed_defaults(
            &self.parameters,
            &self.databases,
            self.lock_queue_timeout.as_ref(),
            strict,
        )
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn control_store(&self) -> Option<&Name> {
        self.etcd.as_ref().map(|set| set.value.name())
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        tls::encryption_state(std::slice::from_ref(&self.meta.name.value), lowering)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        let members = self.meta.hosts().len();
        super::common::guarantees::describe(&self.server(), members, self.is_strict(), details);
        details
            .temporary_logins
            .extend(temporary_login::temporary_logins(self, lowering));
        details.probes.extend(proxies::probes(self, lowering));
        operations::automate(self, lowering, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn refused(&self) -> Vec<&Refused> {
        let refusals = self.meta.refused.iter();
        refusals
            .chain(rejected_inputs(&self.databases, &self.users))
            .collect()
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        let group = &self.meta.name.value;
        let mut all = changes::drift_checks(group, lowering);
        all.push(operations::member_list(group, lowering));
        all
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        let mut all =
            changes::rotations(self, std::slice::from_ref(&self.meta.name.value), lowering);
        all.extend(proxies::rotation(self, lowering));
        all
    }
}
