//! The edits that `docs/tutorial.md` asks for, so that `tests/cluster/local/tutorial.sh` needs no compiler.

use std::any::Any;

use lurus::authoring::Described as _;
use lurus::prelude::*;

/// Gives the cache this much memory.
pub(crate) fn with_cache(mut shop: Cluster, memory: Size) -> Cluster {
    for cache in all::<Redis>(&mut shop) {
        *cache = cache.clone().max_memory(memory);
    }
    shop
}

pub(crate) const MIGRATION: &str = r#"psql "$DATABASE_URL" -c "CREATE TABLE IF NOT EXISTS runs (release int); INSERT INTO runs VALUES ($RELEASE)""#;

/// Replaces the placeholder with an application whose page lists each run of its migration.
pub(crate) fn with_application(mut shop: Cluster, release: &str, migration: &str) -> Cluster {
    let dsn = Patroni::new("pg").reference().primary().dsn("app");
    for web in all::<Service>(&mut shop) {
        *web = Service::new("web", ImageRef::new("postgres"))
            .on(["node-1", "node-2", "node-3"].map(HostRef::new))
            .user(999)
            .port("http", 8000)
            .command(["perl", "/app/server.pl"])
            .file("/app/server.pl", include_str!("../cluster/local/server.pl"))
            .file("/app/database", dsn.clone())
            .writes("/var/lib/postgresql")
            .env("DATABASE_URL", dsn.clone())
            .env("RELEASE", release)
            .migrate(["sh", "-c", migration])
            .readiness(Check::http("/ready"));
    }
    shop
}

fn all<T: Any>(shop: &mut Cluster) -> impl Iterator<Item = &mut T> {
    shop.components.iter_mut().filter_map(|component| {
        let component: &mut dyn Any = component.as_mut();
        component.downcast_mut()
    })
}
