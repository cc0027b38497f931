//! Server parameters that an author sets, and those that follow from extensions.
//!
//! In: names and values. Out: what may be set, and where it belongs. Whether the server knows a name, and takes a value, is
//! known in `parameters`.

use std::fmt;

use crate::literal::{Input, LiteralError, Size, literal};
use crate::model::{ChangeCost, Meta, OptionCost, Setting};
use crate::plan::{checked, has_token_characters};
use crate::product::postgres::common::{Sizes, SqlDatabase, SqlName, extensions, parameters};
use crate::report::Origin;
use crate::yaml::{Node, commented};

literal! {
    /// The name of a server parameter: `work_mem`. Those of extensions have a dot: `pg_stat_statements.max`.
    pub struct ParameterName(check_name);
}

literal! {
    /// The value of a server parameter, without the quotes of `postgresql.conf`: `16MB`, `on`.
    pub struct ParameterValue(check_value);
}

fn check_name(text: &str) -> Result<(), LiteralError> {
    let is_word = |word: &str| {
        word.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
            && word
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    if text.split('.').all(is_word) && text.split('.').count() <= 2 && text.len() <= 63 {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the name of a server parameter",
        text,
        "write letters, digits and `_`, such as `work_mem`",
    ))
}

fn check_value(text: &str) -> Result<(), LiteralError> {
    if text.contains(char::is_control) || has_token_characters(text) {
        let why = "write it in one line, without control characters";
        return Err(LiteralError::not_a(
            "the value of a server parameter",
            text,
            why,
        ));
    }
    Ok(())
}

/// A server parameter with the value that an author chose.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerParameter {
    /// Its name.
    pub name: ParameterName,
    /// Its value.
    pub value: ParameterValue,
}

/// Adds what an author typed to the parameters of a component.
#[track_caller]
pub(in crate::product) fn add_parameter(
    meta: &mut Meta,
    parameters: &mut Vec<Setting<ServerParameter>>,
    name: Input<ParameterName>,
    value: &impl ToString,
) {
    let origin = Origin::caller();
    let name = meta.accept("parameter", name, &origin);
    let value = meta.accept("parameter", Input::parse(&value.to_string()), &origin);
    let name_and_value = name.zip(value);
    parameters.extend(name_and_value.map(|(name, value)| {
        let parameter = ServerParameter { name, value };
        Setting::new(parameter, origin)
    }));
}

impl ServerParameter {
    pub(in crate::product) fn has_name(&self, name: &str) -> bool {
        self.name.as_str().eq_ignore_ascii_case(name)
    }

    /// Whether Patroni takes it only from its store, so that it is the same for all members.
    pub(in crate::product) fn is_shared(&self) -> bool {
        SHARED_PARAMETERS.iter().any(|name| self.has_name(name))
    }

    /// What sets it instead; `None` if an author may.
    pub(in crate::product) fn managed_by(&self) -> Option<&'static str> {
        let mut own = MANAGED_PARAMETERS.iter();
        own.find(|(name, _)| self.has_name(name)).map(|(_, by)| *by)
    }

    /// The size that it sets; `None` if it sets none.
    pub(in crate::product) fn size(&self) -> Option<Size> {
        // A size means the same in every version.
        let known = parameters::find_any(self.name.as_str())?;
        known.size(self.value.as_str())
    }

    /// The value in YAML: a whole number without quotes.
    fn yaml_value(&self) -> Node {
        let value = self.value.as_str();
        let number = value.parse::<i64>().ok();
        let number = number.filter(|number| number.to_string() == value);
        number.map_or_else(|| Node::str(value), Node::Int)
    }
}

/// What another value of a parameter costs where servers read it again while they run. It needs more steps, as the manual says, if all
/// members share it, if a server reads it when it starts, or if nobody knows, as with those of extensions. Databases have costs of their own.
pub(in crate::product) fn change_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    if option != "parameter" {
        return super::database::change_cost(option, before, after);
    }
    let values = before.into_iter().chain(after);
    let mut names = values.filter_map(|values| Some(values.split_once(" = ")?.0));
    let needs_steps = names.any(|name| {
        let mut shared = SHARED_PARAMETERS.iter();
        shared.any(|shared| shared.eq_ignore_ascii_case(name))
            || parameters::find_any(name).is_none_or(parameters::Parameter::needs_restart)
    });
    (!needs_steps).then_some(ChangeCost {
        cost: OptionCost::Reload,
        warning: None,
    })
}

/// `work_mem = 16MB`
impl fmt::Display for ServerParameter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", self.name, self.value)
    }
}

/// The parameters that an author may set in the file of a Patroni member, and that a server reads only when it starts.
pub(in crate::product) fn restart_parameters() -> impl Iterator<Item = &'static str> {
    let is_own = |name: &str| {
        SHARED_PARAMETERS.contains(&name) || MANAGED_PARAMETERS.iter().any(|(own, _)| *own == name)
    };
    parameters::restart_parameter_names().filter(move |name| !is_own(name))
}

const SHARED_PARAMETERS: [&str; 9] = [
    "max_connections",
    "max_locks_per_transaction",
    "max_prepared_transactions",
    "max_replication_slots",
    "max_wal_senders",
    "max_worker_processes",
    "track_commit_timestamp",
    "wal_keep_size",
    "wal_level",
];

/// Parameters that follow from the description, or without which members do not work, and what to do instead of setting them.
const MANAGED_PARAMETERS: &[(&str, &str)] = &[
    ("archive_cleanup_command", MEMBERS_HELP),
    ("archive_command", BACKUPS_HELP),
    ("archive_library", BACKUPS_HELP),
    ("archive_mode", BACKUPS_HELP),
    ("archive_timeout", BACKUPS_HELP),
    ("citus.node_conninfo", MEMBERS_HELP),
    ("cluster_name", MEMBERS_HELP),
    ("config_file", MEMBERS_HELP),
    ("data_directory", MEMBERS_HELP),
    ("external_pid_file", MEMBERS_HELP),
    ("hba_file", ACCESS_HELP),
    ("hot_standby", MEMBERS_HELP),
    ("ident_file", ACCESS_HELP),
    ("listen_addresses", "use `.network(…)`"),
    ("logging_collector", MEMBERS_HELP),
    ("max_connections", "use `.max_connections(…)`"),
    ("password_encryption", ACCESS_HELP),
    ("port", "use `.port(…)`"),
    ("primary_conninfo", MEMBERS_HELP),
    ("primary_slot_name", MEMBERS_HELP),
    ("promote_trigger_file", MEMBERS_HELP),
    ("recovery_end_command", MEMBERS_HELP),
    ("recovery_target", MEMBERS_HELP),
    ("recovery_target_action", MEMBERS_HELP),
    ("recovery_target_inclusive", MEMBERS_HELP),
    ("recovery_target_lsn", MEMBERS_HELP),
    ("recovery_target_name", MEMBERS_HELP),
    ("recovery_target_time", MEMBERS_HELP),
    ("recovery_target_timeline", MEMBERS_HELP),
    ("recovery_target_xid", MEMBERS_HELP),
    ("restore_command", BACKUPS_HELP),
    (
        "shared_buffers",
        "use `.shared_buffers(…)` or `.memory(…)`, of which it is a quarter",
    ),
    ("synchronous_standby_names", "use `.synchronous(…)`"),
    ("unix_socket_directories", MEMBERS_HELP),
    ("wal_log_hints", MEMBERS_HELP),
];

const BACKUPS_HELP: &str = "describe `Backups`, which sets it";
const MEMBERS_HELP: &str = "remove it: the members depend on the generated value";
const ACCESS_HELP: &str = "remove it: client authentication is derived from the description";

/// The parameter with the libraries that the server loads when it starts.
pub(in crate::product) const PRELOAD_PARAMETER: &str = "shared_preload_libraries";

/// Every parameter that lists libraries. If one of the others is missing, the server runs, and refuses each connection.
const LIBRARY_LISTS: [&str; 3] = [
    PRELOAD_PARAMETER,
    "session_preload_libraries",
    "local_preload_libraries",
];

/// The libraries that the author named, each with its place.
pub(in crate::product) fn named_libraries(
    parameters: &[Setting<ServerParameter>],
) -> impl Iterator<Item = (&str, &Origin)> {
    libraries_in(parameters, &LIBRARY_LISTS)
}

pub(in crate::product) fn libraries_in<'p>(
    parameters: &'p [Setting<ServerParameter>],
    lists: &'static [&str],
) -> impl Iterator<Item = (&'p str, &'p Origin)> {
    let is_list =
        |set: &&Setting<ServerParameter>| lists.iter().any(|list| set.value.has_name(list));
    let libraries = parameters.iter().filter(is_list).flat_map(|set| {
        let names = set.value.value.as_str().split(',').map(str::trim);
        names.map(move |name| (name, &set.origin))
    });
    libraries.filter(|(name, _)| !name.is_empty())
}

/// The libraries that extensions need, and those that the author named; `None` if there are none.
fn libraries(
    databases: &[Setting<SqlDatabase>],
    parameters: &[Setting<ServerParameter>],
    query_statistics: bool,
) -> Option<String> {
    let extensions = databases.iter().flat_map(|set| &set.value.extensions);
    let needed = extensions.filter_map(|set| extensions::preload_library(set.value.as_str()));
    let named = libraries_in(parameters, &[PRELOAD_PARAMETER]).map(|(name, _)| name);
    let statistics = query_statistics.then_some(extensions::STATISTICS_EXTENSION);
    let mut libraries: Vec<&str> = Vec::new();
    for library in needed.chain(named).chain(statistics) {
        if !libraries.contains(&library) {
            libraries.push(library);
        }
    }
    // TimescaleDB wants to be before those that work with it.
    libraries.sort_by_key(|library| *library != "timescaledb");
    (!libraries.is_empty()).then(|| libraries.join(","))
}

/// The parameter with the database that has `pg_cron`.
pub(in crate::product) const CRON_DATABASE_PARAMETER: &str = "cron.database_name";

/// The parameters that Lurus sets for `pg_cron`, which reads them when the server starts.
pub(in crate::product) const CRON_PARAMETERS: [&str; 2] =
    [CRON_DATABASE_PARAMETER, "cron.use_background_workers"];

/// The database that has `pg_cron`, if one has it. A check refuses more than one.
pub(in crate::product) fn cron_database(databases: &[Setting<SqlDatabase>]) -> Option<&SqlName> {
    let mut databases = databases.iter().map(|set| &set.value);
    let found = databases.find(|database| {
        let mut extensions = database.extensions.iter();
        extensions.any(|set| set.value.as_str() == extensions::CRON_EXTENSION)
    });
    found.map(|database| &database.name)
}

/// The parameters that extensions need. The libraries are also those that the author named.
pub(in crate::product) fn extension_parameters(
    databases: &[Setting<SqlDatabase>],
    parameters: &[Setting<ServerParameter>],
    query_statistics: bool,
) -> Vec<(&'static str, String)> {
    let libraries = libraries(databases, parameters, query_statistics);
    let libraries = libraries.map(|names| (PRELOAD_PARAMETER, names));
    let jobs = cron_database(databases).into_iter().flat_map(|database| {
        // Without background workers, jobs log in over the network, and have no password.
        CRON_PARAMETERS
            .into_iter()
            .zip([database.to_string(), "on".to_owned()])
    });
    let is_chosen = |name: &str| parameters.iter().any(|set| set.value.has_name(name));
    let jobs = jobs.filter(|(name, _)| !is_chosen(name));
    libraries.into_iter().chain(jobs).collect()
}

/// A parameter that takes the place of a default, with the comment that its file has above it.
pub(in crate::product) struct Override {
    pub(in crate::product) parameter: ServerParameter,
    pub(in crate::product) why: String,
}

/// The parameters that follow from the sizes of a component, and then those that the author chose, without the preloaded libraries.
pub(in crate::product) fn overrides(
    sizes: &Sizes,
    chosen: &[Setting<ServerParameter>],
) -> Vec<Override> {
    let derived = sizes.parameters.iter().map(|own| {
        let (name, value) = (checked(own.key), checked(&own.value));
        // Only the rule, without the facts about hosts after it: a file must not change unless a value does.
        let rule = own.why.split(';').next().unwrap_or_default();
        Override {
            parameter: ServerParameter { name, value },
            why: format!("Derived: {rule}."),
        }
    });
    let chosen = chosen
        .iter()
        .filter(|set| !set.value.has_name(PRELOAD_PARAMETER));
    let chosen = chosen.map(|set| Override {
        parameter: set.value.clone(),
        why: "Set in the description.".to_owned(),
    });
    derived.chain(chosen).collect()
}

/// The parameter that limits the WAL which a replication slot retains.
pub(in crate::product) const SLOT_LIMIT_PARAMETER: &str = "max_slot_wal_keep_size";

/// How much WAL is retained for an absent member, unless the disk's size or the author says otherwise.
pub(in crate::product) const RETAINED_WAL: &str = "4GB";

/// The size to which the parameter `name` limits that WAL on the members; `None` without a limit.
pub(in crate::product) fn retained_wal(
    name: &str,
    sizes: &Sizes,
    parameters: &[Setting<ServerParameter>],
) -> Option<String> {
    let all = overrides(sizes, parameters);
    let last = all.iter().rfind(|one| one.parameter.has_name(name));
    let value = last.map_or(RETAINED_WAL, |one| one.parameter.value.as_str());
    Some(parameters::find_any(name)?.size(value)?.to_string())
}

/// The parameters of a file with their overrides: the shared ones, or all others. One that repeats a default changes no byte.
pub(in crate::product) fn with_overrides(
    defaults: Node,
    overrides: &[Override],
    shared: bool,
) -> Node {
    let Node::Map(mut entries) = defaults else {
        return Node::empty_map();
    };
    for Override { parameter, why } in overrides
        .iter()
        .filter(|one| one.parameter.is_shared() == shared)
    {
        let value = parameter.yaml_value();
        match entries
            .iter_mut()
            .find(|(name, _)| parameter.has_name(name))
        {
            Some((_, default)) if *default == value => {}
            Some(entry) => *entry = (commented(entry.0.clone(), why.as_str()), value),
            None => entries.push((commented(parameter.name.to_string(), why.as_str()), value)),
        }
    }
    Node::Map(entries)
}

/// A line of `postgresql.conf`.
pub(in crate::product) fn conf_line(name: &str, value: &str) -> String {
    let value = value.replace('\\', "\\\\").replace('\'', "''");
    format!("{name} = '{value}'")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parameter(name: &str, value: &str) -> Setting<ServerParameter> {
        let parameter = ServerParameter {
            name: checked(name),
            value: checked(value),
        };
        Setting::new(parameter, Origin::caller())
    }

    #[test]
    fn libraries_follow_from_extensions_and_keep_those_of_the_author() {
        let database = SqlDatabase::new("metrics")
            .extension("pg_stat_statements")
            .extension("hstore")
            .extension("timescaledb");
        let databases = [Setting::new(database, Origin::caller())];
        let parameters = [parameter(
            "Shared_Preload_Libraries",
            "auto_explain, pg_stat_statements",
        )];
        assert_eq!(
            libraries(&databases, &parameters, true).as_deref(),
            Some("timescaledb,pg_stat_statements,auto_explain")
        );
        assert_eq!(libraries(&[], &[], true).unwrap(), "pg_stat_statements");
        assert_eq!(libraries(&[], &[], false), None);
    }

    #[test]
    fn jobs_are_in_the_database_that_has_the_extension() {
        let orders = SqlDatabase::new("orders").extension("hstore");
        let reports = SqlDatabase::new("reports").extension("pg_cron");
        let databases = [orders, reports].map(|own| Setting::new(own, Origin::caller()));
        let set = |parameters: &[Setting<ServerParameter>]| {
            let all = extension_parameters(&databases, parameters, false).into_iter();
            let lines = all.map(|(name, value)| conf_line(name, &value));
            lines.collect::<Vec<_>>().join("\n")
        };
        assert_eq!(
            set(&[]),
            "shared_preload_libraries = 'pg_cron'\ncron.database_name = 'reports'\ncron.use_background_workers = 'on'"
        );
        let own = [parameter("cron.use_background_workers", "off")];
        assert!(!set(&own).contains("workers"), "{}", set(&own));
        assert!(extension_parameters(&databases[..1], &[], false).is_empty());
    }

    #[test]
    fn a_value_reaches_the_file_as_it_is() {
        assert_eq!(
            conf_line("search_path", r"a\b'c"),
            r"search_path = 'a\\b''c'"
        );
        let defaults = crate::yaml::map([("work_mem", "8MB"), ("wal_compression", "lz4")]);
        let parameters = [
            parameter("WORK_MEM", "16MB"),
            parameter("log_file_mode", "0640"),
            parameter("effective_io_concurrency", "200"),
            parameter("max_worker_processes", "16"),
        ];
        let overrides = parameters.map(|set| Override {
            parameter: set.value,
            why: String::new(),
        });
        let overrides = with_overrides(defaults, &overrides, false).to_yaml();
        assert_eq!(
            overrides,
            "work_mem: \"16MB\"\nwal_compression: lz4\nlog_file_mode: \"0640\"\neffective_io_concurrency: 200\n"
        );
    }
}
