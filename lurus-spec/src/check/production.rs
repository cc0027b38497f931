//! Whether a cluster that has given up failover still keeps its data.

use crate::check::recovery::variable;
use crate::component::{
    Check, Cluster, Component, Copied, Data, Means, Rule, View, name_of, ticked,
};
use crate::literal::Name;
use crate::report::Report;

pub(super) const BACKED_UP: Rule = Rule {
    code: "L0222",
    ensures: "Warn if a cluster without failover has no backups of a database or a service's volume, or has them only on the host of the data.",
    explain: r#"`.without_failover()` accepts downtime, and not the loss of data. Backups on the only server undo a bad migration or a
deleted table. But a failed disk or a cancelled server takes them together with the database.

Give `Backups` a copy in a bucket, with `.offsite(…)`, or place it on a second host. If the data may be lost, as that of staging,
write `.disposable()` on the cluster."#,
    source: "the meaning of a backup: it has to outlive the data that it holds",
    check: Check::Described(backed_up),
};

fn backed_up(view: &View<'_>, report: &mut Report) {
    let statements = &view.site.inventory.statements;
    let (Some(stated), None) = (&statements.without_failover, &statements.disposable) else {
        return;
    };
    // `local` never uses a bucket.
    if view.site.platform.is_some() {
        return;
    }
    let accepted = "this accepts downtime, and not the loss of data";
    let has_value = |data: &Data| is_database(data) || matches!(data, Data::Files(_));
    for database in without_backups(view, has_value) {
        let name = name_of(database);
        let mut keepers = view.declared.iter().map(|(keeper, _)| *keeper);
        let help = match keepers.find(|keeper| !keeper.backs_up().is_empty()) {
            Some(keeper) => format!("add `.of(&{})` to `{}`", variable(name), name_of(keeper)),
            None => format!(
                "add {}; or, if its data may be lost, write `.disposable()` on the cluster",
                backups_for(name)
            ),
        };
        report.push(
            BACKED_UP
                .warning(format!("`{name}` has no backups"))
                .primary(
                    database.meta().name.origin.clone(),
                    "nothing can restore this",
                )
                .secondary(stated.clone(), accepted)
                .help(help),
        );
    }
    for (keeper, _) in &view.declared {
        for store in keeper.backs_up() {
            let Some(promise) = keeper.promises(&view.site, store) else {
                continue;
            };
            let mut members = view
                .members()
                .filter(|(owner, ..)| name_of(*owner) == store);
            if let [host] = promise.hosts[..]
                && members.all(|(_, _, member)| member.host == host)
            {
                let meta = keeper.meta();
                report.push(
                    BACKED_UP
                        .warning(format!("losing {host} loses `{store}` with all its backups"))
                        .primary(meta.blame(meta.on.as_ref()), "the backups stay on the host of the data")
                        .secondary(stated.clone(), accepted)
                        .help("copy them to a bucket with `.offsite(…)`, which `cargo xtask options backups` explains"),
                );
            }
        }
    }
}

fn is_database(data: &Data) -> bool {
    matches!(
        data,
        Data::Copied(Copied {
            means: Means::Archive(_),
            ..
        })
    )
}

fn without_backups<'a>(
    view: &View<'a>,
    is_meant: impl Fn(&Data) -> bool,
) -> Vec<&'a dyn Component> {
    let all = || view.declared.iter().map(|(component, _)| *component);
    let unprotected = all().filter(|component| {
        let name = name_of(*component);
        view.site.data_of(name).is_some_and(|data| is_meant(&data))
            && !all().any(|keeper| keeper.backs_up().contains(&name))
    });
    unprotected.collect()
}

fn backups_for(database: &Name) -> String {
    format!(
        "`cluster.add(Backups::new(\"backups\").on(on().take(1)).of(&{}).disk(\"26GiB\"));`",
        variable(database)
    )
}

/// The warning for whoever deploys a `.development()` cluster with a database that has no backups. The template of 0.4.0 called that
/// on any single host, so it does not show that somebody has accepted the risk.
pub fn undeclared_risk(cluster: &Cluster) -> Option<String> {
    if !cluster.development || cluster.inventory.statements.disposable.is_some() {
        return None;
    }
    let databases = Vec::from_iter(
        without_backups(&View::new(cluster), is_database)
            .into_iter()
            .map(name_of),
    );
    let backups = backups_for(databases.first()?);
    Some(format!(
        "{0} has no backups of {1}, and `cargo xtask copy` may overwrite it, because spec/ marks it `.development()`\n    \
         if it is production, write `.without_failover()` instead, and above that {backups}\n    \
         if its data may be lost, add `.disposable()` after `Cluster::new(\"{0}\", …)`",
        cluster.name.value,
        ticked(databases.iter())
    ))
}
