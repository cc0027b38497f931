//! The start script of a replicated Redis. It has the addresses of all servers, and asks the Sentinels which one is the master.

use serde::Serialize;

use crate::component::Lowering;
use crate::literal::Name;
use crate::model::Encryption;
use crate::plan::{Body, ConfigFile, Cost, MemberCommand, Symbol, Text, Tls, Workload};
use crate::product::common::inline_script;
use crate::product::redis::common::{CLIENT, tls};
use crate::product::redis::single::{Redis, SENTINEL};
use crate::template;

/// What Sentinel allows without a password: the commands that client libraries use to find the master and to follow a failover. The
/// category has `CLIENT SETINFO` where it exists; Redis 7.0 would not start with that name.
const DISCOVERY_COMMANDS: &str = "-@all +@connection -@dangerous +info +role +subscribe +unsubscribe +psubscribe +punsubscribe \
    +sentinel|get-master-addr-by-name +sentinel|master +sentinel|masters +sentinel|replicas +sentinel|slaves +sentinel|sentinels \
    +sentinel|ckquorum +sentinel|myid";

/// The values for `replicas.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct StartScriptValues {
    /// By which sentinels call the group.
    pub(super) name: String,
    /// How the server reaches itself.
    pub(super) address: String,
    /// The address that the others know.
    pub(super) ip: String,
    pub(super) port: String,
    pub(super) sentinel_port: String,
    pub(super) bind: String,
    pub(super) majority: usize,
    /// How many replicas Sentinel redirects at once: all. A silent one keeps its turn for `failover-timeout`, and meanwhile the new
    /// master may have too few replicas to accept writes. `None` with three servers, where Sentinel's default of one is all.
    pub(super) parallel_syncs: Option<usize>,
    pub(super) discovery: &'static str,
    /// `address:port` of each server.
    pub(super) servers: Vec<String>,
    /// Whether there is `tls.sh`.
    pub(super) tls: bool,
}

pub(super) fn start_script(redis: &Redis, lowering: &Lowering<'_>) -> String {
    let name = &redis.meta.name.value;
    let state = lowering.site.encryption(name);
    let port = tls::port(state);
    let servers = lowering.members(name).iter();
    let servers = servers.map(|member| Symbol::Lasting(member.name.clone(), port.into()).token());
    let servers: Vec<String> = servers.collect();
    let values = StartScriptValues {
        name: name.to_string(),
        address: Symbol::OwnAddress.token(),
        ip: Symbol::OwnIp.token(),
        port: Symbol::OwnPort(port.into()).token(),
        sentinel_port: Symbol::OwnPort(SENTINEL.into()).token(),
        bind: Symbol::OwnBind.token(),
        majority: servers.len() / 2 + 1,
        parallel_syncs: (servers.len() > 3).then(|| servers.len() - 1),
        discovery: DISCOVERY_COMMANDS,
        servers,
        tls: state.is_served(),
    };
    template::render("start.sh", include_str!("replicas.sh.hbs"), &values)
}

/// The addresses of all described servers, as one word for a script.
pub(super) fn addresses(name: &Name, lowering: &Lowering<'_>) -> String {
    let servers = lowering.peers(name, tls::port(lowering.site.encryption(name)));
    Vec::from_iter(servers.iter().map(|server| server.address.as_str())).join(" ")
}

/// The command that has a replica take over.
pub(super) fn switchover_command(redis: &Redis, lowering: &Lowering<'_>) -> Vec<Text> {
    let name = &redis.meta.name.value;
    let state = lowering.site.encryption(name);
    let own = [
        Symbol::OwnAddress.token(),
        Symbol::OwnPort(tls::port(state).into()).token(),
        Symbol::OwnPort(SENTINEL.into()).token(),
        name.to_string(),
        Tls::AUTHORITY.to_owned(),
        addresses(name, lowering),
    ];
    let client = tls::cli_command(state).into_iter().map(str::to_owned);
    inline_script(include_str!("switchover.sh"), own.into_iter().chain(client))
}

/// The values for `tls.sh.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct TlsScriptValues {
    state: &'static str,
    /// Whether members speak TLS among themselves in this state: `yes` or `no`.
    usual: &'static str,
    address: String,
    /// `0` if it is closed.
    plain_port: String,
    tls_port: String,
    sentinel_port: String,
    chain: &'static str,
    key: &'static str,
    authority: &'static str,
}

impl TlsScriptValues {
    pub(super) fn of(state: Encryption) -> Self {
        let own = |port: &'static str| match tls::is_listening(state, port) {
            true => Symbol::OwnPort(port.into()).token(),
            false => "0".to_owned(),
        };
        Self {
            state: state.as_str(),
            usual: if state.clients_use_tls() { "yes" } else { "no" },
            address: Symbol::OwnAddress.token(),
            plain_port: own(CLIENT),
            tls_port: own(tls::TLS_PORT),
            sentinel_port: own(SENTINEL),
            chain: Tls::CHAIN,
            key: Tls::KEY,
            authority: Tls::AUTHORITY,
        }
    }
}

/// Gives servers that have certificates the script for the links among them. A sentinel reads its certificate only when it starts.
pub(super) fn add_tls_script(servers: &mut Workload, state: Encryption) {
    let text = template::render(
        "tls.sh",
        include_str!("tls.sh.hbs"),
        &TlsScriptValues::of(state),
    );
    let file = ConfigFile::new("tls.sh", Body::Lines(text.into()), Cost::Restart);
    servers.config[0].files.push(file);
    let reload = Cost::Reload(format!(
        "{} && sh /etc/redis/tls.sh renew",
        tls::reload_command()
    ));
    if let Some(Tls {
        trust,
        server_certificate: Some(serves),
    }) = &mut servers.tls
    {
        (*trust, serves.renewal_cost) = (reload.clone(), reload);
    }
}

/// What makes all running members speak among themselves as they do in the state `at`, if that is the state of this plan.
pub(super) fn tls_switch_commands(
    redis: &Redis,
    lowering: &Lowering<'_>,
    at: Encryption,
) -> Vec<MemberCommand> {
    let name = &redis.meta.name.value;
    if !redis.has_replicas() || lowering.site.encryption(name) != at {
        return Vec::new();
    }
    let steps = ["hold", TlsScriptValues::of(at).usual, "release"].into_iter();
    let orders = steps.flat_map(|step| {
        let servers = lowering.members(name).iter();
        servers
            .map(move |server| MemberCommand::new(&server.name, ["sh", "/etc/redis/tls.sh", step]))
    });
    orders.collect()
}
