//! PostgreSQL: the parts that all availability schemes have in common.
//!
//! In: the reference to a component of any scheme. Out: endpoints and connection strings. They are equal for all
//! schemes, so changing the scheme means changing only the constructor. Each scheme has its own folder in the code and
//! its own data volumes. Data does not move from one scheme to another: it must be dumped and restored.

pub(super) mod activity;
pub(in crate::product) mod archive;
mod changed_defaults;
pub(super) mod collation;
mod console;
pub(in crate::product) mod copy;
pub(in crate::product) mod database;
pub(in crate::product) mod extensions;
pub(super) mod guarantees;
pub(in crate::product) mod image;
pub(in crate::product) mod leftover;
mod limits;
mod locale;
pub(in crate::product) mod monitoring;
mod name;
mod options;
pub(in crate::product) mod owners;
pub(in crate::product) mod parameters;
pub(super) mod python;
pub(super) mod python_check;
pub(in crate::product) mod rotation;
pub(in crate::product) mod scripts;
mod server;
pub(in crate::product) mod settings;
mod sizes;
mod source;
pub(in crate::product) mod tls;
mod user;

#[cfg(test)]
pub(in crate::product) mod tests;

use crate::component::{EndpointRef, Part, Value};
use crate::literal::{Input, Name};
use crate::model::{
    CallDoc, ComponentRef, Refused, Setting, Upgrade, ValueDoc, VersionStep, accept,
};
use crate::report::Origin;

pub(in crate::product) use changed_defaults::{
    PATRONI_STRICT_MODE, STREAMING_SYNCHRONOUS, changed_defaults,
};
pub(in crate::product) use console::console;
pub use database::{Encoding, ExtensionName, PublicationName, SqlDatabase};
pub(in crate::product) use limits::Limits;
pub use locale::Locale;
pub(in crate::product) use name::as_name_part;
pub(in crate::product) use name::quote_identifier;
pub use name::{SchemaName, SqlName};
pub(in crate::product) use options::with_servers;
pub(in crate::product) use server::make_unique;
pub(in crate::product) use server::password_variables;
pub(in crate::product) use server::{Contents, ExternalGuarantees, MONITORING_CONNECTIONS, Server};
pub use settings::{ParameterName, ParameterValue, ServerParameter};
pub(in crate::product) use sizes::{SizeOptions, Sizes};
pub(in crate::product) use source::Source;
pub use source::{SourceCa, SourceUrl};
pub(in crate::product) use user::rejected_inputs;
pub use user::{Day, SqlUser};

/// The versions to which the server may be upgraded.
pub(in crate::product) const UPGRADE: Upgrade = Upgrade {
    image: "postgres",
    version_prefix: "",
    max_step: VersionStep::SameMajor,
    instead: "PostgreSQL does not start on data of another major version: describe a second component with the new version, then \
              dump and restore the data; or run `pg_upgrade` on a stopped primary and recreate its replicas",
};

/// A reference to a component that offers PostgreSQL.
///
/// ```
/// use lurus_spec::model::Described as _;
/// use lurus_spec::prelude::*;
///
/// let pg = Patroni::new("pg").database("orders").reference();
/// let writes = pg.primary().dsn("orders");
/// let reads = pg.replica().dsn("orders");
/// assert_ne!(writes, reads);
/// ```
pub trait Postgres: ComponentRef {
    /// The scheme that keeps PostgreSQL available.
    const SCHEME: HaMode;

    /// The member that currently takes writes, through the entry point in front.
    fn primary(&self) -> SqlEndpoint {
        SqlEndpoint::new(EndpointRef::new(&self.postgres(), PRIMARY))
    }

    /// Any member that follows the primary, through the entry point in front.
    fn replica(&self) -> SqlEndpoint {
        SqlEndpoint::new(EndpointRef::new(&self.postgres(), REPLICA))
    }

    /// The reference without the type of its scheme.
    fn postgres(&self) -> PostgresRef {
        PostgresRef {
            name: self.name().clone(),
            scheme: Self::SCHEME,
        }
    }
}

/// The methods of [`Postgres`], for the manual.
pub(in crate::product) const REFERENCE: ValueDoc = ValueDoc {
    name: "Postgres",
    calls: &[
        CallDoc {
            call: ".primary()",
            doc: "The `SqlEndpoint` for writes, and for reads that must see the latest writes.",
        },
        CallDoc {
            call: ".replica()",
            doc: "The `SqlEndpoint` for reads that may be slightly out of date.",
        },
    ],
};

/// How PostgreSQL is kept available.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaMode {
    /// Members elect their primary, and each reports its role over HTTP.
    Elected,
    /// The description names the primary.
    Declared,
    /// An external service runs PostgreSQL.
    Managed,
}

/// Endpoint for writes, and for reads that must see the latest writes.
pub(in crate::product) const PRIMARY: &str = "primary";
/// Endpoint for reads that may be slightly out of date.
pub(in crate::product) const REPLICA: &str = "replica";
/// Endpoint of every member, in any role.
pub(in crate::product) const SQL: &str = "sql";
/// Endpoint where every member reports its role.
pub(in crate::product) const REST: &str = "rest";

/// A component that offers PostgreSQL, of any scheme.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostgresRef {
    name: Name,
    scheme: HaMode,
}

impl PostgresRef {
    /// The scheme that keeps it available.
    pub fn scheme(&self) -> HaMode {
        self.scheme
    }

    /// The current primary, for writes.
    pub fn primary(&self) -> EndpointRef {
        EndpointRef::new(self, PRIMARY)
    }

    /// Any replica, for reads.
    pub fn replica(&self) -> EndpointRef {
        EndpointRef::new(self, REPLICA)
    }

    /// Every member's database, in any role. For the load balancer.
    pub fn members(&self) -> EndpointRef {
        EndpointRef::new(self, SQL)
    }

    /// The HTTP endpoint where every member reports its role. For the load balancer. `None` if members do not report
    /// roles.
    pub(crate) fn roles(&self) -> Option<EndpointRef> {
        match self.scheme {
            HaMode::Elected => Some(EndpointRef::new(self, REST)),
            HaMode::Declared | HaMode::Managed => None,
        }
    }
}

impl ComponentRef for PostgresRef {
    fn name(&self) -> &Name {
        &self.name
    }
}

impl std::fmt::Display for PostgresRef {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(&self.name, f)
    }
}

/// Databases behind an endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SqlEndpoint {
    endpoint: EndpointRef,
    /// Suffix of the names of databases at this endpoint.
    suffix: &'static str,
    /// Who logs in, if not the application's role.
    user: Option<Setting<SqlName>>,
    refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl SqlEndpoint {
    /// Databases behind this endpoint.
    pub(crate) fn new(endpoint: EndpointRef) -> Self {
        Self {
            endpoint,
            suffix: "",
            user: None,
            refused: Vec::new(),
        }
    }

    /// Adds a suffix to the name of each database, as poolers do for reads.
    #[must_use]
    pub(crate) fn suffixed(self, suffix: &'static str) -> Self {
        Self { suffix, ..self }
    }

    /// The same databases for another user than the application's role: `pg.primary().user("reporting").dsn("orders")`.
    /// Describe the user where the databases are described, with `.user(…)`.
    #[must_use]
    #[track_caller]
    pub fn user(mut self, name: impl Into<Input<SqlName>>) -> Self {
        let origin = Origin::caller();
        let name = accept(&mut self.refused, "user", name.into(), origin.clone());
        self.user = name.map(|name| Setting::new(name, origin)).or(self.user);
        self
    }

    /// The connection string of a database: `postgresql://role:password@address/name`. It has the application's role, unless
    /// [`SqlEndpoint::user`] names another one.
    ///
    /// It contains `sslmode=disable` if the server offers no TLS, because a driver that requires TLS by default would
    /// not connect. With TLS, it contains `verify-full` and the CA file, or `require` for a managed service whose
    /// certificate is not verified.
    #[track_caller]
    pub fn dsn(&self, database: impl Into<Input<SqlName>>) -> Value {
        let login = Value::new([self.user_part(), Part::Text(":".to_owned())]);
        let password = Value::new([self.password_part()]);
        "postgresql://" + login + password + "@" + self.location("dsn", database.into())
    }

    /// The JDBC URL of a database, with its TLS settings and without a login: `jdbc:postgresql://address/name?sslmode=…`.
    #[track_caller]
    pub fn jdbc(&self, database: impl Into<Input<SqlName>>) -> Value {
        "jdbc:postgresql://" + self.location("jdbc", database.into())
    }

    /// The host name or IP address to connect to. The load balancer or pooler must run on each host of the reader.
    pub fn host(&self) -> Value {
        self.endpoint.host()
    }

    /// The port at that host.
    pub fn port(&self) -> Value {
        self.endpoint.port()
    }

    /// The role to log in as.
    pub fn user_name(&self) -> Value {
        Value::new([self.user_part()]).with_refusals(self.refused.clone())
    }

    /// The password of that role.
    pub fn password(&self) -> Value {
        Value::new([self.password_part()]).with_refusals(self.refused.clone())
    }

    /// The name under which this endpoint has a database. The compiler checks that the database is described.
    #[track_caller]
    pub fn database(&self, database: impl Into<Input<SqlName>>) -> Value {
        self.named("database", database.into())
    }

    /// The `sslmode` of libpq: `disable`, `require` or `verify-full`.
    pub fn ssl_mode(&self) -> Value {
        let mode = Part::Transport {
            endpoint: self.endpoint.clone(),
            plain: "disable",
            encrypted: "require",
            verified: "verify-full",
            authorities: "",
        };
        Value::new([mode])
    }

    /// The path of the CA certificate that verifies the server; empty without TLS.
    pub fn ca_file(&self) -> Value {
        self.endpoint.clone().ca_file()
    }

    /// `true` if the reader connects with TLS, otherwise `false`.
    pub fn tls(&self) -> Value {
        self.endpoint.tls()
    }

    /// The first text if the reader connects with TLS, otherwise the second.
    pub fn if_tls(&self, with: impl Into<String>, without: impl Into<String>) -> Value {
        self.endpoint.if_tls(with, without)
    }

    fn user_part(&self) -> Part {
        let endpoint = self.endpoint.clone();
        match &self.user {
            None => Part::User(endpoint),
            Some(set) => Part::UserNamed {
                endpoint,
                user: set.value.to_string(),
                origin: set.origin.clone(),
            },
        }
    }

    fn password_part(&self) -> Part {
        let endpoint = self.endpoint.clone();
        match &self.user {
            None => Part::Password(endpoint),
            Some(set) => Part::PasswordOf {
                endpoint,
                user: set.value.to_string(),
            },
        }
    }

    #[track_caller]
    fn named(&self, option: &'static str, database: Input<SqlName>) -> Value {
        let origin = Origin::caller();
        let mut refused = self.refused.clone();
        let database = accept(&mut refused, option, database, origin.clone());
        let database = database.map(|name| Part::ResourceName {
            endpoint: self.endpoint.clone(),
            name: name.to_string(),
            origin,
        });
        let suffix = (!self.suffix.is_empty()).then(|| Part::Text(self.suffix.to_owned()));
        Value::new(database.into_iter().chain(suffix)).with_refusals(refused)
    }

    /// `address/name?sslmode=…`
    #[track_caller]
    fn location(&self, option: &'static str, database: Input<SqlName>) -> Value {
        let options = Part::Transport {
            endpoint: self.endpoint.clone(),
            plain: "?sslmode=disable",
            encrypted: "?sslmode=require",
            verified: "?sslmode=verify-full",
            authorities: "&sslrootcert=",
        };
        let database = self.named(option, database);
        Value::from(self.endpoint.clone()) + "/" + database + Value::new([options])
    }
}

impl From<SqlEndpoint> for EndpointRef {
    fn from(endpoint: SqlEndpoint) -> Self {
        endpoint.endpoint
    }
}
