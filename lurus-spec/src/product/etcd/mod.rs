//! etcd: a small key-value store that other components use for leader election.
//!
//! The n-th member runs on the n-th host. Members read the initial member list only while their volume is empty, so editing
//! the description is not enough to replace one: follow the runbook.
//!
//! Clients and peers authenticate with certificates from the cluster's CA, also in a plaintext cluster. etcd's passwords would leave
//! the peer port open.

mod check;
mod commands;
mod lower;
mod member_list;
mod monitoring;
mod operations;
mod scaling;
mod tls;

#[cfg(test)]
mod tests;

use crate::component::{
    ChangedDefault, Cluster, Component, Data, Declaration, Endpoint, EndpointRef, FailoverTime,
    Group, Lowering, Quorum, Reach, Site, Speaks, Survival, Transport, place,
};
use crate::guarantees::Kind;
use crate::literal::{Duration, Port, Size};
use crate::localization::Words;
use crate::model::{Meta, Setting, Upgrade, VersionStep};
use crate::plan::{
    ClientAccess, Details, DriftCheck, EncryptionState, PlatformService, Procedure, Workload,
};
use crate::product::common::probe;

pub(crate) use check::RULES;

/// An etcd cluster: a small, consistent key-value store that is available while it has quorum (a majority of its members).
#[derive(Component, Clone, Debug)]
#[component(kind = "etcd")]
pub struct Etcd {
    meta: Meta,
    /// Client port. Clients need a certificate from the cluster's CA.
    #[option(default_value = "2379", cost = "procedure")]
    client_port: Option<Setting<Port>>,
    /// Peer port, for plaintext traffic between members.
    #[option(default_value = "2380", cost = "procedure")]
    peer_port: Option<Setting<Port>>,
    /// Peer port for TLS traffic between members.
    #[option(default_value = "2382", cost = "procedure")]
    tls_peer_port: Option<Setting<Port>>,
    /// Metrics port. It does not serve keys.
    #[option(default_value = "2381", cost = "recreate")]
    metrics_port: Option<Setting<Port>>,
    /// Maximum database size, in bytes. Above it, etcd rejects all writes until an operator frees space.
    #[option(default_value = "2GiB", cost = "recreate")]
    quota: Option<Setting<Size>>,
    /// How long old revisions of a key are kept, in seconds.
    #[option(default_value = "1h", cost = "recreate")]
    compaction_retention: Option<Setting<Duration>>,
    /// The leader's heartbeat interval, in milliseconds. It should be about the round-trip time between members.
    #[option(default_value = "100ms", cost = "recreate")]
    heartbeat: Option<Setting<Duration>>,
    /// How long a member waits for a heartbeat before it starts an election, in milliseconds. It has to be at least five
    /// heartbeats, and at most 50 seconds.
    #[option(default_value = "1s", cost = "recreate")]
    election_timeout: Option<Setting<Duration>>,
}

/// The memory limit of a member unless the description sets one. It is enough for a database of a few hundred megabytes.
const MEMORY: Size = Size::mib(512);

const CLIENT: &str = "client";
const PEER: &str = "peer";
const PEER_TLS: &str = "peer-tls";
const METRICS: &str = "metrics";

#[lurus_macros::manual]
impl EtcdRef {
    /// Every member. Clients know all members, and use any of them.
    pub fn client(&self) -> EndpointRef {
        EndpointRef::new(self, CLIENT)
    }
}

impl Etcd {
    pub(in crate::product) fn failover_time(&self) -> FailoverTime {
        let timeout = self.effective_election_timeout().value.as_millis();
        FailoverTime {
            steps: vec![(
                Duration::millis(timeout.saturating_mul(2)),
                "the members elect a leader (2 × election_timeout)",
            )],
            fix_advice: Some("write a shorter `.election_timeout(…)`".to_owned()),
            client_setting: Some(Words::new(
                "a request timeout, as Patroni does",
                "请求超时（Patroni 已设置）",
            )),
            ..FailoverTime::default()
        }
    }

    /// How long the members wait for a lost leader before they elect another, and the place to blame for it.
    pub(super) fn effective_election_timeout(&self) -> Setting<Duration> {
        self.election_timeout_or_default()
    }
}

impl Component for Etcd {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let state = site.encryption(name);
        let peers = || tls::served_schemes(state).map(|(_, port)| port);
        let ports = [
            (CLIENT, self.client_port_or_default()),
            (PEER, self.peer_port_or_default()),
            (PEER_TLS, self.tls_peer_port_or_default()),
            (METRICS, self.metrics_port_or_default()),
        ];
        let ports = ports.into_iter().filter(|(name, _)| {
            ![PEER, PEER_TLS].contains(name) || peers().any(|port| port == *name)
        });
        let ports = ports.map(|(name, port)| (name.into(), port.value, port.origin));
        let ports: Vec<_> = ports.collect();
        let members = Group {
            quorum: Some(Quorum {
                of: "the etcd cluster",
            }),
            peer_ports: peers().map(Into::into).collect(),
            flushes: true,
            readiness: Some(probe(METRICS, "/health")),
            ..Group::new(name.clone(), place(meta, site, MEMORY, &ports))
        };
        let survival = Survival::majority(
            Words::new("a majority of etcd members", "etcd 成员的多数"),
            members.member_names(),
        );
        Declaration {
            image: Some("etcd"),
            groups: vec![members],
            endpoints: vec![Endpoint {
                transport: Transport::of(state),
                ..Endpoint::new(CLIENT, "etcd", name.clone(), CLIENT, Reach::Each)
            }],
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![monitoring::rules(name, meta.hosts().len())],
            dashboards: vec![monitoring::dashboard(name)],
            survival: vec![survival],
            ..Declaration::default()
        }
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        const UPGRADES: &[Upgrade] = &[
            Upgrade {
                image: "etcd",
                version_prefix: "",
                max_step: VersionStep::NextMinor,
                instead: "etcd members cannot skip a minor version or downgrade: take a snapshot, pin each minor version in turn, \
                          and upgrade all members before you pin the next",
            },
            Upgrade {
                image: "etcd",
                version_prefix: "",
                max_step: VersionStep::Through([3, 5, 26]),
                instead: "removed members may reappear in etcd 3.6: first run v3.5.26 or a later 3.5 on all members",
            },
        ];
        UPGRADES
    }

    fn platform_service(&self) -> Option<PlatformService> {
        Some(PlatformService::Election)
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(Data::Expendable(Words::new(
            "Clusters that use it for leader election recreate their keys.",
            "在此选举 leader 的集群，其成员会重新写入各自的记录。",
        )))
    }

    fn speaks(&self) -> Speaks {
        Speaks::Tls
    }

    fn is_open_without_tls(&self) -> bool {
        true
    }

    fn changed_defaults(&self, cluster: &Cluster) -> Vec<ChangedDefault> {
        let name = &self.meta.name.value;
        // A rollout updates the clients in the cluster. A platform's own tools would skip the steps that keep the quorum.
        let is_kept = cluster
            .retained_components
            .iter()
            .any(|(kept, _)| kept == name);
        let needs_consent = is_kept || !self.meta.open_to.is_empty();
        let effect = "clients then need a certificate from the cluster's CA, which Patroni gets; only `rollout` keeps the quorum on the way";
        ChangedDefault::of_open_store(name, cluster, effect, needs_consent)
    }

    fn encryption_steps(&self, lowering: &Lowering<'_>) -> EncryptionState {
        tls::encryption_state(self, lowering)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        if tls::authenticates_clients(self, lowering) {
            let mut writer = details.fact_writer(&self.meta.name.value, Kind::Reach);
            writer.ensures("client certificates on TLS connections");
        }
        operations::automate(self, lowering, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        scaling::drift_checks(self, lowering)
    }
}
