//! The clusters of `probes.sh`: one store each, in the state of encryption that `ENCRYPTION` names.

use lurus_spec::prelude::*;

use crate::{LAN, NODES, inventory};

pub(crate) fn cluster(store: &str) -> Cluster {
    let state = std::env::var("ENCRYPTION").expect("the test sets it");
    let mut cluster = Cluster::new("fresh", inventory(3, ""))
        .network(LAN)
        .trusts(LAN)
        .encryption(Encryption::named(&state).expect("a state"))
        .disposable();
    let [first, second, third, ..] = NODES;
    let all = [first, second, third];
    let postgres = Streaming::new("pg").on([first, second]).database("app");
    match store {
        "redis" => {
            cluster.add(RedisCluster::new("redis").on(all).max_memory("64MiB"));
        }
        "nats" => {
            let orders = Stream::new("ORDERS").subject("orders.>").max_bytes("8MiB");
            cluster.add(Nats::new("nats").on(all).stream(orders));
        }
        "streaming" => {
            let postgres = cluster.add(postgres);
            cluster.add(HaProxy::new("haproxy").on([third]).postgres(&postgres));
        }
        "unproxied" => {
            cluster.add(postgres);
        }
        "clickhouse" => {
            cluster.add(
                ClickHouse::new("logs")
                    .on([first])
                    .disk("1GiB")
                    .memory("2GiB"),
            );
        }
        "consul" => {
            cluster.add(Consul::new("consul").on(all).ui());
        }
        "federation" => {
            let alerts = cluster.add(Alertmanager::new("alertmanager").on([first]));
            let source = cluster.add(
                Prometheus::new("prometheus")
                    .on([first])
                    .alertmanager(&alerts),
            );
            cluster.add(Prometheus::new("history").on([second]).federating(&source));
        }
        other => panic!("there is no cluster for {other}"),
    }
    cluster
}
