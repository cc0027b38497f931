//! The command lines of `etcd` and `etcdctl`.

use std::fmt::Display;

use crate::component::Lowering;
use crate::model::Encryption;
use crate::plan::{Symbol, Text, Tls};
use crate::product::etcd::tls;
use crate::product::etcd::{CLIENT, Etcd, METRICS};

/// The state for a member without data that forms a new cluster with the others.
pub(super) const STATE_NEW: &str = "new";

/// The state for a member without data that joins an existing cluster.
pub(super) const STATE_EXISTING: &str = "existing";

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
    let listen = |port| with_own_port(&Symbol::OwnBind, port);
    let advertise = |port| with_own_port(&Symbol::OwnAddress, port);
    let served = |own: Option<&'static str>| {
        let urls = tls::served_schemes(encryption);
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
        format!(
            "--election-timeout={}",
            etcd.effective_election_timeout().value.as_millis()
        ),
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

pub(super) fn with_own_port(address: &Symbol, port: &'static str) -> String {
    format!("{address}:{}", Symbol::OwnPort(port.into()))
}

pub(super) fn etcdctl(state: Encryption, endpoint: impl Display, args: &[&str]) -> Vec<String> {
    let endpoints = format!("--endpoints={}://{endpoint}", tls::scheme(state));
    let args = ["etcdctl", &endpoints]
        .into_iter()
        .chain(args.iter().copied());
    args.map(str::to_owned).collect()
}
