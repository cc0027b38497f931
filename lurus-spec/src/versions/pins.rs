//! The pins that findings offer: those of new repositories, and those of the example for the other products.

const PINS: &[(&str, &str)] = &[
    ("alertmanager", "prom/alertmanager:v0.35.1"),
    ("caddy", "caddy:2.11.9-alpine"),
    ("certbot", "certbot/certbot:v5.9.0"),
    ("citus", "ghcr.io/lurus/citus:4.1.6-citus12.1-postgres16.16"),
    ("citus-base", "citusdata/citus:12.1"),
    (
        "clickhouse",
        "clickhouse/clickhouse-server:26.8.36.3-alpine",
    ),
    ("consul", "hashicorp/consul:2.1.0"),
    ("etcd", "quay.io/coreos/etcd:v3.5.37"),
    ("grafana", "grafana/grafana:12.4.15"),
    ("haproxy", "haproxy:3.2.31-alpine"),
    ("k3s", "rancher/k3s:v1.36.8-k3s1"),
    ("nats", "nats:2.15.4-alpine"),
    ("nats-exporter", "natsio/prometheus-nats-exporter:0.20.3"),
    ("nginx", "nginx:1.30.9-alpine"),
    ("nginx-exporter", "nginx/nginx-prometheus-exporter:1.5.3"),
    ("node-exporter", "prom/node-exporter:v1.12.1"),
    ("patroni", "ghcr.io/lurus/patroni:4.1.6-pg18-backrest2.60.1"),
    ("pgbouncer", "edoburu/pgbouncer:v1.26.1-p0"),
    (
        "pgbouncer-exporter",
        "prometheuscommunity/pgbouncer-exporter:v0.10.2",
    ),
    ("postgres", "postgres:18.7-trixie"),
    (
        "postgres-exporter",
        "quay.io/prometheuscommunity/postgres-exporter:v0.20.1",
    ),
    ("prometheus", "prom/prometheus:v3.13.5"),
    ("redis", "redis:7.2.17-alpine"),
    ("redis-exporter", "oliver006/redis_exporter:v1.97.0-alpine"),
];

/// The pin of the image that built-in products ask for by this name.
pub(crate) fn default_pin(name: &str) -> Option<&'static str> {
    let found = PINS.iter().find(|(pin_name, _)| *pin_name == name);
    found.map(|(_, image)| *image)
}
