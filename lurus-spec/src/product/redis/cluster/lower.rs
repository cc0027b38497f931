//! Members and the task that forms the cluster.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::component::{Lowering, TASK_MEMORY};
use crate::literal::Duration;
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{
    Body, ClientAccess, ConfigDir, ConfigFile, Console, Cost, Health, Kind, Resources, Steps, Stop,
    Symbol, Text, Workload, checked,
};
use crate::product::common::inline_script;
use crate::product::redis::cluster::{BUS, RedisCluster, layout, membership, scaling};
use crate::product::redis::common::directive;
use crate::product::redis::common::{AppendSync, Eviction, server, tls};
use crate::template;

/// The values for `redis.conf.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Configuration {
    /// The addresses to listen on, separated by spaces.
    bind: String,
    ip: String,
    listening: tls::Listeners,
    bus_port: String,
    clients: u32,
    idle_timeout: u32,
    metrics_user: String,
    /// In milliseconds.
    node_timeout: u64,
    /// In bytes, like all sizes here.
    max_memory: u64,
    policy: String,
    append_sync: String,
    directives: Vec<String>,
    replication: server::Replication,
}

/// The values for `form.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct FormScriptValues {
    /// The words that call `redis-cli`.
    pub(super) cli: String,
    /// In seconds.
    pub(super) patience: u64,
    pub(super) shards: Vec<Shard>,
}

/// One shard of the task.
#[derive(Debug, Default, Serialize)]
pub(super) struct Shard {
    /// `0-5460`; `-` if it is to have none.
    pub(super) slots: String,
    /// `address:port` of each copy, the master's first.
    pub(super) members: Vec<String>,
}

/// Hash slots of every Redis Cluster.
const HASH_SLOTS: usize = 16_384;

pub(super) fn lower(redis: &RedisCluster, lowering: &Lowering<'_>) -> Vec<Workload> {
    let workloads = [
        members_workload(redis, lowering),
        form_cluster_task(redis, lowering),
    ];
    let exporter = server::exporter(&redis.meta, lowering);
    workloads.into_iter().chain(exporter).collect()
}

fn caught_up_check(redis: &RedisCluster, lowering: &Lowering<'_>) -> Vec<Text> {
    let state = lowering.site.encryption(&redis.meta.name.value);
    let port = Symbol::OwnPort(tls::port(state).into()).token();
    let client = tls::cli_command(state);
    let client = client.iter().copied().chain(["-p", port.as_str()]);
    inline_script(include_str!("startup.sh"), client)
}

fn members_workload(redis: &RedisCluster, lowering: &Lowering<'_>) -> Workload {
    let state = lowering.site.encryption(&redis.meta.name.value);
    let configuration = template::render(
        "redis.conf",
        include_str!("redis.conf.hbs"),
        &configuration(
            redis,
            bind_addresses(lowering),
            state,
            redis.fsync_policy(&lowering.site),
        ),
    );
    // Redis reads its configuration file only when it starts.
    let restart = Words::new(
        "restart one member of a shard at a time, and never a master: first run CLUSTER FAILOVER on its replica, and afterwards on the member itself",
        "每个分片一次一个成员，成员为主节点时不得变更：变更前在其从节点上执行 CLUSTER FAILOVER，变更后在其自身执行",
    );
    let port = Symbol::OwnPort(tls::port(state).into()).token();
    let client = tls::cli_command(state);
    let local_client = [&client[..], &["-p", port.as_str()]].concat();
    let ping = client.iter().copied().chain(["-e", "-p", &port, "ping"]);
    let mut members = Workload {
        health: Some(Health {
            timeout: Duration::secs(3),
            ..Health::command(ping, Duration::secs(60))
        }),
        leads: Some(server::master_check_command(&local_client)),
        switchover: Some(inline_script(
            include_str!("switchover.sh"),
            std::iter::once(port.as_str()).chain(client.iter().copied()),
        )),
        status: Some(server::lag_summary_command(&local_client)),
        membership: membership::membership_contract(redis, lowering),
        // `-c` follows each key to the master of its shard.
        console: Some(Console {
            command: local_client
                .iter()
                .copied()
                .chain(["-c"])
                .map(Into::into)
                .collect(),
            writable_check: None,
        }),
        stop: Stop {
            signal: None,
            grace: Duration::secs(60),
            // `start.sh` first waits up to about 10 s for a replica to take over. Then Redis writes the rest of its append-only
            // file and waits for replicas that lag (`shutdown-timeout`, 10 s unless set).
            needed: Duration::secs(25),
        },
        // Members store each other's addresses.
        stable_address: true,
        resizing: Some(scaling::resizing(redis)),
        config_test: directive::validate_command(&redis.directives),
        ..server::workload(
            &redis.meta,
            lowering,
            Words::new("Redis Cluster node", "Redis Cluster 成员"),
            &redis.max_memory_or_default(),
            (
                redis.memory_limit(),
                directive::max_clients(&redis.directives),
            ),
            [
                configuration,
                tls::script(state, include_str!("start.sh.hbs")),
            ],
            Cost::Steps(Steps::rolling_restart(restart)),
        )
    };
    members.internal.startup_check = Some(caught_up_check(redis, lowering));
    let settle = membership::failback_script(redis, lowering);
    members.config[0].files.push(settle);
    members
}

/// The addresses on which a member listens: the one that its peers use, if the member has that address itself, and the
/// loopback address for commands that run next to it.
fn bind_addresses(lowering: &Lowering<'_>) -> String {
    if lowering.listens_on_own_ip() {
        format!("{} 127.0.0.1", Symbol::OwnIp)
    } else {
        Symbol::OwnBind.token()
    }
}

pub(super) fn configuration(
    redis: &RedisCluster,
    bind: String,
    state: Encryption,
    sync: AppendSync,
) -> Configuration {
    Configuration {
        bind,
        ip: Symbol::OwnIp.token(),
        listening: tls::Listeners::of(state),
        bus_port: Symbol::OwnPort(BUS.into()).token(),
        clients: directive::max_clients(&redis.directives),
        idle_timeout: directive::idle_timeout(&redis.directives),
        metrics_user: server::metrics_user(),
        node_timeout: redis.node_timeout_or_default().value.as_millis(),
        max_memory: redis.max_memory_or_default().value.bytes(),
        policy: server::config_value(redis.policy.as_ref(), Eviction::NoEviction),
        append_sync: sync.to_string(),
        directives: directive::config_lines(&redis.directives),
        replication: server::Replication::of(
            redis.max_memory_or_default().value,
            redis.memory_limit().value,
            0,
        ),
    }
}

fn form_cluster_task(redis: &RedisCluster, lowering: &Lowering<'_>) -> Workload {
    let meta = &redis.meta;
    let task = FormScriptValues {
        cli: tls::cli_command(lowering.site.encryption(&meta.name.value)).join(" "),
        patience: 120,
        shards: shards(redis, lowering),
    };
    let script = template::render("form.sh", include_str!("form.sh.hbs"), &task);
    Workload {
        kind: Kind::Task {
            after: vec![meta.name.value.clone()],
        },
        user: Some(server::USER.to_owned()),
        command: ["sh", "/etc/redis/form.sh"].map(Text::from).to_vec(),
        env: BTreeMap::from([(
            checked("REDISCLI_AUTH"),
            Symbol::Secret(meta.secret("password")).into(),
        )]),
        config: vec![ConfigDir {
            mount: checked("/etc/redis"),
            files: vec![ConfigFile::new(
                "form.sh",
                Body::Lines(script.into()),
                scaling::layout_change_cost(redis),
            )],
        }],
        init: true,
        // The image declares a volume there, and each run would leave one behind.
        scratch: vec![checked("/data")],
        ..lowering.workload(
            meta,
            &redis.task(),
            Words::new(
                "forms the Redis Cluster; safe to rerun",
                "组建 Redis Cluster，可重复运行",
            ),
            Resources::memory(TASK_MEMORY, meta.name.origin.clone()),
        )
    }
}

/// Shards in order. The slots are divided equally between those that are not emptied, as `redis-cli --cluster create` does.
fn shards(redis: &RedisCluster, lowering: &Lowering<'_>) -> Vec<Shard> {
    let mut members: BTreeMap<u32, Vec<String>> = BTreeMap::new();
    let name = &redis.meta.name.value;
    let peers = lowering.peers(name, tls::port(lowering.site.encryption(name)));
    for (copy, peer) in layout(redis.placement_request(), &lowering.site)
        .iter()
        .zip(&peers)
    {
        members
            .entry(copy.shard)
            .or_default()
            .push(peer.to_string());
    }
    let filled = usize::try_from(redis.populated_shards()).unwrap_or(usize::MAX);
    let count = members.len().min(filled);
    let first_slot = |shard: usize| (shard * HASH_SLOTS + count / 2) / count;
    members
        .into_values()
        .enumerate()
        .map(|(shard, members)| Shard {
            slots: match shard < count {
                true => format!("{}-{}", first_slot(shard), first_slot(shard + 1) - 1),
                false => "-".to_owned(),
            },
            members,
        })
        .collect()
}

pub(super) fn client_access(redis: &RedisCluster, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let meta = &redis.meta;
    let name = &meta.name.value;
    let state = lowering.site.encryption(name);
    let mut contract =
        lowering.client_access(meta, "redis_cluster", name, &tls::port(state).into());
    let password = Symbol::Secret(meta.secret("password"));
    contract.entry = contract
        .entry
        .with("replicas", redis.placement_request().replicas)
        .with("password_env", password.token());
    if state.clients_use_tls() {
        contract.entry = contract.entry.with("tls", true);
    }
    vec![contract]
}
