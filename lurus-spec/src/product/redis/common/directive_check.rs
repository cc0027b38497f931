//! Judges directives that Redis accepts by what they do to failover, durability and backups.

use crate::component::{Rule, View};
use crate::literal::Name;
use crate::model::Setting;
use crate::product::redis::common::RedisDirective;
use crate::product::redis::common::directive::{self, NO_FSYNC};
use crate::report::Report;

/// Directives that change neither replication, persistence nor access. A `*` at the end matches any text.
const HARMLESS_DIRECTIVES: &[&str] = &[
    "acllog-max-len",
    "active-defrag-*",
    "active-expire-effort",
    "activedefrag",
    "activerehashing",
    "auto-aof-rewrite-min-size",
    "busy-reply-threshold",
    "cluster-allow-pubsubshard-when-down",
    "cluster-allow-reads-when-down",
    "commandlog-*",
    "dynamic-hz",
    "hash-max-*",
    "hide-user-data-from-log",
    "hll-sparse-max-bytes",
    "hz",
    "io-threads",
    "io-threads-do-reads",
    "jemalloc-bg-thread",
    "latency-*",
    "lazyfree-*",
    "lfu-*",
    "list-compress-depth",
    "list-max-*",
    "loglevel",
    "lua-time-limit",
    "maxclients",
    "maxmemory-eviction-tenacity",
    "maxmemory-samples",
    "notify-keyspace-events",
    "rdbcompression",
    "replica-lazy-flush",
    "set-max-*",
    "slowlog-*",
    "stream-node-max-*",
    "tracking-table-max-keys",
    "zset-max-*",
];

/// Why a directive needs a second look; `None` if it is harmless.
fn risk(directive: &RedisDirective) -> Option<&'static str> {
    let (name, value) = (directive.name(), directive.value());
    let is_listed = HARMLESS_DIRECTIVES
        .iter()
        .any(|writer| match writer.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix),
            None => name == *writer,
        });
    let words: Vec<&str> = value.split_whitespace().collect();
    match (name.as_str(), words.as_slice()) {
        _ if is_listed => None,
        ("auto-aof-rewrite-percentage", ["0"]) => {
            Some("the append-only file grows until the disk is full")
        }
        ("auto-aof-rewrite-percentage", _)
        | ("client-output-buffer-limit", ["pubsub", _, _, _])
        | ("timeout", ["0"])
        | (NO_FSYNC | "cluster-replica-no-failover", ["no"]) => None,
        ("timeout", _) => Some("a restore fails if it leaves a master idle for this long"),
        (NO_FSYNC, _) => Some("nothing is flushed to disk during a rewrite or a backup"),
        ("aof-load-truncated", ["no"]) => Some("a server may not start after a power loss"),
        ("replica-read-only", ["no"]) => Some("replicas accept writes, and lose them"),
        _ if name != directive.typed_name() && directive::is_managed(&name) => {
            Some("it is another name of a generated setting")
        }
        _ => Some("it is not on the list of harmless directives"),
    }
}

/// `no_failover` is the directive, with its value, by which the replicas of this product are never promoted.
pub(in crate::product) fn check(
    view: &View<'_>,
    rule: &Rule,
    name: &Name,
    directives: &[Setting<RedisDirective>],
    no_failover: Option<(&str, &str)>,
    report: &mut Report,
) {
    let fatal = no_failover.and_then(|(directive, value)| {
        directive::last_directive(directives, directive).filter(|set| set.value.value() == value)
    });
    if let Some(set) = fatal {
        let title = format!("a directive turns off the failover of `{name}`");
        let finding = match view.survival_claim(name) {
            Some(claim) => rule
                .error(title)
                .secondary(claim.origin.clone(), "this claim needs a failover"),
            None => rule.warning(title),
        };
        let why = "every server gets this line, so no replica may take over";
        report.push(finding.primary(set.origin.clone(), why).help("remove it"));
    }
    for set in directives.iter().filter(|set| Some(*set) != fatal) {
        let Some(why) = risk(&set.value) else {
            continue;
        };
        let title = format!(
            "`{}` may weaken the guarantees of `{name}`",
            set.value.typed_name()
        );
        let help = format!(
            "remove it; or try a failover and a restore with it, and add \
             `.accept(\"{}\", \"the reason\")`",
            rule.code
        );
        let finding = rule.warning(title).primary(set.origin.clone(), why);
        // The value may be a password.
        report.push(finding.help(help).redacted());
    }
}
