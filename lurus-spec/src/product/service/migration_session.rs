//! Checks that a migration gets a writable session of the database's owner, for as long as it may run.
//!
//! Most findings are warnings, because the command may migrate a database that the description does not know.

use crate::component::{Component as _, EndpointRef, Need, Part, Rule, View, name_of};
use crate::product::clickhouse::ClickHouse;
use crate::product::haproxy::HaProxy;
use crate::product::postgres::{PRIMARY, REPLICA, missing_owner};
use crate::product::service::Service;
use crate::report::{Diagnostic, Origin};

/// A connection of a service to PostgreSQL.
struct Connection {
    /// The server or a pool, as the service names it.
    target: EndpointRef,
    server: EndpointRef,
    pools_transactions: bool,
    origin: Origin,
}

pub(super) fn findings(rule: &Rule, view: &View<'_>, service: &Service) -> Vec<Diagnostic> {
    let Some(migrate) = &service.migrate else {
        return Vec::new();
    };
    let name = name_of(service);
    let warning = |what: String, needs: &str| {
        rule.warning(format!("the migration of `{name}` {what}"))
            .primary(migrate.origin.clone(), needs)
    };
    let use_primary = |server| {
        format!("add a variable with `.primary().dsn(…)` of `{server}`, and let the command use it")
    };
    let (replicas, writable): (Vec<_>, Vec<_>) = connections(view, service)
        .into_iter()
        .partition(|it| it.server.endpoint == REPLICA);

    let mut found = Vec::new();
    if let ([replica, ..], []) = (&replicas[..], &writable[..]) {
        let server = &replica.server.component;
        found.push(
            warning(
                format!("reaches only a replica of `{server}`"),
                "it has to write",
            )
            .secondary(replica.origin.clone(), "this address is read-only")
            .help(use_primary(server)),
        );
    }
    let has_session = |server| {
        writable
            .iter()
            .any(|it| &it.server == server && !it.pools_transactions)
    };
    if let Some(pool) = writable.iter().find(|it| !has_session(&it.server)) {
        let server = &pool.server.component;
        found.push(
            rule.error(format!(
                "the migration of `{name}` reaches `{server}` only through a transaction pool"
            ))
            .primary(
                migrate.origin.clone(),
                "its locks and settings need a session",
            )
            .secondary(pool.origin.clone(), "the address of the pool")
            .help(use_primary(server)),
        );
    }
    let missing: Option<Vec<_>> = writable
        .iter()
        .map(|it| Some((it, lacks_owner(view, service, it)?)))
        .collect();
    if let Some((connection, (database, owner))) = missing.iter().flatten().next() {
        found.push(
            warning(format!("cannot create tables in `{database}`"), "only the owner of a database can change its schema")
                .secondary(connection.origin.clone(), format!("this does not log in as `{owner}`"))
                .help(format!(
                    "let the command use a variable with the login of `{owner}`, or make its user the owner: `SqlDatabase::new(\"{database}\").owner(…)`"
                )),
        );
    }
    // Beside PostgreSQL, ClickHouse usually only takes the logs.
    if writable.is_empty()
        && let Some(need) = without_clickhouse_owner(view, service)
    {
        let server = &need.endpoint.component;
        let reference = server.as_str().replace('-', "_");
        found.push(
            warning(
                format!("cannot create tables in `{server}`"),
                "only the owner of a database can change its schema",
            )
            .secondary(need.origin.clone(), "this login owns no database")
            .help(format!(
                "add `.database(\"app\")` to `{server}`, and use `{reference}.owner(\"app\").dsn()`"
            )),
        );
    }
    let timeout = service.migrate_timeout_or_default().value;
    for (proxy, declaration) in view.all::<HaProxy>() {
        let mut fronts = declaration.fronts.iter();
        let is_between = fronts.any(|front| writable.iter().any(|it| it.server == front.endpoint));
        let (idle, origin) = proxy.effective_session_timeout().into_parts();
        if is_between && idle < timeout {
            let proxy = name_of(proxy);
            found.push(
                warning(
                    format!("may be cut off by `{proxy}`"),
                    &format!("it may run for {timeout}"),
                )
                .secondary(
                    origin,
                    format!("this ends a session whose statement runs for {idle}"),
                )
                .help(format!(
                    "write `.session_timeout(\"{timeout}\")` on `{proxy}`"
                )),
            );
        }
    }
    found
}

/// A connection to ClickHouse, if the service has no owner's password for any.
fn without_clickhouse_owner(view: &View<'_>, service: &Service) -> Option<Need> {
    let is_clickhouse = |to: &EndpointRef| {
        view.all::<ClickHouse>()
            .any(|(server, _)| *name_of(server) == to.component)
    };
    let mut parts = service.values().into_iter().flat_map(|value| value.parts());
    if parts
        .any(|part| matches!(part, Part::PasswordOf { endpoint, .. } if is_clickhouse(endpoint)))
    {
        return None;
    }
    service
        .needs()
        .into_iter()
        .find(|need| is_clickhouse(&need.endpoint))
}

fn connections(view: &View<'_>, service: &Service) -> Vec<Connection> {
    let connections = service.needs().into_iter().filter_map(|need| {
        let target = need.endpoint;
        let endpoint = view
            .declaration(&target.component)?
            .endpoint(&target.endpoint)?;
        let server = endpoint.backend.as_ref().unwrap_or(&target).clone();
        let has_role = server.endpoint == PRIMARY || server.endpoint == REPLICA;
        (endpoint.protocol == "postgresql" && has_role).then_some(Connection {
            target,
            server,
            pools_transactions: endpoint.pools_transactions,
            origin: need.origin,
        })
    });
    connections.collect()
}

/// A database and its owner, if no login of the service owns a database that it asks for through this connection.
fn lacks_owner(
    view: &View<'_>,
    service: &Service,
    connection: &Connection,
) -> Option<(String, String)> {
    let (mut users, mut databases) = (Vec::new(), Vec::new());
    let target = &connection.target;
    for part in service.values().into_iter().flat_map(|value| value.parts()) {
        if matches!(part, Part::Password(endpoint) if endpoint == target) {
            users.push(None);
        } else if let Part::PasswordOf { endpoint, user } = part
            && endpoint == target
        {
            users.push(Some(user.as_str()));
        } else if let Part::ResourceName { endpoint, name, .. } = part
            && endpoint == target
        {
            databases.push(name.as_str());
        }
    }
    missing_owner(view, &connection.server.component, &users, &databases)
}
