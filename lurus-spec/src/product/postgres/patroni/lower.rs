//! Workloads of the members, with their files.

use std::collections::BTreeMap;

use crate::component::Lowering;
use crate::literal::{Duration, EnvName, Name};
use crate::localization::Words;
use crate::model::{Described as _, Encryption};
use crate::plan::{
    Body, ClientAccess, ConfigDir, ConfigFile, Cost, Election, Health, KeyCost, MemberSteps,
    Membership, MembershipContract, Resizing, Resources, Symbol, Text, Tls, Transfer, Workload,
    WorkloadInternals, checked,
};
use crate::product::common::{inline_script, probe};
use crate::product::postgres::common::image::{POSTGRES, dockerfile, without_anonymous_volume};
use crate::product::postgres::common::owners::{self, Databases};
use crate::product::postgres::common::scripts::{self, MemberOptions};
use crate::product::postgres::common::{
    Contents, ExternalGuarantees, Postgres as _, REST, activity, archive, console,
    monitoring as postgres, tls,
};
use crate::product::postgres::patroni::configuration::{
    FILE, PATH, bootstrap, configuration, lock_name, member_address, platform_settings,
    quorum_size, scheme, scope,
};
use crate::product::postgres::patroni::shared_settings::MOUNT;
use crate::product::postgres::patroni::{EtcdCa, Patroni, Servers, cost, major, move_in, timers};
use crate::yaml::Node;

pub(super) fn lower(patroni: &Patroni, lowering: &Lowering<'_>) -> Vec<Workload> {
    let (meta, group) = (&patroni.meta, &patroni.meta.name.value);
    let summary = Words::new("PostgreSQL under Patroni", "由 Patroni 管理的 PostgreSQL");
    let servers = Servers {
        patroni,
        group,
        base: &POSTGRES,
        citus_group: None,
    };
    let mut members = members_workload(&servers, summary, lowering);
    members.membership = membership(group, lowering);
    patroni.sizes().describe(&lowering.site, &mut members);
    members
        .internal
        .derived_values
        .extend(patroni.derived_timers(&lowering.site));
    let members = move_in::with_scripts(members, patroni, lowering);
    let members = super::proxies::with_scripts(members, patroni, lowering);
    let exporter = postgres::exporter(meta, group, &patroni.exporter_group(), lowering);
    [members].into_iter().chain(exporter).collect()
}

/// Patroni counts as alive while its server refuses every client. A start that is over within two minutes is no fault, and neither is a
/// member without a server, which may be cloning the primary.
fn health(state: Encryption) -> [String; 3] {
    let script = format!(
        "curl -fsS -o /dev/null --max-time 4 {}/liveness && ! find /var/lib/postgresql/data/pgdata/postmaster.pid -mmin +2 \
         -exec sed -n 's/^starting.*/PostgreSQL is still starting up, and refuses every client/p' {{}} + 2>/dev/null | grep . >&2",
        rest_api_url(state)
    );
    ["sh".to_owned(), "-c".to_owned(), script]
}

/// The REST API of the member itself.
fn rest_api_url(state: Encryption) -> String {
    format!(
        "{}://{}",
        scheme(state),
        member_address(&Symbol::OwnAddress, REST)
    )
}

/// For each member of a group, the command that succeeds once it is the primary or streams from it.
fn serving_checks(
    component: &Name,
    group: &Name,
    lowering: &Lowering<'_>,
) -> BTreeMap<Name, Vec<Text>> {
    const SERVING_CHECK: &str = "curl -fs -m 4 -o /dev/null $0/primary || curl -fsS -m 4 $0/replica | grep -q 'replication_state[^a-z]*streaming'";
    let scheme = scheme(lowering.site.encryption(component));
    let checks = lowering.peers(group, REST).into_iter().map(|peer| {
        let api = format!("{scheme}://{}:{}", peer.address, peer.port);
        (
            peer.name,
            ["sh", "-c", SERVING_CHECK, &api].map(Text::literal).into(),
        )
    });
    checks.collect()
}

/// The URLs at which a member may answer before a change, when it may still have the scheme of the other state.
fn previous_rest_urls(state: Encryption) -> Vec<String> {
    match state {
        Encryption::Off | Encryption::Required => vec![rest_api_url(state)],
        Encryption::Offered | Encryption::Accepted => {
            vec![
                rest_api_url(Encryption::Accepted),
                rest_api_url(Encryption::Offered),
            ]
        }
    }
}

/// The command that succeeds in the leader.
fn primary_probe(state: Encryption) -> Vec<Text> {
    inline_script(include_str!("leads.sh"), previous_rest_urls(state))
}

/// The command that switches over.
fn switchover_command(state: Encryption) -> Vec<Text> {
    let arguments = std::iter::once(Symbol::OwnName.token()).chain(previous_rest_urls(state));
    inline_script(include_str!("switchover.sh"), arguments)
}

/// New members clone a primary, and the survivors of a lost majority may have to be told to promote one.
fn membership(name: &Name, lowering: &Lowering<'_>) -> MembershipContract {
    let members = lowering.members(name).len();
    let urls = previous_rest_urls(lowering.site.encryption(name));
    let arguments = std::iter::once(members.to_string()).chain(urls);
    MembershipContract {
        transfer: Some(Transfer::Rebuilt),
        quorum_check: (members > 1)
            .then(|| inline_script(include_str!("has-quorum.sh"), arguments)),
        recover: (members > 1).then(|| format!("forced-failover {}", Membership::NAME)),
        may_miss_a_restore: true,
        ..MembershipContract::default()
    }
}

/// The workload of one group of members.
pub(in crate::product) fn members_workload(
    servers: &Servers<'_>,
    summary: Words,
    lowering: &Lowering<'_>,
) -> Workload {
    let Servers { patroni, group, .. } = *servers;
    let meta = &patroni.meta;
    let contents = patroni.contents();
    let sizes = patroni.sizes().sizes_for(&lowering.site);
    let bootstrap = bootstrap(servers, &lowering.site);
    let kept = reconcile_files(servers, &contents, &bootstrap, lowering);
    let platform = platform_settings(servers, lowering);
    let section = platform.as_ref().map(|(section, _)| *section);
    let mut key_costs = cost::key_change_costs(servers, lowering.site.cluster, &bootstrap, section);
    key_costs.push(KeyCost {
        file: FILE,
        key: "postgresql.bin_dir".to_owned(),
        cost: major::major_change_cost(patroni, servers.base, &lowering.site),
    });
    key_costs.extend(owners::key_costs(&contents, databases(servers)));
    let configuration = configuration(servers, bootstrap, platform, lowering);
    let configuration = ConfigFile::new(FILE, Body::yaml(configuration), Cost::signal("HUP"));
    let unsharded = [
        ("watchdog.sh", include_str!("watchdog.sh"), Cost::Restart),
        ("members.py", include_str!("members.py"), Cost::Nothing),
        (
            "temporary-login.sh",
            include_str!("temporary-login.sh"),
            Cost::Nothing,
        ),
    ];
    let unsharded = unsharded
        .into_iter()
        .filter(|_| servers.citus_group.is_none());
    let unsharded =
        unsharded.map(|(name, text, cost)| ConfigFile::new(name, Body::Lines(text.into()), cost));
    // Also without logical slots: a running container gets no further files.
    let published = Body::Lines(include_str!("published.sh").into());
    let published = ConfigFile::new("published.sh", published, Cost::Nothing);
    let etcd_ca = patroni.etcd_ca.iter().map(|ca| {
        ConfigFile::new(
            EtcdCa::FILE,
            Body::Verbatim(ca.value.0.to_string()),
            Cost::Restart,
        )
    });
    let [_, pause, _] = patroni.timer_values(&lowering.site).map(|time| time.value);
    let state = patroni.encryption(&lowering.site);
    let of_store = patroni.store_encryption(&lowering.site);
    let mut members = Workload {
        build: dockerfile(servers.base, &lowering.site).filter(|_| meta.image.is_none()),
        user: Some("postgres".to_owned()),
        command: ["sh", "/etc/patroni/start.sh"]
            .into_iter()
            .chain(major::command_prefix(patroni, servers.base, &lowering.site))
            .chain(["patroni", PATH])
            .map(Text::from)
            .collect(),
        env: env(servers, &contents, lowering),
        config: vec![ConfigDir {
            mount: checked(MOUNT),
            files: [configuration]
                .into_iter()
                .chain(kept)
                .chain(unsharded)
                .chain([published])
                .chain(etcd_ca)
                .chain(major::files(patroni, servers.base, &lowering.site))
                .collect(),
        }],
        key_costs,
        // Each loop, the primary looks for a member that can confirm its commits. Until it has one, no member may take
        // over from it.
        settle_time: Duration::secs(pause.as_secs().saturating_mul(3)),
        leads: Some(primary_probe(state)),
        switchover: (lowering.members(group).len() > 1).then(|| switchover_command(state)),
        console: Some(console(&contents)),
        migration_diagnosis: Some(scripts::lock_report(MOUNT)),
        // Patroni reads these files for each connection.
        tls: match of_store {
            Encryption::Off => None,
            Encryption::Offered => Some(Tls::client(Cost::Nothing)),
            Encryption::Accepted | Encryption::Required => {
                Some(Tls::client_with_certificate(Cost::Nothing, Cost::Nothing))
            }
        },
        // The mount must be exactly here. The image declares a volume at this path, so an anonymous volume would hide a
        // mount above it. The data is in a directory below, because Patroni renames that directory when a bootstrap
        // fails.
        // Each scheme has its own volume name, so that it never uses data that another scheme left behind.
        volumes: vec![archive::volume(
            match servers.citus_group {
                Some(_) => "citus-data",
                None => "data",
            },
            sizes.disk,
        )],
        // The entry point in front checks its role.
        health: Some(Health::command(health(state), Duration::secs(60))),
        stop: sizes.stop_policy(),
        // Checks Patroni's own loop, which keeps running while the store or other members are unreachable.
        liveness: Some(probe(REST, "/liveness")),
        init: true,
        election: election(servers, lowering),
        resizing: Some(Resizing {
            joining: None,
            leaving: MemberSteps {
                steps: Words::new(
                    "the others have its data; if it is the primary, switch over before it stops",
                    "其他成员拥有它的数据；如果它是主库，停止之前先切换",
                ),
                limit: None,
            },
        }),
        scratch: vec![checked("/tmp"), checked("/var/run/postgresql")],
        unprivileged_user: Some((999, 999)),
        serving_checks: serving_checks(&servers.patroni.meta.name.value, servers.group, lowering),
        secret_files: vec!["members", "told"],
        internal: WorkloadInternals {
            is_program: Some(is_static_script),
            ..WorkloadInternals::default()
        },
        ..lowering.workload(
            meta,
            group,
            summary,
            Resources {
                shared_memory: Some(sizes.shared_memory),
                open_files: 16_384,
                ..Resources::of(meta, sizes.memory)
            },
        )
    };
    activity::describe(&mut members, &servers.patroni.contents());
    let members = super::shared_settings::with_scripts(without_anonymous_volume(members), lowering);
    archive::with_archive(
        tls::with_certificates(members, lowering),
        meta,
        &sizes,
        lowering,
    )
}

/// Whether a file of a member is the same for every description.
fn is_static_script(name: &str) -> bool {
    const GENERATED_SCRIPTS: [&str; 3] = ["cluster.sql", "groups.sh", "member.sh"];
    matches!(name.rsplit_once('.'), Some((_, "py" | "sh" | "sql")))
        && !GENERATED_SCRIPTS.contains(&name)
}

/// The roles with which members log in to each other, with the variables of their passwords.
const INTERNAL_ROLES: [(&str, &str); 3] = [
    ("postgres", "PATRONI_SUPERUSER_PASSWORD"),
    ("replicator", "PATRONI_REPLICATION_PASSWORD"),
    ("rewind", "PATRONI_REWIND_PASSWORD"),
];

/// The files by which the members keep their contents.
fn reconcile_files(
    servers: &Servers<'_>,
    contents: &Contents<'_>,
    bootstrap: &Node,
    lowering: &Lowering<'_>,
) -> Vec<ConfigFile> {
    let settings = bootstrap.get("dcs").cloned();
    let edit = cost::edit_config_command(servers.citus_group.as_ref());
    let probe = servers.patroni.probe_timeout(&lowering.site);
    let mode = match quorum_size(servers, &lowering.site) {
        Some(_) => "\"quorum\"".to_owned(),
        None => servers.patroni.is_synchronous().to_string(),
    };
    let is_strict = servers.patroni.is_strict();
    let member_options = MemberOptions {
        needs_standby: is_strict,
        synchronous: format!(
            r#""synchronous_mode": {mode}, "synchronous_mode_strict": {is_strict}"#
        ),
        probe_timeout: (probe != timers::DEFAULT_PROBE_TIMEOUT).then_some(probe),
        lock_queue_timeout: servers.patroni.lock_queue_timeout_or_default().value,
        rest: Some(rest_api_url(servers.patroni.encryption(&lowering.site))),
        members: &INTERNAL_ROLES,
        settings: settings.map(|settings| (settings, edit)),
        databases: databases(servers),
    };
    scripts::files(contents, member_options, lowering)
}

/// Who creates the databases of a group.
fn databases(servers: &Servers<'_>) -> Databases {
    match &servers.citus_group {
        None => Databases::CreatedByMember,
        Some(share) if share.number == 0 => Databases::CreatedExternally,
        // The coordinator tells the others what is in the database.
        Some(_) => Databases::Received,
    }
}

/// The passwords, for the scripts. `start.sh` hides those of the members from Patroni, which would keep the old ones after a change.
fn env(
    servers: &Servers<'_>,
    contents: &Contents<'_>,
    lowering: &Lowering<'_>,
) -> BTreeMap<EnvName, Text> {
    let mut env = contents.env(servers.group, lowering);
    env.extend(servers.patroni.variables());
    if servers.patroni.encryption(&lowering.site).is_served() {
        env.insert(checked("CURL_CA_BUNDLE"), Tls::AUTHORITY.into());
    }
    // Patroni reads these only at startup. In the environment, unlike in `patroni.yml`, they recreate the container on every target.
    if servers
        .patroni
        .store_encryption(&lowering.site)
        .clients_use_tls()
    {
        env.insert(checked("PATRONI_ETCD3_CERT"), Tls::CHAIN.into());
        env.insert(checked("PATRONI_ETCD3_KEY"), Tls::KEY.into());
    }
    env
}

/// The election of a group on the platform; `None` if the group uses a store of its own.
fn election(servers: &Servers<'_>, lowering: &Lowering<'_>) -> Option<Election> {
    let patroni = servers.patroni;
    if !patroni.elects_by_platform(&lowering.site) {
        return None;
    }
    let number = servers.citus_group.as_ref().map(|share| share.number);
    let lock = lock_name(patroni, lowering.site.cluster, number);
    Some(Election {
        scope: scope(patroni, lowering.site.cluster),
        // patroni/dcs/__init__.py: the settings of the group, a requested switchover, and the synchronous members.
        records: ["config", "failover", "sync"]
            .map(|record| format!("{lock}-{record}"))
            .to_vec(),
        lock,
        labels: number
            .map(|number| ("citus-group", number.to_string()))
            .into_iter()
            .collect(),
    })
}

pub(in crate::product) fn client_access(
    patroni: &Patroni,
    lowering: &Lowering<'_>,
) -> Vec<ClientAccess> {
    let guarantees = ExternalGuarantees {
        synchronous: patroni.is_synchronous(),
        status: Some(|member, state| {
            let rest = Symbol::Inside(member.clone(), REST.into());
            vec![
                "curl".to_owned(),
                "-fsS".to_owned(),
                format!("{}://{rest}/cluster", scheme(state)),
            ]
        }),
    };
    let pg = patroni.reference().postgres();
    let access = patroni.contents().client_access(&pg, lowering, guarantees);
    access.into_iter().collect()
}
