//! Finds parameters whose library nothing loads, and libraries that are loaded too late.

use crate::component::Rule;
use crate::model::Setting;
use crate::product::postgres::common::{Server, extensions, settings};
use crate::report::Report;

/// The prefixes of parameters that only a managed service reads.
const PROVIDER_PREFIXES: [(&str, &str); 9] = [
    ("aiven.", "Aiven"),
    ("alloydb.", "AlloyDB"),
    ("apg_plan_mgmt.", "Amazon Aurora"),
    ("azure.", "Azure"),
    ("cloudsql.", "Cloud SQL"),
    ("neon.", "Neon"),
    ("pg_qs.", "Azure"),
    ("pgms_wait_sampling.", "Azure"),
    ("rds.", "Amazon RDS"),
];

/// Libraries that raise an error unless the server loads them at its start.
const PRELOAD_ONLY: [&str; 2] = ["pg_cron", "pgaudit"];

pub(super) fn check_provider_parameters(rule: &Rule, server: &Server<'_>, report: &mut Report) {
    for Setting { value, origin } in server.parameters {
        let name = value.name.as_str().to_ascii_lowercase();
        let found = PROVIDER_PREFIXES
            .iter()
            .find_map(|(prefix, provider)| Some((name.strip_prefix(prefix)?, provider)));
        let Some((setting, provider)) = found else {
            continue;
        };
        let help = match setting {
            "force_ssl" => {
                "remove it; the server requires TLS unless the cluster's `.encryption(…)` says otherwise"
            }
            "logical_replication" | "logical_decoding" => {
                "remove it; `.logical_slot(…)` of `Patroni` enables logical decoding"
            }
            "extensions" | "enable_pgaudit" | "enable_pg_cron" => {
                "remove it; `.extension(…)` of a `SqlDatabase` installs an extension"
            }
            _ => "remove it",
        };
        report.push(
            rule.warning(format!("parameter `{}` has no effect", value.name))
                .primary(origin.clone(), format!("only {provider} reads it"))
                .help(help),
        );
    }
}

pub(super) fn check_load_order(rule: &Rule, server: &Server<'_>, report: &mut Report) {
    let component = &server.contents.meta.name.value;
    for library in PRELOAD_ONLY {
        let named_in = |list: &'static [&'static str]| {
            let mut named_libraries = settings::libraries_in(server.parameters, list);
            named_libraries.find(|(name, _)| base_name(name) == library)
        };
        let databases = server.contents.databases.iter();
        let mut extensions = databases.flat_map(|set| &set.value.extensions);
        let is_shared = extensions.any(|set| set.value.as_str() == library)
            || named_in(&[settings::PRELOAD_PARAMETER]).is_some();
        if let Some((_, origin)) = named_in(&["session_preload_libraries"]).filter(|_| !is_shared) {
            report.push(
                rule.error(format!(
                    "logins to `{component}` fail: a session cannot load `{library}`"
                ))
                .primary(origin.clone(), "the server has to load it at its start")
                .help(format!(
                    "remove it here, and add `.extension(\"{library}\")` to a `SqlDatabase`"
                )),
            );
        }
    }
}

fn base_name(library: &str) -> &str {
    library.trim_matches('"').trim_start_matches("$libdir/")
}

/// PostgreSQL keeps any parameter with a dot, and says nothing if no library claims it.
pub(super) fn check_unloaded_libraries(rule: &Rule, server: &Server<'_>, report: &mut Report) {
    let databases = server.contents.databases.iter();
    let extensions = databases.flat_map(|set| &set.value.extensions);
    let loaded = extensions.filter_map(|set| extensions::preload_library(set.value.as_str()));
    let named_libraries =
        settings::named_libraries(server.parameters).map(|(name, _)| base_name(name));
    let statistics = server
        .query_statistics
        .then_some(extensions::STATISTICS_EXTENSION);
    let loaded: Vec<&str> = loaded.chain(named_libraries).chain(statistics).collect();
    for Setting { value, origin } in server.parameters {
        let name = value.name.as_str().to_ascii_lowercase();
        let library = name
            .split_once('.')
            .and_then(|(prefix, _)| extensions::library_of_prefix(prefix));
        let Some(library) = library.filter(|library| !loaded.contains(library)) else {
            continue;
        };
        let help = match extensions::preload_library(library) {
            Some(_) => format!("add `.extension(\"{library}\")` to a `SqlDatabase`"),
            None => format!("add `.parameter(\"shared_preload_libraries\", \"{library}\")`"),
        };
        report.push(
            rule.warning(format!("parameter `{}` has no effect", value.name))
                .primary(
                    origin.clone(),
                    format!("nothing loads the library `{library}`"),
                )
                .help(help),
        );
    }
}
