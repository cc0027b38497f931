//! TLS for NATS. TLS and plaintext clients share a port. Routes use one or the other, so all servers switch together.

use serde::Serialize;

use crate::component::Lowering;
use crate::model::Encryption;
use crate::plan::{EncryptionState, MemberCommand, Symbol, Tls};
use crate::product::nats::{MAX_CONNECTIONS, MONITOR, Nats, SHELL_FUNCTIONS};

/// The script that `tls.sh.hbs` becomes.
pub(super) const SCRIPT: &str = "/etc/nats/tls.sh";

/// The data for `tls.sh.hbs`, and for the lines of `nats.conf.hbs` about TLS.
#[derive(Debug, Serialize)]
pub(super) struct TlsSettings {
    /// The settings, on one line, so that the script finds them.
    block: String,
    allows_plain: bool,
    for_routes: bool,
    address: String,
    monitor_port: String,
}

impl TlsSettings {
    pub(super) fn of(state: Encryption) -> Option<Self> {
        let (chain, key, ca) = (Tls::CHAIN, Tls::KEY, Tls::AUTHORITY);
        state.is_served().then(|| Self {
            block: format!(
                r#"tls {{ cert_file: "{chain}", key_file: "{key}", ca_file: "{ca}", timeout: 5 }}"#
            ),
            allows_plain: state.allows_plain(),
            for_routes: state.clients_use_tls(),
            address: Symbol::OwnAddress.token(),
            monitor_port: Symbol::OwnPort(MONITOR.into()).token(),
        })
    }
}

/// The file with which scripts verify servers, if they speak TLS.
pub(super) fn ca_file(state: Encryption) -> Option<&'static str> {
    state.clients_use_tls().then_some(Tls::AUTHORITY)
}

pub(super) fn encryption_state(nats: &Nats, lowering: &Lowering<'_>) -> EncryptionState {
    let name = &nats.meta.name.value;
    let servers = lowering.peers(name, MONITOR);
    let each = servers.iter();
    let switch_commands = |to| {
        each.clone()
            .map(|server| MemberCommand::new(&server.name, ["sh", SCRIPT, to]))
            .collect()
    };
    let mut steps = EncryptionState::default();
    match lowering.site.encryption(name) {
        Encryption::Off => {}
        Encryption::Offered => steps.before_lowering = switch_commands("no"),
        Encryption::Accepted => steps.before_raising = switch_commands("yes"),
        Encryption::Required => steps.plaintext_clients.extend(each.map(|server| {
            let page = format!("http://{server}/connz?auth=1&limit={MAX_CONNECTIONS}");
            let script = [SHELL_FUNCTIONS, include_str!("plain.sh")].concat();
            MemberCommand::new(&server.name, ["sh", "-c", &script, "plain.sh", &page])
        })),
    }
    steps
}
