//! For `tests/cluster/hosts/restore.sh`: one store of each kind with backups in a bucket.

use lurus::authoring::{DiskKind, HostName, Ip};
use lurus::authoring::{Host, ImagePin};
use lurus::prelude::*;

use crate::uploads::with_uploads;
use crate::variable;

pub(crate) fn cluster(bucket: String) -> Cluster {
    let template = shop::inventory::production::inventory();
    let image = |name| variable::<Image>(name).expect("the test sets it");
    let mut images = template.images().to_vec();
    images.push(ImagePin::new(name!("nats"), image("NATS_IMAGE")));
    images.push(ImagePin::new(
        name!("clickhouse"),
        image("CLICKHOUSE_IMAGE"),
    ));

    let nodes = ["node-1", "node-2", "node-3"].map(HostRef::new);
    let hosts = template
        .hosts()
        .iter()
        .map(|own| host(own.name.clone(), own.addresses[0].ip));
    let inventory = Inventory::new(template.networks().to_vec(), hosts.collect(), images);
    let lan = NetworkRef::new("lan");
    let mut shop = Cluster::new("shop", inventory)
        .network(lan)
        .trusts(lan)
        .encryption(Encryption::Off);
    let etcd = shop.add(Etcd::new("etcd").on(nodes));
    let pg = Patroni::new("pg").on(nodes).etcd(&etcd);
    let pg = shop.add(pg.database("app").loop_wait("2s"));
    shop.add(HaProxy::new("haproxy").on(nodes).postgres(&pg));
    let cache = shop.add(Redis::new("cache").on([nodes[0]]));
    let orders = Stream::new("ORDERS").subject("orders").max_bytes("64MiB");
    let nats = shop.add(Nats::new("nats").on(nodes).stream(orders));
    let logs = shop.add(
        ClickHouse::new("logs")
            .on([nodes[1]])
            .memory("2GiB")
            .disk("5GiB"),
    );
    shop.add(
        Service::new("web", ImageRef::new("web"))
            .on([nodes[0], nodes[1]])
            .memory("64MiB")
            .port("http", 8000)
            .command(["busybox", "httpd", "-f", "-p", "8000", "-h", "/www"])
            .file("/www/index.html", "It runs.\n")
            .env("DATABASE_URL", pg.primary().dsn("app"))
            .env("REDIS_URL", cache.url())
            .env("NATS_URL", nats.url())
            .readiness(Check::http("/")),
    );
    shop.add(
        Backups::new("backups")
            .on([nodes[2]])
            .of(&pg)
            .of(&cache)
            .of(&nats)
            .of(&logs)
            .disk("30GiB")
            .s3(Bucket::new(bucket, "backups"))
            .passphrase_stored("a safe"),
    );
    let mut shop = with_uploads(shop, image("GALLERY_IMAGE"));
    shop.recovers.clear();
    shop
}

pub(crate) fn host(name: HostName, address: Ip) -> Host {
    Host::new(name, 4, size!("16GiB"), size!("100GiB"))
        .at(name!("lan"), address)
        .disk_kind(DiskKind::Ssd)
}
