//! Tests of claimed failover times.

use crate::check::check;
use crate::compile::compile;
use crate::fixture::{NODES, PODS_TARGET, cluster, codes, file, with_pods_target};
use crate::model::Described as _;
use crate::plan::{Symbol, checked};
use crate::prelude::*;

type Edit = fn(Patroni) -> Patroni;

fn database(time: &str, edit: Edit) -> Cluster {
    let mut cluster = cluster().survives_within(Loss::of(1).hosts(), time);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.add(edit(
        Patroni::new("pg").on(NODES).etcd(&etcd).database("app"),
    ));
    cluster
}

fn timers(cluster: &Cluster) -> String {
    let text = file(cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
    let value = |key| text.lines().find_map(|line| line.trim().strip_prefix(key));
    let keys = [
        "ttl: ",
        "loop_wait: ",
        "retry_timeout: ",
        "primary_start_timeout: ",
    ];
    keys.map(|key| value(key).unwrap()).join("/")
}

#[test]
fn timers_follow_the_shortest_claim_that_covers_them() {
    assert_eq!(timers(&database("35s", |pg| pg)), "25/2/10/25");
    assert_eq!(
        timers(&database("30s", |pg| pg.loop_wait("4s"))),
        "20/4/8/20"
    );
    let others = Loss::of(1).hosts().except(&Patroni::new("pg").reference());
    let cluster = database("5m", |pg| pg).survives_within(others, "10s");
    assert_eq!(timers(&cluster), "30/10/10/60");
    let mut cluster = cluster.survives_within(Loss::of(1).zones(), "30s");
    assert_eq!(timers(&cluster), "20/2/9/20");
    cluster.survives.clear();
    assert_eq!(
        timers(&cluster.survives(Loss::of(1).hosts())),
        "30/10/10/60"
    );
}

#[test]
fn a_refusal_names_the_shortest_time() {
    let cases: [(Edit, u32); 5] = [
        (|pg| pg, 29),
        (|pg| pg.retry_timeout("10s"), 31),
        (|pg| pg.ttl("1m"), 69),
        (|pg| pg.synchronous(false), 39),
        (|pg| pg.on([NODES[0], NODES[1]]), 43),
    ];
    for (edit, shortest) in cases {
        let report = check(&database("5s", edit)).unwrap_err();
        let help = String::from_iter(report.iter().filter_map(|one| one.help.clone()));
        assert!(help.contains(&format!("`\"{shortest}s\"`")), "{help}");
        let holds = |time: u32| check(&database(&format!("{time}s"), edit)).is_ok();
        assert!(holds(shortest) && !holds(shortest - 1), "{shortest}");
    }
}

#[test]
fn other_stores_are_compared() {
    let mut cluster = cluster().survives_within(Loss::of(1).hosts(), "30s");
    cluster.add(RedisCluster::new("redis").on(NODES).node_timeout("15s"));
    assert_eq!(codes(&cluster), ["error L0240"]);
}

#[test]
fn nats_clients_use_the_proxy_wherever_it_runs() {
    let mut cluster = with_pods_target(cluster()).survives_within(Loss::of(1).hosts(), "20s");
    let nats = cluster.add(Nats::new("events").on(NODES));
    let app = Service::new("app", ImageRef::new("app")).on(NODES);
    cluster.add(app.user(1000).env("NATS_URL", nats.url()));
    let warning = "warning L0240".to_owned();
    assert!(codes(&cluster).contains(&warning));
    let proxy = cluster.add(HaProxy::new("proxy").on(NODES).nats(&nats, 4223));
    cluster.omit(&proxy, PODS_TARGET);
    assert!(!codes(&cluster).contains(&warning));
    let colocated = Symbol::Beside(checked("proxy"), "nats-events".into()).token();
    for (target, plan) in compile(&cluster).unwrap().plans {
        let url = &plan.workload(&checked("app")).unwrap().env[&checked("NATS_URL")];
        assert_eq!(
            url.tokens().ends_with(&colocated),
            target != PODS_TARGET,
            "{target}"
        );
    }
}
