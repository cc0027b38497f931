//! The two clusters of `tests/cluster/sequence`, which edits `spec/settings` in place of Rust, so that no step waits for rustc.
//! The last release compiles this file too, with `tests/releases/missing.rs`.

// The literal macros refer to this name.
extern crate lurus as lurus_spec;

use std::any::Any;
use std::process::ExitCode;

use lurus::authoring::DiskKind;
use lurus::authoring::{Described as _, Host, ImagePin};
use lurus::prelude::*;

const LAN: NetworkRef = NetworkRef::new("lan");

fn main() -> ExitCode {
    lurus::run(|| clusters(std::fs::read_to_string("spec/settings").unwrap().leak()))
}

/// The unit tests of the commands plan for these too.
pub(crate) fn clusters(settings: &'static str) -> Vec<Cluster> {
    let settings = Settings(settings);
    let mut clusters = vec![match settings.get("virtual-ip") {
        Some(address) => light(settings, address),
        None => production(settings),
    }];
    clusters.extend(settings.get("staging").map(|_| staging(settings)));
    clusters
}

/// Lines of a key and its value.
#[derive(Clone, Copy)]
struct Settings(&'static str);

impl Settings {
    fn all(self, key: &str) -> impl Iterator<Item = &'static str> {
        let lines = self.0.lines();
        lines.filter_map(move |line| line.strip_prefix(key)?.strip_prefix(' '))
    }

    fn get(self, key: &str) -> Option<&'static str> {
        self.all(key).next()
    }

    fn pairs(self, key: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.all(key).filter_map(|value| value.split_once(' '))
    }

    /// An empty cluster on the hosts that have this key.
    fn cluster(self, name: &'static str, key: &str) -> Cluster {
        let hosts = self.pairs(key).map(|(name, address)| {
            let host = Host::new(name.parse().unwrap(), 4, size!("8GiB"), size!("100GiB"))
                .at(name!("lan"), address.parse().unwrap())
                .disk_kind(DiskKind::Ssd);
            let own = |key| self.pairs(key).filter(move |(own, _)| *own == name);
            let host = own("public").fold(host, |host, (_, ip)| host.public(ip.parse().unwrap()));
            own("ipv6").fold(host, |host, (_, ip)| host.public_ipv6(ip.parse().unwrap()))
        });
        let images = self
            .pairs("image")
            .map(|(name, image)| ImagePin::new(name.parse().unwrap(), image.parse().unwrap()));
        let networks = shop::inventory::production::inventory().networks().to_vec();
        let inventory = Inventory::new(networks, hosts.collect(), images.collect());
        Cluster::new(name, inventory).network(LAN).trusts(LAN)
    }
}

fn production(settings: Settings) -> Cluster {
    let hosts = Vec::from_iter(settings.pairs("host").map(|(name, _)| HostRef::new(name)));
    let system = match settings.get("template") {
        Some("released") => frozen::system,
        _ => shop::system,
    };
    let mut shop = system(settings.cluster("shop", "host"), &hosts, "shop.example.com");
    match settings.get("encryption") {
        Some("default") => shop.encryption = None,
        Some(_) => shop = shop.encryption(Encryption::Off),
        None => {}
    }
    edit(&mut shop, |etcd: Etcd| etcd.on(hosts.clone()));
    edit(&mut shop, |cache: Redis| {
        cache.max_memory(settings.get("cache-memory").unwrap())
    });
    edit(&mut shop, |mut pg: Patroni| {
        for (name, value) in settings.pairs("parameter") {
            pg = match name {
                "max_connections" => pg.max_connections(value.parse::<u32>().unwrap()),
                _ => pg.parameter(name, value),
            };
        }
        pg.on(hosts.iter().copied().take(4))
    });
    if hosts.len() == 1 {
        edit(&mut shop, |it: Prometheus| it.memory("384MiB"));
        edit(&mut shop, |backups: Backups| backups.disk("26GiB"));
    }
    if hosts.len() == 1 || settings.get("single").is_some() {
        edit(&mut shop, |pg: Patroni| pg.on([hosts[0]]));
        shop.survives.clear();
        shop = shop.without_failover();
    }
    if let Some(keep) = settings.get("keep") {
        edit(&mut shop, |backups: Backups| backups.keep(keep));
    }
    let database = Patroni::new("pg").reference().primary().dsn("app");
    edit(&mut shop, |_: Service| {
        application(settings, &hosts)
            .env("DATABASE_URL", database.clone())
            .migrate(["python3", "/ledger.py", "migrate"])
    });
    if let Some(name) = settings.get("pool") {
        let pool = PgBouncer::new(name).on(hosts.clone());
        let pool = shop.add(pool.postgres(&Patroni::new("pg").reference()));
        let migrate = "DATABASE_URL=$DIRECT_URL exec python3 /ledger.py migrate";
        edit(&mut shop, |_: Service| {
            application(settings, &hosts)
                .env("DATABASE_URL", pool.primary().dsn("app"))
                .env("DIRECT_URL", database.clone())
                .migrate(["sh", "-c", migrate])
        });
    }
    if let Some(name) = settings.get("key") {
        let key = shop.key(name, Key::hex(64).never_rotated());
        edit(&mut shop, |web: Service| web.env("LEDGER_KEY", key.clone()));
    }
    match settings.get("bucket") {
        Some(url) => with_uploads(shop, url),
        None if shop.survives.is_empty() => shop.may_be_lost("its backups may share its host"),
        None => shop,
    }
}

/// One server, with uploads and an off-site copy.
fn with_uploads(mut shop: Cluster, bucket: &'static str) -> Cluster {
    let web = Service::new("web", ImageRef::new("web")).reference();
    edit(&mut shop, |web: Service| {
        web.user(10001)
            .volume("uploads", "/uploads", "1GiB")
            .instances_share_volumes()
            .env("UPLOADS", "/uploads")
    });
    edit(&mut shop, |backups: Backups| {
        backups.of(&web).offsite(Bucket::new(bucket, "offsite"))
    });
    edit(&mut shop, |etcd: Etcd| etcd.memory("256MiB"));
    edit(&mut shop, |pg: Patroni| pg.disk("30GiB"));
    shop.recovers[0].value = shop.recovers[0].value.clone().losing("3m");
    let claim = Recovery::to(&Backups::new("backups").reference()).of(&web);
    shop.recovers(claim.losing("10h").within("30m"))
}

/// The stores and the edge of the example that the template lacks.
fn light(settings: Settings, virtual_ip: &'static str) -> Cluster {
    let mut hosts = Vec::from_iter(settings.pairs("host").map(|(name, _)| HostRef::new(name)));
    let mut stores = Vec::from_iter(settings.all("store").map(HostRef::new));
    // These have only further servers of NATS and Consul.
    let servers = Vec::from_iter(settings.all("server").map(HostRef::new));
    hosts.retain(|host| !stores.contains(host) && !servers.contains(host));
    let agents = stores.clone();
    if stores.is_empty() {
        stores.clone_from(&hosts);
    }
    let on = || hosts.iter().copied();
    let mut shop = settings
        .cluster("shop", "host")
        .encryption(Encryption::Off)
        .book(Language::English)
        .journal("2GiB");
    let replicas = settings.get("redis-replicas").unwrap_or("1");
    let replicas: u32 = replicas.parse().unwrap();
    let redis = shop.add(
        RedisCluster::new("redis")
            .on(stores.clone())
            .replicas(replicas)
            .max_memory("64MiB"),
    );
    let usage = Stream::new("USAGE").subject("usage.>").max_bytes("64MiB");
    let nats = Nats::new("nats").on([stores, servers.clone()].concat());
    let nats = shop.add(nats.stream(usage));
    shop.add(HaProxy::new("haproxy").on(on()).nats(&nats, 4223));
    let consul = Consul::new("consul").on(on().chain(servers));
    let consul = consul.may_be_lost("only tests write to its KV store");
    shop.add(consul.agents(agents).ui());
    let web = shop.add(
        application(settings, &hosts)
            .env("REDIS_ADDRS", redis.addresses())
            .env("REDIS_PASSWORD", redis.password())
            .env("NATS_URL", nats.url())
            .timeout("150s"),
    );
    let caddy = shop.add(
        Caddy::new("caddy")
            .on(on())
            .with(Route::new("/", web.http()).streaming()),
    );
    let site = VirtualHost::new("shop.example.com").with(Route::new("/", caddy.http()).streaming());
    let edge = shop.add(
        Nginx::new("edge")
            .on(on())
            .certificate(Certificate::new("web").covers("shop.example.com"))
            .buffer_on_disk()
            .serves(site),
    );
    let address: lurus::authoring::Ip = virtual_ip.parse().unwrap();
    let vip = shop.add(
        Vip::new("vip", address)
            .on(on())
            .leads_to(&edge)
            .interface("eth0"),
    );
    shop.omit(&vip, "local");
    let backups = shop.add(
        Backups::new("backups")
            .on(on().rev().take(1))
            .of(&redis)
            .of(&nats)
            .disk("20GiB")
            .data("128MiB")
            .changes("128MiB")
            .passphrase_stored("the sealed secrets"),
    );
    shop.survives_within(Loss::of(1).hosts().except(&backups), "30s")
}

fn application(settings: Settings, hosts: &[HostRef]) -> Service {
    let release = settings.get("release").unwrap();
    let is_bad = release.starts_with("bad");
    Service::new("web", ImageRef::new("web"))
        .on(hosts.iter().copied())
        // The image is built on that of PostgreSQL.
        .anonymous_volume("/var/lib/postgresql")
        .replicas(if hosts.len() == 1 { 2 } else { 1 })
        .port("http", 8000)
        .env("PORT", Own::port("http"))
        .env("RELEASE", release)
        .readiness(Check::http("/ready"))
        .start_timeout(if is_bad { "20s" } else { "3m" })
}

fn staging(settings: Settings) -> Cluster {
    let mut staging = settings.cluster("shop-staging", "staging").disposable();
    let host = [HostRef::new("staging")];
    let etcd = staging.add(Etcd::new("etcd").on(host));
    let pg = Patroni::new("pg").on(host).etcd(&etcd).database("app");
    staging.add(pg.may_be_lost("only tests write to it"));
    staging
}

fn edit<T: Any + Clone>(cluster: &mut Cluster, change: impl Fn(T) -> T) {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(component) = component.downcast_mut::<T>() {
            *component = change(component.clone());
        }
    }
}
