//! Variants of the template's production cluster, by the variable `VARIANT`.
//!
//! | variant | what differs |
//! |---|---|
//! | `acme` | its CA is the test's, whose root certificate is in `ACME_ROOT` |
//! | `provided` | its certificate is provided |
//! | `load` | its certificate is provided, its hosts have `CORES`, and its application is fast |
//! | `pooled` | only PostgreSQL and its proxies, with PgBouncer |
//! | `failover` | the same with backups, NATS behind HAProxy and Redis Cluster, and it claims 30 s |
//! | `rented` | only the edge and an application, on two hosts with public addresses |
//! | `stores` | it is the staging cluster, with only PostgreSQL, etcd and Redis |
//! | `changed` | it is the cluster of `variants/changed.rs` |
//! | `citus` | it is the cluster of `variants/citus.rs` |
//! | `moving` | it is the cluster of `variants/moving.rs` |
//! | `full` | it also has PgBouncer, Redis Cluster, NATS and a virtual IP |

mod changed;
mod citus;
mod moving;

use std::any::Any;

use lurus::authoring::{Described as _, ImagePin};
use lurus::prelude::*;
use shop::inventory::production::hosts::ALL;

use crate::variable;

const WEB: &str = "daemon off; pid /tmp/pid; error_log stderr; events {}
http {
    client_body_temp_path /tmp; proxy_temp_path /tmp; fastcgi_temp_path /tmp; uwsgi_temp_path /tmp; scgi_temp_path /tmp;
    server { listen 8000; access_log off; return 200 page; }
}
";

pub(crate) fn cluster(variant: &str) -> Cluster {
    if variant == "changed" {
        return changed::cluster();
    }
    if variant == "citus" {
        return citus::cluster();
    }
    if variant == "moving" {
        return moving::cluster();
    }
    let mut shop = shop::clusters().remove(0);
    let before = &shop.inventory;
    let pins = [
        (name!("pgbouncer"), image!("edoburu/pgbouncer:v1.26.1-p0")),
        (
            name!("pgbouncer-exporter"),
            image!("quay.io/prometheuscommunity/pgbouncer-exporter:v0.10.2"),
        ),
        (name!("nats"), image!("nats:2.15.4-alpine")),
        (
            name!("nats-exporter"),
            image!("natsio/prometheus-nats-exporter:0.20.3"),
        ),
    ];
    let images = before
        .images()
        .iter()
        .cloned()
        .chain(pins.map(|(name, image)| ImagePin::new(name, image)));
    let mut hosts = before.hosts().to_vec();
    for host in &mut hosts {
        host.memory = size!("16GiB");
        host.cores = variable("CORES").unwrap_or(host.cores);
    }
    shop.inventory = Inventory::new(before.networks().to_vec(), hosts, images.collect());
    let pool = PgBouncer::new("pool")
        .on(ALL)
        .session_mode(false)
        .postgres(&Patroni::new("pg").reference());
    match variant {
        "acme" => edit(&mut shop, |edge: Nginx| {
            edge.acme_directory("https://ca.test:14000/dir")
                .acme_root(variable::<String>("ACME_ROOT").expect("the test sets it"))
        }),
        "provided" => edit(&mut shop, |_: Nginx| {
            let web = Service::new("web", ImageRef::new("web")).reference();
            let edge = Nginx::new("edge")
                .on(ALL)
                .certificate(Certificate::new("web").covers("shop.example.com"));
            edge.serves(VirtualHost::new("shop.example.com").route("/", web.http()))
        }),
        "load" => {
            let web = Service::new("web", ImageRef::new("nginx"))
                .user(101)
                .on(ALL)
                .port("http", 8000);
            let web = web
                .file("/etc/web.conf", WEB)
                .command(["nginx", "-c", "/etc/web.conf"]);
            edit(&mut shop, |_: Service| web.clone());
            edit(&mut shop, |_: Nginx| {
                let certificate = Certificate::new("web").covers("shop.example.com");
                let edge = Nginx::new("edge").on(ALL).certificate(certificate);
                edge.serves(VirtualHost::new("shop.example.com").route("/", web.reference().http()))
            });
        }
        "rented" => shop = rented(shop),
        "pooled" => {
            shop.components
                .retain(|own| ["etcd", "patroni", "haproxy"].contains(&own.kind()));
            shop.survives.clear();
            shop.recovers.clear();
            shop.add(pool);
        }
        "failover" => {
            shop.components
                .retain(|own| ["etcd", "patroni", "haproxy", "backups"].contains(&own.kind()));
            shop.survives.clear();
            shop.recovers.clear();
            shop.add(pool);
            let backups = Backups::new("backups").reference();
            shop = shop.survives_within(Loss::of(1).hosts().except(&backups), "30s");
            let events = Stream::new("EVENTS").subject("events.>").max_bytes("64MiB");
            let nats = Nats::new("nats").on(ALL).max_file_store("1GiB");
            let nats = shop.add(nats.stream(events));
            edit(&mut shop, |haproxy: HaProxy| haproxy.nats(&nats, 4223));
            shop.add(RedisCluster::new("redis").on(ALL).max_memory("64MiB"));
        }
        "stores" => {
            shop = shop::clusters().remove(1);
            shop.components
                .retain(|component| ["etcd", "patroni", "redis"].contains(&component.kind()));
        }
        "full" => {
            // NATS has no proxy here, so its clients cannot keep the template's failover time.
            for claim in &mut shop.survives {
                claim.value.within = None;
            }
            shop.recovers.clear();
            let dsn = shop.add(pool).primary().dsn("app");
            let worker = Service::new("worker", ImageRef::new("web"))
                .on(ALL)
                .command(["sleep", "1000000"]);
            let worker = shop.add(worker.env("DATABASE_URL", dsn));
            shop.connection_files(&worker);
            shop.add(
                RedisCluster::new("redis")
                    .on(ALL)
                    .shards(3)
                    .replicas(1)
                    .max_memory("64MiB"),
            );
            shop.add(
                Nats::new("nats")
                    .on(ALL)
                    .max_file_store("1GiB")
                    .stream(Stream::new("EVENTS").subject("events.>").max_bytes("64MiB")),
            );
            let vip = Vip::new("vip", ip!("10.0.0.100")).on(ALL).interface("eth0");
            let vip = shop.add(vip.leads_to(&Nginx::new("edge").reference()));
            shop.omit(&vip, "local");
        }
        other => panic!("there is no variant {other}"),
    }
    shop
}

/// The edge and the application on two hosts. `PUBLIC` is the beginning of their public addresses, and `RELEASE` what the application logs.
fn rented(shop: Cluster) -> Cluster {
    let (before, on) = (&shop.inventory, || ALL.into_iter().take(2));
    let hosts = (11..).zip(&before.hosts()[..2]).map(|(number, host)| {
        let host = host.clone().open_port("51820/udp".parse().unwrap());
        let host = host.with_ssh_address(format!("2001:db8::{number}").parse().unwrap());
        match variable::<String>("PUBLIC") {
            Some(prefix) => host.public(format!("{prefix}.{number}").parse().unwrap()),
            None => host,
        }
    });
    let inventory = Inventory::new(
        before.networks().to_vec(),
        hosts.collect(),
        before.images().to_vec(),
    );
    let lan = NetworkRef::new("lan");
    let mut shop = Cluster::new("shop", inventory)
        .network(lan)
        .trusts(lan)
        .encryption(Encryption::Off)
        .journal("64MiB");
    let program =
        "echo release $RELEASE; seq 300000 >/tmp/index.html; exec busybox httpd -f -p 8000 -h /tmp";
    let web = Service::new("web", ImageRef::new("web"))
        .on(on())
        .port("http", 8000)
        .env("RELEASE", variable::<String>("RELEASE").unwrap_or_default());
    let web = shop.add(
        web.command(["sh", "-c", program])
            .readiness(Check::http("/")),
    );
    let edge = Nginx::new("edge")
        .on(on())
        .acme(Certificate::new("web").covers("shop.example.com"));
    shop.add(edge.serves(VirtualHost::new("shop.example.com").route("/", web.http())));
    shop.add(NodeExporter::new("node-exporter").on(on()));
    shop
}

pub(crate) fn edit<T: Any + Clone>(shop: &mut Cluster, change: impl Fn(T) -> T) {
    for component in &mut shop.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(component) = component.downcast_mut::<T>() {
            *component = change(component.clone());
        }
    }
}
