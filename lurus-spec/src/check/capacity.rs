//! Checks that hosts have enough memory and fast enough disks for their members. The size of disks is checked on the plan,
//! which has the volumes.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::{MAX_LISTED, omitted_count_text, sum};
use crate::component::{Check, Group, Rule, Site, View, backticked, declaration_of, label_origins};
use crate::literal::{DiskKind, HostName, Name, Size};
use crate::localization::format_list;
use crate::model::{Host, HostRef};
use crate::report::{Diagnostic, Origin, Report};

pub(super) const MEMORY_RULE: Rule = Rule {
    code: "L0501",
    ensures: "Ensure the memory limits of a host's members, plus what the system itself needs, fit into its memory.",
    explain: r"A member may use its whole memory limit at any time: a database fills its buffers, or a store forks to
write a snapshot. If the limits of a host's members exceed its memory, the OOM killer kills one of them under load,
usually the largest: the database. The operating system, Docker and the page cache need memory too: a tenth of the host,
and at least 1 GiB. The backup and the restore test of a store take turns, so the smaller of the two counts only with the
32 MiB in which it waits.

Lower a limit with `.memory(…)` (the product then uses less), move a component to another host, or give the host more
memory and write the new size in `spec/*.toml`.",
    source: "Linux, Documentation/mm: overcommit and the OOM killer; Kubernetes reserves memory on its nodes for the same reason",
    check: Check::Described(check_memory),
};

pub(super) const SLOW_DISK_RULE: Rule = Rule {
    code: "L0511",
    ensures: "Warn of spinning disks and network disks under programs that fsync every write.",
    explain: r#"etcd and PostgreSQL acknowledge a write only after their write-ahead log (WAL) is flushed to disk. On a
spinning disk that takes ten milliseconds or more. On a network disk it depends on the network and on the disk's other
users. Each transaction waits that long. etcd's leader also waits before it sends a heartbeat: when one write takes
longer than the election timeout of a second, the members elect another leader. A program that keeps a lease in etcd, as
Patroni's primary does, may then lose it. So a slow disk looks like an occasional failover under load, without a visible
cause.

Place the component on hosts with `disk_kind = "nvme"` or `"ssd"`, or correct the `disk_kind` of the host in
`spec/*.toml`. A cloud disk that is sold with a guaranteed latency may be declared as `ssd`, even if it is attached over
a network: it is enough that `fsync` always returns within a few milliseconds."#,
    source: "etcd, hardware recommendations: disks; PostgreSQL 16, reliability and the write-ahead log; etcd metric etcd_disk_wal_fsync_duration_seconds",
    check: Check::Described(check_slow_disk),
};

pub(super) const SHARED_DISK_RULE: Rule = Rule {
    code: "L0514",
    ensures: "Warn of fsync-heavy components that share a disk whose kind is not declared.",
    explain: r#"etcd and PostgreSQL acknowledge a write only after it is flushed to disk (`fsync`). Flushes queue up:
while PostgreSQL writes a checkpoint, etcd waits. A solid-state disk handles thousands of flushes per second, so the
delay does not matter. On a slower disk, etcd's leader misses its heartbeats just when the database is busy, and the
primary loses its lease although it is healthy.

Declare the disk with `disk_kind = "nvme"` or `"ssd"` for the host in `spec/*.toml`: then the components may share it.
If it is neither, or if you do not know, place one of them on other hosts."#,
    source: "etcd, hardware recommendations: disks, and etcd's FAQ: what does `wal fsync took too long` mean; PostgreSQL 16, checkpoints",
    check: Check::Described(check_shared_disk),
};

/// The number of a group's members whose limits were set at one place, and the sum of these limits.
type LimitGroup = (u64, Size);

/// The memory of a task that waits for its turn.
const WAITING_TASK_MEMORY: Size = Size::mib(32);

/// The groups that count as waiting on a host: all but the largest of those that take turns there.
fn waiting_groups(view: &View<'_>) -> BTreeMap<HostRef, BTreeSet<Name>> {
    let mut waiting: BTreeMap<HostRef, BTreeSet<Name>> = BTreeMap::new();
    for (component, declaration) in &view.declared {
        for names in component.exclusive_groups(&view.site) {
            let mut hosts: BTreeMap<HostRef, BTreeMap<&Name, Size>> = BTreeMap::new();
            let groups = declaration.groups.iter();
            for group in groups.filter(|group| names.contains(&group.name)) {
                for member in &group.members {
                    let limits = hosts.entry(member.host).or_default();
                    let limit = limits.entry(&group.name).or_insert(Size::of_bytes(0));
                    *limit = limit.saturating_add(member.memory);
                }
            }
            for (host, limits) in hosts {
                let mut limits = Vec::from_iter(limits);
                limits.sort_by_key(|(_, limit)| *limit);
                limits.pop();
                let names = limits.into_iter().map(|(name, _)| name.clone());
                waiting.entry(host).or_default().extend(names);
            }
        }
    }
    waiting
}

/// Whether hosts lack memory, and nothing else is wrong. Such a cluster can still be lowered, to check its disks.
pub(crate) fn lacks_only_memory(report: &Report) -> bool {
    let is_memory = |found: &&Diagnostic| {
        found
            .code
            .is_some_and(|own| own.as_str() == MEMORY_RULE.code)
    };
    report.iter().filter(is_memory).count() == report.errors()
}

type LimitGroups<'g> = BTreeMap<(&'g Name, &'g Origin), LimitGroup>;

fn shares_by_host<'g>(
    groups: impl Iterator<Item = &'g Group>,
    waiting: &BTreeMap<HostRef, BTreeSet<Name>>,
) -> BTreeMap<HostRef, LimitGroups<'g>> {
    let mut hosts: BTreeMap<HostRef, LimitGroups<'g>> = BTreeMap::new();
    for group in groups {
        for member in &group.members {
            let shares = hosts.entry(member.host).or_default();
            let (members, memory) = shares
                .entry((&group.name, &member.memory_origin))
                .or_insert((0, Size::of_bytes(0)));
            *members += 1;
            let waits = waiting.get(&member.host);
            *memory =
                memory.saturating_add(match waits.is_some_and(|all| all.contains(&group.name)) {
                    true => member.memory.min(WAITING_TASK_MEMORY),
                    false => member.memory,
                });
        }
    }
    hosts
}

fn total(shares: &LimitGroups<'_>) -> Size {
    sum(shares.values().map(|(_, memory)| *memory))
}

fn check_memory(view: &View<'_>, report: &mut Report) {
    let waiting = waiting_groups(view);
    let mut growth = LimitScaling {
        view,
        waiting: &waiting,
        limits: BTreeMap::new(),
    };
    for (handle, shares) in shares_by_host(view.groups().map(|(_, group)| group), &waiting) {
        let Some(host) = view.site.host(handle) else {
            continue;
        };
        let limits = total(&shares);
        if limits.saturating_add(host.system_memory()) > host.memory {
            report.push(finding(
                host,
                shares,
                growth.sufficient_memory(handle, host, limits),
            ));
        }
    }
}

/// The limits on larger hosts. A component with a share of its host takes a part of whatever is added.
struct LimitScaling<'v> {
    view: &'v View<'v>,
    waiting: &'v BTreeMap<HostRef, BTreeSet<Name>>,
    /// By the memory that is added to every host.
    limits: BTreeMap<Size, BTreeMap<HostRef, Size>>,
}

impl LimitScaling<'_> {
    /// The memory with which a host passes, and its limits then. `None` if the shares take all that is added.
    fn sufficient_memory(
        &mut self,
        handle: HostRef,
        host: &Host,
        mut limits: Size,
    ) -> Option<(Size, Size)> {
        const MAX_ITERATIONS: usize = 32;
        const MAX_HOST_MEMORY: Size = Size::gib(1 << 16);
        let mut larger = host.clone();
        for _ in 0..MAX_ITERATIONS {
            let needed = limits.saturating_add(larger.system_memory());
            if needed <= larger.memory {
                return Some((larger.memory, limits));
            }
            if needed > MAX_HOST_MEMORY {
                break;
            }
            larger.memory = Size::gib(needed.bytes().div_ceil(1 << 30));
            limits = *self
                .limits_with_extra(larger.memory.saturating_sub(host.memory))
                .get(&handle)?;
        }
        None
    }

    fn limits_with_extra(&mut self, more: Size) -> &BTreeMap<HostRef, Size> {
        let (view, waiting) = (self.view, self.waiting);
        self.limits.entry(more).or_insert_with(|| {
            let inventory = view.site.inventory.with_more_memory(more);
            let site = Site {
                inventory: &inventory,
                ..view.site
            };
            let components = view.declared.iter();
            let declared = Vec::from_iter(components.map(|(one, _)| declaration_of(*one, &site)));
            let hosts = shares_by_host(
                declared.iter().flat_map(|declaration| &declaration.groups),
                waiting,
            );
            hosts
                .iter()
                .map(|(host, declaration)| (*host, total(declaration)))
                .collect()
        })
    }
}

fn check_slow_disk(view: &View<'_>, report: &mut Report) {
    for (_, group) in view.groups().filter(|(_, group)| group.flushes) {
        let hosts = group.hosts().into_iter();
        let slow: Vec<(&HostName, &Origin, &str)> = hosts
            .filter_map(|host| {
                let host = view.site.host(host)?;
                let disk = host.disk_kind.as_ref()?;
                Some((&host.name, &disk.origin, slow_disk_reason(disk.value)?))
            })
            .collect();
        let (false, Some(first)) = (slow.is_empty(), group.members.first()) else {
            continue;
        };
        let names = format_list(slow.iter().map(|(name, ..)| name));
        let finding = SLOW_DISK_RULE.warning(format!(
            "`{}` needs fast fsync, but has a slow disk on {names}",
            group.name
        ));
        let disks = slow.into_iter().take(MAX_LISTED);
        let label_text = format!("`{}` is placed here", group.name);
        report.push(
            label_origins(finding, disks.map(|(_, disk, why)| (disk, why.to_owned())))
                .secondary(first.origin.clone(), label_text)
                .help("place it on hosts with `disk_kind = \"nvme\"` or `\"ssd\"`"),
        );
    }
}

fn check_shared_disk(view: &View<'_>, report: &mut Report) {
    let mut waiting: BTreeMap<HostRef, BTreeSet<&Name>> = BTreeMap::new();
    for (_, group) in view.groups().filter(|(_, group)| group.flushes) {
        for member in &group.members {
            waiting.entry(member.host).or_default().insert(&group.name);
        }
    }
    // Hosts with the same groups are reported in one finding.
    let mut unknown: BTreeMap<BTreeSet<&Name>, Vec<&Host>> = BTreeMap::new();
    for (handle, groups) in waiting {
        let host = view.site.host(handle);
        let host = host.filter(|host| groups.len() > 1 && host.disk_kind.is_none());
        if let Some(host) = host {
            unknown.entry(groups).or_default().push(host);
        }
    }
    for (groups, hosts) in unknown {
        let names = format_list(hosts.iter().map(|host| &host.name));
        let finding = SHARED_DISK_RULE.warning(format!(
            "{} share a disk of undeclared kind, on {names}",
            backticked(groups)
        ));
        let disks = hosts.into_iter().take(MAX_LISTED).map(|host| {
            let text = format!("the disk of {} has no `disk_kind`", host.name);
            (&host.disk_origin, text)
        });
        report.push(label_origins(finding, disks).help(
            "write `disk_kind = \"nvme\"` or `\"ssd\"` if it is one, or place one of them on other hosts",
        ));
    }
}

/// Why a disk takes long to store a write safely, if it does.
fn slow_disk_reason(disk: DiskKind) -> Option<&'static str> {
    match disk {
        DiskKind::Ssd | DiskKind::Nvme => None,
        DiskKind::Hdd => Some("a spinning disk: a write takes ten milliseconds or more"),
        DiskKind::Network => {
            Some("a network disk: a write waits for the network and its other users")
        }
    }
}

fn finding(host: &Host, shares: LimitGroups<'_>, enough: Option<(Size, Size)>) -> Diagnostic {
    let (limits, system) = (total(&shares), host.system_memory());
    let missing = match enough {
        Some((memory, grown)) if grown > limits => memory,
        Some(_) | None => limits.saturating_add(system),
    };
    let missing = missing.saturating_sub(host.memory);
    let larger =
        enough.map_or_default(|(memory, _)| format!("give {} a `memory` of {memory}, ", host.name));
    let finding = MEMORY_RULE
        .error(format!(
            "{} needs {} more memory",
            host.name,
            missing.rounded()
        ))
        .primary(
            host.memory_origin.clone(),
            format!("{} has {}", host.name, host.memory),
        );
    let rest = omitted_count_text(shares.len(), "group");
    let mut largest: Vec<_> = shares.into_iter().collect();
    // The order of names decides between equal shares.
    largest.sort_by_key(|(_, (_, memory))| std::cmp::Reverse(*memory));
    let largest = largest.into_iter().take(MAX_LISTED);
    let limited = largest.map(|((group, origin), (members, memory))| {
        let memory = memory.in_whole_mib();
        let text = match members {
            1 => format!("`{group}` uses {memory}"),
            members => format!("{members} members of `{group}` use {memory}"),
        };
        (origin, text)
    });
    label_origins(finding, limited)
        .note(format!(
            "member limits: {}{rest}; reserved for the system: {}",
            limits.in_whole_mib(),
            system.in_whole_mib()
        ))
        .help(format!("{larger}lower the underlined limits, add `.memory(…)` where no limit is set, or move a component to another host"))
}

#[cfg(test)]
mod tests {
    use crate::component::Cluster;
    use crate::fixture::{NODES, SIX_NODES, cluster, codes, six_host_inventory};
    use crate::model::{Inventory, Setting};
    use crate::product::etcd::Etcd;
    use crate::product::nats::Nats;
    use crate::product::postgres::Patroni;

    use super::*;

    /// What is found of etcd, PostgreSQL and NATS, whose servers do not wait for each write, on disks of this kind.
    fn findings_for(
        kind: Option<DiskKind>,
        etcd: [HostRef; 3],
        postgres: [HostRef; 3],
    ) -> Vec<String> {
        let site = six_host_inventory();
        let hosts = site.hosts().iter().map(|host| Host {
            disk_kind: kind.map(|kind| Setting::new(kind, host.disk_origin.clone())),
            ..host.clone()
        });
        let mut cluster = Cluster {
            inventory: Inventory::new(
                site.networks().into(),
                hosts.collect(),
                site.images().into(),
            ),
            ..cluster()
        };
        let etcd = cluster.add(Etcd::new("etcd").on(etcd));
        cluster.add(Patroni::new("pg").on(postgres).etcd(&etcd));
        cluster.add(Nats::new("nats").on(NODES).sync_interval("10s"));
        codes(&cluster)
    }

    #[test]
    fn members_that_wait_for_their_disk_need_a_fast_one_or_their_own() {
        let [a, b, c, d, e, f] = SIX_NODES;
        for (kind, count) in [
            (DiskKind::Hdd, 2),
            (DiskKind::Network, 2),
            (DiskKind::Ssd, 0),
            (DiskKind::Nvme, 0),
        ] {
            let found = findings_for(Some(kind), NODES, NODES);
            assert_eq!(found, vec!["warning L0511"; count], "{kind}");
        }
        assert!(findings_for(None, [a, b, c], [d, e, f]).is_empty());
        assert_eq!(findings_for(None, [a, b, c], [c, d, e]), ["warning L0514"]);
        // One mistake on three hosts.
        assert_eq!(findings_for(None, [a, b, c], [a, b, c]), ["warning L0514"]);
    }
}
