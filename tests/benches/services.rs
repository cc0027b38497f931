//! A cluster with any number of services.

use lurus_spec::literal::Ip;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;

/// So many services on three hosts. Each has its own site, and uses a database and a cache.
pub(crate) fn services(count: u16) -> Cluster {
    let (lan, image) = (NetworkRef::new("lan"), ImageRef::new("web"));
    let hosts = ["node-1", "node-2", "node-3"].map(HostRef::new);
    let rows = (11..).zip(hosts).map(|(number, host)| {
        Host::new(host.host_name(), 16, size!("512GiB"), size!("4000GiB"))
            .at(name!("lan"), Ip::new(10, 0, 0, number))
    });
    let network = Network::new(name!("lan"), cidr!("10.0.0.0/24"), ip!("10.0.0.1"));
    let mut images = sample::clusters()[0].inventory.images().to_vec();
    images.retain(|pin| pin.name != name!("web"));
    images.push(ImagePin::new(name!("web"), image!("example.com/web:1.0.0")));
    let inventory = Inventory::new(vec![network], rows.collect(), images);
    let mut cluster = Cluster::new("services", inventory)
        .network(lan)
        .trusts(lan)
        .book(Language::English)
        .without_target("local");
    let etcd = cluster.add(Etcd::new("etcd").on(hosts));
    let pg = Patroni::new("pg").on(hosts).etcd(&etcd).database("app");
    let pg = cluster.add(pg.memory("128GiB").max_connections(4000));
    cluster.add(HaProxy::new("haproxy").on(hosts).postgres(&pg));
    let cache = Redis::new("cache").on([hosts[0]]);
    let cache = cluster.add(cache.may_be_lost("it is a cache"));
    let certificate = Certificate::new("web").covers("*.example.com");
    let mut edge = Nginx::new("edge").on(hosts).certificate(certificate);
    for number in 0..count {
        let service = Service::new(format!("s{number}").as_str(), image)
            .on(hosts)
            .memory("256MiB")
            .user(10001)
            .port("http", 20000 + number)
            .env("PORT", Own::port("http"))
            .env("DATABASE_URL", pg.primary().dsn("app"))
            .env("REDIS_URL", cache.url().optional())
            .env("REDIS_CA_FILE", cache.url().ca_file())
            .readiness(Check::http("/"));
        let service = cluster.add(service);
        let site = VirtualHost::new(format!("s{number}.example.com").as_str());
        edge = edge.serves(site.route("/", service.http()));
    }
    cluster.add(edge);
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(hosts));
    let prometheus = Prometheus::new("prometheus").on(hosts).memory("32GiB");
    cluster.add(prometheus.alertmanager(&alertmanager));
    cluster.add(NodeExporter::new("node-exporter").on(hosts));
    let backups = Backups::new("backups").on([hosts[2]]).of(&pg);
    let backups = cluster.add(backups.disk("900GiB").passphrase_stored("the safe"));
    cluster.survives_within(Loss::of(1).hosts().except(&cache).except(&backups), "30s")
}
