//! Rules of Citus.

use crate::component::{Check, Rule, View, label_origins};
use crate::product::postgres::citus::{Citus, MAX_WORKERS};
use crate::product::postgres::common::image::{CITUS, number_after};
use crate::report::Report;
use crate::versions::updated_postgres;

pub(in crate::product::postgres) const GROUPS: Rule = Rule {
    code: "L0212",
    ensures: "Ensure Citus has worker groups to spread rows over, and each group has a replica that can replace its primary.",
    explain: r"The coordinator holds no rows of a distributed table. Without a worker group there is no place for these rows, and plain
PostgreSQL does the same with less effort. Citus may have at most 32 worker groups here.

Each group, including the coordinator's, is a separate cluster. If a group loses its only member, its part of the rows is gone,
and every query that needs one of these rows fails. So each group has a replica on another host, and the component needs at least
as many hosts as a group has members. A development cluster may run without replicas.

Groups share hosts, so each group has its own ports: the n-th worker group uses the coordinator's port numbers plus n.",
    source: "Patroni 3.2, Citus support; Citus 12.1, concepts: nodes",
    check: Check::Described(check_groups),
};

pub(in crate::product::postgres) const ONE_DATABASE: Rule = Rule {
    code: "L0416",
    ensures: "Ensure Citus has exactly one database.",
    explain: r"Patroni 3.2 accepts one database in its section `citus`. It creates this database, and keeps the addresses of all groups in it. A
second database would get none of this: its tables could not be distributed, and its coordinator would not learn of a new
primary.

A description with several databases cannot change from another scheme to Citus unchanged. Make the other databases schemas of
one database, describe them as a second component with another scheme, or keep the old scheme.",
    source: "Patroni 3.2.0, patroni/postgresql/citus.py",
    check: Check::Described(check_one_database),
};

fn check_groups(view: &View<'_>, report: &mut Report) {
    for (citus, declaration) in view.all::<Citus>() {
        let meta = &citus.meta;
        let name = &meta.name.value;
        let (workers, origin) = citus.workers_or_default().into_parts();
        if workers == 0 || workers > MAX_WORKERS {
            let (title, help) = match workers {
                0 => (
                    format!("`{name}` has no worker group to hold rows"),
                    "write `.workers(2)`, or describe `Patroni` or `Streaming`".to_owned(),
                ),
                _ => (
                    format!(
                        "`{name}` has {workers} worker groups, but may have at most {MAX_WORKERS}"
                    ),
                    format!("write at most `.workers({MAX_WORKERS})`"),
                ),
            };
            report.push(
                GROUPS
                    .error(title)
                    .primary(origin, "number of worker groups")
                    .help(help),
            );
        }
        let first = declaration
            .groups
            .iter()
            .filter_map(|group| group.members.first());
        for port in first.flat_map(|member| &member.ports) {
            let Err(why) = &port.port else { continue };
            report.push(
                GROUPS
                    .error(format!(
                        "a worker group of `{name}` has no valid `{}` port",
                        port.name
                    ))
                    .primary(port.origin.clone(), why.clone())
                    .help("write a lower port, or a smaller number in `.workers(…)`"),
            );
        }
        let (members, hosts) = (citus.members_of_group(), meta.hosts().len());
        if hosts > 0 && members > hosts {
            report.push(
                GROUPS
                    .error(format!(
                        "each group of `{name}` has {members} members, but only {hosts} host{}",
                        if hosts == 1 { "" } else { "s" }
                    ))
                    .primary(
                        citus.replicas_or_default().origin,
                        format!("replicas of each primary: {}", members - 1),
                    )
                    .secondary(meta.blame(meta.on.as_ref()), "its hosts")
                    .help(format!(
                        "place it on at least {members} hosts, or write a smaller number in `.replicas(…)`"
                    )),
            );
        }
    }
}

/// The variant of the base image and the update in the tag of the built one have to name the same PostgreSQL.
pub(in crate::product::postgres) fn check_images(
    rule: &Rule,
    view: &View<'_>,
    report: &mut Report,
) {
    let is_built = view
        .all::<Citus>()
        .any(|(citus, _)| citus.meta.image.is_none());
    let [base_image, built] =
        [CITUS.image, CITUS.built_image].map(|name| view.site.inventory.image(name));
    let Some((base_image, built)) = base_image.zip(built).filter(|_| is_built) else {
        return;
    };
    let update = CITUS
        .major_of(&base_image.image)
        .zip(number_after(&built.image, "-postgres"));
    let is_whole = updated_postgres(&built.image).is_some();
    if let Some((major, _)) = update.filter(|(major, named)| major != named || !is_whole) {
        report.push(
            rule.error(format!(
                "{} names no release of PostgreSQL {major}",
                built.image
            ))
            .primary(built.origin.clone(), "`-postgres` selects a minor release")
            .secondary(base_image.origin.clone(), format!("has PostgreSQL {major}"))
            .help(format!(
                "write `-postgres{major}.MINOR`, with the newest minor release"
            )),
        );
    }
}

fn check_one_database(view: &View<'_>, report: &mut Report) {
    for (citus, _) in view.all::<Citus>() {
        let name = &citus.meta.name;
        match citus.databases.as_slice() {
            [_] => {}
            [] if view.has_refused(&name.value, "database") => {}
            [] => report.push(
                ONE_DATABASE
                    .error(format!("`{}` has no database", name.value))
                    .primary(name.origin.clone(), "needs exactly one database")
                    .help("add `.database(\"…\")`"),
            ),
            several => {
                let finding = ONE_DATABASE.error(format!(
                    "`{}` has {} databases, but Citus on Patroni supports only one",
                    name.value,
                    several.len()
                ));
                let places = several
                    .iter()
                    .map(|set| (&set.origin, set.value.name.to_string()));
                report.push(label_origins(finding, places).help(
                    "keep one database and make the others schemas in it; or describe the others as a second component, such as `Patroni`",
                ));
            }
        }
    }
}
