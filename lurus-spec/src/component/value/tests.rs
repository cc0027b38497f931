//! What only optional values lead to may be lost.

use crate::component::{Cluster, EndpointRef, Value};
use crate::fixture::{NODES, cluster, codes, file, plan, with_pods_target};
use crate::model::{Described as _, ImageRef, Loss};
use crate::plan::{Plan, checked};
use crate::product::clickhouse::ClickHouse;
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::nats::Nats;
use crate::product::postgres::{Patroni, Postgres as _};
use crate::product::redis::{Redis, RedisCluster};
use crate::product::service::Service;
use crate::targets::TARGETS;

const APP: ImageRef = ImageRef::new("app");

fn web() -> Service {
    Service::new("web", APP)
        .on(NODES)
        .user(10001)
        .port("http", 18100)
}

/// One of everything that a value can lead to, and its value.
fn with_each(cluster: &mut Cluster) -> Vec<(&'static str, Value)> {
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("web"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let cache = cluster.add(Redis::new("cache").on([NODES[0]]));
    let redis = cluster.add(RedisCluster::new("redis").on(NODES));
    let nats = cluster.add(Nats::new("nats").on(NODES));
    let logs = cluster.add(ClickHouse::new("logs").on([NODES[0]]).disk("10GiB"));
    let other = Service::new("other", APP).on(NODES).user(10001);
    let other = other.port("http", 18200);
    let other = cluster.add(other);
    vec![
        ("pg", pg.replica().dsn("web")),
        ("cache", cache.url()),
        ("redis", redis.addresses().into()),
        ("nats", nats.url()),
        ("logs", logs.dsn()),
        ("other", other.url()),
    ]
}

#[test]
fn an_optional_value_connects_and_delays_no_start() {
    let messages = |optional: bool| {
        let mut cluster = with_pods_target(cluster());
        let web = with_each(&mut cluster)
            .into_iter()
            .fold(web(), |web, (name, value)| {
                let value = if optional { value.optional() } else { value };
                web.env(format!("{}_URL", name.to_uppercase()), value)
            });
        cluster.add(web);
        cluster
    };
    let (needed, optional) = (messages(false), messages(true));
    for target in TARGETS.iter().map(|target| target.name()) {
        let [needed, optional] = [&needed, &optional].map(|cluster| plan(cluster, target));
        assert_eq!(needed.flows, optional.flows, "{target}");
        let env = |plan: &Plan| plan.workload(&checked("web")).map(|web| web.env.clone());
        assert_eq!(env(&needed), env(&optional), "{target}");
        let after = |plan: &Plan| {
            let mut start_steps = plan.order.iter();
            let web = start_steps.find(|start_step| start_step.component.as_str() == "web");
            web.map(|start_step| start_step.after.len())
        };
        assert!(after(&needed) >= Some(6), "{target}");
        assert_eq!(after(&optional), Some(0), "{target}");
    }
    let row = |file: String| {
        let mut lines = file.lines().map(str::to_owned);
        let row =
            lines.find(|line| line.starts_with("| web | one") || line.starts_with("| web | 任"));
        row.expect("a row of what it survives")
    };
    insta::assert_snapshot!(row(file(&optional, "book/layout.md")), @"| web | one instance: 1 of 3; keeps running without cache, haproxy, logs, nats, other, pg, redis | 2 | 2 | hosts node-1, node-2 and node-3 (one instance: none of 3 left, 1 needed) |");
    let chinese = optional.book(crate::localization::Language::Chinese);
    insta::assert_snapshot!(row(file(&chinese, "book/layout.md")), @"| web | 任意一个实例：3 个中至少 1 个；失去 cache、haproxy、logs、nats、other、pg、redis 时继续服务 | 2 | 2 | 主机 node-1、node-2、node-3 故障（任意一个实例：3 个中剩 0 个，需要 1 个） |");
}

/// A cluster that claims to survive any host but for a cache, and an application that is told of the cache like this.
fn findings(values: impl FnOnce(EndpointRef, Value, Value) -> Vec<Value>) -> Vec<String> {
    let cache = Redis::new("cache").on([NODES[0]]);
    let claim = Loss::of(1).hosts().except(&cache.reference());
    let mut cluster = cluster().survives(claim);
    let cache = cluster.add(cache);
    let values = values(cache.address(), cache.url(), cache.password());
    let web = values
        .into_iter()
        .zip('A'..)
        .fold(web(), |web, (value, name)| {
            web.env(format!("CACHE_{name}"), value)
        });
    cluster.add(web);
    codes(&cluster)
}

#[test]
fn every_value_that_leads_there_has_to_be_optional() {
    let none: [&str; 0] = [];
    assert_eq!(findings(|_, url, _| vec![url]), ["error L0204"]);
    assert_eq!(findings(|_, url, _| vec![url.optional()]), none);
    // It lacks the password, but keeps the claim.
    assert_eq!(findings(|at, _, _| vec![at.optional()]), ["warning L1223"]);
    assert_eq!(
        findings(|at, url, _| vec![url.optional(), at.into()]),
        ["error L0204"]
    );
    // A password leads nowhere by itself.
    assert_eq!(
        findings(|at, _, password| vec![at.optional(), password]),
        none
    );
}

#[test]
fn needs_of_which_one_is_optional_run_in_no_circle() {
    let both = |optional: bool| {
        let mut cluster = cluster();
        let one = Service::new("one", APP).reference();
        let two = Service::new("two", APP).reference();
        let back = one.url();
        let back = if optional { back.optional() } else { back };
        let service =
            |name: &'static str, port: u16| Service::new(name, APP).on(NODES).port("http", port);
        cluster.add(service("one", 18100).env("TWO", two.url()));
        cluster.add(service("two", 18200).env("ONE", back));
        codes(&cluster)
    };
    assert_eq!(both(false), ["error L0403"]);
    assert!(both(true).is_empty());
}
