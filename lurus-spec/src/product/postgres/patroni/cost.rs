//! The cost of changing each key of `patroni.yml`, where reading the file again is not enough.
//!
//! In: the section `bootstrap` of the file, which Patroni reads only when it first creates the cluster, and the name of
//! the platform's section, where the platform provides elections. Out: for each value in `bootstrap`, how to change it
//! in a running cluster; and the keys that a member reads only when it starts, so that reading the file again makes
//! them `pending_restart`. All of it was observed with Patroni 3.2.0.

use std::collections::BTreeSet;

use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{Cost, KeyCost, Steps};
use crate::product::postgres::common::parameters::{self, Parameter};
use crate::product::postgres::common::{SqlName, settings};
use crate::product::postgres::patroni::configuration::{FILE, PATH, scope};
use crate::product::postgres::patroni::shared_settings::MOUNT;
use crate::product::postgres::patroni::slots::{self, LogicalSlot};
use crate::product::postgres::patroni::{CitusGroup, Servers};
use crate::yaml::Node;

/// Parameters that must be at least as large on a standby as on its primary; otherwise the standby stops.
const HOT_STANDBY_PARAMETERS: [&str; 5] = [
    "max_connections",
    "max_locks_per_transaction",
    "max_prepared_transactions",
    "max_wal_senders",
    "max_worker_processes",
];

/// Other parameters in the store that PostgreSQL reads only when it starts.
const RESTART_PARAMETERS: [&str; 3] = [
    "max_replication_slots",
    "track_commit_timestamp",
    "wal_level",
];

/// Settings whose sum is limited, so that they are changed together.
const TIMER_SETTINGS: [&str; 3] = ["loop_wait", "retry_timeout", "ttl"];

/// Keys that Patroni reads only when Patroni itself starts.
const PATRONI_RESTART_KEYS: [&str; 2] = ["citus", "etcd3"];

/// Keys that PostgreSQL reads only when it starts; `pending_restart` until then.
const POSTGRES_RESTART_KEYS: [&str; 4] = [
    "postgresql.listen",
    "postgresql.parameters.hot_standby",
    "postgresql.parameters.logging_collector",
    "postgresql.parameters.shared_buffers",
];

pub(super) fn key_change_costs(
    servers: &Servers<'_>,
    cluster: &Name,
    bootstrap: &Node,
    platform: Option<&'static str>,
) -> Vec<KeyCost> {
    let key = |key: String, cost| KeyCost {
        file: FILE,
        key,
        cost,
    };
    let identity = Words::new(
        "the old and the new name would each have a primary at the same time: stop all members, rename everywhere, then start them",
        "两个名称下会同时出现主库：先停止所有成员，全部改名后再启动",
    );
    let mut keys = vec![
        // Everything else in it only matters for a new cluster, and this one exists.
        key("bootstrap".to_owned(), Cost::Nothing),
        key("scope".to_owned(), Cost::DataDanger(identity.clone())),
        key("namespace".to_owned(), Cost::DataDanger(identity)),
    ];
    let commands = ReconfigureCommands::of(servers, cluster);
    let chosen = servers.patroni.parameters.iter().map(|set| &set.value);
    let at_start = chosen.filter(|parameter| {
        let known = parameters::find_any(parameter.name.as_str());
        !parameter.is_shared() && known.is_some_and(Parameter::needs_restart)
    });
    let at_start = at_start.map(|parameter| parameter.name.as_str());
    let patroni = servers.patroni;
    // Also those that are not described: a parameter that is removed needs the same restart.
    let mut at_start = BTreeSet::from_iter(at_start);
    for name in settings::restart_parameters().chain(settings::CRON_PARAMETERS) {
        at_start.insert(name);
    }
    let at_start = at_start.into_iter();
    keys.extend(at_start.map(|name| {
        key(
            format!("postgresql.parameters.{name}"),
            commands.pending_restart_cost(),
        )
    }));
    let of_patroni = PATRONI_RESTART_KEYS.into_iter().chain(platform);
    keys.extend(of_patroni.map(|name| key(name.to_owned(), Cost::Restart)));
    keys.extend(
        POSTGRES_RESTART_KEYS.map(|name| key(name.to_owned(), commands.pending_restart_cost())),
    );
    let store = bootstrap.get("dcs");
    let server = store.and_then(|store| store.get("postgresql"));
    let settings = scalar_entries(store);
    let parameters = scalar_entries(server.and_then(|server| server.get("parameters")));
    // A setting that is removed.
    let dropped = commands.live_change_cost(" -s NAME=null");
    keys.push(key("bootstrap.dcs".to_owned(), dropped));
    let times = settings
        .iter()
        .filter(|(name, _)| TIMER_SETTINGS.contains(name));
    let times: String = times
        .map(|(name, value)| format!(" -s {name}={value}"))
        .collect();
    keys.extend(settings.iter().map(|(name, value)| {
        let cost = match TIMER_SETTINGS.contains(name) {
            true => commands.live_change_cost(&times),
            // Patroni 3 reads this value as "off", and members may run it until their restart.
            false if value.contains("quorum") => commands.after_rollout_cost(
                &format!(" -s {name}={value}"),
                ["all members run Patroni 4", "所有成员都运行 Patroni 4"],
            ),
            // A primary that gets its first standbys would take no writes while they are cloned.
            false if *name == "synchronous_mode_strict" && value == "true" => commands
                .after_rollout_cost(
                    &format!(" -s {name}={value}"),
                    ["the standbys stream", "各备库都开始流复制"],
                ),
            false => commands.live_change_cost(&format!(" -s {name}={value}")),
        };
        key(format!("bootstrap.dcs.{name}"), cost)
    }));
    // With a slot that is left, a server does not start on a lower `wal_level`.
    let forget = format!("{} -s slots.NAME=null", commands.edit);
    let forgotten = Cost::Procedure(Words::new(
        format!(
            "stop the slot's consumer, then run `{forget}` in one member, before `wal_level` changes"
        ),
        format!("先停止该复制槽的读取者，再在一个成员中执行 `{forget}`，然后才能更改 `wal_level`"),
    ));
    if !patroni.logical_slots.is_empty() || !patroni.physical_slots.is_empty() {
        keys.push(key("bootstrap.dcs.slots".to_owned(), forgotten));
    }
    keys.extend(patroni.physical_slots.iter().map(|set| {
        let name = &set.value;
        let cost = commands.live_change_cost(&format!(" -s 'slots.{name}={{type: physical}}'"));
        key(format!("bootstrap.dcs.slots.{name}"), cost)
    }));
    keys.extend(patroni.logical_slots.iter().map(|set| {
        let LogicalSlot { name, database } = &set.value;
        let slot = format!("{{type: logical, database: {database}, plugin: pgoutput}}");
        let args = format!(" -s 'slots.{name}={slot}'");
        let cost = match &slots::publications(patroni, database)[..] {
            [] => commands.live_change_cost(&args),
            publications => commands.logical_slot_cost(&args, database, publications),
        };
        key(format!("bootstrap.dcs.slots.{name}"), cost)
    }));
    keys.extend(scalar_entries(server).iter().map(|(name, value)| {
        let name = format!("postgresql.{name}");
        let cost = commands.live_change_cost(&format!(" -s {name}={value}"));
        key(format!("bootstrap.dcs.{name}"), cost)
    }));
    keys.extend(parameters.iter().map(|(name, value)| {
        let args = format!(" -p {name}={value}");
        let cost = if HOT_STANDBY_PARAMETERS.contains(name) {
            commands.hot_standby_cost(&args)
        } else if RESTART_PARAMETERS.contains(name) {
            commands.restart_cost(&args)
        } else {
            commands.live_change_cost(&args)
        };
        key(format!("bootstrap.dcs.postgresql.parameters.{name}"), cost)
    }));
    keys
}

/// The scalar values of a map, in the form that a shell command takes.
fn scalar_entries(node: Option<&Node>) -> Vec<(&str, String)> {
    let Some(Node::Map(entries)) = node else {
        return Vec::new();
    };
    entries
        .iter()
        .filter_map(|(name, value)| match value {
            Node::Str(text) => Some((name.as_ref(), text.clone())),
            Node::Int(number) => Some((name.as_ref(), number.to_string())),
            Node::Bool(is) => Some((name.as_ref(), is.to_string())),
            Node::Null | Node::Block(_) | Node::Seq(_) | Node::Map(_) => None,
        })
        .collect()
}

/// The commands that change settings in a running cluster.
struct ReconfigureCommands {
    edit: String,
    /// Restarts one member; the operator replaces `MEMBER` with its name.
    restart: String,
    /// Restarts all members, one after the other.
    restart_all: String,
    /// What lists the members, with those that wait for a restart.
    list: String,
}

/// The words of a command that name the part of a group.
fn group_args(share: Option<&CitusGroup<'_>>) -> String {
    share.map_or_default(|share| format!(" --group {}", share.number))
}

/// The command that changes a setting in the store, up to the setting.
pub(super) fn edit_config_command(share: Option<&CitusGroup<'_>>) -> String {
    format!(
        "patronictl -c {PATH} edit-config{} --force",
        group_args(share)
    )
}

impl ReconfigureCommands {
    fn of(servers: &Servers<'_>, cluster: &Name) -> Self {
        let scope = scope(servers.patroni, cluster);
        let share = servers.citus_group.as_ref();
        let group = group_args(share);
        Self {
            edit: edit_config_command(share),
            restart: format!("patronictl -c {PATH} restart {scope} MEMBER{group} --force"),
            restart_all: format!("patronictl -c {PATH} restart {scope}{group} --force"),
            list: format!("patronictl -c {PATH} list {scope}{group} --format json"),
        }
    }

    /// For settings that are read with the file, and take effect when a member starts.
    fn pending_restart_cost(&self) -> Cost {
        let restart = format!("{} --pending", self.restart);
        Cost::Steps(Steps::rolling_restart(Words::new(
            format!(
                "on one member at a time, replicas first, the leader last: `sh -c 'kill -HUP 1'`, then `{restart}`; a recreated container already uses the new value"
            ),
            format!(
                "逐个成员处理，先从库，最后主库：`sh -c 'kill -HUP 1'`，再执行 `{restart}`；重建的容器已经生效"
            ),
        )))
    }

    /// For settings that take effect while members run.
    fn live_change_cost(&self, args: &str) -> Cost {
        let edit = format!("{}{args}", self.edit);
        let description = Words::new(
            format!("`{edit}` in one member; nothing restarts"),
            format!("在一个成员中执行 `{edit}`；无需重启"),
        );
        // A person fills in the name of a setting that is no longer described.
        if args.contains("NAME") {
            return Cost::Procedure(description);
        }
        Cost::Steps(Steps {
            first: Some(edit),
            needs_restart: false,
            ..Steps::rolling_restart(description)
        })
    }

    /// The same, after all members have changed. The condition is for people.
    fn after_rollout_cost(&self, words: &str, [english, chinese]: [&str; 2]) -> Cost {
        let edit = format!("{}{words}", self.edit);
        let description = Words::new(
            format!("once {english}, `{edit}` in one member"),
            format!("{chinese} 之后，在一个成员中执行 `{edit}`"),
        );
        Cost::Steps(Steps {
            post_command: Some(edit),
            needs_restart: false,
            ..Steps::rolling_restart(description)
        })
    }

    /// For a logical slot. It cannot decode what was written before its publications, which the primary creates from the new files.
    fn logical_slot_cost(&self, args: &str, database: &SqlName, publications: &[&str]) -> Cost {
        let edit = format!("{}{args}", self.edit);
        let wait = format!(
            "sh {MOUNT}/published.sh {database} {}",
            publications.join(" ")
        );
        let description = Words::new(
            format!("once the members have their new files, `{wait} && {edit}` in one member"),
            format!("各成员获得新文件之后，在一个成员中执行 `{wait} && {edit}`"),
        );
        Cost::Steps(Steps {
            post_command: Some(format!("{wait} && {edit}")),
            needs_restart: false,
            ..Steps::rolling_restart(description)
        })
    }

    /// For settings that take effect when a member starts.
    fn restart_cost(&self, args: &str) -> Cost {
        let (edit, restart) = (format!("{}{args}", self.edit), &self.restart);
        let description = Words::new(
            format!(
                "`{edit}` in one member, then `{restart}` for each: replicas first, the leader last"
            ),
            format!("在一个成员中执行 `{edit}`，再对每个成员执行 `{restart}`：先从库，最后主库"),
        );
        Cost::Steps(Steps {
            first: Some(edit),
            ..Steps::rolling_restart(description)
        })
    }

    /// For settings that take effect when a member starts, and that a standby compares with its primary.
    fn hot_standby_cost(&self, args: &str) -> Cost {
        let (edit, restart) = (format!("{}{args}", self.edit), &self.restart);
        let description = Words::new(
            format!(
                "`{edit}` in one member, then `{restart}` for each: replicas first and the leader last to raise the value, the leader first to lower it"
            ),
            format!(
                "在一个成员中执行 `{edit}`，再对每个成员执行 `{restart}`：调大时先从库、最后主库；调小时先主库"
            ),
        );
        Cost::Steps(Steps {
            first: Some(edit),
            // A standby keeps a value that falls until its primary has the lower one, and Patroni restarts members in any order.
            post_command: Some(format!(
                "for round in 1 2 3 4 5 6; do {} --pending; {} | grep -q 'Pending restart' || exit 0; sleep 10; done; exit 1",
                self.restart_all, self.list
            )),
            ..Steps::rolling_restart(description)
        })
    }
}
