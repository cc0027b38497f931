//! Rules for HAProxy.

use std::collections::BTreeSet;

use crate::component::{Check, Reach, Rule, View};
use crate::model::ComponentRef as _;
use crate::product::haproxy::{HaProxy, READ, STATS, WRITE};
use crate::product::postgres::{HaMode, Limits, PRIMARY, more_connections, servers};
use crate::report::Report;

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    NO_BACKENDS,
    NO_MANAGED_BACKEND,
    BALANCED_ENDPOINTS,
    CONNECTION_BUDGET,
];

const NO_BACKENDS: Rule = Rule {
    code: "L0409",
    ensures: "Ensure HAProxy has a backend.",
    explain: r#"HAProxy without a backend has nowhere to route connections. Give it the reference that `add` returned:

    let pg = cluster.add(Patroni::new(…));
    cluster.add(HaProxy::new(…).postgres(&pg));

For any other component, name one of its endpoints and a port for it:

    cluster.add(HaProxy::new(…).balances(&broker, "amqp", port!(5672)));"#,
    source: "the meaning of a load balancer",
    check: Check::Described(check_has_backends),
};

const NO_MANAGED_BACKEND: Rule = Rule {
    code: "L0414",
    ensures: "Ensure HAProxy is not in front of a managed service.",
    explain: r"HAProxy checks the role of each PostgreSQL member and routes clients to the primary. A managed service has no members to
check. It has one host name, which its provider always points to the primary. With HAProxy in between, clients would no longer
connect to that name, so they could not verify the service's certificate. HAProxy would also be another point of
failure.

Remove HAProxy. Connection pools and applications use the reference of the service like that of any other database.",
    source: "PostgreSQL, libpq: verify-full compares the name with the certificate",
    check: Check::Described(check_managed_backend),
};

const BALANCED_ENDPOINTS: Rule = Rule {
    code: "L0417",
    ensures: "Ensure HAProxy balances connections only between members that are interchangeable.",
    explain: r"`.balances(…)` sends each connection to any member that accepts it. That is right for brokers and for servers that are
identical. It is wrong where only one member has the required role, such as the primary of a database: half of the writes would
fail. It is wrong for a Redis Cluster, whose nodes redirect clients to each other by their own addresses. It is not needed for
a service outside the cluster, which already has a single address. An endpoint keeps its name in HAProxy, so two endpoints with
the same name need two HAProxy components.

Use `.postgres(&pg)` for databases. Give clients of the others the addresses that the component itself offers.",
    source: "PostgreSQL, hot standby: a standby refuses writes; Redis Cluster specification, MOVED redirection",
    check: Check::Described(check_balanced_endpoints),
};

const CONNECTION_BUDGET: Rule = Rule {
    code: "L0503",
    ensures: "Ensure all HAProxy instances together open no more connections than the database allows.",
    explain: r"PostgreSQL refuses every connection beyond `max_connections`, and applications see the error at peak load. Of these
connections, 3 are reserved for superusers, Patroni uses up to 5, and the monitoring role up to 10. The rest is for HAProxy.
Each instance opens at most `write_connections` to the primary and `read_connections` to each replica. Further clients wait
in its queue. The primary also serves reads while it has no replica, so the total is the sum of both, times the number of instances.

If you set neither, every instance gets an equal share of what the database allows. Raise `max_connections` of the database
(each connection costs memory), or lower `write_connections` and `read_connections`.

With many instances, that share can be smaller than the pool of one application process, usually 5 to 10 connections. That gets
a warning if an application connects without PgBouncer: its further connections wait in the queue, and time out.",
    source: "PostgreSQL 16, superuser_reserved_connections; HAProxy 2.8, maxconn of a server",
    check: Check::Described(check_connection_budget),
};

fn check_has_backends(view: &View<'_>, report: &mut Report) {
    for (haproxy, _) in view.all::<HaProxy>() {
        if haproxy.postgres.is_none()
            && haproxy.balanced.is_empty()
            && haproxy.redis.is_empty()
            && haproxy.nats.is_empty()
        {
            let name = &haproxy.meta.name;
            report.push(
                NO_BACKENDS.error(format!("`{}` has no backend to send connections to", name.value),
                )
                .primary(name.origin.clone(), "none of `.postgres(…)`, `.redis(…)`, `.nats(…)` and `.balances(…)` is set")
                .help("add `.postgres(&pg)`, where `cluster.add(Patroni::new(…))` returned `pg`, or add `.balances(…)`"),
            );
        }
    }
}

fn check_managed_backend(view: &View<'_>, report: &mut Report) {
    for (haproxy, _) in view.all::<HaProxy>() {
        let Some(set) = &haproxy.postgres else {
            continue;
        };
        match set.value.scheme() {
            HaMode::Elected | HaMode::Declared => continue,
            HaMode::Managed => {}
        }
        report.push(
            NO_MANAGED_BACKEND
                .error(format!(
                    "HAProxy cannot balance `{}`, which is a managed service",
                    set.value
                ))
                .primary(set.origin.clone(), "HAProxy is put in front of it here")
                .help("remove HAProxy, and give clients the reference of the service"),
        );
    }
}

fn check_balanced_endpoints(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    for (haproxy, _) in view.all::<HaProxy>() {
        let mut proxied = BTreeSet::new();
        let redis = haproxy
            .redis
            .iter()
            .map(|set| (set.value.redis.name(), &set.origin));
        let nats = haproxy
            .nats
            .iter()
            .map(|set| (set.value.nats.name(), &set.origin));
        for (store, origin) in redis.chain(nats) {
            if !proxied.insert(store) {
                let name = &haproxy.meta.name.value;
                report.push(
                    BALANCED_ENDPOINTS
                        .error(format!("`{name}` has two ports for `{store}`"))
                        .primary(origin.clone(), "the second port")
                        .help("remove one of the two calls"),
                );
            }
        }
        let mut names = BTreeSet::from([STATS, READ, WRITE]);
        for set in &haproxy.balanced {
            let endpoint = &set.value.endpoint;
            if !names.insert(set.value.name) {
                let name = &haproxy.meta.name.value;
                report.push(
                    BALANCED_ENDPOINTS
                        .error(format!("`{name}` has two ports named `{}`", set.value.name))
                        .primary(set.origin.clone(), "the second port of this name")
                        .help("add another HAProxy for this endpoint"),
                );
            }
            let owner = declared.get(&endpoint.component);
            let Some(found) = owner.and_then(|owner| owner.endpoint(&endpoint.endpoint)) else {
                // Another rule reports endpoints that do not exist.
                continue;
            };
            let (why, help) = match (found.reach, found.protocol, found.group()) {
                (Reach::Role, "nats", _) => (
                    "`.nats(…)` already routes to it",
                    "give clients its `url()`",
                ),
                (Reach::Role, ..) => (
                    "only one of its members has that role",
                    "write `.postgres(…)`, which finds the member with that role",
                ),
                (_, "redis-cluster", _) => (
                    "its nodes redirect clients to each other",
                    "give clients its `addresses()`",
                ),
                (_, _, None) => (
                    "it already has a single address",
                    "give clients that address",
                ),
                (Reach::Each | Reach::Any, _, Some(_)) => continue,
            };
            report.push(
                BALANCED_ENDPOINTS
                    .error(format!(
                        "`{}` of `{}` cannot be balanced",
                        endpoint.endpoint, endpoint.component
                    ))
                    .primary(set.origin.clone(), why)
                    .help(help),
            );
        }
    }
}

/// The smallest pool that common drivers open by default.
const TYPICAL_POOL_SIZE: u32 = 5;

/// Warns if the default share of an instance does not hold one application's pool.
fn check_small_share(view: &View<'_>, haproxy: &HaProxy, limits: &Limits, report: &mut Report) {
    let (server, max_connections, free) = (
        &limits.name,
        limits.connections.value,
        limits.client_connections,
    );
    let write = haproxy.connection_shares(free).write;
    if write >= TYPICAL_POOL_SIZE || haproxy.write_connections.is_some() {
        return;
    }
    let applications = view.by_name().into_iter().filter(|(name, declaration)| {
        let is_pool = declaration
            .endpoints
            .iter()
            .any(|own| own.backend.is_some());
        *name != server && !is_pool && declaration.fronts.is_empty()
    });
    let mut needs = applications.flat_map(|(_, declaration)| &declaration.needs);
    let direct =
        needs.find(|need| need.endpoint.component == *server && need.endpoint.endpoint == PRIMARY);
    let Some(need) = direct else {
        return;
    };
    let instances = haproxy.meta.hosts().len() as u64;
    let read = haproxy.read_connections.as_ref().map_or(3, |set| set.value);
    let enough = instances * (u64::from(TYPICAL_POOL_SIZE) + u64::from(read))
        + u64::from(max_connections - free);
    let name = &haproxy.meta.name.value;
    report.push(
        CONNECTION_BUDGET
            .warning(format!(
                "each `{name}` has too few connections to the primary for a pool"
            ))
            .primary(
                haproxy.shares_origin(),
                format!("{write} for each of {instances} instances"),
            )
            .secondary(
                need.origin.clone(),
                format!("`{}` may open {TYPICAL_POOL_SIZE} or more", need.group),
            )
            .help(format!(
                "connect through a `PgBouncer`, {}, or run `{name}` on fewer hosts",
                more_connections(limits, enough)
            )),
    );
}

fn check_connection_budget(view: &View<'_>, report: &mut Report) {
    for server in servers(view) {
        let (name, free) = (&server.name, server.client_connections);
        let (max_connections, origin) = server.connections.clone().into_parts();
        let balancers = view.all::<HaProxy>().map(|(haproxy, _)| haproxy);
        let balancers = balancers.filter(|haproxy| {
            let backend = haproxy.postgres.as_ref();
            backend.is_some_and(|set| set.value.name() == name)
        });
        let balancers: Vec<&HaProxy> = balancers.collect();
        let opens = |haproxy: &&HaProxy| {
            let shares = haproxy.connection_shares(free);
            let each = u64::from(shares.write) + u64::from(shares.read);
            each.saturating_mul(haproxy.meta.hosts().len() as u64)
        };
        let wanted: u64 = balancers.iter().map(opens).sum();
        if wanted <= u64::from(free) {
            for haproxy in balancers {
                check_small_share(view, haproxy, &server, report);
            }
            continue;
        }
        let mut finding = CONNECTION_BUDGET
            .error(format!(
                "HAProxy may open {wanted} connections to `{name}`, which allows {free}"
            ))
            .primary(
                origin,
                format!(
                    "{max_connections} connections, {} of them reserved",
                    max_connections - free
                ),
            );
        for haproxy in &balancers {
            let shares = haproxy.connection_shares(free);
            finding = finding.primary(
                haproxy.shares_origin(),
                format!(
                    "`{}` opens {} + {} connections from each of {} instances",
                    haproxy.meta.name.value,
                    shares.write,
                    shares.read,
                    haproxy.meta.hosts().len(),
                ),
            );
        }
        let instances: usize = balancers.iter().map(|one| one.meta.hosts().len()).sum();
        let share = free as usize / instances.max(1);
        // By default, each of them shares out all connections, however many there are.
        if balancers.len() > 1 && share >= 3 {
            let write = share * 2 / 3;
            report.push(finding.help(format!(
                "write `.write_connections({write}).read_connections({})` on each of these proxies",
                share - write
            )));
            continue;
        }
        let reserved = u64::from(max_connections - free);
        report.push(finding.help(format!(
            "{}, or lower `.write_connections` and `.read_connections`",
            more_connections(&server, wanted + reserved)
        )));
    }
}
