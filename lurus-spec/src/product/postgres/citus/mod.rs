//! Citus: one database over several groups of servers, managed by Patroni.
//!
//! The first group is the coordinator, to which clients connect. Every other group is a worker group, which holds a part of the
//! rows. Each group elects its own primary, and Patroni tells the coordinator's members which one it is. The members of a group
//! are on consecutive hosts, and each group begins one host after the previous group, so that primaries and load are spread.
//!
//! A restore goes to a restore point that all groups share. A time would cut each group by its own clock, and leave half of a distributed
//! transaction.

mod check;
mod lower;
mod monitoring;
mod operations;
mod scaling;
mod scripts;

#[cfg(test)]
mod tests;

use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FailoverTime,
    Group, GroupMember, Lowering, Need, Promotion, Reach, Site, Speaks, Transport, place_on,
    place_task,
};
use crate::literal::{Duration, Input, Name, Port, Size};
use crate::localization::Words;
use crate::model::{
    ChangeCosts, Described, HostRef, Inventory, Meta, Refused, Setting, Upgrade, VersionStep,
};
use crate::plan::{
    ClientAccess, Details, DriftCheck, EncryptionState, Procedure, Rotation, Workload,
};
use crate::product::etcd::EtcdRef;
use crate::product::postgres::common::image::CITUS;
use crate::product::postgres::common::{
    Contents, HaMode, ParameterName, Postgres, REST, SQL, Server, ServerParameter, SqlDatabase,
    SqlName, SqlUser, UPGRADE, archive, monitoring as postgres, rejected_inputs, settings, tls,
};
use crate::product::postgres::patroni::{
    self, EtcdAddress, EtcdCa, Patroni, changes, with_elections,
};
use crate::report::Origin;

pub(super) use check::{GROUPS, ONE_DATABASE, check_images};

with_elections! {
    archive_port = "8440";
    /// Citus on Patroni: one database whose tables can be distributed over groups of servers. Each group has automatic failover.
    ///
    /// Clients connect to the coordinator's primary as to any PostgreSQL server. A table stays on the coordinator until you
    /// distribute it with `SELECT create_distributed_table(…)`.
    ///
    /// Options apply to every group.
    ///
    /// Change data capture, as with Debezium, is not supported: a restart drops replication slots. `Patroni` keeps them.
    #[derive(Component, Clone, Debug)]
    #[component(kind = "citus")]
    pub struct Citus {
        /// Number of worker groups, which hold the rows, from 1 to 32. Run the procedure `rebalance` after you add one, and
        /// `drain` before you remove one. Each port option sets the coordinator's port; worker groups use the following ones.
        #[option(default_value = "2", cost = "procedure", plain)]
        workers: Option<Setting<u32>>,
        /// Number of replicas in each group, including the coordinator's group.
        #[option(default_value = "1", cost = "procedure", plain)]
        replicas: Option<Setting<u32>>,
        /// The database: exactly one. It is created with the cluster, and the application's role owns it.
        #[option(
            each = "database",
            default = "none",
            cost = "procedure",
            call = r#".database("main")"#,
            values(SqlDatabase)
        )]
        databases: Vec<Setting<SqlDatabase>>,
    }
}

/// The maximum number of worker groups. It is above any real need, and keeps a typing error from creating thousands of members.
const MAX_WORKERS: u32 = 32;

const fn upgrade_rule(max_step: VersionStep) -> Upgrade {
    Upgrade {
        image: CITUS.image,
        max_step,
        instead: "Citus refuses queries until its extension has the version of its library, and Lurus does not update it: keep the first two numbers of the version, or dump the data and load it into a new cluster",
        ..UPGRADE
    }
}

/// Together, these allow only another patch release of a supported version.
const UPGRADES: &[Upgrade] = &[
    upgrade_rule(VersionStep::NextMinor),
    upgrade_rule(VersionStep::Through([14, 0, u32::MAX])),
    upgrade_rule(VersionStep::Through([14, 1, u32::MAX])),
];

impl Postgres for CitusRef {
    const SCHEME: HaMode = HaMode::Elected;
}

impl Citus {
    pub(in crate::product) fn failover_pause(&self, site: &Site<'_>) -> FailoverTime {
        let mut pause = self.patroni().failover_pause(site);
        pause.exclusions.push("queries that wait for a lost worker");
        pause
    }

    pub(in crate::product) fn promotions(
        &self,
        declaration: &Declaration,
        site: &Site<'_>,
    ) -> Vec<Promotion> {
        let (patroni, groups) = (self.patroni(), self.server_groups(declaration).iter());
        groups
            .filter_map(|group| patroni.promotion(group, site))
            .collect()
    }

    /// What the author described on the servers.
    pub(super) fn server(&self) -> Server<'_> {
        Server {
            contents: self.contents(),
            roles: &self.roles,
            parameters: &self.parameters,
            scheme: HaMode::Elected,
            synchronous: self.synchronous_or_default().value,
            image: Some((&CITUS, CITUS.built_image)),
            sizes: Some(self.sizes()),
            query_statistics: self.query_statistics_or_default().value,
        }
    }

    /// The settings for Patroni, which are the same for every group.
    pub(super) fn patroni(&self) -> Patroni {
        Patroni {
            meta: self.meta.clone(),
            etcd: self.etcd.clone(),
            etcd_outside: self.etcd_outside.clone(),
            etcd_ca: self.etcd_ca.clone(),
            databases: self.databases.clone(),
            roles: self.roles.clone(),
            users: self.users.clone(),
            parameters: self.parameters.clone(),
            // A reader would get the changes of one group only.
            logical_slots: Vec::new(),
            physical_slots: Vec::new(),
            max_connections: self.max_connections.clone(),
            lock_queue_timeout: Some(self.lock_queue_timeout_or_default()),
            query_statistics: Some(self.query_statistics_or_default()),
            memory_share: self.memory_share.clone(),
            disk: self.disk.clone(),
            disk_share: self.disk_share.clone(),
            shared_buffers: self.shared_buffers.clone(),
            ttl: Some(self.ttl_or_default()),
            loop_wait: Some(self.loop_wait_or_default()),
            retry_timeout: Some(self.retry_timeout_or_default()),
            synchronous: Some(self.synchronous_or_default()),
            // The default follows the size of a group, and not the number of hosts.
            synchronous_strict: self.synchronous_strict.clone().or_else(|| {
                let origin = self.meta.name.origin.clone();
                Some(Setting::new(self.members_of_group() > 2, origin))
            }),
            port: Some(self.port_or_default()),
            rest_port: Some(self.rest_port_or_default()),
            exporter_port: Some(self.exporter_port_or_default()),
            archive_port: Some(self.archive_port_or_default()),
        }
    }

    /// The declared groups that elect a primary.
    pub(super) fn server_groups<'d>(&self, declaration: &'d Declaration) -> &'d [Group] {
        let servers = self.group_numbers().count();
        &declaration.groups[..servers]
    }

    pub(super) fn members_of_group(&self) -> usize {
        let replicas = self.replicas_or_default().value;
        usize::try_from(replicas).map_or(usize::MAX, |replicas| replicas.saturating_add(1))
    }

    /// The numbers of the groups. The coordinator is group 0.
    fn group_numbers(&self) -> impl Iterator<Item = u32> + use<> {
        0..=self.workers_or_default().value.min(MAX_WORKERS)
    }

    /// The name of a group. The coordinator's group has the name of the component, because a proxy in front of the component is a
    /// proxy in front of the coordinator.
    fn group_name(&self, number: u32) -> Name {
        match number {
            0 => self.meta.name.value.clone(),
            _ => self.meta.derive(&format!("worker-{number}")),
        }
    }

    fn exporter_group(&self, number: u32) -> Name {
        match number {
            0 => self.meta.derive("exporter"),
            _ => self.meta.derive(&format!("worker-{number}-exporter")),
        }
    }

    /// The task that finishes the database.
    fn finish_task_name(&self) -> Name {
        self.meta.derive("finish")
    }

    /// Every group that logs in to servers as the administrator.
    fn admin_groups(&self) -> Vec<Name> {
        let servers = self.group_numbers().map(|number| self.group_name(number));
        servers.chain([self.finish_task_name()]).collect()
    }

    /// Every member of a group, primary or replica, at one of its ports.
    fn endpoint(&self, number: u32, port: &str) -> EndpointRef {
        let name = match number {
            0 => port.to_owned(),
            _ => format!("worker-{number}-{port}"),
        };
        EndpointRef::new(&self.reference(), name)
    }

    /// The members of a group, as `address:port,…`.
    fn addresses(&self, number: u32, lowering: &Lowering<'_>) -> String {
        let peers = lowering.peers(&self.group_name(number), SQL);
        Vec::from_iter(peers.iter().map(ToString::to_string)).join(",")
    }

    /// The hosts of a group: the n-th group begins at the n-th host.
    fn hosts(&self, number: u32) -> Vec<HostRef> {
        let hosts = self.meta.hosts();
        let first = usize::try_from(number).unwrap_or_default();
        // With more members than hosts, two members get the same host, which a rule refuses.
        let members = self.members_of_group().min(hosts.len().saturating_add(1));
        let round = hosts.iter().cycle().skip(first % hosts.len().max(1));
        round.take(members).copied().collect()
    }

    fn exporters(&self, number: u32, site: &Site<'_>) -> Option<Group> {
        let (name, hosts) = (self.exporter_group(number), self.hosts(number));
        let port = self.exporter_port_or_default();
        let mut group = postgres::exporters(&self.meta, site, &name, &hosts, port)?;
        shift_ports(&mut group.members, number);
        Some(group)
    }
}

/// Adds the number of a group to the ports of its members, so that members of several groups can share a host.
fn shift_ports(members: &mut [GroupMember], number: u32) {
    for port in members.iter_mut().flat_map(|member| &mut member.ports) {
        port.port = port.port.clone().and_then(|first| {
            let port = u32::from(first.get()) + number;
            let candidate = u16::try_from(port)
                .ok()
                .and_then(|candidate| Port::new(candidate).ok());
            candidate.ok_or_else(|| {
                format!(
                    "worker group {number} would have port {port}, but the highest port is 65535"
                )
            })
        });
    }
}

impl Component for Citus {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let patroni = self.patroni();
        let origin = &meta.name.origin;
        let task = Group {
            task: true,
            ..Group::new(
                self.finish_task_name(),
                place_task(meta, site, &self.finish_task_name()),
            )
        };
        let mut declaration = Declaration {
            image: Some("citus"),
            endpoints: patroni
                .endpoints(
                    &patroni::configuration::lock_name(&patroni, site.cluster, Some(0)),
                    site,
                )
                .into(),
            secrets: patroni.secrets().collect(),
            data_secrets: patroni.secrets_in_data(),
            ..Declaration::default()
        };
        let (memory, ports) = (self.sizes().sizes_for(site).memory, patroni.ports(site));
        let mut exporting = Vec::new();
        for number in self.group_numbers() {
            let group = self.group_name(number);
            let exporters = self.exporters(number, site);
            let exporter = exporters.as_ref().map(|group| &group.name);
            let what = match number {
                0 => Words::new("one member of the coordinator", "任意一个协调节点成员"),
                _ => Words::new(
                    format!("one member of worker group {number}"),
                    format!("工作组 {number} 的任意一个成员"),
                ),
            };
            let hosts = self.hosts(number);
            let mut members = place_on(meta, site, &group, hosts, memory, &ports);
            shift_ports(&mut members, number);
            patroni.declare_group(&mut declaration, site, &group, members, what, exporter);
            let offered = match number {
                // The other endpoints of the coordinator are those of every scheme.
                0 => vec![(REST, "http")],
                _ => vec![(REST, "http"), (SQL, "postgresql")],
            };
            for (port, protocol) in offered {
                let name = self.endpoint(number, port).endpoint;
                declaration.endpoints.push(Endpoint {
                    transport: Transport::of(patroni.encryption(site)),
                    ..Endpoint::new(name, protocol, group.clone(), port, Reach::Each)
                });
            }
            let others = self.group_numbers().filter(|other| *other != number);
            let reached =
                others.flat_map(|other| [SQL, REST].map(|port| self.endpoint(other, port)));
            let connect = |group: &Name, endpoint| Need {
                group: group.clone(),
                endpoint,
                origin: origin.clone(),
            };
            let peers = reached.map(|endpoint| connect(&group, endpoint));
            let clients = [&task.name].into_iter().chain(exporter);
            let clients = clients.map(|client| connect(client, self.endpoint(number, SQL)));
            declaration.needs.extend(peers.chain(clients));
            exporting.extend(exporters);
        }
        for rules in &mut declaration.rule_groups {
            monitoring::add_alerts(self, rules, site);
        }
        declaration.groups.push(task);
        declaration.groups.extend(exporting);
        declaration
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        UPGRADES
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        scaling::change_cost
    }

    fn differs_in_development(&self) -> bool {
        self.sizes().depends_on_hosts()
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        Some(archive::backup_data(
            self.group_numbers().map(|number| self.group_name(number)),
            self.sizes().sizes_for(site).disk,
        ))
    }

    fn changed_defaults(&self, _cluster: &Cluster) -> Vec<ChangedDefault> {
        let relies_on_default = self.patroni().is_strict() && self.synchronous_strict.is_none();
        let strict = relies_on_default.then_some(super::common::PATRONI_STRICT_MODE);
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
        let groups: Vec<Name> = self
            .group_numbers()
            .map(|number| self.group_name(number))
            .collect();
        tls::encryption_state(&groups, lowering)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        let members = self.members_of_group();
        let is_strict = self.patroni().is_strict();
        super::common::guarantees::describe(&self.server(), members, is_strict, details);
        details.probes.extend(monitoring::probes(self, lowering));
        operations::automate(self, lowering, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        patroni::lower::client_access(&self.patroni(), lowering)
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
        let groups = self.group_numbers().map(|number| self.group_name(number));
        groups
            .flat_map(|group| changes::drift_checks(&group, lowering))
            .collect()
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        let groups: Vec<Name> = self
            .group_numbers()
            .map(|number| self.group_name(number))
            .collect();
        changes::rotations(&self.patroni(), &groups, lowering)
    }
}
