//! Instances, and the tree of their connections.

use std::collections::BTreeMap;

use crate::component::{EndpointRef, Lowering, Own, Part, Value};
use crate::literal::EnvName;
use crate::localization::Words;
use crate::plan::{Container, Kind, PortName, Resources, Stop, Symbol, TaskRuns, Text, Workload};
use crate::product::service::command::resolve_command;
use crate::product::service::{DEFAULT_MEMORY, Service};
use crate::yaml::{Node, map, seq};

pub(super) fn is_stateless(service: &Service) -> bool {
    let mut parts = service
        .located_values()
        .flat_map(|(value, _)| value.parts());
    let has_identity = parts.any(|part| {
        matches!(
            part,
            Part::Own(Own::Name | Own::Address | Own::FirstElse(..))
        )
    });
    !has_identity
        && !service.is_singleton()
        && service.schedule.is_none()
        && service.volume_settings().next().is_none()
}

pub(super) fn lower(service: &Service, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &service.meta;
    let name = &meta.name.value;
    let mut host_names = BTreeMap::new();
    let mut resolve = |value: &Value| service.resolve(value, lowering, &mut host_names);
    let files = service.lowered_files(&mut resolve, |secret| lowering.is_external_secret(secret));
    let env: BTreeMap<EnvName, Text> = service
        .environment()
        .map(|(variable, value, _)| (variable.clone(), resolve(&value)))
        .collect();
    let runs = service.scheduled_runs();
    let summary = if let Some(TaskRuns { schedule, .. }) = &runs {
        Words::new(
            format!("runs an application on a schedule: {schedule}"),
            format!("按计划运行一个应用：{schedule}"),
        )
    } else if service.volume_settings().next().is_some() {
        Words::new(
            "an application that keeps files in a volume, on one host",
            "应用服务，文件保存在一台主机的数据卷中",
        )
    } else if service.is_singleton() {
        Words::new("an application with a single instance", "单实例应用")
    } else {
        Words::new(
            "an application in which any instance can serve a request",
            "应用服务，任一实例均可提供服务",
        )
    };
    let first = service.first_port();
    let live = service.liveness.as_ref();
    let mut workload = lowering.workload(
        meta,
        name,
        summary,
        Resources {
            shared_memory: service.shared_memory.as_ref().map(|set| set.value),
            open_files: service.open_files_or_default().value,
            ..Resources::of(meta, DEFAULT_MEMORY)
        },
    );
    let command = resolve_command(service.command.as_ref(), &mut resolve);
    let migration = service.migration(&mut resolve);
    let container = Container {
        files: files.mounts,
        ..service.container(&mut resolve)
    };
    let own_address = |port: &PortName| match service.fixed_port_number(port) {
        // The check runs inside the instance, which has its own network.
        Some(number) => format!("127.0.0.1:{number}"),
        None => format!("{}:{}", Symbol::OwnAddress, Symbol::OwnPort(port.clone())),
    };
    let health = service.health(lowering, own_address, &mut resolve);
    let (scratch_programs, scratch) = service.scratch_directories();
    let mut ports = service.ports.iter().map(|set| set.value.name);
    let first_tcp = ports.find(|port| service.udp.iter().all(|set| set.value != *port));
    let user = service.user.as_ref().map(|set| set.value);
    workload.internal.volume_size_origins = service.volume_origins().collect();
    vec![Workload {
        config: files.config,
        file_secrets: files.secrets,
        kind: runs.map_or(Kind::Service, |runs| Kind::Scheduled(Box::new(runs))),
        user: user.map(|number| format!("{number}:{number}")),
        command,
        connections: Some(connections(service, &env, lowering)),
        env,
        host_names,
        health,
        // Without a check of its own, an instance must at least listen.
        gate: service
            .readiness_probe()
            .or_else(|| super::Check::tcp().probe(first_tcp)),
        start_timeout: service.start_timeout.as_ref().map(|set| set.value),
        migration,
        liveness: live.and_then(|set| set.value.probe(first)),
        stop: Stop {
            signal: None,
            grace: service.stop_grace_period(),
            needed: service.time_to_stop(),
        },
        // A program that runs as the first process (PID 1) ignores the stop signal unless it was written for that.
        init: !service.own_init_or_default().value,
        read_only: !service.writable_root_or_default().value,
        volumes: service.own_volumes(),
        shared_volumes: service.shared_volumes(),
        binds_all_addresses: !service.public.is_empty(),
        published: service.public.iter().map(|set| set.value.into()).collect(),
        scratch,
        scratch_programs,
        container,
        ..workload
    }]
}

/// The variables by subject: those that refer to another component under its protocol, all others under `settings`.
///
/// It uses exactly the texts of the environment, so the two cannot disagree. Variables that differ between instances are
/// left out.
fn connections(service: &Service, env: &BTreeMap<EnvName, Text>, lowering: &Lowering<'_>) -> Node {
    let mut spellings: BTreeMap<String, usize> = BTreeMap::new();
    for variable in env.keys() {
        *spellings
            .entry(variable.as_str().to_ascii_lowercase())
            .or_default() += 1;
    }
    let mut sections: BTreeMap<String, BTreeMap<String, Node>> = BTreeMap::new();
    for (variable, value, _) in service.environment() {
        let Some(text) = env.get(variable).filter(|text| !text.is_member_specific()) else {
            continue;
        };
        let lower_case = variable.as_str().to_ascii_lowercase();
        let plain = match spellings[&lower_case] {
            1 => lower_case,
            _ => variable.to_string(),
        };
        let (section, key) = section_and_key(service, &value, lowering)
            .unwrap_or_else(|| ("settings".to_owned(), plain.clone()));
        let section = sections.entry(section).or_default();
        let key = if section.contains_key(&key) {
            plain
        } else {
            key
        };
        section.insert(key, yaml_value(&value, text));
    }
    map(sections
        .into_iter()
        .map(|(section, entries)| (section, map(entries))))
}

/// Addresses are a list, everything else is text.
fn yaml_value(value: &Value, text: &Text) -> Node {
    let tokens = text.tokens();
    match value.parts() {
        [Part::Addresses(_)] => seq(tokens.split(',').map(str::to_owned)),
        _ => Node::str(tokens),
    }
}

/// The section and the key of a value that refers to an endpoint.
fn section_and_key(
    service: &Service,
    value: &Value,
    lowering: &Lowering<'_>,
) -> Option<(String, String)> {
    let endpoint = value.endpoints().next()?;
    let inside = |part: &Part| matches!(part, Part::ResourceName { .. });
    let is_clickhouse = lowering.endpoint(endpoint)?.protocol == "clickhouse";
    let key = match value.parts() {
        [Part::Addresses(_)] => "addresses".to_owned(),
        [Part::CaFile(_)] => "authority".to_owned(),
        [Part::Host(_)] => "host".to_owned(),
        [Part::Port(_)] => "port".to_owned(),
        [Part::User(_) | Part::UserNamed { .. }] => "user".to_owned(),
        [Part::Password(_) | Part::PasswordOf { .. }] => "password".to_owned(),
        [Part::ResourceName { .. }] | [Part::ResourceName { .. }, Part::Text(_)] => {
            "name".to_owned()
        }
        [Part::Transport { .. } | Part::IfTls { .. }] => "tls".to_owned(),
        parts if parts.iter().any(inside) && bypasses_pooler(service, endpoint, lowering) => {
            "migration_dsn".to_owned()
        }
        parts if parts.iter().any(inside) && is_clickhouse => "owner_dsn".to_owned(),
        parts if parts.iter().any(inside) => {
            format!("{}_dsn", endpoint.endpoint.replace('-', "_"))
        }
        _ => "url".to_owned(),
    };
    Some((section_name(endpoint, lowering)?, key))
}

/// Whether the service also reaches the endpoint through a connection pooler, and this value bypasses the pooler. The
/// direct connection is for work that needs a session of its own.
fn bypasses_pooler(service: &Service, endpoint: &EndpointRef, lowering: &Lowering<'_>) -> bool {
    service.environment().any(|(_, value, _)| {
        value.endpoints().any(|other| {
            lowering
                .endpoint(other)
                .is_some_and(|found| found.backend.as_ref() == Some(endpoint))
        })
    })
}

/// The section name for the component behind an endpoint, as applications call it.
fn section_name(endpoint: &EndpointRef, lowering: &Lowering<'_>) -> Option<String> {
    Some(match lowering.endpoint(endpoint)?.protocol {
        "postgresql" => "database".to_owned(),
        "redis" | "redis-cluster" => "redis".to_owned(),
        "nats" => "nats".to_owned(),
        _ => endpoint.component.as_str().replace('-', "_"),
    })
}
