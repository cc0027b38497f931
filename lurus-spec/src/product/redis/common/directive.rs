//! An author's own lines of `redis.conf`.

use crate::literal::{LiteralError, literal};
use crate::model::Setting;
use crate::plan::has_token_characters;

literal! {
    /// One line of `redis.conf`: `notify-keyspace-events Ex`.
    pub struct RedisDirective(check);
}

/// The directives that have an option.
const OPTIONS: [(&str, &str); 7] = [
    ("appendfsync", "append_sync"),
    ("cluster-node-timeout", "node_timeout"),
    ("maxmemory", "max_memory"),
    ("maxmemory-policy", "policy"),
    ("min-replicas-to-write", "min_replicas"),
    ("port", "port"),
    ("tls-port", "tls_port"),
];

/// Those that scripts set while a server runs, or with which it would not run as a container. The generated files have more.
const MANAGED: [&str; 13] = [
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
    if let Some((_, option)) = OPTIONS.iter().find(|(own, _)| *own == name) {
        return refuse(&format!("write `.{option}(…)` instead"));
    }
    let templates = [
        include_str!("../single/redis.conf.hbs"),
        include_str!("../cluster/redis.conf.hbs"),
    ];
    let mut generated = templates.iter().flat_map(|text| text.lines());
    let is_for_clients = name == "client-output-buffer-limit"
        && !value.contains("replica")
        && !value.contains("slave");
    let is_generated = generated.any(|line| line.split(' ').next() == Some(name));
    match MANAGED.contains(&name) || is_generated && !is_for_clients {
        true => refuse("failover, backups or monitoring depend on the generated value; remove it"),
        false => Ok(()),
    }
}

pub(in crate::product) fn lines(directives: &[Setting<RedisDirective>]) -> Vec<String> {
    directives.iter().map(|set| set.value.to_string()).collect()
}

/// The command with which a rollout tries the file first. Redis can check one only by starting on it, here without its ports and its data.
pub(in crate::product) fn trial(directives: &[Setting<RedisDirective>]) -> Option<Vec<String>> {
    const TRY: &str = "redis-server /etc/redis/redis.conf --port 0 --tls-port 0 --tls-cluster no --tls-replication no --cluster-enabled no \
        --dir /dev/shm --appendonly no --unixsocket /dev/shm/try.sock --loglevel warning & \
        while kill -0 $! 2>/dev/null; do [ ! -S /dev/shm/try.sock ] || exit 0; sleep 0.1; done; exit 1";
    (!directives.is_empty()).then(|| ["sh", "-c", TRY].map(str::to_owned).to_vec())
}
