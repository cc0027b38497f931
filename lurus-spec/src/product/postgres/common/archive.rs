//! WAL archiving for servers that are backed up: what a member needs so that its WAL is archived, and so that its
//! files can be read for a backup.
//!
//! In: the name of the component that keeps the backups, if there is one. Out: a port with its endpoint, files, variables
//! and settings of the server. They are the same for all schemes, and nothing at all for servers without backups. This
//! module does not know where backups are kept, or when they are made.
//!
//! The programs of a restore are in `archive/`, beginning with `restore.py`. They end when their input closes (`lifeline.py`).
//!
//! - A restore has recovered the past before it touches live data. Recovery is a `scratch` step, without lock or journal, and what
//!   destroys data is a short step of its own.
//! - Tables come from a promoted server, because a paused standby would still hold the lock of the `DROP`.
//! - A whole store is recovered apart from that server, and begins its timeline only when it replaces the live data.
//! - A merge decides by queries before it writes, so its preview is the same code.

use serde::Serialize;

use crate::component::{
    Copied, Data, Declaration, Endpoint, EndpointRef, Lowering, Means, Need, Reach, Site,
    Transport, WalArchiveGroup,
};
use crate::literal::{Duration, Name, Port, SecretName, Size};
use crate::model::{Meta, Setting};
use crate::plan::recovery_server::RecoveryServer;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, PortName, Symbol, Text, Volume, Workload, checked,
};
use crate::product::postgres::common::{SQL, Sizes};
use crate::report::Origin;
use crate::template;

/// The port and the endpoint of both sides of an archive: the members let their files be read there, and the repository
/// takes their log.
pub(in crate::product) const ARCHIVE: &str = "archive";

/// The script that makes a certificate for one side.
pub(in crate::product) const CERTIFICATE_SCRIPT: &str = include_str!("archive/link.sh");

/// The functions behind `restore_command`. They are a part of `member.sh`, because one more mounted file would restart the members.
pub(in crate::product) const WAL_FETCH_FUNCTIONS: &str = include_str!("archive/fetch.sh");

macro_rules! scripts {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("archive/", $name)))),*]
    };
}

/// The scripts that recover a server into a folder of its own. The repository has them too, for its restore tests.
pub(in crate::product) const RECOVERY_SCRIPTS: [(&str, &str); 6] = scripts![
    "recover.sh",
    "corruption.py",
    "history.py",
    "lifeline.py",
    "route.py",
    "stanza.py"
];

/// The other scripts that each run reads again, so that a change restarts nothing.
const ON_DEMAND_SCRIPTS: [(&str, &str); 18] = scripts![
    "push.sh",
    "dropped.sh",
    "one-table.sh",
    "one-database.sh",
    "past-database.sh",
    "restore.sh",
    "restore.py",
    "compare.py",
    "databases.py",
    "dropped.py",
    "merge.py",
    "past.py",
    "related.py",
    "rows.py",
    "scratch.py",
    "server.py",
    "tables.py",
    "whole.py"
];

/// The folder of the data in a member.
const DATA_DIR: &str = "/var/lib/postgresql/data/pgdata";

/// Where the files are mounted.
const MOUNT_PATH: &str = "/etc/pgbackrest";

/// Values for `member.conf.hbs`.
#[derive(Debug, Default, Serialize)]
pub(in crate::product) struct MemberConfValues {
    bind: String,
    port: String,
    /// The address of the repository.
    repository: String,
    repository_port: u16,
    /// How much of the log may wait in the member while the repository is away.
    queue: String,
    /// How many processes archive and restore at a time; `None` for one.
    processes: Option<u32>,
    /// The name of the archive.
    stanza: String,
    folder: &'static str,
    /// The port for SQL.
    sql: String,
}

/// The port on which a member lets its files be read; `None` if nothing keeps backups of the component.
pub(in crate::product) fn port(
    meta: &Meta,
    site: &Site<'_>,
    port: Setting<Port>,
) -> Option<(PortName, Port, Origin)> {
    site.backed_up_by(&meta.name.value)?;
    Some((ARCHIVE.into(), port.value, port.origin))
}

/// What becomes of the data of these groups, of which each has an archive of its own.
pub(in crate::product) fn backup_data(groups: impl IntoIterator<Item = Name>, disk: Size) -> Data {
    let groups = groups.into_iter().map(|group| WalArchiveGroup {
        group,
        files: ARCHIVE.into(),
        sql: SQL.into(),
        data_dir: checked(DATA_DIR),
    });
    let groups: Vec<WalArchiveGroup> = groups.collect();
    let count = u64::try_from(groups.len()).unwrap_or(u64::MAX);
    Data::Copied(Copied {
        size: disk.saturating_mul(count),
        means: Means::Archive(groups),
    })
}

/// The endpoint of a group's port: `archive` if the group has the name of its component, and `worker-1-archive` for the
/// group `pg-worker-1` of the component `pg`.
pub(in crate::product) fn endpoint_of(component: &Name, group: &Name, port: &str) -> PortName {
    let group_suffix = group.as_str().strip_prefix(component.as_str());
    match group_suffix.and_then(|group_suffix| group_suffix.strip_prefix('-')) {
        Some(group_suffix) => format!("{group_suffix}-{port}").into(),
        None => port.to_owned().into(),
    }
}

/// An endpoint that serves one side of an archive. Each side shows a certificate that only members of the cluster can
/// make.
pub(in crate::product) fn endpoint(name: PortName, group: &Name) -> Endpoint {
    Endpoint {
        transport: Transport::Verified { authorities: None },
        ..Endpoint::new(name, "pgbackrest", group.clone(), ARCHIVE, Reach::Each)
    }
}

/// Adds to a declaration what the archive of a group needs, if something keeps backups of the component.
pub(in crate::product) fn declare(
    declaration: &mut Declaration,
    meta: &Meta,
    site: &Site<'_>,
    group: &Name,
) {
    let component = &meta.name;
    let Some(backups_component) = site.backed_up_by(&component.value) else {
        return;
    };
    let name = endpoint_of(&component.value, group, ARCHIVE);
    declaration.endpoints.push(endpoint(name, group));
    let repository = EndpointRef {
        component: backups_component.clone(),
        endpoint: ARCHIVE.into(),
    };
    // Without it, members keep their log until it is back.
    declaration.optional.insert(repository.clone());
    declaration.needs.push(Need {
        group: group.clone(),
        endpoint: repository,
        origin: component.origin.clone(),
    });
}

/// The settings with which the servers of a group archive their WAL, and standbys read it back; empty if nothing keeps backups of the
/// component. The first one is read only when a server starts. `scripts` is the folder with `member.sh`.
pub(in crate::product) fn settings(
    meta: &Meta,
    site: &Site<'_>,
    group: &Name,
    scripts: &str,
) -> Vec<(&'static str, String)> {
    let Some(longest) = archive_timeout(&meta.name.value, site) else {
        return Vec::new();
    };
    vec![
        ("archive_mode", "on".to_owned()),
        ("archive_timeout", format!("{}s", longest.as_secs())),
        (
            "archive_command",
            format!("PGBACKREST_STANZA={group} sh {MOUNT_PATH}/push.sh %p"),
        ),
        (
            "restore_command",
            // An exit code above 125, as after a revert has removed the function, would stop the server.
            format!(". {scripts}/member.sh && fetch_wal {group} %f %p || exit 1"),
        ),
    ]
}

/// The longest time until a part of the log is sent although it is not full. The component that keeps the backups promises
/// it.
fn archive_timeout(component: &Name, site: &Site<'_>) -> Option<Duration> {
    let backups_component = site.backed_up_by(component)?;
    let mut all = site.description.components.iter();
    let backups_component = all.find(|other| &other.meta().name.value == backups_component)?;
    Some(
        backups_component
            .recovery_objectives(site, component)?
            .rpo
            .value,
    )
}

/// The secret from which both sides of an archive make the certificates by which they know each other.
fn certificate_secret(backups_component: &Name) -> SecretName {
    checked(&format!("{backups_component}-link"))
}

/// The variables from which a member makes its certificate. Both sides get the same secret.
pub(in crate::product) fn certificate_variables(
    backups_component: &Name,
) -> [(&'static str, Text); 2] {
    [
        (
            "LINK_SECRET",
            Symbol::Secret(certificate_secret(backups_component)).into(),
        ),
        ("LINK_ADDRESS", Symbol::OwnAddress.into()),
    ]
}

/// The members of a workload with everything that their archive needs; unchanged if nothing keeps backups of the component.
pub(in crate::product) fn with_archive(
    mut workload: Workload,
    meta: &Meta,
    sizes: &Sizes,
    lowering: &Lowering<'_>,
) -> Workload {
    let Some(backups_component) = lowering.site.backed_up_by(&meta.name.value) else {
        return workload;
    };
    let group = &workload.name;
    let files = files(group, backups_component, sizes, lowering);
    let stanza = Text::literal(group.as_str());
    let start = ["sh", "/etc/pgbackrest/start.sh"].map(Text::from);
    let command = std::mem::take(&mut workload.command);
    workload.command = start.into_iter().chain(command).collect();
    let variables = certificate_variables(backups_component).into_iter();
    let variables = variables.chain([("PGBACKREST_STANZA", stanza)]);
    let variables = variables.map(|(name, value)| (checked(name), value));
    workload.env.extend(variables);
    workload.config.push(ConfigDir {
        mount: checked(MOUNT_PATH),
        files,
    });
    // The program that sends the log leaves processes behind, which somebody has to reap.
    workload.init = true;
    workload
}

fn files(
    group: &Name,
    backups_component: &Name,
    sizes: &Sizes,
    lowering: &Lowering<'_>,
) -> Vec<ConfigFile> {
    let repository = lowering
        .peers(backups_component, ARCHIVE)
        .into_iter()
        .next();
    let repository = repository.expect("a checked component that keeps backups has a host");
    let configuration = template::render(
        "member.conf",
        include_str!("archive/member.conf.hbs"),
        &MemberConfValues {
            bind: Symbol::OwnBind.token(),
            port: Symbol::OwnPort(ARCHIVE.into()).token(),
            repository: repository.address,
            repository_port: repository.port,
            queue: sizes.wal_queue.to_string(),
            processes: Some(sizes.processes).filter(|processes| *processes > 1),
            stanza: group.to_string(),
            folder: DATA_DIR,
            sql: Symbol::OwnPort(SQL.into()).token(),
        },
    );
    let file = |name: &'static str, text: &str, cost| {
        ConfigFile::new(name, Body::Lines(text.into()), cost)
    };
    let mut files = vec![
        file("pgbackrest.conf", &configuration, Cost::Restart),
        file("start.sh", include_str!("archive/start.sh"), Cost::Restart),
        file("link.sh", CERTIFICATE_SCRIPT, Cost::Restart),
    ];
    let loader = ("databases.sh", include_str!("files/databases.sh"));
    let collations = ("collations.sh", include_str!("files/collations.sh"));
    let scripts = RECOVERY_SCRIPTS
        .into_iter()
        .chain(ON_DEMAND_SCRIPTS)
        .chain([loader, collations]);
    files.extend(scripts.map(|(name, text)| file(name, text, Cost::Nothing)));
    files
}

/// How commands find and enter the recovered server of a group.
pub(in crate::product) fn recovered_server() -> RecoveryServer {
    let words = |words: &[&str]| words.iter().map(|word| Text::literal(word)).collect();
    let program = format!("{MOUNT_PATH}/restore.py");
    RecoveryServer {
        presence_check: words(&["test", "-d", "/var/lib/postgresql/data/recovered/past"]),
        placement_check: words(&["python3", &program, "fits"]),
        client_wrapper: words(&["python3", &program, "enter"]),
    }
}

/// The volume of a member.
pub(in crate::product) fn volume(name: &'static str, size: Size) -> Volume {
    Volume {
        name,
        mount: checked("/var/lib/postgresql/data"),
        size,
    }
}
