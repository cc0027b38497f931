//! What the checks ask the light cluster, which has Redis Cluster, NATS and Consul in place of PostgreSQL.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};

use crate::machines::{Facts, Host};
use crate::site::{Site, eventually, virtual_ip_holder};
use crate::step::{Operation, Step};

/// Each acknowledged write is a key, a message in the stream, and a delivery to the durable consumer.
pub(crate) fn missing_writes(site: &Site) -> Result<Vec<String>> {
    let stored = run_gateway(site, &["stored"])?;
    let stored = BTreeSet::from_iter(stored.lines());
    let expected = site.acknowledged.iter();
    let expected =
        expected.flat_map(|id| ["key", "message", "delivery"].map(|kind| format!("{kind}:{id}")));
    let is_missing =
        |line: &String| !stored.contains(line.as_str()) && !site.lost_keys.contains(line);
    Ok(expected.filter(is_missing).collect())
}

/// Whether the hash slots of these keys are as close together as those of one of three shards.
pub(crate) fn are_in_one_shard(keys: &[String]) -> bool {
    const SLOTS: u16 = 16384;
    let crc16 = |key: &String| {
        key.bytes().fold(0_u16, |crc, byte| {
            (0..8).fold(crc ^ (u16::from(byte) << 8), |crc, _| {
                (crc << 1) ^ ((crc >> 15) * 0x1021)
            })
        })
    };
    let slots = BTreeSet::from_iter(keys.iter().map(|key| crc16(key) % SLOTS));
    let ends = slots.first().zip(slots.last());
    ends.is_none_or(|(first, last)| last - first <= SLOTS / 3)
}

/// The members that the stores have to count, named as `host.sh` names them.
pub(crate) fn described_members(site: &Site) -> Result<Facts> {
    let hosts = &site.description.hosts;
    let mut members = vec![format!("{} servers of NATS", hosts.len())];
    // The stream stays on the servers that it had.
    members.extend((1..=3).map(|number| format!("nats-{number}")));
    for (number, host) in (1..).zip(hosts) {
        members.push(format!("consul-{number} at {}", host.address()));
    }
    for (name, host) in redis_members(site)? {
        members.push(format!("{name} at {}", host.address()));
    }
    Ok(members.into_iter().map(|one| (one, "up".into())).collect())
}

pub(crate) fn nats_servers(site: &Site) -> Result<Facts> {
    let description = &site.description;
    let host = description
        .store_hosts
        .first()
        .unwrap_or(&description.hosts[0]);
    site.machines.facts(*host, &["nats_servers", "nats-1"])
}

/// The compiler chooses the hosts of the replicas, so the generated files have to be asked.
pub(crate) fn redis_members(site: &Site) -> Result<Vec<(String, Host)>> {
    let mut members = Vec::new();
    for host in site.description.all_hosts() {
        let configuration = format!("generated/shop/hosts/{host}/config");
        for entry in fs_err::read_dir(site.folder().join(configuration))? {
            let name = entry?.file_name();
            let name = name.to_str().context("a member's name is not text")?;
            let number = name.strip_prefix("redis-").map(str::parse::<u8>);
            if let Some(Ok(_)) = number {
                members.push((name.to_owned(), host));
            }
        }
    }
    Ok(members)
}

/// The fewest replicas with which a stream outlives this step, if the step takes servers of NATS away.
fn min_replicas(site: &Site, step: &Step) -> Option<&'static str> {
    let operation = &step.operation;
    let leaves = matches!(operation, Operation::Move { .. } | Operation::Shrink);
    if !site.description.is_light {
        None
    } else if matches!(operation, Operation::Survive { .. }) {
        Some("3")
    } else if leaves && step.disturbances.is_empty() {
        Some("1")
    } else if leaves || matches!(operation, Operation::Replace { .. }) {
        Some("2")
    } else {
        None
    }
}

/// Lets the application create streams that the description does not have.
pub(crate) fn create_app_streams(site: &Site, step: &Step) -> Result<()> {
    if let Some(replicas) = min_replicas(site, step) {
        run_gateway(site, &["create-streams", replicas])?;
    }
    Ok(())
}

/// Fails unless they still have their replicas, messages and consumers. `status` is not clean while a stream has too few replicas.
pub(crate) fn remove_app_streams(site: &Site, step: &Step) -> Result<()> {
    if let Some(replicas) = min_replicas(site, step) {
        eventually(60.0, || run_gateway(site, &["check-streams", replicas]))?;
        run_gateway(site, &["delete-streams"])?;
    }
    Ok(())
}

/// Runs a command of `gateway.py` on the host that has the virtual IP.
fn run_gateway(site: &Site, args: &[&str]) -> Result<String> {
    let number = (site.host_index("primary")? + 1).to_string();
    let question = [&["gateway", &number], args].concat();
    site.machines.exec(virtual_ip_holder(site)?, &question)
}
