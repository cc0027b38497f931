//! The smallest clusters that the rules of `service` refuse.

use super::site::{NODES, empty};
use lurus_spec::prelude::*;
use lurus_spec::product::service::Check;

/// new-api speaks to one Redis server, and is given a cluster.
pub(crate) fn l1211() -> Cluster {
    let mut cluster = empty();
    let redis = cluster.add(RedisCluster::new("redis").on(NODES));
    cluster.add(
        Service::new("new-api", ImageRef::new("app"))
            .on(NODES)
            .speaks(RedisClient::Single)
            .env("REDIS_CONN_STRING", redis.urls()),
    );
    cluster
}

/// A variable that is set twice, and one that is a setting and a secret.
pub(crate) fn l1212() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("MODE", "release")
            .env("MODE", "debug")
            .env("SESSION", "none")
            .secret("SESSION", "session-secret"),
    );
    cluster
}

/// Secrets in the text of variables: in a URL, under a name that says so, and a key. Another key is in a file.
pub(crate) fn l1213() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("PG_DSN", "postgresql://web:hunter2@db.example.com/web")
            .env("SESSION_SECRET", "correct horse")
            .env("MAX_TOKEN", "4096")
            .env("DOCS", "https://example.com/a:b@c")
            .env("SIGNER", "-----BEGIN PRIVATE KEY-----")
            .file("/etc/web/key.pem", "-----BEGIN RSA PRIVATE KEY-----\n"),
    );
    cluster
}

/// Probes, metrics and a variable of ports that the services do not have, a tool with nothing to ask, and two ports of one name.
pub(crate) fn l1214() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .port("http", port!(18100))
            .readiness(Check::http("/readyz").at("htpp"))
            .env("ADMIN_PORT", Own::port("admin")),
    );
    cluster.add(
        Service::new("worker", ImageRef::new("app"))
            .on(NODES)
            .metrics("/metrics")
            .probe_with(ProbeTool::Wget),
    );
    cluster.add(
        Service::new("mail", ImageRef::new("app"))
            .on(NODES)
            .port("smtp", 2525)
            .port("smtp", 2526),
    );
    cluster
}

/// Instances that cannot all listen: untold ports, none at all, two of one, and a number that is too high.
pub(crate) fn l1215() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("gateway", ImageRef::new("app"))
            .on(NODES)
            .replicas(2)
            .port("http", port!(18100)),
    );
    cluster.add(
        Service::new("idle", ImageRef::new("app"))
            .on(NODES)
            .replicas(0),
    );
    cluster.add(
        Service::new("sync", ImageRef::new("app"))
            .on(NODES)
            .singleton()
            .replicas(2),
    );
    cluster.add(
        Service::new("last", ImageRef::new("app"))
            .on(NODES)
            .replicas(2)
            .port("http", port!(65535))
            .env("PORT", Own::port("http")),
    );
    cluster
}

/// A stop that waits less long than a request may take.
pub(crate) fn l1216() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .timeout("300s")
            .drain("30s"),
    );
    cluster
}

/// Two services whose pools together are more than PostgreSQL has connections.
pub(crate) fn l1217() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("web"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("PG_DSN", pg.primary().dsn("web"))
            .pool(pg.primary(), 50),
    );
    cluster.add(
        Service::new("report", ImageRef::new("app"))
            .on(NODES)
            .env("PG_DSN", pg.replica().dsn("web"))
            .pool(pg.replica(), 20),
    );
    cluster
}

/// A nightly task with a port and a readiness.
pub(crate) fn l1218() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("report", ImageRef::new("app"))
            .on([NODES[0]])
            .schedule("03:00")
            .port("http", 8000)
            .readiness(Check::http("/readyz")),
    );
    cluster
}

/// Files and a directory that would hide a folder of the image, or one another.
pub(crate) fn l1219() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("worker", ImageRef::new("app"))
            .on(NODES)
            .file("/etc/worker/a.toml", "")
            .file("/etc/worker/a.toml", "")
            .file("/etc/worker/a.toml/b.toml", "")
            .writes("/usr"),
    );
    cluster
}

/// A migration whose only way to the database is a transaction pool.
pub(crate) fn l1229() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let pool = PgBouncer::new("pool").on(NODES).session_mode(false);
    let pool = cluster.add(pool.postgres(&pg));
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("DATABASE_URL", pool.primary().dsn("app"))
            .migrate(["python", "manage.py", "migrate"]),
    );
    cluster
}

/// A volume on each of three hosts, one that is shared with another host, and one that is misspelled.
pub(crate) fn l1220() -> Cluster {
    let mut cluster = empty();
    let app = |name| Service::new(name, ImageRef::new("app"));
    cluster.add(app("shop").on(NODES).volume("uploads", "/uploads", "1GiB"));
    let wiki = cluster.add(app("wiki").on([NODES[0]]).volume("pages", "/pages", "1GiB"));
    cluster.add(app("far").on([NODES[1]]).shares(&wiki, "pages", "/pages"));
    cluster.add(app("near").on([NODES[0]]).shares(&wiki, "page", "/pages"));
    cluster
}

/// Redis by the name of its host, and by a name that only `local` resolves.
pub(crate) fn l1221() -> Cluster {
    let mut cluster = empty();
    cluster.add(Redis::new("cache").on([NODES[0]]));
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("REDIS_HOST", "cache-1")
            .env("QUEUE_URL", "redis://node-1:6379/1")
            .env("MAIL_URL", "smtp://node-1:25"),
    );
    cluster
}

/// A public port that the service does not have.
pub(crate) fn l1222() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("mail", ImageRef::new("app"))
            .on(NODES)
            .port("smtp", 2525)
            .public("smpt"),
    );
    cluster
}

/// One host of three NATS servers, and of two load balancers that are not beside every instance.
pub(crate) fn l0419() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("web"));
    let two = [NODES[0], NODES[1]];
    cluster.add(HaProxy::new("haproxy").on(two).postgres(&pg));
    let nats = cluster.add(Nats::new("nats").on(NODES));
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("DB", pg.primary().host() + ":" + pg.primary().port())
            .env("NATS", nats.host() + ":" + nats.port())
            .env("DB_PASSWORD", pg.primary().password())
            .env("NATS_PASSWORD", nats.password()),
    );
    cluster
}

/// A key as an argument.
pub(crate) fn l1285() -> Cluster {
    let mut cluster = super::site::empty();
    let password = cluster.key("owner-password", Key::any());
    let web = Service::new("web", ImageRef::new("app")).on(super::site::NODES);
    cluster.add(web.setup(args!["create-owner", "--password", &password]));
    cluster
}
