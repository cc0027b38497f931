//! What becomes of databases and users that are no longer described: the servers keep them, without the described privileges.
//!
//! In: their texts, as the settings record them. Out: what to type on the primary.

use crate::component::{Leftover, NamedValue};
use crate::product::postgres::common::quote_identifier;

/// For servers with one primary.
pub(in crate::product) const LEFTOVERS: &[Leftover] = &[
    Leftover {
        option: "database",
        has_data: true,
        advice: database,
    },
    Leftover {
        option: "user",
        has_data: false,
        advice: user,
    },
];

fn database(removed: &str, _described: &[&str]) -> String {
    let name = NamedValue::parse(removed).name;
    format!(
        "{name} is kept with its data; if you no longer need it, drop it with `psql -d postgres -c 'DROP DATABASE {}'` on the primary",
        quote_identifier(name)
    )
}

fn user(removed: &str, _described: &[&str]) -> String {
    let NamedValue { name, details } = NamedValue::parse(removed);
    let loses = match details.contains(&"group") {
        true => "its described privileges",
        false => "its login and its described privileges",
    };
    // A role with other privileges cannot be dropped, and only the primary knows those.
    format!("{name} loses {loses}; `cargo xtask status` then shows how to drop it")
}
