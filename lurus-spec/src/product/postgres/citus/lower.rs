//! The Patroni members of each group, and the task that finishes the setup of the database.

use serde::Serialize;

use crate::component::{Lowering, TASK_MEMORY, Transport};
use crate::localization::Words;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, Kind, Resources, Symbol, Text, Transfer, Workload, checked,
};
use crate::product::postgres::citus::{Citus, scripts};
use crate::product::postgres::common::image::{CITUS, without_anonymous_volume};
use crate::product::postgres::common::{monitoring as postgres, quote_identifier, tls};
use crate::product::postgres::patroni::{CitusGroup, Patroni, Servers, lower};
use crate::template;

/// The values of `finish.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct FinishScriptValues {
    /// The number of tries, two seconds apart.
    pub(super) tries: u32,
    /// How connections are protected, as parameters of a URL.
    pub(super) transport: String,
    pub(super) role: String,
    pub(super) database: String,
    /// Who owns the database, if not the role of the applications.
    pub(super) owner: Option<String>,
    pub(super) workers: u32,
    /// The members of each group, as `address:port,…`.
    pub(super) groups: Vec<String>,
    /// The members of the coordinator, in the same format.
    pub(super) coordinator: String,
    /// The statements that let a connection pool look up passwords; `None` without a pool.
    pub(super) pooling: Option<String>,
}

/// Enough tries for a first start, which includes an election and a copy for each replica.
const MAX_ATTEMPTS: u32 = 150;

pub(super) fn lower(citus: &Citus, lowering: &Lowering<'_>) -> Vec<Workload> {
    let patroni = citus.patroni();
    let nodes = citus.admin_groups();
    let database = citus.databases.first().map(|set| &set.value.name);
    let database = database.expect("a checked component has one database");
    let mut workloads = Vec::new();
    for number in citus.group_numbers() {
        let group = citus.group_name(number);
        let summary = match number {
            0 => Words::new(
                "Citus coordinator under Patroni",
                "由 Patroni 管理的 Citus 协调节点",
            ),
            _ => Words::new(
                format!("Citus worker group {number} under Patroni"),
                format!("由 Patroni 管理的 Citus 工作组 {number}"),
            ),
        };
        let servers = Servers {
            patroni: &patroni,
            group: &group,
            base: &CITUS,
            citus_group: Some(CitusGroup {
                number,
                database,
                admin_groups: &nodes,
            }),
        };
        let mut members = lower::members_workload(&servers, summary, lowering);
        members.membership.transfer = Some(match citus.members_of_group() {
            1 => Transfer::Copied,
            _ => Transfer::Rebuilt,
        });
        citus.sizes().describe(&lowering.site, &mut members);
        members.internal.removal_guard =
            (number == 0).then(|| super::scaling::scaling_guard(citus, lowering));
        workloads.push(scripts::with_scripts(members, citus, number, lowering));
    }
    // The task runs in the same image as the servers.
    let build = workloads[0].build.clone();
    let finish = finish_task(citus, &patroni, lowering);
    workloads.push(without_anonymous_volume(Workload { build, ..finish }));
    workloads.extend(citus.group_numbers().filter_map(|number| {
        let (group, exporter) = (citus.group_name(number), citus.exporter_group(number));
        postgres::exporter(&citus.meta, &group, &exporter, lowering)
    }));
    workloads
}

fn finish_task(citus: &Citus, patroni: &Patroni, lowering: &Lowering<'_>) -> Workload {
    let meta = &citus.meta;
    let contents = patroni.contents();
    let addresses = |number| citus.addresses(number, lowering);
    let database = citus.databases.last();
    let owner = database.map(|set| contents.owner(&set.value));
    let owner = owner.filter(|owner| **owner != contents.role);
    let script = template::render(
        "finish.sh",
        include_str!("finish.sh.hbs"),
        &FinishScriptValues {
            tries: MAX_ATTEMPTS,
            transport: tls::parameters(&Transport::of(patroni.encryption(&lowering.site)), '&'),
            role: contents.role(),
            database: contents.databases().concat(),
            owner: owner.map(|owner| quote_identifier(owner.as_str()).into_owned()),
            workers: citus.workers_or_default().value,
            groups: citus.group_numbers().map(addresses).collect(),
            coordinator: addresses(0),
            pooling: contents.auth_lookup_sql(lowering).into_iter().next(),
        },
    );
    let password = Symbol::Secret(meta.secret("superuser-password"));
    Workload {
        kind: Kind::Task {
            after: citus
                .group_numbers()
                .map(|number| citus.group_name(number))
                .collect(),
        },
        user: Some("postgres".to_owned()),
        command: ["sh", "/etc/citus/finish.sh"].map(Text::from).to_vec(),
        env: [(checked("PGPASSWORD"), Text::from(password))].into(),
        config: vec![ConfigDir {
            mount: checked("/etc/citus"),
            files: vec![ConfigFile::new(
                "finish.sh",
                Body::Lines(script.into()),
                Cost::Restart,
            )],
        }],
        init: true,
        unprivileged_user: Some((999, 999)),
        // The image declares a volume in the last folder, and each run would leave one behind.
        scratch: vec![checked("/tmp"), checked("/var/lib/postgresql/data")],
        ..lowering.workload(
            meta,
            &citus.finish_task_name(),
            Words::new(
                "finishes setting up the database that Patroni created; safe to rerun",
                "补全 Patroni 创建的数据库，可重复运行",
            ),
            Resources::memory(TASK_MEMORY, meta.name.origin.clone()),
        )
    }
}
