//! Data needs a backup that outlives its host, or a reason to be lost.

use lurus_spec::model::Host;
use lurus_spec::prelude::*;

use super::site::{DATA, NODE_1, NODE_2, NODES, data, empty, hosts, images, sized};
use crate::compiled::{codes, compiled, deployed, found, read};

#[track_caller]
fn backups(host: HostRef) -> Backups {
    Backups::new("backups")
        .on([host])
        .image(ImageRef::new("patroni"))
        .passphrase_stored("the safe")
}

#[track_caller]
fn queue() -> Redis {
    Redis::new("queue").on([NODE_1])
}

/// Backups on the only host with the data, and in the only zone with it where a zone may be lost.
pub(crate) fn l0218() -> Cluster {
    let mut hosts = hosts();
    hosts.push(
        Host::new(host_name!("node-4"), 4, size!("16GiB"), size!("100GiB"))
            .at(name!("data"), ip!("10.0.1.14"))
            .zone(name!("a")),
    );
    let inventory = Inventory::new(vec![data()], hosts, images());
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let lone = cluster.add(Redis::new("lone").on([NODE_1]));
    let close = cluster.add(Redis::new("close").on([HostRef::new("node-4")]));
    let backups = cluster.add(backups(NODE_1).of(&lone).of(&close));
    let zones = Loss::of(1).zones().except(&lone).except(&close);
    cluster.survives(zones.except(&backups))
}

/// A database with replicas, and nothing else.
pub(crate) fn l0222() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    cluster
}

/// Two sites that name one bucket by the addresses of two regions.
pub(crate) fn l1312() -> Vec<Cluster> {
    let sites = [("shop", NODE_1, "eu-west-1"), ("blog", NODE_2, "us-east-2")];
    Vec::from(sites.map(|(name, host, region)| {
        let bucket = Bucket::new(format!("https://s3.{region}.amazonaws.com"), "offsite");
        let mut cluster = with(queue().on([host]), Some(backups(host).offsite(bucket)));
        cluster.name.value = name.parse().expect("a name");
        cluster.omit(TargetFeature::Hosts, "local");
        cluster
    }))
}

/// A cluster with this store, and with these backups of it.
fn with(queue: Redis, backups: Option<Backups>) -> Cluster {
    let mut cluster = empty();
    let queue = cluster.add(queue);
    if let Some(backups) = backups {
        cluster.add(backups.of(&queue));
    }
    cluster
}

#[test]
fn each_way_out_is_accepted_and_no_other() {
    let bucket = || Bucket::new("https://s3.example.com", "shop");
    let cache = || queue().may_be_lost("it fills again");
    for (number, (cluster, expected)) in [
        (with(queue(), None), Some("L0222")),
        (with(queue(), None).without_failover(), Some("L0222")),
        (with(queue(), Some(backups(NODE_1))), Some("L0218")),
        (with(queue(), Some(backups(NODE_2))), None),
        (with(queue(), Some(backups(NODE_1).s3(bucket()))), None),
        (with(queue(), Some(backups(NODE_1).offsite(bucket()))), None),
        (with(cache(), None), None),
        (with(cache(), Some(backups(NODE_1))), None),
        (with(queue(), None).disposable(), None),
        (with(queue(), None).may_be_lost("a demo"), None),
    ]
    .into_iter()
    .enumerate()
    {
        let expected = expected.into_iter().collect();
        assert_eq!(codes(&deployed(&cluster)), expected, "case {number}");
    }
}

#[test]
fn what_cannot_be_backed_up_needs_a_reason() {
    let mut cluster = with(queue(), Some(backups(NODE_2)));
    cluster.add(Consul::new("consul").on(NODES));
    let prometheus = cluster.add(Prometheus::new("prometheus").on([NODE_1]));
    cluster.add(Grafana::new("grafana").on([NODE_1]).datasource(&prometheus));
    let report = deployed(&cluster);
    assert_eq!(report.errors(), 2, "{report:?}");
    for what in ["the KV store", "created in Grafana itself"] {
        assert!(format!("{report:?}").contains(what), "{report:?}");
    }
    assert!(!format!("{report:?}").contains(".of(&"), "{report:?}");
    assert!(deployed(&cluster.may_be_lost("a demo")).is_empty());
}

#[test]
fn every_kind_of_data_counts() {
    let mut cluster = with(queue(), Some(backups(NODE_2)));
    cluster.add(Nats::new("nats").on(NODES).max_file_store("1GiB"));
    cluster.add(ClickHouse::new("logs").on([NODE_1]).disk("5GiB"));
    cluster.add(RedisCluster::new("shards").on(NODES).max_memory("64MiB"));
    cluster.add(Streaming::new("pg").on([NODE_1, NODES[2]]));
    let wiki = Service::new("wiki", ImageRef::new("nats")).on([NODE_1]);
    cluster.add(wiki.user(1000).volume("pages", "/pages", "1GiB"));
    let report = deployed(&cluster);
    assert_eq!(report.errors(), 5, "{report:?}");
    for name in ["nats", "logs", "shards", "pg", "wiki"] {
        let help = format!("add `.of(&{name})` to `backups`");
        assert!(format!("{report:?}").contains(&help), "{report:?}");
    }
}

#[test]
fn backups_may_share_a_host_with_one_member_of_each_shard() {
    let mut cluster = empty();
    let redis = cluster.add(RedisCluster::new("redis").on(NODES));
    cluster.add(backups(NODE_1).of(&redis));
    assert!(deployed(&cluster).is_empty());
}

#[test]
fn a_reason_needs_words_and_reaches_the_reviewer_and_the_runbook() {
    for reason in ["", "…", "two\nlines"] {
        let cluster = with(queue().may_be_lost(reason), None);
        assert!(codes(&found(&cluster)).contains("L0102"), "{reason:?}");
    }
    let mut cluster = with(queue(), Some(backups(NODE_2)));
    let cache = Redis::new("cache").on([NODE_2]);
    cluster.add(cache.may_be_lost("it fills again"));
    let compiled = compiled(&cluster);
    for (file, text) in [
        ("test/book/layout.md", "- **cache**: it fills again"),
        ("test/guarantees.txt", "the loss of its data"),
    ] {
        assert!(read(&compiled, file).contains(text), "{file}");
    }
}

#[test]
fn an_exception_in_a_claim_is_a_reason_too() {
    let mut cluster = empty();
    let queue = cluster.add(queue());
    let cache = cluster.add(Redis::new("cache").on([NODE_2]));
    let backups = cluster.add(backups(NODE_2).of(&queue));
    let claim = Recovery::to(&backups).losing("1d").within("1h");
    assert!(deployed(&cluster.recovers(claim.except(&cache, "it fills again"))).is_empty());
}

/// The errors of a claim about a database on the first host, with a volume of this size.
fn claimed(backups: Backups, disk: &str, losing: &str, within: &str) -> Vec<&'static str> {
    let mut cluster = sized(4, size!("16GiB"), size!("4TiB")).without_failover();
    let pg = cluster.add(Streaming::new("pg").on([NODE_1]).disk(disk));
    let backups = cluster.add(backups.of(&pg));
    let claim = Recovery::to(&backups).losing(losing).within(within);
    let found = codes(&found(&cluster.recovers(claim))).into_iter();
    Vec::from_iter(found.filter(|code| code.starts_with("L021")))
}

#[test]
fn the_upload_counts_where_one_host_has_the_data_and_the_backups() {
    let with_copy = |host| {
        let bucket = Bucket::new("https://s3.example.com", "shop");
        backups(host).data("1GiB").offsite(bucket)
    };
    assert!(claimed(with_copy(NODE_2), "20GiB", "1m", "2m").is_empty());
    assert_eq!(
        claimed(with_copy(NODE_1), "20GiB", "1m", "2m"),
        ["L0216", "L0217"]
    );
    assert!(claimed(with_copy(NODE_1), "20GiB", "3m", "10m").is_empty());
}

#[test]
fn without_a_written_size_a_full_volume_has_to_be_restored_in_time() {
    assert!(claimed(backups(NODE_2), "40GiB", "1m", "30m").is_empty());
    assert_eq!(claimed(backups(NODE_2), "1TiB", "1m", "30m"), ["L0217"]);
    assert!(claimed(backups(NODE_2).data("2GiB"), "1TiB", "1m", "30m").is_empty());
}
