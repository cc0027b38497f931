//! The rule that Redis and Redis Cluster share.

use crate::component::{Check, Rule, View};
use crate::product::redis::{cluster, single};
use crate::report::Report;

pub(in crate::product) const DIRECTIVES: Rule = Rule {
    code: "L0630",
    ensures: "Ensure no Redis directive turns failover off, and warn of those that are not known to be harmless.",
    explain: r#"Claims are checked for the generated `redis.conf`, and a `.directive(…)` can make them false. Every server gets the same lines. So with
`cluster-replica-no-failover yes`, or `replica-priority 0` under Sentinel, no replica is ever promoted. That is an error if the
cluster claims that this store survives a loss.

The harmless directives are those for keyspace notifications, logging, latency monitoring, encodings, lazy freeing, defragmentation,
eviction sampling and I/O threads, as well as `hz`, `maxclients`, the thresholds of AOF rewrites and the output buffers of `pubsub` clients.

Some directives that Lurus writes itself are refused (`L0102`). Any other directive gets a warning. Try a failover and a restore
with it, and then write `.accept("L0630", "the reason")`."#,
    source: "Redis, redis.conf",
    check: Check::Described(check_directives),
};

fn check_directives(view: &View<'_>, report: &mut Report) {
    single::check_directives(view, &DIRECTIVES, report);
    cluster::check_directives(view, &DIRECTIVES, report);
}
