//! `psql` for operators: as the superuser, through the socket of the primary.

use crate::plan::{Console, Text};
use crate::product::postgres::common::Contents;

/// psql exits with 2 if the server is stopped or lets nobody in. Such a server takes no writes.
const IS_PRIMARY: &str = "said=$(psql -XAt -d postgres -c 'SELECT pg_is_in_recovery()'); \
                          case $?:$said in 0:f) ;; 0:t | 2:*) exit 1 ;; *) exit 75 ;; esac";

/// It opens the first database of the description, unless the operator adds another `--dbname`.
pub(in crate::product) fn console(contents: &Contents<'_>) -> Console {
    let first = contents.databases.first();
    let database = first.map_or("postgres", |database| database.value.name.as_str());
    let database = format!("--dbname={database}");
    // The home directory is read-only.
    let command = ["psql", "--set=HISTFILE=/dev/null", database.as_str()];
    Console {
        command: command.map(Text::literal).to_vec(),
        writable_check: Some(["sh", "-c", IS_PRIMARY].map(Text::from).to_vec()),
    }
}
