//! The etcd members. All settings are flags, because etcd cannot reload its configuration.

use crate::component::Lowering;
use crate::literal::Duration;
use crate::localization::Words;
use crate::plan::{
    ClientAccess, Cost, Handshake, Health, Resources, Stop, Symbol, Tls, Volume, Workload, checked,
};
use crate::product::common::probe;
use crate::product::etcd::commands::{STATE_NEW, command, etcdctl, with_own_port};
use crate::product::etcd::operations::stored_peers;
use crate::product::etcd::{CLIENT, Etcd, MEMORY, METRICS, scaling};
use crate::yaml::{Node, map, seq};

pub(super) fn lower(etcd: &Etcd, lowering: &Lowering<'_>) -> Vec<Workload> {
    let name = &etcd.meta.name.value;
    let members = lowering.members(name).len();
    let state = lowering.site.encryption(name);
    // `etcdctl` has its certificate one state before any member asks for it.
    let env = [
        ("ETCDCTL_CACERT", Tls::AUTHORITY, state.is_served()),
        ("ETCDCTL_CERT", Tls::CHAIN, state.clients_use_tls()),
        ("ETCDCTL_KEY", Tls::KEY, state.clients_use_tls()),
    ];
    let env = env.into_iter().filter(|(.., is_set)| *is_set);
    vec![Workload {
        env: env
            .map(|(name, path, _)| (checked(name), path.into()))
            .collect(),
        // etcd reads its certificate for each connection, and the authority only when it starts.
        tls: lowering
            .certified(name, Cost::Nothing, Cost::Restart)
            .map(|tls| {
                tls.with_extra_port(CLIENT, Handshake::Direct)
                    .with_extra_port(super::PEER_TLS, Handshake::Direct)
            }),
        // Runs as root: the image has no other user, and root owns a new volume. Without capabilities, root has no special
        // rights.
        command: command(etcd, lowering, STATE_NEW, members),
        volumes: vec![Volume {
            name: "data",
            mount: checked("/var/lib/etcd"),
            size: etcd.quota_or_default().value,
        }],
        // The image has no shell.
        health: Some(Health::command(
            etcdctl(
                state,
                with_own_port(&Symbol::OwnAddress, CLIENT),
                &["--command-timeout=4s", "endpoint", "health"],
            ),
            Duration::secs(30),
        )),
        // With `serializable=true` a member answers from its own data, so a member that waits for the others counts as alive.
        liveness: Some(probe(METRICS, "/health?serializable=true")),
        stop: Stop {
            signal: None,
            grace: Duration::secs(30),
            needed: Duration::secs(5),
        },
        unprivileged_user: Some((1000, 1000)),
        stored_peers: (members > 1).then(|| stored_peers(state)),
        resizing: Some(scaling::resizing(members)),
        membership: scaling::membership(etcd, lowering),
        ..lowering.workload(
            &etcd.meta,
            name,
            Words::new(
                "etcd, the store that other components use for leader election",
                "etcd，其他组件在其中选举主节点的存储",
            ),
            Resources {
                open_files: 16_384,
                ..Resources::of(&etcd.meta, MEMORY)
            },
        )
    }]
}

pub(super) fn client_access(etcd: &Etcd, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let name = &etcd.meta.name.value;
    let (members, state) = (lowering.members(name), lowering.site.encryption(name));
    let members = members.iter().map(|member| {
        let client = Symbol::Inside(member.name.clone(), CLIENT.into());
        let status = etcdctl(state, client, &["endpoint", "status", "--write-out=json"]);
        map([
            ("service", Node::str(member.name.as_str())),
            ("status", seq(status)),
        ])
    });
    vec![ClientAccess {
        component: name.clone(),
        protocol: "etcd",
        entry: map([
            ("component", Node::str(name.as_str())),
            ("members", seq(members)),
        ]),
    }]
}
