//! Layouts that users would choose, each of which once passed a false claim, and their nearest correct neighbours.

use lurus_spec::model::ImagePin;
use lurus_spec::prelude::*;
use lurus_spec::product::postgres::PatroniRef;
use sample::inventory::recommended::{self as site, hosts::*, networks::DATA};

use crate::compiled::{compiled, found, read};
use crate::rules::site::images;

/// Hosts that end in 1, 2 and 3 are in the zones a, b and c. So are those that end in 4, 5 and 6.
const APP: [HostRef; 3] = [APP_1, APP_2, APP_3];
const DATABASE: [HostRef; 3] = [PG_1, PG_2, PG_3];
const BROKERS: [HostRef; 3] = [NATS_1, NATS_2, NATS_3];

fn with_images(images: Vec<ImagePin>) -> Cluster {
    let site = site::inventory();
    let inventory = Inventory::new(site.networks().to_vec(), site.hosts().to_vec(), images);
    Cluster::new("shop", inventory)
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
}

fn empty() -> Cluster {
    with_images(images())
}

fn with_failover_claim(time: &str) -> Cluster {
    empty().survives_within(Loss::of(1).hosts(), time)
}

fn service(name: &str, port: u16, hosts: &[HostRef]) -> Service {
    let service = Service::new(name, ImageRef::new("app")).user(1000);
    service.port("http", port).on(hosts.iter().copied())
}

fn web(hosts: &[HostRef]) -> Service {
    service("web", 8000, hosts)
}

fn postgres(cluster: &mut Cluster, pg: Patroni, proxies: &[HostRef]) -> PatroniRef {
    let etcd = cluster.add(Etcd::new("etcd").on(BROKERS));
    let pg = cluster.add(pg.etcd(&etcd).database("app"));
    cluster.add(
        HaProxy::new("haproxy")
            .on(proxies.iter().copied())
            .postgres(&pg),
    );
    pg
}

/// Each finding as one line, without those about the old Patroni that a test pins.
fn findings(cluster: &Cluster) -> Vec<String> {
    let lines = found(cluster).into_iter().map(|it| {
        let (code, help) = (it.code.unwrap().as_str(), it.help.unwrap_or_default());
        format!("{:?} {code}: {}: {help}", it.severity, it.title)
    });
    lines.filter(|line| !line.contains("L0804")).collect()
}

#[track_caller]
fn assert_valid(cluster: &Cluster) {
    assert_eq!(findings(cluster), [""; 0]);
}

#[track_caller]
fn assert_one_finding(cluster: &Cluster, start: &str) {
    let all = findings(cluster);
    assert!(
        matches!(&all[..], [only] if only.starts_with(start)),
        "{all:#?}"
    );
}

/// A variable of `web` on a host.
#[track_caller]
fn variable(compiled: &lurus_spec::Compiled, host: HostRef, name: &str) -> String {
    let text = read(
        compiled,
        &format!("shop/hosts/{}/docker-compose.yml", host.name()),
    );
    let compose: serde_json::Value = serde_yaml::from_str(text).unwrap();
    let mut services = compose["services"].as_object().unwrap().values();
    let web = services.find(|own| own["labels"]["lurus.component"] == "web");
    web.unwrap()["environment"][name]
        .as_str()
        .unwrap()
        .to_owned()
}

fn address(host: HostRef) -> String {
    let site = site::inventory();
    site.host(host)
        .unwrap()
        .address_on(&name!("data"))
        .unwrap()
        .ip
        .to_string()
}

#[test]
fn a_proxy_on_the_database_hosts_misses_the_time() {
    let with = |mut cluster: Cluster, proxies: &[HostRef]| {
        let pg = postgres(&mut cluster, Patroni::new("pg").on(DATABASE), proxies);
        cluster.add(web(&[APP_1, APP_2]).env("DATABASE_URL", pg.primary().dsn("app")));
        cluster
    };
    let advice = "L0418: `web` needs an instance of `haproxy` on app-1 and app-2: add app-1 and app-2 at the end of the `.on(…)` of `haproxy`";
    assert_one_finding(
        &with(with_failover_claim("30s"), &DATABASE),
        &format!("Error {advice}"),
    );
    assert_valid(&with(
        with_failover_claim("30s"),
        &[PG_1, PG_2, PG_3, APP_1, APP_2],
    ));

    let mut untimed = with(empty().survives(Loss::of(1).hosts()), &DATABASE);
    assert_one_finding(&untimed, &format!("Warning {advice}"));
    untimed.accept("L0418", "libpq reads the list");
    assert_valid(&untimed);

    // The database itself keeps the time, but not for every client.
    let others = Loss::of(1).hosts().except(&Service::named("web"));
    let compiled = compiled(&with(empty().survives_within(others, "30s"), &DATABASE));
    let lines = read(&compiled, "shop/guarantees.txt");
    assert!(
        lines.contains(
            "pg survival: ensures claimed failover time <= 30s  # if clients with a list"
        )
    );
    assert!(!lines.contains("pg survival: ensures failover for clients with default settings"));
}

#[test]
fn a_worker_host_without_a_proxy_is_named() {
    let mut cluster = empty();
    let pg = postgres(&mut cluster, Patroni::new("pg").on(APP), &APP);
    let worker = service("worker", 8000, &[APP_1, REDIS_1, REDIS_2]);
    cluster.add(
        worker
            .env("DATABASE_URL", pg.primary().dsn("app"))
            .pool(pg.primary(), 20),
    );
    assert_one_finding(
        &cluster,
        "Warning L0418: `worker` needs an instance of `haproxy` on redis-1 and redis-2",
    );
}

#[test]
fn a_service_on_other_hosts_needs_a_load_balancer() {
    let with = |mut cluster: Cluster, is_balanced: bool| {
        let api = cluster.add(service("api", 8100, &[APP_1, APP_2]));
        let url = match is_balanced {
            true => cluster
                .add(HaProxy::new("haproxy").on(APP).balances(&api, "http", 8001))
                .url("http", "http"),
            false => api.url(),
        };
        cluster.add(web(&APP).env("API_URL", url));
        cluster
    };
    let advice = "L0418: `web` needs an instance of `api` on app-3: add app-3 at the end of the `.on(…)` of `api`; or add `.balances(&api, \"http\", 8001)`";
    assert_one_finding(&with(empty(), false), &format!("Warning {advice}"));
    assert_one_finding(
        &with(with_failover_claim("30s"), false),
        &format!("Error {advice}"),
    );
    assert_valid(&with(with_failover_claim("14s"), true));
    assert_one_finding(
        &with(with_failover_claim("10s"), true),
        "Error L0240: `haproxy` cannot fail over within 10s: claim `\"14s\"`",
    );
}

#[test]
fn a_client_uses_the_proxy_on_its_own_host_whatever_its_name() {
    for other in ["jobs-proxy", "worker-proxy"] {
        let mut cluster = with_failover_claim("30s");
        let events = cluster.add(Nats::new("events").on(BROKERS));
        cluster.add(HaProxy::new(other).on([MON_1, MON_2]).nats(&events, 4223));
        cluster.add(HaProxy::new("proxy").on([APP_1, APP_2]).nats(&events, 4223));
        cluster.add(web(&[APP_1, APP_2]).env("NATS_URL", events.url()));
        assert_valid(&cluster);
        let url = variable(&compiled(&cluster), APP_2, "NATS_URL");
        assert!(
            url.ends_with(&format!("@{}:4223", address(APP_2))) && !url.contains(','),
            "{url}"
        );
    }
}

#[test]
fn the_hosts_of_one_client_may_have_different_proxies() {
    let mut cluster = with_failover_claim("30s").encryption(Encryption::Required);
    let cache = cluster.add(Redis::new("cache").on(BROKERS));
    cluster.add(HaProxy::new("one").on([APP_1, MON_1]).redis(&cache, 6380));
    cluster.add(HaProxy::new("two").on([APP_2, MON_2]).redis(&cache, 6381));
    let client = web(&[APP_2, APP_1])
        .env("HOST", cache.host())
        .env("PORT_THERE", cache.port());
    cluster.add(
        client
            .env("CA", cache.ca_file())
            .env("PASSWORD", cache.password()),
    );
    assert_valid(&cluster);
    let compiled = compiled(&cluster);
    for (host, port) in [(APP_1, "6380"), (APP_2, "6381")] {
        assert_eq!(
            variable(&compiled, host, "HOST"),
            format!("{}-data", host.name())
        );
        assert_eq!(variable(&compiled, host, "PORT_THERE"), port);
    }
    let start = compiled.plans["hosts"]
        .order
        .iter()
        .find(|step| step.component == name!("web"));
    assert_eq!(
        start.unwrap().after,
        [name!("cache"), name!("one"), name!("two")]
    );
}

#[test]
fn a_client_of_consul_gets_the_agent_on_its_own_host() {
    let with = |hosts: &[HostRef]| {
        let mut cluster = with_failover_claim("30s");
        let consul = cluster.add(Consul::new("consul").on(BROKERS).agents(APP));
        cluster.encryption_of(&consul, Encryption::Off);
        cluster.accept("L0709", "the test compares plaintext addresses");
        cluster.add(web(hosts).env("CONSUL_HTTP_ADDR", consul.http()));
        cluster
    };
    for hosts in [APP, [APP_1, NATS_2, APP_3]] {
        assert_valid(&with(&hosts));
        let compiled = compiled(&with(&hosts));
        for host in hosts {
            assert_eq!(
                variable(&compiled, host, "CONSUL_HTTP_ADDR"),
                format!("{}:8500", address(host))
            );
        }
        // Until a rollout has restarted it, the client of an earlier release has the servers' addresses.
        let mut flows = compiled.plans["hosts"].flows.iter();
        assert!(flows.any(|flow| flow.from == name!("web") && flow.to == name!("consul")));
    }
    assert_one_finding(
        &with(&[APP_1, MON_1]),
        "Error L0418: `web` needs an instance of `consul` on mon-1: add those hosts to the `.agents([…])` of `consul`",
    );
}

#[test]
fn promotion_follows_the_mode_of_replication() {
    let with = |cluster: Cluster, pg: Patroni| {
        let mut cluster = cluster.survives(Loss::of(1).zones());
        postgres(&mut cluster, pg, &APP);
        cluster
    };
    let two_and_one = || Patroni::new("pg").on([PG_1, REDIS_1, PG_2]);
    assert_one_finding(
        &with(empty(), two_and_one()),
        "Error L0204: losing zone a stops `pg`: spread enough members to know the last commit: move `pg-2` to a host in zone c",
    );
    assert_valid(&with(empty(), two_and_one().on(DATABASE)));
    assert_valid(&with(empty(), two_and_one().synchronous(false)));

    let two_and_two = || Patroni::new("pg").on([PG_1, PG_2, REDIS_1, REDIS_2]);
    assert_valid(&with(empty(), two_and_two()));
    assert_valid(&with(empty(), two_and_two().synchronous_strict(true)));
    let mut pins = images();
    pins.retain(|pin| pin.name != name!("patroni"));
    pins.push(ImagePin::new(
        name!("patroni"),
        image!("ghcr.io/lurus/patroni:3.3.8-pg16"),
    ));
    assert_one_finding(
        &with(with_images(pins.clone()), two_and_two()),
        "Error L0204: losing zone a stops `pg`: keep 3 of the 4 members, each in a zone of its own",
    );
    assert_valid(&with(with_images(pins), two_and_two().on(DATABASE)));
}

#[test]
fn a_rolling_restart_needs_no_promotion() {
    let mut cluster = empty();
    postgres(&mut cluster, Patroni::new("pg").on(DATABASE), &APP);
    let compiled = lurus_spec::compile_plans(&cluster).unwrap();
    let conditions = &compiled.plans["hosts"].survival_conditions;
    let of_pg = conditions.iter().filter(|it| it.component == name!("pg"));
    // The primary and one standby, however many members a failover would need.
    assert_eq!(Vec::from_iter(of_pg.map(|it| it.minimum)), [2]);
}

#[test]
fn five_sentinels_redirect_all_replicas_at_once() {
    let mut cluster = empty().survives_within(Loss::of(1).zones(), "30s");
    let cache = cluster.add(Redis::new("cache").on([REDIS_1, REDIS_2, REDIS_3, REDIS_4, REDIS_5]));
    cluster.add(HaProxy::new("haproxy").on(APP).redis(&cache, 6380));
    assert_valid(&cluster);
    let compiled = compiled(&cluster);
    let start = read(
        &compiled,
        "shop/hosts/redis-1/config/cache-1/redis/start.sh",
    );
    assert!(
        start.contains("\nsentinel parallel-syncs $GROUP 4\n"),
        "{start}"
    );
}

#[test]
fn an_optional_cache_needs_a_timeout_and_the_author_is_told() {
    let mut cluster = empty();
    let cache = cluster.add(Redis::new("cache").on([APP_1]));
    cluster.add(web(&APP).env("REDIS_URL", cache.url().optional()));
    let cluster = cluster.survives_within(Loss::of(1).hosts().except(&cache), "30s");
    assert_valid(&cluster);
    let compiled = compiled(&cluster);
    let explained = lurus_spec::check::loss::failover_time::explain_failover(&cluster);
    for (text, expected) in [
        (
            read(&compiled, "shop/guarantees.txt"),
            "web survival: notes the claimed time depends on its client of cache  # it has to set a timeout for each request\n",
        ),
        (
            read(&compiled, "shop/book/layout.md"),
            "- For cache, set a timeout for each request in:\n  `web`\n",
        ),
        (
            &explained,
            "web keeps the claimed time only if its client of cache sets a timeout for each request\n",
        ),
    ] {
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_short_claim_leaves_out_what_waits_for_a_slower_store() {
    let with = |except: &[&str]| {
        let mut cluster = empty();
        let pg = postgres(&mut cluster, Patroni::new("pg").on(DATABASE), &APP);
        cluster.add(web(&APP).env("DATABASE_URL", pg.primary().dsn("app")));
        let mut loss = Loss::of(1).hosts();
        loss.except
            .extend(except.iter().map(|name| name.parse().unwrap()));
        cluster.survives_within(loss, "10s")
    };
    assert_one_finding(
        &with(&["pg"]),
        "Error L0240: `pg` cannot fail over within 10s",
    );
    assert!(findings(&with(&["pg"]))[0].ends_with("or add `.except(&haproxy).except(&web)` to it"));
    assert_valid(&with(&["pg", "haproxy", "web"]));
}

#[test]
fn on_k3s_each_outside_server_is_reachable_or_named() {
    let with = |web: Service| {
        let mut cluster = crate::rules::site::empty()
            .target("k3s")
            .storage_class("local-path");
        let web = web
            .on(crate::rules::site::NODES)
            .env("PAYMENT_URL", "https://pay.example.net/v1");
        cluster.add(web.reaches("pay.example.net", 443));
        cluster
    };
    let web = || web(&[]);
    let senders = [
        web().env("MAIL_URL", "smtp://mail.example.net:587"),
        web().secret("PASSWORD", "mail").env(
            "MAIL_URL",
            "smtp://shop:" + Value::from(secret!("web-mail")) + "@mail.example.net:587",
        ),
        web()
            .env("SMTP_HOST", "mail.example.net")
            .env("SMTP_PORT", 587),
        web().env("RELAY", "mail.example.net:587"),
        web().file(
            "/app/mail.yml",
            "# See http://docs.example.net\nurl: smtp://mail.example.net:587\n",
        ),
        web().command(["serve", "--mail=smtp://mail.example.net:587"]),
    ];
    for sender in senders {
        let expected = "Warning L0933: on `k3s`, `web` cannot call mail.example.net:587: write `.reaches(\"mail.example.net\", 587)`";
        assert_one_finding(&with(sender.clone()), expected);
        assert_valid(&with(sender.reaches("mail.example.net", 587)));
    }
    let by_address = || web().env("SEARCH", "http://203.0.113.7:9200");
    assert_one_finding(
        &with(by_address().reaches("198.51.100.0/24", 9200)),
        "Warning L0933",
    );
    assert_valid(&with(by_address().reaches("203.0.113.0/24", 9200)));
}
