use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::*;
use crate::component::Cluster;
use crate::fixture::{
    APP, DATA, NODES, SIX_NODES, Web, cluster, cluster_of_six, inventory_with, on_single_host, plan,
};
use crate::ip;
use crate::model::{Certificate, ImageRef};
use crate::product::alertmanager::Alertmanager;
use crate::product::backups::{Backups, Bucket};
use crate::product::caddy::Caddy;
use crate::product::clickhouse::ClickHouse;
use crate::product::consul::Consul;
use crate::product::etcd::Etcd;
use crate::product::grafana::Grafana;
use crate::product::haproxy::HaProxy;
use crate::product::nats::{Nats, Stream};
use crate::product::nginx::{Nginx, Route, VirtualHost};
use crate::product::node_exporter::NodeExporter;
use crate::product::pgbouncer::PgBouncer;
use crate::product::postgres::{
    Citus, ManagedPostgres, Patroni, Postgres as _, SqlDatabase, Streaming,
};
use crate::product::prometheus::Prometheus;
use crate::product::redis::{Redis, RedisCluster};
use crate::product::service::Service;
use crate::product::vip::Vip;
use crate::template::check_against;

thread_local! {
    /// What this thread has filled: both templates, and their data.
    static FILLED: RefCell<Vec<([String; 2], Value)>> = const { RefCell::new(Vec::new()) };
}

pub(super) fn record_template(english: &str, chinese: &str, data: &impl Serialize) {
    let data = serde_json::to_value(data).expect("the data of a template");
    let templates = [english, chinese].map(str::to_owned);
    FILLED.with_borrow_mut(|filled| filled.push((templates, data)));
}

/// A cluster without components whose PostgreSQL can be backed up, and upgraded to another major version.
fn with_backups() -> Cluster {
    let patroni = "ghcr.io/lurus/patroni:4.1.3-pg16-from15-backrest2.60.1";
    let citus = "ghcr.io/lurus/citus:4.1.6-citus12.1-backrest2.60.1";
    let images = inventory_with(&[("patroni", patroni), ("citus", citus)]);
    on_single_host(Cluster::new("test", images).network(DATA))
        .trusts(APP)
        .trusts(DATA)
}

/// Every product, so that each list of a runbook has an item in one of these clusters.
fn clusters() -> [Cluster; 6] {
    let mut stores = with_backups();
    let etcd = stores.add(Etcd::new("etcd").on(NODES));
    let pg = stores.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("shop"));
    stores.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    stores.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    let orders = Stream::new("ORDERS").subject("orders.>").max_bytes("64MiB");
    let nats = stores.add(Nats::new("nats").on(NODES).stream(orders));
    let cache = stores.add(Redis::new("cache").on([NODES[0]]));
    let backups = Backups::new("backups")
        .on([NODES[2]])
        .of(&pg)
        .of(&nats)
        .of(&cache);
    let backups = backups.disk("30GiB").passphrase_stored("a safe");
    let bucket = Bucket::new("https://s3.example.com", "offsite");
    stores.add(backups.offsite(bucket).offsite_months(12));
    let app = Service::new("app", ImageRef::new("app"))
        .on(NODES)
        .env("NATS_URL", nats.url());
    stores.add(app.setup(["app", "set-up"]));

    let mut many = cluster_of_six();
    let etcd = many.add(Etcd::new("etcd").on(SIX_NODES[..5].to_vec()));
    let pg = many.add(
        Citus::new("pg")
            .on(SIX_NODES)
            .replicas(2)
            .etcd(&etcd)
            .database("shop"),
    );
    let cache = many.add(Redis::new("cache").on(NODES));
    let haproxy = HaProxy::new("haproxy").on(NODES).postgres(&pg);
    many.add(haproxy.redis(&cache, 6380));
    many.add(RedisCluster::new("redis").on(SIX_NODES));
    let agents = SIX_NODES[3..].to_vec();
    many.add(Consul::new("consul").on(NODES).agents(agents));

    let mut edge = cluster();
    let web = edge.add(Web::new("web").on(NODES));
    let haproxy = HaProxy::new("haproxy").on(NODES);
    edge.add(haproxy.balances(&web, "http", 8001));
    let caddy = Caddy::new("caddy").on(NODES).network(APP);
    let caddy = edge.add(caddy.with(Route::new("/", web.http())));
    let nginx = edge.add(
        Nginx::new("nginx")
            .on(NODES)
            .network(APP)
            .acme(Certificate::new("shop").covers("shop.example.com"))
            .certificate(Certificate::new("blog").covers("blog.example.com"))
            .serves(VirtualHost::new("blog.example.com").route("/", caddy.http()))
            .serves(VirtualHost::new("shop.example.com").route("/", caddy.http())),
    );
    let vip = Vip::new("vip", ip!("10.0.0.100")).on(NODES).network(APP);
    let vip = edge.add(vip.leads_to(&nginx).interface("eth0"));
    edge.omit(&vip, "local");
    let outside = Vip::new("outside", ip!("203.0.113.7")).external();
    edge.add(outside.checked_from("198.51.100.0/24").leads_to(&nginx));

    let mut others = cluster();
    let alertmanager = others.add(Alertmanager::new("alertmanager").on(NODES));
    let prometheus = Prometheus::new("prometheus").on([NODES[0], NODES[1]]);
    let prometheus = others.add(prometheus.alertmanager(&alertmanager));
    others.add(
        Grafana::new("grafana")
            .on([NODES[2]])
            .datasource(&prometheus),
    );
    let history = Prometheus::new("history").on([NODES[2]]);
    others.add(history.federating(&prometheus));
    others.add(NodeExporter::new("hosts").on(NODES));
    others.add(ClickHouse::new("logs").on([NODES[0]]));
    others.add(Streaming::new("ledger").on(NODES).database("ledger"));
    let managed = ManagedPostgres::new("archive").host("pg.example.com");
    let managed = others.add(managed.database("archive"));
    others.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&managed));
    let report = Service::new("report", ImageRef::new("app")).on(NODES);
    others.add(report.schedule("03:00 Asia/Shanghai").timeout("2h"));

    let mut small = with_backups().disposable();
    let etcd = small.add(Etcd::new("etcd").on([NODES[0]]));
    let pg = Patroni::new("pg").on([NODES[0]]).etcd(&etcd);
    let moving = |name| SqlDatabase::new(name).source("postgresql://mover@old.example.com/shop");
    let pg = small.add(pg.database(moving("shop")).database(moving("blog")));
    small.add(HaProxy::new("haproxy").on([NODES[0]]).postgres(&pg));
    let web = Service::new("web", ImageRef::new("app")).on([NODES[0]]);
    let web = web.volume("uploads", "/uploads", "1GiB");
    small.add(web.env("DATABASE_URL", pg.primary().dsn("shop")));
    let backups = Backups::new("backups").on([NODES[2]]).of(&pg);
    small.add(backups.passphrase_stored("a safe"));

    let mut sharded = with_backups().disposable();
    let etcd = sharded.add(Etcd::new("etcd").on([NODES[0]]));
    let pg = sharded.add(
        Citus::new("pg")
            .on(NODES)
            .workers(1)
            .replicas(0)
            .etcd(&etcd)
            .database("shop"),
    );
    sharded.add(
        Backups::new("backups")
            .on([NODES[2]])
            .of(&pg)
            .disk("30GiB")
            .passphrase_stored("a safe"),
    );
    [stores, many, edge, others, small, sharded]
}

/// The same data with one condition turned round, for each that it has.
fn with_flipped_conditions(data: &Value) -> Vec<Value> {
    fn collect_condition_paths(value: &Value, at: &str, found: &mut Vec<String>) {
        match value {
            Value::Bool(_) => found.push(at.to_owned()),
            Value::Array(items) => {
                found.push(at.to_owned());
                let first = items.first();
                first
                    .into_iter()
                    .for_each(|item| collect_condition_paths(item, &format!("{at}/0"), found));
            }
            Value::Object(fields) => {
                let fields = fields.iter();
                fields.for_each(|(name, value)| {
                    collect_condition_paths(value, &format!("{at}/{name}"), found)
                });
            }
            Value::Null | Value::Number(_) | Value::String(_) => {}
        }
    }
    let mut found = Vec::new();
    collect_condition_paths(data, "", &mut found);
    let flipped = found.iter().map(|place| {
        let mut data = data.clone();
        let value = data.pointer_mut(place).expect("it was found there");
        let is_flipped = value.as_bool().map(|is| json!(!is));
        *value = is_flipped.unwrap_or_else(|| json!([]));
        data
    });
    flipped.collect()
}

#[test]
fn every_runbook_fits_its_data_and_has_one_structure_in_both_languages() {
    for cluster in clusters() {
        for (component, procedures) in plan(&cluster, "hosts").operations {
            let ids: BTreeSet<&str> = procedures
                .iter()
                .map(|procedure| procedure.id.as_str())
                .collect();
            assert_eq!(ids.len(), procedures.len(), "{component}: {ids:?}");
            // A link has to be under the same conditions as its procedure.
            let text = format!("{procedures:?}");
            for (link, _) in text
                .split("](#")
                .skip(1)
                .flat_map(|rest| rest.split_once(')'))
            {
                let mut kinds = ProcedureKind::ALL.into_iter();
                let is_chapter =
                    link == "order" || kinds.any(|kind| link.starts_with(kind.as_str()));
                assert!(is_chapter || ids.contains(link), "{component}: #{link}");
            }
        }
    }
    let filled = FILLED.take();
    let mut errors: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for (templates, data) in &filled {
        for template in templates {
            // What is missing in one cluster can be checked in another.
            let found: BTreeSet<String> = check_against(template, data).into_iter().collect();
            let all = errors.entry(template).or_insert_with(|| found.clone());
            all.retain(|mistake| found.contains(mistake));
        }
        for data in with_flipped_conditions(data) {
            let [english, chinese] = templates
                .each_ref()
                .map(|text| render("runbook", text, &data));
            if let Err(error) = parse_procedures(&english, &chinese) {
                panic!("{error}\n{data:#}");
            }
        }
    }
    assert!(errors.len() > 40, "only {} templates", errors.len());
    errors.retain(|_, found| !found.is_empty());
    assert!(errors.is_empty(), "{errors:#?}");
}

#[test]
fn procedures_that_texts_name_exist() {
    let [mut stores, ..] = clusters();
    stores.add(Prometheus::new("prometheus").on([NODES[0]]));
    let compiled = crate::compile(&stores).expect("a cluster without errors");
    let procedures = compiled.plans.values();
    let procedures = procedures.flat_map(|plan| plan.operations.values().flatten());
    let titles: BTreeSet<String> = procedures
        .map(|procedure| procedure.title.to_string())
        .collect();
    // Alerts, and steps of other procedures.
    let texts = compiled.tree.iter();
    let texts = texts.map(|(_, file)| {
        let text = file.text.replace("\\\"", "\"");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    });
    let named = texts.flat_map(|text| {
        let named = text.split("ollow \"").skip(1);
        let named = named.filter_map(|rest| rest.split('"').next().map(str::to_owned));
        named.collect::<Vec<String>>()
    });
    let named: BTreeSet<String> = named.collect();
    assert!(named.len() > 4, "{named:?}");
    let unknown: Vec<&String> = named.difference(&titles).collect();
    assert!(unknown.is_empty(), "{unknown:?}");
}

#[test]
fn words_are_read_as_they_were() {
    let args = ["sh", "-c", "echo 'a  b' \"$c\"\n\\d", "", "# e"];
    let line = format!("run web-1 {}\nlogs web-1", quote_for_runbook(args));
    let [run, logs] = tokenize(&line).try_into().unwrap();
    assert_eq!(run[2..], args);
    assert_eq!(logs, ["logs", "web-1"]);
}

#[test]
fn mistakes_of_authors_are_named() {
    let wrong = |english: &str, chinese: &str| parse_procedures(english, chinese).unwrap_err();
    let step = |block: &str| format!("## check a: A\n\nB.\n\nC:\n{block}\n");
    let refused = |block: &str| wrong(&step(block), &step(""));
    assert_eq!(refused("```\ndance web-1\n```"), "`dance web-1` is no act");
    assert_eq!(
        refused("```\nstop web-1 now\n```"),
        "`stop web-1 now` is no act"
    );
    assert_eq!(refused("```\nstop Web\n```"), "`Web` is no member");
    assert_eq!(refused("```\nstop\n```"), "`stop` names no member");
    assert_eq!(refused("```shell\nls\n```"), "a block cannot be `shell`");
    assert_eq!(
        wrong("## chek a: A\n", "## chek a: A\n"),
        "chek a: there is no such kind"
    );
    assert_eq!(
        wrong(&step(""), "## check a: A\n\nB.\n"),
        r#"the languages differ: ["check a with 1 steps"] and ["check a with 0 steps"]"#
    );
}
