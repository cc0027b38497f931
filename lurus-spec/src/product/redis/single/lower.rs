//! The servers with their configuration.

use serde::Serialize;

use crate::component::Lowering;
use crate::literal::Duration;
use crate::localization::Words;
use crate::model::{Described as _, Encryption};
use crate::plan::{
    ClientAccess, ClientProbe, Console, Cost, Details, Health, Member, Stop, Symbol, Text, Workload,
};
use crate::product::redis::common::directive;
use crate::product::redis::common::{AppendSync, Eviction, server, tls};
use crate::product::redis::single::{DATABASE_COUNT, Redis, replicas};
use crate::template;
use crate::yaml::map;

/// The values for `redis.conf.hbs`.
#[derive(Debug, Serialize)]
pub(super) struct Configuration {
    bind: String,
    listening: tls::Listeners,
    clients: u32,
    idle_timeout: u32,
    databases: u32,
    metrics_user: String,
    /// In bytes.
    max_memory: u64,
    policy: String,
    append_sync: String,
    directives: Vec<String>,
    replication: Option<server::Replication>,
}

pub(super) fn lower(redis: &Redis, lowering: &Lowering<'_>) -> Vec<Workload> {
    let state = lowering.site.encryption(&redis.meta.name.value);
    let configuration = template::render(
        "redis.conf",
        include_str!("redis.conf.hbs"),
        &configuration(redis, state, redis.fsync_policy(&lowering.site)),
    );
    let address = Symbol::OwnAddress.token();
    let port = Symbol::OwnPort(tls::port(state).into()).token();
    let replicas = redis.has_replicas();
    let (start, summary) = match replicas {
        true => (
            replicas::start_script(redis, lowering),
            Words::new(
                "Redis with replicas and Sentinel",
                "带从节点和哨兵（Sentinel）的 Redis",
            ),
        ),
        false => (
            include_str!("start.sh").to_owned(),
            Words::new("a single Redis", "单机 Redis"),
        ),
    };
    let place = ["-h", address.as_str(), "-p", port.as_str()];
    let local_client = [&tls::cli_command(state)[..], &place].concat();
    let master_check = replicas.then(|| server::master_check_command(&local_client));
    let mut server = Workload {
        console: Some(Console {
            command: local_client.iter().copied().map(Into::into).collect(),
            writable_check: master_check.clone(),
        }),
        leads: master_check,
        switchover: replicas.then(|| replicas::switchover_command(redis, lowering)),
        // While Redis loads its append-only file, `ping` returns an error.
        health: Some(Health::command(
            tls::cli_command(state)
                .into_iter()
                .chain(["-e", "-h", &address, "-p", &port, "ping"]),
            Duration::secs(60),
        )),
        stop: Stop {
            signal: None,
            grace: Duration::secs(if replicas { 60 } else { 30 }),
            // Redis writes the rest of its append-only file: at most about the last second of writes. Before that, a master waits up to
            // 20 s for a replica to take over.
            needed: Duration::secs(if replicas { 35 } else { 10 }),
        },
        // Servers and sentinels are told each other's addresses.
        stable_address: replicas,
        config_test: directive::validate_command(&redis.directives),
        ..server::workload(
            &redis.meta,
            lowering,
            summary,
            &redis.max_memory_or_default(),
            (
                redis.memory_limit(),
                directive::max_clients(&redis.directives),
            ),
            [configuration, start],
            Cost::Restart,
        )
    };
    server.status = Some(status(state));
    if replicas {
        server.membership = super::membership::membership_contract(&server.name, lowering);
    }
    if replicas && state.is_served() {
        replicas::add_tls_script(&mut server, state);
    }
    let exporter = server::exporter(&redis.meta, lowering);
    [server].into_iter().chain(exporter).collect()
}

fn status(state: Encryption) -> Vec<Text> {
    let address = Symbol::OwnAddress.token();
    let port = Symbol::OwnPort(tls::port(state).into()).token();
    server::lag_summary_command(
        &[&tls::cli_command(state)[..], &["-h", &address, "-p", &port]].concat(),
    )
}

pub(super) fn configuration(redis: &Redis, state: Encryption, sync: AppendSync) -> Configuration {
    Configuration {
        bind: Symbol::OwnBind.token(),
        listening: tls::Listeners::of(state),
        clients: directive::max_clients(&redis.directives),
        idle_timeout: directive::idle_timeout(&redis.directives),
        databases: DATABASE_COUNT,
        metrics_user: server::metrics_user(),
        max_memory: redis.max_memory_or_default().value.bytes(),
        policy: server::config_value(redis.policy.as_ref(), Eviction::NoEviction),
        append_sync: sync.to_string(),
        directives: directive::config_lines(&redis.directives),
        replication: redis.has_replicas().then(|| {
            server::Replication::of(
                redis.max_memory_or_default().value,
                redis.memory_limit().value,
                redis.min_replicas_or_default().value,
            )
        }),
    }
}

pub(super) fn client_access(redis: &Redis, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
    let name = &redis.meta.name.value;
    let password = Symbol::Secret(redis.meta.secret("password"));
    // With replicas, that is the proxy in front of them.
    let Some((group, port)) = lowering.entry(&redis.reference().address()) else {
        return Vec::new();
    };
    let address = |member: &Member| Symbol::Outside(member.name.clone(), port.clone());
    let contract = |member: &Member| {
        let entry = map([("component", name.as_str())])
            .with("address", address(member).token())
            .with("password_env", password.token());
        ClientAccess {
            component: name.clone(),
            protocol: "redis",
            entry: match lowering.site.encryption(name).clients_use_tls() {
                true => entry.with("tls", true),
                false => entry,
            },
        }
    };
    let first = lowering.members(group).first();
    first.map(contract).into_iter().collect()
}

pub(super) fn add_probes(redis: &Redis, lowering: &Lowering<'_>, details: &mut Details) {
    // A write that changes nothing. BusyBox's `timeout` would leave a zombie in each run.
    const WRITE_PROBE: &str = r#""$@" -e del client-probe:none & for _ in $(seq 30); do kill -0 $! 2>/dev/null || break; sleep 0.2; done; kill $! 2>/dev/null; wait $!"#;
    let name = &redis.meta.name.value;
    let state = lowering.site.encryption(name);
    let client = tls::cli_command(state);
    let Some((group, port)) = lowering.entry(&redis.reference().address()) else {
        return;
    };
    for member in lowering.members(name) {
        // The firewall admits no server to the proxy of another host.
        let Some(entry) = lowering
            .members(group)
            .iter()
            .find(|entry| entry.host == member.host)
        else {
            continue;
        };
        let peer = lowering.peer(group, entry, port);
        let port = peer.port.to_string();
        let args = [
            &["sh", "-c", WRITE_PROBE, "sh"],
            &client[..],
            &["-h", &peer.address, "-p", &port],
        ]
        .concat();
        details.probes.push(ClientProbe {
            component: name.clone(),
            description: if group == name {
                "a write".to_owned()
            } else {
                format!("a write through {group}")
            },
            member: member.clone(),
            is_on_host: false,
            command: args.into_iter().map(Text::literal).collect(),
        });
    }
}
