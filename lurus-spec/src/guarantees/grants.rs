//! The texts for what a database role may do, and which of them includes another.

use std::fmt::Display;

use super::{Fact, Kind, Verb};

/// What a role holds in a whole database. `right` is `read`, `write` or `owner`.
pub(crate) fn database_grant(right: &str, database: impl Display, server: impl Display) -> String {
    format!("{right} access to database {database} of {server}")
}

/// What a role is allowed in one schema. `access` is `reading` or `writing`.
pub(crate) fn schema_grant(access: &str, schema: impl Display, database: impl Display) -> String {
    format!("{access} schema {schema} of {database}")
}

/// The access to a whole database that includes this access to one of its schemas.
pub(super) fn enclosing_grant(fact: &Fact) -> Option<Fact> {
    let (right, database) = match Vec::from_iter(fact.text().split(' '))[..] {
        ["reading", "schema", _, "of", database] => ("read", database),
        ["writing", "schema", _, "of", database] => ("write", database),
        _ => return None,
    };
    let (server, _) = fact.subject().split_once('/')?;
    let text = database_grant(right, database, server);
    Some(Fact::new(
        fact.subject(),
        Kind::Privilege,
        Verb::Holds,
        &text,
    ))
}
