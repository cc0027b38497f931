//! Checks that a server can do what the locale and the source of a database ask for.

use crate::component::{Check, Rule, View, name_of};
use crate::literal::Name;
use crate::model::Setting;
use crate::product::postgres::citus::Citus;
use crate::product::postgres::common::SourceUrl;
use crate::product::postgres::patroni::Patroni;
use crate::report::{Diagnostic, Origin, Report};

pub(super) const VALID_DATABASE_OPTIONS: Rule = Rule {
    code: "L1418",
    ensures: "Ensure the locale and the source of a PostgreSQL database can take effect.",
    explain: r#"A database moves in with a program that only the members of `Patroni` have:

    Patroni::new("pg").database(
        SqlDatabase::new("shop")
            .locale("en_US.UTF-8")
            .source("postgresql://mover@old.example.com/shop"),
    )

Every member has to reach the source, so it cannot be `localhost`, or have the address and port of a member.
`.source_ca(…)` verifies the certificate of that source, so it needs one that uses TLS.

Every locale except `C` needs the encoding `UTF8`. The database of `Citus` is created by Patroni, always with `C.UTF-8`."#,
    source: "PostgreSQL 16, CREATE DATABASE; Patroni 4.1, Citus support",
    check: Check::Described(check_database_options),
};

fn check_database_options(view: &View<'_>, report: &mut Report) {
    for (patroni, _) in view.all::<Patroni>() {
        let sources = patroni.databases.iter().flat_map(|set| &set.value.source);
        report.extend(sources.filter_map(|source| self_reference(view, name_of(patroni), source)));
    }
    let mut refuse = |origin: &Origin, title: String, help: &str| {
        let finding = VALID_DATABASE_OPTIONS
            .error(title)
            .primary(origin.clone(), "set here");
        report.push(finding.help(help));
    };
    for server in super::servers(view) {
        let component = &server.contents.meta.name.value;
        let is_patroni = view
            .all::<Patroni>()
            .any(|(own, _)| own.meta.name.value == *component);
        let is_citus = view
            .all::<Citus>()
            .any(|(own, _)| own.meta.name.value == *component);
        for database in server.contents.databases.iter().map(|set| &set.value) {
            let (name, source) = (&database.name, database.source.as_ref());
            if let Some(source) = source.filter(|_| !is_patroni) {
                let title = format!("database `{name}` cannot move into `{component}`");
                let help = "describe the server with `Patroni`; or remove this, and pipe a dump into `cargo xtask psql`";
                refuse(&source.origin, title, help);
            }
            let is_encrypted = source.is_some_and(|set| set.value.parts().is_encrypted());
            if let Some(ca) = database.source_ca.as_ref().filter(|_| !is_encrypted) {
                let title = format!("database `{name}` has a CA, but no source that uses TLS");
                let help = "remove it, or write `.source(…)` without `?sslmode=disable`";
                refuse(&ca.origin, title, help);
            }
            let Some(locale) = &database.locale else {
                continue;
            };
            let is_utf8 = database.encoding.iter().all(|own| own.as_str() == "UTF8");
            if is_citus {
                let title = format!("the Citus database `{name}` cannot have a locale");
                refuse(
                    &locale.origin,
                    title,
                    "remove it, and use `COLLATE` on the columns",
                );
            } else if !is_utf8 && locale.value.as_str() != "C" {
                let title = format!("the locale of database `{name}` needs the encoding UTF8");
                refuse(
                    &locale.origin,
                    title,
                    "remove either `.locale(…)` or `.encoding(…)`",
                );
            }
        }
    }
}

/// A source at which the members would reach themselves, directly or through their load balancer.
fn self_reference(view: &View<'_>, server: &Name, set: &Setting<SourceUrl>) -> Option<Diagnostic> {
    let source = set.value.parts();
    let host = source.host.as_str();
    let is_loopback = host == "localhost" || host.starts_with("127.");
    let fronts = view
        .declarations()
        .flat_map(|declaration| &declaration.fronts);
    let fronts = fronts.filter(|front| front.endpoint.component == *server);
    let groups: Vec<&Name> = fronts.map(|front| &front.group).chain([server]).collect();
    let same = view.members().find(|(_, group, member)| {
        let network = member
            .network
            .and_then(|it| view.site.inventory.network(it));
        let machine = view.site.host(member.host).zip(network);
        let address = machine.and_then(|(machine, network)| machine.address_on(&network.name));
        let is_same_host = address.is_some_and(|it| it.ip.to_string() == host)
            || (is_loopback && group.members.len() > 1);
        groups.contains(&&group.name)
            && is_same_host
            && member.ports.iter().any(|it| it.port == Ok(source.port))
    });
    let finding = match same {
        Some((_, _, member)) => VALID_DATABASE_OPTIONS
            .error(format!("`{server}` would move a database in from itself"))
            .primary(
                set.origin.clone(),
                format!("this is the host and the port of `{}`", member.name),
            ),
        // A tunnel on each host would work.
        None if is_loopback => VALID_DATABASE_OPTIONS
            .warning(format!("`{server}` may not reach a source at `{host}`"))
            .primary(
                set.origin.clone(),
                "for each member, this is its own host or container",
            ),
        None => return None,
    };
    Some(finding.help("write the address at which all hosts reach the old server; on a host of the cluster, that server needs another port"))
}
