//! The proxies in front of Nginx, as `nginx.conf.hbs` reads them.

use serde::Serialize;

use crate::component::Lowering;
use crate::model::TargetFeature;
use crate::plan::forwarding::{self, DROPPED_HEADERS, PROXY_HEADERS};
use crate::product::nginx::Nginx;

/// The trusted proxies, and how they report the client.
#[derive(Debug, Default, Serialize)]
pub(super) struct Proxies {
    /// Empty if clients connect directly.
    pub(super) networks: Vec<String>,
    /// Whether they use the PROXY protocol, and not headers.
    pub(super) protocol: bool,
    /// The headers that only they may send, as Nginx spells them in variables. A TCP load balancer sends none of its own.
    pub(super) headers: Vec<String>,
}

impl Proxies {
    pub(super) fn of(nginx: &Nginx, lowering: &Lowering<'_>) -> Self {
        let access = nginx.access_options().access();
        // A developer's machine has no load balancer, and a browser sends no PROXY header.
        if access.proxy_protocol && !lowering.has_feature(TargetFeature::Callers) {
            return Self::default();
        }
        let networks = nginx.access_options().networks();
        let sends_headers = !networks.is_empty() && !access.proxy_protocol;
        let headers = PROXY_HEADERS.into_iter().filter(|_| sends_headers);
        Self {
            networks,
            protocol: access.proxy_protocol,
            headers: headers.map(header_variable).collect(),
        }
    }

    /// The other headers about the client, each as its name and value. Nginx sends none with an empty value.
    pub(super) fn untrusted_headers(&self, nginx: &Nginx) -> Vec<String> {
        let dropped = |name: &str| format!("{name} \"\"");
        let mut all = Vec::from(DROPPED_HEADERS.map(dropped));
        all.extend(PROXY_HEADERS.map(|name| match self.headers.is_empty() {
            true => dropped(name),
            false => format!("{name} $cdn_{}", header_variable(name)),
        }));
        if nginx.underscores_in_headers.is_some() {
            let others = forwarding::underscore_variants();
            all.extend(others.iter().map(|name| dropped(name)));
        }
        all
    }

    /// The headers that tell services about the client, each as its name and value.
    pub(super) fn forwarded_headers(&self) -> Vec<String> {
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

fn header_variable(header: &str) -> String {
    header.to_ascii_lowercase().replace('-', "_")
}
