//! The scripts by which the members of all groups act as one database.

use serde::Serialize;

use crate::component::Lowering;
use crate::plan::{Body, ConfigFile, Cost, Text, Workload};
use crate::product::postgres::citus::Citus;
use crate::template;

/// The values of `groups.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct GroupsScriptValues {
    group: u32,
    workers: u32,
    cluster: String,
    component: String,
    database: String,
    application: String,
    coordinator: String,
    clients: String,
}

fn script(name: &'static str, text: &str) -> ConfigFile {
    ConfigFile::new(name, Body::Lines(text.into()), Cost::Nothing)
}

macro_rules! scripts {
    ($($name:literal),*) => {
        [$(script($name, include_str!(concat!("files/", $name)))),*]
    };
}

/// The members of a group with their scripts.
pub(super) fn with_scripts(
    mut members: Workload,
    citus: &Citus,
    group: u32,
    lowering: &Lowering<'_>,
) -> Workload {
    let contents = citus.contents();
    let others = contents.other_users().map(|user| user.name.to_string());
    let groups = GroupsScriptValues {
        group,
        workers: citus.workers_or_default().value,
        cluster: lowering.site.folder.to_string(),
        component: citus.meta.name.value.to_string(),
        database: contents.databases().concat(),
        application: contents.role(),
        coordinator: citus.addresses(0, lowering),
        // The setup task waits for the last one.
        clients: Vec::from_iter(others.chain([contents.role()])).join(" "),
    };
    let groups = template::render("groups.sh", include_str!("files/groups.sh.hbs"), &groups);
    let start = Body::Lines(include_str!("files/citus-start.sh").into());
    let differences = Body::Commented("--", include_str!("files/citus.sql").into());
    let mut files = vec![
        script("groups.sh", &groups),
        ConfigFile::new("citus-start.sh", start, Cost::Restart),
        ConfigFile::new("citus.sql", differences, Cost::Nothing),
    ];
    files.extend(scripts!["citus-differences.sh", "citus-own.sh"]);
    if group == 0 {
        files.extend(scripts!["citus-probe.sh", "shards.sh"]);
    }
    let mut folders = members.config.iter_mut();
    if let Some(archive) = folders.find(|folder| folder.mount.as_str() == "/etc/pgbackrest") {
        let points = include_str!("../common/archive/points.py");
        archive.files.push(script("points.py", points));
        archive.files.extend(scripts!["sharded.py"]);
        if group == 0 {
            files.extend(scripts!["restore-point.sh", "settle.sh"]);
        }
    }
    members.config[0].files.extend(files);
    let start = ["sh", "/etc/patroni/citus-start.sh"].map(Text::from);
    members.command.splice(..0, start);
    members
}
