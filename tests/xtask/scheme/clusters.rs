//! The clusters of the schemes. `tests/variants` includes this file too.

use lurus_spec::model::{ImagePin, Inventory};
use lurus_spec::prelude::*;
use lurus_spec::{image, name};
use released::inventory::images;
use released::inventory::minimal::{hosts, inventory, networks};

pub(super) const PG: &str = "pg";
pub(super) const HOST: &str = "pg.example.com";
pub(super) const ROLE: &str = "app";
pub(super) const DATABASE: &str = "orders";

const NODES: [HostRef; 3] = [hosts::NODE_1, hosts::NODE_2, hosts::NODE_3];

/// A primary on this host, standbys on the other hosts, and backups.
pub(super) fn streaming(primary: HostRef) -> Cluster {
    // The image of that release cannot keep backups. The new one is built from the others.
    let today = with_images(&[
        ImagePin::new(
            name!("patroni"),
            image!("ghcr.io/lurus/patroni:4.1.5-pg16-backrest2.60.1"),
        ),
        ImagePin::new(name!("postgres"), image!("postgres:16.16-bookworm")),
        ImagePin::new(name!("redis"), image!("redis:7.2.17-alpine")),
        ImagePin::new(name!("nats"), image!("nats:2.14.10-alpine")),
    ]);
    let mut cluster = on_one_engine("e2e-streaming", today);
    let pg = cluster.add(
        Streaming::new(PG)
            .on(NODES)
            .primary(primary)
            .role(ROLE)
            .database(DATABASE),
    );
    let haproxy = HaProxy::new("haproxy").on([hosts::NODE_1, hosts::NODE_2]);
    cluster.add(haproxy.postgres(&pg));
    application(&mut cluster, pg.primary().dsn(DATABASE));
    let cache = cluster.add(Redis::new("cache").on([hosts::NODE_1]).max_memory("64MiB"));
    let backups = cluster.add(
        Backups::new("backups")
            .on([hosts::NODE_3])
            .of(&pg)
            .of(&cache)
            .disk("20GiB")
            .changes("512MiB")
            .passphrase_stored("the files of the test"),
    );
    let claim = || Recovery::to(&backups).within("30m");
    cluster
        .recovers(claim().of(&pg).losing("1m"))
        .recovers(claim().of(&cache).losing("9h"))
}

/// A coordinator and two worker groups, each with a replica.
pub(super) fn citus() -> Cluster {
    let mut cluster = on_one_engine("e2e-citus", inventory());
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(
        Citus::new(PG)
            .on(NODES)
            .etcd(&etcd)
            .role(ROLE)
            .database(DATABASE),
    );
    let haproxy = HaProxy::new("haproxy").on([hosts::NODE_1, hosts::NODE_2]);
    cluster.add(haproxy.postgres(&pg));
    let pool = PgBouncer::new("pgbouncer").on([hosts::NODE_1]);
    let pool = cluster.add(pool.postgres(&pg));
    application(&mut cluster, pool.primary().dsn(DATABASE));
    cluster
}

/// An empty cluster on the hosts of the minimal one. Here they are all the same machine.
#[track_caller]
pub(crate) fn on_one_engine(name: &'static str, inventory: Inventory) -> Cluster {
    let cluster = Cluster::new(name, inventory).network(networks::DATA);
    let mut cluster = cluster.development();
    cluster.omit(TargetFeature::Hosts, "local");
    cluster
}

/// The inventory of `spec/` with these images in place of its own.
pub(crate) fn with_images(pins: &[ImagePin]) -> Inventory {
    let released = inventory();
    let images = released.images().iter().map(|pin| {
        let own = pins.iter().find(|own| own.name == pin.name);
        own.unwrap_or(pin).clone()
    });
    let (networks, sites) = (released.networks(), released.hosts());
    Inventory::new(networks.to_vec(), sites.to_vec(), images.collect())
}

pub(super) fn managed() -> Cluster {
    let mut cluster = on_one_engine("e2e-managed", inventory());
    let pg = cluster.add(
        ManagedPostgres::new(PG)
            .host(HOST)
            .role(ROLE)
            .database(DATABASE)
            .verify(false),
    );
    application(&mut cluster, pg.primary().dsn(DATABASE));
    cluster
}

/// The edge of the guide, Nginx and a Caddy on each host, in front of a WebSocket server: NATS, which has a listener for
/// browsers. The command line configures it, because for the edge it is an application like any other.
pub(super) fn websocket() -> Cluster {
    // The edge of the current release, because its handling of WebSockets when files change is new.
    let caddy = ImagePin::new(name!("caddy"), image!("caddy:2.11.9-alpine"));
    let today = with_images(&[caddy]);
    let mut cluster = on_one_engine("e2e-websocket", today);
    let hosts = [hosts::NODE_1, hosts::NODE_2];
    let listener = r#"echo "websocket { port: $PORT, no_tls: true }" >/tmp/nats.conf"#;
    let live = cluster.add(
        Service::new("live", images::NATS)
            .on(hosts)
            .port("http", 18100)
            .env("PORT", Own::port("http"))
            .command([
                "sh".to_owned(),
                "-ec".to_owned(),
                format!("{listener}; exec nats-server --config /tmp/nats.conf"),
            ])
            .readiness(Check::tcp()),
    );
    let page = cluster.add(
        Service::new("page", images::GATEWAY)
            .on(hosts)
            .port("http", 18110)
            .env("PORT", Own::port("http"))
            .readiness(Check::http("/readyz"))
            .probe_with(ProbeTool::Wget),
    );
    let caddy = cluster.add(
        Caddy::new("caddy")
            .on(hosts)
            .with(Route::new("/live/", live.http()))
            .with(Route::new("/", page.http())),
    );
    cluster.add(
        Nginx::new("nginx")
            .on(hosts)
            .certificate(Certificate::new("lurus-cn").covers("*.lurus.cn"))
            .serves(VirtualHost::new("ai.lurus.cn").route("/", caddy.http())),
    );
    cluster
}

/// An application that is only ready while it reaches its database.
fn application(cluster: &mut Cluster, dsn: Value) {
    cluster.add(
        Service::new("orders", images::GATEWAY)
            .on([hosts::NODE_1])
            .port("http", 18100)
            .env("PORT", Own::port("http"))
            .env("PG_DSN", dsn)
            .readiness(Check::http("/readyz"))
            .probe_with(ProbeTool::Wget)
            .memory("256MiB"),
    );
}
