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
use crate::yaml::{Key, Node, commented, map, seq};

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

/// How long the slot of an absent member is kept.
const SLOT_TTL: Duration = Duration::secs(24 * 60 * 60);

/// How much WAL the primary retains for an absent member, for the runbook; `None` without a limit.
pub(super) fn retained_wal(patroni: &Patroni, version: &[u64], site: &Site<'_>) -> Option<String> {
    let name = match supports_slot_ttl(version) {
        true => settings::SLOT_LIMIT_PARAMETER,
        false => "wal_keep_size",
    };
    let sizes = patroni.sizes().sizes_for(site);
    settings::retained_wal(name, &sizes, &patroni.parameters)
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
    let scope_key = commented(
        "scope",
        "The cluster's name in the DCS. Under another name, members would elect a second primary.",
    );
    let allowlist = commented(
        "allowlist",
        "Fixed addresses: Patroni forgets the members' own while the DCS is down, which would demote the primary.",
    );
    let configuration = map([(scope_key, scope(patroni, lowering.site.cluster))])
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
            ])
            .with(allowlist, seq(allowed))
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
        .with(
            commented("bootstrap", "Patroni reads this only to create the cluster. `patronictl show-config` shows the `dcs` settings in effect."),
            bootstrap,
        )
        .with(
            "postgresql",
            map([
                ("listen", member_address(&Symbol::OwnBind, SQL)),
                ("connect_address", member_address(&Symbol::OwnAddress, SQL)),
                ("data_dir", "/var/lib/postgresql/data/pgdata".to_owned()),
            ])
            .with_some("bin_dir", bin_dir(servers, &lowering.site))
            .with("pgpass", "/tmp/pgpass")
            .with(
                commented("use_unix_socket", "The socket needs no password, so a changed superuser password cannot lock Patroni out."),
                true,
            )
            .with_some(
                commented("use_unix_socket_repl", "Over TCP, Patroni would connect to `localhost`, which is not in the certificate."),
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
                commented("basebackup", "A new member does not wait for a spread checkpoint, and its copy is throttled to spare the primary."),
                seq([map([("checkpoint", "fast")]), map([("max-rate", "100M")])]),
            )
            .with(
                commented("pre_promote", "Cancels the promotion of a member that may have missed commits, and reserves an unused timeline."),
                PRE_PROMOTE_HOOK,
            )
            .with("parameters", parameters(servers, &lowering.site))
            .with(commented("pg_hba", "Derived from the description: which role connects from which address. The first matching line applies."), seq(hba_lines(servers, lowering))),
        )
        .with(
            commented("watchdog", "The container has no watchdog device, which would reset the whole machine with everything else on it."),
            map([("mode", "off")]),
        )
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
    ])
    .with(
        commented(
            "bypass_api_service",
            "Patroni then knows every API server, and asks the next one when one is lost.",
        ),
        true,
    )
    .with("ports", seq([port]));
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
    let defaults = Node::empty_map()
        .with(
            commented("max_connections", "The proxies' limits are shares of this. By default 200, or more on a large share of a host's memory."),
            connections,
        )
        .with("max_worker_processes", 8)
        .with(
            commented("max_wal_senders", "One for each member and each described slot, and two for copies; at least 10."),
            senders.clone(),
        )
        .with(commented("max_replication_slots", "Derived like the number of WAL senders."), senders)
        .with(commented("max_prepared_transactions", "Only Citus needs two-phase commits: it gets two for each connection."), prepared)
        .with("max_locks_per_transaction", 64)
        .with(
            commented("wal_level", "Raised only for logical slots, and for Citus, which moves shards by logical replication."),
            level,
        )
        .with(
            commented("wal_keep_size", "For a member that returns and has no slot. Larger before Patroni 4, which drops the slots of absent members."),
            kept,
        )
        .with("track_commit_timestamp", "off");
    let overrides = settings::overrides(&sizes, &patroni.parameters);
    let parameters = settings::with_overrides(defaults, &overrides, true);
    let quorum = quorum_size(servers, site);
    let (mode, effect) = match (quorum, patroni.is_synchronous()) {
        (Some(_), _) => (
            Node::str("quorum"),
            "Any standby can confirm a commit, so one that is slow or lost delays nothing.",
        ),
        (None, true) => (
            Node::Bool(true),
            "One chosen standby confirms each commit, and only that one can take over.",
        ),
        (None, false) => (
            Node::Bool(false),
            "Commits wait for no standby, so a failover may lose the last ones.",
        ),
    };
    let server = Node::empty_map()
        .with(
            commented(
                "use_pg_rewind",
                "A former primary rejoins without a full copy.",
            ),
            true,
        )
        .with("use_slots", true)
        .with(
            commented(
                "parameters",
                "Patroni takes these only from the DCS, so that all members have the same.",
            ),
            parameters,
        );
    let dcs = Node::empty_map()
        .with(
            commented("ttl", "Seconds until a lost primary's lock expires. A claimed failover time can lower it: `cargo xtask explain failover`."),
            ttl,
        )
        .with(commented("loop_wait", "Seconds between renewals of the lock. A short failover time needs a short loop."), wait)
        .with(
            commented("retry_timeout", "Seconds for which Patroni retries the DCS. One loop and two of these have to fit into the lock's lifetime."),
            retry,
        )
        .with(commented("maximum_lag_on_failover", "A standby that is more bytes behind is not promoted."), 1_048_576)
        .with(
            commented("primary_start_timeout", "Seconds that a crashed primary has to recover before it is replaced. A claimed failover time can lower it."),
            int(patroni.start_timeout(site).as_secs()),
        )
        .with(commented("synchronous_mode", effect), mode)
        .with(
            commented("synchronous_mode_strict", "Whether commits wait while no standby streams. By default from three members: with two, any failure would stop writes."),
            patroni.is_strict(),
        )
        .with(
            commented("synchronous_node_count", "How many standbys confirm a synchronous commit. With quorum commit, they and the primary are a majority."),
            int(quorum.unwrap_or(1) as u64),
        )
        .with(commented("failsafe_mode", "The primary stays primary while the DCS is down, as long as it reaches all members."), true)
        .with("postgresql", server)
        .with_some(
            commented("member_slots_ttl", "An absent member keeps its slot for a day, in which a host is usually repaired."),
            slots,
        )
    .with_non_empty(
        commented("slots", "Patroni keeps these across failovers, and drops other slots when a member restarts."),
        slots::settings(patroni),
    );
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
    let between = servers.citus_group.as_ref();
    let between = between.map(|_| tls::parameters(&Transport::of(state), ' '));
    let sizes = patroni.sizes().sizes_for(site);
    let limits = patroni.limits(&sizes);
    let memory = limits.memory.bytes();
    let parameters = map([("password_encryption", "scram-sha-256")])
        .with(
            commented(
                "shared_buffers",
                "A quarter of the memory limit, unless the description sets it.",
            ),
            format_size(limits.cache.value),
        )
        .with(
            commented(
                "effective_cache_size",
                "Three quarters of the memory limit.",
            ),
            format_size(Size::of_bytes(memory / 4 * 3)),
        )
        .with("work_mem", "8MB")
        .with("maintenance_work_mem", "64MB")
        .with("max_wal_size", "1GB")
        .with(
            commented(
                settings::SLOT_LIMIT_PARAMETER,
                "A slot is invalidated before its WAL fills the disk.",
            ),
            settings::RETAINED_WAL,
        )
        .with("wal_compression", "lz4")
        .with(commented("wal_log_hints", "For pg_rewind."), "on")
        .with("hot_standby", "on")
        .with(
            commented(
                "tcp_keepalives_idle",
                "With the next two, an idle session of a lost client ends after 90 s.",
            ),
            60,
        )
        .with("tcp_keepalives_interval", 10)
        .with("tcp_keepalives_count", 3)
        .with(
            commented(
                "idle_in_transaction_session_timeout",
                "An abandoned transaction would keep its locks, and hold back vacuum.",
            ),
            "10min",
        )
        .with("log_checkpoints", "on")
        .with("log_lock_waits", "on")
        .with("log_min_duration_statement", "1s")
        .with(
            commented(
                "log_parameter_max_length",
                "A slow statement would be logged with its bound values, such as tokens.",
            ),
            0,
        )
        .with("log_line_prefix", "%m [%p] %q%u@%d ")
        .with(
            commented(
                "logging_collector",
                "The log goes to the container's output.",
            ),
            "off",
        )
        .with(
            commented("unix_socket_directories", "Patroni finds the socket here."),
            "/var/run/postgresql",
        )
        .with_some(
            commented(
                "citus.node_conninfo",
                "By default, Citus demands encryption between nodes and verifies nothing.",
            ),
            between,
        );
    // Logical replication may be silent for longer.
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
        commented(
            "wal_sender_timeout",
            "Commits wait this long for a synchronous standby that hangs.",
        ),
        (waits_for_one && !is_logical).then_some("15s"),
    );
    let statistics = patroni.query_statistics_or_default().value;
    let needed =
        settings::extension_parameters(&patroni.databases, &patroni.parameters, statistics)
            .into_iter();
    let add = |all: Node, (name, value): (&'static str, String)| all.with(feature_key(name), value);
    let parameters = needed.fold(parameters, add);
    let overrides = settings::overrides(&sizes, &patroni.parameters);
    let parameters = settings::with_overrides(parameters, &overrides, false);
    let served = tls::settings(state).into_iter();
    let served = served.map(|(name, value)| (name, value.to_owned()));
    let archive = archive::settings(&patroni.meta, site, group, MOUNT);
    served.chain(archive).fold(parameters, add)
}

/// The key of a parameter that follows from extensions, TLS or backups.
fn feature_key(name: &'static str) -> Key {
    let why = match name {
        settings::PRELOAD_PARAMETER => {
            "What the described extensions and query statistics need, and the libraries that the description names."
        }
        "cron.use_background_workers" => {
            "Otherwise jobs log in over the network, and have no password."
        }
        "ssl_key_file" => {
            "A copy that tls.sh makes: PostgreSQL refuses a key that others can read."
        }
        "archive_timeout" => {
            "The RPO of the backups: after this time, a WAL segment is archived even if it is not full."
        }
        "restore_command" => {
            "A standby fetches the WAL that the primary no longer has. An exit code above 125 would stop the server."
        }
        _ => return name.into(),
    };
    commented(name, why)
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
