//! The description that a layout stands for. The service `web` is a client of every store.

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;
use lurus_spec::product::postgres::Postgres;
use lurus_spec::product::service::ServiceRef;

use super::layout::{Claim, Layout, host};
use crate::rules::site::images;

const DATA: NetworkRef = NetworkRef::new("data");

/// The components that listen on the network `app`, if the site has one.
const APP_NETWORK_COMPONENTS: &[&str] = &["web", "api", "aproxy", "caddy", "nginx", "vip"];
const DATA_NETWORK_COMPONENTS: &[&str] = &[
    "pg",
    "etcd",
    "proxy",
    "pool",
    "backups",
    "redis",
    "rproxy",
    "rc",
    "nats",
    "nproxy",
    "jobs-proxy",
    "worker-proxy",
    "prometheus",
];

pub(super) fn describe(layout: &Layout, claims: &[Claim]) -> Cluster {
    let app = NetworkRef::new(if layout.has("nets") { "app" } else { "data" });
    let mut cluster = Cluster::new("t", inventory(layout))
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
        .without_target("local")
        .book(Language::English)
        .without_connection_files();
    if app != DATA {
        cluster = cluster.trusts(app);
    }
    if layout.has("tls") {
        cluster = cluster.encryption(Encryption::Required);
    }
    if layout.has("operators") {
        cluster = cluster.operators("10.9.0.0/24");
    }
    let second = ["jobs-proxy", "worker-proxy"].into_iter().find_map(|name| {
        let proxy = HaProxy::new(name).on(layout.hosts_of(name)?);
        Some(proxy.write_port(5010).read_port(5011).stats_port(8408))
    });
    let mut parts = Parts {
        layout,
        cluster,
        app,
        second_proxy: second,
        variables: Vec::new(),
    };
    parts.postgres();
    parts.redis();
    parts.redis_cluster();
    parts.nats();
    parts.consul();
    parts.api();
    let web = parts.web();
    parts.edge(&web);
    parts.monitoring();
    if let Some(second) = parts.second_proxy {
        parts.cluster.add(second);
    }
    claims.iter().fold(parts.cluster, with_claim)
}

fn with_claim(cluster: Cluster, claim: &Claim) -> Cluster {
    let mut loss = match claim.loss {
        "1h" => Loss::of(1).hosts(),
        "2h" => Loss::of(2).hosts(),
        "1z" => Loss::of(1).zones(),
        zone => Loss::zone(zone),
    };
    loss.except
        .extend(claim.except.iter().map(|name| name.parse().unwrap()));
    match claim.seconds {
        Some(seconds) => cluster.survives_within(loss, format!("{seconds}s")),
        None => cluster.survives(loss),
    }
}

/// With `nets=sparse`, a host is only on the networks of its components, and a router joins the two.
fn inventory(layout: &Layout) -> Inventory {
    let names = &["data", "app"][..1 + usize::from(layout.has("nets"))];
    let networks = names.iter().enumerate().map(|(net, name)| {
        let (range, router) = (format!("10.0.{net}.0/24"), format!("10.0.{net}.1"));
        Network::new(
            name.parse().unwrap(),
            range.parse().unwrap(),
            router.parse().unwrap(),
        )
    });
    let hosts = layout.zones().chars().enumerate().map(|(number, zone)| {
        let runs = |components: &[&str]| {
            let mut placed = components.iter().filter_map(|name| layout.hosts_of(name));
            placed.any(|hosts| hosts.contains(&host(number)))
        };
        let needs = [
            runs(DATA_NETWORK_COMPONENTS) || !runs(APP_NETWORK_COMPONENTS) || layout.has("consul"),
            runs(APP_NETWORK_COMPONENTS),
        ];
        let mut host_entry = Host::new(
            host(number).host_name(),
            16,
            size!("64GiB"),
            size!("1000GiB"),
        )
        .disk_kind(DiskKind::Ssd)
        .zone(zone.to_string().parse().unwrap());
        for (net, name) in names.iter().enumerate() {
            if needs[net] || layout.get("nets") != Some("sparse") {
                let address = format!("10.0.{net}.{}", 10 + number);
                host_entry = host_entry.at(name.parse().unwrap(), address.parse().unwrap());
            }
        }
        host_entry
    });
    let release = if layout.has("patroni3") {
        "3.3.8"
    } else {
        "4.1.6"
    };
    let pins = images().into_iter().map(|pin| {
        let image = match pin.name.as_str() {
            "patroni" => format!("ghcr.io/lurus/patroni:{release}-pg16-backrest2.60.1"),
            _ => return pin,
        };
        ImagePin::new(pin.name, image.parse().unwrap())
    });
    Inventory::new(networks.collect(), hosts.collect(), pins.collect())
}

struct Parts<'l> {
    layout: &'l Layout,
    cluster: Cluster,
    app: NetworkRef,
    /// A second HAProxy, for all stores that have a first one.
    second_proxy: Option<HaProxy>,
    /// Those of `web`. The reader knows by their names which are optional.
    variables: Vec<(&'static str, Value)>,
}

/// Applies the options that `Patroni` and `Citus` share.
macro_rules! elected {
    ($server:expr, $layout:expr, $etcd:expr) => {{
        let server = $server.etcd($etcd).database("app");
        match $layout.get("sync") {
            Some("off") => server.synchronous(false),
            Some(_) => server.synchronous_strict(true),
            None => server,
        }
    }};
}

impl Parts<'_> {
    fn postgres(&mut self) {
        let layout = self.layout;
        let Some((members, voters)) = layout.hosts_of("pg").zip(layout.hosts_of("etcd")) else {
            return;
        };
        let mut etcd = Etcd::new("etcd").on(voters);
        if let Some(timeout) = layout.get("election") {
            etcd = etcd.election_timeout(timeout);
        }
        let etcd = self.cluster.add(etcd);
        if let Some(workers) = layout.number("citus") {
            let citus = Citus::new("pg").on(members).workers(workers);
            let citus = citus.replicas(layout.number("standbys").unwrap_or(1));
            let citus = self
                .cluster
                .add(elected!(citus.max_connections(500), layout, &etcd).memory("8GiB"));
            self.in_front_of(&citus);
        } else {
            let patroni = Patroni::new("pg")
                .on(members)
                .memory_share("50% above 4GiB");
            let patroni = self.cluster.add(elected!(patroni, layout, &etcd));
            self.in_front_of(&patroni);
            if let Some(host) = layout.hosts_of("backups") {
                let backups = Backups::new("backups").on(host).of(&patroni);
                self.cluster.add(backups.passphrase_stored("the safe"));
            }
        }
    }

    fn in_front_of(&mut self, pg: &impl Postgres) {
        let is_shared = self.second_proxy.is_some();
        let routing = |proxy: HaProxy| match is_shared {
            true => proxy.postgres(pg).write_connections(12).read_connections(8),
            false => proxy.postgres(pg),
        };
        let hosts = self
            .layout
            .hosts_of("proxy")
            .expect("PostgreSQL has a proxy");
        self.cluster.add(routing(HaProxy::new("proxy").on(hosts)));
        self.second_proxy = self.second_proxy.take().map(routing);
        let (write, read) = match self.layout.hosts_of("pool") {
            Some(hosts) => {
                let pool = self
                    .cluster
                    .add(PgBouncer::new("pool").on(hosts).postgres(pg));
                (pool.primary(), pool.replica())
            }
            None => (pg.primary(), pg.replica()),
        };
        self.variables.push(("DATABASE_URL", write.dsn("app")));
        if self.layout.has("reads") {
            self.variables.push(("REPLICA_URL", read.dsn("app")));
        }
    }

    fn redis(&mut self) {
        let Some(hosts) = self.layout.hosts_of("redis") else {
            return;
        };
        let mut redis = Redis::new("redis").on(hosts);
        if let Some(replicas) = self.layout.number("minrep") {
            redis = redis.min_replicas(replicas);
        }
        let redis = self.cluster.add(redis);
        self.variables.push(("REDIS_CA", redis.ca_file()));
        let Some(hosts) = self.layout.hosts_of("rproxy") else {
            return self
                .variables
                .push(("OPTIONAL_REDIS_URL", redis.url().optional()));
        };
        self.cluster.add(
            HaProxy::new("rproxy")
                .on(hosts)
                .redis(&redis, 6390)
                .stats_port(8405),
        );
        self.second_proxy = self
            .second_proxy
            .take()
            .map(|proxy| proxy.redis(&redis, 6391));
        self.variables.push(("REDIS_URL", redis.url()));
    }

    fn redis_cluster(&mut self) {
        let layout = self.layout;
        let Some(hosts) = layout.hosts_of("rc") else {
            return;
        };
        let mut redis = RedisCluster::new("rc")
            .on(hosts)
            .shards(layout.number("shards").unwrap_or(3))
            .replicas(layout.number("copies").unwrap_or(1));
        if let Some(timeout) = layout.get("nodetimeout") {
            redis = redis.node_timeout(timeout);
        }
        let redis = self.cluster.add(redis);
        self.variables.extend([
            ("RC_ADDRS", redis.addresses().into()),
            ("RC_PASSWORD", redis.password()),
            ("RC_TLS", redis.tls()),
            ("RC_CA", redis.ca_file()),
        ]);
    }

    fn nats(&mut self) {
        let Some(hosts) = self.layout.hosts_of("nats") else {
            return;
        };
        let mut nats = Nats::new("nats").on(hosts);
        if let Some(replicas) = self.layout.number("stream") {
            nats = nats.stream(Stream::new("EVENTS").replicas(replicas));
        }
        let nats = self.cluster.add(nats);
        if let Some(hosts) = self.layout.hosts_of("nproxy") {
            self.cluster.add(
                HaProxy::new("nproxy")
                    .on(hosts)
                    .nats(&nats, 4223)
                    .stats_port(8406),
            );
            self.second_proxy = self
                .second_proxy
                .take()
                .map(|proxy| proxy.nats(&nats, 4224));
        }
        self.variables
            .extend([("NATS_URL", nats.url()), ("NATS_CA", nats.ca_file())]);
    }

    fn consul(&mut self) {
        let Some(servers) = self.layout.hosts_of("consul") else {
            return;
        };
        let hosts = (0..self.layout.zones().len()).map(host);
        let agents = Vec::from_iter(hosts.filter(|host| !servers.contains(host)));
        let consul = self
            .cluster
            .add(Consul::new("consul").on(servers).agents(agents));
        self.variables.extend([
            ("CONSUL_HTTP_ADDR", consul.http().into()),
            ("CONSUL_CACERT", consul.http().ca_file()),
        ]);
    }

    fn api(&mut self) {
        let Some(api) = self.service("api", 8100) else {
            return;
        };
        let api = self.cluster.add(api);
        let url = self.layout.hosts_of("aproxy").map_or(api.url(), |hosts| {
            let proxy = HaProxy::new("aproxy").network(self.app).on(hosts);
            let proxy = proxy.balances(&api, "http", 8101).stats_port(8407);
            self.cluster.add(proxy).url("http", "http")
        });
        self.variables.push(match self.layout.has("optional") {
            true => ("OPTIONAL_API_URL", url.optional()),
            false => ("API_URL", url),
        });
    }

    fn web(&mut self) -> ServiceRef {
        let web = self.service("web", 8000).expect("each layout has `web`");
        let web = web.replicas(self.layout.number("replicas").unwrap_or(1));
        let variables = self.variables.drain(..);
        self.cluster
            .add(variables.fold(web, |web, (name, value)| web.env(name, value)))
    }

    fn service(&self, name: &'static str, port: u16) -> Option<Service> {
        let service = Service::new(name, ImageRef::new("app"))
            .network(self.app)
            .on(self.layout.hosts_of(name)?)
            .user(1000)
            .port("http", port)
            .env("PORT", Own::port("http"));
        Some(match self.layout.has("ready") {
            true => service.readiness(Check::http("/health")),
            false => service,
        })
    }

    fn edge(&mut self, web: &ServiceRef) {
        let (layout, app) = (self.layout, self.app);
        let route = |to| match layout.has("sticky") {
            true => Route::new("/", to).sticky(),
            false => Route::new("/", to),
        };
        let caddy = layout.hosts_of("caddy").map(|hosts| {
            let is_public = hosts.len() == 1 && !layout.has("nginx");
            let caddy = Caddy::new("caddy")
                .network(app)
                .on(hosts)
                .with(route(web.http()));
            self.cluster.add(if is_public {
                caddy.domain("shop.example.com")
            } else {
                caddy
            })
        });
        let Some(hosts) = layout.hosts_of("nginx") else {
            return;
        };
        let behind = caddy.map_or(route(web.http()), |caddy| Route::new("/", caddy.http()));
        let nginx = self.cluster.add(
            Nginx::new("nginx")
                .network(app)
                .on(hosts)
                .certificate(Certificate::new("shop").covers("shop.example.com"))
                .serves(VirtualHost::new("shop.example.com").with(behind)),
        );
        if let Some(hosts) = layout.hosts_of("vip") {
            let address = if app == DATA {
                ip!("10.0.0.100")
            } else {
                ip!("10.0.1.100")
            };
            let vip = Vip::new("vip", address).network(app).on(hosts);
            self.cluster.add(vip.leads_to(&nginx).interface("eth0"));
        }
    }

    fn monitoring(&mut self) {
        if let Some(hosts) = self.layout.hosts_of("prometheus") {
            let alerts = self
                .cluster
                .add(Alertmanager::new("alerts").on(hosts.clone()));
            self.cluster.add(
                Prometheus::new("prometheus")
                    .on(hosts)
                    .alertmanager(&alerts),
            );
        }
    }
}
