//! A case for each option of each component. Those whose derived setter takes a text need no line here.

use lurus_spec::component::Component;
use lurus_spec::model::{Described, RuleFile};
use lurus_spec::prelude::*;

use super::case::*;
use super::inventory::{NODES, empty, inventory};

/// Each text option gets the first of these that it accepts.
const TEXTS: &[Text] = &[
    NAMES,
    PORTS,
    SIZES,
    TIMES,
    PATHS,
    RANGES,
    DOMAINS,
    URLS,
    DIRECTIVES,
    PEMS,
    "20%|30%",
    "03:00|04:00",
    "10.9.0.1:2379|10.9.0.2:2379",
    "hz 20|lazyfree-lazy-expire yes",
];

pub(super) const ONE: [HostRef; 1] = [NODES[0]];

pub(super) fn web() -> Service {
    Service::new("web", ImageRef::new("app"))
        .on(ONE)
        .port("http", 8000)
}

pub(super) fn cache() -> Redis {
    Redis::new("cache").on(ONE)
}

fn etcd() -> Etcd {
    Etcd::new("etcd").on(ONE)
}

pub(super) fn pg() -> Patroni {
    Patroni::new("pg")
        .on(ONE)
        .etcd(&etcd().reference())
        .database("app")
}

pub(super) fn backups() -> Backups {
    Backups::new("backups")
        .on([NODES[2]])
        .of(&cache().reference())
        .passphrase_stored("the safe")
}

pub(super) fn prometheus() -> Prometheus {
    Prometheus::new("prometheus").on(ONE)
}

pub(super) fn grafana() -> Grafana {
    Grafana::new("grafana")
        .on(ONE)
        .datasource(&prometheus().reference())
}

pub(super) fn site(name: &str) -> VirtualHost {
    VirtualHost::new(name).route("/", web().reference().http())
}

pub(super) fn edge() -> Nginx {
    Nginx::new("edge")
        .on(ONE)
        .certificate(Certificate::new("all").covers("*.example.com"))
        .serves(site("www.example.com"))
}

pub(super) fn bucket(name: &str) -> Bucket {
    Bucket::new("https://s3.example.com", name)
}

/// A cluster with a component and with those that it needs.
pub(super) fn cluster_with(component: impl Component) -> Cluster {
    let mut cluster = empty(inventory()).disposable().book(Language::English);
    cluster.components = dependencies_of(component.kind());
    cluster.components.push(Box::new(component));
    cluster
}

fn dependencies_of(kind: &str) -> Vec<Box<dyn Component>> {
    match kind {
        "backups" => vec![Box::new(cache())],
        "caddy" | "nginx" => vec![Box::new(web())],
        "citus" | "patroni" => vec![Box::new(etcd())],
        "grafana" | "node-exporter" => vec![Box::new(prometheus())],
        "haproxy" | "pgbouncer" => vec![Box::new(etcd()), Box::new(pg())],
        "vip" => vec![Box::new(web()), Box::new(edge())],
        _ => Vec::new(),
    }
}

fn with_texts<C: Component + Described>(all: &mut Vec<Case>, new: fn() -> C) -> Cases<'_, C> {
    let mut of = Cases::<C>::new(all, C::TYPE, new, |it: C| cluster_with(it));
    for (option, set) in C::TEXTS {
        let is_accepted = |text: &str| set(new(), text).refused().is_empty();
        if let Some(texts) = TEXTS.iter().find(|texts| texts.split('|').all(is_accepted)) {
            of.add(option, texts, *set);
        }
    }
    of
}

/// The cases of a component, beginning with its texts and the setters that all have.
macro_rules! component {
    ($all:ident, $ty:ident, $new:expr) => {{
        let mut of = with_texts::<$ty>($all, $new);
        calls! { of, v;
            HOSTS => on([HostRef::new(v)]),
            NAMES => network(NetworkRef::new(v)),
            NAMES => image(ImageRef::new(v)),
        }
        of
    }};
}

pub(super) fn add(all: &mut Vec<Case>) {
    service(all);
    databases(all);
    stores(all);
    edges(all);
    monitoring(all);
}

fn service(all: &mut Vec<Case>) {
    let mut of = with_texts::<Service>(all, web);
    of.add("image", NAMES, |_, v| Service::new("web", ImageRef::new(v)));
    plain! { of, NUMBERS; replicas user open_files drops_to_user extra_group pids_limit probe_retries }
    flags! { of; singleton by_address writable_root own_init allow_setuid instances_share_volumes }
    calls! { of, v;
        HOSTS => on([HostRef::new(v)]),
        NAMES => network(NetworkRef::new(v)),
        NAMES => accept("L1271", v),
        NAMES => port(v, 7000),
        PORTS => port("admin", v),
        PORTS => fixed_port("admin", v),
        "http" => public(v),
        NAMES => udp(v),
        NAMES => command(["run", v]),
        NAMES => setup([v]),
        NAMES => migrate([v]),
        NAMES => entrypoint([v]),
        NAMES => migrate_entrypoint([v]),
        VARIABLES => env(v, "1"),
        NAMES => env("MODE", v),
        NAMES => env("MODE", Own::first_else("first", v)),
        NAMES => env("DSN", pg().reference().primary().dsn(v)),
        NAMES => env("DSN", pg().reference().primary().user(v).dsn("app")),
        NAMES => env("MODE", Patroni::new(v).reference().primary().ssl_mode()),
        NAMES => env("NAME", Patroni::new(v).reference().primary().database("app")),
        NAMES => env("URL", HaProxy::new("proxy").reference().url(v, "http")),
        NAMES => env_file(&format!("MODE={v}")),
        PATHS => file(v, "text"),
        "login = 0|login = 1" => file("/app/app.conf", v),
        VARIABLES => fill(v, "text"),
        NAMES => fill("@A@", v),
        VARIABLES => secret(v, "session"),
        NAMES => secret("SESSION_SECRET", v),
        "redis-cluster" => speaks(RedisClient::Cluster),
        PATHS => readiness(Check::http(v)),
        PATHS => liveness(Check::http(v)),
        "curl" => probe_with(ProbeTool::Curl),
        NAMES => probe_with(ProbeTool::command([v])),
        PATHS => metrics(v),
        NAMES => series(v, "orders_total\tcounter\t"),
        NAMES => series("shop 1.0", format!("{v}\tcounter\tcountry").leak()),
        NUMBERS => pool(pg().reference().primary(), parsed(v)),
        NAMES => pool(Patroni::new(v).reference().primary(), 9),
        DOMAINS => reaches(v, 443),
        PORTS => reaches("example.com", v),
        NAMES => volume(v, "/srv/files", "1GiB"),
        PATHS => volume("files", v, "1GiB"),
        SIZES => volume("files", "/srv/files", v),
        NAMES => shares(&Service::named(v), "files", "/srv/files"),
        NAMES => shares(&Service::named("other"), v, "/srv/files"),
        PATHS => shares_read_only(&Service::named("other"), "files", v),
        PATHS => writes_up_to(v, "9MiB"),
        SIZES => writes_up_to("/srv/files", v),
        PATHS => host_path(v, "/srv/files"),
        PATHS => host_path_writable("/srv/files", v),
        "NET_RAW|CHOWN" => capabilities([v]),
        DOMAINS => hostname(v),
    }
    // The same text, in other words.
    of.add("command", "'a b' c|a 'b c'", |it, v| {
        match v.starts_with('a') {
            true => it.command(["a", "b c"]),
            false => it.command(["a b", "c"]),
        }
    });
}

fn databases(all: &mut Vec<Case>) {
    let mut of = component!(all, Patroni, pg);
    plain! { of, "150|250"; max_connections }
    plain! { of, BOOLEANS; query_statistics synchronous synchronous_strict }
    calls! { of, v;
        NAMES => etcd(&Etcd::new(v).reference()),
        "8MB|9MB" => parameter("work_mem", v),
        "jit|fsync" => parameter(v, "off"),
        NAMES => logical_slot(v, "app"),
        NAMES => logical_slot("feed", v),
        PEMS => etcd_ca(v),
    }

    let mut of = component!(all, Citus, || Citus::new("pg")
        .on(NODES)
        .etcd(&etcd().reference())
        .database("app"));
    plain! { of, NUMBERS; max_connections workers replicas }
    plain! { of, BOOLEANS; query_statistics synchronous synchronous_strict }
    calls! { of, v; PEMS => etcd_ca(v), }
    calls! { of, v; NAMES => etcd(&Etcd::new(v).reference()), "8MB|9MB" => parameter("work_mem", v), }

    let mut of = component!(all, Streaming, || Streaming::new("pg")
        .on(NODES)
        .database("app"));
    plain! { of, "150|250"; max_connections }
    plain! { of, BOOLEANS; query_statistics synchronous }
    calls! { of, v; HOSTS => primary(HostRef::new(v)), "8MB|9MB" => parameter("work_mem", v), }

    let mut of = component!(all, ManagedPostgres, || ManagedPostgres::new("pg")
        .host("pg.example.com")
        .database("app"));
    plain! { of, "150|250"; max_connections }
    plain! { of, BOOLEANS; verify }

    let mut of = component!(all, HaProxy, || HaProxy::new("haproxy")
        .on(ONE)
        .postgres(&pg().reference()));
    plain! { of, NUMBERS; max_connections write_connections read_connections }
    calls! { of, v;
        NAMES => postgres(&Patroni::new(v).reference()),
        NAMES => balances(&Service::named(v), "http", 7000),
        NAMES => balances(&web().reference(), v, 7000),
        PORTS => balances(&web().reference(), "http", v),
        NAMES => redis(&Redis::new(v).reference(), 7000),
        PORTS => redis(&cache().reference(), v),
        NAMES => nats(&Nats::new(v).reference(), 7000),
        PORTS => nats(&Nats::new("events").reference(), v),
    }

    let mut of = component!(all, PgBouncer, || PgBouncer::new("pool")
        .on(ONE)
        .postgres(&pg().reference()));
    plain! { of, NUMBERS; max_clients max_connections pool_size read_pool_size }
    plain! { of, NUMBERS; reserve direct_connections max_prepared_statements }
    plain! { of, BOOLEANS; session_mode ignore_startup_options }
    calls! { of, v; NAMES => postgres(&Patroni::new(v).reference()), }
}

fn stores(all: &mut Vec<Case>) {
    component!(all, Etcd, etcd);
    let mut of = component!(all, ClickHouse, || ClickHouse::new("logs").on(ONE));
    calls! { of, v; "true|false" => fsync(parsed::<bool>(v)), }

    let mut of = component!(all, Backups, backups);
    plain! { of, NUMBERS; offsite_months }
    flags! { of; survives_break_in }
    calls! { of, v;
        NAMES => of(&Service::named(v)),
        NAMES => s3(bucket(v)),
        NAMES => offsite(bucket(v)),
        NAMES => formerly_s3(bucket(v)),
    }

    let mut of = component!(all, Consul, || Consul::new("consul").on(ONE));
    flags! { of; ui }
    calls! { of, v; HOSTS => agents([HostRef::new(v)]), }

    let mut of = component!(all, Nats, || Nats::new("nats").on(NODES));
    calls! { of, v; VARIABLES => stream(Stream::new(v)), NAMES => bucket(KeyValue::new(v)), }

    let mut of = component!(all, Redis, cache);
    plain! { of, NUMBERS; min_replicas }
    calls! { of, v; "allkeys-lfu" => policy(Eviction::AllKeysLfu), "always" => append_sync(AppendSync::Always), }

    let mut of = component!(all, RedisCluster, || RedisCluster::new("redis").on(NODES));
    plain! { of, NUMBERS; shards replicas emptied }
    calls! { of, v;
        "volatile-ttl" => policy(Eviction::VolatileTtl),
        "always" => append_sync(AppendSync::Always),
        HOSTS => further_shards([HostRef::new(v)]),
        HOSTS => place(1, [NODES[0], HostRef::new(v)]),
        NUMBERS => place(parsed(v), ONE),
    }
}

fn edges(all: &mut Vec<Case>) {
    let mut of = component!(all, Nginx, edge);
    plain! { of, NUMBERS; tries connections client_requests workers }
    flags! { of; proxy_protocol underscores_in_headers compress buffer_on_disk log_errors_only }
    calls! { of, v;
        "false" => buffer_in_memory(),
        DOMAINS => serves(site(v)),
        RANGES => behind(v),
        NAMES => certificate(Certificate::new(v).covers("example.org")),
        NAMES => acme(Certificate::new(v).covers("example.org")),
    }

    let mut of = component!(all, Caddy, || Caddy::new("caddy")
        .on(ONE)
        .with(Route::new("/", web().reference().http())));
    flags! { of; proxy_protocol log_errors_only }
    calls! { of, v;
        PATHS => with(Route::new(v, web().reference().http())),
        RANGES => behind(v),
        DOMAINS => redirect(v, "example.org"),
        DOMAINS => redirect("example.org", v),
    }

    let mut of = component!(all, Vip, || Vip::new("vip", ip!("10.0.1.100")).on(ONE));
    of.add("address", "10.0.1.101|10.0.1.102", |_, v| {
        Vip::new("vip", parsed(v)).on(ONE)
    });
    plain! { of, NUMBERS; router }
    flags! { of; external }
    calls! { of, v; NAMES => leads_to(&Nginx::new(v).reference()), }
}

fn monitoring(all: &mut Vec<Case>) {
    component!(all, NodeExporter, || NodeExporter::new("nodes").on(ONE));

    let mut of = component!(all, Alertmanager, || Alertmanager::new("alerts").on(ONE));
    calls! { of, v; NAMES => receiver(Receiver::slack(v)), }

    let mut of = component!(all, Prometheus, prometheus);
    calls! { of, v;
        NAMES => alertmanager(&Alertmanager::new(v).reference()),
        NAMES => federating(&Prometheus::new(v).reference()),
        NAMES => rule_files([RuleFile::new(format!("spec/rules/{v}.yml"), "")]),
    }

    let mut of = component!(all, Grafana, grafana);
    calls! { of, v; NAMES => datasource(&Prometheus::new(v).reference()), NAMES => dashboard(v, "{}"), }
}
