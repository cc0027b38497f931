//! Users and groups, as an author describes them.
//!
//! In: a name, privileges and limits. Out: a checked [`SqlUser`]. This module knows no server.

use std::fmt;
use std::str::FromStr;

use crate::component::backticked;
use crate::literal::{Input, Literal, LiteralError, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, Setting, accept, accept_corrected};
use crate::plan::checked;
use crate::product::postgres::common::database::with_details;
use crate::product::postgres::common::name::SchemaName;
use crate::product::postgres::common::{SqlDatabase, SqlName};
use crate::report::Origin;

literal! {
    /// A day: `2027-12-31`. Bad: `2027-02-30`, `31.12.2027`.
    pub struct Day(check_day);
}

fn check_day(text: &str) -> Result<(), LiteralError> {
    let parts: Vec<&str> = text.split('-').collect();
    let number = |part: &str, length: usize| {
        let digits = part.len() == length && part.bytes().all(|byte| byte.is_ascii_digit());
        digits.then(|| part.parse::<u32>().ok()).flatten()
    };
    let day = match parts[..] {
        [year, month, day] => number(year, 4).zip(number(month, 2)).zip(number(day, 2)),
        _ => None,
    };
    let Some(((year, month), day)) = day else {
        return Err(LiteralError::not_a(
            "a day",
            text,
            "write year, month and day, such as `2027-12-31`",
        ));
    };
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let last = match month {
        1 | 3 | 5 | 7 | 8 | 10 | 12 => 31,
        4 | 6 | 9 | 11 => 30,
        2 if is_leap => 29,
        2 => 28,
        _ => 0,
    };
    if year > 0 && (1..=last).contains(&day) {
        return Ok(());
    }
    let why = match last {
        0 => "a year has 12 months".to_owned(),
        _ => format!("this month has {last} days"),
    };
    Err(LiteralError::not_a("a day", text, why))
}

/// The predefined roles that every supported version has, without those that reach the server's files, and so its superuser.
const PREDEFINED_ROLES: [&str; 7] = [
    "pg_monitor",
    "pg_read_all_data",
    "pg_read_all_settings",
    "pg_read_all_stats",
    "pg_signal_backend",
    "pg_stat_scan_tables",
    "pg_write_all_data",
];

/// What a user may do in one schema of a database.
#[derive(Clone, Debug)]
pub(in crate::product) struct SchemaPrivileges {
    pub(in crate::product) database: Setting<SqlName>,
    pub(in crate::product) schema: SchemaName,
    /// Whether it may change rows, too.
    pub(in crate::product) writes: bool,
}

/// A database user or group, in addition to the application role.
///
/// ```
/// use lurus_spec::prelude::*;
///
/// let user = SqlUser::new("reporting").writes("reports").reads("orders").connections(20);
/// assert_eq!(user.to_string(), "reporting (writes reports, reads orders, 20 connections)");
/// ```
#[derive(Clone, Debug)]
pub struct SqlUser {
    pub(in crate::product) name: SqlName,
    /// Whether nobody logs in with this name.
    pub(in crate::product) is_group: bool,
    pub(in crate::product) reads: Vec<Setting<SqlName>>,
    pub(in crate::product) writes: Vec<Setting<SqlName>>,
    pub(in crate::product) schemas: Vec<SchemaPrivileges>,
    pub(in crate::product) member_of: Vec<Setting<SqlName>>,
    /// Those of [`PREDEFINED_ROLES`] that it is a member of.
    pub(in crate::product) predefined: Vec<&'static str>,
    pub(in crate::product) connections: Option<u32>,
    pub(in crate::product) until: Option<Day>,
    /// Whether it may copy all data, and follow all changes.
    pub(in crate::product) replicates: bool,
    /// Whether it makes databases that nobody describes.
    pub(in crate::product) creates_databases: bool,
    pub(in crate::product) refused: Vec<Refused>,
}

impl SqlUser {
    /// A user that logs in, without any rights.
    pub(in crate::product) fn login_only(name: SqlName) -> Self {
        Self {
            name,
            is_group: false,
            reads: Vec::new(),
            writes: Vec::new(),
            schemas: Vec::new(),
            member_of: Vec::new(),
            predefined: Vec::new(),
            connections: None,
            until: None,
            replicates: false,
            creates_databases: false,
            refused: Vec::new(),
        }
    }

    fn named(name: Input<SqlName>, origin: Origin) -> Self {
        let mut refused = Vec::new();
        let name = accept_corrected(&mut refused, "new", name, origin);
        Self {
            refused,
            ..Self::login_only(name.unwrap_or_else(|| checked("unnamed")))
        }
    }

    fn in_schema(
        mut self,
        writes: bool,
        database: Input<SqlName>,
        schema: Input<SchemaName>,
        origin: Origin,
    ) -> Self {
        let option = if writes {
            "writes_schema"
        } else {
            "reads_schema"
        };
        let database = accept(&mut self.refused, option, database, origin.clone());
        let schema = accept(&mut self.refused, option, schema, origin.clone());
        let right = database
            .zip(schema)
            .map(|(database, schema)| SchemaPrivileges {
                database: Setting::new(database, origin),
                schema,
                writes,
            });
        self.schemas.extend(right);
        self
    }

    /// The databases in which it has any right of its own, as often as they are named.
    pub(in crate::product) fn databases(&self) -> impl Iterator<Item = &Setting<SqlName>> {
        let schemas = self.schemas.iter().map(|right| &right.database);
        self.reads.iter().chain(&self.writes).chain(schemas)
    }
}

#[lurus_macros::manual]
impl SqlUser {
    /// A user that logs in with a password of its own.
    #[track_caller]
    pub fn new(name: impl Into<Input<SqlName>>) -> Self {
        Self::named(name.into(), Origin::caller())
    }

    /// A group role: it cannot log in, and its members inherit its privileges.
    #[track_caller]
    pub fn group(name: impl Into<Input<SqlName>>) -> Self {
        Self {
            is_group: true,
            ..Self::named(name.into(), Origin::caller())
        }
    }

    /// May read every table in this database, including future ones. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn reads(mut self, database: impl Into<Input<SqlName>>) -> Self {
        let origin = Origin::caller();
        let database = accept(&mut self.refused, "reads", database.into(), origin.clone());
        self.reads
            .extend(database.map(|name| Setting::new(name, origin)));
        self
    }

    /// May read and change the rows of every table in this database, including future ones. Only the owner of
    /// a database can create tables. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn writes(mut self, database: impl Into<Input<SqlName>>) -> Self {
        let origin = Origin::caller();
        let database = accept(&mut self.refused, "writes", database.into(), origin.clone());
        self.writes
            .extend(database.map(|name| Setting::new(name, origin)));
        self
    }

    /// May read every table in this schema, including future ones, and nothing else in the database. The schema itself
    /// may be created later, too. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn reads_schema(
        self,
        database: impl Into<Input<SqlName>>,
        schema: impl Into<Input<SchemaName>>,
    ) -> Self {
        self.in_schema(false, database.into(), schema.into(), Origin::caller())
    }

    /// May read and change the rows of every table in this schema, including future ones, and nothing else
    /// in the database. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn writes_schema(
        self,
        database: impl Into<Input<SqlName>>,
        schema: impl Into<Input<SchemaName>>,
    ) -> Self {
        self.in_schema(true, database.into(), schema.into(), Origin::caller())
    }

    /// Inherits the privileges of this group, or of a predefined role such as `pg_monitor`. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn member_of(mut self, group: impl Into<Input<SqlName>>) -> Self {
        let origin = Origin::caller();
        let mut group = group.into();
        // No described role may begin with `pg_`, so these arrive as refused names.
        if let Input::Refused(refusal) = &mut group
            && refusal.text.starts_with("pg_")
        {
            if let Some(role) = PREDEFINED_ROLES
                .into_iter()
                .find(|role| *role == refusal.text)
            {
                self.predefined.push(role);
                return self;
            }
            refusal.why = format!(
                "of the predefined roles, Lurus grants {}",
                backticked(PREDEFINED_ROLES)
            );
        }
        let group = accept(&mut self.refused, "member_of", group, origin.clone());
        self.member_of
            .extend(group.map(|name| Setting::new(name, origin)));
        self
    }

    /// Has the `REPLICATION` attribute, for base backups and WAL streaming: for Barman, Debezium, or a logical subscriber. With this
    /// privilege it can read every database. Barman logs in to the database `postgres`; Debezium and subscribers also need `.reads(…)` for
    /// theirs. Patroni preserves replication slots that you describe: `.physical_slot("barman")`, `.logical_slot("debezium", "orders")`.
    #[must_use]
    pub fn replicates(mut self) -> Self {
        self.replicates = true;
        self
    }

    /// May create databases that the description does not list, such as one for each customer. They belong to this user, and
    /// PgBouncer lets clients ask for them.
    #[must_use]
    pub fn creates_databases(mut self) -> Self {
        self.creates_databases = true;
        self
    }

    /// Its connection limit on each member; unlimited unless set.
    #[must_use]
    pub fn connections(mut self, connections: u32) -> Self {
        self.connections = Some(connections);
        self
    }

    /// The last day, in UTC, on which its password is valid; it never expires unless set.
    #[must_use]
    #[track_caller]
    pub fn until(mut self, day: impl Into<Input<Day>>) -> Self {
        let day = accept(&mut self.refused, "until", day.into(), Origin::caller());
        self.until = day.or(self.until);
        self
    }
}

impl FromStr for SqlUser {
    type Err = LiteralError;

    fn from_str(name: &str) -> Result<Self, LiteralError> {
        name.parse().map(Self::login_only)
    }
}

// So a setter takes a plain name, too.
impl Literal for SqlUser {}

impl fmt::Display for SqlUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each = |word: &'static str, names: &[Setting<SqlName>]| {
            let names = names.iter().map(|set| format!("{word} {}", set.value));
            names.collect::<Vec<_>>()
        };
        let schemas = self.schemas.iter().map(|right| {
            let does = if right.writes { "writes" } else { "reads" };
            format!("{does} schema {} of {}", right.schema, right.database.value)
        });
        let group = self.is_group.then(|| "group".to_owned());
        let rights = [
            (self.replicates, "replicates"),
            (self.creates_databases, "creates databases"),
        ];
        let rights = rights.into_iter().filter(|(has, _)| *has);
        let rights = rights.map(|(_, right)| right.to_owned());
        let connections = self.connections.map(|max| format!("{max} connections"));
        let until = self.until.as_ref().map(|day| format!("until {day}"));
        let details = group
            .into_iter()
            .chain(each("writes", &self.writes))
            .chain(each("reads", &self.reads))
            .chain(schemas)
            .chain(each("member of", &self.member_of))
            .chain(
                self.predefined
                    .iter()
                    .map(|role| format!("member of {role}")),
            )
            .chain(rights)
            .chain(connections)
            .chain(until);
        with_details(f, &self.name, details)
    }
}

impl Nested for SqlUser {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            is_group,
            reads,
            writes,
            schemas,
            member_of,
            predefined,
            connections,
            until,
            replicates,
            creates_databases,
            refused: _,
        } = self;
        leaves.name(name);
        leaves.flag("group", *is_group);
        leaves.settings("reads", reads);
        leaves.settings("writes", writes);
        for SchemaPrivileges {
            database,
            schema,
            writes,
        } in schemas
        {
            let key = format!("{}.{schema}", database.value);
            let right = if *writes { "writes" } else { "reads" };
            leaves.entry("schema", &key, &right, &database.origin);
        }
        leaves.settings("member_of", member_of);
        for role in predefined {
            leaves.item("member_of", role);
        }
        leaves.optional("connections", connections);
        leaves.optional("until", until);
        leaves.flag("replicates", *replicates);
        leaves.flag("creates_databases", *creates_databases);
    }
}

/// The texts that setters of databases and users rejected.
pub(in crate::product) fn rejected_inputs<'a>(
    databases: &'a [Setting<SqlDatabase>],
    users: &'a [Setting<SqlUser>],
) -> impl Iterator<Item = &'a Refused> {
    let of_databases = databases.iter().flat_map(|set| &set.value.refused);
    of_databases.chain(users.iter().flat_map(|set| &set.value.refused))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_right_may_be_one_in_a_single_schema() {
        let anna = SqlUser::new("anna").reads("orders");
        let anna = anna.writes_schema("orders", "reports");
        let expected = "anna (reads orders, writes schema reports of orders)";
        assert_eq!(anna.to_string(), expected);
        // Every database has this one.
        assert!(anna.reads_schema("orders", "public").refused.is_empty());
        for bad in ["", "a,b", "a b", "pg_catalog", "pooler"] {
            let user = SqlUser::new("anna").reads_schema("orders", bad);
            assert!(user.refused.len() == 1 && user.schemas.is_empty(), "{bad}");
        }
        let user = SqlUser::new("anna").reads_schema("my orders", "reports");
        assert!(user.refused.len() == 1 && user.schemas.is_empty());
    }

    #[test]
    fn a_day_is_one_of_the_calendar() {
        for good in ["2027-12-31", "2028-02-29", "2000-02-29"] {
            assert!(good.parse::<Day>().is_ok(), "{good}");
        }
        for bad in [
            "",
            "2027-02-29",
            "1900-02-29",
            "2027-13-01",
            "2027-00-01",
            "2027-04-31",
            "0000-01-01",
            "2027-1-1",
            "31.12.2027",
            "2027-12-31 00:00",
            "+027-12-31",
        ] {
            assert!(bad.parse::<Day>().is_err(), "{bad}");
        }
    }
}
