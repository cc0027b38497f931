//! A text that its setter refuses is one finding. Whatever is missing only because of it is not another mistake.

use std::collections::BTreeSet;

use lurus_spec::prelude::*;
use lurus_spec::secret;

use crate::compiled::{codes, described};
use crate::rules::edge::{api, certificate, cluster, service, whole};
use crate::rules::site::{NODES, empty};

/// A name of something, and a cluster in which it ends in the given text. An empty text leaves all names valid.
type Case = (&'static str, fn(&str) -> Cluster);

const CASES: &[Case] = &[
    ("virtual hosts", |end| {
        let mut cluster = cluster();
        let host = |name: &str| VirtualHost::new(format!("{name}{end}")).route("/", api());
        let nginx = Nginx::new("nginx").on(NODES).certificate(certificate());
        cluster.add(nginx.serves(host("a.lurus.cn")).serves(host("b.lurus.cn")));
        cluster
    }),
    ("a virtual host whose certificate has another name", |end| {
        let mut cluster = cluster();
        let certificate = Certificate::new("web").covers("shop.example.com");
        let name = match end {
            "" => "shop.example.com",
            _ => "shop_1.example.com",
        };
        let host = VirtualHost::new(name).route("/", api());
        let nginx = Nginx::new("nginx").on(NODES).certificate(certificate);
        cluster.add(nginx.serves(host));
        cluster
    }),
    ("the names of a certificate", |end| {
        let mut cluster = cluster();
        let certificate = Certificate::new("web").covers(format!("a.lurus.cn{end}"));
        let host = VirtualHost::new("a.lurus.cn").route("/", api());
        let nginx = Nginx::new("nginx").on(NODES).certificate(certificate);
        cluster.add(nginx.serves(host));
        cluster
    }),
    ("certificates", |end| {
        let mut cluster = cluster();
        let host = |name: &str| VirtualHost::new(name).route("/", api());
        let certificate = |name: &str| Certificate::new(format!("{name}{end}"));
        let nginx = Nginx::new("nginx")
            .on(NODES)
            .certificate(certificate("a").covers("a.lurus.cn"))
            .certificate(certificate("b").covers("b.lurus.cn"));
        cluster.add(nginx.serves(host("a.lurus.cn")).serves(host("b.lurus.cn")));
        cluster
    }),
    ("paths of routes", |end| {
        let mut cluster = cluster();
        let host = VirtualHost::new("a.lurus.cn")
            .route(format!("/a{end}"), api())
            .route(format!("/b{end}"), api());
        let nginx = Nginx::new("nginx").on(NODES).certificate(certificate());
        cluster.add(nginx.serves(host));
        let route = |path: &str| Route::new(format!("{path}{end}"), api());
        cluster.add(
            Caddy::new("caddy")
                .on(NODES)
                .with(route("/a"))
                .with(route("/b")),
        );
        cluster
    }),
    ("streams", |end| {
        let mut cluster = empty();
        let stream = |name: &str| Stream::new(format!("{name}{end}"));
        cluster.add(
            Nats::new("nats")
                .on(NODES)
                .stream(stream("A"))
                .stream(stream("B")),
        );
        cluster
    }),
    ("subjects", |end| {
        // The server takes `!` in a subject, but no space.
        let end = end.replace('!', " !");
        let mut cluster = empty();
        let nats = Nats::new("nats")
            .on(NODES)
            .stream(Stream::new("A").subject(format!("b.new{end}")))
            .stream(Stream::new("B").subject(format!("a.new{end}")))
            .stream(Stream::new("C").subject("a.old"));
        cluster.add(nats);
        cluster
    }),
    ("receivers", |end| {
        let mut cluster = empty();
        let receiver = |name: &str| Receiver::slack(format!("{name}{end}"));
        let alertmanager = Alertmanager::new("alertmanager").on(NODES);
        let alertmanager =
            cluster.add(alertmanager.receiver(receiver("a")).receiver(receiver("b")));
        let prometheus = Prometheus::new("prometheus").on(NODES);
        cluster.add(prometheus.alertmanager(&alertmanager));
        cluster
    }),
    ("a managed PostgreSQL", |end| {
        let mut cluster = empty();
        let pg = ManagedPostgres::new("pg")
            .host(format!("pg.example.com{end}"))
            .database(format!("orders{end}"))
            .user(format!("anna{end}"));
        let pg = cluster.add(pg);
        let pool = cluster.add(PgBouncer::new("pool").on(NODES).postgres(&pg));
        let dsn = pool.replica().user("anna").dsn("orders");
        cluster.add(service("web", 8000).env("DSN", dsn));
        cluster
    }),
    ("databases and users", |end| {
        let mut cluster = empty();
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let name = |name: &str| format!("{name}{end}");
        let pg = Patroni::new("pg")
            .on(NODES)
            .etcd(&etcd)
            .database(SqlDatabase::new(name("orders")).owner("owner"))
            .database(name("reports"))
            .user(SqlUser::new(name("owner")))
            .user(SqlUser::new(name("anna")).reads("orders").reads("reports"))
            .user(SqlUser::new("berta").reads(name("orders")));
        let pg = cluster.add(pg);
        let haproxy = HaProxy::new("haproxy").on(NODES);
        cluster.add(haproxy.postgres(&pg));
        let pool = cluster.add(PgBouncer::new("pool").on(NODES).postgres(&pg));
        let dsn = pool.replica().user("anna").dsn("orders");
        cluster.add(service("web", 8000).env("DSN", dsn));
        cluster
    }),
    ("the interface of an address", |end| {
        let (mut cluster, nginx) = whole();
        let vip = Vip::new("vip", ip!("10.0.1.100")).on(NODES);
        cluster.add(vip.leads_to(&nginx).interface(format!("eth0{end}")));
        cluster
    }),
    ("components", |end| {
        let mut cluster = empty();
        let name = |name: &str| format!("{name}{end}");
        let etcd = cluster.add(Etcd::new(name("etcd")).on(NODES));
        let pg = Patroni::new(name("pg")).on(NODES).etcd(&etcd);
        let pg = cluster.add(pg.database("app"));
        let haproxy = HaProxy::new(name("haproxy")).on(NODES);
        cluster.add(haproxy.postgres(&pg));
        let cache = cluster.add(Redis::new(name("cache")).on([NODES[0]]));
        let web = service("web", 8000)
            .env("DSN", pg.primary().dsn("app"))
            .env("CACHE", cache.url());
        let web = cluster.add(web);
        let nginx = Nginx::new(name("edge"))
            .on(NODES)
            .certificate(certificate());
        cluster.add(nginx.serves(VirtualHost::new("a.lurus.cn").route("/", web.http())));
        cluster
    }),
    ("secrets that others issue", |end| {
        let mut cluster = empty();
        cluster.secret(format!("mail-token{end}"));
        cluster.add(service("web", 8000).env("TOKEN", secret!("mail-token")));
        cluster
    }),
    ("a schedule", |end| {
        let mut cluster = empty();
        let report = Service::new("report", ImageRef::new("app"))
            .on(NODES)
            .user(1000);
        cluster.add(report.schedule(format!("03:00{end}")));
        cluster
    }),
    ("a claim on lost data", |end| {
        let mut cluster = empty();
        let nats = cluster.add(Nats::new("nats").on(NODES));
        let backups = Backups::new("backups")
            .on([NODES[0]])
            .image(ImageRef::new("patroni"))
            .of(&nats)
            .passphrase_stored("the safe");
        let backups = cluster.add(backups);
        let claim = Recovery::to(&backups);
        cluster.recovers(claim.losing(format!("1d{end}")).within(format!("2h{end}")))
    }),
];

#[test]
fn a_refused_text_has_no_other_finding() {
    let mut problems = Vec::new();
    for (what, of) in CASES {
        for (end, expected) in [("", None), ("\0", Some("L0102")), ("!", Some("L0102"))] {
            let report = described(&of(end));
            if codes(&report) != BTreeSet::from_iter(expected) {
                let titles = report
                    .iter()
                    .filter(|one| one.code.is_none_or(|code| Some(code.as_str()) != expected));
                problems
                    .extend(titles.map(|one| format!("{what} that end in {end:?}: {}", one.title)));
                if report.is_empty() {
                    problems.push(format!("{what}: taken"));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
