//! Rules for Redis without sharding.

use crate::component::{Check, Rule, View};
use crate::product::redis::common::{MIN_BUFFER_MEMORY, directive_check, eviction, server};
use crate::product::redis::single::Redis;
use crate::report::Report;

/// The rules of this product, by code.
pub(in crate::product) const RULES: &[Rule] = &[SINGLE_INSTANCE, MEMORY];

const SINGLE_INSTANCE: Rule = Rule {
    code: "L0211",
    ensures: "Ensure Redis runs on one host, or on enough hosts for a Sentinel quorum.",
    explain: "\
On one host, Redis is a single server. On several hosts, one server is the master and the others are replicas. When the \
master fails, a majority of the Sentinels promotes a replica. Two servers cannot do this: the remaining one is \
not a majority, and cannot tell a failed master from a network partition.

Name three hosts, or one. A single server does not survive the failure of its host, so the cluster has to accept that: \
`Loss::of(1).hosts().except(&cache)`. Add everything that needs this Redis to the exception.

The master rejects writes while fewer than `min_replicas` replicas are connected. Run one replica more than that, \
so that writes continue while a server is down.",
    source: "Redis manual, high availability with Sentinel: at least three sentinels, in places that fail independently",
    check: Check::Described(check_single_instance),
};

const MEMORY: Rule = Rule {
    code: "L0512",
    ensures: "Ensure the memory limit of a Redis server is enough while it rewrites its append-only file.",
    explain: "\
`maxmemory` counts only the data. While Redis rewrites its append-only file, copy-on-write duplicates every \
modified memory page. If the limit is too low, the server is OOM-killed just when it is busiest.

The memory limit must be at least 1.5 times `max_memory` plus 64 MiB. The default is enough, so leave `.memory` out. \
With many writes, twice `max_memory` is safer.

A server uses up to 4 MiB of `max_memory` itself, plus 16 MiB for the replication backlog if it has replicas. With \
less, it rejects every write.

An `AllKeys` eviction policy gets a warning if a claim `recovers(…)` covers the data: an evicted key is in no later backup.",
    source: "Redis manual, persistence (copy-on-write) and redis.conf (maxmemory)",
    check: Check::Described(check_memory),
};

fn check_single_instance(view: &View<'_>, report: &mut Report) {
    for (redis, _) in view.all::<Redis>() {
        let name = &redis.meta.name.value;
        let Some(on) = redis.meta.on.as_ref().filter(|on| on.value.len() > 1) else {
            continue;
        };
        if on.value.len() == 2 {
            report.push(
                SINGLE_INSTANCE
                    .error(format!("the 2 servers of `{name}` cannot elect a master"))
                    .primary(
                        on.origin.clone(),
                        "if one fails, the other is not a majority",
                    )
                    .help(format!(
                        "name a third host in `.on([…])`, or only one, such as {}",
                        on.value[0]
                    )),
            );
            continue;
        }
        let (replicas, origin) = redis.min_replicas_or_default().into_parts();
        let left = usize::try_from(replicas)
            .ok()
            .and_then(|replicas| on.value.len().checked_sub(replicas));
        let finding = match left {
            None | Some(0) => SINGLE_INSTANCE.error(format!("`{name}` would never accept a write")),
            // If the cluster claims to survive a loss, `L0204` checks this, and knows the exceptions.
            Some(1) if view.cluster.survives.is_empty() => SINGLE_INSTANCE.warning(format!(
                "`{name}` rejects writes while one of its servers is down"
            )),
            Some(_) => continue,
        };
        report.push(
            finding
                .primary(origin, format!("its master requires {replicas} replicas"))
                .primary(on.origin.clone(), format!("{} servers", on.value.len()))
                .help("write `.min_replicas(1)`, or leave it out"),
        );
    }
}

fn check_memory(view: &View<'_>, report: &mut Report) {
    for (redis, _) in view.all::<Redis>() {
        let name = &redis.meta.name.value;
        let data = redis.max_memory_or_default();
        let replicas = redis.has_replicas();
        eviction::check(view, &MEMORY, name, redis.policy.as_ref(), report);
        report.extend(server::memory_too_small(&MEMORY, name, &data, replicas));
        let (limit, origin) = redis.memory_limit().into_parts();
        let (data, needed) = (
            data.value,
            server::needed_memory(data.value, MIN_BUFFER_MEMORY),
        );
        if limit >= needed {
            continue;
        }
        report.push(
            MEMORY.error(format!("`{name}` can run out of memory while it rewrites its append-only file"),
            )
            .primary(origin, format!("its memory limit is {limit}"))
            .note(format!(
                "its data may use {data}; with 50% more for copy-on-write and {MIN_BUFFER_MEMORY} of buffers it needs {needed}"
            ))
            .help(format!(
                "write `.memory(\"{needed}\")` or more, leave `.memory` out, or lower `.max_memory`"
            )),
        );
    }
}

pub(in crate::product) fn check_directives(view: &View<'_>, rule: &Rule, report: &mut Report) {
    for (redis, _) in view.all::<Redis>() {
        let name = &redis.meta.name.value;
        let no_failover = redis.has_replicas().then_some(("replica-priority", "0"));
        directive_check::check(view, rule, name, &redis.directives, no_failover, report);
    }
}
