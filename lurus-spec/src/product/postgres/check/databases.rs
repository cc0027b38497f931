//! Checks that a server can do what the locale and the source of a database ask for.

use crate::component::{Check, Rule, View};
use crate::product::postgres::citus::Citus;
use crate::product::postgres::patroni::Patroni;
use crate::report::{Origin, Report};

pub(super) const POSSIBLE: Rule = Rule {
    code: "L1418",
    ensures: "Ensure the locale and the source of a PostgreSQL database can take effect.",
    explain: r#"A database moves in with a program that only the members of `Patroni` have:

    Patroni::new("pg").database(
        SqlDatabase::new("shop")
            .locale("en_US.UTF-8")
            .source("postgresql://mover@old.example.com/shop"),
    )

`.source_ca(…)` verifies the certificate of that source, so it needs one that uses TLS.

Every locale except `C` needs the encoding `UTF8`. The database of `Citus` is created by Patroni, always with `C.UTF-8`."#,
    source: "PostgreSQL 16, CREATE DATABASE; Patroni 4.1, Citus support",
    check: Check::Described(possible),
};

fn possible(view: &View<'_>, report: &mut Report) {
    let mut refuse = |origin: &Origin, title: String, help: &str| {
        let finding = POSSIBLE.error(title).primary(origin.clone(), "set here");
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
            let is_encrypted = source.is_some_and(|set| set.value.parts().is_encrypted);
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
