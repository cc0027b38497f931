//! The proxies in front of Nginx, as `nginx.conf.hbs` reads them.

use serde::Serialize;

use crate::component::Lowering;
use crate::model::TargetFeature;
use crate::product::nginx::Nginx;

/// The trusted proxies, and how they report the client.
#[derive(Debug, Default, Serialize)]
pub(super) struct Proxies {
    /// Empty if clients connect directly.
    pub(super) networks: Vec<String>,
    /// Whether they use the PROXY protocol, and not headers.
    pub(super) protocol: bool,
}

impl Proxies {
    pub(super) fn of(nginx: &Nginx, lowering: &Lowering<'_>) -> Self {
        let access = nginx.access_options().access();
        // A developer's machine has no load balancer, and a browser sends no PROXY header.
        if access.proxy_protocol && !lowering.has(TargetFeature::Callers) {
            return Self::default();
        }
        Self {
            networks: nginx.access_options().networks(),
            protocol: access.proxy_protocol,
        }
    }

    /// The headers that tell services about the client, each as its name and value.
    pub(super) fn forwarded(&self) -> Vec<String> {
        let scheme = match self.networks.is_empty() {
            true => "$scheme",
            false => "$client_scheme",
        };
        let headers = [
            ("Host", "$host$host_port"),
            ("X-Real-IP", "$remote_addr"),
            ("X-Forwarded-For", "$remote_addr"),
            ("X-Forwarded-Host", "$host$host_port"),
            ("X-Forwarded-Proto", scheme),
        ];
        let set = headers
            .iter()
            .map(|(name, value)| format!("{name} {value}"));
        set.collect()
    }
}
