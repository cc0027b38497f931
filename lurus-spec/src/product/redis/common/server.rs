//! What every Redis server has, with or without Redis Cluster: memory limit, workload, exporter, alerts and dashboard panels.

use std::collections::BTreeMap;
use std::fmt::Display;

use serde::Serialize;

use crate::component::monitoring::{
    Alert, METRICS_PORT_NAME, Metrics, Panel, ProbeTarget, RuleGroup, Severity, Unit,
    exporter_resources,
};
use crate::component::{Lowering, Rule};
use crate::literal::{Duration, Name, Size};
use crate::localization::Words;
use crate::model::{ChangeCost, Encryption, Meta, OptionDoc, Setting, Upgrade, VersionStep};
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, Resources, Symbol, Text, Tls, Volume, Workload,
    WorkloadInternals, checked,
};
use crate::product::redis::common::{CLIENT, MIN_BUFFER_MEMORY, tls};
use crate::report::Diagnostic;

/// Servers read the data of all earlier releases, and of no later one.
pub(in crate::product) const UPGRADE: Upgrade = Upgrade {
    image: "redis",
    version_prefix: "",
    max_step: VersionStep::NoDowngrade,
    instead: "Redis cannot load data written by a newer version: keep the newer image, or restore a backup into empty volumes",
};

/// The command that succeeds in a master, given the words that call the client for the member itself.
pub(in crate::product) fn master_check_command(client: &[&str]) -> Vec<Text> {
    let line = format!(
        "case $({} role) in master*) ;; slave*) exit 1 ;; *) exit 75 ;; esac",
        client.join(" ")
    );
    vec!["sh".into(), "-c".into(), line.into()]
}

/// The command with which a master tells `status` how far behind its slowest replica is.
pub(in crate::product) fn lag_summary_command(client: &[&str]) -> Vec<Text> {
    const ROLE_AWK_SCRIPT: &str = r#"NR == 1 { role = $1 } NR == 2 { own = $1 } NR > 2 && NR % 3 == 2 && own - $1 > lag { lag = own - $1 }
END { if (role == "master") print "master" (NR > 4 ? "; lag: " lag + 0 " bytes" : ""); else if (role != "slave") exit 1 }"#;
    let line = format!("{} role | awk '{ROLE_AWK_SCRIPT}'", client.join(" "));
    vec!["sh".into(), "-c".into(), line.into()]
}

/// User and group of the servers: the image's own user, which owns a new volume.
pub(in crate::product) const USER: &str = "999:999";

/// What a server takes up of its `maxmemory` by itself: about 1 MB, and a little for each client.
const MEMORY_OVERHEAD: Size = Size::mib(4);

/// The log of the newest writes, for replicas that were cut off for a moment. It counts as data.
const REPLICATION_BACKLOG: Size = Size::mib(16);

/// The finding for data without a limit, and for a limit that leaves no room for keys. Redis reads a `maxmemory` of 0 as none, and is
/// killed when the container is full.
pub(in crate::product) fn memory_too_small(
    rule: &Rule,
    name: &Name,
    data: &Setting<Size>,
    has_replicas: bool,
) -> Option<Diagnostic> {
    let taken = match has_replicas {
        true => MEMORY_OVERHEAD.saturating_add(REPLICATION_BACKLOG),
        false => MEMORY_OVERHEAD,
    };
    let (title, why) = if data.value.bytes() == 0 {
        let why = "Redis reads 0 as no limit".to_owned();
        (
            format!("`{name}` would have no memory limit for its data"),
            why,
        )
    } else if data.value < taken {
        let why = format!("the server itself uses up to {taken} of it");
        (format!("`{name}` would have no room for keys"), why)
    } else {
        return None;
    };
    let finding = rule.error(title).primary(data.origin.clone(), why);
    Some(finding.help("write `.max_memory(\"512MiB\")`"))
}

/// The memory for what clients write while a replica copies this much data. A replica that needs more is cut off, and begins again:
/// for ever, if clients go on. The limit of Redis itself, 256 MB, is enough for a few GB on a fast network.
pub(in crate::product) fn buffer_memory(data: Size) -> Size {
    Size::of_bytes(data.bytes() / 8).max(Size::mib(256))
}

/// The smallest sufficient memory limit with these buffers. While the append-only file is rewritten, every page that changes exists
/// twice.
pub(in crate::product) fn needed_memory(data: Size, buffers: Size) -> Size {
    let copies = Size::of_bytes(data.bytes() / 2);
    data.saturating_add(copies).saturating_add(buffers)
}

/// The memory limit of a server. The default is computed from `max_memory`, so findings point there.
pub(in crate::product) fn memory_limit(
    meta: &Meta,
    data: &Setting<Size>,
    buffers: Size,
) -> Setting<Size> {
    let needed = Setting::new(needed_memory(data.value, buffers), data.origin.clone());
    meta.memory.clone().unwrap_or(needed)
}

/// What a server with replicas has besides its data, as its configuration file says it.
#[derive(Debug, Serialize)]
pub(in crate::product) struct Replication {
    /// The address that its replicas and clients are told.
    pub(in crate::product) ip: String,
    /// In bytes, like all sizes here.
    backlog: u64,
    buffers: u64,
    pub(in crate::product) min_replicas: u32,
}

impl Replication {
    /// The buffers take at most half of what this memory limit leaves beside the data. Pages that are written to while a replica copies
    /// the data exist twice, and need the rest: without it, the server would be killed.
    pub(in crate::product) fn of(data: Size, limit: Size, min_replicas: u32) -> Self {
        let spare_bytes = limit.bytes().saturating_sub(data.bytes());
        let room = Size::of_bytes(spare_bytes / 2).max(MIN_BUFFER_MEMORY);
        Self {
            ip: Symbol::OwnIp.token(),
            backlog: REPLICATION_BACKLOG.bytes(),
            buffers: room.min(buffer_memory(data)).bytes(),
            min_replicas,
        }
    }
}

/// What it costs to give the data of a server less room. The first argument has the options of its component.
pub(in crate::product) fn shrink_cost(
    options: &[OptionDoc],
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let mut options = options.iter().filter(|known| known.name == "max_memory");
    let room = options.find(|known| known.name == option)?;
    let usual = room.default?;
    let size = |said: Option<&str>| said.unwrap_or(usual).parse::<Size>().ok();
    (size(after)? < size(before)?).then_some(ChangeCost {
        cost: room.cost,
        warning: Some(
            "a member that already stores more rejects writes or evicts keys, depending on its policy; first check `used_memory` with `redis-cli -p PORT info memory` on each member",
        ),
    })
}

/// An option as the configuration file has it.
pub(in crate::product) fn config_value<T: Copy + Display>(
    set: Option<&Setting<T>>,
    default: T,
) -> String {
    set.map_or(default, |set| set.value).to_string()
}

/// The workload of servers, without how they are checked and stopped. `cost` is that of a change to `redis.conf` or `start.sh`.
pub(in crate::product) fn workload(
    meta: &Meta,
    lowering: &Lowering<'_>,
    summary: Words,
    data: &Setting<Size>,
    (limit, clients): (Setting<Size>, u32),
    [configuration, start]: [String; 2],
    cost: Cost,
) -> Workload {
    let name = &meta.name.value;
    let state = lowering.site.encryption(name);
    let limit = tls::with_tls_overhead(state, meta, limit);
    let reload = Cost::Reload(tls::reload_command());
    let mut files = lowering.certified(name, reload.clone(), reload);
    if let Some(serves) = files
        .as_mut()
        .and_then(|files| files.server_certificate.as_mut())
    {
        // A proxy in front verifies this name: it cannot verify addresses.
        serves.names.push(name.to_string());
    }
    let ports = [CLIENT, tls::TLS_PORT].into_iter();
    // Operators' commands read these scripts anew each time.
    let script = |name: &'static str, text: &str| {
        ConfigFile::new(
            name,
            Body::Lines(tls::script(state, text).into()),
            Cost::Nothing,
        )
    };
    let start = start.replacen(
        "set -eu\n",
        concat!("set -eu\n", include_str!("repair.sh")),
        1,
    );
    let password = Symbol::Secret(meta.secret("password"));
    Workload {
        user: Some(USER.to_owned()),
        command: ["sh", "/etc/redis/start.sh"].map(Text::from).to_vec(),
        env: BTreeMap::from([
            (checked("REDIS_PASSWORD"), password.clone().into()),
            // Read by the health check and by an operator's `redis-cli` in the container.
            (checked("REDISCLI_AUTH"), password.into()),
        ]),
        config: vec![ConfigDir {
            mount: checked("/etc/redis"),
            files: vec![
                ConfigFile::new(
                    "redis.conf",
                    Body::Lines(configuration.into()),
                    cost.clone(),
                ),
                ConfigFile::new("start.sh", Body::Lines(start.into()), cost),
                script("compare.sh", include_str!("compare.sh.hbs")),
                script("password.sh", include_str!("password.sh.hbs")),
            ],
        }],
        volumes: vec![Volume {
            name: "data",
            mount: checked("/data"),
            // Room for the append-only file, and for the new one during a rewrite.
            size: data.value.saturating_mul(3),
        }],
        published: ports
            .filter(|port| tls::is_listening(state, port))
            .map(Into::into)
            .collect(),
        tls: files,
        internal: WorkloadInternals {
            volume_size_origins: [("data", data.origin.clone())].into(),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            meta,
            name,
            summary,
            Resources {
                // Redis reserves 32 files for itself.
                open_files: clients + 240,
                ..Resources::memory(limit.value, limit.origin)
            },
        )
    }
}

/// The metrics of the servers, from the exporters of [`exporter`].
pub(in crate::product) fn metrics(meta: &Meta, state: Encryption) -> Metrics {
    let name = &meta.name.value;
    Metrics {
        path: "/scrape",
        probe_target: Some(ProbeTarget {
            group: name.clone(),
            port: tls::port(state).into(),
            scheme: if state.clients_use_tls() {
                "rediss://"
            } else {
                "redis://"
            },
        }),
        ..Metrics::new(
            name,
            &meta.derive("exporter"),
            METRICS_PORT_NAME,
            "redis_exporter 1.88.0",
            include_str!("metrics.tsv"),
        )
    }
}

/// The labels of an alert about one server.
pub(in crate::product) const SERVER_LABELS: &[(&str, &str)] =
    &[("job", "$name"), ("instance", "a")];

/// Recordings and alerts of every server. `down` and `action` say what it means when one does not answer.
pub(in crate::product) fn rules(name: &Name, down: &str, action: &str) -> RuleGroup {
    let up = "redis_up{$job,instance=\"a\",host=\"h\"}";
    let used = "redis_memory_used_bytes{$job,instance=\"a\"}";
    let limit = "redis_memory_max_bytes{$job,instance=\"a\"}";
    RuleGroup::of(name)
        .procedures(&[("RedisRejectedConnections", "refused"), ("RedisExporterDown", "exporter-down"), ("RedisMemoryHigh", "refused"), ("RedisPersistenceFailing", "refused"), ("RedisRejectsWrites", "refused")])
        .alert(rejected_writes_alert())
        .record("job:redis_up:sum", "sum by (job) (redis_up{$job})")
        .record(
            "job:redis_memory_used_bytes:sum",
            "sum by (job) (redis_memory_used_bytes{$job})",
        )
        .record(
            "job:redis_commands_processed:rate5m",
            "sum by (job) (rate(redis_commands_processed_total{$job}[5m]))",
        )
        // Published alert rules read these series, which the exporter would need `CONFIG GET` for. `INFO` has the same values.
        .record("redis_config_maxclients", "redis_max_clients{$job}")
        .record("redis_config_maxmemory", "redis_memory_max_bytes{$job}")
        .record("redis_config_repl_backlog_size", "redis_replication_backlog_bytes{$job}")
        .alert(Alert::down(
            "RedisExporterDown",
            Severity::Warning,
            "Redis {{ $labels.instance }} is not monitored",
            "The exporter{{ with $labels.host }} on {{ . }}{{ end }} is down, so a failure of this member would go unnoticed. Check the exporter's log.",
        ))
        .alert(
            Alert::new(
                "RedisMemoryHigh",
                Severity::Warning,
                Duration::minutes(5),
                "redis_memory_used_bytes{$job} / (redis_memory_max_bytes{$job} > 0) > 0.9",
            )
            .says(
                "Redis {{ $labels.instance }} uses more than 90% of its memory",
                "At the limit, it rejects writes or evicts keys, depending on its policy. Raise `.max_memory(…)`, or delete keys that are not needed.",
            )
            .fires(&[(used, "95x60"), (limit, "100x60")], SERVER_LABELS)
            .silent(&[(used, "50x60"), (limit, "100x60")]),
        )
        .alert(
            Alert::new(
                "RedisRejectedConnections",
                Severity::Critical,
                Duration::minutes(1),
                "increase(redis_rejected_connections_total{$job}[5m]) > 0",
            )
            .says(
                "Redis {{ $labels.instance }} rejects client connections",
                "It has reached `maxclients`. Look for connection pools without a limit.",
            )
            .fires(&[("redis_rejected_connections_total{$job,instance=\"a\"}", "0+1x60")], SERVER_LABELS)
            .silent(&[("redis_rejected_connections_total{$job,instance=\"a\"}", "5x60")]),
        )
        .alert(
            Alert::new(
                "RedisPersistenceFailing",
                Severity::Warning,
                Duration::minutes(5),
                "redis_rdb_last_bgsave_status{$job} == 0 or redis_aof_last_write_status{$job} == 0",
            )
            .says(
                "Redis {{ $labels.instance }} cannot write its data to disk",
                "A restart would lose the unsaved data. Check the free space on its volume, and its log.",
            )
            .fires(&[("redis_aof_last_write_status{$job,instance=\"a\"}", "0x60")], SERVER_LABELS)
            .silent(&[
                ("redis_aof_last_write_status{$job,instance=\"a\"}", "1x60"),
                ("redis_rdb_last_bgsave_status{$job,instance=\"a\"}", "1x60"),
            ]),
        )
        .alert(
            Alert::new("RedisDown", Severity::Critical, Duration::minutes(1), "redis_up{$job} == 0")
                .says(down, action)
                .fires(&[(up, "0x60")], &[SERVER_LABELS, &[("host", "h")]].concat())
                .silent(&[(up, "1x60")]),
        )
}

/// The alert for a server that is full, or cannot write its file. The probe's write needs no memory, and so passes on a full server.
fn rejected_writes_alert() -> Alert {
    let (errors, up) = (
        "redis_errors_total{$job,instance=\"a\",err=\"OOM\"}",
        "redis_up{$job,instance=\"a\"}",
    );
    // Redis lists an error only once it has occurred, so `increase` misses the first ones.
    let all = "redis_errors_total{$job,err=~\"OOM|MISCONF\"}";
    let expression = format!(
        "max by (job, instance) (increase({all}[5m]) > 0 \
         or ({all} unless {all} offset 5m) and on (job, instance) (redis_up{{$job}} offset 5m) == 1)"
    );
    Alert::new("RedisRejectsWrites", Severity::Critical, Duration::minutes(1), expression)
        .says(
            "Redis {{ $labels.instance }} rejects writes",
            "It has reached `.max_memory(…)` and can evict nothing, or it cannot write to its disk. The clients' errors say which.",
        )
        .fires(&[(errors, "1+1x60"), (up, "1x60")], SERVER_LABELS)
        .silent(&[(errors, "5x60"), (up, "1x60")])
}

/// The alert for a replica that has lost its master.
pub(in crate::product) fn link_down_alert() -> Alert {
    let link =
        "redis_master_link_up{$job,instance=\"a\",host=\"h\",master_host=\"m\",master_port=\"1\"}";
    Alert::new(
        "RedisReplicaLinkDown",
        Severity::Warning,
        Duration::minutes(2),
        "min by (job, instance, host) (redis_master_link_up{$job}) == 0",
    )
    .says(
        "Redis replica {{ $labels.instance }} has lost the link to its master",
        "Replication lag is growing, and a replica with stale data cannot be promoted. Check the network between the two, and \
         both logs: they also show whether the replication buffer overflows.",
    )
    .fires(&[(link, "0x60")], &[SERVER_LABELS, &[("host", "h")]].concat())
    .silent(&[(link, "1x60")])
}

/// The alert for a master that nobody copies.
pub(in crate::product) fn no_replica_alert() -> Alert {
    let replicas = "redis_connected_slaves{$job,instance=\"a\"}";
    let master = "redis_instance_info{$job,instance=\"a\",role=\"master\"}";
    let replica = "redis_instance_info{$job,instance=\"a\",role=\"slave\"}";
    Alert::new(
        "RedisMasterWithoutReplica",
        Severity::Warning,
        Duration::minutes(5),
        "redis_connected_slaves{$job} == 0 and on (job, instance) redis_instance_info{$job,role=\"master\"} == 1",
    )
    .says(
        "Redis master {{ $labels.instance }} has no replica",
        "If it fails now, there is no failover. Find out which member should replicate it, and why it does not.",
    )
    .fires(&[(replicas, "0x60"), (master, "1x60")], SERVER_LABELS)
    .silent(&[(replicas, "0x60"), (replica, "1x60")])
}

/// Panels of every server.
pub(in crate::product) fn panels() -> [Panel; 4] {
    let lines = |title, unit, query| Panel::lines(title, unit, &[(query, "{{instance}}")]);
    [
        lines(
            "Commands",
            Unit::PerSecond,
            "rate(redis_commands_processed_total{$job}[5m])",
        ),
        lines(
            "Memory in use",
            Unit::Ratio,
            "redis_memory_used_bytes{$job} / (redis_memory_max_bytes{$job} > 0)",
        ),
        lines("Clients", Unit::Number, "redis_connected_clients{$job}"),
        lines(
            "Evicted keys",
            Unit::PerSecond,
            "rate(redis_evicted_keys_total{$job}[5m])",
        ),
    ]
}

/// The ACL user of the exporter.
const METRICS_USER: &str = "metrics";

/// The name and the ACL rules of the exporter's user. Whoever reaches the exporter chooses the server that it logs in to (`target`) and
/// the keys that it reads (`check-keys`), so the user has no password and no access to keys. `CONFIG GET` would reveal `requirepass`,
/// and `SLOWLOG GET` the arguments of commands.
pub(in crate::product) fn metrics_user() -> String {
    format!(
        "{METRICS_USER} on nopass -@all +ping +info +client|setname +cluster|info +latency|latest +latency|histogram +slowlog|len"
    )
}

/// One exporter on each host, if the cluster collects metrics. The collector tells it which server to query.
pub(in crate::product) fn exporter(meta: &Meta, lowering: &Lowering<'_>) -> Option<Workload> {
    let (bind, port) = (Symbol::OwnBind, Symbol::OwnPort(METRICS_PORT_NAME.into()));
    // It knows the authority before the collector asks for TLS.
    let verifies = lowering.site.encryption(&meta.name.value).is_served();
    let authority = verifies.then(|| format!("--tls-ca-cert-file={}", Tls::AUTHORITY));
    let words = [
        format!("--web.listen-address={bind}:{port}"),
        format!("--redis.user={METRICS_USER}"),
        "--config-command=-".to_owned(),
    ];
    lowering.site.monitored.then(|| Workload {
        command: words.into_iter().chain(authority).map(Text::from).collect(),
        tls: verifies.then(|| Tls::client(Cost::Restart)),
        // Without a password, the exporter would not log in at all. Redis accepts any for this user.
        env: BTreeMap::from([(checked("REDIS_PASSWORD"), "none".into())]),
        // The user and group that its image sets.
        unprivileged_user: Some((59_000, 59_000)),
        // Some builds of its image contain no tool for a health check, so it has none. Prometheus queries it, and `up`
        // shows whether it answers.
        ..lowering.workload(
            meta,
            &meta.derive("exporter"),
            Words::new("Redis exporter", "Redis 指标导出器"),
            exporter_resources(meta),
        )
    })
}
