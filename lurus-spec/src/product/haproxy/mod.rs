//! HAProxy in front of databases or of any other endpoint.
//!
//! Applications connect to HAProxy. For databases, it routes them to the member with the requested role. For other
//! endpoints, it routes them to any healthy member, so that a client needs only one address.
//!
//! ```
//! use lurus_spec::product::haproxy::HaProxy;
//! use lurus_spec::product::service::Service;
//! use lurus_spec::model::{Described as _, HostRef, ImageRef};
//!
//! // Any component, also one of your own, with the name of one of its endpoints.
//! let broker = Service::new("broker", ImageRef::new("broker")).port("amqp", 5672);
//! let brokers = HaProxy::new("brokers")
//!     .on([HostRef::new("web-1")])
//!     .balances(&broker.reference(), "amqp", 5672);
//! let url = brokers.reference().url("amqp", "amqp");
//! assert_eq!(url.to_string(), "{URLs of brokers amqp}");
//! ```
//!
//! Run an instance on every host with an application, so that each application uses the one on its own host. Instances are
//! independent: each asks every member for its role.

mod backend;
mod balanced;
mod check;
mod limits;
mod lower;
mod monitoring;
mod nats;
mod operations;
mod redis;

#[cfg(test)]
mod tests;

use crate::component::{
    Component, Declaration, Endpoint, EndpointRef, Front, Group, Lowering, Need, Part, Reach,
    SecretDeclaration, Site, Survival, Value, place,
};
use crate::literal::{Duration, Input, Name, Port, Size};
use crate::localization::Words;
use crate::model::{ComponentRef, Described as _, Meta, Setting};
use crate::plan::{Details, PlatformService, Procedure, Workload};
use crate::product::common::probe;
use crate::product::haproxy::nats::ProxiedNats;
use crate::product::nats::NatsRef;
use crate::product::postgres::{HaMode, Postgres, PostgresRef, proxies};
use crate::product::redis::RedisRef;
use crate::report::Origin;

pub use balanced::BalancedEndpoint;
pub(crate) use check::RULES;
pub(super) use limits::limits;
pub use redis::ProxiedRedis;

/// HAProxy in front of PostgreSQL, with one port for the primary and one for the replicas, or in front of any endpoint whose
/// members are interchangeable.
#[derive(Component, Clone, Debug)]
#[component(kind = "haproxy")]
pub struct HaProxy {
    pub(super) meta: Meta,
    /// The PostgreSQL cluster to which HAProxy routes clients.
    ///
    /// If the primary accepts the health check's connection but does not answer, it may only be busy. HAProxy then keeps routing to it for
    /// another 30 s, or until another member becomes the primary.
    #[option(default = "none", cost = "reload", manual, call = ".postgres(&pg)")]
    pub(super) postgres: Option<Setting<PostgresRef>>,
    /// An endpoint of another component, and the HAProxy port for it. HAProxy routes clients of this port to any healthy
    /// member. Give clients the reference's `url` or `port`.
    ///
    /// If all members fail their checks, HAProxy routes to any member that accepts connections, and the alert still fires. Once a member
    /// has passed its checks for 10 s, HAProxy closes the connections to those that still fail. The same holds for `.nats(…)`.
    #[option(
        each = "balances",
        default = "none",
        cost = "recreate",
        manual,
        call = r#".balances(&web, "http", 8001)"#
    )]
    balanced: Vec<Setting<BalancedEndpoint>>,
    /// A Redis with replicas, and the HAProxy port that routes to its master. Clients use `url()` of the Redis, as they would
    /// without HAProxy.
    #[option(
        each = "redis",
        default = "none",
        cost = "recreate",
        manual,
        call = ".redis(&cache, 6380)"
    )]
    redis: Vec<Setting<ProxiedRedis>>,
    /// A NATS, and the HAProxy port that routes to its servers. `url()` of the NATS then leads through the HAProxy on the client's
    /// host, so that clients with default settings leave a lost server in seconds instead of minutes. Adding it restarts the servers.
    #[option(
        each = "nats",
        default = "none",
        cost = "recreate",
        manual,
        call = ".nats(&events, 4223)"
    )]
    nats: Vec<Setting<ProxiedNats>>,
    /// Port that routes to the primary.
    #[option(default_value = "5000", cost = "recreate")]
    write_port: Option<Setting<Port>>,
    /// Port that routes to the replicas, and to the primary while no replica is available.
    #[option(default_value = "5001", cost = "recreate")]
    read_port: Option<Setting<Port>>,
    /// Port for metrics and the statistics page.
    #[option(default_value = "8404", cost = "recreate")]
    stats_port: Option<Setting<Port>>,
    /// Maximum number of concurrent clients per instance. Further clients wait until one disconnects.
    #[option(default_value = "2000", cost = "recreate", plain)]
    max_connections: Option<Setting<u32>>,
    /// Maximum number of connections per instance to the primary. Further clients wait in its queue.
    #[option(
        default = "two thirds of the instance's share of the database's connections, or what `read_connections` leaves of that share",
        cost = "reload",
        plain
    )]
    write_connections: Option<Setting<u32>>,
    /// Maximum number of connections per instance to each replica.
    #[option(
        default = "the rest of the instance's share of the database's connections, after `write_connections`",
        cost = "reload",
        plain
    )]
    read_connections: Option<Setting<u32>>,
    /// How long a session may be idle in both directions before it is closed, in seconds. A running query counts as
    /// idle. Sessions with Redis and NATS may be idle for 24 days, because subscribers send nothing.
    #[option(default_value = "30m", cost = "reload")]
    session_timeout: Option<Setting<Duration>>,
}

/// The memory limit of an instance unless the description sets one: two buffers for each of two thousand sessions, twice.
const MEMORY: Size = Size::mib(256);

const WRITE: &str = "write";
const READ: &str = "read";
const STATS: &str = "stats";

/// Connections of one instance to one database member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ConnectionShares {
    pub(super) write: u32,
    pub(super) read: u32,
}

#[lurus_macros::manual]
impl HaProxyRef {
    /// The HAProxy port for a balanced endpoint: `brokers.port("amqp")` after `.balances(&broker, "amqp", …)`.
    pub fn port(&self, name: &'static str) -> EndpointRef {
        EndpointRef::new(self, name)
    }

    /// `scheme://user:password@address:port` of the instance on the client's own host, for a client that takes one URL. User
    /// and password are those of the members.
    pub fn url(&self, scheme: &'static str, name: &'static str) -> Value {
        Value::new([Part::Urls {
            scheme,
            endpoint: self.port(name),
        }])
    }
}

impl HaProxy {
    /// Routes clients of this port to a healthy member of the component's endpoint `endpoint`.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn balances(
        mut self,
        component: &impl ComponentRef,
        endpoint: &'static str,
        port: impl Into<Input<Port>>,
    ) -> Self {
        let origin = Origin::caller();
        if let Some(port) = self.meta.take("balances", port.into(), &origin) {
            let balanced = BalancedEndpoint {
                endpoint: EndpointRef::new(component, endpoint),
                name: endpoint,
                port,
            };
            self.balanced.push(Setting::new(balanced, origin));
        }
        self
    }

    /// Routes clients of this Redis to its master, on this port.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn redis(mut self, redis: &RedisRef, port: impl Into<Input<Port>>) -> Self {
        let origin = Origin::caller();
        if let Some(port) = self.meta.take("redis", port.into(), &origin) {
            let redis = redis.clone();
            self.redis
                .push(Setting::new(ProxiedRedis { redis, port }, origin));
        }
        self
    }

    /// Routes clients of this NATS to a healthy server, on this port.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn nats(mut self, nats: &NatsRef, port: impl Into<Input<Port>>) -> Self {
        let origin = Origin::caller();
        if let Some(port) = self.meta.take("nats", port.into(), &origin) {
            let nats = nats.clone();
            self.nats
                .push(Setting::new(ProxiedNats { nats, port }, origin));
        }
        self
    }

    /// Routes clients to this PostgreSQL cluster.
    #[track_caller]
    #[must_use]
    pub fn postgres(mut self, postgres: &impl Postgres) -> Self {
        let new = Setting::new(postgres.postgres(), Origin::caller());
        let help = "add a second `HaProxy`, with other ports";
        self.meta
            .set_once("postgres", &mut self.postgres, new, help);
        self
    }

    /// How many connections each instance may open when the database allows `connections` in total. Instances get equal
    /// shares, with two thirds of each share for writes. If the author set one of the two numbers, the other is the rest of
    /// the share. Both are at least 1, because HAProxy needs a connection to use a server; a rule reports a budget that is
    /// too small.
    pub(super) fn connection_shares(&self, connections: u32) -> ConnectionShares {
        let instances = u32::try_from(self.meta.hosts().len())
            .unwrap_or(u32::MAX)
            .max(1);
        let share = connections / instances;
        let declared = |set: &Option<Setting<u32>>| set.as_ref().map(|set| set.value);
        let read = declared(&self.read_connections);
        let write = declared(&self.write_connections)
            .or(read.map(|read| share.saturating_sub(read)))
            .unwrap_or(share * 2 / 3);
        ConnectionShares {
            write: write.max(1),
            read: read.unwrap_or(share.saturating_sub(write)).max(1),
        }
    }

    /// The place to blame for [`HaProxy::connection_shares`].
    pub(super) fn shares_origin(&self) -> Origin {
        let declared = self.write_connections.as_ref();
        self.meta.blame(declared.or(self.read_connections.as_ref()))
    }

    /// How long a session may be silent, and the place to blame for it.
    pub(super) fn effective_session_timeout(&self) -> Setting<Duration> {
        self.session_timeout_or_default()
    }
}

impl Component for HaProxy {
    fn proxy_delay(&self, component: &Name) -> Option<Duration> {
        self.nats_delay(component)
    }

    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let databases = self.postgres.iter().flat_map(|_| {
            [
                (WRITE, self.write_port_or_default()),
                (READ, self.read_port_or_default()),
            ]
        });
        let balanced = self.balanced.iter().map(|set| {
            let port = Setting::new(set.value.port, set.origin.clone());
            (set.value.name, port)
        });
        let redis = self.redis.iter().map(|set| {
            let proxied = &set.value;
            (proxied.port_name(), proxied.port, set.origin.clone())
        });
        let nats = self.nats.iter();
        let nats = nats.map(|set| {
            (
                set.value.proxy_name().into(),
                set.value.port,
                set.origin.clone(),
            )
        });
        let ports: Vec<_> = databases
            .chain([(STATS, self.stats_port_or_default())])
            .chain(balanced)
            .map(|(name, port)| (name.into(), port.value, port.origin))
            .chain(redis)
            .chain(nats)
            .collect();
        let instances = Group {
            readiness: Some(probe(STATS, "/healthz")),
            ..Group::new(name.clone(), place(meta, site, MEMORY, &ports))
        };
        let survival = Survival::any(
            Words::new("one HAProxy", "任意一个 HAProxy 实例"),
            instances.member_names(),
        );
        // A managed service has no members. A rule reports HAProxy in front of one.
        let backends = self.postgres.iter().filter(|set| match set.value.scheme() {
            HaMode::Elected | HaMode::Declared => true,
            HaMode::Managed => false,
        });
        let needs = backends.flat_map(|postgres| {
            let roles = postgres.value.roles();
            [postgres.value.members()]
                .into_iter()
                .chain(roles)
                .map(|endpoint| Need {
                    group: name.clone(),
                    endpoint,
                    origin: postgres.origin.clone(),
                })
        });
        let balanced = self.balanced.iter().map(|set| Need {
            group: name.clone(),
            endpoint: set.value.endpoint.clone(),
            origin: set.origin.clone(),
        });
        let servers = self.redis.iter().map(|set| Need {
            group: name.clone(),
            endpoint: set.value.redis.servers(),
            origin: set.origin.clone(),
        });
        let masters = self.redis.iter().map(|set| Front {
            endpoint: set.value.client(),
            group: name.clone(),
            port: set.value.port_name(),
        });
        let endpoints = self.balanced.iter().map(|set| {
            let port = set.value.name;
            Endpoint {
                backend: Some(set.value.endpoint.clone()),
                ..Endpoint::new(port, "tcp", name.clone(), port, Reach::Any)
            }
        });
        let fronts = self.postgres.iter().flat_map(|postgres| {
            [
                (postgres.value.primary(), WRITE),
                (postgres.value.replica(), READ),
            ]
            .map(|(endpoint, port)| Front {
                endpoint,
                group: name.clone(),
                port: port.into(),
            })
        });
        let mut declaration = Declaration {
            image: Some("haproxy"),
            needs: needs.chain(balanced).chain(servers).collect(),
            endpoints: endpoints.collect(),
            fronts: fronts.chain(masters).collect(),
            groups: vec![instances],
            secrets: vec![SecretDeclaration::new(
                meta,
                "stats-password",
                Words::new(
                    "the statistics page, for the user stats",
                    "统计页面，用户名 stats",
                ),
            )],
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![monitoring::rules(self, site)],
            dashboards: vec![monitoring::dashboard(name)],
            survival: vec![survival],
            ..Declaration::default()
        };
        nats::declare(self, &mut declaration);
        if let Some(set) = &self.postgres
            && proxies::password(&set.value, site).is_some()
        {
            proxies::allow_control_access(
                &mut declaration,
                &set.value,
                &self.reference(),
                [proxies::ROUTER_ENDPOINT, STATS],
            );
        }
        declaration
    }

    fn platform_service(&self) -> Option<PlatformService> {
        // A platform has its own addresses for the roles of a database. Clients of balanced endpoints and of Redis need the address
        // of HAProxy. Those of NATS connect to its servers there.
        (self.balanced.is_empty() && self.redis.is_empty()).then_some(PlatformService::Balancing)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        details
            .client_routes
            .extend(lower::client_route_of(self, lowering));
        let servers = self
            .postgres
            .as_ref()
            .and_then(|set| lowering.endpoint(&set.value.members())?.group());
        if let Some((servers, _)) = servers {
            details.workload_mut(servers).internal.proxy =
                Some((self.meta.name.value.clone(), WRITE.into()));
        }
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }
}
