//! Moving a database in from a server outside the cluster.
//!
//! In: the databases that have a source. Out: the program that operators run (`move_in/move.py`), its login, its connection to the
//! source, and its runbook. Members without such a database get nothing of this.

use serde_json::{Value, json};

use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::component::{Declaration, EndpointRef, Lowering, OutboundConnection, SecretDeclaration};
use crate::literal::{Duration, EnvName, Name, SecretName};
use crate::localization::Words;
use crate::model::Described as _;
use crate::plan::{
    Body, ConfigFile, Cost, Details, MigrationGuard, PlatformService, Procedure, SecretEncoding,
    Symbol, Text, Workload, checked, runbook,
};
use crate::product::postgres::common::{
    Postgres as _, Source, SqlDatabase, as_name_part, make_unique,
};
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::patroni::shared_settings::MOUNT;
use crate::yaml::{Node, map, seq};

macro_rules! files {
    ($($name:literal),+) => { &[$(($name, include_str!(concat!("move_in/", $name)))),+] };
}

const PROGRAM: &[(&str, &str)] = files![
    "move.py",
    "move_back.py",
    "move_check.py",
    "move_compare.py",
    "move_database.py",
    "move_fence.py",
    "move_findings.py",
    "move_follow.py",
    "move_member.py",
    "move_owners.py",
    "move_rehearsal.py",
    "move_restore.py",
    "move_settings.py",
    "move_steps.py",
    "move_upgrade.py"
];

/// `sslrootcert=system` needs libpq 16, and the driver's own OpenSSL looks elsewhere.
const PUBLIC_CAS: &str = "/etc/ssl/certs/ca-certificates.crt";

const RUNBOOK: &str = include_str!("move_in/runbook.md.hbs");

/// The parameters that `check`, `start` and `dump` share, with their types.
const SHARED_PARAMETERS: [(&str, &str); 8] = [
    ("database", "text"),
    ("one-way", "flag"),
    ("other-collation", "flag"),
    ("other-owner", "flag"),
    ("ignore", "text"),
    ("without-schema", "text"),
    ("without-extension", "text"),
    ("without-rows", "text"),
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
        let mut part = as_name_part(database.name.as_str(), '-').to_ascii_lowercase();
        part.truncate(longest);
        part
    });
    let named = databases().zip(make_unique(parts, '-', longest));
    let moves = named.filter_map(|(database, part)| {
        let suffix = format!("source-{part}-password");
        Some(Move {
            database,
            source: database.source.as_ref()?.value.parts(),
            secret: patroni.meta.secret(&suffix),
            variable: checked(&as_name_part(&suffix, '_').to_ascii_uppercase()),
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
        declaration.calls.push(OutboundConnection {
            group,
            to: host,
            port,
        });
    }
}

/// The members with the program and its logins.
pub(super) fn with_scripts(
    mut members: Workload,
    patroni: &Patroni,
    lowering: &Lowering<'_>,
) -> Workload {
    let moves = moves(patroni);
    if moves.is_empty() {
        return members;
    }
    let script = |name, text: &str, cost| ConfigFile::new(name, Body::Lines(text.into()), cost);
    let sources = moves.iter().map(|database_move| {
        (
            database_move.database.name.to_string(),
            move_config(patroni, database_move, lowering),
        )
    });
    let sources = Body::json(map([("sources", map(sources))]));
    let files = &mut members.config[0].files;
    files.extend(
        PROGRAM
            .iter()
            .map(|&(name, text)| script(name, text, Cost::Nothing)),
    );
    files.push(script(
        "move.sh",
        include_str!("move_in/move.sh"),
        Cost::Restart,
    ));
    files.push(ConfigFile::new("sources.json", sources, Cost::Nothing));
    for database_move in &moves {
        files.extend(database_move.database.source_ca.iter().map(|ca| {
            let body = Body::Verbatim(ca.value.to_string());
            ConfigFile::new(database_move.ca_file.clone(), body, Cost::Nothing)
        }));
        let password = Symbol::Secret(database_move.secret.clone());
        members
            .env
            .insert(database_move.variable.clone(), password.into());
        let name = database_move.database.name.as_str();
        members.migration_guards.push(MigrationGuard {
            clients: clients(&members.component, name, lowering),
            command: ["python3", &format!("{MOUNT}/move.py"), "idle", name]
                .map(Text::literal)
                .into(),
        });
    }
    let names: Vec<&str> = moves
        .iter()
        .map(|database_move| database_move.database.name.as_str())
        .collect();
    let runner = ["sh", &format!("{MOUNT}/move.sh"), &names.join(" ")].map(Text::literal);
    members.command.splice(..0, runner);
    members
}

/// A move as the program reads it.
fn move_config(patroni: &Patroni, database_move: &Move<'_>, lowering: &Lowering<'_>) -> Node {
    let Move {
        database, source, ..
    } = database_move;
    let ca = database
        .source_ca
        .as_ref()
        .map(|_| format!("{MOUNT}/{}", database_move.ca_file));
    let (mode, ca) = match (source.ssl_mode, ca) {
        (Some(mode @ ("require" | "disable")), None) => (mode, None),
        (_, ca) => ("verify-full", ca.or_else(|| Some(PUBLIC_CAS.to_owned()))),
    };
    let connection = map([("host", source.host.as_str())])
        .with("port", source.port.get())
        .with("dbname", source.database)
        .with("user", source.user)
        .with("sslmode", mode)
        .with_some("sslrootcert", ca);
    map([("connection", connection)])
        .with("owner", patroni.contents().owner(database).as_str())
        .with("variable", database_move.variable.as_str())
        .with(
            "clients",
            seq(connection_string(patroni, database, lowering)),
        )
}

/// The lines that tell an operator how the old applications reach the database.
fn connection_string(
    patroni: &Patroni,
    database: &SqlDatabase,
    lowering: &Lowering<'_>,
) -> Vec<String> {
    let primary = patroni.reference().postgres().primary();
    let addresses = match lowering.entry(&primary) {
        Some((group, port)) => {
            let members = lowering.members(group).iter();
            Vec::from_iter(
                members.map(|member| Symbol::Outside(member.name.clone(), port.clone()).token()),
            )
        }
        None if lowering.site.platform_provides(PlatformService::Balancing) => {
            lowering.addresses(&primary.component, &primary)
        }
        None => return Vec::new(),
    };
    let addresses = addresses.join(",");
    let contents = patroni.contents();
    let (name, owner) = (&database.name, contents.owner(database));
    let password = SecretEncoding::Plain.variable(&contents.password(owner));
    let (cluster, target) = (&lowering.site.folder, lowering.target());
    let is_encrypted = patroni.encryption(&lowering.site).clients_use_tls();
    let tls = if is_encrypted {
        "?sslmode=verify-ca&sslrootcert=ca.crt"
    } else {
        ""
    };
    let mut lines = vec![
        format!("The new connection string: postgresql://{owner}:PASSWORD@{addresses}/{name}{tls}"),
        format!(
            "  PASSWORD is {password} in generated/{cluster}/.env (for `local`, in generated/{cluster}/local/secrets/.env)"
        ),
    ];
    lines.extend(
        is_encrypted
            .then(|| format!("  ca.crt is generated/{cluster}/provided/tls.d/{target}/ca.crt")),
    );
    lines
}

/// Adds the alert for a move that has stalled, which `own.sh` reports.
pub(super) fn add_stall_alert(patroni: &Patroni, cluster: &Name, rules: RuleGroup) -> RuleGroup {
    if moves(patroni).is_empty() {
        return rules;
    }
    const STALLED_ALERT: &str = "the move of d has stalled";
    let series =
        |what| format!("described_differences{{$job,instance=\"a\",server=\"x\",what=\"{what}\"}}");
    let expression = "max by (job, what) (described_differences{$job,what=~\"the move of .* has stalled\"}) == 1";
    let alert = Alert::new("PostgresMoveStalled", Severity::Critical, Duration::minutes(5), expression)
        .says(
            "PostgreSQL: {{ $labels.what }}",
            format!("Before the switch, the source's disk fills up with WAL. After it, the way back falls behind. `cargo xtask move {cluster} status` shows the cause."),
        )
        .fires(&[(&series(STALLED_ALERT), "1x60")], &[("job", "$name"), ("what", STALLED_ALERT)])
        .silent(&[(&series("w"), "1x60")]);
    rules
        .procedures(&[("PostgresMoveStalled", "move-stuck")])
        .alert(alert)
}

/// The components that may use a database: those that connect to its server, unless they name only other databases.
fn clients(server: &Name, database: &str, lowering: &Lowering<'_>) -> Vec<Name> {
    let is_here = |endpoint: &EndpointRef| {
        let behind = lowering
            .endpoint(endpoint)
            .and_then(|candidate| candidate.backend.as_ref());
        behind.unwrap_or(endpoint).component == *server
    };
    let components = lowering.site.description.components.iter();
    let clients = components.filter(|component| {
        let values = component.values();
        let named = values.iter().flat_map(|value| value.resource_names());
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
    let chinese = include_str!("move_in/runbook.zh.md.hbs");
    template_data(patroni, lowering).map_or_default(|data| runbook(RUNBOOK, chinese, &data))
}

/// The steps of `cargo xtask move`.
pub(super) fn automate(patroni: &Patroni, lowering: &Lowering<'_>, details: &mut Details) {
    if let Some(data) = template_data(patroni, lowering) {
        details.automate(&patroni.meta.name.value, RUNBOOK, &data);
    }
}

fn template_data(patroni: &Patroni, lowering: &Lowering<'_>) -> Option<Value> {
    let name = &patroni.meta.name.value;
    let moves = moves(patroni);
    let (first, member) = (moves.first()?, lowering.members(name).first()?);
    let others: Vec<&str> = moves[1..]
        .iter()
        .map(|database_move| database_move.database.name.as_str())
        .collect();
    Some(json!({
        "name": name,
        "member": member.name,
        "choices": SHARED_PARAMETERS.map(|(name, kind)| format!("{name}:{kind}?")).join(" "),
        "chosen": SHARED_PARAMETERS.map(|(name, _)| format!("{name}=<{name}>")).join(" "),
        "database": first.database.name.as_str(),
        "host": first.source.host.as_str(),
        "user": first.source.user,
        "others": others.join(", "),
        "backed_up": lowering.site.backed_up_by(name).is_some(),
    }))
}
