//! Reads the PostgreSQL connection strings that are generated for applications.
//!
//! In: the folder of the contract, with the files `connections/*.env` of this machine or of each host. Out: the connection
//! strings, with the values of secrets filled in. This module does not know where a string leads.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use lurus_spec::plan::Tls;
use tokio_postgres::Config;

use crate::env_file::EnvFile;
use crate::files::sorted_entries;

/// The beginning of a PostgreSQL connection string.
const SCHEME: &str = "postgresql://";

/// The connection strings of all applications, in the order of the files, without duplicates. Errors do not quote a string,
/// because it contains a password.
pub fn postgres_connections(directory: &Path, secrets: &EnvFile) -> Result<Vec<Config>> {
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    for file in env_files(directory)? {
        let text = crate::files::read(&file)?;
        let what = || format!("in {}", file.display());
        let values = EnvFile::parse(&text).with_context(what)?;
        for (name, value) in values.expanded_variables(secrets, |text| text.starts_with(SCHEME))? {
            let value = resolve_hosts(value, &text);
            if seen.insert(value.clone()) {
                let config = to_client_syntax(&value).parse::<Config>();
                found.push(config.with_context(|| format!("{name} in {}", file.display()))?);
            }
        }
    }
    Ok(found)
}

/// A connection string with addresses instead of host names, as the comments of its file give them.
fn resolve_hosts(dsn: String, file: &str) -> String {
    let entries = file.lines();
    let entries = entries.filter_map(|line| line.strip_prefix("# /etc/hosts: ")?.split_once(' '));
    entries.fold(dsn, |dsn, (address, name)| {
        let dsn = dsn.replace(&format!("@{name}:"), &format!("@{address}:"));
        dsn.replace(&format!(",{name}:"), &format!(",{address}:"))
    })
}

/// A connection string in the words of this client, which always verifies the name, and finds the authority by itself.
fn to_client_syntax(dsn: &str) -> String {
    let dsn = dsn.replace(&format!("&sslrootcert={}", Tls::AUTHORITY), "");
    dsn.replace("sslmode=verify-full", "sslmode=require")
}

/// The env files in `directory` itself and in each host's folder below it.
fn env_files(directory: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    let folders = sorted_entries(directory)?;
    for folder in folders.into_iter().chain([directory.to_owned()]) {
        let connections = folder.join("connections");
        if connections.is_dir() {
            files.extend(sorted_entries(&connections)?);
        }
    }
    files.retain(|file| file.extension().is_some_and(|kind| kind == "env"));
    Ok(files)
}
