//! All members get the same files. `server.sh` finds out whether a member is the primary or a standby.

use serde::Serialize;

use crate::component::{Endpoint, Lowering, Transport};
use crate::literal::{Duration, Size};
use crate::localization::Words;
use crate::model::Described as _;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, Health, PlatformService, Resources, Symbol, Text, Workload,
    checked,
};
use crate::product::postgres::common::image::{
    POSTGRES, dockerfile, server_image, without_anonymous_volume,
};
use crate::product::postgres::common::owners::{self, Databases};
use crate::product::postgres::common::scripts::{self, MemberOptions};
use crate::product::postgres::common::{
    Postgres as _, SQL, Sizes, activity, archive, console, monitoring, settings, tls,
};
use crate::product::postgres::streaming::Streaming;
use crate::template;

/// The values for `postgresql.conf.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    pub(super) bind: String,
    pub(super) port: String,
    pub(super) max_connections: u32,
    pub(super) shared_buffers: String,
    /// Maximum number of members that may replicate at the same time.
    pub(super) senders: usize,
    /// Lines with what the author chose. The last one of a parameter holds.
    pub(super) chosen: Vec<String>,
    /// Whether the log is sent to an archive, as the file beside this one says.
    pub(super) archived: bool,
}

/// The values for `pg_hba.conf.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct AccessList {
    pub(super) lines: Vec<String>,
}

/// The values for `server.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct ServerScriptValues {
    /// The member that the description names as the primary.
    pub(super) primary: String,
    /// Its address and port.
    pub(super) host: String,
    pub(super) port: u16,
    /// The parameters with which it is verified, if it is.
    pub(super) verified: Option<String>,
}

/// Where the configuration is mounted.
pub(super) const MOUNT_PATH: &str = "/etc/postgresql";

/// The lines of `postgresql.conf` with what follows from the sizes, and what the author chose.
fn parameter_lines(streaming: &Streaming, sizes: &Sizes) -> Vec<String> {
    let mut lines = Vec::new();
    if streaming.memory_share.is_some() {
        let mib = sizes.memory.bytes() / Size::mib(1).bytes();
        lines.push("# Three quarters of the memory limit.".to_owned());
        lines.push(settings::conf_line(
            "effective_cache_size",
            &format!("{}MB", mib / 4 * 3),
        ));
    }
    for settings::Override { parameter, why } in settings::overrides(sizes, &streaming.parameters) {
        lines.push(format!("# {why}"));
        lines.push(settings::conf_line(
            parameter.name.as_str(),
            parameter.value.as_str(),
        ));
    }
    let statistics = streaming.query_statistics_or_default().value;
    let needed =
        settings::extension_parameters(&streaming.databases, &streaming.parameters, statistics);
    lines.extend(
        needed
            .iter()
            .map(|(name, value)| settings::conf_line(name, value)),
    );
    lines
}

pub(super) fn lower(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &streaming.meta;
    let name = &meta.name.value;
    let sizes = streaming.sizes().sizes_for(&lowering.site);
    let (contents, limits) = (streaming.contents(), streaming.limits(&sizes));
    let own_port = Symbol::OwnPort(SQL.into());
    let endpoint = lowering.endpoint(&streaming.reference().postgres().primary());
    let primary_member = endpoint.and_then(Endpoint::fixed_role_holder);
    let mut peers = lowering.peers(name, SQL).into_iter();
    let primary = peers.find(|peer| Some(&peer.name) == primary_member);
    let primary = primary.expect("a checked component has a primary");
    let state = lowering.site.encryption(name);
    let host = tls::connection_type(state);
    let mut lines = Vec::new();
    for source in lowering.peer_sources(name, SQL) {
        lines.push(format!(
            "{host} replication replicator {source} scram-sha-256"
        ));
        // A standby checks there whether its replication slot was given up.
        lines.push(format!("{host} postgres replicator {source} scram-sha-256"));
    }
    for source in lowering.client_sources(name, SQL) {
        // A load balancer connects as this user to the database of the same name, which does not exist. Being asked for a
        // password is enough to show that clients are accepted. It cannot speak TLS, and sends no password.
        lines.push(format!("host monitor monitor {source} scram-sha-256"));
    }
    lines.extend(contents.hba_lines(name, state, lowering));
    let list = template::render(
        "pg_hba.conf",
        include_str!("pg_hba.conf.hbs"),
        &AccessList { lines },
    );
    let archive = archive::settings(meta, &lowering.site, name, MOUNT_PATH);
    let served = tls::settings(state).into_iter();
    let served = served.map(|(name, value)| settings::conf_line(name, value));
    let configuration = template::render(
        "postgresql.conf",
        include_str!("postgresql.conf.hbs"),
        &Configuration {
            bind: Symbol::OwnBind.token(),
            port: own_port.token(),
            max_connections: limits.connections.value,
            shared_buffers: format!("{}MB", limits.cache.value.bytes() / Size::mib(1).bytes()),
            senders: meta.hosts().len().saturating_add(2).max(10),
            chosen: parameter_lines(streaming, &sizes)
                .into_iter()
                .chain(served)
                .collect(),
            archived: !archive.is_empty(),
        },
    );
    let start = template::render(
        "server.sh",
        include_str!("server.sh.hbs"),
        &ServerScriptValues {
            primary: primary.name.to_string(),
            host: primary.address,
            port: primary.port,
            verified: (state.clients_use_tls())
                .then(|| tls::parameters(&Transport::of(state), ' ')),
        },
    );
    let file = |name: &'static str, text: String, cost| {
        ConfigFile::new(name, Body::Lines(text.into()), cost)
    };
    let mut env = contents.env(name, lowering);
    env.insert(
        checked("REPLICATION_PASSWORD"),
        Symbol::Secret(meta.secret("replication-password")).into(),
    );
    let exporter = monitoring::exporter(meta, name, &streaming.exporter_group(), lowering);
    // In a file of its own, because the servers read all but the first setting again while they run.
    let reloaded = archive.iter().skip(1);
    let reloaded: String = reloaded
        .map(|(setting, value)| format!("{setting} = '{value}'\n"))
        .collect();
    let reloaded =
        (!archive.is_empty()).then(|| file("archive.conf", reloaded, Cost::signal("HUP")));
    let built =
        meta.image.is_none() && streaming.image_name(&lowering.site) == POSTGRES.built_image;
    // A list of names, because a consumer of logical replication must not count as a standby.
    let names = lowering.members(name).iter();
    let names = Vec::from_iter(names.map(|member| format!("\"{}\"", member.name)));
    let member_options = MemberOptions {
        needs_standby: streaming.is_synchronous(),
        synchronous: format!("ANY 1 ({})", names.join(", ")),
        probe_timeout: None,
        lock_queue_timeout: streaming.lock_queue_timeout_or_default().value,
        rest: None,
        members: &[("replicator", "REPLICATION_PASSWORD")],
        settings: None,
        databases: Databases::CreatedByMember,
    };
    let kept = scripts::files(&contents, member_options, lowering);
    // A platform routes reads to the members that are ready. Elsewhere, a stale standby still counts as running.
    let is_current = ["sh", "-c", r#"grep -qx none /tmp/stale && exec "$@""#, "sh"];
    let by_platform = lowering.site.platform_provides(PlatformService::Balancing);
    let is_current = is_current.into_iter().filter(|_| by_platform);
    let mut members = Workload {
        build: dockerfile(&POSTGRES, &lowering.site).filter(|_| built),
        user: Some("postgres".to_owned()),
        command: [
            "sh",
            "/etc/postgresql/start.sh",
            "sh",
            "/etc/postgresql/server.sh",
            &Symbol::OwnName.token(),
        ]
        .map(Text::from)
        .to_vec(),
        env,
        config: vec![ConfigDir {
            mount: checked(MOUNT_PATH),
            files: vec![
                file("pg_hba.conf", list, Cost::signal("HUP")),
                file(
                    "postgresql.conf",
                    configuration,
                    Cost::Procedure(Words::new(
                        "when a limit rises, restart the standbys first and the primary last; when it falls, restart the primary first",
                        "调大限制时先重启备库、最后主库；调小时先重启主库",
                    )),
                ),
                file(
                    "server.sh",
                    start,
                    Cost::Procedure(Words::new(
                        "restart the standbys first and the primary last; if another member becomes the primary, promote it first, then rebuild the old one",
                        "先重启备库，最后重启主库；如果更换了主库，则先提升新主库，再重建旧主库",
                    )),
                ),
            ],
        }],
        key_costs: owners::key_costs(&contents, Databases::CreatedByMember),
        console: Some(console(&contents)),
        migration_diagnosis: Some(scripts::lock_report(MOUNT_PATH)),
        // Each replication scheme has its own volume name, so that it never takes data of another scheme for its own.
        volumes: vec![archive::volume("streaming-data", sizes.disk)],
        health: Some(Health::command(
            is_current.map(str::to_owned).chain([
                "pg_isready".to_owned(),
                "--quiet".to_owned(),
                "--timeout=4".to_owned(),
                format!("--host={}", Symbol::OwnAddress),
                format!("--port={own_port}"),
            ]),
            Duration::secs(120),
        )),
        stop: sizes.stop_policy(),
        // The loop beside the server is a child of its own.
        init: true,
        scratch: vec![checked("/tmp"), checked("/var/run/postgresql")],
        unprivileged_user: Some((999, 999)),
        ..lowering.workload(
            meta,
            name,
            Words::new(
                "PostgreSQL, a primary and its standbys",
                "PostgreSQL 主库与备库",
            ),
            Resources {
                shared_memory: Some(sizes.shared_memory),
                open_files: 16_384,
                ..Resources::of(meta, limits.memory)
            },
        )
    };
    if meta.image.is_none()
        && !built
        && let Some((image, build)) = server_image(&lowering.site)
    {
        (members.image, members.build) = (image, Some(build));
    }
    activity::describe(&mut members, &contents);
    streaming.sizes().describe(&lowering.site, &mut members);
    members.config[0].files.extend(reloaded);
    members.config[0].files.extend(kept);
    let members = without_anonymous_volume(members);
    let members = archive::with_archive(
        tls::with_certificates(members, lowering),
        meta,
        &sizes,
        lowering,
    );
    [members].into_iter().chain(exporter).collect()
}
