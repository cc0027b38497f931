//! What a description needs: `use lurus::prelude::*;`.

pub use std::format;
pub use std::string::{String, ToString};
pub use std::vec;
pub use std::vec::Vec;

pub use crate::args;
pub use crate::component::monitoring::Severity;
pub use crate::component::{Cluster, Own, Value};
pub use crate::literal::{
    AbsPath, Cidr, Domain, DomainName, Duration, EnvName, HostName, Image, Ip, Name, Port,
    SecretName, Size, Url,
};
pub use crate::localization::Language;
pub use crate::model::{
    Accept as _, Certificate, ComponentRef, Encryption, HostList as _, HostRef, ImageRef,
    Inventory, Key, Loss, NetworkRef, Recovery, TargetFeature,
};
pub use crate::product::alertmanager::{Alertmanager, Receiver};
pub use crate::product::backups::{Backups, Bucket};
pub use crate::product::caddy::{Caddy, CaddyRef};
pub use crate::product::clickhouse::ClickHouse;
pub use crate::product::consul::Consul;
pub use crate::product::etcd::Etcd;
pub use crate::product::grafana::Grafana;
pub use crate::product::haproxy::HaProxy;
pub use crate::product::nats::{Discard, KeyValue, Nats, Retention, Stream};
pub use crate::product::nginx::{Nginx, NginxRef, Route, VirtualHost};
pub use crate::product::node_exporter::NodeExporter;
pub use crate::product::pgbouncer::PgBouncer;
pub use crate::product::postgres::{
    Citus, ManagedPostgres, Patroni, Postgres, SqlDatabase, SqlUser, Streaming,
};
pub use crate::product::prometheus::Prometheus;
pub use crate::product::redis::{AppendSync, Eviction, Redis, RedisCluster};
pub use crate::product::service::{Check, ProbeTool, RedisClient, Service};
pub use crate::product::vip::Vip;
pub use lurus_macros::{
    cidr, domain, duration, env_name, host_name, image, ip, name, path, port, secret, size,
};
