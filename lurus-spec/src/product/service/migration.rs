//! The migration of a service: its place in the plan, and its rule.

use crate::component::{Check, Rule, Value, View, name_of};
use crate::plan::{Migration, Text};
use crate::product::service::command::resolve_command;
use crate::product::service::{Service, migration_session};
use crate::report::Report;

impl Service {
    pub(super) fn migration(&self, resolve: impl FnMut(&Value) -> Text) -> Option<Migration> {
        Some(Migration {
            command: resolve_command(Some(self.migrate.as_ref()?), resolve),
            timeout: self.migrate_timeout_or_default().value,
        })
    }
}

pub(super) const MIGRATION: Rule = Rule {
    code: "L1229",
    ensures: "Ensure a migration has a command, time to run, and a session of the database's owner on the primary.",
    explain: r#"Migration tools take an advisory lock and change settings of their session. Behind a transaction pool, both end with
the first transaction, so the lock protects nothing.

A migration has the variables of its service. Add one with the address of the primary, and let the command use it:

    Service::new("web", …)
        .env("DATABASE_URL", pool.primary().dsn("app"))
        .env("DIRECT_URL", pg.primary().dsn("app"))
        .migrate(["sh", "-c", "DATABASE_URL=$DIRECT_URL exec python manage.py migrate"])

`.migrate_timeout(…)` limits the command of `.migrate(…)`, so it needs one, and cannot be zero. HAProxy counts a running
statement as idle time, so its `.session_timeout(…)` has to be at least as long.

A replica is read-only. A user with `.writes(…)` may change rows, but only the owner of a database may create tables.
In ClickHouse, that is `logs.owner("app")` of a `.database("app")`: the user of `logs.dsn()` may only insert and read."#,
    source: "PgBouncer, Features: SET and session-level advisory locks do not work with transaction pooling",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        if let Some(timeout) = &service.migrate_timeout {
            let place = timeout.origin.clone();
            if service.migrate.is_none() {
                report.push(
                    MIGRATION
                        .error(format!(
                            "`{name}` has a migration timeout, but no migration"
                        ))
                        .primary(place, "this limits nothing")
                        .help("add `.migrate([…])`, or remove `.migrate_timeout`"),
                );
            } else if timeout.value.as_millis() == 0 {
                report.push(
                    MIGRATION
                        .error(format!("the migration of `{name}` has no time to run"))
                        .primary(place, "it would be killed at once")
                        .help("write how long it may take, such as `.migrate_timeout(\"1h\")`"),
                );
            }
        }
        report.extend(migration_session::findings(&MIGRATION, view, service));
    }
}

#[cfg(test)]
mod tests {
    use crate::component::Cluster;
    use crate::fixture::{NODES, cluster, codes, container, plan, runbook_text};
    use crate::model::ImageRef;
    use crate::product::etcd::Etcd;
    use crate::product::haproxy::HaProxy;
    use crate::product::pgbouncer::PgBouncer;
    use crate::product::postgres::{Patroni, PatroniRef, Postgres as _};
    use crate::product::service::Service;

    fn service(name: &str) -> Service {
        Service::new(name, ImageRef::new("app")).on(NODES)
    }

    fn web() -> Service {
        service("web").migrate(["migrate"])
    }

    fn with_postgres() -> (Cluster, PatroniRef) {
        let mut cluster = cluster();
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("web"));
        cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
        (cluster, pg)
    }

    #[test]
    fn whatever_has_the_image_starts_after_the_stores_of_the_migration() {
        let (mut cluster, pg) = with_postgres();
        let api = cluster.add(service("api").port("http", 8000));
        cluster.add(service("celery"));
        let web = web().env("API", api.url());
        cluster.add(web.env("DATABASE_URL", pg.primary().dsn("web")));
        let order = plan(&cluster, "hosts").order;
        let order: Vec<&str> = order.iter().map(|step| step.component.as_str()).collect();
        assert_eq!(order, ["etcd", "pg", "haproxy", "api", "web", "celery"]);
    }

    #[test]
    fn another_command_is_a_new_release_and_another_timeout_is_not() {
        let instance = |web: Service| {
            let mut cluster = cluster();
            cluster.add(web);
            container(&cluster, "node-1", "web-1")
        };
        assert_ne!(instance(web()), instance(service("web").migrate(["other"])));
        assert_eq!(instance(web()), instance(web().migrate_timeout("1h")));
    }

    #[test]
    fn a_migration_needs_a_session_and_time() {
        let found = |pool: PgBouncer, is_direct: bool| {
            let (mut cluster, pg) = with_postgres();
            let pool = cluster.add(pool.on(NODES).postgres(&pg));
            let web = web().env("DATABASE_URL", pool.primary().dsn("web"));
            cluster.add(match is_direct {
                true => web.env("DIRECT_URL", pg.primary().dsn("web")),
                false => web,
            });
            codes(&cluster).contains(&"error L1229".to_owned())
        };
        let by_transaction = || PgBouncer::new("pool").session_mode(false);
        assert!(found(by_transaction(), false));
        assert!(!found(by_transaction(), true));
        assert!(!found(PgBouncer::new("pool"), false));
        for invalid in [
            web().migrate_timeout("0s"),
            service("web").migrate_timeout("1h"),
        ] {
            let mut cluster = cluster();
            cluster.add(invalid);
            assert_eq!(codes(&cluster), ["error L1229"]);
        }
    }

    #[test]
    fn the_runbook_has_the_migration() {
        let mut cluster = cluster();
        cluster.add(web());
        let runbook = runbook_text(&cluster);
        for place in ["/opt/lurus/test", "generated/test/local"] {
            assert!(runbook.contains(&format!("sh {place}/migrate-web.sh")));
        }
    }
}
