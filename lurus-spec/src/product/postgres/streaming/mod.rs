//! PostgreSQL with streaming replication: a primary that the description names, and standbys that follow it.
//!
//! The n-th member is on the n-th host. There is no automatic failover: when the primary is lost, writes stop until an
//! operator promotes a standby and names it as the primary in the description.

pub(super) mod changes;
mod check;
mod lower;
mod monitoring;
mod operations;
mod probe;

#[cfg(test)]
mod tests;

use crate::component::monitoring::Dashboard;
use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, Group,
    GroupMember, Leftover, Lowering, Need, SecretDeclaration, Site, Speaks, Survival, place,
};
use crate::literal::{Input, Name, Port};
use crate::localization::Words;
use crate::model::{
    ChangeCosts, Described as _, HostRef, Inventory, Meta, Refused, Setting, Upgrade,
};
use crate::plan::{
    Ask, ClientAccess, Details, DriftCheck, EncryptionState, PortName, Probe, Procedure,
    RoleHolder, Rotation, Workload,
};
use crate::product::postgres::common::extensions::{self, Source};
use crate::product::postgres::common::image::POSTGRES;
use crate::product::postgres::common::leftover::LEFTOVERS;
use crate::product::postgres::common::{
    Contents, ExternalGuarantees, HaMode, Limits, PRIMARY, ParameterName, Postgres, REPLICA, SQL,
    Server, ServerParameter, Sizes, SqlDatabase, SqlName, SqlUser, UPGRADE, archive, database,
    monitoring as postgres, rejected_inputs, settings, tls, with_servers,
};
use crate::report::Origin;

pub(super) use check::PRIMARY_HOST;

with_servers! {
    archive_port = "8432";
    /// PostgreSQL with streaming replication and manual failover. It needs no separate store for leader election, but an
    /// operator has to act when its primary is lost.
    #[derive(Component, Clone, Debug)]
    #[component(kind = "postgres-streaming")]
    pub struct Streaming {
        /// The host whose member accepts writes. Change it only as part of a manual switchover, which the cluster's runbook
        /// describes.
        #[option(default = "its first host", cost = "procedure", plain)]
        primary: Option<Setting<HostRef>>,
        /// Synchronous replication: a commit is acknowledged only after a standby has it, so that promoting the newest standby
        /// loses no data. Commits wait while no standby streams.
        #[option(
            default = "true with three or more members",
            cost = "reload",
            plain,
            call = ".synchronous(false)"
        )]
        synchronous: Option<Setting<bool>>,
        /// A database. The primary creates it within seconds, even in a running cluster. A database that is no longer described
        /// is kept, and a renamed one starts empty.
        #[option(
            each = "database",
            default = "none",
            cost = "reload",
            call = r#".database("main")"#,
            values(SqlDatabase)
        )]
        databases: Vec<Setting<SqlDatabase>>,
    }
}

impl Postgres for StreamingRef {
    const SCHEME: HaMode = HaMode::Declared;
}

impl Streaming {
    /// What the author described on the servers.
    pub(super) fn server(&self, site: &Site<'_>) -> Server<'_> {
        Server {
            contents: self.contents(),
            roles: &self.roles,
            parameters: &self.parameters,
            scheme: HaMode::Declared,
            synchronous: self.is_synchronous(),
            image: Some((&POSTGRES, self.image_name(site))),
            sizes: Some(self.sizes()),
            query_statistics: self.query_statistics_or_default().value,
        }
    }

    /// The name of its image in the inventory. The official one has no program for archives, and no extensions but
    /// PostgreSQL's own.
    pub(super) fn image_name(&self, site: &Site<'_>) -> &'static str {
        let wanted = self.databases.iter().flat_map(|set| &set.value.extensions);
        let wanted = wanted.filter_map(|set| extensions::source(set.value.as_str()));
        let loaded = settings::named_libraries(&self.parameters);
        let loaded = loaded.filter_map(|(name, _)| extensions::source_of_library(name));
        let mut sources = wanted.chain(loaded);
        let is_packaged = sources.any(|source| matches!(source, Source::Packaged(_)));
        match is_packaged || site.backed_up_by(&self.meta.name.value).is_some() {
            true => POSTGRES.built_image,
            false => POSTGRES.image,
        }
    }

    pub(super) fn limits(&self, sizes: &Sizes) -> Limits {
        Limits::new(&self.meta, sizes, None, 0)
    }

    /// With two members, waiting for the standby would stop writes at any failure.
    fn is_synchronous(&self) -> bool {
        let members = self.meta.hosts().len();
        let chosen = self.synchronous.as_ref().map(|set| set.value);
        members > 1 && chosen.unwrap_or(members > 2)
    }

    /// The group of exporters.
    fn exporter_group(&self) -> Name {
        self.meta.derive("exporter")
    }

    /// The member that the description names as the primary, or `None` if its host is not one of the component's hosts.
    fn declared_primary<'m>(&self, members: &'m [GroupMember]) -> Option<&'m GroupMember> {
        match &self.primary {
            Some(set) => members.iter().find(|member| member.host == set.value),
            None => members.first(),
        }
    }
}

impl Component for Streaming {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let (port, origin) = self.port_or_default().into_parts();
        let limits = self.limits(&self.sizes().sizes_for(site));
        let archive = archive::port(meta, site, self.archive_port_or_default());
        let ports = [(SQL.into(), port, origin)].into_iter().chain(archive);
        let ports: Vec<(PortName, Port, Origin)> = ports.collect();
        let members = place(meta, site, limits.memory, &ports);
        let primary_member = self
            .declared_primary(&members)
            .map(|member| member.name.clone());
        let endpoints = self.contents().endpoints(limits.client_connections, site);
        let endpoints = endpoints.map(|endpoint| Endpoint {
            role_holder: match &*endpoint.name {
                PRIMARY => primary_member.clone().map(RoleHolder::Fixed),
                // The primary is never behind, so it can serve these reads too.
                REPLICA => Some(RoleHolder::All),
                _ => None,
            },
            ..endpoint
        });
        let secrets = self.contents().secrets().into_iter();
        let name = &meta.name.value;
        let mut declaration = Declaration {
            image: Some(self.image_name(site)),
            endpoints: endpoints.into(),
            secrets: secrets
                .chain([SecretDeclaration::new(
                    meta,
                    "replication-password",
                    Words::new("streaming replication between members", "成员之间的流复制"),
                )])
                .collect(),
            // A lost primary is not replaced automatically.
            survival: vec![Survival::any(
                Words::new("the primary that the description names", "描述中指定的主库"),
                primary_member,
            )],
            groups: vec![Group {
                peer_ports: vec![SQL.into()],
                flushes: true,
                readiness: Some(Probe {
                    port: SQL.into(),
                    check: Ask::Tcp,
                }),
                ..Group::new(name.clone(), members)
            }],
            ..Declaration::default()
        };
        if self.is_synchronous() {
            let condition = super::common::guarantees::primary_and_standby(&declaration.groups[0]);
            declaration.survival.push(condition);
        }
        // All are passwords of roles, which the first start creates.
        let secrets = declaration.secrets.iter();
        declaration.data_secrets = secrets.map(|secret| secret.name.clone()).collect();
        archive::declare(&mut declaration, meta, site, name);
        probe::declare(&mut declaration, self, site);
        let port = self.exporter_port_or_default();
        let exporters = postgres::exporters(meta, site, &self.exporter_group(), meta.hosts(), port);
        if let Some(exporters) = exporters {
            let job = &exporters.name;
            let dashboard = Dashboard::new(name.as_str()).over(job, monitoring::panels());
            let dashboard = dashboard.over(job, postgres::panels());
            declaration.dashboards.push(dashboard);
            declaration.metrics.push(postgres::metrics(name, job));
            declaration.rule_groups.push(monitoring::rules(job));
            declaration.needs.push(Need {
                group: job.clone(),
                endpoint: EndpointRef::new(&self.reference(), SQL),
                origin: meta.name.origin.clone(),
            });
            declaration.groups.push(exporters);
        }
        declaration
    }

    fn leftovers(&self) -> &'static [Leftover] {
        LEFTOVERS
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        &[UPGRADE]
    }

    fn differs_in_development(&self) -> bool {
        self.sizes().depends_on_hosts()
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        let disk = self.sizes().sizes_for(site).disk;
        Some(archive::backup_data([self.meta.name.value.clone()], disk))
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        database::change_cost
    }

    fn changed_defaults(&self, _cluster: &Cluster) -> Vec<ChangedDefault> {
        let relies_on_default = self.is_synchronous() && self.synchronous.is_none();
        let synchronous = relies_on_default.then_some(super::common::STREAMING_SYNCHRONOUS);
        super::common::changed_defaults(
            &self.parameters,
            &self.databases,
            self.lock_queue_timeout.as_ref(),
            synchronous,
        )
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        tls::encryption_state(std::slice::from_ref(&self.meta.name.value), lowering)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        let pg = self.reference().postgres();
        let contents = self.contents();
        let access = contents.client_access(&pg, lowering, ExternalGuarantees::default());
        access.into_iter().collect()
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        let server = self.server(&lowering.site);
        super::common::guarantees::describe(&server, self.meta.hosts().len(), true, details);
        details.probes.extend(probe::write_probes(self, lowering));
        operations::automate(self, lowering, details);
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
        changes::drift_checks(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        changes::rotations(self, lowering)
    }
}
