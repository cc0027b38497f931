//! An endpoint whose members are interchangeable.
//!
//! In: the endpoint and port that an author named. Out: a value to print in the runbook and in `diff`, and the data for the
//! configuration file.

use std::collections::BTreeSet;
use std::fmt;

use crate::component::{EndpointRef, FailoverTime, Lowering, Site, name_of};
use crate::literal::{Duration, Port};
use crate::plan::Symbol;
use crate::product::haproxy::HaProxy;
use crate::product::haproxy::backend::{Backend, Server};

/// An endpoint behind HAProxy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BalancedEndpoint {
    /// The endpoint of the other component.
    pub endpoint: EndpointRef,
    /// The name of the endpoint, which is also the name of the port of HAProxy.
    pub name: &'static str,
    /// The port of HAProxy that routes to the members.
    pub port: Port,
}

/// `rabbit amqp at 5672`
impl fmt::Display for BalancedEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.endpoint, self.port)
    }
}

impl BalancedEndpoint {
    /// Its name in the configuration file. It is unique, because neither part can contain a dot.
    pub(super) fn proxy_name(&self) -> String {
        format!("{}.{}", self.endpoint.component, self.name)
    }
}

impl HaProxy {
    /// How long clients of a balanced endpoint wait at a silent member; `None` if there is no other member to go to. The sums of
    /// stores count HAProxy's checks themselves.
    pub(in crate::product) fn failover_time(&self, site: &Site<'_>) -> Option<FailoverTime> {
        let components = site.description.components.iter();
        let balanced = components.filter(|component| {
            let (name, mut all) = (name_of(component.as_ref()), self.balanced.iter());
            component.meta().hosts().len() > 1
                && all.any(|set| set.value.endpoint.component == *name)
        });
        let hosts = balanced.flat_map(|component| component.meta().hosts());
        let hosts: BTreeSet<_> = hosts.copied().collect();
        (!hosts.is_empty()).then(|| FailoverTime {
            // As in `default-server` of `haproxy.cfg.hbs`.
            steps: vec![
                (
                    Duration::secs(3),
                    "the next check of a balanced member begins",
                ),
                (
                    Duration::secs(11),
                    "three checks time out, and HAProxy closes its connections",
                ),
            ],
            trigger_hosts: Some(hosts),
            ..FailoverTime::default()
        })
    }
}

pub(super) fn backends(haproxy: &HaProxy, lowering: &Lowering<'_>) -> Vec<Backend> {
    let balanced = haproxy.balanced.iter().map(|set| &set.value);
    balanced
        .filter_map(|balanced| {
            let endpoint = lowering.endpoint(&balanced.endpoint)?;
            let ((group, port), protocol) = (endpoint.group()?, endpoint.protocol);
            let peers = lowering.peers(group, port).into_iter();
            let path = lowering.readiness(group, port).map(str::to_owned);
            let path = path.filter(|_| !lowering.is_tls(group, port));
            Some(Backend {
                name: balanced.proxy_name(),
                bind: format!(
                    "{}:{}",
                    Symbol::OwnBind,
                    Symbol::OwnPort(balanced.name.into())
                ),
                is_service: path.is_some(),
                path,
                host: lowering.probe_headers(group).remove("Host"),
                interval: None,
                has_master: false,
                has_subscribers: matches!(protocol, "redis" | "nats"),
                twin: None,
                servers: peers
                    .map(|peer| Server {
                        name: peer.name.to_string(),
                        address: peer.to_string(),
                        role_port: None,
                        verified: None,
                    })
                    .collect(),
            })
        })
        .collect()
}
