//! Directives, parameters and addresses that would make a claim false.

use lurus_spec::prelude::*;

use super::habits::{finds, is_fine};
use super::site::{NODE_1, NODE_3, NODES, empty, ready_for_backups};
use crate::compiled::{codes, compiled, described, read};

#[track_caller]
fn surviving() -> Cluster {
    empty().survives(Loss::of(1).hosts())
}

/// An off-site copy on the next machine.
pub(crate) fn l0230() -> Cluster {
    backed_up(|backups| backups.offsite(Bucket::new("https://10.0.1.50:9000", "offsite")))
}

/// A directive that was meant for the replicas of one site, and one that trades durability for speed.
pub(crate) fn l0630() -> Cluster {
    let mut cluster = surviving();
    cluster.add(
        RedisCluster::new("redis")
            .on(NODES)
            .directive("cluster-replica-no-failover yes")
            .directive("no-appendfsync-on-rewrite yes"),
    );
    cluster
}

fn sharded(mut cluster: Cluster, lines: &[&str]) -> Cluster {
    let redis = RedisCluster::new("cache").on(NODES);
    cluster.add(
        lines
            .iter()
            .fold(redis, |redis, line| redis.directive(*line)),
    );
    cluster
}

fn sentinel(mut cluster: Cluster, lines: &[&str]) -> Cluster {
    let redis = Redis::new("cache").on(NODES);
    cluster.add(
        lines
            .iter()
            .fold(redis, |redis, line| redis.directive(*line)),
    );
    cluster
}

#[test]
fn no_spelling_turns_the_failover_of_redis_off() {
    let words = "turns off the failover";
    for line in [
        "cluster-replica-no-failover yes",
        "cluster-slave-no-failover  \"YES\"",
    ] {
        finds(sharded(surviving(), &[line]), "Error L0630", words);
        finds(sharded(empty(), &[line]), "Warning L0630", words);
    }
    for line in ["replica-priority 0", "slave-priority '0'"] {
        finds(sentinel(surviving(), &[line]), "Error L0630", words);
    }
}

#[test]
fn only_harmless_directives_pass_in_silence() {
    let harmless = [
        "notify-keyspace-events Ex",
        "lazyfree-lazy-expire yes",
        "slave-lazy-flush yes",
        "client-output-buffer-limit pubsub 64mb 16mb 60",
        "cluster-replica-no-failover no",
        "maxclients 20000",
    ];
    is_fine(sharded(surviving(), &harmless));
    for (line, words) in [
        ("min-slaves-to-write 0", "another name"),
        ("primaryauth hunter2", "another name"),
        (
            "client-output-buffer-limit REPLICA 1 1 1",
            "not on the list",
        ),
        ("repl-timeout 1", "not on the list"),
        ("timeout 300", "a restore fails"),
    ] {
        finds(sentinel(surviving(), &[line]), "Warning L0630", words);
    }
    finds(
        sentinel(empty(), &["maxclients 5"]),
        "Error L0102",
        "from 1000",
    );
}

#[test]
fn directives_reach_what_depends_on_them() {
    let lines = [
        "maxclients 20000",
        "timeout 300",
        "no-appendfsync-on-rewrite yes",
    ];
    for describe in [sentinel, sharded] {
        let all = compiled(&describe(empty().without_target("local"), &lines));
        let file = read(&all, "test/hosts/node-1/config/cache-1/redis/redis.conf");
        assert!(file.contains("\ntimeout 300\nmaxclients 20000\n"), "{file}");
        assert_eq!(file.matches("maxclients").count(), 1);
        let workload = all.plans["hosts"].workload(&name!("cache")).unwrap();
        assert!(workload.resources.open_files > 20_032);
        assert!(!read(&all, "test/guarantees.txt").contains("fsync after"));
    }
}

#[test]
fn no_parameter_undoes_the_encryption_of_postgres() {
    let with = |state: Option<Encryption>, name: &str, value: &str| {
        let mut cluster = state.into_iter().fold(empty(), Cluster::encryption);
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        cluster.add(
            Patroni::new("pg")
                .on(NODES)
                .etcd(&etcd)
                .parameter(name, value),
        );
        cluster
    };
    let required = Some(Encryption::Required);
    finds(
        with(required, "ssl", "false"),
        "Error L1414",
        "encryption_of",
    );
    finds(
        with(required, "ssl_cert_file", "/a.crt"),
        "Warning L1412",
        "certificate",
    );
    is_fine(with(None, "ssl", "off"));
}

fn backed_up(edit: impl FnOnce(Backups) -> Backups) -> Cluster {
    let mut cluster = ready_for_backups([]);
    let site = &cluster.inventory;
    let mut hosts = site.hosts().to_vec();
    hosts[2] = hosts[2].clone().public_nat(ip!("203.0.113.3"));
    cluster.inventory = Inventory::new(site.networks().into(), hosts, site.images().into());
    let nats = cluster.add(Nats::new("nats").on(NODES));
    let backups = Backups::new("backups")
        .on([NODE_3])
        .image(ImageRef::new("patroni"));
    cluster.add(edit(backups.of(&nats).passphrase_stored("the safe")));
    cluster
}

#[test]
fn a_bucket_is_judged_by_where_its_address_leads() {
    let bucket = |host: &str| Bucket::new(format!("https://{host}:9000"), "shop");
    let claimed = |host: &str| backed_up(|it| it.offsite(bucket(host)).survives_break_in());
    for host in [
        "10.0.1.13",
        "203.0.113.3",
        "node-3",
        "a1.r2.cloudflarestorage.com",
    ] {
        finds(claimed(host), "Error L1310", "can delete the off-site copy");
        finds(
            backed_up(|it| it.offsite(bucket(host))),
            "Warning L1310",
            "versioning",
        );
    }
    for host in ["10.0.1.11", "10.0.1.50", "localhost", "127.0.0.1"] {
        finds(claimed(host), "Warning L0230", "lost with the site");
    }
    is_fine(claimed("10.7.0.13"));
    finds(
        backed_up(|it| it.s3(bucket("node-1"))),
        "Warning L0230",
        "lost with the cluster",
    );
    is_fine(backed_up(|it| it.s3(bucket("10.0.1.50"))));
}

#[test]
fn a_receiver_outlives_what_it_reports() {
    let is_inside = |receiver: Receiver| {
        let mut cluster = surviving();
        let alerts = cluster.add(Alertmanager::new("alerts").on(NODES).receiver(receiver));
        let host = VirtualHost::new("a.lurus.cn").route("/", alerts.members());
        let edge = Nginx::new("edge").on([NODE_1]).serves(host);
        cluster.add(edge.certificate(super::edge::certificate()));
        codes(&described(&cluster)).contains("L0230")
    };
    assert!(is_inside(Receiver::heartbeat(
        "pulse",
        "https://a.lurus.cn/ping"
    )));
    assert!(is_inside(Receiver::webhook(
        "pager",
        "http://10.0.1.12:8080/"
    )));
    assert!(!is_inside(Receiver::heartbeat(
        "pulse",
        "http://10.0.1.50/ping"
    )));
}

#[test]
fn an_outside_system_on_one_host_is_a_single_point_of_failure() {
    let elected_at = |members: &[&str]| {
        let pg = Patroni::new("pg").on(NODES);
        let mut cluster = surviving();
        cluster.add(members.iter().fold(pg, |pg, member| pg.etcd_at(*member)));
        codes(&described(&cluster)).contains("L0230")
    };
    assert!(elected_at(&["10.0.1.11:2379"]));
    assert!(elected_at(&["http://10.0.1.11:2379"]));
    assert!(!elected_at(&["node-1:2379", "node-2:2379", "node-3:2379"]));

    let web = || {
        Service::new("web", ImageRef::new("app"))
            .user(1000)
            .on(NODES)
    };
    let mut calling = surviving();
    calling.add(web().reaches("10.0.1.12", 3306));
    finds(calling, "Warning L0230", "fails with node-2");
    let mut managed = surviving();
    managed.add(web());
    managed.add(ManagedPostgres::new("pg").host("node-2"));
    finds(managed, "Warning L0230", "fails with node-2");
}
