//! The Django application of `tests/cluster/hosts/application/django`, as a second application of the cluster.

use std::any::Any;

use lurus::authoring::{Described as _, ImagePin};
use lurus::prelude::*;

const DOMAIN: &str = "store.example.com";

/// The cluster with a web service, a Celery worker and a nightly task that have this image.
pub(crate) fn with_store(mut shop: Cluster, image: Image) -> Cluster {
    let before = &shop.inventory;
    let mut images = before.images().to_vec();
    images.push(ImagePin::new(name!("store"), image));
    shop.inventory = Inventory::new(before.networks().to_vec(), before.hosts().to_vec(), images);

    let nodes = ["node-1", "node-2", "node-3"].map(HostRef::new);
    let db = Patroni::new("pg").reference().primary();
    let cache = Redis::new("cache").reference();
    let service = |name| {
        Service::new(name, ImageRef::new("store"))
            // The image is built on that of PostgreSQL.
            .anonymous_volume("/var/lib/postgresql")
            .env("DB_HOST", db.host())
            .env("DB_PORT", db.port())
            .env("DB_USER", db.user_name())
            .env("DB_PASSWORD", db.password())
            .env("DB_NAME", db.database("app"))
            .env("DB_CA_FILE", db.ca_file())
            .env("REDIS_URL", cache.url().optional())
            .env("REDIS_CA_FILE", cache.url().ca_file())
    };
    let words = |line: &'static str| line.split(' ');
    let store = shop.add(
        service("store")
            .on(nodes)
            .port("http", 8100)
            .env("PORT", Own::port("http"))
            .readiness(Check::http("/ready"))
            .timeout("5s")
            .migrate(words("python3 -m django migrate")),
    );
    // By their names, these two would come before `store`.
    let worker = "python3 -m celery --app=store.tasks worker --pool=solo --without-gossip --without-mingle --without-heartbeat";
    let crashes = std::env::var("WORKER_CRASHES").is_ok_and(|value| value == "yes");
    let worker = if crashes {
        "timeout 12 sleep 60"
    } else {
        worker
    };
    shop.add(
        service("celery")
            .on([nodes[0], nodes[2]])
            .command(words(worker)),
    );
    let nightly = shop.add(
        service("nightly")
            .on(nodes)
            .schedule("03:00")
            .command(words("python3 -m django migrate --check")),
    );
    for claim in &mut shop.survives {
        claim.value = claim.value.clone().except(&nightly);
    }

    for component in &mut shop.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(edge) = component.downcast_mut::<Nginx>() {
            *edge = edge
                .clone()
                .certificate(Certificate::new("store").covers(DOMAIN))
                .serves(VirtualHost::new(DOMAIN).route("/", store.http()));
        }
    }
    shop
}
