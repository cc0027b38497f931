//! The connection data of one cluster for clients outside of it (`clients.json`).
//!
//! In: the text of `generated/<cluster>/local/clients.json`. Out: [`Clients`], checked. This module knows only this file, and the
//! compiler does not know what the test does with it. Each component writes its own entry under the protocol that it uses, so a
//! new component with a known protocol needs no change here.
//!
//! ```json
//! {
//!   "cluster": "minimal",
//!   "postgres": [{
//!     "component": "pg",
//!     "members": [{"service": "pg-1", "status": ["curl", "-fsS", "http://pg-1:8008/cluster"]}],
//!     "write": [{"service": "haproxy-1", "address": "127.0.0.1:5000"}, {"service": "haproxy-2", "address": "127.0.0.1:5010"}],
//!     "read": [{"service": "haproxy-1", "address": "127.0.0.1:5001"}, {"service": "haproxy-2", "address": "127.0.0.1:5011"}],
//!     "role": "lurus",
//!     "password_env": "PG_LURUS_PASSWORD",
//!     "database": "lurus_provider",
//!     "synchronous": true,
//!     "sql": ["psql", "--username=postgres", "--command"]
//!   }],
//!   "postgres_pool": [{"component": "pool", "members": [{"service": "pool-1", "address": "127.0.0.1:6432"}], "to": "pg"}],
//!   "redis_cluster": [{
//!     "component": "redis",
//!     "members": [{"service": "redis-1", "address": "10.0.1.31:7001"}, {"service": "redis-2", "address": "10.0.1.32:7002"}],
//!     "replicas": 1,
//!     "password_env": "REDIS_PASSWORD"
//!   }],
//!   "redis": [{"component": "cache", "address": "127.0.0.1:6379", "password_env": "CACHE_PASSWORD"}],
//!   "jetstream": [{
//!     "component": "nats",
//!     "members": [{"service": "nats-1", "address": "127.0.0.1:4222"}],
//!     "user": "lurus",
//!     "password_env": "NATS_LURUS_PASSWORD",
//!     "stream": "ORDERS",
//!     "subject": "orders.e2e",
//!     "replicas": 3
//!   }],
//!   "etcd": [{
//!     "component": "etcd",
//!     "members": [{"service": "etcd-1", "status": ["etcdctl", "--endpoints=http://etcd-1:2379", "endpoint", "status", "--write-out=json"]}]
//!   }],
//!   "https": [{
//!     "component": "edge",
//!     "members": [{"service": "edge-1", "address": "127.0.0.1:8443"}, {"service": "edge-2", "address": "127.0.0.1:8543"}],
//!     "certificates": ["example-com"],
//!     "routes": [
//!       {"host": "api.example.com", "path": "/healthz", "to": "gateway"},
//!       {"host": "ai.example.com", "path": "/v1/", "to": "gateway", "streaming": true}
//!     ]
//!   }],
//!   "prometheus": [{"component": "prometheus", "members": [{"service": "prometheus-1", "address": "127.0.0.1:9090"}]}],
//!   "alertmanager": [{"component": "alertmanager", "members": [{"service": "alertmanager-1", "address": "127.0.0.1:9093"}]}],
//!   "consul": [{
//!     "component": "consul",
//!     "members": [{"service": "consul-1", "address": "127.0.0.1:8500"}],
//!     "services": {"pg": ["pg-1"], "pg-primary": ["haproxy-1"]}
//!   }],
//!   "clickhouse": [{
//!     "component": "logs",
//!     "members": [{"service": "logs-1", "address": "127.0.0.1:8123"}],
//!     "writer": {"user": "writer", "password_env": "LOGS_WRITER_PASSWORD"},
//!     "reader": {"user": "reader", "password_env": "LOGS_READER_PASSWORD"},
//!     "table": "logs.events",
//!     "time": "time",
//!     "text": "message"
//!   }],
//!   "groups": {"edge": ["edge-1", "edge-2"], "haproxy": ["haproxy-1"]},
//!   "flows": {"edge": ["gateway"], "gateway": ["haproxy", "redis"], "haproxy": ["pg"], "pg": ["etcd"]},
//!   "floating": {"edge": ["10.0.0.100"]}
//! }
//! ```
//!
//! Unknown keys are refused, so that an entry that this driver cannot test is noticed. A `password_env` is a variable of the env
//! file. With `"tls": true`, the addresses of an entry serve TLS, with certificates of the cluster's authority that name them.

mod address;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

pub use address::LocalAddress;

/// The connection data of one cluster, by protocol.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clients {
    /// The header of the generated file, because JSON has no comments. Not read.
    #[serde(rename = "//")]
    _header: Option<String>,
    pub cluster: String,
    /// Replicated PostgreSQL, reached through its balancers.
    #[serde(default)]
    pub postgres: Vec<Postgres>,
    /// Connection pools in front of PostgreSQL.
    #[serde(default)]
    pub postgres_pool: Vec<PostgresPool>,
    #[serde(default)]
    pub redis_cluster: Vec<RedisCluster>,
    #[serde(default)]
    pub redis: Vec<Redis>,
    #[serde(default)]
    pub jetstream: Vec<JetStream>,
    /// etcd, which other components depend on. The test does not write to it.
    #[serde(default)]
    pub etcd: Vec<Etcd>,
    /// The edge, which receives requests from outside.
    #[serde(default)]
    pub https: Vec<Https>,
    /// Prometheus servers. Each has every rule that it evaluates.
    #[serde(default)]
    pub prometheus: Vec<Web>,
    /// Alertmanager. Its members exchange their alerts.
    #[serde(default)]
    pub alertmanager: Vec<Web>,
    #[serde(default)]
    pub consul: Vec<Consul>,
    #[serde(default)]
    pub clickhouse: Vec<ClickHouse>,
    /// The services of each group. The members of a group are interchangeable.
    #[serde(default)]
    pub groups: BTreeMap<String, Vec<String>>,
    /// Which groups of services each group connects to.
    #[serde(default)]
    pub flows: BTreeMap<String, BTreeSet<String>>,
    /// Virtual addresses, which move between hosts, by the group that they lead to.
    #[serde(default)]
    pub floating: BTreeMap<String, Vec<IpAddr>>,
}

/// One PostgreSQL cluster: a primary and its replicas.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Postgres {
    pub component: String,
    #[serde(default)]
    pub tls: bool,
    /// The name in its certificates, if they do not have the addresses below.
    pub server_name: Option<String>,
    /// The database members. The `name` of each is its name in Patroni, if there is one, and its `status` prints the answer of
    /// Patroni's `GET /cluster`. Without a `status`, the driver asks each member for its role.
    pub members: Vec<Member>,
    /// The addresses that lead to the primary. The test writes through all of them.
    pub write: Vec<AddressedMember>,
    /// The addresses that lead to a replica.
    #[serde(default)]
    pub read: Vec<AddressedMember>,
    /// The application's database role. It must be allowed to create a table in `database`.
    pub role: String,
    pub password_env: String,
    pub database: String,
    /// Whether a commit is only confirmed after a second member has it. Otherwise the loss of the leader may lose rows by design,
    /// so no row counts as acknowledged.
    pub synchronous: bool,
    /// The command that runs a SQL statement as administrator inside a member; the statement comes after it.
    pub sql: Vec<String>,
    /// Further users, with their databases. Not read.
    #[serde(default, rename = "users")]
    _users: Vec<serde::de::IgnoredAny>,
}

/// Connection pools for one PostgreSQL cluster, in front of the balancers that lead to its primary.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PostgresPool {
    pub component: String,
    /// Not read: the connection strings of applications say it.
    #[serde(default, rename = "tls")]
    _tls: bool,
    pub members: Vec<AddressedMember>,
    /// The PostgreSQL component that the pools connect to.
    pub to: String,
}

/// One Redis Cluster.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RedisCluster {
    pub component: String,
    #[serde(default)]
    pub tls: bool,
    /// All nodes, at the addresses that they announce to clients.
    pub members: Vec<AddressedMember>,
    /// Replicas of each master. At least 1, because a write only counts after a replica has confirmed it.
    pub replicas: u32,
    /// The ACL user, if it is not the default user.
    pub user: Option<String>,
    pub password_env: String,
}

/// One NATS cluster and the stream that the test writes to.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JetStream {
    pub component: String,
    #[serde(default)]
    pub tls: bool,
    /// The servers. The `name` of each is its `server_name`.
    pub members: Vec<AddressedMember>,
    pub user: String,
    pub password_env: String,
    /// A stream that keeps consumed messages (retention `limits`).
    pub stream: String,
    /// A subject of the stream that only this test publishes to.
    pub subject: String,
    /// Replicas of the stream, including the leader.
    pub replicas: usize,
}

/// One etcd cluster.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Etcd {
    pub component: String,
    /// The members. The `status` of each prints `etcdctl endpoint status --write-out=json` for that member only.
    pub members: Vec<Member>,
}

/// The edge: the members that terminate TLS, and the requests that they forward.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Https {
    pub component: String,
    pub members: Vec<AddressedMember>,
    /// The certificates that its clients trust: names of folders that the operator provides, each with a `tls.crt`.
    pub certificates: Vec<String>,
    /// Requests that every member answers with 200 if the cluster works.
    pub routes: Vec<Route>,
}

/// A request that the edge forwards.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Route {
    /// The host name, sent by SNI and in the header.
    pub host: String,
    /// The path. If the route does not stream, it is requested with `GET`, and the request may be repeated.
    pub path: String,
    /// The group of services that answers.
    pub to: String,
    /// Whether the answer to a `POST` is a stream of events.
    #[serde(default)]
    pub streaming: bool,
}

/// Members that answer over HTTP with the API of their product.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Web {
    pub component: String,
    /// The variable with the user name of basic authentication, which takes no password.
    #[serde(default)]
    pub user_env: Option<String>,
    pub members: Vec<AddressedMember>,
}

/// A service catalogue. Every member gives the same answers.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Consul {
    pub component: String,
    #[serde(default)]
    pub tls: bool,
    pub members: Vec<AddressedMember>,
    /// The registered services: for each name, the services in the compose file that pass their health check if the cluster
    /// works.
    pub services: BTreeMap<String, BTreeSet<String>>,
}

/// A log store. One user writes lines to its table, another user reads them.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClickHouse {
    pub component: String,
    #[serde(default)]
    pub tls: bool,
    /// Its members, which are queried over HTTP.
    pub members: Vec<AddressedMember>,
    pub writer: User,
    pub reader: User,
    pub table: String,
    /// The column with the time of a line.
    pub time: String,
    /// The column with the text of a line.
    pub text: String,
}

/// A single Redis without replicas.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Redis {
    pub component: String,
    #[serde(default)]
    pub tls: bool,
    pub address: LocalAddress,
    pub password_env: String,
}

/// A user with a password.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct User {
    pub user: String,
    pub password_env: String,
}

/// A member that clients do not reach directly.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// Its service in the compose file.
    pub service: String,
    /// Its name in the product, if it differs from the service's name.
    name: Option<String>,
    /// The command that prints its status, run inside its container.
    #[serde(default)]
    pub status: Vec<String>,
}

impl Member {
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.service)
    }
}

/// A member that clients reach directly.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddressedMember {
    /// Its service in the compose file.
    pub service: String,
    /// Its name in the product, if it differs from the service's name.
    name: Option<String>,
    /// The address at which this machine reaches it.
    pub address: LocalAddress,
}

impl AddressedMember {
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.service)
    }
}

impl Clients {
    /// Reads the text of a `clients.json`, and checks that it describes `cluster` and has everything that a test needs.
    pub fn parse(text: &str, cluster: &str) -> Result<Self> {
        let clients: Self = serde_json::from_str(text).context("cannot read the contract")?;
        ensure!(
            clients.cluster == cluster,
            "the contract describes cluster `{}`, not `{cluster}`: point --compose at generated/{cluster}/local",
            clients.cluster
        );
        let mut names = BTreeSet::new();
        for (component, members) in clients.components() {
            ensure!(
                names.insert(component),
                "component `{component}` has two entries"
            );
            ensure!(members > 0, "component `{component}` has no members");
        }
        for postgres in &clients.postgres {
            ensure!(
                !postgres.write.is_empty(),
                "component `{}` has no write address",
                postgres.component
            );
        }
        for redis in &clients.redis_cluster {
            ensure!(
                redis.replicas > 0,
                "component `{}` has no replicas: a write counts once a replica has confirmed it",
                redis.component
            );
        }
        for https in &clients.https {
            ensure!(
                !https.routes.is_empty(),
                "component `{}` has no routes",
                https.component
            );
        }
        for member in clients.etcd.iter().flat_map(|entry| &entry.members) {
            ensure!(
                !member.status.is_empty(),
                "member `{}` has no status command",
                member.service
            );
        }
        Ok(clients)
    }

    /// Refuses a contract without components, because it leaves nothing to test.
    pub fn ensure_not_empty(&self) -> Result<()> {
        ensure!(
            !self.components().is_empty(),
            "the contract has no components: nothing to test"
        );
        Ok(())
    }

    /// Sends every request from outside to one address, which belongs to the member that currently holds it.
    pub fn connect_via(&mut self, address: IpAddr) {
        for https in &mut self.https {
            https.members.truncate(1);
            for member in &mut https.members {
                member.service = "the virtual address".to_owned();
                member.address = member.address.with_ip(address);
            }
        }
    }

    /// Each component with the number of its members.
    fn components(&self) -> Vec<(&String, usize)> {
        fn all<T>(entries: &[T], part: impl Fn(&T) -> (&String, usize)) -> Vec<(&String, usize)> {
            entries.iter().map(part).collect()
        }
        [
            all(&self.postgres, |of| (&of.component, of.members.len())),
            all(&self.postgres_pool, |of| (&of.component, of.members.len())),
            all(&self.redis_cluster, |of| (&of.component, of.members.len())),
            all(&self.jetstream, |of| (&of.component, of.members.len())),
            all(&self.etcd, |of| (&of.component, of.members.len())),
            all(&self.https, |of| (&of.component, of.members.len())),
            all(&self.prometheus, |of| (&of.component, of.members.len())),
            all(&self.alertmanager, |of| (&of.component, of.members.len())),
            all(&self.consul, |of| (&of.component, of.members.len())),
            all(&self.clickhouse, |of| (&of.component, of.members.len())),
        ]
        .concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NATS: &str = r#"{"cluster": "minimal", "jetstream": [{"component": "nats",
        "members": [{"service": "nats-1", "address": "127.0.0.1:4222"}, {"service": "nats-2", "name": "n2", "address": "127.0.0.1:4223"}],
        "user": "lurus", "password_env": "NATS_LURUS_PASSWORD", "stream": "ORDERS", "subject": "orders.e2e", "replicas": 3}]}"#;

    /// The example of the module's documentation.
    fn documented_example() -> String {
        let lines = include_str!("contract.rs").lines();
        let lines = lines.skip_while(|line| *line != "//! ```json").skip(1);
        let lines = lines.take_while(|line| *line != "//! ```");
        lines.map(|line| line.trim_start_matches("//!")).collect()
    }

    #[test]
    fn the_documented_example_is_read() {
        let clients = Clients::parse(&documented_example(), "minimal").unwrap();
        let address = clients.postgres[0].write[1].address;
        assert_eq!(address.to_string(), "127.0.0.1:5010");
        let address = clients.redis_cluster[0].members[1].address;
        assert_eq!(address.to_string(), "10.0.1.32:7002");
        assert_eq!(clients.postgres_pool[0].to, "pg");
        assert_eq!(clients.etcd[0].members[0].status[0], "etcdctl");
        assert!(clients.https[0].routes[1].streaming && clients.flows["edge"].contains("gateway"));
    }

    #[test]
    fn a_member_is_named_like_its_service_unless_it_says_otherwise() {
        let clients = Clients::parse(NATS, "minimal").unwrap();
        clients.ensure_not_empty().unwrap();
        let members = clients.jetstream[0].members.iter();
        let names: Vec<_> = members.map(AddressedMember::name).collect();
        assert_eq!(names, ["nats-1", "n2"]);
    }

    #[test]
    fn a_contract_that_cannot_be_tested_is_refused() {
        let other = NATS.replace("minimal", "big");
        let twice = documented_example().replace(r#""component": "etcd""#, r#""component": "pg""#);
        for (text, refusal) in [
            (NATS.replace("jetstream", "kafka"), "unknown field `kafka`"),
            (other, "describes cluster `big`, not `minimal`"),
            (twice, "component `pg` has two entries"),
        ] {
            let text = format!("{:#}", Clients::parse(&text, "minimal").unwrap_err());
            assert!(text.contains(refusal), "{text}");
        }
        let nothing = Clients::parse(r#"{"cluster": "minimal"}"#, "minimal").unwrap();
        let text = nothing.ensure_not_empty().unwrap_err().to_string();
        assert!(text.contains("nothing to test"), "{text}");
    }
}
