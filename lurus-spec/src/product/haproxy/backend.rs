//! A backend and its servers, as the template of `haproxy.cfg` takes them.

use serde::Serialize;

/// One database member.
#[derive(Debug, Default, Serialize)]
pub(super) struct Server {
    pub(super) name: String,
    /// `address:port` of the database.
    pub(super) address: String,
    /// The port that reports the member's role.
    pub(super) role_port: Option<u16>,
    /// The name in its certificate, if the check speaks TLS.
    pub(super) verified: Option<String>,
}

/// The ports of the servers for the kind of clients that the check is not.
#[derive(Debug, Serialize)]
pub(super) struct AlternatePorts {
    pub(super) is_tls: bool,
    pub(super) servers: Vec<Server>,
}

/// A balanced endpoint, as `haproxy.cfg.hbs` reads it.
#[derive(Debug, Default, Serialize)]
pub(super) struct Backend {
    pub(super) name: String,
    /// `address:port` to listen on.
    pub(super) bind: String,
    /// The path of the HTTP health check. Without one, a member is healthy while it accepts connections.
    pub(super) path: Option<String>,
    /// The public name that this check asks for, as the edge does.
    pub(super) host: Option<String>,
    /// The seconds between two checks, unless it has the default.
    pub(super) interval: Option<u64>,
    /// Whether only the master of these Redis servers may be used.
    pub(super) has_master: bool,
    /// Whether its clients may wait for messages without sending any, so that `session_timeout` does not apply.
    pub(super) has_subscribers: bool,
    /// Whether its check is a service's readiness check, which says nothing about the requests that are running.
    pub(super) is_service: bool,
    pub(super) servers: Vec<Server>,
    /// The other ports of Redis servers that serve both plaintext and TLS.
    pub(super) twin: Option<AlternatePorts>,
}
