//! TLS for Redis and Redis Cluster. A server has separate ports for plaintext and TLS.

use serde::Serialize;

use crate::component::{Group, Lowering};
use crate::literal::{Name, Size};
use crate::model::{Encryption, Meta, Setting};
use crate::plan::{MemberCommand, Symbol, Tls};
use crate::product::redis::common::CLIENT;
use crate::template;

/// The port for clients that speak TLS.
pub(in crate::product) const TLS_PORT: &str = "tls";

/// The buffers of about a thousand connections. They belong to OpenSSL, so `maxmemory` does not count them.
const TLS_BUFFER_MEMORY: Size = Size::mib(64);

/// The port that members and their clients dial.
pub(in crate::product) fn port(state: Encryption) -> &'static str {
    if state.clients_use_tls() {
        TLS_PORT
    } else {
        CLIENT
    }
}

/// Whether a server listens on this one of its ports.
pub(in crate::product) fn is_listening(state: Encryption, port: &str) -> bool {
    match port {
        CLIENT => state.allows_plain(),
        TLS_PORT => state.is_served(),
        _ => true,
    }
}

/// The group of servers in this state. `peer_port` is the port that only its members use.
pub(in crate::product) fn group(state: Encryption, peer_port: Option<&str>, group: Group) -> Group {
    let served = state.is_served().then_some(TLS_PORT);
    let ports = served
        .into_iter()
        .chain(peer_port.filter(|_| state.clients_use_tls()));
    let has_both = state.is_served() && state.allows_plain();
    Group {
        tls_ports: ports.map(|port| port.to_owned().into()).collect(),
        twin_ports: Vec::from_iter(has_both.then(|| [CLIENT.into(), TLS_PORT.into()])),
        ..group
    }
}

/// A memory limit with room for TLS, unless the author has set it.
pub(in crate::product) fn with_tls_overhead(
    state: Encryption,
    meta: &Meta,
    mut limit: Setting<Size>,
) -> Setting<Size> {
    if state.is_served() && meta.memory.is_none() {
        limit.value = limit.value.saturating_add(TLS_BUFFER_MEMORY);
    }
    limit
}

/// The words that call the client of Redis. It verifies the authority, and cannot verify names.
pub(in crate::product) fn cli_command(state: Encryption) -> Vec<&'static str> {
    match state.clients_use_tls() {
        true => vec!["redis-cli", "--tls", "--cacert", Tls::AUTHORITY],
        false => vec!["redis-cli"],
    }
}

/// The values with which a script reaches servers in one state. No environment variable turns on TLS in `redis-cli`, and a script that
/// handled both kinds would restart servers that stay unencrypted.
#[derive(Debug, Serialize)]
struct ClientTls {
    cli: String,
    /// The setting with the port that `cli` dials.
    port_setting: &'static str,
    /// The settings with ports for clients, as alternatives of a regular expression.
    port_settings: &'static str,
}

impl ClientTls {
    fn of(state: Encryption) -> Self {
        Self {
            cli: cli_command(state).join(" "),
            port_setting: if state.clients_use_tls() {
                "tls-port"
            } else {
                "port"
            },
            port_settings: match state.is_served() {
                true => "port|tls-port",
                false => "port",
            },
        }
    }
}

/// A script whose template reads only the values of [`ClientTls`].
pub(in crate::product) fn script(state: Encryption, text: &str) -> String {
    template::render("a Redis script", text, &ClientTls::of(state))
}

/// The ports for clients and the files of a server, as its configuration file has them.
#[derive(Debug, Serialize)]
pub(in crate::product) struct Listeners {
    /// `0` closes it.
    plain_port: String,
    tls: Option<TlsSettings>,
}

#[derive(Debug, Serialize)]
struct TlsSettings {
    port: String,
    chain: &'static str,
    key: &'static str,
    authority: &'static str,
    /// Whether members speak it among themselves.
    is_used: bool,
}

impl Listeners {
    pub(in crate::product) fn of(state: Encryption) -> Self {
        Self {
            plain_port: match state.allows_plain() {
                true => Symbol::OwnPort(CLIENT.into()).token(),
                false => "0".to_owned(),
            },
            tls: state.is_served().then(|| TlsSettings {
                port: Symbol::OwnPort(TLS_PORT.into()).token(),
                chain: Tls::CHAIN,
                key: Tls::KEY,
                authority: Tls::AUTHORITY,
                is_used: state.clients_use_tls(),
            }),
        }
    }
}

/// Lets a server read its certificate, its key and the authority again. The client verifies nothing here: it stays in the member, and
/// the certificate that is loaded may have ended.
pub(in crate::product) fn reload_command() -> String {
    let own = |key| format!("$(awk '$1 == \"{key}\" {{ print $2 }}' /etc/redis/redis.conf)");
    let (host, port, chain) = (own("bind"), own("tls-port"), Tls::CHAIN);
    format!("redis-cli -e --tls --insecure -h {host} -p {port} config set tls-cert-file {chain}")
}

/// For each server, the clients that have not come to its port for TLS.
pub(in crate::product) fn plaintext_clients(
    name: &Name,
    lowering: &Lowering<'_>,
) -> Vec<MemberCommand> {
    if lowering.site.encryption(name) != Encryption::Required {
        return Vec::new();
    }
    let script = script(Encryption::Required, include_str!("plain.sh.hbs"));
    let servers = lowering.members(name).iter();
    let query_command = |member: &Name| MemberCommand::new(member, ["sh", "-c", &script]);
    servers.map(|server| query_command(&server.name)).collect()
}
