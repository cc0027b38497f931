//! The partial failures, and where each one strikes in a running cluster.

use anyhow::Result;
use clap::ValueEnum;
use lurus_spec::plan::{Kind, Member, Workload};

use super::HostsTest;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Failure {
    LostHost,
    FrozenStandby,
    CutLink,
    HungPrimary,
    FrozenInstance,
    StoppedHaproxy,
    PacketLoss,
    FrozenNats,
    FrozenRedis,
    FrozenPgbouncer,
    FrozenNginx,
    SlowEtcd,
    FullBackupDisk,
    FullDisk,
}

pub(super) struct Injection {
    /// The host whose own clients are not expected to work.
    pub(super) host: String,
    /// For each host, the calls of `partial.sh` that begin and end the failure. None for a lost host.
    pub(super) calls: Vec<(String, [String; 2])>,
    /// What `status` has to say to have named the cause.
    pub(super) cause: String,
}

impl HostsTest {
    /// `None` if the cluster has nothing for this failure.
    pub(super) async fn injection(&self, failure: Failure) -> Result<Option<Injection>> {
        let Some(member) = self.victim(failure).await? else {
            return Ok(None);
        };
        let (host, name) = (member.host.to_string(), &member.name);
        let container = format!("{}-{name}-1", self.plan.identity().project());
        let on_victim_host =
            |begin: String, end: &str| vec![(host.clone(), [begin, end.to_owned()])];
        let (thaw, named) = (
            format!("signal CONT {container}"),
            format!("{name} on {host}"),
        );
        let (calls, cause) = match failure {
            Failure::LostHost => (Vec::new(), format!("{host} does not answer")),
            Failure::FrozenStandby
            | Failure::FrozenInstance
            | Failure::FrozenNats
            | Failure::FrozenRedis
            | Failure::FrozenPgbouncer
            | Failure::FrozenNginx => (
                on_victim_host(format!("signal STOP {container}"), &thaw),
                named,
            ),
            Failure::HungPrimary => (
                on_victim_host(format!("freeze_postmaster {container}"), &thaw),
                named,
            ),
            Failure::StoppedHaproxy => (
                on_victim_host(
                    format!("docker stop {container}"),
                    &format!("docker start {container}"),
                ),
                named,
            ),
            Failure::SlowEtcd => (
                on_victim_host(format!("slow_down {container}"), "rm /run/slow"),
                name.to_string(),
            ),
            Failure::CutLink => {
                let primary = self
                    .leader_of("patroni")
                    .await?
                    .map(|primary| primary.host.to_string());
                (
                    self.packet_drop_calls(100, &host, primary.as_slice()),
                    format!("{host} cannot be reached"),
                )
            }
            Failure::PacketLoss => {
                let others = Vec::from_iter(
                    self.site
                        .hosts
                        .keys()
                        .filter(|other| **other != host)
                        .cloned(),
                );
                (
                    self.packet_drop_calls(20, &host, &others),
                    format!("{host} cannot be reached"),
                )
            }
            Failure::FullDisk | Failure::FullBackupDisk => {
                if self
                    .program
                    .exec(&host, &["mountpoint", "/volumes"])
                    .await
                    .is_err()
                {
                    return Ok(None);
                }
                (
                    on_victim_host("fill".to_owned(), "rm /volumes/filler"),
                    format!("on {host} is full"),
                )
            }
        };
        Ok(Some(Injection { host, calls, cause }))
    }

    /// Each side drops what arrives: a sender would notice that its own firewall drops a packet.
    fn packet_drop_calls(
        &self,
        percent: u8,
        host: &String,
        others: &[String],
    ) -> Vec<(String, [String; 2])> {
        let from = |hosts: &[String]| {
            let addresses = Vec::from_iter(
                hosts
                    .iter()
                    .flat_map(|host| &self.site.hosts[host])
                    .map(ToString::to_string),
            );
            [
                format!("drop {percent} {}", addresses.join(",")),
                "nft delete table inet failure".to_owned(),
            ]
        };
        let theirs = others
            .iter()
            .map(|other| (other.clone(), from(std::slice::from_ref(host))));
        theirs.chain([(host.clone(), from(others))]).collect()
    }

    async fn victim(&self, failure: Failure) -> Result<Option<&Member>> {
        let any = |kind| self.groups(kind).find_map(|group| group.members.get(1));
        Ok(match failure {
            Failure::LostHost | Failure::HungPrimary | Failure::PacketLoss | Failure::FullDisk => {
                self.leader_of("patroni").await?
            }
            Failure::FrozenStandby | Failure::CutLink => {
                let primary = self.leader_of("patroni").await?;
                primary.and_then(|primary| {
                    self.plan
                        .member(&primary.name)?
                        .0
                        .members
                        .iter()
                        .find(|other| other.name != primary.name)
                })
            }
            Failure::FrozenInstance => self
                .groups("service")
                .filter(|group| group.gate.is_some())
                .find_map(|group| group.members.get(1)),
            Failure::StoppedHaproxy => any("haproxy"),
            Failure::FrozenPgbouncer => any("pgbouncer"),
            Failure::FrozenNats => self.leader_of("nats").await?,
            Failure::FrozenRedis => self.leader_of("redis-cluster").await?,
            Failure::SlowEtcd => self.leader_of("etcd").await?,
            Failure::FrozenNginx => {
                let holders = self.vip_holders(None).await?;
                self.groups("nginx")
                    .flat_map(|group| &group.members)
                    .find(|one| holders.contains(&one.host.to_string()))
            }
            Failure::FullBackupDisk => self
                .groups("backups")
                .find_map(|group| group.members.first()),
        })
    }

    /// The running workloads of the components of a kind.
    fn groups(&self, kind: &'static str) -> impl Iterator<Item = &Workload> {
        let components = self
            .described
            .components
            .iter()
            .filter(move |own| own.kind() == kind);
        let groups = components.filter_map(|own| self.plan.workload(&own.meta().name.value));
        let runs = |member: &Member| {
            self.projects
                .values()
                .any(|project| project.has_service(member.name.as_str()))
        };
        groups.filter(move |group| group.kind == Kind::Service && group.members.iter().all(runs))
    }

    async fn leader_of(&self, kind: &'static str) -> Result<Option<&Member>> {
        for group in self.groups(kind).filter(|group| group.members.len() > 1) {
            let mut services = self.services.iter().enumerate();
            if let Some((place, service)) =
                services.find(|(_, own)| own.component() == group.component.as_str())
            {
                let leader = self
                    .leader(&self.first_agent_config(None)?, place, service)
                    .await?;
                return Ok(leader.and_then(|leader| {
                    group
                        .members
                        .iter()
                        .find(|one| one.name.as_str() == leader.service)
                }));
            }
        }
        Ok(None)
    }
}
