//! NATS behind HAProxy, which closes connections to a silent server. Clients would take minutes to notice it.

use std::fmt;

use crate::component::monitoring::{Observer, ObserverTarget};
use crate::component::{Declaration, Front, Lowering, Need};
use crate::literal::{Duration, Name, Port};
use crate::plan::Symbol;
use crate::product::haproxy::HaProxy;
use crate::product::haproxy::backend::{Backend, Server};
use crate::product::nats::NatsRef;

/// The seconds between two checks, and so also the time in which a check has to connect.
const CHECK_INTERVAL_SECS: u64 = 2;

/// A NATS behind HAProxy.
#[derive(Clone, Debug)]
pub(super) struct ProxiedNats {
    pub(super) nats: NatsRef,
    pub(super) port: Port,
}

/// `events at 4223`
impl fmt::Display for ProxiedNats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.nats.name(), self.port)
    }
}

impl ProxiedNats {
    /// The name of the port, and of the proxy in the configuration file.
    pub(super) fn proxy_name(&self) -> String {
        format!("nats-{}", self.nats.name())
    }
}

impl HaProxy {
    /// One interval, and three checks that time out a second apart; `None` if it is not in front of this NATS.
    pub(super) fn nats_delay(&self, nats: &Name) -> Option<Duration> {
        let is_behind = self.nats.iter().any(|set| set.value.nats.name() == nats);
        is_behind.then_some(Duration::secs(4 * CHECK_INTERVAL_SECS + 2))
    }
}

pub(super) fn declare(haproxy: &HaProxy, declaration: &mut Declaration) {
    let group = &haproxy.meta.name.value;
    for set in &haproxy.nats {
        let [servers, monitors] = set.value.nats.behind_proxy();
        declaration.needs.push(Need {
            group: group.clone(),
            endpoint: servers,
            origin: set.origin.clone(),
        });
        declaration.observers.push(Observer {
            group: group.clone(),
            scope: ObserverTarget::Endpoint(monitors),
        });
        declaration.fronts.push(Front {
            endpoint: set.value.nats.servers(),
            group: group.clone(),
            port: set.value.proxy_name().into(),
        });
    }
}

pub(super) fn backends(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Vec<Backend> {
    let backends = haproxy.nats.iter().filter_map(|set| {
        let [servers, monitors] = set.value.nats.behind_proxy().map(|endpoint| {
            let (group, port) = lowering.entry(&endpoint)?;
            Some(lowering.peers(group, port))
        });
        // On the client port, each check would be a failed TLS handshake.
        let servers = servers?.into_iter().zip(monitors?);
        let servers = servers.map(|(server, monitor)| Server {
            name: server.name.to_string(),
            address: server.to_string(),
            role_port: Some(monitor.port),
            verified: None,
        });
        let port = Symbol::OwnPort(set.value.proxy_name().into());
        Some(Backend {
            name: set.value.proxy_name(),
            bind: format!("{}:{port}", Symbol::OwnBind),
            // It stays healthy during an election.
            path: Some("/healthz?js-enabled-only=true".to_owned()),
            interval: Some(CHECK_INTERVAL_SECS),
            has_subscribers: true,
            servers: servers.collect(),
            ..Backend::default()
        })
    });
    backends.collect()
}
