//! The clusters of `lurus new shop`, with the edits of the inventory that `tests/cluster/hosts/shop.sh` makes.
//!
//! In: variables. `SSH_PORT` and `OPEN_PORT` are `ssh_port` and one of `open_ports` of node-3, and `WEB_IMAGE` is the image `web`.
//! `NATS_IMAGE` adds the applications for drivers that the template has no values for.
//! `STORE_IMAGE` adds a Django application, and `GALLERY_IMAGE` two services with a volume.
//! `CACHE_MEMORY` and `RELEASE` make the edits of the tutorial, and `NGINX_EXPORTER_IMAGE` replaces that image.
//! `PUSHED_PIN` and `PUSHED_IMAGE` are a line that `images --push` adds to `spec/images.toml`.
//! `WITHOUT_LOCAL_RANGE` removes `local` from the network, as in repositories before 0.5.0.
//! With `WORKER_CRASHES=yes`, the worker of that application exits some seconds after each start.
//! `MAILER` adds a service with a third-party secret. `BUCKET_URL` replaces both clusters with those of the test of restores.
//! With `OFFSITE`, it is the object store of the cluster in `offsite.rs` instead.
//! `FORMER` takes the template of the last release. `VARIANT` and `ACME_ROOT` are explained in `variants.rs`.
//! `KUBERNETES_STAGE` takes the clusters of `kubernetes.rs`.
//! Out: the commands, for the edited description.

// The literal macros refer to this name.
extern crate lurus as lurus_spec;

mod kubernetes;
mod offsite;
mod one_host;
mod recoverable;
mod store;
mod tutorial;
mod uploads;
mod variants;

use std::process::ExitCode;
use std::str::FromStr;

use lurus::authoring::{Described as _, Host, ImagePin, Network};
use lurus::prelude::*;

fn main() -> ExitCode {
    lurus::run(|| {
        if let Some(bucket) = variable::<String>("BUCKET_URL") {
            return match variable::<String>("OFFSITE") {
                Some(stage) => vec![offsite::cluster(&stage, &bucket)],
                None => vec![recoverable::cluster(bucket)],
            };
        }
        if let Some(stage) = variable("KUBERNETES_STAGE") {
            return kubernetes::clusters(stage);
        }
        if let Some(variant) = variable::<String>("VARIANT") {
            return vec![variants::cluster(&variant).may_be_lost("only tests write to it")];
        }
        let clusters = template().into_iter().map(edited);
        match variable("NATS_IMAGE") {
            Some(image) => clusters
                .take(1)
                .flat_map(|shop| with_drivers(shop, &image))
                .collect(),
            None => clusters.collect(),
        }
    })
}

fn template() -> Vec<Cluster> {
    match std::env::var("FORMER") {
        Ok(_) => frozen::clusters(),
        Err(_) => shop::clusters(),
    }
}

/// The cluster with a service for postgres.js, and a second one with NATS.
fn with_drivers(mut shop: Cluster, nats: &Image) -> [Cluster; 2] {
    let nodes = ["node-1", "node-2", "node-3"].map(HostRef::new);
    let idle = |name| {
        let service = Service::new(name, ImageRef::new("web")).on(nodes);
        service.command(["sleep", "1000000"])
    };
    let dsn = Patroni::new("pg").reference().primary().dsn("app");
    shop.add(
        idle("reports")
            .env("NODE_EXTRA_CA_CERTS", dsn.ca_file())
            .env("DATABASE_URL", dsn.without_ca_file()),
    );

    let network = Network::new(name!("bus"), cidr!("10.9.0.0/24"), ip!("10.9.0.1"));
    let addresses = [ip!("10.9.0.11"), ip!("10.9.0.12"), ip!("10.9.0.13")];
    let hosts = shop.inventory.hosts().iter().zip(addresses);
    let hosts = hosts.map(|(host, address)| {
        Host::new(host.name.clone(), 4, size!("8GiB"), size!("100GiB")).at(name!("bus"), address)
    });
    let mut images = shop.inventory.images().to_vec();
    images.push(ImagePin::new(name!("nats"), nats.clone()));
    let mut queue = Cluster::new(
        "queue",
        Inventory::new(vec![network], hosts.collect(), images),
    )
    .network(NetworkRef::new("bus"))
    .trusts(NetworkRef::new("bus"));
    let url = queue
        .add(
            Nats::new("nats")
                .on(nodes)
                .may_be_lost("only tests write to it"),
        )
        .url();
    queue.add(
        idle("worker")
            .env("NATS_CA_FILE", url.ca_file())
            .env("NATS_URL", url),
    );
    [shop, queue]
}

fn edited(mut cluster: Cluster) -> Cluster {
    let local = cluster.inventory.local_range(&name!("lan")).cloned();
    if let Some(image) = variable("STORE_IMAGE").filter(|_| !cluster.development) {
        cluster = store::with_store(cluster, image);
    }
    if let Some(image) = variable("GALLERY_IMAGE").filter(|_| !cluster.development) {
        cluster = uploads::with_uploads(cluster, image);
    }
    if let Some(memory) = variable("CACHE_MEMORY") {
        cluster = tutorial::with_cache(cluster, memory);
    }
    if let Some(release) = variable::<String>("RELEASE").filter(|_| !cluster.development) {
        cluster = tutorial::with_application(cluster, &release, tutorial::MIGRATION);
    }
    if std::env::var("MAILER").is_ok() && !cluster.development {
        cluster.secret("mail-token");
        let mailer =
            Service::new("mailer", ImageRef::new("web")).on(["node-1", "node-2"].map(HostRef::new));
        cluster.add(
            mailer
                .command(["sleep", "1000000"])
                .file(
                    "/etc/mail.conf",
                    "token=" + Value::from(secret!("mail-token")),
                )
                .env("MAIL_TOKEN", secret!("mail-token")),
        );
    }
    let before = &cluster.inventory;
    let hosts = before.hosts().iter().cloned().map(host).collect();
    let mut images: Vec<_> = before.images().iter().cloned().map(image).collect();
    if let (Some(name), Some(image)) = (variable("PUSHED_PIN"), variable("PUSHED_IMAGE")) {
        images.push(ImagePin::new(name, image));
    }
    let mut inventory = Inventory::new(before.networks().to_vec(), hosts, images);
    if let Some(range) = local.filter(|_| std::env::var("WITHOUT_LOCAL_RANGE").is_err()) {
        inventory = inventory.with_local_range(name!("lan"), range);
    }
    cluster.inventory = inventory;
    cluster
}

fn host(mut host: Host) -> Host {
    if host.name.as_str() != "node-3" {
        return host;
    }
    if let Some(port) = variable("SSH_PORT") {
        host = host.with_ssh_port(port);
    }
    if let Some(port) = variable("OPEN_PORT") {
        host = host.open_port(port);
    }
    host
}

fn image(pin: ImagePin) -> ImagePin {
    let image = match pin.name.as_str() {
        "web" => variable("WEB_IMAGE"),
        "nginx-exporter" => variable("NGINX_EXPORTER_IMAGE"),
        _ => None,
    };
    match image {
        Some(image) => ImagePin::new(pin.name, image),
        None => pin,
    }
}

fn variable<T: FromStr>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok()?;
    let value = text.parse().ok();
    assert!(value.is_some(), "{name} cannot be {text}");
    value
}
