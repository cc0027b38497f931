//! Finds parameters whose library nothing loads.

use crate::component::Rule;
use crate::model::Setting;
use crate::product::postgres::common::{Server, extensions, settings};
use crate::report::Report;

/// PostgreSQL keeps any parameter with a dot, and says nothing if no library claims it.
pub(super) fn unloaded(rule: &Rule, server: &Server<'_>, report: &mut Report) {
    let databases = server.contents.databases.iter();
    let extensions = databases.flat_map(|set| &set.value.extensions);
    let loaded = extensions.filter_map(|set| extensions::library(set.value.as_str()));
    let named = settings::named_libraries(server.parameters)
        .map(|(name, _)| name.trim_matches('"').trim_start_matches("$libdir/"));
    let loaded: Vec<&str> = loaded.chain(named).collect();
    for Setting { value, origin } in server.parameters {
        let name = value.name.as_str().to_ascii_lowercase();
        let library = name
            .split_once('.')
            .and_then(|(prefix, _)| extensions::library_of_prefix(prefix));
        let Some(library) = library.filter(|library| !loaded.contains(library)) else {
            continue;
        };
        let help = match extensions::library(library) {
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
