//! Real servers run the generated files, and lose power. `POWER=figures` prints what flushing each write costs instead.

use std::collections::BTreeMap;

use lurus_spec::Compiled;
use lurus_spec::plan::MemberAction;
use lurus_spec::prelude::*;
use lurus_spec::settings::{Record, Subject};
use serde_json::{Value, json};

use super::nats::{apply_random_changes, deployment, run_in, seeded_rng};
use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_1, NODE_2, NODE_3, NODES, empty, plaintext_etcd};

const SCENARIOS: &str = include_str!("power/scenarios.py");

/// Every store with a volume, without any setting for durability.
fn stores(mut cluster: Cluster) -> Value {
    cluster.add(Redis::new("single").on([NODE_1]).port(6400));
    cluster.add(Redis::new("replicated").on(NODES));
    cluster.add(RedisCluster::new("sharded").on(NODES).max_memory("64MiB"));
    cluster.add(ClickHouse::new("logs").on([NODE_2]));
    cluster.add(Streaming::new("pg").on([NODE_1]));
    plaintext_etcd(&mut cluster, NODE_3);
    let consul = Consul::new("consul").on([NODE_3]).agents([NODE_1, NODE_2]);
    let consul = cluster.add(consul);
    cluster.encryption_of(&consul, Encryption::Off);
    let orders = Stream::new("ORDERS");
    deployment(cluster, Nats::new("nats").on(NODES).stream(orders))
}

#[test]
#[ignore = "needs root, loop devices, Docker, nats-server, redis-server, postgres, busybox, nats-py and chdb; .ci/run has them"]
fn no_store_loses_an_acknowledged_write_with_its_power() {
    let site = || empty().without_failover();
    let (durable, fast) = (stores(site()), stores(site().may_be_lost("a test")));
    match std::env::var("POWER").as_deref() {
        Ok("figures") => run_in(SCENARIOS, "figures", &[durable, fast]),
        // This has to fail.
        Ok("fast") => run_in(SCENARIOS, "power_cut", &[fast]),
        _ => run_in(SCENARIOS, "power_cut", &[durable]),
    }
}

#[test]
#[ignore = "needs root, redis-server, busybox and nats-py; .ci/run has them"]
fn redis_repairs_the_end_of_its_file_and_the_runbook_the_middle() {
    let mut cluster = empty();
    cluster.add(Redis::new("single").on([NODE_1]));
    let compiled = compiled(&cluster);
    let procedures = compiled.plans["hosts"].operations.values().flatten();
    let steps = procedures.flat_map(|procedure| &procedure.steps);
    let mut actions = steps.flat_map(|step| &step.actions);
    let repair = actions.find_map(|(_, action)| {
        let MemberAction::RunOneOff(args) = action else {
            return None;
        };
        Some(args.last()?.resolve(|_| String::new()))
    });
    let arguments = [files(&compiled), json!(repair)];
    run_in(SCENARIOS, "damaged_file", &arguments);
}

fn files(compiled: &Compiled) -> Value {
    let files = compiled.tree.iter();
    json!({ "files": BTreeMap::from_iter(files.map(|(path, file)| (path.as_str(), &file.text))) })
}

#[test]
#[ignore = "needs root, redis-server, busybox and nats-py; .ci/run has them"]
fn redis_keeps_nothing_of_an_earlier_description() {
    let changes: [fn(Redis) -> Redis; 5] = [
        |it| it.max_memory("64MiB"),
        |it| it.policy(Eviction::VolatileLru),
        |it| it.append_sync(AppendSync::EverySecond),
        |it| it.directive("notify-keyspace-events Ex"),
        |it| it.directive("maxclients 2000"),
    ];
    let mut random = seeded_rng();
    let deployments = (0..5).map(|_| {
        let mut cluster = empty();
        cluster.add(apply_random_changes(
            &mut random,
            Redis::new("single").on([NODE_1]),
            &changes,
        ));
        files(&compiled(&cluster))
    });
    run_in(SCENARIOS, "in_turn", &Vec::from_iter(deployments));
}

#[test]
fn only_data_that_may_be_lost_or_a_choice_skips_the_flush() {
    let flushes = |mut cluster: Cluster, is_for_speed: bool| {
        let mut redis = Redis::new("redis").on([NODE_1]);
        let mut shards = RedisCluster::new("shards").on(NODES);
        let mut nats = Nats::new("nats").on(NODES);
        let mut logs = ClickHouse::new("logs").on([NODE_1]);
        if is_for_speed {
            redis = redis.append_sync(AppendSync::EverySecond);
            shards = shards.append_sync(AppendSync::EverySecond);
            nats = nats.sync_interval("1s");
            logs = logs.fsync(false);
        }
        cluster.add(redis);
        cluster.add(shards);
        cluster.add(nats);
        cluster.add(logs);
        let compiled = compiled(&cluster);
        [
            ("redis-1/redis/redis.conf", "appendfsync always"),
            ("shards-1/redis/redis.conf", "appendfsync always"),
            ("nats-1/nats/nats.conf", r#"sync_interval: "always""#),
            ("logs-1/clickhouse/config.xml", "<fsync_after_insert>1"),
        ]
        .map(|(file, text)| read(&compiled, &format!("test/local/config/{file}")).contains(text))
    };
    assert_eq!(flushes(empty(), false), [true; 4]);
    assert_eq!(flushes(empty(), true), [false; 4]);
    assert_eq!(flushes(empty().disposable(), false), [false; 4]);
}

#[test]
fn a_master_that_is_cut_off_stops_before_sentinel_misses_it() {
    let mut cluster = empty();
    cluster.add(Redis::new("cache").on(NODES));
    let compiled = compiled(&cluster);
    let number = |file: &str, setting: &str| -> u64 {
        let text = read(
            &compiled,
            &format!("test/local/config/cache-1/redis/{file}"),
        );
        let line = text.lines().find(|line| line.contains(setting)).unwrap();
        line.rsplit(' ').next().unwrap().parse().unwrap()
    };
    // Redis counts the lag in whole seconds, and looks at it once a second.
    let stops_after = number("redis.conf", "min-replicas-max-lag") + 2;
    assert!(stops_after * 1000 <= number("start.sh", "down-after-milliseconds"));
}

#[test]
fn a_cluster_of_the_last_release_is_told_of_each_default_that_changes_under_it() {
    let told = |mut cluster: Cluster, stream: Stream, bucket: KeyValue| {
        cluster.add(ClickHouse::new("logs").on([NODE_1]));
        cluster.add(Nats::new("nats").on(NODES).stream(stream).bucket(bucket));
        cluster.add(Redis::new("redis").on([NODE_1]));
        cluster.add(RedisCluster::new("shards").on(NODES));
        let new = Record::of(&cluster);
        let text = new.to_string().replace(env!("CARGO_PKG_VERSION"), "0.7.0");
        let changes = Record::parse(&text).changes(&new).into_iter();
        let changes = changes.filter(|it| matches!(it.subject, Subject::Component(_)));
        let mut options = Vec::from_iter(changes.filter_map(|it| Some(it.changed_default?.option)));
        options.retain(|option| *option != "encryption");
        options.sort_unstable();
        options.join(" ")
    };
    let (orders, sessions) = (|| Stream::new("ORDERS"), || KeyValue::new("sessions"));
    assert_eq!(
        told(empty(), orders(), sessions()),
        "append_sync append_sync direct_reads discard fsync sync_interval"
    );
    let (sized, chosen) = (orders().max_bytes("1GiB"), sessions().direct_reads(false));
    assert_eq!(told(empty().disposable(), sized, chosen), "");
}
