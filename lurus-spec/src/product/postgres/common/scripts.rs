//! The files by which a member keeps roles, databases and what is in them as the author described them.
//!
//! In: the contents of the servers, and what a scheme says of its members. Out: scripts that are the same for all, and two files
//! with the data that they read: one for the shell, one for SQL. A loop beside the server runs them (`keep.sh`), so that a new
//! database is there without a typed command, and a new password reaches the server with its new container.

use serde::Serialize;

use crate::component::Lowering;
use crate::literal::{Duration, Name};
use crate::localization::Words;
use crate::plan::{Body, ConfigFile, Cost, DriftCheck, Symbol, Text, Tls};
use crate::product::postgres::common::owners::{self, Databases};
use crate::product::postgres::common::server::{MONITORING_CONNECTIONS, UserLookupValues};
use crate::product::postgres::common::{Contents, Locale, SqlDatabase, SqlUser, archive};
use crate::template;
use crate::yaml::{Node, map, seq};

/// What a scheme says of its members.
#[derive(Debug)]
pub(in crate::product) struct MemberOptions {
    /// Where a member reports its role and the settings that all members share; `None` where the description has them.
    pub(in crate::product) rest: Option<String>,
    /// The roles with which members log in to each other and to themselves, with the variables of their passwords.
    pub(in crate::product) members: &'static [(&'static str, &'static str)],
    /// The settings that all members share, and the command that changes one.
    pub(in crate::product) settings: Option<(Node, String)>,
    pub(in crate::product) databases: Databases,
    /// The seconds of the watchdog's probes, unless it keeps its default.
    pub(in crate::product) probe_timeout: Option<u64>,
    /// Whether commits wait for a standby even when none is left.
    pub(in crate::product) needs_standby: bool,
    /// What a primary goes back to after it was let commit alone: Patroni's settings as JSON members, or `synchronous_standby_names`.
    pub(in crate::product) synchronous: String,
    pub(in crate::product) lock_queue_timeout: Duration,
}

/// Values for `member.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(in crate::product) struct MemberScriptValues {
    pub(in crate::product) address: String,
    pub(in crate::product) rest: String,
    pub(in crate::product) probe_timeout: Option<u64>,
    pub(in crate::product) needs_standby: bool,
    pub(in crate::product) synchronous: String,
    /// In milliseconds.
    pub(in crate::product) lock_queue_timeout: u64,
    /// The file of the authority, if members verify each other.
    pub(in crate::product) authority: Option<&'static str>,
    pub(in crate::product) logins: Vec<RoleLogin>,
    /// Whether other groups share its database.
    pub(in crate::product) is_sharded: bool,
}

/// A role, and the variable with its password.
#[derive(Debug, Default, Serialize)]
pub(in crate::product) struct RoleLogin {
    role: String,
    variable: String,
}

/// Values for `cluster.sql.hbs`.
#[derive(Debug, Default, Serialize)]
pub(in crate::product) struct ClusterSql {
    /// Whether a database has a locale.
    locales: bool,
    /// The query of `attributes.sql`. One more mounted file would restart the members.
    attributes: &'static str,
}

/// Values for `database.sql.hbs`.
#[derive(Debug, Default, Serialize)]
pub(in crate::product) struct DatabaseSql {
    /// The statements that let a pooler look up passwords, as PostgreSQL's `format` takes them.
    lookup: String,
    /// The query of `privileges.sql`.
    privileges: &'static str,
}

impl DatabaseSql {
    fn new() -> Self {
        let lookup = UserLookupValues {
            database: String::new(),
            pooler: "%1$I".to_owned(),
        };
        let template = include_str!("user_lookup.sql.hbs");
        let lookup = template::render("user_lookup.sql", template, &lookup);
        Self {
            lookup: lookup.trim_end().to_owned(),
            privileges: include_str!("files/privileges.sql").trim_end(),
        }
    }
}

/// The files, for the folder that has the other configuration of a member.
pub(in crate::product) fn files(
    contents: &Contents<'_>,
    member_options: MemberOptions,
    lowering: &Lowering<'_>,
) -> Vec<ConfigFile> {
    let members = member_options.members.iter();
    let members = members.map(|(role, variable)| ((*role).to_owned(), (*variable).to_owned()));
    let logins = contents.logins(lowering).into_iter();
    let logins = logins.map(|(role, variable, _)| (role, variable.to_string()));
    let logins = members.chain(logins);
    let state = lowering.site.encryption(&contents.meta.name.value);
    let member = MemberScriptValues {
        probe_timeout: member_options.probe_timeout,
        needs_standby: member_options.needs_standby,
        synchronous: member_options.synchronous.clone(),
        lock_queue_timeout: member_options.lock_queue_timeout.as_millis(),
        authority: state.clients_use_tls().then_some(Tls::AUTHORITY),
        is_sharded: !matches!(member_options.databases, Databases::CreatedByMember),
        address: Symbol::OwnAddress.token(),
        rest: member_options.rest.clone().unwrap_or_default(),
        logins: logins
            .map(|(role, variable)| RoleLogin { role, variable })
            .collect(),
    };
    let mut member = template::render("member.sh", include_str!("files/member.sh.hbs"), &member);
    if lowering
        .site
        .backed_up_by(&contents.meta.name.value)
        .is_some()
    {
        member.push_str(archive::WAL_FETCH_FUNCTIONS);
    }
    let settings = member_options.settings.is_some();
    let is_copied = matches!(member_options.databases, Databases::CreatedByMember);
    let described = desired_state(contents, member_options, lowering);
    let sh = |name: &'static str, text: &str, cost| {
        ConfigFile::new(name, Body::Lines(text.into()), cost)
    };
    let sql = |name: &'static str, text: &str| {
        ConfigFile::new(name, Body::Commented("--", text.into()), Cost::Nothing)
    };
    let locales = contents
        .databases
        .iter()
        .any(|set| set.value.locale.is_some());
    let in_cluster = include_str!("files/cluster.sql.hbs");
    let values = ClusterSql {
        locales,
        attributes: include_str!("files/attributes.sql").trim_end(),
    };
    let in_cluster = template::render("cluster.sql", in_cluster, &values);
    let in_database = include_str!("files/database.sql.hbs");
    let in_database = template::render("database.sql", in_database, &DatabaseSql::new());
    let settings = settings.then(|| sql("settings.sql", include_str!("files/settings.sql")));
    let files = vec![
        sh(
            "post_bootstrap.sh",
            include_str!("files/post_bootstrap.sh"),
            Cost::Nothing,
        ),
        ConfigFile::new(owners::FILE, Body::json(described), Cost::Nothing),
        sh("member.sh", &member, Cost::Nothing),
        sh(
            "differences.sh",
            include_str!("files/differences.sh"),
            Cost::Nothing,
        ),
        sql("cluster.sql", &in_cluster),
        sql("database.sql", &in_database),
        sh("start.sh", include_str!("files/start.sh"), Cost::Restart),
        sh("keep.sh", include_str!("files/keep.sh"), Cost::Restart),
        sh("room.sh", include_str!("files/room.sh"), Cost::Restart),
        sh("locks.sh", include_str!("files/locks.sh"), Cost::Restart),
        sh("own.sh", include_str!("files/own.sh"), Cost::Nothing),
        sh(
            "collations.sh",
            include_str!("files/collations.sh"),
            Cost::Nothing,
        ),
        sh("tell.sh", include_str!("files/tell.sh"), Cost::Nothing),
    ];
    let copy = [
        ("copy.sh", include_str!("files/copy.sh")),
        ("databases.sh", include_str!("files/databases.sh")),
        ("scrub.sh", include_str!("files/scrub.sh")),
    ];
    let copy = copy.into_iter().filter(|_| is_copied);
    let copy = copy.map(|(name, text)| sh(name, text, Cost::Nothing));
    files.into_iter().chain(settings).chain(copy).collect()
}

/// The command that names the sessions which have blocked a migration.
pub(in crate::product) fn lock_report(mount: &str) -> Vec<Text> {
    ["sh", &format!("{mount}/locks.sh"), "report"]
        .map(Text::literal)
        .into()
}

/// What the server should have, as the queries read it.
fn desired_state(
    contents: &Contents<'_>,
    member_options: MemberOptions,
    lowering: &Lowering<'_>,
) -> Node {
    let pooler = contents
        .pooler_login(lowering)
        .map(|login| login.user.as_str());
    let application = contents.user(&contents.role);
    let application = application.map_or_else(|| role(contents.role.as_str()), user_values);
    let monitor = role("monitor")
        .with("connections", MONITORING_CONNECTIONS)
        .with("member_of", seq(["pg_monitor"]));
    // The administrator is there from the start.
    let members = member_options.members.iter().map(|(name, _)| *name);
    let members = members.filter(|name| *name != "postgres");
    let members = members.map(|name| match name {
        "replicator" => role(name).with("replication", true),
        _ => role(name),
    });
    let users = contents.users.iter().map(|set| &set.value);
    let users = users.filter(|user| user.name != contents.role);
    let roles = members
        .chain([application, monitor])
        .chain(pooler.map(role))
        .chain(users.map(user_values));
    let databases = contents.databases.iter().map(|set| {
        let database = &set.value;
        match member_options.databases {
            Databases::CreatedByMember => {
                database_values(contents, database).with_some("pooler", pooler)
            }
            Databases::CreatedExternally => {
                database_values(contents, database).with("elsewhere", true)
            }
            Databases::Received => database_values(contents, database)
                .with("elsewhere", true)
                .with("received", true),
        }
    });
    let creators = contents.users.iter().map(|set| &set.value);
    let creators = creators.filter(|user| user.creates_databases);
    let described = map([("roles", seq(roles)), ("databases", seq(databases))])
        .with("component", contents.meta.name.value.to_string())
        .with_non_empty("creators", seq(creators.map(|user| user.name.to_string())));
    let owners = owners::keys(contents, member_options.databases);
    let described = described.with_some(owners::OWNERS_KEY, owners);
    match member_options.settings {
        Some((settings, edit)) => described.with("settings", settings).with("edit", edit),
        None => described,
    }
}

fn role(name: &str) -> Node {
    map([("name", Node::str(name)), ("login", Node::Bool(true))])
}

/// The server's own groups for whoever makes backups. A role that may copy all data learns no more by them.
const BACKUP_ROLES: [&str; 3] = ["pg_checkpoint", "pg_read_all_settings", "pg_read_all_stats"];

fn user_values(user: &SqlUser) -> Node {
    let groups = user.member_of.iter().map(|set| set.value.to_string());
    let copies = user
        .replicates
        .then_some(BACKUP_ROLES)
        .into_iter()
        .flatten();
    let copies = copies.filter(|role| !user.predefined.contains(role));
    let predefined = user.predefined.iter().copied().chain(copies);
    let groups = groups.chain(predefined.map(str::to_owned));
    map([
        ("name", Node::str(user.name.as_str())),
        ("login", Node::Bool(!user.is_group)),
    ])
    .with_some("replication", user.replicates.then_some(true))
    .with_some("connections", user.connections)
    .with_some("until", user.until.as_ref().map(ToString::to_string))
    .with_non_empty("member_of", seq(groups))
}

fn database_values(contents: &Contents<'_>, database: &SqlDatabase) -> Node {
    let users = || contents.users.iter().map(|set| &set.value);
    let writes = |user: &&SqlUser| {
        let mut writes = user.writes.iter();
        writes.any(|set| set.value == database.name)
    };
    let reads = |user: &&SqlUser| {
        let mut reads = user.reads.iter();
        !writes(user) && reads.any(|set| set.value == database.name)
    };
    let name = |user: &SqlUser| user.name.to_string();
    let schemas = users().flat_map(|user| {
        let rights = user.schemas.iter();
        let rights = rights.filter(move |right| right.database.value == database.name);
        rights.map(move |right| {
            map([
                ("role", user.name.as_str()),
                ("schema", right.schema.as_str()),
            ])
            .with("writes", right.writes)
        })
    });
    let extensions = database.extensions.iter().map(|set| set.value.to_string());
    let publications = database.publications.iter();
    let publications = publications.map(|publication| {
        map([("name", publication.name.as_str())])
            .with("has_all_tables", publication.has_all_tables)
    });
    let locale = database.locale.as_ref().map(|set| &set.value);
    let encoding = database.encoding.as_ref().map(ToString::to_string);
    map([
        ("name", database.name.as_str()),
        ("owner", contents.owner(database).as_str()),
    ])
    .with_some("encoded", encoding)
    .with_some("locale", locale.map(ToString::to_string))
    .with_some("icu", locale.map(Locale::is_icu))
    .with_non_empty("extensions", seq(extensions))
    .with_non_empty("publications", seq(publications))
    .with_non_empty("reads", seq(users().filter(reads).map(name)))
    .with_non_empty("writes", seq(users().filter(writes).map(name)))
    .with_non_empty("schemas", seq(schemas))
    .with_non_empty(
        "owner_members",
        seq(owners::owner_role_members(contents, database)),
    )
}

/// How to see whether the members are as described: any of them knows `what`, and each knows about itself.
pub(in crate::product) fn drift_checks(
    what: Words,
    members: Vec<Name>,
    mount: &str,
) -> Vec<DriftCheck> {
    let drift_check = |what, members, script: &[&str]| DriftCheck {
        what,
        members,
        command: ["sh"]
            .iter()
            .chain(script)
            .map(|word| (*word).to_owned())
            .collect(),
    };
    let member_checks = members.iter().map(|member| {
        let what = Words::new(
            format!("whether {member} is healthy"),
            format!("{member} 是否正常"),
        );
        let script = format!("{mount}/own.sh");
        drift_check(what, vec![member.clone()], &[&script, member.as_str()])
    });
    let member_checks: Vec<DriftCheck> = member_checks.collect();
    let differences = drift_check(what, members, &[&format!("{mount}/differences.sh")]);
    [differences].into_iter().chain(member_checks).collect()
}
