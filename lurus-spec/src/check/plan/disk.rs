//! Checks that the disks of hosts are large enough for the data that their members may write.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::check::{MAX_LISTED, omitted_count_text, sum};
use crate::component::{Check, Rule, label_origins};
use crate::literal::{HostName, Size};
use crate::model::Host;
use crate::plan::{MAX_LOG_FILE_SIZE, MAX_LOG_FILES, Member, Plan, Volume, Workload};
use crate::report::{Diagnostic, Origin, Report};

pub(super) const DISK_RULE: Rule = Rule {
    code: "L0510",
    ensures: "Ensure the volumes and logs of a host's members fit on its disk, with 15 % to spare.",
    explain: r"A volume has a size, up to which its program may fill it: with an append-only file that is rewritten next
to the old one, with WAL segments retained for a replica, or with metrics for their retention period. On most hosts
nothing enforces that size. If the volumes together are larger than the disk, the disk will be full one day. Then every
program on the host fails to write at once, databases stop, and a clean-up has no space to work in. Container logs are
kept as well: five files of 50 MB each. Images, the system and its journal need the rest. Most file systems are slow
when they are nearly full, and an alert at 85 % leaves time to act.

Give the host a larger disk and write its size in `spec/*.toml`, lower the setting that makes the largest volume so
large (retention, memory of a store, size of streams), or move a component to another host.",
    source: "the disk budget of a node; ext4 reserves 5 % for root, and slows down when it is nearly full",
    check: Check::Planned(check_disk),
};

/// The percentage of a disk that volumes and logs may fill.
const USABLE_PERCENT: u64 = 85;

/// The number of a host's members, and the volumes that they may fill, each with the place that decides its size.
type DiskUsage<'a> = (u32, Vec<(&'a Member, &'a Volume, &'a Origin)>);

pub(crate) fn check_disk(plan: &Plan, report: &mut Report) {
    let mut hosts: BTreeMap<&HostName, DiskUsage<'_>> = BTreeMap::new();
    for workload in &plan.workloads {
        for member in &workload.members {
            let (members, volumes) = hosts.entry(&member.host).or_default();
            *members += 1;
            volumes.extend(workload.volumes_of(member).iter().map(|volume| {
                let origin = workload.internal.volume_size_origins.get(volume.name);
                (member, volume, origin.unwrap_or(&member.origin))
            }));
        }
    }
    for (name, kept) in hosts {
        if let Some(host) = plan.inventory.host_named(name) {
            report.extend(disk_full_finding(plan, host, kept));
        }
    }
}

fn disk_full_finding(
    plan: &Plan,
    host: &Host,
    (members, mut volumes): DiskUsage<'_>,
) -> Option<Diagnostic> {
    let stored = sum(volumes.iter().map(|(_, volume, _)| volume.size));
    let logs = MAX_LOG_FILE_SIZE.saturating_mul(u64::from(MAX_LOG_FILES) * u64::from(members));
    // On a platform, containers keep their log files.
    let logs = plan.journal_size.map_or(logs, |journal| journal.max(logs));
    let needed = stored.saturating_add(logs);
    let usable = fraction_of(host.disk, USABLE_PERCENT, 100);
    if needed <= usable {
        return None;
    }
    let Host { name, disk, .. } = host;
    let wanted = sufficient_disk(plan, host, needed);
    // A part of what is added stays free too.
    let missing = wanted.saturating_sub(*disk).rounded();
    let finding = DISK_RULE
        .error(format!("{name} needs {missing} more disk space"))
        .primary(
            host.disk_origin.clone(),
            format!("{} of {disk} may be used", usable.rounded()),
        );
    // The order of names decides between equal volumes.
    volumes.sort_by_key(|(member, volume, _)| (Reverse(volume.size), &member.name, volume.name));
    let rest = omitted_count_text(volumes.len(), "volume");
    let largest = volumes
        .into_iter()
        .take(MAX_LISTED)
        .map(|(member, volume, origin)| {
            let (name, size) = (Workload::volume(member, volume), volume.size.rounded());
            (origin, format!("{name} may hold {size}"))
        });
    Some(
        label_origins(finding, largest)
            .note(format!(
                "volumes: {}{rest}; container logs: {}; {} % of a disk is kept free",
                stored.rounded(),
                logs.rounded(),
                100 - USABLE_PERCENT,
            ))
            .help(format!(
                "give {name} a `disk` of {wanted}, lower the size of a volume, or move a component to another host"
            )),
    )
}

/// The disk with which a host passes. A volume with a share of the disk takes a part of whatever is added.
fn sufficient_disk(plan: &Plan, host: &Host, needed: Size) -> Size {
    let members = plan.members().filter(|(_, one)| one.host == host.name);
    let shares = members.map(|(group, _)| group.internal.disk_percent);
    let shares = Vec::from_iter(shares.filter(|percent| *percent > 0));
    let percent: u64 = shares.iter().sum();
    let exact = match percent < USABLE_PERCENT {
        true => {
            // Each share has been rounded down to whole GiB.
            let needed = needed.saturating_add(Size::gib(shares.len() as u64));
            let fixed = needed.saturating_sub(fraction_of(host.disk, percent, 100));
            fraction_of(fixed, 100, USABLE_PERCENT - percent)
        }
        false => fraction_of(needed, 100, USABLE_PERCENT),
    };
    Size::gib(exact.bytes() / (1 << 30) + 1)
}

/// The fraction `parts / of` of a size, rounded down.
fn fraction_of(size: Size, parts: u64, of: u64) -> Size {
    let bytes = u128::from(size.bytes()) * u128::from(parts) / u128::from(of);
    Size::of_bytes(u64::try_from(bytes).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use crate::check::plan::check;
    use crate::fixture::{NODES, cluster, plan};
    use crate::product::etcd::Etcd;

    use super::*;

    /// What is found in a plan with three members, each with a volume of 10 GiB and its logs, on disks of this size.
    fn report(disk: Size) -> Report {
        let mut cluster = cluster();
        cluster.add(Etcd::new("etcd").on(NODES));
        let mut plan = plan(&cluster, "local");
        plan.journal_size = None;
        plan.workloads[0].volumes[0].size = Size::gib(10);
        let hosts = plan.inventory.hosts().iter().map(|host| Host {
            disk,
            ..host.clone()
        });
        plan.inventory = crate::model::Inventory::new(
            plan.inventory.networks().into(),
            hosts.collect(),
            Vec::new(),
        );
        check(&plan)
    }

    fn findings_for(disk: Size) -> Vec<&'static str> {
        let findings = report(disk).into_iter();
        let codes = findings.map(|finding| finding.code.unwrap().as_str());
        codes.collect()
    }

    #[test]
    fn a_disk_with_what_it_needs_is_large_enough() {
        for disk in [Size::gib(1), Size::mib(2500), Size::gib(12)] {
            let first = report(disk).into_iter().next().unwrap();
            // `node-1 needs 12GiB more disk space`
            let missing = first.title.split(' ').nth(2).unwrap();
            let larger = disk.saturating_add(missing.parse().unwrap());
            assert!(findings_for(larger).is_empty(), "{disk}: {}", first.title);
        }
    }

    #[test]
    fn a_disk_is_full_at_85_of_100_parts() {
        // 10 GiB and 250 MB are 85 parts of this, rounded up to a byte that is one of 85.
        let enough = (Size::gib(10).bytes() + 250_000_000) * 100 / 85 + 1;
        assert!(findings_for(Size::of_bytes(enough)).is_empty());
        assert_eq!(findings_for(Size::of_bytes(enough - 2)), ["L0510"; 3]);
    }

    #[test]
    fn no_size_overflows() {
        assert!(findings_for(Size::of_bytes(u64::MAX)).is_empty());
        assert_eq!(findings_for(Size::of_bytes(0)), ["L0510"; 3]);
    }
}
