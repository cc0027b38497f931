//! `patroni.yml`: what a member is told about itself, its cluster and its server.
//!
//! In: a group of members with their settings. Out: the file as a tree, whose section `bootstrap` has what all members share.

use crate::component::{Lowering, Site, Transport};
use crate::literal::{Cidr, Duration, Name, Size};
use crate::model::Encryption;
use crate::plan::{Symbol, Tls};
use crate::product::postgres::common::image::patroni_release;
use crate::product::postgres::common::{REST, SQL, archive, settings, tls};
use crate::product::postgres::patroni::shared_settings::MOUNT;
use crate::product::postgres::patroni::{EtcdCa, Patroni, Servers, major, slots};
use crate::yaml::{Node, map, seq};

/// Name and path of Patroni's own configuration file.
pub(super) const FILE: &str = "patroni.yml";
pub(super) const PATH: &str = "/etc/patroni/patroni.yml";

/// Any other exit code than 0 cancels the promotion. Lost commits are worse than an outage, and a timeline that may be taken twice is not.
const PRE_PROMOTE_HOOK: &str = "sh -c '. /etc/patroni/member.sh; ! is_behind || exit 1; reserve_timeline || echo the timeline could not be reserved'";

/// The label value of the member that holds the lock of its group.
const PRIMARY_LABEL: &str = "primary";
/// The label value of a member that follows the primary.
pub(super) const REPLICA_LABEL: &str = "replica";

/// Whether this release keeps the replication slot of an absent member (`member_slots_ttl`). Older releases drop the
/// slot as soon as the member's key expires.
pub(in crate::product) fn supports_slot_ttl(version: &[u64]) -> bool {
    version >= &[4][..]
}

/// Whether this release has quorum commit.
pub(super) fn supports_quorum(servers: &Servers<'_>, site: &Site<'_>) -> bool {
    patroni_release(&servers.patroni.meta, servers.base, site)[..] >= [4][..]
}

/// How many standbys confirm each commit under quorum commit; `None` if one chosen standby does. With the primary they are a majority, so a
/// failover survives as many lost members as an election.
pub(super) fn quorum_size(servers: &Servers<'_>, site: &Site<'_>) -> Option<usize> {
    let (patroni, members) = (servers.patroni, servers.patroni.meta.hosts().len());
    let is_known = supports_quorum(servers, site);
    (patroni.is_synchronous() && is_known && members > 2 && servers.citus_group.is_none())
        .then_some(members / 2)
}

/// How long the slot of an absent member is kept. A host is usually repaired within a day, and `max_slot_wal_keep_size`
/// limits the disk space until then.
const SLOT_TTL: Duration = Duration::secs(24 * 60 * 60);

/// How much WAL the primary retains for an absent member, for the runbook; `None` without a limit.
pub(super) fn retained_wal(patroni: &Patroni, version: &[u64], site: &Site<'_>) -> Option<String> {
    let name = match supports_slot_ttl(version) {
        true => settings::SLOT_LIMIT_PARAMETER,
        false => "wal_keep_size",
    };
    let sizes = patroni.sizes().sizes_for(site);
    settings::retained_wal(name, &sizes, &patroni.meta, &patroni.parameters)
}

pub(super) fn configuration(
    servers: &Servers<'_>,
    bootstrap: Node,
    platform: Option<(&'static str, Node)>,
    lowering: &Lowering<'_>,
) -> Node {
    let tags = major::tags(servers.patroni, servers.base, &lowering.site);
    let tags = super::shared_settings::tags(tags, &bootstrap, lowering);
    let Servers { patroni, group, .. } = *servers;
    let store = patroni.etcd.as_ref().filter(|_| platform.is_none());
    let store = store.map(|etcd| lowering.addresses(group, &etcd.value.client()));
    let outside = patroni.etcd_outside.iter();
    let outside: Vec<String> = outside
        .map(|etcd| etcd.value.without_scheme().to_owned())
        .collect();
    // Others use that etcd too, and every target of this cluster does.
    let (store, folder) = match outside.is_empty() {
        true => (store, "/service/".to_owned()),
        false => (Some(outside), format!("/service/{}/", lowering.target())),
    };
    // Literal addresses only. Patroni forgets the addresses that it adds automatically when the store is unreachable.
    // Members would then refuse each other's requests, and the primary would be demoted.
    let mut allowed = vec!["127.0.0.1/32".to_owned()];
    let sources = servers.node_sources(REST, lowering);
    allowed.extend(sources.iter().map(Cidr::to_string));
    let state = patroni.encryption(&lowering.site);
    let of_store = patroni.store_encryption(&lowering.site);
    let used = |value: &'static str| state.clients_use_tls().then_some(value);
    let ca = match patroni.etcd_ca {
        Some(_) => format!("{MOUNT}/{}", EtcdCa::FILE),
        None => Tls::AUTHORITY.to_owned(),
    };
    // After the first contact, Patroni uses the addresses that etcd names, so it trusts the authority a step before it is told to.
    let store = store.map(|hosts| {
        map([("hosts", seq(hosts))])
            .with_some("protocol", of_store.clients_use_tls().then_some("https"))
            .with_some("cacert", of_store.is_served().then_some(ca))
    });
    // A member verifies its peers only if it has a client certificate. But then its plain HTTP requests fail (Patroni passes
    // `assert_hostname` to them), and standbys that cannot ask each other elect no primary. So it waits until all peers serve HTTPS.
    let required = |value: &'static str| (!state.allows_plain()).then_some(value);
    let as_client = map([("cacert", Tls::AUTHORITY)])
        .with_some("certfile", required(Tls::CHAIN))
        .with_some("keyfile", required(Tls::KEY));
    let verifying = |name| {
        user(name)
            .with_some("sslmode", used("verify-full"))
            .with_some("sslrootcert", used(Tls::AUTHORITY))
    };
    let configuration = map([("scope", scope(patroni, lowering.site.cluster))])
        // It would override the `namespace` in the platform's section.
        .with_some("namespace", platform.is_none().then_some(folder))
        .with("name", Symbol::OwnName.token())
        .with(
            "restapi",
            map([
                ("listen", member_address(&Symbol::OwnBind, REST).into()),
                (
                    "connect_address",
                    member_address(&Symbol::OwnAddress, REST).into(),
                ),
                ("authentication", user("patroni")),
                ("allowlist", seq(allowed)),
            ])
            .with_some("certfile", used(Tls::CHAIN))
            .with_some("keyfile", used(Tls::KEY)),
        )
        .with_some("ctl", state.is_served().then_some(as_client))
        .with_some("etcd3", store);
    let configuration = match platform {
        Some((store, settings_map)) => configuration.with(store, settings_map),
        None => configuration,
    };
    configuration
        .with_some(
            "citus",
            servers.citus_group.as_ref().map(|share| {
                map([
                    ("group", share.number.into()),
                    ("database", Node::str(share.database.as_str())),
                ])
            }),
        )
        .with("bootstrap", bootstrap)
        .with(
            "postgresql",
            map([
                ("listen", member_address(&Symbol::OwnBind, SQL)),
                ("connect_address", member_address(&Symbol::OwnAddress, SQL)),
                ("data_dir", "/var/lib/postgresql/data/pgdata".to_owned()),
            ])
            .with_some("bin_dir", bin_dir(servers, &lowering.site))
            .with("pgpass", "/tmp/pgpass")
            // Without a password: whoever changed that of the administrator would be left without a primary.
            .with("use_unix_socket", true)
            // It would ask for `localhost`, which is not in the certificate.
            .with_some(
                "use_unix_socket_repl",
                state.clients_use_tls().then_some(true),
            )
            .with(
                "authentication",
                map([
                    ("superuser", verifying("postgres")),
                    ("replication", verifying("replicator")),
                    ("rewind", verifying("rewind")),
                ]),
            )
            .with(
                "basebackup",
                // Without this, a new member waits for a checkpoint that is spread over minutes.
                seq([map([("checkpoint", "fast")]), map([("max-rate", "100M")])]),
            )
            .with("pre_promote", PRE_PROMOTE_HOOK)
            .with("parameters", parameters(servers, &lowering.site))
            .with("pg_hba", seq(hba_lines(servers, lowering))),
        )
        .with("watchdog", map([("mode", "off")]))
        .with_some("tags", tags)
}

/// Patroni's settings for a platform that provides elections, with the name of their section. The primary's address
/// follows the lock, and replicas are found by their label.
pub(super) fn platform_settings(
    servers: &Servers<'_>,
    lowering: &Lowering<'_>,
) -> Option<(&'static str, Node)> {
    if !servers.patroni.elects_by_platform(&lowering.site) {
        return None;
    }
    let elections = lowering.elections()?;
    let first = lowering.members(servers.group).first();
    let port = first.and_then(|member| member.port(SQL))?;
    let port = map([("name", Node::str(SQL)), ("port", port.get().into())]);
    let settings_map = map([
        ("namespace", Node::str(elections.namespace)),
        ("labels", map(elections.labels)),
        ("scope_label", Node::str(elections.scope_label)),
        ("role_label", Node::str(elections.role_label)),
        ("leader_label_value", Node::str(PRIMARY_LABEL)),
        ("standby_leader_label_value", Node::str(PRIMARY_LABEL)),
        ("follower_label_value", Node::str(REPLICA_LABEL)),
        ("use_endpoints", Node::Bool(true)),
        // Patroni then knows every API server, and asks the next one when one is lost.
        ("bypass_api_service", Node::Bool(true)),
        ("ports", seq([port])),
    ]);
    Some((elections.store, settings_map))
}

/// A member's own address with one of its ports.
pub(super) fn member_address(address: &Symbol, port: &'static str) -> String {
    format!("{address}:{}", Symbol::OwnPort(port.into()))
}

/// The scheme of the REST API, which serves only one.
pub(super) fn scheme(state: Encryption) -> &'static str {
    if state.clients_use_tls() {
        "https"
    } else {
        "http"
    }
}

/// The directory of PostgreSQL's programs in an image that is built on the official one. Any other image sets `PATH`.
fn bin_dir(servers: &Servers<'_>, site: &Site<'_>) -> Option<String> {
    let built = servers.patroni.meta.image.is_none();
    let base = site.inventory.image(servers.base.image);
    let base = base.filter(|_| built)?;
    let major = servers.base.major_of(&base.image)?;
    Some(format!("/usr/lib/postgresql/{major}/bin"))
}

/// The name under which members find each other in the store. It identifies the cluster and must not change.
pub(in crate::product) fn scope(patroni: &Patroni, cluster: &Name) -> String {
    format!("{cluster}-{}", patroni.meta.name.value)
}

/// The platform's name for the lock of a group. `number` is the group's number if the database has several groups.
pub(in crate::product) fn lock_name(
    patroni: &Patroni,
    cluster: &Name,
    number: Option<u32>,
) -> String {
    let scope = scope(patroni, cluster);
    match number {
        Some(number) => format!("{scope}-{number}"),
        None => scope,
    }
}

fn user(name: &str) -> Node {
    map([("username", name)])
}

/// Settings for the creation of the cluster. Afterwards they are in the store, and a change here has no effect.
pub(super) fn bootstrap(servers: &Servers<'_>, site: &Site<'_>) -> Node {
    let patroni = servers.patroni;
    let sizes = patroni.sizes().sizes_for(site);
    let connections = sizes.connections.value;
    let keeps_slots = supports_slot_ttl(&patroni_release(&patroni.meta, servers.base, site));
    // Citus uses two-phase commits on the members that it writes to, and moves shards by logical replication.
    let (prepared, level) = match servers.citus_group {
        Some(_) => (connections.saturating_mul(2), "logical"),
        None if patroni.logical_slots.is_empty() => (0, "replica"),
        None => (0, "logical"),
    };
    let kept = if keeps_slots {
        "256MB"
    } else {
        settings::RETAINED_WAL
    };
    let slots = keeps_slots.then(|| int(SLOT_TTL.as_secs()));
    let [ttl, wait, retry] = patroni
        .timer_values(site)
        .map(|time| int(time.value.as_secs()));
    let slots_of_others = patroni.logical_slots.len() + patroni.physical_slots.len();
    let readers = patroni.meta.hosts().len() + slots_of_others;
    let senders = int((readers as u64).saturating_add(2).max(10));
    // Patroni takes these from the store only, so that they are equal on every member.
    let parameters = map([
        ("max_connections", connections.into()),
        ("max_worker_processes", Node::Int(8)),
        // One for each member and each reader of changes, and a few for copies and backups.
        ("max_wal_senders", senders.clone()),
        ("max_replication_slots", senders),
        ("max_prepared_transactions", prepared.into()),
        ("max_locks_per_transaction", Node::Int(64)),
        ("wal_level", Node::str(level)),
        // A member that returns and has no slot gets the changes it missed from here.
        ("wal_keep_size", Node::str(kept)),
        ("track_commit_timestamp", Node::str("off")),
    ]);
    let parameters = settings::with_overrides(
        parameters,
        &settings::derived_parameters(&sizes, &patroni.meta),
        true,
    );
    let parameters = settings::with_overrides(parameters, &patroni.parameters, true);
    let quorum = quorum_size(servers, site);
    let mode = quorum.map_or(Node::Bool(patroni.is_synchronous()), |_| {
        Node::str("quorum")
    });
    let dcs = map([
        ("ttl", ttl),
        ("loop_wait", wait),
        ("retry_timeout", retry),
        ("maximum_lag_on_failover", Node::Int(1_048_576)),
        (
            "primary_start_timeout",
            int(patroni.start_timeout(site).as_secs()),
        ),
        ("synchronous_mode", mode),
        ("synchronous_mode_strict", Node::Bool(patroni.is_strict())),
        ("synchronous_node_count", int(quorum.unwrap_or(1) as u64)),
        // The primary stays primary without the store, as long as all members reach each other.
        ("failsafe_mode", Node::Bool(true)),
        (
            "postgresql",
            map([
                ("use_pg_rewind", Node::Bool(true)),
                ("use_slots", Node::Bool(true)),
                ("parameters", parameters),
            ]),
        ),
    ])
    .with_some("member_slots_ttl", slots)
    .with_non_empty("slots", slots::settings(patroni));
    map([
        ("dcs", dcs),
        (
            "initdb",
            seq([
                map([("encoding", "UTF8")]),
                map([("locale", "C.UTF-8")]),
                Node::str("data-checksums"),
                map([("auth-local", "peer")]),
                map([("auth-host", "scram-sha-256")]),
            ]),
        ),
        (
            "post_bootstrap",
            Node::str(format!("sh {MOUNT}/post_bootstrap.sh")),
        ),
    ])
}

fn parameters(servers: &Servers<'_>, site: &Site<'_>) -> Node {
    let Servers { patroni, group, .. } = *servers;
    let state = patroni.encryption(site);
    // By default, Citus demands encryption and verifies nothing.
    let between = servers.citus_group.as_ref();
    let between = between.map(|_| tls::parameters(&Transport::of(state), ' '));
    let sizes = patroni.sizes().sizes_for(site);
    let limits = patroni.limits(&sizes);
    let memory = limits.memory.bytes();
    let parameters = map([
        ("password_encryption", Node::str("scram-sha-256")),
        ("shared_buffers", format_size(limits.cache.value)),
        (
            "effective_cache_size",
            format_size(Size::of_bytes(memory / 4 * 3)),
        ),
        ("work_mem", Node::str("8MB")),
        ("maintenance_work_mem", Node::str("64MB")),
        ("max_wal_size", Node::str("1GB")),
        // PostgreSQL invalidates a slot before its WAL fills the disk.
        (
            settings::SLOT_LIMIT_PARAMETER,
            Node::str(settings::RETAINED_WAL),
        ),
        ("wal_compression", Node::str("lz4")),
        ("wal_log_hints", Node::str("on")),
        ("hot_standby", Node::str("on")),
        ("tcp_keepalives_idle", Node::Int(60)),
        ("tcp_keepalives_interval", Node::Int(10)),
        ("tcp_keepalives_count", Node::Int(3)),
        ("idle_in_transaction_session_timeout", Node::str("10min")),
        ("log_checkpoints", Node::str("on")),
        ("log_lock_waits", Node::str("on")),
        ("log_min_duration_statement", Node::str("1s")),
        // A slow statement would be logged with its bound values, such as tokens.
        ("log_parameter_max_length", Node::Int(0)),
        ("log_line_prefix", Node::str("%m [%p] %q%u@%d ")),
        ("logging_collector", Node::str("off")),
        // Patroni finds the socket here.
        ("unix_socket_directories", Node::str("/var/run/postgresql")),
    ])
    .with_some("citus.node_conninfo", between);
    // Commits wait this long for a standby that hangs. Logical replication may be silent for longer.
    let is_logical = servers.citus_group.is_some()
        || !patroni.logical_slots.is_empty()
        || patroni
            .databases
            .iter()
            .any(|set| set.value.source.is_some());
    let waits_for_one = patroni.is_synchronous()
        && patroni.meta.hosts().len() > 1
        && quorum_size(servers, site).is_none();
    let parameters = parameters.with_some(
        "wal_sender_timeout",
        (waits_for_one && !is_logical).then_some("15s"),
    );
    let statistics = patroni.query_statistics_or_default().value;
    let needed =
        settings::extension_parameters(&patroni.databases, &patroni.parameters, statistics)
            .into_iter();
    let parameters = needed.fold(parameters, |parameters, (name, value)| {
        parameters.with(name, value)
    });
    let parameters = settings::with_overrides(
        parameters,
        &settings::derived_parameters(&sizes, &patroni.meta),
        false,
    );
    let parameters = settings::with_overrides(parameters, &patroni.parameters, false);
    let served = tls::settings(state).into_iter();
    let parameters = served.fold(parameters, |all, (name, value)| all.with(name, value));
    let archive = archive::settings(&patroni.meta, site, group, MOUNT).into_iter();
    archive.fold(parameters, |parameters, (name, value)| {
        parameters.with(name, value)
    })
}

/// The access list: which role may log in from which address. The first matching line applies.
fn hba_lines(servers: &Servers<'_>, lowering: &Lowering<'_>) -> Vec<String> {
    let Servers { patroni, group, .. } = *servers;
    let contents = patroni.contents();
    let state = patroni.encryption(&lowering.site);
    let host = tls::connection_type(state);
    let mut lines = vec![
        "local all postgres peer".to_owned(),
        // So a member finds out which passwords are good.
        "local all all scram-sha-256".to_owned(),
        // Patroni may connect to its own member at the address where it listens. Without the second line, it does not learn
        // how far a replica is.
        format!("{host} all postgres samehost scram-sha-256"),
        format!("{host} replication replicator samehost scram-sha-256"),
    ];
    if state.clients_use_tls() {
        lines.push("local replication replicator scram-sha-256".to_owned());
    }
    let is_backed_up = lowering.site.backed_up_by(&patroni.meta.name.value);
    let is_restored_in_parts = is_backed_up.is_some() && servers.citus_group.is_none();
    for source in lowering.peer_sources(group, SQL) {
        lines.push(format!(
            "{host} replication replicator {source} scram-sha-256"
        ));
        lines.push(format!("{host} postgres rewind {source} scram-sha-256"));
        // A replica loads what it has recovered into the primary. A range of addresses would admit more than the members' hosts.
        let is_one_host = source.to_string().ends_with("/32");
        if is_one_host && is_restored_in_parts {
            lines.push(format!("{host} all postgres {source} scram-sha-256"));
        }
    }
    if let Some(share) = &servers.citus_group {
        // A node that answers a query connects to the other nodes and to itself, as the administrator and as the
        // client's role.
        let others = contents.other_users().map(|user| &user.name);
        let mut roles = vec![contents.role()];
        roles.extend(
            others
                .filter(|name| !contents.databases_used_by(name).is_empty())
                .map(ToString::to_string),
        );
        let (database, role) = (share.database, roles.join(","));
        lines.push(format!("{host} {database} {role} samehost scram-sha-256"));
        for source in servers.node_sources(SQL, lowering) {
            lines.push(format!("{host} all postgres {source} scram-sha-256"));
            lines.push(format!("{host} {database} {role} {source} scram-sha-256"));
        }
    }
    let mut temporary = super::temporary_login::temporary_logins(servers.patroni, lowering);
    temporary.retain(|_| servers.citus_group.is_none());
    for line in contents.hba_lines(group, state, lowering) {
        let line = super::temporary_login::with_temporary_logins(&line, &temporary);
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines
}

fn int(number: u64) -> Node {
    Node::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

/// A size in the notation of PostgreSQL. Its smallest unit here is the kilobyte of 1024 bytes.
fn format_size(size: Size) -> Node {
    let mib = Size::mib(1).bytes();
    Node::str(if size.bytes().is_multiple_of(mib) {
        format!("{}MB", size.bytes() / mib)
    } else {
        format!("{}kB", size.bytes() / 1024)
    })
}
