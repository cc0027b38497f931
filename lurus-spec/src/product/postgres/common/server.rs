//! PostgreSQL servers of this cluster, for every scheme: the roles, databases and endpoints that clients use.
//!
//! In: the databases and users that the author described, and the accounts that other components need. Out: endpoints,
//! secrets with their variables, the `pg_hba.conf` lines for clients, and the data for programs outside the cluster.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::component::{
    Endpoint, Login, Lowering, Privilege, Reach, SecretDeclaration, Site, Transport,
};
use crate::literal::{EnvName, Name, SecretName};
use crate::localization::Words;
use crate::model::{Encryption, Meta, Setting};
use crate::plan::{ClientAccess, Symbol, Text, checked};
use crate::product::postgres::common::image::Base;
use crate::product::postgres::common::name::as_name_part;
use crate::product::postgres::common::{
    HaMode, PRIMARY, PostgresRef, REPLICA, SQL, ServerParameter, SizeOptions, SqlDatabase, SqlName,
    SqlUser,
};
use crate::template;
use crate::yaml::{Node, map, seq};

/// Connections of the monitoring role: its limit in the database.
pub(in crate::product) const MONITORING_CONNECTIONS: u32 = 10;

/// The default port of PostgreSQL.
const DEFAULT_PORT: u16 = 5432;

/// What is on the servers of a component.
#[derive(Clone, Debug)]
pub(in crate::product) struct Contents<'a> {
    pub(in crate::product) meta: &'a Meta,
    /// The role that applications use to log in.
    pub(in crate::product) role: SqlName,
    pub(in crate::product) databases: Cow<'a, [Setting<SqlDatabase>]>,
    pub(in crate::product) users: Cow<'a, [Setting<SqlUser>]>,
}

/// What an author described on one component.
#[derive(Debug)]
pub(in crate::product) struct Server<'a> {
    pub(in crate::product) contents: Contents<'a>,
    /// Every call of `.role(…)`.
    pub(in crate::product) roles: &'a [Setting<SqlName>],
    pub(in crate::product) parameters: &'a [Setting<ServerParameter>],
    pub(in crate::product) scheme: HaMode,
    /// Whether a commit is confirmed only after a second member has it.
    pub(in crate::product) synchronous: bool,
    /// Where its image comes from, unless somebody outside runs it. The name is that of the image in the inventory.
    pub(in crate::product) image: Option<(&'static Base, &'static str)>,
    /// `None` if somebody outside runs it.
    pub(in crate::product) sizes: Option<SizeOptions<'a>>,
    /// Whether it loads `pg_stat_statements` even if no database has that extension.
    pub(in crate::product) query_statistics: bool,
}

/// Values for `user_lookup.sql.hbs`.
#[derive(Debug, Default, Serialize)]
pub(in crate::product) struct UserLookupValues {
    pub(in crate::product) database: String,
    pub(in crate::product) pooler: String,
}

/// Guarantees for programs outside the cluster.
#[derive(Debug, Default)]
pub(in crate::product) struct ExternalGuarantees {
    /// Whether a commit is confirmed only after a second member has it.
    pub(in crate::product) synchronous: bool,
    /// The command that prints Patroni's list of roles, run inside the member with this name. `None` if each member
    /// knows only its own role.
    pub(in crate::product) status: Option<fn(&Name, Encryption) -> Vec<String>>,
}

/// The command that runs a statement as the administrator, inside a member.
const ADMIN_SQL_COMMAND: [&str; 5] = [
    "psql",
    "--no-psqlrc",
    "--username=postgres",
    "--dbname=postgres",
    "--command",
];

impl<'a> Contents<'a> {
    /// What an author described. Applications log in with the last role.
    pub(in crate::product) fn of(
        meta: &'a Meta,
        roles: &[Setting<SqlName>],
        databases: &'a [Setting<SqlDatabase>],
        users: &'a [Setting<SqlUser>],
    ) -> Self {
        let role = roles.last().map(|set| set.value.clone());
        Self {
            meta,
            role: role.unwrap_or_else(|| checked("app")),
            databases: Cow::Borrowed(databases),
            users: Cow::Borrowed(users),
        }
    }
}

impl Contents<'_> {
    /// The role that applications use to log in.
    pub(in crate::product) fn role(&self) -> String {
        self.role.to_string()
    }

    pub(in crate::product) fn databases(&self) -> Vec<String> {
        let databases = self.databases.iter();
        databases.map(|set| set.value.name.to_string()).collect()
    }

    /// The users that log in, besides the role of the applications.
    pub(in crate::product) fn other_users(&self) -> impl Iterator<Item = &SqlUser> {
        let users = self.users.iter().map(|set| &set.value);
        users.filter(move |user| !user.is_group && user.name != self.role)
    }

    pub(in crate::product) fn user(&self, name: &SqlName) -> Option<&SqlUser> {
        let mut users = self.users.iter().map(|set| &set.value);
        users.find(|user| &user.name == name)
    }

    /// Who owns a database, and may make tables in it.
    pub(in crate::product) fn owner<'d>(&'d self, database: &'d SqlDatabase) -> &'d SqlName {
        let owner = database.owners.last();
        owner.map_or(&self.role, |set| &set.value)
    }

    /// Everyone whose rights a user has: itself, and its groups with theirs.
    pub(in crate::product) fn groups_of<'u>(&'u self, user: &'u SqlName) -> BTreeSet<&'u SqlName> {
        let mut names = BTreeSet::new();
        let mut todo = vec![user];
        while let Some(name) = todo.pop() {
            if names.insert(name) {
                let user = self.user(name).into_iter();
                todo.extend(user.flat_map(|user| &user.member_of).map(|set| &set.value));
            }
        }
        names
    }

    /// The databases that a user has any right to.
    pub(in crate::product) fn databases_used_by(&self, user: &SqlName) -> Vec<String> {
        let names = self.groups_of(user);
        let rights = names.iter().filter_map(|name| self.user(name));
        let rights = rights.flat_map(SqlUser::databases);
        let rights: BTreeSet<&SqlName> = rights.map(|set| &set.value).collect();
        let databases = self.databases.iter().map(|set| &set.value);
        let used = databases.filter(|database| {
            rights.contains(&database.name) || names.contains(self.owner(database))
        });
        used.map(|database| database.name.to_string()).collect()
    }

    /// The databases that the access list opens to a user. Those that it creates are not known here.
    fn databases_for(&self, user: &SqlName) -> String {
        match self.user(user) {
            Some(user) if user.creates_databases => "all".to_owned(),
            _ => self.databases_used_by(user).join(","),
        }
    }

    /// The secret with the password of a user.
    pub(in crate::product) fn password(&self, user: &SqlName) -> SecretName {
        if *user == self.role {
            return self.meta.secret("app-password");
        }
        // A secret has a shorter name than a role may have.
        let max_length = 48_usize.saturating_sub(self.meta.name.value.as_str().len());
        let longest = max_length.max(8);
        let part = |user: &SqlName| {
            let mut name = as_name_part(user.as_str(), '-').to_ascii_lowercase();
            name.truncate(longest);
            name
        };
        let users = || self.other_users().map(|other| &other.name);
        let mut earlier = users().take_while(|other| *other != user);
        let name = match earlier.any(|other| are_similar(other, user, longest)) {
            false => part(user),
            true => {
                let mut known = BTreeSet::new();
                let users: Vec<&SqlName> = users().filter(|other| known.insert(*other)).collect();
                let names = make_unique(users.iter().map(|user| part(user)), '-', longest);
                let mut names = users.into_iter().zip(names);
                let own = names.find(|(other, _)| *other == user);
                own.map_or_else(|| part(user), |(_, name)| name)
            }
        };
        self.meta.secret(&format!("user-{name}-password"))
    }

    /// The database endpoints of a group with a port called [`SQL`]. `connections` is the limit for each member.
    pub(in crate::product) fn endpoints(&self, connections: u32, site: &Site<'_>) -> [Endpoint; 3] {
        let login = |user: &SqlName| Login {
            user: user.to_string(),
            password: self.password(user),
        };
        // The role of the applications may have a limit, too.
        let limits = self.users.iter().map(|set| &set.value);
        let limits = limits.filter_map(|user| Some((user.name.to_string(), user.connections?)));
        let limits: BTreeMap<String, u32> = limits.collect();
        [
            (PRIMARY, Reach::Role),
            (REPLICA, Reach::Role),
            (SQL, Reach::Each),
        ]
        .map(|(name, reach)| Endpoint {
            login: Some(login(&self.role)),
            logins: self.other_users().map(|user| login(&user.name)).collect(),
            user_connection_limits: limits.clone(),
            connections: Some(connections),
            transport: Transport::of(site.encryption(&self.meta.name.value)),
            resource_names: self.databases(),
            allows_other_names: self.users.iter().any(|set| set.value.creates_databases),
            ..Endpoint::new(name, "postgresql", self.meta.name.value.clone(), SQL, reach)
        })
    }

    /// Passwords of the roles that every server has, and of the users.
    pub(in crate::product) fn secrets(&self) -> Vec<SecretDeclaration> {
        let own = [
            (
                "app-password",
                Words::new("the application role", "应用程序使用的角色"),
            ),
            (
                "monitor-password",
                Words::new("the monitoring role", "读取统计信息的角色"),
            ),
        ]
        .map(|(suffix, purpose)| SecretDeclaration::new(self.meta, suffix, purpose));
        own.into_iter().chain(self.other_user_secrets()).collect()
    }

    /// Passwords of the users that log in besides the role of the applications.
    pub(in crate::product) fn other_user_secrets(&self) -> impl Iterator<Item = SecretDeclaration> {
        // A check reports users that are described twice.
        let mut known = BTreeSet::new();
        let others = self.other_users();
        let others = others.filter(move |user| known.insert(user.name.clone()));
        others.map(move |user| SecretDeclaration {
            name: self.password(&user.name),
            purpose: Words::new(
                format!("the user {}", user.name),
                format!("用户 {}", user.name),
            ),
            origin: self.meta.name.origin.clone(),
        })
    }

    /// The statements, for each database, that let the connection pooler look up passwords.
    pub(in crate::product) fn auth_lookup_sql(&self, lowering: &Lowering<'_>) -> Vec<String> {
        let Some(pooler) = self.pooler_login(lowering) else {
            return Vec::new();
        };
        let lookup = |database| {
            let text = template::render(
                "user_lookup.sql",
                include_str!("user_lookup.sql.hbs"),
                &UserLookupValues {
                    database,
                    pooler: pooler.user.clone(),
                },
            );
            text.trim_end().to_owned()
        };
        self.databases().into_iter().map(lookup).collect()
    }

    /// Each role that logs in from outside the group, with the variable and the secret of its password.
    pub(in crate::product) fn logins(
        &self,
        lowering: &Lowering<'_>,
    ) -> Vec<(String, EnvName, SecretName)> {
        let own = |role: String, variable: &str, secret: SecretName| {
            let variable: EnvName = checked(variable);
            (role, variable, secret)
        };
        let pooler = self.pooler_login(lowering).map(|login| {
            let password = login.password.clone();
            own(login.user.clone(), "ROLE_POOLER_PASSWORD", password)
        });
        let variables = password_variables(self.other_users().map(|user| user.name.as_str()));
        let users = self.other_users().zip(variables);
        let users = users
            .map(|(user, variable)| (user.name.to_string(), variable, self.password(&user.name)));
        let monitor = self.meta.secret("monitor-password");
        [
            own(self.role(), "ROLE_APP_PASSWORD", self.password(&self.role)),
            own("monitor".to_owned(), "ROLE_MONITOR_PASSWORD", monitor),
        ]
        .into_iter()
        .chain(pooler)
        .chain(users)
        .collect()
    }

    /// The variables with the passwords, for a group of servers. If the port is not the default, `PGPORT` sets it for
    /// commands that run in the container.
    pub(in crate::product) fn env(
        &self,
        group: &Name,
        lowering: &Lowering<'_>,
    ) -> BTreeMap<EnvName, Text> {
        let members = lowering.members(group);
        let port = members.first().and_then(|member| member.port(SQL));
        let custom_port = port.filter(|port| port.get() != DEFAULT_PORT);
        let port = custom_port.map(|_| {
            let variable: EnvName = checked("PGPORT");
            (variable, Text::from(Symbol::OwnPort(SQL.into())))
        });
        let logins = self.logins(lowering).into_iter();
        let logins =
            logins.map(|(_, variable, secret)| (variable, Text::from(Symbol::Secret(secret))));
        logins.chain(port).collect()
    }

    /// Lines of `pg_hba` for clients outside a group of servers: which role may log in from which address. The first
    /// matching line applies.
    pub(in crate::product) fn hba_lines(
        &self,
        group: &Name,
        state: Encryption,
        lowering: &Lowering<'_>,
    ) -> Vec<String> {
        let databases = self.databases().join(",");
        let pooler = self.pooler_login(lowering).map(|login| &login.user);
        let mut roles = vec![(self.databases_for(&self.role), self.role())];
        roles.extend(pooler.map(|role| (databases.clone(), role.clone())));
        let first = roles.len();
        for user in self.other_users() {
            let used = self.databases_for(&user.name);
            match roles[first..].iter_mut().find(|(same, _)| *same == used) {
                Some((_, names)) => *names += &format!(",{}", user.name),
                None => roles.push((used, user.name.to_string())),
            }
        }
        roles.retain(|(databases, _)| !databases.is_empty());
        let users = self.users.iter().map(|set| &set.value);
        let copying = users.filter(|user| user.replicates && !user.is_group);
        let copying: Vec<&str> = copying.map(|user| user.name.as_str()).collect();
        if !copying.is_empty() {
            // Barman also asks for settings, in the database that every server has.
            roles.push(("postgres,replication".to_owned(), copying.join(",")));
        }
        let all_databases = match databases.as_str() {
            "" => "postgres".to_owned(),
            some => format!("postgres,{some}"),
        };
        let host = super::tls::connection_type(state);
        let mut lines = Vec::new();
        for source in lowering.client_sources(group, SQL) {
            lines.push(format!(
                "{host} {all_databases} monitor {source} scram-sha-256"
            ));
            for (databases, role) in &roles {
                lines.push(format!("{host} {databases} {role} {source} scram-sha-256"));
            }
        }
        for source in lowering.external_sources(group, SQL) {
            // The pooler is in the cluster.
            for (databases, role) in roles.iter().filter(|(_, role)| Some(role) != pooler) {
                lines.push(format!("{host} {databases} {role} {source} scram-sha-256"));
            }
        }
        lines
    }

    /// The data for programs outside the cluster. `None` if the primary has no entry point in front, or if no database
    /// is declared.
    pub(in crate::product) fn client_access(
        &self,
        postgres: &PostgresRef,
        lowering: &Lowering<'_>,
        guarantees: ExternalGuarantees,
    ) -> Option<ClientAccess> {
        let name = &self.meta.name.value;
        let state = lowering.site.encryption(name);
        let outside = |endpoint| {
            let (group, port) = lowering.entry(&endpoint)?;
            let access = lowering.client_access(self.meta, "postgres", group, port);
            access.entry.get("members").cloned()
        };
        let write = outside(postgres.primary())?;
        let database = self.databases_used_by(&self.role).into_iter().next()?;
        let (servers, _) = lowering.endpoint(&postgres.members())?.group()?;
        let members = lowering.members(servers).iter().map(|member| {
            let status = guarantees
                .status
                .map(|status| seq(status(&member.name, state)));
            map([("service", Node::str(member.name.as_str()))]).with_some("status", status)
        });
        let users = self.other_users().map(|user| {
            let password = Symbol::Secret(self.password(&user.name));
            map([
                ("role", Node::str(user.name.as_str())),
                ("password_env", Node::str(password.token())),
                ("databases", seq(self.databases_used_by(&user.name))),
            ])
        });
        Some(ClientAccess {
            component: name.clone(),
            protocol: "postgres",
            entry: map([
                ("component", Node::str(name.as_str())),
                ("members", seq(members)),
                ("write", write),
            ])
            .with_some("read", outside(postgres.replica()))
            .with("role", self.role())
            .with(
                "password_env",
                Symbol::Secret(self.password(&self.role)).token(),
            )
            .with("database", database)
            .with_non_empty("users", seq(users))
            .with_some("tls", state.clients_use_tls().then_some(true))
            .with("synchronous", guarantees.synchronous)
            .with("sql", seq(ADMIN_SQL_COMMAND)),
        })
    }

    /// The login of the connection pooler. A check refuses more than one.
    pub(in crate::product) fn pooler_login<'l>(
        &self,
        lowering: &Lowering<'l>,
    ) -> Option<&'l Login> {
        let mut accounts = lowering.accounts(&self.meta.name.value).into_iter();
        let pooler = accounts.find(|account| match account.privilege {
            Privilege::Passwords => true,
        });
        pooler.map(|account| &account.login)
    }
}

/// The variables with the passwords of these users, in their order.
pub(in crate::product) fn password_variables<'u>(
    users: impl IntoIterator<Item = &'u str>,
) -> Vec<EnvName> {
    let parts = users.into_iter();
    let parts = parts.map(|user| as_name_part(user, '_').to_ascii_uppercase());
    let names = make_unique(parts, '_', usize::MAX).into_iter();
    names
        .map(|name| checked(&format!("USER_{name}_PASSWORD")))
        .collect()
}

/// Whether two names differ only in case and punctuation, as far as this many characters.
fn are_similar(one: &SqlName, other: &SqlName, longest: usize) -> bool {
    fn normalize(name: &SqlName) -> impl Iterator<Item = u8> {
        name.as_str().bytes().map(|byte| match byte {
            letter if letter.is_ascii_alphanumeric() => letter.to_ascii_lowercase(),
            _ => b'-',
        })
    }
    normalize(one)
        .take(longest)
        .eq(normalize(other).take(longest))
}

/// Names of which each is there once. The first of several equal ones stays as it is, so that a new user at the end changes nothing for
/// the others. Each further one gets a number that makes it a name of its own.
pub(in crate::product) fn make_unique(
    names: impl IntoIterator<Item = String>,
    separator: char,
    longest: usize,
) -> Vec<String> {
    let names: Vec<String> = names.into_iter().collect();
    let mut taken: BTreeSet<String> = names.iter().cloned().collect();
    let mut seen = BTreeSet::new();
    let each = names.iter().map(|name| {
        if seen.insert(name) {
            return name.clone();
        }
        let with = |number: u32| {
            let end = format!("{separator}{number}");
            let max = longest.saturating_sub(end.len()).min(name.len());
            format!("{}{end}", &name[..max])
        };
        let free = (2..).map(with).find(|name| !taken.contains(name));
        let free = free.unwrap_or_else(|| name.clone());
        taken.insert(free.clone());
        free
    });
    each.collect()
}
