//! The etcd members. All settings are flags, because etcd cannot reload its configuration.

use crate::component::Lowering;
use crate::literal::Duration;
use crate::plan::{
    ClientAccess, Cost, Handshake, Health, Resources, Stop, Symbol, Text, Tls, Volume, Workload,
    checked,
};
use crate::product::common::probe;
use crate::product::etcd::operations::{etcdctl, remembered};
use crate::product::etcd::{CLIENT, Etcd, MEMORY, METRICS, growth, tls};
use crate::words::Words;
use crate::yaml::{Node, map, seq};

/// The state for a member without data that forms a new cluster with the others.
const NEW: &str = "new";

/// The state for a member without data that joins an existing cluster.
pub(super) const EXISTING: &str = "existing";

pub(super) fn lower(etcd: &Etcd, lowering: &Lowering<'_>) -> Vec<Workload> {
    let name = &etcd.meta.name.value;
    let members = lowering.members(name).len();
    let state = lowering.site.encryption(name);
    // `etcdctl` has its certificate one state before any member asks for it.
    let env = [
        ("ETCDCTL_CACERT", Tls::AUTHORITY, state.is_served()),
        ("ETCDCTL_CERT", Tls::CHAIN, state.is_used()),
        ("ETCDCTL_KEY", Tls::KEY, state.is_used()),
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
                tls.also_on(CLIENT, Handshake::Direct)
                    .also_on(super::PEER_TLS, Handshake::Direct)
            }),
        // Runs as root: the image has no other user, and root owns a new volume. Without capabilities, root has no special
        // rights.
        command: command(etcd, lowering, NEW, members),
        volumes: vec![Volume {
            name: "data",
            mount: checked("/var/lib/etcd"),
            size: etcd.quota_or_default().value,
        }],
        // The image has no shell.
        health: Some(Health::command(
            etcdctl(
                state,
                at(&Symbol::OwnAddress, CLIENT),
                &["--command-timeout=4s", "endpoint", "health"],
            ),
            Duration::secs(30),
        )),
        // With `serializable=true` a member answers from its own data, so a member that waits for the others counts as alive.
        live: Some(probe(METRICS, "/health?serializable=true")),
        stop: Stop {
            signal: None,
            grace: Duration::secs(30),
            needed: Duration::secs(5),
        },
        unprivileged: Some((1000, 1000)),
        remembered: (members > 1).then(|| remembered(state)),
        resizing: Some(growth::resizing(members)),
        membership: growth::membership(etcd, lowering),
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

/// The command of a member, in a cluster of the first `members`.
pub(super) fn command(
    etcd: &Etcd,
    lowering: &Lowering<'_>,
    state: &str,
    members: usize,
) -> Vec<Text> {
    let name = &etcd.meta.name.value;
    let encryption = lowering.site.encryption(name);
    let (scheme, peer) = (tls::scheme(encryption), tls::peer_port(encryption));
    let initial: Vec<String> = lowering
        .peers(name, peer)
        .iter()
        .take(members)
        .map(|peer| format!("{}={scheme}://{peer}", peer.name))
        .collect();
    let heartbeat = etcd.heartbeat_or_default().value;
    let retention = etcd.compaction_retention_or_default().value;
    let quota = etcd.quota_or_default().value;
    let listen = |port| at(&Symbol::OwnBind, port);
    let advertise = |port| at(&Symbol::OwnAddress, port);
    let served = |own: Option<&'static str>| {
        let urls = tls::served(encryption);
        let urls = urls.map(|(scheme, peer)| format!("{scheme}://{}", listen(own.unwrap_or(peer))));
        urls.collect::<Vec<_>>().join(",")
    };
    // `--trusted-ca-file` alone already makes etcd demand client certificates.
    let of_clients = [
        format!("--trusted-ca-file={}", Tls::AUTHORITY),
        "--client-cert-auth".to_owned(),
    ];
    let authenticates = tls::authenticates_clients(etcd, lowering);
    let certificates = [
        format!("--cert-file={}", Tls::CHAIN),
        format!("--key-file={}", Tls::KEY),
        format!("--peer-cert-file={}", Tls::CHAIN),
        format!("--peer-key-file={}", Tls::KEY),
        format!("--peer-trusted-ca-file={}", Tls::AUTHORITY),
        "--peer-client-cert-auth".to_owned(),
    ];
    [
        "etcd".to_owned(),
        format!("--name={}", Symbol::OwnName),
        // A folder below the mount point: etcd creates it with the mode that it needs.
        "--data-dir=/var/lib/etcd/data".to_owned(),
        format!("--listen-peer-urls={}", served(None)),
        format!(
            "--initial-advertise-peer-urls={scheme}://{}",
            advertise(peer)
        ),
        format!("--listen-client-urls={}", served(Some(CLIENT))),
        format!("--advertise-client-urls={scheme}://{}", advertise(CLIENT)),
        format!("--listen-metrics-urls=http://{}", listen(METRICS)),
        format!("--initial-cluster={}", initial.join(",")),
        format!("--initial-cluster-state={state}"),
        // Keeps members of two clusters with equal names from joining each other.
        format!("--initial-cluster-token={}-{name}", lowering.site.cluster),
        format!("--heartbeat-interval={}", heartbeat.as_millis()),
        format!("--election-timeout={}", etcd.election().value.as_millis()),
        "--auto-compaction-mode=periodic".to_owned(),
        format!("--auto-compaction-retention={}s", retention.as_secs()),
        format!("--quota-backend-bytes={}", quota.bytes()),
    ]
    .into_iter()
    .chain(certificates.into_iter().filter(|_| encryption.is_served()))
    .chain(of_clients.into_iter().filter(|_| authenticates))
    .map(Text::from)
    .collect()
}

pub(super) fn at(address: &Symbol, port: &'static str) -> String {
    format!("{address}:{}", Symbol::OwnPort(port.into()))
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
