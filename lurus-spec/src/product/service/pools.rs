//! Rules about connection pools: those of services along their way to the server, and what a pooler refuses.

use std::collections::BTreeMap;

use crate::component::{Check, Rule, View, backticked, name_of};
use crate::literal::Name;
use crate::model::HostRef;
use crate::product::service::{Service, session_pools, url};
use crate::product::{haproxy, pgbouncer};
use crate::report::Report;

pub(super) const POOLS: Rule = Rule {
    code: "L1217",
    ensures: "Ensure the pools of all services together open no more connections than an endpoint accepts.",
    explain: r"Each instance keeps a pool of connections. A pool of 50 looks small, but two instances on each of three hosts open 300
connections, and that is only one service of several. A server that has no connection left refuses the next one, at
peak load: PostgreSQL with `too many clients`, Redis with `max number of clients reached`.

`.pool(redis.addresses(), 50)` declares how many connections one instance opens. If clients connect to every member, the
number applies to each member. The sum over all instances of all services must not exceed what one member accepts. Endpoints
of one component are added up, because one member may have to serve all of them after a failure. Lower the pools, or raise
the connection limit of the server.

A proxy in between has limits of its own. Each HAProxy admits only its share of the database's connections, and closes further ones after 10 s,
so the pools of each host are compared with that too. In session mode, PgBouncer serves only as many clients of a database as its pool has connections.

Most libraries read a pool of 0 as no limit: declare how many connections there can be.",
    source: "PostgreSQL 16, max_connections; redis.conf, maxclients: each other member of a cluster uses two of them; 32 are reserved for exporters, replicas and operators",
    check: Check::Described(check_pools),
};

pub(super) const OPTIONS: Rule = Rule {
    code: "L1224",
    ensures: "Ensure no connection through PgBouncer has options, which it cannot pass on.",
    explain: r#"`PGOPTIONS` and the parameter `options` of a URL set server parameters for one session, such as `lock_timeout`. PgBouncer
cannot pass them on, even in session mode, so it refuses the connection.

Connect to the server for such work, with `pg.primary().dsn(…)`. Or set the value for the role: `ALTER ROLE app SET lock_timeout = '2s'`."#,
    source: "PgBouncer, ignore_startup_parameters; seen with 1.26: unsupported startup parameter in options",
    check: Check::Described(check_pool_options),
};

fn check_pools(view: &View<'_>, report: &mut Report) {
    check_proxy_limits(view, report);
    session_pools::check(&POOLS, view, report);
    let declared = view.by_name();
    // Each pool with its service, and the connections that all instances of it open together.
    let mut opened: BTreeMap<&Name, Vec<_>> = BTreeMap::new();
    for (service, declaration) in view.all::<Service>() {
        let members = declaration.groups.iter().map(|group| group.members.len());
        let instances = u64::try_from(members.sum::<usize>()).unwrap_or(u64::MAX);
        for pool in &service.pools {
            let connections = u64::from(pool.value.connections).saturating_mul(instances);
            let at = opened.entry(&pool.value.endpoint.component).or_default();
            at.push((name_of(service), pool, connections));
        }
    }
    for (component, pools) in opened {
        for (service, pool, _) in pools
            .iter()
            .filter(|(_, pool, _)| pool.value.connections == 0)
        {
            report.push(
                POOLS
                    .warning(format!(
                        "`{service}` has a pool of 0 connections to `{component}`"
                    ))
                    .primary(
                        pool.origin.clone(),
                        "most libraries read a pool of 0 as no limit",
                    )
                    .help("write how many connections one instance opens at most"),
            );
        }
        let takes = pools.iter().filter_map(|(_, pool, _)| {
            let endpoint = &pool.value.endpoint.endpoint;
            declared.get(component)?.endpoint(endpoint)?.connections
        });
        let connections = pools.iter().map(|(_, _, connections)| *connections);
        let sum = connections.fold(0, u64::saturating_add);
        let Some(takes) = takes.min().filter(|takes| sum > u64::from(*takes)) else {
            continue;
        };
        let mut finding = POOLS.error(format!(
            "connection pools open {sum} connections to `{component}`, which accepts {takes}"
        ));
        for (service, pool, opens) in &pools {
            let from = format!("{opens} connections from all instances of `{service}`");
            finding = finding.primary(pool.origin.clone(), from);
        }
        let services = backticked(pools.iter().map(|(service, ..)| service));
        report.push(finding.help(format!(
            "lower the pools of {services} to {takes} in all, or raise the connection limit of `{component}`"
        )));
    }
}

/// Compares the pools of each host with what the proxy there admits.
fn check_proxy_limits(view: &View<'_>, report: &mut Report) {
    for limit in haproxy::limits(view) {
        let mut hosts: BTreeMap<HostRef, (u64, Vec<_>)> = BTreeMap::new();
        for (service, declaration) in view.all::<Service>() {
            let pools = service.pools.iter();
            for pool in pools.filter(|pool| limit.endpoints.contains(&pool.value.endpoint)) {
                let groups = declaration.group(name_of(service)).into_iter();
                for member in groups.flat_map(|group| &group.members) {
                    let (sum, pools) = hosts.entry(member.host).or_default();
                    *sum += u64::from(pool.value.connections);
                    pools.push((name_of(service), pool));
                }
            }
        }
        let hosts = hosts
            .into_iter()
            .filter(|(host, _)| limit.hosts.contains(host));
        let hosts = hosts.map(|(host, (sum, pools))| {
            let endpoints = limit.endpoints.iter();
            let pooled: u64 = endpoints
                .map(|to| u64::from(pgbouncer::max_write_connections(view, to, host)))
                .sum();
            (sum + pooled, pooled, host, pools)
        });
        // The fullest host says what is needed on all.
        let fullest = hosts.rev().max_by_key(|(sum, ..)| *sum);
        let Some((sum, pooled, host, mut pools)) =
            fullest.filter(|(sum, ..)| *sum > limit.connections)
        else {
            continue;
        };
        let (proxy, admitted) = (limit.proxy, limit.connections);
        let title = format!(
            "pools on {host} open {sum} connections, but `{proxy}` admits {admitted} there"
        );
        let mut finding = POOLS.warning(title);
        pools.dedup_by_key(|(_, pool)| &pool.origin);
        for (service, pool) in pools {
            let each = format!(
                "{} from each instance of `{service}`",
                pool.value.connections
            );
            finding = finding.primary(pool.origin.clone(), each);
        }
        if pooled > 0 {
            finding = finding.note(format!("PgBouncer opens {pooled} of them"));
        }
        let finding =
            finding.secondary(limit.origin.clone(), "further clients wait, and are closed");
        // PgBouncer would take whatever the proxy admits more.
        let direct = sum - pooled;
        let advice = match pooled > 0 && direct < admitted {
            true => format!("write `.direct_connections({direct})` on the PgBouncer"),
            false if pooled > 0 => "connect through the PgBouncer".to_owned(),
            false => limit.raise_advice(sum),
        };
        report.push(finding.help(format!(
            "lower the pools to {} on each host, or {advice}",
            admitted.saturating_sub(pooled)
        )));
    }
}

fn check_pool_options(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    for (service, _) in view.all::<Service>() {
        let needs = service.needs();
        let sql = needs.iter().filter_map(|need| {
            let endpoint = declared
                .get(&need.endpoint.component)?
                .endpoint(&need.endpoint.endpoint)?;
            (endpoint.protocol == "postgresql").then_some((need, endpoint.backend.as_ref()))
        });
        let sql: Vec<_> = sql.collect();
        let mut pools = sql
            .iter()
            .filter_map(|(need, server)| Some((need, (*server)?)));
        let Some((pool, server)) = pools.next() else {
            continue;
        };
        let mut places = Vec::new();
        // With a direct connection too, nobody knows which one gets the variable.
        if sql.iter().all(|(_, server)| server.is_some()) {
            let variables = service.variables.iter();
            let variables = variables.filter(|set| set.value.name.as_str() == "PGOPTIONS");
            places.extend(variables.map(|set| set.origin.clone()));
            let mut lines = service.command_lines();
            lines.retain(|(_, set)| set.value.iter().any(|word| word.contains("PGOPTIONS=")));
            places.extend(lines.into_iter().map(|(_, set)| set.origin));
        }
        let urls = url::service_urls(view, service).into_iter();
        let urls = urls.filter(|url| url.is_pooled() && url.parameter("options").is_some());
        places.extend(urls.map(|url| url.origin));
        let (name, server) = (
            name_of(service),
            server.component.as_str().replace('-', "_"),
        );
        for place in places {
            report.push(
                OPTIONS
                    .error(format!("`{}` cannot pass on the connection options of `{name}`", pool.endpoint.component))
                    .primary(place, "these never reach the server")
                    .secondary(pool.origin.clone(), "the address of the pool")
                    .help(format!("use `{server}.primary().dsn(…)` for this, or set them with `ALTER ROLE … SET`")),
            );
        }
    }
}
