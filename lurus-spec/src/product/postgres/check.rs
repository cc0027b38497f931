//! Rules about databases and users, for every component with PostgreSQL, and the list of all rules of the family.

mod databases;
mod elected;
mod libraries;
pub(super) mod memory;
mod options;
mod parameters;
#[cfg(test)]
mod tests;
mod unused;

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Rule, Value, View, did_you_mean, label_origins, name_of};
use crate::literal::{Duration, Name};
use crate::model::{Refused, Setting};
use crate::product::postgres::citus::{self, Citus};
use crate::product::postgres::common::extensions::{
    CRON_EXTENSION, Source, extension_in_package, known_extensions, source, source_of_library,
    unmet_min_version,
};
use crate::product::postgres::common::image::CITUS;
use crate::product::postgres::common::parameters::find_any;
use crate::product::postgres::common::{Contents, Server, SqlName, settings};
use crate::product::postgres::managed::{self, ManagedPostgres};
use crate::product::postgres::patroni::{self, Patroni};
use crate::product::postgres::streaming::{self, Streaming};
use crate::report::{Origin, Report, nearest};

/// The rules of this family: those of what is in a database, those of members, and those of each scheme.
pub(in crate::product) const RULES: &[Rule] = &[
    UNIQUE_NAMES,
    USER_HAS_ACCESS,
    KNOWN_REFERENCES,
    EXTENSIONS_INSTALLED,
    CONNECTION_USERS,
    databases::VALID_DATABASE_OPTIONS,
    parameters::KNOWN_PARAMETERS,
    parameters::MANAGED_PARAMETERS,
    parameters::RISKY_VALUES,
    parameters::FATAL_VALUES,
    memory::MEMORY,
    unused::UNUSED_RESOURCES,
    elected::MEMBERS,
    elected::ONE_DCS,
    elected::TIMING,
    elected::DCS_TIMING,
    elected::VERSIONS,
    super::common::python_check::LOCKED,
    patroni::ACCESS,
    patroni::SLOTS,
    patroni::TAGGED,
    patroni::PREVIOUS_MAJOR,
    patroni::COMPATIBLE,
    citus::GROUPS,
    citus::ONE_DATABASE,
    streaming::PRIMARY_HOST,
    managed::NO_PLACEMENT,
];

const UNIQUE_NAMES: Rule = Rule {
    code: "L1401",
    ensures: "Ensure each PostgreSQL database and user is described once, and each database has one owner.",
    explain: r#"`.role("app")` names the one role that applications log in with. Every other login is a user, with privileges
and a password of its own:

    Patroni::new("pg")
        .role("app")
        .user(SqlUser::new("reporting").reads("orders"))

A second `.role(…)` would replace the first, and applications would suddenly log in under another name. If a user or
database is described twice, it is unclear which description applies.

To configure the application role, for example its connection limit, describe a user of the same name. It cannot be a
group, because a group cannot log in."#,
    source: "the meaning of a description",
    check: Check::Described(check_unique_names),
};

const USER_HAS_ACCESS: Rule = Rule {
    code: "L1402",
    ensures: "Ensure each PostgreSQL user has access to a database.",
    explain: r#"`pg_hba.conf` has a line for each user and the databases it may use. A user without a database cannot log in
at all, and a group without one gives its members nothing.

Write `.reads("orders")` for a user that reads, `.writes("orders")` for one that changes rows, and `.owner("…")` on a database whose
tables it creates. `.reads_schema("orders", "reports")` and `.writes_schema(…)` grant privileges in one schema only. Group members inherit the
group's privileges: `.member_of("analysts")`. A replication user, such as Barman's, needs `.replicates()`.

A user with `.connections(0)` cannot log in either. That is a warning, because it may be intended."#,
    source: "PostgreSQL, pg_hba.conf: a connection that no line allows is refused",
    check: Check::Described(check_user_access),
};

const KNOWN_REFERENCES: Rule = Rule {
    code: "L1403",
    ensures: "Ensure privileges, owners and groups name databases and users that are described.",
    explain: r"Privileges cannot be granted on a missing database, and a missing user cannot own a database. The members
would retry forever, and the user would never get the privileges that the description promises.

Two groups cannot be members of each other.",
    source: "PostgreSQL, GRANT and ALTER DATABASE: both names must exist",
    check: Check::Described(check_references),
};

const EXTENSIONS_INSTALLED: Rule = Rule {
    code: "L1404",
    ensures: "Ensure the PostgreSQL image has the extensions that are described.",
    explain: r#"The official image has the contrib extensions, such as `pgcrypto` and `pg_stat_statements`. Others need a package.
The generated Dockerfile installs a package only if the image tag names it, so that an image with a given tag always has the same
extensions:

    patroni = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1-pgvector"

Change the tag in spec/images.toml, build the image, and push it before you start members with it.

A package name alone installs the release that is newest at build time. Append a release to pin it: `-pgvector0.8.1`. Always pin
TimescaleDB, as in `-timescaledb2.19.3`: a member or a restore test with another release cannot open the database. For a running
cluster, pin the release that it has: `SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'`.

In the tag of the image `citus`, `-postgres17.12` updates PostgreSQL itself, within the major version of `citus-base`.

`pg_cron` can be installed in only one database per server, which stores its jobs. A superuser lets a role schedule jobs with
`GRANT USAGE ON SCHEMA cron TO …`, and can run jobs in other databases with `cron.schedule_in_database(…)`. The primary runs them, and after
a failover the new one does.

Not every extension has a package for every PostgreSQL version: TimescaleDB needs 16 or later. Its package has the edition under the
Apache License, without compression, continuous aggregates or policies.

Libraries need their package, too. A server that lacks one of `shared_preload_libraries` does not start. One that lacks a library of
`session_preload_libraries` runs, and refuses every connection. A parameter such as `pgaudit.log` does nothing unless its library is loaded,
and one of a managed service, such as `rds.force_ssl`, does nothing at all.

For any other extension, build an image of your own, and name it with `.image(…)`. This rule does not check components
with such an image."#,
    source: "PostgreSQL, CREATE EXTENSION: its files must be on each member",
    check: Check::Described(check_extensions),
};

const CONNECTION_USERS: Rule = Rule {
    code: "L1405",
    ensures: "Ensure connection strings name users that may use the database.",
    explain: r#"`pg.primary().user("reporting").dsn("orders")` is the connection string of a described user. If there is no such user, or if it
has no access to the database, the application starts, but its login is rejected.

Describe the user with `.user(SqlUser::new("reporting").reads("orders"))`."#,
    source: "PostgreSQL, pg_hba.conf: a connection that no line allows is refused",
    check: Check::Described(check_requested),
};

/// What authors described on each component with PostgreSQL.
fn servers<'v>(view: &'v View<'_>) -> Vec<Server<'v>> {
    let patroni = view.all::<Patroni>().map(|(patroni, _)| patroni.server());
    let citus = view.all::<Citus>().map(|(citus, _)| citus.server());
    let streaming = view.all::<Streaming>();
    let streaming = streaming.map(|(streaming, _)| streaming.server(&view.site));
    let managed = view.all::<ManagedPostgres>();
    let managed = managed.map(|(managed, _)| managed.server());
    patroni
        .chain(citus)
        .chain(streaming)
        .chain(managed)
        .collect()
}

/// After what time a PostgreSQL ends idle sessions, if its author set one.
pub(in crate::product) fn idle_limit(view: &View<'_>, name: &Name) -> Option<Setting<Duration>> {
    const PARAMETER: &str = "idle_session_timeout";
    let mut servers = servers(view).into_iter();
    let server = servers.find(|server| server.contents.meta.name.value == *name)?;
    let set = server
        .parameters
        .iter()
        .rfind(|set| set.value.has_name(PARAMETER))?;
    let time = find_any(PARAMETER)?.time(set.value.value.as_str())?;
    Some(Setting::new(time, set.origin.clone()))
}

/// One of these databases and its owner, if none of these users owns any of them. The user `None` is the application's role, and
/// no databases mean all. Returns `None` too if the description does not tell.
pub(in crate::product) fn missing_owner(
    view: &View<'_>,
    name: &Name,
    users: &[Option<&str>],
    databases: &[&str],
) -> Option<(String, String)> {
    let mut self_hosted = servers(view).into_iter().filter(|it| it.image.is_some());
    let contents = self_hosted
        .find(|it| it.contents.meta.name.value == *name)?
        .contents;
    let users = users
        .iter()
        .map(|user| user.unwrap_or(contents.role.as_str()));
    let users: Vec<SqlName> = users.filter_map(|user| user.parse().ok()).collect();
    let roles: BTreeSet<_> = users
        .iter()
        .flat_map(|user| contents.groups_of(user))
        .collect();
    let described = contents.databases.iter().map(|set| &set.value);
    let mut requested =
        described.filter(|it| databases.is_empty() || databases.contains(&it.name.as_str()));
    let first = requested.clone().next()?;
    let creates = users
        .iter()
        .filter_map(|user| contents.user(user))
        .any(|user| user.creates_databases);
    let may_own =
        users.is_empty() || creates || requested.any(|it| roles.contains(contents.owner(it)));
    (!may_own).then(|| (first.name.to_string(), contents.owner(first).to_string()))
}

/// Whether a constructor took the name that it was given. If not, the name is `unnamed` for now, and `L0102` reports it.
fn has_name(refused: &[Refused]) -> bool {
    refused.iter().all(|refused| refused.option != "new")
}

fn check_unique_names(view: &View<'_>, report: &mut Report) {
    for server in servers(view) {
        let Contents {
            meta,
            databases,
            users,
            ..
        } = &server.contents;
        let component = &meta.name.value;
        if let Some(last) = server.roles.last()
            && let Some(first) = server.roles.iter().find(|one| one.value != last.value)
        {
            report.push(
                UNIQUE_NAMES.error(format!(
                    "applications log in to `{component}` as `{}`, and not as `{}`",
                    last.value, first.value
                ))
                .primary(last.origin.clone(), "replaces the other role")
                .secondary(first.origin.clone(), "has no effect")
                .help(format!(
                    "write `.user(SqlUser::new(\"{}\").writes(\"…\"))` for another user, or remove this line",
                    first.value
                )),
            );
        }
        let role = &server.contents.role;
        let mut groups = users.iter().filter(|set| set.value.is_group);
        if let Some(group) = groups.find(|set| set.value.name == *role) {
            report.push(
                UNIQUE_NAMES
                    .error(format!(
                        "applications log in to `{component}` as `{role}`, which is a group"
                    ))
                    .primary(group.origin.clone(), "a group cannot log in")
                    .help(format!(
                        "write `SqlUser::new(\"{role}\")`, or give the group another name"
                    )),
            );
        }
        let all_databases = databases.iter().filter(|set| has_name(&set.value.refused));
        let all_databases = all_databases.map(|set| ("database", &set.value.name, &set.origin));
        let all_users = users.iter().filter(|set| has_name(&set.value.refused));
        let all_users = all_users.map(|set| ("user", &set.value.name, &set.origin));
        let mut places: BTreeMap<(&str, &SqlName), Vec<&Origin>> = BTreeMap::new();
        for (what, name, origin) in all_databases.chain(all_users) {
            places.entry((what, name)).or_default().push(origin);
        }
        places.retain(|_, places| places.len() > 1);
        for ((what, name), places) in places {
            let finding = UNIQUE_NAMES.error(format!(
                "{what} `{name}` of `{component}` is described twice"
            ));
            let places = places.into_iter().map(|origin| (origin, "here".to_owned()));
            report.push(label_origins(finding, places).help("merge the two descriptions"));
        }
        for database in databases.iter().map(|set| &set.value) {
            if let [_, _, ..] = database.owners[..] {
                let title = format!(
                    "database `{}` of `{component}` has two owners",
                    database.name
                );
                let owners = database.owners.iter();
                let owners = owners.map(|set| (&set.origin, set.value.to_string()));
                report.push(
                    label_origins(UNIQUE_NAMES.error(title), owners).help(
                        "make a group with `SqlUser::group(…)` the owner, with both as members",
                    ),
                );
            }
        }
    }
}

fn check_user_access(view: &View<'_>, report: &mut Report) {
    for server in servers(view) {
        let contents = &server.contents;
        let component = &contents.meta.name.value;
        let outside = server.image.is_none();
        let databases = contents.databases();
        for Setting { value, origin } in contents.users.iter().filter(|_| !outside) {
            // Its rights may be among the texts that `L0102` reports.
            if !value.refused.is_empty() {
                continue;
            }
            if value.connections == Some(0) && !value.is_group {
                report.push(
                    // It may be meant, to lock somebody out for a while.
                    USER_HAS_ACCESS
                        .warning(format!(
                            "user `{}` can never log in to `{component}`",
                            value.name
                        ))
                        .primary(origin.clone(), "is allowed 0 connections")
                        .help("write at least `.connections(1)`, or remove the user"),
                );
            }
            // Another rule reports databases and groups that do not exist: most are misspelt.
            let mut named_databases = value.databases();
            let is_misspelt = named_databases
                .any(|set| !databases.contains(&set.value.to_string()))
                || value
                    .member_of
                    .iter()
                    .any(|set| contents.user(&set.value).is_none());
            let has_use = value.replicates || value.creates_databases;
            if !is_misspelt && !has_use && contents.databases_used_by(&value.name).is_empty() {
                let what = if value.is_group { "group" } else { "user" };
                let name = &value.name;
                let database = databases.first().map_or("…", String::as_str);
                report.push(
                    USER_HAS_ACCESS
                        .error(format!(
                            "{what} `{name}` has no access to any database of `{component}`"
                        ))
                        .primary(origin.clone(), "has no privileges")
                        .help(format!(
                            "add `.reads(\"{database}\")` or `.writes(\"{database}\")` to it"
                        )),
                );
            }
        }
    }
}

fn check_references(view: &View<'_>, report: &mut Report) {
    for server in servers(view) {
        let contents = &server.contents;
        let component = &contents.meta.name.value;
        let databases = contents.databases();
        let users = contents.users.iter().map(|set| set.value.name.as_str());
        let users: Vec<&str> = users.chain([contents.role.as_str()]).collect();
        let mut missing = |set: &Setting<SqlName>, what: &str, known: &[&str]| {
            if known.contains(&set.value.as_str()) {
                return;
            }
            let otherwise = format!("describe it with `.{what}(…)`");
            report.push(
                KNOWN_REFERENCES
                    .error(format!("`{component}` has no {what} `{}`", set.value))
                    .primary(set.origin.clone(), "named here")
                    .help(did_you_mean(
                        set.value.as_str(),
                        known.iter().copied(),
                        otherwise,
                    )),
            );
        };
        let databases: Vec<&str> = databases.iter().map(String::as_str).collect();
        for user in contents.users.iter().map(|set| &set.value) {
            for set in user.databases() {
                missing(set, "database", &databases);
            }
            for set in &user.member_of {
                missing(set, "user", &users);
            }
        }
        for database in contents.databases.iter().map(|set| &set.value) {
            for set in &database.owners {
                missing(set, "user", &users);
            }
        }
        for user in contents.users.iter().map(|set| &set.value) {
            for set in &user.member_of {
                if contents.groups_of(&set.value).contains(&user.name) {
                    let title = if set.value == user.name {
                        format!("`{}` is a member of itself", user.name)
                    } else {
                        format!(
                            "`{}` and `{}` are members of each other",
                            user.name, set.value
                        )
                    };
                    report.push(
                        KNOWN_REFERENCES
                            .error(title)
                            .primary(set.origin.clone(), "makes the membership circular")
                            .help("remove one of the memberships"),
                    );
                }
            }
        }
    }
}

/// Reports each further database with the extension that a server has only once.
fn check_single_database_extension(contents: &Contents<'_>, report: &mut Report) {
    let databases = contents.databases.iter().map(|set| &set.value);
    let mut places = databases.filter_map(|database| {
        let mut extensions = database.extensions.iter();
        let set = extensions.find(|set| set.value.as_str() == CRON_EXTENSION)?;
        Some((&database.name, &set.origin))
    });
    let Some((first, its_origin)) = places.next() else {
        return;
    };
    // Another rule reports databases that are described twice.
    for (name, origin) in places.filter(|(name, _)| *name != first) {
        let component = &contents.meta.name.value;
        report.push(
            EXTENSIONS_INSTALLED
                .error(format!(
                    "`{component}` can have {CRON_EXTENSION} in one database only"
                ))
                .primary(origin.clone(), format!("`{name}` is the second one"))
                .secondary(its_origin.clone(), format!("`{first}` has it"))
                .help(
                    "remove it here: `cron.schedule_in_database(…)` runs a job in another database",
                ),
        );
    }
}

fn check_extensions(view: &View<'_>, report: &mut Report) {
    super::citus::check_images(&EXTENSIONS_INSTALLED, view, report);
    for server in servers(view) {
        check_single_database_extension(&server.contents, report);
        if server.image.is_some() {
            libraries::check_unloaded_libraries(&EXTENSIONS_INSTALLED, &server, report);
            libraries::check_load_order(&EXTENSIONS_INSTALLED, &server, report);
            libraries::check_provider_parameters(&EXTENSIONS_INSTALLED, &server, report);
        }
        let meta = server.contents.meta;
        let component = &meta.name.value;
        let Some((base, image)) = server.image.filter(|_| meta.image.is_none()) else {
            continue;
        };
        let pin = view.site.inventory.image(image);
        let below = view.site.inventory.image(base.image);
        let major = below.and_then(|below| base.major_of(&below.image));
        let databases = server.contents.databases.iter();
        let extensions = databases.flat_map(|set| &set.value.extensions);
        let extensions = extensions.map(|set| {
            let name = set.value.as_str();
            ("extension", name, source(name), &set.origin)
        });
        let libraries = settings::named_libraries(server.parameters);
        // Its image has its own.
        let libraries =
            libraries.filter(|(name, _)| image != CITUS.built_image || !name.starts_with("citus"));
        let libraries =
            libraries.map(|(name, origin)| ("library", name, source_of_library(name), origin));
        let mut reported = BTreeSet::new();
        for (what, name, source, origin) in extensions.chain(libraries) {
            let without = pin
                .zip(major)
                .and_then(|(pin, major)| unmet_min_version(name, &pin.image, major));
            if let Some((old, first)) = without {
                report.push(
                    EXTENSIONS_INSTALLED
                        .error(format!("PostgreSQL {old} has no {what} `{name}`"))
                        .primary(origin.clone(), format!("needs PostgreSQL {first}"))
                        .help("upgrade PostgreSQL first, or name an image that has it, with `.image(images::…)`"),
                );
                continue;
            }
            let package = match source {
                Some(Source::Bundled) => continue,
                Some(Source::Packaged(package)) => package,
                None => {
                    let help = match extension_in_package(name) {
                        Some(meant) => {
                            format!("`{name}` is the name of the package: write `{meant}`")
                        }
                        None => did_you_mean(
                            name,
                            known_extensions(),
                            "name an image that has it, with `.image(images::…)`",
                        ),
                    };
                    report.push(
                        EXTENSIONS_INSTALLED
                            .error(format!("no package with {what} `{name}` is known"))
                            .primary(origin.clone(), "not in the image that is built")
                            .help(help),
                    );
                    continue;
                }
            };
            // Another rule reports images that are not pinned.
            let Some(pin) = pin.filter(|_| reported.insert(package.tag_marker)) else {
                continue;
            };
            if let Some(part) = package.unpinned_tag_part(&pin.image) {
                let mark = package.tag_marker;
                report.push(
                    EXTENSIONS_INSTALLED
                        .error(format!("the image of `{component}` does not pin the release of `{name}`"))
                        .primary(pin.origin.clone(), "a later build installs another release")
                        .secondary(origin.clone(), "only works with the same release on all members")
                        .help(format!(
                            "replace `-{part}` with a full release, such as `-{mark}2.19.3`; a running cluster shows its release with `SELECT extversion FROM pg_extension WHERE extname = '{mark}'`"
                        )),
                );
            }
            if package.is_in_image(&pin.image) {
                continue;
            }
            let (image, mark) = (pin.image.without_digest(), package.tag_marker);
            let mut parts = pin.image.tag().split('-');
            let (label, wanted) = match parts.find(|part| nearest(part, [mark]).is_some()) {
                Some(mistyped) => (
                    format!("no package is called `{mistyped}`: did you mean `{mark}`?"),
                    image
                        .to_string()
                        .replace(&format!("-{mistyped}"), &format!("-{mark}")),
                ),
                None => (
                    "its tag does not name the package".to_owned(),
                    format!("{image}-{mark}"),
                ),
            };
            report.push(
                EXTENSIONS_INSTALLED
                    .error(format!("the image of `{component}` has no {what} `{name}`"))
                    .primary(origin.clone(), "needs a package")
                    .secondary(pin.origin.clone(), label)
                    .help(format!("write `{wanted}`, and build it")),
            );
        }
    }
}

fn check_requested(view: &View<'_>, report: &mut Report) {
    let servers = servers(view);
    let by_name = view.by_name();
    for (component, _) in &view.declared {
        for (endpoint, user, database, origin) in
            component.values().into_iter().flat_map(Value::users)
        {
            // Other rules report endpoints and databases that do not exist.
            let Some(found) = by_name
                .get(&endpoint.component)
                .and_then(|other| other.endpoint(&endpoint.endpoint))
            else {
                continue;
            };
            let backend = found.backend.as_ref().unwrap_or(endpoint);
            let mut all = servers.iter();
            let Some(described) =
                all.find(|known| known.contents.meta.name.value == backend.component)
            else {
                continue;
            };
            let contents = &described.contents;
            let is_outside = described.image.is_none();
            let (name, server) = (name_of(*component), &backend.component);
            let users = contents.other_users().map(|user| &user.name);
            let users: Vec<&SqlName> = users.chain([&contents.role]).collect();
            let known = users.iter().find(|known| known.as_str() == user);
            let (title, help) = match known {
                None => {
                    let otherwise = format!("describe it with `.user(…)` on `{server}`");
                    let users = users.iter().map(|user| user.as_str());
                    (
                        format!("`{name}` logs in as `{user}`, which `{server}` does not have"),
                        did_you_mean(user, users, otherwise),
                    )
                }
                Some(known) => {
                    let used = contents.databases_used_by(known);
                    let exists = contents.databases().iter().any(|has| has == database);
                    // Nobody knows here what somebody may do at a service.
                    if is_outside || !exists || used.iter().any(|used| used == database) {
                        continue;
                    }
                    (
                        format!("`{name}` logs in to `{database}` as `{user}`, who has no access"),
                        format!(
                            "add `.reads(\"{database}\")` or `.writes(\"{database}\")` to the user `{user}`"
                        ),
                    )
                }
            };
            let finding = CONNECTION_USERS.error(title);
            report.push(finding.primary(origin.clone(), "this login").help(help));
        }
    }
}
