//! How durable commits are, what each role may do, and which locales cannot change.

use super::{Contents, Server, SqlName};
use crate::component::{Group, Survival};
use crate::guarantees::grants::{database_grant, schema_grant};
use crate::guarantees::{Kind, Writer};
use crate::localization::Words;
use crate::plan::Details;

/// What a group needs whose commits wait for a standby even when none is left.
pub(in crate::product) fn primary_and_standby(group: &Group) -> Survival {
    let name = &group.name;
    Survival {
        what: Words::new(
            format!("the primary of {name}, and a standby that confirms its commits"),
            format!("{name} 的主库，以及一个确认其提交的备库"),
        ),
        of: group.member_names().collect(),
        minimum: 2,
    }
}

/// `members` is the size of one group of a primary and its standbys.
pub(in crate::product) fn describe(
    server: &Server<'_>,
    members: usize,
    is_strict: bool,
    details: &mut Details,
) {
    let value = |name: &str| {
        let mut all = server.parameters.iter().map(|set| &set.value);
        let found = all.rfind(|parameter| parameter.name.as_str().eq_ignore_ascii_case(name));
        found.map_or_default(|it| it.value.to_string().to_lowercase())
    };
    // PostgreSQL takes any unambiguous prefix of a Boolean.
    let is_off =
        |name: &str| value(name).starts_with(['f', 'n', '0']) || value(name).starts_with("of");
    let mut durability = details.fact_writer(&server.contents.meta.name.value, Kind::Durability);
    for name in ["fsync", "full_page_writes", "synchronous_commit"] {
        if !is_off(name) {
            durability.ensures(name);
        }
    }
    if members > 1 {
        durability.ensures(&format!("standbys >= {}", members - 1));
        let waits = !is_off("synchronous_commit") && value("synchronous_commit") != "local";
        if server.synchronous && waits {
            durability.ensures("synchronous replication");
            if is_strict {
                durability.ensures("that writes stop without a synchronous standby");
            }
        }
    }
    grants(&server.contents, details);
    locales(&server.contents, details);
}

fn locales(contents: &Contents<'_>, details: &mut Details) {
    for database in contents.databases.iter().map(|set| &set.value) {
        let locale = database.locale.as_ref().map(|set| set.value.to_string());
        let value = format!("{} {}", database.name, locale.unwrap_or_default());
        let server = contents.meta.name.value.clone();
        details.data_settings.push((server, "database", value));
    }
}

fn grants(contents: &Contents<'_>, details: &mut Details) {
    let server = &contents.meta.name.value;
    let grant = |role: &mut Writer<'_>, rights: &[&str], database: &SqlName| {
        for right in rights {
            role.holds(&database_grant(right, database, server));
        }
    };
    for database in contents.databases.iter().map(|set| &set.value) {
        let owner = format!("{server}/{}", contents.owner(database));
        let mut role = details.fact_writer(owner, Kind::Privilege);
        grant(&mut role, &["read", "write", "owner"], &database.name);
    }
    for user in contents.users.iter().map(|set| &set.value) {
        let mut role = details.fact_writer(format!("{server}/{}", user.name), Kind::Privilege);
        match user.is_group {
            true => role.ensures("that it cannot log in"),
            false => role.notes("it can log in"),
        }
        for database in &user.reads {
            grant(&mut role, &["read"], &database.value);
        }
        for database in &user.writes {
            grant(&mut role, &["read", "write"], &database.value);
        }
        for right in &user.schemas {
            let (schema, database) = (&right.schema, &right.database.value);
            role.allows(&schema_grant("reading", schema, database));
            if right.writes {
                role.allows(&schema_grant("writing", schema, database));
            }
        }
        let groups = user.member_of.iter().map(|set| set.value.to_string());
        for group in groups.chain(user.predefined.iter().map(ToString::to_string)) {
            role.allows(&format!("the rights of {group}"));
        }
        if user.replicates {
            role.allows("replication");
        }
        if user.creates_databases {
            role.allows("creating databases");
        }
        if let Some(day) = &user.until {
            role.ensures(&format!("expiry date <= {}", day.as_str()));
        }
    }
}
