//! The values that secrets had before somebody entered new ones.
//!
//! A pipeline deploys without committing, so only the hosts know which value they have. If it is an earlier one, this clone is ahead and may
//! replace it. If it is unknown, this clone is behind.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;

use super::copies::{self, SecretsCopy};
use super::declared::deployed_by_rollout;
use super::distribute::{drifted_copies, write_copies};
use super::file::{read, write_private};
use super::scope::Scope;
use super::store::{self, parse, pending_old_values, previous_values, with_replaced};
use crate::observe::drift::line_digests;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

/// The text of the store, with the other values that the copies have of some secrets. A rotation keeps its own record.
pub(super) fn with_previous_values(
    compiled: &Compiled,
    folder: &Utf8Path,
    mut text: String,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<String, Failure> {
    let (values, rotating) = (store::values(parse(&text).0), pending_old_values(&text));
    let copies = drifted_copies(compiled, Scope::Deployed, folder, &values)?.into_iter();
    for (name, value) in copies.flat_map(|(_, others)| others) {
        if is_wanted(&name) && !rotating.contains_key(&name) {
            text = with_replaced(&text, &name, &value);
        }
    }
    Ok(text)
}

/// Gives the copies the new values that a rollout deploys, and notes what they had.
pub(super) fn update_copies(compiled: &Compiled, folder: &Utf8Path) -> Result<(), Failure> {
    let (path, names) = (
        Scope::Deployed.store_path(folder),
        deployed_by_rollout(compiled),
    );
    let Some(text) = read(&path)?.filter(|text| pending_old_values(text).is_empty()) else {
        return Ok(());
    };
    let text = with_previous_values(compiled, folder, text, |name| names.contains(name))?;
    write_private(&path, &text)?;
    let is_wanted = |copy_dir: &str| {
        Scope::Deployed.has(copy_dir) && folder.join(copy_dir).join(".env").exists()
    };
    write_copies(
        compiled,
        folder,
        &store::values(parse(&text).0),
        is_wanted,
        |name| !names.contains(name),
    )
    .map(drop)
}

/// The values that a host has, as far as the store knows them. `digests` are those of the host's lines, by variable.
pub(super) fn recognized_values(
    text: &str,
    copy: &SecretsCopy,
    digests: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let values = store::values(parse(text).0);
    let known = values.iter().filter_map(|(name, now)| {
        let value = previous_values(text, name)
            .chain([now.as_str()])
            .find(|value| {
                let lines = line_digests(&copy.text(&[(name.clone(), (*value).to_owned())].into()));
                lines
                    .iter()
                    .any(|(variable, digest)| digests.get(variable) == Some(digest))
            });
        Some((name.clone(), value?.to_owned()))
    });
    known.collect()
}

/// The variables that a rollout replaces on a host with these digests.
pub(crate) fn outdated_variables(
    workspace: &Workspace,
    compiled: &Compiled,
    host: &str,
    digests: &BTreeMap<String, String>,
) -> Result<BTreeSet<String>, Failure> {
    let folder = workspace.generated.join(compiled.name.as_str());
    let text = read(&Scope::Deployed.store_path(&folder))?.unwrap_or_default();
    let copy = copies::required_copies(compiled)
        .remove(&format!("{}/{host}", Hosts.name()))
        .unwrap_or_default();
    let (values, names) = (store::values(parse(&text).0), deployed_by_rollout(compiled));
    let mut host_values = recognized_values(&text, &copy, digests);
    host_values.retain(|name, value| names.contains(name) && values[name] != *value);
    Ok(line_digests(&copy.text(&host_values)).into_keys().collect())
}
