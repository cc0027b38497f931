//! Rules of Redis Cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Declaration, GroupMember, Rule, View, backticked};
use crate::literal::Duration;
use crate::model::{HostRef, Setting};
use crate::product::redis::cluster::RedisCluster;
use crate::product::redis::cluster::placement::MAX_NODES;
use crate::product::redis::common::{MIN_BUFFER_MEMORY, directive_check, eviction, server, tls};
use crate::report::{Diagnostic, Origin, Report};

/// The rules of this product, by code.
pub(in crate::product) const RULES: &[Rule] = &[
    ANTI_AFFINITY,
    BUSES_HAVE_PORTS,
    MEMORY_IS_ENOUGH,
    MEMBERS_HAVE_TIME,
    RELEASE_IS_KNOWN,
    SHARDS_REMAIN,
];

const ANTI_AFFINITY: Rule = Rule {
    code: "L0208",
    ensures: "Ensure a Redis Cluster has at least three masters on separate hosts, each with a replica on another host.",
    explain: "\
When a master fails, the other masters elect one of its replicas to replace it. A cluster therefore needs at least \
three masters: with two, the remaining one is not a majority. Each master needs a replica, and the two must not \
fail together. No host may run so many masters that the masters on other hosts are not a majority. One master per \
host guarantees this for any number of shards. Two masters on one host are rejected, because a failover can turn them \
into three.

Leave `.place` out: the compiler puts the n-th master on the n-th host, and spreads the replicas evenly over other \
hosts, in other zones if there are any. Three shards with one replica each need three hosts. `.place(2, [NODE_3, \
NODE_1])` overrides this for one shard: name the master's host first, then one host for each replica. Each shard can \
be placed once. Shards count from 1.

A cluster has at most 1000 nodes, including replicas.",
    source: "Redis Cluster specification: replica election and promotion, \"up to 1000 nodes\"; observed with Redis 7.0: after two of three masters are lost at once, the cluster stays in cluster_state:fail",
    check: Check::Described(check_anti_affinity),
};

const BUSES_HAVE_PORTS: Rule = Rule {
    code: "L0302",
    ensures: "Ensure every member of a Redis Cluster has a valid bus port, 10000 above its client port.",
    explain: "\
Members of a Redis Cluster communicate on a second port, the cluster bus port. It is the client port plus 10000, so the \
client port of a member is at most 55535. Each member uses the next port after that of the previous member: with \
`.port(7001)` and six members, the client ports are 7001 to 7006 and the bus ports 17001 to 17006.",
    source: "Redis Cluster specification, cluster bus port; redis.conf, cluster-port",
    check: Check::Described(check_bus_ports),
};

const MEMORY_IS_ENOUGH: Rule = Rule {
    code: "L0502",
    ensures: "Ensure the memory limit of a Redis Cluster member is enough while it rewrites its append-only file.",
    explain: "\
`maxmemory` counts only the data. While Redis rewrites its append-only file or sends a full synchronization to a replica, \
copy-on-write duplicates every modified memory page. Replication buffers are not counted either. If the limit is too \
low, the member is OOM-killed just when the cluster is busiest.

The memory limit must be at least 1.5 times `max_memory` plus 64 MiB. The default is enough, so leave `.memory` out. \
Writes during a full synchronization are buffered too, in up to half of the memory between `max_memory` and the limit. \
If the buffer overflows, the replica is disconnected and starts over: raise the limit for write-heavy workloads.

A member uses up to 20 MiB of `max_memory` itself, mostly for the replication backlog. With less, it rejects every write.

An `AllKeys` eviction policy gets a warning if a claim `recovers(…)` covers the data: an evicted key is in no later backup.",
    source: "Redis manual, persistence (copy-on-write) and redis.conf (maxmemory, client-output-buffer-limit); observed: with 64 MB of buffers and writes of 2.6 MB/s, synchronizing 150 MB at 1.5 MB/s never finishes",
    check: Check::Described(check_memory),
};

const MEMBERS_HAVE_TIME: Rule = Rule {
    code: "L0611",
    ensures: "Ensure the Redis Cluster node timeout tolerates short pauses and still allows a quick failover.",
    explain: r#"`.node_timeout(…)` is how long a member may be unreachable. A busy member pauses now and then: while it forks to rewrite its
append-only file, while it runs a slow command, while its host is short of CPU. With less than a second, each
pause can trigger a failover, which loses the writes that the replica has not received. With zero, every member is
marked as failed.

A failover takes up to about twice this time. Until then, the shard's keys can be neither read nor written.

Write `.node_timeout("5s")`, or leave it out."#,
    source: "redis.conf, cluster-node-timeout; Redis manual, latency: fork takes 10 ms and more for each GB",
    check: Check::Described(check_node_timeout),
};

const RELEASE_IS_KNOWN: Rule = Rule {
    code: "L0802",
    ensures: "Ensure a Redis Cluster runs Redis 7 or later, and 7.2 or later if it is encrypted.",
    explain: "\
The cluster is formed with commands and configured with options that older releases do not know: `cluster-port`, \
`CLUSTER ADDSLOTSRANGE`, `ACL DRYRUN`. Before 7.0, a member stops at the first unknown option in its configuration \
file. Before 7.2, members with a plaintext bus redirect TLS clients to their plaintext ports, so encryption cannot be \
turned on without downtime. Pin Redis 7 or later in `spec/images.toml`. An image whose tag is not a version is not checked.",
    source: "Redis 7.0 release notes; cluster.c of Redis 7.0 and 7.2",
    check: Check::Described(check_release),
};

const SHARDS_REMAIN: Rule = Rule {
    code: "L1420",
    ensures: "Ensure at least three shards of a Redis Cluster keep their keys while others are emptied.",
    explain: "\
`.emptied(2)` moves the keys of the last two shards to the others, so that their members can be removed. At least three \
shards must remain, because the masters that hold keys elect the replica that replaces a failed one: with two, the \
remaining one is not a majority.

To go from six shards to three, write `.emptied(3)`, apply it, and wait until the task that forms the cluster has \
moved the keys. Then remove the emptied shards from the description, and `.emptied(3)` with them.",
    source: "Redis Cluster specification: replica election and promotion; masters without slots have no vote",
    check: Check::Described(check_shards_remain),
};

fn check_anti_affinity(view: &View<'_>, report: &mut Report) {
    for (redis, declaration) in view.all::<RedisCluster>() {
        if let Some(alone) = single_host_error(redis) {
            report.push(alone);
            continue;
        }
        let numbers = count_errors(redis);
        // Placement is checked only if the size of the cluster is valid.
        if numbers.is_empty() {
            report.extend(manual_placement_errors(redis));
            report.extend(colocation_errors(redis, declaration));
        }
        report.extend(numbers);
    }
}

fn finding(title: String) -> Diagnostic {
    ANTI_AFFINITY.error(title)
}

/// One host is too few, whatever the numbers of shards and replicas are.
fn single_host_error(redis: &RedisCluster) -> Option<Diagnostic> {
    let on = redis.meta.on.as_ref()?;
    let [host] = on.value.as_slice() else {
        return None;
    };
    let manual = !redis.placements.is_empty() || !redis.further_shards.is_empty();
    (!manual).then(|| {
        finding(format!(
            "the Redis Cluster `{}` cannot run on one host",
            redis.meta.name.value
        ))
        .primary(on.origin.clone(), format!("only {host}"))
        .help("use `Redis`, here and in production, so that applications use one URL on both; or name at least 3 hosts")
    })
}

fn count_errors(redis: &RedisCluster) -> Vec<Diagnostic> {
    let name = &redis.meta.name;
    let origin = |set: &Option<Setting<u32>>| redis.meta.blame(set.as_ref());
    let request = redis.placement_request();
    let mut findings = Vec::new();
    if request.shards < 3 {
        findings.push(
            finding(format!(
                "`{}` has {} but needs at least 3",
                name.value,
                pluralize(request.shards, "master")
            ))
            .primary(
                origin(&redis.shards),
                "when one master fails, the others must still be a majority",
            )
            .help("write `.shards(3)` or more"),
        );
    }
    if request.replicas < 1 {
        findings.push(
            finding(format!("the masters of `{}` have no replicas", name.value))
                .primary(
                    origin(&redis.replicas),
                    "the failure of any master would take down its shard",
                )
                .help("write `.replicas(1)` or more"),
        );
    }
    let nodes = u64::from(redis.total_shards()) * (u64::from(request.replicas) + 1);
    if nodes > u64::from(MAX_NODES) {
        findings.push(
            finding(format!(
                "`{}` has {nodes} members, more than Redis Cluster supports",
                name.value
            ))
            .primary(
                origin(&redis.shards),
                pluralize(redis.total_shards(), "shard"),
            )
            .primary(
                origin(&redis.replicas),
                pluralize(request.replicas, "replica") + " each",
            )
            .help(format!(
                "lower `.shards` or `.replicas` to have at most {MAX_NODES} members"
            )),
        );
    }
    findings
}

fn manual_placement_errors(redis: &RedisCluster) -> Vec<Diagnostic> {
    let name = &redis.meta.name.value;
    let request = redis.placement_request();
    let mut findings = Vec::new();
    let mut seen: BTreeMap<u32, &Origin> = BTreeMap::new();
    for Setting { value, origin } in request.manual {
        let shard = value.shard;
        if !(1..=redis.total_shards()).contains(&shard) {
            findings.push(
                finding(format!("`{name}` has no shard {shard}"))
                    .primary(
                        origin.clone(),
                        format!("shards count from 1 to {}", redis.total_shards()),
                    )
                    .help("place a shard that exists, or leave `.place` out"),
            );
        }
        let copies = u64::from(request.replicas) + 1;
        let hosts = value.hosts.len();
        if u64::try_from(hosts).is_ok_and(|hosts| hosts > copies) {
            findings.push(
                finding(format!(
                    "shard {shard} of `{name}` is placed on {hosts} hosts but has only {copies} nodes"
                ))
                .primary(
                    origin.clone(),
                    "name the master's host, then one host for each replica",
                )
                .help(format!("name at most {copies} hosts, or raise `.replicas`")),
            );
        }
        if let Some(first) = seen.insert(shard, origin) {
            findings.push(
                finding(format!("shard {shard} of `{name}` is placed twice"))
                    .primary(origin.clone(), "the second time")
                    .primary(first.clone(), "the first time")
                    .help("remove one of the two `.place(…)` calls"),
            );
        }
    }
    findings
}

/// Help for what `.place` puts on one host.
const ANTI_AFFINITY_HELP: &str =
    "put each node on a different host, or leave `.place` out to let the compiler place them";

/// Hosts that carry two masters, or two copies of one shard.
fn colocation_errors(redis: &RedisCluster, declaration: &Declaration) -> Vec<Diagnostic> {
    let name = &redis.meta.name.value;
    let members = declaration
        .group(name)
        .map_or(&[][..], |group| group.members.as_slice());
    let mut findings = Vec::new();
    for (host, masters) in shared_hosts(members.iter().filter(|member| member.replica_of.is_none()))
    {
        findings.push(
            with_placement_labels(
                finding(format!(
                    "{} masters of `{name}` are on {host}",
                    masters.len()
                )),
                &masters,
                format!("{} on {host}", names_phrase(&masters)),
            )
            .help(help_for_masters(redis)),
        );
    }
    for (shard, master) in (1..).zip(members.iter().filter(|member| member.replica_of.is_none())) {
        let copies = members.iter().filter(|member| {
            member.name == master.name || member.replica_of.as_ref() == Some(&master.name)
        });
        for (host, copies) in shared_hosts(copies) {
            let with_master = copies[0].name == master.name;
            let text = if with_master {
                format!(
                    "`{}`, master of shard {shard}, and its replica `{}` are both on {host}",
                    master.name, copies[1].name
                )
            } else {
                format!("{} on {host}", names_phrase(&copies))
            };
            findings.push(
                with_placement_labels(
                    finding(format!(
                        "{} nodes of shard {shard} of `{name}` are on {host}",
                        copies.len()
                    )),
                    &copies,
                    text,
                )
                .help(if redis.placement_request().manual.is_empty() {
                    format!(
                        "name at least {} hosts in `.on(…)`, or lower `.replicas`",
                        redis.placement_request().replicas.saturating_add(1)
                    )
                } else {
                    ANTI_AFFINITY_HELP.to_owned()
                }),
            );
        }
    }
    findings
}

/// How to have one master on each host.
fn help_for_masters(redis: &RedisCluster) -> String {
    if !redis.further_shards.is_empty() {
        return "name hosts without a master in `.further_shards([…])`".to_owned();
    }
    let request = redis.placement_request();
    if !request.manual.is_empty() {
        return ANTI_AFFINITY_HELP.to_owned();
    }
    let shards = request.shards;
    let add_hosts_help = format!("name at least {shards} hosts in `.on(…)`, one for each master");
    let hosts: BTreeSet<&HostRef> = redis.meta.hosts().iter().collect();
    match hosts.len() {
        0..3 => add_hosts_help,
        fewer => format!("{add_hosts_help}, or write `.shards({fewer})`"),
    }
}

/// The hosts with more than one of these members.
fn shared_hosts<'a>(
    members: impl Iterator<Item = &'a GroupMember>,
) -> impl Iterator<Item = (HostRef, Vec<&'a GroupMember>)> {
    let mut by_host: BTreeMap<HostRef, Vec<&GroupMember>> = BTreeMap::new();
    for member in members {
        by_host.entry(member.host).or_default().push(member);
    }
    by_host.into_iter().filter(|(_, members)| members.len() > 1)
}

/// Labels every setting that placed these members.
fn with_placement_labels(
    finding: Diagnostic,
    members: &[&GroupMember],
    text: String,
) -> Diagnostic {
    let origins: BTreeSet<&Origin> = members.iter().map(|member| &member.origin).collect();
    origins.into_iter().fold(finding, |finding, origin| {
        finding.primary(origin.clone(), text.clone())
    })
}

fn names_phrase(members: &[&GroupMember]) -> String {
    let names = members.iter().map(|member| &member.name);
    format!("{} are", backticked(names))
}

fn pluralize(number: u32, what: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {what}{plural}")
}

fn check_shards_remain(view: &View<'_>, report: &mut Report) {
    for (redis, _) in view.all::<RedisCluster>() {
        let (all, filled) = (redis.total_shards(), redis.populated_shards());
        // `L0208` reports a cluster that is too small anyway.
        if let Some(emptied) = redis.emptied.as_ref().filter(|_| all >= 3 && filled < 3) {
            let name = &redis.meta.name.value;
            let kept = pluralize(filled, "shard");
            report.push(
                SHARDS_REMAIN
                    .error(format!(
                        "`{name}` would keep its keys in {kept} but needs at least 3"
                    ))
                    .primary(emptied.origin.clone(), "these shards are emptied")
                    .help(match all {
                        3 => "leave `.emptied` out".to_owned(),
                        add_hosts_help => {
                            format!("write `.emptied({})` or less", add_hosts_help - 3)
                        }
                    }),
            );
        }
    }
}

fn check_bus_ports(view: &View<'_>, report: &mut Report) {
    for (redis, declaration) in view.all::<RedisCluster>() {
        let name = &redis.meta.name.value;
        let members = declaration
            .group(name)
            .map_or(&[][..], |group| group.members.as_slice());
        let refused = members.iter().find_map(|member| {
            let port = member.ports.iter().find(|port| port.port.is_err())?;
            Some((member, port, port.port.as_ref().err()?))
        });
        if let Some((member, port, why)) = refused {
            let (option, last) = match port.name == tls::TLS_PORT {
                true => ("tls_port", 65_535_usize),
                false => ("port", 55_535),
            };
            let highest = last.saturating_sub(members.len()).saturating_add(1);
            report.push(
                BUSES_HAVE_PORTS
                    .error(format!("`{}` has no valid {} port", member.name, port.name))
                    .primary(port.origin.clone(), why.clone())
                    .note("the bus port of a member is its client port plus 10000")
                    .help(format!(
                        "write `.{option}({highest})` or less: the {} members use consecutive ports",
                        members.len()
                    )),
            );
        }
    }
}

fn check_memory(view: &View<'_>, report: &mut Report) {
    for (redis, _) in view.all::<RedisCluster>() {
        let name = &redis.meta.name.value;
        let (limit, origin) = redis.memory_limit().into_parts();
        let max_memory = redis.max_memory_or_default();
        eviction::check(view, &MEMORY_IS_ENOUGH, name, redis.policy.as_ref(), report);
        report.extend(server::memory_too_small(
            &MEMORY_IS_ENOUGH,
            name,
            &max_memory,
            true,
        ));
        let data = max_memory.value;
        let needed = server::needed_memory(data, MIN_BUFFER_MEMORY);
        if limit >= needed {
            continue;
        }
        let finding = MEMORY_IS_ENOUGH.error(format!(
            "`{name}` can run out of memory while it rewrites its append-only file"
        ));
        let finding = finding
            .primary(
                origin,
                format!("the memory limit of each member is {limit}"),
            )
            .help(format!(
                "write `.memory(\"{needed}\")` or more, leave it out, or lower `.max_memory`"
            ));
        let finding = match &redis.max_memory {
            Some(set) => finding.primary(set.origin.clone(), format!("its data may use {data}")),
            None => finding.note(format!(
                "its data may use {data}, unless you set a lower `.max_memory`"
            )),
        };
        report.push(finding.note(format!(
            "the data, 50% more for copy-on-write, and {MIN_BUFFER_MEMORY} of buffers need {needed}"
        )));
    }
}

fn check_node_timeout(view: &View<'_>, report: &mut Report) {
    for (redis, _) in view.all::<RedisCluster>() {
        let Some(set) = redis.node_timeout.as_ref() else {
            continue;
        };
        let name = &redis.meta.name.value;
        let replaced = Duration::millis(set.value.as_millis().saturating_mul(2));
        let late = format!("a failover of `{name}` takes up to {replaced}");
        let busy = "a busy member may take longer to reply";
        let waits = "the shard's keys are unavailable until then";
        let (finding, why) = match set.value.as_millis() {
            0 => (
                MEMBERS_HAVE_TIME.error(format!(
                    "every member of `{name}` would be marked as failed"
                )),
                busy,
            ),
            1..1000 => (
                MEMBERS_HAVE_TIME.warning(format!(
                    "a short pause of a master of `{name}` triggers a failover"
                )),
                busy,
            ),
            1000..=60_000 => continue,
            60_001..=600_000 => (MEMBERS_HAVE_TIME.warning(late), waits),
            _ => (MEMBERS_HAVE_TIME.error(late), waits),
        };
        report.push(
            finding
                .primary(set.origin.clone(), why)
                .help("write `.node_timeout(\"5s\")`, or leave it out"),
        );
    }
}

fn check_release(view: &View<'_>, report: &mut Report) {
    for (redis, declaration) in view.all::<RedisCluster>() {
        let name = match &redis.meta.image {
            Some(set) => Some(set.value.name()),
            None => declaration.image,
        };
        let Some(pin) = name.and_then(|name| view.site.inventory.image(name)) else {
            continue;
        };
        let (least, called) = match view.site.encryption(&redis.meta.name.value).is_served() {
            true => ([7, 2], "7.2, which encryption needs"),
            false => ([7, 0], "7"),
        };
        // The tag `7` stands for the newest release of 7.
        let version = pin.image.version();
        if version.iter().lt(least.iter().take(version.len())) {
            let at = redis.meta.blame(redis.meta.image.as_ref());
            report.push(
                RELEASE_IS_KNOWN
                    .error(format!("{} is older than Redis {called}", pin.image))
                    .primary(pin.origin.clone(), "the image is pinned here")
                    .secondary(at, format!("`{}` uses this image", redis.meta.name.value))
                    .help("pin a later image, such as `redis:7.2.17-alpine`"),
            );
        }
    }
}

pub(in crate::product) fn check_directives(view: &View<'_>, rule: &Rule, report: &mut Report) {
    for (redis, _) in view.all::<RedisCluster>() {
        let name = &redis.meta.name.value;
        let no_failover = Some(("cluster-replica-no-failover", "yes"));
        directive_check::check(view, rule, name, &redis.directives, no_failover, report);
    }
}
