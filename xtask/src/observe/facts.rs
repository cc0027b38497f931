//! What one host has: its system, the files that it runs with, and its members.

pub(super) mod read;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::targets::compose::{ComposeFile, ObservedContainer, ServiceKind};
use lurus_spec::targets::hosts::holds::Hold;

use super::capacity::Capacity;
use super::history::History;
use super::reply::Replies;
use crate::backend::runtime::Unready;
use crate::step::DowntimePurpose;

/// The name of the Compose file of a host.
pub(crate) const COMPOSE_FILE: &str = "docker-compose.yml";

/// The texts of files, by their paths in a host's folder.
pub(crate) type Files = Arc<BTreeMap<String, String>>;

/// A host, as it answered. What no [`Topic`](super::Topic) has asked for is empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostFacts {
    /// How many seconds its clock is ahead of this machine's.
    pub(crate) clock_skew: i64,
    /// Why root cannot be had; empty if it can.
    pub(crate) sudo_error: String,
    pub(crate) addresses: Vec<String>,
    pub(crate) exposure: Exposure,
    /// For each certificate that it orders itself, whether browsers can accept the one that it serves.
    pub(crate) acme_certificates: BTreeMap<String, bool>,
    /// The address from which ssh came, and the port at which it came in.
    pub(crate) connection: Option<(IpAddr, u16)>,
    /// Its processor, as `uname -m` names it.
    pub(crate) machine: String,
    /// The names in its folder of state.
    pub(crate) marks: BTreeSet<String>,
    /// The texts of those that `marks.sh` lists.
    pub(crate) mark_texts: BTreeMap<String, String>,
    /// Whether it has installed updates that only a reboot applies.
    pub(crate) needs_reboot: bool,
    /// Whether it has booted since an unfinished `reboot` marked it; `None` without that mark.
    pub(crate) booted_since_mark: Option<bool>,
    /// Its running containers that do not belong to the cluster.
    pub(crate) unrelated_containers: Vec<String>,
    /// Members whose containers were made from another folder than the cluster's.
    pub(crate) foreign_containers: BTreeSet<String>,
    /// The volumes of the cluster that are not empty, as its compose file names them.
    pub(crate) volumes: BTreeSet<String>,
    /// How its system differs from the files that it has.
    pub(crate) drift: Vec<String>,
    /// Whether Docker answers.
    pub(crate) has_docker: bool,
    /// Why its containers are unknown.
    pub(crate) docker_error: Option<String>,
    /// Where it has the cluster's files, or would have them.
    pub(crate) folder: String,
    /// The digest of each file there.
    pub(crate) files: BTreeMap<String, String>,
    /// The compose project of the files in the cluster's folder.
    pub(crate) project: String,
    /// The free disk space of Docker, in MiB.
    pub(crate) free_disk_mib: Option<u64>,
    pub(crate) capacity: Capacity,
    /// Its last entry, and its last rollout.
    pub(crate) history: History,
    /// Who rolls out at this moment.
    pub(crate) lock: String,
    /// Whether that was a command of this user and machine, which has ended.
    pub(crate) is_lock_abandoned: bool,
    /// Members that the rollout before has recreated, if it was not done.
    pub(crate) recreated_members: BTreeSet<String>,
    /// The digest of each line with a secret, by its name.
    pub(crate) secrets: BTreeMap<String, String>,
    /// The digest of each certificate, by its path among the provided files.
    pub(crate) certificates: BTreeMap<String, String>,
    /// What Docker says about the encryption of its members.
    pub(crate) encryption: String,
    /// What `k3s --version` prints; empty without K3S.
    pub(crate) k3s_version: String,
    /// The images that K3S has.
    pub(crate) images: Vec<String>,
    /// What rollouts have done for K3S, each with the digest of its files.
    pub(crate) k3s_done_steps: BTreeSet<String>,
    /// The files that its members were made from.
    pub(crate) running_files: Files,
    /// If another tool has replaced its files, those that its members had loaded before. They are empty if it has no record of them.
    pub(crate) loaded_files: Option<Files>,
    /// The settings that it was deployed with: two during an unfinished rollout, and none if other tools have copied its files.
    pub(crate) settings: BTreeSet<String>,
    /// The settings of interrupted rollouts, which may name hosts that no others do.
    pub(crate) interrupted_settings: BTreeSet<String>,
    /// What unfinished rollouts have installed. Members may have read any of it.
    pub(crate) attempted_files: Vec<Files>,
    /// The instances that fail their readiness check, and the members whose checks have not answered.
    pub(crate) unready: Unready,
    /// Whether other hosts know that a rotation went on without it.
    pub(crate) has_missed_rotation: bool,
    /// Whether an earlier rollout was not done.
    pub(crate) is_unfinished: bool,
    /// The services that its members were made from.
    pub(crate) running_services: Arc<ComposeFile>,
    /// The services that its folder describes now.
    pub(crate) described_services: Arc<ComposeFile>,
    pub(crate) containers: Vec<ObservedContainer>,
    /// The digest of each of these services.
    pub(crate) digests: BTreeMap<String, String>,
    /// What its set-up would touch that is not Lurus's.
    pub(crate) set_up_notes: Vec<String>,
    /// Its replies as they came. `status` reads those that no plan needs.
    pub(crate) replies: Replies,
}

/// How the internet reaches a host.
#[derive(Clone, Debug, Default)]
pub(crate) struct Exposure {
    /// Empty if the host could not list them.
    pub(crate) addresses: Vec<IpAddr>,
    pub(crate) allows_passwords: bool,
}

impl Exposure {
    /// `sshd` has lines of `sshd -T`.
    pub(crate) fn read(addresses: &str, sshd: &str) -> Self {
        let sshd = sshd.to_lowercase();
        let methods = sshd
            .lines()
            .find_map(|line| line.strip_prefix("authenticationmethods "));
        let needs_key =
            methods.is_some_and(|lists| lists.split(' ').all(|list| list.contains("publickey")));
        Self {
            addresses: addresses
                .lines()
                .filter_map(|line| line.parse().ok())
                .collect(),
            allows_passwords: sshd.contains("authentication yes") && !needs_key,
        }
    }
}

impl HostFacts {
    /// The text of a mark; empty if there is none.
    pub(crate) fn mark_text(&self, name: &str) -> &str {
        self.mark_texts.get(name).map_or("", |text| text.trim())
    }

    /// Why it is out of service.
    pub(crate) fn maintenance_reason(&self) -> Option<DowntimePurpose> {
        let mark = Hold::Maintenance.marker_name();
        self.marks
            .contains(mark)
            .then(|| DowntimePurpose::parse(self.mark_text(mark)))
    }

    /// Whose lock another command has to wait for.
    pub(crate) fn lock_holder(&self) -> Option<&str> {
        (!self.lock.is_empty() && !self.is_lock_abandoned).then_some(&self.lock)
    }

    /// Whether a member runs, or has done its work, as the files that the host has now say.
    pub(crate) fn is_as_described(&self, member: &str) -> bool {
        let mut made = self.containers.iter();
        let made = made.find(|made| made.container.service == member);
        let service = self.described_services.services.get(member);
        made.zip(service).is_some_and(|(made, service)| {
            let digest = self.digests.get(member).map(String::as_str);
            let is_ready = made.container.not_ready_reason(service.kind()).is_none();
            is_ready && made.difference(service, digest).is_none()
        })
    }

    /// The containers that should run and do not work, each with its state.
    pub(crate) fn broken_containers(&self) -> impl Iterator<Item = (&ObservedContainer, String)> {
        self.containers.iter().filter_map(|made| {
            let own = &made.container;
            let how = own.not_ready_reason(ServiceKind::Server)?;
            // An interrupted rollout leaves one that is created or on its way, and the next one starts it.
            (!["exited", "created"].contains(&own.state.as_str()) && own.health != "starting")
                .then_some((made, how))
        })
    }

    /// Its architecture, as Docker names it.
    pub(crate) fn architecture(&self) -> &str {
        match self.machine.as_str() {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            "i686" => "386",
            "armv6l" | "armv7l" | "armv8l" => "arm",
            "loongarch64" => "loong64",
            same => same,
        }
    }

    /// Whether a rollout has brought files here, and has not come to its end.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.is_unfinished || self.marks.contains("next")
    }

    /// Whether another tool has brought the release of `current` without its migration. Only the first host of a service knows that.
    pub(crate) fn lacks_migration(&self, service: &Workload, current: &ComposeFile) -> bool {
        let (Some(applied), Some(first)) = (&self.loaded_files, service.members.first()) else {
            return false;
        };
        let (name, member) = (&service.name, first.name.as_str());
        let Some(release) = current.services.get(member) else {
            return false;
        };
        let previous = applied
            .get(COMPOSE_FILE)
            .and_then(|text| ComposeFile::parse(text).ok());
        let was_applied = applied.contains_key(&format!("migrate-{name}.sh"))
            && previous.is_some_and(|file| file.services.get(member) == Some(release));
        let succeeded = self.mark_text(&format!("migrated-{name}"));
        let digest = self.digests.get(member);
        !was_applied && !digest.is_some_and(|digest| succeeded.starts_with(digest))
    }

    /// Whether a container was made from what this name of an image still means.
    pub(crate) fn has_current_image(&self, image: &str) -> bool {
        self.containers.iter().any(|made| made.image == image)
    }

    pub(crate) fn has_replaced_image(&self, member: &str) -> bool {
        let mut containers = self.containers.iter();
        containers.any(|made| {
            made.container.service == member && crate::system::images::is_replaced(&made.image)
        })
    }

    pub(crate) fn has_container(&self, member: &str) -> bool {
        let mut containers = self.containers.iter();
        containers.any(|container| container.container.service == member)
    }

    pub(crate) fn has_volumes(&self, group: &Workload, member: &Member) -> bool {
        group
            .volumes
            .iter()
            .any(|volume| self.volumes.contains(&Workload::volume(member, volume)))
    }

    /// Whether it has anything of the cluster.
    pub(crate) fn has_cluster(&self) -> bool {
        !self.project.is_empty() || !self.marks.is_empty() || !self.containers.is_empty()
    }

    pub(crate) fn is_ready(&self, member: &str) -> bool {
        self.is_running(member)
            && !self.unready.contains_key(member)
            && self
                .broken_containers()
                .all(|(made, _)| made.container.service != member)
    }

    /// Whether a member has a container that runs.
    pub(crate) fn is_running(&self, member: &str) -> bool {
        let mut made = self.containers.iter();
        made.any(|made| made.container.service == member && made.container.state == "running")
    }
}

/// The digests that `sha256sum` printed, by path without `./`. Other lines, such as errors, are skipped.
pub(crate) fn parse_checksums(text: &str) -> BTreeMap<&str, &str> {
    let lines = text.lines().filter_map(|line| line.split_once("  "));
    let sums = lines.filter(|(sum, _)| sum.len() == 64);
    sums.map(|(sum, path)| (path.trim_start_matches("./"), sum))
        .collect()
}

/// The group of a member that may no longer be described.
pub(crate) fn group_of<'p>(plan: &'p Plan, member: &str, host: &str) -> Option<&'p Workload> {
    plan.workloads.iter().find(|group| {
        let rest = member.strip_prefix(group.name.as_str());
        let suffix = rest.and_then(|rest| rest.strip_prefix('-'));
        rest == Some("")
            || suffix.is_some_and(|suffix| suffix == host || suffix.parse::<u32>().is_ok())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_that_never_started_does_not_block_the_next_rollout() {
        let broken = |state: &str| {
            let containers = ObservedContainer::parse(&format!("1\tpg-1\t{state}\t\ti\td\tf"));
            HostFacts {
                containers,
                ..HostFacts::default()
            }
            .broken_containers()
            .count()
        };
        assert_eq!(["created", "paused"].map(broken), [0, 1]);
    }
}
