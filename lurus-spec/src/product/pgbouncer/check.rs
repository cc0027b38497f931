//! Rules for PgBouncer.

use std::collections::BTreeMap;

use crate::component::{Check, Endpoint, EndpointRef, Rule, View, label_origins};
use crate::literal::{Duration, Name};
use crate::model::{ComponentRef as _, Described as _, HostRef, Setting};
use crate::product::haproxy::{ConnectionShares, HaProxy};
use crate::product::pgbouncer::pools::{Pools, Server};
use crate::product::pgbouncer::{PgBouncer, READ_SUFFIX};
use crate::product::postgres::{PRIMARY, PostgresRef, REPLICA, idle_limit};
use crate::report::{Origin, Report};

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[NO_BACKENDS, ONE_POOLER, POOL_BUDGET, TIMEOUTS, USER_LIMITS];

const NO_BACKENDS: Rule = Rule {
    code: "L0411",
    ensures: "Ensure PgBouncer has databases behind it, each with a unique name.",
    explain: r"PgBouncer pools connections to the databases of one PostgreSQL, so it needs a PostgreSQL with at
least one database. Pass it the reference that `add` returned:

    let pg = cluster.add(Patroni::new(…).database(…));
    cluster.add(PgBouncer::new(…).postgres(&pg));

Clients use the name `orders` to write and `orders_ro` to read. If another database is itself called `orders_ro`, that
name is ambiguous: give the database another name.",
    source: "the meaning of a pool",
    check: Check::Described(check_has_backends),
};

const ONE_POOLER: Rule = Rule {
    code: "L0412",
    ensures: "Ensure each PostgreSQL has only one PgBouncer component, which may run on any number of hosts.",
    explain: r"PgBouncer uses a dedicated role to look up clients' password hashes, and all of its pools together
must fit into the connections of the server. Two components for one server would set two passwords for that role, and each
would budget for all connections.

Describe one PgBouncer, and place it on every host that has applications.",
    source: "the meaning of a budget",
    check: Check::Described(check_one_pooler),
};

const POOL_BUDGET: Rule = Rule {
    code: "L0506",
    ensures: "Ensure the pools of all instances together open no more connections than the server allows.",
    explain: r"Each instance has two pools for each database: one for writes and one for reads. A pool opens as many
connections as its size, plus the reserve when clients wait, plus one to look up passwords. The sum over all
databases and instances must fit into the connections that PostgreSQL has for clients. It must also fit the limit of any proxy
in between: HAProxy accepts a client even if it cannot serve it, and the pool then gets errors instead of connections.
Each instance leaves `direct_connections` free for clients that bypass the pool.

If you do not set the sizes, all pools get equal shares of the connections of the server. Raise `max_connections` of the
database (each connection costs memory), or lower the pool sizes. A pool is faster when it has fewer connections than
clients ask for.

With a database for each customer, few of them are busy at a time. `.max_connections(30)` is a limit for all databases together, for each
user who logs in: PgBouncer closes an idle connection to one database to open another. It is the default where the server has too few
connections for a pool of each database.",
    source: "PgBouncer, config: default_pool_size, reserve_pool_size, max_db_connections",
    check: Check::Described(check_pools),
};

const TIMEOUTS: Rule = Rule {
    code: "L0605",
    ensures: "Ensure PgBouncer closes an idle connection before any proxy in between does.",
    explain: r"HAProxy closes a connection that was idle for `session_timeout`. PgBouncer notices this only when it
uses the connection, and the first query of the next client fails. `idle_timeout` of PgBouncer must therefore be shorter.
The same holds for `idle_session_timeout` of PostgreSQL, which gets a warning.

PgBouncer accepts whole seconds only. With a `wait_timeout` of 0, clients would wait forever, and each would hold a
connection of its application.",
    source: "PgBouncer, config: server_idle_timeout, query_wait_timeout; HAProxy, timeout server",
    check: Check::Described(check_timeouts),
};

const USER_LIMITS: Rule = Rule {
    code: "L1406",
    ensures: "Ensure a user with a connection limit has at least one connection for each PgBouncer instance.",
    explain: r"The server counts the connections of a user, whoever opens them, and refuses those beyond the limit. Each PgBouncer instance
therefore takes an equal share of the limit, and needs at least one. With fewer, clients of some instances would get errors whenever the
others are busy.

Raise `.connections(…)` of the user, or leave it out.",
    source: "PostgreSQL, CREATE ROLE: CONNECTION LIMIT; PgBouncer, config: max_user_connections",
    check: Check::Described(check_user_limits),
};

/// A PgBouncer, the PostgreSQL that its author named, and the endpoint for writes there.
type PooledDatabase<'v> = (&'v PgBouncer, &'v Setting<PostgresRef>, &'v Endpoint);

fn pooled_databases<'v>(view: &'v View<'_>) -> Vec<PooledDatabase<'v>> {
    view.all::<PgBouncer>()
        .filter_map(|(pgbouncer, _)| {
            let set = pgbouncer.postgres.as_ref()?;
            // Another rule reports references to components that are not in the cluster.
            let backend = view.declaration(set.value.name())?;
            let primary = backend.endpoint(&set.value.primary().endpoint)?;
            Some((pgbouncer, set, primary))
        })
        .collect()
}

fn check_has_backends(view: &View<'_>, report: &mut Report) {
    for (pgbouncer, _) in view.all::<PgBouncer>() {
        if pgbouncer.postgres.is_none() {
            let name = &pgbouncer.meta.name;
            report.push(
                NO_BACKENDS.error(format!("`{}` has no PostgreSQL to pool connections for", name.value))
                .primary(name.origin.clone(), "needs a PostgreSQL")
                .help("add `.postgres(&pg)`, where `pg` is the result of `cluster.add(Patroni::new(…))`"),
            );
        }
    }
    for (pgbouncer, set, endpoint) in pooled_databases(view) {
        let name = &pgbouncer.meta.name.value;
        if endpoint.resource_names.is_empty() && !view.has_refused(set.value.name(), "database") {
            report.push(
                NO_BACKENDS
                    .error(format!(
                        "`{name}` pools connections to `{}`, which has no database",
                        set.value
                    ))
                    .primary(set.origin.clone(), "this PostgreSQL has no database")
                    .help(format!("add `.database(\"…\")` to `{}`", set.value)),
            );
        }
        for database in &endpoint.resource_names {
            let Some(stem) = database.strip_suffix(READ_SUFFIX) else {
                continue;
            };
            if endpoint.resource_names.iter().any(|other| other == stem) {
                report.push(
                    NO_BACKENDS
                        .error(format!(
                            "database `{database}` has the name that `{name}` uses for reads of `{stem}`"
                        ))
                        .primary(
                            set.origin.clone(),
                            format!("`{database}` is also the name for reads of `{stem}`"),
                        )
                        .help(format!("give the database `{database}` another name")),
                );
            }
        }
    }
}

fn check_one_pooler(view: &View<'_>, report: &mut Report) {
    let mut poolers: BTreeMap<&Name, Vec<(&Origin, String)>> = BTreeMap::new();
    for (pgbouncer, _) in view.all::<PgBouncer>() {
        if let Some(set) = &pgbouncer.postgres {
            let what = format!("`{}` pools its connections", pgbouncer.meta.name.value);
            let poolers = poolers.entry(set.value.name()).or_default();
            poolers.push((&set.origin, what));
        }
    }
    poolers.retain(|_, poolers| poolers.len() > 1);
    for (backend, poolers) in poolers {
        let finding = ONE_POOLER.error(format!(
            "{} PgBouncer components pool connections to `{backend}`",
            poolers.len()
        ));
        let finding = label_origins(finding, poolers);
        report
            .push(finding.help("describe one PgBouncer, and place it on the hosts of all of them"));
    }
}

/// The HAProxy components in front of a PostgreSQL.
fn proxies<'v>(view: &'v View<'_>, postgres: &PostgresRef) -> Vec<&'v HaProxy> {
    let all = view.all::<HaProxy>().map(|(haproxy, _)| haproxy);
    all.filter(|haproxy| {
        let backend = haproxy.postgres.as_ref();
        backend.is_some_and(|set| &set.value == postgres)
    })
    .collect()
}

/// The connections that HAProxy allows one instance of PgBouncer.
fn allowed_connections(
    haproxy: &HaProxy,
    pgbouncer: &PgBouncer,
    connections: u32,
) -> ConnectionShares {
    let ConnectionShares { write, read } = haproxy.connection_shares(connections);
    let count = |hosts: &[HostRef]| u32::try_from(hosts.len()).unwrap_or(u32::MAX).max(1);
    let (pooler_hosts, others) = (pgbouncer.meta.hosts(), haproxy.meta.hosts());
    // An instance with an HAProxy on its own host uses only that HAProxy. Otherwise all instances share all of them.
    let each = |connections: u32| {
        if pooler_hosts.iter().all(|host| others.contains(host)) {
            connections
        } else {
            connections.saturating_mul(count(others)) / count(pooler_hosts)
        }
    };
    ConnectionShares {
        write: each(write),
        read: each(read),
    }
}

/// The connections that the instance on a host may open to this primary.
pub(in crate::product) fn max_write_connections(
    view: &View<'_>,
    primary: &EndpointRef,
    host: HostRef,
) -> u32 {
    let mut all = pooled_databases(view).into_iter();
    let colocated = all.find(|(pgbouncer, set, _)| {
        set.value.primary() == *primary && pgbouncer.meta.hosts().contains(&host)
    });
    colocated.map_or(0, |(pgbouncer, set, endpoint)| {
        let pools = pools_of(view, pgbouncer, &set.value, endpoint);
        pools.max_writes() - pools.direct
    })
}

/// An endpoint whose clients each keep a server connection.
pub(in crate::product) struct SessionPool<'v> {
    pub(in crate::product) endpoint: EndpointRef,
    pub(in crate::product) hosts: &'v [HostRef],
    /// How many clients of one database an instance serves at a time.
    pub(in crate::product) clients: u32,
    /// The option that sets its size.
    pub(in crate::product) option: &'static str,
    pub(in crate::product) origin: &'v Origin,
}

pub(in crate::product) fn session_pools<'v>(view: &'v View<'_>) -> Vec<SessionPool<'v>> {
    let mut all = Vec::new();
    for (pgbouncer, set, endpoint) in pooled_databases(view) {
        if pgbouncer.pools_transactions() || endpoint.connections.is_none() {
            continue;
        }
        let pools = pools_of(view, pgbouncer, &set.value, endpoint);
        let max = pools.shared.map_or(u32::MAX, |shared| shared.per_user);
        for (name, size, option) in [
            (PRIMARY, pools.write, "pool_size"),
            (REPLICA, pools.read, "read_pool_size"),
        ] {
            all.push(SessionPool {
                endpoint: EndpointRef::new(&pgbouncer.reference(), name),
                hosts: pgbouncer.meta.hosts(),
                clients: size.saturating_add(pools.reserve).min(max),
                option,
                origin: &pgbouncer.meta.name.origin,
            });
        }
    }
    all
}

fn pools_of(
    view: &View<'_>,
    pgbouncer: &PgBouncer,
    postgres: &PostgresRef,
    server: &Endpoint,
) -> Pools {
    let proxies = proxies(view, postgres)
        .first()
        .map_or(0, |haproxy| haproxy.meta.hosts().len());
    let shares = pgbouncer.meta.hosts().len().max(proxies);
    let connections = server.connections.unwrap_or_default();
    pgbouncer.pools(Server::new(server, connections, shares))
}

/// Reports sizes of 0: PgBouncer would take them for no limit, or let nobody in.
fn check_zero_sizes(pgbouncer: &PgBouncer, report: &mut Report) {
    let name = &pgbouncer.meta.name.value;
    for (option, set) in [
        ("max_clients", &pgbouncer.max_clients),
        ("max_connections", &pgbouncer.max_connections),
        ("pool_size", &pgbouncer.pool_size),
        ("read_pool_size", &pgbouncer.read_pool_size),
    ] {
        let Some(set) = set.as_ref().filter(|set| set.value == 0) else {
            continue;
        };
        let title = format!("`{option}` of `{name}` cannot be 0");
        let finding = POOL_BUDGET
            .error(title)
            .primary(set.origin.clone(), "must be at least 1");
        report.push(finding.help(format!("write at least `.{option}(1)`, or remove it")));
    }
}

fn check_pools(view: &View<'_>, report: &mut Report) {
    for (pgbouncer, _) in view.all::<PgBouncer>() {
        check_zero_sizes(pgbouncer, report);
    }
    for (pgbouncer, set, endpoint) in pooled_databases(view) {
        let (Some(connections), false) = (endpoint.connections, endpoint.resource_names.is_empty())
        else {
            continue;
        };
        let instances = pgbouncer.meta.hosts().len();
        let haproxy = proxies(view, &set.value).first().copied();
        let proxy_shares =
            haproxy.map(|haproxy| allowed_connections(haproxy, pgbouncer, connections));
        let proxies = haproxy.map_or(0, |haproxy| haproxy.meta.hosts().len());
        let server = Server::new(endpoint, connections, instances.max(proxies));
        let found = pgbouncer.pools(server);
        if let Some(title) = overflow_title(pgbouncer, &found, server, proxy_shares) {
            let declared = [
                &pgbouncer.max_connections,
                &pgbouncer.pool_size,
                &pgbouncer.read_pool_size,
                &pgbouncer.reserve,
                &pgbouncer.direct_connections,
            ];
            let declared: Vec<_> = declared.into_iter().flatten().collect();
            let mut finding = POOL_BUDGET.error(title);
            let opens = format!(
                "each instance (of {instances}) opens up to {} connections for writes and {} for reads",
                found.max_writes(),
                found.max_reads()
            );
            finding = match declared.as_slice() {
                [] => finding.primary(pgbouncer.meta.name.origin.clone(), opens),
                [first, rest @ ..] => rest.iter().fold(
                    finding.primary(first.origin.clone(), opens),
                    |finding, set| finding.primary(set.origin.clone(), "this adds to it"),
                ),
            };
            if let Some((haproxy, proxy_shares)) = haproxy.zip(proxy_shares) {
                finding = finding.secondary(
                    haproxy.shares_origin(),
                    format!(
                        "allows each instance {} connections for writes and {} for reads",
                        proxy_shares.write, proxy_shares.read
                    ),
                );
            }
            let finding = finding.secondary(
                set.origin.clone(),
                format!("has {connections} connections for clients"),
            );
            report.push(finding.help(sizing_help(pgbouncer, &found, server, proxy_shares)));
        }
    }
}

/// Why the pools do not fit, as the title of the finding.
fn overflow_title(
    pgbouncer: &PgBouncer,
    pools: &Pools,
    server: Server,
    proxy_shares: Option<ConnectionShares>,
) -> Option<String> {
    let name = &pgbouncer.meta.name.value;
    let instances = pgbouncer.meta.hosts().len() as u64;
    let wanted = u64::from(pools.max_total()).saturating_mul(instances);
    if wanted > u64::from(server.connections) {
        return Some(format!(
            "`{name}` may open {wanted} connections, but the server has only {}",
            server.connections
        ));
    }
    let proxy_shares = proxy_shares?;
    let (what, wanted, allowed) = if pools.max_writes() > proxy_shares.write {
        ("writes", pools.max_writes(), proxy_shares.write)
    } else if pools.max_reads() > proxy_shares.read {
        ("reads", pools.max_reads(), proxy_shares.read)
    } else {
        return None;
    };
    Some(format!(
        "`{name}` may open {wanted} connections for {what} per instance, but HAProxy allows {allowed}"
    ))
}

/// The help text, with the largest sizes that fit.
fn sizing_help(
    pgbouncer: &PgBouncer,
    pools: &Pools,
    server: Server,
    proxy_shares: Option<ConnectionShares>,
) -> String {
    let instances = u32::try_from(pgbouncer.meta.hosts().len())
        .unwrap_or(u32::MAX)
        .max(1);
    let share = server.connections / instances;
    let (write, read) = (share * 2 / 3, share - share * 2 / 3);
    let (write, read) = match proxy_shares {
        Some(proxy_shares) => (proxy_shares.write.min(write), proxy_shares.read.min(read)),
        None => (write, read),
    };
    let write = write.saturating_sub(pools.direct);
    let fitting = |connections: u32| {
        (connections / pools.databases.max(1))
            .checked_sub(pools.reserve + 1)
            .filter(|size| *size > 0)
    };
    let sizes = fitting(write).zip(fitting(read));
    let together = server.per_user_limit(write, read);
    match sizes.filter(|_| pools.shared.is_none()) {
        Some((write, read)) => format!(
            "write at most `.pool_size({write})` and `.read_pool_size({read})`, or raise `.max_connections(…)` of the database"
        ),
        None if together > 0 => format!(
            "write at most `.max_connections({together})` on `{}`, which all databases share, or raise that of the database",
            pgbouncer.meta.name.value
        ),
        None => {
            "raise `.max_connections(…)` of the database: it is too low for this many users and instances".to_owned()
        }
    }
}

fn check_user_limits(view: &View<'_>, report: &mut Report) {
    for (pgbouncer, set, endpoint) in pooled_databases(view) {
        let instances = pgbouncer.meta.hosts().len();
        let min = u32::try_from(instances).unwrap_or(u32::MAX);
        let too_low = endpoint
            .user_connection_limits
            .iter()
            .filter(|(_, max)| **max < min);
        for (user, connections) in too_low {
            let name = &pgbouncer.meta.name.value;
            report.push(
                USER_LIMITS
                    .error(format!(
                        "user `{user}` has fewer connections than `{name}` has instances"
                    ))
                    .primary(
                        set.origin.clone(),
                        format!("{instances} instances, and {connections} for `{user}`"),
                    )
                    .help(format!(
                        "write `.connections({min})` or more on the user `{user}` of `{}`",
                        set.value
                    )),
            );
        }
    }
}

fn check_timeouts(view: &View<'_>, report: &mut Report) {
    for (pgbouncer, _) in view.all::<PgBouncer>() {
        let name = &pgbouncer.meta.name.value;
        let options = [
            ("idle_timeout", pgbouncer.idle_timeout.as_ref()),
            ("wait_timeout", pgbouncer.wait_timeout.as_ref()),
        ];
        for (option, set) in options {
            let Some(set) = set else { continue };
            let time = set.value;
            if time >= Duration::secs(1) && time.as_millis().is_multiple_of(1000) {
                continue;
            }
            report.push(
                TIMEOUTS
                    .error(format!("{option} of `{name}` cannot be {time}"))
                    .primary(set.origin.clone(), "must be whole seconds, at least 1")
                    .help(format!(
                        "write `.{option}(\"{}s\")`",
                        time.as_millis().div_ceil(1000).max(1)
                    )),
            );
        }
        let Some(postgres) = &pgbouncer.postgres else {
            continue;
        };
        let idle = pgbouncer.idle_timeout_or_default();
        let server = postgres.value.name();
        if let Some(limit) = idle_limit(view, server).filter(|limit| limit.value <= idle.value) {
            report.push(
                TIMEOUTS
                    .warning(format!("`{server}` closes idle connections before `{name}` does"))
                    .primary(idle.origin, format!("keeps idle connections for {}", idle.value))
                    .primary(limit.origin, format!("closes them after {}", limit.value))
                    .help(format!(
                        "write `.idle_timeout(\"{}s\")` on `{name}`, or a longer `idle_session_timeout`",
                        (limit.value.as_secs() / 3).max(1)
                    )),
            );
        }
        for haproxy in proxies(view, &postgres.value) {
            let (idle, idle_origin) = pgbouncer.idle_timeout_or_default().into_parts();
            let (proxy_timeout, closed) = haproxy.effective_session_timeout().into_parts();
            if idle < proxy_timeout {
                continue;
            }
            report.push(
                TIMEOUTS.error(format!("HAProxy closes idle connections before `{name}` does"))
                .primary(idle_origin, format!("keeps idle connections for {idle}"))
                .primary(closed, format!("closes idle connections after {proxy_timeout}"))
                .help(format!(
                    "write `.idle_timeout(\"{}s\")` on `{name}`, or a longer `session_timeout` on the HAProxy in between",
                    (proxy_timeout.as_secs() / 3).max(1)
                )),
            );
        }
    }
}
