//! What `restore --without` does for each store. A member that is spared has to get the restored data when it returns.

use lurus_spec::compile_plans;
use lurus_spec::model::{ImagePin, Inventory};
use lurus_spec::prelude::{
    Alertmanager, Backups, Citus, ClickHouse, Cluster, Consul, Etcd, HostRef, Nats, NetworkRef,
    Patroni, Prometheus, Receiver, Redis, RedisCluster, Streaming,
};

use super::super::hosts_down::is_skippable;
use super::*;

const HOSTS: [&str; 3] = ["node-1", "node-2", "node-3"];

fn nodes() -> [HostRef; 3] {
    HOSTS.map(HostRef::new)
}

fn backups() -> Backups {
    Backups::new("backups")
        .on([nodes()[2]])
        .passphrase_stored("a safe")
}

fn empty_cluster() -> Cluster {
    let site = shop::inventory::production::inventory();
    let pins = [
        ("citus-base", "citusdata/citus:14.1.0-pg17"),
        ("citus", "example.com/citus:4.1.6-citus14.1-backrest2.60.1"),
        ("nats", "nats:2.10.18-alpine"),
        ("consul", "hashicorp/consul:1.17.3"),
        (
            "clickhouse",
            "clickhouse/clickhouse-server:23.8.16.16-alpine",
        ),
        ("nats-exporter", "natsio/prometheus-nats-exporter:0.15.0"),
    ];
    let pins = pins.map(|(name, pin)| ImagePin::new(name.parse().unwrap(), pin.parse().unwrap()));
    let mut hosts = site.hosts().to_vec();
    for host in &mut hosts {
        (host.memory, host.disk) = ("32GiB".parse().unwrap(), "2000GiB".parse().unwrap());
    }
    let images = [site.images(), &pins].concat();
    let lan = NetworkRef::new("lan");
    Cluster::new(
        "shop",
        Inventory::new(site.networks().to_vec(), hosts, images),
    )
    .network(lan)
    .trusts(lan)
    .disposable()
    .without_target("local")
}

/// Which groups with data can be spared, and whether each restore begins while node-1 is down.
fn without_node_1(describe: impl FnOnce(&mut Cluster)) -> String {
    let mut cluster = empty_cluster();
    describe(&mut cluster);
    let plan = &compile_plans(&cluster).unwrap().plans["hosts"];
    let mut text = String::new();
    for group in plan.workloads.iter().filter(|group| {
        let is_store = group.component.as_str() != "backups";
        is_store && !group.volumes.is_empty()
    }) {
        let contract = &group.membership;
        text += &format!(
            "{}: can be spared: {}; transfer: {:?}; resized by a rollout: {}\n",
            group.name,
            is_skippable(group),
            contract.transfer,
            contract.is_automatic()
        );
    }
    let journals = Journals {
        hosts: HOSTS[1..].iter().map(ToString::to_string).collect(),
        absent_hosts: vec![("node-1".to_owned(), "node-1 does not answer".to_owned())],
        deployed_hosts: HOSTS.map(str::to_owned).into(),
        ..Journals::default()
    };
    let without = ["node-1".to_owned()];
    let all = plan.automations().map(|(_, automation)| automation);
    for automation in all.filter(|one| one.verb == "restore" && one.subject != "shop") {
        let procedure = Procedure {
            plan,
            on: On::Hosts,
            automation,
            journals: &journals,
            id: String::new(),
            title: String::new(),
            command: "",
            down_hosts: Some(&without),
            stream_file: Some("FILE".into()),
        };
        let outcome = match procedure.start(Values::new(), String::new()) {
            Ok(_) => "begins".to_owned(),
            Err(Failure::Machine(why) | Failure::Usage(why)) => why.replace('\n', "\n    "),
            Err(Failure::Refused) => unreachable!("the description has no errors"),
        };
        text += &format!("{}\n    {outcome}\n", automation.usage("shop").unwrap());
    }
    text
}

#[test]
fn postgres() {
    let patroni = without_node_1(|cluster| {
        let etcd = cluster.add(Etcd::new("etcd").on(nodes()));
        let pg = cluster.add(Patroni::new("pg").on(nodes()).etcd(&etcd).database("app"));
        cluster.add(backups().of(&pg));
    });
    let citus = without_node_1(|cluster| {
        let etcd = cluster.add(Etcd::new("etcd").on(nodes()));
        let citus = Citus::new("citus").on(nodes()).etcd(&etcd);
        let citus = cluster.add(citus.workers(1).database("app"));
        cluster.add(backups().of(&citus));
    });
    let streaming = without_node_1(|cluster| {
        let pg = Streaming::new("streaming").on(nodes()).primary(nodes()[0]);
        let pg = cluster.add(pg.database("app"));
        cluster.add(backups().of(&pg));
    });
    let text = [patroni, citus, streaming].join("\n");
    assert_plan("restore-without-postgres", &text);
}

#[test]
fn redis() {
    let sentinel = without_node_1(|cluster| {
        let redis = cluster.add(Redis::new("sentinel").on(nodes()));
        cluster.add(backups().of(&redis));
    });
    let sharded = without_node_1(|cluster| {
        let redis = cluster.add(RedisCluster::new("sharded").on(nodes()));
        cluster.add(backups().of(&redis));
    });
    assert_plan("restore-without-redis", &[sentinel, sharded].join("\n"));
}

#[test]
fn nats_and_clickhouse() {
    let text = without_node_1(|cluster| {
        let nats = cluster.add(Nats::new("nats").on(nodes()));
        let logs = cluster.add(ClickHouse::new("clickhouse").on([nodes()[0]]));
        cluster.add(backups().of(&nats).of(&logs));
    });
    assert_plan("restore-without-nats-and-clickhouse", &text);
}

#[test]
fn stores_that_have_no_backups() {
    let text = without_node_1(|cluster| {
        cluster.add(Consul::new("consul").on(nodes()));
        let alerts = Alertmanager::new("alertmanager").on(nodes());
        let alerts = cluster.add(alerts.receiver(Receiver::slack("team")));
        let prometheus = Prometheus::new("prometheus").on(nodes());
        cluster.add(prometheus.alertmanager(&alerts));
    });
    assert_plan("restore-without-backups", &text);
}
