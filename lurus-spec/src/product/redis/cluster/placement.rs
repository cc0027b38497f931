//! Decides on which hosts the master and the replicas of each shard run.
//!
//! Input: the numbers of shards and replicas, the hosts, and what was set by hand. Output: the copies, in
//! the order of their members' indices. This module knows neither names nor ports, and does not validate its input: an
//! impossible request gives a layout that the rules refuse.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::Site;
use crate::literal::Name;
use crate::model::{ChangeCost, HostRef, OptionCost, Setting};
use crate::report::Origin;

/// The hosts that were chosen by hand for one shard: `.place(2, [NODE_2, NODE_3])`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// The shard, from 1.
    pub(super) shard: u32,
    /// The host of its master, then those of its replicas.
    pub(super) hosts: Vec<HostRef>,
}

impl std::fmt::Display for Placement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let hosts: Vec<&str> = self.hosts.iter().map(|host| host.name()).collect();
        write!(f, "shard {} on {}", self.shard, hosts.join(", "))
    }
}

/// One copy of one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ShardReplica {
    /// The shard, from 1.
    pub(super) shard: u32,
    /// 0 for the first master, 1 and up for replicas.
    pub(super) number: u32,
    /// Its host.
    pub(super) host: HostRef,
    /// The setting that placed it by hand, if any.
    pub(super) pinned_at: Option<Origin>,
}

/// The copies to place, and the hosts for them.
#[derive(Clone, Copy, Debug)]
pub(super) struct PlacementRequest<'a> {
    pub(super) shards: u32,
    pub(super) replicas: u32,
    /// The hosts of the masters of shards that were added later.
    pub(super) added_masters: &'a [Setting<HostRef>],
    pub(super) hosts: &'a [HostRef],
    pub(super) manual: &'a [Setting<Placement>],
}

/// What it means for the members when the list of hosts gets longer. Where they are follows from this list alone, so a new host gets
/// replicas that are elsewhere today.
pub(super) fn scale_out_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let added_hosts = after?.strip_prefix(before?)?;
    (option == "on" && added_hosts.starts_with(", ")).then_some(ChangeCost {
        cost: OptionCost::Procedure,
        warning: Some(
            "replicas move to the new host and resynchronize there, which adds no room for keys; for that, leave `.on([…])` as it was, and name the host in `.further_shards([…])`",
        ),
    })
}

/// Maximum number of nodes that Redis Cluster supports ("up to 1000 nodes", Redis Cluster specification).
pub(super) const MAX_NODES: u32 = 1000;

/// Every copy: first the masters by shard, then the first replicas by shard, then the second ones. The shards that were added
/// later follow in the same order. They see the copies that were there before, and change none of them.
///
/// The i-th master is on the i-th host. A replica is on a host without a copy of its shard, if possible in a zone without
/// one. Among those hosts, the one with the fewest copies is chosen, and among equals the nearest one before the master's
/// host. So no host holds two copies of a shard if there are at least as many hosts as copies.
pub(super) fn layout(request: PlacementRequest<'_>, site: &Site<'_>) -> Vec<ShardReplica> {
    let manual: BTreeMap<u32, &Setting<Placement>> = request
        .manual
        .iter()
        .map(|placement| (placement.value.shard, placement))
        .collect();
    let first = candidate_hosts(request.hosts, request.manual);
    let further = request.added_masters.iter().map(|set| set.value);
    let all: Vec<HostRef> = first.iter().copied().chain(further).collect();
    let all = candidate_hosts(&all, request.manual);
    let copies = request.replicas.min(MAX_NODES).saturating_add(1);
    let shards = request.shards.min(MAX_NODES / copies.min(MAX_NODES));
    let added = (shards.saturating_add(1)..).zip(request.added_masters);
    let added: BTreeMap<u32, &Setting<HostRef>> = added.collect();
    let blocks = [
        ((1..=shards).collect(), &first),
        (added.keys().copied().collect::<Vec<u32>>(), &all),
    ];
    let mut pinned_at: Vec<ShardReplica> = Vec::new();
    for (block, hosts) in blocks {
        for number in 0..copies {
            for shard in block.iter().copied() {
                let manual = manual.get(&shard).and_then(|placement| {
                    let at = usize::try_from(number).ok()?;
                    Some((*placement.value.hosts.get(at)?, &placement.origin))
                });
                let master = added.get(&shard).filter(|_| number == 0);
                let wanted = manual.or_else(|| master.map(|set| (set.value, &set.origin)));
                let wanted = wanted.map(|(host, origin)| (host, Some(origin.clone())));
                let chosen = || choose_host(site, hosts, &pinned_at, (shard, number));
                let found = wanted.or_else(|| Some((chosen()?, None)));
                pinned_at.extend(found.map(|(host, pinned_at)| ShardReplica {
                    shard,
                    number,
                    host,
                    pinned_at,
                }));
            }
        }
    }
    pinned_at
}

/// These hosts without duplicates. If there are none, the hosts that were named by hand.
fn candidate_hosts(hosts: &[HostRef], manual: &[Setting<Placement>]) -> Vec<HostRef> {
    let mut seen = BTreeSet::new();
    let hosts: Vec<HostRef> = if hosts.is_empty() {
        let manual = manual.iter().flat_map(|placement| &placement.value.hosts);
        manual.copied().collect()
    } else {
        hosts.to_vec()
    };
    hosts
        .into_iter()
        .filter(|host| seen.insert(*host))
        .collect()
}

/// The host for a copy, beside those that are placed.
fn choose_host(
    site: &Site<'_>,
    hosts: &[HostRef],
    placed: &[ShardReplica],
    (shard, number): (u32, u32),
) -> Option<HostRef> {
    let count = hosts.len();
    if number == 0 {
        let at = usize::try_from(shard - 1).ok()?.checked_rem(count)?;
        return hosts.get(at).copied();
    }
    let zone = |host: &HostRef| site.host(*host).and_then(|host| host.zone.as_ref());
    let of_shard = || placed.iter().filter(|copy| copy.shard == shard);
    let master = of_shard().next()?.host;
    let from = hosts.iter().position(|host| *host == master).unwrap_or(0);
    let zones: BTreeSet<&Name> = of_shard().filter_map(|copy| zone(&copy.host)).collect();
    let nearest = hosts.iter().enumerate().min_by_key(|(at, host)| {
        let on_host = |copy: &&ShardReplica| copy.host == **host;
        let same_host = of_shard().filter(on_host).count();
        let same_zone = zone(host).is_some_and(|zone| zones.contains(zone));
        let load = placed.iter().filter(on_host).count();
        let distance = (from + count - at - 1) % count;
        (same_host, same_zone, load, distance)
    });
    nearest.map(|(_, host)| *host)
}
