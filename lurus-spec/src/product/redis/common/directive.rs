//! An author's own lines of `redis.conf`.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use crate::literal::{LiteralError, literal};
use crate::model::Setting;
use crate::plan::has_token_characters;
use crate::product::redis::common::DEFAULT_MAX_CLIENTS;

literal! {
    /// One line of `redis.conf`: `notify-keyspace-events Ex`.
    pub struct RedisDirective(check);
}

impl RedisDirective {
    pub(super) fn typed_name(&self) -> &str {
        self.as_str().split(' ').next().unwrap_or_default()
    }

    /// Its name without the older spelling of Redis, or the newer one of Valkey.
    pub(super) fn name(&self) -> String {
        let name = self.typed_name();
        name.replace("slave", "replica")
            .replace("primary", "master")
    }

    /// Its value without quotes, in lower case.
    pub(super) fn value(&self) -> String {
        let value = &self.as_str()[self.typed_name().len()..];
        value.trim_matches([' ', '"', '\'']).to_ascii_lowercase()
    }
}

pub(super) const NO_FSYNC: &str = "no-appendfsync-on-rewrite";

/// Those that replace a generated number, with its range. Members, monitoring and the limit of open files set that of `maxclients`.
const NUMERIC_DIRECTIVES: [(&str, RangeInclusive<u32>); 2] = [
    ("maxclients", 1_000..=1_000_000),
    ("timeout", 0..=1_000_000),
];

/// The directives that have an option.
const DIRECTIVES_WITH_OPTION: [(&str, &str); 7] = [
    ("appendfsync", "append_sync"),
    ("cluster-node-timeout", "node_timeout"),
    ("maxmemory", "max_memory"),
    ("maxmemory-policy", "policy"),
    ("min-replicas-to-write", "min_replicas"),
    ("port", "port"),
    ("tls-port", "tls_port"),
];

/// Those that scripts set while a server runs, or with which it would not run as a container. The generated files have more.
const MANAGED_DIRECTIVES: [&str; 13] = [
    "aclfile",
    "appenddirname",
    "appendfilename",
    "daemonize",
    "dbfilename",
    "include",
    "logfile",
    "masterauth",
    "masteruser",
    "rename-command",
    "replicaof",
    "requirepass",
    "slaveof",
];

fn check(text: &str) -> Result<(), LiteralError> {
    let (name, value) = text.split_once(' ').unwrap_or((text, ""));
    // The value may be a password.
    let refuse = |why: &str| Err(LiteralError::not_a("a directive for this Redis", name, why));
    let fits =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-._".contains(&byte);
    if name.is_empty() || !name.bytes().all(fits) || value.trim().is_empty() {
        return refuse(
            "write a name in lower case and its value, such as `notify-keyspace-events Ex`",
        );
    }
    if text.contains(char::is_control) || has_token_characters(text) {
        return refuse("write it on one line");
    }
    if let Some((_, option)) = DIRECTIVES_WITH_OPTION.iter().find(|(own, _)| *own == name) {
        return refuse(&format!("write `.{option}(…)` instead"));
    }
    if let Some((_, range)) = NUMERIC_DIRECTIVES.iter().find(|(own, _)| *own == name) {
        let (min, max) = (range.start(), range.end());
        return match value.trim().parse::<u32>() {
            Ok(number) if range.contains(&number) => Ok(()),
            Ok(_) | Err(_) => refuse(&format!("write a number from {min} to {max}")),
        };
    }
    let is_for_clients = name == "client-output-buffer-limit"
        && !value.contains("replica")
        && !value.contains("slave");
    match is_managed(name) && !is_for_clients {
        true => refuse("failover, backups or monitoring depend on the generated value; remove it"),
        false => Ok(()),
    }
}

pub(super) fn is_managed(name: &str) -> bool {
    static GENERATED: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
        let templates = [
            include_str!("../single/redis.conf.hbs"),
            include_str!("../cluster/redis.conf.hbs"),
        ];
        let lines = templates.into_iter().flat_map(str::lines);
        lines.filter_map(|line| line.split(' ').next()).collect()
    });
    MANAGED_DIRECTIVES.contains(&name) || GENERATED.contains(name)
}

/// Of several lines with one name, Redis uses the last.
pub(super) fn last_directive<'d>(
    directives: &'d [Setting<RedisDirective>],
    name: &str,
) -> Option<&'d Setting<RedisDirective>> {
    directives.iter().rfind(|set| set.value.name() == name)
}

fn number(directives: &[Setting<RedisDirective>], name: &str) -> Option<u32> {
    last_directive(directives, name)?.value.value().parse().ok()
}

pub(in crate::product) fn max_clients(directives: &[Setting<RedisDirective>]) -> u32 {
    number(directives, "maxclients").unwrap_or(DEFAULT_MAX_CLIENTS)
}

/// In seconds; 0 is none.
pub(in crate::product) fn idle_timeout(directives: &[Setting<RedisDirective>]) -> u32 {
    number(directives, "timeout").unwrap_or(0)
}

/// The lines at the end of the file.
pub(in crate::product) fn config_lines(directives: &[Setting<RedisDirective>]) -> Vec<String> {
    let all = directives.iter().map(|set| &set.value);
    let added = all.filter(|one| {
        NUMERIC_DIRECTIVES
            .iter()
            .all(|(name, _)| *name != one.typed_name())
    });
    added.map(ToString::to_string).collect()
}

/// The command with which a rollout tries the file first. Redis can check one only by starting on it, here without its ports and its data.
pub(in crate::product) fn validate_command(
    directives: &[Setting<RedisDirective>],
) -> Option<Vec<String>> {
    const VALIDATE_SCRIPT: &str = "redis-server /etc/redis/redis.conf --port 0 --tls-port 0 --tls-cluster no --tls-replication no --cluster-enabled no \
        --dir /dev/shm --appendonly no --unixsocket /dev/shm/try.sock --loglevel warning & \
        while kill -0 $! 2>/dev/null; do [ ! -S /dev/shm/try.sock ] || exit 0; sleep 0.1; done; exit 1";
    (!directives.is_empty()).then(|| ["sh", "-c", VALIDATE_SCRIPT].map(str::to_owned).to_vec())
}
