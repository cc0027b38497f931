//! TLS and client authentication. Plaintext and TLS clients share a port; peers have a port for each, and store which one they use.

use crate::component::Lowering;
use crate::model::Encryption;
use crate::plan::{EncryptionState, MemberCommand, OutputLookup};
use crate::product::etcd::{CLIENT, Etcd, PEER, PEER_TLS};

/// The scheme that clients and members use in this state.
pub(super) fn scheme(state: Encryption) -> &'static str {
    if state.clients_use_tls() {
        "https"
    } else {
        "http"
    }
}

/// The port at which members reach each other in this state.
pub(super) fn peer_port(state: Encryption) -> &'static str {
    if state.clients_use_tls() {
        PEER_TLS
    } else {
        PEER
    }
}

/// The schemes that a member serves in this state, each with its port for other members.
pub(super) fn served_schemes(
    state: Encryption,
) -> impl Iterator<Item = (&'static str, &'static str)> {
    let plain = state.allows_plain().then_some(("http", PEER));
    let tls = state.is_served().then_some(("https", PEER_TLS));
    plain.into_iter().chain(tls)
}

/// Whether members refuse clients without a certificate.
pub(super) fn authenticates_clients(etcd: &Etcd, lowering: &Lowering<'_>) -> bool {
    !lowering
        .site
        .encryption(&etcd.meta.name.value)
        .allows_plain()
}

/// Between the two states in which members listen on both ports, the cluster is told which one to use.
pub(super) fn encryption_state(etcd: &Etcd, lowering: &Lowering<'_>) -> EncryptionState {
    let name = &etcd.meta.name.value;
    let state = lowering.site.encryption(name);
    let peers = lowering.peers(name, peer_port(state));
    let members = lowering.peers(name, CLIENT).into_iter().zip(peers);
    let commands = members.map(|(client, peer)| {
        let endpoints = format!("--endpoints=https://{client}");
        let urls = format!("--peer-urls={}://{peer}", scheme(state));
        let update = [
            "etcdctl",
            &endpoints,
            "member",
            "update",
            MemberCommand::LOOKUP_PLACEHOLDER,
            &urls,
        ];
        let list = ["etcdctl", &endpoints, "member", "list"];
        MemberCommand {
            lookup: Some(OutputLookup {
                command: list.map(str::to_owned).to_vec(),
                line: format!("([0-9a-f]+), started, {}, .*", peer.name),
            }),
            ..MemberCommand::new(&peer.name, update)
        }
    });
    let mut encrypted = EncryptionState {
        authenticates_clients: authenticates_clients(etcd, lowering),
        ..EncryptionState::default()
    };
    match state {
        Encryption::Accepted => encrypted.before_raising = commands.collect(),
        Encryption::Offered => encrypted.before_lowering = commands.collect(),
        Encryption::Off | Encryption::Required => {}
    }
    encrypted
}
