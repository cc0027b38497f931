//! ClickHouse: the log store, on one host.
//!
//! The server has one table, and deletes lines that are older than the retention. It has three users: one writes, one reads, and
//! one creates the table and is for operators. Applications with tables of their own get a database each.
//! Servers on several hosts would not share their logs, so only one host is allowed.
//! If a cluster claims to survive the loss of a host, it has to exclude the logs: `Loss::of(1).hosts().except(&logs)`.

mod backup;
mod check;
mod database;
mod health;
mod lower;
mod monitoring;
mod operations;
mod rotation;

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, Group, Login,
    Lowering, Need, Part, Reach, ScaleOut, SecretDeclaration, Site, Speaks, Survival, Value, place,
    place_task,
};
use crate::guarantees::Kind;
use crate::literal::{Duration, Input, Name, Port, Size};
use crate::localization::Words;
use crate::model::{ChangeCosts, Described, Encryption, Inventory, Meta, Setting, Upgrade};
use crate::plan::{
    ClientAccess, Details, EncryptionState, Procedure, Rotation, Workload, sorted_unique,
};
use crate::product::common::sizing::{HostShare, MinHostSize};
use crate::product::common::{client_listing_commands, no_downgrade, probe};
use crate::report::Origin;

pub(crate) use check::RULES;
pub use database::{ClickHouseDatabase, ClickHouseOwner};

/// A ClickHouse server that stores logs for a limited time, in the table `logs.events`.
#[derive(Component, Clone, Debug)]
#[component(kind = "clickhouse")]
pub struct ClickHouse {
    meta: Meta,
    /// The memory of the server, as a share of its host, and at least 1GiB. Its caches and the limits of queries follow. A written `.memory(…)` wins.
    #[option(
        default = "4GiB on any host",
        cost = "recreate",
        call = r#".memory_share("25%")"#
    )]
    memory_share: Option<Setting<HostShare>>,
    /// A database for an application that creates its own tables. A user of the same name owns it, and can use no other database.
    /// Give the application `logs.owner("analytics").dsn()`. Backups include it, and `retention` does not apply to it.
    #[option(
        each = "database",
        cost = "recreate",
        call = r#".database("analytics")"#
    )]
    databases: Vec<Setting<ClickHouseDatabase>>,
    /// How long log lines are kept, in days.
    #[option(default_value = "30d", cost = "data-danger")]
    retention: Option<Setting<Duration>>,
    /// Disk space for the compressed logs, in bytes.
    #[option(default_value = "50GiB", cost = "data-danger")]
    disk: Option<Setting<Size>>,
    /// Whether rows in `MergeTree` tables are on disk before their insert is acknowledged. `false` makes small inserts faster, but a
    /// power failure then loses the newest rows.
    #[option(
        default = "true, or false if its data may be lost",
        cost = "restart",
        plain,
        call = ".fsync(false)"
    )]
    fsync: Option<Setting<bool>>,
    /// Port of the HTTP interface.
    #[option(default_value = "8123", cost = "recreate")]
    http_port: Option<Setting<Port>>,
    /// Port of the native protocol, which drivers use.
    #[option(default_value = "9000", cost = "recreate")]
    native_port: Option<Setting<Port>>,
    /// Port of the HTTP interface with TLS, if ClickHouse is encrypted.
    #[option(default_value = "8443", cost = "recreate")]
    https_port: Option<Setting<Port>>,
    /// Port of the native protocol with TLS, if ClickHouse is encrypted.
    #[option(default_value = "9440", cost = "recreate")]
    native_tls_port: Option<Setting<Port>>,
    /// Port of the metrics endpoint.
    #[option(default_value = "9363", cost = "recreate")]
    metrics_port: Option<Setting<Port>>,
}

const HTTP: &str = "http";
const NATIVE: &str = "native";
const HTTPS: &str = "https";
const NATIVE_TLS: &str = "native-tls";
const METRICS: &str = "metrics";
const WRITER: &str = "writer";
const READER: &str = "reader";

/// The database of the table.
const DATABASE: &str = "logs";

/// Memory limit of the server, unless the description sets one.
const MEMORY: Size = Size::gib(4);

/// Memory limit of the task: the client is the same large program as the server.
const CLIENT_MEMORY: Size = Size::mib(512);

const DAY: u64 = 24 * 60 * 60;

/// The ports that clients use: that of HTTP, and that of the native protocol.
fn client_ports(state: Encryption) -> (&'static str, &'static str) {
    match state.clients_use_tls() {
        true => (HTTPS, NATIVE_TLS),
        false => (HTTP, NATIVE),
    }
}

#[lurus_macros::manual]
impl ClickHouseRef {
    /// The server, for programs that write logs.
    pub fn writer(&self) -> EndpointRef {
        EndpointRef::new(self, WRITER)
    }

    /// The server, for programs that read logs.
    pub fn reader(&self) -> EndpointRef {
        EndpointRef::new(self, READER)
    }

    /// The connection string of the user that writes: `clickhouse://writer:password@address/logs`. This user may only insert into
    /// the table and read it. With TLS, it ends in `?secure=true`, and [`Value::ca_file`] names the file that the driver needs.
    pub fn dsn(&self) -> Value {
        dsn(&self.writer())
    }

    /// The connection string of the user that reads, in the format of [`ClickHouseRef::dsn`].
    pub fn read_dsn(&self) -> Value {
        dsn(&self.reader())
    }

    /// The name of the database. The other parts are values of an endpoint, such as `writer().host()`.
    pub fn database(&self) -> Value {
        Value::from(DATABASE)
    }

    /// The HTTP interface, with the login of the user that writes. The other users can log in there too.
    pub fn http(&self) -> EndpointRef {
        EndpointRef::new(self, HTTP)
    }

    /// The URL of the HTTP interface, without a login: `http://address`, or `https://address` with TLS.
    pub fn http_url(&self) -> Value {
        http_scheme(&self.http()) + self.http()
    }

    /// The owner of a database of `.database(…)`, who may create tables in it: `logs.owner("analytics").dsn()`.
    #[track_caller]
    pub fn owner(&self, database: impl Into<Input<ClickHouseDatabase>>) -> ClickHouseOwner {
        ClickHouseOwner::new(self, database.into(), Origin::caller())
    }
}

fn dsn(endpoint: &EndpointRef) -> Value {
    let login = endpoint.user_name() + ":" + endpoint.password();
    "clickhouse://" + login + "@" + endpoint.clone() + "/" + DATABASE + secure_parameter(endpoint)
}

fn secure_parameter(endpoint: &EndpointRef) -> Value {
    Value::new([Part::WithTls {
        endpoint: endpoint.clone(),
        text: "?secure=true",
    }])
}

fn http_scheme(endpoint: &EndpointRef) -> Value {
    let secure = Part::WithTls {
        endpoint: endpoint.clone(),
        text: "s",
    };
    "http" + Value::new([secure]) + "://"
}

impl ClickHouse {
    /// Whether rows are on disk before their insert is acknowledged.
    fn syncs_inserts(&self, site: &Site<'_>) -> bool {
        let set = self.fsync.as_ref();
        set.map_or_else(
            || !site.description.may_lose_data(&self.meta),
            |set| set.value,
        )
    }

    fn retention_days(&self) -> u64 {
        self.retention_or_default().value.as_secs() / DAY
    }

    /// The databases of applications, sorted, each once.
    fn owned_databases(&self) -> Vec<&ClickHouseDatabase> {
        sorted_unique(self.databases.iter().map(|set| &set.value))
    }

    fn schema_task_name(&self) -> Name {
        self.meta.derive("schema")
    }
}

impl ClickHouse {
    /// A share takes no more of a developer's machine than the default does.
    fn memory_limit(&self, site: &Site<'_>) -> Size {
        let share = self
            .memory_share
            .as_ref()
            .zip(MinHostSize::of(&self.meta, site));
        let share = share.map(|(set, hosts)| hosts.memory(&set.value).0.max(Size::gib(1)));
        self.meta.memory_or(match share {
            Some(share) if site.is_production() => share,
            Some(share) => share.min(MEMORY),
            None => MEMORY,
        })
    }
}

impl Component for ClickHouse {
    fn differs_in_development(&self) -> bool {
        self.memory_share.is_some()
    }

    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        database::change_cost
    }

    fn partial_restore_unit(&self) -> Option<Words> {
        Some(Words::new("tables", "表"))
    }

    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let state = site.encryption(name);
        let ports: Vec<_> = [
            (HTTP, self.http_port_or_default(), state.allows_plain()),
            (NATIVE, self.native_port_or_default(), state.allows_plain()),
            (HTTPS, self.https_port_or_default(), state.is_served()),
            (
                NATIVE_TLS,
                self.native_tls_port_or_default(),
                state.is_served(),
            ),
            (METRICS, self.metrics_port_or_default(), true),
        ]
        .into_iter()
        .filter_map(|(name, port, is_open)| is_open.then(|| (name.into(), port.value, port.origin)))
        .collect();
        let secure = state
            .is_served()
            .then(|| vec![HTTPS.into(), NATIVE_TLS.into()]);
        let server = Group {
            readiness: Some(probe(client_ports(state).0, "/ping")),
            tls_ports: secure.unwrap_or_default(),
            twin_ports: match state.is_served() && state.allows_plain() {
                true => vec![
                    [HTTP.into(), HTTPS.into()],
                    [NATIVE.into(), NATIVE_TLS.into()],
                ],
                false => Vec::new(),
            },
            scale_out: ScaleOut::Never,
            ..Group::new(
                name.clone(),
                place(meta, site, self.memory_limit(site), &ports),
            )
        };
        let survival = Survival::any(
            Words::new("the ClickHouse server", "ClickHouse 服务器"),
            server.member_names(),
        );
        let mut runs = place_task(meta, site, &self.schema_task_name());
        for run in &mut runs {
            run.memory = CLIENT_MEMORY;
        }
        let task = Group {
            task: true,
            ..Group::new(self.schema_task_name(), runs)
        };
        // Each endpoint has the name of its user.
        let endpoint = |user: &'static str, suffix| Endpoint {
            login: Some(Login {
                user: user.to_owned(),
                password: meta.secret(suffix),
            }),
            ..Endpoint::new(user, "clickhouse", name.clone(), NATIVE, Reach::Any)
                .with_tls_port(state, NATIVE_TLS)
        };
        let owned = self.owned_databases();
        let writer = Endpoint {
            logins: owned.iter().map(|database| database.login(meta)).collect(),
            resource_names: owned.iter().map(ToString::to_string).collect(),
            ..endpoint(WRITER, "writer-password")
        };
        let http = Endpoint {
            login: writer.login.clone(),
            logins: writer.logins.clone(),
            resource_names: writer.resource_names.clone(),
            ..Endpoint::new(HTTP, "http", name.clone(), HTTP, Reach::Any)
                .with_tls_port(state, HTTPS)
        };
        let of_owners = owned.iter().map(|database| {
            let purpose = Words::new(
                format!("the owner of the database {database}"),
                format!("数据库 {database} 的所有者"),
            );
            SecretDeclaration::new(meta, &database.secret_suffix(), purpose)
        });
        let secret = |suffix, english: &'static str, chinese: &'static str| {
            SecretDeclaration::new(meta, suffix, Words::new(english, chinese))
        };
        Declaration {
            image: Some("clickhouse"),
            endpoints: [writer, endpoint(READER, "reader-password")]
                .into_iter()
                .chain(backup::endpoint(self, site))
                .chain([http])
                .collect(),
            needs: vec![Need {
                group: self.schema_task_name(),
                endpoint: EndpointRef::new(&self.reference(), WRITER),
                origin: meta.name.origin.clone(),
            }],
            groups: vec![server, task],
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![health::with_alert(monitoring::rules(name), site)],
            dashboards: vec![monitoring::dashboard(name)],
            secrets: [
                secret(
                    "admin-password",
                    "the user that creates the table, and operators",
                    "创建表的用户，供运维人员使用",
                ),
                secret(
                    "writer-password",
                    "the user that writes logs",
                    "写入日志的用户",
                ),
                secret(
                    "reader-password",
                    "the user that reads logs",
                    "读取日志的用户",
                ),
            ]
            .into_iter()
            .chain(of_owners)
            .collect(),
            survival: vec![survival],
            ..Declaration::default()
        }
    }

    fn changed_defaults(&self, cluster: &Cluster) -> Vec<ChangedDefault> {
        Vec::from_iter((!cluster.may_lose_data(&self.meta)).then_some(ChangedDefault {
            option: "fsync",
            since: "0.8.0",
            before: "false",
            after: "true",
            keep_call: Some(Cow::Borrowed(".fsync(false)")),
            effect: "rows are then flushed to disk before their insert is acknowledged, so small inserts are slower",
            needs_consent: false,
        }))
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        // The members of this plan do not have these ports any more.
        let ports = [self.http_port_or_default(), self.native_port_or_default()];
        let servers = lowering.members(&self.meta.name.value);
        EncryptionState {
            plaintext_clients: client_listing_commands(servers, &ports.map(|port| port.value)),
            ..EncryptionState::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        const { &[no_downgrade("clickhouse")] }
    }

    fn data(&self, site: &Site<'_>) -> Option<Data> {
        Some(backup::backup_data(self, site))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        let mut writer = details.fact_writer(&self.meta.name.value, Kind::Durability);
        let retention = self.retention_or_default().value;
        writer.ensures(&format!("retention >= {retention}"));
        writer.ensures(&format!("size limit >= {}", self.disk_or_default().value));
        if self.syncs_inserts(&lowering.site) {
            writer.ensures("fsync after <= 0ms");
        }
        details
            .probes
            .extend(health::probes(&self.meta.name.value, lowering));
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        rotation::rotations(self, lowering)
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }
}
