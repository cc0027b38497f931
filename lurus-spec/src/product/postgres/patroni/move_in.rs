//! Moving a database in from a server outside the cluster.
//!
//! In: the databases that have a source. Out: the program that operators run (`move_in/move.py`), its login, its connection to the
//! source, and its runbook. Members without such a database get nothing of this.

use serde_json::json;

use crate::component::{Call, Declaration, EndpointRef, Lowering, SecretDeclaration};
use crate::literal::{EnvName, Name, SecretName};
use crate::plan::{
    Body, ConfigFile, Cost, MigrationGuard, Procedure, Symbol, Text, Workload, checked, runbook,
};
use crate::product::postgres::common::{Source, SqlDatabase, as_part, numbered};
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::patroni::configuration::MOUNT;
use crate::words::Words;
use crate::yaml::{Node, map};

const PROGRAM: [(&str, &str); 4] = [
    ("move.py", include_str!("move_in/move.py")),
    ("move_back.py", include_str!("move_in/move_back.py")),
    ("move_check.py", include_str!("move_in/move_check.py")),
    ("move_database.py", include_str!("move_in/move_database.py")),
];

/// A database with its source, and where the password for that is.
struct Move<'p> {
    database: &'p SqlDatabase,
    source: Source<'p>,
    secret: SecretName,
    variable: EnvName,
    ca_file: String,
}

fn moves(patroni: &Patroni) -> Vec<Move<'_>> {
    let databases = || patroni.databases.iter().map(|set| &set.value);
    // A secret has a shorter name than a database may have.
    let longest = 46_usize
        .saturating_sub(patroni.meta.name.value.as_str().len())
        .max(8);
    let parts = databases().map(|database| {
        let mut part = as_part(database.name.as_str(), '-').to_ascii_lowercase();
        part.truncate(longest);
        part
    });
    let named = databases().zip(numbered(parts, '-', longest));
    let moves = named.filter_map(|(database, part)| {
        let suffix = format!("source-{part}-password");
        Some(Move {
            database,
            source: database.source.as_ref()?.value.parts(),
            secret: patroni.meta.secret(&suffix),
            variable: checked(&as_part(&suffix, '_').to_ascii_uppercase()),
            ca_file: format!("source-{part}.crt"),
        })
    });
    moves.collect()
}

/// Adds the password of each source, and the connection to it. The way back uses the same connection.
pub(super) fn declare(patroni: &Patroni, declaration: &mut Declaration) {
    for Move {
        database,
        source,
        secret,
        ..
    } in moves(patroni)
    {
        let (
            name,
            Source {
                user, host, port, ..
            },
        ) = (&database.name, source);
        let from = Words::new(
            format!("the password of role {user} at {host}, from which database {name} moves in"),
            format!("{host} 上角色 {user} 的密码，数据库 {name} 从该处迁入"),
        );
        declaration.given.insert(secret.clone(), from);
        declaration.secrets.push(SecretDeclaration {
            name: secret,
            purpose: Words::new(
                format!("the source of database {name}"),
                format!("数据库 {name} 的源库"),
            ),
            origin: patroni.meta.name.origin.clone(),
        });
        let group = patroni.meta.name.value.clone();
        declaration.calls.push(Call {
            group,
            to: host,
            port,
        });
    }
}

/// The members with the program and its logins.
pub(super) fn equipped(
    mut members: Workload,
    patroni: &Patroni,
    lowering: &Lowering<'_>,
) -> Workload {
    let moves = moves(patroni);
    if moves.is_empty() {
        return members;
    }
    let script = |name, text: &str, cost| ConfigFile::new(name, Body::Lines(text.into()), cost);
    let sources = moves
        .iter()
        .map(|own| (own.database.name.to_string(), described(patroni, own)));
    let sources = Body::json(map([("sources", map(sources))]));
    let files = &mut members.config[0].files;
    files.extend(PROGRAM.map(|(name, text)| script(name, text, Cost::Nothing)));
    files.push(script(
        "move.sh",
        include_str!("move_in/move.sh"),
        Cost::Restart,
    ));
    files.push(ConfigFile::new("sources.json", sources, Cost::Nothing));
    for own in &moves {
        files.extend(own.database.source_ca.iter().map(|ca| {
            let body = Body::Verbatim(ca.value.to_string());
            ConfigFile::new(own.ca_file.clone(), body, Cost::Nothing)
        }));
        let password = Symbol::Secret(own.secret.clone());
        members.env.insert(own.variable.clone(), password.into());
        let name = own.database.name.as_str();
        members.migration_guards.push(MigrationGuard {
            clients: clients(&members.component, name, lowering),
            command: ["python3", &format!("{MOUNT}/move.py"), "idle", name]
                .map(Text::literal)
                .into(),
        });
    }
    let names: Vec<&str> = moves.iter().map(|own| own.database.name.as_str()).collect();
    let runner = ["sh", &format!("{MOUNT}/move.sh"), &names.join(" ")].map(Text::literal);
    members.command.splice(..0, runner);
    members
}

/// A move as the program reads it.
fn described(patroni: &Patroni, own: &Move<'_>) -> Node {
    let Move {
        database, source, ..
    } = own;
    let ca = database
        .source_ca
        .as_ref()
        .map(|_| format!("{MOUNT}/{}", own.ca_file));
    let mode = match (source.is_encrypted, &ca) {
        (true, Some(_)) => "verify-full",
        (true, None) => "require",
        (false, _) => "disable",
    };
    let connection = map([("host", source.host.as_str())])
        .with("port", source.port.get())
        .with("dbname", source.database)
        .with("user", source.user)
        .with("sslmode", mode)
        .with_some("sslrootcert", ca);
    map([("connection", connection)])
        .with("owner", patroni.contents().owner(database).as_str())
        .with("variable", own.variable.as_str())
}

/// The components that may use a database: those that connect to its server, unless they name only other databases.
fn clients(server: &Name, database: &str, lowering: &Lowering<'_>) -> Vec<Name> {
    let is_here = |endpoint: &EndpointRef| {
        let behind = lowering
            .endpoint(endpoint)
            .and_then(|own| own.behind.as_ref());
        behind.unwrap_or(endpoint).component == *server
    };
    let components = lowering.site.described.components.iter();
    let clients = components.filter(|component| {
        let values = component.values();
        let named = values.iter().flat_map(|value| value.inside());
        let named: Vec<&str> = named
            .filter_map(|(at, name, _)| is_here(at).then_some(name))
            .collect();
        values
            .iter()
            .flat_map(|value| value.endpoints())
            .any(is_here)
            && (named.is_empty() || named.contains(&database))
    });
    clients
        .map(|client| client.meta().name.value.clone())
        .collect()
}

/// The procedures of all moves; none without one.
pub(super) fn operations(patroni: &Patroni, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let name = &patroni.meta.name.value;
    let moves = moves(patroni);
    let (Some(first), Some(member)) = (moves.first(), lowering.members(name).first()) else {
        return Vec::new();
    };
    let others: Vec<&str> = moves[1..]
        .iter()
        .map(|own| own.database.name.as_str())
        .collect();
    let data = json!({
        "member": member.name,
        "exec": format!("cargo xtask exec {} {name} --on {}", lowering.site.folder, lowering.target()),
        "database": first.database.name.as_str(),
        "host": first.source.host.as_str(),
        "user": first.source.user,
        "others": others.join(", "),
        "backed_up": lowering.site.backed_up_by(name).is_some(),
    });
    runbook(
        include_str!("move_in/runbook.md.hbs"),
        include_str!("move_in/runbook.zh.md.hbs"),
        &data,
    )
}
