//! Redis behind HAProxy: its clients reach the master, whichever server that is.

use std::fmt;

use crate::component::{EndpointRef, Lowering, Reach};
use crate::literal::Port;
use crate::plan::{PortName, Symbol};
use crate::product::haproxy::HaProxy;
use crate::product::haproxy::backend::{AlternatePorts, Backend, Server};
use crate::product::redis::RedisRef;

/// A Redis behind HAProxy.
#[derive(Clone, Debug)]
pub struct ProxiedRedis {
    pub(super) redis: RedisRef,
    /// The port of HAProxy that routes to the master.
    pub(super) port: Port,
}

/// `cache at 6380`
impl fmt::Display for ProxiedRedis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.redis.name(), self.port)
    }
}

impl ProxiedRedis {
    /// The name of the port, and of the proxy in the configuration file.
    pub(super) fn proxy_name(&self) -> String {
        format!("redis-{}", self.redis.name())
    }

    pub(super) fn port_name(&self) -> PortName {
        self.proxy_name().into()
    }

    /// What clients of this Redis need.
    pub(super) fn client(&self) -> EndpointRef {
        self.redis.address()
    }
}

pub(super) fn backends(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Vec<Backend> {
    let all = haproxy.redis.iter().map(|set| &set.value);
    let backends = all.filter_map(|proxied| {
        let (group, port) = lowering.endpoint(&proxied.redis.servers())?.group()?;
        let clients = lowering.endpoint(&proxied.client())?;
        let servers = |port: &PortName| {
            let servers = lowering.peers(group, port).into_iter();
            let servers = servers.map(|server| Server {
                name: server.name.to_string(),
                address: server.to_string(),
                role_port: None,
                verified: lowering.is_tls(group, port).then(|| group.to_string()),
            });
            servers.collect()
        };
        let twins = &lowering
            .declaration(proxied.redis.name())?
            .group(group)?
            .twin_ports;
        let twin = twins.iter().flatten().find(|other| *other != port);
        Some(Backend {
            name: proxied.proxy_name(),
            bind: format!(
                "{}:{}",
                Symbol::OwnBind,
                Symbol::OwnPort(proxied.port_name())
            ),
            path: None,
            host: None,
            interval: None,
            // A single server says nothing to who has no password, and need not.
            has_master: clients.reach == Reach::Role,
            has_subscribers: true,
            is_service: false,
            servers: servers(port),
            twin: twin.map(|port| AlternatePorts {
                is_tls: lowering.is_tls(group, port),
                servers: servers(port),
            }),
        })
    });
    backends.collect()
}
